/* oracle.c - what must never happen to a log: the invariants of Raft (Ongaro 2014, figure 3.2) and of the
 * journal, over all replicas at once. */
#include "groups/oracle.h"

#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "lib/seeds.h"

#include <inttypes.h>

struct oracle *oracle_new(void)
{
    struct oracle *o = mem_zalloc(1, sizeof(*o));
    ensure(o != NULL);
    return o;
}

static void oracle_free_twin(struct twin *t)
{
    mem_free(t->log.at);
    mem_free(t->before.at);
    mem_free(t->configs.at);
}

void oracle_free(struct oracle *o)
{
    for (size_t i = 0; i < SIM_GROUPS_MAX; i++) {
        struct oracle_group *g = &o->groups[i];
        for (size_t id = 0; id < SIM_REPLICAS_MAX; id++) {
            oracle_free_twin(&g->twins[id]);
        }
        mem_free(g->committed);
        mem_free(g->configs.at);
        mem_free(g->proposed.at);
        mem_free(g->leaders);
    }
    mem_free(o);
}

uint64_t oracle_hash(uint64_t before, const struct entry *e)
{
    const uint64_t all[] = {before, e->term, (uint64_t)e->type, hash64(e->data)};
    return hash64(slice_of((const uint8_t *)all, sizeof(all)));
}

struct twin *oracle_twin(const struct sim_node *n, size_t group)
{
    uint64_t id = n->places[group].replica;
    ensure(id != 0);
    return &n->world->oracle->groups[group].twins[id];
}

uint64_t oracle_place(struct sim_world *w, size_t group, uint64_t node)
{
    struct oracle_group *g = &w->oracle->groups[group];
    uint64_t id = ++g->ids;
    ensure(id < SIM_REPLICAS_MAX);
    g->twins[id].fate = FATE_PLACED;
    g->twins[id].home = node;
    return id;
}

/* ---- logs --------------------------------------------------------------------------------------------- */

const struct twin_entry *oracle_at(const struct twin_log *log, uint64_t index)
{
    return index > log->base && index - log->base <= log->n ? &log->at[index - log->base - 1] : NULL;
}

/* The hash of all entries up to the log's last. */
static uint64_t oracle_end_hash(const struct oracle_group *g, const struct twin_log *log)
{
    if (log->n > 0) {
        return log->at[log->n - 1].hash;
    }
    return log->base == 0 ? 0 : g->committed[log->base - 1].hash;
}

static void oracle_append(const struct oracle_group *g, struct twin_log *log, const struct entry *e,
                          uint64_t batch)
{
    uint64_t before = oracle_end_hash(g, log);
    log->at = seed_grow(log->at, &log->cap, log->n + 1, sizeof(*log->at));
    log->at[log->n++] = (struct twin_entry){.term = e->term, .hash = oracle_hash(before, e), .batch = batch};
}

void oracle_add_config(struct twin_configs *c, uint64_t index, const struct members *members)
{
    c->at = seed_grow(c->at, &c->cap, c->n + 1, sizeof(*c->at));
    c->at[c->n++] = (struct twin_config){.index = index, .members = *members};
}

static void oracle_note_config(struct twin *t, uint64_t index, const struct entry *e)
{
    struct members members;
    if (e->type != ENTRY_CHANGE) {
        return;
    }
    ensure(members_decode(e->data, &members) == DKV_OK);
    oracle_add_config(&t->configs, index, &members);
}

bool oracle_holds(const struct sim_world *w, const struct twin *t, uint64_t index, uint64_t term)
{
    if (t->fate == FATE_NEVER) {
        return false;
    }
    if (index <= t->mark) {
        return true;
    }
    uint64_t durable = t->fate == FATE_PLACED ? w->nodes[t->home].durable : 0;
    const struct twin_entry *e = oracle_at(&t->log, index);
    if (e != NULL && e->term == term && e->batch <= durable) {
        return true;
    }
    e = oracle_at(&t->before, index);
    return e != NULL && e->term == term;
}

