/* test_search.c - the search against the definition, and what it costs. */
#include "brute.h"
#include "suites.h"

#include "base/mem.h"
#include "check/check.h"

#include <stdio.h>

#define SEED 20261120u

static enum search_verdict judge(const struct history *h, uint64_t states_max)
{
    struct check c;
    ck_assert_int_eq(check_run(&c, h, states_max), DKV_OK);
    enum search_verdict verdict = check_verdict(&c, 0);
    ck_assert(c.undecided == (verdict == SEARCH_UNDECIDED)); /* else dkvctl would say "linearizable" */
    check_fini(&c);
    return verdict;
}

/* Both judge count random histories. Returns how many have an order. */
static unsigned compare(const struct brute_mix *mix, unsigned count, uint64_t seed)
{
    struct rng rng = {.state = seed};
    unsigned ordered = 0;
    for (unsigned i = 0; i < count; i++) {
        struct brute_op ops[BRUTE_OPS_MAX];
        unsigned n = brute_make(&rng, mix, ops);
        struct history *h = brute_record(ops, n);
        bool expected = brute_is_ordered(ops, n);
        enum search_verdict verdict = judge(h, CHECK_STATES_MAX);
        if (verdict != (expected ? SEARCH_ORDERED : SEARCH_VIOLATION)) {
            brute_print(ops, n);
            ck_abort_msg("history %u of seed %llu: there is %s order, the search says %d", i,
                         (unsigned long long)seed, expected ? "an" : "no", verdict);
        }
        ordered += expected;
        history_free(h);
    }
    return ordered;
}

/* Together 100,000 of at most 7 operations. */
static const struct {
    struct brute_mix mix;
    unsigned count;
} small[] = {
    {{.ops_max = 7, .values = 2, .moments = 20, .liar_in = 3, .unknown_in = 0}, 20000},
    {{.ops_max = 7, .values = 4, .moments = 20, .liar_in = 3, .unknown_in = 4}, 20000},
    {{.ops_max = 7, .values = 3, .moments = 8, .liar_in = 2, .unknown_in = 2}, 20000},
    {{.ops_max = 7, .values = 6, .moments = 6, .liar_in = 3, .unknown_in = 3}, 20000},
    {{.ops_max = 7, .values = 8, .moments = 40, .liar_in = 3, .unknown_in = 3}, 20000},
};

START_TEST(random_histories_agree_with_brute_force)
{
    unsigned ordered = compare(&small[_i].mix, small[_i].count, SEED + (unsigned)_i);
    ck_assert_uint_gt(ordered, small[_i].count / 5);
    ck_assert_uint_lt(ordered, small[_i].count - small[_i].count / 5);
}
END_TEST

START_TEST(longer_random_histories_agree_with_brute_force_too)
{
    const struct brute_mix mix = {.ops_max = 10, .values = 4, .moments = 24, .liar_in = 8, .unknown_in = 5};
    unsigned ordered = compare(&mix, 5000, SEED);
    ck_assert_uint_gt(ordered, 1000);
    ck_assert_uint_lt(ordered, 4000);
}
END_TEST

/* Often several writes of unknown outcome have to come before an answer fits, each needing the one before. */
START_TEST(chains_of_writes_in_doubt_agree_with_brute_force)
{
    const struct brute_mix mix = {.ops_max = 7,
                                  .values = 3 + (unsigned)_i,
                                  .moments = 6,
                                  .liar_in = 4,
                                  .unknown_in = 2,
                                  .chains = true};
    unsigned ordered = compare(&mix, 10000, SEED);
    ck_assert_uint_gt(ordered, 1000);
    ck_assert_uint_lt(ordered, 9000);
}
END_TEST

/* ---- cost --------------------------------------------------------------------------------------------- */

struct maker {
    struct history *h;
    uint32_t client;
};

static struct maker maker_new(void)
{
    struct maker m = {.h = history_new()};
    ck_assert_ptr_nonnull(m.h);
    m.client = history_client(m.h, slice_str("c"));
    return m;
}

static struct model_value text(struct maker *m, unsigned n)
{
    char name[16];
    snprintf(name, sizeof name, "v%u", n);
    return history_value(m->h, slice_str(name));
}

