/* test_scrub.c - an operator's request for snapshots mends the files of shards that have nothing new, in
 * virtual time. */
#include "base/log.h"
#include "shard/node_internal.h"
#include "shard/snapshots_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#define SHARDS 2u
#define GROUPS (SHARDS + 1u)

enum damage { DAMAGE_FLIP, DAMAGE_CUT, DAMAGE_DROP, DAMAGES };

static struct world *world;
static char key[16];

static struct snapshots *snapshots(void)
{
    return world->hosts[1].node->snapshots;
}

static void ask_for_snapshots(uint32_t shard)
{
    struct asked a;
    ask(world, 1, &(struct request){.op = OP_SNAPSHOT, .shard = shard}, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
}

/* One node, whose files are the only copy; every group has a snapshot of all that it has applied. */
static void setup(void)
{
    struct asked a;
    log_set_level(LOG_ERROR);
    world = running(1, SHARDS);
    struct request request = put(key_in(world, SHARDS, key), "kept");
    ask(world, 1, &request, &a);
    pass_ms(world, 1000);
    ask_for_snapshots(0);
    pass_ms(world, 1000);
    ck_assert_uint_eq(snapshots_stats(snapshots())->taken, GROUPS);
}

static void teardown(void)
{
    world_free(world);
}

static void damage(uint32_t group, enum damage how)
{
    char name[SNAPFILE_NAME_BYTES];
    snapfile_name(&snapshots()->marked[group].id, name);
    if (how == DAMAGE_FLIP) {
        memdisk_flip(world->hosts[1].files, name, 400);
    } else if (how == DAMAGE_CUT) {
        memdisk_truncate(world->hosts[1].files, name, 50);
    } else {
        memdisk_drop(world->hosts[1].files, name);
    }
}

static void expect_start(void)
{
    struct asked a;
    struct request request = get(key, READ_LINEARIZABLE);
    world_start(world, 1);
    ck_assert_msg(world->hosts[1].up, "%s", world->hosts[1].why);
    pass_ms(world, 3000);
    ask(world, 1, &request, &a);
    ck_assert_str_eq(a.value, "kept");
}

START_TEST(all_damaged_files_are_written_anew_once)
{
    for (uint32_t group = 0; group < GROUPS; group++) {
        damage(group, (enum damage)_i);
    }
    ask_for_snapshots(0);
    pass_ms(world, 1000);
    ask_for_snapshots(0);
    pass_ms(world, 1000);
    ck_assert_uint_eq(snapshots_stats(snapshots())->taken, GROUPS + GROUPS);
    world_kill(world, 1, true);
    expect_start();
}
END_TEST

START_TEST(that_of_one_shard_can_be_asked_for)
{
    damage(SHARDS, DAMAGE_FLIP);
    ask_for_snapshots(SHARDS);
    pass_ms(world, 1000);
    ck_assert_uint_eq(snapshots_stats(snapshots())->taken, GROUPS + 1);
    world_kill(world, 1, true);
    expect_start();
}
END_TEST

START_TEST(a_disk_that_reads_nothing_is_not_written_for_ever)
{
    memdisk_fail_reads(world->hosts[1].files, DKV_IO);
    ask_for_snapshots(0);
    pass_ms(world, 20000);
    ck_assert_uint_eq(snapshots_stats(snapshots())->taken, GROUPS + GROUPS);
}
END_TEST

/* Who waits for none to be pending restarts the node next. */
START_TEST(a_lost_file_is_pending_while_there_is_no_room_for_a_newer_one)
{
    world_kill(world, 1, true);
    world->floor.bytes = 100000; /* without one the snapshot would be tried all the same */
    expect_start();              /* which adds an entry */
    damage(SHARDS, DAMAGE_DROP);
    world_leave_room(world->hosts[1].files, 0);
    pass_ms(world, 2000);
    ask_for_snapshots(SHARDS);
    pass_ms(world, 60000);
    ck_assert_uint_eq(snapshots_pending(snapshots()), 1);
    memdisk_limit(world->hosts[1].files, UINT64_MAX);
    pass_ms(world, 2000);
    ask_for_snapshots(SHARDS);
    pass_ms(world, 2000);
    ck_assert_uint_eq(snapshots_pending(snapshots()), 0);
    world_kill(world, 1, true);
    expect_start();
}
END_TEST

START_TEST(a_node_can_be_closed_while_it_reads)
{
    node_snapshot_all(world->hosts[1].node);
    ck_assert(snapshots()->scrub.busy);
    world_stop(world, 1);
    pass_ms(world, 5000);
    ck_assert(!world->hosts[1].up && !world->hosts[1].closing);
    expect_start();
}
END_TEST

Suite *scrub_suite(void)
{
    Suite *s = suite_create("scrub");
    TCase *t = tcase_create("scrub");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_loop_test(t, all_damaged_files_are_written_anew_once, 0, DAMAGES);
    tcase_add_test(t, that_of_one_shard_can_be_asked_for);
    tcase_add_test(t, a_disk_that_reads_nothing_is_not_written_for_ever);
    tcase_add_test(t, a_lost_file_is_pending_while_there_is_no_room_for_a_newer_one);
    tcase_add_test(t, a_node_can_be_closed_while_it_reads);
    suite_add_tcase(s, t);
    return s;
}
