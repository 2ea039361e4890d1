/* admit.c - see admit.h. */
#include "front/admit.h"

#include "base/log.h"
#include "front/router_internal.h"
#include "proto/txn.h"
#include "shard/node_stats.h"

void admit_refuse(struct router_call *call, dkv_err err, struct buf *why)
{
    struct reply reply = {.err = err, .detail = buf_slice(why)};
    router_answer(call, &reply);
    buf_fini(why);
}

/* ---- versions ----------------------------------------------------------------------------------------- */

bool admit_level(struct router_call *call)
{
    uint32_t level = node_level(router_node(call->router));
    if (level >= MAP_LEVEL_COMMANDS_2 || !request_is_new(&call->request)) {
        return true;
    }
    if (call->request.forwarded) { /* by a node with a newer map: it asks another one, or again */
        router_fail(call, DKV_NOT_LEADER, NULL);
        return false;
    }
    struct buf why = {0};
    buf_printf(&why, "this needs all nodes to run a version of feature level %u: the cluster is at level %u",
               MAP_LEVEL_COMMANDS_2, level);
    admit_refuse(call, DKV_UNSUPPORTED, &why);
    return false;
}

/* ---- operations of a body ----------------------------------------------------------------------------- */

/* A reader that stands at the first operation of a checked body. */
static void admit_first_op(struct txn_reader *r, struct slice body)
{
    txn_reader_init(r, body);
    for (uint32_t i = 0; i < r->counts.compares; i++) {
        (void)txn_next_compare(r);
    }
}

static bool admit_is_op_adding(const struct txn_op *op)
{
    return op->kind == TXN_PUT || op->kind == TXN_INCR;
}

static bool admit_is_op_finding(const struct txn_op *op)
{
    return op->kind == TXN_GET;
}

/* Is there such an operation in either list? */
static bool admit_has_op(struct slice body, bool (*is_such)(const struct txn_op *op))
{
    struct txn_reader r;
    admit_first_op(&r, body);
    for (uint32_t i = 0; i < r.counts.then_ops + r.counts.else_ops; i++) {
        struct txn_op op = txn_next_op(&r);
        if (is_such(&op)) {
            return true;
        }
    }
    return false;
}

/* ---- sizes -------------------------------------------------------------------------------------------- */

static bool admit_is_within(const struct router *r, const char *what, size_t bytes, uint32_t max,
                            struct buf *why)
{
    if (bytes > max) {
        buf_printf(why, "the %s has %zu bytes: allowed are up to %u (--max-%s of node %s)", what, bytes, max,
                   what, node_name(r->config.node));
    }
    return bytes <= max;
}

bool admit_fits(const struct router *r, struct slice key, struct slice value, struct buf *why)
{
    return admit_is_within(r, "key", key.len, r->config.limits.key, why) &&
           admit_is_within(r, "value", value.len, r->config.limits.value, why);
}

static bool admit_pair(struct router_call *call, struct slice key, struct slice value)
{
    struct buf why = {0};
    bool fits = admit_fits(call->router, key, value, &why);
    if (!fits) {
        admit_refuse(call, DKV_TOO_LARGE, &why);
    }
    return fits;
}

/* What the operations of a body put. */
static bool admit_ops(struct router_call *call)
{
    struct txn_reader r;
    admit_first_op(&r, call->request.value);
    for (uint32_t i = 0; i < r.counts.then_ops + r.counts.else_ops; i++) {
        struct txn_op op = txn_next_op(&r);
        if (admit_is_op_adding(&op) && !admit_pair(call, op.key, op.value)) {
            return false;
        }
    }
    return true;
}

bool admit_sizes(struct router_call *call)
{
    const struct request *q = &call->request;
    if (q->op == OP_TXN || q->op == OP_MPUT) {
        return admit_ops(call);
    }
    if (q->op != OP_PUT && q->op != OP_INCR && q->op != OP_LOCK) {
        return true;
    }
    bool is_kept = q->op == OP_LOCK && !admit_is_new_lock(q); /* it was taken under another limit, maybe */
    return admit_pair(call, slice_of(q->key.data, is_kept ? 0 : q->key.len), q->value);
}

/* ---- memory and disk ---------------------------------------------------------------------------------- */

static enum memory_level admit_level_of(uint64_t used, uint64_t max)
{
    return used > max ? MEMORY_OVER : used > max / 10 * 9 ? MEMORY_NEAR : MEMORY_WELL;
}

/* Each level once on the way up, and on the way down when an eighth of the limit more is free than on the way
 * up: at the very limit puts are refused and taken in turns. */
void admit_note_memory(struct router *r, uint64_t used)
{
    static const char *const names[] = {
        [MEMORY_WELL] = "well", [MEMORY_NEAR] = "near", [MEMORY_OVER] = "over"};
    uint64_t max = router_memory_limit(r);
    enum memory_level level = admit_level_of(used, max);
    if (level < r->memory_level) {
        level = admit_level_of(used + max / 8, max);
        level = level < r->memory_level ? level : r->memory_level;
    }
    if (level != r->memory_level) {
        r->memory_level = level;
        log_warn("event=memory_limit state=%s used=%llu max_memory=%llu", names[level],
                 (unsigned long long)used, (unsigned long long)max);
    }
}

static void admit_explain_memory(const char *node, uint64_t used, uint64_t max, struct buf *why)
{
    buf_printf(
        why, "node %s holds %llu bytes and may hold %llu (--max-memory): puts are refused, deletes make room",
        node, (unsigned long long)used, (unsigned long long)max);
}

