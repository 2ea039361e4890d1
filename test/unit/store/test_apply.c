/* test_apply.c - commands of version 2 that change one key or lock, case by case. */
#include "base/mem.h"
#include "lib/asserts.h"
#include "lib/ring_of.h"
#include "proto/token.h"
#include "proto/value.h"
#include "store/events.h"
#include "store/state.h"
#include "topo/ring.h"

#include <stdio.h>

Suite *apply_suite(void);

#define SHARD 1u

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

/* At the next index, ten milliseconds later. */
static struct state_result apply(struct command c)
{
    struct state_result out;
    c.version = c.version == 0 ? 2 : c.version;
    c.log_time = c.log_time == 0 ? state_log_time(s) + 10 : c.log_time;
    state_apply(s, state_index(s) + 1, &c, &out);
    return out;
}

static struct state_result put(const char *key, const char *value, uint64_t ttl_ms)
{
    return apply((struct command){
        .op = COMMAND_PUT, .key = slice_str(key), .value = slice_str(value), .ttl_ms = ttl_ms});
}

static struct state_item get(const char *key)
{
    struct state_item item;
    ck_assert_int_eq(state_get(s, slice_str(key), &item), DKV_OK);
    return item;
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

/* ---- conditions --------------------------------------------------------------------------------------- */

/* There are two keys: "old", of id 2 and version 2, and "none", which there is not. */
static const struct {
    const char *key;
    enum condition condition;
    uint64_t number;
    bool holds;
} conditions[] = {
    {"none", CONDITION_NONE, 0, true},     {"none", CONDITION_ABSENT, 0, true},
    {"none", CONDITION_PRESENT, 0, false}, {"none", CONDITION_ID, 1, false},
    {"none", CONDITION_ID, 0, true},       {"none", CONDITION_VERSION, 1, false},
    {"none", CONDITION_VERSION, 0, true},  {"old", CONDITION_NONE, 0, true},
    {"old", CONDITION_ABSENT, 0, false},   {"old", CONDITION_PRESENT, 0, true},
    {"old", CONDITION_ID, 2, true},        {"old", CONDITION_ID, 1, false},
    {"old", CONDITION_ID, 0, false},       {"old", CONDITION_VERSION, 2, true},
    {"old", CONDITION_VERSION, 3, false},  {"old", CONDITION_VERSION, 0, false},
};

START_TEST(a_put_or_delete_is_done_if_its_condition_holds_and_else_says_how_the_key_is)
{
    static const enum command_op ops[] = {COMMAND_PUT, COMMAND_DELETE};
    for (size_t i = 0; i < 2; i++) {
        state_free(s);
        s = state_new(SHARD, ring);
        put("old", "a", 0);
        put("old", "b", 0);
        bool is_old = has(conditions[_i].key);
        struct state_result r = apply((struct command){.op = ops[i],
                                                       .key = slice_str(conditions[_i].key),
                                                       .condition = conditions[_i].condition,
                                                       .condition_number = conditions[_i].number,
                                                       .want_previous = true});
        dkv_err done = ops[i] == COMMAND_DELETE && !is_old ? DKV_NOT_FOUND : DKV_OK;
        ck_assert_int_eq(r.err, conditions[_i].holds ? done : DKV_CONDITION);
        assert_text(r.value, is_old ? "b" : "");
        if (r.err == DKV_CONDITION) {
            ck_assert_uint_eq(r.id, is_old ? 2 : 0);
            ck_assert_uint_eq(r.version, is_old ? 2 : 0);
            ck_assert(has(conditions[_i].key) == is_old);
        } else if (r.err == DKV_OK) {
            ck_assert_uint_eq(r.id, 3);
            ck_assert_uint_eq(r.version, ops[i] == COMMAND_DELETE ? 0 : is_old ? 3 : 1);
            ck_assert(has(conditions[_i].key) == (ops[i] == COMMAND_PUT));
        }
    }
}
END_TEST

START_TEST(a_value_before_is_given_only_if_it_is_wanted)
{
    put("k", "a", 0);
    assert_text(put("k", "b", 0).value, "");
    struct command c = {
        .op = COMMAND_PUT, .key = slice_str("k"), .value = slice_str("c"), .want_previous = true};
    assert_text(apply(c).value, "b");
    c.op = COMMAND_DELETE;
    assert_text(apply(c).value, "c");
    c.op = COMMAND_PUT;
    struct state_result r = apply(c);
    assert_text(r.value, "");
    ck_assert_uint_eq(r.version, 1); /* which tells that there was none */
}
END_TEST

/* ---- time to live ------------------------------------------------------------------------------------- */

START_TEST(a_put_sets_clears_or_keeps_the_time_to_live)
{
    static const struct {
        uint64_t ttl_ms, expires;
    } puts[] = {{100, 111}, {TTL_KEEP, 111}, {50, 81}, {TTL_NONE, 0}, {TTL_KEEP, 0}, {1, 62}};
    for (size_t i = 0; i < sizeof puts / sizeof puts[0]; i++) {
        put("k", "v", puts[i].ttl_ms); /* at log time 10, 20, ... */
        ck_assert_uint_eq(get("k").expires, puts[i].expires);
        ck_assert_uint_eq(state_next_expiry(s), puts[i].expires == 0 ? UINT64_MAX : puts[i].expires);
    }
    put("new", "v", TTL_KEEP);
    ck_assert_uint_eq(get("new").expires, 0);
    apply((struct command){.op = COMMAND_DELETE, .key = slice_str("k")});
    ck_assert_uint_eq(state_next_expiry(s), UINT64_MAX);
    put("far", "v", UINT64_MAX - 1);
    ck_assert_uint_eq(get("far").expires, UINT64_MAX - 1);
    for (uint64_t left = 3; left > 0; left--) { /* no end of time begins anew */
        struct command c = {
            .op = COMMAND_PUT, .key = slice_str("k"), .ttl_ms = 2, .log_time = UINT64_MAX - left};
        apply(c);
        ck_assert_uint_eq(get("k").expires, UINT64_MAX - 1);
    }
}
END_TEST

START_TEST(a_touch_changes_the_time_to_live_and_nothing_else)
{
    put("k", "v", 0);
    put("k", "v", 0);
    struct command touch = {.op = COMMAND_TOUCH, .key = slice_str("k"), .ttl_ms = 70};
    struct state_result r = apply(touch);
    ck_assert_int_eq(r.err, DKV_OK);
    struct state_item item = get("k");
    ck_assert_uint_eq(item.expires, 101);
    ck_assert_uint_eq(item.id, 2);
    ck_assert_uint_eq(item.version, 2);
    ck_assert_uint_eq(r.id, 2);
    ck_assert_uint_eq(r.version, 2);
    assert_text(item.value, "v");
    touch.ttl_ms = TTL_NONE;
    touch.want_previous = true;
    assert_text(apply(touch).value, "v");
    ck_assert_uint_eq(get("k").expires, 0);
    ck_assert_uint_eq(state_next_expiry(s), UINT64_MAX);
    touch.key = slice_str("none");
    ck_assert_int_eq(apply(touch).err, DKV_NOT_FOUND);
}
END_TEST

START_TEST(a_touch_is_the_same_beside_a_view_and_the_view_does_not_see_it)
{
    put("k", "v", 0);
    put("k", "v", 0);
    uint64_t hash = state_hash(s);
    struct state_view *view = state_view_open(s);
    apply((struct command){.op = COMMAND_TOUCH, .key = slice_str("k"), .ttl_ms = 70});
    ck_assert_uint_eq(get("k").expires, 101);
    ck_assert_uint_eq(get("k").id, 2);
    ck_assert_uint_eq(get("k").version, 2);
    ck_assert_uint_eq(state_next_expiry(s), 101);
    ck_assert_uint_eq(state_view_hash(view), hash);
    while (!state_view_close(view)) {
    }
}
END_TEST

/* ---- numbers ------------------------------------------------------------------------------------------ */

static const struct {
    const char *before; /* NULL: there is none */
    int64_t delta;
    const char *after; /* NULL: not a number */
} sums[] = {
    {NULL, 5, "5"},
    {NULL, -5, "-5"},
    {"0", 0, "0"},
    {"41", 1, "42"},
    {"-1", 1, "0"},
    {"9223372036854775806", 1, "9223372036854775807"},
    {"9223372036854775807", 0, "9223372036854775807"},
    {"9223372036854775807", 1, NULL},
    {"-9223372036854775808", 0, "-9223372036854775808"},
    {"-9223372036854775808", -1, NULL},
    {"-9223372036854775808", INT64_MAX, "-1"},
    {"9223372036854775807", INT64_MIN, "-1"},
    {"9223372036854775808", 0, NULL},
    {"-9223372036854775809", 0, NULL},
    {"18446744073709551616", 0, NULL},
    {"", 1, NULL},
    {"-", 1, NULL},
    {"+1", 1, NULL},
    {" 1", 1, NULL},
    {"1 ", 1, NULL},
    {"1.0", 1, NULL},
    {"0x1", 1, NULL},
    {"01", 1, NULL},
    {"-0", 1, NULL},
    {"--1", 1, NULL},
    {"word", 1, NULL},
};

START_TEST(the_sum_of_a_json_number_is_one)
{
    put("n", "41" VALUE_JSON_MARK, 1000);
    struct state_result r = apply((struct command){.op = COMMAND_INCR, .key = slice_str("n"), .delta = 1});
    ck_assert_int_eq(r.err, DKV_OK);
    assert_text(r.value, "42");
    assert_text(get("n").value, "42" VALUE_JSON_MARK);
    put("n", VALUE_JSON_MARK, 1000);
    r = apply((struct command){.op = COMMAND_INCR, .key = slice_str("n"), .delta = 1});
    ck_assert_int_eq(r.err, DKV_NOT_A_NUMBER);
}
END_TEST

START_TEST(an_incr_answers_with_the_sum_alone_also_if_the_value_before_is_wanted)
{
    put("n", "41", 0);
    struct command c = {.op = COMMAND_INCR, .key = slice_str("n"), .delta = 1, .want_previous = true};
    assert_text(apply(c).value, "42");
}
END_TEST

START_TEST(an_incr_adds_to_a_number_or_says_that_it_is_none)
{
    if (sums[_i].before != NULL) {
        put("n", sums[_i].before, 1000);
    }
    struct state_result r =
        apply((struct command){.op = COMMAND_INCR, .key = slice_str("n"), .delta = sums[_i].delta});
    if (sums[_i].after == NULL) {
        ck_assert_int_eq(r.err, DKV_NOT_A_NUMBER);
        ck_assert_uint_eq(r.id, 0);
        assert_text(get("n").value, sums[_i].before);
        ck_assert_uint_eq(get("n").version, 1);
        return;
    }
    ck_assert_int_eq(r.err, DKV_OK);
    assert_text(r.value, sums[_i].after);
    assert_text(get("n").value, sums[_i].after);
    ck_assert_uint_eq(r.version, sums[_i].before == NULL ? 1 : 2);
    ck_assert_uint_eq(r.id, state_index(s));
    ck_assert_uint_eq(get("n").expires, sums[_i].before == NULL ? 0 : 1011);
}
END_TEST

/* ---- locks and fences --------------------------------------------------------------------------------- */

static struct state_result lock(enum command_op op, const char *name, uint64_t number, uint64_t ttl_ms)
{
    return apply((struct command){.op = op, .key = slice_str(name), .number = number, .ttl_ms = ttl_ms});
}

START_TEST(a_lock_is_taken_kept_and_given_back_by_its_token_alone)
{
    static const struct {
        enum command_op op;
        uint64_t number, ttl_ms;
        dkv_err err;
        uint64_t id, next;
    } steps[] = {
        {COMMAND_UNLOCK, 1, 0, DKV_CONDITION, 0, UINT64_MAX},
        {COMMAND_LOCK, 1, 100, DKV_CONDITION, 0, UINT64_MAX}, /* kept, and nobody has it */
        {COMMAND_LOCK, 0, 100, DKV_OK, 3, 131},
        {COMMAND_LOCK, 0, 100, DKV_CONDITION, 3, 131},
        {COMMAND_LOCK, 2, 100, DKV_CONDITION, 3, 131},
        {COMMAND_LOCK, 3, 100, DKV_OK, 3, 161},
        {COMMAND_LOCK, 3, 90, DKV_OK, 3, 161}, /* until the same moment */
        {COMMAND_LOCK, 3, 5, DKV_OK, 3, 86},
        {COMMAND_UNLOCK, 2, 0, DKV_CONDITION, 3, 86},
        {COMMAND_UNLOCK, 0, 0, DKV_CONDITION, 3, 86},
        {COMMAND_UNLOCK, 3, 0, DKV_OK, 11, UINT64_MAX},
        {COMMAND_LOCK, 0, 9, DKV_OK, 12, 130},
        {COMMAND_EXPIRE, 0, 0, DKV_OK, 13, UINT64_MAX},
        {COMMAND_LOCK, 12, 10, DKV_CONDITION, 0, UINT64_MAX},
        {COMMAND_LOCK, 0, 0, DKV_BAD_REQUEST, 0, UINT64_MAX},
        {COMMAND_LOCK, 0, LOCK_TTL_MS_MAX + 1, DKV_BAD_REQUEST, 0, UINT64_MAX},
        {COMMAND_LOCK, 0, TTL_KEEP, DKV_BAD_REQUEST, 0, UINT64_MAX},
        {COMMAND_LOCK, 0, LOCK_TTL_MS_MAX, DKV_OK, 18, 181 + LOCK_TTL_MS_MAX},
    };
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        struct state_result r = lock(steps[i].op, "name", steps[i].number, steps[i].ttl_ms);
        ck_assert_msg(r.err == steps[i].err, "step %zu: %d", i, (int)r.err);
        ck_assert_msg(r.id == steps[i].id, "step %zu: %llu", i, (unsigned long long)r.id);
        ck_assert_msg(state_next_expiry(s) == steps[i].next, "step %zu", i);
    }
}
END_TEST

