/* apply_txn.c - a transaction: compare, then carry out one of two lists, all of it or nothing.
 *
 * First the list is worked out without changing a value: each operation sees what those before it would
 * leave behind, makes its record and its result. What can go wrong (a value that is no number, results that
 * are too long) is known then. Only when all of it is well do the records go in, in the order of the list. An
 * index by hash says which operation before it, if any, had the same key last. But times to live are set at
 * once, and back if nothing is to be done: a record for each would be a copy of a value of any size.
 *
 * Where nothing can go wrong, as in every mput and in most transactions of Redis clients, each operation is
 * carried out at once: half the time, because whatever it touches is touched once (doc/notes/store.md), and
 * no memory for all the records that are to come. */
#include "store/apply_internal.h"

#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "proto/txn.h"
#include "proto/value.h"

#include <inttypes.h>
#include <stdio.h>

/* One operation, worked out. */
struct step {
    uint64_t hash;
    struct slice key;    /* in the command */
    struct record *next; /* how the key will be; NULL: gone. Owned until it is in the tree */
    bool changes;        /* else the operation leaves the value alone, and next is NULL */
    bool touched;        /* it has set another time to live, in the tree, */
    uint64_t expires;    /* the one before */
};

#define PLAN_SLOTS 1024u /* a power of two, and at least half of them are empty */
_Static_assert(2 * TXN_OPS_MAX <= PLAN_SLOTS, "the longest list does not fit the index of a plan");
_Static_assert(TXN_BYTES_MAX / TXN_RESULT_BYTES >= TXN_OPS_MAX, "results without values could be too long");

struct plan {
    struct apply *a;
    struct step *steps;
    uint32_t n;
    bool changes;
    bool is_sure; /* nothing can go wrong: no plan is made, each operation is carried out at once */
    char text[APPLY_NUMBER_BYTES]; /* of the result that is being made, if it is a number */
    uint16_t slots[PLAN_SLOTS];    /* one more than the step that changed a key last; 0: empty */
};

static void plan_fini(struct plan *p)
{
    for (uint32_t i = 0; i < p->n; i++) {
        record_free(p->steps[i].next);
    }
    mem_free(p->steps);
}

/* Of that key, or the empty one where it belongs. */
static uint16_t *plan_slot(struct plan *p, const struct step *step)
{
    uint64_t at = step->hash % PLAN_SLOTS;
    while (p->slots[at] != 0) {
        const struct step *other = &p->steps[p->slots[at] - 1];
        if (other->hash == step->hash && slice_eq(other->key, step->key)) {
            break;
        }
        at = (at + 1) % PLAN_SLOTS;
    }
    return &p->slots[at];
}

/* The key as it is when the operation's turn has come; NULL: missing. */
static const struct record *plan_look(struct plan *p, const struct step *step)
{
    uint16_t before = *plan_slot(p, step);
    return before == 0 ? apply_look(p->a, step->key) : p->steps[before - 1].next;
}

/* When a key that is there ends: as it is, and after the operation. */
static uint64_t plan_end(uint64_t expires)
{
    return expires == 0 ? UINT64_MAX : expires;
}

static uint64_t plan_end_after(const struct apply *a, const struct record *old, const struct txn_op *op)
{
    return op->kind == TXN_DELETE ? a->now : plan_end(apply_expires(a, old, op->ttl_ms));
}

/* What the operation asks of its key holds. */
static bool plan_may(const struct apply *a, const struct record *old, const struct txn_op *op)
{
    bool is_timed = old != NULL && old->expires != 0;
    switch (op->when) {
    case TXN_ALWAYS:
    case TXN_IF_NUMBER: /* plan_incr() looks */
        return true;
    case TXN_IF_ABSENT:
        return old == NULL;
    case TXN_IF_PRESENT:
        return old != NULL;
    case TXN_IF_LASTING:
        return old != NULL && !is_timed;
    case TXN_IF_TIMED:
        return is_timed;
    case TXN_IF_LONGER: /* than for ever nothing is */
        return is_timed && plan_end_after(a, old, op) > old->expires;
    case TXN_IF_SHORTER:
        return old != NULL && plan_end_after(a, old, op) < plan_end(old->expires);
    case TXN_IF_TIMED_LESS:
        return is_timed && plan_end_after(a, old, op) < old->expires;
    }
    return false;
}

