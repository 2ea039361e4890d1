/* test_rounds.c - whom a read asks, in simulated clusters, and who may agree. */
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include "base/hash.h"
#include "shard/replica_watch.h"
#include "shard/rounds.h"

#define SHARD 1u

static struct world *with_replicas(uint32_t n)
{
    struct world *w = world_new(1, n, n, SHARD);
    for (uint32_t node = 1; node <= n; node++) {
        world_start(w, node);
    }
    while (world_leader(w, SHARD) == 0) {
        world_step(w, w->now_ms + 1);
    }
    pass_ms(w, 1000);
    return w;
}

static uint32_t follower_of(const struct world *w)
{
    return world_leader(w, SHARD) == 1 ? 2 : 1;
}

/* Nodes that were asked for a read at that node. */
static unsigned asked_for_a_read(struct world *w, uint32_t node)
{
    uint64_t before[NODES_MAX + 1] = {0};
    struct asked a;
    struct request g = get("none", READ_LINEARIZABLE);
    unsigned n = 0;
    for (uint32_t to = 1; to <= w->node_count; to++) {
        before[to] = to == node ? 0 : net_sim_frames(w->net, node, to, FRAME_READ_ROUND);
    }
    ask(w, node, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_NOT_FOUND);
    ck_assert(!a.reply.forwarded);
    for (uint32_t to = 1; to <= w->node_count; to++) {
        n += to != node && net_sim_frames(w->net, node, to, FRAME_READ_ROUND) > before[to];
    }
    return n;
}

START_TEST(a_follower_of_three_asks_its_leader_alone)
{
    struct world *w = with_replicas(3);
    uint32_t leader = world_leader(w, SHARD);
    ck_assert_uint_eq(asked_for_a_read(w, follower_of(w)), 1);
    ck_assert_uint_eq(net_sim_frames(w->net, leader, follower_of(w), FRAME_READ_ROUND), 0);
    ck_assert_uint_eq(asked_for_a_read(w, leader), 2);
    world_free(w);
}
END_TEST

/* An answer takes longer than a heartbeat, and so the question is asked again before it comes. */
START_TEST(nodes_far_apart_read_as_well)
{
    struct world *w = with_replicas(3);
    struct asked a;
    struct request g = get("none", READ_LINEARIZABLE);
    net_sim_calm(w->net); /* with a hiccup on top a read would outlast the election timeout */
    for (uint32_t node = 1; node <= 3; node++) {
        net_sim_move(w->net, node, WORLD_HEARTBEAT_MS / 3);
    }
    pass_ms(w, 1000);
    for (uint32_t i = 0; i < 12; i++) {
        uint64_t begun = w->now_ms;
        ask(w, 1 + i % 3, &g, &a);
        ck_assert_int_eq(a.reply.err, DKV_NOT_FOUND);
        ck_assert_uint_gt(w->now_ms - begun, WORLD_HEARTBEAT_MS);
        ck_assert_uint_le(w->now_ms - begun, 4 * WORLD_HEARTBEAT_MS);
    }
    world_free(w);
}
END_TEST

START_TEST(where_two_are_no_majority_all_are_asked)
{
    struct world *w = with_replicas(5);
    ck_assert_uint_eq(asked_for_a_read(w, follower_of(w)), 4);
    world_free(w);
}
END_TEST

/* As PROTOCOL.md has it. The order of the bytes shows only on a big-endian machine. */
START_TEST(the_electorate_is_hashed_from_little_endian_ids)
{
    struct world *w = with_replicas(3);
    struct replica *r = node_replica(w->hosts[world_leader(w, SHARD)].node, SHARD);
    uint64_t voters[REPLICAS_MAX];
    size_t n = group_voters(replica_group(r), voters);
    struct buf ids = {0};
    for (size_t i = 0; i < n; i++) {
        buf_put_u64(&ids, voters[i]);
    }
    struct round_question q = {
        .term = replica_status(r)->term, .leader = replica_self(r), .electorate = hash64(buf_slice(&ids))};
    ck_assert(replica_confirms(r, w->now_ms, &q).yes);
    buf_fini(&ids);
    world_free(w);
}
END_TEST

