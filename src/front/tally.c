/* tally.c - see tally.h. */
#include "front/tally.h"

const char *proto_name(enum proto proto)
{
    static const char *const names[PROTO_COUNT] = {
        [PROTO_NATIVE] = "native", [PROTO_RESP] = "resp", [PROTO_HTTP] = "http"};
    ensure(proto < PROTO_COUNT);
    return names[proto];
}

void tally_put(struct tally *t, enum proto proto, const struct request *q, const struct reply *reply,
               uint64_t us)
{
    ensure(proto < PROTO_COUNT);
    ensure(q->op < OPS_END);
    ensure(q->consistency < CONSISTENCIES);
    if ((unsigned)reply->err < TALLY_CODES) { /* one that only a newer node knows may be passed on */
        t->answered[proto][q->op][reply->err]++;
    }
    durations_put(&t->took[proto][q->op][q->consistency], us);
    if (reply->has_bound) {
        durations_put_ms(&t->staleness, reply->stale_ms);
    }
    t->repeated += reply->repeated;
}

static enum bad_input tally_bad_input(dkv_err err)
{
    return err == DKV_TOO_LARGE     ? BAD_TOO_LARGE
           : err == DKV_TOO_LATE    ? BAD_TOO_SLOW
           : err == DKV_UNSUPPORTED ? BAD_UNSUPPORTED
           : err == DKV_REFUSED     ? BAD_REFUSED
                                    : BAD_MALFORMED;
}

void tally_put_bad_input(struct tally *t, enum proto proto, dkv_err err)
{
    ensure(proto < PROTO_COUNT);
    t->bad_input[proto][tally_bad_input(err)]++;
}
