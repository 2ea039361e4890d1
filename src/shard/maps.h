/* maps.h - the cluster map a node goes by: on its disk first, acted upon then.
 *
 * A node has one current map. It begins with the one kept in the file "map" (PROTOCOL.md), or, without such a
 * file, with the one all nodes compute. Later ones are offered, by group 0's log or by other nodes: one that
 * can follow the current map is written to the file by a job, and only when that is durable does it become
 * the current one (it is adopted). So a node never goes back behind a map it acted upon, whatever crashes:
 * before the file is published it starts with the former map, after that with the new one.
 *
 * Invariants:
 *   1. the file holds the current map, or a newer one that is about to be it;
 *   2. a directory has the file only after its journal is durable: so a file without a journal means that the
 *      journal was lost, and with it all that the node knew. */
#ifndef DKV_SHARD_MAPS_H
#define DKV_SHARD_MAPS_H

#include "base/buf.h"
#include "base/disk.h"
#include "base/err.h"
#include "base/jobs.h"
#include "topo/map.h"

/* Ends the advice to replace a node whose journal or snapshots are lost. */
#define NODE_OR_RECOVER "; if no other node has its data, dkvctl recover saves what is left"

struct maps; /* opaque */

struct maps_config {
    struct disk *files;      /* borrowed */
    struct jobs *jobs;       /* borrowed */
    const struct map *first; /* epoch 1, as computed; borrowed during maps_open() */
    const char *name;        /* of this node, for words to the operator; borrowed */
    bool former;             /* the directory has a journal from before */
    bool voted;              /* and has voted, so it had the file: if that is lost, its cluster may be at the
                                lowest feature level there is */
    bool replacement;        /* it votes in a later life of its node, for which the first map will not do */
    uint32_t level;          /* the highest feature level this program knows */
    void *ctx;
    /* maps_current() is another one now; was is freed right after. From the loop. */
    void (*on_adopted)(void *ctx, const struct map *was);
    /* A map could not be written, for another reason than lack of room: final. From the loop. */
    void (*on_failure)(void *ctx, dkv_err err);
};

/* Blocks, and writes nothing. DKV_CORRUPT (also: the journal was lost), DKV_LOCKED (of another cluster),
 * DKV_UNSUPPORTED (of a newer program), DKV_IO, DKV_NO_MEMORY: why says it in one line. */
dkv_err maps_open(const struct maps_config *config, struct maps **out, struct buf *why) MUST_CHECK;

/* Write the file if there was none; before any offer, and once the journal is durable, which one that was
 * found need not be. Blocks. As maps_write_first(). */
dkv_err maps_keep_first(const struct maps *m) MUST_CHECK;

/* The map in the file of a directory that no dkvd uses; nothing is written. Blocks. DKV_NOT_FOUND: no such
 * file; DKV_CORRUPT, DKV_UNSUPPORTED, DKV_IO, DKV_NO_MEMORY. */
dkv_err maps_peek(struct disk *files, struct map **out) MUST_CHECK;

/* Write the file of a directory that has none. Blocks. DKV_IO, DKV_NO_SPACE, DKV_NO_MEMORY. */
dkv_err maps_write_first(struct disk *files, const struct map *map) MUST_CHECK;

const struct map *maps_current(const struct maps *m); /* the one to act upon */
struct slice maps_bytes(const struct maps *m);        /* the same, encoded */

/* Here is a map, encoded. decided: it comes from group 0's log, so that of two of the same epoch, which
 * differ in their feature level only, it is the right one.
 * DKV_OK: it will be adopted, unless a still newer one is. DKV_CONDITION: nothing new. DKV_UNSUPPORTED: it
 * asks for more than this program knows. DKV_MALFORMED, DKV_REFUSED (it does not follow from the current
 * one), DKV_NO_MEMORY. */
dkv_err maps_offer(struct maps *m, struct slice encoded, bool decided) MUST_CHECK;

/* Write the file once more, for it may be lost or damaged; it is in doubt until a write that began after
 * this call has ended well. A failure is logged, and not tried again. */
void maps_write_again(struct maps *m);
bool maps_doubt_file(const struct maps *m);

/* Of each loop turn. A map that the disk had no room for is written later, and until then the former one is
 * the current one. */
void maps_turn(struct maps *m, uint64_t now_ms);
uint64_t maps_deadline(const struct maps *m); /* UINT64_MAX: no need */

/* Is there such a map? */
bool maps_lack_room(const struct maps *m);

/* Nothing is adopted any more; cb fires when no job is on its way (inside this call if none is). Then
 * maps_free(). */
void maps_close(struct maps *m, void (*cb)(void *ctx), void *ctx);
void maps_free(struct maps *m); /* NULL is fine */

#endif
