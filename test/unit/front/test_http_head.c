/* test_http_head.c - which heads are refused, and as what. */
#include "front/http_internal.h"
#include "unit/front/suites.h"
#include "unit/front/web.h"

#include <stdio.h>
#include <string.h>

#define HOST "Host: localhost:8000\n"

static const struct http_config loopback = {.at = {"127.0.0.1", 8000}, .advertised = {"dkv.example", 80}};
static const struct http_config everywhere = {.at = {"0.0.0.0", 8000}, .advertised = {"dkv.example", 80}};

/* "METHOD TARGET\nName: value\n..." as a head. fields has room. */
static void read_head(const char *text, struct web_field *fields, struct web_head *head)
{
    const char *end = strchr(text, '\n');
    const char *blank = strchr(text, ' ');
    *head = (struct web_head){
        .method = slice_of(text, (size_t)(blank - text)),
        .target = slice_of(blank + 1, (size_t)(end - blank) - 1),
        .fields = fields,
        .bytes = strlen(text),
        .sound = true,
    };
    for (const char *at = end + 1; *at != '\0'; at = end + 1) {
        const char *colon = strchr(at, ':');
        end = strchr(at, '\n');
        fields[head->field_count++] = (struct web_field){slice_of(at, (size_t)(colon - at)),
                                                         slice_of(colon + 1, (size_t)(end - colon) - 1)};
    }
}

static const struct {
    const char *text;
    unsigned status; /* 0: not refused */
} heads[] = {
    {"GET /\n" HOST, 0},
    {"GET /a?b=%20c\nhOST:localhost\nX-Other:\ta b\t\n", 0},
    {"GET /\n", 400},
    {"GET /\n" HOST HOST, 400},
    {"GET /\n" HOST "host: localhost:8000\n", 400},
    {"GET a\n" HOST, 400},
    {"GET http://localhost/a\n" HOST, 400},
    {"GET *\n" HOST, 400},
    {"GET /a b\n" HOST, 400},
    {"GET /a\tb\n" HOST, 400},
    {"GET /\n" HOST "X-B3-Sampled: 1\n", 0},
    {"GET /a\x01\n" HOST, 400},
    {"GET /a\x7f\n" HOST, 400},
    {"G\"T /\n" HOST, 400},
    {"GET /\n" HOST "X : a\n", 400},
    {"GET /\n" HOST " X: a\n", 400},
    {"GET /\n" HOST ": a\n", 400},
    {"GET /\n" HOST "X\x80: a\n", 400},
    {"GET /\n" HOST "X: a\x80\n", 0},
    {"GET /\n" HOST "X: a\rContent-Length: 5\n", 400},
    {"PUT /\n" HOST "Content-Length: 1\n", 0},
    {"PUT /\n" HOST "Content-Length: 1\nContent-Length: 1\n", 400},
    {"PUT /\n" HOST "Transfer-Encoding: Chunked\n", 0},
    {"PUT /\n" HOST "Transfer-Encoding: chunked\nContent-Length: 1\n", 400},
    {"PUT /\n" HOST "Transfer-Encoding: chunked\nTransfer-Encoding: chunked\n", 400},
    {"PUT /\n" HOST "Transfer-Encoding: gzip, chunked\n", 501},
    {"PUT /\n" HOST "Transfer-Encoding: identity\n", 501},
    {"PUT /\n" HOST "Content-Encoding: identity\nContent-Encoding: gzip\n", 400},
    {"PUT /\n" HOST "Idempotency-Key: 1\nIdempotency-Key: 2\n", 400},
    {"PUT /\n" HOST "If-Match: \"1\"\nIf-Match: \"2\"\n", 400},
    {"GET /\n" HOST "Accept: a\nAccept: b\n", 0},
};

START_TEST(a_head_that_can_be_read_in_two_ways_is_refused)
{
    struct web_field fields[16];
    struct web_head head;
    unsigned status = 0;
    read_head(heads[_i].text, fields, &head);
    const char *why = http_head_judge(&loopback, &head, &status);
    ck_assert_msg((why == NULL ? 0 : status) == heads[_i].status, "%s: %u %s", heads[_i].text, status, why);
}
END_TEST

START_TEST(a_probe_in_http_1_0_need_not_name_the_host)
{
    struct web_field fields[4];
    struct web_head head;
    unsigned status = 0;
    read_head("GET /readyz\n", fields, &head);
    head.is_1_0 = true;
    ck_assert_ptr_null(http_head_judge(&loopback, &head, &status));
    read_head("GET /readyz\nHost: evil.example\n", fields, &head);
    head.is_1_0 = true;
    ck_assert_ptr_nonnull(http_head_judge(&loopback, &head, &status));
    ck_assert_uint_eq(status, 421);
}
END_TEST

START_TEST(a_head_has_its_limits)
{
    static char target[9000] = "/";
    static struct web_field fields[101];
    struct web_head head;
    unsigned status = 0;
    read_head("GET /\n" HOST, fields, &head);
    head.sound = false;
    ck_assert_ptr_nonnull(http_head_judge(&loopback, &head, &status));
    ck_assert_uint_eq(status, 400);
    head.sound = true;
    head.bytes = 16385;
    ck_assert_ptr_nonnull(http_head_judge(&loopback, &head, &status));
    ck_assert_uint_eq(status, 431);
    head.bytes = 16384;
    ck_assert_ptr_null(http_head_judge(&loopback, &head, &status));
    for (head.field_count = 1; head.field_count < 101; head.field_count++) {
        fields[head.field_count] = (struct web_field){slice_str("X"), slice_str("")};
    }
    ck_assert_ptr_nonnull(http_head_judge(&loopback, &head, &status));
    ck_assert_uint_eq(status, 431);
    head.field_count = 100;
    memset(target + 1, 'a', sizeof target - 1);
    head.target = slice_of(target, 8192);
    ck_assert_ptr_null(http_head_judge(&loopback, &head, &status));
    head.target = slice_of(target, 8193);
    ck_assert_ptr_nonnull(http_head_judge(&loopback, &head, &status));
    ck_assert_uint_eq(status, 414);
}
END_TEST

