/* test_sweep.c - a sweep moves all that lies in its stripes, in short steps. That it changes nothing
 * while commands are applied and views are open, test_twin.c and test_tree.c show. */
#include "lib/asserts.h"
#include "lib/ring_of.h"
#include "lib/sweep_all.h"
#include "store/state_internal.h"
#include "table.h"
#include "topo/ring.h"

#include <stdio.h>

Suite *sweep_suite(void);

#define THREE_LEVELS 5000u /* records */

static struct ring *ring;
static struct state *state;

static void setup(void)
{
    ring = ring_of(1, 16);
    state = state_new(1, ring);
}

static void teardown(void)
{
    state_free(state);
    ring_free(ring);
}

static void fill(struct tree *t, unsigned records, size_t value_bytes)
{
    static const uint8_t value[SWEEP_STEP_BYTES];
    for (unsigned i = 0; i < records; i++) {
        char key[16];
        snprintf(key, sizeof key, "%08u", i);
        table_put(t, &(struct table_record){slice_str(key), slice_of(value, value_bytes), .id = i});
    }
}

/* Where each record lies, and the node that has it. */
struct places {
    const void *of[THREE_LEVELS][2];
};

static void places_note(struct places *p, const struct tree *t)
{
    struct tree_cursor c;
    tree_seek_begin(t, &c);
    for (unsigned i = 0; tree_peek(&c) != NULL; i++) {
        p->of[i][0] = c.node[c.depth - 1];
        p->of[i][1] = tree_next(&c);
    }
}

START_TEST(every_record_and_node_of_every_tree_is_moved)
{
    static struct places before, after;
    struct tree *const trees[] = {state->keys,
                                  state->due,
                                  state->locks,
                                  answers_tree(state->answers),
                                  answers_due_tree(state->answers),
                                  depends_tree(state->depends),
                                  events_tree(state->events)};
    _Static_assert(sizeof trees / sizeof trees[0] == STATE_TREES, "one is missing");
    struct tree *t = trees[_i];
    struct tree *same = tree_new();
    fill(t, THREE_LEVELS, 10);
    table_copy(t, same);
    places_note(&before, t);
    struct reclaim_item *originals = sweep_all(state);
    places_note(&after, t);
    for (unsigned i = 0; i < THREE_LEVELS; i++) {
        ensure(after.of[i][0] != before.of[i][0]);
        ensure(after.of[i][1] != before.of[i][1]);
    }
    reclaim_free_all(originals);
    tree_check(t);
    table_ensure_same(t, same);
    tree_free(same);
}
END_TEST

START_TEST(what_lies_in_other_stripes_stays)
{
    fill(state->keys, 1, 10);
    const struct record *r = tree_find(state->keys, slice_str("00000000"));
    struct sweep sweep = {.stripes = ~sweep_stripe_of(r)};
    ck_assert(!tree_sweep(state->keys, &sweep));
    ck_assert_ptr_eq(tree_find(state->keys, record_key(r)), r);
    reclaim_free_all(sweep.originals);
}
END_TEST

START_TEST(a_step_moves_one_long_value)
{
    enum { RECORDS = 8 };
    static struct places before, after;
    struct sweep sweep = {.stripes = UINT32_MAX};
    fill(state->keys, RECORDS, SWEEP_STEP_BYTES);
    for (unsigned step = 1; step <= RECORDS; step++) {
        unsigned moved = 0;
        places_note(&before, state->keys);
        ck_assert(tree_sweep(state->keys, &sweep) == (step < RECORDS));
        places_note(&after, state->keys);
        for (unsigned i = 0; i < RECORDS; i++) {
            moved += after.of[i][1] != before.of[i][1];
        }
        ck_assert_uint_eq(moved, 1);
    }
    ck_assert(!reclaim_free_aside(&sweep.originals)); /* nor are they freed at once */
    reclaim_free_all(sweep.originals);
}
END_TEST

