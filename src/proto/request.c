/* request.c - the names of the operations, and what kinds of them and of their answers there are. */
#include "proto/request.h"

#include "proto/txn.h"

static const char *const op_names[OPS_END] = {
    [OP_HELLO] = "hello",
    [OP_GET] = "get",
    [OP_PUT] = "put",
    [OP_DELETE] = "delete",
    [OP_SCAN] = "scan",
    [OP_STATUS] = "status",
    [OP_MEMBERS] = "members",
    [OP_RING] = "ring",
    [OP_HEALTH] = "health",
    [OP_READ_INDEX] = "read_index",
    [OP_SNAPSHOT] = "snapshot",
    [OP_TRANSFER] = "transfer",
    [OP_BALANCE] = "balance",
    [OP_REPLACE] = "replace",
    [OP_INCR] = "incr",
    [OP_TOUCH] = "touch",
    [OP_DELETE_PREFIX] = "delete_prefix",
    [OP_TXN] = "txn",
    [OP_MGET] = "mget",
    [OP_MPUT] = "mput",
    [OP_WATCH] = "watch",
    [OP_LOCK] = "lock",
    [OP_UNLOCK] = "unlock",
    [OP_METRICS] = "metrics",
    [OP_READ_SNAPSHOT] = "read_snapshot",
};

const char *op_name(enum op op)
{
    return (unsigned)op < OPS_END ? op_names[op] : NULL;
}

enum op op_find(struct slice name)
{
    for (unsigned i = OP_HELLO; i < OPS_END; i++) {
        if (slice_eq(name, slice_str(op_names[i]))) {
            return (enum op)i;
        }
    }
    return (enum op)0;
}

static const char *const consistency_names[] = {
    [READ_LINEARIZABLE] = "linearizable",
    [READ_STALE] = "stale",
    [READ_SESSION] = "session",
};

const char *consistency_name(enum consistency level)
{
    return consistency_names[level];
}

bool consistency_parse(struct slice name, enum consistency *out)
{
    for (enum consistency level = READ_LINEARIZABLE; level < CONSISTENCIES; level++) {
        if (slice_eq(name, slice_str(consistency_names[level]))) {
            *out = level;
            return true;
        }
    }
    return false;
}

bool op_is_write(enum op op)
{
    switch (op) {
    case OP_PUT:
    case OP_DELETE:
    case OP_INCR:
    case OP_TOUCH:
    case OP_DELETE_PREFIX:
    case OP_TXN:
    case OP_MPUT:
    case OP_LOCK:
    case OP_UNLOCK:
        return true;
    case OP_HELLO:
    case OP_GET:
    case OP_SCAN:
    case OP_STATUS:
    case OP_MEMBERS:
    case OP_RING:
    case OP_HEALTH:
    case OP_METRICS:
    case OP_READ_INDEX:
    case OP_SNAPSHOT:
    case OP_TRANSFER:
    case OP_BALANCE:
    case OP_REPLACE:
    case OP_MGET:
    case OP_WATCH:
    case OP_READ_SNAPSHOT:
        break;
    }
    return false;
}

bool write_id_is_set(const struct write_id *id)
{
    static const uint8_t nobody[sizeof id->client];
    return memcmp(id->client, nobody, sizeof nobody) != 0;
}

bool write_is_settled(dkv_err err)
{
    return err == DKV_OK || err == DKV_NOT_FOUND || err == DKV_CONDITION || err == DKV_NOT_A_NUMBER;
}

dkv_err reply_outcome(enum op op, const struct reply *reply)
{
    if (op != OP_MPUT || reply->err != DKV_OK) {
        return reply->err;
    }
    struct txn_results results;
    dkv_err err = txn_results_init(&results, reply->value);
    for (uint32_t i = 0; err == DKV_OK && i < results.n; i++) {
        struct txn_result result;
        err = txn_next_result(&results, &result);
        err = err == DKV_OK && !write_is_settled(result.err) ? result.err : err;
    }
    return err;
}

bool reply_is_settled(enum op op, const struct reply *reply)
{
    return write_is_settled(reply_outcome(op, reply)) || (reply->repeated && reply->err != DKV_OK);
}

bool op_is_change(enum op op)
{
    return op_is_write(op) || op == OP_REPLACE;
}

bool op_has_effect(enum op op)
{
    return op_is_change(op) || op == OP_TRANSFER;
}

bool op_is_for_leader(enum op op)
{
    return op_has_effect(op) || op == OP_READ_INDEX;
}

bool op_is_urgent(enum op op)
{
    return op == OP_STATUS || op == OP_HEALTH || op == OP_TRANSFER;
}

bool request_is_new(const struct request *req)
{
    return req->op >= OP_INCR || req->condition != CONDITION_NONE || req->ttl_ms != 0 || req->want_previous ||
           req->fence.len > 0 || req->to.len > 0 || req->reverse || req->consistency == READ_SESSION ||
           req->max_stale_ms > 0 || req->token.len > 0 || req->want_token;
}
