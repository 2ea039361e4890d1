/* keyed.h - reads and writes of one shard: found by its key or number, served by the replica here or passed
 * on. */
#ifndef DKV_FRONT_KEYED_H
#define DKV_FRONT_KEYED_H

#include "front/router.h"

/* One attempt at it, wherever the shard's replicas and leader are now. */
void keyed_route(struct router_call *call);

/* The same of a call that was admitted and whose shard is known. */
void keyed_go(struct router_call *call);

/* The state here may answer a scan or mget now, and its promise is made. */
void keyed_serve_page(struct router_call *call, struct replica *replica);

/* The same for a get. False: its value has more than most bytes, and the call was not answered. */
bool keyed_serve_get(struct router_call *call, struct replica *replica, size_t most);

#endif
