/* test_core.c - every guard of the core: with it the library's bug does not show, without it the bug does.
 *
 * A scenario returns true when the bug shows. Without the guard it runs in a child, because a library built
 * with assertions ends there. Snapshots have a file of their own. */
#include "unit/repl/bench.h"
#include "unit/repl/suites.h"

#include <signal.h>

/* ---- the guards --------------------------------------------------------------------------------------- */

static bool change_behind_others_survives_its_cut(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2V3V", guards_off);
    struct entry entries[] = {command(2), command(2), change(2, "1V2V3V4V")};
    struct entry other = command(3);
    struct message m = append(1, 1, 1, entries, 3);
    m.to = 2;
    receive(&b, 1, 2, m);
    core_stored(b.core, b.now, 4);
    ck_assert_uint_eq(members_now(&b), 4);
    receive(&b, 3, 3, append(3, 2, 1, &other, 1));
    bool bug = members_now(&b) != 3 || core_uncommitted_change(b.core) != 0;
    bench_end(&b);
    return bug;
}

START_TEST(a_change_that_is_cut_is_forgotten_wherever_it_stood_in_its_message) /* G1, B2 */
{
    ck_assert(!change_behind_others_survives_its_cut(0));
    ck_assert(bug_shows(change_behind_others_survives_its_cut, GUARD_SPLIT));
}
END_TEST

static bool second_change_takes_the_first_away(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2V3V", guards_off);
    struct entry first = change(2, "1V2V3V4V");
    struct entry second = change(2, "1V2V3V4V5V");
    struct entry other = command(3);
    receive(&b, 1, 2, append(1, 1, 1, &first, 1));
    core_stored(b.core, b.now, 2);
    receive(&b, 1, 2, append(2, 2, 2, &second, 1));
    core_stored(b.core, b.now, 3);
    ck_assert_uint_eq(members_now(&b), 5);
    receive(&b, 3, 3, append(2, 2, 2, &other, 1));
    bool bug = members_now(&b) != 4;
    bench_end(&b);
    return bug;
}

START_TEST(a_second_change_that_is_cut_leaves_the_first_one_valid) /* G2, B3 */
{
    ck_assert(!second_change_takes_the_first_away(0));
    ck_assert(bug_shows(second_change_takes_the_first_away, GUARD_CONFIRM));
}
END_TEST

START_TEST(a_change_that_takes_the_place_of_another_does_not_confirm_it) /* G2 goes no further */
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2V3V", 0);
    struct entry rivals[] = {change(2, "1V2V3V4s"), change(3, "1V2V3V5s"), command(4)};
    for (size_t i = 0; i < 3; i++) {
        receive(&b, i == 1 ? 3 : 1, rivals[i].term, append(1, 1, 1, &rivals[i], 1));
        core_stored(b.core, b.now, 2);
    }
    ck_assert_uint_eq(members_now(&b), 3);
    bench_end(&b);
}
END_TEST

static bool leader_has_no_entry_of_its_term(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", guards_off);
    lead(&b);
    bool bug = entrylog_at(&b.log, b.log.last)->term != term_now(&b);
    struct members more = bench_members("1V2V3V4s");
    bug = bug || core_change(b.core, b.now, &more) != DKV_LIMIT;
    bench_end(&b);
    return bug;
}

START_TEST(a_new_leader_has_an_entry_of_its_term_and_no_change_before_it_is_committed) /* G3, B8 */
{
    ck_assert(!leader_has_no_entry_of_its_term(0));
    ck_assert(bug_shows(leader_has_no_entry_of_its_term, GUARD_OWN_ENTRY));
}
END_TEST

