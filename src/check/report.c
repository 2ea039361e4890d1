/* report.c - tables and pictures of text. */
#include "check/report.h"

#include "base/mem.h"
#include "base/text.h"

#include <inttypes.h>
#include <stdlib.h>

#define REPORT_TEXT_MAX    32u
#define REPORT_COLUMNS_MAX 60u /* of the picture; with more it is left out */
#define REPORT_ALSO_MAX    5u
#define REPORT_ALSO_OF_MAX 500u /* operations of a window: each of the history is held against them all */
#define REPORT_STEP_MAX    3u   /* columns from one moment to the next */

static void report_put_quoted(struct slice s, struct buf *out)
{
    buf_put_u8(out, '"');
    text_escape(s, REPORT_TEXT_MAX, out);
    buf_put_u8(out, '"');
}

static void report_put_value(const struct history *h, struct model_value v, struct buf *out)
{
    char scratch[24];
    if (v.kind == MODEL_MISSING) {
        buf_put_text(out, "missing");
    } else {
        report_put_quoted(history_bytes(h, v, scratch), out);
    }
}

static void report_put_call(const struct history *h, const struct model_op *op, struct buf *out)
{
    switch (op->verb) {
    case MODEL_PUT:
        buf_put_text(out, "put ");
        report_put_value(h, op->a, out);
        break;
    case MODEL_GET:
        buf_put_text(out, "get");
        break;
    case MODEL_DELETE:
        buf_put_text(out, "delete");
        break;
    case MODEL_CAS:
        buf_put_text(out, "cas ");
        report_put_value(h, op->a, out);
        buf_put_text(out, " to ");
        report_put_value(h, op->b, out);
        break;
    case MODEL_INCR:
        buf_printf(out, "incr by %" PRId64, op->a.n);
        break;
    }
}

/* "get -> "old"" and the like, text cut at 32 bytes. */
static void report_put_operation(const struct history *h, uint32_t handle, struct buf *out)
{
    const struct model_op *op = &history_get(h, handle)->op;
    report_put_call(h, op, out);
    switch (op->outcome) {
    case MODEL_OK:
        if (op->verb == MODEL_GET) {
            buf_put_text(out, " -> ");
            report_put_value(h, op->a, out);
        } else if (op->verb == MODEL_INCR) {
            buf_printf(out, " -> %" PRId64, op->b.n);
        } else {
            buf_put_text(out, op->verb == MODEL_PUT ? "" : " -> done");
        }
        break;
    case MODEL_NOT_FOUND:
        buf_put_text(out, " -> not found");
        break;
    case MODEL_CONDITION:
        buf_put_text(out, " -> condition false");
        break;
    case MODEL_FAIL:
        buf_put_text(out, " -> failed");
        break;
    case MODEL_UNKNOWN:
        buf_put_text(out, " -> unknown");
        break;
    }
}

/* ---- the picture -------------------------------------------------------------------------------------- */

struct report_times {
    uint64_t *at; /* each different moment, sorted */
    uint32_t n;
    uint32_t step; /* columns apart; 0: no picture */
};

