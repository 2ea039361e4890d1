/* say.c - see say.h. */
#include "unit/front/say.h"

#include "lib/asserts.h"
#include "proto/pack.h"
#include "proto/txn.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SHOWN 64 /* bytes of a value; of a longer one its length is shown */

/* ---- answers ------------------------------------------------------------------------------------------ */

static void say_page(struct said *s, struct slice body, struct buf *out)
{
    struct pack_doc *doc = pack_doc_new();
    const struct pack_value *v = NULL;
    struct slice bytes;
    uint32_t n = 0;
    ck_assert_int_eq(pack_parse(doc, body, &v), DKV_OK);
    const struct pack_value *items = pack_find(v, "items");
    ck_assert(pack_get_array(items, &n));
    for (uint32_t i = 0; i < n; i++) {
        ck_assert(pack_get_bytes(pack_at(pack_at(items, i), 0), &bytes));
        buf_put_text(out, i == 0 ? "" : " ");
        buf_put(out, bytes);
        if (pack_get_bytes(pack_at(pack_at(items, i), 1), &bytes)) {
            buf_put_text(out, "=");
            buf_put(out, bytes);
        }
    }
    buf_reset(&s->next);
    if (pack_get_bytes(pack_find(v, "next"), &bytes)) {
        buf_put(&s->next, bytes);
        buf_put_text(out, " | ");
        buf_put(out, bytes);
    }
    pack_doc_free(doc);
}

static void say_results(struct slice body, struct buf *out)
{
    struct txn_results r;
    ck_assert_int_eq(txn_results_init(&r, body), DKV_OK);
    buf_put_text(out, r.then_taken ? "then" : "else");
    for (uint32_t i = 0; i < r.n; i++) {
        struct txn_result result;
        ck_assert_int_eq(txn_next_result(&r, &result), DKV_OK);
        buf_put_text(out, " ");
        if (result.err != DKV_OK) {
            buf_printf(out, "!%d", (int)result.err);
        } else if (result.value.len == 0) {
            buf_put_text(out, ".");
        } else if (result.value.len > SHOWN) {
            buf_printf(out, "<%zu>", result.value.len);
        } else {
            buf_put(out, result.value);
        }
    }
}

static void say_plain(const struct reply *reply, struct buf *out)
{
    buf_put_text(out, "ok");
    if (reply->value.len > 0) {
        buf_put_text(out, " ");
        buf_put(out, reply->value);
    }
    if (reply->version > 0) {
        buf_printf(out, " v%" PRIu64, reply->version);
    }
    if (reply->count > 0) {
        buf_printf(out, " n%" PRIu64, reply->count);
    }
    buf_put_text(out, reply->more ? " more" : "");
    buf_put_text(out, reply->ttl_ms > 0 ? " ttl" : "");
    buf_put_text(out, reply->repeated ? " again" : "");
}

static bool say_has_results(enum op op)
{
    return op == OP_TXN || op == OP_MGET || op == OP_MPUT;
}

void said_done(struct router_call *call, const struct reply *reply)
{
    struct said *s = CONTAINER(call, struct said, call);
    struct buf out = {0};
    s->done = true;
    s->err = reply->err;
    s->id = reply->id;
    s->repeated = reply->repeated;
    s->bytes = reply->value.len;
    if (reply->err != DKV_OK) {
        buf_printf(&out, "!%d ", (int)reply->err);
        buf_put(&out, reply->detail);
    } else if (call->request.op == OP_SCAN) {
        say_page(s, reply->value, &out);
    } else if (say_has_results(call->request.op)) {
        say_results(reply->value, &out);
    } else {
        say_plain(reply, &out);
    }
    snprintf(s->text, sizeof s->text, "%s", buf_text(&out));
    buf_fini(&out);
}

void said_fini(struct said *s)
{
    buf_fini(&s->next);
}

void say_begin(struct world *w, uint32_t node, const struct request *q, struct said *s)
{
    said_fini(s);
    *s = (struct said){.call = {.request = *q, .cb = said_done}};
    router_submit(w->hosts[node].router, &s->call);
}

void say_wait(struct world *w, struct said *s)
{
    for (uint64_t end = w->now_ms + 20000; !s->done && w->now_ms < end;) {
        world_step(w, w->now_ms + 1);
    }
    ck_assert(s->done);
}

const char *say(struct world *w, uint32_t node, const struct request *q, struct said *s)
{
    say_begin(w, node, q, s);
    say_wait(w, s);
    return s->text;
}

/* ---- bodies ------------------------------------------------------------------------------------------- */

