/* resp_bundle.c - see resp_bundle.h. */
#include "front/resp_bundle.h"

#include "front/resp_internal.h"

_Static_assert(BUNDLE_MAX <= TXN_OPS_MAX, "a bundle could be more than a transaction may be");

struct bundle {
    struct router_call call;
    struct buf body;
    uint32_t n;
    struct resp_ask *asks[BUNDLE_MAX];
};

bool bundle_takes(const struct resp_ask *a)
{
    const struct request *q = &a->ask.call.request;
    bool is_plain = q->condition <= CONDITION_PRESENT && !q->want_previous;
    return !a->turn.is_alone && a->turn.keys == 1 &&
           (q->op == OP_INCR || (is_plain && (q->op == OP_PUT || q->op == OP_DELETE || q->op == OP_TOUCH)));
}

struct txn_op bundle_op(const struct request *q)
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
    return (struct txn_op){.kind = q->op == OP_GET && q->keys_only ? TXN_TTL : kinds[q->op],
                           .when = q->op == OP_INCR ? TXN_IF_NUMBER : whens[q->condition],
                           .key = q->key,
                           .value = q->value,
                           .ttl_ms = q->ttl_ms,
                           .delta = q->delta};
}

/* A limit of the whole says nothing of each. */
static bool bundle_falls_apart(dkv_err err)
{
    return err == DKV_TOO_LARGE || err == DKV_LIMIT || err == DKV_BAD_REQUEST || err == DKV_UNSUPPORTED ||
           err == DKV_NO_SPACE;
}

static void bundle_free(struct bundle *b)
{
    buf_fini(&b->body);
    mem_free(b);
}

/* One by one, from the first on. */
static void bundle_unpack(struct resp_ask *const *asks, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        asks[i]->turn.is_alone = true;
        asks[i]->turn.wanted = i > 0;
        asks[i]->keys[0].is_free = i == 0;
        ask_hold(&asks[i]->ask);
    }
    ask_go(&asks[0]->ask);
}

static void bundle_on_reply(struct router_call *call, const struct reply *reply)
{
    struct bundle *b = CONTAINER(call, struct bundle, call);
    struct txn_results results = {.n = 0};
    if (bundle_falls_apart(reply->err) && b->asks[0]->ask.conn->stream != NULL) {
        bundle_unpack(b->asks, b->n);
        bundle_free(b);
        return;
    }
    dkv_err err = reply->err == DKV_OK ? txn_results_init(&results, reply->value) : reply->err;
    for (uint32_t i = 0; i < b->n; i++) {
        struct txn_result one = {.err = err};
        if (err == DKV_OK && txn_next_result(&results, &one) != DKV_OK) {
            one.err = DKV_UNKNOWN; /* it was carried out, but nobody can say with what result */
        }
        struct ask *ask = &b->asks[i]->ask;
        struct reply own = {.err = one.err,
                            .detail = reply->detail,
                            .value = one.value,
                            .id = one.id,
                            .version = one.version,
                            .repeated = reply->repeated};
        router_count_as(call, &ask->call.request, &own);
        resp_incr_see(&ask->call.request, &own);
        ask_hear(ask, &own);
    }
    bundle_free(b);
}

void bundle_send(struct resp_ask *const *asks, uint32_t n)
{
    struct bundle *b = n == 1 ? NULL : mem_alloc(sizeof *b);
    if (b == NULL) {
        bundle_unpack(asks, n);
        return;
    }
    *b = (struct bundle){.n = n};
    txn_put_counts(&b->body, &(struct txn_counts){.then_ops = n});
    for (uint32_t i = 0; i < n; i++) {
        struct txn_op op = bundle_op(&asks[i]->ask.call.request);
        txn_put_op(&b->body, &op);
        b->asks[i] = asks[i];
        ask_ride(&asks[i]->ask);
    }
    b->call.request = (struct request){.op = OP_TXN, .value = buf_slice(&b->body)};
    b->call.message_bytes = b->body.len;
    b->call.cb = bundle_on_reply;
    b->call.proto = PROTO_RESP;
    router_submit(asks[0]->ask.conn->door->router, &b->call);
}
