/* rig.h - a client core with a virtual clock and a transport that does what the test says. */
#ifndef DKV_TEST_CLIENT_RIG_H
#define DKV_TEST_CLIENT_RIG_H

#include "client/client_internal.h"

#define RIG_ENDPOINTS 3
#define RIG_TIMEOUT   3000u
#define RIG_CLUSTER   77u

#define RIG_NODE_AHEAD_MS 5000000u /* the nodes' clock is ahead of the client's */

/* A connection as the network sees it. */
struct rig_conn {
    bool open;       /* dialed, not hung up, not broken */
    size_t endpoint; /* index among the configured ones; RIG_ENDPOINTS and above: learned */
};

/* A request on the wire that is no HELLO. */
struct rig_sent {
    uint32_t id;
    unsigned conn;
    uint32_t timeout_ms;
    struct write_id write;
    uint64_t until;
};

struct rig {
    struct client_core core;
    uint64_t now_ms;
    uint64_t node_ahead_ms; /* at first RIG_NODE_AHEAD_MS */
    uint64_t wake_ms;
    struct rig_conn conns[CLIENT_CONNS];
    unsigned dials;
    unsigned last_dialed; /* connection */
    unsigned requests;    /* sent so far, without HELLOs */
    struct rig_sent last;
    bool knows_once;              /* what nodes say in their greeting from now on: anything of identities, */
    bool once;                    /* and whether they count */
    bool hello_out[CLIENT_CONNS]; /* asked and not answered */
    uint32_t hello_id[CLIENT_CONNS];
    void (*on_request)(struct rig *r, const struct rig_sent *sent,
                       const struct request *req); /* NULL: none */
    void *ctx;
};

/* A call, and how it has ended. */
struct probe {
    struct client_call call;
    unsigned fired;
    dkv_err err;
};

/* The callback of a probe's call. */
void probe_on_reply(struct client_call *call);

/* endpoint_count of 127.0.0.1:5001, :5002, ...; direct: the client asks leaders directly. */
void rig_init(struct rig *r, size_t endpoint_count, bool learn);
void rig_init_direct(struct rig *r, size_t endpoint_count, bool learn);
void rig_fini(struct rig *r);

/* Begin a call for that request; the probe is set anew. */
void rig_call(struct rig *r, struct probe *p, struct request request);

/* One tick, and carry out what the core wants. */
void rig_tick(struct rig *r);

/* Let time pass, tick by tick, until ms from now. */
void rig_pass(struct rig *r, uint64_t ms);

/* Let time pass until the next dial or request; false: neither came before the clock stood still. */
bool rig_until_dial(struct rig *r);
bool rig_until_request(struct rig *r);

/* What the network does. */
void rig_connect(struct rig *r, unsigned conn);
void rig_close(struct rig *r, unsigned conn, const char *why);
void rig_bytes(struct rig *r, unsigned conn, struct slice bytes);
void rig_greet(struct rig *r, unsigned conn, uint64_t cluster); /* node n1 at 127.0.0.1:5001, ... :5005 */
uint64_t rig_node_ms(const struct rig *r);                      /* the nodes' clock */
void rig_reply(struct rig *r, const struct rig_sent *to, const struct reply *reply);
void rig_answer(struct rig *r, const struct rig_sent *to, dkv_err err);

/* The next dial is connected, and greeted. */
void rig_come_up(struct rig *r);

#endif
