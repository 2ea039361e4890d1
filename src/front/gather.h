/* gather.h - one call that is answered from several others, its parts, which this node asks itself.
 *
 * A part goes through the router like any call: served here or passed on, tried again when leaders change, at
 * an end by the deadline of the whole. GATHER_PARTS are on their way at once, so what their answers take does
 * not grow with the number of shards, and later ones may be asked for less. But where disks or links are
 * slow, so few would make many shards take many times as long as one: a part that was waited for and brought
 * little is followed by several, as long as all calls of its bulkhead have no more than GATHER_PARTS_WIDE on
 * their way (more would wait for each other). A read whose first parts have become older than it asked for is
 * routed anew, as long as its patience lasts. What all scans and mgets of a node have kept of their answers
 * has a bound, and a long one that finds no room ends as DKV_LIMIT. */
#ifndef DKV_FRONT_GATHER_H
#define DKV_FRONT_GATHER_H

#include "front/router.h"

#define GATHER_PARTS      16u
#define GATHER_PARTS_WIDE 256u

/* How to gather; ctx is that of gather_start(). */
struct gather_rules {
    /* The i-th part is about to be asked. part is a copy of the whole call's request, keep an empty buffer
     * for what else it points to. */
    void (*ask)(void *ctx, uint32_t i, struct request *part, struct buf *keep);

    /* Its answer, valid during the call. False: the parts that were not asked yet are not needed. */
    bool (*take)(void *ctx, uint32_t i, const struct reply *reply);

    /* All that were asked have answered: fill in err, detail and value. */
    void (*finish)(void *ctx, struct reply *reply);

    /* The call was answered, or begins anew. */
    void (*release)(void *ctx);
};

/* Ask n parts (at least one), which are of so many keys at most, and answer the call, later. The call has
 * passed bulkhead_enter(). Takes ctx; without memory it is released and the call answered at once. */
void gather_start(struct router_call *call, uint32_t n, uint32_t keys, const struct gather_rules *rules,
                  void *ctx);

#endif
