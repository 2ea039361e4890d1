/* keep.c - what of the journal is still needed, where it lies, and what may go. */
#include "wal/keep.h"

#include "base/limits.h"
#include "base/mem.h"
#include "wal/gather.h"
#include "wal/record.h"

void keep_fini(struct keep *k)
{
    for (size_t i = 0; i < k->group_count; i++) {
        mem_free(k->groups[i].runs);
    }
    for (size_t i = 0; i < k->note_count; i++) {
        buf_fini(&k->notes[i].value);
    }
    mem_free(k->groups);
    mem_free(k->notes);
    mem_free(k->segments);
    *k = (struct keep){0};
}

bool keep_ok(const struct keep *k)
{
    return !k->failed;
}

/* Room for want elements of size bytes at *array, which has room for *room. */
static bool keep_grow(struct keep *k, void **array, size_t *room, size_t want, size_t size)
{
    if (want <= *room) {
        return true;
    }
    size_t more = 2 * *room > want ? 2 * *room : want;
    void *grown = mem_realloc(*array, more * size);
    if (grown == NULL) {
        k->failed = true;
        return false;
    }
    *array = grown;
    *room = more;
    return true;
}

/* NULL: memory ran out. Only as many groups are kept as there are, in steps. */
static struct keep_group *keep_group(struct keep *k, uint32_t id)
{
    ensure(id <= SHARDS_MAX);
    if (id >= k->group_count) {
        size_t room = k->group_count;
        void *groups = k->groups;
        if (!keep_grow(k, &groups, &room, (size_t)id + 1, sizeof *k->groups)) {
            return NULL;
        }
        k->groups = groups;
        memset(k->groups + k->group_count, 0, (room - k->group_count) * sizeof *k->groups);
        k->group_count = room;
    }
    return &k->groups[id];
}

/* ---- what is put ------------------------------------------------------------------------------------- */

void keep_replica(struct keep *k, uint32_t group, uint64_t replica, bool anew, uint64_t batch)
{
    struct keep_group *g = keep_group(k, group);
    if (g == NULL) {
        return;
    }
    if (anew) {
        *g = (struct keep_group){.runs = g->runs, .run_room = g->run_room};
        k->changed = true;
    }
    g->replica = replica;
    g->replica_batch = batch;
}

void keep_vote(struct keep *k, uint32_t group, uint64_t term, uint64_t vote, uint64_t batch)
{
    struct keep_group *g = keep_group(k, group);
    if (g != NULL) {
        g->term = term;
        g->vote = vote;
        g->vote_batch = batch;
    }
}

void keep_mark(struct keep *k, uint32_t group, const struct journal_mark *mark, uint64_t batch)
{
    struct keep_group *g = keep_group(k, group);
    if (g == NULL) {
        return;
    }
    if (mark->anew) {
        g->run_count = 0;
        g->released = mark->index;
        k->changed = true;
    }
    g->mark = *mark;
    g->mark_batch = batch;
}

void keep_commit(struct keep *k, uint32_t group, uint64_t batch)
{
    struct keep_group *g = keep_group(k, group);
    if (g != NULL) {
        g->commit_batch = batch;
    }
}

static struct keep_note *keep_find_note(struct keep *k, uint32_t key)
{
    for (size_t i = 0; i < k->note_count; i++) {
        if (k->notes[i].key == key) {
            return &k->notes[i];
        }
    }
    struct keep_note *grown = mem_realloc(k->notes, (k->note_count + 1) * sizeof *grown);
    if (grown == NULL) {
        k->failed = true;
        return NULL;
    }
    k->notes = grown;
    k->notes[k->note_count] = (struct keep_note){.key = key};
    return &k->notes[k->note_count++];
}

void keep_note(struct keep *k, uint32_t key, struct slice value, uint64_t batch)
{
    struct keep_note *n = keep_find_note(k, key);
    if (n != NULL) {
        buf_reset(&n->value);
        buf_put(&n->value, value);
        n->batch = batch;
        k->failed = k->failed || !buf_ok(&n->value);
    }
}

/* The complete segment that a batch lies in; segment_count: in one that is not complete. */
static size_t keep_segment_of(const struct keep *k, uint64_t batch)
{
    size_t i = k->segment_count;
    while (i > 0 && batch <= k->segments[i - 1].last) {
        i--;
    }
    return i;
}

/* Of the last runs that are placed those that lie in one segment become one. */
static void keep_merge(const struct keep *k, struct keep_group *g)
{
    size_t n = g->run_count;
    while (n > 0 && g->runs[n - 1].batch > k->placed) {
        n--;
    }
    while (n > 1 && keep_segment_of(k, g->runs[n - 1].batch) == keep_segment_of(k, g->runs[n - 2].batch)) {
        g->runs[n - 2].high = g->runs[n - 1].high;
        memmove(&g->runs[n - 1], &g->runs[n], (g->run_count - n) * sizeof *g->runs);
        g->run_count--;
        n--;
    }
}

