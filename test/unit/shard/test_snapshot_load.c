/* test_snapshot_load.c - states made from snapshot files, good and damaged ones. */
#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "lib/memdisk.h"
#include "shard/snapshot_load.h"
#include "store/snapshot.h"
#include "topo/map.h"
#include "topo/ring.h"
#include "unit/shard/suites.h"

#include <inttypes.h>
#include <stdio.h>

#define KEYS 300u

static struct map *map;
static struct ring *ring; /* of one shard, which owns all keys */
static struct memdisk *files;
static struct snapshot_source source;
static uint64_t hash; /* of the state that was written */

static const struct members members = {.at = {{5, MEMBER_VOTER}, {6, MEMBER_VOTER}, {9, MEMBER_STANDBY}},
                                       .n = 3};

static void put_key(struct state *s, uint64_t index)
{
    char key[32];
    char value[200];
    struct state_result result;
    int key_len = snprintf(key, sizeof key, "key-%" PRIu64, index);
    int value_len = snprintf(value, sizeof value, "%0*" PRIu64, 150, index * index);
    struct command c = {.op = COMMAND_PUT,
                        .log_time = index,
                        .key = slice_of(key, (size_t)key_len),
                        .value = slice_of(value, (size_t)value_len)};
    state_apply(s, index, &c, &result);
    ck_assert_int_eq(result.err, DKV_OK);
}

/* Write a file under the name of id that says what head does; state NULL: the map. */
static void write_file(const struct snapfile_id *id, const struct snapshot_head *head, struct state *state)
{
    struct buf encoded = {0};
    struct buf block = {0};
    struct snapfile f;
    struct state_view *view = state == NULL ? NULL : state_view_open(state);
    if (view == NULL) {
        map_encode(map, &encoded);
    }
    struct snapshot_writer *w = snapshot_writer_new(head, view, buf_slice(&encoded));
    ck_assert_ptr_nonnull(w);
    ck_assert_int_eq(snapfile_create(&f, memdisk_disk(files), id, "taken"), DKV_OK);
    for (bool done = false; !done;) {
        buf_reset(&block);
        ck_assert_int_eq(snapshot_write(w, &block, &done), DKV_OK);
        ck_assert_int_eq(snapfile_append(&f, buf_slice(&block)), DKV_OK);
    }
    ck_assert_int_eq(snapfile_publish(&f), DKV_OK);
    snapshot_writer_free(w);
    while (view != NULL && !state_view_close(view)) {
    }
    buf_fini(&block);
    buf_fini(&encoded);
}

static void write_good(uint32_t group, uint64_t cluster)
{
    struct buf conf = {0};
    members_encode(&members, &conf);
    struct snapshot_head head = {
        .cluster = cluster,
        .group = group,
        .index = KEYS,
        .term = 4,
        .log_time = KEYS,
        .conf_index = 2,
        .members = buf_slice(&conf),
    };
    struct state *state = group == META_GROUP ? NULL : state_new(group, ring);
    for (uint64_t i = 1; state != NULL && i <= KEYS; i++) {
        put_key(state, i);
    }
    hash = state == NULL ? 0 : state_hash(state);
    write_file(&source.id, &head, state);
    state_free(state);
    buf_fini(&conf);
}

static void setup(void)
{
    struct map_plan plan = {"n1=127.0.0.1:7000", "", 1, 1, 16, 0};
    struct buf why = {0};
    ck_assert_int_eq(map_bootstrap(&plan, &map, &why), DKV_OK);
    buf_fini(&why);
    ring = ring_new(map);
    files = memdisk_new();
    source = (struct snapshot_source){
        .disk = memdisk_disk(files),
        .ring = ring,
        .cluster = map->cluster,
        .id = {.group = 1, .index = KEYS, .term = 4},
    };
}

static void teardown(void)
{
    memdisk_free(files);
    ring_free(ring);
    map_free(map);
}

static const char *file_name(void)
{
    static char name[SNAPFILE_NAME_BYTES];
    snapfile_name(&source.id, name);
    return name;
}

START_TEST(a_shard_comes_back_as_it_was)
{
    struct snapshot_loaded l;
    write_good(1, map->cluster);
    ck_assert_int_eq(snapshot_load(&source, &l), DKV_OK);
    ck_assert_ptr_nonnull(l.image.state);
    ck_assert_uint_eq(state_hash(l.image.state), hash);
    ck_assert_uint_eq(image_index(&l.image), KEYS);
    ck_assert_uint_eq(image_log_time(&l.image), KEYS);
    ck_assert_uint_eq(l.about.index, KEYS);
    ck_assert_uint_eq(l.about.term, 4);
    ck_assert_uint_eq(l.about.conf_index, 2);
    ck_assert_uint_eq(members_difference(&l.about.members, &members), 0);
    struct slice file = memdisk_get(files, file_name());
    ck_assert_uint_eq(l.words.bytes, file.len);
    ck_assert_uint_eq(l.words.hash, hash64(file));
    image_free(&l.image);
}
END_TEST

