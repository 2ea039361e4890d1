/* saved.c - see saved.h. */
#include "shard/saved.h"

#include "base/limits.h"
#include "base/mem.h"

/* Keep the first n entries. */
static void saved_keep(struct saved *s, size_t n)
{
    while (s->n > n) {
        mem_free((void *)(uintptr_t)s->entries[--s->n].data.data);
    }
}

void saved_fini(struct saved *s)
{
    saved_keep(s, 0);
    mem_free(s->entries);
    image_free(&s->image);
    *s = (struct saved){0};
}

dkv_err saved_check(const struct saved *s)
{
    if (s->n == 0) {
        return DKV_OK;
    }
    bool follows = s->first <= s->mark.index + 1;
    bool reaches = s->first + s->n - 1 >= s->mark.index;
    return follows && reaches ? DKV_OK : DKV_CORRUPT;
}

void saved_as_group(const struct saved *s, struct group_saved *out)
{
    *out = (struct group_saved){
        .term = s->term,
        .vote = s->vote,
        .commit = s->commit,
        .snapshot = s->snapshot,
        .first = s->n == 0 ? 0 : s->first,
        .entries = s->entries,
        .n = s->n,
    };
}

/* ---- records of the journal ---------------------------------------------------------------------------- */

static dkv_err saved_on_replica(void *ctx, uint32_t group, uint64_t replica, bool anew)
{
    const struct saved_groups *g = ctx;
    struct saved *s = g->find(g->ctx, group);
    if (s == NULL || replica == 0) {
        return s == NULL ? g->other : DKV_CORRUPT;
    }
    if (anew) {
        saved_fini(s);
    }
    s->replica = replica;
    return DKV_OK;
}

static dkv_err saved_on_vote(void *ctx, uint32_t group, uint64_t term, uint64_t vote)
{
    const struct saved_groups *g = ctx;
    struct saved *s = g->find(g->ctx, group);
    if (s == NULL) {
        return g->other;
    }
    s->term = term;
    s->vote = vote;
    return DKV_OK;
}

/* Of the entries before that index keep the last few, for followers a little behind. The journal may have far
 * more of them than a node ever had in memory, in files that it keeps for reuse. */
static void saved_forget(struct saved *s, uint64_t index, size_t most)
{
    if (index <= s->first || index - s->first >= s->n) {
        return;
    }
    size_t gone = index - s->first;
    size_t bytes = 0;
    for (size_t kept = 0; gone > 0 && kept < SNAPSHOT_TRAILING_ENTRIES && bytes < most; kept++) {
        bytes += s->entries[--gone].data.len;
    }
    for (size_t i = 0; i < gone; i++) {
        mem_free((void *)(uintptr_t)s->entries[i].data.data);
    }
    s->first += gone;
    s->n -= gone;
    memmove(s->entries, s->entries + gone, s->n * sizeof *s->entries);
}

static dkv_err saved_on_mark(void *ctx, uint32_t group, const struct journal_mark *mark)
{
    const struct saved_groups *g = ctx;
    struct saved *s = g->find(g->ctx, group);
    if (s == NULL) {
        return g->other;
    }
    if (mark->index == 0 || mark->term == 0 || mark->index < s->mark.index) {
        return DKV_CORRUPT;
    }
    if (mark->anew) {
        saved_keep(s, 0);
    }
    saved_forget(s, mark->index, g->trailing_bytes);
    s->mark = *mark;
    return DKV_OK;
}

static bool saved_room(struct saved *s)
{
    if (s->n < s->cap) {
        return true;
    }
    size_t cap = s->cap == 0 ? 64 : s->cap * 2;
    struct entry *entries = mem_realloc(s->entries, cap * sizeof *entries);
    if (entries == NULL) {
        return false;
    }
    s->entries = entries;
    s->cap = cap;
    return true;
}

/* It voids those at and above its index. */
static dkv_err saved_on_entry(void *ctx, uint32_t group, uint64_t index, const struct entry *e)
{
    const struct saved_groups *g = ctx;
    struct saved *s = g->find(g->ctx, group);
    if (s == NULL) {
        return g->other;
    }
    if (index == 0 || (s->n > 0 && index > s->first + s->n)) {
        return DKV_CORRUPT; /* a gap */
    }
    if (s->n == 0 || index <= s->first) {
        saved_keep(s, 0);
        s->first = index;
    }
    saved_keep(s, index - s->first);
    char *data = saved_room(s) ? mem_text(e->data) : NULL;
    if (data == NULL) {
        return DKV_NO_MEMORY;
    }
    s->entries[s->n++] =
        (struct entry){.term = e->term, .type = e->type, .data = slice_of(data, e->data.len)};
    return DKV_OK;
}

static dkv_err saved_on_commit(void *ctx, uint32_t group, uint64_t index)
{
    const struct saved_groups *g = ctx;
    struct saved *s = g->find(g->ctx, group);
    if (s == NULL) {
        return g->other;
    }
    s->commit = index;
    return DKV_OK;
}

static dkv_err saved_on_note(void *ctx, uint32_t key, struct slice value)
{
    const struct saved_groups *g = ctx;
    return g->note(g->ctx, key, value);
}

struct journal_replay saved_replay(struct saved_groups *g)
{
    return (struct journal_replay){
        .ctx = g,
        .replica = saved_on_replica,
        .vote = saved_on_vote,
        .mark = saved_on_mark,
        .entry = saved_on_entry,
        .commit = saved_on_commit,
        .note = g->note == NULL ? NULL : saved_on_note,
    };
}
