/* patience.c - how long a client waits for a node: what tells one that hangs from one that is far away, has
 * nothing to say, or lies behind a narrow link.
 *
 * A connection is silent since it was last heard, or since something was first expected of it. Nothing can be
 * expected while the oldest request is still on its way, so the patience begins anew with each part of it
 * that arrives. Later requests do not count: the machine of a frozen node takes them, too. Nor is a node to
 * blame for the time in which the client stood still. */
#include "client/client_internal.h"

#include "base/deadline.h"

/* The call whose answer has been awaited longest. NULL: none is. */
static const struct client_call *patience_oldest(const struct client_conn *conn)
{
    return list_empty(&conn->inflight) ? NULL : CONTAINER(conn->inflight.next, struct client_call, queue);
}

uint64_t patience_of(uint64_t timeout_ms)
{
    uint64_t ms = deadline_earlier(timeout_ms / CLIENT_TRIES, CLIENT_PATIENCE_MAX_MS);
    return ms < CLIENT_PATIENCE_MIN_MS ? CLIENT_PATIENCE_MIN_MS : ms;
}

/* ---- calls -------------------------------------------------------------------------------------------- */

/* A node that has no event for it takes all the time that it is given. */
static bool patience_is_poll(const struct request *req)
{
    return req->op == OP_WATCH && req->token.len > 0;
}

uint64_t patience_deadline_ms(const struct client_core *core, const struct client_call *call)
{
    const struct request *req = &call->request;
    uint64_t end_ms = call->begun_ms + (req->timeout_ms != 0 ? req->timeout_ms : core->timeout_ms);
    if (call->in_doubt && call->counts) {
        return deadline_earlier(end_ms, call->doubt_ms + WRITE_LIFE_MS);
    }
    if (!patience_is_poll(req)) {
        return end_ms;
    }
    bool is_coming_in = call->flying && core->conns[call->conn].in.len > 0;
    uint64_t since_ms = deadline_later(call->begun_ms, is_coming_in ? core->conns[call->conn].heard_ms : 0);
    return deadline_earlier(end_ms, since_ms + CLIENT_TRIES * core->patience_ms);
}

uint32_t patience_server_ms(const struct client_core *core, const struct request *req, uint64_t left_ms)
{
    uint64_t most = patience_is_poll(req) ? core->patience_ms * 2 / 3 : TIMEOUT_MS_MAX;
    uint64_t margin = left_ms / 8 < 250 ? left_ms / 8 : 250;
    uint64_t ms = left_ms - margin;
    return (uint32_t)(ms > most ? most : ms < 1 ? 1 : ms);
}

/* ---- connections -------------------------------------------------------------------------------------- */

/* Short requests are not looked after: no link of any use takes the patience for one. call may be NULL. */
static bool patience_is_on_its_way(const struct client_conn *conn, const struct client_call *call)
{
    return call != NULL && call->cost > SHORT_BYTES && conn->delivered < call->end;
}

static uint64_t patience_begin_ms(const struct client_conn *conn)
{
    return deadline_later(conn->heard_ms, conn->fed_ms);
}

void patience_note_delivered(struct client_conn *conn, uint64_t delivered, uint64_t now_ms)
{
    if (delivered > conn->delivered) {
        conn->delivered = delivered;
        conn->fed_ms = patience_is_on_its_way(conn, patience_oldest(conn)) ? now_ms : conn->fed_ms;
    }
}

uint64_t patience_end_ms(const struct client_core *core, const struct client_conn *conn)
{
    if (core->endpoint_count < 2 && conn->state == CONN_UP) {
        return conn->heard_ms + TIMEOUT_MS_MAX;
    }
    const struct client_call *oldest = patience_oldest(conn);
    unsigned doublings = oldest == NULL || oldest->hung == 0 ? 0 : oldest->hung - 1;
    doublings = doublings < CLIENT_DOUBLINGS_MAX ? doublings : CLIENT_DOUBLINGS_MAX;
    return patience_begin_ms(conn) + (core->patience_ms << doublings);
}

uint64_t patience_look_ms(const struct client_core *core, const struct client_conn *conn, uint64_t now_ms)
{
    uint64_t end_ms = patience_end_ms(core, conn);
    bool is_sending = patience_is_on_its_way(conn, patience_oldest(conn));
    return is_sending ? deadline_earlier(end_ms, now_ms + core->patience_ms / CLIENT_LOOKS) : end_ms;
}

bool patience_is_spent(const struct client_conn *conn, uint64_t had_ms, uint64_t now_ms)
{
    uint64_t silent_ms = now_ms - patience_begin_ms(conn);
    return silent_ms >= CLIENT_PATIENCE_MIN_MS && silent_ms >= had_ms / 2;
}

bool patience_is_in_the_way(const struct client_conn *conn, const struct client_call *call)
{
    return patience_is_on_its_way(conn, call) && call->end - conn->delivered > SHORT_BYTES;
}

const char *patience_why_late(const struct client_conn *conn, const struct client_call *call)
{
    if (patience_is_on_its_way(conn, call)) {
        return "time was up while the request was on its way";
    }
    bool is_coming_in = conn->in.len > 0 && conn->heard_ms > call->sent_ms;
    return is_coming_in ? "time was up while an answer was coming in" : "no answer in time";
}

/* ---- pauses ------------------------------------------------------------------------------------------- */

uint64_t patience_excuse(struct client_core *core, uint64_t now_ms)
{
    uint64_t pause_ms = now_ms - core->ticked_ms;
    core->ticked_ms = now_ms;
    if (!core->excuses_pauses || list_empty(&core->order)) {
        return UINT64_MAX;
    }
    if (pause_ms > CLIENT_PAUSE_MS) {
        for (struct link *item = core->order.next; item != &core->order; item = item->next) {
            struct client_call *call = CONTAINER(item, struct client_call, order);
            call->begun_ms = deadline_earlier(call->begun_ms + pause_ms, now_ms);
            call->deadline_ms = 0; /* so this tick works it out anew */
        }
        for (struct client_conn *conn = core->conns; conn < core->conns + core->conn_count; conn++) {
            conn->fed_ms = deadline_earlier(patience_begin_ms(conn) + pause_ms, now_ms);
        }
    }
    return now_ms + CLIENT_PAUSE_MS / 2;
}
