/* test_snapshots.c - whole nodes that take, serve, fetch and load snapshots, in virtual time. */
#include "base/log.h"
#include "base/mem.h"
#include "front/info.h"
#include "shard/node_internal.h"
#include "shard/snapshots_internal.h"
#include "sim/world.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define SHARD     1u
#define NEVER     (1ull << 40) /* bytes to hold back: no snapshot but those asked for */
#define FEW       60u          /* keys */
#define MANY      300u         /* more entries than stay in memory behind a snapshot */
#define VALUE     1024u        /* bytes, which do not compress: MANY of them are some pieces */
#define PIECE     (32u << 10)
#define TRAILING  16u
#define STEPS_MAX 4000

/* Quiet when it holds: the framework keeps a record of each of its own checks, which millions of them would
 * drown in. */
#define must(condition)                                                                                      \
    do {                                                                                                     \
        if (!(condition)) {                                                                                  \
            ck_abort_msg("%s", #condition);                                                                  \
        }                                                                                                    \
    } while (0)

static struct world *world;
static uint64_t version; /* of all values; rises by 1 with every fill */

/* ---- the cluster -------------------------------------------------------------------------------------- */

static void await_voting(uint32_t id)
{
    while (node_replica(world->hosts[id].node, SHARD) == NULL) {
        must(world->now_ms < 20000);
        world_step(world, world->now_ms + 5);
    }
}

static void begin(uint64_t seed, uint32_t n)
{
    version = 0;
    world = world_new(seed, n, n, 1);
    world->snapshot_bytes = NEVER;
    world->piece_bytes = PIECE;
    world->trailing_entries = TRAILING;
    for (uint32_t id = 1; id <= n; id++) {
        world_start(world, id);
    }
    for (uint32_t id = 1; id <= n; id++) {
        await_voting(id);
    }
}

static void pass(uint64_t ms)
{
    for (uint64_t end = world->now_ms + ms; world->now_ms < end;) {
        world_step(world, end);
    }
}

static uint32_t leader(void)
{
    for (uint64_t end = world->now_ms + 20000; world_leader(world, SHARD) == 0;) {
        must(world->now_ms < end);
        world_step(world, end);
    }
    return world_leader(world, SHARD);
}

static struct replica *replica_at(uint32_t id)
{
    struct host *h = &world->hosts[id];
    return h->up ? node_replica(h->node, SHARD) : NULL;
}

static const struct snapshots_stats *stats_at(uint32_t id)
{
    return snapshots_stats(world->hosts[id].node->snapshots);
}

static void restart(uint32_t id)
{
    world_start(world, id);
    ck_assert_msg(world->hosts[id].up, "%s", world->hosts[id].why);
}

/* ---- its content -------------------------------------------------------------------------------------- */

enum put_state { PUT_NEW, PUT_WAITS, PUT_DONE };

struct put {
    struct replica_write op;
    enum put_state state;
    char key[16];
    uint8_t value[VALUE];
};

/* Leaders come and go; what was perhaps put is put again. */
static void on_put(struct replica_write *op, dkv_err err)
{
    struct put *p = CONTAINER(op, struct put, op);
    p->state = err == DKV_OK ? PUT_DONE : PUT_NEW;
    must(err != DKV_OK || op->result.err == DKV_OK);
}

static void value_of(uint64_t key, uint64_t of_version, uint8_t out[VALUE])
{
    struct rng rng = {.state = key * 1000003 + of_version};
    for (size_t i = 0; i < VALUE; i += 8) {
        uint64_t r = rng_next(&rng);
        memcpy(out + i, &r, 8);
    }
}

static void put_start(struct put *p)
{
    p->state = PUT_WAITS;
    p->op = (struct replica_write){
        .command = {.op = COMMAND_PUT, .key = slice_str(p->key), .value = slice_of(p->value, VALUE)},
        .queue_deadline_ms = world->now_ms + 1000,
        .deadline_ms = world->now_ms + 2000,
        .cb = on_put,
    };
    replica_write(replica_at(leader()), &p->op);
    world->hosts[leader()].node->deadline_ms = 0; /* the queue is looked at in the next turn */
}

/* Put that many keys, all with a new value, through whoever leads. */
static void fill(uint64_t keys)
{
    struct put *puts = mem_zalloc(keys, sizeof *puts);
    uint64_t end = world->now_ms + 60000;
    version++;
    for (uint64_t i = 0; i < keys; i++) {
        snprintf(puts[i].key, sizeof puts[i].key, "k%06u", (unsigned)i);
        value_of(i, version, puts[i].value);
    }
    for (uint64_t done = 0; done < keys;) {
        done = 0;
        for (uint64_t i = 0; i < keys; i++) {
            done += puts[i].state == PUT_DONE;
            if (puts[i].state == PUT_NEW) {
                put_start(&puts[i]);
            }
        }
        must(world->now_ms < end);
        world_step(world, world->now_ms + 5);
    }
    mem_free(puts);
}

static bool holds(uint32_t id, uint64_t keys)
{
    struct replica *r = replica_at(id);
    uint8_t value[VALUE];
    char key[16];
    struct state_item item;
    for (uint64_t i = 0; r != NULL && i < keys; i++) {
        snprintf(key, sizeof key, "k%06u", (unsigned)i);
        value_of(i, version, value);
        if (state_get(replica_state(r), slice_str(key), &item) != DKV_OK ||
            !slice_eq(item.value, slice_of(value, VALUE))) {
            return false;
        }
    }
    return r != NULL && state_keys(replica_state(r)) == keys;
}

static void await_content(uint32_t id, uint64_t keys)
{
    for (uint64_t end = world->now_ms + 60000; !holds(id, keys);) {
        must(world->now_ms < end);
        world_step(world, world->now_ms + 20);
    }
}

static void snapshot_now(uint32_t id)
{
    uint64_t before = stats_at(id)->taken;
    node_snapshot_now(world->hosts[id].node, SHARD);
    for (uint64_t end = world->now_ms + 10000; stats_at(id)->taken == before;) {
        must(world->now_ms < end);
        world_step(world, world->now_ms + 5);
    }
}

/* ---- its files ---------------------------------------------------------------------------------------- */

/* Published snapshots of the shard at that node; the name of the last one seen goes to name, if not NULL. */
static size_t files_at(uint32_t id, char *name)
{
    struct disk *disk = memdisk_disk(world->hosts[id].files);
    struct snapfile_id file;
    struct buf names = {0};
    size_t n = 0;
    must(disk->ops->list(disk, &names) == DKV_OK);
    for (size_t at = 0; at < names.len;) {
        const char *each = (const char *)names.data + at;
        at += strlen(each) + 1;
        if (snapfile_parse_name(each, &file) && file.group == SHARD) {
            n++;
            if (name != NULL) {
                snprintf(name, SNAPFILE_NAME_BYTES, "%s", each);
            }
        }
    }
    buf_fini(&names);
    return n;
}

/* Files of any name, but not the map. */
static size_t all_files_at(uint32_t id)
{
    struct disk *disk = memdisk_disk(world->hosts[id].files);
    struct buf names = {0};
    size_t n = 0;
    must(disk->ops->list(disk, &names) == DKV_OK);
    for (size_t at = 0; at < names.len; at += strlen((const char *)names.data + at) + 1) {
        n += strcmp((const char *)names.data + at, "map") != 0;
    }
    buf_fini(&names);
    return n;
}

/* ---- taking ------------------------------------------------------------------------------------------- */

START_TEST(a_crash_at_any_step_of_a_snapshot_loses_nothing)
{
    bool taken = false;
    for (int steps = 0; !taken; steps++) {
        ck_assert_int_lt(steps, STEPS_MAX);
        begin((uint64_t)steps + 1, 1);
        fill(FEW);
        snapshot_now(1);
        fill(FEW);
        node_snapshot_now(world->hosts[1].node, SHARD);
        for (int i = 0; i < steps; i++) {
            world_step(world, world->now_ms + 1);
        }
        taken = stats_at(1)->taken == 2 && files_at(1, NULL) == 1;
        world_kill(world, 1, steps % 2 == 0);
        restart(1);
        await_content(1, FEW);
        ck_assert_uint_eq(all_files_at(1), 1); /* what no mark names is gone */
        fill(FEW);
        snapshot_now(1);
        await_content(1, FEW);
        world_free(world);
    }
}
END_TEST

START_TEST(a_disk_that_fails_costs_an_attempt_and_nothing_else)
{
    static const dkv_err errs[] = {DKV_IO, DKV_NO_SPACE};
    bool failed = true;
    log_set_level(LOG_ERROR);
    for (unsigned n = 0; failed; n++) {
        ck_assert_uint_lt(n, 100);
        begin(7 + n, 1);
        fill(FEW);
        snapshot_now(1);
        fill(FEW);
        memdisk_fail_call(world->hosts[1].files, n, errs[_i]);
        snapshot_now(1); /* perhaps not at the first attempt */
        failed = stats_at(1)->failed > 0;
        ck_assert(holds(1, FEW));
        ck_assert_uint_eq(world->hosts[1].ended, 0);
        world_kill(world, 1, true);
        restart(1);
        await_content(1, FEW);
        ck_assert_uint_eq(all_files_at(1), 1);
        world_free(world);
        ck_assert_uint_gt(n + failed, 0); /* the first call of all did fail */
    }
}
END_TEST

START_TEST(a_node_is_unhealthy_while_its_snapshots_keep_failing)
{
    struct info_check check = {0};
    log_set_level(LOG_ERROR);
    begin(3, 1);
    fill(FEW);
    node_snapshot_now(world->hosts[1].node, 1);
    for (unsigned n = 0; n < SNAPSHOT_FAILURES_ILL; n++) {
        info_first_failure(world->hosts[1].router, &check);
        ck_assert_uint_eq(check.reason.len, 0);
        memdisk_fail_call(world->hosts[1].files, 0, _i == 0 ? DKV_IO : DKV_NO_SPACE); /* as a quota does */
        while (stats_at(1)->failed == n) {
            pass(10);
        }
    }
    info_first_failure(world->hosts[1].router, &check);
    ck_assert_ptr_nonnull(strstr(buf_text(&check.reason), "the last 3 snapshots of shard 1 failed"));
    buf_fini(&check.reason);
    pass(SNAPSHOT_RETRY_MS_MAX);
    info_first_failure(world->hosts[1].router, &check);
    ck_assert_uint_eq(check.reason.len, 0);
    world_free(world);
}
END_TEST

START_TEST(nothing_new_is_no_reason_for_another_snapshot)
{
    begin(3, 1);
    fill(FEW);
    snapshot_now(1);
    node_snapshot_all(world->hosts[1].node);
    pass(1000);
    ck_assert_uint_eq(stats_at(1)->taken, 2); /* group 0 had none */
    node_snapshot_all(world->hosts[1].node);
    pass(1000);
    ck_assert_uint_eq(stats_at(1)->taken, 2);
    world_free(world);
}
END_TEST

START_TEST(a_question_beyond_its_end_does_not_make_a_file_a_damaged_one)
{
    begin(3, 3);
    fill(FEW);
    snapshot_now(1);
    struct snapshots *s = world->hosts[1].node->snapshots;
    struct snapshot_fetch f = {.id = s->marked[SHARD].id, .hash = s->marked[SHARD].words.hash, .length = 10};
    uint64_t taken = stats_at(1)->taken;
    static const uint64_t offsets[] = {NEVER, 0, NEVER}; /* before and after it has a place */
    for (size_t i = 0; i < sizeof offsets / sizeof offsets[0]; i++) {
        f.offset = offsets[i];
        serve_fetch(s, 2, &f, world->now_ms);
        pass(200);
    }
    ck_assert_uint_eq(stats_at(1)->served, 1);
    ck_assert_uint_eq(stats_at(1)->taken, taken);
    world_free(world);
}
END_TEST

/* Many shards with a short log each fill a memory as one with a long log does. */
START_TEST(when_the_memory_is_nearly_full_a_short_log_goes_too)
{
    begin(3, 1);
    world_kill(world, 1, true);
    world->trailing_entries = 0; /* as many as usual */
    restart(1);
    for (int i = 0; i < 10; i++) {
        fill(FEW);
    }
    struct node *n = world->hosts[1].node;
    const struct group *g = replica_group(replica_at(1));
    pass(1000);
    ck_assert_uint_eq(stats_at(1)->taken, 0);
    ck_assert_uint_gt(group_log_bytes(g), 10 * FEW * VALUE);
    ck_assert_uint_lt(group_log_bytes(g), SNAPSHOT_TRAILING_BYTES);
    node_limit_memory(n, node_memory(n) / 10 * 11);
    pass(1000);
    ck_assert_uint_ge(stats_at(1)->taken, 1);
    ck_assert_uint_lt(group_log_bytes(g), 2 * FEW * VALUE);
    world_free(world);
}
END_TEST

START_TEST(overwriting_for_long_keeps_the_directories_small)
{
    begin(5, 3);
    for (uint32_t id = 1; id <= 3; id++) {
        world_kill(world, id, true);
    }
    world->snapshot_bytes = 4 * world->segment_bytes;
    for (uint32_t id = 1; id <= 3; id++) {
        restart(id);
    }
    uint64_t live = FEW * (uint64_t)VALUE + EVENTS_BYTES_MAX;
    /* Of snapshots, which hold the events for watchers, too: one, the next, and one that is fetched. Of
     * segments: the one being written, the spare one, and three that are filled while snapshots are on their
     * way. */
    uint64_t bound = 3 * live + world->snapshot_bytes + 5 * world->segment_bytes;
    for (int i = 0; i < 300; i++) { /* 18 MiB at each node */
        fill(FEW);
        pass(100);
        for (uint32_t id = 1; id <= 3; id++) {
            uint64_t used = world_disk_usage(world->hosts[id].disk).bytes +
                            world_disk_usage(world->hosts[id].files).bytes;
            ck_assert_msg(used <= bound, "node %u uses %u of %u bytes", id, (unsigned)used, (unsigned)bound);
        }
    }
    for (uint32_t id = 1; id <= 3; id++) {
        ck_assert_uint_gt(stats_at(id)->taken, 5);
        await_content(id, FEW);
        world_kill(world, id, true);
        restart(id);
        await_content(id, FEW);
    }
    world_free(world);
}
END_TEST

/* ---- loading ------------------------------------------------------------------------------------------ */

START_TEST(a_node_whose_snapshot_is_missing_or_damaged_does_not_start)
{
    char name[SNAPFILE_NAME_BYTES];
    begin(9, 1);
    fill(FEW);
    snapshot_now(1);
    world_kill(world, 1, true);
    ck_assert_uint_eq(files_at(1, name), 1);
    if (_i == 0) {
        memdisk_drop(world->hosts[1].files, name);
    } else {
        memdisk_flip(world->hosts[1].files, name, 1000);
    }
    world_start(world, 1);
    ck_assert(!world->hosts[1].up);
    ck_assert_uint_eq(world->hosts[1].ended, FATAL_STORAGE);
    ck_assert_ptr_nonnull(strstr(world->hosts[1].why, name));
    ck_assert_ptr_nonnull(strstr(world->hosts[1].why, _i == 0 ? "missing" : "damaged"));
    ck_assert_ptr_nonnull(strstr(world->hosts[1].why, "dkvctl member replace n1"));
    world_free(world);
}
END_TEST

/* ---- receiving ---------------------------------------------------------------------------------------- */

/* A follower was down while the log went on without it: whoever leads has a snapshot only. */
static uint32_t behind(uint64_t seed)
{
    begin(seed, 3);
    fill(FEW);
    pass(500);
    uint32_t away = leader() % 3 + 1;
    await_content(away, FEW);
    snapshot_now(away);
    world_kill(world, away, true);
    fill(MANY);
    fill(MANY);
    for (uint32_t id = 1; id <= 3; id++) {
        if (id != away) {
            await_content(id, MANY);
            snapshot_now(id);
        }
    }
    return away;
}

/* The follower's fetch, as far as it has come: bytes. */
static uint64_t fetched(uint32_t id)
{
    uint64_t bytes = 0;
    struct disk *disk = memdisk_disk(world->hosts[id].files);
    struct buf names = {0};
    must(disk->ops->list(disk, &names) == DKV_OK);
    for (size_t at = 0; at < names.len; at += strlen((const char *)names.data + at) + 1) {
        const char *name = (const char *)names.data + at;
        if (strstr(name, ".fetched.part") != NULL) {
            bytes = memdisk_get(world->hosts[id].files, name).len;
        }
    }
    buf_fini(&names);
    return bytes;
}

static void await_fetched(uint32_t id, uint64_t bytes)
{
    for (uint64_t end = world->now_ms + 20000; fetched(id) < bytes;) {
        must(world->now_ms < end);
        world_step(world, world->now_ms + 1);
    }
}

START_TEST(a_follower_far_behind_gets_it_piece_by_piece_over_a_link_that_breaks_at_each)
{
    uint32_t away = behind(11);
    uint64_t had = 0;
    unsigned breaks = 0;
    restart(away);
    for (uint64_t end = world->now_ms + 60000; !holds(away, MANY);) {
        must(world->now_ms < end);
        world_step(world, world->now_ms + 1);
        if (fetched(away) > had) {
            had = fetched(away);
            breaks++;
            net_sim_reset(world->net, leader(), away);
        }
    }
    pass(100); /* the mark becomes durable */
    uint64_t pieces = (MANY * (uint64_t)VALUE) / PIECE + 1;
    ck_assert_uint_ge(breaks, pieces - 1); /* the last one is not seen for long */
    ck_assert_uint_eq(stats_at(away)->installed, 1);
    ck_assert_uint_eq(stats_at(away)->bad, 0);
    /* It went on where it was: no more was sent than the file, and a piece for each break. */
    ck_assert_uint_le(stats_at(leader())->served, pieces + breaks + 1);
    world_kill(world, away, true);
    restart(away);
    await_content(away, MANY);
    ck_assert_uint_eq(files_at(away, NULL), 1);
    ck_assert_uint_eq(all_files_at(away), 1);
    world_free(world);
}
END_TEST

START_TEST(a_receiver_may_crash_at_any_step)
{
    bool installed = false;
    for (int steps = 0; !installed; steps += 7) {
        ck_assert_int_lt(steps, STEPS_MAX);
        uint32_t away = behind((uint64_t)steps + 13);
        restart(away);
        for (int i = 0; i < steps; i++) {
            world_step(world, world->now_ms + 1);
        }
        installed = stats_at(away)->installed > 0 && files_at(away, NULL) == 1;
        world_kill(world, away, steps % 2 == 0);
        restart(away);
        await_content(away, MANY);
        pass(1000);
        ck_assert_uint_eq(all_files_at(away), 1);
        world_free(world);
    }
}
END_TEST

START_TEST(what_does_not_fit_is_not_fetched_until_it_does)
{
    uint32_t away = behind(21);
    struct memdisk *d = world->hosts[away].files;
    world->floor.bytes = (uint64_t)MANY * VALUE / 8;
    world_leave_room(d, (uint64_t)MANY * VALUE / 2);
    restart(away);
    pass(10000);
    ck_assert_uint_eq(stats_at(leader())->served, 0);
    struct info_check check = {0};
    info_first_failure(world->hosts[away].router, &check);
    ck_assert_str_eq(buf_text(&check.reason), "shard 1 is far behind here, and waits for a snapshot");
    buf_fini(&check.reason);
    memdisk_limit(d, UINT64_MAX);
    await_content(away, MANY);
    info_first_failure(world->hosts[away].router, &check);
    ck_assert_uint_eq(check.reason.len, 0);
    world_free(world);
}
END_TEST

START_TEST(a_receiver_whose_disk_fails_tries_again)
{
    bool failed = true;
    for (unsigned n = 0; failed; n++) {
        ck_assert_uint_lt(n, 100);
        uint32_t away = behind(17 + n);
        restart(away);
        memdisk_fail_call(world->hosts[away].files, n, n % 2 == 0 ? DKV_IO : DKV_NO_SPACE);
        await_content(away, MANY);
        pass(1000);
        failed = stats_at(away)->failed > 0;
        ck_assert_uint_eq(world->hosts[away].ended, 0);
        ck_assert_uint_gt(n + failed, 0);
        world_kill(world, away, true);
        restart(away);
        await_content(away, MANY);
        world_free(world);
    }
}
END_TEST

/* Flipped, cut short or gone. Nothing is written meanwhile, or there is something new to take; the third node
 * is up, or nothing can be written without the one that waits. */
START_TEST(a_damaged_file_is_refused_and_a_new_one_is_taken)
{
    char name[SNAPFILE_NAME_BYTES];
    uint32_t away = behind(19);
    uint32_t from = leader();
    struct memdisk *files = world->hosts[from].files;
    log_set_level(LOG_ERROR);
    ck_assert_uint_eq(files_at(from, name), 1);
    if (_i % 3 == 0) {
        memdisk_flip(files, name, 8 * 200000);
    } else if (_i % 3 == 1) {
        memdisk_truncate(files, name, 200000);
    } else {
        memdisk_drop(files, name);
    }
    if (_i / 3 == 1) {
        fill(MANY);
    } else if (_i / 3 == 2) {
        world_kill(world, 6 - away - from, true);
    }
    restart(away);
    await_content(away, MANY);
    pass(100);
    ck_assert_uint_eq(stats_at(away)->bad > 0, _i % 3 == 0);
    ck_assert_uint_eq(stats_at(away)->installed, 1);
    world_kill(world, from, true);
    restart(from); /* from the new file */
    await_content(from, MANY);
    world_free(world);
}
END_TEST

START_TEST(a_leader_that_can_read_no_snapshot_says_so_and_hands_over)
{
    struct info_check check = {0};
    uint32_t away = behind(19);
    uint32_t from = leader();
    uint64_t taken = stats_at(from)->taken;
    log_set_level(LOG_ERROR);
    memdisk_fail_reads(world->hosts[from].files, DKV_IO);
    restart(away);
    await_content(away, MANY);
    ck_assert_uint_ne(leader(), from);
    ck_assert_uint_le(stats_at(from)->taken - taken, 5);
    info_first_failure(world->hosts[from].router, &check);
    ck_assert_ptr_nonnull(strstr(buf_text(&check.reason), "could not be read back"));
    buf_fini(&check.reason);
    memdisk_fail_reads(world->hosts[from].files, DKV_OK);
    pass(20000);
    ck_assert_uint_ne(leader(), from);
    ck_assert_uint_le(stats_at(from)->taken - taken, 5);
    info_first_failure(world->hosts[from].router, &check);
    ck_assert_uint_eq(check.reason.len, 0);
    world_free(world);
}
END_TEST

START_TEST(one_bad_file_moves_no_leader_while_it_waits_for_the_next_unless_snapshots_fail)
{
    char name[SNAPFILE_NAME_BYTES];
    uint32_t away = behind(19);
    uint32_t from = leader();
    struct snapshots *s = world->hosts[from].node->snapshots;
    log_set_level(LOG_ERROR);
    ck_assert_uint_eq(files_at(from, name), 1);
    memdisk_drop(world->hosts[from].files, name);
    s->look_ms = world->now_ms + UINT64_C(4) * SNAPSHOT_SUSPECT_MS;
    s->retry_at_ms = _i == 1 ? s->look_ms : 0; /* those of another shard do */
    restart(away);
    pass(UINT64_C(4) * SNAPSHOT_SUSPECT_MS - 100);
    ck_assert_uint_eq(snapshots_unread(s, SHARD), _i == 1 ? SNAPSHOT_FAILURES_ILL : 1);
    await_content(away, MANY);
    ck_assert_int_eq(leader() != from, _i);
    world_free(world);
}
END_TEST

START_TEST(a_file_that_is_replaced_meanwhile_is_fetched_to_its_end)
{
    uint32_t away = behind(23);
    restart(away);
    await_fetched(away, 1);
    fill(FEW);
    version--; /* the keys behind FEW stay as they were */
    snapshot_now(leader());
    pass(50);
    ck_assert_uint_eq(files_at(leader(), NULL), 1);
    for (uint64_t end = world->now_ms + 20000; stats_at(away)->installed == 0;) {
        must(world->now_ms < end);
        world_step(world, world->now_ms + 5);
    }
    ck_assert_uint_eq(stats_at(away)->bad, 0);
    fill(MANY);
    await_content(away, MANY);
    world_free(world);
}
END_TEST

START_TEST(a_leader_that_dies_meanwhile_is_replaced_by_another_with_its_own)
{
    uint32_t away = behind(29 + (uint64_t)_i);
    uint32_t first = leader();
    uint32_t second = 6 - first - away;
    if (_i % 2 != 0) { /* else of the same entries: the same bytes */
        fill(MANY);
        await_content(second, MANY);
        snapshot_now(second);
    }
    restart(away);
    await_fetched(away, 1);
    bool loads = _i >= 4; /* all is there, and is still being read back when the next term begins */
    while (loads && world->hosts[away].node->snapshots->fetch.state != FETCH_LOADING) {
        must(world_step(world, world->now_ms + 1000));
    }
    if (loads) {
        world->hosts[away].jobs_ms = world->now_ms + 2000;
    }
    world_kill(world, first, true);
    fill(MANY);
    await_content(away, MANY);
    restart(first);
    await_content(first, MANY);
    ck_assert_uint_ge(stats_at(away)->installed, 1);
    world_free(world);
}
END_TEST

struct reading {
    struct replica_read op;
    int answers;
    dkv_err err;
    uint64_t applied; /* at the answer */
    uint32_t node;
};

static void on_read(struct replica_read *op, dkv_err err)
{
    struct reading *r = CONTAINER(op, struct reading, op);
    r->answers++;
    r->err = err;
    r->applied = state_index(replica_state(replica_at(r->node)));
}

START_TEST(a_read_that_waits_for_what_the_snapshot_holds_is_served_by_it)
{
    uint32_t away = behind(31);
    struct reading r = {.op = {.deadline_ms = UINT64_MAX, .cb = on_read}, .node = away};
    restart(away);
    await_fetched(away, 1);
    uint64_t before = state_index(replica_state(replica_at(away)));
    replica_read(replica_at(away), &r.op);
    world->hosts[away].node->deadline_ms = 0;
    for (uint64_t end = world->now_ms + 20000; r.answers == 0;) {
        must(world->now_ms < end);
        world_step(world, world->now_ms + 5);
    }
    ck_assert_int_eq(r.err, DKV_OK);
    ck_assert_uint_gt(r.applied, before);
    ck_assert(holds(away, MANY));
    pass(1000);
    ck_assert_int_eq(r.answers, 1);
    world_free(world);
}
END_TEST

static void close_in_order(uint32_t id)
{
    const struct host *h = &world->hosts[id];
    uint64_t end = world->now_ms + 20000;
    world_stop(world, id);
    while (h->up || h->closing) {
        must(world->now_ms < end);
        world_step(world, world->now_ms + 5);
    }
    ck_assert_uint_eq(h->ended, 0);
}

START_TEST(a_node_can_be_closed_at_any_step)
{
    bool installed = false;
    for (int steps = 0; !installed; steps += 11) {
        ck_assert_int_lt(steps, STEPS_MAX);
        uint32_t away = behind((uint64_t)steps + 37);
        restart(away);
        for (int i = 0; i < steps; i++) {
            world_step(world, world->now_ms + 1);
        }
        installed = stats_at(away)->installed > 0;
        close_in_order(away);
        restart(away);
        await_content(away, MANY);
        world_free(world);
    }
}
END_TEST

Suite *snapshots_suite(void)
{
    Suite *s = suite_create("snapshots");
    TCase *t = tcase_create("taking");
    tcase_set_timeout(t, 120);
    tcase_add_test(t, a_crash_at_any_step_of_a_snapshot_loses_nothing);
    tcase_add_loop_test(t, a_disk_that_fails_costs_an_attempt_and_nothing_else, 0, 2);
    tcase_add_test(t, nothing_new_is_no_reason_for_another_snapshot);
    tcase_add_loop_test(t, a_node_is_unhealthy_while_its_snapshots_keep_failing, 0, 2);
    tcase_add_test(t, a_question_beyond_its_end_does_not_make_a_file_a_damaged_one);
    tcase_add_test(t, when_the_memory_is_nearly_full_a_short_log_goes_too);
    tcase_add_test(t, overwriting_for_long_keeps_the_directories_small);
    tcase_add_loop_test(t, a_node_whose_snapshot_is_missing_or_damaged_does_not_start, 0, 2);
    suite_add_tcase(s, t);
    t = tcase_create("receiving");
    tcase_set_timeout(t, 240);
    tcase_add_test(t, a_follower_far_behind_gets_it_piece_by_piece_over_a_link_that_breaks_at_each);
    tcase_add_test(t, a_receiver_may_crash_at_any_step);
    tcase_add_test(t, a_receiver_whose_disk_fails_tries_again);
    tcase_add_test(t, what_does_not_fit_is_not_fetched_until_it_does);
    tcase_add_loop_test(t, a_damaged_file_is_refused_and_a_new_one_is_taken, 0, 9);
    tcase_add_loop_test(t, one_bad_file_moves_no_leader_while_it_waits_for_the_next_unless_snapshots_fail, 0,
                        2);
    tcase_add_test(t, a_file_that_is_replaced_meanwhile_is_fetched_to_its_end);
    tcase_add_test(t, a_leader_that_can_read_no_snapshot_says_so_and_hands_over);
    tcase_add_loop_test(t, a_leader_that_dies_meanwhile_is_replaced_by_another_with_its_own, 0, 6);
    tcase_add_test(t, a_read_that_waits_for_what_the_snapshot_holds_is_served_by_it);
    tcase_add_test(t, a_node_can_be_closed_at_any_step);
    suite_add_tcase(s, t);
    return s;
}
