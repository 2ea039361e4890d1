/* world.c - one seed: a stretch of time with faults, load and changes, then healing and what must hold after
 * it. Time goes from one thing that is due to the next. */
#include "groups/oracle.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define FAULTY_MS_MIN  4000u
#define FAULTY_MS_MAX  16000u
#define HEALED_MS      5000u /* within it: leaders, progress, mended groups, all replicas equal */
#define HEALED_LOAD_MS 300u  /* of it at least with load */
#define REST_MS        600u  /* after that, without any load */
#define LOOK_MS        50u   /* how often it is seen whether all is well */
#define PROGRESS       20u   /* entries committed after healing */
#define STANDSTILL     1000u /* rounds without time passing: something spins */
#define SEGMENTS_MAX   10u   /* that a healed node's journal may hold back */

uint64_t world_below(struct sim_world *w, uint64_t n)
{
    return rng_below(&w->rng, n);
}

bool world_chance(struct sim_world *w, unsigned percent)
{
    return rng_below(&w->rng, 100) < percent;
}

uint64_t world_soon(struct sim_world *w, uint64_t mean_ms)
{
    return w->now + 1 + rng_below(&w->rng, 2 * mean_ms);
}

void world_say(const struct sim_world *w, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    printf("%8" PRIu64 " ", w->now);
    vprintf(format, args);
    printf("\n");
    va_end(args);
}

void world_violation(const struct sim_world *w, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    fprintf(stderr, "violation at %" PRIu64 " ms: ", w->now);
    vfprintf(stderr, format, args);
    fprintf(stderr, "\n");
    va_end(args);
    fflush(NULL);
    _Exit(3);
}

/* ---- time --------------------------------------------------------------------------------------------- */

struct load {
    uint64_t at_ms[SIM_GROUPS_MAX];
    uint64_t mean_ms;
};

static void world_load(struct sim_world *w, struct load *load)
{
    for (size_t g = 0; g < w->groups_n; g++) {
        if (w->now < load->at_ms[g]) {
            continue;
        }
        /* After healing it is steady: a gap by chance might free a follower that is stuck. */
        load->at_ms[g] = w->healed ? w->now + load->mean_ms : world_soon(w, load->mean_ms);
        for (uint64_t id = 1; id <= w->nodes_n; id++) {
            node_propose(&w->nodes[id], g); /* whoever believes to lead */
        }
    }
}

static uint64_t world_load_deadline(const struct sim_world *w, const struct load *load)
{
    uint64_t next = UINT64_MAX;
    for (size_t g = 0; g < w->groups_n; g++) {
        next = load->at_ms[g] < next ? load->at_ms[g] : next;
    }
    return next;
}

/* Everything at the nodes that is due now. */
static void world_turn(struct sim_world *w)
{
    net_deliver(w);
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        struct sim_node *n = &w->nodes[id];
        if (n->state == NODE_DOWN && n->back_at_ms <= w->now) {
            node_start(n);
        }
        node_turn(n);
    }
}

/* To the next thing that is due, at most until limit. */
static void world_pass(struct sim_world *w, uint64_t limit)
{
    static unsigned still;
    uint64_t next = limit;
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        uint64_t due = node_deadline(&w->nodes[id]);
        next = due < next ? due : next;
    }
    next = net_deadline(w, next);
    still = next > w->now ? 0 : still + 1;
    if (still > STANDSTILL) {
        world_violation(w, "time stands still");
    }
    w->now = next > w->now ? next : w->now;
}

/* ---- after healing ------------------------------------------------------------------------------------ */

/* The ready leader of the highest term; NULL: none. */
static struct sim_node *world_leader(struct sim_world *w, size_t group)
{
    struct sim_node *best = NULL;
    uint64_t term = 0;
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        struct group_status status = {0};
        if (node_leads(&w->nodes[id], group, &status) && status.ready && status.term > term) {
            best = &w->nodes[id];
            term = status.term;
        }
    }
    return best;
}

/* Why the group is not well yet; NULL: it is. */
static const char *world_ails(struct sim_world *w, size_t group, uint64_t committed_before)
{
    const struct oracle_group *g = &w->oracle->groups[group];
    const struct members *members = oracle_members(w->oracle, group);
    if (world_leader(w, group) == NULL) {
        return "no leader";
    }
    if (g->committed_n < committed_before + PROGRESS) {
        return "no progress";
    }
    for (size_t i = 0; i < members->n; i++) {
        const struct twin *t = &g->twins[members->at[i].id];
        const struct group *replica = w->nodes[t->home].places[group].group;
        struct group_status s;
        if (members->at[i].role != MEMBER_VOTER || t->fate != FATE_PLACED || replica == NULL) {
            return "not all members are voters";
        }
        group_status(replica, &s);
        if (s.applied != g->committed_n || s.last != g->committed_n || s.stored != s.last) {
            return "not all members are equal";
        }
    }
    return NULL;
}

