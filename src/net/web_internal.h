/* web_internal.h - what the files of net that speak HTTP share: the port, its connections, their requests.
 *
 * A connection has one request at a time, and is in one phase, which has its deadline (web.c). */
#ifndef DKV_NET_WEB_INTERNAL_H
#define DKV_NET_WEB_INTERNAL_H

#include "net/net_internal.h"

#include <microhttpd.h>

enum phase {
    PHASE_HEAD, /* the next head is due */
    PHASE_BODY,
    PHASE_OWNER, /* the owner has the request, or no more pieces for now */
    PHASE_ANSWER,
    PHASE_OVER, /* the socket is shut: the library will notice */
};

struct net_web {
    struct net_thing thing; /* first */
    struct net *net;
    struct MHD_Daemon *daemon; /* NULL: it has ended */
    uv_poll_t poll;
    struct net_listener *listener;
    const struct web_events *events;
    void *ctx;
    struct link conns;
    uint32_t conn_count;
    uint32_t conns_max;
    uint32_t owned;    /* requests that are not void */
    size_t held;       /* bytes of bodies and answers in memory */
    size_t handed;     /* bytes of long bodies, in this turn */
    struct link whole; /* requests with such that wait for another one, the oldest first */
    uint64_t until_us; /* the port's time to work ends, by clock_us() */
    struct link tiny;  /* the other requests, which wait for more of that */
    int hang_ups;      /* epoll: the sockets of answers in pieces, each with its struct ask */
    bool due;          /* the library has something to do */
    uint32_t empty;    /* its rounds since it called here */
    uint64_t again_ms; /* it has more to do, and does not get on */
    uint64_t sweep_ms;
    uint32_t hurry;              /* 1; tests: deadlines come so many times earlier */
    uint64_t full_ms;            /* turning away is logged once a second at most */
    void (*close_cb)(void *ctx); /* not NULL: closing */
    void *close_ctx;
};

struct conn {
    struct link link;
    struct net_web *web; /* NULL: it has ended */
    int fd;
    enum phase phase;
    uint64_t since_ms; /* of the phase; of an answer in pieces: of the last progress */
    size_t bytes;      /* that have come or have to leave in it: they buy time */
    uint64_t known;    /* bytes that have come over it and made sense */
    bool kept;         /* it has had an answer */
    bool unread;       /* the other end may be sending what nobody will read */
    char peer[64];
};

/* One request. */
struct ask {
    struct web_request request;
    struct net_web *web;
    struct link link;             /* in web->whole or web->tiny */
    struct conn *conn;            /* NULL: gone */
    struct MHD_Connection *inner; /* the same of the library */
    const char *target_at;        /* where the library had it */
    const char *body_at;          /* where it keeps what came behind the head */
    struct buf target;
    struct buf body;
    struct buf out; /* pieces that the library has not taken */
    size_t out_at;
    size_t held; /* bytes of it in memory */
    unsigned status;
    bool begun;    /* the head was seen */
    bool owned;    /* not void yet */
    bool answered; /* the library has the answer, or its beginning */
    bool more;     /* there will be pieces */
    bool heeded;   /* it is in web->hang_ups */
    bool aside;    /* the library has laid the connection aside */
    bool broken;   /* no answer can be made */
};

/* ---- web_conn.c --------------------------------------------------------------------------------------- */

/* Into that phase, in which so many bytes have to leave. */
void conn_move(struct conn *c, enum phase to, size_t bytes);

/* A few words where the library has none. Nothing else may be on its way. */
void conn_tell(const struct conn *c, const char *status, const char *detail);

/* Shut the socket: the library will notice. Twice is fine. */
void conn_end(struct conn *c);

/* The library has read more than its buffer should hold, and made nothing of it. */
bool conn_is_stuck(const struct conn *c);

/* What the library calls when it takes or ends a connection; cls is the port. */
void web_on_connection(void *cls, struct MHD_Connection *inner, void **conn,
                       enum MHD_ConnectionNotificationCode what);

/* ---- web_ask.c: what the library calls for each request; cls is the port ------------------------------- */

/* The first line is there. Returns the request's context. */
void *web_on_target(void *cls, const char *target, struct MHD_Connection *inner);

/* The head is there, then each piece of the body, then all. */
enum MHD_Result web_on_part(void *cls, struct MHD_Connection *inner, const char *url, const char *method,
                            const char *version, const char *data, size_t *len, void **context);

/* The answer has left, or the connection is gone. */
void web_on_completed(void *cls, struct MHD_Connection *inner, void **context,
                      enum MHD_RequestTerminationCode how);

/* ---- web_ask.c: requests and answers that wait --------------------------------------------------------- */

/* The owner gets as many as this turn has room for. */
void web_hand_over(struct net_web *w);

/* It will get none: they are refused. */
void web_send_away(struct net_web *w);

/* Answers in pieces end if their client has hung up. Of one that waits for its next piece the library would
 * notice that only when it has written two more; so long it would hold all that the owner keeps for it. */
void web_miss_clients(struct net_web *w);

/* ---- web.c -------------------------------------------------------------------------------------------- */

/* The port has worked for so long that the loop is to look at the rest of the world. */
bool web_is_late(const struct net_web *w);

/* The port closes, and no request is with the owner any more. */
void web_finish(struct net_web *w);

#endif
