/* test_archive.c - archives come back as they were written, and no other bytes pass for one. */
#include "suites.h"

#include "backup/archive.h"
#include "base/block.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/rng.h"

#include <stdio.h>
#include <stdlib.h>

#define CLUSTER 0xC0FFEEu
#define TIME_MS 1700000000000u
#define LARGE   5u /* the sample with values as large as can be, and parts begun in vain */

/* ---- writing ------------------------------------------------------------------------------------------ */

/* Key i of a shard in a sample of that seed: ascending, some without a value, some due. */
static struct archive_key key_of(uint64_t seed, uint32_t shard, uint32_t i, struct buf *bytes)
{
    struct rng rng = {.state = seed + shard * 1000003ull + i};
    size_t value_len = seed == LARGE && i == 7 ? VALUE_BYTES_MAX : (size_t)rng_below(&rng, 3000);
    buf_reset(bytes);
    buf_printf(bytes, "key-%06u-%u", i, shard);
    size_t key_len = bytes->len;
    uint8_t *value = buf_extend(bytes, value_len);
    for (size_t at = 0; at < value_len; at++) {
        value[at] = (uint8_t)(at % 7 == 0 ? rng_next(&rng) : 'v');
    }
    return (struct archive_key){
        .key = slice_of(bytes->data, key_len),
        .value = slice_of(bytes->data + key_len, value_len),
        .ttl_ms = i % 3 == 0 ? 1 + rng_below(&rng, TTL_MS_MAX) : 0,
    };
}

/* So many keys in each shard. */
static void write_all(uint64_t seed, uint32_t shards, uint32_t keys, struct buf *out)
{
    struct archive_writer *w = archive_writer_new(CLUSTER, TIME_MS, shards);
    struct buf bytes = {0};
    ck_assert_ptr_nonnull(w);
    for (uint32_t shard = 1; shard <= shards; shard++) {
        for (unsigned lost = seed == LARGE && shard == 2 ? 2 : 0; lost > 0; lost--) {
            archive_begin(w, lost);
            for (uint32_t i = 0; i < keys / lost; i++) {
                struct archive_key key = key_of(seed + lost, shard, i, &bytes);
                archive_put(w, &key);
            }
        }
        archive_begin(w, 100 + shard);
        for (uint32_t i = 0; i < keys; i++) {
            struct archive_key key = key_of(seed, shard, i, &bytes);
            archive_put(w, &key);
        }
        archive_end(w);
        buf_put(out, buf_slice(archive_output(w)));
        buf_reset(archive_output(w));
    }
    ck_assert_int_eq(archive_finish(w), DKV_OK);
    buf_put(out, buf_slice(archive_output(w)));
    ck_assert(buf_ok(out));
    archive_writer_free(w);
    buf_fini(&bytes);
}

/* ---- reading ------------------------------------------------------------------------------------------ */

struct told {
    uint64_t seed;
    uint32_t shard; /* of the next key */
    uint32_t next;  /* its number */
    uint32_t keys;  /* of a shard */
    struct buf bytes;
};

static dkv_err on_key(void *ctx, const struct archive_key *key)
{
    struct told *t = ctx;
    struct archive_key want = key_of(t->seed, t->shard, t->next, &t->bytes);
    if (!slice_eq(key->key, want.key) || !slice_eq(key->value, want.value) || key->ttl_ms != want.ttl_ms) {
        ck_abort_msg("key %u of shard %u is another", t->next, t->shard);
    }
    t->next++;
    t->shard += t->next == t->keys;
    t->next %= t->keys;
    return DKV_OK;
}

static dkv_err read_pieces(struct archive_reader *r, struct slice in, size_t piece)
{
    dkv_err err = DKV_OK;
    while (err == DKV_OK && in.len > 0) {
        size_t n = piece < in.len ? piece : in.len;
        err = archive_read(r, slice_of(in.data, n));
        in = slice_of(in.data + n, in.len - n);
    }
    return err;
}

/* True: it passes for a whole archive. */
static bool passes(struct slice in)
{
    struct archive_reader *r = archive_reader_new(NULL, NULL, NULL);
    ck_assert_ptr_nonnull(r);
    dkv_err err = archive_read(r, in);
    bool whole = archive_is_whole(r);
    if (whole && err != DKV_OK) {
        ck_abort_msg("whole, and an error");
    }
    archive_reader_free(r);
    return whole;
}

