/* lz.c - the one door to lz4. */
#include "base/lz.h"

#include <limits.h>
#include <lz4.h>

/* Records with random values of 256 bytes lose up to a fifth, all from their heads, which took 7 % of the
 * processor time of a write (doc/notes/tuning.md); with text they lose two thirds (test/bench/journal.c). */
#define LZ_WORTH_PART    4u    /* a block that does not lose this part of its length, */
#define LZ_TELLING_BYTES 4096u /* though it is longer than this, */
#define LZ_UNTRIED       15u   /* is followed by so many that stay as they are */

static size_t lz_try(struct slice raw, struct buf *out)
{
    if (raw.len < 2 || raw.len > LZ4_MAX_INPUT_SIZE) {
        return 0;
    }
    size_t before = out->len;
    size_t room = raw.len - 1; /* more is of no use */
    uint8_t *into = buf_extend(out, room);
    if (into == NULL) {
        return 0;
    }
    int n = LZ4_compress_default((const char *)raw.data, (char *)into, (int)raw.len, (int)room);
    buf_truncate(out, before + (n > 0 ? (size_t)n : 0));
    return n > 0 ? (size_t)n : 0;
}

size_t lz_compress(struct lz_series *series, struct slice raw, struct buf *out)
{
    if (series == NULL || raw.len <= LZ_TELLING_BYTES) {
        return lz_try(raw, out);
    }
    if (series->untried > 0) {
        series->untried--;
        return 0;
    }
    size_t n = lz_try(raw, out);
    if (n == 0 || n > raw.len - raw.len / LZ_WORTH_PART) {
        series->untried = LZ_UNTRIED;
    }
    return n;
}

dkv_err lz_expand(struct slice packed, size_t raw_len, struct buf *out)
{
    if (packed.len == 0 || packed.len > INT_MAX || raw_len > LZ4_MAX_INPUT_SIZE) {
        return DKV_CORRUPT;
    }
    size_t before = out->len;
    uint8_t *into = buf_extend(out, raw_len);
    if (into == NULL) {
        return DKV_NO_MEMORY;
    }
    int n = LZ4_decompress_safe((const char *)packed.data, (char *)into, (int)packed.len, (int)raw_len);
    if (n < 0 || (size_t)n != raw_len) {
        buf_truncate(out, before);
        return DKV_CORRUPT;
    }
    return DKV_OK;
}
