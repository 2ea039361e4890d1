/* test_group_snapshot.c - groups with snapshots and changing members, over the cluster of the test's making.
 */
#include "unit/repl/cluster.h"
#include "unit/repl/suites.h"

#include "base/limits.h"
#include "base/mem.h"

static void check_alike(const struct cluster *c, uint64_t a, uint64_t b)
{
    ck_assert_uint_eq(c->nodes[a].applied, c->nodes[b].applied);
    ck_assert_uint_eq(c->nodes[a].state, c->nodes[b].state);
    ck_assert_uint_eq(cluster_status(c, a).last, cluster_status(c, b).last);
}

static uint64_t follower_of(uint64_t leader)
{
    return leader == 3 ? 1 : 3;
}

/* A leader of three whose log begins after the end of what the one that is cut off has. */
static uint64_t leave_behind(struct cluster *c, uint64_t trailing)
{
    uint64_t leader = cluster_elect(c);
    uint64_t away = follower_of(leader);
    ck_assert_int_eq(cluster_propose(c, leader, "before", 5), DKV_OK);
    cluster_run(c, 200);
    c->nodes[away].cut = true;
    for (int i = 0; i < 20; i++) {
        ck_assert_int_eq(cluster_propose(c, leader, "meanwhile", 50), DKV_OK);
        cluster_run(c, 2);
    }
    cluster_run(c, 200);
    ck_assert(cluster_snapshot(c, leader, trailing));
    ck_assert_uint_eq(cluster_status(c, leader).first, cluster_status(c, leader).snapshot - trailing + 1);
    return leader;
}

START_TEST(a_member_left_behind_by_the_log_catches_up_with_a_snapshot)
{
    for (uint64_t trailing = 0; trailing <= 100; trailing += 100) {
        struct cluster *c = cluster_new(3);
        uint64_t leader = leave_behind(c, trailing);
        uint64_t away = follower_of(leader);
        ck_assert_int_eq(cluster_propose(c, leader, "after", 30), DKV_OK);
        c->nodes[away].cut = false;
        cluster_run(c, 3000);
        leader = cluster_elect(c);
        cluster_run(c, 500);
        ck_assert_uint_eq(c->nodes[away].installed, 1);
        check_alike(c, away, leader);
        ck_assert(!cluster_status(c, away).installing);
        ck_assert_uint_eq(cluster_status(c, away).stored, cluster_status(c, away).last);
        cluster_free(c);
    }
}
END_TEST

/* A leader keeps what a member lacks. A follower does not know: when it leads it needs a snapshot, and says
 * so. */
START_TEST(what_was_stripped_reaches_a_member_as_a_snapshot)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = cluster_elect(c);
    uint64_t away = follower_of(leader);
    uint64_t heir = 6 - leader - away;
    c->nodes[away].cut = true;
    for (int i = 0; i < 20; i++) {
        ck_assert_int_eq(cluster_propose(c, leader, "meanwhile", 50), DKV_OK);
        cluster_run(c, 2);
    }
    cluster_run(c, 200);
    uint64_t lacks = cluster_status(c, away).last + 1;
    uint64_t last = cluster_status(c, leader).last;
    for (uint64_t id = 1; id <= 3; id++) {
        group_strip(c->nodes[id].group, 10);
    }
    ck_assert_ptr_nonnull(group_entry(c->nodes[leader].group, lacks));
    ck_assert_ptr_null(group_entry(c->nodes[heir].group, lacks));
    ck_assert_ptr_nonnull(group_entry(c->nodes[heir].group, last - 9));
    ck_assert_uint_ne(group_term_at(c->nodes[heir].group, lacks), 0);

    cluster_crash(c, leader);
    c->nodes[away].cut = false;
    cluster_run(c, 5000);
    ck_assert_int_eq(cluster_status(c, heir).role, ROLE_LEADER);
    ck_assert_uint_lt(cluster_status(c, away).last, last);
    ck_assert(group_lacks(c->nodes[heir].group));
    ck_assert(cluster_snapshot(c, heir, 1000));
    ck_assert_uint_eq(cluster_elect(c), heir);
    cluster_run(c, 500);
    ck_assert(!group_lacks(c->nodes[heir].group));
    ck_assert_uint_eq(c->nodes[away].installed, 1);
    check_alike(c, away, heir);
    cluster_free(c);
}
END_TEST

