/* test_twin.c - random commands of version 2 against a naive twin that keeps everything in arrays. */
#include "base/mem.h"
#include "base/rng.h"
#include "lib/asserts.h"
#include "lib/ring_of.h"
#include "lib/sweep_all.h"
#include "proto/txn.h"
#include "store/events.h"
#include "store/snapshot.h"
#include "topo/ring.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

Suite *twin_suite(void);

#define SHARD       1u
#define KEYS        30u /* all words of one to four letters out of a and b */
#define LOCKS       3u
#define CLIENTS     3u
#define EVENTS_MAX  40000u
#define ANSWERS_MAX 200u
#define VALUE_MAX   24u
#define OPS_MAX     6u
#define STEPS       2500u

/* ---- the twin ----------------------------------------------------------------------------------------- */

struct twin_key {
    char key[8];
    char value[VALUE_MAX];
    bool is_there;
    uint64_t id, version, expires;
};

struct twin_lock {
    uint64_t token, expires; /* 0: nobody's */
};

struct twin_event {
    enum event_kind kind;
    uint64_t index, version;
    uint32_t ordinal;
    unsigned key;
    char value[VALUE_MAX];
};

/* Everything a command can change; copied whole to try a transaction. */
struct twin_data {
    struct twin_key keys[KEYS]; /* ascending */
    struct twin_lock locks[LOCKS];
    unsigned events;
};

struct twin_answer {
    struct command c;
    char key[8], value[VALUE_MAX];
    struct buf body;
    struct state_result result;
    struct buf result_value;
    uint64_t at; /* log time */
};

struct twin {
    struct rng rng;
    struct twin_data data;
    struct twin_event *events;
    uint64_t index, log_time;
    uint32_t ordinal;
    uint64_t sequence[CLIENTS], lowest[CLIENTS];
    struct twin_answer answers[ANSWERS_MAX]; /* a ring */
    unsigned answered;
    unsigned seen[DKV_TOO_LATE + 1]; /* how often each outcome came */
    unsigned repeats;
};

/* What the twin says a command gives. */
struct expected {
    dkv_err err;
    uint64_t id, version, count;
    bool more;
    struct buf value;
};

static int twin_order(const void *a, const void *b)
{
    return strcmp(((const struct twin_key *)a)->key, ((const struct twin_key *)b)->key);
}

static void twin_words(struct twin_data *d)
{
    unsigned n = 0;
    for (unsigned len = 1; len <= 4; len++) {
        for (unsigned bits = 0; bits < 1u << len; bits++) {
            for (unsigned i = 0; i < len; i++) {
                d->keys[n].key[i] = (bits >> i & 1) != 0 ? 'b' : 'a';
            }
            n++;
        }
    }
    ck_assert_uint_eq(n, KEYS);
    qsort(d->keys, KEYS, sizeof d->keys[0], twin_order);
}

static unsigned twin_find(const struct twin_data *d, struct slice key)
{
    unsigned i = 0;
    while (!slice_eq(slice_str(d->keys[i].key), key)) {
        i++;
        ck_assert_uint_lt(i, KEYS);
    }
    return i;
}

static void twin_event(struct twin *w, enum event_kind kind, unsigned key)
{
    ck_assert_uint_lt(w->data.events, EVENTS_MAX);
    struct twin_event *e = &w->events[w->data.events++];
    *e = (struct twin_event){.kind = kind, .index = w->index, .ordinal = w->ordinal++, .key = key};
    e->version = w->data.keys[key].version;
    if (kind == EVENT_PUT) {
        memcpy(e->value, w->data.keys[key].value, VALUE_MAX);
    }
}

static uint64_t twin_expires(const struct twin *w, const struct twin_key *k, uint64_t ttl_ms)
{
    if (ttl_ms == TTL_KEEP) {
        return k->is_there ? k->expires : 0;
    }
    return ttl_ms == TTL_NONE ? 0 : w->log_time + ttl_ms + 1;
}

