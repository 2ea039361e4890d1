/* http.c - see http.h.
 *
 * The happy path: a head comes and is not refused (http_on_head); with its body it becomes a struct http_call
 * (http_on_request); its route asks the router (http_ask) or answers at once; the reply is answered
 * (http_on_reply), and the call is freed.
 *
 * What can go wrong: a head that is refused ends its connection; whatever is wrong behind it is an answer
 * like any other. A client that goes is not noticed: the request goes its way, and nobody reads the answer.
 */
#include "front/http.h"

#include "base/log.h"
#include "base/mem.h"
#include "front/http_internal.h"

#define CALLS_KEPT 64u /* of the memory of calls that are over */

struct http *http_new(const struct http_config *config)
{
    struct http *h = mem_zalloc(1, sizeof *h);
    if (h != NULL) {
        h->config = *config;
        h->calls = (struct spares){.bytes = sizeof(struct http_call), .most = CALLS_KEPT};
        list_init(&h->streams);
    }
    return h;
}

void http_free(struct http *h)
{
    if (h != NULL) {
        spares_fini(&h->calls);
        buf_fini(&h->fields);
    }
    mem_free(h);
}

void http_call_free(struct http_call *c)
{
    http_target_fini(&c->target);
    buf_fini(&c->value);
    buf_fini(&c->token);
    spares_give(&c->http->calls, c, sizeof *c);
}

/* ---- the head ----------------------------------------------------------------------------------------- */

static void http_note_bad_input(struct http *h, const struct web_request *r, const char *why)
{
    if (log_is_due(&h->warned_ms, router_now(h->config.router))) {
        log_warn("event=bad_input iface=http peer=%s reason=\"%s\"", r->peer, why);
    }
}

static dkv_err http_error_of(unsigned status)
{
    switch (status) {
    case 413:
    case 414:
    case 431:
        return DKV_TOO_LARGE;
    case 403:
    case 421:
        return DKV_REFUSED;
    case 501:
        return DKV_UNSUPPORTED;
    default:
        return DKV_MALFORMED;
    }
}

static void http_on_head(void *ctx, struct web_request *r)
{
    struct http *h = ctx;
    unsigned status = 0;
    r->came_ms = node_clock(router_node(h->config.router));
    const char *why = http_head_judge(&h->config, &r->head, &status);
    r->body_max = http_head_is_json(&r->head) ? WEB_BODY_BYTES_MAX : VALUE_BYTES_MAX;
    if (why == NULL && r->head.body_length != WEB_LENGTH_UNKNOWN && r->head.body_length > r->body_max) {
        status = 413;
        why = http_head_is_json(&r->head) ? "a body of JSON may have up to 6 MiB"
                                          : "a body may have up to 1 MiB";
    }
    if (why != NULL) {
        router_count_bad_input(h->config.router, PROTO_HTTP, http_error_of(status));
        http_note_bad_input(h, r, why);
        http_answer_head(r, status, why);
    }
}

/* ---- requests ----------------------------------------------------------------------------------------- */

/* Many long answers may come in one turn, and JSON takes time: none is made that might then find no room. */
static bool http_has_room(const struct http_call *c, const struct reply *reply)
{
    bool is_short = reply->value.len <= SHORT_BYTES;
    if (is_short && (c->streams || op_is_change(c->call.request.op))) {
        return true;
    }
    return reply->value.len * (is_short ? 1 : WEB_JSON_GROWTH) <= c->web->ops->room(c->web);
}

static void http_answer_crowded(struct http_call *c)
{
    static const char crowded[] = "too many long answers are on their way";
    static const char done[] = "it is done, but too many long answers are on their way to say how";
    if (op_is_change(c->call.request.op)) {
        http_answer_error(c, &(struct reply){.err = DKV_UNKNOWN, .detail = slice_str(done)});
    } else if (c->streams || c->resumes) { /* it is ended, and the client comes back */
        c->on_reply(c, &(struct reply){.err = DKV_UNAVAILABLE, .detail = slice_str(crowded)});
    } else {
        http_answer_detail(c, 503, crowded);
    }
}

static void http_on_reply(struct router_call *call, const struct reply *reply)
{
    struct http_call *c = CONTAINER(call, struct http_call, call);
    c->http->writing -= op_is_write(call->request.op) ? 1 : 0;
    router_count(call, reply);
    if (!c->streams) { /* else it has had its status */
        http_describe(c, reply);
    }
    if (!http_has_room(c, reply)) {
        http_answer_crowded(c);
    } else if (reply->err == DKV_OK || c->all_replies) {
        c->on_reply(c, reply);
    } else {
        http_answer_error(c, reply);
    }
}

void http_ask(struct http_call *c, http_reply_fn on_reply)
{
    c->on_reply = on_reply;
    c->call.proto = PROTO_HTTP;
    c->call.cb = http_on_reply;
    if (op_is_write(c->call.request.op) && c->http->writing++ > 0) { /* a client has one request at a time */
        node_expect_company(router_node(c->http->config.router));
    }
    router_submit(c->http->config.router, &c->call);
}

void http_ask_all(struct http_call *c, http_reply_fn on_reply)
{
    c->all_replies = true;
    http_ask(c, on_reply);
}

static void http_answer_no_route(struct http_call *c, struct buf *allowed)
{
    if (allowed->len == 0) {
        http_answer_detail(c, 404, "Not Found");
        return;
    }
    http_put_field(&c->http->fields, "Allow", buf_text(allowed));
    http_answer_detail(c, 405, "Method Not Allowed");
}

static void http_route(struct http_call *c)
{
    struct buf allowed = {0};
    c->route = http_route_find(c->web->head.method, c->target.path, &c->key, &allowed);
    if (c->route == NULL) {
        if (!http_answer_page(c, &allowed)) {
            http_answer_no_route(c, &allowed);
        }
    } else if (c->key.len > KEY_BYTES_MAX) {
        http_answer_detail(c, 413, "a key may have up to 4096 bytes");
    } else if (http_check_params(c)) {
        c->route->go(c);
    }
    buf_fini(&allowed);
}

static bool http_read_target(struct http_call *c)
{
    struct json_fault fault = {0};
    dkv_err err = http_target_parse(c->web->head.target, &c->target, &fault);
    if (err == DKV_BAD_REQUEST) {
        return http_refuse(c, fault.where, fault.wrong, fault.type);
    }
    if (err != DKV_OK) {
        http_answer_detail(c, err == DKV_MALFORMED ? 400 : 503,
                           err == DKV_MALFORMED ? fault.wrong : err_text(err));
    }
    return err == DKV_OK;
}

static void http_on_request(void *ctx, struct web_request *r)
{
    struct http *h = ctx;
    struct http_call *c = spares_take(&h->calls, sizeof *c);
    if (c == NULL) {
        http_answer_head(r, 503, "out of memory");
        return;
    }
    *c = (struct http_call){.http = h, .web = r};
    r->owner = c;
    if (http_read_target(c)) {
        http_route(c);
    }
}

/* ---- answers in pieces -------------------------------------------------------------------------------- */

static void http_on_drain(void *ctx, struct web_request *r)
{
    (void)ctx;
    http_watch_on_drain(r->owner);
}

static void http_on_gone(void *ctx, struct web_request *r)
{
    (void)ctx;
    http_watch_on_gone(r->owner);
}

void http_stop(struct http *h)
{
    h->stopped = true;
    http_watch_stop(h);
}

const struct web_events http_events = {
    .on_head = http_on_head,
    .on_request = http_on_request,
    .on_drain = http_on_drain,
    .on_gone = http_on_gone,
};
