/* oracle_commit.c - what must never happen to what is committed, and who may lead. */
#include "groups/oracle.h"

#include "base/limits.h"
#include "lib/seeds.h"

#include <inttypes.h>

#define ONE(id) (UINT64_C(1) << (id))

uint64_t oracle_committed(const struct oracle *o, size_t group)
{
    return o->groups[group].committed_n;
}

const struct members *oracle_members(const struct oracle *o, size_t group)
{
    const struct twin_configs *c = &o->groups[group].configs;
    return c->n == 0 ? NULL : &c->at[c->n - 1].members;
}

/* ---- configurations ----------------------------------------------------------------------------------- */

bool oracle_can_live(const struct oracle_group *g, const struct members *members, uint64_t without)
{
    size_t voters = 0;
    size_t there = 0;
    for (size_t i = 0; i < members->n; i++) {
        const struct member *m = &members->at[i];
        voters += m->role == MEMBER_VOTER;
        there += m->role == MEMBER_VOTER && m->id != without && g->twins[m->id].fate == FATE_PLACED;
    }
    return there > voters / 2;
}

bool oracle_can_spare(const struct oracle *o, size_t group, uint64_t id)
{
    const struct oracle_group *g = &o->groups[group];
    bool can = g->configs.n > 0 && oracle_can_live(g, &g->configs.at[g->configs.n - 1].members, id);
    for (size_t i = 0; i < g->proposed.n; i++) {
        const struct twin_config *c = &g->proposed.at[i];
        can = can && (c->index <= g->committed_n || oracle_can_live(g, &c->members, id));
    }
    return can;
}

void oracle_proposed(struct sim_world *w, size_t group, uint64_t index, const struct members *members)
{
    struct oracle_group *g = &w->oracle->groups[group];
    size_t kept = 0;
    for (size_t i = 0; i < g->proposed.n; i++) {
        if (g->proposed.at[i].index > g->committed_n) {
            g->proposed.at[kept++] = g->proposed.at[i];
        }
    }
    g->proposed.n = kept;
    oracle_add_config(&g->proposed, index, members);
}

static void oracle_commit_config(struct sim_world *w, size_t group, uint64_t index, const struct entry *entry)
{
    struct oracle_group *g = &w->oracle->groups[group];
    struct members members;
    if (members_decode(entry->data, &members) != DKV_OK) {
        world_violation(w, "configuration %" PRIu64 " cannot be read", index);
    }
    oracle_add_config(&g->configs, index, &members);
    uint64_t now = 0;
    for (size_t i = 0; i < members.n; i++) {
        now |= ONE(members.at[i].id);
    }
    for (uint64_t id = 1; id <= g->ids; id++) { /* a former member ends some time later */
        struct twin *t = &g->twins[id];
        if ((g->listed & ~now & ONE(id)) != 0 && t->fate == FATE_PLACED) {
            struct sim_place *p = &w->nodes[t->home].places[group];
            p->drop_at_ms = p->wanted == id && p->drop_at_ms == 0 ? world_soon(w, 1000) : p->drop_at_ms;
        }
    }
    g->listed |= now;
    w->totals.changes += index > 1;
    world_trace(w, "group %zu: configuration %" PRIu64 " is committed", group, index);
}

static bool oracle_same_members(const struct members *a, const struct members *b)
{
    return members_difference(a, b) == 0 && a->epoch == b->epoch;
}

/* The latest in the log is in use. */
static void oracle_config(const struct sim_node *n, size_t group)
{
    const struct twin *t = oracle_twin(n, group);
    struct members members = {0};
    uint64_t index = 0;
    bool committed = group_members(n->places[group].group, &members, &index);
    bool any = members.n > 0;
    const struct twin_config *last = t->configs.n > 0 ? &t->configs.at[t->configs.n - 1] : NULL;
    if (any != (last != NULL) ||
        (any && (index != last->index || !oracle_same_members(&members, &last->members)))) {
        world_violation(n->world,
                        "node %" PRIu64 " group %zu: the configuration in use is that of %" PRIu64
                        ", the latest in the log that of %" PRIu64,
                        n->id, group, any ? index : 0, last != NULL ? last->index : 0);
    }
    if (any && committed != (index <= t->commit)) {
        world_violation(n->world,
                        "node %" PRIu64 " group %zu: configuration %" PRIu64 " %s committed, up to %" PRIu64
                        " all is",
                        n->id, group, index, committed ? "is" : "is not", t->commit);
    }
}

/* ---- commit ------------------------------------------------------------------------------------------- */

struct oracle_quorum {
    size_t voters;
    size_t holders;
};

