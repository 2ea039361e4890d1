/* test_copies.c - writes where answers are slow: their copies need no entries, and a leader without room
 * says whether it is only busy. */
#include "base/limits.h"
#include "lib/asserts.h"
#include "proto/token.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#define SHARD      1u
#define LONG_BYTES (SHORT_BYTES + 1)
#define CROWD      40u /* of the longest writes: more than may be in flight */

static const uint32_t leader = 1;
static const uint32_t follower = 2;

static struct world *world;
static struct asked first;
static struct asked copy;

static void setup(void)
{
    world = running_large(3, SHARD);
    net_sim_calm(world->net);
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
    index_of(world, "k"); /* the follower hears the log time */
}

static void teardown(void)
{
    world_free(world);
}

static void slow_disks(uint64_t write_ms)
{
    for (uint32_t node = 1; node <= 3; node++) {
        world->hosts[node].write_ms = write_ms;
    }
}

static uint64_t entries(void)
{
    return replica_status(world_replica(world, leader, SHARD))->last;
}

static struct request write_of(uint8_t client, uint64_t sequence, size_t bytes)
{
    static const uint8_t value[VALUE_BYTES_MAX];
    return (struct request){.op = OP_PUT,
                            .key = slice_str("k"),
                            .value = slice_of(value, bytes),
                            .id = {.client = {client}, .sequence = sequence, .lowest_unanswered = sequence},
                            .want_token = true};
}

/* Returns by how many entries the log has grown a moment later. */
static uint64_t send(uint32_t node, struct request q, struct asked *a)
{
    uint64_t before = entries();
    q.until = node_clock(world->hosts[node].node) + WRITE_LIFE_MS;
    ask_begin(world, node, q, a);
    pass_ms(world, 20);
    return entries() - before;
}

static void check_copy_is_answered_as_first(void)
{
    ck_assert(first.done && copy.done);
    ck_assert_int_eq(first.reply.err, DKV_OK);
    ck_assert_int_eq(copy.reply.err, DKV_OK);
    ck_assert(!first.reply.repeated && copy.reply.repeated);
    ck_assert_uint_eq(copy.reply.id, first.reply.id);
    ck_assert_uint_eq(copy.reply.version, 1);
    ck_assert_uint_ge(copy.reply.index, first.reply.id);
    struct token seen;
    ck_assert_int_eq(token_decode(asked_token(&copy), &seen), DKV_OK);
    ck_assert_uint_eq(seen.n, 1);
    ck_assert_uint_ge(seen.place[0].index, first.reply.id);
    token_fini(&seen);
}

START_TEST(a_long_copy_waits_for_the_entry_of_the_first)
{
    const bool is_short = _i == 2;
    const struct request q = write_of(1, 1, LONG_BYTES - is_short);
    slow_disks(100);
    ck_assert_uint_eq(send(leader, q, &first), 1);
    ck_assert_uint_eq(send(_i == 1 ? follower : leader, q, &copy), is_short);
    ck_assert(!copy.done);
    pass_ms(world, 500);
    check_copy_is_answered_as_first();
}
END_TEST

START_TEST(a_long_copy_of_what_was_applied_waits_for_no_disk_and_needs_no_memory)
{
    const struct request q = write_of(1, 1, LONG_BYTES);
    ck_assert_uint_eq(send(leader, q, &first), 1);
    slow_disks(100);
    router_set_limits(world->hosts[leader].router, &(struct router_limits){.memory = 1});
    ck_assert_uint_eq(send(_i == 1 ? follower : leader, q, &copy), 0);
    check_copy_is_answered_as_first();
}
END_TEST

/* The first waits for its entry, or was applied while a later write still waits. */
START_TEST(in_a_slow_shard_a_short_copy_needs_no_entry_either)
{
    static struct asked later;
    const bool is_applied = _i == 1;
    struct request q = write_of(1, 1, 1);
    q.timeout_ms = 30000;
    slow_disks(is_applied ? 0 : 1000);
    ck_assert_uint_eq(send(leader, q, &first), 1);
    slow_disks(1000);
    ck_assert_uint_eq(send(leader, put("later", "v"), &later), 1);
    pass_ms(world, 400);
    ck_assert_int_eq(first.done, is_applied);
    ck_assert_uint_eq(send(follower, q, &copy), 0);
    pass_ms(world, 10000);
    check_copy_is_answered_as_first();
}
END_TEST