/* The key as it is. */
static void plan_show(const struct record *old, struct txn_result *result)
{
    result->id = old == NULL ? 0 : old->id;
    result->version = old == NULL ? 0 : old->version;
}

static void plan_read(struct plan *p, const struct record *old, const struct txn_op *op,
                      struct txn_result *result)
{
    plan_show(old, result);
    if (old == NULL) {
        result->err = DKV_NOT_FOUND;
    } else if (op->kind == TXN_GET) {
        result->value = record_value(old);
    } else {
        snprintf(p->text, sizeof p->text, "%" PRIu64, state_ttl(old->expires, p->a->now));
        result->value = slice_str(p->text);
    }
}

static void plan_delete(const struct plan *p, const struct record *old, struct step *step,
                        struct txn_result *result)
{
    step->changes = old != NULL;
    result->err = old == NULL ? DKV_NOT_FOUND : DKV_OK;
    result->id = old == NULL ? 0 : p->a->index;
}

static dkv_err plan_put(struct plan *p, const struct record *old, const struct txn_op *op, struct step *step,
                        struct txn_result *result)
{
    step->next = apply_record(p->a, old, op->key, op->value);
    if (step->next == NULL) {
        return DKV_NO_MEMORY;
    }
    step->next->expires = apply_expires(p->a, old, op->ttl_ms);
    step->changes = true;
    plan_show(step->next, result);
    return DKV_OK;
}

static dkv_err plan_incr(struct plan *p, const struct record *old, const struct txn_op *op, struct step *step,
                         struct txn_result *result)
{
    dkv_err err = apply_sum(old, op->delta, p->text);
    if (err == DKV_OK) {
        struct slice sum = slice_str(p->text);
        result->value = value_unmarked(sum);
        return plan_put(p, old, &(struct txn_op){.key = op->key, .value = sum, .ttl_ms = TTL_KEEP}, step,
                        result);
    }
    if (op->when != TXN_IF_NUMBER) {
        return err;
    }
    struct slice there = value_unmarked(record_value(old)); /* to a missing key anything can be added */
    plan_show(old, result);
    result->err = err;
    result->value = there.len < APPLY_NUMBER_BYTES ? there : slice_of(NULL, 0);
    return DKV_OK;
}

static dkv_err plan_touch(struct plan *p, const struct record *old, const struct txn_op *op,
                          struct step *step, struct txn_result *result)
{
    plan_show(old, result);
    if (old == NULL) {
        result->err = DKV_NOT_FOUND;
        return DKV_OK;
    }
    uint64_t expires = apply_expires(p->a, old, op->ttl_ms);
    uint16_t before = *plan_slot(p, step);
    if (before != 0) {
        p->steps[before - 1].next->expires = expires;
        return DKV_OK;
    }
    step->touched = true;
    step->expires = old->expires;
    return apply_set_expires(p->a, old, expires);
}

/* old is what apply_look() found last, for that step's key. */
static dkv_err plan_do(struct plan *p, struct step *step, const struct record *old)
{
    struct record *next = step->next;
    step->next = NULL;
    if (next != NULL) {
        return apply_change(p->a, old, next);
    }
    return step->changes ? apply_remove(p->a, old, EVENT_DELETE) : DKV_OK;
}

/* Make the step and its result. */
static dkv_err plan_make(struct plan *p, const struct record *old, const struct txn_op *op,
                         struct txn_result *result)
{
    struct step *step = &p->steps[p->n];
    if (!plan_may(p->a, old, op)) {
        plan_show(old, result);
        result->err = DKV_CONDITION;
        return DKV_OK;
    }
    switch (op->kind) {
    case TXN_GET:
    case TXN_TTL:
        plan_read(p, old, op, result);
        return DKV_OK;
    case TXN_DELETE:
        plan_delete(p, old, step, result);
        return DKV_OK;
    case TXN_PUT:
        return plan_put(p, old, op, step, result);
    case TXN_INCR:
        return plan_incr(p, old, op, step, result);
    case TXN_TOUCH:
        return plan_touch(p, old, op, step, result);
    }
    return DKV_OK;
}

