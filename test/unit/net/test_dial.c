/* test_dial.c - listening and dialing, on loopback: names, callers nobody answers, no descriptors left. */
#include "fixture.h"

#include "base/mem.h"
#include "lib/asserts.h"
#include "lib/resolver.h"
#include "net/net_internal.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

Suite *dial_suite(void);

static struct net *net;
static struct address at;
static struct net_listener *listener;

/* One end of a connection: how often it was opened, and told of its close. */
static struct end {
    int opened;
    int closed;
} server, client;

static void (*on_both)(void); /* called when both ends are there */

static void end_on_close(struct stream *s, dkv_err err)
{
    (void)err;
    ((struct end *)s->owner)->closed++;
}

static void end_take(struct end *e, struct stream *s)
{
    static const struct stream_events events = {.on_close = end_on_close};
    ck_assert(strncmp(s->peer, "127.0.0.1:", strlen("127.0.0.1:")) == 0);
    s->owner = e;
    s->events = &events;
    e->opened++;
    if (server.opened > 0 && client.opened > 0) {
        on_both();
    }
}

static void on_accept(void *ctx, struct stream *s)
{
    (void)ctx;
    end_take(&server, s);
}

static void on_dialed(void *ctx, struct dial_result result)
{
    (void)ctx;
    struct stream *s = result.stream;
    char peer[32];
    snprintf(peer, sizeof peer, "127.0.0.1:%u", (unsigned)at.port);
    ck_assert_ptr_nonnull(s);
    ck_assert_str_eq(s->peer, peer);
    end_take(&client, s);
}

static void stop(void)
{
    net_stop(net);
}

static void setup(void)
{
    net = fixture_loop();
    fixture_port(&at);
    ck_assert_int_eq(net_listen(net, &at, on_accept, NULL, &listener), DKV_OK);
    on_both = stop;
    server = (struct end){0};
    client = (struct end){0};
}

static void teardown(void)
{
    net_listener_close(listener);
    fixture_free(net);
}

START_TEST(a_name_is_resolved)
{
    struct address by_name = {.host = "localhost", .port = at.port};
    ck_assert_int_eq(net_dial(net, &by_name, 5000, on_dialed, NULL), DKV_OK);
    net_run(net);
    ck_assert_int_eq(client.closed, 1);
}
END_TEST

static int failed_dials;
static struct dial_result failure; /* the last one */

static void on_dial_failed(void *ctx, struct dial_result result)
{
    (void)ctx;
    ck_assert_ptr_null(result.stream);
    failed_dials++;
    failure = result;
    net_stop(net);
}

/* reason: NULL if it depends on the machine's resolver. */
static void dial_nobody(const struct address *to, uint64_t timeout_ms, bool refused, const char *reason)
{
    failed_dials = 0;
    ck_assert_int_eq(net_dial(net, to, timeout_ms, on_dial_failed, NULL), DKV_OK);
    ck_assert_int_eq(failed_dials, 0); /* never from inside the call */
    net_run(net);
    ck_assert_int_eq(failed_dials, 1);
    ck_assert_int_eq(failure.refused, refused);
    ck_assert_ptr_nonnull(failure.reason);
    if (reason != NULL) {
        ck_assert_str_eq(failure.reason, reason);
    }
}

START_TEST(a_refused_dial_is_told_once_and_as_such)
{
    struct address nobody;
    fixture_port(&nobody);
    dial_nobody(&nobody, 5000, true, strerror(ECONNREFUSED));
}
END_TEST

START_TEST(every_address_of_a_name_must_refuse)
{
    struct address nobody;
    fixture_port(&nobody);
    snprintf(nobody.host, sizeof nobody.host, "localhost");
    dial_nobody(&nobody, 5000, true, strerror(ECONNREFUSED));
}
END_TEST

START_TEST(a_bad_name_is_a_failed_dial)
{
    static const struct {
        struct address to;
        const char *reason;
    } cases[] = {
        {{"not a..name", 1}, NULL},
        {{NO_NAME, 1}, "unknown node or service"},
        {{DOWN_NAME, 1}, "permanent failure"}, /* and no refusal by whom we call */
    };
    dial_nobody(&cases[_i].to, 1000, false, cases[_i].reason);
}
END_TEST

static void slow_answer(void *ctx)
{
    (void)ctx;
    resolver_answer(1);
}

START_TEST(a_lookup_may_take_longer_than_a_dial)
{
    struct address slow = {.host = SLOW_NAME, .port = at.port};
    net_timer_set(net_timer_new(net, slow_answer, NULL), net_now_ms(net) + 700);
    ck_assert_int_eq(net_dial(net, &slow, 500, on_dialed, NULL), DKV_OK);
    net_run(net);
    ck_assert_int_eq(client.closed, 1);
}
END_TEST

static void stop_and_answer(void)
{
    stop();
    resolver_answer(1); /* the loop ends only after the lookup */
}

