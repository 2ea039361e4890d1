/* test_maps.c - the map a node goes by: kept first, acted upon then, whatever crashes in between. */
#include "shard/maps.h"

#include "lib/memdisk.h"
#include "lib/memjobs.h"
#include "unit/shard/suites.h"

struct rig {
    struct memdisk *disk;
    struct memjobs *jobs;
    struct map *first;
    struct maps *maps;
    unsigned adopted;
    uint64_t was; /* epoch, at the last adoption */
    dkv_err failure;
    unsigned closed;
    bool voted;
};

static void on_adopted(void *ctx, const struct map *was)
{
    struct rig *r = ctx;
    r->adopted++;
    r->was = was->epoch;
}

static void on_failure(void *ctx, dkv_err err)
{
    struct rig *r = ctx;
    r->failure = err;
}

static void on_closed(void *ctx)
{
    struct rig *r = ctx;
    r->closed++;
}

static struct map *some_map(const char *token, uint32_t level)
{
    struct buf why = {0};
    struct map *map = NULL;
    struct map_plan plan = {.initial_cluster = "n1=127.0.0.1:7000,n2=127.0.0.1:7001,n3=127.0.0.1:7002",
                            .token = token,
                            .shards = 2,
                            .replicas = 3,
                            .vnodes = 16,
                            .feature_level = level};
    ck_assert_int_eq(map_bootstrap(&plan, &map, &why), DKV_OK);
    buf_fini(&why);
    return map;
}

static dkv_err rig_open_as(struct rig *r, bool former, uint32_t level)
{
    struct buf why = {0};
    struct maps_config config = {
        .files = memdisk_disk(r->disk),
        .jobs = memjobs_jobs(r->jobs),
        .first = r->first,
        .name = "n1",
        .former = former,
        .voted = r->voted,
        .level = level,
        .ctx = r,
        .on_adopted = on_adopted,
        .on_failure = on_failure,
    };
    dkv_err err = maps_open(&config, &r->maps, &why);
    ck_assert_int_eq(err == DKV_OK, why.len == 0);
    buf_fini(&why);
    return err;
}

static void rig_init(struct rig *r)
{
    *r = (struct rig){.disk = memdisk_new(), .jobs = memjobs_new(), .first = some_map("", 0)};
    ck_assert_int_eq(rig_open_as(r, false, MAP_FEATURE_LEVEL), DKV_OK);
    ck_assert_int_eq(maps_keep_first(r->maps), DKV_OK);
}

static void rig_close(struct rig *r)
{
    unsigned closed = r->closed;
    maps_close(r->maps, on_closed, r);
    while (memjobs_step(r->jobs)) {
    }
    ck_assert_uint_eq(r->closed, closed + 1);
    maps_free(r->maps);
    r->maps = NULL;
}

static void rig_fini(struct rig *r)
{
    if (r->maps != NULL) {
        rig_close(r);
    }
    map_free(r->first);
    memjobs_free(r->jobs);
    memdisk_free(r->disk);
}

static uint64_t rig_epoch(const struct rig *r)
{
    return maps_current(r->maps)->epoch;
}

static dkv_err offer(struct rig *r, const struct map *map, bool decided)
{
    struct buf bytes = {0};
    map_encode(map, &bytes);
    dkv_err err = maps_offer(r->maps, buf_slice(&bytes), decided);
    buf_fini(&bytes);
    return err;
}

/* The map that many replacements of node 3 after the first one. */
static struct map *later(const struct rig *r, unsigned changes)
{
    struct map *map = map_copy(r->first);
    for (unsigned i = 0; i < changes; i++) {
        struct map *next = map_replace_node(map, 3);
        map_free(map);
        map = next;
    }
    return map;
}

