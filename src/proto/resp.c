/* resp.c - see resp.h. */
#include "proto/resp.h"

#include "base/ensure.h"
#include "base/text.h"

#define RESP_ARG_BYTES_MIN 6u  /* $0\r\n\r\n */
#define RESP_DIGITS        9u  /* of a length; more are more than any request may have */
#define RESP_HEAD_BYTES    24u /* a sign, a number of 64 bits, \r\n */

/* ---- delimiting --------------------------------------------------------------------------------------- */

static dkv_err resp_refuse(struct resp_scan *scan, const char *why, uint8_t got)
{
    scan->why = why;
    scan->got = got;
    return DKV_MALFORMED;
}

/* Its numbers are sound, but it would be longer than max bytes. */
static dkv_err resp_refuse_size(struct resp_scan *scan, size_t max)
{
    scan->max = max;
    return resp_refuse(scan, "too big request: allowed are up to ", 0);
}

/* The sign at *at, a number and the end of the line; *at is behind them then. DKV_MORE, DKV_MALFORMED. */
static dkv_err resp_read_head(struct slice in, size_t *at, int64_t *number)
{
    bool is_negative = *at + 1 < in.len && in.data[*at + 1] == '-';
    size_t first = *at + 1 + is_negative;
    size_t i = first;
    int64_t n = 0;
    for (; i < in.len && in.data[i] != '\r'; i++) {
        unsigned digit = (unsigned)in.data[i] - '0';
        if (digit > 9 || i - first == RESP_DIGITS || (n == 0 && i > first)) {
            return DKV_MALFORMED;
        }
        n = 10 * n + digit;
    }
    if (i + 1 >= in.len) {
        return DKV_MORE;
    }
    if (i == first || in.data[i + 1] != '\n') {
        return DKV_MALFORMED;
    }
    *at = i + 2;
    *number = is_negative ? -n : n;
    return DKV_OK;
}

/* One argument. What is not there as a whole is looked at again from its head on. */
static dkv_err resp_scan_arg(struct resp_scan *scan, struct slice in, size_t max)
{
    size_t at = scan->at;
    int64_t bytes = 0;
    if (at >= in.len) {
        return DKV_MORE;
    }
    if (in.data[at] != '$') {
        return resp_refuse(scan, "expected '$', got ", in.data[at]);
    }
    dkv_err err = resp_read_head(in, &at, &bytes);
    if (err == DKV_MALFORMED || bytes < 0) {
        return resp_refuse(scan, "invalid bulk length", 0);
    }
    if (err == DKV_OK && (uint64_t)bytes + at + 2 > max) {
        return resp_refuse_size(scan, max);
    }
    if (err == DKV_MORE || in.len - at < (uint64_t)bytes + 2) {
        return DKV_MORE;
    }
    at += (size_t)bytes;
    if (in.data[at] != '\r' || in.data[at + 1] != '\n') {
        return resp_refuse(scan, "a bulk is longer than its length", 0);
    }
    scan->at = at + 2;
    scan->left--;
    return DKV_OK;
}

static dkv_err resp_scan_head(struct resp_scan *scan, struct slice in, size_t max)
{
    int64_t args = 0;
    dkv_err err = resp_read_head(in, &scan->at, &args);
    if (err == DKV_MALFORMED) {
        return resp_refuse(scan, "invalid multibulk length", 0);
    }
    if (args > (int64_t)(max / RESP_ARG_BYTES_MIN)) {
        return resp_refuse_size(scan, max);
    }
    scan->begun = err == DKV_OK;
    scan->left = args > 0 ? (uint32_t)args : 0;
    return err;
}

static bool resp_is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

/* The commands of people begin with letters. What else begins a line is of another protocol, or a value where
 * a request should be. */
static bool resp_begins_line(uint8_t byte)
{
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') || byte == '"' || byte == '\'';
}

static dkv_err resp_scan_line(struct resp_scan *scan, struct slice in, size_t *len)
{
    for (; scan->at < in.len; scan->at++) {
        uint8_t byte = in.data[scan->at];
        if (byte == '\n') {
            *len = scan->at + 1;
            *scan = (struct resp_scan){0};
            return DKV_OK;
        }
        if (!scan->begun && !resp_is_blank(byte) && !resp_begins_line(byte)) {
            return resp_refuse(scan, "expected '*', got ", byte);
        }
        if (byte < ' ' && !resp_is_blank(byte)) {
            return resp_refuse(scan, "binary data in an inline request: ", byte);
        }
        if (scan->at == RESP_LINE_BYTES_MAX) {
            return resp_refuse(scan, "too big inline request", 0);
        }
        scan->begun = scan->begun || !resp_is_blank(byte);
    }
    return DKV_MORE;
}

