/* router.c - calls: their turns, their attempts, their answers, and which file carries each out. */
#include "front/router.h"

#include "base/deadline.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "front/admit.h"
#include "front/everyone.h"
#include "front/explain.h"
#include "front/info.h"
#include "front/keyed.h"
#include "front/leaders.h"
#include "front/many.h"
#include "front/metrics.h"
#include "front/pieces.h"
#include "front/reads.h"
#include "front/router_internal.h"
#include "front/scan.h"
#include "front/status.h"
#include "front/watch_internal.h"
#include "proto/native.h"

#define SILENCE_MS    2000u /* so long a node is waited for at first, however long elections take */
#define PATIENCE_PART 4u    /* of its time: less than the third after which our clients ask elsewhere */
#define RETRY_MS      10u
#define LENGTHY_US    1000u  /* for answers that take long, before others have their turn */
#define PAGES_US_MAX  25000u /* for pages, when others have taken that long; */
#define PAGES_PART    8u     /* and no more of an election timeout */

#define GUEST_BYTES 2048u /* with a request of up to some 1,100 bytes */
#define GUESTS_KEPT 4096u

struct router *router_new(const struct router_config *config)
{
    struct router *r = mem_zalloc(1, sizeof *r);
    if (r == NULL) {
        return NULL;
    }
    r->config = *config;
    r->begun_ms = router_now(r);
    router_set_limits(r, &config->limits);
    r->retry_ms = UINT64_MAX;
    r->guests = (struct spares){.bytes = GUEST_BYTES, .most = GUESTS_KEPT};
    list_init(&r->fresh);
    list_init(&r->waiting);
    list_init(&r->pages);
    list_init(&r->looks);
    list_init(&r->surveys);
    list_init(&r->finds.waiting);
    bulkheads_init(&r->bulkheads);
    watches_init(&r->watches);
    once_init(&r->once, config->identity);
    r->doc = pack_doc_new();
    if (r->doc == NULL) {
        router_free(r);
        return NULL;
    }
    return r;
}

/* Calls give back all that they were counted with. One that did not would make a bound tighter for good. */
static void router_ensure_idle(const struct router *r)
{
    ensure(r->pending == 0);
    ensure(r->pending_bytes == 0);
    ensure(r->pending_locks == 0);
    ensure(r->message_bytes == 0);
    ensure(r->gathered_bytes == 0);
    ensure(r->surveyed == 0);
    ensure(r->finds.under_way == 0);
    ensure(bulkheads_are_empty(&r->bulkheads));
}

void router_free(struct router *r)
{
    if (r != NULL) {
        router_ensure_idle(r);
        watch_ask_sweep(r, true);
        watches_fini(&r->watches);
        pack_doc_free(r->doc);
        spares_fini(&r->guests);
        mem_free(r);
    }
}

void router_set_limits(struct router *r, const struct router_limits *limits)
{
    r->config.limits = (struct router_limits){
        .key = limits->key == 0 ? KEY_BYTES_MAX : limits->key,
        .value = limits->value == 0 ? VALUE_BYTES_MAX : limits->value,
        .memory = limits->memory == 0 ? UINT64_MAX : limits->memory,
    };
    node_limit_memory(r->config.node, r->config.limits.memory);
}

void router_set_log(struct router *r, bool all, uint64_t slow_ms)
{
    r->log.all = all;
    r->log.slow_us = slow_ms * 1000;
}

uint64_t router_memory(const struct router *r)
{
    return node_memory(r->config.node) + r->pending_bytes;
}

uint64_t router_memory_limit(const struct router *r)
{
    return r->config.limits.memory;
}

uint64_t router_memory_part(const struct router *r, uint32_t part)
{
    uint64_t bytes = r->config.limits.memory / part;
    return bytes > NODE_PART_BYTES_MIN ? bytes : NODE_PART_BYTES_MIN;
}

uint64_t router_resident(const struct router *r)
{
    return r->config.resident();
}

uint64_t router_uptime_s(const struct router *r)
{
    return (router_now(r) - r->begun_ms) / 1000;
}

struct node *router_node(const struct router *r)
{
    return r->config.node;
}

uint64_t router_now(const struct router *r)
{
    return r->config.now_ms(r->config.ctx);
}

/* ---- answers ------------------------------------------------------------------------------------------ */