static void twin_put(struct twin *w, unsigned i, struct slice value, uint64_t ttl_ms)
{
    struct twin_key *k = &w->data.keys[i];
    k->expires = twin_expires(w, k, ttl_ms);
    k->version = k->is_there ? k->version + 1 : 1;
    k->is_there = true;
    k->id = w->index;
    memset(k->value, 0, VALUE_MAX);
    memcpy(k->value, value.data, value.len);
    twin_event(w, EVENT_PUT, i);
}

static void twin_remove(struct twin *w, unsigned i, enum event_kind kind)
{
    twin_event(w, kind, i);
    struct twin_key *k = &w->data.keys[i];
    k->is_there = false;
    k->id = k->version = k->expires = 0;
}

static bool twin_holds(const struct twin_key *k, enum condition condition, uint64_t number)
{
    return condition == CONDITION_NONE || (condition == CONDITION_ABSENT && !k->is_there) ||
           (condition == CONDITION_PRESENT && k->is_there) ||
           (condition == CONDITION_ID && k->id == number) ||
           (condition == CONDITION_VERSION && k->version == number);
}

/* All numbers of the test are small. */
static dkv_err twin_incr(struct twin *w, unsigned i, int64_t delta, struct buf *sum)
{
    const struct twin_key *k = &w->data.keys[i];
    char *end = NULL;
    int64_t number = k->is_there ? strtoll(k->value, &end, 10) : 0;
    if (k->is_there && (*end != '\0' || k->value[0] == '\0')) {
        return DKV_NOT_A_NUMBER;
    }
    buf_printf(sum, "%" PRId64, number + delta);
    twin_put(w, i, buf_slice(sum), TTL_KEEP);
    return DKV_OK;
}

static void twin_write(struct twin *w, const struct command *c, struct expected *e)
{
    unsigned i = twin_find(&w->data, c->key);
    struct twin_key *k = &w->data.keys[i];
    bool is_fenced =
        c->fence.len > 0 && (c->number == 0 || w->data.locks[c->fence.data[1] - '0'].token != c->number);
    if (c->want_previous && k->is_there) {
        buf_put_text(&e->value, k->value);
    }
    e->id = w->index;
    if (is_fenced || !twin_holds(k, c->condition, c->condition_number)) {
        *e = (struct expected){.err = DKV_CONDITION, .id = k->id, .version = k->version, .value = e->value};
    } else if (c->op == COMMAND_PUT) {
        twin_put(w, i, c->value, c->ttl_ms);
    } else if (c->op == COMMAND_INCR) {
        e->err = twin_incr(w, i, c->delta, &e->value);
    } else if (!k->is_there) {
        e->err = DKV_NOT_FOUND;
    } else if (c->op == COMMAND_DELETE) {
        twin_remove(w, i, EVENT_DELETE);
    } else {
        k->expires = twin_expires(w, k, c->ttl_ms);
        e->id = k->id;
    }
    if (e->err != DKV_CONDITION) {
        e->id = e->err == DKV_OK ? e->id : 0;
        e->version = e->err == DKV_OK ? k->version : 0;
    }
}

static void twin_delete_prefix(struct twin *w, struct slice prefix, struct expected *e)
{
    for (unsigned i = 0; i < KEYS; i++) {
        if (w->data.keys[i].is_there && slice_has_prefix(slice_str(w->data.keys[i].key), prefix)) {
            twin_remove(w, i, EVENT_DELETE);
            e->count++;
        }
    }
    e->id = e->count > 0 ? w->index : 0;
}

/* The earliest time at which something is due. */
static uint64_t twin_next_expiry(const struct twin_data *d)
{
    uint64_t next = UINT64_MAX;
    for (unsigned i = 0; i < KEYS; i++) {
        uint64_t at = d->keys[i].expires;
        next = at != 0 && at < next ? at : next;
    }
    for (unsigned i = 0; i < LOCKS; i++) {
        uint64_t at = d->locks[i].expires;
        next = at != 0 && at < next ? at : next;
    }
    return next;
}

