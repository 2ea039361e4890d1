/* test_core_snapshot.c - the core with snapshots, and its members changing; guards as in test_core.c. */
#include "unit/repl/bench.h"
#include "unit/repl/suites.h"

#include <raft.h>
#include <stdlib.h>

/* An offer of a snapshot; the configuration's bytes live in a few static buffers used in turn. */
static struct message offer(uint64_t index, uint64_t term, uint64_t conf_index, const char *members)
{
    struct entry conf = change(1, members);
    return (struct message){.kind = MESSAGE_SNAPSHOT,
                            .snapshot = {.last_index = index,
                                         .last_term = term,
                                         .conf_index = conf_index,
                                         .members = conf.data,
                                         .file = slice_str("file")}};
}

/* Replica 2 of 1, 2, 3 with five entries, the last four of term 2, all stored and committed. */
static void follow_to_five(struct bench *b, uint32_t guards_off)
{
    bench_start(b, 2, 1, "1V2V3V", guards_off);
    struct entry entries[] = {command(2), command(2), command(2), command(2)};
    receive(b, 1, 2, append(1, 1, 1, entries, 4));
    core_stored(b->core, b->now, 5);
    receive(b, 1, 2, append(5, 2, 5, NULL, 0));
    ck_assert_uint_eq(core_commit(b->core), 5);
}

static void snapshot(struct bench *b, uint64_t applied, uint64_t trailing)
{
    struct core_snapshot s;
    ck_assert(core_may_snapshot(b->core, applied, &s));
    ck_assert(core_snapshot_taken(b->core, b->now, &s, trailing));
}

/* At the leader: stored here and at 2. */
static void commit_to(struct bench *b)
{
    core_stored(b->core, b->now, b->log.last);
    answer(b, 2, 0, b->log.last);
}

/* ---- the guards --------------------------------------------------------------------------------------- */

static bool old_append_grows_the_log(uint32_t guards_off)
{
    struct bench b;
    follow_to_five(&b, guards_off);
    snapshot(&b, 5, 0);
    struct entry entries[] = {change(1, "1V2V3V"), command(2), command(2),
                              command(2),          command(2), command(2)};
    receive(&b, 1, 2, append(0, 0, 5, entries, 2));
    bool bug = b.log.last != 5 || last_to(&b, 1)->append_result.rejected != 0 ||
               last_to(&b, 1)->append_result.last_index != 5;
    receive(&b, 1, 2, append(2, 2, 5, entries + 2, 4)); /* reaches over it: 6 is new */
    bug = bug || b.log.last != 6;
    bench_end(&b);
    return bug;
}

START_TEST(an_append_from_before_the_own_snapshot_brings_only_what_follows_it) /* G4, B4 */
{
    ck_assert(!old_append_grows_the_log(0));
    ck_assert(bug_shows(old_append_grows_the_log, GUARD_TRIM));
}
END_TEST

static long heap_blocks; /* of the library, while it is counted */

static void *heap_malloc(void *data, size_t size)
{
    (void)data;
    heap_blocks++;
    return malloc(size);
}

static void heap_free(void *data, void *p)
{
    (void)data;
    heap_blocks -= p != NULL;
    free(p);
}

static void *heap_calloc(void *data, size_t n, size_t size)
{
    (void)data;
    heap_blocks++;
    return calloc(n, size);
}

static void *heap_realloc(void *data, void *p, size_t size)
{
    (void)data;
    heap_blocks += p == NULL;
    return realloc(p, size);
}

static bool second_snapshot_leaks(uint32_t guards_off)
{
    struct raft_heap heap = {
        .malloc = heap_malloc, .free = heap_free, .calloc = heap_calloc, .realloc = heap_realloc};
    raft_heap_set(&heap);
    heap_blocks = 0;
    struct bench b;
    bench_start(&b, 2, 1, "1V2V3V", guards_off);
    receive(&b, 1, 2, offer(50, 2, 1, "1V2V3V"));
    receive(&b, 1, 2, offer(60, 2, 1, "1V2V3V"));
    ck_assert_uint_eq(b.installs, 1);
    core_installed(b.core, b.now);
    ck_assert_uint_eq(b.log.last, 50);
    bench_end(&b);
    raft_heap_set_default();
    return heap_blocks != 0;
}

