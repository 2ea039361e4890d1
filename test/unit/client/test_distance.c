/* test_distance.c - the core tells a node that hangs from one that is far away, has nothing to say, or lies
 * behind a narrow link. */
#include "proto/native.h"
#include "rig.h"
#include "suites.h"

static struct rig rig;
static struct probe probe;

static void begin(size_t endpoints, struct request request)
{
    rig_init(&rig, endpoints, false);
    rig.knows_once = true; /* older nodes have no watches */
    rig_call(&rig, &probe, request);
}

static void begin_poll(size_t endpoints, uint32_t timeout_ms)
{
    struct request q = {.op = OP_WATCH, .key = slice_str("k"), .token = slice_str("cursor")};
    q.timeout_ms = timeout_ms;
    begin(endpoints, q);
    rig_come_up(&rig);
    ck_assert(rig_until_request(&rig));
}

/* The first connection has served. */
static void end_well(void)
{
    ck_assert_uint_eq(rig.dials, 1);
    rig_answer(&rig, &rig.last, DKV_OK);
    ck_assert(probe.fired == 1 && probe.err == DKV_OK);
    rig_fini(&rig);
}

START_TEST(to_connect_and_to_be_greeted_may_each_take_most_of_the_patience)
{
    begin(1, (struct request){.op = OP_GET, .key = slice_str("k")});
    ck_assert(rig_until_dial(&rig));
    rig_pass(&rig, rig.core.patience_ms - 1);
    rig_connect(&rig, rig.last_dialed);
    rig_pass(&rig, rig.core.patience_ms - 1);
    rig_greet(&rig, rig.last_dialed, RIG_CLUSTER);
    ck_assert(rig_until_request(&rig));
    end_well();
}
END_TEST

/* The node takes all the time that it is given, and a third of the patience goes by on the way. */
START_TEST(a_poll_without_events_comes_back)
{
    begin_poll(_i, 0);
    ck_assert_uint_ge(rig.last.timeout_ms, rig.core.patience_ms / 2);
    rig_pass(&rig, rig.last.timeout_ms + rig.core.patience_ms / 3);
    end_well();
}
END_TEST

/* Only then is the only endpoint dialed anew. */
START_TEST(a_poll_that_nobody_answers_ends_long_before_a_long_timeout)
{
    begin_poll(1, TIMEOUT_MS_MAX);
    unsigned conn = rig.last.conn;
    rig_pass(&rig, RIG_TIMEOUT);
    ck_assert(probe.fired == 1 && probe.err == DKV_UNAVAILABLE);
    ck_assert(!rig.conns[conn].open);
    rig_fini(&rig);
}
END_TEST

/* Each part of the answer comes just before its node would seem to hang; with one endpoint, and with more. */
START_TEST(a_poll_lasts_while_its_answer_is_coming_in)
{
    struct buf answer = {0};
    begin_poll(_i, TIMEOUT_MS_MAX);
    native_put_reply(&answer, rig.last.id, &(struct reply){.value = slice_str("a long event")});
    ck_assert_uint_gt(answer.len * (rig.core.patience_ms - 1), UINT64_C(3) * RIG_TIMEOUT);
    for (size_t i = 0; i < answer.len; i++) {
        rig_pass(&rig, rig.core.patience_ms - 1);
        ck_assert_uint_eq(probe.fired, 0);
        rig_bytes(&rig, rig.last.conn, slice_of(answer.data + i, 1));
    }
    ck_assert(probe.fired == 1 && probe.err == DKV_OK && rig.requests == 1);
    buf_fini(&answer);
    rig_fini(&rig);
}
END_TEST

/* Neither when the rest does not come, nor beyond its timeout. */
START_TEST(a_poll_does_not_last_for_ever)
{
    static const struct {
        uint32_t timeout_ms;
        uint64_t ends_ms;
    } cases[] = {{TIMEOUT_MS_MAX, 1000 + RIG_TIMEOUT}, {RIG_TIMEOUT + 10, RIG_TIMEOUT + 10}};
    begin_poll(1, cases[_i].timeout_ms);
    rig_pass(&rig, 1000);
    rig_bytes(&rig, rig.last.conn, slice_str("\x94")); /* an array of four begins */
    rig_pass(&rig, cases[_i].ends_ms - 1000 - 1);
    ck_assert_uint_eq(probe.fired, 0);
    rig_pass(&rig, 1);
    ck_assert(probe.fired == 1 && probe.err == DKV_UNAVAILABLE);
    ck_assert_ptr_nonnull(strstr(rig.core.last, "while an answer was coming in"));
    rig_fini(&rig);
}
END_TEST

/* Its connection has stood for so long that the clock is asked for again. */
static void begin_short_write_after_rest(uint32_t timeout_ms)
{
    begin(1, (struct request){.op = OP_GET, .key = slice_str("k")});
    rig.once = true;
    rig_come_up(&rig);
    ck_assert(rig_until_request(&rig));
    rig_answer(&rig, &rig.last, DKV_OK);
    rig_pass(&rig, CLIENT_CLOCK_MS);
    rig_call(&rig, &probe, (struct request){.op = OP_PUT, .key = slice_str("k"), .timeout_ms = timeout_ms});
}

/* As the renewal of a short lease: the greeting takes one round trip, and no second one is left. */
START_TEST(a_call_that_had_no_round_trip_left_does_not_cost_the_connection)
{
    const uint32_t round_trip_ms = 200;
    begin_short_write_after_rest(round_trip_ms * 3 / 2);
    unsigned conn = rig.last.conn;
    rig_pass(&rig, round_trip_ms);
    rig_greet(&rig, conn, RIG_CLUSTER);
    rig_pass(&rig, round_trip_ms);
    ck_assert(probe.fired == 1 && probe.err == DKV_UNKNOWN);
    ck_assert(rig.conns[conn].open);
    rig_fini(&rig);
}
END_TEST