START_TEST(leaders_at_rest_show_themselves_half_as_often_and_all_at_once)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    lead(&b);
    answer(&b, 2, 0, b.log.last);
    tick_after(&b, HEARTBEAT_MS);
    ck_assert_uint_eq(core_deadline(b.core), b.now + HEARTBEAT_MS); /* the third may lack something */
    answer(&b, 3, 0, b.log.last);
    tick_after(&b, HEARTBEAT_MS + (uint64_t)_i * HEARTBEAT_MS / 4);
    ck_assert_uint_eq(core_deadline(b.core), (b.now / HEARTBEAT_MS + 2) * HEARTBEAT_MS);
    ck_assert_int_eq(submit(&b, 1), DKV_OK);
    tick_after(&b, 2 * HEARTBEAT_MS);
    ck_assert_uint_eq(core_deadline(b.core), b.now + HEARTBEAT_MS);
    bench_end(&b);
}
END_TEST

static bool stale_rejection_starves_a_peer(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", guards_off);
    lead(&b);
    ck_assert_int_eq(submit(&b, 9), DKV_OK);
    uint64_t match = b.log.last;
    answer(&b, 2, 0, match);
    for (int i = 0; i < 3; i++) {
        tick_after(&b, 2 * HEARTBEAT_MS); /* unheard: back to probing */
    }
    answer(&b, 2, match, 5); /* long under way */
    bool bug = true;
    for (int i = 0; i < 5; i++) {
        b.now += HEARTBEAT_MS + 50;
        b.sent_n = 0;
        ck_assert_int_eq(submit(&b, 1), DKV_OK);
        const struct message *m = last_to(&b, 2);
        bug = bug && m->append.n == 0;
        answer(&b, 2, 0, m->append.prev_index + m->append.n);
    }
    bench_end(&b);
    return bug;
}

START_TEST(a_rejection_older_than_an_acknowledgement_changes_nothing) /* G5, B5 */
{
    ck_assert(!stale_rejection_starves_a_peer(0));
    ck_assert(bug_shows(stale_rejection_starves_a_peer, GUARD_STALE_REJECT));
}
END_TEST

/* In its own term each would be dropped: G5 and G16 go no further. */
START_TEST(a_later_term_deposes_the_leader_whatever_is_said_in_it)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    lead(&b);
    ck_assert_int_eq(submit(&b, 9), DKV_OK);
    uint64_t match = b.log.last;
    answer(&b, 2, 0, match);
    const struct message said[] = {
        {.kind = MESSAGE_APPEND_RESULT, .append_result = {.rejected = match}},
        {.kind = MESSAGE_APPEND_RESULT, .append_result = {.last_index = match + 1}},
        append(1, 1, 1, NULL, 0),
    };
    receive(&b, 2, term_now(&b) + 1, said[_i]);
    ck_assert_int_ne(status_of(&b).state, CORE_LEADER);
    bench_end(&b);
}
END_TEST

static bool vote_result_moves_a_follower(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2V3V", guards_off);
    receive(&b, 1, 9, (struct message){.kind = MESSAGE_VOTE_RESULT, .vote_result = {.granted = false}});
    bool bug = term_now(&b) != 1;
    receive(&b, 1, 2, append(1, 1, 1, NULL, 0)); /* now it has a leader, so the union holds a pointer */
    receive(&b, 1, 9, (struct message){.kind = MESSAGE_VOTE_RESULT, .vote_result = {.granted = false}});
    bench_end(&b);
    return bug;
}

START_TEST(a_follower_takes_no_notice_of_vote_results) /* G9, B12 */
{
    ck_assert(!vote_result_moves_a_follower(0));
    ck_assert(bug_shows(vote_result_moves_a_follower, GUARD_VOTE_RESULT));
}
END_TEST

static struct message vote_request(uint64_t candidate, uint64_t last_index, uint64_t last_term, bool pre_vote)
{
    return (struct message){
        .kind = MESSAGE_VOTE,
        .vote = {
            .candidate = candidate, .last_index = last_index, .last_term = last_term, .pre_vote = pre_vote}};
}

/* Two of three are up: 2 in term 5, 1 in term 1 with the longer log, so only 1 can win. */
static bool denial_hides_the_term(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 2, 5, "1V2V3V", guards_off);
    receive(&b, 1, 2, vote_request(1, 10, 1, true));
    struct message denied = *last_to(&b, 1);
    ck_assert(!denied.vote_result.granted);
    bench_end(&b);

    struct bench c;
    bench_start(&c, 1, 1, "1V2V3V", guards_off);
    c.now = core_deadline(c.core);
    core_tick(c.core, c.now);
    receive(&c, 2, denied.term, denied);
    bool bug = term_now(&c) != 5;
    bench_end(&c);
    return bug;
}

