/* faults_lasting.c - faults that do not heal: some nodes keep one, the others are sound.
 *
 * Each is put in force anew at every turn, so that nothing else ends it. */
#include "sim/faults_internal.h"

#include <string.h>

#define HOLD_MS  10u                      /* more than from one turn to the next */
#define AGAIN_MS 900u                     /* at most, between two crashes or two changes of links */
#define STALL_MS (5 * WORLD_ELECTION_MS)  /* as LINK_STALL_MS: then the kernel gives a connection up */
#define AWAY_MS  (WORLD_ELECTION_MS / 25) /* at most, of each node: a round trip takes four times that */

static bool lasting_is_due(struct faults *f, struct lasting *l)
{
    uint64_t now = f->sim->world->now_ms;
    if (now < l->step_ms) {
        return false;
    }
    l->step_ms = now + faults_below(f, AGAIN_MS);
    return true;
}

/* ---- the process -------------------------------------------------------------------------------------- */

static void lasting_dead(struct faults *f, struct host *h)
{
    faults_kill(f, h->id);
    h->restart_ms = UINT64_MAX;
}

static void lasting_crashes(struct faults *f, struct host *h)
{
    if (h->up && lasting_is_due(f, &f->lasting[h->id])) {
        faults_kill(f, h->id);
    }
}

static void lasting_stops(struct faults *f, struct host *h)
{
    if (h->up && h->leave_ms == 0 && lasting_is_due(f, &f->lasting[h->id])) {
        world_stop(f->sim->world, h->id);
    }
}

static void lasting_frozen(struct faults *f, struct host *h)
{
    uint64_t now = f->sim->world->now_ms;
    f->still_ms += now + HOLD_MS - (h->pause_until > now ? h->pause_until : now);
    h->pause_until = now + HOLD_MS;
}

static void lasting_stutters(struct faults *f, struct host *h)
{
    struct lasting *l = &f->lasting[h->id];
    if (lasting_is_due(f, l)) {
        h->pause_until = l->step_ms - faults_below(f, HOLD_MS);
    }
}

/* ---- its links ---------------------------------------------------------------------------------------- */

/* Bit i of mute: node i hears nothing of it; of deaf: it hears nothing of node i. */
static void lasting_cut(struct faults *f, const struct host *h, uint32_t mute, uint32_t deaf)
{
    struct world *w = f->sim->world;
    struct lasting *l = &f->lasting[h->id];
    bool stalls = w->now_ms >= l->reset_ms;
    l->reset_ms += stalls ? STALL_MS : 0;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (i == h->id || ((mute | deaf) & BIT(i)) == 0) {
            continue;
        }
        net_sim_cut(w->net, h->id, i, (mute & BIT(i)) != 0 || net_sim_is_cut(w->net, h->id, i));
        net_sim_cut(w->net, i, h->id, (deaf & BIT(i)) != 0 || net_sim_is_cut(w->net, i, h->id));
        if (stalls) {
            net_sim_reset(w->net, h->id, i);
        }
    }
}

static void lasting_isolated(struct faults *f, struct host *h)
{
    lasting_cut(f, h, UINT32_MAX, UINT32_MAX);
}

static void lasting_mute(struct faults *f, struct host *h)
{
    lasting_cut(f, h, UINT32_MAX, 0);
}

static void lasting_deaf(struct faults *f, struct host *h)
{
    lasting_cut(f, h, 0, UINT32_MAX);
}

static void lasting_partial(struct faults *f, struct host *h)
{
    uint32_t dice = f->lasting[h->id].dice;
    lasting_cut(f, h, dice, dice);
}

static void lasting_one_link(struct faults *f, struct host *h)
{
    uint32_t nodes = f->sim->world->node_count;
    uint32_t other = BIT((h->id + f->lasting[h->id].dice % (nodes - 1)) % nodes + 1);
    lasting_cut(f, h, other, other);
}

static void lasting_one_way(struct faults *f, struct host *h)
{
    uint32_t dice = f->lasting[h->id].dice;
    lasting_cut(f, h, dice, dice >> WIRE_NODES_MAX);
}

static void lasting_flaps(struct faults *f, struct host *h)
{
    struct lasting *l = &f->lasting[h->id];
    if (lasting_is_due(f, l)) {
        l->dice = (uint32_t)rng_next(&f->sim->rng);
        net_sim_heal(f->sim->world->net); /* what others have is back within a turn */
    }
    lasting_one_way(f, h);
}

