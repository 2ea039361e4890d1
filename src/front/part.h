/* part.h - a request as a part of a transaction, and its answer from that transaction's results.
 *
 * So several commands become one log entry: those of an EXEC (resp_multi.c), and of a bundle
 * (resp_bundle.h). */
#ifndef DKV_FRONT_PART_H
#define DKV_FRONT_PART_H

#include "proto/request.h"
#include "proto/txn.h"

/* Its value is a body of operations; else it is one or two by itself. */
bool part_has_body(const struct request *q);

/* q is a get, put, delete, incr or touch with no other condition than whether the key is there; or it has a
 * body without comparisons. How many operations it comes to, and those. True: a result may have a value. */
uint32_t part_ops(const struct request *q);
bool part_put(struct buf *body, const struct request *q);

/* What the store would have answered to q alone. It takes its operations' results, and points into them or
 * into scratch. Where they are missing nobody can say what was done: DKV_UNKNOWN. */
struct reply part_reply(const struct request *q, struct txn_results *results, struct buf *scratch);

#endif