/* Its first answers to the new leader tell only what was on its disk then, and refuse that one's entry. */
START_TEST(a_member_that_was_still_storing_what_is_stripped_needs_no_snapshot)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = cluster_elect(c);
    uint64_t slow = follower_of(leader);
    uint64_t heir = 6 - leader - slow;
    c->nodes[slow].slow = true;
    ck_assert_int_eq(cluster_propose(c, leader, "meanwhile", 50), DKV_OK);
    cluster_run(c, 200);
    c->nodes[slow].crowded = true;
    group_strip(c->nodes[heir].group, 10);
    ck_assert_int_eq(group_transfer(c->nodes[leader].group, c->now, heir), DKV_OK);
    cluster_drain(c, leader);
    cluster_run(c, 200);
    ck_assert_uint_eq(cluster_elect(c), heir);
    c->nodes[slow].slow = false;
    c->nodes[slow].crowded = false;
    cluster_run(c, 500);
    ck_assert(!group_lacks(c->nodes[heir].group));
    check_alike(c, slow, heir);
    cluster_free(c);
}
END_TEST

/* A hint that is far too low sends the leader back: to its beginning, or to its snapshot. With a full disk it
 * could never write another. */
START_TEST(a_member_that_has_more_than_it_said_needs_no_snapshot)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = cluster_elect(c);
    uint64_t member = follower_of(leader);
    uint64_t heir = 6 - leader - member;
    ck_assert_int_eq(cluster_propose(c, leader, "before", 50), DKV_OK);
    cluster_run(c, 200);
    ck_assert(_i == 0 || cluster_snapshot(c, heir, 0));
    ck_assert_int_eq(cluster_propose(c, leader, "after", 50), DKV_OK);
    cluster_run(c, 200);
    group_strip(c->nodes[heir].group, 10);
    c->nodes[member].cut = true;
    ck_assert_int_eq(group_transfer(c->nodes[leader].group, c->now, heir), DKV_OK);
    cluster_drain(c, leader);
    cluster_run(c, 200);
    ck_assert_int_eq(cluster_status(c, heir).role, ROLE_LEADER);

    struct message late = {.kind = MESSAGE_APPEND_RESULT,
                           .group = CLUSTER_GROUP,
                           .from = member,
                           .to = heir,
                           .term = cluster_status(c, heir).term,
                           .append_result = {.rejected = cluster_status(c, member).last}};
    group_receive(c->nodes[heir].group, c->now, &late);
    cluster_drain(c, heir);
    c->nodes[member].cut = false;
    cluster_run(c, 1000);
    check_alike(c, member, heir);
    ck_assert_uint_eq(c->nodes[member].installed, 0);
    cluster_free(c);
}
END_TEST

/* The member could not go on from there. */
START_TEST(a_snapshot_behind_which_entries_were_stripped_is_not_offered_but_a_newer_one)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = leave_behind(c, 0);
    uint64_t away = follower_of(leader);
    uint64_t heir = 6 - leader - away;
    ck_assert(cluster_snapshot(c, heir, 0));
    ck_assert_int_eq(cluster_propose(c, leader, "after", 50), DKV_OK);
    cluster_run(c, 200);
    group_strip(c->nodes[heir].group, 10);
    cluster_crash(c, leader);
    c->nodes[away].cut = false;
    cluster_run(c, 5000);
    ck_assert_uint_eq(c->nodes[away].offers, 0);
    ck_assert(group_lacks(c->nodes[heir].group));
    ck_assert(cluster_snapshot(c, heir, 0));
    ck_assert_uint_eq(cluster_elect(c), heir);
    cluster_run(c, 500);
    ck_assert(!group_lacks(c->nodes[heir].group));
    check_alike(c, away, heir);
    cluster_free(c);
}
END_TEST

static void check_offers_file(const struct group *g, struct slice file)
{
    struct buf b = {0};
    struct message m;
    ck_assert(group_describe_snapshot(g, 2, &b));
    ck_assert_int_eq(message_decode(buf_slice(&b), &m, NULL, 0), DKV_OK);
    ck_assert(slice_eq(m.snapshot.file, file));
    buf_fini(&b);
}

