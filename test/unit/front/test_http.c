/* test_http.c - the HTTP door of a simulated cluster: what is asked, what is answered. */
#include "unit/front/ask.h"
#include "unit/front/suites.h"
#include "unit/front/web.h"
#include "shard/node_internal.h"

#include <stdio.h>
#include <stdlib.h>

#define HOST "Host: localhost:8000\n"
#define JSON HOST "Content-Type: application/json; charset=utf-8\n\n"

static struct world *w;
static struct http *doors[4]; /* by node */

static void setup(void)
{
    w = running(3, 2);
    for (uint32_t node = 1; node <= 3; node++) {
        doors[node] = web_open(w, node);
    }
}

static void teardown(void)
{
    for (uint32_t node = 1; node <= 3; node++) {
        http_free(doors[node]);
    }
    world_free(w);
}

/* Answered by that node with exactly this, where '*' stands for anything. */
static void check(uint32_t node, const char *request, const char *expected)
{
    struct web_asked a;
    const char *said = web_ask(w, doors[node], request, &a);
    ck_assert_msg(web_is_like(said, expected), "%s\nis answered with %s\ninstead of %s", request, said,
                  expected);
    web_fini(&a);
}

/* ---- keys --------------------------------------------------------------------------------------------- */

START_TEST(the_lines_that_people_know_work_at_every_node)
{
    check(1, "GET /health\n" HOST "\n", "200 {\"status\":\"ok\",\"node\":\"n1\",\"disk\":\"well\"}");
    check(1, "PUT /kv/mykey\n" JSON "{\"key\":\"mykey\",\"value\":\"hello world\"}",
          "200 {\"status\":\"ok\",\"id\":*}");
    check(2, "GET /kv/mykey\n" HOST "\n", "200 {\"key\":\"mykey\",\"value\":\"hello world\"}");
    check(3, "PUT /key/key6\n" JSON "{\"value\":\"myvalue\"}", "200 {\"status\":\"ok\",\"id\":*}");
    check(1, "GET /key/key6\n" HOST "\n", "200 {\"key\":\"key6\",\"value\":\"myvalue\"}");
    check(2, "DELETE /key/key6\n" HOST "\n", "200 {\"status\":\"ok\",\"id\":*}");
    check(3, "GET /key/key6\n" HOST "\n", "404 {\"detail\":\"Key not found\"}");
    check(3, "DELETE /kv/key6\n" HOST "\n", "404 {\"detail\":\"Key not found\"}");
}
END_TEST

/* What is put, and what GET /kv/k says then. */
static const struct {
    const char *put;
    const char *answer;
    const char *got;
} bodies[] = {
    {JSON "{\"value\":5}", "200 *", "200 {\"key\":\"k\",\"value\":5}"},
    {JSON "{\"value\":\"5\"}", "200 *", "200 {\"key\":\"k\",\"value\":\"5\"}"},
    {JSON "{\"value\":{\"b\": 1.10, \"a\":null}}", "200 *",
     "200 {\"key\":\"k\",\"value\":{\"b\":1.10,\"a\":null}}"},
    {JSON "{\"value\":\"\"}", "200 *", "200 {\"key\":\"k\",\"value\":\"\"}"},
    {JSON "{\"value\":{\"base64\":\"/w==\"}}", "200 *",
     "200 {\"key\":\"k\",\"value\":{\"base64\":\"/w==\"}}"},
    {HOST "\nplain text", "200 *", "200 {\"key\":\"k\",\"value\":\"plain text\"}"},
    {HOST "Content-Type: text/plain\n\n{\"value\":5}", "200 *",
     "200 {\"key\":\"k\",\"value\":\"{\\\"value\\\":5}\"}"},
    {JSON "{\"value\":", "400 {\"detail\":\"the body is no JSON: *, at byte 9\"}", "404 *"},
    {JSON "[]",
     "422 {\"detail\":[{\"loc\":[\"body\"],\"msg\":\"Input should be an object\",\"type\":\"dict_type\"}]}",
     "404 *"},
    {JSON "{}",
     "422 {\"detail\":[{\"loc\":[\"body\",\"value\"],\"msg\":\"Field required\",\"type\":\"missing\"}]}",
     "404 *"},
    {JSON "{\"value\":1,\"key\":\"l\"}", "422 {\"detail\":[{\"loc\":[\"body\",\"key\"],*", "404 *"},
    {JSON "{\"value\":1,\"value\":2}", "400 {\"detail\":\"the body has a member twice\"}", "404 *"},
    {JSON "{\"value\":1,\"ttl\":\"5s\"}",
     "422 {\"detail\":[{\"loc\":[\"body\",\"ttl\"],*\"extra_forbidden\"}]}", "404 *"},
    {JSON "{\"value\":{\"base64\":\"?\"}}", "422 {\"detail\":[{\"loc\":[\"body\",\"value\"],*", "404 *"},
};

START_TEST(a_value_comes_back_as_it_was_put_or_was_refused)
{
    char request[256];
    snprintf(request, sizeof request, "PUT /kv/k\n%s", bodies[_i].put);
    check(1, request, bodies[_i].answer);
    check(2, "GET /kv/k\n" HOST "\n", bodies[_i].got);
}
END_TEST

