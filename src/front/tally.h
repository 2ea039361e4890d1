/* tally.h - what a node counts of its clients' requests, at the door they came through.
 *
 * A request counts once, when it is answered, whatever became of it on its way; one that a node passed on to
 * another does not count there. */
#ifndef DKV_FRONT_TALLY_H
#define DKV_FRONT_TALLY_H

#include "base/durations.h"
#include "proto/request.h"

/* The protocols that requests come in. */
enum proto { PROTO_NATIVE, PROTO_RESP, PROTO_HTTP, PROTO_COUNT };

/* Why bytes of a client were no request; its connection ends then. */
enum bad_input {
    BAD_MALFORMED,
    BAD_TOO_LARGE,
    BAD_TOO_SLOW, /* the rest of it did not come in time */
    BAD_UNSUPPORTED,
    BAD_REFUSED, /* not for who may send it from there */
    BAD_INPUTS
};

/* "native", "resp", "http". */
const char *proto_name(enum proto proto);

#define TALLY_CODES (DKV_CONFIG + 1)

/* About 70 KB. All zero: nothing has happened. For reading. */
struct tally {
    uint64_t answered[PROTO_COUNT][OPS_END][TALLY_CODES]; /* by error code */
    /* By what a read was to promise; others at [0]. */
    struct durations took[PROTO_COUNT][OPS_END][CONSISTENCIES];
    struct durations staleness; /* of answers that say how old they may be */
    uint64_t repeated;          /* writes that were answered as their first copy was */
    uint64_t bad_input[PROTO_COUNT][BAD_INPUTS];
};

/* A request that came in that protocol was answered, us microseconds after it came. O(1). */
void tally_put(struct tally *t, enum proto proto, const struct request *q, const struct reply *reply,
               uint64_t us);

/* Bytes that came in that protocol were no request, and err says why. */
void tally_put_bad_input(struct tally *t, enum proto proto, dkv_err err);

#endif
