/* watch_ask.c - watching shards that have no replica here, or one that is left behind.
 *
 *   ask -> heard: the watch goes on
 *       -> its watch gathers, or is answered by another shard: parked -> taken over, on its way or answered
 *                                                                     -> nobody wants it in time: freed */
#include "base/hash.h"
#include "base/mem.h"
#include "front/watch_internal.h"
#include "proto/watched.h"

#define ASK_MS           2000u
#define PARKED_MS        2000u
#define PARKED_BYTES_MAX (16u << 20) /* of answers; what would go beyond is asked for again */

struct watch_ask {
    struct link link; /* among the parked */
    struct router *router;
    struct watch_part *part; /* NULL: parked */
    struct forward forward;
    uint64_t since_ms; /* when it was parked */
    uint32_t shard;
    unsigned attempts; /* of its part, with it: the watch that takes it over goes on to the next replica */
    bool by_prefix;
    bool starts;
    bool answered;
    dkv_err err; /* once answered: DKV_OK or DKV_COMPACTED */
    struct token_place place;
    uint32_t limit; /* what was asked for at most */
    uint32_t limit_bytes;
    struct buf key;
    struct buf token; /* the cursor sent; once answered the one that came back */
    struct buf body;  /* once answered */
};

static void ask_free(struct watch_ask *ask)
{
    struct watches *ws = &ask->router->watches;
    list_remove(&ask->link);
    ws->asks--;
    ws->parked_bytes -= ask->answered ? ask->body.len + ask->token.len : 0;
    buf_fini(&ask->key);
    buf_fini(&ask->token);
    buf_fini(&ask->body);
    mem_free(ask);
}

/* Keep an answer for the next watch, if it is worth it. */
static void ask_keep(struct watch_ask *ask, const struct reply *reply)
{
    struct watches *ws = &ask->router->watches;
    size_t bytes = reply->value.len + reply->token.len;
    buf_reset(&ask->token);
    if (watch_has_cursor(reply) && !ask->starts && ws->parked_bytes + bytes <= PARKED_BYTES_MAX) {
        buf_put(&ask->body, reply->value);
        buf_put(&ask->token, reply->token);
    }
    if (ask->token.len == 0 || !buf_ok(&ask->body) || !buf_ok(&ask->token)) {
        ask_free(ask);
        return;
    }
    ask->answered = true;
    ask->err = reply->err;
    ws->parked_bytes += bytes;
}

/* The next look asks another node. */
static void ask_failed(struct watch_part *part)
{
    const struct router *r = part->watch->call->router;
    part->err = DKV_UNAVAILABLE;
    part->round_ms = router_now(r) + r->config.election_ms;
}

static void ask_on_event(void *ctx, const struct watched *e)
{
    watch_add(ctx, e);
}

/* The cursor that came with it, of this shard. */
static bool ask_find_place(const struct watch_part *part, struct slice encoded, struct token_place *place)
{
    struct token cursor;
    bool found = token_decode(encoded, &cursor) == DKV_OK && token_find(&cursor, part->shard, place);
    token_fini(&cursor);
    return found;
}

/* Another node answered: take that in. */
static void ask_heard(struct watch_part *part, const struct reply *reply)
{
    struct watch *w = part->watch;
    struct token_place place;
    part->err = reply->err;
    if (!watch_has_cursor(reply) || !ask_find_place(part, reply->token, &place)) {
        ask_failed(part);
        return;
    }
    if (part->placed && place.index < part->place.index) {
        watch_begin_anew(w);
        return;
    }
    part->place = place;
    watch_placed(part);
    w->compacted = w->compacted || reply->err == DKV_COMPACTED;
    if (reply->err == DKV_OK && watched_each(w->call->router->doc, reply->value, ask_on_event, w) != DKV_OK) {
        w->items.failed = true; /* the place has moved on: rather no answer than a gap */
        w->n++;
    }
}

