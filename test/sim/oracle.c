/* oracle.c - the shadows of all replicas, kept by the taps of all nodes. */
#include "sim/oracle_internal.h"

#include "base/limits.h"
#include "base/mem.h"
#include "lib/seeds.h"

struct shadow *oracle_shadow(const struct twin *t, uint64_t replica)
{
    for (size_t i = 0; i < t->shadows_n; i++) {
        if (t->shadows[i]->replica == replica) {
            return t->shadows[i];
        }
    }
    return NULL;
}

const struct shadow_entry *shadow_at(const struct shadow *s, uint64_t index)
{
    return index >= 1 && index <= s->n ? &s->log[index - 1] : NULL;
}

static void shadow_push(struct shadow *s, const struct shadow_entry *e)
{
    s->log = seed_grow(s->log, &s->cap, s->n + 1, sizeof *s->log);
    s->log[s->n++] = *e;
}

/* The log up to index is what was applied: all a snapshot says of it. */
static void shadow_fill(struct shadow *s, const struct twin *t, uint64_t index, uint64_t batch)
{
    ensure(index <= t->n);
    s->n = 0;
    for (uint64_t i = 0; i < index; i++) {
        struct shadow_entry e = t->applied[i].entry;
        e.batch = batch;
        shadow_push(s, &e);
    }
}

static void shadow_append(struct shadow *s, struct twin *t, const struct entry *e, uint64_t batch)
{
    struct shadow_entry next = twin_chain(t, shadow_at(s, s->n), s->n + 1, e);
    next.batch = batch;
    shadow_push(s, &next);
}

static struct looked oracle_look(const struct watch *w, uint32_t group, uint64_t replica)
{
    struct oracle *o = w->oracle;
    ensure(group < o->twin_count);
    struct twin *t = &o->twins[group];
    struct shadow *s = oracle_shadow(t, replica);
    if (s == NULL) {
        ensure(t->shadows_n < TWIN_REPLICAS_MAX);
        s = mem_zalloc(1, sizeof *s);
        ensure(s != NULL);
        *s = (struct shadow){.replica = replica, .node = w->node};
        t->shadows[t->shadows_n++] = s;
    }
    if (s->lost || s->node != w->node) {
        sim_violation(o->sim, "replica %llu of group %u comes back on node %u", (unsigned long long)replica,
                      group, w->node);
    }
    return (struct looked){.o = o, .twin = t, .shadow = s, .group = group};
}

/* ---- the tap ------------------------------------------------------------------------------------------ */

static void on_start(void *ctx, uint32_t group, uint64_t replica, const struct group_saved *saved)
{
    struct looked l = oracle_look(ctx, group, replica);
    struct shadow *s = l.shadow;
    struct shadow was = *s;
    uint64_t first = saved->first == 0 ? 1 : saved->first;
    uint64_t begun = saved->n > 0 ? first - 1 : saved->snapshot.index;
    *s = (struct shadow){.replica = replica,
                         .node = was.node,
                         .snapshot = saved->snapshot.index,
                         .marked = saved->snapshot.index};
    if (saved->snapshot.index > l.twin->n) {
        sim_violation(l.o->sim, "node %u starts with a snapshot of group %u up to %llu, applied is %zu",
                      s->node, group, (unsigned long long)saved->snapshot.index, l.twin->n);
    }
    shadow_fill(s, l.twin, begun, 0);
    for (size_t i = 0; i < saved->n; i++) {
        shadow_append(s, l.twin, &saved->entries[i], 0);
    }
    s->durable = (struct shadow_vote){.term = saved->term, .vote = saved->vote};
    s->applied = saved->snapshot.index;
    rule_found(&l, saved, &was);
    mem_free(was.log);
}

static void oracle_put_vote(const struct looked *l, const struct effect *e, uint64_t batch)
{
    struct shadow *s = l->shadow;
    rule_vote(l, e->vote.term, e->vote.vote);
    if (s->pending_n > 0 && s->pending[s->pending_n - 1].batch == batch) {
        s->pending_n--; /* durable together: one that wakes may hear of any number of terms at once */
    }
    ensure(s->pending_n < SHADOW_VOTES_MAX);
    s->pending[s->pending_n++] =
        (struct shadow_vote){.term = e->vote.term, .vote = e->vote.vote, .batch = batch};
}

