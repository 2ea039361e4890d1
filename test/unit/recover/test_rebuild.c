/* test_rebuild.c - the directories of a new cluster: what is written into them, from logs of known content.
 */
#include "recover/rebuild.h"

#include "lib/memdisk.h"
#include "proto/command.h"
#include "shard/maps.h"
#include "shard/snapshot_load.h"
#include "store/snapshot.h"
#include "topo/map.h"
#include "topo/ring.h"
#include "unit/recover/suites.h"
#include "wal/segment.h"

#include <stdio.h>

#define SHARD 1u /* of one, which owns all keys */
#define LAST  40u

static struct map *old_map;
static struct map *new_map;
static struct ring *ring;
static struct memdisk *old_journal;
static struct memdisk *old_files;
static struct memdisk *new_journal[2];
static struct memdisk *new_files[2];
static const uint8_t incarnations[2][INCARNATION_BYTES] = {"first", "second"};
static struct state *twin; /* what the old log says */
static struct found found;
static struct plan plan;
static struct found_source source;
static struct disk *targets[2];
static struct rebuild rebuild;
static struct buf why;

static void on_done(void *ctx, dkv_err err)
{
    (void)ctx;
    ck_assert_int_eq(err, DKV_OK);
}

static struct map *make_map(const char *nodes, const char *token)
{
    struct map *map = NULL;
    struct map_plan first = {
        .initial_cluster = nodes, .token = token, .shards = 1, .replicas = 1, .vnodes = 16};
    ck_assert_int_eq(map_bootstrap(&first, &map, &why), DKV_OK);
    return map;
}

static struct journal *open_journal(struct memdisk *disk, const struct map *map, uint32_t node)
{
    struct journal *journal = NULL;
    struct journal_replay nothing = {0};
    struct journal_config config = {.disk = memdisk_disk(disk),
                                    .cluster = map->cluster,
                                    .node = node,
                                    .segment_bytes = SEGMENT_BYTES_LEAST,
                                    .on_failure = on_done};
    ck_assert_int_eq(journal_open(&config, &nothing, &journal, &why), DKV_OK);
    return journal;
}

static void end_journal(struct journal *journal, struct memdisk *disk)
{
    journal_start(journal, on_done);
    journal_close(journal, on_done, NULL);
    while (memdisk_step(disk)) {
    }
}

static uint64_t term_at(uint64_t index)
{
    return index < LAST ? 2 : 3;
}

/* Entry index of the log: a command, but for every fifth. */
static void put_entry(struct journal *journal, uint64_t index)
{
    char key[16];
    struct buf data = {0};
    struct state_result result;
    struct entry entry = {.term = term_at(index), .type = ENTRY_BARRIER};
    bool gone = index % 11 == 0;
    int len = snprintf(key, sizeof key, "key%d", (int)(index % 7));
    struct command c = {.version = 1,
                        .op = gone ? COMMAND_DELETE : COMMAND_PUT,
                        .log_time = index,
                        .key = slice_of(key, (size_t)len),
                        .value = slice_of(&index, gone ? 0 : sizeof index)};
    if (index == 1) {
        struct members one = {.at = {{1, MEMBER_VOTER}}, .n = 1};
        entry.type = ENTRY_CHANGE;
        members_encode(&one, &data);
    } else if (index % 5 != 0) {
        entry.type = ENTRY_COMMAND;
        command_encode(&c, &data);
    }
    entry.data = buf_slice(&data);
    (void)journal_put_entries(journal, SHARD, index, &entry, 1);
    if (entry.type == ENTRY_COMMAND) {
        state_apply(twin, index, &c, &result);
    } else {
        state_skip(twin, index);
    }
    buf_fini(&data);
}

static void setup(void)
{
    old_map = make_map("n1=127.0.0.1:7000,n2=127.0.0.1:7001", "old");
    new_map = make_map("n1=127.0.0.1:7000,n2=127.0.0.1:7001", "new");
    ring = ring_new(old_map);
    old_journal = memdisk_new();
    old_files = memdisk_new();
    for (size_t i = 0; i < 2; i++) {
        new_journal[i] = memdisk_new();
        new_files[i] = memdisk_new();
        targets[i] = memdisk_disk(new_files[i]);
    }
    twin = state_new(SHARD, ring);
    source = (struct found_source){.journal = memdisk_disk(old_journal), .files = memdisk_disk(old_files)};
}

