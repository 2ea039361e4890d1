/* test_backlog.c - a leader with many election timeouts' worth of entries on its links: it can still be
 * looked at, and relieved. */
#include "base/limits.h"
#include "front/status.h"
#include "lib/asserts.h"
#include "proto/shard_view.h"
#include "shard/room.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"
#include "unit/front/web.h"

#define SHARD       1u
#define NODES       4u /* the last has no replica, and wide links */
#define WRITES      40u
#define WRITE_BYTES 50000u
#define TIMEOUT_MS  ((uint64_t)WORLD_ELECTION_MS)
#define BACKLOG_MS  (12 * TIMEOUT_MS)
#define PATIENT_MS  30000u

static const uint32_t leader = 1;
static const uint32_t heir = 2;

static struct world *world;
static struct asked writes[WRITES];
static struct asked asked;

static void write_so_much(size_t bytes, struct asked *a)
{
    static const uint8_t value[VALUE_BYTES_MAX];
    struct request q = {
        .op = OP_PUT, .key = slice_str("k"), .value = slice_of(value, bytes), .timeout_ms = PATIENT_MS};
    ask_begin(world, leader, q, a);
}

static void setup(void)
{
    world = running_large(NODES, SHARD);
    net_sim_calm(world->net);
    for (uint32_t node = 2; node <= 3; node++) {
        net_sim_narrow(world->net, node, (uint64_t)WRITES * WRITE_BYTES * 1000 / BACKLOG_MS);
    }
    for (unsigned i = 0; i < WRITES; i++) {
        write_so_much(WRITE_BYTES, &writes[i]);
    }
    pass_ms(world, TIMEOUT_MS);
}

static void teardown(void)
{
    pass_ms(world, PATIENT_MS);
    world_free(world);
}

static const struct group_status *at_leader(void)
{
    return replica_status(world_replica(world, leader, SHARD));
}

static void transfer(uint32_t through, const char *to, uint64_t timeout_ms, struct asked *a)
{
    struct request q = handover(SHARD, to);
    q.timeout_ms = (uint32_t)timeout_ms;
    ask_begin(world, through, q, a);
}

static bool leader_has_told;

static void on_status(struct router_call *call, const struct reply *reply)
{
    struct status_view all = {0};
    struct shard_view shard;
    ck_assert_int_eq(status_view_read(&all, reply), DKV_OK);
    leader_has_told = status_view_find(&all, SHARD, &shard) && shard.leads;
    status_view_fini(&all);
    asked_done(call, reply);
}

static void ask_for_status(uint32_t through, struct asked *a)
{
    ask_begin(world, through, (struct request){.op = OP_STATUS}, a);
    a->call.cb = on_status;
}

START_TEST(the_status_does_not_call_its_shard_leaderless)
{
    leader_has_told = false;
    ask_for_status(heir, &asked);
    pass_ms(world, TIMEOUT_MS);
    ck_assert(asked.done && leader_has_told);
}
END_TEST

START_TEST(the_answer_to_a_transfer_does_not_wait_behind_the_entries)
{
    transfer(heir, "n1", PATIENT_MS, &asked);
    pass_ms(world, TIMEOUT_MS);
    ck_assert(asked.done && asked.reply.err == DKV_OK);
}
END_TEST

/* While the long entry is on its way nothing is committed, and the others are asked why. */
START_TEST(it_does_not_blame_the_disks_of_the_others)
{
    struct buf blame = {0};
    write_so_much(VALUE_BYTES_MAX, &asked);
    for (uint32_t node = 2; node <= 3; node++) {
        net_sim_narrow(world->net, node, VALUE_BYTES_MAX * 1000 / (3 * ROOM_STALL_MS));
    }
    while (!asked.done && blame.len == 0) {
        pass_ms(world, 10);
        node_explain_disk(world->hosts[leader].node, &blame);
    }
    ck_assert_str_eq(buf_text(&blame), "");
    buf_fini(&blame);
}
END_TEST

START_TEST(a_flood_of_questions_deposes_nobody)
{
    static struct asked flood[2000];
    uint64_t term = at_leader()->term;
    for (unsigned i = 0; i < sizeof flood / sizeof flood[0]; i++) {
        ask_for_status(2 + i % 2, &flood[i]);
    }
    pass_ms(world, 2 * BACKLOG_MS);
    ck_assert_uint_eq(at_leader()->term, term);
    ck_assert_int_eq(at_leader()->role, ROLE_LEADER);
}
END_TEST

/* Asked at each node, for a certain heir or any. Who was meant to lead does not ask for it again. */
START_TEST(a_transfer_waits_for_what_is_on_its_way)
{
    const bool names_heir = (uint32_t)_i < NODES;
    uint64_t term = at_leader()->term;
    transfer(1 + (uint32_t)_i % NODES, names_heir ? "n2" : "", PATIENT_MS, &asked);
    pass_ms(world, BACKLOG_MS + 2 * TIMEOUT_MS);
    ck_assert(asked.done);
    ck_assert_int_eq(asked.reply.err, DKV_OK);
    for (unsigned i = 0; i < WRITES; i++) {
        ck_assert(writes[i].done && writes[i].reply.err == DKV_OK);
    }
    pass_ms(world, PATIENT_MS);
    ck_assert(names_heir ? world_leader(world, SHARD) == heir : world_leader(world, SHARD) != leader);
    ck_assert_uint_eq(at_leader()->term, term + 1);
}
END_TEST