#define WORDS 4
#define WORD  64

/* The words of text up to one of the characters in ends; returns what follows it, NULL at the end. */
static const char *say_words(const char *text, const char *ends, char words[WORDS][WORD], int *n)
{
    size_t len = strcspn(text, ends);
    char part[256];
    char *rest = part;
    char *word;
    ck_assert_uint_lt(len, sizeof part);
    memcpy(part, text, len);
    part[len] = '\0';
    *n = 0;
    while ((word = strtok_r(rest, " ", &rest)) != NULL) {
        ck_assert_int_lt(*n, WORDS);
        snprintf(words[(*n)++], WORD, "%s", word);
    }
    return text[len] == '\0' ? NULL : text + len + 1;
}

static void say_op(struct buf *out, char words[WORDS][WORD])
{
    struct txn_op op = {.kind = TXN_GET, .key = slice_str(words[1])};
    if (strcmp(words[0], "put") == 0) {
        op.kind = TXN_PUT;
        op.value = slice_str(words[2]);
    } else if (strcmp(words[0], "del") == 0) {
        op.kind = TXN_DELETE;
    } else if (strcmp(words[0], "incr") == 0) {
        op.kind = TXN_INCR;
        op.delta = strtoll(words[2], NULL, 10);
    }
    txn_put_op(out, &op);
}

static void say_compare(struct buf *out, char words[WORDS][WORD], int n)
{
    struct txn_compare c = {.key = slice_str(words[0]), .condition = CONDITION_PRESENT};
    if (strcmp(words[1], "absent") == 0) {
        c.condition = CONDITION_ABSENT;
    } else if (strcmp(words[1], "is") == 0) {
        c = (struct txn_compare){.key = c.key, .by_value = true, .value = slice_str(words[2])};
    } else if (strcmp(words[1], "version") == 0) {
        c.condition = CONDITION_VERSION;
        c.number = strtoull(words[2], NULL, 10);
    }
    ck_assert_int_ge(n, 2);
    txn_put_compare(out, &c);
}

/* One of the three lists, written; how many it has. */
static uint32_t say_list(struct buf *out, const char *text, size_t len, bool compares)
{
    char part[512];
    char words[WORDS][WORD];
    uint32_t count = 0;
    ck_assert_uint_lt(len, sizeof part);
    memcpy(part, text, len);
    part[len] = '\0';
    for (const char *at = part; at != NULL;) {
        int n = 0;
        memset(words, 0, sizeof words);
        at = say_words(at, ",", words, &n);
        if (n > 0 && compares) {
            say_compare(out, words, n);
        } else if (n > 0) {
            say_op(out, words);
        }
        count += n > 0;
    }
    return count;
}

void txn_body(struct buf *out, const char *text)
{
    struct buf lists = {0};
    uint32_t n[3] = {0};
    for (int i = 0; i < 3; i++) {
        size_t len = strcspn(text, "|");
        n[i] = say_list(&lists, text, len, i == 0);
        text += text[len] == '\0' ? len : len + 1;
    }
    struct txn_counts counts = {n[0], n[1], n[2]};
    txn_put_counts(out, &counts);
    buf_put(out, buf_slice(&lists));
    buf_fini(&lists);
}

/* text has a form like "a=1 b=2" or "a b". */
static void say_many(struct buf *out, const char *text, enum txn_op_kind kind)
{
    struct buf ops = {0};
    struct txn_counts counts = {0};
    while (*text != '\0') {
        size_t len = strcspn(text, " ");
        size_t key = strcspn(text, "= ");
        struct txn_op op = {.kind = kind, .key = slice_of(text, key)};
        if (key < len) {
            op.value = slice_of(text + key + 1, len - key - 1);
        }
        txn_put_op(&ops, &op);
        counts.then_ops++;
        text += len + (text[len] == ' ');
    }
    txn_put_counts(out, &counts);
    buf_put(out, buf_slice(&ops));
    buf_fini(&ops);
}

void mget_body(struct buf *out, const char *keys)
{
    say_many(out, keys, TXN_GET);
}

void mput_body(struct buf *out, const char *puts)
{
    say_many(out, puts, TXN_PUT);
}

struct slice value_for(enum op op, const char *text, struct buf *body)
{
    if (op == OP_TXN) {
        txn_body(body, text);
    } else if (op == OP_MGET) {
        mget_body(body, text);
    } else if (op == OP_MPUT) {
        mput_body(body, text);
    } else {
        return slice_str(text);
    }
    return buf_slice(body);
}
