/* ring.h - which shard owns a key: consistent hashing with virtual nodes (Karger et al. 1997).
 *
 * Built of the map's shards and vnodes alone, then only read. A key's position is the hash of what stands
 * between its first '{' and the next '}' when that is not empty (the tag), else of the whole key; its owner
 * is the shard of the first point at or after that position, wrapping around.
 *
 * Invariants:
 *   1. points are sorted by hash, and no two are equal (a test tries all that a legal map can have);
 *   2. every shard in the map but the meta group owns vnodes points. */
#ifndef DKV_TOPO_RING_H
#define DKV_TOPO_RING_H

#include "base/slice.h"

struct map;
struct ring; /* opaque */

/* Build the ring of a map. Keeps no reference to the map. NULL: no memory. */
struct ring *ring_new(const struct map *map);
void ring_free(struct ring *r); /* NULL is fine */

/* True: ring_new() of that map would give the same ring. */
bool ring_is_of(const struct ring *r, const struct map *map);

uint32_t ring_shards(const struct ring *r); /* how many there are */

/* The shard that owns key. Cannot fail. */
uint32_t ring_find(const struct ring *r, struct slice key);

/* The shard that owns all keys that begin with prefix, as that has a whole tag; else 0. */
uint32_t ring_find_prefix(const struct ring *r, struct slice prefix);

/* What decides where a key belongs: its tag, else all of it. */
struct slice ring_tag(struct slice key);

/* The key's position on the ring. */
uint64_t ring_position(struct slice key);

/* The points, sorted by position, for display. */
struct ring_point {
    uint64_t position;
    uint32_t shard;
};
size_t ring_points(const struct ring *r, const struct ring_point **points);

/* How much of the ring each shard owns, in parts per million, by its id: ring_shards() + 1 numbers, for
 * mem_free(). NULL: no memory. */
uint64_t *ring_shares(const struct ring *r);

#endif
