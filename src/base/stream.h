/* stream.h - the stream seam: an ordered, reliable, two-way flow of bytes that can break.
 *
 * net/tcp.c keeps it with sockets, tests and the simulator with memory. Whoever receives a stream sets owner
 * and events before returning to the loop; until then no event fires. */
#ifndef DKV_BASE_STREAM_H
#define DKV_BASE_STREAM_H

#include "base/buf.h"
#include "base/err.h"

struct stream;

struct stream_events {
    /* Bytes have come; valid during the call only. */
    void (*on_data)(struct stream *s, struct slice bytes);
    /* How many of them the owner would like next, at most; not 0. A backend need not heed it. May be NULL. */
    size_t (*appetite)(struct stream *s);
    /* What was written has left (unsent is 0 again). May be NULL. */
    void (*on_drain)(struct stream *s);
    /* The other end sends nothing more, but may still read. True: the owner closes the stream when all is
     * said; else it closes itself behind what was written. Comes again with each resume. May be NULL: false.
     */
    bool (*on_end)(struct stream *s);
    /* The stream is gone, for whatever reason, and is freed after this call: the last event, always fired
     * exactly once, never from inside a call of the owner. DKV_OK: the other end closed in order. */
    void (*on_close)(struct stream *s, dkv_err err);
};

struct stream_ops {
    /* Send all of data, in order, as soon as possible. Leaves it empty; memory that is not needed to wait for
     * the other end stays in it, for the next. */
    void (*write)(struct stream *s, struct buf *data);
    /* Stop or resume on_data (backpressure). Streams start reading. */
    void (*pause)(struct stream *s, bool paused);
    /* Close; with linger what was written is still sent, without it is freed at once. on_close follows. Twice
     * is fine. */
    void (*close)(struct stream *s, bool linger);
    /* How long the other end's machine takes to acknowledge, microseconds, smoothed; 0: not known. May be
     * NULL. */
    uint64_t (*rtt_us)(struct stream *s);
};

struct stream {
    const struct stream_ops *ops;
    const struct stream_events *events; /* set by the owner */
    void *owner;                        /* set by the owner */
    size_t unsent;      /* bytes written and not yet taken by the kernel; kept by the backend */
    char peer[64];      /* the other end's address, for logs */
    const char *broken; /* at on_close: what the system said of a read or write, for logs; static, or NULL */
};

/* What came of the wish for a stream to some address. */
struct dial_result {
    struct stream *stream; /* taken by whoever is told; NULL: there is none, and then: */
    bool refused;          /* the host says that nobody listens there; all else tells nothing of who should */
    const char *reason;    /* a few words for the log; static */
};

#endif
