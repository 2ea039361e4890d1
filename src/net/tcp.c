/* tcp.c - base/stream.h over a TCP socket.
 *
 * The happy path: tcp_new(), a socket by listen.c or dial.c, tcp_start(), the owner sets its events; reads
 * come as tcp_on_read(), writes go out at once with uv_try_write() and what the kernel did not take follows
 * by uv_write().
 *
 * What can go wrong:
 *   the other end closes      what was written is sent, then on_close(DKV_OK), unless the owner says more
 *   a read or write fails     on_close(error); what was not sent is lost
 *   the owner closes          at once, or with linger: see tcp_linger()
 *   no memory for a write     the stream is closed, because a hole in it would be worse
 *
 * Every end passes through tcp_close(), and on_close fires from libuv's close callback: never inside a call
 * of the owner. */
#include "net/net_internal.h"

#include "base/mem.h"
#include "net/lowat.h"

#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/ioctl.h>

/* So many looks in a row must find that nothing has left. One would not do: if the loop has stood still, its
 * timers come before its sockets, and nothing could leave. */
#define TCP_IDLE_LOOKS 2u
#define TCP_LOOK_MS    (NET_LINGER_MS / TCP_IDLE_LOOKS)

enum tcp_state {
    TCP_STATE_NEW,       /* no owner yet */
    TCP_STATE_OPEN,      /* events flow */
    TCP_STATE_LINGERING, /* sends its rest, hears nothing but the other end's close */
    TCP_STATE_CLOSING,   /* on_close follows */
    TCP_STATES
};

static const unsigned tcp_next[TCP_STATES] = {
    [TCP_STATE_NEW] = BIT(TCP_STATE_OPEN) | BIT(TCP_STATE_CLOSING),
    [TCP_STATE_OPEN] = BIT(TCP_STATE_LINGERING) | BIT(TCP_STATE_CLOSING),
    [TCP_STATE_LINGERING] = BIT(TCP_STATE_CLOSING),
};

struct tcp {
    struct net_thing thing; /* first */
    struct stream stream;
    struct net *net;
    enum tcp_state state;
    uv_tcp_t handle;
    uv_connect_t connect;
    dkv_err err;        /* what on_close will say */
    uint32_t lowat;     /* lowat.h; 0: the kernel holds what it likes */
    struct link writes; /* that libuv has */

    /* lingering */
    struct link link; /* in net->lingering */
    uv_shutdown_t shutdown;
    uint64_t next_look_ms;
    size_t linger_left;  /* bytes to send at the last look */
    unsigned idle_looks; /* since they last became fewer */
    bool sent_end;
    bool got_end;
};

/* What the kernel did not take at once. */
struct tcp_write {
    uv_write_t req;
    struct link link; /* in writes */
    struct buf data;
    size_t bytes; /* the part of data that is still to go */
    uint64_t begun_ms;
};

static void tcp_move(struct tcp *t, enum tcp_state to)
{
    ensure(tcp_next[t->state] & BIT(to));
    t->state = to;
}

uv_tcp_t *tcp_handle(struct tcp *t)
{
    return &t->handle;
}

static struct tcp *tcp_of(struct stream *s)
{
    return CONTAINER(s, struct tcp, stream);
}

/* -1: it has no socket, which any call on it tells. */
static int tcp_fd(const struct tcp *t)
{
    int fd = -1;
    return uv_fileno((const uv_handle_t *)&t->handle, &fd) == 0 ? fd : -1;
}

static void tcp_on_closed(uv_handle_t *handle)
{
    struct tcp *t = handle->data;
    if (t->stream.events != NULL) {
        t->stream.events->on_close(&t->stream, t->err);
    }
    net_thing_gone(&t->thing);
}

/* The owner may close it to make room, and use that room in this turn; libuv hands the writes back only at
 * the turn's end. Its manual wants their bytes kept until then, but on Unix uv_close() has closed the socket,
 * and nothing reads them again. */
static void tcp_drop_unsent(struct tcp *t)
{
    for (struct link *item = t->writes.next; item != &t->writes; item = item->next) {
        buf_fini(&CONTAINER(item, struct tcp_write, link)->data);
    }
}

