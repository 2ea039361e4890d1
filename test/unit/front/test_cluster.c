/* test_cluster.c - simulated clusters whose leaders move, whose nodes begin anew, whose programs differ. */
#include "front/once.h"
#include "proto/native.h"
#include "proto/pack.h"
#include "shard/node_internal.h"
#include "shard/replica_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define KEYS 40u

static void put_keys(struct world *w, uint32_t node, const char *value)
{
    struct asked a;
    for (unsigned i = 0; i < KEYS; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        struct request p = put(key, value);
        ask(w, node, &p, &a);
        ck_assert_msg(a.reply.err == DKV_OK, "%s: %d %s", key, (int)a.reply.err, a.detail);
    }
}

static void check_keys(struct world *w, uint32_t node, const char *value)
{
    struct asked a;
    for (unsigned i = 0; i < KEYS; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        struct request g = get(key, READ_LINEARIZABLE);
        ask(w, node, &g, &a);
        ck_assert_msg(a.reply.err == DKV_OK, "%s: %d %s", key, (int)a.reply.err, a.detail);
        ck_assert_str_eq(a.value, value);
    }
}

/* Do all groups have exactly the members of the map, all of them voters? */
static bool members_are_the_maps(struct world *w)
{
    const struct map *map = world_map(w);
    for (uint32_t shard = 0; shard < map->shard_count; shard++) {
        struct members m;
        uint64_t index = 0;
        uint32_t leader = world_leader(w, shard);
        if (leader == 0) {
            return false;
        }
        struct replica *r = node_replica(w->hosts[leader].node, shard);
        if (!group_members(replica_group(r), &m, &index) || m.n != map->shards[shard].replica_count ||
            members_voters(&m) != m.n) {
            return false;
        }
        for (size_t i = 0; i < m.n; i++) {
            if (map_replica(&map->shards[shard], m.at[i].id) == NULL) {
                return false;
            }
        }
    }
    return true;
}

static void wait_for_members(struct world *w)
{
    for (uint64_t end = w->now_ms + 20000; !members_are_the_maps(w) && w->now_ms < end;) {
        world_step(w, w->now_ms + 10);
    }
    ck_assert(members_are_the_maps(w));
}

/* ---- leaders ------------------------------------------------------------------------------------------ */

static bool meant_lead(struct world *w)
{
    const struct map *map = world_map(w);
    for (uint32_t shard = 0; shard < map->shard_count; shard++) {
        if (world_leader(w, shard) != map->shards[shard].replicas[0].node) {
            return false;
        }
    }
    return true;
}

START_TEST(leaders_spread_after_a_start_and_after_a_restart)
{
    struct world *w = running(3, 6);
    pass_ms(w, 5000);
    ck_assert(meant_lead(w));
    world_kill(w, 2, false);
    pass_ms(w, 2000);
    ck_assert(!meant_lead(w));
    world_start(w, 2);
    pass_ms(w, 7000);
    ck_assert(meant_lead(w));
    world_free(w);
}
END_TEST

