/* client.c - the core of a client: which endpoint, what to repeat, when to give up.
 *
 * Happy path:
 *   1. client_core_call() queues a call; the tick finds no connection and dials the next endpoint;
 *   2. connected, HELLO goes out; its answer makes the connection UP and may tell more endpoints;
 *   3. the tick sends what waits; an answer finds its call by id and finishes it;
 *   4. when the clock that HELLO told has become old, the next write waits for another HELLO.
 *
 * What can go wrong:
 *   - refused, silent or rubbish while dialing or greeting: nothing was sent, the next endpoint after a
 *     back-off;
 *   - a name is not resolved in time: the next endpoint, too, but one such lookup for each goes on, and
 *     is used when it ends. Else no client would ever connect while the first of two name servers is dead;
 *   - an answer says "not applied": the call waits for its back-off, and the connection is left for the next
 *     one, unless the leader was only too busy for a long write;
 *   - the connection breaks: its calls wait again; writes it sent without identity are DKV_UNKNOWN;
 *   - calls go unanswered for too long (patience.c): the connection is left, its calls wait again; writes
 *     without identity stay with it;
 *   - the deadline: DKV_UNKNOWN for a write or transfer that was sent, DKV_UNAVAILABLE for all else. */
#include "client/client_internal.h"

#include "base/deadline.h"
#include "base/mem.h"
#include "proto/native.h"

#include <stdio.h>

#define CLIENT_IS_IT      " (is it the client port?)"
#define CLIENT_UNRESOLVED "the name is not resolved in time"

static struct client_call *client_of_queue(struct link *item)
{
    return CONTAINER(item, struct client_call, queue);
}

static struct client_call *client_of_order(struct link *item)
{
    return CONTAINER(item, struct client_call, order);
}

static void client_say_where(const struct address *at, struct slice what, const char *more,
                             char out[CLIENT_WHY_BYTES])
{
    snprintf(out, CLIENT_WHY_BYTES, "%s: %.*s%s", text_of_address(at).text, (int)what.len,
             (const char *)what.data, more);
}

/* What went wrong at an endpoint: trouble with the connection, or what the node there said. */
static void client_note(struct client_core *core, const struct client_conn *conn, struct slice what,
                        bool answer)
{
    if (core->last_is_answer && !answer) {
        return;
    }
    core->last_is_answer = answer;
    client_say_where(&core->endpoints[conn->endpoint].at, what, "", core->last);
}

/* ---- connections -------------------------------------------------------------------------------------- */

/* The connection is over. Its calls must have been taken from it. */
static void client_conn_end(struct client_conn *conn)
{
    ensure(list_empty(&conn->inflight));
    buf_fini(&conn->in);
    buf_fini(&conn->out);
    conn->scan = (struct pack_scan){0};
    conn->dial = false;
    conn->hangup = true;
    pool_move(conn, CONN_NONE);
}

/* ---- calls -------------------------------------------------------------------------------------------- */

/* Take a call out of where it is queued. */
static void client_take(struct client_core *core, struct client_call *call)
{
    if (call->flying) {
        core->slots[call->message % CONN_INFLIGHT_MAX] = NULL;
        core->inflight--;
        core->inflight_bytes -= call->cost;
        call->flying = false;
        call->sent = call->in_doubt;
    }
    list_remove(&call->queue);
}

static void client_finish(struct client_core *core, struct client_call *call)
{
    client_take(core, call);
    list_remove(&call->order);
    identity_end(call);
    call->sent = false;
    call->cb(call);
}

/* Finish without an answer. */
static void client_fail(struct client_core *core, struct client_call *call, dkv_err err, const char *why)
{
    snprintf(core->detail, sizeof core->detail, "%.*s", (int)sizeof core->detail - 1, why);
    call->reply = (struct reply){.err = err, .detail = slice_str(core->detail)};
    client_finish(core, call);
}

