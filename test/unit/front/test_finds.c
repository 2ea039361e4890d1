/* test_finds.c - many writes at once that answer with large values, at nodes with little memory. */
#include "front/router_internal.h"
#include "proto/txn.h"
#include "repl/group_internal.h"
#include "shard/replica_internal.h"
#include "store/state_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#define MEMORY_BYTES (48u << 20)
#define FOUND_BYTES  (768u << 10)
#define WRITES       120u /* their answers take about twice the memory */

static struct world *world;
static struct asked writes[WRITES];
static char keys[3][16]; /* by shard */
static struct buf txn;
static uint64_t peak_bytes; /* of any node */

/* The first two shards have one large value each. */
static void begin(uint32_t nodes, uint32_t shards)
{
    static const uint8_t value[FOUND_BYTES];
    world = running_large(nodes, shards);
    for (uint32_t shard = 1; shard <= 2; shard++) {
        struct asked a;
        struct request p = put(key_in(world, shard, keys[shard]), "");
        p.value = slice_of(value, sizeof value);
        ask(world, 1, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
    for (uint32_t node = 1; node <= nodes; node++) {
        router_set_limits(world->hosts[node].router, &(struct router_limits){.memory = MEMORY_BYTES});
    }
    peak_bytes = 0;
}

static void teardown(void)
{
    world_free(world);
    buf_fini(&txn);
}

static struct request touch(uint32_t shard)
{
    return (struct request){.op = OP_TOUCH, .key = slice_str(keys[shard]), .want_previous = true};
}

static struct request swap(const char *key)
{
    struct request q = put(key, "small");
    q.want_previous = true;
    return q;
}

/* A transaction of shard 1 whose only operation stands in the second list. */
static struct request txn_of(enum txn_op_kind kind)
{
    struct slice key = slice_str(keys[1]);
    txn_put_counts(&txn, &(struct txn_counts){.compares = 1, .else_ops = 1});
    txn_put_compare(&txn, &(struct txn_compare){.key = key, .condition = CONDITION_ABSENT});
    txn_put_op(&txn, &(struct txn_op){.kind = kind, .key = key});
    return (struct request){.op = OP_TXN, .value = buf_slice(&txn)};
}

static struct request of_client(struct request q, unsigned client, uint32_t node)
{
    q.id = (struct write_id){.client = {1, (uint8_t)client}, .sequence = 1};
    q.until = node_clock(world->hosts[node].node) + WRITE_LIFE_MS;
    return q;
}

static void submit(unsigned i, uint32_t node, struct request q)
{
    ask_begin(world, node, q, &writes[i]);
}

static unsigned ended_as(dkv_err err)
{
    unsigned n = 0;
    for (unsigned i = 0; i < WRITES; i++) {
        n += writes[i].done && writes[i].reply.err == err;
    }
    return n;
}

static void await_all(void)
{
    uint64_t end_ms = world->now_ms + 10000;
    for (unsigned i = 0; i < WRITES; i += writes[i].done) {
        ck_assert_uint_lt(world->now_ms, end_ms);
        pass_ms(world, 1);
        for (uint32_t node = 1; node <= world->node_count; node++) {
            uint64_t bytes = router_memory(world->hosts[node].router);
            peak_bytes = bytes > peak_bytes ? bytes : peak_bytes;
        }
    }
}

START_TEST(they_take_turns_and_leave_the_memory_free)
{
    begin(3, 2);
    struct request q = _i == 0 ? touch(1) : txn_of(TXN_GET);
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, 1 + i % 3, q);
    }
    await_all();
    ck_assert_uint_le(peak_bytes, MEMORY_BYTES);
    ck_assert_uint_eq(ended_as(DKV_OK), WRITES);
    ck_assert_uint_ge(writes[WRITES - 1].reply.value.len, FOUND_BYTES);
    struct request p = put(keys[1], "small");
    ask(world, 1, &p, &writes[0]);
    ck_assert_int_eq(writes[0].reply.err, DKV_OK);
}
END_TEST

/* Nobody can disown those answers but their clients. Beyond the limit come two writes of each node to each
 * shard at most: one is under way, and one has just ended and is not yet in the sum of the leader's node. */
START_TEST(those_of_many_clients_are_refused_when_the_memory_is_full)
{
    begin(3, 2);
    for (unsigned i = 0; i < WRITES; i++) {
        uint32_t node = 1 + i % 3;
        struct request q = touch(1 + i % 2);
        submit(i, node, of_client(q, i, node));
    }
    await_all();
    ck_assert_uint_le(peak_bytes, MEMORY_BYTES + 2 * 3 * 2 * FOUND_BYTES);
    ck_assert_uint_gt(ended_as(DKV_OK), MEMORY_BYTES / FOUND_BYTES / 2);
    ck_assert_uint_eq(ended_as(DKV_OK) + ended_as(DKV_LIMIT), WRITES);
}
END_TEST

