/* test_events.c - the ring of events: against a plain list, from every place, through snapshots, at its
 * bound.
 */
#include "base/limits.h"
#include "base/mem.h"
#include "base/rng.h"
#include "lib/asserts.h"
#include "store/events.h"
#include "table.h"

#include <stdio.h>

Suite *events_suite(void);

enum { TWIN_EVENTS = 6000, TWIN_VALUE = 6000, EVENT_BYTES = 27 };

/* What was added, all of it; the ring holds the end of it. */
struct twin {
    struct rng rng;
    struct events *ring;
    struct event list[TWIN_EVENTS];
    char keys[TWIN_EVENTS][16];
    size_t n;
    size_t first;   /* of those the ring has */
    uint64_t bytes; /* of them */
    uint64_t index;
    uint32_t ordinal;
};

static const uint8_t twin_value[TWIN_VALUE];

static bool stop(void *ctx, const struct event *event)
{
    (void)ctx;
    (void)event;
    return false;
}

static uint64_t event_bytes(const struct event *e)
{
    return EVENT_BYTES + e->key.len + e->value.len;
}

/* What went from the front was too much, and little more than that. */
static void twin_drop(struct twin *w)
{
    uint64_t went = 0;
    const struct event *first = &w->list[w->first];
    while (!events_each(w->ring, first->index, first->ordinal, stop, NULL)) {
        went += event_bytes(first);
        first = &w->list[++w->first];
    }
    w->bytes -= went;
    ck_assert_uint_lt(w->first, w->n);
    ck_assert_uint_le(w->bytes, EVENTS_BYTES_MAX);
    ck_assert(went == 0 || w->bytes > EVENTS_BYTES_MAX - EVENTS_BYTES_MAX / 64);
}

static void twin_add(struct twin *w)
{
    struct event *e = &w->list[w->n];
    if (w->n == 0 || rng_below(&w->rng, 3) > 0) {
        w->index += 1 + rng_below(&w->rng, 3);
        w->ordinal = 0;
    } else {
        w->ordinal++;
    }
    int len = snprintf(w->keys[w->n], sizeof w->keys[0], "key%zu", w->n);
    *e = (struct event){.kind = EVENT_PUT + (enum event_kind)rng_below(&w->rng, 3)};
    e->index = w->index;
    e->ordinal = w->ordinal;
    e->version = 1 + rng_below(&w->rng, 1000);
    e->key = slice_of(w->keys[w->n], (size_t)len);
    if (e->kind == EVENT_PUT) {
        e->value = slice_of(twin_value, rng_below(&w->rng, TWIN_VALUE));
    }
    ck_assert_int_eq(events_add(w->ring, e), DKV_OK);
    w->n++;
    w->bytes += event_bytes(e);
    twin_drop(w);
}

struct seen {
    const struct twin *twin;
    size_t at;
    size_t limit;
};

static bool on_event(void *ctx, const struct event *event)
{
    struct seen *s = ctx;
    ck_assert_uint_lt(s->at, s->twin->n);
    const struct event *expected = &s->twin->list[s->at++];
    ck_assert_int_eq(event->kind, expected->kind);
    ck_assert_uint_eq(event->index, expected->index);
    ck_assert_uint_eq(event->ordinal, expected->ordinal);
    ck_assert_uint_eq(event->version, expected->version);
    ck_assert(slice_eq(event->key, expected->key));
    ck_assert(slice_eq(event->value, expected->value));
    return --s->limit > 0;
}

/* From every kind of place: an event's own, one behind it, between two entries. */
static void twin_look(struct twin *w)
{
    uint64_t index = 1 + rng_below(&w->rng, w->index + 2);
    uint32_t ordinal = (uint32_t)rng_below(&w->rng, 3);
    size_t at = 0;
    while (at < w->n &&
           (w->list[at].index < index || (w->list[at].index == index && w->list[at].ordinal < ordinal))) {
        at++;
    }
    struct seen seen = {.twin = w, .at = at, .limit = 1 + rng_below(&w->rng, 2 * w->n + 1)};
    size_t all = w->n - at < seen.limit ? w->n - at : seen.limit;
    ck_assert(events_each(w->ring, index, ordinal, on_event, &seen) == (at >= w->first));
    ck_assert_uint_eq(seen.at - at, at >= w->first ? all : 0);
    ck_assert_uint_eq(events_gone(w->ring), w->first == 0 ? 0 : w->list[w->first - 1].index);
}

