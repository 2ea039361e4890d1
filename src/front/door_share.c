/* door_share.c - the memory that all connections take together: half-read requests, pipelines, unread
 * answers.
 *
 *   up to half of the bound   each may have CONN_INFLIGHT_BYTES and CONN_OUTPUT_BYTES_MAX
 *   above                     each may have SHARE_BYTES_TIGHT, or one long request and one long answer
 *   above the bound           the one that has let go of nothing for longest is closed (client eviction)
 *
 * A client that reads what it asks for is thus slowed down first, and closed last: when more long requests
 * or answers are under way than the bound has room for, one for each client. */
#include "front/door_internal.h"

#include "base/limits.h"
#include "base/log.h"

#define SHARE_BYTES_TIGHT (64u << 10)

static uint64_t door_bytes_max(const struct door *d)
{
    return router_memory_part(d->router, CONNS_MEMORY_PART);
}

size_t door_share(const struct door *d, size_t most)
{
    return d->taken_bytes > door_bytes_max(d) / 2 ? SHARE_BYTES_TIGHT : most;
}

/* What closing it would give back, or keep from coming. A request that the router has would stay: those have
 * a bound of their own there, and one is not counted here. */
static size_t conn_taken_bytes(const struct conn *c)
{
    if (c->stream == NULL || c->evicted) {
        return 0;
    }
    size_t pipeline = c->inflight_bytes > REQUEST_BYTES_MAX ? c->inflight_bytes - REQUEST_BYTES_MAX : 0;
    size_t requests = pipeline > c->parked_bytes ? pipeline : c->parked_bytes;
    size_t bytes = c->in.len + requests + c->waiting_bytes + door_unsent(c);
    return bytes > SHORT_BYTES ? bytes : 0;
}

static void conn_count_bytes(struct conn *c)
{
    struct door *d = c->door;
    size_t bytes = conn_taken_bytes(c);
    if (c->evicted) {
        buf_fini(&c->out); /* answers go on coming until its stream is gone */
    }
    if (bytes < c->taken_bytes) {
        list_remove(&c->taker);
    }
    if (bytes > 0 && c->taker.next == NULL) {
        list_push(&d->takers, &c->taker);
    }
    d->taken_bytes = d->taken_bytes - c->taken_bytes + bytes;
    c->taken_bytes = bytes;
}

static void conn_evict(struct conn *c)
{
    struct door *d = c->door;
    d->evictions++;
    if (log_is_due(&d->evicted_ms, router_now(d->router))) {
        log_warn("event=client_evicted peer=%s bytes=%zu all_bytes=%llu max_bytes=%llu", c->stream->peer,
                 c->taken_bytes, (unsigned long long)d->taken_bytes, (unsigned long long)door_bytes_max(d));
    }
    c->evicted = true;
    c->broken = true;
    buf_fini(&c->in);
    c->stream->ops->close(c->stream, false);
    conn_count_bytes(c);
}

void door_count_bytes(struct conn *c)
{
    struct door *d = c->door;
    size_t before = c->taken_bytes;
    conn_count_bytes(c);
    while (c->taken_bytes > before && d->taken_bytes > door_bytes_max(d)) {
        conn_evict(CONTAINER(d->takers.next, struct conn, taker));
    }
}
