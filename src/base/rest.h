/* rest.h - whether the leaders of a node rest long.
 *
 * A leader whose members have the whole log shows itself at every second heartbeat (repl/core.c). With many
 * shards that is still nearly all that an idle node does, so there it waits for the third. The price: what
 * waits for a leader's next word waits longer, and whoever counts heartbeats to tell silence counts one more.
 * Clusters of few shards have little to gain, and do not pay it. Figures: doc/notes/tuning.md. */
#ifndef DKV_BASE_REST_H
#define DKV_BASE_REST_H

#include <stdbool.h>
#include <stdint.h>

#define REST_SHARDS_FEW 256u /* at most */

/* By the cluster's shards and a node's own settings. Seven heartbeats are left for delays. */
static inline bool rest_is_long(uint32_t shards, uint64_t election_ms, uint64_t heartbeat_ms)
{
    return shards > REST_SHARDS_FEW && 10 * heartbeat_ms <= election_ms;
}

#endif