static void keep_truncate(struct keep *k, uint32_t group, uint64_t from)
{
    struct keep_group *g = keep_group(k, group);
    while (g != NULL && g->run_count > 0 && g->runs[g->run_count - 1].high >= from) {
        uint64_t below = g->run_count > 1 ? g->runs[g->run_count - 2].high : g->released;
        if (from > below + 1) {
            g->runs[g->run_count - 1].high = from - 1;
            return;
        }
        g->run_count--;
        k->changed = true;
    }
}

void keep_entry(struct keep *k, uint32_t group, uint64_t index, uint64_t batch)
{
    keep_truncate(k, group, index);
    struct keep_group *g = keep_group(k, group);
    if (g == NULL || index <= g->released) {
        return;
    }
    if (g->run_count > 0 && g->runs[g->run_count - 1].batch == batch) {
        g->runs[g->run_count - 1].high = index;
        return;
    }
    keep_merge(k, g);
    void *runs = g->runs;
    if (keep_grow(k, &runs, &g->run_room, g->run_count + 1, sizeof *g->runs)) {
        g->runs = runs;
        g->runs[g->run_count++] = (struct keep_run){.batch = batch, .high = index};
    }
}

static void keep_drop_runs(struct keep_group *g, size_t n)
{
    g->run_count -= n;
    if (n > 0 && g->run_count > 0) {
        memmove(g->runs, g->runs + n, g->run_count * sizeof *g->runs);
    }
}

void keep_release(struct keep *k, uint32_t group, uint64_t index)
{
    struct keep_group *g = keep_group(k, group);
    if (g == NULL || index <= g->released) {
        return;
    }
    g->released = index;
    size_t gone = 0;
    while (gone < g->run_count && g->runs[gone].high <= index) {
        gone++;
    }
    keep_drop_runs(g, gone);
    k->changed = k->changed || gone > 0;
}

/* ---- segments ---------------------------------------------------------------------------------------- */

void keep_complete(struct keep *k, const struct keep_segment *s)
{
    struct keep_segment *grown = mem_realloc(k->segments, (k->segment_count + 1) * sizeof *grown);
    if (grown == NULL) {
        k->failed = true;
        return;
    }
    k->segments = grown;
    k->segments[k->segment_count++] = *s;
    k->changed = true;
}

/* The lowest batch in which entries are needed; UINT64_MAX: none. */
static uint64_t keep_pin(const struct keep *k)
{
    uint64_t pin = UINT64_MAX;
    for (size_t i = 0; i < k->group_count; i++) {
        const struct keep_group *g = &k->groups[i];
        if (g->run_count > 0 && g->runs[0].batch < pin) {
            pin = g->runs[0].batch;
        }
    }
    return pin;
}

size_t keep_count_free(const struct keep *k)
{
    size_t n = 0;
    while (n < k->segment_count && k->segments[n].generation < k->floor) {
        n++;
    }
    return n;
}

static size_t keep_runs_until(const struct keep_group *g, uint64_t last)
{
    size_t n = 0;
    while (n < g->run_count && g->runs[n].batch <= last) {
        n++;
    }
    return n;
}

void keep_set_floor(struct keep *k, uint64_t floor)
{
    k->floor = floor;
    size_t free = keep_count_free(k);
    for (size_t i = 0; free > 0 && i < k->group_count; i++) {
        keep_drop_runs(&k->groups[i], keep_runs_until(&k->groups[i], k->segments[free - 1].last));
    }
}

/* The first complete segment that entries need. */
static size_t keep_first_held(const struct keep *k)
{
    size_t pinned = keep_segment_of(k, keep_pin(k));
    size_t free = keep_count_free(k);
    return pinned > free ? pinned : free;
}

uint64_t keep_held(const struct keep *k)
{
    uint64_t bytes = 0;
    for (size_t i = keep_first_held(k); i < k->segment_count; i++) {
        bytes += k->segments[i].bytes;
    }
    return bytes;
}

bool keep_pinned_by(const struct keep *k, uint32_t from, uint32_t *group)
{
    size_t first = keep_first_held(k);
    for (uint32_t id = from; first < k->segment_count && id < k->group_count; id++) {
        const struct keep_group *g = &k->groups[id];
        if (g->run_count > 0 && g->runs[0].batch <= k->segments[first].last) {
            *group = id;
            return true;
        }
    }
    return false;
}

/* ---- letting go -------------------------------------------------------------------------------------- */

/* Is there such a record, in a batch up to last? */
static bool keep_is_old(uint64_t batch, uint64_t last)
{
    return batch > 0 && batch <= last;
}

