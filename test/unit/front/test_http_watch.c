/* test_http_watch.c - server-sent events: every change once and in order, over answers that break. */
#include "unit/front/ask.h"
#include "unit/front/suites.h"
#include "unit/front/web.h"

#include <stdio.h>
#include <string.h>

#define HOST "Host: localhost\n"

static struct world *w;
static struct http *h;

static void setup(void)
{
    w = running(1, 2);
    h = web_open(w, 1);
}

static void teardown(void)
{
    http_free(h);
    world_free(w);
}

static void do_at_once(const char *request)
{
    struct web_asked a;
    web_ask(w, h, request, &a);
    ck_assert_msg(a.status == 200, "%s: %s", request, a.text);
    web_fini(&a);
}

/* The names and keys of all events so far: "put a, delete a". */
static const char *events(const struct web_asked *a)
{
    static char out[1024];
    struct buf text = {0};
    buf_put(&text, buf_slice(&a->body));
    out[0] = '\0';
    for (const char *at = buf_text(&text); (at = strstr(at, "event: ")) != NULL; at++) {
        char name[16];
        char key[16] = "";
        ck_assert_int_ge(sscanf(at, "event: %15s\ndata: {\"key\":\"%15[^\"]", name, key), 1);
        snprintf(out + strlen(out), sizeof out - strlen(out), "%s%s %s", out[0] == '\0' ? "" : ", ", name,
                 key);
    }
    buf_fini(&text);
    return out;
}

/* The cursor that stands last before the nth event. */
static void cursor_of(const struct web_asked *a, unsigned n, char out[128])
{
    struct buf text = {0};
    buf_put(&text, buf_slice(&a->body));
    const char *at = buf_text(&text);
    for (unsigned i = 0; i <= n; i++) {
        at = strstr(at + 1, "event: ");
        ck_assert_ptr_nonnull(at);
    }
    while (strncmp(at, "id: ", 4) != 0) {
        at--;
    }
    ck_assert_int_eq(sscanf(at, "id: %127s", out), 1);
    buf_fini(&text);
}

static void end(struct web_asked *a)
{
    http_events.on_gone(h, &a->request);
    pass_ms(w, 1000);
    ck_assert(!a->more);
    web_fini(a);
}

START_TEST(changes_come_as_events_and_go_on_from_the_id_of_any)
{
    struct web_asked a;
    struct web_asked b;
    char cursor[128];
    char request[256];
    do_at_once("PUT /kv/{t}old\n" HOST "\n0");
    web_ask(w, h, "GET /v1/watch?prefix={t}\n" HOST "\n", &a);
    ck_assert_uint_eq(a.status, 200);
    ck_assert_str_eq(web_field(&a, "Content-Type"), "text/event-stream");
    ck_assert(a.more);
    web_drain(h, &a);
    do_at_once("PUT /kv/{t}a\n" HOST "\n1");
    do_at_once("PUT /kv/other\n" HOST "\n1");
    web_drain(h, &a);
    do_at_once("PUT /kv/{t}b\n" HOST "\n{");
    do_at_once("DELETE /kv/{t}a\n" HOST "\n");
    pass_ms(w, 100);
    web_drain(h, &a);
    pass_ms(w, 100);
    ck_assert_str_eq(events(&a), "put {t}a, put {t}b, delete {t}a");
    cursor_of(&a, 0, cursor);
    end(&a);

    snprintf(request, sizeof request,
             "GET /v1/watch?prefix={t}&since=AQABAQMA\n" HOST "Last-Event-ID: %s\n\n", cursor);
    web_ask(w, h, request, &b);
    ck_assert_str_eq(events(&b), "put {t}b, delete {t}a");
    end(&b);

    snprintf(request, sizeof request, "GET /v1/watch?prefix={t}&since=%s\n" HOST "Last-Event-ID: \n\n",
             cursor);
    web_ask(w, h, request, &b);
    ck_assert_str_eq(events(&b), "put {t}b, delete {t}a");
    end(&b);
}
END_TEST

START_TEST(a_client_that_does_not_read_is_asked_for_nothing_more)
{
    struct web_asked a;
    web_ask(w, h, "GET /v1/watch?key=k\n" HOST "\n", &a);
    do_at_once("PUT /kv/k\n" HOST "\n1");
    pass_ms(w, 20000);
    ck_assert_str_eq(events(&a), "");
    web_drain(h, &a);
    pass_ms(w, 100);
    ck_assert_str_eq(events(&a), "put k");
    end(&a);
}
END_TEST

