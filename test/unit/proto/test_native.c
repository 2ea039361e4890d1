/* test_native.c - the client protocol: random messages come back, and what each says never changes. */
#include "suites.h"

#include "notation.h"

#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "proto/native.h"
#include "proto/token.h"

#define NOISE_BYTES 4096u

/* What the random messages point into. */
static uint8_t noise[NOISE_BYTES];

static struct slice random_slice(struct rng *rng, size_t min, size_t max)
{
    size_t len = min + rng_below(rng, max - min + 1);
    if (rng_below(rng, 20) == 0) {
        len = max;
    }
    return len == 0 ? slice_of(NULL, 0) : slice_of(noise + rng_below(rng, NOISE_BYTES - len + 1), len);
}

static uint64_t random_number(struct rng *rng)
{
    return rng_below(rng, 2) == 0 ? 0 : rng_next(rng) >> rng_below(rng, 64);
}

static uint64_t random_up_to(struct rng *rng, uint64_t max)
{
    return max == UINT64_MAX ? random_number(rng) : random_number(rng) % (max + 1);
}

static bool random_bool(struct rng *rng)
{
    return rng_below(rng, 2) == 0;
}

/* What writes of one key have beside it. */
static void random_terms(struct rng *rng, struct request *req)
{
    if (req->op == OP_PUT || req->op == OP_DELETE) {
        req->condition = (enum condition)rng_below(rng, CONDITION_VERSION + 1);
        req->condition_number = req->condition >= CONDITION_ID ? random_number(rng) : 0;
    }
    if (req->op == OP_PUT || req->op == OP_DELETE || req->op == OP_TOUCH) {
        req->want_previous = random_bool(rng);
    }
    if (req->op == OP_PUT || req->op == OP_TOUCH) {
        req->ttl_ms = random_up_to(rng, TTL_MS_MAX);
    }
    if (req->op == OP_PUT && random_bool(rng)) {
        req->ttl_ms = TTL_KEEP;
    }
    if (req->op == OP_INCR) {
        req->delta = (int64_t)random_number(rng);
    }
    bool is_lock = req->op == OP_LOCK || req->op == OP_UNLOCK;
    if (is_lock || random_bool(rng)) {
        req->number = random_number(rng);
        req->number += req->op == OP_LOCK || req->number > 0 ? 0 : 1;
        req->fence = is_lock ? req->fence : random_slice(rng, 1, KEY_BYTES_MAX);
    }
    if (req->op == OP_LOCK) {
        req->ttl_ms = 1 + random_up_to(rng, LOCK_TTL_MS_MAX - 1);
        req->queue = random_bool(rng);
    }
}

static void random_identity(struct rng *rng, struct request *req)
{
    memcpy(req->id.client, noise, sizeof req->id.client);
    req->id.sequence = 1 + random_up_to(rng, UINT64_MAX - 1);
    req->id.lowest_unanswered = random_number(rng);
    if (req->forwarded) {
        req->id.not_after = random_number(rng);
    } else {
        req->until = random_number(rng);
    }
}

static void random_page(struct rng *rng, struct request *req)
{
    req->limit = (uint32_t)rng_below(rng, SCAN_KEYS_MAX + 1);
    req->limit_bytes = (uint32_t)rng_below(rng, SCAN_BYTES_MAX + 1);
    if (req->op == OP_WATCH) {
        req->token = random_slice(rng, 0, TOKEN_BYTES_MAX);
        req->by_prefix = req->key.len == 0 || random_bool(rng);
    } else {
        req->from = random_slice(rng, 0, KEY_BYTES_MAX);
        req->to = random_slice(rng, 0, KEY_BYTES_MAX);
        req->reverse = random_bool(rng);
    }
}

enum { HAS_KEY = 1, HAS_PREFIX = 2, HAS_BODY = 4, HAS_SHARD = 8, HAS_PAGE = 16, HAS_NODE = 32, IS_READ = 64 };