START_TEST(nor_does_that_of_a_write_without_a_value)
{
    static struct asked later;
    struct request q = write_of(1, 1, 0);
    q.op = OP_DELETE_PREFIX;
    q.shard = SHARD;
    ck_assert_int_eq(put_at(world, leader), DKV_OK);
    ck_assert_uint_eq(send(leader, q, &first), 1);
    slow_disks(1000);
    send(leader, put("k", "again"), &later);
    pass_ms(world, 400);
    ck_assert_uint_eq(send(leader, q, &copy), 0);
    ck_assert(copy.done && copy.reply.repeated);
    ck_assert_uint_eq(copy.reply.count, 1);
    pass_ms(world, 10000);
}
END_TEST

START_TEST(the_first_of_a_short_copy_is_not_looked_for_behind_a_crowd)
{
    static struct asked crowd[GROUP_INFLIGHT_BYTES / SHORT_BYTES];
    struct request q = write_of(1, 1, 1);
    q.timeout_ms = 30000;
    slow_disks(1000);
    for (size_t i = 0; i < sizeof crowd / sizeof crowd[0]; i++) {
        ask_begin(world, leader, put("other", "v"), &crowd[i]);
    }
    pass_ms(world, 400);
    ck_assert_uint_eq(send(leader, q, &first), 1);
    ck_assert_uint_eq(send(leader, q, &copy), 1);
    pass_ms(world, 10000);
    check_copy_is_answered_as_first();
}
END_TEST

/* Only entries make a shard forget, and it has had none. */
START_TEST(an_answer_whose_time_is_over_is_not_recalled)
{
    const struct request q = write_of(1, 1, LONG_BYTES);
    send(leader, q, &first);
    pass_ms(world, ANSWER_KEPT_MS + 1000);
    send(leader, q, &copy);
    pass_ms(world, 100);
    ck_assert(!copy.reply.repeated);
    ck_assert_uint_eq(copy.reply.version, 2);
}
END_TEST

START_TEST(another_client_or_number_is_another_write)
{
    slow_disks(_i / 2 == 0 ? 100 : 0);
    send(leader, write_of(1, 1, LONG_BYTES), &first);
    ck_assert_uint_eq(
        send(leader, _i % 2 == 0 ? write_of(2, 1, LONG_BYTES) : write_of(1, 2, LONG_BYTES), &copy), 1);
    pass_ms(world, 500);
    ck_assert_uint_eq(copy.reply.version, 2);
}
END_TEST

/* Its client would take it for the verdict on all copies. */
START_TEST(a_refusal_that_is_not_remembered_is_not_told_as_repeated)
{
    send(leader, write_of(1, 5, LONG_BYTES), &first); /* disowns what is below */
    slow_disks(100);
    ck_assert_uint_eq(send(leader, write_of(1, 2, LONG_BYTES), &first), 1);
    ck_assert_uint_eq(send(leader, write_of(1, 2, LONG_BYTES), &copy), 0);
    pass_ms(world, 500);
    ck_assert_int_eq(copy.reply.err, DKV_TOO_LATE);
    ck_assert(!copy.reply.repeated);
}
END_TEST

START_TEST(a_state_in_doubt_is_not_asked_what_it_remembers)
{
    const struct request q = write_of(1, 1, LONG_BYTES);
    struct replica *r = world_replica(world, leader, SHARD);
    send(leader, q, &first);
    struct replica_write op = {.command = {.id = q.id, .value = q.value}};
    ck_assert(replica_recall(r, &op, world->now_ms));
    replica_set_doubt(r, true);
    ck_assert(!replica_recall(r, &op, world->now_ms));
}
END_TEST

START_TEST(in_quarantine_a_copy_does_not_wait_for_the_first)
{
    const struct request q = write_of(1, 1, LONG_BYTES);
    slow_disks(100);
    send(leader, q, &first);
    replica_set_doubt(world_replica(world, leader, SHARD), true);
    send(leader, q, &copy);
    ck_assert(!first.done && !copy.call.write.has_joined);
    pass_ms(world, 10000);
}
END_TEST

/* Both wait for an entry that the next leader overwrites. */
START_TEST(neither_is_applied_when_the_entry_of_the_first_is_lost)
{
    const struct request q = write_of(1, 1, LONG_BYTES);
    cut_off(world, leader, true);
    ck_assert_uint_eq(send(leader, q, &first), 1);
    ck_assert_uint_eq(send(leader, q, &copy), 0);
    pass_ms(world, 1000);
    ck_assert(!first.done && !copy.done);
    cut_off(world, leader, false);
    pass_ms(world, 5000);
    ck_assert(first.done && copy.done);
    ck_assert_int_eq(first.reply.err, DKV_UNAVAILABLE);
    ck_assert_int_eq(copy.reply.err, DKV_UNAVAILABLE);
}
END_TEST

