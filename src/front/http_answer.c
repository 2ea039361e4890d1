/* http_answer.c - status, fields and body of every answer. */
#include "front/http_internal.h"

#include "base/log.h"
#include "proto/json_text.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- whole answers ------------------------------------------------------------------------------------ */

void http_put_field(struct buf *fields, const char *name, const char *value)
{
    buf_put_text(fields, name);
    buf_put_u8(fields, 0);
    buf_put_text(fields, value);
    buf_put_u8(fields, 0);
}

/* What every answer says: it is of the type it names, whatever it looks like, and no copy of it is kept. */
void http_put_common(struct buf *fields, const char *type)
{
    http_put_field(fields, "Content-Type", type);
    http_put_field(fields, "X-Content-Type-Options", "nosniff");
    http_put_field(fields, "Cache-Control", "no-store");
}

/* A reader that takes chunks otherwise than we do sees another end of the body: nothing may follow it. */
bool http_is_last(const struct http_call *c)
{
    return c->web->head.body_length == WEB_LENGTH_UNKNOWN || c->http->stopped;
}

void http_send(struct http_call *c, struct web_answer answer)
{
    struct buf *fields = &c->http->fields;
    answer.fields = fields;
    answer.last = http_is_last(c);
    c->web->ops->answer(c->web, &answer);
    buf_reset_within(fields, FIELDS_KEPT);
}

void http_answer(struct http_call *c, unsigned status, const char *type, struct buf *body)
{
    http_put_common(&c->http->fields, type);
    http_send(c, (struct web_answer){.status = status, .body = body});
    http_call_free(c);
}

void http_answer_json(struct http_call *c, unsigned status, struct buf *body)
{
    http_answer(c, status, "application/json", body);
}

static void http_put_detail(struct buf *body, const char *detail)
{
    buf_put_text(body, "{\"detail\":");
    json_text_put(slice_str(detail), body);
}

void http_answer_detail(struct http_call *c, unsigned status, const char *detail)
{
    struct buf body = {0};
    http_put_detail(&body, detail);
    buf_put_u8(&body, '}');
    http_answer_json(c, status, &body);
}

bool http_refuse(struct http_call *c, const char *where, const char *wrong, const char *type)
{
    struct buf body = {0};
    buf_printf(&body, "{\"detail\":[{\"loc\":[%s],\"msg\":\"%s\",\"type\":\"%s\"}]}", where, wrong, type);
    http_answer_json(c, 422, &body);
    return false;
}

void http_answer_head(struct web_request *r, unsigned status, const char *why)
{
    struct buf fields = {0};
    struct buf body = {0};
    http_put_common(&fields, "application/json");
    http_put_detail(&body, why);
    buf_put_u8(&body, '}');
    struct web_answer answer = {.status = status, .fields = &fields, .body = &body, .last = true};
    r->ops->answer(r, &answer);
    buf_fini(&fields);
}

/* ---- what a reply was --------------------------------------------------------------------------------- */

static void http_put_number(struct buf *fields, const char *name, uint64_t value)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, value);
    http_put_field(fields, name, text);
}

static void http_put_name(struct buf *fields, const char *name, struct slice value)
{
    char text[NODE_NAME_MAX + 1] = {0};
    if (value.len > 0 && value.len <= NODE_NAME_MAX) {
        memcpy(text, value.data, value.len);
        http_put_field(fields, name, text);
    }
}

static void http_put_session(struct buf *fields, struct slice token)
{
    if (token.len > 0) {
        buf_put_text(fields, "X-DKV-Session");
        buf_put_u8(fields, 0);
        token_format(token, fields);
        buf_put_u8(fields, 0);
    }
}

/* What is asked of a node or of the cluster has no level of its own. */
static bool http_is_of_keys(enum op op)
{
    return op == OP_GET || op == OP_SCAN || op == OP_MGET || op == OP_WATCH || op_is_write(op);
}

void http_describe(struct http_call *c, const struct reply *reply)
{
    struct buf *fields = &c->http->fields;
    bool settled = reply->err == DKV_OK || write_is_settled(reply->err);
    if (settled && http_is_of_keys(c->call.request.op)) {
        http_put_field(fields, "X-DKV-Consistency", consistency_name(reply->consistency));
    }
    if (reply->has_bound) {
        http_put_number(fields, "X-DKV-Stale-Ms", reply->stale_ms);
    }
    if (c->call.request.op != OP_WATCH) { /* whose token is a cursor */
        http_put_session(fields, reply->token);
    }
    if (reply->shard != 0) {
        http_put_number(fields, "X-DKV-Shard", reply->shard);
        http_put_number(fields, "X-DKV-Index", reply->index);
    }
    http_put_name(fields, "X-DKV-Node", reply->node);
    http_put_name(fields, "X-DKV-Leader", reply->leader);
    http_put_number(fields, "X-DKV-Epoch", reply->epoch);
    if (reply->version != 0) {
        char tag[64];
        snprintf(tag, sizeof tag, "\"%" PRIu64 "-%" PRIu64 "\"", reply->version, reply->id);
        http_put_field(fields, "ETag", tag);
    }
}