static struct oracle_quorum oracle_count(const struct sim_world *w, const struct oracle_group *g,
                                         const struct twin *judge, uint64_t index, uint64_t term)
{
    struct oracle_quorum q = {0};
    const struct twin_configs *configs = &judge->configs;
    const struct members *members = &configs->at[configs->n - 1].members;
    for (size_t i = 0; i < members->n; i++) {
        const struct member *m = &members->at[i];
        q.voters += m->role == MEMBER_VOTER;
        q.holders += m->role == MEMBER_VOTER && oracle_holds(w, &g->twins[m->id], index, term);
    }
    return q;
}

/* On a majority of the voters by the configuration of whoever commits first: the leader, or a follower whom
 * it told so and then ended. That follower may not have the leader's latest configuration yet. */
static void oracle_acknowledged(const struct sim_node *n, size_t group, uint64_t index, uint64_t term,
                                const struct group_status *status)
{
    const struct sim_world *w = n->world;
    const struct oracle_group *g = &w->oracle->groups[group];
    if (index == 1) {
        return; /* what everyone starts with */
    }
    struct oracle_quorum q = oracle_count(w, g, oracle_twin(n, group), index, term);
    uint64_t leader = status->term < g->leaders_cap ? g->leaders[status->term] : 0;
    if (q.holders <= q.voters / 2 && status->role != ROLE_LEADER && leader != 0) {
        q = oracle_count(w, g, &g->twins[leader], index, term);
    }
    if (q.holders <= q.voters / 2) {
        world_violation(w,
                        "group %zu: node %" PRIu64 " commits entry %" PRIu64 " of term %" PRIu64
                        ", durable on %zu of %zu voters",
                        group, n->id, index, term, q.holders, q.voters);
    }
}

static void oracle_commit(struct sim_node *n, size_t group, uint64_t index, const struct entry *entry)
{
    struct sim_world *w = n->world;
    struct oracle_group *g = &w->oracle->groups[group];
    if (index != g->committed_n + 1) {
        world_violation(w, "node %" PRIu64 " commits %" PRIu64 ", known are %zu", n->id, index,
                        g->committed_n);
    }
    struct group_status status;
    group_status(n->places[group].group, &status);
    oracle_acknowledged(n, group, index, entry->term, &status);
    uint64_t before = index == 1 ? 0 : g->committed[index - 2].hash;
    g->committed = seed_grow(g->committed, &g->committed_cap, index, sizeof(*g->committed));
    g->committed[g->committed_n++] =
        (struct committed){.term = entry->term, .hash = oracle_hash(before, entry), .in_term = status.term};
    if (entry->type == ENTRY_CHANGE) {
        oracle_commit_config(w, group, index, entry);
    }
}

void oracle_apply(struct sim_node *n, size_t group, uint64_t index, const struct entry *entry)
{
    struct sim_world *w = n->world;
    struct sim_place *p = &n->places[group];
    struct twin *t = oracle_twin(n, group);
    struct oracle_group *g = &w->oracle->groups[group];
    const struct twin_entry *mine = oracle_at(&t->log, index);
    if (index != t->applied + 1 || mine == NULL || mine->term != entry->term) {
        world_violation(w, "node %" PRIu64 " applies %" PRIu64 " after %" PRIu64, n->id, index, t->applied);
    }
    if (index > g->committed_n) {
        oracle_commit(n, group, index, entry);
    }
    t->applied = index;
    w->totals.applied++;
    p->hash = oracle_hash(p->hash, entry);
    p->applied = index;
    if (g->committed[index - 1].hash != p->hash || g->committed[index - 1].hash != mine->hash) {
        world_violation(w, "state machine safety: node %" PRIu64 " applies another entry at %" PRIu64, n->id,
                        index);
    }
}

/* The configuration in force at an index. */
static const struct twin_config *oracle_config_at(const struct oracle_group *g, uint64_t index)
{
    size_t i = g->configs.n;
    while (i > 0 && g->configs.at[i - 1].index > index) {
        i--;
    }
    return i == 0 ? NULL : &g->configs.at[i - 1];
}

void oracle_file(const struct sim_node *n, size_t group, const struct sim_file *f)
{
    const struct oracle_group *g = &n->world->oracle->groups[group];
    const struct committed *c = f->index <= g->committed_n ? &g->committed[f->index - 1] : NULL;
    const struct twin_config *config = oracle_config_at(g, f->index);
    if (c == NULL || c->term != f->term || c->hash != f->hash) {
        world_violation(n->world,
                        "node %" PRIu64 " group %zu: the snapshot at %" PRIu64 " is not what was applied",
                        n->id, group, f->index);
    }
    if (config == NULL || config->index != f->conf_index ||
        !oracle_same_members(&config->members, &f->members)) {
        world_violation(n->world,
                        "node %" PRIu64 " group %zu: the snapshot at %" PRIu64 " has configuration %" PRIu64
                        ", in force was %" PRIu64,
                        n->id, group, f->index, f->conf_index, config == NULL ? 0 : config->index);
    }
}

