/* cmd_mget.c - mget: many keys in one request, whatever shards they are of.
 *
 * Each shard's part of a request is of one moment; the whole is not. So one shard that cannot answer fails
 * its keys alone, and each of them is told. */
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "proto/txn.h"
#include "proto/value.h"

#include <inttypes.h>
#include <string.h>

struct mget {
    struct ctl *ctl;
    char **keys;
    int n;
    int done;        /* so many of them */
    bool is_full;    /* the next one's value fits an answer alone only */
    bool has_waited; /* for a shard without a leader */
    int code;
    struct json *items; /* with --output json */
    struct table table; /* with --output table */
};

static void mget_print_json(struct mget *g, struct slice key, const struct txn_result *result)
{
    struct json *item = json_new_object();
    json_set(item, "key", json_new_bytes(key));
    if (result->err == DKV_OK) {
        json_set(item, "value", json_new_bytes(result->value));
        json_set(item, "id", json_new_number(result->id));
        json_set(item, "version", json_new_number(result->version));
    } else if (result->err == DKV_NOT_FOUND) {
        json_set(item, "value", json_new_null());
        json_set(item, "found", json_new_bool(false)); /* or import would store "null" */
    } else {
        json_set(item, "error", json_new_text(err_text(result->err)));
    }
    if (g->items != NULL) {
        json_add(g->items, item);
    } else {
        out_json(item);
    }
}

static int mget_print_value(struct mget *g, struct slice key, const struct txn_result *result)
{
    if (g->ctl->output == OUTPUT_TABLE) {
        table_put(&g->table, key);
        table_put(&g->table, value_unmarked(result->value));
        table_printf(&g->table, "%" PRIu64, result->id);
        table_printf(&g->table, "%" PRIu64, result->version);
        return 0;
    }
    if (data_refuse_binary(g->ctl, result->value)) {
        return 1;
    }
    out_bytes(key);
    out_printf("\t");
    out_bytes(value_unmarked(result->value));
    out_printf("\n");
    return 0;
}

/* One key's answer. */
static void mget_take(struct mget *g, struct slice key, const struct txn_result *result)
{
    int code = 0;
    if (out_is_json(g->ctl)) {
        mget_print_json(g, key, result);
    } else if (result->err == DKV_OK) {
        code = mget_print_value(g, key, result);
    }
    if (result->err == DKV_NOT_FOUND) {
        code = out_is_json(g->ctl) ? CTL_EXIT_MISSING : data_print_missing(g->ctl, key, true);
    } else if (result->err != DKV_OK) {
        code = data_key_failed("mget", key, result->err);
    }
    g->code = data_worse(g->code, code);
}

/* The next keys, as many as a request takes; one if only that is known to fit an answer. */
static int mget_put_body(const struct mget *g, struct buf *body)
{
    size_t bytes = TXN_BODY_OVERHEAD;
    int most = g->is_full ? 1 : (int)MGET_KEYS_MAX;
    int n = 0;
    for (; n < most && g->done + n < g->n; n++) {
        bytes += TXN_OP_OVERHEAD + strlen(g->keys[g->done + n]);
        if (n > 0 && bytes > TXN_BYTES_MAX) {
            break;
        }
    }
    txn_put_counts(body, &(struct txn_counts){.then_ops = (uint32_t)n});
    for (int i = 0; i < n; i++) {
        txn_put_op(body, &(struct txn_op){.kind = TXN_GET, .key = slice_str(g->keys[g->done + i])});
    }
    return n;
}

/* The answers up to the first that had no room any more: from there on is asked again, so that the order
 * stays. */
static bool mget_take_answers(struct mget *g, struct slice body, int n)
{
    struct txn_results results;
    struct txn_result result = {0};
    if (txn_results_init(&results, body) != DKV_OK || results.n != (uint32_t)n) {
        return false;
    }
    bool alone = n == 1;
    g->is_full = false;
    for (int i = 0; i < n; i++) {
        if (txn_next_result(&results, &result) != DKV_OK) {
            return false;
        }
        if (result.err == DKV_LIMIT && !alone) {
            g->is_full = i == 0;
            break;
        }
        mget_take(g, slice_str(g->keys[g->done++]), &result);
    }
    return true;
}

/* A node answers for the other shards when one has had no leader for an election timeout. Once in a command
 * that one is waited for, by a get; true: the reply is gone, and all is to be asked again. */
static bool mget_wait(struct mget *g, struct slice body, int n)
{
    struct txn_results results;
    struct txn_result result = {0};
    bool goes_on = !g->has_waited && txn_results_init(&results, body) == DKV_OK;
    for (int i = 0; goes_on && i < n && txn_next_result(&results, &result) == DKV_OK; i++) {
        if (result.err == DKV_UNAVAILABLE) {
            struct reply rep;
            struct request get = {.op = OP_GET,
                                  .key = slice_str(g->keys[g->done + i]),
                                  .keys_only = true,
                                  .consistency = g->ctl->consistency};
            (void)session_call(g->ctl, &get, &rep);
            g->has_waited = true;
            return true;
        }
    }
    return false;
}

static int mget_ask(struct mget *g)
{
    struct buf body = {0};
    struct reply rep = {0};
    int n = mget_put_body(g, &body);
    struct request req = {.op = OP_MGET, .value = buf_slice(&body), .consistency = g->ctl->consistency};
    int code = buf_ok(&body) ? CTL_GO : out_no_memory();
    session_renew(g->ctl); /* --timeout is for a request */
    if (code == CTL_GO && session_call(g->ctl, &req, &rep) != DKV_OK) {
        code = out_failed("mget", &rep);
    }
    if (code == CTL_GO && !mget_wait(g, rep.value, n) && !mget_take_answers(g, rep.value, n)) {
        out_error("mget: the answer is malformed");
        code = err_exit_code(DKV_MALFORMED);
    }
    buf_fini(&body);
    return code;
}

int cmd_mget(struct ctl *ctl, int argc, char **argv)
{
    static const char *const headings[] = {"KEY", "VALUE", "ID", "VERSION"};
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, NULL, 0, &in);
    code = code == CTL_GO ? data_check_keys(ctl, in.operands, argv + 1) : code;
    if (code != CTL_GO) {
        return code;
    }
    struct mget g = {.ctl = ctl, .keys = argv + 1, .n = in.operands};
    table_init(&g.table, headings, 4);
    g.items = ctl->output == OUTPUT_JSON ? json_new_array() : NULL;
    while (code == CTL_GO && g.done < g.n) {
        code = mget_ask(&g);
    }
    if (g.items != NULL) {
        out_json(g.items);
    }
    if (ctl->output == OUTPUT_TABLE) {
        table_print(ctl, &g.table);
    }
    table_fini(&g.table);
    return code == CTL_GO ? g.code : data_worse(g.code, code);
}
