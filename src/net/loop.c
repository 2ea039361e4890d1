/* loop.c - the loop itself, its timers and signals.
 *
 * A turn of the loop: timers that are due, callbacks left over, then the end-of-turn callback (a prepare
 * handle), then the wait for sockets, the pool and signals with their callbacks, then the callbacks of closed
 * handles. What the end-of-turn callback writes goes out before the wait; a timer it sets and a handle it
 * closes shorten the wait. So it never needs a second turn to be noticed. */
#include "net/net_internal.h"

#include "base/log.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

struct net_timer {
    struct net_thing thing; /* first */
    struct net *net;
    uv_timer_t handle;
    void (*cb)(void *ctx);
    void *ctx;
};

static const int net_signal_numbers[NET_SIGNALS] = {
    SIGTERM, SIGINT, SIGHUP,
#ifdef DKV_DEBUG
    SIGUSR2, /* for tests */
#endif
};

void net_thing_init(struct net *n, struct net_thing *t, void (*stop)(struct net_thing *t), bool dropped)
{
    t->stop = stop;
    t->gone = false;
    t->dropped = dropped;
    list_push(&n->things, &t->link);
}

static void net_thing_release(struct net_thing *t)
{
    if (t->gone && t->dropped) {
        list_remove(&t->link);
        mem_free(t);
    }
}

void net_thing_gone(struct net_thing *t)
{
    t->gone = true;
    net_thing_release(t);
}

void net_thing_drop(struct net_thing *t)
{
    t->dropped = true;
    net_thing_release(t);
}

void net_fill_descriptors(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) == -1) {
            int got = open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
            ensure(got == fd);
        }
    }
}

dkv_err net_error(int result)
{
    if (result >= 0) {
        return DKV_OK;
    }
    if (result == UV_ECANCELED) {
        return DKV_CANCELED;
    }
    dkv_err err = err_from_errno(-result);
    return err == DKV_LOCKED ? DKV_IO : err; /* EACCES of a socket is no lock */
}

const char *net_error_text(int error)
{
    bool is_errno = error > UV_EAI_ADDRFAMILY; /* the first of libuv's own numbers */
    return is_errno ? strerror(-error) : uv_strerror(error);
}

static void net_on_prepare(uv_prepare_t *handle)
{
    struct net *n = handle->data;
    /* The clock is read once a turn, and the process may have been stopped since: what the turn stamps must
     * not seem older than what it has read meanwhile, or a lease would be over before it began. */
    uv_update_time(&n->loop);
    if (n->on_turn != NULL) {
        n->on_turn(n->turn_ctx);
    }
}

/* The kernel would otherwise end the process when a write meets a closed connection, or a limit on the size
 * of files: such a write fails. */
static void net_ignore_signals(void)
{
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigaction(SIGPIPE, &ignore, NULL);
    sigaction(SIGXFSZ, &ignore, NULL);
}

/* A lookup cannot be cut short: it holds a thread of the pool, of which lookups get only half, and the
 * process cannot end before it. With a name server that does not answer, the resolver's own limits are 10 s
 * for a name; here it is 2 s per server, so that a client asks the second before its call's time is over.
 * Peers are dialed again anyway. What the user has set stays. */
static void net_bound_lookups(void)
{
    setenv("RES_OPTIONS", "timeout:2 attempts:1", 0);
}

void net_prepare_process(void)
{
    net_ignore_signals();
    net_bound_lookups();
}

/* Of the calling thread. how and before are those of pthread_sigmask(). */
static void net_mask_signals(int how, sigset_t *before)
{
    sigset_t set;
    sigemptyset(&set);
    for (int i = 0; i < NET_SIGNALS; i++) {
        sigaddset(&set, net_signal_numbers[i]);
    }
    pthread_sigmask(how, &set, before);
}

static void net_on_first_work(uv_work_t *work)
{
    (void)work;
}

/* Called by abort() itself, in our own thread, so it may log. */
static void net_on_no_threads(int number)
{
    (void)number;
    log_fatal(EXIT_FAILURE, "event=loop_failed reason=\"cannot make threads: see the limits on tasks "
                            "(ulimit -u, pids.max) and on memory (ulimit -v)\"");
}

/* libuv makes all threads of its pool for the first work, and they inherit the mask. So these signals reach
 * the loop's thread alone, and what it blocks is blocked for the process. If it cannot make them, it aborts
 * without a word. */