static void add(struct maker *m, struct model_op op, uint64_t call, uint64_t ret)
{
    uint32_t handle = history_call(m->h, m->client, slice_str("k"), &op, call);
    history_return(m->h, handle, op.outcome, op.verb == MODEL_GET ? op.a : op.b, ret);
}

static void add_put(struct maker *m, unsigned value, uint64_t call, uint64_t ret)
{
    add(m, (struct model_op){.verb = MODEL_PUT, .outcome = MODEL_OK, .a = text(m, value)}, call, ret);
}

static void add_get(struct maker *m, unsigned value, uint64_t call, uint64_t ret)
{
    add(m, (struct model_op){.verb = MODEL_GET, .outcome = MODEL_OK, .a = text(m, value)}, call, ret);
}

static void expect(struct maker *m, enum search_verdict verdict, uint64_t states_max)
{
    struct check c;
    ck_assert_int_eq(check_run(&c, m->h, CHECK_STATES_MAX), DKV_OK);
    ck_assert_int_eq(check_verdict(&c, 0), verdict);
    ck_assert_uint_le(c.states, states_max);
    check_fini(&c);
    history_free(m->h);
}

START_TEST(a_long_history_with_few_at_a_time_costs_a_state_an_operation)
{
    enum { N = 20000 };
    struct maker m = maker_new();
    for (unsigned i = 0; i < N; i++) { /* two puts overlap, the second is read */
        add_put(&m, 2 * i, 100 * i, 100 * i + 50);
        add_put(&m, 2 * i + 1, 100 * i + 10, 100 * i + 60);
        add_get(&m, 2 * i + 1, 100 * i + 70, 100 * i + 80);
    }
    expect(&m, SEARCH_ORDERED, 4 * N);
}
END_TEST

START_TEST(puts_that_nobody_reads_are_no_burden_however_many_overlap)
{
    enum { N = 1000 };
    struct maker m = maker_new();
    for (unsigned i = 0; i < N; i++) {
        add_put(&m, i, 0, 100);
    }
    add(&m, (struct model_op){.verb = MODEL_GET, .outcome = MODEL_NOT_FOUND}, 200, 201);
    expect(&m, SEARCH_VIOLATION, 10);
}
END_TEST

START_TEST(puts_that_are_read_while_many_overlap_are_ordered_by_their_reads)
{
    enum { N = 64 };
    struct maker m = maker_new();
    for (unsigned i = 0; i < N; i++) {
        add_put(&m, i, 0, 100000);
    }
    for (unsigned i = 0; i < N; i++) {
        add_get(&m, N - 1 - i, 10 * i + 1, 10 * i + 2);
    }
    add_get(&m, 0, 200000, 200001);
    add_get(&m, 1, 200002, 200003);
    expect(&m, SEARCH_VIOLATION, 100000);
}
END_TEST

START_TEST(reads_that_fit_are_no_burden_however_many_overlap)
{
    enum { N = 1000 };
    struct maker m = maker_new();
    add_put(&m, 0, 0, 1);
    for (unsigned i = 0; i < N; i++) {
        add_get(&m, 0, 2, 100);
    }
    add(&m, (struct model_op){.verb = MODEL_GET, .outcome = MODEL_NOT_FOUND}, 200, 201);
    expect(&m, SEARCH_VIOLATION, 10);
}
END_TEST

/* Increments by different powers of two that may or may not have happened: every sum is another state. */
static void add_powers(struct maker *m, unsigned n, int64_t read)
{
    for (unsigned i = 0; i < n; i++) {
        struct model_op op = {
            .verb = MODEL_INCR, .outcome = MODEL_UNKNOWN, .a = model_number((int64_t)1 << i)};
        add(m, op, 0, 0);
    }
    add(m, (struct model_op){.verb = MODEL_GET, .outcome = MODEL_OK, .a = model_number(read)}, 1, 2);
}

