/* record.h - one key with its value, in one allocation; changed by nobody but tree_edit(), tree_extend() and
 * tree_set_expires() once it is in a tree. The tables beside that of the keys (store/state.h) say themselves
 * what its numbers mean in them. */
#ifndef DKV_STORE_RECORD_H
#define DKV_STORE_RECORD_H

#include "base/limits.h"
#include "base/mem.h"
#include "base/slice.h"
#include "store/reclaim.h"

struct record {
    struct reclaim_item item; /* private to the tree */
    uint64_t id;              /* log index of the last change */
    uint64_t version;         /* 1 at creation */
    uint64_t expires;         /* log time, ms; 0: never */
    uint32_t value_len;
    uint16_t key_len;
    uint8_t bytes[]; /* the key, then the value */
};

/* A table's own key may say a little before a key of the data, and its value may hold a key and a value. */
#define RECORD_KEY_MAX   (KEY_BYTES_MAX + 16u)
#define RECORD_VALUE_MAX (VALUE_BYTES_MAX + KEY_BYTES_MAX + 64u)

_Static_assert(RECORD_KEY_MAX <= UINT16_MAX, "a legal key does not fit a record");

/* A copy of key and value, within their limits; all else is 0. NULL: no memory. */
struct record *record_new(struct slice key, struct slice value);

/* The same, with room for that many more bytes of value: for tree_extend(). */
struct record *record_new_with_room(struct slice key, struct slice value, size_t room);

struct record *record_copy(const struct record *r); /* without room; NULL: no memory */
void record_free(struct record *r);                 /* only one that no tree has taken; NULL is fine */

/* Bytes of its allocation, without room that is left. */
size_t record_size(const struct record *r);

/* Begin to fetch the first cache lines of it, all at once: how long it is only the first of them tells. */
static inline void record_prefetch(const struct record *r)
{
    mem_prefetch(r, (size_t)6 * CACHE_LINE_BYTES);
}

static inline struct slice record_key(const struct record *r)
{
    return slice_of(r->bytes, r->key_len);
}

static inline struct slice record_value(const struct record *r)
{
    return slice_of(r->bytes + r->key_len, r->value_len);
}

#endif
