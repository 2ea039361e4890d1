/* test_crowd.c - many Redis clients at once, each with a deep pipeline of short requests. */
#include "front/door_internal.h"
#include "unit/front/ask.h"
#include "unit/front/guest.h"
#include "unit/front/suites.h"

#define CROWD 64u
#define PING  "PING\r\n"
#define PONG  "+PONG\r\n"

static struct hall hall;
static struct guest crowd[CROWD];

static void setup(void)
{
    hall_open(&hall, running_large(1, 2), 1);
    for (unsigned i = 0; i < CROWD; i++) {
        guest_call(&crowd[i], &hall);
    }
}

static void teardown(void)
{
    for (unsigned i = 0; i < CROWD; i++) {
        guest_fini(&crowd[i]);
    }
    hall_close(&hall);
    world_free(hall.world);
}

static const struct conn *conn(unsigned i)
{
    return crowd[i].at_door->owner;
}

/* The door reads this now: first, and so many pings behind it. */
static void arrive(unsigned i, const char *first, unsigned pings)
{
    struct buf text = {0};
    buf_put_text(&text, first);
    while (pings-- > 0) {
        buf_put_text(&text, PING);
    }
    crowd[i].at_door->events->on_data(crowd[i].at_door, buf_slice(&text));
    buf_fini(&text);
}

/* Pings that are answered, and have not left. */
static size_t answered(unsigned i)
{
    return conn(i)->out.len / strlen(PONG);
}

START_TEST(pipelines_share_a_turn_and_who_asks_for_little_passes_them)
{
    enum { PINGS = 5000, LAST = CROWD - 1 };
    for (unsigned i = 0; i < LAST; i++) {
        arrive(i, "", PINGS);
    }
    arrive(LAST, "", 10);
    ck_assert_uint_eq(answered(0), PINGS);
    ck_assert_uint_eq(answered(LAST), 10);
    ck_assert(conn(LAST - 1)->paused);
    for (unsigned turn = 0; turn < 2; turn++) {
        size_t all = 0;
        for (unsigned i = 0; i < CROWD; i++) {
            all += answered(i);
        }
        ck_assert_uint_gt(all, 4 * PINGS);
        ck_assert_uint_lt(all, 10 * PINGS);
        ck_assert_uint_gt(answered(LAST - 1), 0);
        ck_assert_uint_eq(door_deadline(hall.door), 0);
        door_turn(hall.door);
    }
    hall_settle(&hall);
    for (unsigned i = 0; i < LAST; i++) {
        ck_assert_uint_eq(crowd[i].heard.len, PINGS * strlen(PONG));
    }
}
END_TEST

/* More than the work of two turns, though each has only one of them begun. */
static void arrive_with_three_echoes_each(void)
{
    struct buf echoes = {0};
    for (unsigned k = 0; k < 3; k++) {
        buf_printf(&echoes, "*2\r\n$4\r\nECHO\r\n$60000\r\n%*s\r\n", 60000, "");
    }
    for (unsigned i = 0; i < CROWD; i++) {
        arrive(i, buf_text(&echoes), 0);
    }
    buf_fini(&echoes);
}

START_TEST(a_turn_ends_though_each_asks_once_and_who_had_none_is_first_in_the_next)
{
    arrive_with_three_echoes_each();
    ck_assert_uint_eq(conn(CROWD - 1)->out.len, 0);
    door_turn(hall.door);
    door_turn(hall.door);
    ck_assert_uint_lt(conn(CROWD - 1)->in.len, 3 * 60000);
    hall_settle(&hall);
    for (unsigned i = 0; i < CROWD; i++) {
        ck_assert_uint_eq(crowd[i].heard.len, 3 * (60000 + strlen("$60000\r\n\r\n")));
    }
}
END_TEST

static unsigned cuts;

static dkv_err cut_and_count(struct conn *c, struct slice in, size_t *len)
{
    cuts++;
    return resp_protocol.cut(c, in, len);
}

START_TEST(a_request_that_is_passed_over_again_is_not_read_again)
{
    struct conn *last = crowd[CROWD - 1].at_door->owner;
    struct protocol counting = resp_protocol;
    counting.cut = cut_and_count;
    arrive_with_three_echoes_each();
    last->protocol = &counting;
    door_turn(hall.door);
    ck_assert_uint_eq(cuts, 0);
    door_turn(hall.door);
    ck_assert_uint_gt(cuts, 0);
    last->protocol = &resp_protocol;
}
END_TEST

