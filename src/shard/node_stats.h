/* node_stats.h - what a node has counted since its start, for its metrics. */
#ifndef DKV_SHARD_NODE_STATS_H
#define DKV_SHARD_NODE_STATS_H

#include "shard/drift.h"
#include "shard/node.h"
#include "shard/snapshots.h"
#include "wal/journal.h"

/* Each as of now and only until the next event. */
struct node_stats {
    const struct journal_stats *journal;
    const struct snapshots_stats *snapshots;
    const struct drift_counts *drift;
    const struct durations *without_leader; /* of all replicas here (leadership.h) */
    uint64_t moved_bytes; /* received for replicas that a change of the map brought here, until they voted */
    uint32_t files_pending; /* snapshots, and the map, that are still to be read back or written */
};
void node_stats(const struct node *n, struct node_stats *out);

/* The replicas of this node, by ascending shard, by index: below node_replica_count(). */
uint32_t node_replica_count(const struct node *n);
struct replica *node_replica_at(const struct node *n, uint32_t i); /* NULL: not started yet */

/* The state of that one. NULL: not started yet, or the meta group. */
struct state *node_state_at(const struct node *n, uint32_t i);

/* A figure of a state, such as state_keys(), added up over all of them. */
uint64_t node_sum(const struct node *n, uint64_t (*of)(const struct state *s));

/* How often the replica there has come to know another leader than before. */
uint64_t node_leader_changes(const struct node *n, uint32_t i);

#endif
