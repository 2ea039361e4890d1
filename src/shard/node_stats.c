/* node_stats.c - see node_stats.h. */
#include "shard/node_stats.h"

#include "shard/drift_internal.h"
#include "shard/node_internal.h"

void node_stats(const struct node *n, struct node_stats *out)
{
    *out = (struct node_stats){
        .journal = journal_stats(n->journal),
        .snapshots = snapshots_stats(n->snapshots),
        .drift = &n->drifts->counts,
        .without_leader = &n->without_leader,
        .moved_bytes = n->moved_bytes,
        .files_pending = snapshots_pending(n->snapshots) + maps_doubt_file(n->maps),
    };
}

uint32_t node_replica_count(const struct node *n)
{
    return n->seat_count;
}

struct replica *node_replica_at(const struct node *n, uint32_t i)
{
    ensure(i < n->seat_count);
    return n->seats[i].replica;
}

struct state *node_state_at(const struct node *n, uint32_t i)
{
    ensure(i < n->seat_count);
    return seat_state(&n->seats[i]);
}

uint64_t node_sum(const struct node *n, uint64_t (*of)(const struct state *s))
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        const struct state *state = seat_state(&n->seats[i]);
        sum += state == NULL ? 0 : of(state);
    }
    return sum;
}

uint64_t node_leader_changes(const struct node *n, uint32_t i)
{
    ensure(i < n->seat_count);
    return n->seats[i].leadership.changes;
}