/* What becomes of a piece for which there is no room is for the seam to decide. */
START_TEST(a_watch_has_one_status_however_short_room_is_later)
{
    struct web_asked a;
    web_ask(w, h, "GET /v1/watch?key=k\n" HOST "\n", &a);
    do_at_once("PUT /kv/k\n" HOST "\n1");
    web_room_bytes = 0;
    web_drain(h, &a);
    pass_ms(w, 100);
    web_room_bytes = SIZE_MAX;
    ck_assert_uint_eq(a.status, 200);
    ck_assert_str_eq(events(&a), "put k");
    end(&a);
}
END_TEST

START_TEST(no_text_is_made_of_a_long_value_for_which_there_may_be_no_room)
{
    struct web_asked a;
    struct web_asked got;
    web_ask(w, h, "GET /v1/watch?key=k\n" HOST "\n", &a);
    struct buf request = {0};
    buf_printf(&request, "PUT /kv/k\n" HOST "\n%*s", SHORT_BYTES + 1, "v");
    do_at_once(buf_text(&request));
    web_room_bytes = (size_t)WEB_JSON_GROWTH * SHORT_BYTES;
    web_drain(h, &a);
    web_ask(w, h, "GET /kv/k\n" HOST "\n", &got);
    pass_ms(w, 100);
    web_room_bytes = SIZE_MAX;
    ck_assert_uint_eq(got.status, 503);
    ck_assert_str_eq(events(&a), "failed ");
    ck_assert(!a.more);
    web_fini(&a);
    web_fini(&got);
    buf_fini(&request);
}
END_TEST

/* After any other status it would give up. */
START_TEST(a_browser_that_comes_back_at_a_bad_moment_gets_200)
{
    struct web_asked a;
    char cursor[128];
    char request[256];
    web_ask(w, h, "GET /v1/watch?key=k\n" HOST "\n", &a);
    web_drain(h, &a);
    do_at_once("PUT /kv/k\n" HOST "\n1");
    do_at_once("DELETE /kv/k\n" HOST "\n");
    cursor_of(&a, 0, cursor);
    end(&a);
    snprintf(request, sizeof request, "GET /v1/watch?key=k\n" HOST "Last-Event-ID: %s\n\n", cursor);

    web_room_bytes = 0;
    web_ask(w, h, request, &a);
    web_room_bytes = SIZE_MAX;
    ck_assert_uint_eq(a.status, 200);
    ck_assert_str_eq(events(&a), "failed ");
    web_fini(&a);

    router_stop(w->hosts[1].router);
    web_ask(w, h, request, &a);
    ck_assert_uint_eq(a.status, 200);
    ck_assert_str_eq(events(&a), "failed ");
    ck_assert(!a.more);
    char kept[128];
    cursor_of(&a, 0, kept);
    ck_assert_str_eq(kept, cursor);
    web_fini(&a);
    web_ask(w, h, "GET /v1/watch?key=k\n" HOST "\n", &a);
    ck_assert_uint_eq(a.status, 503);
    web_fini(&a);
}
END_TEST

START_TEST(a_silent_watch_shows_that_it_lives)
{
    struct web_asked a;
    web_ask(w, h, "GET /v1/watch\n" HOST "\n", &a);
    size_t before = a.body.len;
    web_drain(h, &a);
    pass_ms(w, 16000);
    ck_assert_uint_gt(a.body.len, before);
    ck_assert_str_eq(events(&a), "");
    end(&a);
}
END_TEST

/* The last id in the stream is where a client goes on, also when it has seen no event. */
START_TEST(what_changes_while_a_client_without_events_is_away_is_not_lost)
{
    struct web_asked a;
    char cursor[128];
    char request[256];
    web_ask(w, h, "GET /v1/watch?key=k\n" HOST "\n", &a);
    ck_assert_msg(web_is_like(a.text, "200 retry: *\nid: *\n\n"), "%s", a.text);
    ck_assert_int_eq(sscanf(strstr(a.text, "id: "), "id: %127s", cursor), 1);
    end(&a);
    do_at_once("PUT /kv/k\n" HOST "\n1");
    snprintf(request, sizeof request, "GET /v1/watch?key=k\n" HOST "Last-Event-ID: %s\n\n", cursor);
    web_ask(w, h, request, &a);
    ck_assert_msg(web_is_like(a.text, "200 *event: put\ndata: {\"key\":\"k\",\"value\":\"1\",*"), "%s",
                  a.text);
    end(&a);
}
END_TEST

