/* test_data.c - the known good and known bad histories of test/data: each has the verdict, and the lines of
 * the window, that the file "expected" says. */
#include "suites.h"

#include "base/buf.h"
#include "base/mem.h"
#include "check/check.h"
#include "check/record.h"
#include "check/rules.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>

#define HISTORIES TEST_DATA "/histories"

static struct history *load(const char *name)
{
    char path[4096];
    char line[4096];
    struct record_reader r = {.history = history_new()};
    struct buf why = {0};
    ck_assert_ptr_nonnull(r.history);
    snprintf(path, sizeof path, HISTORIES "/%s.jsonl", name);
    FILE *file = fopen(path, "r");
    ck_assert_msg(file != NULL, "%s", path);
    for (uint32_t n = 1; fgets(line, sizeof line, file) != NULL; n++) {
        dkv_err err = record_read(&r, slice_of(line, strcspn(line, "\n")), n, &why);
        ck_assert_msg(err == DKV_OK, "%s:%u: %s", path, n, buf_text(&why));
    }
    (void)fclose(file); /* it was only read */
    buf_fini(&why);
    record_reader_fini(&r);
    return r.history;
}

/* "watch 3 4": the first rule that is broken and the lines that break it. */
static void put_rules(const struct history *h, struct buf *out)
{
    struct rules rules;
    ck_assert_int_eq(rules_run(&rules, h), DKV_OK);
    ck_assert_uint_eq(rules.broken, rules.n); /* this is what the judges go by */
    if (rules.n > 0) {
        const struct finding *f = &rules.findings[0];
        ck_assert_uint_gt(f->text.len, 0);
        buf_reset(out);
        buf_put_text(out, f->rule);
        for (unsigned i = 0; i < RULES_LINES_MAX && f->lines[i] != 0; i++) {
            buf_printf(out, " %u", f->lines[i]);
        }
    }
    rules_fini(&rules);
}

/* "violation 1 4 5" or "linearizable", as the file "expected" has it behind the name. */
static void put_verdict(const struct check *c, struct buf *out)
{
    static const char *const words[] = {[SEARCH_ORDERED] = "linearizable",
                                        [SEARCH_VIOLATION] = "violation",
                                        [SEARCH_UNDECIDED] = "undecided",
                                        [SEARCH_NO_MEMORY] = "no memory"};
    enum search_verdict worst = SEARCH_ORDERED;
    struct window w = {0};
    for (uint32_t key = 0; key < history_keys(c->history); key++) {
        if (worst == SEARCH_ORDERED && check_verdict(c, key) != SEARCH_ORDERED) {
            worst = check_verdict(c, key);
            ck_assert_int_eq(worst, SEARCH_VIOLATION);
            ck_assert_int_eq(check_window(c, key, &w), DKV_OK);
        }
    }
    buf_put_text(out, words[worst]);
    for (uint32_t i = 0; i < w.n; i++) {
        buf_printf(out, " %u", history_get(c->history, w.ops[i])->line);
    }
    window_fini(&w);
}

static void check_history(const char *name, const char *expected)
{
    struct history *h = load(name);
    struct check c;
    struct buf got = {0};
    ck_assert_int_eq(check_run(&c, h, CHECK_STATES_MAX), DKV_OK);
    put_verdict(&c, &got);
    if (c.violations == 0) {
        put_rules(h, &got);
    }
    ck_assert_msg(strcmp(buf_text(&got), expected) == 0, "%s: %s, expected: %s", name, buf_text(&got),
                  expected);
    buf_fini(&got);
    check_fini(&c);
    history_free(h);
}

START_TEST(each_history_has_its_expected_verdict_and_window)
{
    char line[1024];
    glob_t found = {0};
    size_t count = 0;
    FILE *file = fopen(HISTORIES "/expected", "r");
    ck_assert_ptr_nonnull(file);
    while (fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        char *blank = strchr(line, ' ');
        ck_assert_ptr_nonnull(blank);
        *blank = '\0';
        check_history(line, blank + 1);
        count++;
    }
    (void)fclose(file); /* it was only read */
    ck_assert_int_eq(glob(HISTORIES "/*.jsonl", 0, NULL, &found), 0);
    ck_assert_uint_eq(found.gl_pathc, count); /* none is without an expectation */
    globfree(&found);
}
END_TEST

START_TEST(beyond_the_findings_that_are_kept_broken_rules_are_counted)
{
    static const char line[] = "{\"client\":1,\"op\":\"event\",\"key\":\"k\",\"shard\":1,\"id\":5}";
    struct record_reader r = {.history = history_new()};
    struct buf why = {0};
    struct rules rules;
    ck_assert_ptr_nonnull(r.history);
    for (uint32_t n = 1; n <= 2 * RULES_FINDINGS_MAX + 1; n++) { /* heard again and again */
        ck_assert_int_eq(record_read(&r, slice_str(line), n, &why), DKV_OK);
    }
    ck_assert_int_eq(rules_run(&rules, r.history), DKV_OK);
    ck_assert_uint_eq(rules.n, RULES_FINDINGS_MAX);
    ck_assert_uint_eq(rules.broken, 2 * RULES_FINDINGS_MAX);
    rules_fini(&rules);
    buf_fini(&why);
    record_reader_fini(&r);
    history_free(r.history);
}
END_TEST

START_TEST(out_of_memory_the_rules_say_so_and_pass_nothing)
{
    static const char *const names[] = {"bad-id-names-two-values", "bad-value-of-a-failed-put",
                                        "bad-page-of-two-moments", "bad-watch-skips-a-version",
                                        "bad-lock-two-holders"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct history *h = load(names[i]);
        dkv_err err = DKV_NO_MEMORY;
        for (int n = 0; err != DKV_OK; n++) {
            struct rules rules;
            ck_assert_int_lt(n, 100); /* it succeeds in the end */
            mem_fail_after(n);
            err = rules_run(&rules, h);
            mem_fail_after(-1);
            ck_assert(err == DKV_NO_MEMORY || (err == DKV_OK && rules.broken == 1));
            rules_fini(&rules);
        }
        history_free(h);
    }
}
END_TEST

Suite *data_suite(void)
{
    Suite *suite = suite_create("data");
    TCase *all = tcase_create("all");
    tcase_add_test(all, each_history_has_its_expected_verdict_and_window);
    tcase_add_test(all, beyond_the_findings_that_are_kept_broken_rules_are_counted);
    tcase_add_test(all, out_of_memory_the_rules_say_so_and_pass_nothing);
    suite_add_tcase(suite, all);
    return suite;
}