static void twin_expire(struct twin *w, struct expected *e)
{
    for (uint64_t at = twin_next_expiry(&w->data); at <= w->log_time; at = twin_next_expiry(&w->data)) {
        for (unsigned i = 0; i < KEYS; i++) {
            if (w->data.keys[i].expires == at) {
                twin_remove(w, i, EVENT_EXPIRE);
                e->count++;
            }
        }
        for (unsigned i = 0; i < LOCKS; i++) {
            if (w->data.locks[i].expires == at) {
                w->data.locks[i] = (struct twin_lock){0};
                e->count++;
            }
        }
    }
    e->id = e->count > 0 ? w->index : 0;
}

static void twin_lock(struct twin *w, const struct command *c, struct expected *e)
{
    struct twin_lock *lock = &w->data.locks[c->key.data[1] - '0'];
    bool may = lock->token == c->number && (c->op == COMMAND_LOCK || c->number != 0);
    e->err = may ? DKV_OK : DKV_CONDITION;
    if (may && c->op == COMMAND_UNLOCK) {
        *lock = (struct twin_lock){0};
    } else if (may) {
        lock->token = c->number == 0 ? w->index : c->number;
        lock->expires = w->log_time + c->ttl_ms + 1;
    }
    e->id = may && c->op == COMMAND_UNLOCK ? w->index : lock->token;
}

/* Of a key that is there: what has to be so for each TXN_IF_. */
static bool twin_may(struct twin *w, const struct twin_key *k, const struct txn_op *op)
{
    bool is_timed = k->expires != 0;
    uint64_t then = op->kind == TXN_DELETE ? w->log_time : twin_expires(w, k, op->ttl_ms);
    bool is_endless = op->kind != TXN_DELETE && then == 0;
    bool is_longer = is_timed && (is_endless || then > k->expires);
    bool is_shorter = !is_endless && (!is_timed || then < k->expires);
    const bool holds[] = {
        true, false, true, !is_timed, is_timed, is_longer, is_shorter, is_timed && is_shorter, true};
    return holds[op->when];
}

static dkv_err twin_txn_op(struct twin *w, const struct txn_op *op, struct buf *results)
{
    unsigned i = twin_find(&w->data, op->key);
    struct twin_key *k = &w->data.keys[i];
    struct txn_result r = {.err = k->is_there ? DKV_OK : DKV_NOT_FOUND};
    struct buf sum = {0};
    dkv_err err = DKV_OK;
    if (k->is_there ? !twin_may(w, k, op) : op->when > TXN_IF_ABSENT && op->when != TXN_IF_NUMBER) {
        r.err = DKV_CONDITION;
    } else if (op->kind == TXN_TTL && k->is_there) {
        uint64_t left = k->expires > w->log_time + 1 ? k->expires - w->log_time - 1 : 1;
        buf_printf(&sum, "%" PRIu64, k->expires == 0 ? 0 : left);
        r.value = buf_slice(&sum);
    } else if (op->kind == TXN_GET && k->is_there) {
        r.value = slice_str(k->value);
    } else if (op->kind == TXN_DELETE && k->is_there) {
        twin_remove(w, i, EVENT_DELETE);
        r.id = w->index;
    } else if (op->kind == TXN_PUT) {
        twin_put(w, i, op->value, op->ttl_ms);
        r.err = DKV_OK;
    } else if (op->kind == TXN_INCR) {
        err = twin_incr(w, i, op->delta, &sum);
        bool goes_on = err != DKV_OK && op->when == TXN_IF_NUMBER;
        r.err = goes_on ? err : DKV_OK;
        r.value = goes_on ? slice_str(k->value) : buf_slice(&sum);
        err = goes_on ? DKV_OK : err;
    } else if (op->kind == TXN_TOUCH && k->is_there) {
        k->expires = twin_expires(w, k, op->ttl_ms);
    }
    r.id = k->is_there ? k->id : r.id;
    r.version = k->version;
    txn_put_result(results, &r);
    buf_fini(&sum);
    return err;
}

