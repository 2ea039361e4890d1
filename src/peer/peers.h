/* peers.h - the links of a node to all others: dialing, handshake, queues, writes at the end of a turn.
 *
 * One connection per pair and direction: what this node sends goes over the connection it dialed, what it
 * hears comes over the one the other dialed. A link is up when the handshake of the dialed connection is
 * done. Queues are bounded: over LINK_QUEUE_BYTES_MAX bulk is dropped, and whoever sends much of it looks at
 * peers_backlog() first; urgent frames never wait behind bulk that has not been handed to the stream.
 *
 * Evidence that a peer's process died, and not merely a connection, is one of two things: the links in both
 * directions broke and then the peer's machine refused a new one, or the process that greets is another one
 * (its boot id). A dial that fails in any other way tells nothing: so looks a frozen process or a cut
 * network.
 *
 * The links of a frozen process stand, for its kernel answers. So each node says ALIVE every LINK_ALIVE_MS,
 * and one of which no byte has come for LINK_ALIVE_MISSED_MAX of them is silent. Periods are counted, not
 * time: a node that was frozen itself accuses nobody.
 *
 * The log says when a link comes up, and why it went down (event=link); of one that stays down it says, now
 * and then, why the last attempt failed (event=unreachable); and when a peer falls silent, or speaks again
 * (event=silent).
 *
 * The newest connection of a peer wins: when a second one is welcomed, the first is closed and nothing of it
 * is heard any more: Raft must never see what an older connection says after a newer one came up. */
#ifndef DKV_PEER_PEERS_H
#define DKV_PEER_PEERS_H

#include "base/err.h"
#include "base/limits.h"
#include "base/stream.h"
#include "base/text.h"
#include "peer/frame.h"

struct peers;     /* opaque */
struct handshake; /* opaque: a caller waiting for an answer */

#define PEER_INCARNATION_BYTES 16

/* Who a node is; travels in HELLO and WELCOME. */
struct peer_identity {
    uint64_t cluster;
    uint32_t node; /* node id in the map */
    char name[NODE_NAME_MAX + 1];
    uint8_t incarnation[PEER_INCARNATION_BYTES]; /* of the data directory */
    uint64_t boot;                               /* random, new at every start */
    uint64_t epoch;                              /* of its map */
    uint32_t life;          /* which of the node's lives (topo/map.h) the data directory is of, from 1 */
    uint32_t feature_level; /* the highest its program knows, from 1 */
    bool voting;            /* it votes, or will once it is on record: not a new directory any more */
    char client[ADDRESS_MAX + 8]; /* advertised client address; empty: none */
};

/* How a hello was answered; valid during the call. */
struct peer_answer {
    const struct peer_identity *who; /* of the node that answered */
    dkv_err err;         /* DKV_OK: welcome; else refused, with what its peers_answer() was given */
    bool knew;           /* welcome: it vouches for our incarnation (shard/join.h) */
    struct slice detail; /* refused: one sentence */
};

struct peers_config {
    void *ctx;
    /* Open a connection to that address; exactly one call of peers_dialed() follows, later. */
    void (*dial)(void *ctx, uint32_t node, const struct address *to);
    /* Someone says hello. Answer with peers_answer(), now or later. */
    void (*on_hello)(void *ctx, const struct peer_identity *who, struct handshake *h);
    /* Our own hello was answered. */
    void (*on_answer)(void *ctx, uint32_t node, const struct peer_answer *answer);
    /* The link is up (frames can be sent) or went down. */
    void (*on_link)(void *ctx, uint32_t node, bool up);
    /* The connection over which a peer was heard is gone, or it has made one: what it said before may be
     * lost. */
    void (*on_unheard)(void *ctx, uint32_t node);
    /* The process that greeted last is known to be dead; told once of each. Before anything is heard of the
     * next one. */
    void (*on_died)(void *ctx, uint32_t node);
    /* A frame of kind RAFT or above, but ALIVE, from a welcomed peer; the body is valid during the call
     * only. */
    void (*on_frame)(void *ctx, uint32_t node, const struct frame *f);
};

/* self is copied. NULL: no memory. */
struct peers *peers_new(const struct peers_config *config, const struct peer_identity *self);

