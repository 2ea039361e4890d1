/* test_locks.c - who holds a lock and who waits: cases, a naive twin, snapshots, bounds. */
#include "base/buf.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/rng.h"
#include "lib/asserts.h"
#include "store/locks.h"
#include "table.h"

Suite *locks_suite(void);

enum lock_op { TAKE, KEEP, DROP, JOIN };

static uint64_t ahead; /* as told last */

static dkv_err ask(struct tree *l, enum lock_op op, struct lock_ask a)
{
    a.may_wait = op == JOIN;
    ahead = op == DROP ? 0 : UINT64_MAX; /* the others have to tell it */
    return op == DROP   ? locks_drop(l, a.name, a.token, a.now)
           : op == KEEP ? locks_keep(l, &a, &ahead)
                        : locks_take(l, &a, &ahead);
}

/* At time 0, where no place has ended. */
static dkv_err ask_early(struct tree *l, enum lock_op op, struct slice name, uint64_t token, uint64_t ends)
{
    return ask(l, op,
               (struct lock_ask){.name = name, .token = token, .lease_ends = ends, .place_ends = ends});
}

START_TEST(a_lock_has_one_holder_whose_token_alone_keeps_and_drops_it)
{
    static const struct {
        enum lock_op op;
        const char *name;
        uint64_t token;
        uint64_t ends;
        dkv_err err;
        uint64_t holder; /* afterwards, */
        uint64_t until;  /* and its lease */
    } cases[] = {
        {TAKE, "a", 5, 100, DKV_OK, 5, 100},         {TAKE, "a", 6, 200, DKV_CONDITION, 5, 100},
        {TAKE, "b", 7, 300, DKV_OK, 7, 300},         {KEEP, "a", 6, 400, DKV_CONDITION, 5, 100},
        {KEEP, "a", 5, 400, DKV_OK, 5, 400},         {TAKE, "a", 9, 500, DKV_CONDITION, 5, 400},
        {DROP, "a", 7, 0, DKV_CONDITION, 5, 400},    {DROP, "a", 5, 0, DKV_OK, 0, 0},
        {DROP, "a", 5, 0, DKV_CONDITION, 0, 0},      {KEEP, "a", 5, 600, DKV_CONDITION, 0, 0},
        {KEEP, "c", 5, 600, DKV_CONDITION, 0, 0},    {TAKE, "a", 12, 700, DKV_OK, 12, 700},
        {KEEP, "a", 5, 800, DKV_CONDITION, 12, 700}, {DROP, "b", 7, 0, DKV_OK, 0, 0},
    };
    struct tree *l = tree_new();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct slice name = slice_str(cases[i].name);
        ck_assert_msg(ask_early(l, cases[i].op, name, cases[i].token, cases[i].ends) == cases[i].err,
                      "case %zu", i);
        ck_assert_uint_eq(ahead, 0);
        ck_assert(cases[i].holder == 0 || locks_holds(l, name, cases[i].holder));
        ck_assert(cases[i].holder == 0 || tree_find(l, name)->expires == cases[i].until);
        ck_assert(!locks_holds(l, name, cases[i].holder + 1));
        ck_assert(cases[i].holder != 0 || tree_find(l, name) == NULL);
    }
    tree_free(l);
}
END_TEST

enum { TWIN_NAMES = 5, TWIN_STEPS = 20000, TWIN_RECENT = 60 };

/* Every claim that was ever made, by its token. */
struct twin {
    uint64_t holders[TWIN_NAMES]; /* 0: free */
    struct {
        uint64_t name;
        uint64_t ends; /* 0: none, or given back */
    } claims[TWIN_STEPS + 1];
    unsigned successions;
};

static bool twin_has(const struct twin *t, uint64_t name, uint64_t token, uint64_t now)
{
    return token != 0 &&
           (t->holders[name] == token || (t->claims[token].name == name && t->claims[token].ends > now));
}

static uint64_t twin_ahead(const struct twin *t, uint64_t name, const struct lock_ask *a)
{
    uint64_t n = 0;
    for (uint64_t token = t->holders[name]; token != 0 && token < a->token; token++) {
        n += twin_has(t, name, token, a->now) ? 1 : 0;
    }
    return n;
}

/* The time is the index. */
static void twin_drop(struct twin *t, uint64_t name, const struct lock_ask *a)
{
    t->claims[a->token].ends = 0;
    if (t->holders[name] == a->token) {
        t->holders[name] = 0;
        for (uint64_t token = a->token; token < a->now && t->holders[name] == 0; token++) {
            t->holders[name] = twin_has(t, name, token, a->now) ? token : 0;
        }
        t->successions += t->holders[name] != 0 ? 1 : 0;
    }
}

