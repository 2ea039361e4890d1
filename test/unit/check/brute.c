/* brute.c - see brute.h. */
#include "brute.h"

#include "lib/asserts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- the register once more --------------------------------------------------------------------------- */

struct brute_state {
    bool there;
    char text[24];
};

static bool brute_equals(const struct brute_state *s, const char *text)
{
    return text == NULL ? !s->there : s->there && strcmp(s->text, text) == 0;
}

static void brute_set(struct brute_state *s, const char *text)
{
    *s = (struct brute_state){.there = text != NULL};
    snprintf(s->text, sizeof s->text, "%s", text == NULL ? "" : text);
}

static bool brute_sum(const struct brute_state *s, long long by, long long *sum)
{
    char *end = NULL;
    long long from = s->there ? strtoll(s->text, &end, 10) : 0;
    *sum = from + by; /* the histories stay far from 64 bits */
    return !s->there || (end != s->text && *end == '\0');
}

/* What the operation would answer, and what it does. */
static enum model_outcome brute_answer(const struct brute_op *op, struct brute_state *s, long long *sum)
{
    bool there = s->there;
    switch (op->verb) {
    case MODEL_PUT:
        brute_set(s, op->a);
        return MODEL_OK;
    case MODEL_GET:
        return there ? MODEL_OK : MODEL_NOT_FOUND;
    case MODEL_DELETE:
        brute_set(s, NULL);
        return there ? MODEL_OK : MODEL_NOT_FOUND;
    case MODEL_CAS:
        if (!brute_equals(s, op->a)) {
            return MODEL_CONDITION;
        }
        brute_set(s, op->b);
        return MODEL_OK;
    case MODEL_INCR:
        if (!brute_sum(s, op->by, sum)) {
            return MODEL_CONDITION;
        }
        s->there = true;
        snprintf(s->text, sizeof s->text, "%lld", *sum);
        return MODEL_OK;
    }
    return MODEL_FAIL;
}

static bool brute_fits(const struct brute_op *op, struct brute_state *s)
{
    long long sum = 0;
    struct brute_state before = *s;
    enum model_outcome outcome = brute_answer(op, s, &sum);
    if (op->outcome == MODEL_UNKNOWN) {
        return true;
    }
    return outcome == op->outcome &&
           (op->verb != MODEL_GET || outcome != MODEL_OK || brute_equals(&before, op->a)) &&
           (op->verb != MODEL_INCR || outcome != MODEL_OK || sum == op->result);
}

/* ---- every order -------------------------------------------------------------------------------------- */

static bool brute_precedes(const struct brute_op *a, const struct brute_op *b)
{
    return a->outcome != MODEL_UNKNOWN && a->ret < b->call;
}

/* May i come before all others of left? */
static bool brute_may_come(const struct brute_op *ops, unsigned n, unsigned left, unsigned i)
{
    for (unsigned j = 0; j < n; j++) {
        if ((left & BIT(j)) != 0 && brute_precedes(&ops[j], &ops[i])) {
            return false;
        }
    }
    return (left & BIT(i)) != 0;
}

/* Try the orders of the operations in chosen, one after the other: place d of the order stands at tried[d].
 */
static bool brute_orders(const struct brute_op *ops, unsigned n, unsigned chosen)
{
    struct brute_state states[BRUTE_OPS_MAX + 1] = {0};
    unsigned tried[BRUTE_OPS_MAX + 1] = {0};
    unsigned left[BRUTE_OPS_MAX + 1] = {chosen};
    unsigned d = 0;
    for (;;) {
        if (left[d] == 0) {
            return true;
        }
        unsigned i = tried[d]++;
        if (i < n) {
            states[d + 1] = states[d];
            if (brute_may_come(ops, n, left[d], i) && brute_fits(&ops[i], &states[d + 1])) {
                left[d + 1] = left[d] & ~BIT(i);
                tried[++d] = 0;
            }
        } else if (d-- == 0) {
            return false;
        }
    }
}

bool brute_is_ordered(const struct brute_op *ops, unsigned n)
{
    unsigned must = 0;
    unsigned may = 0;
    for (unsigned i = 0; i < n; i++) {
        must |= ops[i].outcome <= MODEL_CONDITION ? BIT(i) : 0;
        may |= ops[i].outcome == MODEL_UNKNOWN ? BIT(i) : 0;
    }
    for (unsigned some = may;; some = (some - 1) & may) {
        if (brute_orders(ops, n, must | some)) {
            return true;
        }
        if (some == 0) {
            return false;
        }
    }
}

/* ---- random histories --------------------------------------------------------------------------------- */

static const char *const brute_texts[] = {"a", "b", "1", "2", "c", "0", "d", "x"};

static const char *brute_pick(struct rng *rng, const struct brute_mix *mix, bool or_missing)
{
    uint64_t i = rng_below(rng, mix->values + (or_missing ? 1 : 0));
    return i == mix->values ? NULL : brute_texts[i];
}

static bool brute_once_in(struct rng *rng, unsigned n)
{
    return n > 0 && rng_below(rng, n) == 0;
}

