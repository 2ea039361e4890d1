/* door_internal.h - a connection of the client port, and what a protocol has to bring.
 *
 *   cut -> begin -> the router -> tell -> the client
 *
 * door.c has a connection's bytes, bounds and life, and the order of its answers. A protocol knows where a
 * request ends, what it asks for, and how answers look. */
#ifndef DKV_FRONT_DOOR_INTERNAL_H
#define DKV_FRONT_DOOR_INTERNAL_H

#include "base/limits.h"
#include "base/mem.h"
#include "base/spares.h"
#include "front/door.h"
#include "front/resp.h"
#include "proto/pack.h"

struct conn;

enum ask_state {
    ASK_BEHIND, /* its protocol will send it */
    ASK_SENT,   /* the router has it */
    ASK_RIDES,  /* it is a part of another call */
    ASK_TOLD,   /* answered; the answer waits for those to former requests */
    ASK_LATER,  /* a read whose answer had no room: it is sent again when there is some */
    ASK_ALONE,  /* it is sent again when all former requests were answered */
};

/* What a protocol makes of the store's answer. */
enum told {
    TOLD,       /* the client's answer is written */
    TOLD_ASK,   /* call.request is what to ask next; nothing is written, or a part if ask_is_next() */
    TOLD_ALONE, /* nothing is written: the same request again, when it is next to be answered */
    TOLD_HELD,  /* nothing is written: the same request again, when its protocol sends it */
};

/* A request in flight. A protocol's own struct begins with it, and a copy of the request's bytes stands
 * behind that. */
struct ask {
    struct router_call call; /* the protocol sets its request */
    struct buf body;         /* for what the protocol has to make for that */
    size_t weight;           /* what counts as in flight; from the protocol: bytes it may take beside copy */
    uint32_t parts;          /* from the protocol: so many more requests it counts for */
    bool is_brief;           /* from the protocol: the answer is short, whatever the store finds */
    struct slice copy;       /* of the request's bytes */
    struct conn *conn;

    /* private to door_ask.c */
    struct link link; /* of the connection's, in the order of asking */
    enum ask_state state;
    uint8_t *room;        /* where copy is */
    size_t size;          /* of its memory */
    size_t answer_bytes;  /* sent again: what its answer took */
    struct slice waiting; /* ASK_TOLD: the answer; in copy or in body */
};

struct protocol {
    const char *name;
    enum proto proto; /* for the metrics */
    bool in_order;    /* answers leave in the order of asking; else as they come */
    bool hears_out;   /* a client that sends nothing more is still answered; else the connection ends */

    /* The connection speaks this protocol: set what it keeps in c->as. */
    void (*enter)(struct conn *c);

    /* Where does the request at the front of in end? As pack_scan() and resp_scan() say it; what c keeps for
     * that is zero again after DKV_OK. */
    dkv_err (*cut)(struct conn *c, struct slice in, size_t *len);

    /* Begin it: with door_new_ask() and door_ask(), or answer at once with door_say() and door_said(). False:
     * not yet; it will be cut again when another request is over. */
    bool (*begin)(struct conn *c, struct slice request);

    /* The store has answered: append what the client hears. */
    enum told (*tell)(struct ask *ask, const struct reply *reply, struct buf *out);

    /* The store has nothing more to do with it: it was told, or nobody is there to hear it. May be NULL. */
    void (*over)(struct ask *ask);

    /* These bytes are no request; the connection ends behind what this says. */
    void (*refuse)(struct conn *c, dkv_err err);

    /* The connection is over: let go of what c->as has. May be NULL. */
    void (*leave)(struct conn *c);
};

extern const struct protocol native_protocol; /* door_native.c */
extern const struct protocol resp_protocol;   /* resp.c */