void router_answer(struct router_call *call, struct reply *reply)
{
    struct router *r = call->router;
    if (once_takes(call, reply)) {
        return;
    }
    outage_note(call, reply);
    finds_end(call, reply);
    leaders_end(call, reply);
    if (!call->request.forwarded && call->request.op != OP_READ_INDEX) {
        reply->log_time = 0; /* no business of clients */
    }
    if (!reply->forwarded) {
        uint64_t epoch = node_map(r->config.node)->epoch;
        reply->node = slice_str(node_name(r->config.node));
        reply->epoch = reply->epoch > epoch ? reply->epoch : epoch; /* a replacement may know of the next */
        reply->shard = call->shard;
        bool has_shard = call->shard != META_GROUP || op_is_for_leader(call->request.op); /* 0 is also none */
        reply->leader =
            node_name_of(r->config.node, has_shard ? node_leader(r->config.node, call->shard) : 0);
    }
    struct buf token = {0};
    promise_put(call, reply, &token);
    promise_fini(&call->promise);
    r->pending--;
    r->pending_bytes -= call->bytes;
    r->pending_locks -= admit_is_new_lock(&call->request);
    r->message_bytes -= call->message_bytes;
    call->cb(call, reply);
    buf_fini(&token);
}

void router_fail(struct router_call *call, dkv_err err, const char *detail)
{
    struct reply reply = {.err = err, .detail = detail == NULL ? slice_of(NULL, 0) : slice_str(detail)};
    router_answer(call, &reply);
}

void router_enter(struct router_call *call, enum router_stage stage)
{
    call->stage = stage;
    call->stage_ms = router_now(call->router);
}

void router_take_turn(struct router_call *call, void (*go)(struct router_call *call))
{
    struct router *r = call->router;
    bool looks = call->request.op == OP_STATUS || call->request.op == OP_METRICS;
    router_enter(call, STAGE_WAITS);
    call->go = go;
    list_push(looks ? &r->looks : &r->pages, &call->link);
}

static void router_fail_missing(struct router_call *call, const char *what, bool busy)
{
    struct node *n = router_node(call->router);
    struct buf why = {0};
    buf_put_text(&why, what);
    explain_missing(n, map_shard(node_map(n), call->shard), &why);
    router_answer(call, &(struct reply){.err = DKV_UNAVAILABLE, .detail = buf_slice(&why), .busy = busy});
    buf_fini(&why);
}

void router_fail_unavailable(struct router_call *call, const char *what)
{
    router_fail_missing(call, what, false);
}

void router_fail_busy(struct router_call *call, const char *what)
{
    router_fail_missing(call, what, true);
}

void router_fail_leaderless(struct router_call *call)
{
    router_fail_unavailable(call, "the shard has no leader that can be reached");
}

void router_wait(struct router_call *call)
{
    struct router *r = call->router;
    uint64_t now = router_now(r);
    router_enter(call, STAGE_WAITS);
    if (now >= call->patience_ms || r->stopped) {
        router_fail_leaderless(call);
        return;
    }
    call->retry_ms = now + RETRY_MS;
    r->retry_ms = call->retry_ms < r->retry_ms ? call->retry_ms : r->retry_ms;
    list_push(&r->waiting, &call->link);
}

void router_again(struct router_call *call, dkv_err err)
{
    if (err == DKV_UNAVAILABLE || err == DKV_CANCELED) {
        router_fail_leaderless(call);
    } else if (call->request.forwarded) {
        router_fail(call, err, NULL);
    } else {
        router_wait(call);
    }
}

/* ---- on another node ---------------------------------------------------------------------------------- */

void router_answer_as(struct router_call *call, const struct reply *reply)
{
    struct reply passed = *reply;
    passed.forwarded = reply->node.len > 0; /* else it was made here: the link broke */
    router_answer(call, &passed);
}

void router_take_hint(struct router_call *call, const struct reply *reply)
{
    struct node *n = call->router->config.node;
    const struct map_node *leader = map_node_named(node_map(n), reply->leader);
    node_hint(n, call->shard, leader == NULL ? 0 : leader->id);
}

/* Two kinds of calls have a second try at another node: a read at a node without a replica, which hears of no
 * new leader but by asking; and what only a leader does and may be asked twice. That try has all the time
 * that is left, for the first node may only have been busy. */