static const unsigned op_has[OPS_END] = {
    [OP_GET] = HAS_KEY | IS_READ,
    [OP_PUT] = HAS_KEY,
    [OP_DELETE] = HAS_KEY,
    [OP_SCAN] = HAS_PREFIX | HAS_SHARD | HAS_PAGE | IS_READ,
    [OP_READ_INDEX] = HAS_SHARD,
    [OP_SNAPSHOT] = HAS_SHARD,
    [OP_TRANSFER] = HAS_SHARD | HAS_NODE,
    [OP_REPLACE] = HAS_NODE,
    [OP_INCR] = HAS_KEY,
    [OP_TOUCH] = HAS_KEY,
    [OP_DELETE_PREFIX] = HAS_PREFIX | HAS_SHARD,
    [OP_TXN] = HAS_BODY,
    [OP_MGET] = HAS_BODY | HAS_SHARD | IS_READ,
    [OP_MPUT] = HAS_BODY | HAS_SHARD,
    [OP_WATCH] = HAS_PREFIX | HAS_SHARD | HAS_PAGE,
    [OP_LOCK] = HAS_KEY,
    [OP_UNLOCK] = HAS_KEY,
    [OP_READ_SNAPSHOT] = HAS_SHARD | HAS_NODE,
};

/* What each operation is about. */
static void random_subject(struct rng *rng, struct request *req)
{
    unsigned has = op_has[req->op];
    if ((has & (HAS_KEY | HAS_PREFIX)) != 0) {
        req->key = random_slice(rng, (has & HAS_KEY) != 0 ? 1 : 0, KEY_BYTES_MAX);
    }
    if ((has & HAS_NODE) != 0) {
        req->key = random_slice(rng, req->op == OP_TRANSFER ? 0 : 1, NODE_NAME_MAX);
    }
    if (req->op == OP_TRANSFER) {
        req->from = random_slice(rng, 0, NODE_NAME_MAX);
    }
    if (req->op == OP_PUT || (has & HAS_BODY) != 0) {
        req->value = random_slice(rng, req->op == OP_PUT ? 0 : 1, NOISE_BYTES);
    }
    if ((has & HAS_SHARD) != 0) {
        req->shard = (uint32_t)rng_below(rng, SHARDS_MAX + 1);
        bool one = req->op == OP_DELETE_PREFIX || req->op == OP_READ_SNAPSHOT;
        req->shard += one && req->shard == 0 ? 1 : 0;
    }
    if (req->op == OP_READ_SNAPSHOT) {
        req->file = random_number(rng);
        req->at_least = random_number(rng);
        req->offset = random_number(rng);
        req->rate = random_number(rng);
    }
    req->keys_only = (req->op == OP_GET || req->op == OP_SCAN || req->op == OP_MGET) && random_bool(rng);
}

/* A request within all limits whose fields are those its operation has. */
static struct request random_request(struct rng *rng, bool forwarded)
{
    struct request req = {.op = (enum op)(1 + rng_below(rng, OPS_END - 1))};
    req.timeout_ms = (uint32_t)random_up_to(rng, TIMEOUT_MS_MAX);
    req.forwarded = forwarded;
    random_subject(rng, &req);
    unsigned has = op_has[req.op];
    if ((has & IS_READ) != 0) {
        req.consistency = (enum consistency)rng_below(rng, READ_SESSION + 1);
        req.max_stale_ms = random_number(rng);
    }
    if ((has & IS_READ) != 0 || op_is_write(req.op)) {
        req.token = random_slice(rng, 0, TOKEN_BYTES_MAX);
        req.want_token = random_bool(rng);
    }
    if ((has & HAS_PAGE) != 0) {
        random_page(rng, &req);
    }
    if ((has & HAS_KEY) != 0 && op_is_write(req.op)) {
        random_terms(rng, &req);
    }
    if (op_is_write(req.op) && random_bool(rng)) {
        random_identity(rng, &req);
    }
    return req;
}