START_TEST(a_denied_pre_vote_tells_the_candidate_the_higher_term) /* G13, B6 */
{
    ck_assert(!denial_hides_the_term(0));
    ck_assert(bug_shows(denial_hides_the_term, GUARD_DENIED_TERM));
}
END_TEST

static bool standby_does_not_vote(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2s3V", guards_off);
    receive(&b, 1, 2, vote_request(1, 10, 1, false));
    bool bug = !last_to(&b, 1)->vote_result.granted || b.vote != 1 || b.term != 2;
    struct members m;
    core_members(b.core, &m);
    ck_assert_uint_eq(m.n, 3); /* its configuration is what it was */
    ck_assert_int_eq(m.at[1].role, MEMBER_STANDBY);
    bench_end(&b);
    return bug;
}

START_TEST(a_standby_votes_when_it_is_asked) /* G14, B7 */
{
    ck_assert(!standby_does_not_vote(0));
    ck_assert(bug_shows(standby_does_not_vote, GUARD_NON_VOTER));
}
END_TEST

static bool standby_keeps_a_dead_leader(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2s3V", guards_off);
    b.now += ELECTION_MS; /* the time counts from when it was heard, not from the start */
    receive(&b, 3, 2, append(1, 1, 1, NULL, 0));
    b.now += ELECTION_MS - 1;
    b.sent_n = 0;
    receive(&b, 1, 3, vote_request(1, 10, 2, false));
    bool too_soon = last_to(&b, 1)->vote_result.granted; /* the leader may well be alive */
    b.now += 1;
    receive(&b, 1, 3, vote_request(1, 10, 2, false));
    bool bug = too_soon || !last_to(&b, 1)->vote_result.granted;
    bench_end(&b);
    return bug;
}

START_TEST(a_standby_forgets_a_leader_it_has_not_heard_of) /* G14, B7 */
{
    ck_assert(!standby_keeps_a_dead_leader(0));
    ck_assert(bug_shows(standby_keeps_a_dead_leader, GUARD_NON_VOTER));
}
END_TEST

static bool storing_follower_names_a_silent_leader(uint32_t guards_off)
{
    struct bench b;
    struct entry never_stored = command(2);
    bench_start(&b, 2, 1, "1V2V3V", guards_off);
    receive(&b, 3, 2, append(1, 1, 1, &never_stored, 1));
    tick_after(&b, 2 * ELECTION_MS - 1);
    struct core_status status = status_of(&b);
    ck_assert_uint_eq(status.leader, 3);
    tick_after(&b, 1);
    status = status_of(&b);
    bench_end(&b);
    return status.leader != 0;
}

START_TEST(a_follower_that_still_stores_does_not_name_a_silent_leader) /* B26 */
{
    ck_assert(!storing_follower_names_a_silent_leader(0));
    ck_assert(bug_shows(storing_follower_names_a_silent_leader, GUARD_LONG_SILENT));
}
END_TEST

static bool stale_append_is_acknowledged(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2V3V", guards_off);
    receive(&b, 3, 5, append(1, 1, 1, NULL, 0));
    struct {
        uint64_t index, term;
    } prev[] = {{0, 0}, {1, 1}};
    bool bug = false;
    for (size_t i = 0; i < 2; i++) {
        receive(&b, 1, 3, append(prev[i].index, prev[i].term, 1, NULL, 0));
        const struct message *m = last_to(&b, 1);
        ck_assert_int_eq(m->kind, MESSAGE_APPEND_RESULT);
        ck_assert_uint_eq(m->term, 5); /* so that the old leader steps down */
        bug = bug || m->append_result.rejected == 0;
    }
    bench_end(&b);
    return bug;
}

START_TEST(an_append_of_an_old_term_is_never_acknowledged) /* G16, B0 */
{
    ck_assert(!stale_append_is_acknowledged(0));
    ck_assert(bug_shows(stale_append_is_acknowledged, GUARD_STALE_TERM));
}
END_TEST

