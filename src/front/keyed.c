/* keyed.c - see keyed.h. */
#include "front/keyed.h"

#include "front/admit.h"
#include "front/explain.h"
#include "front/many.h"
#include "front/place.h"
#include "front/reads.h"
#include "front/router_internal.h"
#include "front/scan.h"

/* ---- writes ------------------------------------------------------------------------------------------- */

static const enum command_op keyed_commands[OPS_END] = {
    [OP_PUT] = COMMAND_PUT,     [OP_DELETE] = COMMAND_DELETE, [OP_INCR] = COMMAND_INCR,
    [OP_TOUCH] = COMMAND_TOUCH, [OP_TXN] = COMMAND_TXN,       [OP_DELETE_PREFIX] = COMMAND_DELETE_PREFIX,
    [OP_MPUT] = COMMAND_TXN,    [OP_LOCK] = COMMAND_LOCK,     [OP_UNLOCK] = COMMAND_UNLOCK,
};

static struct command keyed_command(const struct request *q)
{
    ensure(keyed_commands[q->op] != 0);
    return (struct command){
        .version = 2,
        .op = keyed_commands[q->op],
        .id = q->id,
        .key = q->key,
        .value = q->value,
        .condition = q->condition,
        .condition_number = q->condition_number,
        .ttl_ms = q->ttl_ms,
        .delta = q->delta,
        .want_previous = q->want_previous,
        .queue = q->queue,
        .fence = q->fence,
        .number = q->number,
        .token = q->token,
    };
}

/* Applied, though it may have done nothing. */
static void keyed_answer_write(struct router_call *call)
{
    const struct replica_write *op = &call->write;
    struct buf why = {0};
    struct reply reply = {
        .err = op->result.err,
        .value = op->result.value,
        .id = op->result.id,
        .version = op->result.version,
        .count = op->result.count,
        .more = op->result.more,
        .repeated = op->result.repeated,
        .log_time = op->log_time,
        .index = op->index,
    };
    if (!op->result.repeated) {
        call->router->written_ms = router_now(call->router);
    }
    explain_result(&call->request, &op->result, &why);
    reply.detail = buf_slice(&why);
    promise_make(call, node_replica(router_node(call->router), call->shard), READ_LINEARIZABLE);
    router_answer(call, &reply);
    buf_fini(&why);
}

/* It was never proposed, though this node leads: too much was in flight for as long as it could wait. */
static bool keyed_was_crowded_out(const struct router_call *call)
{
    const struct replica *r = node_replica(router_node(call->router), call->shard);
    return call->write.index == 0 && router_now(call->router) >= call->patience_ms && r != NULL &&
           replica_status(r)->ready && !replica_status(r)->transferring;
}

#define KEYED_CROWDED "the shard gets more writes than its replicas store in time"

/* A node that applied no write in the later half of that wait may be cut off: clients are not to stay. */
static void keyed_fail_crowded(struct router_call *call)
{
    if (call->router->written_ms <= (call->stage_ms + router_now(call->router)) / 2) {
        router_fail_unavailable(call, KEYED_CROWDED);
        return;
    }
    router_answer(call,
                  &(struct reply){.err = DKV_UNAVAILABLE, .detail = slice_str(KEYED_CROWDED), .busy = true});
}

/* It is told a long answer that it cannot have caused, and for which nobody has kept room. */
static bool keyed_is_impostor(const struct replica_write *op)
{
    size_t most = (size_t)TXN_OPS_MAX * TXN_RESULT_BYTES; /* of an answer without values */
    return op->result.repeated && !op->finds_values && op->result.value.len > most;
}

static void keyed_on_written(struct replica_write *op, dkv_err err)
{
    struct router_call *call = CONTAINER(op, struct router_call, write);
    const char *why = explain_refusal(err);
    if (err == DKV_OK && keyed_is_impostor(op)) {
        router_fail(call, DKV_BAD_REQUEST, "another write has had this identity");
    } else if (err == DKV_OK) {
        keyed_answer_write(call);
    } else if (err == DKV_UNKNOWN) {
        router_fail(call, DKV_UNKNOWN, "the write is in the log, but was not seen to commit in time");
    } else if (err == DKV_UNAVAILABLE && keyed_was_crowded_out(call)) {
        keyed_fail_crowded(call);
    } else if (why != NULL) {
        struct reply reply = {.err = err, .detail = slice_str(why), .log_time = op->log_time};
        router_answer(call, &reply);
    } else {
        router_again(call, err);
    }
}

static void keyed_write_here(struct router_call *call, struct replica *replica)
{
    struct command command = keyed_command(&call->request);
    if (!command_is_sound(&command)) {
        router_fail(call, DKV_BAD_REQUEST, "a part of this write is missing, or is not one of its operation");
        return;
    }
    call->write = (struct replica_write){
        .command = command,
        .queue_deadline_ms = call->patience_ms,
        .deadline_ms = call->deadline_ms,
        .finds_values = admit_finds_values(&call->request),
        .cb = keyed_on_written,
    };
    if (replica_recall(replica, &call->write, router_now(call->router))) {
        keyed_on_written(&call->write, DKV_OK);
    } else if (admit_memory(call, replica) && admit_disk(call, replica)) {
        router_enter(call, STAGE_WRITE);
        replica_write(replica, &call->write);
    }
}

/* ---- reads -------------------------------------------------------------------------------------------- */

bool keyed_serve_get(struct router_call *call, struct replica *replica, size_t most)
{
    const struct request *q = &call->request;
    const struct state *state = replica_state(replica);
    struct state_item item;
    struct reply reply = {.err = state_get(state, q->key, &item), .index = state_index(state)};
    if (reply.err == DKV_OK) {
        reply.value = q->keys_only ? slice_of(NULL, 0) : item.value;
        reply.id = item.id;
        reply.version = item.version;
        reply.ttl_ms = state_ttl(item.expires, replica_log_now(replica, router_now(call->router)));
    } else if (reply.err == DKV_WRONG_SHARD) {
        reply.detail = slice_str(explain_refusal(reply.err));
    }
    if (reply.value.len > most) {
        return false;
    }
    router_answer(call, &reply);
    return true;
}

void keyed_serve_page(struct router_call *call, struct replica *replica)
{
    const struct state *state = replica_state(replica);
    struct buf body = {0};
    if (call->request.op == OP_MGET) {
        many_read(&call->request, state, &body);
    } else {
        scan_shard(&call->request, state, &body);
    }
    struct reply reply = {.err = buf_ok(&body) ? DKV_OK : DKV_NO_MEMORY,
                          .value = buf_slice(&body),
                          .index = state_index(state)};
    router_answer(call, &reply);
    buf_fini(&body);
}

/* ---- routes ------------------------------------------------------------------------------------------- */

void keyed_go(struct router_call *call)
{
    struct node *n = call->router->config.node;
    const struct request *q = &call->request;
    struct replica *replica = node_replica(n, call->shard);
    bool may_answer = op_is_for_leader(q->op)
                          ? replica != NULL && replica_status(replica)->role == ROLE_LEADER
                          : node_reader(n, call->shard) != NULL;
    if (op_is_write(q->op) && !once_stamp(call)) {
        return;
    }
    if (!node_is_voting(n)) {
        router_wait(call);
    } else if (!may_answer) {
        router_pass_on(call);
    } else if (op_is_write(q->op)) {
        keyed_write_here(call, replica);
    } else {
        reads_begin(call, replica);
    }
}

void keyed_route(struct router_call *call)
{
    if (place_find(call) && admit_level(call) && admit_sizes(call) && outage_admit(call) &&
        finds_admit(call)) {
        keyed_go(call);
    }
}
