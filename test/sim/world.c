/* world.c - hosts, what they are handed, and the order of events. */
#include "sim/world.h"

#include "base/deadline.h"
#include "base/le.h"
#include "base/mem.h"
#include "lib/sweep_all.h"
#include "shard/node_internal.h"
#include "shard/node_stats.h"

#include <stdio.h>

#define TURNS_MAX         8  /* of a node in one step, until nothing is left to do */
#define DELIVER_MAX       16 /* arrivals handed over in one step */
#define SWEEP_TURNS       4096u
#define CLOSED_MS         1000000u
#define REAP_STEPS        100000
#define SEGMENT_BYTES_SIM (64u << 10)
#define APPENDS_BYTES_SIM 4096u

static void host_make_disks(struct host *h)
{
    h->disk = memdisk_new();
    h->files = memdisk_new();
    ensure(h->disk != NULL);
    ensure(h->files != NULL);
    memdisk_disk(h->disk)->page_bytes = 512; /* segments are small, too */
}

struct world *world_new(uint64_t seed, uint32_t nodes, uint32_t replicas, uint32_t shards)
{
    struct world *w = mem_zalloc(1, sizeof *w);
    ensure(w != NULL);
    ensure(nodes < WIRE_NODES_MAX);
    w->rng.state = seed;
    w->now_ms = 1000;
    w->node_count = nodes;
    w->segment_bytes = SEGMENT_BYTES_SIM;
    w->appends_bytes = APPENDS_BYTES_SIM;
    w->snapshot_bytes = 4 * SEGMENT_BYTES_SIM;
    w->trailing_entries = 16;
    w->piece_bytes = 4096;
    w->heartbeat_ms = WORLD_HEARTBEAT_MS;
    w->net = net_sim_new(rng_next(&w->rng), &w->now_ms);
    w->map = world_first_map(nodes, replicas, shards, 0);
    list_init(&w->dials);
    for (uint32_t i = 1; i <= nodes; i++) {
        w->hosts[i] = (struct host){.world = w, .id = i, .disk_ms = UINT64_MAX, .jobs_ms = UINT64_MAX};
        host_make_disks(&w->hosts[i]);
    }
    return w;
}

/* Deliver what the gone left on the wire, so that the others' ends go, too. */
static void world_drain_wires(struct world *w)
{
    w->now_ms += CLOSED_MS;
    net_sim_heal(w->net);
    for (uint32_t i = 0; i <= w->node_count; i++) {
        while (net_sim_deliver(w->net, i)) {
        }
    }
}

void world_free(struct world *w)
{
    w->on_down = NULL;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        for (uint64_t end = w->now_ms + CLOSED_MS; w->hosts[i].closing && w->now_ms < end;) {
            world_step(w, end);
        }
    }
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (w->hosts[i].up) {
            world_kill(w, i, true);
        }
        if (w->hosts[i].unmounted[0] != NULL) {
            world_mount(w, i);
        }
        memdisk_free(w->hosts[i].disk);
        memdisk_free(w->hosts[i].files);
    }
    world_drain_wires(w);
    net_sim_free(w->net);
    map_free(w->map);
    mem_free(w);
}

/* ---- what a node is handed ---------------------------------------------------------------------------- */

/* A host has no process of its own. */
static uint64_t host_resident(void)
{
    return 0;
}

static uint64_t host_clock_after(const struct host *h, uint64_t ms)
{
    return h->clock_ms + ms * (100 + h->gains) / 100;
}

uint64_t world_clock(const struct host *h)
{
    return host_clock_after(h, h->world->now_ms);
}

uint64_t world_monotonic(const struct host *h)
{
    uint64_t now_ms = h->world->now_ms;
    return host_clock_after(h, (now_ms > h->wake_ms ? now_ms : h->wake_ms) - h->slept_ms);
}

static uint64_t host_now(void *ctx)
{
    return world_monotonic(ctx);
}

static uint64_t host_clock_us(void *ctx)
{
    return world_clock(ctx) * 1000;
}

/* A deadline of its clock as one of the world's; one that is long past stays so. */
static uint64_t host_deadline(const struct host *h, uint64_t at_ms)
{
    if (at_ms == UINT64_MAX) {
        return UINT64_MAX;
    }
    uint64_t rate = 100 + h->gains;
    return at_ms < h->clock_ms ? 0 : ((at_ms - h->clock_ms) * 100 + rate - 1) / rate + h->slept_ms;
}

