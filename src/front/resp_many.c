/* resp_many.c - commands about several keys: MGET EXISTS MSET and DEL with its other names.
 *
 * The keys go out in requests as large as the store takes them, one after the other; one key alone is a
 * request of its own kind. What each request says of the keys of one shard is of one moment, or one log
 * entry. Values may be more than one request brings, or than a connection may hold: then the answer leaves
 * piece by piece, once it is its turn. */
#include "front/resp_internal.h"

#include "front/admit.h"
#include "front/gather.h"
#include "proto/txn.h"
#include "proto/value.h"

struct resp_many {
    const char *name;
    enum op one; /* for one key */
    enum op all; /* for several */
    enum txn_op_kind kind;
    unsigned step; /* arguments of a key */
    uint32_t most; /* keys of a request */
    bool keys_only;
};

static const struct resp_many many_kinds[] = {
    {"mget", OP_GET, OP_MGET, TXN_GET, 1, MGET_KEYS_MAX, false},
    {"exists", OP_GET, OP_MGET, TXN_GET, 1, MGET_KEYS_MAX, true},
    {"mset", OP_PUT, OP_MPUT, TXN_PUT, 2, TXN_OPS_MAX, false},
    {"del", OP_DELETE, OP_MPUT, TXN_DELETE, 1, TXN_OPS_MAX, false}, /* and whatever else it is called */
};

/* ---- asking ------------------------------------------------------------------------------------------- */

static struct txn_op many_take(const struct resp_many *many, struct resp_args *args)
{
    struct txn_op op = {.kind = many->kind, .key = resp_next(args)};
    if (many->step > 1) {
        op.value = resp_next(args);
    }
    return op;
}

/* So many keys go into the next request. */
static uint32_t many_fit(const struct resp_ask *a)
{
    struct resp_args args = a->args;
    uint32_t n = 0;
    size_t bytes = TXN_BODY_OVERHEAD;
    while (args.n > 0 && n < a->most) {
        struct txn_op op = many_take(a->many, &args);
        bytes += TXN_OP_OVERHEAD + op.key.len + op.value.len;
        if (n > 0 && bytes > TXN_BYTES_MAX) {
            break;
        }
        n++;
    }
    return n;
}

static void many_next(struct resp_ask *a)
{
    const struct resp_many *many = a->many;
    struct resp_args args = a->args;
    struct buf *body = &a->ask.body;
    a->asked = many_fit(a);
    if (a->asked == 1) {
        struct txn_op op = many_take(many, &args);
        a->ask.call.request = (struct request){.op = many->one,
                                               .key = op.key,
                                               .value = op.value,
                                               .keys_only = many->keys_only,
                                               .consistency = a->consistency};
        return;
    }
    buf_reset(body);
    txn_put_counts(body, &(struct txn_counts){.then_ops = a->asked});
    for (uint32_t i = 0; i < a->asked; i++) {
        struct txn_op op = many_take(many, &args);
        txn_put_op(body, &op);
    }
    a->ask.call.request = (struct request){.op = many->all,
                                           .value = buf_slice(body),
                                           .keys_only = many->keys_only,
                                           .consistency = a->consistency};
}

/* A pair that is too large is refused before the first request, or those before it would be stored. */
static bool many_admit(const struct resp_ask *a, const struct resp_out *out)
{
    struct resp_args args = a->args;
    struct buf why = {0};
    bool fits = true;
    while (fits && a->many->kind == TXN_PUT && args.n > 0) {
        struct txn_op op = many_take(a->many, &args);
        fits = admit_fits(a->ask.conn->door->router, op.key, op.value, &why);
    }
    if (!fits) {
        resp_put_refusal(out, OP_MPUT, &(struct reply){.err = DKV_TOO_LARGE, .detail = buf_slice(&why)});
    }
    buf_fini(&why);
    return fits;
}

bool resp_many_ask(struct resp_ask *a, const struct resp_out *out)
{
    a->many = many_kinds;
    while (!text_is(slice_str(a->command->name), a->many->name) && a->many->kind != TXN_DELETE) {
        a->many++;
    }
    if (a->args.n % a->many->step != 0) {
        resp_fail(out, "wrong number of arguments for '%s' command", a->command->name);
        return false;
    }
    if (!many_admit(a, out)) {
        return false;
    }
    a->most = a->many->most;
    a->ask.weight = a->ask.copy.len; /* of the bodies */
    many_next(a);
    if (a->ask.call.request.op == OP_MPUT) { /* of MGETs a connection has few, for their answers' sake */
        a->ask.parts = GATHER_PARTS - 1;
    }
    return true;
}

/* ---- telling ------------------------------------------------------------------------------------------ */

/* What became of the keys asked, one after the other. */
struct many_heard {
    struct txn_result all; /* of one key, or of a request that was refused as a whole */
    struct txn_results each;
    bool has_each;
};

static struct many_heard many_hear(const struct resp_ask *a, const struct reply *reply)
{
    struct many_heard heard = {.all = {.err = reply->err, .value = reply->value}};
    if (a->asked > 1 && reply->err == DKV_OK) {
        heard.has_each = txn_results_init(&heard.each, reply->value) == DKV_OK;
        heard.all.err = DKV_MALFORMED;
    }
    return heard;
}

