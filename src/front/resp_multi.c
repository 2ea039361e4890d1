/* resp_multi.c - MULTI, EXEC, DISCARD, WATCH and UNWATCH: transactions of Redis clients, as those of the
 * store (proto/txn.h).
 *
 *   1. WATCH     reads the ids of its keys, and the connection keeps them
 *   2. MULTI     from here on a command is looked at, and kept as it came
 *   3. EXEC      each command is asked what it would ask alone: an operation or some. All of them, and a
 *                comparison with each id, are one entry in the log of one shard
 *   4. answered  each command tells what became of its own operations, as if it had been alone
 *
 * What can go wrong: (2) a command needs more than a transaction can do: it is refused, and so is EXEC;
 * (3) the keys are on several shards, or over a limit: the store refuses the whole; (4) a key has another id:
 * nothing was done. A command that cannot be done, or whose condition does not hold, leaves the others alone.
 */
#include "front/part.h"
#include "front/resp_internal.h"

#include "base/reader.h"
#include "topo/ring.h"

/* What is kept for EXEC: of a connection, room for the longest command; of all connections of a node, which
 * may never send it. Over that, whoever keeps little goes on. */
#define MULTI_BYTES_MAX  REQUEST_BYTES_MAX
#define MULTI_HALL_BYTES (64u << 20)
#define MULTI_LITTLE     (16u << 10)

#define EXEC_ABORT "EXECABORT"

/* Many libraries make a transaction of what is meant as a pipeline. */
#define MULTI_UNNEEDED                                                                                       \
    "; commands that may take effect one by one need no MULTI, as in redis-py's pipeline(transaction=False)"

/* ---- what is kept ------------------------------------------------------------------------------------- */

/* Something was put to it, or taken away. */
static void multi_count(struct conn *c)
{
    struct resp_multi *multi = &c->as.resp.multi;
    size_t bytes = multi->queue.len + multi->watched.len;
    c->inflight_bytes += bytes - multi->counted;
    c->door->resp.multi_bytes += bytes - multi->counted;
    multi->counted = bytes;
}

/* False: that was told. */
static bool multi_has_room(const struct conn *c, size_t bytes, const struct resp_out *out)
{
    size_t all = c->as.resp.multi.counted + bytes;
    if (all > MULTI_BYTES_MAX) {
        resp_fail(out, "a transaction has up to %u bytes before EXEC", MULTI_BYTES_MAX);
        return false;
    }
    if (all > MULTI_LITTLE && c->door->resp.multi_bytes + bytes > MULTI_HALL_BYTES) {
        resp_put_error(out, "OOM", slice_str("too many transactions wait for their EXEC at this node"));
        return false;
    }
    return true;
}

void multi_end(struct conn *c)
{
    struct resp_multi *multi = &c->as.resp.multi;
    buf_fini(&multi->queue);
    buf_fini(&multi->watched);
    multi_count(c);
    *multi = (struct resp_multi){.is_open = false};
}

/* ---- WATCH -------------------------------------------------------------------------------------------- */

/* False: the key is not watched. *id: the one it had, 0 if there was none. */
static bool watch_find(const struct resp_multi *multi, struct slice key, uint64_t *id)
{
    struct reader r = reader_of(buf_slice(&multi->watched));
    bool is_found = false;
    while (r.in.len > 0 && !is_found) {
        *id = reader_u64(&r);
        is_found = slice_eq(reader_blob(&r, KEY_BYTES_MAX), key);
    }
    return is_found;
}

bool resp_watch_ask(struct resp_ask *a, const struct resp_out *out)
{
    struct resp_multi *multi = &a->ask.conn->as.resp.multi;
    struct resp_args args = a->args;
    if (multi->is_open) {
        resp_fail(out, "WATCH inside MULTI is not allowed");
        return false;
    }
    if (!multi_has_room(a->ask.conn, a->ask.copy.len, out)) {
        return false;
    }
    txn_put_counts(&a->ask.body, &(struct txn_counts){.then_ops = args.n});
    while (args.n > 0) {
        txn_put_op(&a->ask.body, &(struct txn_op){.kind = TXN_GET, .key = resp_next(&args)});
    }
    a->ask.weight = a->ask.body.len;
    a->ask.call.request =
        (struct request){.op = OP_MGET, .value = buf_slice(&a->ask.body), .keys_only = true};
    multi->is_watching = true;
    return true;
}