/* ---- narrow links ------------------------------------------------------------------------------------- */

#define PACKET_BYTES 1000u

static struct request long_put(void)
{
    static const uint8_t value[4 * SHORT_BYTES];
    return (struct request){.op = OP_PUT,
                            .key = slice_str("k"),
                            .value = slice_of(value, sizeof value),
                            .timeout_ms = TIMEOUT_MS_MAX};
}

static void begin_with_identity(struct request request)
{
    begin(RIG_ENDPOINTS, request);
    rig.once = true;
    rig_come_up(&rig);
    ck_assert(rig_until_request(&rig));
}

/* Whenever the core looks, one more packet of so many bytes has arrived; until so few are left, or it hangs
 * up. Returns how long that took. */
static uint64_t trickle(size_t from, size_t to)
{
    uint64_t begun_ms = rig.now_ms;
    for (size_t left = from; left > to && rig.dials == 1;) {
        left = left > to + PACKET_BYTES ? left - PACKET_BYTES : to;
        rig.now_ms = rig.wake_ms;
        client_core_on_undelivered(&rig.core, rig.last.conn, left, rig.now_ms);
        rig_tick(&rig);
    }
    return rig.now_ms - begun_ms;
}

START_TEST(a_long_request_is_sent_once_however_long_it_takes_to_arrive)
{
    begin_with_identity(long_put());
    ck_assert_uint_gt(trickle(long_put().value.len, 0), 5 * rig.core.patience_ms);
    rig_pass(&rig, rig.core.patience_ms * 3 / 4); /* for the node's own work */
    end_well();
}
END_TEST

START_TEST(a_call_that_ends_behind_a_long_request_does_not_cut_that_off)
{
    struct probe behind;
    begin_with_identity(long_put());
    struct rig_sent put = rig.last;
    rig_call(&rig, &behind, (struct request){.op = OP_GET, .key = slice_str("k")});
    rig_tick(&rig);
    trickle(long_put().value.len, 0);
    ck_assert(behind.fired == 1 && behind.err == DKV_UNAVAILABLE);
    rig.last = put;
    end_well();
}
END_TEST

/* When all has arrived, and when nothing more does. */
START_TEST(a_node_that_has_taken_a_long_request_may_still_hang)
{
    size_t left = (size_t)_i * PACKET_BYTES;
    begin_with_identity(long_put());
    trickle(long_put().value.len, left);
    uint64_t end_ms = rig.now_ms + rig.core.patience_ms;
    while (rig.dials == 1) {
        rig.now_ms = rig.wake_ms;
        ck_assert_uint_le(rig.now_ms, end_ms);
        client_core_on_undelivered(&rig.core, rig.last.conn, left, rig.now_ms);
        rig_tick(&rig);
    }
    rig_fini(&rig);
}
END_TEST

/* Its rest would be in the way of all that follow, even if the node answers others. And when all has
 * arrived, a node that has said nothing hangs. */
START_TEST(a_long_request_whose_time_is_up_takes_its_connection_along)
{
    const bool has_arrived = _i;
    struct request put = long_put();
    put.timeout_ms = 500;
    begin_with_identity(put);
    unsigned conn = rig.last.conn;
    trickle(put.value.len, put.value.len - PACKET_BYTES);
    if (has_arrived) {
        client_core_on_undelivered(&rig.core, conn, 0, rig.now_ms);
    } else {
        rig_answer(&rig, &(struct rig_sent){.id = rig.last.id - 1, .conn = conn}, DKV_OK);
    }
    rig_pass(&rig, put.timeout_ms);
    ck_assert(probe.fired == 1 && probe.err == DKV_UNKNOWN);
    ck_assert(!rig.conns[conn].open);
    rig_fini(&rig);
}
END_TEST

/* The machine of a frozen node takes what comes. */
START_TEST(a_later_request_that_arrives_is_no_sign_of_life)
{
    struct probe later;
    begin_with_identity(long_put());
    rig_call(&rig, &later, long_put());
    rig_tick(&rig);
    ck_assert_uint_eq(rig.requests, 2);
    ck_assert_uint_eq(trickle(long_put().value.len, 0), rig.core.patience_ms);
    ck_assert_uint_eq(rig.dials, 2);
    rig_fini(&rig);
}
END_TEST

Suite *distance_suite(void)
{
    Suite *s = suite_create("distance");
    TCase *t = tcase_create("distance");
    tcase_add_test(t, to_connect_and_to_be_greeted_may_each_take_most_of_the_patience);
    tcase_add_loop_test(t, a_poll_without_events_comes_back, 1, RIG_ENDPOINTS + 1);
    tcase_add_test(t, a_poll_that_nobody_answers_ends_long_before_a_long_timeout);
    tcase_add_loop_test(t, a_poll_lasts_while_its_answer_is_coming_in, 1, RIG_ENDPOINTS + 1);
    tcase_add_loop_test(t, a_poll_does_not_last_for_ever, 0, 2);
    tcase_add_test(t, a_call_that_had_no_round_trip_left_does_not_cost_the_connection);
    tcase_add_test(t, a_long_request_is_sent_once_however_long_it_takes_to_arrive);
    tcase_add_test(t, a_call_that_ends_behind_a_long_request_does_not_cut_that_off);
    tcase_add_loop_test(t, a_node_that_has_taken_a_long_request_may_still_hang, 0, 2);
    tcase_add_loop_test(t, a_long_request_whose_time_is_up_takes_its_connection_along, 0, 2);
    tcase_add_test(t, a_later_request_that_arrives_is_no_sign_of_life);
    suite_add_tcase(s, t);
    return s;
}
