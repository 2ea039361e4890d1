/* test_found.c - directories of known content: what is read of them, and that nothing in them is touched. */
#include "recover/found.h"

#include "base/mem.h"
#include "lib/memdisk.h"
#include "proto/entry.h"
#include "shard/drift_wire.h"
#include "shard/maps.h"
#include "store/snapshot.h"
#include "topo/map.h"
#include "topo/ring.h"
#include "unit/recover/suites.h"
#include "wal/segment.h"
#include "wal/snapfile.h"

#define NODE 2u

static struct map *map;
static struct memdisk *journal_disk;
static struct memdisk *files;
static struct journal *journal;
static struct slice said; /* the node that the directory is said to be of */
static struct found found;
static struct buf why;

static void on_failure(void *ctx, dkv_err err)
{
    (void)ctx;
    ck_abort_msg("%s", err_text(err));
}

static void on_started(void *ctx, dkv_err err)
{
    (void)ctx;
    ck_assert_int_eq(err, DKV_OK);
}

static dkv_err no_replica(void *ctx, uint32_t group, uint64_t replica, bool anew)
{
    (void)ctx, (void)group, (void)replica, (void)anew;
    return DKV_CORRUPT;
}

/* A new node's directory: a map in a file, a journal that is open. */
static void make_directory(uint64_t cluster)
{
    struct journal_config config = {.disk = memdisk_disk(journal_disk),
                                    .cluster = cluster,
                                    .node = NODE,
                                    .incarnation = "some",
                                    .segment_bytes = 1 << 16,
                                    .on_failure = on_failure};
    struct journal_replay replay = {.replica = no_replica}; /* nothing is there */
    ck_assert_int_eq(maps_write_first(memdisk_disk(files), map), DKV_OK);
    ck_assert_int_eq(journal_open(&config, &replay, &journal, &why), DKV_OK);
    journal_start(journal, on_started);
    while (memdisk_step(journal_disk)) {
    }
}

static void setup(void)
{
    struct map_plan plan = {.initial_cluster = "n1=127.0.0.1:7000,n2=127.0.0.1:7001,n3=127.0.0.1:7002",
                            .token = "",
                            .shards = 2,
                            .replicas = 3,
                            .vnodes = 16};
    ck_assert_int_eq(map_bootstrap(&plan, &map, &why), DKV_OK);
    journal_disk = memdisk_new();
    files = memdisk_new();
    make_directory(map->cluster);
}

static void teardown(void)
{
    found_fini(&found);
    if (journal != NULL) {
        journal_abandon(journal);
        journal = NULL;
    }
    memdisk_free(journal_disk);
    memdisk_free(files);
    map_free(map);
    said = (struct slice){0};
    buf_fini(&why);
}

/* n entries from first on, of that term, without data. */
static void put(uint32_t group, uint64_t first, size_t n, uint64_t term)
{
    struct entry entries[16];
    ck_assert_uint_le(n, 16);
    for (size_t i = 0; i < n; i++) {
        entries[i] = (struct entry){.term = term, .type = ENTRY_BARRIER};
    }
    (void)journal_put_entries(journal, group, first, entries, n);
}

static void put_change(uint32_t group, uint64_t index, uint64_t term, const struct members *members)
{
    struct buf data = {0};
    members_encode(members, &data);
    struct entry entry = {.term = term, .type = ENTRY_CHANGE, .data = buf_slice(&data)};
    (void)journal_put_entries(journal, group, index, &entry, 1);
    buf_fini(&data);
}

