/* client_internal.h - the core of a client: between its callers and a transport.
 *
 * Pure: no socket, clock or randomness of its own. A transport (client/uv.c, the simulator) tells it what its
 * connections do, then calls client_core_tick() and carries out client_core_output() of each connection: hang
 * up, dial, send, in this order. After an on_closed, and after a hang-up, no event of that connection may
 * come until it is dialed again; what comes before the hang-up is carried out is passed over. Callers'
 * callbacks fire from inside on_bytes, on_closed, tick and cancel, never from inside client_core_call; they
 * may call client_core_call.
 *
 * One endpoint is home: its connection takes every call, and when it comes to nothing another endpoint is
 * home (pool.c). With config.direct more connections stand, at most one to an endpoint, and a call goes first
 * to the node that leads its shard. A connection that is leaving gets no new calls and is hung up when what
 * it owes has been answered.
 *
 *   NONE -> DIALING -> GREETING -> UP -> LEAVING -> NONE     (and to NONE from everywhere, when it breaks)
 *                          ^--------'                        (for the node's clock, with calls in flight)
 *
 *   DIALING -> RESOLVING -> OVERDUE                          (if the endpoint is a name)
 *      ^-----------'-----------'                             (when its addresses come)
 *
 * Invariants:
 *   1. a call is in exactly one of: refused, waiting, in flight on one connection; and always in order;
 *   2. slots[message mod CONN_INFLIGHT_MAX] is the call in flight with that number;
 *   3. order is sorted by deadline;
 *   4. a call is in doubt only if it is a write whose copies have all had its identity. */
#ifndef DKV_CLIENT_CLIENT_INTERNAL_H
#define DKV_CLIENT_CLIENT_INTERNAL_H

#include "base/list.h"
#include "base/rng.h"
#include "client/backoff.h"
#include "client/client.h"
#include "client/hello.h"
#include "client/identity.h"
#include "client/route.h"
#include "proto/pack.h"

#define CLIENT_ENDPOINTS_MAX   ((size_t)2 * NODES_MAX)    /* configured and learned */
#define CLIENT_CONNS           (CLIENT_ENDPOINTS_MAX + 1) /* one to each endpoint, and one is being left */
#define CLIENT_REPLY_BYTES_MAX (REQUEST_BYTES_MAX + SCAN_BYTES_MAX)
#define CLIENT_TRIES           3u /* so many silent nodes fit into a timeout */
#define CLIENT_PATIENCE_MIN_MS 20u
#define CLIENT_PATIENCE_MAX_MS 2000u
#define CLIENT_DOUBLINGS_MAX   4u   /* of that, for a call that hangs wherever it is sent */
#define CLIENT_LOOKS           8u   /* in one patience, at how far a long request has come */
#define CLIENT_GRACE_MS        200u /* for a new home to greet, before others are tried, too */
#define CLIENT_WHY_BYTES       384u
#define CLIENT_DETOURS         4u /* answers that came by way of another node, before it asks where to go */
#define CLIENT_MAP_MS          5000u /* it does not ask more often */
#define CLIENT_SHUN_MS         1000u /* an endpoint where nobody answered is only dialed as home before */

/* For so long a node's clock is believed: it or ours may drift, or stand still. */
#define CLIENT_CLOCK_MS (WRITE_LIFE_MS / 2)

enum client_conn_state {
    CONN_NONE,
    CONN_DIALING,
    CONN_RESOLVING, /* the dial waits for the addresses of a name */
    CONN_OVERDUE,   /* it has waited too long: nobody counts on it, but it goes on if they come */
    CONN_GREETING,
    CONN_UP,
    CONN_LEAVING, /* it takes no more calls, and still owes answers */
};
#define CONN_STATES 7

struct client_conn {
    enum client_conn_state state;
    bool dial;   /* for output: dial endpoint */
    bool hangup; /* for output */
    size_t endpoint;
    uint64_t heard_ms; /* last sign of life, or when one was first expected */
    uint64_t fed_ms;   /* when more of the oldest request had arrived, but not all; later by a pause */
    struct link inflight;
    struct buf out;     /* not yet taken by the transport */
    uint64_t taken;     /* bytes that were, over this and all connections before it in this place, */
    uint64_t delivered; /* and how many of them are known to be no longer on their way */
    struct buf in;      /* the beginning of an answer */
    struct node_clock clock;
    uint64_t greet_ms; /* from then on the clock is asked for again, before the next write */
    bool has_greeted;  /* so answers may come while it is */
    uint32_t hello_id;
    struct pack_scan scan; /* how far into in */
};

