/* node.c - one node: a journal on a disk that forgets, and a place for a replica of every group. */
#include "groups/oracle.h"

#include "base/le.h"
#include "base/limits.h"
#include "base/mem.h"

#include <inttypes.h>

#define ELECTION_MS       150u
#define HEARTBEAT_MS      30u
#define COMMAND_BYTES_MAX 296u /* whole words of 8 */

void node_init(struct sim_world *w, uint64_t id)
{
    struct sim_node *n = &w->nodes[id];
    n->world = w;
    n->id = id;
    n->disk = memdisk_new();
    n->jobs = memjobs_new();
    ensure(n->disk != NULL);
    ensure(n->jobs != NULL);
}

/* ---- effects ------------------------------------------------------------------------------------------ */

/* Now and then the way to a replica is full for a while. */
static void node_maybe_fill(struct sim_node *n, struct sim_place *p, uint64_t to)
{
    struct sim_world *w = n->world;
    if (!w->healed && p->full == 0 && world_below(w, 1000) < 5) {
        p->full = to;
        p->full_until_ms = world_soon(w, 300);
        group_hold(p->group, to);
    }
}

static void node_carry_out(struct sim_node *n, size_t group, const struct effect *e)
{
    struct sim_world *w = n->world;
    struct sim_place *p = &n->places[group];
    switch (e->kind) {
    case EFFECT_VOTE: {
        struct twin_vote vote = {.term = e->vote.term, .vote = e->vote.vote};
        vote.batch = journal_put_vote(n->journal, (uint32_t)group, vote.term, vote.vote);
        oracle_vote(n, group, &vote);
        group_saved_in(p->group, vote.batch);
        break;
    }
    case EFFECT_ENTRIES: {
        uint64_t batch = journal_put_entries(n->journal, (uint32_t)group, e->entries.first,
                                             e->entries.entries, e->entries.n);
        oracle_entries(n, group, e, batch);
        group_saved_in(p->group, batch);
        break;
    }
    case EFFECT_SEND: {
        const struct twin *to =
            e->send.to < SIM_REPLICAS_MAX ? &w->oracle->groups[group].twins[e->send.to] : NULL;
        oracle_send(n, group, e->send.body);
        if (to != NULL && to->fate == FATE_PLACED) {
            net_send(w, n->id, to->home, e->send.body);
        }
        if (!e->send.urgent) {
            node_maybe_fill(n, p, e->send.to);
        }
        break;
    }
    case EFFECT_APPLY:
        oracle_apply(n, group, e->apply.index, &e->apply.entry);
        break;
    case EFFECT_INSTALL:
        files_install(n, group, e);
        break;
    case EFFECT_ROLE:
        break;
    }
}

/* A kill in the middle leaves the rest undone. */
static bool node_next(struct sim_node *n, size_t group, struct effect *e)
{
    if (n->dying || !group_next(n->places[group].group, e)) {
        return false;
    }
    n->dying = n->dies_in == 1;
    n->dies_in -= n->dies_in > 0;
    return true;
}

void node_drain(struct sim_node *n, size_t group)
{
    struct sim_place *p = &n->places[group];
    struct effect e;
    oracle_status(n, group);
    while (node_next(n, group, &e)) {
        node_carry_out(n, group, &e);
    }
    if (n->dying) {
        return;
    }
    oracle_drained(n, group);
    if (p->applied > p->mark) {
        journal_set_commit(n->journal, (uint32_t)group, p->applied);
    }
}

/* ---- start and end ------------------------------------------------------------------------------------ */

static void node_start_group(struct sim_node *n, size_t group)
{
    struct sim_world *w = n->world;
    struct sim_place *p = &n->places[group];
    bool first = false;
    for (size_t i = 0; i < w->voters_n[group]; i++) {
        first = first || w->voters[group][i] == p->replica;
    }
    files_load(n, group);
    oracle_found(n, group);
    struct group_config config = {
        .id = (uint32_t)group,
        .self = p->replica,
        .voters = w->voters[group],
        .voter_count = first ? w->voters_n[group] : 0,
        .election_ms = ELECTION_MS,
        .heartbeat_ms = HEARTBEAT_MS,
        .seed = rng_next(&w->rng),
        .guards_off = w->options.guards_off,
    };
    p->group = group_new(&config, found_saved(n, group), w->now);
    if (p->group == NULL) {
        world_violation(w, "node %" PRIu64 " cannot start group %zu", n->id, group);
    }
    p->look_at_ms = world_soon(w, 30);
    world_trace(w,
                "group %zu: node %" PRIu64 " starts replica %" PRIu64 ", snapshot %" PRIu64 ", %zu entries",
                group, n->id, p->replica, p->found.mark, p->found.saved.n);
    node_drain(n, group);
}

