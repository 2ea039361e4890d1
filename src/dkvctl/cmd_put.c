/* cmd_put.c - put, cas: storing one value. */
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "proto/value.h"

#include <string.h>

/* ---- put ---------------------------------------------------------------------------------------------- */

struct put {
    struct data_value value;
    struct data_terms terms;
    uint64_t ttl_ms; /* UINT64_MAX: not given */
    bool keep_ttl;
    bool want_previous;
    const char *fence; /* NULL: not given */
};

static int put_take_flags(struct ctl *ctl, const struct put *p, struct request *req)
{
    int code = data_terms_take(ctl, &p->terms, req);
    if (code == CTL_GO && p->ttl_ms != UINT64_MAX) {
        code = data_ttl_take(ctl, p->ttl_ms, req);
    }
    if (code == CTL_GO && p->keep_ttl) {
        code = p->ttl_ms == UINT64_MAX ? CTL_GO
                                       : ctl_usage_error(ctl, "--ttl and --keep-ttl exclude each other");
        req->ttl_ms = TTL_KEEP;
    }
    req->want_previous = p->want_previous;
    return code;
}

/* A key that was there before has a version above 1 now. */
static void put_print(const struct ctl *ctl, const struct put *p, const struct reply *rep)
{
    bool was_there = rep->version > 1;
    if (!out_is_json(ctl)) {
        out_printf("OK\n");
        if (p->want_previous && was_there) {
            data_print_text(ctl, value_unmarked(rep->value));
            out_printf("\n");
        }
        return;
    }
    struct json *root = data_ok_json(rep);
    if (p->want_previous) {
        json_set(root, "previous", was_there ? json_new_bytes(rep->value) : json_new_null());
    }
    out_json(root);
}

static int put_take_key(struct ctl *ctl, const struct arg_input *in, struct request *req)
{
    if (in->operands < 1 || in->operands > 2 || in->argv[1][0] == '\0') {
        return ctl_usage_error(ctl, in->operands > 2 ? "too many words (quote the value)" : "KEY is missing");
    }
    req->key = slice_str(in->argv[1]);
    return CTL_GO;
}

/* Read the value, and send it all. */
static int put_send(struct ctl *ctl, const struct arg_input *in, struct put *p, struct request *req)
{
    struct reply rep = {0};
    int code = data_fence_take(ctl, p->fence, req);
    code = code == CTL_GO ? data_value_read(ctl, &p->value, in->operands == 2 ? in->argv[2] : NULL) : code;
    if (code == CTL_GO) {
        req->op = OP_PUT;
        req->value = buf_slice(&p->value.bytes);
        code = session_call(ctl, req, &rep) == DKV_OK ? 0 : data_failed(ctl->command->name, &rep);
    }
    if (code == 0) {
        put_print(ctl, p, &rep);
    }
    data_value_fini(&p->value);
    return code;
}

static size_t put_rows(struct put *p, struct arg *rows)
{
    const struct arg own[] = {
        {.name = "ttl",
         .kind = ARG_DURATION,
         .value = "D",
         .help = "the key lives for at least so long [for ever]",
         .number = &p->ttl_ms,
         .no_env = true},
        {.name = "keep-ttl",
         .kind = ARG_SWITCH,
         .help = "its time to live stays what it was",
         .on = &p->keep_ttl},
        {.name = "if-absent",
         .kind = ARG_SWITCH,
         .help = "only if there is no such key",
         .on = &p->terms.if_absent},
        {.name = "prev", .kind = ARG_SWITCH, .help = "also print the value before", .on = &p->want_previous},
        data_fence_row(&p->fence),
    };
    size_t n = sizeof own / sizeof own[0];
    memcpy(rows, own, sizeof own);
    data_terms_rows(&p->terms, rows + n);
    data_value_rows(&p->value, rows + n + DATA_TERMS_ROWS);
    return n + DATA_TERMS_ROWS + DATA_VALUE_ROWS;
}

int cmd_put(struct ctl *ctl, int argc, char **argv)
{
    struct put p = {.terms = DATA_TERMS_NONE, .ttl_ms = UINT64_MAX};
    struct request req = {0};
    struct arg rows[16];
    struct arg_input in = {.argc = argc, .argv = argv};
    size_t n = put_rows(&p, rows);
    int code = ctl_parse(ctl, rows, n, &in);
    code = code == CTL_GO ? put_take_key(ctl, &in, &req) : code;
    code = code == CTL_GO ? put_take_flags(ctl, &p, &req) : code;
    return code == CTL_GO ? put_send(ctl, &in, &p, &req) : code;
}

/* ---- cas ---------------------------------------------------------------------------------------------- */

/* Version 0 is that of a key that is not there. */
static int cas_take_terms(struct ctl *ctl, uint64_t id, uint64_t version, struct request *req)
{
    if ((id == UINT64_MAX) == (version == UINT64_MAX)) {
        return ctl_usage_error(ctl, "it takes either --version or --id");
    }
    struct data_terms terms = {
        .if_absent = version == 0, .if_id = id, .if_version = version == 0 ? UINT64_MAX : version};
    return data_terms_take(ctl, &terms, req);
}

int cmd_cas(struct ctl *ctl, int argc, char **argv)
{
    struct put p = {0};
    struct request req = {0};
    uint64_t id = UINT64_MAX;
    uint64_t version = UINT64_MAX;
    struct arg rows[3 + DATA_VALUE_ROWS] = {
        {.name = "version",
         .kind = ARG_U64,
         .value = "N",
         .help = "the key is at this version, 0: not there; one deleted and made again may have it, too",
         .number = &version,
         .once = true,
         .no_env = true},
        {.name = "id",
         .kind = ARG_U64,
         .value = "ID",
         .help = "its last change has this id",
         .number = &id,
         .once = true},
        data_fence_row(&p.fence),
    };
    data_value_rows(&p.value, rows + 3);
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, sizeof rows / sizeof rows[0], &in);
    code = code == CTL_GO ? put_take_key(ctl, &in, &req) : code;
    code = code == CTL_GO ? cas_take_terms(ctl, id, version, &req) : code;
    return code == CTL_GO ? put_send(ctl, &in, &p, &req) : code;
}
