/* http_keys.c - one key: get, put, delete.
 *
 *   /kv/{key}, /key/{key}   JSON in and out, as {"value":...}; everything else is said in header fields
 *   /v1/kv/{key}            bytes in; JSON with everything out, or with ?raw the bytes */
#include "front/http_internal.h"

#include "base/limits.h"
#include "proto/json_text.h"
#include "proto/value.h"

#include <inttypes.h>

/* ---- answers ------------------------------------------------------------------------------------------ */

static void http_on_got(struct http_call *c, const struct reply *reply)
{
    struct buf body = {0};
    buf_put_text(&body, "{\"key\":");
    json_text_put(c->key, &body);
    buf_put_text(&body, ",\"value\":");
    value_put_json(reply->value, &body);
    buf_put_u8(&body, '}');
    http_answer_value(c, reply, "application/json", &body);
}

static void http_on_changed(struct http_call *c, const struct reply *reply)
{
    struct buf body = {0};
    buf_printf(&body, "{\"status\":\"ok\",\"id\":%" PRIu64 "}", reply->id);
    http_answer_json(c, 200, &body);
}

static void http_on_got_raw(struct http_call *c, const struct reply *reply)
{
    struct buf body = {0};
    buf_put(&body, value_unmarked(reply->value));
    http_answer_value(c, reply, "application/octet-stream", &body);
}

static void http_on_got_value(struct http_call *c, const struct reply *reply)
{
    struct buf body = {0};
    buf_put_text(&body, "{\"key\":");
    json_text_put(c->key, &body);
    buf_put_text(&body, ",\"value\":");
    value_put_json(reply->value, &body);
    buf_printf(&body, ",\"id\":%" PRIu64 ",\"version\":%" PRIu64, reply->id, reply->version);
    if (reply->ttl_ms != 0) {
        buf_printf(&body, ",\"ttl_ms\":%" PRIu64, reply->ttl_ms);
    }
    buf_put_u8(&body, '}');
    http_answer_value(c, reply, "application/json", &body);
}

static void http_on_changed_value(struct http_call *c, const struct reply *reply)
{
    struct buf body = {0};
    buf_printf(&body, "{\"status\":\"ok\",\"id\":%" PRIu64, reply->id);
    if (reply->version != 0) { /* a delete leaves none */
        buf_printf(&body, ",\"version\":%" PRIu64, reply->version);
    }
    buf_put_u8(&body, '}');
    http_answer_json(c, 200, &body);
}

/* ---- requests ----------------------------------------------------------------------------------------- */

/* The value out of {"value":...}; its "key", if there is one, has to be the path's. */
static bool http_read_json(struct http_call *c)
{
    static const char *const names[] = {"value", "key", NULL};
    struct slice members[2] = {{0}};
    struct buf key = {0};
    if (!http_check_body(c) || !http_find_members(c, names, members)) {
        return false;
    }
    bool is_ours = members[1].data == NULL ||
                   (json_text_bytes(members[1], &key) == DKV_OK && slice_eq(buf_slice(&key), c->key));
    buf_fini(&key);
    if (!is_ours) {
        return http_refuse(c, "\"body\",\"key\"", "It should be the key of the path", "value_error");
    }
    if (members[0].data == NULL) {
        return http_refuse(c, "\"body\",\"value\"", "Field required", "missing");
    }
    return value_from_json(members[0], &c->value) != DKV_MALFORMED ||
           http_refuse(c, "\"body\",\"value\"", "Its base64 is none, or not alone", "value_error");
}

static void http_read(struct http_call *c, http_reply_fn on_reply)
{
    c->call.request.op = OP_GET;
    c->call.request.key = c->key;
    if (http_terms_read(c)) {
        http_ask(c, on_reply);
    }
}

static void http_write(struct http_call *c, enum op op, http_reply_fn on_reply)
{
    c->call.request.op = op;
    c->call.request.key = c->key;
    if (http_terms_write(c)) {
        http_ask(c, on_reply);
    }
}

void http_get_key(struct http_call *c)
{
    http_read(c, http_on_got);
}

void http_put_key(struct http_call *c)
{
    bool is_json = http_head_is_json(&c->web->head);
    if (!is_json || http_read_json(c)) {
        c->call.request.value = is_json ? buf_slice(&c->value) : c->web->body;
        http_write(c, OP_PUT, http_on_changed);
    }
}

void http_delete_key(struct http_call *c)
{
    http_write(c, OP_DELETE, http_on_changed);
}

void http_get_value(struct http_call *c)
{
    bool raw = false;
    if (http_take_switch(c, PARAM_RAW, &raw)) {
        http_read(c, raw ? http_on_got_raw : http_on_got_value);
    }
}

void http_put_value(struct http_call *c)
{
    c->call.request.value = c->web->body;
    http_write(c, OP_PUT, http_on_changed_value);
}

void http_delete_value(struct http_call *c)
{
    http_write(c, OP_DELETE, http_on_changed_value);
}
