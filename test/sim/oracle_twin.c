/* oracle_twin.c - the one history of a group that all its replicas share. */
#include "sim/oracle_internal.h"

#include "base/hash.h"
#include "base/mem.h"
#include "lib/seeds.h"
#include "proto/command.h"
#include "store/state_internal.h"

static uint64_t mix(uint64_t h, uint64_t v)
{
    h = (h ^ v) * 0xBF58476D1CE4E5B9ull;
    return h ^ (h >> 29);
}

void twin_init(struct oracle *o, uint32_t group)
{
    struct twin *t = &o->twins[group];
    t->configs = mem_zalloc(TWIN_CONFIGS_MAX, sizeof *t->configs);
    ensure(t->configs != NULL);
    if (group == META_GROUP) {
        t->meta = meta_new(o->sim->world->map);
        ensure(t->meta != NULL);
    } else {
        t->state = state_new(group, o->ring);
        ensure(t->state != NULL);
    }
}

void twin_fini(struct twin *t)
{
    for (size_t i = 0; i < t->shadows_n; i++) {
        mem_free(t->shadows[i]->log);
        mem_free(t->shadows[i]);
    }
    mem_free(t->applied);
    mem_free(t->configs);
    mem_free(t->leaders);
    state_free(t->state);
    meta_free(t->meta);
}

/* ---- configurations ----------------------------------------------------------------------------------- */

uint64_t twin_hash_members(const struct members *m)
{
    struct buf b = {0};
    members_encode(m, &b);
    uint64_t hash = hash64(buf_slice(&b));
    buf_fini(&b);
    return hash;
}

const struct members *twin_members(const struct twin *t, uint64_t hash)
{
    for (size_t i = 0; i < t->configs_n; i++) {
        if (t->configs[i].hash == hash) {
            return &t->configs[i].members;
        }
    }
    return NULL;
}

static uint64_t twin_learn(struct twin *t, struct slice data)
{
    struct members m;
    dkv_err err = members_decode(data, &m);
    ensure(err == DKV_OK);
    uint64_t hash = twin_hash_members(&m);
    if (twin_members(t, hash) == NULL) {
        ensure(t->configs_n < TWIN_CONFIGS_MAX);
        t->configs[t->configs_n++] = (struct config_seen){.hash = hash, .members = m};
    }
    return hash;
}

struct shadow_entry twin_chain(struct twin *t, const struct shadow_entry *before, uint64_t index,
                               const struct entry *e)
{
    struct shadow_entry after = {0};
    if (before != NULL) {
        after = *before;
    }
    after.term = e->term;
    after.hash = mix(mix(mix(after.hash, e->term), (uint64_t)e->type), hash64(e->data));
    if (e->type == ENTRY_CHANGE) {
        after.members = twin_learn(t, e->data);
        after.changed = index;
    }
    return after;
}

/* ---- what was applied --------------------------------------------------------------------------------- */

uint64_t twin_hash_write(struct slice key, const struct slice *value)
{
    return mix(hash64(key), value == NULL ? 1 : hash64(*value) | 2);
}

/* ---- states ------------------------------------------------------------------------------------------- */

/* Of everything but events, which are far more than all else. */
static uint64_t twin_hash_tables(const struct state *s)
{
    uint64_t hash = 0;
    for (enum state_table t = STATE_KEYS; t < STATE_EVENTS; t++) {
        struct tree_cursor c;
        tree_seek(state_tree(s, t), (struct slice){0}, &c);
        for (const struct record *r = tree_next(&c); r != NULL; r = tree_next(&c)) {
            struct state_item item = state_item_of(t, r);
            hash = state_hash_item(hash, &item);
        }
    }
    return hash;
}

static bool twin_add_event(void *ctx, const struct event *e)
{
    uint64_t *sum = ctx;
    uint64_t place = mix(e->index, (uint64_t)e->ordinal << 8 | (uint64_t)e->kind);
    *sum += mix(mix(mix(place, e->version), hash64(e->key)), hash64(e->value));
    return true;
}

/* A sum, so that those of a further entry are added to it. */
static uint64_t twin_hash_events(const struct state *s, uint64_t from)
{
    uint64_t sum = 0;
    events_each(state_events(s), from, 0, twin_add_event, &sum); /* false: there are none */
    return sum;
}

static uint64_t twin_hash_state(const struct state *s, uint64_t events)
{
    return mix(mix(twin_hash_tables(s), events_gone(state_events(s))), events);
}

uint64_t twin_state_hash(const struct state *state, const struct meta *meta)
{
    return state == NULL
               ? hash64(meta_map(meta))
               : twin_hash_state(state, twin_hash_events(state, events_gone(state_events(state)) + 1));
}

/* The same of the twin's own state, to which the entry at index was applied just now. */
static uint64_t twin_own_hash(struct twin *t, uint64_t index)
{
    if (t->state == NULL) {
        return twin_state_hash(NULL, t->meta);
    }
    uint64_t gone = events_gone(state_events(t->state));
    bool fewer = gone != t->events_gone; /* or the first */
    t->events = fewer ? twin_hash_events(t->state, gone + 1) : t->events + twin_hash_events(t->state, index);
    t->events_gone = gone;
    return twin_hash_state(t->state, t->events);
}

/* ---- entries ------------------------------------------------------------------------------------------ */

static uint64_t twin_command(struct twin *t, uint64_t index, struct slice data)
{
    struct command c;
    struct state_result result;
    dkv_err err = command_decode(data, &c);
    ensure(err == DKV_OK);
    if (t->state == NULL) {
        meta_apply(t->meta, index, &c, &result);
        return 0;
    }
    state_apply(t->state, index, &c, &result);
    return twin_hash_write(c.key, c.op == COMMAND_PUT ? &c.value : NULL);
}

void twin_apply(struct oracle *o, uint32_t group, const struct shadow_entry *shadow,
                const struct entry *entry, uint64_t in_term)
{
    struct twin *t = &o->twins[group];
    uint64_t index = t->n + 1;
    struct applied a = {.entry = *shadow, .in_term = in_term};
    a.entry.batch = 0;
    if (entry->type == ENTRY_COMMAND) {
        a.write = twin_command(t, index, entry->data);
    } else if (t->state != NULL) {
        state_skip(t->state, index);
    } else {
        meta_skip(t->meta, index);
    }
    a.state = twin_own_hash(t, index);
    t->applied = seed_grow(t->applied, &t->cap, t->n + 1, sizeof *t->applied);
    t->applied[t->n++] = a;
    o->sim->totals.applied++;
    o->sim->totals.changes += entry->type == ENTRY_CHANGE && index > 1;
}