START_TEST(a_leader_does_not_go_back_for_the_answer_to_its_former_term) /* G16 */
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    lead(&b);
    answer(&b, 2, 0, b.log.last);
    ck_assert_int_eq(submit(&b, 5), DKV_OK);
    b.sent_n = 0;
    answer(&b, 2, MESSAGE_OLD_TERM, 0);
    ck_assert_uint_eq(b.sent_n, 0);
    bench_end(&b);
}
END_TEST

static bool phantom_commits(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", guards_off);
    lead(&b);
    ck_assert_int_eq(submit(&b, 5), DKV_OK);
    core_stored(b.core, b.now, b.log.last);
    answer(&b, 2, 0, b.log.last + 1000); /* what a stale answer of the library can say */
    bool bug = core_commit(b.core) != 1;
    bench_end(&b);
    return bug;
}

START_TEST(nothing_commits_on_the_word_of_a_phantom) /* G16, B0 end to end */
{
    ck_assert(!phantom_commits(0));
    ck_assert(bug_shows(phantom_commits, GUARD_STALE_TERM));
}
END_TEST

static bool sole_voter_leads_its_old_term(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 7, "1V2s", guards_off);
    bool bug = term_now(&b) != 8 || b.term != 8 || b.vote != 1;
    bench_end(&b);
    return bug;
}

START_TEST(a_sole_voter_starts_in_a_new_term) /* checklist 17, B1 */
{
    ck_assert(!sole_voter_leads_its_old_term(0));
    ck_assert(bug_shows(sole_voter_leads_its_old_term, GUARD_SOLE_VOTER));
}
END_TEST

static void commit_all(struct bench *b)
{
    core_stored(b->core, b->now, b->log.last);
    answer(b, 2, 0, b->log.last);
}

static bool timer_spins(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", guards_off);
    lead(&b);
    commit_all(&b);
    struct members fewer = bench_members("1V2V3x");
    ck_assert_int_eq(core_change(b.core, b.now, &fewer), DKV_OK);
    commit_all(&b);
    ck_assert_uint_eq(core_uncommitted_change(b.core), 0);
    bool bug = false;
    for (int i = 0; i < 5; i++) {
        tick_after(&b, HEARTBEAT_MS + 50);
        answer(&b, 2, 0, b.log.last);
        bug = bug || core_deadline(b.core) <= b.now;
    }
    bench_end(&b);
    return bug;
}

START_TEST(the_timer_never_spins) /* checklist 18, B10 */
{
    ck_assert(!timer_spins(0));
    ck_assert(bug_shows(timer_spins, GUARD_TIMER));
}
END_TEST

static bool early_ticks_drop_the_pipeline(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", guards_off);
    lead(&b);
    commit_all(&b);
    answer(&b, 3, 0, b.log.last);
    tick_after(&b, 10); /* as a careless owner's periodic tick would */
    tick_after(&b, 10);
    b.sent_n = 0;
    ck_assert_int_eq(submit(&b, 1), DKV_OK);
    bool bug = b.sent_n != 2;
    bench_end(&b);
    return bug;
}

START_TEST(a_tick_before_the_deadline_does_nothing) /* checklist 18, B14 */
{
    ck_assert(!early_ticks_drop_the_pipeline(0));
}
END_TEST

static bool commit_goes_back(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2V3V", guards_off);
    struct entry entries[] = {command(2), command(2), command(2), command(2)};
    receive(&b, 1, 2, append(1, 1, 5, entries, 4));
    ck_assert_uint_eq(core_commit(b.core), 5);
    receive(&b, 1, 2, append(1, 1, 9, entries, 1)); /* overtaken, but made later */
    bool bug = core_commit(b.core) != 5;
    bench_end(&b);
    return bug;
}

START_TEST(the_commit_index_never_goes_back) /* checklist 6, B9 */
{
    ck_assert(!commit_goes_back(0));
    ck_assert(bug_shows(commit_goes_back, GUARD_COMMIT));
}
END_TEST

