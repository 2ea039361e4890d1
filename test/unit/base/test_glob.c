/* test_glob.c - patterns: what matches, as Redis has it, and that no pattern costs more than it may. */
#include "suites.h"

#include "base/glob.h"
#include "base/rng.h"

#define PLENTY     (1u << 20)
#define SLOW_BYTES 4096u

START_TEST(a_pattern_matches_this_and_not_that)
{
    static const struct {
        const char *pattern;
        const char *text;
        bool matches;
    } cases[] = {
        {"", "", true},
        {"", "a", false},
        {"*", "", true},
        {"***", "abc", true},
        {"abc", "abc", true},
        {"abc", "abcd", false},
        {"abcd", "abc", false},
        {"a?c", "abc", true},
        {"a?c", "ac", false},
        {"?", "", false},
        {"user:*", "user:1", true},
        {"user:*", "user", false},
        {"*:1", "user:1:1", true},
        {"a*b*c", "a-b-b-c", true},
        {"a*b*c", "a-c-b", false},
        {"[abc]x", "bx", true},
        {"[abc]x", "dx", false},
        {"[a-c]x", "bx", true},
        {"[c-a]x", "bx", true},
        {"[^a-c]x", "bx", false},
        {"[^a-c]x", "dx", true},
        {"[a\\-c]", "b", false},
        {"[a\\-c]", "-", true},
        {"[\\]]", "]", true},
        {"[]", "a", false},
        {"[abc", "b", true},
        {"\\*", "*", true},
        {"\\*", "a", false},
        {"a\\", "a\\", true},
        {"h[\\a-z]llo", "hello", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t steps = PLENTY;
        bool matches = glob_match(slice_str(cases[i].pattern), slice_str(cases[i].text), &steps);
        ck_assert_msg(matches == cases[i].matches, "\"%s\" and \"%s\"", cases[i].pattern, cases[i].text);
    }
}
END_TEST

START_TEST(what_matches_begins_with_the_patterns_prefix)
{
    static const struct {
        const char *pattern;
        const char *prefix;
    } cases[] = {{"", ""},      {"*", ""},      {"user:*", "user:"}, {"a?", "a"},
                 {"a[b]", "a"}, {"a\\*b", "a"}, {"abc", "abc"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ck_assert_msg(slice_eq(glob_prefix(slice_str(cases[i].pattern)), slice_str(cases[i].prefix)),
                      "\"%s\"", cases[i].pattern);
    }
}
END_TEST

/* Tries every way a star can go. */
static bool naive(const char *p, const char *t)
{
    bool reached[2][16] = {{false}}; /* reached[r][j]: the signs so far match the first j bytes */
    size_t len = strlen(t);
    unsigned row = 0;
    reached[0][0] = true;
    for (; *p != '\0'; p++, row = !row) {
        bool *from = reached[row];
        bool *to = reached[!row];
        memset(to, 0, sizeof reached[0]);
        for (size_t j = 0; j <= len; j++) {
            if (*p == '*') {
                to[j] = from[j] || (j > 0 && to[j - 1]);
            } else {
                to[j] = j > 0 && from[j - 1] && (*p == '?' || *p == t[j - 1]);
            }
        }
    }
    return reached[row][len];
}

START_TEST(it_says_the_same_as_trying_every_way)
{
    struct rng rng = {.state = 5};
    for (int round = 0; round < 200000; round++) {
        char pattern[9] = "";
        char text[13] = "";
        for (uint64_t i = 0, n = rng_below(&rng, 9); i < n; i++) {
            pattern[i] = "ab*?"[rng_below(&rng, 4)];
        }
        for (uint64_t i = 0, n = rng_below(&rng, 13); i < n; i++) {
            text[i] = "ab"[rng_below(&rng, 2)];
        }
        uint64_t steps = PLENTY;
        if (glob_match(slice_str(pattern), slice_str(text), &steps) != naive(pattern, text)) {
            ck_abort_msg("\"%s\" and \"%s\"", pattern, text);
        }
    }
}
END_TEST

START_TEST(a_pattern_made_to_be_slow_ends_with_its_budget)
{
    static uint8_t text[SLOW_BYTES];
    static uint8_t pattern[SLOW_BYTES];
    memset(text, 'a', sizeof text);
    memset(pattern, 'a', sizeof pattern);
    pattern[0] = '*';
    pattern[SLOW_BYTES / 2] = 'b';
    uint64_t steps = 1000;
    ck_assert(!glob_match(slice_of(pattern, sizeof pattern), slice_of(text, sizeof text), &steps));
    ck_assert_uint_eq(steps, 0);
    steps = UINT64_MAX;
    ck_assert(!glob_match(slice_of(pattern, sizeof pattern), slice_of(text, sizeof text), &steps));
    ck_assert_uint_le(UINT64_MAX - steps, 4u * SLOW_BYTES * SLOW_BYTES);
    memset(pattern, '*', sizeof pattern); /* also those behind the end of the text */
    steps = 1000;
    ck_assert(!glob_match(slice_of(pattern, sizeof pattern), slice_of(text, 0), &steps));
    ck_assert_uint_eq(steps, 0);
}
END_TEST

Suite *glob_suite(void)
{
    Suite *s = suite_create("glob");
    TCase *t = tcase_create("glob");
    tcase_add_test(t, a_pattern_matches_this_and_not_that);
    tcase_add_test(t, what_matches_begins_with_the_patterns_prefix);
    tcase_add_test(t, it_says_the_same_as_trying_every_way);
    tcase_add_test(t, a_pattern_made_to_be_slow_ends_with_its_budget);
    suite_add_tcase(s, t);
    return s;
}
