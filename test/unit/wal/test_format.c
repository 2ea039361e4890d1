/* test_format.c - segment headers, batch headers and records, to bytes and back. */
#include "base/crc32c.h"
#include "base/limits.h"
#include "base/reader.h"
#include "lib/asserts.h"
#include "wal/batch.h"
#include "wal/journal.h"
#include "wal/record.h"
#include "wal/segment.h"

Suite *format_suite(void);

START_TEST(only_names_of_segments_are_names_of_segments)
{
    static const struct {
        const char *name;
        uint64_t generation; /* 0: refused */
    } cases[] = {
        {"00000000000000000001.seg", 1},
        {"18446744073709551615.seg", UINT64_MAX},
        {"18446744073709551616.seg", 0}, /* overflow */
        {"00000000000000000000.seg", 0},
        {"0000000000000000001.seg", 0},
        {"000000000000000000001.seg", 0},
        {"00000000000000000001.seg.bak", 0},
        {"00000000000000000001.se", 0},
        {"0000000000000000000x.seg", 0},
        {"", 0},
        {"lost+found", 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t generation = 0;
        bool good = segment_parse_name(cases[i].name, &generation);
        ck_assert_msg(good == (cases[i].generation != 0), "%s", cases[i].name);
        if (good) {
            char name[SEGMENT_NAME_BYTES];
            ck_assert_uint_eq(generation, cases[i].generation);
            segment_name(generation, name);
            ck_assert_str_eq(name, cases[i].name);
        }
    }
}
END_TEST

START_TEST(a_segment_header_returns_as_it_went_and_no_flip_passes)
{
    struct segment_header h = {.version = SEGMENT_VERSION,
                               .owner = {.cluster = 1, .node = 2, .incarnation = "three"},
                               .generation = 4,
                               .bytes = 4096,
                               .floor = 3};
    struct buf b = {0};
    struct segment_header back;
    segment_encode(&h, &b);
    ck_assert_uint_eq(b.len, SEGMENT_HEAD_BYTES);
    ck_assert(segment_decode(buf_slice(&b), &back));
    ck_assert(segment_owner_eq(&h.owner, &back.owner));
    ck_assert_uint_eq(back.version, h.version);
    ck_assert_uint_eq(back.generation, h.generation);
    ck_assert_uint_eq(back.bytes, h.bytes);
    ck_assert_uint_eq(back.floor, h.floor);
    ck_assert(!segment_decode(slice_of(b.data, b.len - 1), &back));
    for (size_t bit = 0; bit < 8 * b.len; bit++) {
        b.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        ck_assert(!segment_decode(buf_slice(&b), &back));
        b.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    b.data[0]++; /* another kind of file, with the right checksum */
    buf_patch_u32(&b, b.len - 4, crc32c(slice_of(b.data, b.len - 4)));
    ck_assert(!segment_decode(buf_slice(&b), &back));
    buf_fini(&b);
}
END_TEST

START_TEST(owners_differ_in_cluster_node_or_incarnation)
{
    const struct segment_owner owners[] = {{.cluster = 1, .node = 2, .incarnation = "three"},
                                           {.cluster = 9, .node = 2, .incarnation = "three"},
                                           {.cluster = 1, .node = 9, .incarnation = "three"},
                                           {.cluster = 1, .node = 2, .incarnation = "nine"}};
    for (size_t i = 0; i < sizeof owners / sizeof owners[0]; i++) {
        ck_assert(segment_owner_eq(&owners[0], &owners[i]) == (i == 0));
        ck_assert((segment_seed(&owners[0]) == segment_seed(&owners[i])) == (i == 0));
    }
}
END_TEST

START_TEST(a_batch_is_of_one_owner_and_one_segment_and_no_flip_passes)
{
    struct segment_owner owner = {.cluster = 1, .node = 2, .incarnation = "three"};
    struct segment_owner other = {.cluster = 1, .node = 2, .incarnation = "thref"};
    struct batch_header h = {.generation = 5, .number = 9, .synced_through = 8, .flags = BATCH_SEAL};
    struct batch_header back;
    struct buf b = {0};
    batch_begin(&b);
    record_put_vote(&b, 1, 2, 3);
    batch_finish(&b, &h, segment_seed(&owner));
    ck_assert(batch_decode(buf_slice(&b), segment_seed(&owner), 5, &back));
    ck_assert(batch_has_body(buf_slice(&b), &back));
    ck_assert_uint_eq(back.length, b.len);
    ck_assert_uint_eq(back.number, 9);
    ck_assert_uint_eq(back.synced_through, 8);
    ck_assert_uint_eq(back.flags, BATCH_SEAL);
    ck_assert(!batch_decode(buf_slice(&b), segment_seed(&owner), 6, &back));
    ck_assert(!batch_decode(buf_slice(&b), segment_seed(&other), 5, &back));
    ck_assert(!batch_decode(slice_of(b.data, b.len - 1), segment_seed(&owner), 5, &back));
    ck_assert(batch_resembles(buf_slice(&b), 5));
    ck_assert(!batch_resembles(buf_slice(&b), 6));
    for (size_t bit = 0; bit < 8 * b.len; bit++) {
        b.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        bool head = batch_decode(buf_slice(&b), segment_seed(&owner), 5, &back);
        ck_assert(head == (bit / 8 >= BATCH_HEAD_BYTES));
        ck_assert(!head || !batch_has_body(buf_slice(&b), &back));
        b.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    buf_fini(&b);
}
END_TEST

/* At a thousand batches a second they pass 32 bits in seven weeks. */
START_TEST(the_numbers_of_a_batch_have_64_bits)
{
    struct batch_header h = {.generation = 5ull << 32, .number = 9ull << 32, .synced_through = 8ull << 32};
    struct batch_header back;
    struct buf b = {0};
    batch_begin(&b);
    batch_finish(&b, &h, 1);
    ck_assert(batch_decode(buf_slice(&b), 1, h.generation, &back));
    ck_assert_uint_eq(back.number, h.number);
    ck_assert_uint_eq(back.synced_through, h.synced_through);
    buf_fini(&b);
}
END_TEST

START_TEST(a_batch_header_that_cannot_be_is_none_though_its_checksum_is_right)
{
    static const struct {
        size_t at; /* 12: length; 32: synced through */
        uint32_t value;
        bool good;
    } cases[] = {
        {12, BATCH_HEAD_BYTES + 8, true},  {12, 0, false}, {12, BATCH_HEAD_BYTES - 8, false},
        {12, BATCH_HEAD_BYTES + 4, false}, {32, 8, true},  {32, 9, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct batch_header back;
        struct buf b = {0};
        batch_begin(&b);
        record_put_vote(&b, 1, 2, 3);
        batch_finish(&b, &(struct batch_header){.generation = 5, .number = 9}, 1);
        buf_patch_u32(&b, cases[i].at, cases[i].value);
        buf_patch_u32(&b, 4, crc32c_more(1, slice_of(b.data + 8, BATCH_HEAD_BYTES - 8)));
        ck_assert_msg(batch_decode(buf_slice(&b), 1, 5, &back) == cases[i].good, "case %zu", i);
        buf_fini(&b);
    }
}
END_TEST

START_TEST(a_batch_is_found_behind_damaged_ones_up_to_the_last_byte)
{
    struct batch_header back;
    struct buf b = {0};
    struct buf image = {0};
    batch_begin(&b);
    batch_finish(&b, &(struct batch_header){.generation = 5, .number = 9}, 1);
    buf_put(&image, buf_slice(&b));
    buf_put(&image, slice_of(b.data, 8));
    buf_put(&image, buf_slice(&b));
    uint64_t at = 0;
    ck_assert(batch_find(buf_slice(&image), &at, 1, 5, &back));
    ck_assert_uint_eq(at, 0);
    at = 8;
    ck_assert(!batch_find(slice_of(image.data, image.len - 1), &at, 1, 5, &back));
    ck_assert(batch_find(buf_slice(&image), &at, 1, 5, &back));
    ck_assert_uint_eq(at, image.len - BATCH_HEAD_BYTES);
    ck_assert_uint_eq(back.number, 9);
    buf_fini(&image);
    buf_fini(&b);
}
END_TEST

START_TEST(records_of_every_length_return_as_they_went)
{
    static const uint8_t bytes[40] = "forty bytes at most, the last ones zero";
    for (size_t len = 0; len <= sizeof bytes; len++) {
        struct entry e = {.term = 1ull << 40, .type = ENTRY_CHANGE, .data = slice_of(bytes, len)};
        struct buf b = {0};
        record_put_entry(&b, 3, UINT64_MAX, &e);
        ck_assert_uint_eq(b.len, record_bytes(RECORD_ENTRY, len));
        record_put_note(&b, 7, e.data);
        ck_assert_uint_eq(b.len, record_bytes(RECORD_ENTRY, len) + record_bytes(RECORD_NOTE, len));
        record_put_commit(&b, 5, 6);
        struct reader r = reader_of(buf_slice(&b));
        struct record back;
        ck_assert_int_eq(record_decode(&r, &back), DKV_OK);
        ck_assert(back.kind == RECORD_ENTRY && back.group == 3 && back.index == UINT64_MAX);
        ck_assert(back.entry.term == e.term && back.entry.type == e.type &&
                  slice_eq(back.entry.data, e.data));
        ck_assert_int_eq(record_decode(&r, &back), DKV_OK);
        ck_assert(back.kind == RECORD_NOTE && back.group == 7 && slice_eq(back.value, e.data));
        ck_assert_int_eq(record_decode(&r, &back), DKV_OK);
        ck_assert(back.kind == RECORD_COMMIT && back.group == 5 && back.index == 6);
        ck_assert(reader_done(&r));
        buf_fini(&b);
    }
}
END_TEST

START_TEST(marks_replicas_and_floors_return_as_they_went)
{
    for (unsigned anew = 0; anew < 2; anew++) {
        struct journal_mark mark = {.index = 1ull << 50, .term = 9, .anew = anew == 1};
        struct buf b = {0};
        record_put_mark(&b, 4096, &mark);
        record_put_replica(&b, 2, UINT64_MAX, anew == 1);
        record_put_floor(&b, 77);
        ck_assert_uint_eq(b.len, record_bytes(RECORD_MARK, 0) + record_bytes(RECORD_REPLICA, 0) +
                                     record_bytes(RECORD_FLOOR, 0));
        struct reader r = reader_of(buf_slice(&b));
        struct record back;
        ck_assert_int_eq(record_decode(&r, &back), DKV_OK);
        ck_assert(back.kind == RECORD_MARK && back.group == 4096 && back.index == mark.index);
        ck_assert(back.term == 9 && back.anew == (anew == 1));
        ck_assert_int_eq(record_decode(&r, &back), DKV_OK);
        ck_assert(back.kind == RECORD_REPLICA && back.group == 2 && back.replica == UINT64_MAX);
        ck_assert(back.anew == (anew == 1));
        ck_assert_int_eq(record_decode(&r, &back), DKV_OK);
        ck_assert(back.kind == RECORD_FLOOR && back.floor == 77);
        ck_assert(reader_done(&r));
        buf_fini(&b);
    }
}
END_TEST

START_TEST(a_packed_batch_returns_as_it_went_and_no_flip_passes)
{
    struct segment_owner owner = {.cluster = 1, .node = 2, .incarnation = "three"};
    struct batch_header h = {.generation = 5, .number = 9, .synced_through = 8, .flags = BATCH_PACKED};
    struct batch_header back;
    struct buf raw = {0};
    struct buf b = {0};
    struct buf room = {0};
    struct slice records;
    batch_begin(&raw);
    for (uint64_t i = 0; i < 300; i++) {
        record_put_vote(&raw, (uint32_t)i, i, i % 3);
    }
    ck_assert(batch_pack(NULL, &raw, &b));
    ck_assert_uint_lt(b.len, raw.len);
    batch_finish(&b, &h, segment_seed(&owner));
    ck_assert(batch_decode(buf_slice(&b), segment_seed(&owner), 5, &back));
    ck_assert_int_eq(batch_records(buf_slice(&b), &back, &room, &records), DKV_OK);
    ck_assert(slice_eq(records, slice_of(raw.data + BATCH_HEAD_BYTES, raw.len - BATCH_HEAD_BYTES)));
    for (size_t bit = 8 * BATCH_HEAD_BYTES; bit < 8 * b.len; bit++) {
        b.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        ck_assert(!batch_has_body(buf_slice(&b), &back));
        b.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    buf_fini(&raw);
    buf_fini(&b);
    buf_fini(&room);
}
END_TEST

START_TEST(what_is_packed_and_makes_no_sense_is_refused_and_reserves_nothing)
{
    static const struct {
        const char *what;
        uint8_t body[16];
        size_t len;
    } cases[] = {
        {"nothing", {0}, 0},
        {"half a length", {8}, 4},
        {"no records", {0, 0, 0, 0, 1, 0, 0, 0, 0x00}, 16},
        {"more than a batch holds", {0xff, 0xff, 0xff, 0xff, 8, 0, 0, 0, 0x80}, 16},
        {"16 MiB, of which the header takes some", {0, 0, 0, 1, 8, 0, 0, 0, 0x80}, 16},
        {"longer than the body", {8, 0, 0, 0, 9, 0, 0, 0, 0x80}, 16},
        {"a whole step of padding", {8, 0, 0, 0, 0, 0, 0, 0}, 16},
        {"other than it says", {9, 0, 0, 0, 8, 0, 0, 0, 0x70, 1, 2, 3, 4, 5, 6, 7}, 16},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t bytes[BATCH_HEAD_BYTES + 16] = {0};
        struct batch_header h = {.length = (uint32_t)(BATCH_HEAD_BYTES + cases[i].len)};
        struct buf room = {0};
        struct slice records;
        h.flags = BATCH_PACKED;
        memcpy(bytes + BATCH_HEAD_BYTES, cases[i].body, cases[i].len);
        dkv_err err = batch_records(slice_of(bytes, h.length), &h, &room, &records);
        ck_assert_msg(err == DKV_CORRUPT, "%s: %s", cases[i].what, err_text(err));
        ck_assert_uint_eq(room.len, 0);
        ck_assert_uint_lt(room.cap, 4096);
        buf_fini(&room);
    }
}
END_TEST

START_TEST(bytes_that_are_no_record_are_refused)
{
    static const struct {
        const char *what;
        uint8_t bytes[48];
        size_t len;
        dkv_err err;
    } cases[] = {
        {"kind 0", {0}, 48, DKV_UNSUPPORTED},
        {"kind 3, once a cut", {3}, 48, DKV_UNSUPPORTED},
        {"kind 9", {9}, 48, DKV_UNSUPPORTED},
        {"kind 255", {255}, 48, DKV_UNSUPPORTED},
        {"entry of type 0", {RECORD_ENTRY}, 48, DKV_UNSUPPORTED},
        {"entry of type 4", {RECORD_ENTRY, 4}, 48, DKV_UNSUPPORTED},
        {"mark with a flag of later", {RECORD_MARK, 2}, 48, DKV_UNSUPPORTED},
        {"replica with a flag of later", {RECORD_REPLICA, 3}, 48, DKV_UNSUPPORTED},
        {"half a head", {RECORD_VOTE}, 4, DKV_CORRUPT},
        {"vote cut", {RECORD_VOTE}, 23, DKV_CORRUPT},
        {"commit cut", {RECORD_COMMIT}, 8, DKV_CORRUPT},
        {"mark cut", {RECORD_MARK}, 23, DKV_CORRUPT},
        {"replica cut", {RECORD_REPLICA}, 15, DKV_CORRUPT},
        {"floor cut", {RECORD_FLOOR}, 15, DKV_CORRUPT},
        {"entry longer than all", {RECORD_ENTRY, 1, [24] = 255, 255, 255, 255}, 48, DKV_CORRUPT},
        {"entry longer than the rest", {RECORD_ENTRY, 1, [24] = 21}, 48, DKV_CORRUPT},
        {"entry without its padding", {RECORD_ENTRY, 1, [24] = 1}, 29, DKV_CORRUPT},
        {"note over its limit", {RECORD_NOTE, [8] = 1, 4}, 48, DKV_CORRUPT},
        {"whole entry", {RECORD_ENTRY, 1, [24] = 20}, 48, DKV_OK},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct reader r = reader_of(slice_of(cases[i].bytes, cases[i].len));
        struct record out;
        dkv_err err = record_decode(&r, &out);
        ck_assert_msg(err == cases[i].err, "%s: %s", cases[i].what, err_text(err));
    }
}
END_TEST

Suite *format_suite(void)
{
    Suite *s = suite_create("format");
    TCase *t = tcase_create("format");
    tcase_add_test(t, only_names_of_segments_are_names_of_segments);
    tcase_add_test(t, a_segment_header_returns_as_it_went_and_no_flip_passes);
    tcase_add_test(t, owners_differ_in_cluster_node_or_incarnation);
    tcase_add_test(t, a_batch_is_of_one_owner_and_one_segment_and_no_flip_passes);
    tcase_add_test(t, the_numbers_of_a_batch_have_64_bits);
    tcase_add_test(t, a_batch_header_that_cannot_be_is_none_though_its_checksum_is_right);
    tcase_add_test(t, a_batch_is_found_behind_damaged_ones_up_to_the_last_byte);
    tcase_add_test(t, records_of_every_length_return_as_they_went);
    tcase_add_test(t, marks_replicas_and_floors_return_as_they_went);
    tcase_add_test(t, a_packed_batch_returns_as_it_went_and_no_flip_passes);
    tcase_add_test(t, what_is_packed_and_makes_no_sense_is_refused_and_reserves_nothing);
    tcase_add_test(t, bytes_that_are_no_record_are_refused);
    suite_add_tcase(s, t);
    return s;
}
