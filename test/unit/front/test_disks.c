/* test_disks.c - whole nodes whose disks are full or slow, in virtual time. */
#include "base/rng.h"
#include "proto/pack.h"
#include "shard/node_internal.h"
#include "shard/snapshots.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"
#include "wal/journal.h"

#include <stdio.h>

#define FLOOR 100000u
#define SHARD 1u

static struct world *world;

static void start_all(void)
{
    for (uint32_t i = 1; i <= world->node_count; i++) {
        world_start(world, i);
    }
    pass_ms(world, 5000);
}

static void begin(uint32_t nodes, uint64_t floor)
{
    world = world_new(11, nodes, nodes, 1);
    world->floor.bytes = floor;
    start_all();
    ck_assert_uint_ne(world_leader(world, SHARD), 0);
}

/* No snapshot frees anything: the journal grows by all that is written. */
static void begin_growing(uint32_t nodes, uint32_t shards, uint64_t floor_segments)
{
    world = world_new(11, nodes, nodes, shards);
    world->floor.bytes = floor_segments * world->segment_bytes;
    world->snapshot_bytes = SNAPSHOT_BYTES;
    start_all();
}

static void teardown(void)
{
    for (uint32_t i = 1; i <= world->node_count; i++) {
        ck_assert_msg(world->hosts[i].up, "n%u ended: %s", i, world->hosts[i].why);
    }
    world_free(world);
    world = NULL;
}

/* So much is free on the disk of that node. */
static void leave_room(uint32_t node, uint64_t bytes)
{
    world_leave_room(world->hosts[node].disk, bytes);
}

/* Of half a segment, and it does not compress. Valid until the next call. */
static struct request large_put(void)
{
    static uint64_t value[4000];
    fill_noise(&world->rng, value, sizeof value / sizeof value[0]);
    return (struct request){.op = OP_PUT, .key = slice_str("k"), .value = slice_of(value, sizeof value)};
}

static void put_until_refused(uint32_t node, struct asked *a)
{
    do {
        struct request p = large_put();
        ask(world, node, &p, a);
    } while (a->reply.err == DKV_OK);
    ck_assert_int_eq(a->reply.err, DKV_NO_SPACE);
}

static dkv_err get_at(uint32_t node, const char *key)
{
    struct asked a;
    struct request g = get(key, READ_LINEARIZABLE);
    ask(world, node, &g, &a);
    return a.reply.err;
}

static uint64_t applied(uint32_t node)
{
    return replica_status(node_replica(world->hosts[node].node, SHARD))->applied;
}

START_TEST(below_the_floor_puts_are_refused_with_the_figures_and_all_else_is_served)
{
    struct asked a;
    begin(1, FLOOR);
    ck_assert_int_eq(put_at(world, 1), DKV_OK);
    leave_room(1, FLOOR - 1000);
    pass_ms(world, 2000);
    uint64_t before = applied(1);
    const struct request p = put("k", "v");
    ask(world, 1, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_NO_SPACE);
    ck_assert_str_eq(a.detail, "disk of node n1 below its floor: 99000 bytes free of 100000 (--disk-floor): "
                               "puts are refused, deletes make room");
    ck_assert_uint_eq(applied(1), before); /* not even in the log */
    ck_assert_int_eq(get_at(1, "k"), DKV_OK);
    ck_assert_int_eq(delete_at(world, 1, "k"), DKV_OK);
    leave_room(1, UINT64_MAX);
    pass_ms(world, 2000);
    ck_assert_int_eq(put_at(world, 1), DKV_OK);
}
END_TEST

