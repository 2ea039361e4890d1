/* web.c - the port for HTTP: base/web.h over libmicrohttpd.
 *
 * The library has neither a thread nor a listening socket of its own: listen.c accepts, and the library's
 * epoll descriptor is watched by the loop like a socket. What came is read when the loop finds it, and what
 * was answered leaves at the end of the turn.
 *
 * What can go wrong: too many connections: the new one is closed. A head, a body or a reader that is too
 * slow: web_sweep() ends the connection. web_ask.c tells of requests, web_conn.c of connections. */
#include "net/web_internal.h"

#include "base/clock.h"
#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "net/web_head.h"

#include <limits.h>
#include <sys/epoll.h>
#include <unistd.h>

#define WEB_POOL_BYTES   (32u << 10) /* of a connection, for the head it reads and the one it writes */
#define WEB_LOOK_MS      1000u
#define WEB_BYTES_PER_MS 8u /* an answer leaves no slower, but for its first minute */
#define WEB_ROUNDS_MAX   8  /* then the loop looks at the rest of the world */
#define WEB_EMPTY_MAX    4  /* so many rounds without a call are enough for all that is to be done */
#define WEB_PAUSE_MS     20u

static void web_note_full(struct net_web *w)
{
    if (log_is_due(&w->full_ms, net_now_ms(w->net))) {
        log_warn("event=conns_limit iface=http conns=%u max_conns=%u", w->conn_count, w->conns_max);
    }
}