static bool router_has_second_try(const struct router_call *call)
{
    enum op op = call->request.op;
    if (call->strays != 0 || op_is_change(op)) {
        return false;
    }
    if (op_is_for_leader(op)) {
        return !call->request.forwarded;
    }
    return (op == OP_GET || op == OP_MGET || op == OP_SCAN) &&
           node_replica(call->router->config.node, call->shard) == NULL;
}

uint32_t router_replica_from(const struct router *r, uint32_t shard, uint32_t first)
{
    struct node *n = r->config.node;
    const struct map_shard *s = map_shard(node_map(n), shard);
    uint32_t silent = 0;
    for (uint32_t i = 0; s != NULL && i < s->replica_count; i++) {
        uint32_t node = s->replicas[(first + i) % s->replica_count].node;
        if (node == node_self(n) || !node_is_up(n, node)) {
            continue;
        }
        if (node_is_reachable(n, node)) {
            return node;
        }
        silent = silent != 0 ? silent : node;
    }
    return silent;
}

uint32_t router_any_replica(const struct router *r, uint32_t shard)
{
    return router_replica_from(r, shard, r->asked[shard]);
}

void router_note_failure(struct router *r, uint32_t shard, uint32_t node)
{
    if (node_leader(r->config.node, shard) == node) {
        node_hint(r->config.node, shard, 0);
    }
    for (unsigned i = 0; i < REPLICAS_MAX && router_any_replica(r, shard) == node; i++) {
        r->asked[shard]++;
    }
}

/* A node that has said nothing for an election timeout, or SILENCE_MS, may be frozen, and then it is for all
 * shards. Many calls find that at once: the first one counts. */
static void router_note_silence(struct router *r, uint32_t node, uint64_t now)
{
    if (now < r->silence_noted_ms + r->config.election_ms) {
        return;
    }
    r->silence_noted_ms = now;
    for (uint32_t shard = 0; shard < node_map(r->config.node)->shard_count; shard++) {
        router_note_failure(r, shard, node);
    }
}

static void router_on_forwarded(struct forward *f, const struct reply *reply)
{
    struct router_call *call = CONTAINER(f, struct router_call, forward);
    struct router *r = call->router;
    uint64_t now = router_now(r);
    if (call->request.detour) {
        detour_heard(call, reply);
    }
    dkv_err err = leaders_hear(call, reply);
    bool failed = reply->node.len == 0 || err == DKV_UNAVAILABLE || err == DKV_NOT_LEADER;
    bool counts = failed && !detour_is_probe(call);
    if (counts && !reply->busy) {
        router_note_failure(r, call->shard, f->node);
    }
    if (counts && reply->node.len == 0 &&
        now >= call->stage_ms + deadline_earlier(r->config.election_ms, SILENCE_MS)) {
        router_note_silence(r, f->node, now);
    }
    bool is_verdict = reply->node.len > 0 && op_is_for_leader(call->request.op) && !reply->busy;
    if (err == DKV_UNAVAILABLE && !is_verdict && now >= call->patience_ms && router_has_second_try(call)) {
        call->strays++; /* that replica may be frozen or cut off, and the next one well */
        call->patience_ms = deadline_earlier(now + r->config.election_ms, call->deadline_ms);
    }
    bool had_all_time = once_repeats(call) && f->deadline_ms == call->deadline_ms;
    uint64_t again_ms = had_all_time ? now - call->stage_ms : 0; /* the next refusal would take as long */
    if (err == DKV_NOT_LEADER) {
        router_take_hint(call, reply);
        router_wait(call);
    } else if (err == DKV_UNAVAILABLE && now + again_ms < call->patience_ms) {
        router_wait(call);
    } else {
        router_answer_as(call, reply);
    }
}

bool router_send(struct router_call *call, uint32_t to, uint64_t deadline_ms, forward_cb cb)
{
    bool is_copy =
        call->request.forwarded && write_id_is_set(&call->request.id); /* repeated where it came from */
    call->attempts++;
    call->forward = (struct forward){
        .node = to,
        .request = call->request,
        .deadline_ms = deadline_ms,
        .as_leader = once_repeats(call) || is_copy || call->request.op == OP_REPLACE,
        .shard = call->shard,
        .cb = cb,
    };
    router_enter(call, STAGE_NODE);
    bool sent = to != 0 && node_forward(call->router->config.node, &call->forward) == DKV_OK;
    call->router->forwarded += sent;
    return sent;
}

uint32_t router_leader_elsewhere(const struct router *r, uint32_t shard)
{
    struct node *n = r->config.node;
    uint32_t leader = node_leader(n, shard);
    return leader != 0 && leader != node_self(n) && node_is_up(n, leader) ? leader : 0;
}

