/* test_web.c - HTTP over real sockets: what an owner gets of what bytes, and what a client gets of its
 * answers. */
#include "fixture.h"

#include "base/mem.h"
#include "lib/asserts.h"
#include "net/web_head.h"
#include "net/web_internal.h"

#include <stdio.h>

Suite *web_suite(void);

#define HOST       "Host: x\r\n"
#define LAST_CHUNK "\r\n0\r\n\r\n"
#define BODY_MAX   100u

/* One connection, and what its owner shall do. */
static struct {
    struct net *net;
    struct net_web *web;
    struct net_timer *timer; /* for its deadlines */
    struct stream *client;   /* NULL: not there yet, or gone */
    const char *bytes;       /* to send */
    size_t len;
    struct buf heard;
    unsigned answers; /* that end the test, unless the connection ends before */
    bool later;       /* the owner answers at the end of the turn, */
    uint64_t age_ms;  /* when the request is that old */
    bool pieces;      /* in three pieces, each when the one before has left */
    bool leave;       /* the client goes in the midst of that */
    bool stalls;      /* and there is no next piece */
    unsigned piece;
    unsigned stall_ms; /* that the kernel was told */
    struct web_request *pending;
    bool connected;
    bool closing;
    bool gone;
    unsigned heads;
    uint32_t hurry; /* deadlines come so many times earlier */
    bool deaf;      /* the client does not read */
    size_t long_by; /* the answer is */
    bool fails;     /* allocations do, after so many */
    int fails_after;
    const char *rest; /* to send when the loop has stood still for two seconds; NULL: it does not */
} t;

/* ---- the owner ---------------------------------------------------------------------------------------- */

static void owner_answer(struct web_request *r)
{
    struct buf fields = {0};
    struct buf body = {0};
    buf_put_text(&fields, "X-Test");
    buf_put_u8(&fields, 0);
    buf_put_text(&fields, "yes");
    buf_put_u8(&fields, 0);
    if (!t.pieces) {
        buf_printf(&body, "<%.*s %.*s %u %s:", (int)r->head.method.len, (const char *)r->head.method.data,
                   (int)r->head.target.len, (const char *)r->head.target.data, r->head.field_count,
                   r->head.sound ? "sound" : "unsound");
        buf_put(&body, r->body);
        buf_put_u8(&body, '>');
        if (t.long_by > 0) {
            memset(buf_extend(&body, t.long_by), 'x', t.long_by);
        }
    }
    struct web_answer answer = {.status = 200, .fields = &fields, .body = &body, .more = t.pieces};
    t.piece = 0;
    t.web->hurry = t.deaf ? 20000 : t.web->hurry;
    r->ops->answer(r, &answer);
    buf_fini(&fields);
}

static void owner_on_head(void *ctx, struct web_request *r)
{
    ck_assert_ptr_eq(ctx, &t);
    t.heads++;
    r->body_max = BODY_MAX;
    if (slice_eq(r->head.target, slice_str("/no"))) {
        struct buf fields = {0};
        struct web_answer answer = {.status = 403, .fields = &fields, .last = true};
        r->ops->answer(r, &answer);
    }
}

static void owner_on_request(void *ctx, struct web_request *r)
{
    (void)ctx;
    if (t.later) {
        ck_assert_ptr_null(t.pending);
        t.pending = r;
    } else {
        owner_answer(r);
    }
}

static void owner_on_drain(void *ctx, struct web_request *r)
{
    (void)ctx;
    struct buf data = {0};
    socklen_t len = sizeof t.stall_ms;
    const struct ask *ask = CONTAINER(r, struct ask, request);
    ck_assert(ask->heeded);
    ck_assert_int_eq(getsockopt(ask->conn->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &t.stall_ms, &len), 0);
    if (t.piece == 3 && !t.leave) {
        r->ops->end(r);
        return;
    }
    buf_printf(&data, "piece %u;", ++t.piece);
    if (t.stalls && t.piece == 2) {
        buf_fini(&data);
    } else {
        r->ops->put(r, &data);
    }
    if (t.leave && t.piece == 2) {
        t.client->ops->close(t.client, false);
    }
}

static void owner_on_gone(void *ctx, struct web_request *r)
{
    (void)ctx;
    t.gone = true;
    r->ops->end(r);
}

static const struct web_events owner_events = {
    .on_head = owner_on_head,
    .on_request = owner_on_request,
    .on_drain = owner_on_drain,
    .on_gone = owner_on_gone,
};

