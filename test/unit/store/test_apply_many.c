/* test_apply_many.c - commands of version 2 that change many keys: delete prefix, expire, transactions. */
#include "base/mem.h"
#include "lib/asserts.h"
#include "lib/ring_of.h"
#include "proto/txn.h"
#include "proto/value.h"
#include "store/events.h"
#include "store/state.h"
#include "topo/ring.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

Suite *apply_many_suite(void);

#define SHARD    1u
#define COUNT(a) ((int)(sizeof(a) / sizeof(a)[0]))

static struct ring *ring; /* of one shard, which owns all keys */
static struct state *s;

static void setup(void)
{
    ring = ring_of(1, 16);
    s = state_new(SHARD, ring);
}

static void teardown(void)
{
    state_free(s);
    ring_free(ring);
}

/* At the next index and a log time. */
static struct state_result apply(struct command c, uint64_t log_time)
{
    struct state_result out;
    c.version = 2;
    c.log_time = log_time;
    state_apply(s, state_index(s) + 1, &c, &out);
    return out;
}

static void put(const char *key, const char *value, uint64_t ttl_ms)
{
    struct command c = {
        .op = COMMAND_PUT, .key = slice_str(key), .value = slice_str(value), .ttl_ms = ttl_ms};
    ck_assert_int_eq(apply(c, 0).err, DKV_OK);
}

/* Keys named so and numbered. */
static void put_many(const char *name, unsigned n, uint64_t ttl_ms)
{
    for (unsigned i = 0; i < n; i++) {
        char key[32];
        snprintf(key, sizeof key, "%s%04u", name, i);
        put(key, "v", ttl_ms);
    }
}

static bool has(const char *key)
{
    struct state_item item;
    return state_get(s, slice_str(key), &item) == DKV_OK;
}

static void assert_text(struct slice got, const char *expected)
{
    ck_assert_msg(slice_eq(got, slice_str(expected)), "'%.*s' is not '%s'", (int)got.len,
                  (const char *)got.data, expected);
}

/* ---- delete prefix and expire ------------------------------------------------------------------------- */

START_TEST(a_prefix_goes_in_batches_that_say_how_many_went_and_whether_there_are_more)
{
    static const struct {
        const char *prefix;
        uint64_t count;
        bool more;
        uint64_t left;
    } batches[] = {
        {"none", 0, false, 1103},
        {"b", DELETE_PREFIX_KEYS_MAX, true, 603},
        {"b", DELETE_PREFIX_KEYS_MAX, true, 103},
        {"b", 100, false, 3},
        {"b", 0, false, 3},
        {"", 3, false, 0},
    };
    put_many("b", 2 * DELETE_PREFIX_KEYS_MAX + 100, 0);
    put_many("a", 2, 0);
    put_many("c", 1, 0);
    for (size_t i = 0; i < sizeof batches / sizeof batches[0]; i++) {
        struct command c = {.op = COMMAND_DELETE_PREFIX, .key = slice_str(batches[i].prefix)};
        struct state_result r = apply(c, 0);
        ck_assert_int_eq(r.err, DKV_OK);
        ck_assert_uint_eq(r.count, batches[i].count);
        ck_assert(r.more == batches[i].more);
        ck_assert_uint_eq(r.id, r.count > 0 ? state_index(s) : 0);
        ck_assert_uint_eq(state_keys(s), batches[i].left);
    }
}
END_TEST

START_TEST(exactly_one_batch_leaves_no_more)
{
    put_many("b", DELETE_PREFIX_KEYS_MAX, 0);
    struct state_result r = apply((struct command){.op = COMMAND_DELETE_PREFIX, .key = slice_str("b")}, 0);
    ck_assert_uint_eq(r.count, DELETE_PREFIX_KEYS_MAX);
    ck_assert(!r.more);
    put_many("b", EXPIRE_KEYS_MAX, 10);
    r = apply((struct command){.op = COMMAND_EXPIRE}, 11);
    ck_assert_uint_eq(r.count, EXPIRE_KEYS_MAX);
    ck_assert(!r.more);
}
END_TEST