/* Has every member applied so much? */
static bool world_has_reached(const struct sim_world *w, size_t group, uint64_t index)
{
    const struct members *members = oracle_members(w->oracle, group);
    for (size_t i = 0; i < members->n; i++) {
        const struct twin *t = &w->oracle->groups[group].twins[members->at[i].id];
        const struct group *replica = w->nodes[t->home].places[group].group;
        struct group_status s = {0};
        if (t->fate == FATE_PLACED && replica != NULL) {
            group_status(replica, &s);
        }
        if (s.applied < index) {
            return false;
        }
    }
    return true;
}

static bool world_is_well(struct sim_world *w, const uint64_t *before)
{
    for (size_t g = 0; g < w->groups_n; g++) {
        if (world_ails(w, g, before[g]) != NULL) {
            return false;
        }
    }
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        if (w->nodes[id].state != NODE_UP ||
            journal_held(w->nodes[id].journal) > SEGMENTS_MAX * SIM_SEGMENT) {
            return false;
        }
    }
    return true;
}

static void world_dump_node(const struct sim_world *w, const struct sim_node *n)
{
    uint32_t pins = 0;
    bool pinned = n->state == NODE_UP && journal_pinned_by(n->journal, 0, &pins);
    fprintf(stderr, "node %" PRIu64 " state=%d held=%" PRIu64 " pinned=%d by=%" PRIu32 " backlog=%zu\n",
            n->id, (int)n->state, n->state == NODE_UP ? journal_held(n->journal) : 0, pinned, pins,
            n->state == NODE_UP ? journal_backlog(n->journal) : 0);
    for (size_t g = 0; g < w->groups_n; g++) {
        const struct sim_place *p = &n->places[g];
        struct group_status s = {0};
        if (p->group != NULL) {
            group_status(p->group, &s);
        }
        fprintf(stderr,
                "  group %zu replica=%" PRIu64 " wanted=%" PRIu64 " role=%d term=%" PRIu64 " leader=%" PRIu64
                " first=%" PRIu64 " last=%" PRIu64 " stored=%" PRIu64 " snapshot=%" PRIu64 " commit=%" PRIu64
                " applied=%" PRIu64 " ready=%d installing=%d\n",
                g, p->replica, p->wanted, (int)s.role, s.term, s.leader, s.first, s.last, s.stored,
                s.snapshot, s.commit, s.applied, s.ready, s.installing);
    }
}

static void world_dump(const struct sim_world *w, size_t group)
{
    const struct members *members = oracle_members(w->oracle, group);
    fprintf(stderr, "group %zu committed=%zu members:", group, w->oracle->groups[group].committed_n);
    for (size_t i = 0; members != NULL && i < members->n; i++) {
        const struct twin *t = &w->oracle->groups[group].twins[members->at[i].id];
        fprintf(stderr, " %" PRIu64 "%s@%" PRIu64, members->at[i].id,
                members->at[i].role == MEMBER_VOTER     ? ""
                : members->at[i].role == MEMBER_STANDBY ? "(standby)"
                                                        : "(spare)",
                t->home);
    }
    fprintf(stderr, "\n");
}

_Noreturn static void world_is_ill(struct sim_world *w, const uint64_t *before)
{
    const char *why = NULL;
    for (size_t g = 0; g < w->groups_n; g++) {
        why = why != NULL ? why : world_ails(w, g, before[g]);
        world_dump(w, g);
    }
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        world_dump_node(w, &w->nodes[id]);
    }
    world_violation(w, "%s %u ms after healing", why != NULL ? why : "a journal holds back too much",
                    HEALED_MS);
}

/* With nothing to do, whoever leads goes on leading: those that were removed and do not know it disturb
 * nobody.
 */
