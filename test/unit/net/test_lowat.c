/* test_lowat.c - what the kernel may hold follows the link, in a model of the two. */
#include "lib/asserts.h"
#include "net/lowat.h"

Suite *lowat_suite(void);

#define NARROW UINT64_C(1000)   /* bytes a millisecond: 8 Mbit/s */
#define WIDE   UINT64_C(100000) /* 800 Mbit/s */
#define WRITE  UINT64_C(32768)

static uint32_t bound;

static void setup(void)
{
    bound = LOWAT_BYTES_MIN;
}

static uint64_t less(uint64_t bytes, uint64_t gone)
{
    return bytes > gone ? bytes - gone : 0;
}

/* A sender that always has more fills the kernel, and one more write waits until half has left and its loop
 * turns. A link that is idle takes a millisecond's bytes at once. Returns how much of the time it was busy,
 * in percent. */
static uint64_t flood(uint64_t rate, uint64_t turn_ms, unsigned waits)
{
    uint64_t carried = 0;
    uint64_t ms = 0;
    for (unsigned i = 0; i < waits; i++) {
        uint64_t waited_ms = bound / 2 / rate > turn_ms ? bound / 2 / rate : turn_ms;
        uint64_t left = less(bound, waited_ms * rate);
        carried += bound - left;
        ms += waited_ms;
        bound = lowat_next(bound, WRITE, waited_ms, left > 0 ? left + WRITE : less(WRITE, rate));
    }
    return 100 * carried / (ms * rate);
}

START_TEST(a_narrow_link_is_kept_busy_with_little)
{
    ck_assert_uint_eq(flood(NARROW, 1, 100), 100);
    ck_assert_uint_eq(bound, LOWAT_BYTES_MIN);
}
END_TEST

START_TEST(a_wide_link_is_soon_kept_busy_however_long_the_turns_of_the_loop_are)
{
    static const uint64_t turn_ms[] = {1, 10, 60, 150};
    (void)flood(WIDE, turn_ms[_i], 10);
    ck_assert_uint_ge(flood(WIDE, turn_ms[_i], 100), 80);
    ck_assert_uint_le(bound, 2 * turn_ms[_i] * WIDE);
}
END_TEST

START_TEST(a_link_that_becomes_narrow_is_soon_given_little)
{
    (void)flood(WIDE, 10, 100);
    ck_assert_uint_gt(bound, 1000 * NARROW);
    (void)flood(NARROW, 10, 5);
    ck_assert_uint_le(bound, NARROW * 2 * LOWAT_WAIT_MS);
}
END_TEST

START_TEST(it_stays_within_its_bounds)
{
    (void)flood(WIDE, 60000, 40);
    ck_assert_uint_eq(bound, LOWAT_BYTES_MAX);
    (void)flood(1, 1, 40);
    ck_assert_uint_eq(bound, LOWAT_BYTES_MIN);
}
END_TEST

Suite *lowat_suite(void)
{
    Suite *s = suite_create("lowat");
    TCase *t = tcase_create("lowat");
    tcase_add_checked_fixture(t, setup, NULL);
    tcase_add_test(t, a_narrow_link_is_kept_busy_with_little);
    tcase_add_loop_test(t, a_wide_link_is_soon_kept_busy_however_long_the_turns_of_the_loop_are, 0, 4);
    tcase_add_test(t, a_link_that_becomes_narrow_is_soon_given_little);
    tcase_add_test(t, it_stays_within_its_bounds);
    suite_add_tcase(s, t);
    return s;
}
