/* test_letgo.c - what is not needed is let go, what is needed never: against a naive twin. */
#include "base/mem.h"
#include "lib/asserts.h"
#include "unit/wal/twin.h"
#include "wal/batch.h"
#include "wal/segment.h"

Suite *letgo_suite(void);

#define SMALL SEGMENT_BYTES_LEAST

START_TEST(a_crash_at_every_point_of_letting_go_loses_nothing_that_is_needed)
{
    unsigned gone = 0;
    unsigned carried = 0;
    for (uint64_t seed = 1; seed <= 25; seed++) {
        struct twin t;
        twin_init(&t, seed);
        twin_open(&t, seed);
        rig_start(&t.rig);
        for (unsigned i = 0; i < 400; i++) {
            twin_step(&t);
            twin_look_after_crash(&t, seed);
        }
        gone += twin_lowest_segment(&t) - 1;
        carried += t.carried;
        twin_fini(&t);
    }
    ck_assert_uint_gt(gone, 25); /* it did let go */
    ck_assert_uint_gt(carried, 25);
}
END_TEST

static void ignore(void *ctx, dkv_err err)
{
    (void)ctx;
    (void)err;
}

/* One life, and the starts after it, of which some are cut short. Returns the last batch. */
static uint64_t live(struct twin *t, uint64_t seed)
{
    for (uint64_t i = rng_below(&t->rng, 250); i > 0; i--) {
        twin_step(t);
    }
    twin_end_life(t);
    uint64_t last = twin_open(t, seed);
    while (rng_below(&t->rng, 3) == 0) {
        twin_forget(t, last);
        t->rig.durable = 0; /* until it is mended, a crash may still take what a kill left */
        journal_start(t->rig.journal, ignore);
        for (uint64_t steps = rng_below(&t->rng, 3); steps > 0; steps--) {
            memdisk_step(t->rig.disk);
        }
        twin_end_life(t);
        last = twin_open(t, seed);
    }
    return last;
}

START_TEST(lives_of_crashes_kills_and_restarts_lose_nothing_that_is_needed)
{
    unsigned gone = 0;
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct twin t;
        twin_init(&t, ~seed);
        twin_begin_life(&t, twin_open(&t, seed));
        for (unsigned life = 0; life < 12; life++) {
            twin_begin_life(&t, live(&t, seed));
        }
        gone += twin_lowest_segment(&t) - 1;
        twin_fini(&t);
    }
    ck_assert_uint_gt(gone, 150);
}
END_TEST

/* ---- directed ---------------------------------------------------------------------------------------- */

static size_t count_files(const struct rig *r)
{
    struct buf names = {0};
    struct disk *disk = memdisk_disk(r->disk);
    ck_assert_int_eq(disk->ops->list(disk, &names), DKV_OK);
    size_t n = 0;
    for (size_t i = 0; i < names.len; i++) {
        n += names.data[i] == '\0';
    }
    buf_fini(&names);
    return n;
}

/* The same keys overwritten for ever, a snapshot every twenty entries. */
static void overwrite(struct twin *t, uint32_t group, unsigned times)
{
    for (unsigned i = 0; i < times; i++) {
        uint64_t index = t->now.groups[group].last + 1;
        twin_entry(t, group, index);
        if (index % 20 == 0) {
            twin_mark(t, group, index, false);
        }
        rig_write(&t->rig);
        twin_release(t, group);
        twin_work(t);
    }
}

START_TEST(endless_overwriting_takes_a_bounded_number_of_files)
{
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct twin t;
        twin_init(&t, seed);
        twin_begin_life(&t, twin_open(&t, seed));
        for (unsigned i = 0; i < 150; i++) {
            overwrite(&t, 1, 10);
            for (unsigned n = 0; n < 4; n++) { /* what was released is let go */
                rig_write(&t.rig);
                twin_work(&t);
            }
            ck_assert_uint_le(count_files(&t.rig), 8);
            if (t.rig.config.jobs != NULL) {
                uint64_t held = journal_held(t.rig.journal) / t.rig.config.segment_bytes;
                ck_assert_uint_le(count_files(&t.rig), held + 2);
            }
        }
        ck_assert_uint_gt(twin_lowest_segment(&t), 50);
        rig_crash(&t.rig, seed);
        twin_open(&t, seed);
        twin_fini(&t);
    }
}
END_TEST