/* Change what later handshakes say of us (epoch, voting). */
void peers_set_identity(struct peers *p, const struct peer_identity *self);

/* Say hello again to everyone: close the dialed connections and dial anew at the next tick. */
void peers_rehello(struct peers *p);
void peers_rehello_node(struct peers *p, uint32_t node); /* to that one alone, if it was added */

/* Dial that node from the next tick on, and again whenever the link is lost: at least LINK_RETRY_MS after the
 * last dial ended (so at once, if it stood for long), or a second after a REFUSE. After the loss of a link
 * the first few dials are LINK_HURRY_MS apart, to learn soon whether the process died. One that is there
 * already gets this name and address for its next dial. DKV_NO_MEMORY. */
dkv_err peers_add(struct peers *p, uint32_t node, const char *name, const struct address *to) MUST_CHECK;

/* What came of a dial; its stream is taken. */
void peers_dialed(struct peers *p, uint32_t node, struct dial_result result, uint64_t now_ms);

/* A stream was accepted on the peer port; taken. */
void peers_accepted(struct peers *p, struct stream *s, uint64_t now_ms);

/* Answer a hello. DKV_OK: welcome; knew vouches for this very incarnation. Else refused with detail (one
 * sentence, copied). A caller that has gone meanwhile makes this a no-op; h is void afterwards. */
void peers_answer(struct peers *p, struct handshake *h, dkv_err err, bool knew, struct slice detail);

/* Queue a frame; false: the link is down or the queue is full (dropped). A reply to a peer that is heard
 * waits for the link, which will be there in a moment: after a reset one direction comes back before the
 * other. */
bool peers_send(struct peers *p, uint32_t node, const struct frame *f, bool urgent);

/* May that frame, which a client has caused, be sent as urgent? Only while it and all that is urgent are
 * no more than a fragment, or a flood of them would hold up the heartbeats. */
bool peers_may_hurry(const struct peers *p, uint32_t node, const struct frame *f);

/* Bytes of bulk to that node that its stream has no room for yet. */
size_t peers_backlog(const struct peers *p, uint32_t node);

/* Bytes of bulk to that node that have left the backlog for its stream so far. */
uint64_t peers_drained(const struct peers *p, uint32_t node);

/* Frames to that node can be queued now. */
bool peers_up(const struct peers *p, uint32_t node);

/* The link is up, but nothing has come from that node for some seconds. Never so of a program that does not
 * know ALIVE. */
bool peers_is_silent(const struct peers *p, uint32_t node);

/* What a packet takes there and back, as the kernel measures it, microseconds; 0: not known, or the link is
 * down. */
uint64_t peers_rtt_us(const struct peers *p, uint32_t node);

/* The identity a peer last gave in a handshake that was welcomed, in either direction; NULL: none since we
 * started. */
const struct peer_identity *peers_identity(const struct peers *p, uint32_t node);

/* End of a loop turn: write what each link takes, mostly in one call. */
void peers_flush(struct peers *p);

/* Redials, handshake deadlines, and ALIVE. */
void peers_tick(struct peers *p, uint64_t now_ms);
uint64_t peers_deadline(const struct peers *p);

/* The body of a frame from that node made no sense: counted, and logged once a second at most. what: which
 * frame, in a word. */
void peers_note_bad_frame(struct peers *p, uint32_t node, const char *what);

/* Counters since the start. */
struct peers_stats {
    uint64_t bad_frames;     /* by peers_note_bad_frame() */
    uint64_t bad_input;      /* connections closed for what came over them, or did not come in time */
    uint64_t refused;        /* callers refused, by peers_answer() or for naming the wrong node */
    uint64_t refused_by;     /* refusals of our own calls */
    uint64_t dropped_frames; /* by peers_send(), over a queue's bound */
    uint64_t dropped_bytes;
};
const struct peers_stats *peers_stats(const struct peers *p);

/* Close every stream; no other callback fires any more. The callback fires when all streams are gone and
 * every dial under way was reported (within this call, when there are none); then the memory may go with
 * peers_free(). */
void peers_close(struct peers *p, void (*cb)(void *ctx), void *ctx);
void peers_free(struct peers *p); /* after peers_close's callback, or before any stream */

#endif
