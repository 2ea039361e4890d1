/* dial.c - connecting.
 *
 * The happy path: a numeric address is used as it is, a name goes to the pool (lookup_on_done); each address
 * is tried in turn (dial_next); the first that connects is handed over (dial_on_connect).
 *
 * What can go wrong: no such name, no address answers, no memory: the callback gets no stream, why, and
 * whether every address refused. net_stop(): it gets none either, and a lookup goes on without its dial. The
 * callback always fires from the loop: a failure within net_dial() itself is left to the timer.
 *
 * The time limit is for each address, or one that is silent would hide those behind it for good. A lookup has
 * the resolver's own limits: nothing can stop a thread that waits for a name server. */
#include "net/net_internal.h"

#include "base/mem.h"

#include <netdb.h>
#include <stdio.h>

struct lookup {
    struct net_thing thing; /* first */
    struct net_dial *dial;  /* NULL: it was stopped */
    uv_getaddrinfo_t req;
};

struct net_dial {
    struct net_thing thing; /* first */
    struct net *net;
    net_dial_cb cb; /* NULL: it was called */
    void *ctx;
    uint64_t timeout_ms;
    uv_timer_t timer;
    struct lookup *lookup;       /* in the pool; NULL: none */
    struct tcp *tcp;             /* the attempt under way; NULL: none */
    struct addrinfo *found;      /* of a name; NULL: numeric, or not found yet */
    const struct addrinfo *next; /* to try */
    struct sockaddr_storage numeric;
    int error; /* of libuv: the weightiest so far, see dial_weight(); 0: none */
};

static void dial_on_timer_closed(uv_handle_t *handle)
{
    struct net_dial *d = handle->data;
    if (d->cb != NULL) { /* net_stop() */
        d->cb(d->ctx, (struct dial_result){.reason = net_error_text(UV_ECANCELED)});
        d->cb = NULL;
    }
    uv_freeaddrinfo(d->found);
    net_thing_gone(&d->thing);
}

static void dial_stop(struct net_thing *thing)
{
    struct net_dial *d = CONTAINER(thing, struct net_dial, thing);
    if (uv_is_closing((uv_handle_t *)&d->timer)) {
        return;
    }
    uv_close((uv_handle_t *)&d->timer, dial_on_timer_closed);
    if (d->lookup != NULL) {
        d->lookup->dial = NULL;
        d->lookup = NULL;
    }
    if (d->tcp != NULL) {
        tcp_close(d->tcp, DKV_CANCELED);
        d->tcp = NULL;
    }
}

/* An address to which this host has no way at all (IPv6, mostly) says nothing about the others, and one that
 * refuses nothing about one that failed in another way. */
static int dial_weight(int error)
{
    switch (error) {
    case 0:
        return 0;
    case UV_ENETUNREACH:
    case UV_EADDRNOTAVAIL:
    case UV_EAFNOSUPPORT:
        return 1;
    case UV_ECONNREFUSED:
        return 2;
    default:
        return 3;
    }
}

/* An attempt, or the lookup, ended without a connection. */
static void dial_note(struct net_dial *d, int error)
{
    if (dial_weight(error) > dial_weight(d->error)) {
        d->error = error;
    }
}

static void dial_finish(struct net_dial *d, struct stream *s)
{
    net_dial_cb cb = d->cb;
    struct dial_result result = {.stream = s};
    if (s == NULL) {
        result.refused = d->error == UV_ECONNREFUSED;
        result.reason = net_error_text(d->error);
    }
    d->cb = NULL;
    dial_stop(&d->thing);
    cb(d->ctx, result);
}

static void dial_next(struct net_dial *d);

static void dial_on_timeout(uv_timer_t *timer)
{
    struct net_dial *d = timer->data;
    if (d->tcp == NULL) {
        dial_finish(d, NULL);
        return;
    }
    dial_note(d, UV_ETIMEDOUT);
    tcp_close(d->tcp, DKV_CANCELED);
    d->tcp = NULL;
    dial_next(d);
}

/* Two ends of one socket: the kernel may give a caller on this host the very port it calls, if nobody
 * listens. */
static bool dial_is_self(struct tcp *t)
{
    struct sockaddr_storage here = {0};
    struct sockaddr_storage there = {0};
    int here_len = sizeof here;
    int there_len = sizeof there;
    return uv_tcp_getsockname(tcp_handle(t), (struct sockaddr *)&here, &here_len) == 0 &&
           uv_tcp_getpeername(tcp_handle(t), (struct sockaddr *)&there, &there_len) == 0 &&
           here_len == there_len && memcmp(&here, &there, (size_t)here_len) == 0;
}