static void ask_on_reply(struct forward *f, const struct reply *reply)
{
    struct watch_ask *ask = CONTAINER(f, struct watch_ask, forward);
    struct watch_part *part = ask->part;
    if (!watch_has_cursor(reply)) {
        router_note_failure(ask->router, ask->shard, f->node);
    }
    if (part == NULL) {
        ask_keep(ask, reply);
        return;
    }
    struct watch *w = part->watch;
    if (w->gather_ms != 0) {
        watch_ask_park(part);
        ask_keep(ask, reply);
        if (!watch_has_cursor(reply)) {
            ask_failed(part);
            part->asked = false; /* so that another replica can make up for it within a short poll */
        }
        if (--w->awaited == 0 && list_empty(&w->line)) {
            watch_look(w);
        }
        return;
    }
    part->state = PART_IDLE;
    part->ask = NULL;
    ask_free(ask);
    ask_heard(part, reply);
    watch_go_on(part);
}

/* Who gathers waits for no event. The first question of a short poll is answered within it, or its cursor
 * would never move on; the other node may be a look late. False: it is no such question. */
static bool ask_cut_short(const struct watch_part *part, struct forward *f)
{
    const struct watch *w = part->watch;
    uint64_t now = router_now(w->call->router);
    if (w->gather_ms != 0) {
        f->request.at_once = true;
        return true;
    }
    if (!part->placed || part->asked || w->answer_ms >= now + ASK_MS + WATCH_LOOK_MS) {
        return false;
    }
    f->request.at_once = w->answer_ms <= now + WATCH_LOOK_MS;
    f->sooner_ms = f->request.at_once ? now + 1 : w->answer_ms - WATCH_LOOK_MS;
    return true;
}

/* First the replica that has not failed; then one after the other, for one that lags says "nothing", too. A
 * question that is cut short does not count. */
static bool ask_send(struct watch_ask *ask, struct watch_part *part, uint32_t node)
{
    struct router *r = ask->router;
    struct router_call *call = part->watch->call;
    struct request q = {.op = OP_WATCH, .key = call->request.key, .by_prefix = call->request.by_prefix};
    q.shard = part->shard;
    q.token = buf_slice(&ask->token);
    q.limit = ask->limit;
    q.limit_bytes = ask->limit_bytes;
    ask->forward = (struct forward){
        .node =
            node != 0 ? node : router_replica_from(r, part->shard, r->asked[part->shard] + part->attempts),
        .request = q,
        .deadline_ms = router_now(r) + ASK_MS, /* it outlives its watch */
        .cb = ask_on_reply,
    };
    part->attempts += !ask_cut_short(part, &ask->forward);
    ask->attempts = part->attempts;
    return ask->forward.node != 0 && node_forward(router_node(r), &ask->forward) == DKV_OK;
}

static struct watch_ask *ask_new(struct watch_part *part)
{
    struct watch *w = part->watch;
    struct watches *ws = &w->call->router->watches;
    if (ws->asks >= WATCH_ASKS_MAX) {
        w->is_refused = true;
        return NULL;
    }
    struct watch_ask *ask = mem_zalloc(1, sizeof *ask);
    if (ask == NULL) {
        return NULL;
    }
    ws->asks++;
    ask->router = w->call->router;
    ask->part = part;
    ask->shard = part->shard;
    ask->by_prefix = w->call->request.by_prefix;
    ask->starts = !part->placed;
    ask->place = part->place;
    ask->limit = w->quota;
    ask->limit_bytes = (uint32_t)w->quota_bytes;
    buf_put(&ask->key, w->call->request.key);
    if (part->placed) {
        token_encode_place(&w->cursor, &part->place, &ask->token);
    }
    if (!buf_ok(&ask->key) || !buf_ok(&ask->token)) {
        ask_free(ask);
        return NULL;
    }
    return ask;
}

