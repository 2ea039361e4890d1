/* replica_watch.c - see replica_watch.h.
 *
 * Happy path: replica_drain applied entries; their events are held against those who wait, who are taken out
 * of the list and called. What can go wrong: the ring dropped some of them already, or another state took the
 * place of this one (a snapshot): everybody is woken, and finds out what the ring still has. */
#include "shard/replica_watch.h"

#include "shard/replica_internal.h"

bool replica_watch_wants(const struct replica_watch *w, struct slice key)
{
    return w->by_prefix ? slice_has_prefix(key, w->key) : slice_eq(key, w->key);
}

void replica_watch(struct replica *r, struct replica_watch *w)
{
    list_push(&r->watches, &w->link);
}

void replica_unwatch(struct replica_watch *w)
{
    list_remove(&w->link);
}

static void watches_call(struct link *list, dkv_err err)
{
    struct link *item;
    while ((item = list_pop(list)) != NULL) {
        struct replica_watch *w = CONTAINER(item, struct replica_watch, link);
        w->cb(w, err);
    }
}

void replica_wake_watches(struct replica *r, dkv_err err)
{
    struct link woken;
    list_detach(&r->watches, &woken);
    watches_call(&woken, err);
}

struct watches_walk {
    struct replica *replica;
    struct link woken;
};

static bool watches_visit(void *ctx, const struct event *event)
{
    struct watches_walk *walk = ctx;
    struct link *next;
    for (struct link *item = walk->replica->watches.next; item != &walk->replica->watches; item = next) {
        next = item->next;
        const struct replica_watch *w = CONTAINER(item, struct replica_watch, link);
        bool unseen = event->index > w->index || (event->index == w->index && event->ordinal >= w->ordinal);
        if (unseen && replica_watch_wants(w, event->key)) {
            list_remove(item);
            list_push(&walk->woken, item);
        }
    }
    return !list_empty(&walk->replica->watches);
}

void replica_serve_watches(struct replica *r)
{
    uint64_t from = r->watched + 1;
    r->watched = image_index(&r->image);
    if (list_empty(&r->watches) || from > r->watched) {
        return;
    }
    struct watches_walk walk = {.replica = r};
    list_init(&walk.woken);
    const struct events *events = state_events(r->image.state);
    if (events_begun(events) && !events_each(events, from, 0, watches_visit, &walk)) {
        replica_wake_watches(r, DKV_OK); /* the ring went round within one turn */
    }
    watches_call(&walk.woken, DKV_OK);
}