START_TEST(waiters_have_the_lock_in_turn_when_it_is_given_back_or_its_lease_ends)
{
    enum { PLACE = LOCK_PLACE_MS + 1, LATE = 130 + PLACE };
    static const struct {
        enum command_op op;
        uint64_t time, number;
        bool queue;
        dkv_err err;
        uint64_t id, waits_with, ahead, next;
    } steps[] = {
        {COMMAND_LOCK, 10, 0, true, DKV_OK, 1, 0, 0, 111},
        {COMMAND_LOCK, 20, 0, true, DKV_CONDITION, 1, 2, 1, 111},
        {COMMAND_LOCK, 30, 0, true, DKV_CONDITION, 1, 3, 2, 111},
        {COMMAND_LOCK, 40, 0, true, DKV_CONDITION, 1, 4, 3, 111},
        {COMMAND_LOCK, 50, 0, true, DKV_CONDITION, 1, 5, 4, 111},
        {COMMAND_UNLOCK, 60, 3, false, DKV_OK, 6, 0, 0, 111}, /* one gives up */
        {COMMAND_UNLOCK, 70, 1, false, DKV_OK, 7, 0, 0, 20 + PLACE},
        {COMMAND_LOCK, 80, 0, false, DKV_CONDITION, 2, 0, 0, 20 + PLACE}, /* the first is back at once */
        {COMMAND_LOCK, 90, 2, false, DKV_OK, 2, 0, 0, 191},
        {COMMAND_LOCK, 100, 3, true, DKV_CONDITION, 2, 0, 0, 191},
        {COMMAND_LOCK, 130, 5, false, DKV_CONDITION, 2, 5, 2, 191},
        {COMMAND_EXPIRE, 40 + PLACE, 0, false, DKV_OK, 12, 0, 0, LATE}, /* 4 has not asked again */
        {COMMAND_EXPIRE, LATE, 0, false, DKV_OK, 13, 0, 0, UINT64_MAX},
    };
    struct slice name = slice_str("name");
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        struct state_result r = apply((struct command){.op = steps[i].op,
                                                       .log_time = steps[i].time,
                                                       .key = name,
                                                       .number = steps[i].number,
                                                       .queue = steps[i].queue,
                                                       .ttl_ms = 100});
        ck_assert_msg(r.err == steps[i].err && r.version == steps[i].waits_with, "step %zu", i);
        ck_assert_msg(r.id == steps[i].id && r.count == (steps[i].op == COMMAND_EXPIRE ? 1 : steps[i].ahead),
                      "step %zu", i);
        ck_assert_msg(state_next_expiry(s) == steps[i].next, "step %zu", i);
    }
}
END_TEST