START_TEST(a_host_that_is_longer_than_any_name_is_not_ours)
{
    char text[4096];
    struct web_field fields[4];
    struct web_head head;
    unsigned status = 0;
    snprintf(text, sizeof text, "GET /\nHost: %04000d\n", 1);
    read_head(text, fields, &head);
    ck_assert_ptr_nonnull(http_head_judge(&loopback, &head, &status));
    ck_assert_uint_eq(status, 421);
}
END_TEST

static const struct {
    const char *fields;
    unsigned on_loopback;
    unsigned everywhere;
} browsers[] = {
    {"Host: localhost\n", 0, 0},
    {"Host: LOCALHOST:1\n", 0, 0},
    {"Host: 127.0.0.1:8000\n", 0, 0},
    {"Host: 127.1.2.3\n", 0, 0},
    {"Host: [::1]:8000\n", 0, 0},
    {"Host: dkv.example\n", 0, 0},
    {"Host: evil.example:8000\n", 421, 0},
    {"Host: localhost.evil.example\n", 421, 0},
    {"Host: 127.0.0.1.evil.example\n", 421, 0},
    {"Host:\n", 421, 0},
    {"Host: [::1\n", 421, 0},
    {"Host: localhost:8000\nOrigin: http://localhost:8000\n", 0, 0},
    {"Host: localhost:8000\nOrigin: http://localhost:8001\n", 403, 403},
    {"Host: dkv.example\nOrigin: http://dkv.example.evil.example\n", 403, 403},
    {"Host: localhost\nOrigin: http://localhost:8001\n", 403, 403},
    {"Host: localhost:8000\nOrigin: http://evil.example\n", 403, 403},
    {"Host: localhost:8000\nOrigin: null\n", 403, 403},
    {"Host: localhost:8000\nOrigin:\n", 403, 403},
    {"Host: dkv.example\nOrigin: https://dkv.example\n", 0, 0}, /* behind a proxy that speaks TLS */
    {"Host: localhost\nSec-Fetch-Site: cross-site\nSec-Fetch-Dest: object\n", 403, 403},
    {"Host: localhost\nSec-Fetch-Site: cross-site\nSec-Fetch-Dest: document\n", 0, 0},
    {"Host: localhost\nSec-Fetch-Site: same-origin\nSec-Fetch-Dest: empty\n", 0, 0},
};

START_TEST(a_page_from_elsewhere_may_not_ask_here)
{
    char text[256];
    struct web_field fields[4];
    struct web_head head;
    unsigned status = 0;
    snprintf(text, sizeof text, "POST /\n%s", browsers[_i].fields);
    read_head(text, fields, &head);
    ck_assert_uint_eq(http_head_judge(&loopback, &head, &status) == NULL ? 0 : status,
                      browsers[_i].on_loopback);
    ck_assert_uint_eq(http_head_judge(&everywhere, &head, &status) == NULL ? 0 : status,
                      browsers[_i].everywhere);
}
END_TEST

static const struct {
    const char *text;
    unsigned status;
} published[] = {
    {"GET /\nHost: localhost:8000\n", 0},
    {"GET /\nHost: n1:8000\n", 0},
    {"GET /\nHost: 172.18.0.2:8000\n", 0},
    {"GET /\nHost: [fd00::2]:8000\n", 0},
    {"GET /\nHost: evil.example:8000\n", 421},
    {"GET /\nHost: 1.2.3.4.example\n", 421},
    {"GET /\nHost: :8000\n", 421},
};

START_TEST(a_port_that_is_published_on_loopback_knows_no_strangers_name)
{
    struct http_config config = everywhere;
    struct web_field fields[4];
    struct web_head head;
    unsigned status = 0;
    config.advertised = loopback.at;
    read_head(published[_i].text, fields, &head);
    ck_assert_uint_eq(http_head_judge(&config, &head, &status) == NULL ? 0 : status, published[_i].status);
}
END_TEST

Suite *http_head_suite(void)
{
    Suite *s = suite_create("http head");
    TCase *t = tcase_create("http head");
    tcase_add_loop_test(t, a_head_that_can_be_read_in_two_ways_is_refused, 0, sizeof heads / sizeof heads[0]);
    tcase_add_test(t, a_probe_in_http_1_0_need_not_name_the_host);
    tcase_add_test(t, a_head_has_its_limits);
    tcase_add_test(t, a_host_that_is_longer_than_any_name_is_not_ours);
    tcase_add_loop_test(t, a_page_from_elsewhere_may_not_ask_here, 0, sizeof browsers / sizeof browsers[0]);
    tcase_add_loop_test(t, a_port_that_is_published_on_loopback_knows_no_strangers_name, 0,
                        sizeof published / sizeof published[0]);
    suite_add_tcase(s, t);
    return s;
}
