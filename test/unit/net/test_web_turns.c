/* test_web_turns.c - requests of many connections that end in the same moment. */
#include "fixture.h"

#include "lib/asserts.h"
#include "net/web_internal.h"

Suite *web_turns_suite(void);

#define LONG_ONES  8u
#define CLIENTS    (LONG_ONES + 1) /* the last has a short body */
#define LONG_BYTES (WEB_TURN_BYTES / 2)

struct client {
    struct stream *stream; /* NULL: not there yet, or gone */
    size_t body_bytes;
    struct buf heard;
};

static struct {
    struct net *net;
    struct net_web *web;
    struct net_timer *timer;
    struct client clients[CLIENTS];
    bool close_early; /* while some wait */
    bool is_slow;     /* all bodies are short, and each answer takes all the time there is */
    bool released;    /* the last bytes are sent */
    bool closing;
    unsigned closed; /* connections */
    unsigned long_ones;
    unsigned long_ones_at_turn; /* so many when this turn began */
    unsigned most_in_a_turn;
    unsigned before_short; /* long ones */
} t;

static void owner_on_head(void *ctx, struct web_request *r)
{
    (void)ctx;
    r->body_max = LONG_BYTES;
}

static void owner_on_request(void *ctx, struct web_request *r)
{
    struct buf fields = {0};
    (void)ctx;
    ck_assert_uint_eq(t.web->handed % LONG_BYTES, 0); /* the short one takes no room */
    t.before_short = r->body.len == LONG_BYTES ? t.before_short : t.long_ones;
    t.long_ones += r->body.len == LONG_BYTES || t.is_slow;
    t.web->until_us = t.is_slow ? 0 : t.web->until_us;
    r->ops->answer(r, &(struct web_answer){.status = 200, .fields = &fields, .last = true});
}

static const struct web_events owner_events = {.on_head = owner_on_head, .on_request = owner_on_request};

/* ---- clients ------------------------------------------------------------------------------------------ */

static struct client *client_of(const struct stream *s)
{
    struct client *c = t.clients;
    while (c->stream != s) {
        c++;
    }
    return c;
}

static void client_on_data(struct stream *s, struct slice bytes)
{
    buf_put(&client_of(s)->heard, bytes);
}

static void client_on_close(struct stream *s, dkv_err err)
{
    (void)err;
    client_of(s)->stream = NULL;
    if (++t.closed == CLIENTS && t.closing) {
        net_stop(t.net);
    }
}

static const struct stream_events client_events = {.on_data = client_on_data, .on_close = client_on_close};

static void client_send(const struct client *c, bool head, size_t body_bytes)
{
    struct buf bytes = {0};
    if (head) {
        buf_printf(&bytes, "PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: %zu\r\n\r\n", c->body_bytes);
    }
    memset(buf_extend(&bytes, body_bytes), 'x', body_bytes);
    c->stream->ops->write(c->stream, &bytes);
    buf_fini(&bytes);
}

static void client_on_dialed(void *ctx, struct dial_result result)
{
    struct client *c = ctx;
    struct stream *s = result.stream;
    ck_assert_ptr_nonnull(s);
    c->stream = s;
    s->events = &client_events;
    client_send(c, true, c->body_bytes - 1);
}

static unsigned heard(const char *status)
{
    unsigned n = 0;
    for (unsigned i = 0; i < CLIENTS; i++) {
        n += slice_has_prefix(buf_slice(&t.clients[i].heard), slice_str(status));
    }
    return n;
}

/* ---- the loop ----------------------------------------------------------------------------------------- */

static void nothing(void *ctx)
{
    (void)ctx;
}

static void on_turn(void *ctx)
{
    (void)ctx;
    if (t.closing) {
        return;
    }
    net_web_turn(t.web);
    unsigned in_turn = t.long_ones - t.long_ones_at_turn;
    t.most_in_a_turn = in_turn > t.most_in_a_turn ? in_turn : t.most_in_a_turn;
    t.long_ones_at_turn = t.long_ones;
    if (!t.released && t.web->held == LONG_ONES * (t.clients[0].body_bytes - 1) + WEB_TINY_BYTES - 1) {
        t.released = true;
        for (unsigned i = 0; i < CLIENTS; i++) {
            client_send(&t.clients[i], false, 1);
        }
    }
    bool waits = !list_empty(t.is_slow ? &t.web->tiny : &t.web->whole);
    ck_assert(!waits || net_web_deadline(t.web) == 0);
    t.closing = t.close_early ? waits : t.closed == CLIENTS;
    net_timer_set(t.timer, t.closing ? UINT64_MAX : net_web_deadline(t.web));
    if (t.closing) {
        net_web_close(t.web, nothing, NULL);
    }
    if (t.closed == CLIENTS) {
        net_stop(t.net);
    }
}

static void run(void)
{
    struct address at;
    t.net = fixture_loop();
    fixture_port(&at);
    ck_assert_int_eq(net_web_open(t.net, &at, &owner_events, NULL, &t.web), DKV_OK);
    t.timer = net_timer_new(t.net, nothing, NULL);
    for (unsigned i = 0; i < CLIENTS; i++) {
        t.clients[i].body_bytes = i < LONG_ONES && !t.is_slow ? LONG_BYTES : WEB_TINY_BYTES;
        ck_assert_int_eq(net_dial(t.net, &at, 1000, client_on_dialed, &t.clients[i]), DKV_OK);
    }
    net_on_turn(t.net, on_turn, NULL);
    net_run(t.net);
    net_timer_close(t.timer);
    fixture_free(t.net);
}

static void teardown(void)
{
    for (unsigned i = 0; i < CLIENTS; i++) {
        buf_fini(&t.clients[i].heard);
    }
    memset(&t, 0, sizeof t);
}

START_TEST(long_bodies_take_turns_and_a_short_one_passes_them)
{
    run();
    ck_assert_uint_eq(heard("HTTP/1.1 200"), CLIENTS);
    ck_assert_uint_eq(t.most_in_a_turn, WEB_TURN_BYTES / LONG_BYTES);
    ck_assert_uint_lt(t.before_short, LONG_ONES);
}
END_TEST

START_TEST(those_that_wait_are_refused_when_the_port_closes)
{
    t.close_early = true;
    run();
    ck_assert_uint_lt(t.long_ones, LONG_ONES);
    ck_assert_uint_eq(heard("HTTP/1.1 503"), LONG_ONES - t.long_ones);
}
END_TEST

START_TEST(short_requests_take_turns_when_their_answers_take_long)
{
    t.is_slow = true;
    t.close_early = _i == 1;
    run();
    ck_assert_uint_le(t.most_in_a_turn, 2); /* one when the port is read, one at the end of the turn */
    ck_assert(t.close_early == (t.long_ones < CLIENTS));
    ck_assert_uint_eq(heard(t.close_early ? "HTTP/1.1 503" : "HTTP/1.1 200"),
                      t.close_early ? CLIENTS - t.long_ones : CLIENTS);
}
END_TEST

Suite *web_turns_suite(void)
{
    Suite *s = suite_create("web_turns");
    TCase *c = tcase_create("web_turns");
    tcase_add_checked_fixture(c, NULL, teardown);
    tcase_set_timeout(c, 30);
    tcase_add_test(c, long_bodies_take_turns_and_a_short_one_passes_them);
    tcase_add_test(c, those_that_wait_are_refused_when_the_port_closes);
    tcase_add_loop_test(c, short_requests_take_turns_when_their_answers_take_long, 0, 2);
    suite_add_tcase(s, c);
    return s;
}