/* What has an effect was sent, and there will be no answer. */
static void client_lose(struct client_core *core, struct client_call *call, const char *why)
{
    char text[CLIENT_WHY_BYTES];
    const char *more = op_is_write(call->request.op) ? "; the write may have happened or may yet happen"
                                                     : "; it may have happened or may yet happen";
    client_say_where(call->endpoint, slice_str(why), more, text);
    client_fail(core, call, DKV_UNKNOWN, text);
}

/* Give it its deadline, and the place that goes with that. */
static void client_put_in_order(struct client_core *core, struct client_call *call)
{
    call->deadline_ms = patience_deadline_ms(core, call);
    struct link *before = core->order.prev; /* almost always the last: timeouts are alike */
    while (before != &core->order && client_of_order(before)->deadline_ms > call->deadline_ms) {
        before = before->prev;
    }
    list_push(before->next, &call->order);
}

static void client_review_deadline(struct client_core *core, struct client_call *call)
{
    if (patience_deadline_ms(core, call) != call->deadline_ms) {
        list_remove(&call->order);
        client_put_in_order(core, call);
    }
}

/* Whether another copy may follow one of which nobody knows what became. */
static bool client_may_copy(const struct client_call *call)
{
    return call->counts || !op_is_change(call->request.op);
}

/* The last copy may have its effect, or not: from now on no refusal counts. Of a write only the log's own
 * answer does, while it is remembered. */
static void client_doubt(struct client_core *core, struct client_call *call)
{
    if (call->in_doubt || !op_has_effect(call->request.op)) {
        return;
    }
    call->in_doubt = true;
    call->doubt_ms = call->sent_ms;
    client_review_deadline(core, call);
}

static void client_wait_again(struct client_core *core, struct client_call *call, uint64_t now_ms)
{
    client_take(core, call);
    call->not_before_ms = backoff_until(&core->rng, call, core->timeout_ms, now_ms);
    list_push(&core->waiting, &call->queue);
}

/* Send what may be repeated of a list of calls in flight again; what is left are writes without identity. */
static void client_move(struct client_core *core, struct link *calls, uint64_t now_ms)
{
    struct link *next;
    for (struct link *item = calls->next; item != calls; item = next) {
        next = item->next;
        struct client_call *call = client_of_queue(item);
        if (client_may_copy(call)) {
            client_doubt(core, call);
            client_wait_again(core, call, now_ms);
        }
    }
}

/* The connection broke, or is given up: it is over before any caller hears of it. */
static void client_lost(struct client_core *core, struct client_conn *conn, const char *why, uint64_t now_ms)
{
    struct link orphans;
    list_detach(&conn->inflight, &orphans);
    if (conn->state != CONN_LEAVING) {
        client_note(core, conn, slice_str(why), false);
    }
    if (pool_is_home(core, conn)) {
        core->failures++;
        core->dial_at_ms = now_ms + backoff_ms(&core->rng, core->failures);
        pool_leave_home(core, now_ms);
    }
    if (!conn->has_greeted) {
        core->endpoints[conn->endpoint].node[0] = '\0'; /* it may have moved */
        core->endpoints[conn->endpoint].failures++;
    }
    pool_shun(core, conn, now_ms);
    client_conn_end(conn);
    client_move(core, &orphans, now_ms);
    while (!list_empty(&orphans)) {
        client_lose(core, client_of_queue(orphans.next), why);
    }
}

/* Go on at another endpoint, if there is one. */
static void client_leave_home(struct client_core *core, const struct client_conn *conn, uint64_t now_ms)
{
    if (pool_is_home(core, conn)) {
        pool_leave_home(core, now_ms);
        core->dial_at_ms = now_ms;
    }
}

/* It hangs: it gets no new calls. The only endpoint is dialed anew: it may be the connection that is dead. */
static void client_leave(struct client_core *core, struct client_conn *conn, uint64_t now_ms)
{
    client_leave_home(core, conn, now_ms);
    pool_shun(core, conn, now_ms);
    pool_move(conn, CONN_LEAVING);
}

