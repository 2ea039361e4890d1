/* cmd_export.c - export: all keys as lines of JSON in the canonical form, which import takes.
 *
 * Happy path:
 *   1. pages are fetched in the order of keys;
 *   2. each key and value becomes a line, which waits in a struct order until none below it can come;
 *   3. a file gets its name when it is whole and on disk (outfile.h).
 *
 * What can go wrong: a page cannot be had, or a write fails; then the file that was there is as it was. */
#include "dkvctl/ctl.h"
#include "dkvctl/jsonl.h"
#include "dkvctl/order.h"
#include "dkvctl/outfile.h"
#include "dkvctl/output.h"
#include "dkvctl/pages.h"
#include "dkvctl/progress.h"
#include "dkvctl/session.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

struct export
{
    struct ctl *ctl;
    struct outfile file;
    int lost; /* exit code of a line that could not be written; 0: none */
    struct pages pages;
    struct order order;
    struct progress progress;
    struct buf line;  /* of one key, kept for its memory */
    struct buf bound; /* the same */
    uint64_t keys;
    uint64_t bytes;
    uint64_t begun_us;
};

/* ---- lines -------------------------------------------------------------------------------------------- */

static bool export_write(void *ctx, struct slice line)
{
    struct export *x = ctx;
    x->bytes += line.len;
    x->lost = outfile_write(&x->file, line);
    return x->lost == 0;
}

static int export_settle(const struct export *x, dkv_err err)
{
    if (err == DKV_OK) {
        return 0;
    }
    if (err == DKV_CANCELED) {
        return x->lost;
    }
    if (err == DKV_IO) {
        out_error("export: a temporary file: %s", strerror(errno));
        return 1;
    }
    return out_no_memory();
}

/* Let go what is below this key, and hold its line. */
static dkv_err export_take(struct export *x, const struct page_item *item)
{
    buf_reset(&x->line);
    buf_reset(&x->bound);
    jsonl_put(item->key, item->value, &x->line);
    order_put_bound(item->key, &x->bound);
    if (!buf_ok(&x->line) || !buf_ok(&x->bound)) {
        return DKV_NO_MEMORY;
    }
    x->keys++;
    dkv_err err = order_take(&x->order, buf_slice(&x->bound), export_write, x);
    return err == DKV_OK ? order_put(&x->order, buf_slice(&x->line)) : err;
}

static int export_one_page(struct export *x)
{
    int code = pages_fetch(x->ctl, &x->pages, 0, "export");
    for (uint32_t i = 0; code == 0 && i < x->pages.count; i++) {
        struct page_item item;
        code =
            pages_at(&x->pages, i, &item) ? export_settle(x, export_take(x, &item)) : pages_refuse("export");
    }
    return code == 0 ? outfile_flush(&x->file) : code;
}

static int export_all(struct export *x)
{
    int code = 0;
    while (code == 0 && !x->pages.end) {
        code = export_one_page(x);
        progress_show(&x->progress, x->keys, x->keys, session_now_us());
    }
    if (code == 0) {
        code = export_settle(x, order_take(&x->order, (struct slice){0}, export_write, x));
    }
    return code == 0 ? outfile_finish(&x->file) : code;
}

/* ---- the whole ---------------------------------------------------------------------------------------- */

static void export_print(const struct export *x)
{
    uint64_t us = session_now_us() - x->begun_us;
    out_note(x->ctl,
             "export: %" PRIu64 " keys, %" PRIu64 " bytes in %" PRIu64 ".%02" PRIu64 " s, %" PRIu64 "/s",
             x->keys, x->bytes, us / 1000000, us % 1000000 / 10000, us == 0 ? 0 : x->keys * 1000000u / us);
}

static int export_run(struct export *x)
{
    x->begun_us = session_now_us();
    int code = outfile_open(&x->file);
    if (code != 0) {
        return code;
    }
    if (strcmp(x->file.path, "-") != 0 || !out_is_terminal()) {
        progress_begin(&x->progress, x->ctl, "keys", 0, x->begun_us);
        if (x->progress.on && x->pages.prefix.len == 0) {
            x->progress.total = pages_count_all(x->ctl);
        }
    }
    code = export_all(x);
    progress_wipe(&x->progress);
    if (code == 0) {
        export_print(x);
    } else if (outfile_what_is_left(&x->file) != NULL) {
        out_error("export: stopped after %" PRIu64 " keys; %s", x->keys, outfile_what_is_left(&x->file));
    }
    return code;
}

int cmd_export(struct ctl *ctl, int argc, char **argv)
{
    struct export x = {.ctl = ctl,
                       .file = {.what = "export", .path = "-", .mode = 0666},
                       .order.bytes_max = ORDER_BYTES_MAX};
    const struct arg rows[] = {
        {.name = "output-file",
         .kind = ARG_TEXT,
         .value = "FILE|-",
         .help = "replaced when the export is whole [-]",
         .text = &x.file.path},
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, 1, &in);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 0, 1) : code;
    if (code != CTL_GO) {
        return code;
    }
    x.pages.prefix = slice_str(in.operands == 1 ? argv[1] : "");
    code = export_run(&x);
    outfile_close(&x.file);
    pages_fini(&x.pages);
    order_fini(&x.order);
    buf_fini(&x.line);
    buf_fini(&x.bound);
    return code;
}