/* ---- its disk ----------------------------------------------------------------------------------------- */

static void lasting_hangs(struct faults *f, struct host *h)
{
    (void)f;
    h->hangs = true;
}

static void lasting_slow(struct faults *f, struct host *h)
{
    h->write_ms = f->lasting[h->id].dice % WORLD_ELECTION_MS;
}

static void lasting_full(struct faults *f, struct host *h)
{
    f->hurt |= BIT(h->id);
    memdisk_limit(h->disk, 0);
    memdisk_limit(h->files, 0);
}

/* ---- which -------------------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    void (*hold)(struct faults *f, struct host *h);
    bool serves; /* through the others */
} kinds[] = {
    {"is dead", lasting_dead, false},
    {"crashes again and again", lasting_crashes, false},
    {"is stopped again and again", lasting_stops, false},
    {"is frozen", lasting_frozen, false},
    {"stutters", lasting_stutters, false},
    {"is isolated", lasting_isolated, false},
    {"is mute", lasting_mute, false},
    {"is deaf", lasting_deaf, false},
    {"reaches some nodes only", lasting_partial, false},
    {"has lost one link", lasting_one_link, true},
    {"has links that go one way", lasting_one_way, false},
    {"has links that flap", lasting_flaps, false},
    {"has a disk that hangs", lasting_hangs, true},
    {"has a slow disk", lasting_slow, true},
    {"has a full disk", lasting_full, true},
};

#define KINDS (sizeof kinds / sizeof kinds[0])

static void lasting_begin(struct faults *f)
{
    uint32_t node = faults_victim(f);
    uint32_t kind = (uint32_t)faults_below(f, KINDS);
    const char *words = f->sim->options.lasting;
    bool is_wanted = f->spoiled != 0 || words == NULL || strstr(kinds[kind].name, words) != NULL;
    if (!is_wanted || (f->spoiled & BIT(node)) != 0 || loss_is_at(f, node)) {
        return;
    }
    f->spoiled |= BIT(node);
    f->lasting[node] = (struct lasting){
        .kind = kind, .dice = (uint32_t)rng_next(&f->sim->rng), .reset_ms = f->sim->world->now_ms + STALL_MS};
    sim_trace(f->sim, "from now on n%u %s", node, kinds[kind].name);
}

void faults_spoil(struct faults *f)
{
    struct world *w = f->sim->world;
    faults_heal(f);
    while (f->spoiled == 0) {
        lasting_begin(f);
    }
    for (uint64_t more = faults_below(f, w->node_count / 2); more > 0; more--) {
        lasting_begin(f);
    }
    for (uint32_t i = 1; i <= w->node_count; i++) {
        net_sim_move(w->net, i, faults_below(f, AWAY_MS + 1));
    }
}

bool faults_can_last(const char *words)
{
    for (size_t i = 0; words[0] != '\0' && i < KINDS; i++) {
        if (strstr(kinds[i].name, words) != NULL) {
            return true;
        }
    }
    return false;
}

uint32_t faults_sound(const struct faults *f)
{
    return faults_serving(f) & ~f->spoiled;
}

/* The way round a lost link leads through another replica. */
static bool lasting_serves(const struct faults *f, uint32_t node)
{
    uint32_t kind = f->lasting[node].kind;
    bool has_way_round = f->sim->world->map->shards[1].replica_count > 1;
    return kinds[kind].serves && (kinds[kind].hold != lasting_one_link || has_way_round);
}

uint32_t faults_serving(const struct faults *f)
{
    const struct world *w = f->sim->world;
    uint32_t serving = 0;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        const struct host *h = &w->hosts[i];
        bool can = (f->spoiled & BIT(i)) == 0 || lasting_serves(f, i);
        serving |= can && h->up && node_is_voting(h->node) && !loss_is_at(f, i) ? BIT(i) : 0;
    }
    return serving;
}

void lasting_turn(struct faults *f)
{
    for (uint32_t i = 1; i <= f->sim->world->node_count; i++) {
        if ((f->spoiled & BIT(i)) != 0) {
            kinds[f->lasting[i].kind].hold(f, &f->sim->world->hosts[i]);
        }
    }
}
