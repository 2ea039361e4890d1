/* test_flood.c - a node of many shards under writes without a rest, in virtual time: snapshots keep up. */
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

static unsigned marks_on_their_way(void)
{
    unsigned n = 0;
    for (unsigned i = 0; i < SNAPSHOT_TAKES_MAX; i++) {
        n += world->hosts[1].node->snapshots->takes[i].state == TAKE_MARKING;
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

START_TEST(a_node_that_ends_with_several_marks_on_their_way_loses_nothing)
{
    while (marks_on_their_way() < 2 + (unsigned)_i / 3) {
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

Suite *flood_suite(void)
{
    Suite *s = suite_create("flood");
    TCase *t = tcase_create("flood");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, an_urgent_round_of_snapshots_does_not_wait_for_each_mark);
    tcase_add_loop_test(t, a_node_that_ends_with_several_marks_on_their_way_loses_nothing, 0,
                        3 * (SNAPSHOT_TAKES_MAX - 1));
    suite_add_tcase(s, t);
    return s;
}
