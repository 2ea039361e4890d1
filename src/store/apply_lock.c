/* apply_lock.c - taking a lock, keeping it, giving it back, and the end of its lease. */
#include "store/apply_internal.h"

/* When its holder's lease ends; 0: it is free. */
static uint64_t apply_lease_end(const struct apply *a, struct slice name)
{
    const struct record *r = tree_find(a->s->locks, name);
    return r == NULL ? 0 : r->expires;
}

/* Whose it is; 0: nobody's. */
static uint64_t apply_holder(const struct apply *a, struct slice name)
{
    const struct record *r = tree_find(a->s->locks, name);
    return r == NULL ? 0 : r->id;
}

/* What is due follows a change of the lock, whose lease was to end then. The name may be that of its entry
 * there. DKV_NO_MEMORY. */
static dkv_err apply_lock_due(struct apply *a, struct slice name, uint64_t before)
{
    const struct record *r = tree_find(a->s->locks, name);
    if (r != NULL && r->expires == before) {
        return DKV_OK;
    }
    if (before != 0) {
        due_del(a->s->due, &(struct due_entry){before, STATE_LOCKS, name});
    }
    return r == NULL ? DKV_OK
                     : due_add(a->s->due, &(struct due_entry){r->expires, STATE_LOCKS, record_key(r)});
}

static dkv_err apply_drop(struct apply *a, struct slice name, uint64_t token)
{
    uint64_t before = apply_lease_end(a, name);
    dkv_err err = locks_drop(a->s->locks, name, token, a->now);
    return err == DKV_OK ? apply_lock_due(a, name, before) : err;
}

void apply_lock(struct apply *a)
{
    const struct command *c = a->c;
    const struct lock_ask ask = {.name = c->key,
                                 .token = c->number == 0 ? a->index : c->number,
                                 .now = a->now,
                                 .lease_ends = apply_expires(a, NULL, c->ttl_ms),
                                 .place_ends = apply_expires(a, NULL, LOCK_PLACE_MS),
                                 .may_wait = c->queue};
    uint64_t before = apply_lease_end(a, c->key);
    dkv_err err = c->number == 0 ? locks_take(a->s->locks, &ask, &a->out->count)
                                 : locks_keep(a->s->locks, &ask, &a->out->count);
    a->out->err = err == DKV_OK ? apply_lock_due(a, c->key, before) : err;
    a->out->id = apply_holder(a, c->key);
    a->out->version = a->out->count > 0 ? ask.token : 0;
}

void apply_unlock(struct apply *a)
{
    a->out->err = apply_drop(a, a->c->key, a->c->number);
    a->out->id = a->out->err == DKV_OK ? a->index : apply_holder(a, a->c->key);
}

dkv_err apply_expire_lock(struct apply *a, const struct due_entry *e)
{
    ensure(apply_lease_end(a, e->key) == e->time);
    return apply_drop(a, e->key, apply_holder(a, e->key));
}
