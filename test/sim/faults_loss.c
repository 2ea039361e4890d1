/* faults_loss.c - what an operator asks for, and above all: a node whose disk is lost.
 *
 * Happy path, in steps:
 *   1. loss_begin   the node dies and its disk is empty; perhaps someone starts it: it must not vote
 *   2. loss_turn    any other node is told (member replace), again and again until it answers "done"
 *   3. loss_turn    the node starts empty; when all its new replicas are voters it is whole again
 *
 * Or the node is merely cut off, and given up while it runs; or it starts empty for a while, and then has its
 * own disk again (loss_unmount). Several may be at any of these steps at once, as long as they are a minority
 * of each shard. */
#include "sim/faults_internal.h"

#include "base/mem.h"
#include "sim/oracle.h"

#include <stdio.h>

#define ASK_MS       800u
#define UNMOUNTED_MS 6000u

/* ---- requests of an operator -------------------------------------------------------------------------- */

struct asked {
    struct router_call call;
    struct faults *tells; /* NULL: nobody waits for the answer */
    uint32_t lost;        /* the node that it tells of */
    char key[NODE_NAME_MAX + 1];
};

static void on_asked(struct router_call *call, const struct reply *reply)
{
    struct asked *a = CONTAINER(call, struct asked, call);
    struct faults *f = a->tells;
    if (f != NULL) {
        f->losses[a->lost].stage = reply->err == DKV_OK ? LOSS_TOLD : LOSS_FRESH;
        f->losses[a->lost].step_ms = f->sim->world->now_ms + rng_below(&f->sim->rng, 300);
        sim_trace(f->sim, "replace n%u: %s %.*s", a->lost, err_text(reply->err), (int)reply->detail.len,
                  (const char *)reply->detail.data);
    }
    mem_free(a);
}

static struct asked *asked_send(struct sim *s, uint32_t node, enum op op, uint32_t shard, const char *key)
{
    struct asked *a = mem_zalloc(1, sizeof *a);
    ensure(a != NULL);
    snprintf(a->key, sizeof a->key, "%s", key == NULL ? "" : key);
    a->call = (struct router_call){.cb = on_asked};
    a->call.request = (struct request){
        .op = op,
        .shard = shard,
        .key = slice_str(a->key),
        .timeout_ms = ASK_MS,
        .at_least = op == OP_READ_SNAPSHOT ? oracle_applied(s->oracle, shard) : 0,
    };
    router_submit(s->world->hosts[node].router, &a->call);
    return a;
}

void faults_ask(struct sim *s, uint32_t node, enum op op, uint32_t shard, const char *key)
{
    (void)asked_send(s, node, op, shard, key);
}

/* ---- the lost disk ------------------------------------------------------------------------------------ */

bool loss_is_at(const struct faults *f, uint32_t node)
{
    return f->losses[node].stage != LOSS_NONE;
}

bool loss_is_untold(const struct faults *f, uint32_t node)
{
    return f->losses[node].stage == LOSS_FRESH || f->losses[node].stage == LOSS_ASKING;
}

/* Every shard keeps a majority without this node and those that are not whole again, or have not voted yet. A
 * replacement can be lost, too, from the moment that it votes. */
static bool loss_is_fair(const struct faults *f, uint32_t node)
{
    const struct world *w = f->sim->world;
    const struct map *map = world_map(w);
    for (const struct map_shard *shard = map->shards; shard < map->shards + map->shard_count; shard++) {
        uint32_t kept = 0;
        for (uint32_t k = 0; k < shard->replica_count; k++) {
            uint32_t other = shard->replicas[k].node;
            kept += other != node && !loss_is_at(f, other) && (f->voted & BIT(other)) != 0;
        }
        if (kept <= shard->replica_count / 2) {
            return false;
        }
    }
    bool is_back = f->losses[node].stage == LOSS_BACK;
    return !w->hosts[node].closing && (f->voted & BIT(node)) != 0 && (!loss_is_at(f, node) || is_back);
}

static void loss_wipe(struct faults *f, uint32_t node)
{
    oracle_lost(f->sim->oracle, node);
    world_wipe(f->sim->world, node);
    f->voted &= ~BIT(node);
}

/* Nobody hears it, and it hears nobody. */
static void loss_isolate(struct faults *f, uint32_t node)
{
    struct world *w = f->sim->world;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (i != node) {
            net_sim_cut(w->net, i, node, true);
            net_sim_cut(w->net, node, i, true);
            net_sim_reset(w->net, i, node);
        }
    }
}

void loss_begin(struct faults *f)
{
    struct world *w = f->sim->world;
    uint32_t node = faults_any_node(f);
    if (!loss_is_fair(f, node)) {
        return;
    }
    struct loss *loss = &f->losses[node];
    loss->stage = LOSS_FRESH;
    loss->cut_off = faults_below(f, 3) == 0;
    if (loss->cut_off) {
        sim_trace(f->sim, "n%u is cut off", node);
        return;
    }
    sim_trace(f->sim, "n%u loses its disk", node);
    f->sim->totals.crashes++;
    loss->step_ms = w->now_ms + 100 + faults_below(f, 1000);
    if (w->hosts[node].up) {
        world_kill(w, node, true);
    }
    loss_wipe(f, node);
    if (faults_below(f, 2) == 0) { /* someone starts it before the cluster knows: it must not vote */
        w->hosts[node].restart_ms = w->now_ms + faults_below(f, 300);
    } else {
        w->hosts[node].restart_ms = UINT64_MAX;
    }
}