static void twin_step(struct tree *l, struct twin *t, struct rng *rng, uint64_t index)
{
    uint64_t name = rng_below(rng, TWIN_NAMES);
    enum lock_op op = (enum lock_op)rng_below(rng, JOIN + 1);
    uint64_t recent = index - rng_below(rng, index < TWIN_RECENT ? index : TWIN_RECENT);
    uint64_t known = rng_below(rng, 2) == 0 ? recent : t->holders[name];
    const struct lock_ask a = {.name = slice_of(&name, sizeof name),
                               .token = op == TAKE || op == JOIN ? index : known,
                               .now = index,
                               .lease_ends = index + 1 + rng_below(rng, 1000),
                               .place_ends = index + 1 + rng_below(rng, TWIN_RECENT)};
    ck_assert(locks_holds(l, a.name, known) == (known != 0 && known == t->holders[name]));
    bool may = op == JOIN || (op == TAKE ? t->holders[name] == 0 : twin_has(t, name, a.token, index));
    uint64_t before = may && op != DROP ? twin_ahead(t, name, &a) : 0;
    ck_assert_int_eq(ask(l, op, a), may && before == 0 ? DKV_OK : DKV_CONDITION);
    ck_assert_uint_eq(ahead, before);
    if (may && op == DROP) {
        twin_drop(t, name, &a);
    } else if (may) {
        t->holders[name] = before == 0 ? a.token : t->holders[name];
        t->claims[a.token].name = name;
        t->claims[a.token].ends = before == 0 ? a.lease_ends : a.place_ends;
    }
    const struct record *r = tree_find(l, a.name);
    ck_assert_uint_eq(r == NULL ? 0 : r->id, t->holders[name]);
    ck_assert_uint_eq(r == NULL ? 0 : r->expires, t->claims[t->holders[name]].ends);
}

START_TEST(random_changes_agree_with_an_array_also_across_snapshots)
{
    struct rng rng = {table_seed()};
    struct tree *l = tree_new();
    struct twin *twin = mem_zalloc(1, sizeof *twin);
    for (uint64_t index = 1; index <= TWIN_STEPS; index++) {
        twin_step(l, twin, &rng, index);
        if (rng_below(&rng, 100) == 0) {
            struct tree *copy = tree_new();
            table_copy(l, copy);
            ck_assert_int_eq(locks_loaded(copy, index), DKV_OK);
            tree_free(l);
            l = copy;
        }
    }
    ck_assert_uint_gt(twin->successions, 100);
    mem_free(twin);
    tree_free(l);
}
END_TEST

START_TEST(so_many_locks_are_held_and_no_more)
{
    struct tree *l = tree_new();
    for (uint64_t i = 0; i < SHARD_LOCKS_MAX; i++) {
        ck_assert_int_eq(ask_early(l, TAKE, slice_of(&i, sizeof i), i + 1, 1), DKV_OK);
    }
    ck_assert_int_eq(ask_early(l, TAKE, slice_str("one more"), 1u << 20, 1), DKV_LIMIT);
    uint64_t first = 0;
    ck_assert_int_eq(ask_early(l, TAKE, slice_of(&first, sizeof first), 1u << 20, 1), DKV_CONDITION);
    ck_assert_int_eq(ask_early(l, DROP, slice_of(&first, sizeof first), 1, 0), DKV_OK);
    ck_assert_int_eq(ask_early(l, TAKE, slice_str("one more"), 1u << 20, 1), DKV_OK);
    tree_free(l);
}
END_TEST

START_TEST(so_many_wait_and_no_more_until_a_place_ends)
{
    struct tree *l = tree_new();
    struct lock_ask a = {.name = slice_str("a"), .lease_ends = 1000};
    for (a.token = 1; a.token <= 1 + LOCK_WAITERS_MAX; a.token++) {
        a.place_ends = a.token == 7 ? 10 : 20;
        ck_assert_int_eq(ask(l, JOIN, a), a.token == 1 ? DKV_OK : DKV_CONDITION);
        ck_assert_uint_eq(ahead, a.token - 1);
    }
    ck_assert_int_eq(locks_loaded(l, a.token - 1), DKV_OK);
    for (a.now = 9; a.now <= 11; a.now++, a.token++) {
        ck_assert_int_eq(ask(l, JOIN, a), DKV_CONDITION);
        ck_assert_uint_eq(ahead, a.now == 10 ? LOCK_WAITERS_MAX : 0);
    }
    tree_free(l);
}
END_TEST