static void check_same_request(const struct request *a, const struct request *b)
{
    ck_assert_int_eq(a->op, b->op);
    ck_assert(slice_eq(a->key, b->key));
    ck_assert(slice_eq(a->value, b->value));
    ck_assert_int_eq(a->consistency, b->consistency);
    ck_assert_uint_eq(a->timeout_ms, b->timeout_ms);
    ck_assert_uint_eq(a->shard, b->shard);
    ck_assert(slice_eq(a->from, b->from));
    ck_assert_uint_eq(a->limit, b->limit);
    ck_assert_uint_eq(a->limit_bytes, b->limit_bytes);
    ck_assert(a->keys_only == b->keys_only);
    ck_assert(a->forwarded == b->forwarded);
    ck_assert_mem_eq(&a->id, &b->id, sizeof a->id);
    ck_assert_uint_eq(a->until, b->until);
    ck_assert(a->by_prefix == b->by_prefix);
    ck_assert_int_eq(a->condition, b->condition);
    ck_assert_uint_eq(a->condition_number, b->condition_number);
    ck_assert_uint_eq(a->ttl_ms, b->ttl_ms);
    ck_assert_int_eq(a->delta, b->delta);
    ck_assert(a->want_previous == b->want_previous);
    ck_assert(a->queue == b->queue);
    ck_assert(slice_eq(a->fence, b->fence));
    ck_assert_uint_eq(a->number, b->number);
    ck_assert_uint_eq(a->file, b->file);
    ck_assert_uint_eq(a->at_least, b->at_least);
    ck_assert_uint_eq(a->offset, b->offset);
    ck_assert_uint_eq(a->rate, b->rate);
    ck_assert_uint_eq(a->max_stale_ms, b->max_stale_ms);
    ck_assert(slice_eq(a->token, b->token));
    ck_assert(a->want_token == b->want_token);
    ck_assert(slice_eq(a->to, b->to));
    ck_assert(a->reverse == b->reverse);
}

static struct reply random_reply(struct rng *rng)
{
    static const dkv_err errors[] = {DKV_OK,      DKV_NOT_FOUND,   DKV_UNAVAILABLE, DKV_NOT_LEADER,
                                     DKV_UNKNOWN, DKV_WRONG_SHARD, DKV_CONFIG};
    struct reply rep = {.err = errors[rng_below(rng, sizeof errors / sizeof errors[0])]};
    if (rep.err != DKV_OK) {
        rep.detail = random_slice(rng, 0, 200);
    }
    rep.value = random_slice(rng, 0, NOISE_BYTES);
    rep.id = random_number(rng);
    rep.version = random_number(rng);
    rep.shard = (uint32_t)random_number(rng);
    rep.index = random_number(rng);
    rep.epoch = random_number(rng);
    rep.node = random_slice(rng, 0, NODE_NAME_MAX);
    rep.leader = random_slice(rng, 0, NODE_NAME_MAX);
    rep.consistency = (enum consistency)rng_below(rng, READ_SESSION + 1);
    rep.forwarded = random_bool(rng);
    rep.ttl_ms = random_number(rng);
    rep.count = random_number(rng);
    rep.more = random_bool(rng);
    rep.repeated = random_bool(rng);
    rep.busy = random_bool(rng);
    rep.log_time = random_number(rng);
    rep.has_bound = random_bool(rng);
    rep.stale_ms = rep.has_bound ? random_number(rng) : 0;
    rep.token = random_slice(rng, 0, TOKEN_BYTES_MAX);
    return rep;
}

static void check_same_reply(const struct reply *a, const struct reply *b)
{
    ck_assert_int_eq(a->err, b->err);
    ck_assert(slice_eq(a->detail, b->detail));
    ck_assert(slice_eq(a->value, b->value));
    ck_assert_uint_eq(a->id, b->id);
    ck_assert_uint_eq(a->version, b->version);
    ck_assert_uint_eq(a->shard, b->shard);
    ck_assert_uint_eq(a->index, b->index);
    ck_assert_uint_eq(a->epoch, b->epoch);
    ck_assert(slice_eq(a->node, b->node));
    ck_assert(slice_eq(a->leader, b->leader));
    ck_assert_int_eq(a->consistency, b->consistency);
    ck_assert(a->forwarded == b->forwarded);
    ck_assert_uint_eq(a->ttl_ms, b->ttl_ms);
    ck_assert_uint_eq(a->count, b->count);
    ck_assert(a->more == b->more);
    ck_assert(a->repeated == b->repeated);
    ck_assert(a->busy == b->busy);
    ck_assert_uint_eq(a->log_time, b->log_time);
    ck_assert(a->has_bound == b->has_bound);
    ck_assert_uint_eq(a->stale_ms, b->stale_ms);
    ck_assert(slice_eq(a->token, b->token));
}

