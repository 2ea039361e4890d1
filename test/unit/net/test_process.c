/* test_process.c - a signal reaches all that a process has started, and nobody else; its limit of files.
 *
 * The signal is one that others ignore: a bug here must not end the programs of whoever runs the tests. */
#include "base/ensure.h"
#include "lib/asserts.h"
#include "net/process.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

Suite *process_suite(void);

#define SIGNALLED 7 /* an exit code */

static void on_signal(int number)
{
    (void)number;
    _exit(SIGNALLED);
}

/* So many processes, each the child of the one before, which wait until nobody writes to `hold` any more.
 * Returns the first when the last is there. */
static pid_t line_of(int generations, const int hold[2])
{
    int ready[2];
    char byte;
    ensure(pipe(ready) == 0);
    pid_t first = fork();
    ensure(first >= 0);
    if (first == 0) {
        while (--generations > 0 && fork() == 0) {
        }
        close(ready[1]);
        close(hold[1]);
        _exit((int)read(hold[0], &byte, 1));
    }
    close(ready[1]);
    ensure(read(ready[0], &byte, 1) == 0);
    close(ready[0]);
    return first;
}

/* Exits with the number of its descendants that the signal has ended. One of them was stopped. */
static void signal_three_generations(int go)
{
    int hold[2];
    int ended = 0;
    char byte;
    ensure(pipe(hold) == 0 && prctl(PR_SET_CHILD_SUBREAPER, 1) == 0);
    pid_t child = line_of(3, hold); /* mostly within the tick in which this process began */
    ensure(kill(child, SIGSTOP) == 0 && waitpid(child, NULL, WUNTRACED) == child);
    ensure(read(go, &byte, 1) == 1);
    process_signal_descendants(SIGURG);
    close(hold[1]);
    for (int status; wait(&status) > 0;) {
        ended += WIFEXITED(status) && WEXITSTATUS(status) == SIGNALLED;
    }
    _exit(ended);
}

START_TEST(three_generations_are_signalled_and_no_sibling_older_or_younger)
{
    int hold[2];
    int go[2];
    int status;
    ck_assert(pipe(hold) == 0 && pipe(go) == 0);
    ck_assert(signal(SIGURG, on_signal) != SIG_ERR);
    pid_t older = line_of(1, hold);
    pid_t sender = fork();
    ck_assert_int_ge(sender, 0);
    if (sender == 0) {
        signal_three_generations(go[0]);
    }
    pid_t younger = line_of(1, hold);
    ck_assert_int_eq(write(go[1], "", 1), 1);
    ck_assert_int_eq(waitpid(sender, &status, 0), sender);
    ck_assert(WIFEXITED(status));
    ck_assert_int_eq(WEXITSTATUS(status), 3);
    close(hold[1]);
    ck_assert(waitpid(older, &status, 0) == older && status == 0);
    ck_assert(waitpid(younger, &status, 0) == younger && status == 0);
}
END_TEST

START_TEST(the_soft_limit_of_files_rises_as_far_as_the_hard_one)
{
    struct rlimit limit = {.rlim_cur = 50, .rlim_max = 100}; /* each test has a process of its own */
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
    ck_assert_uint_eq(process_allow_files(40), 50);
    ck_assert_uint_eq(process_allow_files(80), 80);
    ck_assert_uint_eq(process_allow_files(1000), 100);
    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
    ck_assert_uint_eq(limit.rlim_cur, 100);
}
END_TEST

Suite *process_suite(void)
{
    Suite *s = suite_create("process");
    TCase *t = tcase_create("process");
    tcase_add_test(t, three_generations_are_signalled_and_no_sibling_older_or_younger);
    tcase_add_test(t, the_soft_limit_of_files_rises_as_far_as_the_hard_one);
    suite_add_tcase(s, t);
    return s;
}