static void node_stop_group(struct sim_place *p)
{
    group_free(p->group);
    p->group = NULL;
    p->full = 0;
    files_stop(p);
}

/* What was here before is void from now on. */
static void node_replace(struct sim_node *n, size_t group)
{
    struct sim_place *p = &n->places[group];
    node_stop_group(p);
    if (p->replica != 0) {
        oracle_gone(n->world, group, p->replica);
    }
    files_remove(p);
    found_forget_group(p);
    p->replica = p->wanted;
    p->drop_at_ms = 0;
    (void)journal_put_replica(n->journal, (uint32_t)group, p->replica);
}

static void node_settle_group(struct sim_node *n, size_t group)
{
    struct sim_place *p = &n->places[group];
    if (p->drop_at_ms != 0 && p->drop_at_ms <= n->world->now) {
        world_trace(n->world, "group %zu: node %" PRIu64 " drops replica %" PRIu64, group, n->id, p->replica);
        p->wanted = 0;
        p->drop_at_ms = 0;
    }
    if (p->replica != p->wanted) {
        node_replace(n, group);
    }
    if (p->replica != 0 && p->group == NULL) {
        node_start_group(n, group);
    }
}

void node_settle(struct sim_node *n)
{
    for (size_t g = 0; n->state == NODE_UP && g < n->world->groups_n; g++) {
        node_settle_group(n, g);
    }
}

static void node_on_started(void *ctx, dkv_err err)
{
    struct sim_node *n = ctx;
    n->dying = n->dying || err != DKV_OK;
    if (n->dying) {
        return;
    }
    n->state = NODE_UP;
    n->durable = journal_durable(n->journal);
    for (size_t g = 0; g < n->world->groups_n; g++) {
        struct sim_place *p = &n->places[g];
        p->replica = p->found.replica;
        if (p->found.mark > 0 && p->replica == p->wanted) {
            journal_release(n->journal, (uint32_t)g, p->found.mark);
        }
    }
    node_settle(n);
    found_forget(n);
}

static void node_on_durable(void *ctx, uint64_t batch)
{
    struct sim_node *n = ctx;
    if (n->dying) {
        return;
    }
    oracle_durable(n, batch);
    for (size_t g = 0; g < n->world->groups_n; g++) {
        if (n->places[g].group != NULL) {
            group_durable(n->places[g].group, n->world->now, batch);
            node_drain(n, g);
        }
    }
    files_durable(n, batch);
}

static uint64_t node_clock_us(void *ctx)
{
    const struct sim_node *n = ctx;
    return n->world->now * 1000;
}

static void node_on_failure(void *ctx, dkv_err err)
{
    struct sim_node *n = ctx;
    world_trace(n->world, "node %" PRIu64 " cannot write: %s", n->id, err_text(err));
    n->dying = true;
}

void node_start(struct sim_node *n)
{
    struct journal_config config = {
        .disk = memdisk_disk(n->disk),
        .jobs = memjobs_jobs(n->jobs),
        .cluster = 1,
        .node = (uint32_t)n->id,
        .incarnation = {1},
        .segment_bytes = SIM_SEGMENT,
        .ctx = n,
        .clock_us = node_clock_us,
        .on_durable = node_on_durable,
        .on_failure = node_on_failure,
    };
    struct journal_replay replay;
    struct buf why = {0};
    found_replay(n, &replay);
    dkv_err err = journal_open(&config, &replay, &n->journal, &why);
    if (err != DKV_OK) {
        world_violation(n->world, "node %" PRIu64 " journal: %s: %s", n->id, err_text(err), buf_text(&why));
    }
    buf_fini(&why);
    world_trace(n->world, "node %" PRIu64 " starts", n->id);
    n->state = NODE_STARTING;
    journal_start(n->journal, node_on_started);
}