START_TEST(a_leadership_transferred_by_hand_stays_until_somebody_asks_for_balance)
{
    struct world *w = running(3, 3);
    struct asked a;
    pass_ms(w, 5000);
    for (uint32_t node = 1; node <= 3; node++) { /* any node takes it; shard 1 is meant for n1 */
        struct request t = handover(1, node == 2 ? "n3" : "n2");
        ask(w, node, &t, &a);
        ck_assert_msg(a.reply.err == DKV_OK, "%s", a.detail);
        pass_ms(w, 100); /* its first entry commits */
        ck_assert_uint_eq(world_leader(w, 1), node == 2 ? 3 : 2);
    }
    pass_ms(w, 10000);
    ck_assert_uint_eq(world_leader(w, 1), 2);
    struct request b = {.op = OP_BALANCE};
    ask(w, 3, &b, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    pass_ms(w, 1000);
    ck_assert(meant_lead(w));
    struct request best = handover(1, "");
    ask(w, 2, &best, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_uint_ne(world_leader(w, 1), 1);
    world_free(w);
}
END_TEST

START_TEST(a_transfer_that_makes_no_sense_is_refused)
{
    struct world *w = running(5, 2);
    static const struct {
        uint32_t shard;
        const char *node;
        const char *why;
    } cases[] = {{1, "n9", "there is no such node"},
                 {7, "n1", "there is no such shard"},
                 {1, "n5", "that node has no voting replica of the shard"}};
    struct asked a;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct request t = handover(cases[i].shard, cases[i].node);
        ask(w, 2, &t, &a);
        ck_assert_int_eq(a.reply.err, DKV_BAD_REQUEST);
        ck_assert_str_eq(a.detail, cases[i].why);
    }
    world_free(w);
}
END_TEST

/* While it waited for one, nobody would lead. */
START_TEST(nobody_hands_over_to_a_node_that_is_down)
{
    for (uint32_t down = 2; down <= 3; down++) {
        struct world *w = running(3, 3);
        struct asked a;
        pass_ms(w, 5000);
        world_kill(w, down, false);
        pass_ms(w, 2000);
        struct request named = handover(1, down == 2 ? "n2" : "n3");
        ask(w, 1, &named, &a);
        ck_assert_int_eq(a.reply.err, DKV_UNAVAILABLE);
        ck_assert_str_eq(a.detail, "that node is down or silent, or its replica far behind");
        ck_assert_uint_eq(world_leader(w, 1), 1);
        struct request best = handover(1, ""); /* the dead one has as much of the log as the other */
        ask(w, 1, &best, &a);
        ck_assert_msg(a.reply.err == DKV_OK, "%s", a.detail);
        pass_ms(w, 100); /* its first entry commits */
        ck_assert_uint_eq(world_leader(w, 1), 5 - down);
        world_free(w);
    }
}
END_TEST

START_TEST(a_frozen_node_is_no_heir_while_another_answers)
{
    uint32_t frozen = (uint32_t)_i;
    struct world *w = running(3, 3);
    struct asked a;
    pass_ms(w, 5000);
    world_sleep(w, frozen, 10000);
    pass_ms(w, 2000);
    struct request best = handover(1, "");
    ask(w, 1, &best, &a);
    ck_assert_msg(a.reply.err == DKV_OK, "%s", a.detail);
    pass_ms(w, 100); /* its first entry commits */
    ck_assert_uint_eq(world_leader(w, 1), 5 - frozen);
    world_free(w);
}
END_TEST

START_TEST(a_frozen_node_is_no_heir_though_it_is_named)
{
    struct world *w = running(3, 3);
    pass_ms(w, 5000);
    world_sleep(w, 2, 10000);
    pass_ms(w, 2000);
    ck_assert_int_eq(node_transfer(w->hosts[1].node, 1, 2), DKV_UNAVAILABLE);
    ck_assert(!replica_status(node_replica(w->hosts[1].node, 1))->transferring);
    ck_assert_int_eq(node_transfer(w->hosts[1].node, 1, 3), DKV_OK);
    world_free(w);
}
END_TEST

/* It has just said that its disk is well. */
START_TEST(a_leader_with_a_full_disk_does_not_hand_over_to_a_node_that_froze)
{
    uint32_t frozen = (uint32_t)_i;
    struct world *w = world_new(11, 3, 3, 1);
    w->floor.bytes = 100000;
    for (uint32_t node = 1; node <= 3; node++) {
        world_start(w, node);
    }
    pass_ms(w, 8000);
    ck_assert_uint_eq(world_leader(w, 1), 1);
    put_keys(w, 1, "v");
    pass_ms(w, FLOOR_LOOK_MS);
    world_sleep(w, frozen, 10000);
    pass_ms(w, 5 * WORLD_HEARTBEAT_MS);
    world_leave_room(w->hosts[1].disk, 1000);
    pass_ms(w, FLOOR_LOOK_MS + 150);
    ck_assert_uint_eq(world_leader(w, 1), 5 - frozen);
    world_free(w);
}
END_TEST

START_TEST(one_that_is_far_behind_is_no_heir_for_having_answered)
{
    struct world *w = running(3, 3);
    pass_ms(w, 5000);
    struct group *g = replica_group(world_replica(w, 1, 1));
    const struct map_shard *shard = map_shard(w->map, 1);
    uint64_t behind = map_replica_on(shard, 2)->id;
    w->hosts[2].write_ms = 1000000;
    while (replica_status(world_replica(w, 1, 1))->commit < UINT64_C(2) * BALANCE_CLOSE) {
        put_noise(w, 1, 100, 1);
    }
    uint64_t match;
    ck_assert(group_is_in_step(g, behind, &match));
    group_lost(g, map_replica_on(shard, 3)->id); /* its link was broken for a moment */
    ck_assert_int_eq(node_transfer(w->hosts[1].node, 1, 0), DKV_OK);
    pass_ms(w, 300);
    ck_assert_int_eq(replica_status(world_replica(w, 3, 1))->role, ROLE_LEADER);
    world_free(w);
}
END_TEST

START_TEST(the_last_node_waits_for_no_heir)
{
    struct world *w = running(3, 3);
    pass_ms(w, 5000);
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    pass_ms(w, WORLD_HEARTBEAT_MS);
    ck_assert_int_eq(replica_status(node_replica(w->hosts[1].node, 1))->role, ROLE_LEADER);
    ck_assert(node_hand_over(w->hosts[1].node));
    world_free(w);
}
END_TEST

/* ---- nodes that begin anew ---------------------------------------------------------------------------- */

START_TEST(a_node_whose_disk_was_lost_comes_back_with_all_data)
{
    struct world *w = running(3, 3);
    put_keys(w, 1, "before");
    world_kill(w, 3, true);
    world_wipe(w, 3);
    pass_ms(w, 2000);
    give_up(w, 2, "n3");
    ck_assert_uint_eq(world_map(w)->epoch, 2);
    put_keys(w, 1, "meanwhile");
    world_start(w, 3);
    wait_for_members(w);
    ck_assert_uint_eq(w->hosts[3].ended, 0);
    for (uint32_t gone = 1; gone <= 2; gone++) { /* it counts as one of the two that are left */
        world_kill(w, gone, true);
        pass_ms(w, 2000);
        check_keys(w, 3, "meanwhile");
        put_keys(w, 3, "meanwhile");
        world_start(w, gone);
        pass_ms(w, 2000);
    }
    world_free(w);
}
END_TEST

START_TEST(a_replacement_answered_at_its_deadline_names_the_epoch_of_the_new_map)
{
    struct world *w = running(3, 1);
    struct request r = replacement("n3");
    struct asked a;
    world_kill(w, 3, true);
    pass_ms(w, 2000);
    uint32_t leader = world_leader(w, META_GROUP);
    w->hosts[leader].jobs_ms = w->now_ms + 2 * (uint64_t)r.timeout_ms; /* a job writes the map down */
    ask(w, leader, &r, &a);
    ck_assert_msg(a.reply.err == DKV_OK, "%s", a.detail);
    ck_assert_uint_eq(node_map(w->hosts[leader].node)->epoch, 1);
    ck_assert_uint_eq(a.reply.epoch, 2);
    world_free(w);
}
END_TEST

START_TEST(a_replica_that_is_being_filled_is_not_read_until_it_votes)
{
    struct world *w = running(3, 1);
    struct request r = replacement("n3");
    struct asked a;
    struct members m;
    uint64_t index = 0;
    uint32_t shard = 0;
    world_kill(w, 3, true);
    world_wipe(w, 3);
    pass_ms(w, 500);
    ask(w, 1, &r, &a);
    ck_assert_msg(a.reply.err == DKV_OK, "%s", a.detail);
    world_start(w, 3);
    struct node *n = w->hosts[3].node;
    for (uint64_t end = w->now_ms + 5000; !node_is_voting(n);) {
        ck_assert(world_step(w, end));
    }
    for (uint64_t end = w->now_ms + 5000;
         !replica_votes(node_replica(n, META_GROUP)) || !replica_votes(node_replica(n, 1));) {
        ck_assert_int_eq(node_lag(n, &shard), LAG_FILLING);
        ck_assert((node_reader(n, 1) != NULL) == replica_votes(node_replica(n, 1)));
        ck_assert(world_step(w, end));
    }
    ck_assert_int_eq(node_lag(n, &shard), LAG_NONE);
    ck_assert_ptr_nonnull(node_reader(n, 1));
    wait_for_members(w);
    pass_ms(w, WORLD_ELECTION_MS);
    ck_assert(group_members(replica_group(node_replica(n, 1)), &m, &index));
    ck_assert_uint_eq(m.epoch, 2); /* so that a leader with the older map does not undo it */
    world_free(w);
}
END_TEST

START_TEST(a_node_can_be_given_up_again_and_again)
{
    struct world *w = running(3, 2);
    put_keys(w, 1, "v");
    for (uint32_t life = 2; life <= 4; life++) {
        world_kill(w, 2, true);
        world_wipe(w, 2);
        pass_ms(w, 2000);
        give_up(w, 1, "n2");
        world_start(w, 2);
        wait_for_members(w);
        ck_assert_uint_eq(map_node(world_map(w), 2)->life, life);
    }
    world_kill(w, 2, true); /* what it is now survives a restart of all */
    world_kill(w, 1, true);
    world_kill(w, 3, true);
    for (uint32_t node = 1; node <= 3; node++) {
        world_start(w, node);
    }
    pass_ms(w, 3000);
    ck_assert(members_are_the_maps(w));
    check_keys(w, 2, "v");
    world_free(w);
}
END_TEST

START_TEST(the_directory_a_node_had_before_it_was_given_up_is_refused)
{
    struct world *w = running(3, 2);
    put_keys(w, 1, "v");
    world_kill(w, 3, false); /* the disk is well, but the operator thinks it lost */
    pass_ms(w, 2000);
    give_up(w, 1, "n3");
    world_start(w, 3);
    pass_ms(w, 3000);
    ck_assert_uint_eq(w->hosts[3].ended, FATAL_LOCKED);
    ck_assert_msg(strstr(w->hosts[3].why, "given up") != NULL, "%s", w->hosts[3].why);
    world_wipe(w, 3);
    world_start(w, 3);
    wait_for_members(w);
    check_keys(w, 3, "v");
    world_free(w);
}
END_TEST

START_TEST(a_node_is_not_given_up_while_it_is_up_or_others_are_missing)
{
    struct world *w = running(3, 2);
    struct asked a;
    struct request third = replacement("n3");
    struct request nobody = replacement("n7");
    ask(w, 1, &third, &a);
    ck_assert_int_eq(a.reply.err, DKV_BAD_REQUEST);
    ck_assert_msg(strstr(a.detail, "node n3 is up") != NULL, "%s", a.detail);
    ask(w, 1, &nobody, &a);
    ck_assert_int_eq(a.reply.err, DKV_BAD_REQUEST);
    world_kill(w, 3, true);
    world_kill(w, 2, true);
    pass_ms(w, 2000);
    ask(w, 1, &third, &a);
    ck_assert_int_ne(a.reply.err, DKV_OK);
    world_free(w);

    w = running(5, 2); /* group 0 has five replicas, the shards three each: on n1, n2, n3 and n2, n3, n4 */
    world_kill(w, 2, true);
    world_kill(w, 3, true);
    pass_ms(w, 2000);
    ask(w, 5, &third, &a);
    ck_assert_int_eq(a.reply.err, DKV_BAD_REQUEST);
    ck_assert_msg(strstr(a.detail, "start the other nodes first") != NULL, "%s", a.detail);
    world_free(w);
}
END_TEST

/* Leaders spread soon after a node has died, which is when it is given up. Of group 0, or of shard 1. */
START_TEST(a_node_is_given_up_at_any_moment_of_a_hand_over)
{
    uint32_t shard = (uint32_t)_i;
    for (unsigned after_ms = 0; after_ms < 40; after_ms++) {
        struct world *w = running(3, 1);
        struct request r = replacement("n3");
        struct asked a;
        world_kill(w, 3, false);
        pass_ms(w, 2000);
        w->hosts[1].write_ms = w->hosts[2].write_ms = 10; /* a vote takes its time */
        uint32_t from = world_leader(w, shard);
        ck_assert_int_eq(node_transfer(w->hosts[from].node, shard, 3 - from), DKV_OK);
        pass_ms(w, after_ms);
        ask(w, 1 + after_ms % 2, &r, &a);
        ck_assert_msg(a.reply.err == DKV_OK, "after %u ms: %s", after_ms, a.detail);
        world_free(w);
    }
}
END_TEST

START_TEST(the_only_replica_of_a_shard_is_not_given_up)
{
    struct world *w = world_new(5, 3, 1, 3);
    struct asked a;
    for (uint32_t node = 1; node <= 3; node++) {
        world_start(w, node);
    }
    pass_ms(w, 3000);
    world_kill(w, 2, false);
    pass_ms(w, 2000);
    struct request r = replacement("n2");
    ask(w, 1, &r, &a);
    ck_assert_int_eq(a.reply.err, DKV_BAD_REQUEST);
    ck_assert_msg(strstr(a.detail, "only replica") != NULL, "%s", a.detail);
    world_free(w);
}
END_TEST

START_TEST(a_replacement_goes_on_whoever_crashes)
{
    for (uint32_t victim = 1; victim <= 2; victim++) {
        struct world *w = running(3, 3);
        put_keys(w, 1, "v");
        world_kill(w, 3, true);
        world_wipe(w, 3);
        pass_ms(w, 2000);
        give_up(w, 3 - victim, "n3");
        world_start(w, 3);
        for (unsigned i = 0; i < 20; i++) {
            pass_ms(w, 40 + 17 * i);
            world_kill(w, victim, i % 2 == 0);
            pass_ms(w, 30);
            world_start(w, victim);
            if (!w->hosts[3].up) {
                ck_assert_uint_eq(w->hosts[3].ended, 0);
            }
        }
        wait_for_members(w);
        check_keys(w, 3, "v");
        world_free(w);
    }
}
END_TEST

/* ---- versions ----------------------------------------------------------------------------------------- */

START_TEST(a_node_without_group_0_is_told_the_level_of_the_first_map)
{
    struct world *w = world_new(3, 4, 3, 4);
    ck_assert_ptr_null(map_replica_on(&w->map->shards[META_GROUP], 4));
    for (uint32_t node = 1; node <= 3; node++) {
        w->hosts[node].level = MAP_LEVEL_LEAST;
        world_start(w, node);
    }
    pass_ms(w, _i * 5000u); /* the newer one is there when the first map is written, or comes later */
    world_start(w, 4);
    pass_ms(w, 5000);
    ck_assert_uint_eq(node_map(w->hosts[4].node)->feature_level, MAP_LEVEL_LEAST);
    put_keys(w, 4, "v");
    world_free(w);
}
END_TEST

START_TEST(before_there_is_a_first_map_no_node_uses_more_than_its_peers_know)
{
    struct world *w = world_new(3, 7, 3, 7);
    struct asked a;
    for (uint32_t node = 4; node <= 7; node++) { /* no majority of group 0 */
        w->hosts[node].level = node == 7 ? 0 : MAP_LEVEL_LEAST;
        world_start(w, node);
    }
    pass_ms(w, 5000);
    struct request p = put("k", "v");
    p.ttl_ms = 1000;
    ask(w, 7, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNSUPPORTED);
    ck_assert_ptr_nonnull(strstr(a.detail, "the cluster is at level 2"));
    ck_assert(!once_counts(w->hosts[7].node));
    world_free(w);
}
END_TEST

START_TEST(no_frame_changes_a_level_that_is_decided)
{
    struct world *w = running(4, 4);
    struct buf low = {0};
    pass_ms(w, 3000);
    struct map map = *world_map(w);
    map.feature_level = MAP_LEVEL_LEAST;
    map_encode(&map, &low);
    for (uint32_t node = 1; node <= 4; node++) {
        node_on_map(w->hosts[node].node, node % 4 + 1, buf_slice(&low));
        pass_ms(w, 500);
        ck_assert_uint_eq(node_map(w->hosts[node].node)->feature_level, MAP_FEATURE_LEVEL);
    }
    buf_fini(&low);
    world_free(w);
}
END_TEST

/* Three nodes at the lowest level, of which that one knows no higher. */
static struct world *running_with_older(uint32_t older)
{
    struct world *w = world_new(3, 3, 3, 2);
    world_set_level(w, MAP_LEVEL_LEAST);
    w->hosts[older].level = MAP_LEVEL_LEAST;
    for (uint32_t node = 1; node <= 3; node++) {
        world_start(w, node);
    }
    pass_ms(w, 5000);
    return w;
}

START_TEST(the_feature_level_does_not_rise_while_a_node_is_down)
{
    struct world *w = running_with_older(2);
    ck_assert_uint_eq(world_leader(w, META_GROUP), 1);
    world_kill(w, 3, false); /* to go back to the older program */
    world_kill(w, 2, false);
    w->hosts[2].level = 0;
    world_start(w, 2);
    pass_ms(w, 5000);
    ck_assert_uint_eq(world_map(w)->feature_level, MAP_LEVEL_LEAST);
    world_free(w);
}
END_TEST

START_TEST(the_feature_level_rises_when_the_last_node_runs_the_newer_program)
{
    struct world *w = world_new(3, 3, 3, 2);
    world_set_level(w, MAP_LEVEL_LEAST);
    for (uint32_t node = 1; node <= 3; node++) {
        w->hosts[node].level = MAP_LEVEL_LEAST;
        world_start(w, node);
    }
    pass_ms(w, 3000);
    put_keys(w, 1, "v");
    for (uint32_t node = 1; node <= 3; node++) {
        world_kill(w, node, false);
        pass_ms(w, 1000);
        ck_assert_uint_eq(world_map(w)->feature_level, MAP_LEVEL_LEAST);
        w->hosts[node].level = 0;
        world_start(w, node);
        pass_ms(w, 2000);
    }
    ck_assert_uint_eq(world_map(w)->feature_level, MAP_FEATURE_LEVEL);
    for (uint32_t node = 1; node <= 3; node++) {
        ck_assert_uint_eq(node_map(w->hosts[node].node)->feature_level, MAP_FEATURE_LEVEL);
    }
    check_keys(w, 2, "v");
    world_kill(w, 1, false);
    w->hosts[1].level = MAP_LEVEL_LEAST; /* there is no way back */
    world_start(w, 1);
    pass_ms(w, 1000);
    ck_assert(!w->hosts[1].up);
    ck_assert_int_eq(w->hosts[1].open_err, DKV_UNSUPPORTED);
    world_free(w);
}
END_TEST

START_TEST(a_program_too_old_for_the_clusters_map_ends_itself)
{
    struct world *w = world_new(4, 3, 3, 1); /* founded at the newest level */
    for (uint32_t node = 1; node <= 3; node++) {
        w->hosts[node].level = node == 3 ? MAP_LEVEL_LEAST : 0;
        world_start(w, node);
    }
    pass_ms(w, 3000);
    ck_assert_uint_eq(w->hosts[3].ended, FATAL_VERSION);
    ck_assert_msg(strstr(w->hosts[3].why, "newer one") != NULL, "%s", w->hosts[3].why);
    put_keys(w, 1, "v");
    w->hosts[3].level = 0;
    world_start(w, 3);
    pass_ms(w, 3000);
    check_keys(w, 3, "v");
    world_free(w);
}
END_TEST

static const struct {
    uint8_t bytes[4];
    enum fatal code;
    const char *advice;
} unreadable[] = {
    {{COMMAND_VERSION_MAX + 1, COMMAND_PUT}, FATAL_VERSION, "newer one"},
    {{COMMAND_VERSION_MAX, UINT8_MAX}, FATAL_VERSION, "newer one"},
    {{COMMAND_VERSION_MAX, COMMAND_PUT}, FATAL_STORAGE, "member replace"}, /* without a key */
};

/* Whoever learns that it is committed ends; the last node may never learn it. Nor does a new start help. */
START_TEST(an_entry_that_cannot_be_read_ends_a_node_and_is_never_skipped)
{
    struct world *w = running(3, 1);
    struct slice entry = slice_of(unreadable[_i].bytes, sizeof unreadable[_i].bytes);
    uint64_t index = 0;
    char place[48];
    put_keys(w, 1, "v");
    uint32_t leader = world_leader(w, 1);
    struct replica *r = world_replica(w, leader, 1);
    ck_assert_int_eq(group_propose(replica_group(r), node_now(w->hosts[leader].node), &entry, 1, &index),
                     DKV_OK);
    replica_drain(r, node_now(w->hosts[leader].node));
    snprintf(place, sizeof place, "entry %llu of shard 1 ", (unsigned long long)index);
    for (unsigned life = 0; life < 2; life++) {
        unsigned ended = 0;
        pass_ms(w, 3000);
        for (uint32_t node = 1; node <= 3; node++) {
            const struct host *h = &w->hosts[node];
            if (h->up) {
                ck_assert_uint_lt(state_index(replica_state(world_replica(w, node, 1))), index);
                continue;
            }
            ck_assert_uint_eq(h->ended, unreadable[_i].code);
            ck_assert_msg(strstr(h->why, place) && strstr(h->why, unreadable[_i].advice), "%s", h->why);
            ended++;
            world_start(w, node);
        }
        ck_assert_uint_ge(ended, 2);
    }
    world_free(w);
}
END_TEST

/* No program here writes a map of a level that this one cannot read: the answer is made up. */
START_TEST(the_guess_of_a_newer_program_ends_nobody_who_asks_for_a_map)
{
    struct world *w = running_with_older(1);
    struct node *n = w->hosts[1].node;
    node_refresh_map(n);
    ck_assert(n->refresh.busy);
    n->refresh.ask.cb(&n->refresh.ask, &(struct reply){.value = slice_str("x")});
    pass_ms(w, 100);
    ck_assert_msg(w->hosts[1].up, "%s", w->hosts[1].why);
    world_free(w);
}
END_TEST

START_TEST(garbage_is_no_map_of_a_newer_program)
{
    struct world *w = running(3, 1);
    struct node *n = w->hosts[1].node;
    pass_ms(w, 3000);
    node_on_map(n, 2, slice_str("x"));
    pass_ms(w, 100);
    ck_assert_uint_eq(w->hosts[1].ended, 0);
    ck_assert_uint_eq(peers_stats(n->peers)->bad_frames, 1);
    world_free(w);
}
END_TEST

/* ---- frames ------------------------------------------------------------------------------------------- */

START_TEST(a_frame_that_makes_no_sense_is_counted_or_ignored)
{
    static const uint8_t zeros[512];
    static const struct {
        enum frame_kind kind;
        uint64_t id;
        size_t bytes;
        uint64_t counted;
    } cases[] = {
        {FRAME_RAFT, 0, 3, 1},           {FRAME_READ_ROUND, 0, 37, 1}, {FRAME_READ_ANSWER, 0, 30, 1},
        {FRAME_HTTP, 0, 3, 1},           {FRAME_HTTP, 0, 512, 1},      {FRAME_REPLY, 0, 3, 0},
        {FRAME_REPLY, UINT32_MAX, 3, 0}, {FRAME_MEMORY, 0, 15, 1},     {FRAME_MEMORY, 0, 17, 1},
    };
    struct world *w = running(3, 1);
    struct node *n = w->hosts[1].node;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t before = peers_stats(n->peers)->bad_frames;
        struct frame f = {.kind = cases[i].kind, .id = cases[i].id, .body = slice_of(zeros, cases[i].bytes)};
        node_on_frame(n, 2, &f);
        ck_assert_uint_eq(peers_stats(n->peers)->bad_frames - before, cases[i].counted);
    }
    uint8_t ones[36]; /* a question about a group that there is not, and an answer */
    memset(ones, 1, sizeof ones);
    node_on_frame(n, 2, &(struct frame){.kind = FRAME_READ_ROUND, .body = slice_of(ones, 36)});
    node_on_frame(n, 2, &(struct frame){.kind = FRAME_READ_ANSWER, .body = slice_of(ones, 29)});
    ck_assert_str_eq(node_http(n, 2), "");
    put_keys(w, 1, "v");
    world_free(w);
}
END_TEST

