/* replica_watch.h - who waits for the next event of a replica's state.
 *
 * A watcher is woken once, by an event whose key it asked for; it then reads the state's events itself. Any
 * replica serves, leader or not: what it applied is committed. Watchers stand in the order of their keys, so
 * an event costs some steps for each byte of its key, however many wait for other ones.
 *
 * A watcher is told how far nothing came for it. So it need not read those events again, and does not miss
 * them when the ring has dropped them. */
#ifndef DKV_SHARD_REPLICA_WATCH_H
#define DKV_SHARD_REPLICA_WATCH_H

#include "base/list.h"
#include "shard/replica.h"
#include "store/events.h"

struct replica_watch;

/* DKV_OK: look at the events, though none may be new; DKV_CANCELED: the replica goes. May end other watches,
 * and begin new ones. */
typedef void (*replica_watch_cb)(struct replica_watch *w, dkv_err err);

struct replica_watch {
    struct slice key;    /* in: kept alive by the caller until cb or replica_unwatch() */
    bool by_prefix;      /* in: all keys that begin with key */
    replica_watch_cb cb; /* in */
    uint64_t quiet;     /* out, when it ends: no entry up to this index, applied while it waited, is for it */
    struct replica *at; /* private: where it waits; NULL: it is woken */
    uint64_t number;    /* private: of those for one key, the lower one came first */
    struct link link;   /* private: among the woken */
};

/* The callback fires at most once, after this has returned. DKV_NO_MEMORY: never. */
dkv_err replica_watch(struct replica *r, struct replica_watch *w) MUST_CHECK;

/* The callback will not fire any more. Fine when it has. */
void replica_unwatch(struct replica_watch *w);

#endif
