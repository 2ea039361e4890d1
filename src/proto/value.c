/* value.c - see value.h. */
#include "proto/value.h"

#include "proto/json_text.h"

/* The JSON text in a value that is one, without its mark; false: it is a string, or bytes. The form of base64
 * is never kept as JSON, and whoever was shown it would take it for other bytes. */
static bool value_is_json(struct slice value, struct slice *text)
{
    size_t at;
    *text = value_unmarked(value);
    return text->len < value.len && json_text_check(*text, &at) == NULL && !json_text_names_base64(*text);
}

dkv_err value_from_json(struct slice text, struct buf *out)
{
    struct slice ignored;
    size_t before = out->len;
    dkv_err err = json_text_bytes(text, out);
    bool is_string = err == DKV_OK && json_text_kind(text) == JSON_STRING;
    if (err == DKV_NOT_FOUND || (is_string && value_is_json(buf_since(out, before), &ignored))) {
        buf_truncate(out, before);
        json_text_compact(text, out);
        buf_put_text(out, VALUE_JSON_MARK);
        err = DKV_OK;
    }
    return err == DKV_OK && !buf_ok(out) ? DKV_NO_MEMORY : err;
}

void value_put_json(struct slice value, struct buf *out)
{
    struct slice text;
    if (value_is_json(value, &text)) {
        json_text_compact(text, out); /* somebody may have stored it as bytes */
    } else {
        json_text_put(value, out);
    }
}
