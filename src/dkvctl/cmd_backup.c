/* cmd_backup.c - backup: the keys of a running cluster in one file; backup verify: is that file whole?
 *
 * Happy path:
 *   1. the map tells the shards and who has them, the status who is there;
 *   2. shard by shard a node's snapshot is fetched, and its keys go into the archive (backup/copy.h);
 *   3. the manifest follows, and the file gets its name.
 *
 * What can go wrong: a node fails, then another one gives its snapshot; no node can, or the file cannot be
 * written, then what was under its name stays as it was. */
#include "backup/copy.h"
#include "base/mem.h"
#include "dkvctl/backup_file.h"
#include "dkvctl/ctl.h"
#include "dkvctl/local.h"
#include "dkvctl/outfile.h"
#include "dkvctl/output.h"
#include "dkvctl/progress.h"
#include "dkvctl/session.h"
#include "proto/shard_view.h"
#include "topo/map.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

#define BACKUP_RATE_MIN (1u << 20) /* no node writes a snapshot slower */

struct backup {
    struct ctl *ctl;
    struct outfile file;
    uint64_t rate; /* bytes a second; 0: as fast as it goes */
    struct map *map;
    struct archive_writer *archive;
    struct progress progress;
    uint64_t begun_us;
    uint64_t fetched;           /* bytes of snapshots */
    bool failed[NODES_MAX + 1]; /* by node id: it is silent or could not give a shard, and is asked last */
};

/* ---- shards ------------------------------------------------------------------------------------------- */

/* Who has the shard; the node that we are connected to in front, because it need not ask another one, and
 * those that failed behind. */
static struct copy_source backup_source(const struct backup *b, uint32_t shard, const char *near)
{
    const struct map_shard *s = map_shard(b->map, shard);
    struct copy_source from = {
        .cluster = b->map->cluster, .shard = shard, .rate = b->rate, .patience_ms = b->ctl->timeout_ms};
    for (int rank = 0; rank < 3; rank++) {
        for (uint32_t i = 0; i < s->replica_count; i++) {
            uint32_t node = s->replicas[i].node;
            const char *name = map_node(b->map, node)->name;
            if (rank == (b->failed[node] ? 2 : strcmp(name, near) == 0 ? 0 : 1)) {
                from.nodes[from.node_count++] = slice_str(name);
                from.doubtful += b->failed[node];
            }
        }
    }
    return from;
}

/* No faster than it may be, in the mean since the begin. */
static void backup_pace(const struct backup *b)
{
    if (b->rate == 0) {
        return;
    }
    double due_us = (double)b->fetched * 1e6 / (double)b->rate;
    uint64_t elapsed_us = session_now_us() - b->begun_us;
    if (due_us > (double)elapsed_us) {
        local_sleep_ms((unsigned)((due_us - (double)elapsed_us) / 1000));
    }
}

/* What the archive has so far goes to the file. */
static int backup_write(struct backup *b)
{
    struct buf *out = archive_output(b->archive);
    int code = out->len == 0 ? 0 : outfile_write(&b->file, buf_slice(out));
    buf_reset(out);
    uint64_t keys = backup_keys(archive_written(b->archive));
    progress_show(&b->progress, keys, keys, session_now_us());
    return code;
}

static void backup_note_loss(struct backup *b, const struct copy *copy, struct slice node)
{
    struct slice why = copy_why(copy);
    const struct map_node *lost = map_node_named(b->map, node);
    if (lost != NULL) {
        b->failed[lost->id] = true;
    }
    progress_wipe(&b->progress);
    out_note(b->ctl, "%.*s; asking on", (int)why.len, (const char *)why.data);
}

static int backup_copy(struct backup *b, struct copy *copy)
{
    dkv_err err = DKV_MORE;
    int code = 0;
    while (err == DKV_MORE && code == 0) {
        struct request ask;
        struct reply reply;
        unsigned losses = copy_losses(copy);
        local_sleep_ms(copy_ask(copy, &ask));
        session_renew(b->ctl); /* --timeout is for a piece */
        (void)session_call(b->ctl, &ask, &reply);
        b->fetched += reply.value.len;
        err = copy_take(copy, &reply, session_now_us() / 1000);
        if (err == DKV_MORE && copy_losses(copy) != losses) {
            backup_note_loss(b, copy, ask.key);
        }
        code = backup_write(b);
        backup_pace(b);
    }
    if (err != DKV_MORE && err != DKV_OK) {
        struct slice why = copy_why(copy);
        progress_wipe(&b->progress);
        out_error("backup: %.*s", (int)why.len, (const char *)why.data);
        code = err_exit_code(err);
    }
    return code;
}

static int backup_shards(struct backup *b, const char *near)
{
    int code = 0;
    for (uint32_t shard = META_GROUP + 1; code == 0 && shard < b->map->shard_count; shard++) {
        struct copy_source from = backup_source(b, shard, near);
        struct copy *copy = copy_new(&from, b->archive, session_now_us() / 1000);
        code = copy == NULL ? out_no_memory() : backup_copy(b, copy);
        copy_free(copy);
    }
    return code;
}

/* ---- the whole ---------------------------------------------------------------------------------------- */

