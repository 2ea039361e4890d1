/* dkv_ask.c - the operations of libdkv: options and lists of a caller, made into requests.
 *
 * Refused here is what a request cannot say, or would pass over; whether the rest makes sense, the nodes
 * know. */
#include "client/dkv_internal.h"

#include "proto/txn.h"

/* Which options of a write an operation has. */
#define ASK_IFS      BIT(0)
#define ASK_PREVIOUS BIT(1)
#define ASK_TTL      BIT(2)
#define ASK_FENCE    BIT(3)
#define ASK_QUEUE    BIT(4)

static const struct refusal none;
static const struct refusal newer = {
    DKV_BAD_REQUEST, "reserved is not zero: the struct is not initialized, or of a newer version of libdkv"};
static const struct refusal useless = {DKV_BAD_REQUEST, "an option makes no sense for this operation"};
static const struct refusal long_ttl = {DKV_BAD_REQUEST, "a time to live is at most a hundred years"};
static const struct refusal long_timeout = {DKV_BAD_REQUEST, "a timeout is at most ten minutes"};
static const struct refusal too_many = {DKV_TOO_LARGE, "there are more keys than one request takes"};
static const struct refusal too_long = {DKV_TOO_LARGE, CLIENT_TOO_LARGE};

static struct slice ask_slice(struct dkv_bytes b)
{
    return slice_of(b.data, b.data == NULL ? 0 : b.len);
}

static bool ask_fits(struct dkv_bytes key, struct dkv_bytes value)
{
    return key.len <= KEY_BYTES_MAX && value.len <= VALUE_BYTES_MAX;
}

bool ask_is_zero(const uint64_t *words, size_t n)
{
    uint64_t all = 0;
    for (size_t i = 0; i < n; i++) {
        all |= words[i];
    }
    return all == 0;
}

/* ---- options ------------------------------------------------------------------------------------------ */

static struct refusal ask_read(const struct dkv *db, const struct dkv_read *how, struct request *req)
{
    if (how == NULL) {
        return none;
    }
    req->consistency = (enum consistency)how->consistency;
    req->max_stale_ms = how->max_stale_ms;
    req->timeout_ms = how->timeout_ms;
    if (!ASK_IS_USUAL(how)) {
        return newer;
    }
    if ((unsigned)how->consistency > DKV_SESSION) {
        return (struct refusal){DKV_BAD_REQUEST, "there is no such consistency"};
    }
    if (how->consistency == DKV_SESSION && !db->has_session) {
        return (struct refusal){DKV_BAD_REQUEST, "the client was opened without a session"};
    }
    if (how->max_stale_ms > 0 && how->consistency != DKV_STALE) {
        return (struct refusal){DKV_BAD_REQUEST, "max_stale_ms goes with DKV_STALE"};
    }
    return how->timeout_ms > TIMEOUT_MS_MAX ? long_timeout : none;
}

static unsigned ask_conditions(const struct dkv_write *how)
{
    return (how->if_absent ? 1u : 0) + (how->if_present ? 1u : 0) + (how->if_id != 0 ? 1u : 0) +
           (how->if_version != 0 ? 1u : 0);
}

static unsigned ask_given(const struct dkv_write *how)
{
    return (ask_conditions(how) > 0 ? ASK_IFS : 0) | (how->want_previous ? ASK_PREVIOUS : 0) |
           (how->ttl_ms != 0 || how->keep_ttl ? ASK_TTL : 0) |
           (how->fence.len > 0 || how->fence_token != 0 ? ASK_FENCE : 0) | (how->queue ? ASK_QUEUE : 0);
}

static struct refusal ask_check_write(const struct dkv_write *how, unsigned has)
{
    if (!ASK_IS_USUAL(how)) {
        return newer;
    }
    if ((ask_given(how) & ~has) != 0) {
        return useless;
    }
    if (ask_conditions(how) > 1) {
        return (struct refusal){DKV_BAD_REQUEST, "there can be one condition"};
    }
    if (how->keep_ttl && how->ttl_ms != 0) {
        return (struct refusal){DKV_BAD_REQUEST, "keep_ttl and ttl_ms exclude each other"};
    }
    return how->ttl_ms > TTL_MS_MAX ? long_ttl : how->timeout_ms > TIMEOUT_MS_MAX ? long_timeout : none;
}

