/* test_majority.c - a sound majority serves, whatever is wrong with the other node, in virtual time. */
#include "base/log.h"
#include "shard/node_disk.h"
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

static void setup(void)
{
    log_set_level(LOG_ERROR);
    world = unstarted(3, 1);
    world->floor.bytes = FLOOR;
    world->piece_bytes = 0;
    net_sim_calm(world->net);
    leader = world_leader(started(world), SHARD);
    second = leader % 3 + 1;
    third = second % 3 + 1;
}

static void teardown(void)
{
    world_free(world);
}

static const struct group_status *status_at(uint32_t node)
{
    return replica_status(world_replica(world, node, SHARD));
}

static dkv_err put_at(uint32_t node)
{
    struct asked a;
    struct request p = put("k", "v");
    ask(world, node, &p, &a);
    return a.reply.err;
}

/* Both followers have had a slow write just now, and say so for some seconds. */
static void slow_down_followers(void)
{
    world->hosts[second].write_ms = SLOW_MS;
    world->hosts[third].write_ms = SLOW_MS;
    ck_assert_int_eq(put_at(leader), DKV_OK);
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
    ck_assert_int_eq(put_at(leader), DKV_OK);
    ck_assert_uint_ne(world_leader(world, SHARD), leader);
}
END_TEST

START_TEST(a_disk_that_hangs_is_left_for_a_slow_one)
{
    slow_down_followers();
    world->hosts[leader].hangs = true;
    ck_assert_int_eq(put_at(second), DKV_OK); /* the followers are a majority */
    pass_ms(world, HANG_MS - WORLD_ELECTION_MS);
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
    pass_ms(world, 2 * WORLD_ELECTION_MS + DISK_ASK_MS);
    ck_assert_int_eq(put_at(second), DKV_OK);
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
    ask_begin(world, leader, (struct request){.op = OP_TRANSFER, .shard = SHARD}, &a);
    while (status_at(second)->role != ROLE_LEADER) {
        ck_assert(world_step(world, world->now_ms + WORLD_ELECTION_MS));
    }
    world->hosts[second].hangs = true;
    world_start(world, third);
    pass_ms(world, 3 * HANG_MS);
    ck_assert_int_eq(put_at(third), DKV_OK);
}
END_TEST

/* There and back over both links takes more than a quarter of an election timeout. */
START_TEST(a_node_that_is_cut_off_from_the_leader_is_served_through_a_distant_one)
{
    net_sim_move(world->net, second, WORLD_ELECTION_MS / 12);
    cut_link(world, leader, third, true);
    net_sim_reset(world->net, leader, third);
    pass_ms(world, 3 * WORLD_ELECTION_MS);
    ck_assert_int_eq(put_at(third), DKV_OK);
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
}
END_TEST

/* Silence would keep the watcher there. Its cursor is of the leader, from before the trouble or after. */
START_TEST(a_watcher_is_sent_away_by_a_replica_that_is_left_behind)
{
    bool is_full = _i % 2 == 0;
    bool is_ahead = _i / 2 == 0;
    struct watcher watcher;
    watcher_init(&watcher, world, "k", false);
    ck_assert_int_eq(watcher_poll(&watcher, leader), DKV_OK);
    if (is_full) {
        memdisk_limit(world->hosts[third].disk, 0);
    } else {
        cut_off(world, third, true);
    }
    put_noise(world, leader, 100, 4000);
    if (is_ahead) {
        watcher_fini(&watcher);
        watcher_init(&watcher, world, "k", false);
        ck_assert_int_eq(watcher_poll(&watcher, leader), DKV_OK);
    }
    ck_assert_int_eq(put_at(leader), DKV_OK);
    pass_ms(world, 3 * WORLD_ELECTION_MS);
    ck_assert_int_eq(watcher_poll(&watcher, third), DKV_UNAVAILABLE);
    memdisk_limit(world->hosts[third].disk, UINT64_MAX);
    cut_off(world, third, false);
    pass_ms(world, 5000);
    ck_assert_int_ne(watcher_poll(&watcher, third), DKV_UNAVAILABLE);
    watcher_fini(&watcher);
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
    tcase_add_test(t, a_node_that_is_cut_off_from_the_leader_is_served_through_a_distant_one);
    tcase_add_loop_test(t, a_watcher_is_sent_away_by_a_replica_that_is_left_behind, 0, 4);
    suite_add_tcase(s, t);
    return s;
}
