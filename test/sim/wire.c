/* wire.c - streams between nodes, as segments that wait at their far end. */
#include "sim/wire.h"

#include "base/limits.h"
#include "base/list.h"
#include "base/mem.h"

#include <stdio.h>

/* What is on its way to one end: bytes, or the news that the connection is gone. */
struct segment {
    struct link link;
    uint64_t at_ms;
    struct buf bytes;
    bool close;
    dkv_err err;
};

struct end {
    struct stream stream;
    struct net_sim *net;
    struct end *other;      /* NULL: the other end is gone */
    struct link link;       /* all ends of its node */
    struct link in;         /* segments, by time */
    struct frame_road road; /* to this end */
    uint32_t node;          /* whose end this is */
    uint32_t far;           /* whose the other is */
    size_t under_way;       /* bytes that were written here and not delivered */
    bool in_bulk;           /* a long write is among them, or was since there last were none */
    bool paused;
    bool closed;    /* by its owner: nothing but on_close reaches it */
    bool half_open; /* the other end is gone without a word: a write finds that out */
    bool dead;      /* its node died: nobody hears */
};

/* The ends of one node, and which of them has something due first. */
struct shore {
    struct link ends;
    bool known;        /* first and at_ms are right */
    struct end *first; /* NULL: nothing is on its way */
    uint64_t at_ms;
};

struct net_sim {
    struct rng rng;
    const uint64_t *now_ms;
    struct frame_faults faults;
    struct shore shores[WIRE_NODES_MAX]; /* by node id */
    bool cut[WIRE_NODES_MAX][WIRE_NODES_MAX];
    uint64_t rtt_us;
    bool calm;
    bool splits;
    uint64_t away_ms[WIRE_NODES_MAX];
    uint64_t bytes_per_s[WIRE_NODES_MAX]; /* 0: any number */
    uint64_t frames[WIRE_NODES_MAX][WIRE_NODES_MAX][FRAME_KINDS];
};

struct net_sim *net_sim_new(uint64_t seed, const uint64_t *now_ms)
{
    struct net_sim *n = mem_zalloc(1, sizeof *n);
    ensure(n != NULL);
    n->rng.state = seed;
    n->now_ms = now_ms;
    for (size_t i = 0; i < WIRE_NODES_MAX; i++) {
        list_init(&n->shores[i].ends);
    }
    return n;
}

void net_sim_free(struct net_sim *n)
{
    for (size_t i = 0; i < WIRE_NODES_MAX; i++) {
        ensure(list_empty(&n->shores[i].ends));
    }
    mem_free(n);
}

void net_sim_split(struct net_sim *n)
{
    n->splits = true;
}

uint64_t net_sim_delay(struct net_sim *n)
{
    if (n->calm) {
        return 1;
    }
    uint64_t delay = rng_below(&n->rng, 3);
    return rng_below(&n->rng, 50) == 0 ? delay + rng_below(&n->rng, 60) : delay;
}

void net_sim_move(struct net_sim *n, uint32_t node, uint64_t ms)
{
    n->away_ms[node] = ms;
}

static void net_sim_forget(struct net_sim *n, uint32_t node)
{
    n->shores[node].known = false;
}

/* When what is sent to this end now arrives at the earliest. */
static uint64_t end_soonest_ms(const struct end *e)
{
    return *e->net->now_ms + e->net->away_ms[e->node] + e->net->away_ms[e->far];
}

/* What is on its way to that node takes no longer than the way itself. */
static void net_sim_hurry(struct net_sim *n, uint32_t node)
{
    struct link *ends = &n->shores[node].ends;
    net_sim_forget(n, node);
    for (struct link *end = ends->next; end != ends; end = end->next) {
        struct end *e = CONTAINER(end, struct end, link);
        uint64_t at_ms = end_soonest_ms(e);
        for (struct link *item = e->in.next; item != &e->in; item = item->next) {
            struct segment *s = CONTAINER(item, struct segment, link);
            s->at_ms = s->at_ms < at_ms ? s->at_ms : at_ms;
        }
    }
}

void net_sim_calm(struct net_sim *n)
{
    n->calm = true;
    for (uint32_t node = 0; node < WIRE_NODES_MAX; node++) {
        net_sim_hurry(n, node);
    }
}

void net_sim_narrow(struct net_sim *n, uint32_t node, uint64_t bytes_per_s)
{
    if (n->bytes_per_s[node] != 0 && bytes_per_s == 0) {
        net_sim_hurry(n, node);
    }
    n->bytes_per_s[node] = bytes_per_s;
}

/* So many bytes more, or less, are on their way from this end. */
static void end_count(struct end *e, size_t more, size_t less)
{
    ensure(e->under_way + more >= less);
    e->under_way += more - less;
    size_t full = e->under_way > LINK_URGENT_BYTES_MAX ? e->under_way : LINK_URGENT_BYTES_MAX;
    size_t holds = e->in_bulk ? WIRE_HOLDS_BULK : WIRE_HOLDS;
    e->stream.unsent = e->under_way > holds ? full : 0; /* too full for anything */
}

