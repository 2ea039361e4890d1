/* trace.c - answers, told as lines of a history. */
#include "chaos/trace.h"

#include "base/hash.h"
#include "chaos/trace_internal.h"
#include "check/model.h"
#include "proto/json.h"
#include "proto/pack.h"
#include "proto/txn.h"
#include "proto/watched.h"
#include "topo/ring.h"

#include <inttypes.h>

/* ---- lines -------------------------------------------------------------------------------------------- */

static void trace_write(struct trace *tr, struct json *line)
{
    struct buf text = {0};
    bool good = json_dump(line, &text) == DKV_OK;
    buf_put_u8(&text, '\n');
    good = good && buf_ok(&text) && fwrite(text.data, 1, text.len, tr->out) == text.len;
    tr->failed = tr->failed || !good;
    tr->lines++;
    buf_fini(&text);
}

/* A lease or time to live, as long as it is sure to last. */
static struct json *trace_new_life(const struct trace *tr, uint64_t ms)
{
    return json_new_number(1000 * ms * 100 / (100 + tr->skew));
}

/* A filling is told as the hash of the whole: with one bit changed it is a value that nobody wrote. */
static struct json *trace_new_value(struct slice value)
{
    const uint8_t *mark = value.len == 0 ? NULL : memchr(value.data, TRACE_FILLING, value.len);
    if (mark == NULL) {
        return json_new_bytes(value);
    }
    struct buf told = {0};
    buf_put(&told, slice_of(value.data, (size_t)(mark - value.data) + 1));
    buf_printf(&told, "%016" PRIx64, hash64(value));
    struct json *text = json_new_bytes(buf_slice(&told));
    buf_fini(&told);
    return text;
}

static struct json *trace_line(const struct tracer *t, const char *op, struct slice key)
{
    struct json *line = json_new_object();
    json_set(line, "client", json_new_number(t->number));
    json_set(line, "op", json_new_text(op));
    if (key.len > 0) {
        json_set(line, "key", json_new_bytes(key));
    }
    return line;
}

static void trace_set_times(struct json *line, const struct tracer *t, uint64_t now, const char *outcome)
{
    json_set(line, "call", json_new_number(t->called));
    if (strcmp(outcome, "unknown") != 0) {
        json_set(line, "return", json_new_number(now));
    }
    json_set(line, "outcome", json_new_text(outcome));
}

static void trace_set_vector(struct json *line, const char *name, const struct token *token)
{
    struct json *vector = json_new_object();
    for (uint32_t i = 0; i < token->n; i++) {
        char shard[16];
        snprintf(shard, sizeof shard, "%" PRIu32, token->place[i].shard);
        json_set(vector, shard, json_new_number(token->place[i].index));
    }
    json_set(line, name, vector);
}

/* What became of a write or read, in the words of a history. */
static const char *trace_outcome(const struct tracer *t)
{
    dkv_err err = t->call.reply.err;
    if (err == DKV_CONDITION || err == DKV_NOT_A_NUMBER) {
        return "condition";
    }
    if (err == DKV_UNKNOWN || err == DKV_CANCELED || err == DKV_MALFORMED) {
        return "unknown";
    }
    return err == DKV_OK ? "ok" : err == DKV_NOT_FOUND ? "not_found" : "fail";
}

/* What was asked for binds, and so does what the answer claims beyond that: else a store could get its reads
 * past the judge by saying that they are stale. */
static void trace_set_promise(struct json *line, const struct tracer *t)
{
    const struct request *q = &t->call.request;
    const struct reply *rep = &t->call.reply;
    bool is_weak = q->consistency != READ_LINEARIZABLE && rep->consistency != READ_LINEARIZABLE;
    if (is_weak) {
        enum consistency stronger = q->consistency == READ_SESSION ? READ_SESSION : rep->consistency;
        json_set(line, "consistency", json_new_text(consistency_name(stronger)));
    }
    if (rep->has_bound && (q->max_stale_ms == 0 || rep->stale_ms < q->max_stale_ms)) {
        json_set(line, "bound", json_new_number(1000 * rep->stale_ms));
    } else if (q->max_stale_ms != 0) {
        json_set(line, "bound", json_new_number(1000 * q->max_stale_ms));
    }
}

