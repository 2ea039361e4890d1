/* test_tcp.c - streams, on loopback. */
#include "fixture.h"

#include "base/mem.h"
#include "lib/allocated.h"
#include "lib/asserts.h"
#include "net/net_internal.h"

#include <errno.h>
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

Suite *tcp_suite(void);

/* One end of a connection, with what a test wants to know of it. */
struct end {
    struct net *net;
    struct stream *stream; /* NULL: closed or not open yet */
    struct end *other;
    uint64_t got;
    uint64_t sent;
    uint64_t to_send;
    bool echo;
    bool sips; /* pauses after each read */
    bool stop_at_close;
    int closed;
    int depth; /* inside a call of ours */
    dkv_err err;
    const char *broken;
};

static struct net *net;
static struct address at;
static struct net_listener *listener;
static struct end server;
static struct end client;

/* What byte i of either direction is. */
static uint8_t pattern(uint64_t i)
{
    return (uint8_t)(i * 31 + (i >> 8));
}

/* The next n bytes of what this end sends. */
static struct buf end_bytes(struct end *e, size_t n)
{
    struct buf b = {0};
    uint8_t *at_byte = buf_extend(&b, n);
    ck_assert_ptr_nonnull(at_byte);
    for (size_t i = 0; i < n; i++) {
        at_byte[i] = pattern(e->sent++);
    }
    return b;
}

static void end_write(struct end *e, struct buf *b)
{
    e->depth++;
    e->stream->ops->write(e->stream, b);
    buf_fini(b);
    e->depth--;
}

#define CHUNK 100000u

/* Send the next chunk, and wait for it to drain before the one after. */
static void end_send_more(struct end *e)
{
    while (e->to_send > 0 && e->stream != NULL && e->stream->unsent == 0) {
        size_t n = e->to_send < CHUNK ? (size_t)e->to_send : CHUNK;
        struct buf b = end_bytes(e, n);
        e->to_send -= n;
        end_write(e, &b);
        ck_assert_uint_eq(b.len, 0); /* taken */
    }
}

static void end_on_data(struct stream *s, struct slice bytes)
{
    struct end *e = s->owner;
    ck_assert_int_eq(e->depth, 0);
    bool same = true;
    for (size_t i = 0; i < bytes.len; i++) {
        same &= bytes.data[i] == pattern(e->got++);
    }
    ck_assert(same);
    if (e->sips) {
        s->ops->pause(s, true);
    }
    if (e->echo) {
        struct buf b = {0};
        buf_put(&b, bytes);
        end_write(e, &b);
        if (s->unsent > 1u << 20) {
            s->ops->pause(s, true);
        }
    }
}

static void end_on_drain(struct stream *s)
{
    struct end *e = s->owner;
    ck_assert_int_eq(e->depth, 0);
    ck_assert_uint_eq(s->unsent, 0);
    s->ops->pause(s, false);
    end_send_more(e);
}

static void end_on_close(struct stream *s, dkv_err err)
{
    struct end *e = s->owner;
    ck_assert_int_eq(e->depth, 0);
    e->closed++;
    e->err = err;
    e->broken = s->broken;
    e->stream = NULL;
    if (e->stop_at_close) {
        net_stop(e->net);
    }
}

static const struct stream_events end_events = {
    .on_data = end_on_data,
    .on_drain = end_on_drain,
    .on_close = end_on_close,
};

static void end_take(struct end *e, struct stream *s)
{
    ck_assert_ptr_nonnull(s);
    s->owner = e;
    s->events = &end_events;
    e->stream = s;
    e->net = net;
}

/* Called when both ends are there. */
static void (*on_both)(void);

static void check_both(void)
{
    if (server.stream != NULL && client.stream != NULL && on_both != NULL) {
        on_both();
    }
}

static void on_accept(void *ctx, struct stream *s)
{
    (void)ctx;
    end_take(&server, s);
    check_both();
}

static void on_dialed(void *ctx, struct dial_result result)
{
    (void)ctx;
    end_take(&client, result.stream);
    check_both();
}