START_TEST(a_new_directory_begins_with_the_first_map_and_finds_it_again)
{
    struct rig r;
    rig_init(&r);
    ck_assert_uint_eq(rig_epoch(&r), 1);
    ck_assert_uint_eq(maps_current(r.maps)->feature_level, MAP_FEATURE_LEVEL);
    rig_close(&r);
    memdisk_crash(r.disk, 1); /* it was durable */
    ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_OK);
    ck_assert_uint_eq(maps_current(r.maps)->feature_level, MAP_FEATURE_LEVEL);
    rig_fini(&r);
}
END_TEST

START_TEST(a_map_without_a_journal_is_refused_but_not_written_before_there_is_one)
{
    struct rig r = {.disk = memdisk_new(), .jobs = memjobs_new(), .first = some_map("", 0)};
    for (unsigned starts = 0; starts < 3; starts++) { /* the second finds a journal that is not durable */
        ck_assert_int_eq(rig_open_as(&r, starts == 1, MAP_FEATURE_LEVEL), DKV_OK);
        rig_close(&r);
    }
    ck_assert_int_eq(maps_write_first(memdisk_disk(r.disk), r.first), DKV_OK);
    ck_assert_int_eq(rig_open_as(&r, false, MAP_FEATURE_LEVEL), DKV_CORRUPT);
    rig_fini(&r);
}
END_TEST

START_TEST(a_first_start_that_ended_before_its_map_does_not_lower_the_level)
{
    struct rig r = {.disk = memdisk_new(), .jobs = memjobs_new(), .first = some_map("", 0)};
    ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_OK);
    ck_assert_uint_eq(maps_current(r.maps)->feature_level, MAP_FEATURE_LEVEL);
    rig_fini(&r);
}
END_TEST

START_TEST(a_used_directory_without_its_map_begins_at_the_lowest_level)
{
    struct rig r = {.disk = memdisk_new(), .jobs = memjobs_new(), .first = some_map("", 0), .voted = true};
    ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_OK);
    ck_assert_uint_eq(maps_current(r.maps)->feature_level, MAP_LEVEL_LEAST);
    ck_assert_int_eq(maps_keep_first(r.maps), DKV_OK);
    rig_close(&r);
    ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_OK);
    ck_assert_uint_eq(maps_current(r.maps)->feature_level, MAP_LEVEL_LEAST);
    struct map *raised = map_raise_level(maps_current(r.maps), MAP_FEATURE_LEVEL);
    ck_assert_int_eq(offer(&r, raised, false), DKV_OK);
    ck_assert(memjobs_step(r.jobs));
    ck_assert_uint_eq(maps_current(r.maps)->feature_level, MAP_FEATURE_LEVEL);
    map_free(raised);
    rig_fini(&r);
}
END_TEST

START_TEST(a_map_is_acted_upon_only_when_it_is_on_the_disk)
{
    struct rig r;
    rig_init(&r);
    struct map *second = later(&r, 1);
    ck_assert_int_eq(offer(&r, second, false), DKV_OK);
    ck_assert_uint_eq(rig_epoch(&r), 1);
    ck_assert(memjobs_work(r.jobs));
    ck_assert_uint_eq(rig_epoch(&r), 1);
    ck_assert_uint_eq(r.adopted, 0);
    ck_assert(memjobs_step(r.jobs));
    ck_assert_uint_eq(rig_epoch(&r), 2);
    ck_assert_uint_eq(r.adopted, 1);
    ck_assert_uint_eq(r.was, 1);
    struct map *bytes = NULL;
    ck_assert_int_eq(map_decode(maps_bytes(r.maps), &bytes), DKV_OK);
    ck_assert(map_is_alike(bytes, second));
    map_free(bytes);
    map_free(second);
    rig_fini(&r);
}
END_TEST