struct client_endpoint {
    struct address at;
    char node[NODE_NAME_MAX + 1]; /* who greeted there; empty: not known */
    unsigned failures;            /* connections that were never greeted */
    uint64_t shunned_ms;          /* not dialed before then, unless it is home */
    uint64_t avoided_ms;          /* a timeout after it was left as home; 0: it never was */
};

struct client_core {
    uint64_t timeout_ms;
    uint64_t patience_ms;
    bool learn;
    bool direct;
    bool excuses_pauses;
    uint64_t ticked_ms;
    bool stopped; /* canceled: answers are no longer delivered */
    bool cluster_known;
    uint64_t cluster;                  /* id told by the first HELLO */
    struct client_endpoint *endpoints; /* owned */
    size_t endpoint_count;
    size_t listed;       /* the first of them, which were not learned */
    size_t home;         /* the endpoint that takes every call */
    unsigned failures;   /* connections there in a row that came to nothing */
    uint64_t dial_at_ms; /* end of their back-off */
    unsigned conn_count; /* those from here on were never used */
    struct link refused;
    struct link waiting;
    struct link order;
    uint32_t inflight;
    size_t inflight_bytes;
    uint32_t last_id;
    struct pack_doc *doc;
    struct numbering identity;
    struct rng rng;
    bool last_is_answer; /* last is by a node: it says more than one that cannot be reached */
    struct route route;  /* known only with direct, as all of these */
    unsigned detours;    /* answers that a better route would have brought sooner */
    uint64_t map_at_ms;  /* when the map may be asked for again */
    enum op wanted;      /* OP_RING, or OP_MEMBERS for where its nodes are; 0: neither */
    bool asking;         /* by the call ask */

    /* Large, and of most of it little is used. Before it is what every request needs, close together. */
    struct client_conn conns[CLIENT_CONNS];
    struct client_call *slots[CONN_INFLIGHT_MAX];
    struct client_call ask;
    char last[CLIENT_WHY_BYTES];   /* the last failure, for messages */
    char detail[CLIENT_WHY_BYTES]; /* of the reply being delivered */
};

/* What a transport has to do for one connection. */
struct client_output {
    bool hangup;
    const struct address *dial; /* NULL: nothing to dial; valid until the next event */
    struct buf *send;           /* never NULL; the transport consumes or takes all of it, each time */
};

/* Random bytes, of which no two clients may have the same. */
struct client_seed {
    uint8_t identity[CLIENT_ID_BYTES];
    uint64_t jitter;
};

/* DKV_NO_MEMORY; DKV_CONFIG: no endpoint, or more than CLIENT_ENDPOINTS_MAX. Finish it in any case. */
dkv_err client_core_init(struct client_core *core, const struct client_config *config,
                         const struct client_seed *seed) MUST_CHECK;
void client_core_fini(struct client_core *core); /* no call may be left */

/* As client_call(). */
void client_core_call(struct client_core *core, struct client_call *call, uint64_t now_ms);

/* All calls end with DKV_CANCELED. */
void client_core_cancel(struct client_core *core);

/* A dial has to look up a name first, and has found its addresses. False: do not connect, a hang-up follows.
 */
void client_core_on_resolving(struct client_core *core, unsigned conn);
bool client_core_on_resolved(struct client_core *core, unsigned conn, uint64_t now_ms) MUST_CHECK;

/* What became of a connection that was asked for, what came over it, and its end. */
void client_core_on_connected(struct client_core *core, unsigned conn, uint64_t now_ms);
void client_core_on_bytes(struct client_core *core, unsigned conn, struct slice bytes, uint64_t now_ms);
void client_core_on_closed(struct client_core *core, unsigned conn, const char *why, uint64_t now_ms);

/* So many of the bytes that the transport has taken for a connection have not reached the other machine yet.
 * To be said before a tick whose time has come. */
void client_core_on_undelivered(struct client_core *core, unsigned conn, size_t bytes, uint64_t now_ms);

/* Let time pass and decide what to do. Returns when to call again if nothing happens; UINT64_MAX: never.
 * There is output for the first conn_count connections only. */
uint64_t client_core_tick(struct client_core *core, uint64_t now_ms);
void client_core_output(struct client_core *core, unsigned conn, struct client_output *out);

