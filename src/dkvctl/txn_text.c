/* txn_text.c - reading a transaction line by line. */
#include "dkvctl/txn_text.h"

#include "base/limits.h"
#include "base/text.h"
#include "dkvctl/words.h"
#include "proto/txn.h"

#include <string.h>

struct txn_text {
    unsigned part; /* enum txn_part; 0: before the first */
    struct txn_counts counts;
    struct buf compares; /* encoded */
    struct buf ops;      /* of then, behind them those of else */
    struct buf value;    /* of this line, decoded */
    struct buf *why;
};

static dkv_err txn_text_refuse(struct txn_text *t, const char *what)
{
    buf_put_text(t->why, what);
    return DKV_CONFIG;
}

static dkv_err txn_text_too_large(struct txn_text *t, const char *what, unsigned max)
{
    buf_printf(t->why, "%s %u", what, max);
    return DKV_TOO_LARGE;
}

static dkv_err txn_text_check_key(struct txn_text *t, struct slice key)
{
    if (key.len == 0) {
        return txn_text_refuse(t, "the key is empty");
    }
    return key.len <= KEY_BYTES_MAX ? DKV_OK
                                    : txn_text_too_large(t, "bytes of a key are at most", KEY_BYTES_MAX);
}

/* ---- comparisons -------------------------------------------------------------------------------------- */

static const struct {
    const char *word;
    enum condition condition; /* CONDITION_NONE: the value */
    int words;                /* with the key, '=' and what it is to be */
} txn_text_compares[] = {
    {"value", CONDITION_NONE, 4},     {"id", CONDITION_ID, 4},          {"version", CONDITION_VERSION, 4},
    {"exists", CONDITION_PRESENT, 2}, {"missing", CONDITION_ABSENT, 2},
};
#define TXN_TEXT_COMPARES (sizeof txn_text_compares / sizeof txn_text_compares[0])

static dkv_err txn_text_put_compare(struct txn_text *t, size_t kind, char **words)
{
    struct txn_compare compare = {.key = slice_str(words[1]), .condition = txn_text_compares[kind].condition};
    compare.by_value = compare.condition == CONDITION_NONE;
    dkv_err err = txn_text_check_key(t, compare.key);
    if (err != DKV_OK) {
        return err;
    }
    if (compare.by_value) {
        compare.value = slice_str(words[3]);
    } else if (txn_text_compares[kind].words == 4 &&
               text_parse_u64(slice_str(words[3]), &compare.number) != DKV_OK) {
        return txn_text_refuse(t, "ids and versions are whole numbers");
    }
    if (t->counts.compares == TXN_COMPARES_MAX) {
        return txn_text_too_large(t, "comparisons are at most", TXN_COMPARES_MAX);
    }
    t->counts.compares++;
    txn_put_compare(&t->compares, &compare);
    return DKV_OK;
}

static dkv_err txn_text_take_compare(struct txn_text *t, int n, char **words)
{
    for (size_t i = 0; i < TXN_TEXT_COMPARES; i++) {
        if (strcmp(words[0], txn_text_compares[i].word) != 0) {
            continue;
        }
        bool fits = n == txn_text_compares[i].words && (n == 2 || strcmp(words[2], "=") == 0);
        return fits ? txn_text_put_compare(t, i, words)
                    : txn_text_refuse(t, txn_text_compares[i].words == 2
                                             ? "it takes a key"
                                             : "it takes KEY = and what it is to be");
    }
    return txn_text_refuse(t, "a comparison is value, id, version, exists or missing");
}

/* ---- operations --------------------------------------------------------------------------------------- */

struct txn_text_put {
    const char *words[3]; /* put, key, value */
    int n;
    bool hex;
    bool base64;
    bool keep_ttl;
    const char *ttl;
};

/* Tell the flags from the words; false: a flag is none. */
static bool txn_text_sort_words(struct txn_text_put *p, int n, char **words)
{
    bool flags_over = false;
    for (int i = 0; i < n; i++) {
        bool is_flag = !flags_over && strncmp(words[i], "--", 2) == 0;
        if (!is_flag) {
            if (p->n == 3) {
                return false;
            }
            p->words[p->n++] = words[i];
        } else if (words[i][2] == '\0') {
            flags_over = true;
        } else if (strcmp(words[i], "--hex") == 0) {
            p->hex = true;
        } else if (strcmp(words[i], "--base64") == 0) {
            p->base64 = true;
        } else if (strcmp(words[i], "--keep-ttl") == 0) {
            p->keep_ttl = true;
        } else if (strcmp(words[i], "--ttl") == 0 && i + 1 < n) {
            p->ttl = words[++i];
        } else {
            return false;
        }
    }
    return p->n == 3 && !(p->hex && p->base64) && !(p->keep_ttl && p->ttl != NULL);
}

