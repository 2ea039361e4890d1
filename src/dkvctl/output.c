/* output.c - printing. */
#include "dkvctl/output.h"

#include "base/mem.h"
#include "base/reader.h"
#include "base/text.h"
#include "dkvctl/ctl.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define OUT_SHOWN_MAX 1000  /* bytes of a detail */
#define OUT_WORDS_MAX 16384 /* bytes of a message: room for two paths, or a list of all shards */

/* Told where it is found: later nobody knows the reason. A reader who has seen enough is no news. */
static void out_tell_lost(void)
{
    if (errno != EPIPE) {
        out_error("cannot write to standard output: %s", strerror(errno));
    }
}

static bool is_cut; /* the output, for lack of memory */

static void out_cut(void)
{
    if (!is_cut) {
        out_error("%s: the output stops here", err_text(DKV_NO_MEMORY));
    }
    is_cut = true;
}

/* Once an allocation has failed, whatever is to be printed may lack a part. */
static bool out_takes_more(void)
{
    if (mem_has_failed()) {
        out_cut();
    }
    return !is_cut && !ferror(stdout);
}

void out_bytes(struct slice s)
{
    if (out_takes_more() && s.len > 0 && fwrite(s.data, 1, s.len, stdout) < s.len) {
        out_tell_lost();
    }
}

void out_printf(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    if (out_takes_more() && vprintf(format, args) < 0) {
        out_tell_lost();
    }
    va_end(args);
}

static void out_json_value(const struct json *v)
{
    struct buf text = {0};
    if (json_put(v, &text) == DKV_OK) {
        out_bytes(buf_slice(&text));
    } else {
        out_cut();
    }
    buf_fini(&text);
}

void out_json_part(struct json *root)
{
    out_json_value(root);
    json_free(root);
}

void out_json(struct json *root)
{
    out_json_part(root);
    out_printf("\n");
}

bool out_is_json(const struct ctl *ctl)
{
    return ctl->output == OUTPUT_JSON || ctl->output == OUTPUT_JSONL;
}

void out_json_list(const struct ctl *ctl, struct json *root, const char *name)
{
    const struct json *list = json_get(root, name);
    if (ctl->output != OUTPUT_JSONL) {
        out_json(root);
        return;
    }
    if (list == NULL) { /* it was lost on the way */
        out_cut();
    }
    for (size_t i = 0; i < json_len(list); i++) {
        out_json_value(json_at(list, i));
        out_printf("\n");
    }
    json_free(root);
}

bool out_flush(void)
{
    if (!ferror(stdout) && fflush(stdout) != 0) {
        out_tell_lost();
    }
    return !is_cut && !ferror(stdout);
}

int out_finish(int code)
{
    return out_flush() || (code != 0 && code != CTL_EXIT_MISSING) ? code : 1;
}

bool out_is_terminal(void)
{
    static int is = -1; /* a scan asks for each key */
    is = is < 0 ? isatty(STDOUT_FILENO) : is;
    return is == 1;
}

bool out_has_color(const struct ctl *ctl)
{
    const char *no_color = getenv("NO_COLOR");
    return !ctl->no_color && (no_color == NULL || no_color[0] == '\0');
}

/* In one write, so that the lines of processes with one stderr do not get into each other. */
__attribute__((format(printf, 1, 0))) static void out_words(const char *format, va_list args)
{
    char line[OUT_WORDS_MAX] = "dkvctl: ";
    size_t len = strlen(line);
    vsnprintf(line + len, sizeof line - len, format, args);
    len = strlen(line);
    line[len] = '\n';
    fwrite(line, 1, len + 1, stderr);
}

void out_error(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    out_words(format, args);
    va_end(args);
}

void out_note(const struct ctl *ctl, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    if (!ctl->quiet) {
        out_words(format, args);
    }
    va_end(args);
}

void out_put_detail(struct slice s, struct buf *out)
{
    for (size_t i = 0; i < s.len && i < OUT_SHOWN_MAX; i++) {
        if (s.data[i] < ' ' || s.data[i] > '~') {
            buf_printf(out, "\\x%02x", s.data[i]);
        } else {
            buf_put_u8(out, s.data[i]);
        }
    }
    buf_put_text(out, s.len > OUT_SHOWN_MAX ? "..." : "");
}