START_TEST(a_fenced_write_is_done_only_while_its_token_holds_the_lock)
{
    static const enum command_op ops[] = {COMMAND_PUT, COMMAND_INCR, COMMAND_TOUCH, COMMAND_DELETE};
    put("k", "1", 0);
    lock(COMMAND_LOCK, "lock", 0, 100);
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) {
        struct command c = {
            .op = ops[i], .key = slice_str("k"), .value = slice_str("1"), .delta = 1, .ttl_ms = 1000};
        uint64_t version = get("k").version;
        c.fence = slice_str("lock");
        for (c.number = 0; c.number < 2; c.number++) {
            struct state_result r = apply(c);
            ck_assert_int_eq(r.err, DKV_CONDITION);
            ck_assert_uint_eq(r.version, version);
        }
        c.fence = slice_str("no lock");
        c.number = 2;
        ck_assert_int_eq(apply(c).err, DKV_CONDITION);
        c.fence = slice_str("lock");
        ck_assert_int_eq(apply(c).err, DKV_OK);
    }
    ck_assert(!has("k"));
}
END_TEST

START_TEST(a_key_lock_or_fence_of_another_shard_is_refused_and_so_is_one_without_bytes)
{
    static uint8_t large[KEY_BYTES_MAX + 1];
    static const enum command_op ops[] = {COMMAND_PUT,   COMMAND_DELETE, COMMAND_INCR,
                                          COMMAND_TOUCH, COMMAND_LOCK,   COMMAND_UNLOCK};
    struct state *other = state_new(SHARD + 1, ring);
    struct state_result out;
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) {
        struct command c = {.version = 2, .op = ops[i], .key = slice_str("k"), .ttl_ms = 10};
        state_apply(other, i + 1, &c, &out);
        ck_assert_int_eq(out.err, DKV_WRONG_SHARD);
        c.key = (struct slice){0};
        ck_assert_int_eq(apply(c).err, DKV_BAD_REQUEST);
        c.key = slice_of(large, sizeof large);
        ck_assert_int_eq(apply(c).err, DKV_TOO_LARGE);
    }
    struct command fenced = {
        .op = COMMAND_PUT, .key = slice_str("k"), .fence = slice_of(large, sizeof large)};
    ck_assert_int_eq(apply(fenced).err, DKV_TOO_LARGE);
    fenced.fence = slice_str("lock"); /* a good fence does not make up for a bad key */
    fenced.key = slice_of(large, sizeof large);
    ck_assert_int_eq(apply(fenced).err, DKV_TOO_LARGE);
    state_free(other);
}
END_TEST