/* A journal's job lies in the journal. */
static void node_drop_job(struct job *job)
{
    (void)job;
}

static void node_stop(struct sim_node *n)
{
    memjobs_drop(n->jobs, node_drop_job);
    for (size_t g = 0; g < n->world->groups_n; g++) {
        node_stop_group(&n->places[g]);
    }
    journal_abandon(n->journal);
    n->journal = NULL;
    n->disk_at_ms = 0;
    n->dies_in = 0;
    n->dying = false;
    n->state = NODE_DOWN;
    found_forget(n);
}

void node_crash(struct sim_node *n)
{
    struct sim_world *w = n->world;
    bool power = world_chance(w, 70);
    world_trace(w, "node %" PRIu64 " %s", n->id, power ? "loses power" : "is killed");
    w->totals.crashes++;
    if (power) {
        memdisk_crash(n->disk, rng_next(&w->rng));
    } else {
        memdisk_kill(n->disk, rng_next(&w->rng));
    }
    node_stop(n);
    n->back_at_ms = world_soon(w, w->down_ms);
}

void node_lose(struct sim_node *n)
{
    struct sim_world *w = n->world;
    if (n->state != NODE_DOWN) {
        node_crash(n);
    }
    world_trace(w, "node %" PRIu64 " loses its disk", n->id);
    for (size_t g = 0; g < w->groups_n; g++) {
        struct sim_place *p = &n->places[g];
        oracle_gone(w, g, p->wanted);
        files_remove(p);
        *p = (struct sim_place){0};
    }
    memdisk_free(n->disk);
    n->disk = memdisk_new();
    ensure(n->disk != NULL);
    n->durable = 0;
}

void node_fini(struct sim_node *n)
{
    if (n->state != NODE_DOWN) {
        memdisk_crash(n->disk, 1);
        node_stop(n);
    }
    memdisk_free(n->disk);
    memjobs_free(n->jobs);
}

/* ---- events ------------------------------------------------------------------------------------------- */

static void node_turn_disk(struct sim_node *n)
{
    if (n->disk_at_ms != 0 && n->disk_at_ms <= n->world->now) {
        n->disk_at_ms = 0;
        (void)memdisk_step(n->disk);
        (void)memjobs_step(n->jobs);
    }
}

static void node_time_disk(struct sim_node *n)
{
    struct sim_world *w = n->world;
    if (memdisk_pending(n->disk) + memjobs_pending(n->jobs) > 0 && n->disk_at_ms == 0) {
        bool slow = world_chance(w, w->slow);
        n->disk_at_ms = w->now + 1 + world_below(w, slow ? 400 : 6);
    }
}

/* It was full because the other side was slow, or because its connection was dead. */
static void node_turn_full(struct sim_node *n)
{
    struct sim_world *w = n->world;
    for (size_t g = 0; g < w->groups_n && !n->dying; g++) {
        struct sim_place *p = &n->places[g];
        if (p->full == 0 || (w->now < p->full_until_ms && !w->healed)) {
            continue;
        }
        if (world_chance(w, 25)) {
            group_lost(p->group, p->full);
        } else {
            group_release(p->group, w->now, p->full);
        }
        p->full = 0;
        node_drain(n, g);
    }
}

static void node_turn_timers(struct sim_node *n)
{
    uint64_t now = n->world->now;
    for (size_t g = 0; g < n->world->groups_n; g++) {
        struct group *group = n->places[g].group;
        if (group == NULL || n->dying || group_deadline(group) > now) {
            continue;
        }
        group_tick(group, now);
        node_drain(n, g);
        if (!n->dying && group_deadline(group) <= now) {
            world_violation(n->world, "node %" PRIu64 " timer spins", n->id);
        }
    }
}

void node_turn(struct sim_node *n)
{
    if (n->state == NODE_DOWN) {
        return;
    }
    node_turn_disk(n);
    if (n->state == NODE_UP && !n->dying) {
        node_settle(n);
        files_turn(n);
        node_turn_full(n);
        node_turn_timers(n);
    }
    if (!n->dying) {
        journal_turn(n->journal, n->world->now, UINT64_MAX);
    }
    if (n->dying) {
        node_crash(n);
        return;
    }
    node_time_disk(n);
}