int out_failed(const char *what, const struct reply *rep)
{
    struct buf detail = {0};
    out_put_detail(rep->detail, &detail);
    out_error("%s: %s%s%s", what, err_text(rep->err), detail.len > 0 ? ": " : "", buf_text(&detail));
    buf_fini(&detail);
    return err_exit_code(rep->err);
}

const char *out_reason(struct buf *why, dkv_err err)
{
    return why->len > 0 ? buf_text(why) : err_text(err);
}

int out_no_memory(void)
{
    out_error("%s", err_text(DKV_NO_MEMORY));
    return err_exit_code(DKV_NO_MEMORY);
}

int out_cannot_run(const char *program, int error)
{
    out_error("%s cannot be run: %s", program, strerror(error));
    return error == ENOENT ? 127 : 126;
}

void table_init(struct table *t, const char *const *headings, size_t columns)
{
    ensure(columns <= TABLE_COLUMNS_MAX);
    *t = (struct table){.columns = columns};
    for (size_t i = 0; i < columns; i++) {
        table_put(t, slice_str(headings[i]));
    }
}

void table_put(struct table *t, struct slice cell)
{
    buf_put_blob(&t->cells, cell);
    t->in_row = (t->in_row + 1) % t->columns;
}

void table_put_list(struct table *t, const struct slice *names, size_t n)
{
    struct buf list = {0};
    for (size_t i = 0; i < n; i++) {
        buf_put_text(&list, i > 0 ? "," : "");
        buf_put(&list, names[i]);
    }
    table_put(t, buf_slice(&list));
    buf_fini(&list);
}

void table_put_figure(struct table *t, uint64_t figure, bool known)
{
    if (known) {
        table_printf(t, "%" PRIu64, figure);
    } else {
        table_put(t, slice_str("-"));
    }
}

void table_printf(struct table *t, const char *format, ...)
{
    char text[512];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    table_put(t, slice_str(text));
}

/* A cell as it is shown. */
static void table_show(const struct ctl *ctl, struct slice cell, struct buf *out)
{
    buf_reset(out);
    if (ctl->output == OUTPUT_TABLE) {
        text_escape(cell, SIZE_MAX, out);
    } else {
        buf_put(out, cell);
    }
}

static void table_measure(const struct ctl *ctl, const struct table *t, size_t *widths)
{
    struct reader r = reader_of(buf_slice(&t->cells));
    struct buf shown = {0};
    for (size_t i = 0; r.in.len > 0; i = (i + 1) % t->columns) {
        table_show(ctl, reader_blob(&r, UINT32_MAX), &shown);
        widths[i] = shown.len > widths[i] ? shown.len : widths[i];
    }
    buf_fini(&shown);
}

void table_print(const struct ctl *ctl, struct table *t)
{
    ensure(t->in_row == 0);
    if (!out_takes_more()) {
        return; /* the last cell may be half of one */
    }
    size_t widths[TABLE_COLUMNS_MAX] = {0};
    bool raw = ctl->output == OUTPUT_RAW;
    bool bold = ctl->output == OUTPUT_TABLE && out_has_color(ctl) && out_is_terminal();
    table_measure(ctl, t, widths);
    struct reader r = reader_of(buf_slice(&t->cells));
    struct buf shown = {0};
    for (size_t i = 0; r.in.len > 0; i++) {
        size_t column = i % t->columns;
        bool last = column + 1 == t->columns;
        table_show(ctl, reader_blob(&r, UINT32_MAX), &shown);
        if (raw && i < t->columns) {
            continue; /* no headings */
        }
        out_printf("%s", bold && i == 0 ? "\033[1m" : "");
        out_bytes(buf_slice(&shown));
        out_printf("%s", bold && i + 1 == t->columns ? "\033[0m" : "");
        if (last || raw) {
            out_printf("%s", last ? "\n" : "\t");
        } else {
            out_printf("%*s", (int)(widths[column] - shown.len + 2), "");
        }
    }
    buf_fini(&shown);
}

void table_fini(struct table *t)
{
    buf_fini(&t->cells);
}
