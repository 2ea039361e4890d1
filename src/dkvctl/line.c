/* line.c - the formats of import. */
#include "dkvctl/line.h"

#include "base/text.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

bool line_find_format(const char *name, enum line_format *out)
{
    static const char *const names[] = {[LINE_JSONL] = "jsonl", [LINE_TSV] = "tsv", [LINE_KEYS] = "lines"};
    for (int i = LINE_JSONL; i <= LINE_KEYS; i++) {
        if (strcmp(name, names[i]) == 0) {
            *out = (enum line_format)i;
            return true;
        }
    }
    return false;
}

static dkv_err line_read_tsv(struct slice line, struct line_pair *out, struct buf *why)
{
    out->value = line;
    if (!slice_cut(&out->value, '\t', &out->key)) {
        buf_put_text(why, "there is no tab between key and value");
        return DKV_MALFORMED;
    }
    return DKV_OK;
}

static dkv_err line_read_keys(struct line_reader *r, struct slice line, uint64_t n, struct line_pair *out)
{
    int len = snprintf(r->number, sizeof r->number, "%" PRIu64, n);
    out->key = line;
    out->value = slice_of(r->number, (size_t)len);
    return DKV_OK;
}

static dkv_err line_check(const struct line_pair *pair, struct buf *why)
{
    if (pair->key.len == 0) {
        buf_put_text(why, "the key is empty");
        return DKV_MALFORMED;
    }
    if (pair->key.len > KEY_BYTES_MAX) {
        buf_printf(why, "the key has %zu bytes, more than %u", pair->key.len, KEY_BYTES_MAX);
        return DKV_TOO_LARGE;
    }
    if (pair->value.len > VALUE_BYTES_MAX) {
        buf_printf(why, "the value has %zu bytes, more than %u", pair->value.len, VALUE_BYTES_MAX);
        return DKV_TOO_LARGE;
    }
    return DKV_OK;
}

/* Without what editors and other systems put around it. */
static struct slice line_trim(struct slice line, uint64_t n)
{
    static const char mark[] = "\xef\xbb\xbf";
    if (n == 1 && slice_has_prefix(line, slice_str(mark))) {
        line = slice_of(line.data + sizeof mark - 1, line.len - (sizeof mark - 1));
    }
    line.len -= line.len > 0 && line.data[line.len - 1] == '\r' ? 1 : 0;
    return line;
}

/* The first line, trimmed, shows a file that would be misread as a whole. */
static dkv_err line_check_first(enum line_format format, struct slice line, struct buf *why)
{
    if (slice_has_prefix(line, slice_str("\xff\xfe")) || slice_has_prefix(line, slice_str("\xfe\xff"))) {
        buf_put_text(why, "this is UTF-16: convert it to UTF-8 first");
        return DKV_MALFORMED;
    }
    if (format != LINE_JSONL && memchr(line.data, '\r', line.len) != NULL) {
        buf_put_text(why, "there is a carriage return in it: if lines end so, convert them with "
                          "tr '\\r' '\\n'; if it is data, use JSON");
        return DKV_MALFORMED;
    }
    return DKV_OK;
}

/* Blanks are data only where they can be a key. */
static bool line_is_empty(enum line_format format, struct slice line)
{
    if (line.len == 0) {
        return true;
    }
    bool keyless =
        format == LINE_JSONL || (format == LINE_GUESS && memchr(line.data, '\t', line.len) == NULL);
    return keyless && text_trim(line).len == 0;
}

dkv_err line_read(struct line_reader *r, struct slice line, uint64_t n, struct line_pair *out,
                  struct buf *why)
{
    *out = (struct line_pair){0};
    line = line_trim(line, n);
    if (line_is_empty(r->format, line)) {
        return DKV_NOT_FOUND;
    }
    bool guesses = r->format == LINE_GUESS;
    enum line_format format = !guesses ? r->format : line.data[0] == '{' ? LINE_JSONL : LINE_TSV;
    dkv_err err = n == 1 ? line_check_first(format, line, why) : DKV_OK;
    if (err != DKV_OK) {
        return err;
    }
    r->format = format;
    if (r->format == LINE_JSONL) {
        err = jsonl_parse(&r->json, line, &out->key, &out->value, why);
    } else if (r->format == LINE_TSV) {
        err = line_read_tsv(line, out, why);
    } else {
        err = line_read_keys(r, line, n, out);
    }
    if (err == DKV_MALFORMED && guesses) {
        buf_put_text(why, r->format == LINE_JSONL
                              ? " (taken for JSON because it begins with \"{\"; see --format)"
                              : " (and it does not begin as JSON; see --format)");
    }
    return err == DKV_OK ? line_check(out, why) : err;
}

void line_reader_fini(struct line_reader *r)
{
    jsonl_fini(&r->json);
}
