/* test_memdisk.c - the disk in memory keeps the contract of the seam, and forgets as a disk does. */
#include "base/buf.h"
#include "lib/asserts.h"
#include "lib/memdisk.h"

Suite *memdisk_suite(void);

struct told {
    struct disk_write write;
    struct disk_make make;
    unsigned times;
    dkv_err err;
};

static void on_write(struct disk_write *req, dkv_err err)
{
    struct told *t = CONTAINER(req, struct told, write);
    t->times++;
    t->err = err;
}

static void on_make(struct disk_make *req, dkv_err err)
{
    struct told *t = CONTAINER(req, struct told, make);
    t->times++;
    t->err = err;
}

#define FILE_BYTES  (8 * MEMDISK_SECTOR)
#define WRITE_BYTES (4 * MEMDISK_SECTOR)

static uint8_t ones[WRITE_BYTES];
static const uint8_t zeroes[WRITE_BYTES];

/* A disk with one file "f" of zeroes, and a write of ones pending in its middle. */
struct bench {
    struct memdisk *d;
    struct disk_file *file;
    struct told told;
};

static void bench_init(struct bench *b)
{
    memset(ones, 1, sizeof ones);
    *b = (struct bench){.d = memdisk_new()};
    struct disk *disk = memdisk_disk(b->d);
    b->told.make = (struct disk_make){.name = "f", .bytes = FILE_BYTES, .cb = on_make};
    disk->ops->make(disk, &b->told.make);
    ck_assert(memdisk_step(b->d));
    ck_assert_int_eq(disk->ops->open(disk, "f", &b->file), DKV_OK);
    b->told.times = 0;
    b->told.write = (struct disk_write){
        .offset = 2 * MEMDISK_SECTOR + 8, .data = slice_of(ones, sizeof ones), .cb = on_write};
    b->file->ops->write(b->file, &b->told.write);
}

static void bench_fini(struct bench *b)
{
    b->file->ops->close(b->file);
    memdisk_free(b->d);
}

static bool has_ones(const struct memdisk *d)
{
    struct slice s = memdisk_get(d, "f");
    return memcmp(s.data + 2 * MEMDISK_SECTOR + 8, ones, sizeof ones) == 0;
}

static bool has_zeroes(const struct memdisk *d)
{
    struct slice s = memdisk_get(d, "f");
    return memcmp(s.data + 2 * MEMDISK_SECTOR + 8, zeroes, sizeof zeroes) == 0;
}

START_TEST(a_write_is_pending_until_it_is_stepped)
{
    struct bench b;
    bench_init(&b);
    ck_assert_uint_eq(b.told.times, 0);
    ck_assert_uint_eq(memdisk_pending(b.d), 1);
    ck_assert(has_zeroes(b.d));
    ck_assert(memdisk_step(b.d));
    ck_assert_uint_eq(b.told.times, 1);
    ck_assert_int_eq(b.told.err, DKV_OK);
    ck_assert(has_ones(b.d));
    ck_assert(!memdisk_step(b.d));
    bench_fini(&b);
}
END_TEST

START_TEST(what_completed_survives_every_crash)
{
    for (uint64_t seed = 0; seed < 50; seed++) {
        struct bench b;
        bench_init(&b);
        ck_assert(memdisk_step(b.d));
        memdisk_crash(b.d, seed);
        ck_assert(has_ones(b.d));
        bench_fini(&b);
    }
}
END_TEST

START_TEST(what_was_pending_is_kept_lost_or_torn_by_seed)
{
    unsigned kept = 0;
    unsigned lost = 0;
    unsigned torn = 0;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct bench b;
        bench_init(&b);
        struct memdisk *copy = memdisk_clone(b.d);
        memdisk_crash(b.d, seed);
        memdisk_crash(copy, seed);
        ck_assert(slice_eq(memdisk_get(b.d, "f"), memdisk_get(copy, "f"))); /* the seed decides */
        ck_assert_uint_eq(b.told.times, 0);
        ck_assert_uint_eq(memdisk_pending(b.d), 0);
        kept += has_ones(b.d);
        lost += has_zeroes(b.d);
        torn += !has_ones(b.d) && !has_zeroes(b.d);
        memdisk_free(copy);
        bench_fini(&b);
    }
    ck_assert_uint_gt(kept, 10);
    ck_assert_uint_gt(lost, 10);
    ck_assert_uint_gt(torn, 10);
}
END_TEST