/* Where to put a record again that lies in batch; NULL: it need not be, or memory ran out. */
static struct buf *keep_room(struct gather *g, uint64_t batch, uint64_t last, size_t bytes)
{
    return keep_is_old(batch, last) ? gather_room(g, bytes) : NULL;
}

/* What the records of a group that lie in batches up to last take. */
static size_t keep_group_bytes(const struct keep_group *kg, uint64_t last)
{
    return (keep_is_old(kg->replica_batch, last) ? record_bytes(RECORD_REPLICA, 0) : 0) +
           (keep_is_old(kg->mark_batch, last) ? record_bytes(RECORD_MARK, 0) : 0) +
           (keep_is_old(kg->vote_batch, last) ? record_bytes(RECORD_VOTE, 0) : 0) +
           (keep_is_old(kg->commit_batch, last) ? record_bytes(RECORD_COMMIT, 0) : 0);
}

static uint64_t keep_carried_bytes(const struct keep *k, uint64_t last)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < k->group_count; i++) {
        bytes += keep_group_bytes(&k->groups[i], last);
    }
    for (size_t i = 0; i < k->note_count; i++) {
        const struct keep_note *n = &k->notes[i];
        bytes += keep_is_old(n->batch, last) ? record_bytes(RECORD_NOTE, n->value.len) : 0;
    }
    return bytes;
}

static void keep_carry_group(struct keep_group *kg, uint32_t id, uint64_t last, struct gather *g)
{
    struct buf *b = keep_room(g, kg->replica_batch, last, record_bytes(RECORD_REPLICA, 0));
    if (b != NULL) {
        record_put_replica(b, id, kg->replica, false);
        kg->replica_batch = g->next;
    }
    b = keep_room(g, kg->mark_batch, last, record_bytes(RECORD_MARK, 0));
    if (b != NULL) {
        kg->mark.anew = false;
        record_put_mark(b, id, &kg->mark);
        kg->mark_batch = g->next;
    }
    b = keep_room(g, kg->vote_batch, last, record_bytes(RECORD_VOTE, 0));
    if (b != NULL) {
        record_put_vote(b, id, kg->term, kg->vote);
        kg->vote_batch = g->next;
    }
    b = keep_room(g, kg->commit_batch, last, record_bytes(RECORD_COMMIT, 0));
    if (b != NULL) {
        record_put_commit(b, id, g->commits[id]);
        kg->commit_batch = g->next;
    }
}

/* Put again what lies in batches up to last. If memory runs out, g is starved and nothing leaves any more. */
static void keep_carry(struct keep *k, uint64_t last, struct gather *g)
{
    for (uint32_t id = 0; id < k->group_count; id++) {
        keep_carry_group(&k->groups[id], id, last, g);
    }
    for (size_t i = 0; i < k->note_count; i++) {
        struct keep_note *n = &k->notes[i];
        struct buf *b = keep_room(g, n->batch, last, record_bytes(RECORD_NOTE, n->value.len));
        if (b != NULL) {
            record_put_note(b, n->key, buf_slice(&n->value));
            n->batch = g->next;
        }
    }
}

void keep_let_go(struct keep *k, struct gather *g)
{
    if (!k->changed || k->floor_batch != 0 || k->failed) {
        return;
    }
    k->changed = false;
    size_t free = keep_count_free(k);
    size_t stays = keep_first_held(k);
    if (stays <= free) {
        return;
    }
    uint64_t bytes = 0;
    for (size_t i = free; i < stays; i++) {
        bytes += k->segments[i].bytes;
    }
    const struct keep_segment *s = &k->segments[stays - 1];
    if (2 * keep_carried_bytes(k, s->last) > bytes) {
        return;
    }
    keep_carry(k, s->last, g);
    struct buf *b = gather_room(g, record_bytes(RECORD_FLOOR, 0));
    if (b != NULL) {
        record_put_floor(b, s->generation + 1);
        k->floor_next = s->generation + 1;
        k->floor_batch = g->next;
    }
}

void keep_durable(struct keep *k, uint64_t batch)
{
    k->placed = batch;
    if (k->floor_batch != 0 && batch >= k->floor_batch) {
        k->floor = k->floor_next;
        k->floor_batch = 0;
        k->changed = true;
    }
}

bool keep_find_free(const struct keep *k, struct keep_segment *out)
{
    bool found = keep_count_free(k) > 0;
    if (found) {
        *out = k->segments[0];
    }
    return found;
}

void keep_take_free(struct keep *k)
{
    ensure(keep_count_free(k) > 0);
    k->segment_count--;
    memmove(k->segments, k->segments + 1, k->segment_count * sizeof *k->segments);
}
