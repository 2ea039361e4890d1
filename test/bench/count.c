/* count.c - a put, a get and an apply, to have their instructions counted: unlike times these are the same on
 * a busy machine.
 *
 *   bench_count [OPERATIONS [SEED [SHARDS]]]     2,000 of each, seed 1, 8 shards
 *
 * Puts and linearizable gets go through a whole cluster of the simulator: clients, client port, router,
 * consensus, journal and state machines of three nodes. An apply is one write to a shard's state machine.
 * What is to be counted happens below the functions counted_put, counted_get and counted_apply and nowhere
 * else; test/integration/instructions.sh runs it in callgrind and leaves out what the simulator itself does.
 * The line that is printed names compiler and C library, for only with the same ones figures compare. */
#include "base/log.h"
#include "base/mem.h"
#include "lib/ring_of.h"
#include "sim/caller.h"
#include "store/state.h"
#include "topo/ring.h"

#include <gnu/libc-version.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define COUNT_NODES       3u
#define COUNT_SHARDS      8u /* unless told */
#define COUNT_CLIENTS     16u
#define COUNT_WINDOW      16u /* requests of a client in flight */
#define COUNT_KEYS        10000u
#define COUNT_VALUE_BYTES 256u
#define COUNT_TIMEOUT_MS  10000u
#define COUNT_READY_MS    5000u

struct count;

struct count_call {
    struct client_call call;
    struct count *count;
    struct caller *caller;
    char key[24];
};

struct count {
    struct world *world;
    struct caller *callers[COUNT_CLIENTS];
    struct count_call calls[COUNT_CLIENTS * COUNT_WINDOW];
    struct rng rng;
    enum op op;
    uint64_t asked;
    uint64_t answered;
    uint64_t wanted;
};

static const uint8_t count_value[COUNT_VALUE_BYTES] = "a value";

static struct slice count_key(struct rng *rng, char *text, size_t size)
{
    return slice_of(text, (size_t)snprintf(text, size, "key:%012" PRIu64, rng_below(rng, COUNT_KEYS)));
}

/* ---- through a cluster -------------------------------------------------------------------------------- */

static void count_on_answer(struct client_call *call);

static void count_ask(struct count_call *c)
{
    struct count *all = c->count;
    bool is_put = all->op == OP_PUT;
    all->asked++;
    c->call = (struct client_call){
        .request = {.op = all->op,
                    .key = count_key(&all->rng, c->key, sizeof c->key),
                    .value = slice_of(count_value, is_put ? sizeof count_value : 0)},
        .cb = count_on_answer,
    };
    caller_call(c->caller, &c->call);
}

static void count_on_answer(struct client_call *call)
{
    struct count_call *c = CONTAINER(call, struct count_call, call);
    ensure(call->reply.err == DKV_OK || call->reply.err == DKV_NOT_FOUND);
    c->count->answered++;
    if (c->count->asked < c->count->wanted) {
        count_ask(c);
    }
}

static void count_turn(struct count *c)
{
    while (net_sim_deliver(c->world->net, WIRE_CLIENTS)) {
    }
    for (unsigned i = 0; i < COUNT_CLIENTS; i++) {
        caller_turn(c->callers[i]);
    }
    world_step(c->world, c->world->now_ms + 1);
}

static bool count_is_all_applied(const struct world *w)
{
    for (uint32_t shard = 1; shard < w->map->shard_count; shard++) {
        for (uint32_t node = 2; node <= COUNT_NODES; node++) {
            if (state_index(replica_state(world_replica(w, node, shard))) !=
                state_index(replica_state(world_replica(w, 1, shard)))) {
                return false;
            }
        }
    }
    return true;
}

/* Until followers have done their part, too: else what is counted has some of the run before it, and lacks
 * some of its own, as chance will. */
static void count_run(struct count *c, enum op op, uint64_t operations)
{
    c->op = op;
    c->asked = 0;
    c->answered = 0;
    c->wanted = operations;
    for (unsigned i = 0; i < COUNT_CLIENTS * COUNT_WINDOW && c->asked < operations; i++) {
        count_ask(&c->calls[i]);
    }
    while (c->answered < operations || !count_is_all_applied(c->world)) {
        count_turn(c);
    }
}