static struct refusal ask_write(const struct dkv_write *how, unsigned has, struct request *req)
{
    if (how == NULL) {
        return none;
    }
    req->condition = how->if_absent         ? CONDITION_ABSENT
                     : how->if_present      ? CONDITION_PRESENT
                     : how->if_id != 0      ? CONDITION_ID
                     : how->if_version != 0 ? CONDITION_VERSION
                                            : CONDITION_NONE;
    req->condition_number = how->if_id != 0 ? how->if_id : how->if_version;
    req->timeout_ms = how->timeout_ms;
    req->want_previous = how->want_previous;
    req->ttl_ms = how->keep_ttl ? TTL_KEEP : how->ttl_ms;
    req->fence = ask_slice(how->fence);
    req->number = how->fence_token;
    req->queue = how->queue;
    return ask_check_write(how, has);
}

/* ---- one key ------------------------------------------------------------------------------------------ */

struct dkv_call *dkv_get(struct dkv *db, struct dkv_bytes key, const struct dkv_read *how)
{
    struct request req = {.op = OP_GET, .key = ask_slice(key)};
    struct refusal wrong = ask_read(db, how, &req);
    return call_new(db, &req, wrong);
}

struct dkv_call *dkv_exists(struct dkv *db, struct dkv_bytes key, const struct dkv_read *how)
{
    struct request req = {.op = OP_GET, .key = ask_slice(key), .keys_only = true};
    struct refusal wrong = ask_read(db, how, &req);
    return call_new(db, &req, wrong);
}

struct dkv_call *dkv_put(struct dkv *db, struct dkv_bytes key, struct dkv_bytes value,
                         const struct dkv_write *how)
{
    struct request req = {.op = OP_PUT, .key = ask_slice(key), .value = ask_slice(value)};
    struct refusal wrong = ask_write(how, ASK_IFS | ASK_PREVIOUS | ASK_TTL | ASK_FENCE, &req);
    return call_new(db, &req, wrong);
}

struct dkv_call *dkv_cas(struct dkv *db, struct dkv_bytes key, uint64_t id, struct dkv_bytes value,
                         const struct dkv_write *how)
{
    struct request req = {.op = OP_PUT, .key = ask_slice(key), .value = ask_slice(value)};
    struct refusal wrong = ask_write(how, ASK_PREVIOUS | ASK_TTL | ASK_FENCE, &req);
    req.condition = id == 0 ? CONDITION_ABSENT : CONDITION_ID;
    req.condition_number = id;
    return call_new(db, &req, wrong);
}

struct dkv_call *dkv_delete(struct dkv *db, struct dkv_bytes key, const struct dkv_write *how)
{
    struct request req = {.op = OP_DELETE, .key = ask_slice(key)};
    struct refusal wrong = ask_write(how, ASK_IFS | ASK_PREVIOUS | ASK_FENCE, &req);
    return call_new(db, &req, wrong);
}

struct dkv_call *dkv_incr(struct dkv *db, struct dkv_bytes key, int64_t delta, const struct dkv_write *how)
{
    struct request req = {.op = OP_INCR, .key = ask_slice(key), .delta = delta};
    struct refusal wrong = ask_write(how, ASK_FENCE, &req);
    return call_new(db, &req, wrong);
}

struct dkv_call *dkv_touch(struct dkv *db, struct dkv_bytes key, uint64_t ttl_ms, const struct dkv_write *how)
{
    struct request req = {.op = OP_TOUCH, .key = ask_slice(key)};
    struct refusal wrong = ask_write(how, ASK_FENCE, &req);
    req.ttl_ms = ttl_ms;
    return call_new(db, &req, ttl_ms > TTL_MS_MAX ? long_ttl : wrong);
}

