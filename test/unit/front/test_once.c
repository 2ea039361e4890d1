/* test_once.c - writes with an identity at the node their client talks to: which count, until when, and what
 * a second copy hears. */
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include "base/limits.h"
#include "front/once.h"
#include "front/router_internal.h"
#include "proto/txn.h"

#include <stdio.h>
#include <stdlib.h>

/* What a client sends as its write number sequence. */
static struct request count(struct world *w, uint32_t node, uint64_t sequence)
{
    struct request q = {.op = OP_INCR, .key = slice_str("visits"), .delta = 1};
    q.id = (struct write_id){.client = "a client", .sequence = sequence, .lowest_unanswered = 1};
    q.until = world_clock(&w->hosts[node]) + WRITE_LIFE_MS;
    return q;
}

/* "3", "3 again", or the error's number. */
static const char *counted(struct world *w, uint32_t node, const struct request *q)
{
    static char text[96];
    struct asked a;
    ask(w, node, q, &a);
    if (a.reply.err != DKV_OK) {
        snprintf(text, sizeof text, "!%d", (int)a.reply.err);
    } else {
        snprintf(text, sizeof text, "%s%s", a.value, a.reply.repeated ? " again" : "");
    }
    ck_assert_uint_eq(a.reply.log_time, 0); /* no business of clients */
    return text;
}

static uint32_t follower(struct world *w)
{
    return world_leader(w, 1) == 1 ? 2 : 1;
}

/* 500 clients count once each. */
static void count_by_many(struct world *w)
{
    for (uint32_t i = 0; i < 500; i++) {
        struct request q = count(w, 1, 1);
        memcpy(q.id.client, &i, sizeof i);
        ck_assert_int_ne(counted(w, 1, &q)[0], '!');
    }
}

START_TEST(answers_that_fill_the_memory_do_not_keep_it_full_for_ever)
{
    struct world *w = running(1, 1);
    struct router *r = w->hosts[1].router;
    count_by_many(w);
    router_set_limits(r, &(struct router_limits){.memory = router_memory(r) / 4 * 3});
    struct request q = count(w, 1, 1);
    ck_assert_int_eq(counted(w, 1, &q)[0], '!');
    pass_ms(w, ANSWER_KEPT_MS + 1000);
    q = count(w, 1, 1);
    ck_assert_str_eq(counted(w, 1, &q), "501");
    world_free(w);
}
END_TEST

/* The node is over its limit by three and a half times the answers of one shard, or four and a half. */
START_TEST(due_answers_raise_the_limit_as_if_all_four_shards_had_as_many)
{
    const bool is_beyond = _i == 1;
    struct world *w = running_large(1, 4);
    struct router *r = w->hosts[1].router;
    struct replica *replica =
        world_replica(w, 1, ring_find(node_ring(w->hosts[1].node), slice_str("visits")));
    put_noise(w, 1, 8, VALUE_BYTES_MAX);
    count_by_many(w);
    pass_ms(w, ANSWER_KEPT_MS + 1000);
    uint64_t due = state_answers_memory_if_due(replica_state(replica), replica_log_now(replica, w->now_ms));
    router_set_limits(r, &(struct router_limits){.memory = router_memory(r) - due * (is_beyond ? 9 : 7) / 2});
    struct request q = count(w, 1, 1);
    ck_assert_int_eq(counted(w, 1, &q)[0], is_beyond ? '!' : '5');
    world_free(w);
}
END_TEST

START_TEST(a_second_copy_hears_the_answer_to_the_first_at_whatever_node)
{
    struct world *w = running(3, 1);
    for (uint32_t node = 1; node <= 3; node++) {
        struct request q = count(w, node, 1);
        ck_assert_str_eq(counted(w, node, &q), node == 1 ? "1" : "1 again");
    }
    world_free(w);
}
END_TEST

