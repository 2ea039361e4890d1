/* reads.c - see reads.h.
 *
 * Happy path: reads_go finds that the state may answer, or lets the replica wait until it may; then the
 * call's promise is made and keyed.c answers. What can go wrong: what is asked for is not to be had
 * here, or not confirmed, as the leader or others cannot be reached from here: two other nodes are asked in
 * turn, then it is waited for here to the end of the patience. A token may ask for what no log has: after the
 * first wait a session read is a confirmed one. */
#include "front/reads.h"

#include "base/limits.h"
#include "front/admit.h"
#include "front/keyed.h"
#include "front/router_internal.h"

#define STRAYS_MAX       2u  /* other nodes asked: the second when the first is cut off, too */
#define READS_PLACES_FEW 32u /* of a token that takes no time to make */

/* ---- tokens ------------------------------------------------------------------------------------------- */

static bool reads_token_is_newer(const struct router_call *call)
{
    return call->promise.seen.epoch > node_map(router_node(call->router))->epoch;
}

/* It does not say which index is enough, or in the terms of a map that this node does not know. */
static bool reads_token_is_vague(const struct router_call *call)
{
    return call->promise.seen.now || reads_token_is_newer(call);
}

bool reads_take_token(struct router_call *call)
{
    dkv_err err = promise_take(call);
    if (err == DKV_MALFORMED) {
        router_fail(call, DKV_BAD_REQUEST, "the session token makes no sense");
    } else if (err != DKV_OK) {
        router_fail(call, err, NULL);
    } else if (reads_token_is_newer(call)) {
        node_refresh_map(router_node(call->router));
    }
    return err == DKV_OK;
}

/* ---- elsewhere ---------------------------------------------------------------------------------------- */

static void reads_explain_age(const struct router_call *call, const struct replica *replica, struct buf *why)
{
    uint64_t stale_ms = 0;
    buf_printf(why, "no older than %llu ms was asked for: node %s ",
               (unsigned long long)call->request.max_stale_ms, node_name(call->router->config.node));
    if (replica_bound(replica, &stale_ms)) {
        buf_printf(why, "can vouch for %llu ms", (unsigned long long)stale_ms);
    } else {
        buf_put_text(why, "cannot vouch for any age");
    }
}

/* What is missing here, in words. */
static void reads_explain(const struct router_call *call, struct buf *why)
{
    struct node *n = call->router->config.node;
    struct replica *replica = node_replica(n, call->shard);
    struct token_place place = {0};
    if (replica == NULL) {
        buf_printf(why, "node %s has no replica of shard %u any more", node_name(n), call->shard);
    } else if (token_find(&call->promise.seen, call->shard, &place) &&
               call->request.consistency == READ_SESSION) {
        buf_printf(why, "the token has seen entry %llu of shard %u: node %s has applied %llu",
                   (unsigned long long)place.index, call->shard, node_name(n),
                   (unsigned long long)state_index(replica_state(replica)));
    } else {
        reads_explain_age(call, replica, why);
    }
}

/* Nothing will do but an index confirmed from now on. */
static bool reads_want_now(const struct router_call *call)
{
    return call->request.consistency == READ_LINEARIZABLE ||
           (call->request.consistency == READ_SESSION && reads_token_is_vague(call));
}

/* Nobody else could answer, either: perhaps the replica here can before the patience is at its end. */
static void reads_give_up(struct router_call *call)
{
    struct buf why = {0};
    if (router_now(call->router) < call->patience_ms || reads_want_now(call)) {
        router_wait(call); /* it says itself that there is no leader */
        return;
    }
    reads_explain(call, &why);
    admit_refuse(call, DKV_UNAVAILABLE, &why);
}

static void reads_go(struct router_call *call, struct replica *replica);
static void reads_stray(struct router_call *call, uint32_t failed);

static void reads_on_forwarded(struct forward *f, const struct reply *reply)
{
    struct router_call *call = CONTAINER(f, struct router_call, forward);
    struct node *n = call->router->config.node;
    uint32_t leader = node_leader(n, call->shard);
    bool moved = leader != 0 && leader != f->node && node_is_up(n, leader);
    if (reply->node.len == 0 && reads_want_now(call) && moved) {
        reads_give_up(call); /* who was asked as the leader may be frozen: the replica here can confirm now */
    } else if (reply->err == DKV_UNAVAILABLE || reply->err == DKV_NOT_LEADER) {
        router_note_failure(call->router, call->shard, f->node);
        reads_stray(call, f->node);
    } else {
        router_answer_as(call, reply);
    }
}