START_TEST(the_file_that_is_offered_is_the_one_installed_or_written_once_more)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = leave_behind(c, 0);
    struct cluster_node *away = &c->nodes[follower_of(leader)];
    away->cut = false;
    cluster_run(c, 3000);
    check_offers_file(away->group, c->nodes[leader].snapshot.file);
    struct group_snapshot s = away->snapshot;
    s.file = slice_str("once more");
    group_snapshot_taken(away->group, c->now, &s, 0);
    check_offers_file(away->group, s.file);
    s.index--;
    s.file = slice_str("overtaken");
    group_snapshot_taken(away->group, c->now, &s, 0);
    check_offers_file(away->group, slice_str("once more"));
    cluster_free(c);
}
END_TEST

/* An append to it names the term of the last entry that it has. */
START_TEST(a_leader_strips_nothing_that_a_member_needs_behind_a_snapshot)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = cluster_elect(c);
    uint64_t away = follower_of(leader);
    ck_assert_int_eq(cluster_propose(c, leader, "before", 50), DKV_OK);
    cluster_run(c, 200);
    c->nodes[away].cut = true;
    ck_assert_int_eq(cluster_propose(c, leader, "meanwhile", 50), DKV_OK);
    cluster_run(c, 200);
    group_strip(c->nodes[leader].group, 10);
    ck_assert(cluster_snapshot(c, leader, 1000));
    ck_assert_uint_gt(cluster_status(c, leader).first, 1);
    c->nodes[away].cut = false;
    cluster_run(c, 1000);
    check_alike(c, away, leader);
    ck_assert_uint_eq(c->nodes[away].installed, 0);
    cluster_free(c);
}
END_TEST

/* No snapshot could stand for it (B19), and a member without it would wait for one for ever. */
START_TEST(entry_1_is_not_stripped_while_no_other_is_applied)
{
    struct cluster *c = cluster_new(3);
    cluster_drain(c, 1);
    cluster_crash(c, 1);
    cluster_restart(c, 1, 1);
    cluster_drain(c, 1);
    ck_assert_uint_eq(cluster_status(c, 1).applied, 1);
    group_strip(c->nodes[1].group, 0);
    ck_assert_ptr_nonnull(group_entry(c->nodes[1].group, 1));
    cluster_free(c);
}
END_TEST

START_TEST(a_replica_starts_again_from_its_snapshot)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = leave_behind(c, 10);
    uint64_t away = follower_of(leader);
    c->nodes[away].cut = false;
    cluster_run(c, 3000);
    for (uint64_t id = 1; id <= 3; id++) {
        uint64_t commit = cluster_status(c, id).commit;
        cluster_crash(c, id);
        cluster_restart(c, id, id == away ? 0 : commit);
    }
    leader = cluster_elect(c);
    ck_assert_int_eq(cluster_propose(c, leader, "again", 10), DKV_OK);
    cluster_run(c, 500);
    check_alike(c, 1, 2);
    check_alike(c, 2, 3);
    cluster_free(c);
}
END_TEST

START_TEST(an_installed_snapshot_counts_when_it_is_durable)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = leave_behind(c, 0);
    uint64_t away = follower_of(leader);
    c->nodes[away].slow = true;
    c->nodes[away].cut = false;
    cluster_run(c, 1500);
    ck_assert(cluster_status(c, away).installing);
    ck_assert_uint_eq(cluster_status(c, away).stored, 0);
    uint64_t match;
    ck_assert(group_match(c->nodes[leader].group, away, &match));
    ck_assert_uint_lt(match, cluster_status(c, away).snapshot);
    ck_assert_int_eq(cluster_propose(c, leader, "more", 5), DKV_OK);
    cluster_run(c, 500);
    ck_assert_uint_eq(c->nodes[away].entries_n, 0);
    c->nodes[away].slow = false;
    cluster_crash(c, away);
    cluster_restart(c, away, 0); /* the disk had it in time */
    cluster_run(c, 3000);
    check_alike(c, away, cluster_elect(c));
    cluster_free(c);
}
END_TEST