START_TEST(after_a_crash_it_is_the_former_map_or_the_new_one_and_after_publishing_the_new_one)
{
    for (uint64_t seed = 0; seed < 40; seed++) {
        struct rig r;
        bool published = seed % 2 == 1;
        rig_init(&r);
        struct map *second = later(&r, 1);
        ck_assert_int_eq(offer(&r, second, false), DKV_OK);
        if (published) {
            ck_assert(memjobs_work(r.jobs));
        } else {
            memdisk_fail_call(r.disk, (unsigned)(seed / 2 % 3), DKV_IO); /* create, append or publish */
            ck_assert(memjobs_work(r.jobs));
        }
        rig_close(&r);
        ck_assert_uint_eq(r.adopted, 0);
        memdisk_crash(r.disk, seed);
        ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_OK);
        ck_assert_uint_eq(rig_epoch(&r), published ? 2 : 1);
        map_free(second);
        rig_fini(&r);
    }
}
END_TEST

START_TEST(what_is_offered_while_one_is_written_is_next_and_the_newest_counts)
{
    struct rig r;
    rig_init(&r);
    for (unsigned changes = 1; changes <= 3; changes++) {
        struct map *map = later(&r, changes);
        ck_assert_int_eq(offer(&r, map, false), DKV_OK);
        ck_assert_int_eq(offer(&r, map, false), DKV_CONDITION);
        map_free(map);
    }
    ck_assert(memjobs_step(r.jobs));
    ck_assert_uint_eq(rig_epoch(&r), 2);
    ck_assert(memjobs_step(r.jobs));
    ck_assert_uint_eq(rig_epoch(&r), 4);
    ck_assert_uint_eq(r.adopted, 2);
    ck_assert(!memjobs_step(r.jobs));
    rig_fini(&r);
}
END_TEST

START_TEST(only_a_newer_map_of_this_cluster_is_taken)
{
    struct rig r;
    rig_init(&r);
    struct map *foreign = some_map("another", 0);
    struct map *older = later(&r, 1);
    struct map *newer = later(&r, 2);
    struct map *stray = later(&r, 3);
    stray->nodes[0].peer.port++;
    foreign->epoch = 9;
    ck_assert_int_eq(offer(&r, newer, false), DKV_OK);
    ck_assert(memjobs_step(r.jobs));
    ck_assert_int_eq(offer(&r, foreign, false), DKV_REFUSED);
    ck_assert_int_eq(offer(&r, older, true), DKV_CONDITION);
    ck_assert_int_eq(offer(&r, newer, true), DKV_CONDITION);
    ck_assert_int_eq(offer(&r, stray, false), DKV_REFUSED);
    ck_assert_int_eq(maps_offer(r.maps, slice_str("\x01 no map"), false), DKV_MALFORMED);
    ck_assert_uint_eq(memjobs_pending(r.jobs), 0);
    map_free(foreign);
    map_free(older);
    map_free(newer);
    map_free(stray);
    rig_fini(&r);
}
END_TEST

START_TEST(the_log_decides_at_which_level_the_cluster_was_founded)
{
    struct rig r;
    rig_init(&r);
    struct map *low = map_copy(r.first);
    low->feature_level = MAP_LEVEL_LEAST;
    ck_assert_int_eq(offer(&r, low, false), DKV_CONDITION);
    ck_assert_int_eq(offer(&r, low, true), DKV_OK);
    ck_assert(memjobs_step(r.jobs));
    ck_assert_uint_eq(maps_current(r.maps)->feature_level, MAP_LEVEL_LEAST);
    ck_assert_int_eq(offer(&r, low, true), DKV_CONDITION);
    map_free(low);
    rig_fini(&r);
}
END_TEST

START_TEST(a_map_above_the_known_level_is_unsupported_when_offered_and_when_found)
{
    struct rig r = {.disk = memdisk_new(), .jobs = memjobs_new(), .first = some_map("", MAP_LEVEL_LEAST)};
    ck_assert_int_eq(rig_open_as(&r, false, MAP_LEVEL_LEAST), DKV_OK);
    struct map *raised = map_raise_level(r.first, MAP_FEATURE_LEVEL);
    ck_assert_int_eq(offer(&r, raised, true), DKV_UNSUPPORTED);
    ck_assert_uint_eq(memjobs_pending(r.jobs), 0);
    rig_close(&r);
    ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_OK);
    ck_assert_int_eq(offer(&r, raised, true), DKV_OK);
    ck_assert(memjobs_step(r.jobs));
    rig_close(&r);
    ck_assert_int_eq(rig_open_as(&r, true, MAP_LEVEL_LEAST), DKV_UNSUPPORTED);
    map_free(raised);
    rig_fini(&r);
}
END_TEST

