/* queue.h - what waits to be sent over one link: urgent frames, and bulk in short chunks.
 *
 * Nothing is handed to the stream until the kernel has taken all before it, and a frame longer than a chunk
 * goes in fragments. So an urgent frame waits behind one chunk and what the kernel holds, however long a
 * value is. */
#ifndef DKV_PEER_QUEUE_H
#define DKV_PEER_QUEUE_H

#include "base/buf.h"
#include "base/list.h"
#include "peer/frame.h"

/* At 1 Mbit/s a quarter of a second. Each takes a system call. */
#define QUEUE_CHUNK_BYTES (32u << 10)

struct stream;

struct queue {
    struct buf urgent;
    struct link chunks; /* of bulk, oldest first */
    size_t bulk_bytes;  /* in all chunks */
    uint64_t drained;   /* bytes of bulk that were written, ever */
    struct buf spare;   /* memory that a chunk left, for the next */
    bool splits;        /* the other end knows fragments; set by the owner */
};

/* The caller's memory, empty. */
void queue_init(struct queue *q);
void queue_drop(struct queue *q); /* empty again, all memory freed */

/* DKV_LIMIT: over its bound, not taken. DKV_NO_MEMORY: nothing in the queue can be trusted, drop it. */
dkv_err queue_put(struct queue *q, const struct frame *f, bool urgent) MUST_CHECK;

/* Write what the stream has room for. */
void queue_flush(struct queue *q, struct stream *s);

#endif
