/* drift_internal.h - the insides of drift.h: drift.c checks, drift_doubt.c quarantines and rebuilds. */
#ifndef DKV_SHARD_DRIFT_INTERNAL_H
#define DKV_SHARD_DRIFT_INTERNAL_H

#include "shard/drift.h"
#include "shard/drift_vote.h"
#include "shard/drift_wire.h"
#include "shard/snapshots_internal.h"

#define DRIFT_REPEAT_MS   1000u  /* reports and pleas are said again so often */
#define DRIFT_LATE_MS     10000u /* a replica that has not answered a check by then will not, */
#define DRIFT_LATE_MS_MAX 60000u /* or by then, when they are that far apart */
#define DRIFT_LEAVE_MS    100u   /* a leadership in doubt is handed over again so often */

enum drift_view {
    DRIFT_NO_VIEW,
    DRIFT_FROZEN,  /* waits for its job */
    DRIFT_HASHING, /* a job reads it */
    DRIFT_CLOSING, /* being closed in slices */
};
#define DRIFT_VIEWS 4

/* One replica here. */
struct drift {
    struct snapshot_job job;
    struct drifts *all;
    struct link busy; /* in its list */
    uint32_t group;

    enum drift_view view_state;
    struct state_view *view;
    uint64_t view_index; /* of the HASH entry it is of */
    uint64_t view_hash;  /* out of the job */
    struct image orphan; /* the view's state, if its replica is gone */

    uint64_t index; /* of the last HASH entry applied; 0: none */
    bool hashed;    /* this replica's own hash there is known, */
    uint64_t hash;
    bool judged; /* the majority's is, */
    uint64_t verdict;
    uint64_t verdict_index; /* and the entry that said so */
    uint64_t late_ms;       /* end of patience for the check at index */
    uint64_t report_ms;     /* when to tell the leader, again; UINT64_MAX: there is nothing to tell */

    struct drift_votes votes;   /* for index, as the leader hears them */
    bool count;                 /* there is something to count */
    struct replica_write write; /* of HASH or VERDICT, as leader */
    struct buf value;           /* its verdict */
    bool writing;
    uint64_t due_ms; /* when to check next, as leader */

    bool is_copy;      /* the state was fetched since the start, and has passed no check yet */
    uint64_t doubt;    /* what a snapshot has to reach to end it; 0: none */
    bool withdrawn;    /* the end of the doubt is on its way to the disk */
    uint64_t plea_ms;  /* when to ask for a snapshot, again */
    uint32_t asked;    /* how often */
    uint64_t leave_ms; /* when to hand over, again */

    struct drift_status status;
};

struct drifts {
    struct node *node;
    struct drift *at; /* by seat */
    uint32_t n;
    struct link busy; /* those that have anything to do: one check at a time, mostly */
    uint64_t look_ms; /* next look for a check that is due */
    struct drift_counts counts;
};

struct drift *drift_of(const struct drifts *d, uint32_t group); /* NULL: no replica here */
struct replica *drift_replica(const struct drift *d);           /* NULL: not started, or ending */

/* Propose a HASH or VERDICT entry as leader; nothing happens if one is on its way. */
void drift_propose(struct drift *d, enum command_op op, uint64_t now_ms);

/* drift_doubt.c: this replica is in the minority; the verdict was that entry. */
void drift_doubt(struct drift *d, struct replica *r, uint64_t verdict_index);
void doubt_turn(struct drift *d, struct replica *r, uint64_t now_ms);
uint64_t doubt_deadline(const struct drift *d);

#endif
