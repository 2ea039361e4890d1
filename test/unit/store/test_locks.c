/* test_locks.c - who holds a lock: cases, a naive twin, snapshots, bounds. */
#include "base/limits.h"
#include "base/mem.h"
#include "base/rng.h"
#include "lib/asserts.h"
#include "store/locks.h"
#include "table.h"

#include <stdio.h>

Suite *locks_suite(void);

enum lock_op { TAKE, KEEP, DROP };

START_TEST(a_lock_has_one_holder_whose_token_alone_keeps_and_drops_it)
{
    static const struct {
        enum lock_op op;
        const char *name;
        uint64_t number; /* take: the index; else the token */
        uint64_t expires;
        dkv_err err;
        uint64_t token; /* take: as answered */
        uint64_t until; /* as answered */
        uint64_t holder;
    } cases[] = {
        {TAKE, "a", 5, 100, DKV_OK, 5, 0, 5},         {TAKE, "a", 6, 200, DKV_CONDITION, 5, 0, 5},
        {TAKE, "b", 7, 300, DKV_OK, 7, 0, 7},         {KEEP, "a", 6, 400, DKV_CONDITION, 0, 0, 5},
        {KEEP, "a", 5, 400, DKV_OK, 0, 100, 5},       {TAKE, "a", 9, 500, DKV_CONDITION, 5, 0, 5},
        {DROP, "a", 7, 0, DKV_CONDITION, 0, 0, 5},    {DROP, "a", 5, 0, DKV_OK, 0, 400, 0},
        {DROP, "a", 5, 0, DKV_CONDITION, 0, 0, 0},    {KEEP, "a", 5, 600, DKV_CONDITION, 0, 0, 0},
        {KEEP, "c", 5, 600, DKV_CONDITION, 0, 0, 0},  {TAKE, "a", 12, 700, DKV_OK, 12, 0, 12},
        {KEEP, "a", 5, 800, DKV_CONDITION, 0, 0, 12}, {DROP, "b", 7, 0, DKV_OK, 0, 300, 0},
    };
    struct tree *l = tree_new();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct slice name = slice_str(cases[i].name);
        uint64_t token = 0;
        uint64_t until = 0;
        dkv_err err = DKV_OK;
        switch (cases[i].op) {
        case TAKE:
            err = locks_take(l, name, cases[i].number, cases[i].expires, &token);
            break;
        case KEEP:
            err = locks_keep(l, name, cases[i].number, cases[i].expires, &until);
            break;
        case DROP:
            err = locks_drop(l, name, cases[i].number, &until);
            break;
        }
        ck_assert_msg(err == cases[i].err, "case %zu", i);
        ck_assert_uint_eq(token, cases[i].token);
        ck_assert_uint_eq(until, cases[i].until);
        ck_assert(cases[i].holder == 0 || locks_holds(l, name, cases[i].holder));
        ck_assert(!locks_holds(l, name, cases[i].holder + 1));
        ck_assert(cases[i].holder != 0 || tree_find(l, name) == NULL);
    }
    tree_free(l);
}
END_TEST

enum { TWIN_NAMES = 30 };

struct twin_lock {
    uint64_t token; /* 0: free */
    uint64_t expires;
};

static void twin_step(struct tree *l, struct twin_lock *twin, struct rng *rng, uint64_t index)
{
    char text[16];
    uint64_t which = rng_below(rng, TWIN_NAMES);
    struct twin_lock *one = &twin[which];
    snprintf(text, sizeof text, "lock%llu", (unsigned long long)which);
    struct slice name = slice_str(text);
    uint64_t token = rng_below(rng, 3) == 0 ? 1 + rng_below(rng, index) : one->token;
    uint64_t expires = 1 + rng_below(rng, 1000);
    uint64_t until = 0;
    bool holds = one->token != 0 && token == one->token;
    ck_assert(locks_holds(l, name, token) == holds);
    switch (rng_below(rng, 3)) {
    case 0:
        ck_assert_int_eq(locks_take(l, name, index, expires, &token),
                         one->token == 0 ? DKV_OK : DKV_CONDITION);
        ck_assert_uint_eq(token, one->token == 0 ? index : one->token);
        *one = one->token == 0 ? (struct twin_lock){index, expires} : *one;
        return;
    case 1:
        ck_assert_int_eq(locks_keep(l, name, token, expires, &until), holds ? DKV_OK : DKV_CONDITION);
        ck_assert_uint_eq(until, holds ? one->expires : 0);
        one->expires = holds ? expires : one->expires;
        return;
    default:
        ck_assert_int_eq(locks_drop(l, name, token, &until), holds ? DKV_OK : DKV_CONDITION);
        ck_assert_uint_eq(until, holds ? one->expires : 0);
        if (holds) {
            *one = (struct twin_lock){0};
        }
    }
}

