/* route.h - where a request is carried out without a detour, as far as a client knows.
 *
 * Any node takes any request, but what changes or confirms a key is done at the leader of its shard. The map
 * says which shard a key is of and who has replicas; who leads is learned from the answers, each of which
 * names the leader of its shard. All of this may be old at any time: then a request goes to a node that
 * passes it on, which is what happens without a route, too.
 *
 * The ring of a thousand shards takes 8 MiB, and holds up the caller's loop for some 20 ms. So it is built
 * only for a key of which the last answer has not told the shard: `dkvctl lock` never needs it.
 *
 * Nodes are told as endpoints: places in the list of their owner. All-zero is a valid route that knows
 * nothing. */
#ifndef DKV_CLIENT_ROUTE_H
#define DKV_CLIENT_ROUTE_H

#include "base/err.h"
#include "base/limits.h"
#include "proto/request.h"
#include "topo/ring.h"

#define ROUTE_ANY SIZE_MAX /* no endpoint is better than another */

struct map;

struct route {
    struct map *map;                 /* owned, as all of these; NULL: not known */
    struct ring *ring;               /* NULL: not needed so far */
    struct ring_point last;          /* until then: where the key of the last answer lies, and its shard */
    uint8_t *leaders;                /* by shard: a node; 0: not known */
    size_t endpoints[NODES_MAX + 1]; /* by node; ROUTE_ANY: not known */
};

void route_fini(struct route *r); /* leaves one that knows nothing */

/* Take the answer to OP_RING for the map from now on. A shard of which no leader is known is taken to be led
 * by its first replica until an answer says better. DKV_MALFORMED, DKV_UNSUPPORTED, DKV_NO_MEMORY: it stays
 * as it was. */
dkv_err route_take_map(struct route *r, struct slice body) MUST_CHECK;

/* 0: no map is known. */
uint64_t route_epoch(const struct route *r);

/* That node is reached there. A name that the map does not have is passed over. */
void route_place(struct route *r, struct slice node, size_t endpoint);

/* An answer names the shard of its request and the leader of that, or that there is none. */
void route_note(struct route *r, const struct request *req, const struct reply *rep);

/* True: the request is of one shard and its leader has a part in it. */
bool route_needs_leader(const struct request *req);

/* The endpoint to ask. Reads that any replica may answer stay at home when it has one. May build the ring;
 * without memory for that, ROUTE_ANY. */
size_t route_find(struct route *r, const struct request *req, size_t home);

#endif
