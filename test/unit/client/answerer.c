/* answerer.c - see answerer.h. */
#include "answerer.h"

#include "lib/asserts.h"
#include "proto/native.h"
#include "proto/token.h"
#include "proto/txn.h"
#include "proto/watched.h"

#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define CONNS 64

struct answerer_conn {
    int fd;
    struct buf in;
    struct pack_scan scan;
};

static void answer_hello(struct buf *body)
{
    pack_put_map(body, 4);
    pack_put_str(body, "cluster");
    pack_put_u64(body, 1);
    pack_put_str(body, "node");
    pack_put_str(body, "n1");
    pack_put_str(body, "now");
    pack_put_u64(body, 1000000);
    pack_put_str(body, "exactly_once");
    pack_put_bool(body, true);
}

static void answer_page(const struct request *req, struct buf *body)
{
    bool last = req->from.len > 0;
    pack_put_map(body, last ? 1 : 2);
    pack_put_str(body, "items");
    pack_put_array(body, 2);
    for (unsigned i = 0; i < 2; i++) {
        const char *key = last ? (i == 0 ? "c" : "d") : (i == 0 ? "a" : "b");
        pack_put_array(body, req->keys_only ? 1 : 4);
        pack_put_bin(body, slice_str(key));
        if (!req->keys_only) {
            pack_put_bin(body, slice_str("value"));
            pack_put_u64(body, 7);
            pack_put_u64(body, 3);
        }
    }
    if (!last) {
        pack_put_str(body, "next");
        pack_put_bin(body, slice_str("c"));
    }
}

static void answer_results(const struct request *req, struct buf *body)
{
    struct txn_reader r;
    txn_reader_init(&r, req->value);
    txn_put_results(body, true, r.counts.then_ops);
    for (uint32_t i = 0; i < r.counts.compares; i++) {
        txn_next_compare(&r);
    }
    for (uint32_t i = 0; i < r.counts.then_ops; i++) {
        struct txn_op op = txn_next_op(&r);
        struct slice value = op.kind == TXN_GET ? op.key : slice_str(op.kind == TXN_INCR ? "42" : "");
        txn_put_result(body, &(struct txn_result){.id = 7, .version = 3, .value = value});
    }
}

static void answer_events(const struct request *req, struct buf *body, struct buf *cursor)
{
    struct token place = {0};
    struct buf items = {0};
    struct token_place behind = {.shard = 1, .index = 1};
    if (req->token.len > 0 && token_decode(req->token, &place) == DKV_OK && place.n == 1) {
        behind.index = place.place[0].index + 1;
        watched_put(&items, &(struct watched){.kind = WATCHED_PUT,
                                              .key = slice_str("k"),
                                              .value = slice_str("v"),
                                              .id = behind.index,
                                              .version = 3,
                                              .shard = 1});
    }
    watched_put_body(body, &items, req->token.len > 0 ? 1 : 0);
    token_add(&place, behind);
    token_encode(&place, cursor);
    token_fini(&place);
    buf_fini(&items);
}

static void answer_body(const struct request *req, struct buf *body, struct buf *token)
{
    switch ((unsigned)req->op) {
    case OP_HELLO:
        answer_hello(body);
        break;
    case OP_GET:
        buf_put(body, req->keys_only ? slice_str("") : req->key);
        break;
    case OP_INCR:
        buf_printf(body, "%lld", (long long)req->delta);
        break;
    case OP_SCAN:
        answer_page(req, body);
        break;
    case OP_WATCH:
        answer_events(req, body, token);
        break;
    case OP_TXN:
    case OP_MGET:
    case OP_MPUT:
        answer_results(req, body);
        break;
    default:
        break;
    }
}

static bool answer(int fd, uint32_t id, const struct request *req, enum answerer_mood mood)
{
    struct buf body = {0};
    struct buf token = {0};
    struct buf out = {0};
    bool data = req->op != OP_HELLO;
    if (data && mood == ANSWERER_SILENT) {
        return true;
    }
    answer_body(req, &body, &token);
    if (data && mood == ANSWERER_RUBBISH) {
        buf_reset(&body);
        buf_put_text(&body, "\x93 rubbish");
    }
    if (req->want_token) {
        struct token seen = {.cluster = 1, .epoch = 1};
        token_add(&seen, (struct token_place){.shard = 1, .index = 9});
        token_encode(&seen, &token);
        token_fini(&seen);
    }
    native_put_reply(&out, id,
                     &(struct reply){.value = buf_slice(&body),
                                     .token = buf_slice(&token),
                                     .id = 7,
                                     .version = 3,
                                     .ttl_ms = req->op == OP_GET ? 1000 : 0,
                                     .shard = 1,
                                     .index = 9,
                                     .epoch = 1,
                                     .node = slice_str("n1"),
                                     .leader = slice_str("n1")});
    bool cut = data && mood == ANSWERER_CLOSES;
    ssize_t n = send(fd, out.data, cut ? out.len / 2 : out.len, MSG_NOSIGNAL);
    buf_fini(&body);
    buf_fini(&token);
    buf_fini(&out);
    return n > 0 && !cut;
}

/* False: the connection is over. */
static bool conn_read(struct answerer_conn *c, enum answerer_mood mood)
{
    uint8_t chunk[4096];
    ssize_t n = read(c->fd, chunk, sizeof chunk);
    if (n <= 0) {
        return false;
    }
    size_t len = 0;
    buf_put(&c->in, slice_of(chunk, (size_t)n));
    while (c->in.len > 0 && pack_scan(&c->scan, buf_slice(&c->in), REQUEST_BYTES_MAX, &len) == DKV_OK) {
        uint32_t id = 0;
        struct request req;
        bool sound = native_parse_request(slice_of(c->in.data, len), &id, &req, NULL) == DKV_OK;
        if (!sound || !answer(c->fd, id, &req, mood)) {
            return false;
        }
        buf_consume(&c->in, len);
        c->scan = (struct pack_scan){0};
    }
    return true;
}

static _Noreturn void answerer_run(int listener, enum answerer_mood mood)
{
    struct answerer_conn conns[CONNS] = {{.fd = listener}};
    struct pollfd fds[CONNS];
    nfds_t n = 1;
    for (;;) {
        for (nfds_t i = 0; i < n; i++) {
            fds[i] = (struct pollfd){.fd = conns[i].fd, .events = POLLIN};
        }
        poll(fds, n, -1);
        for (nfds_t i = n - 1; i > 0; i--) {
            if (fds[i].revents != 0 && !conn_read(&conns[i], mood)) {
                close(conns[i].fd);
                buf_fini(&conns[i].in);
                conns[i] = conns[--n];
            }
        }
        if (fds[0].revents != 0 && n < CONNS) {
            conns[n++] = (struct answerer_conn){.fd = accept(listener, NULL, NULL)};
        }
    }
}

void answerer_start(struct answerer *a, enum answerer_mood mood)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(bind(listener, (struct sockaddr *)&at, sizeof at), 0);
    ck_assert_int_eq(getsockname(listener, (struct sockaddr *)&at, &len), 0);
    ck_assert_int_eq(listen(listener, CONNS), 0);
    a->port = ntohs(at.sin_port);
    snprintf(a->endpoint, sizeof a->endpoint, "127.0.0.1:%u", (unsigned)a->port);
    a->pid = fork();
    if (a->pid == 0) {
        answerer_run(listener, mood);
    }
    close(listener);
}

void answerer_stop(struct answerer *a)
{
    kill(a->pid, SIGKILL);
    waitpid(a->pid, NULL, 0);
}
