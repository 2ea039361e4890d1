/* test_bounds.c - how old a stale read may be, in simulated clusters: what is claimed, what is refused. */
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define ROUND_TRIP_MS 100u /* of a read index, with much room: messages take some ms */

static struct request stale(const char *key, uint64_t max_stale_ms)
{
    struct request g = get(key, READ_STALE);
    g.max_stale_ms = max_stale_ms;
    return g;
}

static uint32_t follower_of(struct world *w, uint32_t shard)
{
    return world_leader(w, shard) == 1 ? 2 : 1;
}

static uint64_t questions(struct world *w, uint32_t from)
{
    uint64_t n = 0;
    for (uint32_t to = 1; to <= w->node_count; to++) {
        n += to == from ? 0 : net_sim_frames(w->net, from, to, FRAME_READ_ROUND);
    }
    return n;
}

static struct world *running_with(const char *key, const char *value)
{
    struct world *w = running(3, 1);
    struct asked a;
    struct request p = put(key, value);
    ask(w, 1, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    pass_ms(w, 1000);
    return w;
}

START_TEST(a_stale_read_claims_no_age_before_anything_was_confirmed)
{
    struct world *w = running_with("k", "v");
    struct asked a;
    struct request g = stale("k", 0);
    for (uint32_t node = 1; node <= 3; node++) {
        ask(w, node, &g, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert_int_eq(a.reply.consistency, READ_STALE);
        ck_assert(!a.reply.has_bound);
    }
    struct request sure = get("k", READ_LINEARIZABLE);
    ask(w, 2, &sure, &a);
    ck_assert(a.reply.has_bound);
    world_kill(w, 2, false); /* a restart forgets it */
    world_start(w, 2);
    pass_ms(w, 1000);
    ask(w, 2, &g, &a);
    ck_assert_str_eq(a.value, "v");
    ck_assert(!a.reply.has_bound);
    world_free(w);
}
END_TEST

START_TEST(a_linearizable_read_tells_later_stale_reads_how_old_they_may_be)
{
    struct world *w = running_with("k", "v");
    struct asked a;
    struct request sure = get("k", READ_LINEARIZABLE);
    struct request g = stale("k", 0);
    for (uint32_t node = 1; node <= 3; node++) { /* the leader as well as followers */
        uint64_t begun = w->now_ms;
        ask(w, node, &sure, &a);
        ck_assert_int_eq(a.reply.consistency, READ_LINEARIZABLE);
        ck_assert(a.reply.has_bound);
        ck_assert_uint_le(a.reply.stale_ms, w->now_ms - begun + 1);
        pass_ms(w, 300);
        ask(w, node, &g, &a);
        ck_assert(a.reply.has_bound);
        ck_assert_uint_ge(a.reply.stale_ms, 300);
        ck_assert_uint_le(a.reply.stale_ms, 300 + ROUND_TRIP_MS);
    }
    world_free(w);
}
END_TEST

/* Every write is acknowledged at a known moment: whatever the cut off replica lacks must be younger than what
 * it claims. */
START_TEST(a_stale_read_never_claims_to_be_younger_than_what_it_lacks)
{
    struct world *w = running_with("k", "0");
    struct asked a;
    struct request sure = get("k", READ_LINEARIZABLE);
    struct request g = stale("k", 0);
    uint32_t follower = follower_of(w, 1);
    ask(w, follower, &sure, &a);
    cut_off(w, follower, true);
    uint64_t lacks_since = 0;
    for (unsigned i = 1; i <= 20; i++) {
        char value[16];
        snprintf(value, sizeof value, "%u", i);
        struct request p = put("k", value);
        ask(w, world_leader(w, 1), &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        lacks_since = lacks_since == 0 ? w->now_ms : lacks_since;
        pass_ms(w, 17);
        uint64_t now = w->now_ms;
        ask(w, follower, &g, &a);
        ck_assert_str_eq(a.value, "0");
        ck_assert(a.reply.has_bound);
        ck_assert_uint_ge(a.reply.stale_ms, now - lacks_since);
    }
    world_free(w);
}
END_TEST

START_TEST(a_read_of_a_bounded_age_is_as_young_as_it_asks_for)
{
    struct world *w = running_with("k", "old");
    struct asked a;
    struct request p = put("k", "new");
    struct request g = stale("k", 80);
    uint32_t follower = follower_of(w, 1);
    ask(w, world_leader(w, 1), &p, &a);
    pass_ms(w, 80); /* what was acknowledged so long ago has to be seen */
    ask(w, follower, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_str_eq(a.value, "new");
    ck_assert_int_eq(a.reply.consistency, READ_STALE);
    ck_assert(a.reply.has_bound);
    ck_assert_uint_le(a.reply.stale_ms, 80);
    ck_assert(!a.reply.forwarded);
    world_free(w);
}
END_TEST

START_TEST(a_node_without_a_replica_passes_on_what_age_is_asked_for)
{
    struct world *w = running(5, 1);
    struct asked a;
    struct request p = put("k", "v");
    struct request g = stale("k", 60);
    ask(w, 1, &p, &a);
    pass_ms(w, 100);
    for (uint32_t node = 1; node <= 5; node++) {
        ask(w, node, &g, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert_str_eq(a.value, "v");
        ck_assert(a.reply.forwarded == (map_replica_on(map_shard(w->map, 1), node) == NULL));
        ck_assert(a.reply.has_bound);
        ck_assert_uint_le(a.reply.stale_ms, 60);
    }
    world_free(w);
}
END_TEST

START_TEST(an_index_is_asked_for_once_a_heartbeat_and_only_while_such_reads_come)
{
    struct world *w = running_with("k", "v");
    struct asked a;
    for (int leads = 0; leads <= 1; leads++) {
        uint32_t node = leads ? world_leader(w, 1) : follower_of(w, 1);
        uint64_t others = leads ? 2 : 1; /* that a question goes to */
        uint64_t before = questions(w, node);
        uint64_t begun = w->now_ms;
        uint32_t reads = 0;
        struct request g = stale("k", 30); /* shorter than a heartbeat: each needs a younger one */
        for (; w->now_ms < begun + 2000; reads++) {
            ask(w, node, &g, &a);
            ck_assert_int_eq(a.reply.err, DKV_OK);
            ck_assert_uint_le(a.reply.stale_ms, 30);
            pass_ms(w, 1);
        }
        ck_assert_uint_gt(reads, 100);
        ck_assert_uint_le(questions(w, node) - before, others * (2000 / WORLD_HEARTBEAT_MS + 2));
        before = questions(w, node);
        struct request any = stale("k", 0);
        for (int i = 0; i < 20; i++) {
            ask(w, node, &any, &a);
            pass_ms(w, 100);
        }
        ck_assert_uint_eq(questions(w, node), before);
    }
    world_free(w);
}
END_TEST

START_TEST(an_age_that_cannot_be_shown_is_refused_and_named)
{
    struct world *w = running_with("k", "v");
    struct asked a;
    struct request g = stale("k", 50);
    struct request any = stale("k", 0);
    uint32_t follower = follower_of(w, 1);
    cut_off(w, follower, true);
    uint64_t begun = w->now_ms;
    ask(w, follower, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNAVAILABLE);
    ck_assert_msg(strstr(a.detail, "no older than 50 ms was asked for: node n") != NULL, "%s", a.detail);
    ck_assert_uint_le(w->now_ms - begun, 3 * WORLD_ELECTION_MS);
    begun = w->now_ms;
    ask(w, follower, &any, &a); /* whatever there is: at once */
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_uint_le(w->now_ms - begun, 5);
    world_free(w);
}
END_TEST

START_TEST(a_frozen_node_counts_the_time_in_which_it_stood_still)
{
    for (uint32_t node = 1; node <= 3; node++) {
        struct world *w = running_with("k", "old");
        struct asked a;
        struct asked early = {.call = {.request = stale("k", 0), .cb = asked_done}};
        struct asked bounded = {.call = {.request = stale("k", 500), .cb = asked_done}};
        struct request sure = get("k", READ_LINEARIZABLE);
        ask(w, node, &sure, &a);
        w->hosts[node].pause_until = w->now_ms + 10000;
        pass_ms(w, 2000);
        struct request p = put("k", "new");
        ask(w, node == 1 ? 2 : 1, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        uint64_t written = w->now_ms;
        router_submit(w->hosts[node].router, &early.call); /* they wait in its door */
        router_submit(w->hosts[node].router, &bounded.call);
        for (uint64_t end = w->now_ms + 20000; !(early.done && bounded.done) && w->now_ms < end;) {
            world_step(w, w->now_ms + 1);
            if (early.done && early.reply.err == DKV_OK && strcmp(early.value, "old") == 0) {
                ck_assert(early.reply.has_bound);
                ck_assert_uint_ge(early.reply.stale_ms, w->hosts[node].pause_until - written);
            }
        }
        ck_assert(early.done && bounded.done);
        ck_assert(bounded.reply.err == DKV_UNAVAILABLE || strcmp(bounded.value, "new") == 0);
        world_free(w);
    }
}
END_TEST

/* The answer to its question waits in front of the frozen follower, and behind it comes what was written
 * later: the age counts from the question, not from the answer. */
START_TEST(an_answer_that_comes_late_tells_of_the_moment_of_the_question)
{
    struct world *w = running_with("k", "old");
    struct asked a;
    unsigned lacking = 0;
    for (unsigned i = 0; i < 20; i++) {
        uint32_t node = follower_of(w, 1);
        char value[16];
        snprintf(value, sizeof value, "%u", i);
        struct asked sure = {.call = {.request = get("k", READ_LINEARIZABLE), .cb = asked_done}};
        struct asked any = {.call = {.request = stale("k", 0), .cb = asked_done}};
        struct request p = put("k", value);
        uint64_t before = questions(w, node);
        router_submit(w->hosts[node].router, &sure.call);
        while (questions(w, node) == before) {
            world_step(w, w->now_ms + 1);
        }
        w->hosts[node].pause_until = w->now_ms + 3000;
        pass_ms(w, 1500);
        ask(w, world_leader(w, 1), &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        uint64_t written = w->now_ms;
        router_submit(w->hosts[node].router, &any.call);
        while (!(sure.done && any.done)) {
            world_step(w, w->now_ms + 1);
        }
        ck_assert_int_eq(any.reply.err, DKV_OK);
        if (strcmp(any.value, value) != 0 && any.reply.has_bound) {
            ck_assert_uint_ge(any.reply.stale_ms, w->hosts[node].pause_until - written);
            lacking++;
        }
        pass_ms(w, 1000);
    }
    ck_assert_uint_gt(lacking, 0); /* or nothing was shown */
    world_free(w);
}
END_TEST

START_TEST(a_lone_node_after_a_restart_serves_what_it_knew_and_claims_nothing)
{
    struct world *w = running_with("k", "v");
    struct asked a;
    for (uint32_t node = 1; node <= 3; node++) {
        world_kill(w, node, false);
    }
    world_start(w, 2);
    pass_ms(w, 1000);
    struct request g = stale("k", 0);
    ask(w, 2, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_str_eq(a.value, "v");
    ck_assert(!a.reply.has_bound);
    struct request bounded = stale("k", 10000);
    ask(w, 2, &bounded, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNAVAILABLE);
    ck_assert_msg(strstr(a.detail, "cannot vouch for any age") != NULL, "%s", a.detail);
    world_free(w);
}
END_TEST

START_TEST(a_leader_cut_off_is_unavailable_within_an_election_timeout_and_its_writes_are_unknown)
{
    struct world *w = running_with("k", "v");
    struct asked a;
    struct asked in_log = {.call = {.request = put("k", "lost?"), .cb = asked_done}};
    struct request sure = get("k", READ_LINEARIZABLE);
    uint32_t leader = world_leader(w, 1);
    cut_off(w, leader, true);
    in_log.call.request.timeout_ms = 1000;
    router_submit(w->hosts[leader].router, &in_log.call);
    uint64_t begun = w->now_ms;
    ask(w, leader, &sure, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNAVAILABLE);
    ck_assert_uint_le(w->now_ms - begun, WORLD_ELECTION_MS + 50); /* looked at every 20 ms */
    while (!in_log.done) {
        world_step(w, w->now_ms + 1);
    }
    ck_assert_int_eq(in_log.reply.err, DKV_UNKNOWN);
    world_free(w);
}
END_TEST

START_TEST(an_answer_of_two_parts_promises_what_both_do_whichever_came_first)
{
    static const struct reply parts[] = {
        {.consistency = READ_LINEARIZABLE, .has_bound = true}, /* each is weaker than the one before */
        {.consistency = READ_SESSION, .has_bound = true},
        {.consistency = READ_STALE},
    };
    struct world *w = running(1, 1);
    for (size_t i = 0; i < 9; i++) {
        struct router_call call = {.router = w->hosts[1].router};
        const struct router_call part = call;
        const struct reply *weaker = &parts[i / 3 > i % 3 ? i / 3 : i % 3];
        struct reply whole = {0};
        struct buf token = {0};
        promise_add(&call, &part, &parts[i / 3]);
        pass_ms(w, 30);
        promise_add(&call, &part, &parts[i % 3]);
        pass_ms(w, 40);
        ck_assert(!promise_is_too_old(&call));
        promise_put(&call, &whole, &token);
        ck_assert_int_eq(whole.consistency, weaker->consistency);
        ck_assert(whole.has_bound == weaker->has_bound);
        ck_assert_uint_eq(whole.stale_ms, weaker->has_bound ? 70 : 0);
    }
    world_free(w);
}
END_TEST

static struct world *busy;

static void on_slow_page(struct router_call *call, const struct reply *reply)
{
    asked_done(call, reply);
    busy->now_ms += 150;
}

START_TEST(a_page_that_grew_too_old_while_it_waited_for_its_turn_is_not_given)
{
    struct world *w = busy = running_with("k", "v");
    uint32_t node = follower_of(w, 1);
    struct request sure = get("k", READ_LINEARIZABLE);
    struct request q = {.op = OP_SCAN, .shard = 1, .consistency = READ_STALE, .max_stale_ms = 100};
    struct asked first;
    struct asked second = {.call = {.request = q, .cb = asked_done}};
    ask(w, node, &sure, &first);
    cut_off(w, node, true);
    first = (struct asked){.call = {.request = q, .cb = on_slow_page}};
    router_submit(w->hosts[node].router, &first.call);
    router_submit(w->hosts[node].router, &second.call);
    router_turn(w->hosts[node].router);
    pass_ms(w, 1000);
    ck_assert(first.done && second.done);
    ck_assert_int_eq(first.reply.err, DKV_OK);
    ck_assert_int_eq(second.reply.err, DKV_UNAVAILABLE);
    world_free(w);
}
END_TEST

Suite *bounds_suite(void)
{
    Suite *s = suite_create("bounds");
    TCase *t = tcase_create("bounds");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, a_stale_read_claims_no_age_before_anything_was_confirmed);
    tcase_add_test(t, a_linearizable_read_tells_later_stale_reads_how_old_they_may_be);
    tcase_add_test(t, a_stale_read_never_claims_to_be_younger_than_what_it_lacks);
    tcase_add_test(t, a_read_of_a_bounded_age_is_as_young_as_it_asks_for);
    tcase_add_test(t, a_node_without_a_replica_passes_on_what_age_is_asked_for);
    tcase_add_test(t, an_index_is_asked_for_once_a_heartbeat_and_only_while_such_reads_come);
    tcase_add_test(t, an_age_that_cannot_be_shown_is_refused_and_named);
    tcase_add_test(t, a_frozen_node_counts_the_time_in_which_it_stood_still);
    tcase_add_test(t, an_answer_that_comes_late_tells_of_the_moment_of_the_question);
    tcase_add_test(t, a_lone_node_after_a_restart_serves_what_it_knew_and_claims_nothing);
    tcase_add_test(t, a_leader_cut_off_is_unavailable_within_an_election_timeout_and_its_writes_are_unknown);
    tcase_add_test(t, an_answer_of_two_parts_promises_what_both_do_whichever_came_first);
    tcase_add_test(t, a_page_that_grew_too_old_while_it_waited_for_its_turn_is_not_given);
    suite_add_tcase(s, t);
    return s;
}
