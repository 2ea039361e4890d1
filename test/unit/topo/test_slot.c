/* test_slot.c - slots of keys, as Redis 7.0 tells them. */
#include "topo/slot.h"

#include "lib/asserts.h"

Suite *slot_suite(void);

START_TEST(a_key_is_in_the_slot_that_redis_says)
{
    static const struct {
        const char *key;
        uint32_t slot;
    } cases[] = {{"foo", 12182}, {"bar", 5061},   {"123456789", 12739}, {"hello", 866},
                 {"", 0},        {"{a}b", 15495}, {"a", 15495},         {"x{}y", 16116}};
    ck_assert_uint_eq(slot_of(slice_str(cases[_i].key)), cases[_i].slot);
}
END_TEST

Suite *slot_suite(void)
{
    Suite *s = suite_create("slot");
    TCase *t = tcase_create("slot");
    tcase_add_loop_test(t, a_key_is_in_the_slot_that_redis_says, 0, 8);
    suite_add_tcase(s, t);
    return s;
}
