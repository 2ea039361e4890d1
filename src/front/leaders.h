/* leaders.h - TRANSFER and REPLACE: carried out by the leader of a shard or of the meta group, and answered
 * when they had their effect. One that has begun and is not seen to its end is DKV_UNKNOWN. */
#ifndef DKV_FRONT_LEADERS_H
#define DKV_FRONT_LEADERS_H

#include "front/router.h"

/* One attempt, or the next look at one that has begun. */
void leaders_transfer(struct router_call *call);
void leaders_replace(struct router_call *call);

#endif