START_TEST(a_snapshot_that_comes_while_one_is_being_installed_is_dropped) /* G7, B11 */
{
    ck_assert(!second_snapshot_leaks(0));
    ck_assert(bug_shows(second_snapshot_leaks, GUARD_INSTALLING));
}
END_TEST

/* Replica 4, a standby, has all entries, replica 2 has not; then 3 is demoted and 2 listed where 4 was. */
static bool order_commits_without_a_majority(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V4s", guards_off);
    lead(&b);
    core_stored(b.core, b.now, b.log.last);
    answer(&b, 2, 0, 2);
    ck_assert_uint_eq(core_commit(b.core), 2);
    ck_assert_int_eq(submit(&b, 3), DKV_OK);
    core_stored(b.core, b.now, 5);
    answer(&b, 4, 0, 5);
    struct members other = bench_members("1V3s4s2V");
    ck_assert_int_eq(core_change(b.core, b.now, &other), DKV_OK);
    core_stored(b.core, b.now, 6);
    uint64_t match;
    ck_assert(core_match(b.core, 2, &match));
    bool bug = match != 2 || core_commit(b.core) != 2;
    bench_end(&b);
    return bug;
}

START_TEST(members_in_another_order_are_not_taken_for_each_other) /* B18 */
{
    ck_assert(!order_commits_without_a_majority(0));
    ck_assert(bug_shows(order_commits_without_a_majority, GUARD_ORDER));
}
END_TEST

static bool empty_peer_gets_nothing(uint32_t guards_off)
{
    struct bench b;
    struct core_snapshot s;
    bench_start(&b, 1, 1, "1V2V3V", guards_off);
    if (core_may_snapshot(b.core, 1, &s)) {
        ck_assert(core_snapshot_taken(b.core, b.now, &s, 0));
    }
    lead(&b);
    commit_to(&b);
    bool served = false;
    for (int i = 0; i < 100 && !served; i++) {
        const struct message *m = last_to(&b, 3);
        served = m->kind == MESSAGE_SNAPSHOT || m->append.n > 0;
        bool fits = m->kind == MESSAGE_APPEND && m->append.prev_index == 0;
        uint64_t rejected = fits || m->kind != MESSAGE_APPEND ? 0 : m->append.prev_index;
        answer(&b, 3, rejected, 0);
        answer(&b, 2, 0, b.log.last);
        served = served || last_to(&b, 3)->kind == MESSAGE_SNAPSHOT || last_to(&b, 3)->append.n > 0;
        b.sent_n = 0;
        tick_after(&b, HEARTBEAT_MS);
    }
    bench_end(&b);
    return !served;
}

START_TEST(a_replica_without_a_log_gets_entry_one_or_a_snapshot) /* B19 */
{
    ck_assert(!empty_peer_gets_nothing(0));
    ck_assert(bug_shows(empty_peer_gets_nothing, GUARD_FIRST));
}
END_TEST

static bool sole_voter_leads_a_term_it_did_not_stand_in(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 7, "1V2s", guards_off);
    core_stored(b.core, b.now, b.log.last);
    receive(&b, 2, 20, (struct message){.kind = MESSAGE_APPEND_RESULT, .append_result = {.rejected = 1}});
    ck_assert_int_eq(status_of(&b).state, CORE_FOLLOWER);
    ck_assert_uint_eq(term_now(&b), 20);
    b.now = core_deadline(b.core);
    core_tick(b.core, b.now);
    ck_assert_int_eq(status_of(&b).state, CORE_LEADER);
    bool bug = term_now(&b) != 21 || b.term != 21 || b.vote != 1;
    bench_end(&b);
    return bug;
}

START_TEST(a_sole_voter_that_stepped_down_leads_in_a_new_term) /* checklist 17, B1 */
{
    ck_assert(!sole_voter_leads_a_term_it_did_not_stand_in(0));
    ck_assert(bug_shows(sole_voter_leads_a_term_it_did_not_stand_in, GUARD_SOLE_VOTER));
}
END_TEST

/* ---- snapshots taken ---------------------------------------------------------------------------------- */

START_TEST(after_a_snapshot_the_log_begins_where_the_librarys_does)
{
    static const struct {
        uint64_t applied, trailing, base;
    } cases[] = {{5, 0, 5}, {5, 1, 4}, {5, 4, 1}, {5, 5, 0}, {4, 0, 4}, {4, 2, 2}, {4, UINT64_MAX, 0}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct bench b;
        follow_to_five(&b, 0);
        snapshot(&b, cases[i].applied, cases[i].trailing);
        ck_assert_msg(b.log.base == cases[i].base && b.log.last == 5, "case %zu: base %llu", i,
                      (unsigned long long)b.log.base);
        struct entry next = command(2);
        receive(&b, 1, 2, append(5, 2, 5, &next, 1)); /* and goes on */
        ck_assert_uint_eq(b.log.last, 6);
        bench_end(&b);
    }
}
END_TEST

