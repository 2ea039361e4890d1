/* core_change.c - changes of membership, and handing leadership over. */
#include "repl/core_internal.h"

/* B18: when a change leaves the number of members as it is, the library keeps what it knows of its peers by
 * their place, so in another order one would answer for the other. Keep the order there is. */
static struct members guard_order(const struct core *c, const struct members *now,
                                  const struct members *wanted)
{
    if (!core_guarded(c, GUARD_ORDER)) {
        return *wanted;
    }
    struct members ordered = {.epoch = wanted->epoch};
    for (size_t i = 0; i < now->n; i++) {
        const struct member *stays = members_find(wanted, now->at[i].id);
        if (stays != NULL) {
            ordered.at[ordered.n++] = *stays;
        }
    }
    for (size_t i = 0; i < wanted->n; i++) {
        if (members_find(now, wanted->at[i].id) == NULL) {
            ordered.at[ordered.n++] = wanted->at[i];
        }
    }
    return ordered;
}

/* One member different; never back to one voter (checklist 17); and a new voter was a standby, to which the
 * log has been sent. */
static bool core_change_is_sound(const struct members *now, const struct members *wanted)
{
    size_t voters = members_voters(wanted);
    if (!members_are_valid(wanted) || members_difference(now, wanted) != 1 || voters == 0 ||
        (voters == 1 && members_voters(now) > 1)) {
        return false;
    }
    for (size_t i = 0; i < wanted->n; i++) {
        const struct member *before = members_find(now, wanted->at[i].id);
        if (wanted->at[i].role == MEMBER_VOTER && (before == NULL || before->role == MEMBER_SPARE)) {
            return false;
        }
    }
    return true;
}

/* The other voter with the most of the log; 0: there is none. The library itself would take just any. */
static uint64_t core_most_caught_up(const struct core *c)
{
    uint64_t best = 0;
    uint64_t best_match = 0;
    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        const struct raft_server *server = &c->raft.configuration.servers[i];
        uint64_t match;
        if (server->role == RAFT_VOTER && server->id != c->config.self && core_match(c, server->id, &match) &&
            (best == 0 || match > best_match)) {
            best = server->id;
            best_match = match;
        }
    }
    return best;
}

static dkv_err core_hand_over(struct core *c, uint64_t to)
{
    struct raft_event event = {.type = RAFT_TRANSFER};
    event.transfer.server_id = to != 0 ? to : core_most_caught_up(c);
    int rv = core_try(c, &event, NULL, NULL);
    if (rv == RAFT_BADID || rv == RAFT_NOTFOUND) {
        return DKV_NOT_FOUND;
    }
    if (rv != 0) {
        core_stop(c, "a transfer was refused", (uint64_t)rv);
    }
    core_settle(c);
    return DKV_OK;
}

/* The other half of guard_own_vote: a leader does not take its own vote, for it would have the change before
 * anyone else. It hands over, and whoever leads next is asked again. */
static bool guard_hand_over(const struct core *c, const struct members *now, const struct members *wanted)
{
    const struct member *before = members_find(now, c->config.self);
    const struct member *after = members_find(wanted, c->config.self);
    return core_guarded(c, GUARD_OWN_VOTE) && before != NULL && before->role == MEMBER_VOTER &&
           (after == NULL || after->role != MEMBER_VOTER);
}

dkv_err core_change(struct core *c, uint64_t now_ms, const struct members *members)
{
    core_clock(c, now_ms);
    if (!core_takes_entries(c)) {
        return DKV_NOT_LEADER;
    }
    struct members now;
    core_members(c, &now);
    if (!core_change_is_sound(&now, members)) {
        return DKV_BAD_REQUEST;
    }
    if (core_guarded(c, GUARD_OWN_ENTRY) && !core_has_committed(c)) {
        return DKV_LIMIT; /* G3, second half */
    }
    if (guard_hand_over(c, &now, members)) {
        dkv_err err = core_hand_over(c, 0);
        ensure(err == DKV_OK); /* another voter is left, or the change would not be sound */
        return DKV_NOT_LEADER;
    }
    struct buf data = {0};
    struct members ordered = guard_order(c, &now, members);
    members_encode(&ordered, &data);
    ensure(buf_ok(&data));
    struct entry entry = {
        .term = raft_current_term(&c->raft), .type = ENTRY_CHANGE, .data = buf_slice(&data)};
    int rv = core_submit_entries(c, &entry, 1);
    buf_fini(&data);
    if (rv == RAFT_CANTCHANGE) {
        return DKV_LIMIT;
    }
    if (rv != 0) {
        core_stop(c, "a change was refused", (uint64_t)rv);
    }
    core_settle(c);
    return DKV_OK;
}

dkv_err core_transfer(struct core *c, uint64_t now_ms, uint64_t to)
{
    core_clock(c, now_ms);
    return core_takes_entries(c) ? core_hand_over(c, to) : DKV_NOT_LEADER;
}

uint64_t core_heir(const struct core *c)
{
    return raft_transferee(&c->raft);
}

void core_prolong_transfer(struct core *c, uint64_t now_ms)
{
    core_clock(c, now_ms);
    ensure(core_heir(c) != 0);
    c->raft.leader_state.transfer_start = c->now;
}
