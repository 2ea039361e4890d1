/* client.h - a client of the cluster: tries endpoints, keeps deadlines, repeats what cannot happen twice.
 *
 * The core (client.c, pool.c, patience.c) is pure: it is told what connections do and says what to send
 * where, so the simulator can run it. client/uv.c is its transport on a libuv loop; client_call_wait() is the
 * blocking face of both.
 *
 * Every connection begins with a HELLO, and nothing else is sent before its answer: what listens on a wrong
 * port or belongs to another cluster never sees a write, so that failing over from it is no unknown outcome.
 *
 * A node whose HELLO tells no time runs an older version, which would pass over a condition or a time to
 * live: what it does not know (request_is_new()) is not sent to it, but ends as DKV_UNSUPPORTED.
 *
 * Retries: a request whose answer says "not applied" (UNAVAILABLE, NOT_LEADER, WRONG_SHARD, a refused
 * connection) goes to the next endpoint after a short back-off (10 ms doubling to 200, with jitter) until the
 * deadline; a long write for which the leader was too busy rests longer, and stays with its node (backoff.h).
 * A read is also repeated when the connection broke, and so is a write, with the same identity, when the
 * node's HELLO said that writes are applied once: its second copy is answered what the first one was (struct
 * write_id). Else, and at the deadline, a write that was sent and not answered is DKV_UNKNOWN, and so it is
 * WRITE_LIFE_MS after a copy of which nobody knows was sent: the shard may forget it then. A transfer is
 * repeated like a read, and at the deadline DKV_UNKNOWN like a write.
 *
 * An endpoint that leaves requests unanswered for a third of the timeout (2 s at most) is left for the next
 * one: its reads move, and its writes where they may be repeated. The only one is dialed anew when a call has
 * ended so. That time does not count while a long request is still arriving there.
 *
 * Answers that have come count before deadlines. A client that excuses pauses also gives calls and endpoints
 * back the time in which its loop was not run, if that was over CLIENT_PAUSE_MS: after Ctrl-Z, or while
 * output waited for its reader. Only the life of a write in doubt goes on meanwhile.
 *
 * A watch with a cursor is a poll: its node may wait for events for two thirds of that patience, which leaves
 * the last third for the way there and back. It ends after three times the patience, as nothing is lost by
 * asking again; only while answers are coming in it has all of its timeout. A watch for which a node has no
 * room goes round the endpoints once before it ends as DKV_LIMIT.
 *
 * A client that is direct learns which node leads which shard, once answers have come by way of others a few
 * times, and asks that one first; what comes to nothing there goes on as above. A node that has refused one
 * call goes on getting new ones until the next endpoint has answered its HELLO. If that takes over 200 ms,
 * all endpoints are dialed, and calls go to any that has.
 *
 * A client has a random identity of its own and numbers its writes; a request that comes with an identity
 * keeps it (another run of a program may so ask what became of a write). */
#ifndef DKV_CLIENT_CLIENT_H
#define DKV_CLIENT_CLIENT_H

#include "base/buf.h"
#include "base/err.h"
#include "base/list.h"
#include "base/text.h"
#include "proto/numbering.h"

/* What a caller is told of a key or value that no node could take. */
#define CLIENT_TOO_LARGE "a key has up to 4 KiB, a value up to 1 MiB"

/* While calls are under way, the loop of a client that excuses pauses turns twice in this time. */
#define CLIENT_PAUSE_MS 500u

struct client;      /* opaque */
struct client_call; /* below */

struct client_config {
    const struct address *endpoints; /* in: copied */
    size_t endpoint_count;
    uint64_t timeout_ms; /* of a call, with all its retries */
    size_t first;        /* which endpoint to prefer; modulo their number */
    bool learn;          /* take the other endpoints from what nodes say in their greetings */
    bool direct;         /* connect also to the nodes that lead, and send them what is theirs */
    bool excuses_pauses; /* time in which its own loop stands still counts for no timeout */
};

typedef void (*client_cb)(struct client_call *call);

struct client_call {
    /* in: what it points to is kept alive by the caller until cb. timeout_ms: of this call with all its
     * retries, 0: as configured, a poll may end sooner; the server is told what is left of it. id: zero,
     * or the caller's own; until is the client's to set. */
    struct request request;
    struct reply reply; /* out: valid inside cb only; err DKV_UNAVAILABLE or DKV_UNKNOWN at the deadline */
    client_cb cb;       /* in */
    const struct address *endpoint; /* out: who was asked last; the client's, NULL: nobody */
    unsigned attempts;              /* out: how often it was sent */
    bool sent;                      /* out: sent and not answered, so that a write may happen */

    struct link order;      /* private: all calls, by deadline */
    struct link queue;      /* private: waiting, or in flight on one connection */
    uint64_t begun_ms;      /* private */
    uint64_t deadline_ms;   /* private */
    uint64_t not_before_ms; /* private: end of its back-off */
    size_t cost;            /* private: bytes counted as in flight */
    unsigned hung;          /* private: how often it was taken from a silent node */
    bool met_busy;          /* private: it is long, and its last copy found the leader busy */
    bool flying;            /* private: a copy is on its way over a connection that stands, */
    uint32_t message;       /* private: by this number */
    unsigned conn;          /* private: over this one, */
    uint64_t end;           /* private: and it ends at this one of the bytes taken there */
    bool counts;            /* private: that copy has the identity */
    bool in_doubt;          /* private: of a copy sent before nobody knows what became, */
    uint64_t doubt_ms;      /* private: and it was sent then */
    uint64_t sent_ms;       /* private: when the last copy was sent, */
    uint64_t late_ms;       /* private: and half of its time is over; */
    uint64_t clock_ms;      /* private: when the clock was heard that its time is by */
    struct write_id id;     /* private: of a write */
    struct numbered own;    /* private: a write, if this client numbered it */
};

/* client/uv.c. loop: a uv_loop_t, borrowed, and kept running until client_close(). Calls are pipelined over
 * one connection, or one to each node when the client is direct; one more exists only while a left one still
 * owes answers. NULL: no memory, or the system has no random numbers. */
struct client *client_uv_new(void *loop, const struct client_config *config);

/* Start a call; the callback fires exactly once, after this has returned, and possibly just before the loop
 * would wait: whoever runs the loop step by step calls uv_stop() in it. */
void client_call(struct client *c, struct client_call *call);

/* Cancel all calls (DKV_CANCELED; a write that was sent: DKV_UNKNOWN), close, then free; the callback may be
 * NULL. No call may be started any more. */
void client_close(struct client *c, void (*cb)(void *ctx), void *ctx);

/* Copy the reply of a call so that it outlives the callback: its slices live in keep. Without memory only the
 * error is kept, and DKV_OK becomes what client_lose_answer() says. */
void client_keep_reply(const struct client_call *call, struct reply *to, struct buf *keep);

/* What to tell in place of an answer that said DKV_OK, and cannot be told because of err. Of a change it is
 * DKV_UNKNOWN, as any other error would say that it was not applied; only then *why is set, to a literal. */
dkv_err client_lose_answer(const struct client_call *call, dkv_err err, const char **why);

/* Blocking: run one request on a loop of its own. The reply's slices live in keep, which the caller finishes.
 * Returns reply->err. */
dkv_err client_call_wait(const struct client_config *config, const struct request *req, struct reply *rep,
                         struct buf *keep) MUST_CHECK;

#endif