START_TEST(writes_that_find_no_value_do_not_wait)
{
    begin(1, 2);
    struct request q = _i == 0 ? put(keys[1], "small") : txn_of(TXN_TTL);
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, 1, q);
    }
    router_turn(world->hosts[1].router);
    ck_assert_int_eq(writes[WRITES - 1].call.stage, STAGE_WRITE);
    await_all();
    ck_assert_uint_eq(ended_as(DKV_OK), WRITES);
}
END_TEST

START_TEST(one_shard_leaves_room_for_the_others)
{
    begin(1, 2);
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, 1, touch(i < WRITES - 3 ? 1 : 2));
    }
    router_turn(world->hosts[1].router);
    ck_assert_int_eq(writes[WRITES - 4].call.stage, STAGE_WAITS);
    ck_assert_int_eq(writes[WRITES - 1].call.stage, STAGE_WRITE);
    await_all();
    ck_assert_uint_eq(ended_as(DKV_OK), WRITES);
}
END_TEST

START_TEST(many_shards_have_no_more_room_than_few)
{
    static char others[WRITES][16];
    begin(1, WRITES);
    for (unsigned i = 0; i < WRITES; i++) {
        struct request q = swap(key_in(world, i + 1, others[i]));
        submit(i, 1, q);
    }
    router_turn(world->hosts[1].router);
    ck_assert_uint_le(world->hosts[1].router->finds.under_way, MEMORY_BYTES / VALUE_BYTES_MAX);
    await_all();
    ck_assert_uint_eq(ended_as(DKV_OK), WRITES);
}
END_TEST

/* With the default timeouts a frozen leader is not replaced so soon. */
START_TEST(those_that_wait_outlast_an_election_within_a_quarter_of_their_time)
{
    begin(3, 2);
    uint32_t leader = world_leader(world, 1);
    struct request q = swap(keys[1]);
    net_sim_calm(world->net);
    world->hosts[leader].pause_until = world->now_ms + 20000;
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, leader % 3 + 1, q);
    }
    await_all();
    const struct router_call *last = &writes[WRITES - 1].call;
    ck_assert_uint_gt(last->patience_ms, last->stage_ms); /* it could have waited for yet another leader */
    ck_assert_uint_eq(ended_as(DKV_OK), WRITES);
}
END_TEST

static bool has_quorum_without_4_and_5(uint32_t shard)
{
    const struct map_shard *s = map_shard(world->map, shard);
    return map_replica_on(s, 4) == NULL || map_replica_on(s, 5) == NULL;
}

/* Writes to those are in doubt, and keep their places until their deadlines. */
START_TEST(shards_without_a_quorum_leave_room_for_the_others)
{
    static char others[WRITES][16];
    begin(5, WRITES);
    world->hosts[4].pause_until = world->hosts[5].pause_until = world->now_ms + 8000;
    for (unsigned i = 0; i < WRITES; i++) {
        struct request q = swap(key_in(world, i + 1, others[i]));
        q.timeout_ms = 30000;
        submit(i, 1, q);
    }
    pass_ms(world, 5000);
    ck_assert_uint_gt(world->hosts[1].router->finds.under_way, MEMORY_BYTES / VALUE_BYTES_MAX / 3);
    for (unsigned i = 0; i < WRITES; i++) {
        ck_assert(!has_quorum_without_4_and_5(i + 1) || (writes[i].done && writes[i].reply.err == DKV_OK));
    }
    await_all();
}
END_TEST

/* Each that ends as unknown makes room for another, while its entry stays. */
START_TEST(short_timeouts_do_not_fill_the_log_of_a_shard_that_stands_still)
{
    begin(1, 2);
    world->hosts[1].write_ms = 2000;
    struct request q = touch(1);
    q.timeout_ms = 10;
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, 1, of_client(q, i, 1));
        pass_ms(world, 10);
    }
    await_all();
    ck_assert_uint_gt(ended_as(DKV_UNKNOWN), 0);
    world->hosts[1].write_ms = 0;
    pass_ms(world, 5000);
    ck_assert_uint_le(router_memory(world->hosts[1].router), MEMORY_BYTES);
    q.timeout_ms = 0;
    ask(world, 1, &q, &writes[0]);
    ck_assert_int_eq(writes[0].reply.err, DKV_OK);
}
END_TEST