void counted_put(struct count *c, uint64_t operations);
void counted_get(struct count *c, uint64_t operations);
void counted_apply(struct state *s, struct rng *rng, uint64_t operations);

__attribute__((noinline)) void counted_put(struct count *c, uint64_t operations)
{
    count_run(c, OP_PUT, operations);
}

__attribute__((noinline)) void counted_get(struct count *c, uint64_t operations)
{
    count_run(c, OP_GET, operations);
}

static void count_in_cluster(struct count *c, uint64_t operations, uint64_t seed, uint32_t shards)
{
    struct world *w = world_new(seed, COUNT_NODES, COUNT_NODES, shards);
    c->world = w;
    c->rng.state = seed;
    w->measured = true;
    net_sim_calm(w->net);
    w->segment_bytes = SEGMENT_BYTES; /* no snapshots: when they come would be chance */
    w->snapshot_bytes = SNAPSHOT_BYTES;
    w->appends_bytes = LINK_APPENDS_BYTES;
    for (uint32_t i = 1; i <= COUNT_NODES; i++) {
        world_start(w, i);
    }
    for (uint64_t end = w->now_ms + COUNT_READY_MS; w->now_ms < end;) {
        world_step(w, end);
    }
    for (unsigned i = 0; i < COUNT_CLIENTS * COUNT_WINDOW; i++) {
        unsigned client = i % COUNT_CLIENTS;
        if (i < COUNT_CLIENTS) {
            c->callers[client] = caller_new(w, COUNT_TIMEOUT_MS, client, seed + client);
        }
        c->calls[i].count = c;
        c->calls[i].caller = c->callers[client];
    }
    count_run(c, OP_PUT, operations / 2); /* connections stand, leaders are known, buffers have grown */
    counted_put(c, operations);
    counted_get(c, operations);
    for (unsigned i = 0; i < COUNT_CLIENTS; i++) {
        caller_free(c->callers[i]);
    }
    world_free(w);
}

/* ---- in one state machine ----------------------------------------------------------------------------- */

static void count_apply(struct state *s, struct rng *rng, uint64_t operations)
{
    for (uint64_t i = 0; i < operations; i++) {
        char text[24];
        struct state_result out;
        struct command c = {.version = 2,
                            .op = COMMAND_PUT,
                            .key = count_key(rng, text, sizeof text),
                            .value = slice_of(count_value, sizeof count_value)};
        state_apply(s, state_index(s) + 1, &c, &out);
        ensure(out.err == DKV_OK);
    }
}

__attribute__((noinline)) void counted_apply(struct state *s, struct rng *rng, uint64_t operations)
{
    count_apply(s, rng, operations);
}

static void count_in_state(uint64_t operations, uint64_t seed)
{
    struct rng rng = {.state = seed};
    struct ring *ring = ring_of(1, 16);
    ensure(ring != NULL);
    struct state *s = state_new(1, ring);
    ensure(s != NULL);
    count_apply(s, &rng, (uint64_t)COUNT_KEYS * 2);
    counted_apply(s, &rng, operations);
    state_free(s);
    ring_free(ring);
}

int main(int argc, char **argv)
{
    static struct count c;
    uint64_t operations = argc > 1 ? strtoull(argv[1], NULL, 10) : 2000;
    uint64_t seed = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
    uint64_t shards = argc > 3 ? strtoull(argv[3], NULL, 10) : COUNT_SHARDS;
    if (operations == 0 || shards == 0 || shards >= SHARDS_MAX || argc > 4) {
        fprintf(stderr, "usage: bench_count [OPERATIONS [SEED [SHARDS]]]\n");
        return 2;
    }
    log_set_level(LOG_ERROR);
    mem_abort_when_out();
    count_in_cluster(&c, operations, seed, (uint32_t)shards);
    count_in_state(operations, seed);
    printf("compiler %s, glibc %s\n", __VERSION__, gnu_get_libc_version());
    return 0;
}