START_TEST(a_snapshot_is_taken_only_of_what_is_new_stored_and_applied)
{
    struct bench b;
    struct core_snapshot s;
    struct core_snapshot old;
    follow_to_five(&b, 0);
    struct entry more[] = {command(2)};
    receive(&b, 1, 2, append(5, 2, 6, more, 1));
    ck_assert(core_may_snapshot(b.core, 6, &s));
    ck_assert(!core_snapshot_taken(b.core, b.now, &s, 0)); /* not stored */
    ck_assert(!core_may_snapshot(b.core, 1, &s));          /* entry 1 alone */
    ck_assert(core_may_snapshot(b.core, 4, &old));
    ck_assert(core_may_snapshot(b.core, 5, &s));
    ck_assert(s.index == 5 && s.term == 2 && s.conf_index == 1 && s.members.n == 3);
    ck_assert(core_snapshot_taken(b.core, b.now, &s, 2));
    ck_assert(!core_snapshot_taken(b.core, b.now, &s, 2)); /* twice */
    ck_assert(!core_snapshot_taken(b.core, b.now, &old, 0));
    ck_assert(!core_may_snapshot(b.core, 5, &s));
    ck_assert_uint_eq(b.log.base, 3);
    core_stored(b.core, b.now, 6);
    ck_assert(core_may_snapshot(b.core, 6, &s));
    receive(&b, 3, 3, offer(50, 3, 1, "1V2V3V"));
    ck_assert(!core_snapshot_taken(b.core, b.now, &s, 0)); /* one is installed since */
    ck_assert(!core_may_snapshot(b.core, 50, &s));
    bench_end(&b);
}
END_TEST

START_TEST(a_snapshot_has_the_configuration_in_force_at_its_end)
{
    struct bench b;
    struct core_snapshot s;
    follow_to_five(&b, 0);
    struct entry more[] = {change(2, "1V2V3V4s"), command(2), change(2, "1V2V3V4V")};
    receive(&b, 1, 2, append(5, 2, 5, more, 3));
    core_stored(b.core, b.now, 8);
    ck_assert_uint_eq(members_now(&b), 4);
    ck_assert(!core_may_snapshot(b.core, 5, &s)); /* 6 is committed, as 8 shows: apply it first */
    receive(&b, 1, 2, append(8, 2, 7, NULL, 0));
    ck_assert(core_may_snapshot(b.core, 7, &s));
    ck_assert_uint_eq(s.conf_index, 6);
    ck_assert_int_eq(s.members.at[3].role, MEMBER_STANDBY);
    ck_assert(core_snapshot_taken(b.core, b.now, &s, 0));
    struct entry other = command(3);
    receive(&b, 3, 3, append(7, 2, 7, &other, 1)); /* 8 is cut: back to the snapshot's */
    struct members m;
    ck_assert_uint_eq(core_members(b.core, &m), 6);
    ck_assert_int_eq(m.at[3].role, MEMBER_STANDBY);
    bench_end(&b);
}
END_TEST

/* ---- snapshots received ------------------------------------------------------------------------------- */

