/* core_message.c - messages from other replicas, and the guards that stand before the library. */
#include "base/log.h"
#include "repl/core_internal.h"

#include <inttypes.h>

#define MESSAGE_FIELDS_VERSION 2u           /* of the library's messages: from 2 on results tell pre-votes */
#define TERM_JUMP_MAX          (1ull << 32) /* of a message, over this replica's own term */

void core_drop(struct core *c, const struct message *m, const char *why)
{
    c->dropped++;
    log_debug("event=message_dropped group=%" PRIu32 " from=%" PRIu64 " kind=%d why=\"%s\"", c->config.group,
              m->from, (int)m->kind, why);
}

static const char *core_peer_address(struct core *c, uint64_t id)
{
    struct peer_address *slot = &c->addresses[id % PEER_ADDRESSES];
    if (slot->id != id) {
        slot->id = id;
        core_address(id, slot->text);
    }
    return slot->text;
}

struct raft_message core_raw_message(struct core *c, const struct message *m, enum raft_message_type type)
{
    return (struct raft_message){
        .type = type, .server_id = m->from, .server_address = core_peer_address(c, m->from)};
}

void core_step_message(struct core *c, struct raft_message *raw, const struct carried *carried, bool *taken)
{
    struct raft_event event = {.type = RAFT_RECEIVE};
    event.receive.message = raw;
    core_step(c, &event, carried, taken);
}

/* G16 (B0): the library's answer to a message of an old term can read as the acknowledgement of entries that
 * this replica does not have, and then acknowledged data is lost. Answer here: rejected, in the current term,
 * so that the old leader steps down. It may lead this term, too: so no index is named. */
bool guard_stale_term(struct core *c, const struct message *m)
{
    uint64_t term = raft_current_term(&c->raft);
    if (!core_guarded(c, GUARD_STALE_TERM) || m->term >= term) {
        return false;
    }
    struct message reply = {
        .kind = MESSAGE_APPEND_RESULT,
        .group = c->config.group,
        .from = c->config.self,
        .to = m->from,
        .term = term,
        .append_result = {.rejected = MESSAGE_OLD_TERM},
    };
    c->config.host.on_send(c->config.host.ctx, &reply);
    return true;
}

/* What is committed here cannot differ at a leader of this term or a later one. The library checks the same,
 * but against its own commit index, which can go back and begins at 1 after a restart. */
static void core_check_committed(const struct core *c, const struct message *m)
{
    uint64_t index = m->append.prev_index;
    uint64_t term = m->append.prev_term;
    for (uint32_t i = 0; index <= c->commit; i++) {
        uint64_t known = core_term_at(c, index); /* 0: a snapshot stands for it */
        if (known != 0 && known != term) {
            core_stop(c, "a leader's log differs from what is committed here", index);
        }
        if (i == m->append.n) {
            return;
        }
        index++;
        term = m->append.entries[i].term;
    }
}

/* G1: the library takes the index of a configuration for that of the first new entry of its message (B2), so
 * one must be the first of its message. How many of the next n entries go into one. */
static size_t guard_split(const struct core *c, const struct entry *entries, size_t n)
{
    if (!core_guarded(c, GUARD_SPLIT)) {
        return n;
    }
    for (size_t i = 1; i < n; i++) {
        if (entries[i].type == ENTRY_CHANGE) {
            return i;
        }
    }
    return n;
}

/* G2: when a second configuration arrives before the first was reported committed, a later cut brings back
 * the one before both (B3). By the rule of one change at a time the first is committed: say so first. */
static void guard_confirm(struct core *c, uint64_t prev_index, uint64_t prev_term, const struct entry *first)
{
    uint64_t older = c->raft.configuration_uncommitted_index;
    bool applies = first->type == ENTRY_CHANGE && older != 0 && older <= prev_index && !c->installing;
    if (!core_guarded(c, GUARD_CONFIRM) || !applies) {
        return;
    }
    if (core_term_at(c, prev_index) == prev_term && core_term_at(c, prev_index + 1) != first->term) {
        core_confirm_change(c);
    }
}