/* What the session was, and what it came to. */
static void trace_set_session(struct json *line, struct tracer *t)
{
    struct token answered = {0};
    if (!t->call.request.want_token) {
        return;
    }
    bool sound = token_decode(t->call.reply.token, &answered) == DKV_OK;
    t->trace->failed = t->trace->failed || !sound;
    trace_set_vector(line, "seen", &t->session);
    if (!answered.now) {
        trace_set_vector(line, "token", &answered);
    }
    token_fini(&t->session);
    t->session = answered;
}

/* Where it was. */
static void trace_set_places(struct json *line, struct tracer *t)
{
    const struct reply *rep = &t->call.reply;
    json_set(line, "shard", json_new_number(rep->shard));
    if (rep->id != 0) {
        json_set(line, "id", json_new_number(rep->id));
        json_set(line, "version", json_new_number(rep->version));
    }
    if (rep->index != 0) {
        json_set(line, "index", json_new_number(rep->index));
    }
    trace_set_promise(line, t);
    trace_set_session(line, t);
}

static void trace_end_single(struct tracer *t, const char *op, struct json *value, uint64_t now)
{
    const char *outcome = trace_outcome(t);
    struct json *line = trace_line(t, op, buf_slice(&t->key));
    json_set(line, "value", value);
    if (t->call.request.ttl_ms != TTL_NONE) {
        json_set(line, "ttl", trace_new_life(t->trace, t->call.request.ttl_ms));
    }
    trace_set_times(line, t, now, outcome);
    if (t->call.reply.err == DKV_OK || t->call.reply.err == DKV_NOT_FOUND) {
        trace_set_places(line, t);
    }
    trace_write(t->trace, line);
}

static void trace_end_get(struct tracer *t, uint64_t now)
{
    bool ok = t->call.reply.err == DKV_OK;
    if (t->kind == TRACE_GET && (ok || t->call.reply.err == DKV_NOT_FOUND)) {
        buf_reset(&t->expected); /* for the next cas */
        buf_put(&t->expected, ok ? t->call.reply.value : slice_of(NULL, 0));
    }
    trace_end_single(t, t->kind == TRACE_TOUCH ? "touch" : "get",
                     ok ? trace_new_value(t->call.reply.value) : json_new_null(), now);
}

static void trace_end_cas(struct tracer *t, uint64_t now)
{
    struct reply *rep = &t->call.reply;
    struct txn_results results;
    struct txn_result first = {0};
    struct json *pair = json_new_array();
    json_add(pair, t->expected.len == 0 ? json_new_null() : trace_new_value(buf_slice(&t->expected)));
    json_add(pair, trace_new_value(buf_slice(&t->value)));
    if (rep->err == DKV_OK && txn_results_init(&results, rep->value) == DKV_OK) {
        rep->err = results.then_taken ? DKV_OK : DKV_CONDITION;
        if (results.then_taken && txn_next_result(&results, &first) == DKV_OK) {
            rep->id = first.id;
            rep->version = first.version;
        }
    }
    trace_end_single(t, "cas", pair, now);
}

static void trace_end_incr(struct tracer *t, uint64_t now)
{
    struct json *pair = json_new_array();
    int64_t sum = 0;
    bool ok = t->call.reply.err == DKV_OK && model_parse_number(t->call.reply.value, &sum);
    json_add(pair, json_new_signed(t->delta));
    json_add(pair, ok ? json_new_signed(sum) : json_new_null());
    trace_end_single(t, "incr", pair, now);
}

/* ---- pages -------------------------------------------------------------------------------------------- */

static struct json *trace_bytes_or_null(const struct buf *b)
{
    return b->len == 0 ? json_new_null() : json_new_bytes(buf_slice(b));
}

static void trace_add_item(const struct tracer *t, struct json *items, struct slice key, struct slice value,
                           uint64_t id)
{
    struct json *item = json_new_array();
    json_add(item, json_new_bytes(key));
    json_add(item, id == 0 ? json_new_null() : trace_new_value(value));
    json_add(item, json_new_number(id));
    json_add(item, json_new_number(ring_find(t->trace->ring, key)));
    json_add(items, item);
}

