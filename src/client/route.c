/* route.c - see route.h. */
#include "client/route.h"

#include "base/mem.h"
#include "proto/txn.h"
#include "topo/map.h"

#define ROUTE_KEYED                                                                                          \
    (BIT(OP_GET) | BIT(OP_PUT) | BIT(OP_DELETE) | BIT(OP_INCR) | BIT(OP_TOUCH) | BIT(OP_LOCK) |              \
     BIT(OP_UNLOCK))

_Static_assert(NODES_MAX <= UINT8_MAX, "the id of a node does not fit");

void route_fini(struct route *r)
{
    map_free(r->map);
    ring_free(r->ring);
    mem_free(r->leaders);
    *r = (struct route){0};
}

static bool route_knows(const struct route *r, uint32_t shard)
{
    return r->map != NULL && shard != META_GROUP && shard < r->map->shard_count;
}

/* Ids of nodes are never used again, so what was known of them still holds. The old route gives up its ring
 * if that fits: the map changes with each replica that moves. */
static void route_inherit(struct route *r, struct route *old)
{
    r->last = old->last;
    if (old->ring != NULL && ring_is_of(old->ring, r->map)) {
        r->ring = old->ring;
        old->ring = NULL;
    }
    for (uint32_t i = 0; i < r->map->shard_count; i++) {
        const struct map_shard *shard = &r->map->shards[i];
        uint8_t leader = route_knows(old, i) ? old->leaders[i] : 0;
        bool may_lead = map_replica_on(shard, leader) != NULL;
        r->leaders[i] = may_lead ? leader : (uint8_t)shard->replicas[0].node;
    }
    for (size_t i = 0; i <= NODES_MAX; i++) {
        r->endpoints[i] = old->map == NULL ? ROUTE_ANY : old->endpoints[i];
    }
}

dkv_err route_take_map(struct route *r, struct slice body)
{
    struct route next = {0};
    dkv_err err = map_decode(body, &next.map);
    if (err != DKV_OK) {
        return err;
    }
    next.leaders = mem_zalloc(next.map->shard_count, sizeof next.leaders[0]);
    if (next.leaders == NULL) {
        route_fini(&next);
        return DKV_NO_MEMORY;
    }
    route_inherit(&next, r);
    route_fini(r);
    *r = next;
    return DKV_OK;
}

uint64_t route_epoch(const struct route *r)
{
    return r->map == NULL ? 0 : r->map->epoch;
}

void route_place(struct route *r, struct slice node, size_t endpoint)
{
    const struct map_node *known = r->map == NULL ? NULL : map_node_named(r->map, node);
    if (known != NULL) {
        r->endpoints[known->id] = endpoint;
    }
}

/* The key that decides on the request's shard. False: there is none. */
static bool route_key(const struct request *req, struct slice *key)
{
    struct txn_counts counts;
    *key = req->key;
    return req->op == OP_TXN ? txn_check(req->value, &counts, key) == DKV_OK
                             : (BIT(req->op) & ROUTE_KEYED) != 0;
}

void route_note(struct route *r, const struct request *req, const struct reply *rep)
{
    struct slice key;
    if (r->ring == NULL && rep->shard != META_GROUP && route_key(req, &key)) {
        r->last = (struct ring_point){ring_position(key), rep->shard};
    }
    if (!route_knows(r, rep->shard)) {
        return;
    }
    uint8_t *leader = &r->leaders[rep->shard];
    const struct map_node *known = map_node(r->map, *leader);
    if (known != NULL && slice_eq(rep->leader, slice_str(known->name))) {
        return;
    }
    known = map_node_named(r->map, rep->leader);
    *leader = known == NULL ? 0 : (uint8_t)known->id;
}

/* ---- questions ---------------------------------------------------------------------------------------- */

/* META_GROUP: of several shards, or of none; or there is no memory for the ring. */
static uint32_t route_shard(struct route *r, const struct request *req)
{
    struct slice key;
    if (!route_key(req, &key)) {
        return req->op == OP_DELETE_PREFIX ? req->shard : META_GROUP;
    }
    if (r->ring == NULL && ring_position(key) == r->last.position) {
        return r->last.shard;
    }
    if (r->ring == NULL) {
        r->ring = ring_new(r->map);
    }
    return r->ring == NULL ? META_GROUP : ring_find(r->ring, key);
}

bool route_needs_leader(const struct request *req)
{
    return req->op == OP_GET ? req->consistency == READ_LINEARIZABLE
                             : op_is_write(req->op) && req->op != OP_MPUT;
}

static bool route_has_replica(const struct route *r, uint32_t shard, size_t endpoint)
{
    const struct map_shard *s = map_shard(r->map, shard);
    for (uint32_t i = 0; s != NULL && i < s->replica_count; i++) {
        if (r->endpoints[s->replicas[i].node] == endpoint) {
            return true;
        }
    }
    return false;
}

size_t route_find(struct route *r, const struct request *req, size_t home)
{
    uint32_t shard = r->map == NULL ? META_GROUP : route_shard(r, req);
    if (!route_knows(r, shard) || (!route_needs_leader(req) && route_has_replica(r, shard, home))) {
        return ROUTE_ANY;
    }
    uint8_t leader = r->leaders[shard];
    return leader == 0 ? ROUTE_ANY : r->endpoints[leader];
}
