/* once.h - writes with an identity, at the node their client talks to: each is applied once, however often it
 * has to be sent.
 *
 *   admit -> stamp -> an attempt -> takes? -> stamp -> ... -> answered
 *
 * The client says until when a copy may be applied, by this node's clock. The shard's leader knows log time
 * alone, so each attempt is stamped with a not_after: the last log time heard of the shard and what is left
 * until then. Log time never runs faster than a clock, so that is too early rather than too late: then the
 * leader refuses the copy, tells its log time, and the next attempt is right. For that the clock has to go on
 * while this machine sleeps (node_clock()), as log time does elsewhere.
 *
 * An attempt whose answer was lost leaves the write in doubt: it may have been applied. It is repeated, with
 * the same identity, until the call's deadline; the shard answers the second copy what it answered the first.
 * While it is in doubt no refusal counts: only an answer that the shard's log gave ends it, or the deadline
 * as DKV_UNKNOWN, never as "not applied".
 *
 * An identity counts with an until; below feature level 3 such a write is refused, for its client would
 * repeat it. From that level on a write that brings none which counts gets one of this node's, so that what
 * is said above holds for it, too, from here on. Two cases go without, and end as DKV_UNKNOWN when an answer
 * is lost: NODE_IDENTITIES slow writes, each with NODE_WINDOW behind it, hold all of them back; or the shard
 * remembers as many writes as it may, which is for those who asked for it. */
#ifndef DKV_FRONT_ONCE_H
#define DKV_FRONT_ONCE_H

#include "base/limits.h"
#include "proto/numbering.h"

struct node;
struct router_call;

struct once {
    uint64_t log_time[SHARDS_MAX + 1]; /* of each shard, as last heard; 0: nothing was */
    struct numbering own[NODE_IDENTITIES];
    struct numbering *present;       /* whose turn it is: as few as may be, or shards would remember more */
    uint64_t marks[NODE_IDENTITIES]; /* the last number of each, at the end of the round before */
};

/* identity: random, of this start of the node. */
void once_init(struct once *o, const uint8_t identity[CLIENT_ID_BYTES]);

/* End a round of this node's own writes, if all of the round before it have their answers: so shards may
 * forget all but those of the last two. False: the round goes on. */
bool once_end_round(struct once *o);

/* Whether this node takes identities: HELLO tells. */
bool once_counts(const struct node *n);

/* A call came in: does its identity count, and until when at most? */
void once_admit(struct router_call *call);

/* Before an attempt at a write, its shard known. False: too late, the call was answered. */
bool once_stamp(struct router_call *call);

/* Whether it is a write, of a client of this node, of which another copy may follow. */
bool once_repeats(const struct router_call *call);

/* Before a call is answered. True: it is not, another attempt follows. */
bool once_takes(struct router_call *call, struct reply *reply);

#endif