/* It was no help. It stays when its node may lead other shards; else it goes when it owes no more answers,
 * and then only one at a time, so that a crowd of refused calls does not change endpoints all the time. */
static void client_turn_away(struct client_core *core, struct client_conn *conn, uint64_t now_ms)
{
    if (core->endpoint_count < 2 || conn->state != CONN_UP) {
        return;
    }
    if (core->direct) {
        client_leave_home(core, conn, now_ms);
    } else if (!pool_is_leaving(core)) {
        client_leave(core, conn, now_ms);
    }
}

/* ---- answers ------------------------------------------------------------------------------------------ */

static bool client_may_repeat(const struct client_core *core, const struct client_call *call,
                              const struct reply *rep, uint64_t now_ms)
{
    dkv_err err = rep->err;
    if (err == DKV_LIMIT && call->request.op == OP_WATCH) { /* each node has room of its own for watches */
        return call->attempts < core->endpoint_count;
    }
    if (err == DKV_UNKNOWN) {
        return client_may_copy(call);
    }
    if (err == DKV_TOO_LATE && call->counts && identity_is_late(call, now_ms)) {
        return true; /* the next copy has a time of its own */
    }
    return err == DKV_UNAVAILABLE || err == DKV_NOT_LEADER || err == DKV_WRONG_SHARD ||
           (call->in_doubt && !reply_is_settled(call->request.op, rep));
}

static dkv_err client_take_greeting(struct client_core *core, struct client_conn *conn,
                                    const struct reply *rep)
{
    struct hello hello;
    dkv_err err = rep->err != DKV_OK ? rep->err : hello_decode(core->doc, rep->value, &hello);
    if (err != DKV_OK) {
        return err;
    }
    if (core->cluster_known && core->cluster != hello.cluster) {
        return DKV_REFUSED;
    }
    core->cluster_known = true;
    core->cluster = hello.cluster;
    pool_note_greeting(core, conn, &hello);
    conn->clock =
        (struct node_clock){.counts = hello.exactly_once, .node_ms = hello.now, .client_ms = conn->heard_ms};
    conn->has_greeted = true;
    core->failures = pool_is_home(core, conn) ? 0 : core->failures;
    if (!core->last_is_answer) { /* else it says why the calls that it was about still wait */
        core->last[0] = '\0';
    }
    pool_move(conn, CONN_UP);
    return DKV_OK;
}

static void client_take_answer(struct client_core *core, struct client_conn *conn, struct client_call *call,
                               const struct reply *rep)
{
    pool_note_answer(core, call, rep, conn->heard_ms);
    if (rep->err == DKV_TOO_LATE && conn->state == CONN_UP && call->counts &&
        call->clock_ms == conn->clock.client_ms) {
        conn->greet_ms = 0;
    }
    if (!client_may_repeat(core, call, rep, conn->heard_ms)) {
        call->reply = *rep;
        client_finish(core, call);
        return;
    }
    if (rep->err == DKV_UNKNOWN) {
        client_doubt(core, call);
    }
    const char *what = err_text(reply_outcome(call->request.op, rep));
    client_note(core, conn, slice_or(rep->detail, what), true);
    call->met_busy = rep->busy && call->request.value.len > SHORT_BYTES;
    client_wait_again(core, call, conn->heard_ms);
    if (!call->met_busy) { /* else any other node would pass it on to the same leader */
        client_turn_away(core, conn, conn->heard_ms);
    }
}