struct passed {
    struct forward forward;
    dkv_err err; /* DKV_MORE: it waits */
};

static void on_passed(struct forward *f, const struct reply *reply)
{
    CONTAINER(f, struct passed, forward)->err = reply->err;
}

static void pass_on(struct forwards *fs, uint32_t node, struct request q, struct passed *out)
{
    *out = (struct passed){.forward = {.node = node, .request = q, .deadline_ms = 1000, .cb = on_passed},
                           .err = DKV_MORE};
    ck_assert_int_eq(forward_send(fs, &out->forward, 0), DKV_OK);
}

/* With a boot of 0 the first id is 0; the same place is used again under the id 1 << 32. */
START_TEST(a_reply_counts_only_from_the_node_that_was_asked_and_for_the_request_it_names)
{
    struct world *w = running(3, 1);
    struct forwards *fs = forwards_new(node_peers(w->hosts[1].node), 0);
    uint64_t again = UINT64_C(1) << 32;
    struct buf ok = {0};
    struct passed p;
    native_put_answer(&ok, &(struct reply){.err = DKV_OK});
    pass_on(fs, 2, put("k", "late"), &p);
    forwards_sweep(fs, 1000);
    ck_assert_int_eq(p.err, DKV_UNKNOWN);
    ck_assert(!forwards_is_waiting(fs));
    forwards_reply(fs, 2, again, buf_slice(&ok)); /* nobody waits */
    pass_on(fs, 2, put("k", "next"), &p);
    forwards_reply(fs, 2, 0, buf_slice(&ok));
    forwards_reply(fs, 3, again, buf_slice(&ok));
    forwards_lost(fs, 3);
    ck_assert_int_eq(p.err, DKV_MORE);
    forwards_reply(fs, 2, again, slice_str("x"));
    ck_assert_int_eq(p.err, DKV_UNKNOWN);
    forwards_free(fs);
    buf_fini(&ok);
    world_free(w);
}
END_TEST

