/* recover_apply.c - see recover_apply.h.
 *
 * Happy path, in steps:
 *   1. apply_plan      the first map of the new cluster: the nodes that are left, a token of chance
 *   2. apply_open      the old folders, and for each node of the new cluster fresh ones
 *   3. rebuild_files   maps and snapshots, each durable when this returns
 *   4. apply_journal   one journal after the other, each with a loop of its own
 *   5. apply_rename    each directory gets its name
 *
 * What can go wrong: (2) something of that name is there already, which may be a cluster in use; (3, 4) the
 * disk; (5) some have their names and some have not: those of one run have one token, and the operator is
 * told not to start any. In each case what this run has made and not renamed is removed. */
#include "dkvctl/recover_apply.h"

#include "base/limits.h"
#include "base/mem.h"
#include "dkvctl/ctl.h"
#include "dkvctl/datadir.h"
#include "dkvctl/output.h"
#include "net/net.h"
#include "recover/rebuild.h"
#include "topo/map.h"
#include "topo/ring.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define APPLY_NEW    ".recovered"
#define APPLY_MAKING ".recovering"

struct apply {
    const struct plan *plan;
    char **folders;
    struct net *net;
    struct buf nodes; /* --initial-cluster, with a NUL */
    char token[32];
    struct map *map;
    struct ring *ring;
    struct found_source sources[NODES_MAX]; /* by directory */
    bool is_making[NODES_MAX];     /* the same: this run has made its APPLY_MAKING, not yet renamed */
    struct disk *files[NODES_MAX]; /* of the new ones, by id - 1 */
    uint8_t incarnations[NODES_MAX][INCARNATION_BYTES];
    struct buf why;
    dkv_err journal_err; /* of the journal being written */
    struct net *journal_net;
};

static int apply_fails(struct apply *a, const char *what, dkv_err err)
{
    out_error("recover: %s: %s%s%s", what, buf_text(&a->why), a->why.len > 0 ? ": " : "", err_text(err));
    return err_exit_code(err);
}

/* ---- the new cluster ---------------------------------------------------------------------------------- */

static int apply_plan(struct apply *a)
{
    uint64_t chance = 0;
    rebuild_put_nodes(a->plan, &a->nodes);
    buf_put_u8(&a->nodes, 0);
    if (!buf_ok(&a->nodes)) {
        return out_no_memory();
    }
    if (net_random(&chance, sizeof chance) != DKV_OK ||
        net_random(a->incarnations, sizeof a->incarnations) != DKV_OK) {
        out_error("recover: the kernel gives no random numbers");
        return 1;
    }
    (void)snprintf(a->token, sizeof a->token, "recovered-%016" PRIx64, chance);
    struct map_plan first = {
        .initial_cluster = (const char *)a->nodes.data,
        .token = a->token,
        .shards = a->plan->map->shard_count - 1,
        .replicas = rebuild_replicas(a->plan),
        .vnodes = a->plan->map->vnodes,
    };
    dkv_err err = map_bootstrap(&first, &a->map, &a->why);
    if (err != DKV_OK) {
        return apply_fails(a, "no new cluster can be made", err);
    }
    a->ring = ring_new(a->map);
    return a->ring == NULL ? out_no_memory() : 0;
}

/* ---- folders ------------------------------------------------------------------------------------------ */

/* FOLDER, without slashes at its end, then SUFFIX, with a NUL. Behind "." or ".." that would be inside of it,
 * and go with it: so one that ends with a dot is resolved. */
static const char *apply_path(const char *folder, const char *suffix, struct buf *out)
{
    size_t len = strlen(folder);
    while (len > 1 && folder[len - 1] == '/') {
        len--;
    }
    char real[PATH_MAX];
    bool resolved = len > 0 && folder[len - 1] == '.' && realpath(folder, real) != NULL;
    buf_reset(out);
    buf_put(out, resolved ? slice_str(real) : slice_of(folder, len));
    buf_put_text(out, suffix);
    buf_put_u8(out, 0);
    return buf_ok(out) ? (const char *)out->data : NULL;
}

/* The snapshots of the directory that is being made of that folder. */
static int apply_open_files(struct apply *a, const char *folder, struct disk **out)
{
    struct buf path = {0};
    const char *name = apply_path(folder, APPLY_MAKING "/snapshots", &path);
    dkv_err err = name == NULL ? DKV_NO_MEMORY : net_disk_open(a->net, name, out, &a->why);
    buf_fini(&path);
    return err == DKV_OK ? 0 : apply_fails(a, folder, err);
}