static bool conflict_takes_a_round_trip_per_entry(uint32_t guards_off)
{
    struct bench b;
    struct entry entries[100];
    for (size_t i = 0; i < 100; i++) {
        entries[i] = command(i < 50 ? 2 : 3);
    }
    bench_start(&b, 2, 1, "1V2V3V", guards_off);
    receive(&b, 1, 3, append(1, 1, 1, entries, 100));
    receive(&b, 3, 4, append(101, 4, 1, NULL, 0));
    const struct message *m = last_to(&b, 3);
    ck_assert_uint_eq(m->append_result.rejected, 101);
    bool bug = m->append_result.last_index != 51; /* where term 2 ends */
    receive(&b, 3, 4, append(51, 1, 1, NULL, 0));
    bug = bug || last_to(&b, 3)->append_result.last_index != 1;
    receive(&b, 3, 4, append(20, 2, 20, NULL, 0));
    receive(&b, 3, 4, append(51, 4, 20, NULL, 0));
    bug = bug || last_to(&b, 3)->append_result.last_index != 20; /* never below the commit index */
    bench_end(&b);
    return bug;
}

START_TEST(a_rejection_names_where_the_conflicting_term_begins) /* B17 */
{
    ck_assert(!conflict_takes_a_round_trip_per_entry(0));
    ck_assert(bug_shows(conflict_takes_a_round_trip_per_entry, GUARD_HINT));
}
END_TEST

/* ---- beyond the guards -------------------------------------------------------------------------------- */

START_TEST(a_leader_that_contradicts_what_is_committed_stops_the_replica)
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2V3V", 0);
    struct entry entries[] = {command(2), command(2)};
    struct entry other = command(3);
    receive(&b, 1, 2, append(1, 1, 3, entries, 2));
    ck_assert_uint_eq(core_commit(b.core), 3);
    receive(&b, 3, 3, append(2, 2, 3, &other, 1)); /* another entry 3: aborts */
}
END_TEST

/* The library itself does not know what was committed before the restart. */
START_TEST(a_heartbeat_against_what_was_committed_before_a_restart_stops_it)
{
    struct bench b;
    struct entry entries[] = {change(1, "1V2V3V"), command(2), command(2)};
    struct core_saved saved = {.term = 2, .commit = 3, .first = 1, .entries = entries, .n = 3};
    bench_restart(&b, 2, &saved, 0);
    receive(&b, 3, 3, append(3, 3, 3, NULL, 0)); /* aborts */
}
END_TEST

START_TEST(what_no_correct_replica_sends_is_dropped_and_counted)
{
    static const uint8_t junk[] = {9, 9};
    struct entry falling[] = {command(2), command(1)};
    struct entry ahead = command(9);
    struct entry unreadable = {.term = 2, .type = ENTRY_CHANGE, .data = {junk, sizeof(junk)}};
    struct message vote_of_other = vote_request(3, 10, 2, false);
    struct message cases[] = {
        {.group = 2, .from = 1, .to = 2, .term = 2, .kind = MESSAGE_VOTE, .vote = {.candidate = 1}},
        {.group = 1, .from = 1, .to = 3, .term = 2, .kind = MESSAGE_VOTE, .vote = {.candidate = 1}},
        {.group = 1, .from = 2, .to = 2, .term = 2, .kind = MESSAGE_VOTE, .vote = {.candidate = 2}},
        {.group = 1, .from = 0, .to = 2, .term = 2, .kind = MESSAGE_VOTE, .vote = {.candidate = 0}},
        {.group = 1, .from = 1, .to = 2, .term = 0, .kind = MESSAGE_VOTE, .vote = {.candidate = 1}},
        {.group = 1, .from = 9, .to = 2, .term = 2, .kind = MESSAGE_APPEND_RESULT},
        {.group = 1, .from = 9, .to = 2, .term = 2, .kind = MESSAGE_VOTE_RESULT},
        {.group = 1, .from = 1, .to = 2, .term = UINT64_MAX, .kind = MESSAGE_VOTE, .vote = {.candidate = 1}},
        {.group = 1, .from = 3, .to = 2, .term = (1ull << 32) + 2, .kind = MESSAGE_APPEND_RESULT},
        append(1, 1, 1, falling, 2),
        append(1, 1, 1, &ahead, 1),
        append(1, 1, 1, &unreadable, 1),
        append(1, 5, 1, NULL, 0),
        append(0, 5, 1, NULL, 0),
        append(5, 0, 1, NULL, 0),
        vote_of_other,
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct bench b;
        bench_start(&b, 2, 1, "1V2V3V", 0);
        struct message m = cases[i];
        if (m.group == 0) {
            m.group = 1;
            m.from = 1;
            m.to = 2;
            m.term = 2;
        }
        core_receive(b.core, b.now, &m);
        struct core_status status = status_of(&b);
        ck_assert_msg(status.dropped == 1 && status.term == 1 && b.log.last == 1 && b.sent_n == 0, "case %zu",
                      i);
        bench_end(&b);
    }
}
END_TEST

