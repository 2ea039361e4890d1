/* apply_internal.h - one entry being applied, for the files that know one kind of command each. */
#ifndef DKV_STORE_APPLY_INTERNAL_H
#define DKV_STORE_APPLY_INTERNAL_H

#include "store/state_internal.h"

struct apply {
    struct state *s;
    const struct command *c; /* legal for this shard: keys are owned and within their limits */
    uint64_t index;
    uint64_t now;          /* log time of the entry, ms */
    uint32_t events;       /* that it has made: the next one's ordinal */
    struct tree_cursor at; /* of the key looked at last */
    struct state_result *out;
};

/* One function a command. The result goes to a->out; DKV_NO_MEMORY may leave it half done. */
void apply_put(struct apply *a);
void apply_delete(struct apply *a);
void apply_incr(struct apply *a);
void apply_touch(struct apply *a);
void apply_delete_prefix(struct apply *a);
void apply_expire(struct apply *a);
void apply_txn(struct apply *a);
void apply_lock(struct apply *a);
void apply_unlock(struct apply *a);

/* The lease that e says is due ends, and the next waiter holds the lock. DKV_NO_MEMORY. */
dkv_err apply_expire_lock(struct apply *a, const struct due_entry *e) MUST_CHECK;

/* ---- apply_key.c: what more than one kind of command does to a key ----------------------------------- */

/* The record of a key, for apply_change() and apply_remove(); NULL: there is none. */
const struct record *apply_look(struct apply *a, struct slice key);

/* Does the condition hold for that record? NULL: there is no such key; its id and version are 0. */
bool apply_holds(const struct record *old, enum condition condition, uint64_t number);

/* When a key that is written now is due. */
uint64_t apply_expires(const struct apply *a, const struct record *old, uint64_t ttl_ms);

/* What follows old (NULL: nothing), with a copy of key and value; it lives for ever. NULL: no memory. */
struct record *apply_record(const struct apply *a, const struct record *old, struct slice key,
                            struct slice value);

/* From now on the key of old, which was looked at last, is due then. That is no change of the key: id and
 * version stay, whoever compares with them still may, and watchers hear nothing. DKV_NO_MEMORY. */
dkv_err apply_set_expires(struct apply *a, const struct record *old, uint64_t expires) MUST_CHECK;

#define APPLY_NUMBER_BYTES 32u

/* The number in old (none: 0) plus delta, as text; with the mark of a JSON value if old has it
 * (proto/value.h). DKV_NOT_A_NUMBER: there is none, or it has over 64 bits. */
dkv_err apply_sum(const struct record *old, int64_t delta, char text[APPLY_NUMBER_BYTES]) MUST_CHECK;

/* r, the key's that was looked at last, comes in the place of old, which was found (NULL: none was); watchers
 * hear of it. Takes r in any case. DKV_NO_MEMORY. */
dkv_err apply_change(struct apply *a, const struct record *old, struct record *r) MUST_CHECK;

/* old, which was looked at last, goes, because it was deleted or is due; watchers hear of it. DKV_NO_MEMORY.
 */
dkv_err apply_remove(struct apply *a, const struct record *old, enum event_kind kind) MUST_CHECK;

#endif
