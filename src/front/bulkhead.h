/* bulkhead.h - no more calls are cut into parts at once than can end in time; the others wait, whole.
 *
 *   room, and nobody waits -> cut into parts (front/gather.h)
 *   else                   -> waits, the oldest first -> cut into parts | DKV_UNAVAILABLE
 *
 * A thousand scans that begin together share the node until the time of all is over. One that waits takes no
 * time, and no memory but its request's. It is turned away after half of its time, for under lasting overload
 * all begin that late; a client of ours is told after a quarter, while it can still ask elsewhere.
 *
 * Each kind of call has room of its own (bulkheads: Nygard, Release It!, 2007): an mget does not wait behind
 * scans, nor a read that needs no quorum behind those that lack one. */
#ifndef DKV_FRONT_BULKHEAD_H
#define DKV_FRONT_BULKHEAD_H

#include "base/list.h"
#include "proto/request.h"

#include <stdint.h>

/* Another call of a kind begins while less than this is under way. */
#define BULKHEAD_PARTS 8192u
#define BULKHEAD_KEYS  262144u

/* Reads have a room for each consistency. */
enum bulkhead_kind {
    BULKHEAD_SCANS = 0,
    BULKHEAD_MGETS = BULKHEAD_SCANS + CONSISTENCIES,
    BULKHEAD_MPUTS = BULKHEAD_MGETS + CONSISTENCIES,
    BULKHEAD_KINDS = BULKHEAD_MPUTS + 1,
};

struct router;
struct router_call;

/* gather.c counts what is under way. */
struct bulkhead {
    uint32_t parts; /* that were asked, and have not answered */
    uint32_t keys;  /* that the calls name, or scans may be sent */
    struct link waiting;
};

struct bulkheads {
    struct bulkhead of[BULKHEAD_KINDS];
    uint32_t waiting; /* in all of them */
    uint64_t look_ms; /* when those that wait are next looked at for their time */
};

/* Nothing is under way, and nobody waits. */
void bulkheads_init(struct bulkheads *all);
bool bulkheads_are_empty(const struct bulkheads *all); /* it is so again */

/* Where a scan, mget or mput of several shards counts. */
struct bulkhead *bulkhead_of(const struct router_call *call);

/* cut begins that call: now, or in a later turn; unless the call is answered DKV_UNAVAILABLE instead. */
void bulkhead_enter(struct router_call *call, void (*cut)(struct router_call *call));

/* Begin those that have room now, and answer those whose time is over; when that is next. */
void bulkheads_turn(struct router *r);
uint64_t bulkheads_deadline(const struct bulkheads *all);

#endif