START_TEST(while_a_member_fetches_it_is_offered_one_snapshot_a_heartbeat)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = leave_behind(c, 0);
    uint64_t away = follower_of(leader);
    c->nodes[away].fetching = true;
    c->nodes[away].cut = false;
    cluster_run(c, 2500);
    c->nodes[away].offers = 0;
    uint64_t term = cluster_status(c, away).term;
    cluster_run(c, 2000);
    ck_assert_uint_ge(c->nodes[away].offers, 1);
    ck_assert_uint_le(c->nodes[away].offers, 21);
    ck_assert_uint_eq(cluster_status(c, away).term, term); /* it hears the leader all the while */
    c->nodes[away].fetching = false;
    cluster_run(c, 1500);
    check_alike(c, away, cluster_elect(c));
    cluster_free(c);
}
END_TEST

static unsigned offers_sent(struct group *g)
{
    static struct entry entries[APPEND_ENTRIES_MAX];
    unsigned n = 0;
    struct effect e;
    while (group_next(g, &e)) {
        struct message m;
        ck_assert_int_eq(e.kind, EFFECT_SEND);
        ck_assert_int_eq(message_decode(e.send.body, &m, entries, APPEND_ENTRIES_MAX), DKV_OK);
        n += m.kind == MESSAGE_SNAPSHOT;
    }
    return n;
}

START_TEST(a_hurried_peer_is_not_offered_more) /* B13 */
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = leave_behind(c, 0);
    cluster_run(c, 200); /* heartbeats now begin where the snapshot ends */
    struct group *g = c->nodes[leader].group;
    struct message rejection = {.kind = MESSAGE_APPEND_RESULT,
                                .group = CLUSTER_GROUP,
                                .from = follower_of(leader),
                                .to = leader,
                                .term = cluster_status(c, leader).term,
                                .append_result = {.rejected = cluster_status(c, leader).snapshot}};
    for (int beat = 0; beat < 3; beat++) {
        unsigned sent = 0;
        c->now += 100;
        for (int i = 0; i < 10; i++) {
            group_receive(g, c->now, &rejection);
            sent += offers_sent(g);
        }
        ck_assert_msg(sent == 1, "beat %d: %u", beat, sent);
    }
    cluster_free(c);
}
END_TEST

START_TEST(what_is_queued_of_forgotten_entries_is_not_sent)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = cluster_elect(c);
    struct group *g = c->nodes[leader].group;
    cluster_run(c, 500);
    c->nodes[follower_of(leader)].cut = true;
    ck_assert_int_eq(cluster_propose(c, leader, "x", 50), DKV_OK);
    cluster_run(c, 500);
    c->now = group_deadline(g);
    group_tick(g, c->now); /* queues a probe with the entry after the last that the peer has */
    struct group_snapshot s;
    ck_assert(group_may_snapshot(g, &s));
    group_snapshot_taken(g, c->now, &s, 0);
    ck_assert_uint_eq(offers_sent(g), 0);
    cluster_free(c);
}
END_TEST

/* A leader has queued appends, offered a snapshot and then hears of a later term, whose leader offers one
 * that ends within what it had proposed. */
START_TEST(a_deposed_leader_says_nothing_of_its_old_log)
{
    static struct entry entries[APPEND_ENTRIES_MAX];
    struct cluster *c = cluster_new(3);
    uint64_t leader = leave_behind(c, 0);
    uint64_t away = follower_of(leader);
    cluster_run(c, 200);
    struct group *g = c->nodes[leader].group;
    struct group_status before = cluster_status(c, leader);
    struct slice command = slice_str("x");
    uint64_t first;
    for (int i = 0; i < 4; i++) {
        ck_assert_int_eq(group_propose(g, c->now, &command, 1, &first), DKV_OK);
    }
    struct message m = {.group = CLUSTER_GROUP, .from = away, .to = leader, .term = before.term};
    m.kind = MESSAGE_APPEND_RESULT;
    m.append_result.rejected = before.snapshot;
    group_receive(g, c->now + 200, &m); /* queues an offer */
    static const uint8_t members[] = {1, 1, 1, 0, 0, 0, 0, 0, 0, 0, 1};
    m = (struct message){.kind = MESSAGE_SNAPSHOT,
                         .group = CLUSTER_GROUP,
                         .from = away,
                         .to = leader,
                         .term = before.term + 1,
                         .snapshot = {.last_index = before.last + 2,
                                      .last_term = before.term + 1,
                                      .conf_index = 1,
                                      .members = {members, sizeof(members)}}};
    group_receive(g, c->now + 200, &m);
    struct effect e;
    unsigned installed = 0;
    while (group_next(g, &e)) {
        ck_assert_int_ne(e.kind, EFFECT_ENTRIES);
        ck_assert_int_ne(e.kind, EFFECT_APPLY);
        installed += e.kind == EFFECT_INSTALL;
        if (e.kind == EFFECT_VOTE || e.kind == EFFECT_INSTALL) {
            group_saved_in(g, 1000);
        }
    }
    ck_assert_uint_eq(installed, 1);
    group_durable(g, c->now + 201, 1000);
    while (group_next(g, &e)) {
        ck_assert_int_ne(e.kind, EFFECT_ENTRIES);
        if (e.kind == EFFECT_SEND) {
            ck_assert_int_eq(message_decode(e.send.body, &m, entries, APPEND_ENTRIES_MAX), DKV_OK);
            ck_assert_int_eq(m.kind, MESSAGE_APPEND_RESULT);
            ck_assert_uint_eq(m.append_result.last_index, before.last + 2);
        }
    }
    ck_assert_uint_eq(cluster_status(c, leader).stored, before.last + 2);
    ck_assert_uint_eq(group_tail_bytes(g), 0);
    cluster_free(c);
}
END_TEST

