/* test_core_early.c - G17: what a voter does when it is told that its leader is dead, and what each part of
 * it is for. Replica 1 of three, or as said; its leader is 2, in term 1. */
#include "repl/core_internal.h"
#include "unit/repl/bench.h"
#include "unit/repl/suites.h"

#define RANK_MS   15u
#define JITTER_MS 5u
#define PAUSE_MS  20u

static const struct message pre_vote_granted = {.kind = MESSAGE_VOTE_RESULT,
                                                .vote_result = {.granted = true, .pre_vote = true}};

static void follow(struct bench *b, const char *members, uint32_t guards_off)
{
    bench_start(b, 1, 1, members, guards_off);
    receive(b, 2, 1, append(1, 1, 1, NULL, 0));
    b->sent_n = 0;
}

static uint64_t leader_now(const struct bench *b)
{
    return status_of(b).leader;
}

static void tick_at_deadline(struct bench *b)
{
    b->sent_n = 0;
    b->now = core_deadline(b->core);
    core_tick(b->core, b->now);
}

/* Messages of others than replica 2, which receive() would take for those of another bench. */
static void hear(struct bench *b, uint64_t from, uint64_t term, struct message m)
{
    m.group = 1;
    m.from = from;
    m.to = 1;
    m.term = term;
    core_receive(b->core, b->now, &m);
}

static void hear_3(struct bench *b, struct message m)
{
    hear(b, 3, 2, m);
}

/* It asks for a pre-vote. */
static void ask_for_3(struct bench *b)
{
    hear_3(b, (struct message){.kind = MESSAGE_VOTE,
                               .vote = {.candidate = 3, .last_index = 1, .last_term = 1, .pre_vote = true}});
}

/* Without G17 nothing is sent for an election timeout. */
static bool voter_waits_for_its_timeout(uint32_t guards_off)
{
    struct bench b;
    follow(&b, "1V2V3V", guards_off);
    core_leader_died(b.core, b.now, 2);
    tick_after(&b, RANK_MS + JITTER_MS);
    bool bug = b.sent_n == 0;
    ck_assert(bug || (last_to(&b, 3)->kind == MESSAGE_VOTE && last_to(&b, 3)->vote.pre_vote));
    ck_assert_uint_eq(term_now(&b), 1);
    bench_end(&b);
    return bug;
}

START_TEST(a_voter_that_knows_its_leader_dead_asks_for_pre_votes_at_once)
{
    ck_assert(!voter_waits_for_its_timeout(0));
    ck_assert(bug_shows(voter_waits_for_its_timeout, GUARD_EARLY));
}
END_TEST

/* ---- what the library does with less ------------------------------------------------------------------ */

static void step_timeout(struct bench *b)
{
    struct raft_event event = {.type = RAFT_TIMEOUT};
    core_clock(b->core, b->now);
    core_step(b->core, &event, NULL, NULL);
}

static void run_out(struct bench *b)
{
    b->core->raft.election_timer_start -= raft_timeout(&b->core->raft) - b->now;
}

START_TEST(without_its_leader_but_with_its_timer_the_library_sends_nothing)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    core_forget_leader(b.core);
    b.now += RANK_MS;
    step_timeout(&b);
    ck_assert_uint_eq(b.sent_n, 0);
    run_out(&b);
    step_timeout(&b);
    ck_assert_int_eq(last_to(&b, 3)->kind, MESSAGE_VOTE);
    bench_end(&b);
}
END_TEST

START_TEST(with_an_entry_that_is_not_stored_the_library_waits_for_a_whole_timeout)
{
    struct bench b;
    struct entry entry = command(1);
    follow(&b, "1V2V3V", 0);
    receive(&b, 2, 1, append(1, 1, 1, &entry, 1));
    b.sent_n = 0;
    core_forget_leader(b.core);
    b.now += RANK_MS;
    run_out(&b);
    step_timeout(&b);
    ck_assert_uint_eq(b.sent_n, 0);
    ck_assert_uint_ge(raft_timeout(&b.core->raft), b.now + ELECTION_MS);
    bench_end(&b);
}
END_TEST

