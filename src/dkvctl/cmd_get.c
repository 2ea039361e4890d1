/* cmd_get.c - get, exists: reading single keys. */
#include "base/text.h"
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "proto/value.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- get ---------------------------------------------------------------------------------------------- */

struct get {
    bool raw;
    bool hex;
    bool base64;
    bool meta;
    bool several;
    struct json *items; /* with --output json and several keys */
    struct table table; /* with --output table */
};

static struct json *get_json(const struct get *g, struct slice key, const struct reply *rep)
{
    struct json *item = json_new_object();
    json_set(item, "key", json_new_bytes(key));
    json_set(item, "value", json_new_bytes(rep->value));
    json_set(item, "id", json_new_number(rep->id));
    json_set(item, "version", json_new_number(rep->version));
    if (g->meta) {
        json_set(item, "ttl_ms", rep->ttl_ms > 0 ? json_new_number(rep->ttl_ms) : json_new_null());
        json_set(item, "shard", json_new_number(rep->shard));
        json_set(item, "node", json_new_bytes(rep->node));
        json_set(item, "leader", rep->leader.len > 0 ? json_new_bytes(rep->leader) : json_new_null());
        json_set(item, "index", json_new_number(rep->index));
        json_set(item, "epoch", json_new_number(rep->epoch));
        json_set(item, "consistency", json_new_text(consistency_name(rep->consistency)));
        json_set(item, "stale_ms", rep->has_bound ? json_new_number(rep->stale_ms) : json_new_null());
    }
    return item;
}

static void get_print_meta(const struct reply *rep)
{
    struct buf line = {0};
    buf_printf(&line, "id=%" PRIu64 " version=%" PRIu64 " ttl_ms=%" PRIu64 " shard=%u node=", rep->id,
               rep->version, rep->ttl_ms, (unsigned)rep->shard);
    text_escape(rep->node, NODE_NAME_MAX, &line);
    buf_put_text(&line, " leader=");
    text_escape(slice_or(rep->leader, "-"), NODE_NAME_MAX, &line);
    buf_printf(&line, " index=%" PRIu64 " epoch=%" PRIu64 " consistency=%s ", rep->index, rep->epoch,
               consistency_name(rep->consistency));
    if (rep->has_bound) {
        buf_printf(&line, "stale_ms=%" PRIu64 "\n", rep->stale_ms);
    } else {
        buf_put_text(&line, "stale_ms=unknown\n");
    }
    fputs(buf_text(&line), stderr);
    buf_fini(&line);
}

/* As --hex and --base64 want it; else as it is. */
static void get_print_value(const struct get *g, struct slice value)
{
    struct buf text = {0};
    if (g->hex) {
        text_put_hex(value, &text);
    } else if (g->base64) {
        text_put_base64(value, &text);
    }
    out_bytes(g->hex || g->base64 ? buf_slice(&text) : value);
    buf_fini(&text);
}

static int get_print_text(const struct ctl *ctl, const struct get *g, struct slice key,
                          const struct reply *rep)
{
    bool exact = g->raw || ctl->output == OUTPUT_RAW;
    if (!g->raw && !g->hex && !g->base64 && data_refuse_binary(ctl, rep->value)) {
        return 1;
    }
    if (g->several) {
        out_bytes(key);
        out_printf("\t");
    }
    get_print_value(g, value_unmarked(rep->value));
    out_printf("%s", g->several || !exact ? "\n" : "");
    if (g->meta) {
        get_print_meta(rep);
    }
    return 0;
}

static int get_print(const struct ctl *ctl, struct get *g, struct slice key, const struct reply *rep)
{
    if (ctl->output == OUTPUT_TABLE) {
        table_put(&g->table, key);
        table_put(&g->table, value_unmarked(rep->value));
        table_printf(&g->table, "%" PRIu64, rep->id);
        table_printf(&g->table, "%" PRIu64, rep->version);
        table_printf(&g->table, "%u", (unsigned)rep->shard);
        return 0;
    }
    if (!out_is_json(ctl)) {
        return get_print_text(ctl, g, key, rep);
    }
    struct json *item = get_json(g, key, rep);
    if (g->items != NULL) {
        json_add(g->items, item);
    } else {
        out_json(item);
    }
    return 0;
}

static int get_one(struct ctl *ctl, struct get *g, struct slice key)
{
    struct request req = {.op = OP_GET, .key = key, .consistency = ctl->consistency};
    struct reply rep;
    session_renew(ctl); /* --timeout is for a key */
    dkv_err err = session_call(ctl, &req, &rep);
    if (err == DKV_NOT_FOUND) {
        return data_print_missing(ctl, key, g->several);
    }
    return err == DKV_OK ? get_print(ctl, g, key, &rep) : out_failed("get", &rep);
}

