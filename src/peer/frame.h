/* frame.h - the envelope of everything between two nodes.
 *
 *   [4 length][1 version][1 kind][2 flags][8 id][body][4 crc32c of all before], see PROTOCOL.md
 *
 * Pure bytes; the simulator passes these same frames. A frame from the net is refused, never asserted. */
#ifndef DKV_PEER_FRAME_H
#define DKV_PEER_FRAME_H

#include "base/buf.h"
#include "base/err.h"

enum frame_kind {
    FRAME_HELLO = 1,       /* first frame of a connection: who calls */
    FRAME_WELCOME = 2,     /* answer: come in */
    FRAME_REFUSE = 3,      /* answer: no, and why; then the connection closes */
    FRAME_RAFT = 4,        /* body: one message of repl/message.h */
    FRAME_READ_ROUND = 5,  /* leader: are these groups still mine? */
    FRAME_READ_ANSWER = 6, /* voter: yes or no for each */
    FRAME_REQUEST = 7,     /* body: a forwarded request of proto/native.h */
    FRAME_REPLY = 8,       /* body: its reply; id as in the request */
    FRAME_MAP = 9,         /* body: an encoded cluster map, out of group 0's log */
    FRAME_FETCH = 10,      /* give me that part of that snapshot's file */
    FRAME_PIECE = 11,      /* here is some of it, or there is no such file */
    FRAME_HASH = 12,       /* what a replica's state hashes to (shard/drift.h) */
    FRAME_REBUILD = 13,    /* a replica in doubt asks for a snapshot */
    FRAME_OFFER = 14,      /* body: a message of repl/message.h, of kind snapshot: fetch this one */
    FRAME_HTTP = 15,       /* body: host:port where the sender's HTTP is to be found */
    FRAME_MEMORY = 16,     /* what the sender holds, and may hold (shard/headroom.h) */
    FRAME_ALIVE = 17,      /* no body: the sender runs */
};

/* Its flags. Long bulk goes in fragments, with urgent frames between them, as a message of WebSocket does
 * around control frames (RFC 6455, section 5.4). */
enum frame_part {
    FRAME_WHOLE = 0,
    FRAME_FRAGMENT = 1,      /* more of this body follows */
    FRAME_LAST_FRAGMENT = 2, /* its kind and id are those of the whole */
};

#define FRAME_ALIVE_LEVEL    3u  /* programs of a lower feature level know neither ALIVE nor fragments */
#define FRAME_ENVELOPE_BYTES 20u /* all but the body */

struct frame {
    enum frame_kind kind;
    enum frame_part part;
    uint64_t id;       /* pairs an answer with its question, or numbers a FETCH; else 0 */
    struct slice body; /* decoding: points into the input */
};

/* Header, body and checksum. */
void frame_encode(const struct frame *f, struct buf *out);

/* Take one frame from the front of in: *used bytes of it. DKV_MORE: not whole yet. DKV_TOO_LARGE: a length
 * over FRAME_BYTES_MAX, told from the first four bytes. DKV_UNSUPPORTED: another version, unknown flags.
 * DKV_MALFORMED: too short, bad checksum, unknown kind, a fragment of a greeting. After any but DKV_OK and
 * DKV_MORE the connection is lost. */
dkv_err frame_decode(struct slice in, size_t *used, struct frame *out) MUST_CHECK;

/* Of each frame of a connection, in their order; fragments: kept for that connection, empty at first. DKV_OK:
 * f is whole, or was made so, and then valid until the next call. DKV_MORE: it was a fragment. DKV_TOO_LARGE:
 * together they are longer than a frame may be. DKV_NO_MEMORY. After those two the connection is lost. */
dkv_err frame_join(struct buf *fragments, struct frame *f) MUST_CHECK;

#endif
