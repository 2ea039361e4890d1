/* test_majority.c - a sound majority serves, whatever is wrong with the other nodes, in virtual time. */
#include "base/log.h"
#include "front/router_internal.h"
#include "shard/node_internal.h"
#include "shard/reconcile.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"
#include "unit/front/watcher.h"

#define SHARD   1u
#define FLOOR   100000u
#define SLOW_MS (WORLD_ELECTION_MS * 6 / 10) /* of a write */
#define HANG_MS ((uint64_t)DISK_HANG_TIMEOUTS * WORLD_ELECTION_MS)

static struct world *world;
static uint32_t leader; /* at first */
static uint32_t second;
static uint32_t third;

static void find_roles(void)
{
    leader = world_leader(world, SHARD);
    second = leader % 3 + 1;
    third = second % 3 + 1;
}

static void setup_with(uint64_t floor)
{
    log_set_level(LOG_ERROR);
    world = unstarted(3, 1);
    world->floor.bytes = floor;
    world->piece_bytes = 0;
    net_sim_calm(world->net);
    started(world);
    find_roles();
}

static void setup(void)
{
    setup_with(FLOOR);
}

static void teardown(void)
{
    world_free(world);
}

static const struct group_status *status_at(uint32_t node)
{
    return replica_status(world_replica(world, node, SHARD));
}

static void replace(uint32_t node, struct asked *a)
{
    struct request q = replacement(map_node(world->map, node)->name);
    ask(world, leader, &q, a);
}

/* Both followers have had a slow write just now, and say so for some seconds. */
static void slow_down_followers(void)
{
    world->hosts[second].write_ms = SLOW_MS;
    world->hosts[third].write_ms = SLOW_MS;
    ck_assert_int_eq(put_at(world, leader), DKV_OK);
    pass_ms(world, SLOW_MS);
    world->hosts[second].write_ms = 0;
    world->hosts[third].write_ms = 0;
    ck_assert(node_disk_health(world->hosts[second].node) == DISK_SLOW);
    ck_assert(node_disk_health(world->hosts[third].node) == DISK_SLOW);
}

/* It is down, and will need a snapshot. */
static void leave_behind(uint32_t node)
{
    uint64_t last = status_at(node)->last;
    world_kill(world, node, false);
    put_noise(world, leader, 200, 4000);
    ck_assert_uint_gt(status_at(leader)->first, last + 1);
    ck_assert_uint_gt(status_at(second)->first, last + 1);
}

START_TEST(a_full_disk_is_left_for_a_slow_one)
{
    slow_down_followers();
    world_leave_room(world->hosts[leader].disk, FLOOR / 2);
    pass_ms(world, FLOOR_LOOK_MS + DISK_ASK_MS + DISK_LEAVE_MS);
    ck_assert(node_disk_health(world->hosts[leader].node) == DISK_FULL);
    ck_assert_int_eq(put_at(world, leader), DKV_OK);
    ck_assert_uint_ne(world_leader(world, SHARD), leader);
}
END_TEST

START_TEST(a_disk_that_hangs_is_left_for_a_slow_one)
{
    slow_down_followers();
    world->hosts[leader].hangs = true;
    ck_assert_int_eq(put_at(world, second), DKV_OK); /* the followers are a majority */
    pass_ms(world, HANG_MS - WORLD_ELECTION_MS);
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
    pass_ms(world, 2 * WORLD_ELECTION_MS + DISK_ASK_MS);
    ck_assert_int_eq(put_at(world, second), DKV_OK);
    ck_assert_uint_ne(world_leader(world, SHARD), leader);
}
END_TEST

