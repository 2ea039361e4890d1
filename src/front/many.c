/* many.c - see many.h. */
#include "front/many.h"

#include "front/admit.h"
#include "front/bulkhead.h"
#include "front/gather.h"
#include "front/keyed.h"
#include "front/place.h"
#include "front/reads.h"
#include "front/router_internal.h"
#include "proto/txn.h"

#include <stdlib.h>

/* ---- one shard ---------------------------------------------------------------------------------------- */

static void many_read_key(const struct state *state, struct slice key, bool keys_only,
                          struct txn_result *result)
{
    struct state_item item;
    result->err = state_get(state, key, &item);
    if (result->err == DKV_OK) {
        result->id = item.id;
        result->version = item.version;
        result->value = keys_only ? slice_of(NULL, 0) : item.value;
    }
}

void many_read(const struct request *q, const struct state *state, struct buf *body)
{
    struct txn_reader r;
    txn_reader_init(&r, q->value);
    txn_put_results(body, true, r.counts.then_ops);
    for (uint32_t i = 0; i < r.counts.then_ops; i++) {
        struct txn_result result = {.err = DKV_LIMIT};
        struct slice key = txn_next_op(&r).key;
        if (body->len < SCAN_BYTES_MAX) {
            many_read_key(state, key, q->keys_only, &result);
        }
        txn_put_result(body, &result);
    }
}

/* ---- several shards ----------------------------------------------------------------------------------- */

struct many_key {
    struct txn_op op;  /* points into the request */
    uint32_t position; /* among the keys asked */
    uint32_t shard;
    struct txn_result result; /* without its value, */
    size_t value_at;          /* which stands here in the values */
    size_t value_bytes;
};

/* The keys of one shard. */
struct many_part {
    uint32_t begin;
    uint32_t end;
};

struct many {
    struct router_call *call; /* the one to answer */
    struct many_key *keys;    /* by shard, then by position; by position alone for the answer */
    struct many_part *parts;
    uint32_t n;
    uint32_t part_count;
    struct buf values;
    struct buf body; /* of the answer */
    bool answered;   /* a part was */
    dkv_err err;     /* the first of those that failed; DKV_UNKNOWN before all others */
    struct buf detail;
};

static void many_release(void *ctx)
{
    struct many *m = ctx;
    mem_free(m->keys);
    mem_free(m->parts);
    buf_fini(&m->values);
    buf_fini(&m->body);
    buf_fini(&m->detail);
    mem_free(m);
}

static int many_by_shard(const void *a, const void *b)
{
    const struct many_key *x = a;
    const struct many_key *y = b;
    if (x->shard != y->shard) {
        return x->shard < y->shard ? -1 : 1;
    }
    return x->position < y->position ? -1 : x->position > y->position;
}

static int many_by_position(const void *a, const void *b)
{
    const struct many_key *x = a;
    const struct many_key *y = b;
    return x->position < y->position ? -1 : x->position > y->position;
}

static void many_ask(void *ctx, uint32_t i, struct request *part, struct buf *keep)
{
    const struct many *m = ctx;
    const struct many_part *p = &m->parts[i];
    struct txn_counts counts = {.then_ops = p->end - p->begin};
    txn_put_counts(keep, &counts);
    for (uint32_t k = p->begin; k < p->end; k++) {
        txn_put_op(keep, &m->keys[k].op);
    }
    part->shard = m->keys[p->begin].shard;
    part->value = buf_slice(keep); /* one that is not whole is refused as no body */
}

static bool many_is_full(const struct many *m)
{
    return m->values.len >= SCAN_BYTES_MAX;
}

static void many_keep(struct many *m, struct many_key *key, const struct txn_result *result)
{
    if (many_is_full(m)) {
        return; /* it stays DKV_LIMIT */
    }
    key->result = *result;
    key->result.value = slice_of(NULL, 0);
    key->value_at = m->values.len;
    key->value_bytes = result->value.len;
    buf_put(&m->values, result->value);
}

static dkv_err many_take_results(struct many *m, const struct many_part *p, struct slice body)
{
    struct txn_results results;
    dkv_err err = txn_results_init(&results, body);
    if (err == DKV_OK && results.n != p->end - p->begin) {
        err = DKV_MALFORMED;
    }
    for (uint32_t k = p->begin; k < p->end && err == DKV_OK; k++) {
        struct txn_result result;
        err = txn_next_result(&results, &result);
        if (err == DKV_OK) {
            many_keep(m, &m->keys[k], &result);
        }
    }
    return err;
}

