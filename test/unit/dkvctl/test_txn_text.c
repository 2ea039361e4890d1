/* test_txn_text.c - transactions as people write them. */
#include "suites.h"

#include "base/limits.h"
#include "base/mem.h"
#include "dkvctl/txn_text.h"
#include "proto/txn.h"

#include <inttypes.h>

/* ---- a body in words ---------------------------------------------------------------------------------- */

static void tell_slice(struct buf *out, struct slice s)
{
    buf_printf(out, " %.*s", (int)s.len, s.len > 0 ? (const char *)s.data : "");
}

static void tell_compare(struct buf *out, const struct txn_compare *c)
{
    static const char *const names[] = {[CONDITION_ABSENT] = "missing",
                                        [CONDITION_PRESENT] = "exists",
                                        [CONDITION_ID] = "id",
                                        [CONDITION_VERSION] = "version"};
    buf_put_text(out, c->by_value ? "value" : names[c->condition]);
    tell_slice(out, c->key);
    if (c->by_value) {
        tell_slice(out, c->value);
    } else {
        buf_printf(out, " %" PRIu64, c->number);
    }
    buf_put_text(out, "; ");
}

static void tell_op(struct buf *out, const struct txn_op *op)
{
    static const char *const names[] = {[TXN_GET] = "get",
                                        [TXN_PUT] = "put",
                                        [TXN_DELETE] = "delete",
                                        [TXN_INCR] = "incr",
                                        [TXN_TOUCH] = "touch"};
    buf_put_text(out, names[op->kind]);
    tell_slice(out, op->key);
    if (op->kind == TXN_PUT) {
        tell_slice(out, op->value);
        buf_printf(out, " %" PRId64, (int64_t)op->ttl_ms);
    } else if (op->kind == TXN_INCR) {
        buf_printf(out, " %" PRId64, op->delta);
    } else if (op->kind == TXN_TOUCH) {
        buf_printf(out, " %" PRId64, (int64_t)op->ttl_ms);
    }
    buf_put_text(out, "; ");
}

static void tell(struct buf *out, struct slice body)
{
    struct txn_reader r;
    txn_reader_init(&r, body);
    for (uint32_t i = 0; i < r.counts.compares; i++) {
        struct txn_compare compare = txn_next_compare(&r);
        tell_compare(out, &compare);
    }
    buf_put_text(out, "/ ");
    for (uint32_t i = 0; i < r.counts.then_ops + r.counts.else_ops; i++) {
        struct txn_op op = txn_next_op(&r);
        buf_put_text(out, i == r.counts.then_ops ? "/ " : "");
        tell_op(out, &op);
    }
    buf_put_u8(out, '\0');
}

/* ---- texts, good and bad ------------------------------------------------------------------------------ */

