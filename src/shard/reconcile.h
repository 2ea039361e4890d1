/* reconcile.h - how a group's members come to be what the map says.
 *
 * The map is the record of what should be; the leader of each group works its members towards it, one change
 * at a time: a member that does not belong is removed, a missing one is added as standby, a standby that has
 * caught up is promoted. Each step is decided anew from the members as they are and the map as it is, so
 * nothing is remembered that a crash could lose: whoever leads next goes on, whichever step was the last.
 * Removing comes first: with one of three lost two must answer either way, and a group of seven has no room
 * for an eighth. The voters change only if a majority of the new ones is there, and never so that a write
 * needs fewer disks than it did: of two lost voters the second stays until a new one has come.
 *
 * A leader acts only by a map at least as new as the one its members were last changed for: a node that lags
 * behind must not undo what a newer map asked for. */
#ifndef DKV_SHARD_RECONCILE_H
#define DKV_SHARD_RECONCILE_H

#include "repl/members.h"
#include "topo/map.h"

/* A follower that is at most so many entries behind the commit index is close to it, and so is one that has
 * what was committed up to about half an election timeout ago: under load that is more. One that has
 * nothing is not, however short the log: it may wait for a large snapshot. */
#define RECONCILE_CLOSE 64u

/* What the leader knows of a member. */
struct reconcile_member {
    uint64_t match; /* known to have the log up to here */
    bool up;        /* its node is up; of oneself: true */
};

struct reconcile_view {
    const struct members *members;            /* in use */
    struct reconcile_member at[REPLICAS_MAX]; /* by place in members */
    uint64_t self;                            /* replica id */
    uint64_t commit;
    uint64_t before;               /* that index at an earlier look; 0: there was none */
    const struct map_shard *shard; /* what should be */
    uint64_t epoch;                /* of that map */
    uint64_t close;                /* the standby that was close at the last look; 0: none */
};

enum reconcile_kind {
    RECONCILE_NOTHING,  /* all is as it should be, or must wait */
    RECONCILE_CHANGE,   /* to members */
    RECONCILE_TRANSFER, /* hand over: this replica does not belong, another one must lead first */
};

struct reconcile_step {
    enum reconcile_kind kind;
    struct members members;
    uint64_t close; /* for the next look */
};

/* The next step. Pure. */
void reconcile_step(const struct reconcile_view *v, struct reconcile_step *out);

struct node;
struct seat;

/* Do that for the group of a seat with a replica, if it leads; at its ticks, but at most twice a heartbeat.
 */
void reconcile_turn(struct node *n, struct seat *seat, uint64_t now_ms);

#endif
