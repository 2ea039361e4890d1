/* lz.h - the one door to lz4: blocks of bytes, shorter. */
#ifndef DKV_BASE_LZ_H
#define DKV_BASE_LZ_H

#include "base/buf.h"
#include "base/err.h"

/* Blocks that follow each other are alike, so after one that became little shorter the next ones are not
 * tried. All zero is the beginning of such a series. */
struct lz_series {
    unsigned untried; /* private: so many blocks more */
};

/* Add raw, compressed, to out; returns how many bytes that took. 0: it would not have become shorter, or was
 * not tried, and out is as before (or it is out of memory: see buf_ok()). raw is at most 1 GiB. series NULL:
 * it is tried in any case. */
size_t lz_compress(struct lz_series *series, struct slice raw, struct buf *out);

/* Add to out what packed holds, which must be raw_len bytes exactly. DKV_CORRUPT: it is not, or packed makes
 * no sense; whatever it claims, no more than raw_len is reserved or written. DKV_NO_MEMORY. */
dkv_err lz_expand(struct slice packed, size_t raw_len, struct buf *out) MUST_CHECK;

#endif