START_TEST(what_is_due_goes_in_batches_the_earliest_first_and_nothing_that_is_not_due)
{
    static const struct {
        uint64_t log_time, count;
        bool more;
        uint64_t left, next;
    } batches[] = {
        {99, 0, false, EXPIRE_KEYS_MAX + 46, 100},
        {100, EXPIRE_KEYS_MAX, true, 46, 100},
        {100, 44, false, 2, 101},
        {100, 0, false, 2, 101},
        {101, 1, false, 1, UINT64_MAX},
        {UINT64_MAX, 0, false, 1, UINT64_MAX},
    };
    put("a", "due later", 100);
    put_many("b", EXPIRE_KEYS_MAX + 44, 99);
    put("c", "for ever", 0);
    for (size_t i = 0; i < sizeof batches / sizeof batches[0]; i++) {
        struct state_result r = apply((struct command){.op = COMMAND_EXPIRE}, batches[i].log_time);
        ck_assert_int_eq(r.err, DKV_OK);
        ck_assert_uint_eq(r.count, batches[i].count);
        ck_assert(r.more == batches[i].more);
        ck_assert_uint_eq(state_keys(s), batches[i].left);
        ck_assert_uint_eq(state_next_expiry(s), batches[i].next);
    }
    ck_assert(has("c"));
}
END_TEST

START_TEST(a_key_that_is_due_stays_until_it_is_expired)
{
    put("k", "1", 9);
    ck_assert_int_eq(
        apply((struct command){.op = COMMAND_INCR, .key = slice_str("k"), .delta = 1}, 500).version, 2);
    ck_assert(has("k"));
    ck_assert_uint_eq(state_next_expiry(s), 10);
    ck_assert_uint_eq(apply((struct command){.op = COMMAND_EXPIRE}, 0).count,
                      1); /* log time never goes back */
    ck_assert(!has("k"));
}
END_TEST

static bool event_visit(void *ctx, const struct event *event)
{
    unsigned *n = ctx;
    ck_assert_uint_eq(event->ordinal, *n);
    ck_assert_int_eq(event->kind, EVENT_DELETE);
    ++*n;
    return true;
}

START_TEST(the_events_of_one_entry_are_numbered_from_zero)
{
    put_many("k", 20, 0);
    apply((struct command){.op = COMMAND_DELETE_PREFIX}, 0);
    unsigned n = 0;
    ck_assert(events_each(state_events(s), state_index(s), 0, event_visit, &n));
    ck_assert_uint_eq(n, 20);
}
END_TEST

/* ---- transactions ------------------------------------------------------------------------------------- */

/* Bodies are written as words: comparisons "?key=value", "?key!" (there is none); operations "gKEY",
 * "pKEY=value", "dKEY", "iKEY=delta"; "|" goes from comparisons to then and from there to else. Keys have one
 * letter. */
static struct txn_compare word_compare(const char *word)
{
    struct txn_compare compare = {.key = slice_of(word + 1, 1), .by_value = word[2] == '='};
    if (compare.by_value) {
        compare.value = slice_of(word + 3, strcspn(word + 3, " "));
    } else {
        compare.condition = CONDITION_ABSENT;
    }
    return compare;
}

static struct txn_op word_op(const char *word)
{
    static const char kinds[] = "?gpdi";
    const char *kind = strchr(kinds, word[0]);
    ck_assert_ptr_nonnull(kind);
    struct txn_op op = {.kind = (enum txn_op_kind)(kind - kinds), .key = slice_of(word + 1, 1)};
    if (op.kind == TXN_PUT) {
        op.value = slice_of(word + 3, strcspn(word + 3, " "));
    } else if (op.kind == TXN_INCR) {
        op.delta = strtoll(word + 3, NULL, 10);
    }
    return op;
}

static const char *next_word(const char *at)
{
    at += strcspn(at, " ");
    return at + strspn(at, " ");
}

static void put_body(struct buf *out, const char *words)
{
    struct txn_counts counts = {0};
    uint32_t *count[] = {&counts.compares, &counts.then_ops, &counts.else_ops};
    unsigned part = 0;
    for (const char *at = words; *at != '\0'; at = next_word(at)) {
        if (*at == '|') {
            part++;
        } else {
            ++*count[part];
        }
    }
    txn_put_counts(out, &counts);
    part = 0;
    for (const char *at = words; *at != '\0'; at = next_word(at)) {
        if (*at == '|') {
            part++;
        } else if (part == 0) {
            struct txn_compare compare = word_compare(at);
            txn_put_compare(out, &compare);
        } else {
            struct txn_op op = word_op(at);
            txn_put_op(out, &op);
        }
    }
}

