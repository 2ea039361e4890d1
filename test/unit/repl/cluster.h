/* cluster.h - a few replicas of one group in one process, over a network that is a queue and disks that are
 * durable when the test says so. For tests of group.c; faults and journals are the simulator's. */
#ifndef DKV_TEST_UNIT_REPL_CLUSTER_H
#define DKV_TEST_UNIT_REPL_CLUSTER_H

#include "base/buf.h"
#include "repl/group.h"

#define CLUSTER_NODES_MAX   5u
#define CLUSTER_APPLIED_MAX 25000u
#define CLUSTER_GROUP       7u

struct cluster_node {
    struct group *group; /* NULL: down */
    uint64_t batch;      /* the last put */
    bool fetching;       /* keeps offered snapshots to itself */
    bool slow;           /* nothing gets durable */
    bool cut;            /* neither hears nor is heard */
    bool crowded;        /* hears appends without their entries */
    uint64_t late_ms;    /* it hears everything so much later */
    uint64_t term;       /* what the disk holds */
    uint64_t vote;
    struct entry entries[CLUSTER_APPLIED_MAX]; /* from first on; data is owned */
    size_t entries_n;
    uint64_t first;                 /* 0: 1 */
    struct group_snapshot snapshot; /* its file words are the state */
    uint64_t snapshot_state;
    struct group_snapshot offered; /* by the message received last */
    uint64_t offered_state;
    uint64_t applied;
    uint64_t state;        /* a sum of what was applied */
    unsigned installed;    /* how many EFFECT_INSTALL */
    unsigned offers;       /* how many MESSAGE_SNAPSHOT came in */
    unsigned roles;        /* how many EFFECT_ROLE */
    unsigned sent;         /* how many EFFECT_SEND */
    uint64_t longest_send; /* bytes */
    uint64_t entries_to;   /* how many entries were sent to it, by all */
};

struct cluster {
    struct cluster_node nodes[CLUSTER_NODES_MAX + 1]; /* by replica id */
    size_t n;                                         /* of all nodes; those that founded the group first */
    size_t founders;
    uint64_t now;
    struct buf wire; /* messages under way: u64 when, u64 to, blob */
};

struct cluster *cluster_new(size_t n);
void cluster_free(struct cluster *c);

/* Of a node that is up. */
struct group_status cluster_status(const struct cluster *c, uint64_t id);

/* Start a replica that is in no configuration yet; its id. */
uint64_t cluster_join(struct cluster *c);

/* Take a snapshot at that node and keep so many entries before its end. False: not now. */
bool cluster_snapshot(struct cluster *c, uint64_t id, uint64_t trailing);

/* As the leader, change one member's role; 0: remove it. */
dkv_err cluster_change(struct cluster *c, uint64_t leader, uint64_t id, int role);

/* Carry out what the node wants done. */
void cluster_drain(struct cluster *c, uint64_t id);

/* Deliver all messages and fire due timers until ms have passed. */
void cluster_run(struct cluster *c, uint64_t ms);

/* Run until there is a ready leader; its id. Fails the test after a minute. */
uint64_t cluster_elect(struct cluster *c);

dkv_err cluster_propose(struct cluster *c, uint64_t id, const char *text, size_t n);

/* Entries from that index on are gone from its disk. */
void cluster_cut(struct cluster_node *node, uint64_t from);

void cluster_crash(struct cluster *c, uint64_t id);
void cluster_restart(struct cluster *c, uint64_t id, uint64_t commit);

#endif
