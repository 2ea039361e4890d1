/* http_scan.c - GET /v1/scan: a page of keys in order, over all shards. */
#include "front/http_internal.h"

#include "base/limits.h"
#include "proto/json_text.h"
#include "proto/pack.h"
#include "proto/scan_cursor.h"
#include "proto/value.h"

#include <inttypes.h>

/* [key], or [key, value, id, version]. */
static void http_put_item(const struct pack_value *v, struct buf *body)
{
    struct slice key = {0};
    struct slice value = {0};
    uint64_t id = 0;
    uint64_t version = 0;
    (void)pack_get_bytes(pack_at(v, 0), &key);
    buf_put_text(body, "{\"key\":");
    json_text_put(key, body);
    if (pack_get_bytes(pack_at(v, 1), &value) && pack_get_u64(pack_at(v, 2), &id) &&
        pack_get_u64(pack_at(v, 3), &version)) {
        buf_put_text(body, ",\"value\":");
        value_put_json(value, body);
        buf_printf(body, ",\"id\":%" PRIu64 ",\"version\":%" PRIu64, id, version);
    }
    buf_put_u8(body, '}');
}

static void http_on_page(struct http_call *c, const struct reply *reply)
{
    struct pack_doc *doc = pack_doc_new();
    const struct pack_value *page = NULL;
    struct slice next;
    struct buf body = {0};
    uint32_t n = 0;
    if (doc == NULL || pack_parse(doc, reply->value, &page) != DKV_OK) {
        http_answer_detail(c, 500, "the page is malformed");
        pack_doc_free(doc);
        return;
    }
    (void)pack_get_array(pack_find(page, "items"), &n);
    buf_put_text(&body, "{\"items\":[");
    for (uint32_t i = 0; i < n; i++) {
        buf_put_text(&body, i == 0 ? "" : ",");
        http_put_item(pack_at(pack_find(page, "items"), i), &body);
    }
    buf_put_u8(&body, ']');
    if (pack_get_bytes(pack_find(page, "next"), &next) && next.len > 0) {
        buf_put_text(&body, ",\"cursor\":\"");
        scan_cursor_format(c->call.request.key, c->call.request.reverse, next, &body);
        buf_put_u8(&body, '"');
    }
    buf_put_u8(&body, '}');
    http_answer_json(c, 200, &body);
    pack_doc_free(doc);
}

/* A cursor is where the next page begins, as opaque text. */
static bool http_take_cursor(struct http_call *c)
{
    struct request *q = &c->call.request;
    if (!http_has(c, PARAM_CURSOR)) {
        return true;
    }
    if (http_has(c, PARAM_FROM)) {
        return http_refuse(c, "\"query\",\"cursor\"", "It takes the place of from", "value_error");
    }
    if (scan_cursor_parse(q->key, q->reverse, c->target.params[PARAM_CURSOR], &c->value) != DKV_OK) {
        return http_refuse(c, "\"query\",\"cursor\"", "Input should be what the last page said",
                           "value_error");
    }
    q->from = buf_slice(&c->value);
    return true;
}

void http_scan(struct http_call *c)
{
    struct request *q = &c->call.request;
    uint64_t limit = SCAN_KEYS_MAX;
    q->op = OP_SCAN;
    if (http_terms_read(c) && http_take_key(c, PARAM_PREFIX, &q->key) &&
        http_take_key(c, PARAM_FROM, &q->from) && http_take_key(c, PARAM_TO, &q->to) &&
        http_take_number(c, PARAM_LIMIT, 1, SCAN_KEYS_MAX, &limit) &&
        http_take_switch(c, PARAM_REVERSE, &q->reverse) &&
        http_take_switch(c, PARAM_KEYS_ONLY, &q->keys_only) && http_take_cursor(c)) {
        q->limit = (uint32_t)limit;
        http_ask(c, http_on_page);
    }
}