/* The entry of the first was overwritten, and the log is still too short for anybody to have noticed. */
START_TEST(a_copy_does_not_wait_for_an_entry_of_an_earlier_term)
{
    static struct asked before[CROWD];
    const struct request q = write_of(1, 1, LONG_BYTES);
    cut_off(world, leader, true);
    for (unsigned i = 0; i < CROWD; i++) {
        ask_begin(world, leader, put("other", "v"), &before[i]);
    }
    pass_ms(world, 1);
    struct request patient = q;
    patient.timeout_ms = 30000;
    ck_assert_uint_eq(send(leader, patient, &first), 1);
    pass_ms(world, 1000);
    cut_off(world, leader, false);
    pass_ms(world, 20000);
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
    ck_assert(!first.done);
    ck_assert_uint_eq(send(leader, q, &copy), 1);
    ck_assert(copy.done);
    ck_assert_int_eq(copy.reply.err, DKV_OK);
    pass_ms(world, 10000);
}
END_TEST

/* Each way it takes several election timeouts, and heartbeats go between its fragments. */
START_TEST(over_narrow_links_a_long_write_is_passed_on_once_and_deposes_nobody)
{
    struct request q = write_of(1, 1, VALUE_BYTES_MAX);
    q.timeout_ms = 30000;
    uint64_t term = replica_status(world_replica(world, leader, SHARD))->term;
    uint64_t requests = net_sim_frames(world->net, follower, leader, FRAME_REQUEST);
    for (uint32_t node = 1; node <= 3; node++) {
        net_sim_narrow(world->net, node, VALUE_BYTES_MAX * 1000 / (8 * WORLD_ELECTION_MS));
    }
    send(follower, q, &first);
    pass_ms(world, 20 * (uint64_t)WORLD_ELECTION_MS);
    ck_assert(first.done);
    ck_assert_int_eq(first.reply.err, DKV_OK);
    ck_assert_uint_eq(replica_status(world_replica(world, leader, SHARD))->term, term);
    ck_assert_uint_eq(net_sim_frames(world->net, follower, leader, FRAME_REQUEST) - requests, 1);
}
END_TEST

/* The new leader does not know yet what that follower has: its heartbeats must not ask for the entry that
 * they overtake. */
START_TEST(a_long_entry_that_a_new_leader_probes_with_goes_once)
{
    const uint32_t behind = 3;
    world_kill(world, behind, false);
    send(leader, write_of(1, 1, VALUE_BYTES_MAX), &first);
    pass_ms(world, 100);
    ck_assert(first.done && first.reply.err == DKV_OK);
    ck_assert_int_eq(node_transfer(world->hosts[leader].node, SHARD, follower), DKV_OK);
    pass_ms(world, 100);
    net_sim_narrow(world->net, behind, VALUE_BYTES_MAX / 2);
    world_start(world, behind);
    pass_ms(world, 20000);
    ck_assert_uint_eq(world_leader(world, SHARD), follower);
    ck_assert_uint_gt(replica_status(world_replica(world, behind, SHARD))->applied, first.reply.id);
    uint64_t sent = peers_drained(node_peers(world->hosts[follower].node), behind);
    ck_assert_uint_gt(sent, VALUE_BYTES_MAX);
    ck_assert_uint_lt(sent, VALUE_BYTES_MAX * 3 / 2);
}
END_TEST

/* No other comes to lead, and the link seems to stand. */
START_TEST(a_write_goes_another_way_when_its_leader_is_no_longer_heard)
{
    struct request q = write_of(1, 1, LONG_BYTES);
    q.timeout_ms = 30000;
    cut_link(world, leader, follower, true);
    send(follower, q, &first);
    pass_ms(world, 3 * (uint64_t)WORLD_ELECTION_MS);
    ck_assert(first.done);
    ck_assert_int_eq(first.reply.err, DKV_OK);
    ck_assert_uint_eq(world_leader(world, SHARD), leader);
}
END_TEST

