/* test_dkv.c - libdkv against a node that answers everything (answerer.h): what calls come to, without
 * memory, with rubbish for answers, and on a loop. */
#include "answerer.h"
#include "suites.h"

#include "base/mem.h"
#include "dkv.h"
#include "lib/asserts.h"

#include <stdlib.h>
#include <uv.h>

static bool is(struct dkv_bytes bytes, const char *text)
{
    return bytes.len == strlen(text) && (bytes.len == 0 || memcmp(bytes.data, text, bytes.len) == 0);
}

/* ---- every operation ---------------------------------------------------------------------------------- */

static struct dkv_call *begin_get(struct dkv *db)
{
    return dkv_get(db, dkv_str("key"), NULL);
}

static struct dkv_call *begin_exists(struct dkv *db)
{
    return dkv_exists(db, dkv_str("key"), NULL);
}

static struct dkv_call *begin_put(struct dkv *db)
{
    const struct dkv_write how = {.ttl_ms = 1000, .if_absent = true, .want_previous = true};
    return dkv_put(db, dkv_str("key"), dkv_str("value"), &how);
}

static struct dkv_call *begin_cas(struct dkv *db)
{
    return dkv_cas(db, dkv_str("key"), 7, dkv_str("value"), NULL);
}

static struct dkv_call *begin_delete(struct dkv *db)
{
    return dkv_delete(db, dkv_str("key"), NULL);
}

static struct dkv_call *begin_incr(struct dkv *db)
{
    const struct dkv_write how = {.fence = dkv_str("lock"), .fence_token = 7};
    return dkv_incr(db, dkv_str("key"), -42, &how);
}

static struct dkv_call *begin_touch(struct dkv *db)
{
    return dkv_touch(db, dkv_str("key"), 0, NULL);
}

static struct dkv_call *begin_mget(struct dkv *db)
{
    const struct dkv_bytes keys[] = {dkv_str("a"), dkv_str("b")};
    return dkv_mget(db, keys, 2, NULL);
}

static struct dkv_call *begin_mput(struct dkv *db)
{
    const struct dkv_op puts[] = {{.verb = DKV_PUT, .key = dkv_str("a"), .value = dkv_str("1")},
                                  {.verb = DKV_PUT, .key = dkv_str("b"), .ttl_ms = 5}};
    return dkv_mput(db, puts, 2, NULL);
}

static struct dkv_call *begin_txn(struct dkv *db)
{
    const struct dkv_compare compares[] = {
        {.what = DKV_IF_ABSENT, .key = dkv_str("a")},
        {.what = DKV_IF_ID, .key = dkv_str("a"), .number = 7},
        {.what = DKV_IF_VALUE, .key = dkv_str("b"), .value = dkv_str("v")}};
    const struct dkv_op ops[] = {{.verb = DKV_INCR, .key = dkv_str("a"), .delta = 1},
                                 {.verb = DKV_GET, .key = dkv_str("b")},
                                 {.verb = DKV_DELETE, .key = dkv_str("c")}};
    const struct dkv_transaction txn = {.compares = compares,
                                        .compare_count = 3,
                                        .then_ops = ops,
                                        .then_count = 3,
                                        .else_ops = ops,
                                        .else_count = 1};
    return dkv_txn(db, &txn, NULL);
}

static struct dkv_call *begin_scan(struct dkv *db)
{
    const struct dkv_range range = {.to = dkv_str("z"), .limit = 2};
    return dkv_scan(db, &range, NULL);
}

static struct dkv_call *begin_watch(struct dkv *db)
{
    return dkv_watch(db, dkv_str("k"), NULL);
}

static struct dkv_call *begin_lock(struct dkv *db)
{
    return dkv_lock(db, dkv_str("lock"), 1000, 0, NULL);
}

static struct dkv_call *begin_unlock(struct dkv *db)
{
    return dkv_unlock(db, dkv_str("lock"), 7, NULL);
}

