/* test_snapshot.c - a state as a stream of blocks, and what a reader makes of streams that are not sound. */
#include "base/limits.h"
#include "base/mem.h"
#include "base/rng.h"
#include "lib/asserts.h"
#include "lib/ring_of.h"
#include "stream.h"
#include "topo/ring.h"

#include <stdio.h>
#include <stdlib.h>

Suite *snapshot_suite(void);

#define SHARD STREAM_SHARD

static struct ring *ring; /* of one shard, which owns all keys */

static void setup(void)
{
    ring = ring_of(1, 16);
}

static void teardown(void)
{
    ring_free(ring);
}

/* ---- states ------------------------------------------------------------------------------------------- */

static void apply(struct state *s, uint64_t index, struct slice key, struct slice value)
{
    struct command c = {.op = COMMAND_PUT, .key = key, .value = value, .log_time = index * 2};
    struct state_result out;
    state_apply(s, index, &c, &out);
    ck_assert_int_eq(out.err, DKV_OK);
}

static void apply_del(struct state *s, uint64_t index, struct slice key)
{
    struct command c = {.op = COMMAND_DELETE, .key = key};
    struct state_result out;
    state_apply(s, index, &c, &out);
}

/* Values of all kinds: none, short, repeated text, noise; now and then a large one. */
static size_t random_value(struct rng *rng, uint8_t *into, size_t most)
{
    size_t len = (size_t)rng_below(rng, rng_below(rng, 20) == 0 ? most + 1 : 300);
    bool noise = rng_below(rng, 2) == 0;
    for (size_t i = 0; i < len; i++) {
        into[i] = noise ? (uint8_t)rng_next(rng) : (uint8_t)(i % 16);
    }
    return len;
}

static struct state *random_state(uint64_t seed, unsigned steps, size_t most)
{
    struct rng rng = {seed};
    struct state *s = state_new(SHARD, ring);
    uint8_t *value = mem_alloc(most + 300);
    ck_assert_ptr_nonnull(s);
    ck_assert_ptr_nonnull(value);
    for (uint64_t i = 1; i <= steps; i++) {
        uint8_t key[40];
        size_t len = 1 + (size_t)rng_below(&rng, sizeof key);
        for (size_t k = 0; k < len; k++) {
            key[k] = (uint8_t)rng_below(&rng, 3); /* often the same, often one the beginning of another */
        }
        if (rng_below(&rng, 5) == 0) {
            apply_del(s, i, slice_of(key, len));
        } else {
            apply(s, i, slice_of(key, len), slice_of(value, random_value(&rng, value, most)));
        }
    }
    mem_free(value);
    return s;
}

static struct state *small_state(void)
{
    struct state *s = state_new(SHARD, ring);
    apply(s, 1, slice_of("\0", 1), slice_str(""));
    apply(s, 2, slice_str("a"), slice_str("one"));
    apply(s, 3, slice_str("aa"), slice_str("the same the same the same the same the same"));
    apply(s, 4, slice_str("a"), slice_str("two"));
    apply(s, 5, slice_of("\xff\xff", 2), slice_of("\0\1\2", 3));
    return s;
}

START_TEST(what_was_written_is_read_back_in_pieces_of_any_size)
{
    static const struct {
        unsigned steps;
        size_t value_most;
        size_t piece_most;
    } cases[] = {
        {0, 0, 1},           {1, 10, 1},         {10, 100, 1},         {300, 1000, 7},
        {3000, 1000, 100},   {300, 50000, 5000}, {2000, 2000, 300000}, {20, VALUE_BYTES_MAX, 1u << 20},
        {500, 20000, 65536},
    };
    for (uint64_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct state *s = random_state(i, cases[i].steps, cases[i].value_most);
        struct buf stream = {0};
        ck_assert_int_eq(stream_write(s, &stream), DKV_OK);
        struct told t = {.state = state_new(SHARD, ring)};
        bool whole = false;
        ck_assert_int_eq(stream_read_pieces(buf_slice(&stream), &t, cases[i].piece_most, i, &whole), DKV_OK);
        ck_assert(whole);
        ck_assert_uint_eq(t.head.cluster, stream_head.cluster);
        ck_assert_uint_eq(t.head.group, SHARD);
        ck_assert_uint_eq(t.head.index, stream_head.index);
        ck_assert_uint_eq(t.head.term, stream_head.term);
        ck_assert_uint_eq(t.head.conf_index, stream_head.conf_index);
        ck_assert(slice_eq(t.head.members, stream_head.members));
        stream_assert_loaded(&t, s);
        told_fini(&t);
        state_free(s);
        buf_fini(&stream);
    }
}
END_TEST