static void twin_txn(struct twin *w, const struct command *c, struct expected *e)
{
    struct txn_reader r;
    struct twin_data before = w->data;
    bool holds = true;
    txn_reader_init(&r, c->value);
    for (uint32_t i = 0; i < r.counts.compares; i++) {
        struct txn_compare compare = txn_next_compare(&r);
        const struct twin_key *k = &w->data.keys[twin_find(&w->data, compare.key)];
        bool same = k->is_there && slice_eq(slice_str(k->value), compare.value);
        holds = holds && (compare.by_value ? same : twin_holds(k, compare.condition, compare.number));
    }
    txn_put_results(&e->value, holds, holds ? r.counts.then_ops : r.counts.else_ops);
    for (uint32_t i = 0; i < r.counts.then_ops + r.counts.else_ops; i++) {
        struct txn_op op = txn_next_op(&r);
        if (e->err == DKV_OK && (i < r.counts.then_ops) == holds) {
            e->err = twin_txn_op(w, &op, &e->value);
        }
    }
    if (e->err != DKV_OK) {
        w->data = before;
        buf_reset(&e->value);
    }
    e->id = w->data.events > before.events ? w->index : 0;
}

static void twin_apply(struct twin *w, const struct command *c, struct expected *e)
{
    w->ordinal = 0;
    if (c->op == COMMAND_DELETE_PREFIX) {
        twin_delete_prefix(w, c->key, e);
    } else if (c->op == COMMAND_EXPIRE) {
        twin_expire(w, e);
    } else if (c->op == COMMAND_TXN) {
        twin_txn(w, c, e);
    } else if (c->op == COMMAND_LOCK || c->op == COMMAND_UNLOCK) {
        twin_lock(w, c, e);
    } else {
        twin_write(w, c, e);
    }
}

/* ---- random commands ---------------------------------------------------------------------------------- */

static struct slice any_key(struct twin *w)
{
    return slice_str(w->data.keys[rng_below(&w->rng, KEYS)].key);
}

static struct slice any_value(struct twin *w, char text[VALUE_MAX])
{
    static const char *const words[] = {"", "word", "7x", "12"};
    memset(text, 0, VALUE_MAX);
    if (rng_below(&w->rng, 2) == 0) {
        snprintf(text, VALUE_MAX, "%d", (int)rng_below(&w->rng, 2000) - 1000);
    } else {
        snprintf(text, VALUE_MAX, "%s", words[rng_below(&w->rng, 4)]);
    }
    return slice_str(text);
}

static uint64_t any_ttl(struct twin *w)
{
    static const uint64_t some[] = {TTL_NONE, TTL_KEEP};
    uint64_t i = rng_below(&w->rng, 4);
    return i < 2 ? some[i] : 1 + rng_below(&w->rng, 3000);
}

static enum condition any_condition(struct twin *w, struct slice key, uint64_t *number)
{
    const struct twin_key *k = &w->data.keys[twin_find(&w->data, key)];
    enum condition condition = (enum condition)rng_below(&w->rng, 5);
    bool right = rng_below(&w->rng, 2) == 0;
    *number = right ? (condition == CONDITION_ID ? k->id : k->version) : rng_below(&w->rng, 4);
    return condition;
}

static uint64_t any_token(struct twin *w, unsigned lock)
{
    return rng_below(&w->rng, 3) > 0 ? w->data.locks[lock].token : rng_below(&w->rng, w->index + 1);
}

static void any_op(struct twin *w, struct buf *body)
{
    char text[VALUE_MAX];
    struct txn_op op = {.kind = (enum txn_op_kind)(1 + rng_below(&w->rng, TXN_TTL)), .key = any_key(w)};
    bool sets_life = op.kind == TXN_PUT || op.kind == TXN_DELETE || op.kind == TXN_TOUCH;
    uint64_t whens = sets_life ? TXN_IF_NUMBER : TXN_IF_LONGER;
    op.when = rng_below(&w->rng, 2) == 0 ? TXN_ALWAYS : (enum txn_when)rng_below(&w->rng, whens);
    op.when = op.kind == TXN_INCR && rng_below(&w->rng, 2) == 0 ? TXN_IF_NUMBER : op.when;
    op.ttl_ms = any_ttl(w);
    if (op.kind == TXN_PUT) {
        op.value = any_value(w, text);
    } else if (op.kind == TXN_INCR) {
        op.delta = (int64_t)rng_below(&w->rng, 9) - 4;
    }
    txn_put_op(body, &op);
}