START_TEST(a_new_replica_joins_by_log_or_by_snapshot_and_votes_in_the_end)
{
    for (int compacted = 0; compacted <= 1; compacted++) {
        struct cluster *c = cluster_new(3);
        uint64_t leader = cluster_elect(c);
        ck_assert_int_eq(cluster_propose(c, leader, "x", 100), DKV_OK);
        cluster_run(c, 300);
        ck_assert(!compacted || cluster_snapshot(c, leader, 0));
        uint64_t joiner = cluster_join(c);
        cluster_run(c, 5000);
        ck_assert_uint_eq(cluster_status(c, joiner).last, 0);
        ck_assert_uint_eq(cluster_status(c, joiner).first, 1);
        struct members m;
        uint64_t index;
        ck_assert(!group_members(c->nodes[joiner].group, &m, &index));
        ck_assert_uint_eq(m.n, 0);
        ck_assert_int_eq(cluster_change(c, leader, joiner, MEMBER_VOTER), DKV_BAD_REQUEST);
        ck_assert_int_eq(cluster_change(c, leader, joiner, MEMBER_STANDBY), DKV_OK);
        cluster_run(c, 2000);
        ck_assert_uint_eq(c->nodes[joiner].installed, compacted);
        check_alike(c, joiner, leader);
        ck_assert(group_members(c->nodes[joiner].group, &m, &index));
        ck_assert_uint_eq(m.n, 4);
        ck_assert_uint_eq(m.epoch, 1);
        ck_assert_int_eq(cluster_change(c, leader, joiner, MEMBER_VOTER), DKV_OK);
        cluster_run(c, 500);
        uint64_t ids[REPLICAS_MAX];
        ck_assert_uint_eq(group_voters(c->nodes[joiner].group, ids), 4);
        c->nodes[leader].cut = true; /* three of four are left: all must vote */
        uint64_t next = cluster_elect(c);
        ck_assert_uint_ne(next, leader);
        cluster_free(c);
    }
}
END_TEST

START_TEST(a_late_replica_starts_again_whatever_it_has)
{
    struct cluster *c = cluster_new(2);
    uint64_t leader = cluster_elect(c);
    uint64_t joiner = cluster_join(c);
    cluster_crash(c, joiner);
    cluster_restart(c, joiner, 0); /* nothing */
    c->nodes[joiner].cut = true;
    ck_assert_int_eq(cluster_change(c, leader, joiner, MEMBER_STANDBY), DKV_OK);
    cluster_run(c, 500);
    c->nodes[joiner].cut = false;
    cluster_run(c, 1000);
    check_alike(c, joiner, leader);
    cluster_crash(c, joiner);
    cluster_restart(c, joiner, 1); /* a log from entry 1 on */
    cluster_run(c, 1000);
    check_alike(c, joiner, leader);
    cluster_free(c);
}
END_TEST