/* ---- once, and after what ----------------------------------------------------------------------------- */

START_TEST(a_repeated_write_is_answered_as_it_was_and_changes_nothing)
{
    struct command c = {.op = COMMAND_INCR, .key = slice_str("n"), .delta = 7};
    c.id = (struct write_id){.client = "me", .sequence = 1, .lowest_unanswered = 1, .not_after = 1000};
    struct state_result first = apply(c);
    ck_assert(!first.repeated);
    put("n", "100", 0);
    struct state_result again = apply(c);
    ck_assert(again.repeated);
    ck_assert_int_eq(again.err, DKV_OK);
    ck_assert_uint_eq(again.id, 1);
    ck_assert_uint_eq(again.version, 1);
    assert_text(again.value, "7");
    assert_text(get("n").value, "100");
    ck_assert_uint_eq(state_index(s), 3);
    c.id.sequence = 2;
    assert_text(apply(c).value, "107");
    c.id.not_after = state_log_time(s);
    c.id.sequence = 3;
    ck_assert_int_eq(apply(c).err, DKV_TOO_LATE);
    assert_text(get("n").value, "107");
}
END_TEST

START_TEST(every_outcome_is_remembered_but_that_of_a_write_which_was_none_of_the_shards)
{
    struct command c = {.op = COMMAND_PUT, .key = slice_str("k"), .condition = CONDITION_PRESENT};
    c.id = (struct write_id){.client = "me", .sequence = 1, .lowest_unanswered = 1, .not_after = 1000};
    ck_assert_int_eq(apply(c).err, DKV_CONDITION);
    put("k", "v", 0);
    struct state_result r = apply(c);
    ck_assert(r.repeated);
    ck_assert_int_eq(r.err, DKV_CONDITION);
    c.id.sequence = 2;
    c.key = (struct slice){0};
    ck_assert_int_eq(apply(c).err, DKV_BAD_REQUEST);
    c.key = slice_str("k");
    r = apply(c);
    ck_assert_int_eq(r.err, DKV_OK);
    ck_assert(!r.repeated);
}
END_TEST

