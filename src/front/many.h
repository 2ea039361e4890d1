/* many.h - MGET and MPUT: several keys, answered key by key in the order asked.
 *
 * The keys of one shard are one part: one read of one moment, or one log entry with the identity of the
 * whole, so that a shard applies its part once however often the request comes. Parts know nothing of each
 * other: one may be done and another not. A key whose part failed has that part's error; the reply is DKV_OK
 * as long as one part was answered, else DKV_UNKNOWN if any may have happened, else the first error.
 *
 * Bounds: MGET_KEYS_MAX keys of an mget, TXN_OPS_MAX of an mput, TXN_BYTES_MAX a body. Values of an answer
 * take no more than SCAN_BYTES_MAX and one value; a key that had no room any more is DKV_LIMIT, and is there
 * for the asking (one whose part a busy node refused is DKV_UNAVAILABLE). Of a key that an mput names twice
 * the last word counts: it is carried out in the order given. */
#ifndef DKV_FRONT_MANY_H
#define DKV_FRONT_MANY_H

#include "front/router.h"

/* One attempt at a request of one shard; one of several shards is split, and answered later. */
void many_route(struct router_call *call);

/* The part of an mget that is this state's, as the body of a reply. */
void many_read(const struct request *q, const struct state *state, struct buf *body);

#endif
