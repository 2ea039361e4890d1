/* finds.c - see finds.h. */
#include "front/finds.h"

#include "front/admit.h"
#include "front/router_internal.h"

#define FINDS_SPARE   8u  /* beyond the room, for shards that have none under way */
#define FINDS_LOOK_MS 10u /* while some wait and none ends */

/* Writes of this node that may be under way. Half, for what has just ended is not yet in the memory's sum. */
static uint64_t finds_room(const struct router *r)
{
    uint64_t used = router_memory(r);
    uint64_t free_bytes = used < router_memory_limit(r) ? router_memory_limit(r) - used : 0;
    return free_bytes / 2 / node_map(r->config.node)->node_count / VALUE_BYTES_MAX;
}

static bool finds_is_silent(const struct router *r, const struct finds_shard *s, uint64_t now_ms)
{
    return s->is_awaited && now_ms - s->since_ms >= r->config.election_ms;
}

/* Those under way to shards that are silent. */
static uint64_t finds_stuck(const struct router *r, uint64_t now_ms)
{
    uint64_t n = 0;
    for (uint32_t shard = 1; shard < node_map(r->config.node)->shard_count; shard++) {
        const struct finds_shard *s = &r->finds.shards[shard];
        n += finds_is_silent(r, s, now_ms) ? s->under_way : 0;
    }
    return n;
}

/* False: there is no room for it. */
static bool finds_begin(struct router_call *call, uint64_t room)
{
    struct finds *f = &call->router->finds;
    struct finds_shard *s = &f->shards[call->shard];
    if (s->under_way + f->under_way >= room + (s->under_way == 0 ? FINDS_SPARE : 0)) {
        return false;
    }
    if (!s->is_awaited) {
        s->is_awaited = true;
        s->since_ms = router_now(call->router);
    }
    s->under_way++;
    f->under_way++;
    call->finds = true;
    return true;
}

bool finds_admit(struct router_call *call)
{
    struct router *r = call->router;
    if (call->finds || call->request.forwarded || !admit_finds_values(&call->request) ||
        finds_begin(call, finds_room(r))) {
        return true;
    }
    call->patience_ms = router_room_until(call);
    list_push(&r->finds.waiting, &call->link);
    r->finds.look_ms = 0;
    return false;
}

void finds_end(struct router_call *call, const struct reply *reply)
{
    struct finds *f = &call->router->finds;
    if (!call->finds) {
        return;
    }
    struct finds_shard *s = &f->shards[call->shard];
    s->under_way--;
    f->under_way--;
    f->look_ms = 0;
    if (reply->err != DKV_UNAVAILABLE && reply->err != DKV_UNKNOWN) {
        s->is_awaited = s->under_way > 0;
        s->since_ms = router_now(call->router);
    }
}

void finds_turn(struct router *r)
{
    struct finds *f = &r->finds;
    if (list_empty(&f->waiting) || (router_now(r) < f->look_ms && !r->stopped)) {
        return;
    }
    uint64_t now_ms = router_now(r);
    uint64_t room = finds_room(r);
    uint64_t stuck = finds_stuck(r, now_ms);
    struct link waiting;
    struct link *item;
    f->look_ms = now_ms + FINDS_LOOK_MS;
    list_detach(&f->waiting, &waiting);
    while ((item = list_pop(&waiting)) != NULL) {
        struct router_call *call = CONTAINER(item, struct router_call, link);
        const struct finds_shard *s = &f->shards[call->shard];
        bool is_stuck = s->under_way > 0 && finds_is_silent(r, s, now_ms);
        if (r->stopped || finds_begin(call, is_stuck ? room : room + stuck)) {
            list_push(&r->fresh, &call->link);
        } else if (now_ms >= call->patience_ms) {
            router_fail_unavailable(call,
                                    "earlier writes that return values have not ended, and --max-memory "
                                    "has no room for more");
        } else {
            list_push(&f->waiting, &call->link);
        }
    }
}

uint64_t finds_deadline(const struct finds *f)
{
    return list_empty(&f->waiting) ? UINT64_MAX : f->look_ms;
}