static struct brute_op brute_make_call(struct rng *rng, const struct brute_mix *mix)
{
    static const enum model_verb verbs[2][8] = {
        {MODEL_PUT, MODEL_PUT, MODEL_GET, MODEL_GET, MODEL_GET, MODEL_DELETE, MODEL_CAS, MODEL_INCR},
        {MODEL_PUT, MODEL_GET, MODEL_DELETE, MODEL_CAS, MODEL_CAS, MODEL_CAS, MODEL_INCR, MODEL_INCR},
    };
    struct brute_op op = {.verb = verbs[mix->chains][rng_below(rng, 8)]};
    unsigned x = (unsigned)rng_below(rng, mix->moments);
    unsigned y = (unsigned)rng_below(rng, mix->moments);
    op.call = x < y ? x : y;
    op.ret = x < y ? y : x;
    op.a = op.verb == MODEL_PUT || op.verb == MODEL_CAS ? brute_pick(rng, mix, op.verb == MODEL_CAS) : NULL;
    op.b = op.verb == MODEL_CAS ? brute_pick(rng, mix, true) : NULL;
    op.by = op.verb == MODEL_INCR ? 1 + (long long)rng_below(rng, 2) : 0;
    return op;
}

static void brute_lie(struct rng *rng, const struct brute_mix *mix, struct brute_op *op)
{
    switch (op->verb) {
    case MODEL_PUT:
        break;
    case MODEL_GET:
        op->a = brute_pick(rng, mix, true);
        op->outcome = op->a == NULL ? MODEL_NOT_FOUND : MODEL_OK;
        break;
    case MODEL_DELETE:
        op->outcome = op->outcome == MODEL_OK ? MODEL_NOT_FOUND : MODEL_OK;
        break;
    case MODEL_CAS:
        op->outcome = op->outcome == MODEL_OK ? MODEL_CONDITION : MODEL_OK;
        break;
    case MODEL_INCR:
        op->result += 1;
        break;
    }
}

unsigned brute_make(struct rng *rng, const struct brute_mix *mix, struct brute_op ops[BRUTE_OPS_MAX])
{
    unsigned n = 1 + (unsigned)rng_below(rng, mix->ops_max);
    unsigned left = 0;
    for (unsigned i = 0; i < n; i++) {
        ops[i] = brute_make_call(rng, mix);
        left |= BIT(i);
    }
    struct brute_state state = {0};
    while (left != 0) { /* answers as of one order that keeps to real time */
        unsigned i = (unsigned)rng_below(rng, n);
        if (!brute_may_come(ops, n, left, i)) {
            continue;
        }
        left &= ~BIT(i);
        struct brute_state before = state;
        static char read[BRUTE_OPS_MAX][sizeof state.text]; /* until the next history */
        memcpy(read[i], before.text, sizeof read[i]);
        if (mix->chains && ops[i].verb == MODEL_CAS && !brute_once_in(rng, 4)) {
            ops[i].a = before.there ? read[i] : NULL;
        }
        bool lost = !mix->chains && brute_once_in(rng, mix->unknown_in) && brute_once_in(rng, 2);
        ops[i].outcome = brute_answer(&ops[i], lost ? &before : &state, &ops[i].result);
        if (ops[i].verb == MODEL_GET) {
            ops[i].a = ops[i].outcome == MODEL_OK ? read[i] : NULL;
        }
        if (brute_once_in(rng, mix->liar_in)) {
            brute_lie(rng, mix, &ops[i]);
        }
        if (lost || brute_once_in(rng, mix->unknown_in)) {
            ops[i].outcome = rng_below(rng, 8) == 0 ? MODEL_FAIL : MODEL_UNKNOWN;
        }
    }
    return n;
}

/* ---- for the checker ---------------------------------------------------------------------------------- */

static struct model_value brute_value(struct history *h, const char *text)
{
    return text == NULL ? model_missing() : history_value(h, slice_str(text));
}

struct history *brute_record(const struct brute_op *ops, unsigned n)
{
    struct history *h = history_new();
    ck_assert_ptr_nonnull(h);
    for (unsigned i = 0; i < n; i++) {
        char name[16];
        struct model_op op = {.verb = ops[i].verb};
        struct model_value answer;
        snprintf(name, sizeof name, "c%u", i);
        if (op.verb == MODEL_INCR) {
            op.a = model_number(ops[i].by);
            answer = model_number(ops[i].result);
        } else {
            op.a = brute_value(h, ops[i].a);
            op.b = brute_value(h, ops[i].b);
            answer = op.a;
        }
        uint32_t client = history_client(h, slice_str(name));
        uint32_t handle = history_call(h, client, slice_str("k"), &op, ops[i].call);
        history_return(h, handle, ops[i].outcome, answer, ops[i].ret);
        history_set_line(h, handle, i + 1);
    }
    ck_assert(history_ok(h));
    return h;
}

void brute_print(const struct brute_op *ops, unsigned n)
{
    static const char *const verbs[] = {"put", "get", "delete", "cas", "incr"};
    static const char *const outcomes[] = {"ok", "not_found", "condition", "fail", "unknown"};
    for (unsigned i = 0; i < n; i++) {
        fprintf(stderr, "%2u [%2u %2u] %-6s %-9s a=%s b=%s by=%lld result=%lld\n", i, ops[i].call, ops[i].ret,
                verbs[ops[i].verb], outcomes[ops[i].outcome], ops[i].a == NULL ? "-" : ops[i].a,
                ops[i].b == NULL ? "-" : ops[i].b, ops[i].by, ops[i].result);
    }
}