/* Two or three: no other leader could be elected, and this one serves reads. */
START_TEST(leaders_stay_where_most_disks_hang)
{
    struct asked write;
    struct asked read;
    struct request g = get("other", READ_LINEARIZABLE);
    uint64_t term = status_at(leader)->term;
    slow_down_followers();
    world->hosts[leader].hangs = true;
    world->hosts[second].hangs = true;
    world->hosts[third].hangs = _i == 3;
    ask_begin(world, leader, put("k", "v"), &write);
    for (uint64_t waited = 0; waited < 4 * HANG_MS; waited += 10) {
        pass_ms(world, 10);
        ck_assert(!status_at(leader)->transferring);
    }
    ask(world, third, &g, &read);
    ck_assert_int_eq(read.reply.err, DKV_NOT_FOUND);
    for (uint32_t i = 1; i <= 3; i++) {
        world->hosts[i].hangs = false;
    }
    pass_ms(world, WORLD_ELECTION_MS);
    ck_assert(write.done && write.reply.err == DKV_OK);
    ck_assert_uint_eq(status_at(leader)->term, term);
}
END_TEST

/* Its first entry cannot commit: that takes its own disk, or a snapshot from it. */
START_TEST(a_disk_that_hangs_as_soon_as_it_is_elected_is_left)
{
    struct asked a;
    leave_behind(third);
    ask_begin(world, leader, handover(SHARD, ""), &a);
    while (status_at(second)->role != ROLE_LEADER) {
        ck_assert(world_step(world, world->now_ms + WORLD_ELECTION_MS));
    }
    world->hosts[second].hangs = true;
    world_start(world, third);
    pass_ms(world, 3 * HANG_MS);
    ck_assert_int_eq(put_at(world, third), DKV_OK);
}
END_TEST

/* The follower that is tried first lacks few entries, but needs a snapshot for them. */
START_TEST(a_disk_that_hangs_is_left_to_the_follower_that_can_catch_up)
{
    uint32_t behind = _i == 0 ? second : third;
    uint32_t level = second + third - behind;
    uint64_t last = status_at(behind)->last;
    world_kill(world, behind, false);
    while (status_at(leader)->whole <= last + 1) {
        put_noise(world, leader, 1, 8000);
    }
    ck_assert_uint_lt(status_at(leader)->commit, last + RECONCILE_CLOSE);
    world->hosts[leader].hangs = true;
    world_start(world, behind);
    pass_ms(world, 3 * HANG_MS);
    ck_assert_uint_eq(world_leader(world, SHARD), level);
}
END_TEST

/* Its journal still has room, and no floor tells it. It would lead on by the old map. */
START_TEST(a_leader_without_room_for_the_map_leaves)
{
    struct asked a;
    world_free(world);
    setup_with(0);
    ck_assert_int_eq(put_at(world, leader), DKV_OK);
    memdisk_limit(world->hosts[leader].files, 0);
    world_kill(world, third, false);
    pass_ms(world, WORLD_ELECTION_MS);
    replace(third, &a); /* its answer may be late: who leads group 0 waits for the map */
    pass_ms(world, DISK_ASK_MS + DISK_PAUSE_MS);
    uint64_t epoch = node_map(world->hosts[second].node)->epoch;
    ck_assert_uint_lt(node_map(world->hosts[leader].node)->epoch, epoch);
    ck_assert(node_disk_health(world->hosts[leader].node) == DISK_FULL);
    ck_assert_uint_eq(world_leader(world, SHARD), second);
    memdisk_limit(world->hosts[leader].files, UINT64_MAX);
    pass_ms(world, 5000);
    ck_assert(node_disk_health(world->hosts[leader].node) == DISK_WELL);
    ck_assert_uint_eq(node_map(world->hosts[leader].node)->epoch, epoch);
}
END_TEST

