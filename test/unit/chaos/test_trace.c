/* test_trace.c - what is asked of a watcher at the end of a run. */
#include "suites.h"

#include "chaos/trace.h"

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
        bool lost;
        bool behind;
    } cases[] = {
        {PART_KEYS, OP_PUT, DKV_OK, 7, false, true},   {PART_KEYS, OP_PUT, DKV_OK, 8, false, false},
        {PART_KEYS, OP_PUT, DKV_OK, 7, true, false},   {PART_KEYS, OP_PUT, DKV_UNKNOWN, 7, false, false},
        {PART_PULSE, OP_PUT, DKV_OK, 7, false, false}, {PART_KEYS, OP_GET, DKV_OK, 7, false, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct token changes = {0};
        struct tracer writer = {.part = cases[i].part,
                                .call.request.op = cases[i].op,
                                .call.reply = {.err = cases[i].err, .shard = 1, .id = 7}};
        struct tracer watcher = watcher_at(NULL, cases[i].cursor);
        watcher.lost = cases[i].lost;
        trace_note_change(&writer, &changes);
        ck_assert_msg(trace_is_behind(&watcher, &changes) == cases[i].behind, "case %zu", i);
        tracer_fini(&watcher);
        token_fini(&changes);
    }
}
END_TEST

START_TEST(a_watcher_that_lost_events_tells_how_far_it_had_come)
{
    char text[256] = {0};
    struct trace tr = {.out = fmemopen(text, sizeof text - 1, "w")};
    struct tracer watcher = watcher_at(&tr, 8);
    ck_assert_ptr_nonnull(tr.out);
    watcher.lost = true;
    trace_watch_end(&watcher);
    ck_assert_int_eq(fclose(tr.out), 0);
    ck_assert_ptr_nonnull(strstr(text, "\"token\":{\"1\":7}"));
    tracer_fini(&watcher);
}
END_TEST

Suite *trace_suite(void)
{
    Suite *s = suite_create("trace");
    TCase *c = tcase_create("trace");
    tcase_add_test(c, a_watcher_is_behind_until_it_has_passed_what_was_acknowledged);
    tcase_add_test(c, a_watcher_that_lost_events_tells_how_far_it_had_come);
    suite_add_tcase(s, c);
    return s;
}