/* So many have arrived. */
static void end_drain(struct end *e, size_t bytes)
{
    bool was_full = e->stream.unsent > 0;
    end_count(e, 0, bytes);
    bool hears = !e->closed && !e->dead && e->stream.events->on_drain != NULL;
    if (was_full && e->stream.unsent == 0 && hears) {
        e->stream.events->on_drain(&e->stream);
    }
}

/* Queue a segment for an end, never before what was sent earlier. */
static void end_push(struct end *to, struct segment *s)
{
    net_sim_forget(to->net, to->node);
    s->at_ms = end_soonest_ms(to) + net_sim_delay(to->net);
    if (!list_empty(&to->in)) {
        uint64_t last = CONTAINER(to->in.prev, struct segment, link)->at_ms;
        s->at_ms = s->at_ms < last ? last : s->at_ms;
    }
    uint64_t rate = to->net->bytes_per_s[to->node];
    s->at_ms += rate == 0 ? 0 : (uint64_t)s->bytes.len * 1000 / rate;
    list_push(&to->in, &s->link);
}

static void end_push_close(struct end *to, dkv_err err)
{
    struct segment *s = mem_zalloc(1, sizeof *s);
    ensure(s != NULL);
    s->close = true;
    s->err = err;
    end_push(to, s);
}

static void end_lose_input(struct end *e)
{
    struct link *item;
    net_sim_forget(e->net, e->node);
    while ((item = list_pop(&e->in)) != NULL) {
        struct segment *s = CONTAINER(item, struct segment, link);
        if (e->other != NULL) {
            end_count(e->other, 0, s->bytes.len);
        }
        buf_fini(&s->bytes);
        mem_free(s);
    }
}

/* Data is taken. */
static void end_push_bytes(struct end *to, struct buf *data)
{
    struct segment *s = mem_zalloc(1, sizeof *s);
    ensure(s != NULL);
    s->bytes = *data;
    *data = (struct buf){0};
    end_push(to, s);
}

static void end_push_pieces(struct end *to, struct buf *data)
{
    struct net_sim *n = to->net;
    while (n->splits && data->len > 1 && rng_below(&n->rng, 3) == 0) {
        struct buf piece = {0};
        buf_put(&piece, slice_of(data->data, 1 + rng_below(&n->rng, data->len - 1)));
        ensure(buf_ok(&piece));
        buf_consume(data, piece.len);
        end_push_bytes(to, &piece);
    }
    end_push_bytes(to, data);
}

static void end_write(struct stream *stream, struct buf *data)
{
    struct end *e = CONTAINER(stream, struct end, stream);
    if (e->half_open && !e->dead && !e->closed) {
        e->half_open = false;
        end_push_close(e, DKV_IO);
    }
    if (e->other == NULL || e->dead || e->closed) {
        buf_fini(data);
        return;
    }
    if (e->node != WIRE_CLIENTS && e->far != WIRE_CLIENTS) {
        frame_road_pass(&e->other->road, &e->net->faults, &e->net->rng, data,
                        e->net->frames[e->node][e->far]);
        bool is_bulk = data->len > WIRE_HOLDS || (e->in_bulk && e->under_way > 0);
        e->in_bulk = is_bulk && e->net->bytes_per_s[e->far] == 0 && !e->net->cut[e->node][e->far];
    }
    if (data->len == 0) {
        buf_fini(data);
        return;
    }
    end_count(e, data->len, 0);
    end_push_pieces(e->other, data);
}

static void end_pause(struct stream *stream, bool paused)
{
    struct end *e = CONTAINER(stream, struct end, stream);
    e->paused = paused;
    net_sim_forget(e->net, e->node);
}

static void end_close(struct stream *stream, bool linger)
{
    struct end *e = CONTAINER(stream, struct end, stream);
    (void)linger;
    if (e->closed) {
        return;
    }
    e->closed = true;
    end_lose_input(e);
    end_push_close(e, DKV_CANCELED);
    if (e->other != NULL && !e->dead) {
        end_push_close(e->other, DKV_OK);
    }
}

static uint64_t end_rtt_us(struct stream *stream)
{
    return CONTAINER(stream, struct end, stream)->net->rtt_us;
}

void net_sim_set_rtt(struct net_sim *n, uint64_t us)
{
    n->rtt_us = us;
}

static const struct stream_ops end_ops = {
    .write = end_write, .pause = end_pause, .close = end_close, .rtt_us = end_rtt_us};

static struct end *end_new(struct net_sim *n, uint32_t node, uint32_t far)
{
    struct end *e = mem_zalloc(1, sizeof *e);
    ensure(e != NULL);
    *e = (struct end){.stream = {.ops = &end_ops}, .net = n, .node = node, .far = far};
    snprintf(e->stream.peer, sizeof e->stream.peer, "node %u", far);
    list_init(&e->in);
    list_push(&n->shores[node].ends, &e->link);
    return e;
}

void net_sim_pair(struct net_sim *n, uint32_t from, uint32_t to, struct stream **at_from,
                  struct stream **at_to)
{
    struct end *a = end_new(n, from, to);
    struct end *b = end_new(n, to, from);
    a->other = b;
    b->other = a;
    *at_from = &a->stream;
    *at_to = &b->stream;
}