static void put_snapshot(uint32_t group, uint64_t index, uint64_t term, const struct members *members)
{
    struct buf conf = {0};
    struct buf block = {0};
    struct snapfile f;
    struct snapfile_id id = {.group = group, .index = index, .term = term};
    struct ring *ring = ring_new(map);
    struct state *state = state_new(group, ring);
    struct state_view *view = state_view_open(state);
    members_encode(members, &conf);
    struct snapshot_head head = {
        .cluster = map->cluster, .group = group, .index = index, .term = term, .members = buf_slice(&conf)};
    struct snapshot_writer *w = snapshot_writer_new(&head, view, (struct slice){0});
    ck_assert_int_eq(snapfile_create(&f, memdisk_disk(files), &id, "taken"), DKV_OK);
    for (bool done = false; !done;) {
        buf_reset(&block);
        ck_assert_int_eq(snapshot_write(w, &block, &done), DKV_OK);
        ck_assert_int_eq(snapfile_append(&f, buf_slice(&block)), DKV_OK);
    }
    ck_assert_int_eq(snapfile_publish(&f), DKV_OK);
    snapshot_writer_free(w);
    while (!state_view_close(view)) {
    }
    state_free(state);
    ring_free(ring);
    buf_fini(&block);
    buf_fini(&conf);
}

static void mark(uint32_t group, uint64_t index, uint64_t term, bool anew)
{
    struct journal_mark m = {.index = index, .term = term, .anew = anew};
    (void)journal_put_mark(journal, group, &m);
}

/* The node is killed, and its directory read. */
static dkv_err read_it(void)
{
    struct found_source from = {
        .journal = memdisk_disk(journal_disk), .files = memdisk_disk(files), .name = said};
    if (journal != NULL) {
        (void)journal_put_note(journal, 99, slice_str("the commit indexes leave with it"));
        journal_turn(journal, 1, 0);
        while (memdisk_step(journal_disk)) {
        }
        journal_abandon(journal);
        journal = NULL;
    }
    found_fini(&found);
    buf_reset(&why);
    dkv_err err = found_read(&from, &found, &why);
    ck_assert_int_eq(err == DKV_OK, why.len == 0);
    return err;
}

static void expect_log(uint32_t group, uint64_t term, uint64_t last, uint64_t commit)
{
    const struct found_log *log = &found.logs[group];
    ck_assert_uint_eq(log->term, term);
    ck_assert_uint_eq(log->last, last);
    ck_assert_uint_eq(log->commit, commit);
}

START_TEST(whose_it_is_and_how_far_each_log_goes)
{
    put(1, 1, 5, 1);
    put(1, 6, 2, 3);
    put(0, 1, 1, 2);
    journal_set_commit(journal, 1, 4);
    (void)journal_put_note(journal, 0, slice_str("1"));
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_uint_eq(found.cluster, map->cluster);
    ck_assert_uint_eq(found.node, NODE);
    ck_assert_uint_eq(found.life, 1);
    ck_assert_uint_eq(found.map->epoch, 1);
    expect_log(0, 2, 1, 0);
    expect_log(1, 3, 7, 4);
    expect_log(2, 0, 0, 0);
    ck_assert_uint_eq(found.logs[1].snapshot, 0);
}
END_TEST

static void put_doubt(uint32_t group, uint64_t index)
{
    struct buf note = {0};
    drift_note_encode(index, &note);
    (void)journal_put_note(journal, DRIFT_NOTE_KEYS + group, buf_slice(&note));
    buf_fini(&note);
}

START_TEST(whose_state_was_in_doubt_and_whose_is_not_any_more)
{
    put(1, 1, 5, 1);
    put(2, 1, 5, 1);
    put_doubt(1, 4);
    put_doubt(2, 4);
    put_doubt(2, 0);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert(found.logs[1].in_doubt);
    ck_assert(!found.logs[2].in_doubt);
    ck_assert(!found.logs[0].in_doubt);
}
END_TEST

START_TEST(what_was_overwritten_does_not_count)
{
    put(1, 1, 8, 1);
    put(1, 5, 1, 2); /* overwrites 5 to 8 */
    ck_assert_int_eq(read_it(), DKV_OK);
    expect_log(1, 2, 5, 0);
}
END_TEST