/* A snapshot of what the log says so far, with its mark; the entries stay in the journal. */
static void put_snapshot(struct journal *journal)
{
    struct buf conf = {0};
    struct buf block = {0};
    struct snapfile f;
    struct members one = {.at = {{1, MEMBER_VOTER}}, .n = 1};
    struct snapfile_id id = {.group = SHARD, .index = state_index(twin), .term = term_at(state_index(twin))};
    struct journal_mark mark = {.index = id.index, .term = id.term};
    struct state_view *view = state_view_open(twin);
    members_encode(&one, &conf);
    struct snapshot_head head = {.cluster = old_map->cluster,
                                 .group = SHARD,
                                 .index = id.index,
                                 .term = id.term,
                                 .log_time = state_log_time(twin),
                                 .conf_index = 1,
                                 .members = buf_slice(&conf)};
    struct snapshot_writer *w = snapshot_writer_new(&head, view, (struct slice){0});
    ck_assert_int_eq(snapfile_create(&f, source.files, &id, "taken"), DKV_OK);
    for (bool done = false; !done;) {
        buf_reset(&block);
        ck_assert_int_eq(snapshot_write(w, &block, &done), DKV_OK);
        ck_assert_int_eq(snapfile_append(&f, buf_slice(&block)), DKV_OK);
    }
    ck_assert_int_eq(snapfile_publish(&f), DKV_OK);
    snapshot_writer_free(w);
    while (!state_view_close(view)) {
    }
    (void)journal_put_mark(journal, SHARD, &mark);
    buf_fini(&block);
    buf_fini(&conf);
}

static void make_plan(void)
{
    struct plan_clash clash;
    plan_fini(&plan);
    found_fini(&found);
    ck_assert_int_eq(found_read(&source, &found, &why), DKV_OK);
    ck_assert_int_eq(plan_make(&found, 1, &plan, &clash), DKV_OK);
    rebuild = (struct rebuild){.plan = &plan,
                               .sources = &source,
                               .map = new_map,
                               .ring = ring,
                               .incarnations = incarnations,
                               .files = targets};
}

/* A directory of node 1 whose log has LAST entries if full, else none; then the plan of it alone. A snapshot
 * stands for the first of them; 0: none. */
static void make_old_with(bool full, uint64_t snapshot)
{
    struct journal *journal = open_journal(old_journal, old_map, 1);
    (void)journal_put_note(journal, 0, slice_str("1"));
    for (uint64_t i = 1; full && i <= LAST; i++) {
        put_entry(journal, i);
        if (i == snapshot) {
            put_snapshot(journal);
        }
    }
    end_journal(journal, old_journal);
    ck_assert_int_eq(maps_write_first(source.files, old_map), DKV_OK);
    make_plan();
}

static void make_old(bool full)
{
    make_old_with(full, 0);
}

static void teardown(void)
{
    plan_fini(&plan);
    found_fini(&found);
    state_free(twin);
    for (size_t i = 0; i < 2; i++) {
        memdisk_free(new_journal[i]);
        memdisk_free(new_files[i]);
    }
    memdisk_free(old_journal);
    memdisk_free(old_files);
    ring_free(ring);
    map_free(old_map);
    map_free(new_map);
    buf_fini(&why);
}

/* The node of the new cluster that has the shard. */
static uint32_t seat(void)
{
    return map_shard(new_map, SHARD)->replicas[0].node;
}

/* Of the state that the new cluster begins with, made of a log that ends there. */
static uint64_t rebuilt_hash(uint64_t last)
{
    struct snapshot_loaded loaded;
    ck_assert_int_eq(rebuild_files(&rebuild, &why), DKV_OK);
    struct snapshot_source from = {.disk = targets[seat() - 1],
                                   .ring = ring,
                                   .cluster = new_map->cluster,
                                   .id = {.group = SHARD, .index = last + REBUILD_GAP, .term = 3}};
    ck_assert_int_eq(snapshot_load(&from, &loaded), DKV_OK);
    uint64_t hash = state_hash(loaded.image.state);
    image_free(&loaded.image);
    return hash;
}

