/* native.c - requests and replies as MessagePack-RPC (PROTOCOL.md, "client"): their tables of fields, and
 * what stands around them. */
#include "proto/native.h"

#include "base/text.h"
#include "proto/native_field.h"
#include "proto/token.h"

#define NATIVE_REQUEST  0u
#define NATIVE_RESPONSE 1u
#define NATIVE_PARTS    4u /* of either message */

#define NATIVE_CODE_MAX 255u /* of an error; the numbers of dkv_err stay below */

#define NATIVE_NAME_SHOWN 64 /* bytes of an unknown method that a message repeats */

#define NATIVE_ONE_KEY (BIT(OP_PUT) | BIT(OP_DELETE) | BIT(OP_INCR) | BIT(OP_TOUCH)) /* writes of one */
#define NATIVE_LOCKS   (BIT(OP_LOCK) | BIT(OP_UNLOCK))
#define NATIVE_KEYED   (BIT(OP_GET) | NATIVE_ONE_KEY | NATIVE_LOCKS)
#define NATIVE_MANY    (BIT(OP_TXN) | BIT(OP_MGET) | BIT(OP_MPUT))
#define NATIVE_READS   (BIT(OP_GET) | BIT(OP_SCAN) | BIT(OP_MGET))
#define NATIVE_WRITES  (NATIVE_ONE_KEY | NATIVE_LOCKS | BIT(OP_DELETE_PREFIX) | BIT(OP_TXN) | BIT(OP_MPUT))
#define NATIVE_IFS     (BIT(OP_PUT) | BIT(OP_DELETE))
#define NATIVE_PAGES   (BIT(OP_SCAN) | BIT(OP_WATCH))
#define NATIVE_SHARDED                                                                                       \
    (NATIVE_PAGES | BIT(OP_READ_INDEX) | BIT(OP_SNAPSHOT) | BIT(OP_TRANSFER) | BIT(OP_MGET) | BIT(OP_MPUT))
#define NATIVE_LEADERS (NATIVE_WRITES | BIT(OP_READ_INDEX) | BIT(OP_TRANSFER) | BIT(OP_REPLACE))
#define NATIVE_ALL     (BIT(OPS_END) - 1)

