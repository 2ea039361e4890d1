/* block.c - see block.h. */
#include "base/block.h"

#include "base/crc32c.h"
#include "base/reader.h"

#define BLOCK_HEAD_BYTES    12u
#define BLOCK_CRC_BYTES     4u
#define BLOCK_IS_COMPRESSED 1u

_Static_assert(BLOCK_RAW_MAX + BLOCK_HEAD_BYTES + BLOCK_CRC_BYTES == BLOCK_MAX,
               "the largest block is another");

void block_put(struct buf *out, uint8_t kind, struct slice raw, struct lz_series *series)
{
    ensure(raw.len <= BLOCK_RAW_MAX);
    size_t begin = out->len;
    buf_put_u32(out, kind);
    buf_put_u32(out, (uint32_t)raw.len);
    buf_put_u32(out, (uint32_t)raw.len);
    size_t packed = lz_compress(series, raw, out);
    if (packed == 0) {
        buf_put(out, raw);
    } else if (buf_ok(out)) {
        buf_patch_u32(out, begin, kind | BLOCK_IS_COMPRESSED << 8);
        buf_patch_u32(out, begin + 8, (uint32_t)packed);
    }
    if (buf_ok(out)) {
        buf_put_u32(out, crc32c(slice_of(out->data + begin, out->len - begin)));
    }
}

void block_reader_fini(struct block_reader *r)
{
    buf_fini(&r->stored);
    buf_fini(&r->raw);
}

/* The fixed part of a block. */
struct block_head {
    uint8_t kind;
    uint8_t flags;
    uint16_t rest;
    uint32_t raw_len;
    uint32_t stored_len;
};

static struct block_head block_head_of(struct slice stored)
{
    struct reader in = reader_of(stored);
    struct block_head h = {.kind = reader_u8(&in), .flags = reader_u8(&in)};
    h.rest = reader_u16(&in);
    h.raw_len = reader_u32(&in);
    h.stored_len = reader_u32(&in);
    return h;
}

/* A whole block. */
static dkv_err block_open(struct block_reader *r, const struct block_head *h, struct block *out)
{
    struct reader in = reader_of(buf_slice(&r->stored));
    struct slice checked = slice_of(r->stored.data, BLOCK_HEAD_BYTES + (size_t)h->stored_len);
    (void)reader_bytes(&in, BLOCK_HEAD_BYTES);
    struct slice stored = reader_bytes(&in, h->stored_len);
    if (reader_u32(&in) != crc32c(checked) || !reader_done(&in)) {
        return DKV_CORRUPT;
    }
    if (h->flags > BLOCK_IS_COMPRESSED || h->rest != 0) {
        return DKV_UNSUPPORTED;
    }
    *out = (struct block){.kind = h->kind, .raw = stored};
    if (h->flags == 0) {
        return h->stored_len == h->raw_len ? DKV_OK : DKV_CORRUPT;
    }
    buf_reset(&r->raw);
    dkv_err err = lz_expand(stored, h->raw_len, &r->raw);
    out->raw = buf_slice(&r->raw);
    return err;
}

/* Move bytes from in to the block until it is want long, or in is at its end: false. */
static bool block_gather(struct block_reader *r, struct slice *in, size_t want)
{
    size_t missing = r->stored.len < want ? want - r->stored.len : 0;
    size_t n = missing < in->len ? missing : in->len;
    buf_put(&r->stored, slice_of(in->data, n));
    *in = slice_of(in->data + n, in->len - n);
    return n == missing && buf_ok(&r->stored);
}

dkv_err block_read(struct block_reader *r, struct slice *in, struct block *out)
{
    if (r->taken) {
        buf_reset(&r->stored);
        r->taken = false;
    }
    if (in->len == 0 || !block_gather(r, in, BLOCK_HEAD_BYTES)) {
        return buf_ok(&r->stored) ? DKV_MORE : DKV_NO_MEMORY;
    }
    struct block_head h = block_head_of(buf_slice(&r->stored));
    if (h.raw_len > BLOCK_RAW_MAX || h.stored_len > BLOCK_RAW_MAX) {
        return DKV_CORRUPT;
    }
    if (!block_gather(r, in, BLOCK_HEAD_BYTES + (size_t)h.stored_len + BLOCK_CRC_BYTES)) {
        return buf_ok(&r->stored) ? DKV_MORE : DKV_NO_MEMORY;
    }
    r->taken = true;
    return block_open(r, &h, out);
}