/* One whole message. */
static dkv_err client_take_message(struct client_core *core, struct client_conn *conn, struct slice message)
{
    struct reply rep;
    uint32_t id = 0;
    dkv_err err = native_parse_reply(message, &id, &rep);
    if (err != DKV_OK) {
        return err;
    }
    if (conn->state == CONN_GREETING && id == conn->hello_id) {
        return client_take_greeting(core, conn, &rep);
    }
    if (!conn->has_greeted) {
        return DKV_MALFORMED;
    }
    struct client_call *call = core->slots[id % CONN_INFLIGHT_MAX];
    bool wanted = call != NULL && call->message == id && &core->conns[call->conn] == conn;
    if (wanted) { /* else the answer came too late: after the deadline, or the read has moved */
        client_take_answer(core, conn, call, &rep);
    }
    return DKV_OK;
}

/* Every whole message at the beginning of in. The connection is not ended meanwhile: messages point into its
 * buffer. */
static dkv_err client_take_messages(struct client_core *core, struct client_conn *conn, struct slice *in)
{
    dkv_err err = DKV_OK;
    while (err == DKV_OK && in->len > 0 && !core->stopped) {
        size_t len = 0;
        err = pack_scan(&conn->scan, *in, CLIENT_REPLY_BYTES_MAX, &len);
        if (err == DKV_OK) {
            err = client_take_message(core, conn, slice_of(in->data, len));
            *in = slice_of(in->data + len, in->len - len);
        }
    }
    return err == DKV_MORE ? DKV_OK : err;
}

static const char *client_why(dkv_err err)
{
    if (err == DKV_MALFORMED) {
        return "the answer is no dkv protocol" CLIENT_IS_IT;
    }
    return err == DKV_REFUSED ? "belongs to another cluster" : err_text(err);
}

void client_core_on_bytes(struct client_core *core, unsigned conn_no, struct slice bytes, uint64_t now_ms)
{
    struct client_conn *conn = &core->conns[conn_no];
    if (conn->state == CONN_NONE) {
        return; /* what came before was rubbish, and more of it was in the socket already */
    }
    conn->heard_ms = now_ms;
    bool kept = conn->in.len > 0;
    if (kept) {
        buf_put(&conn->in, bytes);
    }
    struct slice rest = kept ? buf_slice(&conn->in) : bytes;
    dkv_err err = buf_ok(&conn->in) ? client_take_messages(core, conn, &rest) : DKV_NO_MEMORY;
    if (err == DKV_OK && kept) {
        buf_consume(&conn->in, conn->in.len - rest.len);
    } else if (err == DKV_OK) {
        buf_put(&conn->in, rest);
        err = buf_ok(&conn->in) ? DKV_OK : DKV_NO_MEMORY;
    }
    if (err != DKV_OK) {
        client_lost(core, conn, client_why(err), now_ms);
    }
}

/* The age of the answer counts from now: it may lie unread while nobody runs the loop. */
static void client_greet(struct client_core *core, struct client_conn *conn, uint64_t now_ms)
{
    pool_move(conn, CONN_GREETING);
    conn->heard_ms = now_ms;
    conn->greet_ms = now_ms + CLIENT_CLOCK_MS;
    conn->hello_id = ++core->last_id;
    native_put_request(&conn->out, conn->hello_id, &(struct request){.op = OP_HELLO});
}

void client_core_on_resolving(struct client_core *core, unsigned conn_no)
{
    pool_move(&core->conns[conn_no], CONN_RESOLVING);
}

/* An overdue dial takes the place of those that have come no further, at its endpoint and as home. */
static void client_take_back(struct client_core *core, struct client_conn *conn)
{
    struct client_conn *younger = pool_at(core, conn->endpoint);
    if (younger != NULL && younger->state != CONN_RESOLVING) {
        client_conn_end(conn);
        return;
    }
    if (younger != NULL) {
        client_conn_end(younger);
    }
    const struct client_conn *home = pool_home(core);
    if (home == NULL || home->state == CONN_RESOLVING) {
        core->home = conn->endpoint;
    }
}