static void make_noise(void)
{
    struct rng rng = {.state = 99};
    for (size_t i = 0; i < NOISE_BYTES; i++) {
        noise[i] = (uint8_t)rng_next(&rng);
    }
}

/* The message is one object to the scan, and every cut of it a good beginning. */
static void check_scan(struct slice message)
{
    struct pack_scan bytewise = {0};
    size_t len = 0;
    size_t wrong = 0;
    for (size_t cut = 0; cut < message.len; cut++) {
        struct pack_scan fresh = {0};
        struct slice head = slice_of(message.data, cut);
        bool more = pack_scan(&fresh, head, REQUEST_BYTES_MAX, &len) == DKV_MORE &&
                    pack_scan(&bytewise, head, REQUEST_BYTES_MAX, &len) == DKV_MORE;
        wrong += more ? 0 : 1; /* an assertion a byte would take minutes */
    }
    ck_assert_uint_eq(wrong, 0);
    ck_assert_int_eq(pack_scan(&bytewise, message, REQUEST_BYTES_MAX, &len), DKV_OK);
    ck_assert_uint_eq(len, message.len);
}

START_TEST(a_random_request_comes_back)
{
    struct rng rng = {.state = (uint64_t)_i};
    struct request req = random_request(&rng, false);
    uint32_t id = (uint32_t)random_number(&rng);
    struct buf bytes = {0};
    native_put_request(&bytes, id, &req);
    ck_assert_int_eq(bytes.data[0], 0x94); /* how the port tells this protocol from others */
    check_scan(buf_slice(&bytes));

    struct request back;
    uint32_t back_id = 0;
    ck_assert_int_eq(native_parse_request(buf_slice(&bytes), &back_id, &back, NULL), DKV_OK);
    ck_assert_uint_eq(back_id, id);
    check_same_request(&back, &req);
    buf_fini(&bytes);
}
END_TEST

START_TEST(a_random_reply_comes_back)
{
    struct rng rng = {.state = (uint64_t)_i};
    struct reply rep = random_reply(&rng);
    uint32_t id = (uint32_t)random_number(&rng);
    struct buf bytes = {0};
    native_put_reply(&bytes, id, &rep);
    check_scan(buf_slice(&bytes));

    struct reply back;
    uint32_t back_id = 0;
    ck_assert_int_eq(native_parse_reply(buf_slice(&bytes), &back_id, &back), DKV_OK);
    ck_assert_uint_eq(back_id, id);
    check_same_reply(&back, &rep);
    buf_fini(&bytes);
}
END_TEST

START_TEST(what_nodes_pass_on_comes_back_unless_it_is_cut)
{
    struct rng rng = {.state = (uint64_t)_i};
    struct request req = random_request(&rng, true);
    struct reply rep = random_reply(&rng);
    struct request req_back;
    struct reply rep_back;
    struct buf bytes = {0};
    native_put_forward(&bytes, &req);
    ck_assert_int_eq(native_take_forward(buf_slice(&bytes), &req_back), DKV_OK);
    check_same_request(&req_back, &req);
    for (size_t cut = 0; cut < bytes.len; cut += 1 + cut / 50) {
        ck_assert_int_ne(native_take_forward(slice_of(bytes.data, cut), &req_back), DKV_OK);
    }
    buf_put_u8(&bytes, 0);
    ck_assert_int_eq(native_take_forward(buf_slice(&bytes), &req_back), DKV_MALFORMED);
    buf_reset(&bytes);
    native_put_answer(&bytes, &rep);
    ck_assert_int_eq(native_take_answer(buf_slice(&bytes), &rep_back), DKV_OK);
    check_same_reply(&rep_back, &rep);
    for (size_t cut = 0; cut < bytes.len; cut += 1 + cut / 50) {
        ck_assert_int_ne(native_take_answer(slice_of(bytes.data, cut), &rep_back), DKV_OK);
    }
    buf_fini(&bytes);
}
END_TEST