START_TEST(what_a_kill_left_visible_the_next_crash_may_take_and_a_write_makes_durable)
{
    unsigned taken = 0;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct bench b;
        bench_init(&b);
        memdisk_kill(b.d, seed);
        bool visible = has_ones(b.d);
        struct memdisk *again = memdisk_clone(b.d);
        memdisk_crash(b.d, seed);
        taken += visible && !has_ones(b.d);
        struct disk_file *file = NULL;
        ck_assert_int_eq(memdisk_disk(again)->ops->open(memdisk_disk(again), "f", &file), DKV_OK);
        file->ops->write(file, &b.told.write);
        ck_assert(memdisk_step(again));
        memdisk_crash(again, seed);
        ck_assert(has_ones(again));
        file->ops->close(file);
        memdisk_free(again);
        bench_fini(&b);
    }
    ck_assert_uint_gt(taken, 10);
}
END_TEST

START_TEST(a_failed_write_says_so_and_is_not_durable)
{
    bool lost = false;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct bench b;
        bench_init(&b);
        memdisk_fail_write(b.d, 0, DKV_IO);
        ck_assert(memdisk_step(b.d));
        ck_assert_int_eq(b.told.err, DKV_IO);
        memdisk_crash(b.d, seed);
        lost = lost || !has_ones(b.d);
        bench_fini(&b);
    }
    ck_assert(lost);
}
END_TEST

START_TEST(a_file_whose_making_was_cut_is_whole_short_or_not_there)
{
    unsigned whole = 0;
    unsigned cut = 0;
    unsigned absent = 0;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct memdisk *d = memdisk_new();
        struct told told = {.make = {.name = "f", .bytes = FILE_BYTES, .cb = on_make}};
        memdisk_disk(d)->ops->make(memdisk_disk(d), &told.make);
        memdisk_crash(d, seed);
        struct slice s = memdisk_get(d, "f");
        absent += s.data == NULL;
        whole += s.data != NULL && s.len == FILE_BYTES;
        cut += s.data != NULL && s.len < FILE_BYTES;
        ck_assert_uint_eq(told.times, 0);
        memdisk_free(d);
    }
    ck_assert_uint_gt(whole, 10);
    ck_assert_uint_gt(cut, 10);
    ck_assert_uint_gt(absent, 10);
}
END_TEST

/* A disk with an old file "s" of zeroes, and a created one "t" of ones that is to take its place. */
static void created_init(struct bench *b)
{
    memset(ones, 1, sizeof ones);
    *b = (struct bench){.d = memdisk_new()};
    struct disk *disk = memdisk_disk(b->d);
    memdisk_put(b->d, "s", slice_of(zeroes, sizeof zeroes));
    ck_assert_int_eq(disk->ops->create(disk, "t", &b->file), DKV_OK);
    ck_assert_int_eq(b->file->ops->append(b->file, slice_of(ones, 100)), DKV_OK);
    ck_assert_int_eq(b->file->ops->append(b->file, slice_of(ones, sizeof ones - 100)), DKV_OK);
}

static bool is_all(const struct memdisk *d, const char *name, const uint8_t bytes[WRITE_BYTES])
{
    return slice_eq(memdisk_get(d, name), slice_of(bytes, WRITE_BYTES));
}

START_TEST(a_created_file_is_whole_short_torn_or_not_there_after_a_crash)
{
    unsigned whole = 0;
    unsigned cut = 0;
    unsigned torn = 0;
    unsigned absent = 0;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct bench b;
        created_init(&b);
        memdisk_kill(b.d, seed);
        ck_assert(is_all(b.d, "t", ones)); /* the machine still has it */
        memdisk_crash(b.d, seed);
        struct slice s = memdisk_get(b.d, "t");
        absent += s.data == NULL;
        whole += is_all(b.d, "t", ones);
        cut += s.data != NULL && s.len < sizeof ones;
        torn += s.len == sizeof ones && !is_all(b.d, "t", ones);
        ck_assert(is_all(b.d, "s", zeroes));
        bench_fini(&b);
    }
    ck_assert_uint_gt(whole, 10);
    ck_assert_uint_gt(cut, 10);
    ck_assert_uint_gt(torn, 10);
    ck_assert_uint_gt(absent, 10);
}
END_TEST

