/* floor.c - see floor.h. */
#include "shard/floor.h"

#define PACE_STEPS 8u /* of a limit: what one turn counts for at most is one */

uint64_t floor_bytes(const struct floor_rule *rule, uint64_t total)
{
    uint64_t part = total / 100 * rule->percent;
    uint64_t least = total / 4 < FLOOR_PART_MIN ? total / 4 : FLOOR_PART_MIN;
    part = part < FLOOR_PART_MAX ? part : FLOOR_PART_MAX;
    part = part == 0 || part > least ? part : least;
    return part > rule->bytes ? part : rule->bytes;
}

void floor_look(struct floor_level *l, uint64_t free, uint64_t floor)
{
    l->well = l->below && free >= floor ? l->well + 1 : 0;
    if (free < floor) {
        l->below = true;
    } else if (l->well >= FLOOR_WELL_LOOKS) {
        *l = (struct floor_level){.below = false};
    }
}

static uint64_t pace_step(uint64_t limit_ms)
{
    return limit_ms / PACE_STEPS + 1;
}

void pace_turn(struct pace *p, uint64_t write, uint64_t now_ms, uint64_t limit_ms)
{
    uint64_t passed = now_ms - p->turn_ms;
    uint64_t step = pace_step(limit_ms);
    p->turn_ms = now_ms;
    if (write == 0 || write != p->write) {
        p->write = write;
        p->taken_ms = 0;
        return;
    }
    p->taken_ms += passed < step ? passed : step;
    if (p->taken_ms > limit_ms) {
        p->slow_until_ms = now_ms + PACE_HOLD_MS;
    }
}

bool pace_is_slow(const struct pace *p, uint64_t now_ms)
{
    return now_ms < p->slow_until_ms;
}

bool pace_was_slow_lately(const struct pace *p, uint64_t now_ms)
{
    return pace_is_slow(p, now_ms + PACE_HOLD_MS / 2);
}

uint64_t pace_deadline(const struct pace *p, uint64_t limit_ms)
{
    return p->write == 0 ? UINT64_MAX : p->turn_ms + pace_step(limit_ms);
}
