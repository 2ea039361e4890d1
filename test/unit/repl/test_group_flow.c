/* test_group_flow.c - what a peer is sent that is late, slow, silent or full. */
#include "lib/asserts.h"
#include "unit/repl/cluster.h"
#include "unit/repl/suites.h"

/* Three replicas that know each other; one is not the leader. */
static struct cluster *flow_cluster(uint64_t *leader, uint64_t *slow)
{
    struct cluster *c = cluster_new(3);
    *leader = cluster_elect(c);
    *slow = *leader == 3 ? 1 : 3;
    cluster_run(c, 500);
    c->nodes[*slow].entries_to = 0;
    return c;
}

/* n entries every 10 ms. */
static void flow_work(struct cluster *c, uint64_t leader, size_t n, uint64_t ms)
{
    for (uint64_t end = c->now + ms; c->now < end;) {
        ck_assert_int_eq(cluster_propose(c, leader, "x", n), DKV_OK);
        cluster_run(c, 10);
    }
}

static void flow_check_caught_up(const struct cluster *c, uint64_t leader, uint64_t slow)
{
    uint64_t match = 0;
    ck_assert(group_match(c->nodes[leader].group, slow, &match));
    ck_assert_uint_eq(match, cluster_status(c, leader).last);
    ck_assert_uint_eq(cluster_status(c, slow).applied, cluster_status(c, leader).commit);
}

START_TEST(a_late_peer_is_sent_every_entry_once)
{
    static const uint64_t late_ms[] = {50, 150, 250, 350};
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    c->nodes[slow].late_ms = late_ms[_i];
    flow_work(c, leader, 50, 2000);
    cluster_run(c, 2000);
    flow_check_caught_up(c, leader, slow);
    ck_assert_uint_le(c->nodes[slow].entries_to, 200 * 50 + 10);
    cluster_free(c);
}
END_TEST

START_TEST(a_peer_that_reads_nothing_is_sent_nothing_twice)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    c->nodes[slow].late_ms = 6000;
    flow_work(c, leader, 10, 4000);
    cluster_run(c, 1500);
    ck_assert_uint_le(c->nodes[slow].entries_to, 400 * 10 + 10);
    c->nodes[slow].late_ms = 0;
    cluster_run(c, 6000);
    flow_check_caught_up(c, leader, slow);
    cluster_free(c);
}
END_TEST

START_TEST(a_held_peer_gets_heartbeats_and_its_entries_when_it_is_released)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    uint64_t term = cluster_status(c, leader).term;
    group_hold(c->nodes[leader].group, slow);
    unsigned roles = c->nodes[slow].roles;
    flow_work(c, leader, 10, 5000);
    ck_assert_uint_eq(c->nodes[slow].roles, roles);
    ck_assert_uint_eq(c->nodes[slow].entries_to, 0);
    ck_assert_uint_eq(cluster_status(c, slow).leader, leader); /* it hears heartbeats all the time */
    ck_assert_uint_eq(cluster_status(c, leader).commit, cluster_status(c, leader).last);
    group_release(c->nodes[leader].group, c->now, slow);
    cluster_drain(c, leader);
    cluster_run(c, 500);
    flow_check_caught_up(c, leader, slow);
    ck_assert_uint_eq(c->nodes[slow].entries_to, 5000);
    ck_assert_uint_eq(cluster_status(c, leader).term, term);
    cluster_free(c);
}
END_TEST

START_TEST(the_slowest_is_one_that_answers_and_can_go_on_from_the_log)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    struct group *g = c->nodes[leader].group;
    group_hold(g, slow);
    flow_work(c, leader, 10, 100);
    ck_assert_uint_eq(group_slowest(g), cluster_status(c, slow).last);
    if (_i == 0) {
        c->nodes[slow].cut = true;
        cluster_run(c, 1000);
    } else {
        ck_assert(cluster_snapshot(c, leader, 0));
    }
    ck_assert_uint_eq(group_slowest(g), cluster_status(c, leader).last);
    cluster_free(c);
}
END_TEST

START_TEST(a_late_peer_that_is_held_hears_heartbeats_at_rest)
{
    static const uint64_t late_ms[] = {0, 150, 250, 450, 1500};
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    c->nodes[slow].late_ms = late_ms[_i];
    cluster_run(c, 4000);
    group_hold(c->nodes[leader].group, slow);
    unsigned roles = c->nodes[slow].roles;
    flow_work(c, leader, 10, 100);
    cluster_run(c, 10000);
    ck_assert_uint_eq(c->nodes[slow].roles, roles);
    ck_assert_uint_eq(c->nodes[slow].entries_to, 0);
    cluster_free(c);
}
END_TEST

