/* test_lookup.c - a host name does no harm to the program that uses libdkv. */
#include "answerer.h"
#include "suites.h"

#include "base/limits.h"
#include "client/uv_lookup.h"
#include "dkv.h"
#include "lib/asserts.h"
#include "lib/resolver.h"

#include <limits.h>
#include <netdb.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

static const struct address slow = {.host = SLOW_NAME, .port = 1};

static void get_by_name(void)
{
    struct answerer a;
    struct dkv *db = NULL;
    char endpoint[32];
    answerer_start(&a, ANSWERER_HONEST);
    snprintf(endpoint, sizeof endpoint, TWO_NAME ":%u", (unsigned)a.port);
    ck_assert_int_eq(dkv_open(&db, endpoint, NULL), DKV_OK);
    const struct dkv_reply *r = dkv_wait(dkv_get(db, dkv_str("key"), NULL));
    ck_assert_int_eq(r->error, DKV_OK);
    dkv_free(r);
    dkv_close(db);
    answerer_stop(&a);
}

/* A get by a client of its own. */
static void get_in_vain(const char *endpoint, const char *message)
{
    struct dkv *db = NULL;
    ck_assert_int_eq(dkv_open(&db, endpoint, &(struct dkv_options){.timeout_ms = 1000}), DKV_OK);
    const struct dkv_reply *r = dkv_wait(dkv_get(db, dkv_str("key"), NULL));
    ck_assert_int_eq(r->error, DKV_UNAVAILABLE);
    ck_assert_msg(strstr(r->message, message) != NULL, "%s", r->message);
    dkv_free(r);
    dkv_close(db);
}

/* False: it could not be started. It has no callback, which must not fire. */
static bool start_and_cancel(void)
{
    uv_loop_t loop;
    const char *why = NULL;
    ck_assert_int_eq(uv_loop_init(&loop), 0);
    struct lookup *l = lookup_start(&loop, &slow, NULL, NULL, &why);
    if (l != NULL) {
        lookup_cancel(l);
    }
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
    return why == NULL;
}

static void leave_hanging(unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        ck_assert(start_and_cancel());
    }
    resolver_await(n);
}

static void expect_good_end(pid_t child)
{
    int status = 1;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
}

START_TEST(a_name_without_an_address_is_told_in_the_words_of_the_resolver)
{
    get_in_vain(NO_NAME ":1", gai_strerror(EAI_NONAME));
}
END_TEST

START_TEST(closing_waits_for_no_name_server)
{
    get_in_vain(SLOW_NAME ":1", "not resolved in time");
}
END_TEST

START_TEST(a_signal_that_the_program_blocks_later_stays_pending)
{
    sigset_t signals;
    int number = 0;
    get_by_name();
    leave_hanging(1);
    sigemptyset(&signals);
    sigaddset(&signals, SIGUSR1);
    ck_assert_int_eq(pthread_sigmask(SIG_BLOCK, &signals, NULL), 0);
    ck_assert_int_eq(kill(getpid(), SIGUSR1), 0);
    ck_assert_int_eq(sigwait(&signals, &number), 0);
}
END_TEST

START_TEST(lookups_that_hang_are_bounded_and_give_their_room_back)
{
    leave_hanging(LOOKUPS_LEFT_MAX);
    ck_assert(!start_and_cancel());
    get_in_vain(SLOW_NAME ":1", "too many lookups hang");
    resolver_answer(UINT_MAX);
    while (!start_and_cancel()) { /* until the first of them has ended */
        sched_yield();
    }
}
END_TEST

START_TEST(a_child_process_can_exit)
{
    get_by_name();
    pid_t child = fork();
    if (child == 0) {
        exit(0); /* with the destructors of all libraries */
    }
    expect_good_end(child);
}
END_TEST

START_TEST(without_threads_a_call_says_so)
{
    pid_t child = fork();
    if (child == 0) {
        if (geteuid() == 0) { /* to whom the limit does not apply */
            ck_assert_int_eq(setuid(65534), 0);
        }
        ck_assert_int_eq(setrlimit(RLIMIT_NPROC, &(struct rlimit){0}), 0);
        get_in_vain(TWO_NAME ":1", "cannot make a thread");
        _exit(0);
    }
    expect_good_end(child);
}
END_TEST

START_TEST(lookups_of_its_parent_take_no_room_in_a_child)
{
    leave_hanging(LOOKUPS_LEFT_MAX);
    pid_t child = fork();
    if (child == 0) {
        get_by_name();
        _exit(0);
    }
    expect_good_end(child);
}
END_TEST

Suite *lookup_suite(void)
{
    Suite *s = suite_create("lookup");
    TCase *t = tcase_create("threads"); /* also under ThreadSanitizer */
    tcase_set_timeout(t, 30);
    tcase_add_test(t, a_name_without_an_address_is_told_in_the_words_of_the_resolver);
    tcase_add_test(t, closing_waits_for_no_name_server);
    tcase_add_test(t, a_signal_that_the_program_blocks_later_stays_pending);
    tcase_add_test(t, lookups_that_hang_are_bounded_and_give_their_room_back);
    suite_add_tcase(s, t);
    t = tcase_create("children");
    tcase_set_timeout(t, 30);
    tcase_add_test(t, a_child_process_can_exit);
    tcase_add_test(t, without_threads_a_call_says_so);
    tcase_add_test(t, lookups_of_its_parent_take_no_room_in_a_child);
    suite_add_tcase(s, t);
    return s;
}
