/* test_token.c - tokens against a plain array; their bytes, their text, their bound. */
#include "base/mem.h"
#include "base/rng.h"
#include "proto/token.h"
#include "suites.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { TWIN_SHARDS = 40 };

static uint64_t seed(void)
{
    const char *given = getenv("DKV_TEST_SEED");
    uint64_t value = given != NULL ? strtoull(given, NULL, 0) : (uint64_t)time(NULL);
    printf("DKV_TEST_SEED=%llu\n", (unsigned long long)value);
    return value;
}

/* By shard; index 0: no place. */
struct twin {
    struct token_place place[TWIN_SHARDS];
};

static void twin_add(struct twin *w, struct token_place p)
{
    struct token_place *old = &w->place[p.shard];
    if (p.index > old->index || (p.index == old->index && p.ordinal > old->ordinal)) {
        *old = p;
    }
}

static void check_same(const struct token *t, const struct twin *w)
{
    uint32_t n = 0;
    for (uint32_t shard = 1; shard < TWIN_SHARDS; shard++) {
        struct token_place p;
        bool found = token_find(t, shard, &p);
        ck_assert(found == (w->place[shard].index > 0));
        if (found) {
            n++;
            ck_assert_uint_eq(p.shard, shard);
            ck_assert_uint_eq(p.index, w->place[shard].index);
            ck_assert_uint_eq(p.ordinal, w->place[shard].ordinal);
        }
    }
    ck_assert_uint_eq(t->n, n);
}

static void check_round_trip(const struct token *t)
{
    struct buf bytes = {0};
    struct buf text = {0};
    struct buf back = {0};
    struct token other;
    token_encode(t, &bytes);
    ck_assert_uint_le(bytes.len, TOKEN_BYTES_MAX);
    token_format(buf_slice(&bytes), &text);
    ck_assert_int_eq(token_parse(buf_slice(&text), &back), DKV_OK);
    ck_assert(slice_eq(buf_slice(&bytes), buf_slice(&back)));
    ck_assert_int_eq(token_decode(buf_slice(&back), &other), DKV_OK);
    ck_assert_uint_eq(other.epoch, t->epoch);
    ck_assert_uint_eq(other.cluster, t->cluster);
    ck_assert(other.now == t->now);
    ck_assert_uint_eq(other.n, t->n);
    for (uint32_t i = 0; i < t->n; i++) {
        ck_assert_uint_eq(other.place[i].shard, t->place[i].shard);
        ck_assert_uint_eq(other.place[i].index, t->place[i].index);
        ck_assert_uint_eq(other.place[i].ordinal, t->place[i].ordinal);
    }
    token_fini(&other);
    buf_fini(&bytes);
    buf_fini(&text);
    buf_fini(&back);
}

static struct token_place random_place(struct rng *rng)
{
    struct token_place p = {.shard = 1 + (uint32_t)rng_below(rng, TWIN_SHARDS - 1)};
    p.index = 1 + (rng_next(rng) >> rng_below(rng, 64)) / 2;
    p.ordinal = (uint32_t)rng_below(rng, 4);
    return p;
}

START_TEST(random_places_and_merges_leave_the_latest_of_each_shard)
{
    struct rng rng = {seed()};
    for (unsigned round = 0; round < 500; round++) {
        struct token t = {.epoch = rng_below(&rng, 3)};
        struct token other = {.epoch = rng_below(&rng, 3)};
        uint64_t epoch = t.epoch > other.epoch ? t.epoch : other.epoch;
        struct twin w = {0};
        for (uint64_t n = rng_below(&rng, 60); n > 0; n--) {
            struct token_place p = random_place(&rng);
            token_add(rng_below(&rng, 2) == 0 ? &t : &other, p);
            twin_add(&w, p);
        }
        token_merge(&t, &other);
        ck_assert_uint_eq(t.epoch, epoch);
        check_same(&t, &w);
        check_round_trip(&t);
        token_fini(&t);
        token_fini(&other);
    }
}
END_TEST

START_TEST(a_token_over_its_limit_is_now_and_stays_it)
{
    struct token t = {.epoch = 5};
    struct token_place p = {.index = UINT64_MAX, .ordinal = UINT32_MAX};
    for (p.shard = 1; p.shard <= SHARDS_MAX; p.shard++) {
        uint32_t before = t.n;
        token_add(&t, p);
        check_round_trip(&t);
        ck_assert(t.now ? t.n == 0 : t.n == before + 1);
    }
    ck_assert(t.now);
    ck_assert_uint_eq(t.epoch, 5);
    struct token other = {0};
    token_add(&other, (struct token_place){.shard = 1, .index = 1});
    token_merge(&other, &t);
    ck_assert(other.now);
    ck_assert_uint_eq(other.n, 0);
    token_fini(&t);
    token_fini(&other);
}
END_TEST