static const uint64_t snapshots[] = {0, 1, 23, LAST - 1};

START_TEST(the_state_of_the_whole_log_is_the_new_clusters_snapshot)
{
    struct snapshot_loaded loaded;
    make_old_with(true, snapshots[_i]);
    ck_assert_uint_eq(found.logs[SHARD].snapshot, snapshots[_i]);
    ck_assert_int_eq(rebuild_files(&rebuild, &why), DKV_OK);
    struct snapshot_source from = {.disk = targets[seat() - 1],
                                   .ring = ring,
                                   .cluster = new_map->cluster,
                                   .id = {.group = SHARD, .index = LAST + REBUILD_GAP, .term = 3}};
    ck_assert_int_eq(plan.shards[SHARD].loss, PLAN_UNKNOWN);
    ck_assert_int_eq(snapshot_load(&from, &loaded), DKV_OK);
    state_skip(twin, LAST + REBUILD_GAP);
    ck_assert_uint_gt(state_keys(twin), 3);
    ck_assert_uint_eq(state_hash(loaded.image.state), state_hash(twin));
    ck_assert_uint_eq(image_log_time(&loaded.image), state_log_time(twin));
    ck_assert_uint_eq(loaded.about.members.n, 1);
    ck_assert_uint_eq(loaded.about.members.at[0].id, map_shard(new_map, SHARD)->replicas[0].id);
    image_free(&loaded.image);
    from.cluster = old_map->cluster;
    ck_assert_int_eq(snapshot_load(&from, &loaded), DKV_CORRUPT); /* no old node takes it */
    from.disk = targets[2 - seat()];
    ck_assert_int_eq(snapshot_load(&from, &loaded), DKV_NOT_FOUND);
}
END_TEST

START_TEST(the_new_directories_are_those_of_members_that_vote)
{
    make_old(true);
    ck_assert_int_eq(rebuild_files(&rebuild, &why), DKV_OK);
    for (uint32_t node = 1; node <= 2; node++) {
        struct found made;
        struct found_source from = {.journal = memdisk_disk(new_journal[node - 1]),
                                    .files = targets[node - 1]};
        struct journal *journal = open_journal(new_journal[node - 1], new_map, node);
        rebuild_put_journal(&rebuild, node, journal);
        end_journal(journal, new_journal[node - 1]);
        ck_assert_int_eq(found_read(&from, &made, &why), DKV_OK);
        ck_assert_uint_eq(made.cluster, new_map->cluster);
        ck_assert_uint_eq(made.node, node);
        ck_assert_uint_eq(made.life, 1);
        ck_assert_uint_eq(made.map->epoch, 1);
        ck_assert(!made.overtaken && !made.lacks_snapshot && !found_is_damaged(&made));
        ck_assert_mem_eq(made.peers[2 - node].incarnation, incarnations[2 - node], INCARNATION_BYTES);
        ck_assert_uint_eq(made.logs[SHARD].last, node == seat() ? LAST + REBUILD_GAP : 0);
        ck_assert_uint_eq(made.logs[SHARD].term, node == seat() ? 3 : 0);
        ck_assert_int_eq(made.logs[SHARD].usable, DKV_OK);
        ck_assert_uint_eq(made.logs[META_GROUP].last, 0); /* its first leader writes the map */
        found_fini(&made);
    }
}
END_TEST

START_TEST(a_shard_without_a_log_begins_far_behind_what_it_had)
{
    char name[SNAPFILE_NAME_BYTES];
    struct snapfile_id id = {.group = SHARD, .index = REBUILD_GAP, .term = 1};
    make_old(false);
    ck_assert_int_eq(plan.shards[SHARD].loss, PLAN_ALL);
    ck_assert_int_eq(rebuild_files(&rebuild, &why), DKV_OK);
    snapfile_name(&id, name);
    ck_assert_ptr_nonnull(memdisk_get(new_files[seat() - 1], name).data);
    ck_assert_ptr_nonnull(memdisk_get(new_files[seat() - 1], "map").data);
}
END_TEST