dkv_err resp_scan(struct resp_scan *scan, struct slice in, size_t max, size_t *len)
{
    if (in.len == 0) {
        return DKV_MORE;
    }
    if (resp_is_line(in)) {
        return resp_scan_line(scan, in, len);
    }
    dkv_err err = scan->begun ? DKV_OK : resp_scan_head(scan, in, max);
    while (err == DKV_OK && scan->left > 0) {
        err = resp_scan_arg(scan, in, max);
    }
    if (err == DKV_OK) {
        *len = scan->at;
        *scan = (struct resp_scan){0};
    }
    return err;
}

void resp_explain(const struct resp_scan *scan, struct buf *out)
{
    buf_put_text(out, scan->why);
    if (scan->max != 0) {
        buf_printf(out, "%zu bytes", scan->max);
    }
    if (scan->got != 0) {
        buf_put_text(out, "'");
        text_escape(slice_of(&scan->got, 1), 1, out);
        buf_put_text(out, "'");
    }
}

/* ---- arguments ---------------------------------------------------------------------------------------- */

bool resp_is_line(struct slice request)
{
    return request.data[0] != '*';
}

/* The number behind the sign, which was checked; one below 0 is as good as that. at is behind its line then.
 */
static size_t resp_take_head(const uint8_t **at)
{
    const uint8_t *p = *at + 1;
    bool is_negative = *p == '-';
    size_t n = 0;
    for (p += is_negative; *p != '\r'; p++) {
        n = 10 * n + (size_t)(*p - '0');
    }
    *at = p + 2;
    return is_negative ? 0 : n;
}

struct resp_args resp_args_of(struct slice request)
{
    const uint8_t *at = request.data;
    uint32_t n = (uint32_t)resp_take_head(&at);
    return (struct resp_args){.at = at, .n = n};
}

struct slice resp_next(struct resp_args *args)
{
    ensure(args->n > 0);
    size_t len = resp_take_head(&args->at);
    struct slice arg = slice_of(args->at, len);
    args->at += len + 2;
    args->n--;
    return arg;
}

/* ---- lines -------------------------------------------------------------------------------------------- */

/* What a backslash and the byte behind it mean within double quotes. */
static uint8_t resp_escaped(uint8_t byte)
{
    static const char means[][2] = {{'n', '\n'}, {'r', '\r'}, {'t', '\t'}, {'b', '\b'}, {'a', '\a'}};
    for (size_t i = 0; i < sizeof means / sizeof means[0]; i++) {
        if (byte == (uint8_t)means[i][0]) {
            return (uint8_t)means[i][1];
        }
    }
    return byte;
}

/* From behind a quote to behind its end. DKV_MALFORMED: it has none, or no blank follows. */
static dkv_err resp_quoted(struct slice line, size_t *at, uint8_t quote, struct buf *word)
{
    size_t i = *at;
    for (; i < line.len && line.data[i] != quote; i++) {
        const uint8_t *p = line.data + i;
        uint8_t byte = *p;
        if (byte == '\\' && quote == '"' && i + 3 < line.len && p[1] == 'x' && text_hex_digit(p[2]) < 16 &&
            text_hex_digit(p[3]) < 16) {
            byte = (uint8_t)(text_hex_digit(p[2]) << 4 | text_hex_digit(p[3]));
            i += 3;
        } else if (byte == '\\' && i + 1 < line.len && (quote == '"' || p[1] == '\'')) {
            byte = resp_escaped(p[1]);
            i++;
        }
        buf_put_u8(word, byte);
    }
    *at = i + 1;
    return i < line.len && (i + 1 == line.len || resp_is_blank(line.data[i + 1])) ? DKV_OK : DKV_MALFORMED;
}

/* The next word; DKV_NOT_FOUND: there is none. It points into the line, or to text if it has quotes. */
static dkv_err resp_take_word(struct slice line, size_t *at, struct buf *text, struct slice *word)
{
    while (*at < line.len && resp_is_blank(line.data[*at])) {
        ++*at;
    }
    size_t begin = *at;
    while (*at < line.len && !resp_is_blank(line.data[*at])) {
        uint8_t byte = line.data[(*at)++];
        if (byte == '"' || byte == '\'') {
            buf_reset(text);
            buf_put(text, slice_of(line.data + begin, *at - 1 - begin));
            dkv_err err = resp_quoted(line, at, byte, text);
            *word = buf_slice(text);
            return err == DKV_OK && !buf_ok(text) ? DKV_NO_MEMORY : err;
        }
    }
    *word = slice_of(line.data + begin, *at - begin);
    return *at > begin ? DKV_OK : DKV_NOT_FOUND;
}

