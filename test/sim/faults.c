/* faults.c - what goes wrong, chosen anew at each moment by the seed. */
#include "sim/faults_internal.h"

#include "base/limits.h"
#include "base/mem.h"
#include "sim/flip.h"
#include "sim/oracle.h"

#include <stdio.h>

typedef unsigned long long ull;

#define PAUSE_BETWEEN_MS 600u
#define DOWN_MS          1200u
#define CUT_MS           1200u
#define CUT_CLIENTS_MS   4000u /* longer than they wait */
#define FULL_MS          1500u
#define SLOW_MS          400u
#define PAUSE_MANY_MS    7000u
#define PAUSE_LONG_MS    150000u
#define SLEEP_MS         3000u
#define NARROW_BYTES     (UINT64_C(32) << 10) /* a second, at least */
#define FULL_ROOM        (64u << 10)
#define CLOCK_MS         1000000u /* clocks of nodes differ by up to that */
#define FOUNDING_MS      200u
#define LATE_MS          10000u
#define TIMEOUTS_MAX     3u /* of the world: the longest election timeout */
#define HEARTBEAT_MS_MIN 5u
#define LEVEL_BEFORE     2u

/* ---- the network -------------------------------------------------------------------------------------- */

uint64_t faults_below(const struct faults *f, uint64_t n)
{
    return rng_below(&f->sim->rng, n);
}

uint32_t faults_any_node(const struct faults *f)
{
    return 1 + (uint32_t)faults_below(f, f->sim->world->node_count);
}

static uint32_t any_shard(const struct faults *f)
{
    return (uint32_t)faults_below(f, f->sim->world->map->shard_count);
}

uint32_t faults_victim(const struct faults *f)
{
    uint32_t leader = world_leader(f->sim->world, any_shard(f));
    return leader == 0 || faults_below(f, 2) == 0 ? faults_any_node(f) : leader;
}

static void fault_cut(struct faults *f)
{
    struct world *w = f->sim->world;
    uint32_t victim = faults_victim(f);
    uint64_t kind = faults_below(f, 4);
    for (uint32_t i = 1; i <= w->node_count; i++) {
        for (uint32_t j = 1; j <= w->node_count; j++) {
            bool isolated = kind == 0 && (i == victim || j == victim);
            bool one_way = kind == 1 && i == victim;
            bool random = kind == 2 && faults_below(f, 3) == 0;
            bool deaf = kind == 3 && j == victim; /* it does not read */
            net_sim_cut(w->net, i, j, i != j && (isolated || one_way || random || deaf));
        }
    }
    f->heal_ms = w->now_ms + 50 + faults_below(f, CUT_MS);
    sim_trace(f->sim, "cut kind %llu victim n%u until %llu", (ull)kind, victim, (ull)f->heal_ms);
}

static void fault_reset(struct faults *f)
{
    uint32_t a = faults_any_node(f);
    uint32_t b = faults_any_node(f);
    net_sim_reset(f->sim->world->net, a, b);
    sim_trace(f->sim, "reset n%u n%u", a, b);
}

/* Some nodes do not hear the clients that speak over the wire, or are not heard by them. */
static void fault_cut_clients(struct faults *f)
{
    struct world *w = f->sim->world;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        net_sim_cut(w->net, WIRE_CLIENTS, i, faults_below(f, 3) == 0);
        net_sim_cut(w->net, i, WIRE_CLIENTS, faults_below(f, 3) == 0);
    }
    f->heal_ms = w->now_ms + 50 + faults_below(f, CUT_CLIENTS_MS);
    sim_trace(f->sim, "clients are cut off from some nodes until %llu", (ull)f->heal_ms);
}

static void fault_drop(struct faults *f)
{
    uint32_t node = faults_below(f, 4) == 0 ? WIRE_CLIENTS : faults_victim(f);
    uint64_t which = rng_next(&f->sim->rng);
    net_sim_drop(f->sim->world->net, node, which & rng_next(&f->sim->rng));
    sim_trace(f->sim, "some connections break at n%u alone", node);
}

/* Links to some nodes are narrow, until this comes again. */
static void fault_narrow(struct faults *f)
{
    for (uint32_t i = 1; i <= f->sim->world->node_count; i++) {
        uint64_t rate = faults_below(f, 2) == 0 ? NARROW_BYTES << faults_below(f, 6) : 0;
        net_sim_narrow(f->sim->world->net, i, rate);
        sim_trace(f->sim, "links to n%u carry %llu bytes a second", i, (ull)rate);
    }
}

