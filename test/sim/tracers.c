/* tracers.c - see tracers.h.
 *
 * Course: the bank is opened, again and again until it is known to be; each client does one thing after the
 * other, with pauses; told to stop, they end what they began, and watchers hear on until there is silence. */
#include "sim/tracers.h"

#include "base/mem.h"
#include "chaos/trace.h"
#include "check/record.h"
#include "sim/caller.h"
#include "sim/judge.h"
#include "sim/oracle.h"

#include <stdio.h>
#include <stdlib.h>

#define CLIENTS    8u /* of each part at least one */
#define KEYS       6u
#define ACCOUNTS   5u
#define TIMEOUT_MS 2000u
#define LEASE_MS   300u
#define TTL_MS     2048u
#define THINK_MS   60u
#define RESET_MS   1500u /* all connections to one node break about so often */

struct worker {
    struct tracer tracer;
    struct tracers *all;
    struct caller *caller; /* NULL: it has left */
    bool busy;
    bool late;   /* asked when all others were done, and all replicas had heard of it */
    bool silent; /* and that brought nothing */
    uint64_t again_ms;
};

struct tracers {
    struct sim *sim;
    struct trace trace;
    struct ring *ring;
    char *lines; /* what trace.out becomes */
    size_t lines_bytes;
    struct worker workers[CLIENTS];
    struct token changes; /* that watchers are to hear */
    uint64_t think_ms;
    uint64_t reset_ms;
    uint64_t last_us;
    struct client_call opening; /* of the bank */
    struct buf bank;
    bool open;
    bool stopped;
};

struct tracers *tracers_new(struct sim *s, uint64_t value_bytes)
{
    struct tracers *t = mem_zalloc(1, sizeof *t);
    ensure(t != NULL);
    t->sim = s;
    t->ring = ring_new(s->world->map);
    t->trace = (struct trace){.out = open_memstream(&t->lines, &t->lines_bytes),
                              .rng = {.state = rng_next(&s->rng)},
                              .prefix = "t",
                              .value_bytes = value_bytes,
                              .skew = s->skew,
                              .keys = KEYS,
                              .accounts = ACCOUNTS,
                              .lease_ms = LEASE_MS,
                              .ttl_ms = TTL_MS,
                              .timeout_ms = TIMEOUT_MS,
                              .ring = t->ring};
    ensure(t->ring != NULL);
    ensure(t->trace.out != NULL);
    t->think_ms = 1 + rng_below(&t->trace.rng, THINK_MS);
    trace_bank_line(&t->trace);
    trace_open_bank(&t->trace, &t->bank);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct worker *w = &t->workers[i];
        w->tracer = (struct tracer){.trace = &t->trace, .number = i, .part = trace_part(i)};
        w->all = t;
        w->caller = caller_new(s->world, TIMEOUT_MS, i, rng_next(&t->trace.rng));
    }
    return t;
}

static void tracers_leave(struct tracers *t)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct caller *caller = t->workers[i].caller;
        t->workers[i].caller = NULL;
        caller_free(caller);
    }
}

void tracers_free(struct tracers *t)
{
    if (t == NULL) {
        return;
    }
    tracers_leave(t);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        tracer_fini(&t->workers[i].tracer);
    }
    if (t->trace.out != NULL) {
        (void)fclose(t->trace.out);
    }
    free(t->lines);
    buf_fini(&t->bank);
    token_fini(&t->changes);
    ring_free(t->ring);
    mem_free(t);
}

/* Microseconds: what happens in one millisecond of the world happens one after the other. */
static uint64_t tracers_now(struct tracers *t)
{
    uint64_t now = t->sim->world->now_ms * 1000;
    t->last_us = now > t->last_us ? now : t->last_us + 1;
    return t->last_us;
}

/* ---- operations --------------------------------------------------------------------------------------- */

static void worker_trace(const struct worker *w, const char *what)
{
    const struct tracer *t = &w->tracer;
    sim_trace(w->all->sim, "tracer %u: %s %.*s: %s (line %llu)", t->number, op_name(t->call.request.op),
              (int)t->key.len, (const char *)t->key.data, what, (unsigned long long)t->trace->lines);
}

static void worker_done(struct client_call *call)
{
    struct tracer *t = CONTAINER(call, struct tracer, call);
    struct worker *w = CONTAINER(t, struct worker, tracer);
    struct tracers *all = w->all;
    uint64_t lines = all->trace.lines;
    dkv_err err = call->reply.err;
    trace_end(t, tracers_now(all));
    trace_note_change(t, &all->changes);
    worker_trace(w, err_text(err));
    w->busy = false;
    w->silent = w->late && err == DKV_OK && all->trace.lines == lines;
    w->again_ms = all->sim->world->now_ms + rng_below(&all->trace.rng, all->think_ms);
}

static bool tracers_write(const struct tracers *t)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        if (t->workers[i].busy && t->workers[i].tracer.part != PART_WATCH) {
            return true;
        }
    }
    return !t->stopped;
}

/* A node that is still behind has nothing to tell of what it has not heard. */
static bool tracers_are_even(const struct tracers *t)
{
    const struct world *w = t->sim->world;
    const struct map *map = world_map(w);
    for (uint32_t i = 0; i < map->shard_count; i++) {
        const struct map_shard *shard = &map->shards[i];
        for (uint32_t k = 0; k < shard->replica_count; k++) {
            const struct replica *r = world_replica(w, shard->replicas[k].node, shard->id);
            if (r == NULL || replica_status(r)->applied != oracle_applied(t->sim->oracle, shard->id)) {
                return false;
            }
        }
    }
    return true;
}

