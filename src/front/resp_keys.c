/* resp_keys.c - commands about keys without their values: their time to live, their type, how many there are.
 */
#include "front/resp_internal.h"
#include "proto/txn.h"

/* ---- looking ------------------------------------------------------------------------------------------ */

bool resp_key_ask(struct resp_ask *a, const struct resp_out *out)
{
    (void)out;
    a->ask.call.request = (struct request){.op = OP_GET, .key = resp_next(&a->args), .keys_only = true};
    return true;
}

enum told resp_type_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    (void)a;
    resp_put_word(out, reply->err == DKV_OK ? "string" : "none");
    return TOLD;
}

/* In seconds, or in milliseconds for PTTL. */
enum told resp_ttl_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    bool is_fine = text_is(slice_str(a->command->name), "pttl");
    uint64_t left = is_fine ? reply->ttl_ms : (reply->ttl_ms + 500) / 1000;
    resp_put_number(out, reply->err != DKV_OK ? -2 : reply->ttl_ms == 0 ? -1 : (int64_t)left);
    return TOLD;
}

/* ---- times to live ------------------------------------------------------------------------------------ */

bool resp_ttl(const struct resp_ask *a, int64_t number, unsigned unit, int64_t *ttl_ms)
{
    uint64_t (*unix_ms)(void) = a->ask.conn->door->resp.unix_ms;
    if ((unit & RESP_SECONDS) != 0 && __builtin_mul_overflow(number, 1000, &number)) {
        return false;
    }
    if ((unit & RESP_MOMENT) != 0 && unix_ms == NULL) {
        return false;
    }
    if ((unit & RESP_MOMENT) != 0 && number > 0) { /* before 1970 is past as it is */
        number -= (int64_t)unix_ms();
    }
    *ttl_ms = number;
    return number <= (int64_t)TTL_MS_MAX;
}

static unsigned expire_unit(const char *name)
{
    unsigned unit = name[0] == 'p' ? 0 : RESP_SECONDS;
    return unit | (strstr(name, "at") != NULL ? RESP_MOMENT : 0);
}

static void expire_fail_option(struct slice option, const struct resp_out *out)
{
    struct buf word = {0};
    text_escape(option, RESP_SHOWN, &word);
    resp_fail(out, "Unsupported option %s", buf_text(&word));
    buf_fini(&word);
}

/* A touch that depends on the time to live there is: a transaction of one operation. */
static bool touch_ask(struct resp_ask *a, const struct txn_op *op, const struct resp_out *out)
{
    struct buf *body = &a->ask.body;
    txn_put_counts(body, &(struct txn_counts){.then_ops = 1});
    txn_put_op(body, op);
    a->ask.weight = body->len;
    a->ask.is_brief = true;
    a->ask.call.request = (struct request){.op = OP_TXN, .value = buf_slice(body)};
    if (!buf_ok(body)) {
        resp_put_error(out, "OOM", slice_str("out of memory"));
    }
    return buf_ok(body);
}

/* NX XX GT LT: what has to hold, of those that may stand together. */
static bool expire_take_options(struct resp_args *args, enum txn_when *when, const struct resp_out *out)
{
    enum { NX = 1, XX = 2, GT = 4, LT = 8 };
    static const char *const words[] = {"nx", "xx", "gt", "lt"};
    static const enum txn_when whens[16] = {
        [NX] = TXN_IF_LASTING,     [XX] = TXN_IF_TIMED,   [GT] = TXN_IF_LONGER,
        [GT | XX] = TXN_IF_LONGER, [LT] = TXN_IF_SHORTER, [LT | XX] = TXN_IF_TIMED_LESS};
    unsigned given = 0;
    while (args->n > 0) {
        struct slice word = resp_next(args);
        unsigned i = 0;
        while (i < 4 && !text_is(word, words[i])) {
            i++;
        }
        if (i == 4) {
            expire_fail_option(word, out);
            return false;
        }
        given |= 1u << i;
    }
    *when = whens[given];
    if (given != 0 && *when == TXN_ALWAYS) {
        resp_fail(out, "%s options at the same time are not compatible",
                  (given & NX) != 0 ? "NX and XX, GT or LT" : "GT and LT");
    }
    return given == 0 || *when != TXN_ALWAYS;
}