START_TEST(identity_counts_in_version_2_alone)
{
    struct command c = {.version = 1, .op = COMMAND_PUT, .key = slice_str("k")};
    c.id = (struct write_id){.client = "me", .sequence = 1, .lowest_unanswered = 1, .not_after = 1000};
    for (uint64_t version = 1; version < 4; version++) {
        ck_assert_uint_eq(apply(c).version, version);
    }
}
END_TEST

START_TEST(whoever_reads_what_was_written_gets_what_it_depends_on)
{
    struct token brought = {0};
    struct token got = {0};
    struct token_place place;
    struct buf encoded = {0};
    token_add(&brought, (struct token_place){.shard = 2, .index = 77});
    token_add(&brought, (struct token_place){.shard = SHARD, .index = 5000}); /* of itself it knows better */
    token_encode(&brought, &encoded);
    struct command c = {.op = COMMAND_DELETE, .key = slice_str("k"), .token = buf_slice(&encoded)};
    ck_assert_int_eq(apply(c).err, DKV_NOT_FOUND);
    state_add_to_token(s, &got);
    ck_assert_uint_eq(got.n, 2);
    ck_assert(token_find(&got, 2, &place) && place.index == 77);
    ck_assert(token_find(&got, SHARD, &place) && place.index == 1);
    c.token = slice_str("\xff no token");
    ck_assert_int_eq(apply(c).err, DKV_BAD_REQUEST);
    token_fini(&brought);
    token_fini(&got);
    buf_fini(&encoded);
}
END_TEST

