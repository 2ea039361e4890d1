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

static size_t ring_arcs(const struct ring *r)
{
    return (size_t)1 << (64 - r->shift);
}

/* Put the points in the order of their arcs: distribution counting (Knuth, The Art of Computer Programming,
 * 5.2, algorithm D), in the table of arcs. False: no memory. */
static bool ring_distribute(struct ring *r)
{
    uint64_t *positions = mem_alloc(r->n * sizeof *positions);
    if (positions == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < r->n; i++) {
        positions[i] = ring_hash_point(1 + i / r->vnodes, i % r->vnodes);
    }
    memset(r->arcs, 0, ring_arcs(r) * sizeof r->arcs[0]);
    for (uint32_t i = 0; i < r->n; i++) {
        r->arcs[positions[i] >> r->shift]++;
    }
    for (size_t arc = 1; arc < ring_arcs(r); arc++) {
        r->arcs[arc] += r->arcs[arc - 1];
    }
    for (uint32_t i = (uint32_t)r->n; i-- > 0;) {
        r->points[--r->arcs[positions[i] >> r->shift]] = (struct ring_point){positions[i], 1 + i / r->vnodes};
    }
    mem_free(positions);
    return true;
}

/* Straight insertion: only the few that share an arc can still be out of order. */
static void ring_sort(struct ring *r)
{
    for (size_t i = 1; i < r->n; i++) {
        struct ring_point p = r->points[i];
        size_t at = i;
        for (; at > 0 && r->points[at - 1].position > p.position; at--) {
            r->points[at] = r->points[at - 1];
        }
        r->points[at] = p;
    }
}

static void ring_fill_arcs(struct ring *r)
{
    size_t next = 0; /* the first point that is not before the arc */
    for (size_t arc = 0; arc < ring_arcs(r); arc++) {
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
    r->n = n;
    r->shards = map->shard_count - 1;
    r->vnodes = map->vnodes;
    r->shift = shift;
    r->arcs = (uint32_t *)&r->points[n];
    if (!ring_distribute(r)) {
        mem_free(r);
        return NULL;
    }
    ring_sort(r);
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

uint64_t *ring_shares(const struct ring *r)
{
    uint64_t *shares = mem_zalloc((size_t)r->shards + 1, sizeof *shares);
    if (shares == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < r->n; i++) {
        const struct ring_point *before = &r->points[i == 0 ? r->n - 1 : i - 1];
        shares[r->points[i].shard] += r->points[i].position - before->position;
    }
    for (uint32_t shard = 1; shard <= r->shards; shard++) { /* the 2^64 positions of a lone one add up to 0 */
        shares[shard] = r->shards == 1 ? RING_PPM : (shares[shard] >> 20) * RING_PPM >> 44;
    }
    return shares;
}
