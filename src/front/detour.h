/* detour.h - the way to a shard's leader through another node, for one that is cut off from the leader alone.
 *
 *   no way leads to the leader from here -> questions go out -> an answer proves a way -> calls take it
 *
 * The question is a read_index, which may be asked in vain. Calls wait for the first answer: a node that is
 * cut off from all others has links that seem to stand for a while, and a write that went over one of them
 * could not be called "not applied" any more. A way counts for half an election timeout after its last good
 * answer.
 *
 * Whoever is asked passes the request on to the leader it knows, without leave to do so again (detour in
 * struct request): it travels twice at most, whatever these nodes believe. It stays the same copy: identity,
 * time limit and token go with it, and when its answer is lost, on whichever part of the way, a write is
 * DKV_UNKNOWN. A linearizable read or a watch is answered by whoever is asked. */
#ifndef DKV_FRONT_DETOUR_H
#define DKV_FRONT_DETOUR_H

#include <stdbool.h>
#include <stdint.h>

struct reply;
struct router;
struct router_call;

/* The way to one shard's leader. */
struct detour {
    uint32_t node;     /* through which it was reached last, */
    uint64_t until_ms; /* and how long that counts */
    uint64_t ask_ms;   /* when the next questions may be asked */
};

/* Is it one of the questions that look for a way? They go to all replicas, mostly while there is no leader,
 * so that one fails says nothing against its node. */
bool detour_is_probe(const struct router_call *call);

/* No direct way leads from here to the leader: a node that has just shown that it gets there; 0: none is
 * known yet, and one is looked for. */
uint32_t detour_way(struct router *r, uint32_t shard);

/* The same, for a call that is to be sent there; 0 also for one that may not travel on. */
uint32_t detour_find(struct router_call *call);

/* The answer to a call that was sent that way. */
void detour_heard(struct router_call *call, const struct reply *reply);

#endif