static const struct operation {
    const char *name;
    struct dkv_call *(*begin)(struct dkv *db);
    bool writes;
    const char *value;
    int64_t number;
    size_t items;
    bool has_body; /* that can be rubbish */
} operations[] = {
    {"get", begin_get, false, "key", 0, 0, false},   {"exists", begin_exists, false, "", 0, 0, false},
    {"put", begin_put, true, "", 0, 0, false},       {"cas", begin_cas, true, "", 0, 0, false},
    {"delete", begin_delete, true, "", 0, 0, false}, {"incr", begin_incr, true, "", -42, 0, true},
    {"touch", begin_touch, true, "", 0, 0, false},   {"mget", begin_mget, false, "", 0, 2, true},
    {"mput", begin_mput, true, "", 0, 2, true},      {"txn", begin_txn, true, "", 0, 3, true},
    {"scan", begin_scan, false, "", 0, 2, true},     {"watch", begin_watch, false, "", 0, 0, true},
    {"lock", begin_lock, true, "", 0, 0, false},     {"unlock", begin_unlock, true, "", 0, 0, false},
};
#define OPERATIONS (sizeof operations / sizeof operations[0])

START_TEST(each_operation_brings_what_the_node_answered)
{
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    struct dkv *db = dkv_at(&a, NULL);
    for (size_t i = 0; i < OPERATIONS; i++) {
        const struct operation *o = &operations[i];
        const struct dkv_reply *r = dkv_wait(o->begin(db));
        ck_assert_msg(r->error == DKV_OK, "%s: %s", o->name, r->message);
        ck_assert_msg(is(r->value, o->value), "%s", o->name);
        ck_assert_int_eq(r->number, o->number);
        ck_assert_uint_eq(r->item_count, o->items);
        ck_assert_uint_eq(r->id, 7);
        ck_assert_uint_eq(r->version, o->begin == begin_lock ? 0 : 3);
        ck_assert_uint_eq(r->waits_with, o->begin == begin_lock ? 3 : 0);
        ck_assert_uint_eq(r->shard, 1);
        ck_assert_uint_eq(r->attempts, 1);
        ck_assert_str_eq(r->node, "n1");
        ck_assert_str_eq(r->message, "ok");
        ck_assert_int_eq(((const char *)r->value.data)[r->value.len], '\0');
        dkv_free(r);
    }
    dkv_close(db);
    answerer_stop(&a);
}
END_TEST

START_TEST(what_is_got_of_several_keys_stands_in_their_order)
{
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    struct dkv *db = dkv_at(&a, NULL);
    const struct dkv_reply *r = dkv_wait(begin_mget(db));
    ck_assert(is(r->items[0].key, "a") && is(r->items[0].value, "a"));
    ck_assert(is(r->items[1].key, "b") && is(r->items[1].value, "b"));
    dkv_free(r);
    r = dkv_wait(begin_txn(db));
    ck_assert(r->then_taken);
    ck_assert_int_eq(r->items[0].number, 42);
    ck_assert(is(r->items[1].value, "b"));
    ck_assert(is(r->items[2].key, "c"));
    dkv_free(r);
    dkv_close(db);
    answerer_stop(&a);
}
END_TEST

START_TEST(pages_follow_each_other_to_the_end)
{
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    struct dkv *db = dkv_at(&a, NULL);
    char seen[8] = "";
    const struct dkv_reply *r = dkv_wait(begin_scan(db));
    ck_assert(is(r->cursor, "c"));
    for (; r->error == DKV_OK; r = dkv_wait(dkv_next(r))) {
        for (size_t i = 0; i < r->item_count; i++) {
            strncat(seen, r->items[i].key.data, 1);
        }
        ck_assert((r->cursor.len == 0) == (strlen(seen) == 4));
    }
    ck_assert_int_eq(r->error, DKV_NOT_FOUND);
    ck_assert_str_eq(seen, "abcd");
    r = dkv_wait(dkv_next(r)); /* and stays there */
    ck_assert_int_eq(r->error, DKV_NOT_FOUND);
    dkv_free(r);
    r = dkv_wait(dkv_next(dkv_wait(begin_get(db))));
    ck_assert_int_eq(r->error, DKV_BAD_REQUEST);
    dkv_free(r);
    dkv_close(db);
    answerer_stop(&a);
}
END_TEST

