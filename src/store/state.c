/* state.c - the life of a shard's state, and what is read from it and its views. */
#include "store/state_internal.h"

#include "base/limits.h"
#include "base/mem.h"
#include "store/sweep.h"
#include "topo/ring.h"

struct state_view {
    struct state *state;
    struct tree_view *tables[STATE_TABLES_END]; /* NULL: none, or closed */
};

static bool state_is_whole(const struct state *s)
{
    return s->keys != NULL && s->answers != NULL && s->depends != NULL && s->locks != NULL &&
           s->events != NULL && s->due != NULL;
}

struct state *state_new(uint32_t shard, const struct ring *ring)
{
    struct state *s = mem_zalloc(1, sizeof *s);
    if (s == NULL) {
        return NULL;
    }
    s->shard = shard;
    s->ring = ring;
    s->keys = tree_new();
    s->answers = answers_new();
    s->depends = depends_new();
    s->locks = tree_new();
    s->events = events_new(ring_shards(ring));
    s->due = tree_new();
    if (!state_is_whole(s)) {
        state_free(s);
        return NULL;
    }
    return s;
}

void state_free(struct state *s)
{
    if (s != NULL) {
        tree_free(s->keys);
        answers_free(s->answers);
        depends_free(s->depends);
        tree_free(s->locks);
        events_free(s->events);
        tree_free(s->due);
        buf_fini(&s->answer);
        mem_free(s);
    }
}

struct tree *state_tree(const struct state *s, enum state_table table)
{
    switch (table) {
    case STATE_ANSWERS:
        return answers_tree(s->answers);
    case STATE_DEPENDS:
        return depends_tree(s->depends);
    case STATE_LOCKS:
        return s->locks;
    case STATE_EVENTS:
        return events_tree(s->events);
    case STATE_KEYS:
        break;
    }
    return s->keys;
}

/* By a number below STATE_TREES: the tables have their own. */
static struct tree *state_tree_at(const struct state *s, unsigned number)
{
    if (number < STATE_KEYS) {
        return s->due;
    }
    return number < STATE_TABLES_END ? state_tree(s, (enum state_table)number) : answers_due_tree(s->answers);
}

bool state_owns(const struct state *s, struct slice key)
{
    return ring_find(s->ring, key) == s->shard;
}

void state_skip(struct state *s, uint64_t index)
{
    ensure(index > s->index);
    s->index = index;
}

struct state_item state_item_of(enum state_table table, const struct record *r)
{
    return (struct state_item){.table = table,
                               .key = record_key(r),
                               .value = record_value(r),
                               .id = r->id,
                               .version = r->version,
                               .expires = r->expires};
}

/* Without the millisecond that is added to each because log time is cut to them. */
uint64_t state_ttl(uint64_t expires, uint64_t log_time)
{
    if (expires == 0) {
        return 0;
    }
    return expires > log_time + 1 ? expires - log_time - 1 : 1;
}

dkv_err state_get(const struct state *s, struct slice key, struct state_item *out)
{
    if (!state_owns(s, key)) {
        return DKV_WRONG_SHARD;
    }
    const struct record *r = tree_find(s->keys, key);
    if (r == NULL) {
        return DKV_NOT_FOUND;
    }
    *out = state_item_of(STATE_KEYS, r);
    return DKV_OK;
}

/* Keys with a prefix stand together, so a scan begins at the larger of the two and ends where the prefix
 * does. */
static struct slice state_scan_from(struct slice prefix, struct slice from)
{
    return slice_cmp(from, prefix) > 0 ? from : prefix;
}

static void state_visit(struct tree_cursor *c, struct slice prefix, state_visit_fn visit, void *ctx)
{
    for (const struct record *r = tree_next(c); r != NULL; r = tree_next(c)) {
        struct state_item item = state_item_of(STATE_KEYS, r);
        if (!slice_has_prefix(item.key, prefix) || !visit(ctx, &item)) {
            return;
        }
    }
}

void state_scan(const struct state *s, struct slice prefix, struct slice from, state_visit_fn visit,
                void *ctx)
{
    struct tree_cursor c;
    tree_seek(s->keys, state_scan_from(prefix, from), &c);
    state_visit(&c, prefix, visit, ctx);
}

/* Place c behind all keys that begin with prefix: before the first key not below the shortest text that is
 * above all of them. */
static void state_seek_behind(const struct state *s, struct slice prefix, struct tree_cursor *c)
{
    uint8_t above[KEY_BYTES_MAX];
    size_t len = prefix.len;
    while (len > 0 && prefix.data[len - 1] == UINT8_MAX) {
        len--;
    }
    if (len == 0) {
        tree_seek_end(s->keys, c);
        return;
    }
    memcpy(above, prefix.data, len);
    above[len - 1]++;
    tree_seek(s->keys, slice_of(above, len), c);
}