START_TEST(what_was_held_back_and_is_forgotten_meanwhile_comes_as_a_snapshot)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    group_hold(c->nodes[leader].group, slow);
    flow_work(c, leader, 10, 1000);
    ck_assert(cluster_snapshot(c, leader, 10));
    group_release(c->nodes[leader].group, c->now, slow);
    cluster_drain(c, leader);
    flow_work(c, leader, 10, 1000);
    cluster_run(c, 2000);
    flow_check_caught_up(c, leader, slow);
    ck_assert_uint_eq(c->nodes[slow].installed, 1);
    cluster_free(c);
}
END_TEST

/* A new leader sends a silent peer one entry of its own. Then its log begins just behind that one: the
 * library means the snapshot's index from now on, while the flow could still ask for the entry. */
START_TEST(a_silent_peer_whose_next_entry_is_just_forgotten_is_offered_a_snapshot)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    c->nodes[slow].cut = true;
    flow_work(c, leader, 10, 100);
    uint64_t last = cluster_status(c, leader).last;
    cluster_crash(c, leader);
    cluster_restart(c, leader, 0);
    leader = cluster_elect(c);
    cluster_run(c, 100);
    uint64_t own = last + 1;
    flow_work(c, leader, 10, 100);
    ck_assert(cluster_snapshot(c, leader, cluster_status(c, leader).last - own));
    ck_assert_uint_eq(cluster_status(c, leader).first, own + 1);
    cluster_run(c, 2000); /* the library takes it for offline */
    c->nodes[slow].cut = false;
    cluster_run(c, 1000);
    flow_check_caught_up(c, leader, slow);
    ck_assert_uint_eq(c->nodes[slow].installed, 1);
    cluster_free(c);
}
END_TEST

START_TEST(what_a_broken_connection_lost_is_sent_again)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    c->nodes[slow].cut = true;
    flow_work(c, leader, 50, 100);
    group_hold(c->nodes[leader].group, slow);
    group_lost(c->nodes[leader].group, slow); /* nothing is held any more, either */
    c->nodes[slow].cut = false;
    cluster_run(c, 500);
    flow_check_caught_up(c, leader, slow);
    cluster_free(c);
}
END_TEST

START_TEST(what_is_lost_without_a_word_is_found_missing_and_sent_again)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    c->nodes[slow].cut = true;
    flow_work(c, leader, 50, 100);
    c->nodes[slow].cut = false;
    cluster_run(c, 500); /* at rest: only heartbeats can tell */
    flow_check_caught_up(c, leader, slow);
    cluster_free(c);
}
END_TEST

START_TEST(a_held_peer_says_so_when_what_it_was_sent_is_missing)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    c->nodes[slow].cut = true;
    flow_work(c, leader, 50, 10);
    group_hold(c->nodes[leader].group, slow);
    ck_assert_uint_eq(group_awaited(c->nodes[leader].group, slow), cluster_status(c, leader).last);
    c->nodes[slow].cut = false;
    cluster_run(c, 500);
    ck_assert_uint_eq(group_awaited(c->nodes[leader].group, slow), 0);
    group_release(c->nodes[leader].group, c->now, slow);
    cluster_run(c, 500);
    flow_check_caught_up(c, leader, slow);
    cluster_free(c);
}
END_TEST

START_TEST(a_rejection_of_what_is_acknowledged_since_leaves_later_entries_awaited)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    struct group *g = c->nodes[leader].group;
    struct group_status before = cluster_status(c, leader);
    struct message m = {.kind = MESSAGE_APPEND_RESULT, .from = slow, .to = leader, .term = before.term};
    c->nodes[slow].slow = true;
    flow_work(c, leader, 10, 10);
    m.append_result.rejected = before.last;
    m.append_result.last_index = before.last - 1;
    group_receive(g, c->now, &m);
    ck_assert_uint_eq(group_awaited(g, slow), cluster_status(c, leader).last);
    cluster_free(c);
}
END_TEST

/* As those that were members once: a leader may outlast many replacements. */
START_TEST(nothing_of_a_member_is_forgotten_for_others_that_were_heard)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    struct group *g = c->nodes[leader].group;
    group_hold(g, slow);
    for (uint64_t other = 100; other < 100 + 3 * REPLICAS_MAX; other++) {
        group_lost(g, other);
        flow_work(c, leader, 1, 10);
    }
    ck_assert_uint_eq(c->nodes[slow].entries_to, 0);
    cluster_free(c);
}
END_TEST

