/* watchdog.h - a reader that is stuck does not keep a command from ending.
 *
 * For who prints while the signals that end a command are blocked (dkvctl/session.h). From one to two seconds
 * after one of them has come, the reader of a standard output or error that takes nothing counts as gone: the
 * write that waits fails with EPIPE. Uses SIGRTMIN. */
#ifndef DKV_DKVCTL_WATCHDOG_H
#define DKV_DKVCTL_WATCHDOG_H

#include <stdbool.h>
#include <time.h>

struct watchdog {
    timer_t timer; /* private */
    bool runs;     /* private */
};

/* Where the kernel has no timer to give, nothing is watched. */
void watchdog_start(struct watchdog *w);

/* A signal was read. One that is still pending it sees by itself. */
void watchdog_tell(void);

/* Also if it does not run. */
void watchdog_stop(struct watchdog *w);

#endif