START_TEST(v1_takes_bytes_and_tells_all_there_is_to_say)
{
    check(1, "PUT /v1/kv/a%2Fb/c%20d?ttl=1h\n" JSON "{\"value\":5}",
          "200 {\"status\":\"ok\",\"id\":*,\"version\":1}");
    check(2, "GET /v1/kv/a/b/c%20d\n" HOST "\n",
          "200 {\"key\":\"a/b/c d\",\"value\":\"{\\\"value\\\":5}\",\"id\":*,\"version\":1,\"ttl_ms\":3*}");
    check(2, "GET /v1/kv/a/b/c%20d?raw\n" HOST "\n", "200 {\"value\":5}");
    check(2, "DELETE /v1/kv/a/b/c%20d\n" HOST "\n", "200 {\"status\":\"ok\",\"id\":*}");
}
END_TEST

START_TEST(a_plus_is_a_blank_in_the_query_alone_and_a_long_target_stays_whole)
{
    char request[1024];
    check(1, "PUT /kv/a+b\n" HOST "\n1", "200 *");
    check(1, "PUT /kv/a%20b\n" HOST "\n2", "200 *");
    check(2, "GET /v1/scan?prefix=a%2B&keys_only\n" HOST "\n", "200 {\"items\":[{\"key\":\"a+b\"}]}");
    snprintf(request, sizeof request, "GET /v1/scan?prefix=a+&keys_only&to=z%0900d\n" HOST "\n", 0);
    check(2, request, "200 {\"items\":[{\"key\":\"a b\"}]}");
}
END_TEST

START_TEST(json_that_is_no_string_is_its_text_to_who_reads_bytes)
{
    check(1, "PUT /kv/n\n" JSON "{\"value\":5}", "200 *");
    check(2, "GET /v1/kv/n?raw\n" HOST "\n", "200 5");
    check(2, "GET /v1/kv/n?raw=false\n" HOST "\n", "200 {\"key\":\"n\",*}");
    check(2, "GET /v1/kv/n?raw=maybe\n" HOST "\n", "422 *");
    check(1, "PUT /kv/m\n" HOST "\n5", "200 *");
    check(2,
          "POST /v1/txn\n" JSON
          "{\"compare\":[{\"key\":\"m\",\"value\":5}],\"then\":[{\"op\":\"get\",\"key\":\"m\"}]}",
          "200 {\"taken\":\"then\",*");
}
END_TEST

START_TEST(an_answer_says_where_it_comes_from)
{
    struct web_asked a;
    char number[16];
    web_ask(w, doors[1], "PUT /kv/k\n" HOST "\nv", &a);
    ck_assert_str_eq(web_field(&a, "X-DKV-Consistency"), "linearizable");
    ck_assert_str_ne(web_field(&a, "X-DKV-Session"), "");
    web_fini(&a);
    web_ask(w, doors[2], "GET /kv/k\n" HOST "\n", &a);
    ck_assert_str_ne(web_field(&a, "X-DKV-Stale-Ms"), "");
    web_fini(&a);
    web_ask(w, doors[2], "GET /kv/k?max_stale=1h\n" HOST "\n", &a);
    ck_assert_str_eq(web_field(&a, "X-DKV-Consistency"), "stale");
    web_fini(&a);
    web_ask(w, doors[2], "GET /kv/k?consistency=stale\n" HOST "\n", &a);
    ck_assert_str_eq(web_field(&a, "X-DKV-Consistency"), "stale");
    ck_assert_str_eq(web_field(&a, "X-DKV-Node"), "n2");
    ck_assert_str_eq(web_field(&a, "X-DKV-Epoch"), "1");
    ck_assert_str_ne(web_field(&a, "X-DKV-Index"), "");
    snprintf(number, sizeof number, "n%u",
             (unsigned)world_leader(w, (uint32_t)strtoul(web_field(&a, "X-DKV-Shard"), NULL, 10)));
    ck_assert_str_eq(web_field(&a, "X-DKV-Leader"), number);
    ck_assert_str_eq(web_field(&a, "X-Content-Type-Options"), "nosniff");
    ck_assert_str_eq(web_field(&a, "Cache-Control"), "no-store");
    web_fini(&a);
}
END_TEST

START_TEST(an_answer_without_room_is_refused_but_never_that_of_a_change)
{
    web_room_bytes = 3;
    check(1, "PUT /kv/k\n" HOST "\nlong", "200 *");
    check(1, "GET /kv/k\n" HOST "\n", "503 {\"detail\":\"too many long answers are on their way\"}");
    check(1, "POST /v1/txn\n" HOST "\n{\"then\":[{\"op\":\"get\",\"key\":\"k\"}]}",
          "200 *\"value\":\"long\"*");
    web_room_bytes = SIZE_MAX;
    check(1, "GET /kv/k\n" HOST "\n", "200 {\"key\":\"k\",\"value\":\"long\"}");
}
END_TEST

START_TEST(a_transaction_whose_long_answer_may_find_no_room_is_unknown_and_can_be_asked_again)
{
    static const char txn[] =
        "POST /v1/txn\n" HOST "Idempotency-Key: once\n\n"
        "{\"then\":[{\"op\":\"incr\",\"key\":\"{k}n\"},{\"op\":\"get\",\"key\":\"{k}\"}]}";
    static const uint8_t value[SHORT_BYTES];
    struct asked a;
    struct request p = put("{k}", "");
    p.value = slice_of(value, sizeof value);
    ask(w, 1, &p, &a);
    web_room_bytes = (size_t)WEB_JSON_GROWTH * SHORT_BYTES;
    check(1, txn, "504 *\"outcome\":\"unknown\"*it is done*");
    web_room_bytes = SIZE_MAX;
    check(2, txn, "200 *\"value\":1,*");
}
END_TEST

/* ---- heads and pages ---------------------------------------------------------------------------------- */

