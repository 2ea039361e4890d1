/* web_ask.c - a request on its way: from the library to its owner, and the answer back.
 *
 * The happy path:
 *
 *   web_on_target     the first line is there: a struct ask begins
 *   web_on_part       the head is there, then pieces of the body; the owner gets the whole, in this turn or
 *                     a later one, and the library lays the connection aside
 *   ask_answer        the answer is queued; it leaves at the end of the turn (net_web_turn)
 *   web_on_completed  all of it has left; the next request may follow
 *
 * What can go wrong: a body longer than its owner takes, or than memory allows: a few words, then the end. No
 * memory for an answer: the end. While a connection lies aside the library notices nothing of it, so every
 * request finds its answer, and what it points to stays until then; but an answer in pieces can lose its
 * client, and lives on without. */
#include "net/web_internal.h"

#include "base/mem.h"
#include "net/web_head.h"
#include "net/web_taken.h"

#include <sys/epoll.h>

#define WEB_PIECE_BYTES (4u << 10) /* of each answer in pieces: what the library takes at once for HTTP/1.0 */
#define WEB_HANG_UPS    64         /* taken from the kernel at once */

/* ---- requests ----------------------------------------------------------------------------------------- */

/* Short ones always find room, so that few long ones do not keep all others out. False: there is none. */
static bool ask_hold(struct ask *ask, size_t bytes)
{
    struct net_web *w = ask->web;
    if (ask->held + bytes > SHORT_BYTES && w->held + bytes > WEB_HELD_BYTES_MAX) {
        return false;
    }
    ask->held += bytes;
    w->held += bytes;
    return true;
}

static void ask_hold_nothing(struct ask *ask)
{
    ask->web->held -= ask->held;
    ask->held = 0;
}

static void ask_free(struct ask *ask)
{
    ask_hold_nothing(ask);
    buf_fini(&ask->target);
    buf_fini(&ask->body);
    buf_fini(&ask->out);
    mem_free((void *)(uintptr_t)ask->request.head.fields);
    mem_free(ask);
}

static const struct web_ops web_ops;

