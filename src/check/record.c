/* record.c - the members of a line, one after the other. A further member is a row in the first table. */
#include "check/record.h"

#include "base/text.h"
#include "check/record_fact.h"
#include "proto/json.h"

#include <inttypes.h>
#include <stdio.h>

enum record_member {
    RECORD_CLIENT,
    RECORD_OP,
    RECORD_KEY,
    RECORD_VALUE,
    RECORD_CALL,
    RECORD_RETURN,
    RECORD_OUTCOME,
    RECORD_MEMBERS
};

static const char *const record_members[RECORD_MEMBERS] = {
    [RECORD_CLIENT] = "client",  [RECORD_OP] = "op",     [RECORD_KEY] = "key",
    [RECORD_VALUE] = "value",    [RECORD_CALL] = "call", [RECORD_RETURN] = "return",
    [RECORD_OUTCOME] = "outcome"};

static const char *const record_verbs[MODEL_VERBS] = {[MODEL_PUT] = "put",
                                                      [MODEL_GET] = "get",
                                                      [MODEL_DELETE] = "delete",
                                                      [MODEL_CAS] = "cas",
                                                      [MODEL_INCR] = "incr"};

static const char *const record_outcomes[MODEL_OUTCOMES] = {[MODEL_OK] = "ok",
                                                            [MODEL_NOT_FOUND] = "not_found",
                                                            [MODEL_CONDITION] = "condition",
                                                            [MODEL_FAIL] = "fail",
                                                            [MODEL_UNKNOWN] = "unknown"};

/* A line taken apart. */
struct record {
    const struct json *members[RECORD_MEMBERS];
    struct model_op op;
    uint64_t call;
    uint64_t ret;
    uint32_t client;
};

/* ---- reading ------------------------------------------------------------------------------------------ */

static dkv_err record_refuse(struct buf *why, const char *what)
{
    buf_put_text(why, what);
    return DKV_MALFORMED;
}

/* The names of the other lines' members that no operation has. */
static bool record_is_of_rules(const char *name)
{
    return strcmp(name, "rule") == 0 || strcmp(name, "total") == 0;
}

static dkv_err record_find_members(struct record *r, const struct json *root, struct buf *why)
{
    bool is_fact = record_fact_is(root);
    void *at = NULL;
    const char *name;
    const struct json *value;
    while (json_next(root, &at, &name, &value)) {
        unsigned m = 0;
        while (m < RECORD_MEMBERS && strcmp(record_members[m], name) != 0) {
            m++;
        }
        if (m < RECORD_MEMBERS) {
            r->members[m] = value;
        } else if (strncmp(name, "x_", 2) != 0 && !record_fact_has_member(name) &&
                   !(is_fact && record_is_of_rules(name))) {
            buf_put_text(why, "unknown member ");
            text_escape(slice_str(name), 40, why);
            return DKV_MALFORMED;
        }
    }
    return DKV_OK;
}

/* The place of a word in a list; n: it is not there. */
static unsigned record_find_word(const struct json *v, const char *const *words, unsigned n)
{
    struct slice word;
    struct buf scratch = {0};
    unsigned i = 0;
    if (!json_get_bytes(v, &word, &scratch)) {
        i = n;
    }
    while (i < n && !slice_eq(word, slice_str(words[i]))) {
        i++;
    }
    buf_fini(&scratch);
    return i;
}

dkv_err record_read_outcome(const struct json *v, enum model_outcome *out, struct buf *why)
{
    unsigned outcome = record_find_word(v, record_outcomes, MODEL_OUTCOMES);
    if (outcome == MODEL_OUTCOMES) {
        return record_refuse(why, "outcome is not ok, not_found, condition, fail or unknown");
    }
    *out = (enum model_outcome)outcome;
    return DKV_OK;
}

static dkv_err record_read_words(struct record *r, struct buf *why)
{
    unsigned verb = record_find_word(r->members[RECORD_OP], record_verbs, MODEL_VERBS);
    if (verb == MODEL_VERBS) {
        return record_refuse(why, "op is not put, get, delete, cas or incr");
    }
    r->op.verb = (enum model_verb)verb;
    dkv_err err = record_read_outcome(r->members[RECORD_OUTCOME], &r->op.outcome, why);
    if (err == DKV_OK && !model_may_end(r->op.verb, r->op.outcome)) {
        buf_printf(why, "a %s has no outcome %s", record_verbs[verb], record_outcomes[r->op.outcome]);
        return DKV_MALFORMED;
    }
    return err;
}

static dkv_err record_read_times(struct record *r, struct buf *why)
{
    bool known = r->op.outcome != MODEL_UNKNOWN;
    const struct json *ret = r->members[RECORD_RETURN];
    if (!json_get_number(r->members[RECORD_CALL], &r->call)) {
        return record_refuse(why, "call is not a whole number");
    }
    if (!json_get_number(ret, &r->ret)) {
        return known || !json_is_nothing(ret) ? record_refuse(why, "return is not a whole number") : DKV_OK;
    }
    return r->ret < r->call ? record_refuse(why, "return is before call") : DKV_OK;
}

