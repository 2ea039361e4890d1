/* test_applying.c - many entries that take long are committed at once (shard/applying.h). */
#include "front/info.h"
#include "proto/token.h"
#include "shard/node_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#define WRITES  120u
#define TAKE_MS 4u

static struct world *w;
static struct asked writes[WRITES];
static char keys[4][16]; /* by shard */

static void begin(uint32_t nodes)
{
    w = running_large(nodes, 3);
    for (uint32_t shard = 1; shard <= 3; shard++) {
        key_in(w, shard, keys[shard]);
    }
}

static void teardown(void)
{
    world_free(w);
}

static struct request swap(uint32_t shard)
{
    struct request q = put(keys[shard], "v");
    q.want_previous = true;
    return q;
}

static void submit(unsigned i, uint32_t node, struct request q)
{
    ask_begin(w, node, q, &writes[i]);
}

static unsigned done(unsigned from, unsigned to)
{
    unsigned n = 0;
    for (unsigned i = from; i < to; i++) {
        ck_assert(!writes[i].done || writes[i].reply.err == DKV_OK);
        n += writes[i].done;
    }
    return n;
}

static void await(unsigned n)
{
    for (uint64_t end_ms = w->now_ms + 5000; done(0, WRITES) < n; pass_ms(w, 1)) {
        ck_assert_uint_lt(w->now_ms, end_ms);
    }
}

static const struct group_status *status(uint32_t node)
{
    return replica_status(world_replica(w, node, 1));
}

static void answer_slowly(struct router_call *call, const struct reply *reply)
{
    w->hosts[1].clock_ms += TAKE_MS;
    asked_done(call, reply);
}

START_TEST(a_turn_applies_no_more_than_it_has_time_for)
{
    begin(1);
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, 1, swap(1 + i % 3));
        writes[i].call.cb = answer_slowly;
    }
    await(1);
    unsigned before = done(0, WRITES);
    ck_assert_uint_lt(before, WRITES / 4);
    ck_assert_uint_eq(node_deadline(w->hosts[1].node), 0);
    node_turn(w->hosts[1].node);
    ck_assert_uint_eq(done(0, WRITES) - before, APPLY_TURN_MS / TAKE_MS + 1);
    await(WRITES);
}
END_TEST

START_TEST(shards_go_on_in_turn_and_plain_writes_of_others_do_not_wait)
{
    enum { PLAIN = WRITES - 20, HALF = PLAIN / 2 };
    begin(1);
    w->hosts[1].node->applying.extra_ms = APPLY_TURN_MS;
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, 1, i < PLAIN ? swap(1 + i / HALF) : put(keys[3], "v"));
    }
    await(WRITES - PLAIN + HALF / 2);
    ck_assert_uint_eq(done(PLAIN, WRITES), WRITES - PLAIN);
    ck_assert_uint_ge(done(0, HALF), HALF / 5);
    ck_assert_uint_ge(done(HALF, PLAIN), HALF / 5);
    await(WRITES);
}
END_TEST

static void answer_in_the_second_time(struct router_call *call, const struct reply *reply)
{
    ck_assert(applying_is_spent(&w->hosts[1].node->applying));
    asked_done(call, reply);
}

/* Shards 1 and 2 have more than a turn's time in each of theirs, until the end. */
START_TEST(a_shard_that_needs_little_does_not_wait_for_a_round)
{
    enum { HEAVY = WRITES - 1 };
    begin(1);
    struct applying *a = &w->hosts[1].node->applying;
    a->extra_ms = APPLY_TURN_MS;
    for (unsigned i = 0; i < HEAVY; i++) {
        submit(i, 1, swap(1 + i % 2));
    }
    await(4);
    submit(HEAVY, 1, swap(3));
    writes[HEAVY].call.cb = answer_in_the_second_time;
    const struct group_status *s = replica_status(world_replica(w, 1, 3));
    while (!writes[HEAVY].done) {
        ck_assert(world_step(w, w->now_ms + 1000));
        ck_assert(!s->paused);
        ck_assert_uint_le(a->spent_ms, 2 * APPLY_TURN_MS);
    }
    ck_assert_uint_lt(done(0, HEAVY), HEAVY);
    await(WRITES);
}
END_TEST

START_TEST(the_second_time_is_for_those_that_need_little_and_ends_too)
{
    struct applying a = {.spent_ms = APPLY_TURN_MS - 1};
    ck_assert(applying_has_time(&a, 0));
    a.spent_ms = 2 * APPLY_TURN_MS - 1;
    ck_assert(applying_has_time(&a, a.spent_ms - APPLY_LITTLE_MS + 1));
    ck_assert(!applying_has_time(&a, a.spent_ms - APPLY_LITTLE_MS));
    a.spent_ms++;
    ck_assert(!applying_has_time(&a, a.spent_ms));
}
END_TEST