static void setup(void)
{
    net = fixture_loop();
    fixture_port(&at);
    ck_assert_int_eq(net_listen(net, &at, on_accept, NULL, &listener), DKV_OK);
    on_both = NULL;
    server = (struct end){0};
    client = (struct end){0};
}

static void teardown(void)
{
    net_listener_close(listener);
    fixture_free(net);
}

static void connect_both(void)
{
    ck_assert_int_eq(net_dial(net, &at, 5000, on_dialed, NULL), DKV_OK);
}

#define MUCH (10u << 20)

static void check_echo_done(void *ctx)
{
    (void)ctx;
    if (client.got == MUCH) {
        net_stop(net);
    }
}

static void begin_echo(void)
{
    server.echo = true;
    client.to_send = MUCH;
    end_send_more(&client);
}

START_TEST(ten_megabytes_come_back_through_backpressure)
{
    on_both = begin_echo;
    net_on_turn(net, check_echo_done, NULL);
    connect_both();
    net_run(net);
    ck_assert_uint_eq(client.got, MUCH);
    ck_assert_uint_eq(server.got, MUCH);
    ck_assert_int_eq(client.closed, 1);
    ck_assert_int_eq(client.err, DKV_CANCELED);
    ck_assert_int_eq(server.closed, 1);
}
END_TEST

#define APPETITE 1000u

static size_t end_appetite(struct stream *s)
{
    (void)s;
    return APPETITE;
}

static void end_on_little(struct stream *s, struct slice bytes)
{
    ck_assert_uint_le(bytes.len, APPETITE);
    end_on_data(s, bytes);
    if (server.got == CHUNK) {
        net_stop(net);
    }
}

static void begin_feeding_one_who_wants_little(void)
{
    static const struct stream_events events = {
        .on_data = end_on_little, .appetite = end_appetite, .on_close = end_on_close};
    server.stream->events = &events;
    client.to_send = CHUNK;
    end_send_more(&client);
}

START_TEST(no_more_is_read_at_once_than_the_owner_wants)
{
    on_both = begin_feeding_one_who_wants_little;
    connect_both();
    net_run(net);
    ck_assert_uint_eq(server.got, CHUNK);
}
END_TEST

static void begin_flood_of_the_deaf(void)
{
    server.stream->ops->pause(server.stream, true);
    struct buf b = end_bytes(&client, MUCH);
    end_write(&client, &b);
    ck_assert_uint_gt(client.stream->unsent, 0); /* more than the kernel holds */
    ck_assert_uint_lt(client.stream->unsent, MUCH);
}

static int turns;

static void unpause_after_some_turns(void *ctx)
{
    (void)ctx;
    turns++;
    if (turns == 20 && server.stream != NULL) {
        ck_assert_uint_eq(server.got, 0);
        server.stream->ops->pause(server.stream, false);
    }
    if (server.got == MUCH) {
        net_stop(net);
    }
}

static struct net_timer *ticker;

static void on_tick(void *ctx)
{
    (void)ctx;
    net_timer_set(ticker, net_now_ms(net) + 1);
}

START_TEST(a_paused_stream_hears_nothing_until_it_is_resumed)
{
    turns = 0;
    on_both = begin_flood_of_the_deaf;
    ticker = net_timer_new(net, on_tick, NULL);
    net_timer_set(ticker, net_now_ms(net) + 1);
    net_on_turn(net, unpause_after_some_turns, NULL);
    connect_both();
    net_run(net);
    ck_assert_uint_eq(server.got, MUCH);
    net_timer_close(ticker);
}
END_TEST

static void flood_and_close(void)
{
    size_t before = allocated();
    begin_flood_of_the_deaf();
    struct buf more = end_bytes(&client, MUCH);
    end_write(&client, &more);
    ck_assert_uint_gt(allocated(), before + MUCH);
    client.stop_at_close = true;
    client.stream->ops->close(client.stream, false);
    ck_assert_uint_lt(allocated(), before + CHUNK);
}