START_TEST(a_watch_goes_on_from_its_cursor_also_in_another_client)
{
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    struct dkv *db = dkv_at(&a, NULL);
    char cursor[64];
    const struct dkv_reply *r = dkv_wait(begin_watch(db));
    for (unsigned i = 2; i < 5; i++) {
        r = dkv_wait(dkv_next(r));
        ck_assert_uint_eq(r->item_count, 1);
        ck_assert_int_eq(r->items[0].event, DKV_EVENT_PUT);
        ck_assert_uint_eq(r->items[0].id, i);
    }
    struct dkv_events which = {.since = {cursor, r->cursor.len}};
    ck_assert_uint_le(r->cursor.len, sizeof cursor);
    memcpy(cursor, r->cursor.data, r->cursor.len);
    dkv_free(r);
    dkv_close(db);
    db = dkv_at(&a, NULL);
    r = dkv_wait(dkv_watch(db, dkv_str("k"), &which));
    ck_assert_uint_eq(r->items[0].id, 5);
    dkv_free(r);
    dkv_close(db);
    answerer_stop(&a);
}
END_TEST

START_TEST(a_session_goes_from_one_client_to_another)
{
    const struct dkv_options options = {.session = true};
    struct answerer a;
    char text[DKV_SESSION_BYTES];
    char later[DKV_SESSION_BYTES];
    answerer_start(&a, ANSWERER_HONEST);
    struct dkv *one = dkv_at(&a, &options);
    struct dkv *other = dkv_at(&a, &options);
    struct dkv *none = dkv_at(&a, NULL);
    ck_assert_int_eq(dkv_session(one, text, sizeof text), DKV_OK);
    ck_assert_str_eq(text, "");
    ck_assert_int_eq(dkv_join_session(other, text), DKV_OK);
    dkv_free(dkv_wait(begin_put(one)));
    ck_assert_int_eq(dkv_session(one, text, sizeof text), DKV_OK);
    ck_assert_str_ne(text, "");
    ck_assert_int_eq(dkv_join_session(other, text), DKV_OK);
    ck_assert_int_eq(dkv_session(other, later, sizeof later), DKV_OK);
    ck_assert_str_eq(later, text);
    struct dkv *stray = dkv_at(&a, &options);
    ck_assert_int_eq(dkv_join_session(stray, "AQIBBwcBBQA"), DKV_OK); /* of another cluster: it gives way */
    ck_assert_int_eq(dkv_join_session(stray, text), DKV_BAD_REQUEST); /* not yet, and that is said */
    dkv_free(dkv_wait(begin_put(stray)));
    ck_assert_int_eq(dkv_session(stray, later, sizeof later), DKV_OK);
    ck_assert_str_eq(later, text);
    dkv_close(stray);
    ck_assert_int_eq(dkv_session(one, text, strlen(text)), DKV_TOO_LARGE);
    ck_assert_int_eq(dkv_join_session(other, "no session"), DKV_BAD_REQUEST);
    ck_assert_int_eq(dkv_session(none, later, sizeof later), DKV_BAD_REQUEST);
    ck_assert_int_eq(dkv_join_session(none, text), DKV_BAD_REQUEST);
    dkv_close(one);
    dkv_close(other);
    dkv_close(none);
    answerer_stop(&a);
}
END_TEST

/* ---- what makes no sense ------------------------------------------------------------------------------ */

static struct dkv *nobody(void)
{
    struct dkv *db = NULL;
    const struct dkv_options options = {.timeout_ms = 100};
    ck_assert_int_eq(dkv_open(&db, "127.0.0.1:1", &options), DKV_OK);
    return db;
}

