/* test_lz.c - what is compressed comes back, and what is no such thing is refused. */
#include "suites.h"

#include "base/lz.h"
#include "base/rng.h"

static void fill(struct buf *b, size_t len, unsigned spread, uint64_t seed)
{
    struct rng rng = {.state = seed};
    uint8_t *at = buf_extend(b, len);
    ck_assert_ptr_nonnull(at);
    for (size_t i = 0; i < len; i++) {
        at[i] = (uint8_t)rng_below(&rng, spread);
    }
}

START_TEST(what_gets_shorter_comes_back)
{
    for (size_t len = 64; len < 300000; len = len * 3 + 7) {
        struct buf raw = {0};
        struct buf packed = {0};
        struct buf back = {0};
        fill(&raw, len, 2, len);
        size_t n = lz_compress(NULL, buf_slice(&raw), &packed);
        ck_assert_uint_gt(n, 0);
        ck_assert_uint_lt(n, len);
        ck_assert_uint_eq(n, packed.len);
        ck_assert(lz_expand(buf_slice(&packed), len, &back) == DKV_OK);
        ck_assert(slice_eq(buf_slice(&raw), buf_slice(&back)));
        buf_fini(&raw);
        buf_fini(&packed);
        buf_fini(&back);
    }
}
END_TEST

START_TEST(what_would_not_get_shorter_is_left_alone)
{
    struct buf raw = {0};
    struct buf out = {0};
    fill(&raw, 5000, 256, 1);
    buf_put_text(&out, "before");
    ck_assert_uint_eq(lz_compress(NULL, buf_slice(&raw), &out), 0);
    ck_assert_uint_eq(lz_compress(NULL, slice_str("x"), &out), 0);
    ck_assert_uint_eq(lz_compress(NULL, (struct slice){0}, &out), 0);
    ck_assert_uint_eq(out.len, 6);
    buf_fini(&raw);
    buf_fini(&out);
}
END_TEST

START_TEST(a_series_rests_after_a_long_block_that_lost_little)
{
    static const struct {
        size_t random; /* bytes of the first block, */
        size_t zeroes; /* and behind them */
        unsigned untried;
    } cases[] = {{10000, 0, 15}, {8000, 2000, 15}, {7000, 3000, 0}, {4096, 0, 0}};
    static const uint8_t zeroes[10000];
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct lz_series series = {0};
        struct buf raw = {0};
        struct buf out = {0};
        unsigned untried = 0;
        fill(&raw, cases[i].random, 256, 1);
        buf_put(&raw, slice_of(zeroes, cases[i].zeroes));
        (void)lz_compress(&series, buf_slice(&raw), &out);
        while (untried < 100 && lz_compress(&series, slice_of(zeroes, sizeof zeroes), &out) == 0) {
            untried++;
        }
        ck_assert_uint_eq(untried, cases[i].untried);
        buf_fini(&raw);
        buf_fini(&out);
    }
}
END_TEST

START_TEST(what_is_not_that_long_is_corrupt)
{
    struct buf raw = {0};
    struct buf packed = {0};
    struct buf back = {0};
    fill(&raw, 1000, 2, 3);
    ck_assert_uint_gt(lz_compress(NULL, buf_slice(&raw), &packed), 0);
    ck_assert(lz_expand(buf_slice(&packed), 999, &back) == DKV_CORRUPT);
    ck_assert(lz_expand(buf_slice(&packed), 1001, &back) == DKV_CORRUPT);
    ck_assert(lz_expand((struct slice){0}, 0, &back) == DKV_CORRUPT);
    ck_assert(lz_expand(slice_str("\xff\xff\xff\xff\xff\xff"), 100, &back) == DKV_CORRUPT);
    ck_assert_uint_eq(back.len, 0);
    buf_fini(&raw);
    buf_fini(&packed);
    buf_fini(&back);
}
END_TEST

Suite *lz_suite(void)
{
    Suite *suite = suite_create("lz");
    TCase *cases = tcase_create("lz");
    tcase_add_test(cases, what_gets_shorter_comes_back);
    tcase_add_test(cases, what_would_not_get_shorter_is_left_alone);
    tcase_add_test(cases, a_series_rests_after_a_long_block_that_lost_little);
    tcase_add_test(cases, what_is_not_that_long_is_corrupt);
    suite_add_tcase(suite, cases);
    return suite;
}
