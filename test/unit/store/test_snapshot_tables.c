/* test_snapshot_tables.c - streams of version 2: all tables of a state, and what is no such stream. */
#include "base/lz.h"
#include "base/mem.h"
#include "base/reader.h"
#include "lib/asserts.h"
#include "lib/ring_of.h"
#include "proto/token.h"
#include "stream.h"
#include "topo/ring.h"

#include <stdlib.h>

Suite *snapshot_tables_suite(void);

static struct ring *ring; /* of one shard, which owns all keys */

static void setup(void)
{
    ring = ring_of(1, 16);
}

static void teardown(void)
{
    ring_free(ring);
}

static void apply(struct state *s, uint64_t index, struct command c)
{
    struct state_result out;
    c.version = 2;
    c.log_time = index * 10;
    state_apply(s, index, &c, &out);
    ck_assert_int_eq(out.err, DKV_OK);
}

/* Something in every table. */
static struct state *small_state(void)
{
    struct state *s = state_new(STREAM_SHARD, ring);
    struct token token = {0};
    struct buf encoded = {0};
    token_add(&token, (struct token_place){.shard = 2, .index = 77});
    token_encode(&token, &encoded);
    struct write_id id = {
        .client = "0123456789abcde", .sequence = 1, .lowest_unanswered = 1, .not_after = 60000};
    apply(s, 1, (struct command){.op = COMMAND_PUT, .key = slice_str("a"), .value = slice_str("one")});
    apply(s, 2, (struct command){.op = COMMAND_PUT, .key = slice_str("b"), .ttl_ms = 500, .id = id});
    apply(s, 3,
          (struct command){
              .op = COMMAND_INCR, .key = slice_str("n"), .delta = -7, .token = buf_slice(&encoded)});
    apply(s, 4, (struct command){.op = COMMAND_LOCK, .key = slice_str("lock"), .ttl_ms = 900});
    apply(s, 5, (struct command){.op = COMMAND_DELETE, .key = slice_str("a")});
    token_fini(&token);
    buf_fini(&encoded);
    return s;
}

/* Behind the magic in the head block, which may be compressed. */
static uint32_t version_of(struct slice stream)
{
    struct buf raw = {0};
    struct reader in = reader_of(stream);
    bool is_compressed = reader_u32(&in) >> 8 != 0;
    uint32_t raw_len = reader_u32(&in);
    struct slice stored = reader_bytes(&in, reader_u32(&in));
    if (is_compressed) {
        ck_assert_int_eq(lz_expand(stored, raw_len, &raw), DKV_OK);
    } else {
        buf_put(&raw, stored);
    }
    in = reader_of(buf_slice(&raw));
    (void)reader_u32(&in);
    uint32_t version = reader_u32(&in);
    ck_assert(reader_ok(&in));
    buf_fini(&raw);
    return version;
}

/* ---- whole streams ------------------------------------------------------------------------------------ */

START_TEST(all_tables_come_back_and_go_out_again_as_the_same_bytes)
{
    struct state *s = small_state();
    struct buf first = {0};
    struct buf second = {0};
    ck_assert_int_eq(stream_write(s, &first), DKV_OK);
    ck_assert_uint_eq(version_of(buf_slice(&first)), 2);
    for (size_t most = 1; most < 1000; most *= 7) {
        struct told t = {.state = state_new(STREAM_SHARD, ring)};
        bool whole = false;
        ck_assert_int_eq(stream_read_pieces(buf_slice(&first), &t, most, most, &whole), DKV_OK);
        ck_assert(whole);
        stream_assert_loaded(&t, s);
        ck_assert_uint_eq(state_next_expiry(t.state), 521);
        buf_reset(&second);
        ck_assert_int_eq(stream_write(t.state, &second), DKV_OK);
        ck_assert(slice_eq(buf_slice(&first), buf_slice(&second)));
        told_fini(&t);
    }
    state_free(s);
    buf_fini(&first);
    buf_fini(&second);
}
END_TEST

