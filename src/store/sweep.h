/* sweep.h - moves records and nodes together, so that the holes between them become few and wide.
 *
 * Deletes leave holes in the heap that serve only what fits in. To close them, all addresses are cut into
 * stripes, which are cleared one after the other, as a collector evacuates regions (Detlefs et al. 2004):
 *
 *   stripe   0           1           2
 *   before   [a..b...c.] [.d..e....] [f...g..h.]
 *   0 swept  [.........] [adb.e....] [f...g..hc]
 *   1 swept  [.........] [.........] [fadbge.hc]
 *
 * For each stripe all trees are gone through, and what lies in it is copied; the allocator puts a copy into
 * the narrowest hole that it fits. The originals are freed when all trees are through, or copies would settle
 * in their places. So what lay in one stripe is there twice for a while, and what is moved while a view sees
 * it until that closes. */
#ifndef DKV_STORE_SWEEP_H
#define DKV_STORE_SWEEP_H

#include "store/tree.h"

/* A stripe is every SWEEP_STRIPES-th piece of so many bytes; there are as many as a uint32_t has bits. */
#define SWEEP_STRIPES     32u
#define SWEEP_PIECE_BYTES (8u << 20)

/* A step ends with the record that takes it to so many bytes. */
#define SWEEP_STEP_BYTES (256u << 10)

/* What is private is zero at the beginning. */
struct sweep {
    uint32_t stripes;               /* in: a bit for each that is to be cleared */
    struct reclaim_item *originals; /* out: for reclaim_free_aside(), before the next stripe */
    unsigned tree;                  /* private: of the state */
    uint8_t way[TREE_DEPTH_MAX];    /* private: in that tree, by level: the child or, in a leaf, the record */
};

/* What some states have together. */
struct sweep_load {
    uint64_t bytes; /* of memory */
    uint64_t keys;
};

/* A guess at the bytes of holes that they have left since they had the most, which is brought up to date. */
uint64_t sweep_holes(struct sweep_load *most, struct sweep_load now);

/* The bit of the stripe that p lies in. */
static inline uint32_t sweep_stripe_of(const void *p)
{
    return UINT32_C(1) << ((uintptr_t)p / SWEEP_PIECE_BYTES % SWEEP_STRIPES);
}

static inline bool sweep_meets(const struct sweep *sweep, const void *p)
{
    return (sweep->stripes & sweep_stripe_of(p)) != 0;
}

#endif
