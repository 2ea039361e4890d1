/* test_record.c - lines of a history, good and bad side by side. */
#include "suites.h"

#include "base/mem.h"
#include "check/record.h"

/* client c, key k; these are the other members of a line. */
static const struct {
    const char *rest;
    const char *why; /* NULL: it is read, and written again as it was */
} cases[] = {
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"ok\"", NULL},
    {"\"op\":\"put\",\"key\":\"\",\"value\":\"\",\"call\":1,\"return\":1,\"outcome\":\"fail\"", NULL},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":{\"base64\":\"/w==\"},\"call\":1,\"return\":null,\"outcome\":"
     "\"unknown\"",
     NULL},
    {"\"op\":\"get\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"ok\"", NULL},
    {"\"op\":\"get\",\"key\":\"k\",\"value\":null,\"call\":1,\"return\":2,\"outcome\":\"not_found\"", NULL},
    {"\"op\":\"get\",\"key\":\"k\",\"value\":null,\"call\":1,\"return\":2,\"outcome\":\"fail\"", NULL},
    {"\"op\":\"delete\",\"key\":\"k\",\"value\":null,\"call\":1,\"return\":2,\"outcome\":\"ok\"", NULL},
    {"\"op\":\"cas\",\"key\":\"k\",\"value\":[null,\"b\"],\"call\":1,\"return\":2,\"outcome\":\"ok\"", NULL},
    {"\"op\":\"cas\",\"key\":\"k\",\"value\":[\"5\",null],\"call\":1,\"return\":2,\"outcome\":\"condition\"",
     NULL},
    {"\"op\":\"incr\",\"key\":\"k\",\"value\":[-2,3],\"call\":1,\"return\":2,\"outcome\":\"ok\"", NULL},
    {"\"op\":\"incr\",\"key\":\"k\",\"value\":[1,null],\"call\":1,\"return\":null,\"outcome\":\"unknown\"",
     NULL},

    {"\"op\":\"frob\",\"key\":\"k\",\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "op is not put, get, delete, cas or incr"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"good\"",
     "outcome is not ok, not_found, condition, fail or unknown"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"condition\"",
     "a put has no outcome condition"},
    {"\"op\":\"put\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"ok\"", "key is not a string"},
    {"\"op\":\"put\",\"key\":7,\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "key is not a string"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":null,\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value is not a string"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":7,\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value is not a string"},
    {"\"op\":\"get\",\"key\":\"k\",\"call\":1,\"return\":2,\"outcome\":\"ok\"", "value is not a string"},
    {"\"op\":\"get\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"not_found\"",
     "value is not null, but nothing was read"},
    {"\"op\":\"cas\",\"key\":\"k\",\"value\":[\"a\"],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value of a cas is not [expected,new], strings or null"},
    {"\"op\":\"cas\",\"key\":\"k\",\"value\":[\"a\",7],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value of a cas is not [expected,new], strings or null"},
    {"\"op\":\"incr\",\"key\":\"k\",\"value\":[1,null],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value of an incr is not [by,result], result a number when it is ok, else null"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"return\":2,\"outcome\":\"ok\"",
     "call is not a whole number"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1.5,\"return\":2,\"outcome\":\"ok\"",
     "call is not a whole number"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":-1,\"return\":2,\"outcome\":\"ok\"",
     "call is not a whole number"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"outcome\":\"ok\"",
     "return is not a whole number"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":null,\"outcome\":\"fail\"",
     "return is not a whole number"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":2,\"return\":1,\"outcome\":\"ok\"",
     "return is before call"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"ok\",\"versoin\":1",
     "unknown member versoin"},
    {"\"op\":\"get\",\"key\":\"k\",\"call\":1,\"return\":2,\"outcome\":\"not_found\",\"shard\":4097",
     "shard is not the number of a shard"},
    {"\"op\":\"get\",\"key\":\"k\",\"call\":1,\"return\":2,\"outcome\":\"fail\",\"id\":\"5\"",
     "id is not a whole number"},
    {"\"op\":\"get\",\"key\":\"k\",\"call\":1,\"return\":2,\"outcome\":\"not_found\",\"seen\":{\"a\":1}",
     "seen is not an object {\"SHARD\":INDEX}"},
    {"\"op\":\"get\",\"key\":\"k\",\"call\":1,\"return\":2,\"outcome\":\"not_found\",\"token\":[1]",
     "token is not an object {\"SHARD\":INDEX}"},
    {"\"op\":\"get\",\"key\":\"k\",\"call\":1,\"return\":2,\"outcome\":\"not_found\",\"consistency\":"
     "\"weak\"",
     "consistency is not linearizable, session or stale"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"ok\",\"fence\":["
     "\"l\"]",
     "fence is not [lock,token]"},
    {"\"op\":\"scan\",\"key\":\"k\",\"value\":[[\"k\",\"v\",1]],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value is not a list of [key,value,id,shard]"},
    {"\"op\":\"refused\",\"value\":[],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value is not a list of [key,value,id,shard]"},
    {"\"op\":\"scan\",\"key\":\"k\",\"value\":[],\"call\":1,\"return\":2,\"outcome\":\"ok\",\"from\":7",
     "from is not a string"},
    {"\"op\":\"event\",\"key\":\"k\",\"value\":\"v\",\"return\":2,\"id\":1",
     "id, or shard, is not told of an event"},
    {"\"op\":\"lock\",\"key\":\"k\",\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "id is not the lock's token"},
    {"\"op\":\"lock\",\"key\":\"k\",\"call\":3,\"return\":2,\"outcome\":\"ok\",\"id\":1",
     "return is not after call"},
    {"\"op\":\"lock\",\"key\":\"k\",\"call\":1,\"return\":2,\"outcome\":\"OK\",\"id\":1,\"ttl\":9",
     "outcome is not ok, not_found, condition, fail or unknown"},
    {"\"op\":\"lock\",\"key\":\"k\",\"call\":1,\"outcome\":\"ok\",\"id\":1,\"ttl\":9",
     "return is not a whole number"},
    {"\"op\":\"lock\",\"key\":\"k\",\"call\":1,\"return\":2,\"outcome\":\"ok\",\"id\":1",
     "ttl is not the length of the lease"},
    {"\"op\":\"mget\",\"value\":{},\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value is not a list of [key,value,id,shard]"},
    {"\"op\":\"watch\",\"key\":\"k\",\"prefix\":\"no\"", "prefix is not true or false"},
    {"\"op\":\"mget\",\"value\":[[\"k\",7,1,1],[\"l\",\"v\",1,1]],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value is not a list of [key,value,id,shard]"},
    {"\"op\":\"mget\",\"value\":[[\"k\",\"v\",\"1\",1]],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value is not a list of [key,value,id,shard]"},
    {"\"op\":\"mget\",\"value\":[[\"k\",\"v\",1,null]],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value is not a list of [key,value,id,shard]"},
    {"\"op\":\"watch\",\"key\":\"k\",\"token\":{\"1\":\"9\"}", "token is not an object {\"SHARD\":INDEX}"},
    {"\"op\":\"event\",\"key\":\"k\",\"value\":\"v\",\"shard\":1", "id, or shard, is not told of an event"},
    {"\"op\":\"event\",\"key\":\"k\",\"value\":7,\"shard\":1,\"id\":1", "value is not a string or null"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"ok\",\"fence\":["
     "\"l\",\"5\"]",
     "fence is not [lock,token]"},
    {"\"op\":\"cas\",\"key\":\"k\",\"value\":[\"a\",\"b\",\"c\"],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value of a cas is not [expected,new], strings or null"},
    {"\"op\":\"incr\",\"key\":\"k\",\"value\":[1,2,3],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value of an incr is not [by,result], result a number when it is ok, else null"},
    {"\"op\":\"get\",\"key\":\"k\",\"call\":1,\"return\":\"2\",\"outcome\":\"unknown\"",
     "return is not a whole number"},
    {"\"op\":\"mget\",\"value\":[[\"k\",\"v\",1,1,1]],\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value is not a list of [key,value,id,shard]"},
    {"\"op\":\"mget\",\"value\":[],\"call\":1,\"return\":2,\"outcome\":\"ok\",\"fence\":[\"l\",5,6]",
     "fence is not [lock,token]"},
    {"\"op\":\"mget\",\"value\":[],\"call\":1,\"return\":2,\"outcome\":\"ok\",\"seen\":{\"4097\":1}",
     "seen is not an object {\"SHARD\":INDEX}"},
    {"\"op\":\"mget\",\"value\":[],\"call\":1,\"return\":2,\"outcome\":\"ok\",\"sean\":{\"1\":1}",
     "unknown member sean"},
    {"\"op\":\"touch\",\"key\":\"k\",\"id\":1,\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "value, or id, is not told of a touch just if it is ok"},
    {"\"rule\":\"sum\",\"key\":\"k\"", "rule is not sum, with a total"},
    {"\"rule\":\"avg\",\"key\":\"k\",\"total\":1", "rule is not sum, with a total"},
    {"\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"ok\",\"total\":1",
     "unknown member total"},
    {"\"op\":\"put\",\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"call\":1,\"return\":2,\"outcome\":\"ok\"",
     "not JSON: duplicate object key near '\\\"op\\\"'"},
};

START_TEST(a_line_is_read_and_written_again_or_refused_with_its_reason)
{
    struct record_reader r = {.history = history_new()};
    struct buf line = {0};
    struct buf again = {0};
    struct buf why = {0};
    ck_assert_ptr_nonnull(r.history);
    buf_printf(&line, "{\"client\":\"c\",%s}", cases[_i].rest);
    dkv_err err = record_read(&r, buf_slice(&line), 7, &why);
    if (cases[_i].why == NULL) {
        ck_assert_msg(err == DKV_OK, "%s", buf_text(&why));
        ck_assert_uint_eq(history_get(r.history, 0)->line, 7);
        ck_assert_int_eq(record_put(r.history, 0, &again), DKV_OK);
        buf_put_u8(&line, '\n');
        ck_assert(slice_eq(buf_slice(&line), buf_slice(&again)));
    } else {
        ck_assert_int_eq(err, DKV_MALFORMED);
        ck_assert_uint_eq(history_count(r.history), 0);
        buf_put_u8(&why, '\0');
        ck_assert_str_eq((const char *)why.data, cases[_i].why);
    }
    buf_fini(&line);
    buf_fini(&again);
    buf_fini(&why);
    record_reader_fini(&r);
    history_free(r.history);
}
END_TEST

static dkv_err read_one(struct record_reader *r, const char *line)
{
    struct buf why = {0};
    dkv_err err = record_read(r, slice_str(line), 1, &why);
    buf_fini(&why);
    return err;
}

START_TEST(a_client_may_be_a_number_and_members_of_the_recorder_are_skipped)
{
    struct record_reader r = {.history = history_new()};
    ck_assert_ptr_nonnull(r.history);
    ck_assert_int_eq(read_one(&r, " {\"x_node\":[1], \"outcome\":\"unknown\", \"call\":5, \"return\":9, "
                                  "\"op\":\"get\",\"client\":12,\"key\":\"k\"}\r"),
                     DKV_OK);
    ck_assert(slice_eq(history_client_name(r.history, 0), slice_str("12")));
    ck_assert(history_get(r.history, 0)->ret == HISTORY_NEVER);
    record_reader_fini(&r);
    history_free(r.history);
}
END_TEST

START_TEST(what_is_no_object_is_refused)
{
    static const char *const lines[] = {"", "{", "null", "[]", "7", "\"put\"", "{}", "{} {}", "\xff"};
    struct record_reader r = {.history = history_new()};
    ck_assert_ptr_nonnull(r.history);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        ck_assert_msg(read_one(&r, lines[i]) == DKV_MALFORMED, "%s", lines[i]);
    }
    ck_assert_uint_eq(history_count(r.history), 0);
    record_reader_fini(&r);
    history_free(r.history);
}
END_TEST

START_TEST(reading_and_writing_survive_every_failed_allocation)
{
    static const char line[] =
        "{\"client\":1,\"op\":\"cas\",\"key\":\"k\",\"value\":[\"a\",\"b\"],\"call\":1,"
        "\"return\":2,\"outcome\":\"ok\"}";
    bool done = false;
    for (int n = 0; !done; n++) {
        struct record_reader r = {.history = history_new()};
        struct buf out = {0};
        ck_assert_ptr_nonnull(r.history);
        ck_assert_int_lt(n, 1000); /* it succeeds in the end */
        mem_fail_after(n);
        dkv_err err = read_one(&r, line);
        if (err == DKV_OK) {
            err = record_put(r.history, 0, &out);
            done = err == DKV_OK;
        }
        mem_fail_after(-1);
        /* what jansson cannot copy looks malformed to it (proto/json.h) */
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY || err == DKV_MALFORMED);
        buf_fini(&out);
        record_reader_fini(&r);
        history_free(r.history);
    }
}
END_TEST

Suite *record_suite(void)
{
    Suite *suite = suite_create("record");
    TCase *all = tcase_create("all");
    tcase_add_loop_test(all, a_line_is_read_and_written_again_or_refused_with_its_reason, 0,
                        sizeof cases / sizeof cases[0]);
    tcase_add_test(all, a_client_may_be_a_number_and_members_of_the_recorder_are_skipped);
    tcase_add_test(all, what_is_no_object_is_refused);
    tcase_add_test(all, reading_and_writing_survive_every_failed_allocation);
    suite_add_tcase(suite, all);
    return suite;
}