void admit_look_at_memory(const struct router *r, struct buf *why)
{
    uint64_t used = router_memory(r);
    /* The put that would go over the limit is refused, so a full node mostly stays just below it. */
    if (used + r->refused_bytes > router_memory_limit(r)) {
        admit_explain_memory(node_name(r->config.node), used, router_memory_limit(r), why);
    }
}

bool admit_is_new_lock(const struct request *q)
{
    return q->op == OP_LOCK && (q->number == 0 || q->queue);
}

uint64_t admit_bytes(const struct request *q)
{
    uint64_t bytes = 0;
    if (q->op == OP_PUT || q->op == OP_INCR || admit_is_new_lock(q)) {
        bytes = (uint64_t)q->key.len + q->value.len;
    } else if (q->op == OP_TXN || q->op == OP_MPUT) {
        bytes = q->value.len;
    }
    return 3 * bytes;
}

bool admit_finds_values(const struct request *q)
{
    return q->op == OP_TXN ? admit_has_op(q->value, admit_is_op_finding) : q->want_previous;
}

/* Could it make the state larger, by what it writes or by its answer? One that only deletes is a way out of a
 * full memory. */
static bool admit_is_adding(const struct request *q)
{
    bool has_ops = q->op == OP_TXN || q->op == OP_MPUT;
    bool puts = has_ops ? admit_has_op(q->value, admit_is_op_adding) : q->op == OP_PUT || q->op == OP_INCR;
    return puts || admit_finds_values(q);
}

/* Whoever clears up may want a lock for that. This one is among those that are pending. */
static bool admit_spares_lock(const struct router *r, struct replica *replica)
{
    uint32_t shards = node_map(r->config.node)->shard_count - 1;
    return state_locks(replica_state(replica)) * shards + r->pending_locks <= LOCKS_FEW;
}

#define LEEWAY_WRITE_BYTES 1024u /* about what four forgotten clients took */

/* Only writes make a shard forget answers, several each. Where those fill the memory, refusing all writes
 * would keep it full for ever. So while some are due, the limit is higher by what they take if all shards are
 * like this one; for a write that adds more than it lets go, by a sixteenth at most. */
static uint64_t admit_leeway(const struct router_call *call, struct replica *replica, uint32_t node,
                             uint64_t max)
{
    const struct router *r = call->router;
    const struct request *q = &call->request;
    uint64_t log_time = replica_log_now(replica, router_now(r));
    uint64_t answers = state_answers_memory_if_due(replica_state(replica), log_time);
    answers *= answers == 0 ? 0 : map_count_replicas(node_map(r->config.node), node);
    bool is_small = q->key.len + q->value.len <= LEEWAY_WRITE_BYTES && !q->want_previous && q->op != OP_TXN;
    return is_small || answers < max / 16 ? answers : max / 16;
}

/* That node would hold used bytes with this write. */
static void admit_refuse_memory(struct router_call *call, const char *node, uint64_t used, uint64_t max)
{
    struct buf why = {0};
    admit_explain_memory(node, used - call->bytes, max, &why);
    admit_refuse(call, DKV_LIMIT, &why);
}

static bool admit_memory_here(struct router_call *call, struct replica *replica)
{
    struct router *r = call->router;
    uint64_t max = router_memory_limit(r);
    uint64_t used = router_memory(r); /* this write is counted in it */
    bool full = used > max && used - max > admit_leeway(call, replica, node_self(r->config.node), max);
    admit_note_memory(r, used);
    r->refused_bytes = full ? call->bytes : 0;
    if (full) {
        admit_refuse_memory(call, node_name(r->config.node), used, max);
    }
    return !full;
}

/* The others know nothing yet of the writes that wait here. */
static bool admit_memory_elsewhere(struct router_call *call, struct replica *replica)
{
    const struct router *r = call->router;
    const struct map *map = node_map(r->config.node);
    struct node_excess e = node_excess_elsewhere(r->config.node, call->shard, r->pending_bytes);
    bool full = e.bytes > 0 && e.bytes > admit_leeway(call, replica, e.node, e.max);
    if (full) {
        admit_refuse_memory(call, map_node(map, e.node)->name, e.used + r->pending_bytes, e.max);
    }
    return !full;
}

bool admit_memory(struct router_call *call, struct replica *replica)
{
    struct router *r = call->router;
    const struct request *q = &call->request;
    bool adds_lock = admit_is_new_lock(q) && !admit_spares_lock(r, replica);
    if (!admit_is_adding(q) && !adds_lock) {
        return true;
    }
    return admit_memory_here(call, replica) && admit_memory_elsewhere(call, replica);
}

bool admit_disk(struct router_call *call, struct replica *replica)
{
    const struct node *n = call->router->config.node;
    const struct group_status *s = replica_status(replica);
    bool adding = admit_is_adding(&call->request) || admit_is_new_lock(&call->request);
    bool here = node_refuses_writes(n, adding);
    if (!(here || (adding && node_majority_is_full(n, replica))) || !s->ready || s->transferring) {
        return true;
    }
    struct buf why = {0};
    if (here) {
        node_explain_disk(n, &why);
    } else {
        buf_printf(&why, "too many nodes of shard %u have a full disk (--disk-floor)",
                   replica_shard(replica));
    }
    buf_put_text(&why, node_refuses_writes(n, false) ? ": writes are refused"
                                                     : ": puts are refused, deletes make room");
    admit_refuse(call, DKV_NO_SPACE, &why);
    return false;
}