START_TEST(over_the_limit_the_verdict_is_undecided_and_never_a_wrong_one)
{
    static const struct {
        int64_t read;
        enum search_verdict verdict;
    } cases[] = {{1023, SEARCH_ORDERED}, {1024, SEARCH_VIOLATION}};
    bool decided = false;
    struct maker m = maker_new();
    add_powers(&m, 10, cases[_i].read);
    ck_assert_int_eq(judge(m.h, 1), SEARCH_UNDECIDED);
    for (uint64_t limit = 1; limit <= 4096; limit *= 2) {
        enum search_verdict verdict = judge(m.h, limit);
        ck_assert(verdict == cases[_i].verdict || (verdict == SEARCH_UNDECIDED && !decided));
        decided = verdict == cases[_i].verdict;
    }
    ck_assert(decided);
    history_free(m.h);
}
END_TEST

START_TEST(a_check_survives_every_failed_allocation)
{
    struct maker m = maker_new();
    add_powers(&m, 6, 64);
    add_put(&m, 1, 3, 4);
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        struct check c;
        ck_assert_int_lt(n, 1000); /* it succeeds in the end */
        mem_fail_after(n);
        err = check_run(&c, m.h, CHECK_STATES_MAX);
        mem_fail_after(-1);
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
        ck_assert(err != DKV_OK || check_verdict(&c, 0) == SEARCH_VIOLATION);
        check_fini(&c);
    }
    history_free(m.h);
}
END_TEST

START_TEST(each_key_has_its_own_verdict)
{
    struct maker m = maker_new();
    static const char *const keys[] = {"good", "bad", "also good"};
    for (unsigned i = 0; i < 3; i++) {
        struct model_op get = {.verb = MODEL_GET, .outcome = i == 1 ? MODEL_OK : MODEL_NOT_FOUND};
        uint32_t handle = history_call(m.h, m.client, slice_str(keys[i]), &get, i);
        history_return(m.h, handle, get.outcome, text(&m, 0), i + 1);
    }
    struct check c;
    ck_assert_int_eq(check_run(&c, m.h, CHECK_STATES_MAX), DKV_OK);
    ck_assert_uint_eq(c.violations, 1);
    ck_assert_int_eq(check_verdict(&c, 0), SEARCH_ORDERED);
    ck_assert_int_eq(check_verdict(&c, 1), SEARCH_VIOLATION);
    ck_assert_int_eq(check_verdict(&c, 2), SEARCH_ORDERED);
    check_fini(&c);
    history_free(m.h);
}
END_TEST

START_TEST(an_empty_history_is_linearizable)
{
    struct maker m = maker_new();
    struct check c;
    ck_assert_int_eq(check_run(&c, m.h, CHECK_STATES_MAX), DKV_OK);
    ck_assert_uint_eq(c.violations + c.undecided, 0);
    check_fini(&c);
    history_free(m.h);
}
END_TEST

Suite *search_suite(void)
{
    Suite *suite = suite_create("search");
    TCase *brute = tcase_create("brute force");
    tcase_set_timeout(brute, 120);
    tcase_add_loop_test(brute, random_histories_agree_with_brute_force, 0, sizeof small / sizeof small[0]);
    tcase_add_test(brute, longer_random_histories_agree_with_brute_force_too);
    tcase_add_loop_test(brute, chains_of_writes_in_doubt_agree_with_brute_force, 0, 4);
    suite_add_tcase(suite, brute);
    TCase *cost = tcase_create("cost");
    tcase_set_timeout(cost, 60);
    tcase_add_test(cost, a_long_history_with_few_at_a_time_costs_a_state_an_operation);
    tcase_add_test(cost, puts_that_nobody_reads_are_no_burden_however_many_overlap);
    tcase_add_test(cost, puts_that_are_read_while_many_overlap_are_ordered_by_their_reads);
    tcase_add_test(cost, reads_that_fit_are_no_burden_however_many_overlap);
    tcase_add_loop_test(cost, over_the_limit_the_verdict_is_undecided_and_never_a_wrong_one, 0, 2);
    tcase_add_test(cost, a_check_survives_every_failed_allocation);
    tcase_add_test(cost, each_key_has_its_own_verdict);
    tcase_add_test(cost, an_empty_history_is_linearizable);
    suite_add_tcase(suite, cost);
    return suite;
}