/* What was asked is what part would ask, and no more of it: all that comes is taken. */
static bool ask_suits(const struct watch_ask *ask, const struct watch_part *part)
{
    const struct watch *w = part->watch;
    const struct request *q = &w->call->request;
    bool same_place = ask->place.index == part->place.index && ask->place.ordinal == part->place.ordinal;
    bool fits = ask->limit <= w->quota && ask->limit_bytes <= w->quota_bytes;
    return ask->shard == part->shard && !ask->starts && same_place && fits &&
           ask->by_prefix == q->by_prefix && slice_eq(buf_slice(&ask->key), q->key);
}

/* Where what part asks is parked. Its place does not move while a question is on its way. */
static struct link *ask_bucket(const struct watch_part *part)
{
    struct router_call *call = part->watch->call;
    const uint64_t what[] = {hash64(call->request.key), part->shard, part->place.index, part->place.ordinal};
    return &call->router->watches.parked[hash64(slice_of(what, sizeof what)) % WATCH_BUCKETS];
}

/* Clients can choose keys of one bucket, so the search is paid for: at worst with a whole turn's credit. */
static struct watch_ask *ask_find_parked(const struct watch_part *part)
{
    struct watches *ws = &part->watch->call->router->watches;
    struct link *bucket = ask_bucket(part);
    for (struct link *item = bucket->next; item != bucket; item = item->next) {
        watches_spend(ws, WATCH_STEP_COST);
        struct watch_ask *ask = CONTAINER(item, struct watch_ask, link);
        if (ask_suits(ask, part)) {
            return ask;
        }
    }
    return NULL;
}

/* Take over that parked question; NULL: ask a new one. */
static void ask_await(struct watch_part *part, struct watch_ask *ask, uint32_t node)
{
    if (ask != NULL) {
        list_remove(&ask->link);
        ask->part = part;
    } else {
        ask = ask_new(part);
        if (ask != NULL && !ask_send(ask, part, node)) {
            ask_free(ask);
            ask = NULL;
        }
    }
    part->asked = true;
    part->ask = ask;
    part->state = ask == NULL ? PART_IDLE : PART_ASKED;
    part->err = ask == NULL ? DKV_UNAVAILABLE : part->err;
}

void watch_ask(struct watch_part *part, uint32_t node)
{
    struct watch *w = part->watch;
    struct watch_ask *ask = part->placed ? ask_find_parked(part) : NULL;
    part->attempts = ask == NULL ? part->attempts : ask->attempts;
    if (ask == NULL || !ask->answered) {
        ask_await(part, ask, node);
        return;
    }
    struct reply reply = {.err = ask->err, .value = buf_slice(&ask->body), .token = buf_slice(&ask->token)};
    uint32_t before = w->n;
    ask_heard(part, &reply);
    ask_free(ask);
    part->asked = true;
    if (w->n == before && !w->compacted && part->err == DKV_OK) {
        ask_await(part, NULL, node);
    }
}

void watch_ask_ahead(struct watch_part *part, uint32_t node)
{
    if (ask_find_parked(part) == NULL) {
        ask_await(part, NULL, node);
        part->watch->awaited += part->state == PART_ASKED;
    }
}

void watch_ask_park(struct watch_part *part)
{
    struct watch_ask *ask = part->ask;
    ask->part = NULL;
    ask->since_ms = router_now(ask->router);
    list_push(ask_bucket(part), &ask->link);
    part->ask = NULL;
    part->state = PART_IDLE;
}

/* No answer is kept without a cursor: where there are no bytes there is none. */
void watch_ask_sweep(struct router *r, bool all)
{
    struct watches *ws = &r->watches;
    uint64_t now = router_now(r);
    for (size_t i = 0; i < WATCH_BUCKETS && ws->parked_bytes > 0; i++) {
        struct link *next;
        for (struct link *item = ws->parked[i].next; item != &ws->parked[i]; item = next) {
            next = item->next;
            struct watch_ask *ask = CONTAINER(item, struct watch_ask, link);
            if (ask->answered && (all || now >= ask->since_ms + PARKED_MS)) {
                ask_free(ask);
            }
        }
    }
}