START_TEST(a_group_that_writes_rarely_is_carried_and_holds_nothing_back)
{
    struct twin t;
    uint32_t by = 99;
    twin_init(&t, 4);
    twin_begin_life(&t, twin_open(&t, 4));
    twin_replica(&t, 3); /* all it ever says */
    twin_entry(&t, 3, 1);
    twin_mark(&t, 3, 1, false);
    twin_vote(&t, 3);
    journal_set_commit(t.rig.journal, 3, 1);
    twin_note(&t, 2);
    rig_write(&t.rig);
    twin_release(&t, 3);
    overwrite(&t, 1, 1500);
    ck_assert_uint_gt(twin_lowest_segment(&t), 30);
    ck_assert(!journal_pinned_by(t.rig.journal, 0, &by) || by == 1);
    rig_crash(&t.rig, 1);
    twin_open(&t, 4); /* and compares */
    ck_assert_uint_eq(t.seen.groups[3].commit, 1);
    twin_fini(&t);
}
END_TEST

START_TEST(a_group_with_unreleased_entries_pins_until_they_are_released)
{
    struct twin t;
    uint32_t by = 99;
    twin_init(&t, 5);
    twin_begin_life(&t, twin_open(&t, 5));
    uint64_t segment = t.rig.config.segment_bytes;
    ck_assert_uint_eq(journal_held(t.rig.journal), segment);
    ck_assert(!journal_pinned_by(t.rig.journal, 0, &by)); /* none but the one being written */
    twin_entry(&t, 2, 1);
    rig_write(&t.rig);
    overwrite(&t, 1, 300);
    ck_assert_uint_eq(twin_lowest_segment(&t), 1);
    ck_assert_uint_gt(journal_held(t.rig.journal), 10 * segment);
    ck_assert(journal_pinned_by(t.rig.journal, 0, &by));
    ck_assert_uint_eq(by, 2);
    ck_assert(journal_pinned_by(t.rig.journal, 2, &by));
    ck_assert(!journal_pinned_by(t.rig.journal, 3, &by));
    twin_mark(&t, 2, 1, false);
    rig_write(&t.rig);
    twin_release(&t, 2);
    ck_assert_uint_le(journal_held(t.rig.journal), 8 * segment);
    overwrite(&t, 1, 40);
    ck_assert_uint_gt(twin_lowest_segment(&t), 1);
    twin_fini(&t);
}
END_TEST

static void settle(struct twin *t)
{
    for (unsigned n = 0; n < 100; n++) {
        rig_write(&t->rig);
        twin_work(t);
    }
}

START_TEST(files_of_the_reserve_are_used_again_and_go_with_it)
{
    unsigned tried = 0;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct twin t;
        twin_init(&t, seed);
        twin_begin_life(&t, twin_open(&t, seed));
        uint64_t segment = t.rig.config.segment_bytes;
        journal_set_reserve(t.rig.journal, 10 * segment);
        twin_entry(&t, 2, 1);
        while (count_files(&t.rig) < 20) {
            overwrite(&t, 1, 20);
        }
        twin_mark(&t, 2, 1, false);
        rig_write(&t.rig);
        twin_release(&t, 2);
        for (unsigned i = 0; i < 20 && t.rig.config.jobs != NULL; i++, tried++) {
            settle(&t);
            ck_assert_uint_ge(count_files(&t.rig), 10 + 1);
            ck_assert_uint_le(count_files(&t.rig), 10 + 2);
            twin_look_after_crash(&t, seed);
            overwrite(&t, 1, 20);
        }
        journal_set_reserve(t.rig.journal, 0);
        settle(&t);
        ck_assert(t.rig.config.jobs == NULL ||
                  count_files(&t.rig) <= journal_held(t.rig.journal) / segment + 2);
        twin_fini(&t);
    }
    ck_assert_uint_gt(tried, 0);
}
END_TEST

