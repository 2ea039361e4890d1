/* group.c - one group's replica: events in, and the effects to carry out.
 *
 * The core decides and calls back during an event (group_host.c), which only notes what has to be done.
 * group_next() then hands it out in the order that safety asks for: vote, entries or snapshot, messages,
 * commands to apply. */
#include "base/limits.h"
#include "base/mem.h"
#include "repl/group_internal.h"

/* ---- effects ------------------------------------------------------------------------------------------ */

static bool group_next_vote(struct group *g, struct effect *out)
{
    if (!g->vote_dirty) {
        return false;
    }
    g->vote_dirty = false;
    g->vote_open = true;
    *out = (struct effect){.kind = EFFECT_VOTE, .vote = {.term = g->term, .vote = g->vote}};
    return true;
}

static bool group_next_entries(struct group *g, struct effect *out)
{
    size_t n;
    const struct entry *entries = entrylog_run(&g->log, g->persist_from, SIZE_MAX, &n);
    if (n == 0) {
        return false;
    }
    struct run *run = fifo_push(&g->runs);
    ensure(run != NULL);
    *run = (struct run){.first = g->persist_from, .last = g->persist_from + n - 1};
    g->run_open = true;
    if (run->first == 1) { /* the core counts entry 1 as stored from the start: hold messages until it is */
        g->vote_open = true;
    }
    *out = (struct effect){.kind = EFFECT_ENTRIES,
                           .entries = {.first = g->persist_from, .entries = entries, .n = n}};
    g->persist_from += n;
    return true;
}

static bool group_next_install(struct group *g, struct effect *out)
{
    if (!g->install_dirty) {
        return false;
    }
    g->install_dirty = false;
    g->install_open = true;
    const struct core_snapshot *s = core_latest_snapshot(g->core);
    *out = (struct effect){.kind = EFFECT_INSTALL, .install = {.index = s->index, .term = s->term}};
    return true;
}

/* G8: whatever is said in a term, or after a vote, is said only when a crash cannot take term and vote back.
 */
static bool group_is_held(const struct group *g)
{
    return g->hold && (g->vote_dirty || g->vote_open || g->vote_batch > g->durable);
}

/* An election's time counts from when its votes are told, or on a slow disk it would be over before that. */
static bool group_timer_stands(const struct group *g)
{
    return group_is_held(g) && g->shown.leader == 0;
}

static void group_emit(struct group *g, const struct message *m, bool urgent, struct effect *out)
{
    buf_reset(&g->body);
    message_encode(m, &g->body);
    ensure(buf_ok(&g->body));
    *out = (struct effect){.kind = EFFECT_SEND,
                           .send = {.to = m->to, .body = buf_slice(&g->body), .urgent = urgent}};
}

/* A heartbeat that speaks of entries still queued as bulk must not overtake them, or it would be rejected and
 * all of them sent again. So that it does not wait behind them either, one goes ahead that speaks only of
 * what the peer has. False: that one went, the heartbeat itself comes next. */
static bool group_emit_heartbeat(struct group *g, struct outgoing *o, struct effect *out)
{
    uint64_t has = group_flow_before(g, o->m.to);
    if (o->m.append.prev_index <= has || o->alive_sent || group_term_at(g, has) == 0) {
        group_emit(g, &o->m, !o->alive_sent, out);
        return true;
    }
    struct message alive = o->m;
    alive.append.prev_index = has;
    alive.append.prev_term = group_term_at(g, has);
    group_emit(g, &alive, true, out);
    o->alive_sent = true;
    return !group_flow_is_even(g, o->m.to, o->m.append.prev_index);
}

/* The offer is of the latest snapshot there is, with its members in a buf. */
static void group_fill_offer(const struct group *g, struct message *m, struct buf *members)
{
    const struct core_snapshot *s = core_latest_snapshot(g->core);
    members_encode(&s->members, members);
    m->snapshot.last_index = s->index;
    m->snapshot.last_term = s->term;
    m->snapshot.conf_index = s->conf_index;
    m->snapshot.members = buf_slice(members);
    m->snapshot.file = slice_of(g->file, g->file_len);
}