/* ---- events ------------------------------------------------------------------------------------------- */

static bool event_visit(void *ctx, const struct event *event)
{
    static const char letters[] = {'?', 'p', 'd', 'e'};
    buf_printf(ctx, "%c%llu.%u:%.*s=%.*s@%llu ", letters[event->kind], (unsigned long long)event->index,
               event->ordinal, (int)event->key.len, (const char *)event->key.data, (int)event->value.len,
               (const char *)event->value.data, (unsigned long long)event->version);
    return true;
}

static void assert_events(uint64_t from, const char *expected)
{
    struct buf text = {0};
    buf_put_text(&text, "");
    ck_assert(events_each(state_events(s), from, 0, event_visit, &text));
    assert_text(buf_slice(&text), expected);
    buf_fini(&text);
}

START_TEST(each_change_of_a_key_makes_one_event_and_nothing_else_does)
{
    put("a", "1", 20);
    apply((struct command){.op = COMMAND_INCR, .key = slice_str("a"), .delta = 1});
    apply((struct command){.op = COMMAND_TOUCH, .key = slice_str("a"), .ttl_ms = 5});
    apply((struct command){.op = COMMAND_PUT, .key = slice_str("a"), .condition = CONDITION_ABSENT});
    apply((struct command){.op = COMMAND_EXPIRE});
    apply((struct command){.op = COMMAND_DELETE, .key = slice_str("a")});
    lock(COMMAND_LOCK, "lock", 0, 10);
    put("b", "", 0);
    apply((struct command){.op = COMMAND_DELETE, .key = slice_str("b")});
    assert_events(0, "p1.0:a=1@1 p2.0:a=2@2 e5.0:a=@2 p8.0:b=@1 d9.0:b=@1 ");
}
END_TEST

START_TEST(the_ring_begins_with_version_2_and_says_so_to_who_asks_for_more)
{
    apply((struct command){.version = 1, .op = COMMAND_PUT, .key = slice_str("a")});
    apply((struct command){.version = 1, .op = COMMAND_PUT, .key = slice_str("b")});
    ck_assert(!events_each(state_events(s), 0, 0, event_visit, NULL));
    put("c", "", 0);
    ck_assert_uint_eq(events_gone(state_events(s)), 2);
    ck_assert(!events_each(state_events(s), 2, 0, event_visit, NULL));
    apply((struct command){.version = 1, .op = COMMAND_DELETE, .key = slice_str("a")});
    assert_events(3, "p3.0:c=@1 d4.0:a=@1 "); /* whichever version changes a key from then on */
}
END_TEST

