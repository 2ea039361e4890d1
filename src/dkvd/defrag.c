/* defrag.c - see defrag.h. */
#include "dkvd/defrag.h"

#include "base/log.h"
#include "base/mem.h"
#include "shard/node_stats.h"

#include <inttypes.h>

#define DEFRAG_LOOK_MS    20u
#define DEFRAG_WORTH_PART 8u /* of the limit */

#define DEFRAG_AMPLE_BYTES ((uint64_t)1 << 30) /* free under the limit */

/* A new peak is higher than the last by this part of the limit, and a huge page. */
#define DEFRAG_PEAK_PART  128u
#define DEFRAG_PEAK_BYTES (2u << 20)

/* A part is longer than other work on the loop may be: a turn that is flooded with writes takes as long. */
#define DEFRAG_PACE_RATIO  4u
#define DEFRAG_PART_US_MIN 200u
#define DEFRAG_PART_US_MAX 10000u

static void defrag_place_long(struct defrag *d, uint64_t resident, uint64_t limit)
{
    bool is_ample = resident > 0 && resident + DEFRAG_AMPLE_BYTES < limit;
    if (is_ample != d->is_ample) {
        d->is_ample = is_ample;
        mem_keep_long(is_ample);
    }
}

static void defrag_look(struct defrag *d, const struct router *r, uint64_t now_ms)
{
    const struct node *n = router_node(r);
    uint64_t resident = router_resident(r);
    uint64_t limit = router_memory_limit(r);
    defrag_place_long(d, resident, limit);
    if (resident <= limit) {
        return;
    }
    struct sweep_load load = {.bytes = node_sum(n, state_memory), .keys = node_sum(n, state_keys)};
    uint64_t worth = router_memory_part(r, DEFRAG_WORTH_PART);
    bool has_holes = sweep_holes(&d->most, load) > worth;
    bool is_peak = resident > d->peak + limit / DEFRAG_PEAK_PART + DEFRAG_PEAK_BYTES;
    bool is_urgent = is_peak && resident > router_memory(r) + worth;
    d->peak = is_peak ? resident : d->peak;
    if (d->pace == DEFRAG_IDLE && (has_holes || is_urgent)) {
        d->pace = DEFRAG_CALM;
        d->most = load;
        d->sweep.stripes = 1;
        d->began_ms = now_ms;
        d->paused_us = node_clock_us(n);
        log_info("event=defrag_begun resident=%" PRIu64 " used=%" PRIu64, resident, router_memory(r));
    }
    d->pace = is_urgent ? DEFRAG_URGENT : d->pace;
}

/* What the sweep itself has taken is no reason for another. */
static void defrag_end(struct defrag *d, uint64_t resident, uint64_t now_ms)
{
    d->pace = DEFRAG_IDLE;
    d->peak = resident > d->peak ? resident : d->peak;
    log_info("event=defrag_done resident=%" PRIu64 " ms=%" PRIu64, resident, now_ms - d->began_ms);
}

/* False: there is none to be taken now. A view ends in a turn, so waiting for that needs no timer. */
static bool defrag_step(struct defrag *d, const struct router *r, uint64_t now_ms)
{
    const struct node *n = router_node(r);
    if (d->replica < node_replica_count(n)) {
        struct state *state = node_state_at(n, d->replica);
        if (state != NULL && state_held(state) > router_memory_part(r, DEFRAG_WORTH_PART)) {
            return false;
        }
        d->replica += state == NULL || !state_sweep(state, &d->sweep);
    } else if (reclaim_free_aside(&d->sweep.originals)) {
        d->replica = 0;
        d->sweep.stripes <<= 1;
        if (d->sweep.stripes == 0) {
            defrag_end(d, router_resident(r), now_ms);
        }
    }
    return d->pace != DEFRAG_IDLE;
}

/* Unless it waited for a view, the loop has not slept since the last part: all that time was work. */
static bool defrag_part(struct defrag *d, const struct router *r, uint64_t now_ms)
{
    uint64_t began_us = node_clock_us(router_node(r));
    uint64_t work_us = began_us - d->paused_us;
    uint64_t us = d->pace == DEFRAG_URGENT ? work_us * DEFRAG_PACE_RATIO : work_us / DEFRAG_PACE_RATIO;
    us = us < DEFRAG_PART_US_MIN ? DEFRAG_PART_US_MIN : us > DEFRAG_PART_US_MAX ? DEFRAG_PART_US_MAX : us;
    bool goes_on;
    do {
        goes_on = defrag_step(d, r, now_ms);
        d->paused_us = node_clock_us(router_node(r));
    } while (goes_on && d->paused_us - began_us < us);
    return goes_on;
}

bool defrag_turn(struct defrag *d, const struct router *r, uint64_t now_ms)
{
    if (now_ms - d->looked_ms >= DEFRAG_LOOK_MS) {
        d->looked_ms = now_ms;
        defrag_look(d, r, now_ms);
    }
    return d->pace != DEFRAG_IDLE && defrag_part(d, r, now_ms);
}

void defrag_fini(struct defrag *d)
{
    reclaim_free_all(d->sweep.originals);
}