static int report_compare_times(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

/* Without memory there is no picture. */
static void report_collect_times(const struct history *h, const struct window *w, struct report_times *t)
{
    *t = (struct report_times){.at = mem_alloc(2 * (size_t)w->n * sizeof *t->at)};
    if (t->at == NULL) {
        return;
    }
    uint32_t n = 0;
    for (uint32_t i = 0; i < w->n; i++) {
        t->at[n++] = history_get(h, w->ops[i])->call;
        t->at[n++] = history_get(h, w->ops[i])->ret;
    }
    qsort(t->at, n, sizeof *t->at, report_compare_times);
    for (uint32_t i = 0; i < n; i++) {
        if (t->n == 0 || t->at[i] != t->at[t->n - 1]) {
            t->at[t->n++] = t->at[i];
        }
    }
    uint32_t step = t->n == 0 ? 0 : REPORT_COLUMNS_MAX / t->n;
    t->step = step < REPORT_STEP_MAX ? step : REPORT_STEP_MAX;
}

static uint32_t report_column(const struct report_times *t, uint64_t at)
{
    uint32_t i = 0;
    while (t->at[i] != at) {
        i++;
    }
    return i * t->step;
}

static void report_put_interval(const struct report_times *t, const struct history_op *op, struct buf *out)
{
    uint32_t begin = report_column(t, op->call);
    uint32_t end = report_column(t, op->ret);
    buf_printf(out, "  %*s", (int)begin, "");
    if (begin == end) {
        buf_put_u8(out, '|');
        return;
    }
    buf_put_u8(out, '[');
    for (uint32_t i = begin + 1; i < end; i++) {
        buf_put_u8(out, '=');
    }
    buf_put_u8(out, ']');
}

/* ---- the table ---------------------------------------------------------------------------------------- */

#define REPORT_COLUMNS 5u

/* One line's cells, in reused bufs. */
static void report_fill_cells(const struct history *h, uint32_t handle, struct buf cells[REPORT_COLUMNS])
{
    const struct history_op *op = history_get(h, handle);
    for (unsigned c = 0; c < REPORT_COLUMNS; c++) {
        buf_reset(&cells[c]);
    }
    buf_printf(&cells[0], "%" PRIu32, op->line);
    text_escape(history_client_name(h, op->client), REPORT_TEXT_MAX, &cells[1]);
    report_put_operation(h, handle, &cells[2]);
    buf_printf(&cells[3], "%" PRIu64, op->call);
    buf_printf(&cells[4], "%" PRIu64, op->ret);
}

static const char *const report_headings[REPORT_COLUMNS] = {"line", "client", "operation", "call", "return"};
static const bool report_is_left[REPORT_COLUMNS] = {[1] = true, [2] = true};

static void report_put_cell(struct slice cell, unsigned column, size_t width, struct buf *out)
{
    int blanks = (int)(width - cell.len);
    buf_printf(out, "  %*s", report_is_left[column] ? 0 : blanks, "");
    buf_put(out, cell);
    buf_printf(out, "%*s", report_is_left[column] ? blanks : 0, "");
}

static void report_put_rows(const struct history *h, const struct window *w, struct buf *out)
{
    struct buf cells[REPORT_COLUMNS] = {0};
    size_t widths[REPORT_COLUMNS];
    struct report_times times;
    report_collect_times(h, w, &times);
    for (unsigned c = 0; c < REPORT_COLUMNS; c++) {
        widths[c] = strlen(report_headings[c]);
    }
    for (uint32_t i = 0; i < w->n; i++) {
        report_fill_cells(h, w->ops[i], cells);
        for (unsigned c = 0; c < REPORT_COLUMNS; c++) {
            widths[c] = cells[c].len > widths[c] ? cells[c].len : widths[c];
        }
    }
    for (unsigned c = 0; c < REPORT_COLUMNS; c++) {
        report_put_cell(slice_str(report_headings[c]), c, widths[c], out);
    }
    buf_put_u8(out, '\n');
    for (uint32_t i = 0; i < w->n; i++) {
        report_fill_cells(h, w->ops[i], cells);
        for (unsigned c = 0; c < REPORT_COLUMNS; c++) {
            report_put_cell(buf_slice(&cells[c]), c, widths[c], out);
        }
        if (times.step > 0) {
            report_put_interval(&times, history_get(h, w->ops[i]), out);
        }
        buf_put_u8(out, '\n');
    }
    mem_free(times.at);
    for (unsigned c = 0; c < REPORT_COLUMNS; c++) {
        buf_fini(&cells[c]);
    }
}

/* ---- what else wrote what was read --------------------------------------------------------------------- */

/* Does the answer name this value? */
static bool report_names(const struct model_op *op, struct model_value v)
{
    bool reads = op->verb == MODEL_CAS || (op->verb == MODEL_GET && op->outcome == MODEL_OK);
    return reads && model_same(op->a, v);
}

/* Would the operation leave a value that the window names? An incr is shown when the window names a number.
 */
static bool report_is_source(const struct history *h, const struct window *w, const struct model_op *op)
{
    bool found = false;
    for (uint32_t i = 0; i < w->n; i++) {
        const struct model_op *reader = &history_get(h, w->ops[i])->op;
        bool writes =
            (op->verb == MODEL_PUT && report_names(reader, op->a)) ||
            (op->verb == MODEL_CAS && report_names(reader, op->b)) ||
            (op->verb == MODEL_INCR && reader->a.kind == MODEL_NUMBER && report_names(reader, reader->a));
        found = found || (writes && op != reader);
    }
    return found;
}

static bool report_is_shown(const struct window *w, uint32_t handle)
{
    bool found = false;
    for (uint32_t i = 0; i < w->n; i++) {
        found = found || w->ops[i] == handle;
    }
    return found;
}

static void report_put_also(const struct history *h, uint32_t handle, struct buf *out)
{
    const struct history_op *op = history_get(h, handle);
    buf_printf(out, "  also: line %" PRIu32 ", ", op->line);
    text_escape(history_client_name(h, op->client), REPORT_TEXT_MAX, out);
    buf_put_text(out, ", ");
    report_put_operation(h, handle, out);
    buf_printf(out, ", %" PRIu64 " to ", op->call);
    if (op->ret == HISTORY_NEVER) {
        buf_put_text(out, "?\n");
    } else {
        buf_printf(out, "%" PRIu64 "\n", op->ret);
    }
}

static void report_put_sources(const struct check *c, uint32_t key, const struct window *w, struct buf *out)
{
    uint32_t n;
    uint32_t shown = 0;
    const uint32_t *ops = check_operations(c, key, &n);
    for (uint32_t i = 0; i < n && shown < REPORT_ALSO_MAX; i++) {
        const struct model_op *op = &history_get(c->history, ops[i])->op;
        if (report_is_source(c->history, w, op) && !report_is_shown(w, ops[i])) {
            report_put_also(c->history, ops[i], out);
            shown++;
        }
    }
}

void report_put_window(const struct check *c, const struct window *w, struct buf *out)
{
    ensure(w->n > 0);
    const struct history *h = c->history;
    const uint32_t key = history_get(h, w->ops[0])->key;
    buf_put_text(out, "key ");
    report_put_quoted(history_key_name(h, key), out);
    if (w->n == 1) {
        buf_put_text(out, ": this operation cannot have been answered so\n");
    } else {
        buf_printf(out, ": these %" PRIu32 " operations cannot be ordered\n", w->n);
    }
    report_put_rows(h, w, out);
    if (w->n <= REPORT_ALSO_OF_MAX) {
        report_put_sources(c, key, w, out);
    }
    if (!w->minimal) {
        buf_put_text(out, "  (fewer may be enough: some were too hard to decide)\n");
    }
}