static void group_emit_offer(struct group *g, struct outgoing *o, struct effect *out)
{
    buf_reset(&g->members);
    group_fill_offer(g, &o->m, &g->members);
    ensure(buf_ok(&g->members));
    ensure(o->m.snapshot.last_index != 0);
    group_emit(g, &o->m, true, out);
}

/* What it speaks of is gone: other entries are there now, a snapshot stands for them, perhaps not yet
 * durable, or the term in which the latest snapshot was one to offer is over. A lost message, as far as
 * anyone sees. */
static bool group_is_overtaken(const struct group *g, const struct outgoing *o)
{
    if (o->m.kind == MESSAGE_SNAPSHOT) {
        return o->m.term != g->term;
    }
    return (o->m.kind == MESSAGE_APPEND || o->m.kind == MESSAGE_APPEND_RESULT) && o->cuts != g->cuts;
}

static bool group_next_send(struct group *g, struct effect *out)
{
    if (group_is_held(g)) {
        return false;
    }
    while (g->outbox.n > 0) {
        struct outgoing *o = fifo_front(&g->outbox);
        if (group_is_overtaken(g, o)) {
            fifo_pop_front(&g->outbox);
            continue;
        }
        bool done = true;
        if (o->m.kind == MESSAGE_SNAPSHOT) {
            group_emit_offer(g, o, out);
        } else if (o->m.kind != MESSAGE_APPEND) {
            group_emit(g, &o->m, true, out);
        } else {
            done = group_emit_heartbeat(g, o, out);
        }
        if (done) {
            fifo_pop_front(&g->outbox);
        }
        return true;
    }
    struct message m;
    if (group_flow_next(g, &m)) {
        group_emit(g, &m, false, out);
        return true;
    }
    return false;
}

static bool group_next_apply(struct group *g, struct effect *out)
{
    if (g->applied >= g->commit || g->paused) {
        return false;
    }
    g->applied++;
    *out = (struct effect){.kind = EFFECT_APPLY,
                           .apply = {.index = g->applied, .entry = *entrylog_at(&g->log, g->applied)}};
    return true;
}

static bool group_next_role(struct group *g, struct effect *out)
{
    struct group_status now;
    group_status(g, &now);
    bool same = now.role == g->shown.role && now.term == g->shown.term && now.leader == g->shown.leader &&
                now.ready == g->shown.ready && now.transferring == g->shown.transferring;
    g->shown = now;
    *out = (struct effect){.kind = EFFECT_ROLE};
    return !same;
}

bool group_next(struct group *g, struct effect *out)
{
    ensure(!g->vote_open); /* group_saved_in() was forgotten */
    ensure(!g->run_open);
    ensure(!g->install_open);
    if (group_next_vote(g, out) || group_next_install(g, out) || group_next_entries(g, out) ||
        group_next_send(g, out) || group_next_apply(g, out) || group_next_role(g, out)) {
        return true;
    }
    buf_reset_within(&g->body, GROUP_SCRATCH_BYTES);
    return false;
}

void group_pause_applying(struct group *g)
{
    ensure(!g->paused);
    g->applied--;
    g->paused = true;
}

void group_resume_applying(struct group *g)
{
    g->paused = false;
}

void group_saved_in(struct group *g, uint64_t batch)
{
    ensure(g->vote_open || g->run_open || g->install_open);
    if (g->vote_open) {
        g->vote_batch = batch;
        g->vote_ms = g->now;
    }
    if (g->run_open) {
        struct run *run = fifo_back(&g->runs);
        run->batch = batch;
    }
    if (g->install_open) {
        g->install_batch = batch;
        g->install_waits = true;
    }
    g->vote_open = false;
    g->run_open = false;
    g->install_open = false;
}

