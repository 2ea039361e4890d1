/* test_flood.c - a node of many shards under writes without a rest, in virtual time: snapshots keep up, and
 * the log in memory stays short. */
#include "base/log.h"
#include "base/rng.h"
#include "shard/snapshots_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define SHARDS      32u
#define WRITERS     128u
#define WRITE_MS    100u /* of the journal */
#define HOLD_BYTES  (256u << 10)
#define VALUE_WORDS 32u
#define LARGE_BYTES (64u << 10)

/* Puts one value after the other under a key of its own. */
struct writer {
    struct asked asked;
    char key[8];
    uint64_t value[VALUE_WORDS]; /* its number, then noise */
    uint64_t acknowledged;       /* the number of the last one that was */
};

static struct world *world;
static struct writer writers[WRITERS];

static void setup(void)
{
    world = world_new(11, 1, 1, SHARDS);
    world->segment_bytes = HOLD_BYTES / 2;
    world->snapshot_bytes = HOLD_BYTES;
    world_start(world, 1);
    pass_ms(world, 5000);
    world->hosts[1].write_ms = WRITE_MS;
    for (unsigned i = 0; i < WRITERS; i++) {
        writers[i] = (struct writer){.asked.done = true};
        snprintf(writers[i].key, sizeof writers[i].key, "k%u", i);
    }
}

static void teardown(void)
{
    world_free(world);
}

static void write_on(struct writer *w)
{
    ck_assert_int_eq(w->asked.reply.err, DKV_OK);
    w->acknowledged = w->value[0]++;
    for (unsigned i = 1; i < VALUE_WORDS; i++) {
        w->value[i] = rng_next(&world->rng);
    }
    struct request p = put(w->key, "");
    p.value = slice_of(w->value, sizeof w->value);
    w->asked = (struct asked){.call = {.request = p, .cb = asked_done}};
    router_submit(world->hosts[1].router, &w->asked.call);
}

static void flood_a_moment(void)
{
    ck_assert_uint_lt(world->now_ms, 60000); /* else what is waited for never comes */
    for (unsigned i = 0; i < WRITERS; i++) {
        if (writers[i].asked.done) {
            write_on(&writers[i]);
        }
    }
    pass_ms(world, 1);
}

static unsigned takes_in(enum take_state state)
{
    unsigned n = 0;
    for (const struct take *t = world->hosts[1].node->snapshots->takes; t != NULL; t = t->next) {
        n += t->state == state;
    }
    return n;
}

/* If each waited for the mark of the one before, it would be one for every write of the journal, or two. */
START_TEST(an_urgent_round_of_snapshots_does_not_wait_for_each_mark)
{
    const struct node *n = world->hosts[1].node;
    while (snapshots_stats(n->snapshots)->taken == 0 || !snapshots_are_urgent(n->snapshots)) {
        flood_a_moment();
    }
    uint64_t began_ms = world->now_ms;
    while (snapshots_stats(n->snapshots)->taken < SHARDS) {
        flood_a_moment();
    }
    ck_assert_uint_lt(world->now_ms - began_ms, SHARDS * WRITE_MS / 2);
}
END_TEST

static void flood_until_many_are_written(void)
{
    while (takes_in(TAKE_WRITING) < SHARDS / 2) {
        flood_a_moment();
    }
}

/* One after the other they would never keep up, and as they come first, no others would be taken. */
START_TEST(snapshots_that_are_asked_for_go_together_too_when_it_is_urgent)
{
    struct node *n = world->hosts[1].node;
    while (takes_in(TAKE_WRITING) < SHARDS / 2) {
        node_snapshot_all(n);
        flood_a_moment();
    }
}
END_TEST

/* Else the pause would be doubled for each, to a minute, while the journal grows. */
START_TEST(snapshots_that_fail_together_cost_one_pause)
{
    const struct host *h = &world->hosts[1];
    const struct snapshots_stats *stats = snapshots_stats(h->node->snapshots);
    log_set_level(LOG_ERROR);
    flood_until_many_are_written();
    while (stats->failed < SHARDS / 4) {
        memdisk_fail_call(h->files, 0, DKV_IO);
        flood_a_moment();
    }
    ck_assert_uint_le(h->node->snapshots->retry_at_ms, node_now(h->node) + SNAPSHOT_RETRY_MS);
    while (stats->taken < 2 * SHARDS) {
        flood_a_moment();
    }
}
END_TEST