START_TEST(a_map_is_read_back)
{
    struct buf map = {0};
    memset(buf_extend(&map, SNAPSHOT_MAP_MAX), 'm', SNAPSHOT_MAP_MAX);
    static const size_t lens[] = {0, 1, 1000, SNAPSHOT_MAP_MAX};
    for (size_t i = 0; i < sizeof lens / sizeof lens[0]; i++) {
        struct buf stream = {0};
        struct told t = {0};
        bool whole = false;
        ck_assert_int_eq(stream_write_map(slice_of(map.data, lens[i]), &stream), DKV_OK);
        ck_assert_int_eq(stream_read(buf_slice(&stream), &t, &whole), DKV_OK);
        ck_assert(whole);
        ck_assert_uint_eq(t.maps, 1);
        ck_assert(slice_eq(buf_slice(&t.map), slice_of(map.data, lens[i])));
        told_fini(&t);
        buf_fini(&stream);
    }
    buf_fini(&map);
}
END_TEST

START_TEST(replicas_with_the_same_content_write_the_same_bytes_however_they_came_to_it)
{
    for (uint64_t seed = 0; seed < 5; seed++) {
        struct state *s = random_state(seed, 3000, 2000);
        struct buf first = {0};
        struct buf second = {0};
        ck_assert_int_eq(stream_write(s, &first), DKV_OK);
        struct told t = {.state = state_new(SHARD, ring)};
        bool whole = false;
        ck_assert_int_eq(stream_read(buf_slice(&first), &t, &whole), DKV_OK);
        stream_assert_loaded(&t,
                             s); /* in order, so the tree has another shape; then keys come and go again */
        for (uint64_t i = 0; i < 1000; i++) {
            uint8_t key[3] = {1, (uint8_t)(3 + i / 2 % 100), (uint8_t)(i / 200)};
            if (i % 2 == 0) {
                struct command c = {.op = COMMAND_PUT, .key = slice_of(key, 3)};
                struct state_result out;
                state_apply(t.state, 10000 + i, &c, &out);
            } else {
                apply_del(t.state, 10000 + i, slice_of(key, 3));
            }
        }
        ck_assert_int_eq(stream_write(t.state, &second), DKV_OK);
        ck_assert(slice_eq(buf_slice(&first), buf_slice(&second)));
        told_fini(&t);
        buf_fini(&first);
        buf_fini(&second);
        state_free(s);
    }
}
END_TEST

START_TEST(a_view_is_written_as_it_was_opened_while_the_state_goes_on)
{
    struct state *s = random_state(1, 3000, 3000);
    struct buf before = {0};
    struct buf during = {0};
    ck_assert_int_eq(stream_write(s, &before), DKV_OK);
    struct snapshot_head head = stream_head;
    head.log_time = state_log_time(s);
    struct state_view *v = state_view_open(s);
    struct snapshot_writer *w = snapshot_writer_new(&head, v, (struct slice){0});
    bool done = false;
    for (uint64_t i = 10000; !done; i += 2) {
        ck_assert_int_eq(snapshot_write(w, &during, &done), DKV_OK);
        char key[3] = {(char)(i / 2 % 3), (char)(i / 6 % 3), (char)(i / 18 % 3)};
        apply(s, i, slice_of(key, 3), slice_str("new"));
        apply_del(s, i + 1, slice_of(key, 2));
    }
    ck_assert(slice_eq(buf_slice(&before), buf_slice(&during)));
    snapshot_writer_free(w);
    while (!state_view_close(v)) {
    }
    state_free(s);
    buf_fini(&before);
    buf_fini(&during);
}
END_TEST