/* A string or the base64 form as a value of the register, null as a missing one when that is allowed. */
static bool record_read_bytes(struct record_reader *reader, const struct json *v, bool or_null,
                              struct model_value *out)
{
    struct slice bytes;
    if (v != NULL && json_is_nothing(v)) {
        *out = model_missing();
        return or_null;
    }
    if (!json_get_bytes(v, &bytes, &reader->scratch)) {
        return false;
    }
    *out = history_value(reader->history, bytes);
    return true;
}

static dkv_err record_read_cas(struct record_reader *reader, struct record *r, struct buf *why)
{
    const struct json *v = r->members[RECORD_VALUE];
    bool good = json_len(v) == 2 && record_read_bytes(reader, json_at(v, 0), true, &r->op.a) &&
                record_read_bytes(reader, json_at(v, 1), true, &r->op.b);
    return good ? DKV_OK : record_refuse(why, "value of a cas is not [expected,new], strings or null");
}

static dkv_err record_read_incr(struct record *r, struct buf *why)
{
    const struct json *v = r->members[RECORD_VALUE];
    int64_t by = 0;
    int64_t result = 0;
    bool ok = r->op.outcome == MODEL_OK;
    bool good = json_len(v) == 2 && json_get_signed(json_at(v, 0), &by) &&
                (ok ? json_get_signed(json_at(v, 1), &result) : json_is_nothing(json_at(v, 1)));
    r->op.a = model_number(by);
    r->op.b = model_number(result);
    return good ? DKV_OK
                : record_refuse(why, "value of an incr is not [by,result], result a number when it is ok, "
                                     "else null");
}

static dkv_err record_read_value(struct record_reader *reader, struct record *r, struct buf *why)
{
    const struct json *v = r->members[RECORD_VALUE];
    bool is_answer = r->op.verb == MODEL_GET && r->op.outcome == MODEL_OK;
    if (r->op.verb == MODEL_CAS) {
        return record_read_cas(reader, r, why);
    }
    if (r->op.verb == MODEL_INCR) {
        return record_read_incr(r, why);
    }
    if (r->op.verb == MODEL_PUT || is_answer) {
        return record_read_bytes(reader, v, false, &r->op.a) ? DKV_OK
                                                             : record_refuse(why, "value is not a string");
    }
    return json_is_nothing(v) ? DKV_OK : record_refuse(why, "value is not null, but nothing was read");
}

dkv_err record_read_client(struct record_reader *reader, const struct json *v, uint32_t *client,
                           struct buf *why)
{
    uint64_t number;
    struct slice name;
    char digits[24];
    if (json_get_number(v, &number)) {
        int len = snprintf(digits, sizeof digits, "%" PRIu64, number);
        name = slice_of(digits, (size_t)len);
    } else if (!json_get_bytes(v, &name, &reader->scratch)) {
        return record_refuse(why, "client is neither a string nor a whole number");
    }
    *client = history_client(reader->history, name);
    return DKV_OK;
}

static bool record_is_answered(const struct model_op *op)
{
    return op->outcome == MODEL_OK || op->outcome == MODEL_NOT_FOUND;
}

/* What the operation says beside its value: a change or a read. */
static struct fact record_fact_of(const struct record *r, uint32_t number)
{
    static const enum fact_kind kinds[MODEL_VERBS] = {[MODEL_PUT] = FACT_WRITE,
                                                      [MODEL_GET] = FACT_READ,
                                                      [MODEL_DELETE] = FACT_WRITE,
                                                      [MODEL_CAS] = FACT_WRITE,
                                                      [MODEL_INCR] = FACT_WRITE};
    struct fact f = record_fact_base(number);
    bool swaps = r->op.verb == MODEL_CAS || r->op.verb == MODEL_INCR;
    f.kind = r->op.outcome == MODEL_NOT_FOUND ? FACT_READ : kinds[r->op.verb];
    f.value = swaps ? r->op.b : r->op.a;
    if (r->op.verb == MODEL_DELETE || r->op.outcome == MODEL_NOT_FOUND) {
        f.value = model_missing();
    }
    f.client = r->client;
    f.call = r->call;
    f.ret = r->op.outcome == MODEL_UNKNOWN ? HISTORY_NEVER : r->ret;
    return f;
}