/* One that is over is a delete. */
bool resp_expire_ask(struct resp_ask *a, const struct resp_out *out)
{
    int64_t number = 0;
    int64_t ttl_ms = 0;
    struct txn_op op = {.key = resp_next(&a->args)};
    struct resp_args options = a->args;
    (void)resp_next(&options);
    if (!expire_take_options(&options, &op.when, out) || !resp_take_number(&a->args, &number, out)) {
        return false;
    }
    if (!resp_ttl(a, number, expire_unit(a->command->name), &ttl_ms)) {
        resp_fail(out, "invalid expire time in '%s' command", a->command->name);
        return false;
    }
    op.kind = ttl_ms > 0 ? TXN_TOUCH : TXN_DELETE;
    op.ttl_ms = ttl_ms > 0 ? (uint64_t)ttl_ms : TTL_NONE;
    if (op.when != TXN_ALWAYS) {
        return touch_ask(a, &op, out);
    }
    a->ask.call.request =
        (struct request){.op = ttl_ms > 0 ? OP_TOUCH : OP_DELETE, .key = op.key, .ttl_ms = op.ttl_ms};
    return true;
}

bool resp_persist_ask(struct resp_ask *a, const struct resp_out *out)
{
    return touch_ask(a, &(struct txn_op){.kind = TXN_TOUCH, .when = TXN_IF_TIMED, .key = resp_next(&a->args)},
                     out);
}

/* 1: it was done; 0: there is no such key, or it is not as it has to be. */
enum told resp_done_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    struct txn_results results;
    struct txn_result result = {.err = reply->err};
    if (a->ask.call.request.op == OP_TXN && (txn_results_init(&results, reply->value) != DKV_OK ||
                                             txn_next_result(&results, &result) != DKV_OK)) {
        resp_put_refusal(out, OP_TXN, &(struct reply){.err = DKV_UNKNOWN});
        return TOLD;
    }
    resp_put_number(out, result.err == DKV_OK);
    return TOLD;
}

/* ---- how many there are ------------------------------------------------------------------------------- */

bool resp_dbsize_ask(struct resp_ask *a, const struct resp_out *out)
{
    (void)out;
    a->ask.call.request = (struct request){.op = OP_STATUS};
    a->ask.call.wants_leaders = true;
    return true;
}

/* The sum of what the leaders say. False: that of a shard was not heard, and *shard is its number. */
static bool dbsize_add(const struct pack_value *shards, uint64_t *sum, uint64_t *shard)
{
    uint32_t n = 0;
    bool is_whole = pack_get_array(shards, &n);
    for (uint32_t i = 0; i < n && is_whole; i++) {
        const struct pack_value *row = pack_at(shards, i);
        uint64_t keys = 0;
        uint64_t leads = 0; /* a follower may not have heard of the last commits */
        is_whole = pack_get_u64(pack_find(row, "id"), shard) &&
                   pack_get_u64(pack_find(row, "leads"), &leads) && leads == 1 &&
                   pack_get_u64(pack_find(row, "keys"), &keys);
        *sum += keys;
    }
    return is_whole;
}

enum told resp_dbsize_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    const struct pack_value *v = NULL;
    uint64_t sum = 0;
    uint64_t shard = 0;
    dkv_err err = pack_parse(a->ask.conn->door->doc, reply->value, &v);
    if (err == DKV_OK && dbsize_add(pack_find(v, "shards"), &sum, &shard)) {
        resp_put_number(out, (int64_t)sum);
        return TOLD;
    }
    struct buf why = {0};
    buf_printf(&why, "shard %u has no leader that answers: its keys cannot be counted", (unsigned)shard);
    resp_put_error(out, "CLUSTERDOWN", buf_slice(&why));
    buf_fini(&why);
    return TOLD;
}
