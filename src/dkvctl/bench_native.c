/* bench_native.c - requests of a load over the client that all other commands use.
 *
 * Such a client asks the node that leads, and so has a connection to each. To have as many connections as
 * --clients says, or one or two more, it stands for as many of them as there are nodes. What any replica may
 * answer it asks of one node alone, and then stands for one. */
#include "base/mem.h"
#include "client/client.h"
#include "dkvctl/bench.h"
#include "dkvctl/ctl.h"

struct native {
    struct bench *bench;
    struct client **clients;
    uint64_t client_count;
    struct native_call *calls; /* one for each slot */
    uint64_t open;             /* clients that are not closed */
};

struct native_call {
    struct client_call call;
    struct native *road;
    struct bench_slot *slot;
    struct buf token; /* with -c session each slot is a session of its own */
};

/* How many of --clients one client stands for; no more than it sends requests for without waiting. */
static uint64_t native_share(const struct bench *b)
{
    ensure(b->node_count > 0);
    uint64_t share = b->ctl->consistency == READ_LINEARIZABLE ? b->node_count : 1;
    uint64_t most = b->pipeline < CONN_INFLIGHT_MAX ? CONN_INFLIGHT_MAX / b->pipeline : 1;
    return share < most ? share : most;
}

static struct client *native_client(const struct native *road, const struct bench_slot *s)
{
    return road->clients[s->conn % road->client_count];
}

static void native_on_greeted(struct client_call *call)
{
    const struct native_call *c = CONTAINER(call, struct native_call, call);
    bench_on_connected(c->road->bench, &call->reply);
}

static bool native_open(struct bench *b)
{
    struct native *road = mem_zalloc(1, sizeof *road);
    b->road = road;
    if (road == NULL) {
        return false;
    }
    road->bench = b;
    uint64_t share = native_share(b);
    road->client_count = (b->clients + share - 1) / share;
    ensure(road->client_count > 0);
    road->clients = mem_zalloc(road->client_count, sizeof(struct client *));
    road->calls = mem_zalloc(b->slot_count, sizeof road->calls[0]);
    if (road->clients == NULL || road->calls == NULL) {
        return false;
    }
    struct client_config config = {.endpoints = b->endpoints,
                                   .endpoint_count = b->endpoint_count,
                                   .timeout_ms = b->ctl->timeout_ms,
                                   .direct = true};
    for (uint64_t i = 0; i < road->client_count; i++) {
        config.first = (size_t)i;
        road->clients[i] = client_uv_new(b->loop, &config);
        if (road->clients[i] == NULL) {
            return false;
        }
        road->open++;
    }
    for (uint64_t i = 0; i < b->clients; i++) {
        struct native_call *c = &road->calls[i];
        *c = (struct native_call){.call = {.request = {.op = OP_HELLO}, .cb = native_on_greeted},
                                  .road = road};
        client_call(native_client(road, &b->slots[i]), &c->call);
    }
    return true;
}

static void native_on_answer(struct client_call *call)
{
    struct native_call *c = CONTAINER(call, struct native_call, call);
    if (call->reply.token.len > 0) {
        buf_reset(&c->token);
        buf_put(&c->token, call->reply.token);
    }
    bench_on_answer(c->road->bench, c->slot, &call->reply);
}

static void native_send(struct bench *b, struct bench_slot *s)
{
    struct native *road = b->road;
    struct native_call *c = &road->calls[s->number];
    bool is_session = b->ctl->consistency == READ_SESSION;
    c->road = road;
    c->slot = s;
    c->call.cb = native_on_answer;
    c->call.request = (struct request){
        .op = s->writes ? OP_PUT : OP_GET,
        .key = bench_key(s),
        .value = s->value,
        .consistency = b->ctl->consistency,
        .max_stale_ms = b->ctl->max_stale_ms,
        .token = is_session ? buf_slice(&c->token) : (struct slice){0},
        .want_token = is_session,
    };
    client_call(native_client(road, s), &c->call);
}

static void native_on_closed(void *ctx)
{
    struct native *road = ctx;
    road->open--;
}

static void native_close(struct bench *b)
{
    struct native *road = b->road;
    if (road == NULL) {
        return;
    }
    for (uint64_t i = 0; road->clients != NULL && i < road->client_count; i++) {
        if (road->clients[i] != NULL) {
            client_close(road->clients[i], native_on_closed, road);
        }
    }
    while (road->open > 0) {
        uv_run(b->loop, UV_RUN_ONCE);
    }
    for (uint64_t i = 0; road->calls != NULL && i < b->slot_count; i++) {
        buf_fini(&road->calls[i].token);
    }
    mem_free(road->clients);
    mem_free(road->calls);
    mem_free(road);
}

const struct bench_transport bench_native = {.open = native_open, .send = native_send, .close = native_close};