START_TEST(a_replica_made_anew_has_nothing_of_the_former)
{
    put(1, 1, 8, 9);
    journal_set_commit(journal, 1, 8);
    (void)journal_put_replica(journal, 1, 12);
    ck_assert_int_eq(read_it(), DKV_OK);
    expect_log(1, 0, 0, 0);
    ck_assert_uint_eq(found.logs[1].replica, 12);
}
END_TEST

START_TEST(the_life_is_that_of_the_vote_not_of_the_map)
{
    static const uint8_t second[] = {'1', 2, 0, 0, 0};
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_uint_eq(found.life, 0); /* it never voted */
    teardown();
    setup();
    (void)journal_put_note(journal, 0, slice_of(second, sizeof second));
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_uint_eq(found.life, 2);
    ck_assert_uint_eq(map_node(found.map, NODE)->life, 1);
}
END_TEST

START_TEST(by_which_directory_others_are_known_here)
{
    static const uint8_t second[] = "0123456789ABCDEF\x02\0\0";
    (void)journal_put_note(journal, 1, slice_of("0123456789abcdef", INCARNATION_BYTES));
    (void)journal_put_note(journal, 3, slice_of(second, INCARNATION_BYTES + 4));
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_str_eq((const char *)found.incarnation, "some");
    ck_assert_uint_eq(found.peers[0].life, 1);
    ck_assert_mem_eq(found.peers[0].incarnation, "0123456789abcdef", INCARNATION_BYTES);
    ck_assert_uint_eq(found.peers[1].life, 0);
    ck_assert_uint_eq(found.peers[2].life, 2);
    ck_assert_mem_eq(found.peers[2].incarnation, second, INCARNATION_BYTES);
}
END_TEST

static const struct members one = {.at = {{7, MEMBER_VOTER}}, .n = 1};
static const struct members two = {.at = {{7, MEMBER_VOTER}, {8, MEMBER_VOTER}}, .n = 2};

START_TEST(the_configuration_is_the_latest_in_log_or_snapshot)
{
    put_snapshot(1, 6, 2, &two);
    mark(1, 6, 2, true);
    put_change(2, 1, 1, &one);
    put_change(2, 2, 1, &two);
    put(2, 3, 2, 1);
    put_change(0, 1, 1, &one);
    put_change(0, 2, 1, &two);
    put(0, 2, 1, 2); /* in its place */
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_uint_eq(members_voters(&found.logs[0].members), 1);
    ck_assert_uint_eq(members_voters(&found.logs[1].members), 2);
    ck_assert_uint_eq(members_voters(&found.logs[2].members), 2);
}
END_TEST

START_TEST(a_change_behind_the_snapshot_is_later_than_its_own)
{
    put_change(1, 1, 1, &one);
    put(1, 2, 4, 2);
    put_snapshot(1, 5, 2, &one);
    mark(1, 5, 2, false);
    put_change(1, 6, 2, &two);
    ck_assert_int_eq(read_it(), DKV_OK);
    expect_log(1, 2, 6, 5);
    ck_assert_uint_eq(found.logs[1].snapshot, 5);
    ck_assert_int_eq(found.logs[1].usable, DKV_OK);
    ck_assert_uint_eq(members_voters(&found.logs[1].members), 2);
}
END_TEST

START_TEST(a_fetched_snapshot_voids_a_longer_log_and_its_changes_whether_marked_or_not)
{
    put(1, 1, 7, 1);
    put_change(1, 8, 1, &one);
    put_snapshot(1, 5, 2, &two);
    if (_i == 1) {
        mark(1, 5, 2, true);
    }
    ck_assert_int_eq(read_it(), DKV_OK);
    expect_log(1, 2, 5, 5);
    ck_assert_uint_eq(members_voters(&found.logs[1].members), 2);
    ck_assert(!found_is_damaged(&found));
}
END_TEST