/* ---- what the guard does ------------------------------------------------------------------------------ */

static const struct {
    const char *members;
    uint64_t rank; /* of replica 1 of group 1, without 2 */
} ranks[] = {
    {"1V2V3V", 1}, {"3V2V1V", 0}, {"2V3V1V", 0}, {"3V1V2V4V5V", 2}, {"3V4V5V1V2V", 0}, {"3s4s5V1V2V", 0},
};

START_TEST(each_voter_has_a_time_of_its_own)
{
    struct bench b;
    follow(&b, ranks[_i].members, 0);
    core_leader_died(b.core, b.now, 2);
    ck_assert_uint_eq(leader_now(&b), 0);
    ck_assert_uint_ge(core_deadline(b.core), b.now + ranks[_i].rank * RANK_MS);
    ck_assert_uint_le(core_deadline(b.core), b.now + ranks[_i].rank * RANK_MS + JITTER_MS);
    bench_end(&b);
}
END_TEST

START_TEST(with_entries_that_are_not_stored_it_waits_for_these)
{
    struct bench b;
    struct entry entry = command(1);
    follow(&b, "1V2V3V", 0);
    receive(&b, 2, 1, append(1, 1, 1, &entry, 1));
    core_leader_died(b.core, b.now, 2);
    uint64_t at = b.now + RANK_MS + JITTER_MS;
    ck_assert_uint_gt(core_deadline(b.core),
                      at); /* stepped now, the library would wait for a whole timeout */
    b.now = at + 100;
    core_tick(b.core, b.now);
    ck_assert_uint_eq(b.sent_n, 0);
    core_stored(b.core, b.now, 2);
    ck_assert_uint_le(core_deadline(b.core), b.now);
    core_tick(b.core, b.now);
    ck_assert_int_eq(last_to(&b, 3)->kind, MESSAGE_VOTE);
    ck_assert_uint_eq(last_to(&b, 3)->vote.last_index, 2);
    bench_end(&b);
}
END_TEST

START_TEST(who_holds_the_leader_denies_and_who_knows_it_dead_grants)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    ask_for_3(&b);
    ck_assert(!last_to(&b, 3)->vote_result.granted);
    core_leader_died(b.core, b.now, 2);
    ask_for_3(&b);
    ck_assert(last_to(&b, 3)->vote_result.granted);
    bench_end(&b);
}
END_TEST

START_TEST(whoever_votes_for_another_gives_that_election_time)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    core_leader_died(b.core, b.now, 2);
    b.now += RANK_MS - 1;
    ask_for_3(&b);
    ck_assert_uint_ge(core_deadline(b.core), b.now + PAUSE_MS);
    ck_assert_uint_le(core_deadline(b.core), b.now + 2ull * PAUSE_MS);
    bench_end(&b);
}
END_TEST

START_TEST(it_stands_again_and_in_any_case_when_its_timer_would_have_run_out)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    uint64_t timeout = core_deadline(b.core);
    core_leader_died(b.core, b.now, 2);
    uint64_t pause = PAUSE_MS;
    unsigned attempts = 0;
    while (core_deadline(b.core) < timeout) {
        uint64_t before = b.now;
        tick_at_deadline(&b);
        ck_assert(last_to(&b, 3)->vote.pre_vote);
        ck_assert(attempts == 0 || b.now >= before + pause);
        ck_assert(attempts == 0 || b.now <= before + 2 * pause);
        pause *= attempts == 0 ? 1 : 2;
        attempts++;
    }
    ck_assert_uint_ge(attempts, 3);
    ck_assert_uint_eq(core_deadline(b.core), timeout); /* no later than without the evidence */
    tick_at_deadline(&b);
    ck_assert(last_to(&b, 3)->vote.pre_vote);
    ck_assert_uint_eq(term_now(&b), 1);
    bench_end(&b);
}
END_TEST