static void dial_on_connect(uv_connect_t *req, int status)
{
    if (status == UV_ECANCELED) {
        return; /* its stream is being closed, and the dial may be gone */
    }
    struct net_dial *d = req->data;
    struct stream *s = NULL;
    if (status == 0 && dial_is_self(d->tcp)) {
        status = UV_ECONNREFUSED; /* nobody listens */
    } else if (status == 0) {
        /* When the other end takes nothing the kernel asks again and again, each time after twice the time,
         * so a stall of a minute would go on for up to another one after its end. A new connection has no
         * such memory. */
        status = tcp_start(d->tcp, LINK_STALL_MS, LINK_PROBE_S, &s);
    }
    if (status < 0) {
        dial_note(d, status);
        tcp_close(d->tcp, net_error(status));
        d->tcp = NULL;
        dial_next(d);
        return;
    }
    tcp_limit_unsent(d->tcp);
    d->tcp = NULL; /* the callee's now */
    dial_finish(d, s);
}

static dkv_err dial_try(struct net_dial *d, const struct sockaddr *to)
{
    d->tcp = tcp_new(d->net);
    if (d->tcp == NULL) {
        dial_note(d, UV_ENOMEM);
        return DKV_NO_MEMORY;
    }
    int rc = tcp_connect(d->tcp, to, dial_on_connect, d);
    if (rc < 0) {
        tcp_close(d->tcp, net_error(rc));
        d->tcp = NULL;
        dial_note(d, rc);
    } else {
        uv_timer_start(&d->timer, dial_on_timeout, d->timeout_ms, 0);
    }
    return net_error(rc);
}

/* Try what is left of the addresses; after the last one the timer ends it, at once. */
static void dial_next(struct net_dial *d)
{
    while (d->next != NULL) {
        const struct sockaddr *to = d->next->ai_addr;
        d->next = d->next->ai_next;
        if (dial_try(d, to) == DKV_OK) {
            return;
        }
    }
    uv_timer_start(&d->timer, dial_on_timeout, 0, 0);
}

static void lookup_on_done(uv_getaddrinfo_t *req, int status, struct addrinfo *found)
{
    struct lookup *l = CONTAINER(req, struct lookup, req);
    struct net_dial *d = l->dial;
    net_thing_gone(&l->thing);
    if (d == NULL) {
        uv_freeaddrinfo(found);
        return;
    }
    /* A name server's refusal is not the host's. */
    dial_note(d, status == UV_ECONNREFUSED ? UV_EAI_FAIL : status);
    d->lookup = NULL;
    d->found = found;
    d->next = found;
    dial_next(d);
}

/* Fails when it is running: then net_run() waits for it. */
static void lookup_stop(struct net_thing *thing)
{
    struct lookup *l = CONTAINER(thing, struct lookup, thing);
    (void)uv_cancel((uv_req_t *)&l->req);
}

static dkv_err lookup_new(struct net_dial *d, const struct address *of)
{
    struct net *n = d->net;
    struct lookup *l = mem_zalloc(1, sizeof *l);
    if (l == NULL) {
        dial_note(d, UV_ENOMEM);
        return DKV_NO_MEMORY;
    }
    char port[8];
    snprintf(port, sizeof port, "%u", of->port);
    struct addrinfo want = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    int rc = uv_getaddrinfo(&n->loop, &l->req, lookup_on_done, of->host, port, &want);
    if (rc < 0) {
        dial_note(d, rc);
        mem_free(l);
        return net_error(rc);
    }
    net_thing_init(n, &l->thing, lookup_stop, true);
    l->dial = d;
    d->lookup = l;
    return DKV_OK;
}

static bool dial_is_numeric(const struct address *to, struct sockaddr_storage *out)
{
    return uv_ip4_addr(to->host, to->port, (struct sockaddr_in *)out) == 0 ||
           uv_ip6_addr(to->host, to->port, (struct sockaddr_in6 *)out) == 0;
}

dkv_err net_dial(struct net *n, const struct address *to, uint64_t timeout_ms, net_dial_cb cb, void *ctx)
{
    if (n->stopped) {
        return DKV_CANCELED;
    }
    struct net_dial *d = mem_zalloc(1, sizeof *d);
    if (d == NULL) {
        return DKV_NO_MEMORY;
    }
    d->net = n;
    d->cb = cb;
    d->ctx = ctx;
    d->timeout_ms = timeout_ms;
    uv_timer_init(&n->loop, &d->timer);
    d->timer.data = d;
    net_thing_init(n, &d->thing, dial_stop, true);
    dkv_err err = dial_is_numeric(to, &d->numeric) ? dial_try(d, (const struct sockaddr *)&d->numeric)
                                                   : lookup_new(d, to);
    if (err != DKV_OK) {
        uv_timer_start(&d->timer, dial_on_timeout, 1, 0);
    }
    return DKV_OK;
}
