/* promise.h - what a reply says of the state it was made from: the consistency really given, how old it may
 * be, and the token of a client that has seen it.
 *
 * A call makes its promise when a state answers it, or adds up those of its parts; router_answer() puts it
 * into the reply. What another node answered keeps the promise made there. */
#ifndef DKV_FRONT_PROMISE_H
#define DKV_FRONT_PROMISE_H

#include "proto/request.h"
#include "proto/token.h"

struct replica;
struct router_call;

/* All-zero: nothing is known yet. */
struct promise {
    bool taken;             /* the asker's token is in seen */
    bool made;              /* given and bound count */
    enum consistency given; /* of a write: linearizable */
    bool has_bound;
    uint64_t stale_ms; /* as of since_ms */
    uint64_t since_ms; /* by node_clock() */
    struct token seen; /* what the asker brought, and what the answer shows if he wants to know */
};

/* Nothing is known any more. */
void promise_fini(struct promise *p);

/* What tokens made here say of their cluster. */
uint16_t promise_cluster(const struct router_call *call);

/* Does this token or cursor name a shard that its cluster has not? That would be repeated in every answer,
 * and a write would leave it in the token of every later reader. */
bool promise_is_made_up(const struct router_call *call, const struct token *t);

/* Take the token that the asker brought; at a second attempt nothing happens. One of another cluster says
 * nothing here and is taken out of the request. That holds when this cluster was made of what was left of
 * that one (dkvctl recover), too: all its replicas begin with all of that. DKV_MALFORMED, also if it is made
 * up. */
dkv_err promise_take(struct router_call *call) MUST_CHECK;

/* The state of that replica, as it is now, makes the answer. */
void promise_make(struct router_call *call, struct replica *replica, enum consistency given);

/* A part of the answer is there: what the whole promises is what all parts do, and grows old while others are
 * waited for. */
void promise_add(struct router_call *call, const struct router_call *part, const struct reply *reply);

/* All parts are there: has the whole grown older than it may be? */
bool promise_is_too_old(struct router_call *call);

/* Put it into the reply; token holds its bytes. */
void promise_put(struct router_call *call, struct reply *reply, struct buf *token);

#endif
