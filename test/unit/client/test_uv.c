/* test_uv.c - the transport against a server on the loopback, which is a thread that misbehaves on purpose.
 */
#include "suites.h"

#include "base/mem.h"
#include "client/uv_internal.h"
#include "lib/resolver.h"
#include "proto/native.h"

#include <arpa/inet.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

enum server_mood {
    SERVER_HONEST,
    SERVER_RUBBISH,       /* answers what is no dkv protocol */
    SERVER_SILENT,        /* accepts and says nothing */
    SERVER_CLOSES,        /* greets, then closes in the middle of the answer */
    SERVER_FLOODS,        /* greets, then sends answers to nothing, faster than they are read */
    SERVER_NEVER_ACCEPTS, /* there is no server: the port is closed */
};

struct server {
    enum server_mood mood;
    int listener;
    uint16_t port;
    pthread_t thread;
    pthread_mutex_t gate; /* who holds it holds back answers, but for the greeting */
    unsigned requests;    /* without HELLOs; read after the join */
};

static void server_answer(struct server *s, int fd, uint32_t id, const struct request *req)
{
    struct buf body = {0};
    struct buf out = {0};
    if (req->op == OP_HELLO) {
        pack_put_map(&body, 2);
        pack_put_str(&body, "cluster");
        pack_put_u64(&body, 1);
        pack_put_str(&body, "node");
        pack_put_str(&body, "n1");
    } else {
        pthread_mutex_lock(&s->gate);
        pthread_mutex_unlock(&s->gate);
        s->requests++;
        buf_put(&body, req->key); /* a get brings the key back */
    }
    native_put_reply(
        &out, id,
        &(struct reply){.value = buf_slice(&body), .node = slice_str("n1"), .leader = slice_str("n2")});
    bool cut = s->mood == SERVER_CLOSES && req->op != OP_HELLO;
    ck_assert_int_ge(send(fd, out.data, cut ? out.len / 2 : out.len, MSG_NOSIGNAL), 0);
    if (cut) {
        shutdown(fd, SHUT_RDWR);
    }
    buf_fini(&body);
    buf_fini(&out);
}

static void server_flood(int fd)
{
    struct buf out = {0};
    while (out.len < (1u << 20)) {
        native_put_reply(&out, 99, &(struct reply){0});
    }
    while (send(fd, out.data, out.len, MSG_NOSIGNAL) > 0) {
    }
    buf_fini(&out);
}

static void server_serve_honestly(struct server *s, int fd)
{
    uint8_t chunk[4096];
    struct buf in = {0};
    struct pack_scan scan = {0};
    ssize_t n;
    while ((n = read(fd, chunk, sizeof chunk)) > 0) {
        size_t len = 0;
        buf_put(&in, slice_of(chunk, (size_t)n));
        while (in.len > 0 && pack_scan(&scan, buf_slice(&in), REQUEST_BYTES_MAX, &len) == DKV_OK) {
            uint32_t id = 0;
            struct request req;
            ck_assert_int_eq(native_parse_request(slice_of(in.data, len), &id, &req, NULL), DKV_OK);
            if (s->mood == SERVER_FLOODS && req.op != OP_HELLO) {
                server_flood(fd);
            } else {
                server_answer(s, fd, id, &req);
            }
            buf_consume(&in, len);
            scan = (struct pack_scan){0};
        }
    }
    buf_fini(&in);
}

static void *server_run(void *arg)
{
    struct server *s = arg;
    int fd;
    while ((fd = accept(s->listener, NULL, NULL)) >= 0) {
        uint8_t ignored[4096];
        if (s->mood == SERVER_RUBBISH) {
            ck_assert_int_gt(send(fd, "-ERR unknown command\r\n", 22, MSG_NOSIGNAL), 0);
        }
        if (s->mood == SERVER_HONEST || s->mood == SERVER_CLOSES || s->mood == SERVER_FLOODS) {
            server_serve_honestly(s, fd);
        } else {
            while (read(fd, ignored, sizeof ignored) > 0) {
            }
        }
        close(fd);
    }
    return NULL;
}

static void server_start(struct server *s, enum server_mood mood)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    *s = (struct server){.mood = mood, .listener = socket(AF_INET, SOCK_STREAM, 0)};
    pthread_mutex_init(&s->gate, NULL);
    ck_assert_int_eq(bind(s->listener, (struct sockaddr *)&at, sizeof at), 0);
    ck_assert_int_eq(getsockname(s->listener, (struct sockaddr *)&at, &len), 0);
    s->port = ntohs(at.sin_port);
    if (mood != SERVER_NEVER_ACCEPTS) { /* else bound and closed to everybody */
        ck_assert_int_eq(listen(s->listener, 16), 0);
        ck_assert_int_eq(pthread_create(&s->thread, NULL, server_run, s), 0);
    }
}

static void server_stop(struct server *s)
{
    shutdown(s->listener, SHUT_RDWR);
    if (s->mood != SERVER_NEVER_ACCEPTS) {
        pthread_join(s->thread, NULL);
    }
    close(s->listener);
}

