/* bench_raw.c - requests of a load over connections of its own, in the protocols of bench_wire.h.
 *
 * Happy path: connect; greet; the answer to that means that requests may go. What is asked for in one turn of
 * the loop leaves a connection in one piece, before the loop waits; what comes is cut into answers, which
 * belong to the slots in the order in which they asked.
 *
 * What can go wrong: the first attempt to connect fails, then that is told, and it is the end. Later a
 * connection that breaks, or that owes answers and is silent for --timeout, fails what is in flight on it and
 * is made anew a moment later; what is asked for meanwhile waits for it. */
#include "base/mem.h"
#include "dkvctl/bench.h"
#include "dkvctl/bench_wire.h"
#include "dkvctl/ctl.h"
#include "dkvctl/session.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define RAW_READ_BYTES 65536u
#define RAW_TICK_MS    100u

/* Of an answer that is not whole yet, with its head. */
#define RAW_IN_BYTES_MAX (REPLY_BYTES_MAX + 2 * RAW_READ_BYTES)

enum raw_state { RAW_DOWN, RAW_CONNECTING, RAW_GREETING, RAW_UP, RAW_CLOSING };

struct raw;

struct raw_conn {
    struct raw *road;
    const struct raw_place *to;
    enum raw_state state;
    bool is_told; /* what became of the first attempt */
    int fd;
    uv_poll_t poll;
    struct link flying; /* slots, in the order in which they asked */
    struct link ready;  /* among those that have something to send */
    struct buf out;     /* from there on: */
    size_t sent;
    bool is_behind;        /* the kernel did not take all of it */
    struct buf in;         /* the beginning of an answer */
    uint64_t silent_since; /* us; 0: it was heard of, or owes nothing */
};

struct raw_place {
    struct sockaddr_storage address;
    socklen_t len; /* 0: there is no such host */
};

struct raw {
    struct bench *bench;
    struct raw_place places[2 * NODES_MAX];
    struct raw_conn *conns;
    uint64_t open; /* handles */
    struct link ready;
    uv_prepare_t prepare;
    uv_timer_t tick;
    char read[RAW_READ_BYTES];
};

static struct wire_ask raw_ask(const struct bench *b, const struct bench_slot *s)
{
    return (struct wire_ask){.writes = s->writes,
                             .key = bench_key(s),
                             .value = s->value,
                             .replicas = (uint32_t)b->replicas,
                             .is_stale = b->ctl->consistency == READ_STALE};
}

/* ---- the end of a connection -------------------------------------------------------------------------- */

static void raw_on_closed(uv_handle_t *handle)
{
    struct raw_conn *c = handle->data;
    c->state = RAW_DOWN;
    c->road->open--;
}

static void raw_close_socket(struct raw_conn *c)
{
    uv_close((uv_handle_t *)&c->poll, raw_on_closed);
    close(c->fd);
    c->state = RAW_CLOSING;
}

/* Tell everybody who waits for it. They may ask again at once, which waits for the next connection. */
static void raw_break(struct raw_conn *c, const char *why)
{
    struct bench *b = c->road->bench;
    struct link lost;
    struct reply rep = {.err = DKV_UNAVAILABLE, .detail = slice_str(why)};
    bool was_up = c->state == RAW_UP;
    if (c->state != RAW_DOWN) {
        raw_close_socket(c);
    }
    buf_reset(&c->out);
    buf_reset(&c->in);
    c->sent = 0;
    c->is_behind = false;
    c->silent_since = 0;
    list_detach(&c->flying, &lost);
    if (!c->is_told) {
        c->is_told = true;
        bench_on_connected(b, &rep);
    }
    for (struct link *l = list_pop(&lost); l != NULL; l = list_pop(&lost)) {
        struct bench_slot *s = CONTAINER(l, struct bench_slot, link);
        rep.err = was_up && s->writes ? DKV_UNKNOWN : DKV_UNAVAILABLE;
        bench_on_answer(b, s, &rep);
    }
}

/* ---- sending ------------------------------------------------------------------------------------------ */

static void raw_on_event(uv_poll_t *poll, int status, int events);

static void raw_watch(struct raw_conn *c, int events)
{
    int err = uv_poll_start(&c->poll, events, raw_on_event);
    ensure(err == 0); /* it fails only for a handle that is closing */
}

/* The kernel takes what it can. */
static void raw_flush(struct raw_conn *c)
{
    if (c->state != RAW_UP || c->out.len == 0) {
        return;
    }
    ssize_t n = send(c->fd, c->out.data + c->sent, c->out.len - c->sent, MSG_NOSIGNAL);
    if (!buf_ok(&c->out) || (n < 0 && errno != EAGAIN && errno != EINTR)) {
        raw_break(c, buf_ok(&c->out) ? strerror(errno) : err_text(DKV_NO_MEMORY));
        return;
    }
    c->sent += n > 0 ? (size_t)n : 0;
    bool is_behind = c->sent < c->out.len;
    if (c->sent >= c->out.len / 2) { /* with a long pipeline it never has taken all */
        buf_consume(&c->out, c->sent);
        c->sent = 0;
    }
    if (is_behind != c->is_behind) {
        raw_watch(c, is_behind ? UV_READABLE | UV_WRITABLE : UV_READABLE);
        c->is_behind = is_behind;
    }
}

