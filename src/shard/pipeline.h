/* pipeline.h - how many pieces of a snapshot may be under way to a node that fetches it.
 *
 * One piece for each round trip leaves a long link almost empty, and the log may then grow faster than the
 * snapshot comes. On a narrow link more than one gain nothing, and entries would wait behind them. The two
 * are told apart by delay, as in TCP Vegas (Brakmo and Peterson 1995, section 3.2): a piece that takes little
 * longer than the fastest did has met no queue, so there is room for one more than were under way with it.
 * After a late one there are only as many as would have come in time.
 *
 * Invariant: received < flying[0].end < ... < flying[n - 1].end. */
#ifndef DKV_SHARD_PIPELINE_H
#define DKV_SHARD_PIPELINE_H

#include "base/limits.h"

#include <stdbool.h>
#include <stdint.h>

/* One that was asked for. */
struct pipeline_piece {
    uint64_t end; /* offset behind it */
    uint64_t asked_ms;
    unsigned ahead; /* so many were under way then */
};

/* Set slow_ms, and all else to zero. */
struct pipeline {
    uint64_t slow_ms;  /* in: a piece that takes so long is late, also if none was faster */
    uint64_t received; /* out: bytes, from the beginning of the file */
    unsigned n;        /* out: pieces under way */
    unsigned size;     /* private, as what follows: so many may be; 0 counts as 1 */
    uint64_t best_ms;  /* of the fastest, rounded up; 0: none has come */
    struct pipeline_piece flying[SNAPSHOT_PIPELINE_MAX];
};

/* The offset up to which all has come or is under way. */
uint64_t pipeline_end(const struct pipeline *p);

/* May one more be asked for? */
bool pipeline_has_room(const struct pipeline *p);

/* There is room, and the next bytes, one or more, are asked for. */
void pipeline_ask(struct pipeline *p, uint32_t bytes, uint64_t now_ms);

/* The next bytes have come, up to pipeline_end() at most. is_timed: in answer to these very questions; else
 * their delay tells nothing (Karn and Partridge 1987). */
void pipeline_receive(struct pipeline *p, uint64_t bytes, bool is_timed, uint64_t now_ms);

/* What is under way will not come, and the link may be another from now on. */
void pipeline_reset(struct pipeline *p);

#endif