START_TEST(a_put_of_version_1_ends_the_time_to_live_that_version_2_gave)
{
    put("k", "v", 100);
    apply((struct command){.version = 1, .op = COMMAND_PUT, .key = slice_str("k"), .ttl_ms = TTL_KEEP});
    ck_assert_uint_eq(get("k").expires, 0);
    ck_assert_uint_eq(state_next_expiry(s), UINT64_MAX);
}
END_TEST

START_TEST(what_version_1_does_not_know_is_no_command_in_it)
{
    static const enum command_op ops[] = {COMMAND_MAP, COMMAND_INCR, COMMAND_TXN, COMMAND_EXPIRE,
                                          COMMAND_HASH};
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) {
        ck_assert_int_eq(apply((struct command){.version = 1, .op = ops[i], .key = slice_str("k")}).err,
                         DKV_UNSUPPORTED);
    }
    ck_assert_int_eq(apply((struct command){.op = COMMAND_MAP}).err, DKV_UNSUPPORTED);
}
END_TEST

START_TEST(hash_and_verdict_move_index_and_log_time_alone)
{
    static const enum command_op ops[] = {COMMAND_HASH, COMMAND_VERDICT};
    put("k", "v", 50);
    uint64_t hash = state_hash(s);
    for (uint64_t i = 0; i < 2; i++) {
        ck_assert_int_eq(
            apply((struct command){.op = ops[i], .value = slice_str("x"), .log_time = 100 + i}).err, DKV_OK);
        ck_assert_uint_eq(state_hash(s), hash);
        ck_assert_uint_eq(state_index(s), 2 + i);
        ck_assert_uint_eq(state_log_time(s), 100 + i);
    }
}
END_TEST

/* ---- downwards ---------------------------------------------------------------------------------------- */

static bool down_visit(void *ctx, const struct state_item *item)
{
    buf_put(ctx, item->key);
    buf_put_u8(ctx, '|');
    return true;
}

static const struct {
    const char *prefix, *from, *keys;
} downs[] = {
    {"", "", "\xff\xff|\xff|c|b\xff|b|a2|a1|a|!|"},
    {"", "b", "a2|a1|a|!|"},
    {"", "b0", "b|a2|a1|a|!|"},
    {"", "!", ""},
    {"a", "", "a2|a1|a|"},
    {"a", "a2", "a1|a|"},
    {"a", "a", ""},
    {"a", "b", "a2|a1|a|"},
    {"a", "\xff", "a2|a1|a|"},
    {"a", "!", ""},
    {"b", "", "b\xff|b|"},
    {"b\xff", "", "b\xff|"},
    {"\xff", "", "\xff\xff|\xff|"},
    {"\xff", "\xff\xff", "\xff|"},
    {"\xff\xff", "", "\xff\xff|"},
    {"\xff\xff\xff", "", ""},
    {"d", "", ""},
};

START_TEST(a_scan_downwards_gives_the_keys_of_a_prefix_below_a_key)
{
    static const char *const keys[] = {"c", "a2", "b", "a", "b\xff", "a1", "\xff", "\xff\xff", "!"};
    struct buf got = {0};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        put(keys[i], "v", 0);
    }
    buf_put_text(&got, "");
    state_scan_down(s, slice_str(downs[_i].prefix), slice_str(downs[_i].from), down_visit, &got);
    assert_text(buf_slice(&got), downs[_i].keys);
    buf_fini(&got);
}
END_TEST

static bool count_and_stop(void *ctx, const struct state_item *item)
{
    (void)item;
    ++*(unsigned *)ctx;
    return false;
}

START_TEST(a_scan_downwards_stops_when_told_and_finds_nothing_of_a_prefix_longer_than_any_key)
{
    static uint8_t large[4 * KEY_BYTES_MAX];
    unsigned n = 0;
    memset(large, 'a', sizeof large);
    put("a", "v", 0);
    put("b", "v", 0);
    state_scan_down(s, slice_of(large, sizeof large), (struct slice){0}, count_and_stop, &n);
    ck_assert_uint_eq(n, 0);
    state_scan_down(s, (struct slice){0}, (struct slice){0}, count_and_stop, &n);
    ck_assert_uint_eq(n, 1);
}
END_TEST