/* A life without jobs leaves many files that nobody needs; the next one has jobs. */
static void leave_free_files(struct twin *t)
{
    twin_init(t, 1);
    t->rig.config.jobs = NULL;
    twin_begin_life(t, twin_open(t, 1));
    twin_entry(t, 2, 1);
    while (count_files(&t->rig) < 12) {
        overwrite(t, 1, 20);
    }
    twin_replica(t, 2);
    settle(t);
    rig_crash(&t->rig, 1);
    t->rig.config.jobs = &t->jobs;
}

/* The floor that was read may be in the page cache alone. */
START_TEST(no_file_is_removed_before_the_start_has_made_the_floor_durable)
{
    struct twin t;
    leave_free_files(&t);
    uint64_t last = twin_open(&t, 1);
    journal_set_reserve(t.rig.journal, 0);
    ck_assert_ptr_null(t.job);
    twin_begin_life(&t, last);
    rig_drain(&t.rig);
    journal_set_reserve(t.rig.journal, 0);
    ck_assert_ptr_nonnull(t.job);
    twin_fini(&t);
}
END_TEST

static void count_close(void *ctx, dkv_err err)
{
    struct rig *r = ctx;
    r->closes += err == DKV_OK;
    r->journal = NULL;
}

START_TEST(closing_waits_for_the_removal_under_way_and_begins_no_other)
{
    struct twin t;
    leave_free_files(&t);
    twin_begin_life(&t, twin_open(&t, 1));
    rig_drain(&t.rig);
    journal_set_reserve(t.rig.journal, 0);
    journal_close(t.rig.journal, count_close, &t.rig);
    rig_drain(&t.rig);
    ck_assert_uint_eq(t.rig.closes, 0);
    twin_work(&t);
    ck_assert_uint_eq(t.rig.closes, 1);
    twin_fini(&t);
}
END_TEST

/* Were the next one removed, the next start would miss it. */
START_TEST(a_file_that_cannot_be_removed_is_a_failure_and_leaves_no_gap)
{
    struct twin t;
    leave_free_files(&t);
    twin_begin_life(&t, twin_open(&t, 1));
    memdisk_fail_call(t.rig.disk, 0, DKV_IO);
    journal_set_reserve(t.rig.journal, 0);
    settle(&t);
    ck_assert_uint_eq(t.rig.failures, 1);
    rig_crash(&t.rig, 1);
    twin_open(&t, 1);
    twin_fini(&t);
}
END_TEST

START_TEST(files_of_another_size_are_neither_used_again_nor_kept_in_reserve)
{
    for (unsigned has_jobs = 0; has_jobs < 2; has_jobs++) {
        struct twin t;
        leave_free_files(&t);
        t.rig.config.segment_bytes += SMALL;
        t.rig.config.jobs = has_jobs == 1 ? &t.jobs : NULL;
        twin_begin_life(&t, twin_open(&t, 1));
        journal_set_reserve(t.rig.journal, UINT64_MAX);
        overwrite(&t, 1, 60);
        ck_assert((twin_lowest_segment(&t) > 1) == (has_jobs == 1));
        twin_look_after_crash(&t, 1);
        twin_fini(&t);
    }
}
END_TEST

/* Where the batches of a segment end. */
static size_t batches_end(struct slice image, uint64_t generation)
{
    struct segment_header h;
    struct batch_header b;
    size_t at = SEGMENT_HEAD_BYTES;
    ck_assert(segment_decode(image, &h));
    while (batch_decode(slice_of(image.data + at, image.len - at), segment_seed(&h.owner), generation, &b)) {
        at += b.length;
        if ((b.flags & BATCH_SEAL) != 0) {
            return image.len;
        }
    }
    return at;
}

