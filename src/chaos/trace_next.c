/* trace_next.c - what the clients of a recorder do, one after the other. */
#include "chaos/trace.h"

enum trace_part trace_part(uint64_t number)
{
    static const enum trace_part parts[8] = {PART_KEYS, PART_BANK, PART_LOCK,  PART_KEYS,
                                             PART_KEYS, PART_BANK, PART_WATCH, PART_LOCK};
    return parts[number % 8];
}

static enum trace_kind trace_next_keys(struct tracer *t)
{
    static const enum trace_kind kinds[] = {
        TRACE_PUT,   TRACE_PUT,    TRACE_GET,  TRACE_GET,  TRACE_SESSION, TRACE_SESSION, TRACE_STALE,
        TRACE_STALE, TRACE_DELETE, TRACE_INCR, TRACE_SCAN, TRACE_MGET,    TRACE_TTL_GET, TRACE_TTL_GET};
    struct rng *rng = &t->trace->rng;
    if (t->from.len > 0) {
        return TRACE_SCAN;
    }
    if (t->kind == TRACE_GET && t->called != 0 && rng_below(rng, 2) == 0) {
        return TRACE_CAS; /* of what was read just now */
    }
    if (t->kind == TRACE_TTL_GET && rng_below(rng, 8) == 0) {
        return TRACE_TOUCH;
    }
    if (t->kind == TRACE_TTL_GET && (t->call.reply.err == DKV_NOT_FOUND || rng_below(rng, 16) == 0)) {
        return TRACE_TTL_PUT; /* seldom over one that lives, or none would get old */
    }
    return kinds[rng_below(rng, sizeof kinds / sizeof kinds[0])];
}

static enum trace_kind trace_next_bank(struct tracer *t)
{
    if (t->kind == TRACE_TRANSFER_READ && t->ids[0] != 0) {
        return TRACE_TRANSFER;
    }
    return rng_below(&t->trace->rng, 4) == 0 ? TRACE_BANK : TRACE_TRANSFER_READ;
}

/* Take it or give up waiting, write under it now and then beyond the lease, give it back or let it end. */
static enum trace_kind trace_next_lock(struct tracer *t)
{
    uint64_t dice = rng_below(&t->trace->rng, 100);
    if (t->kind == TRACE_FENCED && t->call.reply.err != DKV_OK) {
        return TRACE_BACK; /* nobody else reads that key: was it written all the same? */
    }
    if (t->fence == 0) {
        return t->place != 0 && dice < 10 ? TRACE_UNLOCK : TRACE_LOCK;
    }
    if (dice < 5) {
        t->fence = 0; /* forgotten: its lease has to end by itself */
        return TRACE_LOCK;
    }
    return dice < 30 ? TRACE_UNLOCK : TRACE_FENCED;
}

enum trace_kind trace_next(struct tracer *t)
{
    switch (t->part) {
    case PART_KEYS:
        return trace_next_keys(t);
    case PART_BANK:
        return trace_next_bank(t);
    case PART_LOCK:
        return trace_next_lock(t);
    case PART_PULSE:
        return TRACE_PULSE;
    case PART_READER:
    case PART_IDLER:
        return TRACE_READER;
    case PART_WATCH:
        break;
    }
    return TRACE_WATCH;
}
