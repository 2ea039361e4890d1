/* pieces.c - see pieces.h. */
#include "front/pieces.h"

#include "front/admit.h"
#include "front/router_internal.h"

/* ---- here --------------------------------------------------------------------------------------------- */

static void pieces_on_read(struct snapshot_read *op, dkv_err err)
{
    struct router_call *call = CONTAINER(op, struct router_call, piece);
    struct reply reply = {.id = op->file, .index = op->index, .count = op->bytes, .value = op->data};
    if (err == DKV_OK) {
        router_answer(call, &reply);
    } else if (err == DKV_CANCELED) {
        router_again(call, err);
    } else {
        router_fail(call, err, "the snapshot's file cannot be read there");
    }
}

static void pieces_wait(struct router_call *call)
{
    struct node *n = router_node(call->router);
    const struct replica *replica = node_replica(n, call->shard);
    uint64_t applied = replica == NULL ? 0 : replica_status(replica)->applied;
    bool behind = applied < call->request.at_least; /* then snapshots of other shards bring it no nearer */
    struct reply reply = {.more = true, .count = behind ? applied : node_snapshot_bytes(n)};
    uint64_t waited_ms = (node_clock_us(n) - call->asked_us) / 1000;
    if (waited_ms < PIECES_WAIT_MS && router_now(call->router) < call->patience_ms) {
        router_wait(call);
    } else {
        router_answer(call, &reply);
    }
}

static void pieces_refuse(struct router_call *call, dkv_err err)
{
    struct buf why = {0};
    if (err == DKV_NO_SPACE) {
        node_explain_disk(router_node(call->router), &why);
        buf_put_text(&why,
                     why.len > 0 ? ": no snapshot is taken" : "the last snapshot did not fit on the disk");
    } else if (err == DKV_BAD_REQUEST) {
        buf_put_text(&why, "the snapshot's file is not so long");
    } else {
        buf_put_text(&why, call->request.file == 0 ? "there is no snapshot to be had there"
                                                   : "that snapshot is not there any more");
    }
    admit_refuse(call, err, &why);
}

static void pieces_read(struct router_call *call)
{
    const struct request *q = &call->request;
    call->piece = (struct snapshot_read){
        .shard = q->shard,
        .file = q->file,
        .at_least = q->at_least,
        .offset = q->offset,
        .rate = q->rate,
        .cb = pieces_on_read,
    };
    dkv_err err = node_read_snapshot(router_node(call->router), &call->piece);
    if (err == DKV_MORE) {
        pieces_wait(call);
    } else if (err != DKV_OK) {
        pieces_refuse(call, err);
    }
}

/* ---- elsewhere ---------------------------------------------------------------------------------------- */

/* The link may come back. */
static void pieces_hold(struct router_call *call)
{
    struct buf why = {0};
    if (router_now(call->router) < call->patience_ms) {
        router_wait(call);
        return;
    }
    buf_put_text(&why, "node ");
    buf_put(&why, call->request.key);
    buf_put_text(&why, " cannot be reached");
    admit_refuse(call, DKV_UNAVAILABLE, &why);
}

static void pieces_on_forwarded(struct forward *f, const struct reply *reply)
{
    struct router_call *call = CONTAINER(f, struct router_call, forward);
    if (reply->err == DKV_UNAVAILABLE || reply->err == DKV_NOT_LEADER) {
        pieces_hold(call);
    } else {
        router_answer_as(call, reply);
    }
}

void pieces_route(struct router_call *call)
{
    struct node *n = router_node(call->router);
    const struct map_node *node = map_node_named(node_map(n), call->request.key);
    call->shard = call->request.shard;
    if (!admit_level(call)) {
        return;
    }
    if (node == NULL || map_shard(node_map(n), call->shard) == NULL) {
        router_fail(call, DKV_BAD_REQUEST, node == NULL ? "there is no such node" : "there is no such shard");
    } else if (node->id == node_self(n)) {
        pieces_read(call);
    } else if (call->request.forwarded) {
        router_fail(call, DKV_NOT_FOUND, "another node was meant");
    } else if (!router_send(call, node->id, call->deadline_ms, pieces_on_forwarded)) {
        pieces_hold(call);
    }
}