/* "+" or "-" for the list that was taken, then each result: its value, or "!" for not found, and its version.
 */
static void put_results(struct buf *out, struct slice body)
{
    struct txn_results results;
    ck_assert_int_eq(txn_results_init(&results, body), DKV_OK);
    buf_put_text(out, results.then_taken ? "+" : "-");
    for (uint32_t i = 0; i < results.n; i++) {
        struct txn_result r;
        ck_assert_int_eq(txn_next_result(&results, &r), DKV_OK);
        buf_printf(out, " %s%.*s@%" PRIu64, r.err == DKV_NOT_FOUND ? "!" : "", (int)r.value.len,
                   (const char *)r.value.data, r.version);
    }
}

/* Before: a=1 (version 2), w=word. */
static const struct {
    const char *words;
    dkv_err err;
    const char *results;
    const char *after; /* keys and values; NULL: as before */
} txns[] = {
    {"| ga gb |", DKV_OK, "+ 1@2 !@0", NULL},
    {"?a=1 | pa=2 | pa=3", DKV_OK, "+ @3", "a=2 w=word "},
    {"?a=2 | pa=2 | pa=3", DKV_OK, "- @3", "a=3 w=word "},
    {"?a=1 ?b! ?w=word | pb=x |", DKV_OK, "+ @1", "a=1 b=x w=word "},
    {"?a=1 ?a! | pb=x |", DKV_OK, "-", NULL},
    {"?b= | pb=x | db", DKV_OK, "- !@0", NULL}, /* a missing key equals nothing */
    {"| pb=x gb pb=y gb db gb pb=z gb |", DKV_OK, "+ @1 x@1 @2 y@2 @0 !@0 @1 z@1", "a=1 b=z w=word "},
    {"| ia=4 ia=5 ga ib=-1 |", DKV_OK, "+ 5@3 10@4 10@4 -1@1", "a=10 b=-1 w=word "},
    {"| da ia=7 dw dw |", DKV_OK, "+ @0 7@1 @0 !@0", "a=7 "},
    {"| pb=x da iw=1 |", DKV_NOT_A_NUMBER, NULL, NULL},
    {"| pw=9 iw=1 |", DKV_OK, "+ @2 10@3", "a=1 w=10 "}, /* a number by the time it is added to */
    {"| pa=word ia=1 |", DKV_NOT_A_NUMBER, NULL, NULL},
    {"?a=0 | iw=1 | ga", DKV_OK, "- 1@2", NULL}, /* the other list may be as it likes */
};

static bool text_visit(void *ctx, const struct state_item *item)
{
    buf_printf(ctx, "%.*s=%.*s ", (int)item->key.len, (const char *)item->key.data, (int)item->value.len,
               (const char *)item->value.data);
    return true;
}

START_TEST(a_transaction_is_done_as_a_whole_or_not_at_all)
{
    struct buf body = {0};
    struct buf results = {0};
    struct buf after = {0};
    put("a", "0", 0);
    put("a", "1", 0);
    put("w", "word", 0);
    put_body(&body, txns[_i].words);
    struct state_result r = apply((struct command){.op = COMMAND_TXN, .value = buf_slice(&body)}, 0);
    ck_assert_int_eq(r.err, txns[_i].err);
    if (txns[_i].results != NULL) {
        put_results(&results, r.value);
        assert_text(buf_slice(&results), txns[_i].results);
    }
    state_scan(s, (struct slice){0}, (struct slice){0}, text_visit, &after);
    assert_text(buf_slice(&after), txns[_i].after == NULL ? "a=1 w=word " : txns[_i].after);
    ck_assert_uint_eq(r.id, txns[_i].after == NULL ? 0 : 4);
    ck_assert_uint_eq(state_index(s), 4);
    buf_fini(&body);
    buf_fini(&results);
    buf_fini(&after);
}
END_TEST