dkv_err resp_put_line(struct buf *out, struct slice line)
{
    const struct resp_out to = {.to = out, .version = RESP_2};
    struct buf text = {0};
    struct slice word;
    uint32_t n = 0;
    size_t at = 0;
    dkv_err err = resp_take_word(line, &at, &text, &word);
    for (; err == DKV_OK; n++) {
        err = resp_take_word(line, &at, &text, &word);
    }
    if (err == DKV_NOT_FOUND) {
        err = DKV_OK;
        resp_put_array(&to, n);
    }
    at = 0;
    for (uint32_t i = 0; i < n && err == DKV_OK; i++) {
        err = resp_take_word(line, &at, &text, &word);
        resp_put_bytes(&to, word);
    }
    buf_fini(&text);
    return err;
}

/* ---- answers ------------------------------------------------------------------------------------------ */

/* Sign, number and the end of the line; returns how many bytes these are. */
static size_t resp_write_head(char out[RESP_HEAD_BYTES], char sign, int64_t number)
{
    char digits[RESP_HEAD_BYTES];
    size_t n = 0;
    size_t len = 0;
    uint64_t left = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    do {
        digits[n++] = (char)('0' + left % 10);
        left /= 10;
    } while (left > 0);
    if (sign != 0) {
        out[len++] = sign;
    }
    if (number < 0) {
        out[len++] = '-';
    }
    while (n > 0) {
        out[len++] = digits[--n];
    }
    if (sign != 0) {
        out[len++] = '\r';
    }
    out[len++] = '\n';
    return len;
}

static void resp_put_head(const struct resp_out *out, char sign, int64_t number)
{
    char head[RESP_HEAD_BYTES];
    size_t len = resp_write_head(head, sign, number);
    buf_put(out->to, slice_of(head, len));
}

static void resp_end_line(const struct resp_out *out)
{
    buf_put_text(out->to, out->version == RESP_LINES ? "\n" : "\r\n");
}

void resp_put_word(const struct resp_out *out, const char *word)
{
    buf_put_text(out->to, out->version == RESP_LINES ? "" : "+");
    buf_put_text(out->to, word);
    resp_end_line(out);
}

void resp_put_error(const struct resp_out *out, const char *code, struct slice text)
{
    buf_put_text(out->to, out->version == RESP_LINES ? "" : "-");
    buf_put_text(out->to, code);
    buf_put_text(out->to, " ");
    uint8_t *at = buf_extend(out->to, text.len);
    for (size_t i = 0; at != NULL && i < text.len; i++) {
        at[i] = text.data[i] < ' ' ? ' ' : text.data[i]; /* it is one line, whatever is in it */
    }
    resp_end_line(out);
}

void resp_put_number(const struct resp_out *out, int64_t number)
{
    resp_put_head(out, out->version == RESP_LINES ? 0 : ':', number);
}

void resp_put_bytes(const struct resp_out *out, struct slice bytes)
{
    char head[RESP_HEAD_BYTES];
    size_t len = out->version == RESP_LINES ? 0 : resp_write_head(head, '$', (int64_t)bytes.len);
    uint8_t *at = buf_extend(out->to, len + bytes.len);
    if (at != NULL) {
        memcpy(at, head, len);
        memcpy(at + len, bytes.len > 0 ? bytes.data : at, bytes.len);
    }
    resp_end_line(out);
}

void resp_put_text(const struct resp_out *out, const char *text)
{
    resp_put_bytes(out, slice_str(text));
}

void resp_put_verbatim(const struct resp_out *out, struct slice text)
{
    if (out->version != RESP_3) {
        resp_put_bytes(out, text);
        return;
    }
    resp_put_head(out, '=', (int64_t)text.len + 4);
    buf_put_text(out->to, "txt:");
    buf_put(out->to, text);
    resp_end_line(out);
}

void resp_put_nothing(const struct resp_out *out)
{
    static const char *const nothing[] = {
        [RESP_LINES] = "NOT_FOUND\n", [RESP_2] = "$-1\r\n", [RESP_3] = "_\r\n"};
    buf_put_text(out->to, nothing[out->version]);
}

void resp_put_no_array(const struct resp_out *out)
{
    if (out->version == RESP_2) {
        buf_put_text(out->to, "*-1\r\n");
    } else {
        resp_put_nothing(out);
    }
}

void resp_put_array(const struct resp_out *out, uint32_t n)
{
    if (out->version != RESP_LINES) {
        resp_put_head(out, '*', n);
    }
}

void resp_put_map(const struct resp_out *out, uint32_t n)
{
    if (out->version == RESP_3) {
        resp_put_head(out, '%', n);
    } else {
        resp_put_array(out, 2 * n);
    }
}

void resp_put_set(const struct resp_out *out, uint32_t n)
{
    if (out->version == RESP_3) {
        resp_put_head(out, '~', n);
    } else {
        resp_put_array(out, n);
    }
}
