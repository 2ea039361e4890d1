/* snapshot_wire.h - what two nodes say to each other about a snapshot's file. Drawn in PROTOCOL.md.
 *
 *   FETCH   give me that part of that file          PIECE   here is some of it, or there is no such file */
#ifndef DKV_SHARD_SNAPSHOT_WIRE_H
#define DKV_SHARD_SNAPSHOT_WIRE_H

#include "base/buf.h"
#include "base/err.h"
#include "wal/snapfile.h"

/* The words of MESSAGE_SNAPSHOT for the file: which bytes are meant. */
#define SNAPSHOT_WORDS_BYTES 16u
struct snapshot_words {
    uint64_t bytes;
    uint64_t hash; /* of all of them */
};

/* As PROTOCOL.md draws it. */
void snapshot_words_encode(const struct snapshot_words *w, uint8_t out[SNAPSHOT_WORDS_BYTES]);
dkv_err snapshot_words_decode(struct slice in, struct snapshot_words *out) MUST_CHECK; /* DKV_MALFORMED */

struct snapshot_fetch {
    struct snapfile_id id;
    uint64_t hash; /* of the whole file */
    uint64_t offset;
    uint32_t length; /* from a byte to SNAPSHOT_PIPELINE_MAX pieces */
    uint64_t number; /* the frame's id, and not in its body: the same when repeated or extended; 0: none */
};

/* Likewise. */
void snapshot_fetch_encode(const struct snapshot_fetch *f, struct buf *out);
dkv_err snapshot_fetch_decode(struct slice in, struct snapshot_fetch *out) MUST_CHECK; /* DKV_MALFORMED */

struct snapshot_piece {
    uint32_t group;
    uint64_t index;
    uint64_t offset;
    uint64_t bytes;    /* of the whole file */
    bool found;        /* false: there is no such file, and no data */
    struct slice data; /* decoding: points into the input; not empty if found */
    uint64_t number;   /* the frame's id: that of the question; 0: not told */
};

/* Likewise. */
void snapshot_piece_encode(const struct snapshot_piece *p, struct buf *out);
dkv_err snapshot_piece_decode(struct slice in, struct snapshot_piece *out) MUST_CHECK; /* DKV_MALFORMED */

#endif