/* So many that some meet in the index by hash. */
START_TEST(each_of_many_keys_in_a_transaction_sees_what_was_done_to_itself)
{
    struct buf body = {0};
    char key[16];
    txn_put_counts(&body, &(struct txn_counts){.then_ops = TXN_OPS_MAX});
    for (unsigned i = 0; i < TXN_OPS_MAX; i++) {
        snprintf(key, sizeof key, "k%u", i % (TXN_OPS_MAX / 2));
        txn_put_op(&body, &(struct txn_op){TXN_INCR, slice_str(key), .delta = 1});
    }
    ck_assert_int_eq(apply((struct command){.op = COMMAND_TXN, .value = buf_slice(&body)}, 0).err, DKV_OK);
    for (unsigned i = 0; i < TXN_OPS_MAX / 2; i++) {
        struct state_item item;
        snprintf(key, sizeof key, "k%u", i);
        ck_assert_int_eq(state_get(s, slice_str(key), &item), DKV_OK);
        assert_text(item.value, "2");
    }
    buf_fini(&body);
}
END_TEST

START_TEST(a_comparison_passes_over_the_mark_of_json)
{
    static const struct {
        const char *is;
        const char *compared;
        bool holds;
    } pairs[] = {{"5" VALUE_JSON_MARK, "5", true},
                 {"5", "5" VALUE_JSON_MARK, true},
                 {"5" VALUE_JSON_MARK, "5" VALUE_JSON_MARK, true},
                 {"5" VALUE_JSON_MARK, "6", false},
                 {"5\n", "5", false}};
    for (int i = 0; i < COUNT(pairs); i++) {
        struct buf body = {0};
        struct txn_results results;
        struct txn_compare compare = {
            .key = slice_str("a"), .by_value = true, .value = slice_str(pairs[i].compared)};
        put("a", pairs[i].is, 0);
        txn_put_counts(&body, &(struct txn_counts){.compares = 1});
        txn_put_compare(&body, &compare);
        struct state_result r = apply((struct command){.op = COMMAND_TXN, .value = buf_slice(&body)}, 0);
        ck_assert_int_eq(r.err, DKV_OK);
        ck_assert_int_eq(txn_results_init(&results, r.value), DKV_OK);
        ck_assert_msg(results.then_taken == pairs[i].holds, "pair %d", i);
        buf_fini(&body);
    }
}
END_TEST

START_TEST(a_body_that_is_none_is_refused_and_so_is_one_with_a_key_of_another_shard)
{
    struct buf body = {0};
    ck_assert_int_eq(apply((struct command){.op = COMMAND_TXN, .value = slice_str("\xff")}, 0).err,
                     DKV_BAD_REQUEST);
    ck_assert_int_eq(apply((struct command){.op = COMMAND_TXN}, 0).err, DKV_BAD_REQUEST);
    struct ring *two = ring_of(2, 16);
    uint32_t shard = ring_find(two, slice_str("a"));
    char other[] = "b";
    while (ring_find(two, slice_str(other)) == shard) {
        other[0]++;
    }
    struct state *half = state_new(shard, two);
    const char *words[] = {"| pa=1 |", "| pa=1 pX=1 |", "?X! | pa=1 |", "?a! | pa=1 | gX"};
    for (size_t i = 0; i < 4; i++) {
        char text[32];
        snprintf(text, sizeof text, "%s", words[i]);
        for (char *at = strchr(text, 'X'); at != NULL; at = strchr(text, 'X')) {
            *at = other[0];
        }
        buf_reset(&body);
        put_body(&body, text);
        struct command c = {.version = 2, .op = COMMAND_TXN, .value = buf_slice(&body)};
        struct state_result r;
        state_apply(half, i + 1, &c, &r);
        ck_assert_msg(r.err == (i == 0 ? DKV_OK : DKV_WRONG_SHARD), "%s", text);
    }
    state_free(half);
    ring_free(two);
    buf_fini(&body);
}
END_TEST

START_TEST(results_that_are_too_large_undo_the_transaction)
{
    struct buf body = {0};
    char *large = mem_zalloc(1, TXN_BYTES_MAX / 2 + 1);
    memset(large, 'x', TXN_BYTES_MAX / 2);
    put("a", large, 0);
    put_body(&body, "| pb=1 ga ga |");
    struct state_result r = apply((struct command){.op = COMMAND_TXN, .value = buf_slice(&body)}, 0);
    ck_assert_int_eq(r.err, DKV_TOO_LARGE);
    ck_assert_uint_eq(r.value.len, 0);
    ck_assert(!has("b"));
    buf_reset(&body);
    put_body(&body, "| pb=1 ga |");
    r = apply((struct command){.op = COMMAND_TXN, .value = buf_slice(&body)}, 0);
    ck_assert_int_eq(r.err, DKV_OK);
    ck_assert(has("b"));
    ck_assert_uint_le(r.value.len, TXN_BYTES_MAX);
    mem_free(large);
    buf_fini(&body);
}
END_TEST