START_TEST(a_watcher_sees_all_from_its_place_on_or_is_told_that_some_went)
{
    struct twin *w = mem_zalloc(1, sizeof *w);
    ck_assert_ptr_nonnull(w);
    w->rng.state = table_seed();
    w->ring = events_new(1);
    ck_assert(!events_begun(w->ring));
    ck_assert_int_eq(events_begin(w->ring, 0), DKV_OK);
    while (w->n < TWIN_EVENTS) {
        twin_add(w);
        if (w->n % 25 == 0) {
            twin_look(w);
        }
        if (w->n % 500 == 0) {
            struct events *copy = events_new(1);
            table_copy(events_tree(w->ring), events_tree(copy));
            ck_assert_int_eq(events_loaded(copy, w->index), DKV_OK);
            ck_assert(events_begun(copy));
            events_free(w->ring);
            w->ring = copy;
            tree_check(events_tree(copy));
        }
    }
    ck_assert_uint_gt(w->first, TWIN_EVENTS / 4); /* the ring went round */
    events_free(w->ring);
    mem_free(w);
}
END_TEST

static bool count(void *ctx, const struct event *event)
{
    (void)event;
    (*(unsigned *)ctx)++;
    return true;
}

START_TEST(a_ring_that_begins_late_knows_nothing_of_what_was_before)
{
    struct event event = {.kind = EVENT_DELETE, .index = 9, .version = 1, .key = slice_str("a")};
    struct events *e = events_new(1);
    unsigned n = 0;
    ck_assert(!events_each(e, 1, 0, count, &n)); /* not begun */
    ck_assert_int_eq(events_begin(e, 5), DKV_OK);
    ck_assert_uint_eq(events_gone(e), 5);
    for (unsigned filled = 0; filled < 2; filled++) {
        ck_assert(!events_each(e, 0, 0, count, &n));
        ck_assert(!events_each(e, 5, 0, count, &n));
        ck_assert(!events_each(e, 5, UINT32_MAX, count, &n));
        ck_assert_uint_eq(n, 0);
        ck_assert(events_each(e, 6, 0, count, &n));
        ck_assert_uint_eq(n, filled);
        n = 0;
        ck_assert(filled == 1 || events_add(e, &event) == DKV_OK);
    }
    ck_assert(events_each(e, 9, 1, count, &n));
    ck_assert_uint_eq(n, 0);
    ck_assert_uint_eq(events_gone(e), 5);
    events_free(e);
}
END_TEST

START_TEST(an_event_of_the_largest_key_and_value_fits)
{
    static const uint8_t bytes[VALUE_BYTES_MAX];
    struct event event = {.kind = EVENT_PUT, .version = 1};
    event.key = slice_of(bytes, KEY_BYTES_MAX);
    event.value = slice_of(bytes, VALUE_BYTES_MAX);
    struct events *e = events_new(1);
    ck_assert_int_eq(events_begin(e, 0), DKV_OK);
    for (event.index = 1; event.index <= 10; event.index++) {
        ck_assert_int_eq(events_add(e, &event), DKV_OK);
    }
    ck_assert_uint_eq(tree_keys(events_tree(e)), 1 + 3);
    ck_assert_uint_eq(events_gone(e), 7);
    events_free(e);
}
END_TEST

START_TEST(an_event_that_is_larger_than_the_whole_ring_stays_until_the_next)
{
    static const uint8_t value[EVENTS_BYTES_MIN + 1];
    struct event event = {.kind = EVENT_PUT, .version = 1, .key = slice_str("a")};
    struct events *e = events_new(4096);
    event.value = slice_of(value, sizeof value);
    ck_assert_int_eq(events_begin(e, 0), DKV_OK);
    for (event.index = 1; event.index <= 2; event.index++) {
        ck_assert_int_eq(events_add(e, &event), DKV_OK);
        ck_assert_uint_eq(events_gone(e), event.index - 1);
    }
    events_free(e);
}
END_TEST

START_TEST(a_place_that_no_event_can_have_is_one_all_the_same)
{
    struct event event = {.kind = EVENT_DELETE, .index = 9, .version = 1, .key = slice_str("a")};
    struct events *e = events_new(1);
    ck_assert_int_eq(events_begin(e, 0), DKV_OK);
    ck_assert_int_eq(events_add(e, &event), DKV_OK);
    const uint32_t ordinals[] = {0, 1, UINT32_MAX};
    for (size_t i = 0; i < sizeof ordinals / sizeof ordinals[0]; i++) {
        unsigned n = 0;
        ck_assert(events_each(e, 0, ordinals[i], count, &n));
        ck_assert_uint_eq(n, 1);
    }
    events_free(e);
}
END_TEST