/* Who closes one to make room may use that room in the same turn. */
START_TEST(what_a_closed_stream_had_to_send_is_freed_at_once)
{
    on_both = flood_and_close;
    connect_both();
    net_run(net);
    ck_assert_int_eq(client.closed, 1);
}
END_TEST

static void begin_flood_of_the_deaf_to_the_end(void)
{
    begin_flood_of_the_deaf();
    client.stop_at_close = true;
}

START_TEST(a_dialed_stream_breaks_when_the_other_end_takes_nothing)
{
    on_both = begin_flood_of_the_deaf_to_the_end;
    connect_both();
    uint64_t begin = net_now_ms(net);
    net_run(net); /* the test's time bounds it from above */
    ck_assert_uint_ge(net_now_ms(net) - begin, LINK_STALL_MS - 1000);
    ck_assert_int_eq(client.closed, 1);
    ck_assert_int_ne(client.err, DKV_OK);
    ck_assert_int_ne(client.err, DKV_CANCELED);
    ck_assert_pstr_eq(client.broken, strerror(ETIMEDOUT));
}
END_TEST

static void write_and_close_with_linger(void)
{
    struct buf b = end_bytes(&client, MUCH);
    end_write(&client, &b);
    client.stream->ops->close(client.stream, true);
    client.stream->ops->close(client.stream, true); /* twice is fine */
    ck_assert_int_eq(client.closed, 0);
    struct buf late = {0};
    buf_put_text(&late, "never sent");
    end_write(&client, &late);
    ck_assert_uint_eq(late.len, 0);
    server.to_send = 1000; /* unread bytes must not cut the other direction short */
    end_send_more(&server);
    server.stop_at_close = true;
}

#define SIPPING_MS 2500u /* longer than a lingering stream waits for one who takes nothing */

static uint64_t sips_until_ms;

static void on_sip(void *ctx)
{
    (void)ctx;
    uint64_t now = net_now_ms(net);
    net_timer_set(ticker, now + (now < sips_until_ms ? 200 : 1));
    if (server.stream != NULL) {
        server.stream->ops->pause(server.stream, false);
    }
}

static void write_to_one_who_sips(void)
{
    server.sips = true;
    server.stop_at_close = true;
    struct buf b = end_bytes(&client, MUCH); /* more than the kernel holds */
    end_write(&client, &b);
    client.stream->ops->close(client.stream, true);
    sips_until_ms = net_now_ms(net) + SIPPING_MS;
    on_sip(NULL);
}

START_TEST(a_lingering_close_cuts_nothing_off_that_is_still_read)
{
    on_both = write_to_one_who_sips;
    ticker = net_timer_new(net, on_sip, NULL);
    connect_both();
    net_run(net);
    ck_assert_uint_eq(server.got, MUCH);
    ck_assert_int_eq(server.err, DKV_OK);
    net_timer_close(ticker);
}
END_TEST

/* As a process that is frozen: the next thing that the loop sees is that the time is over. */
static void linger_and_stand_still(void)
{
    write_and_close_with_linger();
    uv_sleep(NET_LINGER_MS);
}

START_TEST(what_was_written_before_a_lingering_close_arrives)
{
    on_both = _i == 0 ? write_and_close_with_linger : linger_and_stand_still;
    connect_both();
    net_run(net);
    ck_assert_uint_eq(server.got, MUCH);
    ck_assert_int_eq(server.err, DKV_OK);
    ck_assert_int_eq(client.closed, 1);
    ck_assert_uint_eq(client.got, 0);
}
END_TEST

static void close_at_once(void)
{
    client.stream->ops->close(client.stream, false);
    client.stream->ops->close(client.stream, true);
    ck_assert_int_eq(client.closed, 0); /* never from inside the call */
    server.stop_at_close = true;
}

