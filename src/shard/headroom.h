/* headroom.h - nodes tell each other how much memory they have left, so that a leader does not fill its
 * followers.
 *
 * A follower has to store and apply whatever is committed. If it has less memory than the leader, or more
 * replicas, only the leader can keep the kernel from killing it. So a node with a limit tells all others what
 * it holds and may hold, whenever that has changed by a HEADROOM_STEP_PART of the limit, and every
 * HEADROOM_TELL_MS. A leader refuses puts that would take the node of any replica over its limit by more than
 * a HEADROOM_SLACK_PART. That slack lets equal nodes go by their own figures, which are never late: after a
 * delete the next put is taken.
 *
 * What can go wrong: one node that fails must not stop the writes of all, so only those count at which
 * deletes can make room. A word is forgotten unless it is repeated; that of a node which cannot be reached is
 * passed over; and a node says nothing while its disk is full or hangs, or its snapshots fail. What is
 * written meanwhile may be too much for it. */
#ifndef DKV_SHARD_HEADROOM_H
#define DKV_SHARD_HEADROOM_H

#include "base/buf.h"
#include "base/limits.h"

#define HEADROOM_TELL_MS    1000u
#define HEADROOM_MISSED_MAX 3u /* so many of them without a word, and the last one is forgotten */
#define HEADROOM_STEP_PART  64u
#define HEADROOM_SLACK_PART 32u

struct node;

/* What a node has said, in bytes. */
struct headroom_word {
    uint64_t used;
    uint64_t max;
    uint32_t periods; /* of HEADROOM_TELL_MS, for which it still counts; 0: not at all */
};

/* All of it private; all-zero at first. */
struct headroom {
    uint64_t told;                             /* as used, by this node, */
    uint64_t tell_ms;                          /* and when it is said again */
    struct headroom_word heard[NODES_MAX + 1]; /* by node id */
};

/* End of a loop turn, after the replicas'. */
void headroom_turn(struct node *n, uint64_t now_ms);
uint64_t headroom_deadline(const struct node *n);

/* A frame MEMORY. */
void headroom_hear(struct node *n, uint32_t from, struct slice body);

#endif
