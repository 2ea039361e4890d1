/* window.h - how many bytes of writes a command keeps in flight: enough to fill a wide link, and so few that
 * over a narrow one the last does not spend its timeout behind the others.
 *
 * The window begins small. It doubles with each round of prompt answers, as in TCP's slow start (RFC 5681,
 * section 3.1); one that is not used does not grow (RFC 7661). While a request is late nothing more is sent,
 * and it halves with each round: connections share a narrow link unevenly, and those that get through would
 * go on starving the one that does not. */
#ifndef DKV_DKVCTL_WINDOW_H
#define DKV_DKVCTL_WINDOW_H

#include "base/err.h"
#include "base/limits.h"
#include "base/list.h"

#include <stdint.h>

#define WINDOW_BYTES_MIN SHORT_BYTES
#define WINDOW_BYTES_MAX CONN_INFLIGHT_BYTES

/* A request in flight; the caller's memory. */
struct window_place {
    struct link link;
    size_t bytes;
    uint64_t begun_us;
};

struct window {
    struct link places;  /* oldest first */
    size_t flying;       /* their bytes */
    size_t size;         /* from WINDOW_BYTES_MIN to WINDOW_BYTES_MAX */
    uint64_t timeout_us; /* of a request */
    uint64_t fastest_us; /* that a short one has taken; UINT64_MAX: there was none */
};

/* An empty one, for requests with that timeout. */
void window_init(struct window *w, uint64_t timeout_ms);
bool window_is_empty(const struct window *w);

/* Whether a request of so many bytes may be sent now. One alone always may; else only the end of another
 * makes room. */
bool window_has_room(const struct window *w, size_t bytes, uint64_t now_us);

/* It is sent. */
void window_enter(struct window *w, struct window_place *place, size_t bytes, uint64_t now_us);

/* From then until it leaves. Not so of a place that is all zero. */
bool window_is_taken(const struct window_place *place);

/* It has ended so. DKV_UNAVAILABLE tells nothing of the link, and leaves the size as it is. */
void window_leave(struct window *w, struct window_place *place, dkv_err err, uint64_t now_us);

#endif