START_TEST(a_log_that_is_there_from_its_first_entry_stands_in_for_a_lost_snapshot)
{
    char name[SNAPFILE_NAME_BYTES];
    make_old_with(true, 23);
    snapfile_name(&(struct snapfile_id){.group = SHARD, .index = 23, .term = 2}, name);
    memdisk_drop(old_files, name);
    make_plan();
    ck_assert_int_eq(plan.shards[SHARD].loss, PLAN_UNKNOWN);
    ck_assert_uint_eq(rebuilt_hash(LAST), state_hash(twin));
}
END_TEST

/* The node ended before it marked a snapshot that it had fetched. */
START_TEST(entries_of_a_log_that_a_snapshot_has_replaced_are_not_applied)
{
    struct journal *journal = open_journal(old_journal, old_map, 1);
    struct journal *lost = open_journal(new_journal[0], old_map, 1);
    struct entry stale = {.term = 1, .type = ENTRY_BARRIER};
    for (uint64_t i = 1; i <= LAST; i++) {
        put_entry(lost, i);
    }
    put_snapshot(lost);
    journal_abandon(lost);
    for (uint64_t i = 1; i <= LAST + 2; i++) {
        (void)journal_put_entries(journal, SHARD, i, &stale, 1);
    }
    end_journal(journal, old_journal);
    ck_assert_int_eq(maps_write_first(source.files, old_map), DKV_OK);
    make_plan();
    ck_assert_uint_eq(rebuilt_hash(LAST), state_hash(twin));
}
END_TEST

START_TEST(a_command_that_cannot_be_read_is_not_passed_over)
{
    struct journal *journal = open_journal(old_journal, old_map, 1);
    struct entry entry = {.term = 2, .type = ENTRY_COMMAND, .data = slice_str("\x01")};
    put_entry(journal, 1);
    (void)journal_put_entries(journal, SHARD, 2, &entry, 1);
    put_entry(journal, 3);
    end_journal(journal, old_journal);
    ck_assert_int_eq(maps_write_first(source.files, old_map), DKV_OK);
    make_plan();
    ck_assert_int_eq(rebuild_files(&rebuild, &why), DKV_CORRUPT);
}
END_TEST

START_TEST(a_journal_that_has_lost_entries_since_the_plan_is_refused)
{
    make_old(true);
    memdisk_free(old_journal);
    old_journal = memdisk_new();
    source.journal = memdisk_disk(old_journal);
    struct journal *journal = open_journal(old_journal, old_map, 1);
    (void)journal_put_entries(journal, SHARD, 1, &(struct entry){.term = 2, .type = ENTRY_BARRIER}, 1);
    end_journal(journal, old_journal);
    ck_assert_int_eq(rebuild_files(&rebuild, &why), DKV_CORRUPT);
}
END_TEST

START_TEST(the_nodes_that_go_on_are_named_and_so_are_their_replicas)
{
    struct buf nodes = {0};
    make_old(true);
    rebuild_put_nodes(&plan, &nodes);
    ck_assert(slice_eq(buf_slice(&nodes), slice_str("n1=127.0.0.1:7000")));
    ck_assert_uint_eq(rebuild_replicas(&plan), 1);
    buf_fini(&nodes);
}
END_TEST

START_TEST(a_disk_that_fails_at_any_call_is_told)
{
    unsigned failed = 0;
    make_old(true);
    for (unsigned n = 0;; n++) {
        buf_reset(&why);
        memdisk_fail_call(new_files[seat() - 1], n, DKV_NO_SPACE);
        dkv_err err = rebuild_files(&rebuild, &why);
        if (err == DKV_OK) {
            break;
        }
        ck_assert_int_eq(err, DKV_NO_SPACE);
        ck_assert_uint_gt(why.len, 0);
        failed++;
    }
    ck_assert_uint_ge(failed, 6); /* create, append, publish: of the map and of a snapshot */
}
END_TEST