START_TEST(a_repeated_transaction_gives_the_same_results_and_is_not_done_again)
{
    struct buf body = {0};
    struct buf results = {0};
    put("a", "1", 0);
    put_body(&body, "?a=1 | ia=1 pb=x | ga");
    struct command c = {.op = COMMAND_TXN, .value = buf_slice(&body)};
    c.id = (struct write_id){.client = "me", .sequence = 1, .lowest_unanswered = 1, .not_after = 1000};
    for (unsigned i = 0; i < 2; i++) {
        struct state_result r = apply(c, 0);
        ck_assert(r.repeated == (i == 1));
        ck_assert_uint_eq(r.id, 2);
        buf_reset(&results);
        put_results(&results, r.value);
        assert_text(buf_slice(&results), "+ 2@2 @1");
    }
    buf_fini(&body);
    buf_fini(&results);
}
END_TEST

/* Take a lock for 30 s, extend it and look at it: twice, as a client does that heard no answer. */
START_TEST(times_to_live_are_those_of_the_entry_and_a_repetition_says_the_same)
{
    const struct slice key = slice_str("k");
    const struct txn_op ops[] = {
        {TXN_PUT, key, slice_str("me"), .ttl_ms = 30000, .when = TXN_IF_ABSENT},
        {TXN_PUT, key, slice_str("you"), .when = TXN_IF_ABSENT},
        {TXN_TOUCH, key, .ttl_ms = 20000, .when = TXN_IF_LONGER},
        {TXN_TOUCH, key, .ttl_ms = 40000, .when = TXN_IF_LONGER},
        {.kind = TXN_TTL, .key = key},
    };
    static const dkv_err errs[] = {DKV_OK, DKV_CONDITION, DKV_CONDITION, DKV_OK, DKV_OK};
    struct buf body = {0};
    txn_put_counts(&body, &(struct txn_counts){.then_ops = COUNT(ops)});
    for (int i = 0; i < COUNT(ops); i++) {
        txn_put_op(&body, &ops[i]);
    }
    struct command c = {.op = COMMAND_TXN, .value = buf_slice(&body)};
    c.id = (struct write_id){.client = "me", .sequence = 1, .lowest_unanswered = 1, .not_after = 90000};
    for (uint64_t copy = 0; copy < 2; copy++) {
        struct state_result r = apply(c, 5000 + 10000 * copy);
        struct txn_results results;
        struct txn_result one = {0};
        ck_assert_int_eq(r.err, DKV_OK);
        ck_assert(r.repeated == (copy > 0));
        ck_assert_int_eq(txn_results_init(&results, r.value), DKV_OK);
        for (int i = 0; i < COUNT(ops); i++) {
            ck_assert_int_eq(txn_next_result(&results, &one), DKV_OK);
            ck_assert_int_eq(one.err, errs[i]);
            ck_assert_uint_eq(one.version, 1);
        }
        assert_text(one.value, "40000");
        ck_assert_uint_eq(state_next_expiry(s), 45001);
    }
    buf_fini(&body);
}
END_TEST