START_TEST(only_a_command_of_version_2_that_can_change_something_makes_a_stream_of_version_2)
{
    static const struct {
        uint8_t version;
        enum command_op op;
        const char *key;
        uint32_t stream;
    } cases[] = {
        {1, COMMAND_PUT, "a", 1},    {1, COMMAND_DELETE, "a", 1}, {2, COMMAND_HASH, "", 1},
        {2, COMMAND_VERDICT, "", 1}, {2, COMMAND_PUT, "", 1},     {2, COMMAND_PUT, "a", 2},
        {2, COMMAND_DELETE, "a", 2}, {2, COMMAND_EXPIRE, "", 2},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct state *s = state_new(STREAM_SHARD, ring);
        struct command c = {
            .version = cases[i].version, .op = cases[i].op, .key = slice_str(cases[i].key), .log_time = 5};
        struct state_result out;
        struct buf stream = {0};
        state_apply(s, 1, &c, &out);
        ck_assert_uint_eq(state_log_time(s), 5);
        ck_assert_int_eq(stream_write(s, &stream), DKV_OK);
        ck_assert_msg(version_of(buf_slice(&stream)) == cases[i].stream, "case %zu", i);
        buf_fini(&stream);
        state_free(s);
    }
}
END_TEST

START_TEST(damage_to_a_stream_of_version_2_is_noticed)
{
    struct state *s = small_state();
    struct buf stream = {0};
    ck_assert_int_eq(stream_write(s, &stream), DKV_OK);
    for (size_t bit = 0; bit < stream.len * 8; bit++) {
        struct told t = {0};
        bool whole = true;
        stream.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        dkv_err err = stream_read(buf_slice(&stream), &t, &whole);
        stream.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        ck_assert_msg(!whole && (err == DKV_OK || err == DKV_CORRUPT), "bit %zu", bit);
        told_fini(&t);
    }
    for (size_t len = 0; len < stream.len; len++) {
        struct told t = {0};
        bool whole = true;
        ck_assert_int_eq(stream_read(slice_of(stream.data, len), &t, &whole), DKV_OK);
        ck_assert(!whole);
        told_fini(&t);
    }
    buf_fini(&stream);
    state_free(s);
}
END_TEST

/* ---- streams with right checksums that say wrong things ------------------------------------------------ */

/* A block of one record: its table, then a key of one letter ('0': none), id in fives and version. */
static void put_record(struct buf *out, const char *word)
{
    struct buf raw = {0};
    size_t key_len = word[1] == '0' ? 0 : 1;
    buf_put_u32(&raw, (uint32_t)(word[0] - '0'));
    buf_put_u64(&raw, (uint64_t)(word[2] - '0') * 5);
    buf_put_u64(&raw, (uint64_t)(word[3] - '0'));
    buf_put_u64(&raw, word[3] == '9' ? UINT64_MAX : 0); /* expires */
    buf_put_u32(&raw, (uint32_t)key_len);
    buf_put_u32(&raw, 0);
    buf_put(&raw, slice_of(word + 1, key_len));
    stream_put_block(out, 5, buf_slice(&raw));
    buf_fini(&raw);
}

/* Words of five letters, each a block. */
static void put_word(struct buf *out, const char *word)
{
    if (word[0] == 'r') {
        put_record(out, word + 1);
    } else if (strncmp(word, "head1", 5) == 0 || strncmp(word, "head2", 5) == 0) {
        stream_put_head(out, (uint32_t)(word[4] - '0'), STREAM_SHARD, "");
    } else if (strncmp(word, "tail0", 5) == 0) {
        stream_put_tail(out, 0, 0, 0);
    } else if (strncmp(word, "empty", 5) == 0) {
        stream_put_block(out, 5, slice_of("\1\0\0\0", 4));
    } else if (strncmp(word, "short", 5) == 0) {
        stream_put_block(out, 5, slice_of("\1\0\0", 3));
    } else if (strncmp(word, "cut..", 5) == 0) {
        stream_put_block(out, 5, slice_of("\1\0\0\0\5\5\5", 7));
    } else {
        ck_assert_int_eq(strncmp(word, "keys1", 5), 0); /* records of version 1: key a, id 5, version 1 */
        stream_put_block(out, 2, slice_of("\5\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0a", 25));
    }
}