/* Neither name may be taken. */
static int apply_make(const char *folder)
{
    struct buf path = {0};
    struct stat st;
    int code = 0;
    const char *name = apply_path(folder, APPLY_NEW, &path);
    if (name == NULL) {
        code = out_no_memory();
    } else if (lstat(name, &st) == 0 || errno != ENOENT) {
        out_error("recover: %s is in the way", name);
        code = 1;
    } else {
        name = apply_path(folder, APPLY_MAKING, &path);
        if (name == NULL) {
            code = out_no_memory();
        } else if (mkdir(name, 0700) != 0) {
            out_error("recover: %s cannot be made: %s; %s", name, strerror(errno),
                      errno == EEXIST ? "if an earlier attempt left it, remove it"
                                      : "name a symbolic link to the directory, and it is made beside that");
            code = 1;
        }
    }
    buf_fini(&path);
    return code;
}

/* The id of a directory's node in the new cluster; 0: it does not go on. */
static uint32_t apply_node(const struct apply *a, size_t directory)
{
    const struct found *f = &a->plan->at[directory];
    const struct map_node *node = NULL;
    if (plan_is_current(a->plan, directory)) {
        node = map_node_named(a->map, slice_str(map_node(f->map, f->node)->name));
    }
    return node == NULL ? 0 : node->id;
}

static int apply_open(struct apply *a)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < a->plan->n; i++) {
        uint32_t node = apply_node(a, i);
        code = datadir_open("recover", a->net, a->folders[i], "journal", &a->sources[i].journal);
        if (code == 0) {
            code = datadir_open("recover", a->net, a->folders[i], "snapshots", &a->sources[i].files);
        }
        if (code == 0 && node != 0) {
            code = apply_make(a->folders[i]);
            a->is_making[i] = code == 0;
        }
        if (code == 0 && node != 0) {
            code = apply_open_files(a, a->folders[i], &a->files[node - 1]);
        }
    }
    return code;
}

static int apply_rename(const struct apply *a, const char *folder)
{
    struct buf from = {0};
    struct buf to = {0};
    const char *making = apply_path(folder, APPLY_MAKING, &from);
    const char *name = apply_path(folder, APPLY_NEW, &to);
    int code = making == NULL || name == NULL ? out_no_memory() : rename(making, name) != 0;
    if (code != 0) {
        out_error("recover: %s" APPLY_MAKING " cannot be renamed: start none of those with the token %s",
                  folder, a->token);
    }
    buf_fini(&from);
    buf_fini(&to);
    return code;
}

/* It is of no use, takes room, and would be in the way of the next attempt. */
static void apply_remove(const char *folder)
{
    struct buf path = {0};
    const char *making = apply_path(folder, APPLY_MAKING, &path);
    if (making != NULL) {
        datadir_remove(making);
    }
    buf_fini(&path);
}

/* ---- journals ----------------------------------------------------------------------------------------- */

static void apply_on_failure(void *ctx, dkv_err err)
{
    struct apply *a = ctx;
    a->journal_err = err;
}

static void apply_on_closed(void *ctx, dkv_err err)
{
    struct apply *a = ctx;
    a->journal_err = a->journal_err == DKV_OK ? err : a->journal_err;
    net_stop(a->journal_net);
}

/* A new journal replays nothing. */
static dkv_err apply_write(struct apply *a, uint32_t node, struct disk *disk)
{
    struct rebuild rebuild = {.plan = a->plan, .map = a->map, .incarnations = a->incarnations};
    struct journal_replay nothing = {0};
    struct journal *journal = NULL;
    struct journal_config config = {
        .disk = disk,
        .cluster = a->map->cluster,
        .node = node,
        .ctx = a,
        .on_failure = apply_on_failure,
    };
    memcpy(config.incarnation, a->incarnations[node - 1], sizeof config.incarnation);
    dkv_err err = journal_open(&config, &nothing, &journal, &a->why);
    if (err != DKV_OK) {
        return err;
    }
    rebuild_put_journal(&rebuild, node, journal);
    journal_start(journal, apply_on_failure);
    journal_close(journal, apply_on_closed, a);
    net_run(a->journal_net);
    return a->journal_err;
}

static int apply_journal(struct apply *a, uint32_t node, const char *folder)
{
    struct buf path = {0};
    struct disk *disk = NULL;
    a->journal_net = net_new();
    const char *name = apply_path(folder, APPLY_MAKING "/journal", &path);
    dkv_err err = a->journal_net == NULL || name == NULL ? DKV_NO_MEMORY : DKV_OK;
    if (err == DKV_OK) {
        err = net_disk_open(a->journal_net, name, &disk, &a->why);
    }
    if (err == DKV_OK) {
        err = apply_write(a, node, disk);
        net_disk_close(disk);
    }
    net_free(a->journal_net);
    buf_fini(&path);
    return err == DKV_OK ? 0 : apply_fails(a, folder, err);
}

/* ---- all of it ---------------------------------------------------------------------------------------- */