START_TEST(a_second_leader_of_the_same_term_is_not_believed)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    lead(&b);
    receive(&b, 2, term_now(&b), append(1, 1, 1, NULL, 0));
    struct core_status status = status_of(&b);
    ck_assert_int_eq(status.state, CORE_LEADER);
    ck_assert_uint_eq(status.dropped, 1);
    bench_end(&b);
}
END_TEST

START_TEST(a_change_known_committed_is_confirmed_at_start_and_another_is_not)
{
    for (uint64_t commit = 2; commit <= 3; commit++) {
        struct bench b;
        struct entry entries[] = {change(1, "1V2V3V"), command(1), change(1, "1V2V3V4s")};
        struct core_saved saved = {.term = 1, .commit = commit, .first = 1, .entries = entries, .n = 3};
        bench_restart(&b, 1, &saved, 0);
        ck_assert_uint_eq(core_commit(b.core), commit);
        ck_assert_uint_eq(core_uncommitted_change(b.core), commit == 3 ? 0 : 3);
        ck_assert_uint_eq(members_now(&b), 4); /* in use either way */
        bench_end(&b);
    }
}
END_TEST

START_TEST(an_append_that_does_not_fit_is_rejected_once_although_it_is_split)
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2V3V", 0);
    struct entry entries[] = {command(2), change(2, "1V2V3V4s"), command(2)};
    receive(&b, 1, 2, append(5, 2, 1, entries, 3));
    ck_assert_uint_eq(b.sent_n, 1);
    ck_assert_uint_eq(last_to(&b, 1)->append_result.rejected, 5);
    ck_assert_uint_eq(last_to(&b, 1)->append_result.last_index, 1);
    ck_assert_uint_eq(b.log.last, 1);
    bench_end(&b);
}
END_TEST

START_TEST(changes_go_one_at_a_time_and_never_back_to_one_voter)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V", 0);
    lead(&b);
    commit_all(&b);
    struct members two_at_once = bench_members("1V2V3s4s");
    struct members one_voter = bench_members("1V2s");
    struct members same = bench_members("1V2V");
    struct members standby = bench_members("1V2V3s");
    struct members voter = bench_members("1V2V3V");
    ck_assert_int_eq(core_change(b.core, b.now, &two_at_once), DKV_BAD_REQUEST);
    ck_assert_int_eq(core_change(b.core, b.now, &one_voter), DKV_BAD_REQUEST);
    ck_assert_int_eq(core_change(b.core, b.now, &same), DKV_BAD_REQUEST);
    ck_assert_int_eq(core_change(b.core, b.now, &standby), DKV_OK);
    ck_assert_int_eq(core_change(b.core, b.now, &voter), DKV_LIMIT);
    commit_all(&b);
    ck_assert_int_eq(core_change(b.core, b.now, &voter), DKV_OK);
    commit_all(&b);
    ck_assert_uint_eq(core_uncommitted_change(b.core), 0);
    ck_assert_uint_eq(members_now(&b), 3);
    bench_end(&b);
}
END_TEST

