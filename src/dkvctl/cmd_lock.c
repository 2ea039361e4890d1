/* cmd_lock.c - lock: run a program while holding a lock.
 *
 *   wait in its queue -> run the program, keep the lock at a third of its lease -> give it back
 *
 * The lease is counted from the moment a request was sent, on this machine's clock, less what that may lose
 * on the leader's (Gray and Cheriton 1989, section 5): so when it is over here it may still be held there,
 * but never the other way round. Then, or when the shard says that it is lost, the program is told to end
 * (SIGTERM, after a while SIGKILL). A program that writes with its fencing token is stopped by the shard even
 * when it does not end in time.
 *
 * The lock is given back when nothing is left of a program that was ended (keeper.h). When this process is
 * killed, so is all of that, and the lease is all that is left.
 *
 * A signal is for the program while that runs. At any other time it ends this process, which first waits for
 * its question's answer and gives back what it has; but not for long. */
#include "dkvctl/child.h"
#include "dkvctl/ctl.h"
#include "dkvctl/keeper.h"
#include "dkvctl/output.h"
#include "dkvctl/seen.h"
#include "dkvctl/session.h"

#include "base/limits.h"
#include "base/rng.h"

#include <inttypes.h>
#include <stdio.h>

#define LOCK_TTL_MS_MIN 1000u
#define TICK_MS         50u
#define AGAIN_MS_MIN    50u
#define AGAIN_MS_EACH   20u /* for each one that is ahead */
#define AGAIN_MS_MAX    1000u
#define LEAVE_MS        2000u /* from a signal to the end, if the cluster does not answer */

struct holder {
    struct ctl *ctl;
    struct slice name;
    uint64_t ttl_ms;
    uint64_t wait_ms;
    uint64_t token;         /* that holds it, or waits; 0: neither */
    uint64_t held_until_us; /* by this machine's clock */
    uint64_t keep_at_us;    /* when to ask for more */
    uint64_t sent_us;
    int ended_by; /* the signal that came while no program ran; 0: none */
    bool asking;
    bool is_lost;
    struct client_call call;
    uv_timer_t timer; /* ends a pause; ticks while the program runs; after a signal, counts LEAVE_MS */
    struct child child;
};

static void lock_set_timer(struct holder *h, uv_timer_cb cb, uint64_t ms, uint64_t repeat_ms)
{
    uv_update_time(h->timer.loop);
    uv_timer_start(&h->timer, cb, ms, repeat_ms);
}

/* ---- signals ------------------------------------------------------------------------------------------ */

static void lock_on_no_answer(uv_timer_t *timer)
{
    const struct holder *h = timer->data;
    out_note(h->ctl, "lock: no answer; a lock or place that was given ends by itself");
    session_end_by(h->ctl, h->ended_by);
}

static void lock_on_signal(void *ctx, int number)
{
    struct holder *h = ctx;
    if (child_runs(&h->child)) {
        child_signal(&h->child, number);
        return;
    }
    session_hurry(h->ctl);
    if (h->token == 0 && !session_has_sent(h->ctl)) {
        session_end_by(h->ctl, number);
    } else if (h->ended_by == 0) {
        h->ended_by = number;
        lock_set_timer(h, lock_on_no_answer, LEAVE_MS, 0);
    }
}

/* ---- taking, and giving back --------------------------------------------------------------------------- */

