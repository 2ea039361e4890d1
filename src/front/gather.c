/* gather.c - see gather.h.
 *
 *   ask the first parts -> take an answer, ask the next in its place -> ... -> finish when none is on its way
 */
#include "front/gather.h"

#include "base/mem.h"
#include "front/router_internal.h"

#define GATHER_SLOW_MS     5u          /* a part that takes so long has waited for something */
#define GATHER_LARGE_BYTES (32u << 10) /* of an answer */
#define GATHER_GROWTH      3u          /* more parts for each such one */
#define GATHER_KEPT_BYTES  (SCAN_BYTES_MAX + KEY_BYTES_MAX + VALUE_BYTES_MAX) /* by a scan or mget, at most */

struct part {
    struct router_call call;
    struct gather *gather;
    uint32_t index;
    struct buf keep;  /* what its request points to, */
    struct buf token; /* and its token, if that is not the whole's */
};

struct gather {
    struct router_call *call;  /* the one to answer */
    struct bulkhead *bulkhead; /* where it counts */
    const struct gather_rules *rules;
    void *ctx;
    struct token brought; /* by a read; the call's promise has that, too, but grows with each answer */
    uint32_t n;
    uint32_t keys;
    uint32_t next;    /* the first part that was not asked */
    uint32_t asked;   /* parts on their way */
    uint32_t answers; /* good ones */
    uint64_t bytes;   /* its part of the router's gathered_bytes */
    bool is_crowded;  /* there was no room for an answer */
    bool repeated;    /* all of them were to second copies */
};

static void gather_on_part(struct router_call *call, const struct reply *reply);

/* A part that reads is told of its own shard alone, if there is memory. The whole token, there and back for
 * each shard, would cost the square of their number; as do the answers of shards that all depend on all. */
static void gather_narrow_token(const struct gather *g, struct part *part)
{
    struct request *q = &part->call.request;
    struct token_place place;
    if (g->brought.n > 0) {
        buf_reset(&part->token);
        token_encode_place(&g->brought, token_find(&g->brought, q->shard, &place) ? &place : NULL,
                           &part->token);
        q->token = buf_ok(&part->token) ? buf_slice(&part->token) : q->token;
    }
}

/* The next part takes this place. */
static void gather_ask(struct gather *g, struct part *part)
{
    uint64_t now = router_now(g->call->router);
    part->gather = g;
    part->index = g->next++;
    part->call = (struct router_call){.request = g->call->request, .cb = gather_on_part};
    part->call.request.timeout_ms = g->call->deadline_ms > now ? (uint32_t)(g->call->deadline_ms - now) : 1;
    buf_reset(&part->keep);
    g->rules->ask(g->ctx, part->index, &part->call.request, &part->keep);
    gather_narrow_token(g, part);
    g->asked++;
    g->bulkhead->parts++;
    router_submit(g->call->router, &part->call);
}

/* Ask more, until so many are on their way, or as many as there is memory for. */
static void gather_widen(struct gather *g, uint32_t width)
{
    struct part *part;
    while (g->asked < width && g->next < g->n && (part = mem_zalloc(1, sizeof *part)) != NULL) {
        gather_ask(g, part);
    }
}

static void gather_free(struct gather *g)
{
    if (g != NULL) {
        token_fini(&g->brought);
        mem_free(g);
    }
}

static void gather_answer(struct gather *g)
{
    struct reply reply = {.repeated = g->repeated};
    g->rules->finish(g->ctx, &reply);
    if (reply.err == DKV_OK && promise_is_too_old(g->call)) {
        reply = (struct reply){
            .err = DKV_UNAVAILABLE,
            .detail = slice_str("what the first shards answered grew too old until the last one had"),
        };
    }
    router_answer(g->call, &reply);
}

/* A part that was just young enough is too old a moment later; asked again, its replica will make sure. */
static void gather_finish(struct gather *g)
{
    struct router_call *call = g->call;
    call->router->gathered_bytes -= g->bytes;
    g->bulkhead->keys -= g->keys;
    bool has_time = router_now(call->router) < call->patience_ms && !call->router->stopped;
    if (g->is_crowded) {
        router_fail(call, DKV_LIMIT, "too many long answers are being put together at this node");
    } else if (has_time && !call->abandoned && promise_is_too_old(call)) {
        call->promise.made = false;
        router_wait(call);
    } else {
        gather_answer(g);
    }
    g->rules->release(g->ctx);
    gather_free(g);
}