/* ---- events ------------------------------------------------------------------------------------------- */

static void group_clock(struct group *g, uint64_t now_ms)
{
    /* A group at rest is in no cache any more. */
    if (now_ms >= g->now + g->heartbeat_ms) {
        mem_prefetch(g, offsetof(struct group, peers[2])); /* of three replicas */
        core_prefetch(g->core);
    }
    g->now = now_ms > g->now ? now_ms : g->now;
}

/* A follower whose disk is later than the others' could not use the notice of what was committed without it.
 * Now that it has stored the end of the log it gets one of its own. */
static void group_notice_late(struct group *g, uint64_t to, uint64_t had)
{
    uint64_t match;
    if (g->notice_ms == UINT64_MAX && core_match(g->core, to, &match) && match > had &&
        match == g->log.last && match == g->commit) {
        group_queue_empty(g, to, g->term, match, g->commit);
    }
}

void group_receive(struct group *g, uint64_t now_ms, const struct message *m)
{
    uint64_t had = UINT64_MAX; /* nobody leads here */
    group_clock(g, now_ms);
    group_note_heard(g, m);
    (void)core_match(g->core, m->from, &had);
    g->receiving = m;
    core_receive(g->core, g->now, m);
    g->receiving = NULL;
    group_notice_late(g, m->from, had);
}

void group_release(struct group *g, uint64_t now_ms, uint64_t replica)
{
    group_clock(g, now_ms);
    group_peer(g, replica)->held = false;
}

bool group_wants_snapshot(const struct group *g, const struct message *m)
{
    return m->kind == MESSAGE_SNAPSHOT && m->group == g->id && m->to == g->self &&
           core_wants_snapshot(g->core, m);
}

/* As leader, an empty append to every replica that has some of the log, about no more than what it has: it
 * can only be accepted, and what it answers is no news. */
static void group_notice(struct group *g)
{
    struct core_status status;
    struct members members;
    core_status(g->core, &status);
    core_members(g->core, &members);
    for (size_t i = 0; i < members.n && status.state == CORE_LEADER; i++) {
        uint64_t match;
        uint64_t to = members.at[i].id;
        if (to == g->self || !group_is_in_step(g, to, &match) || group_term_at(g, match) == 0) {
            continue;
        }
        group_queue_empty(g, to, status.term, match, g->commit);
    }
}

void group_tick(struct group *g, uint64_t now_ms)
{
    group_clock(g, now_ms);
    if (g->now >= g->notice_ms) {
        g->notice_ms = UINT64_MAX;
        group_notice(g);
    }
    if (!group_timer_stands(g)) {
        core_tick(g->core, g->now);
    }
}

uint64_t group_deadline(const struct group *g)
{
    uint64_t deadline = group_timer_stands(g) ? UINT64_MAX : core_deadline(g->core);
    return g->notice_ms < deadline ? g->notice_ms : deadline;
}

void group_leader_died(struct group *g, uint64_t now_ms, uint64_t leader)
{
    group_clock(g, now_ms);
    core_leader_died(g->core, g->now, leader);
}

void group_durable(struct group *g, uint64_t now_ms, uint64_t batch)
{
    group_clock(g, now_ms);
    ensure(!g->run_open); /* group_saved_in() was forgotten */
    if (batch <= g->durable) {
        return;
    }
    bool stood = group_timer_stands(g);
    g->durable = batch;
    if (stood && !group_timer_stands(g)) {
        core_vote_stored(g->core, g->now, g->now - g->vote_ms);
    }
    if (g->install_waits && g->install_batch <= batch) {
        g->install_waits = false;
        core_installed(g->core, g->now);
    }
    uint64_t stored = 0;
    struct run *run = fifo_front(&g->runs);
    while (run != NULL && run->batch <= batch) {
        stored = run->last;
        fifo_pop_front(&g->runs);
        run = fifo_front(&g->runs);
    }
    if (stored > 0) {
        core_stored(g->core, g->now, stored);
    }
}