/* ---- a long journal, and damage ----------------------------------------------------------------------- */

#define LONG_LAST     600u
#define LONG_SNAPSHOT 480u /* the second; the first stood for half of that */

static uint64_t hashes[LONG_LAST + 1]; /* of the state after each entry */

static void settle(struct journal *journal)
{
    journal_turn(journal, 1, 0);
    while (memdisk_step(old_journal)) {
    }
}

/* As a node leaves it: a batch for each entry, the first snapshot and the oldest segments gone, the next
 * ones kept for reuse. */
static void make_long(void)
{
    char name[SNAPFILE_NAME_BYTES];
    struct journal *journal = open_journal(old_journal, old_map, 1);
    journal_start(journal, on_done);
    (void)journal_put_note(journal, 0, slice_str("1"));
    for (uint64_t i = 1; i <= LONG_LAST; i++) {
        put_entry(journal, i);
        hashes[i] = state_hash(twin);
        settle(journal);
        if (i == LONG_SNAPSHOT / 2 || i == LONG_SNAPSHOT) {
            put_snapshot(journal);
            settle(journal);
            journal_release(journal, SHARD, i);
        }
    }
    journal_close(journal, on_done, NULL);
    while (memdisk_step(old_journal)) {
    }
    snapfile_name(&(struct snapfile_id){.group = SHARD, .index = LONG_SNAPSHOT / 2, .term = 3}, name);
    memdisk_drop(old_files, name);
    ck_assert_int_eq(maps_write_first(source.files, old_map), DKV_OK);
}

/* The new cluster has the state that the old one had after some entry: returns which. */
static uint64_t salvage(void)
{
    make_plan();
    uint64_t last = found.logs[SHARD].last;
    ck_assert(last >= LONG_SNAPSHOT && last <= LONG_LAST);
    ck_assert(last == LONG_LAST || (found.damage.len > 0 && plan.shards[SHARD].here == 0));
    ck_assert_uint_eq(rebuilt_hash(last), hashes[last]);
    return last;
}

static bool has_segment(uint64_t generation, char name[SEGMENT_NAME_BYTES])
{
    segment_name(generation, name);
    return memdisk_get(old_journal, name).len > 0;
}

static uint64_t oldest_segment(void)
{
    char name[SEGMENT_NAME_BYTES];
    uint64_t generation = 1;
    while (!has_segment(generation, name)) {
        generation++;
    }
    return generation;
}

START_TEST(wherever_a_bit_flips_all_entries_before_it_are_saved)
{
    char name[SEGMENT_NAME_BYTES];
    uint64_t reached = LONG_SNAPSHOT;
    make_long();
    ck_assert_uint_gt(oldest_segment(), 1);
    for (uint64_t generation = oldest_segment(); has_segment(generation, name); generation++) {
        for (uint64_t bit = 0; bit < 8 * (uint64_t)SEGMENT_BYTES_LEAST; bit += 331) { /* less than a batch */
            memdisk_flip(old_journal, name, bit);
            uint64_t last = salvage();
            memdisk_flip(old_journal, name, bit);
            if (found.damage.len > 0) {
                ck_assert(last == reached || last == reached + 1);
                reached = last;
            }
        }
    }
    ck_assert_uint_ge(reached, LONG_LAST - 1);
}
END_TEST

START_TEST(the_entries_before_a_missing_segment_are_saved_and_none_behind_it)
{
    char name[SEGMENT_NAME_BYTES];
    uint64_t reached = LONG_SNAPSHOT;
    make_long();
    for (uint64_t generation = oldest_segment() + 1; has_segment(generation, name); generation++) {
        struct buf away = {0};
        buf_put(&away, memdisk_get(old_journal, name));
        memdisk_drop(old_journal, name);
        uint64_t last = salvage();
        ck_assert(last < LONG_LAST && (last > reached || reached == LONG_SNAPSHOT));
        reached = last;
        memdisk_put(old_journal, name, buf_slice(&away));
        buf_fini(&away);
    }
    ck_assert_uint_gt(reached, LONG_SNAPSHOT);
}
END_TEST

