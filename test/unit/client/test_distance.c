/* test_distance.c - the core tells a node that is far away, or has nothing to say, from one that hangs. */
#include "rig.h"
#include "suites.h"

static struct rig rig;
static struct probe probe;

static void begin(size_t endpoints, struct request request)
{
    rig_init(&rig, endpoints, false);
    rig.knows_once = true; /* older nodes have no watches */
    probe = (struct probe){.call = {.request = request, .cb = probe_on_reply}};
    client_core_call(&rig.core, &probe.call, rig.now_ms);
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
    rig_pass(&rig, CLIENT_POLL_MS_MAX);
    ck_assert(probe.fired == 1 && probe.err == DKV_UNAVAILABLE);
    ck_assert(!rig.conns[conn].open);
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
    suite_add_tcase(s, t);
    return s;
}
