/* applying.h - the replicas of a node share the time that one turn has for applying entries.
 *
 * A few bytes of log may copy a megabyte or have a long answer made, and thousands may be committed at once:
 * by many clients, in many shards, or at a follower that has been away. Meanwhile no heartbeat would leave.
 * So entries that may take long are timed. When they have used up the turn's time, a replica pauses before
 * the next such one; those that have paused go on in later turns, round-robin. To all that reads the state,
 * an entry that waits so is like one of whose commit this node has not heard yet. A whole round may take
 * long, so replicas that need little have a second such time (like the sparse flows of FQ-CoDel, RFC 8290).
 *
 * Elections and hand-overs go by the log, and the winner serves nothing until it has applied all of that. So
 * the log must not run far ahead: a replica that has paused takes no more entries (replica_is_choked()). What
 * it has taken by then is bounded only by GROUP_INFLIGHT_ENTRIES.
 *
 * Rejected: leaders that propose few such entries at a time. They cannot know which will take long, their
 * shards add up, and followers that catch up are not helped. */
#ifndef DKV_SHARD_APPLYING_H
#define DKV_SHARD_APPLYING_H

#include "base/limits.h"

#include <stdbool.h>
#include <stdint.h>

struct node;

struct applying {
    uint64_t spent_ms; /* in this turn */
    uint32_t extra_ms; /* tests: each entry that is timed counts as so much longer */
    uint32_t next;     /* the seat that is to go on first */
};

/* Only then may a replica have paused, and the node wants its next turn at once. */
static inline bool applying_is_spent(const struct applying *a)
{
    return a->spent_ms >= APPLY_TURN_MS;
}

/* For another entry of a replica that began when from_ms were spent. */
static inline bool applying_has_time(const struct applying *a, uint64_t from_ms)
{
    return !applying_is_spent(a) ||
           (a->spent_ms - from_ms < APPLY_LITTLE_MS && a->spent_ms < UINT64_C(2) * APPLY_TURN_MS);
}

/* A turn begins. */
void applying_turn(struct node *n, uint64_t now_ms);

#endif
