/* state.h - the state machine of one shard: applies commands, answers reads.
 *
 * Deterministic: the same entries at the same indexes give the same state everywhere; no clock, no
 * randomness. Everything that later entries depend on is in its tables, each an ordered copy-on-write tree: a
 * view, a snapshot and the state hash take all of them alike. It knows which keys it owns and checks that at
 * apply and at every read, so stale routing can cost a hop but never a lost or doubled write. The loop's
 * thread alone calls it; a view may be read from elsewhere. */
#ifndef DKV_STORE_STATE_H
#define DKV_STORE_STATE_H

#include "base/err.h"
#include "base/slice.h"
#include "proto/command.h"

struct events;
struct ring;
struct sweep;
struct token;
struct state;      /* opaque */
struct state_view; /* opaque: a frozen state, O(1) to take */

/* An empty state for that shard of the ring, which must outlive it. NULL: no memory. */
struct state *state_new(uint32_t shard, const struct ring *ring);
void state_free(struct state *s); /* NULL is fine; no view may be out */

struct state_result {
    /* DKV_OK; nothing changed but the index: DKV_NOT_FOUND (delete or touch of a missing key),
     * DKV_WRONG_SHARD, DKV_TOO_LARGE, DKV_BAD_REQUEST (empty key, a body or token that is none, a lease out
     * of bounds), DKV_CONDITION (but a lock's queue may have), DKV_NOT_A_NUMBER, DKV_TOO_LATE, DKV_LIMIT (no
     * room for one more client, answer or lock), DKV_UNSUPPORTED (no command for a shard);
     * DKV_NO_MEMORY: not even the index changed. A command of version 1 in a state that saw no other then
     * changed nothing at all; else it may be done in part, and the state is of no use any more. */
    dkv_err err;
    /* The index, when something changed; touch: of the key, which it leaves as it is; lock: its token; with
     * DKV_CONDITION: of the key as it is, or the token of the lock's holder; 0: none. */
    uint64_t id;
    uint64_t version;   /* of the key after it: 1 at creation, +1 per change; with DKV_CONDITION as it is;
                           lock: the token with which it waits, 0: it does not */
    struct slice value; /* if it was wanted: the value before, and with DKV_CONDITION the one that is there;
                           incr: the sum; txn: results (proto/txn.h). Valid until the next call that changes
                           the state */
    uint64_t count;     /* delete prefix, expire: keys (and locks) that went; lock: claims before it */
    bool more;          /* and there are more of them */
    bool repeated;      /* a copy of a write that was applied before: this is its answer, nothing changed */
};

/* Apply the command of log entry index; indexes only go up, gaps (barriers) are fine.
 *
 * Commands of version 1 have the meaning they always had; until the first one of version 2 nothing stands in
 * any table but that of the keys, and snapshots are of version 1. COMMAND_HASH and COMMAND_VERDICT are the
 * replica's affair and move index and log time alone. What is refused as no write of this shard (a wrong
 * shard, a size, a body) is not remembered as an answer; whatever else became of a write with an identity is.
 *
 * A number (incr) is decimal, as incr itself writes it: no sign but '-', no zero in front. In a condition a
 * missing key has id and version 0. */
void state_apply(struct state *s, uint64_t index, const struct command *c, struct state_result *out);

/* The value of the last result is needed no more: the memory of a long one is given back. */
void state_end_result(struct state *s);

/* An entry without a command was applied: only the index moves. */
void state_skip(struct state *s, uint64_t index);

/* Every table in order, for snapshots and hashes: what state_hash() goes over. */
enum state_table {
    STATE_KEYS = 1,    /* the data */
    STATE_ANSWERS = 2, /* what is remembered of writes, for exactly-once (store/answers.h) */
    STATE_DEPENDS = 3, /* what the shard depends on in others, for sessions (store/depends.h) */
    STATE_LOCKS = 4,   /* store/locks.h */
    STATE_EVENTS = 5,  /* the last changes, for watchers (store/events.h) */
};
#define STATE_TABLES_END 6

/* One key as it is now. Slices are valid until the next apply or sweep. In a snapshot also a record of
 * another table, of which that table's module says what its parts mean. */
struct state_item {
    enum state_table table;
    struct slice key;
    struct slice value;
    uint64_t id;
    uint64_t version;
    uint64_t expires; /* log time, ms, from which an expire entry removes it; 0: never */
};

