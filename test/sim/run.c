/* run.c - one seed: a cluster under faults, perhaps under some that last, then without, then judged. */
#include "base/rest.h"
#include "sim/crowd.h"
#include "sim/faults.h"
#include "sim/loaders.h"
#include "sim/oracle.h"
#include "sim/pipelines.h"
#include "sim/probes.h"
#include "sim/tracers.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define FAULTS_MS      8000u /* at least, and up to twice that */
#define LASTING_MS     4000u /* at least: by then a node has asked for its leaderships again */
#define CALM_MS        5000u /* for some writes, when every shard is led again */
#define CALM_WRITES    20u
#define SETTLE_MS      60000u      /* for everything to be well again */
#define DISK_FLOOR     (32u << 10) /* of every other cluster; full disks are left less or more than that */
#define BALANCE_MS     1000u
#define SHARDS_FEW     3u      /* at most, of three clusters in four, */
#define SHARDS_MANY    24u     /* and of the others */
#define DRIFT_CHECK_MS 600u    /* of a few; many are checked less often, or their logs would never all rest */
#define STEPS_MAX      100000u /* at one moment */
#define STEP_MS        2u      /* clients and faults act this often */
#define LONG_BYTES     (4 * SHORT_BYTES) /* at most, of the values of one cluster in eight */

/* To a far node, one way, by the fastest clock: answers take longer than a heartbeat, and the two round trips
 * of a read still fit into an election timeout. */
#define FAR_MS 45u

/* At least, of a snapshot being fetched: with the events of some seconds it has a megabyte, and has to arrive
 * before the log behind it is gone. With long values it is several times as large, and pieces are, too. */
#define PIECE_BYTES (8u << 10)

/* What a node's two directories may hold when nothing goes on: files of one group, and segments beyond those
 * that the journal may keep for reuse. */
#define SNAPSHOTS_MAX 2u
#define SEGMENTS_MORE 17u

void sim_trace(const struct sim *s, const char *format, ...)
{
    if (s->options.trace && s->world != NULL) {
        va_list args;
        va_start(args, format);
        fprintf(stderr, "%8llu ", (unsigned long long)s->world->now_ms);
        vfprintf(stderr, format, args);
        fputc('\n', stderr);
        va_end(args);
    }
}

void sim_violation(const struct sim *s, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    printf("seed %llu at %llu ms: ", (unsigned long long)s->options.seed,
           (unsigned long long)s->world->now_ms);
    vprintf(format, args);
    putchar('\n');
    va_end(args);
    fflush(stdout);
    _exit(1);
}

static void run_down(void *ctx, uint32_t node)
{
    struct sim *s = ctx;
    oracle_down(s->oracle, node);
    faults_down(s->faults, node);
}

static void run_turn(struct sim *s, uint64_t until_ms)
{
    struct world *w = s->world;
    crowd_turn(s->crowd);
    tracers_turn(s->tracers);
    pipelines_turn(s->pipelines);
    loaders_turn(s->loaders);
    faults_turn(s->faults);
    uint64_t next = w->now_ms + STEP_MS < until_ms ? w->now_ms + STEP_MS : until_ms;
    uint64_t since = w->now_ms;
    for (unsigned steps = 0; world_step(w, next); steps++) {
        if (w->now_ms > since) {
            since = w->now_ms;
            steps = 0;
        } else if (steps == STEPS_MAX) {
            sim_violation(s, "%u steps, and no time goes by", steps);
        }
    }
}

static void run_for(struct sim *s, uint64_t ms)
{
    for (uint64_t end = s->world->now_ms + ms; s->world->now_ms < end && s->totals.outvoted == 0;) {
        run_turn(s, end);
    }
}

/* Some nodes keep a fault, and the others have to serve all the same. */
static struct probes *run_spoiled(struct sim *s)
{
    faults_spoil(s->faults);
    run_for(s, WORLD_ELECTION_MS); /* those that were down start */
    struct probes *probes = probes_new(s, faults_sound(s->faults), faults_serving(s->faults));
    uint64_t end = s->world->now_ms + LASTING_MS;
    while (!probes_are_served(probes, end) && s->totals.outvoted == 0) {
        probes_turn(probes);
        run_turn(s, UINT64_MAX);
    }
    return probes;
}

/* ---- what must hold in the end ------------------------------------------------------------------------ */

static const char run_differs[] = "has a replica with another state";