/* ---- patience.c: how long a node is waited for -------------------------------------------------------- */

/* How long a connection may be silent, of a client with that timeout. */
uint64_t patience_of(uint64_t timeout_ms);

/* At the beginning of a tick: if the last one was before a pause that is excused, calls and connections have
 * the time left that they had then. Returns when to tick again at the latest, to tell the next pause. */
uint64_t patience_excuse(struct client_core *core, uint64_t now_ms);

/* When a call ends, as things stand: at its timeout; a write in doubt when its shard may forget it; a poll
 * when it could have tried CLIENT_TRIES nodes, unless an answer is coming in. */
uint64_t patience_deadline_ms(const struct client_core *core, const struct client_call *call);

/* What the server may take: a little less than is left, so that its "not applied" still arrives; and a poll
 * must be back before its node seems to hang. */
uint32_t patience_server_ms(const struct client_core *core, const struct request *req, uint64_t left_ms);

/* So many of the bytes taken have arrived by now. */
void patience_note_delivered(struct client_conn *conn, uint64_t delivered, uint64_t now_ms);

/* Until when it may be silent. From the third node on that its oldest call is sent to, twice as long at each:
 * if all take so long, as with slow disks, no answer would ever be waited for. A short call reaches the third
 * in any timeout. The only node is waited for until a call has ended in silence: a second copy would wait
 * behind the first. */
uint64_t patience_end_ms(const struct client_core *core, const struct client_conn *conn);

/* When to look at it again: then, or sooner while a long request is on its way. */
uint64_t patience_look_ms(const struct client_core *core, const struct client_conn *conn, uint64_t now_ms);

/* Whether it has been silent for half the time of a call that had so much and is over. Less tells nothing:
 * a call that first waited for a greeting may have had no round trip left. */
bool patience_is_spent(const struct client_conn *conn, uint64_t had_ms, uint64_t now_ms);

/* Whether so much of a call in flight there has yet to arrive that it holds up those that follow. */
bool patience_is_in_the_way(const struct client_conn *conn, const struct client_call *call);

/* In a few words, static, how far a call in flight there has come by its deadline. */
const char *patience_why_late(const struct client_conn *conn, const struct client_call *call);

/* ---- pool.c: which connection takes a call ------------------------------------------------------------ */

/* The one writer of a connection's state. */
void pool_move(struct client_conn *conn, enum client_conn_state to);

/* The connection to an endpoint that takes calls, or will when it is up; the same of home. NULL: none. */
struct client_conn *pool_at(struct client_core *core, size_t endpoint);
struct client_conn *pool_home(struct client_core *core);
bool pool_is_home(const struct client_core *core, const struct client_conn *conn);

/* One of those that are up. NULL: none is. */
struct client_conn *pool_any_up(struct client_core *core);

/* Whether any connection is being left, and whether one to that endpoint is overdue. */
bool pool_is_leaving(const struct client_core *core);
bool pool_is_overdue(const struct client_core *core, size_t endpoint);

/* A new connection to an endpoint that has none. NULL: there are too many. */
struct client_conn *pool_dial(struct client_core *core, size_t endpoint, uint64_t now_ms);

/* Another endpoint is home from now on, if there is any: the next that is up and not avoided, else the one
 * that was left longest ago. So each has its turn. */
void pool_leave_home(struct client_core *core, uint64_t now_ms);

/* An endpoint that is not home was no good. */
void pool_shun(struct client_core *core, const struct client_conn *conn, uint64_t now_ms);

/* Where a call is to be sent now. NULL: nowhere yet. */
struct client_conn *pool_choose(struct client_core *core, const struct client_call *call, uint64_t now_ms);

/* If calls wait for a home that is slow to greet, a direct client dials all other endpoints: one after the
 * other, two frozen ones would take all its time. Returns when that is due; UINT64_MAX: it is not. */
uint64_t pool_hedge(struct client_core *core, uint64_t now_ms);

/* Begin to ask for what is wanted of the map. */
void pool_ask(struct client_core *core, uint64_t now_ms);

/* What can be learned from a greeting, and from an answer. */
void pool_note_greeting(struct client_core *core, const struct client_conn *conn, const struct hello *hello);
void pool_note_answer(struct client_core *core, const struct client_call *call, const struct reply *rep,
                      uint64_t now_ms);

#endif
