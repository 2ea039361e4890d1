/* door_ask.c - requests in flight: sent, answered, put off; and the order and room of their answers.
 *
 * Happy path: door_new_ask, door_ask, the router answers, the protocol writes what the client hears to the
 * connection's output. What can go wrong: it is not this answer's turn: it is kept, in the place of the
 * request if it fits; there is no room for the answer to a read: it is given up, and the read is sent again
 * when there is some; the client is gone: the answer ends here. */
#include "front/door_internal.h"

#define ANSWER_BYTES_SMALL 4096u       /* such answers are taken though there is no room */
#define ASIDE_BYTES_KEPT   (64u << 10) /* of memory for answers before their turn */

void *door_new_ask(struct conn *c, size_t size, struct slice request)
{
    struct ask *ask = spares_take(&c->door->spares, size + request.len);
    if (ask == NULL) {
        door_break(c);
        return NULL;
    }
    uint8_t *copy = (uint8_t *)ask + size;
    memset(ask, 0, size);
    memcpy(copy, request.data, request.len);
    ask->conn = c;
    ask->copy = slice_of(copy, request.len);
    ask->room = copy;
    ask->size = size + request.len;
    return ask;
}

void ask_free(struct ask *ask)
{
    if (ask != NULL) {
        buf_fini(&ask->body);
        spares_give(&ask->conn->door->spares, ask, ask->size);
    }
}

static void conn_count_ask(struct ask *ask)
{
    struct conn *c = ask->conn;
    list_push(&c->asks, &ask->link);
    c->inflight++;
    c->inflight_bytes += ask->weight;
    c->parked_bytes += ask->copy.len;
    c->door->inflight += 1 + ask->parts;
}

/* It is over, and there is room again: parsing may go on. */
static void conn_drop_ask(struct ask *ask)
{
    struct conn *c = ask->conn;
    list_remove(&ask->link);
    c->inflight--;
    c->inflight_bytes -= ask->weight;
    c->parked_bytes -= ask->copy.len;
    c->waiting_bytes -= ask->waiting.len;
    c->door->inflight -= 1 + ask->parts;
    door_touch(c);
    ask_free(ask);
}

/* What its answer may take before it is known whether the client has room for it. Nobody can ask a write
 * again for the value that it found; a piece of a snapshot has its size for certain; pages are put together
 * from those of all shards, which is also much work for a few bytes. */
static size_t ask_answer_bytes_max(const struct request *q)
{
    if (q->want_previous || q->op == OP_TXN) {
        return VALUE_BYTES_MAX;
    }
    bool is_page = q->op == OP_SCAN || q->op == OP_MGET || q->op == OP_METRICS || q->op == OP_STATUS;
    return is_page ? SCAN_BYTES_MAX : q->op == OP_READ_SNAPSHOT ? SNAPSHOT_PIECE_BYTES : 0;
}

static void conn_on_reply(struct router_call *call, const struct reply *reply);

/* The node is told when several clients write at the same time: they may share the syncs of its journal. */
static void door_note_writer(struct door *d, const struct conn *c)
{
    uint64_t now_ms = router_now(d->router);
    if (d->writer != c && now_ms - d->wrote_ms < NODE_COMPANY_MS) {
        node_expect_company(router_node(d->router));
    }
    d->writer = c;
    d->wrote_ms = now_ms;
}

void ask_go(struct ask *ask)
{
    if (op_is_write(ask->call.request.op)) {
        door_note_writer(ask->conn->door, ask->conn);
    }
    ask->state = ASK_SENT;
    ask->conn->parked_bytes -= ask->copy.len;
    ask->call.message_bytes = ask->copy.len + ask->body.len;
    ask->call.cb = conn_on_reply;
    ask->call.proto = ask->conn->protocol->proto;
    router_submit(ask->conn->door->router, &ask->call);
}

void door_hold(struct ask *ask)
{
    ask->weight += ask->copy.len + (ask->is_brief ? 0 : ask_answer_bytes_max(&ask->call.request));
    conn_count_ask(ask);
}

void door_ask(struct ask *ask)
{
    door_hold(ask);
    ask_go(ask);
}

void ask_ride(struct ask *ask)
{
    ask->state = ASK_RIDES;
}

void ask_hold(struct ask *ask)
{
    ask->state = ASK_BEHIND;
}

/* The router has no part in it any more. */
static void ask_end(struct ask *ask)
{
    if (ask->conn->protocol->over != NULL) {
        ask->conn->protocol->over(ask);
    }
}

/* ---- output ------------------------------------------------------------------------------------------- */

size_t door_unsent(const struct conn *c)
{
    return c->out.len + (c->stream == NULL ? 0 : c->stream->unsent);
}

bool door_holds_much(const struct conn *c)
{
    return door_unsent(c) + c->waiting_bytes >= door_share(c->door, CONN_OUTPUT_BYTES_MAX);
}

/* Answers that wait for their turn keep the memory of their requests, however short both are, and the
 * router's bound does not count them. Nor would refusals help: they wait likewise. */
static bool conn_has_many(const struct conn *c)
{
    return c->inflight >= CONN_INFLIGHT_FEW &&
           (c->inflight >= CONN_INFLIGHT_MAX ||
            (c->door->inflight >= CONNS_INFLIGHT_MANY && c->protocol->in_order));
}

bool door_is_full(const struct conn *c)
{
    return conn_has_many(c) ||
           (c->inflight > 0 && c->inflight_bytes >= door_share(c->door, CONN_INFLIGHT_BYTES)) ||
           door_holds_much(c);
}

bool ask_is_next(const struct ask *ask)
{
    return !ask->conn->protocol->in_order || ask->conn->asks.next == &ask->link;
}