START_TEST(a_whole_snapshot_under_the_name_of_another_cannot_be_used)
{
    static const struct snapfile_id marked = {.group = 1, .index = 5, .term = 2};
    static const struct snapfile_id others[] = {{.group = 1, .index = 5, .term = 2}, /* of another cluster */
                                                {.group = 2, .index = 5, .term = 2},
                                                {.group = 1, .index = 4, .term = 2},
                                                {.group = 1, .index = 5, .term = 1}};
    char name[SNAPFILE_NAME_BYTES];
    char to[SNAPFILE_NAME_BYTES];
    map->cluster ^= _i == 0;
    put_snapshot(others[_i].group, others[_i].index, others[_i].term, &one);
    snapfile_name(&others[_i], name);
    snapfile_name(&marked, to);
    if (_i != 0) {
        memdisk_rename(files, name, to);
    }
    mark(1, 5, 2, true);
    put_snapshot(2, 3, 1, &one);
    mark(2, 3, 1, true);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_int_eq(found.logs[1].usable, DKV_CORRUPT);
    ck_assert(found.lacks_snapshot);
}
END_TEST

START_TEST(a_snapshot_that_is_missing_or_damaged_is_told_and_the_others_are_read)
{
    char name[SNAPFILE_NAME_BYTES];
    struct snapfile_id id = {.group = 1, .index = 5, .term = 2};
    snapfile_name(&id, name);
    put_snapshot(1, 5, 2, &one);
    mark(1, 5, 2, true);
    put(2, 1, 3, 1);
    memdisk_flip(files, name, 300);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_int_eq(found.logs[1].usable, DKV_CORRUPT);
    expect_log(1, 2, 5, 5);
    expect_log(2, 1, 3, 0);
    memdisk_drop(files, name);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_int_eq(found.logs[1].usable, DKV_NOT_FOUND);
    put_snapshot(1, 5, 2, &one);
    memdisk_truncate(files, name, memdisk_get(files, name).len - 1);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_int_eq(found.logs[1].usable, DKV_CORRUPT);
}
END_TEST

START_TEST(a_lost_snapshot_is_not_needed_if_the_journal_has_all_that_it_stood_for)
{
    put_change(1, 1, 1, &one);
    put(1, 2, 7, 2);
    mark(1, 5, 2, false);
    put(2, _i == 0 ? 2 : 1, 7, 2); /* the first entry is gone, or they are of another term */
    mark(2, 5, _i == 0 ? 2 : 3, false);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert(found.lacks_snapshot && !found_is_damaged(&found));
    ck_assert_int_eq(found.logs[1].usable, DKV_OK);
    ck_assert_uint_eq(found.logs[1].snapshot, 0);
    ck_assert_uint_eq(found.logs[1].members.n, 1);
    expect_log(1, 2, 8, 5);
    ck_assert_int_eq(found.logs[2].usable, DKV_NOT_FOUND);
}
END_TEST

START_TEST(a_snapshot_beyond_the_journal_takes_the_place_of_its_log_if_it_is_whole)
{
    char name[SNAPFILE_NAME_BYTES];
    put(1, 1, 3, 1);
    put(2, 1, 3, 1);
    put_snapshot(1, 9, 2, &one);
    put_snapshot(1, 7, 2, &one);
    put_snapshot(2, 3, 1, &one); /* it was about to be marked */
    ck_assert_int_eq(read_it(), DKV_OK);
    expect_log(1, 2, 9, 9);
    expect_log(2, 1, 3, 0);
    ck_assert(found.overtaken && found.logs[2].snapshot == 0);
    ck_assert_uint_eq(found.logs[1].snapshot, 9);
    snapfile_name(&(struct snapfile_id){.group = 1, .index = 9, .term = 2}, name);
    memdisk_flip(files, name, 300);
    ck_assert_int_eq(read_it(), DKV_OK);
    expect_log(1, 2, 7, 9);
}
END_TEST

