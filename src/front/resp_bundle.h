/* resp_bundle.h - commands of one connection about one key or tag, as one log entry.
 *
 * Such commands take effect one after the other, so each would wait for the write before it to be on the
 * disks of a majority. Those that wait already are put into one transaction, whose results are theirs:
 *
 *   GET  [ SET  GET  MSET  TTL  EXEC  PERSIST ]  GET  GET
 *
 * A bundle begins and ends with a write: reads alone need no log. Outside of bundles stay commands about
 * several tags or of several steps (APPEND), and stale reads, which have to work without a quorum.
 *
 * A value that is read in a bundle is dear. It cannot be put off and asked for again, for a later write is
 * done by then; and every replica remembers it, as part of a write's answer, until the writes that this node
 * sent before have theirs. So the node has a budget for such values, and beyond it reads go alone.
 *
 * If the store refuses the whole for a limit, its commands go in shorter bundles, in the end one by one. */
#ifndef DKV_FRONT_RESP_BUNDLE_H
#define DKV_FRONT_RESP_BUNDLE_H

#include "base/limits.h"
#include "proto/txn.h"

struct resp_ask;

#define BUNDLE_MAX TXN_MIXED_MAX /* operations, and so commands */

/* Bytes of values, of all connections of a node. All-zero: none. */
struct bundle_budget {
    size_t expected; /* that bundles under way may find */
    size_t found;    /* in this round of its writes (once_end_round()) */
};

/* Commands that could go together, in their order. */
struct bundle_row {
    uint32_t n;
    uint32_t taken; /* of them: up to the last write; 0 or 1: the first goes alone */
    uint32_t ops;
    size_t bytes;
    struct resp_ask *asks[BUNDLE_MAX];
};

/* Begin a row; put the next command about that key or tag to it. False: no more can follow. */
bool bundle_begin(struct bundle_row *row, struct resp_ask *first);
bool bundle_add(struct bundle_row *row, struct resp_ask *next);

/* Send the first, and those taken with it. They are held, and nothing else is in their way. */
void bundle_send(const struct bundle_row *row);

#endif