static int get_all(struct ctl *ctl, struct get *g, int n, char **keys)
{
    static const char *const headings[] = {"KEY", "VALUE", "ID", "VERSION", "SHARD"};
    int code = 0;
    table_init(&g->table, headings, 5);
    g->items = g->several && ctl->output == OUTPUT_JSON ? json_new_array() : NULL;
    for (int i = 0; i < n && (code == 0 || code == CTL_EXIT_MISSING); i++) {
        int one = get_one(ctl, g, slice_str(keys[i]));
        code = one == 0 ? code : one;
    }
    if (g->items != NULL) {
        out_json(g->items);
    }
    if (ctl->output == OUTPUT_TABLE && (code == 0 || code == CTL_EXIT_MISSING)) {
        table_print(ctl, &g->table);
    }
    table_fini(&g->table);
    return code;
}

/* How values are shown. What does not go together is refused, unless a flag overrules a variable. */
static int get_settle_form(struct ctl *ctl, struct get *g)
{
    bool is_flag = ctl_is_flag(ctl, "raw") || ctl_is_flag(ctl, "hex") || ctl_is_flag(ctl, "base64");
    if (is_flag) {
        g->raw = ctl_is_flag(ctl, "raw");
        g->hex = ctl_is_flag(ctl, "hex");
        g->base64 = ctl_is_flag(ctl, "base64");
    }
    if (g->raw && g->several) {
        return ctl_usage_error(ctl, "--raw takes one key");
    }
    if (g->hex + g->base64 + g->raw > 1) {
        return ctl_usage_error(ctl, "--raw, --hex and --base64 exclude each other");
    }
    if ((g->hex || g->base64) && (out_is_json(ctl) || ctl->output == OUTPUT_TABLE)) {
        if (is_flag == ctl_is_flag(ctl, "output")) {
            return ctl_usage_error(ctl, "--hex and --base64 go with --output simple and raw");
        }
        if (is_flag) {
            ctl->output = OUTPUT_SIMPLE;
        } else {
            g->hex = g->base64 = false;
        }
    }
    return CTL_GO;
}

int cmd_get(struct ctl *ctl, int argc, char **argv)
{
    struct get g = {0};
    const struct arg rows[] = {
        {.name = "raw",
         .kind = ARG_SWITCH,
         .help = "the exact bytes, no newline; to a terminal too",
         .on = &g.raw},
        {.name = "meta",
         .kind = ARG_SWITCH,
         .help = "also id, version, shard, node, consistency (text: on stderr)",
         .on = &g.meta},
        {.name = "hex", .kind = ARG_SWITCH, .help = "the value as hex", .on = &g.hex},
        {.name = "base64", .kind = ARG_SWITCH, .help = "the value as base64", .on = &g.base64},
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, sizeof rows / sizeof rows[0], &in);
    code = code == CTL_GO ? data_check_keys(ctl, in.operands, argv + 1) : code;
    if (code != CTL_GO) {
        return code;
    }
    g.several = in.operands > 1;
    code = get_settle_form(ctl, &g);
    return code == CTL_GO ? get_all(ctl, &g, in.operands, argv + 1) : code;
}

/* ---- exists ------------------------------------------------------------------------------------------- */

static void exists_print(const struct ctl *ctl, uint64_t found)
{
    if (out_is_json(ctl)) {
        struct json *root = json_new_object();
        json_set(root, "exists", json_new_number(found));
        out_json(root);
    } else {
        out_printf("%" PRIu64 "\n", found);
    }
}

int cmd_exists(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, NULL, 0, &in);
    code = code == CTL_GO ? data_check_keys(ctl, in.operands, argv + 1) : code;
    if (code != CTL_GO) {
        return code;
    }
    uint64_t found = 0;
    for (int i = 1; i <= in.operands; i++) {
        struct request req = {
            .op = OP_GET, .key = slice_str(argv[i]), .keys_only = true, .consistency = ctl->consistency};
        struct reply rep;
        session_renew(ctl); /* --timeout is for a key */
        dkv_err err = session_call(ctl, &req, &rep);
        if (err != DKV_OK && err != DKV_NOT_FOUND) {
            return out_failed("exists", &rep);
        }
        found += err == DKV_OK ? 1 : 0;
    }
    exists_print(ctl, found);
    return found == (uint64_t)in.operands ? 0 : CTL_EXIT_MISSING;
}