START_TEST(endpoints_and_options_that_make_no_sense_open_no_client)
{
    static const char *const texts[] = {"",     ",",       "127.0.0.1", "127.0.0.1:0", "127.0.0.1:99999",
                                        "a:1,", "a:1,,b:1"};
    const struct dkv_options newer = {.reserved = {0, 0, 1}};
    const struct dkv_options patient = {.timeout_ms = UINT32_MAX};
    struct dkv *db = NULL;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        ck_assert_int_eq(dkv_open(&db, texts[i], NULL), DKV_BAD_REQUEST);
        ck_assert_ptr_null(db);
    }
    ck_assert_int_eq(dkv_open(&db, NULL, NULL), DKV_BAD_REQUEST);
    ck_assert_int_eq(dkv_open(&db, "127.0.0.1:1", &newer), DKV_BAD_REQUEST);
    ck_assert_int_eq(dkv_open(&db, "127.0.0.1:1", &patient), DKV_BAD_REQUEST);
    dkv_close(NULL);
    dkv_free(NULL);
}
END_TEST

static void refused(struct dkv_call *call, dkv_err err)
{
    const struct dkv_reply *r = dkv_wait(call);
    ck_assert_int_eq(r->error, err);
    ck_assert_uint_eq(r->attempts, 0);
    ck_assert_str_ne(r->message, dkv_error_text(err)); /* it says more */
    dkv_free(r);
}

START_TEST(what_an_operation_would_pass_over_is_refused)
{
    struct dkv *db = nobody();
    const struct dkv_bytes k = dkv_str("k");
    const struct dkv_read reads[] = {{.reserved = {1}},
                                     {.consistency = (enum dkv_consistency)3},
                                     {.consistency = DKV_SESSION},
                                     {.max_stale_ms = 1},
                                     {.timeout_ms = UINT32_MAX}};
    for (size_t i = 0; i < sizeof reads / sizeof reads[0]; i++) {
        refused(dkv_get(db, k, &reads[i]), DKV_BAD_REQUEST);
        refused(dkv_scan(db, NULL, &reads[i]), DKV_BAD_REQUEST);
    }
    const struct dkv_write writes[] = {{.reserved = {0, 0, 1}},
                                       {.if_absent = true, .if_id = 1},
                                       {.ttl_ms = 1, .keep_ttl = true},
                                       {.ttl_ms = UINT64_MAX},
                                       {.timeout_ms = UINT32_MAX}};
    for (size_t i = 0; i < sizeof writes / sizeof writes[0]; i++) {
        refused(dkv_put(db, k, k, &writes[i]), DKV_BAD_REQUEST);
    }
    refused(dkv_incr(db, k, 1, &(struct dkv_write){.if_absent = true}), DKV_BAD_REQUEST);
    refused(dkv_delete(db, k, &(struct dkv_write){.ttl_ms = 1}), DKV_BAD_REQUEST);
    refused(dkv_cas(db, k, 1, k, &(struct dkv_write){.if_version = 1}), DKV_BAD_REQUEST);
    refused(dkv_lock(db, k, 1, 0, &(struct dkv_write){.fence = k, .fence_token = 1}), DKV_BAD_REQUEST);
    refused(dkv_lock(db, k, 0, 0, NULL), DKV_BAD_REQUEST);
    refused(dkv_put(db, k, k, &(struct dkv_write){.queue = true}), DKV_BAD_REQUEST);
    const struct dkv_compare compares[] = {{.what = DKV_IF_PRESENT, .key = k, .number = 7},
                                           {.what = DKV_IF_VERSION, .key = k, .value = k}};
    for (size_t i = 0; i < sizeof compares / sizeof compares[0]; i++) {
        const struct dkv_transaction txn = {.compares = &compares[i], .compare_count = 1};
        refused(dkv_txn(db, &txn, NULL), DKV_BAD_REQUEST);
    }
    refused(dkv_touch(db, k, UINT64_MAX, NULL), DKV_BAD_REQUEST);
    refused(dkv_scan(db, &(struct dkv_range){.reserved = {1}}, NULL), DKV_BAD_REQUEST);
    refused(dkv_watch(db, k, &(struct dkv_events){.reserved = {1}}), DKV_BAD_REQUEST);
    refused(dkv_mput(db, &(struct dkv_op){.verb = DKV_GET, .key = k}, 1, NULL), DKV_BAD_REQUEST);
    dkv_close(db);
}
END_TEST

