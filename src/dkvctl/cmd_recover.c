/* cmd_recover.c - recover: after a lost quorum, what the data directories that are left still have.
 *
 * Happy path, in steps:
 *   1. every directory is locked, so that no dkvd changes it meanwhile
 *   2. its journal, its map and its snapshots are read (recover/found.h)
 *   3. for each shard the log to go on from is chosen (recover/plan.h)
 *   4. the plan is printed; with --apply and --yes it is carried out (recover_apply.h)
 *
 * Nothing is written in these directories. One that cannot be used at all ends the command: leave it out,
 * and the plan says what is missing without it. */
#include "base/limits.h"
#include "base/mem.h"
#include "dkvctl/ctl.h"
#include "dkvctl/datadir.h"
#include "dkvctl/output.h"
#include "dkvctl/recover_apply.h"
#include "net/lockfile.h"
#include "net/net.h"
#include "recover/plan.h"
#include "recover/rebuild.h"
#include "topo/map.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct recover {
    struct ctl *ctl;
    struct net *net;
    char **folders; /* the operands, without the names before them */
    struct lockfile locks[NODES_MAX];
    struct found found[NODES_MAX];
    size_t n; /* of them, taken up so far */
    struct plan plan;
};

/* What the flags say. */
struct recover_wish {
    bool plan;
    bool apply;
    bool yes;
};

/* ---- reading ------------------------------------------------------------------------------------------ */

static int recover_found(struct recover *r, const char *folder, const struct found_source *from)
{
    struct buf why = {0};
    dkv_err err = found_read(from, &r->found[r->n - 1], &why);
    if (err != DKV_OK) {
        out_error("recover: %s: %s%s%s; to plan without it, leave it out", folder, buf_text(&why),
                  why.len > 0 ? ": " : "", err_text(err));
    }
    buf_fini(&why);
    return err_exit_code(err);
}

/* Of NAME=DIR the name, which is taken off; a directory with '=' is told from that by a slash before it. */
static struct slice recover_take_name(char **operand)
{
    struct slice name = slice_of(*operand, strcspn(*operand, "=/"));
    if ((*operand)[name.len] != '=' || name.len == 0) {
        return (struct slice){0};
    }
    *operand += name.len + 1;
    return name;
}

static int recover_read(struct recover *r, char **operand)
{
    struct found_source from = {.name = recover_take_name(operand)};
    const char *folder = *operand;
    struct lockfile *lock = &r->locks[r->n++];
    lock->fd = -1;
    int code = datadir_open("recover", r->net, folder, "journal", &from.journal);
    if (code == 0) {
        code = datadir_open("recover", r->net, folder, "snapshots", &from.files);
    }
    if (code == 0) {
        code = datadir_lock("recover", folder, lock);
    }
    if (code == 0) {
        code = recover_found(r, folder, &from);
    }
    if (from.journal != NULL) {
        net_disk_close(from.journal);
    }
    if (from.files != NULL) {
        net_disk_close(from.files);
    }
    return code;
}

static int recover_refuse(const struct recover *r, const struct plan_clash *clash)
{
    const char *first = r->folders[clash->first];
    const char *second = r->folders[clash->second];
    const struct found *f = &r->found[clash->second];
    const char *node = map_node(f->map, f->node)->name;
    switch (clash->kind) {
    case PLAN_CLUSTERS:
        out_error("recover: %s and %s are of different clusters", first, second);
        break;
    case PLAN_TWINS:
        out_error("recover: %s and %s are both of node %s: name only the one that it served from last", first,
                  second, node);
        break;
    case PLAN_STRANGER:
        out_error("recover: %s is not the directory that node %s had when %s knew it, or has lost what the "
                  "node had acknowledged: leave one of the two out",
                  second, node, first);
        break;
    }
    return CTL_EXIT_USAGE;
}

