/* door.c - see door.h and door_internal.h.
 *
 * Happy path of a connection, in steps:
 *   1. door_accept   it is counted and watched for its first byte, which tells the protocol
 *   2. on_data       whole requests are cut out and begun, each with its own copy of the bytes
 *   3. on_reply      the answer is written to the connection's output, or waits for its turn
 *   4. door_turn     one write per connection and turn
 *   5. on_close      the stream is gone; the connection is freed once its last request is answered
 *
 * What can go wrong: (1) too many: the one that was silent for longest makes room if it had its time, else
 * the new one is closed at once; (2) bytes that are no request: told so where possible, then closed; (3, 4)
 * the client does not read: reading stops, answers to reads that have no room are given up and made anew
 * when there is some, then it is closed. */
#include "front/door_internal.h"

#include "base/deadline.h"
#include "base/log.h"

#define IDLE_LOOK_MS 1000u
#define NATIVE_FIRST 0x94u

/* Memory that is kept for what comes next: of requests that are over, of a connection's input and output. */
#define ASK_BYTES         2048u /* with a request of up to some 900 bytes */
#define ASKS_KEPT         4096u
#define INPUT_BYTES_KEPT  (16u << 10)
#define OUTPUT_BYTES_KEPT 512u

/* The work of a turn: bytes of requests that are begun, and of answers that are there at once. */
#define TURN_BYTES_MAX (1u << 20)
#define TURN_BYTES     32u /* and for each request, however short */

/* After so much work only long requests are begun: the router has a bound for those. */
#define TURN_BYTES_END  (4u << 20)
#define TURN_LONG_BYTES (64u << 10)

struct door *door_new(struct router *router)
{
    struct door *d = mem_zalloc(1, sizeof *d);
    if (d == NULL) {
        return NULL;
    }
    d->router = router;
    d->conns_max = CONNS_MAX;
    d->spares = (struct spares){.bytes = ASK_BYTES, .most = ASKS_KEPT};
    d->doc = pack_doc_new();
    if (d->doc == NULL || !order_init(&d->resp.keys)) {
        pack_doc_free(d->doc);
        mem_free(d);
        return NULL;
    }
    list_init(&d->conns);
    list_init(&d->silent);
    list_init(&d->dirty);
    list_init(&d->passed_over);
    list_init(&d->takers);
    d->sweep_ms = UINT64_MAX;
    return d;
}

static void door_maybe_free(struct door *d)
{
    if (!d->closing || d->conn_count > 0) {
        return;
    }
    ensure(d->inflight == 0);
    ensure(d->taken_bytes == 0);
    void (*cb)(void *ctx) = d->close_cb;
    void *ctx = d->close_ctx;
    resp_hall_fini(&d->resp);
    spares_fini(&d->spares);
    pack_doc_free(d->doc);
    buf_fini(&d->aside);
    mem_free(d);
    cb(ctx);
}

void door_let_go(struct conn *c)
{
    struct door *d = c->door;
    if (c->stream != NULL || c->inflight > 0) {
        return;
    }
    list_remove(&c->link);
    list_remove(&c->silent);
    list_remove(&c->dirty);
    if (c->protocol != NULL && c->protocol->leave != NULL) {
        c->protocol->leave(c);
    }
    buf_fini(&c->in);
    buf_fini(&c->out);
    mem_free(c);
    d->conn_count--;
    door_maybe_free(d);
}

void door_touch(struct conn *c)
{
    if (c->dirty.next == NULL) {
        list_push(&c->door->dirty, &c->dirty);
    }
}

void door_break(struct conn *c)
{
    c->broken = true;
    door_touch(c);
}

/* ---- input -------------------------------------------------------------------------------------------- */

void door_bad_input(struct conn *c, dkv_err err)
{
    struct door *d = c->door;
    router_count_bad_input(d->router, c->protocol->proto, err);
    c->protocol->refuse(c, err);
    if (log_is_due(&d->warned_ms, router_now(d->router))) {
        log_warn("event=bad_input iface=%s kind=\"%s\" peer=%s", c->protocol->name, err_text(err),
                 c->stream->peer);
    }
    door_break(c);
}

