/* rest.h - for how long a leader at rest is silent.
 *
 * A leader whose members have the whole log shows itself at every second heartbeat (repl/core.c). With many
 * shards that is still nearly all that an idle node does, so there it waits for the third. The price: what
 * waits for a leader's next word waits longer, and whoever counts heartbeats to tell silence counts from the
 * end of a rest. Clusters of few shards have little to gain. Figures: doc/notes/tuning.md. */
#ifndef DKV_BASE_REST_H
#define DKV_BASE_REST_H

#include <stdint.h>

#define REST_SHARDS_FEW 256u /* at most */

/* The heartbeats that a rest lasts, by the cluster's shards and a node's own settings; 1: it never rests. Six
 * or seven more have to fit into the election timeout, for delays. */
static inline uint32_t rest_heartbeats(uint32_t shards, uint64_t election_ms, uint64_t heartbeat_ms)
{
    if (shards > REST_SHARDS_FEW && 10 * heartbeat_ms <= election_ms) {
        return 3;
    }
    return 8 * heartbeat_ms <= election_ms ? 2 : 1;
}

#endif