START_TEST(what_was_written_is_read_back_and_lost_parts_are_not)
{
    static const size_t pieces[] = {1000, 4096, 1u << 30};
    struct buf archive = {0};
    write_all(LARGE, 3, 400, &archive);
    for (size_t i = 0; i < sizeof pieces / sizeof pieces[0]; i++) {
        struct archive_reader *first = archive_reader_new(NULL, NULL, NULL);
        ck_assert_int_eq(read_pieces(first, buf_slice(&archive), pieces[i]), DKV_OK);
        ck_assert(archive_is_whole(first));
        const struct archive_info *info = archive_found(first);
        ck_assert_uint_eq(info->cluster, CLUSTER);
        ck_assert_uint_eq(info->time_ms, TIME_MS);
        ck_assert_uint_eq(info->shard_count, 3);
        ck_assert_uint_eq(info->shards[1].index, 102);
        ck_assert_uint_eq(info->shards[1].keys, 400);
        struct told t = {.seed = LARGE, .shard = 1, .keys = 400};
        struct archive_reader *second = archive_reader_new(info, on_key, &t);
        ck_assert_int_eq(read_pieces(second, buf_slice(&archive), pieces[i]), DKV_OK);
        ck_assert_uint_eq(t.shard, 4);
        archive_reader_free(first);
        archive_reader_free(second);
        buf_fini(&t.bytes);
    }
    buf_fini(&archive);
}
END_TEST

START_TEST(the_second_reading_takes_no_other_archive)
{
    struct buf archive = {0};
    write_all(6, 2, 2, &archive);
    struct archive_info known = {.cluster = CLUSTER + (_i == 0), .time_ms = TIME_MS + (_i == 1)};
    struct archive_reader *second = archive_reader_new(&known, on_key, NULL);
    ck_assert_int_eq(archive_read(second, buf_slice(&archive)), DKV_CORRUPT);
    archive_reader_free(second);
    buf_fini(&archive);
}
END_TEST

START_TEST(an_empty_shard_is_one)
{
    struct buf archive = {0};
    write_all(6, 2, 0, &archive);
    ck_assert(passes(buf_slice(&archive)));
    buf_fini(&archive);
}
END_TEST

START_TEST(every_flipped_bit_and_every_truncation_is_noticed)
{
    struct buf archive = {0};
    write_all(6, 2, 2, &archive);
    ck_assert(passes(buf_slice(&archive)));
    for (size_t at = 0; at < archive.len; at++) {
        archive.data[at] ^= (uint8_t)(1u << at % 8);
        if (passes(buf_slice(&archive))) {
            ck_abort_msg("a bit of byte %zu", at);
        }
        archive.data[at] ^= (uint8_t)(1u << at % 8);
        if (passes(slice_of(archive.data, at))) {
            ck_abort_msg("cut at %zu", at);
        }
    }
    buf_put_u8(&archive, 0);
    ck_assert_msg(!passes(buf_slice(&archive)), "something behind the end");
    buf_fini(&archive);
}
END_TEST

/* Where each block of an archive begins; the last one is its end. */
static size_t blocks_of(const struct buf *archive, size_t *at, size_t most)
{
    struct block_reader r = {0};
    struct block block;
    struct slice in = buf_slice(archive);
    size_t n = 0;
    at[0] = 0;
    while (block_read(&r, &in, &block) == DKV_OK) {
        ck_assert_uint_lt(n + 1, most);
        at[++n] = archive->len - in.len;
    }
    block_reader_fini(&r);
    return n;
}

static void put_range(const struct buf *from, size_t begin, size_t end, struct buf *to)
{
    buf_put(to, slice_of(from->data + begin, end - begin));
}

/* The same with block i in the place before block j; i = j: without it. */
static void put_changed(const struct buf *archive, const size_t *at, size_t n, const size_t move[2],
                        struct buf *out)
{
    buf_reset(out);
    for (size_t k = 0; k < n; k++) {
        if (k == move[1] && move[0] != move[1]) {
            put_range(archive, at[move[0]], at[move[0] + 1], out);
        }
        if (k != move[0]) {
            put_range(archive, at[k], at[k + 1], out);
        }
    }
}