void tcp_close(struct tcp *t, dkv_err err)
{
    if (t->state == TCP_STATE_CLOSING) {
        return;
    }
    tcp_move(t, TCP_STATE_CLOSING);
    t->err = err;
    list_remove(&t->link);
    uv_close((uv_handle_t *)&t->handle, tcp_on_closed);
    tcp_drop_unsent(t);
}

/* A read or a write has failed with that error of libuv. */
static void tcp_break(struct tcp *t, int error)
{
    if (t->state != TCP_STATE_CLOSING) {
        t->stream.broken = net_error_text(error);
        tcp_close(t, net_error(error));
    }
}

static void tcp_stop(struct net_thing *thing)
{
    tcp_close(CONTAINER(thing, struct tcp, thing), DKV_CANCELED);
}

static void tcp_linger_check(struct tcp *t)
{
    if (t->state == TCP_STATE_LINGERING && t->sent_end && t->got_end) {
        tcp_close(t, t->err);
    }
}

static void tcp_on_shutdown(uv_shutdown_t *req, int status)
{
    struct tcp *t = req->data;
    if (status < 0) {
        tcp_close(t, t->err);
        return;
    }
    t->sent_end = true;
    tcp_linger_check(t);
}

static void tcp_on_linger_timer(uv_timer_t *timer);

static void tcp_arm_linger_timer(struct net *n)
{
    if (list_empty(&n->lingering) || uv_is_closing((uv_handle_t *)&n->linger_timer)) {
        return;
    }
    struct tcp *first = CONTAINER(n->lingering.next, struct tcp, link);
    uint64_t now = uv_now(&n->loop);
    uint64_t delay = first->next_look_ms > now ? first->next_look_ms - now : 0;
    uv_timer_start(&n->linger_timer, tcp_on_linger_timer, delay, 0);
}

/* A slow way is no reason to cut an answer off: as long as bytes leave, there is time. */
static bool tcp_goes_on(struct tcp *t)
{
    size_t left = uv_stream_get_write_queue_size((uv_stream_t *)&t->handle);
    t->idle_looks = left < t->linger_left ? 0 : t->idle_looks + 1;
    t->linger_left = left;
    return t->idle_looks < TCP_IDLE_LOOKS;
}

static void tcp_on_linger_timer(uv_timer_t *timer)
{
    struct net *n = timer->data;
    uint64_t now = uv_now(&n->loop);
    while (!list_empty(&n->lingering)) {
        struct tcp *t = CONTAINER(n->lingering.next, struct tcp, link);
        if (t->next_look_ms > now) {
            break;
        }
        if (tcp_goes_on(t)) {
            t->next_look_ms = now + TCP_LOOK_MS;
            list_remove(&t->link);
            list_push(&n->lingering, &t->link);
        } else {
            tcp_close(t, t->err);
        }
    }
    tcp_arm_linger_timer(n);
}

/* Send what is queued and the end of the stream, then wait for the other end's. Closing while bytes of the
 * other end are unread would make the kernel send a reset, which may destroy our last words on their way. */
static void tcp_linger(struct tcp *t, dkv_err err)
{
    tcp_move(t, TCP_STATE_LINGERING);
    t->err = err;
    t->shutdown.data = t;
    if (uv_shutdown(&t->shutdown, (uv_stream_t *)&t->handle, tcp_on_shutdown) < 0) {
        tcp_close(t, err);
        return;
    }
    t->next_look_ms = uv_now(&t->net->loop) + TCP_LOOK_MS;
    t->linger_left = uv_stream_get_write_queue_size((uv_stream_t *)&t->handle);
    bool first = list_empty(&t->net->lingering);
    list_push(&t->net->lingering, &t->link);
    if (first) {
        tcp_arm_linger_timer(t->net);
    }
}