static const struct {
    const char *request;
    const char *answer;
    bool last; /* the connection ends behind it */
    const char *then;
} heads[] = {
    {"PUT /kv/k\n" HOST "\nv", "200 *", false, "200 *"},
    {"PUT /kv/k\n" HOST "Transfer-Encoding: chunked\n\nv", "200 *", true, "200 *"},
    {"PUT /kv/k\n" HOST "Origin: http://evil.example\n\nv", "403 {\"detail\":\"*\"}", true, "404 *"},
    {"PUT /kv/k\nHost: evil.example\n\nv", "421 *", true, "404 *"},
    {"PUT /kv/k\n" HOST "Content-Length: 1048577\n\nv", "413 *1 MiB*", true, "404 *"},
};

START_TEST(nothing_is_read_behind_chunks_or_done_behind_a_head_that_is_refused)
{
    struct web_asked a;
    ck_assert_msg(web_is_like(web_ask(w, doors[1], heads[_i].request, &a), heads[_i].answer), "%s", a.text);
    ck_assert(a.last == heads[_i].last);
    web_fini(&a);
    check(1, "GET /kv/k\n" HOST "\n", heads[_i].then);
}
END_TEST

START_TEST(a_door_that_stops_sends_its_clients_elsewhere)
{
    struct web_asked a;
    http_stop(doors[1]);
    web_ask(w, doors[1], "GET /readyz\n" HOST "\n", &a);
    ck_assert_uint_eq(a.status, 503);
    ck_assert(a.last);
    web_fini(&a);
}
END_TEST

START_TEST(a_scan_that_is_refused_while_all_shards_are_led_does_not_say_no_leader)
{
    router_stop(w->hosts[1].router);
    check(1, "GET /v1/scan\n" HOST "\n",
          "503 {\"detail\":\"the node is shutting down\",\"outcome\":\"not_applied\"}");
}
END_TEST

START_TEST(a_page_may_not_be_framed_nor_run_scripts_from_elsewhere)
{
    struct web_asked a;
    web_ask(w, doors[1], "GET /docs\n" HOST "\n", &a);
    ck_assert_uint_eq(a.status, 200);
    ck_assert(web_is_like(web_field(&a, "Content-Security-Policy"),
                          "default-src 'none'; script-src 'self';*frame-ancestors 'none'*"));
    web_fini(&a);
}
END_TEST

/* ---- how new an answer is ----------------------------------------------------------------------------- */

START_TEST(a_session_is_never_told_what_is_older_than_its_write)
{
    struct web_asked a;
    char key[16];
    char request[256];
    uint32_t leader = world_leader(w, 1);
    uint32_t behind = leader % 3 + 1;
    snprintf(request, sizeof request, "PUT /kv/%s\n" HOST "\nv", key_in(w, 1, key));
    cut_off(w, behind, true);
    web_ask(w, doors[leader], request, &a);
    ck_assert_uint_eq(a.status, 200);
    snprintf(request, sizeof request,
             "GET /kv/%s?consistency=session&timeout=200ms\n" HOST "X-DKV-Session: %s\n\n", key,
             web_field(&a, "X-DKV-Session"));
    web_fini(&a);
    check(behind, request, "503 *");
    check(leader, request, "200 *\"v\"}");
}
END_TEST

/* ---- conditions --------------------------------------------------------------------------------------- */

/* The ETag of key k as it is. */
static void tag_of_k(char tag[40])
{
    struct web_asked a;
    web_ask(w, doors[1], "GET /kv/k\n" HOST "\n", &a);
    snprintf(tag, 40, "%s", web_field(&a, "ETag"));
    web_fini(&a);
}

START_TEST(who_has_the_value_is_not_sent_it_again)
{
    char tag[40];
    char request[160];
    check(1, "PUT /kv/k\n" HOST "\nv", "200 *");
    tag_of_k(tag);
    snprintf(request, sizeof request, "GET /kv/k\n" HOST "If-None-Match: %s\n\n", tag);
    check(2, request, "304 *");
    check(2, "GET /v1/kv/k?raw\n" HOST "If-None-Match: \"1\"\n\n", "304 *");
    check(2, "GET /v1/kv/k?raw\n" HOST "If-None-Match: \"2\"\n\n", "200 v");
    check(2, "GET /v1/kv/k?raw\n" HOST "If-None-Match: \"2\", W/\"1\"\n\n", "304 *");
    check(2, "GET /v1/kv/k?raw\n" HOST "If-None-Match: *\n\n", "304 *");
    check(1, "PUT /kv/k\n" HOST "\nw", "200 *");
    check(2, request, "200 *w*");
}
END_TEST

#define LINKED(site) HOST "Sec-Fetch-Site: " site "\nSec-Fetch-Dest: document\n\n"

START_TEST(a_link_from_elsewhere_leads_to_no_data)
{
    check(1, "PUT /kv/k\n" HOST "\nv", "200 *");
    check(2, "GET /v1/kv/k?raw\n" LINKED("cross-site"), "403 *");
    check(2, "GET /v1/kv/missing?raw\n" LINKED("same-site"), "403 *");
    check(2, "GET /v1/scan\n" LINKED("cross-site"), "403 *");
    check(2, "GET /v1/watch?prefix=k\n" LINKED("cross-site"), "403 *");
    check(2, "GET /livez\n" LINKED("cross-site"), "200 *");
    check(2, "GET /v1/kv/k?raw\n" LINKED("none"), "200 v");
}
END_TEST