#define TXN_TEXT_TTL "--ttl has to be from 1ms to a hundred years"

static bool txn_text_read_ttl(const char *text, struct txn_op *op)
{
    return text_parse_duration(slice_str(text), &op->ttl_ms) == DKV_OK && op->ttl_ms > 0 &&
           op->ttl_ms <= TTL_MS_MAX;
}

static dkv_err txn_text_take_put(struct txn_text *t, int n, char **words, struct txn_op *op)
{
    struct txn_text_put p = {0};
    if (!txn_text_sort_words(&p, n, words)) {
        return txn_text_refuse(t,
                               "put takes KEY VALUE [--ttl D|--keep-ttl] [--hex|--base64]; quote the value");
    }
    struct slice text = slice_str(p.words[2]);
    op->key = slice_str(p.words[1]);
    op->value = text;
    op->ttl_ms = p.keep_ttl ? TTL_KEEP : TTL_NONE;
    if (p.ttl != NULL && !txn_text_read_ttl(p.ttl, op)) {
        return txn_text_refuse(t, TXN_TEXT_TTL);
    }
    if ((p.hex || p.base64) && text.len > 0) {
        dkv_err err = p.hex ? text_parse_hex(text, &t->value) : text_parse_base64(text, &t->value);
        if (err != DKV_OK) {
            return txn_text_refuse(t, p.hex ? "the value is not hex" : "the value is not base64");
        }
        op->value = buf_slice(&t->value);
    }
    return op->value.len <= VALUE_BYTES_MAX
               ? DKV_OK
               : txn_text_too_large(t, "bytes of a value are at most", VALUE_BYTES_MAX);
}

static dkv_err txn_text_take_touch(struct txn_text *t, int n, char **words, struct txn_op *op)
{
    op->key = slice_str(n > 1 ? words[1] : "");
    if (n == 3 && strcmp(words[2], "--persist") == 0) {
        return DKV_OK;
    }
    if (n != 4 || strcmp(words[2], "--ttl") != 0) {
        return txn_text_refuse(t, "touch takes KEY --ttl D, or KEY --persist");
    }
    return txn_text_read_ttl(words[3], op) ? DKV_OK : txn_text_refuse(t, TXN_TEXT_TTL);
}

static dkv_err txn_text_take_incr(struct txn_text *t, int n, char **words, struct txn_op *op)
{
    op->delta = 1;
    op->key = slice_str(n > 1 ? words[1] : "");
    if (n < 2 || n > 3) {
        return txn_text_refuse(t, "incr takes KEY [N]");
    }
    return n == 2 || text_parse_i64(slice_str(words[2]), &op->delta) == DKV_OK
               ? DKV_OK
               : txn_text_refuse(t, "N has to be a whole number of 64 bits");
}

static dkv_err txn_text_take_key(struct txn_text *t, int n, char **words, struct txn_op *op)
{
    op->key = slice_str(n > 1 ? words[1] : "");
    return n == 2 ? DKV_OK : txn_text_refuse(t, "it takes one key");
}

static dkv_err txn_text_read_op(struct txn_text *t, int n, char **words, struct txn_op *op)
{
    if (strcmp(words[0], "put") == 0) {
        op->kind = TXN_PUT;
        return txn_text_take_put(t, n, words, op);
    }
    if (strcmp(words[0], "incr") == 0) {
        op->kind = TXN_INCR;
        return txn_text_take_incr(t, n, words, op);
    }
    if (strcmp(words[0], "touch") == 0) {
        op->kind = TXN_TOUCH;
        return txn_text_take_touch(t, n, words, op);
    }
    if (strcmp(words[0], "delete") == 0) {
        op->kind = TXN_DELETE;
        return txn_text_take_key(t, n, words, op);
    }
    if (strcmp(words[0], "get") == 0) {
        op->kind = TXN_GET;
        return txn_text_take_key(t, n, words, op);
    }
    return txn_text_refuse(t, "an operation is put, delete, incr, touch or get");
}