START_TEST(nothing_is_acknowledged_before_an_installed_snapshot_is_durable)
{
    struct bench b;
    follow_to_five(&b, 0);
    struct message m = offer(50, 3, 40, "1V2V3V4s");
    m.group = 1;
    m.to = 2;
    m.term = 3;
    ck_assert(core_wants_snapshot(b.core, &m));
    b.sent_n = 0;
    receive(&b, 3, 3, m);
    ck_assert_uint_eq(b.installs, 1);
    ck_assert(b.log.base == 50 && b.log.last == 50 && core_commit(b.core) == 50);
    ck_assert(status_of(&b).installing);
    ck_assert_uint_eq(b.sent_n, 0);
    ck_assert_uint_eq(members_now(&b), 4);
    struct entry next = command(3);
    receive(&b, 3, 3, append(50, 3, 50, &next, 1));
    ck_assert_uint_eq(b.log.last, 50); /* not yet */
    receive(&b, 3, 3, append(50, 3, 60, NULL, 0));
    ck_assert_uint_eq(last_to(&b, 3)->append_result.last_index, 0);
    ck_assert_uint_eq(core_commit(b.core), 50);
    for (int i = 0; i < 5; i++) {
        b.now = core_deadline(b.core);
        core_tick(b.core, b.now);
        ck_assert_int_eq(status_of(&b).state, CORE_FOLLOWER);
    }
    b.sent_n = 0;
    core_installed(b.core, b.now);
    ck_assert_uint_eq(last_to(&b, 3)->append_result.rejected, 0);
    ck_assert_uint_eq(last_to(&b, 3)->append_result.last_index, 50);
    receive(&b, 3, 3, append(50, 3, 60, &next, 1));
    ck_assert_uint_eq(b.log.last, 51);
    struct members members;
    ck_assert_uint_eq(core_members(b.core, &members), 40);
    bench_end(&b);
}
END_TEST

START_TEST(a_snapshot_of_what_is_there_already_is_answered_and_not_installed)
{
    for (uint64_t trailing = 0; trailing <= 5; trailing += 5) {
        for (uint64_t index = 3; index <= 5; index++) {
            struct bench b;
            follow_to_five(&b, 0);
            snapshot(&b, 5, trailing);
            struct message m = offer(index, 2, 1, "1V2V3V");
            m.term = 2;
            ck_assert(!core_wants_snapshot(b.core, &m));
            b.sent_n = 0;
            receive(&b, 1, 2, m);
            ck_assert_uint_eq(b.installs, 0);
            ck_assert_uint_eq(last_to(&b, 1)->append_result.rejected, 0);
            ck_assert_uint_eq(last_to(&b, 1)->append_result.last_index, index);
            bench_end(&b);
        }
    }
}
END_TEST

START_TEST(a_snapshot_is_not_wanted_if_the_log_has_its_last_entry_though_uncommitted)
{
    struct bench b;
    struct entry more = command(2);
    follow_to_five(&b, 0);
    receive(&b, 1, 2, append(5, 2, 5, &more, 1));
    for (uint64_t term = 2; term <= 3; term++) {
        struct message m = offer(6, term, 1, "1V2V3V");
        m.term = 3;
        ck_assert(core_wants_snapshot(b.core, &m) == (term == 3));
    }
    bench_end(&b);
}
END_TEST

START_TEST(a_snapshot_of_an_old_term_is_rejected_with_the_current_one) /* G16 */
{
    struct bench b;
    follow_to_five(&b, 0);
    receive(&b, 3, 9, append(5, 2, 5, NULL, 0));
    struct message m = offer(100, 3, 1, "1V2V3V");
    m.term = 3;
    ck_assert(!core_wants_snapshot(b.core, &m));
    receive(&b, 1, 3, m);
    ck_assert_uint_eq(b.installs, 0);
    ck_assert_uint_eq(last_to(&b, 1)->term, 9);
    ck_assert_uint_ne(last_to(&b, 1)->append_result.rejected, 0);
    bench_end(&b);
}
END_TEST

START_TEST(a_snapshot_that_no_leader_offers_is_dropped)
{
    struct message cases[] = {offer(50, 0, 1, "1V2V3V"), offer(50, 3, 1, "1V2V3V"),
                              offer(50, 2, 0, "1V2V3V"), offer(50, 2, 51, "1V2V3V"),
                              offer(50, 2, 1, "1V"),     offer(50, 2, 1, "1V")};
    cases[4].snapshot.members.len--;
    static const uint8_t file[MESSAGE_FILE_MAX + 1];
    cases[5].snapshot.file = slice_of(file, sizeof(file));
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct bench b;
        follow_to_five(&b, 0);
        b.sent_n = 0;
        cases[i].term = 2;
        ck_assert_msg(!core_wants_snapshot(b.core, &cases[i]), "case %zu", i);
        receive(&b, 1, 2, cases[i]);
        ck_assert_msg(status_of(&b).dropped == 1 && b.installs == 0 && b.sent_n == 0, "case %zu", i);
        bench_end(&b);
    }
}
END_TEST

START_TEST(a_leader_drops_a_snapshot_of_its_own_term)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    lead(&b);
    receive(&b, 2, term_now(&b), offer(50, 2, 1, "1V2V3V"));
    ck_assert_int_eq(status_of(&b).state, CORE_LEADER);
    ck_assert_uint_eq(status_of(&b).dropped, 1);
    ck_assert_uint_eq(b.installs, 0);
    bench_end(&b);
}
END_TEST