/* Times to live are set before it is known that the whole comes to nothing. */
START_TEST(of_a_transaction_that_is_undone_no_time_to_live_stays)
{
    struct buf body = {0};
    struct state_view *view = NULL;
    put("lasting", "x", 0);
    put("timed", "y", 9000);
    const uint64_t due = state_next_expiry(s);
    const struct txn_op ops[] = {
        {TXN_TOUCH, slice_str("lasting"), .ttl_ms = 100},
        {TXN_TOUCH, slice_str("timed"), .ttl_ms = 200},
        {TXN_TOUCH, slice_str("lasting"), .ttl_ms = 300},
        {TXN_PUT, slice_str("timed"), slice_str("z"), .ttl_ms = 5},
        {TXN_TOUCH, slice_str("timed"), .ttl_ms = TTL_NONE},
        {TXN_INCR, slice_str("lasting"), .delta = 1},
    };
    txn_put_counts(&body, &(struct txn_counts){.then_ops = COUNT(ops)});
    for (int i = 0; i < COUNT(ops); i++) {
        txn_put_op(&body, &ops[i]);
    }
    for (int seen = 0; seen < 2; seen++) { /* in place, and beside what a view sees */
        struct state_item item;
        view = seen ? state_view_open(s) : NULL;
        ck_assert_int_eq(apply((struct command){.op = COMMAND_TXN, .value = buf_slice(&body)}, 0).err,
                         DKV_NOT_A_NUMBER);
        ck_assert_uint_eq(state_next_expiry(s), due);
        ck_assert_int_eq(state_get(s, slice_str("lasting"), &item), DKV_OK);
        ck_assert_uint_eq(item.expires, 0);
        ck_assert_int_eq(state_get(s, slice_str("timed"), &item), DKV_OK);
        ck_assert_uint_eq(item.expires, due);
        assert_text(item.value, "y");
    }
    while (!state_view_close(view)) {
    }
    buf_fini(&body);
}
END_TEST

/* ---- memory ------------------------------------------------------------------------------------------- */

static const struct {
    enum command_op op;
    const char *words;
} needy[] = {
    {COMMAND_DELETE_PREFIX, ""}, {COMMAND_EXPIRE, ""}, {COMMAND_TXN, "?a=v | ga pa=w pb=x db in=1 |"}};

START_TEST(every_failed_allocation_of_a_command_is_told)
{
    dkv_err err = DKV_NO_MEMORY;
    struct buf body = {0};
    int n = 0;
    put_body(&body, needy[_i].words);
    for (; err == DKV_NO_MEMORY; n++) {
        ck_assert_int_lt(n, 200);
        state_free(s);
        s = state_new(SHARD, ring);
        put("a", "v", 5);
        put("b", "v", 5);
        struct command c = {.version = 2, .op = needy[_i].op, .log_time = 50};
        c.value = c.op == COMMAND_TXN ? buf_slice(&body) : (struct slice){0};
        c.id = (struct write_id){.client = "me", .sequence = 1, .lowest_unanswered = 1, .not_after = 1000};
        struct state_result out;
        mem_fail_after(n);
        state_apply(s, 3, &c, &out);
        mem_fail_after(-1);
        err = out.err;
        ck_assert_uint_eq(state_index(s), err == DKV_OK ? 3 : 2);
    }
    ck_assert_int_eq(err, DKV_OK);
    ck_assert_int_gt(n, 5);
    buf_fini(&body);
}
END_TEST

Suite *apply_many_suite(void)
{
    Suite *suite = suite_create("apply_many");
    TCase *t = tcase_create("apply_many");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, a_prefix_goes_in_batches_that_say_how_many_went_and_whether_there_are_more);
    tcase_add_test(t, exactly_one_batch_leaves_no_more);
    tcase_add_test(t, what_is_due_goes_in_batches_the_earliest_first_and_nothing_that_is_not_due);
    tcase_add_test(t, a_key_that_is_due_stays_until_it_is_expired);
    tcase_add_test(t, the_events_of_one_entry_are_numbered_from_zero);
    tcase_add_loop_test(t, a_transaction_is_done_as_a_whole_or_not_at_all, 0, COUNT(txns));
    tcase_add_test(t, each_of_many_keys_in_a_transaction_sees_what_was_done_to_itself);
    tcase_add_test(t, a_comparison_passes_over_the_mark_of_json);
    tcase_add_test(t, a_body_that_is_none_is_refused_and_so_is_one_with_a_key_of_another_shard);
    tcase_add_test(t, results_that_are_too_large_undo_the_transaction);
    tcase_add_test(t, a_repeated_transaction_gives_the_same_results_and_is_not_done_again);
    tcase_add_test(t, times_to_live_are_those_of_the_entry_and_a_repetition_says_the_same);
    tcase_add_test(t, of_a_transaction_that_is_undone_no_time_to_live_stays);
    tcase_add_loop_test(t, every_failed_allocation_of_a_command_is_told, 0, COUNT(needy));
    suite_add_tcase(suite, t);
    return suite;
}