/* ---- nodes -------------------------------------------------------------------------------------------- */

void faults_kill(struct faults *f, uint32_t node)
{
    struct world *w = f->sim->world;
    bool power = faults_below(f, 2) == 0;
    if (w->hosts[node].up) {
        sim_trace(f->sim, "kill n%u%s", node, power ? " (power)" : "");
        f->sim->totals.crashes++;
        net_sim_drop(w->net, node, power && faults_below(f, 2) == 0 ? UINT64_MAX : 0);
        world_kill(w, node, power);
    }
}

static void fault_kill(struct faults *f)
{
    faults_kill(f, faults_any_node(f));
}

static void fault_kill_leader(struct faults *f)
{
    uint32_t node = world_leader(f->sim->world, any_shard(f));
    if (node != 0) {
        faults_kill(f, node);
    }
}

static void fault_kill_all(struct faults *f)
{
    if (faults_below(f, 4) > 0) {
        return;
    }
    for (uint32_t i = 1; i <= f->sim->world->node_count; i++) {
        faults_kill(f, i);
    }
}

static void fault_stop(struct faults *f)
{
    uint32_t node = faults_any_node(f);
    if (f->sim->world->hosts[node].up) {
        sim_trace(f->sim, "stop n%u", node);
        world_stop(f->sim->world, node);
    }
}

static void fault_pause(struct faults *f)
{
    uint32_t leader = world_leader(f->sim->world, any_shard(f));
    struct host *h = &f->sim->world->hosts[leader == 0 ? faults_any_node(f) : leader];
    h->pause_until = f->sim->world->now_ms + 10 + faults_below(f, 700);
    sim_trace(f->sim, "pause n%u until %llu", h->id, (ull)h->pause_until);
}

static void fault_sleep(struct faults *f)
{
    struct world *w = f->sim->world;
    struct host *h = &w->hosts[faults_victim(f)];
    if (h->up && h->pause_until <= w->now_ms && h->wake_ms <= w->now_ms) {
        world_sleep(w, h->id, 10 + faults_below(f, SLEEP_MS));
        sim_trace(f->sim, "n%u sleeps until %llu", h->id, (ull)h->wake_ms);
    }
}

/* Most nodes stand still together, for longer than elections, links and questions wait; once perhaps for
 * longer than shards keep answers. */
static void fault_pause_many(struct faults *f)
{
    struct world *w = f->sim->world;
    bool is_long = f->still_ms == 0 && faults_below(f, 3) == 0;
    uint64_t ms = 10 + faults_below(f, is_long ? PAUSE_LONG_MS : PAUSE_MANY_MS);
    f->still_ms += ms;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (faults_below(f, 3) > 0) {
            w->hosts[i].pause_until = w->now_ms + ms + faults_below(f, 10);
            sim_trace(f->sim, "pause n%u until %llu", i, (ull)w->hosts[i].pause_until);
        }
    }
}

/* ---- disks -------------------------------------------------------------------------------------------- */

static void fault_slow(struct faults *f)
{
    f->sim->world->slow_disks = !f->sim->world->slow_disks;
}

/* Some nodes have slow disks, until this comes again. */
static void fault_slow_some(struct faults *f)
{
    for (uint32_t i = 1; i <= f->sim->world->node_count; i++) {
        struct host *h = &f->sim->world->hosts[i];
        h->write_ms = faults_below(f, 2) == 0 ? faults_below(f, SLOW_MS) : 0;
        sim_trace(f->sim, "writes of n%u take %llu ms", i, (ull)h->write_ms);
    }
}

static void fault_write_error(struct faults *f)
{
    struct host *h = &f->sim->world->hosts[faults_any_node(f)];
    f->hurt |= BIT(h->id);
    sim_trace(f->sim, "a write of n%u will fail", h->id);
    if (faults_below(f, 3) == 0) {
        memdisk_fail_call(h->files, (unsigned)faults_below(f, 5), DKV_IO);
    } else {
        memdisk_fail_write(h->disk, (unsigned)faults_below(f, 30), DKV_IO);
    }
}