/* Only what was durable counts from now on. */
void oracle_gone(struct sim_world *w, size_t group, uint64_t id)
{
    struct twin *t = &w->oracle->groups[group].twins[id];
    if (t->fate != FATE_PLACED) {
        return;
    }
    uint64_t durable = w->nodes[t->home].durable;
    size_t n = 0;
    while (n < t->log.n && t->log.at[n].batch <= durable) {
        t->log.at[n++].batch = 0;
    }
    t->log.n = n;
    t->fate = FATE_GONE;
    t->home = 0;
}

/* Two logs with the same term at an index are the same up to there. */
static void oracle_match(const struct sim_world *w, size_t group, const struct twin *t, uint64_t index)
{
    const struct oracle_group *g = &w->oracle->groups[group];
    const struct twin_entry *mine = oracle_at(&t->log, index);
    bool committed = index <= g->committed_n && g->committed[index - 1].term == mine->term;
    bool differs = committed && g->committed[index - 1].hash != mine->hash;
    for (size_t i = 1; i <= w->nodes_n && !differs; i++) {
        uint64_t id = w->nodes[i].places[group].replica;
        const struct twin_entry *other = oracle_at(&g->twins[id].log, index);
        differs = other != NULL && other->term == mine->term && other->hash != mine->hash;
    }
    if (differs) {
        world_violation(
            w, "log matching: group %zu entry %" PRIu64 " of term %" PRIu64 " differs on node %" PRIu64,
            group, index, mine->term, t->home);
    }
}

/* What a replica holds of the committed log it never gives up. */
static void oracle_cut(const struct sim_node *n, size_t group, uint64_t first)
{
    const struct oracle_group *g = &n->world->oracle->groups[group];
    const struct twin *t = oracle_twin(n, group);
    if (first <= t->applied || first <= t->log.base) {
        world_violation(n->world,
                        "node %" PRIu64 " cuts applied entries from %" PRIu64 " (applied %" PRIu64 ")", n->id,
                        first, t->applied);
    }
    for (uint64_t i = first; i <= t->log.base + t->log.n && i <= g->committed_n; i++) {
        if (oracle_at(&t->log, i)->term == g->committed[i - 1].term) {
            world_violation(n->world, "node %" PRIu64 " cuts committed entry %" PRIu64, n->id, i);
        }
    }
}

void oracle_entries(struct sim_node *n, size_t group, const struct effect *e, uint64_t batch)
{
    const struct oracle_group *g = &n->world->oracle->groups[group];
    struct twin *t = oracle_twin(n, group);
    uint64_t first = e->entries.first;
    if (first > t->log.base + t->log.n + 1) {
        world_violation(n->world, "node %" PRIu64 " leaves a hole before %" PRIu64, n->id, first);
    }
    oracle_cut(n, group, first);
    t->log.n = (size_t)(first - 1 - t->log.base);
    while (t->configs.n > 0 && t->configs.at[t->configs.n - 1].index >= first) {
        t->configs.n--;
    }
    for (size_t i = 0; i < e->entries.n; i++) {
        oracle_append(g, &t->log, &e->entries.entries[i], batch);
        oracle_note_config(t, first + i, &e->entries.entries[i]);
        oracle_match(n->world, group, t, first + i);
    }
    oracle_electable(n->world, group);
}

static void oracle_raise_base(struct twin *t, uint64_t base)
{
    size_t gone = (size_t)(base - t->log.base);
    ensure(gone <= t->log.n);
    memmove(t->log.at, t->log.at + gone, (t->log.n - gone) * sizeof(*t->log.at));
    t->log.n -= gone;
    t->log.base = base;
    size_t old = 0;
    while (old + 1 < t->configs.n && t->configs.at[old + 1].index <= base) {
        old++;
    }
    memmove(t->configs.at, t->configs.at + old, (t->configs.n - old) * sizeof(*t->configs.at));
    t->configs.n -= old;
}