START_TEST(with_a_long_timeout_a_voter_that_comes_back_is_still_asked_soon)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    raft_set_election_timeout(&b.core->raft, 30 * ELECTION_MS);
    tick_at_deadline(&b);
    for (uint64_t end = b.now + 20ull * ELECTION_MS; b.now < end;) {
        ck_assert_uint_le(core_deadline(b.core), b.now + 64ull * PAUSE_MS);
        tick_at_deadline(&b);
        ck_assert(last_to(&b, 3)->vote.pre_vote);
    }
    bench_end(&b);
}
END_TEST

/* Where this replica stands in the configuration decides when. */
START_TEST(voters_that_begin_together_wait_for_no_timeout)
{
    static const struct {
        const char *members;
        uint64_t rank;
    } places[] = {{"1V2V3V", 0}, {"2V1V3V", 1}, {"3V2V1V", 2}};
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        struct bench b;
        bench_start(&b, 1, 1, places[i].members, 0);
        uint64_t at = b.now + 3ull * HEARTBEAT_MS + places[i].rank * RANK_MS;
        ck_assert_uint_ge(core_deadline(b.core), at);
        ck_assert_uint_le(core_deadline(b.core), at + JITTER_MS);
        tick_at_deadline(&b);
        ck_assert(last_to(&b, 3 - (i == 2))->vote.pre_vote);
        bench_end(&b);
    }
}
END_TEST

/* It hears from nobody, and then somebody hears it. */
START_TEST(a_leader_that_stepped_down_stands_soon_and_is_believed)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    lead(&b);
    core_stored(b.core, b.now, 2); /* its first entry */
    while (leader_now(&b) == 1) {
        tick_at_deadline(&b);
    }
    ck_assert_uint_le(core_deadline(b.core), b.now + 2ull * PAUSE_MS);
    tick_at_deadline(&b);
    ck_assert(last_to(&b, 3)->vote.pre_vote);
    bench_end(&b);
    follow(&b, "1V2V3V", 0); /* the other side */
    receive(&b, 2, 2,
            (struct message){.kind = MESSAGE_VOTE,
                             .vote = {.candidate = 2, .last_index = 1, .last_term = 1, .pre_vote = true}});
    ck_assert(last_to(&b, 2)->vote_result.granted);
    bench_end(&b);
}
END_TEST

/* It has won term 2, and 3 stands in the next with a log of that length. */
static void lead_until_deposed(struct bench *b, uint64_t last)
{
    bench_start(b, 1, 1, "1V2V3V", 0);
    lead(b);
    core_stored(b->core, b->now, 2); /* its first entry */
    hear(b, 3, 3, (struct message){.kind = MESSAGE_APPEND_RESULT, .append_result = {1, 1}});
    hear(b, 3, 3,
         (struct message){.kind = MESSAGE_VOTE,
                          .vote = {.candidate = 3, .last_index = last, .last_term = last}});
}

START_TEST(a_leader_deposed_by_a_late_rival_stands_soon)
{
    struct bench b;
    lead_until_deposed(&b, 1);
    ck_assert(!last_to(&b, 3)->vote_result.granted);
    ck_assert_uint_le(core_deadline(b.core), b.now + 2ull * PAUSE_MS);
    tick_at_deadline(&b);
    ck_assert_int_eq(last_to(&b, 2)->kind, MESSAGE_VOTE);
    ck_assert(last_to(&b, 2)->vote.pre_vote);
    bench_end(&b);
}
END_TEST

START_TEST(a_deposed_leader_that_has_voted_for_its_rival_or_followed_it_is_in_no_haste)
{
    const bool has_followed = _i == 1;
    struct bench b;
    lead_until_deposed(&b, has_followed ? 1 : 2);
    if (has_followed) { /* which leads no more now, and asks for the next term */
        hear(&b, 3, 3, append(1, 1, 1, NULL, 0));
        hear(&b, 3, 4,
             (struct message){.kind = MESSAGE_VOTE,
                              .vote = {.candidate = 3, .last_index = 2, .last_term = 3, .pre_vote = true}});
    }
    ck_assert(last_to(&b, 3)->vote_result.granted);
    ck_assert_uint_ge(core_deadline(b.core), b.now + ELECTION_MS);
    bench_end(&b);
}
END_TEST