static void faults_fill(struct faults *f, struct host *h)
{
    world_leave_room(h->disk, faults_below(f, FULL_ROOM));
    world_leave_room(h->files, faults_below(f, FULL_ROOM));
    f->hurt |= BIT(h->id);
    f->full_ms[h->id] = f->sim->world->now_ms + 50 + faults_below(f, FULL_MS);
    sim_trace(f->sim, "disk of n%u is full until %llu", h->id, (ull)f->full_ms[h->id]);
}

static void fault_full(struct faults *f)
{
    faults_fill(f, &f->sim->world->hosts[faults_any_node(f)]);
}

/* Replicas grow alike, and so do their disks fill. */
static void fault_full_many(struct faults *f)
{
    for (uint32_t i = 1; i <= f->sim->world->node_count; i++) {
        if (faults_below(f, 4) > 0) {
            faults_fill(f, &f->sim->world->hosts[i]);
        }
    }
}

static void faults_make_room(struct faults *f, uint32_t node)
{
    memdisk_limit(f->sim->world->hosts[node].disk, UINT64_MAX);
    memdisk_limit(f->sim->world->hosts[node].files, UINT64_MAX);
    f->full_ms[node] = 0;
}

void faults_repair_disk(struct faults *f, uint32_t node)
{
    faults_make_room(f, node);
    memdisk_fail_write(f->sim->world->hosts[node].disk, UINT32_MAX, DKV_IO);
    memdisk_fail_call(f->sim->world->hosts[node].files, UINT32_MAX, DKV_IO);
}

/* ---- requests ----------------------------------------------------------------------------------------- */

static void fault_ask(struct faults *f, enum op op, uint32_t shard, const char *key)
{
    uint32_t node = faults_any_node(f);
    if (f->sim->world->hosts[node].up) {
        sim_trace(f->sim, "%s at n%u: shard %u %s", op_name(op), node, shard, key == NULL ? "" : key);
        faults_ask(f->sim, node, op, shard, key);
    }
}

static void fault_transfer(struct faults *f)
{
    const struct map *map = f->sim->world->map;
    uint32_t shard = any_shard(f);
    uint32_t node = faults_any_node(f);
    fault_ask(f, OP_TRANSFER, shard, faults_below(f, 3) == 0 ? NULL : map_node(map, node)->name);
}

static void fault_snapshot(struct faults *f)
{
    fault_ask(f, OP_SNAPSHOT, 0, NULL);
}

static void fault_balance(struct faults *f)
{
    fault_ask(f, OP_BALANCE, 0, NULL);
}

/* Somebody looks on, or makes a backup. */
static void fault_look(struct faults *f)
{
    static const enum op ops[] = {OP_STATUS, OP_HEALTH, OP_METRICS, OP_READ_SNAPSHOT};
    const struct map *map = f->sim->world->map;
    enum op op = ops[faults_below(f, sizeof ops / sizeof ops[0])];
    const char *node = map_node(map, faults_any_node(f))->name;
    fault_ask(f, op, any_shard(f), node);
}

/* ---- memory ------------------------------------------------------------------------------------------- */

static void fault_flip(struct faults *f)
{
    uint32_t shard = any_shard(f);
    flip_any(f->sim, shard, faults_any_node(f));
}

/* bytes: --max-memory; 0: none. */
static void faults_limit_memory(const struct host *h, uint64_t bytes)
{
    if (h->up) {
        router_set_limits(h->router, &(struct router_limits){.memory = bytes});
    }
}

/* Some nodes may hold a little more or less than they do, until this comes again or they restart. */
static void fault_tight(struct faults *f)
{
    for (uint32_t i = 1; i <= f->sim->world->node_count; i++) {
        const struct host *h = &f->sim->world->hosts[i];
        bool is_tight = h->up && faults_below(f, 2) == 0;
        uint64_t bytes = is_tight ? 1 + router_memory(h->router) * (50 + faults_below(f, 150)) / 100 : 0;
        faults_limit_memory(h, bytes);
        sim_trace(f->sim, "--max-memory of n%u is %llu", i, (ull)bytes);
    }
}

/* ---- which and when ----------------------------------------------------------------------------------- */

