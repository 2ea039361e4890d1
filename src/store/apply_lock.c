/* apply_lock.c - taking a lock, keeping it, giving it back, and the end of its lease. */
#include "store/apply_internal.h"

/* A lock's first claim. All zeroes: it is free. */
struct lease {
    uint64_t token;
    uint64_t ends;
    struct slice name; /* in the lock's record, until that changes */
};

static struct lease apply_lease(const struct apply *a, struct slice name)
{
    const struct record *r = tree_find(a->s->locks, name);
    if (r == NULL) {
        return (struct lease){0};
    }
    return (struct lease){r->id, r->expires, record_key(r)};
}

/* What is due follows a change of the lock, whose lease was to end then. The name may be that of its entry
 * there. DKV_NO_MEMORY. */
static dkv_err apply_lock_due(struct apply *a, struct slice name, uint64_t before, const struct lease *now)
{
    if (now->ends == before) {
        return DKV_OK;
    }
    if (before != 0) {
        due_del(a->s->due, &(struct due_entry){before, STATE_LOCKS, name});
    }
    return now->ends == 0 ? DKV_OK
                          : due_add(a->s->due, &(struct due_entry){now->ends, STATE_LOCKS, now->name});
}

static dkv_err apply_drop(struct apply *a, struct slice name, uint64_t token, uint64_t before)
{
    dkv_err err = locks_drop(a->s->locks, name, token, a->now);
    const struct lease now = apply_lease(a, name);
    return err == DKV_OK ? apply_lock_due(a, name, before, &now) : err;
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
    const struct lease before = apply_lease(a, c->key);
    dkv_err err = c->number == 0 ? locks_take(a->s->locks, &ask, &a->out->count)
                                 : locks_keep(a->s->locks, &ask, &a->out->count);
    const struct lease now = apply_lease(a, c->key);
    a->out->err = err == DKV_OK ? apply_lock_due(a, c->key, before.ends, &now) : err;
    a->out->id = now.token;
    a->out->version = a->out->count > 0 ? ask.token : 0;
}

void apply_unlock(struct apply *a)
{
    const struct lease before = apply_lease(a, a->c->key);
    a->out->err = apply_drop(a, a->c->key, a->c->number, before.ends);
    a->out->id = a->out->err == DKV_OK ? a->index : before.token;
}

dkv_err apply_expire_lock(struct apply *a, const struct due_entry *e)
{
    const struct lease before = apply_lease(a, e->key);
    ensure(before.ends == e->time);
    return apply_drop(a, e->key, before.token, before.ends);
}
