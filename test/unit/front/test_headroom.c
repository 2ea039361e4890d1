/* test_headroom.c - a follower with less memory than its leader, in virtual time. */
#include "lib/asserts.h"
#include "shard/node_internal.h"
#include "shard/snapshots_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define SMALL_BYTES  (4u << 20)
#define VALUE_BYTES  8000u
#define FLOOR        100000u
#define FORGOTTEN_MS ((uint64_t)(HEADROOM_MISSED_MAX + 1) * HEADROOM_TELL_MS + 1)

static const uint32_t leader = 1; /* of shard 1 */
static const uint32_t small = 2;  /* follows it, and alone has a limit */

static struct world *world;
static struct asked answer;

static void limit(uint32_t node, uint64_t bytes)
{
    router_set_limits(world->hosts[node].router, &(struct router_limits){.memory = bytes});
    pass_ms(world, HEADROOM_TELL_MS + 100);
}

/* Shard 1 is on the first three nodes, shard 2 on the last three. */
static void setup(void)
{
    world = world_new(11, 4, 3, 2);
    world->floor.bytes = FLOOR;
    for (uint32_t i = 1; i <= world->node_count; i++) {
        world_start(world, i);
    }
    pass_ms(world, 5000);
    ck_assert_uint_eq(world_leader(world, 1), leader);
    limit(small, SMALL_BYTES);
}

static void teardown(void)
{
    world_free(world);
}

static uint64_t used(uint32_t node)
{
    return node_memory(world->hosts[node].node);
}

/* Of key number n with a tag of that shard. Valid until the next call. */
static struct request request_for(enum op op, uint32_t shard, unsigned n)
{
    static const uint8_t value[VALUE_BYTES];
    static char key[48];
    char tag[16];
    snprintf(key, sizeof key, "{%s}%u", key_in(world, shard, tag), n);
    return (struct request){
        .op = op, .key = slice_str(key), .value = slice_of(value, op == OP_PUT ? sizeof value : 0)};
}

static dkv_err call(enum op op, uint32_t shard, unsigned n)
{
    struct request q = request_for(op, shard, n);
    ask(world, leader, &q, &answer);
    return answer.reply.err;
}

/* Until puts to shard 1 are refused, also after a rest in which logs have gone. Returns how many were not. */
static unsigned fill(void)
{
    unsigned n = 0;
    for (unsigned before = 1; n != before; pass_ms(world, 2000)) {
        for (before = n; call(OP_PUT, 1, n) == DKV_OK; n++) {
            ck_assert_uint_lt(used(small), SMALL_BYTES + SMALL_BYTES / 8); /* it may lag, and tell late */
        }
        ck_assert_int_eq(answer.reply.err, DKV_LIMIT);
    }
    ck_assert_uint_gt(used(small), SMALL_BYTES);
    return n;
}

START_TEST(a_leader_refuses_puts_for_a_follower_that_is_full_until_deletes_make_room)
{
    char said[256];
    unsigned n = fill();
    snprintf(
        said, sizeof said,
        "node n2 holds %llu bytes and may hold 4194304 (--max-memory): puts are refused, deletes make room",
        (unsigned long long)used(small));
    ck_assert_str_eq(answer.detail, said);
    for (unsigned i = 0; i < n / 2; i++) {
        ck_assert_int_eq(call(OP_GET, 1, i), DKV_OK);
        ck_assert_int_eq(call(OP_DELETE, 1, i), DKV_OK);
    }
    ck_assert_int_eq(call(OP_PUT, 1, 0), DKV_OK);
}
END_TEST

START_TEST(a_higher_limit_is_heard_of)
{
    fill();
    limit(small, 2 * (uint64_t)SMALL_BYTES);
    ck_assert_int_eq(call(OP_PUT, 1, 0), DKV_OK);
}
END_TEST

START_TEST(a_shard_without_a_replica_at_the_full_node_takes_puts)
{
    limit(small, 0);
    limit(4, 1);
    ck_assert_int_eq(call(OP_PUT, 2, 0), DKV_LIMIT);
    ck_assert_int_eq(call(OP_PUT, 1, 0), DKV_OK);
}
END_TEST