static void world_rest(struct sim_world *w)
{
    uint64_t leaders[SIM_GROUPS_MAX] = {0};
    uint64_t terms[SIM_GROUPS_MAX] = {0};
    struct group_status status;
    for (size_t g = 0; g < w->groups_n; g++) {
        const struct sim_node *leader = world_leader(w, g);
        ensure(leader != NULL); /* or it would not be well */
        (void)node_leads(leader, g, &status);
        leaders[g] = leader->id;
        terms[g] = status.term;
    }
    for (uint64_t end = w->now + REST_MS; w->now < end;) {
        world_turn(w);
        world_pass(w, end);
    }
    for (size_t g = 0; g < w->groups_n; g++) {
        if (!node_leads(&w->nodes[leaders[g]], g, &status) || status.term != terms[g]) {
            world_violation(w, "group %zu: node %" PRIu64 " lost its leadership of term %" PRIu64 " in peace",
                            g, leaders[g], terms[g]);
        }
    }
}

/* Load and mending go on until no group needs mending and every member has caught up: clients do not pause
 * for that. Then all must become equal. */
static void world_heal(struct sim_world *w, struct load *load)
{
    uint64_t before[SIM_GROUPS_MAX] = {0};
    uint64_t begin = w->now;
    uint64_t look_at_ms = w->now;
    w->mending = true;
    faults_end(w);
    for (size_t g = 0; g < w->groups_n; g++) {
        before[g] = oracle_committed(w->oracle, g);
    }
    while (w->mending || !world_is_well(w, before)) {
        look_at_ms += LOOK_MS;
        while (w->now < look_at_ms) {
            world_turn(w);
            if (w->mending) {
                world_load(w, load);
            }
            uint64_t due = w->mending ? world_load_deadline(w, load) : UINT64_MAX;
            world_pass(w, due < look_at_ms ? due : look_at_ms);
        }
        w->mending = w->mending && w->now < begin + HEALED_LOAD_MS;
        for (size_t g = 0; g < w->groups_n; g++) {
            bool needed = operator_mend(w, g);
            bool moved = oracle_committed(w->oracle, g) >= before[g] + PROGRESS &&
                         world_has_reached(w, g, before[g] + PROGRESS);
            w->mending = w->mending || needed || !moved;
        }
        if (w->now > begin + HEALED_MS) {
            world_is_ill(w, before);
        }
    }
    world_trace(w, "all is well %" PRIu64 " ms after healing", w->now - begin);
    world_rest(w);
}

/* ---- a run -------------------------------------------------------------------------------------------- */

/* Some nodes begin with a voter of a group, the others wait to be used. */
static void world_found(struct sim_world *w)
{
    w->nodes_n = 3 + world_below(w, SIM_NODES_MAX - 2);
    w->groups_n = 1 + world_below(w, SIM_GROUPS_MAX);
    for (size_t g = 0; g < w->groups_n; g++) {
        size_t max = w->nodes_n < 5 ? w->nodes_n : 5;
        uint64_t from = world_below(w, w->nodes_n);
        w->voters_n[g] = world_chance(w, 40) ? 3 : 1 + world_below(w, max);
        for (size_t i = 0; i < w->voters_n[g]; i++) {
            uint64_t node = 1 + (from + i) % w->nodes_n;
            w->voters[g][i] = oracle_place(w, g, node);
            w->nodes[node].places[g].wanted = w->voters[g][i];
        }
    }
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        node_init(w, id);
    }
}

static void world_faulty(struct sim_world *w, struct load *load)
{
    struct faults faults;
    struct sim_operator admin;
    uint64_t end = w->now + FAULTY_MS_MIN + world_below(w, FAULTY_MS_MAX - FAULTY_MS_MIN);
    faults_init(&faults, w);
    operator_init(&admin, w);
    while (w->now < end) {
        world_turn(w);
        faults_turn(&faults, w);
        operator_turn(&admin, w);
        world_load(w, load);
        uint64_t next = world_load_deadline(w, load);
        uint64_t fault = faults_deadline(&faults);
        uint64_t change = operator_deadline(&admin);
        next = fault < next ? fault : next;
        next = change < next ? change : next;
        world_pass(w, next < end ? next : end);
    }
}

void world_run(const struct sim_options *options, struct sim_totals *totals)
{
    static struct sim_world world;
    struct sim_world *w = &world;
    *w =
        (struct sim_world){.options = *options, .rng = {options->seed * 0x9E3779B97F4A7C15ull + 1}, .now = 1};
    w->net = net_new();
    w->oracle = oracle_new();
    world_found(w);
    struct load load = {.mean_ms = world_chance(w, 10) ? 1 : 2 + world_below(w, 20)};
    world_faulty(w, &load);
    world_heal(w, &load);
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        node_fini(&w->nodes[id]);
    }
    net_free(w->net);
    oracle_free(w->oracle);
    *totals = w->totals;
}