/* What is missing of one shard; NULL: nothing. */
static const char *run_lacks(const struct sim *s, const struct map_shard *shard)
{
    const struct world *w = s->world;
    uint32_t leader = world_leader(w, shard->id);
    if (leader == 0) {
        return "has no leader";
    }
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        struct replica *r = world_replica(w, shard->replicas[i].node, shard->id);
        if (r == NULL || replica_self(r) != shard->replicas[i].id) {
            return "has a replica that is not where the map says";
        }
        if (replica_in_doubt(r)) {
            return "has a replica in doubt";
        }
        if (replica_status(r)->applied != oracle_applied(s->oracle, shard->id)) {
            return "has a replica that is behind";
        }
        struct members members;
        uint64_t index;
        bool committed = group_members(replica_group(r), &members, &index);
        if (!committed || members.n != shard->replica_count || members_voters(&members) != members.n ||
            members_find(&members, replica_self(r)) == NULL) {
            return "has another configuration than the map";
        }
    }
    if (leader != shard->replicas[0].node) {
        return "is led by another node than the map wants";
    }
    return shard->id == META_GROUP || oracle_is_sound(s->oracle, shard->id) ? NULL : run_differs;
}

/* What was transferred on request stays where it is, until someone asks for this. */
static void run_ask_balance(struct sim *s)
{
    for (uint32_t i = 1; i <= s->world->node_count; i++) {
        if (s->world->hosts[i].up) {
            faults_ask(s, i, OP_BALANCE, 0, NULL);
        }
    }
}

/* Until every shard is led and all its replicas are equal; settled says without clients. */
static void run_settle(struct sim *s, bool still)
{
    const char *lacks = "";
    uint32_t shard = 0;
    uint64_t ask_ms = 0;
    for (uint64_t end = s->world->now_ms + SETTLE_MS; s->world->now_ms < end && lacks != NULL;) {
        run_for(s, 20);
        if (s->totals.outvoted > 0) {
            return;
        }
        if (still && s->world->now_ms >= ask_ms) {
            run_ask_balance(s);
            ask_ms = s->world->now_ms + BALANCE_MS;
        }
        const struct map *map = world_map(s->world);
        bool quiet = crowd_is_idle(s->crowd) && tracers_are_idle(s->tracers) &&
                     pipelines_are_idle(s->pipelines) && loaders_are_idle(s->loaders);
        lacks = !faults_are_over(s->faults) ? "is not healed"
                : still && !quiet           ? "has clients that wait"
                                            : NULL;
        for (uint32_t i = 0; i < map->shard_count && lacks == NULL; i++) {
            shard = map->shards[i].id;
            lacks = still                                ? run_lacks(s, &map->shards[i])
                    : world_leader(s->world, shard) == 0 ? "has no leader"
                                                         : NULL;
        }
        if (lacks == run_differs && oracle_is_outvoted(s->oracle, shard)) {
            s->totals.outvoted = 1;
            return;
        }
    }
    if (lacks != NULL) {
        sim_violation(s, "%u ms after the last fault shard %u %s", SETTLE_MS, shard, lacks);
    }
}

static void run_check_states(const struct sim *s)
{
    const struct map *map = world_map(s->world);
    for (uint32_t i = 1; i < map->shard_count; i++) {
        const struct map_shard *shard = &map->shards[i];
        uint64_t hash = 0;
        for (uint32_t j = 0; j < shard->replica_count; j++) {
            struct replica *r = node_replica(s->world->hosts[shard->replicas[j].node].node, shard->id);
            uint64_t mine = state_hash(replica_state(r));
            if (j > 0 && mine != hash) {
                sim_violation(s, "replicas of shard %u differ: node %u and node %u", shard->id,
                              shard->replicas[0].node, shard->replicas[j].node);
            }
            hash = mine;
        }
    }
}

/* By the rule at the head of shard/snapshot_due.c. Keys and values are few here: the files decide. */
static void run_check_disks(const struct sim *s)
{
    const struct world *w = s->world;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        struct world_usage snapshots = world_disk_usage(w->hosts[i].files);
        size_t segments = world_disk_usage(w->hosts[i].disk).files;
        uint64_t hold = snapshots.bytes - snapshots.largest / 2;
        hold = hold > w->snapshot_bytes ? hold : w->snapshot_bytes;
        if (snapshots.files > SNAPSHOTS_MAX * w->map->shard_count + 1 ||
            segments > hold / 2 * 3 / w->segment_bytes + SEGMENTS_MORE) {
            sim_violation(s, "node %u holds on to %zu segments and %zu snapshot files of %llu bytes", i,
                          segments, snapshots.files, (unsigned long long)snapshots.bytes);
        }
    }
}

static void run_judge(struct sim *s)
{
    run_settle(s, false);
    uint64_t enough = crowd_written(s->crowd) + CALM_WRITES;
    for (uint64_t end = s->world->now_ms + CALM_MS; crowd_written(s->crowd) < enough;) {
        run_for(s, 20);
        if (s->totals.outvoted > 0) {
            return;
        }
        if (s->world->now_ms >= end) {
            sim_violation(s, "few writes were acknowledged in %u ms without faults", CALM_MS);
        }
    }
    crowd_stop(s->crowd);
    tracers_stop(s->tracers);
    pipelines_stop(s->pipelines);
    loaders_stop(s->loaders);
    run_settle(s, true);
    if (s->totals.outvoted > 0) {
        return;
    }
    for (uint32_t i = 1; i <= s->world->node_count; i++) {
        crowd_read_all(s->crowd, i);
    }
    run_check_states(s);
    run_check_disks(s);
    crowd_check(s->crowd);
    tracers_check(s->tracers);
    pipelines_check(s->pipelines);
    loaders_check(s->loaders);
}

