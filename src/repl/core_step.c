/* core_step.c - one step of the library: what comes out of it, and what follows every event. */
#include "repl/core_internal.h"

/* G13: a denied pre-vote must tell the candidate a higher term, or a group of two whose terms differ elects
 * nobody for ever (doc/notes/raft-library.md B6). */
static void guard_denied_term(const struct core *c, struct message *m)
{
    uint64_t term = raft_current_term(&c->raft);
    if (core_guarded(c, GUARD_DENIED_TERM) && m->vote_result.pre_vote && !m->vote_result.granted &&
        term > m->term) {
        m->term = term;
    }
}

/* When terms conflict the library has a leader step back one index per round trip, and each time all entries
 * from there on are sent again: after a partition that is thousands of round trips (B17). Name the beginning
 * of the conflicting term instead (Ongaro 2014, 3.5), but nothing that is known to match. */
static void guard_hint(const struct core *c, struct message *m)
{
    uint64_t rejected = m->append_result.rejected;
    uint64_t term = rejected == 0 ? 0 : core_term_at(c, rejected);
    bool conflict = term != 0 && m->append_result.last_index == rejected - 1;
    if (!core_guarded(c, GUARD_HINT) || !conflict || c->raft.state != RAFT_FOLLOWER) {
        return;
    }
    uint64_t known = c->raft.follower_state.match > c->commit ? c->raft.follower_state.match : c->commit;
    while (m->append_result.last_index > known && core_term_at(c, m->append_result.last_index) == term) {
        m->append_result.last_index--;
    }
}

static bool core_is_voter(const struct core *c, uint64_t id)
{
    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        if (c->raft.configuration.servers[i].id == id) {
            return c->raft.configuration.servers[i].role == RAFT_VOTER;
        }
    }
    return false;
}

/* B20: a replica whose own log takes its vote never stands for election, not even as long as the change is
 * uncommitted and the others cannot win without the vote that it denies them for their shorter logs. So who
 * is no voter any more gets a change when it is committed. The last index that it may have. */
static uint64_t guard_own_vote(const struct core *c)
{
    uint64_t change = c->raft.configuration_uncommitted_index;
    return core_guarded(c, GUARD_OWN_VOTE) && change > c->commit ? change - 1 : UINT64_MAX;
}

/* B27: nor does a standby stand, whose vote is needed by whoever holds a promotion that this leader has not
 * seen. So it gets only what is committed, until an entry of this term is: from then on a majority of the
 * voters have a newer log than that one, and need no such vote. The last index that it may have. */
static uint64_t guard_standby(const struct core *c)
{
    return core_guarded(c, GUARD_STANDBY) && !core_has_committed(c) ? c->commit : UINT64_MAX;
}

/* End an append to one who does not vote at that index; its answer is not needed for a commit. What the
 * library believes to be under way to it is then rejected, and sent again. */
static void core_withhold(const struct core *c, struct message *m, uint64_t last)
{
    raft_index match;
    if (m->append.prev_index + m->append.n <= last || core_is_voter(c, m->to)) {
        return;
    }
    m->append.n = m->append.prev_index < last ? (uint32_t)(last - m->append.prev_index) : 0;
    if (m->append.prev_index > last && raft_match_index(&c->raft, m->to, &match) == 0 &&
        core_term_at(c, match) != 0) {
        m->append.prev_index = match; /* a heartbeat about what it has */
        m->append.prev_term = core_term_at(c, match);
    }
}

static void core_out_append(const struct core *c, const struct raft_append_entries *raw, struct message *m)
{
    m->kind = MESSAGE_APPEND;
    m->term = raw->term;
    m->append.prev_index = raw->prev_log_index;
    m->append.prev_term = raw->prev_log_term;
    m->append.commit = raw->leader_commit;
    m->append.n = raw->n_entries; /* the rest of raw is undefined: the entries are the host's */
    core_withhold(c, m, guard_own_vote(c));
    core_withhold(c, m, guard_standby(c));
}