START_TEST(a_published_file_takes_the_place_of_the_old_one_and_survives_every_crash)
{
    for (uint64_t seed = 0; seed < 50; seed++) {
        struct bench b;
        created_init(&b);
        struct disk_file *old = NULL;
        ck_assert_int_eq(memdisk_disk(b.d)->ops->open(memdisk_disk(b.d), "s", &old), DKV_OK);
        ck_assert_int_eq(b.file->ops->publish(b.file, "s"), DKV_OK);
        memdisk_crash(b.d, seed);
        ck_assert(is_all(b.d, "s", ones));
        ck_assert(memdisk_get(b.d, "t").data == NULL);
        uint8_t byte = 1;
        size_t got = 0;
        ck_assert_int_eq(old->ops->read(old, 0, &byte, 1, &got), DKV_OK); /* still open, still readable */
        ck_assert_uint_eq(byte, 0);
        old->ops->close(old);
        bench_fini(&b);
    }
}
END_TEST

START_TEST(creating_a_file_again_begins_it_anew)
{
    struct bench b;
    created_init(&b);
    struct disk_file *again = NULL;
    ck_assert_int_eq(memdisk_disk(b.d)->ops->create(memdisk_disk(b.d), "t", &again), DKV_OK);
    ck_assert_uint_eq(memdisk_get(b.d, "t").len, 0);
    uint64_t bytes = 0;
    ck_assert_int_eq(b.file->ops->size(b.file, &bytes), DKV_OK);
    ck_assert_uint_eq(bytes, sizeof ones);
    again->ops->close(again);
    bench_fini(&b);
}
END_TEST

START_TEST(a_removed_file_can_still_be_read_by_who_has_it_open)
{
    struct bench b;
    created_init(&b);
    ck_assert_int_eq(memdisk_disk(b.d)->ops->remove(memdisk_disk(b.d), "t"), DKV_OK);
    ck_assert(memdisk_get(b.d, "t").data == NULL);
    uint8_t back[sizeof ones];
    size_t got = 0;
    ck_assert_int_eq(b.file->ops->read(b.file, 0, back, sizeof back, &got), DKV_OK);
    ck_assert_uint_eq(got, sizeof ones);
    ck_assert_mem_eq(back, ones, sizeof ones);
    bench_fini(&b);
}
END_TEST

START_TEST(the_call_chosen_to_fail_fails_once_and_a_failed_publish_changes_no_name)
{
    for (unsigned n = 0; n < 4; n++) {
        struct memdisk *d = memdisk_new();
        struct disk *disk = memdisk_disk(d);
        struct disk_file *f = NULL;
        memdisk_put(d, "old", slice_str("x"));
        memdisk_fail_call(d, n, DKV_IO);
        ck_assert_int_eq(disk->ops->remove(disk, "old"), n == 0 ? DKV_IO : DKV_OK);
        dkv_err err = disk->ops->create(disk, "t", &f);
        ck_assert_int_eq(err, n == 1 ? DKV_IO : DKV_OK);
        if (err == DKV_OK) {
            ck_assert_int_eq(f->ops->append(f, slice_of(zeroes, 100)), n == 2 ? DKV_IO : DKV_OK);
            ck_assert_uint_eq(memdisk_get(d, "t").len, n == 2 ? 50 : 100);
            ck_assert_int_eq(f->ops->publish(f, "s"), n == 3 ? DKV_IO : DKV_OK);
            ck_assert((memdisk_get(d, "s").data == NULL) == (n == 3));
            f->ops->close(f);
        }
        memdisk_free(d);
    }
}
END_TEST

START_TEST(a_full_disk_takes_no_append_no_make_and_no_longer_file)
{
    struct bench b;
    created_init(&b);
    struct disk *disk = memdisk_disk(b.d);
    memdisk_limit(b.d, 2 * WRITE_BYTES + 10);
    struct disk_space space;
    ck_assert_int_eq(b.file->ops->append(b.file, slice_of(ones, 4)), DKV_OK);
    ck_assert_int_eq(disk->ops->space(disk, &space), DKV_OK);
    ck_assert_uint_eq(space.free, 6);
    ck_assert_uint_eq(space.total, 2 * WRITE_BYTES + 10);
    ck_assert_int_eq(b.file->ops->append(b.file, slice_of(ones, 6)), DKV_OK);
    ck_assert_int_eq(b.file->ops->append(b.file, slice_of(ones, 1)), DKV_NO_SPACE);
    ck_assert_int_eq(disk->ops->space(disk, &space), DKV_OK);
    ck_assert_uint_eq(space.free, 0);
    b.told.make = (struct disk_make){.name = "new", .bytes = 1, .cb = on_make};
    disk->ops->make(disk, &b.told.make);
    ck_assert(memdisk_step(b.d));
    ck_assert_int_eq(b.told.err, DKV_NO_SPACE);
    ck_assert(memdisk_get(b.d, "new").data == NULL);
    static const struct {
        uint64_t offset;
        dkv_err err;
    } writes[] = {{0, DKV_OK}, {1, DKV_NO_SPACE}};
    struct disk_file *old = NULL;
    ck_assert_int_eq(disk->ops->open(disk, "s", &old), DKV_OK);
    for (size_t i = 0; i < 2; i++) {
        b.told.write = (struct disk_write){
            .offset = writes[i].offset, .data = slice_of(ones, sizeof ones), .cb = on_write};
        old->ops->write(old, &b.told.write);
        ck_assert(memdisk_step(b.d));
        ck_assert_int_eq(b.told.err, writes[i].err);
    }
    old->ops->close(old);
    ck_assert_int_eq(disk->ops->remove(disk, "s"), DKV_OK); /* makes room */
    ck_assert_int_eq(b.file->ops->append(b.file, slice_of(ones, sizeof ones)), DKV_OK);
    bench_fini(&b);
}
END_TEST

