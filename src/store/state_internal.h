/* state_internal.h - the parts of a state, for the files that apply commands to it and load it.
 *
 * Invariants:
 *   1. due says what the records of keys and locks say of their `expires`, no more and no less;
 *   2. until events_begun(), which a command of version 2 brings about, no other table than that of the keys
 *      has a record, and no key has a time to live. */
#ifndef DKV_STORE_STATE_INTERNAL_H
#define DKV_STORE_STATE_INTERNAL_H

#include "base/buf.h"
#include "store/answers.h"
#include "store/depends.h"
#include "store/due.h"
#include "store/events.h"
#include "store/locks.h"
#include "store/state.h"
#include "store/tree.h"

struct state {
    uint32_t shard;
    const struct ring *ring; /* borrowed */
    struct tree *keys;
    struct answers *answers;
    struct depends *depends;
    struct tree *locks; /* store/locks.h */
    struct events *events;
    struct tree *due; /* store/due.h */
    uint64_t index;
    uint64_t log_time;
    uint64_t loaded_id; /* the highest of the keys loaded */
    struct buf answer;  /* what the last result's value points to */
    bool is_broken;     /* a command was done in part */
};

/* The tree of a table, one of STATE_KEYS to STATE_EVENTS. */
struct tree *state_tree(const struct state *s, enum state_table table);

/* The tables, and the two trees that are derived from them. */
#define STATE_TREES (STATE_TABLES_END + 1)

/* Is it this shard that the ring gives key to? */
bool state_owns(const struct state *s, struct slice key);

/* A record of a table as others see it. */
struct state_item state_item_of(enum state_table table, const struct record *r);

#endif
