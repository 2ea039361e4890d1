/* locks.c - see locks.h. A change reads the record of a lock into a queue, and writes that back. */
#include "store/locks.h"

#include "base/le.h"
#include "base/limits.h"
#include "base/reader.h"

#define CLAIM_BYTES ((size_t)16)

struct claim {
    uint64_t token;
    uint64_t ends;
};

/* The first one holds; tokens rise. */
struct queue {
    size_t n;
    struct claim claims[1 + LOCK_WAITERS_MAX];
};

static struct claim claim_read(struct reader *in)
{
    uint64_t token = reader_u64(in);
    return (struct claim){token, reader_u64(in)};
}

/* Without the waiters whose places have ended. */
static void queue_read(struct queue *q, const struct tree *locks, struct slice name, uint64_t now)
{
    const struct record *r = tree_find(locks, name);
    q->n = 0;
    if (r == NULL) {
        return;
    }
    q->claims[q->n++] = (struct claim){r->id, r->expires};
    struct reader in = reader_of(record_value(r));
    while (!reader_done(&in)) {
        struct claim waiter = claim_read(&in);
        if (waiter.ends > now) {
            q->claims[q->n++] = waiter;
        }
    }
}

static dkv_err queue_write(const struct queue *q, struct tree *locks, struct slice name)
{
    if (q->n == 0) {
        return tree_del(locks, name);
    }
    uint8_t waiters[LOCK_WAITERS_MAX * CLAIM_BYTES];
    uint8_t *end = waiters;
    for (size_t i = 1; i < q->n; i++) {
        end = le_put(le_put(end, q->claims[i].token, 8), q->claims[i].ends, 8);
    }
    /* cppcheck-suppress uninitvar ; without a waiter the slice is empty */
    struct record *r = record_new(name, slice_of(waiters, (size_t)(end - waiters)));
    if (r == NULL) {
        return DKV_NO_MEMORY;
    }
    r->id = q->claims[0].token;
    r->version = 1;
    r->expires = q->claims[0].ends;
    return tree_put(locks, r);
}

/* How many stand before that token; q->n: it has no claim. */
static size_t queue_find(const struct queue *q, uint64_t token)
{
    size_t at = 0;
    while (at < q->n && q->claims[at].token != token) {
        at++;
    }
    return at;
}

/* The claim that stands there is made, or renewed. */
static dkv_err queue_claim(struct queue *q, size_t at, struct tree *locks, const struct lock_ask *ask)
{
    q->claims[at] = (struct claim){ask->token, at == 0 ? ask->lease_ends : ask->place_ends};
    dkv_err err = queue_write(q, locks, ask->name);
    return err == DKV_OK && at > 0 ? DKV_CONDITION : err;
}

dkv_err locks_take(struct tree *locks, const struct lock_ask *ask, uint64_t *ahead)
{
    struct queue q;
    queue_read(&q, locks, ask->name, ask->now);
    *ahead = 0;
    if (q.n == 0 && tree_keys(locks) >= SHARD_LOCKS_MAX) {
        return DKV_LIMIT;
    }
    if (q.n > (ask->may_wait ? LOCK_WAITERS_MAX : 0)) {
        return DKV_CONDITION;
    }
    *ahead = q.n++;
    return queue_claim(&q, *ahead, locks, ask);
}

dkv_err locks_keep(struct tree *locks, const struct lock_ask *ask, uint64_t *ahead)
{
    struct queue q;
    queue_read(&q, locks, ask->name, ask->now);
    size_t at = queue_find(&q, ask->token);
    *ahead = at == q.n ? 0 : at;
    return at == q.n ? DKV_CONDITION : queue_claim(&q, at, locks, ask);
}

dkv_err locks_drop(struct tree *locks, struct slice name, uint64_t token, uint64_t now)
{
    struct queue q;
    queue_read(&q, locks, name, now);
    size_t at = queue_find(&q, token);
    if (at == q.n) {
        return DKV_CONDITION;
    }
    q.n--;
    memmove(&q.claims[at], &q.claims[at + 1], (q.n - at) * sizeof q.claims[0]);
    return queue_write(&q, locks, name);
}

bool locks_holds(const struct tree *locks, struct slice name, uint64_t token)
{
    const struct record *r = tree_find(locks, name);
    return r != NULL && r->id == token;
}

static bool locks_is_sound(const struct record *r, uint64_t index)
{
    bool sound = r->key_len >= 1 && r->key_len <= KEY_BYTES_MAX && r->version == 1 && r->id >= 1 &&
                 r->expires > 0 && r->value_len % CLAIM_BYTES == 0 &&
                 r->value_len / CLAIM_BYTES <= LOCK_WAITERS_MAX;
    uint64_t token = r->id;
    struct reader in = reader_of(record_value(r));
    while (sound && !reader_done(&in)) {
        struct claim waiter = claim_read(&in);
        sound = waiter.token > token && waiter.ends > 0;
        token = waiter.token;
    }
    return sound && token <= index;
}

dkv_err locks_loaded(struct tree *locks, uint64_t index)
{
    struct tree_cursor at;
    tree_seek_begin(locks, &at);
    for (const struct record *r = tree_next(&at); r != NULL; r = tree_next(&at)) {
        if (!locks_is_sound(r, index)) {
            return DKV_MALFORMED;
        }
    }
    return tree_keys(locks) <= SHARD_LOCKS_MAX ? DKV_OK : DKV_MALFORMED;
}