START_TEST(who_begins_and_hears_of_a_leader_follows_it)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    ck_assert_uint_ge(core_deadline(b.core), b.now + ELECTION_MS);
    bench_end(&b);
}
END_TEST

/* Replica 3 still waits for the leader, and denies; then it does not any more. */
static bool pre_votes_are_not_repeated(uint32_t guards_off)
{
    struct bench b;
    follow(&b, "1V2V3V", guards_off);
    tick_at_deadline(&b);
    ck_assert(last_to(&b, 3)->vote.pre_vote);
    bool bug = core_deadline(b.core) >= b.now + ELECTION_MS;
    ck_assert(bug || core_deadline(b.core) <= b.now + 2ull * PAUSE_MS);
    tick_at_deadline(&b);
    ck_assert(last_to(&b, 3)->vote.pre_vote);
    bench_end(&b);
    return bug;
}

START_TEST(who_stands_in_vain_when_its_timer_ran_out_stands_again_soon)
{
    ck_assert(!pre_votes_are_not_repeated(0));
    ck_assert(bug_shows(pre_votes_are_not_repeated, GUARD_EARLY));
}
END_TEST

/* It may be waiting for a disk. */
START_TEST(votes_that_nobody_denies_have_the_whole_timeout)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    tick_at_deadline(&b);
    uint64_t since = b.now;
    hear_3(&b, pre_vote_granted);
    while (b.now < since + ELECTION_MS) {
        ck_assert_uint_eq(term_now(&b), 2);
        tick_at_deadline(&b);
        ck_assert(b.sent_n == 0 || b.now >= since + ELECTION_MS);
    }
    bench_end(&b);
}
END_TEST

/* It is granted a pre-vote, and then no vote: for how many timeouts, at least, does it wait? */
static void stand_in_vain(struct bench *b, uint64_t timeouts)
{
    hear(b, 3, term_now(b) + 1, pre_vote_granted);
    ck_assert(!last_to(b, 3)->vote.pre_vote);
    hear(b, 3, 1, pre_vote_granted); /* what else it hears adds nothing */
    ck_assert_uint_ge(core_deadline(b->core), b->now + timeouts * ELECTION_MS);
    ck_assert_uint_le(core_deadline(b->core), b->now + 2 * timeouts * ELECTION_MS);
    tick_at_deadline(b);
}

START_TEST(votes_that_came_too_late_get_twice_the_time_up_to_a_bound_and_until_somebody_leads)
{
    static const uint64_t timeouts[] = {1, 2, 4, 8, 8, 8};
    struct bench b;
    follow(&b, "1V2V3V", 0);
    tick_at_deadline(&b);
    for (size_t i = 0; i < sizeof timeouts / sizeof timeouts[0]; i++) {
        stand_in_vain(&b, timeouts[i]);
    }
    hear(&b, 3, term_now(&b), append(1, 1, 1, NULL, 0));
    tick_at_deadline(&b);
    stand_in_vain(&b, 1);
    bench_end(&b);
}
END_TEST

START_TEST(who_lost_to_another_candidate_stands_again_soon)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    tick_at_deadline(&b);
    hear_3(&b, pre_vote_granted);
    hear_3(&b, (struct message){.kind = MESSAGE_VOTE_RESULT});
    ck_assert_uint_le(core_deadline(b.core), b.now + 2ull * PAUSE_MS);
    tick_at_deadline(&b);
    ck_assert(last_to(&b, 3)->vote.pre_vote);
    ck_assert_uint_eq(term_now(&b), 2);
    bench_end(&b);
}
END_TEST

