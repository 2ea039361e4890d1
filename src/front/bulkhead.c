/* bulkhead.c - see bulkhead.h. */
#include "front/bulkhead.h"

#include "base/deadline.h"
#include "front/router_internal.h"

#define BULKHEAD_LOOK_MS 50u /* tens of thousands may wait */

void bulkheads_init(struct bulkheads *all)
{
    *all = (struct bulkheads){0};
    for (size_t kind = 0; kind < BULKHEAD_KINDS; kind++) {
        list_init(&all->of[kind].waiting);
    }
}

bool bulkheads_are_empty(const struct bulkheads *all)
{
    for (size_t kind = 0; kind < BULKHEAD_KINDS; kind++) {
        if (all->of[kind].parts != 0 || all->of[kind].keys != 0) {
            return false;
        }
    }
    return all->waiting == 0;
}

struct bulkhead *bulkhead_of(const struct router_call *call)
{
    const struct request *q = &call->request;
    struct bulkhead *of = call->router->bulkheads.of;
    if (q->op == OP_MPUT) {
        return &of[BULKHEAD_MPUTS];
    }
    return &of[(q->op == OP_SCAN ? BULKHEAD_SCANS : BULKHEAD_MGETS) + q->consistency];
}

static bool bulkhead_has_room(const struct bulkhead *b)
{
    return b->parts < BULKHEAD_PARTS && b->keys < BULKHEAD_KEYS;
}

void bulkhead_enter(struct router_call *call, void (*cut)(struct router_call *call))
{
    struct bulkhead *b = bulkhead_of(call);
    if (list_empty(&b->waiting) && bulkhead_has_room(b)) {
        cut(call);
        return;
    }
    router_enter(call, STAGE_WAITS);
    call->go = cut;
    list_push(&b->waiting, &call->link);
    call->router->bulkheads.waiting++;
}

static bool bulkhead_is_in_vain(const struct router_call *call, uint64_t now_ms)
{
    uint64_t half_ms = call->came_ms + (call->deadline_ms - call->came_ms) / 2;
    return now_ms >= (call->proto == PROTO_NATIVE ? router_room_until(call) : half_ms) ||
           (call->abandoned && !op_is_write(call->request.op));
}

/* It waits no longer. */
static void bulkhead_leave(struct router_call *call)
{
    struct router *r = call->router;
    list_remove(&call->link);
    r->bulkheads.waiting--;
    if (r->stopped) {
        router_fail(call, DKV_UNAVAILABLE, "the node is shutting down");
    } else if (bulkhead_is_in_vain(call, router_now(r))) {
        router_fail(call, DKV_UNAVAILABLE, "this node had too many requests of several shards before it");
    } else {
        uint64_t waited_ms = router_now(r) - call->stage_ms; /* for no shard */
        call->patience_ms = deadline_earlier(call->patience_ms + waited_ms, call->deadline_ms);
        call->go(call);
    }
}

/* Their times differ, so the oldest need not be the first whose time is over. */
static void bulkhead_turn_away(struct router *r, struct bulkhead *b)
{
    uint64_t now_ms = router_now(r);
    for (struct link *item = b->waiting.next; item != &b->waiting;) {
        struct router_call *call = CONTAINER(item, struct router_call, link);
        item = item->next;
        if (r->stopped || bulkhead_is_in_vain(call, now_ms)) {
            bulkhead_leave(call);
        }
    }
}

void bulkheads_turn(struct router *r)
{
    struct bulkheads *all = &r->bulkheads;
    if (all->waiting == 0) {
        return; /* and the clock need not be read */
    }
    bool looks = r->stopped || router_now(r) >= all->look_ms;
    if (looks) {
        all->look_ms = router_now(r) + BULKHEAD_LOOK_MS;
    }
    for (struct bulkhead *b = all->of; b < all->of + BULKHEAD_KINDS; b++) {
        if (looks) {
            bulkhead_turn_away(r, b);
        }
        while (!list_empty(&b->waiting) && bulkhead_has_room(b)) {
            bulkhead_leave(CONTAINER(b->waiting.next, struct router_call, link));
        }
    }
}

uint64_t bulkheads_deadline(const struct bulkheads *all)
{
    if (all->waiting == 0) {
        return UINT64_MAX;
    }
    for (const struct bulkhead *b = all->of; b < all->of + BULKHEAD_KINDS; b++) {
        if (!list_empty(&b->waiting) && bulkhead_has_room(b)) {
            return 0;
        }
    }
    return all->look_ms;
}