/* The rows are part of the protocol: PROTOCOL.md numbers them. */
START_TEST(the_bytes_between_nodes_are_those_of_the_protocol)
{
    const struct request put = {.op = OP_PUT,
                                .key = slice_str("k"),
                                .value = slice_str("v"),
                                .timeout_ms = 9,
                                .id = {.client = "0123456789abcde", .sequence = 7, .not_after = 5},
                                .until = 6};
    const struct reply rep = {.err = DKV_NOT_FOUND, .detail = slice_str("no"), .shard = 3, .forwarded = true};
    struct buf got = {0};
    struct buf expected = {0};
    native_put_forward(&got, &put);
    buf_put_u8(&expected, OP_PUT);
    buf_put_u64(&expected, 5);
    buf_put_u64(&expected, 1u << 0 | 1u << 1 | 1u << 2 | 1u << 3 | 1u << 4);
    buf_put_blob(&expected, slice_str("k"));
    buf_put_blob(&expected, slice_str("v"));
    buf_put_u64(&expected, 9);
    buf_put_blob(&expected, slice_of("0123456789abcde", 16));
    buf_put_u64(&expected, 7);
    ck_assert(slice_eq(buf_slice(&got), buf_slice(&expected)));
    buf_reset(&got);
    buf_reset(&expected);
    native_put_answer(&got, &rep);
    buf_put_u8(&expected, DKV_NOT_FOUND);
    buf_put_blob(&expected, slice_str("no"));
    buf_put_u64(&expected, 1u << 4 | 1u << 16);
    buf_put_u64(&expected, 3);
    buf_put_u64(&expected, true);
    ck_assert(slice_eq(buf_slice(&got), buf_slice(&expected)));
    buf_fini(&got);
    buf_fini(&expected);
}
END_TEST

/* With the longest of all that may stand beside it. */
START_TEST(the_largest_values_and_bodies_fit_a_request)
{
    struct buf value = {0};
    uint8_t *at = buf_extend(&value, VALUE_BYTES_MAX);
    ck_assert_ptr_nonnull(at);
    memset(at, 'v', VALUE_BYTES_MAX);
    const struct request largest[] = {
        {.op = OP_PUT,
         .key = slice_of(noise, KEY_BYTES_MAX),
         .value = buf_slice(&value),
         .fence = slice_of(noise, KEY_BYTES_MAX),
         .number = UINT64_MAX,
         .token = slice_of(noise, TOKEN_BYTES_MAX)},
        {.op = OP_TXN,
         .value = slice_of(value.data, TXN_BYTES_MAX),
         .token = slice_of(noise, TOKEN_BYTES_MAX)},
        {.op = OP_MPUT, .value = slice_of(value.data, TXN_BYTES_MAX)},
    };
    for (size_t i = 0; i < sizeof largest / sizeof largest[0]; i++) {
        struct request back;
        uint32_t id = 0;
        size_t len = 0;
        struct pack_scan scan = {0};
        struct buf bytes = {0};
        native_put_request(&bytes, 1, &largest[i]);
        ck_assert_int_eq(pack_scan(&scan, buf_slice(&bytes), REQUEST_BYTES_MAX, &len), DKV_OK);
        ck_assert_int_eq(native_parse_request(buf_slice(&bytes), &id, &back, NULL), DKV_OK);
        check_same_request(&back, &largest[i]);
        buf_fini(&bytes);
    }
    buf_fini(&value);
}
END_TEST

/* A node's clock means nothing to another node, and log time nothing to a client. */
START_TEST(clients_say_until_and_nodes_say_not_after)
{
    const struct request req = {.op = OP_DELETE,
                                .key = slice_str("k"),
                                .id = {.client = {1}, .sequence = 1, .not_after = 5},
                                .until = 6,
                                .detour = true};
    struct request back;
    uint32_t id = 0;
    struct buf bytes = {0};
    native_put_request(&bytes, 1, &req);
    ck_assert_int_eq(native_parse_request(buf_slice(&bytes), &id, &back, NULL), DKV_OK);
    ck_assert_uint_eq(back.id.not_after, 0);
    ck_assert_uint_eq(back.until, 6);
    ck_assert(!back.forwarded);
    ck_assert(!back.detour);
    buf_reset(&bytes);
    native_put_forward(&bytes, &req);
    ck_assert_int_eq(native_take_forward(buf_slice(&bytes), &back), DKV_OK);
    ck_assert_uint_eq(back.id.not_after, 5);
    ck_assert_uint_eq(back.until, 0);
    ck_assert(back.forwarded);
    ck_assert(back.detour);
    buf_fini(&bytes);
}
END_TEST