/* Is that replica told that it would get the vote in term 3? */
static bool would_vote(struct bench *b, uint64_t candidate)
{
    struct message m = {.kind = MESSAGE_VOTE,
                        .vote = {.candidate = candidate, .last_index = 1, .last_term = 1, .pre_vote = true}};
    b->sent_n = 0;
    hear(b, candidate, 3, m);
    return b->sent_n > 0 && last_to(b, candidate)->vote_result.granted;
}

static void vote_for_3(struct bench *b, uint64_t took_ms)
{
    follow(b, "1V2V3V4V5V", 0);
    core_leader_died(b->core, b->now, 2);
    hear_3(b,
           (struct message){.kind = MESSAGE_VOTE, .vote = {.candidate = 3, .last_index = 1, .last_term = 1}});
    ck_assert_uint_eq(b->vote, 3);
    b->now += took_ms;
    core_vote_stored(b->core, b->now, took_ms);
}

START_TEST(who_has_voted_gives_the_other_disks_their_time_and_helps_no_rival)
{
    const uint64_t took_ms = 100;
    struct bench b;
    vote_for_3(&b, took_ms);
    ck_assert_uint_ge(core_deadline(b.core), b.now + 2 * took_ms);
    ck_assert_uint_le(core_deadline(b.core), b.now + 3 * took_ms);
    ck_assert(!would_vote(&b, 4));
    ck_assert(would_vote(&b, 3));
    b.now += 3 * took_ms;
    ck_assert(would_vote(&b, 4));
    bench_end(&b);
}
END_TEST

START_TEST(a_disk_that_stalled_once_costs_two_timeouts_at_most)
{
    struct bench b;
    vote_for_3(&b, 60ull * ELECTION_MS);
    ck_assert_uint_ge(core_deadline(b.core), b.now + ELECTION_MS);
    ck_assert_uint_le(core_deadline(b.core), b.now + 2ull * ELECTION_MS);
    b.now += 2ull * ELECTION_MS;
    ck_assert(would_vote(&b, 4));
    bench_end(&b);
}
END_TEST

START_TEST(the_way_of_the_first_answer_is_waited_for_too)
{
    const uint64_t trip_ms = 150;
    struct bench b;
    follow(&b, "1V2V3V", 0);
    core_leader_died(b.core, b.now, 2);
    tick_at_deadline(&b);
    b.now += trip_ms;
    hear_3(&b, pre_vote_granted);
    ck_assert_uint_eq(term_now(&b), 2);
    core_vote_stored(b.core, b.now, 0);
    ck_assert_uint_ge(core_deadline(b.core), b.now + trip_ms);
    ck_assert_uint_le(core_deadline(b.core), b.now + 2 * trip_ms);
    bench_end(&b);
}
END_TEST

/* Replica 3 has the higher id, so it is the better one only by its log. */
START_TEST(of_two_that_stand_at_once_the_worse_one_defers_for_a_while)
{
    bool is_worse = _i == 1;
    struct bench b;
    follow(&b, "1V2V3V", 0);
    core_leader_died(b.core, b.now, 2);
    tick_at_deadline(&b);
    struct message asks = {
        .kind = MESSAGE_VOTE,
        .vote = {.candidate = 3, .last_index = 1 + is_worse, .last_term = 1, .pre_vote = true}};
    hear_3(&b, asks);
    hear_3(&b, pre_vote_granted);
    ck_assert_uint_eq(term_now(&b), is_worse ? 1 : 2);
    if (is_worse) {
        b.now += ELECTION_MS / 2;
        hear_3(&b, asks); /* in vain, as it seems */
        hear_3(&b, pre_vote_granted);
        ck_assert_uint_eq(term_now(&b), 2);
    }
    bench_end(&b);
}
END_TEST

static bool late_grant_begins_a_term(uint32_t guards_off)
{
    struct bench b;
    follow(&b, "1V2V3V", guards_off);
    tick_at_deadline(&b);
    hear_3(&b,
           (struct message){.kind = MESSAGE_VOTE, .vote = {.candidate = 3, .last_index = 1, .last_term = 1}});
    tick_at_deadline(&b);
    ck_assert_uint_eq(last_to(&b, 3)->term, 3);
    hear_3(&b, pre_vote_granted); /* for term 2 */
    bool bug = term_now(&b) != 2;
    bench_end(&b);
    return bug;
}