static struct txn_result many_next_result(struct many_heard *heard)
{
    struct txn_result result = heard->all;
    return heard->has_each && txn_next_result(&heard->each, &result) != DKV_OK ? heard->all : result;
}

/* The next request, unless that was the last one. */
static enum told many_go_on(struct resp_ask *a, uint32_t keys)
{
    for (uint32_t i = 0; i < keys; i++) {
        (void)many_take(a->many, &a->args);
    }
    if (a->args.n == 0) {
        return TOLD;
    }
    many_next(a);
    return TOLD_ASK;
}

/* As much as there is of the keys asked; returns how many. *err: what ended it, unless it is only for want of
 * room. A command that a busy node refuses is not cut for that, or the keys of a shard would be of several
 * moments; one that is cut already goes on with fewer keys. */
static uint32_t many_put_values(struct resp_ask *a, struct many_heard *heard, const struct resp_out *out,
                                dkv_err *err)
{
    for (uint32_t i = 0; i < a->asked; i++) {
        struct txn_result result = many_next_result(heard);
        if (result.err == DKV_OK) {
            resp_put_bytes(out, value_unmarked(result.value));
        } else if (result.err == DKV_NOT_FOUND) {
            resp_put_nothing(out);
        } else if (result.err == DKV_LIMIT && a->asked > 1 && (heard->has_each || a->has_begun)) {
            return i;
        } else if (a->has_begun) {
            resp_put_refusal(out, OP_MGET,
                             &(struct reply){.err = result.err}); /* in the place of the value */
        } else {
            *err = result.err;
            return i;
        }
    }
    return a->asked;
}

/* As many as had room, and twice as many when all had (slow start: Jacobson 1988): so the keys that are asked
 * in vain are at most in proportion to those that are answered. */
static uint32_t many_next_most(const struct resp_ask *a, uint32_t answered)
{
    if (answered < a->asked) {
        return answered > 0 ? answered : 1;
    }
    return 2 * a->most < a->many->most ? 2 * a->most : a->many->most;
}

static enum told many_tell_values(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    struct many_heard heard = many_hear(a, reply);
    size_t begin = out->to->len;
    dkv_err err = DKV_OK;
    if (!a->has_begun) {
        resp_put_array(out, a->args.n);
    }
    uint32_t n = many_put_values(a, &heard, out, &err);
    if (err != DKV_OK) {
        buf_truncate(out->to, begin);
        resp_put_refusal(out, OP_MGET, &(struct reply){.err = err, .detail = reply->detail});
        return TOLD;
    }
    if (n < a->args.n && !ask_is_next(&a->ask)) {
        buf_truncate(out->to, begin);
        return TOLD_ALONE;
    }
    a->has_begun = true;
    a->most = many_next_most(a, n);
    return many_go_on(a, n);
}

/* Some of the keys were changed, others not, or nobody knows. */
static void many_put_partial(const struct resp_ask *a, dkv_err err, struct slice detail,
                             const struct resp_out *out)
{
    struct buf why = {0};
    buf_put_text(&why, "some of the keys were changed, others not: ");
    buf_put(&why, slice_or(detail, err_text(err)));
    if (err != DKV_UNKNOWN) { /* every other code would say that nothing was done */
        resp_put_error(out, "TRYAGAIN", buf_slice(&why));
    } else {
        resp_put_refusal(out, a->many->all, &(struct reply){.err = err, .detail = buf_slice(&why)});
    }
    buf_fini(&why);
}

static enum told many_tell_count(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    struct many_heard heard = many_hear(a, reply);
    dkv_err err = DKV_OK;
    for (uint32_t i = 0; i < a->asked; i++) {
        dkv_err one = many_next_result(&heard).err;
        a->number += one == DKV_OK;
        a->has_begun = a->has_begun || one == DKV_OK;
        if (one != DKV_OK && one != DKV_NOT_FOUND && err != DKV_UNKNOWN) {
            err = one;
        }
    }
    if (err != DKV_OK && a->has_begun && op_is_write(a->many->all)) {
        many_put_partial(a, err, reply->detail, out);
        return TOLD;
    }
    if (err != DKV_OK) {
        resp_put_refusal(out, a->many->all, &(struct reply){.err = err, .detail = reply->detail});
        return TOLD;
    }
    return many_go_on(a, a->asked);
}

/* A person who deletes one key is answered with a word, too. */
static void many_put_count(const struct resp_ask *a, const struct resp_out *out)
{
    bool is_one = out->version == RESP_LINES && resp_args_of(a->ask.copy).n == 2;
    if (a->many->kind == TXN_PUT || (a->many->kind == TXN_DELETE && is_one && a->number == 1)) {
        resp_ok(out);
    } else if (a->many->kind == TXN_DELETE && is_one) {
        resp_put_nothing(out);
    } else {
        resp_put_number(out, (int64_t)a->number);
    }
}

enum told resp_many_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    if (a->many->kind == TXN_GET && !a->many->keys_only) {
        return many_tell_values(a, reply, out);
    }
    size_t begin = out->to->len;
    enum told told = many_tell_count(a, reply, out);
    if (told == TOLD && out->to->len == begin) {
        many_put_count(a, out);
    }
    return told;
}
