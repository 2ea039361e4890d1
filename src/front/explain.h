/* explain.h - why a request did not do what it was to do, in words. */
#ifndef DKV_FRONT_EXPLAIN_H
#define DKV_FRONT_EXPLAIN_H

#include "base/buf.h"
#include "shard/node.h"
#include "shard/replica.h"

/* Of a write that became a log entry and did nothing. Nothing is written when the error says it all. */
void explain_result(const struct request *q, const struct state_result *result, struct buf *why);

/* Why it did not even become one; NULL: the error says it all. */
const char *explain_refusal(dkv_err err);

/* " (missing: n2, n3)": the nodes with a replica of that shard that have no link to this one; NULL: of
 * all. Nothing when all are there. */
void explain_missing(struct node *n, const struct map_shard *of, struct buf *out);

/* "only 1 of 3 nodes can be reached (missing: n2, n3)" */
void explain_few(struct node *n, struct buf *out);

#endif