static void any_txn(struct twin *w, struct buf *body)
{
    char text[VALUE_MAX];
    struct txn_counts counts = {(uint32_t)rng_below(&w->rng, 3), (uint32_t)rng_below(&w->rng, OPS_MAX) + 1,
                                (uint32_t)rng_below(&w->rng, OPS_MAX)};
    txn_put_counts(body, &counts);
    for (uint32_t i = 0; i < counts.compares; i++) {
        struct txn_compare compare = {.key = any_key(w), .by_value = rng_below(&w->rng, 2) == 0};
        compare.condition = any_condition(w, compare.key, &compare.number);
        if (compare.by_value) {
            compare.value = any_value(w, text);
            compare.condition = CONDITION_NONE;
        } else if (compare.condition == CONDITION_NONE) {
            compare.condition = CONDITION_PRESENT;
        }
        txn_put_compare(body, &compare);
    }
    for (uint32_t i = 0; i < counts.then_ops + counts.else_ops; i++) {
        any_op(w, body);
    }
}

static void any_write(struct twin *w, struct command *c, char value[VALUE_MAX], char lock[3])
{
    c->key = any_key(w);
    c->value = c->op == COMMAND_PUT ? any_value(w, value) : (struct slice){0};
    c->delta = (int64_t)rng_below(&w->rng, 9) - 4;
    c->ttl_ms = any_ttl(w);
    if (c->op == COMMAND_PUT || c->op == COMMAND_DELETE) {
        c->condition = rng_below(&w->rng, 2) == 0 ? any_condition(w, c->key, &c->condition_number) : 0;
    }
    c->want_previous = c->op != COMMAND_INCR && rng_below(&w->rng, 3) == 0;
    if (rng_below(&w->rng, 5) == 0) {
        c->fence = slice_of(lock, 2);
        c->number = any_token(w, (unsigned)(lock[1] - '0'));
    }
}

/* Memory of its slices: value, lock and body. */
static struct command any_command(struct twin *w, char value[VALUE_MAX], char lock[3], struct buf *body)
{
    static const enum command_op ops[] = {
        COMMAND_PUT, COMMAND_PUT, COMMAND_PUT,    COMMAND_PUT,    COMMAND_DELETE, COMMAND_INCR, COMMAND_TOUCH,
        COMMAND_TXN, COMMAND_TXN, COMMAND_EXPIRE, COMMAND_EXPIRE, COMMAND_UNLOCK, COMMAND_LOCK, COMMAND_LOCK};
    struct command c = {.version = 2, .op = ops[rng_below(&w->rng, sizeof ops / sizeof ops[0])]};
    unsigned n = (unsigned)rng_below(&w->rng, LOCKS);
    snprintf(lock, 3, "L%c", (char)('0' + n));
    c.op = rng_below(&w->rng, 100) == 0 ? COMMAND_DELETE_PREFIX : c.op;
    if (c.op == COMMAND_DELETE_PREFIX) {
        c.key = any_key(w);
    } else if (c.op == COMMAND_TXN) {
        any_txn(w, body);
        c.value = buf_slice(body);
    } else if (c.op == COMMAND_LOCK || c.op == COMMAND_UNLOCK) {
        c.key = slice_of(lock, 2);
        c.number = c.op == COMMAND_LOCK && rng_below(&w->rng, 2) == 0 ? 0 : any_token(w, n);
        c.ttl_ms = 1 + rng_below(&w->rng, 5000);
    } else if (c.op != COMMAND_EXPIRE) {
        any_write(w, &c, value, lock);
    }
    return c;
}