START_TEST(a_batch_leaves_nothing_of_the_page_in_which_it_ends)
{
    static const uint8_t zeroes[512];
    struct twin t;
    unsigned seen = 0;
    twin_init(&t, 1);
    memdisk_disk(t.rig.disk)->page_bytes = sizeof zeroes;
    twin_begin_life(&t, twin_open(&t, 1));
    overwrite(&t, 1, 300); /* from here on segments are made of old ones */
    for (unsigned i = 0; i < 100; i++) {
        overwrite(&t, 1, 1);
        for (uint64_t n = twin_lowest_segment(&t); memdisk_get(t.rig.disk, rig_segment(n)).data != NULL;
             n++) {
            struct slice image = memdisk_get(t.rig.disk, rig_segment(n));
            size_t end = batches_end(image, n);
            ck_assert_uint_eq(image.len, t.rig.config.segment_bytes);
            if (end > SEGMENT_HEAD_BYTES && end + sizeof zeroes <= image.len) {
                ck_assert(memcmp(image.data + end, zeroes, -end % sizeof zeroes) == 0);
                seen++;
            }
        }
    }
    ck_assert_uint_gt(seen, 50);
    twin_fini(&t);
}
END_TEST

START_TEST(entries_that_cannot_be_released_are_carried_whole_or_not_at_all)
{
    struct twin t;
    uint32_t by = 99;
    twin_init(&t, 5);
    twin_begin_life(&t, twin_open(&t, 5));
    for (uint64_t i = 1; i <= 10; i++) {
        twin_entry(&t, 2, i);
    }
    rig_write(&t.rig);
    overwrite(&t, 1, 300);
    ck_assert(journal_pinned_by(t.rig.journal, 0, &by));
    ck_assert_uint_eq(by, 2);
    size_t n = t.rig.config.segment_bytes / 16; /* more than fit, though they have no data */
    struct entry *many = mem_zalloc(n, sizeof *many);
    ck_assert_ptr_nonnull(many);
    ck_assert(!journal_carry_entries(t.rig.journal, 2, 1, many, n));
    mem_free(many);
    for (unsigned i = 0; t.carried == 0;
         i++) { /* not while a quarter of the segment would not be left, and no other is ready */
        ck_assert_uint_lt(i, 100);
        overwrite(&t, 1, 1);
        twin_carry(&t, 2);
    }
    overwrite(&t, 1, 40);
    ck_assert_uint_gt(twin_lowest_segment(&t), 1);
    rig_crash(&t.rig, 7);
    twin_open(&t, 5);
    twin_fini(&t);
}
END_TEST

START_TEST(a_new_replica_or_a_received_snapshot_ends_a_pin)
{
    for (unsigned anew = 0; anew < 2; anew++) {
        struct twin t;
        twin_init(&t, 6);
        twin_begin_life(&t, twin_open(&t, 6));
        twin_entry(&t, 2, 1);
        rig_write(&t.rig);
        overwrite(&t, 1, 100);
        ck_assert_uint_eq(twin_lowest_segment(&t), 1);
        if (anew == 0) {
            twin_replica(&t, 2);
        } else {
            twin_mark(&t, 2, 500, true);
        }
        overwrite(&t, 1, 100);
        ck_assert_uint_gt(twin_lowest_segment(&t), 5);
        rig_crash(&t.rig, 7);
        twin_open(&t, 6);
        twin_fini(&t);
    }
}
END_TEST

/* The second run has a restart between them. */
START_TEST(a_new_replica_does_not_inherit_the_commit_index_of_the_old_one)
{
    struct twin t;
    twin_init(&t, 6);
    t.rig.config.jobs = NULL;
    twin_begin_life(&t, twin_open(&t, 6));
    twin_entry(&t, 2, 1);
    twin_entry(&t, 2, 2);
    journal_set_commit(t.rig.journal, 2, 2);
    rig_write(&t.rig);
    twin_replica(&t, 2);
    if (_i == 1) {
        rig_close(&t.rig);
        twin_begin_life(&t, twin_open(&t, 6));
    }
    twin_entry(&t, 2, 1);
    journal_set_commit(t.rig.journal, 2, 1);
    rig_write(&t.rig);
    rig_crash(&t.rig, 1);
    twin_open(&t, 6);
    ck_assert_uint_eq(t.seen.groups[2].commit, 1);
    twin_fini(&t);
}
END_TEST

