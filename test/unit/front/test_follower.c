/* test_follower.c - what the node of a follower lets through to its group, in virtual time. */
#include "shard/node_internal.h"
#include "shard/snapshots_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"
#include "wal/journal.h"

#define BUSY    1u /* shards */
#define QUIET   2u
#define BACKLOG 512u /* at which a leader stops proposing */

static struct world *world;
static uint32_t follower; /* of both */

static void setup(void)
{
    world = world_new(11, 3, 3, 2);
    world->backlog_bytes = BACKLOG;
    for (uint32_t id = 1; id <= 3; id++) {
        world_start(world, id);
    }
    pass_ms(world, 10000);
    follower = 1;
    while (follower == world_leader(world, BUSY) || follower == world_leader(world, QUIET)) {
        follower++;
    }
}

static void teardown(void)
{
    world_free(world);
}

static struct replica *replica_at(uint32_t node, uint32_t shard)
{
    return node_replica(world->hosts[node].node, shard);
}

/* A put that the other two commit: is it in the follower's log? */
static bool takes_a_put(uint32_t shard)
{
    char key[16];
    struct asked a;
    uint32_t leader = world_leader(world, shard);
    struct request p = put(key_in(world, shard, key), "v");
    ask(world, leader, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    pass_ms(world, 70);
    return replica_status(replica_at(follower, shard))->last >= a.reply.id;
}

START_TEST(a_follower_takes_entries_up_to_twice_the_backlog_and_then_those_of_quiet_shards)
{
    const struct journal *j = world->hosts[follower].node->journal;
    world->hosts[follower].write_ms = 60000;
    while (journal_backlog(j) < 2 * (size_t)BACKLOG) {
        ck_assert_msg(takes_a_put(BUSY), "refused at %zu bytes", journal_backlog(j));
    }
    ck_assert(!takes_a_put(BUSY));
    ck_assert(takes_a_put(QUIET));
    ck_assert(!takes_a_put(QUIET));
}
END_TEST

/* A leader that waits for the answer to its offer sends no entries. */
START_TEST(the_offer_of_a_snapshot_that_is_not_needed_is_answered)
{
    ck_assert(takes_a_put(BUSY));
    const uint32_t leader = world_leader(world, BUSY);
    struct node *node = world->hosts[follower].node;
    node_turn(node);
    const uint64_t before = net_sim_frames(world->net, follower, leader, FRAME_RAFT);
    offer_snapshot(world, follower, BUSY, leader, 0);
    node_turn(node);
    ck_assert_uint_eq(net_sim_frames(world->net, follower, leader, FRAME_RAFT), before + 1);
}
END_TEST

/* It would hold up all others until it is given up. */
START_TEST(the_offer_of_a_node_that_is_down_by_its_turn_is_passed_over)
{
    struct node *node = world->hosts[follower].node;
    const uint32_t down = world_leader(world, BUSY);
    world_kill(world, down, false);
    pass_ms(world, 10000);
    offer_snapshot(world, follower, BUSY, down, 10);
    offer_snapshot(world, follower, QUIET, 1 + 2 + 3 - follower - down, 10);
    node_turn(node);
    ck_assert(fetch_has(&node->snapshots->fetch, QUIET));
}
END_TEST

/* Until its link breaks it may only be slow. */
START_TEST(a_fetch_from_a_node_that_is_out_of_reach_gives_way_to_another_shard)
{
    const bool breaks = _i == 1;
    const uint32_t away = world_leader(world, BUSY);
    const uint32_t other = 1 + 2 + 3 - follower - away;
    cut_link(world, follower, away, true);
    offer_snapshot(world, follower, BUSY, away, 10);
    pass_ms(world, 100);
    if (breaks) {
        net_sim_reset(world->net, follower, away);
    }
    for (unsigned i = 1; i <= 2; i++) {
        pass_ms(world, SNAPSHOT_FETCH_AWAY_MS * 2 / 3);
        offer_snapshot(world, follower, QUIET, other, 10); /* as with each heartbeat */
        pass_ms(world, 100);
        ck_assert_int_eq(net_sim_frames(world->net, follower, other, FRAME_FETCH) > 0, breaks && i == 2);
    }
}
END_TEST

START_TEST(an_offer_that_the_log_overtakes_while_it_waits_is_passed_over)
{
    struct node *node = world->hosts[follower].node;
    snapshots_pause(node->snapshots, node_now(node));
    offer_snapshot(world, follower, BUSY, world_leader(world, BUSY), 1);
    offer_snapshot(world, follower, QUIET, world_leader(world, QUIET), 10);
    ck_assert_uint_eq(fetch_deadline(node->snapshots), node_now(node) + SNAPSHOT_RETRY_MS);
    ck_assert(takes_a_put(BUSY));
    ck_assert_int_eq(node->snapshots->fetch.state, FETCH_IDLE);
    snapshots_have_room(node->snapshots);
    node_turn(node);
    ck_assert(fetch_has(&node->snapshots->fetch, QUIET));
}
END_TEST

/* Or snapshots of one piece each would come at no pace at all. */
START_TEST(the_wait_behind_the_last_piece_of_a_snapshot_holds_for_the_next_one)
{
    const uint32_t leader = world_leader(world, BUSY);
    struct node *node = world->hosts[follower].node;
    node->snapshots->fetch.not_before = node_now(node) + 100;
    offer_snapshot(world, follower, BUSY, leader, 10);
    pass_ms(world, 90);
    ck_assert_uint_eq(net_sim_frames(world->net, follower, leader, FRAME_FETCH), 0);
    pass_ms(world, 20);
    ck_assert_uint_eq(net_sim_frames(world->net, follower, leader, FRAME_FETCH), 1);
}
END_TEST

START_TEST(snapshots_of_many_shards_are_fetched_without_a_pause_between_them)
{
    enum { SHARDS = 48 };
    struct world *w = unstarted(3, SHARDS);
    w->trailing_entries = 1;
    net_sim_calm(started(w)->net);
    world_kill(w, 3, false);
    pass_ms(w, 5000);
    put_noise(w, 1, 20 * SHARDS, 16);
    node_snapshot_all(w->hosts[1].node);
    node_snapshot_all(w->hosts[2].node);
    pass_ms(w, 10000);
    world_start(w, 3);
    const struct snapshots *s = w->hosts[3].node->snapshots;
    unsigned idle_ms = 0;
    for (uint64_t end = w->now_ms + 60000; s->stats.installed < SHARDS; pass_ms(w, 1)) {
        ck_assert_uint_lt(w->now_ms, end);
        idle_ms += s->stats.installed > 0 && s->fetch.state == FETCH_IDLE;
    }
    ck_assert_uint_le(idle_ms, w->heartbeat_ms);
    world_free(w);
}
END_TEST

Suite *follower_suite(void)
{
    Suite *s = suite_create("follower");
    TCase *t = tcase_create("follower");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 60);
    tcase_add_test(t, a_follower_takes_entries_up_to_twice_the_backlog_and_then_those_of_quiet_shards);
    tcase_add_test(t, the_offer_of_a_snapshot_that_is_not_needed_is_answered);
    tcase_add_test(t, the_offer_of_a_node_that_is_down_by_its_turn_is_passed_over);
    tcase_add_loop_test(t, a_fetch_from_a_node_that_is_out_of_reach_gives_way_to_another_shard, 0, 2);
    tcase_add_test(t, an_offer_that_the_log_overtakes_while_it_waits_is_passed_over);
    tcase_add_test(t, the_wait_behind_the_last_piece_of_a_snapshot_holds_for_the_next_one);
    suite_add_tcase(s, t);
    t = tcase_create("many");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, snapshots_of_many_shards_are_fetched_without_a_pause_between_them);
    suite_add_tcase(s, t);
    return s;
}
