/* replica_watch.c - see replica_watch.h.
 *
 * Happy path: replica_drain applied entries; for each of their events those who wait for it are taken out of
 * the row, and in the end called. What can go wrong: the ring dropped some of them already, or another state
 * took the place of this one (a snapshot): everybody is woken, and finds out what the ring still has. */
#include "shard/replica_watch.h"

#include "base/mem.h"
#include "shard/replica_internal.h"

#define WATCHERS_ROOM_MIN 8u

/* ---- the row ------------------------------------------------------------------------------------------ */

/* By key; of one key first those for whom it is a prefix; then as they came. */
static bool watch_is_before(const struct replica_watch *a, const struct replica_watch *b)
{
    int order = slice_cmp(a->key, b->key);
    if (order != 0) {
        return order < 0;
    }
    return a->by_prefix != b->by_prefix ? a->by_prefix : a->number < b->number;
}

/* Where w stands, or belongs. */
static size_t watchers_seek(const struct watchers *ws, const struct replica_watch *w)
{
    size_t low = 0;
    for (size_t high = ws->n; low < high;) {
        size_t mid = low + (high - low) / 2;
        if (watch_is_before(ws->row[mid], w)) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low;
}

/* Of those from low to high, whose keys are alike before depth, the first with that byte or a higher one
 * there. */
static size_t watchers_seek_byte(const struct watchers *ws, size_t low, size_t high, size_t depth,
                                 unsigned byte)
{
    while (low < high) {
        size_t mid = low + (high - low) / 2;
        struct slice key = ws->row[mid]->key;
        if (key.len == depth || key.data[depth] < byte) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low;
}

/* So many from that place on wait no more, and join the woken unless that is NULL. */
static void watchers_take(struct watchers *ws, size_t from, size_t n, uint64_t quiet, struct link *woken)
{
    if (n == 0) {
        return;
    }
    for (size_t i = from; i < from + n; i++) {
        ws->row[i]->at = NULL;
        ws->row[i]->quiet = quiet;
        if (woken != NULL) {
            list_push(woken, &ws->row[i]->link);
        }
    }
    ws->n -= n;
    memmove(ws->row + from, ws->row + from + n, (ws->n - from) * sizeof(struct replica_watch *));
}

dkv_err replica_watch(struct replica *r, struct replica_watch *w)
{
    struct watchers *ws = &r->watchers;
    if (ws->n == ws->room) {
        size_t room = ws->room == 0 ? WATCHERS_ROOM_MIN : 2 * ws->room;
        struct replica_watch **row = mem_realloc(ws->row, room * sizeof(struct replica_watch *));
        if (row == NULL) {
            return DKV_NO_MEMORY;
        }
        ws->row = row;
        ws->room = room;
    }
    w->at = r;
    w->number = ws->came++;
    size_t place = watchers_seek(ws, w);
    memmove(ws->row + place + 1, ws->row + place, (ws->n - place) * sizeof(struct replica_watch *));
    ws->row[place] = w;
    ws->n++;
    return DKV_OK;
}

void replica_unwatch(struct replica_watch *w)
{
    if (w->at != NULL) {
        struct watchers *ws = &w->at->watchers;
        watchers_take(ws, watchers_seek(ws, w), 1, ws->served, NULL);
    }
    list_remove(&w->link);
}

/* ---- waking ------------------------------------------------------------------------------------------- */

static void watches_call(struct link *woken, dkv_err err)
{
    struct link *item;
    while ((item = list_pop(woken)) != NULL) {
        struct replica_watch *w = CONTAINER(item, struct replica_watch, link);
        w->cb(w, err);
    }
}

void replica_wake_watches(struct replica *r, dkv_err err)
{
    struct link woken;
    list_init(&woken);
    watchers_take(&r->watchers, 0, r->watchers.n, r->watchers.served, &woken);
    watches_call(&woken, err);
}

struct watches_walk {
    struct watchers *watchers;
    struct link woken;
};

/* Down the key as in a trie: from low to high stand those whose keys begin with its first depth bytes, and in
 * front of them those whose keys end there. */
static bool watches_visit(void *ctx, const struct event *event)
{
    struct watches_walk *walk = ctx;
    struct watchers *ws = walk->watchers;
    struct slice key = event->key;
    size_t low = 0;
    size_t high = ws->n;
    for (size_t depth = 0; low < high; depth++) {
        size_t end = low;
        while (end < high && ws->row[end]->key.len == depth &&
               (ws->row[end]->by_prefix || depth == key.len)) {
            end++;
        }
        watchers_take(ws, low, end - low, event->index - 1, &walk->woken);
        high -= end - low;
        if (depth == key.len) {
            break;
        }
        low = watchers_seek_byte(ws, low, high, depth, key.data[depth]);
        high = watchers_seek_byte(ws, low, high, depth, key.data[depth] + 1u);
    }
    return ws->n > 0;
}

void replica_serve_watches(struct replica *r)
{
    struct watchers *ws = &r->watchers;
    struct watches_walk walk = {.watchers = ws};
    uint64_t applied = image_index(&r->image);
    list_init(&walk.woken);
    if (ws->n > 0 && ws->served < applied) {
        const struct events *events = state_events(r->image.state);
        if (events_begun(events) && !events_each(events, ws->served + 1, 0, watches_visit, &walk)) {
            watchers_take(ws, 0, ws->n, ws->served, &walk.woken);
        }
    }
    ws->served = applied;
    watches_call(&walk.woken, DKV_OK);
}
