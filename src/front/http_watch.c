/* http_watch.c - GET /v1/watch: what becomes of keys, as server-sent events.
 *
 * One long poll after the other asks the router (front/watch.h); what each brings is one piece of the answer,
 * and the next poll begins when that has left: so nothing heaps up for a client that reads slowly. The id of
 * each event is the cursor behind it, which browsers send back by themselves as Last-Event-ID when the
 * connection broke: every event once and in order, at whatever node. A poll without events brings the cursor
 * alone; it also shows whether a client that has not hung up is still there.
 *
 * What can go wrong: (1) before the first answer an error is one of HTTP. (2) Later it is an event called
 * failed and the end, and the client comes back with its cursor. So is one that may pass, for a browser that
 * has come back: after any status but 200 it would never come again. (3) Changes that no shard remembers any
 * more are an event called compacted, with a cursor that goes on behind them. (4) The client goes: the poll
 * is abandoned. */
#include "front/http_internal.h"

#include "proto/json_text.h"
#include "proto/token.h"
#include "proto/value.h"
#include "proto/watched.h"

#include <inttypes.h>

#define HTTP_FIRST_POLL_MS 400u /* no longer, so that the client hears soon that all is well */
#define HTTP_POLL_MS       15000u

/* ---- writing ------------------------------------------------------------------------------------------ */

static void http_put_id(struct slice cursor, struct buf *out)
{
    buf_put_text(out, "id: ");
    token_format(cursor, out);
    buf_put_u8(out, '\n');
}

static void http_put_cursor(const struct token *cursor, struct buf *out)
{
    struct buf bytes = {0};
    token_encode(cursor, &bytes);
    http_put_id(buf_slice(&bytes), out);
    buf_fini(&bytes);
}

struct http_events {
    struct token cursor;
    struct buf out;
};

static void http_put_event(void *ctx, const struct watched *e)
{
    static const char *const names[] = {
        [WATCHED_PUT] = "put", [WATCHED_DELETE] = "delete", [WATCHED_EXPIRE] = "expire"};
    struct http_events *events = ctx;
    struct buf *out = &events->out;
    token_add(&events->cursor,
              (struct token_place){.shard = e->shard, .index = e->id, .ordinal = e->ordinal + 1});
    http_put_cursor(&events->cursor, out);
    buf_printf(out, "event: %s\ndata: {\"key\":", names[e->kind]);
    json_text_put(e->key, out);
    if (e->kind == WATCHED_PUT) {
        buf_put_text(out, ",\"value\":");
        value_put_json(e->value, out);
    }
    buf_printf(out, ",\"id\":%" PRIu64 ",\"version\":%" PRIu64 ",\"shard\":%u}\n\n", e->id, e->version,
               (unsigned)e->shard);
}

/* ---- the stream --------------------------------------------------------------------------------------- */

static void http_on_events(struct http_call *c, const struct reply *reply);

static void http_poll(struct http_call *c, uint32_t ms)
{
    c->call.request.token = buf_slice(&c->token);
    c->call.request.timeout_ms = ms;
    c->polling = true;
    http_ask_all(c, http_on_events);
}

static void http_end_stream(struct http_call *c)
{
    list_remove(&c->link);
    c->web->ops->end(c->web);
    http_call_free(c);
}

static void http_begin_stream(struct http_call *c)
{
    http_put_common(&c->http->fields, "text/event-stream");
    http_put_field(&c->http->fields, "X-Accel-Buffering", "no"); /* proxies of a kind hold events back */
    c->streams = true;
    list_push(&c->http->streams, &c->link);
    http_send(c, (struct web_answer){.status = 200, .more = true});
}

static void http_put_trouble(const char *event, const struct reply *reply, struct buf *out)
{
    buf_printf(out, "event: %s\ndata: {\"detail\":", event);
    json_text_put(slice_or(reply->detail, err_text(reply->err)), out);
    buf_put_text(out, "}\n\n");
}