START_TEST(a_newer_snapshot_within_the_log_stands_in_for_one_that_is_gone)
{
    uint64_t term = 2 + (uint64_t)_i; /* that of the log there, or another */
    mark(1, 5, 2, true);
    put(1, 6, 4, 2);
    put_snapshot(1, 8, term, &one);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_int_eq(found.logs[1].usable, DKV_OK);
    expect_log(1, term, _i == 0 ? 9 : 8, 8);
}
END_TEST

START_TEST(a_leftover_snapshot_takes_nothing_of_the_log_wherever_it_is_listed)
{
    put_snapshot(1, _i == 0 ? 3 : 8, 2, &one);
    put_snapshot(1, _i == 0 ? 8 : 3, 2, &one);
    put(1, 7, 14, 2);
    ck_assert_int_eq(read_it(), DKV_OK);
    expect_log(1, 2, 20, 8);
}
END_TEST

START_TEST(of_a_log_that_does_not_follow_its_snapshot_that_is_left)
{
    put_snapshot(1, 5, 2, &one);
    mark(1, 5, 2, true);
    put(1, 7, 1, 2);
    put(2, 7, 1, 2);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_ptr_nonnull(strstr(buf_text(&found.damage), "shard 1 does not follow"));
    expect_log(1, 2, 5, 5);
    ck_assert_int_eq(found.logs[2].usable, DKV_NOT_FOUND);
}
END_TEST

START_TEST(entries_just_behind_a_file_without_a_mark_go_on_from_it_unless_they_are_older)
{
    uint64_t term = 1 + (uint64_t)_i;
    put_snapshot(1, 5, 2, &one);
    put(1, 6, 3, term);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_int_eq(found.logs[1].usable, DKV_OK);
    expect_log(1, term < 2 ? 2 : term, term < 2 ? 5 : 8, 5);
}
END_TEST

START_TEST(a_log_that_ends_before_its_snapshot_is_as_far_as_that)
{
    put(1, 1, 3, 1);
    put_snapshot(1, 5, 2, &one);
    mark(1, 5, 2, false);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert(found_is_damaged(&found));
    expect_log(1, 2, 5, 5);
}
END_TEST

START_TEST(a_log_ends_before_a_gap_in_it)
{
    put(1, 1, 3, 1);
    put(1, 5, 2, 1);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert(found_is_damaged(&found));
    expect_log(1, 1, 3, 0);
}
END_TEST

START_TEST(a_group_that_the_map_does_not_know_is_damage)
{
    put(1, 1, 2, 1);
    put(3, 1, 1, 1);
    put(1, 3, 2, 1);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_ptr_nonnull(strstr(buf_text(&found.damage), "contradict"));
    expect_log(1, 1, 2, 0);
}
END_TEST

START_TEST(any_sound_header_tells_the_node_and_without_one_it_is_refused)
{
    char name[SEGMENT_NAME_BYTES];
    put_snapshot(1, 5, 2, &one);
    for (uint64_t index = 1; index < 16000; index += 16) { /* over several segments */
        put(2, index, 16, index);
        journal_turn(journal, 1, 0);
        while (memdisk_step(journal_disk)) {
        }
    }
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_uint_eq(found.damage.len, 0);
    uint64_t generation = 1;
    for (segment_name(generation, name); memdisk_get(journal_disk, name).len > 0;) {
        ck_assert_int_eq(read_it(), DKV_OK);
        ck_assert_uint_eq(found.node, NODE);
        expect_log(1, 2, 5, 5);
        memdisk_flip(journal_disk, name, 100);
        segment_name(++generation, name);
    }
    ck_assert_uint_gt(generation, 2);
    ck_assert_int_eq(read_it(), DKV_CORRUPT);
}
END_TEST