START_TEST(a_leader_knows_a_follower_that_lost_what_it_had_acknowledged)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    flow_work(c, leader, 10, 100);
    cluster_run(c, 500);
    cluster_crash(c, slow);
    cluster_restart(c, slow, 1);
    cluster_run(c, 1000);
    ck_assert(!group_has_forgotten(c->nodes[leader].group, slow));
    flow_check_caught_up(c, leader, slow);
    cluster_crash(c, slow);
    cluster_cut(&c->nodes[slow], c->nodes[slow].first + c->nodes[slow].entries_n - 5);
    cluster_restart(c, slow, 1);
    if (_i == 0) {
        cluster_run(c, 5000);
    } else {
        flow_work(c, leader, 10, 5000); /* what it lacks takes several appends */
    }
    ck_assert(group_has_forgotten(c->nodes[leader].group, slow));
    cluster_free(c);
}
END_TEST

/* The leader was one before. What it sent then arrives now, over a link so slow that nothing else does. */
START_TEST(a_follower_that_rejects_appends_of_a_former_term_has_forgotten_nothing)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    flow_work(c, leader, 10, 100);
    cluster_run(c, 500);
    struct group *g = c->nodes[leader].group;
    struct message m = {
        .kind = MESSAGE_APPEND_RESULT, .from = slow, .to = leader, .term = cluster_status(c, leader).term};
    c->nodes[slow].cut = true;
    for (uint64_t index = 2; index < 100; index++) {
        m.append_result.rejected = index; /* as an older program answers */
        group_receive(g, c->now, &m);
        cluster_run(c, 100);
        ck_assert(!group_has_forgotten(g, slow));
    }
    cluster_free(c);
}
END_TEST

/* The same, of heartbeats that speak of just what it has acknowledged since. */
START_TEST(the_answer_to_an_append_of_a_former_term_tells_nothing_of_the_log)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    flow_work(c, leader, 10, 100);
    cluster_run(c, 500);
    struct group_status s = cluster_status(c, leader);
    struct message old = {.kind = MESSAGE_APPEND,
                          .group = CLUSTER_GROUP,
                          .from = leader,
                          .to = slow,
                          .term = s.term - 1,
                          .append = {.prev_index = s.last, .prev_term = s.term - 1}};
    c->nodes[slow].late_ms = 20000;
    for (unsigned i = 0; i < 100; i++) {
        group_receive(c->nodes[slow].group, c->now, &old);
        cluster_drain(c, slow);
        cluster_run(c, 100);
        ck_assert(!group_has_forgotten(c->nodes[leader].group, slow));
    }
    cluster_free(c);
}
END_TEST

/* It stood still. Many rejections from before its last acceptance come at once, and then, while it waits for
 * a snapshot, only such of what it never had. */
START_TEST(a_follower_whose_late_rejections_come_in_a_burst_has_forgotten_nothing)
{
    uint64_t leader;
    uint64_t slow;
    uint64_t match = 0;
    struct cluster *c = flow_cluster(&leader, &slow);
    flow_work(c, leader, 10, 100);
    cluster_run(c, 500);
    struct group *g = c->nodes[leader].group;
    c->nodes[slow].cut = true;
    flow_work(c, leader, 10, 100);
    ck_assert(group_match(g, slow, &match));
    struct message m = {
        .kind = MESSAGE_APPEND_RESULT, .from = slow, .to = leader, .term = cluster_status(c, leader).term};
    for (unsigned i = 0; i < 130; i++) {
        bool is_late = i < 30;
        m.append_result.rejected = is_late ? match : cluster_status(c, leader).last;
        m.append_result.last_index = is_late ? match - 1 : match;
        group_receive(g, c->now, &m);
        cluster_run(c, is_late ? 1 : 100);
        ck_assert(!group_has_forgotten(g, slow));
    }
    cluster_free(c);
}
END_TEST

/* Entries under way when a snapshot was offered arrive before it, and are acknowledged. The leader's log
 * reaches back to them, so it asks for them again while the follower has nothing but a snapshot on its way
 * to the disk. */
START_TEST(a_follower_whose_disk_is_slow_to_install_a_snapshot_has_forgotten_nothing)
{
    uint64_t leader;
    uint64_t slow;
    uint64_t match = 0;
    struct cluster *c = flow_cluster(&leader, &slow);
    c->nodes[slow].late_ms = 4000;
    flow_work(c, leader, 10, 100);
    uint64_t sent = cluster_status(c, leader).last;
    group_hold(c->nodes[leader].group, slow);
    flow_work(c, leader, 10, 100);
    ck_assert(cluster_snapshot(c, leader, cluster_status(c, leader).last - sent + 10));
    while (match < sent) {
        cluster_run(c, 1);
        ck_assert(group_match(c->nodes[leader].group, slow, &match));
    }
    c->nodes[slow].slow = true;
    for (uint64_t end = c->now + 10000; c->now < end;) {
        cluster_run(c, 10);
        ck_assert(!group_has_forgotten(c->nodes[leader].group, slow));
    }
    ck_assert(cluster_status(c, slow).installing);
    ck_assert_uint_eq(cluster_status(c, slow).leader, leader);
    cluster_free(c);
}
END_TEST

