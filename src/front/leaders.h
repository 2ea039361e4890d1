/* leaders.h - TRANSFER and REPLACE: carried out by the leader of a shard or of the meta group, and answered
 * when they had their effect. One that has begun and is not seen to its end is DKV_UNKNOWN. */
#ifndef DKV_FRONT_LEADERS_H
#define DKV_FRONT_LEADERS_H

#include "front/router.h"

/* One attempt, or the next look at one that has begun. */
void leaders_transfer(struct router_call *call);
void leaders_replace(struct router_call *call);

/* A call that was passed on has got reply; returns what to take its error for. A transfer that may have begun
 * stays in doubt, and is tried again like one that has not, naming whom it was to relieve. */
dkv_err leaders_hear(struct router_call *call, const struct reply *reply);

/* Before a call is answered. A transfer in doubt is not called failed, whatever stopped its last attempt: a
 * hand-over that has begun goes on. */
void leaders_end(const struct router_call *call, struct reply *reply);

#endif
