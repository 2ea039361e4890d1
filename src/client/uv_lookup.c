/* uv_lookup.c - see uv_lookup.h.
 *
 * Happy path: the thread asks (lookup_run) and rings; the loop joins it and calls back (lookup_on_bell).
 *
 * What can go wrong: the lookup is canceled, and nothing can stop a thread that waits for a name server. It
 * is left to itself, never rings, and whichever of thread and loop lets go last frees. Such threads outlive
 * their client, so they are counted as strays, and libdkv.so is never unloaded (local.mk). */
#include "client/uv_lookup.h"

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/strays.h"
#include "base/thread.h"

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

enum lookup_state {
    LOOKUP_ASKED,
    LOOKUP_ANSWERED, /* the thread came first, */
    LOOKUP_LEFT,     /* or the cancel did */
};

struct lookup {
    struct address of;
    lookup_cb cb;
    void *ctx;
    uv_async_t bell;
    pthread_t thread;
    atomic_uint holders;  /* thread and loop */
    pthread_mutex_t lock; /* of state, and so that the bell is not closed while it is rung */
    enum lookup_state state;
    struct addrinfo *found; /* owned; with the next, the thread's alone until it is joined */
    const char *why;
};

static void lookup_release(struct lookup *l)
{
    if (atomic_fetch_sub(&l->holders, 1) > 1) {
        return;
    }
    if (l->found != NULL) {
        freeaddrinfo(l->found);
    }
    pthread_mutex_destroy(&l->lock);
    mem_free(l);
}

/* ---- the thread --------------------------------------------------------------------------------------- */

static void *lookup_run(void *arg)
{
    static const struct addrinfo want = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct lookup *l = arg;
    char port[8];
    snprintf(port, sizeof port, "%u", (unsigned)l->of.port);
    int code = getaddrinfo(l->of.host, port, &want, &l->found);
    if (code != 0) {
        l->why = code == EAI_SYSTEM && errno != 0 ? uv_strerror(-errno) : gai_strerror(code);
    }
    pthread_mutex_lock(&l->lock);
    if (l->state == LOOKUP_LEFT) {
        strays_remove();
    } else {
        l->state = LOOKUP_ANSWERED;
        uv_async_send(&l->bell);
    }
    pthread_mutex_unlock(&l->lock);
    lookup_release(l);
    return NULL;
}

/* ---- the loop ----------------------------------------------------------------------------------------- */

static void lookup_on_closed(uv_handle_t *bell)
{
    lookup_release(bell->data);
}

void lookup_cancel(struct lookup *l)
{
    pthread_mutex_lock(&l->lock);
    bool hangs = l->state == LOOKUP_ASKED;
    if (hangs) {
        l->state = LOOKUP_LEFT;
        strays_add();
    }
    pthread_mutex_unlock(&l->lock);
    if (hangs) {
        pthread_detach(l->thread);
    } else {
        pthread_join(l->thread, NULL); /* it has only to return */
    }
    uv_close((uv_handle_t *)&l->bell, lookup_on_closed);
}

static void lookup_on_bell(uv_async_t *bell)
{
    struct lookup *l = bell->data;
    lookup_cancel(l); /* the memory stays until the bell is closed */
    struct addrinfo *found = l->found;
    l->found = NULL;
    l->cb(l->ctx, found, l->why);
}

struct lookup *lookup_start(uv_loop_t *loop, const struct address *of, lookup_cb cb, void *ctx,
                            const char **why)
{
    if (strays_count() >= LOOKUPS_LEFT_MAX) {
        *why = "too many lookups hang: no name server answers";
        return NULL;
    }
    struct lookup *l = mem_zalloc(1, sizeof *l);
    if (l == NULL) {
        *why = err_text(DKV_NO_MEMORY);
        return NULL;
    }
    *l = (struct lookup){.of = *of, .cb = cb, .ctx = ctx, .holders = 2, .lock = PTHREAD_MUTEX_INITIALIZER};
    uv_async_init(loop, &l->bell, lookup_on_bell); /* it cannot fail: the loop has the descriptor already */
    l->bell.data = l;
    if (!thread_start(&l->thread, lookup_run, l)) {
        atomic_store(&l->holders, 1);
        uv_close((uv_handle_t *)&l->bell, lookup_on_closed);
        *why = "cannot make a thread to look up the name (see ulimit -u and pids.max)";
        return NULL;
    }
    return l;
}