START_TEST(one_voter_alone_grows_by_way_of_a_standby)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V", 0);
    core_stored(b.core, b.now, b.log.last);
    struct members no_voter = bench_members("1s");
    struct members no_id = bench_members("1V0s");
    struct members standby = bench_members("1V2s");
    ck_assert_int_eq(core_change(b.core, b.now, &no_voter), DKV_BAD_REQUEST);
    ck_assert_int_eq(core_change(b.core, b.now, &no_id), DKV_BAD_REQUEST);
    ck_assert_int_eq(core_change(b.core, b.now, &standby), DKV_OK);
    core_stored(b.core, b.now, b.log.last);
    ck_assert_uint_eq(core_commit(b.core), b.log.last);
    ck_assert_uint_eq(core_uncommitted_change(b.core), 0);
    bench_end(&b);
}
END_TEST

static TCase *guards_case(void)
{
    TCase *t = tcase_create("guards");
    tcase_add_loop_test(t, leaders_at_rest_show_themselves_half_as_often_and_all_at_once, 0, 4);
    tcase_add_test(t, a_change_that_is_cut_is_forgotten_wherever_it_stood_in_its_message);
    tcase_add_test(t, a_second_change_that_is_cut_leaves_the_first_one_valid);
    tcase_add_test(t, a_change_that_takes_the_place_of_another_does_not_confirm_it);
    tcase_add_test(t, a_new_leader_has_an_entry_of_its_term_and_no_change_before_it_is_committed);
    tcase_add_test(t, a_rejection_older_than_an_acknowledgement_changes_nothing);
    tcase_add_loop_test(t, a_later_term_deposes_the_leader_whatever_is_said_in_it, 0, 3);
    tcase_add_test(t, a_follower_takes_no_notice_of_vote_results);
    tcase_add_test(t, a_denied_pre_vote_tells_the_candidate_the_higher_term);
    tcase_add_test(t, a_standby_votes_when_it_is_asked);
    tcase_add_test(t, a_standby_forgets_a_leader_it_has_not_heard_of);
    tcase_add_test(t, a_follower_that_still_stores_does_not_name_a_silent_leader);
    tcase_add_test(t, an_append_of_an_old_term_is_never_acknowledged);
    tcase_add_test(t, a_leader_does_not_go_back_for_the_answer_to_its_former_term);
    tcase_add_test(t, nothing_commits_on_the_word_of_a_phantom);
    tcase_add_test(t, a_sole_voter_starts_in_a_new_term);
    tcase_add_test(t, the_timer_never_spins);
    tcase_add_test(t, a_tick_before_the_deadline_does_nothing);
    tcase_add_test(t, the_commit_index_never_goes_back);
    tcase_add_test(t, a_rejection_names_where_the_conflicting_term_begins);
    return t;
}

/* Told to stand, without success: what does it ask for in the election after that? */
static bool candidate_goes_on_deposing(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", guards_off);
    receive(&b, 2, 1, append(1, 1, 1, NULL, 0));
    receive(&b, 2, 1, (struct message){.kind = MESSAGE_TIMEOUT_NOW, .timeout_now = {1, 1}});
    ck_assert(last_to(&b, 3)->vote.disrupt);
    ck_assert(!last_to(&b, 3)->vote.pre_vote);
    uint64_t term = term_now(&b);
    b.sent_n = 0;
    tick_after(&b, 2 * ELECTION_MS);
    ck_assert_int_eq(last_to(&b, 3)->kind, MESSAGE_VOTE);
    bool bug = last_to(&b, 3)->vote.disrupt || !last_to(&b, 3)->vote.pre_vote || term_now(&b) != term;
    bench_end(&b);
    return bug;
}

START_TEST(a_candidate_that_has_lost_asks_for_pre_votes_again) /* B21 */
{
    ck_assert(!candidate_goes_on_deposing(0));
    ck_assert(bug_shows(candidate_goes_on_deposing, GUARD_PRE_VOTE));
}
END_TEST