bool client_core_on_resolved(struct client_core *core, unsigned conn_no, uint64_t now_ms)
{
    struct client_conn *conn = &core->conns[conn_no];
    if (conn->state == CONN_OVERDUE) {
        client_take_back(core, conn);
    }
    if (conn->state == CONN_NONE) {
        return false;
    }
    conn->heard_ms = now_ms;
    pool_move(conn, CONN_DIALING);
    return true;
}

void client_core_on_connected(struct client_core *core, unsigned conn_no, uint64_t now_ms)
{
    client_greet(core, &core->conns[conn_no], now_ms);
}

void client_core_on_undelivered(struct client_core *core, unsigned conn_no, size_t bytes, uint64_t now_ms)
{
    struct client_conn *conn = &core->conns[conn_no];
    if (conn->state != CONN_NONE && bytes <= conn->taken) {
        patience_note_delivered(conn, conn->taken - bytes, now_ms);
    }
}

void client_core_on_closed(struct client_core *core, unsigned conn_no, const char *why, uint64_t now_ms)
{
    struct client_conn *conn = &core->conns[conn_no];
    if (conn->state == CONN_GREETING && !conn->has_greeted) {
        char text[CLIENT_WHY_BYTES];
        snprintf(text, sizeof text, "%s before it answered" CLIENT_IS_IT, why);
        client_lost(core, conn, text, now_ms);
    } else if (conn->state != CONN_NONE) {
        client_lost(core, conn, why, now_ms);
    }
    conn->hangup = false;
}

/* ---- time --------------------------------------------------------------------------------------------- */

/* A node answers before the deadline, if only that it could not. One that was silent since the call was sent
 * hangs, and calls shorter than the patience, one after the other, would never find out. The connection goes
 * as well when that is the only way to be rid of the rest of a long request. */
static void client_note_silence(struct client_core *core, const struct client_call *call, uint64_t had_ms,
                                uint64_t now_ms)
{
    struct client_conn *conn = &core->conns[call->conn];
    bool hangs = conn->heard_ms <= call->sent_ms && patience_is_spent(conn, had_ms, now_ms);
    if (conn->state == CONN_UP && (hangs || patience_is_in_the_way(conn, call))) {
        client_leave(core, conn, now_ms);
        client_move(core, &conn->inflight, now_ms);
    }
}

/* The same of one that is silent about its clock, for which a write has waited. It may end any call. */
static void client_note_no_clock(struct client_core *core, uint64_t had_ms, uint64_t now_ms)
{
    struct client_conn *conn = pool_home(core);
    if (conn != NULL && conn->state == CONN_GREETING && conn->has_greeted && !core->stopped &&
        patience_is_spent(conn, had_ms, now_ms)) {
        client_lost(core, conn, "does not answer", now_ms);
    }
}

/* Whether a node's last answer tells more than the silence about the last copy. It does if none is out; and
 * of a transfer, whose copies go out until the last moment. */
static bool client_answer_tells_more(const struct client_core *core, const struct client_call *call)
{
    return core->last_is_answer && (!call->flying || call->request.op == OP_TRANSFER);
}

static void client_expire(struct client_core *core, struct client_call *call, uint64_t now_ms)
{
    uint64_t had_ms = call->deadline_ms - call->begun_ms; /* the call is its caller's again before the end */
    const char *why = "no answer in time";
    if (call->flying) {
        why = patience_why_late(&core->conns[call->conn], call);
        client_note(core, &core->conns[call->conn], slice_str(why), false);
        client_note_silence(core, call, had_ms, now_ms);
    }
    if (!call->sent || !op_has_effect(call->request.op)) {
        client_fail(core, call, DKV_UNAVAILABLE,
                    core->last[0] != '\0' ? core->last : "no endpoint answered in time");
    } else if (client_answer_tells_more(core, call)) {
        char text[2 * CLIENT_WHY_BYTES];
        snprintf(text, sizeof text, "an earlier copy may have happened or may yet happen; then %s",
                 core->last);
        client_fail(core, call, DKV_UNKNOWN, text);
    } else {
        client_lose(core, call, why);
    }
    client_note_no_clock(core, had_ms, now_ms);
}

