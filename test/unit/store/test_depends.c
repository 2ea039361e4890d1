/* test_depends.c - what a shard depends on: against a plain array, through tokens, at its bound. */
#include "base/limits.h"
#include "base/mem.h"
#include "base/rng.h"
#include "lib/asserts.h"
#include "store/depends.h"
#include "table.h"

Suite *depends_suite(void);

enum { SELF = 3, TWIN_SHARDS = 20 };

static void check_reader(const struct depends *d, const uint64_t *twin)
{
    struct token reader = {0};
    struct token_place place;
    depends_add_to(d, &reader);
    ck_assert(!reader.now);
    for (uint32_t shard = 1; shard < TWIN_SHARDS; shard++) {
        bool found = token_find(&reader, shard, &place);
        ck_assert(found == (twin[shard] > 0));
        ck_assert(!found || place.index == twin[shard]);
        ck_assert(!found || place.ordinal == 0);
    }
    token_fini(&reader);
}

START_TEST(random_tokens_leave_the_highest_index_of_each_other_shard)
{
    struct rng rng = {table_seed()};
    struct depends *d = depends_new();
    uint64_t twin[TWIN_SHARDS] = {0};
    for (unsigned step = 0; step < 2000; step++) {
        struct token t = {0};
        for (uint64_t n = rng_below(&rng, 5); n > 0; n--) {
            struct token_place p = {.shard = 1 + (uint32_t)rng_below(&rng, TWIN_SHARDS - 1)};
            p.index = 1 + rng_below(&rng, 1u << rng_below(&rng, 31));
            p.ordinal = (uint32_t)rng_below(&rng, 3); /* a cursor's, of no meaning here */
            token_add(&t, p);
            if (p.shard != SELF && p.index > twin[p.shard]) {
                twin[p.shard] = p.index;
            }
        }
        ck_assert_int_eq(depends_merge(d, SELF, &t), DKV_OK);
        token_fini(&t);
        check_reader(d, twin);
        if (step % 100 == 0) {
            struct depends *copy = depends_new();
            table_copy(depends_tree(d), depends_tree(copy));
            ck_assert_int_eq(depends_loaded(copy, 1), DKV_OK);
            depends_free(d);
            d = copy;
            check_reader(d, twin);
        }
    }
    depends_free(d);
}
END_TEST

static dkv_err merge_one(struct depends *d, uint32_t shard, uint64_t index)
{
    struct token t = {0};
    token_add(&t, (struct token_place){.shard = shard, .index = index});
    dkv_err err = depends_merge(d, SELF, &t);
    token_fini(&t);
    return err;
}

static bool reads_now(const struct depends *d)
{
    struct token reader = {0};
    depends_add_to(d, &reader);
    bool now = reader.now;
    token_fini(&reader);
    return now;
}

START_TEST(more_than_a_token_holds_is_now_for_good_at_the_same_place_also_after_a_snapshot)
{
    struct depends *d = depends_new();
    struct depends *other = depends_new();
    uint32_t collapsed = 0;
    for (uint32_t shard = 4; shard <= SHARDS_MAX; shard++) {
        ck_assert_int_eq(merge_one(d, shard, UINT64_MAX), DKV_OK);
        ck_assert_int_eq(merge_one(other, shard, UINT64_MAX), DKV_OK);
        if (shard % 64 == 0) {
            struct depends *copy = depends_new();
            table_copy(depends_tree(other), depends_tree(copy));
            ck_assert_int_eq(depends_loaded(copy, 1), DKV_OK);
            depends_free(other);
            other = copy;
        }
        table_ensure_same(depends_tree(d), depends_tree(other));
        ck_assert(collapsed == 0 || reads_now(d));
        collapsed = collapsed == 0 && reads_now(d) ? shard : collapsed;
    }
    ck_assert_uint_gt(collapsed, 300); /* 13 bytes each fit 4,096 so often */
    ck_assert_uint_eq(tree_keys(depends_tree(d)), 1);
    depends_free(d);
    depends_free(other);
}
END_TEST

START_TEST(a_token_that_is_now_makes_the_shard_depend_on_now)
{
    struct depends *d = depends_new();
    struct token now = {.now = true};
    ck_assert_int_eq(merge_one(d, 1, 5), DKV_OK);
    ck_assert(!reads_now(d));
    ck_assert_int_eq(depends_merge(d, SELF, &now), DKV_OK);
    ck_assert(reads_now(d));
    ck_assert_uint_eq(tree_keys(depends_tree(d)), 1);
    depends_free(d);
}
END_TEST

/* Else a replica that counts anew from a snapshot would give up later than the others. */
START_TEST(a_shard_that_is_depended_on_again_and_again_counts_once)
{
    struct depends *d = depends_new();
    for (uint64_t index = 1; index <= 5000; index++) {
        ck_assert_int_eq(merge_one(d, 1, index), DKV_OK);
    }
    ck_assert(!reads_now(d));
    depends_free(d);
}
END_TEST