START_TEST(a_pre_vote_counts_for_its_own_term_alone) /* B25 */
{
    ck_assert(!late_grant_begins_a_term(0));
    ck_assert(bug_shows(late_grant_begins_a_term, GUARD_OLD_GRANT));
}
END_TEST

START_TEST(a_pre_vote_that_nobody_was_asked_for_is_dropped)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    tick_at_deadline(&b);
    hear(&b, 3, 3, pre_vote_granted); /* for a later term */
    hear(&b, 9, 2, pre_vote_granted); /* of a stranger */
    struct core_status status = status_of(&b);
    ck_assert_uint_eq(status.dropped, 2);
    ck_assert_uint_eq(status.term, 1);
    hear_3(&b, pre_vote_granted);
    ck_assert_uint_eq(term_now(&b), 2);
    bench_end(&b);
}
END_TEST

START_TEST(a_new_leader_is_not_disturbed)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    core_leader_died(b.core, b.now, 2);
    hear_3(&b, append(1, 1, 1, NULL, 0));
    ck_assert_uint_eq(leader_now(&b), 3);
    ck_assert_uint_ge(core_deadline(b.core), b.now + ELECTION_MS);
    core_leader_died(b.core, b.now, 2); /* of the time before */
    ck_assert_uint_eq(leader_now(&b), 3);
    ck_assert_uint_ge(core_deadline(b.core), b.now + ELECTION_MS);
    bench_end(&b);
}
END_TEST

START_TEST(a_death_is_forgotten_under_the_next_leader_whose_heir_has_the_whole_timeout)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    core_leader_died(b.core, b.now, 2);
    hear_3(&b, append(1, 1, 1, NULL, 0));
    hear_3(&b, (struct message){.kind = MESSAGE_TIMEOUT_NOW, .timeout_now = {1, 1}});
    ck_assert(last_to(&b, 2)->vote.disrupt);
    ck_assert_uint_ge(core_deadline(b.core), b.now + ELECTION_MS);
    bench_end(&b);
}
END_TEST

START_TEST(a_leader_that_is_heard_again_is_not_dead)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    core_leader_died(b.core, b.now, 2);
    receive(&b, 2, 1, append(1, 1, 1, NULL, 0));
    ck_assert_uint_eq(leader_now(&b), 2);
    ck_assert_uint_ge(core_deadline(b.core), b.now + ELECTION_MS);
    bench_end(&b);
}
END_TEST

START_TEST(a_snapshot_of_the_dead_leader_does_not_bring_it_back)
{
    struct bench b;
    follow(&b, "1V2V3V", 0);
    core_leader_died(b.core, b.now, 2);
    struct members members = bench_members("1V2V3V");
    struct buf data = {0};
    members_encode(&members, &data);
    receive(&b, 2, 1,
            (struct message){
                .kind = MESSAGE_SNAPSHOT,
                .snapshot = {.last_index = 9, .last_term = 1, .conf_index = 1, .members = buf_slice(&data)}});
    ck_assert_uint_eq(b.installs, 1);
    ck_assert_uint_eq(leader_now(&b), 0);
    ck_assert_uint_gt(core_deadline(b.core), b.now + ELECTION_MS / 2); /* it cannot stand meanwhile */
    core_installed(b.core, b.now + 50);
    ck_assert_uint_le(core_deadline(b.core), b.now + 50);
    buf_fini(&data);
    bench_end(&b);
}
END_TEST

START_TEST(a_standby_votes_and_does_not_stand)
{
    struct bench b;
    follow(&b, "1s2V3V4V", 0);
    core_leader_died(b.core, b.now, 2);
    ck_assert_uint_ge(core_deadline(b.core), b.now + ELECTION_MS);
    ask_for_3(&b);
    ck_assert(last_to(&b, 3)->vote_result.granted);
    bench_end(&b);
}
END_TEST