static void client_note_hang(struct client_conn *conn)
{
    for (struct link *item = conn->inflight.next; item != &conn->inflight; item = item->next) {
        client_of_queue(item)->hung++;
    }
}

static void client_watch(struct client_core *core, struct client_conn *conn, uint64_t now_ms)
{
    bool impatient = now_ms >= patience_end_ms(core, conn);
    switch (conn->state) {
    case CONN_NONE:
    case CONN_OVERDUE:
        break;
    case CONN_RESOLVING:
        if (impatient && pool_is_overdue(core, conn->endpoint)) {
            client_lost(core, conn, CLIENT_UNRESOLVED, now_ms);
        } else if (impatient) {
            client_note(core, conn, slice_str(CLIENT_UNRESOLVED), false);
            client_leave_home(core, conn, now_ms);
            pool_move(conn, CONN_OVERDUE);
        }
        break;
    case CONN_DIALING:
        if (impatient) {
            client_lost(core, conn, "cannot connect", now_ms);
        }
        break;
    case CONN_GREETING: /* as of a frozen node, and of an HTTP port, which waits for the end of a line */
        if (impatient) {
            client_lost(core, conn,
                        conn->has_greeted ? "does not answer"
                                          : "takes connections and does not answer" CLIENT_IS_IT,
                        now_ms);
        }
        break;
    case CONN_UP:
        if (impatient && !list_empty(&conn->inflight)) {
            client_note(core, conn, slice_str("does not answer"), false);
            client_leave(core, conn, now_ms);
            client_note_hang(conn);
            /* What hangs is better asked elsewhere; a write without identity has to be waited for. */
            client_move(core, &conn->inflight, now_ms);
        }
        break;
    case CONN_LEAVING:
        if (list_empty(&conn->inflight)) {
            client_conn_end(conn);
        }
        break;
    }
}

static void client_dial(struct client_core *core, uint64_t now_ms)
{
    if (pool_home(core) == NULL && !list_empty(&core->waiting) && now_ms >= core->dial_at_ms &&
        pool_dial(core, core->home, now_ms) == NULL) {
        core->dial_at_ms = now_ms + BACKOFF_MAX_MS; /* all that can be are being left */
    }
}

/* An id whose slot is free; there is one, as fewer than all are in flight. */
static uint32_t client_new_id(struct client_core *core)
{
    do {
        core->last_id++;
    } while (core->slots[core->last_id % CONN_INFLIGHT_MAX] != NULL);
    return core->last_id;
}

/* False: out of memory, nothing was sent. */
static bool client_send_one(struct client_core *core, struct client_conn *conn, struct client_call *call,
                            uint64_t now_ms)
{
    uint32_t id = client_new_id(core);
    struct request req = call->request;
    req.timeout_ms = patience_server_ms(core, &req, call->deadline_ms - now_ms);
    identity_stamp(&core->identity, call, &conn->clock, now_ms, &req);
    native_put_request(&conn->out, id, &req);
    if (!buf_ok(&conn->out)) {
        return false;
    }
    if (list_empty(&conn->inflight)) {
        conn->heard_ms = now_ms; /* its silence begins now */
    }
    list_remove(&call->queue);
    list_push(&conn->inflight, &call->queue);
    call->endpoint = &core->endpoints[conn->endpoint].at;
    call->message = id;
    call->end = conn->taken + conn->out.len;
    call->conn = (unsigned)(conn - core->conns);
    call->flying = true;
    call->sent = true;
    call->met_busy = false;
    call->sent_ms = now_ms;
    call->attempts++;
    core->slots[id % CONN_INFLIGHT_MAX] = call;
    core->inflight++;
    core->inflight_bytes += call->cost;
    return true;
}