void oracle_trimmed(struct sim_node *n, size_t group)
{
    struct group_status status;
    struct twin *t = oracle_twin(n, group);
    group_status(n->places[group].group, &status);
    if (status.first <= t->log.base + 1) {
        return; /* that of an installation, perhaps, whose mark is on its way */
    }
    if (status.first > t->mark + 1) {
        world_violation(n->world,
                        "node %" PRIu64 " forgets entries up to %" PRIu64 ", its durable mark is %" PRIu64,
                        n->id, status.first - 1, t->mark);
    }
    oracle_raise_base(t, status.first - 1);
}

void oracle_mark(struct sim_node *n, size_t group, const struct sim_file *f, uint64_t batch, bool installed)
{
    struct twin *t = oracle_twin(n, group);
    ensure(t->marks_n < sizeof(t->marks) / sizeof(t->marks[0]));
    t->marks[t->marks_n++] = (struct twin_mark){.index = f->index, .batch = batch};
    if (!installed) {
        return;
    }
    if (f->index <= t->applied) {
        world_violation(n->world, "node %" PRIu64 " goes back from %" PRIu64 " to a snapshot at %" PRIu64,
                        n->id, t->applied, f->index);
    }
    const struct twin_entry *known = oracle_at(&t->log, f->index);
    if (known != NULL && known->term == f->term) { /* what follows may have been acknowledged */
        world_violation(n->world,
                        "node %" PRIu64 " gives up its log for a snapshot at %" PRIu64 " that it has", n->id,
                        f->index);
    }
    if (t->before.n == 0) { /* else that is what the disk has, and what is lost now never was durable */
        size_t durable = 0;
        while (durable < t->log.n && t->log.at[durable].batch <= n->durable) {
            durable++;
        }
        mem_free(t->before.at);
        t->before = t->log;
        t->before.n = durable;
        t->before_mark = f->index;
        t->log = (struct twin_log){0};
    }
    t->log.base = f->index;
    t->log.n = 0;
    t->configs.n = 0;
    oracle_add_config(&t->configs, f->conf_index, &f->members);
    t->applied = f->index;
}

/* ---- votes and messages ------------------------------------------------------------------------------- */

static const struct twin_vote *oracle_last_vote(const struct twin *t)
{
    return t->pending_n > 0 ? &t->pending[t->pending_n - 1] : &t->durable;
}

void oracle_vote(struct sim_node *n, size_t group, const struct twin_vote *vote)
{
    struct twin *t = oracle_twin(n, group);
    const struct twin_vote *last = oracle_last_vote(t);
    if (vote->term < last->term ||
        (vote->term == last->term && last->vote != 0 && vote->vote != last->vote)) {
        world_violation(
            n->world, "node %" PRIu64 " votes %" PRIu64 " in term %" PRIu64 " after %" PRIu64 " in %" PRIu64,
            n->id, vote->vote, vote->term, last->vote, last->term);
    }
    ensure(t->pending_n < sizeof(t->pending) / sizeof(t->pending[0]));
    t->pending[t->pending_n++] = *vote;
}

/* A vote of an earlier term than the durable one cannot be given again either. */
static void oracle_send_vote(const struct sim_node *n, const struct twin_vote *vote, const struct message *m)
{
    uint64_t candidate = m->kind == MESSAGE_VOTE ? m->from : m->to;
    if (vote->term < m->term || (vote->term == m->term && vote->vote != candidate)) {
        world_violation(n->world,
                        "node %" PRIu64 " speaks of its vote for %" PRIu64 " in term %" PRIu64
                        " before it is durable (durable: %" PRIu64 " in term %" PRIu64 ")",
                        n->id, candidate, m->term, vote->vote, vote->term);
    }
}

/* Everything up to the acknowledged entry is durable, and as the leader of that term has it. A message that
 * was held until its term was durable may leave when a later term has begun, and cut the log: then it is like
 * one that was long under way. */