static void worker_go(struct worker *w)
{
    struct tracer *t = &w->tracer;
    trace_begin(t, trace_next(t), tracers_now(w->all));
    t->call.cb = worker_done;
    w->busy = true;
    w->late = !tracers_write(w->all) && tracers_are_even(w->all);
    caller_call(w->caller, &t->call);
    worker_trace(w, "asked");
}

static void on_opened(struct client_call *call)
{
    struct tracers *t = CONTAINER(call, struct tracers, opening);
    t->open = call->reply.err == DKV_OK;
    t->opening = (struct client_call){0};
}

/* Twice does no harm: their sum stays the same. */
static void tracers_open_bank(struct tracers *t, struct worker *w)
{
    if (t->opening.cb == NULL) {
        t->opening.request = (struct request){.op = OP_TXN, .value = buf_slice(&t->bank)};
        t->opening.cb = on_opened;
        trace_opening_lines(&t->trace, tracers_now(t));
        caller_call(w->caller, &t->opening);
    }
}

static void worker_turn(struct worker *w)
{
    struct tracers *t = w->all;
    enum trace_part part = w->tracer.part;
    bool goes_on = part == PART_WATCH || !t->stopped;
    if (!w->busy && goes_on && t->sim->world->now_ms >= w->again_ms) {
        if (part == PART_BANK && !t->open) {
            tracers_open_bank(t, w);
        } else {
            worker_go(w);
        }
    }
    caller_turn(w->caller);
}

void tracers_turn(struct tracers *t)
{
    struct world *w = t->sim->world;
    if (w->now_ms >= t->reset_ms) {
        t->reset_ms = w->now_ms + rng_below(&t->trace.rng, 2 * RESET_MS);
        net_sim_reset(w->net, WIRE_CLIENTS, 1 + (uint32_t)rng_below(&t->trace.rng, w->node_count));
    }
    while (net_sim_deliver(w->net, WIRE_CLIENTS)) {
    }
    for (uint32_t i = 0; i < CLIENTS; i++) {
        if (t->workers[i].caller != NULL) {
            worker_turn(&t->workers[i]);
        }
    }
}

/* No watcher falls a whole ring of events behind here. But while nodes come to know the level from which on
 * there are any, a shard whose leader does not know it yet changes without them: who watched is told so. */
static bool tracers_may_lose(const struct tracers *t)
{
    return t->sim->world->map->feature_level < MAP_FEATURE_LEVEL;
}

/* ---- the end ------------------------------------------------------------------------------------------ */

void tracers_stop(struct tracers *t)
{
    t->stopped = true;
}

/* Is no lease left, and no key with a time to live? */
static bool tracers_have_expired(const struct tracers *t)
{
    const struct world *w = t->sim->world;
    for (uint32_t shard = 1; shard < world_map(w)->shard_count; shard++) {
        uint32_t leader = world_leader(w, shard);
        if (leader == 0 || state_next_expiry(replica_state(world_replica(w, leader, shard))) != UINT64_MAX) {
            return false;
        }
    }
    return true;
}

bool tracers_are_idle(const struct tracers *t)
{
    bool idle = !tracers_write(t) && tracers_have_expired(t);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        const struct worker *w = &t->workers[i];
        idle = idle && (w->tracer.part != PART_WATCH || w->silent);
    }
    return idle;
}

static void tracers_save(const struct tracers *t)
{
    FILE *f = fopen(t->sim->options.history, "a"); /* behind what the crowd saw */
    bool good = f != NULL && fwrite(t->lines, 1, t->lines_bytes, f) == t->lines_bytes;
    good = f != NULL && fclose(f) == 0 && good;
    if (!good) {
        sim_violation(t->sim, "cannot write %s", t->sim->options.history);
    }
}

static struct history *tracers_read(const struct tracers *t)
{
    struct record_reader reader = {.history = history_new()};
    struct buf why = {0};
    struct slice left = slice_of(t->lines, t->lines_bytes);
    ensure(reader.history != NULL);
    for (uint32_t number = 1; left.len > 0; number++) {
        const uint8_t *end = memchr(left.data, '\n', left.len);
        ensure(end != NULL);
        struct slice line = slice_of(left.data, (size_t)(end - left.data));
        left = slice_of(end + 1, left.len - line.len - 1);
        if (record_read(&reader, line, number, &why) != DKV_OK) {
            sim_violation(t->sim, "line %u of the tracers: %s: %.*s", number, buf_text(&why), (int)line.len,
                          (const char *)line.data);
        }
    }
    record_reader_fini(&reader);
    buf_fini(&why);
    return reader.history;
}

void tracers_check(struct tracers *t)
{
    tracers_leave(t);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct tracer *watcher = &t->workers[i].tracer;
        if (watcher->part == PART_WATCH) {
            trace_watch_end(watcher);
        }
        if (trace_is_behind(watcher, &t->changes)) {
            sim_violation(t->sim, "tracer %u was never told of the last changes", i);
        }
    }
    if (t->trace.gaps > 0 && !tracers_may_lose(t)) {
        sim_violation(t->sim, "a tracer was told that events had gone");
    }
    int err = fclose(t->trace.out);
    t->trace.out = NULL;
    if (err != 0 || t->trace.failed) {
        sim_violation(t->sim, "an answer to a tracer made no sense");
    }
    if (t->sim->options.history != NULL) {
        tracers_save(t);
    }
    struct history *h = tracers_read(t);
    judge_history(t->sim, h);
    t->sim->totals.traced += t->trace.lines;
    history_free(h);
}
