/* uv_socket.c - one attempt to reach an endpoint, up to the end of the connection.
 *
 * Happy path: resolve the name unless it is a number; connect; writable: the core hears that it is connected;
 * readable: it gets the bytes. The sockets are our own and libuv only watches them, because its streams write
 * in a way that raises SIGPIPE.
 *
 * What can go wrong: a name has several addresses, and they are tried one after the other, after each
 * failure from a later one on, for the first may be silent; the connection breaks: the core is told once, and
 * the socket closes by itself; the core hangs up: the socket belongs to nobody any more, and its late
 * callbacks only end it. */
#include "client/uv_internal.h"

#include "base/mem.h"
#include "client/uv_lookup.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

struct client_socket {
    struct client *client;
    int conn; /* of the core; below 0: nobody's any more */
    bool connected;
    bool closing; /* of poll */
    int fd;       /* watched by poll; below 0: there is none */
    uv_poll_t poll;
    struct lookup *lookup;  /* under way; NULL: none */
    struct addrinfo *found; /* owned */
    unsigned addresses;     /* in it, */
    unsigned tried;         /* of them, */
    unsigned first;         /* from this one on, round about */
    int err;                /* why the last one failed */
    struct buf unsent;      /* from there on: */
    size_t sent;
};

static void socket_free(struct client_socket *s)
{
    struct client *c = s->client;
    uv_freeaddrinfo(s->found);
    buf_fini(&s->unsent);
    mem_free(s);
    client_release(c);
}

static void socket_on_closed(uv_handle_t *handle);

static void socket_close(struct client_socket *s)
{
    uv_close((uv_handle_t *)&s->poll, socket_on_closed);
    close(s->fd); /* nobody waits for it any more */
    s->fd = -1;
    s->closing = true;
}

/* The kernel would go on sending it, and take a narrow link from the next copy. */
static void socket_discard_long_rest(const struct client_socket *s)
{
    static const struct linger reset = {.l_onoff = 1, .l_linger = 0};
    if (socket_undelivered(s) > SHORT_BYTES) {
        setsockopt(s->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    }
}

void socket_drop(struct client_socket *s)
{
    s->client->sockets[s->conn] = NULL;
    s->conn = -1;
    if (s->lookup != NULL) {
        lookup_cancel(s->lookup);
    }
    if (s->fd >= 0) {
        socket_discard_long_rest(s);
        socket_close(s);
    } else if (!s->closing) {
        socket_free(s);
    }
}

static void socket_broken(struct client_socket *s, const char *why)
{
    struct client *c = s->client;
    unsigned conn = (unsigned)s->conn;
    socket_drop(s);
    client_touch(c);
    client_core_on_closed(&c->core, conn, why, client_now_ms());
}

/* ---- a connection ------------------------------------------------------------------------------------- */

static void socket_on_event(uv_poll_t *poll, int status, int events);

static void socket_watch(struct client_socket *s)
{
    int events = !s->connected ? UV_WRITABLE : s->unsent.len > 0 ? UV_READABLE | UV_WRITABLE : UV_READABLE;
    int err = uv_poll_start(&s->poll, events, socket_on_event);
    ensure(err == 0); /* it fails only for a handle that is closing */
}

/* The kernel takes what it can of data. Returns how much, or an error of libuv. */
static ssize_t socket_write(const struct client_socket *s, struct slice data)
{
    size_t done = 0;
    while (done < data.len) {
        ssize_t n = send(s->fd, data.data + done, data.len - done, MSG_NOSIGNAL);
        if (n >= 0) {
            done += (size_t)n;
        } else if (errno == EAGAIN) {
            break;
        } else if (errno != EINTR) {
            return uv_translate_sys_error(errno);
        }
    }
    return (ssize_t)done;
}

void socket_send(struct client_socket *s, struct buf *data)
{
    if (s->unsent.len > 0) {
        buf_put(&s->unsent, buf_slice(data));
        buf_reset(data);
        if (!buf_ok(&s->unsent)) {
            socket_broken(s, err_text(DKV_NO_MEMORY));
        }
        return;
    }
    ssize_t n = socket_write(s, buf_slice(data));
    if (n < 0) {
        socket_broken(s, uv_strerror((int)n));
    } else if ((size_t)n < data->len) {
        s->unsent = *data;
        s->sent = (size_t)n;
        *data = (struct buf){0};
        socket_watch(s);
    } else {
        buf_reset(data);
    }
}

size_t socket_undelivered(const struct client_socket *s)
{
    int in_kernel = 0;
    if (s->connected && ioctl(s->fd, TIOCOUTQ, &in_kernel) < 0) {
        in_kernel = 0; /* what it has taken counts as delivered */
    }
    return (size_t)in_kernel + (s->unsent.len > 0 ? s->unsent.len - s->sent : 0);
}

/* The kernel takes more. False: the connection broke. */
static bool socket_go_on(struct client_socket *s)
{
    ssize_t n = socket_write(s, slice_of(s->unsent.data + s->sent, s->unsent.len - s->sent));
    if (n < 0) {
        socket_broken(s, uv_strerror((int)n));
        return false;
    }
    s->sent += (size_t)n;
    if (s->sent == s->unsent.len) {
        buf_fini(&s->unsent);
        socket_watch(s);
    }
    return true;
}

/* False: there is nothing more to read now, or ever. */
static bool socket_read(struct client_socket *s)
{
    struct client *c = s->client;
    ssize_t n = recv(s->fd, c->read, sizeof c->read, 0);
    if (n > 0) {
        client_touch(c);
        c->hearing = true;
        client_core_on_bytes(&c->core, (unsigned)s->conn, slice_of(c->read, (size_t)n), client_now_ms());
        c->hearing = false;
        return s->conn >= 0;
    }
    if (n == 0) {
        socket_broken(s, "connection closed");
    } else if (errno != EAGAIN && errno != EINTR) {
        socket_broken(s, uv_strerror(uv_translate_sys_error(errno)));
    }
    return false;
}

/* No more than has come by now, or a peer that floods would keep every deadline from being looked at. */
void socket_catch_up(struct client_socket *s)
{
    int waiting = 0;
    if (s->connected && ioctl(s->fd, FIONREAD, &waiting) < 0) {
        waiting = 0;
    }
    size_t reads = (size_t)waiting / CLIENT_READ_BYTES + 2; /* the rest of it, and the end */
    while (s->connected && reads-- > 0 && socket_read(s)) {
    }
}

/* ---- its beginning ------------------------------------------------------------------------------------ */

/* Not as 0, 1 or 2: what a program without standard output prints would go to the node. */
static int socket_make(int family)
{
    int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || fd > STDERR_FILENO) {
        return fd;
    }
    int moved = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    close(fd); /* it succeeds, and leaves errno alone */
    return moved;
}