/* G4: of an append that begins before what the library still has, it takes everything for new, at the end of
 * its log (B4). What the own snapshot stands for is committed, so a leader of this term or a later one has
 * it too: cut it off, and begin after the snapshot. While that is on its way to the disk only heartbeats are
 * heard; one that speaks of what this replica has acknowledged must not be denied, or its leader would
 * believe that it has forgotten it (group_has_forgotten()). */
static void guard_trim(const struct core *c, struct carried *part, uint64_t *prev_term)
{
    uint64_t prev = part->first - 1;
    if (!core_guarded(c, GUARD_TRIM) || (c->installing && part->n > 0) || prev >= c->snapshot.index ||
        core_term_at(c, prev == 0 ? 1 : prev) != 0) {
        return;
    }
    uint64_t before = c->snapshot.index - prev;
    size_t skip = before < part->n ? (size_t)before : part->n;
    part->first = c->snapshot.index + 1;
    part->entries += skip;
    part->n -= skip;
    *prev_term = c->snapshot.term;
}

/* Step one AppendEntries. The library frees the batch of a message of which it takes nothing and leaves it to
 * us otherwise; the entries' bytes are the caller's, so the batch is a mere token that mostly lives on. */
static void core_step_append(struct core *c, const struct message *m, const struct carried *part,
                             uint64_t prev_term)
{
    struct raft_message raw = core_raw_message(c, m, RAFT_APPEND_ENTRIES);
    raw.append_entries = (struct raft_append_entries){
        .term = m->term,
        .prev_log_index = part->first - 1,
        .prev_log_term = prev_term,
        .leader_commit = m->append.commit,
    };
    if (part->n == 0) {
        core_step_message(c, &raw, part, NULL);
        return;
    }
    void *batch = c->batch == NULL ? raft_malloc(1) : c->batch;
    ensure(batch != NULL);
    c->batch = NULL;
    core_reserve(c, part->n);
    for (size_t i = 0; i < part->n; i++) {
        c->raw[i] = core_raw_entry(c, &part->entries[i], batch);
    }
    raw.append_entries.entries = c->raw;
    raw.append_entries.n_entries = (unsigned)part->n;
    bool taken = false;
    core_step_message(c, &raw, part, &taken);
    core_release(c->raw, part->n);
    c->batch = taken ? batch : NULL;
}

static void core_receive_append(struct core *c, const struct message *m)
{
    if (guard_stale_term(c, m)) {
        return;
    }
    uint64_t term = raft_current_term(&c->raft);
    if ((m->term == term && raft_state(&c->raft) == RAFT_LEADER) || !message_append_is_sound(m)) {
        core_drop(c, m, "no leader's append");
        return;
    }
    if (m->term >= term) {
        core_check_committed(c, m);
        c->heard_ms = c->now;
        core_early_heard(c, m);
    }
    struct carried part = {.first = m->append.prev_index + 1, .entries = m->append.entries, .n = m->append.n};
    uint64_t prev_term = m->append.prev_term;
    guard_trim(c, &part, &prev_term);
    size_t left = part.n;
    while (true) {
        part.n = guard_split(c, part.entries, left);
        if (part.n > 0) {
            guard_confirm(c, part.first - 1, prev_term, part.entries);
        }
        core_step_append(c, m, &part, prev_term);
        left -= part.n;
        if (left == 0) {
            return;
        }
        prev_term = part.entries[part.n - 1].term;
        part.first += part.n;
        part.entries += part.n;
        if (core_term_at(c, part.first - 1) != prev_term) {
            return; /* rejected: so would be the rest */
        }
    }
}

/* G5: a rejection from before what the peer has since acknowledged would set the library's next index to
 * below that, and the peer would get empty messages until the next election (B5). One of a later term is
 * heard: it deposes this leader. */
static bool guard_stale_rejection(const struct core *c, const struct message *m)
{
    raft_index match;
    return core_guarded(c, GUARD_STALE_REJECT) && m->append_result.rejected != 0 &&
           m->term <= raft_current_term(&c->raft) && raft_match_index(&c->raft, m->from, &match) == 0 &&
           m->append_result.rejected <= match;
}