START_TEST(a_directory_without_a_map_or_a_journal_is_no_members)
{
    struct slice kept = memdisk_get(files, "map");
    struct buf copy = {0};
    buf_put(&copy, kept);
    memdisk_drop(files, "map");
    ck_assert_int_eq(read_it(), DKV_NOT_FOUND);
    memdisk_put(files, "map", buf_slice(&copy));
    ck_assert_int_eq(read_it(), DKV_OK);
    memdisk_flip(files, "map", 200);
    ck_assert_int_eq(read_it(), DKV_CORRUPT);
    memdisk_flip(files, "map", 200);
    memdisk_free(journal_disk);
    journal_disk = memdisk_new();
    ck_assert_int_eq(read_it(), DKV_NOT_FOUND);
    buf_fini(&copy);
}
END_TEST

START_TEST(a_name_stands_in_for_a_lost_journal_and_is_held_against_one_that_is_there)
{
    put_snapshot(1, 5, 2, &one);
    said = slice_str("n2");
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert(!found.headless);
    said = slice_str("n3");
    ck_assert_int_eq(read_it(), DKV_CONFIG);
    memdisk_free(journal_disk);
    journal_disk = memdisk_new();
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert(found.headless && found_is_damaged(&found));
    ck_assert_uint_eq(found.node, 3);
    expect_log(1, 2, 5, 5);
    said = slice_str("n4");
    ck_assert_int_eq(read_it(), DKV_CONFIG);
}
END_TEST

START_TEST(a_journal_beside_the_map_of_another_cluster_is_refused)
{
    journal_abandon(journal);
    memdisk_free(journal_disk);
    memdisk_free(files);
    journal_disk = memdisk_new();
    files = memdisk_new();
    make_directory(map->cluster + 1);
    ck_assert_int_eq(read_it(), DKV_CORRUPT);
}
END_TEST

START_TEST(a_disk_that_fails_is_told)
{
    put(1, 1, 5, 1);
    ck_assert_int_eq(read_it(), DKV_OK);
    memdisk_fail_reads(files, DKV_IO);
    ck_assert_int_eq(read_it(), DKV_IO);
    memdisk_fail_reads(files, DKV_OK);
    memdisk_fail_reads(journal_disk, DKV_IO);
    ck_assert_int_eq(read_it(), DKV_IO);
}
END_TEST

static const struct disk_ops *sound_ops;
static dkv_err open_err;

static dkv_err open_no_snapshot(struct disk *disk, const char *name, struct disk_file **out)
{
    struct snapfile_id id;
    return snapfile_parse_name(name, &id) ? open_err : sound_ops->open(disk, name, out);
}

/* It may be whole: to go on without it would give up what another try can save. */
START_TEST(a_snapshot_that_cannot_be_read_is_not_taken_for_lost_whether_marked_or_not)
{
    struct disk *disk = memdisk_disk(files);
    struct disk_ops ops = *disk->ops;
    put_snapshot(1, 5, 2, &one);
    if (_i % 2 == 1) {
        mark(1, 5, 2, true);
    }
    open_err = _i < 2 ? DKV_IO : DKV_NO_SPACE;
    ops.open = open_no_snapshot;
    sound_ops = disk->ops;
    disk->ops = &ops;
    dkv_err err = read_it();
    disk->ops = sound_ops;
    ck_assert_int_eq(err, open_err);
}
END_TEST

START_TEST(memory_may_run_out_anywhere)
{
    struct found_source from = {.journal = memdisk_disk(journal_disk), .files = memdisk_disk(files)};
    unsigned failed = 0;
    put_snapshot(1, 5, 2, &one);
    mark(1, 5, 2, true);
    put_change(2, 1, 1, &two);
    ck_assert_int_eq(read_it(), DKV_OK);
    for (dkv_err err = DKV_NO_MEMORY; err != DKV_OK;) {
        found_fini(&found);
        mem_fail_after((int)failed);
        err = found_read(&from, &found, &why);
        mem_fail_after(-1);
        failed += err != DKV_OK;
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
    }
    ck_assert_uint_gt(failed, 5);
    expect_log(1, 2, 5, 5);
    ck_assert_int_eq(found.logs[1].usable, DKV_OK);
}
END_TEST

