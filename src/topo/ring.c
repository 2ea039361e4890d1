/* ring.c - sorted points, and where to begin to look for one.
 *
 * Positions are hashes, so they lie evenly. The ring is cut into equal arcs, a power of two and at least four
 * for each point, so three arcs of four have no point in them: all their keys belong to one shard, and a
 * table says which. In the others it says which point is the first, and the key's is that one or the next. */
#include "topo/ring.h"

#include "base/hash.h"
#include "base/le.h"
#include "base/mem.h"
#include "topo/map.h"

#include <stdlib.h>

#define RING_PPM        1000000u
#define ARCS_PER_POINT  4u
#define ARC_IS_OF_SHARD (UINT32_C(1) << 31)

struct ring {
    size_t n;
    uint32_t shards;
    uint32_t vnodes;
    unsigned shift; /* the bits of a position from there on are the number of its arc */
    uint32_t *arcs; /* by arc: its first point, or ARC_IS_OF_SHARD and the shard; behind the points */
    struct ring_point points[];
};

/* "shard", then the shard's id and the number of the point, 32 bits each, little-endian (PROTOCOL.md). */
static uint64_t ring_hash_point(uint32_t shard, uint32_t number)
{
    uint8_t bytes[13] = "shard";
    le_put(le_put(bytes + 5, shard, 4), number, 4);
    return hash64(slice_of(bytes, sizeof bytes));
}

static int ring_order(const void *a, const void *b)
{
    const struct ring_point *left = a;
    const struct ring_point *right = b;
    if (left->position != right->position) {
        return left->position < right->position ? -1 : 1;
    }
    return (left->shard > right->shard) - (left->shard < right->shard);
}

/* Of equal positions keep the first. (No two of all the points any legal map can have are equal: a test tries
 * them all, and with that no shard can lose its last point.) */
static size_t ring_unique(struct ring_point *points, size_t n)
{
    size_t kept = 0;
    for (size_t i = 0; i < n; i++) {
        if (kept == 0 || points[i].position != points[kept - 1].position) {
            points[kept++] = points[i];
        }
    }
    return kept;
}

static void ring_fill_arcs(struct ring *r)
{
    size_t next = 0; /* the first point that is not before the arc */
    for (size_t arc = 0; arc < (size_t)1 << (64 - r->shift); arc++) {
        bool has_point = next < r->n && r->points[next].position >> r->shift == arc;
        r->arcs[arc] =
            has_point ? (uint32_t)next : ARC_IS_OF_SHARD | r->points[next == r->n ? 0 : next].shard;
        while (next < r->n && r->points[next].position >> r->shift == arc) {
            next++;
        }
    }
}

struct ring *ring_new(const struct map *map)
{
    ensure(map->shard_count >= 2);
    ensure(map->vnodes >= 1);
    size_t n = (size_t)(map->shard_count - 1) * map->vnodes;
    unsigned shift = 63;
    while ((size_t)1 << (64 - shift) < ARCS_PER_POINT * n) {
        shift--;
    }
    struct ring *r = mem_alloc(sizeof *r + n * sizeof r->points[0] + (sizeof(uint32_t) << (64 - shift)));
    if (r == NULL) {
        return NULL;
    }
    r->n = 0;
    r->shards = map->shard_count - 1;
    r->vnodes = map->vnodes;
    r->shift = shift;
    r->arcs = (uint32_t *)&r->points[n];
    for (uint32_t i = 1; i < map->shard_count; i++) {
        for (uint32_t number = 0; number < map->vnodes; number++) {
            uint32_t shard = map->shards[i].id;
            r->points[r->n++] = (struct ring_point){ring_hash_point(shard, number), shard};
        }
    }
    qsort(r->points, r->n, sizeof r->points[0], ring_order);
    r->n = ring_unique(r->points, r->n);
    ring_fill_arcs(r);
    return r;
}

void ring_free(struct ring *r)
{
    mem_free(r);
}

bool ring_is_of(const struct ring *r, const struct map *map)
{
    return r->shards == map->shard_count - 1 && r->vnodes == map->vnodes;
}

uint32_t ring_shards(const struct ring *r)
{
    return r->shards;
}

uint32_t ring_find(const struct ring *r, struct slice key)
{
    uint64_t position = ring_position(key);
    uint32_t arc = r->arcs[position >> r->shift];
    if ((arc & ARC_IS_OF_SHARD) != 0) {
        return arc & ~ARC_IS_OF_SHARD;
    }
    size_t i = arc;
    while (i < r->n && r->points[i].position < position) {
        i++;
    }
    return r->points[i == r->n ? 0 : i].shard;
}

struct slice ring_tag(struct slice key)
{
    const uint8_t *open = key.len == 0 ? NULL : memchr(key.data, '{', key.len);
    if (open == NULL) {
        return key;
    }
    size_t left = key.len - (size_t)(open + 1 - key.data);
    const uint8_t *close = memchr(open + 1, '}', left);
    if (close == NULL || close == open + 1) {
        return key;
    }
    return slice_of(open + 1, (size_t)(close - open - 1));
}

uint32_t ring_find_prefix(const struct ring *r, struct slice prefix)
{
    return ring_tag(prefix).len < prefix.len ? ring_find(r, prefix) : 0;
}

uint64_t ring_position(struct slice key)
{
    return hash64(ring_tag(key));
}

size_t ring_points(const struct ring *r, const struct ring_point **points)
{
    *points = r->points;
    return r->n;
}

struct ring_share *ring_shares(const struct ring *r)
{
    struct ring_share *shares = mem_zalloc((size_t)r->shards + 1, sizeof *shares);
    if (shares == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < r->n; i++) {
        const struct ring_point *before = &r->points[i == 0 ? r->n - 1 : i - 1];
        struct ring_share *s = &shares[r->points[i].shard];
        s->points++;
        s->positions += r->points[i].position - before->position;
    }
    for (struct ring_share *s = shares + 1; s <= shares + r->shards; s++) {
        s->ppm = r->shards == 1 ? RING_PPM : (uint32_t)((s->positions >> 20) * RING_PPM >> 44);
    }
    return shares;
}