/* On a key that was put twice. */
static const struct {
    const char *request;
    const char *answer;
} conditions[] = {
    {"PUT /kv/k?cas=2\n" HOST "\nx", "200 *"},
    {"PUT /kv/k?cas=1\n" HOST "\nx",
     "409 {\"detail\":\"the key has id * and version 2\",\"version\":2,\"id\":*}"},
    {"PUT /kv/k?cas=0\n" HOST "\nx", "409 *"},
    {"PUT /kv/new?cas=0\n" HOST "\nx", "200 *"},
    {"PUT /kv/new?cas=1\n" HOST "\nx", "409 {\"detail\":\"there is no such key\",\"version\":0,\"id\":0}"},
    {"PUT /kv/k?if_id=1\n" HOST "\nx", "409 *"},
    {"PUT /kv/k\n" HOST "If-Match: \"2\"\n\nx", "200 *"},
    {"PUT /kv/k\n" HOST "If-Match: \"1\"\n\nx", "412 {\"detail\":\"*\",\"version\":2,\"id\":*}"},
    {"PUT /kv/k\n" HOST "If-Match: *\n\nx", "200 *"},
    {"PUT /kv/new\n" HOST "If-Match: *\n\nx", "412 *"},
    {"PUT /kv/k\n" HOST "If-None-Match: *\n\nx", "412 *"},
    {"PUT /kv/new\n" HOST "If-None-Match: *\n\nx", "200 *"},
    {"DELETE /kv/k?cas=1\n" HOST "\n", "409 *"},
    {"DELETE /kv/k\n" HOST "If-Match: \"2\"\n\n", "200 *"},
    {"GET /kv/k\n" HOST "If-Match: \"2\"\n\n", "200 *"},
    {"GET /kv/k\n" HOST "If-Match: *\n\n", "200 *"},
    {"GET /v1/kv/k?raw\n" HOST "If-Match: \"1\", \"2\"\n\n", "200 2"},
    {"GET /v1/kv/k?raw\n" HOST "If-Match: \"1\"\n\n", "412 {\"detail\":\"*\",\"version\":2,\"id\":*}"},
    {"GET /v1/kv/k\n" HOST "If-Match: W/\"2\"\n\n", "412 *"},
    {"GET /kv/k\n" HOST "If-Match: \"1\"\nIf-None-Match: \"2\"\n\n", "412 *"},
    {"GET /kv/k\n" HOST "If-Match: \"2\"\nIf-None-Match: \"2\"\n\n", "304 *"},
    {"GET /kv/new\n" HOST "If-Match: *\n\n", "404 *"},
    {"PUT /kv/k\n" HOST "If-Match: 2\n\nx", "422 *"},
    {"PUT /kv/k\n" HOST "If-Match: 12\"\n\nx", "422 *"},
    {"PUT /kv/k\n" HOST "If-Match: \"21\n\nx", "422 *"},
    {"PUT /kv/k\n" HOST "If-Match: \"\n\nx", "422 *"},
    {"PUT /kv/k\n" HOST "If-Match: \"2\"\nIf-None-Match: *\n\nx", "422 *"},
    {"PUT /kv/k?if_id=0\n" HOST "\nx", "409 *"},
    {"PUT /kv/new?if_id=0\n" HOST "\nx", "200 *"},
    {"PUT /kv/k\n" HOST "If-Match: \"18446744073709551615\"\n\nx", "412 *"},
    {"PUT /kv/k\n" HOST "If-Match: \"1\", \"2\"\n\nx", "422 *"},
    {"PUT /kv/k\n" HOST "If-None-Match: \"2\"\n\nx", "422 *"},
    {"PUT /kv/k?cas=2&if_id=2\n" HOST "\nx", "422 *"},
    {"PUT /kv/k?cas=2\n" HOST "If-Match: \"2\"\n\nx", "422 *"},
    {"PUT /kv/k\n" HOST "Content-Range: bytes 2-3/10\n\nxy", "422 *as a whole*"},
    {"PUT /kv/k\n" HOST "Content-Encoding: gzip\n\nxy", "422 *not unpacked*"},
    {"PUT /kv/new\n" HOST "If-Match: \"5-0\"\n\nx", "422 *"},
    {"HEAD /v1/watch\n" HOST "\n", "405 *"},
    {"POST /v1/incr/k\n" HOST "\n{\"by\":5}", "422 *in the query*"},
    {"POST /v1/incr/k\n" HOST "\n{}", "200 *"},
    {"DELETE /kv/k\n" HOST "\n{\"cas\":99}", "422 *in the query*"},
    {"POST /v1/incr/k\n" HOST "If-Match: \"9\"\n\n", "422 *PUT and DELETE*"},
    {"POST /v1/txn\n" HOST "If-None-Match: *\n\n{\"then\":[{\"op\":\"delete\",\"key\":\"k\"}]}",
     "422 *PUT and DELETE*"},
};

START_TEST(a_request_counts_under_its_condition_alone)
{
    check(1, "PUT /kv/k\n" HOST "\n1", "200 *");
    check(1, "PUT /kv/k\n" HOST "\n2", "200 *");
    check(3, conditions[_i].request, conditions[_i].answer);
}
END_TEST

START_TEST(an_etag_is_a_condition_that_survives_a_new_key_of_the_same_version)
{
    char tag[40];
    char request[160];
    check(1, "PUT /kv/k\n" HOST "\nold", "200 *");
    tag_of_k(tag);
    snprintf(request, sizeof request, "PUT /kv/k\n" HOST "If-Match: %s\n\nx", tag);
    check(1, "DELETE /kv/k\n" HOST "\n", "200 *");
    check(1, "PUT /kv/k\n" HOST "\nnew", "200 *");
    check(2, request, "412 {*\"version\":1,*");
}
END_TEST