static dkv_err plan_put_result(const struct plan *p, const struct txn_result *result)
{
    struct buf *answer = &p->a->s->answer;
    txn_put_result(answer, result);
    if (!buf_ok(answer)) {
        return DKV_NO_MEMORY;
    }
    return answer->len <= TXN_BYTES_MAX ? DKV_OK : DKV_TOO_LARGE;
}

/* Work out one operation, and put its result behind those before it. */
static dkv_err plan_add(struct plan *p, const struct txn_op *op)
{
    struct step *step = &p->steps[p->n];
    struct txn_result result = {.err = DKV_OK};
    *step = (struct step){.hash = p->is_sure ? 0 : hash64(op->key), .key = op->key};
    const struct record *old = plan_look(p, step);
    dkv_err err = plan_make(p, old, op, &result);
    if (err != DKV_OK) {
        return err;
    }
    p->n++;
    p->changes = p->changes || step->changes;
    err = plan_put_result(p, &result);
    if (err == DKV_OK && p->is_sure) {
        p->n--;
        return plan_do(p, step, old);
    }
    if (step->changes) {
        *plan_slot(p, step) = (uint16_t)p->n;
    }
    return err;
}

static dkv_err plan_carry_out(struct plan *p)
{
    dkv_err err = DKV_OK;
    for (uint32_t i = 0; i < p->n && err == DKV_OK; i++) {
        struct step *step = &p->steps[i];
        if (step->changes) {
            err = plan_do(p, step, apply_look(p->a, step->key));
        }
    }
    return err;
}

/* The list comes to nothing: times to live as they were. */
static dkv_err plan_undo(struct plan *p)
{
    dkv_err err = DKV_OK;
    for (uint32_t i = p->n; i-- > 0 && err == DKV_OK;) {
        const struct step *step = &p->steps[i];
        if (step->touched) {
            err = apply_set_expires(p->a, apply_look(p->a, step->key), step->expires);
        }
    }
    return err;
}

static bool txn_compares(const struct apply *a, struct txn_reader *r)
{
    bool holds = true;
    for (uint32_t i = 0; i < r->counts.compares; i++) {
        struct txn_compare compare = txn_next_compare(r);
        const struct record *old = tree_find(a->s->keys, compare.key);
        if (compare.by_value) {
            holds = holds && old != NULL &&
                    slice_eq(value_unmarked(record_value(old)), value_unmarked(compare.value));
        } else {
            holds = holds && apply_holds(old, compare.condition, compare.number);
        }
    }
    return holds;
}

static bool txn_is_sure(struct txn_reader r, uint32_t n)
{
    bool sure = true;
    for (uint32_t i = 0; i < n && sure; i++) {
        struct txn_op op = txn_next_op(&r);
        sure = !txn_may_undo(&op);
    }
    return sure;
}

/* The list that is taken, of n operations, comes next in r. */
static dkv_err txn_list(struct apply *a, struct txn_reader *r, uint32_t n)
{
    struct plan plan = {
        .a = a, .steps = mem_alloc((n + 1) * sizeof *plan.steps), .is_sure = txn_is_sure(*r, n)};
    dkv_err err = plan.steps == NULL ? DKV_NO_MEMORY : DKV_OK;
    for (uint32_t i = 0; i < n && err == DKV_OK; i++) {
        struct txn_op op = txn_next_op(r);
        err = plan_add(&plan, &op);
    }
    if (err == DKV_OK) {
        err = plan_carry_out(&plan);
    } else if (err != DKV_NO_MEMORY && plan_undo(&plan) != DKV_OK) {
        err = DKV_NO_MEMORY;
    }
    if (err == DKV_OK && plan.changes) {
        a->out->id = a->index;
    }
    plan_fini(&plan);
    return err;
}

void apply_txn(struct apply *a)
{
    struct txn_reader r;
    txn_reader_init(&r, a->c->value);
    bool taken = txn_compares(a, &r);
    uint32_t n = taken ? r.counts.then_ops : r.counts.else_ops;
    for (uint32_t i = 0; i < r.counts.then_ops && !taken; i++) {
        (void)txn_next_op(&r);
    }
    txn_put_results(&a->s->answer, taken, n);
    a->out->err = txn_list(a, &r, n);
    if (a->out->err == DKV_OK) {
        a->out->value = buf_slice(&a->s->answer);
    }
}
