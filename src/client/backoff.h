/* backoff.h - how long a client waits before it tries again.
 *
 * Most refusals come from an election or a dead node, and are over soon: the next try follows within
 * milliseconds. A long write at a busy leader is another matter. Each try costs the leader its bytes, so that
 * a crowd which asks again at once leaves it no time to store any; and one that gets into the log with little
 * time left is stored, and yet ends as unknown. So it rests about as long as it has waited in vain, up to
 * half of what time it has left, and only goes on if it can wait as long again. Short writes do not rest:
 * a lease may hang on one. Figures: doc/notes/backpressure.md, "Many large writes". */
#ifndef DKV_CLIENT_BACKOFF_H
#define DKV_CLIENT_BACKOFF_H

#include "base/rng.h"
#include "client/client.h"

#define BACKOFF_MIN_MS  10u
#define BACKOFF_MAX_MS  200u
#define BACKOFF_LAST_MS 100u /* before the deadline no write is sent again that may be left at that */

/* After so many failures in a row: half to all of BACKOFF_MIN_MS, doubling to BACKOFF_MAX_MS. */
uint64_t backoff_ms(struct rng *rng, unsigned failures);

/* When a call whose last copy has just come to nothing may be sent again; timeout_ms is its client's. A write
 * that was certainly not applied so far waits for its deadline instead, if there is no time to hear the same
 * of the next copy. */
uint64_t backoff_until(struct rng *rng, const struct client_call *call, uint64_t timeout_ms, uint64_t now_ms);

#endif
