/* frames.h - what a bad network does to messages inside a stream: loses, doubles and reorders them.
 *
 * A real stream does none of this, but a link between two nodes does: it drops frames over its bound, and
 * breaks. Consensus and read rounds have to stand more than that. Whole frames of theirs only; everything
 * else arrives. */
#ifndef DKV_TEST_SIM_FRAMES_H
#define DKV_TEST_SIM_FRAMES_H

#include "base/buf.h"
#include "base/rng.h"
#include "peer/frame.h"

/* In a thousand. All zero: a stream as it is. */
struct frame_faults {
    uint32_t lose;
    uint32_t twice;
    uint32_t later; /* behind others of the same or of a later write */
};

#define FRAME_KINDS 17u

/* One direction of one connection. All zero is a new one. */
struct frame_road {
    struct buf late; /* frames held back */
};

void frame_road_fini(struct frame_road *r);

/* Pass on what was written: data becomes what arrives. counts[kind] goes up for every frame that does. Bytes
 * that are no whole frames are left as they are. */
void frame_road_pass(struct frame_road *r, const struct frame_faults *faults, struct rng *rng,
                     struct buf *data, uint64_t *counts);

#endif