/* Before the library takes the line apart. */
void *web_on_target(void *cls, const char *target, struct MHD_Connection *inner)
{
    struct net_web *w = cls;
    const union MHD_ConnectionInfo *conn = MHD_get_connection_info(inner, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct ask *ask = conn->socket_context == NULL ? NULL : mem_zalloc(1, sizeof *ask);
    w->empty = 0;
    if (ask == NULL) {
        return NULL; /* web_on_part() ends the connection */
    }
    ask->web = w;
    ask->conn = conn->socket_context;
    ask->inner = inner;
    ask->target_at = target;
    ask->request.ops = &web_ops;
    memcpy(ask->request.peer, ask->conn->peer, sizeof ask->request.peer);
    buf_put_text(&ask->target, target == NULL ? "" : target);
    ask->broken = !buf_ok(&ask->target);
    return ask;
}

static uint64_t ask_body_length(const struct ask *ask)
{
    const char *chunks = MHD_lookup_connection_value(ask->inner, MHD_HEADER_KIND, "Transfer-Encoding");
    const char *length = MHD_lookup_connection_value(ask->inner, MHD_HEADER_KIND, "Content-Length");
    uint64_t bytes = 0;
    if (chunks != NULL) {
        return WEB_LENGTH_UNKNOWN;
    }
    /* One that is no number the library has refused. */
    return length != NULL && text_parse_u64(slice_str(length), &bytes) == DKV_OK ? bytes : 0;
}

static enum MHD_Result ask_begin(struct ask *ask, const char *method, const char *version)
{
    struct web_request *r = &ask->request;
    struct web_line line = {method, ask->target_at, ask->target.len, version};
    ask->begun = true;
    if (web_head_read(ask->inner, &line, &r->head) != DKV_OK) {
        return MHD_NO;
    }
    ask->body_at = method + r->head.bytes;
    ask->conn->known += r->head.bytes;
    r->head.target = buf_slice(&ask->target);
    r->head.body_length = ask_body_length(ask);
    conn_move(ask->conn, PHASE_BODY, 0);
    ask->owned = true;
    ask->web->owned++;
    ask->web->events->on_head(ask->web->ctx, r);
    if (!ask->answered) {
        ask->owned = false; /* until the body is whole */
        ask->web->owned--;
    }
    ask->conn->unread = ask->answered && r->head.body_length > 0;
    return ask->broken ? MHD_NO : MHD_YES;
}

static enum MHD_Result ask_refuse_body(struct ask *ask, const char *status, const char *detail)
{
    conn_tell(ask->conn, status, detail);
    ask->conn->unread = true;
    return MHD_NO;
}

/* Around a chunk of so many bytes: how many there are, in hexadecimal, and two ends of lines. */
static size_t ask_chunk_frame(size_t bytes)
{
    size_t digits = 1;
    while ((bytes >>= 4) > 0) {
        digits++;
    }
    return digits + 4;
}

/* A piece of the body. One that is not where the body begins in memory has its chunk's first line before it.
 */
static enum MHD_Result ask_take(struct ask *ask, const char *data, size_t *len)
{
    ask->conn->known += *len + (data == ask->body_at ? 0 : ask_chunk_frame(*len));
    if (ask->body.len + *len > ask->request.body_max) {
        return ask_refuse_body(ask, "413 Content Too Large", "the body is too long");
    }
    if (!ask_hold(ask, *len)) {
        return ask_refuse_body(ask, "503 Service Unavailable", "too many long bodies are on their way");
    }
    buf_put(&ask->body, slice_of(data, *len));
    ask->conn->bytes = ask->body.len;
    *len = 0;
    return buf_ok(&ask->body) ? MHD_YES : MHD_NO;
}

/* The others take nothing of a turn's room, or they could keep these waiting for ever. */
static bool ask_is_long(const struct ask *ask)
{
    return ask->body.len > WEB_TINY_BYTES;
}

static void ask_hand_over(struct ask *ask)
{
    ask->request.body = buf_slice(&ask->body);
    ask->web->handed += ask_is_long(ask) ? ask->body.len : 0;
    ask->web->events->on_request(ask->web->ctx, &ask->request);
}

void web_hand_over(struct net_web *w)
{
    for (bool is_late = false; !list_empty(&w->tiny) && !is_late; is_late = web_is_late(w)) {
        ask_hand_over(CONTAINER(list_pop(&w->tiny), struct ask, link));
    }
    while (!list_empty(&w->whole) && w->handed < WEB_TURN_BYTES) {
        ask_hand_over(CONTAINER(list_pop(&w->whole), struct ask, link));
    }
}

/* The owner needs time for each byte of a body, and many that came slowly may end together. It may need some
 * for an answer, too, and the library serves all its connections at once. */
static enum MHD_Result ask_end_body(struct ask *ask)
{
    struct net_web *w = ask->web;
    struct link *queue = ask_is_long(ask) ? &w->whole : &w->tiny;
    bool is_busy = !list_empty(queue) || (ask_is_long(ask) ? w->handed >= WEB_TURN_BYTES : web_is_late(w));
    conn_move(ask->conn, PHASE_OWNER, 0);
    ask->owned = true;
    w->owned++;
    if (is_busy && w->close_cb == NULL) {
        list_push(queue, &ask->link);
    } else {
        ask_hand_over(ask);
    }
    if (ask->broken) {
        return MHD_NO;
    }
    if (!ask->answered) {
        ask->aside = true;
        MHD_suspend_connection(ask->inner);
    }
    return MHD_YES;
}

/* NOLINTNEXTLINE(readability-function-size): the library chose the parameters */
enum MHD_Result web_on_part(void *cls, struct MHD_Connection *inner, const char *url, const char *method,
                            const char *version, const char *data, size_t *len, void **context)
{
    struct net_web *w = cls;
    struct ask *ask = *context;
    (void)inner;
    (void)url;
    w->empty = 0;
    if (ask == NULL || ask->broken) {
        return MHD_NO;
    }
    if (!ask->begun) {
        return ask_begin(ask, method, version);
    }
    return *len > 0 ? ask_take(ask, data, len) : ask_end_body(ask);
}

void web_on_completed(void *cls, struct MHD_Connection *inner, void **context,
                      enum MHD_RequestTerminationCode how)
{
    struct net_web *w = cls;
    struct ask *ask = *context;
    (void)inner;
    (void)how;
    w->empty = 0;
    *context = NULL;
    if (ask == NULL) {
        return;
    }
    if (ask->heeded) { /* the library closes the socket after this call, or keeps it for the next request */
        (void)epoll_ctl(w->hang_ups, EPOLL_CTL_DEL, ask->conn->fd, NULL);
    }
    conn_move(ask->conn, PHASE_HEAD, 0);
    ask->conn->kept = true;
    ask->conn = NULL;
    ask->inner = NULL;
    if (!ask->owned) {
        ask_free(ask);
    } else {
        ask->web->events->on_gone(ask->web->ctx, &ask->request);
    }
}

/* ---- answers ------------------------------------------------------------------------------------------ */

/* The request is void; it is freed when the library has done with it, too. */
static void ask_let_go(struct ask *ask)
{
    struct net_web *w = ask->web;
    ask->owned = false;
    w->owned--;
    if (ask->conn == NULL) {
        ask_free(ask);
    }
    if (w->owned == 0 && w->close_cb != NULL) {
        web_finish(w);
    }
}

/* The library shall look at the connection again. */
static void ask_wake(struct ask *ask)
{
    ask->web->due = true;
    if (ask->aside) {
        ask->aside = false;
        MHD_resume_connection(ask->inner);
    }
}

void web_send_away(struct net_web *w)
{
    struct link *item;
    while ((item = list_pop(list_empty(&w->whole) ? &w->tiny : &w->whole)) != NULL) {
        struct ask *ask = CONTAINER(item, struct ask, link);
        conn_tell(ask->conn, "503 Service Unavailable", "the node is shutting down");
        ask->broken = true;
        ask_wake(ask);
        ask_let_go(ask);
    }
}

void web_miss_clients(struct net_web *w)
{
    struct epoll_event events[WEB_HANG_UPS];
    for (int n = WEB_HANG_UPS; n == WEB_HANG_UPS;) {
        n = epoll_wait(w->hang_ups, events, WEB_HANG_UPS, 0);
        for (int i = 0; i < n; i++) {
            struct ask *ask = events[i].data.ptr;
            conn_end(ask->conn);
            ask_wake(ask);
        }
    }
}

/* An answer in pieces may last for ever, so the kernel is to tell of a client that has left; without room for
 * that it is missed later. Few and short pieces would all fit into the kernel, though nobody takes them. */
static void ask_heed_client(struct ask *ask)
{
    struct epoll_event event = {.events = EPOLLRDHUP | EPOLLONESHOT, .data.ptr = ask};
    ask->heeded = epoll_ctl(ask->web->hang_ups, EPOLL_CTL_ADD, ask->conn->fd, &event) == 0;
    tcp_limit_stall(ask->conn->fd, CONN_WRITE_STALL_MS);
}

/* The library wants the next piece. */
static ssize_t web_on_piece(void *cls, uint64_t at, char *into, size_t room)
{
    struct ask *ask = cls;
    size_t left = ask->out.len - ask->out_at;
    size_t n = left < room ? left : room;
    (void)at;
    ask->web->empty = 0;
    if (ask->conn->phase == PHASE_OVER) {
        return MHD_CONTENT_READER_END_WITH_ERROR;
    }
    if (n > 0) {
        memcpy(into, ask->out.data + ask->out_at, n);
        ask->out_at += n;
        conn_move(ask->conn, PHASE_ANSWER, 0);
        return (ssize_t)n;
    }
    if (!ask->more) {
        return MHD_CONTENT_READER_END_OF_STREAM;
    }
    buf_fini(&ask->out);
    ask->out_at = 0;
    ask_hold_nothing(ask);
    conn_move(ask->conn, PHASE_OWNER, 0);
    ask->aside = true;
    MHD_suspend_connection(ask->inner);
    ask->web->events->on_drain(ask->web->ctx, &ask->request);
    return 0;
}

/* A reader is told that there is no room for the answer. A client that changed something must not take that
 * for a refusal: it gets none, and the connection ends. */
static struct MHD_Response *ask_no_room(struct ask *ask, const struct web_answer *a)
{
    static char text[] = "{\"detail\":\"too many long answers are on their way\"}";
    struct slice method = ask->request.head.method;
    buf_fini(a->body);
    ask->status = 503;
    if (!slice_eq(method, slice_str("GET"))) {
        return NULL;
    }
    return MHD_create_response_from_buffer(sizeof text - 1, text, MHD_RESPMEM_PERSISTENT);
}

static struct MHD_Response *ask_response(struct ask *ask, const struct web_answer *a)
{
    if (a->more) {
        return MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, WEB_PIECE_BYTES, web_on_piece, ask, NULL);
    }
    if (a->body == NULL || a->body->len == 0) {
        return MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT);
    }
    if (!ask_hold(ask, a->body->len)) {
        return ask_no_room(ask, a);
    }
    struct MHD_Response *response =
        MHD_create_response_from_buffer_with_free_callback(a->body->len, a->body->data, mem_free);
    if (response != NULL) {
        *a->body = (struct buf){0};
    }
    return response;
}