START_TEST(a_leader_and_a_candidate_take_no_notice)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    uint64_t next = core_deadline(b.core);
    core_leader_died(b.core, b.now, 0);
    core_leader_died(b.core, b.now, 2);
    ck_assert_uint_eq(core_deadline(b.core), next);
    tick_at_deadline(&b);
    next = core_deadline(b.core);
    core_leader_died(b.core, b.now, 2);
    ck_assert_uint_eq(core_deadline(b.core), next);
    lead(&b);
    core_leader_died(b.core, b.now, 2);
    core_leader_died(b.core, b.now, 1);
    ck_assert_uint_eq(leader_now(&b), 1);
    ck_assert_uint_ge(core_deadline(b.core), b.now + HEARTBEAT_MS);
    bench_end(&b);
}
END_TEST

Suite *core_early_suite(void)
{
    Suite *s = suite_create("core_early");
    TCase *t = tcase_create("core_early");
    tcase_add_test(t, a_voter_that_knows_its_leader_dead_asks_for_pre_votes_at_once);
    tcase_add_test(t, without_its_leader_but_with_its_timer_the_library_sends_nothing);
    tcase_add_test(t, with_an_entry_that_is_not_stored_the_library_waits_for_a_whole_timeout);
    tcase_add_loop_test(t, each_voter_has_a_time_of_its_own, 0, (int)(sizeof ranks / sizeof ranks[0]));
    tcase_add_test(t, with_entries_that_are_not_stored_it_waits_for_these);
    tcase_add_test(t, who_holds_the_leader_denies_and_who_knows_it_dead_grants);
    tcase_add_test(t, whoever_votes_for_another_gives_that_election_time);
    tcase_add_test(t, it_stands_again_and_in_any_case_when_its_timer_would_have_run_out);
    tcase_add_test(t, with_a_long_timeout_a_voter_that_comes_back_is_still_asked_soon);
    tcase_add_test(t, voters_that_begin_together_wait_for_no_timeout);
    tcase_add_test(t, a_leader_that_stepped_down_stands_soon_and_is_believed);
    tcase_add_test(t, a_leader_deposed_by_a_late_rival_stands_soon);
    tcase_add_loop_test(t, a_deposed_leader_that_has_voted_for_its_rival_or_followed_it_is_in_no_haste, 0, 2);
    tcase_add_test(t, who_begins_and_hears_of_a_leader_follows_it);
    tcase_add_test(t, who_stands_in_vain_when_its_timer_ran_out_stands_again_soon);
    tcase_add_test(t, votes_that_nobody_denies_have_the_whole_timeout);
    tcase_add_test(t, votes_that_came_too_late_get_twice_the_time_up_to_a_bound_and_until_somebody_leads);
    tcase_add_test(t, who_lost_to_another_candidate_stands_again_soon);
    tcase_add_test(t, who_has_voted_gives_the_other_disks_their_time_and_helps_no_rival);
    tcase_add_test(t, a_disk_that_stalled_once_costs_two_timeouts_at_most);
    tcase_add_test(t, the_way_of_the_first_answer_is_waited_for_too);
    tcase_add_loop_test(t, of_two_that_stand_at_once_the_worse_one_defers_for_a_while, 0, 2);
    tcase_add_test(t, a_pre_vote_counts_for_its_own_term_alone);
    tcase_add_test(t, a_pre_vote_that_nobody_was_asked_for_is_dropped);
    tcase_add_test(t, a_new_leader_is_not_disturbed);
    tcase_add_test(t, a_death_is_forgotten_under_the_next_leader_whose_heir_has_the_whole_timeout);
    tcase_add_test(t, a_leader_that_is_heard_again_is_not_dead);
    tcase_add_test(t, a_snapshot_of_the_dead_leader_does_not_bring_it_back);
    tcase_add_test(t, a_standby_votes_and_does_not_stand);
    tcase_add_test(t, a_leader_and_a_candidate_take_no_notice);
    suite_add_tcase(s, t);
    return s;
}