/* ---- damage ------------------------------------------------------------------------------------------- */

static void small_streams(struct buf streams[2])
{
    struct state *s = small_state();
    ck_assert_int_eq(stream_write(s, &streams[0]), DKV_OK);
    ck_assert_int_eq(stream_write_map(slice_str("a map a map a map a map"), &streams[1]), DKV_OK);
    state_free(s);
}

START_TEST(every_flipped_bit_is_noticed)
{
    struct buf streams[2] = {{0}};
    small_streams(streams);
    for (int i = 0; i < 2; i++) {
        for (size_t bit = 0; bit < streams[i].len * 8; bit++) {
            struct told t = {0};
            bool whole = true;
            streams[i].data[bit / 8] ^= (uint8_t)(1u << bit % 8);
            dkv_err err = stream_read(buf_slice(&streams[i]), &t, &whole);
            streams[i].data[bit / 8] ^= (uint8_t)(1u << bit % 8);
            ck_assert_msg(!whole, "bit %zu", bit);
            ck_assert_msg(err == DKV_OK || err == DKV_CORRUPT, "bit %zu: %d", bit, (int)err);
            told_fini(&t);
        }
        buf_fini(&streams[i]);
    }
}
END_TEST

START_TEST(every_truncation_is_noticed_and_so_is_anything_behind_the_end)
{
    struct buf streams[2] = {{0}};
    small_streams(streams);
    for (int i = 0; i < 2; i++) {
        for (size_t len = 0; len < streams[i].len; len++) {
            struct told t = {0};
            bool whole = true;
            ck_assert_int_eq(stream_read(slice_of(streams[i].data, len), &t, &whole), DKV_OK);
            ck_assert(!whole);
            told_fini(&t);
        }
        struct told t = {0};
        bool whole = true;
        buf_put_u8(&streams[i], 0);
        ck_assert_int_eq(stream_read_pieces(buf_slice(&streams[i]), &t, 1, 0, &whole), DKV_CORRUPT);
        ck_assert(!whole);
        told_fini(&t);
        buf_fini(&streams[i]);
    }
}
END_TEST

/* ---- streams with right checksums that say wrong things ------------------------------------------------ */

/* One record without a value: a key of one letter, '0': none. */
static void put_record(struct buf *out, const char *key_id_version)
{
    struct buf raw = {0};
    size_t key_len = key_id_version[0] == '0' ? 0 : 1;
    buf_put_u64(&raw, (uint64_t)(key_id_version[1] - '0') * 5);
    buf_put_u64(&raw, (uint64_t)(key_id_version[2] - '0'));
    buf_put_u32(&raw, (uint32_t)key_len);
    buf_put_u32(&raw, 0);
    buf_put(&raw, slice_of(key_id_version, key_len));
    stream_put_block(out, 2, buf_slice(&raw));
    buf_fini(&raw);
}

/* One record with a key and a value of so many bytes. */
static void put_long_record(struct buf *out, uint32_t key_len, uint32_t value_len)
{
    struct buf raw = {0};
    buf_put_u64(&raw, 5);
    buf_put_u64(&raw, 1);
    buf_put_u32(&raw, key_len);
    buf_put_u32(&raw, value_len);
    uint8_t *both = buf_extend(&raw, key_len + value_len);
    ck_assert_ptr_nonnull(both);
    memset(both, 'x', key_len + value_len);
    stream_put_block(out, 2, buf_slice(&raw));
    buf_fini(&raw);
}