/* Returns 0, or an error of libuv, and then there is no socket. */
static int socket_connect(struct client_socket *s, const struct sockaddr *to, socklen_t len)
{
    static const int on = 1;
    int fd = socket_make(to->sa_family);
    if (fd < 0) {
        return uv_translate_sys_error(errno);
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on); /* it may get the port of a node that is down */
    int err = connect(fd, to, len) == 0 || errno == EINPROGRESS ? 0 : uv_translate_sys_error(errno);
    if (err == 0) {
        err = uv_poll_init_socket(s->client->loop, &s->poll, fd);
    }
    if (err < 0) {
        close(fd);
        return err;
    }
    s->poll.data = s;
    s->fd = fd;
    socket_watch(s);
    return 0;
}

static void socket_try_next(struct client_socket *s)
{
    while (s->tried < s->addresses) {
        const struct addrinfo *to = s->found;
        for (unsigned i = (s->first + s->tried++) % s->addresses; i > 0; i--) {
            to = to->ai_next;
        }
        s->err = socket_connect(s, to->ai_addr, to->ai_addrlen);
        if (s->err == 0) {
            return;
        }
    }
    socket_broken(s, uv_strerror(s->err));
}

static void socket_on_closed(uv_handle_t *handle)
{
    struct client_socket *s = handle->data;
    s->closing = false;
    if (s->conn >= 0) {
        socket_try_next(s); /* that address failed, and there may be others */
    } else {
        socket_free(s);
    }
}

static void socket_on_connected(struct client_socket *s, int status)
{
    int err = 0;
    socklen_t len = sizeof err;
    getsockopt(s->fd, SOL_SOCKET, SO_ERROR, &err, &len);
    s->err = err != 0 ? uv_translate_sys_error(err) : status;
    if (s->err < 0) {
        socket_close(s);
        return;
    }
    s->connected = true;
    socket_watch(s);
    client_touch(s->client);
    client_core_on_connected(&s->client->core, (unsigned)s->conn, client_now_ms());
}

static void socket_on_event(uv_poll_t *poll, int status, int events)
{
    struct client_socket *s = poll->data;
    if (!s->connected) {
        socket_on_connected(s, status);
    } else if (status < 0) { /* there is an error to be read, behind what came before it */
        while (socket_read(s)) {
        }
        if (s->conn >= 0) {
            socket_broken(s, "connection lost");
        }
    } else if ((events & UV_WRITABLE) == 0 || socket_go_on(s)) {
        if ((events & UV_READABLE) != 0) {
            socket_read(s);
        }
    }
}

static void socket_on_found(void *ctx, struct addrinfo *found, const char *why)
{
    struct client_socket *s = ctx;
    s->lookup = NULL;
    if (found == NULL) {
        socket_broken(s, why);
        return;
    }
    s->found = found;
    for (s->addresses = 0; found != NULL; found = found->ai_next) {
        s->addresses++;
    }
    client_touch(s->client);
    if (client_core_on_resolved(&s->client->core, (unsigned)s->conn, client_now_ms())) {
        socket_try_next(s);
    }
}

static void socket_resolve(struct client_socket *s, const struct address *to)
{
    const char *why = NULL;
    client_core_on_resolving(&s->client->core, (unsigned)s->conn);
    s->lookup = lookup_start(s->client->loop, to, socket_on_found, s, &why);
    if (s->lookup == NULL) {
        socket_broken(s, why);
    }
}

void socket_open(struct client *c, unsigned conn, const struct address *to)
{
    struct client_socket *s = mem_zalloc(1, sizeof *s);
    if (s == NULL) {
        client_core_on_closed(&c->core, conn, err_text(DKV_NO_MEMORY), client_now_ms());
        client_touch(c);
        return;
    }
    s->client = c;
    s->conn = (int)conn;
    s->first = c->core.endpoints[c->core.conns[conn].endpoint].failures;
    s->fd = -1;
    c->sockets[conn] = s;
    c->handles++;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
    int err = 0;
    if (uv_ip4_addr(to->host, to->port, &v4) == 0) {
        err = socket_connect(s, (const struct sockaddr *)&v4, sizeof v4);
    } else if (uv_ip6_addr(to->host, to->port, &v6) == 0) {
        err = socket_connect(s, (const struct sockaddr *)&v6, sizeof v6);
    } else {
        socket_resolve(s, to);
    }
    if (err < 0) {
        socket_broken(s, uv_strerror(err));
    }
}