void loss_unmount(struct faults *f)
{
    struct world *w = f->sim->world;
    uint32_t node = faults_any_node(f);
    if (loss_is_at(f, node) || !loss_is_fair(f, node)) {
        return;
    }
    faults_kill(f, node);
    faults_repair_disk(f, node);
    world_unmount(w, node);
    f->losses[node] =
        (struct loss){.stage = LOSS_SEEMS, .step_ms = w->now_ms + faults_below(f, UNMOUNTED_MS)};
    sim_trace(f->sim, "the disk of n%u is not mounted until %llu", node,
              (unsigned long long)f->losses[node].step_ms);
}

static void loss_mount(struct faults *f, uint32_t node)
{
    struct host *h = &f->sim->world->hosts[node];
    faults_kill(f, node);
    world_mount(f->sim->world, node);
    h->ended = 0;
    f->losses[node].stage = LOSS_NONE;
    sim_trace(f->sim, "the disk of n%u is mounted", node);
}

/* Another node than the lost one, which is up. 0: none. */
static uint32_t loss_witness(const struct faults *f, uint32_t node)
{
    uint32_t other = faults_any_node(f);
    return other != node && f->sim->world->hosts[other].up ? other : 0;
}

/* All its replicas in the newest map vote, as their leaders see it. */
static bool loss_is_over(const struct faults *f, uint32_t node)
{
    const struct world *w = f->sim->world;
    const struct map *map = world_map(w);
    for (uint32_t i = 0; i < map->shard_count; i++) {
        const struct map_replica *r = map_replica_on(&map->shards[i], node);
        uint32_t leader = world_leader(w, map->shards[i].id);
        struct members members;
        uint64_t index;
        if (r == NULL) {
            continue;
        }
        if (leader == 0 ||
            !group_members(replica_group(node_replica(w->hosts[leader].node, map->shards[i].id)), &members,
                           &index)) {
            return false;
        }
        const struct member *m = members_find(&members, r->id);
        if (m == NULL || m->role != MEMBER_VOTER || members.n != map->shards[i].replica_count) {
            return false;
        }
    }
    return true;
}

static void loss_tell(struct faults *f, uint32_t node, uint32_t witness)
{
    const char *name = map_node(f->sim->world->map, node)->name;
    f->losses[node].stage = LOSS_ASKING;
    struct asked *a = asked_send(f->sim, witness, OP_REPLACE, 0, name);
    a->tells = f;
    a->lost = node;
}

/* The next step of a node that was cut off and is given up: when it hears of that its process has to end, and
 * none may start with that directory. Then it gets an empty one. */
static void loss_turn_cut_off(struct faults *f, uint32_t node, uint32_t witness)
{
    struct world *w = f->sim->world;
    struct host *h = &w->hosts[node];
    struct loss *loss = &f->losses[node];
    if (witness == 0) {
        return;
    }
    if (loss->stage == LOSS_FRESH) {
        loss_isolate(f, node);
        loss_tell(f, node, witness);
    } else if (loss->stage == LOSS_TOLD && net_sim_is_cut(w->net, witness, node)) {
        net_sim_heal(w->net);
    } else if (loss->stage == LOSS_TOLD && !h->up && !h->closing && h->ended == FATAL_LOCKED) {
        loss_wipe(f, node);
        loss->cut_off = false;
    }
}

static void loss_turn_node(struct faults *f, uint32_t node)
{
    struct world *w = f->sim->world;
    struct host *h = &w->hosts[node];
    struct loss *loss = &f->losses[node];
    bool votes = h->up && node_is_voting(h->node);
    if (votes && (loss->stage == LOSS_SEEMS || (loss_is_untold(f, node) && !loss->cut_off))) {
        sim_violation(f->sim, "node %u lost its disk and votes as its former self", node);
    }
    f->voted |= votes ? BIT(node) : 0;
    if (loss->stage == LOSS_NONE || w->now_ms < loss->step_ms) {
        return;
    }
    loss->step_ms = w->now_ms + 50;
    uint32_t witness = loss_witness(f, node);
    if (loss->cut_off) {
        loss_turn_cut_off(f, node, witness);
    } else if (loss->stage == LOSS_SEEMS && !h->closing) {
        loss_mount(f, node);
    } else if (loss->stage == LOSS_FRESH && h->up) {
        world_kill(w, node, false);
        h->restart_ms = UINT64_MAX;
    } else if (loss->stage == LOSS_FRESH && witness != 0) {
        h->restart_ms = UINT64_MAX;
        loss_tell(f, node, witness);
    } else if (loss->stage == LOSS_TOLD) {
        loss->stage = LOSS_BACK;
        h->restart_ms = w->now_ms;
    } else if (loss->stage == LOSS_BACK && !h->up && !h->closing && h->ended == FATAL_LOCKED) {
        /* It was given up twice, as the first answer was lost, and began with a map between the two. */
        loss_wipe(f, node);
        loss->stage = LOSS_TOLD;
    } else if (loss->stage == LOSS_BACK && h->up && loss_is_over(f, node)) {
        sim_trace(f->sim, "n%u is whole again", node);
        loss->stage = LOSS_NONE;
        f->sim->totals.replaced++;
    }
}

void loss_turn(struct faults *f)
{
    for (uint32_t i = 1; i <= f->sim->world->node_count; i++) {
        loss_turn_node(f, i);
    }
}
