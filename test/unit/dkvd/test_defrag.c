/* test_defrag.c - when a node sweeps, and how fast; the test says what the process has, and what time it is.
 * That a sweep does close holes is shown by test/integration/defrag.sh. */
#include "base/log.h"
#include "dkvd/defrag.h"
#include "front/router_internal.h"
#include "shard/node_internal.h"
#include "unit/dkvd/suites.h"
#include "unit/front/ask.h"

#include <stdio.h>

#define MIB       (UINT64_C(1) << 20)
#define LIMIT     (256 * MIB)
#define WORTH     ((uint64_t)NODE_PART_BYTES_MIN) /* with so small a limit */
#define STEP_US   UINT64_C(100)
#define SETTLE_MS 10000u
#define VALUES    80u /* of 1 MiB: more than WORTH */

static struct world *world;
static struct defrag defrag;
static uint64_t resident;
static uint64_t now_us;

static uint64_t tell_resident(void)
{
    return resident;
}

/* A sweep looks at the clock after each step. */
static uint64_t tell_time(void *ctx)
{
    (void)ctx;
    return now_us += STEP_US;
}

static void setup(void)
{
    log_set_level(LOG_ERROR);
    world = running_large(1, 1);
    world->hosts[1].router->config.resident = tell_resident;
    router_set_limits(world->hosts[1].router, &(struct router_limits){.memory = LIMIT});
    defrag = (struct defrag){0};
    resident = 0;
    now_us = 0;
}

static void teardown(void)
{
    defrag_fini(&defrag);
    world_free(world);
}

/* The end of a turn that has worked so long. */
static bool turn(uint64_t work_us)
{
    struct node_config *config = &world->hosts[1].node->config;
    uint64_t (*own)(void *ctx) = config->clock_us;
    config->clock_us = tell_time;
    now_us += work_us;
    bool goes_on = defrag_turn(&defrag, world->hosts[1].router, now_us / 1000);
    config->clock_us = own;
    return goes_on;
}

static void turn_until_rest(void)
{
    for (unsigned turns = 0; turn(0); turns++) {
        ck_assert_uint_lt(turns, 100000);
    }
}

/* The process comes to have so much: which sweep begins? It is led to its end. */
static enum defrag_pace sweep_at(uint64_t bytes)
{
    resident = bytes;
    bool goes_on = turn(1000000);
    enum defrag_pace pace = defrag.pace;
    ck_assert(goes_on == (pace != DEFRAG_IDLE));
    turn_until_rest();
    ck_assert_int_eq(defrag.pace, DEFRAG_IDLE);
    return pace;
}

/* Behind these two, snapshots get the time to end: a sweep would wait for their views. */
static void put_values(void)
{
    put_noise(world, 1, VALUES, MIB);
    pass_ms(world, SETTLE_MS);
}

static void delete_values(unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        ck_assert_int_eq(delete_at(world, 1, key), DKV_OK);
    }
    pass_ms(world, SETTLE_MS);
}

START_TEST(a_process_that_has_much_more_than_it_counts_is_swept_at_each_new_peak_over_the_limit)
{
    ck_assert_int_eq(sweep_at(0), DEFRAG_IDLE); /* it is not known */
    ck_assert_int_eq(sweep_at(LIMIT), DEFRAG_IDLE);
    ck_assert_int_eq(sweep_at(LIMIT + 1), DEFRAG_URGENT);
    ck_assert_int_eq(sweep_at(LIMIT + 1), DEFRAG_IDLE);
    ck_assert_int_eq(sweep_at(LIMIT + 3 * MIB), DEFRAG_IDLE);
    ck_assert_int_eq(sweep_at(LIMIT + 6 * MIB), DEFRAG_URGENT);
}
END_TEST

START_TEST(a_process_that_counts_nearly_all_that_it_has_is_not_swept)
{
    uint64_t used = router_memory(world->hosts[1].router);
    router_set_limits(world->hosts[1].router, &(struct router_limits){.memory = MIB});
    ck_assert_int_eq(sweep_at(used + WORTH), DEFRAG_IDLE);
    ck_assert_int_eq(sweep_at(used + WORTH + 3 * MIB), DEFRAG_URGENT);
}
END_TEST

START_TEST(what_a_sweep_takes_itself_is_no_reason_for_another)
{
    resident = 2 * LIMIT;
    ck_assert(turn(1000000));
    do {
        resident += MIB;
        ck_assert_uint_lt(resident, 100 * LIMIT);
        defrag.looked_ms = now_us / 1000; /* it does not look meanwhile */
    } while (turn(0));
    ck_assert_int_eq(sweep_at(resident), DEFRAG_IDLE);
}
END_TEST