/* A transfer begins while entries are on their way: when is the heir told to stand? */
static bool heir_is_told_too_soon(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", guards_off);
    lead(&b);
    commit_all(&b);
    uint64_t last = b.log.last + 2;
    ck_assert_int_eq(submit(&b, 2), DKV_OK);
    core_stored(b.core, b.now, last);
    b.sent_n = 0;
    ck_assert_int_eq(core_transfer(b.core, b.now, 2), DKV_OK);
    ck_assert_uint_eq(b.sent_n, 0); /* it is behind, as the library sees, too */
    answer(&b, 2, 0, last - 1);
    bool bug = false;
    for (size_t i = 0; i < b.sent_n; i++) {
        bug = bug || b.sent[i].kind == MESSAGE_TIMEOUT_NOW;
    }
    answer(&b, 2, 0, last);
    if (!bug) {
        ck_assert_int_eq(last_to(&b, 2)->kind, MESSAGE_TIMEOUT_NOW);
        ck_assert_uint_eq(last_to(&b, 2)->timeout_now.last_index, last);
    }
    bench_end(&b);
    return bug;
}

START_TEST(the_heir_is_told_to_stand_when_it_has_the_whole_log) /* B22 */
{
    ck_assert(!heir_is_told_too_soon(0));
    ck_assert(bug_shows(heir_is_told_too_soon, GUARD_CAUGHT_UP));
}
END_TEST

START_TEST(the_heir_that_nobody_named_is_the_voter_with_most_of_the_log)
{
    uint64_t ahead = 2 + (uint64_t)_i;
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    lead(&b);
    ck_assert_int_eq(submit(&b, 2), DKV_OK);
    core_stored(b.core, b.now, b.log.last);
    answer(&b, ahead, 0, b.log.last);
    answer(&b, 5 - ahead, 0, b.log.last - 1);
    ck_assert_int_eq(core_transfer(b.core, b.now, 0), DKV_OK);
    ck_assert_int_eq(last_to(&b, ahead)->kind, MESSAGE_TIMEOUT_NOW);
    bench_end(&b);
}
END_TEST

/* The heir was started again, and TIMEOUT_NOW is the first that it hears of its leader. */
static bool restarted_heir_does_not_stand(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 2, 1, "1V2V3V", guards_off);
    receive(&b, 1, 1,
            (struct message){.kind = MESSAGE_TIMEOUT_NOW,
                             .timeout_now = {.last_index = b.log.last, .last_term = 1}});
    bool bug = term_now(&b) == 1;
    bench_end(&b);
    return bug;
}

START_TEST(an_heir_that_knows_no_leader_stands) /* B24 */
{
    ck_assert(!restarted_heir_does_not_stand(0));
    ck_assert(bug_shows(restarted_heir_does_not_stand, GUARD_NEW_HEIR));
}
END_TEST

Suite *core_suite(void)
{
    Suite *s = suite_create("core");
    TCase *t = tcase_create("core");
    tcase_add_test_raise_signal(t, a_leader_that_contradicts_what_is_committed_stops_the_replica, SIGABRT);
    tcase_add_test_raise_signal(t, a_heartbeat_against_what_was_committed_before_a_restart_stops_it, SIGABRT);
    tcase_add_test(t, a_candidate_that_has_lost_asks_for_pre_votes_again);
    tcase_add_test(t, the_heir_is_told_to_stand_when_it_has_the_whole_log);
    tcase_add_loop_test(t, the_heir_that_nobody_named_is_the_voter_with_most_of_the_log, 0, 2);
    tcase_add_test(t, an_heir_that_knows_no_leader_stands);
    tcase_add_test(t, what_no_correct_replica_sends_is_dropped_and_counted);
    tcase_add_test(t, a_second_leader_of_the_same_term_is_not_believed);
    tcase_add_test(t, a_change_known_committed_is_confirmed_at_start_and_another_is_not);
    tcase_add_test(t, an_append_that_does_not_fit_is_rejected_once_although_it_is_split);
    tcase_add_test(t, changes_go_one_at_a_time_and_never_back_to_one_voter);
    tcase_add_test(t, one_voter_alone_grows_by_way_of_a_standby);
    suite_add_tcase(s, t);
    suite_add_tcase(s, guards_case());
    return s;
}