START_TEST(every_flipped_bit_of_the_file_is_corruption_and_another_clusters_file_is_refused)
{
    struct rig r;
    rig_init(&r);
    rig_close(&r);
    size_t bytes = memdisk_get(r.disk, "map").len;
    for (uint64_t bit = 0; bit < bytes * 8; bit += 7) {
        memdisk_flip(r.disk, "map", bit);
        ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_CORRUPT);
        memdisk_flip(r.disk, "map", bit);
    }
    for (size_t len = 0; len < bytes; len += 5) {
        struct memdisk *whole = memdisk_clone(r.disk);
        memdisk_truncate(r.disk, "map", len);
        ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_CORRUPT);
        memdisk_free(r.disk);
        r.disk = whole;
    }
    map_free(r.first);
    r.first = some_map("another", 0);
    ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_LOCKED);
    rig_fini(&r);
}
END_TEST

START_TEST(a_map_that_cannot_be_written_ends_the_node)
{
    struct rig r;
    rig_init(&r);
    struct map *second = later(&r, 1);
    memdisk_fail_call(r.disk, 1, DKV_IO);
    ck_assert_int_eq(offer(&r, second, false), DKV_OK);
    ck_assert(memjobs_step(r.jobs));
    ck_assert_int_eq(r.failure, DKV_IO);
    ck_assert_uint_eq(rig_epoch(&r), 1);
    map_free(second);
    rig_fini(&r);
}
END_TEST

START_TEST(on_a_full_disk_a_map_waits_for_room_and_gives_way_to_a_newer_one)
{
    struct rig r;
    rig_init(&r);
    struct map *second = later(&r, 1);
    struct map *third = later(&r, 2);
    memdisk_limit(r.disk, 10);
    ck_assert_int_eq(offer(&r, second, false), DKV_OK);
    ck_assert(memjobs_step(r.jobs));
    ck_assert_int_eq(r.failure, DKV_OK);
    ck_assert_int_eq(offer(&r, second, false), DKV_CONDITION);
    ck_assert_int_eq(offer(&r, third, false), DKV_OK);
    ck_assert(!memjobs_step(r.jobs));
    maps_turn(r.maps, 1000);
    ck_assert(memjobs_step(r.jobs));
    ck_assert_uint_eq(rig_epoch(&r), 1);
    memdisk_limit(r.disk, UINT64_MAX);
    maps_turn(r.maps, 2000);
    ck_assert(!memjobs_step(r.jobs));
    maps_turn(r.maps, maps_deadline(r.maps));
    ck_assert(memjobs_step(r.jobs));
    ck_assert_uint_eq(rig_epoch(&r), 3);
    ck_assert_uint_eq(maps_deadline(r.maps), UINT64_MAX);
    map_free(second);
    map_free(third);
    rig_fini(&r);
}
END_TEST

/* The job has published it, and the loop has yet to hear so: a new map, or the current one once more. */
START_TEST(a_file_that_is_lost_right_after_it_was_written_is_written_again)
{
    struct rig r;
    rig_init(&r);
    struct map *second = later(&r, 1);
    if (_i == 0) {
        ck_assert_int_eq(offer(&r, second, false), DKV_OK);
    } else {
        maps_write_again(r.maps);
    }
    ck_assert(memjobs_work(r.jobs));
    memdisk_drop(r.disk, "map");
    maps_write_again(r.maps);
    while (maps_doubt_file(r.maps)) {
        ck_assert(memjobs_step(r.jobs));
    }
    ck_assert_uint_eq(memjobs_pending(r.jobs), 0);
    struct map *found = NULL;
    ck_assert_int_eq(maps_peek(memdisk_disk(r.disk), &found), DKV_OK);
    ck_assert_uint_eq(found->epoch, _i == 0 ? 2 : 1);
    ck_assert_uint_eq(r.adopted, _i == 0 ? 1 : 0);
    map_free(found);
    map_free(second);
    rig_fini(&r);
}
END_TEST