/* One block by its letter; returns how many letters that took. */
static size_t put_word(struct buf *out, const char *word)
{
    switch (word[0]) {
    case 'H': /* head of a shard, of index 10 */
        stream_put_head(out, 1, SHARD, "");
        return 1;
    case 'M': /* head of the meta group */
        stream_put_head(out, 1, META_GROUP, "");
        return 1;
    case 'V': /* of a newer version, with more in it */
        stream_put_head(out, 3, SHARD, "more");
        return 1;
    case 'Z': /* of no version */
        stream_put_head(out, 0, SHARD, "");
        return 1;
    case 'L': /* too long */
        stream_put_head(out, 1, SHARD, "x");
        return 1;
    case 'r': /* a record: key, id in fives, version */
        put_record(out, word + 1);
        return 4;
    case 'R': /* the longest one, with so many bytes more of key, and of value */
        put_long_record(out, KEY_BYTES_MAX + (uint32_t)(word[1] - '0'),
                        VALUE_BYTES_MAX + (uint32_t)(word[2] - '0'));
        return 3;
    case 'e': /* no record */
        stream_put_block(out, 2, slice_str(""));
        return 1;
    case 's': /* a record that is cut off */
        stream_put_block(out, 2, slice_str("12345678123456781234"));
        return 1;
    case 'c': /* one without the value it says it has: id 5, version 1, key a, 9 bytes */
        stream_put_block(out, 2, slice_of("\5\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\1\0\0\0\11\0\0\0a", 25));
        return 1;
    case 'm': /* a map, of no bytes: its hash is that of nothing */
        stream_put_block(out, 3, slice_str(""));
        return 1;
    case 't': /* the tail of no record */
        stream_put_tail(out, 0, 0, 0);
        return 1;
    case 'k': /* of one key too many */
        stream_put_tail(out, 1, 0, 0);
        return 1;
    case 'b': /* of one byte too many */
        stream_put_tail(out, 0, 1, 0);
        return 1;
    case 'h': /* of another hash */
        stream_put_tail(out, 0, 0, 1);
        return 1;
    case 'l': /* too long */
        stream_put_block(out, 4, slice_of("\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0", 25));
        return 1;
    case 'u': /* an unknown kind */
        stream_put_block(out, 9, slice_str("x"));
        return 1;
    case 'f': /* an unknown flag */
        stream_put_block(out, 2 | 2u << 8, slice_str("x"));
        return 1;
    case 'z': /* said to be compressed, and is not */
        stream_put_block(out, 2 | 1u << 8, slice_str("\xff\xff\xff\xff"));
        return 1;
    default:
        ck_abort_msg("no word: %s", word);
        return 1;
    }
}

