/* copy.h - how one shard of a running cluster gets into an archive: what to ask next, and what its answer
 * means.
 *
 *   1. read_index      an index that whatever was acknowledged before the question has at most
 *   2. read_snapshot   a node is asked for a snapshot of its replica, at least as new as that. If it has
 *                      none it writes one as it does for itself: from a frozen view, while writes go on
 *   3. read_snapshot   ... and gives it piece by piece, from a file: nothing waits for a slow reader
 *   4. all is there, and the snapshot's own checks hold: the part ends
 *
 * What can go wrong: the node dies, has no such file any more, has no room to write one, or what it gives is
 * damaged. Then the part is given up, and another node of the shard is asked from 2 on, with the same index:
 * its snapshot may be newer, and nothing is mixed. When no node can, the copy is at its end. A node could not
 * start from a damaged file, so it is told first, as a follower tells it: by asking for the beginning again.
 *
 * Rejected: pages of a view held open for the client, whose slowness would cost the node memory.
 *
 * Pure: the caller sends the requests, one after the other, and tells the time. */
#ifndef DKV_BACKUP_COPY_H
#define DKV_BACKUP_COPY_H

#include "backup/archive.h"
#include "base/limits.h"
#include "proto/request.h"

#define COPY_NODES_MAX REPLICAS_MAX

struct copy; /* opaque */

struct copy_source {
    uint64_t cluster; /* id: snapshots of another one are refused */
    uint32_t shard;
    struct slice nodes[COPY_NODES_MAX]; /* names, borrowed: those with a replica. They are asked in this
                                           order, but the shard's leader last */
    size_t node_count;                  /* at least 1 */
    size_t doubtful;                    /* the last so many may well fail: they are asked after the leader */
    uint64_t rate;        /* bytes a second at which a node may write a snapshot for it; 0: as any */
    uint64_t patience_ms; /* how long nothing may come of anything */
};

/* The archive has all shards before this one; it is borrowed. NULL: no memory. */
struct copy *copy_new(const struct copy_source *from, struct archive_writer *to, uint64_t now_ms);
void copy_free(struct copy *c); /* NULL is fine */

/* What to ask now; it points into the copy. Returns how many ms to wait before. */
uint32_t copy_ask(const struct copy *c, struct request *out);

/* The answer. DKV_MORE: ask on. DKV_OK: the shard is in the archive, and the copy at its end. Any other
 * error: it cannot be had; copy_why() says it. */
dkv_err copy_take(struct copy *c, const struct reply *reply, uint64_t now_ms) MUST_CHECK;

/* What went wrong last, as a sentence that names the node; empty: nothing did. It changes with copy_losses(),
 * which counts such events. */
struct slice copy_why(const struct copy *c);
unsigned copy_losses(const struct copy *c);

#endif
