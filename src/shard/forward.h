/* forward.h - requests this node passes to another and whose answers it awaits.
 *
 * An answer that was on its way when the link broke is lost: what has an effect is then DKV_UNKNOWN, a read
 * DKV_UNAVAILABLE. What never left is DKV_UNAVAILABLE. Bounded by NODE_PENDING_MAX. */
#ifndef DKV_SHARD_FORWARD_H
#define DKV_SHARD_FORWARD_H

#include "base/err.h"
#include "proto/request.h"

#define FORWARD_MOVED_MS 50u

struct forward;
struct forwards; /* opaque: all that are on their way */
struct frame;
struct peers;

/* reply is valid during the call. */
typedef void (*forward_cb)(struct forward *f, const struct reply *reply);

struct forward {
    uint32_t node;          /* in: to whom */
    struct request request; /* in: alive until forward_send returned */
    uint64_t deadline_ms;   /* in */
    uint64_t sooner_ms; /* in: the other node is to answer by then already, but is waited for; 0: no such */
    bool as_leader;     /* in: when another node comes to lead that shard, no long answer is awaited */
    uint32_t shard;     /* in */
    uint64_t leaderless_ms; /* in: the deadline, from forwards_leaderless() on; 0: no other */
    forward_cb cb;          /* in */
};

/* boot: random, of this start; what is answered to a former life of this node is not taken for an answer to
 * this one. NULL: no memory. */
struct forwards *forwards_new(struct peers *peers, uint64_t boot);
void forwards_free(struct forwards *fs); /* answers all first; NULL is fine */

/* As peers_send(), of a request for op or of its answer: urgent if op is, and the link has room for that. */
bool forward_put(struct peers *peers, uint32_t node, enum op op, const struct frame *f);

/* Send it. DKV_OK: the callback fires once, later. DKV_UNAVAILABLE: the link is down or its queue full;
 * DKV_LIMIT: too many on their way. Then nothing was sent and the callback never fires. */
dkv_err forward_send(struct forwards *fs, struct forward *f, uint64_t now_ms) MUST_CHECK;

/* A reply frame came from that node. Unknown ids (answered meanwhile by the deadline) are ignored. */
void forwards_reply(struct forwards *fs, uint32_t node, uint64_t id, struct slice body);

/* A connection to or from that node broke: no answer is awaited any more of what it was asked until now. */
void forwards_lost(struct forwards *fs, uint32_t node);

/* That node leads the shard now. Another one that was asked as its leader may be frozen: if it is not, its
 * answer to a change comes within FORWARD_MOVED_MS. A read is better asked again. */
void forwards_moved(struct forwards *fs, uint32_t shard, uint32_t leader, uint64_t now_ms);

/* No leader of the shard is heard here any more. */
void forwards_leaderless(struct forwards *fs, uint32_t shard);

/* Answer what is past its deadline. */
void forwards_sweep(struct forwards *fs, uint64_t now_ms);
bool forwards_is_waiting(const struct forwards *fs);

#endif