/* ---- side by side ------------------------------------------------------------------------------------- */

static void assert_value(struct slice got, struct slice expected)
{
    ck_assert_uint_eq(got.len, expected.len);
    ck_assert(slice_eq(got, expected));
}

static void assert_result(const struct state_result *got, const struct expected *e)
{
    ck_assert_int_eq(got->err, e->err);
    ck_assert_uint_eq(got->id, e->id);
    ck_assert_uint_eq(got->version, e->version);
    ck_assert_uint_eq(got->count, e->count);
    ck_assert(got->more == e->more);
    ck_assert(!got->repeated);
    assert_value(got->value, buf_slice(&e->value));
}

/* A walk over what is there, upwards or downwards. */
struct walk {
    const struct twin_data *d;
    unsigned at; /* the next key of the twin; downwards: the one below it */
    bool down;
};

static bool walk_visit(void *ctx, const struct state_item *item)
{
    struct walk *walk = ctx;
    const struct twin_key *k;
    do {
        ck_assert_uint_lt(walk->down ? KEYS - walk->at : walk->at, KEYS);
        k = walk->down ? &walk->d->keys[--walk->at] : &walk->d->keys[walk->at++];
    } while (!k->is_there);
    assert_value(item->key, slice_str(k->key));
    assert_value(item->value, slice_str(k->value));
    ck_assert_uint_eq(item->id, k->id);
    ck_assert_uint_eq(item->version, k->version);
    ck_assert_uint_eq(item->expires, k->expires);
    return true;
}

static unsigned twin_count(const struct twin_data *d, unsigned from, unsigned to)
{
    unsigned n = 0;
    for (unsigned i = from; i < to; i++) {
        n += d->keys[i].is_there ? 1 : 0;
    }
    return n;
}

static void assert_keys(const struct state *s, const struct twin *w)
{
    struct walk up = {.d = &w->data};
    struct walk down = {.d = &w->data, .at = KEYS, .down = true};
    ck_assert_uint_eq(state_keys(s), twin_count(&w->data, 0, KEYS));
    state_scan(s, (struct slice){0}, (struct slice){0}, walk_visit, &up);
    state_scan_down(s, (struct slice){0}, (struct slice){0}, walk_visit, &down);
    ck_assert_uint_eq(twin_count(&w->data, up.at, KEYS), 0);
    ck_assert_uint_eq(twin_count(&w->data, 0, down.at), 0);
    ck_assert_uint_eq(state_next_expiry(s), twin_next_expiry(&w->data));
    ck_assert_uint_eq(state_index(s), w->index);
    ck_assert_uint_eq(state_log_time(s), w->log_time);
}

struct heard {
    const struct twin *w;
    unsigned at;
};

static bool heard_visit(void *ctx, const struct event *event)
{
    struct heard *heard = ctx;
    ck_assert_uint_lt(heard->at, heard->w->data.events);
    const struct twin_event *e = &heard->w->events[heard->at++];
    ck_assert_int_eq(event->kind, e->kind);
    ck_assert_uint_eq(event->index, e->index);
    ck_assert_uint_eq(event->ordinal, e->ordinal);
    ck_assert_uint_eq(event->version, e->version);
    assert_value(event->key, slice_str(heard->w->data.keys[e->key].key));
    assert_value(event->value, slice_str(e->value));
    return true;
}

static void assert_events(const struct state *s, const struct twin *w, unsigned from)
{
    struct heard heard = {.w = w, .at = from};
    uint64_t index = from < w->data.events ? w->events[from].index : w->index + 1;
    uint32_t ordinal = from < w->data.events ? w->events[from].ordinal : 0;
    ck_assert(events_each(state_events(s), index, ordinal, heard_visit, &heard));
    ck_assert_uint_eq(heard.at, w->data.events);
}

/* ---- saving and loading ------------------------------------------------------------------------------- */

static dkv_err on_head(void *ctx, const struct snapshot_head *head)
{
    (void)ctx;
    (void)head;
    return DKV_OK;
}