/* Room to keep so much more of an answer. Above half of the node's bound it is all that may still come or
 * nothing, or many would have half of their answers, and none could end. */
static bool gather_make_room(struct gather *g, size_t more)
{
    struct router *r = g->call->router;
    if (op_is_write(g->call->request.op)) {
        return true; /* it has no values, and cannot be taken back */
    }
    uint64_t most = router_memory_part(r, NODE_GATHERED_PART);
    uint64_t bytes = g->bytes + more;
    if (bytes > GATHER_KEPT_BYTES || (bytes > SHORT_BYTES && r->gathered_bytes > most / 2)) {
        bytes = GATHER_KEPT_BYTES;
    }
    if (bytes > g->bytes && bytes > SHORT_BYTES && r->gathered_bytes - g->bytes + bytes > most) {
        return false;
    }
    r->gathered_bytes += bytes - g->bytes;
    g->bytes = bytes;
    return true;
}

static void gather_add(struct gather *g, const struct router_call *part, const struct reply *reply)
{
    if (reply->err == DKV_OK) {
        g->repeated = reply->repeated && (g->answers == 0 || g->repeated);
        g->answers++;
        promise_add(g->call, part, reply);
    }
}

static void gather_time(struct gather *g, const struct router_call *part)
{
    uint64_t ms = router_now(part->router) - part->came_ms;
    if (ms >= g->call->slowest.ms) {
        g->call->slowest.ms = ms;
        g->call->slowest.shard = part->shard;
    }
}

/* How many shall be on their way after this one, which still counts. */
static uint32_t gather_width(const struct gather *g, const struct router_call *part,
                             const struct reply *reply)
{
    uint32_t parts = g->bulkhead->parts;
    if (reply->value.len > GATHER_LARGE_BYTES || parts > GATHER_PARTS_WIDE) {
        return g->asked > GATHER_PARTS ? g->asked - 1 : g->asked;
    }
    bool grows = router_now(part->router) - part->came_ms >= GATHER_SLOW_MS &&
                 parts + GATHER_GROWTH <= GATHER_PARTS_WIDE;
    return grows ? g->asked + GATHER_GROWTH : g->asked;
}

static void gather_on_part(struct router_call *call, const struct reply *reply)
{
    struct part *part = CONTAINER(call, struct part, call);
    struct gather *g = part->gather;
    uint32_t width = gather_width(g, call, reply);
    gather_time(g, call);
    g->asked--;
    g->bulkhead->parts--;
    gather_add(g, call, reply);
    g->is_crowded = g->is_crowded || !gather_make_room(g, reply->value.len);
    if (g->is_crowded || !g->rules->take(g->ctx, part->index, reply)) {
        g->next = g->n;
    }
    if (g->next < g->n && g->asked < width) {
        gather_ask(g, part);
        gather_widen(g, width);
        return;
    }
    buf_fini(&part->keep);
    buf_fini(&part->token);
    mem_free(part);
    if (g->asked == 0) {
        gather_finish(g);
    }
}

void gather_start(struct router_call *call, uint32_t n, uint32_t keys, const struct gather_rules *rules,
                  void *ctx)
{
    ensure(n > 0);
    struct gather *g = mem_alloc(sizeof *g);
    if (g != NULL) {
        *g = (struct gather){
            .call = call, .bulkhead = bulkhead_of(call), .rules = rules, .ctx = ctx, .n = n, .keys = keys};
        if (op_is_write(call->request.op) || token_decode(call->request.token, &g->brought) == DKV_OK) {
            gather_widen(g, GATHER_PARTS);
        }
    }
    if (g == NULL || g->asked == 0) {
        gather_free(g);
        rules->release(ctx);
        router_fail(call, DKV_NO_MEMORY, NULL);
        return;
    }
    g->bulkhead->keys += keys;
    call->slowest.ms = 0;
    router_enter(call, STAGE_PARTS);
}
