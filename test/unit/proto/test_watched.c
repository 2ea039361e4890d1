/* test_watched.c - bodies of events: there and back, and what is none. */
#include "base/mem.h"
#include "proto/watched.h"
#include "suites.h"

static const struct watched samples[] = {
    {WATCHED_PUT, {(const uint8_t *)"k", 1}, {(const uint8_t *)"a\0b", 3}, 7, 1, 1, 0},
    {WATCHED_DELETE,
     {(const uint8_t *)"k", 1},
     {NULL, 0},
     UINT64_MAX,
     UINT64_MAX,
     SHARDS_MAX,
     UINT32_MAX - 1},
    {WATCHED_EXPIRE, {(const uint8_t *)"\xff", 1}, {NULL, 0}, 8, 2, 3, 4},
};

enum { SAMPLES = sizeof samples / sizeof samples[0] };

static void check_sample(void *ctx, const struct watched *e)
{
    unsigned *n = ctx;
    ck_assert_uint_lt(*n, SAMPLES);
    const struct watched *s = &samples[(*n)++];
    ck_assert_int_eq(e->kind, s->kind);
    ck_assert(slice_eq(e->key, s->key));
    ck_assert(slice_eq(e->value, s->value));
    ck_assert_uint_eq(e->id, s->id);
    ck_assert_uint_eq(e->version, s->version);
    ck_assert_uint_eq(e->shard, s->shard);
    ck_assert_uint_eq(e->ordinal, s->ordinal);
}

static void put_samples(struct buf *body)
{
    struct buf items = {0};
    for (size_t i = 0; i < SAMPLES; i++) {
        size_t before = items.len;
        watched_put(&items, &samples[i]);
        ck_assert(!buf_ok(&items) || items.len - before <= watched_cost(&samples[i]));
    }
    watched_put_body(body, &items, SAMPLES);
    buf_fini(&items);
}

START_TEST(events_come_back_as_they_were)
{
    struct pack_doc *doc = pack_doc_new();
    struct buf body = {0};
    struct buf none = {0};
    unsigned n = 0;
    put_samples(&body);
    ck_assert_int_eq(watched_each(doc, buf_slice(&body), check_sample, &n), DKV_OK);
    ck_assert_uint_eq(n, SAMPLES);
    watched_put_body(&none, &(struct buf){0}, 0);
    ck_assert_int_eq(watched_each(doc, buf_slice(&none), check_sample, &n), DKV_OK);
    ck_assert_uint_eq(n, SAMPLES);
    buf_fini(&body);
    buf_fini(&none);
    pack_doc_free(doc);
}
END_TEST

static void ignore(void *ctx, const struct watched *e)
{
    (void)ctx;
    (void)e;
}

START_TEST(what_is_no_body_of_events_is_refused)
{
#define HEAD                                                                                                 \
    "\x81\xa6"                                                                                               \
    "events\x91"
#define BYTES SLICE_LITERAL
    static const struct {
        struct slice body;
        dkv_err err;
    } cases[] = {
        {BYTES(HEAD "\x97\1\xc4\1k\xc4\1v\1\1\1\0"), DKV_OK},
        {BYTES(HEAD "\x98\1\xc4\1k\xc4\1v\1\1\1\0\0"), DKV_OK}, /* more than is known */
        {BYTES(""), DKV_MALFORMED},
        {BYTES("\x80"), DKV_MALFORMED},
        {BYTES("\x81\xa6"
               "events\1"),
         DKV_MALFORMED},
        {BYTES(HEAD "\1"), DKV_MALFORMED},
        {BYTES(HEAD "\x96\1\xc4\1k\xc4\1v\1\1\1"), DKV_MALFORMED},
        {BYTES(HEAD "\x97\0\xc4\1k\xc4\1v\1\1\1\0"), DKV_MALFORMED}, /* no kind */
        {BYTES(HEAD "\x97\4\xc4\1k\xc4\1v\1\1\1\0"), DKV_MALFORMED},
        {BYTES(HEAD "\x97\1\xc4\0\xc4\1v\1\1\1\0"), DKV_MALFORMED}, /* no key */
        {BYTES(HEAD "\x97\1\1\xc4\1v\1\1\1\0"), DKV_MALFORMED},
        {BYTES(HEAD "\x97\1\xc4\1k\1\1\1\1\0"), DKV_MALFORMED},
        {BYTES(HEAD "\x97\1\xc4\1k\xc4\1v\1\1\0\0"), DKV_MALFORMED},         /* no shard */
        {BYTES(HEAD "\x97\1\xc4\1k\xc4\1v\1\1\xcd\x10\1\0"), DKV_MALFORMED}, /* above SHARDS_MAX */
        {BYTES(HEAD "\x97\1\xc4\1k\xc4\1v\1\1\1\xce\xff\xff\xff\xff"), DKV_MALFORMED},
        {BYTES(HEAD "\x97\1\xc4\1k\xc4\1v\xff\1\1\0"), DKV_MALFORMED}, /* an index below 0 */
    };
#undef BYTES
#undef HEAD
    struct pack_doc *doc = pack_doc_new();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ck_assert_msg(watched_each(doc, cases[i].body, ignore, NULL) == cases[i].err, "case %zu", i);
    }
    pack_doc_free(doc);
}
END_TEST

START_TEST(every_failed_allocation_is_told)
{
    bool whole = false;
    for (int n = 0; !whole; n++) {
        ck_assert_int_lt(n, 100);
        struct buf body = {0};
        mem_fail_after(n);
        put_samples(&body);
        mem_fail_after(-1);
        whole = buf_ok(&body);
        buf_fini(&body);
    }
}
END_TEST

Suite *watched_suite(void)
{
    Suite *s = suite_create("watched");
    TCase *t = tcase_create("watched");
    tcase_add_test(t, events_come_back_as_they_were);
    tcase_add_test(t, what_is_no_body_of_events_is_refused);
    tcase_add_test(t, every_failed_allocation_is_told);
    suite_add_tcase(s, t);
    return s;
}