START_TEST(a_member_that_does_not_know_it_was_removed_disturbs_nobody)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = cluster_elect(c);
    uint64_t gone = follower_of(leader);
    c->nodes[gone].cut = true;
    ck_assert_int_eq(cluster_change(c, leader, gone, 0), DKV_OK);
    cluster_run(c, 3000);
    uint64_t term = cluster_status(c, leader).term;
    c->nodes[gone].cut = false;
    cluster_run(c, 20000);
    ck_assert_int_eq(cluster_status(c, leader).role, ROLE_LEADER);
    ck_assert_uint_eq(cluster_status(c, leader).term, term);
    struct members m;
    uint64_t index;
    ck_assert(group_members(c->nodes[leader].group, &m, &index));
    ck_assert_uint_eq(m.n, 2);
    cluster_free(c);
}
END_TEST

/* B27. The first leader needs three votes by its log, and denies its own to the shorter log of the voter that
 * is left: so the standby must not have a newer one. */
START_TEST(a_promotion_that_is_cut_short_leaves_somebody_who_can_be_elected)
{
    struct cluster *c = cluster_new(3);
    uint64_t first = cluster_elect(c);
    uint64_t others[] = {first % 3 + 1, (first + 1) % 3 + 1};
    uint64_t standby = cluster_join(c);
    ck_assert_int_eq(cluster_change(c, first, standby, MEMBER_STANDBY), DKV_OK);
    cluster_run(c, 1000);
    c->nodes[first].cut = true;
    ck_assert_int_eq(cluster_change(c, first, standby, MEMBER_VOTER), DKV_OK);
    c->nodes[others[0]].crowded = c->nodes[others[1]].crowded = true; /* they elect, but commit nothing */
    cluster_run(c, 5000);
    uint64_t second = cluster_status(c, standby).leader;
    ck_assert(second == others[0] || second == others[1]);
    cluster_crash(c, second);
    c->nodes[first].cut = c->nodes[others[0]].crowded = c->nodes[others[1]].crowded = false;
    ck_assert_uint_eq(cluster_elect(c), first);
    cluster_run(c, 1000);
    check_alike(c, first, standby);
    cluster_free(c);
}
END_TEST

START_TEST(a_leader_that_is_to_remove_itself_hands_over_first)
{
    struct cluster *c = cluster_new(3);
    uint64_t old = cluster_elect(c);
    cluster_run(c, 200);
    ck_assert_int_eq(cluster_change(c, old, old, 0), DKV_NOT_LEADER);
    cluster_run(c, 200);
    ck_assert_int_eq(cluster_status(c, old).role, ROLE_FOLLOWER);
    uint64_t leader = cluster_elect(c);
    ck_assert_uint_ne(leader, old);
    cluster_run(c, 200);
    ck_assert_int_eq(cluster_change(c, leader, old, 0), DKV_OK);
    ck_assert_int_eq(cluster_propose(c, leader, "x", 5), DKV_OK);
    cluster_run(c, 5000);
    ck_assert_uint_eq(cluster_elect(c), leader); /* the one removed was not told, and disturbs nobody */
    uint64_t other = 6 - old - leader;
    check_alike(c, leader, other);
    cluster_free(c);
}
END_TEST

START_TEST(a_leader_stays_ready_when_a_snapshot_stands_for_all_it_has)
{
    struct cluster *c = cluster_new(3);
    uint64_t leader = cluster_elect(c);
    cluster_run(c, 300);
    ck_assert(cluster_snapshot(c, leader, 0));
    ck_assert(cluster_status(c, leader).ready);
    ck_assert_uint_eq(cluster_status(c, leader).first, cluster_status(c, leader).last + 1);
    ck_assert_uint_eq(group_term_at(c->nodes[leader].group, cluster_status(c, leader).last),
                      cluster_status(c, leader).term);
    ck_assert(!cluster_snapshot(c, leader, 0));
    ck_assert_int_eq(cluster_propose(c, leader, "x", 1), DKV_OK);
    cluster_run(c, 300);
    ck_assert_uint_eq(cluster_status(c, follower_of(leader)).applied, cluster_status(c, leader).last);
    cluster_free(c);
}
END_TEST