bool group_has_room(const struct group *g, size_t n, size_t bytes)
{
    return g->log.last - g->commit + n <= GROUP_INFLIGHT_ENTRIES &&
           g->tail_bytes + bytes <= GROUP_INFLIGHT_BYTES;
}

dkv_err group_propose(struct group *g, uint64_t now_ms, const struct slice *commands, size_t n,
                      uint64_t *first)
{
    group_clock(g, now_ms);
    struct core_status status;
    core_status(g->core, &status);
    if (status.state != CORE_LEADER || status.transferring) {
        return DKV_NOT_LEADER;
    }
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) {
        bytes += commands[i].len;
    }
    if (!group_has_room(g, n, bytes)) {
        return DKV_LIMIT;
    }
    *first = g->log.last + 1;
    if (n == 0) {
        return DKV_OK;
    }
    g->notice_ms = UINT64_MAX; /* these tell it */
    dkv_err err = core_submit(g->core, g->now, commands, n);
    if (err == DKV_OK) {
        group_flow_on(g, *first - 1);
    }
    return err;
}

dkv_err group_transfer(struct group *g, uint64_t now_ms, uint64_t to)
{
    group_clock(g, now_ms);
    return core_transfer(g->core, g->now, to);
}

uint64_t group_heir(const struct group *g)
{
    return core_heir(g->core);
}

void group_prolong_transfer(struct group *g, uint64_t now_ms)
{
    group_clock(g, now_ms);
    core_prolong_transfer(g->core, g->now);
}

dkv_err group_change(struct group *g, uint64_t now_ms, const struct members *members)
{
    group_clock(g, now_ms);
    return core_change(g->core, g->now, members);
}

static struct group_snapshot group_snapshot_of(const struct core_snapshot *s)
{
    return (struct group_snapshot){
        .index = s->index, .term = s->term, .conf_index = s->conf_index, .members = s->members};
}

bool group_may_snapshot(const struct group *g, struct group_snapshot *out)
{
    struct core_snapshot s;
    if (!core_may_snapshot(g->core, g->applied, &s)) {
        return false;
    }
    *out = group_snapshot_of(&s);
    return true;
}

bool group_is_at_snapshot(const struct group *g, struct group_snapshot *out)
{
    *out = group_snapshot_of(core_latest_snapshot(g->core));
    return out->index != 0 && out->index == g->applied;
}

void group_snapshot_taken(struct group *g, uint64_t now_ms, const struct group_snapshot *s, uint64_t trailing)
{
    group_clock(g, now_ms);
    struct core_snapshot taken = {
        .index = s->index, .term = s->term, .conf_index = s->conf_index, .members = s->members};
    uint64_t whole = s->index > g->log.stripped ? s->index - g->log.stripped : 0;
    trailing = trailing < whole ? trailing : whole;
    if (core_snapshot_taken(g->core, g->now, &taken, trailing)) {
        group_keep_file(g, s->file);
        group_end_fetches(g, s->index);
        g->needs_newer = false;
    } else if (s->index == core_latest_snapshot(g->core)->index) {
        group_keep_file(g, s->file);
    }
}

bool group_describe_snapshot(const struct group *g, uint64_t to, struct buf *out)
{
    struct buf members = {0};
    struct message m = {.kind = MESSAGE_SNAPSHOT, .group = g->id, .from = g->self, .to = to, .term = g->term};
    if (core_latest_snapshot(g->core)->index == 0) {
        return false;
    }
    group_fill_offer(g, &m, &members);
    bool whole = buf_ok(&members);
    if (whole) {
        message_encode(&m, out);
    }
    buf_fini(&members);
    return whole;
}

