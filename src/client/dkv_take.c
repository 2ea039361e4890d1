/* dkv_take.c - replies of libdkv, made of what nodes answer.
 *
 * The bodies of answers are copied once and read where they lie then, so that items point into the copy.
 *
 * What can go wrong: there is no memory for the answer to a write: it was applied, but what it said is lost,
 * so the outcome is told as unknown rather than as "nothing happened"; a body that makes no sense: malformed,
 * and of a write unknown for the same reason. */
#include "client/dkv_internal.h"

#include "base/mem.h"
#include "proto/txn.h"
#include "proto/watched.h"

#include <stdio.h>

static struct dkv_bytes take_bytes(struct slice s)
{
    return (struct dkv_bytes){s.data, s.len};
}

/* ---- errors ------------------------------------------------------------------------------------------- */

/* Where a scan or watch stands: there its next request begins. */
static struct dkv_bytes take_place(const struct dkv_call *c)
{
    const struct request *q = &c->inner.request;
    if (!c->kept || c->at_end || (q->op != OP_WATCH && q->op != OP_SCAN)) {
        return (struct dkv_bytes){"", 0};
    }
    return take_bytes(q->op == OP_WATCH ? q->token : q->from);
}

/* No bytes of the answer are left but those that need no memory. */
static void take_nothing(struct dkv_call *c, dkv_err err, const char *why)
{
    struct dkv_reply *r = &c->reply;
    mem_free(c->items);
    c->items = NULL;
    buf_fini(&c->got);
    r->error = err;
    r->message = why == NULL ? err_text(err) : why;
    r->value = (struct dkv_bytes){"", 0};
    r->cursor = take_place(c);
    r->items = NULL;
    r->item_count = 0;
}

void call_refuse(struct dkv_call *c, struct refusal wrong)
{
    c->stillborn = true;
    c->reply = (struct dkv_reply){.node = "", .leader = "", .call = c};
    take_nothing(c, wrong.err, wrong.why);
}

/* ---- bytes -------------------------------------------------------------------------------------------- */

/* Copy, with a 0 behind it. */
static struct slice take_copy(uint8_t **at, struct slice s)
{
    uint8_t *copy = *at;
    if (s.len > 0) {
        memcpy(copy, s.data, s.len);
    }
    copy[s.len] = '\0';
    *at += s.len + 1;
    return slice_of(copy, s.len);
}

/* The value or body, and the sentence. */
static dkv_err take_texts(struct dkv_call *c, const struct reply *from, struct slice *body)
{
    buf_reset(&c->got);
    *body = slice_str("");
    if (from->value.len + from->detail.len == 0) {
        return DKV_OK;
    }
    uint8_t *at = buf_extend(&c->got, from->value.len + from->detail.len + 2);
    if (at == NULL) {
        return DKV_NO_MEMORY;
    }
    *body = take_copy(&at, from->value);
    struct slice detail = take_copy(&at, from->detail);
    if (detail.len > 0) {
        c->reply.message = (const char *)detail.data;
    }
    return DKV_OK;
}

/* Where a scan or watch goes on, for its next request and for its user. */
static dkv_err take_cursor(struct dkv_call *c, struct slice place, struct slice *part)
{
    struct buf copy = {0};
    buf_put(&copy, place);
    if (!buf_ok(&copy)) {
        buf_fini(&copy);
        return DKV_NO_MEMORY;
    }
    buf_fini(&c->cursor);
    c->cursor = copy;
    *part = buf_slice(&c->cursor);
    c->reply.cursor = take_bytes(*part);
    return DKV_OK;
}

/* ---- items -------------------------------------------------------------------------------------------- */

static dkv_err take_room(struct dkv_call *c, size_t n)
{
    c->items = n == 0 ? NULL : mem_zalloc(n, sizeof c->items[0]);
    c->reply.items = c->items;
    return n > 0 && c->items == NULL ? DKV_NO_MEMORY : DKV_OK;
}

