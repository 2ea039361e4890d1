/* thread.c - see thread.h. A thread inherits the mask of its maker; set later, a signal could come first. */
#include "base/thread.h"

#include <signal.h>

bool thread_start(pthread_t *out, void *(*run)(void *), void *arg)
{
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool is_made = pthread_create(out, NULL, run, arg) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return is_made;
}
