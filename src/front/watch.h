/* watch.h - OP_WATCH: events of one shard or all, from a cursor on, waited for.
 *
 * A long poll: it is answered as soon as there is an event after the cursor that was asked for, else when its
 * time is nearly over, with no events and a cursor that has moved on all the same. Nothing is kept for a
 * watcher but its request: the cursor is all there is to know.
 *
 * Every shard is read from the replica here, leader or not, since what it has applied is committed; where
 * there is none, or it has told all and is left behind (node.h), another node that has one is asked in the
 * same way. A shard without a place in the cursor starts now: behind an index confirmed after the request
 * came, so that what was acknowledged before it is not shown and all that comes after it is. That alone needs
 * a leader. If there was a cursor, of a watch of other keys, nobody can tell what came since: DKV_COMPACTED.
 *
 * A place beyond what the replica here has applied is another one's that is further on, or of a log that is
 * no more: all disks were set back to an older copy, or the cluster was founded anew. An index confirmed from
 * now on tells which, as for a read (reads.h). Whoever waited for the new log to get there would miss as many
 * events: DKV_COMPACTED.
 *
 * A few bytes may ask for all rings to be read, and one put may wake thousands. So a loop turn has credit for
 * about a millisecond of reading; a watch that finds none left stands in line, and goes on where it was.
 *
 * What is asked of another node goes on when the watch is answered by a different shard: it is parked, and
 * the next watch that wants the same, and no less of it, takes it over, with its answer if that has come.
 * What is parked lives two seconds with its answer and about as long without, and is bounded in bytes.
 * Questions have a bound of their own, parked or not: the next poll of a watcher does not count twice what it
 * is about to take over, and a client that asks and leaves, again and again, is refused in the end.
 *
 * A slow watcher finds nothing parked, and the shards here would answer all its polls. So a watch of several
 * shards first gathers: where nothing is parked it asks what there is now, and waits for that, half an
 * election timeout at most. So no shard waits behind a nearer or a busier one, and a watcher that keeps up
 * does not wait for the quiet ones. */
#ifndef DKV_FRONT_WATCH_H
#define DKV_FRONT_WATCH_H

#include "base/limits.h"
#include "base/list.h"
#include "base/rng.h"
#include "proto/request.h"

struct router;
struct router_call;

#define WATCH_BUCKETS (WATCH_ASKS_MAX / 32) /* at that bound a search costs as much as a question does */

/* All watches of a router. */
struct watches {
    struct link waiting; /* for an event */
    struct link brief;   /* the same, of so short a time that they are looked at more often than the many */
    struct link in_line; /* of both, who waits for credit */
    size_t credit;       /* of this turn, in bytes read or what takes as long */
    uint64_t parked_bytes;
    uint64_t parts;    /* shards waited for, over all watches */
    uint64_t asks;     /* questions to other nodes, for a watch or parked */
    uint64_t look_ms;  /* when to look for deadlines and lost replicas; UINT64_MAX: nothing waits */
    uint64_t brief_ms; /* the same for the brief ones */
    struct rng rng;    /* which shard comes first in an answer: watchers in step would defeat a rota */
    /* Asked of other nodes, for nobody; by a hash of key and place. */
    struct link parked[WATCH_BUCKETS];
};

void watches_init(struct watches *ws); /* the caller's memory */
void watches_fini(struct watches *ws); /* nothing waits any more */

/* Carry out an OP_WATCH. */
void watch_route(struct router_call *call);

/* End of a loop turn: new credit for those in line; answer those whose time is over, all of them when the
 * router is stopped. */
void watches_turn(struct router *r);
uint64_t watches_deadline(const struct watches *ws);

#endif