/* ---- the client --------------------------------------------------------------------------------------- */

static void client_on_data(struct stream *s, struct slice bytes)
{
    (void)s;
    buf_put(&t.heard, bytes);
}

static void client_on_close(struct stream *s, dkv_err err)
{
    (void)s;
    (void)err;
    t.client = NULL;
}

static const struct stream_events client_events = {.on_data = client_on_data, .on_close = client_on_close};

static void client_on_dialed(void *ctx, struct dial_result result)
{
    (void)ctx;
    struct stream *s = result.stream;
    ck_assert_ptr_nonnull(s);
    struct buf bytes = {0};
    buf_put(&bytes, slice_of(t.bytes, t.len));
    t.client = s;
    t.connected = true;
    s->events = &client_events;
    s->ops->write(s, &bytes);
    buf_fini(&bytes);
    s->ops->pause(s, t.deaf);
    mem_fail_after(t.fails ? t.fails_after : -1);
}

static unsigned count(const char *what)
{
    unsigned n = 0;
    struct slice rest = buf_slice(&t.heard);
    while (rest.len >= strlen(what)) {
        n += slice_has_prefix(rest, slice_str(what));
        rest = slice_of(rest.data + 1, rest.len - 1);
    }
    return n;
}

static bool heard(const char *what)
{
    return count(what) > 0;
}

/* ---- the loop ----------------------------------------------------------------------------------------- */

static void on_closed(void *ctx)
{
    (void)ctx;
    net_stop(t.net);
}

/* As the turn finds it afterwards: nothing has been read, and all that was noted is long ago. */
static void stand_still(void)
{
    struct buf bytes = {0};
    CONTAINER(t.web->conns.next, struct conn, link)->since_ms -= 2000;
    t.web->sweep_ms -= 2000;
    buf_put_text(&bytes, t.rest);
    t.client->ops->write(t.client, &bytes);
    buf_fini(&bytes);
    t.rest = NULL;
}

static void on_turn(void *ctx)
{
    (void)ctx;
    if (t.rest != NULL && t.client != NULL && t.web->conn_count > 0) {
        stand_still();
    }
    if (t.pending != NULL && t.pending->ops->age_ms(t.pending) >= t.age_ms) {
        struct web_request *r = t.pending;
        t.pending = NULL;
        owner_answer(r);
    }
    net_web_turn(t.web);
    uint64_t at = t.pending != NULL ? net_now_ms(t.net) + 1 : net_web_deadline(t.web);
    net_timer_set(t.timer, t.closing ? UINT64_MAX : at);
    const char *answer = t.pieces ? LAST_CHUNK : "HTTP/1.1 "; /* pieces may come turns after the head */
    bool answered = !t.deaf && count(answer) >= t.answers && net_web_is_idle(t.web);
    bool cut_off = t.deaf && t.heads > 0 && t.web->conn_count == 0;
    bool over = t.connected && (t.client == NULL || answered || cut_off);
    if (over && !t.closing && (!t.leave || t.gone)) {
        t.closing = true;
        mem_fail_after(-1);
        net_web_close(t.web, on_closed, NULL);
    }
}

static void on_time(void *ctx)
{
    (void)ctx; /* the turn does the work */
}

/* Send these bytes, and run until so many answers were heard or the connection has ended. */
static void run(const char *bytes, size_t len, unsigned answers)
{
    struct address at;
    t.bytes = bytes;
    t.len = len;
    t.answers = answers;
    t.net = fixture_loop();
    fixture_port(&at);
    ck_assert_int_eq(net_web_open(t.net, &at, &owner_events, &t, &t.web), DKV_OK);
    t.web->hurry = t.hurry == 0 ? 1 : t.hurry;
    t.timer = net_timer_new(t.net, on_time, NULL);
    ck_assert_int_eq(net_dial(t.net, &at, 1000, client_on_dialed, NULL), DKV_OK);
    net_on_turn(t.net, on_turn, NULL);
    net_run(t.net);
    net_timer_close(t.timer);
    fixture_free(t.net);
}

static void setup(void)
{
    memset(&t, 0, sizeof t);
}

static void teardown(void)
{
    buf_fini(&t.heard);
}

/* ---- requests ----------------------------------------------------------------------------------------- */