START_TEST(of_many_shards_each_has_a_small_ring_with_all_of_the_newest_entry)
{
    static const uint8_t value[1000];
    struct event event = {.kind = EVENT_PUT, .version = 1, .key = slice_str("a")};
    struct events *e = events_new(4096);
    unsigned n = 0;
    event.value = slice_of(value, sizeof value);
    ck_assert_int_eq(events_begin(e, 0), DKV_OK);
    for (event.index = 1; event.index <= 2000; event.index++) {
        ck_assert_int_eq(events_add(e, &event), DKV_OK);
    }
    ck_assert_uint_le(tree_bytes(events_tree(e)), EVENTS_BYTES_MIN);
    ck_assert_uint_gt(tree_bytes(events_tree(e)), EVENTS_BYTES_MIN - 8192);
    for (event.ordinal = 0; event.ordinal < TXN_OPS_MAX; event.ordinal++) { /* more than the ring may have */
        ck_assert_int_eq(events_add(e, &event), DKV_OK);
    }
    ck_assert(events_each(e, event.index, 0, count, &n));
    ck_assert_uint_eq(n, TXN_OPS_MAX);
    event.index++;
    ck_assert_int_eq(events_add(e, &event), DKV_OK);
    ck_assert_uint_le(tree_bytes(events_tree(e)), EVENTS_BYTES_MIN);
    events_free(e);
}
END_TEST

START_TEST(every_failed_allocation_is_told)
{
    static const uint8_t bytes[VALUE_BYTES_MAX];
    struct event event = {.kind = EVENT_PUT, .version = 1, .key = slice_str("a")};
    event.value = slice_of(bytes, VALUE_BYTES_MAX);
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        ck_assert_int_lt(n, 100);
        struct events *e = events_new(1);
        mem_fail_after(n < 5 ? n : -1);
        err = events_begin(e, 0);
        mem_fail_after(-1);
        for (event.index = 1; event.index < 4 && err == DKV_OK; event.index++) {
            ck_assert_int_eq(events_add(e, &event), DKV_OK);
        }
        struct tree_view *view = tree_view_open(events_tree(e)); /* dropping needs memory, too */
        mem_fail_after(n < 5 ? -1 : n - 5);
        err = err == DKV_OK ? events_add(e, &event) : err;
        mem_fail_after(-1);
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
        err = n < 5 ? DKV_NO_MEMORY : err;
        while (!tree_view_close(events_tree(e), view)) {
        }
        tree_check(events_tree(e));
        events_free(e);
    }
    struct events *e = NULL;
    for (int n = 0; e == NULL; n++) {
        mem_fail_after(n);
        e = events_new(1);
        mem_fail_after(-1);
    }
    events_free(e);
}
END_TEST

/* Places are (index, 0); the ring begins behind 2, its first page has events at 3 and 5, the next one at 6,
 * in a snapshot of index 9. */
#define PLACE(index)  "\0\0\0\0\0\0\0" index "\0\0\0\0"
#define BEFORE(index) index "\0\0\0\0\0\0\0\0\0\0\0"
#define EVENT(index, kind, version, key_len, value_len, rest)                                                \
    BEFORE(index) kind version "\0\0\0\0\0\0\0" key_len "\0" value_len "\0\0\0" rest
#define PUT_3    EVENT("\3", "\1", "\1", "\1", "\1", "kv")
#define DELETE_5 EVENT("\5", "\2", "\1", "\1", "\0", "k")

/* clang-format off */
#define BYTES         SLICE_LITERAL
#define PAGE_6(bytes) {BYTES(PLACE("\6")), BYTES(bytes), .id = 6, .version = 1}
/* clang-format on */