static bool ask_add_fields(struct MHD_Response *response, const struct web_answer *a)
{
    const char *at = (const char *)a->fields->data;
    const char *end = at + a->fields->len;
    bool ok = buf_ok(a->fields) && (a->body == NULL || buf_ok(a->body));
    while (ok && at < end) {
        const char *value = at + strlen(at) + 1;
        ok = MHD_add_response_header(response, at, value) == MHD_YES;
        at = value + strlen(value) + 1;
    }
    return ok && (!a->last || MHD_add_response_header(response, "Connection", "close") == MHD_YES);
}

static size_t ask_room(const struct web_request *r)
{
    const struct net_web *w = CONTAINER((struct web_request *)(uintptr_t)r, struct ask, request)->web;
    size_t left = w->held < WEB_HELD_BYTES_MAX ? WEB_HELD_BYTES_MAX - w->held : 0;
    return left > SHORT_BYTES ? left : SHORT_BYTES;
}

static uint64_t ask_age_ms(const struct web_request *r)
{
    const struct ask *ask = CONTAINER((struct web_request *)(uintptr_t)r, struct ask, request);
    return ask->conn == NULL ? 0 : web_quiet_ms(ask->conn->fd);
}

static void ask_answer(struct web_request *r, const struct web_answer *a)
{
    struct ask *ask = CONTAINER(r, struct ask, request);
    ensure(ask->owned && !ask->answered);
    size_t bytes = a->body == NULL ? 0 : a->body->len;
    buf_fini(&ask->body); /* of the request */
    ask_hold_nothing(ask);
    ask->status = a->status;
    struct MHD_Response *response = ask_response(ask, a);
    ask->answered = true;
    ask->more = a->more;
    ask->broken = response == NULL || !ask_add_fields(response, a) ||
                  MHD_queue_response(ask->inner, ask->status, response) != MHD_YES;
    if (response != NULL) {
        MHD_destroy_response(response); /* the connection has its own reference */
    }
    if (a->body != NULL) {
        buf_fini(a->body);
    }
    conn_move(ask->conn, PHASE_ANSWER, bytes);
    ask_wake(ask);
    if (a->more) {
        ask_heed_client(ask);
    } else {
        ask_let_go(ask);
    }
}

static void ask_put(struct web_request *r, struct buf *data)
{
    struct ask *ask = CONTAINER(r, struct ask, request);
    ensure(ask->owned && ask->more);
    if (ask->conn != NULL) {
        bool room = ask_hold(ask, data->len);
        buf_put(&ask->out, buf_slice(data));
        if (!room || !buf_ok(data) || !buf_ok(&ask->out)) {
            conn_end(ask->conn); /* a hole in it would be worse */
        } else if (ask->conn->phase == PHASE_OWNER) {
            conn_move(ask->conn, PHASE_ANSWER, 0);
        }
        ask_wake(ask);
    }
    buf_fini(data);
}

static void ask_end(struct web_request *r)
{
    struct ask *ask = CONTAINER(r, struct ask, request);
    ensure(ask->owned && ask->more);
    ask->more = false;
    if (ask->conn != NULL) {
        ask_wake(ask);
    }
    ask_let_go(ask);
}

static const struct web_ops web_ops = {
    .room = ask_room,
    .age_ms = ask_age_ms,
    .answer = ask_answer,
    .put = ask_put,
    .end = ask_end,
};