static const struct {
    void (*act)(struct faults *f);
    unsigned weight;
} kinds[] = {
    {fault_cut, 3},         {fault_reset, 3},   {fault_kill, 4},      {fault_kill_leader, 3},
    {fault_kill_all, 2},    {fault_stop, 2},    {fault_pause, 3},     {fault_slow, 2},
    {fault_write_error, 2}, {fault_full, 2},    {loss_begin, 3},      {fault_transfer, 3},
    {fault_snapshot, 3},    {fault_balance, 1}, {fault_flip, 3},      {fault_pause_many, 1},
    {fault_slow_some, 2},   {fault_look, 3},    {fault_full_many, 1}, {loss_unmount, 2},
    {fault_drop, 3},        {fault_narrow, 1},  {fault_sleep, 2},     {fault_cut_clients, 2},
    {fault_tight, 2},
};
#define KINDS (sizeof kinds / sizeof kinds[0])

static void faults_choose(struct faults *f)
{
    unsigned sum = 0;
    for (size_t i = 0; i < KINDS; i++) {
        sum += f->selection & BIT(i) ? kinds[i].weight : 0;
    }
    uint64_t at = faults_below(f, sum);
    for (size_t i = 0; i < KINDS; i++) {
        unsigned weight = f->selection & BIT(i) ? kinds[i].weight : 0;
        if (at < weight) {
            kinds[i].act(f);
            return;
        }
        at -= weight;
    }
}

struct faults *faults_new(struct sim *s)
{
    struct faults *f = mem_zalloc(1, sizeof *f);
    ensure(f != NULL);
    f->sim = s;
    f->selection = (uint32_t)faults_below(f, BIT(KINDS));
    f->selection |= BIT(faults_below(f, KINDS));
    f->selection = faults_below(f, 4) == 0 ? BIT(KINDS) - 1 : f->selection;
    bool founds_badly = faults_below(f, 4) == 0;
    f->next_ms = s->world->now_ms + (founds_badly ? 0 : 400 + faults_below(f, 800));
    f->hurry_ms = founds_badly ? s->world->now_ms + FOUNDING_MS : 0;
    if (faults_below(f, 2) == 0) {
        struct frame_faults frames;
        frames.lose = (uint32_t)faults_below(f, 20);
        frames.twice = (uint32_t)faults_below(f, 20);
        frames.later = (uint32_t)faults_below(f, 60);
        net_sim_disturb(s->world->net, &frames);
    }
    if (faults_below(f, 3) == 0) {
        net_sim_split(s->world->net);
    }
    if (faults_below(f, 8) == 0) {
        world_set_level(s->world, LEVEL_BEFORE);
        for (uint32_t i = 1; i <= s->world->node_count; i++) {
            s->world->hosts[i].level = LEVEL_BEFORE;
        }
    }
    return f;
}

void faults_free(struct faults *f)
{
    mem_free(f);
}

/* ---- repairs ------------------------------------------------------------------------------------------ */

/* A node ends itself only for a disk that failed, or as the former self of a lost one. */
static void faults_check_end(const struct faults *f, const struct host *h)
{
    bool fair = h->ended == 0 || (h->ended == FATAL_STORAGE && (f->hurt & BIT(h->id))) ||
                (h->ended == FATAL_LOCKED && loss_is_at(f, h->id));
    if (!fair || h->open_err == DKV_CORRUPT) {
        sim_violation(f->sim, "node %u ends with exit code %u: %s", h->id, h->ended, h->why);
    }
}

void faults_down(struct faults *f, uint32_t node)
{
    struct host *h = &f->sim->world->hosts[node];
    h->restart_ms = f->sim->world->now_ms + 20 + faults_below(f, DOWN_MS);
    sim_trace(f->sim, "n%u is down%s%s", node, h->ended != 0 ? ": " : "", h->why);
    f->sim->totals.ended += h->ended != 0;
    faults_check_end(f, h);
}

/* Before a start. Nobody compares clocks, nor those of two lives; and timings are changed node by node, as
 * far as dkvctl health allows. */
static void faults_set_times(struct faults *f, struct host *h)
{
    h->clock_ms = faults_below(f, CLOCK_MS);
    h->gains = h->clock_ms % 2 == 0 ? f->sim->skew : 0;
    if (f->has_unlike_timings) {
        uint32_t beyond_ms = WORLD_ELECTION_MS / (ELECTION_HEARTBEATS + 1);
        h->timing.election_ms = WORLD_ELECTION_MS * (1 + (uint32_t)faults_below(f, TIMEOUTS_MAX));
        h->timing.heartbeat_ms = HEARTBEAT_MS_MIN + (uint32_t)faults_below(f, beyond_ms - HEARTBEAT_MS_MIN);
        sim_trace(f->sim, "n%u has an election timeout of %u ms, and heartbeats of %u", h->id,
                  h->timing.election_ms, h->timing.heartbeat_ms);
    }
}