uint64_t router_link_backlog(const struct router_call *call)
{
    return call->from == 0 ? 0 : peers_backlog(node_peers(call->router->config.node), call->from);
}

/* Until when to wait for the other node's answer: it may be frozen, its connections standing. By then the
 * shard has another leader, if it needs one, and a read, or a write that may be repeated, is. A node with a
 * replica hears of that leader, and waits no longer (forwards_moved()). One without may be asking a leader of
 * long ago, so with long election timeouts it is less patient at first. */
static uint64_t router_attempt_deadline(const struct router_call *call)
{
    uint64_t wait_ms = 2 * call->router->config.election_ms;
    if (node_replica(call->router->config.node, call->shard) == NULL) {
        wait_ms = deadline_earlier(wait_ms, (uint64_t)SILENCE_MS * (call->attempts + 1));
    }
    uint64_t end = router_now(call->router) + wait_ms;
    bool goes_on = once_repeats(call) || router_has_second_try(call);
    return goes_on && end < call->deadline_ms ? end : call->deadline_ms;
}

void router_pass_on(struct router_call *call)
{
    struct request *q = &call->request;
    uint32_t to = router_leader_elsewhere(call->router, call->shard);
    if (q->forwarded && (to == 0 || !q->detour)) {
        router_fail(call, DKV_NOT_LEADER, NULL);
        return;
    }
    uint32_t through = to == 0 ? detour_find(call) : 0;
    q->detour = through != 0;
    to = q->detour ? through : to;
    bool hears_of_leaders = node_reader(call->router->config.node, call->shard) != NULL;
    if (to == 0 && !hears_of_leaders) {
        to = router_any_replica(call->router, call->shard);
    }
    /* A write waits longer while its leader is heard here: a copy would only queue behind the first. */
    bool stays = hears_of_leaders && !q->detour && once_repeats(call);
    uint64_t end_ms = router_attempt_deadline(call);
    if (router_send(call, to, stays ? call->deadline_ms : end_ms, router_on_forwarded)) {
        call->forward.leaderless_ms = end_ms;
    } else {
        router_wait(call);
    }
}

bool router_ask_another(struct router_call *call, uint32_t failed, forward_cb cb)
{
    uint32_t leader = router_leader_elsewhere(call->router, call->shard);
    uint32_t to = leader != 0 && leader != failed ? leader : router_any_replica(call->router, call->shard);
    return to != 0 && to != failed && router_send(call, to, call->patience_ms, cb);
}

/* ---- routes ------------------------------------------------------------------------------------------- */

static void router_route_scan(struct router_call *call)
{
    struct request *q = &call->request;
    q->shard = q->shard != 0 ? q->shard : ring_find_prefix(node_ring(call->router->config.node), q->key);
    if (q->shard == 0) {
        scan_gather(call);
    } else {
        keyed_route(call);
    }
}