static void web_on_socket(void *ctx, int fd)
{
    struct net_web *w = ctx;
    struct sockaddr_storage peer = {0};
    socklen_t len = sizeof peer;
    if (w->conn_count >= w->conns_max) {
        web_note_full(w);
        close(fd);
    } else if (getpeername(fd, (struct sockaddr *)&peer, &len) != 0) {
        close(fd); /* a caller that has gone already */
    } else {
        (void)MHD_add_connection(w->daemon, fd, (const struct sockaddr *)&peer, len); /* takes fd */
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

static bool web_has_more(struct net_web *w)
{
    MHD_UNSIGNED_LONG_LONG wait_ms = 0;
    return MHD_get_timeout(w->daemon, &wait_ms) == MHD_YES && wait_ms == 0;
}

static bool web_has_waiting(const struct net_web *w)
{
    return !list_empty(&w->whole) || !list_empty(&w->tiny);
}

static void web_begin_work(struct net_web *w)
{
    w->until_us = clock_us() + WEB_TURN_MS * UINT64_C(1000);
}

bool web_is_late(const struct net_web *w)
{
    return clock_us() >= w->until_us;
}

static void web_run(struct net_web *w)
{
    for (int i = 0; w->due && i < WEB_ROUNDS_MAX && (i == 0 || !web_is_late(w)); i++) {
        w->due = false;
        w->empty++;
        (void)MHD_run(w->daemon); /* fails when the daemon has ended, or for want of memory in the kernel */
        bool more = web_has_more(w);
        w->due = w->due || (more && w->empty < WEB_EMPTY_MAX);
        w->again_ms = more && !w->due ? net_now_ms(w->net) + WEB_PAUSE_MS : UINT64_MAX;
    }
}

/* A chunk may begin with a line of any length. When it fills the library's buffer, the library reads nothing
 * more, waits for its end, and says that it has something to do as long as the connection lasts. */
static void web_end_stuck(struct net_web *w)
{
    for (struct link *item = w->conns.next; item != &w->conns; item = item->next) {
        struct conn *c = CONTAINER(item, struct conn, link);
        if (conn_is_stuck(c)) {
            conn_tell(c, "400 Bad Request", "a chunk begins with too long a line");
            conn_end(c);
        }
    }
}

static void web_on_readable(uv_poll_t *poll, int status, int events)
{
    struct net_web *w = poll->data;
    (void)status;
    (void)events;
    w->due = true;
    web_begin_work(w);
    web_run(w);
}

/* How long the connection may stay as it is. */
static uint64_t conn_patience(const struct conn *c)
{
    switch (c->phase) {
    case PHASE_HEAD:
        return c->kept ? WEB_IDLE_MS : CONN_FIRST_BYTE_MS;
    case PHASE_BODY:
        return CONN_MESSAGE_MS + c->bytes;
    case PHASE_ANSWER:
        return CONN_WRITE_STALL_MS + c->bytes / WEB_BYTES_PER_MS;
    case PHASE_OWNER:
    case PHASE_OVER:
        break;
    }
    return UINT64_MAX;
}

/* By as much as this is late the loop has not been reading: no client is to blame for that. */
static void web_sweep(struct net_web *w, uint64_t now_ms)
{
    for (struct link *item = w->conns.next; item != &w->conns; item = item->next) {
        struct conn *c = CONTAINER(item, struct conn, link);
        c->since_ms = deadline_earlier(c->since_ms + (now_ms - w->sweep_ms), now_ms);
        if (now_ms - c->since_ms < conn_patience(c) / w->hurry) {
            continue;
        }
        if (c->phase == PHASE_BODY || (c->phase == PHASE_HEAD && !c->kept)) {
            conn_tell(c, "408 Request Timeout", "the request did not come in time");
        }
        conn_end(c);
    }
    web_miss_clients(w);
    w->sweep_ms = list_empty(&w->conns) ? UINT64_MAX : now_ms + (WEB_LOOK_MS + w->hurry - 1) / w->hurry;
}

void net_web_turn(struct net_web *w)
{
    uint64_t now_ms = net_now_ms(w->net);
    if (w->close_cb != NULL) {
        return;
    }
    if (now_ms >= w->sweep_ms) {
        web_sweep(w, now_ms);
    }
    if (now_ms >= w->again_ms) {
        w->due = true;
        web_end_stuck(w);
    }
    if (w->due || web_has_waiting(w)) {
        web_begin_work(w);
        web_hand_over(w);
        web_run(w);
    }
    w->handed = 0;
}

uint64_t net_web_deadline(const struct net_web *w)
{
    return w->due || web_has_waiting(w) ? 0 : deadline_earlier(w->again_ms, w->sweep_ms);
}

bool net_web_is_idle(const struct net_web *w)
{
    for (struct link *item = w->conns.next; item != &w->conns; item = item->next) {
        enum phase phase = CONTAINER(item, struct conn, link)->phase;
        if (phase == PHASE_OWNER || phase == PHASE_ANSWER) {
            return false;
        }
    }
    return true;
}

void net_web_set_conns_max(struct net_web *w, uint32_t max)
{
    w->conns_max = max;
}

/* ---- beginning and end -------------------------------------------------------------------------------- */

static void web_on_closed(uv_handle_t *handle)
{
    struct net_web *w = handle->data;
    net_thing_gone(&w->thing);
}

void web_finish(struct net_web *w)
{
    struct link *item;
    void (*cb)(void *ctx) = w->close_cb;
    void *ctx = w->close_ctx;
    uv_close((uv_handle_t *)&w->poll, web_on_closed);
    MHD_stop_daemon(w->daemon);
    w->daemon = NULL;
    close(w->hang_ups);
    while ((item = list_pop(&w->conns)) != NULL) {
        CONTAINER(item, struct conn, link)->web = NULL; /* it lingers */
    }
    net_thing_drop(&w->thing);
    cb(ctx);
}

/* net_stop() before net_web_close() returned: only the loop's part. */
static void web_stop(struct net_thing *thing)
{
    struct net_web *w = CONTAINER(thing, struct net_web, thing);
    if (!uv_is_closing((uv_handle_t *)&w->poll)) {
        uv_close((uv_handle_t *)&w->poll, web_on_closed);
    }
}

static size_t web_keep_escapes(void *cls, struct MHD_Connection *inner, char *text)
{
    (void)cls;
    (void)inner;
    return strlen(text);
}

static struct MHD_Daemon *web_start(struct net_web *w)
{
    const unsigned flags = MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME;
    return MHD_start_daemon(flags, 0, NULL, NULL, web_on_part, w, MHD_OPTION_CONNECTION_LIMIT, UINT_MAX,
                            MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)WEB_POOL_BYTES,
                            MHD_OPTION_NOTIFY_CONNECTION, web_on_connection, w, MHD_OPTION_NOTIFY_COMPLETED,
                            web_on_completed, w, MHD_OPTION_URI_LOG_CALLBACK, web_on_target, w,
                            MHD_OPTION_UNESCAPE_CALLBACK, web_keep_escapes, w, MHD_OPTION_STRICT_FOR_CLIENT,
                            (int)web_library_is_strict(), MHD_OPTION_END);
}

dkv_err net_web_open(struct net *n, const struct address *at, const struct web_events *events, void *ctx,
                     struct net_web **out)
{
    ensure(!n->stopped);
    struct net_web *w = mem_zalloc(1, sizeof *w);
    if (w == NULL) {
        return DKV_NO_MEMORY;
    }
    *w = (struct net_web){.net = n,
                          .events = events,
                          .ctx = ctx,
                          .conns_max = CONNS_MAX,
                          .sweep_ms = UINT64_MAX,
                          .again_ms = UINT64_MAX,
                          .hurry = 1};
    list_init(&w->conns);
    list_init(&w->whole);
    list_init(&w->tiny);
    dkv_err err = net_listen_sockets(n, at, web_on_socket, w, &w->listener);
    if (err != DKV_OK) {
        mem_free(w);
        return err;
    }
    w->hang_ups = epoll_create1(EPOLL_CLOEXEC);
    w->daemon = w->hang_ups < 0 ? NULL : web_start(w);
    const union MHD_DaemonInfo *epoll =
        w->daemon == NULL ? NULL : MHD_get_daemon_info(w->daemon, MHD_DAEMON_INFO_EPOLL_FD);
    if (epoll == NULL || uv_poll_init(&n->loop, &w->poll, epoll->epoll_fd) != 0) {
        log_error("event=listen_failed host=%s port=%u reason=\"libmicrohttpd or epoll does not start\"",
                  at->host, at->port);
        net_listener_close(w->listener);
        MHD_stop_daemon(w->daemon); /* NULL is fine */
        if (w->hang_ups >= 0) {
            close(w->hang_ups);
        }
        mem_free(w);
        return DKV_NO_MEMORY;
    }
    w->poll.data = w;
    net_thing_init(n, &w->thing, web_stop, false);
    int rc = uv_poll_start(&w->poll, UV_READABLE, web_on_readable);
    ensure(rc == 0);
    *out = w;
    return DKV_OK;
}

void net_web_close(struct net_web *w, void (*cb)(void *ctx), void *ctx)
{
    web_send_away(w);
    w->close_cb = cb;
    w->close_ctx = ctx;
    net_listener_close(w->listener);
    if (w->owned == 0) {
        web_finish(w);
    }
}