START_TEST(only_nodes_ask_a_watch_to_answer_at_once)
{
    const struct request req = {.op = OP_WATCH, .key = slice_str("k"), .at_once = true};
    struct request back;
    uint32_t id = 0;
    struct buf bytes = {0};
    native_put_request(&bytes, 1, &req);
    ck_assert_int_eq(native_parse_request(buf_slice(&bytes), &id, &back, NULL), DKV_OK);
    ck_assert(!back.at_once);
    buf_reset(&bytes);
    native_put_forward(&bytes, &req);
    ck_assert_int_eq(native_take_forward(buf_slice(&bytes), &back), DKV_OK);
    ck_assert(back.at_once);
    buf_fini(&bytes);
}
END_TEST

/* Formats on the wire: what these say must be said for ever. */
static const struct {
    struct request request;
    const char *words;
} golden_requests[] = {
    {{.op = OP_GET,
      .key = {(const uint8_t *)"k", 1},
      .consistency = READ_SESSION,
      .token = {(const uint8_t *)"T", 1},
      .want_token = true},
     "[4 0 1 'get {4 'key #6b 'consistency 'session 'token #54 'want_token true"},
    {{.op = OP_GET,
      .key = {(const uint8_t *)"k", 1},
      .consistency = READ_STALE,
      .max_stale_ms = 200,
      .keys_only = true},
     "[4 0 1 'get {4 'key #6b 'consistency 'stale 'max_stale_ms 200 'keys_only true"},
    {{.op = OP_PUT,
      .key = {(const uint8_t *)"k", 1},
      .condition = CONDITION_ABSENT,
      .ttl_ms = TTL_KEEP,
      .want_previous = true},
     "[4 0 1 'put {5 'key #6b 'value # 'if_absent true 'keep_ttl true 'prev true"},
    {{.op = OP_PUT,
      .key = {(const uint8_t *)"k", 1},
      .condition = CONDITION_ID,
      .condition_number = 12,
      .ttl_ms = 30000},
     "[4 0 1 'put {4 'key #6b 'value # 'if_id 12 'ttl_ms 30000"},
    {{.op = OP_PUT, .key = {(const uint8_t *)"k", 1}, .fence = {(const uint8_t *)"l", 1}, .number = 9},
     "[4 0 1 'put {4 'key #6b 'value # 'fence #6c 'lock_token 9"},
    {{.op = OP_DELETE, .key = {(const uint8_t *)"k", 1}, .condition = CONDITION_VERSION},
     "[4 0 1 'delete {2 'key #6b 'if_version 0"},
    {{.op = OP_DELETE, .key = {(const uint8_t *)"k", 1}, .condition = CONDITION_PRESENT},
     "[4 0 1 'delete {2 'key #6b 'if_present true"},
    {{.op = OP_INCR, .key = {(const uint8_t *)"k", 1}, .delta = -1}, "[4 0 1 'incr {2 'key #6b 'delta xff"},
    {{.op = OP_INCR, .key = {(const uint8_t *)"k", 1}}, "[4 0 1 'incr {2 'key #6b 'delta 0"},
    {{.op = OP_TOUCH, .key = {(const uint8_t *)"k", 1}}, "[4 0 1 'touch {1 'key #6b"},
    {{.op = OP_TOUCH, .key = {(const uint8_t *)"k", 1}, .ttl_ms = 5}, "[4 0 1 'touch {2 'key #6b 'ttl_ms 5"},
    {{.op = OP_DELETE_PREFIX, .key = {(const uint8_t *)"p", 1}, .shard = 3},
     "[4 0 1 'delete_prefix {2 'prefix #70 'shard 3"},
    {{.op = OP_TXN, .value = {(const uint8_t *)"b", 1}, .id = {.client = {1}, .sequence = 2}, .until = 3},
     "[4 0 1 'txn {4 'client #01000000000000000000000000000000 'seq 2 'until 3 'body #62"},
    {{.op = OP_MGET, .value = {(const uint8_t *)"b", 1}}, "[4 0 1 'mget {1 'body #62"},
    {{.op = OP_MPUT, .value = {(const uint8_t *)"b", 1}}, "[4 0 1 'mput {1 'body #62"},
    {{.op = OP_WATCH,
      .key = {(const uint8_t *)"k", 1},
      .by_prefix = true,
      .token = {(const uint8_t *)"C", 1},
      .limit = 10},
     "[4 0 1 'watch {4 'key #6b 'by_prefix true 'limit 10 'since #43"},
    {{.op = OP_LOCK, .key = {(const uint8_t *)"l", 1}, .ttl_ms = 15000},
     "[4 0 1 'lock {2 'key #6c 'ttl_ms 15000"},
    {{.op = OP_LOCK, .key = {(const uint8_t *)"l", 1}, .ttl_ms = 15000, .number = 9},
     "[4 0 1 'lock {3 'key #6c 'ttl_ms 15000 'lock_token 9"},
    {{.op = OP_LOCK, .key = {(const uint8_t *)"l", 1}, .ttl_ms = 15000, .queue = true},
     "[4 0 1 'lock {3 'key #6c 'ttl_ms 15000 'queue true"},
    {{.op = OP_UNLOCK, .key = {(const uint8_t *)"l", 1}, .number = 9},
     "[4 0 1 'unlock {2 'key #6c 'lock_token 9"},
    {{.op = OP_SCAN, .from = {(const uint8_t *)"a", 1}, .to = {(const uint8_t *)"b", 1}, .reverse = true},
     "[4 0 1 'scan {3 'from #61 'to #62 'reverse true"},
};