START_TEST(what_is_too_large_is_refused_before_it_is_copied)
{
    static const char big[(1 << 20) + 1];
    static const struct dkv_bytes keys[1001];
    const struct dkv_bytes k = dkv_str("k");
    const struct dkv_bytes huge = {big, SIZE_MAX / 2};
    const struct dkv_bytes large = {big, sizeof big};
    const struct dkv_bytes no_key = {big, 4097};
    struct dkv *db = nobody();
    refused(dkv_mget(db, keys, 1001, NULL), DKV_TOO_LARGE);
    refused(dkv_mget(db, &huge, 1, NULL), DKV_TOO_LARGE);
    refused(dkv_mput(db, &(struct dkv_op){.verb = DKV_PUT, .key = k, .value = huge}, 1, NULL), DKV_TOO_LARGE);
    refused(dkv_mput(db, NULL, 513, NULL), DKV_TOO_LARGE);
    refused(dkv_txn(db, &(struct dkv_transaction){.compare_count = 129}, NULL), DKV_TOO_LARGE);
    refused(dkv_put(db, k, large, NULL), DKV_TOO_LARGE);
    refused(dkv_put(db, k, huge, NULL), DKV_TOO_LARGE);
    refused(dkv_put(db, huge, k, NULL), DKV_TOO_LARGE);
    refused(dkv_get(db, huge, NULL), DKV_TOO_LARGE);
    refused(dkv_put(db, k, k, &(struct dkv_write){.fence = no_key, .fence_token = 1}), DKV_TOO_LARGE);
    refused(dkv_scan(db, &(struct dkv_range){.to = no_key}, NULL), DKV_TOO_LARGE);
    ck_assert_int_eq(dkv_then(dkv_watch(db, no_key, NULL), NULL, NULL),
                     DKV_TOO_LARGE); /* never asked again */
    const struct dkv_op put = {.verb = DKV_PUT, .key = k, .value = {big, 1 << 20}};
    const struct dkv_reply *r = dkv_wait(dkv_mput(db, &put, 1, NULL));
    ck_assert_ptr_nonnull(strstr(r->message, "together"));
    dkv_free(r);
    dkv_close(db);
}
END_TEST

/* An empty one would say "from now on", or "there is no more". */
START_TEST(a_first_reply_that_is_an_error_has_the_cursor_that_was_given)
{
    struct dkv *db = nobody();
    struct dkv_call *calls[] = {
        dkv_watch(db, dkv_str("k"), &(struct dkv_events){.since = dkv_str("place")}),
        dkv_scan(db, &(struct dkv_range){.from = dkv_str("place")}, NULL),
        dkv_scan(db, &(struct dkv_range){.to = dkv_str("place"), .reverse = true}, NULL),
    };
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        const struct dkv_reply *r = dkv_wait(calls[i]);
        ck_assert_int_eq(r->error, DKV_UNAVAILABLE);
        ck_assert(is(r->cursor, "place"));
        dkv_free(r);
    }
    dkv_close(db);
}
END_TEST

/* Nobody ran the client's loop in between. */
START_TEST(a_write_after_the_node_has_gone_is_not_applied)
{
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    struct dkv *db = dkv_at(&a, &(struct dkv_options){.timeout_ms = 200});
    const struct dkv_reply *r = dkv_wait(begin_put(db));
    ck_assert_int_eq(r->error, DKV_OK);
    dkv_free(r);
    answerer_stop(&a);
    r = dkv_wait(begin_put(db));
    ck_assert_msg(r->error == DKV_UNAVAILABLE, "%s", r->message);
    dkv_free(r);
    dkv_close(db);
}
END_TEST

