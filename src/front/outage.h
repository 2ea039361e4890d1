/* outage.h - calls for a shard that has long been without a leader do not wait for one.
 *
 *   calls wait in vain for two election timeouts -> for one they fail at once -> they wait again -> ...
 *
 * A call that waits takes room on its connection, and one of a Redis client holds up those behind it. With
 * each waiting its full time, a few a second would leave nothing for the shards that are well. This is a
 * circuit breaker (Nygard, Release It!, 2007): only calls that were tried keep it open, so a shard that could
 * be reached again is refused for one election timeout at most, and not at all once a leader is known. */
#ifndef DKV_FRONT_OUTAGE_H
#define DKV_FRONT_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>

struct reply;
struct router_call;

/* The calls of one shard that were tried in vain, with no success in between. All zero: there are none. */
struct outage {
    uint64_t first_ms;
    uint64_t last_ms;
};

/* The call has found its shard. False: it needs a leader, there is no hope for one, and it was answered. */
bool outage_admit(struct router_call *call);

/* Any call ends so. */
void outage_note(const struct router_call *call, const struct reply *reply);

#endif
