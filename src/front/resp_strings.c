/* resp_strings.c - commands about one key and its value.
 *
 * Each is one request of the store, that is, one read or one log entry, save APPEND: it reads, and puts the
 * longer value if the key has not changed since; else the refused put tells what there is now, and it tries
 * again. Of those who try at once one always succeeds. */
#include "front/resp_internal.h"
#include "proto/value.h"

bool resp_get_ask(struct resp_ask *a, const struct resp_out *out)
{
    (void)out;
    a->ask.call.request = (struct request){.op = OP_GET, .key = resp_next(&a->args)};
    return true;
}

enum told resp_value_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    (void)a;
    if (reply->err == DKV_OK) {
        resp_put_bytes(out, value_unmarked(reply->value));
    } else {
        resp_put_nothing(out);
    }
    return TOLD;
}

enum told resp_length_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    (void)a;
    resp_put_number(out, reply->err == DKV_OK ? (int64_t)value_unmarked(reply->value).len : 0);
    return TOLD;
}

/* ---- SET and its kin ---------------------------------------------------------------------------------- */

/* What SET may say behind the value. */
struct set_terms {
    enum condition condition;
    bool wants_old;
    bool keeps_ttl;
    bool has_ttl;
    struct slice ttl;
    unsigned ttl_unit;
};

static const struct {
    const char *word;
    unsigned unit;
} set_ttls[] = {{"ex", RESP_SECONDS}, {"px", 0}, {"exat", RESP_SECONDS | RESP_MOMENT}, {"pxat", RESP_MOMENT}};

static bool set_take_ttl(struct set_terms *terms, struct slice word, struct resp_args *args)
{
    for (size_t i = 0; i < sizeof set_ttls / sizeof set_ttls[0]; i++) {
        bool contradicts = terms->keeps_ttl || (terms->has_ttl && terms->ttl_unit != set_ttls[i].unit);
        if (text_is(word, set_ttls[i].word) && args->n > 0 && !contradicts) {
            terms->has_ttl = true;
            terms->ttl = resp_next(args);
            terms->ttl_unit = set_ttls[i].unit;
            return true;
        }
    }
    return false;
}

/* False: a word that is none, or that contradicts another. */
static bool set_take_terms(struct set_terms *terms, struct resp_args *args)
{
    while (args->n > 0) {
        struct slice word = resp_next(args);
        if (text_is(word, "nx") && terms->condition != CONDITION_PRESENT) {
            terms->condition = CONDITION_ABSENT;
        } else if (text_is(word, "xx") && terms->condition != CONDITION_ABSENT) {
            terms->condition = CONDITION_PRESENT;
        } else if (text_is(word, "get")) {
            terms->wants_old = true;
        } else if (text_is(word, "keepttl") && !terms->has_ttl) {
            terms->keeps_ttl = true;
        } else if (!set_take_ttl(terms, word, args)) {
            return false;
        }
    }
    return true;
}

/* Put value for so long. Whoever sets a key to a moment that has passed is rid of it. False: no time to live,
 * and that was told. */
static bool set_for(struct resp_ask *a, struct slice text, unsigned unit, const struct resp_out *out)
{
    struct request *q = &a->ask.call.request;
    int64_t number = 0;
    int64_t ttl_ms = 0;
    if (text_parse_printed_i64(text, &number) != DKV_OK) {
        resp_fail(out, RESP_NO_NUMBER);
        return false;
    }
    if (number <= 0 || !resp_ttl(a, number, unit, &ttl_ms)) {
        resp_fail(out, "invalid expire time in '%s' command", a->command->name);
        return false;
    }
    q->op = ttl_ms > 0 ? OP_PUT : OP_DELETE;
    q->value = ttl_ms > 0 ? q->value : slice_of(NULL, 0);
    q->ttl_ms = ttl_ms > 0 ? (uint64_t)ttl_ms : TTL_NONE;
    return true;
}

bool resp_set_ask(struct resp_ask *a, const struct resp_out *out)
{
    struct request *q = &a->ask.call.request;
    struct set_terms terms = {.condition = CONDITION_NONE};
    q->op = OP_PUT;
    q->key = resp_next(&a->args);
    q->value = resp_next(&a->args);
    if (!set_take_terms(&terms, &a->args)) {
        resp_fail(out, "syntax error");
        return false;
    }
    q->condition = terms.condition;
    q->want_previous = terms.wants_old;
    q->ttl_ms = terms.keeps_ttl ? TTL_KEEP : TTL_NONE;
    return !terms.has_ttl || set_for(a, terms.ttl, terms.ttl_unit, out);
}

bool resp_setnx_ask(struct resp_ask *a, const struct resp_out *out)
{
    (void)out;
    struct slice key = resp_next(&a->args);
    a->ask.call.request = (struct request){
        .op = OP_PUT, .key = key, .value = resp_next(&a->args), .condition = CONDITION_ABSENT};
    return true;
}

/* key seconds value; PSETEX: milliseconds */
bool resp_setex_ask(struct resp_ask *a, const struct resp_out *out)
{
    struct request *q = &a->ask.call.request;
    q->key = resp_next(&a->args);
    struct slice ttl = resp_next(&a->args);
    q->value = resp_next(&a->args);
    return set_for(a, ttl, text_is(slice_str(a->command->name), "setex") ? RESP_SECONDS : 0, out);
}

