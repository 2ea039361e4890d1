/* finds.c - see finds.h. */
#include "front/finds.h"

#include "base/deadline.h"
#include "front/admit.h"
#include "front/router_internal.h"

#define FINDS_SPARE 8u /* beyond the room, for shards that have none under way */

/* Writes of this node that may be under way. Half, for what has just ended is not yet in the memory's sum. */
static uint64_t finds_room(const struct router *r)
{
    uint64_t used = router_memory(r);
    uint64_t free_bytes = used < r->config.limits.memory ? r->config.limits.memory - used : 0;
    return free_bytes / 2 / node_map(r->config.node)->node_count / VALUE_BYTES_MAX;
}

/* False: there is no room for it. */
static bool finds_begin(struct router_call *call, uint64_t room)
{
    struct finds *f = &call->router->finds;
    uint32_t *of_shard = &f->of[call->shard];
    call->finds = *of_shard + f->all < room + (*of_shard == 0 ? FINDS_SPARE : 0);
    *of_shard += call->finds;
    f->all += call->finds;
    return call->finds;
}

/* The time that it may wait for a leader is kept for that. */
static uint64_t finds_patience(const struct router_call *call)
{
    return call->patience_ms - call->came_ms;
}

static uint64_t finds_wait_end(const struct router_call *call)
{
    return call->deadline_ms - finds_patience(call);
}

static void finds_wait(struct router_call *call)
{
    struct finds *f = &call->router->finds;
    f->look_ms = deadline_earlier(finds_deadline(f), finds_wait_end(call));
    list_push(&f->waiting, &call->link);
}

bool finds_admit(struct router_call *call)
{
    if (call->finds || call->request.forwarded || !admit_finds_values(&call->request) ||
        finds_begin(call, finds_room(call->router))) {
        return true;
    }
    finds_wait(call);
    return false;
}

void finds_end(struct router_call *call)
{
    struct finds *f = &call->router->finds;
    if (call->finds) {
        f->of[call->shard]--;
        f->all--;
        f->look_ms = 0;
    }
}

void finds_turn(struct router *r)
{
    uint64_t due_ms = finds_deadline(&r->finds);
    if (due_ms == UINT64_MAX || (router_now(r) < due_ms && !r->stopped)) {
        return;
    }
    uint64_t now_ms = router_now(r);
    uint64_t room = finds_room(r);
    struct link waiting;
    struct link *item;
    list_detach(&r->finds.waiting, &waiting);
    while ((item = list_pop(&waiting)) != NULL) {
        struct router_call *call = CONTAINER(item, struct router_call, link);
        if (r->stopped || finds_begin(call, room)) {
            call->patience_ms = deadline_earlier(now_ms + finds_patience(call), call->deadline_ms);
            list_push(&r->fresh, &call->link);
        } else if (now_ms >= finds_wait_end(call)) {
            router_fail_unavailable(call,
                                    "more writes ask for values than --max-memory has room for at a time");
        } else {
            finds_wait(call);
        }
    }
}

uint64_t finds_deadline(const struct finds *f)
{
    return list_empty(&f->waiting) ? UINT64_MAX : f->look_ms;
}