START_TEST(cut_to_one_place_a_token_keeps_its_cluster_and_epoch)
{
    struct token all = {.cluster = 9, .epoch = 5};
    struct token one;
    struct buf bytes = {0};
    token_add(&all, (struct token_place){.shard = 1, .index = 10});
    token_add(&all, (struct token_place){.shard = 3, .index = 30});
    token_encode_place(&all, _i == 0 ? NULL : &all.place[1], &bytes);
    ck_assert_int_eq(token_decode(buf_slice(&bytes), &one), DKV_OK);
    ck_assert(one.cluster == 9 && one.epoch == 5 && !one.now);
    ck_assert_uint_eq(one.n, (unsigned)_i);
    ck_assert(_i == 0 || (one.place[0].shard == 3 && one.place[0].index == 30));
    token_fini(&all);
    token_fini(&one);
    buf_fini(&bytes);
}
END_TEST

START_TEST(small_places_of_hundreds_of_shards_fit)
{
    struct token t = {.epoch = 5};
    struct token_place p = {.index = 1000000};
    for (p.shard = 1; p.shard <= 512; p.shard++) {
        token_add(&t, p);
    }
    ck_assert(!t.now);
    check_round_trip(&t);
    token_fini(&t);
}
END_TEST

START_TEST(without_memory_a_token_is_now_and_decoding_says_so)
{
    struct token t = {0};
    mem_fail_after(0);
    token_add(&t, (struct token_place){.shard = 1, .index = 1});
    mem_fail_after(-1);
    ck_assert(t.now);
    token_fini(&t);
    struct buf bytes = {0};
    token_add(&t, (struct token_place){.shard = 1, .index = 1});
    token_encode(&t, &bytes);
    token_fini(&t);
    mem_fail_after(0);
    ck_assert_int_eq(token_decode(buf_slice(&bytes), &t), DKV_NO_MEMORY);
    mem_fail_after(-1);
    ck_assert(!t.now);
    ck_assert_ptr_null(t.place);
    buf_fini(&bytes);
}
END_TEST

START_TEST(what_no_encoder_writes_is_refused)
{
#define BYTES SLICE_LITERAL
    const struct {
        struct slice bytes;
        dkv_err err;
    } cases[] = {
        {BYTES(""), DKV_OK},
        {BYTES("\1\0\5"), DKV_OK},
        {BYTES("\1\1\0"), DKV_OK},
        {BYTES("\1\0\0\1\7\0"), DKV_OK},
        {BYTES("\1\0\0\1\7\0\2\7\0"), DKV_OK},
        {BYTES("\1\0\0\1\xff\xff\xff\xff\xff\xff\xff\xff\xff\1\0"), DKV_OK}, /* 2^64 - 1 */
        {BYTES("\1\2\5\1\0"), DKV_OK},
        {BYTES("\1\3\0\xff\xff"), DKV_OK},
        {BYTES("\1\2\0\1\0\1\7\0"), DKV_OK},
        {BYTES("\1\2\5\0\0"), DKV_MALFORMED}, /* no cluster */
        {BYTES("\1\2\5\1"), DKV_MALFORMED},
        {BYTES("\1\2\0\1\0"), DKV_MALFORMED}, /* an empty one is of no cluster */
        {BYTES("\1\4\5"), DKV_MALFORMED},
        {BYTES("\1\0\0\x80\x20\7\0"), DKV_OK}, /* SHARDS_MAX */
        {BYTES("\1"), DKV_MALFORMED},
        {BYTES("\1\0"), DKV_MALFORMED},
        {BYTES("\1\0\0"), DKV_MALFORMED}, /* the empty token has no bytes */
        {BYTES("\0\0\5"), DKV_MALFORMED},
        {BYTES("\2\0\5"), DKV_MALFORMED},
        {BYTES("\1\2\5"), DKV_MALFORMED},
        {BYTES("\1\1\0\1\7\0"), DKV_MALFORMED}, /* now has no places */
        {BYTES("\1\0\x80"), DKV_MALFORMED},
        {BYTES("\1\0\x85\0"), DKV_MALFORMED}, /* could be shorter */
        {BYTES("\1\0\0\1"), DKV_MALFORMED},
        {BYTES("\1\0\0\1\7"), DKV_MALFORMED},
        {BYTES("\1\0\0\0\7\0"), DKV_MALFORMED},       /* no shard */
        {BYTES("\1\0\0\x81\x20\7\0"), DKV_MALFORMED}, /* above SHARDS_MAX */
        {BYTES("\1\0\0\2\7\0\2\7\0"), DKV_MALFORMED}, /* twice */
        {BYTES("\1\0\0\2\7\0\1\7\0"), DKV_MALFORMED}, /* descending */
        {BYTES("\1\0\0\1\xff\xff\xff\xff\xff\xff\xff\xff\xff\2\0"), DKV_MALFORMED},
        {BYTES("\1\0\0\1\xff\xff\xff\xff\xff\xff\xff\xff\xff\x81\0"), DKV_MALFORMED},
        {BYTES("\1\0\0\1\7\xff\xff\xff\xff\x10"), DKV_MALFORMED}, /* an ordinal of 2^32 and more */
    };
#undef BYTES
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct token t;
        struct buf again = {0};
        ck_assert_msg(token_decode(cases[i].bytes, &t) == cases[i].err, "case %zu", i);
        if (cases[i].err == DKV_OK) {
            token_encode(&t, &again);
            ck_assert_msg(slice_eq(buf_slice(&again), cases[i].bytes), "case %zu", i);
        }
        ck_assert(cases[i].err == DKV_OK || (t.n == 0 && t.place == NULL && !t.now));
        token_fini(&t);
        buf_fini(&again);
    }
    static const uint8_t much[TOKEN_BYTES_MAX + 1] = {1};
    struct token t;
    ck_assert_int_eq(token_decode(slice_of(much, sizeof much), &t), DKV_MALFORMED);
}
END_TEST