START_TEST(a_stream_that_makes_no_sense_is_refused_though_its_checksums_are_right)
{
    static const struct {
        const char *words;
        dkv_err err;
        bool whole;
        unsigned items; /* that the sink saw before */
    } cases[] = {
        {"Ht", DKV_OK, true, 0},
        {"Hra11rb21rc22", DKV_OK, false, 3},
        {"Hra11rb21k", DKV_CORRUPT, false, 2},
        {"Hra11ra11", DKV_CORRUPT, false, 1}, /* the same key again, in the next block */
        {"Hrb11ra11", DKV_CORRUPT, false, 1},
        {"Hra11rc11rb11", DKV_CORRUPT, false, 2},
        {"Hr011", DKV_CORRUPT, false, 0},
        {"Hra10", DKV_CORRUPT, false, 0},
        {"Hra31", DKV_CORRUPT, false, 0}, /* id 15 in a snapshot of index 10 */
        {"HR00", DKV_OK, false, 1},
        {"HR10", DKV_CORRUPT, false, 0},
        {"HR01", DKV_CORRUPT, false, 0},
        {"He", DKV_CORRUPT, false, 0},
        {"Hs", DKV_CORRUPT, false, 0},
        {"Hc", DKV_CORRUPT, false, 0},
        {"Hm", DKV_CORRUPT, false, 0},
        {"HH", DKV_CORRUPT, false, 0},
        {"Hk", DKV_CORRUPT, false, 0},
        {"Hb", DKV_CORRUPT, false, 0},
        {"Hh", DKV_CORRUPT, false, 0},
        {"Hl", DKV_CORRUPT, false, 0},
        {"Htt", DKV_CORRUPT, false, 0},
        {"Hz", DKV_CORRUPT, false, 0},
        {"Hu", DKV_UNSUPPORTED, false, 0},
        {"Hf", DKV_UNSUPPORTED, false, 0},
        {"V", DKV_UNSUPPORTED, false, 0},
        {"Z", DKV_UNSUPPORTED, false, 0},
        {"L", DKV_CORRUPT, false, 0},
        {"t", DKV_CORRUPT, false, 0},
        {"ra11", DKV_CORRUPT, false, 0},
        {"m", DKV_CORRUPT, false, 0},
        {"u", DKV_CORRUPT, false, 0},
        {"Mm", DKV_OK, false, 0},
        {"Mmm", DKV_CORRUPT, false, 0},
        {"Mt", DKV_CORRUPT, false, 0},
        {"Mra11", DKV_CORRUPT, false, 0},
        {"Mmt", DKV_CORRUPT, false, 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf stream = {0};
        struct told t = {0};
        bool whole = false;
        for (const char *word = cases[i].words; *word != '\0';) {
            word += put_word(&stream, word);
        }
        dkv_err err = stream_read(buf_slice(&stream), &t, &whole);
        ck_assert_msg(err == cases[i].err, "%s: %d", cases[i].words, (int)err);
        ck_assert_msg(whole == cases[i].whole, "%s", cases[i].words);
        ck_assert_msg(t.items == cases[i].items, "%s: %u items", cases[i].words, t.items);
        told_fini(&t);
        buf_fini(&stream);
    }
}
END_TEST

START_TEST(a_claimed_length_over_the_limit_is_refused_before_anything_is_reserved)
{
    static const uint32_t over[] = {BLOCK_MAX - 15, 1u << 30, UINT32_MAX};
    for (size_t i = 0; i < 2 * sizeof over / sizeof over[0]; i++) {
        struct buf stream = {0};
        struct told t = {0};
        stream_put_head(&stream, 1, SHARD, "");
        size_t head = stream.len;
        buf_put_u32(&stream, 2 | 1u << 8);
        buf_put_u32(&stream, i % 2 == 0 ? over[i / 2] : 10);
        buf_put_u32(&stream, i % 2 == 0 ? 10 : over[i / 2]);
        struct snapshot_reader *r = stream_reader(&t);
        ck_assert_int_eq(snapshot_read(r, slice_of(stream.data, head)), DKV_OK);
        mem_fail_after(0);
        dkv_err err = snapshot_read(r, slice_of(stream.data + head, stream.len - head));
        mem_fail_after(-1);
        ck_assert_int_eq(err, DKV_CORRUPT);
        ck_assert_int_eq(snapshot_read(r, slice_of(stream.data, head)), DKV_CORRUPT); /* for good */
        snapshot_reader_free(r);
        told_fini(&t);
        buf_fini(&stream);
    }
}
END_TEST

static dkv_err any_head(void *ctx, const struct snapshot_head *head)
{
    (void)ctx;
    (void)head;
    return DKV_OK;
}

static dkv_err refuse_item(void *ctx, const struct state_item *item)
{
    (void)item;
    struct told *t = ctx;
    t->items++;
    return DKV_WRONG_SHARD;
}

START_TEST(an_error_of_the_sink_ends_the_reading)
{
    struct buf streams[2] = {{0}};
    small_streams(streams);
    struct told t = {0};
    struct snapshot_sink sink = {.ctx = &t, .head = any_head, .item = refuse_item};
    struct snapshot_reader *r = snapshot_reader_new(&sink);
    for (size_t i = 0; i < streams[0].len; i++) {
        dkv_err err = snapshot_read(r, slice_of(streams[0].data + i, 1));
        ck_assert_int_eq(err, t.items == 0 ? DKV_OK : DKV_WRONG_SHARD);
    }
    ck_assert_int_eq(snapshot_read(r, (struct slice){0}), DKV_WRONG_SHARD);
    ck_assert(!snapshot_is_whole(r));
    ck_assert_uint_eq(t.items, 1);
    snapshot_reader_free(r);
    buf_fini(&streams[0]);
    buf_fini(&streams[1]);
}
END_TEST

/* ---- loading ------------------------------------------------------------------------------------------ */

START_TEST(only_sound_items_in_ascending_order_are_loaded)
{
    static uint8_t bytes[KEY_BYTES_MAX + 1 + VALUE_BYTES_MAX + 1];
    static const struct {
        const char *key;
        size_t key_len, value_len;
        uint64_t version;
        dkv_err err;
    } cases[] = {
        {"b", 1, 0, 1, DKV_OK},        {"b", 1, 0, 1, DKV_MALFORMED},
        {"a", 1, 0, 1, DKV_MALFORMED}, {"ba", 2, 3, 1, DKV_OK},
        {"b", 1, 0, 1, DKV_MALFORMED}, {"c", 1, 0, 0, DKV_MALFORMED},
        {"", 0, 0, 1, DKV_MALFORMED},  {"c", KEY_BYTES_MAX + 1, 0, 1, DKV_MALFORMED},
        {"c", 1, 9, 1, DKV_OK},        {"d", 1, VALUE_BYTES_MAX + 1, 1, DKV_MALFORMED},
        {"d", 1, 9, 1, DKV_OK},        {"e", KEY_BYTES_MAX, VALUE_BYTES_MAX, UINT64_MAX, DKV_OK},
    };
    struct state *s = state_new(SHARD, ring);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        memset(bytes, 0, sizeof bytes);
        memcpy(bytes, cases[i].key, strlen(cases[i].key));
        struct state_item item = {.table = STATE_KEYS,
                                  .key = slice_of(bytes, cases[i].key_len),
                                  .value = slice_of(bytes + cases[i].key_len, cases[i].value_len),
                                  .id = 7,
                                  .version = cases[i].version};
        ck_assert_msg(state_load(s, &item) == cases[i].err, "case %zu", i);
    }
    ck_assert_uint_eq(state_keys(s), 5);
    ck_assert_int_eq(state_loaded(s, 6, 9), DKV_MALFORMED); /* an item is newer than that */
    ck_assert_int_eq(state_loaded(s, 7, 9), DKV_OK);
    ck_assert_uint_eq(state_index(s), 7);
    ck_assert_uint_eq(state_log_time(s), 9);
    state_free(s);
    s = state_new(SHARD + 1, ring);
    struct state_item item = {.table = STATE_KEYS, .key = slice_str("a"), .id = 1, .version = 1};
    ck_assert_int_eq(state_load(s, &item), DKV_WRONG_SHARD);
    state_free(s);
}
END_TEST

