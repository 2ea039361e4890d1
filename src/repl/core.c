/* core.c - the core's calls but starting, messages and changes. */
#include "base/deadline.h"
#include "base/mem.h"
#include "repl/core_internal.h"

#define TIMER_GAP_MS 5u /* between two timeouts of a follower or candidate */

/* A leader whose members all have the whole log, if an election timeout has room for longer pauses. */
static bool core_rests(const struct core *c)
{
    bool rests = c->config.rest > 1;
    for (unsigned i = 0; i < c->raft.configuration.n && rests; i++) {
        uint64_t id = c->raft.configuration.servers[i].id;
        uint64_t match = 0;
        rests = id == c->config.self || (core_match(c, id, &match) && match == core_last(c));
    }
    return rests;
}

/* From now to a leader's next heartbeat. At rest that is up to twice or three times as long, and ends at a
 * multiple of the heartbeat: the groups of a node then speak together, with one write to each peer. */
static uint64_t core_pause(const struct core *c)
{
    uint64_t heartbeat = c->config.heartbeat_ms;
    return core_rests(c) ? c->config.rest * heartbeat - c->now % heartbeat : heartbeat;
}

/* Checklist 18: the library's deadline can stay in the past for ever (B10), and a leader whose timer fires
 * early drops its pipelines (B14). A leader's lies a heartbeat after the last at least, which also keeps the
 * heartbeats to all peers in step. */
static uint64_t guard_timer(const struct core *c, uint64_t deadline)
{
    bool leads = raft_state((struct raft *)(uintptr_t)&c->raft) == RAFT_LEADER;
    uint64_t earliest = c->timed_ms + (leads ? c->pause_ms : TIMER_GAP_MS);
    return core_guarded(c, GUARD_TIMER) && deadline < earliest ? earliest : deadline;
}

uint64_t core_deadline(const struct core *c)
{
    return deadline_earlier(guard_timer(c, raft_timeout(&c->raft)), core_early_deadline(c));
}

/* Checklist 17 again: a sole voter that had to step down, because somebody was in a higher term, would lead
 * that term without having stood in it (B1). */
static void guard_sole_follower(struct core *c)
{
    if (!core_guarded(c, GUARD_SOLE_VOTER) || raft_state(&c->raft) != RAFT_FOLLOWER ||
        raft_role(&c->raft) != RAFT_VOTER) {
        return;
    }
    struct members members;
    core_members_from(&c->raft.configuration, &members);
    if (members_voters(&members) == 1) {
        c->raft.current_term++;
        c->raft.voted_for = c->config.self;
        c->raft.follower_state.match = 0;
        c->config.host.on_vote(c->config.host.ctx, c->raft.current_term, c->config.self);
    }
}

/* B21: a candidate that has once gone beyond its pre-vote, or was told to stand (TIMEOUT_NOW), begins every
 * further election with a new term, and in the second case with the right to depose. One that was removed
 * meanwhile hears of no leader and deposes each of them, for ever. The leave was for one election. */
static void guard_pre_vote(struct core *c)
{
    if (core_guarded(c, GUARD_PRE_VOTE) && raft_state(&c->raft) == RAFT_CANDIDATE) {
        c->raft.candidate_state.in_pre_vote = true;
        c->raft.candidate_state.disrupt_leader = false;
    }
}

void core_tick(struct core *c, uint64_t now_ms)
{
    core_clock(c, now_ms);
    if (c->now < core_deadline(c)) {
        return;
    }
    c->timed_ms = c->now;
    core_early_late(c);
    guard_early(c);
    guard_sole_follower(c);
    guard_pre_vote(c);
    struct raft_event event = {.type = RAFT_TIMEOUT};
    core_step(c, &event, NULL, NULL);
    core_settle(c);
    c->pause_ms = core_pause(c);
}

void core_stored(struct core *c, uint64_t now_ms, uint64_t index)
{
    core_clock(c, now_ms);
    ensure(!c->installing);
    ensure(index <= core_last(c));
    if (index <= c->raft.last_stored) {
        return; /* the library takes only news */
    }
    struct raft_event event = {.type = RAFT_PERSISTED_ENTRIES};
    event.persisted_entries.index = index;
    core_step(c, &event, NULL, NULL);
    core_settle(c);
}

bool core_takes_entries(const struct core *c)
{
    return raft_state((struct raft *)(uintptr_t)&c->raft) == RAFT_LEADER && raft_transferee(&c->raft) == 0;
}

dkv_err core_submit(struct core *c, uint64_t now_ms, const struct slice *commands, size_t n)
{
    core_clock(c, now_ms);
    if (!core_takes_entries(c)) {
        return DKV_NOT_LEADER;
    }
    core_reserve(c, n);
    uint64_t term = raft_current_term(&c->raft);
    for (size_t i = 0; i < n; i++) {
        c->entries[i] = (struct entry){.term = term, .type = ENTRY_COMMAND, .data = commands[i]};
    }
    int rv = core_submit_entries(c, c->entries, n);
    if (rv != 0) {
        core_stop(c, "a leader's entries were refused", (uint64_t)rv);
    }
    core_settle(c);
    return DKV_OK;
}

/* B26: a follower forgets its leader by standing for election. One that does not vote, or still stores
 * entries, does not stand, and would send requests there for ever. Any other has stood after so long. */
static bool guard_long_silent(const struct core *c)
{
    return core_guarded(c, GUARD_LONG_SILENT) && c->now - c->heard_ms >= 2 * (uint64_t)c->config.election_ms;
}

void core_status(const struct core *c, struct core_status *out)
{
    struct raft *raft = (struct raft *)(uintptr_t)&c->raft; /* these only read */
    *out = (struct core_status){
        .term = raft_current_term(raft),
        .stored = c->raft.last_stored,
        .installing = c->installing,
        .dropped = c->dropped,
        .transferring = raft_transferee(raft) != 0,
    };
    switch (raft_state(raft)) {
    case RAFT_LEADER:
        out->state = CORE_LEADER;
        out->leader = c->config.self; /* also while handing over, when the library says nobody */
        break;
    case RAFT_CANDIDATE:
        out->state = CORE_CANDIDATE;
        break;
    case RAFT_FOLLOWER:
    case RAFT_UNAVAILABLE:
        out->state = CORE_FOLLOWER;
        out->leader = guard_long_silent(c) ? 0 : raft->follower_state.current_leader.id;
        break;
    }
}

void core_prefetch(const struct core *c)
{
    mem_prefetch(c, offsetof(struct core, offered));
}

uint64_t core_commit(const struct core *c)
{
    return c->commit;
}

bool core_match(const struct core *c, uint64_t id, uint64_t *index)
{
    raft_index match;
    if (raft_match_index(&c->raft, id, &match) != 0) {
        return false;
    }
    *index = match;
    return true;
}