static const struct {
    const char *bytes;
    const char *heard; /* what the owner got, or the status of the refusal */
} requests[] = {
    {"GET /a?b=%20c&d HTTP/1.1\r\n" HOST "\r\n", "<GET /a?b=%20c&d 1 sound:>"},
    {"PUT /a HTTP/1.1\r\n" HOST "Content-Length: 3\r\n\r\nabc", "<PUT /a 2 sound:abc>"},
    {"PUT /a HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\nT: 1\r\n\r\n",
     "<PUT /a 2 sound:abc>"},
    {"GET /a HTTP/1.1\r\n" HOST "A:\r\nB:  b \t\r\nC:\tc\r\n\r\n", "<GET /a 4 sound:>"},
    {"GET /a HTTP/1.1\r\n" HOST "Cookie: a=b; c; d=\"e\"\r\n\r\n", "<GET /a 2 sound:>"},
    {"\r\nGET /a HTTP/1.1\r\n" HOST "\r\n", "<GET /a 1 sound:>"},
    {"GET / HTTP/1.1 \r\n" HOST "\r\n", "HTTP/1.1 400 "},
    {"GET /\r\n\r\n", "HTTP/1.1 400 "},
    {"GET / HTTP/2.0\r\n" HOST "\r\n", "HTTP/1.1 505 "},
    {"PUT / HTTP/1.1\r\n" HOST "Content-Length: -1\r\n\r\n", "HTTP/1.1 400 "},
    {"PUT / HTTP/1.1\r\n" HOST "Content-Length: 1, 1\r\n\r\n", "HTTP/1.1 400 "},
    {"PUT / HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n-1\r\n", "HTTP/1.1 400 "},
    {"PUT / HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n1\r\nabc", "HTTP/1.1 400 "},
};

START_TEST(a_request_comes_whole_or_is_refused)
{
    run(requests[_i].bytes, strlen(requests[_i].bytes), 1);
    ck_assert_msg(heard(requests[_i].heard), "%s", buf_text(&t.heard));
}
END_TEST

static const struct {
    struct slice bytes;
    const char *heard; /* what the owner got, unless the library is strict */
} ambiguous[] = {
    {SLICE_LITERAL("GET / HTTP/1.1\n" HOST "\r\n"), "<GET / 1 unsound:>"},
    {SLICE_LITERAL("GET / HTTP/1.1\r\nHost: x\n\r\n"), "<GET / 1 unsound:>"},
    {SLICE_LITERAL("GET / HTTP/1.1\r\n" HOST "\n"), "<GET / 1 unsound:>"},
    {SLICE_LITERAL("GET / HTTP/1.1\r\n" HOST "A: b\r\n c\r\n\r\n"), "unsound:>"},
    {SLICE_LITERAL("GET / HTTP/1.1\r\nA: b\r\n c\r\n" HOST "\r\n"), "unsound:>"},
    {SLICE_LITERAL("GET / HTTP/1.1\r\n" HOST "A: b\0c\r\n\r\n"), "unsound:>"},
    {SLICE_LITERAL("GET / HTTP/1.1\r\n" HOST "A: b\r\n\0Content-Length: 5\r\n\r\n"), "unsound:>"},
    {SLICE_LITERAL("GET  / HTTP/1.1\r\n" HOST "\r\n"), "unsound:>"},
    {SLICE_LITERAL("GET /  HTTP/1.1\r\n" HOST "\r\n"), "<GET /  1 sound:>"}, /* the owner sees the blank */
};

START_TEST(a_head_that_can_be_read_in_two_ways_is_refused_or_told_to_be_unsound)
{
    run((const char *)ambiguous[_i].bytes.data, ambiguous[_i].bytes.len, 1);
    bool as_it_should =
        web_library_is_strict() ? heard("HTTP/1.1 400 ") && t.heads == 0 : heard(ambiguous[_i].heard);
    ck_assert_msg(as_it_should, "%s", buf_text(&t.heard));
}
END_TEST

START_TEST(a_nul_does_not_cut_a_target_short)
{
    static const char bytes[] = "GET /a\0b HTTP/1.1\r\n" HOST "\r\n";
    run(bytes, sizeof bytes - 1, 1);
    ck_assert_msg(web_library_is_strict() ? t.heads == 0 : heard("unsound:>"), "%s", buf_text(&t.heard));
}
END_TEST

/* libmicrohttpd 1.0.1 takes the LF behind an extension for the first byte of the chunk. */
START_TEST(a_chunk_with_an_extension_is_never_taken_for_other_bytes)
{
    static const char bytes[] =
        "PUT /a HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n2;x=y\r\na\n\r\n0\r\n\r\n";
    run(bytes, sizeof bytes - 1, 1);
    ck_assert_msg(heard("<PUT /a 2 sound:a\n>") || (web_library_is_strict() && heard("HTTP/1.1 400 ")), "%s",
                  buf_text(&t.heard));
}
END_TEST