static const struct {
    const char *text;
    const char *says; /* NULL: it is refused */
    const char *why;
} cases[] = {
    {"then\nget k", "/ get k; ", NULL},
    {"then\nget k\n", "/ get k; ", NULL},
    {"\n# words\n  then  \r\n\tget k\r\n\n", "/ get k; ", NULL},
    {"if\nvalue k = v\nid k = 12\nversion k = 0\nexists k\nmissing k\nthen\nelse\nget k",
     "value k v; id k 12; version k 0; exists k 0; missing k 0; / / get k; ", NULL},
    {"if\nmissing k\nthen", "missing k 0; / ", NULL}, /* it only asks */
    {"if\nthen\ndelete k", "/ delete k; ", NULL},
    {"if\nvalue k = \"a b\"\nthen\nput k 'c  d'", "value k a b; / put k c  d 0; ", NULL},
    {"if\nvalue k = \"\"\nthen\nput k ''", "value k ; / put k  0; ", NULL},
    {"then\nput k v --ttl 30s\nput --keep-ttl k v", "/ put k v 30000; put k v -1; ", NULL},
    {"then\nput k 7631 --hex\nput k djE= --base64\nput k '' --hex", "/ put k v1 0; put k v1 0; put k  0; ",
     NULL},
    {"then\nput -- --ttl --hex", "/ put --ttl --hex 0; ", NULL},
    {"then\nincr k\nincr k 5\nincr k -9223372036854775808",
     "/ incr k 1; incr k 5; incr k -9223372036854775808; ", NULL},
    {"then\ntouch k --ttl 1m\ntouch k --persist", "/ touch k 60000; touch k 0; ", NULL},
    {"then\nget then", "/ get then; ", NULL}, /* a key may be called anything */

    {"", NULL, "there is no then"},
    {"if\nexists k", NULL, "there is no then"},
    {"then", NULL, "there is nothing to do"},
    {"if\nthen\nelse", NULL, "there is nothing to do"},
    {"get k", NULL, "line 1: it begins with if or then"},
    {"\n\nelse\n", NULL, "line 3: the parts are if, then, else, each once and in this order"},
    {"then\nget k\nif\n", NULL, "line 3: the parts are if, then, else, each once and in this order"},
    {"then\nget k\nthen\n", NULL, "line 3: the parts are if, then, else, each once and in this order"},
    {"if\nexists k\nelse\nget k", NULL, "line 3: the parts are if, then, else, each once and in this order"},
    {"THEN\nget k", NULL, "line 1: it begins with if or then"},
    {"if\nget k\nthen\n", NULL, "line 2: a comparison is value, id, version, exists or missing"},
    {"if\nvalue k == v\nthen\n", NULL, "line 2: it takes KEY = and what it is to be"},
    {"if\nvalue k =\nthen\n", NULL, "line 2: it takes KEY = and what it is to be"},
    {"if\nvalue k = a b\nthen\n", NULL, "line 2: it takes KEY = and what it is to be"},
    {"if\nid k = x\nthen\n", NULL, "line 2: ids and versions are whole numbers"},
    {"if\nversion k = -1\nthen\n", NULL, "line 2: ids and versions are whole numbers"},
    {"if\nid k = 18446744073709551616\nthen\n", NULL, "line 2: ids and versions are whole numbers"},
    {"if\nexists\nthen\n", NULL, "line 2: it takes a key"},
    {"if\nexists a b\nthen\n", NULL, "line 2: it takes a key"},
    {"if\nexists ''\nthen\n", NULL, "line 2: the key is empty"},
    {"then\nexists k", NULL, "line 2: an operation is put, delete, incr, touch or get"},
    {"then\nget", NULL, "line 2: it takes one key"},
    {"then\nget a b", NULL, "line 2: it takes one key"},
    {"then\ndelete ''", NULL, "line 2: the key is empty"},
    {"then\nput k", NULL,
     "line 2: put takes KEY VALUE [--ttl D|--keep-ttl] [--hex|--base64]; quote the value"},
    {"then\nput k a b", NULL,
     "line 2: put takes KEY VALUE [--ttl D|--keep-ttl] [--hex|--base64]; quote the value"},
    {"then\nput k v --frob", NULL,
     "line 2: put takes KEY VALUE [--ttl D|--keep-ttl] [--hex|--base64]; quote the value"},
    {"then\nput k v --hex --base64", NULL,
     "line 2: put takes KEY VALUE [--ttl D|--keep-ttl] [--hex|--base64]; quote the value"},
    {"then\nput k v --ttl 1s --keep-ttl", NULL,
     "line 2: put takes KEY VALUE [--ttl D|--keep-ttl] [--hex|--base64]; quote the value"},
    {"then\nput k v --ttl", NULL,
     "line 2: put takes KEY VALUE [--ttl D|--keep-ttl] [--hex|--base64]; quote the value"},
    {"then\nput k v --ttl 5", NULL, "line 2: --ttl has to be from 1ms to a hundred years"},
    {"then\nput k v --ttl 0s", NULL, "line 2: --ttl has to be from 1ms to a hundred years"},
    {"then\nput k v --ttl 99999999h", NULL, "line 2: --ttl has to be from 1ms to a hundred years"},
    {"then\nput k xyz --hex", NULL, "line 2: the value is not hex"},
    {"then\nput k ! --base64", NULL, "line 2: the value is not base64"},
    {"then\ntouch k", NULL, "line 2: touch takes KEY --ttl D, or KEY --persist"},
    {"then\ntouch k --ttl 1m --persist", NULL, "line 2: touch takes KEY --ttl D, or KEY --persist"},
    {"then\ntouch k --ttl 0s", NULL, "line 2: --ttl has to be from 1ms to a hundred years"},
    {"then\nincr k 1.5", NULL, "line 2: N has to be a whole number of 64 bits"},
    {"then\nincr k 9223372036854775808", NULL, "line 2: N has to be a whole number of 64 bits"},
    {"then\nincr", NULL, "line 2: incr takes KEY [N]"},
    {"then\nput k \"no end", NULL, "line 2: a quote has no end"},
};