/* Who comes first may have all of the turn. When that is gone, each still has an equal part of as much again,
 * so whoever asks for little does not wait behind the pipelines of others. */
static void conn_count_work(struct conn *c, size_t bytes)
{
    struct door *d = c->door;
    c->turn_bytes += bytes;
    d->turn_bytes += bytes;
    if (d->turn_bytes >= TURN_BYTES_MAX && c->turn_bytes >= TURN_BYTES_MAX / d->conn_count) {
        c->has_had_turn = true;
        door_touch(c); /* it goes on in the next one */
    }
}

/* One request of each of thousands may be too much: the turn ends, and who had none is first in the next. */
static void conn_pass_over(struct conn *c)
{
    c->has_had_turn = true;
    c->is_passed_over = true;
    list_remove(&c->dirty);
    list_push(&c->door->passed_over, &c->dirty);
}

/* Begin every whole request at the front of in, while there is room, and others need not wait for long.
 * Returns how many bytes were used; what stands behind them is a request that begins now. */
static size_t conn_parse(struct conn *c, struct slice in)
{
    size_t used = 0;
    c->behind = false;
    while (used < in.len && !door_is_full(c) && !c->broken && !c->door->closing && !c->has_had_turn) {
        bool is_late = c->door->turn_bytes >= TURN_BYTES_END;
        if (is_late && c->is_passed_over) {
            conn_pass_over(c); /* to cut it again in each turn would take longer than the turn's work */
            break;
        }
        c->is_passed_over = false;
        struct slice rest = slice_of(in.data + used, in.len - used);
        size_t len = 0;
        dkv_err err = c->protocol->cut(c, rest, &len);
        if (err == DKV_MORE) {
            break;
        }
        if (err != DKV_OK) {
            door_bad_input(c, err);
            break;
        }
        if (is_late && len < TURN_LONG_BYTES) {
            conn_pass_over(c);
            break;
        }
        size_t answers = c->out.len + c->waiting_bytes;
        c->behind = !c->protocol->begin(c, slice_of(rest.data, len));
        if (c->behind) {
            break;
        }
        conn_count_work(c, TURN_BYTES + len + c->out.len + c->waiting_bytes - answers);
        used += len;
    }
    if (used > 0) {
        c->begun_ms = router_now(c->door->router);
    }
    return used;
}

/* Nothing is to be answered any more, nor is there more that could be looked at in this turn. */
static bool conn_is_done(const struct conn *c)
{
    return c->inflight == 0 && door_unsent(c) == 0 && !c->has_had_turn;
}

static bool conn_has_enough(const struct conn *c)
{
    return door_is_full(c) || c->has_had_turn || c->in.len > REQUEST_BYTES_MAX;
}

static void conn_pause(struct conn *c, bool pause)
{
    if (pause != c->paused && c->stream != NULL) {
        c->paused = pause;
        c->begun_ms = router_now(c->door->router); /* it was not the client who kept it waiting */
        c->stream->ops->pause(c->stream, pause);
    }
}

/* What a long request has left behind takes no more memory than it counts for. */
static void conn_fit_input(struct conn *c)
{
    if (!buf_ok(&c->in)) {
        return; /* bytes are missing, and that must not be forgotten */
    }
    if (c->in.len == 0) {
        buf_reset_within(&c->in, INPUT_BYTES_KEPT);
    } else if (c->in.cap > INPUT_BYTES_KEPT && c->in.cap / 4 > c->in.len) {
        struct buf rest = {0};
        buf_put(&rest, buf_slice(&c->in));
        buf_fini(&c->in);
        c->in = rest;
        if (!buf_ok(&rest)) {
            door_break(c);
        }
    }
}