/* The operations of the request's body that were carried out, one behind the other. */
static uint32_t take_ops(struct txn_reader *ops, bool then_taken)
{
    for (uint32_t i = 0; i < ops->counts.compares; i++) {
        txn_next_compare(ops);
    }
    for (uint32_t i = 0; !then_taken && i < ops->counts.then_ops; i++) {
        txn_next_op(ops);
    }
    return then_taken ? ops->counts.then_ops : ops->counts.else_ops;
}

/* mget mput txn: a result for each operation. */
static dkv_err take_results(struct dkv_call *c, struct slice body)
{
    struct txn_results results;
    struct txn_reader ops;
    if (txn_results_init(&results, body) != DKV_OK) {
        return DKV_MALFORMED;
    }
    txn_reader_init(&ops, c->inner.request.value);
    uint32_t n = take_ops(&ops, results.then_taken);
    if (results.n != n) {
        return DKV_MALFORMED;
    }
    dkv_err err = take_room(c, n);
    for (uint32_t i = 0; err == DKV_OK && i < n; i++) {
        struct txn_result result;
        struct txn_op op = txn_next_op(&ops);
        struct dkv_item *item = &c->items[i];
        err = txn_next_result(&results, &result);
        *item = (struct dkv_item){.error = result.err,
                                  .key = take_bytes(op.key),
                                  .value = take_bytes(result.value),
                                  .id = result.id,
                                  .version = result.version};
        if (err == DKV_OK && op.kind == TXN_INCR && result.err == DKV_OK) {
            err = text_parse_i64(result.value, &item->number) == DKV_OK ? DKV_OK : DKV_MALFORMED;
        }
    }
    c->reply.item_count = n;
    c->reply.then_taken = results.then_taken;
    return err;
}

static bool take_page_item(const struct pack_value *v, bool keys_only, struct dkv_item *item)
{
    struct slice key;
    struct slice value = {0};
    bool ok = pack_get_bytes(pack_at(v, 0), &key);
    if (ok && !keys_only) {
        ok = pack_get_bytes(pack_at(v, 1), &value) && pack_get_u64(pack_at(v, 2), &item->id) &&
             pack_get_u64(pack_at(v, 3), &item->version);
    }
    if (ok) {
        item->key = take_bytes(key);
        item->value = take_bytes(value);
    }
    return ok;
}

/* The pages have to advance, or a loop over them would have no end. */
static dkv_err take_next_page(struct dkv_call *c, const struct pack_value *page)
{
    struct request *q = &c->inner.request;
    struct slice next = {0};
    if (!pack_get_bytes(pack_find(page, "next"), &next) || next.len == 0) {
        c->at_end = true;
        c->reply.cursor.len = 0;
        return DKV_OK;
    }
    int order = slice_cmp(next, q->from);
    if (q->from.len > 0 && (q->reverse ? order >= 0 : order <= 0)) {
        return DKV_MALFORMED;
    }
    return take_cursor(c, next, &q->from);
}

static dkv_err take_page(struct dkv_call *c, struct slice body)
{
    const struct pack_value *page = NULL;
    uint32_t n = 0;
    dkv_err err = pack_parse(c->db->doc, body, &page);
    if (err != DKV_OK) {
        return err;
    }
    const struct pack_value *items = pack_find(page, "items");
    if (!pack_get_array(items, &n)) {
        return DKV_MALFORMED;
    }
    err = take_room(c, n);
    for (uint32_t i = 0; err == DKV_OK && i < n; i++) {
        bool ok = take_page_item(pack_at(items, i), c->inner.request.keys_only, &c->items[i]);
        err = ok ? DKV_OK : DKV_MALFORMED;
    }
    c->reply.item_count = n;
    return err == DKV_OK ? take_next_page(c, page) : err;
}

static void take_count_event(void *ctx, const struct watched *e)
{
    (void)e;
    ++*(size_t *)ctx;
}