START_TEST(the_other_end_sees_an_orderly_close)
{
    on_both = close_at_once;
    connect_both();
    net_run(net);
    ck_assert_int_eq(client.closed, 1);
    ck_assert_int_eq(client.err, DKV_CANCELED);
    ck_assert_int_eq(server.closed, 1);
    ck_assert_int_eq(server.err, DKV_OK);
    ck_assert_ptr_null(client.broken);
    ck_assert_ptr_null(server.broken);
}
END_TEST

static void linger_to_the_deaf(void)
{
    server.stream->ops->pause(server.stream, true);
    client.stream->ops->close(client.stream, true);
    client.stop_at_close = true;
}

START_TEST(a_lingering_close_ends_though_the_other_end_stays)
{
    on_both = linger_to_the_deaf;
    connect_both();
    net_run(net); /* two seconds */
    ck_assert_int_eq(client.closed, 1);
}
END_TEST

static void write_half_a_message(void)
{
    struct buf b = {0};
    mem_fail_after(0);
    buf_put_text(&b, "lost");
    mem_fail_after(-1);
    end_write(&client, &b);
    client.stop_at_close = true;
}

START_TEST(a_message_that_found_no_memory_closes_the_stream)
{
    on_both = write_half_a_message;
    connect_both();
    net_run(net);
    ck_assert_int_eq(client.err, DKV_NO_MEMORY);
    ck_assert_uint_eq(server.got, 0);
}
END_TEST

static void check_names(void)
{
    ck_assert(strncmp(client.stream->peer, "127.0.0.1:", 10) == 0);
    ck_assert_int_eq(atoi(client.stream->peer + 10), at.port);
    ck_assert(strncmp(server.stream->peer, "127.0.0.1:", 10) == 0);
    net_stop(net);
}

START_TEST(streams_know_their_peer)
{
    on_both = check_names;
    connect_both();
    net_run(net);
}
END_TEST

/* Of this process's connections, how many does the kernel probe, and which stalls does it bear? */
static void count_probed(void)
{
    unsigned probed = 0;
    unsigned stalls_ms = 0;
    for (int fd = 0; fd < 100; fd++) {
        struct sockaddr_storage peer;
        socklen_t len = sizeof peer;
        int on = 0;
        socklen_t on_len = sizeof on;
        probed += getpeername(fd, (struct sockaddr *)&peer, &len) == 0 && peer.ss_family == AF_INET &&
                  getsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, &on_len) == 0 && on != 0;
        unsigned stall_ms = 0;
        len = sizeof stall_ms;
        if (getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &stall_ms, &len) == 0) {
            stalls_ms += stall_ms;
        }
    }
    ck_assert_uint_eq(probed, 2);
    ck_assert_uint_eq(stalls_ms, LINK_STALL_MS + CONN_WRITE_STALL_MS);
    net_stop(net);
}

START_TEST(an_end_that_vanished_without_a_word_is_noticed)
{
    on_both = count_probed;
    connect_both();
    net_run(net);
}
END_TEST

Suite *tcp_suite(void)
{
    Suite *s = suite_create("tcp");
    TCase *t = tcase_create("tcp");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 30);
    tcase_add_test(t, ten_megabytes_come_back_through_backpressure);
    tcase_add_test(t, no_more_is_read_at_once_than_the_owner_wants);
    tcase_add_test(t, a_paused_stream_hears_nothing_until_it_is_resumed);
    tcase_add_test(t, what_a_closed_stream_had_to_send_is_freed_at_once);
    tcase_add_test(t, a_dialed_stream_breaks_when_the_other_end_takes_nothing);
    tcase_add_loop_test(t, what_was_written_before_a_lingering_close_arrives, 0, 2);
    tcase_add_test(t, a_lingering_close_cuts_nothing_off_that_is_still_read);
    tcase_add_test(t, the_other_end_sees_an_orderly_close);
    tcase_add_test(t, a_lingering_close_ends_though_the_other_end_stays);
    tcase_add_test(t, a_message_that_found_no_memory_closes_the_stream);
    tcase_add_test(t, streams_know_their_peer);
    tcase_add_test(t, an_end_that_vanished_without_a_word_is_noticed);
    suite_add_tcase(s, t);
    return s;
}
