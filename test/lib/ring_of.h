/* ring_of.h - map and ring of so many shards on one node, for what asks who owns a key. */
#ifndef DKV_TEST_LIB_RING_OF_H
#define DKV_TEST_LIB_RING_OF_H

#include "base/buf.h"
#include "base/ensure.h"
#include "topo/map.h"
#include "topo/ring.h"

/* The caller frees it. The node is n1. */
static inline struct map *map_of_one_node(uint32_t shards, uint32_t vnodes)
{
    struct map_plan plan = {
        .initial_cluster = "n1=h:1", .token = "", .shards = shards, .replicas = 1, .vnodes = vnodes};
    struct map *map = NULL;
    struct buf why = {0};
    dkv_err err = map_bootstrap(&plan, &map, &why);
    ensure(err == DKV_OK);
    buf_fini(&why);
    return map;
}

/* The caller frees it. */
static inline struct ring *ring_of(uint32_t shards, uint32_t vnodes)
{
    struct map *map = map_of_one_node(shards, vnodes);
    struct ring *ring = ring_new(map);
    ensure(ring != NULL);
    map_free(map); /* the ring keeps no reference */
    return ring;
}

#endif