/* What is left at that log time, in ms, of a time to live; 0: there is none. One that is over has some as
 * long as its key is there. */
uint64_t state_ttl(uint64_t expires, uint64_t log_time);

/* DKV_NOT_FOUND, DKV_WRONG_SHARD. */
dkv_err state_get(const struct state *s, struct slice key, struct state_item *out) MUST_CHECK;

/* Keys >= from (and >= prefix) that begin with prefix, in order, until visit returns false. */
typedef bool (*state_visit_fn)(void *ctx, const struct state_item *item);
void state_scan(const struct state *s, struct slice prefix, struct slice from, state_visit_fn visit,
                void *ctx);

/* The same from the highest key down: keys < from (all, if it is empty) that begin with prefix. */
void state_scan_down(const struct state *s, struct slice prefix, struct slice from, state_visit_fn visit,
                     void *ctx);

/* When the next key or lock is due: log time, ms; UINT64_MAX: none has a time to live. Until an expire entry
 * is applied it stays visible, and so at every replica for the same indexes. */
uint64_t state_next_expiry(const struct state *s);

/* What watchers read, and what a reader's token has to say of this shard: its dependencies and its index. */
const struct events *state_events(const struct state *s);
void state_add_to_token(const struct state *s, struct token *token);
uint64_t state_depends(const struct state *s); /* how many of those dependencies there are */

uint64_t state_index(const struct state *s);    /* last applied */
uint64_t state_log_time(const struct state *s); /* ms; that of the last command applied */
uint64_t state_keys(const struct state *s);
uint64_t state_keys_expiring(const struct state *s); /* those with a time to live */
uint64_t state_locks(const struct state *s);
uint64_t state_bytes(const struct state *s);  /* of keys and values */
uint64_t state_memory(const struct state *s); /* about what all tables take, with all around them */

/* Bytes of keys that views alone still see, if those are as long as the others. */
uint64_t state_held(const struct state *s);

/* What remembered answers take, if a write at that log time would look for some to forget; else 0. */
uint64_t state_answers_memory_if_due(const struct state *s, uint64_t log_time);

/* Is the answer to that write still kept at that log time? Then *out is what a copy of it would get. */
bool state_recall(const struct state *s, const struct write_id *id, uint64_t log_time,
                  struct state_result *out);

/* The next step of a sweep (store/sweep.h). It changes nothing that can be read, but ends the life of slices
 * as an apply does. False: it is through, and stands at the beginning again, of this or any other state. */
bool state_sweep(struct state *s, struct sweep *sweep);

/* A frozen view: writes go on, the view does not change. Only one thread may use one view; state_view_close()
 * runs on the loop's thread and frees what only the view still held, in slices of at most 200 microseconds:
 * it returns false until it is done and wants to be called again. */
struct state_view *state_view_open(struct state *s); /* NULL: no memory */
bool state_view_close(struct state_view *v);

/* For snapshots: the records of a table from a key on, how many it has, and the lowest version of the stream
 * that holds all of it: 1 as long as the state saw no command of version 2. */
void state_view_each(const struct state_view *v, enum state_table table, struct slice from,
                     state_visit_fn visit, void *ctx);
uint64_t state_view_records(const struct state_view *v, enum state_table table);
uint32_t state_view_version(const struct state_view *v);

/* state_hash() of what the view sees; O(n), for a thread of its own. */
uint64_t state_view_hash(const struct state_view *v);

/* Fill an empty state, which nobody else uses, from a snapshot: tables in ascending order, the records of
 * each in ascending order of keys, then its index and log time. DKV_MALFORMED: not ascending, a key or value
 * over its limit, an id above index, a version 0, a record that makes no sense in its table; DKV_WRONG_SHARD;
 * DKV_NO_MEMORY. May run on any one thread. */
dkv_err state_load(struct state *s, const struct state_item *item) MUST_CHECK;
dkv_err state_loaded(struct state *s, uint64_t index, uint64_t log_time) MUST_CHECK;

/* Go on with the state hash (PROTOCOL.md draws it; it begins with 0) by the next record. The item's value
 * stands right behind its key, as in every item that reads and scans hand out. */
uint64_t state_hash_item(uint64_t hash, const struct state_item *item);

/* XXH3 over all records of all tables in order: equal states have equal hashes. O(n). */
uint64_t state_hash(const struct state *s);

#endif
