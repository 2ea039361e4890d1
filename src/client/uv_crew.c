/* uv_crew.c - see uv_crew.h.
 *
 * libuv has one rule for this: the loop is run by one thread at a time. So it is run with the lock held and
 * never waits (UV_RUN_NOWAIT); the waiting is a poll() of the loop's own descriptor without the lock.
 *
 * What can go wrong: while one thread polls another begins a call whose deadline comes first, or takes the
 * answer that the first waits for. Then it wakes him through a descriptor of his own: one of the loop's could
 * be read by another thread before he looks. */
#include "client/uv_crew.h"

#include "base/mem.h"
#include "client/uv_internal.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define CREW_DESCRIPTORS 12u /* 0 to 2, up to seven of libuv, one to wake, and a first connection */

struct crew {
    pthread_mutex_t lock;
    uv_loop_t loop;
    struct client *client;
    int wake; /* an eventfd, for the one that polls */

    const struct crew_wait *polling; /* what the one that polls waits for; NULL: nobody does */
    uint64_t until_ms;               /* and how long it will */
    struct link sleeping;
};

/* libuv ends the process if there are too few descriptors for its first loop, or if one that it closes is 0,
 * 1 or 2. So it is tried first whether there are enough, and those three are occupied meanwhile. */
static bool crew_make_loop(struct crew *c)
{
    int held[CREW_DESCRIPTORS];
    size_t n = 0;
    while (n < CREW_DESCRIPTORS && (held[n] = eventfd(0, EFD_CLOEXEC)) >= 0) {
        n++;
    }
    bool is_enough = n == CREW_DESCRIPTORS;
    while (n > 0 && held[n - 1] > STDERR_FILENO) {
        close(held[--n]);
    }
    c->wake = is_enough ? eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC) : -1;
    bool made = c->wake >= 0 && uv_loop_init(&c->loop) == 0;
    while (n > 0) {
        close(held[--n]);
    }
    return made;
}

struct crew *crew_new(const struct client_config *config)
{
    struct crew *c = mem_zalloc(1, sizeof *c);
    if (c == NULL) {
        return NULL;
    }
    if (!crew_make_loop(c)) {
        goto fail;
    }
    c->client = client_uv_new(&c->loop, config);
    if (c->client == NULL) {
        uv_loop_close(&c->loop);
        goto fail;
    }
    pthread_mutex_init(&c->lock, NULL); /* it cannot fail */
    list_init(&c->sleeping);
    return c;
fail:
    if (c->wake >= 0) {
        close(c->wake);
    }
    mem_free(c);
    return NULL;
}

struct client *crew_client(struct crew *c)
{
    return c->client;
}

void crew_enter(struct crew *c)
{
    pthread_mutex_lock(&c->lock);
}

void crew_leave(struct crew *c)
{
    pthread_mutex_unlock(&c->lock);
}

/* ---- waiting ------------------------------------------------------------------------------------------ */

static void crew_wake_polling(const struct crew *c)
{
    static const uint64_t one = 1;
    ssize_t n = write(c->wake, &one, sizeof one);
    (void)n; /* it fails only when he has been woken 2^64 times and never looked */
}

/* How long the loop has nothing to do; below 0: until something comes. */
static int crew_idle_ms(const struct crew *c)
{
    return uv_backend_timeout(&c->loop);
}

static uint64_t crew_until_ms(int idle_ms)
{
    return idle_ms < 0 ? UINT64_MAX : client_now_ms() + (uint64_t)idle_ms;
}

/* Send what is new and take what has come. */
static void crew_turn(struct crew *c)
{
    uv_run(&c->loop, UV_RUN_NOWAIT);
    if (c->polling != NULL && crew_until_ms(crew_idle_ms(c)) < c->until_ms) {
        crew_wake_polling(c);
    }
}

static void crew_poll(struct crew *c, const struct crew_wait *w)
{
    int idle_ms = crew_idle_ms(c);
    if (idle_ms != 0) {
        struct pollfd fds[] = {{.fd = uv_backend_fd(&c->loop), .events = POLLIN},
                               {.fd = c->wake, .events = POLLIN}};
        c->polling = w;
        c->until_ms = crew_until_ms(idle_ms);
        crew_leave(c);
        poll(fds, 2, idle_ms); /* whatever it says, there is another look at everything */
        crew_enter(c);
        c->polling = NULL;
        if ((fds[1].revents & POLLIN) != 0) {
            uint64_t woken;
            ssize_t n = read(c->wake, &woken, sizeof woken);
            (void)n;
        }
    }
    if (!w->done) {
        crew_turn(c);
    }
}

static void crew_sleep(struct crew *c, struct crew_wait *w)
{
    pthread_cond_t woken = PTHREAD_COND_INITIALIZER;
    w->sleeper = &woken;
    list_push(&c->sleeping, &w->link);
    pthread_cond_wait(&woken, &c->lock);
    list_remove(&w->link);
    w->sleeper = NULL;
    pthread_cond_destroy(&woken);
}

void crew_wait(struct crew *c, struct crew_wait *w)
{
    if (!w->done) {
        c->client->was_away = c->client->was_away || c->polling == NULL; /* answers count before deadlines */
        crew_turn(c);
    }
    while (!w->done) {
        if (c->polling == NULL) {
            crew_poll(c, w);
        } else {
            crew_sleep(c, w);
        }
    }
    if (c->polling == NULL && !list_empty(&c->sleeping)) {
        pthread_cond_signal(CONTAINER(c->sleeping.next, struct crew_wait, link)->sleeper);
    }
}

void crew_done(struct crew *c, struct crew_wait *w)
{
    w->done = true;
    if (w->sleeper != NULL) {
        pthread_cond_signal(w->sleeper);
    } else if (c->polling == w) {
        crew_wake_polling(c);
    }
}

/* ---- the end ------------------------------------------------------------------------------------------ */

void crew_close(struct crew *c)
{
    client_close(c->client, NULL, NULL);
    uv_run(&c->loop, UV_RUN_DEFAULT); /* until its last handle is gone */
    int err = uv_loop_close(&c->loop);
    ensure(err == 0);
}

void crew_free(struct crew *c)
{
    pthread_mutex_destroy(&c->lock);
    close(c->wake);
    mem_free(c);
}
