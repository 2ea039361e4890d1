/* cmd_delete.c - delete: single keys, or all with a prefix.
 *
 * A prefix goes shard by shard and batch by batch, because no log entry may take long: it is not atomic,
 * writers see some of the keys go before others, and when it fails it says how far it came. To begin it again
 * is safe. */
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/output.h"
#include "dkvctl/progress.h"
#include "dkvctl/session.h"
#include "topo/map.h"
#include "topo/ring.h"

#include <inttypes.h>
#include <stdio.h>

struct delete
{
    bool must_exist;
    bool yes;
    const char *prefix; /* NULL: single keys */
    const char *fence;  /* NULL: none */
    struct data_terms terms;
    uint64_t gone;
    struct slice missing; /* the first key that was not there; empty: none */
};

static void delete_print(const struct ctl *ctl, const struct delete *d, int keys)
{
    if (out_is_json(ctl)) {
        struct json *root = json_new_object();
        json_set(root, "deleted", json_new_number(d->gone));
        out_json(root);
    } else if (ctl->in_lines && keys == 1) {
        out_printf("%s\n", d->gone == 1 ? "OK" : "NOT_FOUND"); /* a word for a word */
    } else {
        out_printf("%" PRIu64 "\n", d->gone);
    }
}

/* ---- single keys -------------------------------------------------------------------------------------- */

static int delete_one(struct ctl *ctl, struct delete *d, const struct request *req)
{
    struct reply rep;
    dkv_err err = session_call(ctl, req, &rep);
    if (err == DKV_OK) {
        d->gone++;
        return 0;
    }
    if (err != DKV_NOT_FOUND) {
        return data_failed("delete", &rep);
    }
    d->missing = d->missing.len > 0 ? d->missing : req->key;
    return 0;
}

static int delete_keys(struct ctl *ctl, struct delete *d, int n, char **keys)
{
    struct request req = {.op = OP_DELETE};
    int code = data_check_keys(ctl, n, keys);
    code = code == CTL_GO ? data_terms_take(ctl, &d->terms, &req) : code;
    code = code == CTL_GO ? data_fence_take(ctl, d->fence, &req) : code;
    if (code != CTL_GO) {
        return code;
    }
    if (req.condition != CONDITION_NONE && n > 1) {
        return ctl_usage_error(ctl, "--if-id and --if-version take one key");
    }
    code = 0;
    for (int i = 0; i < n && code == 0; i++) {
        req.key = slice_str(keys[i]);
        code = delete_one(ctl, d, &req);
        session_renew(ctl); /* --timeout is for a key */
        if (code != 0 && n > 1) {
            out_error("delete: stopped at key %d of %d; %" PRIu64
                      " are deleted, those behind it were not sent",
                      i + 1, n, d->gone);
        }
    }
    delete_print(ctl, d, n);
    if (code == 0 && d->must_exist && d->missing.len > 0) {
        code = ctl->in_lines ? CTL_EXIT_MISSING : data_print_missing(ctl, d->missing, n > 1);
    }
    return code;
}

/* ---- a prefix ----------------------------------------------------------------------------------------- */

/* All batches of one shard. */
static int delete_shard(struct ctl *ctl, struct delete *d, uint32_t shard, struct progress *progress)
{
    struct request req = {.op = OP_DELETE_PREFIX, .key = slice_str(d->prefix), .shard = shard};
    struct reply rep = {.more = true};
    while (rep.more) {
        session_renew(ctl); /* --timeout is for a batch */
        if (session_call(ctl, &req, &rep) != DKV_OK) {
            progress_wipe(progress);
            return out_failed("delete", &rep);
        }
        d->gone += rep.count;
        progress_show(progress, d->gone, d->gone, session_now_us());
    }
    return 0;
}

static int delete_shards(struct ctl *ctl, struct delete *d, const struct map *map)
{
    struct progress progress = {0};
    struct ring *ring = ring_new(map);
    if (ring == NULL) {
        return out_no_memory();
    }
    uint32_t only = ring_find_prefix(ring, slice_str(d->prefix));
    ring_free(ring);
    int code = 0;
    progress_begin(&progress, ctl, "keys", 0, session_now_us());
    for (uint32_t i = 1; i < map->shard_count && code == 0; i++) { /* the first is the meta group */
        if (only != 0 && only != i) {
            continue;
        }
        code = delete_shard(ctl, d, i, &progress);
        if (code != 0) {
            out_error("delete: stopped at shard %u of %u; %" PRIu64
                      " keys are deleted; the same command again goes on",
                      (unsigned)i, (unsigned)map->shard_count - 1, d->gone);
        }
    }
    progress_wipe(&progress);
    delete_print(ctl, d, 0);
    return code;
}

static int delete_prefix(struct ctl *ctl, struct delete *d, int operands)
{
    struct map *map = NULL;
    struct reply rep;
    bool has_terms = d->terms.if_id != UINT64_MAX || d->terms.if_version != UINT64_MAX;
    if (operands > 0 || has_terms || d->must_exist || d->fence != NULL) {
        return ctl_usage_error(ctl, "--prefix takes no keys, no conditions and no fence");
    }
    if (d->prefix[0] == '\0') { /* more likely a variable that is not set */
        return ctl_usage_error(ctl, "--prefix is empty, which would be every key");
    }
    if (!d->yes) {
        return ctl_usage_error(ctl, "--prefix deletes every key that begins so: say --yes, too");
    }
    int code =
        session_map(ctl, &map, &rep) == DKV_OK ? delete_shards(ctl, d, map) : out_failed("delete", &rep);
    map_free(map);
    return code;
}

int cmd_delete(struct ctl *ctl, int argc, char **argv)
{
    struct delete d = {.terms = DATA_TERMS_NONE};
    struct arg rows[4 + DATA_TERMS_ROWS] = {
        {.name = "must-exist",
         .kind = ARG_SWITCH,
         .help = "exit 3 when a key was not there",
         .on = &d.must_exist},
        {.name = "prefix",
         .kind = ARG_TEXT,
         .value = "P",
         .help = "all keys that begin so, batch by batch; not at one moment",
         .text = &d.prefix,
         .once = true,
         .no_env = true},
        {.name = "yes",
         .kind = ARG_SWITCH,
         .help = "with --prefix: it is meant",
         .on = &d.yes,
         .no_env = true},
        data_fence_row(&d.fence),
    };
    data_terms_rows(&d.terms, rows + 4);
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, sizeof rows / sizeof rows[0], &in);
    if (code != CTL_GO) {
        return code;
    }
    if (d.prefix != NULL) {
        return delete_prefix(ctl, &d, in.operands);
    }
    return delete_keys(ctl, &d, in.operands, argv + 1);
}
