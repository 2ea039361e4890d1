/* test_moments.c - requests that begin at every millisecond of a change of leader, at every node; and writes
 * at a replica that must not, or cannot, see them through. */
#include "front/router_internal.h"
#include "proto/shard_view.h"
#include "shard/node_internal.h"
#include "unit/front/ask.h"
#include "unit/front/say.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define NODES        4u /* n1, n2 and n3 have the replicas of both groups */
#define SHARD        1u
#define WRITE_MS     5u    /* a vote takes its time */
#define HAND_OVER_MS 30u   /* by then the heir leads, */
#define FAILOVER_MS  40u   /* and whoever follows a dead leader */
#define FREEZE_MS    6000u /* longer than a request may take */

enum part {
    HEIR,
    THIRD,
    OUTSIDER, /* has no replica */
    OLD_LEADER,
    PARTS
};

static struct world *running_slowly(void)
{
    struct world *w = running(NODES, 1);
    struct request p = put("k", "v");
    struct asked a;
    ask(w, 1, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_ptr_null(map_replica_on(map_shard(w->map, SHARD), NODES));
    net_sim_calm(w->net); /* else a few late votes take as long as a request waits for a leader here */
    for (uint32_t node = 1; node <= NODES; node++) {
        w->hosts[node].write_ms = WRITE_MS;
    }
    return w;
}

/* The node that plays it when a leadership leaves that one. */
static uint32_t node_as(enum part part, uint32_t leader)
{
    uint32_t nodes[PARTS] = {
        [HEIR] = leader % 3 + 1, [THIRD] = (leader + 1) % 3 + 1, [OUTSIDER] = NODES, [OLD_LEADER] = leader};
    return nodes[part];
}

static uint32_t settled_leader(struct world *w)
{
    pass_ms(w, WORLD_ELECTION_MS);
    ck_assert_uint_ne(world_leader(w, SHARD), 0);
    return world_leader(w, SHARD);
}

/* Returns the old leader. */
static uint32_t begin_hand_over(struct world *w)
{
    uint32_t from = settled_leader(w);
    ck_assert_int_eq(node_transfer(w->hosts[from].node, SHARD, node_as(HEIR, from)), DKV_OK);
    return from;
}

/* ---- what leaves the leaders where they are ----------------------------------------------------------- */

static const struct asking {
    struct request q; /* without its slices */
    const char *key;  /* NULL: a new one each time */
    const char *value;
    const char *want; /* how the answer begins */
} askings[] = {
    {{.op = OP_HELLO}, "", "", "ok"},
    {{.op = OP_GET}, "k", "", "ok v v1"},
    {{.op = OP_PUT, .condition = CONDITION_ABSENT}, NULL, "v", "ok v1"},
    {{.op = OP_DELETE}, NULL, "", "!10"},
    {{.op = OP_SCAN}, "k", "", "k=v"},
    {{.op = OP_STATUS}, "", "", "ok"},
    {{.op = OP_MEMBERS}, "", "", "ok"},
    {{.op = OP_RING}, "", "", "ok"},
    {{.op = OP_HEALTH}, "", "", "ok"},
    {{.op = OP_READ_INDEX, .shard = SHARD}, "", "", "ok"},
    {{.op = OP_SNAPSHOT}, "", "", "ok"},
    {{.op = OP_INCR, .delta = 1}, NULL, "", "ok 1 v1"},
    {{.op = OP_TOUCH}, "k", "", "ok v1"},
    {{.op = OP_DELETE_PREFIX, .shard = SHARD}, "none", "", "ok"},
    {{.op = OP_TXN}, "", "k is v | put t 1, get k |", "then . v"},
    {{.op = OP_MGET}, "", "k none", "then v !10"},
    {{.op = OP_MPUT}, "", "a=1 b=2", "then . ."},
    {{.op = OP_WATCH}, "k", "", "ok"},
    {{.op = OP_LOCK, .ttl_ms = 1000}, NULL, "", "ok"},
    {{.op = OP_METRICS}, "", "", "ok"},
};

#define ASKINGS (sizeof askings / sizeof askings[0])

/* All at once. */
static void ask_everything(struct world *w, uint32_t node, unsigned after_ms)
{
    struct {
        struct said said;
        struct buf body;
        char key[32];
    } calls[ASKINGS] = {0};
    for (size_t i = 0; i < ASKINGS; i++) {
        const struct asking *k = &askings[i];
        struct request q = k->q;
        snprintf(calls[i].key, sizeof calls[i].key, "new-%u-%zu", after_ms, i);
        q.key = slice_str(k->key == NULL ? calls[i].key : k->key);
        q.value = value_for(q.op, k->value, &calls[i].body);
        say_begin(w, node, &q, &calls[i].said);
    }
    for (size_t i = 0; i < ASKINGS; i++) {
        struct said *s = &calls[i].said;
        say_wait(w, s);
        ck_assert_msg(strncmp(s->text, askings[i].want, strlen(askings[i].want)) == 0,
                      "%s at n%u after %u ms: %s", op_name(askings[i].q.op), node, after_ms, s->text);
        said_fini(s);
        buf_fini(&calls[i].body);
    }
}

START_TEST(everything_is_served_at_any_moment_of_a_hand_over)
{
    struct world *w = running_slowly();
    for (unsigned after_ms = 0; after_ms < HAND_OVER_MS; after_ms++) {
        uint32_t from = begin_hand_over(w);
        pass_ms(w, after_ms);
        ask_everything(w, node_as((enum part)_i, from), after_ms);
    }
    world_free(w);
}
END_TEST

START_TEST(everything_is_served_at_any_moment_of_a_failover)
{
    struct world *w = running_slowly();
    for (unsigned after_ms = 0; after_ms < FAILOVER_MS; after_ms++) {
        uint32_t dead = settled_leader(w);
        world_kill(w, dead, false);
        pass_ms(w, after_ms);
        ask_everything(w, node_as((enum part)_i, dead), after_ms);
        world_start(w, dead);
    }
    world_free(w);
}
END_TEST

static void three_vote(struct router_call *call, const struct reply *reply)
{
    struct status_view s = {0};
    struct shard_view v;
    ck_assert_int_eq(status_view_read(&s, reply), DKV_OK);
    ck_assert(status_view_find(&s, SHARD, &v));
    ck_assert_uint_eq(v.member_count, 3);
    for (size_t i = 0; i < v.member_count; i++) {
        ck_assert(slice_eq(v.members[i].role, slice_str("voter")));
    }
    status_view_fini(&s);
    asked_done(call, reply);
}

static void ask_who_votes(struct world *w, uint32_t node)
{
    struct asked a = {.call = {.request = {.op = OP_STATUS, .timeout_ms = 200}, .cb = three_vote}};
    router_submit(w->hosts[node].router, &a.call);
    for (uint64_t end = w->now_ms + 200; !a.done;) {
        ck_assert(world_step(w, end));
    }
}

START_TEST(status_tells_who_votes_at_any_moment_of_a_hand_over)
{
    struct world *w = running_slowly();
    for (unsigned after_ms = 0; after_ms < HAND_OVER_MS; after_ms++) {
        uint32_t from = begin_hand_over(w);
        pass_ms(w, after_ms);
        ask_who_votes(w, node_as((enum part)_i, from));
    }
    world_free(w);
}
END_TEST

START_TEST(status_tells_who_votes_when_the_leader_is_late)
{
    struct world *w = running_slowly();
    uint32_t leader = settled_leader(w);
    w->hosts[leader].pause_until = w->now_ms + FREEZE_MS;
    ask_who_votes(w, node_as((enum part)_i, leader));
    world_free(w);
}
END_TEST

/* Those that wait for it end together, and their answers take long to make. */
START_TEST(only_so_many_surveys_wait_for_a_frozen_node_and_the_others_follow)
{
    enum { SHARDS = 63, ASKERS = 100 };
    static struct asked asked[ASKERS];
    struct world *w = running(3, SHARDS);
    w->hosts[3].pause_until = w->now_ms + 20;
    for (unsigned i = 0; i < ASKERS; i++) {
        ask_begin(w, 1, (struct request){.op = OP_STATUS}, &asked[i]);
    }
    pass_ms(w, 10);
    ck_assert_uint_eq(w->hosts[1].router->surveyed, 4096);
    pass_ms(w, 1000);
    for (unsigned i = 0; i < ASKERS; i++) {
        ck_assert(asked[i].done && asked[i].reply.err == DKV_OK);
    }
    ck_assert_uint_eq(w->hosts[1].router->surveyed, 0);
    world_free(w);
}
END_TEST

/* ---- transfers ---------------------------------------------------------------------------------------- */

static const char *transfer(struct world *w, uint32_t node, uint32_t to, struct said *s)
{
    struct request q = handover(SHARD, map_node(w->map, to)->name);
    return say(w, node, &q, s);
}

static void transfer_during_hand_over(struct world *w, enum part asked, enum part named, unsigned after_ms)
{
    struct said s = {0};
    uint32_t from = begin_hand_over(w);
    uint32_t to = node_as(named, from);
    struct host *third = &w->hosts[node_as(THIRD, from)];
    third->write_ms = UINT64_C(4) * WRITE_MS; /* the heir is ready before it has heard from this one */
    pass_ms(w, after_ms);
    transfer(w, node_as(asked, from), to, &s);
    ck_assert_msg(s.err == DKV_OK, "to part %d after %u ms: %s", (int)named, after_ms, s.text);
    ck_assert_msg(settled_leader(w) == to, "to part %d after %u ms: another leads", (int)named, after_ms);
    third->write_ms = WRITE_MS;
    said_fini(&s);
}

START_TEST(a_transfer_has_the_last_word_at_any_moment_of_a_hand_over)
{
    struct world *w = running_slowly();
    for (unsigned after_ms = 0; after_ms < HAND_OVER_MS; after_ms++) {
        transfer_during_hand_over(w, (enum part)_i, HEIR, after_ms);
        transfer_during_hand_over(w, (enum part)_i, THIRD, after_ms);
        transfer_during_hand_over(w, (enum part)_i, OLD_LEADER, after_ms);
    }
    world_free(w);
}
END_TEST

START_TEST(a_transfer_whose_time_ends_at_any_moment_is_not_called_undone)
{
    struct world *w = running_slowly();
    unsigned unknown = 0;
    for (uint32_t timeout_ms = 1; timeout_ms < HAND_OVER_MS; timeout_ms++) {
        struct asked a;
        uint32_t from = settled_leader(w);
        struct request q = handover(SHARD, map_node(w->map, node_as(HEIR, from))->name);
        q.timeout_ms = timeout_ms;
        ask(w, node_as((enum part)_i, from), &q, &a);
        bool is_undone = a.reply.err != DKV_OK && a.reply.err != DKV_UNKNOWN;
        ck_assert_msg(!is_undone || settled_leader(w) == from, "in %u ms: %s", timeout_ms, a.detail);
        unknown += a.reply.err == DKV_UNKNOWN;
    }
    ck_assert_uint_gt(unknown, 0);
    world_free(w);
}
END_TEST

/* The node that passed it on loses its link, and asks again. The hand-over may fail with that link. */
START_TEST(a_transfer_to_anybody_hands_over_once_whenever_it_is_asked_again)
{
    struct world *w = running_slowly();
    unsigned done = 0;
    for (unsigned after_ms = 0; after_ms < HAND_OVER_MS; after_ms++) {
        struct asked a;
        uint32_t from = settled_leader(w);
        uint32_t through = node_as((enum part)_i, from);
        uint64_t term = replica_status(world_replica(w, from, SHARD))->term;
        ask_begin(w, through, handover(SHARD, ""), &a);
        pass_ms(w, after_ms);
        net_sim_reset(w->net, through, from);
        pass_ms(w, UINT64_C(10) * WORLD_ELECTION_MS);
        uint64_t terms = replica_status(world_replica(w, from, SHARD))->term - term;
        ck_assert_msg(a.done && terms <= 1, "after %u ms: %u terms", after_ms, (unsigned)terms);
        ck_assert_int_eq(a.reply.err, settled_leader(w) == from ? DKV_UNKNOWN : DKV_OK);
        done += a.reply.err == DKV_OK;
    }
    ck_assert_uint_gt(done, HAND_OVER_MS / 2);
    world_free(w);
}
END_TEST

START_TEST(a_new_leader_says_in_time_that_a_node_is_silent)
{
    struct world *w = running_slowly();
    struct said s = {0};
    uint32_t from = settled_leader(w);
    world_sleep(w, node_as(THIRD, from), 10000);
    ck_assert_uint_eq(begin_hand_over(w), from);
    ck_assert_str_eq(transfer(w, node_as(_i == 0 ? HEIR : OLD_LEADER, from), node_as(THIRD, from), &s),
                     "!30 that node is down or silent, or its replica far behind");
    ck_assert_uint_eq(world_leader(w, SHARD), node_as(HEIR, from));
    said_fini(&s);
    world_free(w);
}
END_TEST

START_TEST(a_new_leader_of_the_map_cuts_no_request_short)
{
    struct world *w = running_slowly();
    struct request index = {.op = OP_READ_INDEX, .shard = SHARD};
    struct asked a = {.call = {.request = index, .cb = asked_done}};
    uint32_t far = settled_leader(w);
    uint32_t near = node_as(HEIR, far);
    uint32_t third = node_as(THIRD, far);
    uint32_t map_leader = world_leader(w, 0);
    ck_assert(map_leader == near || node_transfer(w->hosts[map_leader].node, 0, near) == DKV_OK);
    pass_ms(w, WORLD_ELECTION_MS);
    net_sim_move(w->net, far, HAND_OVER_MS);
    router_submit(w->hosts[near].router, &a.call);
    ck_assert_int_eq(node_transfer(w->hosts[near].node, 0, third), DKV_OK);
    pass_ms(w, WORLD_ELECTION_MS);
    ck_assert_uint_eq(world_leader(w, 0), third);
    ck_assert(a.done);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_uint_eq(a.call.attempts, 1);
    world_free(w);
}
END_TEST

START_TEST(a_transfer_that_ends_without_a_leader_says_who_is_missing)
{
    struct world *w = running_slowly();
    struct said s = {0};
    char want[128];
    uint32_t from = settled_leader(w);
    uint32_t heir = node_as(HEIR, from);
    uint32_t third = node_as(THIRD, from);
    world_sleep(w, heir, FREEZE_MS);
    world_sleep(w, third, FREEZE_MS);
    struct request q = handover(SHARD, map_node(w->map, heir)->name);
    q.timeout_ms = FREEZE_MS - WORLD_ELECTION_MS;
    snprintf(want, sizeof want,
             "!31 the leader has stepped down, and no new one is known yet (missing: n%u, n%u)",
             heir < third ? heir : third, heir < third ? third : heir);
    ck_assert_str_eq(say(w, from, &q, &s), want);
    said_fini(&s);
    world_free(w);
}
END_TEST

/* ---- a frozen leader ---------------------------------------------------------------------------------- */

/* Its connections stand, so what only a leader does is passed to it. No client is there to ask again. */
static void ask_frozen_leader(struct world *w, enum part asked, enum op op, unsigned after_ms)
{
    struct said s = {0};
    struct request index = {.op = OP_READ_INDEX, .shard = SHARD};
    uint32_t frozen = settled_leader(w);
    uint32_t node = node_as(asked, frozen);
    uint64_t thawed_ms = w->now_ms + FREEZE_MS;
    ck_assert_str_eq(say(w, node, &index, &s), "ok"); /* also the outsider knows who leads */
    world_sleep(w, frozen, FREEZE_MS);
    pass_ms(w, after_ms);
    uint64_t begin_ms = w->now_ms;
    if (op == OP_TRANSFER) {
        uint32_t heir = node_as(HEIR, frozen);
        transfer(w, node, heir, &s);
        ck_assert_msg(s.err != DKV_OK || node_leader(w->hosts[heir].node, SHARD) == heir, "another leads");
    } else {
        say(w, node, &index, &s);
    }
    ck_assert_msg(s.err == DKV_OK, "%s after %u ms: %s", op_name(op), after_ms, s.text);
    ck_assert_uint_le(w->now_ms - begin_ms, UINT64_C(3) * WORLD_ELECTION_MS + HAND_OVER_MS);
    pass_ms(w, thawed_ms - w->now_ms + FREEZE_MS / 2);
    said_fini(&s);
}

/* It cannot be repeated, but need not wait for its deadline. */
START_TEST(a_replacement_that_went_to_a_frozen_leader_ends_with_the_election)
{
    struct world *w = running_slowly();
    struct request replace = {.op = OP_REPLACE, .key = slice_str("n4"), .timeout_ms = FREEZE_MS};
    struct asked a;
    uint32_t frozen = world_leader(w, 0);
    uint64_t begin_ms = w->now_ms;
    world_sleep(w, frozen, FREEZE_MS);
    ask(w, node_as(HEIR, frozen), &replace, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNKNOWN);
    ck_assert_uint_le(w->now_ms - begin_ms, UINT64_C(3) * WORLD_ELECTION_MS);
    world_free(w);
}
END_TEST

/* The next leader refuses it, for the heir is the frozen one; which has yet to read the first copy. */
START_TEST(a_transfer_that_went_to_a_frozen_leader_stays_in_doubt)
{
    struct world *w = running_slowly();
    struct said s = {0};
    uint32_t frozen = settled_leader(w);
    world_sleep(w, frozen, FREEZE_MS);
    ck_assert_str_eq(transfer(w, node_as(HEIR, frozen), frozen, &s),
                     "!31 that node is down or silent, or its replica far behind");
    said_fini(&s);
    world_free(w);
}
END_TEST

START_TEST(what_a_frozen_leader_was_asked_is_asked_of_the_next)
{
    struct world *w = running_slowly();
    for (unsigned after_ms = 0; after_ms < WORLD_ELECTION_MS / 2; after_ms += WORLD_HEARTBEAT_MS / 2) {
        ask_frozen_leader(w, (enum part)_i, OP_TRANSFER, after_ms);
        ask_frozen_leader(w, (enum part)_i, OP_READ_INDEX, after_ms);
    }
    world_free(w);
}
END_TEST

/* ---- writes at one replica ---------------------------------------------------------------------------- */

struct writing {
    struct replica_write write;
    dkv_err err; /* DKV_MORE: it waits */
};

static void on_written(struct replica_write *op, dkv_err err)
{
    CONTAINER(op, struct writing, write)->err = err;
}

static void write_by(struct replica *r, uint64_t queue_deadline_ms, uint64_t deadline_ms, struct writing *out)
{
    struct replica_write write = {
        .command = {.op = COMMAND_PUT, .key = slice_str("k"), .value = slice_str("v")},
        .queue_deadline_ms = queue_deadline_ms,
        .deadline_ms = deadline_ms,
        .cb = on_written,
    };
    *out = (struct writing){.write = write, .err = DKV_MORE};
    replica_write(r, &out->write);
}

static void write_at(struct replica *r, struct writing *out)
{
    write_by(r, UINT64_MAX, UINT64_MAX, out);
}

/* n1 leads, is cut off, and proposes these in vain; then another leads. */
static struct world *proposed_in_vain(struct writing *writes, size_t n)
{
    struct world *w = running(3, 1);
    ck_assert_uint_eq(world_leader(w, SHARD), 1);
    cut_off(w, 1, true);
    for (size_t i = 0; i < n; i++) {
        write_at(world_replica(w, 1, SHARD), &writes[i]);
    }
    pass_ms(w, 1000);
    ck_assert_uint_gt(world_leader(w, SHARD), 1);
    return w;
}

static void reconnect(struct world *w)
{
    net_sim_reset(w->net, 1, 2);
    net_sim_reset(w->net, 1, 3);
    net_sim_heal(w->net);
    pass_ms(w, 1000);
}

START_TEST(a_leader_that_is_back_answers_new_writes_below_those_of_its_former_term)
{
    struct writing former[8];
    struct writing next;
    struct world *w = proposed_in_vain(former, 8);
    reconnect(w);
    uint32_t leader = world_leader(w, SHARD);
    ck_assert(leader == 1 || node_transfer(w->hosts[leader].node, SHARD, 1) == DKV_OK);
    pass_ms(w, 100);
    ck_assert_int_eq(former[6].err, DKV_MORE); /* or nothing is shown */
    for (size_t i = 0; i < 8; i++) {
        write_at(world_replica(w, 1, SHARD), &next);
        pass_ms(w, 100);
        ck_assert_int_eq(next.err, DKV_OK);
        ck_assert_int_eq(former[i].err, DKV_UNAVAILABLE);
    }
    world_free(w);
}
END_TEST

START_TEST(a_write_whose_index_comes_in_a_snapshot_has_an_unknown_outcome)
{
    struct writing former;
    struct world *w = proposed_in_vain(&former, 1);
    put_noise(w, 2, 2 * w->trailing_entries, 8);
    node_snapshot_now(w->hosts[2].node, SHARD);
    node_snapshot_now(w->hosts[3].node, SHARD);
    pass_ms(w, 500);
    reconnect(w);
    ck_assert_int_eq(former.err, DKV_UNKNOWN);
    world_free(w);
}
END_TEST

/* It waits until then, and for one look at most beyond. */
static void expect_given_up(struct world *w, const struct writing *write, uint64_t at_ms, dkv_err err)
{
    pass_ms(w, at_ms - 1 - w->now_ms);
    ck_assert_int_eq(write->err, DKV_MORE);
    pass_ms(w, 1 + WAITING_LOOK_MS);
    ck_assert_int_eq(write->err, err);
}

START_TEST(writes_are_given_up_by_their_deadlines_in_whichever_order_they_came)
{
    struct writing last;
    struct writing second;
    struct writing first;
    struct world *w = running(3, 1);
    struct replica *r = world_replica(w, 1, SHARD);
    uint64_t began_ms = w->now_ms;
    cut_off(w, 1, true);
    write_by(r, began_ms + 10, began_ms + 600, &second);
    pass_ms(w, 50);
    write_by(r, began_ms + 300, began_ms + 300, &first);
    write_by(r, began_ms + 900, began_ms + 900, &last);
    expect_given_up(w, &first, began_ms + 300, DKV_UNKNOWN);
    expect_given_up(w, &second, began_ms + 600, DKV_UNKNOWN);
    expect_given_up(w, &last, began_ms + 900, DKV_UNKNOWN);
    world_free(w);
}
END_TEST

START_TEST(a_group_takes_writes_until_it_is_full_and_the_next_is_given_up_in_the_queue)
{
    static const uint8_t value[300000];
    static struct writing writes[GROUP_INFLIGHT_ENTRIES + 1];
    struct writing hasty; /* its answer is due before its proposal */
    size_t bytes = _i == 0 ? 1 : sizeof value;
    size_t room = _i == 0 ? GROUP_INFLIGHT_ENTRIES : GROUP_INFLIGHT_BYTES / sizeof value;
    struct world *w = running_large(3, 1);
    struct replica *r = world_replica(w, 1, SHARD);
    uint64_t last = replica_status(r)->last;
    uint64_t by_ms = w->now_ms + 100;
    cut_off(w, 1, true);
    write_at(r, &writes[0]); /* alone, so that the room ends amid a proposal */
    writes[0].write.command.value = slice_of(value, bytes);
    replica_turn(r, w->now_ms, false);
    replica_sweep(r, w->now_ms);
    for (size_t i = 1; i <= room; i++) {
        write_by(r, by_ms, UINT64_MAX, &writes[i]);
        writes[i].write.command.value = slice_of(value, bytes);
    }
    write_by(r, UINT64_MAX, by_ms - 50, &hasty);
    expect_given_up(w, &hasty, by_ms - 50, DKV_UNAVAILABLE);
    expect_given_up(w, &writes[room], by_ms, DKV_UNAVAILABLE);
    ck_assert_uint_eq(replica_status(r)->last, last + room);
    world_free(w);
}
END_TEST

/* The answer to an earlier copy may be forgotten, or would be before this one's time is over. */
START_TEST(a_write_outside_its_time_gets_no_entry)
{
    struct world *w = running(3, 1);
    struct replica *r = world_replica(w, world_leader(w, SHARD), SHARD);
    uint64_t now = replica_log_now(r, w->now_ms);
    const uint64_t not_after[] = {0, now - 1, now + ANSWER_KEPT_MS + 1, now, now + ANSWER_KEPT_MS};
    struct writing writes[5];
    for (size_t i = 0; i < 5; i++) {
        write_at(r, &writes[i]);
        writes[i].write.command.id = (struct write_id){
            .client = {1}, .sequence = i + 1, .lowest_unanswered = 1, .not_after = not_after[i]};
    }
    replica_turn(r, w->now_ms, false);
    pass_ms(w, 100);
    for (size_t i = 0; i < 5; i++) {
        ck_assert_int_eq(writes[i].err, i < 3 ? DKV_TOO_LATE : DKV_OK);
    }
    world_free(w);
}
END_TEST

/* Every replica would stop at its entry, and again at each start. */
START_TEST(a_command_that_is_not_sound_gets_no_entry)
{
    struct world *w = running(3, 1);
    struct writing bad;
    write_at(world_replica(w, world_leader(w, SHARD), SHARD), &bad);
    bad.write.command.op = COMMAND_EXPIRE; /* which has no key */
    pass_ms(w, 100);
    ck_assert_int_eq(bad.err, DKV_BAD_REQUEST);
    world_free(w);
}
END_TEST

START_TEST(a_leader_in_doubt_proposes_no_write)
{
    struct world *w = running(3, 1);
    struct replica *r = world_replica(w, world_leader(w, SHARD), SHARD);
    struct writing queued;
    write_at(r, &queued);
    replica_set_doubt(r, true);
    ck_assert_int_eq(queued.err, DKV_NOT_LEADER);
    write_at(r, &queued);
    replica_turn(r, w->now_ms, false);
    ck_assert_int_eq(queued.err, DKV_NOT_LEADER);
    world_free(w);
}
END_TEST

START_TEST(entries_that_were_carried_are_the_same_after_a_restart)
{
    struct writing writes[3];
    struct world *w = proposed_in_vain(writes, 3);
    struct replica *r = world_replica(w, 1, SHARD);
    struct buf was = {0};
    node_snapshot_now(w->hosts[1].node, SHARD);
    pass_ms(w, 500);
    uint64_t last = replica_status(r)->last;
    ck_assert_uint_eq(replica_status(r)->snapshot, last - 3);
    buf_put(&was, group_entry(replica_group(r), last)->data);
    replica_carry(r);
    pass_ms(w, 500);
    world_kill(w, 1, true);
    world_start(w, 1);
    pass_ms(w, 100);
    ck_assert_msg(w->hosts[1].up, "%s", w->hosts[1].why);
    r = world_replica(w, 1, SHARD);
    ck_assert_uint_eq(replica_status(r)->last, last);
    ck_assert(slice_eq(group_entry(replica_group(r), last)->data, buf_slice(&was)));
    buf_fini(&was);
    world_free(w);
}
END_TEST

Suite *moments_suite(void)
{
    Suite *s = suite_create("moments");
    TCase *t = tcase_create("moments");
    tcase_set_timeout(t, 120);
    tcase_add_loop_test(t, everything_is_served_at_any_moment_of_a_hand_over, 0, PARTS);
    tcase_add_loop_test(t, everything_is_served_at_any_moment_of_a_failover, 0, OLD_LEADER);
    tcase_add_loop_test(t, status_tells_who_votes_at_any_moment_of_a_hand_over, 0, PARTS);
    tcase_add_loop_test(t, status_tells_who_votes_when_the_leader_is_late, 0, OLD_LEADER);
    tcase_add_test(t, only_so_many_surveys_wait_for_a_frozen_node_and_the_others_follow);
    tcase_add_loop_test(t, a_transfer_has_the_last_word_at_any_moment_of_a_hand_over, 0, PARTS);
    tcase_add_loop_test(t, a_transfer_whose_time_ends_at_any_moment_is_not_called_undone, 0, PARTS);
    tcase_add_loop_test(t, a_new_leader_says_in_time_that_a_node_is_silent, 0, 2);
    tcase_add_test(t, a_new_leader_of_the_map_cuts_no_request_short);
    tcase_add_test(t, a_replacement_that_went_to_a_frozen_leader_ends_with_the_election);
    tcase_add_loop_test(t, a_transfer_to_anybody_hands_over_once_whenever_it_is_asked_again, 0, OUTSIDER);
    tcase_add_test(t, a_transfer_that_ends_without_a_leader_says_who_is_missing);
    tcase_add_test(t, a_transfer_that_went_to_a_frozen_leader_stays_in_doubt);
    tcase_add_loop_test(t, what_a_frozen_leader_was_asked_is_asked_of_the_next, 0, OLD_LEADER);
    tcase_add_test(t, a_leader_that_is_back_answers_new_writes_below_those_of_its_former_term);
    tcase_add_test(t, a_write_whose_index_comes_in_a_snapshot_has_an_unknown_outcome);
    tcase_add_test(t, writes_are_given_up_by_their_deadlines_in_whichever_order_they_came);
    tcase_add_loop_test(t, a_group_takes_writes_until_it_is_full_and_the_next_is_given_up_in_the_queue, 0, 2);
    tcase_add_test(t, a_write_outside_its_time_gets_no_entry);
    tcase_add_test(t, a_command_that_is_not_sound_gets_no_entry);
    tcase_add_test(t, a_leader_in_doubt_proposes_no_write);
    tcase_add_test(t, entries_that_were_carried_are_the_same_after_a_restart);
    suite_add_tcase(s, t);
    return s;
}
