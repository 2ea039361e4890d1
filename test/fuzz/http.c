/* http.c - fuzz target: what the HTTP port decodes by itself: JSON, transactions, targets, heads.
 *
 * Input: [1 which of them][text]
 *
 * What jansson takes for a document has to be one here, too, and has the same strings. A value that was
 * understood comes back as it was. A transaction that was understood is one of the store's. What a target
 * says stands in its own bytes, and says the same when it is written with escapes. */
#include "base/limits.h"
#include "base/mem.h"
#include "front/http_internal.h"
#include "fuzz/fuzz.h"
#include "proto/json.h"
#include "proto/txn.h"
#include "proto/txn_json.h"
#include "proto/value.h"

#define FIELDS_MAX 128u

static bool http_is_json(struct slice text)
{
    size_t at;
    const char *wrong = json_text_check(text, &at);
    ensure(at <= text.len);
    ensure(wrong == NULL || fuzz_is_printable(slice_str(wrong)));
    return wrong == NULL;
}

/* ---- JSON --------------------------------------------------------------------------------------------- */

static void http_try_with_jansson(struct slice text, bool valid)
{
    struct json *root = NULL;
    struct buf why = {0};
    struct buf mine = {0};
    struct buf scratch = {0};
    struct slice theirs;
    if (json_parse(text, &root, &why) == DKV_OK) {
        ensure(valid);
        bool is_bytes = json_get_bytes(root, &theirs, &scratch);
        ensure((json_text_bytes(text, &mine) == DKV_OK) == is_bytes);
        ensure(!is_bytes || slice_eq(buf_slice(&mine), theirs));
    }
    json_free(root);
    buf_fini(&why);
    buf_fini(&mine);
    buf_fini(&scratch);
}

/* Text, kept, shown, kept: the last two say the same as the first two. */
static void http_try_value(struct slice text)
{
    struct buf kept = {0};
    struct buf shown = {0};
    struct buf again = {0};
    if (value_from_json(text, &kept) == DKV_OK) {
        value_put_json(buf_slice(&kept), &shown);
        ensure(http_is_json(buf_slice(&shown)));
        ensure(value_from_json(buf_slice(&shown), &again) == DKV_OK);
        ensure(slice_eq(buf_slice(&kept), buf_slice(&again)));
    }
    buf_fini(&kept);
    buf_fini(&shown);
    buf_fini(&again);
}

static void http_try_members(struct slice text)
{
    struct buf scratch = {0};
    struct slice name;
    struct slice value;
    size_t at = 0;
    if (json_text_kind(text) == JSON_OBJECT) {
        while (json_text_next(text, &at, &name, &value, &scratch)) {
            ensure(fuzz_is_within(value, text) && http_is_json(value));
        }
    } else if (json_text_kind(text) == JSON_ARRAY) {
        while (json_text_item(text, &at, &value)) {
            ensure(fuzz_is_within(value, text) && http_is_json(value));
        }
    }
    buf_fini(&scratch);
}

static void http_try_json(struct slice text)
{
    bool valid = http_is_json(text);
    http_try_with_jansson(text, valid);
    if (valid) {
        http_try_value(text);
        http_try_members(text);
    }
    struct buf shown = {0};
    value_put_json(text, &shown); /* as bytes that somebody stored */
    ensure(http_is_json(buf_slice(&shown)) && memchr(shown.data, '\n', shown.len) == NULL);
    buf_fini(&shown);
}

static void http_try_txn(struct slice text)
{
    struct buf body = {0};
    struct json_fault fault = {0};
    struct txn_counts counts;
    struct slice first;
    if (!http_is_json(text)) {
        return;
    }
    dkv_err err = txn_from_json(text, &body, &fault);
    ensure(err == DKV_OK || err == DKV_BAD_REQUEST || err == DKV_TOO_LARGE);
    ensure(err != DKV_BAD_REQUEST || (fault.wrong != NULL && fault.type != NULL && fault.where[0] == '"'));
    ensure(err != DKV_OK || txn_check(buf_slice(&body), &counts, &first) == DKV_OK);
    buf_fini(&body);
}

/* ---- the head ----------------------------------------------------------------------------------------- */

static void http_try_target(struct slice text)
{
    struct http_target t = {0};
    struct http_target again = {0};
    struct json_fault fault = {0};
    struct buf escaped = {0};
    dkv_err err = http_target_parse(text, &t, &fault);
    ensure(err == DKV_OK || fault.wrong != NULL);
    if (err == DKV_OK) {
        for (size_t i = 0; i < t.path.len; i++) {
            buf_printf(&escaped, "%%%02x", t.path.data[i]);
        }
        for (int i = 0; i < PARAMS; i++) {
            ensure(fuzz_is_within(t.params[i], buf_slice(&t.bytes)));
        }
        ensure(http_target_parse(buf_slice(&escaped), &again, &fault) == DKV_OK);
        ensure(slice_eq(t.path, again.path) && again.given == 0);
    }
    http_target_fini(&t);
    http_target_fini(&again);
    buf_fini(&escaped);
}

/* What stands before c, which is taken off with it; all of it when there is none. */
static struct slice http_take(struct slice *rest, char c)
{
    const uint8_t *end = rest->len == 0 ? NULL : memchr(rest->data, c, rest->len);
    size_t len = end == NULL ? rest->len : (size_t)(end - rest->data);
    struct slice s = slice_of(rest->data, len);
    size_t used = end == NULL ? len : len + 1;
    *rest = slice_of(rest->data + used, rest->len - used);
    return s;
}

/* "METHOD TARGET", then "name:value", a line each. */
static void http_try_head(struct slice text)
{
    static const struct http_config config = {.at = {"127.0.0.1", 8000}, .advertised = {"dkv.example", 80}};
    struct web_field fields[FIELDS_MAX];
    struct web_head head = {.fields = fields, .bytes = text.len, .sound = true};
    struct slice line = http_take(&text, '\n');
    struct slice value;
    unsigned status = 0;
    head.method = http_take(&line, ' ');
    head.target = line;
    while (text.len > 0 && head.field_count < FIELDS_MAX) {
        line = http_take(&text, '\n');
        struct slice name = http_take(&line, ':');
        fields[head.field_count++] = (struct web_field){name, line};
    }
    const char *why = http_head_judge(&config, &head, &status);
    ensure(why == NULL || (status >= 400 && status <= 599 && fuzz_is_printable(slice_str(why))));
    ensure(why != NULL || (http_head_get(&head, "host", &value) && head.target.data[0] == '/'));
    (void)http_head_is_json(&head);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const tries[])(struct slice text) = {http_try_json, http_try_txn, http_try_target,
                                                       http_try_head};
    if (size > 0) {
        struct slice text = slice_of(data + 1, size - 1);
        uint8_t *copy = fuzz_copy(text);
        tries[data[0] % (sizeof tries / sizeof tries[0])](slice_of(copy, text.len));
        mem_free(copy);
    }
    return 0;
}