static dkv_err txn_text_take_op(struct txn_text *t, int n, char **words)
{
    struct txn_op op = {0};
    uint32_t *count = t->part == TXN_THEN ? &t->counts.then_ops : &t->counts.else_ops;
    buf_reset(&t->value);
    dkv_err err = txn_text_read_op(t, n, words, &op);
    err = err == DKV_OK ? txn_text_check_key(t, op.key) : err;
    if (err != DKV_OK) {
        return err;
    }
    if (*count == TXN_OPS_MAX) {
        return txn_text_too_large(t, "operations of a part are at most", TXN_OPS_MAX);
    }
    ++*count;
    txn_put_op(&t->ops, &op);
    return DKV_OK;
}

/* ---- lines -------------------------------------------------------------------------------------------- */

/* The part that a line begins; 0: it begins none. */
static unsigned txn_text_heading(int n, char **words)
{
    static const char *const names[] = {[TXN_COMPARE] = "if", [TXN_THEN] = "then", [TXN_ELSE] = "else"};
    for (unsigned part = TXN_COMPARE; n == 1 && part <= TXN_ELSE; part++) {
        if (strcmp(words[0], names[part]) == 0) {
            return part;
        }
    }
    return 0;
}

static dkv_err txn_text_take_words(struct txn_text *t, int n, char **words)
{
    unsigned heading = txn_text_heading(n, words);
    if (heading != 0) {
        if (heading <= t->part || (heading == TXN_ELSE && t->part != TXN_THEN)) {
            return txn_text_refuse(t, "the parts are if, then, else, each once and in this order");
        }
        t->part = heading;
        return DKV_OK;
    }
    if (t->part == 0) {
        return txn_text_refuse(t, "it begins with if or then");
    }
    return t->part == TXN_COMPARE ? txn_text_take_compare(t, n, words) : txn_text_take_op(t, n, words);
}

static dkv_err txn_text_take_line(struct txn_text *t, struct slice line)
{
    struct words words;
    dkv_err err = words_split(line, &words, t->why);
    if (err == DKV_OK && words.argc > 1) {
        err = txn_text_take_words(t, words.argc - 1, words.argv + 1);
    }
    words_fini(&words);
    return err;
}

/* All lines; a refusal begins with the number of its own. */
static dkv_err txn_text_take_lines(struct txn_text *t, struct slice text)
{
    dkv_err err = DKV_OK;
    for (unsigned long number = 1; text.len > 0 && err == DKV_OK; number++) {
        struct slice line;
        size_t before = t->why->len;
        slice_cut(&text, '\n', &line);
        buf_printf(t->why, "line %lu: ", number);
        err = txn_text_take_line(t, line);
        if (err == DKV_OK) {
            buf_truncate(t->why, before);
        }
    }
    return err;
}

/* What can only be told at the end. */
static dkv_err txn_text_finish(struct txn_text *t, struct buf *body)
{
    struct txn_counts counts;
    struct slice first;
    if (t->part < TXN_THEN) {
        return txn_text_refuse(t, "there is no then");
    }
    if (t->counts.compares + t->counts.then_ops + t->counts.else_ops == 0) {
        return txn_text_refuse(t, "there is nothing to do");
    }
    size_t before = body->len;
    txn_put_counts(body, &t->counts);
    buf_put(body, buf_slice(&t->compares));
    buf_put(body, buf_slice(&t->ops));
    if (!buf_ok(&t->compares) || !buf_ok(&t->ops) || !buf_ok(body)) {
        return DKV_NO_MEMORY;
    }
    if (body->len - before > TXN_BYTES_MAX) {
        return txn_text_too_large(t, "bytes of a transaction are at most", TXN_BYTES_MAX);
    }
    dkv_err err = txn_check(buf_since(body, before), &counts, &first);
    if (err == DKV_TOO_LARGE) { /* all other limits were looked at line by line */
        return txn_text_too_large(t, "operations of a part with get or incr among put or delete are at most",
                                  TXN_MIXED_MAX);
    }
    ensure(err == DKV_OK);
    return err;
}

dkv_err txn_text_parse(struct slice text, struct buf *body, struct buf *why)
{
    struct txn_text t = {.why = why};
    dkv_err err = txn_text_take_lines(&t, text);
    if (err == DKV_OK) {
        err = txn_text_finish(&t, body);
    }
    buf_fini(&t.compares);
    buf_fini(&t.ops);
    buf_fini(&t.value);
    return err;
}
