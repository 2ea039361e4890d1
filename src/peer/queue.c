/* queue.c - urgent before bulk. */
#include "peer/queue.h"

#include "base/limits.h"
#include "base/mem.h"
#include "base/stream.h"

#define QUEUE_FRAGMENT_BYTES (QUEUE_CHUNK_BYTES - FRAME_ENVELOPE_BYTES)

/* Memory of what was written that is kept for what comes next. */
#define QUEUE_BYTES_KEPT (64u << 10)

struct chunk {
    struct link link;
    struct buf data;
};

void queue_init(struct queue *q)
{
    *q = (struct queue){0};
    list_init(&q->chunks);
}

/* It was written. */
static void queue_free_chunk(struct queue *q, struct chunk *c)
{
    buf_fini(&q->spare);
    q->spare = c->data;
    buf_reset_within(&q->spare, QUEUE_BYTES_KEPT);
    mem_free(c);
}

void queue_drop(struct queue *q)
{
    buf_fini(&q->urgent);
    struct link *l;
    while ((l = list_pop(&q->chunks)) != NULL) {
        queue_free_chunk(q, CONTAINER(l, struct chunk, link));
    }
    buf_fini(&q->spare);
    q->bulk_bytes = 0;
}

/* The chunk that takes a frame with such a body. NULL: no memory. */
static struct chunk *queue_tail(struct queue *q, size_t bytes)
{
    if (!list_empty(&q->chunks)) {
        struct chunk *last = CONTAINER(q->chunks.prev, struct chunk, link);
        if (last->data.len + bytes <= QUEUE_FRAGMENT_BYTES) {
            return last;
        }
    }
    struct chunk *c = mem_zalloc(1, sizeof *c);
    if (c != NULL) {
        c->data = q->spare;
        q->spare = (struct buf){0};
        list_push(&q->chunks, &c->link);
    }
    return c;
}

static dkv_err queue_append(struct queue *q, const struct frame *f)
{
    struct chunk *c = queue_tail(q, f->body.len);
    if (c == NULL) {
        return DKV_NO_MEMORY;
    }
    size_t before = c->data.len;
    frame_encode(f, &c->data);
    q->bulk_bytes += c->data.len - before;
    return buf_ok(&c->data) ? DKV_OK : DKV_NO_MEMORY;
}

static dkv_err queue_append_fragments(struct queue *q, const struct frame *f)
{
    dkv_err err = DKV_OK;
    struct frame fragment = *f;
    for (size_t at = 0; at < f->body.len && err == DKV_OK; at += QUEUE_FRAGMENT_BYTES) {
        size_t left = f->body.len - at;
        bool is_last = left <= QUEUE_FRAGMENT_BYTES;
        fragment.part = is_last ? FRAME_LAST_FRAGMENT : FRAME_FRAGMENT;
        fragment.body = slice_of(f->body.data + at, is_last ? left : QUEUE_FRAGMENT_BYTES);
        err = queue_append(q, &fragment);
    }
    return err;
}

static dkv_err queue_put_bulk(struct queue *q, const struct frame *f)
{
    if (q->bulk_bytes + f->body.len > LINK_QUEUE_BYTES_MAX) {
        return DKV_LIMIT;
    }
    return q->splits && f->body.len > QUEUE_FRAGMENT_BYTES ? queue_append_fragments(q, f)
                                                           : queue_append(q, f);
}

dkv_err queue_put(struct queue *q, const struct frame *f, bool urgent)
{
    if (!urgent) {
        return queue_put_bulk(q, f);
    }
    if (q->urgent.len + f->body.len > LINK_URGENT_BYTES_MAX) {
        return DKV_LIMIT;
    }
    frame_encode(f, &q->urgent);
    return buf_ok(&q->urgent) ? DKV_OK : DKV_NO_MEMORY;
}

static struct chunk *queue_pop(struct queue *q)
{
    struct chunk *c = CONTAINER(list_pop(&q->chunks), struct chunk, link);
    ensure(q->bulk_bytes >= c->data.len);
    q->bulk_bytes -= c->data.len;
    q->drained += c->data.len;
    return c;
}

/* One write carries the urgent frames and, if it is small, the first chunk; usually that is all there is.
 * So they cannot starve bulk either. */
static void queue_write_urgent(struct queue *q, struct stream *s)
{
    struct chunk *first = list_empty(&q->chunks) ? NULL : CONTAINER(q->chunks.next, struct chunk, link);
    if (first != NULL && first->data.len <= QUEUE_CHUNK_BYTES) {
        (void)queue_pop(q);
        buf_put(&q->urgent, buf_slice(&first->data));
        queue_free_chunk(q, first);
    }
    s->ops->write(s, &q->urgent);
    buf_reset_within(&q->urgent, QUEUE_BYTES_KEPT);
}

void queue_flush(struct queue *q, struct stream *s)
{
    if (q->urgent.len > 0 && s->unsent == 0) {
        queue_write_urgent(q, s);
    }
    while (!list_empty(&q->chunks) && s->unsent == 0) {
        struct chunk *c = queue_pop(q);
        s->ops->write(s, &c->data);
        queue_free_chunk(q, c);
    }
}
