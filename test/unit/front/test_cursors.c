/* test_cursors.c - numbers for places in scans: remembered, replaced, forgotten. */
#include "base/limits.h"
#include "base/mem.h"
#include "front/cursors.h"
#include "unit/front/suites.h"

static bool is_at(struct cursors *c, uint64_t number, const char *key)
{
    struct slice place;
    return cursors_find(c, number, &place) && slice_eq(place, slice_str(key));
}

START_TEST(a_scan_remembers_where_it_is_and_where_it_was)
{
    struct cursors c = {0};
    ck_assert(!is_at(&c, 1, ""));
    uint64_t first = cursors_move(&c, 0, slice_str("a"), 1, 1000);
    uint64_t second = cursors_move(&c, first, slice_str("b"), 1, 1000);
    ck_assert(is_at(&c, first, "a"));
    ck_assert(is_at(&c, second, "b"));
    uint64_t again = cursors_move(&c, first, slice_str("bb"), 1, 1000); /* the answer had been lost */
    ck_assert(is_at(&c, first, "a"));
    ck_assert(!is_at(&c, second, "b"));
    ck_assert(is_at(&c, again, "bb"));
    uint64_t third = cursors_move(&c, again, slice_str("c"), 1, 1000);
    ck_assert(!is_at(&c, first, "a"));
    ck_assert(is_at(&c, again, "bb"));
    ck_assert(is_at(&c, third, "c"));
    ck_assert(!is_at(&c, 0, ""));
    cursors_fini(&c);
}
END_TEST

START_TEST(the_scan_that_rested_longest_is_forgotten_first_and_a_finished_one_before)
{
    struct cursors c = {0};
    uint64_t numbers[CURSORS_MAX];
    for (uint32_t i = 0; i < CURSORS_MAX; i++) {
        numbers[i] = cursors_move(&c, 0, slice_str("k"), 1, 1u << 20);
    }
    numbers[0] = cursors_move(&c, numbers[0], slice_str("moved"), 1, 1u << 20);
    cursors_end(&c, numbers[5]);
    uint64_t one = cursors_move(&c, 0, slice_str("new"), 1, 1u << 20);
    ck_assert(!is_at(&c, numbers[5], "k"));
    uint64_t two = cursors_move(&c, 0, slice_str("new"), 1, 1u << 20);
    ck_assert(!is_at(&c, numbers[1], "k"));
    ck_assert(is_at(&c, numbers[0], "moved"));
    ck_assert(is_at(&c, numbers[2], "k"));
    ck_assert(is_at(&c, one, "new") && is_at(&c, two, "new"));
    cursors_fini(&c);
}
END_TEST

START_TEST(numbers_fit_a_float_and_are_not_used_again_by_a_later_start)
{
    struct cursors c = {0};
    uint64_t now = 1800000000000u;
    uint64_t last = 0;
    for (int i = 0; i < 1000; i++) {
        last = cursors_move(&c, last, slice_str("k"), 1, now);
        ck_assert_uint_lt(last, UINT64_C(1) << 53);
    }
    cursors_fini(&c);
    uint64_t later = cursors_move(&c, 0, slice_str("k"), 1, now + 1000);
    ck_assert_uint_gt(later / CURSORS_MAX, last / CURSORS_MAX);
    ck_assert(!is_at(&c, last, "k"));
    cursors_fini(&c);
}
END_TEST

/* As behind a balancer of connections: a number of one would stand for another place at the other. */
START_TEST(nodes_that_begin_together_give_numbers_that_are_a_year_apart)
{
    const uint64_t year = UINT64_C(365) * 24 * 3600 * 1000 * CURSORS_MAX;
    uint64_t numbers[NODES_MAX + 1];
    for (uint32_t node = 1; node <= NODES_MAX; node++) {
        struct cursors c = {0};
        uint64_t mine = numbers[node] = cursors_move(&c, 0, slice_str("k"), node, 1800000000000u);
        ck_assert_uint_lt(mine, UINT64_C(1) << 53);
        for (uint32_t other = 1; other < node; other++) {
            ck_assert(mine > numbers[other] + year || numbers[other] > mine + year);
        }
        cursors_fini(&c);
    }
}
END_TEST

START_TEST(without_memory_there_is_no_number)
{
    struct cursors c = {0};
    mem_fail_after(0);
    ck_assert_uint_eq(cursors_move(&c, 0, slice_str("k"), 1, 1), 0);
    mem_fail_after(1);
    ck_assert_uint_eq(cursors_move(&c, 0, slice_str("k"), 1, 1), 0);
    mem_fail_after(-1);
    ck_assert_uint_ne(cursors_move(&c, 0, slice_str("k"), 1, 1), 0);
    cursors_fini(&c);
}
END_TEST

Suite *cursors_suite(void)
{
    Suite *s = suite_create("cursors");
    TCase *t = tcase_create("cursors");
    tcase_add_test(t, a_scan_remembers_where_it_is_and_where_it_was);
    tcase_add_test(t, the_scan_that_rested_longest_is_forgotten_first_and_a_finished_one_before);
    tcase_add_test(t, numbers_fit_a_float_and_are_not_used_again_by_a_later_start);
    tcase_add_test(t, nodes_that_begin_together_give_numbers_that_are_a_year_apart);
    tcase_add_test(t, without_memory_there_is_no_number);
    suite_add_tcase(s, t);
    return s;
}