START_TEST(an_entry_leaves_at_once_however_long_it_was_quiet_while_a_member_is_away)
{
    uint64_t leader;
    uint64_t away;
    struct cluster *c = flow_cluster(&leader, &away);
    c->nodes[away].cut = true;
    for (uint64_t quiet_ms = 10; quiet_ms < 400; quiet_ms += 7) {
        cluster_run(c, quiet_ms);
        ck_assert_int_eq(cluster_propose(c, leader, "x", 1), DKV_OK);
        cluster_run(c, 20);
        ck_assert_uint_eq(cluster_status(c, leader).commit, cluster_status(c, leader).last);
    }
    cluster_free(c);
}
END_TEST

START_TEST(a_peer_that_takes_no_entries_is_not_flooded_with_them)
{
    uint64_t leader;
    uint64_t slow;
    struct cluster *c = flow_cluster(&leader, &slow);
    c->nodes[slow].crowded = true;
    flow_work(c, leader, 50, 2000);
    uint64_t entries = 200 * 50;
    ck_assert_uint_le(c->nodes[slow].entries_to,
                      15 * entries); /* once a heartbeat, of what there is by then */
    c->nodes[slow].crowded = false;
    cluster_run(c, 1000);
    flow_check_caught_up(c, leader, slow);
    cluster_free(c);
}
END_TEST

/* Between two writes it is told of the commit, which it accepts whatever it lacks. */
START_TEST(a_peer_that_missed_entries_catches_up_while_a_light_load_goes_on)
{
    uint64_t leader;
    uint64_t slow;
    uint64_t match = 0;
    struct cluster *c = flow_cluster(&leader, &slow);
    bool *fault = _i % 2 == 0 ? &c->nodes[slow].crowded : &c->nodes[slow].cut;
    *fault = true;
    flow_work(c, leader, 1, _i < 2 ? 50 : 1000);
    *fault = false;
    flow_work(c, leader, 1, 1000);
    ck_assert(group_match(c->nodes[leader].group, slow, &match));
    ck_assert_uint_ge(match + 1, cluster_status(c, leader).last);
    cluster_free(c);
}
END_TEST

Suite *group_flow_suite(void)
{
    Suite *s = suite_create("group_flow");
    TCase *t = tcase_create("group_flow");
    tcase_set_timeout(t, 30);
    tcase_add_loop_test(t, a_late_peer_is_sent_every_entry_once, 0, 4);
    tcase_add_test(t, a_peer_that_reads_nothing_is_sent_nothing_twice);
    tcase_add_test(t, a_held_peer_gets_heartbeats_and_its_entries_when_it_is_released);
    tcase_add_loop_test(t, the_slowest_is_one_that_answers_and_can_go_on_from_the_log, 0, 2);
    tcase_add_loop_test(t, a_late_peer_that_is_held_hears_heartbeats_at_rest, 0, 5);
    tcase_add_test(t, what_was_held_back_and_is_forgotten_meanwhile_comes_as_a_snapshot);
    tcase_add_test(t, a_silent_peer_whose_next_entry_is_just_forgotten_is_offered_a_snapshot);
    tcase_add_test(t, what_a_broken_connection_lost_is_sent_again);
    tcase_add_test(t, what_is_lost_without_a_word_is_found_missing_and_sent_again);
    tcase_add_loop_test(t, a_peer_that_missed_entries_catches_up_while_a_light_load_goes_on, 0, 4);
    tcase_add_test(t, a_held_peer_says_so_when_what_it_was_sent_is_missing);
    tcase_add_test(t, a_rejection_of_what_is_acknowledged_since_leaves_later_entries_awaited);
    tcase_add_test(t, nothing_of_a_member_is_forgotten_for_others_that_were_heard);
    tcase_add_loop_test(t, a_leader_knows_a_follower_that_lost_what_it_had_acknowledged, 0, 2);
    tcase_add_test(t, a_follower_whose_late_rejections_come_in_a_burst_has_forgotten_nothing);
    tcase_add_test(t, a_follower_that_rejects_appends_of_a_former_term_has_forgotten_nothing);
    tcase_add_test(t, the_answer_to_an_append_of_a_former_term_tells_nothing_of_the_log);
    tcase_add_test(t, a_follower_whose_disk_is_slow_to_install_a_snapshot_has_forgotten_nothing);
    tcase_add_test(t, an_entry_leaves_at_once_however_long_it_was_quiet_while_a_member_is_away);
    tcase_add_test(t, a_peer_that_takes_no_entries_is_not_flooded_with_them);
    suite_add_tcase(s, t);
    return s;
}
