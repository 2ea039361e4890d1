/* cmd_scan.c - scan: print keys in order over all shards. */
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/output.h"
#include "dkvctl/pages.h"
#include "dkvctl/progress.h"
#include "dkvctl/session.h"
#include "proto/scan_cursor.h"
#include "proto/value.h"

#include <inttypes.h>

struct scan {
    const char *from;   /* as given; NULL: not */
    const char *to;     /* the same */
    const char *cursor; /* the same */
    struct buf place;   /* the cursor, decoded */
    struct slice stop;  /* no key from here on; in reverse no key below; empty: to the end */
    bool more;          /* the limit came before the end */
    uint64_t limit;     /* 0: all */
    bool count;
    struct pages pages;
    struct progress progress;
    uint64_t printed; /* or counted */
};

static void scan_print_json(const struct ctl *ctl, const struct scan *s, const struct page_item *item)
{
    struct json *root = json_new_object();
    json_set(root, "key", json_new_bytes(item->key));
    if (!s->pages.keys_only) {
        json_set(root, "value", json_new_bytes(item->value));
        json_set(root, "id", json_new_number(item->id));
        json_set(root, "version", json_new_number(item->version));
    }
    if (ctl->output == OUTPUT_JSONL) {
        out_json(root);
    } else {
        out_printf("%s", s->printed == 0 ? "" : ",");
        out_json_part(root);
    }
}

static void scan_print_item(const struct ctl *ctl, const struct scan *s, const struct page_item *item,
                            struct table *table)
{
    if (out_is_json(ctl)) {
        scan_print_json(ctl, s, item);
    } else if (ctl->output == OUTPUT_TABLE) {
        table_put(table, item->key);
        if (!s->pages.keys_only) {
            table_put(table, value_unmarked(item->value));
            table_printf(table, "%" PRIu64, item->id);
            table_printf(table, "%" PRIu64, item->version);
        }
    } else {
        data_print_text(ctl, item->key);
        if (!s->pages.keys_only) {
            out_printf("\t");
            data_print_text(ctl, value_unmarked(item->value));
        }
        out_printf("\n");
    }
}

static bool scan_is_past(const struct scan *s, struct slice key)
{
    if (s->stop.len == 0) {
        return false;
    }
    return s->pages.reverse ? slice_cmp(key, s->stop) < 0 : slice_cmp(key, s->stop) >= 0;
}

/* The items of a page, up to the limit or the end key. */
static int scan_take_items(const struct ctl *ctl, struct scan *s, struct table *table)
{
    struct pages *p = &s->pages;
    for (uint32_t i = 0; i < p->count && (s->limit == 0 || s->printed < s->limit); i++) {
        struct page_item item;
        if (!pages_at(p, i, &item)) {
            return pages_refuse("scan");
        }
        if (scan_is_past(s, item.key)) {
            p->end = true;
            break;
        }
        if (!s->count) {
            scan_print_item(ctl, s, &item, table);
        }
        s->printed++;
    }
    s->more = !p->end && s->limit != 0 && s->printed == s->limit;
    p->end = p->end || s->more;
    return 0;
}

static int scan_one_page(struct ctl *ctl, struct scan *s)
{
    static const char *const headings[] = {"KEY", "VALUE", "ID", "VERSION"};
    struct table table;
    int code = pages_fetch(ctl, &s->pages, s->limit == 0 ? 0 : s->limit - s->printed, "scan");
    if (code != 0) {
        return code;
    }
    table_init(&table, headings, s->pages.keys_only ? 1 : 4);
    code = scan_take_items(ctl, s, &table);
    if (code == 0 && ctl->output == OUTPUT_TABLE && !s->count) {
        table_print(ctl, &table);
    }
    table_fini(&table);
    return code;
}

/* Where a scan that met its limit goes on. */
static void scan_print_cursor(const struct ctl *ctl, const struct scan *s)
{
    struct buf text = {0};
    scan_cursor_format(s->pages.prefix, s->pages.reverse, buf_slice(&s->pages.next), &text);
    if (ctl->output == OUTPUT_JSON && !s->count) {
        out_printf(",\"cursor\":\"%s\"", buf_text(&text));
    } else {
        out_note(ctl, "there may be more: --cursor %s", buf_text(&text));
    }
    buf_fini(&text);
}

