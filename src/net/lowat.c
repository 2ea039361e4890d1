/* lowat.c - see lowat.h. */
#include "net/lowat.h"

#include <stdbool.h>

uint32_t lowat_next(uint32_t bound, size_t rest, uint64_t waited_ms, size_t held)
{
    bool loop_was_late = held < bound / 4;
    if (waited_ms > LOWAT_WAIT_MS && !loop_was_late) {
        return bound > LOWAT_BYTES_MIN ? bound / 2 : bound;
    }
    return held <= rest && bound < LOWAT_BYTES_MAX ? bound * 2 : bound;
}