/* ---- leaders ------------------------------------------------------------------------------------------ */

/* A leader has every entry that was committed in an earlier term: the last of them, and so all before it. */
static void oracle_complete(const struct sim_node *n, size_t group, uint64_t term)
{
    const struct oracle_group *g = &n->world->oracle->groups[group];
    const struct twin *t = oracle_twin(n, group);
    uint64_t last = g->committed_n;
    while (last > 0 && g->committed[last - 1].in_term >= term) {
        last--;
    }
    const struct twin_entry *e = oracle_at(&t->log, last);
    if (last > t->log.base && (e == NULL || e->hash != g->committed[last - 1].hash)) {
        world_violation(n->world, "leader %" PRIu64 " of term %" PRIu64 " lacks committed entry %" PRIu64,
                        n->id, term, last);
    }
}

static void oracle_leader(struct sim_node *n, size_t group, uint64_t term)
{
    struct oracle_group *g = &n->world->oracle->groups[group];
    struct twin *t = oracle_twin(n, group);
    uint64_t id = n->places[group].replica;
    g->leaders = seed_grow(g->leaders, &g->leaders_cap, (size_t)term + 1, sizeof(*g->leaders));
    if (g->leaders[term] != 0 && g->leaders[term] != id) {
        world_violation(n->world, "two leaders of group %zu in term %" PRIu64 ": %" PRIu64 " and %" PRIu64,
                        group, term, g->leaders[term], id);
    }
    g->leaders[term] = id;
    if (t->lead_term != term) {
        t->lead_term = term;
        n->world->totals.elections++;
        world_trace(n->world, "group %zu: replica %" PRIu64 " on node %" PRIu64 " leads term %" PRIu64, group,
                    id, n->id, term);
        oracle_complete(n, group, term);
    }
}

static uint64_t oracle_last_term(const struct oracle_group *g, const struct twin_log *log)
{
    return log->n > 0 ? log->at[log->n - 1].term : log->base > 0 ? g->committed[log->base - 1].term : 0;
}

/* The candidate's log is at least as new as the voter's (Ongaro 2014, 3.6.1). */
static bool oracle_would_grant(const struct oracle_group *g, const struct twin_log *voter,
                               const struct twin_log *candidate)
{
    uint64_t own = oracle_last_term(g, voter);
    uint64_t asked = oracle_last_term(g, candidate);
    return asked != own ? asked > own : candidate->base + candidate->n >= voter->base + voter->n;
}

/* It stands, being a voter by its own log, and gets a majority of the voters that it knows. */
static bool oracle_would_win(const struct oracle_group *g, uint64_t id, uint64_t without)
{
    const struct twin *t = &g->twins[id];
    if (id == without || t->fate != FATE_PLACED || t->configs.n == 0) {
        return false;
    }
    const struct members *members = &t->configs.at[t->configs.n - 1].members;
    const struct member *self = members_find(members, id);
    size_t votes = 0;
    for (const struct member *m = members->at; m < members->at + members->n; m++) {
        const struct twin *voter = &g->twins[m->id];
        votes += m->role == MEMBER_VOTER && m->id != without && voter->fate == FATE_PLACED &&
                 oracle_would_grant(g, &voter->log, &t->log);
    }
    return self != NULL && self->role == MEMBER_VOTER && votes > members_voters(members) / 2;
}

void oracle_electable(const struct sim_world *w, size_t group)
{
    const struct oracle_group *g = &w->oracle->groups[group];
    if (g->committed_n <= 1) {
        return; /* a founder gets its first entry when it starts */
    }
    for (uint64_t lost = 1; lost <= g->ids; lost++) {
        bool well = g->twins[lost].fate != FATE_PLACED || !oracle_can_spare(w->oracle, group, lost);
        for (uint64_t id = 1; id <= g->ids && !well; id++) {
            well = oracle_would_win(g, id, lost);
        }
        if (!well) {
            world_violation(w, "group %zu could elect nobody if replica %" PRIu64 " were lost now", group,
                            lost);
        }
    }
}

void oracle_status(struct sim_node *n, size_t group)
{
    struct twin *t = oracle_twin(n, group);
    struct group_status status;
    group_status(n->places[group].group, &status);
    if (status.commit < t->commit) {
        world_violation(n->world, "node %" PRIu64 " commit index back from %" PRIu64 " to %" PRIu64, n->id,
                        t->commit, status.commit);
    }
    t->commit = status.commit;
    if (status.role == ROLE_LEADER) {
        oracle_leader(n, group, status.term);
    }
}

/* After all effects were carried out. */
void oracle_drained(struct sim_node *n, size_t group)
{
    oracle_status(n, group);
    oracle_config(n, group);
}