/* What that does is shown by test/integration/long-values.sh. */
START_TEST(the_heap_grows_for_long_pieces_only_while_a_gib_is_free)
{
    static const struct {
        uint64_t resident;
        bool is_ample;
    } looks[] = {{0, false}, {LIMIT - 1, true}, {LIMIT, false}, {MIB, true}, {0, false}};
    router_set_limits(world->hosts[1].router, &(struct router_limits){.memory = LIMIT + 1024 * MIB});
    for (size_t i = 0; i < sizeof looks / sizeof looks[0]; i++) {
        ck_assert_int_eq(sweep_at(looks[i].resident), DEFRAG_IDLE);
        ck_assert(defrag.is_ample == looks[i].is_ample);
    }
}
END_TEST

START_TEST(enough_deletes_bring_one_calm_sweep)
{
    put_values();
    ck_assert_int_eq(sweep_at(2 * LIMIT), DEFRAG_URGENT);
    delete_values(0, VALUES / 2);
    ck_assert_int_eq(sweep_at(2 * LIMIT), DEFRAG_IDLE);
    delete_values(VALUES / 2, VALUES);
    ck_assert_int_eq(sweep_at(2 * LIMIT), DEFRAG_CALM);
    ck_assert_int_eq(sweep_at(2 * LIMIT), DEFRAG_IDLE);
}
END_TEST

START_TEST(a_calm_sweep_becomes_urgent_at_the_next_look)
{
    resident = 2 * LIMIT;
    ck_assert(turn(1000000));
    defrag.pace = DEFRAG_CALM;
    resident = 3 * LIMIT;
    ck_assert(turn(0));
    ck_assert_int_eq(defrag.pace, DEFRAG_CALM);
    ck_assert(turn(20000));
    ck_assert_int_eq(defrag.pace, DEFRAG_URGENT);
}
END_TEST

static const struct {
    enum defrag_pace pace;
    uint64_t work_us, part_us;
} parts[] = {
    {DEFRAG_CALM, 0, 200},       {DEFRAG_CALM, 7900, 2000},     {DEFRAG_CALM, 90000, 10000},
    {DEFRAG_URGENT, 1900, 8000}, {DEFRAG_URGENT, 15000, 10000},
};

START_TEST(a_part_takes_its_share_of_the_turn_within_bounds)
{
    resident = 2 * LIMIT;
    ck_assert(turn(1000000));
    defrag.pace = parts[_i].pace;
    uint64_t began_us = now_us + parts[_i].work_us + STEP_US;
    ck_assert(turn(parts[_i].work_us));
    ck_assert_uint_eq(now_us - began_us, parts[_i].part_us);
}
END_TEST

START_TEST(a_sweep_waits_for_a_view_that_keeps_much_of_what_was_moved)
{
    put_values();
    struct state *state = replica_state(world_replica(world, 1, 1));
    struct state_view *view = state_view_open(state);
    ck_assert_ptr_nonnull(view);
    resident = 2 * LIMIT;
    ck_assert(turn(1000000));
    turn_until_rest();
    ck_assert_int_eq(defrag.pace, DEFRAG_URGENT);
    ck_assert_uint_le(state_held(state), WORTH + 2 * MIB);
    while (!state_view_close(view)) {
    }
    turn_until_rest();
    ck_assert_int_eq(defrag.pace, DEFRAG_IDLE);
}
END_TEST

Suite *defrag_suite(void)
{
    Suite *s = suite_create("defrag");
    TCase *t = tcase_create("defrag");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 60);
    tcase_add_test(t, a_process_that_has_much_more_than_it_counts_is_swept_at_each_new_peak_over_the_limit);
    tcase_add_test(t, a_process_that_counts_nearly_all_that_it_has_is_not_swept);
    tcase_add_test(t, what_a_sweep_takes_itself_is_no_reason_for_another);
    tcase_add_test(t, the_heap_grows_for_long_pieces_only_while_a_gib_is_free);
    tcase_add_test(t, enough_deletes_bring_one_calm_sweep);
    tcase_add_test(t, a_calm_sweep_becomes_urgent_at_the_next_look);
    tcase_add_loop_test(t, a_part_takes_its_share_of_the_turn_within_bounds, 0,
                        (int)(sizeof parts / sizeof parts[0]));
    tcase_add_test(t, a_sweep_waits_for_a_view_that_keeps_much_of_what_was_moved);
    suite_add_tcase(s, t);
    return s;
}
