/* http_terms.c - what requests for data have in common: how new an answer has to be, under which condition a
 * write counts, and by what it is known again. */
#include "front/http_internal.h"

#include "base/deadline.h"
#include "base/hash.h"
#include "base/le.h"
#include "base/limits.h"
#include "front/once.h"

bool http_terms_timeout(struct http_call *c)
{
    uint64_t timeout_ms = TIMEOUT_MS_DEFAULT;
    if (!http_take_ms(c, PARAM_TIMEOUT, TIMEOUT_MS_MAX, &timeout_ms)) {
        return false;
    }
    c->call.request.timeout_ms = (uint32_t)timeout_ms;
    return true;
}

/* Of a session, or a cursor: text into the bytes that the router takes. */
static bool http_take_token(struct http_call *c, struct slice text)
{
    return text.len == 0 || token_parse(text, &c->token) == DKV_OK;
}

static bool http_terms_common(struct http_call *c)
{
    struct request *q = &c->call.request;
    struct slice session;
    if (!http_terms_timeout(c)) {
        return false;
    }
    if (http_head_get(&c->web->head, "X-DKV-Session", &session) && !http_take_token(c, session)) {
        return http_refuse(c, "\"header\",\"X-DKV-Session\"", "Input should be what an answer said",
                           "value_error");
    }
    q->token = buf_slice(&c->token);
    q->want_token = once_counts(router_node(c->http->config.router)); /* an older node does not know them */
    return true;
}

static bool http_take_consistency(struct http_call *c, enum consistency *out)
{
    return !http_has(c, PARAM_CONSISTENCY) || consistency_parse(c->target.params[PARAM_CONSISTENCY], out) ||
           http_refuse(c, "\"query\",\"consistency\"", "Input should be linearizable, session or stale",
                       "enum");
}

/* What becomes of the window that it opened would tell a page whether a key exists. */
bool http_terms_origin(struct http_call *c)
{
    bool foreign = http_head_is_foreign(&c->web->head);
    if (foreign) {
        http_answer_detail(c, 403, "pages of other origins may not lead to data: enter the address yourself");
    }
    return !foreign;
}

bool http_terms_read(struct http_call *c)
{
    struct request *q = &c->call.request;
    if (!http_terms_origin(c) || !http_terms_common(c) || !http_take_consistency(c, &q->consistency) ||
        !http_take_ms(c, PARAM_MAX_STALE, UINT32_MAX, &q->max_stale_ms)) {
        return false;
    }
    if (http_has(c, PARAM_MAX_STALE)) {
        if (http_has(c, PARAM_CONSISTENCY) && q->consistency != READ_STALE) {
            return http_refuse(c, "\"query\",\"max_stale\"", "It is for consistency=stale", "value_error");
        }
        q->consistency = READ_STALE;
    }
    return true;
}

/* ---- conditions --------------------------------------------------------------------------------------- */

/* "3-17", as an ETag has it: version and id, of which the id is what counts; "3": the version. */
static bool http_read_tag(struct slice tag, struct request *q)
{
    if (tag.len < 3 || tag.data[0] != '"' || tag.data[tag.len - 1] != '"') {
        return false;
    }
    struct slice version;
    struct slice id = slice_of(tag.data + 1, tag.len - 2);
    bool has_id = slice_cut(&id, '-', &version);
    q->condition = has_id ? CONDITION_ID : CONDITION_VERSION;
    return text_parse_u64(has_id ? id : version, &q->condition_number) == DKV_OK &&
           (!has_id || q->condition_number > 0);
}

static bool http_tag_is_of(struct slice tag, const struct reply *reply)
{
    struct request had = {0};
    return slice_eq(tag, slice_str("*")) ||
           (http_read_tag(tag, &had) &&
            had.condition_number == (had.condition == CONDITION_ID ? reply->id : reply->version));
}

/* Is the reply's among those tags? A proxy that compresses puts W/ before one, which counts only in the weak
 * comparison (RFC 9110, 8.8.3.2). */
static bool http_tags_have(struct slice tags, const struct reply *reply, bool weak)
{
    for (bool more = true; more;) {
        struct slice tag;
        more = slice_cut(&tags, ',', &tag);
        tag = text_trim(tag);
        if (weak && slice_has_prefix(tag, slice_str("W/"))) {
            tag = slice_of(tag.data + 2, tag.len - 2);
        }
        if (http_tag_is_of(tag, reply)) {
            return true;
        }
    }
    return false;
}

/* In the order of RFC 9110, 13.2.2. */
void http_answer_value(struct http_call *c, const struct reply *reply, const char *type, struct buf *body)
{
    struct slice tags;
    if (http_head_get(&c->web->head, "If-Match", &tags) && !http_tags_have(tags, reply, false)) {
        buf_fini(body);
        c->by_match = true;
        http_answer_error(c,
                          &(struct reply){.err = DKV_CONDITION, .id = reply->id, .version = reply->version});
        return;
    }
    bool has_it = http_head_get(&c->web->head, "If-None-Match", &tags) && http_tags_have(tags, reply, true);
    http_answer(c, has_it ? 304 : 200, type, body);
}