START_TEST(every_failed_allocation_is_told_and_changes_nothing)
{
    static const struct {
        enum lock_op op;
        const char *name;
        uint64_t token;
        dkv_err err;
    } cases[] = {{TAKE, "b", 4, DKV_OK},
                 {KEEP, "a", 1, DKV_OK},
                 {DROP, "a", 1, DKV_OK},
                 {DROP, "c", 3, DKV_OK},
                 {JOIN, "a", 4, DKV_CONDITION}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        dkv_err err = DKV_NO_MEMORY;
        for (int n = 0; err != cases[i].err; n++) {
            ck_assert_int_lt(n, 100);
            struct tree *l = tree_new();
            ck_assert_int_eq(ask_early(l, TAKE, slice_str("a"), 1, 10), DKV_OK);
            ck_assert_int_eq(ask_early(l, JOIN, slice_str("a"), 2, 15), DKV_CONDITION);
            ck_assert_int_eq(ask_early(l, TAKE, slice_str("c"), 3, 10), DKV_OK);
            struct tree_view *view = tree_view_open(l);
            mem_fail_after(n);
            err = ask_early(l, cases[i].op, slice_str(cases[i].name), cases[i].token, 20);
            mem_fail_after(-1);
            const struct record *a = tree_find(l, slice_str("a"));
            ck_assert(err == cases[i].err || err == DKV_NO_MEMORY);
            ck_assert(err == cases[i].err || (a->expires == 10 && a->value_len == 16 && tree_keys(l) == 2));
            while (!tree_view_close(l, view)) {
            }
            tree_free(l);
        }
    }
    struct tree *l = NULL;
    for (int n = 0; l == NULL; n++) {
        mem_fail_after(n);
        l = tree_new();
        mem_fail_after(-1);
    }
    tree_free(l);
}
END_TEST

START_TEST(a_record_that_cannot_be_is_refused)
{
    static const uint8_t bytes[KEY_BYTES_MAX + 1];
    const struct {
        struct table_record record;
        dkv_err err;
    } cases[] = {
        {{.key = slice_str("a"), .id = 9, .version = 1, .expires = 1}, DKV_OK},
        {{.key = slice_of(bytes, KEY_BYTES_MAX), .id = 9, .version = 1, .expires = 1}, DKV_OK},
        {{.key = slice_of(bytes, KEY_BYTES_MAX + 1), .id = 9, .version = 1, .expires = 1}, DKV_MALFORMED},
        {{.key = slice_of(bytes, 0), .id = 9, .version = 1, .expires = 1}, DKV_MALFORMED},
        {{.key = slice_str("a"), .id = 10, .version = 1, .expires = 1}, DKV_MALFORMED},
        {{.key = slice_str("a"), .id = 0, .version = 1, .expires = 1}, DKV_MALFORMED},
        {{.key = slice_str("a"), .id = 9, .version = 0, .expires = 1}, DKV_MALFORMED},
        {{.key = slice_str("a"), .id = 9, .version = 1, .expires = 0}, DKV_MALFORMED},
        {{.key = slice_str("a"), .value = slice_str("b"), .id = 9, .version = 1, .expires = 1},
         DKV_MALFORMED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct tree *l = tree_new();
        table_put(l, &cases[i].record);
        ck_assert_msg(locks_loaded(l, 9) == cases[i].err, "case %zu", i);
        tree_free(l);
    }
}
END_TEST

/* The holder has token 1; the last waiter is as given. */
START_TEST(a_queue_that_cannot_be_is_refused)
{
    static const struct {
        uint64_t waiters, token, ends;
        dkv_err err;
    } cases[] = {
        {2, 3, 1, DKV_OK},
        {1, 1, 1, DKV_MALFORMED},
        {2, 2, 1, DKV_MALFORMED},
        {2, 3, 0, DKV_MALFORMED},
        {2, 5000, 1, DKV_OK},
        {2, 5001, 1, DKV_MALFORMED},
        {LOCK_WAITERS_MAX + 1, 5000, 1, DKV_MALFORMED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct tree *l = tree_new();
        struct buf value = {0};
        for (uint64_t n = 1; n <= cases[i].waiters; n++) {
            buf_put_u64(&value, n == cases[i].waiters ? cases[i].token : n + 1);
            buf_put_u64(&value, n == cases[i].waiters ? cases[i].ends : 1);
        }
        table_put(
            l, &(struct table_record){
                   .key = slice_str("a"), .value = buf_slice(&value), .id = 1, .version = 1, .expires = 1});
        ck_assert_msg(locks_loaded(l, 5000) == cases[i].err, "case %zu", i);
        buf_fini(&value);
        tree_free(l);
    }
}
END_TEST

Suite *locks_suite(void)
{
    Suite *s = suite_create("locks");
    TCase *t = tcase_create("locks");
    tcase_set_timeout(t, 30);
    tcase_add_test(t, a_lock_has_one_holder_whose_token_alone_keeps_and_drops_it);
    tcase_add_test(t, random_changes_agree_with_an_array_also_across_snapshots);
    tcase_add_test(t, so_many_locks_are_held_and_no_more);
    tcase_add_test(t, so_many_wait_and_no_more_until_a_place_ends);
    tcase_add_test(t, every_failed_allocation_is_told_and_changes_nothing);
    tcase_add_test(t, a_record_that_cannot_be_is_refused);
    tcase_add_test(t, a_queue_that_cannot_be_is_refused);
    suite_add_tcase(s, t);
    return s;
}
