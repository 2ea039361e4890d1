/* cmd_log.c - log dump: the entries of a node's journal, read where no dkvd runs.
 *
 * The journal is read twice: once to learn which entries are valid (what a later one overwrites, cuts or
 * voids is not) and how far each group is committed, 16 bytes of memory for each valid entry; then to print
 * them. Nothing is printed of a damaged journal. */
#include "base/buf.h"
#include "base/mem.h"
#include "dkvctl/ctl.h"
#include "dkvctl/datadir.h"
#include "dkvctl/output.h"
#include "net/lockfile.h"
#include "net/net.h"
#include "proto/command.h"
#include "wal/journal.h"

#include <inttypes.h>

/* A valid entry: the serial-th of its journal. */
struct dump_live {
    uint64_t index;
    uint64_t serial;
};

struct dump_group {
    struct buf live; /* struct dump_live; index and serial both ascend */
    size_t printed;  /* so many of them */
    uint64_t committed;
};

struct dump {
    uint64_t shard; /* UINT64_MAX: all */
    struct dump_group *groups;
    uint64_t serial; /* entries read */
    struct lockfile lock;
    struct net *net;
    struct disk *disk;
};

static struct dump_live dump_at(const struct dump_group *g, size_t i)
{
    struct dump_live live;
    memcpy(&live, g->live.data + i * sizeof live, sizeof live);
    return live;
}

static size_t dump_count(const struct dump_group *g)
{
    return g->live.len / sizeof(struct dump_live);
}

static void dump_cut(struct dump_group *g, uint64_t from)
{
    size_t n = dump_count(g);
    while (n > 0 && dump_at(g, n - 1).index >= from) {
        n--;
    }
    buf_truncate(&g->live, n * sizeof(struct dump_live));
}

/* ---- first reading ----------------------------------------------------------------------------------- */

static dkv_err dump_on_replica(void *ctx, uint32_t group, uint64_t replica, bool anew)
{
    struct dump_group *g = &((struct dump *)ctx)->groups[group];
    (void)replica;
    if (anew) {
        dump_cut(g, 0);
        g->committed = 0;
    }
    return DKV_OK;
}

static dkv_err dump_on_mark(void *ctx, uint32_t group, const struct journal_mark *mark)
{
    struct dump_group *g = &((struct dump *)ctx)->groups[group];
    if (mark->anew) {
        dump_cut(g, 0);
    }
    g->committed = mark->index > g->committed ? mark->index : g->committed;
    return DKV_OK;
}

static dkv_err dump_on_entry(void *ctx, uint32_t group, uint64_t index, const struct entry *entry)
{
    struct dump *d = ctx;
    struct dump_group *g = &d->groups[group];
    struct dump_live live = {.index = index, .serial = d->serial++};
    (void)entry;
    dump_cut(g, index);
    buf_put(&g->live, slice_of(&live, sizeof live));
    return buf_ok(&g->live) ? DKV_OK : DKV_NO_MEMORY;
}

static dkv_err dump_on_commit(void *ctx, uint32_t group, uint64_t index)
{
    struct dump_group *g = &((struct dump *)ctx)->groups[group];
    g->committed = index > g->committed ? index : g->committed;
    return DKV_OK;
}

/* ---- second reading ---------------------------------------------------------------------------------- */

static const char *dump_operation(const struct entry *e, struct command *command)
{
    *command = (struct command){0};
    switch (e->type) {
    case ENTRY_BARRIER:
        return "BARRIER";
    case ENTRY_CHANGE:
        return "CHANGE";
    case ENTRY_COMMAND:
        break;
    }
    if (command_decode(e->data, command) != DKV_OK) {
        *command = (struct command){0};
        return "UNKNOWN"; /* of a newer version */
    }
    switch (command->op) {
    case COMMAND_PUT:
        return "SET";
    case COMMAND_DELETE:
        return "DELETE";
    case COMMAND_MAP:
        return "MAP";
    case COMMAND_INCR:
        return "INCR";
    case COMMAND_TOUCH:
        return "TOUCH";
    case COMMAND_DELETE_PREFIX:
        return "DELETE_PREFIX";
    case COMMAND_TXN:
        return "TXN";
    case COMMAND_EXPIRE:
        return "EXPIRE";
    case COMMAND_LOCK:
        return "LOCK";
    case COMMAND_UNLOCK:
        return "UNLOCK";
    case COMMAND_HASH:
        return "HASH";
    case COMMAND_VERDICT:
        return "VERDICT";
    }
    return "UNKNOWN";
}