START_TEST(what_an_operation_has_looks_so)
{
    struct buf got = {0};
    struct buf expected = {0};
    native_put_request(&got, 1, &golden_requests[_i].request);
    notation_put(&expected, golden_requests[_i].words);
    ck_assert_msg(slice_eq(buf_slice(&got), buf_slice(&expected)), "%s", golden_requests[_i].words);
    buf_fini(&got);
    buf_fini(&expected);
}
END_TEST

START_TEST(messages_look_as_the_protocol_says)
{
    static const uint8_t client[16] = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16};
    struct request put = {.op = OP_PUT, .key = slice_str("k"), .id = {.sequence = 5, .lowest_unanswered = 4}};
    memcpy(put.id.client, client, sizeof client);
    struct request scan = {.op = OP_SCAN, .key = slice_str("p"), .limit = 10, .consistency = READ_STALE};
    struct request health = {.op = OP_HEALTH};
    struct reply found = {.value = slice_str("v"), .id = 12, .shard = 3, .node = slice_str("n1")};
    struct reply lost = {.err = DKV_UNAVAILABLE, .detail = slice_str("d"), .shard = 3, .forwarded = true};
    struct reply given = {
        .id = 4, .version = 1, .count = 500, .more = true, .repeated = true, .log_time = 77};
    struct reply bounded = {
        .ttl_ms = 9, .consistency = READ_SESSION, .has_bound = true, .token = slice_str("T")};
    struct buf got = {0};
    struct buf expected = {0};
    native_put_request(&got, 1, &put);
    notation_put(&expected,
                 "[4 0 1 'put {5 'key #6b 'value # 'client #0102030405060708090a0b0c0d0e0f10 'seq 5 'low 4");
    native_put_request(&got, 2, &scan);
    notation_put(&expected, "[4 0 2 'scan {3 'consistency 'stale 'prefix #70 'limit 10");
    native_put_request(&got, 3, &health);
    notation_put(&expected, "[4 0 3 'health {0");
    native_put_reply(&got, 4, &found);
    notation_put(&expected, "[4 1 4 nil {4 'value #76 'id 12 'shard 3 'node 'n1");
    native_put_reply(&got, 5, &lost);
    notation_put(&expected, "[4 1 5 {3 'code 30 'text 'unavailable 'detail 'd {2 'shard 3 'forwarded true");
    native_put_reply(&got, 6, &given);
    notation_put(&expected,
                 "[4 1 6 nil {6 'id 4 'version 1 'count 500 'more true 'repeated true 'log_time 77");
    native_put_reply(&got, 7, &bounded);
    notation_put(&expected, "[4 1 7 nil {4 'ttl_ms 9 'consistency 'session 'stale_ms 0 'token #54");
    ck_assert(slice_eq(buf_slice(&got), buf_slice(&expected)));
    buf_fini(&got);
    buf_fini(&expected);
}
END_TEST