static void check_value(const struct writer *w)
{
    struct node *n = world->hosts[1].node;
    struct slice key = slice_str(w->key);
    struct state_item item;
    uint64_t number;
    ck_assert_int_eq(state_get(replica_state(node_replica(n, ring_find(node_ring(n), key))), key, &item),
                     DKV_OK);
    memcpy(&number, item.value.data, sizeof number);
    ck_assert_uint_ge(number, w->acknowledged);
}

START_TEST(a_node_that_ends_with_many_snapshots_on_their_way_loses_nothing)
{
    while (takes_in(_i % 2 == 0 ? TAKE_WRITING : TAKE_MARKING) < 2 + (unsigned)_i / 6) {
        flood_a_moment();
    }
    if (_i % 3 == 0) {
        world_stop(world, 1);
    } else {
        world_kill(world, 1, _i % 3 == 1);
    }
    pass_ms(world, 10000);
    ck_assert(!world->hosts[1].up);
    world_start(world, 1);
    pass_ms(world, 10000);
    ck_assert_msg(world->hosts[1].up, "%s", world->hosts[1].why);
    for (unsigned i = 0; i < WRITERS; i++) {
        check_value(&writers[i]);
    }
}
END_TEST

/* ---- large values, one after the other ---------------------------------------------------------------- */

static void begin_large(uint32_t shards, uint64_t snapshot_bytes)
{
    world = world_new(11, 1, 1, shards);
    world->segment_bytes = 1 << 20;
    world->snapshot_bytes = snapshot_bytes;
    world->trailing_entries = 0; /* as many as usual */
    world_start(world, 1);
    pass_ms(world, 5000);
}

/* Under so many keys in turn. */
static void put_large(unsigned keys, uint64_t bytes)
{
    for (uint64_t done = 0; done < bytes; done += (uint64_t)keys * LARGE_BYTES) {
        put_noise(world, 1, keys, LARGE_BYTES);
    }
}

static uint64_t logs_in_memory(void)
{
    const struct node *n = world->hosts[1].node;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        bytes += group_log_bytes(replica_group(n->seats[i].replica));
    }
    return bytes;
}

static void snapshot_all(void)
{
    node_snapshot_all(world->hosts[1].node);
    pass_ms(world, 10000);
}

START_TEST(many_shards_keep_no_more_log_behind_their_snapshots_than_a_few)
{
    begin_large(64, UINT32_MAX);
    put_large(1024, 2 * SNAPSHOT_TRAILING_ALL_BYTES);
    ck_assert_uint_gt(logs_in_memory(), 2 * SNAPSHOT_TRAILING_ALL_BYTES);
    snapshot_all();
    ck_assert_uint_le(logs_in_memory(), SNAPSHOT_TRAILING_ALL_BYTES);
    ck_assert_uint_gt(logs_in_memory(), SNAPSHOT_TRAILING_ALL_BYTES / 2);
}
END_TEST

START_TEST(a_start_keeps_little_of_the_log_behind_the_snapshots)
{
    begin_large(16, UINT32_MAX);
    put_large(256, 4 * START_TRAILING_BYTES);
    for (uint32_t shard = 1; shard <= 16; shard++) { /* group 0 holds on to the journal */
        snapshots_ask(world->hosts[1].node->snapshots, shard);
    }
    pass_ms(world, 10000);
    world_kill(world, 1, false);
    world_start(world, 1);
    pass_ms(world, 1000);
    ck_assert_uint_le(logs_in_memory(), START_TRAILING_BYTES + 2 * 16 * LARGE_BYTES);
}
END_TEST

START_TEST(a_busy_shard_among_many_keeps_as_much_as_one_of_a_few)
{
    begin_large(64, UINT32_MAX);
    put_large(1, 5 * SNAPSHOT_TRAILING_BYTES);
    snapshot_all();
    ck_assert_uint_gt(logs_in_memory(), SNAPSHOT_TRAILING_BYTES - 2 * LARGE_BYTES);
    ck_assert_uint_lt(logs_in_memory(), SNAPSHOT_TRAILING_BYTES + 2 * LARGE_BYTES);
}
END_TEST

