/* test_floor.c - when a disk is called full or slow. */
#include "shard/floor.h"

#include "unit/shard/suites.h"

START_TEST(the_floor_is_the_larger_of_bytes_and_part)
{
    static const struct {
        struct floor_rule rule;
        uint64_t total, floor;
    } cases[] = {
        {{0, 0}, 1000000, 0},
        {{0, 5}, 10000000000, 500000000},
        {{700000000, 5}, 10000000000, 700000000},
        {{4000, 5}, 10000000000, 500000000},
        {{0, 30}, 1000000, 300000},
        {{4000, 0}, 100, 4000},
        {{0, 5}, 4 * FLOOR_PART_MIN, FLOOR_PART_MIN},
        {{0, 5}, 500000000, 125000000},
        {{4000, 0}, 4 * FLOOR_PART_MIN, 4000},
        {{0, 50}, UINT64_MAX, FLOOR_PART_MAX},
        {{FLOOR_PART_MAX + 1, 5}, UINT64_MAX, FLOOR_PART_MAX + 1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ck_assert_uint_eq(floor_bytes(&cases[i].rule, cases[i].total), cases[i].floor);
    }
}
END_TEST

START_TEST(full_at_once_and_well_only_after_some_looks_in_a_row)
{
    struct floor_level l = {.below = false};
    floor_look(&l, 100, 100);
    ck_assert(!l.below);
    floor_look(&l, 99, 100);
    ck_assert(l.below);
    for (unsigned round = 0; round < 2; round++) { /* the first time it falls back just before */
        for (unsigned i = 1; i < FLOOR_WELL_LOOKS; i++) {
            floor_look(&l, 100, 100);
            ck_assert(l.below);
        }
        floor_look(&l, round == 0 ? 0 : 100, 100);
    }
    ck_assert(!l.below);
}
END_TEST

#define LIMIT 500u

/* The same write on its way, turn after turn, each so much later; then it is gone. */
static bool slow_after(struct pace *p, uint64_t *now, unsigned turns, uint64_t apart)
{
    pace_turn(p, p->write + 1, *now, LIMIT);
    for (unsigned i = 0; i < turns; i++) {
        *now += apart;
        pace_turn(p, p->write, *now, LIMIT);
    }
    bool slow = pace_is_slow(p, *now);
    pace_turn(p, 0, *now, LIMIT);
    return slow;
}

START_TEST(a_write_that_takes_longer_than_the_limit_is_slow_and_many_short_ones_are_not)
{
    struct pace p = {.write = 0};
    uint64_t now = 5000;
    for (int i = 0; i < 100; i++) {
        ck_assert(!slow_after(&p, &now, 10, 50));
    }
    ck_assert(slow_after(&p, &now, 11, 50));
}
END_TEST

START_TEST(slow_stands_for_a_while_after_the_last_slow_write)
{
    struct pace p = {.write = 0};
    uint64_t now = 5000;
    ck_assert(slow_after(&p, &now, 11, 50));
    now += PACE_HOLD_MS - 1;
    ck_assert(pace_is_slow(&p, now));
    ck_assert(!pace_is_slow(&p, now + 1));
}
END_TEST

START_TEST(a_process_that_stood_still_does_not_blame_its_disk)
{
    struct pace p = {.write = 0};
    uint64_t now = 5000;
    ck_assert(!slow_after(&p, &now, 1, 60000));
}
END_TEST

START_TEST(a_write_on_its_way_is_looked_at_in_time)
{
    struct pace p = {.write = 0};
    ck_assert_uint_eq(pace_deadline(&p, LIMIT), UINT64_MAX);
    pace_turn(&p, 1, 1000, LIMIT);
    uint64_t now = 1000;
    while (!pace_is_slow(&p, now)) { /* called no sooner than it asks for */
        now = pace_deadline(&p, LIMIT);
        ck_assert_uint_le(now, 1000 + LIMIT * 5 / 4);
        pace_turn(&p, 1, now, LIMIT);
    }
    ck_assert_uint_gt(now, 1000 + LIMIT);
}
END_TEST

Suite *floor_suite(void)
{
    Suite *s = suite_create("floor");
    TCase *t = tcase_create("floor");
    tcase_add_test(t, the_floor_is_the_larger_of_bytes_and_part);
    tcase_add_test(t, full_at_once_and_well_only_after_some_looks_in_a_row);
    tcase_add_test(t, a_write_that_takes_longer_than_the_limit_is_slow_and_many_short_ones_are_not);
    tcase_add_test(t, slow_stands_for_a_while_after_the_last_slow_write);
    tcase_add_test(t, a_process_that_stood_still_does_not_blame_its_disk);
    tcase_add_test(t, a_write_on_its_way_is_looked_at_in_time);
    suite_add_tcase(s, t);
    return s;
}
