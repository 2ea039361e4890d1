/* window.c - see window.h. */
#include "dkvctl/window.h"

#include "base/ensure.h"

void window_init(struct window *w, uint64_t timeout_ms)
{
    *w = (struct window){.size = WINDOW_BYTES_MIN, .timeout_us = timeout_ms * 1000, .fastest_us = UINT64_MAX};
    list_init(&w->places);
}

bool window_is_empty(const struct window *w)
{
    return list_empty(&w->places);
}

/* Of its oldest request. What the fastest short one has taken is distance and disks, which no window changes.
 * Of the rest of the timeout a sixth may go by: before that is seen the window has grown, up to threefold. */
static bool window_is_late(const struct window *w, uint64_t now_us)
{
    const struct window_place *oldest = CONTAINER(w->places.next, struct window_place, link);
    uint64_t least_us = w->fastest_us < w->timeout_us ? w->fastest_us : 0;
    return now_us - oldest->begun_us > least_us + (w->timeout_us - least_us) / 6;
}

bool window_has_room(const struct window *w, size_t bytes, uint64_t now_us)
{
    return window_is_empty(w) || (w->flying + bytes <= w->size && !window_is_late(w, now_us));
}

void window_enter(struct window *w, struct window_place *place, size_t bytes, uint64_t now_us)
{
    *place = (struct window_place){.bytes = bytes, .begun_us = now_us};
    list_push(&w->places, &place->link);
    w->flying += bytes;
}

bool window_is_taken(const struct window_place *place)
{
    return !list_empty(&place->link);
}

static void window_resize(struct window *w, const struct window_place *place, uint64_t now_us)
{
    size_t bytes = place->bytes;
    if (bytes <= SHORT_BYTES && now_us - place->begun_us < w->fastest_us) {
        w->fastest_us = now_us - place->begun_us;
    }
    if (window_is_late(w, now_us)) {
        w->size = w->size > WINDOW_BYTES_MIN + bytes / 2 ? w->size - bytes / 2 : WINDOW_BYTES_MIN;
    } else if (w->flying >= w->size / 2) {
        w->size = w->size + bytes < WINDOW_BYTES_MAX ? w->size + bytes : WINDOW_BYTES_MAX;
    }
}

void window_leave(struct window *w, struct window_place *place, dkv_err err, uint64_t now_us)
{
    if (err != DKV_UNAVAILABLE) {
        window_resize(w, place, now_us);
    }
    list_remove(&place->link);
    w->flying -= place->bytes;
}