/* The same of a call that may not be for that node, or not yet. */
static bool client_send_to(struct client_core *core, struct client_conn *conn, struct client_call *call,
                           uint64_t now_ms)
{
    if (call->in_doubt && call->counts && !conn->clock.counts) {
        client_lose(core, call, "the next node cannot tell whether it was applied");
    } else if (conn->clock.node_ms == 0 && request_is_new(&call->request)) {
        client_fail(core, call, DKV_UNSUPPORTED,
                    "this needs all nodes to run a version of feature level 3, and one is older");
    } else if (conn->clock.counts && op_is_write(call->request.op) && now_ms >= conn->greet_ms) {
        client_greet(core, conn, now_ms);
        return buf_ok(&conn->out);
    } else if (identity_has_room(&core->identity, call)) {
        return client_send_one(core, conn, call, now_ms);
    }
    return true;
}

static bool client_has_room(const struct client_core *core, const struct client_call *call)
{
    return core->inflight < CONN_INFLIGHT_MAX &&
           (core->inflight == 0 || core->inflight_bytes + call->cost <= CONN_INFLIGHT_BYTES);
}

/* Send what may go. Returns when the first of the others may; UINT64_MAX: when something else happens. */
static uint64_t client_send(struct client_core *core, uint64_t now_ms)
{
    uint64_t ready_ms = UINT64_MAX;
    struct link *next;
    for (struct link *item = core->waiting.next; item != &core->waiting && pool_any_up(core); item = next) {
        next = item->next;
        struct client_call *call = client_of_queue(item);
        struct client_conn *conn = NULL;
        if (call->not_before_ms > now_ms) {
            ready_ms = call->not_before_ms < ready_ms ? call->not_before_ms : ready_ms;
        } else if (!client_has_room(core, call)) {
            break;
        } else {
            conn = pool_choose(core, call, now_ms);
        }
        if (conn != NULL && !client_send_to(core, conn, call, now_ms)) {
            client_lost(core, conn, err_text(DKV_NO_MEMORY), now_ms);
            return core->dial_at_ms;
        }
    }
    return ready_ms;
}

static uint64_t client_wake(struct client_core *core, uint64_t ready_ms, uint64_t now_ms)
{
    uint64_t wake = ready_ms;
    if (!list_empty(&core->refused)) {
        return 0;
    }
    if (!list_empty(&core->order)) {
        wake = deadline_earlier(wake, client_of_order(core->order.next)->deadline_ms);
    }
    if (!list_empty(&core->waiting) && pool_home(core) == NULL) {
        wake = deadline_earlier(wake, core->dial_at_ms);
    }
    for (unsigned i = 0; i < core->conn_count; i++) {
        const struct client_conn *conn = &core->conns[i];
        bool watched = conn->state == CONN_DIALING || conn->state == CONN_RESOLVING ||
                       conn->state == CONN_GREETING ||
                       (conn->state == CONN_UP && !list_empty(&conn->inflight));
        if (watched) {
            wake = deadline_earlier(wake, patience_look_ms(core, conn, now_ms));
        }
    }
    return wake;
}

uint64_t client_core_tick(struct client_core *core, uint64_t now_ms)
{
    struct link *item;
    struct link refused;
    uint64_t pulse_ms = patience_excuse(core, now_ms);
    list_detach(&core->refused, &refused); /* new ones wait for the next tick */
    while (!core->stopped && (item = refused.next) != &refused) {
        struct client_call *call = client_of_queue(item);
        client_fail(core, call, call->reply.err, CLIENT_TOO_LARGE);
    }
    while (!core->stopped && (item = core->order.next) != &core->order &&
           client_of_order(item)->deadline_ms <= now_ms) {
        struct client_call *call = client_of_order(item);
        client_review_deadline(core, call);
        if (call->deadline_ms <= now_ms) {
            client_expire(core, call, now_ms);
        }
    }
    for (unsigned i = 0; i < core->conn_count; i++) {
        client_watch(core, &core->conns[i], now_ms);
    }
    pool_ask(core, now_ms);
    client_dial(core, now_ms);
    uint64_t ready_ms = client_send(core, now_ms);
    ready_ms = deadline_earlier(ready_ms, pool_hedge(core, now_ms));
    return client_wake(core, deadline_earlier(ready_ms, pulse_ms), now_ms);
}

