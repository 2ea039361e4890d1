/* frames.c - whole frames in a stream of bytes. */
#include "sim/frames.h"

/* Of the envelope PROTOCOL.md draws: where its kind and flags are, and what its length does not count. */
#define FRAME_KIND_AT      5u
#define FRAME_FLAGS_AT     6u
#define FRAME_LENGTH_BYTES 4u

void frame_road_fini(struct frame_road *r)
{
    buf_fini(&r->late);
}

/* Bytes of the whole frame that begins there; 0: there is none. */
static size_t frame_at(const struct buf *b, size_t at)
{
    if (b->len - at < FRAME_ENVELOPE_BYTES) {
        return 0;
    }
    const uint8_t *p = b->data + at;
    size_t len =
        FRAME_LENGTH_BYTES + ((size_t)p[0] | (size_t)p[1] << 8 | (size_t)p[2] << 16 | (size_t)p[3] << 24);
    return len < FRAME_ENVELOPE_BYTES || len > b->len - at ? 0 : len;
}

/* Of what consensus and read rounds say to each other, any may be lost, late or come twice; but not a
 * fragment of it. */
static bool frame_is_exposed(const uint8_t *frame)
{
    uint8_t kind = frame[FRAME_KIND_AT];
    return frame[FRAME_FLAGS_AT] == FRAME_WHOLE &&
           (kind == FRAME_RAFT || kind == FRAME_READ_ROUND || kind == FRAME_READ_ANSWER);
}

/* Is all of it frames, and is one of them exposed? */
static bool frames_count(const struct buf *b, uint64_t *counts, bool *exposed)
{
    *exposed = false;
    for (size_t at = 0; at < b->len;) {
        size_t len = frame_at(b, at);
        if (len == 0) {
            return false;
        }
        const uint8_t *frame = b->data + at;
        *exposed = *exposed || frame_is_exposed(frame);
        counts[frame[FRAME_KIND_AT] % FRAME_KINDS] += frame[FRAME_FLAGS_AT] != FRAME_FRAGMENT;
        at += len;
    }
    return true;
}

static void frame_road_release(struct frame_road *r, struct buf *out)
{
    buf_put(out, buf_slice(&r->late));
    buf_reset(&r->late);
}

static void frame_road_message(struct frame_road *r, const struct frame_faults *faults, struct rng *rng,
                               struct slice frame, struct buf *out)
{
    uint64_t fate = rng_below(rng, 1000);
    if (fate < faults->lose) {
        return;
    }
    fate -= faults->lose;
    if (fate < faults->later) {
        buf_put(&r->late, frame);
        return;
    }
    buf_put(out, frame);
    if (fate - faults->later < faults->twice) {
        buf_put(out, frame);
    }
}

void frame_road_pass(struct frame_road *r, const struct frame_faults *faults, struct rng *rng,
                     struct buf *data, uint64_t *counts)
{
    bool exposed = false;
    bool quiet = faults->lose + faults->twice + faults->later == 0 && r->late.len == 0;
    if (!frames_count(data, counts, &exposed) || quiet || !exposed) {
        return;
    }
    struct buf out = {0};
    for (size_t at = 0; at < data->len;) {
        size_t len = frame_at(data, at);
        struct slice frame = slice_of(data->data + at, len);
        if (frame_is_exposed(frame.data)) {
            frame_road_message(r, faults, rng, frame, &out);
        } else {
            buf_put(&out, frame);
        }
        at += len;
    }
    if (r->late.len > 0 && rng_below(rng, 2) == 0) {
        frame_road_release(r, &out);
    }
    ensure(buf_ok(&out));
    ensure(buf_ok(&r->late));
    buf_fini(data);
    *data = out;
}
