/* test_block.c - blocks come back as they were, however they are cut, and no damaged one does. */
#include "suites.h"

#include "base/block.h"

static const char *const texts[] = {"", "a", "does not get shorter",
                                    "gets gets gets gets gets gets gets shorter"};
#define TEXTS (sizeof texts / sizeof texts[0])

static void put_all(struct buf *stream)
{
    for (size_t i = 0; i < TEXTS; i++) {
        block_put(stream, (uint8_t)(i + 1), slice_str(texts[i]), NULL);
    }
    ck_assert(buf_ok(stream));
}

/* Read a stream in pieces of that size, held against what put_all() wrote; how many blocks came before the
 * first error. */
static size_t read_all(struct slice stream, size_t piece, dkv_err *err)
{
    struct block_reader r = {0};
    struct block block;
    size_t n = 0;
    *err = DKV_MORE;
    while (*err == DKV_MORE && stream.len > 0) {
        struct slice in = slice_of(stream.data, piece < stream.len ? piece : stream.len);
        stream = slice_of(stream.data + in.len, stream.len - in.len);
        while ((*err = block_read(&r, &in, &block)) == DKV_OK) {
            ck_assert_uint_lt(n, TEXTS);
            ck_assert_uint_eq(block.kind, n + 1);
            ck_assert(slice_eq(block.raw, slice_str(texts[n])));
            n++;
        }
    }
    block_reader_fini(&r);
    return n;
}

START_TEST(blocks_come_back_from_pieces_of_any_size)
{
    struct buf stream = {0};
    dkv_err err = DKV_OK;
    put_all(&stream);
    for (size_t piece = 1; piece <= stream.len; piece++) {
        ck_assert_uint_eq(read_all(buf_slice(&stream), piece, &err), TEXTS);
        ck_assert_int_eq(err, DKV_MORE); /* there is nothing left over */
    }
    buf_fini(&stream);
}
END_TEST

START_TEST(no_block_with_a_flipped_bit_comes_back)
{
    struct buf stream = {0};
    dkv_err err = DKV_OK;
    put_all(&stream);
    for (size_t bit = 0; bit < stream.len * 8; bit++) {
        stream.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        ck_assert_uint_lt(read_all(buf_slice(&stream), stream.len, &err), TEXTS);
        ck_assert(err == DKV_CORRUPT || err == DKV_MORE);
        stream.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    buf_fini(&stream);
}
END_TEST

START_TEST(a_claimed_length_reserves_nothing)
{
    static const uint32_t over[] = {BLOCK_RAW_MAX + 1, 1u << 30, UINT32_MAX};
    for (size_t i = 0; i < 2 * sizeof over / sizeof over[0]; i++) {
        struct buf stream = {0};
        struct block_reader r = {0};
        struct block block;
        buf_put_u32(&stream, 1);
        buf_put_u32(&stream, i % 2 == 0 ? over[i / 2] : 1);
        buf_put_u32(&stream, i % 2 == 0 ? 1 : over[i / 2]);
        struct slice in = buf_slice(&stream);
        ck_assert_int_eq(block_read(&r, &in, &block), DKV_CORRUPT);
        block_reader_fini(&r);
        buf_fini(&stream);
    }
}
END_TEST

Suite *block_suite(void)
{
    Suite *s = suite_create("block");
    TCase *t = tcase_create("block");
    tcase_add_test(t, blocks_come_back_from_pieces_of_any_size);
    tcase_add_test(t, no_block_with_a_flipped_bit_comes_back);
    tcase_add_test(t, a_claimed_length_reserves_nothing);
    suite_add_tcase(s, t);
    return s;
}
