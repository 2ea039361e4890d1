/* once.c - see once.h. */
#include "front/once.h"

#include "front/router_internal.h"

void once_init(struct once *o, const uint8_t identity[CLIENT_ID_BYTES])
{
    _Static_assert(NODE_IDENTITIES <= 256, "one byte tells them apart");
    for (unsigned i = 0; i < NODE_IDENTITIES; i++) {
        uint8_t client[CLIENT_ID_BYTES];
        memcpy(client, identity, sizeof client);
        client[0] ^= (uint8_t)i;
        numbering_init(&o->own[i], client);
        o->marks[i] = 0;
    }
    o->present = &o->own[0];
}

bool once_counts(const struct node *n)
{
    return node_level(n) >= MAP_LEVEL_COMMANDS_2;
}

bool once_repeats(const struct router_call *call)
{
    return !call->request.forwarded && call->request.until != 0;
}

void once_admit(struct router_call *call)
{
    struct request *q = &call->request;
    uint64_t latest = node_clock(router_node(call->router)) + WRITE_LIFE_MS;
    call->in_doubt = false;
    call->own = (struct numbered){0};
    call->nameless = false;
    if (q->forwarded) {
        return;
    }
    if (!op_is_write(q->op) || q->until == 0 || !write_id_is_set(&q->id)) {
        q->id = (struct write_id){0};
        q->until = 0;
    }
    q->until = q->until < latest ? q->until : latest;
}

/* ---- identities of this node -------------------------------------------------------------------------- */

/* Some that has room; NULL: there is none. */
static struct numbering *once_choose(struct once *o)
{
    for (unsigned i = 0; i < NODE_IDENTITIES && numbering_span(o->present) >= NODE_WINDOW; i++) {
        o->present = &o->own[i];
    }
    return numbering_span(o->present) < NODE_WINDOW ? o->present : NULL;
}

bool once_end_round(struct once *o)
{
    for (unsigned i = 0; i < NODE_IDENTITIES; i++) {
        if (numbering_lowest(&o->own[i]) <= o->marks[i]) {
            return false;
        }
    }
    for (unsigned i = 0; i < NODE_IDENTITIES; i++) {
        o->marks[i] = o->own[i].last;
    }
    return true;
}

static void once_lend(struct router_call *call)
{
    struct request *q = &call->request;
    struct numbering *n = once_choose(&call->router->once);
    if (n == NULL) {
        return;
    }
    numbering_begin(n, &call->own);
    memcpy(q->id.client, n->client, sizeof q->id.client);
    q->id.sequence = call->own.number;
    q->id.lowest_unanswered = numbering_lowest(n);
    q->until = node_clock(router_node(call->router)) + WRITE_LIFE_MS;
}

/* Its shard has no room to remember it. */
static bool once_is_unwelcome(const struct router_call *call, const struct reply *reply)
{
    bool by_the_log = reply->log_time != 0; /* other limits are seen before */
    return call->own.number != 0 && !call->in_doubt && reply->err == DKV_LIMIT && by_the_log;
}

static void once_take_back(struct router_call *call)
{
    numbering_end(&call->own);
    call->request.id = (struct write_id){0};
    call->request.until = 0;
    call->nameless = true;
}

/* ---- attempts ----------------------------------------------------------------------------------------- */

/* The newest log time of its shard that this node knows of; 0: none. */
static uint64_t once_log_time(const struct router_call *call)
{
    const struct router *r = call->router;
    const struct replica *replica = node_replica(r->config.node, call->shard);
    uint64_t here = replica == NULL ? 0 : replica_log_time(replica, router_now(r));
    uint64_t heard = r->once.log_time[call->shard];
    return here > heard ? here : heard;
}

bool once_stamp(struct router_call *call)
{
    uint64_t now = node_clock(router_node(call->router));
    const struct request *q = &call->request;
    bool counts = once_counts(router_node(call->router));
    if (!q->forwarded && q->until == 0 && !call->nameless && counts) {
        once_lend(call);
    }
    if (!counts && call->own.number != 0 && !call->in_doubt) {
        once_take_back(call);
    }
    if (!once_repeats(call)) {
        return true;
    }
    if (!counts) { /* its client may have been told otherwise, while the level was a guess */
        router_fail(call, DKV_TOO_LATE,
                    "no identity counts until all nodes run a version of feature level 3");
        return false;
    }
    if (call->request.until <= now) {
        router_fail(call, DKV_TOO_LATE, "its time was over when it came to be sent");
        return false;
    }
    call->request.id.not_after = once_log_time(call) + (call->request.until - now);
    return true;
}

static void once_hear(struct router_call *call, const struct reply *reply)
{
    uint64_t *heard = &call->router->once.log_time[call->shard];
    if (reply->log_time > *heard || (reply->err == DKV_TOO_LATE && reply->log_time != 0)) {
        *heard = reply->log_time;
    }
}

/* The leader's log time was another than this node thought: with what it says the next attempt is right. */
static bool once_was_misjudged(const struct router_call *call, const struct reply *reply)
{
    uint64_t not_after = call->request.id.not_after;
    return reply->err == DKV_TOO_LATE && reply->log_time != 0 &&
           (not_after < reply->log_time || not_after > reply->log_time + ANSWER_KEPT_MS);
}

/* True: another attempt follows. */
static bool once_goes_on(struct router_call *call, struct reply *reply)
{
    struct router *r = call->router;
    if (!once_repeats(call)) {
        return false;
    }
    once_hear(call, reply);
    call->in_doubt = call->in_doubt || reply->err == DKV_UNKNOWN;
    bool settled = !call->in_doubt || reply_is_settled(call->request.op, reply);
    bool time_left =
        router_now(r) < call->deadline_ms && node_clock(router_node(r)) < call->request.until && !r->stopped;
    if (time_left && once_is_unwelcome(call, reply)) {
        once_take_back(call);
        list_push(&r->fresh, &call->link);
        return true;
    }
    if (time_left && once_was_misjudged(call, reply)) {
        list_push(&r->fresh, &call->link);
        return true;
    }
    if (settled) {
        return false;
    }
    if (time_left) {
        call->patience_ms = call->deadline_ms;
        router_wait(call);
        return true;
    }
    reply->err = DKV_UNKNOWN;
    return false;
}

bool once_takes(struct router_call *call, struct reply *reply)
{
    bool goes_on = once_goes_on(call, reply);
    if (!goes_on) {
        numbering_end(&call->own);
    }
    return goes_on;
}
