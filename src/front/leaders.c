/* leaders.c - see leaders.h. */
#include "front/leaders.h"

#include "base/deadline.h"
#include "front/admit.h"
#include "front/router_internal.h"
#include "proto/shard_view.h"

/* The node a request names; false: it was answered, there is none. An empty name is node 0. */
static bool leaders_find_node(struct router_call *call, struct slice name, uint32_t *id)
{
    const struct map_node *node = map_node_named(node_map(call->router->config.node), name);
    *id = node == NULL ? 0 : node->id;
    if (node == NULL && name.len > 0) {
        router_fail(call, DKV_BAD_REQUEST, "there is no such node");
        return false;
    }
    return true;
}

static bool leaders_leads(const struct router_call *call)
{
    struct replica *replica = node_replica(call->router->config.node, call->shard);
    return replica != NULL && replica_status(replica)->role == ROLE_LEADER;
}

/* The leader here has begun to hand over: how far is it? */
static void leaders_follow_transfer(struct router_call *call, uint32_t to)
{
    struct node *n = call->router->config.node;
    uint32_t leader = node_leader(n, call->shard);
    bool goes_on = node_await_transfer(n, call->shard, to);
    struct reply reply = {.err = DKV_OK};
    if ((leader == 0 || goes_on) && router_now(call->router) < call->deadline_ms) {
        router_wait(call);
    } else if (goes_on) {
        router_fail_busy(call,
                         "the hand-over is still under way: over a full link it needs a longer timeout");
    } else if (leader == 0) {
        router_fail_busy(call, "the leader has stepped down, and no new one is known yet");
    } else if (leader == to || (to == 0 && leader != node_self(n))) {
        router_answer(call, &reply);
    } else {
        router_fail(call, DKV_UNAVAILABLE, "the node that was to lead did not take over in time");
    }
}

/* A leader is ready when a majority has answered it. The others are given their time before they are called
 * silent. */
static bool leaders_awaits_followers(const struct router_call *call)
{
    const struct router *r = call->router;
    uint64_t since_ms = replica_leads_since(node_replica(r->config.node, call->shard));
    return router_now(r) < deadline_earlier(since_ms + r->config.election_ms, call->patience_ms);
}

static void leaders_await_transfer(struct router_call *call)
{
    call->begun = true;
    call->in_doubt = true;
    call->patience_ms = call->deadline_ms;
    router_wait(call);
}

static void leaders_begin_transfer(struct router_call *call, uint32_t to)
{
    dkv_err err = node_transfer(call->router->config.node, call->shard, to);
    if (err == DKV_OK) {
        leaders_await_transfer(call);
    } else if (err == DKV_NOT_FOUND) {
        router_fail(call, DKV_BAD_REQUEST, "that node has no voting replica of the shard");
    } else if (err == DKV_NO_SPACE) {
        router_fail(call, err, "the disk of that node is full (--disk-floor)");
    } else if (err == DKV_UNAVAILABLE && to != 0 && leaders_awaits_followers(call)) {
        router_wait(call);
    } else if (err == DKV_UNAVAILABLE) {
        router_fail(call, err,
                    to != 0 ? "that node is down or silent, or its replica far behind"
                            : "no other node with a replica of the shard is up");
    } else {
        router_again(call, err);
    }
}

/* This node leads, and stays: is it the one asked for, or not the one to be relieved (a late copy)? */
static bool leaders_is_as_wanted(const struct router_call *call, uint32_t to, uint32_t from)
{
    struct node *n = call->router->config.node;
    bool is_wanted = to == 0 ? from != 0 && from != node_self(n) : to == node_self(n);
    return is_wanted && !replica_status(node_replica(n, call->shard))->transferring;
}

void leaders_transfer(struct router_call *call)
{
    struct node *n = call->router->config.node;
    struct reply reply = {.err = DKV_OK};
    uint32_t to = 0;
    uint32_t from = 0;
    call->shard = call->request.shard;
    if (map_shard(node_map(n), call->shard) == NULL) {
        router_fail(call, DKV_BAD_REQUEST, "there is no such shard");
        return;
    }
    if (!leaders_find_node(call, call->request.key, &to) ||
        !leaders_find_node(call, call->request.from, &from)) {
        return;
    }
    if (call->begun) {
        leaders_follow_transfer(call, to);
    } else if (!leaders_leads(call)) {
        router_pass_on(call);
    } else if (leaders_is_as_wanted(call, to, from)) {
        router_answer(call, &reply);
    } else if (node_await_transfer(n, call->shard, to)) {
        leaders_await_transfer(call); /* mostly the same request again, of one who has heard nothing */
    } else if (replica_status(node_replica(n, call->shard))->transferring) {
        router_again(call, DKV_NOT_LEADER); /* whoever leads after that is asked */
    } else {
        leaders_begin_transfer(call, to);
    }
}

/* The leader that a transfer in doubt has reached; 0: not known. A node without a replica may have asked one
 * of long ago. */
static uint32_t leaders_reached(const struct router_call *call, const struct reply *reply)
{
    struct node *n = call->router->config.node;
    const struct map_node *answerer = map_node_named(node_map(n), reply->node);
    if (answerer != NULL) {
        return answerer->id;
    }
    return node_reader(n, call->shard) != NULL && !call->request.detour ? call->forward.node : 0;
}

dkv_err leaders_hear(struct router_call *call, const struct reply *reply)
{
    struct request *q = &call->request;
    if (q->op != OP_TRANSFER || reply->err != DKV_UNKNOWN) {
        return reply->err;
    }
    if (q->key.len == 0 && q->from.len == 0) { /* or the next copy would relieve the heir */
        q->from = node_name_of(call->router->config.node, leaders_reached(call, reply));
    }
    call->in_doubt = true;
    return DKV_UNAVAILABLE;
}

