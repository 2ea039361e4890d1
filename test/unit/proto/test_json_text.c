/* test_json_text.c - JSON read and written as text. */
#include "suites.h"

#include "base/rng.h"
#include "proto/json.h"
#include "proto/json_text.h"
#include "proto/value.h"

#include <stdio.h>

/* ---- what is valid ------------------------------------------------------------------------------------ */

static const char *const good[] = {
    "{}",
    " [ ] ",
    "null",
    "true",
    "false",
    "0",
    "-0",
    "1e999999",
    "-12.50E+3",
    "123456789012345678901234567890",
    "\"\"",
    "\"\\\"\\\\\\/\\b\\f\\n\\r\\t\\u00fC\"",
    "\"\\ud83d\\uDE00\"",
    "\"Stra\xc3\x9f\x65\"",
    "\"\x7f\"",
    "[1,[2,{\"a\":[]}],{}]",
    "\t{\r\n\"a\" : 1 , \"b\":{\"c\":null}}\n",
};

static const char *const bad[] = {
    "",
    " ",
    "{",
    "[",
    "[1,]",
    "{\"a\":1,}",
    "{\"a\"}",
    "{\"a\":}",
    "{a:1}",
    "{1:1}",
    "{\"a\":1 \"b\":2}",
    "[1 2]",
    "[1}",
    "{\"a\":1]",
    "]",
    ",",
    "1 2",
    "{}x",
    "nul",
    "nulL",
    "True",
    "NaN",
    "Infinity",
    "01",
    "+1",
    "-",
    "1.",
    ".5",
    "1e",
    "1e+",
    "0x1",
    "\"",
    "\"a",
    "\"\\",
    "\"\\x\"",
    "\"\\u12\"",
    "\"\\u12g4\"",
    "\"\\ud800\"",
    "\"\\ud800x\"",
    "\"\\ud800\\u0041\"",
    "\"\\udc00\"",
    "\"a\nb\"",
    "\"\xff\"",
    "\"\xc0\x80\"",
    "\xef\xbb\xbf{}",
    "'a'",
    "/* */ 1",
};

START_TEST(a_valid_document_is_one)
{
    size_t at;
    const char *wrong = json_text_check(slice_str(good[_i]), &at);
    ck_assert_msg(wrong == NULL, "%s: %s at %zu", good[_i], wrong, at);
}
END_TEST

START_TEST(whatever_is_none_is_refused_with_its_place)
{
    size_t at;
    ck_assert_msg(json_text_check(slice_str(bad[_i]), &at) != NULL, "%s", bad[_i]);
    ck_assert_uint_le(at, strlen(bad[_i]));
}
END_TEST

START_TEST(a_document_may_have_64_levels)
{
    static const unsigned levels[] = {64, 65, 10000};
    struct buf text = {0};
    size_t at;
    for (unsigned i = 0; i < levels[_i]; i++) {
        buf_put_text(&text, i % 2 == 0 ? "[" : "{\"a\":");
    }
    buf_put_text(&text, "1");
    for (unsigned i = levels[_i]; i > 0; i--) {
        buf_put_text(&text, (i - 1) % 2 == 0 ? "]" : "}");
    }
    ck_assert_int_eq(json_text_check(buf_slice(&text), &at) == NULL, levels[_i] == 64);
    buf_fini(&text);
}
END_TEST

/* Change a few bytes of a document, to others that mean something. */
static void mutate(struct rng *rng, struct buf *text)
{
    static const char bytes[] = "{}[]:,\"\\ u0d8-+.eE12ntrfals\n\xc3\x9f";
    for (uint64_t n = rng_below(rng, 4); n > 0 && text->len > 0; n--) {
        text->data[rng_below(rng, text->len)] = (uint8_t)bytes[rng_below(rng, sizeof bytes - 1)];
    }
}

