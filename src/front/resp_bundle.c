/* resp_bundle.c - see resp_bundle.h. */
#include "front/resp_bundle.h"

#include "front/part.h"
#include "front/resp_internal.h"
#include "front/router_internal.h"

#define BUNDLE_BYTES   (TXN_BYTES_MAX / 4) /* of its requests */
#define BUNDLE_SHORTER 4u                  /* times, after a refusal */
#define BUDGET_PART    8u                  /* of the room for answers: all nodes together, in one round */

/* ---- who goes together -------------------------------------------------------------------------------- */

static bool bundle_writes(const struct resp_ask *a)
{
    return op_is_write(a->ask.call.request.op);
}

/* What a write finds is in its own weight (door_hold()). */
static bool bundle_reads_value(const struct resp_ask *a)
{
    return !bundle_writes(a) && !a->ask.call.request.keys_only;
}

/* For one more bundle that reads values; a round that is used up is ended if it can be. False: no room. */
static bool bundle_make_room(const struct conn *c)
{
    struct router *r = c->door->router;
    struct bundle_budget *budget = &c->door->resp.bundled;
    uint64_t room = router_memory_limit(r) < ANSWERS_BYTES_MAX ? router_memory_limit(r) : ANSWERS_BYTES_MAX;
    uint64_t most = room / BUDGET_PART / node_map(router_node(r))->node_count;
    if (budget->found + budget->expected + TXN_BYTES_MAX > most && once_end_round(&r->once)) {
        budget->found = 0;
    }
    return budget->found + budget->expected + TXN_BYTES_MAX <= most && !door_holds_much(c);
}

bool bundle_begin(struct bundle_row *row, struct resp_ask *first)
{
    row->n = row->taken = row->ops = 0;
    row->bytes = 0;
    row->asks[0] = first;
    return bundle_writes(first) && bundle_add(row, first);
}

bool bundle_add(struct bundle_row *row, struct resp_ask *next)
{
    if (row->n >= next->turn.most || row->n >= row->asks[0]->turn.most ||
        (next->command->flags & RESP_NO_MULTI) != 0 || next->consistency != READ_LINEARIZABLE ||
        (bundle_reads_value(next) && !bundle_make_room(next->ask.conn))) {
        return false;
    }
    row->ops += part_ops(&next->ask.call.request);
    row->bytes += next->ask.copy.len + next->ask.body.len;
    if (row->ops > BUNDLE_MAX || row->bytes > BUNDLE_BYTES) {
        return false;
    }
    row->asks[row->n++] = next;
    row->taken = bundle_writes(next) ? row->n : row->taken;
    return true;
}

/* ---- on its way --------------------------------------------------------------------------------------- */

struct bundle {
    struct router_call call;
    struct buf body;
    bool reads_values;
    uint32_t n;
    struct resp_ask *asks[];
};

/* A limit of the whole says nothing of each. */
static bool bundle_falls_apart(dkv_err err)
{
    return err == DKV_TOO_LARGE || err == DKV_LIMIT || err == DKV_BAD_REQUEST || err == DKV_UNSUPPORTED ||
           err == DKV_NO_SPACE;
}

/* The first goes alone, and the others wait for it again. */
static void bundle_unpack(struct resp_ask *const *asks, uint32_t n)
{
    for (uint32_t i = 1; i < n; i++) {
        asks[i]->turn.most = n / BUNDLE_SHORTER;
        asks[i]->turn.wanted = 1;
        asks[i]->keys[0].is_free = false;
        ask_hold(&asks[i]->ask);
    }
    ask_go(&asks[0]->ask);
}

static void bundle_tell(const struct bundle *b, const struct reply *reply)
{
    struct txn_results results = {.n = 0};
    struct buf scratch = {0};
    dkv_err err = reply->err;
    if (err == DKV_OK && txn_results_init(&results, reply->value) != DKV_OK) {
        err = DKV_UNKNOWN;
    }
    for (uint32_t i = 0; i < b->n; i++) {
        struct request *q = &b->asks[i]->ask.call.request;
        struct reply own = err == DKV_OK ? part_reply(q, &results, &scratch) : (struct reply){.err = err};
        own.detail = reply->detail;
        own.repeated = reply->repeated && op_is_write(q->op);
        if (own.err == DKV_UNKNOWN && !op_is_write(q->op)) { /* it has changed nothing, for certain */
            own = (struct reply){.err = DKV_UNAVAILABLE,
                                 .detail = slice_str("the writes around this read had no answer in time")};
        }
        router_count_as(&b->call, q, &own);
        resp_incr_see(q, &own);
        ask_hear(&b->asks[i]->ask, &own);
    }
    buf_fini(&scratch);
}

static void bundle_on_reply(struct router_call *call, const struct reply *reply)
{
    struct bundle *b = CONTAINER(call, struct bundle, call);
    struct conn *c = b->asks[0]->ask.conn;
    if (b->reads_values) {
        c->door->resp.bundled.expected -= TXN_BYTES_MAX;
        c->door->resp.bundled.found += reply->value.len;
    }
    if (bundle_falls_apart(reply->err) && c->stream != NULL) {
        bundle_unpack(b->asks, b->n);
    } else {
        bundle_tell(b, reply);
    }
    buf_fini(&b->body);
    mem_free(b);
}

void bundle_send(const struct bundle_row *row)
{
    struct conn *c = row->asks[0]->ask.conn;
    const uint32_t n = row->taken;
    struct bundle *b = n <= 1 ? NULL : mem_alloc(sizeof *b + n * sizeof(struct resp_ask *));
    struct txn_counts counts = {.then_ops = 0};
    if (b == NULL) {
        bundle_unpack(row->asks, n);
        return;
    }
    *b = (struct bundle){.n = n};
    for (uint32_t i = 0; i < n; i++) {
        b->asks[i] = row->asks[i];
        counts.then_ops += part_ops(&b->asks[i]->ask.call.request);
    }
    txn_put_counts(&b->body, &counts);
    for (uint32_t i = 0; i < n; i++) {
        (void)part_put(&b->body, &b->asks[i]->ask.call.request);
        b->reads_values = b->reads_values || bundle_reads_value(b->asks[i]);
        ask_ride(&b->asks[i]->ask);
    }
    c->door->resp.bundled.expected += b->reads_values ? TXN_BYTES_MAX : 0;
    b->call.request = (struct request){.op = OP_TXN, .value = buf_slice(&b->body)};
    b->call.message_bytes = b->body.len;
    b->call.cb = bundle_on_reply;
    b->call.proto = PROTO_RESP;
    router_submit(c->door->router, &b->call);
}
