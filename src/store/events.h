/* events.h - the last changes of a shard, for watchers: a ring bounded in bytes, part of the state.
 *
 * An event is known by its place: the log index of its entry and its ordinal within it, from 0 up. What no
 * longer fits goes from the front, and the ring remembers up to where: whoever asks for what went is told so,
 * never given less than there was. A table of the state (store/state.h), ordered by place. */
#ifndef DKV_STORE_EVENTS_H
#define DKV_STORE_EVENTS_H

#include "base/err.h"
#include "store/tree.h"

enum event_kind { EVENT_PUT = 1, EVENT_DELETE = 2, EVENT_EXPIRE = 3 };

struct event {
    enum event_kind kind;
    uint64_t index;   /* the entry, and so the key's new id */
    uint32_t ordinal; /* within the entry */
    uint64_t version; /* of the key after it; of what went: the last it had */
    struct slice key;
    struct slice value; /* EVENT_PUT */
};

struct events; /* opaque */

/* The ring of one of so many shards, the same number for all replicas: of many shards each has a small one.
 * NULL: no memory. */
struct events *events_new(uint32_t shards);

/* What such a ring holds when it is full; in memory it may take twice as much. */
uint64_t events_bytes_max(uint32_t shards);
void events_free(struct events *e);
struct tree *events_tree(struct events *e);
bool events_sweep(struct events *e, struct sweep *sweep); /* in the place of tree_sweep() on that tree */
uint64_t events_memory(const struct events *e);           /* about what it takes */

/* The ring begins: of entries up to index it knows nothing (events_gone() says index at least). From now on,
 * and never before, the tree holds a record that says so, also when that is 0. Once. DKV_NO_MEMORY. */
dkv_err events_begin(struct events *e, uint64_t index) MUST_CHECK;
bool events_begun(const struct events *e); /* by what is in the tree */

/* Behind all others; the ring has begun. Drops from the front what is too much, but nothing of the same
 * entry. DKV_NO_MEMORY: it may be in the ring, and what was to go still there. */
dkv_err events_add(struct events *e, const struct event *event) MUST_CHECK;

/* Events from that place on (index, ordinal: the first one not seen), in order, until visit returns false.
 * False: some of them went from the ring, or it has not begun; nothing was visited. The slices are valid
 * during the call. */
typedef bool (*event_visit_fn)(void *ctx, const struct event *event);
bool events_each(const struct events *e, uint64_t index, uint32_t ordinal, event_visit_fn visit, void *ctx);

/* Every event with an index up to this one may be gone; 0: none is. */
uint64_t events_gone(const struct events *e);

/* Its tree was just filled from a snapshot whose last entry is index, by nobody else: check every record,
 * count anew. DKV_MALFORMED: a record that cannot be. DKV_NO_MEMORY. */
dkv_err events_loaded(struct events *e, uint64_t index) MUST_CHECK;

#endif