static void oracle_send_success(const struct sim_node *n, size_t group, const struct message *m)
{
    const struct oracle_group *g = &n->world->oracle->groups[group];
    const struct twin *t = oracle_twin(n, group);
    uint64_t index = m->append_result.last_index;
    if (m->term < oracle_last_vote(t)->term) {
        return;
    }
    const struct twin_entry *mine = oracle_at(&t->log, index);
    if (index > t->mark && (mine == NULL || mine->batch > n->durable)) {
        world_violation(n->world, "node %" PRIu64 " acknowledges %" PRIu64 ", which is not durable there",
                        n->id, index);
    }
    const struct twin *leader = m->to < SIM_REPLICAS_MAX ? &g->twins[m->to] : t;
    bool leads = leader->lead_term == m->term && oracle_last_vote(leader)->term == m->term;
    const struct twin_entry *theirs = leads ? oracle_at(&leader->log, index) : NULL;
    if (mine != NULL && theirs != NULL && mine->hash != theirs->hash) {
        world_violation(n->world,
                        "node %" PRIu64 " acknowledges %" PRIu64 " to replica %" PRIu64
                        ", which has another one",
                        n->id, index, m->to);
    }
}

static void oracle_trace(const struct sim_world *w, const struct message *m)
{
    static const char *const kinds[] = {"?",           "append",      "append_result", "vote",
                                        "vote_result", "timeout_now", "snapshot"};
    uint64_t a = 0;
    uint64_t b = 0;
    if (m->kind == MESSAGE_APPEND) {
        a = m->append.prev_index;
        b = m->append.n;
    } else if (m->kind == MESSAGE_APPEND_RESULT) {
        a = m->append_result.rejected;
        b = m->append_result.last_index;
    } else if (m->kind == MESSAGE_VOTE_RESULT) {
        a = m->vote_result.granted;
        b = m->vote_result.pre_vote;
    } else if (m->kind == MESSAGE_SNAPSHOT) {
        a = m->snapshot.last_index;
        b = m->snapshot.last_term;
    }
    world_trace(w, "group %" PRIu32 ": %" PRIu64 " to %" PRIu64 " term %" PRIu64 " %s %" PRIu64 " %" PRIu64,
                m->group, m->from, m->to, m->term, kinds[m->kind], a, b);
}

void oracle_send(struct sim_node *n, size_t group, struct slice body)
{
    struct message m;
    const struct twin *t = oracle_twin(n, group);
    struct oracle *o = n->world->oracle;
    if (message_decode(body, &m, o->entries, APPEND_ENTRIES_MAX) != DKV_OK) {
        world_violation(n->world, "node %" PRIu64 " sends what cannot be read", n->id);
    }
    oracle_trace(n->world, &m);
    bool pre_vote = (m.kind == MESSAGE_VOTE && m.vote.pre_vote) ||
                    (m.kind == MESSAGE_VOTE_RESULT && m.vote_result.pre_vote);
    if (m.term > t->durable.term && !pre_vote) {
        world_violation(n->world, "node %" PRIu64 " speaks in term %" PRIu64 ", durable is %" PRIu64, n->id,
                        m.term, t->durable.term);
    }
    if (!pre_vote && (m.kind == MESSAGE_VOTE || (m.kind == MESSAGE_VOTE_RESULT && m.vote_result.granted))) {
        oracle_send_vote(n, &t->durable, &m);
    }
    if (m.kind == MESSAGE_APPEND_RESULT && m.append_result.rejected == 0 && m.append_result.last_index > 0) {
        oracle_send_success(n, group, &m);
    }
    if (m.kind == MESSAGE_SNAPSHOT && m.snapshot.last_index > t->mark) {
        world_violation(n->world,
                        "node %" PRIu64 " offers a snapshot at %" PRIu64 ", its durable mark is %" PRIu64,
                        n->id, m.snapshot.last_index, t->mark);
    }
}

/* ---- what is durable, what is found ------------------------------------------------------------------- */

static void oracle_durable_twin(struct twin *t, uint64_t batch)
{
    size_t done = 0;
    while (done < t->pending_n && t->pending[done].batch <= batch) {
        t->durable = t->pending[done++];
    }
    memmove(t->pending, t->pending + done, (t->pending_n - done) * sizeof(t->pending[0]));
    t->pending_n -= done;
    done = 0;
    while (done < t->marks_n && t->marks[done].batch <= batch) {
        t->mark = t->marks[done++].index;
        if (t->mark == t->log.base) { /* an installed one: the disk's log begins behind it */
            t->before.n = 0;
        }
    }
    memmove(t->marks, t->marks + done, (t->marks_n - done) * sizeof(t->marks[0]));
    t->marks_n -= done;
}