START_TEST(writes_that_wait_at_the_leader_count_against_the_follower)
{
    static struct asked burst[SMALL_BYTES / VALUE_BYTES];
    const size_t n = sizeof burst / sizeof burst[0];
    const struct request q = request_for(OP_PUT, 1, 0);
    size_t taken = 0;
    for (size_t i = 0; i < n; i++) {
        ask_begin(world, leader, q, &burst[i]);
    }
    pass_ms(world, 5000);
    for (size_t i = 0; i < n; i++) {
        ck_assert(burst[i].done && (burst[i].reply.err == DKV_OK || burst[i].reply.err == DKV_LIMIT));
        taken += burst[i].reply.err == DKV_OK;
    }
    ck_assert_uint_gt(taken, n / 4); /* each counts three times */
    ck_assert_uint_lt(taken, n / 2);
}
END_TEST

/* Else a put behind a delete would be refused by what was said before it. */
START_TEST(a_follower_that_is_just_over_its_limit_holds_up_nothing)
{
    for (unsigned i = 0; i < 200; i++) {
        ck_assert_int_eq(call(OP_PUT, 1, i), DKV_OK);
    }
    pass_ms(world, 2000);
    limit(small, used(small) - 1);
    ck_assert_uint_gt(used(small), world->hosts[small].node->memory_max);
    ck_assert_int_eq(call(OP_PUT, 1, 0), DKV_OK);
}
END_TEST

START_TEST(a_full_node_that_fails_does_not_hold_up_the_others)
{
    struct host *h = &world->hosts[small];
    fill();
    if (_i == 0) {
        world_kill(world, small, false);
    } else if (_i == 1) {
        h->pause_until = world->now_ms + 60000; /* its links stay up */
    } else if (_i == 2) {
        h->node->snapshots->marked[1].failures = SNAPSHOT_FAILURES_ILL;
    } else if (_i == 3) {
        h->write_ms = 60000;
        ck_assert_int_eq(call(OP_DELETE, 1, 0), DKV_OK);
        pass_ms(world, HEADROOM_TELL_MS);
    } else {
        world_leave_room(h->disk, FLOOR - 1000);
        pass_ms(world, 2000);
        ck_assert_int_eq(node_disk_health(h->node), DISK_FULL);
    }
    pass_ms(world, h->up ? FORGOTTEN_MS : 100); /* without a link its word counts no more */
    ck_assert_int_eq(call(OP_PUT, 1, 0), DKV_OK);
}
END_TEST

START_TEST(a_leader_that_starts_anew_is_told)
{
    fill();
    world_kill(world, leader, false);
    world_start(world, leader);
    pass_ms(world, 20000);
    ck_assert_uint_eq(world_leader(world, 1), leader);
    ck_assert_int_eq(call(OP_PUT, 1, 0), DKV_LIMIT);
}
END_TEST

/* It would hang up on a frame that it does not know. */
START_TEST(an_older_program_is_not_told)
{
    world = world_new(11, 3, 3, 1);
    world_set_level(world, MAP_LEVEL_LEAST);
    world->hosts[3].level = MAP_LEVEL_LEAST;
    for (uint32_t i = 1; i <= 3; i++) {
        world_start(world, i);
    }
    pass_ms(world, 5000);
    limit(1, SMALL_BYTES);
    ck_assert_uint_gt(net_sim_frames(world->net, 1, 2, FRAME_MEMORY), 0);
    ck_assert_uint_eq(net_sim_frames(world->net, 1, 3, FRAME_MEMORY), 0);
    world_free(world);
}
END_TEST

Suite *headroom_suite(void)
{
    Suite *s = suite_create("headroom");
    TCase *t = tcase_create("headroom");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 60);
    tcase_add_test(t, a_leader_refuses_puts_for_a_follower_that_is_full_until_deletes_make_room);
    tcase_add_test(t, a_higher_limit_is_heard_of);
    tcase_add_test(t, a_shard_without_a_replica_at_the_full_node_takes_puts);
    tcase_add_test(t, writes_that_wait_at_the_leader_count_against_the_follower);
    tcase_add_test(t, a_follower_that_is_just_over_its_limit_holds_up_nothing);
    tcase_add_loop_test(t, a_full_node_that_fails_does_not_hold_up_the_others, 0, 5);
    tcase_add_test(t, a_leader_that_starts_anew_is_told);
    suite_add_tcase(s, t);
    t = tcase_create("levels");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, an_older_program_is_not_told);
    suite_add_tcase(s, t);
    return s;
}