/* ---- errors ------------------------------------------------------------------------------------------- */

enum outcome { OUTCOME_NONE, OUTCOME_NOT_APPLIED, OUTCOME_UNKNOWN };

static const struct {
    dkv_err err;
    unsigned status;
    enum outcome outcome;
    const char *detail; /* NULL: what the reply says, or the error */
} http_errors[] = {
    {DKV_NOT_FOUND, 404, OUTCOME_NONE, "Key not found"},
    {DKV_CONDITION, 409, OUTCOME_NONE, NULL},
    {DKV_NOT_A_NUMBER, 409, OUTCOME_NONE, NULL},
    {DKV_BAD_REQUEST, 400, OUTCOME_NONE, NULL},
    {DKV_MALFORMED, 400, OUTCOME_NONE, NULL},
    {DKV_AUTH, 403, OUTCOME_NONE, NULL},
    {DKV_TOO_LARGE, 413, OUTCOME_NONE, NULL},
    {DKV_LIMIT, 429, OUTCOME_NOT_APPLIED, NULL},
    {DKV_UNSUPPORTED, 501, OUTCOME_NONE, NULL},
    {DKV_NO_SPACE, 507, OUTCOME_NOT_APPLIED, NULL},
    {DKV_UNKNOWN, 504, OUTCOME_UNKNOWN, "timeout"},
};

/* All others: not now, not here, and nothing happened. */
static const unsigned http_error_status = 503;

static size_t http_error_find(dkv_err err)
{
    size_t i = 0;
    while (i < sizeof http_errors / sizeof http_errors[0] && http_errors[i].err != err) {
        i++;
    }
    return i;
}

bool http_error_may_pass(dkv_err err)
{
    size_t i = http_error_find(err);
    return i == sizeof http_errors / sizeof http_errors[0] || http_errors[i].outcome != OUTCOME_NONE;
}

/* The sentence of the reply, or of the error if it has none. */
static void http_put_reason(const struct reply *reply, struct buf *body)
{
    json_text_put(slice_or(reply->detail, err_text(reply->err)), body);
}

/* Of the reply's shard, or of any if the request was for several. */
static bool http_lacks_leader(const struct http_call *c, const struct reply *reply)
{
    const struct node *n = router_node(c->http->config.router);
    bool lacks = reply->shard != META_GROUP;
    for (uint32_t shard = 1; !lacks && shard < node_map(n)->shard_count; shard++) {
        lacks = node_leader(n, shard) == 0;
    }
    return lacks && reply->leader.len == 0;
}

void http_answer_error(struct http_call *c, const struct reply *reply)
{
    static const char *const outcomes[] = {"", ",\"outcome\":\"not_applied\"", ",\"outcome\":\"unknown\""};
    size_t i = http_error_find(reply->err);
    bool known = i < sizeof http_errors / sizeof http_errors[0];
    unsigned status = known ? http_errors[i].status : http_error_status;
    const char *detail = known ? http_errors[i].detail : http_lacks_leader(c, reply) ? "no leader" : NULL;
    struct buf body = {0};
    buf_put_text(&body, "{\"detail\":");
    if (detail == NULL) {
        http_put_reason(reply, &body);
    } else {
        json_text_put(slice_str(detail), &body);
    }
    buf_put_text(&body, outcomes[known ? http_errors[i].outcome : OUTCOME_NOT_APPLIED]);
    if (detail != NULL && reply->err != DKV_NOT_FOUND) {
        buf_put_text(&body, ",\"reason\":");
        http_put_reason(reply, &body);
    }
    if (reply->err == DKV_CONDITION) {
        buf_printf(&body, ",\"version\":%" PRIu64 ",\"id\":%" PRIu64, reply->version, reply->id);
        status = c->by_match ? 412 : status;
    }
    buf_put_u8(&body, '}');
    if (status == 503 || status == 429) {
        http_put_field(&c->http->fields, "Retry-After", "1");
    }
    http_answer_json(c, status, &body);
}
