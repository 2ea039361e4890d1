/* block.h - bytes in blocks: each of a kind, compressed if that is worth it, with a checksum of its own.
 *
 * Snapshots (store/snapshot.h) and backups (backup/archive.h) are streams of them; PROTOCOL.md draws one. */
#ifndef DKV_BASE_BLOCK_H
#define DKV_BASE_BLOCK_H

#include "base/buf.h"
#include "base/err.h"
#include "base/lz.h"

#define BLOCK_MAX     (2u << 20)        /* of one as written */
#define BLOCK_RAW_MAX (BLOCK_MAX - 16u) /* of what is in it */

/* Add one that holds raw, at most BLOCK_RAW_MAX bytes; series as for lz_compress(). */
void block_put(struct buf *out, uint8_t kind, struct slice raw, struct lz_series *series);

/* Gathers a block from pieces of any size. All zero is one at the beginning of a stream. */
struct block_reader {
    struct buf stored; /* private: as it comes */
    struct buf raw;    /* private: expanded */
    bool taken;        /* private: stored was handed out */
};
void block_reader_fini(struct block_reader *r);

struct block {
    uint8_t kind;
    struct slice raw; /* valid until the next call */
};

/* Take bytes from in, up to the end of a block. DKV_MORE: all were taken, and it is not whole yet. Its
 * lengths are checked as soon as they are there, so a claimed size reserves no more than a block may take.
 * DKV_CORRUPT: a length that cannot be, a bad checksum; DKV_UNSUPPORTED: a flag of a newer version;
 * DKV_NO_MEMORY. After these the reader is of no further use. */
dkv_err block_read(struct block_reader *r, struct slice *in, struct block *out) MUST_CHECK;

#endif