/* A kernel that cannot be told holds more. */
static void tcp_set_lowat(struct tcp *t, uint32_t bytes)
{
    if (bytes != t->lowat) {
        t->lowat = bytes;
        (void)setsockopt(tcp_fd(t), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
    }
}

static void tcp_fit_lowat(struct tcp *t, const struct tcp_write *w)
{
    int held = 0; /* one that does not tell is left alone in the end */
    (void)ioctl(tcp_fd(t), SIOCOUTQNSD, &held);
    tcp_set_lowat(t, lowat_next(t->lowat, w->bytes, uv_now(&t->net->loop) - w->begun_ms, (size_t)held));
}

static void tcp_on_written(uv_write_t *req, int status)
{
    struct tcp_write *w = CONTAINER(req, struct tcp_write, req);
    struct tcp *t = w->req.handle->data;
    t->stream.unsent -= w->bytes;
    if (status == 0 && t->lowat != 0) {
        tcp_fit_lowat(t, w);
    }
    list_remove(&w->link);
    buf_fini(&w->data);
    mem_free(w);
    if (status < 0) {
        tcp_break(t, status);
    } else if (t->stream.unsent == 0 && t->state == TCP_STATE_OPEN && t->stream.events->on_drain != NULL) {
        t->stream.events->on_drain(&t->stream);
    }
}

/* 0, or an error of libuv. */
static int tcp_write_rest(struct tcp *t, struct buf *data, size_t from)
{
    struct tcp_write *w = mem_zalloc(1, sizeof *w);
    if (w == NULL) {
        return UV_ENOMEM;
    }
    w->bytes = data->len - from;
    w->begun_ms = uv_now(&t->net->loop);
    if (w->bytes < from) { /* or a few unsent bytes would keep much memory that nobody counts */
        buf_put(&w->data, slice_of(data->data + from, w->bytes));
        from = 0;
    } else {
        w->data = *data;
        *data = (struct buf){0};
    }
    if (!buf_ok(&w->data)) {
        mem_free(w);
        return UV_ENOMEM;
    }
    uv_buf_t rest = {.base = (char *)w->data.data + from, .len = w->bytes};
    int rc = uv_write(&w->req, (uv_stream_t *)&t->handle, &rest, 1, tcp_on_written);
    if (rc < 0) {
        buf_fini(&w->data);
        mem_free(w);
        return rc;
    }
    t->stream.unsent += w->bytes;
    list_push(&t->writes, &w->link);
    return 0;
}

/* The same. */
static int tcp_write_some(struct tcp *t, struct buf *data)
{
    if (!buf_ok(data)) {
        return UV_ENOMEM;
    }
    int sent = 0;
    if (t->stream.unsent == 0) {
        uv_buf_t all = {.base = (char *)data->data, .len = data->len};
        sent = uv_try_write((uv_stream_t *)&t->handle, &all, 1);
        if (sent == UV_EAGAIN) {
            sent = 0;
        }
    }
    if (sent < 0) {
        return sent;
    }
    return (size_t)sent == data->len ? 0 : tcp_write_rest(t, data, (size_t)sent);
}

static void tcp_write(struct stream *s, struct buf *data)
{
    struct tcp *t = tcp_of(s);
    if (t->state == TCP_STATE_OPEN && (data->len > 0 || !buf_ok(data))) {
        int rc = tcp_write_some(t, data);
        if (rc < 0) {
            tcp_break(t, rc);
        }
    }
    buf_reset(data);
}

static void tcp_on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    (void)suggested;
    struct tcp *t = handle->data;
    const struct stream_events *events = t->state == TCP_STATE_OPEN ? t->stream.events : NULL;
    size_t len = events == NULL || events->appetite == NULL ? SIZE_MAX : events->appetite(&t->stream);
    *out = (uv_buf_t){.base = t->net->read_bytes, .len = len < NET_READ_BYTES ? len : NET_READ_BYTES};
}

static void tcp_on_end(struct tcp *t)
{
    t->got_end = true;
    if (t->state == TCP_STATE_LINGERING) {
        tcp_linger_check(t);
    } else if (t->state == TCP_STATE_OPEN && t->stream.events->on_end != NULL &&
               t->stream.events->on_end(&t->stream)) {
        return;
    } else if (t->stream.unsent > 0) {
        tcp_linger(t, DKV_OK);
    } else {
        tcp_close(t, DKV_OK);
    }
}

static void tcp_on_read(uv_stream_t *handle, ssize_t n, const uv_buf_t *into)
{
    struct tcp *t = handle->data;
    if (n == UV_EOF) {
        tcp_on_end(t);
    } else if (n < 0 && t->state == TCP_STATE_LINGERING) {
        tcp_close(t, t->err);
    } else if (n < 0) {
        tcp_break(t, (int)n);
    } else if (n > 0 && t->state == TCP_STATE_OPEN) {
        ensure(t->stream.events != NULL);
        t->stream.events->on_data(&t->stream, slice_of(into->base, (size_t)n));
    }
}

