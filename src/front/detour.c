/* detour.c - see detour.h. */
#include "front/detour.h"

#include "base/mem.h"
#include "front/router_internal.h"

static void detour_on_answer(struct router_call *call, const struct reply *reply)
{
    struct router *r = call->router;
    r->changed = r->changed || reply->err == DKV_OK; /* detour_heard() was told through whom */
    mem_free(call);
}

/* All at once, for one that cannot be reached either is silent; and each once, for mostly there is no leader,
 * and a new one will be heard of here. They have time for two long links, and the next do not wait for
 * them. */
static void detour_ask(struct router *r, uint32_t shard)
{
    const struct map_shard *s = map_shard(node_map(r->config.node), shard);
    for (uint32_t i = 0; i < s->replica_count; i++) {
        struct router_call *call =
            s->replicas[i].node == node_self(r->config.node) ? NULL : mem_zalloc(1, sizeof *call);
        if (call != NULL) {
            call->cb = detour_on_answer;
            call->request = (struct request){
                .op = OP_READ_INDEX, .shard = shard, .timeout_ms = (uint32_t)r->config.election_ms};
            router_submit(r, call);
            call->attempts = i;
            call->patience_ms = 0;
        }
    }
}

bool detour_is_probe(const struct router_call *call)
{
    return call->cb == detour_on_answer;
}

uint32_t detour_way(struct router *r, uint32_t shard)
{
    struct detour *d = &r->detours[shard];
    if (router_now(r) < d->until_ms && node_is_up(r->config.node, d->node)) {
        return d->node;
    }
    if (router_now(r) >= d->ask_ms) {
        d->ask_ms = router_now(r) + r->config.election_ms / 4;
        detour_ask(r, shard);
    }
    return 0;
}

uint32_t detour_find(struct router_call *call)
{
    if (call->request.forwarded) {
        return 0;
    }
    return detour_is_probe(call) ? router_replica_from(call->router, call->shard, call->attempts)
                                 : detour_way(call->router, call->shard);
}

void detour_heard(struct router_call *call, const struct reply *reply)
{
    struct router *r = call->router;
    struct detour *d = &r->detours[call->shard];
    uint64_t now = router_now(r);
    bool needs_leader = op_is_for_leader(call->request.op) || call->request.consistency == READ_LINEARIZABLE;
    bool led_there =
        reply->err != DKV_NOT_LEADER && reply->err != DKV_UNAVAILABLE && reply->err != DKV_UNKNOWN;
    if (reply->leader.len > 0) {
        router_take_hint(call, reply); /* the next leader may be within reach */
    }
    if (!needs_leader && reply->node.len > 0) {
        return; /* it says nothing of the way */
    }
    if (led_there && (d->node == call->forward.node || now >= d->until_ms)) {
        d->node = call->forward.node;
        d->until_ms = now + r->config.election_ms / 2;
    } else if (!led_there && d->node == call->forward.node && !detour_is_probe(call)) {
        d->until_ms = 0;
    }
}
