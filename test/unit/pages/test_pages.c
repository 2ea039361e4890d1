/* test_pages.c - what a browser gets, in a build with Swagger UI and ReDoc and in one without. */
#include "pages/pages.h"

#include "lib/asserts.h"

#include <stdio.h>
#include <stdlib.h>

static bool has(struct slice text, const char *part)
{
    return memmem(text.data, text.len, part, strlen(part)) != NULL;
}

START_TEST(the_description_is_whole_text_and_has_the_version)
{
    const struct page_file *f = pages_find(slice_str("/openapi.json"));
    ck_assert_ptr_nonnull(f);
    ck_assert_str_eq(f->type, "application/json");
    ck_assert_ptr_null(f->encoding);
    ck_assert(slice_has_prefix(f->body, slice_str("{\n  \"openapi\": \"3.1.")));
    ck_assert_int_eq(memcmp(f->body.data + f->body.len - 3, "\n}\n", 3), 0);
    ck_assert(has(f->body, "\"version\": \"" DKV_VERSION "\""));
}
END_TEST

START_TEST(a_page_finds_what_it_refers_to)
{
    static const char *const pages[] = {"/", "/ui", "/docs", "/redoc"};
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        const struct page_file *page = pages_find(slice_str(pages[i]));
        ck_assert_ptr_nonnull(page);
        const char *at = (const char *)page->body.data;
        while ((at = strstr(at, " src=\"")) != NULL) {
            char path[64];
            at += strlen(" src=\"");
            ck_assert_int_lt(snprintf(path, sizeof path, "/%.*s", (int)strcspn(at, "\""), at), sizeof path);
            const struct page_file *part = pages_find(slice_str(path));
            ck_assert_msg(part != NULL, "%s refers to %s", pages[i], path);
            ck_assert_uint_gt(part->body.len, 0);
            ck_assert(part->encoding == NULL || memcmp(part->body.data, "\x1f\x8b", 2) == 0);
        }
    }
}
END_TEST

START_TEST(nothing_else_is_found)
{
    static const char *const none[] = {"", "/doc", "/docs/", "/docs/x", "/openapi.json?", "docs"};
    for (size_t i = 0; i < sizeof none / sizeof none[0]; i++) {
        ck_assert_ptr_null(pages_find(slice_str(none[i])));
    }
    ck_assert_ptr_null(pages_find((struct slice){NULL, 0}));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pages");
    TCase *tcase = tcase_create("pages");
    tcase_add_test(tcase, the_description_is_whole_text_and_has_the_version);
    tcase_add_test(tcase, a_page_finds_what_it_refers_to);
    tcase_add_test(tcase, nothing_else_is_found);
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
