/* test_reasons.c - what the log says of a link that goes down, or does not come up. */
#include "world.h"

#include "base/log.h"
#include "lib/asserts.h"
#include "lib/caught.h"
#include "peer/peers_internal.h"

Suite *reasons_suite(void);

#define UNREACHABLE "warn event=unreachable node=n2 address=h:7002 "

static struct world w;

static void setup(void)
{
    world_init(&w);
    log_set_level(LOG_INFO);
    caught_begin();
}

static void teardown(void)
{
    world_fini(&w);
    caught_end();
}

static unsigned times_logged(const char *words)
{
    unsigned n = 0;
    for (const char *at = caught_text(); (at = strstr(at, words)) != NULL; at++) {
        n++;
    }
    return n;
}

/* Each dial of n1, the one that is due first. Afterwards one is due again. */
static void fail_dials_for(uint64_t ms)
{
    for (uint64_t end_ms = w.now_ms + ms; w.now_ms < end_ms; world_pass(&w, LINK_RETRY_MS)) {
        world_fail_dial(&w, &w.n1);
    }
}

START_TEST(dials_that_go_on_failing_are_told_once_a_minute)
{
    fail_dials_for(UNREACHABLE_AFTER_MS);
    ck_assert_str_eq(caught_text(), "");
    fail_dials_for(UNREACHABLE_EVERY_MS);
    ck_assert_uint_eq(times_logged("event="), 1);
    ck_assert_uint_eq(times_logged(UNREACHABLE "reason=\"no way\"\n"), 1);
    world_refuse_dial(&w, &w.n1);
    ck_assert_uint_eq(times_logged(UNREACHABLE "reason=\"nobody there\"\n"), 1);
}
END_TEST

START_TEST(after_a_link_was_up_the_time_counts_anew)
{
    fail_dials_for(UNREACHABLE_AFTER_MS);
    struct pipe *p = world_connect(&w, &w.n1);
    world_run(&w);
    ck_assert_uint_eq(times_logged("info event=link node=n2 up=1\n"), 1);
    pipe_break(p);
    world_run(&w);
    world_pass(&w, LINK_RETRY_MS);
    fail_dials_for(UNREACHABLE_AFTER_MS);
    ck_assert_uint_eq(times_logged(UNREACHABLE), 0);
    fail_dials_for(LINK_RETRY_MS);
    ck_assert_uint_eq(times_logged(UNREACHABLE), 1);
}
END_TEST

START_TEST(what_takes_the_call_and_is_no_node_is_told)
{
    static const char *const lines[] = {
        UNREACHABLE "reason=\"connected, but the greeting is not answered\"\n",
        UNREACHABLE "reason=\"closed by the other end\"\n",
    };
    struct stranger s = {0};
    fail_dials_for(UNREACHABLE_AFTER_MS);
    stranger_answer(&w, &w.n1, &s);
    if (_i == 0) {
        world_pass(&w, HANDSHAKE_MS);
    }
    stranger_forget(&s);
    ck_assert_uint_eq(times_logged(lines[_i]), 1);
}
END_TEST

START_TEST(a_refusal_is_told)
{
    w.n2.policy = ANSWER_REFUSE;
    w.n2.refuse_err = DKV_CONFIG;
    w.n2.refuse_detail = "no";
    fail_dials_for(UNREACHABLE_AFTER_MS);
    world_connect(&w, &w.n1);
    world_run(&w);
    ck_assert_uint_eq(times_logged(UNREACHABLE "reason=\"it refuses this node\"\n"), 1);
}
END_TEST

START_TEST(to_greet_anew_is_no_failure)
{
    struct stranger s = {0};
    fail_dials_for(UNREACHABLE_AFTER_MS);
    stranger_answer(&w, &w.n1, &s);
    peers_rehello(w.n1.peers);
    stranger_forget(&s);
    ck_assert_str_eq(caught_text(), "");
}
END_TEST

/* The end of either connection takes the link down. */
START_TEST(a_link_that_breaks_says_what_the_system_said)
{
    struct pipe *to_n2 = world_connect(&w, &w.n1);
    struct pipe *to_n1 = world_connect(&w, &w.n2);
    world_run(&w);
    struct pipe *p = _i == 0 ? to_n2 : to_n1;
    pipe_stream(p, _i == 0 ? PIPE_A : PIPE_B)->broken = "a shark";
    pipe_break(p);
    world_run(&w);
    ck_assert_uint_eq(times_logged("info event=link node=n2 up=0 reason=\"a shark\"\n"), 1);
}
END_TEST

Suite *reasons_suite(void)
{
    Suite *s = suite_create("reasons");
    TCase *t = tcase_create("reasons");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, dials_that_go_on_failing_are_told_once_a_minute);
    tcase_add_test(t, after_a_link_was_up_the_time_counts_anew);
    tcase_add_loop_test(t, what_takes_the_call_and_is_no_node_is_told, 0, 2);
    tcase_add_test(t, a_refusal_is_told);
    tcase_add_test(t, to_greet_anew_is_no_failure);
    tcase_add_loop_test(t, a_link_that_breaks_says_what_the_system_said, 0, 2);
    suite_add_tcase(s, t);
    return s;
}
