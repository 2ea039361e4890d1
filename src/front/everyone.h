/* everyone.h - SNAPSHOT and BALANCE: done here and at every node that can be reached; for one shard, at
 * those that have it.
 *
 * The answer names the nodes that took it; one that does not say so in time (router_parts_until()) is left
 * out. */
#ifndef DKV_FRONT_EVERYONE_H
#define DKV_FRONT_EVERYONE_H

#include "front/router.h"

/* Do it here, ask the others, answer later; what another node passed on is done here only. */
void everyone_ask(struct router_call *call);

#endif