void faults_found(struct faults *f)
{
    struct world *w = f->sim->world;
    bool some_are_late = faults_below(f, 8) == 0;
    f->has_unlike_timings = faults_below(f, 8) == 0;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (some_are_late && faults_below(f, 2) == 0) {
            w->hosts[i].restart_ms = w->now_ms + faults_below(f, LATE_MS >> faults_below(f, 5));
        } else {
            faults_set_times(f, &w->hosts[i]);
            world_start(w, i);
        }
    }
}

/* A program of an older version may come back as the new one. */
static void faults_start(struct faults *f, uint32_t node)
{
    struct world *w = f->sim->world;
    struct host *h = &w->hosts[node];
    h->level = f->healed || faults_below(f, 3) > 0 ? 0 : h->level;
    faults_set_times(f, h);
    sim_trace(f->sim, "start n%u%s", node, h->level != 0 ? " (an older version)" : "");
    world_start(w, node);
    if (!h->up) {
        faults_down(f, node);
    }
}

static void faults_restart(struct faults *f)
{
    const struct world *w = f->sim->world;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        const struct host *h = &w->hosts[i];
        bool waits = loss_is_untold(f, i);
        bool is_healed = f->healed && (f->spoiled & BIT(i)) == 0;
        bool due = w->now_ms >= h->restart_ms || (is_healed && !waits && h->ended != FATAL_LOCKED);
        if (!h->up && !h->closing && due) {
            faults_start(f, i);
        }
    }
}

/* Programs of an older version are stopped one by one when nothing else goes wrong. */
static void faults_upgrade(struct faults *f)
{
    struct world *w = f->sim->world;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (!w->hosts[i].up) {
            return;
        }
    }
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (w->hosts[i].level != 0 && w->hosts[i].leave_ms == 0) {
            world_stop(w, i);
            return;
        }
    }
}

void faults_heal(struct faults *f)
{
    struct world *w = f->sim->world;
    static const struct frame_faults none = {0};
    f->healed = true;
    f->heal_ms = 0;
    net_sim_heal(w->net);
    net_sim_disturb(w->net, &none);
    w->slow_disks = false;
    f->spoiled = 0;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        faults_repair_disk(f, i);
        net_sim_narrow(w->net, i, 0);
        w->hosts[i].pause_until = w->hosts[i].wake_ms; /* its clock is set for the whole sleep */
        w->hosts[i].write_ms = 0;
        w->hosts[i].hangs = false;
        faults_limit_memory(&w->hosts[i], 0);
    }
    sim_trace(f->sim, "healed");
}

uint64_t faults_still_ms(const struct faults *f)
{
    return f->still_ms;
}

bool faults_are_over(const struct faults *f)
{
    const struct world *w = f->sim->world;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        const struct host *h = &w->hosts[i];
        if (!h->up || h->level != 0 || h->leave_ms != 0 || loss_is_at(f, i)) {
            return false;
        }
    }
    return f->healed && world_map(w)->feature_level == MAP_FEATURE_LEVEL;
}

void faults_turn(struct faults *f)
{
    struct world *w = f->sim->world;
    if (f->heal_ms != 0 && w->now_ms >= f->heal_ms) {
        net_sim_heal(w->net);
        f->heal_ms = 0;
        sim_trace(f->sim, "heal");
    }
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (f->full_ms[i] != 0 && w->now_ms >= f->full_ms[i]) {
            faults_make_room(f, i);
        }
    }
    if (!f->healed && w->now_ms >= f->next_ms) {
        uint64_t before = f->still_ms;
        faults_choose(f);
        uint64_t pause_ms = 30 + faults_below(f, PAUSE_BETWEEN_MS);
        f->next_ms = w->now_ms + f->still_ms - before + pause_ms / (w->now_ms < f->hurry_ms ? 20 : 1);
    }
    if (f->healed && f->spoiled == 0) {
        faults_upgrade(f);
    }
    loss_turn(f);
    lasting_turn(f);
    faults_restart(f);
}