struct door {
    struct router *router;
    struct pack_doc *doc; /* for one parse within a call */
    struct buf aside;     /* an answer before its turn, within a call */
    struct spares spares; /* memory for asks */
    struct resp_hall resp;
    struct link conns;
    struct link silent;      /* connections that have not spoken, the oldest first */
    struct link dirty;       /* connections with output to send */
    struct link passed_over; /* the same of those that the last turn had no time for */
    struct link takers; /* connections that take memory, the one that has let go of none for longest first */
    uint64_t taken_bytes; /* by them */
    uint64_t evictions;
    uint64_t evicted_ms; /* they are logged once a second at most */
    uint32_t conn_count;
    uint32_t conns_max;
    uint64_t full_ms;          /* turning away is logged once a second at most */
    uint32_t inflight;         /* requests of all connections; an MSET with its parts */
    size_t turn_bytes;         /* the work of this turn, see door.c */
    const struct conn *writer; /* who asked for the last write, to be compared only, */
    uint64_t wrote_ms;         /* and when */
    uint64_t sweep_ms;
    uint64_t warned_ms; /* bad input is logged once a second at most */
    bool closing;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

struct conn {
    struct door *door;
    struct stream *stream;           /* NULL: gone */
    const struct protocol *protocol; /* NULL: it has not spoken */
    union {
        struct pack_scan native; /* of the message that begins in */
        struct resp_guest resp;
    } as;
    struct link link;
    struct link silent;
    struct link dirty;
    struct link taker;
    struct buf in; /* the beginning of a request */
    struct buf out;
    struct link asks; /* in flight */
    uint32_t inflight;
    size_t inflight_bytes;
    size_t parked_bytes;   /* of requests in flight that the router does not have */
    size_t waiting_bytes;  /* of answers before their turn */
    uint32_t later;        /* asks that are to be sent again */
    size_t expected_bytes; /* that those sent again will take */
    size_t taken_bytes;    /* its part of the door's */
    size_t turn_bytes;     /* its part of the work of this turn */
    uint64_t since_ms;     /* of its beginning */
    uint64_t begun_ms;     /* when the request that begins in in began, or had its last reason to wait */
    bool paused;
    bool has_had_turn;   /* it begins no more requests in this one */
    bool is_passed_over; /* the request that begins in is whole and short, and waits for a turn */
    bool behind;         /* the request that begins in is whole, and waits for others */
    bool ended;          /* the client sends nothing more */
    bool broken;         /* closing: no more requests */
    bool evicted;        /* closed, for the memory it took */
};

/* Memory for a request: size bytes, zero, that begin with an ask, and behind them the copy of its bytes that
 * ask.copy is. NULL: there is none, and the connection ends. */
void *door_new_ask(struct conn *c, size_t size, struct slice request);
void ask_free(struct ask *ask); /* one that was never sent; NULL is fine */

/* call.request is set: it goes its way, or does so when ask_go() says. */
void door_ask(struct ask *ask);
void door_hold(struct ask *ask);
void ask_go(struct ask *ask);

/* One that is held becomes a part of another call, which tells what the store says to it, or holds it again.
 */
void ask_ride(struct ask *ask);
void ask_hear(struct ask *ask, const struct reply *reply);
void ask_hold(struct ask *ask);

/* It has as many bytes of answers as it may have: the client is slow, or a former answer is. */
bool door_holds_much(const struct conn *c);

/* All former requests were answered, or the protocol has no order. */
bool ask_is_next(const struct ask *ask);

/* An answer that is there at once: append it to what door_say() returns, then door_said() with that. */
struct buf *door_say(struct conn *c);
void door_said(struct conn *c, struct buf *answer);

/* These bytes are no request, and nobody can say where the next one begins: it is told, and logged now and
 * then. */
void door_bad_input(struct conn *c, dkv_err err);

/* Nothing more is wanted: what was asked is still answered, then the connection ends. */
void door_break(struct conn *c);

/* Between door.c, door_ask.c and door_share.c. */
void door_touch(struct conn *c);          /* look at it at the end of the turn */
void door_let_go(struct conn *c);         /* if its stream and its last request are gone */
bool door_is_full(const struct conn *c);  /* it begins no more requests */
size_t door_unsent(const struct conn *c); /* bytes the client has not taken */
void door_ask_again(struct conn *c);      /* what was put off and can be sent now */
void door_abandon(struct conn *c);        /* nobody is there to hear the answers */
void door_count_bytes(struct conn *c);    /* what it takes may have changed; it or others may be evicted */
size_t door_share(const struct door *d, size_t most); /* what is left to a connection of a bound of its own */

#endif