struct dkv_call *dkv_lock(struct dkv *db, struct dkv_bytes name, uint64_t ttl_ms, uint64_t token,
                          const struct dkv_write *how)
{
    struct request req = {.op = OP_LOCK, .key = ask_slice(name)};
    struct refusal wrong = ask_write(how, ASK_QUEUE, &req);
    req.ttl_ms = ttl_ms;
    req.number = token;
    if (ttl_ms < 1 || ttl_ms > LOCK_TTL_MS_MAX) {
        wrong = (struct refusal){DKV_BAD_REQUEST, "a lease is 1 ms to an hour"};
    }
    return call_new(db, &req, wrong);
}

struct dkv_call *dkv_unlock(struct dkv *db, struct dkv_bytes name, uint64_t token,
                            const struct dkv_write *how)
{
    struct request req = {.op = OP_UNLOCK, .key = ask_slice(name)};
    struct refusal wrong = ask_write(how, 0, &req);
    req.number = token;
    return call_new(db, &req, wrong);
}

/* ---- several keys ------------------------------------------------------------------------------------- */

/* Takes the body. */
static struct dkv_call *ask_many(struct dkv *db, struct request *req, struct buf *body, struct refusal wrong)
{
    if (wrong.err == DKV_OK && !buf_ok(body)) {
        wrong = (struct refusal){DKV_NO_MEMORY, NULL};
    }
    req->value = buf_slice(body);
    struct dkv_call *call = call_new(db, req, wrong);
    buf_fini(body);
    return call;
}

struct dkv_call *dkv_mget(struct dkv *db, const struct dkv_bytes *keys, size_t n, const struct dkv_read *how)
{
    struct request req = {.op = OP_MGET};
    struct buf body = {0};
    struct refusal wrong = ask_read(db, how, &req);
    wrong = n > MGET_KEYS_MAX ? too_many : wrong;
    txn_put_counts(&body, &(struct txn_counts){.then_ops = (uint32_t)n});
    for (size_t i = 0; i < n && wrong.err == DKV_OK; i++) {
        if (ask_fits(keys[i], (struct dkv_bytes){0})) {
            txn_put_op(&body, &(struct txn_op){.kind = TXN_GET, .key = ask_slice(keys[i])});
        } else {
            wrong = too_long;
        }
    }
    return ask_many(db, &req, &body, wrong);
}

static struct refusal ask_check_op(const struct dkv_op *o)
{
    if (!ASK_IS_USUAL(o)) {
        return newer;
    }
    if (o->verb < DKV_GET || o->verb > DKV_TOUCH) {
        return (struct refusal){DKV_BAD_REQUEST, "an operation has no verb"};
    }
    if ((o->verb != DKV_PUT && o->value.len > 0) || (o->verb != DKV_INCR && o->delta != 0) ||
        (o->verb != DKV_PUT && o->verb != DKV_TOUCH && o->ttl_ms != 0)) {
        return useless;
    }
    return !ask_fits(o->key, o->value) ? too_long : o->ttl_ms > TTL_MS_MAX ? long_ttl : none;
}

static struct refusal ask_put_ops(struct buf *body, const struct dkv_op *ops, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct refusal wrong = ask_check_op(&ops[i]);
        if (wrong.err != DKV_OK) {
            return wrong;
        }
        txn_put_op(body, &(struct txn_op){.kind = (enum txn_op_kind)ops[i].verb,
                                          .key = ask_slice(ops[i].key),
                                          .value = ask_slice(ops[i].value),
                                          .ttl_ms = ops[i].ttl_ms,
                                          .delta = ops[i].delta});
    }
    return none;
}