static int apply_all(struct apply *a)
{
    struct rebuild rebuild = {
        .plan = a->plan, .sources = a->sources, .map = a->map, .ring = a->ring, .files = a->files};
    dkv_err err = rebuild_files(&rebuild, &a->why);
    int code = err == DKV_OK ? 0 : apply_fails(a, "the new directories cannot be written", err);
    for (size_t i = 0; code == 0 && i < a->plan->n; i++) {
        if (apply_node(a, i) != 0) {
            code = apply_journal(a, apply_node(a, i), a->folders[i]);
        }
    }
    sync(); /* the folders' own names, too */
    for (size_t i = 0; code == 0 && i < a->plan->n; i++) {
        if (apply_node(a, i) != 0) {
            code = apply_rename(a, a->folders[i]);
            a->is_making[i] = code != 0;
        }
    }
    sync();
    return code;
}

static void apply_tell_json(const struct apply *a)
{
    char cluster[17];
    struct json *root = json_new_object();
    struct json *made = json_new_array();
    (void)snprintf(cluster, sizeof cluster, "%016" PRIx64, a->map->cluster);
    for (size_t i = 0; i < a->plan->n; i++) {
        struct buf path = {0};
        const char *name = apply_path(a->folders[i], APPLY_NEW, &path);
        if (apply_node(a, i) != 0 && name != NULL) {
            struct json *one = json_new_object();
            json_set(one, "node", json_new_text(map_node(a->map, apply_node(a, i))->name));
            json_set(one, "directory", json_new_text(name));
            json_add(made, one);
        }
        buf_fini(&path);
    }
    json_set(root, "cluster", json_new_text(cluster));
    json_set(root, "initial_cluster", json_new_text((const char *)a->nodes.data));
    json_set(root, "cluster_token", json_new_text(a->token));
    json_set(root, "shards", json_new_number(a->map->shard_count - 1));
    json_set(root, "replicas", json_new_number(a->map->shards[META_GROUP + 1].replica_count));
    json_set(root, "vnodes", json_new_number(a->map->vnodes));
    json_set(root, "made", made);
    out_json(root);
}

static void apply_tell(const struct apply *a)
{
    const struct map *map = a->map;
    out_printf("\nnew cluster %016" PRIx64 "; bring each directory to its node, and start dkvd on it with\n\n"
               "  --initial-cluster %s --cluster-token %s --shards %" PRIu32 " --replicas %" PRIu32
               " --vnodes %" PRIu32 "\n\n",
               map->cluster, (const char *)a->nodes.data, a->token, map->shard_count - 1,
               map->shards[META_GROUP + 1].replica_count, map->vnodes);
    for (size_t i = 0; i < a->plan->n; i++) {
        struct buf path = {0};
        const char *name = apply_path(a->folders[i], APPLY_NEW, &path);
        if (apply_node(a, i) != 0 && name != NULL) {
            out_printf("  --name %s --data-dir %s\n", map_node(map, apply_node(a, i))->name, name);
        }
        buf_fini(&path);
    }
}

/* Who is root here may not be who runs the nodes. That is only told: a way to these folders may be theirs to
 * change. */
static void apply_tell_owners(const struct ctl *ctl, const struct apply *a)
{
    for (size_t i = 0; i < a->plan->n; i++) {
        struct buf path = {0};
        struct stat st;
        const char *name = apply_path(a->folders[i], APPLY_NEW, &path);
        if (apply_node(a, i) != 0 && name != NULL && stat(a->folders[i], &st) == 0 &&
            st.st_uid != geteuid()) {
            out_note(ctl, "recover: %s is yours alone; for the owner of the old one: chown -R %u:%u", name,
                     (unsigned)st.st_uid, (unsigned)st.st_gid);
        }
        buf_fini(&path);
    }
}

static void apply_fini(struct apply *a)
{
    for (size_t i = 0; i < NODES_MAX; i++) {
        struct disk *disks[] = {a->sources[i].journal, a->sources[i].files, a->files[i]};
        for (size_t j = 0; j < 3; j++) {
            if (disks[j] != NULL) {
                net_disk_close(disks[j]);
            }
        }
    }
    for (size_t i = 0; i < a->plan->n; i++) {
        if (a->is_making[i]) {
            apply_remove(a->folders[i]);
        }
    }
    net_free(a->net);
    ring_free(a->ring);
    map_free(a->map);
    buf_fini(&a->nodes);
    buf_fini(&a->why);
    mem_free(a);
}

int recover_apply(const struct ctl *ctl, const struct plan *plan, char **folders)
{
    struct apply *a = mem_zalloc(1, sizeof *a);
    if (a == NULL) {
        return out_no_memory();
    }
    a->plan = plan;
    a->folders = folders;
    a->net = net_new();
    int code = a->net == NULL ? out_no_memory() : apply_plan(a);
    if (code == 0) {
        code = apply_open(a);
    }
    if (code == 0) {
        code = apply_all(a);
    }
    if (code == 0 && (out_is_json(ctl))) {
        apply_tell_json(a);
    } else if (code == 0) {
        apply_tell(a);
    }
    if (code == 0) {
        apply_tell_owners(ctl, a);
    }
    if (code == 0 && !out_flush()) { /* the other flags follow from the plan */
        out_error("recover: the new directories were made all the same; their --cluster-token is %s",
                  a->token);
    }
    apply_fini(a);
    return code;
}
