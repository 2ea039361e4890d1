/* apply_many.c - delete prefix and expire: many keys at once, no more than an entry may take. */
#include "store/apply_internal.h"

#include "base/limits.h"

/* The first key of the prefix; NULL: none. The tree changes with each one that goes, so it is looked up anew.
 */
static const struct record *apply_first(const struct apply *a)
{
    struct tree_cursor c;
    tree_seek(a->s->keys, a->c->key, &c);
    const struct record *r = tree_next(&c);
    return r != NULL && slice_has_prefix(record_key(r), a->c->key) ? r : NULL;
}

void apply_delete_prefix(struct apply *a)
{
    const struct record *r = apply_first(a);
    while (r != NULL && a->out->count < DELETE_PREFIX_KEYS_MAX && a->out->err == DKV_OK) {
        a->out->err = apply_remove(a, apply_look(a, record_key(r)), EVENT_DELETE);
        a->out->count++;
        r = apply_first(a);
    }
    a->out->more = r != NULL;
    a->out->id = a->out->count > 0 ? a->index : 0;
}

static dkv_err apply_expire_key(struct apply *a, const struct due_entry *e)
{
    const struct record *r = apply_look(a, e->key);
    ensure(r != NULL);
    ensure(r->expires == e->time);
    return apply_remove(a, r, EVENT_EXPIRE);
}

static bool apply_next_due(const struct apply *a, struct due_entry *e)
{
    return due_first(a->s->due, e) && e->time <= a->now;
}

void apply_expire(struct apply *a)
{
    struct due_entry e;
    bool is_due = apply_next_due(a, &e);
    while (is_due && a->out->count < EXPIRE_KEYS_MAX && a->out->err == DKV_OK) {
        a->out->err = e.table == STATE_LOCKS ? apply_expire_lock(a, &e) : apply_expire_key(a, &e);
        a->out->count++;
        is_due = apply_next_due(a, &e);
    }
    a->out->more = is_due;
    a->out->id = a->out->count > 0 ? a->index : 0;
}