static dkv_err on_item(void *ctx, const struct state_item *item)
{
    return state_load(ctx, item);
}

static void save(struct state *s, struct buf *out)
{
    struct snapshot_head head = {.group = SHARD, .index = state_index(s), .log_time = state_log_time(s)};
    struct state_view *view = state_view_open(s);
    struct snapshot_writer *writer = snapshot_writer_new(&head, view, (struct slice){0});
    for (bool done = false; !done;) {
        ck_assert_int_eq(snapshot_write(writer, out, &done), DKV_OK);
    }
    ck_assert_uint_eq(state_view_hash(view), state_hash(s));
    snapshot_writer_free(writer);
    while (!state_view_close(view)) {
    }
}

static struct state *load(const struct state *like, const struct ring *ring, struct slice stream)
{
    struct state *s = state_new(SHARD, ring);
    struct snapshot_sink sink = {.ctx = s, .head = on_head, .item = on_item};
    struct snapshot_reader *reader = snapshot_reader_new(&sink);
    ck_assert_int_eq(snapshot_read(reader, stream), DKV_OK);
    ck_assert(snapshot_is_whole(reader));
    snapshot_reader_free(reader);
    ck_assert_int_eq(state_loaded(s, state_index(like), state_log_time(like)), DKV_OK);
    return s;
}

/* The state goes on as what was saved of it. */
static void save_and_load(struct state **s, const struct ring *ring)
{
    struct buf stream = {0};
    struct buf again = {0};
    save(*s, &stream);
    struct state *loaded = load(*s, ring, buf_slice(&stream));
    ck_assert_uint_eq(state_hash(loaded), state_hash(*s));
    save(loaded, &again);
    ck_assert(slice_eq(buf_slice(&stream), buf_slice(&again)));
    state_free(*s);
    *s = loaded;
    buf_fini(&stream);
    buf_fini(&again);
}

/* ---- the duel ----------------------------------------------------------------------------------------- */

static struct twin *twin_new(void)
{
    const char *given = getenv("DKV_TEST_SEED");
    uint64_t seed = given != NULL ? strtoull(given, NULL, 0) : (uint64_t)time(NULL);
    printf("DKV_TEST_SEED=%" PRIu64 "\n", seed);
    fflush(stdout);
    struct twin *w = mem_zalloc(1, sizeof *w);
    w->rng = (struct rng){seed};
    w->events = mem_zalloc(EVENTS_MAX, sizeof *w->events);
    w->log_time = 1000;
    twin_words(&w->data);
    for (unsigned i = 0; i < CLIENTS; i++) {
        w->lowest[i] = 1;
    }
    return w;
}

static void answer_fini(struct twin_answer *answer)
{
    buf_fini(&answer->body);
    buf_fini(&answer->result_value);
}

static void twin_free(struct twin *w)
{
    for (unsigned i = 0; i < ANSWERS_MAX; i++) {
        answer_fini(&w->answers[i]);
    }
    mem_free(w->events);
    mem_free(w);
}

/* A copy of a command of the last 50 seconds is answered as it was, or, if the client disowned it, refused.
 */
static void repeat_step(struct twin *w, struct state *s)
{
    const struct twin_answer *a = &w->answers[rng_below(&w->rng, ANSWERS_MAX)];
    if (a->c.version == 0 || a->at + 50000 < w->log_time) {
        return;
    }
    struct command c = a->c;
    unsigned client = c.id.client[0] - 1u;
    bool is_late = c.id.sequence < w->lowest[client];
    c.log_time = w->log_time;
    c.id.lowest_unanswered = w->lowest[client] < c.id.sequence ? w->lowest[client] : c.id.sequence;
    struct state_result got;
    state_apply(s, ++w->index, &c, &got);
    ck_assert_int_eq(got.err, is_late ? DKV_TOO_LATE : a->result.err);
    ck_assert(got.repeated == !is_late);
    if (!is_late) {
        ck_assert_uint_eq(got.id, a->result.id);
        ck_assert_uint_eq(got.version, a->result.version);
        ck_assert_uint_eq(got.count, a->result.count);
        ck_assert(got.more == a->result.more);
        assert_value(got.value, buf_slice(&a->result_value));
        w->repeats++;
    }
    assert_keys(s, w);
    assert_events(s, w, w->data.events);
}

