/* value.h - the value of a key as JSON, and back.
 *
 * Values are bytes, whoever wrote them. Text is a JSON string, other bytes are {"base64":"..."}. A number, an
 * object or whatever else is no string is kept as its JSON text with VALUE_JSON_MARK behind it: blanks, which
 * mean nothing in JSON and by which it is known again. So the number 5 and the string "5" come back as what
 * they were. A string that would itself be taken for such a text is kept as one, too, in its quotes.
 *
 * To everybody but the reader of JSON the mark is no part of the value: comparisons, incr, and whoever is
 * handed bytes pass over it with value_unmarked(). Hence it is one that no data ends in by chance. */
#ifndef DKV_PROTO_VALUE_H
#define DKV_PROTO_VALUE_H

#include "base/buf.h"
#include "base/err.h"

#define VALUE_JSON_MARK "\n \t\n\t \t\n"

/* Without its mark, if it ends in one, whatever stands before it. */
static inline struct slice value_unmarked(struct slice value)
{
    size_t mark = sizeof VALUE_JSON_MARK - 1;
    bool marked = value.len > mark && memcmp(value.data + value.len - mark, VALUE_JSON_MARK, mark) == 0;
    return slice_of(value.data, marked ? value.len - mark : value.len);
}

/* The bytes to keep of a JSON value, which was found valid. DKV_MALFORMED: an object with a "base64" that is
 * none, or not alone. DKV_NO_MEMORY. */
dkv_err value_from_json(struct slice text, struct buf *out) MUST_CHECK;

/* The JSON of a value, in one line. */
void value_put_json(struct slice value, struct buf *out);

#endif
