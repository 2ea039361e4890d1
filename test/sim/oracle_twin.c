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

/* Hashes of tables and of events are sums, so that the twin need not go through all keys and events again
 * after each entry. Those of replicas are made anew whenever they are compared. */

static uint64_t twin_hash_record(enum state_table table, const struct record *r) /* r NULL: none */
{
    if (r == NULL) {
        return 0;
    }
    struct state_item item = state_item_of(table, r);
    return state_hash_item(0, &item);
}

static uint64_t twin_hash_table(const struct state *s, enum state_table table)
{
    uint64_t sum = 0;
    struct tree_cursor c;
    tree_seek(state_tree(s, table), (struct slice){0}, &c);
    for (const struct record *r = tree_next(&c); r != NULL; r = tree_next(&c)) {
        sum += twin_hash_record(table, r);
    }
    return sum;
}

static uint64_t twin_hash_key(const struct state *s, struct slice key)
{
    return twin_hash_record(STATE_KEYS, tree_find(s->keys, key));
}

static bool twin_add_event(void *ctx, const struct event *e)
{
    uint64_t *sum = ctx;
    uint64_t place = mix(e->index, (uint64_t)e->ordinal << 8 | (uint64_t)e->kind);
    *sum += mix(mix(mix(place, e->version), hash64(e->key)), hash64(e->value));
    return true;
}

static uint64_t twin_hash_events(const struct state *s, uint64_t from)
{
    uint64_t sum = 0;
    events_each(state_events(s), from, 0, twin_add_event, &sum); /* false: there are none */
    return sum;
}

static uint64_t twin_hash_state(const struct state *s, uint64_t keys, uint64_t events)
{
    uint64_t hash = mix(mix(keys, events_gone(state_events(s))), events);
    for (enum state_table t = STATE_KEYS + 1; t < STATE_EVENTS; t++) {
        hash = mix(hash, twin_hash_table(s, t));
    }
    return hash;
}

uint64_t twin_state_hash(const struct state *state, const struct meta *meta)
{
    if (state == NULL) {
        return hash64(meta_map(meta));
    }
    return twin_hash_state(state, twin_hash_table(state, STATE_KEYS),
                           twin_hash_events(state, events_gone(state_events(state)) + 1));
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
    return twin_hash_state(t->state, t->keys, t->events);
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
    bool is_put = c.op == COMMAND_PUT;
    uint64_t others = is_put ? t->keys - twin_hash_key(t->state, c.key) : 0;
    state_apply(t->state, index, &c, &result);
    t->keys = is_put ? others + twin_hash_key(t->state, c.key) : twin_hash_table(t->state, STATE_KEYS);
    return twin_hash_write(c.key, is_put ? &c.value : NULL);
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