START_TEST(below_the_floor_a_lock_can_be_kept_but_none_taken)
{
    struct asked a;
    struct request lock = {.op = OP_LOCK, .key = slice_str("l"), .ttl_ms = 60000};
    begin(1, FLOOR);
    ask(world, 1, &lock, &a);
    lock.number = a.reply.id;
    leave_room(1, FLOOR - 1000);
    pass_ms(world, 2000);
    ask(world, 1, &lock, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ask(world, 1, &(struct request){.op = OP_LOCK, .key = slice_str("m"), .ttl_ms = 60000}, &a);
    ck_assert_int_eq(a.reply.err, DKV_NO_SPACE);
    lock.queue = true; /* as a waiter asks again */
    ask(world, 1, &lock, &a);
    ck_assert_int_eq(a.reply.err, DKV_NO_SPACE);
}
END_TEST

START_TEST(deletes_get_half_of_the_floor_however_little_puts_have_left)
{
    begin_growing(1, 1, 16);
    leave_room(1, world->floor.bytes / 2 - 1);
    pass_ms(world, 2000);
    ck_assert_int_eq(put_at(world, 1), DKV_NO_SPACE);
    uint64_t before = world_disk_usage(world->hosts[1].disk).bytes;
    uint64_t used = 0;
    dkv_err err = DKV_OK;
    do {
        ck_assert_uint_lt(used, world->floor.bytes);
        leave_room(1, world->floor.bytes / 2 - 1); /* so the journal is never crowded */
        err = delete_at(world, 1, "k");
        used = world_disk_usage(world->hosts[1].disk).bytes - before;
    } while (err != DKV_NO_SPACE);
    ck_assert_uint_ge(used, world->floor.bytes / 2 - world->segment_bytes);
}
END_TEST

START_TEST(puts_that_could_fill_the_floor_between_two_looks_leave_room_for_deletes)
{
    struct asked a;
    begin_growing(1, 1, 16);
    pass_ms(world, (uint64_t)_i * FLOOR_LOOK_MS / 5);
    leave_room(1, 2 * world->floor.bytes);
    put_until_refused(1, &a);
    pass_ms(world, 2000);
    ck_assert_int_eq(delete_at(world, 1, "k"), DKV_OK);
}
END_TEST

START_TEST(a_flood_does_not_go_on_while_leaders_try_to_leave)
{
    struct asked a;
    begin_growing(1, 1, 64);
    uint64_t before = world_disk_usage(world->hosts[1].disk).bytes;
    leave_room(1, world->floor.bytes);
    put_until_refused(1, &a);
    ck_assert_uint_lt(world_disk_usage(world->hosts[1].disk).bytes - before, world->floor.bytes / 3);
}
END_TEST

START_TEST(puts_that_were_under_way_do_not_count_against_deletes)
{
    enum { PUTS = 56 }; /* seven eighths of the floor */
    static struct asked asked[PUTS];
    static uint8_t values[PUTS][32000];
    begin_growing(1, 1, 32);
    world->hosts[1].write_ms = 5;
    leave_room(1, world->floor.bytes);
    for (size_t i = 0; i < PUTS; i++) {
        asked[i] = (struct asked){.call = {.request = large_put(), .cb = asked_done}};
        memcpy(values[i], asked[i].call.request.value.data, sizeof values[i]);
        asked[i].call.request.value = slice_of(values[i], sizeof values[i]);
        router_submit(world->hosts[1].router, &asked[i].call);
    }
    pass_ms(world, 5000);
    ck_assert(asked[PUTS - 1].done && asked[PUTS - 1].reply.err == DKV_OK);
    ck_assert_int_eq(delete_at(world, 1, "k"), DKV_OK);
}
END_TEST

START_TEST(a_flood_does_not_make_a_full_disk_well_any_sooner)
{
    struct asked a;
    begin_growing(3, 1, 16);
    uint32_t leader = world_leader(world, SHARD);
    uint32_t full = leader % 3 + 1;
    leave_room(full, world->floor.bytes - 1);
    pass_ms(world, 2000);
    leave_room(full, UINT64_MAX);
    for (uint64_t end = world->now_ms + (FLOOR_WELL_LOOKS - 2) * FLOOR_LOOK_MS; world->now_ms < end;) {
        struct request p = large_put();
        ask(world, leader, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
    ck_assert(node_disk_health(world->hosts[full].node) == DISK_FULL);
}
END_TEST

START_TEST(deletes_on_a_full_disk_make_its_snapshots_smaller)
{
    static uint64_t value[60000];
    struct rng rng = {.state = 1};
    struct asked a;
    world = world_new(11, 1, 1, 1);
    world->floor.bytes = FLOOR;
    world->segment_bytes = SEGMENT_BYTES;
    world->snapshot_bytes = SNAPSHOT_BYTES;
    world_start(world, 1);
    pass_ms(world, 5000);
    for (unsigned i = 0; i < 30; i++) { /* more than the last changes, which stay, may take */
        char key[8];
        snprintf(key, sizeof key, "k%u", i);
        fill_noise(&rng, value, sizeof value / sizeof value[0]); /* nothing to compress */
        struct request p = {.op = OP_PUT, .key = slice_str(key), .value = slice_of(value, sizeof value)};
        ask(world, 1, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
    node_snapshot_all(world->hosts[1].node);
    pass_ms(world, 2000);
    uint64_t before = world_disk_usage(world->hosts[1].files).bytes;
    leave_room(1, FLOOR - 1000);
    pass_ms(world, 2000);
    struct request d = {.op = OP_DELETE_PREFIX, .key = slice_str("k"), .shard = SHARD};
    ask(world, 1, &d, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    pass_ms(world, 2000);
    ck_assert_uint_gt(before, 14000000);
    ck_assert_uint_lt(world_disk_usage(world->hosts[1].files).bytes, before / 2);
}
END_TEST

START_TEST(leaders_leave_a_full_disk_and_no_write_is_refused)
{
    begin(3, FLOOR);
    uint32_t full = world_leader(world, SHARD);
    leave_room(full, FLOOR - 1000);
    for (int i = 0; i < 200; i++) {
        ck_assert_int_eq(put_at(world, full), DKV_OK);
        pass_ms(world, 10);
    }
    ck_assert_uint_ne(world_leader(world, SHARD), full);
    ck_assert_uint_ne(world_leader(world, META_GROUP), full);
    ck_assert(node_disk_health(world->hosts[full].node) == DISK_FULL);
    pass_ms(world, 1000);
    ck_assert_uint_eq(applied(full), applied(world_leader(world, SHARD))); /* it stores what others lead */
}
END_TEST

START_TEST(no_leadership_is_handed_to_a_full_disk)
{
    struct asked a;
    char name[8];
    begin(3, FLOOR);
    uint32_t leader = world_leader(world, SHARD);
    uint32_t full = (leader + (uint32_t)_i) % 3 + 1;
    leave_room(full, FLOOR - 1000);
    for (int i = 0; i < 30; i++) {
        ck_assert_int_eq(put_at(world, leader), DKV_OK);
        pass_ms(world, 100);
    }
    snprintf(name, sizeof name, "n%u", full);
    struct request to_full = handover(SHARD, name);
    struct request to_any = handover(SHARD, ""); /* as a node that ends does */
    ask(world, leader, &to_full, &a);
    ck_assert_int_eq(a.reply.err, DKV_NO_SPACE);
    ask(world, leader, &to_any, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_uint_eq(node_leader(world->hosts[leader].node, SHARD), 1 + 2 + 3 - leader - full);
}
END_TEST

START_TEST(leaders_stay_and_refuse_where_every_disk_is_full)
{
    begin(3, FLOOR);
    for (uint32_t i = 1; i <= 3; i++) {
        leave_room(i, FLOOR - 1000);
    }
    pass_ms(world, 2000);
    uint32_t leader = world_leader(world, SHARD);
    uint64_t term = replica_status(node_replica(world->hosts[leader].node, SHARD))->term;
    ck_assert_int_eq(put_at(world, leader % 3 + 1), DKV_NO_SPACE); /* passed on */
    pass_ms(world, 30000);
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
    ck_assert_uint_eq(replica_status(node_replica(world->hosts[leader].node, SHARD))->term, term);
    leave_room(leader, UINT64_MAX);
    leave_room(leader % 3 + 1, UINT64_MAX);
    pass_ms(world, 2000);
    ck_assert_int_eq(put_at(world, leader % 3 + 1), DKV_OK);
}
END_TEST

START_TEST(a_leader_with_room_leaves_its_full_followers_room_for_deletes)
{
    struct asked a;
    begin_growing(3, 1, 16);
    uint32_t leader = world_leader(world, SHARD);
    uint32_t one = leader % 3 + 1;
    leave_room(one, 2 * world->floor.bytes);
    leave_room(one % 3 + 1, 3 * world->floor.bytes / 2);
    put_until_refused(leader, &a);
    ck_assert_str_eq(a.detail, "too many nodes of shard 1 have a full disk (--disk-floor): "
                               "puts are refused, deletes make room");
    pass_ms(world, 5000);
    ck_assert_int_eq(put_at(world, leader), DKV_NO_SPACE);
    ck_assert_int_eq(delete_at(world, leader, "k"), DKV_OK);
    leave_room(one, UINT64_MAX);
    pass_ms(world, 2000);
    ck_assert_int_eq(put_at(world, leader), DKV_OK);
}
END_TEST

START_TEST(the_only_snapshot_that_has_to_be_written_needs_room_but_once)
{
    begin_growing(1, 1, 32);
    put_noise(world, 1, 100, 4000);
    put_noise(world, 1, 100, 4000); /* the file: these, and the events of both */
    struct memdisk *files = world->hosts[1].files;
    uint64_t before = world_disk_usage(files).bytes;
    memdisk_limit(files, before + 1400000);
    pass_ms(world, 2000);
    ck_assert(node_disk_health(world->hosts[1].node) == DISK_FULL);
    node_snapshot_all(world->hosts[1].node);
    pass_ms(world, 5000);
    ck_assert_uint_gt(world_disk_usage(files).bytes, before + 400000);
}
END_TEST

START_TEST(a_snapshot_that_filled_the_disk_is_not_tried_again_until_there_is_more_room)
{
    begin_growing(1, 1, 2);
    put_noise(world, 1, 100, 4000);
    struct memdisk *files = world->hosts[1].files;
    struct node *n = world->hosts[1].node;
    world_leave_room(files, 500000); /* above the floor */
    pass_ms(world, 2000);
    node_snapshot_all(n);
    pass_ms(world, 20000);
    ck_assert_uint_eq(snapshots_stats(n->snapshots)->failed, 1);
    ck_assert_int_eq(put_at(world, 1), DKV_OK);
    struct buf why = {0};
    node_explain_snapshots(n, &why);
    ck_assert_ptr_nonnull(strstr(buf_text(&why), "no room for a snapshot of shard 1"));
    buf_fini(&why);
    uint64_t before = world_disk_usage(files).bytes;
    memdisk_limit(files, before + 2000000);
    pass_ms(world, 2000);
    ck_assert(!node_disk_is_outgrown(n, node_replica(n, SHARD)));
    node_snapshot_all(n);
    pass_ms(world, 2000);
    ck_assert_uint_gt(world_disk_usage(files).bytes, before + 500000);
}
END_TEST

START_TEST(a_journal_that_fills_the_disk_with_little_data_is_let_go_early)
{
    world = world_new(11, 1, 1, 1);
    world->floor.bytes = FLOOR;
    world->snapshot_bytes = 1600000;
    start_all();
    for (unsigned i = 0; i < 10; i++) {
        put_noise(world, 1, 20, 4000);
    }
    leave_room(1, world->floor.bytes - 1000);
    pass_ms(world, 5000);
    ck_assert_int_eq(put_at(world, 1), DKV_OK);
}
END_TEST

START_TEST(snapshots_that_cannot_all_be_written_leave_the_room_to_deletes)
{
    begin_growing(1, 8, 6);
    put_noise(world, 1, 200, 4000); /* with the events twice that in the files */
    struct memdisk *files = world->hosts[1].files;
    uint64_t before = world_disk_usage(files).bytes;
    memdisk_limit(files, before + 3 * FLOOR);
    pass_ms(world, 2000);
    node_snapshot_all(world->hosts[1].node);
    pass_ms(world, 5000);
    ck_assert_int_eq(put_at(world, 1), DKV_NO_SPACE);
    ck_assert_uint_eq(world_disk_usage(files).bytes, before);
}
END_TEST

START_TEST(a_follower_without_room_goes_on_voting_and_catches_up_when_it_has_room)
{
    static uint8_t bytes[3000];
    struct asked a;
    begin(3, 0);
    uint32_t leader = world_leader(world, SHARD);
    uint32_t full = leader % 3 + 1;
    uint32_t other = full % 3 + 1;
    leave_room(full, 0);
    for (int i = 0; i < 200; i++) {
        struct request p = {
            .op = OP_PUT, .key = slice_str("k"), .value = slice_of(bytes, sizeof bytes), .timeout_ms = 3000};
        ask(world, leader, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
    pass_ms(world, 2000);
    ck_assert_uint_lt(applied(full), applied(leader));
    ck_assert(node_disk_health(world->hosts[full].node) == DISK_FULL);
    ck_assert_uint_eq(world_leader(world, SHARD), leader); /* no election for its sake */
    world_kill(world, leader, false);                      /* the vote of the full one is needed, and kept */
    pass_ms(world, 3000);
    ck_assert(replica_status(node_replica(world->hosts[other].node, SHARD))->role == ROLE_LEADER);
    leave_room(full, UINT64_MAX);
    pass_ms(world, 5000);
    ck_assert_int_eq(put_at(world, other), DKV_OK);
    pass_ms(world, 1000);
    ck_assert_uint_eq(applied(full), applied(other));
    world_start(world, leader);
}
END_TEST

START_TEST(session_reads_do_not_wait_for_a_follower_that_is_known_to_be_far_behind)
{
    struct asked a;
    begin(3, 0);
    uint32_t leader = world_leader(world, SHARD);
    uint32_t full = leader % 3 + 1;
    leave_room(full, 0);
    for (int i = 0; i < 20; i++) {
        struct request p = large_put();
        p.want_token = true;
        ask(world, leader, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
    struct asked got;
    struct request first = get("other", READ_LINEARIZABLE);
    ask(world, full, &first, &got); /* so it hears how far the log is */
    struct request g = get("k", READ_SESSION);
    g.token = asked_token(&a);
    g.keys_only = true;
    uint64_t begun = world->now_ms;
    for (int i = 0; i < 20; i++) {
        ask(world, full, &g, &got);
        ck_assert_uint_eq(got.reply.id, a.reply.id);
        ck_assert(got.reply.forwarded);
    }
    ck_assert_uint_lt(world->now_ms - begun, 20 * WORLD_ELECTION_MS / 4); /* each would wait for half */
}
END_TEST

static void put_for(uint32_t node, uint64_t ms)
{
    for (uint64_t end = world->now_ms + ms; world->now_ms < end;) {
        put_at(world, node);
        pass_ms(world, 100);
    }
}

START_TEST(leaders_leave_a_slow_disk_and_do_not_come_back_at_once)
{
    begin(3, 0);
    uint32_t slow = world_leader(world, SHARD);
    world->hosts[slow].write_ms = WORLD_ELECTION_MS;
    put_for(slow, 2000);
    uint32_t now = world_leader(world, SHARD);
    ck_assert_uint_ne(now, slow);
    ck_assert(node_disk_health(world->hosts[slow].node) == DISK_SLOW);
    for (int i = 0; i < 100; i++) {
        ck_assert_int_eq(put_at(world, now), DKV_OK);
        pass_ms(world, 100);
        ck_assert_uint_eq(world_leader(world, SHARD), now);
    }
    world->hosts[slow].write_ms = 0;
    pass_ms(world, 20000);
    ck_assert(node_disk_health(world->hosts[slow].node) == DISK_WELL);
}
END_TEST

/* As on shared storage. The leader's is the last to recover: by a moment, or by much. */
START_TEST(after_all_disks_were_slow_a_leader_leaves_only_one_that_still_is)
{
    const bool still_is = _i == 1;
    begin(3, 0);
    uint32_t leader = world_leader(world, SHARD);
    uint64_t term = replica_status(world_replica(world, leader, SHARD))->term;
    for (uint32_t i = 1; i <= 3; i++) {
        world->hosts[i].write_ms = WORLD_ELECTION_MS * 3 / 4;
    }
    put_for(leader, 2000);
    for (uint32_t i = 1; i <= 3; i++) {
        ck_assert(node_disk_health(world->hosts[i].node) == DISK_SLOW);
        world->hosts[i].write_ms = i == leader ? world->hosts[i].write_ms : 0;
    }
    put_for(leader, still_is ? PACE_HOLD_MS : 2 * DISK_ASK_MS);
    world->hosts[leader].write_ms = 0;
    put_for(leader, PACE_HOLD_MS + BALANCE_SETTLE_MS + 2000);
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
    ck_assert_uint_eq(replica_status(world_replica(world, leader, SHARD))->term, term + (still_is ? 2 : 0));
}
END_TEST

START_TEST(a_follower_with_a_slow_disk_is_sent_no_more_than_it_takes_and_catches_up)
{
    struct asked a;
    static char large[VALUE_BYTES_MAX / 2 + 1];
    memset(large, 'x', sizeof large - 1);
    world = running_large(3, SHARD);
    uint32_t leader = world_leader(world, SHARD);
    uint32_t slow = leader % 3 + 1;
    uint32_t other = slow % 3 + 1;
    const struct journal *j = world->hosts[slow].node->journal;
    const struct peers *links = node_peers(world->hosts[leader].node);
    world->hosts[slow].write_ms = WORLD_ELECTION_MS / 4;
    size_t most = 0;
    for (int i = 0; i < 200; i++) {
        struct request p = put("k", large);
        ask(world, leader, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        most = journal_backlog(j) > most ? journal_backlog(j) : most;
    }
    ck_assert_uint_gt(most, LINK_APPENDS_BYTES);
    ck_assert_uint_lt(most, 2 * (LINK_APPENDS_BYTES + APPEND_BYTES_MAX + VALUE_BYTES_MAX));
    ck_assert_uint_lt(peers_drained(links, slow), peers_drained(links, other));
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
    world->hosts[slow].write_ms = 0;
    pass_ms(world, 2000);
    ck_assert_uint_eq(applied(slow), applied(leader));
}
END_TEST

static uint64_t committed(uint32_t node, uint32_t shard)
{
    return replica_status(node_replica(world->hosts[node].node, shard))->commit;
}

/* Put again as soon as the last one was answered. */
static void put_on(uint32_t node, const char *key, const char *value, struct asked *a)
{
    if (a->done) {
        ask_begin(world, node, put(key, value), a);
    }
}

START_TEST(a_busy_shard_leaves_others_their_share_of_a_slow_disk)
{
    enum { SHARDS = 8, WRITERS = 8 };
    static char large[VALUE_BYTES_MAX / 8 + 1];
    struct asked busy[WRITERS];
    struct asked quiet = {.done = true};
    char busy_key[16];
    char quiet_key[16];
    uint64_t level_ms = 0; /* when the slow node had all of the quiet shard last */
    memset(large, 'x', sizeof large - 1);
    world = running_large(3, SHARDS);
    pass_ms(world, 10000);
    const uint32_t leader = world_leader(world, 1);
    const uint32_t slow = leader % 3 + 1;
    uint32_t other = 2;
    while (world_leader(world, other) != leader) {
        other++;
    }
    key_in(world, 1, busy_key);
    key_in(world, other, quiet_key);
    world->hosts[slow].write_ms = 100;
    for (int i = 0; i < WRITERS; i++) {
        busy[i].done = true;
    }
    level_ms = world->now_ms;
    for (uint64_t end = world->now_ms + 20000; world->now_ms < end; pass_ms(world, 10)) {
        put_on(leader, busy_key, large, &busy[world->now_ms / 10 % WRITERS]);
        put_on(leader, quiet_key, "v", &quiet);
        level_ms = committed(leader, other) <= committed(slow, other) + 5 ? world->now_ms : level_ms;
        ck_assert_uint_lt(world->now_ms - level_ms, 2000);
    }
    ck_assert_uint_gt(committed(leader, 1), committed(slow, 1) + 10); /* there was a queue */
    pass_ms(world, 10000);
}
END_TEST

static const struct group_status *status_at(uint32_t node)
{
    return replica_status(node_replica(world->hosts[node].node, SHARD));
}

/* Under steady writes it is so at every moment, and its journal would grow until the disk is full. */
START_TEST(a_leader_whose_disk_is_behind_the_others_takes_snapshots)
{
    begin(3, 0);
    uint32_t leader = world_leader(world, SHARD);
    world->hosts[leader].write_ms = 100;
    put_noise(world, leader, 3, 8);
    uint64_t index = applied(leader);
    ck_assert_uint_lt(status_at(leader)->stored, index);
    node_snapshot_now(world->hosts[leader].node, SHARD);
    node_turn(world->hosts[leader].node);
    put_noise(world, leader, 1, 8);
    pass_ms(world, 100 * (uint64_t)_i); /* the power goes at any point of it */
    ck_assert(_i < 9 || status_at(leader)->snapshot >= index);
    world_kill(world, leader, true);
    world_start(world, leader);
    pass_ms(world, 10000);
    ck_assert_uint_eq(applied(leader), applied(leader % 3 + 1));
}
END_TEST

/* Also those written while a snapshot took its time, up to half as many again. */
START_TEST(the_journal_keeps_its_files_for_reuse_until_the_disk_is_full)
{
    world = world_new(11, 1, 1, 1);
    world->floor.bytes = FLOOR;
    world->segment_bytes = 1 << 20;
    world->snapshot_bytes = 8 << 20;
    world_start(world, 1);
    pass_ms(world, 5000);
    world->hosts[1].jobs_ms = world->now_ms + 60000;
    while (world_disk_usage(world->hosts[1].disk).bytes < 20 << 20) {
        put_noise(world, 1, 1, 4096);
    }
    pass_ms(world, 62000);
    ck_assert_uint_gt(world_disk_usage(world->hosts[1].disk).bytes, 12 << 20);
    ck_assert_uint_lt(world_disk_usage(world->hosts[1].disk).bytes, 15 << 20);
    leave_room(1, FLOOR - 1000);
    pass_ms(world, 3000);
    ck_assert_uint_le(world_disk_usage(world->hosts[1].disk).bytes, 3 << 20);
    ck_assert(node_disk_health(world->hosts[1].node) == DISK_WELL);
}
END_TEST

START_TEST(the_journal_keeps_fewer_files_for_reuse_when_the_data_shrinks)
{
    struct asked a;
    world = world_new(11, 1, 1, 1);
    world->segment_bytes = 1 << 20;
    world->snapshot_bytes = 2 << 20;
    world_start(world, 1);
    pass_ms(world, 5000);
    put_noise(world, 1, 320, 128 << 10);
    put_noise(world, 1, 320, 128 << 10);
    pass_ms(world, 2000);
    ck_assert_uint_gt(world_disk_usage(world->hosts[1].disk).bytes, 20 << 20);
    struct request d = {.op = OP_DELETE_PREFIX, .key = slice_str("k"), .shard = SHARD};
    do {
        ask(world, 1, &d, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    } while (a.reply.more);
    node_snapshot_now(world->hosts[1].node, SHARD);
    pass_ms(world, 3000);
    ck_assert_uint_le(world_disk_usage(world->hosts[1].disk).bytes, 6 << 20);
}
END_TEST

START_TEST(a_write_that_waited_for_the_disks_in_vain_is_not_told_that_nobody_leads)
{
    static char large[VALUE_BYTES_MAX + 1];
    struct asked all[40];
    memset(large, 'x', sizeof large - 1);
    world = running_large(1, SHARD);
    world->hosts[1].write_ms = 400;
    for (size_t i = 0; i < 40; i++) {
        all[i].done = true;
        put_on(1, "k", large, &all[i]);
    }
    pass_ms(world, 5000);
    ck_assert_int_eq(all[0].reply.err, DKV_OK);
    ck_assert_int_eq(all[39].reply.err, DKV_UNAVAILABLE);
    ck_assert_str_eq(all[39].detail, "the shard gets more writes than its replicas store in time");
}
END_TEST

static char reason[256];

static void on_health(struct router_call *call, const struct reply *reply)
{
    struct pack_doc *doc = pack_doc_new();
    const struct pack_value *root = NULL;
    struct slice text;
    (void)call;
    ck_assert_int_eq(pack_parse(doc, reply->value, &root), DKV_OK);
    ck_assert(pack_get_bytes(pack_find(root, "reason"), &text));
    snprintf(reason, sizeof reason, "%.*s", (int)text.len, (const char *)text.data);
    pack_doc_free(doc);
}

START_TEST(a_node_whose_last_write_fails_does_not_end_as_if_all_were_well)
{
    begin(1, 0);
    struct host *h = &world->hosts[1];
    ck_assert_int_eq(put_at(world, 1), DKV_OK);
    memdisk_fail_write(h->disk, 0, DKV_IO);
    world_stop(world, 1);
    pass_ms(world, 1000);
    ck_assert_uint_eq(h->ended, FATAL_STORAGE);
    world_start(world, 1);
}
END_TEST

static dkv_err space_of_removed(struct disk *d, struct disk_space *out)
{
    (void)d;
    (void)out;
    return DKV_NOT_FOUND;
}

/* Writes to its open files would still succeed, but no start would find them. */
START_TEST(a_node_whose_directory_is_removed_ends)
{
    begin(1, FLOOR);
    struct host *h = &world->hosts[1];
    struct disk *d = memdisk_disk(_i == 0 ? h->disk : h->files);
    const struct disk_ops *usual = d->ops;
    struct disk_ops ops = *usual;
    ops.space = space_of_removed;
    d->ops = &ops;
    pass_ms(world, FLOOR_LOOK_MS + 100);
    ck_assert_uint_eq(h->ended, FATAL_STORAGE);
    ck_assert_str_eq(h->why, "the data directory was removed");
    d->ops = usual;
    world_start(world, 1);
}
END_TEST

START_TEST(health_names_the_reason)
{
    struct router_call call = {.request = {.op = OP_HEALTH}, .cb = on_health};
    begin(1, FLOOR);
    leave_room(1, FLOOR / 2);
    pass_ms(world, 2000);
    router_submit(world->hosts[1].router, &call);
    pass_ms(world, 100);
    ck_assert_ptr_nonnull(strstr(reason, "below its floor: 50000 bytes free of 100000"));
}
END_TEST

START_TEST(a_node_that_refuses_puts_just_below_its_memory_limit_is_not_healthy)
{
    struct router_call call = {.request = {.op = OP_HEALTH}, .cb = on_health};
    begin(1, FLOOR);
    struct router *r = world->hosts[1].router;
    router_set_limits(r, &(struct router_limits){.memory = router_memory(r) + 1});
    ck_assert_int_eq(put_at(world, 1), DKV_LIMIT);
    router_submit(r, &call);
    pass_ms(world, 100);
    ck_assert_ptr_nonnull(strstr(reason, "(--max-memory): puts are refused"));

    router_set_limits(r, &(struct router_limits){.memory = router_memory(r) + 100});
    call = (struct router_call){.request = {.op = OP_HEALTH}, .cb = on_health};
    router_submit(r, &call);
    pass_ms(world, 100);
    ck_assert_ptr_null(strstr(reason, "--max-memory"));
}
END_TEST

Suite *disks_suite(void)
{
    Suite *s = suite_create("disks");
    TCase *t = tcase_create("disks");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, NULL, teardown);
    tcase_add_test(t, below_the_floor_puts_are_refused_with_the_figures_and_all_else_is_served);
    tcase_add_test(t, below_the_floor_a_lock_can_be_kept_but_none_taken);
    tcase_add_test(t, deletes_get_half_of_the_floor_however_little_puts_have_left);
    tcase_add_loop_test(t, puts_that_could_fill_the_floor_between_two_looks_leave_room_for_deletes, 0, 5);
    tcase_add_test(t, a_flood_does_not_go_on_while_leaders_try_to_leave);
    tcase_add_test(t, puts_that_were_under_way_do_not_count_against_deletes);
    tcase_add_test(t, a_flood_does_not_make_a_full_disk_well_any_sooner);
    tcase_add_test(t, deletes_on_a_full_disk_make_its_snapshots_smaller);
    tcase_add_test(t, leaders_leave_a_full_disk_and_no_write_is_refused);
    tcase_add_loop_test(t, no_leadership_is_handed_to_a_full_disk, 0, 2);
    tcase_add_test(t, leaders_stay_and_refuse_where_every_disk_is_full);
    tcase_add_test(t, a_leader_with_room_leaves_its_full_followers_room_for_deletes);
    tcase_add_test(t, the_only_snapshot_that_has_to_be_written_needs_room_but_once);
    tcase_add_test(t, a_journal_that_fills_the_disk_with_little_data_is_let_go_early);
    tcase_add_test(t, a_snapshot_that_filled_the_disk_is_not_tried_again_until_there_is_more_room);
    tcase_add_test(t, snapshots_that_cannot_all_be_written_leave_the_room_to_deletes);
    tcase_add_test(t, a_follower_without_room_goes_on_voting_and_catches_up_when_it_has_room);
    tcase_add_test(t, session_reads_do_not_wait_for_a_follower_that_is_known_to_be_far_behind);
    tcase_add_test(t, leaders_leave_a_slow_disk_and_do_not_come_back_at_once);
    tcase_add_loop_test(t, after_all_disks_were_slow_a_leader_leaves_only_one_that_still_is, 0, 2);
    tcase_add_test(t, a_follower_with_a_slow_disk_is_sent_no_more_than_it_takes_and_catches_up);
    tcase_add_test(t, a_busy_shard_leaves_others_their_share_of_a_slow_disk);
    tcase_add_loop_test(t, a_leader_whose_disk_is_behind_the_others_takes_snapshots, 0, 10);
    tcase_add_test(t, the_journal_keeps_its_files_for_reuse_until_the_disk_is_full);
    tcase_add_test(t, the_journal_keeps_fewer_files_for_reuse_when_the_data_shrinks);
    tcase_add_test(t, a_write_that_waited_for_the_disks_in_vain_is_not_told_that_nobody_leads);
    tcase_add_test(t, a_node_whose_last_write_fails_does_not_end_as_if_all_were_well);
    tcase_add_loop_test(t, a_node_whose_directory_is_removed_ends, 0, 2);
    tcase_add_test(t, health_names_the_reason);
    tcase_add_test(t, a_node_that_refuses_puts_just_below_its_memory_limit_is_not_healthy);
    suite_add_tcase(s, t);
    return s;
}
