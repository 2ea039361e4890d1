/* sweep_all.h - move all of one state at once, in an order that does not depend on addresses. */
#ifndef DKV_TEST_SWEEP_ALL_H
#define DKV_TEST_SWEEP_ALL_H

#include "store/state.h"
#include "store/sweep.h"

/* Returns the originals, for reclaim_free_all(). */
static inline struct reclaim_item *sweep_all(struct state *s)
{
    struct sweep sweep = {.stripes = UINT32_MAX};
    while (state_sweep(s, &sweep)) {
    }
    return sweep.originals;
}

#endif