START_TEST(a_damaged_message_does_no_harm)
{
    struct rng rng = {.state = (uint64_t)_i};
    struct request req = random_request(&rng, false);
    struct reply rep = random_reply(&rng);
    struct buf why = {0};
    for (int round = 0; round < 100; round++) {
        struct buf bytes = {0};
        uint32_t id;
        struct request got_req;
        struct reply got_rep;
        native_put_request(&bytes, 1, &req);
        bytes.data[rng_below(&rng, bytes.len < 100 ? bytes.len : 100)] = (uint8_t)rng_next(&rng);
        dkv_err err = native_parse_request(buf_slice(&bytes), &id, &got_req, &why);
        ck_assert(err == DKV_OK || err == DKV_MALFORMED || err == DKV_UNSUPPORTED || err == DKV_BAD_REQUEST ||
                  err == DKV_TOO_LARGE);
        buf_reset(&bytes);
        native_put_reply(&bytes, 1, &rep);
        bytes.data[rng_below(&rng, bytes.len < 100 ? bytes.len : 100)] = (uint8_t)rng_next(&rng);
        err = native_parse_reply(buf_slice(&bytes), &id, &got_rep);
        ck_assert(err == DKV_OK || err == DKV_MALFORMED);
        buf_reset(&bytes);
        native_put_forward(&bytes, &req);
        bytes.data[rng_below(&rng, bytes.len < 100 ? bytes.len : 100)] = (uint8_t)rng_next(&rng);
        err = native_take_forward(buf_slice(&bytes), &got_req);
        ck_assert(err == DKV_OK || err == DKV_MALFORMED || err == DKV_BAD_REQUEST || err == DKV_TOO_LARGE);
        buf_fini(&bytes);
    }
    buf_fini(&why);
}
END_TEST

START_TEST(encoding_survives_every_failed_allocation)
{
    struct request req = {.op = OP_PUT,
                          .key = slice_of(noise, 1000),
                          .value = slice_of(noise, 4000),
                          .condition = CONDITION_ID,
                          .ttl_ms = TTL_KEEP,
                          .fence = slice_of(noise, 300),
                          .number = 1,
                          .token = slice_of(noise, 200)};
    struct reply rep = {.err = DKV_NOT_FOUND, .detail = slice_of(noise, 500), .node = slice_str("n1")};
    bool done = false;
    for (int n = 0; !done; n++) {
        ck_assert_int_lt(n, 100);
        struct buf bytes = {0};
        mem_fail_after(n);
        native_put_request(&bytes, 1, &req);
        native_put_reply(&bytes, 1, &rep);
        mem_fail_after(-1);
        done = buf_ok(&bytes);
        buf_fini(&bytes);
    }
}
END_TEST

Suite *native_suite(void)
{
    Suite *suite = suite_create("native");
    TCase *cases = tcase_create("native");
    tcase_add_checked_fixture(cases, make_noise, NULL);
    tcase_add_loop_test(cases, a_random_request_comes_back, 0, 600);
    tcase_add_loop_test(cases, a_random_reply_comes_back, 0, 200);
    tcase_add_loop_test(cases, what_nodes_pass_on_comes_back_unless_it_is_cut, 0, 200);
    tcase_add_test(cases, the_largest_values_and_bodies_fit_a_request);
    tcase_add_test(cases, clients_say_until_and_nodes_say_not_after);
    tcase_add_test(cases, only_nodes_ask_a_watch_to_answer_at_once);
    tcase_add_test(cases, the_bytes_between_nodes_are_those_of_the_protocol);
    tcase_add_loop_test(cases, what_an_operation_has_looks_so, 0,
                        (int)(sizeof golden_requests / sizeof golden_requests[0]));
    tcase_add_test(cases, messages_look_as_the_protocol_says);
    tcase_add_loop_test(cases, a_damaged_message_does_no_harm, 0, 20);
    tcase_add_test(cases, encoding_survives_every_failed_allocation);
    suite_add_tcase(suite, cases);
    return suite;
}