static void identify(struct twin *w, struct command *c)
{
    unsigned client = (unsigned)rng_below(&w->rng, CLIENTS);
    c->id.client[0] = (uint8_t)(client + 1);
    c->id.sequence = ++w->sequence[client];
    if (rng_below(&w->rng, 20) == 0) {
        w->lowest[client] += rng_below(&w->rng, c->id.sequence - w->lowest[client] + 1);
    }
    c->id.lowest_unanswered = w->lowest[client];
    c->id.not_after = c->log_time + 60000;
}

static void remember(struct twin *w, const struct command *c, const struct state_result *result)
{
    struct twin_answer *a = &w->answers[w->answered++ % ANSWERS_MAX];
    answer_fini(a);
    *a = (struct twin_answer){.c = *c, .result = *result, .at = w->log_time};
    if (c->key.len > 0) {
        memcpy(a->key, c->key.data, c->key.len);
    }
    a->c.key = slice_of(a->key, c->key.len);
    if (c->fence.len > 0) {
        a->c.fence =
            slice_of(a->key, 1); /* of another one it would be another lock: no matter, it is a copy */
    }
    buf_put(&a->body, c->value);
    a->c.value = buf_slice(&a->body);
    buf_put(&a->result_value, result->value);
}

static void duel_step(struct twin *w, struct state *s)
{
    char value[VALUE_MAX], lock[3];
    struct buf body = {0};
    struct expected e = {0};
    struct state_result got;
    struct command c = any_command(w, value, lock, &body);
    w->index += 1 + rng_below(&w->rng, 2);
    w->log_time += rng_below(&w->rng, 300);
    c.log_time = w->log_time;
    if (c.op != COMMAND_EXPIRE && rng_below(&w->rng, 2) == 0) {
        identify(w, &c);
    }
    unsigned events = w->data.events;
    twin_apply(w, &c, &e);
    state_apply(s, w->index, &c, &got);
    assert_result(&got, &e);
    if (c.id.client[0] != 0) {
        remember(w, &c, &got);
    }
    assert_keys(s, w);
    assert_events(s, w, events);
    w->seen[got.err]++;
    buf_fini(&e.value);
    buf_fini(&body);
}

START_TEST(random_commands_of_version_2_agree_with_arrays)
{
    struct ring *ring = ring_of(1, 16);
    struct twin *w = twin_new();
    struct state *s = state_new(SHARD, ring);
    for (unsigned step = 0; step < STEPS; step++) {
        duel_step(w, s);
        if (rng_below(&w->rng, 4) == 0) {
            repeat_step(w, s);
        }
        if (rng_below(&w->rng, 100) == 0) {
            save_and_load(&s, ring);
            assert_keys(s, w);
            assert_events(s, w, 0);
        }
        if (step % 50 == 0) {
            reclaim_free_all(sweep_all(s));
        }
    }
    static const dkv_err outcomes[] = {DKV_OK, DKV_NOT_FOUND, DKV_CONDITION, DKV_NOT_A_NUMBER};
    for (size_t i = 0; i < sizeof outcomes / sizeof outcomes[0]; i++) {
        ck_assert_uint_gt(w->seen[outcomes[i]], 10); /* the dice were thrown as they were meant to be */
    }
    ck_assert_uint_gt(w->repeats, 30);
    state_free(s);
    twin_free(w);
    ring_free(ring);
}
END_TEST

Suite *twin_suite(void)
{
    Suite *s = suite_create("twin");
    TCase *t = tcase_create("twin");
    tcase_set_timeout(t, 300);
    tcase_add_test(t, random_commands_of_version_2_agree_with_arrays);
    suite_add_tcase(s, t);
    return s;
}