/* ---- one seed ----------------------------------------------------------------------------------------- */

static void run_make(struct sim *s)
{
    uint64_t seed = rng_next(&s->rng);
    uint32_t nodes = 3 + (uint32_t)rng_below(&s->rng, 5);
    nodes = rng_below(&s->rng, 2) == 0 ? 3 : nodes;
    uint32_t replicas = nodes >= 5 && rng_below(&s->rng, 3) == 0 ? 5 : 3;
    if ((seed >> 45) % 16 == 0) { /* --replicas 1, the default of fewer than three nodes */
        nodes = 1 + (uint32_t)rng_below(&s->rng, nodes);
        replicas = 1;
    } else if (nodes == 7 && (seed >> 49) % 3 == 0) {
        replicas = 7;
    }
    uint32_t shards = 1 + (uint32_t)rng_below(&s->rng, (seed >> 34) % 4 == 0 ? SHARDS_MANY : SHARDS_FEW);
    s->world = world_new(seed, nodes, replicas, shards);
    s->world->guards_off = s->options.guards_off;
    bool has_long_values = (seed >> 40) % 8 == 0;
    if (has_long_values) {
        s->world->segment_bytes = UINT64_C(4) * LONG_BYTES; /* a cas has two */
    }
    s->world->snapshot_bytes = s->world->segment_bytes * (3 + rng_below(&s->rng, 5));
    s->world->trailing_entries = 1 + (uint32_t)rng_below(&s->rng, 40);
    s->world->piece_bytes = PIECE_BYTES << (rng_below(&s->rng, 4) + (has_long_values ? 3 : 0));
    s->world->drift_check_ms = DRIFT_CHECK_MS * ((shards + SHARDS_FEW - 1) / SHARDS_FEW);
    s->world->floor.bytes = (seed >> 32) % 2 * DISK_FLOOR;
    s->world->heartbeat_ms = (seed >> 33) % 2 == 0 ? WORLD_HEARTBEAT_MS : WORLD_HEARTBEAT_MS / 2;
    if ((seed >> 43) % 4 == 0) { /* as with hundreds of shards */
        s->world->heartbeat_ms = WORLD_ELECTION_MS / 10;
        s->world->rest_shards = REST_SHARDS_FEW + 1;
    }
    s->world->appends_bytes = 1u << (10 + rng_below(&s->rng, 6));
    s->world->backlog_bytes = 1u << (8 + rng_below(&s->rng, 10));
    s->world->apply_ms = (seed >> 36) % 3 == 0 ? APPLY_TURN_MS : 0;
    s->skew = (seed >> 53) % 4 == 0 ? 100 / (CLOCK_SKEW_PART - 1) : 0;
    s->faults = faults_new(s);
    s->oracle = oracle_new(s);
    s->crowd = crowd_new(s);
    s->tracers = tracers_new(s, has_long_values ? LONG_BYTES : 0);
    s->pipelines = pipelines_new(s, (seed >> 57) % 2 == 0);
    s->loaders = loaders_new(s, (seed >> 58) % 2 == 0);
    s->world->ctx = s;
    s->world->on_down = run_down;
    if (rng_below(&s->rng, 3) == 0) {
        uint32_t far = 1 + (uint32_t)rng_below(&s->rng, nodes);
        net_sim_move(s->world->net, far, rng_below(&s->rng, FAR_MS) * 100 / (100 + s->skew));
    }
    sim_trace(s, "%u nodes, %u shards of %u replicas", nodes, shards, replicas);
    faults_found(s->faults);
}

void sim_run(const struct sim_options *options, struct sim_totals *totals)
{
    struct sim s = {.options = *options, .rng = {options->seed}};
    run_make(&s);
    uint64_t end = s.world->now_ms + FAULTS_MS + rng_below(&s.rng, FAULTS_MS);
    while (s.world->now_ms < end + faults_still_ms(s.faults) && s.totals.outvoted == 0) {
        run_turn(&s, end + faults_still_ms(s.faults));
    }
    bool spoils = rng_below(&s.rng, 2) == 0 || options->lasting != NULL;
    struct probes *probes = spoils && s.world->node_count > 1 ? run_spoiled(&s) : NULL;
    faults_heal(s.faults);
    run_judge(&s);
    tracers_free(s.tracers);
    pipelines_free(s.pipelines);
    loaders_free(s.loaders);
    world_free(s.world);
    probes_free(probes);
    crowd_free(s.crowd);
    faults_free(s.faults);
    oracle_free(s.oracle);
    *totals = s.totals;
}