START_TEST(now_stands_alone_also_if_it_begins_in_the_middle_of_a_token)
{
    struct depends *d = depends_new();
    for (uint32_t first = 4; !reads_now(d); first += 100) {
        struct token t = {0};
        for (uint32_t shard = first; shard < first + 100; shard++) {
            token_add(&t, (struct token_place){.shard = shard, .index = UINT64_MAX});
        }
        ck_assert_int_eq(depends_merge(d, SELF, &t), DKV_OK);
        token_fini(&t);
    }
    ck_assert_uint_eq(tree_keys(depends_tree(d)), 1);
    depends_free(d);
}
END_TEST

START_TEST(every_failed_allocation_is_told)
{
    for (unsigned now = 0; now < 2; now++) {
        dkv_err err = DKV_NO_MEMORY;
        for (int n = 0; err != DKV_OK; n++) {
            ck_assert_int_lt(n, 100);
            struct depends *d = depends_new();
            ck_assert_int_eq(merge_one(d, 1, 5), DKV_OK);
            struct tree_view *view = tree_view_open(depends_tree(d));
            struct token t = {.now = now == 1};
            token_add(&t, (struct token_place){.shard = 1, .index = 6});
            token_add(&t, (struct token_place){.shard = 2, .index = 6});
            mem_fail_after(n);
            err = depends_merge(d, SELF, &t);
            mem_fail_after(-1);
            ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
            tree_check(depends_tree(d));
            while (!tree_view_close(depends_tree(d), view)) {
            }
            ck_assert_int_eq(depends_merge(d, SELF, &t), DKV_OK); /* and again does it */
            ck_assert(reads_now(d) == (now == 1));
            token_fini(&t);
            depends_free(d);
        }
    }
    struct depends *d = NULL;
    for (int n = 0; d == NULL; n++) {
        mem_fail_after(n);
        d = depends_new();
        mem_fail_after(-1);
    }
    depends_free(d);
}
END_TEST

START_TEST(a_record_that_cannot_be_is_refused)
{
#define BYTES SLICE_LITERAL
    static const struct {
        struct table_record record;
        dkv_err err;
    } cases[] = {
        {{BYTES("\0\0\0\7"), BYTES("\0\0\0\0\0\0\0\1"), .version = 1}, DKV_OK},
        {{BYTES("\0\0\20\0"), BYTES("\0\0\0\0\0\0\0\1"), .version = 1}, DKV_OK}, /* SHARDS_MAX */
        {{BYTES("\0\0\20\1"), BYTES("\0\0\0\0\0\0\0\1"), .version = 1}, DKV_MALFORMED},
        {{BYTES("\0\0\0\0"), BYTES("\0\0\0\0\0\0\0\0"), .version = 1}, DKV_MALFORMED}, /* not alone */
        {{BYTES("\0\0\0"), BYTES("\0\0\0\0\0\0\0\1"), .version = 1}, DKV_MALFORMED},
        {{BYTES(""), BYTES(""), .version = 1}, DKV_MALFORMED},
        {{BYTES("\0\0\0\7"), BYTES("\0\0\0\0\0\0\0"), .version = 1}, DKV_MALFORMED},
        {{BYTES("\0\0\0\7"), BYTES("\0\0\0\0\0\0\0\1\0"), .version = 1}, DKV_MALFORMED},
        {{BYTES("\0\0\0\7"), BYTES("\0\0\0\0\0\0\0\1"), .version = 2}, DKV_MALFORMED},
        {{BYTES("\0\0\0\7"), BYTES("\0\0\0\0\0\0\0\1"), .version = 1, .id = 1}, DKV_MALFORMED},
        {{BYTES("\0\0\0\7"), BYTES("\0\0\0\0\0\0\0\1"), .version = 1, .expires = 1}, DKV_MALFORMED},
    };
#undef BYTES
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct depends *d = depends_new();
        ck_assert_int_eq(merge_one(d, 1, 5), DKV_OK);
        table_put(depends_tree(d), &cases[i].record);
        ck_assert_msg(depends_loaded(d, 9) == cases[i].err, "case %zu", i);
        depends_free(d);
    }
}
END_TEST

Suite *depends_suite(void)
{
    Suite *s = suite_create("depends");
    TCase *t = tcase_create("depends");
    tcase_set_timeout(t, 30);
    tcase_add_test(t, random_tokens_leave_the_highest_index_of_each_other_shard);
    tcase_add_test(t, more_than_a_token_holds_is_now_for_good_at_the_same_place_also_after_a_snapshot);
    tcase_add_test(t, a_token_that_is_now_makes_the_shard_depend_on_now);
    tcase_add_test(t, a_shard_that_is_depended_on_again_and_again_counts_once);
    tcase_add_test(t, now_stands_alone_also_if_it_begins_in_the_middle_of_a_token);
    tcase_add_test(t, every_failed_allocation_is_told);
    tcase_add_test(t, a_record_that_cannot_be_is_refused);
    suite_add_tcase(s, t);
    return s;
}