START_TEST(over_http_it_waits_as_long_as_it_is_told)
{
    static struct web_asked hasty;
    static struct web_asked patient;
    struct http *door = web_open(world, leader);
    web_ask(world, door, "POST /v1/leader?timeout=200ms\nHost: localhost\n\n{\"shard\":1}", &hasty);
    ck_assert_msg(web_is_like(hasty.text, "504 *\"outcome\":\"unknown\"*a longer timeout*"), "%s",
                  hasty.text);
    ck_assert(at_leader()->transferring);
    web_ask(world, door, "POST /v1/leader?timeout=30s\nHost: localhost\n\n{\"shard\":1}", &patient);
    ck_assert_uint_eq(patient.status, 200);
    web_fini(&hasty);
    web_fini(&patient);
    http_free(door);
}
END_TEST

/* They may hang for good, and meanwhile the node could not choose another heir. */
START_TEST(disks_are_not_waited_for)
{
    for (uint32_t node = 2; node <= 3; node++) {
        net_sim_narrow(world->net, node, 0);
        world->hosts[node].write_ms = BACKLOG_MS;
    }
    pass_ms(world, 20);
    transfer(leader, "n2", PATIENT_MS, &asked);
    pass_ms(world, 2 * TIMEOUT_MS);
    ck_assert_str_eq(asked.detail, "the node that was to lead did not take over in time");
    ck_assert_uint_lt(at_leader()->commit, at_leader()->last);
}
END_TEST

START_TEST(an_heir_that_dies_is_not_waited_for)
{
    transfer(leader, "n2", PATIENT_MS, &asked);
    pass_ms(world, TIMEOUT_MS);
    world_kill(world, heir, false);
    pass_ms(world, 3 * TIMEOUT_MS);
    ck_assert(asked.done && !at_leader()->transferring);
    ck_assert_uint_lt(at_leader()->commit, at_leader()->last);
}
END_TEST

/* As that of a client which has heard nothing for too long. */
START_TEST(a_second_request_does_not_hand_over_a_second_time)
{
    static struct asked again;
    uint64_t term = at_leader()->term;
    transfer(leader, "", PATIENT_MS, &asked);
    pass_ms(world, BACKLOG_MS - 2 * TIMEOUT_MS);
    ck_assert(at_leader()->transferring);
    transfer(heir, "", PATIENT_MS, &again);
    pass_ms(world, BACKLOG_MS);
    ck_assert(asked.done && asked.reply.err == DKV_OK);
    ck_assert(again.done && again.reply.err == DKV_OK);
    ck_assert_uint_eq(at_leader()->term, term + 1);
}
END_TEST

START_TEST(nor_does_a_late_one_that_names_the_former_leader)
{
    struct request q = handover(SHARD, "");
    q.from = slice_str("n1");
    q.timeout_ms = PATIENT_MS;
    uint64_t term = at_leader()->term;
    for (uint32_t through = 1; through <= 3; through++) {
        ask(world, through, &q, &asked);
        ck_assert_int_eq(asked.reply.err, DKV_OK);
        ck_assert_uint_eq(at_leader()->term, term + 1);
    }
    q.from = slice_str("n9");
    ask(world, leader, &q, &asked);
    ck_assert_int_eq(asked.reply.err, DKV_BAD_REQUEST);
}
END_TEST

/* Who wants another heir does not keep it going either. */
START_TEST(a_transfer_that_nobody_waits_for_is_given_up)
{
    static struct asked other;
    transfer(leader, "n2", 2 * TIMEOUT_MS, &asked);
    pass_ms(world, 2 * TIMEOUT_MS + 20);
    ck_assert(asked.done);
    ck_assert_int_eq(asked.reply.err, DKV_UNKNOWN);
    ck_assert_ptr_nonnull(strstr(asked.detail, "a longer timeout"));
    ck_assert(at_leader()->transferring);
    transfer(leader, "n3", TIMEOUT_MS / 2, &other);
    pass_ms(world, TIMEOUT_MS + 2 * (uint64_t)WORLD_HEARTBEAT_MS);
    ck_assert(!at_leader()->transferring);
    ck_assert_int_eq(at_leader()->role, ROLE_LEADER);
}
END_TEST

/* The other follower commits: each moment of waiting for this one would be taken from new writes. */
START_TEST(an_heir_that_alone_is_behind_has_one_election_timeout)
{
    net_sim_narrow(world->net, 3, 0);
    transfer(leader, "n2", PATIENT_MS, &asked);
    pass_ms(world, 2 * TIMEOUT_MS);
    ck_assert(asked.done);
    ck_assert_str_eq(asked.detail, "the node that was to lead did not take over in time");
    ck_assert_int_eq(put_at(world, leader), DKV_OK);
}
END_TEST

Suite *backlog_suite(void)
{
    Suite *s = suite_create("backlog");
    TCase *t = tcase_create("backlog");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 60);
    tcase_add_test(t, the_status_does_not_call_its_shard_leaderless);
    tcase_add_test(t, the_answer_to_a_transfer_does_not_wait_behind_the_entries);
    tcase_add_test(t, it_does_not_blame_the_disks_of_the_others);
    tcase_add_test(t, a_flood_of_questions_deposes_nobody);
    tcase_add_loop_test(t, a_transfer_waits_for_what_is_on_its_way, 0, 2 * NODES);
    tcase_add_test(t, over_http_it_waits_as_long_as_it_is_told);
    tcase_add_test(t, disks_are_not_waited_for);
    tcase_add_test(t, an_heir_that_dies_is_not_waited_for);
    tcase_add_test(t, a_second_request_does_not_hand_over_a_second_time);
    tcase_add_test(t, nor_does_a_late_one_that_names_the_former_leader);
    tcase_add_test(t, a_transfer_that_nobody_waits_for_is_given_up);
    tcase_add_test(t, an_heir_that_alone_is_behind_has_one_election_timeout);
    suite_add_tcase(s, t);
    return s;
}