static int recover_make(struct recover *r)
{
    struct plan_clash clash = {0};
    dkv_err err = plan_make(r->found, r->n, &r->plan, &clash);
    if (err == DKV_CONFIG) {
        return recover_refuse(r, &clash);
    }
    return err == DKV_OK ? 0 : out_no_memory();
}

/* ---- words -------------------------------------------------------------------------------------------- */

static const char *recover_name(const struct recover *r, size_t directory)
{
    const struct found *f = &r->found[directory];
    return map_node(f->map, f->node)->name;
}

static const char *recover_directory_state(const struct recover *r, size_t directory)
{
    if (!plan_is_current(&r->plan, directory)) {
        return "given-up";
    }
    if (found_is_damaged(&r->found[directory])) {
        return "damaged";
    }
    return r->found[directory].life == 0 ? "never-voted" : "current";
}

static const char *recover_use(enum plan_use use)
{
    switch (use) {
    case PLAN_CHOSEN:
        return "chosen";
    case PLAN_SPARE:
        return "spare";
    case PLAN_EMPTY:
        return "empty";
    case PLAN_GIVEN_UP:
        return "given-up";
    case PLAN_BROKEN:
        return "no-snapshot";
    }
    return "unknown";
}

static const char *recover_loss(enum plan_loss loss)
{
    switch (loss) {
    case PLAN_NONE:
        return "none";
    case PLAN_UNKNOWN:
        return "unknown";
    case PLAN_ALL:
        return "everything";
    }
    return "unknown";
}

/* The log of a shard in a directory; an empty one of a group that its map does not know. */
static struct found_log recover_log(const struct recover *r, uint32_t shard, size_t directory)
{
    const struct found *f = &r->found[directory];
    return shard < f->map->shard_count ? f->logs[shard] : (struct found_log){0};
}

/* ---- JSON --------------------------------------------------------------------------------------------- */

static struct json *recover_json_directories(const struct recover *r)
{
    struct json *all = json_new_array();
    for (size_t i = 0; i < r->n; i++) {
        struct json *one = json_new_object();
        json_set(one, "directory", json_new_text(r->folders[i]));
        json_set(one, "node", json_new_text(recover_name(r, i)));
        json_set(one, "epoch", json_new_number(r->found[i].map->epoch));
        json_set(one, "life", json_new_number(r->found[i].life));
        json_set(one, "state", json_new_text(recover_directory_state(r, i)));
        json_set(one, "damage",
                 found_is_damaged(&r->found[i]) ? json_new_bytes(buf_slice(&r->found[i].damage))
                                                : json_new_null());
        json_add(all, one);
    }
    return all;
}

static struct json *recover_json_replicas(const struct recover *r, uint32_t shard)
{
    struct json *all = json_new_array();
    for (size_t i = 0; i < r->n; i++) {
        enum plan_use use = PLAN_EMPTY;
        if (!plan_use(&r->plan, shard, i, &use)) {
            continue;
        }
        struct found_log log = recover_log(r, shard, i);
        struct json *one = json_new_object();
        json_set(one, "directory", json_new_text(r->folders[i]));
        json_set(one, "node", json_new_text(recover_name(r, i)));
        json_set(one, "term", json_new_number(log.term));
        json_set(one, "last", json_new_number(log.last));
        json_set(one, "commit", json_new_number(log.commit));
        json_set(one, "snapshot", json_new_number(log.snapshot));
        json_set(one, "state", json_new_text(recover_use(use)));
        json_set(one, "quarantined", json_new_bool(log.in_doubt));
        json_add(all, one);
    }
    return all;
}

static struct json *recover_json_shard(const struct recover *r, const struct plan_shard *s)
{
    struct json *one = json_new_object();
    bool any = s->loss != PLAN_ALL;
    json_set(one, "shard", json_new_number(s->id));
    json_set(one, "loss", json_new_text(recover_loss(s->loss)));
    json_set(one, "voters", json_new_number(s->voters));
    json_set(one, "here", json_new_number(s->here));
    json_set(one, "chosen", any ? json_new_text(recover_name(r, s->from)) : json_new_null());
    json_set(one, "commit", json_new_number(s->commit));
    json_set(one, "unsure", json_new_number(plan_unsure(&r->plan, s->id)));
    json_set(one, "replicas", recover_json_replicas(r, s->id));
    return one;
}

