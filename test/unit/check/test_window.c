/* test_window.c - what is shown of a violation is one, and nothing in it is too much. */
#include "brute.h"
#include "suites.h"

#include "base/mem.h"
#include "check/check.h"
#include "check/report.h"

#include <stdio.h>

/* Forgotten as window.h says, by hand. */
static void forget(struct brute_op *op)
{
    bool reads = op->verb == MODEL_GET || op->outcome == MODEL_NOT_FOUND || op->outcome == MODEL_CONDITION;
    if (op->outcome <= MODEL_CONDITION) {
        op->outcome = reads ? MODEL_FAIL : MODEL_UNKNOWN;
    }
}

static bool is_in(const struct window *w, uint32_t handle)
{
    for (uint32_t i = 0; i < w->n; i++) {
        if (w->ops[i] == handle) {
            return true;
        }
    }
    return false;
}

/* All that are not in the window forgotten, and the window's operation but, too (n: none). */
static bool is_ordered_without(const struct brute_op *ops, unsigned n, const struct window *w, unsigned but)
{
    struct brute_op some[BRUTE_OPS_MAX];
    memcpy(some, ops, n * sizeof *ops);
    for (unsigned i = 0; i < n; i++) {
        if (!is_in(w, i) || i == but) {
            forget(&some[i]);
        }
    }
    return brute_is_ordered(some, n);
}

static void check_minimal(const struct brute_op *ops, unsigned n)
{
    struct history *h = brute_record(ops, n);
    struct check c;
    struct window w;
    ck_assert_int_eq(check_run(&c, h, CHECK_STATES_MAX), DKV_OK);
    ck_assert_int_eq(check_verdict(&c, 0), SEARCH_VIOLATION);
    ck_assert_int_eq(check_window(&c, 0, &w), DKV_OK);
    ck_assert_uint_gt(w.n, 0);
    ck_assert(w.minimal);
    bool bad = !is_ordered_without(ops, n, &w, n);
    for (unsigned i = 0; i < w.n; i++) {
        bad = bad && is_ordered_without(ops, n, &w, w.ops[i]);
    }
    if (!bad) {
        brute_print(ops, n);
        ck_abort_msg("a window of %u is not minimal or no violation", w.n);
    }
    window_fini(&w);
    check_fini(&c);
    history_free(h);
}

START_TEST(windows_of_random_violations_are_violations_and_minimal_by_brute_force)
{
    const struct brute_mix mix = {.ops_max = 7, .values = 4, .moments = 20, .liar_in = 3, .unknown_in = 5};
    struct rng rng = {.state = 4};
    unsigned seen = 0;
    for (unsigned i = 0; i < 10000; i++) {
        struct brute_op ops[BRUTE_OPS_MAX];
        unsigned n = brute_make(&rng, &mix, ops);
        if (!brute_is_ordered(ops, n)) {
            check_minimal(ops, n);
            seen++;
        }
    }
    ck_assert_uint_gt(seen, 1000);
}
END_TEST

/* ---- reports ------------------------------------------------------------------------------------------ */

static void check_report(const struct brute_op *ops, unsigned n, const char *expected)
{
    struct history *h = brute_record(ops, n);
    struct check c;
    struct window w;
    struct buf out = {0};
    ck_assert_int_eq(check_run(&c, h, CHECK_STATES_MAX), DKV_OK);
    ck_assert_int_eq(check_window(&c, 0, &w), DKV_OK);
    report_put_window(&c, &w, &out);
    buf_put_u8(&out, '\0');
    ck_assert(buf_ok(&out));
    ck_assert_str_eq((const char *)out.data, expected);
    buf_fini(&out);
    window_fini(&w);
    check_fini(&c);
    history_free(h);
}

START_TEST(a_stale_read_is_shown_with_the_answers_that_make_it_one)
{
    static const struct brute_op ops[] = {
        {.verb = MODEL_PUT, .a = "b", .call = 0, .ret = 1},
        {.verb = MODEL_GET, .a = "b", .call = 2, .ret = 3},
        {.verb = MODEL_PUT, .a = "a", .call = 4, .ret = 9},
        {.verb = MODEL_GET, .a = "a", .call = 5, .ret = 10},
        {.verb = MODEL_PUT, .a = "c", .call = 12, .ret = 20},
        {.verb = MODEL_GET, .a = "c", .call = 21, .ret = 22},
        {.verb = MODEL_GET, .a = "a", .call = 23, .ret = 30},
        {.verb = MODEL_PUT, .a = "d", .call = 31, .ret = 32},
    };
    check_report(ops, 8,
                 "key \"k\": these 3 operations cannot be ordered\n"
                 "  line  client  operation   call  return\n"
                 "     4  c3      get -> \"a\"     5      10  [==]\n"
                 "     6  c5      get -> \"c\"    21      22        [==]\n"
                 "     7  c6      get -> \"a\"    23      30              [==]\n"
                 "  also: line 3, c2, put \"a\", 4 to 9\n"
                 "  also: line 5, c4, put \"c\", 12 to 20\n");
}
END_TEST