START_TEST(what_must_be_carried_never_fills_what_it_empties)
{
    struct twin t;
    twin_init(&t, 8);
    t.rig.config.segment_bytes = SMALL;
    twin_begin_life(&t, twin_open(&t, 8));
    for (uint32_t group = 0; group < 500; group++) { /* three segments of votes */
        journal_put_vote(t.rig.journal, group, 1, 1);
        rig_write(&t.rig);
    }
    uint64_t durable = journal_durable(t.rig.journal);
    rig_idle(&t.rig, 1000);
    ck_assert_uint_le(journal_durable(t.rig.journal), durable + 20);
    twin_fini(&t);
}
END_TEST

/* Where the batches of a segment end that were called durable, or its header; 0: it holds no batch. */
static uint64_t live_end(const struct twin *t, uint64_t generation, uint64_t vouched)
{
    struct slice image = memdisk_get(t->rig.disk, rig_segment(generation));
    struct segment_header h;
    struct batch_header b;
    uint64_t at = SEGMENT_HEAD_BYTES;
    if (image.data == NULL || !segment_decode(image, &h) || h.generation != generation) {
        return 0;
    }
    bool begun = false;
    while (batch_decode(slice_of(image.data + at, image.len - at), segment_seed(&h.owner), generation, &b)) {
        begun = true;
        if (b.number > vouched + ((b.flags & BATCH_SEAL) != 0)) {
            break;
        }
        at += b.length;
    }
    return begun ? at : 0;
}

/* Flip a bit in a copy of the disk. True: it was refused; else what is read is what it was. */
static bool flip_is_refused(struct twin *t, uint64_t generation, uint64_t bit)
{
    struct memdisk *disk = t->rig.disk;
    struct journal_replay replay = twin_seeing;
    replay.ctx = t;
    t->rig.disk = memdisk_clone(disk);
    t->rig.config.disk = memdisk_disk(t->rig.disk);
    memdisk_flip(t->rig.disk, rig_segment(generation), bit);
    memset(&t->seen, 0, sizeof t->seen);
    dkv_err err = journal_open(&t->rig.config, &replay, &t->rig.journal, &t->rig.why);
    if (err == DKV_OK) {
        twin_compare(t, journal_durable(t->rig.journal), bit);
        journal_abandon(t->rig.journal);
        t->rig.journal = NULL;
    }
    ck_assert(err == DKV_OK || err == DKV_CORRUPT);
    memdisk_free(t->rig.disk);
    t->rig.disk = disk;
    t->rig.config.disk = memdisk_disk(disk);
    return err != DKV_OK;
}

START_TEST(every_flip_in_segments_made_of_old_ones_is_noticed_or_harmless)
{
    struct twin t;
    unsigned refused = 0;
    twin_init(&t, 9);
    twin_begin_life(&t, twin_open(&t, 9));
    overwrite(&t, 1, 300);
    for (uint64_t i = 0; i < 25; i++) {
        twin_entry(&t, 2, 1 + i); /* a batch that is packed */
    }
    rig_write(&t.rig);
    overwrite(&t, 1, 7);
    uint64_t vouched = journal_durable(t.rig.journal) - 1;
    unsigned first = twin_lowest_segment(&t);
    ck_assert_uint_gt(first, 10);
    rig_crash(&t.rig, 1);
    for (unsigned i = 0; i < 4000; i++) {
        uint64_t generation = first + rng_below(&t.rng, 8);
        struct slice image = memdisk_get(t.rig.disk, rig_segment(generation));
        if (image.data != NULL) {
            uint64_t byte = rng_below(&t.rng, image.len);
            bool noticed = flip_is_refused(&t, generation, 8 * byte + rng_below(&t.rng, 8));
            ck_assert_msg(noticed == (byte < live_end(&t, generation, vouched)), "segment %u byte %u",
                          (unsigned)generation, (unsigned)byte);
            refused += noticed;
        }
    }
    ck_assert_uint_gt(refused, 500);
    twin_fini(&t);
}
END_TEST

