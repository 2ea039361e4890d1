/* buf.h - owned bytes that grow, written once and checked at the end.
 *
 * A buf that could not grow remembers it and ignores later writes, so an encoder checks buf_ok() once.
 * All zero is a valid empty buf. Numbers are little-endian. */
#ifndef DKV_BASE_BUF_H
#define DKV_BASE_BUF_H

#include "base/le.h"
#include "base/slice.h"

struct buf {
    uint8_t *data; /* owned */
    size_t len;
    size_t cap;  /* what it takes; not to be changed */
    bool failed; /* private */
};

static inline bool buf_ok(const struct buf *b)
{
    return !b->failed;
}

/* The content; valid until the next write. */
static inline struct slice buf_slice(const struct buf *b)
{
    return slice_of(b->data, b->len);
}

/* The content as a C string; "" if it failed. Valid until the next write. */
const char *buf_text(struct buf *b);

/* What was added since there were len bytes, as long valid. */
static inline struct slice buf_since(const struct buf *b, size_t len)
{
    return b->len == len ? slice_of(NULL, 0) : slice_of(b->data + len, b->len - len);
}

void buf_fini(struct buf *b);                      /* leaves a valid empty buf */
void buf_reset(struct buf *b);                     /* empty again, memory kept */
void buf_reset_within(struct buf *b, size_t most); /* the same, but memory of more than most is given back */

uint8_t *buf_extend_by_growing(struct buf *b, size_t n); /* private */

/* n undefined bytes at the end, for the caller to fill. NULL: could not grow. */
static inline uint8_t *buf_extend(struct buf *b, size_t n)
{
    if (b->data == NULL || n > b->cap - b->len) {
        return buf_extend_by_growing(b, n);
    }
    b->len += n;
    return b->data + b->len - n;
}

/* Only the first len bytes stay (at most as many as there are). */
void buf_truncate(struct buf *b, size_t len);

/* Drop the first n bytes (n <= len). */
void buf_consume(struct buf *b, size_t n);

/* Add to the end; integers little-endian. Check buf_ok() after the last. */
static inline void buf_put(struct buf *b, struct slice s)
{
    uint8_t *at = buf_extend(b, s.len);
    if (at != NULL && s.len > 0) {
        memcpy(at, s.data, s.len);
    }
}

static inline void buf_put_le(struct buf *b, uint64_t v, size_t n)
{
    uint8_t *at = buf_extend(b, n);
    if (at != NULL) {
        le_put(at, v, n);
    }
}

static inline void buf_put_u8(struct buf *b, uint8_t v)
{
    buf_put_le(b, v, 1);
}

static inline void buf_put_u16(struct buf *b, uint16_t v)
{
    buf_put_le(b, v, 2);
}

static inline void buf_put_u32(struct buf *b, uint32_t v)
{
    buf_put_le(b, v, 4);
}

static inline void buf_put_u64(struct buf *b, uint64_t v)
{
    buf_put_le(b, v, 8);
}

void buf_put_blob(struct buf *b, struct slice s); /* u32 length, then the bytes */
void buf_put_text(struct buf *b, const char *text);
void buf_printf(struct buf *b, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Overwrite four bytes written before. */
void buf_patch_u32(struct buf *b, size_t at, uint32_t v);

#endif
