/* test_snapfile.c - a snapshot file is there whole or not at all, whatever fails and wherever a crash comes.
 */
#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "lib/asserts.h"
#include "lib/memdisk.h"
#include "wal/snapfile.h"

#include <stdlib.h>

Suite *snapfile_suite(void);

#define CONTENT_BYTES 700000u /* more than two pieces of a read */
#define APPENDS       7u

static uint8_t content[2][CONTENT_BYTES];
static const struct snapfile_id some_id = {.group = 3, .index = 17, .term = 4};

static void setup(void)
{
    for (size_t i = 0; i < CONTENT_BYTES; i++) {
        content[0][i] = (uint8_t)(1 + i % 251);
        content[1][i] = (uint8_t)(1 + i % 241);
    }
}

/* In steps; stops at the first error or after so many. */
static dkv_err write_steps(struct snapfile *f, struct disk *disk, const uint8_t *bytes, unsigned steps)
{
    dkv_err err = steps == 0 ? DKV_OK : snapfile_create(f, disk, &some_id, "taken");
    for (unsigned i = 1; err == DKV_OK && i < steps && i <= APPENDS; i++) {
        size_t n = CONTENT_BYTES / APPENDS;
        err = snapfile_append(f, slice_of(bytes + (i - 1) * n, n));
    }
    if (err == DKV_OK && steps > APPENDS + 1) {
        err = snapfile_publish(f);
    }
    return err;
}
#define STEPS (APPENDS + 2)

static dkv_err write_whole(struct disk *disk, const uint8_t *bytes)
{
    struct snapfile f = {0};
    dkv_err err = write_steps(&f, disk, bytes, STEPS);
    snapfile_abandon(&f);
    return err;
}

static dkv_err collect(void *ctx, struct slice bytes)
{
    buf_put(ctx, bytes);
    return buf_ok(ctx) ? DKV_OK : DKV_NO_MEMORY;
}

static bool holds(struct disk *disk, const uint8_t *bytes)
{
    struct buf got = {0};
    dkv_err err = snapfile_read(disk, &some_id, collect, &got);
    bool same = err == DKV_OK && slice_eq(buf_slice(&got), slice_of(bytes, CONTENT_BYTES));
    ck_assert(err == DKV_OK || err == DKV_NOT_FOUND);
    ck_assert(err != DKV_OK || got.len == CONTENT_BYTES);
    buf_fini(&got);
    return same;
}

static size_t count_listed(struct disk *disk)
{
    struct snapfile_id *ids = NULL;
    size_t n = 0;
    ck_assert_int_eq(snapfile_list(disk, &ids, &n), DKV_OK);
    ck_assert(n == 0 || (ids[0].group == some_id.group && ids[0].index == some_id.index));
    mem_free(ids);
    return n;
}

static bool has_files(struct memdisk *d, size_t n)
{
    struct buf names = {0};
    ck_assert_int_eq(memdisk_disk(d)->ops->list(memdisk_disk(d), &names), DKV_OK);
    for (size_t i = 0; i < names.len; i++) {
        n -= names.data[i] == '\0';
    }
    buf_fini(&names);
    return n == 0;
}

START_TEST(a_name_says_group_index_and_term_and_nothing_else_is_one)
{
    static const struct {
        const char *name;
        struct snapfile_id id;
    } good[] = {
        {"0000-00000000000000000001-00000000000000000002.snap", {0, 1, 2}},
        {"4096-18446744073709551615-18446744073709551615.snap", {SHARDS_MAX, UINT64_MAX, UINT64_MAX}},
        {"0003-00000000000000000017-00000000000000000004.snap", {3, 17, 4}},
    };
    static const char *const bad[] = {
        "",
        "0",
        "x",
        "00000000000000000001.seg",
        "4097-00000000000000000001-00000000000000000002.snap",
        "003-00000000000000000017-00000000000000000004.snap",
        "0003-0000000000000000017-00000000000000000004.snap",
        "0003-18446744073709551616-00000000000000000004.snap",
        "0003-00000000000000000017-00000000000000000004.snap ",
        "0003-00000000000000000017-00000000000000000004.sna",
        "0003_00000000000000000017-00000000000000000004.snap",
        "0003-00000000000000000017-+0000000000000000004.snap",
        "0003-00000000000000000017-00000000000000000004.snap.taken.part",
    };
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        char name[SNAPFILE_NAME_BYTES];
        struct snapfile_id id;
        snapfile_name(&good[i].id, name);
        ck_assert_str_eq(name, good[i].name);
        ck_assert(snapfile_parse_name(name, &id));
        ck_assert_uint_eq(id.group, good[i].id.group);
        ck_assert_uint_eq(id.index, good[i].id.index);
        ck_assert_uint_eq(id.term, good[i].id.term);
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        struct snapfile_id id;
        ck_assert_msg(!snapfile_parse_name(bad[i], &id), "%s", bad[i]);
    }
}
END_TEST