START_TEST(a_journal_is_read_without_being_touched_by_whomever)
{
    struct twin t;
    twin_init(&t, 10);
    twin_begin_life(&t, twin_open(&t, 10));
    overwrite(&t, 1, 200);
    uint64_t last = journal_durable(t.rig.journal);
    rig_turn(&t.rig);
    rig_crash(&t.rig, 1);
    struct journal_replay replay = twin_seeing;
    struct buf why = {0};
    replay.ctx = &t;
    memset(&t.seen, 0, sizeof t.seen);
    struct memdisk *before = memdisk_clone(t.rig.disk);
    ck_assert_int_eq(journal_read(memdisk_disk(t.rig.disk), &replay, &why), DKV_OK);
    twin_compare(&t, last, 10);
    for (uint64_t i = 1; i < 100; i++) {
        struct slice was = memdisk_get(before, rig_segment(i));
        ck_assert((was.data == NULL) == (memdisk_get(t.rig.disk, rig_segment(i)).data == NULL));
        ck_assert(was.data == NULL || slice_eq(was, memdisk_get(t.rig.disk, rig_segment(i))));
    }
    memdisk_flip(t.rig.disk, rig_segment(twin_lowest_segment(&t)), 1000);
    ck_assert_int_eq(journal_read(memdisk_disk(t.rig.disk), &replay, &why), DKV_CORRUPT);
    ck_assert_uint_gt(why.len, 0);
    buf_fini(&why);
    memdisk_free(before);
    twin_fini(&t);
}
END_TEST

START_TEST(letting_go_survives_every_failed_allocation_of_a_start)
{
    struct twin t;
    twin_init(&t, 11);
    twin_begin_life(&t, twin_open(&t, 11));
    twin_replica(&t, 3);
    overwrite(&t, 1, 100);
    rig_crash(&t.rig, 1);
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        struct journal_replay replay = twin_seeing;
        replay.ctx = &t;
        ck_assert_int_lt(n, 1000); /* it succeeds in the end */
        memset(&t.seen, 0, sizeof t.seen);
        buf_fini(&t.rig.why);
        mem_fail_after(n);
        err = journal_open(&t.rig.config, &replay, &t.rig.journal, &t.rig.why);
        mem_fail_after(-1);
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
    }
    twin_compare(&t, journal_durable(t.rig.journal), 11);
    twin_fini(&t);
}
END_TEST

Suite *letgo_suite(void)
{
    Suite *s = suite_create("letgo");
    TCase *t = tcase_create("letgo");
    tcase_set_timeout(t, 120);
    tcase_add_test(t, a_crash_at_every_point_of_letting_go_loses_nothing_that_is_needed);
    tcase_add_test(t, lives_of_crashes_kills_and_restarts_lose_nothing_that_is_needed);
    tcase_add_test(t, endless_overwriting_takes_a_bounded_number_of_files);
    tcase_add_test(t, a_group_that_writes_rarely_is_carried_and_holds_nothing_back);
    tcase_add_test(t, a_group_with_unreleased_entries_pins_until_they_are_released);
    tcase_add_test(t, files_of_the_reserve_are_used_again_and_go_with_it);
    tcase_add_test(t, no_file_is_removed_before_the_start_has_made_the_floor_durable);
    tcase_add_test(t, closing_waits_for_the_removal_under_way_and_begins_no_other);
    tcase_add_test(t, a_file_that_cannot_be_removed_is_a_failure_and_leaves_no_gap);
    tcase_add_test(t, files_of_another_size_are_neither_used_again_nor_kept_in_reserve);
    tcase_add_test(t, a_batch_leaves_nothing_of_the_page_in_which_it_ends);
    tcase_add_test(t, entries_that_cannot_be_released_are_carried_whole_or_not_at_all);
    tcase_add_test(t, a_new_replica_or_a_received_snapshot_ends_a_pin);
    tcase_add_loop_test(t, a_new_replica_does_not_inherit_the_commit_index_of_the_old_one, 0, 2);
    tcase_add_test(t, what_must_be_carried_never_fills_what_it_empties);
    tcase_add_test(t, every_flip_in_segments_made_of_old_ones_is_noticed_or_harmless);
    tcase_add_test(t, a_journal_is_read_without_being_touched_by_whomever);
    tcase_add_test(t, letting_go_survives_every_failed_allocation_of_a_start);
    suite_add_tcase(s, t);
    return s;
}