START_TEST(nothing_is_written)
{
    put_snapshot(1, 5, 2, &one);
    mark(1, 5, 2, true);
    memdisk_put(files, "00000001.taken.part", slice_str("what a crash left"));
    ck_assert_int_eq(read_it(), DKV_OK);
    memdisk_fail_write(journal_disk, 0, DKV_IO);
    memdisk_fail_call(journal_disk, 0, DKV_IO);
    memdisk_fail_call(files, 0, DKV_IO);
    ck_assert_int_eq(read_it(), DKV_OK);
    ck_assert_uint_eq(memdisk_pending(journal_disk), 0);
    ck_assert_ptr_nonnull(memdisk_get(files, "00000001.taken.part").data);
}
END_TEST

Suite *found_suite(void)
{
    Suite *s = suite_create("found");
    TCase *c = tcase_create("found");
    tcase_add_checked_fixture(c, setup, teardown);
    tcase_add_test(c, whose_it_is_and_how_far_each_log_goes);
    tcase_add_test(c, whose_state_was_in_doubt_and_whose_is_not_any_more);
    tcase_add_test(c, what_was_overwritten_does_not_count);
    tcase_add_test(c, a_replica_made_anew_has_nothing_of_the_former);
    tcase_add_test(c, the_life_is_that_of_the_vote_not_of_the_map);
    tcase_add_test(c, by_which_directory_others_are_known_here);
    tcase_add_test(c, the_configuration_is_the_latest_in_log_or_snapshot);
    tcase_add_test(c, a_change_behind_the_snapshot_is_later_than_its_own);
    tcase_add_loop_test(c, a_fetched_snapshot_voids_a_longer_log_and_its_changes_whether_marked_or_not, 0, 2);
    tcase_add_loop_test(c, a_whole_snapshot_under_the_name_of_another_cannot_be_used, 0, 4);
    tcase_add_test(c, a_snapshot_that_is_missing_or_damaged_is_told_and_the_others_are_read);
    tcase_add_loop_test(c, a_lost_snapshot_is_not_needed_if_the_journal_has_all_that_it_stood_for, 0, 2);
    tcase_add_test(c, a_snapshot_beyond_the_journal_takes_the_place_of_its_log_if_it_is_whole);
    tcase_add_loop_test(c, a_newer_snapshot_within_the_log_stands_in_for_one_that_is_gone, 0, 2);
    tcase_add_loop_test(c, a_leftover_snapshot_takes_nothing_of_the_log_wherever_it_is_listed, 0, 2);
    tcase_add_test(c, of_a_log_that_does_not_follow_its_snapshot_that_is_left);
    tcase_add_loop_test(c, entries_just_behind_a_file_without_a_mark_go_on_from_it_unless_they_are_older, 0,
                        3);
    tcase_add_test(c, a_log_that_ends_before_its_snapshot_is_as_far_as_that);
    tcase_add_test(c, a_log_ends_before_a_gap_in_it);
    tcase_add_test(c, a_group_that_the_map_does_not_know_is_damage);
    tcase_add_test(c, any_sound_header_tells_the_node_and_without_one_it_is_refused);
    tcase_add_test(c, a_directory_without_a_map_or_a_journal_is_no_members);
    tcase_add_test(c, a_name_stands_in_for_a_lost_journal_and_is_held_against_one_that_is_there);
    tcase_add_test(c, a_journal_beside_the_map_of_another_cluster_is_refused);
    tcase_add_test(c, a_disk_that_fails_is_told);
    tcase_add_loop_test(c, a_snapshot_that_cannot_be_read_is_not_taken_for_lost_whether_marked_or_not, 0, 4);
    tcase_add_test(c, memory_may_run_out_anywhere);
    tcase_add_test(c, nothing_is_written);
    suite_add_tcase(s, c);
    return s;
}