/* What a put and a get come to when the first endpoint is in a mood and the second, if any, is honest. */
static const struct mood_case {
    enum server_mood first;
    bool second;
    dkv_err put;
    dkv_err get;
} moods[] = {
    {SERVER_HONEST, false, DKV_OK, DKV_OK},
    {SERVER_NEVER_ACCEPTS, false, DKV_UNAVAILABLE, DKV_UNAVAILABLE},
    {SERVER_NEVER_ACCEPTS, true, DKV_OK, DKV_OK},
    {SERVER_RUBBISH, false, DKV_UNAVAILABLE, DKV_UNAVAILABLE},
    {SERVER_RUBBISH, true, DKV_OK, DKV_OK},
    {SERVER_SILENT, false, DKV_UNAVAILABLE, DKV_UNAVAILABLE},
    {SERVER_SILENT, true, DKV_OK, DKV_OK},
    {SERVER_CLOSES, false, DKV_UNKNOWN, DKV_UNAVAILABLE},
    {SERVER_CLOSES, true, DKV_UNKNOWN, DKV_OK},
    {SERVER_FLOODS, false, DKV_UNKNOWN, DKV_UNAVAILABLE},
};

static dkv_err mood_call(const struct server *servers, size_t n, enum op op)
{
    struct address endpoints[2];
    for (size_t i = 0; i < n; i++) {
        endpoints[i] = (struct address){.port = servers[i].port};
        memcpy(endpoints[i].host, "localhost", sizeof "localhost"); /* which may be ::1 first */
    }
    const struct client_config config = {.endpoints = endpoints, .endpoint_count = n, .timeout_ms = 400};
    struct request req = {.op = op, .key = slice_str("key")};
    struct reply rep;
    struct buf keep = {0};
    dkv_err err = client_call_wait(&config, &req, &rep, &keep);
    ck_assert_int_eq(err, rep.err);
    if (err == DKV_OK) {
        ck_assert(slice_eq(rep.value, slice_str("key")));
        ck_assert(slice_eq(rep.leader, slice_str("n2")));
    } else {
        ck_assert_uint_gt(rep.detail.len, 0);
    }
    buf_fini(&keep);
    return err;
}

START_TEST(a_call_comes_to_what_the_endpoints_allow)
{
    const struct mood_case *m = &moods[_i];
    struct server servers[2];
    server_start(&servers[0], m->first);
    server_start(&servers[1], SERVER_HONEST);
    size_t n = m->second ? 2 : 1;
    ck_assert_int_eq(mood_call(servers, n, OP_PUT), m->put);
    ck_assert_int_eq(mood_call(servers, n, OP_GET), m->get);
    server_stop(&servers[0]);
    server_stop(&servers[1]);
}
END_TEST

START_TEST(an_unresolvable_name_is_unavailable)
{
    struct address nowhere = {.host = NO_NAME, .port = 1};
    const struct client_config config = {.endpoints = &nowhere, .endpoint_count = 1, .timeout_ms = 300};
    struct request req = {.op = OP_PUT, .key = slice_str("key")};
    struct reply rep;
    struct buf keep = {0};
    ck_assert_int_eq(client_call_wait(&config, &req, &rep, &keep), DKV_UNAVAILABLE);
    buf_fini(&keep);
}
END_TEST

/* A program of its own on the loop, which asks just before the loop would wait. */
struct late {
    uv_prepare_t prepare;
    struct client *client;
    struct client_call call;
};

static void late_on_answer(struct client_call *call)
{
    struct late *l = CONTAINER(call, struct late, call);
    client_close(l->client, NULL, NULL);
}

static void late_on_prepare(uv_prepare_t *prepare)
{
    struct late *l = prepare->data;
    client_call(l->client, &l->call);
    uv_close((uv_handle_t *)prepare, NULL);
}

START_TEST(a_call_is_begun_wherever_the_loop_is_in_its_turn)
{
    uv_loop_t loop;
    struct address nobody = {.host = "127.0.0.1", .port = 1};
    const struct client_config config = {.endpoints = &nobody, .endpoint_count = 1, .timeout_ms = 50};
    struct late l = {.call = {.request = {.op = OP_GET, .key = slice_str("key")}, .cb = late_on_answer}};
    ck_assert_int_eq(uv_loop_init(&loop), 0);
    uv_prepare_init(&loop, &l.prepare);
    l.prepare.data = &l;
    l.client =
        _i == 0 ? client_uv_new(&loop, &config) : NULL; /* callbacks run in the order they were begun in */
    uv_prepare_start(&l.prepare, late_on_prepare);
    l.client = _i == 0 ? l.client : client_uv_new(&loop, &config);
    uv_run(&loop, UV_RUN_DEFAULT); /* it ends when the client was closed, by the answer */
    ck_assert_int_eq(l.call.reply.err, DKV_UNAVAILABLE);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
}
END_TEST