/* Everything was found good but the key. */
static dkv_err record_add(struct record_reader *reader, struct record *r, const struct json *root,
                          uint32_t number, struct buf *why)
{
    struct history *h = reader->history;
    struct fact fact = record_fact_of(r, number);
    struct slice key;
    if (history_count(h) == HISTORY_OPS_MAX) {
        buf_printf(why, "more than %u operations", HISTORY_OPS_MAX);
        return DKV_MALFORMED;
    }
    if (!json_get_bytes(r->members[RECORD_KEY], &key, &reader->scratch)) {
        return record_refuse(why, "key is not a string");
    }
    fact.key = history_key(h, key);
    dkv_err err = record_fact_read_members(reader, root, &fact, why);
    if (err != DKV_OK) {
        return err;
    }
    bool removes = fact.kind == FACT_WRITE && (fact.value.kind == MODEL_MISSING || fact.lease != 0);
    if (removes && r->op.outcome == MODEL_UNKNOWN) {
        fact.kind = FACT_LOST;
    }
    if ((record_is_answered(&r->op) || fact.kind == FACT_LOST) && record_fact_tells(&fact)) {
        facts_add(history_facts(h), &fact);
    }
    if (r->op.verb == MODEL_GET && fact.consistency != READ_LINEARIZABLE) {
        return DKV_OK; /* it promised less than the search asks for */
    }
    uint32_t handle = history_call(h, r->client, key, &r->op, r->call);
    history_return(h, handle, r->op.outcome, r->op.verb == MODEL_GET ? r->op.a : r->op.b, r->ret);
    history_set_line(h, handle, number);
    return history_ok(h) ? DKV_OK : DKV_NO_MEMORY;
}

static dkv_err record_take_apart(struct record_reader *reader, struct record *r, struct buf *why)
{
    dkv_err err = record_read_words(r, why);
    if (err == DKV_OK) {
        err = record_read_times(r, why);
    }
    if (err == DKV_OK) {
        err = record_read_value(reader, r, why);
    }
    return err == DKV_OK ? record_read_client(reader, r->members[RECORD_CLIENT], &r->client, why) : err;
}

static dkv_err record_read_operation(struct record_reader *reader, const struct json *root, struct record *r,
                                     uint32_t number, struct buf *why)
{
    dkv_err err = record_take_apart(reader, r, why);
    return err == DKV_OK ? record_add(reader, r, root, number, why) : err;
}

dkv_err record_read(struct record_reader *r, struct slice line, uint32_t number, struct buf *why)
{
    struct json *root = NULL;
    struct buf said = {0};
    struct record record = {0};
    dkv_err err = json_parse(line, &root, &said);
    if (err == DKV_MALFORMED) {
        /* jansson counts lines; here it always sees one, and says so for nothing. */
        static const char first[] = "line 1: ";
        buf_consume(&said, slice_has_prefix(buf_slice(&said), slice_str(first)) ? strlen(first) : 0);
        buf_put_text(why, "not JSON: ");
        buf_put(why, buf_slice(&said));
    }
    buf_fini(&said);
    if (err == DKV_OK) {
        err = record_find_members(&record, root, why);
    }
    if (err == DKV_OK) {
        err = record_fact_is(root) ? record_fact_read(r, root, number, why)
                                   : record_read_operation(r, root, &record, number, why);
    }
    json_free(root);
    return history_ok(r->history) ? err : DKV_NO_MEMORY;
}

void record_reader_fini(struct record_reader *r)
{
    buf_fini(&r->scratch);
}

/* ---- writing ------------------------------------------------------------------------------------------ */

static struct json *record_value(const struct history *h, struct model_value v)
{
    char scratch[24];
    return v.kind == MODEL_MISSING ? json_new_null() : json_new_bytes(history_bytes(h, v, scratch));
}

static struct json *record_values(const struct history *h, const struct model_op *op)
{
    if (op->verb == MODEL_PUT || (op->verb == MODEL_GET && op->outcome == MODEL_OK)) {
        return record_value(h, op->a);
    }
    if (op->verb != MODEL_CAS && op->verb != MODEL_INCR) {
        return json_new_null();
    }
    struct json *pair = json_new_array();
    if (op->verb == MODEL_CAS) {
        json_add(pair, record_value(h, op->a));
        json_add(pair, record_value(h, op->b));
    } else {
        json_add(pair, json_new_signed(op->a.n));
        json_add(pair, op->outcome == MODEL_OK ? json_new_signed(op->b.n) : json_new_null());
    }
    return pair;
}

dkv_err record_put(const struct history *h, uint32_t handle, struct buf *out)
{
    const struct history_op *op = history_get(h, handle);
    bool returned = op->ret != HISTORY_NEVER;
    struct json *root = json_new_object();
    json_set(root, "client", json_new_bytes(history_client_name(h, op->client)));
    json_set(root, "op", json_new_text(record_verbs[op->op.verb]));
    json_set(root, "key", json_new_bytes(history_key_name(h, op->key)));
    json_set(root, "value", record_values(h, &op->op));
    json_set(root, "call", json_new_number(op->call));
    json_set(root, "return", returned ? json_new_number(op->ret) : json_new_null());
    json_set(root, "outcome", json_new_text(record_outcomes[op->op.outcome]));
    dkv_err err = json_dump(root, out);
    if (err == DKV_OK) {
        buf_put_u8(out, '\n');
        err = buf_ok(out) ? DKV_OK : DKV_NO_MEMORY;
    }
    return err;
}
