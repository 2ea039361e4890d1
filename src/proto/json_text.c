/* json_text.c - see json_text.h. */
#include "proto/json_text.h"

#include "base/text.h"

/* ---- writing ------------------------------------------------------------------------------------------ */

static bool json_text_is_plain(uint8_t c)
{
    return c >= ' ' && c != '"' && c != '\\';
}

/* A value may have a million of them. */
static void json_text_put_special(uint8_t c, struct buf *out)
{
    static const char digits[] = "0123456789abcdef";
    static const char names[] = {
        ['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r', ['"'] = '"', ['\\'] = '\\'};
    const char named[] = {'\\', names[c]};
    const char numbered[] = {'\\', 'u', '0', '0', digits[c >> 4], digits[c & 15]};
    buf_put(out, names[c] != '\0' ? slice_of(named, sizeof named) : slice_of(numbered, sizeof numbered));
}

void json_text_put_escaped(struct slice s, struct buf *out)
{
    size_t i = 0;
    while (i < s.len) {
        size_t begin = i;
        while (i < s.len && json_text_is_plain(s.data[i])) {
            i++;
        }
        buf_put(out, slice_of(s.data + begin, i - begin));
        if (i < s.len) {
            json_text_put_special(s.data[i++], out);
        }
    }
}

void json_text_put(struct slice s, struct buf *out)
{
    if (text_is_utf8(s)) {
        buf_put_u8(out, '"');
        json_text_put_escaped(s, out);
        buf_put_u8(out, '"');
    } else {
        buf_put_text(out, "{\"base64\":\"");
        text_put_base64(s, out);
        buf_put_text(out, "\"}");
    }
}

/* ---- reading ------------------------------------------------------------------------------------------ */

static bool json_text_is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* Where the string that begins at i ends: behind its quote. */
static size_t json_text_skip_string(struct slice text, size_t i)
{
    for (i++; text.data[i] != '"'; i++) {
        i += text.data[i] == '\\';
    }
    return i + 1;
}

/* Where the member of the outermost object or array that holds i ends: at its comma, brace or bracket. */
static size_t json_text_skip_value(struct slice text, size_t i)
{
    unsigned depth = 0;
    for (;;) {
        uint8_t c = text.data[i];
        if (c == '"') {
            i = json_text_skip_string(text, i);
            continue;
        }
        if (depth == 0 && (c == ',' || c == '}' || c == ']')) {
            return i;
        }
        depth += c == '{' || c == '[';
        depth -= c == '}' || c == ']';
        i++;
    }
}

static uint32_t json_text_unit(const uint8_t *digits)
{
    uint32_t unit = 0;
    for (int k = 0; k < 4; k++) {
        unit = unit << 4 | text_hex_digit(digits[k]);
    }
    return unit;
}

static void json_text_put_utf8(uint32_t code, struct buf *out)
{
    if (code < 0x80) {
        buf_put_u8(out, (uint8_t)code);
        return;
    }
    unsigned more = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
    buf_put_u8(out, (uint8_t)(leads[more] | code >> (6 * more)));
    while (more-- > 0) {
        buf_put_u8(out, (uint8_t)(0x80 | (code >> (6 * more) & 0x3f)));
    }
}

/* One escape; returns its bytes. */
static size_t json_text_take_escape(const uint8_t *at, struct buf *out)
{
    static const uint8_t meant[] = {['b'] = '\b', ['f'] = '\f', ['n'] = '\n', ['r'] = '\r', ['t'] = '\t'};
    if (at[1] != 'u') {
        buf_put_u8(out, at[1] < sizeof meant && meant[at[1]] != 0 ? meant[at[1]] : at[1]);
        return 2;
    }
    uint32_t code = json_text_unit(at + 2);
    if (code < 0xd800 || code > 0xdfff) {
        json_text_put_utf8(code, out);
        return 6;
    }
    json_text_put_utf8(0x10000 + ((code - 0xd800) << 10) + (json_text_unit(at + 8) - 0xdc00), out);
    return 12;
}

/* The inside of a string, without its escapes. */
static void json_text_decode(struct slice inside, struct buf *out)
{
    size_t i = 0;
    while (i < inside.len) {
        const uint8_t *escape = memchr(inside.data + i, '\\', inside.len - i);
        size_t plain = escape == NULL ? inside.len - i : (size_t)(escape - inside.data) - i;
        buf_put(out, slice_of(inside.data + i, plain));
        i += plain;
        i += escape == NULL ? 0 : json_text_take_escape(escape, out);
    }
}

static struct slice json_text_trim(struct slice s)
{
    while (s.len > 0 && json_text_is_blank(s.data[0])) {
        s = slice_of(s.data + 1, s.len - 1);
    }
    while (s.len > 0 && json_text_is_blank(s.data[s.len - 1])) {
        s.len--;
    }
    return s;
}

/* A name without its quotes. */
static struct slice json_text_read_name(struct slice quoted, struct buf *scratch)
{
    struct slice name = slice_of(quoted.data + 1, quoted.len - 2);
    if (memchr(quoted.data, '\\', quoted.len) == NULL) {
        return name;
    }
    buf_reset(scratch);
    json_text_decode(name, scratch);
    return buf_slice(scratch);
}

bool json_text_next(struct slice object, size_t *at, struct slice *name, struct slice *value,
                    struct buf *scratch)
{
    size_t i = *at;
    while (object.data[i] != '"') { /* the brace or comma, and blanks */
        if (object.data[i] == '}') {
            return false;
        }
        i++;
    }
    size_t name_end = json_text_skip_string(object, i);
    const uint8_t *colon = memchr(object.data + name_end, ':', object.len - name_end);
    size_t value_at = (size_t)(colon - object.data) + 1;
    *name = json_text_read_name(slice_of(object.data + i, name_end - i), scratch);
    *at = json_text_skip_value(object, value_at);
    *value = slice_of(object.data + value_at, *at - value_at);
    return true;
}

bool json_text_item(struct slice array, size_t *at, struct slice *value)
{
    size_t i = *at;
    while (json_text_is_blank(array.data[i])) {
        i++;
    }
    if (array.data[i] == ']') {
        return false;
    }
    size_t begin = i + 1; /* behind the bracket or comma */
    for (i = begin; json_text_is_blank(array.data[i]); i++) {
    }
    if (array.data[i] == ']') {
        return false;
    }
    *at = json_text_skip_value(array, begin);
    *value = slice_of(array.data + begin, *at - begin);
    return true;
}

enum json_kind json_text_kind(struct slice value)
{
    struct slice text = json_text_trim(value);
    switch (text.len == 0 ? 0 : text.data[0]) {
    case '{':
        return JSON_OBJECT;
    case '[':
        return JSON_ARRAY;
    case '"':
        return JSON_STRING;
    case 't':
    case 'f':
        return JSON_BOOL;
    case 'n':
        return JSON_NULL;
    default:
        return JSON_NUMBER;
    }
}

bool json_text_is_true(struct slice value)
{
    return slice_eq(json_text_trim(value), slice_str("true"));
}

bool json_text_names_base64(struct slice value)
{
    struct buf scratch = {0};
    struct slice name;
    struct slice member;
    size_t at = 0;
    bool is_object = json_text_kind(value) == JSON_OBJECT;
    bool found = false;
    while (is_object && !found && json_text_next(value, &at, &name, &member, &scratch)) {
        found = slice_eq(name, slice_str("base64"));
    }
    buf_fini(&scratch);
    return found;
}

/* Of an object that names it: only {"base64":"..."} will do. */
static dkv_err json_text_base64(struct slice object, struct buf *out)
{
    struct buf scratch = {0};
    struct buf digits = {0};
    struct slice name;
    struct slice value = {0};
    size_t at = 0;
    unsigned members = 0;
    while (members < 2 && json_text_next(object, &at, &name, &value, &scratch)) {
        members++;
    }
    bool fits = members == 1 && json_text_kind(value) == JSON_STRING;
    if (fits) {
        struct slice quoted = json_text_trim(value);
        json_text_decode(slice_of(quoted.data + 1, quoted.len - 2), &digits);
        fits = digits.len == 0 || text_parse_base64(buf_slice(&digits), out) == DKV_OK;
    }
    buf_fini(&scratch);
    buf_fini(&digits);
    return fits ? DKV_OK : DKV_MALFORMED;
}

dkv_err json_text_bytes(struct slice value, struct buf *out)
{
    struct slice text = json_text_trim(value);
    if (json_text_names_base64(text)) {
        return json_text_base64(text, out);
    }
    if (json_text_kind(text) != JSON_STRING) {
        return DKV_NOT_FOUND;
    }
    json_text_decode(slice_of(text.data + 1, text.len - 2), out);
    return DKV_OK;
}

bool json_text_signed(struct slice value, int64_t *out)
{
    return json_text_kind(value) == JSON_NUMBER && text_parse_i64(json_text_trim(value), out) == DKV_OK;
}

bool json_text_number(struct slice value, uint64_t *out)
{
    return json_text_kind(value) == JSON_NUMBER && text_parse_u64(json_text_trim(value), out) == DKV_OK;
}

void json_text_compact(struct slice text, struct buf *out)
{
    size_t i = 0;
    while (i < text.len) {
        size_t begin = i;
        while (i < text.len && !json_text_is_blank(text.data[i])) {
            i = text.data[i] == '"' ? json_text_skip_string(text, i) : i + 1;
        }
        buf_put(out, slice_of(text.data + begin, i - begin));
        while (i < text.len && json_text_is_blank(text.data[i])) {
            i++;
        }
    }
}
