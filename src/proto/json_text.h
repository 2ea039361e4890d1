/* json_text.h - JSON as text, without a tree: for what strangers send, for answers that are made often, and
 * for what a parsed form does not keep, such as how a number was written (0.10, 1e3).
 *
 * A tree of small items takes 40 times the memory of its text and a millisecond for some ten kilobytes; here
 * a text is checked once, in one pass without memory, and then read where it lies. Reading is for text that
 * was found valid, by json_text_check() or json_parse(): it looks for nothing amiss.
 *
 * Strings are written as RFC 8785 says: only what JSON demands is escaped, \b \t \n \f \r by their short
 * names, other control characters as \u00xx in lower case. */
#ifndef DKV_PROTO_JSON_TEXT_H
#define DKV_PROTO_JSON_TEXT_H

#include "base/buf.h"
#include "base/err.h"

/* One whole document (RFC 8259) in UTF-8, without lone surrogates, at most JSON_DEPTH_MAX levels deep? NULL:
 * it is; else what is wrong, and *at is where. Names may come twice: whoever reads members looks. */
const char *json_text_check(struct slice text, size_t *at);

/* What is wrong with a request, in the words of a validator: where, as the inside of a JSON array. */
struct json_fault {
    char where[160];
    const char *wrong;
    const char *type;
};

/* What a value is. */
enum json_kind { JSON_OBJECT, JSON_ARRAY, JSON_STRING, JSON_NUMBER, JSON_BOOL, JSON_NULL };
enum json_kind json_text_kind(struct slice value);
bool json_text_is_true(struct slice value);

/* The members of an object and the items of an array, in their order; *at is 0 before the first. A name is
 * decoded, in scratch if it is written with escapes; a value is its text, with the blanks around it. False:
 * there is none any more. */
bool json_text_next(struct slice object, size_t *at, struct slice *name, struct slice *value,
                    struct buf *scratch);
bool json_text_item(struct slice array, size_t *at, struct slice *value);

/* Is it an object with a member "base64"? Then it stands for bytes, or for nothing. */
bool json_text_names_base64(struct slice value);

/* Add the bytes of a string, or of {"base64":"..."}. DKV_NOT_FOUND: it is neither. DKV_MALFORMED: an object
 * with a "base64" that is none, or not alone. Check buf_ok(). */
dkv_err json_text_bytes(struct slice value, struct buf *out) MUST_CHECK;

/* A whole number of 64 bits; false: it is none. */
bool json_text_signed(struct slice value, int64_t *out);
bool json_text_number(struct slice value, uint64_t *out);

/* The text without those blanks that mean nothing. */
void json_text_compact(struct slice text, struct buf *out);

/* A string when s is UTF-8, else {"base64":"..."}, as in all JSON of dkv. */
void json_text_put(struct slice s, struct buf *out);

/* The inside of a string: s escaped, without the quotes. */
void json_text_put_escaped(struct slice s, struct buf *out);

#endif