/* Of the cluster that --apply would make. */
static struct json *recover_json_nodes(const struct recover *r)
{
    struct buf nodes = {0};
    rebuild_put_nodes(&r->plan, &nodes);
    struct json *text = json_new_bytes(buf_slice(&nodes));
    buf_fini(&nodes);
    return text;
}

static void recover_print_json(const struct recover *r)
{
    char cluster[17];
    struct json *root = json_new_object();
    struct json *shards = json_new_array();
    (void)snprintf(cluster, sizeof cluster, "%016" PRIx64, r->plan.map->cluster);
    json_set(root, "cluster", json_new_text(cluster));
    json_set(root, "epoch", json_new_number(r->plan.map->epoch));
    json_set(root, "directories", recover_json_directories(r));
    for (uint32_t i = 0; i < r->plan.map->shard_count; i++) {
        json_add(shards, recover_json_shard(r, &r->plan.shards[i]));
    }
    json_set(root, "shards", shards);
    json_set(root, "initial_cluster", recover_json_nodes(r));
    json_set(root, "replicas", json_new_number(rebuild_replicas(&r->plan)));
    out_json(root);
}

/* ---- tables ------------------------------------------------------------------------------------------- */

static void recover_print_directories(const struct recover *r)
{
    static const char *const headings[] = {"NODE", "EPOCH", "LIFE", "STATE", "DIRECTORY"};
    struct table t;
    table_init(&t, headings, 5);
    for (size_t i = 0; i < r->n; i++) {
        table_put(&t, slice_str(recover_name(r, i)));
        table_printf(&t, "%" PRIu64, r->found[i].map->epoch);
        table_printf(&t, "%" PRIu32, r->found[i].life);
        table_put(&t, slice_str(recover_directory_state(r, i)));
        table_put(&t, slice_str(r->folders[i]));
    }
    table_print(r->ctl, &t);
    table_fini(&t);
}

static void recover_print_replicas(const struct recover *r)
{
    static const char *const headings[] = {"SHARD", "NODE", "TERM", "LAST", "COMMIT", "SNAPSHOT", "STATE"};
    struct table t;
    table_init(&t, headings, 7);
    for (uint32_t shard = 0; shard < r->plan.map->shard_count; shard++) {
        for (size_t i = 0; i < r->n; i++) {
            enum plan_use use = PLAN_EMPTY;
            if (!plan_use(&r->plan, shard, i, &use)) {
                continue;
            }
            struct found_log log = recover_log(r, shard, i);
            table_printf(&t, "%" PRIu32, shard);
            table_put(&t, slice_str(recover_name(r, i)));
            table_printf(&t, "%" PRIu64, log.term);
            table_printf(&t, "%" PRIu64, log.last);
            table_printf(&t, "%" PRIu64, log.commit);
            table_printf(&t, "%" PRIu64, log.snapshot);
            table_put(&t, slice_str(recover_use(use)));
        }
    }
    table_print(r->ctl, &t);
    table_fini(&t);
}

static void recover_print_shards(const struct recover *r)
{
    static const char *const headings[] = {"SHARD", "CHOSEN", "VOTERS", "HERE", "COMMIT", "UNSURE", "LOSS"};
    struct table t;
    table_init(&t, headings, 7);
    for (uint32_t i = 0; i < r->plan.map->shard_count; i++) {
        const struct plan_shard *s = &r->plan.shards[i];
        table_printf(&t, "%" PRIu32, s->id);
        table_put(&t, slice_str(s->loss == PLAN_ALL ? "-" : recover_name(r, s->from)));
        table_printf(&t, "%" PRIu32, s->voters);
        table_printf(&t, "%" PRIu32, s->here);
        table_printf(&t, "%" PRIu64, s->commit);
        table_printf(&t, "%" PRIu64, plan_unsure(&r->plan, s->id));
        table_put(&t, slice_str(recover_loss(s->loss)));
    }
    table_print(r->ctl, &t);
    table_fini(&t);
}