START_TEST(a_node_that_stays_is_not_changed_under_a_view)
{
    static struct places before;
    struct tree_cursor c;
    unsigned i = 0;
    fill(state->keys, 2 * SWEEP_PIECE_BYTES / SWEEP_STEP_BYTES, SWEEP_STEP_BYTES); /* in several stripes */
    places_note(&before, state->keys);
    while (sweep_stripe_of(before.of[i][1]) == sweep_stripe_of(before.of[i][0])) {
        i++;
        ensure(i < tree_keys(state->keys));
    }
    const struct record *r = before.of[i][1];
    struct tree_view *view = tree_view_open(state->keys);
    struct sweep sweep = {.stripes = sweep_stripe_of(r)};
    while (tree_sweep(state->keys, &sweep)) {
    }
    ck_assert_ptr_ne(tree_find(state->keys, record_key(r)), r);
    tree_view_seek(view, record_key(r), &c);
    ck_assert_ptr_eq(tree_next(&c), r);
    while (!tree_view_close(state->keys, view)) {
    }
    reclaim_free_all(sweep.originals);
}
END_TEST

START_TEST(what_is_moved_under_a_view_is_held_until_it_closes)
{
    fill(state->keys, 1000, 1000);
    struct state_view *view = state_view_open(state);
    ck_assert_uint_eq(state_held(state), 0);
    reclaim_free_all(sweep_all(state));
    ck_assert_uint_ge(state_held(state), state_bytes(state));
    ck_assert_uint_lt(state_held(state), state_bytes(state) / 4 * 5);
    while (!state_view_close(view)) {
    }
    ck_assert_uint_eq(state_held(state), 0);
}
END_TEST

START_TEST(a_sweep_survives_every_failed_allocation)
{
    fill(state->keys, 100, 10);
    uint64_t hash = state_hash(state);
    for (int n = 0; n < 120; n++) { /* one for each record and node, and one more for a node that is seen */
        struct state_view *view = state_view_open(state);
        mem_fail_after(n);
        struct reclaim_item *originals = sweep_all(state);
        mem_fail_after(-1);
        reclaim_free_all(originals);
        ck_assert_uint_eq(state_view_hash(view), hash);
        while (!state_view_close(view)) {
        }
        ck_assert_uint_eq(state_hash(state), hash);
    }
    tree_check(state->keys);
}
END_TEST

START_TEST(holes_are_guessed_by_bytes_and_by_keys)
{
    static const struct {
        struct sweep_load before, now;
        uint64_t holes;
    } cases[] = {
        {{0, 0}, {0, 0}, 0},
        {{1000000, 1000}, {2000000, 1100}, 0},                        /* it grows */
        {{1000000, 1000}, {400000, 1000}, 600000},                    /* values become shorter */
        {{1000000, 1000}, {1000000, 300}, 700000},                    /* long ones for short ones */
        {{1000000000, 2000}, {1000000000, 1000}, UINT64_C(16384000)}, /* short ones go beside long ones */
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct sweep_load most = {0};
        ck_assert_uint_eq(sweep_holes(&most, cases[i].before), 0);
        ck_assert_uint_eq(sweep_holes(&most, cases[i].now), cases[i].holes);
    }
}
END_TEST

Suite *sweep_suite(void)
{
    Suite *s = suite_create("sweep");
    TCase *t = tcase_create("sweep");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_loop_test(t, every_record_and_node_of_every_tree_is_moved, 0, STATE_TREES);
    tcase_add_test(t, what_lies_in_other_stripes_stays);
    tcase_add_test(t, a_step_moves_one_long_value);
    tcase_add_test(t, a_node_that_stays_is_not_changed_under_a_view);
    tcase_add_test(t, what_is_moved_under_a_view_is_held_until_it_closes);
    tcase_add_test(t, a_sweep_survives_every_failed_allocation);
    tcase_add_test(t, holes_are_guessed_by_bytes_and_by_keys);
    suite_add_tcase(s, t);
    return s;
}
