/* web_conn.c - connections of HTTP: their phases, and how each ends. */
#include "net/web_internal.h"

#include "base/mem.h"
#include "net/web_taken.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define WEB_CHUNK_LINE_MAX 8192u /* and all that chunks have needlessly around them */

void conn_move(struct conn *c, enum phase to, size_t bytes)
{
    if (c->phase != PHASE_OVER) {
        c->phase = to;
        c->since_ms = net_now_ms(c->web->net);
        c->bytes = bytes;
    }
}

void conn_tell(const struct conn *c, const char *status, const char *detail)
{
    char text[256];
    size_t body = strlen(detail) + strlen("{\"detail\":\"\"}");
    int n = snprintf(text, sizeof text,
                     "HTTP/1.1 %s\r\nConnection: close\r\nContent-Type: application/json\r\n"
                     "Content-Length: %zu\r\n\r\n{\"detail\":\"%s\"}",
                     status, body, detail);
    ensure(n > 0 && (size_t)n < sizeof text);
    (void)send(c->fd, text, (size_t)n, MSG_NOSIGNAL | MSG_DONTWAIT); /* not taken: little is lost */
}

void conn_end(struct conn *c)
{
    if (c->phase != PHASE_OVER) {
        conn_move(c, PHASE_OVER, 0);
        shutdown(c->fd, SHUT_RDWR);
        c->web->due = true;
    }
}

bool conn_is_stuck(const struct conn *c)
{
    return c->phase == PHASE_BODY && web_taken(c->fd) > c->known + WEB_CHUNK_LINE_MAX;
}

static void conn_free(struct conn *c)
{
    if (c->web != NULL) {
        c->web->conn_count--;
        list_remove(&c->link);
    }
    mem_free(c);
}

static void unread_on_data(struct stream *s, struct slice bytes)
{
    (void)s;
    (void)bytes;
}

static void unread_on_close(struct stream *s, dkv_err err)
{
    (void)err;
    conn_free(s->owner);
}

static const struct stream_events unread_events = {
    .on_data = unread_on_data,
    .on_close = unread_on_close,
};

/* There is something that nobody has read, or will be. */
static bool conn_is_unread(const struct conn *c)
{
    int bytes = 0;
    return c->unread || (ioctl(c->fd, FIONREAD, &bytes) == 0 && bytes > 0);
}

/* Closing while bytes are unread would make the kernel send a reset, which may destroy our last words on
 * their way: a copy of the socket lingers for a while, as tcp.c does it. False: it does not. */
static bool conn_linger(struct conn *c)
{
    struct net *n = c->web->net;
    int fd = n->stopped ? -1 : fcntl(c->fd, F_DUPFD_CLOEXEC, 0);
    struct tcp *t = fd < 0 ? NULL : tcp_new(n);
    struct stream *s = NULL;
    if (t == NULL || uv_tcp_open(tcp_handle(t), fd) != 0) {
        if (fd >= 0) {
            close(fd);
        }
        if (t != NULL) {
            tcp_close(t, DKV_CANCELED);
        }
        return false;
    }
    if (tcp_start(t, CONN_WRITE_STALL_MS, CONN_PROBE_S, &s) < 0) {
        tcp_close(t, DKV_CANCELED);
        return false;
    }
    c->phase = PHASE_OVER;
    s->owner = c;
    s->events = &unread_events;
    s->ops->close(s, true);
    return true;
}

/* The library closes the socket right after this call. */
void web_on_connection(void *cls, struct MHD_Connection *inner, void **conn,
                       enum MHD_ConnectionNotificationCode what)
{
    struct net_web *w = cls;
    struct conn *c = *conn;
    if (what == MHD_CONNECTION_NOTIFY_CLOSED) {
        *conn = NULL;
        if (c != NULL && !(w->close_cb == NULL && conn_is_unread(c) && conn_linger(c))) {
            conn_free(c);
        }
        return;
    }
    c = mem_zalloc(1, sizeof *c);
    if (c == NULL) {
        return; /* what comes over it is refused */
    }
    const union MHD_ConnectionInfo *info = /* until the next question */
        MHD_get_connection_info(inner, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    tcp_format_peer(info->client_addr, c->peer, sizeof c->peer);
    info = MHD_get_connection_info(inner, MHD_CONNECTION_INFO_CONNECTION_FD);
    c->fd = info->connect_fd;
    c->web = w;
    c->since_ms = net_now_ms(w->net);
    list_push(&w->conns, &c->link);
    w->conn_count++;
    w->sweep_ms = w->sweep_ms == UINT64_MAX ? c->since_ms : w->sweep_ms;
    *conn = c;
}
