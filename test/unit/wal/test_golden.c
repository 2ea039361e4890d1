/* test_golden.c - journals of each form that was ever written are read as they were.
 *
 * A folder of test/data/journal holds the segments, and records.txt what is in them:
 *   first    version 1 as it was first released: batches as they are, no marks, replicas or floors
 *   packed   version 1 with packed batches, all kinds of records, and its first segments let go
 *
 * UPDATE=1 writes records.txt anew, and the segments of packed. */
#include "lib/asserts.h"
#include "unit/wal/rig.h"
#include "wal/batch.h"
#include "wal/segment.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

Suite *golden_suite(void);

#define FORMS 2

static const char *const forms[FORMS] = {"first", "packed"};

static FILE *golden_file(const char *form, const char *name, const char *mode)
{
    char path[1024];
    snprintf(path, sizeof path, "%s/journal/%s/%s", TEST_DATA, form, name);
    FILE *file = fopen(path, mode);
    ck_assert_msg(file != NULL, "%s", path);
    return file;
}

static void golden_read(const char *form, const char *name, struct buf *out)
{
    FILE *file = golden_file(form, name, "rb");
    uint8_t block[4096];
    size_t got = fread(block, 1, sizeof block, file);
    while (got > 0) {
        buf_put(out, slice_of(block, got));
        got = fread(block, 1, sizeof block, file);
    }
    ck_assert(ferror(file) == 0 && buf_ok(out));
    ck_assert_int_eq(fclose(file), 0);
}

static void golden_write(const char *form, const char *name, struct slice content)
{
    FILE *file = golden_file(form, name, "wb");
    ck_assert_uint_eq(fwrite(content.data, 1, content.len, file), content.len);
    ck_assert_int_eq(fclose(file), 0);
}

/* The segments of a form, onto the disk. */
static void golden_load(struct rig *r, const char *form)
{
    char path[1024];
    snprintf(path, sizeof path, "%s/journal/%s", TEST_DATA, form);
    DIR *folder = opendir(path);
    ck_assert_msg(folder != NULL, "%s", path);
    for (struct dirent *e = readdir(folder); e != NULL; e = readdir(folder)) {
        uint64_t generation;
        struct buf content = {0};
        if (segment_parse_name(e->d_name, &generation)) {
            golden_read(form, e->d_name, &content);
            memdisk_put(r->disk, e->d_name, buf_slice(&content));
        }
        buf_fini(&content);
    }
    closedir(folder);
}

/* One turn with all kinds of records, some of them long. */
static void golden_turn(struct rig *r, uint64_t i)
{
    rig_vote(r, (uint32_t)i % 3, i, i % 5);
    rig_entries(r, 1, 3 * i - 2, 3, 40 * i);
    if (i % 4 == 0) {
        rig_entries(r, 1, 3 * i + 1, 1, 4000); /* packed */
    }
    rig_note(r, (uint32_t)i % 2, i % 2 == 0 ? "even" : "odd");
    journal_put_mark(r->journal, 1, &(struct journal_mark){.index = 3 * i - 1, .term = i, .anew = i == 5});
    if (i % 7 == 0) {
        journal_put_replica(r->journal, 2, i);
    }
    rig_commit(r, 1, 3 * i);
    rig_write(r);
    journal_release(r->journal, 1, 3 * i - 1);
}

static void golden_update(void)
{
    struct rig r;
    rig_init(&r, 2 * SEGMENT_BYTES_LEAST);
    ck_assert_int_eq(rig_open(&r), DKV_OK);
    rig_start(&r);
    for (uint64_t i = 1; i <= 16; i++) {
        golden_turn(&r, i);
    }
    rig_close(&r);
    for (uint64_t i = 1; i < 100; i++) {
        struct slice image = memdisk_get(r.disk, rig_segment(i));
        if (image.data != NULL) {
            golden_write("packed", rig_segment(i), image);
        }
    }
    rig_fini(&r);
}

/* All that a form holds, a line each; commit indexes last. */
static void golden_see(struct rig *r)
{
    dkv_err err = rig_open(r);
    ck_assert_msg(err == DKV_OK, "%s", (const char *)r->why.data);
    for (uint32_t g = 0; g < RIG_GROUPS; g++) {
        buf_printf(&r->seen, "commit %" PRIu32 " %" PRIu64 "\n", g, r->seen_commit[g]);
    }
    ck_assert(buf_ok(&r->seen));
}

START_TEST(journals_of_every_form_are_read_as_they_were)
{
    struct rig r;
    struct buf want = {0};
    const char *update = getenv("UPDATE");
    rig_init(&r, 0);
    if (update != NULL && strcmp(forms[_i], "packed") == 0) {
        golden_update();
    }
    golden_load(&r, forms[_i]);
    golden_see(&r);
    if (update != NULL) {
        golden_write(forms[_i], "records.txt", buf_slice(&r.seen));
    }
    golden_read(forms[_i], "records.txt", &want);
    ck_assert(slice_eq(buf_slice(&r.seen), buf_slice(&want)));
    rig_start(&r); /* and one goes on */
    ck_assert_int_eq(r.start_err, DKV_OK);
    rig_vote(&r, 0, 1000, 1);
    rig_write(&r);
    rig_crash(&r, 1);
    ck_assert_int_eq(rig_open(&r), DKV_OK);
    buf_put_u8(&r.seen, '\0');
    ck_assert_ptr_nonnull(strstr((const char *)r.seen.data, "vote 0 1000 1\n"));
    buf_fini(&want);
    rig_fini(&r);
}
END_TEST

START_TEST(the_packed_form_holds_what_its_name_says)
{
    static const char *const lines[] = {"replica 2 14", "mark 1 47 16", "note 1 odd"};
    struct buf text = {0};
    golden_read("packed", "records.txt", &text);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        ck_assert_msg(strstr(buf_text(&text), lines[i]) != NULL, "%s", lines[i]);
    }
    buf_fini(&text);
    unsigned packed = 0;
    struct rig r;
    rig_init(&r, 0);
    golden_load(&r, "packed");
    ck_assert_ptr_null(memdisk_get(r.disk, rig_segment(1)).data);
    for (uint64_t n = 2; n < 100; n++) {
        struct slice image = memdisk_get(r.disk, rig_segment(n));
        struct segment_header h;
        struct batch_header b;
        uint64_t at = SEGMENT_HEAD_BYTES;
        bool is = image.data != NULL && segment_decode(image, &h);
        while (is && batch_decode(slice_of(image.data + at, image.len - at), segment_seed(&h.owner), n, &b)) {
            packed += (b.flags & BATCH_PACKED) != 0;
            at += b.length;
        }
    }
    ck_assert_uint_gt(packed, 0);
    rig_fini(&r);
}
END_TEST

Suite *golden_suite(void)
{
    Suite *s = suite_create("golden");
    TCase *t = tcase_create("golden");
    tcase_add_loop_test(t, journals_of_every_form_are_read_as_they_were, 0, FORMS);
    tcase_add_test(t, the_packed_form_holds_what_its_name_says);
    suite_add_tcase(s, t);
    return s;
}
