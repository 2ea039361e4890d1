/* cmd_member.c - member list and replace: the nodes, and giving a lost one a new life. */
#include "dkvctl/ctl.h"
#include "dkvctl/local.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "proto/member_view.h"
#include "proto/shard_view.h"

#include <inttypes.h>

#define REPLACE_POLL_MS 200u

/* ---- list --------------------------------------------------------------------------------------------- */

static void member_print(const struct ctl *ctl, const struct member_list *list)
{
    static const char *const headings[] = {"NAME", "PEER", "CLIENT", "HTTP", "UP"};
    struct table t;
    struct member_view m;
    table_init(&t, headings, 5);
    for (uint32_t i = 0; member_view_at(list, i, &m); i++) {
        table_put(&t, m.name);
        table_put(&t, m.peer);
        table_put(&t, slice_or(m.client, "-"));
        table_put(&t, slice_or(m.http, "-"));
        table_put(&t, slice_str(m.silent ? "silent" : m.up ? "yes" : "no"));
    }
    table_print(ctl, &t);
    table_fini(&t);
}

int cmd_member_list(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse_operands(ctl, &in, 0, 0);
    if (code != CTL_GO) {
        return code;
    }
    struct reply rep;
    struct member_list list;
    struct pack_doc *doc = pack_doc_new();
    code = 0;
    if (session_members(ctl, doc, &list, &rep) != DKV_OK) {
        code = out_failed("member list", &rep);
    } else if (out_is_json(ctl)) {
        out_json_list(ctl, member_list_json(&list), "members");
    } else {
        member_print(ctl, &list);
    }
    pack_doc_free(doc);
    return code;
}

/* ---- replace ------------------------------------------------------------------------------------------ */

/* How far a replaced node is. */
struct comeback {
    struct slice node;
    uint64_t epoch;             /* of the map with its new replicas */
    size_t groups;              /* that it belongs to */
    size_t done;                /* where it votes, and has the log up to the goal */
    uint64_t goals[SHARDS_MAX]; /* by group: what was committed when it was first seen to vote; 0: not yet */
};

static void comeback_add(struct comeback *c, const struct shard_view *v)
{
    bool belongs = false;
    bool done = false;
    for (size_t i = 0; i < v->replica_count; i++) {
        belongs = belongs || slice_eq(v->replicas[i], c->node);
    }
    for (size_t i = 0; i < v->member_count && v->leads && v->id < SHARDS_MAX; i++) {
        const struct shard_member *m = &v->members[i];
        if (slice_eq(m->node, c->node) && m->votes) {
            c->goals[v->id] = c->goals[v->id] == 0 ? v->commit : c->goals[v->id];
            done = shard_member_has_log(m, c->goals[v->id]);
        }
    }
    c->groups += belongs;
    c->done += belongs && done;
}

/* False: nobody answered, or not all shards have a leader that could tell; or the map was an older one, and
 * so took the node's former replicas for its own. */
static bool comeback_look(struct ctl *ctl, struct status_view *s, struct comeback *c)
{
    struct reply rep;
    struct shard_view v;
    c->groups = 0;
    c->done = 0;
    session_renew(ctl);
    if (session_status(ctl, s, &rep) != DKV_OK || s->epoch < c->epoch) {
        return false;
    }
    bool all = status_view_find(s, META_GROUP, &v);
    if (all) {
        comeback_add(c, &v);
    }
    for (uint32_t i = 0; i < s->count; i++) {
        if (status_view_at(s, i, &v)) {
            all = all && v.leads;
            comeback_add(c, &v);
        }
    }
    return all;
}

/* Until every replica of that node is a voter that has caught up; one that has none, until it answers. */
static int replace_wait(struct ctl *ctl, struct slice node, uint64_t epoch, uint64_t limit_ms)
{
    struct status_view s = {0};
    struct comeback c = {.node = node, .epoch = epoch};
    size_t told = SIZE_MAX;
    uint64_t end_us = session_now_us() + limit_ms * 1000;
    bool done = false;
    while (!done && (limit_ms == 0 || session_now_us() < end_us)) {
        bool known = comeback_look(ctl, &s, &c);
        done = known && c.done == c.groups && (c.groups > 0 || status_view_has_node(&s, node));
        if (known && c.done != told) {
            told = c.done;
            out_note(ctl, "%zu of %zu replicas of %.*s vote and have caught up", c.done, c.groups,
                     (int)node.len, (const char *)node.data);
        }
        if (!done) {
            local_sleep_ms(REPLACE_POLL_MS);
        }
    }
    status_view_fini(&s);
    if (!done) {
        out_error("member replace: %zu of %zu replicas have caught up; the others go on", c.done, c.groups);
    }
    return done ? 0 : err_exit_code(DKV_UNAVAILABLE);
}

static void replace_print(const struct ctl *ctl, const struct reply *rep, struct slice node)
{
    if (out_is_json(ctl)) {
        struct json *root = json_new_object();
        json_set(root, "node", json_new_bytes(node));
        json_set(root, "epoch", json_new_number(rep->epoch));
        out_json(root);
    } else {
        out_printf("OK\n");
    }
}

int cmd_member_replace(struct ctl *ctl, int argc, char **argv)
{
    bool wait = false;
    uint64_t limit_ms = 0;
    const struct arg rows[] = {
        {.name = "wait",
         .kind = ARG_SWITCH,
         .help = "until the node is back with all data",
         .on = &wait,
         .no_env = true /* that of lock is a duration */},
        {.name = "wait-limit",
         .kind = ARG_DURATION,
         .value = "D",
         .preset = "0s",
         .help = "give up waiting after D; 0s: never",
         .number = &limit_ms},
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, 2, &in);
    if (code != CTL_GO) {
        return code;
    }
    if (in.operands != 1) {
        return ctl_usage_error(ctl, "exactly one NODE is needed");
    }
    struct reply rep;
    struct slice node = slice_str(argv[1]);
    if (session_call(ctl, &(struct request){.op = OP_REPLACE, .key = node}, &rep) != DKV_OK) {
        return out_failed("member replace", &rep);
    }
    replace_print(ctl, &rep, node);
    out_note(ctl, "start %s with an empty data directory now: it gets its data from the other nodes",
             argv[1]);
    out_flush();
    return wait ? replace_wait(ctl, node, rep.epoch, limit_ms) : 0;
}
