/* cmd_health.c - health: is the node asked well, and with --cluster all others and every shard.
 *
 * Whether a node is there is asked twice: the node asked knows who is down or has been silent for seconds,
 * and gathering the shards' state shows who does not answer now, as a process that has just frozen. */
#include "base/reader.h"
#include "base/rest.h"
#include "dkvctl/ctl.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "proto/member_view.h"
#include "proto/shard_view.h"

#include <inttypes.h>

struct health {
    bool ok;
    struct buf reason; /* what is wrong, after one another */
    struct buf node;   /* who was asked, */
    struct buf own;    /* and what that one says is wrong */
};

static void health_refuse(struct health *h, struct slice reason)
{
    buf_put_text(&h->reason, h->ok ? "" : "; ");
    buf_put(&h->reason, reason);
    h->ok = false;
}

static void health_refuse_reply(struct health *h, const struct reply *rep)
{
    struct buf reason = {0};
    buf_printf(&reason, "%s%s", err_text(rep->err), rep->detail.len > 0 ? ": " : "");
    buf_put(&reason, rep->detail);
    health_refuse(h, buf_slice(&reason));
    buf_fini(&reason);
}

static void health_ask_node(struct ctl *ctl, struct health *h, struct pack_doc *doc)
{
    struct reply rep;
    const struct pack_value *root = NULL;
    struct slice reason = slice_str("the node says no more");
    struct slice node = {0};
    bool ok = false;
    if (session_call(ctl, &(struct request){.op = OP_HEALTH}, &rep) == DKV_OK) {
        rep.err = pack_parse(doc, rep.value, &root);
    }
    if (rep.err == DKV_OK && !pack_get_bool(pack_find(root, "ok"), &ok)) {
        rep.err = DKV_MALFORMED;
    }
    if (rep.err != DKV_OK) {
        health_refuse_reply(h, &rep);
        return;
    }
    buf_put(&h->node, pack_get_bytes(pack_find(root, "node"), &node) ? node : rep.node);
    if (!ok) {
        pack_get_bytes(pack_find(root, "reason"), &reason);
        health_refuse(h, reason);
        buf_put(&h->own, reason);
    }
}

/* "node NAME WHAT" */
static void health_refuse_node(struct health *h, struct slice name, const char *what)
{
    struct buf reason = {0};
    buf_put_text(&reason, "node ");
    buf_put(&reason, name);
    buf_put_text(&reason, what);
    health_refuse(h, buf_slice(&reason));
    buf_fini(&reason);
}

/* Who is up for the node asked goes to up, as blobs. */
static void health_ask_members(struct ctl *ctl, struct health *h, struct pack_doc *doc, struct buf *up)
{
    struct reply rep;
    struct member_view m;
    struct member_list list;
    if (session_members(ctl, doc, &list, &rep) != DKV_OK) {
        health_refuse_reply(h, &rep);
        return;
    }
    for (uint32_t i = 0; member_view_at(&list, i, &m); i++) {
        if (m.up) {
            buf_put_blob(up, m.name);
        } else {
            health_refuse_node(h, m.name, m.silent ? " does not answer" : " is down");
        }
    }
}

/* Those among up that were asked for their part of the status and said nothing. */
static void health_check_answers(struct health *h, const struct status_view *s, struct slice up)
{
    struct reader r = reader_of(up);
    while (r.in.len > 0) {
        struct slice name = reader_blob(&r, NODE_NAME_MAX);
        if (!status_view_has_node(s, name)) {
            health_refuse_node(h, name, " does not answer");
        }
    }
}

/* What is wrong with it; nothing if it is well. */
static void health_explain_shard(const struct shard_view *v, struct buf *reason)
{
    if (v->leader.len == 0) {
        buf_printf(reason, "shard %" PRIu64 " has no leader", v->id);
    } else if (!v->leads) {
        buf_printf(reason, "the leader of shard %" PRIu64 " does not answer, or cannot commit", v->id);
    } else if (v->undecided) {
        buf_printf(reason, "the states of shard %" PRIu64 "'s replicas differ, and no majority is equal",
                   v->id);
    }
    for (size_t i = 0; i < v->check_count && reason->len == 0; i++) {
        if (v->checks[i].quarantined) {
            buf_printf(reason, "shard %" PRIu64 " is quarantined at node ", v->id);
            buf_put(reason, v->checks[i].node);
        }
    }
    size_t voters = 0;
    for (size_t i = 0; i < v->member_count; i++) {
        voters += v->members[i].node.len > 0 && v->members[i].votes;
    }
    if (reason->len == 0 && voters < v->replica_count) {
        buf_printf(reason, "only %zu of shard %" PRIu64 "'s %zu replicas vote", voters, v->id,
                   v->replica_count);
    }
}

/* If it is, that is told when asked for, unless the node has said the same. */
static bool health_is_ill(struct health *h, const struct shard_view *v, bool tell)
{
    struct buf reason = {0};
    health_explain_shard(v, &reason);
    bool is_ill = reason.len > 0 || !buf_ok(&reason);
    if (is_ill && tell && (h->ok || !slice_eq(buf_slice(&reason), buf_slice(&h->own)))) {
        health_refuse(h, buf_slice(&reason));
    }
    buf_fini(&reason);
    return is_ill;
}