START_TEST(jansson_takes_nothing_that_is_refused_here_and_reads_the_same)
{
    struct rng rng = {4711};
    struct buf text = {0};
    struct buf why = {0};
    size_t at;
    unsigned taken = 0;
    for (int i = 0; i < 200000; i++) {
        struct json *root = NULL;
        buf_reset(&text);
        buf_put_text(&text, good[rng_below(&rng, sizeof good / sizeof good[0])]);
        mutate(&rng, &text);
        buf_reset(&why);
        if (json_parse(buf_slice(&text), &root, &why) == DKV_OK) {
            taken++;
            ck_assert_msg(json_text_check(buf_slice(&text), &at) == NULL, "%s", buf_text(&text));
        }
        json_free(root);
    }
    ck_assert_uint_gt(taken, 50000);
    buf_fini(&text);
    buf_fini(&why);
}
END_TEST

/* ---- reading ------------------------------------------------------------------------------------------ */

START_TEST(members_and_items_come_in_their_order)
{
    const struct slice object = slice_str(" { \"a\" : [1 , \"x]\",{} ] ,\"\\u0062\\n\":{\"c\":\"}\"} } ");
    struct buf scratch = {0};
    struct slice name;
    struct slice value;
    size_t at = 0;
    ck_assert(json_text_next(object, &at, &name, &value, &scratch));
    ck_assert(slice_eq(name, slice_str("a")));
    struct slice item;
    size_t inner = 0;
    unsigned n = 0;
    static const char *const items[] = {"1 ", " \"x]\"", "{} "};
    while (json_text_item(value, &inner, &item)) {
        ck_assert(slice_eq(item, slice_str(items[n])));
        n++;
    }
    ck_assert_uint_eq(n, 3);
    ck_assert(json_text_next(object, &at, &name, &value, &scratch));
    ck_assert(slice_eq(name, slice_str("b\n")));
    ck_assert(slice_eq(value, slice_str("{\"c\":\"}\"} ")));
    ck_assert(!json_text_next(object, &at, &name, &value, &scratch));
    at = 0;
    ck_assert(!json_text_next(slice_str(" {\n}"), &at, &name, &value, &scratch));
    at = 0;
    ck_assert(!json_text_item(slice_str(" [\n]"), &at, &value));
    buf_fini(&scratch);
}
END_TEST

static const struct {
    const char *text;
    dkv_err err;
    const char *bytes;
} strings[] = {
    {"\"a\"", DKV_OK, "a"},
    {" \"\" ", DKV_OK, ""},
    {"\"\\\"\\\\\\/\\b\\f\\n\\r\\t\"", DKV_OK, "\"\\/\b\f\n\r\t"},
    {"\"\\u0041\\u00e9\\u20AC\\ud83d\\ude00!\"", DKV_OK, "A\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80!"},
    {"{\"base64\":\"aGk=\"}", DKV_OK, "hi"},
    {"{ \"base64\" : \"\" }", DKV_OK, ""},
    {"{\"base64\":\"hi\"}", DKV_MALFORMED, ""},
    {"{\"base64\":1}", DKV_MALFORMED, ""},
    {"{\"base64\":\"aGk=\",\"a\":1}", DKV_MALFORMED, ""},
    {"{\"a\":1,\"base64\":\"aGk=\"}", DKV_MALFORMED, ""},
    {"{\"a\":1,\"b\":2,\"base64\":\"aGk=\"}", DKV_MALFORMED, ""},
    {"{\"a\":{\"base64\":\"aGk=\"}}", DKV_NOT_FOUND, ""},
    {"{}", DKV_NOT_FOUND, ""},
    {"{\"a\":\"aGk=\"}", DKV_NOT_FOUND, ""},
    {"1", DKV_NOT_FOUND, ""},
    {"null", DKV_NOT_FOUND, ""},
};

START_TEST(bytes_are_a_string_or_base64)
{
    struct buf out = {0};
    ck_assert_int_eq(json_text_bytes(slice_str(strings[_i].text), &out), strings[_i].err);
    if (strings[_i].err == DKV_OK) {
        ck_assert(slice_eq(buf_slice(&out), slice_str(strings[_i].bytes)));
    }
    buf_fini(&out);
}
END_TEST

/* ---- values ------------------------------------------------------------------------------------------- */

#define MARK    VALUE_JSON_MARK
#define ESCAPED "\\n \\t\\n\\t \\t\\n" /* the same in a string of JSON */

