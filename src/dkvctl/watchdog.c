/* watchdog.c - a timer's signal looks every second; all that it calls is async-signal-safe. */
#include "dkvctl/watchdog.h"

#include "net/process.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

static void watchdog_set_handler(int number, void (*handler)(int number))
{
    sigaction(number, &(struct sigaction){.sa_handler = handler, .sa_flags = SA_RESTART}, NULL);
}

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

static void watchdog_on_overdue(int number)
{
    (void)number;
    int was = errno;
    watchdog_break_if_full(STDOUT_FILENO);
    watchdog_break_if_full(STDERR_FILENO);
    errno = was;
}

static void watchdog_on_told(int number)
{
    watchdog_set_handler(number, watchdog_on_overdue);
}

static void watchdog_on_tick(int number)
{
    sigset_t pending;
    sigpending(&pending);
    for (size_t i = 0; i < PROCESS_END_SIGNALS; i++) {
        if (sigismember(&pending, process_end_signals[i]) == 1) {
            watchdog_on_told(number);
        }
    }
}

void watchdog_start(struct watchdog *w)
{
    struct sigevent tick = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGRTMIN};
    const struct itimerspec each_second = {.it_value.tv_sec = 1, .it_interval.tv_sec = 1};
    watchdog_set_handler(SIGRTMIN, watchdog_on_tick);
    w->runs = timer_create(CLOCK_MONOTONIC, &tick, &w->timer) == 0;
    if (w->runs) {
        timer_settime(w->timer, 0, &each_second, NULL);
    }
}

void watchdog_tell(void)
{
    watchdog_set_handler(SIGRTMIN, watchdog_on_told);
}

void watchdog_stop(struct watchdog *w)
{
    if (w->runs) {
        timer_delete(w->timer);
        w->runs = false;
    }
}