/* ---- snapshots sent ----------------------------------------------------------------------------------- */

START_TEST(a_peer_that_needs_what_is_forgotten_is_offered_the_latest_snapshot)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    lead(&b);
    ck_assert_int_eq(submit(&b, 8), DKV_OK);
    commit_to(&b);
    snapshot(&b, 9, 0);
    b.sent_n = 0;
    answer(&b, 3, 1, 0); /* it has nothing */
    ck_assert_int_eq(last_to(&b, 3)->kind, MESSAGE_SNAPSHOT);
    ck_assert_uint_eq(core_latest_snapshot(b.core)->index, 9);
    snapshot(&b, 10, 0);
    bool newer = false;
    for (int i = 0; i < 12 && !newer; i++) { /* it says that it lacks the one of the heartbeat, too */
        b.sent_n = 0;
        tick_after(&b, HEARTBEAT_MS);
        newer = last_to(&b, 3)->kind == MESSAGE_SNAPSHOT;
        answer(&b, 2, 0, b.log.last);
        answer(&b, 3, 10, 0);
    }
    ck_assert(newer); /* an election timeout after the first at the latest */
    answer(&b, 3, 0, 10);
    b.sent_n = 0;
    ck_assert_int_eq(submit(&b, 1), DKV_OK);
    ck_assert_int_eq(last_to(&b, 3)->kind, MESSAGE_APPEND);
    ck_assert_uint_eq(last_to(&b, 3)->append.prev_index, 10);
    bench_end(&b);
}
END_TEST

/* ---- starting ----------------------------------------------------------------------------------------- */

START_TEST(after_a_restart_the_configuration_is_the_latest_of_log_and_snapshot)
{
    struct entry log[] = {change(2, "1V2V3V4s"), command(2), change(2, "1V2V3V4V")};
    struct core_snapshot s = {.index = 7, .term = 2, .conf_index = 6, .members = bench_members("1V2V3V4s")};
    static const struct {
        uint64_t first;
        size_t n;
        uint64_t conf_index;
        enum member_role role;
    } cases[] = {{8, 0, 6, MEMBER_STANDBY},
                 {6, 2, 6, MEMBER_STANDBY},
                 {6, 3, 8, MEMBER_VOTER},
                 {8, 1, 8, MEMBER_VOTER}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct core_saved saved = {.term = 2,
                                   .commit = 7,
                                   .snapshot = s,
                                   .first = cases[i].first,
                                   .entries = log + (cases[i].first - 6),
                                   .n = cases[i].n};
        struct bench b;
        bench_restart(&b, 4, &saved, 0);
        struct members m;
        ck_assert_uint_eq(core_members(b.core, &m), cases[i].conf_index);
        ck_assert_int_eq(m.at[3].role, cases[i].role);
        ck_assert_uint_eq(core_commit(b.core), 7);
        ck_assert_uint_eq(status_of(&b).stored, cases[i].first + cases[i].n - 1);
        bench_end(&b);
    }
}
END_TEST

START_TEST(a_sole_voter_by_its_snapshot_starts_in_a_new_term)
{
    struct core_snapshot s = {.index = 7, .term = 2, .conf_index = 6, .members = bench_members("1V2s")};
    struct core_saved saved = {.term = 4, .commit = 7, .snapshot = s, .first = 8};
    struct bench b;
    bench_restart(&b, 1, &saved, 0);
    ck_assert(b.term == 5 && b.vote == 1 && term_now(&b) == 5);
    ck_assert_uint_eq(b.log.last, 8); /* its own entry */
    bench_end(&b);
}
END_TEST