START_TEST(a_request_that_comes_again_is_answered_as_the_first_at_any_node)
{
    struct web_asked first;
    static const char incr[] = "POST /v1/incr/n\n" HOST "Idempotency-Key: 1a\n\n";
    web_ask(w, doors[1], incr, &first);
    check(2, incr, first.text);
    check(3, incr, first.text);
    check(2, "GET /kv/n\n" HOST "\n", "200 {\"key\":\"n\",\"value\":\"1\"}");
    check(2, "POST /v1/incr/n\n" HOST "Idempotency-Key: 1b\n\n", "200 {\"status\":\"ok\",\"value\":2,*");
    check(2, "POST /v1/incr/n?by=2\n" HOST "Idempotency-Key: 1a\n\n", "200 {\"status\":\"ok\",\"value\":4,*");
    pass_ms(w, 60000);
    check(1, incr, first.text);
    web_fini(&first);
}
END_TEST

#define ONCE HOST "Idempotency-Key: 1a\n\n"

/* The next copy may come to a node of another version or byte order. */
START_TEST(an_idempotency_key_is_the_same_identity_on_every_machine)
{
    struct request q = {.op = OP_INCR, .key = slice_str("n"), .delta = 1};
    q.id = (struct write_id){.sequence = 1, .lowest_unanswered = 1};
    memcpy(q.id.client, "\xd8\x79\xd3\x9c\x67\x58\xac\x2a\x53\xa8\x78\xb5\x71\x82\xdd\xd3",
           sizeof q.id.client);
    q.until = world_clock(&w->hosts[1]) + WRITE_LIFE_MS;
    struct asked a;
    ask(w, 1, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    check(2, "POST /v1/incr/n\n" ONCE, "200 {\"status\":\"ok\",\"value\":1,*");
}
END_TEST

/* In one shard; {t}a was put once before. */
static const struct {
    const char *first;
    const char *second;
    const char *answer; /* to the second */
} twins[] = {
    {"PUT /v1/kv/{t}a\n" ONCE "v", "PUT /v1/kv/{t}b\n" ONCE "v", "200 *\"version\":1}"},
    {"PUT /v1/kv/{t}a\n" ONCE "v", "PUT /v1/kv/{t}a\n" ONCE "w", "200 *\"version\":3}"},
    {"PUT /v1/kv/{t}a\n" ONCE "v", "PUT /v1/kv/{t}a?ttl=1h\n" ONCE "v", "200 *\"version\":3}"},
    {"PUT /v1/kv/{t}a\n" ONCE "v", "PUT /v1/kv/{t}a?cas=0\n" ONCE "v", "409 *"},
    {"PUT /v1/kv/{t}a?cas=1\n" ONCE "v", "PUT /v1/kv/{t}a?cas=2\n" ONCE "v", "200 *\"version\":3}"},
    {"DELETE /v1/kv/{t}a\n" ONCE, "PUT /v1/kv/{t}a\n" ONCE, "200 *\"version\":1}"},
};

START_TEST(two_different_writes_with_one_idempotency_key_are_both_done)
{
    check(1, "PUT /v1/kv/{t}a\n" HOST "\nold", "200 *");
    check(1, twins[_i].first, "200 *");
    check(2, twins[_i].second, twins[_i].answer);
}
END_TEST

/* By then the answer to an earlier copy may be forgotten. */
START_TEST(a_request_whose_body_took_a_minute_is_not_done)
{
    struct web_asked a;
    web_begin_head(doors[1], "PUT /kv/k\n" ONCE "v", &a);
    pass_ms(w, WRITE_LIFE_MS);
    http_events.on_request(doors[1], &a.request);
    ck_assert_msg(web_is_like(web_wait(w, &a), "503 *not_applied*"), "%s", a.text);
    web_fini(&a);
}
END_TEST

START_TEST(where_a_request_could_be_done_twice_its_key_is_refused)
{
    teardown();
    w = world_new(7, 3, 3, 1);
    world_set_level(w, MAP_LEVEL_LEAST);
    for (uint32_t node = 1; node <= 3; node++) {
        w->hosts[node].level = MAP_LEVEL_LEAST;
        world_start(w, node);
        doors[node] = web_open(w, node);
    }
    pass_ms(w, 3000);
    check(1, "PUT /v1/kv/k\n" HOST "Idempotency-Key: 1a\n\nv", "501 *feature level 3*");
    check(1, "PUT /v1/kv/k\n" HOST "\nv", "200 *\"version\":1*");
}
END_TEST

START_TEST(a_request_that_waited_for_longer_than_it_may_take_is_not_done)
{
    static const char incr[] = "POST /v1/incr/n\n" HOST "Idempotency-Key: 1a\n\n";
    pass_ms(w, 10000);
    web_age = 5000;
    check(1, incr, "503 *");
    web_age = 4000;
    check(1, incr, "200 {\"status\":\"ok\",\"value\":1,*");
    web_age = 0;
}
END_TEST

/* ---- queries ------------------------------------------------------------------------------------------ */

static const struct {
    const char *request;
    const char *answer;
} queries[] = {
    {"GET /nothing\n" HOST "\n", "404 {\"detail\":\"Not Found\"}"},
    {"GET /kv/\n" HOST "\n", "404 {\"detail\":\"Not Found\"}"},
    {"GET /kv\n" HOST "\n", "404 {\"detail\":\"Not Found\"}"},
    {"POST /kv/k\n" HOST "\n", "405 {\"detail\":\"Method Not Allowed\"}"},
    {"get /kv/k\n" HOST "\n", "405 *"},
    {"PUT /docs\n" HOST "\n", "405 *"},
    {"GET /kv/%zz\n" HOST "\n", "400 *"},
    {"GET /kv/%z4\n" HOST "\n", "400 *"},
    {"GET /kv/%4z\n" HOST "\n", "400 *"},
    {"PUT /kv/k?%=1\n" HOST "\n", "400 *"},
    {"PUT /kv/k?csa=1&ttl=1s\n" HOST "\n", "422 *\"csa\"*"},
    {"GET /kv/a%\n" HOST "\n", "400 *"},
    {"GET /kv/a%4\n" HOST "\n", "400 *"},
    {"GET /kv/a?x=%\n" HOST "\n", "400 *"},
    {"GET /kv/%252e\n" HOST "\n", "404 {\"detail\":\"Key not found\"}"},
    {"GET /kv/%00%ff\n" HOST "\n", "404 {\"detail\":\"Key not found\"}"},
    {"GET /kv/k?consistency=xyz\n" HOST "\n", "422 {\"detail\":[{\"loc\":[\"query\",\"consistency\"],*"},
    {"GET /kv/k?consistency=stale&consistency=stale\n" HOST "\n", "422 *The parameter comes twice*"},
    {"GET /kv/k?what=1\n" HOST "\n",
     "422 {\"detail\":[{\"loc\":[\"query\",\"what\"],*\"extra_forbidden\"}]}"},
    {"GET /kv/k?ttl=1s\n" HOST "\n", "422 {\"detail\":[{\"loc\":[\"query\",\"ttl\"],*\"extra_forbidden\"}]}"},
    {"GET /kv/k?max_stale=1\n" HOST "\n", "422 *"},
    {"GET /kv/k?max_stale=1s&consistency=session\n" HOST "\n", "422 *"},
    {"GET /kv/k?timeout=0s\n" HOST "\n", "422 *"},
    {"GET /kv/k\n" HOST "X-DKV-Session: ?\n\n", "422 *"},
    {"PUT /kv/k?cas=abc\n" HOST "\n", "422 *"},
    {"PUT /kv/k?cas=-1\n" HOST "\n", "422 *"},
    {"PUT /kv/k?ttl=999999999999h\n" HOST "\n", "422 *"},
    {"GET /v1/scan?limit=-1\n" HOST "\n", "422 *"},
    {"GET /v1/scan?limit=1001\n" HOST "\n", "422 *"},
    {"GET /v1/scan?limit=18446744073709551616\n" HOST "\n", "422 *"},
    {"GET /v1/scan?reverse=perhaps\n" HOST "\n", "422 *"},
    {"GET /v1/scan?cursor=a\n" HOST "\n", "422 *"},
    {"GET /v1/scan?cursor=YQ.d659e7ba&from=a\n" HOST "\n", "422 *"},
    {"POST /v1/txn\n" HOST "\n{\"then\":[{\"op\":\"get\"}]}",
     "422 {\"detail\":[{\"loc\":[\"body\",\"then\",0,\"key\"],*"},
    {"POST /v1/leader\n" HOST "\n{}", "422 *"},
    {"POST /v1/leader\n" HOST "\n{\"shard\":4294967297}", "422 *"},
    {"POST /v1/leader\n" HOST "\n{\"shard\":1,\"node\":2}", "422 *"},
    {"POST /v1/leader\n" HOST "\n{\"shard\":1,\"to\":\"n2\"}", "422 *"},
    {"POST /v1/leader\n" HOST "\n{\"shard\":1,\"from\":2}",
     "422 {\"detail\":[{\"loc\":[\"body\",\"from\"],*"},
    {"POST /v1/leader?timeout=11m\n" HOST "\n{\"shard\":1}", "422 *"},
    {"POST /v1/leader\n" HOST "\n{\"shard\":1,\"from\":\"n9\"}",
     "400 {\"detail\":\"there is no such node\"}"},
    {"POST /v1/txn\n" HOST "\n{\"then\":[{\"op\":\"delete\",\"key\":\"k\"}]", "400 *no JSON*"},
    {"POST /v1/incr/k?by=1.5\n" HOST "\n", "422 *"},
    {"GET /v1/scan?keys_only=perhaps\n" HOST "\n", "422 *"},
    {"POST /v1/leader\n" HOST "\n{\"shard\":9}", "400 {\"detail\":\"there is no such shard\"}"},
    {"POST /v1/leader\n" HOST "\n{\"shard\":1,\"node\":\"n9\"}",
     "400 {\"detail\":\"there is no such node\"}"},
};

START_TEST(what_makes_no_sense_is_refused_by_name)
{
    check(1, queries[_i].request, queries[_i].answer);
}
END_TEST

START_TEST(a_scan_goes_on_from_its_cursor)
{
    struct web_asked a;
    char request[128];
    char cursor[64] = "";
    check(1, "PUT /kv/s-b\n" HOST "\n2", "200 *");
    check(1, "PUT /kv/s-a\n" HOST "\n1", "200 *");
    check(1, "PUT /kv/s-c\n" HOST "\n3", "200 *");
    web_ask(w, doors[2], "GET /v1/scan?prefix=s-&limit=2&keys_only\n" HOST "\n", &a);
    ck_assert_int_eq(
        sscanf(a.text, "200 {\"items\":[{\"key\":\"s-a\"},{\"key\":\"s-b\"}],\"cursor\":\"%63[^\"]", cursor),
        1);
    web_fini(&a);
    snprintf(request, sizeof request, "GET /v1/scan?prefix=s-&cursor=%s\n" HOST "\n", cursor);
    check(3, request, "200 {\"items\":[{\"key\":\"s-c\",\"value\":\"3\",\"id\":*,\"version\":1}]}");
    snprintf(request, sizeof request, "GET /v1/scan?prefix=t-&cursor=%s\n" HOST "\n", cursor);
    check(3, request, "422 *");
    snprintf(request, sizeof request, "GET /v1/scan?prefix=s-&reverse&cursor=%s\n" HOST "\n", cursor);
    check(3, request, "422 *");
    check(3, "GET /v1/scan?cursor=null\n" HOST "\n", "422 *");
    check(3, "GET /v1/scan?prefix=s-&to=s-c&reverse&keys_only\n" HOST "\n",
          "200 {\"items\":[{\"key\":\"s-c\"}]}");
}
END_TEST

/* ---- the cluster -------------------------------------------------------------------------------------- */

static const struct {
    const char *request;
    const char *answer;
} told[] = {
    {"GET /livez\n" HOST "\n", "200 {\"status\":\"ok\"}"},
    {"GET /readyz\n" HOST "\n", "200 {\"status\":\"ok\"}"},
    {"GET /readyz?verbose\n" HOST "\n",
     "200 {\"status\":\"ok\",\"checks\":[{\"name\":\"disk\",\"ok\":true,\"needed\":false}*"},
    {"GET /version\n" HOST "\n", "200 {\"version\":\"*\",\"node\":\"n1\"}"},
    {"GET /metrics\n" HOST "\n", "200 # HELP *"},
    {"GET /v1/status\n" HOST "\n",
     "200 {\"epoch\":1,\"node\":\"n1\",\"disks\":{*},\"shards\":[{\"id\":1,\"leader\":\"n*"},
    {"GET /v1/shards\n" HOST "\n",
     "200 {\"epoch\":1,\"shards\":[{\"id\":1,\"leader\":\"n*\",\"replicas\":[\"n*"},
    {"GET /v1/members\n" HOST "\n", "200 {\"members\":[{\"id\":1,\"name\":\"n1\",\"peer\":*"},
    {"GET /v1/ring/k\n" HOST "\n",
     "200 {\"key\":\"k\",\"shard\":*,\"leader\":\"n*\",\"replicas\":[*],\"epoch\":1}"},
    {"GET /v1/ring\n" HOST "\n", "200 {\"epoch\":1,\"points\":[{\"position\":\"*\",\"shard\":*"},
};

START_TEST(the_cluster_tells_of_itself)
{
    check(1, told[_i].request, told[_i].answer);
}
END_TEST

START_TEST(a_leader_hands_over_to_the_node_that_was_named)
{
    char request[96];
    char answer[96];
    uint32_t group = (uint32_t)_i;
    uint32_t to = world_leader(w, group) % 3 + 1;
    snprintf(request, sizeof request, "POST /v1/leader\n" HOST "\n{\"shard\":%u,\"node\":\"n%u\"}", group,
             to);
    snprintf(answer, sizeof answer, "200 {\"status\":\"ok\",\"shard\":%u,\"leader\":\"n%u\"}", group, to);
    check(1, request, answer);
    pass_ms(w, 500);
    ck_assert_uint_eq(world_leader(w, group), to);
}
END_TEST

START_TEST(a_transfer_that_names_who_is_to_go_may_be_repeated)
{
    char request[96];
    uint32_t from = world_leader(w, 1);
    const struct group_status *status = replica_status(world_replica(w, from, 1));
    uint64_t term = status->term;
    snprintf(request, sizeof request, "POST /v1/leader\n" HOST "\n{\"shard\":1,\"from\":\"n%u\"}", from);
    for (uint32_t node = 1; node <= 3; node++) {
        check(node, request, "200 *");
        pass_ms(w, 500);
        ck_assert_uint_ne(world_leader(w, 1), from);
        ck_assert_uint_eq(status->term, term + 1);
    }
}
END_TEST

START_TEST(writes_that_are_under_way_at_once_are_company_for_each_other)
{
    const struct node *node = w->hosts[1].node;
    struct web_asked a;
    struct web_asked b;
    for (int i = 0; i < 3; i++) {
        web_ask(w, doors[1], "PUT /kv/a\n" HOST "\n1", &a);
        web_fini(&a);
        web_begin(doors[1], "PUT /kv/a\n" HOST "\n2", &a);
        web_ask(w, doors[1], "GET /kv/b\n" HOST "\n", &b);
        web_wait(w, &a);
        web_fini(&a);
        web_fini(&b);
    }
    ck_assert_uint_eq(node->crowd_ms, 0);
    web_begin(doors[1], "PUT /kv/a\n" HOST "\n3", &a);
    web_ask(w, doors[1], "PUT /kv/b\n" HOST "\n3", &b);
    web_wait(w, &a);
    web_fini(&a);
    web_fini(&b);
    ck_assert_uint_gt(node->crowd_ms, 0);
}
END_TEST

START_TEST(a_node_that_is_about_to_stop_is_not_ready)
{
    check(1, "GET /readyz\n" HOST "\n", "200 {\"status\":\"ok\"}");
    (void)node_hand_over(w->hosts[1].node);
    check(1, "GET /readyz?verbose\n" HOST "\n", "503 *\"it is about to stop\"*");
    check(2, "GET /readyz\n" HOST "\n", "200 {\"status\":\"ok\"}");
}
END_TEST

START_TEST(a_node_that_refuses_puts_for_its_memory_says_so_and_stays_ready)
{
    router_set_limits(w->hosts[1].router, &(struct router_limits){.memory = 1});
    check(1, "GET /health\n" HOST "\n",
          "503 {\"status\":\"degraded\",\"reason\":\"node n1 holds * and may hold 1 (--max-memory): puts are "
          "refused*");
    check(1, "GET /readyz\n" HOST "\n", "200 {\"status\":\"ok\"}");
    router_set_limits(w->hosts[1].router, &(struct router_limits){0});
    check(1, "GET /health\n" HOST "\n", "200 *");
}
END_TEST

START_TEST(without_a_majority_nothing_is_applied_and_stale_reads_go_on)
{
    check(1, "PUT /kv/k\n" HOST "\nv", "200 *");
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    http_free(doors[2]);
    http_free(doors[3]);
    pass_ms(w, 2000);
    struct web_asked a;
    web_ask(w, doors[1], "PUT /kv/k?timeout=1s\n" HOST "\nx", &a);
    ck_assert(
        web_is_like(a.text, "503 {\"detail\":\"no leader\",\"outcome\":\"not_applied\",\"reason\":\"*\"}"));
    ck_assert_str_eq(web_field(&a, "Retry-After"), "1");
    web_fini(&a);
    check(1, "GET /kv/k?timeout=1s\n" HOST "\n", "503 *");
    check(1, "GET /v1/scan?timeout=1s\n" HOST "\n", "503 {\"detail\":\"no leader\",*");
    check(1, "GET /kv/k?consistency=stale\n" HOST "\n", "200 {\"key\":\"k\",\"value\":\"v\"}");
    check(1, "GET /kv/k?max_stale=1s&consistency=stale&timeout=1s\n" HOST "\n", "503 *");
    check(1, "GET /livez\n" HOST "\n", "200 {\"status\":\"ok\"}");
    check(1, "GET /readyz\n" HOST "\n", "503 {\"status\":\"not ready\"}");
    check(1, "GET /health\n" HOST "\n",
          "503 {\"status\":\"degraded\","
          "\"reason\":\"only 1 of 3 nodes can be reached (missing: n2, n3)\",\"node\":\"n1\",*");
    doors[2] = NULL;
    doors[3] = NULL;
}
END_TEST

Suite *http_suite(void)
{
    Suite *s = suite_create("http");
    TCase *t = tcase_create("http");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 60);
    tcase_add_test(t, the_lines_that_people_know_work_at_every_node);
    tcase_add_loop_test(t, a_value_comes_back_as_it_was_put_or_was_refused, 0,
                        sizeof bodies / sizeof bodies[0]);
    tcase_add_test(t, v1_takes_bytes_and_tells_all_there_is_to_say);
    tcase_add_test(t, a_plus_is_a_blank_in_the_query_alone_and_a_long_target_stays_whole);
    tcase_add_test(t, json_that_is_no_string_is_its_text_to_who_reads_bytes);
    tcase_add_test(t, an_answer_says_where_it_comes_from);
    tcase_add_test(t, an_answer_without_room_is_refused_but_never_that_of_a_change);
    tcase_add_test(t, a_transaction_whose_long_answer_may_find_no_room_is_unknown_and_can_be_asked_again);
    tcase_add_loop_test(t, nothing_is_read_behind_chunks_or_done_behind_a_head_that_is_refused, 0,
                        sizeof heads / sizeof heads[0]);
    tcase_add_test(t, a_door_that_stops_sends_its_clients_elsewhere);
    tcase_add_test(t, a_scan_that_is_refused_while_all_shards_are_led_does_not_say_no_leader);
    tcase_add_test(t, a_page_may_not_be_framed_nor_run_scripts_from_elsewhere);
    tcase_add_test(t, a_session_is_never_told_what_is_older_than_its_write);
    tcase_add_test(t, who_has_the_value_is_not_sent_it_again);
    tcase_add_loop_test(t, a_request_counts_under_its_condition_alone, 0,
                        sizeof conditions / sizeof conditions[0]);
    tcase_add_test(t, an_etag_is_a_condition_that_survives_a_new_key_of_the_same_version);
    tcase_add_test(t, a_link_from_elsewhere_leads_to_no_data);
    tcase_add_test(t, a_request_that_comes_again_is_answered_as_the_first_at_any_node);
    tcase_add_test(t, an_idempotency_key_is_the_same_identity_on_every_machine);
    tcase_add_loop_test(t, two_different_writes_with_one_idempotency_key_are_both_done, 0,
                        sizeof twins / sizeof twins[0]);
    tcase_add_test(t, a_request_whose_body_took_a_minute_is_not_done);
    tcase_add_test(t, where_a_request_could_be_done_twice_its_key_is_refused);
    tcase_add_test(t, a_request_that_waited_for_longer_than_it_may_take_is_not_done);
    tcase_add_loop_test(t, what_makes_no_sense_is_refused_by_name, 0, sizeof queries / sizeof queries[0]);
    tcase_add_test(t, a_scan_goes_on_from_its_cursor);
    tcase_add_loop_test(t, the_cluster_tells_of_itself, 0, sizeof told / sizeof told[0]);
    tcase_add_loop_test(t, a_leader_hands_over_to_the_node_that_was_named, META_GROUP, 2);
    tcase_add_test(t, a_transfer_that_names_who_is_to_go_may_be_repeated);
    tcase_add_test(t, a_node_that_refuses_puts_for_its_memory_says_so_and_stays_ready);
    tcase_add_test(t, without_a_majority_nothing_is_applied_and_stale_reads_go_on);
    tcase_add_test(t, writes_that_are_under_way_at_once_are_company_for_each_other);
    tcase_add_test(t, a_node_that_is_about_to_stop_is_not_ready);
    suite_add_tcase(s, t);
    return s;
}