static bool http_take_match(struct http_call *c)
{
    struct request *q = &c->call.request;
    struct slice tag;
    if (http_head_get(&c->web->head, "If-Match", &tag)) {
        c->by_match = true;
        if (slice_eq(tag, slice_str("*"))) {
            q->condition = CONDITION_PRESENT;
        } else if (!http_read_tag(tag, q)) {
            return http_refuse(c, "\"header\",\"If-Match\"",
                               "Input should be an ETag, a version in quotes, or *", "value_error");
        }
    }
    if (http_head_get(&c->web->head, "If-None-Match", &tag)) {
        if (c->by_match || !slice_eq(tag, slice_str("*"))) {
            return http_refuse(c, "\"header\",\"If-None-Match\"", "Input should be *, without an If-Match",
                               "value_error");
        }
        c->by_match = true;
        q->condition = CONDITION_ABSENT;
    }
    return !c->by_match || q->op == OP_PUT || q->op == OP_DELETE ||
           http_refuse(c,
                       q->condition == CONDITION_ABSENT ? "\"header\",\"If-None-Match\""
                                                        : "\"header\",\"If-Match\"",
                       "It is for PUT and DELETE; a transaction can compare", "value_error");
}

static bool http_take_condition(struct http_call *c)
{
    struct request *q = &c->call.request;
    unsigned conditions = http_has(c, PARAM_CAS) + http_has(c, PARAM_IF_ID) + c->by_match;
    if (conditions > 1) {
        return http_refuse(c, http_has(c, PARAM_CAS) ? "\"query\",\"cas\"" : "\"query\",\"if_id\"",
                           "There can be one condition", "value_error");
    }
    if (http_has(c, PARAM_CAS) || http_has(c, PARAM_IF_ID)) {
        enum http_param param = http_has(c, PARAM_CAS) ? PARAM_CAS : PARAM_IF_ID;
        if (!http_take_number(c, param, 0, INT64_MAX, &q->condition_number)) {
            return false;
        }
        q->condition = param == PARAM_IF_ID       ? CONDITION_ID
                       : q->condition_number == 0 ? CONDITION_ABSENT
                                                  : CONDITION_VERSION;
    }
    if (q->condition == CONDITION_ABSENT) {
        q->condition_number = 0;
    }
    return true;
}

/* ---- identity ----------------------------------------------------------------------------------------- */

/* A write with an Idempotency-Key is known by that and by all that it asks for: a client that uses a key for
 * two different writes gets both. The shard remembers the answer for ANSWER_KEPT_MS of its time, and no copy
 * is good for longer than its own request may take, from when it came, for this process may have been frozen
 * since; nor for longer than WRITE_LIFE_MS from its head on, however slowly its body comes. So a copy that is
 * sent within a minute of the first one finds the answer, at whatever node (the argument is at the head of
 * store/answers.c). */
static void http_identify(struct http_call *c, struct slice key)
{
    struct request *q = &c->call.request;
    struct buf all = {0};
    buf_put_u8(&all, 0);
    buf_put_blob(&all, key);
    buf_put_u8(&all, (uint8_t)q->op);
    buf_put_blob(&all, q->key);
    buf_put_blob(&all, q->value);
    buf_put_u8(&all, (uint8_t)q->condition);
    buf_put_u64(&all, q->condition_number);
    buf_put_u64(&all, q->ttl_ms);
    buf_put_u64(&all, (uint64_t)q->delta);
    if (buf_ok(&all)) {
        for (size_t i = 0; i < sizeof q->id.client; i += sizeof(uint64_t)) {
            all.data[0] = (uint8_t)i;
            le_put(q->id.client + i, hash64(buf_slice(&all)), sizeof(uint64_t));
        }
        q->id.sequence = 1;
        q->id.lowest_unanswered = 1;
        uint64_t now_ms = node_clock(router_node(c->http->config.router));
        uint64_t age_ms = c->web->ops->age_ms(c->web);
        q->until = (now_ms > age_ms ? now_ms - age_ms : 0) + q->timeout_ms;
        q->until = deadline_earlier(q->until, c->web->came_ms + WRITE_LIFE_MS);
    }
    buf_fini(&all);
}

/* What a write would pass over, and do something else than was meant. An empty object says nothing. */
static bool http_has_no_more(struct http_call *c)
{
    struct slice field;
    enum op op = c->call.request.op;
    struct slice body = c->web->body;
    if (http_head_get(&c->web->head, "Content-Range", &field)) {
        return http_refuse(c, "\"header\",\"Content-Range\"", "A value is written as a whole", "value_error");
    }
    if (http_head_get(&c->web->head, "Content-Encoding", &field) && !text_is(field, "identity")) {
        return http_refuse(c, "\"header\",\"Content-Encoding\"", "A body is not unpacked", "value_error");
    }
    return (op != OP_INCR && op != OP_DELETE) || body.len == 0 || slice_eq(body, slice_str("{}")) ||
           http_refuse(c, "\"body\"", "There should be none: parameters stand in the query", "value_error");
}

bool http_terms_write(struct http_call *c)
{
    struct slice key;
    if (!http_terms_common(c) || !http_has_no_more(c) || !http_take_match(c) || !http_take_condition(c) ||
        !http_take_ms(c, PARAM_TTL, TTL_MS_MAX, &c->call.request.ttl_ms)) {
        return false;
    }
    if (http_head_get(&c->web->head, "Idempotency-Key", &key)) {
        if (key.len == 0) {
            return http_refuse(c, "\"header\",\"Idempotency-Key\"", "Input should not be empty",
                               "value_error");
        }
        if (!once_counts(router_node(c->http->config.router))) {
            http_answer_detail(c, 501, "Idempotency-Key needs all nodes to run a version of feature level 3");
            return false;
        }
        http_identify(c, key);
    }
    return true;
}
