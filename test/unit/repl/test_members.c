/* test_members.c - configurations and their form on disk. */
#include "unit/repl/suites.h"

#include "repl/members.h"

START_TEST(a_configuration_survives_its_encoding)
{
    struct members in = {.at = {{1, MEMBER_VOTER}, {UINT64_MAX, MEMBER_STANDBY}, {7, MEMBER_SPARE}}, .n = 3};
    struct buf b = {0};
    struct members out;
    members_encode(&in, &b);
    ck_assert_int_eq(members_decode(buf_slice(&b), &out), DKV_OK);
    ck_assert_uint_eq(out.n, 3);
    for (size_t i = 0; i < 3; i++) {
        ck_assert_uint_eq(out.at[i].id, in.at[i].id);
        ck_assert_int_eq(out.at[i].role, in.at[i].role);
    }
    ck_assert_uint_eq(members_voters(&out), 1);
    ck_assert_ptr_null(members_find(&out, 2));
    for (size_t len = 0; len < b.len; len++) {
        ck_assert_int_eq(members_decode(slice_of(b.data, len), &out), DKV_MALFORMED);
    }
    buf_put_u8(&b, 0);
    ck_assert_int_eq(members_decode(buf_slice(&b), &out), DKV_MALFORMED);
    buf_fini(&b);
}
END_TEST

START_TEST(the_epoch_is_in_the_newer_form_only)
{
    for (size_t n = 1; n <= REPLICAS_MAX; n += REPLICAS_MAX - 1) {
        for (uint64_t epoch = 0; epoch <= 1; epoch++) {
            struct members in = {.n = n, .epoch = epoch == 0 ? 0 : UINT64_MAX};
            for (size_t i = 0; i < n; i++) {
                in.at[i] = (struct member){.id = i + 1, .role = MEMBER_VOTER};
            }
            struct buf b = {0};
            struct members out;
            members_encode(&in, &b);
            ck_assert_uint_eq(b.data[0], 1 + epoch);
            ck_assert_uint_eq(b.len, 2 + 8 * epoch + 9 * n);
            ck_assert_uint_le(b.len, MEMBERS_BYTES_MAX);
            ck_assert_int_eq(members_decode(buf_slice(&b), &out), DKV_OK);
            ck_assert_uint_eq(out.epoch, in.epoch);
            for (size_t len = 0; len < b.len; len++) {
                ck_assert_int_eq(members_decode(slice_of(b.data, len), &out), DKV_MALFORMED);
            }
            buf_fini(&b);
        }
    }
}
END_TEST

START_TEST(what_is_no_configuration_is_refused)
{
    static const struct {
        uint8_t bytes[20];
        size_t len;
        bool fine;
    } cases[] = {
        {{1, 1, 9, 0, 0, 0, 0, 0, 0, 0, 1}, 11, true},
        {{2, 1, 5, 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 1}, 19, true},     /* epoch 5 */
        {{2, 1, 9, 0, 0, 0, 0, 0, 0, 0, 1}, 11, false},                            /* no epoch */
        {{3, 1, 9, 0, 0, 0, 0, 0, 0, 0, 1}, 11, false},                            /* version */
        {{0, 1, 9, 0, 0, 0, 0, 0, 0, 0, 1}, 11, false},                            /* version */
        {{1, 0}, 2, false},                                                        /* nobody */
        {{1, 255, 9}, 3, false},                                                   /* more than there is */
        {{1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1}, 11, false},                            /* id 0 */
        {{1, 1, 9, 0, 0, 0, 0, 0, 0, 0, 0}, 11, false},                            /* role 0 */
        {{1, 1, 9, 0, 0, 0, 0, 0, 0, 0, 4}, 11, false},                            /* role 4 */
        {{1, 2, 9, 0, 0, 0, 0, 0, 0, 0, 1, 9, 0, 0, 0, 0, 0, 0, 0, 2}, 20, false}, /* twice */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct members out;
        dkv_err err = members_decode(slice_of(cases[i].bytes, cases[i].len), &out);
        ck_assert_msg((err == DKV_OK) == cases[i].fine, "case %zu", i);
    }
}
END_TEST

START_TEST(more_members_than_there_is_room_for_are_written_nowhere)
{
    struct members out[2] = {0};
    struct buf b = {0};
    buf_put_u8(&b, 1);
    buf_put_u8(&b, 2 * REPLICAS_MAX);
    for (uint64_t id = 1; id <= 2 * REPLICAS_MAX; id++) {
        buf_put_u64(&b, id);
        buf_put_u8(&b, MEMBER_VOTER);
    }
    ck_assert_int_eq(members_decode(buf_slice(&b), &out[0]), DKV_MALFORMED);
    ck_assert_uint_eq(out[1].at[0].id, 0);
    buf_fini(&b);
}
END_TEST

Suite *members_suite(void)
{
    Suite *s = suite_create("members");
    TCase *t = tcase_create("members");
    tcase_add_test(t, a_configuration_survives_its_encoding);
    tcase_add_test(t, the_epoch_is_in_the_newer_form_only);
    tcase_add_test(t, what_is_no_configuration_is_refused);
    tcase_add_test(t, more_members_than_there_is_room_for_are_written_nowhere);
    suite_add_tcase(s, t);
    return s;
}