static void recover_print_outlook(const struct recover *r)
{
    struct buf nodes = {0};
    rebuild_put_nodes(&r->plan, &nodes);
    out_printf(
        "\n--apply would write, beside each directory that is not given up, one called .recovered, for a new "
        "cluster:\n  %s, replicas %" PRIu32 "\n",
        buf_text(&nodes), rebuild_replicas(&r->plan));
    buf_fini(&nodes);
}

static void recover_print(const struct recover *r)
{
    if (out_is_json(r->ctl)) {
        recover_print_json(r);
        return;
    }
    out_printf("cluster %016" PRIx64 ", map of epoch %" PRIu64 ", %" PRIu32 " nodes\n\n",
               r->plan.map->cluster, r->plan.map->epoch, r->plan.map->node_count);
    recover_print_directories(r);
    out_printf("\n");
    recover_print_replicas(r);
    out_printf("\n");
    recover_print_shards(r);
    recover_print_outlook(r);
}

/* A chosen log whose state was in quarantine is used nevertheless: there is no better one. */
static void recover_warn_of_doubts(const struct recover *r)
{
    for (uint32_t i = META_GROUP + 1; i < r->plan.map->shard_count; i++) {
        const struct plan_shard *s = &r->plan.shards[i];
        if (s->loss != PLAN_ALL && recover_log(r, i, s->from).in_doubt) {
            out_note(r->ctl,
                     "shard %" PRIu32
                     ": the state of %s was in quarantine, because it differed from a majority's: "
                     "values may be wrong",
                     i, recover_name(r, s->from));
        }
    }
}

/* Else nobody could tell why a voter that is here is not counted, or which node will not start. */
static void recover_warn_of_files(const struct recover *r)
{
    for (size_t i = 0; i < r->plan.n; i++) {
        if (found_is_damaged(&r->found[i])) {
            out_note(
                r->ctl,
                "the journal of %s is damaged (%.*s): what is before that is used, and its snapshots, but it "
                "does not count as here, and it will not start",
                recover_name(r, i), (int)r->found[i].damage.len, (const char *)r->found[i].damage.data);
        } else if (r->found[i].overtaken) {
            out_note(r->ctl,
                     "%s has a snapshot that is newer than its journal, which may be an older copy: its logs "
                     "are used, but it does not count as here, and it may not start",
                     recover_name(r, i));
        }
        if (r->found[i].lacks_snapshot) {
            out_note(r->ctl, "a snapshot of %s is missing or damaged: it will not start", recover_name(r, i));
        }
    }
}

static bool recover_lacks_snapshots(const struct recover *r)
{
    for (size_t i = 0; i < r->plan.n; i++) {
        if (r->found[i].lacks_snapshot && plan_is_current(&r->plan, i)) {
            return true;
        }
    }
    return false;
}

