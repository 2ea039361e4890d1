/* test_snapshot_wire.c - questions for pieces of a snapshot's file, and answers. */
#include "base/limits.h"
#include "shard/snapshot_wire.h"
#include "unit/shard/suites.h"

static const struct snapshot_fetch question = {
    .id = {.group = 3, .index = 1000, .term = 7},
    .hash = 0x1122334455667788u,
    .offset = 5u << 20,
    .length = SNAPSHOT_PIPELINE_MAX * SNAPSHOT_PIECE_BYTES,
};

START_TEST(questions_and_words_come_back_as_they_went)
{
    struct buf b = {0};
    struct snapshot_fetch f;
    struct snapshot_words words = {.bytes = 123456789, .hash = 42};
    struct snapshot_words back;
    uint8_t bytes[SNAPSHOT_WORDS_BYTES];
    snapshot_fetch_encode(&question, &b);
    ck_assert_uint_eq(b.len, 40);
    ck_assert_int_eq(snapshot_fetch_decode(buf_slice(&b), &f), DKV_OK);
    ck_assert_uint_eq(f.id.group, question.id.group);
    ck_assert_uint_eq(f.id.index, question.id.index);
    ck_assert_uint_eq(f.id.term, question.id.term);
    ck_assert_uint_eq(f.hash, question.hash);
    ck_assert_uint_eq(f.offset, question.offset);
    ck_assert_uint_eq(f.length, question.length);
    snapshot_words_encode(&words, bytes);
    ck_assert_int_eq(snapshot_words_decode(slice_of(bytes, sizeof bytes), &back), DKV_OK);
    ck_assert_uint_eq(back.bytes, words.bytes);
    ck_assert_uint_eq(back.hash, words.hash);
    buf_fini(&b);
}
END_TEST

/* Answers, and whether they can be. */
static const struct {
    uint64_t offset;
    uint64_t bytes;
    bool found;
    size_t len; /* of the data */
    bool good;
} pieces[] = {
    {0, 1, true, 1, true},
    {10, 12, true, 2, true},
    {0, SNAPSHOT_PIECE_BYTES, true, SNAPSHOT_PIECE_BYTES, true},
    {0, 0, false, 0, true},
    {99, 0, false, 0, true},
    {0, 10, true, 0, false},  /* found, and nothing in it */
    {0, 10, false, 1, false}, /* not found, and something in it */
    {10, 12, true, 3, false}, /* behind the end */
    {13, 12, true, 1, false},
    {UINT64_MAX, 12, true, 1, false},
    {0, 2 * SNAPSHOT_PIECE_BYTES, true, SNAPSHOT_PIECE_BYTES + 1, false},
};

START_TEST(an_answer_that_cannot_be_is_refused)
{
    static uint8_t data[SNAPSHOT_PIECE_BYTES + 1];
    struct buf b = {0};
    struct snapshot_piece p = {
        .group = 3,
        .index = 1000,
        .offset = pieces[_i].offset,
        .bytes = pieces[_i].bytes,
        .found = pieces[_i].found,
        .data = slice_of(data, pieces[_i].len),
    };
    struct snapshot_piece back;
    snapshot_piece_encode(&p, &b);
    dkv_err err = snapshot_piece_decode(buf_slice(&b), &back);
    ck_assert_int_eq(err, pieces[_i].good ? DKV_OK : DKV_MALFORMED);
    if (err == DKV_OK) {
        ck_assert_uint_eq(back.group, p.group);
        ck_assert_uint_eq(back.index, p.index);
        ck_assert_uint_eq(back.offset, p.offset);
        ck_assert_uint_eq(back.bytes, p.bytes);
        ck_assert(back.found == p.found);
        ck_assert_uint_eq(back.data.len, p.data.len);
    }
    buf_fini(&b);
}
END_TEST

START_TEST(whatever_is_cut_short_or_too_long_or_out_of_range_is_refused)
{
    struct buf b = {0};
    struct snapshot_fetch f;
    struct snapshot_piece p;
    struct snapshot_words w;
    uint8_t zeroes[SNAPSHOT_WORDS_BYTES + 1] = {0};
    snapshot_fetch_encode(&question, &b);
    buf_put_u8(&b, 0);
    for (size_t len = 0; len <= b.len; len++) {
        dkv_err want = len == 40 ? DKV_OK : DKV_MALFORMED;
        ck_assert_int_eq(snapshot_fetch_decode(slice_of(b.data, len), &f), want);
    }
    for (size_t len = 0; len < 29; len++) {
        ck_assert_int_eq(snapshot_piece_decode(slice_of(b.data, len), &p), DKV_MALFORMED);
    }
    for (uint32_t length = 0; length <= 2; length++) {
        struct snapshot_fetch bad = question;
        bad.length = length == 1 ? bad.length + 1 : length == 2 ? UINT32_MAX : 0;
        buf_reset(&b);
        snapshot_fetch_encode(&bad, &b);
        ck_assert_int_eq(snapshot_fetch_decode(buf_slice(&b), &f), DKV_MALFORMED);
    }
    zeroes[8] = 1; /* a hash, but no bytes */
    ck_assert_int_eq(snapshot_words_decode(slice_of(zeroes, SNAPSHOT_WORDS_BYTES), &w), DKV_MALFORMED);
    zeroes[0] = 1;
    ck_assert_int_eq(snapshot_words_decode(slice_of(zeroes, SNAPSHOT_WORDS_BYTES), &w), DKV_OK);
    ck_assert_int_eq(snapshot_words_decode(slice_of(zeroes, SNAPSHOT_WORDS_BYTES - 1), &w), DKV_MALFORMED);
    ck_assert_int_eq(snapshot_words_decode(slice_of(zeroes, SNAPSHOT_WORDS_BYTES + 1), &w), DKV_MALFORMED);
    buf_fini(&b);
}
END_TEST

Suite *snapshot_wire_suite(void)
{
    Suite *s = suite_create("snapshot_wire");
    TCase *t = tcase_create("snapshot_wire");
    tcase_add_test(t, questions_and_words_come_back_as_they_went);
    tcase_add_loop_test(t, an_answer_that_cannot_be_is_refused, 0, sizeof pieces / sizeof pieces[0]);
    tcase_add_test(t, whatever_is_cut_short_or_too_long_or_out_of_range_is_refused);
    suite_add_tcase(s, t);
    return s;
}
