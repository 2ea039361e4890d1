/* sweep.c - see sweep.h; the steps themselves are tree_sweep() and state_sweep(). */
#include "store/sweep.h"

/* A key that went counts as an average one, up to this: beside a few long values short ones come and go. */
#define SWEEP_KEY_BYTES_MAX (16u << 10)

/* Where long values take the place of short ones, only the number of keys tells. */
uint64_t sweep_holes(struct sweep_load *most, struct sweep_load now)
{
    most->bytes = now.bytes > most->bytes ? now.bytes : most->bytes;
    most->keys = now.keys > most->keys ? now.keys : most->keys;
    uint64_t each = most->keys == 0 ? 0 : most->bytes / most->keys;
    uint64_t by_keys = (most->keys - now.keys) * (each < SWEEP_KEY_BYTES_MAX ? each : SWEEP_KEY_BYTES_MAX);
    uint64_t by_bytes = most->bytes - now.bytes;
    return by_keys > by_bytes ? by_keys : by_bytes;
}
