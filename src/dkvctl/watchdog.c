/* watchdog.c - a timer's signal looks every second; all that it calls is async-signal-safe. */
#include "dkvctl/watchdog.h"

#include "base/ensure.h"
#include "net/process.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#define WATCHDOG_TICKS 2 /* of a second each, and the first may come at once */

/* If fd takes nothing now, it becomes a pipe without a reader: a write that waits is restarted, and fails. */
static void watchdog_break_if_full(int fd)
{
    struct pollfd room = {.fd = fd, .events = POLLOUT};
    int ends[2];
    if (poll(&room, 1, 0) == 0 && pipe(ends) == 0) {
        dup2(ends[1], fd);
        close(ends[0]);
        close(ends[1]);
    }
}

static bool watchdog_sees_signal(void)
{
    sigset_t pending;
    sigpending(&pending);
    for (size_t i = 0; i < PROCESS_END_SIGNALS; i++) {
        if (sigismember(&pending, process_end_signals[i]) == 1) {
            return true;
        }
    }
    return false;
}

static void watchdog_on_tick(int number, siginfo_t *info, void *context)
{
    (void)number;
    (void)context;
    if (info->si_code != SI_TIMER) {
        return;
    }
    struct watchdog *w = info->si_value.sival_ptr;
    int was = errno;
    w->ticks = w->is_told || watchdog_sees_signal() ? w->ticks + 1 : 0;
    if (w->ticks >= WATCHDOG_TICKS) {
        watchdog_break_if_full(STDOUT_FILENO);
        watchdog_break_if_full(STDERR_FILENO);
    }
    errno = was;
}

void watchdog_start(struct watchdog *w)
{
    struct sigevent tick = {
        .sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGRTMIN, .sigev_value.sival_ptr = w};
    const struct sigaction on_tick = {.sa_sigaction = watchdog_on_tick, .sa_flags = SA_SIGINFO | SA_RESTART};
    const struct itimerspec each_second = {.it_value.tv_sec = 1, .it_interval.tv_sec = 1};
    ensure(!w->runs);
    *w = (struct watchdog){0};
    sigaction(SIGRTMIN, &on_tick, NULL);
    w->runs = timer_create(CLOCK_MONOTONIC, &tick, &w->timer) == 0;
    if (w->runs) {
        timer_settime(w->timer, 0, &each_second, NULL);
    }
}

void watchdog_tell(struct watchdog *w)
{
    w->is_told = 1;
}

void watchdog_stop(struct watchdog *w)
{
    if (w->runs) {
        timer_delete(w->timer);
        w->runs = false;
    }
}
