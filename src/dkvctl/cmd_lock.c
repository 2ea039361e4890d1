/* cmd_lock.c - lock: run a program while holding a lock.
 *
 *   wait in its queue -> run the program, keep the lock at a third of its lease -> give it back
 *
 * The lease is counted from the moment a request was sent, on this machine's clock, and log time runs no
 * faster than that: so when it is over here it may still be held there, but never the other way round. Then,
 * or when the shard says that it is lost, the program is told to end (SIGTERM, after a while SIGKILL). A
 * program that writes with its fencing token is stopped by the shard even when it does not end in time.
 *
 * The lock is given back when nothing is left of a program that was ended (keeper.h). When this process is
 * killed, so is all of that, and the lease is all that is left. */
#include "dkvctl/child.h"
#include "dkvctl/ctl.h"
#include "dkvctl/keeper.h"
#include "dkvctl/output.h"
#include "dkvctl/seen.h"
#include "dkvctl/session.h"

#include "base/rng.h"
#include "net/process.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>

#define LOCK_TTL_MS_MIN 1000u
#define TICK_MS         50u
#define AGAIN_MS_MIN    50u
#define AGAIN_MS_EACH   20u /* for each one that is ahead */
#define AGAIN_MS_MAX    1000u

struct holder {
    struct ctl *ctl;
    struct slice name;
    uint64_t ttl_ms;
    uint64_t wait_ms;
    uint64_t token;         /* that holds it, or waits; 0: neither */
    uint64_t held_until_us; /* by this machine's clock */
    uint64_t keep_at_us;    /* when to ask for more */
    uint64_t sent_us;
    int ended_by; /* the signal that came while it waited; 0: none */
    bool asking;
    bool is_lost;
    struct client_call call;
    uv_timer_t tick;
    uv_signal_t signals[PROCESS_END_SIGNALS];
    unsigned handles; /* not closed yet */
    struct child child;
};

/* ---- taking, and giving back --------------------------------------------------------------------------- */

/* Asleep, for a thousand may wait on one machine. Returns the signal that has ended it, or 0. */
static int lock_pause(struct ctl *ctl, uint64_t ms)
{
    const struct timespec pause = {.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000};
    sigset_t ends;
    sigset_t before;
    sigemptyset(&ends);
    for (size_t i = 0; i < PROCESS_END_SIGNALS; i++) {
        if (process_is_told_to_end_by(process_end_signals[i])) {
            sigaddset(&ends, process_end_signals[i]);
        }
    }
    pthread_sigmask(SIG_BLOCK, &ends, &before);
    int number = sigtimedwait(&ends, NULL, &pause);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    uv_run(session_loop(ctl), UV_RUN_NOWAIT);
    return number > 0 ? number : 0;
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
    h->held_until_us = h->sent_us + h->ttl_ms * 1000;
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
    if (lock_ask_anew(h, &req, &rep) != DKV_OK) {
        out_note(h->ctl, "lock: it could not be given back and ends by itself: %s", err_text(rep.err));
    }
}

/* Is it still ours? */
static int lock_confirm(struct holder *h)
{
    struct request req = {.op = OP_LOCK, .key = h->name, .ttl_ms = h->ttl_ms, .number = h->token};
    struct reply rep;
    if (lock_ask_anew(h, &req, &rep) != DKV_OK) {
        return out_failed("lock", &rep);
    }
    lock_note_held(h);
    if (session_now_us() >= h->held_until_us) {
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

/* Ask until it is ours, something fails, a signal comes, or --wait is over. */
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
        h->ended_by = lock_pause(h->ctl, pause_ms < left_ms ? pause_ms : left_ms);
        if (h->ended_by != 0) {
            return DKV_CONDITION;
        }
    }
}