static const struct {
    const char *json;
    const char *kept;
    const char *shown; /* NULL: as json */
} values[] = {
    {"\"hello world\"", "hello world", NULL},
    {"\"5\"", "5", NULL},
    {"5", "5" MARK, NULL},
    {"1.10", "1.10" MARK, NULL},
    {"12345678901234567890123", "12345678901234567890123" MARK, NULL},
    {"null", "null" MARK, NULL},
    {" { \"a\" : [ 1, \"b c\" ] } ", "{\"a\":[1,\"b c\"]}" MARK, "{\"a\":[1,\"b c\"]}"},
    {"\"{\\\"a\\\":1}\"", "{\"a\":1}", NULL},
    {"\"{\\\"a\\\":1}\\n\"", "{\"a\":1}\n", NULL},
    {"\"5" ESCAPED "\"", "\"5" ESCAPED "\"" MARK, NULL}, /* a string that would come back as a number */
    {"\"no" ESCAPED "\"", "no" MARK, NULL},
    {"\"5\\n\\n\"", "5\n\n", NULL},
    {"{\"base64\":\"aGk=\"}", "hi", "\"hi\""},
    {"{\"base64\":\"/w==\"}", "\xff", NULL},
    {"\"\"", "", NULL},
};

START_TEST(a_value_comes_back_as_what_it_was)
{
    struct buf kept = {0};
    struct buf shown = {0};
    ck_assert_int_eq(value_from_json(slice_str(values[_i].json), &kept), DKV_OK);
    ck_assert_msg(slice_eq(buf_slice(&kept), slice_str(values[_i].kept)), "kept %s", buf_text(&kept));
    value_put_json(buf_slice(&kept), &shown);
    const char *expected = values[_i].shown == NULL ? values[_i].json : values[_i].shown;
    ck_assert_msg(slice_eq(buf_slice(&shown), slice_str(expected)), "shown %s", buf_text(&shown));
    buf_fini(&kept);
    buf_fini(&shown);
}
END_TEST

/* Any door takes such bytes, and an event of a watch over HTTP is one line. */
START_TEST(a_value_is_shown_in_one_line)
{
    struct buf shown = {0};
    value_put_json(slice_str("{\"a b\":\r\n\n1}" MARK), &shown);
    ck_assert_str_eq(buf_text(&shown), "{\"a b\":1}");
    buf_fini(&shown);
}
END_TEST

/* Shown as JSON, these would be read as other bytes, or be refused. */
static const char *const lookalikes[] = {
    "{\"base64\":\"aGk=\"}" MARK,
    " {\"\\u0062ase64\": \"\"}" MARK,
    "{\"base64\":1}" MARK,
    "{\"a\":1,\"b\":2,\"base64\":\"aGk=\"}" MARK,
};

START_TEST(bytes_that_spell_the_base64_form_can_be_put_back_as_shown)
{
    struct buf shown = {0};
    struct buf kept = {0};
    value_put_json(slice_str(lookalikes[_i]), &shown);
    ck_assert_int_eq(value_from_json(buf_slice(&shown), &kept), DKV_OK);
    ck_assert_str_eq(buf_text(&kept), lookalikes[_i]);
    buf_fini(&shown);
    buf_fini(&kept);
}
END_TEST

Suite *json_text_suite(void)
{
    Suite *s = suite_create("json text");
    TCase *t = tcase_create("json text");
    tcase_set_timeout(t, 60);
    tcase_add_loop_test(t, a_valid_document_is_one, 0, sizeof good / sizeof good[0]);
    tcase_add_loop_test(t, whatever_is_none_is_refused_with_its_place, 0, sizeof bad / sizeof bad[0]);
    tcase_add_loop_test(t, a_document_may_have_64_levels, 0, 3);
    tcase_add_test(t, jansson_takes_nothing_that_is_refused_here_and_reads_the_same);
    tcase_add_test(t, members_and_items_come_in_their_order);
    tcase_add_loop_test(t, bytes_are_a_string_or_base64, 0, sizeof strings / sizeof strings[0]);
    tcase_add_loop_test(t, a_value_comes_back_as_what_it_was, 0, sizeof values / sizeof values[0]);
    tcase_add_test(t, a_value_is_shown_in_one_line);
    tcase_add_loop_test(t, bytes_that_spell_the_base64_form_can_be_put_back_as_shown, 0,
                        sizeof lookalikes / sizeof lookalikes[0]);
    suite_add_tcase(s, t);
    return s;
}