START_TEST(blocks_that_are_missing_doubled_or_changed_about_are_noticed)
{
    struct buf archive = {0};
    struct buf bad = {0};
    size_t at[64];
    write_all(6, 2, 250, &archive);
    size_t n = blocks_of(&archive, at, 64);
    ck_assert_uint_ge(n, 10);
    for (size_t i = 0; i < n * n; i++) {
        const size_t move[2] = {i / n, i % n};
        put_changed(&archive, at, n, move, &bad);
        if (move[1] != move[0] + 1 && passes(buf_slice(&bad))) {
            ck_abort_msg("block %zu before %zu", move[0], move[1]);
        }
    }
    for (size_t i = 0; i < n; i++) {
        buf_reset(&bad);
        put_range(&archive, 0, at[i + 1], &bad);
        put_range(&archive, at[i], archive.len, &bad);
        ck_assert_msg(!passes(buf_slice(&bad)), "block %zu is there twice", i);
    }
    buf_fini(&archive);
    buf_fini(&bad);
}
END_TEST

/* ---- right checksums, wrong words --------------------------------------------------------------------- */

static void put_head(struct buf *out, const char *magic, uint32_t version, uint32_t shards)
{
    struct buf raw = {0};
    buf_put_text(&raw, magic);
    buf_put_u32(&raw, version);
    buf_put_u64(&raw, CLUSTER);
    buf_put_u64(&raw, TIME_MS);
    buf_put_u32(&raw, shards);
    block_put(out, 1, buf_slice(&raw), NULL);
    buf_fini(&raw);
}

static void put_part(struct buf *out, uint32_t shard, uint64_t index)
{
    struct buf raw = {0};
    buf_put_u32(&raw, shard);
    buf_put_u64(&raw, index);
    block_put(out, 2, buf_slice(&raw), NULL);
    buf_fini(&raw);
}

static void put_key(struct buf *out, uint64_t ttl_ms, uint32_t key_len, uint32_t value_len)
{
    struct buf raw = {0};
    buf_put_u64(&raw, ttl_ms);
    buf_put_u32(&raw, key_len);
    buf_put_u32(&raw, value_len);
    memset(buf_extend(&raw, key_len + 1), 'k', key_len + 1); /* and of the value no more than a byte */
    block_put(out, 3, buf_slice(&raw), NULL);
    buf_fini(&raw);
}

static dkv_err read_bad(const struct buf *in)
{
    struct archive_reader *r = archive_reader_new(NULL, NULL, NULL);
    dkv_err err = archive_read(r, buf_slice(in));
    ck_assert(!archive_is_whole(r));
    archive_reader_free(r);
    return err;
}