Suite *cluster_suite(void)
{
    Suite *s = suite_create("cluster");
    TCase *t = tcase_create("cluster");
    tcase_set_timeout(t, 120);
    tcase_add_test(t, leaders_spread_after_a_start_and_after_a_restart);
    tcase_add_test(t, a_leadership_transferred_by_hand_stays_until_somebody_asks_for_balance);
    tcase_add_test(t, a_transfer_that_makes_no_sense_is_refused);
    tcase_add_test(t, nobody_hands_over_to_a_node_that_is_down);
    tcase_add_loop_test(t, a_frozen_node_is_no_heir_while_another_answers, 2, 4);
    tcase_add_test(t, a_frozen_node_is_no_heir_though_it_is_named);
    tcase_add_loop_test(t, a_leader_with_a_full_disk_does_not_hand_over_to_a_node_that_froze, 2, 4);
    tcase_add_test(t, one_that_is_far_behind_is_no_heir_for_having_answered);
    tcase_add_test(t, the_last_node_waits_for_no_heir);
    tcase_add_test(t, a_node_whose_disk_was_lost_comes_back_with_all_data);
    tcase_add_test(t, a_replacement_answered_at_its_deadline_names_the_epoch_of_the_new_map);
    tcase_add_test(t, a_node_can_be_given_up_again_and_again);
    tcase_add_test(t, the_directory_a_node_had_before_it_was_given_up_is_refused);
    tcase_add_test(t, a_node_is_not_given_up_while_it_is_up_or_others_are_missing);
    tcase_add_test(t, the_only_replica_of_a_shard_is_not_given_up);
    tcase_add_loop_test(t, a_node_is_given_up_at_any_moment_of_a_hand_over, 0, 2);
    tcase_add_test(t, a_replacement_goes_on_whoever_crashes);
    tcase_add_loop_test(t, a_node_without_group_0_is_told_the_level_of_the_first_map, 0, 2);
    tcase_add_test(t, the_feature_level_does_not_rise_while_a_node_is_down);
    tcase_add_test(t, no_frame_changes_a_level_that_is_decided);
    tcase_add_test(t, before_there_is_a_first_map_no_node_uses_more_than_its_peers_know);
    tcase_add_test(t, the_feature_level_rises_when_the_last_node_runs_the_newer_program);
    tcase_add_test(t, a_program_too_old_for_the_clusters_map_ends_itself);
    tcase_add_loop_test(t, an_entry_that_cannot_be_read_ends_a_node_and_is_never_skipped, 0,
                        (int)(sizeof unreadable / sizeof unreadable[0]));
    tcase_add_test(t, the_guess_of_a_newer_program_ends_nobody_who_asks_for_a_map);
    tcase_add_test(t, garbage_is_no_map_of_a_newer_program);
    tcase_add_test(t, a_frame_that_makes_no_sense_is_counted_or_ignored);
    tcase_add_test(t, a_reply_counts_only_from_the_node_that_was_asked_and_for_the_request_it_names);
    tcase_add_test(t, a_replica_that_is_being_filled_is_not_read_until_it_votes);
    suite_add_tcase(s, t);
    return s;
}