START_TEST(a_leader_agrees_only_with_who_knows_its_term_and_its_voters)
{
    struct world *w = with_replicas(3);
    struct replica *r = node_replica(w->hosts[world_leader(w, SHARD)].node, SHARD);
    struct replica *other = node_replica(w->hosts[follower_of(w)].node, SHARD);
    struct asked a;
    struct request g = get("none", READ_LINEARIZABLE);
    ask(w, follower_of(w), &g, &a);
    const struct round_question good = *replica_round_question(other, replica_self(r)); /* that of the read */
    struct round_answer yes = replica_confirms(r, w->now_ms, &good);
    ck_assert(yes.yes);
    ck_assert_uint_eq(yes.index, replica_status(r)->commit);

    struct round_question q = good;
    q.electorate++;
    ck_assert(!replica_confirms(r, w->now_ms, &q).yes);
    ck_assert(replica_confirms(other, w->now_ms, &q).yes); /* who does not lead is asked for its term alone */
    q = good;
    q.term++;
    ck_assert(!replica_confirms(r, w->now_ms, &q).yes);
    ck_assert(!replica_confirms(other, w->now_ms, &q).yes);
    q = good;
    q.leader = replica_self(other);
    ck_assert(!replica_confirms(r, w->now_ms, &q).yes);
    ck_assert(!replica_confirms(other, w->now_ms, &q).yes); /* it does not lead */
    world_free(w);
}
END_TEST

/* ---- one replica, with answers that are made up ------------------------------------------------------- */

struct waiting {
    struct replica_read read;
    dkv_err err; /* DKV_MORE: it waits */
};

static void on_read(struct replica_read *op, dkv_err err)
{
    CONTAINER(op, struct waiting, read)->err = err;
}

static void wait_at(struct replica *r, enum replica_wait wait, struct waiting *out)
{
    *out =
        (struct waiting){.read = {.wait = wait, .deadline_ms = UINT64_MAX, .cb = on_read}, .err = DKV_MORE};
    replica_read(r, &out->read);
}

/* A read, and the round that asks for it. No time passes, so nobody answers. */
static uint64_t begin_round(struct world *w, uint32_t node, struct waiting *out)
{
    struct replica *r = world_replica(w, node, SHARD);
    wait_at(r, WAIT_CONFIRMED, out);
    rounds_turn(w->hosts[node].node, w->now_ms);
    ck_assert_uint_ne(replica_round(r), 0);
    return replica_round(r);
}

/* What the replica on that node would answer to r's round. */
static struct round_answer answer_of(struct world *w, uint32_t node, struct replica *r)
{
    const struct round_question *q = replica_round_question(r, replica_status(r)->leader);
    struct round_answer a = replica_confirms(world_replica(w, node, SHARD), w->now_ms, q);
    ck_assert(a.yes);
    return a;
}

START_TEST(only_a_yes_to_this_very_round_confirms_a_read)
{
    struct world *w = with_replicas(3);
    uint32_t node = world_leader(w, SHARD);
    struct replica *r = world_replica(w, node, SHARD);
    struct waiting read;
    uint64_t round = begin_round(w, node, &read);
    struct round_answer yes = answer_of(w, follower_of(w), r);
    replica_round_answer(r, w->now_ms, round, &(struct round_answer){.voter = yes.voter});
    replica_round_answer(r, w->now_ms, round - 1, &yes);
    replica_round_answer(r, w->now_ms, round + 1, &yes);
    ck_assert_int_eq(read.err, DKV_MORE);
    replica_round_answer(r, w->now_ms, round, &yes);
    ck_assert_int_eq(read.err, DKV_OK);
    world_free(w);
}
END_TEST

/* Only the leader knows what is committed; what it said in the round before may be out of date. */
START_TEST(a_majority_without_the_leader_confirms_no_read)
{
    struct world *w = with_replicas(5);
    uint32_t leader = world_leader(w, SHARD);
    struct replica *r = world_replica(w, follower_of(w), SHARD);
    for (int i = 0; i < 2; i++) {
        struct waiting read;
        uint64_t round = begin_round(w, follower_of(w), &read);
        for (uint32_t k = 1; k <= 5; k++) { /* the leader last */
            ck_assert_int_eq(read.err, DKV_MORE);
            struct round_answer yes = answer_of(w, (leader + k - 1) % 5 + 1, r);
            replica_round_answer(r, w->now_ms, round, &yes);
        }
        ck_assert_int_eq(read.err, DKV_OK);
    }
    world_free(w);
}
END_TEST

