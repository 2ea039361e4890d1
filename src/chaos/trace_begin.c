/* trace_begin.c - the requests of a recorder's clients: which keys, values and promises they choose. */
#include "chaos/trace_internal.h"

#include "base/limits.h"
#include "proto/txn.h"
#include "topo/ring.h"

#include <inttypes.h>

#define TRACE_GIVE_UP_MS 100u /* a reader's timeout: while it waits it sees nothing of other shards */

/* family: k for most operations, n for numbers, e for those that expire. */
static void trace_key(struct tracer *t, char family, struct buf *key)
{
    buf_reset(key);
    buf_printf(key, "%s/%c/%" PRIu64, t->trace->prefix, family, rng_below(&t->trace->rng, t->trace->keys));
}

void trace_account(const struct trace *tr, uint64_t number, struct buf *key)
{
    buf_reset(key);
    buf_printf(key, "{%s}/bank/%" PRIu64, tr->prefix, number);
}

static void trace_lock_name(const struct trace *tr, struct buf *name)
{
    buf_reset(name);
    buf_printf(name, "{%s}/lock", tr->prefix);
}

/* With bytes that no journal packs, up to value_bytes or any of its halves down to a 128th. */
static void trace_fill(struct trace *tr, struct buf *value)
{
    uint64_t bytes = tr->value_bytes >> rng_below(&tr->rng, 8);
    bytes = rng_spread(&tr->rng, bytes);
    buf_put_u8(value, TRACE_FILLING);
    while (buf_ok(value) && value->len + sizeof(uint64_t) <= bytes) {
        buf_put_u64(value, rng_next(&tr->rng));
    }
}

/* A value nobody else writes, so that every read tells which write it saw. */
static void trace_value(struct tracer *t)
{
    buf_reset(&t->value);
    buf_printf(&t->value, "c%" PRIu32 "-%" PRIu64, t->number, t->called);
    if (t->part == PART_KEYS && t->trace->value_bytes > 0 && rng_below(&t->trace->rng, 2) == 0) {
        trace_fill(t->trace, &t->value);
    }
}

static void trace_put_compare(struct buf *out, struct slice key, uint64_t id)
{
    struct txn_compare c = {.key = key, .condition = CONDITION_ID, .number = id};
    txn_put_compare(out, &c);
}

static void trace_put_balance(struct buf *out, struct slice key, int64_t balance)
{
    char text[24];
    int len = snprintf(text, sizeof text, "%" PRId64, balance);
    txn_put_op(out, &(struct txn_op){.kind = TXN_PUT, .key = key, .value = slice_of(text, (size_t)len)});
}

static void trace_body_gets(struct buf *body, const struct slice *keys, uint32_t n)
{
    txn_put_counts(body, &(struct txn_counts){.then_ops = n});
    for (uint32_t i = 0; i < n; i++) {
        txn_put_op(body, &(struct txn_op){.kind = TXN_GET, .key = keys[i]});
    }
}

static void trace_make_cas(struct tracer *t)
{
    struct txn_compare c = {.key = buf_slice(&t->key), .by_value = true, .value = buf_slice(&t->expected)};
    if (t->expected.len == 0) {
        c = (struct txn_compare){.key = buf_slice(&t->key), .condition = CONDITION_ABSENT};
    }
    txn_put_counts(&t->body, &(struct txn_counts){.compares = 1, .then_ops = 1});
    txn_put_compare(&t->body, &c);
    txn_put_op(&t->body,
               &(struct txn_op){.kind = TXN_PUT, .key = buf_slice(&t->key), .value = buf_slice(&t->value)});
}

static void trace_make_transfer_read(struct tracer *t)
{
    uint64_t from = rng_below(&t->trace->rng, t->trace->accounts);
    trace_account(t->trace, from, &t->key);
    trace_account(t->trace,
                  (from + 1 + rng_below(&t->trace->rng, t->trace->accounts - 1)) % t->trace->accounts,
                  &t->other);
    const struct slice keys[2] = {buf_slice(&t->key), buf_slice(&t->other)};
    trace_body_gets(&t->body, keys, 2);
}