/* What decides whether it takes effect, and for how long. */
static void dump_set_terms(struct json *root, const struct command *c)
{
    if (c->condition != CONDITION_NONE || c->fence.len > 0) {
        json_set(root, "conditional", json_new_bool(true));
    }
    if (c->ttl_ms != TTL_NONE && c->ttl_ms != TTL_KEEP) {
        json_set(root, "ttl_ms", json_new_number(c->ttl_ms));
    }
}

static void dump_print(const struct dump_group *g, uint32_t group, uint64_t index, const struct entry *e)
{
    struct command command;
    struct json *root = json_new_object();
    const char *operation = dump_operation(e, &command);
    json_set(root, "id", json_new_number(index));
    json_set(root, "operation", json_new_text(operation));
    if (command.key.len > 0) {
        json_set(root, "key", json_new_bytes(command.key));
    }
    if (command.op == COMMAND_PUT || command.value.len > 0) {
        json_set(root, "value", json_new_bytes(command.value));
    }
    if (command.op == COMMAND_INCR) {
        json_set(root, "delta", json_new_signed(command.delta));
    }
    dump_set_terms(root, &command);
    json_set(root, "shard", json_new_number(group));
    json_set(root, "term", json_new_number(e->term));
    json_set(root, "committed", json_new_bool(index <= g->committed));
    out_json(root);
}

static dkv_err dump_on_entry_again(void *ctx, uint32_t group, uint64_t index, const struct entry *entry)
{
    struct dump *d = ctx;
    struct dump_group *g = &d->groups[group];
    uint64_t serial = d->serial++;
    if (g->printed < dump_count(g) && dump_at(g, g->printed).serial == serial) {
        g->printed++;
        if (d->shard == UINT64_MAX || d->shard == group) {
            dump_print(g, group, index, entry);
        }
    }
    return DKV_OK;
}

/* ---- the directory ----------------------------------------------------------------------------------- */

static int dump_read(struct dump *d, struct journal_replay *replay, const char *dir)
{
    struct buf why = {0};
    replay->ctx = d;
    d->serial = 0;
    dkv_err err = journal_read(d->disk, replay, &why);
    if (err != DKV_OK) {
        out_error("log dump: %s/journal: %s%s%s", dir, buf_text(&why), why.len > 0 ? ": " : "",
                  err_text(err));
    }
    buf_fini(&why);
    return err_exit_code(err);
}

static int dump_both(struct dump *d, const char *dir)
{
    struct journal_replay learn = {
        .replica = dump_on_replica, .mark = dump_on_mark, .entry = dump_on_entry, .commit = dump_on_commit};
    struct journal_replay print = {.entry = dump_on_entry_again};
    int code = dump_read(d, &learn, dir);
    return code != 0 ? code : dump_read(d, &print, dir);
}

static void dump_fini(struct dump *d)
{
    for (size_t i = 0; d->groups != NULL && i <= SHARDS_MAX; i++) {
        buf_fini(&d->groups[i].live);
    }
    mem_free(d->groups);
    if (d->disk != NULL) {
        net_disk_close(d->disk);
    }
    net_free(d->net);
    lockfile_drop(&d->lock);
}

/* Of a data directory, not of its journal alone: what is in use is told by the lock. */
static int dump_run(struct dump *d, const char *dir)
{
    d->groups = mem_zalloc(SHARDS_MAX + 1, sizeof *d->groups);
    d->net = net_new();
    if (d->groups == NULL || d->net == NULL) {
        return out_no_memory();
    }
    int code = datadir_open("log dump", d->net, dir, "journal", &d->disk);
    code = code != 0 ? code : datadir_lock("log dump", dir, &d->lock);
    return code != 0 ? code : dump_both(d, dir);
}

int cmd_log_dump(struct ctl *ctl, int argc, char **argv)
{
    struct dump d = {.shard = UINT64_MAX, .lock.fd = -1};
    const struct arg rows[] = {
        {.name = "shard",
         .kind = ARG_U64,
         .value = "N",
         .help = "only the entries of that shard; 0 is the one with the map",
         .number = &d.shard},
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, 1, &in);
    if (code != CTL_GO) {
        return code;
    }
    if (in.operands != 1) {
        return ctl_usage_error(ctl, "one data directory, please");
    }
    code = dump_run(&d, argv[1]);
    dump_fini(&d);
    return code;
}