START_TEST(tokens_of_two_clusters_do_not_mix)
{
    struct token_place place;
    struct token here = {.cluster = 1};
    struct token there = {.cluster = 2, .epoch = 9};
    struct token somewhere = {0};
    token_add(&here, (struct token_place){.shard = 1, .index = 5});
    token_add(&there, (struct token_place){.shard = 1, .index = 700});
    check_round_trip(&there);
    token_merge(&here, &there);
    ck_assert(token_find(&here, 1, &place) && place.index == 5 && here.epoch == 0);
    token_merge(&somewhere, &here);
    ck_assert_uint_eq(somewhere.cluster, 1);
    token_take(&here, &there); /* the client has gone to another cluster */
    ck_assert(token_find(&here, 1, &place) && place.index == 700 && here.cluster == 2);
    token_take(&here, &somewhere);
    ck_assert(token_find(&here, 1, &place) && place.index == 5 && here.cluster == 1);
    token_collapse(&here);
    ck_assert_uint_eq(here.cluster, 1);
    token_fini(&here);
    token_fini(&there);
    token_fini(&somewhere);
}
END_TEST

START_TEST(random_bytes_are_refused_or_mean_what_they_say)
{
    struct rng rng = {seed()};
    for (unsigned i = 0; i < 100000; i++) {
        uint8_t bytes[24] = {1};
        size_t len = rng_below(&rng, sizeof bytes);
        for (size_t k = 1; k < len; k++) {
            bytes[k] = (uint8_t)(rng_next(&rng) >> (rng_below(&rng, 2) * 6 + 56));
        }
        struct token t;
        struct buf again = {0};
        if (token_decode(slice_of(bytes, len), &t) == DKV_OK) {
            token_encode(&t, &again);
            ck_assert(slice_eq(buf_slice(&again), slice_of(bytes, len)));
        }
        token_fini(&t);
        buf_fini(&again);
    }
}
END_TEST

START_TEST(a_text_is_one_of_a_kind)
{
    static const struct {
        const char *text;
        dkv_err err;
    } cases[] = {
        {"", DKV_OK},
        {"AQ", DKV_OK},
        {"-_-_", DKV_OK},
        {"AQA", DKV_OK},
        {"A", DKV_MALFORMED},
        {"AR", DKV_MALFORMED}, /* bits that mean nothing */
        {"AQB", DKV_MALFORMED},
        {"AQ==", DKV_MALFORMED},
        {"A+", DKV_MALFORMED},
        {"A/", DKV_MALFORMED},
        {"A ", DKV_MALFORMED},
        {"AQ\n", DKV_MALFORMED},
        {"\xc3\xa4xx", DKV_MALFORMED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf bytes = {0};
        struct buf text = {0};
        ck_assert_msg(token_parse(slice_str(cases[i].text), &bytes) == cases[i].err, "%s", cases[i].text);
        if (cases[i].err == DKV_OK) {
            token_format(buf_slice(&bytes), &text);
            ck_assert(slice_eq(buf_slice(&text), slice_str(cases[i].text)));
        }
        buf_fini(&bytes);
        buf_fini(&text);
    }
}
END_TEST

Suite *token_suite(void)
{
    Suite *s = suite_create("token");
    TCase *t = tcase_create("token");
    tcase_set_timeout(t, 30);
    tcase_add_test(t, random_places_and_merges_leave_the_latest_of_each_shard);
    tcase_add_test(t, a_token_over_its_limit_is_now_and_stays_it);
    tcase_add_loop_test(t, cut_to_one_place_a_token_keeps_its_cluster_and_epoch, 0, 2);
    tcase_add_test(t, small_places_of_hundreds_of_shards_fit);
    tcase_add_test(t, without_memory_a_token_is_now_and_decoding_says_so);
    tcase_add_test(t, what_no_encoder_writes_is_refused);
    tcase_add_test(t, tokens_of_two_clusters_do_not_mix);
    tcase_add_test(t, random_bytes_are_refused_or_mean_what_they_say);
    tcase_add_test(t, a_text_is_one_of_a_kind);
    suite_add_tcase(s, t);
    return s;
}