/* Nobody knows more than the leader, so a session read that comes to it need not go on: it is confirmed. */
static bool reads_stay(struct router_call *call)
{
    struct replica *replica = node_replica(call->router->config.node, call->shard);
    bool stays = call->strays == 1 && call->request.consistency == READ_SESSION && replica != NULL &&
                 replica_status(replica)->ready;
    if (stays) {
        reads_go(call, replica);
    }
    return stays;
}

/* The replica here could not answer in its time, or that of another node, which failed: the next. */
static void reads_stray(struct router_call *call, uint32_t failed)
{
    struct router *r = call->router;
    uint64_t now = router_now(r);
    uint64_t patience = reads_want_now(call) ? call->patience_ms : now + r->config.election_ms / 2;
    if (call->strays < STRAYS_MAX && !call->request.forwarded && now < patience) {
        call->strays++;
        call->patience_ms = patience < call->deadline_ms ? patience : call->deadline_ms;
        if (reads_stay(call)) {
            return;
        }
        if (router_ask_another(call, failed, reads_on_forwarded)) {
            call->forward.as_leader = reads_want_now(call);
            return;
        }
    }
    reads_give_up(call);
}

/* ---- here --------------------------------------------------------------------------------------------- */

/* Its turn has come. The state may have gone on since; but another replica, newly here, need not be as far.
 */
static void reads_serve_long(struct router_call *call)
{
    if (router_link_backlog(call) >= LINK_READS_BYTES) {
        call->patience_ms = call->deadline_ms;
        router_wait(call);
        return;
    }
    struct replica *replica = node_reader(call->router->config.node, call->shard);
    if (replica == NULL || state_index(replica_state(replica)) < call->read.index) {
        keyed_go(call);
        return;
    }
    promise_make(call, replica, call->promise.given);
    if (call->promise.given == READ_STALE && promise_is_too_old(call)) {
        reads_give_up(call);
    } else if (call->request.op == OP_GET) {
        keyed_serve_get(call, replica, SIZE_MAX);
    } else {
        keyed_serve_page(call, replica);
    }
}

/* The state here may answer. A short value takes no time; a long one, a long token, a page or many keys take
 * turns. */
static void reads_serve(struct router_call *call, struct replica *replica, enum consistency given)
{
    bool has_long_token =
        call->request.want_token && state_depends(replica_state(replica)) > READS_PLACES_FEW;
    if (call->request.op == OP_GET && !has_long_token) {
        promise_make(call, replica, given);
        if (keyed_serve_get(call, replica, SHORT_BYTES)) {
            return;
        }
    }
    call->promise.given = given;
    call->read.index = state_index(replica_state(replica));
    router_take_turn(call, reads_serve_long);
}

/* A read in a session whose first wait is over: reads.h says why it may be confirmed instead. */
static bool reads_is_late(const struct router_call *call)
{
    return call->request.consistency == READ_SESSION && (call->strays > 0 || call->request.forwarded);
}

/* May another node know better? Not of an index alone, for that is the leader's; and who leads is confirmed
 * first, but for a token that may be false. */
static bool reads_can_stray(const struct router_call *call, const struct replica_read *op)
{
    const struct replica *replica = node_replica(call->router->config.node, call->shard);
    bool leads = replica != NULL && replica_status(replica)->role == ROLE_LEADER;
    bool late = reads_is_late(call) && !reads_token_is_vague(call);
    return op->wait == WAIT_CONFIRMED ? late || !leads : op->wait != WAIT_INDEX;
}