START_TEST(an_answer_that_makes_no_sense_is_no_answer)
{
    struct answerer a;
    answerer_start(&a, ANSWERER_RUBBISH);
    struct dkv *db = dkv_at(&a, NULL);
    for (size_t i = 0; i < OPERATIONS; i++) {
        const struct operation *o = &operations[i];
        const struct dkv_reply *r = dkv_wait(o->begin(db));
        dkv_err err = !o->has_body ? DKV_OK : o->writes ? DKV_UNKNOWN : DKV_MALFORMED;
        ck_assert_msg(r->error == err, "%s: %s", o->name, r->message);
        ck_assert_uint_eq(r->item_count, 0);
        dkv_free(r);
    }
    dkv_close(db);
    answerer_stop(&a);
}
END_TEST

/* ---- without memory ----------------------------------------------------------------------------------- */

/* The n-th allocation fails, and all behind it. */
static dkv_err starve(struct dkv *db, const struct operation *o, int n)
{
    mem_fail_after(n);
    const struct dkv_reply *r = dkv_wait(o->begin(db));
    mem_fail_after(-1);
    dkv_err err = r->error;
    ck_assert_ptr_nonnull(r->message);
    dkv_free(r);
    return err;
}

START_TEST(without_memory_every_call_says_so)
{
    const struct dkv_options options = {.timeout_ms = 60, .session = _i % 2 == 1};
    const struct operation *o = &operations[_i / 2];
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        ck_assert_int_lt(n, 100);
        struct dkv *db = dkv_at(&a, &options);
        dkv_free(dkv_wait(begin_get(db)));
        err = starve(db, o, n);
        /* the client cannot connect or send; of a write it may have lost the answer */
        bool sound = err == DKV_OK || err == DKV_NO_MEMORY || err == DKV_UNAVAILABLE ||
                     (o->writes && err == DKV_UNKNOWN);
        ck_assert_msg(sound, "%s with %d allocations: %s", o->name, n, dkv_error_text(err));
        dkv_close(db);
    }
    answerer_stop(&a);
}
END_TEST

/* One allocation after the other is the first to fail. */
START_TEST(without_memory_a_watch_misses_no_event)
{
    struct answerer a;
    answerer_start(&a, ANSWERER_HONEST);
    struct dkv *db = dkv_at(&a, &(struct dkv_options){.timeout_ms = 60});
    const struct dkv_reply *r = dkv_wait(begin_watch(db));
    uint64_t next = 2;
    for (int n = 0; next < 5; n = r->error == DKV_OK ? 0 : n + 1) {
        ck_assert_int_lt(n, 100);
        mem_fail_after(n);
        r = dkv_wait(dkv_next(r));
        mem_fail_after(-1);
        if (r->item_count > 0) {
            ck_assert_uint_eq(r->items[0].id, next++);
        }
        ck_assert(next == 2 || r->cursor.len > 0);
    }
    dkv_free(r);
    dkv_close(db);
    answerer_stop(&a);
}
END_TEST

START_TEST(without_memory_no_client_is_opened)
{
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        struct dkv *db = NULL;
        ck_assert_int_lt(n, 100);
        mem_fail_after(n);
        err = dkv_open(&db, "127.0.0.1:1", NULL);
        mem_fail_after(-1);
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
        ck_assert((db != NULL) == (err == DKV_OK));
        dkv_close(db);
    }
}
END_TEST

/* ---- on a loop ---------------------------------------------------------------------------------------- */

struct seen {
    unsigned fired;
    unsigned items;
    dkv_err last;
};

static void seen_on_reply(const struct dkv_reply *reply, void *ctx)
{
    struct seen *s = ctx;
    s->fired++;
    s->last = reply->error;
    dkv_free(reply);
}

static void seen_on_page(const struct dkv_reply *reply, void *ctx)
{
    struct seen *s = ctx;
    s->fired++;
    s->items += (unsigned)reply->item_count;
    s->last = dkv_then(dkv_next(reply), seen_on_page, s);
}

static void turn_until(uv_loop_t *loop, const unsigned *fired, unsigned n)
{
    while (*fired < n) {
        uv_run(loop, UV_RUN_ONCE);
    }
}