START_TEST(a_client_that_goes_leaves_no_poll_behind)
{
    struct web_asked a;
    web_ask(w, h, "GET /v1/watch\n" HOST "\n", &a);
    web_drain(h, &a);
    pass_ms(w, 100);
    end(&a);
}
END_TEST

START_TEST(a_cursor_whose_changes_are_gone_is_told_so_and_goes_on)
{
    static char request[70000];
    struct web_asked a;
    struct web_asked b;
    char cursor[128];
    web_ask(w, h, "GET /v1/watch?key=k\n" HOST "\n", &a);
    web_drain(h, &a);
    do_at_once("PUT /kv/k\n" HOST "\n1");
    pass_ms(w, 100);
    cursor_of(&a, 0, cursor);
    end(&a);
    size_t len = (size_t)snprintf(request, sizeof request, "PUT /kv/k\n" HOST "\n");
    memset(request + len, 'x', 65000);
    for (int i = 0; i < 80; i++) {
        do_at_once(request);
    }
    snprintf(request, sizeof request, "GET /v1/watch?key=k&since=%s\n" HOST "\n", cursor);
    web_ask(w, h, request, &b);
    ck_assert_uint_eq(b.status, 200);
    ck_assert_str_eq(events(&b), "compacted ");
    web_drain(h, &b);
    do_at_once("DELETE /kv/k\n" HOST "\n");
    pass_ms(w, 100);
    ck_assert_str_eq(events(&b), "compacted , delete k");
    end(&b);
}
END_TEST

static const char *const refused[] = {
    "GET /v1/watch?key=\n" HOST "\n",
    "GET /v1/watch?key=a&prefix=b\n" HOST "\n",
    "GET /v1/watch?since=?\n" HOST "\n",
    "GET /v1/watch?limit=1\n" HOST "\n",
};

START_TEST(a_watch_that_makes_no_sense_is_refused_before_it_begins)
{
    struct web_asked a;
    web_ask(w, h, refused[_i], &a);
    ck_assert_uint_eq(a.status, 422);
    ck_assert(!a.more);
    web_fini(&a);
}
END_TEST

START_TEST(a_node_that_stops_ends_its_watches)
{
    struct web_asked polling;
    struct web_asked full;
    web_ask(w, h, "GET /v1/watch\n" HOST "\n", &polling);
    web_drain(h, &polling);
    web_ask(w, h, "GET /v1/watch\n" HOST "\n", &full);
    http_stop(h);
    ck_assert(!full.more);
    router_stop(w->hosts[1].router);
    pass_ms(w, 100);
    ck_assert(!polling.more);
    web_fini(&polling);
    web_fini(&full);
}
END_TEST

Suite *http_watch_suite(void)
{
    Suite *s = suite_create("http watch");
    TCase *t = tcase_create("http watch");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 60);
    tcase_add_test(t, changes_come_as_events_and_go_on_from_the_id_of_any);
    tcase_add_test(t, a_client_that_does_not_read_is_asked_for_nothing_more);
    tcase_add_test(t, a_watch_has_one_status_however_short_room_is_later);
    tcase_add_test(t, no_text_is_made_of_a_long_value_for_which_there_may_be_no_room);
    tcase_add_test(t, a_browser_that_comes_back_at_a_bad_moment_gets_200);
    tcase_add_test(t, a_silent_watch_shows_that_it_lives);
    tcase_add_test(t, what_changes_while_a_client_without_events_is_away_is_not_lost);
    tcase_add_test(t, a_client_that_goes_leaves_no_poll_behind);
    tcase_add_test(t, a_cursor_whose_changes_are_gone_is_told_so_and_goes_on);
    tcase_add_loop_test(t, a_watch_that_makes_no_sense_is_refused_before_it_begins, 0, 4);
    tcase_add_test(t, a_node_that_stops_ends_its_watches);
    suite_add_tcase(s, t);
    return s;
}