/* ---- memory ------------------------------------------------------------------------------------------- */

START_TEST(every_failed_allocation_while_writing_is_told)
{
    struct state *s = random_state(3, 1500, 1000);
    dkv_err err = DKV_NO_MEMORY;
    unsigned n = 0;
    for (; err != DKV_OK; n++) {
        ck_assert_uint_lt(n, 1000); /* it succeeds in the end */
        struct buf out = {0};
        mem_fail_after((int)n);
        err = n % 2 == 0 ? stream_write(s, &out) : stream_write_map(slice_str("map"), &out);
        mem_fail_after(-1);
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
        err = n % 2 == 0 ? err : DKV_NO_MEMORY;
        buf_fini(&out);
    }
    ck_assert_uint_gt(n, 5);
    state_free(s);
}
END_TEST

START_TEST(every_failed_allocation_while_reading_is_told)
{
    struct state *s = random_state(3, 300, 1000);
    struct buf stream = {0};
    ck_assert_int_eq(stream_write(s, &stream), DKV_OK);
    dkv_err err = DKV_NO_MEMORY;
    unsigned n = 0;
    for (; err != DKV_OK; n++) {
        ck_assert_uint_lt(n, 1000);
        struct told t = {.state = state_new(SHARD, ring)};
        struct snapshot_reader *r = NULL;
        mem_fail_after((int)n);
        r = stream_reader(&t);
        err = r == NULL ? DKV_NO_MEMORY : snapshot_read(r, buf_slice(&stream));
        mem_fail_after(-1);
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
        ck_assert(r == NULL || snapshot_is_whole(r) == (err == DKV_OK));
        snapshot_reader_free(r);
        told_fini(&t);
    }
    ck_assert_uint_gt(n, 100); /* a record is one each */
    buf_fini(&stream);
    state_free(s);
}
END_TEST