static void router_route(struct router_call *call)
{
    if (call->request.op != OP_WATCH && !reads_take_token(call)) { /* a watch brings a cursor */
        return;
    }
    switch (call->request.op) {
    case OP_HELLO:
        info_hello(call, call->router->config.version);
        break;
    case OP_MEMBERS:
        info_members(call);
        break;
    case OP_RING:
        info_ring(call);
        break;
    case OP_HEALTH:
        info_health(call);
        break;
    case OP_METRICS:
        router_take_turn(call, metrics_answer);
        break;
    case OP_STATUS:
        router_take_turn(call, status_gather);
        break;
    case OP_SNAPSHOT:
    case OP_BALANCE:
        everyone_ask(call);
        break;
    case OP_TRANSFER:
        leaders_transfer(call);
        break;
    case OP_REPLACE:
        leaders_replace(call);
        break;
    case OP_SCAN:
        router_route_scan(call);
        break;
    case OP_GET:
    case OP_PUT:
    case OP_DELETE:
    case OP_INCR:
    case OP_TOUCH:
    case OP_DELETE_PREFIX:
    case OP_TXN:
    case OP_LOCK:
    case OP_UNLOCK:
    case OP_READ_INDEX:
        keyed_route(call);
        break;
    case OP_MGET:
    case OP_MPUT:
        many_route(call);
        break;
    case OP_WATCH:
        watch_route(call);
        break;
    case OP_READ_SNAPSHOT:
        pieces_route(call);
        break;
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

/* How long to wait for a leader at most. A client that writes has to hear that there is none, which is "not
 * applied", while it can still ask elsewhere: a client leaves a node that is silent for a third of its time,
 * and then does not know. */
static uint64_t router_patience(const struct router *r, const struct request *q, uint64_t time_ms)
{
    uint64_t most = op_has_effect(q->op) ? time_ms / PATIENCE_PART : time_ms;
    return most < r->config.election_ms ? most : r->config.election_ms;
}

void router_submit(struct router *r, struct router_call *call)
{
    uint64_t timeout = call->request.timeout_ms == 0 ? TIMEOUT_MS_DEFAULT : call->request.timeout_ms;
    uint64_t now = router_now(r);
    call->router = r;
    call->shard = 0;
    call->attempts = 0;
    call->begun = false;
    call->tries_leader = false;
    call->finds = false;
    call->strays = 0;
    call->asked_us = node_clock_us(r->config.node);
    call->came_ms = now;
    router_enter(call, STAGE_WAITS);
    call->promise = (struct promise){0};
    call->abandoned = false;
    call->bytes = admit_bytes(&call->request);
    call->deadline_ms = now + (timeout < TIMEOUT_MS_MAX ? timeout : TIMEOUT_MS_MAX);
    call->patience_ms = now + router_patience(r, &call->request, call->deadline_ms - now);
    once_admit(call);
    r->pending++;
    r->pending_bytes += call->bytes;
    r->pending_locks += admit_is_new_lock(&call->request);
    r->message_bytes += call->message_bytes;
    list_push(&r->fresh, &call->link);
}

uint64_t router_parts_until(const struct router_call *call)
{
    uint64_t now = router_now(call->router);
    uint64_t most = call->deadline_ms > now ? (call->deadline_ms - now) / PATIENCE_PART : 0;
    return now + (most < PARTS_WAIT_MS ? most : PARTS_WAIT_MS);
}

uint64_t router_room_until(const struct router_call *call)
{
    return call->came_ms + (call->deadline_ms - call->came_ms) / PATIENCE_PART;
}

void router_count_as(const struct router_call *call, const struct request *q, const struct reply *reply)
{
    struct router *r = call->router;
    uint64_t us = node_clock_us(r->config.node) - call->asked_us;
    tally_put(&r->tally, call->proto, q, reply, us);
    request_log_put(&r->log, call, &(struct request_told){q, reply->err, us});
}

void router_count(const struct router_call *call, const struct reply *reply)
{
    router_count_as(call, &call->request, reply);
}

void router_count_bad_input(struct router *r, enum proto proto, dkv_err why)
{
    tally_put_bad_input(&r->tally, proto, why);
}

void router_abandon(struct router_call *call)
{
    call->abandoned = true;
    call->router->watches.look_ms = 0;
}

void router_changed(struct router *r)
{
    r->changed = true;
}

static bool router_is_too_full(const struct router *r, const struct router_call *call)
{
    bool is_long = call->message_bytes > SHORT_BYTES && !call->begun;
    return r->pending > NODE_PENDING_MAX ||
           (is_long && r->message_bytes > router_memory_part(r, NODE_PENDING_PART));
}

static void router_refuse_crowd(struct router_call *call)
{
    router_fail(call, DKV_LIMIT, "too many requests are waiting at this node");
}

void router_shed(struct router *r)
{
    while (!list_empty(&r->fresh) && !r->stopped) {
        struct router_call *call = CONTAINER(r->fresh.prev, struct router_call, link);
        if (!router_is_too_full(r, call)) {
            return;
        }
        list_remove(&call->link);
        router_refuse_crowd(call);
    }
}

static void router_run(struct router *r, struct link *list)
{
    struct link *item;
    while ((item = list_pop(list)) != NULL) {
        struct router_call *call = CONTAINER(item, struct router_call, link);
        if (r->stopped) {
            router_fail(call, call->begun ? DKV_UNKNOWN : DKV_UNAVAILABLE, "the node is shutting down");
        } else if (router_is_too_full(r, call)) {
            router_refuse_crowd(call);
        } else {
            router_route(call);
        }
    }
}

/* A client may ask for a thousand pages with a few bytes: at least one is made, then as many as there is time
 * for. */
static void router_run_lengthy(struct router *r, struct link *list, uint64_t time_us)
{
    ensure(!list_empty(list));
    uint64_t end_us = node_clock_us(r->config.node) + time_us;
    do {
        struct router_call *call = CONTAINER(list_pop(list), struct router_call, link);
        if (r->stopped) {
            router_fail(call, DKV_UNAVAILABLE, "the node is shutting down");
        } else if (router_now(r) >= call->deadline_ms) {
            router_fail(call, DKV_UNAVAILABLE, "its time was over before its turn came at this node");
        } else {
            call->go(call);
        }
    } while (!list_empty(list) && (r->stopped || node_clock_us(r->config.node) < end_us));
}

/* Pages that were left over have as much time as all else has taken since. Else a crowd that is refused and
 * asks again at once would leave none to the calls that were let in, and no room would come free. */
static uint64_t router_pages_us(const struct router *r)
{
    uint64_t others_us = r->pages_left_us == 0 ? 0 : node_clock_us(r->config.node) - r->pages_left_us;
    uint64_t part_us = r->config.election_ms * 1000 / PAGES_PART;
    uint64_t most_us = part_us < PAGES_US_MAX ? part_us : PAGES_US_MAX;
    if (others_us < LENGTHY_US) {
        return LENGTHY_US;
    }
    return others_us < most_us ? others_us : most_us;
}

bool router_turn(struct router *r)
{
    struct link now;
    if (r->changed || r->stopped || router_now(r) >= r->retry_ms) {
        r->changed = false;
        r->retry_ms = UINT64_MAX;
        list_detach(&r->waiting, &now);
        router_run(r, &now);
    }
    finds_turn(r);
    bulkheads_turn(r);
    list_detach(&r->fresh, &now);
    router_run(r, &now);
    if (!list_empty(&r->looks)) { /* they do not wait behind what keeps the node busy */
        router_run_lengthy(r, &r->looks, LENGTHY_US);
    }
    if (!list_empty(&r->pages)) {
        router_run_lengthy(r, &r->pages, router_pages_us(r));
        r->pages_left_us = list_empty(&r->pages) ? 0 : node_clock_us(r->config.node);
    }
    watches_turn(r);
    info_watch_health(r);
    return router_has_fresh(r);
}

bool router_has_fresh(const struct router *r)
{
    return !list_empty(&r->fresh);
}

uint64_t router_deadline(const struct router *r)
{
    uint64_t at = deadline_earlier(r->retry_ms, watches_deadline(&r->watches));
    at = deadline_earlier(at, finds_deadline(&r->finds));
    at = deadline_earlier(at, bulkheads_deadline(&r->bulkheads));
    bool idle = list_empty(&r->fresh) && list_empty(&r->pages) && list_empty(&r->looks);
    return idle ? at : 0;
}

void router_stop(struct router *r)
{
    r->stopped = true;
}

bool router_is_idle(const struct router *r)
{
    return r->pending == 0;
}

/* ---- requests of other nodes -------------------------------------------------------------------------- */

struct guest {
    struct router_call call;
    uint64_t id;
    size_t size; /* of its memory: a copy of the request is behind it */
};

static void guest_done(struct router_call *call, const struct reply *reply)
{
    struct guest *g = CONTAINER(call, struct guest, call);
    struct router *r = call->router;
    node_answer(r->config.node, call->from, g->id, call->request.op, reply);
    uint64_t us = node_clock_us(r->config.node) - call->asked_us;
    request_log_put(&r->log, call, &(struct request_told){&call->request, reply->err, us});
    spares_give(&r->guests, g, g->size);
}

void router_forwarded(struct router *r, uint32_t from, uint64_t id, struct slice body)
{
    size_t size = sizeof(struct guest) + body.len;
    struct guest *g = spares_take(&r->guests, size);
    if (g == NULL) {
        return; /* the asker's deadline answers */
    }
    uint8_t *copy = (uint8_t *)(g + 1);
    *g = (struct guest){
        .call = {.cb = guest_done, .from = from, .message_bytes = body.len}, .id = id, .size = size};
    memcpy(copy, body.data, body.len);
    dkv_err err = native_take_forward(slice_of(copy, body.len), &g->call.request);
    if (err != DKV_OK) {
        struct reply reply = {.err = err,
                              .detail = slice_str("a request passed on by another node made no sense")};
        node_answer(r->config.node, from, id, g->call.request.op, &reply);
        spares_give(&r->guests, g, size);
        return;
    }
    router_submit(r, &g->call);
}