static void oracle_put_entries(const struct looked *l, const struct effect *e, uint64_t batch)
{
    struct shadow *s = l->shadow;
    uint64_t first = e->entries.first;
    if (first > s->n + 1) {
        sim_violation(l->o->sim, "node %u leaves a hole in group %u before %llu", s->node, l->group,
                      (unsigned long long)first);
    }
    rule_cut(l, first);
    s->n = first - 1;
    for (size_t i = 0; i < e->entries.n; i++) {
        rule_version(l, &e->entries.entries[i]);
        shadow_append(s, l->twin, &e->entries.entries[i], batch);
        rule_match(l, first + i);
    }
}

static void oracle_install(const struct looked *l, const struct effect *e, uint64_t batch)
{
    rule_install(l, e->install.index, e->install.term);
    shadow_fill(l->shadow, l->twin, e->install.index, batch);
    l->shadow->snapshot = e->install.index;
    l->shadow->snapshot_batch = batch;
    l->shadow->applied = e->install.index;
    l->o->watches[l->shadow->node].installed = true;
    l->o->sim->totals.installed++;
}

static void on_effect(void *ctx, uint32_t group, uint64_t replica, const struct effect *e, uint64_t batch)
{
    struct looked l = oracle_look(ctx, group, replica);
    switch (e->kind) {
    case EFFECT_VOTE:
        oracle_put_vote(&l, e, batch);
        break;
    case EFFECT_ENTRIES:
        oracle_put_entries(&l, e, batch);
        break;
    case EFFECT_SEND:
        rule_send(&l, e->send.body);
        break;
    case EFFECT_APPLY:
        rule_apply(&l, e->apply.index, &e->apply.entry);
        break;
    case EFFECT_INSTALL:
        oracle_install(&l, e, batch);
        break;
    case EFFECT_ROLE:
        break;
    }
}

static void on_status(void *ctx, uint32_t group, uint64_t replica, const struct group *g)
{
    struct looked l = oracle_look(ctx, group, replica);
    rule_status(&l, g);
    rule_state(&l);
}

static void shadow_settle(struct shadow *s, uint64_t batch)
{
    size_t done = 0;
    while (done < s->pending_n && s->pending[done].batch <= batch) {
        s->durable = s->pending[done++];
    }
    memmove(s->pending, s->pending + done, (s->pending_n - done) * sizeof s->pending[0]);
    s->pending_n -= done;
}

static void on_durable(void *ctx, uint64_t batch)
{
    struct watch *w = ctx;
    w->durable = batch;
    for (uint32_t g = 0; g < w->oracle->twin_count; g++) {
        const struct twin *t = &w->oracle->twins[g];
        for (size_t i = 0; i < t->shadows_n; i++) {
            if (t->shadows[i]->node == w->node && !t->shadows[i]->lost) {
                shadow_settle(t->shadows[i], batch);
            }
        }
    }
}

static void on_snapshot(void *ctx, uint32_t group, uint64_t replica, uint64_t index)
{
    struct looked l = oracle_look(ctx, group, replica);
    if (index > l.shadow->applied) {
        sim_violation(l.o->sim, "node %u took a snapshot of group %u up to %llu, applied is %llu",
                      l.shadow->node, group, (unsigned long long)index,
                      (unsigned long long)l.shadow->applied);
    }
    l.shadow->snapshot = index;
    l.shadow->snapshot_batch = 0;
    l.shadow->marked = index;
    l.o->sim->totals.snapshots++;
}

static void on_doubt(void *ctx, uint32_t group, uint64_t replica, bool begins)
{
    struct looked l = oracle_look(ctx, group, replica);
    sim_trace(l.o->sim, "group %u: n%u %s", group, l.shadow->node, begins ? "is in doubt" : "is repaired");
    rule_doubt(&l, begins);
    l.o->sim->totals.doubts += begins;
    l.o->sim->totals.repaired += !begins;
}

/* ---- life --------------------------------------------------------------------------------------------- */

