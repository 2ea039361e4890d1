/* core_snapshot.c - snapshots: taken here, or received from a leader and installed.
 *
 * Received: the library asks to install it (core_out_install) and from then on takes no entries and does not
 * campaign, until core_installed(). What it says meanwhile acknowledges nothing. */
#include "repl/core_internal.h"

#include <limits.h>

/* B19: with nothing but a snapshot of entry 1 the library believes it still has that entry, and sends a
 * replica without a log neither. */
static bool guard_first(const struct core *c, uint64_t index)
{
    return core_guarded(c, GUARD_FIRST) && index <= 1;
}

/* The configuration at index, which the log or the snapshot has. */
static bool core_members_at(const struct core *c, uint64_t index, struct members *out)
{
    const struct entry *e = c->config.host.entry(c->config.host.ctx, index);
    if (e != NULL && e->type == ENTRY_CHANGE) {
        return members_decode(e->data, out) == DKV_OK;
    }
    *out = c->snapshot.members;
    return index != 0 && index == c->snapshot.conf_index;
}

bool core_may_snapshot(const struct core *c, uint64_t applied, struct core_snapshot *out)
{
    uint64_t conf_index = c->raft.configuration_committed_index;
    uint64_t change = c->raft.configuration_uncommitted_index;
    if (c->installing || applied <= c->snapshot.index || guard_first(c, applied)) {
        return false;
    }
    if (conf_index > applied || (change != 0 && change <= applied)) {
        return false; /* the one in force there is known when what is committed is applied */
    }
    *out =
        (struct core_snapshot){.index = applied, .term = core_term_at(c, applied), .conf_index = conf_index};
    ensure(out->term != 0);
    return core_members_at(c, conf_index, &out->members);
}

static struct raft_snapshot_metadata core_metadata(const struct core_snapshot *s)
{
    return (struct raft_snapshot_metadata){
        .index = s->index, .term = s->term, .configuration_index = s->conf_index};
}

bool core_snapshot_taken(struct core *c, uint64_t now_ms, const struct core_snapshot *s, uint64_t trailing)
{
    core_clock(c, now_ms);
    if (s->index <= c->snapshot.index || s->index > c->raft.last_stored ||
        core_term_at(c, s->index) != s->term) {
        return false; /* one was installed since */
    }
    struct raft_event event = {.type = RAFT_SNAPSHOT};
    event.snapshot.metadata = core_metadata(s);
    core_members_to(c, &s->members, &event.snapshot.metadata.configuration); /* consumed by the step */
    event.snapshot.trailing = trailing < UINT_MAX ? (unsigned)trailing : UINT_MAX;
    core_step(c, &event, NULL, NULL);
    c->snapshot = *s;
    c->config.host.on_forget(c->config.host.ctx, c->raft.trail.offset); /* just what the library did */
    core_settle(c);
    return true;
}

bool core_wants_snapshot(const struct core *c, const struct message *m)
{
    struct members members;
    return m->term >= raft_current_term(&c->raft) && message_snapshot_is_sound(m, &members) &&
           m->snapshot.last_index > c->commit &&
           core_term_at(c, m->snapshot.last_index) != m->snapshot.last_term;
}

/* G7: a snapshot that comes while one is being installed is neither freed nor handed out (B11). */
static bool guard_installing(const struct core *c)
{
    return core_guarded(c, GUARD_INSTALLING) && c->installing;
}

void core_receive_snapshot(struct core *c, const struct message *m)
{
    if (guard_stale_term(c, m)) {
        return;
    }
    bool leads = m->term == raft_current_term(&c->raft) && raft_state(&c->raft) == RAFT_LEADER;
    struct members members;
    if (leads || !message_snapshot_is_sound(m, &members)) {
        core_drop(c, m, "no leader's snapshot");
        return;
    }
    c->heard_ms = c->now;
    if (guard_installing(c)) {
        core_drop(c, m, "one is being installed");
        return;
    }
    uint64_t known = m->snapshot.last_index <= c->commit ? core_term_at(c, m->snapshot.last_index) : 0;
    if (known != 0 && known != m->snapshot.last_term) {
        core_stop(c, "a leader's snapshot differs from what is committed here", m->snapshot.last_index);
    }
    c->offered = (struct core_snapshot){.index = m->snapshot.last_index,
                                        .term = m->snapshot.last_term,
                                        .conf_index = m->snapshot.conf_index,
                                        .members = members};
    struct raft_message raw = core_raw_message(c, m, RAFT_INSTALL_SNAPSHOT);
    raw.install_snapshot = (struct raft_install_snapshot){.version = 1,
                                                          .term = m->term,
                                                          .last_index = m->snapshot.last_index,
                                                          .last_term = m->snapshot.last_term,
                                                          .conf_index = m->snapshot.conf_index};
    core_members_to(c, &members, &raw.install_snapshot.conf); /* freed by the step, or handed out */
    core_step_message(c, &raw, NULL, NULL);
}

void core_out_install(struct core *c, const struct raft_update *update)
{
    const struct raft_snapshot_metadata *metadata = &update->snapshot.metadata;
    if (metadata->index <= c->commit) {
        core_stop(c, "what is committed would be replaced", metadata->index);
    }
    ensure(!c->installing);
    ensure(metadata->index == c->offered.index);
    c->installing = true;
    c->handed = metadata->configuration;
    c->snapshot = c->offered;
    c->commit = c->snapshot.index;
    c->config.host.on_install(c->config.host.ctx, &c->snapshot);
}

void core_installed(struct core *c, uint64_t now_ms)
{
    core_clock(c, now_ms);
    ensure(c->installing);
    struct raft_event event = {.type = RAFT_PERSISTED_SNAPSHOT};
    event.persisted_snapshot.metadata = core_metadata(&c->snapshot);
    event.persisted_snapshot.metadata.configuration = c->handed; /* the library's again */
    event.persisted_snapshot.last = true;
    c->handed = (struct raft_configuration){0};
    c->installing = false;
    core_step(c, &event, NULL, NULL);
    core_settle(c);
}

const struct core_snapshot *core_latest_snapshot(const struct core *c)
{
    return &c->snapshot;
}

uint64_t core_members(const struct core *c, struct members *out)
{
    if (c->installing) {
        *out = c->snapshot.members;
        return c->snapshot.conf_index;
    }
    uint64_t index = c->raft.configuration_uncommitted_index;
    index = index != 0 ? index : c->raft.configuration_committed_index;
    struct members there;
    core_members_from(&c->raft.configuration, out);
    if (core_members_at(c, index, &there) && members_difference(out, &there) == 0) {
        out->epoch = there.epoch; /* the library's form has none */
    }
    return index;
}

uint64_t core_uncommitted_change(const struct core *c)
{
    return c->installing ? 0 : c->raft.configuration_uncommitted_index;
}
