/* test_crafted.c - segments whose checksums are all right, and which no journal has written. */
#include "lib/asserts.h"
#include "unit/wal/rig.h"
#include "wal/batch.h"
#include "wal/record.h"
#include "wal/segment.h"

Suite *crafted_suite(void);

#define SMALL SEGMENT_BYTES_LEAST

static struct rig rig;

static void setup(void)
{
    rig_init(&rig, SMALL);
}

static void teardown(void)
{
    rig_fini(&rig);
}

static struct segment_owner owner(void)
{
    struct segment_owner o = {.cluster = rig.config.cluster, .node = rig.config.node};
    memcpy(o.incarnation, rig.config.incarnation, INCARNATION_BYTES);
    return o;
}

static void put_head(struct buf *image, uint64_t bytes)
{
    struct segment_header h = {.version = SEGMENT_VERSION, .owner = owner(), .bytes = bytes};
    h.generation = 1;
    h.floor = 1;
    segment_encode(&h, image);
}

/* A batch of that length with good checksums: entries of group 0 from first on, 32 bytes each. */
static void put_batch(struct buf *image, uint64_t number, uint64_t first, size_t length)
{
    struct segment_owner o = owner();
    struct batch_header h = {.generation = 1, .number = number, .synced_through = number - 1};
    struct entry e = {.term = 1, .type = ENTRY_BARRIER};
    struct buf b = {0};
    batch_begin(&b);
    for (uint64_t i = first; b.len < length; i++) {
        record_put_entry(&b, 0, i, &e);
    }
    ck_assert_uint_eq(b.len, length);
    batch_finish(&b, &h, segment_seed(&o));
    buf_put(image, buf_slice(&b));
    buf_fini(&b);
}

/* What a start says of that one segment. */
static dkv_err open_with(struct buf *image, size_t bytes)
{
    while (image->len < bytes) {
        buf_put_u8(image, 0);
    }
    memdisk_put(rig.disk, rig_segment(1), buf_slice(image));
    buf_fini(image);
    return rig_open(&rig);
}

static void check_refused(dkv_err err, const char *why)
{
    ck_assert_int_eq(err, DKV_CORRUPT);
    ck_assert_msg(strstr((const char *)rig.why.data, why) != NULL, "%s", (const char *)rig.why.data);
}

START_TEST(a_segment_filled_to_where_its_seal_must_fit_is_read)
{
    struct buf image = {0};
    put_head(&image, SMALL);
    put_batch(&image, 1, 1, SMALL - SEGMENT_HEAD_BYTES - BATCH_HEAD_BYTES - 16 - 16);
    ck_assert_int_eq(open_with(&image, SMALL), DKV_OK);
    ck_assert_uint_eq(rig.seen_last[0], (SMALL - SEGMENT_HEAD_BYTES - 2 * BATCH_HEAD_BYTES - 32) / 32);
}
END_TEST

/* A journal that went on behind it would write its seal past the end of the file. */
START_TEST(a_batch_that_leaves_no_room_for_a_seal_is_refused)
{
    struct buf image = {0};
    put_head(&image, SMALL);
    put_batch(&image, 1, 1, SMALL - SEGMENT_HEAD_BYTES - BATCH_HEAD_BYTES + 32);
    check_refused(open_with(&image, SMALL),
                  "1.seg: offset 64: the batch is whole, and leaves no room for a seal");
}
END_TEST

START_TEST(a_file_smaller_than_any_segment_is_refused_whatever_its_header_says)
{
    for (size_t bytes = SEGMENT_HEAD_BYTES; bytes < SMALL; bytes += 8) {
        struct buf image = {0};
        put_head(&image, bytes);
        check_refused(open_with(&image, bytes), "the file is smaller than any segment");
    }
}
END_TEST

static dkv_err refuse_the_third(void *ctx, uint32_t group, uint64_t index, const struct entry *entry)
{
    (void)ctx;
    (void)group;
    (void)entry;
    return index == 3 ? DKV_CORRUPT : DKV_OK;
}

START_TEST(records_that_their_reader_finds_contradictory_are_refused_with_their_place)
{
    struct buf image = {0};
    put_head(&image, SMALL);
    put_batch(&image, 1, 1, BATCH_HEAD_BYTES + 2 * 32);
    put_batch(&image, 2, 3, BATCH_HEAD_BYTES + 32);
    struct journal_replay replay = {.entry = refuse_the_third};
    buf_reset(&rig.why);
    while (image.len < SMALL) {
        buf_put_u8(&image, 0);
    }
    memdisk_put(rig.disk, rig_segment(1), buf_slice(&image));
    buf_fini(&image);
    dkv_err err = journal_open(&rig.config, &replay, &rig.journal, &rig.why);
    buf_put_u8(&rig.why, '\0');
    check_refused(err, "1.seg: offset 176: the batch is whole, its records contradict those before");
}
END_TEST