static void raw_on_prepare(uv_prepare_t *prepare)
{
    struct raw *road = CONTAINER(prepare, struct raw, prepare);
    struct link ready;
    list_detach(&road->ready, &ready);
    for (struct link *l = list_pop(&ready); l != NULL; l = list_pop(&ready)) {
        raw_flush(CONTAINER(l, struct raw_conn, ready));
    }
}

static void raw_send(struct bench *b, struct bench_slot *s)
{
    struct raw *road = b->road;
    struct raw_conn *c = &road->conns[s->conn];
    struct wire_ask ask = raw_ask(b, s);
    b->wire->ask(&c->out, &ask);
    list_push(&c->flying, &s->link);
    if (c->ready.next == NULL) {
        list_push(&road->ready, &c->ready);
    }
}

/* ---- answers ------------------------------------------------------------------------------------------ */

/* The answer to the greeting. False: it is not whole, or none that lets requests go. */
static bool raw_take_greeting(struct raw_conn *c, struct slice in, size_t *len)
{
    struct bench *b = c->road->bench;
    struct reply rep = {0};
    rep.err = b->wire->take(in, &(struct wire_ask){0}, len, &rep.detail);
    if (rep.err == DKV_MORE) {
        return false;
    }
    if (rep.err != DKV_OK) {
        char why[200];
        snprintf(why, sizeof why, "%.*s", (int)rep.detail.len, (const char *)rep.detail.data);
        raw_break(c, *len == 0 ? "it speaks another protocol" : why);
        return false;
    }
    c->state = RAW_UP;
    if (!c->is_told) {
        c->is_told = true;
        bench_on_connected(b, &rep);
    }
    raw_flush(c);
    return c->state == RAW_UP;
}

/* Cut bytes into answers. Returns how many were used. */
static size_t raw_take(struct raw_conn *c, struct slice in)
{
    struct bench *b = c->road->bench;
    size_t used = 0;
    size_t len = 0;
    if (c->state == RAW_GREETING) {
        used = raw_take_greeting(c, in, &len) ? len : 0;
    }
    while (c->state == RAW_UP && used < in.len) {
        if (list_empty(&c->flying)) {
            raw_break(c, "an answer to nothing");
            break;
        }
        struct bench_slot *s = CONTAINER(c->flying.next, struct bench_slot, link);
        struct wire_ask ask = raw_ask(b, s);
        struct reply rep = {0};
        rep.err = b->wire->take(slice_of(in.data + used, in.len - used), &ask, &len, &rep.detail);
        if (rep.err == DKV_MORE) {
            break;
        }
        if (len == 0) {
            raw_break(c, "it speaks another protocol");
            break;
        }
        used += len;
        list_remove(&s->link);
        bench_on_answer(b, s, &rep);
    }
    return used;
}

static void raw_on_bytes(struct raw_conn *c, struct slice got)
{
    bool had_more = c->in.len > 0;
    c->silent_since = 0;
    if (had_more) {
        buf_put(&c->in, got);
        got = buf_slice(&c->in);
    }
    size_t used = raw_take(c, got);
    if (c->state != RAW_UP && c->state != RAW_GREETING) {
        return; /* it broke, and its bytes are gone */
    }
    if (had_more) {
        buf_consume(&c->in, used);
    } else if (used < got.len) {
        buf_put(&c->in, slice_of(got.data + used, got.len - used));
    }
    if (!buf_ok(&c->in)) {
        raw_break(c, err_text(DKV_NO_MEMORY));
    } else if (c->in.len > RAW_IN_BYTES_MAX) {
        raw_break(c, "an answer without end");
    }
}

/* ---- the beginning of a connection -------------------------------------------------------------------- */

static void raw_on_connected(struct raw_conn *c)
{
    struct bench *b = c->road->bench;
    struct buf hello = {0};
    int err = 0;
    socklen_t len = sizeof err;
    getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &err, &len);
    if (err != 0) {
        raw_break(c, strerror(err));
        return;
    }
    b->wire->greet(&hello, b->ctl->consistency == READ_STALE);
    bool is_sent = buf_ok(&hello) && send(c->fd, hello.data, hello.len, MSG_NOSIGNAL) == (ssize_t)hello.len;
    buf_fini(&hello);
    if (!is_sent) {
        raw_break(c, "connection lost");
        return;
    }
    c->state = RAW_GREETING;
    raw_watch(c, UV_READABLE);
}

