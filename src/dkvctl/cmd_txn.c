/* cmd_txn.c - txn: compare, then or else, on one shard and at one moment. */
#include "dkvctl/ctl.h"
#include "dkvctl/data.h"
#include "dkvctl/input.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "dkvctl/txn_text.h"
#include "proto/txn.h"
#include "proto/value.h"

/* A body as text: hex is twice as long, and there are words around it. */
#define TXN_TEXT_BYTES_MAX (8u << 20)

/* ---- answers ------------------------------------------------------------------------------------------ */

static void txn_json_result(struct json *item, const struct txn_op *op, const struct txn_result *result)
{
    static const char *const names[] = {[TXN_GET] = "get",
                                        [TXN_PUT] = "put",
                                        [TXN_DELETE] = "delete",
                                        [TXN_INCR] = "incr",
                                        [TXN_TOUCH] = "touch"};
    int64_t sum = 0;
    json_set(item, "op", json_new_text(names[op->kind]));
    json_set(item, "key", json_new_bytes(op->key));
    json_set(item, "found", json_new_bool(result->err != DKV_NOT_FOUND));
    if (op->kind == TXN_GET && result->err == DKV_OK) {
        json_set(item, "value", json_new_bytes(result->value));
    } else if (op->kind == TXN_INCR && text_parse_i64(result->value, &sum) == DKV_OK) {
        json_set(item, "value", json_new_signed(sum));
    }
    if (result->err == DKV_OK) {
        json_set(item, "id", json_new_number(result->id));
        json_set(item, "version", json_new_number(result->version));
    }
}

/* A line for each operation. */
static void txn_print_result(const struct ctl *ctl, const struct txn_op *op, const struct txn_result *result)
{
    if (result->err == DKV_NOT_FOUND) {
        out_printf("NOT_FOUND\n");
    } else if (op->kind == TXN_GET || op->kind == TXN_INCR) {
        data_print_text(ctl, value_unmarked(result->value));
        out_printf("\n");
    } else {
        out_printf("OK\n");
    }
}

/* Skip to the operations of the list that was taken. */
static void txn_skip(struct txn_reader *ops, bool then_taken)
{
    for (uint32_t i = 0; i < ops->counts.compares; i++) {
        (void)txn_next_compare(ops);
    }
    for (uint32_t i = 0; i < ops->counts.then_ops && !then_taken; i++) {
        (void)txn_next_op(ops);
    }
}

static dkv_err txn_print_all(const struct ctl *ctl, struct txn_results *results, struct txn_reader *ops,
                             struct json *list)
{
    for (uint32_t i = 0; i < results->n; i++) {
        struct txn_result result = {0};
        dkv_err err = txn_next_result(results, &result);
        if (err != DKV_OK) {
            return err;
        }
        struct txn_op op = txn_next_op(ops);
        if (list != NULL) {
            struct json *item = json_new_object();
            txn_json_result(item, &op, &result);
            json_add(list, item);
        } else {
            txn_print_result(ctl, &op, &result);
        }
    }
    return DKV_OK;
}

static int txn_print(const struct ctl *ctl, const struct reply *rep, struct slice body)
{
    struct txn_results results;
    struct txn_reader ops;
    txn_reader_init(&ops, body);
    dkv_err err = txn_results_init(&results, rep->value);
    uint32_t expected = results.then_taken ? ops.counts.then_ops : ops.counts.else_ops;
    if (err != DKV_OK || results.n != expected) {
        out_error("txn: it is done, but the answer is malformed");
        return err_exit_code(DKV_MALFORMED);
    }
    struct json *list = out_is_json(ctl) ? json_new_array() : NULL;
    const char *taken = results.then_taken ? "then" : "else";
    if (list == NULL) {
        out_printf("%s\n", results.then_taken ? "THEN" : "ELSE");
    }
    txn_skip(&ops, results.then_taken);
    err = txn_print_all(ctl, &results, &ops, list);
    if (list != NULL) {
        struct json *root = json_new_object();
        json_set(root, "taken", json_new_text(taken));
        json_set(root, "results", list);
        json_set(root, "id", json_new_number(rep->id));
        json_set(root, "shard", json_new_number(rep->shard));
        out_json(root);
    }
    if (err != DKV_OK) {
        return err_exit_code(err);
    }
    return results.then_taken ? 0 : err_exit_code(DKV_CONDITION);
}

/* ---- asking ------------------------------------------------------------------------------------------- */

static int txn_send(struct ctl *ctl, struct slice body)
{
    struct request req = {.op = OP_TXN, .value = body};
    struct reply rep;
    return session_call(ctl, &req, &rep) == DKV_OK ? txn_print(ctl, &rep, body) : out_failed("txn", &rep);
}

static int txn_run(struct ctl *ctl, const char *path)
{
    struct buf text = {0};
    struct buf body = {0};
    struct buf why = {0};
    dkv_err err = input_read_file(path, TXN_TEXT_BYTES_MAX, &text);
    int code = err_exit_code(err);
    if (err == DKV_OK) {
        err = txn_text_parse(buf_slice(&text), &body, &why);
        if (err == DKV_NO_MEMORY) {
            code = out_no_memory();
        } else if (err != DKV_OK) {
            out_error("txn: %s", buf_text(&why));
            code = err_exit_code(err);
        } else {
            code = txn_send(ctl, buf_slice(&body));
        }
    }
    buf_fini(&text);
    buf_fini(&body);
    buf_fini(&why);
    return code;
}

int cmd_txn(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    const char *path = NULL;
    int code = ctl_parse_operands(ctl, &in, 0, 1);
    code = code == CTL_GO ? data_fence_refuse(ctl) : code;
    code = code == CTL_GO ? data_take_source(ctl, &in, "the transaction comes", &path) : code;
    return code == CTL_GO ? txn_run(ctl, path) : code;
}