static void trace_end_page(struct tracer *t, struct json *line, bool ok, uint64_t now)
{
    if (ok) {
        trace_set_promise(line, t);
        trace_set_session(line, t);
    }
    trace_set_times(line, t, now, ok ? "ok" : "fail");
    trace_write(t->trace, line);
}

/* No rule asks who wrote a number; the search does. So the last look at the bank finds a transfer that was
 * refused and made all the same, also if no other one came after it. */
static void trace_end_account(const struct tracer *t, struct slice key, struct slice value, uint64_t now)
{
    if (t->kind == TRACE_BANK && t->call.request.consistency == READ_LINEARIZABLE) {
        struct json *line = trace_line(t, "get", key);
        json_set(line, "value", json_new_bytes(value));
        trace_set_times(line, t, now, "ok");
        trace_write(t->trace, line);
    }
}

static bool trace_read_scan(const struct tracer *t, struct json *items, struct buf *next, uint64_t now)
{
    struct pack_doc *doc = pack_doc_new();
    const struct pack_value *page = NULL;
    struct slice key;
    uint32_t n = 0;
    bool good = doc != NULL && pack_parse(doc, t->call.reply.value, &page) == DKV_OK;
    const struct pack_value *list = good ? pack_find(page, "items") : NULL;
    good = good && pack_get_array(list, &n);
    for (uint32_t i = 0; i < n && good; i++) {
        const struct pack_value *item = pack_at(list, t->call.request.reverse ? n - 1 - i : i);
        struct slice value;
        uint64_t id = 0;
        good = pack_get_bytes(pack_at(item, 0), &key) && pack_get_bytes(pack_at(item, 1), &value) &&
               pack_get_u64(pack_at(item, 2), &id);
        if (good) {
            trace_add_item(t, items, key, value, id);
            trace_end_account(t, key, value, now);
        }
    }
    if (good && pack_get_bytes(pack_find(page, "next"), &key)) {
        buf_put(next, key);
    }
    pack_doc_free(doc);
    return good && buf_ok(next);
}

/* A page in reverse is told as the one that has the same keys upwards. One that failed ends the scan. */
static void trace_end_scan(struct tracer *t, uint64_t now)
{
    struct buf next = {0};
    struct json *items = json_new_array();
    struct json *line = trace_line(t, "scan", buf_slice(&t->key));
    bool ok = t->call.reply.err == DKV_OK;
    bool reverse = t->call.request.reverse;
    t->trace->failed = t->trace->failed || (ok && !trace_read_scan(t, items, &next, now));
    json_set(line, "value", items);
    json_set(line, reverse ? "next" : "from", trace_bytes_or_null(&t->from));
    json_set(line, reverse ? "from" : "next", trace_bytes_or_null(&next));
    trace_end_page(t, line, ok, now);
    buf_fini(&t->from);
    t->from = next;
}

static void trace_end_gets(struct tracer *t, struct json *line, uint64_t now)
{
    struct txn_results results;
    struct json *items = json_new_array();
    const struct slice keys[2] = {buf_slice(&t->key), buf_slice(&t->other)};
    bool ok = t->call.reply.err == DKV_OK && txn_results_init(&results, t->call.reply.value) == DKV_OK;
    for (uint32_t i = 0; ok && i < results.n && i < 2; i++) {
        struct txn_result one;
        ok = txn_next_result(&results, &one) == DKV_OK;
        if (ok && (one.err == DKV_OK || one.err == DKV_NOT_FOUND)) {
            trace_add_item(t, items, keys[i], one.value, one.id);
        }
    }
    json_set(line, "value", items);
    trace_end_page(t, line, ok, now);
}

static void trace_end_mget(struct tracer *t, uint64_t now)
{
    trace_end_gets(t, trace_line(t, "mget", slice_of(NULL, 0)), now);
}