START_TEST(a_record_that_cannot_be_is_refused)
{
    static const struct table_record sound[] = {
        {BYTES(PLACE("\0")), BYTES("\2\0\0\0\0\0\0\0"), .version = 1},
        {BYTES(PLACE("\3")), BYTES(BEFORE("\0") PUT_3 DELETE_5), .id = 3, .version = 1},
        PAGE_6(BEFORE("\5") EVENT("\6", "\2", "\1", "\1", "\0", "k")),
    };
    static const struct table_record cases[] = {
        {BYTES(PLACE("\0")), BYTES("\2\0\0\0\0\0\0"), .version = 1},
        {BYTES(PLACE("\0")), BYTES("\2\0\0\0\0\0\0\0\0"), .version = 1},
        {BYTES(PLACE("\0")), BYTES("\3\0\0\0\0\0\0\0"), .version = 1}, /* behind its first event */
        {BYTES(PLACE("\0")), BYTES("\12\0\0\0\0\0\0\0"), .version = 1},
        {BYTES(PLACE("\0")), BYTES("\2\0\0\0\0\0\0\0"), .version = 1, .id = 1},
        {BYTES(PLACE("\0")), BYTES("\2\0\0\0\0\0\0\0"), .version = 2},
        {BYTES("a"), BYTES(""), .version = 1},
        {BYTES(""), BYTES(""), .version = 1},
        {BYTES(PLACE("\3")), BYTES(BEFORE("\3") PUT_3 DELETE_5), .id = 3, .version = 1},
        {BYTES(PLACE("\3")), BYTES(BEFORE("\0") DELETE_5 PUT_3), .id = 3, .version = 1},
        {BYTES(PLACE("\3")), BYTES(BEFORE("\0") PUT_3 PUT_3), .id = 3, .version = 1},
        {BYTES(PLACE("\3")), BYTES(BEFORE("\0") DELETE_5), .id = 3, .version = 1},
        {BYTES(PLACE("\3")), BYTES(BEFORE("\0") PUT_3), .id = 3, .version = 1}, /* a gap behind it */
        {BYTES(PLACE("\3")), BYTES(BEFORE("\0") PUT_3 DELETE_5), .id = 4, .version = 1},
        {BYTES(PLACE("\3")), BYTES(BEFORE("\0") PUT_3 DELETE_5), .id = 3, .version = 1, .expires = 1},
        PAGE_6(""),
        PAGE_6(BEFORE("\5")),
        PAGE_6(BEFORE("\5") "\6"),
        PAGE_6(BEFORE("\5") EVENT("\6", "\2", "\1", "\1", "\1", "kv")), /* a delete with a value */
        PAGE_6(BEFORE("\5") EVENT("\6", "\1", "\1", "\1", "\2", "kv")),
        PAGE_6(BEFORE("\5") EVENT("\6", "\2", "\1", "\2", "\0", "k")),
        PAGE_6(BEFORE("\5") EVENT("\6", "\2", "\1", "\0", "\0", "")),
        PAGE_6(BEFORE("\5") EVENT("\6", "\0", "\1", "\1", "\0", "k")),
        PAGE_6(BEFORE("\5") EVENT("\6", "\4", "\1", "\1", "\0", "k")),
        PAGE_6(BEFORE("\5") EVENT("\6", "\2", "\0", "\1", "\0", "k")),
        PAGE_6(BEFORE("\5") EVENT("\7", "\2", "\1", "\1", "\0", "k")),
        PAGE_6(BEFORE("\5") EVENT("\6", "\2", "\1", "\1", "\0", "k")
                   EVENT("\12", "\2", "\1", "\1", "\0", "k")),
    };
#undef PAGE_6
#undef BYTES
    for (size_t i = 0; i <= sizeof cases / sizeof cases[0]; i++) {
        struct events *e = events_new(1);
        for (size_t k = 0; k < 3; k++) {
            table_put(events_tree(e), &sound[k]);
        }
        if (i > 0) {
            table_put(events_tree(e), &cases[i - 1]);
        }
        ck_assert_msg(events_loaded(e, 9) == (i == 0 ? DKV_OK : DKV_MALFORMED), "case %zu", i);
        events_free(e);
    }
    struct events *e = events_new(1); /* events of a ring that never began */
    table_put(events_tree(e), &sound[1]);
    ck_assert_int_eq(events_loaded(e, 9), DKV_MALFORMED);
    events_free(e);
}
END_TEST

Suite *events_suite(void)
{
    Suite *s = suite_create("events");
    TCase *t = tcase_create("events");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, a_watcher_sees_all_from_its_place_on_or_is_told_that_some_went);
    tcase_add_test(t, a_ring_that_begins_late_knows_nothing_of_what_was_before);
    tcase_add_test(t, an_event_of_the_largest_key_and_value_fits);
    tcase_add_test(t, an_event_that_is_larger_than_the_whole_ring_stays_until_the_next);
    tcase_add_test(t, a_place_that_no_event_can_have_is_one_all_the_same);
    tcase_add_test(t, of_many_shards_each_has_a_small_ring_with_all_of_the_newest_entry);
    tcase_add_test(t, every_failed_allocation_is_told);
    tcase_add_test(t, a_record_that_cannot_be_is_refused);
    suite_add_tcase(s, t);
    return s;
}