/* CTL_GO: it is ours. */
static int lock_take(struct holder *h)
{
    struct reply rep;
    if (lock_wait(h, &rep) != DKV_OK) {
        int code = h->ended_by != 0 ? 0 : lock_refused(&rep);
        if (h->token != 0) {
            lock_give_back(h);
        }
        if (h->ended_by != 0) {
            session_end_by(h->ctl, h->ended_by);
        }
        return code;
    }
    lock_note_held(h);
    bool is_old = rep.repeated || session_now_us() >= h->keep_at_us; /* of its lease little may be left */
    return is_old ? lock_confirm(h) : CTL_GO;
}

/* ---- holding ------------------------------------------------------------------------------------------ */

static void lock_lose(struct holder *h, const char *why)
{
    if (!h->is_lost && !h->child.gone) {
        out_error("lock: %s: the command is told to end", why);
        h->is_lost = true;
        child_signal(&h->child, KEEPER_END);
    }
}

static void lock_on_kept(struct client_call *call)
{
    struct holder *h = CONTAINER(call, struct holder, call);
    h->asking = false;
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

static void lock_on_tick(uv_timer_t *timer)
{
    struct holder *h = timer->data;
    uint64_t now_us = session_now_us();
    if (h->child.gone || h->is_lost) {
        return;
    }
    if (now_us >= h->held_until_us) {
        lock_lose(h, "the lock could not be kept in time");
    } else if (!h->asking && now_us >= h->keep_at_us) {
        lock_keep(h);
    }
}

/* Whoever ends this command means the program. */
static void lock_on_signal(uv_signal_t *handle, int number)
{
    struct holder *h = handle->data;
    child_signal(&h->child, number);
}

static void lock_watch_signals(struct holder *h, uv_loop_t *loop)
{
    for (size_t i = 0; i < PROCESS_END_SIGNALS; i++) {
        uv_signal_init(loop, &h->signals[i]);
        h->signals[i].data = h;
        if (process_is_told_to_end_by(process_end_signals[i])) {
            uv_signal_start(&h->signals[i], lock_on_signal, process_end_signals[i]);
        }
        h->handles++;
    }
}

static void lock_on_closed(uv_handle_t *handle)
{
    struct holder *h = handle->data;
    h->handles--;
}

static void lock_close(struct holder *h)
{
    uv_close((uv_handle_t *)&h->tick, lock_on_closed);
    for (size_t i = 0; i < PROCESS_END_SIGNALS; i++) {
        uv_close((uv_handle_t *)&h->signals[i], lock_on_closed);
    }
}

/* Returns the program's exit code. */
static int lock_run(struct holder *h)
{
    char token[24];
    uv_loop_t *loop = session_loop(h->ctl);
    snprintf(token, sizeof token, "%" PRIu64, h->token);
    child_set(&h->child, "DKV_LOCK", h->name);
    child_set(&h->child, "DKV_FENCE", slice_str(token));
    uv_timer_init(loop, &h->tick);
    h->tick.data = h;
    h->handles++;
    uv_timer_start(&h->tick, lock_on_tick, TICK_MS, TICK_MS);
    lock_watch_signals(h, loop);
    int code = child_start(&h->child, loop);
    while (!h->child.gone || h->asking) {
        uv_run(loop, UV_RUN_ONCE);
    }
    lock_close(h);
    while (h->handles > 0) {
        uv_run(loop, UV_RUN_ONCE);
    }
    return code == 0 ? h->child.code : code;
}

/* The session goes with the lock: the program sees what the holders before it did, the next what it does. */
static int lock_run_in_session(struct holder *h)
{
    int code = seen_share(h->ctl);
    if (code != 0) {
        return code;
    }
    code = lock_run(h);
    int shared = seen_share(h->ctl);
    return code != 0 ? code : shared;
}

static int lock_hold(struct holder *h)
{
    int code = lock_take(h);
    if (code != CTL_GO) {
        return code;
    }
    code = lock_run_in_session(h);
    if (h->is_lost) {
        return err_exit_code(DKV_CONDITION);
    }
    lock_give_back(h);
    return code;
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