/* Told as a page, which rules judge: the search knows nothing of keys that go by themselves. */
static void trace_end_ttl_get(struct tracer *t, uint64_t now)
{
    const struct reply *rep = &t->call.reply;
    struct json *items = json_new_array();
    struct json *line = trace_line(t, "mget", slice_of(NULL, 0));
    trace_add_item(t, items, buf_slice(&t->key), rep->value, rep->err == DKV_OK ? rep->id : 0);
    json_set(line, "value", items);
    trace_end_page(t, line, rep->err == DKV_OK || rep->err == DKV_NOT_FOUND, now);
}

/* The two accounts as they are; without both there is no transfer. */
static void trace_end_transfer_read(struct tracer *t)
{
    struct txn_results results;
    bool ok = t->call.reply.err == DKV_OK && txn_results_init(&results, t->call.reply.value) == DKV_OK;
    t->ids[0] = 0;
    for (uint32_t i = 0; i < 2 && ok; i++) {
        struct txn_result one;
        ok = txn_next_result(&results, &one) == DKV_OK && one.err == DKV_OK &&
             model_parse_number(one.value, &t->balances[i]);
        t->ids[i] = ok ? one.id : 0;
    }
    t->ids[0] = ok ? t->ids[0] : 0;
}

static struct json *trace_balance(int64_t balance)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRId64, balance);
    return json_new_text(text);
}

/* It read its accounts in the moment of the comparison, so nobody has to guess who may have come between. */
static void trace_end_refused(struct tracer *t, uint64_t now)
{
    struct json *line = trace_line(t, "refused", slice_of(NULL, 0));
    struct json *compared = json_new_array();
    json_add(compared, json_new_number(t->ids[0]));
    json_add(compared, json_new_number(t->ids[1]));
    json_set(line, "compared", compared);
    trace_end_gets(t, line, now);
}

/* One that was made, or may have been, is a cas of each account. One that was refused is none, for it
 * compared ids: had it taken effect, the next one would start from a balance that nobody wrote. */
static void trace_end_transfer(struct tracer *t, uint64_t now)
{
    struct txn_results results;
    const struct slice keys[2] = {buf_slice(&t->key), buf_slice(&t->other)};
    const int64_t before[2] = {t->balances[0] + t->delta, t->balances[1] - t->delta};
    bool ok = t->call.reply.err == DKV_OK;
    if (ok && txn_results_init(&results, t->call.reply.value) != DKV_OK) {
        t->trace->failed = true;
        return;
    }
    if (ok && !results.then_taken) {
        trace_end_refused(t, now);
        return;
    }
    if (!ok && strcmp(trace_outcome(t), "unknown") != 0) {
        return;
    }
    for (uint32_t i = 0; i < 2; i++) {
        struct json *line = trace_line(t, "cas", keys[i]);
        struct json *pair = json_new_array();
        json_add(pair, trace_balance(before[i]));
        json_add(pair, trace_balance(t->balances[i]));
        json_set(line, "value", pair);
        trace_set_times(line, t, now, trace_outcome(t));
        if (ok) {
            struct txn_result one = {0};
            t->trace->failed = txn_next_result(&results, &one) != DKV_OK || t->trace->failed;
            json_set(line, "shard", json_new_number(t->call.reply.shard));
            json_set(line, "id", json_new_number(one.id));
        }
        trace_write(t->trace, line);
    }
}

/* ---- locks, watches ----------------------------------------------------------------------------------- */

static void trace_end_lock(struct tracer *t, uint64_t now)
{
    bool took = t->kind == TRACE_LOCK;
    const struct reply *rep = &t->call.reply;
    const char *outcome = trace_outcome(t);
    uint64_t token = took && rep->err == DKV_OK ? rep->id : t->fence;
    if (token != 0) {
        struct json *line = trace_line(t, took ? "lock" : "unlock", buf_slice(&t->key));
        json_set(line, "id", json_new_number(token));
        json_set(line, "ttl", trace_new_life(t->trace, t->trace->lease_ms));
        if (took && t->place != 0) {
            json_set(line, "index", json_new_number(rep->index));
        }
        trace_set_times(line, t, now, outcome);
        trace_write(t->trace, line);
    }
    if (!took) {
        t->place = 0; /* also without an answer: it may yet be applied, and end what that place has become */
        t->spent = t->call.request.number;
    } else if (rep->err == DKV_OK || rep->err == DKV_CONDITION) {
        t->place = rep->version;
    }
    t->fence = took && rep->err == DKV_OK ? token : 0;
}