static void core_out_vote(struct core *c, const struct raft_request_vote *raw, struct message *m)
{
    m->kind = MESSAGE_VOTE;
    m->term = raw->term;
    m->vote.candidate = raw->candidate_id;
    m->vote.last_index = raw->last_log_index;
    m->vote.last_term = raw->last_log_term;
    m->vote.disrupt = raw->disrupt_leader;
    m->vote.pre_vote = raw->pre_vote;
    core_early_yield(c);
}

static void core_out_vote_result(struct core *c, const struct raft_request_vote_result *raw,
                                 struct message *m)
{
    m->kind = MESSAGE_VOTE_RESULT;
    m->term = raw->term;
    m->vote_result.granted = raw->vote_granted;
    m->vote_result.pre_vote = raw->pre_vote;
    if (raw->vote_granted) {
        core_early_yield(c);
    }
    guard_denied_term(c, m);
}

/* The library tells the heir of a transfer to stand as soon as it answers anything, though entries may still
 * be on their way to it (B22). Being behind it ignores that and is not told again, and for an election
 * timeout the leader takes no writes. Kept back here, the library says it anew with the heir's next answer.
 */
static bool guard_caught_up(struct core *c, const struct raft_message *raw)
{
    raft_index match;
    bool behind = raft_match_index(&c->raft, raw->server_id, &match) == 0 && match < core_last(c);
    if (!core_guarded(c, GUARD_CAUGHT_UP) || !behind || raft_state(&c->raft) != RAFT_LEADER) {
        return false;
    }
    c->raft.leader_state.transferring = false;
    return true;
}

static void core_out(struct core *c, const struct raft_message *raw)
{
    struct message m = {.group = c->config.group, .from = c->config.self, .to = raw->server_id};
    switch (raw->type) {
    case RAFT_APPEND_ENTRIES:
        core_out_append(c, &raw->append_entries, &m);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        m.kind = MESSAGE_APPEND_RESULT;
        m.term = raw->append_entries_result.term;
        m.append_result.rejected = raw->append_entries_result.rejected;
        m.append_result.last_index = raw->append_entries_result.last_log_index;
        guard_hint(c, &m);
        break;
    case RAFT_REQUEST_VOTE:
        core_out_vote(c, &raw->request_vote, &m);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        core_out_vote_result(c, &raw->request_vote_result, &m);
        break;
    case RAFT_TIMEOUT_NOW:
        if (guard_caught_up(c, raw)) {
            return;
        }
        m.kind = MESSAGE_TIMEOUT_NOW;
        m.term = raw->timeout_now.term;
        m.timeout_now.last_index = raw->timeout_now.last_log_index;
        m.timeout_now.last_term = raw->timeout_now.last_log_term;
        break;
    case RAFT_INSTALL_SNAPSHOT:
        m.kind = MESSAGE_SNAPSHOT; /* the rest of it is undefined: the host has the snapshot */
        m.term = raw->install_snapshot.term;
        break;
    }
    c->config.host.on_send(c->config.host.ctx, &m);
}

/* The library's own commit index can go back (B9): this one does not, and stays within the log. */
static void guard_commit(struct core *c)
{
    uint64_t commit = raft_commit_index(&c->raft);
    bool back = commit < c->commit;
    if (commit == c->commit || (back && core_guarded(c, GUARD_COMMIT))) {
        return;
    }
    ensure(commit <= core_last(c));
    c->commit = commit;
    c->config.host.on_commit(c->config.host.ctx, commit);
}

/* Entries that the library has taken into its log: the host's log follows. */
static void core_out_entries(struct core *c, const struct raft_update *update, const struct carried *carried)
{
    uint64_t first = update->entries.index;
    const struct entry *entries;
    struct entry barrier = {.term = c->raft.barrier.term, .type = ENTRY_BARRIER};
    if (update->entries.batch == &c->raft.barrier) {
        raft_free(c->raft.barrier.batch); /* made by the library, ours since this step */
        entries = &barrier;
    } else {
        ensure(first >= carried->first);
        ensure(first - carried->first + update->entries.n == carried->n);
        entries = carried->entries + (first - carried->first);
    }
    if (first <= c->commit) {
        core_stop(c, "a committed entry would be cut", first);
    }
    if (raft_state(&c->raft) == RAFT_LEADER && c->lead_entry == 0) {
        c->lead_entry = first;
    }
    c->config.host.on_entries(c->config.host.ctx, first, entries, update->entries.n);
}