START_TEST(no_node_answers_for_the_replica_of_another)
{
    struct world *w = with_replicas(3);
    uint32_t node = follower_of(w);
    uint32_t leader = world_leader(w, SHARD);
    struct waiting read;
    struct buf body = {0};
    uint64_t round = begin_round(w, node, &read);
    struct round_answer yes = answer_of(w, leader, world_replica(w, node, SHARD));
    buf_put_u32(&body, SHARD);
    buf_put_u64(&body, yes.voter);
    buf_put_u8(&body, yes.yes);
    buf_put_u64(&body, yes.index);
    buf_put_u64(&body, yes.log_time);
    rounds_answered(w->hosts[node].node, 6 - node - leader, round, buf_slice(&body));
    ck_assert_int_eq(read.err, DKV_MORE);
    rounds_answered(w->hosts[node].node, leader, round, buf_slice(&body));
    ck_assert_int_eq(read.err, DKV_OK);
    buf_fini(&body);
    world_free(w);
}
END_TEST

START_TEST(an_answer_to_a_round_before_a_restart_confirms_no_read)
{
    struct world *w = with_replicas(3);
    uint32_t node = follower_of(w);
    struct waiting read;
    uint64_t former = begin_round(w, node, &read);
    world_kill(w, node, false);
    world_start(w, node);
    pass_ms(w, WORLD_ELECTION_MS);
    struct replica *r = world_replica(w, node, SHARD);
    begin_round(w, node, &read);
    struct round_answer yes = answer_of(w, world_leader(w, SHARD), r);
    replica_round_answer(r, w->now_ms, former, &yes);
    ck_assert_int_eq(read.err, DKV_MORE);
    world_free(w);
}
END_TEST

/* Until an entry of its own is committed, its commit index may lack what the last leader acknowledged. */
START_TEST(a_new_leader_confirms_nothing_before_it_is_ready)
{
    struct world *w = with_replicas(3);
    uint32_t node = follower_of(w);
    uint32_t old = world_leader(w, SHARD);
    struct replica *r = world_replica(w, node, SHARD);
    struct waiting read;
    begin_round(w, node, &read);
    struct round_question q = *replica_round_question(r, replica_status(r)->leader);
    w->hosts[node].write_ms = w->hosts[old].write_ms = w->hosts[6 - node - old].write_ms = 5;
    ck_assert_int_eq(node_transfer(w->hosts[old].node, SHARD, node), DKV_OK);
    for (uint64_t end = w->now_ms + 1000; replica_status(r)->role != ROLE_LEADER;) {
        ck_assert(world_step(w, end));
    }
    q.term = replica_status(r)->term;
    q.leader = replica_self(r);
    ck_assert(!replica_status(r)->ready);
    ck_assert(!replica_confirms(r, w->now_ms, &q).yes);
    pass_ms(w, 100);
    ck_assert(replica_confirms(r, w->now_ms, &q).yes);
    world_free(w);
}
END_TEST

/* The leader says no to a question that names the former voters, however often it is asked. */
START_TEST(a_follower_goes_on_reading_while_the_voters_change)
{
    struct world *w = with_replicas(5);
    uint32_t node = follower_of(w);
    struct replica *leader = world_replica(w, world_leader(w, SHARD), SHARD);
    struct members members;
    struct waiting read;
    uint64_t index = 0;
    ck_assert(group_members(replica_group(leader), &members, &index));
    ck_assert_uint_ne(members.at[4].id, replica_self(leader));
    members.n--;
    begin_round(w, node, &read);
    replica_change(leader, w->now_ms, &members);
    for (uint64_t end = w->now_ms + WORLD_ELECTION_MS; read.err == DKV_MORE;) {
        ck_assert(world_step(w, end));
    }
    ck_assert_int_eq(read.err, DKV_OK);
    world_free(w);
}
END_TEST

START_TEST(a_read_with_a_bound_waits_while_the_state_may_be_older)
{
    struct world *w = with_replicas(3);
    uint32_t node = follower_of(w);
    struct replica *r = world_replica(w, node, SHARD);
    struct waiting reads[3];
    uint64_t round = begin_round(w, node, &reads[0]);
    struct round_answer yes = answer_of(w, world_leader(w, SHARD), r);
    for (size_t i = 1; i <= 2; i++) {
        wait_at(r, WAIT_BOUND, &reads[i]);
        reads[i].read.max_stale_ms = 10 * i;
    }
    w->now_ms += 15; /* so long the answer took */
    replica_round_answer(r, w->now_ms, round, &yes);
    ck_assert_int_eq(reads[1].err, DKV_MORE);
    ck_assert_int_eq(reads[2].err, DKV_OK);
    world_free(w);
}
END_TEST