START_TEST(what_was_appended_is_read_back_and_its_length_and_hash_are_known)
{
    struct memdisk *d = memdisk_new();
    struct disk *disk = memdisk_disk(d);
    struct snapfile f = {0};
    ck_assert(!holds(disk, content[0]));
    ck_assert_int_eq(write_steps(&f, disk, content[0], STEPS - 1), DKV_OK);
    ck_assert_uint_eq(f.bytes, CONTENT_BYTES);
    ck_assert_uint_eq(f.hash, hash64(slice_of(content[0], CONTENT_BYTES)));
    ck_assert(!holds(disk, content[0])); /* not before it is published */
    ck_assert_int_eq(snapfile_publish(&f), DKV_OK);
    ck_assert_uint_eq(f.bytes, CONTENT_BYTES);
    snapfile_abandon(&f);
    ck_assert(holds(disk, content[0]));
    ck_assert(has_files(d, 1));
    ck_assert_int_eq(snapfile_remove(disk, &some_id), DKV_OK);
    ck_assert_int_eq(snapfile_remove(disk, &some_id), DKV_NOT_FOUND);
    ck_assert(has_files(d, 0));
    memdisk_free(d);
}
END_TEST

START_TEST(an_abandoned_file_is_gone_and_one_of_the_same_id_by_another_writer_is_not)
{
    struct memdisk *d = memdisk_new();
    struct disk *disk = memdisk_disk(d);
    struct snapfile taken = {0};
    struct snapfile received = {0};
    snapfile_abandon(&taken); /* none */
    ck_assert_int_eq(snapfile_create(&taken, disk, &some_id, "taken"), DKV_OK);
    ck_assert_int_eq(snapfile_create(&received, disk, &some_id, "received"), DKV_OK);
    ck_assert_int_eq(snapfile_append(&received, slice_of(content[1], CONTENT_BYTES)), DKV_OK);
    ck_assert_int_eq(snapfile_append(&taken, slice_of(content[0], 10)), DKV_OK);
    snapfile_abandon(&taken);
    ck_assert(has_files(d, 1));
    ck_assert_int_eq(snapfile_publish(&received), DKV_OK);
    ck_assert(holds(disk, content[1]));
    memdisk_free(d);
}
END_TEST

/* The disk as a crash after that many steps of the second of two writers of the same id leaves it. */
static struct memdisk *crash_after(unsigned steps, uint64_t seed)
{
    struct memdisk *d = memdisk_new();
    struct snapfile f = {0};
    ck_assert_int_eq(write_whole(memdisk_disk(d), content[0]), DKV_OK);
    ck_assert_int_eq(write_steps(&f, memdisk_disk(d), content[1], steps), DKV_OK);
    struct memdisk *left = memdisk_clone(d);
    ck_assert_ptr_nonnull(left);
    memdisk_crash(left, seed);
    snapfile_abandon(&f);
    memdisk_free(d);
    return left;
}

START_TEST(after_a_crash_at_any_step_the_old_or_the_new_file_is_there_whole_and_nothing_else)
{
    for (unsigned steps = 0; steps <= STEPS; steps++) {
        for (uint64_t seed = 0; seed < 10; seed++) {
            struct memdisk *d = crash_after(steps, seed);
            ck_assert_uint_eq(count_listed(memdisk_disk(d)), 1);
            ck_assert(holds(memdisk_disk(d), content[steps == STEPS]));
            snapfile_sweep(memdisk_disk(d));
            ck_assert(has_files(d, 1));
            memdisk_free(d);
        }
    }
}
END_TEST