static void take_event(void *ctx, const struct watched *e)
{
    struct dkv_call *c = ctx;
    c->items[c->reply.item_count++] = (struct dkv_item){.event = (enum dkv_event)e->kind,
                                                        .key = take_bytes(e->key),
                                                        .value = take_bytes(e->value),
                                                        .id = e->id,
                                                        .version = e->version};
}

static dkv_err take_events(struct dkv_call *c, struct slice body)
{
    size_t n = 0;
    dkv_err err = watched_each(c->db->doc, body, take_count_event, &n);
    err = err == DKV_OK ? take_room(c, n) : err;
    return err == DKV_OK ? watched_each(c->db->doc, body, take_event, c) : err;
}

/* ---- replies ------------------------------------------------------------------------------------------ */

static dkv_err take_body(struct dkv_call *c, const struct reply *from, struct slice body)
{
    enum op op = c->inner.request.op;
    bool done = from->err == DKV_OK;
    if (op == OP_WATCH && from->token.len > 0 && (done || from->err == DKV_COMPACTED)) {
        dkv_err err = body.len > 0 ? take_events(c, body) : DKV_OK; /* if they are lost, it stays */
        return err == DKV_OK ? take_cursor(c, from->token, &c->inner.request.token) : err;
    }
    if (done && (op == OP_TXN || op == OP_MGET || op == OP_MPUT)) {
        return take_results(c, body);
    }
    if (done && op == OP_SCAN) {
        return take_page(c, body);
    }
    if (done && op == OP_INCR) {
        return text_parse_i64(body, &c->reply.number) == DKV_OK ? DKV_OK : DKV_MALFORMED;
    }
    if (op == OP_LOCK) {
        c->reply.waits_with = from->version;
        c->reply.version = 0;
        c->reply.ahead = from->count;
    }
    c->reply.value = take_bytes(body);
    return DKV_OK;
}

static dkv_err take_session(struct dkv_call *c, struct slice encoded)
{
    struct token seen;
    dkv_err err = token_decode(encoded, &seen);
    if (err == DKV_OK) {
        token_take(&c->db->session, &seen);
    } else if (err == DKV_NO_MEMORY) {
        token_collapse(&c->db->session); /* "now": more than was seen, never less */
        err = DKV_OK;
    }
    token_fini(&seen);
    return err;
}

static void take_name(char *out, struct slice name)
{
    size_t len = name.len < NODE_NAME_MAX ? name.len : NODE_NAME_MAX;
    memcpy(out, len == 0 ? "" : (const void *)name.data, len);
    out[len] = '\0';
}

void call_take(struct dkv_call *c, const struct reply *from)
{
    struct slice body = {0};
    take_nothing(c, from->err, NULL);
    take_name(c->node, from->node);
    take_name(c->leader, from->leader);
    c->reply = (struct dkv_reply){.error = from->err,
                                  .message = c->reply.message,
                                  .value = c->reply.value,
                                  .id = from->id,
                                  .version = from->version,
                                  .ttl_ms = from->ttl_ms,
                                  .cursor = c->reply.cursor,
                                  .node = c->node,
                                  .leader = c->leader,
                                  .shard = from->shard,
                                  .attempts = c->inner.attempts,
                                  .index = from->index,
                                  .epoch = from->epoch,
                                  .consistency = (enum dkv_consistency)from->consistency,
                                  .has_bound = from->has_bound,
                                  .stale_ms = from->stale_ms,
                                  .call = c};
    dkv_err err = take_texts(c, from, &body);
    if (err == DKV_OK && c->inner.request.want_token && from->token.len > 0) {
        err = take_session(c, from->token);
    }
    if (err == DKV_OK) {
        err = take_body(c, from, body); /* last, for it moves the cursor */
    }
    if (err != DKV_OK && from->err == DKV_OK) {
        const char *why = NULL;
        err = client_lose_answer(&c->inner, err, &why);
        take_nothing(c, err, why);
    }
}