void client_core_output(struct client_core *core, unsigned conn_no, struct client_output *out)
{
    struct client_conn *conn = &core->conns[conn_no];
    *out = (struct client_output){
        .hangup = conn->hangup,
        .dial = conn->dial ? &core->endpoints[conn->endpoint].at : NULL,
        .send = &conn->out,
    };
    conn->taken += conn->out.len;
    conn->hangup = false;
    conn->dial = false;
}

/* ---- begin and end ------------------------------------------------------------------------------------ */

void client_core_call(struct client_core *core, struct client_call *call, uint64_t now_ms)
{
    call->endpoint = NULL;
    call->attempts = 0;
    call->hung = 0;
    call->sent = false;
    call->flying = false;
    call->in_doubt = false;
    call->not_before_ms = 0;
    call->begun_ms = now_ms;
    call->cost = call->request.key.len + call->request.value.len + call->request.from.len;
    core->last_is_answer = core->last_is_answer && !list_empty(&core->order); /* of calls still under way */
    client_put_in_order(core, call);
    identity_begin(&core->identity, call);
    bool fits = call->request.key.len <= KEY_BYTES_MAX && call->request.from.len <= KEY_BYTES_MAX &&
                call->request.value.len <= VALUE_BYTES_MAX;
    call->reply.err = fits ? DKV_OK : DKV_TOO_LARGE;
    list_push(fits ? &core->waiting : &core->refused, &call->queue);
}

void client_core_cancel(struct client_core *core)
{
    core->stopped = true;
    while (!list_empty(&core->order)) {
        struct client_call *call = client_of_order(core->order.next);
        if (call->sent && op_has_effect(call->request.op)) {
            client_lose(core, call, "the client was closed");
        } else {
            client_fail(core, call, DKV_CANCELED, "canceled");
        }
    }
}

dkv_err client_core_init(struct client_core *core, const struct client_config *config,
                         const struct client_seed *seed)
{
    *core = (struct client_core){.timeout_ms = config->timeout_ms,
                                 .patience_ms = patience_of(config->timeout_ms),
                                 .learn = config->learn,
                                 .listed = config->endpoint_count,
                                 .direct = config->direct,
                                 .excuses_pauses = config->excuses_pauses,
                                 .rng = {.state = seed->jitter}};
    numbering_init(&core->identity, seed->identity);
    list_init(&core->refused);
    list_init(&core->waiting);
    list_init(&core->order);
    if (config->endpoint_count == 0 || config->endpoint_count > CLIENT_ENDPOINTS_MAX) {
        return DKV_CONFIG;
    }
    core->doc = pack_doc_new();
    core->endpoints = mem_zalloc(CLIENT_ENDPOINTS_MAX, sizeof core->endpoints[0]);
    if (core->doc == NULL || core->endpoints == NULL) {
        return DKV_NO_MEMORY;
    }
    for (size_t i = 0; i < config->endpoint_count; i++) {
        core->endpoints[i].at = config->endpoints[i];
    }
    core->endpoint_count = config->endpoint_count;
    core->home = config->first % config->endpoint_count;
    return DKV_OK;
}

void client_core_fini(struct client_core *core)
{
    ensure(list_empty(&core->order));
    for (unsigned i = 0; i < core->conn_count; i++) {
        buf_fini(&core->conns[i].in);
        buf_fini(&core->conns[i].out);
    }
    route_fini(&core->route);
    pack_doc_free(core->doc);
    mem_free(core->endpoints);
    *core = (struct client_core){0};
}
