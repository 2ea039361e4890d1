/* probes.c - see probes.h. */
#include "sim/probes.h"

#include "base/limits.h"
#include "base/mem.h"
#include "proto/pack.h"
#include "proto/watched.h"
#include "shard/floor.h"

#include <stdio.h>

#define CALL_MS (3 * WORLD_ELECTION_MS)
#define REST_MS (WORLD_ELECTION_MS / 2)

/* At most. What it may take to give up a snapshot and to forget a slow write does not shrink with
 * elections. */
#define UNSERVED_MS (SNAPSHOT_FETCH_STALL_MS + PACE_HOLD_MS)

/* What a probe asks, in this order and then again; each until it is served. */
enum step {
    STEP_CURSOR,
    STEP_PUT,
    STEP_EVENT,
    STEP_SESSION,
    STEP_BOUNDED,
    STEP_GET,
    STEP_SCAN,
    STEP_LOCK,
    STEPS
};

static const struct {
    const char *name;
    struct request request;
} steps[STEPS] = {
    [STEP_CURSOR] = {"cursor of a watch", {.op = OP_WATCH}},
    [STEP_PUT] = {"put", {.op = OP_PUT}},
    [STEP_EVENT] = {"event", {.op = OP_WATCH}},
    [STEP_SESSION] = {"session read", {.op = OP_GET, .consistency = READ_SESSION}},
    [STEP_BOUNDED] = {"bounded read", {.op = OP_GET, .consistency = READ_STALE, .max_stale_ms = CALL_MS}},
    [STEP_GET] = {"linearizable read", {.op = OP_GET}},
    [STEP_SCAN] = {"scan", {.op = OP_SCAN}},
    [STEP_LOCK] = {"lock", {.op = OP_LOCK, .ttl_ms = CALL_MS}}, /* never given back: its lease has to end */
};

struct probe {
    struct router_call call;
    struct sim *sim;
    uint32_t node;
    uint32_t shard;
    bool asks_all; /* its scans and watches are of all shards: each has a sound majority */
    char key[32];
    enum step step;
    struct buf tokens[STEPS]; /* what each is asked with */
    bool has_session;         /* its last put asked for a token */
    uint64_t again_ms;        /* UINT64_MAX: it waits for an answer */
    uint64_t served_ms;       /* last, or when it began */
    dkv_err err;              /* of the last answer */
};

struct probes {
    size_t count;
    struct probe all[];
};

static bool probes_is_owed(const struct map_shard *shard, uint32_t sound)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        count += (sound & BIT(shard->replicas[i].node)) != 0;
    }
    return shard->id != META_GROUP && count > shard->replica_count / 2;
}

static void probe_find_key(struct probe *one, const struct ring *ring)
{
    unsigned n = 0;
    do {
        snprintf(one->key, sizeof one->key, "probe-%u-%u/", one->node, n++);
    } while (ring_find(ring, slice_str(one->key)) != one->shard);
}

struct probes *probes_new(struct sim *s, uint32_t sound, uint32_t serving)
{
    const struct world *w = s->world;
    const struct map *map = world_map(w);
    struct ring *ring = ring_new(map);
    struct probes *p = mem_zalloc(1, sizeof *p + sizeof p->all[0] * map->shard_count * w->node_count);
    ensure(ring != NULL && p != NULL);
    uint32_t owed = 0;
    for (uint32_t i = 0; i < map->shard_count; i++) {
        owed += probes_is_owed(&map->shards[i], sound);
        for (uint32_t node = 1; node <= w->node_count; node++) {
            if ((serving & BIT(node)) != 0 && probes_is_owed(&map->shards[i], sound)) {
                struct probe *one = &p->all[p->count++];
                *one = (struct probe){
                    .sim = s, .node = node, .shard = map->shards[i].id, .served_ms = w->now_ms};
                probe_find_key(one, ring);
            }
        }
    }
    for (size_t i = 0; i < p->count; i++) {
        p->all[i].asks_all = owed == map->shard_count - 1;
    }
    ring_free(ring);
    return p;
}