START_TEST(what_makes_no_sense_is_refused_though_its_checksums_are_right)
{
    static const struct {
        const char *what;
        const char *magic;
        uint32_t version, shards;
        uint32_t part; /* 0: none */
        uint64_t index, ttl_ms;
        uint32_t key_len, value_len; /* 0: no key */
        uint8_t kind;                /* of a last, empty block; 0: none */
        dkv_err err;
    } cases[] = {
        {"no archive", "dkvS", 1, 1, .err = DKV_CORRUPT},
        {"a newer version", "dkvB", 2, 1, .err = DKV_UNSUPPORTED},
        {"no shard", "dkvB", 1, 0, .err = DKV_CORRUPT},
        {"too many shards", "dkvB", 1, UINT32_MAX, .err = DKV_CORRUPT},
        {"another shard than is next", "dkvB", 1, 2, 2, 5, .err = DKV_CORRUPT},
        {"no cut", "dkvB", 1, 2, 1, 0, .err = DKV_CORRUPT},
        {"a good beginning", "dkvB", 1, 2, 1, 5, TTL_MS_MAX, KEY_BYTES_MAX, 1, .err = DKV_OK},
        {"a key that lives for ever and a day", "dkvB", 1, 2, 1, 5, TTL_MS_MAX + 1, 1, 1, .err = DKV_CORRUPT},
        {"a key too long", "dkvB", 1, 2, 1, 5, 0, KEY_BYTES_MAX + 1, 1, .err = DKV_CORRUPT},
        {"a value too long", "dkvB", 1, 2, 1, 5, 0, 1, VALUE_BYTES_MAX + 1, .err = DKV_CORRUPT},
        {"a value that is not there", "dkvB", 1, 2, 1, 5, 0, 1, 2, .err = DKV_CORRUPT},
        {"no keys in a block of them", "dkvB", 1, 2, 1, 5, .kind = 3, .err = DKV_CORRUPT},
        {"keys of no part", "dkvB", 1, 2, .key_len = 1, .value_len = 1, .err = DKV_CORRUPT},
        {"an end too early", "dkvB", 1, 2, .kind = 5, .err = DKV_CORRUPT},
        {"a second head", "dkvB", 1, 2, .kind = 1, .err = DKV_CORRUPT},
        {"a block of a newer version", "dkvB", 1, 2, .kind = 6, .err = DKV_UNSUPPORTED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf in = {0};
        put_head(&in, cases[i].magic, cases[i].version, cases[i].shards);
        if (cases[i].part != 0) {
            put_part(&in, cases[i].part, cases[i].index);
        }
        if (cases[i].key_len != 0) {
            put_key(&in, cases[i].ttl_ms, cases[i].key_len, cases[i].value_len);
        }
        if (cases[i].kind != 0) {
            block_put(&in, cases[i].kind, slice_of(NULL, 0), NULL);
        }
        dkv_err err = read_bad(&in);
        ck_assert_msg(err == cases[i].err, "%s: %s", cases[i].what, err_text(err));
        buf_fini(&in);
    }
}
END_TEST

/* One shard with the keys "b" and that one, whose value has so many bytes. */
static void write_two(const char *second, size_t value_len, struct buf *out)
{
    static uint8_t zeroes[VALUE_BYTES_MAX];
    struct archive_writer *w = archive_writer_new(CLUSTER, TIME_MS, 1);
    archive_begin(w, 1);
    archive_put(w, &(struct archive_key){.key = slice_str("b")});
    archive_put(w, &(struct archive_key){.key = slice_str(second), .value = slice_of(zeroes, value_len)});
    archive_end(w);
    ck_assert_int_eq(archive_finish(w), DKV_OK);
    buf_reset(out);
    buf_put(out, buf_slice(archive_output(w)));
    archive_writer_free(w);
}

START_TEST(keys_ascend_within_a_block_and_from_one_to_the_next)
{
    struct buf archive = {0};
    size_t value_len = _i == 0 ? 0 : VALUE_BYTES_MAX;
    write_two("c", value_len, &archive);
    ck_assert(passes(buf_slice(&archive)));
    write_two("b", value_len, &archive);
    ck_assert_int_eq(read_bad(&archive), DKV_CORRUPT);
    write_two("a", value_len, &archive);
    ck_assert_int_eq(read_bad(&archive), DKV_CORRUPT);
    buf_fini(&archive);
}
END_TEST

START_TEST(a_block_of_another_archive_is_noticed_though_all_counts_fit)
{
    struct buf archive = {0};
    struct buf other = {0};
    size_t at[8];
    write_two("c", 0, &archive);
    write_two("d", 0, &other);
    ck_assert_uint_eq(other.len, archive.len);
    ck_assert_uint_eq(blocks_of(&archive, at, 8), 5); /* head, part, keys, end, manifest */
    memcpy(archive.data + at[2], other.data + at[2], at[3] - at[2]);
    ck_assert_int_eq(read_bad(&archive), DKV_CORRUPT);
    buf_fini(&archive);
    buf_fini(&other);
}
END_TEST

static dkv_err on_second_key(void *ctx, const struct archive_key *key)
{
    unsigned *told = ctx;
    (void)key;
    return ++*told == 2 ? DKV_CANCELED : DKV_OK;
}

START_TEST(an_error_of_who_takes_the_keys_ends_the_reading)
{
    struct buf archive = {0};
    unsigned told = 0;
    write_all(6, 1, 3, &archive);
    struct archive_reader *first = archive_reader_new(NULL, NULL, NULL);
    ck_assert_int_eq(archive_read(first, buf_slice(&archive)), DKV_OK);
    struct archive_reader *second = archive_reader_new(archive_found(first), on_second_key, &told);
    ck_assert_int_eq(archive_read(second, buf_slice(&archive)), DKV_CANCELED);
    ck_assert_int_eq(archive_read(second, buf_slice(&archive)), DKV_CANCELED);
    ck_assert_uint_eq(told, 2);
    archive_reader_free(first);
    archive_reader_free(second);
    buf_fini(&archive);
}
END_TEST

START_TEST(every_failed_allocation_is_told)
{
    struct buf archive = {0};
    dkv_err err = DKV_NO_MEMORY;
    struct archive_key key = {.key = slice_str("k"), .value = slice_str("v")};
    for (int n = 0; err != DKV_OK; n++) {
        ck_assert_int_lt(n, 200);
        mem_fail_after(n);
        struct archive_writer *w = archive_writer_new(CLUSTER, TIME_MS, 1);
        if (w != NULL) {
            archive_begin(w, 1);
            archive_put(w, &key);
            archive_end(w);
            err = archive_finish(w);
        }
        mem_fail_after(-1);
        if (err == DKV_OK) {
            buf_put(&archive, buf_slice(archive_output(w)));
        }
        archive_writer_free(w);
    }
    err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        ck_assert_int_lt(n, 200);
        mem_fail_after(n);
        struct archive_reader *r = archive_reader_new(NULL, NULL, NULL);
        err = r == NULL ? DKV_NO_MEMORY : archive_read(r, buf_slice(&archive));
        mem_fail_after(-1);
        ck_assert(err == DKV_NO_MEMORY || archive_is_whole(r));
        archive_reader_free(r);
    }
    buf_fini(&archive);
}
END_TEST

