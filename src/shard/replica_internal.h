/* replica_internal.h - what the files of a replica share: replica.c (life, applying, leadership),
 * replica_write.c (writes until they are answered), replica_read.c (reads until they may be served),
 * replica_watch.c (who waits for an event). */
#ifndef DKV_SHARD_REPLICA_INTERNAL_H
#define DKV_SHARD_REPLICA_INTERNAL_H

#include "base/buf.h"
#include "shard/age.h"
#include "shard/replica.h"

/* Who waits for an event. */
struct watchers {
    struct replica_watch **row; /* in the order of their keys; owned */
    size_t n;
    size_t room;
    uint64_t came;   /* how many ever did */
    uint64_t served; /* the events up to this index were held against them */
};

/* Of the leader's entries that end what is due. */
enum expiry {
    EXPIRY_EVEN,      /* the last one took all there was */
    EXPIRY_PROPOSED,  /* one is on its way */
    EXPIRY_LEFT_SOME, /* the last one did not: the next turn begins a pause */
    EXPIRY_BEHIND,    /* that has begun; more than one may follow it */
};

/* A node has a thousand of them, and each gets a heartbeat ten times a second: what that needs lies side by
 * side, or most of its time would be spent waiting for memory. */
struct replica {
    struct group *group;
    bool changed;    /* the state, since the last turn */
    bool doubt;      /* the state is in doubt: quarantine */
    bool is_started; /* replica_new() is over */
    bool is_slow;    /* at the last turn, the first of proposed had waited long */
    enum expiry expiry;
    uint32_t level;  /* feature level of the node's map */
    uint64_t memory; /* what the state took at the last turn, */
    uint64_t due;    /* and the log time when the next of its keys or locks ends; UINT64_MAX: none does */
    uint64_t leads_since_ms; /* when this term's leadership became ready */
    uint64_t leads_from;     /* log time then */
    uint64_t unsaved;        /* newest journal batch with something of this group; 0: all is durable */

    struct link queue;       /* writes not yet proposed */
    struct link proposed;    /* writes with an index, ascending; of one index: copies, or of other terms */
    struct link reads_next;  /* arrived, wait for a round */
    struct link reads_round; /* covered by the round on its way */
    struct link reads_apply; /* confirmed or never to be, wait for their index; not sorted */
    struct link reads_bound; /* wait for a bound */

    struct group_status status;
    struct replica_config config;
    struct image image; /* the state machine */

    uint64_t round;                      /* number of the round on its way; 0: none */
    uint64_t round_first;                /* and when that was first asked */
    struct round_question question;      /* what it asks */
    uint64_t round_voters[REPLICAS_MAX]; /* as they were when it began */
    size_t round_voters_n;
    uint64_t round_index; /* the leader's commit index, noted since it began; 0: not heard yet */
    uint32_t round_yes;   /* bit i: the i-th of them said yes */
    uint64_t asked_ms;    /* when it began, by clock_ms */
    struct age age;       /* of the state */
    uint64_t told;        /* the leader's log time, as it said last; 0: never */
    uint64_t told_ms;     /* and when that was here */

    struct watchers watchers;

    struct replica_write expire; /* of what is due, by the leader alone */
    uint64_t expire_not_before;  /* the next one */
    struct link late;            /* writes that are answered "too late" when it is applied */
    uint64_t overdue;            /* index of this term's last write that finds values and was given up */
    uint64_t earliest_ms;        /* no write in queue or proposed has an earlier deadline */
    struct buf scratch;          /* encoded commands of one proposal */

    struct image *installing; /* during replica_install(): what to take over */
    uint64_t installed;       /* the batch of its mark; 0: it was not wanted */
};

/* Tell the owner that something happened. */
void replica_stir(struct replica *r);

/* Carry out everything the group asks for, in order. */
void replica_drain(struct replica *r, uint64_t now_ms);

/* In quarantine: what waits for the state is refused. */
void replica_refuse(struct replica *r);

/* replica_write.c */
void replica_fail_writes(struct link *list, dkv_err err);
void replica_answer_writes(struct replica *r, uint64_t index, uint64_t term,
                           const struct state_result *result); /* those that wait for this index */
void replica_sweep_writes(struct replica *r, uint64_t now_ms);
uint64_t replica_expiry_deadline(const struct replica *r); /* when to look for what is due */

/* replica_read.c */
void replica_init_reads(struct replica *r);
void replica_refuse_reads(struct replica *r); /* all that want more than an index */
void replica_cancel_reads(struct replica *r);
void replica_serve_reads(struct replica *r);   /* those for which enough has been applied */
void replica_requeue_reads(struct replica *r); /* a round was lost */
void replica_sweep_reads(struct replica *r, uint64_t now_ms);
bool replica_has_reads(const struct replica *r);

/* replica_watch.c */
void replica_serve_watches(struct replica *r);             /* those whose event was applied */
void replica_wake_watches(struct replica *r, dkv_err err); /* all of them */

#endif