/* ---- memory ------------------------------------------------------------------------------------------- */

static const struct command needy[] = {
    {.op = COMMAND_PUT, .ttl_ms = 5, .want_previous = true},
    {.op = COMMAND_DELETE, .want_previous = true},
    {.op = COMMAND_INCR, .delta = 1},
    {.op = COMMAND_TOUCH, .ttl_ms = 5},
    {.op = COMMAND_LOCK, .ttl_ms = 5},
    {.op = COMMAND_UNLOCK, .number = 2},
};

START_TEST(every_failed_allocation_of_a_command_is_told)
{
    struct token token = {0};
    struct buf encoded = {0};
    token_add(&token, (struct token_place){.shard = 2, .index = 7});
    token_encode(&token, &encoded);
    dkv_err err = DKV_NO_MEMORY;
    int n = 0;
    for (; err == DKV_NO_MEMORY; n++) {
        ck_assert_int_lt(n, 100);
        state_free(s);
        s = state_new(SHARD, ring);
        put("k", "1", 0);
        lock(COMMAND_LOCK, "l", 0, 10);
        struct command c = needy[_i];
        c.version = 2;
        c.key = slice_str(c.op == COMMAND_UNLOCK ? "l" : c.op == COMMAND_LOCK ? "new" : "k");
        c.token = buf_slice(&encoded);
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
    token_fini(&token);
    buf_fini(&encoded);
}
END_TEST

#define COUNT(a) ((int)(sizeof(a) / sizeof(a)[0]))

Suite *apply_suite(void)
{
    Suite *suite = suite_create("apply");
    TCase *t = tcase_create("apply");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_loop_test(t, a_put_or_delete_is_done_if_its_condition_holds_and_else_says_how_the_key_is, 0,
                        COUNT(conditions));
    tcase_add_test(t, a_value_before_is_given_only_if_it_is_wanted);
    tcase_add_test(t, a_put_sets_clears_or_keeps_the_time_to_live);
    tcase_add_test(t, a_touch_changes_the_time_to_live_and_nothing_else);
    tcase_add_test(t, a_touch_is_the_same_beside_a_view_and_the_view_does_not_see_it);
    tcase_add_loop_test(t, an_incr_adds_to_a_number_or_says_that_it_is_none, 0, COUNT(sums));
    tcase_add_test(t, the_sum_of_a_json_number_is_one);
    tcase_add_test(t, an_incr_answers_with_the_sum_alone_also_if_the_value_before_is_wanted);
    tcase_add_test(t, a_lock_is_taken_kept_and_given_back_by_its_token_alone);
    tcase_add_test(t, waiters_have_the_lock_in_turn_when_it_is_given_back_or_its_lease_ends);
    tcase_add_test(t, a_fenced_write_is_done_only_while_its_token_holds_the_lock);
    tcase_add_test(t, a_key_lock_or_fence_of_another_shard_is_refused_and_so_is_one_without_bytes);
    tcase_add_test(t, a_repeated_write_is_answered_as_it_was_and_changes_nothing);
    tcase_add_test(t, every_outcome_is_remembered_but_that_of_a_write_which_was_none_of_the_shards);
    tcase_add_test(t, identity_counts_in_version_2_alone);
    tcase_add_test(t, whoever_reads_what_was_written_gets_what_it_depends_on);
    tcase_add_test(t, each_change_of_a_key_makes_one_event_and_nothing_else_does);
    tcase_add_test(t, the_ring_begins_with_version_2_and_says_so_to_who_asks_for_more);
    tcase_add_test(t, a_put_of_version_1_ends_the_time_to_live_that_version_2_gave);
    tcase_add_test(t, what_version_1_does_not_know_is_no_command_in_it);
    tcase_add_test(t, hash_and_verdict_move_index_and_log_time_alone);
    tcase_add_loop_test(t, a_scan_downwards_gives_the_keys_of_a_prefix_below_a_key, 0, COUNT(downs));
    tcase_add_test(t, a_scan_downwards_stops_when_told_and_finds_nothing_of_a_prefix_longer_than_any_key);
    tcase_add_loop_test(t, every_failed_allocation_of_a_command_is_told, 0, COUNT(needy));
    suite_add_tcase(suite, t);
    return suite;
}