START_TEST(a_replica_that_knows_no_configuration_follows_and_votes_but_never_stands)
{
    struct core_saved saved = {.first = 1};
    struct bench b;
    bench_restart(&b, 2, &saved, 0);
    for (int i = 0; i < 10; i++) {
        b.now = core_deadline(b.core);
        core_tick(b.core, b.now);
    }
    ck_assert_uint_eq(b.sent_n, 0);
    ck_assert_uint_eq(term_now(&b), 0);
    receive(
        &b, 1, 3,
        (struct message){.kind = MESSAGE_VOTE, .vote = {.candidate = 1, .last_index = 9, .last_term = 2}});
    ck_assert(last_to(&b, 1)->vote_result.granted);
    ck_assert(b.term == 3 && b.vote == 1);
    receive(&b, 1, 3, append(9, 2, 9, NULL, 0));
    ck_assert_uint_eq(last_to(&b, 1)->append_result.rejected, 9);
    ck_assert_uint_eq(last_to(&b, 1)->append_result.last_index, 0);
    struct entry entries[] = {change(1, "1V3V"), command(1), change(2, "1V3V2s"), command(2),
                              change(3, "1V3V2V")};
    receive(&b, 1, 3, append(0, 0, 0, entries, 5));
    ck_assert_uint_eq(b.log.last, 5);
    core_stored(b.core, b.now, 5);
    struct members m;
    ck_assert_uint_eq(core_members(b.core, &m), 5);
    ck_assert_uint_eq(core_uncommitted_change(b.core), 5);
    struct entry other = command(4);
    receive(&b, 3, 4, append(4, 2, 0, &other, 1)); /* 5 is cut: 3 is the one before */
    ck_assert_uint_eq(core_members(b.core, &m), 3);
    ck_assert_int_eq(m.at[2].role, MEMBER_STANDBY);
    bench_end(&b);
}
END_TEST

/* ---- members ------------------------------------------------------------------------------------------ */

static void commit_all(struct bench *b)
{
    core_stored(b->core, b->now, b->log.last);
    answer(b, 2, 0, b->log.last);
    answer(b, 3, 0, b->log.last);
}

static bool sent_up_to(const struct bench *b, uint64_t to, uint64_t index)
{
    for (size_t i = 0; i < b->sent_n; i++) {
        const struct message *m = &b->sent[i];
        if (m->to == to && m->kind == MESSAGE_APPEND && m->append.prev_index + m->append.n >= index) {
            return true;
        }
    }
    return false;
}

/* Replica 2 is demoted and has all but the change: does it get that before it is committed? */
static bool demoted_replica_learns_early(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", guards_off);
    lead(&b);
    commit_all(&b);
    b.sent_n = 0;
    struct members m = bench_members("1V2s3V");
    ck_assert_int_eq(core_change(b.core, b.now, &m), DKV_OK);
    uint64_t demoted = b.log.last;
    ck_assert_int_eq(submit(&b, 3), DKV_OK);
    tick_after(&b, HEARTBEAT_MS);
    bool early = sent_up_to(&b, 2, demoted);
    ck_assert(sent_up_to(&b, 3, demoted));
    answer(&b, 2, 0, demoted - 1);
    core_stored(b.core, b.now, b.log.last);
    answer(&b, 3, 0, b.log.last);
    ck_assert_uint_eq(core_commit(b.core), b.log.last); /* without the demoted one */
    for (int i = 0; i < 5 && !sent_up_to(&b, 2, b.log.last); i++) {
        tick_after(&b, HEARTBEAT_MS);
        answer(&b, 3, 0, b.log.last);
    }
    ck_assert(sent_up_to(&b, 2, b.log.last)); /* and then it learns */
    bench_end(&b);
    return early;
}

START_TEST(a_demoted_replica_gets_the_change_when_it_is_committed) /* B20 */
{
    ck_assert(!demoted_replica_learns_early(0));
    ck_assert(bug_shows(demoted_replica_learns_early, GUARD_OWN_VOTE));
}
END_TEST

static bool standby_is_ahead_of_the_voters(uint32_t guards_off)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V4s", guards_off);
    lead(&b);
    uint64_t own = b.log.last;
    answer(&b, 4, 0, own - 1);
    tick_after(&b, HEARTBEAT_MS);
    bool ahead = sent_up_to(&b, 4, own);
    ck_assert(sent_up_to(&b, 2, own));
    commit_all(&b);
    ck_assert_int_eq(submit(&b, 1), DKV_OK);
    tick_after(&b, HEARTBEAT_MS);
    ck_assert(sent_up_to(&b, 4, b.log.last)); /* from now on also what is not committed */
    bench_end(&b);
    return ahead;
}

START_TEST(a_standby_gets_entries_of_a_new_leader_when_the_first_is_committed) /* B27 */
{
    ck_assert(!standby_is_ahead_of_the_voters(0));
    ck_assert(bug_shows(standby_is_ahead_of_the_voters, GUARD_STANDBY));
}
END_TEST