/* Its entry is cut off by the next leader, and the log stays shorter. */
START_TEST(one_that_was_given_up_holds_up_no_later_term)
{
    begin(3, 2);
    uint32_t first = world_leader(world, 1);
    struct request q = put(keys[1], "small");
    cut_off(world, first, true);
    for (unsigned i = 0; i < WRITES; i++) {
        q.want_previous = i == WRITES - 1;
        q.timeout_ms = _i == 0 ? 50 : 4000; /* over before it leads again, or after */
        submit(i, first, q);
    }
    pass_ms(world, 1000);
    cut_off(world, first, false);
    pass_ms(world, 500);
    struct asked a;
    struct request back = handover(1, node_name(world->hosts[first].node));
    ask(world, first, &back, &a);
    pass_ms(world, 100);
    ck_assert_uint_eq(world_leader(world, 1), first);
    await_all();
    q.timeout_ms = 0;
    ask(world, first, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
}
END_TEST

START_TEST(a_long_answer_is_repeated_only_to_a_write_that_asks_for_values)
{
    struct asked a;
    begin(1, 2);
    struct request q = of_client(touch(1), 1, 1);
    ask(world, 1, &q, &a);
    ask(world, 1, &q, &a);
    ck_assert(a.reply.repeated);
    ck_assert_uint_eq(a.reply.value.len, FOUND_BYTES);
    q.want_previous = false;
    ask(world, 1, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_BAD_REQUEST);
    ck_assert_uint_eq(a.reply.value.len, 0);
}
END_TEST

START_TEST(a_shard_keeps_no_buffer_of_a_large_value)
{
    struct asked a;
    begin(3, 2);
    struct request q = touch(1);
    ask(world, 1, &q, &a);
    pass_ms(world, 100);
    for (uint32_t node = 1; node <= 3; node++) {
        struct replica *r = world_replica(world, node, 1);
        ck_assert_uint_le(r->scratch.cap, GROUP_SCRATCH_BYTES);
        ck_assert_uint_le(r->group->body.cap, GROUP_SCRATCH_BYTES);
        ck_assert_uint_le(replica_state(r)->answer.cap, GROUP_SCRATCH_BYTES);
    }
}
END_TEST

/* It hears so while its client can still ask elsewhere, though nothing else happens. */
START_TEST(one_that_has_waited_in_vain_is_not_applied)
{
    begin(1, 2);
    world->hosts[1].write_ms = 1900;
    struct request q = swap(keys[1]);
    q.timeout_ms = 2000;
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, 1, q);
    }
    router_turn(world->hosts[1].router);
    ck_assert_uint_le(router_deadline(world->hosts[1].router), world->now_ms + q.timeout_ms / 4);
    pass_ms(world, q.timeout_ms / 4 + 20);
    const struct asked *last = &writes[WRITES - 1];
    ck_assert_int_eq(last->reply.err, DKV_UNAVAILABLE);
    ck_assert_msg(strstr(last->detail, "--max-memory") != NULL, "%s", last->detail);
    await_all();
    unsigned applied = ended_as(DKV_OK);
    ck_assert_uint_eq(applied + ended_as(DKV_UNAVAILABLE), WRITES);
    struct request g = get(keys[1], READ_LINEARIZABLE);
    ask(world, 1, &g, &writes[0]);
    ck_assert_uint_eq(writes[0].reply.version, 1 + applied);
}
END_TEST

START_TEST(those_that_wait_are_answered_when_the_node_stops)
{
    begin(1, 2);
    struct router *r = world->hosts[1].router;
    for (unsigned i = 0; i < WRITES; i++) {
        submit(i, 1, touch(1));
    }
    router_turn(r);
    uint32_t under_way = r->finds.under_way;
    ck_assert_uint_lt(under_way, WRITES);
    router_stop(r);
    router_turn(r);
    ck_assert_uint_eq(ended_as(DKV_UNAVAILABLE), WRITES - under_way);
    await_all();
    ck_assert_uint_eq(r->finds.under_way, 0);
}
END_TEST

Suite *finds_suite(void)
{
    Suite *s = suite_create("finds");
    TCase *t = tcase_create("finds");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, NULL, teardown);
    tcase_add_loop_test(t, they_take_turns_and_leave_the_memory_free, 0, 2);
    tcase_add_test(t, those_of_many_clients_are_refused_when_the_memory_is_full);
    tcase_add_loop_test(t, writes_that_find_no_value_do_not_wait, 0, 2);
    tcase_add_test(t, one_shard_leaves_room_for_the_others);
    tcase_add_test(t, many_shards_have_no_more_room_than_few);
    tcase_add_test(t, those_that_wait_outlast_an_election_within_a_quarter_of_their_time);
    tcase_add_test(t, shards_without_a_quorum_leave_room_for_the_others);
    tcase_add_test(t, short_timeouts_do_not_fill_the_log_of_a_shard_that_stands_still);
    tcase_add_loop_test(t, one_that_was_given_up_holds_up_no_later_term, 0, 2);
    tcase_add_test(t, a_long_answer_is_repeated_only_to_a_write_that_asks_for_values);
    tcase_add_test(t, a_shard_keeps_no_buffer_of_a_large_value);
    tcase_add_test(t, one_that_has_waited_in_vain_is_not_applied);
    tcase_add_test(t, those_that_wait_are_answered_when_the_node_stops);
    suite_add_tcase(s, t);
    return s;
}