START_TEST(a_loop_brings_every_reply_once)
{
    uv_loop_t loop;
    struct answerer a;
    struct seen s = {0};
    answerer_start(&a, ANSWERER_HONEST);
    ck_assert_int_eq(uv_loop_init(&loop), 0);
    struct dkv *db = dkv_at(&a, &(struct dkv_options){.loop = &loop});
    for (size_t i = 0; i < OPERATIONS; i++) {
        ck_assert_int_eq(dkv_then(operations[i].begin(db), seen_on_reply, &s), DKV_OK);
        ck_assert_uint_eq(s.fired, 0);
    }
    turn_until(&loop, &s.fired, OPERATIONS);
    ck_assert_int_eq(s.last, DKV_OK);
    struct seen pages = {0};
    ck_assert_int_eq(dkv_then(begin_scan(db), seen_on_page, &pages), DKV_OK);
    turn_until(&loop, &pages.fired, 2);
    ck_assert_int_eq(pages.last, DKV_NOT_FOUND);
    ck_assert_uint_eq(pages.items, 4);

    const struct dkv_read wrong = {.reserved = {1}};
    ck_assert_int_eq(dkv_then(dkv_get(db, dkv_str("k"), &wrong), seen_on_reply, &s), DKV_BAD_REQUEST);
    ck_assert_int_eq(dkv_then(NULL, seen_on_reply, &s), DKV_NO_MEMORY);
    ck_assert_int_eq(dkv_then(begin_get(db), NULL, NULL), DKV_OK);
    refused(begin_get(db), DKV_BAD_REQUEST); /* nobody can wait here */
    refused(begin_put(db), DKV_UNKNOWN);
    ck_assert_int_eq(dkv_then(begin_get(db), seen_on_reply, &s), DKV_OK);
    dkv_close(db);
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
    ck_assert_uint_eq(s.fired, OPERATIONS + 1);
    ck_assert_int_eq(s.last, DKV_CANCELED);
    answerer_stop(&a);
}
END_TEST

START_TEST(a_client_without_a_loop_brings_no_replies)
{
    struct seen s = {0};
    struct dkv *db = nobody();
    ck_assert_int_eq(dkv_then(begin_get(db), seen_on_reply, &s), DKV_BAD_REQUEST);
    ck_assert_int_eq(dkv_then(begin_put(db), seen_on_reply, &s), DKV_UNKNOWN); /* it goes on */
    dkv_free(dkv_wait(begin_get(db)));
    ck_assert_uint_eq(s.fired, 0);
    dkv_close(db);
}
END_TEST

Suite *dkv_suite(void)
{
    Suite *s = suite_create("dkv");
    TCase *t = tcase_create("answers");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, each_operation_brings_what_the_node_answered);
    tcase_add_test(t, what_is_got_of_several_keys_stands_in_their_order);
    tcase_add_test(t, pages_follow_each_other_to_the_end);
    tcase_add_test(t, a_watch_goes_on_from_its_cursor_also_in_another_client);
    tcase_add_test(t, a_session_goes_from_one_client_to_another);
    tcase_add_test(t, endpoints_and_options_that_make_no_sense_open_no_client);
    tcase_add_test(t, what_an_operation_would_pass_over_is_refused);
    tcase_add_test(t, what_is_too_large_is_refused_before_it_is_copied);
    tcase_add_test(t, a_first_reply_that_is_an_error_has_the_cursor_that_was_given);
    tcase_add_test(t, an_answer_that_makes_no_sense_is_no_answer);
    tcase_add_test(t, a_write_after_the_node_has_gone_is_not_applied);
    tcase_add_test(t, a_loop_brings_every_reply_once);
    tcase_add_test(t, a_client_without_a_loop_brings_no_replies);
    suite_add_tcase(s, t);
    t = tcase_create("memory");
    tcase_set_timeout(t, 60);
    tcase_add_loop_test(t, without_memory_every_call_says_so, 0, 2 * OPERATIONS);
    tcase_add_test(t, without_memory_a_watch_misses_no_event);
    tcase_add_test(t, without_memory_no_client_is_opened);
    suite_add_tcase(s, t);
    return s;
}