/* The first WATCH of a key counts. */
static dkv_err watch_add(struct resp_multi *multi, struct slice key, struct txn_results *results)
{
    struct txn_result now = {.id = 0};
    uint64_t id = 0;
    dkv_err err = txn_next_result(results, &now);
    if (err != DKV_OK || (now.err != DKV_OK && now.err != DKV_NOT_FOUND)) {
        return err != DKV_OK ? err : now.err;
    }
    if (watch_find(multi, key, &id)) {
        return DKV_OK;
    }
    if (multi->watches == TXN_COMPARES_MAX) {
        return DKV_TOO_LARGE;
    }
    multi->watches++;
    buf_put_u64(&multi->watched, now.id);
    buf_put_blob(&multi->watched, key);
    return buf_ok(&multi->watched) ? DKV_OK : DKV_NO_MEMORY;
}

/* All of its keys, or none. */
enum told resp_watch_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    struct resp_multi *multi = &a->ask.conn->as.resp.multi;
    struct resp_args args = a->args;
    struct txn_results results = {.n = 0};
    size_t len = multi->watched.len;
    uint32_t watches = multi->watches;
    dkv_err err = reply->err == DKV_OK ? txn_results_init(&results, reply->value) : reply->err;
    while (err == DKV_OK && args.n > 0) {
        err = watch_add(multi, resp_next(&args), &results);
    }
    multi->is_watching = false;
    if (err == DKV_OK) {
        resp_ok(out);
    } else {
        multi->watches = watches;
        buf_truncate(&multi->watched, len);
    }
    multi_count(a->ask.conn);
    if (err == DKV_TOO_LARGE) {
        resp_fail(out, "up to %u keys can be watched", TXN_COMPARES_MAX);
    } else if (err != DKV_OK) {
        resp_put_refusal(out, OP_MGET, &(struct reply){.err = err, .detail = reply->detail});
    }
    return TOLD;
}

void resp_unwatch(struct resp_call *call)
{
    multi_end(call->conn); /* it cannot be queued: there is no MULTI */
    resp_ok(&call->out);
}

static void multi_look_at(struct resp_multi *multi, struct slice key, uint64_t id)
{
    uint64_t before = 0;
    multi->has_changed = multi->has_changed || (watch_find(multi, key, &before) && before != id);
}

/* A key that was missing may be seen, and be gone again at EXEC: no comparison would tell. */
void multi_look(struct resp_multi *multi, const struct request *q, const struct reply *reply)
{
    struct txn_results results;
    struct txn_result result;
    if (multi->watches == 0 || (reply->err != DKV_OK && reply->err != DKV_CONDITION)) {
        return;
    }
    if (q->key.len > 0 && reply->id != 0) {
        multi_look_at(multi, q->key, reply->id);
    } else if (part_has_body(q) && txn_results_init(&results, reply->value) == DKV_OK) {
        struct txn_reader r; /* no comparisons: an EXEC that has some is over before the next WATCH */
        txn_reader_init(&r, q->value);
        while (txn_next_result(&results, &result) == DKV_OK) {
            struct slice key = txn_next_op(&r).key;
            if (result.id != 0) {
                multi_look_at(multi, key, result.id);
            }
        }
    }
}

/* ---- MULTI -------------------------------------------------------------------------------------------- */

void resp_multi(struct resp_call *call)
{
    struct resp_multi *multi = &call->conn->as.resp.multi;
    if (multi->is_open) {
        resp_fail(&call->out, "MULTI calls can not be nested");
        return;
    }
    multi->is_open = true;
    multi->is_refused = false;
    resp_ok(&call->out);
}

void resp_discard(struct resp_call *call)
{
    if (!call->conn->as.resp.multi.is_open) {
        resp_fail(&call->out, "DISCARD without MULTI");
        return;
    }
    multi_end(call->conn);
    resp_ok(&call->out);
}

/* A queued command, and what it would ask alone, if it asks. False: it makes no sense, and that was told. Its
 * body is to be freed in any case. */