/* The first that is ill is named, and all are counted: status tells of each. */
static void health_check_shards(struct health *h, const struct status_view *s)
{
    struct shard_view v;
    uint32_t ill = 0;
    if (status_view_find(s, META_GROUP, &v)) { /* without its majority no node can be replaced */
        (void)health_is_ill(h, &v, true);
    }
    for (uint32_t i = 0; i < s->count; i++) {
        ill += status_view_at(s, i, &v) && health_is_ill(h, &v, ill == 0);
    }
    if (ill > 1) {
        buf_printf(&h->reason, "; %" PRIu32 " of %" PRIu32 " shards are not well", ill, s->count);
    }
}

/* Each is named, also beside other trouble, whose cause it may be: health_check_nodes() would keep silent. */
static void health_check_disks(struct health *h, const struct status_view *s)
{
    struct status_node node;
    for (uint32_t i = 0; status_node_at(s->nodes, i, &node); i++) {
        if (!slice_eq(node.name, buf_slice(&h->node)) && !slice_eq(node.disk, slice_str("well"))) {
            bool is_full = slice_eq(node.disk, slice_str("full"));
            health_refuse_node(h, node.name, is_full ? " has a full disk" : " has a slow disk");
        }
    }
}

/* What dkvd demands of its own two settings has to hold between any two nodes, or one deposes the other again
 * and again. The worst pair is told. */
static void health_check_timings(struct health *h, const struct status_view *s)
{
    struct status_node node;
    struct status_node slow = {.heartbeat_ms = 0};
    struct status_node hasty = {.election_ms = UINT64_MAX};
    uint64_t needed_ms = 0;
    for (uint32_t i = 0; status_node_at(s->nodes, i, &node); i++) {
        uint32_t rest = rest_heartbeats(s->count, node.election_ms, node.heartbeat_ms);
        uint64_t ms = (rest < ELECTION_HEARTBEATS ? ELECTION_HEARTBEATS : rest + 1) * node.heartbeat_ms;
        if (ms > needed_ms) {
            needed_ms = ms;
            slow = node;
        }
        hasty = node.election_ms < hasty.election_ms ? node : hasty;
    }
    if (hasty.election_ms > needed_ms) {
        return;
    }
    struct buf what = {0};
    buf_printf(&what, " has an --election-timeout of %" PRIu64 "ms, too short for the --heartbeat of ",
               hasty.election_ms);
    buf_put(&what, slow.name);
    buf_printf(&what, ", %" PRIu64 "ms", slow.heartbeat_ms);
    health_refuse_node(h, hasty.name, buf_text(&what));
    buf_fini(&what);
}

/* What only another node knows of itself, such as that it waits for a snapshot. Whatever was found before is
 * likely its cause, and said enough. */
static void health_check_nodes(struct health *h, const struct status_view *s)
{
    struct status_node node;
    for (uint32_t i = 0; h->ok && status_node_at(s->nodes, i, &node); i++) {
        if (node.trouble.len > 0) {
            health_refuse_node(h, node.name, " says: ");
            buf_put(&h->reason, node.trouble);
        }
    }
}

static void health_ask_shards(struct ctl *ctl, struct health *h, struct slice up)
{
    struct reply rep;
    struct status_view s = {0};
    if (session_status(ctl, &s, &rep) != DKV_OK) {
        health_refuse_reply(h, &rep);
        status_view_fini(&s);
        return;
    }
    if (s.nodes != NULL) { /* else an older node, which does not say who answered */
        health_check_answers(h, &s, up);
        health_check_disks(h, &s); /* the asked one's was told with the rest of its health */
        health_check_timings(h, &s);
    }
    health_check_shards(h, &s);
    health_check_nodes(h, &s);
    status_view_fini(&s);
}

static void health_ask_cluster(struct ctl *ctl, struct health *h, struct pack_doc *doc)
{
    struct buf up = {0};
    health_ask_members(ctl, h, doc, &up);
    health_ask_shards(ctl, h, buf_slice(&up));
    buf_fini(&up);
}

static void health_print(const struct ctl *ctl, const struct health *h)
{
    if (out_is_json(ctl)) {
        struct json *root = json_new_object();
        json_set(root, "ok", json_new_bool(h->ok));
        json_set(root, "reason", json_new_bytes(buf_slice(&h->reason)));
        json_set(root, "node", h->node.len > 0 ? json_new_bytes(buf_slice(&h->node)) : json_new_null());
        out_json(root);
        return;
    }
    struct buf shown = {0};
    text_escape(buf_slice(&h->reason), 1000, &shown);
    out_printf("%s", h->ok ? "healthy\n" : "not healthy: ");
    out_bytes(buf_slice(&shown));
    out_printf("%s", h->ok ? "" : "\n");
    buf_fini(&shown);
}

int cmd_health(struct ctl *ctl, int argc, char **argv)
{
    bool cluster = false;
    const struct arg rows[] = {
        {.name = "cluster",
         .kind = ARG_SWITCH,
         .help = "every node up and healthy, every shard led",
         .on = &cluster},
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, 1, &in);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 0, 0) : code;
    if (code != CTL_GO) {
        return code;
    }
    struct pack_doc *doc = pack_doc_new();
    if (doc == NULL) {
        return out_no_memory();
    }
    struct health h = {.ok = true};
    health_ask_node(ctl, &h, doc);
    if (cluster && h.node.len > 0) { /* also of an ill node: the cause may be with others */
        health_ask_cluster(ctl, &h, doc);
    }
    health_print(ctl, &h);
    pack_doc_free(doc);
    buf_fini(&h.reason);
    buf_fini(&h.node);
    buf_fini(&h.own);
    return h.ok ? 0 : CTL_EXIT_CHECK;
}