bool resp_getset_ask(struct resp_ask *a, const struct resp_out *out)
{
    (void)out;
    struct slice key = resp_next(&a->args);
    a->ask.call.request =
        (struct request){.op = OP_PUT, .key = key, .value = resp_next(&a->args), .want_previous = true};
    return true;
}

/* A put tells by the key's version whether there was one before. */
static bool set_found_old(enum op op, const struct reply *reply)
{
    return reply->err == DKV_CONDITION ? reply->version > 0
                                       : reply->err == DKV_OK && (op == OP_DELETE || reply->version > 1);
}

enum told resp_set_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    const struct request *q = &a->ask.call.request;
    if (q->want_previous && set_found_old(q->op, reply)) {
        resp_put_bytes(out, value_unmarked(reply->value));
    } else if (q->want_previous || reply->err == DKV_CONDITION) {
        resp_put_nothing(out);
    } else {
        resp_ok(out);
    }
    return TOLD;
}

bool resp_getdel_ask(struct resp_ask *a, const struct resp_out *out)
{
    (void)out;
    a->ask.call.request =
        (struct request){.op = OP_DELETE, .key = resp_next(&a->args), .want_previous = true};
    return true;
}

/* key [EX seconds|PX ms|EXAT second|PXAT ms|PERSIST] */
bool resp_getex_ask(struct resp_ask *a, const struct resp_out *out)
{
    struct request *q = &a->ask.call.request;
    struct set_terms terms = {.has_ttl = false};
    *q = (struct request){.op = OP_GET, .key = resp_next(&a->args)};
    if (a->args.n == 0) {
        return true;
    }
    for (bool persists = false; a->args.n > 0;) {
        struct slice word = resp_next(&a->args);
        if (text_is(word, "persist") && !terms.has_ttl) {
            persists = true;
        } else if (persists || !set_take_ttl(&terms, word, &a->args)) {
            resp_fail(out, "syntax error");
            return false;
        }
    }
    if (terms.has_ttl && !set_for(a, terms.ttl, terms.ttl_unit, out)) {
        return false;
    }
    q->op = q->op == OP_DELETE ? OP_DELETE : OP_TOUCH;
    q->want_previous = true;
    return true;
}

/* ---- APPEND ------------------------------------------------------------------------------------------- */

bool resp_change_ask(struct resp_ask *a, const struct resp_out *out)
{
    a->ask.weight = VALUE_BYTES_MAX; /* it has the value in hand between its steps */
    return resp_get_ask(a, out);
}

enum told resp_append_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    struct request *q = &a->ask.call.request;
    struct buf *value = &a->ask.body;
    if (q->op == OP_PUT && reply->err == DKV_OK) {
        resp_put_number(out, (int64_t)q->value.len);
        return TOLD;
    }
    if (!resp_may_repeat(a, out)) {
        return TOLD;
    }
    if (q->op == OP_PUT) {
        *q = (struct request){.op = OP_GET, .key = q->key};
        return TOLD_ASK;
    }
    struct resp_args args = a->args;
    buf_reset(value);
    buf_put(value, value_unmarked(reply->value));
    buf_put(value, resp_next(&args));
    *q = (struct request){
        .op = OP_PUT,
        .key = q->key,
        .value = buf_slice(value),
        .condition = CONDITION_ID,
        .condition_number = reply->id,
        .ttl_ms = TTL_KEEP,
    };
    if (!buf_ok(value)) {
        resp_put_error(out, "OOM", slice_str("out of memory"));
    }
    return buf_ok(value) ? TOLD_ASK : TOLD;
}

/* ---- numbers ------------------------------------------------------------------------------------------ */

bool resp_incr_ask(struct resp_ask *a, const struct resp_out *out)
{
    (void)out;
    bool is_down = text_is(slice_str(a->command->name), "decr");
    a->ask.call.request =
        (struct request){.op = OP_INCR, .key = resp_next(&a->args), .delta = is_down ? -1 : 1};
    return true;
}

bool resp_incrby_ask(struct resp_ask *a, const struct resp_out *out)
{
    struct request *q = &a->ask.call.request;
    bool is_down = text_is(slice_str(a->command->name), "decrby");
    q->op = OP_INCR;
    q->key = resp_next(&a->args);
    if (!resp_take_number(&a->args, &q->delta, out)) {
        return false;
    }
    if (is_down && q->delta == INT64_MIN) {
        resp_fail(out, "decrement would overflow");
        return false;
    }
    q->delta = is_down ? -q->delta : q->delta;
    return true;
}

void resp_incr_see(struct request *q, struct reply *reply)
{
    if (reply->err == DKV_NOT_A_NUMBER) {
        q->op = OP_GET;
        reply->err = DKV_OK;
    }
}

/* The store says one word for no number and for a sum that is none; Redis has two. So look at the value. */
enum told resp_incr_tell(struct resp_ask *a, const struct reply *reply, const struct resp_out *out)
{
    struct request *q = &a->ask.call.request;
    int64_t number = 0;
    if (reply->err == DKV_NOT_A_NUMBER) {
        *q = (struct request){.op = OP_GET, .key = q->key};
        return TOLD_ASK;
    }
    bool is_number = text_parse_printed_i64(value_unmarked(reply->value), &number) == DKV_OK;
    if (q->op == OP_INCR && is_number) {
        resp_put_number(out, number);
    } else {
        resp_fail(out, is_number ? "increment or decrement would overflow" : RESP_NO_NUMBER);
    }
    return TOLD;
}