static void trace_make_transfer(struct tracer *t)
{
    t->delta = 1 + (int64_t)rng_below(&t->trace->rng, 5);
    txn_put_counts(&t->body, &(struct txn_counts){.compares = 2, .then_ops = 2, .else_ops = 2});
    trace_put_compare(&t->body, buf_slice(&t->key), t->ids[0]);
    trace_put_compare(&t->body, buf_slice(&t->other), t->ids[1]);
    t->balances[0] -= t->delta;
    t->balances[1] += t->delta;
    trace_put_balance(&t->body, buf_slice(&t->key), t->balances[0]);
    trace_put_balance(&t->body, buf_slice(&t->other), t->balances[1]);
    txn_put_op(&t->body, &(struct txn_op){.kind = TXN_GET, .key = buf_slice(&t->key)});
    txn_put_op(&t->body, &(struct txn_op){.kind = TXN_GET, .key = buf_slice(&t->other)});
}

static void trace_make_mget(struct tracer *t)
{
    trace_key(t, 'k', &t->key);
    trace_key(t, 'k', &t->other);
    const struct slice keys[2] = {buf_slice(&t->key), buf_slice(&t->other)};
    trace_body_gets(&t->body, keys, slice_eq(keys[0], keys[1]) ? 1 : 2);
}

static void trace_with_session(struct tracer *t)
{
    buf_reset(&t->token);
    token_encode(&t->session, &t->token);
    t->call.request.token = buf_slice(&t->token);
    t->call.request.want_token = true;
}

static uint64_t trace_max_stale(struct tracer *t)
{
    return rng_below(&t->trace->rng, 2) == 0 ? 50 + rng_below(&t->trace->rng, 500) : 0;
}

/* Half of them stay linearizable. */
static void trace_weaken(struct tracer *t)
{
    struct request *q = &t->call.request;
    uint64_t dice = rng_below(&t->trace->rng, 4);
    if (dice == 0) {
        q->consistency = READ_SESSION;
        trace_with_session(t);
    } else if (dice == 1) {
        q->consistency = READ_STALE;
        q->max_stale_ms = trace_max_stale(t);
    }
}

/* The next page of its scan, or the first of a new one. */
static void trace_make_scan(struct tracer *t)
{
    struct trace *tr = t->trace;
    struct request *q = &t->call.request;
    if (t->from.len == 0) {
        buf_reset(&t->key);
        buf_printf(&t->key, "%s/%c/", tr->prefix, rng_below(&tr->rng, 3) == 0 ? 'e' : 'k');
        t->reverse = rng_below(&tr->rng, 2) == 0;
    }
    q->from = buf_slice(&t->from);
    q->reverse = t->reverse;
    q->limit = (uint32_t)rng_below(&tr->rng, tr->keys < SCAN_KEYS_MAX ? tr->keys : SCAN_KEYS_MAX);
}

static void trace_make_read(struct tracer *t)
{
    trace_weaken(t);
    if (t->part == PART_READER) {
        t->call.request.timeout_ms = TRACE_GIVE_UP_MS;
    }
}

static void trace_make_watch(struct tracer *t)
{
    struct request *q = &t->call.request;
    buf_reset(&t->key);
    buf_printf(&t->key, "%s/", t->trace->prefix);
    q->by_prefix = true;
    q->token = buf_slice(&t->cursor);
}

/* Only keys with an odd number are ever relieved of their time to live: any other that stays has lost it. */
static bool trace_may_stay(const struct tracer *t)
{
    return (t->key.data[t->key.len - 1] - '0') % 2 == 1;
}

static uint64_t trace_ttl(struct tracer *t)
{
    return t->trace->ttl_ms >> rng_below(&t->trace->rng, 8);
}

/* One take in four waits in the queue; the others try their luck beside it. */
static void trace_make_lock(struct tracer *t, bool takes)
{
    struct request *q = &t->call.request;
    trace_lock_name(t->trace, &t->key);
    q->number = t->fence != 0 ? t->fence : t->place;
    q->ttl_ms = takes ? t->trace->lease_ms : 0;
    q->queue = takes && (t->place != 0 || rng_below(&t->trace->rng, 4) == 0);
}

static void trace_make_fenced(struct tracer *t)
{
    struct request *q = &t->call.request;
    buf_reset(&t->key);
    buf_printf(&t->key, "{%s}/under", t->trace->prefix);
    trace_lock_name(t->trace, &t->other);
    q->fence = buf_slice(&t->other);
    /* Leases seldom end under a holder's hands: without old tokens no fence would have to hold. */
    q->number = t->spent != 0 && rng_below(&t->trace->rng, 4) == 0 ? t->spent : t->fence;
}