static void raw_on_event(uv_poll_t *poll, int status, int events)
{
    struct raw_conn *c = poll->data;
    struct raw *road = c->road;
    if (c->state == RAW_CONNECTING) {
        raw_on_connected(c);
        return;
    }
    if ((events & UV_WRITABLE) != 0) {
        raw_flush(c);
    }
    if (c->state != RAW_UP && c->state != RAW_GREETING) {
        return;
    }
    ssize_t n = recv(c->fd, road->read, sizeof road->read, 0);
    if (n > 0) {
        raw_on_bytes(c, slice_of(road->read, (size_t)n));
    } else if (n == 0 || status < 0 || (errno != EAGAIN && errno != EINTR)) {
        raw_break(c, n < 0 ? strerror(errno) : "connection closed");
    }
}

static void raw_dial(struct raw_conn *c)
{
    static const int on = 1;
    if (c->to->len == 0) {
        raw_break(c, "there is no such host");
        return;
    }
    c->fd = socket(c->to->address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (c->fd < 0) {
        raw_break(c, strerror(errno));
        return;
    }
    int err = uv_poll_init_socket(c->road->bench->loop, &c->poll, c->fd);
    ensure(err == 0); /* it fails only for what cannot be polled */
    c->poll.data = c;
    c->road->open++;
    c->state = RAW_CONNECTING;
    setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(c->fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on); /* as in client/uv_socket.c */
    if (connect(c->fd, (const struct sockaddr *)&c->to->address, c->to->len) != 0 && errno != EINPROGRESS) {
        raw_break(c, strerror(errno));
        return;
    }
    raw_watch(c, UV_WRITABLE);
}

/* A connection that is down is made again; one that owes an answer has a limited time. */
static void raw_on_tick(uv_timer_t *tick)
{
    struct raw *road = CONTAINER(tick, struct raw, tick);
    struct bench *b = road->bench;
    uint64_t now_us = session_now_us();
    for (uint64_t i = 0; i < b->clients; i++) {
        struct raw_conn *c = &road->conns[i];
        bool owes = c->state == RAW_CONNECTING || c->state == RAW_GREETING || !list_empty(&c->flying);
        if (c->state == RAW_DOWN) {
            raw_dial(c);
        } else if (!owes || c->state == RAW_CLOSING) {
            c->silent_since = 0;
        } else if (c->silent_since == 0) {
            c->silent_since = now_us;
        } else if (now_us - c->silent_since >= b->ctl->timeout_ms * 1000) {
            raw_break(c, "no answer in time");
        }
    }
}

/* ---- all of them -------------------------------------------------------------------------------------- */

static void raw_find(struct bench *b, const struct address *at, struct raw_place *out)
{
    uv_getaddrinfo_t found;
    char port[8];
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    snprintf(port, sizeof port, "%u", (unsigned)at->port);
    if (uv_getaddrinfo(b->loop, &found, NULL, at->host, port, &hints) == 0) {
        memcpy(&out->address, found.addrinfo->ai_addr, found.addrinfo->ai_addrlen);
        out->len = found.addrinfo->ai_addrlen;
        uv_freeaddrinfo(found.addrinfo);
    }
}

static bool raw_open(struct bench *b)
{
    struct raw *road = mem_zalloc(1, sizeof *road);
    b->road = road;
    if (road == NULL) {
        return false;
    }
    road->bench = b;
    list_init(&road->ready);
    uv_prepare_init(b->loop, &road->prepare);
    uv_prepare_start(&road->prepare, raw_on_prepare);
    uv_timer_init(b->loop, &road->tick);
    ensure(b->endpoint_count > 0);
    road->conns = mem_zalloc(b->clients, sizeof road->conns[0]);
    if (road->conns == NULL) {
        return false;
    }
    for (size_t i = 0; i < b->endpoint_count; i++) {
        raw_find(b, &b->endpoints[i], &road->places[i]);
    }
    for (uint64_t i = 0; i < b->clients; i++) {
        struct raw_conn *c = &road->conns[i];
        c->road = road;
        c->to = &road->places[i % b->endpoint_count];
        list_init(&c->flying);
        raw_dial(c);
    }
    uv_timer_start(&road->tick, raw_on_tick, RAW_TICK_MS, RAW_TICK_MS);
    return true;
}

static void raw_close(struct bench *b)
{
    struct raw *road = b->road;
    if (road == NULL) {
        return;
    }
    for (uint64_t i = 0; road->conns != NULL && i < b->clients; i++) {
        if (road->conns[i].state != RAW_DOWN && road->conns[i].state != RAW_CLOSING) {
            raw_close_socket(&road->conns[i]);
        }
    }
    uv_close((uv_handle_t *)&road->prepare, NULL);
    uv_close((uv_handle_t *)&road->tick, NULL);
    do {
        uv_run(b->loop, UV_RUN_NOWAIT);
    } while (road->open > 0);
    for (uint64_t i = 0; road->conns != NULL && i < b->clients; i++) {
        buf_fini(&road->conns[i].out);
        buf_fini(&road->conns[i].in);
    }
    mem_free(road->conns);
    mem_free(road);
}

const struct bench_transport bench_raw = {.open = raw_open, .send = raw_send, .close = raw_close};