/* The other half of G16: in one term a follower never has more of the leader's log than the leader. */
static bool guard_phantom(const struct core *c, const struct message *m)
{
    return core_guarded(c, GUARD_STALE_TERM) && m->append_result.rejected == 0 &&
           raft_state((struct raft *)(uintptr_t)&c->raft) == RAFT_LEADER &&
           m->term == raft_current_term(&c->raft) && m->append_result.last_index > core_last(c);
}

/* The answer of guard_stale_term(), and its term is known by now. */
static bool guard_known_term(const struct core *c, const struct message *m)
{
    return m->append_result.rejected == MESSAGE_OLD_TERM && m->term <= raft_current_term(&c->raft);
}

static void core_receive_append_result(struct core *c, const struct message *m)
{
    if (guard_stale_rejection(c, m) || guard_phantom(c, m) || guard_known_term(c, m)) {
        core_drop(c, m, "stale result");
        return;
    }
    struct raft_message raw = core_raw_message(c, m, RAFT_APPEND_ENTRIES_RESULT);
    raw.append_entries_result = (struct raft_append_entries_result){
        .version = MESSAGE_FIELDS_VERSION,
        .term = m->term,
        .rejected = m->append_result.rejected,
        .last_log_index = m->append_result.last_index,
    };
    core_step_message(c, &raw, NULL, NULL);
}

void core_forget_leader(struct core *c)
{
    c->raft.follower_state.current_leader.id = 0;
    raft_free(c->raft.follower_state.current_leader.address);
    c->raft.follower_state.current_leader.address = NULL;
}

/* G14: a follower that is no voter by its own log must vote all the same: the log of those who ask may have
 * made it one, and without its vote there might be no leader to tell it (B7). While it votes it takes itself
 * for a voter; and as nothing makes a non-voter forget a dead leader, that is done here. False: not needed.
 */
static bool guard_non_voter(struct core *c, struct raft_message *raw)
{
    if (!core_guarded(c, GUARD_NON_VOTER) || raft_state(&c->raft) != RAFT_FOLLOWER ||
        raft_role(&c->raft) == RAFT_VOTER) {
        return false;
    }
    if (c->now - c->heard_ms >= c->config.election_ms) {
        core_forget_leader(c);
    }
    struct raft_configuration own = c->raft.configuration;
    struct raft_server self = {.id = c->raft.id, .address = c->raft.address, .role = RAFT_VOTER};
    c->raft.configuration = (struct raft_configuration){.servers = &self, .n = 1};
    core_step_message(c, raw, NULL, NULL); /* a follower's vote only reads the configuration */
    c->raft.configuration = own;
    return true;
}

static void core_receive_vote(struct core *c, const struct message *m)
{
    if (m->vote.candidate != m->from) {
        core_drop(c, m, "a vote for somebody else");
        return;
    }
    if (!core_early_asked(c, m)) {
        return;
    }
    struct raft_message raw = core_raw_message(c, m, RAFT_REQUEST_VOTE);
    raw.request_vote = (struct raft_request_vote){
        .version = MESSAGE_FIELDS_VERSION,
        .term = m->term,
        .candidate_id = m->vote.candidate,
        .last_log_index = m->vote.last_index,
        .last_log_term = m->vote.last_term,
        .disrupt_leader = m->vote.disrupt,
        .pre_vote = m->vote.pre_vote,
    };
    if (!guard_non_voter(c, &raw)) {
        core_step_message(c, &raw, NULL, NULL);
    }
}

/* G9: whoever is no candidate must not see a vote result: the library would read its candidate's fields out
 * of a union that now holds something else (B12). */
static bool guard_vote_result(struct core *c)
{
    return core_guarded(c, GUARD_VOTE_RESULT) && raft_state(&c->raft) != RAFT_CANDIDATE;
}

/* A pre-vote counts for the next term alone. Nobody was asked for a later one; and one for the term that has
 * begun meanwhile the library would count (B25): the candidate then deposes a leader whom all follow. */
