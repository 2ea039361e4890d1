/* watchdog.h - a reader that is stuck does not keep a command from ending.
 *
 * For who prints while the signals that end a command are blocked (dkvctl/session.h). When one of them has
 * waited for one to two seconds, and standard output or error takes nothing, its reader counts as gone: the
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
void watchdog_stop(struct watchdog *w);

#endif