void net_sim_cut(struct net_sim *n, uint32_t from, uint32_t to, bool cut)
{
    n->cut[from][to] = cut;
    net_sim_forget(n, to);
}

void net_sim_heal(struct net_sim *n)
{
    memset(n->cut, 0, sizeof n->cut);
    for (uint32_t i = 0; i < WIRE_NODES_MAX; i++) {
        net_sim_forget(n, i);
    }
}

bool net_sim_is_cut(const struct net_sim *n, uint32_t from, uint32_t to)
{
    return n->cut[from][to];
}

void net_sim_disturb(struct net_sim *n, const struct frame_faults *faults)
{
    n->faults = *faults;
}

uint64_t net_sim_frames(const struct net_sim *n, uint32_t from, uint32_t to, enum frame_kind kind)
{
    return n->frames[from][to][kind];
}

/* Its owner hears that the connection broke. */
static void end_break(struct end *e)
{
    end_lose_input(e);
    end_push_close(e, DKV_IO);
    e->closed = true;
}

static void net_sim_reset_towards(struct net_sim *n, uint32_t node, uint32_t far)
{
    struct link *ends = &n->shores[node].ends;
    for (struct link *item = ends->next; item != ends; item = item->next) {
        struct end *e = CONTAINER(item, struct end, link);
        if (e->far == far && !e->closed && !e->dead) {
            end_break(e);
        }
    }
}

void net_sim_reset(struct net_sim *n, uint32_t a, uint32_t b)
{
    net_sim_reset_towards(n, a, b);
    net_sim_reset_towards(n, b, a);
}

void net_sim_drop(struct net_sim *n, uint32_t node, uint64_t which)
{
    struct link *ends = &n->shores[node].ends;
    for (struct link *item = ends->next; item != ends; item = item->next) {
        struct end *e = CONTAINER(item, struct end, link);
        struct end *other = e->other;
        which = which >> 1 | which << 63;
        if ((which & 1) == 0 || e->closed || e->dead || other == NULL) {
            continue;
        }
        if (list_empty(&e->in)) {
            other->half_open = true;
        } else {
            end_push_close(other, DKV_IO); /* the answer to what is on its way */
        }
        end_break(e);
        other->other = NULL;
        e->other = NULL;
    }
}

void net_sim_die(struct net_sim *n, uint32_t node)
{
    struct link *ends = &n->shores[node].ends;
    for (struct link *item = ends->next; item != ends; item = item->next) {
        struct end *e = CONTAINER(item, struct end, link);
        if (!e->dead) {
            e->dead = true;
            if (e->other != NULL) {
                end_push_close(e->other, DKV_IO); /* behind what it had sent */
            }
        }
    }
}

static void end_gone(struct end *e, dkv_err err)
{
    list_remove(&e->link);
    end_lose_input(e);
    frame_road_fini(&e->road);
    if (e->other != NULL) {
        e->other->other = NULL;
    }
    e->stream.events->on_close(&e->stream, err);
    mem_free(e);
}

/* A close is news of this end's own machine when its owner asked for it; all else crosses the network. */
static bool end_is_held(const struct end *e, const struct segment *s)
{
    return (e->paused && !s->close) || (e->net->cut[e->far][e->node] && !(s->close && e->closed));
}

static struct segment *end_next(const struct end *e)
{
    if (list_empty(&e->in)) {
        return NULL;
    }
    struct segment *s = CONTAINER(e->in.next, struct segment, link);
    return end_is_held(e, s) ? NULL : s;
}

static const struct shore *net_sim_look(struct net_sim *n, uint32_t node)
{
    struct shore *shore = &n->shores[node];
    if (shore->known) {
        return shore;
    }
    shore->known = true;
    shore->first = NULL;
    shore->at_ms = UINT64_MAX;
    for (struct link *item = shore->ends.next; item != &shore->ends; item = item->next) {
        struct end *e = CONTAINER(item, struct end, link);
        const struct segment *s = end_next(e);
        if (s != NULL && s->at_ms < shore->at_ms) {
            shore->first = e;
            shore->at_ms = s->at_ms;
        }
    }
    return shore;
}

uint64_t net_sim_due(struct net_sim *n, uint32_t node)
{
    return net_sim_look(n, node)->at_ms;
}

bool net_sim_deliver(struct net_sim *n, uint32_t node)
{
    const struct shore *shore = net_sim_look(n, node);
    struct end *e = shore->first;
    if (e == NULL || shore->at_ms > *n->now_ms) {
        return false;
    }
    net_sim_forget(n, node);
    struct segment *s = CONTAINER(list_pop(&e->in), struct segment, link);
    struct buf bytes = s->bytes;
    bool close = s->close;
    dkv_err err = s->err;
    mem_free(s);
    if (close) {
        end_gone(e, err);
    } else {
        if (e->other != NULL) {
            end_drain(e->other, bytes.len);
        }
        e->stream.events->on_data(&e->stream, buf_slice(&bytes));
        buf_fini(&bytes);
    }
    return true;
}