START_TEST(a_new_name_for_an_old_file_is_pending_then_kept_or_lost_in_a_crash)
{
    unsigned done = 0;
    unsigned lost = 0;
    for (uint64_t seed = 0; seed < 100; seed++) {
        memset(ones, 1, sizeof ones);
        struct memdisk *d = memdisk_new();
        struct disk *disk = memdisk_disk(d);
        memdisk_put(d, "old", slice_of(ones, sizeof ones));
        struct told told = {.make = {.name = "new", .from = "old", .bytes = sizeof ones, .cb = on_make}};
        disk->ops->make(disk, &told.make);
        ck_assert(is_all(d, "old", ones));
        struct memdisk *copy = memdisk_clone(d);
        memdisk_crash(copy, seed);
        done += is_all(copy, "new", ones) && memdisk_get(copy, "old").data == NULL;
        lost += is_all(copy, "old", ones) && memdisk_get(copy, "new").data == NULL;
        memdisk_free(copy);
        ck_assert(memdisk_step(d));
        ck_assert_int_eq(told.err, DKV_OK);
        memdisk_crash(d, seed);
        ck_assert(is_all(d, "new", ones));
        ck_assert(memdisk_get(d, "old").data == NULL);
        memdisk_free(d);
    }
    ck_assert_uint_gt(done, 10);
    ck_assert_uint_gt(lost, 10);
    ck_assert_uint_eq(done + lost, 100);
}
END_TEST

START_TEST(a_file_whose_new_name_failed_keeps_its_own)
{
    struct memdisk *d = memdisk_new();
    memdisk_put(d, "old", slice_str("x"));
    struct told told = {.make = {.name = "new", .from = "old", .bytes = 1, .cb = on_make}};
    memdisk_disk(d)->ops->make(memdisk_disk(d), &told.make);
    memdisk_fail_write(d, 0, DKV_IO);
    ck_assert(memdisk_step(d));
    ck_assert_int_eq(told.err, DKV_IO);
    ck_assert(slice_eq(memdisk_get(d, "old"), slice_str("x")));
    ck_assert(memdisk_get(d, "new").data == NULL);
    memdisk_free(d);
}
END_TEST

Suite *memdisk_suite(void)
{
    Suite *s = suite_create("memdisk");
    TCase *t = tcase_create("memdisk");
    tcase_add_test(t, a_write_is_pending_until_it_is_stepped);
    tcase_add_test(t, what_completed_survives_every_crash);
    tcase_add_test(t, what_was_pending_is_kept_lost_or_torn_by_seed);
    tcase_add_test(t, what_a_kill_left_visible_the_next_crash_may_take_and_a_write_makes_durable);
    tcase_add_test(t, a_failed_write_says_so_and_is_not_durable);
    tcase_add_test(t, a_file_whose_making_was_cut_is_whole_short_or_not_there);
    tcase_add_test(t, a_created_file_is_whole_short_torn_or_not_there_after_a_crash);
    tcase_add_test(t, a_published_file_takes_the_place_of_the_old_one_and_survives_every_crash);
    tcase_add_test(t, creating_a_file_again_begins_it_anew);
    tcase_add_test(t, a_removed_file_can_still_be_read_by_who_has_it_open);
    tcase_add_test(t, the_call_chosen_to_fail_fails_once_and_a_failed_publish_changes_no_name);
    tcase_add_test(t, a_full_disk_takes_no_append_no_make_and_no_longer_file);
    tcase_add_test(t, a_new_name_for_an_old_file_is_pending_then_kept_or_lost_in_a_crash);
    tcase_add_test(t, a_file_whose_new_name_failed_keeps_its_own);
    suite_add_tcase(s, t);
    return s;
}