static void conn_on_data(struct stream *s, struct slice bytes)
{
    struct conn *c = s->owner;
    if (c->broken || bytes.len == 0) {
        return;
    }
    if (c->protocol == NULL) {
        list_remove(&c->silent);
        c->protocol = bytes.data[0] == NATIVE_FIRST ? &native_protocol : &resp_protocol;
        c->protocol->enter(c);
    }
    if (c->in.len > 0) {
        buf_put(&c->in, bytes);
        buf_consume(&c->in, conn_parse(c, buf_slice(&c->in)));
        conn_fit_input(c); /* long requests come this way: the turn may be far from its end */
        router_shed(c->door->router);
    } else {
        c->begun_ms = router_now(c->door->router);
        size_t used = conn_parse(c, bytes);
        buf_put(&c->in, slice_of(bytes.data + used, bytes.len - used));
    }
    if (!buf_ok(&c->in)) {
        door_break(c);
    }
    if (conn_has_enough(c)) {
        conn_pause(c, true); /* more may be there, and would be read within this turn */
    }
    door_count_bytes(c);
    door_touch(c); /* the turn decides whether reading goes on */
}

/* What cannot be begun waits better in the kernel: here it would count towards eviction. A long request comes
 * in ever larger pieces. */
static size_t conn_appetite(struct stream *s)
{
    const struct conn *c = s->owner;
    return c->door->turn_bytes < TURN_BYTES_MAX ? SIZE_MAX : SHORT_BYTES / 2 + c->in.len;
}

static void conn_on_drain(struct stream *s)
{
    door_touch(s->owner);
}

/* He may still read what he asked for. */
static bool conn_on_end(struct stream *s)
{
    struct conn *c = s->owner;
    c->ended = c->protocol != NULL && c->protocol->hears_out && !conn_is_done(c);
    door_touch(c);
    return c->ended;
}

static void conn_on_close(struct stream *s, dkv_err err)
{
    struct conn *c = s->owner;
    (void)err;
    c->stream = NULL;
    c->broken = true;
    door_count_bytes(c);
    door_abandon(c);
    door_let_go(c);
}

static const struct stream_events conn_events = {
    .on_data = conn_on_data,
    .appetite = conn_appetite,
    .on_drain = conn_on_drain,
    .on_end = conn_on_end,
    .on_close = conn_on_close,
};

void door_set_conns_max(struct door *d, uint32_t max)
{
    d->conns_max = max;
}

void door_set_clock(struct door *d, uint64_t (*unix_ms)(void))
{
    d->resp.unix_ms = unix_ms;
}

static void turned_away(struct stream *s, dkv_err err)
{
    (void)s;
    (void)err;
}

static const struct stream_events turned_away_events = {.on_close = turned_away};

static void door_note_full(struct door *d)
{
    if (log_is_due(&d->full_ms, router_now(d->router))) {
        log_warn("event=conns_limit conns=%u max_conns=%u", d->conn_count, d->conns_max);
    }
}

/* A pool of connections may wait for its first request as long as it likes, while others find a place. False:
 * nobody has been silent for long enough. */
static bool door_make_room(struct door *d)
{
    struct conn *c = list_empty(&d->silent) ? NULL : CONTAINER(d->silent.next, struct conn, silent);
    if (c == NULL || router_now(d->router) - c->since_ms < CONN_FIRST_BYTE_MS) {
        return false;
    }
    list_remove(&c->silent);
    c->broken = true;
    c->stream->ops->close(c->stream, false);
    return true;
}

