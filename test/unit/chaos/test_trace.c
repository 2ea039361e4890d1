/* test_trace.c - what is asked of a watcher at the end, what a reader asks, how long values are told. */
#include "suites.h"

#include "chaos/trace.h"

#include <stdlib.h>

/* A watcher that has heard all of shard 1 below that index. */
static struct tracer watcher_at(struct trace *tr, uint64_t index)
{
    struct tracer t = {.trace = tr, .part = PART_WATCH};
    struct token cursor = {0};
    token_add(&cursor, (struct token_place){.shard = 1, .index = index});
    token_encode(&cursor, &t.cursor);
    token_fini(&cursor);
    return t;
}

START_TEST(a_watcher_is_behind_until_it_has_passed_what_was_acknowledged)
{
    static const struct {
        enum trace_part part;
        enum op op;
        dkv_err err;
        uint64_t cursor;
        bool behind;
    } cases[] = {
        {PART_KEYS, OP_PUT, DKV_OK, 7, true},       {PART_KEYS, OP_PUT, DKV_OK, 8, false},
        {PART_KEYS, OP_PUT, DKV_UNKNOWN, 7, false}, {PART_PULSE, OP_PUT, DKV_OK, 7, false},
        {PART_KEYS, OP_GET, DKV_OK, 7, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct token changes = {0};
        struct tracer writer = {.part = cases[i].part,
                                .call.request.op = cases[i].op,
                                .call.reply = {.err = cases[i].err, .shard = 1, .id = 7}};
        struct tracer watcher = watcher_at(NULL, cases[i].cursor);
        trace_note_change(&writer, &changes);
        ck_assert_msg(trace_is_behind(&watcher, &changes) == cases[i].behind, "case %zu", i);
        tracer_fini(&watcher);
        token_fini(&changes);
    }
}
END_TEST

START_TEST(a_watcher_without_a_cursor_is_behind)
{
    const struct token none = {0};
    ck_assert(trace_is_behind(&(struct tracer){.part = PART_WATCH}, &none));
    ck_assert(!trace_is_behind(&(struct tracer){.part = PART_KEYS}, &none));
}
END_TEST

START_TEST(a_watcher_that_lost_events_tells_how_far_it_had_come_and_goes_on_as_another)
{
    char text[256] = {0};
    struct trace tr = {.out = fmemopen(text, sizeof text - 1, "w")};
    struct tracer watcher = watcher_at(&tr, 8);
    struct tracer later = watcher_at(&tr, 21);
    struct token changes = {0};
    token_add(&changes, (struct token_place){.shard = 1, .index = 21});
    ck_assert_ptr_nonnull(tr.out);
    watcher.kind = TRACE_WATCH;
    watcher.call.reply = (struct reply){.err = DKV_COMPACTED, .token = buf_slice(&later.cursor)};
    trace_end(&watcher, 1);
    ck_assert_uint_eq(tr.gaps, 1);
    ck_assert(trace_is_behind(&watcher, &changes)); /* it is not excused from what comes later */
    trace_watch_end(&watcher);
    ck_assert_int_eq(fclose(tr.out), 0);
    ck_assert_str_eq(
        text,
        "{\"client\":0,\"op\":\"watch\",\"prefix\":true,\"seen\":{},\"token\":{\"1\":7}}\n"
        "{\"client\":1000,\"op\":\"watch\",\"prefix\":true,\"seen\":{\"1\":20},\"token\":{\"1\":20}}\n");
    tracer_fini(&watcher);
    tracer_fini(&later);
    token_fini(&changes);
}
END_TEST

START_TEST(a_reader_asks_for_the_key_of_a_pulse_with_what_others_have_seen)
{
    struct trace tr = {.timeout_ms = 5000};
    struct tracer pulse = {0};
    struct tracer reader = {.trace = &tr, .part = PART_READER};
    const struct request *q = &reader.call.request;
    struct token sent;
    struct token_place seen;
    buf_put_text(&pulse.key, "p");
    trace_follow(&reader, &pulse, (struct token_place){.shard = 2, .index = 9});
    for (unsigned i = 0; i < 100 && q->consistency != READ_SESSION; i++) {
        trace_begin(&reader, trace_next(&reader), 1);
    }
    ck_assert(slice_eq(q->key, slice_str("p")));
    ck_assert_uint_lt(q->timeout_ms, tr.timeout_ms);
    ck_assert_int_eq(token_decode(q->token, &sent), DKV_OK);
    ck_assert(token_find(&sent, 2, &seen));
    ck_assert_uint_eq(seen.index, 9);
    token_fini(&sent);
    tracer_fini(&reader);
    tracer_fini(&pulse);
}
END_TEST

/* The line of a get that finds this value; the caller frees it. */
static char *line_of_get(struct slice value)
{
    char *text = NULL;
    size_t len = 0;
    struct trace tr = {.out = open_memstream(&text, &len)};
    struct tracer reader = {.trace = &tr, .kind = TRACE_STALE, .call.reply.value = value};
    ck_assert_ptr_nonnull(tr.out);
    trace_end(&reader, 1);
    ck_assert_int_eq(fclose(tr.out), 0);
    return text;
}

START_TEST(a_long_value_is_told_in_short_and_as_another_if_any_of_it_is_wrong)
{
    struct trace tr = {.prefix = "t", .keys = 1, .value_bytes = TRACE_VALUE_BYTES_MAX};
    struct tracer writer = {.trace = &tr, .part = PART_KEYS};
    struct buf *value = &writer.value;
    for (unsigned i = 0; i < 100 && value->len <= TRACE_VALUE_BYTES_MAX / 2; i++) {
        trace_begin(&writer, TRACE_PUT, 7);
    }
    ck_assert_uint_gt(value->len, TRACE_VALUE_BYTES_MAX / 2);
    ck_assert_uint_le(value->len, TRACE_VALUE_BYTES_MAX);
    char *whole = line_of_get(buf_slice(value));
    ck_assert_ptr_nonnull(strstr(whole, "\"value\":\"c0-7+"));
    ck_assert_uint_lt(strlen(whole), 200);

    if (_i == 0) {
        value->len--;
    } else {
        value->data[value->len / (size_t)_i - 1] ^= 1; /* at its end, in its middle */
    }
    char *harmed = line_of_get(buf_slice(value));
    ck_assert_str_ne(harmed, whole);
    free(harmed);
    free(whole);
    tracer_fini(&writer);
}
END_TEST

Suite *trace_suite(void)
{
    Suite *s = suite_create("trace");
    TCase *c = tcase_create("trace");
    tcase_add_test(c, a_watcher_is_behind_until_it_has_passed_what_was_acknowledged);
    tcase_add_test(c, a_watcher_without_a_cursor_is_behind);
    tcase_add_test(c, a_watcher_that_lost_events_tells_how_far_it_had_come_and_goes_on_as_another);
    tcase_add_test(c, a_reader_asks_for_the_key_of_a_pulse_with_what_others_have_seen);
    tcase_add_loop_test(c, a_long_value_is_told_in_short_and_as_another_if_any_of_it_is_wrong, 0, 3);
    suite_add_tcase(s, c);
    return s;
}