START_TEST(a_name_nobody_answers_for_does_not_keep_others_waiting)
{
    on_both = stop_and_answer;
    struct address slow = {.host = SLOW_NAME, .port = at.port};
    struct address quick = {.host = "localhost", .port = at.port};
    ck_assert_int_eq(net_dial(net, &slow, 10, on_dial_failed, NULL), DKV_OK);
    ck_assert_int_eq(net_dial(net, &quick, 5000, on_dialed, NULL), DKV_OK);
    net_run(net);
    ck_assert_int_eq(client.closed, 1);
}
END_TEST

/* A socket that listens and never accepts, its backlog full: the kernel drops further calls. */
static int deaf_listener(const char *host, struct address *a, int *callers, int n)
{
    fixture_port(a);
    snprintf(a->host, sizeof a->host, "%s", host);
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(a->port)};
    ck_assert_int_eq(inet_pton(AF_INET, host, &to.sin_addr), 1);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(bind(fd, (struct sockaddr *)&to, sizeof to), 0);
    ck_assert_int_eq(listen(fd, 0), 0);
    for (int i = 0; i < n; i++) {
        callers[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        ck_assert(connect(callers[i], (struct sockaddr *)&to, sizeof to) == 0 || errno == EINPROGRESS);
    }
    return fd;
}

static void deaf_close(int fd, const int *callers, int n)
{
    close(fd);
    for (int i = 0; i < n; i++) {
        close(callers[i]);
    }
}

START_TEST(a_dial_nobody_answers_is_given_up)
{
    int callers[4];
    struct address deaf;
    int fd = deaf_listener("127.0.0.1", &deaf, callers, 4);
    dial_nobody(&deaf, 20, false, strerror(ETIMEDOUT));
    deaf_close(fd, callers, 4);
}
END_TEST

START_TEST(an_address_that_refuses_tells_nothing_of_a_silent_one)
{
    int callers[4];
    struct address deaf;
    int fd = deaf_listener(_i == 0 ? "127.0.0.1" : "127.0.0.2", &deaf, callers, 4);
    dial_nobody(&(struct address){TWO_NAME, deaf.port}, 200, false, strerror(ETIMEDOUT));
    deaf_close(fd, callers, 4);
}
END_TEST

static void stop_when_dialed(void *ctx, struct dial_result result)
{
    struct stream *s = result.stream;
    *(bool *)ctx = s != NULL && strncmp(s->peer, "127.0.0.2:", strlen("127.0.0.2:")) == 0;
    net_stop(net);
}

START_TEST(a_silent_address_does_not_hide_the_next_one)
{
    int callers[4];
    struct address deaf;
    struct net_listener *second;
    bool is_second = false;
    int fd = deaf_listener("127.0.0.1", &deaf, callers, 4);
    ck_assert_int_eq(net_listen(net, &(struct address){"127.0.0.2", deaf.port}, on_accept, NULL, &second),
                     DKV_OK);
    ck_assert_int_eq(net_dial(net, &(struct address){TWO_NAME, deaf.port}, 500, stop_when_dialed, &is_second),
                     DKV_OK);
    net_run(net);
    ck_assert(is_second);
    deaf_close(fd, callers, 4);
}
END_TEST

START_TEST(a_port_in_use_is_not_taken_at_another_address_of_the_name)
{
    struct net_listener *second = NULL;
    struct address both = {.host = TWO_NAME, .port = at.port};
    ck_assert_int_eq(net_listen(net, &both, on_accept, NULL, &second), DKV_ADDRESS_IN_USE);
}
END_TEST

START_TEST(a_dial_under_way_at_the_stop_is_told)
{
    int callers[4];
    struct address deaf;
    int fd = deaf_listener("127.0.0.1", &deaf, callers, 4);
    failed_dials = 0;
    ck_assert_int_eq(net_dial(net, &deaf, 60000, on_dial_failed, NULL), DKV_OK);
    ck_assert_int_eq(net_dial(net, &(struct address){"localhost", 1}, 60000, on_dial_failed, NULL), DKV_OK);
    net_stop(net);
    ck_assert_int_eq(failed_dials, 0);
    net_run(net);
    ck_assert_int_eq(failed_dials, 2);
    ck_assert_int_eq(net_dial(net, &deaf, 60000, on_dial_failed, NULL), DKV_CANCELED);
    deaf_close(fd, callers, 4);
}
END_TEST

START_TEST(an_address_in_use_is_told)
{
    struct net_listener *second = NULL;
    ck_assert_int_eq(net_listen(net, &at, on_accept, NULL, &second), DKV_ADDRESS_IN_USE);
    ck_assert_ptr_null(second);
    net_listener_close(listener);
    ck_assert_int_eq(net_listen(net, &at, on_accept, NULL, &listener), DKV_OK); /* free at once */
    struct address nowhere = {.host = "not a..name", .port = 1};
    ck_assert_int_eq(net_listen(net, &nowhere, on_accept, NULL, &second), DKV_CONFIG);
    net_listener_close(NULL);
}
END_TEST