void door_accept(struct door *d, struct stream *s)
{
    bool full = d->conn_count >= d->conns_max;
    if (full && !d->closing) {
        door_note_full(d);
        full = !door_make_room(d);
    }
    struct conn *c = full || d->closing ? NULL : mem_zalloc(1, sizeof *c);
    if (c == NULL) {
        s->events = &turned_away_events;
        s->ops->close(s, false); /* without a word: what the caller speaks is not known yet */
        return;
    }
    *c = (struct conn){.door = d, .stream = s, .since_ms = router_now(d->router)};
    list_init(&c->asks);
    s->owner = c;
    s->events = &conn_events;
    list_push(&d->conns, &c->link);
    list_push(&d->silent, &c->silent);
    d->conn_count++;
    if (d->sweep_ms == UINT64_MAX) {
        d->sweep_ms = c->since_ms + IDLE_LOOK_MS;
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

/* Requests that waited because the connection was full. */
static void conn_resume(struct conn *c)
{
    door_ask_again(c);
    if (c->in.len > 0 && !door_is_full(c) && !c->broken) {
        buf_consume(&c->in, conn_parse(c, buf_slice(&c->in)));
    }
    conn_fit_input(c);
    conn_pause(c, conn_has_enough(c));
    if (c->ended && !c->broken && conn_is_done(c)) {
        door_break(c); /* what is left is the beginning of a request, if anything */
    }
}

static void conn_flush(struct conn *c)
{
    if (c->stream == NULL || c->evicted) {
        return;
    }
    if (c->out.len > 0 && buf_ok(&c->out)) {
        c->stream->ops->write(c->stream, &c->out);
        buf_reset_within(&c->out, OUTPUT_BYTES_KEPT);
    }
    if (!buf_ok(&c->out) || (c->broken && c->inflight == 0 && c->stream->unsent == 0)) {
        c->stream->ops->close(c->stream, true);
        return;
    }
    c->turn_bytes = 0;
    c->has_had_turn = false;
    conn_resume(c);
    door_count_bytes(c);
}

/* A message that does not become whole. Each byte that came buys a millisecond, so 1 KB/s is fast enough. */
static bool conn_dawdles(const struct conn *c, uint64_t now_ms)
{
    return c->in.len > 0 && !c->paused && !c->behind && !c->broken &&
           now_ms - c->begun_ms >= CONN_MESSAGE_MS + c->in.len;
}

/* By as much as this is late the node has not been reading: no client is to blame for that. */
static void door_sweep(struct door *d, uint64_t now_ms)
{
    for (struct link *item = d->conns.next; item != &d->conns; item = item->next) {
        struct conn *c = CONTAINER(item, struct conn, link);
        c->begun_ms = deadline_earlier(c->begun_ms + (now_ms - d->sweep_ms), now_ms);
        if (c->stream != NULL && conn_dawdles(c, now_ms)) {
            router_count_bad_input(d->router, c->protocol->proto, DKV_TOO_LATE);
            c->broken = true;
            c->stream->ops->close(c->stream, false);
        }
    }
    d->sweep_ms = list_empty(&d->conns) ? UINT64_MAX : now_ms + IDLE_LOOK_MS;
}

void door_turn(struct door *d)
{
    struct link now;
    struct link *item;
    d->turn_bytes = 0;
    list_detach(&d->passed_over, &now);
    list_append(&now, &d->dirty);
    while ((item = list_pop(&now)) != NULL) {
        conn_flush(CONTAINER(item, struct conn, dirty));
    }
    d->resp.scan_steps = 0;
    uint64_t now_ms = router_now(d->router);
    if (now_ms >= d->sweep_ms) {
        door_sweep(d, now_ms);
    }
}

static bool door_has_work(const struct door *d)
{
    return !list_empty(&d->dirty) || !list_empty(&d->passed_over);
}

uint64_t door_deadline(const struct door *d)
{
    return door_has_work(d) ? 0 : d->sweep_ms;
}

bool door_is_idle(const struct door *d)
{
    if (d->inflight > 0 || door_has_work(d)) {
        return false;
    }
    for (struct link *item = d->conns.next; item != &d->conns; item = item->next) {
        const struct conn *c = CONTAINER(item, struct conn, link);
        if (c->stream != NULL && c->stream->unsent > 0) {
            return false;
        }
    }
    return true;
}

void door_close(struct door *d, void (*cb)(void *ctx), void *ctx)
{
    d->closing = true;
    d->close_cb = cb;
    d->close_ctx = ctx;
    for (struct link *item = d->conns.next; item != &d->conns; item = item->next) {
        struct conn *c = CONTAINER(item, struct conn, link);
        c->broken = true;
        if (c->stream != NULL) {
            c->stream->ops->close(c->stream, c->stream->unsent == 0); /* what is left had DRAIN_MS_MAX */
        }
    }
    door_maybe_free(d);
}
