/* rules_internal.h - what the files of the rules share. */
#ifndef DKV_CHECK_RULES_INTERNAL_H
#define DKV_CHECK_RULES_INTERNAL_H

#include "check/rules.h"

/* A rule is broken; returns where its sentence goes, NULL when enough were kept. Lines may be 0 and in any
 * order. */
struct buf *rules_break(struct rules *r, const char *rule, uint32_t line, uint32_t other);

/* The key's name, escaped, in quotes. */
void rules_put_key(const struct rules *r, uint32_t key, struct buf *out);

/* The answered writes of a key, by id. */
const uint32_t *rules_writes(const struct rules *r, uint32_t key, uint32_t *n);

/* The last of them with an id of at most limit; NULL: there is none. */
const struct fact *rules_last_write(const struct rules *r, uint32_t key, uint64_t limit);

/* Where one of them stands in r->writes. */
uint32_t rules_place(const struct rules *r, const struct fact *write);

/* The last of them that was acknowledged before that moment; NULL: there is none. */
const struct fact *rules_last_before(const struct rules *r, uint32_t key, uint64_t moment);

/* May the key have gone after that write, and by that moment? By its time to live or that of a later one, as
 * touches left them, or by a delete, acknowledged or not; but by nothing that was only called later. */
bool rules_may_be_gone(const struct rules *r, const struct fact *write, uint64_t moment);

/* Hold a read that is no fact of the history against its token and its bound. */
void rules_check_age(struct rules *r, const struct fact *read);

/* Sort handles of facts; compare gets the facts. */
typedef int (*rules_order_fn)(const struct fact *a, const struct fact *b);
void rules_sort(const struct rules *r, uint32_t *handles, uint32_t n, rules_order_fn compare);

/* How many of the handles, sorted so, come before that fact. */
uint32_t rules_rank(const struct rules *r, const uint32_t *handles, uint32_t n, rules_order_fn compare,
                    const struct fact *fact);

/* Handles of all facts of these kinds (BIT() of each), in the order of the history; *n of them. NULL with
 * *n > 0 or otherwise: no memory. Free with mem_free(). */
uint32_t *rules_select(const struct rules *r, unsigned kinds, uint32_t *n);

static inline int rules_cmp(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* The rules; DKV_NO_MEMORY. */
dkv_err rules_check_ids(struct rules *r) MUST_CHECK;
dkv_err rules_check_values(struct rules *r) MUST_CHECK;
dkv_err rules_check_sessions(struct rules *r) MUST_CHECK;
dkv_err rules_check_bounds(struct rules *r) MUST_CHECK;
dkv_err rules_check_pages(struct rules *r) MUST_CHECK;
dkv_err rules_check_expiries(struct rules *r) MUST_CHECK; /* after the pages */
dkv_err rules_check_watches(struct rules *r) MUST_CHECK;
dkv_err rules_check_locks(struct rules *r) MUST_CHECK;

#endif