START_TEST(large_entries_that_nobody_lacks_leave_the_memory_before_a_snapshot)
{
    begin_large(1, UINT32_MAX);
    put_large(1, 2 * LOG_SPARE_BYTES);
    ck_assert_uint_eq(snapshots_stats(world->hosts[1].node->snapshots)->taken, 0);
    ck_assert_uint_le(logs_in_memory(), LOG_SPARE_BYTES / 8 * 9 + 2 * LARGE_BYTES);
    ck_assert_uint_gt(logs_in_memory(), LOG_SPARE_BYTES / 8 * 7);
}
END_TEST

/* They compress, so the journal stays short; and they are stripped, so the memory stays small. A start reads
 * them whole: the log may be twice what the journal may hold, and has to fit the memory twice. */
START_TEST(entries_that_take_no_room_now_do_not_pile_up_for_the_next_start)
{
    static const struct {
        uint64_t hold;
        uint64_t memory;
        uint64_t log;
    } cases[] = {{32 << 20, UINT64_MAX, 64 << 20}, {UINT32_MAX, 128 << 20, 64 << 20}};
    static char value[LARGE_BYTES];
    memset(value, 'x', sizeof value - 1);
    begin_large(1, cases[_i].hold);
    struct node *n = world->hosts[1].node;
    node_limit_memory(n, cases[_i].memory);
    const struct group_status *status = replica_status(node_replica(n, 1));
    const struct request q = put("k", value);
    while (status->last * LARGE_BYTES < 3 * cases[_i].log) {
        struct asked a;
        ask(world, 1, &q, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert_uint_lt((status->last - status->snapshot) * LARGE_BYTES, cases[_i].log / 4 * 5);
    }
    ck_assert_uint_le(snapshots_stats(n->snapshots)->taken, 3);
}
END_TEST

START_TEST(snapshots_of_several_shards_write_about_as_much_as_the_log)
{
    const unsigned stored = 16 << 20;
    const uint64_t round = stored + 4 * EVENTS_BYTES_MAX;
    begin_large(4, 1 << 20);
    const struct snapshots_stats *stats = snapshots_stats(world->hosts[1].node->snapshots);
    put_large(stored / LARGE_BYTES, 2 * round);
    uint64_t before = stats->written;
    put_large(stored / LARGE_BYTES, 4 * round);
    ck_assert_uint_lt(stats->written - before, 4 * round / 2 * 3);
    ck_assert_uint_gt(stats->written - before, 4 * round / 2);
}
END_TEST

static const struct group_status *status_at(uint32_t node)
{
    return replica_status(node_replica(world->hosts[node].node, 1));
}

/* The leader is asked for a snapshot of 40 MiB while a follower, which is returned, lacks up to 15 MiB. */
static uint32_t snapshot_ahead_of_a_follower(void)
{
    world = running_large(3, 1);
    uint32_t leader = world_leader(world, 1);
    uint32_t slow = leader % 3 + 1;
    net_sim_calm(world->net); /* a follower that seemed silent for a moment is sent more */
    put_noise(world, leader, 160, 256 << 10);
    world->hosts[slow].write_ms = 2000;
    put_noise(world, leader, 60, 256 << 10);
    node_snapshot_now(world->hosts[leader].node, 1);
    return slow;
}

/* Nothing would ever free it: only what is applied later makes a shard strip its log or take a snapshot. */
START_TEST(the_snapshot_of_an_idle_shard_leaves_no_long_log_in_memory)
{
    uint32_t slow = snapshot_ahead_of_a_follower();
    uint32_t leader = world_leader(world, 1);
    pass_ms(world, 1000);
    ck_assert_uint_eq(status_at(leader)->snapshot, status_at(leader)->applied);
    world->hosts[slow].write_ms = 0;
    pass_ms(world, 10000);
    ck_assert_uint_eq(status_at(slow)->applied, status_at(leader)->applied);
    struct group *g = replica_group(node_replica(world->hosts[leader].node, 1));
    ck_assert_uint_le(group_log_bytes(g), SNAPSHOT_TRAILING_BYTES + (256 << 10));
}
END_TEST

START_TEST(a_snapshot_leaves_the_log_that_a_follower_is_catching_up_with)
{
    uint32_t slow = snapshot_ahead_of_a_follower();
    uint32_t leader = world_leader(world, 1);
    for (int i = 0; i < 100; i++) {
        put_noise(world, leader, 1, 8);
        pass_ms(world, 5);
    }
    ck_assert_uint_gt(status_at(leader)->snapshot, status_at(slow)->last + 20);
    world->hosts[slow].write_ms = 0;
    pass_ms(world, 5000);
    ck_assert_uint_eq(status_at(slow)->applied, status_at(leader)->applied);
    ck_assert_uint_eq(status_at(slow)->snapshot, 0);
}
END_TEST

/* Three nodes, of which the first leads every third shard, and the others store nothing for a moment. */
START_TEST(leaders_at_a_node_share_a_bound_of_entries_in_flight_and_each_has_some)
{
    enum { BACKLOG = 32 << 10, LED = 4, ROUNDS = 12, VALUE_BYTES = 4000 };
    static const uint8_t value[VALUE_BYTES];
    static struct asked puts[ROUNDS][LED];
    char keys[LED][16];
    world = world_new(11, 3, 3, 3 * LED);
    world->backlog_bytes = BACKLOG;
    for (uint32_t id = 1; id <= 3; id++) {
        world_start(world, id);
    }
    pass_ms(world, 10000);
    world->hosts[2].write_ms = world->hosts[3].write_ms = 90;
    for (unsigned i = 0; i < ROUNDS; i++) {
        for (uint32_t k = 0; k < LED; k++) {
            struct request p = put(key_in(world, 1 + 3 * k, keys[k]), "");
            p.value = slice_of(value, sizeof value);
            if (k > 0 || i == ROUNDS - 1) { /* the first shard comes late */
                ask_begin(world, 1, p, &puts[i][k]);
            }
        }
        pass_ms(world, 5);
    }
    uint64_t sum = 0;
    for (uint32_t k = 0; k < LED; k++) {
        uint64_t bytes = replica_inflight(world_replica(world, 1, 1 + 3 * k));
        ck_assert_uint_gt(bytes, VALUE_BYTES);
        sum += bytes;
    }
    ck_assert_uint_gt(sum, BACKLOG);
    ck_assert_uint_lt(sum, BACKLOG + 3 * VALUE_BYTES);
    world->hosts[2].write_ms = world->hosts[3].write_ms = 0;
    pass_ms(world, 1000);
    for (uint32_t k = 0; k < LED; k++) {
        ck_assert(puts[ROUNDS - 1][k].done);
        ck_assert_int_eq(puts[ROUNDS - 1][k].reply.err, DKV_OK);
    }
    ck_assert_uint_eq(world->hosts[1].node->inflight, 0);
    world_free(world);
}
END_TEST

Suite *flood_suite(void)
{
    Suite *s = suite_create("flood");
    TCase *t = tcase_create("flood");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, an_urgent_round_of_snapshots_does_not_wait_for_each_mark);
    tcase_add_test(t, snapshots_that_are_asked_for_go_together_too_when_it_is_urgent);
    tcase_add_test(t, snapshots_that_fail_together_cost_one_pause);
    tcase_add_loop_test(t, a_node_that_ends_with_many_snapshots_on_their_way_loses_nothing, 0, 6 * 13);
    suite_add_tcase(s, t);
    t = tcase_create("large");
    tcase_set_timeout(t, 120);
    tcase_add_checked_fixture(t, NULL, teardown);
    tcase_add_test(t, many_shards_keep_no_more_log_behind_their_snapshots_than_a_few);
    tcase_add_test(t, a_start_keeps_little_of_the_log_behind_the_snapshots);
    tcase_add_test(t, a_busy_shard_among_many_keeps_as_much_as_one_of_a_few);
    tcase_add_test(t, large_entries_that_nobody_lacks_leave_the_memory_before_a_snapshot);
    tcase_add_loop_test(t, entries_that_take_no_room_now_do_not_pile_up_for_the_next_start, 0, 2);
    tcase_add_test(t, snapshots_of_several_shards_write_about_as_much_as_the_log);
    tcase_add_test(t, the_snapshot_of_an_idle_shard_leaves_no_long_log_in_memory);
    tcase_add_test(t, a_snapshot_leaves_the_log_that_a_follower_is_catching_up_with);
    suite_add_tcase(s, t);
    t = tcase_create("three nodes");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, leaders_at_a_node_share_a_bound_of_entries_in_flight_and_each_has_some);
    suite_add_tcase(s, t);
    return s;
}