static struct group *start_saved(const struct group_saved *saved, size_t voters)
{
    static const uint64_t ids[] = {1, 2, 3};
    struct group_config config = {
        .id = 1, .self = 1, .voters = ids, .voter_count = voters, .election_ms = 1000, .heartbeat_ms = 100};
    return group_new(&config, saved, 0);
}

START_TEST(a_saved_snapshot_that_contradicts_the_rest_is_refused)
{
    static const uint8_t one[] = {1, 1, 1, 0, 0, 0, 0, 0, 0, 0, 1};
    static const uint8_t two[] = {1, 1, 2, 0, 0, 0, 0, 0, 0, 0, 1};
    static const uint8_t file[MESSAGE_FILE_MAX + 1];
    struct entry log[] = {{.term = 1, .type = ENTRY_CHANGE, .data = {one, sizeof(one)}},
                          {.term = 2, .type = ENTRY_COMMAND},
                          {.term = 3, .type = ENTRY_COMMAND},
                          {.term = 3, .type = ENTRY_CHANGE, .data = {two, sizeof(two)}}};
    struct members members = {.at = {{1, MEMBER_VOTER}}, .n = 1};
    struct members other = {.at = {{1, MEMBER_VOTER}}, .n = 1, .epoch = 9};
    const struct group_snapshot s = {.index = 2, .term = 2, .conf_index = 1, .members = members};
    struct {
        const char *what;
        struct group_saved saved;
        bool fine;
    } cases[] = {
        {"all", {.term = 3, .snapshot = s, .entries = log, .n = 4}, true},
        {"begins after it", {.term = 3, .snapshot = s, .first = 3, .entries = log + 2, .n = 2}, true},
        {"ends with it", {.term = 3, .snapshot = s, .first = 2, .entries = log + 1, .n = 1}, true},
        {"nothing after it", {.term = 3, .snapshot = s, .first = 3}, true},
        {"no log", {.term = 2, .snapshot = s}, true},
        {"commit before it",
         {.term = 3, .commit = 1, .snapshot = s, .first = 3, .entries = log + 2, .n = 2},
         true},
        {"a gap", {.term = 3, .snapshot = s, .first = 4, .entries = log + 2, .n = 2}, false},
        {"ends before it", {.term = 3, .snapshot = s, .first = 1, .entries = log, .n = 1}, false},
        {"empty before it", {.term = 3, .snapshot = s, .first = 2}, false},
        {"term too low", {.term = 1, .snapshot = s, .first = 3}, false},
        {"no term of its own", {.snapshot = {1, 1, 1, members, {0}}, .entries = log, .n = 1}, false},
        {"commit beyond", {.term = 3, .commit = 3, .snapshot = s, .first = 3}, false},
        {"terms fall", {.term = 3, .snapshot = s, .first = 3, .entries = log + 1, .n = 1}, true},
        {"terms fall more", {.term = 3, .snapshot = s, .first = 3, .entries = log, .n = 1}, false},
        {"another term there", {.term = 3, .snapshot = s, .first = 2, .entries = log + 2, .n = 1}, false},
        {"a later configuration",
         {.term = 3, .snapshot = {4, 3, 1, members, {0}}, .entries = log, .n = 4},
         false},
        {"another one", {.term = 3, .snapshot = {4, 3, 4, members, {0}}, .entries = log, .n = 4}, false},
        {"another epoch", {.term = 3, .snapshot = {2, 2, 1, other, {0}}, .entries = log, .n = 4}, false},
        {"none there", {.term = 3, .snapshot = {2, 2, 2, members, {0}}, .entries = log, .n = 4}, false},
        {"no term", {.term = 3, .snapshot = {2, 0, 1, members, {0}}, .first = 3}, false},
        {"no members", {.term = 3, .snapshot = {2, 2, 1, {.n = 0}, {0}}, .first = 3}, false},
        {"never configured", {.term = 3, .snapshot = {2, 2, 0, members, {0}}, .first = 3}, false},
        {"configured later", {.term = 3, .snapshot = {2, 2, 3, members, {0}}, .first = 3}, false},
        {"long words", {.term = 3, .snapshot = {2, 2, 1, members, {file, sizeof(file)}}, .first = 3}, false},
        {"half a snapshot", {.term = 3, .snapshot = {0, 2, 0, {.n = 0}, {0}}, .entries = log, .n = 4}, false},
        {"first without one", {.term = 3, .first = 2, .entries = log + 1, .n = 3}, false},
        {"huge", {.term = 3, .snapshot = s, .first = UINT64_MAX, .entries = log, .n = 4}, false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct group *g = start_saved(&cases[i].saved, 3);
        ck_assert_msg((g != NULL) == cases[i].fine, "%s", cases[i].what);
        group_free(g);
    }
}
END_TEST

START_TEST(a_late_replica_may_have_voted_before_it_had_a_log_and_a_founder_not)
{
    const struct group_saved voted = {.term = 5, .vote = 3};
    const struct group_saved no_term = {.vote = 3};
    struct group *g = start_saved(&voted, 0);
    ck_assert_ptr_nonnull(g);
    group_free(g);
    ck_assert_ptr_null(start_saved(&voted, 3));
    ck_assert_ptr_null(start_saved(&no_term, 0));
}
END_TEST

START_TEST(group_new_with_a_snapshot_survives_every_failed_allocation)
{
    struct entry log[] = {{.term = 3, .type = ENTRY_COMMAND}};
    struct group_saved saved = {
        .term = 3,
        .snapshot = {2, 2, 1, {.at = {{1, MEMBER_VOTER}, {2, MEMBER_VOTER}}, .n = 2}, slice_str("file")},
        .first = 3,
        .entries = log,
        .n = 1};
    struct group *g = NULL;
    for (int n = 0; g == NULL; n++) {
        ck_assert_int_lt(n, 100);
        mem_fail_after(n);
        g = start_saved(&saved, 3);
        mem_fail_after(-1);
    }
    group_free(g);
}
END_TEST

Suite *group_snapshot_suite(void)
{
    Suite *s = suite_create("group_snapshot");
    TCase *t = tcase_create("snapshots");
    tcase_set_timeout(t, 30);
    tcase_add_test(t, a_member_left_behind_by_the_log_catches_up_with_a_snapshot);
    tcase_add_test(t, what_was_stripped_reaches_a_member_as_a_snapshot);
    tcase_add_test(t, a_member_that_was_still_storing_what_is_stripped_needs_no_snapshot);
    tcase_add_loop_test(t, a_member_that_has_more_than_it_said_needs_no_snapshot, 0, 2);
    tcase_add_test(t, a_snapshot_behind_which_entries_were_stripped_is_not_offered_but_a_newer_one);
    tcase_add_test(t, the_file_that_is_offered_is_the_one_installed_or_written_once_more);
    tcase_add_test(t, a_leader_strips_nothing_that_a_member_needs_behind_a_snapshot);
    tcase_add_test(t, entry_1_is_not_stripped_while_no_other_is_applied);
    tcase_add_test(t, a_replica_starts_again_from_its_snapshot);
    tcase_add_test(t, an_installed_snapshot_counts_when_it_is_durable);
    tcase_add_test(t, while_a_member_fetches_it_is_offered_one_snapshot_a_heartbeat);
    tcase_add_test(t, a_hurried_peer_is_not_offered_more);
    tcase_add_test(t, a_deposed_leader_says_nothing_of_its_old_log);
    tcase_add_test(t, what_is_queued_of_forgotten_entries_is_not_sent);
    tcase_add_test(t, a_leader_stays_ready_when_a_snapshot_stands_for_all_it_has);
    tcase_add_test(t, a_saved_snapshot_that_contradicts_the_rest_is_refused);
    tcase_add_test(t, a_late_replica_may_have_voted_before_it_had_a_log_and_a_founder_not);
    tcase_add_test(t, group_new_with_a_snapshot_survives_every_failed_allocation);
    suite_add_tcase(s, t);
    t = tcase_create("members");
    tcase_set_timeout(t, 30);
    tcase_add_test(t, a_new_replica_joins_by_log_or_by_snapshot_and_votes_in_the_end);
    tcase_add_test(t, a_late_replica_starts_again_whatever_it_has);
    tcase_add_test(t, a_member_that_does_not_know_it_was_removed_disturbs_nobody);
    tcase_add_test(t, a_promotion_that_is_cut_short_leaves_somebody_who_can_be_elected);
    tcase_add_test(t, a_leader_that_is_to_remove_itself_hands_over_first);
    suite_add_tcase(s, t);
    return s;
}