static rlim_t old_limit;
static int turns;

static void allow_descriptors(rlim_t n)
{
    struct rlimit limit;
    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
    old_limit = limit.rlim_cur;
    limit.rlim_cur = n;
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
}

static void count_turn(void *ctx)
{
    (void)ctx;
    turns++;
}

static void on_relief(void *ctx)
{
    (void)ctx;
    ck_assert_int_eq(server.opened, 0);
    ck_assert_int_lt(turns, 20); /* it rests, it does not spin */
    allow_descriptors(old_limit);
}

static void on_accept_stop(void *ctx, struct stream *s)
{
    on_accept(ctx, s);
    net_stop(net);
}

START_TEST(without_descriptors_callers_wait_and_the_loop_rests)
{
    net_listener_close(listener);
    ck_assert_int_eq(net_listen(net, &at, on_accept_stop, NULL, &listener), DKV_OK);
    int caller = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(at.port)};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    ck_assert_int_eq(connect(caller, (struct sockaddr *)&to, sizeof to), 0);
    int first_free = dup(caller);
    close(first_free);
    allow_descriptors((rlim_t)first_free);
    turns = 0;
    net_on_turn(net, count_turn, NULL);
    struct net_timer *relief = net_timer_new(net, on_relief, NULL);
    net_timer_set(relief, net_now_ms(net) + 150);
    net_run(net);
    ck_assert_int_eq(server.closed, 1); /* it was accepted after all */
    net_timer_close(relief);
    close(caller);
}
END_TEST

/* ctx: the caller's descriptor. */
static void stop_when_answered(void *ctx)
{
    char byte;
    if (server.opened > 0 || recv(*(const int *)ctx, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0) {
        net_stop(net);
    }
}

START_TEST(the_last_descriptors_are_not_for_callers)
{
    char byte;
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(at.port)};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int caller = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(connect(caller, (struct sockaddr *)&to, sizeof to), 0);
    int first_free = dup(caller);
    close(first_free);
    allow_descriptors((rlim_t)first_free + NET_FILES_SPARED);
    net_on_turn(net, stop_when_answered, &caller);
    net_run(net);
    allow_descriptors(old_limit);
    ck_assert_int_eq(server.opened, 0);
    ck_assert_int_eq(recv(caller, &byte, 1, 0), 0);
    close(caller);
}
END_TEST

START_TEST(no_memory_neither_listens_nor_dials)
{
    struct net_listener *none = NULL;
    mem_fail_after(0);
    dkv_err listened = net_listen(net, &at, on_accept, NULL, &none);
    dkv_err dialed = net_dial(net, &at, 100, on_dialed, NULL);
    mem_fail_after(1);
    dkv_err later = net_dial(net, &at, 100, on_dial_failed, NULL); /* the stream fails, not the dial */
    mem_fail_after(-1);
    ck_assert_int_eq(listened, DKV_NO_MEMORY);
    ck_assert_int_eq(dialed, DKV_NO_MEMORY);
    ck_assert_int_eq(later, DKV_OK);
    failed_dials = 0;
    net_run(net);
    ck_assert_int_eq(failed_dials, 1);
    ck_assert_str_eq(failure.reason, strerror(ENOMEM));
}
END_TEST

Suite *dial_suite(void)
{
    Suite *s = suite_create("dial");
    TCase *t = tcase_create("dial");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 30);
    tcase_add_test(t, a_name_is_resolved);
    tcase_add_test(t, a_refused_dial_is_told_once_and_as_such);
    tcase_add_test(t, every_address_of_a_name_must_refuse);
    tcase_add_loop_test(t, a_bad_name_is_a_failed_dial, 0, 3);
    tcase_add_test(t, a_lookup_may_take_longer_than_a_dial);
    tcase_add_test(t, a_name_nobody_answers_for_does_not_keep_others_waiting);
    tcase_add_test(t, a_dial_nobody_answers_is_given_up);
    tcase_add_loop_test(t, an_address_that_refuses_tells_nothing_of_a_silent_one, 0, 2);
    tcase_add_test(t, a_silent_address_does_not_hide_the_next_one);
    tcase_add_test(t, a_port_in_use_is_not_taken_at_another_address_of_the_name);
    tcase_add_test(t, a_dial_under_way_at_the_stop_is_told);
    tcase_add_test(t, an_address_in_use_is_told);
    tcase_add_test(t, without_descriptors_callers_wait_and_the_loop_rests);
    tcase_add_test(t, the_last_descriptors_are_not_for_callers);
    tcase_add_test(t, no_memory_neither_listens_nor_dials);
    suite_add_tcase(s, t);
    return s;
}