/* Vote, entries or snapshot, messages, commit: the order in which the host must carry them out. */
static void core_emit(struct core *c, const struct raft_update *update, const struct carried *carried)
{
    if (raft_state(&c->raft) == RAFT_LEADER && c->lead_term != raft_current_term(&c->raft)) {
        c->lead_term = raft_current_term(&c->raft);
        c->lead_entry = 0;
    }
    if (update->flags & (RAFT_UPDATE_CURRENT_TERM | RAFT_UPDATE_VOTED_FOR)) {
        c->config.host.on_vote(c->config.host.ctx, raft_current_term(&c->raft), raft_voted_for(&c->raft));
    }
    if (update->flags & RAFT_UPDATE_ENTRIES) {
        core_out_entries(c, update, carried);
    }
    if (update->flags & RAFT_UPDATE_SNAPSHOT) {
        core_out_install(c, update);
    }
    if (update->flags & RAFT_UPDATE_MESSAGES) {
        for (unsigned i = 0; i < update->messages.n; i++) {
            core_out(c, &update->messages.batch[i]);
        }
    }
    guard_commit(c);
}

int core_try(struct core *c, struct raft_event *event, const struct carried *carried, bool *taken)
{
    static const struct carried nothing;
    struct raft_update update = {0};
    event->time = c->now;
    event->capacity = 0;
    int rv = raft_step(&c->raft, event, &update);
    if (rv != 0) {
        return rv;
    }
    core_emit(c, &update, carried == NULL ? &nothing : carried);
    if (taken != NULL) {
        *taken = (update.flags & RAFT_UPDATE_ENTRIES) != 0;
    }
    return 0;
}

void core_step(struct core *c, struct raft_event *event, const struct carried *carried, bool *taken)
{
    int rv = core_try(c, event, carried, taken);
    if (rv != 0) {
        core_stop(c, raft_strerror(rv), (uint64_t)event->type);
    }
}

/* ---- after every event -------------------------------------------------------------------------------- */

void core_confirm_change(struct core *c)
{
    struct members members;
    core_members_from(&c->raft.configuration, &members);
    struct raft_event event = {.type = RAFT_CONFIGURATION};
    event.configuration.index = c->raft.configuration_uncommitted_index;
    core_members_to(c, &members, &event.configuration.conf); /* consumed by the step */
    core_step(c, &event, NULL, NULL);
}

int core_submit_entries(struct core *c, const struct entry *entries, size_t n)
{
    core_reserve(c, n);
    for (size_t i = 0; i < n; i++) {
        c->raw[i] = core_raw_entry(c, &entries[i], c); /* the batch is never freed here, only not NULL */
    }
    struct raft_event event = {.type = RAFT_SUBMIT};
    event.submit.entries = c->raw;
    event.submit.n = (unsigned)n;
    struct carried carried = {.first = core_last(c) + 1, .entries = entries, .n = n};
    int rv = core_try(c, &event, &carried, NULL);
    core_release(c->raw, n);
    return rv;
}

/* G3: a leader always gets an entry of its own term to commit; the library adds one only when it knows of
 * uncommitted entries, and a sole voter's never. Without it the commit index may stay behind for ever, and a
 * change could be made on a configuration that is not committed (B8). */
static void guard_own_entry(struct core *c)
{
    if (!core_guarded(c, GUARD_OWN_ENTRY) || raft_state(&c->raft) != RAFT_LEADER || c->lead_entry != 0) {
        return;
    }
    struct entry barrier = {.term = raft_current_term(&c->raft), .type = ENTRY_BARRIER};
    int rv = core_submit_entries(c, &barrier, 1);
    if (rv != 0) {
        core_stop(c, "a new leader's first entry was refused", (uint64_t)rv);
    }
}

void core_settle(struct core *c)
{
    uint64_t change = c->raft.configuration_uncommitted_index;
    if (!c->installing && change != 0 && change <= c->commit) {
        core_confirm_change(c);
    }
    guard_own_entry(c);
    core_early_settle(c);
}

void core_clock(struct core *c, uint64_t now_ms)
{
    c->now = now_ms > c->now ? now_ms : c->now; /* the library does not stand a clock that goes back */
}