/* The process stands still from the request until long after its answer has come. */
START_TEST(an_answer_that_has_come_counts_before_its_deadline)
{
    uv_loop_t loop;
    struct server server;
    server_start(&server, SERVER_HONEST);
    struct address at = {.host = "127.0.0.1", .port = server.port};
    const struct client_config config = {.endpoints = &at, .endpoint_count = 1, .timeout_ms = 20000};
    struct late l = {.call = {.request = {.op = OP_PUT, .key = slice_str("key")}, .cb = late_on_answer}};
    ck_assert_int_eq(uv_loop_init(&loop), 0);
    l.client = client_uv_new(&loop, &config);
    pthread_mutex_lock(&server.gate);
    client_call(l.client, &l.call);
    while (!l.call.sent) {
        uv_run(&loop, UV_RUN_NOWAIT);
    }
    pthread_mutex_unlock(&server.gate);
    ck_assert_int_eq(poll(&(struct pollfd){.fd = uv_backend_fd(&loop), .events = POLLIN}, 1, 20000), 1);
    l.call.request.timeout_ms = 1;
    l.call.begun_ms = 0;
    l.call.deadline_ms = 1;
    l.client->armed_ms = 0;
    client_touch(l.client); /* as the timer does */
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(l.call.reply.err, DKV_OK);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
    server_stop(&server);
}
END_TEST

/* The first lookup ends once the client has lost its patience; later ones only when the call has ended. */
static void slow_on_prepare(uv_prepare_t *prepare)
{
    struct late *l = prepare->data;
    if (pool_is_overdue(&l->client->core, 0)) {
        resolver_answer(1);
    }
}

static void slow_on_answer(struct client_call *call)
{
    struct late *l = CONTAINER(call, struct late, call);
    resolver_answer(UINT_MAX);
    uv_close((uv_handle_t *)&l->prepare, NULL);
    late_on_answer(call);
}

START_TEST(a_slow_name_server_only_delays_a_call)
{
    uv_loop_t loop;
    struct server server;
    server_start(&server, SERVER_HONEST);
    struct address slow = {.host = SLOW_NAME, .port = server.port};
    const struct client_config config = {.endpoints = &slow, .endpoint_count = 1, .timeout_ms = 3000};
    struct late l = {.call = {.request = {.op = OP_PUT, .key = slice_str("key")}, .cb = slow_on_answer}};
    ck_assert_int_eq(uv_loop_init(&loop), 0);
    uv_prepare_init(&loop, &l.prepare);
    l.prepare.data = &l;
    uv_prepare_start(&l.prepare, slow_on_prepare);
    l.client = client_uv_new(&loop, &config);
    client_call(l.client, &l.call);
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(l.call.reply.err, DKV_OK);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
    server_stop(&server);
}
END_TEST

START_TEST(without_memory_a_client_is_not_made)
{
    struct address endpoint = {.host = "127.0.0.1", .port = 1};
    const struct client_config config = {.endpoints = &endpoint, .endpoint_count = 1, .timeout_ms = 50};
    for (int n = 0; n < 3; n++) {
        struct reply rep;
        struct buf keep = {0};
        struct request req = {.op = OP_GET, .key = slice_str("key")};
        mem_fail_after(n);
        dkv_err err = client_call_wait(&config, &req, &rep, &keep);
        mem_fail_after(-1);
        ck_assert_int_eq(err, DKV_NO_MEMORY);
        buf_fini(&keep);
    }
}
END_TEST

static const struct {
    enum op op;
    dkv_err answered;
    dkv_err told;
} unkept[] = {
    {OP_GET, DKV_OK, DKV_NO_MEMORY},
    {OP_PUT, DKV_OK, DKV_UNKNOWN},
    {OP_PUT, DKV_CONDITION, DKV_CONDITION},
};

START_TEST(an_answer_that_cannot_be_kept_does_not_deny_a_write)
{
    struct client_call call = {.request.op = unkept[_i].op};
    struct reply rep;
    struct buf keep = {0};
    call.reply = (struct reply){.err = unkept[_i].answered, .node = slice_str("n1")};
    mem_fail_after(0);
    client_keep_reply(&call, &rep, &keep);
    mem_fail_after(-1);
    ck_assert_int_eq(rep.err, unkept[_i].told);
    ck_assert_uint_eq(rep.node.len, 0);
    buf_fini(&keep);
}
END_TEST

Suite *uv_suite(void)
{
    Suite *s = suite_create("uv");
    TCase *t = tcase_create("loopback");
    tcase_set_timeout(t, 30);
    tcase_add_loop_test(t, a_call_comes_to_what_the_endpoints_allow, 0, sizeof moods / sizeof moods[0]);
    tcase_add_test(t, an_unresolvable_name_is_unavailable);
    tcase_add_test(t, a_slow_name_server_only_delays_a_call);
    tcase_add_loop_test(t, a_call_is_begun_wherever_the_loop_is_in_its_turn, 0, 2);
    tcase_add_test(t, an_answer_that_has_come_counts_before_its_deadline);
    tcase_add_test(t, without_memory_a_client_is_not_made);
    tcase_add_loop_test(t, an_answer_that_cannot_be_kept_does_not_deny_a_write, 0,
                        sizeof unkept / sizeof unkept[0]);
    suite_add_tcase(s, t);
    return s;
}
