/* rules_locks.c - leases that do not overlap, tokens that rise, fences that hold. */
#include "base/mem.h"
#include "check/rules_internal.h"

#include <inttypes.h>

/* When the holder has to have stopped believing that he holds it: when he gave it back, or when his lease,
 * counted from his last question, was over. To give it back before that question does not count.
 * all: what is known of that token, locks first. */
static uint64_t lock_end(const struct rules *r, const uint32_t *all, uint32_t n, const struct fact *lock)
{
    uint64_t end = 0;
    uint64_t asked = 0;
    uint64_t dropped = UINT64_MAX;
    for (uint32_t i = 0; i < n; i++) {
        const struct fact *f = facts_get(r->facts, all[i]);
        if (f->client != lock->client) {
            continue;
        }
        uint64_t lease = f->lease > UINT64_MAX - f->call ? UINT64_MAX : f->call + f->lease;
        if (f->kind == FACT_UNLOCK) {
            dropped = f->call >= asked && f->call < dropped ? f->call : dropped;
        } else {
            end = lease > end ? lease : end;
            asked = f->call > asked ? f->call : asked;
        }
    }
    return end < dropped ? end : dropped;
}

/* Two holders of one lock, a with the lower token, or the same. */
static void lock_break(struct rules *r, const struct fact *a, const struct fact *b, const char *what)
{
    struct buf *out = rules_break(r, "lock", a->line, b->line);
    if (out != NULL) {
        buf_printf(out, "two holders of ");
        rules_put_key(r, a->key, out);
        buf_printf(out, " (tokens %" PRIu64 " and %" PRIu64 ") %s", a->id, b->id, what);
    }
}

static int rules_by_lock_and_token(const struct fact *a, const struct fact *b)
{
    int order = rules_cmp(a->key, b->key);
    order = order != 0 ? order : rules_cmp(a->id, b->id);
    return order != 0 ? order : rules_cmp(a->kind, b->kind);
}

/* How many of all are about the same token as the first. */
static uint32_t locks_of_token(const struct rules *r, const uint32_t *all, uint32_t n)
{
    const struct fact *first = facts_get(r->facts, all[0]);
    uint32_t i = 1;
    while (i < n && facts_get(r->facts, all[i])->key == first->key &&
           facts_get(r->facts, all[i])->id == first->id) {
        i++;
    }
    return i;
}

/* Each holder of a lock, by token: against the first who had the same, and against two of those with lower
 * tokens: who asked last, and whose time lasts longest. */
static void locks_check_holders(struct rules *r, const uint32_t *all, uint32_t n)
{
    const struct fact *longest = NULL;
    const struct fact *latest = NULL;
    uint64_t end = 0;
    for (uint32_t at = 0, same = 0; at < n; at += same) {
        const struct fact *first = facts_get(r->facts, all[at]);
        same = locks_of_token(r, all + at, n - at);
        longest = longest != NULL && longest->key == first->key ? longest : NULL;
        latest = longest != NULL ? latest : NULL;
        const struct fact *before = latest;
        for (uint32_t i = at; i < at + same && facts_get(r->facts, all[i])->kind == FACT_LOCK; i++) {
            const struct fact *f = facts_get(r->facts, all[i]);
            if (f->client != first->client) {
                lock_break(r, first, f, "have the same token");
            } else if (before != NULL && f->ret < before->call) {
                lock_break(r, before, f, "have their tokens in the wrong order");
            } else if (longest != NULL && f->ret < end) {
                lock_break(r, longest, f, "held it at the same time");
            }
            latest = latest == NULL || f->call > latest->call ? f : latest;
        }
        uint64_t own_end = lock_end(r, all + at, same, first);
        if (first->kind == FACT_LOCK && (longest == NULL || own_end >= end)) {
            longest = first;
            end = own_end;
        }
    }
}

/* A write that passed with a token though the lock had been taken anew before it, in the same log. A waiter
 * has its token earlier than the lock. */
static void locks_check_fence(struct rules *r, const struct fact *write, const uint32_t *all, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const struct fact *f = facts_get(r->facts, all[i]);
        if (f->kind == FACT_LOCK && f->key == write->fence && f->id > write->fence_token &&
            f->id < write->id && f->index < write->id) {
            struct buf *out = rules_break(r, "fence", f->line, write->line);
            if (out != NULL) {
                buf_printf(out, "the write of ");
                rules_put_key(r, write->key, out);
                buf_printf(out, " with token %" PRIu64 " passed at %" PRIu64 ", after token %" PRIu64,
                           write->fence_token, write->id, f->id);
            }
            return;
        }
    }
}

dkv_err rules_check_locks(struct rules *r)
{
    uint32_t n;
    uint32_t *all = rules_select(r, BIT(FACT_LOCK) | BIT(FACT_UNLOCK), &n);
    if (all == NULL) {
        return DKV_NO_MEMORY;
    }
    rules_sort(r, all, n, rules_by_lock_and_token);
    locks_check_holders(r, all, n);
    for (uint32_t i = 0; i < r->write_count; i++) {
        const struct fact *write = facts_get(r->facts, r->writes[i]);
        if (write->fence != FACTS_NONE) {
            locks_check_fence(r, write, all, n);
        }
    }
    mem_free(all);
    return DKV_OK;
}
