/* snapshot_wire.c - see snapshot_wire.h. */
#include "shard/snapshot_wire.h"

#include "base/le.h"
#include "base/limits.h"
#include "base/reader.h"

void snapshot_words_encode(const struct snapshot_words *w, uint8_t out[SNAPSHOT_WORDS_BYTES])
{
    le_put(le_put(out, w->bytes, 8), w->hash, 8);
}

dkv_err snapshot_words_decode(struct slice in, struct snapshot_words *out)
{
    struct reader r = reader_of(in);
    out->bytes = reader_u64(&r);
    out->hash = reader_u64(&r);
    return reader_done(&r) && out->bytes > 0 ? DKV_OK : DKV_MALFORMED;
}

void snapshot_fetch_encode(const struct snapshot_fetch *f, struct buf *out)
{
    buf_put_u32(out, f->id.group);
    buf_put_u64(out, f->id.index);
    buf_put_u64(out, f->id.term);
    buf_put_u64(out, f->hash);
    buf_put_u64(out, f->offset);
    buf_put_u32(out, f->length);
}

dkv_err snapshot_fetch_decode(struct slice in, struct snapshot_fetch *out)
{
    struct reader r = reader_of(in);
    out->id.group = reader_u32(&r);
    out->id.index = reader_u64(&r);
    out->id.term = reader_u64(&r);
    out->hash = reader_u64(&r);
    out->offset = reader_u64(&r);
    out->length = reader_u32(&r);
    bool fits = out->length > 0 && out->length <= SNAPSHOT_PIPELINE_MAX * SNAPSHOT_PIECE_BYTES &&
                out->offset < UINT64_MAX / 2;
    return reader_done(&r) && fits ? DKV_OK : DKV_MALFORMED;
}

void snapshot_piece_encode(const struct snapshot_piece *p, struct buf *out)
{
    buf_put_u32(out, p->group);
    buf_put_u64(out, p->index);
    buf_put_u64(out, p->offset);
    buf_put_u64(out, p->bytes);
    buf_put_u8(out, p->found);
    buf_put(out, p->data);
}

dkv_err snapshot_piece_decode(struct slice in, struct snapshot_piece *out)
{
    struct reader r = reader_of(in);
    out->group = reader_u32(&r);
    out->index = reader_u64(&r);
    out->offset = reader_u64(&r);
    out->bytes = reader_u64(&r);
    uint8_t found = reader_u8(&r);
    out->found = found == 1;
    out->data = r.in;
    if (!reader_ok(&r) || found > 1 || (out->data.len > 0) != out->found) {
        return DKV_MALFORMED;
    }
    bool fits = out->data.len <= SNAPSHOT_PIECE_BYTES && out->offset <= out->bytes &&
                out->data.len <= out->bytes - out->offset;
    return fits || !out->found ? DKV_OK : DKV_MALFORMED;
}
