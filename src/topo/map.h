/* map.h - the cluster map: which nodes there are and which replica of which shard lives where.
 *
 * Numbered by epoch. Epoch 1 is computed alike by every node from the same --initial-cluster text; later ones
 * are the state of group 0. A map is built once and then only read.
 *
 * Invariants (kept by map_bootstrap, checked by map_decode):
 *   1. node ids are 1..n in order, names unique, every name and address one that text.h takes;
 *   2. shard ids are 0..n in order and below SHARDS_MAX; 0 is the meta group, and at least one more follows;
 *   3. each shard has 1 to REPLICAS_MAX replicas, on different nodes of the map;
 *   4. replica ids are unique in the whole map, from 1 and below next_replica;
 *   5. epoch is not 0, vnodes is 1 to VNODES_MAX, the feature level is one there is;
 *   6. lives are from 1. */
#ifndef DKV_TOPO_MAP_H
#define DKV_TOPO_MAP_H

#include "base/buf.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/text.h"

/* What a map may make use of; a node refuses a map with a higher level than it knows. */
#define MAP_FEATURE_LEVEL    3u
#define MAP_LEVEL_LEAST      2u /* of any cluster */
#define MAP_LEVEL_COMMANDS_2 3u /* from here on: exactly once, times to live, transactions, drift */

struct map_node {
    uint32_t id;   /* from 1; never reused */
    uint32_t life; /* from 1; +1 whenever its data directory was given up and it began anew */
    char name[NODE_NAME_MAX + 1];
    struct address peer;
};

/* A set of nodes is a uint64_t, in which the node with id 1 is the lowest bit. This has that node alone. */
static inline uint64_t nodeset_of(uint32_t id)
{
    _Static_assert(NODES_MAX <= 64, "a bit for each node");
    return UINT64_C(1) << (id - 1);
}

/* Is that node in the set? */
static inline bool nodeset_has(uint64_t set, uint32_t id)
{
    return (set & nodeset_of(id)) != 0;
}

/* How many are. */
static inline uint32_t nodeset_count(uint64_t set)
{
    return (uint32_t)__builtin_popcountll(set);
}

struct map_replica {
    uint64_t id; /* from 1; never reused in this cluster */
    uint32_t node;
};

struct map_shard {
    uint32_t id; /* 0: the meta group */
    uint32_t replica_count;
    struct map_replica replicas[REPLICAS_MAX];
};

struct map {
    uint64_t epoch;
    uint64_t cluster; /* cluster id */
    uint32_t feature_level;
    uint32_t vnodes; /* ring points per shard */
    uint64_t next_replica;
    uint32_t node_count;
    uint32_t shard_count; /* with the meta group: shards + 1 */
    struct map_node *nodes;
    struct map_shard *shards;
};

/* What all nodes are started with. */
struct map_plan {
    const char *initial_cluster; /* "n1=host:7000,n2=host:7000", any order */
    const char *token;           /* --cluster-token; may be empty */
    uint32_t shards;
    uint32_t replicas; /* per shard; odd, at most the number of nodes */
    uint32_t vnodes;
    uint32_t feature_level; /* 0: MAP_FEATURE_LEVEL; not part of the cluster id */
};

/* Epoch 1. The cluster id is the hash of the canonical plan: nodes sorted by name, shards, replicas, vnodes,
 * token. Replica k of shard s is on node (s - 1 + k) mod n; the meta group is on the first nodes, as many as
 * the largest of 1, 3, 5 that fits. DKV_CONFIG: why says in one line what is wrong and what is allowed.
 * DKV_NO_MEMORY. */
dkv_err map_bootstrap(const struct map_plan *plan, struct map **out, struct buf *why) MUST_CHECK;
void map_free(struct map *map); /* NULL is fine */

/* NULL: no memory. */
struct map *map_copy(const struct map *map);

/* Later maps: a copy with the next epoch and one change. NULL: no memory. A node whose data directory is
 * lost: its life + 1, a new id for each of its replicas. A higher feature level. */
struct map *map_replace_node(const struct map *map, uint32_t node);
struct map *map_raise_level(const struct map *map, uint32_t feature_level);

/* True: next can have come from map by such changes, one or many. So a replica keeps its id for as long as
 * its node's life lasts. */
bool map_follows(const struct map *map, const struct map *next);

/* True: the two differ in nothing but the feature level. */
bool map_is_alike(const struct map *map, const struct map *other);

/* Versioned bytes, drawn in PROTOCOL.md. Decoding checks every invariant: DKV_MALFORMED, DKV_UNSUPPORTED (a
 * newer version or feature level), DKV_NO_MEMORY. */
void map_encode(const struct map *map, struct buf *out);
dkv_err map_decode(struct slice in, struct map **out) MUST_CHECK;

/* NULL: no such node, shard or replica. */
const struct map_node *map_node(const struct map *map, uint32_t id);
const struct map_node *map_node_named(const struct map *map, struct slice name);
const struct map_shard *map_shard(const struct map *map, uint32_t id);
const struct map_replica *map_replica_on(const struct map_shard *shard, uint32_t node);
const struct map_replica *map_replica(const struct map_shard *shard, uint64_t id);

/* How many shards have a replica on that node, without the meta group. */
uint32_t map_count_replicas(const struct map *map, uint32_t node);

#endif