static void scan_print_end(const struct ctl *ctl, const struct scan *s)
{
    bool is_list = ctl->output == OUTPUT_JSON && !s->count;
    out_printf("%s", is_list ? "]" : "");
    if (s->more) {
        scan_print_cursor(ctl, s);
    }
    if (s->count && out_is_json(ctl)) {
        struct json *root = json_new_object();
        json_set(root, "count", json_new_number(s->printed));
        out_json(root);
    } else if (s->count) {
        out_printf("%" PRIu64 "\n", s->printed);
    }
    out_printf("%s", is_list ? "}\n" : "");
}

/* How far it is can be told when nothing else is printed on the terminal; how far it has to go when all keys
 * are wanted. */
static void scan_begin_progress(struct ctl *ctl, struct scan *s)
{
    if (out_is_terminal() && !s->count) {
        return;
    }
    bool all = s->pages.prefix.len == 0 && s->pages.from.len == 0 && s->stop.len == 0 && s->limit == 0;
    progress_begin(&s->progress, ctl, "keys", s->limit, session_now_us());
    if (all && s->progress.on) {
        s->progress.total = pages_count_all(ctl);
    }
}

static int scan_all(struct ctl *ctl, struct scan *s)
{
    int code = 0;
    scan_begin_progress(ctl, s);
    if (ctl->output == OUTPUT_JSON && !s->count) {
        out_printf("{\"items\":[");
    }
    while (code == 0 && !s->pages.end) {
        code = scan_one_page(ctl, s);
        if (!out_flush()) { /* a cursor would lead past keys that nobody has got */
            s->pages.end = true;
            s->more = false;
        }
        progress_show(&s->progress, s->printed, s->printed, session_now_us());
    }
    progress_wipe(&s->progress);
    if (code == 0) {
        scan_print_end(ctl, s);
    }
    return code;
}

/* Where it begins and stops. The range is from --from to before --to whatever the direction; a cursor is
 * further on than its beginning. */
static int scan_take_range(struct ctl *ctl, struct scan *s)
{
    struct pages *p = &s->pages;
    const char *first = p->reverse ? s->to : s->from;
    const char *last = p->reverse ? s->from : s->to;
    if (s->cursor != NULL && s->cursor[0] != '\0' &&
        scan_cursor_parse(p->prefix, p->reverse, slice_str(s->cursor), &s->place) != DKV_OK) {
        return ctl_usage_error(ctl, "--cursor is none that a scan of this prefix and direction printed");
    }
    p->from = s->place.len > 0 ? buf_slice(&s->place) : slice_str(first != NULL ? first : "");
    s->stop = slice_str(last != NULL ? last : "");
    return CTL_GO;
}

int cmd_scan(struct ctl *ctl, int argc, char **argv)
{
    struct scan s = {0};
    struct pages *p = &s.pages;
    const struct arg rows[] = {
        {.name = "from", .kind = ARG_TEXT, .value = "KEY", .help = "the lowest key", .text = &s.from},
        {.name = "to", .kind = ARG_TEXT, .value = "KEY", .help = "only keys below this one", .text = &s.to},
        {.name = "limit",
         .kind = ARG_U64,
         .value = "N",
         .help = "at most so many keys; 0: all",
         .number = &s.limit},
        {.name = "keys-only", .kind = ARG_SWITCH, .help = "no values", .on = &p->keys_only},
        {.name = "count", .kind = ARG_SWITCH, .help = "print only how many there are", .on = &s.count},
        {.name = "reverse", .kind = ARG_SWITCH, .help = "from the highest key down", .on = &p->reverse},
        {.name = "cursor",
         .kind = ARG_TEXT,
         .value = "C",
         .help = "go on where a scan stopped at its limit",
         .text = &s.cursor},
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, sizeof rows / sizeof rows[0], &in);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 0, 1) : code;
    if (code != CTL_GO) {
        return code;
    }
    p->prefix = slice_str(in.operands == 1 ? argv[1] : "");
    p->keys_only = p->keys_only || s.count;
    code = scan_take_range(ctl, &s);
    code = code == CTL_GO ? scan_all(ctl, &s) : code;
    pages_fini(p);
    buf_fini(&s.place);
    return code;
}