static void net_start_pool(struct net *n)
{
    sigset_t before;
    struct sigaction on_abort;
    net_mask_signals(SIG_BLOCK, &before);
    sigaction(SIGABRT, &(struct sigaction){.sa_handler = net_on_no_threads}, &on_abort);
    int rc = uv_queue_work(&n->loop, &n->first_work, net_on_first_work, NULL);
    sigaction(SIGABRT, &on_abort, NULL);
    ensure(rc == 0);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

static void net_on_early_signal(int number)
{
    _exit(128 + number);
}

void net_begin_server(void)
{
    sigset_t hangup;
    sigemptyset(&hangup);
    sigaddset(&hangup, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &hangup, NULL);
    net_ignore_signals();
    if (getpid() == 1) { /* as in a container: the kernel drops what it has no handler for */
        struct sigaction end = {.sa_handler = net_on_early_signal};
        sigaction(SIGTERM, &end, NULL);
        sigaction(SIGINT, &end, NULL);
    }
}

struct net *net_new(void)
{
    struct net *n = mem_zalloc(1, sizeof *n);
    if (n == NULL) {
        return NULL;
    }
    int rc = uv_loop_init(&n->loop);
    if (rc < 0) {
        log_error("event=loop_failed reason=\"%s\"", uv_strerror(rc));
        mem_free(n);
        return NULL;
    }
    list_init(&n->things);
    list_init(&n->lingering);
    uv_prepare_init(&n->loop, &n->turn);
    n->turn.data = n;
    uv_prepare_start(&n->turn, net_on_prepare);
    uv_timer_init(&n->loop, &n->linger_timer);
    n->linger_timer.data = n;
    jobs_init(&n->jobs, &n->loop);
    net_prepare_process();
    net_start_pool(n);
    return n;
}

void net_run(struct net *n)
{
    uv_run(&n->loop, UV_RUN_DEFAULT);
    ensure(n->stopped); /* the prepare handle keeps the loop alive until then */
}

void net_stop(struct net *n)
{
    if (n->stopped) {
        return;
    }
    n->stopped = true;
    for (struct link *l = n->things.next; l != &n->things; l = l->next) {
        struct net_thing *t = CONTAINER(l, struct net_thing, link);
        t->stop(t);
    }
    uv_close((uv_handle_t *)&n->turn, NULL);
    uv_close((uv_handle_t *)&n->linger_timer, NULL);
    if (n->has_signals) {
        net_mask_signals(SIG_BLOCK, NULL); /* first: closing a handle makes its signal fatal again */
        for (int i = 0; i < NET_SIGNALS; i++) {
            uv_close((uv_handle_t *)&n->signals[i], NULL);
        }
    }
}

void net_free(struct net *n)
{
    if (n == NULL) {
        return;
    }
    net_stop(n);
    net_run(n); /* nothing is left to wait for, unless it never ran */
    jobs_close(&n->jobs);
    net_run(n);
    int rc = uv_loop_close(&n->loop);
    ensure(rc == 0);
    struct link *l;
    while ((l = list_pop(&n->things)) != NULL) {
        mem_free(CONTAINER(l, struct net_thing, link));
    }
    mem_free(n);
}

uint64_t net_now_ms(const struct net *n)
{
    return uv_now(&n->loop);
}

uint64_t net_unix_ms(void)
{
    struct timespec t;
    int rc = clock_gettime(CLOCK_REALTIME, &t);
    ensure(rc == 0);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

void net_on_turn(struct net *n, void (*cb)(void *ctx), void *ctx)
{
    n->on_turn = cb;
    n->turn_ctx = ctx;
}

static void net_timer_on_closed(uv_handle_t *handle)
{
    struct net_timer *t = handle->data;
    net_thing_gone(&t->thing);
}

static void net_timer_stop(struct net_thing *thing)
{
    struct net_timer *t = CONTAINER(thing, struct net_timer, thing);
    if (!uv_is_closing((uv_handle_t *)&t->handle)) {
        uv_close((uv_handle_t *)&t->handle, net_timer_on_closed);
    }
}

static void net_timer_on_due(uv_timer_t *handle)
{
    struct net_timer *t = handle->data;
    struct net *n = t->net;
    n->in_timer = true;
    t->cb(t->ctx);
    n->in_timer = false;
}

struct net_timer *net_timer_new(struct net *n, void (*cb)(void *ctx), void *ctx)
{
    ensure(!n->stopped);
    struct net_timer *t = mem_zalloc(1, sizeof *t);
    if (t == NULL) {
        return NULL;
    }
    t->net = n;
    t->cb = cb;
    t->ctx = ctx;
    uv_timer_init(&n->loop, &t->handle);
    t->handle.data = t;
    net_thing_init(n, &t->thing, net_timer_stop, false);
    return t;
}

void net_timer_set(struct net_timer *t, uint64_t at_ms)
{
    if (uv_is_closing((uv_handle_t *)&t->handle)) {
        return;
    }
    if (at_ms == UINT64_MAX) {
        uv_timer_stop(&t->handle);
        return;
    }
    uint64_t now = uv_now(&t->net->loop);
    uint64_t delay = at_ms > now ? at_ms - now : 0;
    /* libuv 1.44 runs timers until none is due: one that sets itself to "now" would keep the loop there. */
    if (t->net->in_timer && delay == 0) {
        delay = 1;
    }
    uv_timer_start(&t->handle, net_timer_on_due, delay, 0);
}

void net_timer_close(struct net_timer *t)
{
    if (t != NULL) {
        net_timer_stop(&t->thing);
        net_thing_drop(&t->thing);
    }
}

static void net_on_uv_signal(uv_signal_t *handle, int number)
{
    struct net *n = handle->data;
    n->on_signal(n->signal_ctx, number);
}

void net_on_signal(struct net *n, void (*cb)(void *ctx, int number), void *ctx)
{
    ensure(!n->stopped);
    n->on_signal = cb;
    n->signal_ctx = ctx;
    if (n->has_signals) {
        return;
    }
    n->has_signals = true;
    for (int i = 0; i < NET_SIGNALS; i++) {
        uv_signal_init(&n->loop, &n->signals[i]);
        n->signals[i].data = n;
        int rc = uv_signal_start(&n->signals[i], net_on_uv_signal, net_signal_numbers[i]);
        if (rc < 0) {
            log_error("event=signal_failed number=%d reason=\"%s\"", net_signal_numbers[i], uv_strerror(rc));
        }
    }
    net_mask_signals(SIG_UNBLOCK, NULL);
}

dkv_err net_random(void *into, size_t n)
{
    uint8_t *at = into;
    while (n > 0) {
        ssize_t got = getrandom(at, n, 0);
        if (got < 0 && errno == EINTR) {
            continue;
        }
        if (got <= 0) {
            log_error("event=random_failed reason=\"%s\"", strerror(errno));
            return DKV_IO;
        }
        at += got;
        n -= (size_t)got;
    }
    return DKV_OK;
}