/* ---- golden files ------------------------------------------------------------------------------------- */

/* The files are written anew with UPDATE=1 in the environment; a released version's never are. Their content
 * counts and not their bytes, which another release of lz4 may choose otherwise. */
START_TEST(snapshots_of_every_released_version_are_read)
{
    struct buf streams[2] = {{0}};
    struct state *s = small_state();
    small_streams(streams);
    static const char *const names[] = {"v1-shard.snap", "v1-meta.snap"};
    for (int i = 0; i < 2; i++) {
        if (getenv("UPDATE") != NULL) {
            stream_golden_write(names[i], buf_slice(&streams[i]));
        }
        buf_reset(&streams[i]);
        stream_golden_read(names[i], &streams[i]);
        struct told t = {.state = state_new(SHARD, ring)};
        bool whole = false;
        ck_assert_int_eq(stream_read(buf_slice(&streams[i]), &t, &whole), DKV_OK);
        ck_assert(whole);
        ck_assert_uint_eq(t.head.cluster, 0xC0FFEE);
        ck_assert(slice_eq(t.head.members, slice_str("members")));
        if (i == 0) {
            stream_assert_loaded(&t, s);
        } else {
            ck_assert(slice_eq(buf_slice(&t.map), slice_str("a map a map a map a map")));
        }
        told_fini(&t);
        buf_fini(&streams[i]);
    }
    state_free(s);
}
END_TEST

Suite *snapshot_suite(void)
{
    Suite *s = suite_create("snapshot");
    TCase *t = tcase_create("snapshot");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 30);
    tcase_add_test(t, what_was_written_is_read_back_in_pieces_of_any_size);
    tcase_add_test(t, a_map_is_read_back);
    tcase_add_test(t, replicas_with_the_same_content_write_the_same_bytes_however_they_came_to_it);
    tcase_add_test(t, a_view_is_written_as_it_was_opened_while_the_state_goes_on);
    tcase_add_test(t, every_flipped_bit_is_noticed);
    tcase_add_test(t, every_truncation_is_noticed_and_so_is_anything_behind_the_end);
    tcase_add_test(t, a_stream_that_makes_no_sense_is_refused_though_its_checksums_are_right);
    tcase_add_test(t, a_claimed_length_over_the_limit_is_refused_before_anything_is_reserved);
    tcase_add_test(t, an_error_of_the_sink_ends_the_reading);
    tcase_add_test(t, only_sound_items_in_ascending_order_are_loaded);
    tcase_add_test(t, every_failed_allocation_while_writing_is_told);
    tcase_add_test(t, every_failed_allocation_while_reading_is_told);
    tcase_add_test(t, snapshots_of_every_released_version_are_read);
    suite_add_tcase(s, t);
    return s;
}
