/* slice.h - borrowed bytes.
 *
 * A slice points into memory that somebody else owns and never frees it. The empty slice is all zero. */
#ifndef DKV_BASE_SLICE_H
#define DKV_BASE_SLICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
    const uint8_t *data;
    size_t len;
};

/* Initializer, also for static tables: the bytes of a string literal, NULs inside it too. */
/* clang-format off */
#define SLICE_LITERAL(text) {(const uint8_t *)(text), sizeof(text) - 1}
/* clang-format on */

static inline struct slice slice_of(const void *data, size_t len)
{
    return (struct slice){(const uint8_t *)data, len};
}

/* The bytes of a C string, without its NUL. */
static inline struct slice slice_str(const char *text)
{
    return slice_of(text, strlen(text));
}

/* s, or text when it is empty. */
static inline struct slice slice_or(struct slice s, const char *text)
{
    return s.len > 0 ? s : slice_str(text);
}

/* Order of memcmp, a prefix before what it begins: below, equal or above 0. */
static inline int slice_cmp(struct slice a, struct slice b)
{
    size_t n = a.len < b.len ? a.len : b.len;
    int order = n == 0 ? 0 : memcmp(a.data, b.data, n);
    if (order != 0) {
        return order;
    }
    return (a.len > b.len) - (a.len < b.len);
}

static inline bool slice_eq(struct slice a, struct slice b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0);
}

static inline bool slice_has_prefix(struct slice s, struct slice prefix)
{
    return s.len >= prefix.len && (prefix.len == 0 || memcmp(s.data, prefix.data, prefix.len) == 0);
}

/* Take what stands before the first mark off *rest, and the mark. False: there is none, and *head is all. */
static inline bool slice_cut(struct slice *rest, char mark, struct slice *head)
{
    const uint8_t *at = rest->len == 0 ? NULL : memchr(rest->data, mark, rest->len);
    *head = slice_of(rest->data, at == NULL ? rest->len : (size_t)(at - rest->data));
    *rest = at == NULL ? slice_of(NULL, 0) : slice_of(at + 1, rest->len - head->len - 1);
    return at != NULL;
}

#endif