/* What the request consists of, kind by kind: its operation, whether it has key, value, body, session. */
static const struct trace_shape {
    enum op op;
    enum consistency consistency;
    bool key, value, body, session;
} trace_shapes[] = {
    [TRACE_PUT] = {OP_PUT, READ_LINEARIZABLE, true, true, false, true},
    [TRACE_GET] = {OP_GET, READ_LINEARIZABLE, true, false, false, true},
    [TRACE_SESSION] = {OP_GET, READ_SESSION, true, false, false, true},
    [TRACE_STALE] = {OP_GET, READ_STALE, true, false, false, false},
    [TRACE_DELETE] = {OP_DELETE, READ_LINEARIZABLE, true, false, false, true},
    [TRACE_CAS] = {OP_TXN, READ_LINEARIZABLE, false, false, true, true},
    [TRACE_INCR] = {OP_INCR, READ_LINEARIZABLE, true, false, false, true},
    [TRACE_SCAN] = {OP_SCAN, READ_LINEARIZABLE, true, false, false, false},
    [TRACE_MGET] = {OP_MGET, READ_LINEARIZABLE, false, false, true, false},
    [TRACE_TTL_GET] = {OP_GET, READ_LINEARIZABLE, true, false, false, false},
    [TRACE_TTL_PUT] = {OP_PUT, READ_LINEARIZABLE, true, true, false, true},
    [TRACE_TOUCH] = {OP_TOUCH, READ_LINEARIZABLE, true, false, false, false},
    [TRACE_TRANSFER_READ] = {OP_MGET, READ_LINEARIZABLE, false, false, true, false},
    [TRACE_TRANSFER] = {OP_TXN, READ_LINEARIZABLE, false, false, true, false},
    [TRACE_BANK] = {OP_SCAN, READ_LINEARIZABLE, true, false, false, false},
    [TRACE_LOCK] = {OP_LOCK, READ_LINEARIZABLE, true, false, false, false},
    [TRACE_FENCED] = {OP_PUT, READ_LINEARIZABLE, true, true, false, false},
    [TRACE_UNLOCK] = {OP_UNLOCK, READ_LINEARIZABLE, true, false, false, false},
    [TRACE_WATCH] = {OP_WATCH, READ_LINEARIZABLE, true, false, false, false},
    [TRACE_PULSE] = {OP_PUT, READ_LINEARIZABLE, true, true, false, false},
    [TRACE_READER] = {OP_GET, READ_LINEARIZABLE, true, false, false, false},
    [TRACE_BACK] = {OP_GET, READ_LINEARIZABLE, true, false, false, false},
    [TRACE_WATCH_END] = {OP_HELLO, READ_LINEARIZABLE, false, false, false, false},
};

/* Choose key, value and body. */
static void trace_choose(struct tracer *t, enum trace_kind kind)
{
    struct trace *tr = t->trace;
    struct request *q = &t->call.request;
    switch (kind) {
    case TRACE_PUT:
    case TRACE_GET:
    case TRACE_SESSION:
    case TRACE_STALE:
    case TRACE_DELETE:
        trace_key(t, 'k', &t->key);
        break;
    case TRACE_CAS:
        trace_make_cas(t); /* the key and value it read last */
        break;
    case TRACE_INCR:
        trace_key(t, 'n', &t->key);
        t->delta = (int64_t)rng_below(&tr->rng, 9) - 4;
        q->delta = t->delta;
        break;
    case TRACE_SCAN:
        trace_make_scan(t);
        trace_weaken(t);
        break;
    case TRACE_MGET:
        trace_make_mget(t);
        trace_weaken(t);
        break;
    case TRACE_TTL_GET:
        trace_key(t, 'e', &t->key);
        trace_weaken(t);
        break;
    case TRACE_TTL_PUT:
        q->ttl_ms = trace_ttl(t);
        break;
    case TRACE_TOUCH:
        q->ttl_ms = trace_may_stay(t) && rng_below(&tr->rng, 2) == 0 ? TTL_NONE : trace_ttl(t);
        q->want_previous = true;
        break;
    case TRACE_TRANSFER_READ:
        trace_make_transfer_read(t);
        break;
    case TRACE_TRANSFER:
        trace_make_transfer(t);
        break;
    case TRACE_BANK:
        buf_reset(&t->key);
        buf_printf(&t->key, "{%s}/bank/", tr->prefix);
        q->consistency = rng_below(&tr->rng, 2) == 0 ? READ_STALE : READ_LINEARIZABLE;
        break;
    case TRACE_LOCK:
    case TRACE_UNLOCK:
        trace_make_lock(t, kind == TRACE_LOCK);
        break;
    case TRACE_FENCED:
        trace_make_fenced(t);
        break;
    case TRACE_WATCH:
        trace_make_watch(t);
        break;
    case TRACE_READER:
        trace_make_read(t);
        break;
    case TRACE_PULSE: /* its key is as it was made */
    case TRACE_BACK:
    case TRACE_WATCH_END:
        break;
    }
}

