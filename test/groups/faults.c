/* faults.c - partitions, crashes, disks that refuse to write, are full or are lost, news of deaths, true and
 * false. */
#include "groups/oracle.h"

#include <inttypes.h>

void faults_init(struct faults *f, struct sim_world *w)
{
    *f = (struct faults){
        .cut_at_ms = world_chance(w, 80) ? world_soon(w, 500) : UINT64_MAX,
        .mend_at_ms = UINT64_MAX,
        .cut_max_ms = world_chance(w, 80) ? 900 : 4000,
        .crash_mean_ms = 100 + world_below(w, 1000),
        .fail_at_ms = world_chance(w, 50) ? world_soon(w, 2000) : UINT64_MAX,
        .lose_at_ms = world_chance(w, 50) ? world_soon(w, 2000) : UINT64_MAX,
    };
    f->crash_at_ms = world_soon(w, f->crash_mean_ms);
    f->news_at_ms = world_chance(w, 80) ? world_soon(w, 50) : UINT64_MAX;
    f->news_wrong = world_chance(w, 50) ? 0 : 20;
    f->crowd_at_ms = world_chance(w, 50) ? world_soon(w, 1000) : UINT64_MAX;
    w->down_ms = world_chance(w, 80) ? 500 : 2500;
    w->slow = world_chance(w, 80) ? 3 : 30;
}

static void faults_cut(struct sim_world *w)
{
    uint64_t kind = world_below(w, 3);
    uint64_t alone = 1 + world_below(w, w->nodes_n);
    uint64_t side = rng_next(&w->rng);
    for (uint64_t a = 1; a <= w->nodes_n; a++) {
        for (uint64_t b = 1; b <= w->nodes_n; b++) {
            bool one_way = kind == 0 && world_chance(w, 35);
            bool halves = kind == 1 && ((side >> a) & 1) != ((side >> b) & 1);
            bool single = kind == 2 && (a == alone || b == alone);
            w->cut[a][b] = a != b && (one_way || halves || single);
        }
    }
    world_trace(w, "partition of kind %" PRIu64, kind);
}

static void faults_partition(struct faults *f, struct sim_world *w)
{
    if (w->now >= f->cut_at_ms) {
        faults_cut(w);
        f->mend_at_ms = w->now + 100 + world_below(w, f->cut_max_ms);
        f->cut_at_ms = f->mend_at_ms + 100 + world_below(w, 1000);
    }
    if (w->now >= f->mend_at_ms) {
        memset(w->cut, 0, sizeof(w->cut));
        f->mend_at_ms = UINT64_MAX;
        world_trace(w, "the partition mends");
    }
}

static struct sim_node *faults_any(struct sim_world *w)
{
    return &w->nodes[1 + world_below(w, w->nodes_n)];
}

/* At any point: between two turns, or in the middle of what one event asks for. */
static void faults_crash(struct faults *f, struct sim_world *w)
{
    if (w->now < f->crash_at_ms) {
        return;
    }
    struct sim_node *n = faults_any(w);
    f->crash_at_ms = world_soon(w, f->crash_mean_ms);
    if (n->state == NODE_UP && world_chance(w, 50)) {
        n->dies_in = 1 + world_below(w, 20);
    } else if (n->state != NODE_DOWN) {
        node_crash(n);
    }
}

static void faults_fail(struct faults *f, struct sim_world *w)
{
    if (w->now < f->fail_at_ms) {
        return;
    }
    struct sim_node *n = faults_any(w);
    f->fail_at_ms = world_soon(w, 2000);
    if (n->state != NODE_DOWN) {
        dkv_err err = world_chance(w, 50) ? DKV_IO : DKV_NO_SPACE;
        memdisk_fail_write(n->disk, (unsigned)world_below(w, 20), err);
    }
}

static void faults_crowd(struct faults *f, struct sim_world *w)
{
    if (w->now >= f->crowd_at_ms) {
        f->crowd_at_ms = world_soon(w, 1000);
        faults_any(w)->crowded_ms = world_soon(w, 500);
    }
}

/* Only if every group can still elect a leader without what was there. */
static void faults_lose(struct faults *f, struct sim_world *w)
{
    if (w->now < f->lose_at_ms) {
        return;
    }
    struct sim_node *n = faults_any(w);
    f->lose_at_ms = world_soon(w, 2000);
    for (size_t g = 0; g < w->groups_n; g++) {
        uint64_t id = n->places[g].wanted;
        if (id != 0 && !oracle_can_spare(w->oracle, g, id)) {
            return;
        }
    }
    node_lose(n);
}

/* Some hear it and some do not. */
static void faults_news(struct faults *f, struct sim_world *w)
{
    if (w->now < f->news_at_ms) {
        return;
    }
    f->news_at_ms = world_soon(w, 50);
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        if (world_chance(w, 60)) {
            node_hear(&w->nodes[id], world_chance(w, 10) ? f->news_wrong : 0);
        }
    }
}

void faults_turn(struct faults *f, struct sim_world *w)
{
    faults_partition(f, w);
    faults_crash(f, w);
    faults_fail(f, w);
    faults_crowd(f, w);
    faults_lose(f, w);
    faults_news(f, w);
}

uint64_t faults_deadline(const struct faults *f)
{
    uint64_t next = f->cut_at_ms < f->mend_at_ms ? f->cut_at_ms : f->mend_at_ms;
    next = f->crash_at_ms < next ? f->crash_at_ms : next;
    next = f->fail_at_ms < next ? f->fail_at_ms : next;
    next = f->crowd_at_ms < next ? f->crowd_at_ms : next;
    next = f->news_at_ms < next ? f->news_at_ms : next;
    return f->lose_at_ms < next ? f->lose_at_ms : next;
}

void faults_end(struct sim_world *w)
{
    memset(w->cut, 0, sizeof(w->cut));
    w->healed = true;
    w->down_ms = 20;
    w->slow = 0;
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        struct sim_node *n = &w->nodes[id];
        n->dies_in = 0;
        n->crowded_ms = 0;
        memdisk_fail_write(n->disk, UINT32_MAX, DKV_IO); /* the latest word counts: never */
        if (n->state == NODE_DOWN) {
            n->back_at_ms = w->now;
        }
    }
    world_trace(w, "all faults end");
}