START_TEST(a_key_that_found_no_memory_is_told_though_there_is_some_again)
{
    static const uint8_t value[1000];
    struct archive_writer *w = archive_writer_new(CLUSTER, TIME_MS, 1);
    archive_begin(w, 1);
    mem_fail_after(0);
    archive_put(w, &(struct archive_key){.key = slice_str("k"), .value = slice_of(value, sizeof value)});
    mem_fail_after(-1);
    archive_end(w);
    ck_assert_int_eq(archive_finish(w), DKV_NO_MEMORY);
    archive_writer_free(w);
}
END_TEST

/* ---- golden files ------------------------------------------------------------------------------------- */

/* Written anew with UPDATE=1 in the environment; a released version's never is. */
START_TEST(archives_of_every_released_version_are_read)
{
    static const char path[] = TEST_DATA "/backup/v1.backup";
    struct buf archive = {0};
    if (getenv("UPDATE") != NULL) {
        write_all(LARGE, 2, 5, &archive);
        FILE *f = fopen(path, "wbe");
        ck_assert_ptr_nonnull(f);
        ck_assert_uint_eq(fwrite(archive.data, 1, archive.len, f), archive.len);
        ck_assert_int_eq(fclose(f), 0);
        buf_reset(&archive);
    }
    FILE *f = fopen(path, "rbe");
    ck_assert_msg(f != NULL, "%s is missing", path);
    uint8_t *at = buf_extend(&archive, 1u << 20);
    ck_assert_ptr_nonnull(at);
    buf_truncate(&archive, fread(at, 1, 1u << 20, f));
    ck_assert_int_eq(fclose(f), 0);
    struct archive_reader *first = archive_reader_new(NULL, NULL, NULL);
    ck_assert_int_eq(archive_read(first, buf_slice(&archive)), DKV_OK);
    ck_assert(archive_is_whole(first));
    struct told t = {.seed = LARGE, .shard = 1, .keys = 5};
    struct archive_reader *second = archive_reader_new(archive_found(first), on_key, &t);
    ck_assert_int_eq(archive_read(second, buf_slice(&archive)), DKV_OK);
    ck_assert_uint_eq(t.shard, 3);
    archive_reader_free(first);
    archive_reader_free(second);
    buf_fini(&t.bytes);
    buf_fini(&archive);
}
END_TEST

Suite *archive_suite(void)
{
    Suite *s = suite_create("archive");
    TCase *t = tcase_create("archive");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, what_was_written_is_read_back_and_lost_parts_are_not);
    tcase_add_loop_test(t, the_second_reading_takes_no_other_archive, 0, 2);
    tcase_add_test(t, an_empty_shard_is_one);
    tcase_add_test(t, every_flipped_bit_and_every_truncation_is_noticed);
    tcase_add_test(t, blocks_that_are_missing_doubled_or_changed_about_are_noticed);
    tcase_add_test(t, what_makes_no_sense_is_refused_though_its_checksums_are_right);
    tcase_add_loop_test(t, keys_ascend_within_a_block_and_from_one_to_the_next, 0, 2);
    tcase_add_test(t, a_block_of_another_archive_is_noticed_though_all_counts_fit);
    tcase_add_test(t, an_error_of_who_takes_the_keys_ends_the_reading);
    tcase_add_test(t, every_failed_allocation_is_told);
    tcase_add_test(t, a_key_that_found_no_memory_is_told_though_there_is_some_again);
    tcase_add_test(t, archives_of_every_released_version_are_read);
    suite_add_tcase(s, t);
    return s;
}
