/* caller.c - see caller.h. The transport of a client as client/uv.c is one, with the simulator's streams. */
#include "sim/caller.h"

#include "base/le.h"
#include "base/mem.h"
#include "client/client_internal.h"

#include <stdio.h>

#define TICKS_MAX 8 /* in one turn */

struct caller {
    struct world *world;
    struct client_core core;
    struct stream *streams[CLIENT_CONNS]; /* NULL: none stands */
    bool dirty;                           /* something happened since the last tick */
    uint64_t wake_ms;
};

struct caller *caller_new(struct world *w, uint64_t timeout_ms, uint32_t first, uint64_t seed)
{
    struct caller *c = mem_zalloc(1, sizeof *c);
    struct address nodes[WIRE_NODES_MAX];
    struct client_config config = {.endpoints = nodes,
                                   .endpoint_count = w->node_count,
                                   .timeout_ms = timeout_ms,
                                   .first = first,
                                   .direct = first % 2 == 1};
    struct client_seed random = {.jitter = seed};
    ensure(c != NULL);
    for (uint32_t i = 0; i < w->node_count; i++) {
        nodes[i] =
            (struct address){.host = WORLD_HOST, .port = (uint16_t)(i + 1)}; /* a node's port is its id */
    }
    le_put(random.identity, seed, sizeof seed);
    dkv_err err = client_core_init(&c->core, &config, &random);
    ensure(err == DKV_OK);
    c->world = w;
    c->wake_ms = UINT64_MAX;
    return c;
}

/* ---- connections -------------------------------------------------------------------------------------- */

static void caller_drop(struct caller *c, unsigned conn)
{
    world_hang_up(c->streams[conn]);
    c->streams[conn] = NULL;
}

static unsigned caller_conn(const struct caller *c, const struct stream *s)
{
    unsigned conn = 0;
    while (c->streams[conn] != s) {
        conn++;
        ensure(conn < CLIENT_CONNS);
    }
    return conn;
}

static void on_data(struct stream *s, struct slice bytes)
{
    struct caller *c = s->owner;
    c->dirty = true;
    client_core_on_bytes(&c->core, caller_conn(c, s), bytes, c->world->now_ms);
}

static void on_close(struct stream *s, dkv_err err)
{
    struct caller *c = s->owner;
    unsigned conn = caller_conn(c, s);
    c->dirty = true;
    c->streams[conn] = NULL;
    client_core_on_closed(&c->core, conn, err == DKV_OK ? "connection closed" : err_text(err),
                          c->world->now_ms);
}

static const struct stream_events stream_events = {.on_data = on_data, .on_close = on_close};

static void caller_dial(struct caller *c, unsigned conn, uint32_t node)
{
    struct stream *s = world_connect(c->world, node);
    c->dirty = true;
    if (s == NULL) {
        client_core_on_closed(&c->core, conn, "connection refused", c->world->now_ms);
        return;
    }
    s->owner = c;
    s->events = &stream_events;
    c->streams[conn] = s;
    client_core_on_connected(&c->core, conn, c->world->now_ms);
}

/* ---- turns -------------------------------------------------------------------------------------------- */

static void caller_carry_out(struct caller *c, unsigned conn)
{
    struct client_output out;
    client_core_output(&c->core, conn, &out);
    if (out.hangup) {
        caller_drop(c, conn);
    }
    if (out.dial != NULL) {
        caller_dial(c, conn, out.dial->port);
    }
    if (out.send->len > 0 && c->streams[conn] != NULL) {
        c->streams[conn]->ops->write(c->streams[conn], out.send);
    }
}

static void caller_tell_undelivered(struct caller *c)
{
    for (unsigned conn = 0; conn < c->core.conn_count; conn++) {
        if (c->streams[conn] != NULL) {
            client_core_on_undelivered(&c->core, conn, c->streams[conn]->unsent, c->world->now_ms);
        }
    }
}

void caller_call(struct caller *c, struct client_call *call)
{
    c->dirty = true;
    client_core_call(&c->core, call, c->world->now_ms);
}

void caller_turn(struct caller *c)
{
    for (int i = 0; i < TICKS_MAX && (c->dirty || c->world->now_ms >= c->wake_ms); i++) {
        c->dirty = false;
        caller_tell_undelivered(c);
        c->wake_ms = client_core_tick(&c->core, c->world->now_ms);
        for (unsigned conn = 0; conn < c->core.conn_count; conn++) {
            caller_carry_out(c, conn);
        }
    }
}

void caller_free(struct caller *c)
{
    if (c == NULL) {
        return;
    }
    for (unsigned conn = 0; conn < CLIENT_CONNS; conn++) {
        caller_drop(c, conn);
    }
    client_core_cancel(&c->core);
    client_core_fini(&c->core);
    mem_free(c);
}
