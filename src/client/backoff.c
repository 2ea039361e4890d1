/* backoff.c - see backoff.h. */
#include "client/backoff.h"

uint64_t backoff_ms(struct rng *rng, unsigned failures)
{
    unsigned doublings = failures < 1 ? 0 : failures - 1;
    uint64_t ms = doublings > 5 ? BACKOFF_MAX_MS : BACKOFF_MIN_MS << doublings;
    return rng_spread(rng, ms > BACKOFF_MAX_MS ? BACKOFF_MAX_MS : ms);
}

uint64_t backoff_until(struct rng *rng, const struct client_call *call, uint64_t timeout_ms, uint64_t now_ms)
{
    uint64_t next_ms = now_ms + backoff_ms(rng, call->attempts);
    uint64_t enough_ms = timeout_ms / 4 < BACKOFF_LAST_MS ? timeout_ms / 4 : BACKOFF_LAST_MS;
    if (call->met_busy) {
        uint64_t waited_ms = now_ms - call->sent_ms;
        uint64_t half_ms = call->deadline_ms > now_ms ? (call->deadline_ms - now_ms) / 2 : 0;
        next_ms += rng_spread(rng, waited_ms < half_ms ? waited_ms : half_ms);
        enough_ms += waited_ms;
    }
    bool is_last =
        op_has_effect(call->request.op) && !call->in_doubt && next_ms + enough_ms > call->deadline_ms;
    return is_last ? call->deadline_ms : next_ms;
}