/* name, kind, member, least, most, operations, required? */
/* clang-format off */
#define FIELD(name, kind, of, member, min, max, ...) \
    {SLICE_LITERAL(name), NATIVE_##kind, offsetof(struct of, member), min, max, __VA_ARGS__}
/* clang-format on */
#define PARAM(name, kind, ...)          FIELD(name, kind, request, __VA_ARGS__)
#define RESULT(name, kind, member, max) FIELD(name, kind, reply, member, 0, max, NATIVE_ALL, false)

/* First those of most messages, which are found soonest so. */
static const struct native_field native_params[] = {
    PARAM("key", BIN, key, 1, KEY_BYTES_MAX, NATIVE_KEYED, true),
    PARAM("value", BIN, value, 0, VALUE_BYTES_MAX, BIT(OP_PUT), true),
    PARAM("timeout_ms", U32, timeout_ms, 0, TIMEOUT_MS_MAX, NATIVE_ALL, false),
    PARAM("client", CLIENT, id.client, 0, 0, NATIVE_WRITES, false),
    PARAM("seq", U64, id.sequence, 0, UINT64_MAX, NATIVE_WRITES, false),
    PARAM("low", U64, id.lowest_unanswered, 0, UINT64_MAX, NATIVE_WRITES, false),
    PARAM("until", U64, until, 0, UINT64_MAX, NATIVE_WRITES, false),
    PARAM("consistency", CONSISTENCY, consistency, 0, 0, NATIVE_READS, false),
    PARAM("max_stale_ms", U64, max_stale_ms, 0, UINT64_MAX, NATIVE_READS, false),
    PARAM("token", BIN, token, 0, TOKEN_BYTES_MAX, NATIVE_READS | NATIVE_WRITES, false),
    PARAM("want_token", BOOL, want_token, 0, 1, NATIVE_READS | NATIVE_WRITES, false),
    PARAM("key", BIN, key, 0, KEY_BYTES_MAX, BIT(OP_WATCH), false),
    PARAM("by_prefix", BOOL, by_prefix, 0, 1, BIT(OP_WATCH), false),
    PARAM("prefix", BIN, key, 0, KEY_BYTES_MAX, BIT(OP_SCAN), false),
    PARAM("prefix", BIN, key, 0, KEY_BYTES_MAX, BIT(OP_DELETE_PREFIX), true),
    PARAM("body", BIN, value, 1, TXN_BYTES_MAX, NATIVE_MANY, true),
    PARAM("if_absent", IF, condition, 0, CONDITION_ABSENT, NATIVE_IFS, false),
    PARAM("if_present", IF, condition, 0, CONDITION_PRESENT, NATIVE_IFS, false),
    PARAM("if_id", IF_THIS, condition, 0, CONDITION_ID, NATIVE_IFS, false),
    PARAM("if_version", IF_THIS, condition, 0, CONDITION_VERSION, NATIVE_IFS, false),
    PARAM("ttl_ms", TTL, ttl_ms, 0, TTL_MS_MAX, BIT(OP_PUT) | BIT(OP_TOUCH), false),
    PARAM("ttl_ms", TTL, ttl_ms, 1, LOCK_TTL_MS_MAX, BIT(OP_LOCK), true),
    PARAM("keep_ttl", KEEP, ttl_ms, 0, 1, BIT(OP_PUT), false),
    PARAM("delta", I64, delta, 0, 0, BIT(OP_INCR), true),
    PARAM("prev", BOOL, want_previous, 0, 1, NATIVE_IFS | BIT(OP_TOUCH), false),
    PARAM("fence", BIN, fence, 0, KEY_BYTES_MAX, NATIVE_ONE_KEY, false),
    PARAM("lock_token", U64, number, 0, UINT64_MAX, NATIVE_ONE_KEY | BIT(OP_LOCK), false),
    PARAM("lock_token", U64, number, 1, UINT64_MAX, BIT(OP_UNLOCK), true),
    PARAM("from", BIN, from, 0, KEY_BYTES_MAX, BIT(OP_SCAN), false),
    PARAM("to", BIN, to, 0, KEY_BYTES_MAX, BIT(OP_SCAN), false),
    PARAM("reverse", BOOL, reverse, 0, 1, BIT(OP_SCAN), false),
    PARAM("limit", U32, limit, 0, SCAN_KEYS_MAX, NATIVE_PAGES, false),
    PARAM("limit_bytes", U32, limit_bytes, 0, SCAN_BYTES_MAX, NATIVE_PAGES, false),
    PARAM("keys_only", BOOL, keys_only, 0, 1, BIT(OP_GET) | BIT(OP_SCAN) | BIT(OP_MGET), false),
    PARAM("since", BIN, token, 0, TOKEN_BYTES_MAX, BIT(OP_WATCH), false),
    PARAM("shard", U32, shard, 0, SHARDS_MAX, NATIVE_SHARDED, false),
    PARAM("shard", U32, shard, 1, SHARDS_MAX, BIT(OP_DELETE_PREFIX) | BIT(OP_READ_SNAPSHOT), true),
    PARAM("node", TEXT, key, 0, NODE_NAME_MAX, BIT(OP_TRANSFER), false),
    PARAM("node", TEXT, key, 1, NODE_NAME_MAX, BIT(OP_REPLACE) | BIT(OP_READ_SNAPSHOT), true),
    PARAM("at_least", U64, at_least, 0, UINT64_MAX, BIT(OP_READ_SNAPSHOT), false),
    PARAM("file", U64, file, 0, UINT64_MAX, BIT(OP_READ_SNAPSHOT), false),
    PARAM("offset", U64, offset, 0, UINT64_MAX, BIT(OP_READ_SNAPSHOT), false),
    PARAM("rate", U64, rate, 0, UINT64_MAX, BIT(OP_READ_SNAPSHOT), false),
    PARAM("", BOOL, detour, 0, 1, NATIVE_LEADERS, false), /* between nodes alone */
    PARAM("queue", BOOL, queue, 0, 1, BIT(OP_LOCK), false),
    PARAM("from", TEXT, from, 0, NODE_NAME_MAX, BIT(OP_TRANSFER), false),
    PARAM("", BOOL, at_once, 0, 1, BIT(OP_WATCH), false), /* between nodes alone */
};

static const struct native_field native_results[] = {
    RESULT("value", BIN, value, UINT32_MAX),
    RESULT("id", U64, id, UINT64_MAX),
    RESULT("version", U64, version, UINT64_MAX),
    RESULT("ttl_ms", U64, ttl_ms, UINT64_MAX),
    RESULT("shard", U32, shard, UINT32_MAX),
    RESULT("index", U64, index, UINT64_MAX),
    RESULT("epoch", U64, epoch, UINT64_MAX),
    RESULT("node", TEXT, node, UINT32_MAX),
    RESULT("leader", TEXT, leader, UINT32_MAX),
    RESULT("count", U64, count, UINT64_MAX),
    RESULT("more", BOOL, more, 1),
    RESULT("repeated", BOOL, repeated, 1),
    RESULT("log_time", U64, log_time, UINT64_MAX),
    RESULT("consistency", CONSISTENCY, consistency, 0),
    RESULT("stale_ms", BOUND, has_bound, UINT64_MAX),
    RESULT("token", BIN, token, TOKEN_BYTES_MAX),
    RESULT("forwarded", BOOL, forwarded, 1),
    RESULT("busy", BOOL, busy, 1),
};

#define NATIVE_END(fields) ((fields) + sizeof(fields) / sizeof((fields)[0]))

static const struct native_table native_reply_table = {native_results, NATIVE_END(native_results),
                                                       NATIVE_ALL};

/* What stands for an error; a reply has the code and the detail. */
struct native_error {
    uint64_t code;
    struct slice text;
    struct slice detail;
};

static const struct native_field native_errors[] = {
    FIELD("code", U64, native_error, code, 1, NATIVE_CODE_MAX, NATIVE_ALL, true),
    FIELD("text", TEXT, native_error, text, 0, UINT32_MAX, NATIVE_ALL, false),
    FIELD("detail", TEXT, native_error, detail, 0, UINT32_MAX, NATIVE_ALL, false),
};

static const struct native_table native_error_table = {native_errors, NATIVE_END(native_errors), NATIVE_ALL};

static struct native_table native_request_table(enum op op)
{
    return (struct native_table){native_params, NATIVE_END(native_params), BIT(op)};
}

void native_put_request(struct buf *out, uint32_t id, const struct request *req)
{
    ensure(op_name(req->op) != NULL);
    struct native_table table = native_request_table(req->op);
    pack_put_array(out, NATIVE_PARTS);
    pack_put_u64(out, NATIVE_REQUEST);
    pack_put_u64(out, id);
    pack_put_str(out, op_name(req->op));
    native_put_fields(&table, req, out);
}

static void native_put_error(struct buf *out, const struct reply *rep)
{
    if (rep->err == DKV_OK) {
        pack_put_nil(out);
        return;
    }
    struct native_error error = {(uint64_t)rep->err, slice_str(err_text(rep->err)), rep->detail};
    native_put_fields(&native_error_table, &error, out);
}

void native_put_reply(struct buf *out, uint32_t id, const struct reply *rep)
{
    pack_put_array(out, NATIVE_PARTS);
    pack_put_u64(out, NATIVE_RESPONSE);
    pack_put_u64(out, id);
    native_put_error(out, rep);
    native_put_fields(&native_reply_table, rep, out);
}

static bool native_take_number(struct slice *in, uint64_t max, uint64_t *number)
{
    struct pack_item item;
    bool ok = pack_next(in, &item) && item.kind == PACK_NUMBER && item.number <= max;
    *number = ok ? item.number : 0;
    return ok;
}

/* What both messages begin with. */
static dkv_err native_open(struct slice *in, uint64_t type, uint32_t *id)
{
    struct pack_item message;
    uint64_t got_type = 0;
    uint64_t got_id = 0;
    if (!pack_next(in, &message) || message.kind != PACK_ARRAY || message.number != NATIVE_PARTS ||
        !native_take_number(in, type, &got_type) || got_type != type ||
        !native_take_number(in, UINT32_MAX, &got_id)) {
        return DKV_MALFORMED;
    }
    *id = (uint32_t)got_id;
    return DKV_OK;
}

static dkv_err native_take_method(struct slice *in, enum op *op, struct buf *why)
{
    struct pack_item name;
    if (!pack_next(in, &name)) {
        return DKV_MALFORMED;
    }
    if (name.kind != PACK_STR && name.kind != PACK_BIN) {
        if (why != NULL) {
            buf_put_text(why, "the method is no text");
        }
        return DKV_BAD_REQUEST;
    }
    *op = op_find(name.bytes);
    if (*op == 0) {
        if (why != NULL) {
            buf_put_text(why, "unknown method \"");
            text_escape(name.bytes, NATIVE_NAME_SHOWN, why);
            buf_put_text(why, "\"");
        }
        return DKV_UNSUPPORTED;
    }
    return DKV_OK;
}

/* What the fields of a request have to do with each other. */
static dkv_err native_check_together(const struct request *req, struct buf *why)
{
    const char *wrong = NULL;
    bool is_lock = (BIT(req->op) & NATIVE_LOCKS) != 0;
    if (write_id_is_set(&req->id) != (req->id.sequence != 0)) {
        wrong = "client and seq go together, and none of them is zero";
    } else if (!is_lock && (req->fence.len > 0) != (req->number != 0)) {
        wrong = "fence and lock_token go together, and none of them is zero or empty";
    } else if (req->op == OP_WATCH && req->key.len == 0 && !req->by_prefix) {
        wrong = "an empty key is watched by_prefix only: all keys";
    }
    if (wrong != NULL && why != NULL) {
        buf_put_text(why, wrong);
    }
    return wrong != NULL ? DKV_BAD_REQUEST : DKV_OK;
}

dkv_err native_parse_request(struct slice in, uint32_t *id, struct request *req, struct buf *why)
{
    *req = (struct request){0};
    dkv_err err = native_open(&in, NATIVE_REQUEST, id);
    if (err == DKV_OK) {
        err = native_take_method(&in, &req->op, why);
    }
    if (err != DKV_OK) {
        return err;
    }
    struct native_table table = native_request_table(req->op);
    err = native_take_fields(&table, &in, req, why);
    if (err != DKV_OK) {
        return err;
    }
    return in.len > 0 ? DKV_MALFORMED : native_check_together(req, why);
}

/* nil in the place of a map. */
static bool native_take_nil(struct slice *in)
{
    struct pack_item item;
    struct slice rest = *in;
    bool is_nil = pack_next(&rest, &item) && item.kind == PACK_NIL;
    *in = is_nil ? rest : *in;
    return is_nil;
}

dkv_err native_parse_reply(struct slice in, uint32_t *id, struct reply *rep)
{
    struct native_error error = {0};
    *rep = (struct reply){0};
    dkv_err err = native_open(&in, NATIVE_RESPONSE, id);
    if (err == DKV_OK && !native_take_nil(&in)) {
        err = native_take_fields(&native_error_table, &in, &error, NULL);
        rep->err = (dkv_err)error.code; /* one that this version does not know is kept as it is */
        rep->detail = error.detail;
    }
    if (err == DKV_OK && !native_take_nil(&in)) {
        err = native_take_fields(&native_reply_table, &in, rep, NULL);
    }
    return err == DKV_OK && in.len == 0 ? DKV_OK : DKV_MALFORMED;
}

/* ---- between nodes ------------------------------------------------------------------------------------ */

void native_put_forward(struct buf *out, const struct request *req)
{
    struct native_table table = native_request_table(req->op);
    struct request sent = *req;
    sent.until = 0;
    buf_put_u8(out, (uint8_t)req->op);
    buf_put_u64(out, req->id.not_after);
    native_put_rows(&table, &sent, out);
}

dkv_err native_take_forward(struct slice in, struct request *req)
{
    struct reader r = reader_of(in);
    *req = (struct request){.op = reader_u8(&r), .forwarded = true};
    req->id.not_after = reader_u64(&r);
    if (op_name(req->op) == NULL) {
        return DKV_MALFORMED;
    }
    struct native_table table = native_request_table(req->op);
    dkv_err err = native_take_rows(&table, &r, req);
    return err == DKV_OK ? native_check_together(req, NULL) : err;
}

void native_put_answer(struct buf *out, const struct reply *rep)
{
    buf_put_u8(out, (uint8_t)rep->err);
    buf_put_blob(out, rep->detail);
    native_put_rows(&native_reply_table, rep, out);
}

dkv_err native_take_answer(struct slice in, struct reply *rep)
{
    struct reader r = reader_of(in);
    *rep = (struct reply){.err = (dkv_err)reader_u8(&r)};
    rep->detail = reader_blob(&r, UINT32_MAX);
    return native_take_rows(&native_reply_table, &r, rep);
}