void oracle_durable(struct sim_node *n, uint64_t batch)
{
    n->durable = batch;
    for (size_t g = 0; g < n->world->groups_n; g++) {
        if (n->places[g].replica != 0) {
            oracle_durable_twin(oracle_twin(n, g), batch);
        }
    }
}

/* Every durable entry of a log that no found snapshot stands for must be there again. */
static void oracle_compare(const struct sim_node *n, size_t group, const struct twin_log *before,
                           const struct twin *t)
{
    for (size_t i = 0; i < before->n && before->at[i].batch <= n->durable; i++) {
        uint64_t index = before->base + 1 + i;
        const struct twin_entry *e = oracle_at(&t->log, index);
        if (index > t->mark && (e == NULL || e->hash != before->at[i].hash)) {
            world_violation(n->world, "node %" PRIu64 " lost durable entry %" PRIu64 " of group %zu", n->id,
                            index, group);
        }
    }
}

/* The twin of what was found alone. */
static void oracle_read(struct sim_node *n, size_t group, struct twin *t)
{
    const struct sim_place *p = &n->places[group];
    const struct group_saved *saved = found_saved(n, group);
    const struct oracle_group *g = &n->world->oracle->groups[group];
    uint64_t first = saved->first == 0 ? saved->snapshot.index + 1 : saved->first;
    if (first > saved->snapshot.index + 1 || first - 1 > g->committed_n) {
        world_violation(n->world,
                        "node %" PRIu64 " finds entries from %" PRIu64 " on, its snapshot is %" PRIu64, n->id,
                        first, saved->snapshot.index);
    }
    t->mark = saved->snapshot.index;
    t->log = (struct twin_log){.base = first - 1};
    t->configs.n = 0;
    if (p->found.mark > 0) {
        oracle_add_config(&t->configs, saved->snapshot.conf_index, &saved->snapshot.members);
    }
    for (size_t i = 0; i < saved->n; i++) {
        oracle_append(g, &t->log, &saved->entries[i], 0);
        if (first + i > t->mark) {
            oracle_note_config(t, first + i, &saved->entries[i]);
        }
    }
}

static void oracle_found_vote(const struct sim_node *n, const struct twin *t, const struct group_saved *saved)
{
    if (saved->term < t->durable.term ||
        (saved->term == t->durable.term && saved->vote != t->durable.vote && t->durable.vote != 0)) {
        world_violation(n->world, "node %" PRIu64 " lost a durable vote: term %" PRIu64 ", was %" PRIu64,
                        n->id, saved->term, t->durable.term);
    }
}

void oracle_found(struct sim_node *n, size_t group)
{
    struct twin *t = oracle_twin(n, group);
    const struct group_saved *saved = found_saved(n, group);
    struct twin_log before = t->log;
    uint64_t mark = t->mark;
    oracle_found_vote(n, t, saved);
    oracle_read(n, group, t);
    if (t->mark < mark) {
        world_violation(n->world, "node %" PRIu64 " lost a durable snapshot mark: %" PRIu64 ", was %" PRIu64,
                        n->id, t->mark, mark);
    }
    oracle_compare(n, group, &before, t);
    if (t->mark < t->before_mark) { /* the installation did not get to the disk */
        oracle_compare(n, group, &t->before, t);
    }
    mem_free(before.at);
    mem_free(t->before.at);
    t->before = (struct twin_log){0};
    t->durable = (struct twin_vote){.term = saved->term, .vote = saved->vote};
    t->pending_n = 0;
    t->marks_n = 0;
    t->applied = t->mark;
    t->commit = 0;
    t->lead_term = 0;
    for (uint64_t i = t->log.base + 1; i <= t->log.base + t->log.n; i++) {
        oracle_match(n->world, group, t, i);
    }
}