uint64_t node_deadline(const struct sim_node *n)
{
    if (n->state == NODE_DOWN) {
        return n->back_at_ms;
    }
    uint64_t next = n->disk_at_ms != 0 ? n->disk_at_ms : UINT64_MAX;
    if (n->state != NODE_UP) {
        return next;
    }
    uint64_t files = files_deadline(n);
    uint64_t idle = journal_deadline(n->journal);
    next = files < next ? files : next;
    next = idle < next ? idle : next;
    for (size_t g = 0; g < n->world->groups_n; g++) {
        const struct sim_place *p = &n->places[g];
        uint64_t tick = p->group != NULL ? group_deadline(p->group) : UINT64_MAX;
        next = tick < next ? tick : next;
        next = p->drop_at_ms != 0 && p->drop_at_ms < next ? p->drop_at_ms : next;
    }
    return next;
}

void node_receive(struct sim_node *n, struct slice body)
{
    static struct entry entries[APPEND_ENTRIES_MAX];
    uint32_t group;
    uint64_t from;
    uint64_t to;
    struct message m;
    if (n->state != NODE_UP || n->dying) {
        return;
    }
    if (message_peek(body, &group, &from, &to) != DKV_OK ||
        message_decode(body, &m, entries, APPEND_ENTRIES_MAX) != DKV_OK || m.group != group) {
        world_violation(n->world, "a message cannot be read");
    }
    struct sim_place *p = &n->places[group];
    if (p->group == NULL || p->replica != to) {
        return; /* for another replica that was here before, or will be */
    }
    if (m.kind == MESSAGE_SNAPSHOT && group_wants_snapshot(p->group, &m)) {
        files_offered(n, group, body, &m);
        return;
    }
    if (m.kind == MESSAGE_APPEND && n->world->now < n->crowded_ms) { /* as node_disk_admit() */
        message_drop_entries(&m);
    }
    group_receive(p->group, n->world->now, &m);
    node_drain(n, group);
}

static bool node_has_died(const struct sim_world *w, size_t group, uint64_t replica)
{
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        if (w->nodes[id].places[group].replica == replica) {
            return w->nodes[id].state == NODE_DOWN;
        }
    }
    return true; /* it is nowhere any more */
}

/* One group's leader, if it has died, or in wrong percent of all cases though it has not. */
static void node_hear_of(struct sim_node *n, size_t group, unsigned wrong)
{
    struct sim_world *w = n->world;
    struct group_status status;
    group_status(n->places[group].group, &status);
    if (status.leader == 0 || (!node_has_died(w, group, status.leader) && !world_chance(w, wrong))) {
        return;
    }
    world_trace(w, "group %zu: node %" PRIu64 " takes %" PRIu64 " for dead", group, n->id, status.leader);
    group_leader_died(n->places[group].group, w->now, status.leader);
    node_drain(n, group);
}

void node_hear(struct sim_node *n, unsigned wrong)
{
    for (size_t g = 0; g < n->world->groups_n && n->state == NODE_UP && !n->dying; g++) {
        if (n->places[g].group != NULL) {
            node_hear_of(n, g, wrong);
        }
    }
}

bool node_leads(const struct sim_node *n, size_t group, struct group_status *status)
{
    if (n->state != NODE_UP || n->dying || n->places[group].group == NULL) {
        return false;
    }
    group_status(n->places[group].group, status);
    return status->role == ROLE_LEADER;
}

void node_propose(struct sim_node *n, size_t group)
{
    struct sim_world *w = n->world;
    struct group_status status;
    struct slice commands[8];
    const size_t word = sizeof(uint64_t);
    uint8_t data[COMMAND_BYTES_MAX];
    if (!node_leads(n, group, &status)) {
        return;
    }
    for (size_t at = 0; at < sizeof data; at += word) {
        le_put(data + at, at == 0 ? ++w->commands : rng_next(&w->rng), word);
    }
    size_t count = 1 + world_below(w, 8);
    for (size_t i = 0; i < count; i++) {
        commands[i] = slice_of(data, word + world_below(w, sizeof data - word));
    }
    uint64_t first;
    dkv_err err = group_propose(n->places[group].group, w->now, commands, count, &first);
    if (err != DKV_OK && err != DKV_LIMIT && err != DKV_NOT_LEADER) {
        world_violation(w, "node %" PRIu64 " refuses with %s", n->id, err_text(err));
    }
    node_drain(n, group);
}