START_TEST(whatever_call_fails_the_old_or_the_new_file_is_there_and_nothing_else)
{
    static const dkv_err errors[] = {DKV_IO, DKV_NO_SPACE};
    for (unsigned n = 0; n <= STEPS; n++) {
        for (int e = 0; e < 2; e++) {
            struct memdisk *d = memdisk_new();
            ck_assert_int_eq(write_whole(memdisk_disk(d), content[0]), DKV_OK);
            memdisk_fail_call(d, n, errors[e]);
            ck_assert_int_eq(write_whole(memdisk_disk(d), content[1]), n < STEPS ? errors[e] : DKV_OK);
            ck_assert(holds(memdisk_disk(d), content[n == STEPS]));
            ck_assert(has_files(d, 1));
            memdisk_free(d);
        }
    }
}
END_TEST

START_TEST(a_full_disk_is_told_and_given_its_room_back)
{
    struct memdisk *d = memdisk_new();
    memdisk_limit(d, CONTENT_BYTES * 3 / 2);
    ck_assert_int_eq(write_whole(memdisk_disk(d), content[0]), DKV_OK);
    ck_assert_int_eq(write_whole(memdisk_disk(d), content[1]), DKV_NO_SPACE);
    ck_assert(holds(memdisk_disk(d), content[0]));
    ck_assert_int_eq(snapfile_remove(memdisk_disk(d), &some_id), DKV_OK);
    ck_assert_int_eq(write_whole(memdisk_disk(d), content[1]), DKV_OK);
    memdisk_free(d);
}
END_TEST

static dkv_err stop_at_second(void *ctx, struct slice bytes)
{
    (void)bytes;
    unsigned *n = ctx;
    (*n)++;
    return *n == 2 ? DKV_CORRUPT : DKV_OK;
}

START_TEST(a_read_ends_with_the_error_of_the_disk_or_of_the_visitor)
{
    struct memdisk *d = memdisk_new();
    unsigned visits = 0;
    ck_assert_int_eq(write_whole(memdisk_disk(d), content[0]), DKV_OK);
    ck_assert_int_eq(snapfile_read(memdisk_disk(d), &some_id, stop_at_second, &visits), DKV_CORRUPT);
    ck_assert_uint_eq(visits, 2);
    memdisk_fail_reads(d, DKV_IO);
    visits = 0;
    ck_assert_int_eq(snapfile_read(memdisk_disk(d), &some_id, stop_at_second, &visits), DKV_IO);
    ck_assert_uint_eq(visits, 0);
    memdisk_free(d);
}
END_TEST

START_TEST(a_list_has_the_published_files_alone_and_a_sweep_leaves_strangers)
{
    static const char *const strangers[] = {
        "notes.txt",
        "x.part",
        "0003-00000000000000000017-00000000000000000004.snap.part",
        "0003-00000000000000000017-00000000000000000004.snap.UP.part",
        "0003-00000000000000000017-00000000000000000004.snap.sixteenletterspp.part",
    };
    struct memdisk *d = memdisk_new();
    for (size_t i = 0; i < 5; i++) {
        memdisk_put(d, strangers[i], slice_str("x"));
    }
    memdisk_put(d, "0003-00000000000000000017-00000000000000000004.snap.x.part", slice_str("x"));
    ck_assert_uint_eq(count_listed(memdisk_disk(d)), 0);
    ck_assert(has_files(d, 6));
    snapfile_sweep(memdisk_disk(d));
    ck_assert(has_files(d, 5));
    for (uint32_t i = 0; i < 40; i++) {
        char name[SNAPFILE_NAME_BYTES];
        snapfile_name(&(struct snapfile_id){.group = 3, .index = 17, .term = i}, name);
        memdisk_put(d, name, slice_str("x"));
    }
    ck_assert_uint_eq(count_listed(memdisk_disk(d)), 40);
    snapfile_sweep(memdisk_disk(d));
    ck_assert(has_files(d, 45));
    memdisk_free(d);
}
END_TEST