static void host_dial(void *ctx, uint32_t node, const struct address *to)
{
    struct host *h = ctx;
    struct dial *d = mem_zalloc(1, sizeof *d);
    (void)to;
    ensure(d != NULL);
    *d = (struct dial){
        .at_ms = h->world->now_ms + net_sim_delay(h->world->net),
        .from = h->id,
        .to = node,
    };
    list_push(&h->world->dials, &d->link);
}

static void host_on_request(void *ctx, uint32_t from, uint64_t id, struct slice body)
{
    struct host *h = ctx;
    router_forwarded(h->router, from, id, body);
}

static void host_on_change(void *ctx)
{
    struct host *h = ctx;
    if (h->router != NULL) {
        router_changed(h->router);
    }
}

static void host_on_fatal(void *ctx, enum fatal code, const char *why)
{
    struct host *h = ctx;
    if ((h->up || h->closing) && h->ended == 0) { /* one that is being killed has nothing to say any more */
        h->ended = (unsigned)code;
        snprintf(h->why, sizeof h->why, "%s", why);
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

/* A write or a job begins: decide when it will be done. */
static uint64_t host_takes(struct world *w, uint64_t usual_ms)
{
    uint64_t delay = rng_below(&w->rng, usual_ms);
    if (w->slow_disks && rng_below(&w->rng, 20) == 0) {
        delay += rng_below(&w->rng, 150);
    }
    return w->now_ms + delay;
}

static void host_watch(struct host *h)
{
    if (h->disk_ms == UINT64_MAX && memdisk_pending(h->disk) > 0) {
        h->disk_ms = host_takes(h->world, 3) + h->write_ms;
    }
    if (h->jobs != NULL && h->jobs_ms == UINT64_MAX && memjobs_pending(h->jobs) > 0) {
        h->jobs_ms = host_takes(h->world, 10);
    }
}

static void host_on_closed(void *ctx)
{
    struct host *h = ctx;
    h->parts--;
}

/* Clients lose their connections; what of them is in the router is canceled with the node, as in dkvd. */
static void host_close_door(struct host *h)
{
    h->parts = 2; /* the node is the other one */
    door_close(h->door, host_on_closed, h);
    h->door = NULL;
}

/* Told to stop: first its leaderships go, then what waits is answered, then it closes. */
static void host_leave(struct host *h)
{
    if (!node_hand_over(h->node) && h->world->now_ms < h->leave_ms) {
        return;
    }
    router_stop(h->router);
    while (router_turn(h->router)) {
    }
    door_turn(h->door);
    h->up = false;
    h->closing = true;
    host_close_door(h);
    node_cancel(h->node);
    while (router_turn(h->router)) { /* as dkvd does */
    }
    node_close(h->node, host_on_closed, h);
}

/* A node looks only at replicas that are awake: of the others it has to know when they want to be woken. */
static void host_check_sleepers(const struct host *h)
{
    const struct node *n = h->node;
    for (uint32_t i = 0; n->state == NODE_VOTING && i < n->seat_count; i++) {
        const struct seat *seat = &n->seats[i];
        if (seat->replica != NULL && list_empty(&seat->awake)) {
            ensure(replica_is_at_rest(seat->replica));
            ensure(n->due_ms[i] == replica_deadline(seat->replica));
            ensure(n->deadline_ms <= n->due_ms[i]);
        }
    }
}

/* As dkvd may at the end of any turn (dkvd/defrag.h): a sanitizer finds who kept a slice of a state. */
static void host_sweep(const struct host *h)
{
    for (uint32_t i = 0; i < node_replica_count(h->node); i++) {
        struct state *state = node_state_at(h->node, i);
        if (state != NULL) {
            reclaim_free_all(sweep_all(state));
        }
    }
}

static void host_turn(struct host *h)
{
    bool more = true;
    for (int i = 0; more && i < TURNS_MAX; i++) {
        more = router_turn(h->router);
        node_turn(h->node);
        more = more || router_has_fresh(h->router);
    }
    if (!h->world->measured) {
        host_check_sleepers(h);
    }
    if (applying_is_spent(&h->node->applying) && h->pause_until <= h->world->now_ms) {
        h->pause_until = h->world->now_ms + 1 + rng_below(&h->world->rng, 3);
    }
    door_turn(h->door);
    if (!h->world->measured && ++h->turns % SWEEP_TURNS == 0) {
        host_sweep(h);
    }
    if (h->leave_ms != 0 && h->ended == 0) {
        host_leave(h);
    }
    host_watch(h);
}

/* ---- life --------------------------------------------------------------------------------------------- */

static uint32_t host_election_ms(const struct host *h)
{
    return h->timing.election_ms != 0 ? h->timing.election_ms : WORLD_ELECTION_MS;
}

static void host_fill_config(struct host *h, struct node_config *out)
{
    struct world *w = h->world;
    snprintf(h->address, sizeof h->address, WORLD_HOST ":%u", h->id);
    uint64_t random[4]; /* not drawn in the initializer, whose order is the compiler's */
    for (size_t i = 0; i < 4; i++) {
        random[i] = rng_next(&w->rng);
    }
    *out = (struct node_config){
        .self = h->id,
        .map = w->map,
        .disk = memdisk_disk(h->disk),
        .files = memdisk_disk(h->files),
        .jobs = memjobs_jobs(h->jobs),
        .snapshot_bytes = w->snapshot_bytes,
        .floor = w->floor,
        .drift_check_ms = w->drift_check_ms,
        .segment_bytes = w->segment_bytes,
        .appends_bytes = w->appends_bytes,
        .backlog_bytes = w->backlog_bytes,
        .rest_shards = w->rest_shards,
        .trailing_entries = w->trailing_entries,
        .piece_bytes = w->piece_bytes,
        .feature_level = h->level,
        .guards_off = w->guards_off,
        .tap = h->tap.start == NULL ? NULL : &h->tap,
        .election_ms = host_election_ms(h),
        .heartbeat_ms = h->timing.heartbeat_ms != 0 ? h->timing.heartbeat_ms : w->heartbeat_ms,
        .seed = random[0],
        .boot = random[1],
        .client_address = h->address,
        .ctx = h,
        .now_ms = host_now,
        .clock_us = host_clock_us,
        .dial = host_dial,
        .on_request = host_on_request,
        .on_change = host_on_change,
        .on_fatal = host_on_fatal,
    };
    le_put(le_put(out->incarnation, random[2], 8), random[3], 8);
}

static bool host_open(struct host *h)
{
    struct node_config config;
    struct buf why = {0};
    host_fill_config(h, &config);
    dkv_err err = node_open(&config, &h->node, &why);
    h->open_err = err;
    if (err != DKV_OK) {
        h->ended = err == DKV_LOCKED ? FATAL_LOCKED : FATAL_STORAGE;
        snprintf(h->why, sizeof h->why, "%s: %s", err_text(err), buf_text(&why));
        h->node = NULL;
    }
    buf_fini(&why);
    return err == DKV_OK;
}

void world_start(struct world *w, uint32_t id)
{
    struct host *h = &w->hosts[id];
    ensure(!h->up);
    ensure(!h->closing);
    h->ended = 0;
    h->why[0] = '\0';
    h->leave_ms = 0;
    h->pause_until = 0;
    h->slept_ms = 0;
    h->wake_ms = 0;
    h->jobs = memjobs_new();
    ensure(h->jobs != NULL);
    if (!host_open(h)) {
        memjobs_free(h->jobs);
        h->jobs = NULL;
        return;
    }
    struct router_config router = {.node = h->node,
                                   .election_ms = host_election_ms(h),
                                   .version = "sim",
                                   .ctx = h,
                                   .now_ms = host_now,
                                   .resident = host_resident};
    struct rng identity = w->rng; /* a copy: nothing is drawn */
    for (size_t i = 0; i < sizeof router.identity; i++) {
        router.identity[i] = (uint8_t)rng_next(&identity);
    }
    h->router = router_new(&router);
    ensure(h->router != NULL);
    h->door = door_new(h->router);
    ensure(h->door != NULL);
    h->up = true;
    h->node->applying.extra_ms = w->apply_ms;
    node_start(h->node);
    host_turn(h);
}

/* Its calls for a connection fail with it. */
static void world_drop_dials(struct world *w, const struct host *h)
{
    struct link *next;
    for (struct link *item = w->dials.next; item != &w->dials; item = next) {
        struct dial *d = CONTAINER(item, struct dial, link);
        next = item->next;
        if (d->from == h->id) {
            list_remove(item);
            node_dialed(h->node, d->to, (struct dial_result){.reason = "canceled"});
            mem_free(d);
        }
    }
}

/* The process is gone. */
static void host_gone(struct host *h)
{
    struct world *w = h->world;
    router_free(h->router);
    memjobs_free(h->jobs);
    h->router = NULL;
    h->node = NULL;
    h->jobs = NULL;
    h->closing = false;
    h->disk_ms = UINT64_MAX;
    h->jobs_ms = UINT64_MAX;
    if (w->on_down != NULL) {
        w->on_down(w->ctx, h->id);
    }
}

/* Deliver the dead node's own news until its memory is free. */
static void world_reap(struct world *w, struct host *h)
{
    uint64_t now = w->now_ms;
    w->now_ms += CLOSED_MS; /* its own closing takes no time */
    for (int i = 0; i < REAP_STEPS && h->parts > 0; i++) {
        if (!memjobs_step(h->jobs)) {
            net_sim_deliver(w->net, h->id);
        }
    }
    w->now_ms = now;
    ensure(h->parts == 0);
    host_gone(h);
}

static void host_crash(struct memdisk *d, uint64_t seed, bool power)
{
    if (power) {
        memdisk_crash(d, seed);
    } else {
        memdisk_kill(d, seed);
    }
}

/* What its threads were at: done in time, or without effect. */
static void host_end_jobs(struct host *h, bool in_time)
{
    for (int i = 0; i < REAP_STEPS && memjobs_pending(h->jobs) > 0; i++) {
        if (!in_time) {
            memdisk_fail_call(h->disk, 0, DKV_IO);
            memdisk_fail_call(h->files, 0, DKV_IO);
        }
        memjobs_step(h->jobs);
    }
    memdisk_fail_call(h->disk, UINT32_MAX, DKV_IO);
    memdisk_fail_call(h->files, UINT32_MAX, DKV_IO);
}

void world_kill(struct world *w, uint32_t id, bool power)
{
    struct host *h = &w->hosts[id];
    uint64_t seed = rng_next(&w->rng);
    ensure(h->up);
    h->up = false;
    net_sim_die(w->net, id);
    host_crash(h->disk, seed, power);
    host_end_jobs(h, seed % 2 == 0);
    router_stop(h->router);
    while (router_turn(h->router)) { /* answers what waits; the rest is answered when the node goes */
    }
    world_drop_dials(w, h);
    host_close_door(h);
    node_cancel(h->node);
    while (router_turn(h->router)) {
    }
    node_abandon(h->node, host_on_closed, h);
    world_reap(w, h);
    host_crash(h->files, seed + 1, power); /* its threads have let go of the files */
}

void world_stop(struct world *w, uint32_t id)
{
    ensure(w->hosts[id].up);
    w->hosts[id].leave_ms = w->now_ms + host_election_ms(&w->hosts[id]);
}

void world_sleep(struct world *w, uint32_t id, uint64_t ms)
{
    struct host *h = &w->hosts[id];
    ensure(h->up);
    ensure(h->wake_ms <= w->now_ms);
    h->slept_ms += ms;
    h->wake_ms = w->now_ms + ms;
    h->pause_until = h->wake_ms;
}

void world_wipe(struct world *w, uint32_t id)
{
    struct host *h = &w->hosts[id];
    ensure(!h->up);
    ensure(!h->closing);
    memdisk_free(h->disk);
    memdisk_free(h->files);
    host_make_disks(h);
}

void world_unmount(struct world *w, uint32_t id)
{
    struct host *h = &w->hosts[id];
    ensure(!h->up);
    ensure(!h->closing);
    ensure(h->unmounted[0] == NULL);
    h->unmounted[0] = h->disk;
    h->unmounted[1] = h->files;
    host_make_disks(h);
}

void world_mount(struct world *w, uint32_t id)
{
    struct host *h = &w->hosts[id];
    ensure(!h->up);
    ensure(!h->closing);
    ensure(h->unmounted[0] != NULL);
    memdisk_free(h->disk);
    memdisk_free(h->files);
    h->disk = h->unmounted[0];
    h->files = h->unmounted[1];
    h->unmounted[0] = h->unmounted[1] = NULL;
}

void world_leave_room(struct memdisk *m, uint64_t bytes)
{
    memdisk_limit(m, bytes == UINT64_MAX ? bytes : world_disk_usage(m).bytes + bytes);
}

/* ---- steps -------------------------------------------------------------------------------------------- */

static uint64_t host_due(const struct host *h)
{
    if (!h->up && !h->closing) {
        return UINT64_MAX;
    }
    uint64_t at = h->hangs ? UINT64_MAX : deadline_earlier(h->disk_ms, h->jobs_ms);
    at = deadline_earlier(at, net_sim_due(h->world->net, h->id));
    if (h->up) {
        at = deadline_earlier(at, host_deadline(h, node_deadline(h->node)));
        at = deadline_earlier(at, host_deadline(h, router_deadline(h->router)));
        at = deadline_earlier(at, host_deadline(h, door_deadline(h->door)));
        at = h->leave_ms == 0 ? at : deadline_earlier(at, h->leave_ms);
    }
    return at > h->pause_until ? at : h->pause_until;
}

/* Anything may have ended the node. */
static void host_settle(struct host *h)
{
    if (h->up && h->ended != 0) {
        world_kill(h->world, h->id, false);
    } else if (h->closing && h->parts == 0) {
        host_gone(h);
    }
}

static void host_run(struct host *h)
{
    struct world *w = h->world;
    if (!h->hangs && h->disk_ms <= w->now_ms) {
        h->disk_ms = UINT64_MAX;
        memdisk_step(h->disk);
    }
    if (!h->hangs && h->jobs_ms <= w->now_ms) {
        h->jobs_ms = UINT64_MAX;
        if (rng_below(&w->rng, 2) == 0 || !memjobs_work(h->jobs)) { /* the loop may hear of it later */
            memjobs_step(h->jobs);
        }
    }
    if (h->up && h->ended == 0 && rng_below(&w->rng, 4) == 0) {
        host_turn(h); /* clients first, then the other nodes: it may be long since it last ran */
    }
    /* One that fails while it closes is gone only when it has heard that its connections are. */
    for (int i = 0; i < DELIVER_MAX && (h->ended == 0 || h->closing) && net_sim_deliver(w->net, h->id); i++) {
    }
    if (h->up && h->ended == 0) {
        host_turn(h);
    } else {
        host_watch(h);
    }
    host_settle(h);
}

struct stream *world_connect(struct world *w, uint32_t id)
{
    struct stream *near = NULL;
    struct stream *far = NULL;
    if (w->hosts[id].up) {
        net_sim_pair(w->net, WIRE_CLIENTS, id, &near, &far);
        door_accept(w->hosts[id].door, far);
    }
    return near;
}

static void on_hung_up(struct stream *s, dkv_err err)
{
    (void)s;
    (void)err;
}

void world_hang_up(struct stream *s)
{
    static const struct stream_events events = {.on_close = on_hung_up};
    if (s != NULL) {
        s->events = &events;
        s->ops->close(s, false);
    }
}

static void world_dialed(struct world *w, struct dial *d)
{
    struct host *from = &w->hosts[d->from];
    struct host *to = &w->hosts[d->to];
    struct stream *a = NULL;
    struct stream *b = NULL;
    bool cut = net_sim_is_cut(w->net, d->from, d->to) || net_sim_is_cut(w->net, d->to, d->from);
    if (to->up && !cut) {
        net_sim_pair(w->net, d->from, d->to, &a, &b);
        node_accepted(to->node, b);
    }
    bool refused = !to->up && !cut; /* its machine says that nobody listens */
    node_dialed(from->node, d->to, (struct dial_result){a, refused, refused ? "refused" : "cut"});
    if (from->up) {
        host_turn(from);
    }
    host_settle(from);
    host_settle(to);
}

static struct dial *world_next_dial(const struct world *w)
{
    struct dial *best = NULL;
    for (struct link *item = w->dials.next; item != &w->dials; item = item->next) {
        struct dial *d = CONTAINER(item, struct dial, link);
        best = best == NULL || d->at_ms < best->at_ms ? d : best;
    }
    return best;
}

bool world_step(struct world *w, uint64_t until_ms)
{
    struct dial *dial = world_next_dial(w);
    struct host *next = NULL;
    uint64_t at = dial == NULL ? UINT64_MAX : dial->at_ms;
    uint32_t first = (uint32_t)rng_below(&w->rng, w->node_count); /* no node is always served first */
    for (uint32_t i = 0; i < w->node_count; i++) {
        struct host *h = &w->hosts[1 + (first + i) % w->node_count];
        uint64_t due = host_due(h);
        if (due < at) {
            at = due;
            next = h;
        }
    }
    if (at > until_ms) {
        w->now_ms = until_ms;
        return false;
    }
    w->now_ms = at > w->now_ms ? at : w->now_ms;
    if (next != NULL) {
        host_run(next);
    } else {
        ensure(dial != NULL); /* or nothing would be due */
        list_remove(&dial->link);
        world_dialed(w, dial);
        mem_free(dial);
    }
    return true;
}
