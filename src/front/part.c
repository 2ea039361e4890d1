/* part.c - see part.h. */
#include "front/part.h"

#include "base/text.h"

bool part_has_body(const struct request *q)
{
    return q->op == OP_MGET || q->op == OP_MPUT || q->op == OP_TXN;
}

uint32_t part_ops(const struct request *q)
{
    struct txn_reader r;
    if (!part_has_body(q)) {
        return q->want_previous ? 2 : 1;
    }
    txn_reader_init(&r, q->value);
    return r.counts.then_ops;
}

static struct txn_op part_op(const struct request *q)
{
    static const enum txn_op_kind kinds[OPS_END] = {[OP_GET] = TXN_GET,
                                                    [OP_PUT] = TXN_PUT,
                                                    [OP_DELETE] = TXN_DELETE,
                                                    [OP_INCR] = TXN_INCR,
                                                    [OP_TOUCH] = TXN_TOUCH};
    static const enum txn_when whens[] = {[CONDITION_NONE] = TXN_ALWAYS,
                                          [CONDITION_ABSENT] = TXN_IF_ABSENT,
                                          [CONDITION_PRESENT] = TXN_IF_PRESENT};
    ensure(kinds[q->op] != 0);
    ensure(q->condition <= CONDITION_PRESENT);
    return (struct txn_op){.kind = kinds[q->op],
                           .when = q->op == OP_INCR ? TXN_IF_NUMBER : whens[q->condition],
                           .key = q->key,
                           .value = q->value,
                           .ttl_ms = q->ttl_ms,
                           .delta = q->delta};
}

/* True: it gets a value. */
static bool part_put_op(struct buf *body, const struct request *q, struct txn_op op)
{
    op.kind = q->keys_only ? TXN_TTL : op.kind;
    txn_put_op(body, &op);
    return op.kind == TXN_GET;
}

bool part_put(struct buf *body, const struct request *q)
{
    struct txn_reader r;
    bool gets = q->want_previous && part_put_op(body, q, (struct txn_op){.kind = TXN_GET, .key = q->key});
    if (!part_has_body(q)) {
        return part_put_op(body, q, part_op(q)) || gets;
    }
    txn_reader_init(&r, q->value);
    for (uint32_t i = 0; i < r.counts.then_ops; i++) {
        gets = part_put_op(body, q, txn_next_op(&r)) || gets;
    }
    return gets;
}

static struct txn_result part_next_result(struct txn_results *results)
{
    struct txn_result result = {.id = 0};
    return txn_next_result(results, &result) == DKV_OK ? result : (struct txn_result){.err = DKV_UNKNOWN};
}

struct reply part_reply(const struct request *q, struct txn_results *results, struct buf *scratch)
{
    uint32_t ops = part_ops(q);
    if (part_has_body(q)) {
        buf_reset(scratch);
        txn_put_results(scratch, true, ops);
        for (uint32_t i = 0; i < ops; i++) {
            struct txn_result result = part_next_result(results);
            txn_put_result(scratch, &result);
        }
        return (struct reply){.err = buf_ok(scratch) ? DKV_OK : DKV_UNKNOWN, .value = buf_slice(scratch)};
    }
    struct txn_result first = part_next_result(results); /* of two: what was there before */
    struct txn_result last = ops == 2 ? part_next_result(results) : first;
    uint64_t ttl_ms = 0;
    bool is_timed = q->keys_only && text_parse_u64(first.value, &ttl_ms) == DKV_OK;
    /* EXEC makes q anew for its answer, and by then a put whose time is over has become a delete. */
    return (struct reply){.err = q->op == OP_DELETE && first.err != DKV_OK ? first.err : last.err,
                          .value = first.value,
                          .id = last.id,
                          .version = last.version,
                          .ttl_ms = is_timed ? ttl_ms : 0};
}
