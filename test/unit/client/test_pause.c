/* test_pause.c - a client whose own loop stands still, as after Ctrl-Z, blames nobody for that if it excuses
 * pauses. The clock is moved without a tick. */
#include "rig.h"
#include "suites.h"

#define PAUSE_MS (3 * RIG_TIMEOUT)

static struct rig rig;
static struct probe probe;

static void begin(size_t endpoints, bool excuses_pauses)
{
    rig_init(&rig, endpoints, false);
    rig.core.excuses_pauses = excuses_pauses;
    rig.knows_once = true;
    rig.once = true;
    rig_call(&rig, &probe, (struct request){.op = OP_PUT, .key = slice_str("k")});
}

static void send_it(void)
{
    rig_come_up(&rig);
    ck_assert(rig.requests == 1 || rig_until_request(&rig));
}

static void stand_still(uint64_t ms)
{
    rig.now_ms += ms;
    rig_tick(&rig);
}

START_TEST(a_call_that_was_never_sent_has_its_time_yet)
{
    begin(RIG_ENDPOINTS, true);
    stand_still(PAUSE_MS);
    ck_assert_uint_eq(probe.fired, 0);
    rig_connect(&rig, rig.last_dialed);
    stand_still(PAUSE_MS);
    rig_greet(&rig, rig.last_dialed, RIG_CLUSTER);
    ck_assert(rig.requests == 1 || rig_until_request(&rig));
    ck_assert_uint_gt(rig.last.timeout_ms, RIG_TIMEOUT * 3 / 4);
    rig_answer(&rig, &rig.last, DKV_OK);
    ck_assert(probe.fired == 1 && probe.err == DKV_OK && rig.dials == 1);
    rig_fini(&rig);
}
END_TEST

/* With one endpoint nothing else would wake it before the deadline, so a pause would seem the shorter. */
START_TEST(a_call_in_flight_keeps_its_node_and_has_the_time_that_it_had_left)
{
    enum { BEFORE_MS = 600 };
    begin(_i, true);
    send_it();
    rig_pass(&rig, BEFORE_MS);
    stand_still(RIG_TIMEOUT);
    ck_assert(probe.fired == 0 && rig.requests == 1 && rig.dials == 1);
    rig_pass(&rig, RIG_TIMEOUT - BEFORE_MS - 1);
    ck_assert_uint_eq(probe.fired, 0);
    rig_pass(&rig, CLIENT_PAUSE_MS / 2 + 1);
    ck_assert(probe.fired == 1 && probe.err == DKV_UNKNOWN);
    rig_fini(&rig);
}
END_TEST

START_TEST(ticks_that_are_all_a_little_late_make_no_call_longer)
{
    begin(1, true);
    send_it();
    for (uint64_t end_ms = rig.now_ms + RIG_TIMEOUT; rig.now_ms < end_ms;) {
        stand_still(CLIENT_PAUSE_MS);
    }
    ck_assert_uint_eq(probe.fired, 1);
    rig_fini(&rig);
}
END_TEST

/* Its shard may have forgotten the first copy. */
START_TEST(no_write_is_sent_again_after_a_pause_as_long_as_its_life)
{
    begin(RIG_ENDPOINTS, true);
    send_it();
    if (_i == 0) {
        rig_close(&rig, rig.last.conn, "reset");
    }
    stand_still(WRITE_LIFE_MS);
    rig_pass(&rig, rig.core.patience_ms + BACKOFF_MAX_MS);
    ck_assert(probe.fired == 1 && probe.err == DKV_UNKNOWN && rig.requests == 1);
    rig_fini(&rig);
}
END_TEST

/* As dkv.h promises. */
START_TEST(the_call_of_any_other_client_takes_its_timeout_at_most)
{
    begin(RIG_ENDPOINTS, false);
    send_it();
    stand_still(PAUSE_MS);
    ck_assert(probe.fired == 1 && probe.err == DKV_UNKNOWN);
    rig_fini(&rig);
}
END_TEST

Suite *pause_suite(void)
{
    Suite *s = suite_create("pause");
    TCase *t = tcase_create("pause");
    tcase_add_test(t, a_call_that_was_never_sent_has_its_time_yet);
    tcase_add_loop_test(t, a_call_in_flight_keeps_its_node_and_has_the_time_that_it_had_left, 1,
                        RIG_ENDPOINTS + 1);
    tcase_add_test(t, ticks_that_are_all_a_little_late_make_no_call_longer);
    tcase_add_loop_test(t, no_write_is_sent_again_after_a_pause_as_long_as_its_life, 0, 2);
    tcase_add_test(t, the_call_of_any_other_client_takes_its_timeout_at_most);
    suite_add_tcase(s, t);
    return s;
}