static void trace_end_fenced(struct tracer *t, uint64_t now)
{
    struct json *fence = json_new_array();
    struct json *line = trace_line(t, "put", buf_slice(&t->key));
    json_add(fence, json_new_bytes(buf_slice(&t->other)));
    json_add(fence, json_new_number(t->call.request.number));
    json_set(line, "value", trace_new_value(buf_slice(&t->value)));
    json_set(line, "fence", fence);
    const char *outcome = trace_outcome(t);
    trace_set_times(line, t, now, strcmp(outcome, "condition") == 0 ? "fail" : outcome);
    if (t->call.reply.err == DKV_OK) {
        trace_set_places(line, t);
    }
    trace_write(t->trace, line);
}

/* Where the events of one answer go. */
struct trace_events {
    struct tracer *tracer;
    uint64_t now;
};

static void trace_event(void *ctx, const struct watched *e)
{
    const struct trace_events *events = ctx;
    struct json *line = trace_line(events->tracer, "event", e->key);
    json_set(line, "value", e->kind == WATCHED_PUT ? trace_new_value(e->value) : json_new_null());
    json_set(line, "shard", json_new_number(e->shard));
    json_set(line, "id", json_new_number(e->id));
    json_set(line, "version", json_new_number(e->version));
    json_set(line, "return", json_new_number(events->now));
    trace_write(events->tracer->trace, line);
}

/* After a gap it goes on from the cursor that came with the news, as another client: of that one nobody
 * expects the versions in between. */
static void trace_end_watch(struct tracer *t, uint64_t now)
{
    const struct reply *rep = &t->call.reply;
    struct trace_events events = {t, now};
    bool good = true;
    if (rep->err == DKV_COMPACTED) {
        trace_watch_end(t);
        token_fini(&t->began);
        buf_reset(&t->cursor);
        t->number += TRACE_CLIENTS_MAX;
        t->trace->gaps++;
    } else if (rep->err == DKV_OK) {
        struct pack_doc *doc = pack_doc_new();
        good = doc != NULL && watched_each(doc, rep->value, trace_event, &events) == DKV_OK;
        pack_doc_free(doc);
    } else {
        return;
    }
    good = good && (t->cursor.len > 0 || token_decode(rep->token, &t->began) == DKV_OK);
    buf_reset(&t->cursor);
    buf_put(&t->cursor, rep->token);
    t->trace->failed = t->trace->failed || !good;
}

/* A cursor names the first event that was not seen; a watch's line whole entries, of which the last one
 * before its beginning may have been heard in part, while that at its end must not have been. */
static void trace_cursor_to_seen(struct token *cursor, bool is_end)
{
    for (uint32_t i = 0; i < cursor->n; i++) {
        struct token_place *p = &cursor->place[i];
        p->index -= p->index > 0 && (is_end || p->ordinal == 0);
    }
}

void trace_watch_end(struct tracer *t)
{
    struct token end = {0};
    if (t->cursor.len == 0 || token_decode(buf_slice(&t->cursor), &end) != DKV_OK) {
        return;
    }
    trace_cursor_to_seen(&t->began, false);
    trace_cursor_to_seen(&end, true);
    struct json *line = trace_line(t, "watch", buf_slice(&t->key));
    json_set(line, "prefix", json_new_bool(true));
    trace_set_vector(line, "seen", &t->began);
    trace_set_vector(line, "token", &end);
    trace_write(t->trace, line);
    token_fini(&end);
}

void trace_note_change(const struct tracer *t, struct token *changes)
{
    const struct reply *rep = &t->call.reply;
    bool is_watched = t->part == PART_KEYS && op_is_write(t->call.request.op);
    if (is_watched && rep->err == DKV_OK && rep->id != 0 && rep->shard != 0) {
        token_add(changes, (struct token_place){.shard = rep->shard, .index = rep->id});
    }
}