/* All writes are acknowledged, and a follower of shard 1 is still at the first ones. Returns that. */
static uint32_t leave_behind(void)
{
    begin(3);
    uint32_t leader = world_leader(w, 1);
    uint32_t follower = leader % 3 + 1;
    w->hosts[follower].node->applying.extra_ms = APPLY_TURN_MS;
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, leader, swap(1));
    }
    await(WRITES);
    while (status(follower)->commit < status(leader)->commit) {
        pass_ms(w, 1);
    }
    ck_assert_uint_lt(status(follower)->applied + WRITES / 2, status(follower)->commit);
    return follower;
}

START_TEST(a_replica_that_has_paused_shows_no_old_state_to_who_wants_the_latest)
{
    struct asked a;
    uint32_t follower = leave_behind();
    if (_i == 1) {
        ck_assert_int_eq(replica_transfer(world_replica(w, world_leader(w, 1), 1), w->now_ms,
                                          replica_self(world_replica(w, follower, 1))),
                         DKV_OK);
        while (status(follower)->role != ROLE_LEADER) {
            pass_ms(w, 1);
        }
        pass_ms(w, WORLD_ELECTION_MS / 4); /* all of it takes about as long as a read may wait */
        ck_assert(!status(follower)->ready);
    }
    struct request g = get(keys[1], READ_LINEARIZABLE);
    ask(w, follower, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_uint_eq(a.reply.version, WRITES);
}
END_TEST

static void check_health(uint32_t node, const char *reason)
{
    struct info_check check = {0};
    info_first_failure(w->hosts[node].router, &check);
    ck_assert_str_eq(buf_text(&check.reason), reason);
    buf_fini(&check.reason);
}

/* Or it could be elected, and the shard would stand still until it had applied all. */
START_TEST(the_log_of_a_slow_follower_falls_behind_with_its_state)
{
    uint32_t follower = leave_behind();
    uint32_t leader = world_leader(w, 1);
    const struct seat *seat = node_seat(w->hosts[follower].node, 1);
    check_health(follower, "");
    while (status(follower)->applied + APPLY_BEHIND_ENTRIES * 3 / 2 > status(leader)->commit) {
        ck_assert_uint_lt(status(leader)->commit, 8 * (uint64_t)APPLY_BEHIND_ENTRIES);
        const uint64_t known = seat->owed;
        for (unsigned i = 0; i < WRITES; i++) {
            submit(i, leader, swap(1));
        }
        await(WRITES);
        ck_assert_uint_ge(seat->owed, known); /* also after an append that it has refused */
    }
    ck_assert_uint_lt(status(follower)->last + APPLY_BEHIND_ENTRIES / 2, status(leader)->last);
    net_sim_calm(w->net);
    pass_ms(w, WORLD_HEARTBEAT_MS); /* it hears of the last commit */
    check_health(follower, "shard 1 is far behind here, with entries that take long to apply");
    pass_ms(w, 10000);
    ck_assert_uint_eq(status(follower)->applied, status(leader)->commit);
    check_health(follower, "");
}
END_TEST

/* Its shards share the time, so it needs as long as if one lacked them all. */
START_TEST(a_node_that_comes_back_is_not_well_while_its_shards_together_lack_many)
{
    enum { ROUNDS = 3 * APPLY_BEHIND_ENTRIES / 2 / WRITES };
    uint32_t shard = 0;
    begin(3);
    world_kill(w, 3, false);
    pass_ms(w, 5 * WORLD_ELECTION_MS);
    for (unsigned round = 0; round < ROUNDS; round++) {
        for (unsigned i = 0; i < WRITES; i++) {
            submit(i, 1, swap(1 + i % 3));
        }
        await(WRITES);
    }
    w->apply_ms = APPLY_TURN_MS;
    world_start(w, 3);
    for (uint64_t end_ms = w->now_ms + 5000; node_lag(w->hosts[3].node, &shard) != LAG_APPLYING;) {
        ck_assert(world_step(w, end_ms));
    }
    pass_ms(w, 10000);
    check_health(3, "");
}
END_TEST

/* Between two pauses it has applied all of its log, and would lead with the rest still to come. */
START_TEST(a_node_does_not_claim_its_shard_while_it_owes_entries)
{
    begin(3);
    uint32_t own = map_shard(w->map, 1)->replicas[0].node;
    world_kill(w, own, false);
    pass_ms(w, 5 * WORLD_ELECTION_MS);
    world_start(w, own);
    pass_ms(w, BALANCE_SETTLE_MS / 2);
    struct seat *seat = node_seat(w->hosts[own].node, 1);
    seat->owed = status(own)->commit + APPLY_BEHIND_ENTRIES;
    pass_ms(w, 2 * BALANCE_SETTLE_MS);
    ck_assert_uint_ne(world_leader(w, 1), own);
    seat->owed = 0;
    pass_ms(w, BALANCE_SETTLE_MS);
    ck_assert_uint_eq(world_leader(w, 1), own);
}
END_TEST

static void answer_very_slowly(struct router_call *call, const struct reply *reply)
{
    w->hosts[1].clock_ms += WORLD_ELECTION_MS / 50;
    asked_done(call, reply);
}

/* It is not for want of a leader that the read fails, and the next one would fare no better elsewhere. */
START_TEST(a_leader_that_is_busy_says_so_and_keeps_its_reads)
{
    struct asked a;
    begin(1);
    w->hosts[1].node->applying.extra_ms = APPLY_TURN_MS;
    for (unsigned i = 0; i < WRITES; i++) {
        struct request q = swap(1);
        q.timeout_ms = 10 * WORLD_ELECTION_MS;
        submit(i, 1, q);
        writes[i].call.cb = answer_very_slowly;
    }
    await(1);
    struct request g = get(keys[1], READ_LINEARIZABLE);
    ask(w, 1, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNAVAILABLE);
    ck_assert_str_eq(a.detail, "the shard is busy with entries that take long to apply");
    ck_assert(replica_status(world_replica(w, 1, 1))->paused);
    ck_assert(!replica_is_behind(world_replica(w, 1, 1)));
    await(WRITES);
}
END_TEST

START_TEST(a_node_starts_as_far_as_it_was)
{
    begin(1);
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, 1, swap(1));
    }
    await(WRITES);
    pass_ms(w, 1000);
    world_kill(w, 1, false);
    w->apply_ms = APPLY_TURN_MS;
    world_start(w, 1);
    while (!node_is_voting(w->hosts[1].node)) {
        pass_ms(w, 1);
    }
    ck_assert_uint_ge(status(1)->applied, WRITES);
}
END_TEST