/* The last index that all members have; 0: not known of all. */
static uint64_t group_common(const struct group *g)
{
    struct members members;
    uint64_t common = UINT64_MAX;
    core_members(g->core, &members);
    for (size_t i = 0; i < members.n; i++) {
        uint64_t match = 0;
        const struct member *m = &members.at[i];
        if (m->id != g->self && m->role != MEMBER_SPARE) {
            (void)core_match(g->core, m->id, &match);
            common = match < common ? match : common;
        }
    }
    return common;
}

void group_strip(struct group *g, uint64_t spare)
{
    uint64_t to = g->applied < g->persist_from ? g->applied : g->persist_from - 1;
    to = to > spare ? to - spare : 0;
    struct core_snapshot next;
    if (to <= g->log.stripped + spare / 8 || to <= g->log.base ||
        !core_may_snapshot(g->core, g->applied, &next)) {
        return; /* not worth it, or not allowed */
    }
    struct core_status status;
    core_status(g->core, &status);
    if (status.state == CORE_LEADER) {
        uint64_t common = group_common(g);
        uint64_t before = common > 0 ? common - 1 : 0; /* its term has to outlive the next snapshot */
        to = to < before ? to : before;
    }
    if (to > g->log.stripped) {
        entrylog_strip(&g->log, to);
    }
}

const struct entry *group_entry(const struct group *g, uint64_t index)
{
    return index > g->log.stripped ? entrylog_at(&g->log, index) : NULL;
}

/* ---- questions ---------------------------------------------------------------------------------------- */

static enum role group_role(enum core_state state)
{
    switch (state) {
    case CORE_LEADER:
        return ROLE_LEADER;
    case CORE_CANDIDATE:
        return ROLE_CANDIDATE;
    case CORE_FOLLOWER:
        break;
    }
    return ROLE_FOLLOWER;
}

void group_status(const struct group *g, struct group_status *out)
{
    struct core_status core;
    core_status(g->core, &core);
    *out = (struct group_status){
        .role = group_role(core.state),
        .term = core.term,
        .leader = core.leader,
        .first = g->log.base + 1,
        .whole = entrylog_whole_from(&g->log),
        .last = g->log.last,
        .stored = core.stored,
        .snapshot = core_latest_snapshot(g->core)->index,
        .commit = g->commit,
        .applied = g->applied,
        .ready = core.state == CORE_LEADER && group_term_at(g, g->applied) == core.term,
        .transferring = core.transferring,
        .installing = core.installing,
        .paused = g->paused,
    };
}

const struct group_status *group_settled(const struct group *g)
{
    return &g->shown;
}

uint64_t group_tail_bytes(const struct group *g)
{
    return g->tail_bytes;
}

uint64_t group_log_bytes(const struct group *g)
{
    return g->log.bytes;
}

uint64_t group_log_shed(const struct group *g)
{
    return g->log.shed;
}

uint64_t group_term_at(const struct group *g, uint64_t index)
{
    const struct core_snapshot *s = core_latest_snapshot(g->core);
    const struct entry *e = entrylog_at(&g->log, index);
    if (e == NULL) {
        return index == s->index ? s->term : 0;
    }
    return e->term;
}

bool group_members(const struct group *g, struct members *out, uint64_t *index)
{
    *index = core_members(g->core, out);
    return *index != 0 && core_uncommitted_change(g->core) == 0;
}

size_t group_voters(const struct group *g, uint64_t *ids)
{
    struct members members;
    core_members(g->core, &members);
    size_t n = 0;
    for (size_t i = 0; i < members.n; i++) {
        if (members.at[i].role == MEMBER_VOTER) {
            ids[n++] = members.at[i].id;
        }
    }
    return n;
}

bool group_confirms(const struct group *g, uint64_t term, uint64_t leader)
{
    struct core_status status;
    core_status(g->core, &status);
    return status.term == term && (status.leader == 0 || status.leader == leader);
}

unsigned group_library(void)
{
    return core_library();
}

bool group_match(const struct group *g, uint64_t replica, uint64_t *index)
{
    return core_match(g->core, replica, index);
}