START_TEST(when_the_turn_is_gone_no_more_is_read_than_counts_for_nothing)
{
    struct stream *s = crowd[1].at_door;
    ck_assert_uint_gt(s->events->appetite(s), REQUEST_BYTES_MAX);
    arrive(0, "", 50000);
    ck_assert_uint_lt(s->events->appetite(s), SHORT_BYTES);
    hall_settle(&hall);
    ck_assert_uint_gt(s->events->appetite(s), REQUEST_BYTES_MAX);
}
END_TEST

START_TEST(answers_that_wait_behind_slow_writes_have_a_bound_together)
{
    hall.world->hosts[1].write_ms = 300;
    for (unsigned i = 0; i < CROWD; i++) {
        arrive(i, "SET k v\r\n", CONN_INFLIGHT_MAX);
    }
    hall_pass(&hall, 100);
    ck_assert_uint_ge(hall.door->inflight, CONNS_INFLIGHT_MANY);
    ck_assert_uint_le(hall.door->inflight, CONNS_INFLIGHT_MANY + CROWD * CONN_INFLIGHT_FEW);
    hall_settle(&hall);
    for (unsigned i = 0; i < CROWD; i++) {
        ck_assert_uint_eq(crowd[i].heard.len, strlen("+OK\r\n") + CONN_INFLIGHT_MAX * strlen(PONG));
    }
}
END_TEST

START_TEST(an_mset_counts_with_its_parts)
{
    enum { MSETS = 100 };
    struct buf text = {0};
    hall.world->hosts[1].write_ms = 300;
    for (unsigned i = 0; i < CROWD; i++) {
        buf_reset(&text);
        for (unsigned k = 0; k < MSETS; k++) {
            buf_printf(&text, "MSET a%u.%u 1 b%u.%u 1\r\n", i, k, i, k);
        }
        arrive(i, buf_text(&text), 0);
    }
    buf_fini(&text);
    hall_pass(&hall, 100);
    ck_assert_uint_le(conn(CROWD - 1)->inflight, MSETS / 2);
    hall_settle(&hall);
    for (unsigned i = 0; i < CROWD; i++) {
        ck_assert_uint_eq(crowd[i].heard.len, MSETS * strlen("+OK\r\n"));
    }
    ck_assert_uint_eq(hall.door->inflight, 0);
}
END_TEST

START_TEST(long_requests_that_are_too_many_are_shed_at_once_from_the_newest)
{
    enum { FIT = 4, CALLS = FIT + 2 };
    struct asked calls[CALLS];
    struct router *r = hall.door->router;
    router_set_limits(r, &(struct router_limits){.memory = NODE_PART_BYTES_MIN});
    for (unsigned i = 0; i < CALLS; i++) {
        calls[i] = (struct asked){
            .call = {.request = put("k", "v"), .cb = asked_done, .message_bytes = NODE_PART_BYTES_MIN / FIT}};
        router_submit(r, &calls[i].call);
    }
    router_shed(r);
    for (unsigned i = 0; i < CALLS; i++) {
        ck_assert_int_eq(calls[i].done, i >= FIT);
    }
    pass_ms(hall.world, 1000);
    for (unsigned i = 0; i < CALLS; i++) {
        ck_assert(calls[i].done);
        ck_assert_int_eq(calls[i].reply.err, i < FIT ? DKV_OK : DKV_LIMIT);
    }
}
END_TEST

Suite *crowd_suite(void)
{
    Suite *s = suite_create("crowd");
    TCase *t = tcase_create("crowd");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, pipelines_share_a_turn_and_who_asks_for_little_passes_them);
    tcase_add_test(t, a_turn_ends_though_each_asks_once_and_who_had_none_is_first_in_the_next);
    tcase_add_test(t, a_request_that_is_passed_over_again_is_not_read_again);
    tcase_add_test(t, when_the_turn_is_gone_no_more_is_read_than_counts_for_nothing);
    tcase_add_test(t, answers_that_wait_behind_slow_writes_have_a_bound_together);
    tcase_add_test(t, an_mset_counts_with_its_parts);
    tcase_add_test(t, long_requests_that_are_too_many_are_shed_at_once_from_the_newest);
    suite_add_tcase(s, t);
    return s;
}