START_TEST(requests_of_one_connection_are_answered_in_their_order)
{
    static const char two[] = "PUT /1 HTTP/1.1\r\n" HOST "Content-Length: 1\r\n\r\nx"
                              "GET /2 HTTP/1.1\r\n" HOST "\r\nGET /3 HTTP/1.1\r\n" HOST "\r\n";
    t.later = _i == 1;
    run(two, sizeof two - 1, 3);
    ck_assert_uint_eq(count("X-Test: yes"), 3);
    const char *text = (const char *)t.heard.data;
    ck_assert(memmem(text, t.heard.len, "<PUT /1", 7) < memmem(text, t.heard.len, "<GET /2", 7));
    ck_assert(memmem(text, t.heard.len, "<GET /2", 7) < memmem(text, t.heard.len, "<GET /3", 7));
}
END_TEST

START_TEST(a_request_becomes_older_while_it_waits)
{
    static const char bytes[] = "GET /a HTTP/1.1\r\n" HOST "\r\n";
    t.later = true;
    t.age_ms = 20;
    run(bytes, strlen(bytes), 1);
    ck_assert(heard("<GET /a 1 sound:>"));
}
END_TEST

START_TEST(what_is_refused_at_its_head_is_not_read_and_is_the_last)
{
    static const char text[] =
        "PUT /no HTTP/1.1\r\n" HOST "Content-Length: 27\r\n\r\nGET /evil HTTP/1.1\r\n" HOST "\r\n"
        "GET /evil HTTP/1.1\r\n" HOST "\r\n";
    run(text, sizeof text - 1, 9);
    ck_assert(heard("HTTP/1.1 403 "));
    ck_assert(!heard("evil"));
    ck_assert_uint_eq(t.heads, 1);
}
END_TEST

START_TEST(a_body_longer_than_its_owner_takes_is_refused)
{
    struct buf bytes = {0};
    buf_put_text(&bytes, _i == 0 ? "PUT / HTTP/1.1\r\n" HOST "Content-Length: 101\r\n\r\n"
                                 : "PUT / HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n65\r\n");
    memset(buf_extend(&bytes, 101), 'x', 101);
    run((char *)bytes.data, bytes.len, 9);
    ck_assert_msg(heard("HTTP/1.1 413 "), "%s", buf_text(&t.heard));
    buf_fini(&bytes);
}
END_TEST

/* The library would wait for the end of that line, and keep the loop busy meanwhile. */
START_TEST(a_chunk_whose_first_line_fills_the_buffer_is_refused)
{
    struct buf bytes = {0};
    buf_put_text(&bytes, "PUT / HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n1;");
    memset(buf_extend(&bytes, 40000), 'x', 40000);
    run((char *)bytes.data, bytes.len, 9);
    ck_assert_msg(heard("HTTP/1.1 400 "), "%s", buf_text(&t.heard));
    buf_fini(&bytes);
}
END_TEST

/* ---- answers in pieces -------------------------------------------------------------------------------- */

static const char get[] = "GET / HTTP/1.1\r\n" HOST "\r\n";

START_TEST(pieces_leave_one_after_the_other)
{
    t.pieces = true;
    run(get, sizeof get - 1, 1);
    ck_assert_msg(heard("piece 1;") && heard("piece 2;") && heard("piece 3;") && heard(LAST_CHUNK), "%s",
                  buf_text(&t.heard));
    ck_assert(!t.gone);
    ck_assert_uint_eq(t.stall_ms, CONN_WRITE_STALL_MS);
}
END_TEST

/* The second is heeded (owner_on_drain) only if the first, which is no more, was taken out of the set. */
START_TEST(a_connection_has_one_answer_in_pieces_after_the_other)
{
    static const char twice[] = "GET / HTTP/1.1\r\n" HOST "\r\nGET / HTTP/1.1\r\n" HOST "\r\n";
    t.pieces = true;
    run(twice, sizeof twice - 1, 2);
    ck_assert_uint_eq(count("piece 3;"), 2);
}
END_TEST

START_TEST(a_client_that_goes_in_the_midst_of_an_answer_is_missed)
{
    t.pieces = true;
    t.leave = true;
    t.stalls = _i == 1;
    run(get, sizeof get - 1, 1);
    ck_assert(t.gone);
}
END_TEST