START_TEST(a_text_says_this_or_is_refused_with_line_and_reason)
{
    struct buf body = {0};
    struct buf why = {0};
    struct buf says = {0};
    dkv_err err = txn_text_parse(slice_str(cases[_i].text), &body, &why);
    ck_assert_msg((err == DKV_OK) == (cases[_i].says != NULL), "%s: %s", cases[_i].text, buf_text(&why));
    if (err == DKV_OK) {
        tell(&says, buf_slice(&body));
        ck_assert_str_eq((char *)says.data, cases[_i].says);
    } else {
        ck_assert_int_eq(err, DKV_CONFIG);
        ck_assert_str_eq(buf_text(&why), cases[_i].why);
    }
    buf_fini(&body);
    buf_fini(&why);
    buf_fini(&says);
}
END_TEST

/* text is heading, then n times line. */
static dkv_err parse_many(const char *heading, unsigned n, const char *line, const char *end)
{
    struct buf text = {0};
    struct buf body = {0};
    struct buf why = {0};
    buf_put_text(&text, heading);
    for (unsigned i = 0; i < n; i++) {
        buf_put_text(&text, line);
    }
    buf_put_text(&text, end);
    dkv_err err = txn_text_parse(buf_slice(&text), &body, &why);
    buf_fini(&text);
    buf_fini(&body);
    buf_fini(&why);
    return err;
}

START_TEST(every_limit_holds_to_the_last_one)
{
    ck_assert_int_eq(parse_many("if\n", TXN_COMPARES_MAX, "exists k\n", "then\n"), DKV_OK);
    ck_assert_int_eq(parse_many("if\n", TXN_COMPARES_MAX + 1, "exists k\n", "then\n"), DKV_TOO_LARGE);
    ck_assert_int_eq(parse_many("then\n", TXN_OPS_MAX, "get k\n", "else\n"), DKV_OK);
    ck_assert_int_eq(parse_many("then\n", TXN_OPS_MAX + 1, "get k\n", ""), DKV_TOO_LARGE);
    ck_assert_int_eq(parse_many("then\nget k\n", TXN_MIXED_MAX - 1, "put k v\n", ""), DKV_OK);
    ck_assert_int_eq(parse_many("then\nget k\n", TXN_MIXED_MAX, "put k v\n", ""), DKV_TOO_LARGE);
    ck_assert_int_eq(parse_many("then\nget ", KEY_BYTES_MAX, "k", "\n"), DKV_OK);
    ck_assert_int_eq(parse_many("then\nget ", KEY_BYTES_MAX + 1, "k", "\n"), DKV_TOO_LARGE);
    ck_assert_int_eq(parse_many("if\nexists ", KEY_BYTES_MAX + 1, "k", "\nthen\n"), DKV_TOO_LARGE);
    ck_assert_int_eq(parse_many("then\nput k ", VALUE_BYTES_MAX + 1, "v", "\n"), DKV_TOO_LARGE);
    ck_assert_int_eq(parse_many("then\nput k ", VALUE_BYTES_MAX, "v", "\n"),
                     DKV_TOO_LARGE); /* the whole is */
    ck_assert_int_eq(parse_many("then\nput k ", VALUE_BYTES_MAX - 31, "v", "\n"), DKV_OK);
}
END_TEST

START_TEST(reading_survives_every_failed_allocation)
{
    static const char text[] = "if\nvalue k = v\nthen\nput k 00 --hex\nelse\nget k\n";
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        ck_assert_int_lt(n, 100);
        struct buf body = {0};
        struct buf why = {0};
        mem_fail_after(n);
        err = txn_text_parse(slice_str(text), &body, &why);
        mem_fail_after(-1);
        ck_assert(err != DKV_OK || buf_ok(&body));
        buf_fini(&body);
        buf_fini(&why);
    }
}
END_TEST

Suite *txn_text_suite(void)
{
    Suite *suite = suite_create("txn text");
    TCase *tests = tcase_create("txn text");
    tcase_add_loop_test(tests, a_text_says_this_or_is_refused_with_line_and_reason, 0,
                        (int)(sizeof cases / sizeof cases[0]));
    tcase_add_test(tests, every_limit_holds_to_the_last_one);
    tcase_add_test(tests, reading_survives_every_failed_allocation);
    suite_add_tcase(suite, tests);
    return suite;
}