/* Where an answer is written. */
static struct buf *conn_output(struct conn *c, bool is_next)
{
    if (is_next) {
        return &c->out;
    }
    buf_reset(&c->door->aside);
    return &c->door->aside;
}

/* Its turn has not come: keep the answer, where the request stood if it fits. */
static void ask_keep(struct ask *ask, const struct buf *answer)
{
    struct conn *c = ask->conn;
    ask->state = ASK_TOLD;
    if (answer->len <= ask->copy.len) {
        memcpy(ask->room, answer->data, answer->len);
        ask->waiting = slice_of(ask->copy.data, answer->len);
    } else {
        buf_reset(&ask->body);
        buf_put(&ask->body, buf_slice(answer));
        ask->waiting = buf_slice(&ask->body);
    }
    if (!buf_ok(answer) || !buf_ok(&ask->body)) {
        c->out.failed = true; /* an answer would be missing: the connection ends */
    }
    c->waiting_bytes += ask->waiting.len;
    buf_reset_within(&c->door->aside, ASIDE_BYTES_KEPT);
}

/* Answers whose turn has come. */
static void conn_catch_up(struct conn *c)
{
    while (!list_empty(&c->asks)) {
        struct ask *ask = CONTAINER(c->asks.next, struct ask, link);
        if (ask->state != ASK_TOLD) {
            break;
        }
        buf_put(&c->out, ask->waiting);
        conn_drop_ask(ask);
    }
}

struct buf *door_say(struct conn *c)
{
    return conn_output(c, !c->protocol->in_order || list_empty(&c->asks));
}

void door_said(struct conn *c, struct buf *answer)
{
    door_touch(c);
    if (answer == &c->out || (answer->len == 0 && buf_ok(answer))) {
        return;
    }
    struct ask *ask = door_new_ask(c, sizeof *ask, buf_slice(answer));
    if (ask != NULL) {
        conn_count_ask(ask);
        ask_keep(ask, answer);
    }
}

/* Is there room for an answer that takes so much? Of the one whose turn it is the client alone decides, or
 * those behind it could keep it waiting for ever. */
static bool conn_has_room(const struct conn *c, const struct ask *ask, size_t bytes)
{
    size_t before = door_unsent(c) + (ask_is_next(ask) ? 0 : c->waiting_bytes) + c->expected_bytes;
    return bytes <= ANSWER_BYTES_SMALL || before == 0 ||
           before + bytes <= door_share(c->door, CONN_OUTPUT_BYTES_MAX);
}

static void ask_put_off(struct ask *ask, enum ask_state state, size_t bytes)
{
    ask->state = state;
    ask->answer_bytes = bytes;
    ask->conn->later++;
}

static bool ask_is_due(const struct ask *ask)
{
    return (ask->state == ASK_LATER && conn_has_room(ask->conn, ask, ask->answer_bytes)) ||
           (ask->state == ASK_ALONE && ask_is_next(ask));
}

/* What was put off and can be sent now. */
void door_ask_again(struct conn *c)
{
    for (struct link *item = c->asks.next; c->later > 0 && item != &c->asks; item = item->next) {
        struct ask *ask = CONTAINER(item, struct ask, link);
        if (ask_is_due(ask)) {
            c->later--;
            c->expected_bytes += ask->answer_bytes;
            ask_go(ask);
        }
    }
}

/* Write what the client hears, or go on as the protocol says. */
static void ask_tell(struct ask *ask, const struct reply *reply)
{
    struct conn *c = ask->conn;
    struct buf *out = conn_output(c, ask_is_next(ask));
    switch (c->protocol->tell(ask, reply, out)) {
    case TOLD:
        ask_end(ask);
        door_touch(c); /* what waited for it may begin */
        if (out == &c->out) {
            conn_drop_ask(ask);
            conn_catch_up(c);
        } else {
            ask_keep(ask, out);
        }
        door_count_bytes(c);
        break;
    case TOLD_ASK:
        ask_go(ask);
        door_touch(c); /* a part may be told */
        break;
    case TOLD_ALONE:
        ask_put_off(ask, ASK_ALONE, 0);
        door_touch(c);
        break;
    case TOLD_HELD:
        ask_hold(ask);
        break;
    }
}

void ask_hear(struct ask *ask, const struct reply *reply)
{
    struct conn *c = ask->conn;
    if (c->stream != NULL) {
        ask_tell(ask, reply);
    } else {
        ask_end(ask);
        conn_drop_ask(ask);
        door_let_go(c);
    }
}

static void conn_on_reply(struct router_call *call, const struct reply *reply)
{
    struct ask *ask = CONTAINER(call, struct ask, call);
    struct conn *c = ask->conn;
    c->parked_bytes += ask->copy.len;
    if (ask->answer_bytes > 0) {
        door_touch(c); /* others may have been put off for the room that was kept for this one */
    }
    c->expected_bytes -= ask->answer_bytes;
    ask->answer_bytes = 0;
    if (c->stream == NULL || op_is_change(call->request.op) || conn_has_room(c, ask, reply->value.len)) {
        router_count(call, reply);
        ask_hear(ask, reply);
    } else {
        ask_put_off(ask, ASK_LATER, reply->value.len);
    }
}

void door_abandon(struct conn *c)
{
    for (struct link *item = c->asks.next; item != &c->asks;) {
        struct ask *ask = CONTAINER(item, struct ask, link);
        item = item->next;
        if (ask->state == ASK_SENT) {
            router_abandon(&ask->call);
        } else if (ask->state != ASK_RIDES) {
            if (ask->state != ASK_TOLD) {
                ask_end(ask);
            }
            conn_drop_ask(ask);
        }
    }
}
