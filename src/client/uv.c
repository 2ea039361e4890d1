/* uv.c - the transport of a client on a libuv loop, and the blocking call.
 *
 * Happy path:
 *   1. client_call() hands the call to the core; before the loop waits again, the turn handle lets the
 *      core tick and carries out what it wants: so all calls of one loop turn leave in one write;
 *   2. a dial makes a socket (uv_socket.c), and what comes over it goes to the core, which fires the
 *      callbacks.
 *
 * client_close() is fine in any state: it closes all handles, and when the last is gone cancels the calls,
 * tells the caller and frees. */
#include "client/uv_internal.h"

#include "base/clock.h"
#include "base/mem.h"

/* It goes on while this machine sleeps, as the time of nodes does, by which writes are good for a minute. */
uint64_t client_now_ms(void)
{
    return clock_us() / 1000u;
}

void client_release(struct client *c)
{
    if (--c->handles > 0) {
        return;
    }
    client_core_cancel(&c->core);
    client_core_fini(&c->core);
    if (c->close_cb != NULL) {
        c->close_cb(c->close_ctx);
    }
    mem_free(c);
}

/* ---- turns of the loop -------------------------------------------------------------------------------- */

static void client_carry_out(struct client *c, unsigned conn)
{
    struct client_output out;
    client_core_output(&c->core, conn, &out);
    if (out.hangup && c->sockets[conn] != NULL) {
        socket_drop(c->sockets[conn]);
    }
    if (out.dial != NULL) {
        struct address to = *out.dial;
        socket_open(c, conn, &to);
    }
    if (out.send->len > 0 && c->sockets[conn] != NULL) {
        socket_send(c->sockets[conn], out.send);
    }
}

static void client_on_timer(uv_timer_t *timer)
{
    struct client *c = timer->data;
    c->armed_ms = 0;
    client_touch(c);
}

static void client_tell_undelivered(struct client *c, uint64_t now_ms)
{
    for (unsigned i = 0; i < c->core.conn_count; i++) {
        if (c->sockets[i] != NULL) {
            client_core_on_undelivered(&c->core, i, socket_undelivered(c->sockets[i]), now_ms);
        }
    }
}

/* A timer that fires too early costs a tick, one that is moved at every request costs more. */
static void client_arm(struct client *c, uint64_t wake_ms, uint64_t now_ms)
{
    if (wake_ms < c->armed_ms) {
        c->armed_ms = wake_ms;
        uv_update_time(c->loop);
        uv_timer_start(&c->timer, client_on_timer, wake_ms > now_ms ? wake_ms - now_ms : 0, 0);
    }
}

/* A connection that was closed while nobody ran the loop must not take a write: its outcome would be unknown,
 * though no node ever saw it. And an answer that came meanwhile counts before its deadline. */
static void client_catch_up(struct client *c)
{
    c->was_away = false;
    for (unsigned i = 0; i < c->core.conn_count && !c->closing; i++) {
        if (c->sockets[i] != NULL) {
            socket_catch_up(c->sockets[i]);
        }
    }
}

static void client_on_turn(uv_idle_t *turn)
{
    struct client *c = turn->data;
    if (c->was_away || client_now_ms() >= c->armed_ms) {
        client_catch_up(c);
    }
    while (uv_is_active((uv_handle_t *)turn)) { /* what happens meanwhile begins it anew */
        uv_idle_stop(turn);
        uint64_t now_ms = client_now_ms();
        if (now_ms >= c->armed_ms) { /* even if the timer stood still while the machine slept */
            c->armed_ms = UINT64_MAX;
            client_tell_undelivered(c, now_ms);
        }
        uint64_t wake_ms = client_core_tick(&c->core, now_ms);
        for (unsigned i = 0; i < c->core.conn_count && !c->closing; i++) {
            client_carry_out(c, i);
        }
        if (!c->closing && wake_ms != UINT64_MAX) {
            client_arm(c, wake_ms, now_ms);
        }
    }
}

void client_touch(struct client *c)
{
    if (!c->closing) {
        uv_idle_start(&c->turn, client_on_turn);
    }
}

/* ---- the public face ---------------------------------------------------------------------------------- */

