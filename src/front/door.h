/* door.h - the client port: connections, their requests in flight, their limits.
 *
 * The first byte tells the protocol: 0x94 is MessagePack-RPC (proto/native.h), whose requests are answered as
 * they finish, told apart by their ids; anything else is that of Redis (front/resp.h), answered in the order
 * of asking.
 *
 * Bounds: CONNS_MAX connections, or as many as door_set_conns_max() says. One more takes the place of the
 * one that has been silent from its beginning for longest, and for CONN_FIRST_BYTE_MS at least; if there is
 * none, it is closed at once. A connection with CONN_INFLIGHT_MAX requests or CONN_INFLIGHT_BYTES of them in
 * flight, or CONN_OUTPUT_BYTES_MAX of unread answers, is not read from until that is less. A write that
 * answers with a value it found counts as VALUE_BYTES_MAX, a page as SCAN_BYTES_MAX; an answer to a read that
 * has no room is given up, and made anew when there is some. A connection that does not finish a request
 * within CONN_MESSAGE_MS and a millisecond for each of its bytes is closed, and by its stream one that takes
 * no answer for CONN_WRITE_STALL_MS.
 *
 * All connections together take up to CONNS_MEMORY_PART of the router's limit: near it each gets less, over
 * it some are closed (door_share.c). While all have CONNS_INFLIGHT_MANY requests in flight, one of Redis has
 * CONN_INFLIGHT_FEW. They share each turn of the loop, too, or heartbeats would wait for their pipelines.
 */
#ifndef DKV_FRONT_DOOR_H
#define DKV_FRONT_DOOR_H

#include "base/stream.h"
#include "front/router.h"

struct door; /* opaque */

/* router is borrowed. NULL: no memory. */
struct door *door_new(struct router *router);

/* Take up to max connections from now on; those that are there stay. */
void door_set_conns_max(struct door *d, uint32_t max);

/* Where the time comes from, in ms since 1970: for times to live that end at a moment. */
void door_set_clock(struct door *d, uint64_t (*unix_ms)(void));

/* A connection came in; taken. */
void door_accept(struct door *d, struct stream *s);

/* End of a loop turn: send what was answered. */
void door_turn(struct door *d);

/* When door_turn wants to be called for deadlines; UINT64_MAX: none. */
uint64_t door_deadline(const struct door *d);

bool door_is_idle(const struct door *d); /* nothing in flight or unsent */

/* Close every connection; free when all are gone and no request is in flight, then call back. */
void door_close(struct door *d, void (*cb)(void *ctx), void *ctx);

#endif