void probes_free(struct probes *p)
{
    for (size_t i = 0; p != NULL && i < p->count; i++) {
        buf_fini(&p->all[i].tokens[STEP_EVENT]);
        buf_fini(&p->all[i].tokens[STEP_SESSION]);
    }
    mem_free(p);
}

static void probe_count(void *ctx, const struct watched *e)
{
    (void)e;
    ++*(unsigned *)ctx;
}

static bool probe_has_event(const struct reply *reply)
{
    unsigned events = 0;
    struct pack_doc *doc = pack_doc_new();
    dkv_err err = watched_each(doc, reply->value, probe_count, &events);
    ensure(err == DKV_OK);
    pack_doc_free(doc);
    return events > 0;
}

/* Older programs are not upgraded meanwhile. They know puts and gets. */
static bool probe_meets_older(const struct probe *one)
{
    const struct host *h = &one->sim->world->hosts[one->node];
    return !h->up || node_map(h->node)->feature_level < MAP_FEATURE_LEVEL;
}

static bool probe_is_served(const struct probe *one, const struct reply *reply)
{
    if (reply->err == DKV_UNSUPPORTED) {
        return one->step != STEP_PUT && one->step != STEP_GET && probe_meets_older(one);
    }
    if (one->step == STEP_EVENT && one->tokens[STEP_EVENT].len > 0) {
        return reply->err == DKV_COMPACTED || (reply->err == DKV_OK && probe_has_event(reply));
    }
    return reply->err == DKV_OK;
}

static void probe_on_answer(struct router_call *call, const struct reply *reply)
{
    struct probe *one = CONTAINER(call, struct probe, call);
    uint64_t now_ms = one->sim->world->now_ms;
    sim_trace(one->sim, "probe: %s of shard %u at n%u: %s %.*s", steps[one->step].name, one->shard, one->node,
              err_text(reply->err), (int)reply->detail.len, (const char *)reply->detail.data);
    one->again_ms = now_ms + REST_MS;
    one->err = reply->err;
    if (one->step == STEP_SESSION && reply->err == DKV_NOT_FOUND && !one->has_session) {
        one->step = STEP_CURSOR; /* the level rose since the put, which no session knows of: once more */
        return;
    }
    if (!probe_is_served(one, reply)) {
        return;
    }
    if (one->step == STEP_CURSOR || one->step == STEP_PUT) {
        struct buf *token = &one->tokens[one->step == STEP_CURSOR ? STEP_EVENT : STEP_SESSION];
        buf_reset(token);
        buf_put(token, reply->token);
    }
    one->served_ms = now_ms;
    one->step = (one->step + 1) % STEPS;
    one->sim->totals.probes++;
}

static void probe_turn(struct probe *one)
{
    const struct world *w = one->sim->world;
    if (w->now_ms > one->served_ms + UNSERVED_MS) {
        sim_violation(one->sim,
                      "shard %u has a sound majority, and node %u has served no %s of it for %u ms: %s",
                      one->shard, one->node, steps[one->step].name, UNSERVED_MS, err_text(one->err));
    }
    if (w->now_ms < one->again_ms || !w->hosts[one->node].up) {
        return;
    }
    one->again_ms = UINT64_MAX;
    one->call = (struct router_call){.request = steps[one->step].request, .cb = probe_on_answer};
    one->call.request.key = slice_str(one->key);
    one->call.request.token = buf_slice(&one->tokens[one->step]);
    one->call.request.want_token = one->step == STEP_PUT && !probe_meets_older(one);
    one->has_session = one->step == STEP_PUT ? one->call.request.want_token : one->has_session;
    one->call.request.timeout_ms = CALL_MS;
    one->call.request.by_prefix = one->asks_all && one->call.request.op == OP_WATCH;
    one->call.request.shard = !one->asks_all && one->step == STEP_SCAN ? one->shard : 0;
    router_submit(w->hosts[one->node].router, &one->call);
}

void probes_turn(struct probes *p)
{
    for (size_t i = 0; i < p->count; i++) {
        probe_turn(&p->all[i]);
    }
}

bool probes_are_served(const struct probes *p, uint64_t since_ms)
{
    for (size_t i = 0; i < p->count; i++) {
        if (p->all[i].served_ms < since_ms) {
            return false;
        }
    }
    return true;
}