START_TEST(the_map_of_group_0_comes_back_as_it_was)
{
    struct snapshot_loaded l;
    struct buf encoded = {0};
    source.id.group = META_GROUP;
    write_good(META_GROUP, map->cluster);
    map_encode(map, &encoded);
    ck_assert_int_eq(snapshot_load(&source, &l), DKV_OK);
    ck_assert_ptr_nonnull(l.image.meta);
    ck_assert(slice_eq(meta_map(l.image.meta), buf_slice(&encoded)));
    ck_assert(meta_is_written(l.image.meta));
    ck_assert_uint_eq(image_index(&l.image), KEYS);
    ck_assert_uint_eq(image_log_time(&l.image), KEYS);
    image_free(&l.image);
    buf_fini(&encoded);
}
END_TEST

static void refuses(dkv_err want)
{
    struct snapshot_loaded l;
    ck_assert_int_eq(snapshot_load(&source, &l), want);
    ck_assert(image_is_empty(&l.image));
    ck_assert_uint_eq(l.about.index, 0);
}

START_TEST(what_is_missing_damaged_or_of_another_is_refused)
{
    refuses(DKV_NOT_FOUND);
    write_good(1, map->cluster);
    size_t len = memdisk_get(files, file_name()).len;
    for (uint64_t bit = 3; bit < 8 * len; bit += 97) {
        memdisk_flip(files, file_name(), bit);
        refuses(DKV_CORRUPT);
        memdisk_flip(files, file_name(), bit);
    }
    for (size_t cut = len; cut-- > 0; cut -= cut > 60 ? 57 : 0) {
        memdisk_truncate(files, file_name(), cut);
        refuses(DKV_CORRUPT);
        write_good(1, map->cluster);
    }
    struct buf longer = {0};
    buf_put(&longer, memdisk_get(files, file_name()));
    buf_put_u8(&longer, 0);
    memdisk_put(files, file_name(), buf_slice(&longer));
    refuses(DKV_CORRUPT);
    buf_fini(&longer);
}
END_TEST

/* A sound file whose head does not fit its name, or the cluster. */
static const struct {
    uint32_t group;
    uint64_t index;
    uint64_t term;
    uint64_t cluster; /* added to the right one */
} strangers[] = {{2, KEYS, 4, 0}, {0, KEYS, 4, 0}, {1, KEYS + 1, 4, 0}, {1, KEYS, 5, 0}, {1, KEYS, 4, 1}};

START_TEST(a_file_under_another_name_is_refused)
{
    char wrong[SNAPFILE_NAME_BYTES];
    write_good(1, map->cluster + strangers[_i].cluster);
    snapfile_name(&source.id, wrong);
    source.id = (struct snapfile_id){strangers[_i].group, strangers[_i].index, strangers[_i].term};
    if (strcmp(wrong, file_name()) != 0) {
        memdisk_rename(files, wrong, file_name());
    }
    refuses(DKV_CORRUPT);
}
END_TEST

/* No key gives it away. */
START_TEST(the_empty_file_of_another_shard_is_refused)
{
    struct buf conf = {0};
    struct state *state = state_new(1, ring);
    members_encode(&members, &conf);
    struct snapshot_head head = {
        .cluster = map->cluster, .group = 2, .index = KEYS, .term = 4, .members = buf_slice(&conf)};
    write_file(&source.id, &head, state);
    refuses(DKV_CORRUPT);
    state_free(state);
    buf_fini(&conf);
}
END_TEST

START_TEST(a_disk_that_cannot_read_is_no_damage)
{
    write_good(1, map->cluster);
    memdisk_fail_reads(files, DKV_IO);
    refuses(DKV_IO);
}
END_TEST

START_TEST(loading_survives_every_failed_allocation)
{
    write_good(1, map->cluster);
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        struct snapshot_loaded l;
        ck_assert_int_lt(n, 5000); /* it succeeds in the end */
        mem_fail_after(n);
        err = snapshot_load(&source, &l);
        mem_fail_after(-1);
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
        image_free(&l.image);
    }
}
END_TEST

Suite *snapshot_load_suite(void)
{
    Suite *s = suite_create("snapshot_load");
    TCase *t = tcase_create("snapshot_load");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, a_shard_comes_back_as_it_was);
    tcase_add_test(t, the_map_of_group_0_comes_back_as_it_was);
    tcase_add_test(t, what_is_missing_damaged_or_of_another_is_refused);
    tcase_add_loop_test(t, a_file_under_another_name_is_refused, 0, sizeof strangers / sizeof strangers[0]);
    tcase_add_test(t, the_empty_file_of_another_shard_is_refused);
    tcase_add_test(t, a_disk_that_cannot_read_is_no_damage);
    tcase_add_test(t, loading_survives_every_failed_allocation);
    suite_add_tcase(s, t);
    return s;
}