/* The verdict, on stderr whatever --output says. Returns the exit code. */
static int recover_conclude(const struct recover *r)
{
    uint32_t shards = r->plan.map->shard_count - 1;
    uint32_t gone = plan_count(&r->plan, PLAN_ALL);
    uint32_t unknown = plan_count(&r->plan, PLAN_UNKNOWN);
    if (r->plan.shards[META_GROUP].loss != PLAN_NONE) {
        out_note(r->ctl, "shard 0, the cluster map: its log may lack entries; the newest map here counts");
    }
    recover_warn_of_doubts(r);
    recover_warn_of_files(r);
    if (unknown > 0) {
        out_error("recover: %" PRIu32 " of %" PRIu32
                  " shards may lose acknowledged writes: those that only missing "
                  "replicas, or lost parts of journals, have",
                  unknown, shards);
    }
    if (gone > 0) {
        struct buf ids = {0};
        for (uint32_t i = META_GROUP + 1; i <= shards; i++) {
            if (r->plan.shards[i].loss == PLAN_ALL) {
                buf_printf(&ids, "%s%" PRIu32, ids.len > 0 ? ", " : "", i);
            }
        }
        out_error("recover: ALL KEYS of %" PRIu32 " of %" PRIu32
                  " shards are lost, no replica is left here: %s",
                  gone, shards, buf_text(&ids));
        buf_fini(&ids);
    }
    if (gone == 0 && unknown == 0 && r->plan.shards[META_GROUP].loss == PLAN_NONE) {
        out_note(r->ctl, "nothing is lost: every shard has a majority here, %s",
                 recover_lacks_snapshots(r)
                     ? "but a node that lacks a snapshot does not start: if too few do, go on with --apply"
                     : "so these nodes can serve without recovery");
    }
    return gone + unknown == 0 ? 0 : CTL_EXIT_CHECK;
}

/* The plan and its verdict come first: --yes is the answer to them. */
static int recover_go_on(const struct recover *r, const struct recover_wish *wish)
{
    recover_print(r);
    int code = recover_conclude(r);
    if (!wish->apply) {
        return code;
    }
    if (!wish->yes) {
        out_error(
            "recover: nothing was written: to accept what is lost and make a new cluster of the rest, add "
            "--yes");
        return CTL_EXIT_USAGE;
    }
    if (!out_flush()) { /* nor could it be told how to start the new cluster */
        out_error("recover: nothing was written, as the plan could not be printed");
        return 1;
    }
    return recover_apply(r->ctl, &r->plan, r->folders);
}

static int recover_run(struct recover *r, int n, const struct recover_wish *wish)
{
    r->net = net_new();
    if (r->net == NULL) {
        return out_no_memory();
    }
    for (int i = 0; i < n; i++) {
        int code = recover_read(r, &r->folders[i]);
        if (code != 0) {
            return code;
        }
    }
    int code = recover_make(r);
    return code != 0 ? code : recover_go_on(r, wish);
}

static void recover_fini(struct recover *r)
{
    plan_fini(&r->plan);
    for (size_t i = 0; i < r->n; i++) {
        found_fini(&r->found[i]);
        lockfile_drop(&r->locks[i]);
    }
    if (r->net != NULL) {
        net_free(r->net);
    }
    mem_free(r);
}

int cmd_recover(struct ctl *ctl, int argc, char **argv)
{
    struct recover_wish wish = {0};
    const struct arg rows[] = {
        {.name = "plan",
         .kind = ARG_SWITCH,
         .help = "print what is left and what would be lost",
         .on = &wish.plan,
         .no_env = true},
        {.name = "apply",
         .kind = ARG_SWITCH,
         .help = "the same, and make a new cluster of what is left",
         .on = &wish.apply,
         .no_env = true},
        {.name = "yes",
         .kind = ARG_SWITCH,
         .help = "with --apply: what is lost may be lost",
         .on = &wish.yes,
         .no_env = true},
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, 3, &in);
    if (code != CTL_GO) {
        return code;
    }
    if (wish.plan == wish.apply) {
        return ctl_usage_error(ctl, "what to do with them: --plan or --apply, please");
    }
    if (in.operands < 1 || in.operands > (int)NODES_MAX) {
        return ctl_usage_error(ctl, "1 to %u data directories, please", NODES_MAX);
    }
    struct recover *r = mem_zalloc(1, sizeof *r);
    if (r == NULL) {
        return out_no_memory();
    }
    r->ctl = ctl;
    r->folders = argv + 1;
    code = recover_run(r, in.operands, &wish);
    recover_fini(r);
    return code;
}
