/* info.h - what a node can say of itself and of the cluster at once. Bodies: PROTOCOL.md. */
#ifndef DKV_FRONT_INFO_H
#define DKV_FRONT_INFO_H

#include "front/router.h"

/* Each answers the call before it returns. */
void info_hello(struct router_call *call, const char *version);
void info_members(struct router_call *call);
void info_ring(struct router_call *call);
void info_health(struct router_call *call);

/* Every turn: one line of the log when the node has not been healthy for some seconds, with the reason, and
 * one when it is again. */
void info_watch_health(struct router *r);

/* What a node's health consists of: the i-th check, from 0. All zero before the first; the caller frees
 * reason. False: there is none, and out is as it was. */
struct info_check {
    const char *name;
    bool to_serve;     /* without it the node has to send everybody elsewhere */
    struct buf reason; /* why it fails; empty: it does not */
};
bool info_check(const struct router *r, unsigned i, struct info_check *out);

/* The first of them that fails, or one without a reason. */
void info_first_failure(const struct router *r, struct info_check *check);

#endif