START_TEST(a_list_begins_with_the_newest)
{
    struct memdisk *d = memdisk_new();
    struct snapfile_id *ids = NULL;
    size_t n = 0;
    for (uint32_t i = 0; i < 7; i++) {
        char name[SNAPFILE_NAME_BYTES];
        snapfile_name(&(struct snapfile_id){.group = i % 2, .index = 1 + i * 3 % 7, .term = 1}, name);
        memdisk_put(d, name, slice_str("x"));
    }
    ck_assert_int_eq(snapfile_list(memdisk_disk(d), &ids, &n), DKV_OK);
    ck_assert_uint_eq(n, 7);
    for (size_t i = 0; i < n; i++) {
        ck_assert_uint_eq(ids[i].index, 7 - i);
    }
    mem_free(ids);
    memdisk_free(d);
}
END_TEST

START_TEST(a_leftover_that_cannot_be_removed_does_not_end_the_sweep)
{
    struct memdisk *d = memdisk_new();
    memdisk_put(d, "0003-00000000000000000017-00000000000000000004.snap.taken.part", slice_str("x"));
    memdisk_put(d, "0003-00000000000000000018-00000000000000000004.snap.taken.part", slice_str("x"));
    memdisk_fail_call(d, 0, DKV_IO);
    snapfile_sweep(memdisk_disk(d));
    ck_assert(has_files(d, 1));
    memdisk_free(d);
}
END_TEST

START_TEST(every_failed_allocation_is_told)
{
    struct memdisk *d = memdisk_new();
    struct disk *disk = memdisk_disk(d);
    struct snapfile f = {0};
    dkv_err err = DKV_OK;
    for (int n = 0; n < 2; n++) { /* the file and the handle */
        mem_fail_after(n);
        err = snapfile_create(&f, disk, &some_id, "taken");
        mem_fail_after(-1);
        ck_assert_int_eq(err, DKV_NO_MEMORY);
        ck_assert_ptr_null(f.file);
        ck_assert(has_files(d, 0));
    }
    ck_assert_int_eq(write_whole(disk, content[0]), DKV_OK);
    for (int n = 0; n < 3; n++) { /* list: the names, the array; read: the handle, the piece */
        struct snapfile_id *ids = NULL;
        struct buf got = {0};
        size_t listed = 0;
        mem_fail_after(n);
        err = snapfile_list(disk, &ids, &listed);
        mem_fail_after(-1);
        ck_assert_int_eq(err, n < 2 ? DKV_NO_MEMORY : DKV_OK);
        mem_free(ids);
        mem_fail_after(n);
        err = snapfile_read(disk, &some_id, collect, &got);
        mem_fail_after(-1);
        ck_assert_int_eq(err, DKV_NO_MEMORY);
        buf_fini(&got);
    }
    memdisk_free(d);
}
END_TEST

Suite *snapfile_suite(void)
{
    Suite *s = suite_create("snapfile");
    TCase *t = tcase_create("snapfile");
    tcase_add_checked_fixture(t, setup, NULL);
    tcase_add_test(t, a_name_says_group_index_and_term_and_nothing_else_is_one);
    tcase_add_test(t, what_was_appended_is_read_back_and_its_length_and_hash_are_known);
    tcase_add_test(t, an_abandoned_file_is_gone_and_one_of_the_same_id_by_another_writer_is_not);
    tcase_add_test(t, after_a_crash_at_any_step_the_old_or_the_new_file_is_there_whole_and_nothing_else);
    tcase_add_test(t, whatever_call_fails_the_old_or_the_new_file_is_there_and_nothing_else);
    tcase_add_test(t, a_full_disk_is_told_and_given_its_room_back);
    tcase_add_test(t, a_read_ends_with_the_error_of_the_disk_or_of_the_visitor);
    tcase_add_test(t, a_list_has_the_published_files_alone_and_a_sweep_leaves_strangers);
    tcase_add_test(t, every_failed_allocation_is_told);
    tcase_add_test(t, a_list_begins_with_the_newest);
    tcase_add_test(t, a_leftover_that_cannot_be_removed_does_not_end_the_sweep);
    suite_add_tcase(s, t);
    return s;
}
