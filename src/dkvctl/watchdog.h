/* watchdog.h - a reader that is stuck does not keep a command from ending.
 *
 * For who prints while the signals that end a command are blocked (dkvctl/session.h). When one of them has
 * waited for one to two seconds, to be read or for the end, and standard output or error takes nothing, its
 * reader counts as gone: the write that waits fails with EPIPE. Uses SIGRTMIN. */
#ifndef DKV_DKVCTL_WATCHDOG_H
#define DKV_DKVCTL_WATCHDOG_H

#include <signal.h>
#include <stdbool.h>
#include <time.h>

/* All of it is private; all-zero: it does not run. */
struct watchdog {
    timer_t timer;
    bool runs;
    volatile sig_atomic_t is_told;
    volatile sig_atomic_t ticks; /* in a row at which a signal waited */
};

/* Where the kernel has no timer to give, nothing is watched. */
void watchdog_start(struct watchdog *w);

/* A signal was read that the process is going to end by. */
void watchdog_tell(struct watchdog *w);

/* Also if it does not run. */
void watchdog_stop(struct watchdog *w);

#endif