START_TEST(an_identity_counts_only_as_a_whole)
{
    static const struct {
        bool client;
        bool until;
        const char *second; /* what the second copy hears */
    } cases[] = {{true, true, "1 again"}, {true, false, "2"}, {false, true, "2"}, {false, false, "2"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct world *w = running(3, 1);
        for (uint32_t copy = 1; copy <= 2; copy++) {
            struct request q = count(w, copy, 1);
            q.until = cases[i].until ? q.until : 0;
            q.id.client[0] = cases[i].client ? q.id.client[0] : 0;
            memset(q.id.client + 1, 0, sizeof q.id.client - 1);
            ck_assert_str_eq(counted(w, copy, &q), copy == 1 ? "1" : cases[i].second);
        }
        world_free(w);
    }
}
END_TEST

START_TEST(until_is_by_the_clock_of_the_node_asked_and_no_further_than_a_writes_life)
{
    struct world *w = running(3, 1);
    uint32_t node = follower(w);
    struct request q = count(w, node, 1);
    q.until = 1; /* long past */
    ck_assert_str_eq(counted(w, node, &q), "!35");
    q = count(w, node, 2);
    q.until = UINT64_MAX;
    ck_assert_str_eq(counted(w, node, &q), "1");
    pass_ms(w, WRITE_LIFE_MS + 1);
    ck_assert_str_eq(counted(w, node, &q), "1 again"); /* the clock begins anew with each asking of a node */
    world_free(w);
}
END_TEST

/* Log time has run on by far more than a leader may tell, and than a write's life. */
START_TEST(a_shard_that_was_idle_for_long_takes_writes_with_identities_at_once)
{
    struct world *w = running(3, 1);
    for (uint32_t node = 1; node <= 3; node++) {
        pass_ms(w, 600000);
        struct request q = count(w, node, node);
        char want[16];
        snprintf(want, sizeof want, "%u", node);
        uint64_t begin = w->now_ms;
        ck_assert_str_eq(counted(w, node, &q), want);
        ck_assert_uint_lt(w->now_ms - begin, 500);
    }
    world_free(w);
}
END_TEST

/* The next leader goes on from the log: what the one before said of its own clock must not reach further. */
START_TEST(no_log_time_is_told_that_a_change_of_leader_would_take_back_by_much)
{
    struct world *w = running(3, 1);
    struct request q = count(w, 1, 1);
    ck_assert_str_eq(counted(w, 1, &q), "1");
    pass_ms(w, 600000);
    for (uint32_t node = 1; node <= 3; node++) {
        struct replica *r = node_replica(w->hosts[node].node, 1);
        uint64_t in_log = state_log_time(replica_state(r));
        ck_assert_uint_le(replica_log_time(r, world_clock(&w->hosts[node])), in_log + LOG_TIME_AHEAD_MS);
    }
    world_free(w);
}
END_TEST

START_TEST(a_copy_whose_answer_was_lost_with_the_link_is_repeated_by_the_node)
{
    for (unsigned after_ms = 0; after_ms < 12; after_ms++) {
        struct world *w = running(3, 1);
        uint32_t node = follower(w);
        struct asked a = {.call = {.request = count(w, node, 1), .cb = asked_done}};
        router_submit(w->hosts[node].router, &a.call);
        pass_ms(w, after_ms);
        net_sim_reset(w->net, node, world_leader(w, 1));
        pass_ms(w, 4000);
        ck_assert(a.done);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert_str_eq(a.value, "1");
        struct request next = count(w, node, 2);
        ck_assert_str_eq(counted(w, node, &next), "2");
        world_free(w);
    }
}
END_TEST

START_TEST(below_feature_level_3_no_identity_counts_and_hello_says_so)
{
    struct world *w = world_new(7, 3, 3, 1);
    world_set_level(w, 2);
    for (uint32_t node = 1; node <= 3; node++) {
        w->hosts[node].level = 2;
        world_start(w, node);
    }
    pass_ms(w, 3000);
    for (uint32_t copy = 1; copy <= 2; copy++) {
        struct asked a;
        struct request q = put("key", "v");
        q.id = count(w, 1, 1).id;
        q.until = count(w, 1, 1).until;
        ask(w, copy, &q, &a);
        ck_assert_int_eq(a.reply.err, DKV_TOO_LATE); /* else both copies would be applied */
        ck_assert(!once_counts(w->hosts[copy].node));
        q.id = (struct write_id){0};
        ask(w, copy, &q, &a); /* nor does a node give any */
        ck_assert_uint_eq(a.reply.version, copy);
        ck_assert_uint_eq(a.call.request.until, 0);
        ck_assert_uint_eq(a.call.request.id.sequence, 0);
    }
    world_free(w);
}
END_TEST

/* Three older nodes found the cluster. The fourth comes later, and gets the call before it has met them. */
static void submit_at_a_newer_node(struct world *w, struct router_call *call)
{
    for (uint32_t node = 1; node <= 3; node++) {
        w->hosts[node].level = MAP_LEVEL_LEAST;
        world_start(w, node);
    }
    pass_ms(w, 5000);
    world_start(w, 4);
    router_submit(w->hosts[4].router, call);
    router_turn(w->hosts[4].router);
}

START_TEST(a_write_that_waits_while_the_guessed_level_falls_goes_on_without_the_nodes_identity)
{
    struct world *w = world_new(3, 4, 3, 1);
    struct asked a = {.call = {.request = put("key", "v"), .cb = asked_done}};
    a.call.request.timeout_ms = 10000;
    submit_at_a_newer_node(w, &a.call);
    ck_assert_uint_ne(a.call.request.until, 0);
    pass_ms(w, 11000);
    ck_assert(a.done);
    ck_assert_uint_eq(a.call.request.until, 0);
    /* It is sent. Without an identity it is lost if the node, which has just begun to vote, greets anew. */
    ck_assert_msg(a.reply.err == DKV_OK || a.reply.err == DKV_UNKNOWN, "%s", a.detail);
    world_free(w);
}
END_TEST

/* A node whose map is at the new level asks a leader whose map is not yet: rather not than perhaps twice. */
START_TEST(a_leader_below_the_level_takes_no_identified_write)
{
    struct world *w = running(3, 1);
    uint32_t leader = world_leader(w, 1);
    replica_set_level(node_replica(w->hosts[leader].node, 1), 2);
    struct request q = count(w, follower(w), 1);
    q.op = OP_PUT;
    q.delta = 0;
    q.value = slice_str("v");
    q.timeout_ms = 1000;
    ck_assert_str_eq(counted(w, follower(w), &q), "!30");
    replica_set_level(node_replica(w->hosts[leader].node, 1), 3);
    ck_assert_str_eq(counted(w, follower(w), &q), "");
    world_free(w);
}
END_TEST

/* Each direction has a connection of its own: one may be there again before the other. */
START_TEST(an_answer_that_found_no_way_back_is_asked_for_again_at_once)
{
    struct world *w = running(3, 1);
    uint32_t node = follower(w);
    for (uint32_t i = 1; i <= 100; i++) {
        struct asked a;
        struct request q = i % 2 == 0 ? get("visits", READ_LINEARIZABLE) : count(w, node, i);
        pass_ms(w, 1000); /* a link that stood for a while is dialed at once */
        uint64_t begin = w->now_ms;
        net_sim_reset(w->net, node, world_leader(w, 1));
        pass_ms(w, i / 2);
        ask(w, node, &q, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert_uint_lt(w->now_ms - begin, WORLD_ELECTION_MS);
    }
    world_free(w);
}
END_TEST

/* Its connections stand, and nothing comes over them. */
START_TEST(what_a_frozen_leader_was_asked_is_done_by_the_next_one)
{
    for (unsigned after_ms = 0; after_ms < 6; after_ms++) {
        struct world *w = running(3, 1);
        uint32_t leader = world_leader(w, 1);
        uint32_t node = follower(w);
        struct asked a = {
            .call = {.request = {.op = OP_INCR, .key = slice_str("visits"), .delta = 1}, .cb = asked_done}};
        struct request next = a.call.request;
        router_submit(w->hosts[node].router, &a.call);
        pass_ms(w, after_ms);
        w->hosts[leader].pause_until = w->now_ms + 20000;
        pass_ms(w, 6 * WORLD_ELECTION_MS);
        ck_assert(a.done);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert_str_eq(counted(w, node, &next), "2");
        world_free(w);
    }
}
END_TEST

enum { CROWD = 700 }; /* more than two proposals take */

static unsigned crowd_refused;

static void on_crowd(struct router_call *call, const struct reply *reply)
{
    (void)call;
    crowd_refused += reply->err == DKV_TOO_LATE;
}

START_TEST(of_many_copies_that_come_too_late_none_gets_into_the_log)
{
    static struct router_call calls[CROWD];
    struct world *w = running(3, 1);
    uint32_t leader = world_leader(w, 1);
    uint64_t before = replica_status(node_replica(w->hosts[leader].node, 1))->commit;
    crowd_refused = 0;
    for (unsigned i = 0; i < CROWD; i++) {
        calls[i] = (struct router_call){.request = count(w, leader, i + 1), .cb = on_crowd};
        calls[i].request.forwarded = true; /* as another node passes it on, */
        calls[i].request.until = 0;
        calls[i].request.id.not_after = 0; /* which did not know the shard's time */
        router_submit(w->hosts[leader].router, &calls[i]);
    }
    pass_ms(w, 500);
    ck_assert_uint_eq(crowd_refused, CROWD);
    ck_assert_uint_eq(replica_status(node_replica(w->hosts[leader].node, 1))->commit, before);
    world_free(w);
}
END_TEST

/* ---- writes that bring no identity ------------------------------------------------------------------- */

START_TEST(a_write_without_an_identity_is_applied_once_though_its_answer_was_lost)
{
    for (unsigned after_ms = 0; after_ms < 12; after_ms++) {
        struct world *w = running(3, 1);
        uint32_t node = follower(w);
        struct asked a = {
            .call = {.request = {.op = OP_INCR, .key = slice_str("visits"), .delta = 1}, .cb = asked_done}};
        struct request next = a.call.request;
        router_submit(w->hosts[node].router, &a.call);
        pass_ms(w, after_ms);
        net_sim_reset(w->net, node, world_leader(w, 1));
        pass_ms(w, 4000);
        ck_assert(a.done);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert_str_eq(a.value, "1");
        ck_assert_str_eq(counted(w, node, &next), "2");
        world_free(w);
    }
}
END_TEST

START_TEST(each_part_of_an_mput_without_an_identity_is_applied_once)
{
    for (unsigned after_ms = 0; after_ms < 12; after_ms += 2) {
        struct world *w = running(3, 2);
        uint32_t node = world_leader(w, 1) == 1 || world_leader(w, 2) == 1 ? 2 : 1;
        node = node == 2 && (world_leader(w, 1) == 2 || world_leader(w, 2) == 2) ? 3 : node;
        struct buf body = {0};
        char keys[8][8];
        txn_put_counts(&body, &(struct txn_counts){.then_ops = 8});
        for (size_t i = 0; i < 8; i++) {
            snprintf(keys[i], sizeof keys[i], "key%zu", i);
            txn_put_op(&body,
                       &(struct txn_op){.kind = TXN_PUT, .key = slice_str(keys[i]), .value = slice_str("v")});
        }
        struct asked a = {.call = {.request = {.op = OP_MPUT, .value = buf_slice(&body)}, .cb = asked_done}};
        router_submit(w->hosts[node].router, &a.call);
        pass_ms(w, after_ms);
        net_sim_reset(w->net, node, world_leader(w, 1));
        net_sim_reset(w->net, node, world_leader(w, 2));
        pass_ms(w, 500);
        ck_assert(a.done);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        for (size_t i = 0; i < 8; i++) {
            struct asked got;
            struct request q = get(keys[i], READ_LINEARIZABLE);
            ask(w, node, &q, &got);
            ck_assert_uint_eq(got.reply.version, 1);
        }
        buf_fini(&body);
        world_free(w);
    }
}
END_TEST

enum { QUEUE = 3 * NODE_WINDOW };

/* Whose and which the writes were, in the order of their answers. */
struct lent {
    struct router_call calls[QUEUE];
    struct write_id ids[QUEUE];
    unsigned n;
};

static struct lent lent;

static void on_lent(struct router_call *call, const struct reply *reply)
{
    ck_assert_int_eq(reply->err, DKV_OK);
    ck_assert(!reply->repeated);
    lent.ids[lent.n++] = call->request.id;
}

static void lend(struct world *w, uint32_t node, unsigned n)
{
    struct request q = {.op = OP_INCR, .key = slice_str("visits"), .delta = 1, .timeout_ms = 20000};
    lent.n = 0;
    for (unsigned i = 0; i < n; i++) {
        lent.calls[i] = (struct router_call){.request = q, .cb = on_lent};
        router_submit(w->hosts[node].router, &lent.calls[i]);
    }
    for (uint64_t end = w->now_ms + 20000; lent.n < n && w->now_ms < end;) {
        world_step(w, end);
    }
    ck_assert_uint_eq(lent.n, n);
}

static int by_identity(const void *a, const void *b)
{
    return memcmp(a, b, offsetof(struct write_id, lowest_unanswered));
}

/* Sorts them. */
static unsigned identities(void)
{
    unsigned clients = 1;
    qsort(lent.ids, lent.n, sizeof lent.ids[0], by_identity);
    for (unsigned i = 1; i < lent.n; i++) {
        ck_assert_int_ne(by_identity(&lent.ids[i - 1], &lent.ids[i]), 0);
        clients += memcmp(lent.ids[i - 1].client, lent.ids[i].client, sizeof lent.ids[i].client) != 0;
    }
    return clients;
}

START_TEST(a_node_uses_no_more_identities_than_its_waiting_writes_need)
{
    struct world *w = running(3, 1);
    for (unsigned i = 0; i < 2 * NODE_WINDOW; i++) { /* one after the other: one is enough */
        lend(w, 1, 1);
        ck_assert_uint_eq(lent.ids[0].sequence, i + 1);
        ck_assert_uint_eq(lent.ids[0].lowest_unanswered, i + 1);
    }
    lend(w, 1, QUEUE); /* at once */
    ck_assert_uint_eq(identities(), 3);
    lend(w, 1, 10);
    ck_assert_uint_eq(identities(), 1);
    lend(w, 2, 10);
    struct write_id other = lent.ids[0];
    lend(w, 3, 10);
    ck_assert_int_ne(memcmp(other.client, lent.ids[0].client, sizeof other.client), 0);
    world_free(w);
}
END_TEST

START_TEST(when_slow_writes_hold_all_identities_back_others_go_without)
{
    struct world *w = running(3, 1);
    struct router *r = w->hosts[1].router;
    static struct numbered slow[NODE_IDENTITIES];
    for (unsigned i = 0; i < NODE_IDENTITIES; i++) {
        numbering_begin(&r->once.own[i], &slow[i]);
        r->once.own[i].last += NODE_WINDOW - 1;
    }
    lend(w, 1, 10);
    for (unsigned i = 0; i < 10; i++) {
        ck_assert_uint_eq(lent.ids[i].sequence, 0);
    }
    numbering_end(&slow[40]);
    lend(w, 1, 10);
    ck_assert_uint_eq(identities(), 1);
    ck_assert_uint_eq(lent.ids[0].sequence, NODE_WINDOW + 1);
    world_free(w);
}
END_TEST

/* Large answers are the quickest way to fill what a shard may remember. */
static void fill_answers(struct world *w)
{
    static char value[VALUE_BYTES_MAX];
    struct request q = put("large", "");
    q.value = slice_of(value, sizeof value);
    q.want_previous = true;
    for (unsigned i = 0; i <= ANSWERS_BYTES_MAX / VALUE_BYTES_MAX + 1; i++) {
        struct asked a;
        q.id = (struct write_id){.client = "client", .sequence = 1, .lowest_unanswered = 1};
        q.id.client[15] = (uint8_t)i;
        q.until = world_clock(&w->hosts[1]) + WRITE_LIFE_MS;
        ask(w, 1, &q, &a);
        ck_assert(a.reply.err == DKV_OK || a.reply.err == DKV_LIMIT);
    }
}

START_TEST(a_shard_that_remembers_no_more_takes_writes_that_did_not_ask_for_it)
{
    struct world *w = running_large(3, 1);
    fill_answers(w);
    for (uint32_t node = 1; node <= 3; node++) {
        struct request q = count(w, node, node);
        ck_assert_str_eq(counted(w, node, &q), "!22");
        q.id = (struct write_id){0};
        char want[16];
        snprintf(want, sizeof want, "%u", node);
        ck_assert_str_eq(counted(w, node, &q), want);
    }
    world_free(w);
}
END_TEST

/* ---- attempts, with the answers made by hand ---------------------------------------------------------- */

/* A write to shard 1 that is at its first attempt, of which the router knows nothing. */
static void attempt_begin(struct world *w, struct router_call *call, const struct request *q)
{
    *call = (struct router_call){
        .request = *q, .router = w->hosts[1].router, .shard = 1, .deadline_ms = UINT64_MAX};
    once_admit(call);
    ck_assert(once_stamp(call));
}

/* True: that was not the end, and it is at the next one. */
static bool attempt_hears(struct router_call *call, dkv_err err, uint64_t log_time)
{
    if (!once_takes(call, &(struct reply){.err = err, .log_time = log_time})) {
        return false;
    }
    list_remove(&call->link);
    ck_assert(once_stamp(call));
    return true;
}

/* Else the copy without would be applied beside one that is still on its way. */
START_TEST(a_write_gives_its_identity_up_only_if_that_is_the_nodes_and_no_copy_is_in_doubt)
{
    enum { PLAIN, IN_DOUBT, CLIENTS, OTHER_LIMIT };
    struct world *w = running(1, 1);
    for (int how = PLAIN; how <= OTHER_LIMIT; how++) {
        struct router_call call;
        struct request q = how == CLIENTS ? count(w, 1, 1) : put("key", "v");
        attempt_begin(w, &call, &q);
        ck_assert(how != IN_DOUBT || attempt_hears(&call, DKV_UNKNOWN, 0));
        bool goes_on = attempt_hears(&call, DKV_LIMIT, how == OTHER_LIMIT ? 0 : 1);
        ck_assert(goes_on == (how == PLAIN || how == IN_DOUBT));
        ck_assert(write_id_is_set(&call.request.id) == (how != PLAIN));
        ck_assert(!goes_on || !attempt_hears(&call, DKV_OK, 1));
    }
    world_free(w);
}
END_TEST

/* Else a node that once heard too late a time would have all its writes to that shard refused. */
START_TEST(the_next_attempt_goes_by_the_log_time_that_a_refusal_told_be_it_later_or_earlier)
{
    static const uint64_t told[] = {100 * ANSWER_KEPT_MS, 10 * ANSWER_KEPT_MS};
    struct world *w = running(1, 1);
    struct router_call call;
    struct request q = count(w, 1, 1);
    attempt_begin(w, &call, &q);
    for (size_t i = 0; i < 2; i++) {
        ck_assert(attempt_hears(&call, DKV_TOO_LATE, told[i]));
        ck_assert_uint_eq(call.request.id.not_after, told[i] + WRITE_LIFE_MS);
    }
    ck_assert(!attempt_hears(&call, DKV_TOO_LATE, told[1])); /* it was not for the time */
    world_free(w);
}
END_TEST

START_TEST(a_write_in_doubt_is_not_sent_without_its_identity_when_the_guessed_level_falls)
{
    struct world *w = world_new(3, 4, 3, 1);
    struct asked a = {.call = {.request = put("key", "v"), .cb = asked_done}};
    struct request g = get("key", READ_LINEARIZABLE);
    submit_at_a_newer_node(w, &a.call);
    a.call.in_doubt = true;
    pass_ms(w, 4000);
    ck_assert_int_eq(a.reply.err, DKV_UNKNOWN);
    ck_assert(write_id_is_set(&a.call.request.id));
    ask(w, 1, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_NOT_FOUND);
    world_free(w);
}
END_TEST

Suite *once_suite(void)
{
    Suite *s = suite_create("once");
    TCase *t = tcase_create("once");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, a_second_copy_hears_the_answer_to_the_first_at_whatever_node);
    tcase_add_test(t, answers_that_fill_the_memory_do_not_keep_it_full_for_ever);
    tcase_add_loop_test(t, due_answers_raise_the_limit_as_if_all_four_shards_had_as_many, 0, 2);
    tcase_add_test(t, an_identity_counts_only_as_a_whole);
    tcase_add_test(t, until_is_by_the_clock_of_the_node_asked_and_no_further_than_a_writes_life);
    tcase_add_test(t, a_shard_that_was_idle_for_long_takes_writes_with_identities_at_once);
    tcase_add_test(t, no_log_time_is_told_that_a_change_of_leader_would_take_back_by_much);
    tcase_add_test(t, a_copy_whose_answer_was_lost_with_the_link_is_repeated_by_the_node);
    tcase_add_test(t, below_feature_level_3_no_identity_counts_and_hello_says_so);
    tcase_add_test(t, a_write_that_waits_while_the_guessed_level_falls_goes_on_without_the_nodes_identity);
    tcase_add_test(t, a_leader_below_the_level_takes_no_identified_write);
    tcase_add_test(t, an_answer_that_found_no_way_back_is_asked_for_again_at_once);
    tcase_add_test(t, what_a_frozen_leader_was_asked_is_done_by_the_next_one);
    tcase_add_test(t, of_many_copies_that_come_too_late_none_gets_into_the_log);
    tcase_add_test(t, a_write_without_an_identity_is_applied_once_though_its_answer_was_lost);
    tcase_add_test(t, each_part_of_an_mput_without_an_identity_is_applied_once);
    tcase_add_test(t, a_node_uses_no_more_identities_than_its_waiting_writes_need);
    tcase_add_test(t, when_slow_writes_hold_all_identities_back_others_go_without);
    tcase_add_test(t, a_shard_that_remembers_no_more_takes_writes_that_did_not_ask_for_it);
    tcase_add_test(t, a_write_gives_its_identity_up_only_if_that_is_the_nodes_and_no_copy_is_in_doubt);
    tcase_add_test(t, the_next_attempt_goes_by_the_log_time_that_a_refusal_told_be_it_later_or_earlier);
    tcase_add_test(t, a_write_in_doubt_is_not_sent_without_its_identity_when_the_guessed_level_falls);
    suite_add_tcase(s, t);
    return s;
}
