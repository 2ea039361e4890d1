/* test_request.c - the names of the operations. */
#include "suites.h"

#include "proto/request.h"

START_TEST(every_operation_is_found_under_its_name)
{
    for (unsigned i = 1; i < OPS_END; i++) {
        ck_assert_ptr_nonnull(op_name((enum op)i));
        ck_assert_int_eq(op_find(slice_str(op_name((enum op)i))), i);
    }
}
END_TEST

START_TEST(other_names_and_numbers_are_no_operation)
{
    static const char *const names[] = {"", "g", "gett", "GET", "get ", "delet", "read-index"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        ck_assert_int_eq(op_find(slice_str(names[i])), 0);
    }
    ck_assert_int_eq(op_find((struct slice){0}), 0);
    ck_assert_int_eq(op_find(slice_of("get\0", 4)), 0);
    ck_assert_ptr_null(op_name((enum op)0));
    ck_assert_ptr_null(op_name((enum op)OPS_END));
    ck_assert_ptr_null(op_name((enum op)4711));
}
END_TEST

START_TEST(writes_are_told_from_reads_and_a_replacement_happens_once_too)
{
    static const enum op writes[] = {OP_PUT, OP_DELETE, OP_INCR, OP_TOUCH, OP_DELETE_PREFIX,
                                     OP_TXN, OP_MPUT,   OP_LOCK, OP_UNLOCK};
    unsigned wanted = 0;
    for (size_t i = 0; i < sizeof writes / sizeof writes[0]; i++) {
        wanted |= BIT(writes[i]);
    }
    for (unsigned i = 1; i < OPS_END; i++) {
        bool is_write = (wanted & BIT(i)) != 0;
        ck_assert(op_is_write((enum op)i) == is_write);
        ck_assert(op_is_change((enum op)i) == (is_write || i == OP_REPLACE));
        ck_assert(op_has_effect((enum op)i) == (is_write || i == OP_REPLACE || i == OP_TRANSFER));
    }
}
END_TEST

START_TEST(what_older_nodes_would_pass_over_is_new)
{
    static const struct request old[] = {
        {.op = OP_GET, .key = {(const uint8_t *)"k", 1}, .keys_only = true, .consistency = READ_STALE},
        {.op = OP_PUT, .key = {(const uint8_t *)"k", 1}, .id = {.sequence = 1}, .until = 5},
        {.op = OP_SCAN, .from = {(const uint8_t *)"k", 1}, .limit = 5},
        {.op = OP_REPLACE},
    };
    static const struct request new[] = {
        {.op = OP_INCR},
        {.op = OP_UNLOCK},
        {.op = OP_PUT, .condition = CONDITION_ABSENT},
        {.op = OP_PUT, .ttl_ms = 1},
        {.op = OP_PUT, .want_previous = true},
        {.op = OP_PUT, .fence = {(const uint8_t *)"k", 1}},
        {.op = OP_PUT, .token = {(const uint8_t *)"t", 1}},
        {.op = OP_GET, .consistency = READ_SESSION},
        {.op = OP_GET, .consistency = READ_STALE, .max_stale_ms = 1},
        {.op = OP_GET, .want_token = true},
        {.op = OP_SCAN, .to = {(const uint8_t *)"k", 1}},
        {.op = OP_SCAN, .reverse = true},
    };
    for (size_t i = 0; i < sizeof old / sizeof old[0]; i++) {
        ck_assert_msg(!request_is_new(&old[i]), "old %zu", i);
    }
    for (size_t i = 0; i < sizeof new / sizeof new[0]; i++) {
        ck_assert_msg(request_is_new(&new[i]), "new %zu", i);
    }
}
END_TEST

Suite *request_suite(void)
{
    Suite *suite = suite_create("request");
    TCase *cases = tcase_create("request");
    tcase_add_test(cases, every_operation_is_found_under_its_name);
    tcase_add_test(cases, other_names_and_numbers_are_no_operation);
    tcase_add_test(cases, writes_are_told_from_reads_and_a_replacement_happens_once_too);
    tcase_add_test(cases, what_older_nodes_would_pass_over_is_new);
    suite_add_tcase(suite, cases);
    return suite;
}