static bool leader_takes_its_own_vote(uint32_t guards_off)
{
    static const char *const wanted[] = {"2V3V", "1s2V3V", "1x2V3V"};
    bool bug = false;
    for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++) {
        struct bench b;
        bench_start(&b, 1, 1, "1V2V3V", guards_off);
        lead(&b);
        commit_all(&b);
        uint64_t last = b.log.last;
        struct members m = bench_members(wanted[i]);
        dkv_err err = core_change(b.core, b.now, &m);
        bug = bug || b.log.last != last;
        ck_assert(bug || (err == DKV_NOT_LEADER && status_of(&b).transferring));
        bench_end(&b);
    }
    return bug;
}

START_TEST(a_leader_that_is_to_take_its_own_vote_hands_over) /* B20 */
{
    ck_assert(!leader_takes_its_own_vote(0));
    ck_assert(bug_shows(leader_takes_its_own_vote, GUARD_OWN_VOTE));
}
END_TEST

/* It never comes to that behind the guard; but the library can do it. */
START_TEST(a_leader_that_is_no_voter_any_more_leads_until_that_is_committed)
{
    const char *wanted[] = {"2V3V", "1s2V3V", "1x2V3V"};
    for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++) {
        struct bench b;
        bench_start(&b, 1, 1, "1V2V3V", BIT(GUARD_OWN_VOTE));
        lead(&b);
        commit_all(&b);
        struct members m = bench_members(wanted[i]);
        ck_assert_int_eq(core_change(b.core, b.now, &m), DKV_OK);
        ck_assert_int_eq(submit(&b, 1), DKV_OK);
        core_stored(b.core, b.now, b.log.last);
        answer(&b, 2, 0, b.log.last);
        ck_assert_int_eq(status_of(&b).state, CORE_LEADER); /* it does not count itself */
        ck_assert_uint_lt(core_commit(b.core), b.log.last);
        answer(&b, 3, 0, b.log.last);
        ck_assert_int_eq(status_of(&b).state, CORE_FOLLOWER);
        ck_assert_uint_eq(core_commit(b.core), b.log.last);
        for (int n = 0; n < 5; n++) {
            b.now = core_deadline(b.core);
            core_tick(b.core, b.now);
            ck_assert_int_eq(status_of(&b).state, CORE_FOLLOWER);
        }
        bench_end(&b);
    }
}
END_TEST

START_TEST(nobody_becomes_a_voter_who_was_no_standby)
{
    const char *wanted[] = {"1V2V3V5x4V", "1V2V3V4V5x", "1V2V3V5V"};
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V5x", 0);
    lead(&b);
    commit_all(&b);
    for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++) {
        struct members m = bench_members(wanted[i]);
        ck_assert_int_eq(core_change(b.core, b.now, &m), DKV_BAD_REQUEST);
    }
    bench_end(&b);
}
END_TEST

START_TEST(a_member_added_again_starts_from_nothing)
{
    struct bench b;
    uint64_t match;
    bench_start(&b, 1, 1, "1V2V3V4s", 0);
    lead(&b);
    commit_all(&b);
    answer(&b, 4, 0, b.log.last);
    struct members without = bench_members("1V2V3V");
    struct members with = bench_members("1V2V3V4s");
    ck_assert_int_eq(core_change(b.core, b.now, &without), DKV_OK);
    ck_assert(!core_match(b.core, 4, &match));
    ck_assert_int_eq(core_change(b.core, b.now, &with), DKV_LIMIT);
    commit_all(&b);
    ck_assert_int_eq(core_change(b.core, b.now, &with), DKV_OK);
    ck_assert(core_match(b.core, 4, &match));
    ck_assert_uint_eq(match, 0);
    ck_assert(core_match(b.core, 3, &match));
    ck_assert_uint_eq(match, b.log.last - 1);
    bench_end(&b);
}
END_TEST

START_TEST(leadership_is_handed_over_while_a_change_is_pending_but_no_change_is_made_then)
{
    struct bench b;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    lead(&b);
    commit_all(&b);
    struct members more = bench_members("1V2V3V4s");
    ck_assert_int_eq(core_change(b.core, b.now, &more), DKV_OK);
    core_stored(b.core, b.now, b.log.last);
    ck_assert_int_eq(core_transfer(b.core, b.now, 4), DKV_NOT_FOUND); /* no voter */
    b.sent_n = 0;
    ck_assert_int_eq(core_transfer(b.core, b.now, 3), DKV_OK);
    struct members fewer = bench_members("1V2V3V");
    ck_assert_int_eq(core_change(b.core, b.now, &fewer), DKV_NOT_LEADER);
    answer(&b, 3, 0, b.log.last);
    ck_assert_int_eq(last_to(&b, 3)->kind, MESSAGE_TIMEOUT_NOW);
    bench_end(&b);
}
END_TEST

