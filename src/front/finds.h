/* finds.h - writes that answer with values: no more are under way than the memory has room for.
 *
 * A few bytes can ask for the value before, or for the gets of a transaction, and every replica remembers
 * that answer (store/answers.h). How long it is shows only when the entry is applied, too late to refuse it.
 * So each such write counts as if it found all that it may, and those without room wait for others to end:
 *
 *   the room of a node   half of its free memory, divided by the number of nodes, which all do the same
 *   a shard has          no more than is left of that (dynamic thresholds: Choudhury and Hahne 1998);
 *                        but one write, as far as a few spare places go
 *   a silent shard       has answered none for an election timeout: it takes no room from the others
 *
 * They wait at the node that was asked, before they get its identity, which can then disown the answers of
 * those that have ended. Whether the memory is full is still for the leader to say (admit.h). One whose time
 * runs out in the log holds up its shard instead (struct replica_write).
 *
 * Rejected: counting what a write would find now. A put may be ahead of it in the log. */
#ifndef DKV_FRONT_FINDS_H
#define DKV_FRONT_FINDS_H

#include "base/limits.h"
#include "base/list.h"

#include <stdint.h>

struct reply;
struct router;
struct router_call;

struct finds_shard {
    uint32_t under_way;
    bool is_awaited;   /* it has answered none */
    uint64_t since_ms; /* since then */
};

struct finds {
    uint32_t under_way;
    struct link waiting; /* the oldest first */
    uint64_t look_ms;    /* when they are looked at next */
    struct finds_shard shards[SHARDS_MAX + 1];
};

/* The call has found its shard, and its body is checked. False: it waits, and is routed again or answered
 * DKV_UNAVAILABLE while its client can still ask elsewhere. */
bool finds_admit(struct router_call *call);

/* Any call ends so. */
void finds_end(struct router_call *call, const struct reply *reply);

/* Those that may go now join the router's fresh calls; when that is next. */
void finds_turn(struct router *r);
uint64_t finds_deadline(const struct finds *f);

#endif