/* The last node is upgraded while the disk of the replica that it asks first hangs. */
START_TEST(a_node_that_cannot_adopt_a_new_feature_level_is_passed_over)
{
    struct asked a;
    struct request p = put("k", "v");
    p.ttl_ms = 1000;
    world_free(world);
    world = unstarted(5, 1);
    world_set_level(world, MAP_LEVEL_LEAST);
    world->hosts[5].level = MAP_LEVEL_LEAST;
    started(world);
    find_roles();
    world->hosts[leader].hangs = true;
    ck_assert_int_eq(put_at(world, second), DKV_OK);
    world_kill(world, 5, false);
    world->hosts[5].level = 0;
    world_start(world, 5);
    pass_ms(world, 5000);
    ck_assert_uint_eq(node_map(world->hosts[leader].node)->feature_level, MAP_LEVEL_LEAST);
    ask(world, 5, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
}
END_TEST

/* There and back over both links takes more than a quarter of an election timeout. */
START_TEST(a_node_that_is_cut_off_from_the_leader_is_served_through_a_distant_one)
{
    net_sim_move(world->net, second, WORLD_ELECTION_MS / 12);
    cut_link(world, leader, third, true);
    net_sim_reset(world->net, leader, third);
    pass_ms(world, 3 * WORLD_ELECTION_MS);
    ck_assert_int_eq(put_at(world, third), DKV_OK);
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
}
END_TEST

/* ---- a disk and some links ---------------------------------------------------------------------------- */

enum spoil { HANGS, FILLS, LACKS_SNAPSHOT, SPOILS };

#define SILENT_MS ((LINK_ALIVE_MISSED_MAX + 1) * LINK_ALIVE_MS)
#define LEAVE_MS  (SILENT_MS + ROOM_LEAVE_MS + 2 * ROOM_LOOK_MS + 2 * WORLD_ELECTION_MS)

/* Counted on from the first leader, in a cluster of five. */
static uint32_t of_five(uint32_t i)
{
    return (leader + i - 1) % 5 + 1;
}

static void setup_five(void)
{
    log_set_level(LOG_ERROR);
    world = world_new(test_seed(), 5, 5, 1);
    net_sim_calm(world->net);
    started(world);
    leader = world_leader(world, SHARD);
    second = of_five(2);
}

/* It stores no more entries. */
static void spoil_disk(uint32_t node, enum spoil how)
{
    if (how == HANGS) {
        world->hosts[node].hangs = true;
    } else if (how == FILLS) {
        memdisk_limit(world->hosts[node].disk, 0);
        while (node_disk_health(world->hosts[node].node) != DISK_FULL) {
            put_noise(world, leader, 1, 4000);
        }
    } else { /* it has no room for one, and calls its disk well */
        leave_behind(node);
        world_start(world, node);
        memdisk_limit(world->hosts[node].files, 0);
    }
}

/* The write is under way at the leader, and stays so. */
static void put_in_vain(void)
{
    struct asked a;
    struct request q = put("k", "v");
    q.timeout_ms = 2 * WORLD_ELECTION_MS;
    ask(world, leader, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNKNOWN);
}

/* The next question of one node for the health of another gets no answer. */
static void lose_health(uint32_t from, uint32_t to)
{
    uint64_t end_ms = world->now_ms + 2 * DISK_ASK_MS;
    while (!world->hosts[from].node->health.peers[to].asked) {
        ck_assert(world_step(world, end_ms));
    }
    net_sim_reset(world->net, from, to);
}

/* It does not ask for the shard either, until it reaches the others again. */
START_TEST(a_leader_that_reaches_too_few_that_store_leaves)
{
    spoil_disk(of_five(1), _i);
    cut_link(world, leader, of_five(3), true);
    cut_link(world, leader, of_five(4), true);
    put_in_vain();
    pass_ms(world, LEAVE_MS);
    ck_assert_uint_eq(world_leader(world, SHARD), second);
    uint64_t term = status_at(second)->term;
    pass_ms(world, 2 * BALANCE_SETTLE_MS);
    lose_health(leader, second);
    pass_ms(world, 2 * BALANCE_SETTLE_MS);
    ck_assert_int_eq(put_at(world, of_five(3)), DKV_OK);
    ck_assert_uint_eq(status_at(second)->term, term);
    cut_off(world, leader, false);
    pass_ms(world, 2 * BALANCE_SETTLE_MS);
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
}
END_TEST

/* A full disk votes. The new leader's first entry does not commit, so it serves no reads either. */
START_TEST(so_does_one_that_was_elected_by_too_few_that_store)
{
    struct asked a;
    struct request q = handover(SHARD, map_node(world->map, second)->name);
    spoil_disk(of_five(1), FILLS);
    cut_link(world, second, of_five(3), true);
    cut_link(world, second, of_five(4), true);
    ask_begin(world, leader, q, &a);
    pass_ms(world, 10 * WORLD_ELECTION_MS);
    ck_assert(status_at(second)->role == ROLE_LEADER && !status_at(second)->ready);
    pass_ms(world, LEAVE_MS);
    ck_assert_int_eq(put_at(world, of_five(3)), DKV_OK);
}
END_TEST

/* They die, or freeze, just before the write; for a while the others may still say that they reach them. */
START_TEST(a_leader_stays_if_no_other_reaches_more)
{
    struct asked a;
    struct request g = get("other", READ_LINEARIZABLE);
    uint64_t term = status_at(leader)->term;
    spoil_disk(of_five(1), HANGS);
    pass_ms(world, (uint64_t)_i * LINK_ALIVE_MS / 4);
    for (uint32_t i = 3; i <= 4; i++) {
        if (_i == 0) {
            world_kill(world, of_five(i), false);
        } else {
            world->hosts[of_five(i)].pause_until = UINT64_MAX;
            net_sim_reset(world->net, leader, of_five(i)); /* the leader knows first */
        }
    }
    put_in_vain();
    pass_ms(world, 3 * LEAVE_MS);
    ask(world, leader, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_NOT_FOUND);
    ck_assert_uint_eq(status_at(leader)->term, term);
}
END_TEST

/* Three disks hang. For a moment the others still say that they reach the node that is gone. */
START_TEST(a_leader_stays_when_a_node_dies_while_it_waits)
{
    uint64_t term = status_at(leader)->term;
    spoil_disk(of_five(1), HANGS);
    spoil_disk(of_five(3), HANGS);
    spoil_disk(of_five(4), HANGS);
    put_in_vain();
    pass_ms(world, LEAVE_MS + (uint64_t)_i * DISK_ASK_MS / 4);
    world_kill(world, of_five(4), false);
    pass_ms(world, LEAVE_MS);
    ck_assert(status_at(leader)->role == ROLE_LEADER && status_at(leader)->term == term);
}
END_TEST

/* The heir's disk is slow, so it would leave in its turn, and look at the former leader first. */
START_TEST(a_slow_disk_does_not_give_a_shard_to_one_that_reaches_too_few)
{
    struct asked a;
    uint32_t next = map_shard(world->map, SHARD)->replicas[1].node;
    struct request q = handover(SHARD, map_node(world->map, next)->name);
    ask(world, leader, &q, &a);
    pass_ms(world, WORLD_ELECTION_MS);
    leader = world_leader(world, SHARD);
    ck_assert_uint_eq(leader, next);
    spoil_disk(of_five(3), HANGS);
    world->hosts[of_five(4)].write_ms = SLOW_MS;
    cut_link(world, leader, of_five(1), true);
    cut_link(world, leader, of_five(2), true);
    put_in_vain();
    pass_ms(world, LEAVE_MS);
    for (uint64_t end_ms = world->now_ms + LEAVE_MS; world->now_ms < end_ms; pass_ms(world, DISK_ASK_MS)) {
        ck_assert_int_eq(put_at(world, of_five(1)), DKV_OK);
    }
}
END_TEST

/* It reaches one more than the others, but they reach enough. */
START_TEST(a_slow_disk_is_left_for_a_well_majority_that_misses_a_node)
{
    for (uint32_t i = 2; i <= 4; i++) {
        cut_link(world, of_five(1), of_five(i), true);
    }
    pass_ms(world, SILENT_MS);
    world->hosts[leader].write_ms = SLOW_MS;
    ck_assert_int_eq(put_at(world, leader), DKV_OK);
    pass_ms(world, DISK_PAUSE_MS);
    uint32_t heir = world_leader(world, SHARD);
    ck_assert(heir != 0 && heir != leader && heir != of_five(1));
}
END_TEST

/* Of the three that the map lists first, the leader and another do not answer, and one is as far behind. */
START_TEST(session_reads_go_on_to_more_than_two_other_replicas)
{
    const struct map_replica *replicas = map_shard(world->map, SHARD)->replicas;
    uint32_t here = replicas[4].node;
    struct asked write;
    struct asked read;
    struct request p = put("k", "v");
    struct request g = get("k", READ_SESSION);
    cut_link(world, leader, here, true);
    cut_link(world, leader, replicas[1].node, true);
    p.want_token = true;
    ask(world, leader, &p, &write);
    ck_assert_int_eq(write.reply.err, DKV_OK);
    cut_link(world, here, replicas[2].node, true);
    pass_ms(world, 3 * WORLD_ELECTION_MS);
    g.token = asked_token(&write);
    ask(world, here, &g, &read);
    ask(world, here, &g, &read);
    ck_assert_int_eq(read.reply.err, DKV_OK);
}
END_TEST

/* Two are dead, and the third that it needs waits for a snapshot: another leader would begin that anew. */
START_TEST(a_leader_stays_that_reaches_as_many_as_any)
{
    uint64_t term = status_at(leader)->term;
    spoil_disk(of_five(1), LACKS_SNAPSHOT);
    world_kill(world, of_five(3), false);
    world_kill(world, of_five(4), false);
    put_in_vain();
    pass_ms(world, 3 * LEAVE_MS);
    ck_assert_uint_eq(status_at(leader)->term, term);
}
END_TEST

/* Another reaches one more, but two disks hang and a node is dead: it would not be elected. */
START_TEST(a_leader_stays_if_no_other_reaches_enough)
{
    uint64_t term = status_at(leader)->term;
    spoil_disk(leader, HANGS);
    spoil_disk(of_five(1), HANGS);
    cut_link(world, leader, of_five(3), true);
    world_kill(world, of_five(4), false);
    put_in_vain();
    pass_ms(world, 3 * LEAVE_MS);
    ck_assert(status_at(leader)->role == ROLE_LEADER && status_at(leader)->term == term);
}
END_TEST

/* The node that is meant to lead is back from a restart, and misses another: as all do, or it alone. */
START_TEST(a_shard_is_asked_for_unless_its_leader_reaches_more)
{
    bool is_dead = _i == 0;
    world_kill(world, leader, false);
    pass_ms(world, 5 * WORLD_ELECTION_MS);
    uint32_t heir = world_leader(world, SHARD);
    uint32_t missed = heir == second ? of_five(1) : second;
    if (is_dead) {
        world_kill(world, missed, false);
    } else {
        cut_link(world, leader, missed, true);
    }
    world_start(world, leader);
    pass_ms(world, 3 * BALANCE_SETTLE_MS);
    ck_assert_uint_eq(world_leader(world, SHARD), is_dead ? leader : heir);
}
END_TEST

/* Of three. Both store for it, and neither could be elected. */
START_TEST(a_disk_that_hangs_is_not_left_to_followers_that_miss_each_other)
{
    cut_link(world, second, third, true);
    pass_ms(world, SILENT_MS);
    spoil_disk(leader, HANGS);
    ck_assert_int_eq(put_at(world, leader), DKV_OK);
    pass_ms(world, LEAVE_MS);
    ck_assert_int_eq(put_at(world, second), DKV_OK);
}
END_TEST

/* Of three. Its own disk is one of the two that it reaches. */
START_TEST(a_leader_whose_disk_hangs_and_that_reaches_one_follower_leaves)
{
    spoil_disk(leader, HANGS);
    cut_link(world, leader, third, true);
    put_in_vain();
    pass_ms(world, LEAVE_MS);
    ck_assert_int_eq(put_at(world, third), DKV_OK);
}
END_TEST

/* ---- watches ------------------------------------------------------------------------------------------ */

enum trouble { FULL_DISK, CUT_FROM_LEADER, CUT_FROM_ALL };

/* The third node's replica applies no more. */
static void begin_trouble(enum trouble trouble)
{
    if (trouble == FULL_DISK) {
        memdisk_limit(world->hosts[third].disk, 0);
    } else if (trouble == CUT_FROM_LEADER) {
        cut_link(world, leader, third, true);
    } else {
        cut_off(world, third, true);
    }
    put_noise(world, leader, 100, 4000);
}

/* One who has got a cursor from that node. */
static void watch_from(struct watcher *w, uint32_t node)
{
    watcher_init(w, world, "w", true);
    ck_assert_int_eq(watcher_poll(w, node), DKV_OK);
}

/* The cursor is from before the trouble, or from after it: of the leader, or of the node in trouble. */
START_TEST(a_watch_goes_round_a_replica_that_is_left_behind)
{
    char said[512];
    struct watcher before;
    struct watcher ahead;
    struct watcher here;
    struct watcher *all[] = {&before, &ahead, &here};
    watch_from(&before, leader);
    begin_trouble(_i);
    pass_ms(world, 3 * WORLD_ELECTION_MS);
    watch_from(&ahead, leader);
    watch_from(&here, third);
    do_put(world, leader, "w", "1");
    for (size_t i = 0; i < 3; i++) {
        ck_assert_int_eq(watcher_poll(all[i], third), DKV_OK);
        ck_assert_str_eq(watcher_said(all[i], said), "PUT w=1 v1\n");
        for (unsigned quiet = 0; quiet < 20; quiet++) { /* a way round does not count for so long */
            all[i]->q.timeout_ms = 10 + 150 * quiet;
            ck_assert_int_eq(watcher_poll(all[i], third), DKV_OK);
        }
        watcher_fini(all[i]);
    }
    ck_assert(node_is_left_behind(world->hosts[third].node, SHARD));
}
END_TEST

START_TEST(a_poll_that_waits_already_goes_round_too)
{
    char said[512];
    struct watcher w;
    watch_from(&w, third);
    w.q.timeout_ms = 30000;
    watcher_begin(&w, third);
    begin_trouble(_i);
    do_put(world, leader, "w", "1");
    pass_ms(world, 4 * WORLD_ELECTION_MS);
    ck_assert_str_eq(watcher_said(&w, said), "PUT w=1 v1\n");
    watcher_fini(&w);
}
END_TEST

/* It lacks what was just acknowledged, for longer than a start may wait; and that is not shown. */
START_TEST(a_watch_starts_at_a_replica_that_lags)
{
    char said[512];
    struct watcher w;
    world->hosts[third].hangs = true;
    while (status_at(third)->last + 2 > status_at(leader)->commit) {
        put_noise(world, leader, 1, 4000);
    }
    do_put(world, leader, "w", "1");
    ck_assert(!node_is_left_behind(world->hosts[third].node, SHARD));
    watcher_init(&w, world, "w", true);
    w.q.timeout_ms = WORLD_ELECTION_MS / 2;
    ck_assert_int_eq(watcher_poll(&w, third), DKV_OK);
    ck_assert_uint_lt(status_at(third)->applied, status_at(leader)->commit);
    world->hosts[third].hangs = false;
    do_put(world, leader, "w", "2");
    w.q.timeout_ms = 10 * WORLD_ELECTION_MS;
    ck_assert_int_eq(watcher_poll(&w, third), DKV_OK);
    ck_assert_str_eq(watcher_said(&w, said), "PUT w=2 v2\n");
    watcher_fini(&w);
}
END_TEST

/* As a node without a replica would ask it. */
START_TEST(a_watch_of_another_node_starts_at_a_replica_with_a_full_disk)
{
    struct watcher w;
    begin_trouble(FULL_DISK);
    pass_ms(world, 3 * WORLD_ELECTION_MS);
    ck_assert(node_is_left_behind(world->hosts[third].node, SHARD));
    watcher_init(&w, world, "w", true);
    w.q.forwarded = true;
    ck_assert_int_eq(watcher_poll(&w, third), DKV_OK);
    watcher_fini(&w);
}
END_TEST

/* It cannot confirm an index: it asks in the name of voters that are no more. */
START_TEST(a_watch_starts_at_a_replica_that_has_missed_a_replacement)
{
    struct asked a;
    struct watcher w;
    world_free(world);
    world = started(world_new(7, 5, 5, 1));
    find_roles();
    begin_trouble(FULL_DISK);
    world_kill(world, second, false);
    pass_ms(world, 3 * WORLD_ELECTION_MS);
    replace(second, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    pass_ms(world, 10 * WORLD_ELECTION_MS);
    watch_from(&w, third);
    watcher_fini(&w);
}
END_TEST

/* One put is more, for all of them, than watches may have on a link. */
START_TEST(many_watchers_that_go_round_do_not_overfill_the_link)
{
    enum { WATCHERS = 60 };
    static struct watcher all[WATCHERS];
    static char value[LINK_WATCH_BYTES / WATCHERS * 3 / 2];
    memset(value, 'v', sizeof value - 1);
    world_free(world);
    world = running_large(3, 1);
    find_roles();
    cut_link(world, leader, third, true);
    pass_ms(world, 3 * WORLD_ELECTION_MS);
    for (size_t i = 0; i < WATCHERS; i++) {
        watch_from(&all[i], leader);
        all[i].q.timeout_ms = 30000;
        watcher_begin(&all[i], third);
    }
    pass_ms(world, WORLD_ELECTION_MS);
    struct asked a;
    uint64_t most = 0;
    ask_begin(world, leader, put("w", value), &a);
    for (size_t i = 0; i < WATCHERS; i++) {
        while (all[i].asked) {
            world_step(world, world->now_ms + 1);
            uint64_t backlog = peers_backlog(node_peers(world->hosts[second].node), third);
            most = backlog > most ? backlog : most;
        }
        ck_assert_uint_eq(all[i].n, 1);
        watcher_fini(&all[i]);
    }
    ck_assert_uint_gt(most, LINK_READS_BYTES);
    ck_assert_uint_lt(most, LINK_WATCH_BYTES + 2 * sizeof value);
}
END_TEST

/* Every poll has an event of the busy shard, and none fails. */
START_TEST(a_shard_that_is_left_behind_is_heard_beside_a_busy_one)
{
    char keys[2][16];
    struct watcher w;
    world_free(world);
    world = running(3, 2);
    net_sim_calm(world->net);
    uint32_t leaders[] = {world_leader(world, 1), world_leader(world, 2)};
    watcher_init(&w, world, "", true);
    ck_assert_int_eq(watcher_poll(&w, leaders[1]), DKV_OK);
    cut_link(world, leaders[0], leaders[1], true);
    do_put(world, leaders[0], key_in(world, 1, keys[0]), "v");
    for (uint64_t end = world->now_ms + 4 * WORLD_ELECTION_MS; world->now_ms < end;) {
        do_put(world, leaders[1], key_in(world, 2, keys[1]), "v");
        ck_assert_int_eq(watcher_poll(&w, leaders[1]), DKV_OK);
    }
    ck_assert_uint_ne(w.last[1], 0);
    ck_assert(node_is_left_behind(world->hosts[leaders[1]].node, 1));
    watcher_fini(&w);
}
END_TEST

/* Silence would keep the watcher there. Its cursor is of the leader, from before the trouble or after. The
 * node is cut off, or its way round leads to a replica that is left behind as well. */
START_TEST(a_watcher_is_sent_away_where_no_way_leads_round)
{
    bool is_alone = _i % 2 == 0;
    bool is_ahead = _i / 2 == 0;
    struct watcher w;
    watch_from(&w, leader);
    if (is_alone) {
        begin_trouble(CUT_FROM_ALL);
    } else {
        memdisk_limit(world->hosts[second].disk, 0);
        put_noise(world, leader, 100, 4000);
        cut_link(world, leader, third, true);
    }
    if (is_ahead) {
        watcher_fini(&w);
        watch_from(&w, leader);
    }
    if (is_alone) {
        do_put(world, leader, "w", "1"); /* else no majority stores */
    }
    pass_ms(world, 3 * WORLD_ELECTION_MS);
    for (unsigned i = 0; i < 5; i++) {
        ck_assert_int_eq(watcher_poll(&w, third), DKV_UNAVAILABLE);
    }
    w.q.timeout_ms = 20000; /* all is well again before its end */
    watcher_begin(&w, third);
    pass_ms(world, 5000);
    memdisk_limit(world->hosts[second].disk, UINT64_MAX);
    cut_off(world, third, false);
    ck_assert_int_ne(watcher_wait(&w), DKV_UNAVAILABLE);
    watcher_fini(&w);
}
END_TEST

/* The leader has no room for its questions, and says so at once. */
START_TEST(a_way_round_that_refuses_is_tried_once_in_an_election_timeout)
{
    enum { TIMEOUTS = 5 };
    struct watcher w;
    watch_from(&w, third);
    begin_trouble(FULL_DISK);
    pass_ms(world, 3 * WORLD_ELECTION_MS);
    world->hosts[leader].router->watches.parts += WATCH_PARTS_MAX;
    const uint64_t before = net_sim_frames(world->net, third, leader, FRAME_REQUEST);
    w.q.timeout_ms = TIMEOUTS * WORLD_ELECTION_MS;
    ck_assert_int_eq(watcher_poll(&w, third), DKV_UNAVAILABLE);
    const uint64_t asked = net_sim_frames(world->net, third, leader, FRAME_REQUEST) - before;
    ck_assert_uint_gt(asked, 1);
    ck_assert_uint_le(asked, TIMEOUTS);
    world->hosts[leader].router->watches.parts -= WATCH_PARTS_MAX;
    watcher_fini(&w);
}
END_TEST

Suite *majority_suite(void)
{
    Suite *s = suite_create("majority");
    TCase *t = tcase_create("majority");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, a_full_disk_is_left_for_a_slow_one);
    tcase_add_test(t, a_disk_that_hangs_is_left_for_a_slow_one);
    tcase_add_loop_test(t, leaders_stay_where_most_disks_hang, 2, 4);
    tcase_add_test(t, a_disk_that_hangs_as_soon_as_it_is_elected_is_left);
    tcase_add_loop_test(t, a_disk_that_hangs_is_left_to_the_follower_that_can_catch_up, 0, 2);
    tcase_add_test(t, a_leader_without_room_for_the_map_leaves);
    tcase_add_test(t, a_node_that_cannot_adopt_a_new_feature_level_is_passed_over);
    tcase_add_test(t, a_node_that_is_cut_off_from_the_leader_is_served_through_a_distant_one);
    tcase_add_test(t, a_disk_that_hangs_is_not_left_to_followers_that_miss_each_other);
    tcase_add_test(t, a_leader_whose_disk_hangs_and_that_reaches_one_follower_leaves);
    tcase_add_loop_test(t, a_watch_goes_round_a_replica_that_is_left_behind, FULL_DISK, CUT_FROM_ALL);
    tcase_add_loop_test(t, a_poll_that_waits_already_goes_round_too, FULL_DISK, CUT_FROM_ALL);
    tcase_add_test(t, a_watch_starts_at_a_replica_that_lags);
    tcase_add_test(t, a_watch_of_another_node_starts_at_a_replica_with_a_full_disk);
    tcase_add_test(t, a_watch_starts_at_a_replica_that_has_missed_a_replacement);
    tcase_add_test(t, many_watchers_that_go_round_do_not_overfill_the_link);
    tcase_add_test(t, a_shard_that_is_left_behind_is_heard_beside_a_busy_one);
    tcase_add_loop_test(t, a_watcher_is_sent_away_where_no_way_leads_round, 0, 4);
    tcase_add_test(t, a_way_round_that_refuses_is_tried_once_in_an_election_timeout);
    suite_add_tcase(s, t);
    t = tcase_create("five");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup_five, teardown);
    tcase_add_loop_test(t, a_leader_that_reaches_too_few_that_store_leaves, 0, SPOILS);
    tcase_add_test(t, so_does_one_that_was_elected_by_too_few_that_store);
    tcase_add_loop_test(t, a_leader_stays_if_no_other_reaches_more, 0, 5);
    tcase_add_loop_test(t, a_leader_stays_when_a_node_dies_while_it_waits, 0, 4);
    tcase_add_test(t, a_slow_disk_does_not_give_a_shard_to_one_that_reaches_too_few);
    tcase_add_test(t, a_slow_disk_is_left_for_a_well_majority_that_misses_a_node);
    tcase_add_test(t, session_reads_go_on_to_more_than_two_other_replicas);
    tcase_add_test(t, a_leader_stays_that_reaches_as_many_as_any);
    tcase_add_test(t, a_leader_stays_if_no_other_reaches_enough);
    tcase_add_loop_test(t, a_shard_is_asked_for_unless_its_leader_reaches_more, 0, 2);
    suite_add_tcase(s, t);
    return s;
}