static void client_start_handles(struct client *c)
{
    /* None of these can fail. */
    uv_idle_init(c->loop, &c->turn);
    uv_timer_init(c->loop, &c->timer);
    c->turn.data = c;
    c->timer.data = c;
    c->handles = 2;
}

struct client *client_uv_new(void *loop, const struct client_config *config)
{
    struct client *c = mem_zalloc(1, sizeof *c);
    if (c == NULL) {
        return NULL;
    }
    c->loop = loop;
    c->armed_ms = UINT64_MAX;
    struct client_seed seed;
    bool random = uv_random(NULL, NULL, &seed, sizeof seed, 0, NULL) == 0;
    if (!random || client_core_init(&c->core, config, &seed) != DKV_OK) {
        client_core_fini(&c->core);
        mem_free(c);
        return NULL;
    }
    client_start_handles(c);
    return c;
}

void client_call(struct client *c, struct client_call *call)
{
    ensure(!c->closing);
    client_touch(c);
    c->was_away = c->was_away || !c->hearing;
    client_core_call(&c->core, call, client_now_ms());
}

static void client_on_close(uv_handle_t *handle)
{
    client_release(handle->data);
}

void client_close(struct client *c, void (*cb)(void *ctx), void *ctx)
{
    ensure(!c->closing);
    c->closing = true;
    c->core.stopped = true;
    c->close_cb = cb;
    c->close_ctx = ctx;
    uv_close((uv_handle_t *)&c->turn, client_on_close);
    uv_close((uv_handle_t *)&c->timer, client_on_close);
    for (unsigned i = 0; i < c->core.conn_count; i++) {
        if (c->sockets[i] != NULL) {
            socket_drop(c->sockets[i]);
        }
    }
}

struct client_waiting {
    struct client_call call;
    struct client *client;
    struct reply *rep;
    struct buf *keep;
};

static struct slice client_kept(const struct buf *keep, size_t *at, size_t len)
{
    struct slice s = len == 0 ? slice_of(NULL, 0) : slice_of(keep->data + *at, len);
    *at += len;
    return s;
}

void client_keep_reply(const struct client_call *call, struct reply *to, struct buf *keep)
{
    const struct reply *from = &call->reply;
    buf_reset(keep);
    *to = *from;
    buf_put(keep, from->detail);
    buf_put(keep, from->value);
    buf_put(keep, from->node);
    buf_put(keep, from->leader);
    buf_put(keep, from->token);
    if (!buf_ok(keep)) {
        const char *why = "";
        dkv_err err = from->err == DKV_OK ? client_lose_answer(call, DKV_NO_MEMORY, &why) : from->err;
        *to = (struct reply){.err = err, .detail = slice_str(why)};
        return;
    }
    size_t at = 0;
    to->detail = client_kept(keep, &at, from->detail.len);
    to->value = client_kept(keep, &at, from->value.len);
    to->node = client_kept(keep, &at, from->node.len);
    to->leader = client_kept(keep, &at, from->leader.len);
    to->token = client_kept(keep, &at, from->token.len);
}

dkv_err client_lose_answer(const struct client_call *call, dkv_err err, const char **why)
{
    if (!op_is_change(call->request.op)) {
        return err;
    }
    *why = err == DKV_NO_MEMORY ? "the write was answered, but there is no memory for the answer"
                                : "the write was answered, but the answer makes no sense";
    return DKV_UNKNOWN;
}

static void client_on_waited(struct client_call *call)
{
    struct client_waiting *w = CONTAINER(call, struct client_waiting, call);
    client_keep_reply(call, w->rep, w->keep);
    client_close(w->client, NULL, NULL);
}

dkv_err client_call_wait(const struct client_config *config, const struct request *req, struct reply *rep,
                         struct buf *keep)
{
    uv_loop_t loop;
    *rep = (struct reply){.err = DKV_NO_MEMORY};
    if (uv_loop_init(&loop) != 0) {
        return rep->err;
    }
    struct client_waiting w = {.call = {.request = *req, .cb = client_on_waited}, .rep = rep, .keep = keep};
    w.client = client_uv_new(&loop, config);
    if (w.client != NULL) {
        client_call(w.client, &w.call);
        uv_run(&loop, UV_RUN_DEFAULT);
    }
    ensure(uv_loop_close(&loop) == 0);
    return rep->err;
}