START_TEST(the_epoch_of_a_configuration_is_kept_in_log_and_snapshot)
{
    struct bench b;
    struct members m;
    struct core_snapshot s;
    bench_start(&b, 1, 1, "1V2V3V", 0);
    ck_assert_uint_eq(core_members(b.core, &m), 1);
    ck_assert_uint_eq(m.epoch, 0);
    lead(&b);
    commit_all(&b);
    struct members more = bench_members("1V2V3V4s");
    more.epoch = 77;
    ck_assert_int_eq(core_change(b.core, b.now, &more), DKV_OK);
    ck_assert_uint_eq(core_members(b.core, &m), 3);
    ck_assert_uint_eq(m.epoch, 77);
    commit_all(&b);
    ck_assert(core_may_snapshot(b.core, 3, &s));
    ck_assert_uint_eq(s.members.epoch, 77);
    ck_assert(core_snapshot_taken(b.core, b.now, &s, 0));
    ck_assert_uint_eq(core_members(b.core, &m), 3);
    ck_assert_uint_eq(m.epoch, 77);
    bench_end(&b);
}
END_TEST

Suite *core_snapshot_suite(void)
{
    Suite *s = suite_create("core_snapshot");
    TCase *t = tcase_create("guards");
    tcase_add_test(t, an_append_from_before_the_own_snapshot_brings_only_what_follows_it);
    tcase_add_test(t, a_snapshot_that_comes_while_one_is_being_installed_is_dropped);
    tcase_add_test(t, members_in_another_order_are_not_taken_for_each_other);
    tcase_add_test(t, a_replica_without_a_log_gets_entry_one_or_a_snapshot);
    tcase_add_test(t, a_sole_voter_that_stepped_down_leads_in_a_new_term);
    suite_add_tcase(s, t);
    t = tcase_create("snapshots");
    tcase_add_test(t, after_a_snapshot_the_log_begins_where_the_librarys_does);
    tcase_add_test(t, a_snapshot_is_taken_only_of_what_is_new_stored_and_applied);
    tcase_add_test(t, a_snapshot_has_the_configuration_in_force_at_its_end);
    tcase_add_test(t, nothing_is_acknowledged_before_an_installed_snapshot_is_durable);
    tcase_add_test(t, a_snapshot_of_what_is_there_already_is_answered_and_not_installed);
    tcase_add_test(t, a_snapshot_is_not_wanted_if_the_log_has_its_last_entry_though_uncommitted);
    tcase_add_test(t, a_snapshot_of_an_old_term_is_rejected_with_the_current_one);
    tcase_add_test(t, a_snapshot_that_no_leader_offers_is_dropped);
    tcase_add_test(t, a_leader_drops_a_snapshot_of_its_own_term);
    tcase_add_test(t, a_peer_that_needs_what_is_forgotten_is_offered_the_latest_snapshot);
    tcase_add_test(t, after_a_restart_the_configuration_is_the_latest_of_log_and_snapshot);
    tcase_add_test(t, a_sole_voter_by_its_snapshot_starts_in_a_new_term);
    tcase_add_test(t, a_replica_that_knows_no_configuration_follows_and_votes_but_never_stands);
    suite_add_tcase(s, t);
    t = tcase_create("members");
    tcase_add_test(t, a_demoted_replica_gets_the_change_when_it_is_committed);
    tcase_add_test(t, a_standby_gets_entries_of_a_new_leader_when_the_first_is_committed);
    tcase_add_test(t, a_leader_that_is_to_take_its_own_vote_hands_over);
    tcase_add_test(t, a_leader_that_is_no_voter_any_more_leads_until_that_is_committed);
    tcase_add_test(t, nobody_becomes_a_voter_who_was_no_standby);
    tcase_add_test(t, a_member_added_again_starts_from_nothing);
    tcase_add_test(t, leadership_is_handed_over_while_a_change_is_pending_but_no_change_is_made_then);
    tcase_add_test(t, the_epoch_of_a_configuration_is_kept_in_log_and_snapshot);
    suite_add_tcase(s, t);
    return s;
}