START_TEST(a_stream_of_version_2_that_makes_no_sense_is_refused)
{
    static const struct {
        const char *words;
        dkv_err err;
        bool whole;
        unsigned items; /* that the sink saw before */
    } cases[] = {
        {"head2 tail0", DKV_OK, true, 0},
        {"head2 r1a11 r1b11 r2a00 r5a00", DKV_OK, false, 4},
        {"head2 r2a00 r3a00", DKV_OK, false, 2}, /* each table begins anew */
        {"head2 r2a31", DKV_OK, false, 1},       /* what an id means there is for the table to say */
        {"head2 r1a11 r1a11", DKV_CORRUPT, false, 1},
        {"head2 r1b11 r1a11", DKV_CORRUPT, false, 1},
        {"head2 r2b00 r2a00", DKV_CORRUPT, false, 1},
        {"head2 r2a00 r1b11", DKV_CORRUPT, false, 1},
        {"head2 r1a31", DKV_CORRUPT, false, 0}, /* id 15 in a snapshot of index 10 */
        {"head2 r1a10", DKV_CORRUPT, false, 0},
        {"head2 r1a19", DKV_CORRUPT, false, 0}, /* due never, which is said otherwise */
        {"head2 r1011", DKV_CORRUPT, false, 0},
        {"head2 r2011", DKV_CORRUPT, false, 0},
        {"head2 r0a11", DKV_CORRUPT, false, 0},
        {"head2 r6a11", DKV_UNSUPPORTED, false, 0},
        {"head2 empty", DKV_CORRUPT, false, 0},
        {"head2 short", DKV_CORRUPT, false, 0},
        {"head2 cut..", DKV_CORRUPT, false, 0},
        {"head2 r1a11 tail0", DKV_CORRUPT, false, 1},
        {"head2 keys1", DKV_CORRUPT, false, 0},
        {"head1 keys1", DKV_OK, false, 1},
        {"head1 r1a11", DKV_UNSUPPORTED, false, 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf stream = {0};
        struct told t = {0};
        bool whole = false;
        for (size_t at = 0; at < strlen(cases[i].words); at += 6) {
            put_word(&stream, cases[i].words + at);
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

/* ---- loading ------------------------------------------------------------------------------------------ */

/* A record without a value. */
static dkv_err load(struct state *s, enum state_table table, struct slice key, uint64_t expires)
{
    struct state_item item = {.table = table, .key = key, .id = 3, .version = 1, .expires = expires};
    item.value = slice_of(key.data + key.len, 0);
    return state_load(s, &item);
}

/* The record with which the ring of events begins. */
static dkv_err load_beginning(struct state *s)
{
    static const uint8_t bytes[20];
    struct state_item item = {
        .table = STATE_EVENTS, .key = slice_of(bytes, 12), .value = slice_of(bytes + 12, 8)};
    item.version = 1;
    return state_load(s, &item);
}

START_TEST(a_record_that_makes_no_sense_in_its_table_is_refused)
{
    static const struct {
        enum state_table table;
        const char *key;
        uint64_t expires;
        bool begins;
        dkv_err load, loaded;
    } cases[] = {
        {STATE_KEYS, "k", 0, false, DKV_OK, DKV_OK},
        {STATE_KEYS, "k", 9, true, DKV_OK, DKV_OK},
        {STATE_KEYS, "k", 9, false, DKV_OK, DKV_MALFORMED}, /* version 1 knows no end */
        {STATE_KEYS, "k", UINT64_MAX, true, DKV_MALFORMED, DKV_OK},
        {STATE_KEYS, "", 0, true, DKV_MALFORMED, DKV_OK},
        {STATE_ANSWERS, "no client", 0, true, DKV_OK, DKV_MALFORMED},
        {STATE_DEPENDS, "no shard", 0, true, DKV_OK, DKV_MALFORMED},
        {STATE_LOCKS, "lock", 9, true, DKV_OK, DKV_OK},
        {STATE_LOCKS, "lock", 9, false, DKV_OK, DKV_MALFORMED},
        {STATE_LOCKS, "lock", 0, true, DKV_OK, DKV_MALFORMED}, /* held for ever */
        {STATE_LOCKS, "lock", UINT64_MAX, true, DKV_MALFORMED, DKV_OK},
        {STATE_EVENTS, "no event", 0, true, DKV_OK, DKV_MALFORMED},
        {(enum state_table)0, "k", 0, true, DKV_MALFORMED, DKV_OK},
        {(enum state_table)STATE_TABLES_END, "k", 0, true, DKV_MALFORMED, DKV_OK},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct state *s = state_new(STREAM_SHARD, ring);
        if (cases[i].begins) {
            ck_assert_int_eq(load_beginning(s), DKV_OK);
        }
        ck_assert_msg(load(s, cases[i].table, slice_str(cases[i].key), cases[i].expires) == cases[i].load,
                      "case %zu", i);
        ck_assert_msg(state_loaded(s, 3, 9) == cases[i].loaded, "case %zu", i);
        state_free(s);
    }
}
END_TEST

START_TEST(a_key_that_is_newer_than_its_snapshot_is_noticed_before_older_ones)
{
    struct state *s = state_new(STREAM_SHARD, ring);
    struct state_item newer = {.table = STATE_KEYS, .key = slice_str("a"), .id = 4, .version = 1};
    ck_assert_int_eq(state_load(s, &newer), DKV_OK);
    ck_assert_int_eq(load(s, STATE_KEYS, slice_str("b"), 0), DKV_OK);
    ck_assert_int_eq(state_loaded(s, 3, 9), DKV_MALFORMED);
    state_free(s);
}
END_TEST

START_TEST(a_key_or_lock_of_another_shard_is_not_loaded)
{
    struct state *s = state_new(STREAM_SHARD + 1, ring);
    ck_assert_int_eq(load(s, STATE_KEYS, slice_str("k"), 0), DKV_WRONG_SHARD);
    ck_assert_int_eq(load(s, STATE_LOCKS, slice_str("k"), 9), DKV_WRONG_SHARD);
    state_free(s);
}
END_TEST

START_TEST(every_failed_allocation_while_loading_is_told)
{
    struct state *s = small_state();
    struct buf stream = {0};
    ck_assert_int_eq(stream_write(s, &stream), DKV_OK);
    dkv_err err = DKV_NO_MEMORY;
    int n = 0;
    for (; err == DKV_NO_MEMORY; n++) {
        ck_assert_int_lt(n, 1000);
        struct told t = {.state = state_new(STREAM_SHARD, ring)};
        struct snapshot_reader *r = stream_reader(&t);
        mem_fail_after(n);
        err = snapshot_read(r, buf_slice(&stream));
        err = err == DKV_OK ? state_loaded(t.state, 5, 50) : err;
        mem_fail_after(-1);
        snapshot_reader_free(r);
        told_fini(&t);
    }
    ck_assert_int_eq(err, DKV_OK);
    ck_assert_int_gt(n, 20);
    buf_fini(&stream);
    state_free(s);
}
END_TEST

/* Written anew with UPDATE=1 in the environment; a released version's never is. */
START_TEST(the_released_snapshot_of_version_2_is_read)
{
    struct state *s = small_state();
    struct buf stream = {0};
    ck_assert_int_eq(stream_write(s, &stream), DKV_OK);
    if (getenv("UPDATE") != NULL) {
        stream_golden_write("v2-shard.snap", buf_slice(&stream));
    }
    buf_reset(&stream);
    stream_golden_read("v2-shard.snap", &stream);
    struct told t = {.state = state_new(STREAM_SHARD, ring)};
    bool whole = false;
    ck_assert_int_eq(stream_read(buf_slice(&stream), &t, &whole), DKV_OK);
    ck_assert(whole);
    stream_assert_loaded(&t, s);
    told_fini(&t);
    buf_fini(&stream);
    state_free(s);
}
END_TEST

Suite *snapshot_tables_suite(void)
{
    Suite *s = suite_create("snapshot_tables");
    TCase *t = tcase_create("snapshot_tables");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 30);
    tcase_add_test(t, all_tables_come_back_and_go_out_again_as_the_same_bytes);
    tcase_add_test(t, only_a_command_of_version_2_that_can_change_something_makes_a_stream_of_version_2);
    tcase_add_test(t, damage_to_a_stream_of_version_2_is_noticed);
    tcase_add_test(t, a_stream_of_version_2_that_makes_no_sense_is_refused);
    tcase_add_test(t, a_record_that_makes_no_sense_in_its_table_is_refused);
    tcase_add_test(t, a_key_that_is_newer_than_its_snapshot_is_noticed_before_older_ones);
    tcase_add_test(t, a_key_or_lock_of_another_shard_is_not_loaded);
    tcase_add_test(t, every_failed_allocation_while_loading_is_told);
    tcase_add_test(t, the_released_snapshot_of_version_2_is_read);
    suite_add_tcase(s, t);
    return s;
}
