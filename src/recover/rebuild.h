/* rebuild.h - the directories of a new cluster, made from the logs that a plan chose.
 *
 * The new cluster begins with the first map that its nodes compute from --initial-cluster, like any other.
 * Each of its replicas begins with a snapshot: the chosen log's state after its last entry, committed or not.
 * The snapshot keeps index and term, so that ids of records and tokens of locks go on rising; where entries
 * may be lost its index is far behind all of them, so that none is given out twice. A shard without a log
 * begins empty, and so does the meta group, whose first leader writes the first map. The cluster id is
 * another one, and stands in the journal, the map and every snapshot: no old node or file is taken for one of
 * the new.
 *
 * Blocks, but for the journal, which is the caller's to open and close. */
#ifndef DKV_RECOVER_REBUILD_H
#define DKV_RECOVER_REBUILD_H

#include "base/buf.h"
#include "recover/plan.h"

#define REBUILD_GAP (UINT64_C(1) << 32) /* more entries than a missing replica can have been ahead */

struct ring;

struct rebuild {
    const struct plan *plan;            /* in: borrowed, as all here */
    const struct found_source *sources; /* in: of the plan's directories, in its order */
    const struct map *map;   /* in: of the new cluster, epoch 1; as many shards and virtual nodes */
    const struct ring *ring; /* in: of that map */
    const uint8_t (*incarnations)[INCARNATION_BYTES]; /* in: of their new directories, by id - 1 */
    struct disk **files; /* in: the empty folder snapshots of each of its nodes, by id - 1 */
};

/* The nodes that go on: those whose directories have a say, as --initial-cluster takes them. */
void rebuild_put_nodes(const struct plan *p, struct buf *out);

/* How many replicas a shard can have on them: as many as it had, else the most that are odd. 0: no node goes
 * on. */
uint32_t rebuild_replicas(const struct plan *p);

/* Write the file map and the snapshots of all nodes. DKV_CORRUPT, DKV_UNSUPPORTED, DKV_IO, DKV_NO_SPACE,
 * DKV_NO_MEMORY: why says in one line where. What was written is of no use then. */
dkv_err rebuild_files(const struct rebuild *r, struct buf *why) MUST_CHECK;

/* What the node's journal must say, after rebuild_files(): it votes, it knows the others' directories, so
 * that an empty one is not taken for theirs, and each of its shards begins with its snapshot. j was opened
 * and is new. */
void rebuild_put_journal(const struct rebuild *r, uint32_t node, struct journal *j);

#endif