static void reads_on_ready(struct replica_read *op, dkv_err err)
{
    struct router_call *call = CONTAINER(op, struct router_call, read);
    struct replica *replica = node_replica(call->router->config.node, call->shard);
    struct reply reply = {.index = op->index};
    if (err == DKV_UNAVAILABLE && reads_can_stray(call, op)) {
        reads_stray(call, 0);
    } else if (err == DKV_UNAVAILABLE && router_now(call->router) < call->patience_ms) {
        router_wait(call); /* it had half of that, and leads since */
    } else if (err == DKV_UNAVAILABLE && replica != NULL && replica_status(replica)->paused) {
        router_fail(call, err, "the shard is busy with entries that take long to apply");
    } else if (err != DKV_OK) {
        router_again(call, err);
    } else if (op->wait == WAIT_INDEX) {
        reply.log_time = replica_log_now(replica, router_now(call->router));
        router_answer(call, &reply);
    } else if (op->wait == WAIT_BOUND) {
        reads_go(call, replica); /* it may just have become older again */
    } else {
        reads_serve(call, replica, op->wait == WAIT_CONFIRMED ? READ_LINEARIZABLE : READ_SESSION);
    }
}

static void reads_wait(struct router_call *call, struct replica *replica, struct replica_read op)
{
    uint64_t now = router_now(call->router);
    bool first = reads_can_stray(call, &op) && call->strays == 0 && !call->request.forwarded;
    bool half = first && now < call->patience_ms;
    op.deadline_ms = half ? now + (call->patience_ms - now) / 2 : call->patience_ms;
    op.cb = reads_on_ready;
    call->read = op;
    router_enter(call, STAGE_READ);
    replica_read(replica, &call->read);
}

/* How many entries of those that the call's token has seen are not applied here. */
static uint64_t reads_lacking(const struct router_call *call, struct replica *replica)
{
    struct token_place place = {0};
    uint64_t applied = state_index(replica_state(replica));
    return token_find(&call->promise.seen, call->shard, &place) && place.index > applied
               ? place.index - applied
               : 0;
}

static void reads_session(struct router_call *call, struct replica *replica)
{
    uint64_t lacking = reads_lacking(call, replica);
    bool far = lacking > GROUP_INFLIGHT_ENTRIES; /* it may never come */
    if (reads_token_is_vague(call) || far || (lacking > 0 && reads_is_late(call))) {
        reads_wait(call, replica, (struct replica_read){.wait = WAIT_CONFIRMED});
    } else if (lacking > 0) {
        uint64_t index = state_index(replica_state(replica)) + lacking;
        reads_wait(call, replica, (struct replica_read){.wait = WAIT_APPLIED, .index = index});
    } else {
        reads_serve(call, replica, READ_SESSION);
    }
}

static void reads_stale(struct router_call *call, struct replica *replica)
{
    uint64_t max = call->request.max_stale_ms;
    uint64_t stale_ms = 0;
    if (max == 0 || (replica_bound(replica, &stale_ms) && stale_ms <= max)) {
        reads_serve(call, replica, READ_STALE);
    } else {
        reads_wait(call, replica, (struct replica_read){.wait = WAIT_BOUND, .max_stale_ms = max});
    }
}

static void reads_go(struct router_call *call, struct replica *replica)
{
    if (call->request.op == OP_READ_INDEX) {
        reads_wait(call, replica, (struct replica_read){.wait = WAIT_INDEX});
        return;
    }
    switch (call->request.consistency) {
    case READ_LINEARIZABLE:
        reads_wait(call, replica, (struct replica_read){.wait = WAIT_CONFIRMED});
        break;
    case READ_SESSION:
        reads_session(call, replica);
        break;
    case READ_STALE:
        reads_stale(call, replica);
        break;
    }
}

void reads_begin(struct router_call *call, struct replica *replica)
{
    const struct request *q = &call->request;
    bool first = q->op != OP_READ_INDEX && call->strays == 0;
    bool confirms = first && q->consistency == READ_LINEARIZABLE;
    bool lacks = first && q->consistency == READ_SESSION && !q->forwarded && reads_lacking(call, replica) > 0;
    bool leaves = (confirms || lacks) && replica_is_behind(replica);
    if (leaves && q->forwarded) {
        router_fail(call, DKV_NOT_LEADER, NULL);
    } else if (confirms && !q->forwarded && replica_status(replica)->leader == 0) {
        router_pass_on(call); /* nothing can be confirmed here, but perhaps by who reaches the leader */
    } else if (leaves) {
        reads_stray(call, 0);
    } else {
        reads_go(call, replica);
    }
}