static bool guard_old_grant(struct core *c, const struct message *m)
{
    uint64_t next = raft_current_term(&c->raft) + 1;
    return m->vote_result.granted && m->vote_result.pre_vote &&
           (m->term > next || (m->term < next && core_guarded(c, GUARD_OLD_GRANT)));
}

static void core_receive_vote_result(struct core *c, const struct message *m)
{
    bool counts = core_early_answered(c, m);
    if (guard_vote_result(c) || guard_old_grant(c, m)) {
        core_drop(c, m, "no result of this vote");
        return;
    }
    if (!counts) {
        return;
    }
    struct raft_message raw = core_raw_message(c, m, RAFT_REQUEST_VOTE_RESULT);
    raw.request_vote_result = (struct raft_request_vote_result){
        .version = MESSAGE_FIELDS_VERSION,
        .term = m->term,
        .vote_granted = m->vote_result.granted,
        .pre_vote = m->vote_result.pre_vote,
    };
    core_step_message(c, &raw, NULL, NULL);
}

/* The library stands only on the word of the leader it knows. One that has just started knows none, and is
 * not told again: for an election timeout the leader takes no writes (B24). Only a leader sends TIMEOUT_NOW,
 * and it names the end of its log, so it says all that a heartbeat does. */
static void guard_new_heir(struct core *c, const struct message *m)
{
    if (core_guarded(c, GUARD_NEW_HEIR) && c->early.fresh && m->term == raft_current_term(&c->raft)) {
        struct message heartbeat = {
            .kind = MESSAGE_APPEND,
            .group = m->group,
            .from = m->from,
            .to = m->to,
            .term = m->term,
            .append = {.prev_index = m->timeout_now.last_index, .prev_term = m->timeout_now.last_term},
        };
        core_receive_append(c, &heartbeat);
    }
}

static void core_receive_timeout_now(struct core *c, const struct message *m)
{
    guard_new_heir(c, m);
    struct raft_message raw = core_raw_message(c, m, RAFT_TIMEOUT_NOW);
    raw.timeout_now = (struct raft_timeout_now){
        .version = 1,
        .term = m->term,
        .last_log_index = m->timeout_now.last_index,
        .last_log_term = m->timeout_now.last_term,
    };
    core_step_message(c, &raw, NULL, NULL);
}

/* Requests are heard from anyone: a replica behind in its log may not know a new member yet, and without
 * listening never will. Results only from members: whoever was never asked has nothing to say. */
static bool core_may_speak(const struct core *c, const struct message *m)
{
    if (m->group != c->config.group || m->to != c->config.self || m->from == c->config.self || m->from == 0 ||
        m->term == 0) {
        return false;
    }
    if (m->kind != MESSAGE_APPEND_RESULT && m->kind != MESSAGE_VOTE_RESULT) {
        return true;
    }
    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        if (c->raft.configuration.servers[i].id == m->from) {
            return true;
        }
    }
    return false;
}

/* No history of elections leads so far ahead: one a millisecond would take fifty days. Whoever believed it
 * could soon stand in no higher term. */
static bool core_is_absurd(struct core *c, const struct message *m)
{
    uint64_t term = raft_current_term(&c->raft);
    return m->term > term && m->term - term > TERM_JUMP_MAX;
}

void core_receive(struct core *c, uint64_t now_ms, const struct message *m)
{
    core_clock(c, now_ms);
    if (!core_may_speak(c, m)) {
        core_drop(c, m, "not for this replica, or from no member");
        return;
    }
    if (core_is_absurd(c, m)) {
        core_drop(c, m, "a term out of all reach");
        return;
    }
    switch (m->kind) {
    case MESSAGE_APPEND:
        core_receive_append(c, m);
        break;
    case MESSAGE_APPEND_RESULT:
        core_receive_append_result(c, m);
        break;
    case MESSAGE_VOTE:
        core_receive_vote(c, m);
        break;
    case MESSAGE_VOTE_RESULT:
        core_receive_vote_result(c, m);
        break;
    case MESSAGE_TIMEOUT_NOW:
        core_receive_timeout_now(c, m);
        break;
    case MESSAGE_SNAPSHOT:
        core_receive_snapshot(c, m);
        break;
    }
    core_settle(c);
}