START_TEST(so_are_those_in_a_segment_that_is_cut_short)
{
    char name[SEGMENT_NAME_BYTES];
    uint64_t newest = 0;
    make_long();
    for (uint64_t generation = oldest_segment(); has_segment(generation, name); generation++) {
        newest = generation;
    }
    segment_name(newest - 1, name);
    memdisk_truncate(old_journal, name, SEGMENT_BYTES_LEAST / 2);
    uint64_t of_half = salvage();
    memdisk_truncate(old_journal, name, SEGMENT_HEAD_BYTES);
    ck_assert_uint_gt(of_half, salvage());
}
END_TEST

START_TEST(damage_in_a_segment_that_is_no_longer_needed_costs_nothing_once_it_is_taken_away)
{
    char name[SEGMENT_NAME_BYTES];
    make_long();
    ck_assert(has_segment(oldest_segment() + 1, name));
    memdisk_flip(old_journal, name, 9000);
    ck_assert_uint_eq(salvage(), LONG_SNAPSHOT);
    memdisk_drop(old_journal, name);
    ck_assert(has_segment(oldest_segment(), name));
    memdisk_drop(old_journal, name);
    ck_assert_uint_eq(salvage(), LONG_LAST);
    ck_assert_uint_eq(found.damage.len, 0);
}
END_TEST

START_TEST(a_shard_whose_log_begins_behind_a_lost_snapshot_begins_empty_and_far_behind_it)
{
    char name[SNAPFILE_NAME_BYTES];
    make_long();
    snapfile_name(&(struct snapfile_id){.group = SHARD, .index = LONG_SNAPSHOT, .term = 3}, name);
    memdisk_drop(old_files, name);
    make_plan();
    ck_assert_int_eq(plan.shards[SHARD].loss, PLAN_ALL);
    ck_assert_int_eq(rebuild_files(&rebuild, &why), DKV_OK);
    snapfile_name(&(struct snapfile_id){.group = SHARD, .index = LONG_LAST + REBUILD_GAP, .term = 1}, name);
    ck_assert_ptr_nonnull(memdisk_get(new_files[seat() - 1], name).data);
}
END_TEST

Suite *rebuild_suite(void)
{
    Suite *s = suite_create("rebuild");
    TCase *c = tcase_create("rebuild");
    tcase_set_timeout(c, 60);
    tcase_add_checked_fixture(c, setup, teardown);
    tcase_add_loop_test(c, the_state_of_the_whole_log_is_the_new_clusters_snapshot, 0,
                        sizeof snapshots / sizeof snapshots[0]);
    tcase_add_test(c, the_new_directories_are_those_of_members_that_vote);
    tcase_add_test(c, a_shard_without_a_log_begins_far_behind_what_it_had);
    tcase_add_test(c, a_log_that_is_there_from_its_first_entry_stands_in_for_a_lost_snapshot);
    tcase_add_test(c, entries_of_a_log_that_a_snapshot_has_replaced_are_not_applied);
    tcase_add_test(c, a_command_that_cannot_be_read_is_not_passed_over);
    tcase_add_test(c, a_journal_that_has_lost_entries_since_the_plan_is_refused);
    tcase_add_test(c, the_nodes_that_go_on_are_named_and_so_are_their_replicas);
    tcase_add_test(c, a_disk_that_fails_at_any_call_is_told);
    tcase_add_test(c, wherever_a_bit_flips_all_entries_before_it_are_saved);
    tcase_add_test(c, the_entries_before_a_missing_segment_are_saved_and_none_behind_it);
    tcase_add_test(c, so_are_those_in_a_segment_that_is_cut_short);
    tcase_add_test(c, damage_in_a_segment_that_is_no_longer_needed_costs_nothing_once_it_is_taken_away);
    tcase_add_test(c, a_shard_whose_log_begins_behind_a_lost_snapshot_begins_empty_and_far_behind_it);
    suite_add_tcase(s, c);
    return s;
}