/* What one poll brought, as text. */
static void http_put_events(struct http_call *c, const struct reply *reply, struct buf *out)
{
    struct http_events events = {0};
    struct pack_doc *doc = pack_doc_new();
    dkv_err err = doc == NULL ? DKV_NO_MEMORY : token_decode(buf_slice(&c->token), &events.cursor);
    if (err == DKV_OK && reply->err == DKV_OK) {
        err = watched_each(doc, reply->value, http_put_event, &events);
    }
    buf_put(out, buf_slice(&events.out));
    /* Shards that are not in any event have moved on, too. */
    http_put_id(reply->token, out);
    if (reply->err == DKV_COMPACTED) {
        http_put_trouble("compacted", reply, out);
    } else {
        buf_put_u8(out, '\n');
    }
    ensure(err == DKV_OK || err == DKV_NO_MEMORY); /* the router made it */
    token_fini(&events.cursor);
    buf_fini(&events.out);
    pack_doc_free(doc);
}

static void http_on_events(struct http_call *c, const struct reply *reply)
{
    bool ok = reply->err == DKV_OK || reply->err == DKV_COMPACTED;
    struct buf out = {0};
    c->polling = false;
    if (!c->streams && !ok && !(c->resumes && http_error_may_pass(reply->err))) {
        http_answer_error(c, reply);
        return;
    }
    if (c->gone) {
        http_end_stream(c);
        return;
    }
    if (!c->streams) {
        http_begin_stream(c);
        buf_put_text(&out, "retry: 1000\n");
    }
    if (ok) {
        http_put_events(c, reply, &out);
        buf_reset(&c->token);
        buf_put(&c->token, reply->token);
    } else {
        http_put_id(buf_slice(&c->token), &out); /* a stream whose first event has none takes it away */
        http_put_trouble("failed", reply, &out);
    }
    c->web->ops->put(c->web, &out);
    if (!ok || c->http->stopped) {
        http_end_stream(c);
    }
}

void http_watch_on_drain(struct http_call *c)
{
    if (!c->polling) {
        http_poll(c, HTTP_POLL_MS);
    }
}

void http_watch_on_gone(struct http_call *c)
{
    c->gone = true;
    if (c->polling) {
        router_abandon(&c->call);
    } else {
        http_end_stream(c);
    }
}

void http_watch_stop(struct http *h)
{
    struct link now;
    struct link *item;
    list_detach(&h->streams, &now);
    while ((item = list_pop(&now)) != NULL) {
        struct http_call *c = CONTAINER(item, struct http_call, link);
        if (c->polling) {
            list_push(&h->streams, &c->link); /* the router, which stops, too, answers it */
        } else {
            http_end_stream(c);
        }
    }
}

void http_watch(struct http_call *c)
{
    struct request *q = &c->call.request;
    if (http_has(c, PARAM_KEY) && http_has(c, PARAM_PREFIX)) {
        http_refuse(c, "\"query\",\"key\"", "It takes the place of prefix", "value_error");
        return;
    }
    q->op = OP_WATCH;
    q->by_prefix = !http_has(c, PARAM_KEY);
    if (!http_terms_origin(c) || !http_take_key(c, q->by_prefix ? PARAM_PREFIX : PARAM_KEY, &q->key)) {
        return;
    }
    if (!q->by_prefix && q->key.len == 0) {
        http_refuse(c, "\"query\",\"key\"", "Input should not be empty", "bytes_too_short");
        return;
    }
    struct slice since = {0};
    c->resumes = http_head_get(&c->web->head, "Last-Event-ID", &since) && since.len > 0;
    since = c->resumes ? since : c->target.params[PARAM_SINCE]; /* a browser's is newer than its URL */
    if (since.len > 0 && token_parse(since, &c->token) != DKV_OK) {
        http_refuse(c, "\"query\",\"since\"", "Input should be the id of an event", "value_error");
        return;
    }
    http_poll(c, HTTP_FIRST_POLL_MS);
}