static void lock_on_pause_over(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

/* Until then, or until a signal comes. */
static void lock_pause(struct holder *h, uint64_t ms)
{
    lock_set_timer(h, lock_on_pause_over, ms, 0);
    while (h->ended_by == 0 && uv_is_active((uv_handle_t *)&h->timer)) {
        uv_run(h->timer.loop, UV_RUN_ONCE);
    }
}

static int lock_refused(const struct reply *rep)
{
    if (rep->err != DKV_CONDITION) {
        return out_failed("lock", rep);
    }
    char waiting[48] = "";
    if (rep->count > 1) {
        snprintf(waiting, sizeof waiting, "; waiting before this: %" PRIu64, rep->count - 1);
    }
    out_error("lock: it is held by another, with token %" PRIu64 "%s", rep->id, waiting);
    return err_exit_code(DKV_CONDITION);
}

static void lock_note_held(struct holder *h)
{
    uint64_t margin_ms = h->ttl_ms / CLOCK_SKEW_PART + TICK_MS; /* only a tick sees the end */
    h->held_until_us = h->sent_us + (h->ttl_ms - margin_ms) * 1000;
    h->keep_at_us = h->sent_us + h->ttl_ms * 1000 / 3;
}

/* Ask with an identity of its own: answers to those of --request-id are remembered, and a second run would
 * take them for those of its own questions. */
static dkv_err lock_ask_anew(struct holder *h, const struct request *req, struct reply *rep)
{
    struct write_id next = h->ctl->request_id;
    h->ctl->request_id = (struct write_id){0};
    session_renew(h->ctl); /* the question before may have taken most of --timeout */
    h->sent_us = session_now_us();
    dkv_err err = session_call(h->ctl, req, rep);
    h->ctl->request_id = next;
    return err;
}

/* The lock, or the place. It ends by itself if this fails: then the next one waits for that. */
static void lock_give_back(struct holder *h)
{
    struct request req = {.op = OP_UNLOCK, .key = h->name, .number = h->token};
    struct reply rep;
    if (h->token != 0 && lock_ask_anew(h, &req, &rep) != DKV_OK) {
        out_note(h->ctl, "lock: it could not be given back and ends by itself: %s", err_text(rep.err));
    }
    h->token = 0;
}

/* Returns only if no signal has come. */
static void lock_heed_signals(struct holder *h)
{
    session_hear(h->ctl);
    if (h->ended_by != 0) {
        lock_give_back(h);
        session_end_by(h->ctl, h->ended_by);
    }
}

/* Is it still ours? */
static int lock_confirm(struct holder *h)
{
    struct request req = {.op = OP_LOCK, .key = h->name, .ttl_ms = h->ttl_ms, .number = h->token};
    struct reply rep;
    if (lock_ask_anew(h, &req, &rep) != DKV_OK) {
        h->token = 0;
        return out_failed("lock", &rep);
    }
    lock_note_held(h);
    if (session_now_us() >= h->held_until_us) {
        h->token = 0;
        out_error("lock: the answer took longer than the lease lasts");
        return err_exit_code(DKV_CONDITION);
    }
    return CTL_GO;
}

/* Nobody tells a waiter that it is its turn: it asks the sooner, the fewer are ahead and the more lately the
 * queue has moved. One that has no place, as too many wait, asks seldom. */
static uint64_t lock_again_ms(uint64_t ahead, uint64_t still_ms)
{
    if (ahead == 0 || ahead > AGAIN_MS_MAX / AGAIN_MS_EACH) {
        return AGAIN_MS_MAX;
    }
    uint64_t ms = ahead * AGAIN_MS_EACH + still_ms / 8;
    return ms < AGAIN_MS_MAX ? ms : AGAIN_MS_MAX;
}

/* Ask until it is ours, something fails, or --wait is over. */
static dkv_err lock_wait(struct holder *h, struct reply *rep)
{
    struct rng rng = {session_now_us()};
    uint64_t moved_us = session_now_us();
    uint64_t patience_us = moved_us + h->wait_ms * 1000;
    for (uint64_t ahead = 0;; ahead = rep->count) {
        struct request req = {
            .op = OP_LOCK, .key = h->name, .ttl_ms = h->ttl_ms, .number = h->token, .queue = h->wait_ms > 0};
        session_renew(h->ctl);
        h->sent_us = session_now_us();
        dkv_err err = session_call(h->ctl, &req, rep);
        bool waits = err == DKV_CONDITION && rep->count > 0; /* a put's answer has a version, too */
        h->token = err == DKV_OK ? rep->id : waits ? rep->version : 0;
        lock_heed_signals(h);
        if (err == DKV_CONDITION && req.number != 0 && h->token == 0) {
            continue; /* its place is lost, and the lock may be free */
        }
        uint64_t now_us = session_now_us();
        if (err != DKV_CONDITION || now_us >= patience_us) {
            return err;
        }
        moved_us = rep->count == ahead ? moved_us : now_us;
        uint64_t left_ms = (patience_us - now_us) / 1000 + 1;
        uint64_t pause_ms = rng_spread(&rng, lock_again_ms(rep->count, (now_us - moved_us) / 1000));
        lock_pause(h, pause_ms < left_ms ? pause_ms : left_ms);
        lock_heed_signals(h);
    }
}

/* CTL_GO: it is ours. The session goes with the lock: the program sees what the holders before it did. */
static int lock_take(struct holder *h)
{
    struct reply rep;
    if (lock_wait(h, &rep) != DKV_OK) {
        lock_give_back(h); /* its place, if it has one, before it may have to wait for a reader */
        return lock_refused(&rep);
    }
    lock_note_held(h);
    int code = seen_share(h->ctl); /* before the look at the clock: it waits for a disk */
    if (code != 0) {
        return code;
    }
    bool is_old = rep.repeated || session_now_us() >= h->keep_at_us; /* of its lease little may be left */
    return is_old ? lock_confirm(h) : CTL_GO;
}

/* ---- holding ------------------------------------------------------------------------------------------ */

static void lock_lose(struct holder *h, const char *why)
{
    if (!h->is_lost) {
        h->is_lost = true;
        h->token = 0;
        child_signal(&h->child, KEEPER_END);
        /* Last: this may wait for a reader. */
        out_error("lock: %s: the command %s", why,
                  h->child.gone ? "may have run without it" : "is told to end");
    }
}

static void lock_on_kept(struct client_call *call)
{
    struct holder *h = CONTAINER(call, struct holder, call);
    h->asking = false;
    if (h->child.gone) {
        return; /* its end has been judged */
    }
    if (call->reply.err == DKV_OK) {
        lock_note_held(h);
    } else if (call->reply.err == DKV_CONDITION) {
        lock_lose(h, "the lock was lost");
    } else {
        h->keep_at_us = session_now_us() + AGAIN_MS_MIN * UINT64_C(1000);
    }
}

static void lock_keep(struct holder *h)
{
    uint64_t third = h->ttl_ms / 3;
    uint64_t timeout_ms = third < h->ctl->timeout_ms ? third : h->ctl->timeout_ms;
    h->asking = true;
    h->sent_us = session_now_us();
    h->call = (struct client_call){.request = {.op = OP_LOCK,
                                               .key = h->name,
                                               .ttl_ms = h->ttl_ms,
                                               .number = h->token,
                                               .timeout_ms = (uint32_t)timeout_ms},
                                   .cb = lock_on_kept};
    client_call(session_client(h->ctl), &h->call);
}

static void lock_check_lease(struct holder *h)
{
    if (session_now_us() >= h->held_until_us) {
        lock_lose(h, "the lock could not be kept in time");
    }
}

static void lock_on_tick(uv_timer_t *timer)
{
    struct holder *h = timer->data;
    if (h->child.gone) {
        return;
    }
    lock_check_lease(h);
    if (!h->is_lost && !h->asking && session_now_us() >= h->keep_at_us) {
        lock_keep(h);
    }
}

/* If this process stood still, no tick has seen the lease end, and nobody knows which end came first. */
static void lock_on_program_gone(struct child *child)
{
    lock_check_lease(CONTAINER(child, struct holder, child));
}

/* Returns the program's exit code. */
static int lock_run(struct holder *h)
{
    char token[24];
    uv_loop_t *loop = session_loop(h->ctl);
    snprintf(token, sizeof token, "%" PRIu64, h->token);
    child_set(&h->child, "DKV_LOCK", h->name);
    child_set(&h->child, "DKV_FENCE", slice_str(token));
    h->child.cb = lock_on_program_gone;
    lock_heed_signals(h);
    lock_set_timer(h, lock_on_tick, TICK_MS, TICK_MS);
    int code = child_start(&h->child, loop);
    while (!h->child.gone || h->asking) {
        uv_run(loop, UV_RUN_ONCE);
    }
    return code == 0 ? h->child.code : code;
}

static int lock_hold(struct holder *h)
{
    uv_loop_t *loop = session_loop(h->ctl);
    uv_timer_init(loop, &h->timer);
    h->timer.data = h;
    session_catch(h->ctl, lock_on_signal, h);
    int code = lock_take(h);
    if (code == CTL_GO) {
        code = lock_run(h);
        int shared = seen_share(h->ctl); /* the next holder sees what the program did */
        code = code != 0 ? code : shared;
    }
    lock_give_back(h);
    session_unguard(h->ctl);
    lock_heed_signals(h);
    uv_close((uv_handle_t *)&h->timer, NULL);
    uv_run(loop, UV_RUN_NOWAIT); /* it is closed before its memory goes */
    return h->is_lost ? err_exit_code(DKV_CONDITION) : code;
}

/* ---- the command -------------------------------------------------------------------------------------- */

int cmd_lock(struct ctl *ctl, int argc, char **argv)
{
    struct holder h = {.ctl = ctl, .child = {.is_bound = true, .deaf = ctl->batch != NULL}};
    const struct arg rows[] = {
        {.name = "ttl",
         .kind = ARG_DURATION,
         .value = "D",
         .preset = "15s",
         .help = "the lock is free again so long after this command was last heard of",
         .number = &h.ttl_ms},
        {.name = "wait",
         .kind = ARG_DURATION,
         .value = "D",
         .preset = "10s",
         .help = "how long to wait for its turn",
         .number = &h.wait_ms},
    };
    h.child.argv = child_command(&argc, argv);
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, sizeof rows / sizeof rows[0], &in);
    if (code != CTL_GO) {
        return code;
    }
    if (in.operands != 1 || argv[1][0] == '\0') {
        return ctl_usage_error(ctl, "one NAME is needed");
    }
    if (h.child.argv == NULL || h.child.argv[0] == NULL) {
        return ctl_usage_error(ctl, "a command is needed behind --");
    }
    if (h.ttl_ms < LOCK_TTL_MS_MIN || h.ttl_ms > LOCK_TTL_MS_MAX) {
        return ctl_usage_error(ctl, "--ttl is from %us to %us", LOCK_TTL_MS_MIN / 1000,
                               LOCK_TTL_MS_MAX / 1000);
    }
    h.name = slice_str(argv[1]);
    code = session_client(ctl) == NULL ? out_no_memory() : lock_hold(&h);
    child_fini(&h.child);
    return code;
}