struct dkv_call *dkv_mput(struct dkv *db, const struct dkv_op *puts, size_t n, const struct dkv_write *how)
{
    struct request req = {.op = OP_MPUT};
    struct buf body = {0};
    struct refusal wrong = ask_write(how, 0, &req);
    wrong = n > TXN_OPS_MAX ? too_many : wrong;
    for (size_t i = 0; i < n && wrong.err == DKV_OK; i++) {
        wrong = puts[i].verb == DKV_PUT ? none : useless;
    }
    if (wrong.err == DKV_OK) {
        txn_put_counts(&body, &(struct txn_counts){.then_ops = (uint32_t)n});
        wrong = ask_put_ops(&body, puts, n);
    }
    return ask_many(db, &req, &body, wrong);
}

static struct refusal ask_put_compares(struct buf *body, const struct dkv_compare *compares, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const struct dkv_compare *c = &compares[i];
        bool by_value = c->what == DKV_IF_VALUE;
        if (!ASK_IS_USUAL(c)) {
            return newer;
        }
        if (c->what < DKV_IF_ABSENT || c->what > DKV_IF_VALUE) {
            return (struct refusal){DKV_BAD_REQUEST, "a comparison does not say what is compared"};
        }
        if ((!by_value && c->value.len > 0) ||
            (c->what != DKV_IF_ID && c->what != DKV_IF_VERSION && c->number != 0)) {
            return useless;
        }
        if (!ask_fits(c->key, c->value)) {
            return too_long;
        }
        txn_put_compare(
            body, &(struct txn_compare){.key = ask_slice(c->key),
                                        .by_value = by_value,
                                        .condition = by_value ? CONDITION_NONE : (enum condition)c->what,
                                        .number = c->number,
                                        .value = ask_slice(c->value)});
    }
    return none;
}

struct dkv_call *dkv_txn(struct dkv *db, const struct dkv_transaction *txn, const struct dkv_write *how)
{
    struct request req = {.op = OP_TXN};
    struct buf body = {0};
    struct refusal wrong = ask_write(how, 0, &req);
    if (txn->compare_count > TXN_COMPARES_MAX || txn->then_count > TXN_OPS_MAX ||
        txn->else_count > TXN_OPS_MAX) {
        wrong = too_many;
    }
    if (wrong.err == DKV_OK) {
        txn_put_counts(&body, &(struct txn_counts){.compares = (uint32_t)txn->compare_count,
                                                   .then_ops = (uint32_t)txn->then_count,
                                                   .else_ops = (uint32_t)txn->else_count});
        wrong = ASK_IS_USUAL(txn) ? ask_put_compares(&body, txn->compares, txn->compare_count) : newer;
    }
    wrong = wrong.err == DKV_OK ? ask_put_ops(&body, txn->then_ops, txn->then_count) : wrong;
    wrong = wrong.err == DKV_OK ? ask_put_ops(&body, txn->else_ops, txn->else_count) : wrong;
    return ask_many(db, &req, &body, wrong);
}

/* ---- scans and watches -------------------------------------------------------------------------------- */

struct dkv_call *dkv_scan(struct dkv *db, const struct dkv_range *range, const struct dkv_read *how)
{
    static const struct dkv_range all;
    const struct dkv_range *r = range == NULL ? &all : range;
    struct request req = {.op = OP_SCAN,
                          .key = ask_slice(r->prefix),
                          .from = ask_slice(r->reverse ? r->to : r->from),
                          .to = ask_slice(r->reverse ? r->from : r->to),
                          .limit = r->limit,
                          .reverse = r->reverse,
                          .keys_only = r->keys_only};
    struct refusal wrong = ask_read(db, how, &req);
    return call_new(db, &req, ASK_IS_USUAL(r) ? wrong : newer);
}

struct dkv_call *dkv_watch(struct dkv *db, struct dkv_bytes key, const struct dkv_events *which)
{
    static const struct dkv_events usual;
    const struct dkv_events *w = which == NULL ? &usual : which;
    struct request req = {.op = OP_WATCH,
                          .key = ask_slice(key),
                          .by_prefix = w->by_prefix,
                          .limit = w->limit,
                          .token = ask_slice(w->since)};
    return call_new(db, &req, ASK_IS_USUAL(w) ? none : newer);
}
