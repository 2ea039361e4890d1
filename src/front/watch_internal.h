/* watch_internal.h - a watch while it is carried out: watch.c (its life, shards read here), watch_ask.c
 * (shards read on other nodes). */
#ifndef DKV_FRONT_WATCH_INTERNAL_H
#define DKV_FRONT_WATCH_INTERNAL_H

#include "front/router_internal.h"
#include "front/watch.h"
#include "proto/token.h"
#include "proto/watched.h"
#include "shard/replica_watch.h"

#define WATCH_LOOK_MS 50u /* between looks for deadlines and shards to be tried again */

struct watch;
struct watch_ask;   /* a question on its way to another node, or its answer */
struct watch_check; /* of a place */

enum watch_part_state {
    PART_IDLE,     /* nothing is on its way: to be looked at in the next turn */
    PART_STARTING, /* the replica here confirms an index */
    PART_WAITING,  /* for an event of the replica here */
    PART_CHECKING, /* is there such a place? */
    PART_ASKED,    /* another node is */
    PART_LOST,     /* it could not be told where it is now */
};

/* One shard of a watch. */
struct watch_part {
    struct watch *watch;
    uint32_t shard;
    enum watch_part_state state;
    bool placed; /* else it starts now */
    bool behind; /* the replica here was left behind when it began to wait for that, or to check */
    struct token_place place;
    dkv_err err;       /* why nothing was heard of it; DKV_OK: it was */
    bool asked;        /* another node was, in this watch */
    uint64_t round_ms; /* that failed: this watch passes a replica here over no sooner */
    unsigned attempts;
    uint32_t n; /* events of the answer that are from the replica here */
    size_t bytes;
    union {
        struct replica_read read;
        struct replica_watch wait;
        struct watch_ask *ask;
        struct watch_check *check;
    };
};

struct watch {
    struct link link;         /* among those that wait */
    struct link line;         /* among those in line, if it is */
    struct router_call *call; /* the one to answer */
    struct token cursor;
    uint64_t answer_ms; /* when it is answered at the latest */
    bool starts;        /* some shard starts now: answered when all have */
    uint32_t starting;
    uint64_t gather_ms; /* it gathers, until then at most; 0: not, or no longer */
    uint32_t awaited;   /* answers, while it does */
    bool compacted;
    bool is_refused;  /* there was no room for a question: it asks no more, and is soon answered */
    struct buf items; /* events of the answer */
    uint32_t n;
    size_t bytes;
    uint32_t limit; /* of the answer */
    size_t limit_bytes;
    uint32_t quota; /* of one shard */
    size_t quota_bytes;
    uint32_t part_count;
    uint32_t first;  /* the part that is looked at before the others, */
    uint32_t looked; /* and how many were in this round */
    struct watch_part parts[];
};

/* That much of this turn's credit is used. */
static inline void watches_spend(struct watches *ws, size_t cost)
{
    ws->credit -= cost < ws->credit ? cost : ws->credit;
}

static inline bool watch_has_cursor(const struct reply *reply)
{
    return reply->err == DKV_OK || reply->err == DKV_COMPACTED;
}

/* What it costs to look at an event or a parked question that is not wanted. */
#define WATCH_STEP_COST 32u

/* Ask that node (0: any with a replica) for the events of part behind its place, or for where it starts; or
 * take over what is parked, which may be an answer: then it is heard at once. */
void watch_ask(struct watch_part *part, uint32_t node);

/* While the watch gathers: unless something is parked for part, ask for what there is now. The answer will be
 * parked, so that it is taken in its turn. */
void watch_ask_ahead(struct watch_part *part, uint32_t node);

/* The watch is answered: what was asked is for the next one. */
void watch_ask_park(struct watch_part *part);

/* One more event for the answer. */
void watch_add(struct watch *w, const struct watched *e);

/* Another node has said where part is; or that no log goes so far, and then every shard starts now. */
void watch_placed(struct watch_part *part);
void watch_begin_anew(struct watch *w);

/* After its answer: answer the watch if there is something to answer with, else look at part again. */
void watch_go_on(struct watch_part *part);

/* Go on with all its shards, and answer it if there is something to answer with. */
void watch_look(struct watch *w);

/* Answers that were parked for too long go, or all of them. */
void watch_ask_sweep(struct router *r, bool all);

#endif
