/* test_model.c - one register, and what is a number. */
#include "suites.h"

#include "check/model.h"

START_TEST(only_the_shortest_decimal_form_of_64_bits_is_a_number)
{
    static const struct {
        const char *text;
        bool is_number;
        int64_t n;
    } cases[] = {
        {"0", true, 0},
        {"7", true, 7},
        {"-7", true, -7},
        {"9223372036854775807", true, INT64_MAX},
        {"-9223372036854775808", true, INT64_MIN},
        {"9223372036854775808", false, 0},
        {"-9223372036854775809", false, 0},
        {"99999999999999999999999", false, 0},
        {"", false, 0},
        {"-", false, 0},
        {"-0", false, 0},
        {"07", false, 0},
        {"+7", false, 0},
        {" 7", false, 0},
        {"7 ", false, 0},
        {"7x", false, 0},
        {"1e3", false, 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        int64_t n = 0;
        ck_assert_msg(model_parse_number(slice_str(cases[i].text), &n) == cases[i].is_number, "\"%s\"",
                      cases[i].text);
        ck_assert(!cases[i].is_number || n == cases[i].n);
    }
    ck_assert(!model_parse_number(slice_of("7\0", 2), &(int64_t){0}));
}
END_TEST

/* clang-format off */
#define MISSING   {.kind = MODEL_MISSING}
#define NUMBER(x) {.kind = MODEL_NUMBER, .n = (x)}
#define TEXT(x)   {.kind = MODEL_TEXT, .n = (x)}
/* clang-format on */

START_TEST(an_answer_fits_or_not_and_moves_the_register)
{
    static const struct {
        struct model_value before;
        struct model_op op;
        bool fits;
        struct model_value after;
    } cases[] = {
        {MISSING, {.verb = MODEL_PUT, .a = TEXT(1)}, true, TEXT(1)},
        {TEXT(2), {.verb = MODEL_PUT, .a = TEXT(1)}, true, TEXT(1)},
        {TEXT(1), {.verb = MODEL_GET, .a = TEXT(1)}, true, TEXT(1)},
        {TEXT(1), {.verb = MODEL_GET, .a = NUMBER(1)}, false, TEXT(1)},
        {MISSING, {.verb = MODEL_GET, .outcome = MODEL_NOT_FOUND}, true, MISSING},
        {TEXT(1), {.verb = MODEL_GET, .outcome = MODEL_NOT_FOUND}, false, TEXT(1)},
        {TEXT(1), {.verb = MODEL_DELETE}, true, MISSING},
        {MISSING, {.verb = MODEL_DELETE}, false, MISSING},
        {MISSING, {.verb = MODEL_DELETE, .outcome = MODEL_NOT_FOUND}, true, MISSING},
        {TEXT(1), {.verb = MODEL_DELETE, .outcome = MODEL_NOT_FOUND}, false, TEXT(1)},
        {TEXT(1), {.verb = MODEL_CAS, .a = TEXT(1), .b = TEXT(2)}, true, TEXT(2)},
        {TEXT(3), {.verb = MODEL_CAS, .a = TEXT(1), .b = TEXT(2)}, false, TEXT(3)},
        {MISSING, {.verb = MODEL_CAS, .a = MISSING, .b = TEXT(2)}, true, TEXT(2)},
        {TEXT(1), {.verb = MODEL_CAS, .a = TEXT(1), .b = MISSING}, true, MISSING},
        {TEXT(3), {.verb = MODEL_CAS, .a = TEXT(1), .outcome = MODEL_CONDITION}, true, TEXT(3)},
        {TEXT(1), {.verb = MODEL_CAS, .a = TEXT(1), .outcome = MODEL_CONDITION}, false, TEXT(1)},
        {MISSING, {.verb = MODEL_INCR, .a = NUMBER(2), .b = NUMBER(2)}, true, NUMBER(2)},
        {NUMBER(5), {.verb = MODEL_INCR, .a = NUMBER(-7), .b = NUMBER(-2)}, true, NUMBER(-2)},
        {NUMBER(5), {.verb = MODEL_INCR, .a = NUMBER(1), .b = NUMBER(7)}, false, NUMBER(5)},
        {TEXT(1), {.verb = MODEL_INCR, .a = NUMBER(1), .b = NUMBER(1)}, false, TEXT(1)},
        {TEXT(1), {.verb = MODEL_INCR, .a = NUMBER(1), .outcome = MODEL_CONDITION}, true, TEXT(1)},
        {NUMBER(1), {.verb = MODEL_INCR, .a = NUMBER(1), .outcome = MODEL_CONDITION}, false, NUMBER(1)},
        {NUMBER(INT64_MAX),
         {.verb = MODEL_INCR, .a = NUMBER(1), .outcome = MODEL_CONDITION},
         true,
         NUMBER(INT64_MAX)},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct model_value state = cases[i].before;
        ck_assert_msg(model_step(&cases[i].op, &state) == cases[i].fits, "case %zu", i);
        ck_assert_msg(model_same(state, cases[i].after), "case %zu", i);
    }
}
END_TEST

START_TEST(an_outcome_belongs_to_some_verbs)
{
    static const char *const may[MODEL_VERBS] = {/* ok, not found, condition, fail, unknown */
                                                 [MODEL_PUT] = "y--yy",
                                                 [MODEL_GET] = "yy-yy",
                                                 [MODEL_DELETE] = "yy-yy",
                                                 [MODEL_CAS] = "y-yyy",
                                                 [MODEL_INCR] = "y-yyy"};
    for (unsigned v = 0; v < MODEL_VERBS; v++) {
        for (unsigned o = 0; o < MODEL_OUTCOMES; o++) {
            ck_assert(model_may_end((enum model_verb)v, (enum model_outcome)o) == (may[v][o] == 'y'));
        }
    }
}
END_TEST

Suite *model_suite(void)
{
    Suite *suite = suite_create("model");
    TCase *all = tcase_create("all");
    tcase_add_test(all, only_the_shortest_decimal_form_of_64_bits_is_a_number);
    tcase_add_test(all, an_answer_fits_or_not_and_moves_the_register);
    tcase_add_test(all, an_outcome_belongs_to_some_verbs);
    suite_add_tcase(suite, all);
    return suite;
}
