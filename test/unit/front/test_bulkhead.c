/* test_bulkhead.c - more scans, mgets and mputs at one node than it begins at once. */
#include "front/router_internal.h"
#include "unit/front/ask.h"
#include "unit/front/say.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define SHARDS     4u
#define SCANS_ROOM (BULKHEAD_KEYS / (2 * SCAN_KEYS_MAX) + 1) /* shards may send twice what a page holds */
#define SCANS      (2 * SCANS_ROOM)
#define CALLS      (BULKHEAD_PARTS / 2 + 100)

static struct world *w;
static struct said calls[CALLS];
static struct said one;
static struct buf body;

static void setup(void)
{
    w = running_large(3, SHARDS);
    net_sim_calm(w->net);
    memset(calls, 0, sizeof calls);
    one = (struct said){0};
}

static void teardown(void)
{
    world_free(w);
    buf_fini(&body);
}

/* That of the calls. */
static const struct bulkhead *bulkhead(void)
{
    return bulkhead_of(&calls[0].call);
}

static void begin(unsigned n, struct request q)
{
    for (unsigned i = 0; i < n; i++) {
        say_begin(w, 1, &q, &calls[i]);
    }
    router_turn(w->hosts[1].router);
}

/* Keys of two shards. */
static struct request of_two(enum op op)
{
    char a[16];
    char b[16];
    char text[48];
    const char *value = op == OP_MPUT ? "=1" : "";
    (void)snprintf(text, sizeof text, "%s%s %s%s", key_in(w, 1, a), value, key_in(w, 2, b), value);
    return (struct request){.op = op, .value = value_for(op, text, &body), .timeout_ms = 20000};
}

static void expect_all_served(unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        say_wait(w, &calls[i]);
        ck_assert_msg(calls[i].err == DKV_OK && strchr(calls[i].text, '!') == NULL, "%s", calls[i].text);
    }
    ck_assert_uint_eq(bulkhead()->parts, 0);
    ck_assert_uint_eq(bulkhead()->keys, 0);
}

/* Scans that take all room and wait for a quorum, for an election timeout. */
static void fill_with_stuck_scans(void)
{
    cut_off(w, 1, true);
    begin(SCANS, (struct request){.op = OP_SCAN});
    ck_assert(!list_empty(&bulkhead()->waiting));
}

START_TEST(scans_beyond_the_room_wait_whole_and_are_served)
{
    begin(SCANS, (struct request){.op = OP_SCAN});
    ck_assert_uint_gt(bulkhead()->parts, SCANS_ROOM);
    ck_assert_uint_le(bulkhead()->parts, SCANS_ROOM * SHARDS);
    expect_all_served(SCANS);
}
END_TEST

START_TEST(mputs_beyond_the_room_wait_and_are_applied_though_their_client_is_gone)
{
    begin(CALLS, of_two(OP_MPUT));
    ck_assert_uint_eq(bulkhead()->parts, BULKHEAD_PARTS);
    router_abandon(&calls[CALLS - 1].call);
    expect_all_served(CALLS);
}
END_TEST

START_TEST(each_kind_of_call_has_a_room_of_its_own)
{
    struct router_call call = {.router = w->hosts[1].router, .request.op = OP_MPUT};
    bulkhead_of(&call)->keys++;
    for (enum consistency level = 0; level < CONSISTENCIES; level++) {
        call.request = (struct request){.op = OP_SCAN, .consistency = level};
        bulkhead_of(&call)->keys++;
        call.request.op = OP_MGET;
        bulkhead_of(&call)->keys++;
    }
    for (size_t kind = 0; kind < BULKHEAD_KINDS; kind++) {
        ck_assert_uint_eq(call.router->bulkheads.of[kind].keys, 1);
    }
    bulkheads_init(&call.router->bulkheads);
}
END_TEST

START_TEST(reads_that_need_no_quorum_pass_those_that_wait_for_one)
{
    fill_with_stuck_scans();
    const struct request reads[] = {{.op = OP_SCAN}, of_two(OP_MGET)};
    struct request q = reads[_i];
    q.consistency = READ_STALE;
    say(w, 1, &q, &one);
    ck_assert_int_eq(one.err, DKV_OK);
    ck_assert(!calls[0].done);
}
END_TEST

START_TEST(who_finds_no_room_is_told_in_time)
{
    static const struct {
        enum proto proto;
        bool is_gone;
        uint64_t after_ms;
    } cases[] = {{PROTO_NATIVE, false, 60}, {PROTO_RESP, false, 120}, {PROTO_RESP, true, 0}};
    fill_with_stuck_scans();
    uint64_t begun_ms = w->now_ms;
    say_begin(w, 1, &(struct request){.op = OP_SCAN, .timeout_ms = 240}, &one);
    one.call.proto = cases[_i].proto;
    one.call.abandoned = cases[_i].is_gone;
    say_wait(w, &one);
    ck_assert_int_eq(one.err, DKV_UNAVAILABLE);
    ck_assert_ptr_nonnull(strstr(one.text, "too many requests of several shards"));
    ck_assert_uint_ge(w->now_ms - begun_ms, cases[_i].after_ms);
    ck_assert_uint_lt(w->now_ms - begun_ms, cases[_i].after_ms + 60);
}
END_TEST

START_TEST(room_that_comes_too_late_is_not_used)
{
    struct request q = of_two(OP_MPUT);
    struct bulkheads *all = &w->hosts[1].router->bulkheads;
    begin(BULKHEAD_PARTS / 2, q);
    all->look_ms = UINT64_MAX; /* room comes before the next look */
    q.timeout_ms = 1;
    say(w, 1, &q, &one);
    ck_assert_int_eq(one.err, DKV_UNAVAILABLE);
    ck_assert_ptr_nonnull(strstr(one.text, "too many requests of several shards"));
    ck_assert_uint_eq(all->waiting, 0);
}
END_TEST

START_TEST(a_node_that_leaves_answers_those_that_wait)
{
    fill_with_stuck_scans();
    pass_ms(w, 1);
    router_stop(w->hosts[1].router);
    router_turn(w->hosts[1].router);
    ck_assert(calls[SCANS - 1].done);
    ck_assert_ptr_nonnull(strstr(calls[SCANS - 1].text, "shutting down"));
}
END_TEST

Suite *bulkhead_suite(void)
{
    Suite *s = suite_create("bulkhead");
    TCase *t = tcase_create("bulkhead");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, scans_beyond_the_room_wait_whole_and_are_served);
    tcase_add_test(t, mputs_beyond_the_room_wait_and_are_applied_though_their_client_is_gone);
    tcase_add_test(t, each_kind_of_call_has_a_room_of_its_own);
    tcase_add_loop_test(t, reads_that_need_no_quorum_pass_those_that_wait_for_one, 0, 2);
    tcase_add_loop_test(t, who_finds_no_room_is_told_in_time, 0, 3);
    tcase_add_test(t, room_that_comes_too_late_is_not_used);
    tcase_add_test(t, a_node_that_leaves_answers_those_that_wait);
    suite_add_tcase(s, t);
    return s;
}