/* Reads, for which the same holds: they share a part of each turn. */
START_TEST(gets_whose_tokens_name_many_shards_take_turns)
{
    enum { SHARDS = 40 };
    struct token seen = {0};
    struct buf token = {0};
    w = running(1, SHARDS);
    for (uint32_t shard = 1; shard <= SHARDS; shard++) {
        token_add(&seen, (struct token_place){.shard = shard, .index = 1});
    }
    token_encode(&seen, &token);
    struct request q = put("k", "v");
    q.token = buf_slice(&token);
    ask(w, 1, &q, &writes[0]);
    q = get("k", READ_STALE);
    q.want_token = true;
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, 1, q);
        writes[i].call.cb = answer_slowly;
    }
    router_turn(w->hosts[1].router);
    ck_assert_uint_eq(done(0, WRITES), 1);
    await(WRITES);
    token_fini(&seen);
    buf_fini(&token);
}
END_TEST

Suite *applying_suite(void)
{
    Suite *s = suite_create("applying");
    TCase *t = tcase_create("applying");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, NULL, teardown);
    tcase_add_test(t, a_turn_applies_no_more_than_it_has_time_for);
    tcase_add_test(t, shards_go_on_in_turn_and_plain_writes_of_others_do_not_wait);
    tcase_add_test(t, a_shard_that_needs_little_does_not_wait_for_a_round);
    tcase_add_loop_test(t, a_replica_that_has_paused_shows_no_old_state_to_who_wants_the_latest, 0, 2);
    tcase_add_test(t, the_log_of_a_slow_follower_falls_behind_with_its_state);
    tcase_add_test(t, a_node_that_comes_back_is_not_well_while_its_shards_together_lack_many);
    tcase_add_test(t, a_node_does_not_claim_its_shard_while_it_owes_entries);
    tcase_add_test(t, a_leader_that_is_busy_says_so_and_keeps_its_reads);
    tcase_add_test(t, a_node_starts_as_far_as_it_was);
    tcase_add_test(t, gets_whose_tokens_name_many_shards_take_turns);
    suite_add_tcase(s, t);
    t = tcase_create("rule");
    tcase_add_test(t, the_second_time_is_for_those_that_need_little_and_ends_too);
    suite_add_tcase(s, t);
    return s;
}