/* near: who answered. */
static int backup_fetch_map(struct backup *b, char near[NODE_NAME_MAX + 1])
{
    struct reply rep;
    if (session_map(b->ctl, &b->map, &rep) != DKV_OK) {
        return out_failed("backup", &rep);
    }
    snprintf(near, NODE_NAME_MAX + 1, "%.*s", (int)rep.node.len, (const char *)rep.node.data);
    return 0;
}

/* How many keys to expect, and whom to ask last: a node that is down or frozen would cost a whole --timeout.
 * Without a status all are tried. */
static void backup_look_ahead(struct backup *b)
{
    struct status_view s = {0};
    struct reply rep;
    session_renew(b->ctl);
    if (session_status(b->ctl, &s, &rep) == DKV_OK) {
        b->progress.total = status_view_keys(&s);
        for (uint32_t i = 0; s.nodes != NULL && i < b->map->node_count; i++) {
            b->failed[i + 1] = !status_view_has_node(&s, slice_str(b->map->nodes[i].name));
        }
    }
    status_view_fini(&s);
}

static uint64_t backup_clock_ms(void)
{
    struct timespec now = {0};
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static int backup_finish(struct backup *b)
{
    if (archive_finish(b->archive) != DKV_OK) {
        return out_no_memory();
    }
    int code = backup_write(b);
    return code == 0 ? outfile_finish(&b->file) : code;
}

static int backup_all(struct backup *b)
{
    char near[NODE_NAME_MAX + 1];
    int code = backup_fetch_map(b, near);
    if (code != 0) {
        return code;
    }
    b->archive = archive_writer_new(b->map->cluster, backup_clock_ms(), b->map->shard_count - 1);
    if (b->archive == NULL) {
        return out_no_memory();
    }
    code = outfile_open(&b->file);
    if (code != 0) {
        return code;
    }
    progress_begin(&b->progress, b->ctl, "keys", 0, b->begun_us);
    backup_look_ahead(b);
    code = backup_shards(b, near);
    progress_wipe(&b->progress);
    return code == 0 ? backup_finish(b) : code;
}

/* Where replicas differ and nobody knows which is right, the one that was read may be the wrong one. */
static void backup_warn(struct ctl *ctl)
{
    struct status_view s = {0};
    struct reply rep;
    struct shard_view v;
    session_renew(ctl);
    bool knows = session_status(ctl, &s, &rep) == DKV_OK;
    for (uint32_t i = 0; knows && i < s.count; i++) {
        if (status_view_at(&s, i, &v) && v.undecided) {
            out_error("backup: the replicas of shard %" PRIu64
                      " differ: values may be wrong; keep an older backup, too",
                      v.id);
        }
    }
    status_view_fini(&s);
}

static void backup_tell(const struct backup *b)
{
    const struct archive_info *info = archive_written(b->archive);
    uint64_t us = session_now_us() - b->begun_us;
    bool is_json = out_is_json(b->ctl);
    if (is_json && strcmp(b->file.path, "-") != 0) {
        backup_print(b->ctl, info);
    }
    out_note(b->ctl,
             "backup: %" PRIu64 " keys, %" PRIu64 " bytes of %" PRIu32 " shards in %" PRIu64 ".%02" PRIu64
             " s",
             backup_keys(info), backup_bytes(info), info->shard_count, us / 1000000, us % 1000000 / 10000);
}

int cmd_backup(struct ctl *ctl, int argc, char **argv)
{
    struct backup b = {.ctl = ctl, .file = {.what = "backup", .mode = 0600}};
    const struct arg rows[] = {
        {.name = "rate",
         .kind = ARG_SIZE,
         .value = "SIZE",
         .preset = "16M",
         .help = "of snapshots so much a second is written and read at most; 0: as fast as it goes",
         .number = &b.rate,
         .no_env = true},
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, 1, &in);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 1, 1) : code;
    if (code != CTL_GO) {
        return code;
    }
    if (b.rate != 0 && b.rate < BACKUP_RATE_MIN) {
        return ctl_usage_error(ctl, "--rate is 0 or at least %uM", BACKUP_RATE_MIN >> 20);
    }
    b.file.path = argv[1];
    if (strcmp(argv[1], "-") == 0 && out_is_terminal()) {
        return ctl_usage_error(ctl, "standard output is a terminal, and a backup is no text");
    }
    b.begun_us = session_now_us();
    code = backup_all(&b);
    if (code == 0) {
        backup_tell(&b);
        backup_warn(ctl);
    } else if (outfile_what_is_left(&b.file) != NULL) {
        out_error("backup: there is none; %s", outfile_what_is_left(&b.file));
    }
    outfile_close(&b.file);
    archive_writer_free(b.archive);
    map_free(b.map);
    return code;
}

int cmd_backup_verify(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse_operands(ctl, &in, 1, 1);
    if (code != CTL_GO) {
        return code;
    }
    struct backup_file f = {.ctl = ctl, .what = "backup verify", .path = argv[1], .fd = -1};
    struct archive_reader *r = archive_reader_new(NULL, NULL, NULL);
    code = r == NULL ? out_no_memory() : backup_file_open(&f);
    if (code == 0) {
        code = backup_file_read(&f, r, true);
    }
    if (code == 0) {
        backup_print(ctl, archive_found(r));
    }
    backup_file_close(&f);
    archive_reader_free(r);
    return code;
}