void leaders_end(const struct router_call *call, struct reply *reply)
{
    if (call->request.op == OP_TRANSFER && call->in_doubt && reply->err != DKV_OK) {
        reply->err = DKV_UNKNOWN;
    }
}

/* The map is decided: answer when this node acts upon it, and so has told the others. */
static void leaders_follow_replace(struct router_call *call)
{
    struct router *r = call->router;
    struct reply reply = {.err = DKV_OK, .epoch = call->replacing.epoch};
    if (node_map(r->config.node)->epoch >= call->replacing.epoch || router_now(r) >= call->deadline_ms) {
        router_answer(call, &reply);
    } else {
        router_wait(call);
    }
}

static void leaders_on_replaced(struct node_replacing *replacing, dkv_err err, const char *why)
{
    struct router_call *call = CONTAINER(replacing, struct router_call, replacing);
    if (err == DKV_NOT_LEADER || err == DKV_UNAVAILABLE || err == DKV_CANCELED) {
        router_again(call, err);
    } else if (err == DKV_UNKNOWN) {
        router_fail(call, err, "the change is in the log, but was not seen to commit in time");
    } else if (err != DKV_OK) {
        router_fail(call, err, why);
    } else {
        call->begun = true;
        call->patience_ms = UINT64_MAX;
        leaders_follow_replace(call);
    }
}

static void leaders_decide(struct router_call *call, uint32_t node)
{
    call->replacing = (struct node_replacing){.node = node, .cb = leaders_on_replaced};
    node_replace_member(call->router->config.node, &call->replacing, call->deadline_ms);
}

/* The shards of which this node cannot tell: their leaders are asked who votes there. */
struct survey_of {
    struct router_call call; /* STATUS */
    struct router_call *whole;
    uint32_t node; /* to be given up */
};

/* A replica that is still being filled may not know of any voters; and that a node has a link does not show
 * that it works, as a leader does. */
static bool leaders_knows(struct node *n, const struct map_shard *shard, uint32_t node)
{
    struct replica *r = node_replica(n, shard->id);
    return map_replica_on(shard, node) == NULL ||
           (r != NULL && replica_votes(r) && node_leader(n, shard->id) != 0);
}

/* Of the voters that its leader names, is a majority up without that node? Without a leader there is none. */
static bool leaders_leaves_quorum(struct node *n, const struct status_view *s, uint32_t shard, uint32_t node)
{
    struct shard_view v;
    size_t voters = 0;
    size_t up = 0;
    if (!status_view_find(s, shard, &v) || !v.leads) {
        return false;
    }
    for (size_t i = 0; i < v.member_count; i++) {
        const struct map_node *there = map_node_named(node_map(n), v.members[i].node);
        voters += v.members[i].votes;
        up += v.members[i].votes && there != NULL && there->id != node && node_is_up(n, there->id);
    }
    return up > voters / 2;
}

static void leaders_on_surveyed(struct router_call *call, const struct reply *reply)
{
    struct survey_of *o = CONTAINER(call, struct survey_of, call);
    struct router_call *whole = o->whole;
    struct node *n = whole->router->config.node;
    const struct map *map = node_map(n);
    struct status_view s = {0};
    uint32_t node = o->node;
    uint32_t lacks = 0;
    dkv_err err = reply->err == DKV_OK ? status_view_read(&s, reply) : reply->err;
    for (uint32_t i = 0; err == DKV_OK && lacks == 0 && i < map->shard_count; i++) {
        const struct map_shard *shard = &map->shards[i];
        lacks =
            leaders_knows(n, shard, node) || leaders_leaves_quorum(n, &s, shard->id, node) ? 0 : shard->id;
    }
    status_view_fini(&s);
    mem_free(o);
    if (err != DKV_OK) {
        router_fail(whole, err, "the other shards could not be looked at");
    } else if (lacks != 0) {
        struct buf why = {0};
        buf_printf(
            &why,
            "shard %u has no leader that knows of a majority of voters without node %s: start the other "
            "nodes first, and wait until their replicas are filled",
            lacks, map_node(map, node)->name);
        admit_refuse(whole, DKV_BAD_REQUEST, &why);
    } else {
        leaders_decide(whole, node);
    }
}

/* False: this node can tell of all shards that the other one has. */
static bool leaders_survey(struct router_call *call, uint32_t node)
{
    struct node *n = call->router->config.node;
    const struct map *map = node_map(n);
    uint32_t known = 0;
    while (known < map->shard_count && leaders_knows(n, &map->shards[known], node)) {
        known++;
    }
    if (known == map->shard_count) {
        return false;
    }
    struct survey_of *o = mem_zalloc(1, sizeof *o);
    if (o == NULL) {
        router_fail(call, DKV_NO_MEMORY, NULL);
        return true;
    }
    uint64_t now = router_now(call->router);
    o->whole = call;
    o->node = node;
    o->call.cb = leaders_on_surveyed;
    o->call.request.op = OP_STATUS;
    o->call.wants_leaders = true; /* an election under way is no reason to refuse */
    o->call.request.timeout_ms = call->deadline_ms > now ? (uint32_t)(call->deadline_ms - now) : 1;
    router_submit(call->router, &o->call);
    return true;
}

void leaders_replace(struct router_call *call)
{
    struct node *n = call->router->config.node;
    uint32_t node = 0;
    call->shard = META_GROUP;
    if (call->begun) {
        leaders_follow_replace(call);
        return;
    }
    if (!leaders_find_node(call, call->request.key, &node)) {
        return;
    }
    if (!leaders_leads(call)) {
        router_pass_on(call);
        return;
    }
    if (!node_may_replace(n, node) || !leaders_survey(call, node)) {
        leaders_decide(call, node);
    }
}
