/* test_apart.c - the trouble of one shard is not that of the others on its node, in virtual time. */
#include "base/log.h"
#include "base/rng.h"
#include "shard/node_internal.h"
#include "shard/snapshots_internal.h"
#include "unit/front/ask.h"
#include "unit/front/say.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define TROUBLED    1u
#define OTHER       2u
#define VALUE_BYTES (16u << 10)
#define FILE_BYTES  (UINT64_C(160) * VALUE_BYTES) /* a snapshot has the last values among its events, too */

static struct world *world;

static void teardown(void)
{
    world_free(world);
}

/* So many puts of values that do not compress, spread over so many keys of that shard. */
static void put_into(uint32_t shard, unsigned keys, unsigned puts)
{
    static uint64_t noise[VALUE_BYTES / 8];
    char key[32];
    char tag[16];
    struct asked a;
    for (unsigned i = 0; i < puts; i++) {
        fill_noise(&world->rng, noise, sizeof noise / sizeof noise[0]);
        snprintf(key, sizeof key, "{%s}%u", key_in(world, shard, tag), i % keys);
        struct request p = {.op = OP_PUT, .key = slice_str(key), .value = slice_of(noise, sizeof noise)};
        ask(world, 1, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
}

static uint64_t snapshot_of(uint32_t shard)
{
    return replica_status(world_replica(world, 1, shard))->snapshot;
}

/* One node. The troubled shard has the longer log, and its snapshots are larger than a file may be. */
static void begin_failing(void)
{
    log_set_level(LOG_ERROR);
    world = running_large(1, 2);
    memdisk_limit_file(world->hosts[1].files, FILE_BYTES);
    put_into(TROUBLED, 16, 200);
    put_into(OTHER, 1, 100);
    node_snapshot_now(world->hosts[1].node, TROUBLED);
    pass_ms(world, 40000);
    ck_assert_uint_ge(snapshots_stats(world->hosts[1].node->snapshots)->failed, SNAPSHOT_FAILURES_ILL);
    ck_assert_uint_eq(snapshot_of(OTHER), 0);
}

START_TEST(a_snapshot_that_is_asked_for_is_taken_while_those_of_another_shard_keep_failing)
{
    begin_failing();
    node_snapshot_now(world->hosts[1].node, OTHER);
    pass_ms(world, 1000);
    ck_assert_uint_gt(snapshot_of(OTHER), 0);
    ck_assert_uint_le(snapshots_stats(world->hosts[1].node->snapshots)->failed, 6); /* after 1, 2, 4... s */
    memdisk_limit_file(world->hosts[1].files, UINT64_MAX);
    pass_ms(world, SNAPSHOT_RETRY_MS_MAX);
    ck_assert_uint_gt(snapshot_of(TROUBLED), 0);
}
END_TEST

START_TEST(a_full_memory_is_relieved_by_the_log_that_can_go_not_by_the_longest)
{
    begin_failing();
    struct node *n = world->hosts[1].node;
    node_limit_memory(n, node_memory(n));
    pass_ms(world, 1000);
    ck_assert_uint_gt(snapshot_of(OTHER), 0);
}
END_TEST

/* Five nodes, of which two that have the troubled shard are dead. Returns one that has it too, or has not. */
static uint32_t begin_outage(bool with_replica)
{
    world = running(5, 2);
    pass_ms(world, 5000);
    const struct map_shard *shard = map_shard(world->map, TROUBLED);
    uint32_t node = 1;
    world_kill(world, shard->replicas[0].node, false);
    world_kill(world, shard->replicas[1].node, false);
    pass_ms(world, WORLD_HEARTBEAT_MS); /* a write sent to them would be in doubt */
    while (!world->hosts[node].up || (map_replica_on(shard, node) != NULL) != with_replica) {
        node++;
    }
    return node;
}

/* How long it takes to be refused. */
static uint64_t refusal_ms(uint32_t node, const struct request *q)
{
    struct asked a;
    uint64_t begin = world->now_ms;
    ask(world, node, q, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNAVAILABLE);
    return world->now_ms - begin;
}

/* As the commands of a Redis client on one key, behind which those for other shards wait. */
START_TEST(calls_one_after_the_other_do_not_each_wait_for_a_leader_that_is_long_gone)
{
    char key[16];
    struct asked a;
    char pair[32];
    struct buf keys = {0};
    struct buf pairs = {0};
    uint32_t node = begin_outage(_i % 2 == 0);
    mget_body(&keys, key_in(world, TROUBLED, key));
    snprintf(pair, sizeof pair, "%s=v", key);
    mput_body(&pairs, pair);
    const struct request requests[] = {put(key, "v"),
                                       get(key, READ_LINEARIZABLE),
                                       {.op = OP_MGET, .value = buf_slice(&keys)},
                                       {.op = OP_MPUT, .value = buf_slice(&pairs)}};
    const struct request q = requests[_i / 2];
    for (uint64_t end = world->now_ms + UINT64_C(2) * WORLD_ELECTION_MS; world->now_ms < end;) {
        ck_assert_uint_ge(refusal_ms(node, &q), WORLD_ELECTION_MS); /* it may be a failover */
    }
    uint64_t ms = 0;
    for (unsigned i = 0; i < 200; i++) {
        ms += refusal_ms(node, &q);
    }
    ck_assert_uint_lt(ms, 40 * WORLD_ELECTION_MS);
    world_start(world, map_shard(world->map, TROUBLED)->replicas[0].node);
    while (world_leader(world, TROUBLED) == 0) {
        ask(world, node, &q, &a);
        pass_ms(world, 1);
    }
    pass_ms(world,
            _i % 2 == 0 ? WORLD_HEARTBEAT_MS : WORLD_ELECTION_MS); /* one without a replica is not told */
    ask(world, node, &q, &a);
    ck_assert_int_ne(a.reply.err, DKV_UNAVAILABLE);
    buf_fini(&keys);
    buf_fini(&pairs);
}
END_TEST

/* The first node of a new cluster: once the others are there, nothing is to keep its calls from them. */
START_TEST(a_node_that_waits_to_join_knows_of_no_outage)
{
    const struct request p = put("k", "v");
    world = world_new(7, 3, 3, 1);
    world_start(world, 1);
    for (unsigned i = 0; i < 10; i++) {
        ck_assert_uint_ge(refusal_ms(1, &p), WORLD_ELECTION_MS);
    }
    ck_assert(!node_is_voting(world->hosts[1].node));
}
END_TEST

static char large[VALUE_BYTES_MAX + 1];

/* Four nodes whose disks are slow. Returns the one without the shard. */
static uint32_t begin_overloaded(void)
{
    uint32_t node = 1;
    memset(large, 'x', sizeof large - 1);
    world = running_large(4, 1);
    net_sim_calm(world->net); /* else long writes may fill all its links, and it does reach no leader */
    while (world_replica(world, node, TROUBLED) != NULL) {
        node++;
    }
    for (uint32_t i = 1; i <= 4; i++) {
        world->hosts[i].write_ms = 2000;
    }
    return node;
}

/* Through a node without the shard, which forgets a leader that refuses. */
START_TEST(a_leader_that_gets_too_many_writes_makes_no_outage)
{
    static struct asked all[40];
    unsigned refused = 0;
    uint32_t node = begin_overloaded();
    for (size_t i = 0; i < 40; i++) {
        all[i] = (struct asked){.done = true};
    }
    for (uint64_t end = world->now_ms + UINT64_C(40) * WORLD_ELECTION_MS; world->now_ms < end;) {
        for (struct asked *a = all; a < all + 40; a++) {
            if (a->done) {
                ck_assert(a->reply.err == DKV_OK || world->now_ms >= a->call.came_ms + WORLD_ELECTION_MS);
                refused += a->reply.err == DKV_UNAVAILABLE;
                ask_begin(world, node, put("k", large), a);
            }
        }
        pass_ms(world, 1);
    }
    ck_assert_uint_gt(refused, 0);
}
END_TEST

/* The node has learned of the leader anew before each call, so no probe went out between two refusals. */
START_TEST(nor_do_its_refusals_alone)
{
    static struct asked all[40];
    struct asked a;
    uint32_t node = begin_overloaded();
    uint32_t leader = world_leader(world, TROUBLED);
    struct request p = put("k", large);
    for (size_t i = 0; i < 40; i++) {
        ask_begin(world, leader, p, &all[i]);
    }
    p.timeout_ms = 2 * WORLD_ELECTION_MS; /* too little for a second try */
    for (uint64_t end = world->now_ms + UINT64_C(4) * WORLD_ELECTION_MS; world->now_ms < end;) {
        node_hint(world->hosts[node].node, TROUBLED, leader);
        ask(world, node, &p, &a);
        ck_assert_str_eq(a.detail, "the shard gets more writes than its replicas store in time");
    }
    const struct request g = get("k", READ_LINEARIZABLE);
    ask(world, node, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_NOT_FOUND);
}
END_TEST

/* Their node is cut off from the leader alone, and they give up before a way round has been found. */
START_TEST(calls_with_little_time_make_no_outage_of_a_shard_that_can_be_reached)
{
    struct asked a;
    struct request p = put("k", "v");
    world = running(3, 1);
    pass_ms(world, 5000);
    uint32_t leader = world_leader(world, TROUBLED);
    uint32_t node = leader % 3 + 1;
    net_sim_calm(world->net);
    net_sim_move(world->net, node, 10);
    cut_link(world, node, leader, true);
    net_sim_reset(world->net, node, leader);
    pass_ms(world, 1000);
    p.timeout_ms = 20;
    for (unsigned i = 0; i < 4; i++) {
        (void)refusal_ms(node, &p);
        pass_ms(world, 150); /* the way that was found meanwhile counts no more */
    }
    p.timeout_ms = 0;
    ask(world, node, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
}
END_TEST

Suite *apart_suite(void)
{
    Suite *s = suite_create("apart");
    TCase *t = tcase_create("apart");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, NULL, teardown);
    tcase_add_test(t, a_snapshot_that_is_asked_for_is_taken_while_those_of_another_shard_keep_failing);
    tcase_add_test(t, a_full_memory_is_relieved_by_the_log_that_can_go_not_by_the_longest);
    tcase_add_loop_test(t, calls_one_after_the_other_do_not_each_wait_for_a_leader_that_is_long_gone, 0, 8);
    tcase_add_test(t, a_node_that_waits_to_join_knows_of_no_outage);
    tcase_add_test(t, a_leader_that_gets_too_many_writes_makes_no_outage);
    tcase_add_test(t, nor_do_its_refusals_alone);
    tcase_add_test(t, calls_with_little_time_make_no_outage_of_a_shard_that_can_be_reached);
    suite_add_tcase(s, t);
    return s;
}