struct oracle *oracle_new(struct sim *s)
{
    struct oracle *o = mem_zalloc(1, sizeof *o);
    ensure(o != NULL);
    o->sim = s;
    o->ring = ring_new(s->world->map);
    o->twin_count = s->world->map->shard_count;
    o->twins = mem_zalloc(o->twin_count, sizeof *o->twins);
    o->entries = mem_zalloc(APPEND_ENTRIES_MAX, sizeof *o->entries);
    ensure(o->ring != NULL);
    ensure(o->twins != NULL);
    ensure(o->entries != NULL);
    for (uint32_t i = 0; i < o->twin_count; i++) {
        twin_init(o, i);
    }
    for (uint32_t i = 1; i <= s->world->node_count; i++) {
        o->watches[i] = (struct watch){.oracle = o, .node = i};
        s->world->hosts[i].tap = (struct node_tap){
            .ctx = &o->watches[i],
            .start = on_start,
            .effect = on_effect,
            .status = on_status,
            .durable = on_durable,
            .snapshot = on_snapshot,
            .doubt = on_doubt,
        };
    }
    return o;
}

void oracle_free(struct oracle *o)
{
    if (o == NULL) {
        return;
    }
    for (uint32_t i = 0; i < o->twin_count; i++) {
        twin_fini(&o->twins[i]);
    }
    ring_free(o->ring);
    mem_free(o->twins);
    mem_free(o->entries);
    mem_free(o);
}

/* Batches are counted anew after a start: say now which entries are durable. */
static void shadow_down(struct shadow *s, uint64_t durable)
{
    for (size_t i = 0; i < s->n; i++) {
        s->log[i].batch = s->log[i].batch <= durable ? 0 : UINT64_MAX;
    }
    s->marked = s->snapshot_batch <= durable ? s->snapshot : s->marked;
    s->snapshot_batch = s->snapshot_batch <= durable ? 0 : UINT64_MAX;
    s->pending_n = 0;
    s->commit = 0;
    s->lead_term = 0;
}

void oracle_down(struct oracle *o, uint32_t node)
{
    for (uint32_t g = 0; g < o->twin_count; g++) {
        for (size_t i = 0; i < o->twins[g].shadows_n; i++) {
            struct shadow *s = o->twins[g].shadows[i];
            if (s->node == node && !s->lost) {
                shadow_down(s, o->watches[node].durable);
            }
        }
    }
    o->watches[node].durable = 0;
    o->watches[node].installed = false;
}

void oracle_lost(struct oracle *o, uint32_t node)
{
    for (uint32_t g = 0; g < o->twin_count; g++) {
        for (size_t i = 0; i < o->twins[g].shadows_n; i++) {
            struct shadow *s = o->twins[g].shadows[i];
            s->lost = s->lost || s->node == node;
        }
    }
}

void oracle_acknowledged(const struct oracle *o, uint32_t shard, uint64_t index, struct slice key,
                         const struct slice *value)
{
    ensure(shard < o->twin_count);
    const struct twin *t = &o->twins[shard];
    if (index == 0 || index > t->n || t->applied[index - 1].write != twin_hash_write(key, value)) {
        sim_violation(o->sim, "a write of %.*s was acknowledged as entry %llu of shard %u, which it is not",
                      (int)key.len, (const char *)key.data, (unsigned long long)index, shard);
    }
}

uint64_t oracle_applied(const struct oracle *o, uint32_t group)
{
    return o->twins[group].n;
}

bool oracle_has_installed(const struct oracle *o, uint32_t node)
{
    return o->watches[node].installed;
}

void oracle_flipped(struct oracle *o, uint32_t shard)
{
    o->twins[shard].flipped = true;
}

bool oracle_is_sound(const struct oracle *o, uint32_t shard)
{
    const struct twin *t = &o->twins[shard];
    for (size_t i = 0; i < t->shadows_n; i++) {
        if (!t->shadows[i]->lost && !rule_is_sound(o, t, t->shadows[i], shard)) {
            return false;
        }
    }
    return true;
}

void oracle_served(const struct oracle *o, uint32_t node, const struct reply *reply)
{
    const struct host *h = &o->sim->world->hosts[node];
    if (reply->err == DKV_OK && !reply->forwarded && h->up && node_is_in_doubt(h->node, reply->shard)) {
        sim_violation(o->sim, "node %u answers a read of shard %u from a state in doubt", node, reply->shard);
    }
}

uint32_t oracle_level(const struct oracle *o)
{
    struct map *map = NULL;
    dkv_err err = map_decode(meta_map(o->twins[META_GROUP].meta), &map);
    ensure(err == DKV_OK);
    uint32_t level = map->feature_level;
    map_free(map);
    return level;
}