START_TEST(a_file_that_cannot_be_written_again_stays_in_doubt_and_ends_nothing)
{
    struct rig r;
    rig_init(&r);
    memdisk_fail_call(r.disk, 0, _i == 0 ? DKV_IO : DKV_NO_SPACE);
    maps_write_again(r.maps);
    ck_assert(memjobs_step(r.jobs));
    ck_assert(!memjobs_step(r.jobs));
    ck_assert(maps_doubt_file(r.maps) && !maps_lack_room(r.maps));
    ck_assert_int_eq(r.failure, DKV_OK);
    maps_write_again(r.maps);
    ck_assert(memjobs_step(r.jobs));
    ck_assert(!maps_doubt_file(r.maps));
    rig_fini(&r);
}
END_TEST

START_TEST(a_start_whose_disk_fails_is_refused_and_the_next_one_begins_anew)
{
    struct rig r = {.disk = memdisk_new(), .jobs = memjobs_new(), .first = some_map("", 0)};
    for (unsigned n = 0; n < 3; n++) {
        memdisk_fail_call(r.disk, n, DKV_IO);
        ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_OK);
        ck_assert_int_eq(maps_keep_first(r.maps), DKV_IO);
        rig_close(&r);
    }
    ck_assert_int_eq(rig_open_as(&r, true, MAP_FEATURE_LEVEL), DKV_OK);
    ck_assert_int_eq(maps_keep_first(r.maps), DKV_OK);
    rig_fini(&r);
}
END_TEST

Suite *maps_suite(void)
{
    Suite *s = suite_create("maps");
    TCase *t = tcase_create("maps");
    tcase_add_test(t, a_new_directory_begins_with_the_first_map_and_finds_it_again);
    tcase_add_test(t, a_map_without_a_journal_is_refused_but_not_written_before_there_is_one);
    tcase_add_test(t, a_first_start_that_ended_before_its_map_does_not_lower_the_level);
    tcase_add_test(t, a_used_directory_without_its_map_begins_at_the_lowest_level);
    tcase_add_test(t, a_map_is_acted_upon_only_when_it_is_on_the_disk);
    tcase_add_test(t, after_a_crash_it_is_the_former_map_or_the_new_one_and_after_publishing_the_new_one);
    tcase_add_test(t, what_is_offered_while_one_is_written_is_next_and_the_newest_counts);
    tcase_add_test(t, only_a_newer_map_of_this_cluster_is_taken);
    tcase_add_test(t, the_log_decides_at_which_level_the_cluster_was_founded);
    tcase_add_test(t, a_map_above_the_known_level_is_unsupported_when_offered_and_when_found);
    tcase_add_test(t, every_flipped_bit_of_the_file_is_corruption_and_another_clusters_file_is_refused);
    tcase_add_test(t, a_map_that_cannot_be_written_ends_the_node);
    tcase_add_test(t, on_a_full_disk_a_map_waits_for_room_and_gives_way_to_a_newer_one);
    tcase_add_loop_test(t, a_file_that_is_lost_right_after_it_was_written_is_written_again, 0, 2);
    tcase_add_loop_test(t, a_file_that_cannot_be_written_again_stays_in_doubt_and_ends_nothing, 0, 2);
    tcase_add_test(t, a_start_whose_disk_fails_is_refused_and_the_next_one_begins_anew);
    suite_add_tcase(s, t);
    return s;
}