/* An operation of that kind, of which nothing is chosen yet. */
static void trace_reset(struct tracer *t, enum trace_kind kind, uint64_t now)
{
    const struct trace_shape *shape = &trace_shapes[kind];
    t->call.request = (struct request){
        .op = shape->op, .consistency = shape->consistency, .timeout_ms = (uint32_t)t->trace->timeout_ms};
    t->kind = kind;
    t->called = now;
    buf_reset(&t->body);
}

void trace_begin(struct tracer *t, enum trace_kind kind, uint64_t now)
{
    const struct trace_shape *shape = &trace_shapes[kind];
    struct request *q = &t->call.request;
    trace_reset(t, kind, now);
    if (shape->value || kind == TRACE_CAS) {
        trace_value(t);
    }
    trace_choose(t, kind);
    q->key = shape->key ? buf_slice(&t->key) : slice_of(NULL, 0);
    if (shape->value) {
        q->value = buf_slice(&t->value);
    } else if (shape->body) {
        q->value = buf_slice(&t->body);
    }
    if (shape->session) {
        trace_with_session(t);
    }
    if (kind == TRACE_STALE) {
        q->max_stale_ms = trace_max_stale(t);
    }
}

void trace_pulse_key(struct tracer *t, uint32_t shard)
{
    uint32_t i = 0;
    do {
        buf_reset(&t->key);
        buf_printf(&t->key, "pulse/%s/%" PRIu32 "/%" PRIu32, t->trace->prefix, shard, i++);
    } while (ring_find(t->trace->ring, buf_slice(&t->key)) != shard);
}

void trace_follow(struct tracer *t, const struct tracer *pulse, struct token_place seen)
{
    buf_reset(&t->key);
    buf_put(&t->key, buf_slice(&pulse->key));
    if (seen.index > 0) {
        token_add(&t->session, seen);
    }
}

bool trace_back(struct tracer *t, uint64_t i, uint64_t now)
{
    const struct trace *tr = t->trace;
    if (t->part == PART_PULSE) {
        trace_begin(t, TRACE_BACK, now);
        return i == 0;
    }
    if (i > 3 * tr->keys) {
        buf_reset(&t->from);
        trace_begin(t, TRACE_BANK, now);
        t->call.request.consistency = READ_LINEARIZABLE;
        return i == 3 * tr->keys + 1;
    }
    buf_reset(&t->key);
    if (i < 3 * tr->keys) {
        buf_printf(&t->key, "%s/%c/%" PRIu64, tr->prefix, "kne"[i / tr->keys], i % tr->keys);
    } else {
        buf_printf(&t->key, "{%s}/under", tr->prefix);
    }
    trace_reset(t, i / tr->keys == 2 ? TRACE_TTL_GET : TRACE_BACK, now);
    t->call.request.key = buf_slice(&t->key);
    return true;
}

bool trace_is_to_expire(const struct tracer *t)
{
    return t->call.reply.err == DKV_OK && (t->call.reply.ttl_ms != 0 || !trace_may_stay(t));
}

void trace_open_bank(const struct trace *tr, struct buf *body)
{
    struct buf key = {0};
    txn_put_counts(body, &(struct txn_counts){.then_ops = (uint32_t)tr->accounts});
    for (uint64_t i = 0; i < tr->accounts; i++) {
        trace_account(tr, i, &key);
        trace_put_balance(body, buf_slice(&key), TRACE_BALANCE);
    }
    buf_fini(&key);
}