static void many_fail_part(struct many *m, const struct many_part *p, dkv_err err, struct slice detail)
{
    /* Said of a key of an mget, DKV_LIMIT would mean that the answer had no room for its value. */
    bool is_busy = err == DKV_LIMIT && m->call->request.op == OP_MGET;
    for (uint32_t k = p->begin; k < p->end; k++) {
        m->keys[k].result = (struct txn_result){.err = is_busy ? DKV_UNAVAILABLE : err};
        m->keys[k].value_bytes = 0;
    }
    if (m->err == DKV_OK || (err == DKV_UNKNOWN && m->err != DKV_UNKNOWN)) {
        m->err = err;
        buf_reset(&m->detail);
        buf_printf(&m->detail, "shard %u: ", m->keys[p->begin].shard);
        buf_put(&m->detail, slice_or(detail, err_text(err)));
    }
}

static bool many_take(void *ctx, uint32_t i, const struct reply *reply)
{
    struct many *m = ctx;
    const struct many_part *p = &m->parts[i];
    bool write = m->call->request.op == OP_MPUT;
    dkv_err err = reply->err;
    struct slice detail = reply->detail;
    if (err == DKV_OK && many_take_results(m, p, reply->value) != DKV_OK) {
        err = write ? DKV_UNKNOWN : DKV_MALFORMED;
        detail = slice_str("the answer of another node made no sense");
    }
    if (err == DKV_OK) {
        m->answered = true;
    } else {
        many_fail_part(m, p, err, detail);
    }
    return write || !many_is_full(m);
}

static void many_finish(void *ctx, struct reply *reply)
{
    struct many *m = ctx;
    if (!m->answered) {
        reply->err = m->err;
        reply->detail = buf_slice(&m->detail);
        return;
    }
    qsort(m->keys, m->n, sizeof *m->keys, many_by_position);
    txn_put_results(&m->body, true, m->n);
    for (uint32_t k = 0; k < m->n; k++) {
        struct many_key *key = &m->keys[k];
        if (key->value_bytes > 0) {
            key->result.value = slice_of(m->values.data + key->value_at, key->value_bytes);
        }
        txn_put_result(&m->body, &key->result);
    }
    reply->err = DKV_OK;
    reply->value = buf_slice(&m->body);
    if (!buf_ok(&m->body) || !buf_ok(&m->values)) {
        /* The shards have answered, though nobody can be told: no refusal of a write. */
        *reply = (struct reply){.err = op_is_write(m->call->request.op) ? DKV_UNKNOWN : DKV_NO_MEMORY};
    }
}

static const struct gather_rules many_rules = {
    .ask = many_ask, .take = many_take, .finish = many_finish, .release = many_release};

static void many_read_keys(struct many *m, const struct ring *ring)
{
    struct txn_reader r;
    txn_reader_init(&r, m->call->request.value);
    for (uint32_t k = 0; k < m->n; k++) {
        struct txn_op op = txn_next_op(&r);
        m->keys[k] = (struct many_key){
            .op = op, .position = k, .shard = ring_find(ring, op.key), .result = {.err = DKV_LIMIT}};
    }
    qsort(m->keys, m->n, sizeof *m->keys, many_by_shard);
    for (uint32_t k = 0; k < m->n; k++) {
        if (k == 0 || m->keys[k].shard != m->keys[k - 1].shard) {
            m->parts[m->part_count++].begin = k;
        }
        m->parts[m->part_count - 1].end = k + 1;
    }
}

/* Its parts are counted as waiting writes in its place. */
static void many_uncount(struct router_call *call)
{
    call->router->pending_bytes -= call->bytes;
    call->bytes = 0;
}

static void many_split(struct router_call *call)
{
    struct txn_reader r;
    txn_reader_init(&r, call->request.value);
    struct many *m = mem_zalloc(1, sizeof *m);
    if (m == NULL) {
        router_fail(call, DKV_NO_MEMORY, NULL);
        return;
    }
    m->call = call;
    m->n = r.counts.then_ops;
    m->keys = mem_alloc(m->n * sizeof *m->keys);
    m->parts = mem_zalloc(m->n, sizeof *m->parts);
    if (m->keys == NULL || m->parts == NULL) {
        many_release(m);
        router_fail(call, DKV_NO_MEMORY, NULL);
        return;
    }
    many_uncount(call);
    many_read_keys(m, node_ring(router_node(call->router)));
    gather_start(call, m->part_count, m->n, &many_rules, m);
}

void many_route(struct router_call *call)
{
    bool one = false;
    if (!reads_take_token(call) || !place_find_many(call, &one) || !admit_level(call) || !admit_sizes(call)) {
        return;
    }
    if (call->request.shard != 0 && (!one || call->shard != call->request.shard)) {
        router_fail(call, DKV_WRONG_SHARD, "not all of these keys are of the shard named");
    } else if (!one) {
        call->shard = 0; /* of several */
        bulkhead_enter(call, many_split);
    } else if (outage_admit(call)) {
        keyed_go(call);
    }
}
