/* resp_bundle.h - plain writes of one connection to one key or tag, as one log entry.
 *
 * Such commands take effect one after the other, so each would wait for the one before it to be on the disks
 * of a majority. Those that wait already are put into one transaction, whose results are theirs. */
#ifndef DKV_FRONT_RESP_BUNDLE_H
#define DKV_FRONT_RESP_BUNDLE_H

#include "proto/txn.h"

struct resp_ask;

#define BUNDLE_MAX 256u

/* Can it be a part of one? Not if it wants to know what was there, or has a condition but NX and XX. */
bool bundle_takes(const struct resp_ask *a);

/* A request about one key as a transaction's operation: of a get, put, delete, incr or touch, with no other
 * condition than whether the key is there. */
struct txn_op bundle_op(const struct request *q);

/* Send these, which are held, in that order: n is 1 to BUNDLE_MAX. If the store refuses the whole for the
 * sake of one of them, each goes alone. */
void bundle_send(struct resp_ask *const *asks, uint32_t n);

#endif
