/* outage.c - see outage.h. */
#include "front/outage.h"

#include "front/router_internal.h"

#define OUTAGE_ELECTIONS     2u /* election timeouts from the first failure on: no failover takes so long */
#define OUTAGE_GAP_ELECTIONS 4u /* without a failure: the next one is the first again */

/* Other reads seldom need a leader, and by asking for the read index a way to one is found (detour.h). */
static bool outage_concerns(const struct request *q)
{
    return op_is_write(q->op) || (q->op != OP_READ_INDEX && q->consistency == READ_LINEARIZABLE);
}

static bool outage_is_on(const struct router_call *call)
{
    const struct router *r = call->router;
    const struct outage *o = &r->outages[call->shard];
    return o->last_ms >= o->first_ms + OUTAGE_ELECTIONS * r->config.election_ms &&
           router_now(r) < o->last_ms + r->config.election_ms &&
           router_leader_elsewhere(r, call->shard) == 0 &&
           node_leader(r->config.node, call->shard) != node_self(r->config.node);
}

bool outage_admit(struct router_call *call)
{
    call->tries_leader = outage_concerns(&call->request);
    if (!call->tries_leader || call->in_doubt || !outage_is_on(call)) {
        return true;
    }
    call->tries_leader = false;
    router_fail_leaderless(call);
    return false;
}

/* A node that is starting has not tried. And a leader that refuses is there: the probes for a detour would
 * show that, too, but none go out while it is known, so two of its refusals may have none between them. */
static bool outage_lacked_leader(const struct router_call *call, const struct reply *reply)
{
    bool is_of_leader = reply->forwarded && slice_eq(reply->leader, reply->node);
    return reply->err == DKV_UNAVAILABLE && !is_of_leader && node_is_voting(router_node(call->router));
}

void outage_note(const struct router_call *call, const struct reply *reply)
{
    struct router *r = call->router;
    if (write_is_settled(reply->err) && (call->tries_leader || detour_is_probe(call))) {
        r->outages[call->shard] = (struct outage){0};
    } else if (call->tries_leader && outage_lacked_leader(call, reply)) {
        struct outage *o = &r->outages[call->shard];
        uint64_t now = router_now(r);
        bool goes_on = o->last_ms != 0 && now < o->last_ms + OUTAGE_GAP_ELECTIONS * r->config.election_ms;
        *o = (struct outage){.first_ms = goes_on ? o->first_ms : now, .last_ms = now};
    }
}