START_TEST(a_read_of_what_nobody_wrote_stands_alone)
{
    static const struct brute_op ops[] = {
        {.verb = MODEL_PUT, .a = "a", .call = 0, .ret = 1},
        {.verb = MODEL_GET, .a = "z\n", .call = 2, .ret = 2},
    };
    check_report(ops, 2,
                 "key \"k\": this operation cannot have been answered so\n"
                 "  line  client  operation       call  return\n"
                 "     2  c1      get -> \"z\\x0a\"     2       2  |\n");
}
END_TEST

START_TEST(a_window_is_found_in_a_long_history)
{
    enum { N = 3000 };
    struct history *h = history_new();
    ck_assert_ptr_nonnull(h);
    uint32_t client = history_client(h, slice_str("c"));
    for (unsigned i = 0; i < N; i++) {
        char name[16];
        snprintf(name, sizeof name, "v%u", i == N - 10 ? N - 20u : i); /* an old value, once */
        struct model_value v = history_value(h, slice_str(name));
        struct model_op put = {.verb = MODEL_PUT, .a = v};
        if (i != N - 10) {
            history_return(h, history_call(h, client, slice_str("k"), &put, 4 * i), MODEL_OK, v, 4 * i + 1);
        }
        struct model_op get = {.verb = MODEL_GET};
        history_return(h, history_call(h, client, slice_str("k"), &get, 4 * i + 2), MODEL_OK, v, 4 * i + 3);
    }
    struct check c;
    struct window w;
    ck_assert_int_eq(check_run(&c, h, CHECK_STATES_MAX), DKV_OK);
    ck_assert_int_eq(check_window(&c, 0, &w), DKV_OK);
    ck_assert_uint_eq(w.n, 3);
    ck_assert_uint_eq(w.ops[2], 2 * (N - 10)); /* the get of the old value, the only operation of its round */
    window_fini(&w);
    check_fini(&c);
    history_free(h);
}
END_TEST

/* A wrong sum at the end of many increments: nearly every set of the others could have led to it or not. With
 * as many states for each search as for all of them this takes minutes, and so it does if those of a long
 * history cost no more than those of a short one. */
START_TEST(a_window_that_is_hard_to_find_is_given_up_in_time)
{
    enum { WRONG = 1000003 };
    const unsigned n = _i == 0 ? 100 : 100000;
    struct history *h = history_new();
    ck_assert_ptr_nonnull(h);
    uint32_t client = history_client(h, slice_str("c"));
    int64_t sum = 0;
    for (unsigned i = 0; i < n; i++) {
        struct model_op incr = {.verb = MODEL_INCR, .a = model_number(i * 37 % 41 + 1)};
        sum += incr.a.n;
        struct model_value answer = model_number(i == n - 1 ? sum - WRONG : sum);
        history_return(h, history_call(h, client, slice_str("k"), &incr, 2 * i), MODEL_OK, answer, 2 * i + 1);
    }
    struct check c;
    struct window w;
    ck_assert_int_eq(check_run(&c, h, 1000000), DKV_OK);
    ck_assert_int_eq(check_window(&c, 0, &w), DKV_OK);
    ck_assert_uint_gt(w.n, 1);
    ck_assert(!w.minimal);
    window_fini(&w);
    check_fini(&c);
    history_free(h);
}
END_TEST

START_TEST(finding_a_window_survives_every_failed_allocation)
{
    static const struct brute_op ops[] = {
        {.verb = MODEL_PUT, .a = "a", .call = 0, .ret = 1},
        {.verb = MODEL_PUT, .a = "b", .call = 2, .ret = 3},
        {.verb = MODEL_GET, .a = "a", .call = 4, .ret = 5},
    };
    struct history *h = brute_record(ops, 3);
    struct check c;
    ck_assert_int_eq(check_run(&c, h, CHECK_STATES_MAX), DKV_OK);
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        struct window w;
        struct buf out = {0};
        ck_assert_int_lt(n, 1000); /* it succeeds in the end */
        mem_fail_after(n);
        err = check_window(&c, 0, &w);
        if (err == DKV_OK) {
            report_put_window(&c, &w, &out);
        }
        mem_fail_after(-1);
        ck_assert(err != DKV_OK || w.n == 3);
        buf_fini(&out);
        window_fini(&w);
    }
    check_fini(&c);
    history_free(h);
}
END_TEST

Suite *window_suite(void)
{
    Suite *suite = suite_create("window");
    TCase *all = tcase_create("all");
    tcase_set_timeout(all, 60);
    tcase_add_test(all, windows_of_random_violations_are_violations_and_minimal_by_brute_force);
    tcase_add_test(all, a_stale_read_is_shown_with_the_answers_that_make_it_one);
    tcase_add_test(all, a_read_of_what_nobody_wrote_stands_alone);
    tcase_add_test(all, a_window_is_found_in_a_long_history);
    tcase_add_loop_test(all, a_window_that_is_hard_to_find_is_given_up_in_time, 0, 2);
    tcase_add_test(all, finding_a_window_survives_every_failed_allocation);
    suite_add_tcase(suite, all);
    return suite;
}