/* ---- deadlines ---------------------------------------------------------------------------------------- */

static const struct {
    const char *bytes;
    const char *heard; /* before the connection ends; "": nothing more than the answer, if there was one */
} late[] = {
    {"", "HTTP/1.1 408 "},
    {"GET / HTTP/1.1\r\nHo", "HTTP/1.1 408 "},
    {"PUT / HTTP/1.1\r\n" HOST "Content-Length: 2\r\n\r\na", "HTTP/1.1 408 "},
    {"GET / HTTP/1.1\r\n" HOST "\r\n", ""},
    {"GET / HTTP/1.1\r\n" HOST "\r\nGET / HT", ""},
};

START_TEST(who_does_not_go_on_is_sent_away)
{
    t.hurry = 200;
    run(late[_i].bytes, strlen(late[_i].bytes), 9);
    ck_assert_ptr_null(t.client);
    ck_assert(late[_i].heard[0] == '\0' ? count("HTTP/1.1 ") == 1 && heard("HTTP/1.1 200 ")
                                        : heard(late[_i].heard));
}
END_TEST

START_TEST(nobody_is_sent_away_for_the_time_in_which_the_loop_stood_still)
{
    static const char half[] = "GET / HTTP/1.1\r\n";
    t.hurry = 10;
    t.rest = HOST "\r\n";
    run(half, sizeof half - 1, 1);
    ck_assert(heard("HTTP/1.1 200 "));
}
END_TEST

START_TEST(who_does_not_take_his_answer_is_sent_away)
{
    t.deaf = true;
    t.long_by = 32u << 20; /* more than the kernel's buffers take */
    run(get, sizeof get - 1, 1);
    ck_assert_uint_eq(t.heard.len, 0);
}
END_TEST

/* ---- failures ----------------------------------------------------------------------------------------- */

/* From the moment the client has sent on. What the library allocates by itself does not fail. */
START_TEST(a_request_is_answered_or_its_connection_ends_whatever_allocation_fails)
{
    static const char put[] = "PUT /a HTTP/1.1\r\n" HOST "Content-Length: 3\r\n\r\nabc";
    bool answered = false;
    for (int n = 0; !answered; n++) {
        ck_assert_int_lt(n, 100);
        teardown();
        setup();
        buf_extend(&t.heard, 4096);
        buf_reset(&t.heard);
        t.later = n % 2 == 0;
        t.fails = true;
        t.fails_after = n;
        run(put, sizeof put - 1, 1);
        answered = heard("<PUT /a 2 sound:abc>");
    }
}
END_TEST

Suite *web_suite(void)
{
    Suite *s = suite_create("web");
    TCase *c = tcase_create("web");
    tcase_add_checked_fixture(c, setup, teardown);
    tcase_set_timeout(c, 30);
    tcase_add_loop_test(c, a_request_comes_whole_or_is_refused, 0, sizeof requests / sizeof requests[0]);
    tcase_add_loop_test(c, a_head_that_can_be_read_in_two_ways_is_refused_or_told_to_be_unsound, 0,
                        sizeof ambiguous / sizeof ambiguous[0]);
    tcase_add_test(c, a_nul_does_not_cut_a_target_short);
    tcase_add_test(c, a_chunk_with_an_extension_is_never_taken_for_other_bytes);
    tcase_add_loop_test(c, requests_of_one_connection_are_answered_in_their_order, 0, 2);
    tcase_add_test(c, a_request_becomes_older_while_it_waits);
    tcase_add_test(c, what_is_refused_at_its_head_is_not_read_and_is_the_last);
    tcase_add_loop_test(c, a_body_longer_than_its_owner_takes_is_refused, 0, 2);
    tcase_add_test(c, a_chunk_whose_first_line_fills_the_buffer_is_refused);
    tcase_add_test(c, pieces_leave_one_after_the_other);
    tcase_add_test(c, a_connection_has_one_answer_in_pieces_after_the_other);
    tcase_add_loop_test(c, a_client_that_goes_in_the_midst_of_an_answer_is_missed, 0, 2);
    tcase_add_loop_test(c, who_does_not_go_on_is_sent_away, 0, sizeof late / sizeof late[0]);
    tcase_add_test(c, nobody_is_sent_away_for_the_time_in_which_the_loop_stood_still);
    tcase_add_test(c, who_does_not_take_his_answer_is_sent_away);
    tcase_add_test(c, a_request_is_answered_or_its_connection_ends_whatever_allocation_fails);
    suite_add_tcase(s, c);
    return s;
}
