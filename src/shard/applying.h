/* applying.h - the replicas of a node share the time that one turn has for applying entries.
 *
 * A few bytes of log may copy a megabyte or have a long answer made, and thousands may be committed at once:
 * by many clients, in many shards, or at a follower that has been away. Meanwhile no heartbeat would leave.
 * So entries that may take long are timed. When they have used up the turn's time, a replica pauses before
 * the next such one; those that have paused go on in later turns, round-robin. To all that reads the state,
 * an entry that waits so is like one of whose commit this node has not heard yet.
 *
 * Elections and hand-overs go by the log, and the winner serves nothing until it has applied all of that. So
 * the log must not run ahead: a replica that has paused takes no more entries (replica_is_choked()).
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

/* Is there a replica here that had to pause, and is still far behind what its leader had committed then? Then
 * its shard. */
bool applying_is_behind(const struct node *n, uint32_t *shard);

/* A turn begins. */
void applying_turn(struct node *n, uint64_t now_ms);

#endif