static bool multi_make(struct resp_ask *one, struct conn *c, struct slice request, const struct resp_out *out)
{
    *one = (struct resp_ask){.ask = {.conn = c, .copy = request}, .version = out->version};
    one->args = resp_args_of(request);
    one->command = resp_find(resp_next(&one->args));
    if (one->command->ask == NULL) {
        return true;
    }
    if (!resp_take_keys(one, out) || !one->command->ask(one, out)) {
        return false;
    }
    if (!buf_ok(&one->ask.body)) {
        resp_put_error(out, "OOM", slice_str("out of memory"));
    }
    return buf_ok(&one->ask.body);
}

/* How many operations of the store a command comes to. False: a transaction cannot have it; that was told. */
static bool multi_take_ops(const struct resp_ask *one, uint32_t *ops, const struct resp_out *out)
{
    const struct resp_multi *multi = &one->ask.conn->as.resp.multi;
    *ops = one->command->ask == NULL ? 0 : part_ops(&one->ask.call.request);
    /* One about several keys may need several requests, of which this is the first. */
    bool is_whole = one->command->keys.last >= 0 || one->args.n == *ops * (uint32_t)one->command->keys.step;
    if (!is_whole || multi->commands == TXN_OPS_MAX || multi->ops + *ops > TXN_OPS_MAX) {
        resp_fail(out, "a transaction has up to %u commands, as many keys, and %u bytes", TXN_OPS_MAX,
                  TXN_BYTES_MAX);
        return false;
    }
    return true;
}

void multi_queue(struct resp_call *call, struct slice request)
{
    struct resp_multi *multi = &call->conn->as.resp.multi;
    struct resp_ask one = {.asked = 0};
    uint32_t ops = 0;
    bool is_fine = (call->command->flags & RESP_NO_MULTI) == 0;
    if (!is_fine) {
        resp_fail(&call->out,
                  "not in a transaction: '%s'. It can get, set, delete, count and expire" MULTI_UNNEEDED,
                  call->command->name);
    }
    is_fine = is_fine && multi_make(&one, call->conn, request, &call->out) &&
              multi_take_ops(&one, &ops, &call->out) && multi_has_room(call->conn, request.len, &call->out);
    buf_fini(&one.ask.body);
    multi->is_refused = multi->is_refused || !is_fine;
    if (multi->is_refused) {
        buf_fini(&multi->queue); /* nobody will need it */
    } else {
        multi->commands++;
        multi->ops += ops;
        buf_put_u32(&multi->queue, ops);
        buf_put_blob(&multi->queue, request);
    }
    multi_count(call->conn);
    if (is_fine) {
        resp_put_word(&call->out, "QUEUED");
    }
}

/* ---- EXEC: telling ------------------------------------------------------------------------------------ */

static void exec_tell_one(struct conn *c, struct reader *queue, struct txn_results *results,
                          const struct resp_out *out)
{
    struct buf scratch = {0};
    struct resp_ask one;
    uint32_t ops = reader_u32(queue);
    if (!multi_make(&one, c, reader_blob(queue, MULTI_BYTES_MAX), out)) { /* that was told */
        struct txn_result passed;
        while (ops > 0 && txn_next_result(results, &passed) == DKV_OK) {
            ops--;
        }
    } else if (one.command->ask == NULL) {
        struct resp_call call = {.conn = c, .command = one.command, .args = one.args, .out = *out};
        one.command->say(&call);
    } else {
        struct reply reply = part_reply(&one.ask.call.request, results, &scratch);
        resp_incr_see(&one.ask.call.request, &reply);
        (void)resp_tell_reply(&one, &reply, out);
    }
    buf_fini(&one.ask.body);
    buf_fini(&scratch);
}

/* results may be NULL if no command asked the store. */
static void exec_tell_each(const struct resp_ask *a, struct slice queue, struct txn_results *results,
                           const struct resp_out *out)
{
    struct reader r = reader_of(queue);
    resp_put_array(out, a->asked);
    while (r.in.len > 0) {
        exec_tell_one(a->ask.conn, &r, results, out);
    }
}

