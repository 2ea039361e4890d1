/* promise.c - see promise.h. */
#include "front/promise.h"

#include "front/router.h"

void promise_fini(struct promise *p)
{
    token_fini(&p->seen);
    *p = (struct promise){0};
}

uint16_t promise_cluster(const struct router_call *call)
{
    return TOKEN_CLUSTER(node_map(router_node(call->router))->cluster);
}

bool promise_is_made_up(const struct router_call *call, const struct token *t)
{
    return t->n > 0 && !token_is_foreign(t, promise_cluster(call)) &&
           t->place[t->n - 1].shard >= node_map(router_node(call->router))->shard_count;
}

dkv_err promise_take(struct router_call *call)
{
    struct promise *p = &call->promise;
    if (p->taken) {
        return DKV_OK;
    }
    p->taken = true;
    dkv_err err = token_decode(call->request.token, &p->seen);
    if (token_is_foreign(&p->seen, promise_cluster(call))) {
        token_fini(&p->seen); /* it says nothing here, nor may it where it is passed on or logged */
        call->request.token = (struct slice){0};
    }
    return promise_is_made_up(call, &p->seen) ? DKV_MALFORMED : err;
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void promise_make(struct router_call *call, struct replica *replica, enum consistency given)
{
    struct promise *p = &call->promise;
    p->made = true;
    p->given = given;
    p->has_bound = !op_is_write(call->request.op) && replica_bound(replica, &p->stale_ms);
    p->since_ms = node_clock(router_node(call->router));
    if (call->request.want_token) {
        state_add_to_token(replica_state(replica), &p->seen);
        p->seen.cluster = promise_cluster(call);
        p->seen.epoch = later(p->seen.epoch, node_map(router_node(call->router))->epoch);
    }
}

static enum consistency promise_weaker(enum consistency a, enum consistency b)
{
    if (a == READ_STALE || b == READ_STALE) {
        return READ_STALE;
    }
    return a == READ_SESSION || b == READ_SESSION ? READ_SESSION : READ_LINEARIZABLE;
}

/* A part whose token cannot be read may show anything. */
static void promise_add_token(struct promise *p, struct slice encoded)
{
    struct token shown;
    if (token_decode(encoded, &shown) != DKV_OK) {
        shown = (struct token){.now = true};
    }
    token_merge(&p->seen, &shown);
    token_fini(&shown);
}

/* Age until now. */
static void promise_age(struct promise *p, uint64_t now_ms)
{
    p->stale_ms += now_ms - p->since_ms;
    p->since_ms = now_ms;
}

void promise_add(struct router_call *call, const struct router_call *part, const struct reply *reply)
{
    struct promise *p = &call->promise;
    uint64_t now_ms = node_clock(router_node(call->router));
    uint64_t made_ms =
        reply->forwarded ? part->asked_us / 1000 : now_ms; /* elsewhere: no earlier than that */
    bool first = !p->made;
    p->made = true;
    p->given = first ? reply->consistency : promise_weaker(p->given, reply->consistency);
    p->has_bound = (first || p->has_bound) && reply->has_bound;
    promise_age(p, now_ms);
    p->stale_ms = first ? 0 : p->stale_ms;
    p->stale_ms = later(p->stale_ms, reply->stale_ms + (now_ms - made_ms));
    if (call->request.want_token) {
        promise_add_token(p, reply->token);
    }
}

bool promise_is_too_old(struct router_call *call)
{
    struct promise *p = &call->promise;
    uint64_t max = call->request.consistency == READ_STALE ? call->request.max_stale_ms : 0;
    promise_age(p, node_clock(router_node(call->router)));
    return p->made && max > 0 && (!p->has_bound || p->stale_ms > max);
}

void promise_put(struct router_call *call, struct reply *reply, struct buf *token)
{
    const struct promise *p = &call->promise;
    if (!p->made || reply->forwarded) {
        return;
    }
    reply->consistency = p->given;
    reply->has_bound = p->has_bound;
    reply->stale_ms = p->has_bound ? p->stale_ms : 0;
    if (call->request.want_token) {
        token_encode(&p->seen, token);
        reply->token = buf_ok(token) ? buf_slice(token) : slice_of(NULL, 0);
    }
}