START_TEST(random_changes_agree_with_an_array_also_across_snapshots)
{
    struct rng rng = {table_seed()};
    struct tree *l = tree_new();
    struct twin_lock twin[TWIN_NAMES] = {0};
    for (uint64_t index = 1; index <= 20000; index++) {
        twin_step(l, twin, &rng, index);
        if (rng_below(&rng, 100) == 0) {
            struct tree *copy = tree_new();
            table_copy(l, copy);
            ck_assert_int_eq(locks_loaded(copy, index), DKV_OK);
            tree_free(l);
            l = copy;
        }
    }
    tree_free(l);
}
END_TEST

START_TEST(so_many_locks_are_held_and_no_more)
{
    struct tree *l = tree_new();
    uint64_t token;
    uint64_t until;
    for (uint64_t i = 0; i < SHARD_LOCKS_MAX; i++) {
        ck_assert_int_eq(locks_take(l, slice_of(&i, sizeof i), i + 1, 1, &token), DKV_OK);
    }
    ck_assert_int_eq(locks_take(l, slice_str("one more"), 1u << 20, 1, &token), DKV_LIMIT);
    uint64_t first = 0;
    ck_assert_int_eq(locks_take(l, slice_of(&first, sizeof first), 1u << 20, 1, &token), DKV_CONDITION);
    ck_assert_int_eq(locks_drop(l, slice_of(&first, sizeof first), 1, &until), DKV_OK);
    ck_assert_int_eq(locks_take(l, slice_str("one more"), 1u << 20, 1, &token), DKV_OK);
    tree_free(l);
}
END_TEST

START_TEST(every_failed_allocation_is_told_and_changes_nothing)
{
    for (unsigned op = TAKE; op <= DROP; op++) {
        dkv_err err = DKV_NO_MEMORY;
        for (int n = 0; err != DKV_OK; n++) {
            ck_assert_int_lt(n, 100);
            struct tree *l = tree_new();
            uint64_t token;
            uint64_t until;
            ck_assert_int_eq(locks_take(l, slice_str("a"), 1, 10, &token), DKV_OK);
            struct tree_view *view = tree_view_open(l);
            mem_fail_after(n);
            err = op == TAKE   ? locks_take(l, slice_str("b"), 2, 10, &token)
                  : op == KEEP ? locks_keep(l, slice_str("a"), 1, 20, &until)
                               : locks_drop(l, slice_str("a"), 1, &until);
            mem_fail_after(-1);
            ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
            ck_assert(err == DKV_OK || tree_find(l, slice_str("a"))->expires == 10);
            ck_assert(err == DKV_OK || tree_keys(l) == 1);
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

Suite *locks_suite(void)
{
    Suite *s = suite_create("locks");
    TCase *t = tcase_create("locks");
    tcase_set_timeout(t, 30);
    tcase_add_test(t, a_lock_has_one_holder_whose_token_alone_keeps_and_drops_it);
    tcase_add_test(t, random_changes_agree_with_an_array_also_across_snapshots);
    tcase_add_test(t, so_many_locks_are_held_and_no_more);
    tcase_add_test(t, every_failed_allocation_is_told_and_changes_nothing);
    tcase_add_test(t, a_record_that_cannot_be_is_refused);
    suite_add_tcase(s, t);
    return s;
}