bool trace_is_behind(const struct tracer *t, const struct token *changes)
{
    struct token heard = {0};
    if (t->cursor.len == 0 || token_decode(buf_slice(&t->cursor), &heard) != DKV_OK) {
        return t->part == PART_WATCH;
    }
    trace_cursor_to_seen(&heard, true);
    bool behind = false;
    for (uint32_t i = 0; i < changes->n && !behind; i++) {
        struct token_place at;
        behind = !token_find(&heard, changes->place[i].shard, &at) || at.index < changes->place[i].index;
    }
    token_fini(&heard);
    return behind;
}

/* ---- the end of an operation -------------------------------------------------------------------------- */

void trace_end(struct tracer *t, uint64_t now)
{
    struct trace *tr = t->trace;
    dkv_err err = t->call.reply.err;
    tr->answered += err == DKV_OK || err == DKV_NOT_FOUND || err == DKV_CONDITION;
    tr->unknown += err == DKV_UNKNOWN;
    switch (t->kind) {
    case TRACE_PUT:
    case TRACE_TTL_PUT:
    case TRACE_PULSE:
        trace_end_single(t, "put", trace_new_value(buf_slice(&t->value)), now);
        break;
    case TRACE_BACK:
    case TRACE_READER:
    case TRACE_GET:
    case TRACE_SESSION:
    case TRACE_STALE:
    case TRACE_TOUCH:
        trace_end_get(t, now);
        break;
    case TRACE_DELETE:
        trace_end_single(t, "delete", json_new_null(), now);
        break;
    case TRACE_CAS:
        trace_end_cas(t, now);
        break;
    case TRACE_INCR:
        trace_end_incr(t, now);
        break;
    case TRACE_SCAN:
    case TRACE_BANK:
        trace_end_scan(t, now);
        break;
    case TRACE_MGET:
        trace_end_mget(t, now);
        break;
    case TRACE_TTL_GET:
        trace_end_ttl_get(t, now);
        break;
    case TRACE_TRANSFER_READ:
        trace_end_mget(t, now);
        trace_end_transfer_read(t);
        break;
    case TRACE_TRANSFER:
        trace_end_transfer(t, now);
        break;
    case TRACE_LOCK:
    case TRACE_UNLOCK:
        trace_end_lock(t, now);
        break;
    case TRACE_FENCED:
        trace_end_fenced(t, now);
        break;
    case TRACE_WATCH:
        trace_end_watch(t, now);
        break;
    case TRACE_WATCH_END:
        break;
    }
}

void trace_bank_line(struct trace *tr)
{
    struct buf prefix = {0};
    struct json *line = json_new_object();
    buf_printf(&prefix, "{%s}/bank/", tr->prefix);
    json_set(line, "rule", json_new_text("sum"));
    json_set(line, "key", json_new_bytes(buf_slice(&prefix)));
    json_set(line, "total", json_new_number(TRACE_BALANCE * tr->accounts));
    trace_write(tr, line);
    buf_fini(&prefix);
}

void trace_opening_lines(struct trace *tr, uint64_t now)
{
    struct tracer opener = {.trace = tr, .number = UINT32_MAX, .called = now};
    for (uint64_t i = 0; i < tr->accounts; i++) {
        trace_account(tr, i, &opener.key);
        struct json *line = trace_line(&opener, "put", buf_slice(&opener.key));
        json_set(line, "value", trace_balance(TRACE_BALANCE));
        trace_set_times(line, &opener, now, "unknown");
        trace_write(tr, line);
    }
    tracer_fini(&opener);
}

void tracer_fini(struct tracer *t)
{
    buf_fini(&t->key);
    buf_fini(&t->other);
    buf_fini(&t->value);
    buf_fini(&t->expected);
    buf_fini(&t->body);
    buf_fini(&t->token);
    buf_fini(&t->from);
    buf_fini(&t->cursor);
    token_fini(&t->session);
    token_fini(&t->began);
}
