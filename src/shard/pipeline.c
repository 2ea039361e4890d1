/* pipeline.c - see pipeline.h. */
#include "shard/pipeline.h"

#include "base/ensure.h"

#include <string.h>

uint64_t pipeline_end(const struct pipeline *p)
{
    return p->n == 0 ? p->received : p->flying[p->n - 1].end;
}

bool pipeline_has_room(const struct pipeline *p)
{
    return p->n == 0 || (p->n < p->size && p->n < SNAPSHOT_PIPELINE_MAX);
}

void pipeline_ask(struct pipeline *p, uint32_t bytes, uint64_t now_ms)
{
    ensure(pipeline_has_room(p));
    ensure(bytes > 0);
    p->flying[p->n] =
        (struct pipeline_piece){.end = pipeline_end(p) + bytes, .asked_ms = now_ms, .ahead = p->n};
    p->n++;
}

/* Where nothing but the width of a link counts, a piece behind another takes twice as long: late is half way
 * there. */
static void pipeline_adapt(struct pipeline *p, const struct pipeline_piece *piece, uint64_t now_ms)
{
    uint64_t ms = now_ms - piece->asked_ms + 1;
    p->best_ms = p->best_ms != 0 && p->best_ms < ms ? p->best_ms : ms;
    uint64_t late_ms = p->best_ms * 3 / 2 < p->slow_ms ? p->best_ms * 3 / 2 : p->slow_ms;
    if (ms > late_ms) {
        unsigned in_time = (unsigned)((piece->ahead + 1) * late_ms / ms);
        p->size = p->size < in_time ? p->size : in_time;
    } else if (p->size <= piece->ahead + 1) {
        p->size = piece->ahead + 2;
    }
}

void pipeline_receive(struct pipeline *p, uint64_t bytes, bool is_timed, uint64_t now_ms)
{
    ensure(bytes <= pipeline_end(p) - p->received);
    p->received += bytes;
    while (p->n > 0 && p->flying[0].end <= p->received) {
        if (is_timed) {
            pipeline_adapt(p, &p->flying[0], now_ms);
        }
        p->n--;
        memmove(p->flying, p->flying + 1, p->n * sizeof p->flying[0]);
    }
}

void pipeline_reset(struct pipeline *p)
{
    *p = (struct pipeline){.slow_ms = p->slow_ms, .received = p->received};
}
