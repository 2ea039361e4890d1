/* sweep_all.h - a whole sweep of one state at once. */
#ifndef DKV_TEST_SWEEP_ALL_H
#define DKV_TEST_SWEEP_ALL_H

#include "store/state.h"
#include "store/sweep.h"

/* Returns the originals, for reclaim_free_all(). */
static inline struct reclaim_item *sweep_all(struct state *s)
{
    struct sweep sweep = {0};
    while (sweep.stripe < SWEEP_STRIPES) {
        sweep.stripe += !state_sweep(s, &sweep);
    }
    return sweep.originals;
}

#endif
