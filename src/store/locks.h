/* locks.h - the locks of a shard: leases in log time, each with a fencing token, and a queue for each.
 *
 *   name -> holder, waiter, waiter, ...        each a claim: a token, and when it ends unless it is renewed
 *
 * A token is the log index of the entry that made the claim. The first claim holds the lock; when it is given
 * back or its expire entry is applied, the next one does. So waiters are served in the order in which they
 * came, and tokens rise with every holder (Lamport's bakery, 1974; Gray and Cheriton 1989 for leases;
 * Chubby's sequencers for fencing). Nobody is called: a waiter asks again, which renews its place, until it
 * hears that it holds. A place that has ended needs no entry: it is passed over.
 *
 * A table of the state (store/state.h): a tree ordered by name, drawn in PROTOCOL.md. A record's id and
 * expires are the holder's, its value has the waiters. DKV_NO_MEMORY changes nothing. */
#ifndef DKV_STORE_LOCKS_H
#define DKV_STORE_LOCKS_H

#include "store/tree.h"

/* Times are log time, ms. */
struct lock_ask {
    struct slice name;
    uint64_t token;
    uint64_t now;
    uint64_t lease_ends; /* if it holds; never 0 */
    uint64_t place_ends; /* if it waits; never 0 */
    bool may_wait;       /* locks_take() */
};

/* Take it with a token above all before. DKV_CONDITION: it is held. Then *ahead is how many claims stand
 * before the new waiter's, the holder's among them; else 0: it may not wait, or LOCK_WAITERS_MAX do.
 * DKV_LIMIT: SHARD_LOCKS_MAX are held. DKV_NO_MEMORY. */
dkv_err locks_take(struct tree *locks, const struct lock_ask *ask, uint64_t *ahead) MUST_CHECK;

/* Renew the token's claim. DKV_OK: it holds the lock. DKV_CONDITION: it does not; *ahead as above, 0: it has
 * no claim any more. DKV_NO_MEMORY. */
dkv_err locks_keep(struct tree *locks, const struct lock_ask *ask, uint64_t *ahead) MUST_CHECK;

/* Give back the lock, or the place. DKV_CONDITION: token has neither. DKV_NO_MEMORY. */
dkv_err locks_drop(struct tree *locks, struct slice name, uint64_t token, uint64_t now) MUST_CHECK;

/* Does token hold it? What put --fence asks at apply. */
bool locks_holds(const struct tree *locks, struct slice name, uint64_t token);

/* Its tree was just filled from a snapshot whose last entry is index, by nobody else: check every record,
 * and their number. DKV_MALFORMED: one that cannot be. */
dkv_err locks_loaded(struct tree *locks, uint64_t index) MUST_CHECK;

#endif