struct watching {
    struct replica_watch watch;
    bool woken;
};

static void on_watch(struct replica_watch *watch, dkv_err err)
{
    CONTAINER(watch, struct watching, watch)->woken = err == DKV_OK;
}

START_TEST(a_state_in_doubt_serves_neither_who_waited_nor_who_comes)
{
    static const enum replica_wait waits[] = {WAIT_CONFIRMED, WAIT_APPLIED, WAIT_BOUND};
    struct world *w = with_replicas(3);
    uint32_t node = follower_of(w);
    struct replica *r = world_replica(w, node, SHARD);
    struct watching watching = {.watch = {.key = slice_str("k"), .cb = on_watch}};
    struct waiting asking;
    struct waiting index;
    struct waiting reads[3];
    uint64_t round = begin_round(w, node, &asking);
    struct round_answer yes = answer_of(w, world_leader(w, SHARD), r);
    for (size_t i = 0; i < 3; i++) {
        wait_at(r, waits[i], &reads[i]);
    }
    wait_at(r, WAIT_INDEX, &index);
    ck_assert_int_eq(replica_watch(r, &watching.watch), DKV_OK);
    replica_set_doubt(r, true);
    ck_assert(watching.woken);
    ck_assert_int_eq(asking.err, DKV_NOT_LEADER);
    for (size_t i = 0; i < 3; i++) {
        ck_assert_int_eq(reads[i].err, DKV_NOT_LEADER);
        wait_at(r, waits[i], &reads[i]);
        reads[i].read.max_stale_ms = 1000;
    }
    replica_round_answer(r, w->now_ms, round, &yes); /* in the same turn */
    pass_ms(w, WORLD_ELECTION_MS);
    for (size_t i = 0; i < 3; i++) {
        ck_assert_int_eq(reads[i].err, DKV_NOT_LEADER);
    }
    ck_assert_int_eq(index.err, DKV_OK); /* that is the log's, not the state's */
    world_free(w);
}
END_TEST

START_TEST(of_watchers_of_one_key_only_the_one_that_leaves_is_not_woken)
{
    struct world *w = with_replicas(3);
    struct replica *r = world_replica(w, 1, SHARD);
    struct watching all[3];
    for (size_t i = 0; i < 3; i++) {
        all[i] = (struct watching){.watch = {.key = slice_str("k0"), .cb = on_watch}};
        ck_assert_int_eq(replica_watch(r, &all[i].watch), DKV_OK);
    }
    replica_unwatch(&all[0].watch);
    replica_unwatch(&all[0].watch); /* which is fine */
    put_noise(w, 1, 1, 8);
    pass_ms(w, WORLD_ELECTION_MS);
    for (size_t i = 0; i < 3; i++) {
        ck_assert(all[i].woken == (i > 0));
    }
    world_free(w);
}
END_TEST

Suite *rounds_suite(void)
{
    Suite *s = suite_create("rounds");
    TCase *t = tcase_create("rounds");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, a_follower_of_three_asks_its_leader_alone);
    tcase_add_test(t, nodes_far_apart_read_as_well);
    tcase_add_test(t, where_two_are_no_majority_all_are_asked);
    tcase_add_test(t, the_electorate_is_hashed_from_little_endian_ids);
    tcase_add_test(t, a_leader_agrees_only_with_who_knows_its_term_and_its_voters);
    tcase_add_test(t, only_a_yes_to_this_very_round_confirms_a_read);
    tcase_add_test(t, a_majority_without_the_leader_confirms_no_read);
    tcase_add_test(t, no_node_answers_for_the_replica_of_another);
    tcase_add_test(t, an_answer_to_a_round_before_a_restart_confirms_no_read);
    tcase_add_test(t, a_new_leader_confirms_nothing_before_it_is_ready);
    tcase_add_test(t, a_follower_goes_on_reading_while_the_voters_change);
    tcase_add_test(t, a_read_with_a_bound_waits_while_the_state_may_be_older);
    tcase_add_test(t, a_state_in_doubt_serves_neither_who_waited_nor_who_comes);
    tcase_add_test(t, of_watchers_of_one_key_only_the_one_that_leaves_is_not_woken);
    suite_add_tcase(s, t);
    return s;
}