START_TEST(a_whole_batch_of_what_is_no_record_is_refused)
{
    static const struct {
        uint8_t body[16];
        uint32_t flags;
        dkv_err err;
        const char *why;
    } cases[] = {
        {{RECORD_COMMIT, [4] = 0x01, 0x10, [8] = 1}, 0, DKV_CORRUPT, "make no sense"}, /* SHARDS_MAX + 1 */
        {{RECORD_VOTE}, 0, DKV_CORRUPT, "make no sense"},                              /* cut */
        {{9}, 0, DKV_UNSUPPORTED, "record of kind 9"},
        {{0}, BATCH_PACKED, DKV_CORRUPT, "cannot be unpacked"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct segment_owner o = owner();
        struct batch_header h = {.generation = 1, .number = 1, .flags = cases[i].flags};
        struct buf image = {0};
        struct buf b = {0};
        put_head(&image, SMALL);
        batch_begin(&b);
        buf_put(&b, slice_of(cases[i].body, sizeof cases[i].body));
        batch_finish(&b, &h, segment_seed(&o));
        buf_put(&image, buf_slice(&b));
        buf_fini(&b);
        ck_assert_msg(open_with(&image, SMALL) == cases[i].err, "case %zu", i);
        ck_assert_msg(strstr((const char *)rig.why.data, cases[i].why) != NULL, "case %zu", i);
    }
}
END_TEST

START_TEST(a_batch_that_is_left_out_is_missed_also_the_first)
{
    for (uint64_t missing = 1; missing <= 2; missing++) {
        struct buf image = {0};
        put_head(&image, SMALL);
        put_batch(&image, missing == 1 ? 2 : 1, 1, BATCH_HEAD_BYTES + 32);
        put_batch(&image, 3, 2, BATCH_HEAD_BYTES + 32);
        check_refused(open_with(&image, SMALL), "a later one says that it was durable");
    }
}
END_TEST

/* A segment with a batch or without; the number of the batch is ten times its generation. */
static void put_segment(uint64_t generation, uint64_t header_floor, uint64_t floor_record)
{
    struct segment_owner o = owner();
    struct segment_header h = {.version = SEGMENT_VERSION, .owner = o, .generation = generation};
    struct batch_header bh = {.generation = generation, .number = 10 * generation};
    struct buf image = {0};
    struct buf b = {0};
    h.bytes = SMALL;
    h.floor = header_floor;
    segment_encode(&h, &image);
    if (floor_record != 0) {
        batch_begin(&b);
        record_put_floor(&b, floor_record);
        batch_finish(&b, &bh, segment_seed(&o));
        buf_put(&image, buf_slice(&b));
    }
    while (image.len < SMALL) {
        buf_put_u8(&image, 0);
    }
    memdisk_put(rig.disk, rig_segment(generation), buf_slice(&image));
    buf_fini(&b);
    buf_fini(&image);
}

START_TEST(a_journal_may_begin_where_a_floor_says_and_nowhere_else)
{
    static const struct {
        uint64_t header_floor;
        uint64_t floor_record; /* 0: no batch */
        const char *why;       /* NULL: it is read */
    } cases[] = {
        {4, 5, NULL},
        {1, 5, NULL},
        {1, 0, "1.seg: offset 0: the segment is missing"},
        {4, 0, "4.seg: offset 0: the segment is missing"},
        {4, 4, "4.seg: offset 0: the segment is missing"},
        {4, 6, "5.seg: offset 64: the batch is whole, its records contradict those before"},
        {5, 5, "5.seg: offset 0: the header says that the segment before it was not needed"},
        {9, 5, "5.seg: offset 0: the header says that the segment before it was not needed"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        put_segment(5, cases[i].header_floor, cases[i].floor_record);
        dkv_err err = rig_open(&rig);
        if (cases[i].why != NULL) {
            check_refused(err, cases[i].why);
            continue;
        }
        ck_assert_int_eq(err, DKV_OK);
        ck_assert_uint_eq(journal_durable(rig.journal), 50); /* and goes on from there */
        journal_abandon(rig.journal);
        rig.journal = NULL;
    }
}
END_TEST

START_TEST(a_batch_with_a_flag_of_later_stops_the_start)
{
    struct segment_owner o = owner();
    struct batch_header h = {.generation = 1, .number = 1, .flags = 4};
    struct buf image = {0};
    struct buf b = {0};
    put_head(&image, SMALL);
    batch_begin(&b);
    batch_finish(&b, &h, segment_seed(&o));
    buf_put(&image, buf_slice(&b));
    buf_fini(&b);
    ck_assert_int_eq(open_with(&image, SMALL), DKV_UNSUPPORTED);
    ck_assert_ptr_nonnull(strstr((const char *)rig.why.data, "1.seg: offset 64: "));
}
END_TEST

START_TEST(a_last_file_with_the_header_of_an_older_segment_was_being_made)
{
    put_segment(5, 4, 5);
    put_segment(2, 1, 2);
    memdisk_rename(rig.disk, rig_segment(2), "x");
    memdisk_rename(rig.disk, "x", "00000000000000000006.seg");
    ck_assert_int_eq(rig_open(&rig), DKV_OK);
    ck_assert_ptr_null(memdisk_get(rig.disk, rig_segment(6)).data);
    journal_abandon(rig.journal);
    rig.journal = NULL;
    put_segment(4, 3, 4);
    put_segment(5, 4, 5);
    memdisk_rename(rig.disk, rig_segment(5), "x"); /* but not with one that is newer than the first */
    memdisk_rename(rig.disk, "x", rig_segment(6));
    put_segment(5, 4, 5);
    ck_assert_int_eq(rig_open(&rig), DKV_CORRUPT);
}
END_TEST

START_TEST(the_segment_of_another_owner_is_not_removed_however_old_it_is)
{
    put_segment(5, 4, 5);
    rig.config.incarnation[0]++;
    put_segment(2, 1, 2);
    rig.config.incarnation[0]--;
    memdisk_rename(rig.disk, rig_segment(2), "x");
    memdisk_rename(rig.disk, "x", rig_segment(6));
    ck_assert_int_eq(rig_open(&rig), DKV_LOCKED);
    ck_assert_ptr_nonnull(memdisk_get(rig.disk, rig_segment(6)).data);
}
END_TEST

/* Else it would be removed, and the node would start without what it has promised. */
START_TEST(a_last_file_without_a_header_that_was_in_use_is_not_taken_for_half_made)
{
    static const struct {
        uint64_t first, last; /* generations */
        size_t zeroed;        /* bytes of the last */
    } cases[] = {{1, 1, SEGMENT_HEAD_BYTES}, {5, 5, SMALL}, {5, 6, SEGMENT_HEAD_BYTES}};
    for (uint64_t generation = cases[_i].first; generation <= cases[_i].last; generation++) {
        put_segment(generation, 1, generation);
    }
    memdisk_zero(rig.disk, rig_segment(cases[_i].last), 0, cases[_i].zeroed);
    check_refused(rig_open(&rig), "the segment's header is damaged");
    ck_assert_ptr_nonnull(memdisk_get(rig.disk, rig_segment(cases[_i].last)).data);
}
END_TEST

START_TEST(who_only_reads_leaves_a_half_made_segment_and_finds_no_journal_in_it)
{
    put_segment(1, 1, 0);
    memdisk_zero(rig.disk, rig_segment(1), 0, SMALL);
    ck_assert_int_eq(journal_read(rig.config.disk, &(struct journal_replay){0}, &rig.why), DKV_NOT_FOUND);
    ck_assert_ptr_nonnull(memdisk_get(rig.disk, rig_segment(1)).data);
}
END_TEST

Suite *crafted_suite(void)
{
    Suite *s = suite_create("crafted");
    TCase *t = tcase_create("crafted");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, a_segment_filled_to_where_its_seal_must_fit_is_read);
    tcase_add_test(t, a_batch_that_leaves_no_room_for_a_seal_is_refused);
    tcase_add_test(t, a_file_smaller_than_any_segment_is_refused_whatever_its_header_says);
    tcase_add_test(t, records_that_their_reader_finds_contradictory_are_refused_with_their_place);
    tcase_add_test(t, a_whole_batch_of_what_is_no_record_is_refused);
    tcase_add_test(t, a_batch_that_is_left_out_is_missed_also_the_first);
    tcase_add_test(t, a_journal_may_begin_where_a_floor_says_and_nowhere_else);
    tcase_add_test(t, a_batch_with_a_flag_of_later_stops_the_start);
    tcase_add_test(t, a_last_file_with_the_header_of_an_older_segment_was_being_made);
    tcase_add_test(t, the_segment_of_another_owner_is_not_removed_however_old_it_is);
    tcase_add_loop_test(t, a_last_file_without_a_header_that_was_in_use_is_not_taken_for_half_made, 0, 3);
    tcase_add_test(t, who_only_reads_leaves_a_half_made_segment_and_finds_no_journal_in_it);
    suite_add_tcase(s, t);
    return s;
}