void state_scan_down(const struct state *s, struct slice prefix, struct slice from, state_visit_fn visit,
                     void *ctx)
{
    struct tree_cursor c;
    if (prefix.len > KEY_BYTES_MAX) {
        return;
    }
    if (from.len == 0 || (slice_cmp(from, prefix) > 0 && !slice_has_prefix(from, prefix))) {
        state_seek_behind(s, prefix, &c);
    } else {
        tree_seek(s->keys, from, &c);
    }
    for (const struct record *r = tree_prev(&c); r != NULL; r = tree_prev(&c)) {
        struct state_item item = state_item_of(STATE_KEYS, r);
        if (!slice_has_prefix(item.key, prefix) || !visit(ctx, &item)) {
            return;
        }
    }
}

uint64_t state_next_expiry(const struct state *s)
{
    struct due_entry first;
    return due_first(s->due, &first) ? first.time : UINT64_MAX;
}

const struct events *state_events(const struct state *s)
{
    return s->events;
}

void state_add_to_token(const struct state *s, struct token *token)
{
    depends_add_to(s->depends, token);
    token_add(token, (struct token_place){.shard = s->shard, .index = s->index});
}

uint64_t state_depends(const struct state *s)
{
    return tree_keys(depends_tree(s->depends));
}

uint64_t state_index(const struct state *s)
{
    return s->index;
}

uint64_t state_log_time(const struct state *s)
{
    return s->log_time;
}

uint64_t state_keys(const struct state *s)
{
    return tree_keys(s->keys);
}

/* Each lock is due once. */
uint64_t state_keys_expiring(const struct state *s)
{
    return tree_keys(s->due) - tree_keys(s->locks);
}

uint64_t state_locks(const struct state *s)
{
    return tree_keys(s->locks);
}

uint64_t state_bytes(const struct state *s)
{
    return tree_bytes(s->keys);
}

uint64_t state_memory(const struct state *s)
{
    return tree_memory(s->keys) + answers_memory(s->answers) + tree_memory(depends_tree(s->depends)) +
           tree_memory(s->locks) + events_memory(s->events) + tree_memory(s->due);
}

uint64_t state_held(const struct state *s)
{
    return tree_keys(s->keys) == 0 ? 0 : tree_memory(s->keys) / tree_keys(s->keys) * tree_held(s->keys);
}

uint64_t state_answers_memory_if_due(const struct state *s, uint64_t log_time)
{
    return answers_next_due(s->answers) < log_time ? answers_memory(s->answers) : 0;
}

bool state_recall(const struct state *s, const struct write_id *id, uint64_t log_time,
                  struct state_result *out)
{
    return answers_recall(s->answers, id, log_time, out);
}

bool state_sweep(struct state *s, struct sweep *sweep)
{
    bool has_more = sweep->tree == STATE_EVENTS ? events_sweep(s->events, sweep)
                                                : tree_sweep(state_tree_at(s, sweep->tree), sweep);
    if (!has_more) {
        sweep->tree = (sweep->tree + 1) % STATE_TREES;
    }
    return has_more || sweep->tree != 0;
}

/* ---- views -------------------------------------------------------------------------------------------- */

struct state_view *state_view_open(struct state *s)
{
    struct state_view *v = mem_zalloc(1, sizeof *v);
    if (v == NULL) {
        return NULL;
    }
    v->state = s;
    for (enum state_table t = STATE_KEYS; t < STATE_TABLES_END; t++) {
        v->tables[t] = tree_view_open(state_tree(s, t));
        if (v->tables[t] == NULL) {
            bool done = state_view_close(v);
            ensure(done); /* nothing was changed since it was opened */
            return NULL;
        }
    }
    return v;
}

/* One slice of work: a table that held nothing for views costs nothing, and is no reason to stop. */
bool state_view_close(struct state_view *v)
{
    for (enum state_table t = STATE_KEYS; t < STATE_TABLES_END; t++) {
        struct tree *tree = state_tree(v->state, t);
        if (v->tables[t] == NULL) {
            continue;
        }
        bool was_idle = tree_held(tree) == 0;
        if (!tree_view_close(tree, v->tables[t])) {
            return false;
        }
        v->tables[t] = NULL;
        if (!was_idle && t + 1 < STATE_TABLES_END) {
            return false;
        }
    }
    mem_free(v);
    return true;
}

void state_view_each(const struct state_view *v, enum state_table table, struct slice from,
                     state_visit_fn visit, void *ctx)
{
    struct tree_cursor c;
    tree_view_seek(v->tables[table], from, &c);
    for (const struct record *r = tree_next(&c); r != NULL; r = tree_next(&c)) {
        struct state_item item = state_item_of(table, r);
        if (!visit(ctx, &item)) {
            return;
        }
    }
}

uint64_t state_view_records(const struct state_view *v, enum state_table table)
{
    return tree_view_keys(v->tables[table]);
}

uint32_t state_view_version(const struct state_view *v)
{
    return state_view_records(v, STATE_EVENTS) > 0 ? 2 : 1;
}
