/* strays.c - see strays.h. */
#include "base/strays.h"

#include <pthread.h>
#include <stdatomic.h>

static atomic_uint strays;

static void strays_on_fork(void)
{
    atomic_store(&strays, 0);
}

static void strays_watch_forks(void)
{
    pthread_atfork(NULL, NULL, strays_on_fork);
}

void strays_add(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, strays_watch_forks);
    atomic_fetch_add(&strays, 1);
}

void strays_remove(void)
{
    atomic_fetch_sub(&strays, 1);
}

unsigned strays_count(void)
{
    return atomic_load(&strays);
}
