/* cmd_incr.c - incr, touch: changing what is there. */
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"

#include <string.h>

/* ---- incr --------------------------------------------------------------------------------------------- */

/* The sum comes as text; in JSON it is a number. */
static void incr_print(const struct ctl *ctl, const struct reply *rep)
{
    if (!out_is_json(ctl)) {
        out_bytes(rep->value);
        out_printf("\n");
        return;
    }
    int64_t sum = 0;
    struct json *root = data_ok_json(rep);
    bool is_number = text_parse_i64(rep->value, &sum) == DKV_OK;
    json_set(root, "value", is_number ? json_new_signed(sum) : json_new_bytes(rep->value));
    out_json(root);
}

int cmd_incr(struct ctl *ctl, int argc, char **argv)
{
    struct request req = {.op = OP_INCR, .delta = 1};
    struct reply rep;
    const char *fence = NULL;
    const struct arg row = data_fence_row(&fence);
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, &row, 1, &in);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 1, 2) : code;
    code = code == CTL_GO ? data_fence_take(ctl, fence, &req) : code;
    if (code != CTL_GO) {
        return code;
    }
    if (argv[1][0] == '\0') {
        return ctl_usage_error(ctl, "KEY is missing");
    }
    if (in.operands == 2 && text_parse_i64(slice_str(argv[2]), &req.delta) != DKV_OK) {
        return ctl_usage_error(ctl, "N has to be a whole number of 64 bits");
    }
    req.key = slice_str(argv[1]);
    if (session_call(ctl, &req, &rep) != DKV_OK) {
        return data_failed("incr", &rep);
    }
    incr_print(ctl, &rep);
    return 0;
}

/* ---- touch -------------------------------------------------------------------------------------------- */

int cmd_touch(struct ctl *ctl, int argc, char **argv)
{
    uint64_t ttl_ms = UINT64_MAX;
    bool persist = false;
    const char *fence = NULL;
    struct request req = {.op = OP_TOUCH};
    struct reply rep;
    const struct arg rows[] = {
        {.name = "ttl",
         .kind = ARG_DURATION,
         .value = "D",
         .help = "it lives for at least so long from now on",
         .number = &ttl_ms,
         .no_env = true},
        {.name = "persist", .kind = ARG_SWITCH, .help = "it lives for ever", .on = &persist},
        data_fence_row(&fence),
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, sizeof rows / sizeof rows[0], &in);
    code = code == CTL_GO ? data_fence_take(ctl, fence, &req) : code;
    if (code != CTL_GO) {
        return code;
    }
    if (in.operands != 1 || argv[1][0] == '\0') {
        return ctl_usage_error(ctl, in.operands > 1 ? "too many words" : "KEY is missing");
    }
    if (persist == (ttl_ms != UINT64_MAX)) {
        return ctl_usage_error(ctl, "it takes either --ttl or --persist");
    }
    code = persist ? CTL_GO : data_ttl_take(ctl, ttl_ms, &req);
    if (code != CTL_GO) {
        return code;
    }
    req.key = slice_str(argv[1]);
    dkv_err err = session_call(ctl, &req, &rep);
    if (err == DKV_NOT_FOUND) {
        return data_print_missing(ctl, req.key, false);
    }
    if (err != DKV_OK) {
        return data_failed("touch", &rep);
    }
    data_print_ok(ctl, &rep);
    return 0;
}