static void tcp_pause(struct stream *s, bool paused)
{
    struct tcp *t = tcp_of(s);
    if (t->state != TCP_STATE_OPEN) {
        return;
    }
    if (paused) {
        uv_read_stop((uv_stream_t *)&t->handle);
    } else {
        /* Fails only when it reads already, which is as asked. */
        (void)uv_read_start((uv_stream_t *)&t->handle, tcp_on_alloc, tcp_on_read);
    }
}

static void tcp_close_stream(struct stream *s, bool linger)
{
    struct tcp *t = tcp_of(s);
    if (!linger) {
        tcp_close(t, DKV_CANCELED);
    } else if (t->state == TCP_STATE_OPEN) {
        tcp_pause(s, false); /* to see the other end close */
        tcp_linger(t, DKV_CANCELED);
    }
}

static uint64_t tcp_rtt_us(struct stream *s)
{
    const struct tcp *t = tcp_of(s);
    struct tcp_info info = {0};
    socklen_t len = sizeof info;
    bool known = t->state == TCP_STATE_OPEN && getsockopt(tcp_fd(t), IPPROTO_TCP, TCP_INFO, &info, &len) == 0;
    return known ? info.tcpi_rtt : 0;
}

static const struct stream_ops tcp_ops = {
    .write = tcp_write,
    .pause = tcp_pause,
    .close = tcp_close_stream,
    .rtt_us = tcp_rtt_us,
};

struct tcp *tcp_new(struct net *n)
{
    struct tcp *t = mem_zalloc(1, sizeof *t);
    if (t == NULL) {
        return NULL;
    }
    t->net = n;
    t->stream.ops = &tcp_ops;
    list_init(&t->writes);
    uv_tcp_init(&n->loop, &t->handle);
    t->handle.data = t;
    net_thing_init(n, &t->thing, tcp_stop, true);
    return t;
}

int tcp_connect(struct tcp *t, const struct sockaddr *to, uv_connect_cb cb, void *data)
{
    static const int on = 1;
    t->connect.data = data;
    int rc = uv_tcp_connect(&t->connect, &t->handle, to, cb);
    if (rc == 0) {
        (void)setsockopt(tcp_fd(t), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    }
    return rc;
}

void tcp_format_peer(const struct sockaddr *a, char *out, size_t n)
{
    char host[INET6_ADDRSTRLEN] = "?";
    if (a->sa_family == AF_INET) {
        const struct sockaddr_in *v4 = (const void *)a;
        uv_ip4_name(v4, host, sizeof host);
        snprintf(out, n, "%s:%u", host, ntohs(v4->sin_port));
    } else if (a->sa_family == AF_INET6) {
        const struct sockaddr_in6 *v6 = (const void *)a;
        uv_ip6_name(v6, host, sizeof host);
        snprintf(out, n, "[%s]:%u", host, ntohs(v6->sin6_port));
    } else {
        snprintf(out, n, "%s", host);
    }
}

void tcp_limit_stall(int fd, unsigned stall_ms)
{
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &stall_ms, sizeof stall_ms);
}

void tcp_limit_unsent(struct tcp *t)
{
    tcp_set_lowat(t, LOWAT_BYTES_MIN);
}

int tcp_start(struct tcp *t, unsigned stall_ms, unsigned probe_s, struct stream **out)
{
    struct sockaddr_storage peer = {0};
    int len = sizeof peer;
    int rc = uv_tcp_getpeername(&t->handle, (struct sockaddr *)&peer, &len);
    if (rc == 0) {
        tcp_format_peer((const struct sockaddr *)&peer, t->stream.peer, sizeof t->stream.peer);
        rc = uv_tcp_nodelay(&t->handle, 1);
    }
    if (rc == 0) {
        rc = uv_tcp_keepalive(&t->handle, 1, probe_s);
    }
    if (rc == 0) {
        tcp_limit_stall(tcp_fd(t), stall_ms);
        rc = uv_read_start((uv_stream_t *)&t->handle, tcp_on_alloc, tcp_on_read);
    }
    if (rc == 0) {
        tcp_move(t, TCP_STATE_OPEN);
        *out = &t->stream;
    }
    return rc;
}