/* Why nothing was done, or that nobody knows. */
static void exec_tell_refusal(const struct reply *reply, const struct resp_out *out)
{
    struct buf why = {0};
    if (reply->err == DKV_BAD_REQUEST) { /* the body is sound: its keys are on several shards */
        buf_put(&why, reply->detail);
        buf_put_text(&why, MULTI_UNNEEDED);
        resp_put_error(out, "CROSSSLOT", buf_slice(&why));
    } else if (reply->err == DKV_TOO_LARGE) {
        buf_put_text(&why, "Transaction discarded: ");
        buf_put(&why, slice_or(reply->detail, err_text(reply->err)));
        resp_put_error(out, EXEC_ABORT, buf_slice(&why));
    } else {
        resp_put_refusal(out, OP_TXN, reply);
    }
    buf_fini(&why);
}

enum told resp_exec_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    struct txn_results results;
    struct slice queue = slice_of(a->ask.body.data + a->number, a->ask.body.len - a->number);
    if (reply->err != DKV_OK) {
        exec_tell_refusal(reply, out);
    } else if (txn_results_init(&results, reply->value) != DKV_OK) {
        resp_put_refusal(out, OP_TXN, &(struct reply){.err = DKV_UNKNOWN});
    } else if (results.then_taken) {
        exec_tell_each(a, queue, &results, out);
    } else {
        resp_put_no_array(out);
    }
    return TOLD;
}

/* ---- EXEC: asking ------------------------------------------------------------------------------------- */

/* False: a command makes no sense any more, and that was told. */
static bool exec_put_txn(struct resp_ask *a, const struct resp_out *out)
{
    const struct resp_multi *multi = &a->ask.conn->as.resp.multi;
    struct buf *body = &a->ask.body;
    struct reader watched = reader_of(buf_slice(&multi->watched));
    struct reader queue = reader_of(buf_slice(&multi->queue));
    bool is_fine = true;
    a->ask.is_brief = true;
    txn_put_counts(body, &(struct txn_counts){.compares = multi->watches, .then_ops = multi->ops});
    while (watched.in.len > 0) {
        struct txn_compare compare = {.condition = CONDITION_ID, .number = reader_u64(&watched)};
        compare.key = reader_blob(&watched, KEY_BYTES_MAX);
        txn_put_compare(body, &compare);
    }
    while (queue.in.len > 0 && is_fine) {
        struct resp_ask one;
        bool asks = reader_u32(&queue) > 0;
        is_fine = multi_make(&one, a->ask.conn, reader_blob(&queue, MULTI_BYTES_MAX), out);
        if (is_fine && asks && part_put(body, &one.ask.call.request)) {
            a->ask.is_brief = false;
        }
        buf_fini(&one.ask.body);
    }
    return is_fine;
}

static bool exec_take_key(void *ctx, struct slice key)
{
    struct resp_ask *a = ctx;
    ensure(a->asked < a->turn.keys);
    a->keys[a->asked++].hash = ring_position(key);
    return true;
}

/* [transaction][queue] in the ask's memory; a->number tells where the second begins. */
static bool exec_make(struct resp_ask *a, const struct resp_out *out)
{
    const struct resp_multi *multi = &a->ask.conn->as.resp.multi;
    struct buf *body = &a->ask.body;
    if (!exec_put_txn(a, out)) {
        return false;
    }
    a->number = body->len;
    buf_put(body, buf_slice(&multi->queue));
    a->ask.weight = body->len;
    if (!buf_ok(body) || !buf_ok(&multi->queue)) {
        resp_put_error(out, "OOM", slice_str("out of memory"));
        return false;
    }
    a->ask.call.request = (struct request){.op = OP_TXN, .value = slice_of(body->data, a->number)};
    if (a->turn.keys > 0) {
        (void)txn_each_key(a->ask.call.request.value, exec_take_key, a);
    }
    a->asked = multi->commands;
    return true;
}

bool resp_exec_ask(struct resp_ask *a, const struct resp_out *out)
{
    struct conn *c = a->ask.conn;
    struct resp_multi *multi = &c->as.resp.multi;
    bool asks = false;
    if (!multi->is_open) {
        resp_fail(out, "EXEC without MULTI");
        return false;
    }
    if (multi->is_refused) {
        resp_put_error(out, EXEC_ABORT, slice_str("Transaction discarded because of previous errors."));
    } else if (multi->has_changed) {
        resp_put_no_array(out);
    } else if (multi->watches + multi->ops > 0) {
        asks = exec_make(a, out);
    } else {
        a->asked = multi->commands;
        exec_tell_each(a, buf_slice(&multi->queue), NULL, out);
    }
    multi_end(c);
    return asks;
}
