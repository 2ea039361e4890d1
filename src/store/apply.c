/* apply.c - the way of a command: is it for this shard, was it applied before, do it, keep its answer. */
#include "store/apply_internal.h"

#include "base/limits.h"
#include "proto/txn.h"

/* ---- what is refused before anything is looked at ---------------------------------------------------- */

/* The limits are constants, not flags: each replica must come to the same answer. */
static dkv_err apply_admit_key(const struct state *s, struct slice key)
{
    if (key.len == 0) {
        return DKV_BAD_REQUEST;
    }
    if (key.len > KEY_BYTES_MAX) {
        return DKV_TOO_LARGE;
    }
    return state_owns(s, key) ? DKV_OK : DKV_WRONG_SHARD;
}

static dkv_err apply_admit_write(const struct apply *a)
{
    const struct command *c = a->c;
    dkv_err err = c->value.len <= VALUE_BYTES_MAX ? DKV_OK : DKV_TOO_LARGE;
    if (err == DKV_OK || c->key.len == 0) {
        err = apply_admit_key(a->s, c->key);
    }
    return err == DKV_OK && c->fence.len > 0 ? apply_admit_key(a->s, c->fence) : err;
}

/* A lock that is given back needs no time. */
static dkv_err apply_admit_lock(const struct apply *a)
{
    bool is_legal = a->c->op == COMMAND_UNLOCK || (a->c->ttl_ms > 0 && a->c->ttl_ms <= LOCK_TTL_MS_MAX);
    return is_legal ? apply_admit_key(a->s, a->c->key) : DKV_BAD_REQUEST;
}

static bool apply_owns(void *ctx, struct slice key)
{
    const struct state *s = ctx;
    return state_owns(s, key);
}

static dkv_err apply_admit_txn(const struct apply *a)
{
    struct txn_counts counts;
    struct slice first;
    dkv_err err = txn_check(a->c->value, &counts, &first);
    if (err == DKV_OK) {
        err = txn_each_key(a->c->value, apply_owns, a->s) ? DKV_OK : DKV_WRONG_SHARD;
    }
    return err == DKV_MALFORMED ? DKV_BAD_REQUEST : err;
}

static dkv_err apply_admit(const struct apply *a)
{
    switch (a->c->op) {
    case COMMAND_PUT:
    case COMMAND_DELETE:
    case COMMAND_INCR:
    case COMMAND_TOUCH:
        return apply_admit_write(a);
    case COMMAND_DELETE_PREFIX:
        return a->c->key.len <= KEY_BYTES_MAX ? DKV_OK : DKV_TOO_LARGE;
    case COMMAND_TXN:
        return apply_admit_txn(a);
    case COMMAND_LOCK:
    case COMMAND_UNLOCK:
        return apply_admit_lock(a);
    case COMMAND_EXPIRE:
    case COMMAND_HASH:
    case COMMAND_VERDICT:
        return DKV_OK;
    case COMMAND_MAP: /* for group 0, which has no such state */
        break;
    }
    return DKV_UNSUPPORTED;
}

static void apply_dispatch(struct apply *a)
{
    switch (a->c->op) {
    case COMMAND_PUT:
        apply_put(a);
        return;
    case COMMAND_DELETE:
        apply_delete(a);
        return;
    case COMMAND_INCR:
        apply_incr(a);
        return;
    case COMMAND_TOUCH:
        apply_touch(a);
        return;
    case COMMAND_DELETE_PREFIX:
        apply_delete_prefix(a);
        return;
    case COMMAND_TXN:
        apply_txn(a);
        return;
    case COMMAND_EXPIRE:
        apply_expire(a);
        return;
    case COMMAND_LOCK:
        apply_lock(a);
        return;
    case COMMAND_UNLOCK:
        apply_unlock(a);
        return;
    case COMMAND_HASH:
    case COMMAND_VERDICT:
    case COMMAND_MAP:
        break;
    }
    ensure(false); /* neither comes as far as here */
}

/* ---- version 1 --------------------------------------------------------------------------------------- */

/* Of a command of version 1 nothing counts but what that version has. */
static void apply_version_1(const struct apply *given)
{
    const struct command plain = {
        .op = given->c->op, .log_time = given->c->log_time, .key = given->c->key, .value = given->c->value};
    struct apply a = *given;
    a.c = &plain;
    if (plain.op != COMMAND_PUT && plain.op != COMMAND_DELETE) {
        a.out->err = DKV_UNSUPPORTED;
        return;
    }
    a.out->err = apply_admit(&a);
    if (a.out->err == DKV_OK) {
        apply_dispatch(&a);
    }
}

/* ---- version 2 --------------------------------------------------------------------------------------- */

/* Nobody knows the changes that made the keys that are there, and the ring of events says so. In a shard
 * without keys there is nothing a watcher could have missed. */
static dkv_err apply_begin(const struct apply *a)
{
    const struct state *s = a->s;
    if (events_begun(s->events)) {
        return DKV_OK;
    }
    return events_begin(s->events, tree_keys(s->keys) == 0 ? 0 : a->index - 1);
}

/* Whoever reads from here on gets what the command depends on, whether it changes anything or not. */
static void apply_with(struct apply *a, const struct token *token)
{
    a->out->err = depends_merge(a->s->depends, a->s->shard, token);
    if (a->out->err != DKV_OK) {
        return;
    }
    apply_dispatch(a);
    if (write_id_is_set(&a->c->id) && a->out->err != DKV_NO_MEMORY) {
        dkv_err err = answers_keep(a->s->answers, &a->c->id, a->now, a->out);
        a->out->err = err == DKV_OK ? a->out->err : err;
    }
}

static void apply_once(struct apply *a, const struct token *token)
{
    enum answers_verdict verdict = ANSWERS_NEW;
    if (write_id_is_set(&a->c->id)) {
        verdict = answers_look(a->s->answers, &a->c->id, a->now, a->out);
    }
    switch (verdict) {
    case ANSWERS_NEW:
        apply_with(a, token);
        return;
    case ANSWERS_REPEATED:
    case ANSWERS_REFUSED:
        return;
    }
}

static void apply_version_2(struct apply *a)
{
    struct token token = {0};
    a->out->err = apply_admit(a);
    if (a->out->err != DKV_OK || a->c->op == COMMAND_HASH || a->c->op == COMMAND_VERDICT) {
        return;
    }
    dkv_err err = token_decode(a->c->token, &token);
    err = err == DKV_MALFORMED ? DKV_BAD_REQUEST : err;
    a->out->err = err == DKV_OK ? apply_begin(a) : err;
    if (a->out->err == DKV_OK) {
        apply_once(a, &token);
    }
    token_fini(&token);
}

/* ---- both -------------------------------------------------------------------------------------------- */

void state_end_result(struct state *s)
{
    buf_reset_within(&s->answer, GROUP_SCRATCH_BYTES);
}

void state_apply(struct state *s, uint64_t index, const struct command *c, struct state_result *out)
{
    ensure(index > s->index);
    ensure(!s->is_broken);
    *out = (struct state_result){0};
    struct apply a = {.s = s, .c = c, .index = index, .out = out};
    a.now = c->log_time > s->log_time ? c->log_time : s->log_time;
    state_end_result(s);
    if (c->version < 2) {
        apply_version_1(&a);
    } else {
        apply_version_2(&a);
    }
    if (out->err == DKV_NO_MEMORY) {
        s->is_broken = c->version >= 2 || events_begun(s->events);
        return;
    }
    s->index = index;
    s->log_time = a.now;
}