/* Returns a write for which there will be no room. The later half of its wait is judged, and has 50 ms. */
static struct request crowd_the_leader(uint64_t write_ms)
{
    static struct asked crowd[CROWD];
    slow_disks(write_ms);
    for (unsigned i = 0; i < CROWD; i++) {
        ask_begin(world, leader, write_of((uint8_t)(i + 1), 1, VALUE_BYTES_MAX), &crowd[i]);
    }
    struct request q = write_of(CROWD + 1, 1, 1);
    q.timeout_ms = 2 * WORLD_ELECTION_MS;
    return q;
}

START_TEST(a_leader_without_room_is_busy_only_while_writes_are_applied)
{
    const bool is_stuck = _i == 2;
    const struct request earlier = write_of(CROWD + 2, 1, LONG_BYTES);
    send(leader, earlier, &first);
    send(_i == 1 ? follower : leader, crowd_the_leader(is_stuck ? 1000 : 30), &copy);
    send(leader, earlier, &first); /* to remember is no sign of life */
    ck_assert(first.reply.repeated);
    pass_ms(world, 10000);
    ck_assert_int_eq(copy.reply.err, DKV_UNAVAILABLE);
    ck_assert_str_eq(copy.detail, "the shard gets more writes than its replicas store in time");
    ck_assert_int_eq(copy.reply.busy, !is_stuck);
}
END_TEST

/* The leader has waited nearly as long as the follower would; a client leaves after a third of its time. */
START_TEST(a_refusal_that_was_long_in_coming_is_not_asked_for_again)
{
    struct request q = crowd_the_leader(1000);
    q.timeout_ms = 4 * WORLD_ELECTION_MS;
    uint64_t end_ms = world->now_ms + q.timeout_ms / 3;
    send(follower, q, &copy);
    pass_ms(world, end_ms - world->now_ms);
    ck_assert(copy.done);
    ck_assert_int_eq(copy.reply.err, DKV_UNAVAILABLE);
    pass_ms(world, 10000);
}
END_TEST

START_TEST(a_node_without_a_replica_does_not_forget_a_busy_leader)
{
    const uint32_t outsider = 4;
    world_free(world);
    world = running_large(4, SHARD);
    net_sim_calm(world->net);
    ck_assert_ptr_null(world_replica(world, outsider, SHARD));
    send(outsider, write_of(CROWD + 2, 1, 1), &first);
    send(outsider, crowd_the_leader(30), &copy);
    pass_ms(world, 10000);
    ck_assert(copy.reply.busy);
    ck_assert_uint_eq(node_leader(world->hosts[outsider].node, SHARD), leader);
}
END_TEST

Suite *copies_suite(void)
{
    Suite *s = suite_create("copies");
    TCase *t = tcase_create("copies");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 60);
    tcase_add_loop_test(t, a_long_copy_waits_for_the_entry_of_the_first, 0, 3);
    tcase_add_loop_test(t, a_long_copy_of_what_was_applied_waits_for_no_disk_and_needs_no_memory, 0, 2);
    tcase_add_loop_test(t, in_a_slow_shard_a_short_copy_needs_no_entry_either, 0, 2);
    tcase_add_test(t, nor_does_that_of_a_write_without_a_value);
    tcase_add_test(t, the_first_of_a_short_copy_is_not_looked_for_behind_a_crowd);
    tcase_add_test(t, an_answer_whose_time_is_over_is_not_recalled);
    tcase_add_loop_test(t, another_client_or_number_is_another_write, 0, 4);
    tcase_add_test(t, a_refusal_that_is_not_remembered_is_not_told_as_repeated);
    tcase_add_test(t, a_state_in_doubt_is_not_asked_what_it_remembers);
    tcase_add_test(t, in_quarantine_a_copy_does_not_wait_for_the_first);
    tcase_add_test(t, neither_is_applied_when_the_entry_of_the_first_is_lost);
    tcase_add_test(t, a_copy_does_not_wait_for_an_entry_of_an_earlier_term);
    tcase_add_test(t, over_narrow_links_a_long_write_is_passed_on_once_and_deposes_nobody);
    tcase_add_test(t, a_long_entry_that_a_new_leader_probes_with_goes_once);
    tcase_add_test(t, a_write_goes_another_way_when_its_leader_is_no_longer_heard);
    tcase_add_loop_test(t, a_leader_without_room_is_busy_only_while_writes_are_applied, 0, 3);
    tcase_add_test(t, a_refusal_that_was_long_in_coming_is_not_asked_for_again);
    tcase_add_test(t, a_node_without_a_replica_does_not_forget_a_busy_leader);
    suite_add_tcase(s, t);
    return s;
}
