/* operator.c - replicas added, promoted, demoted, removed, replaced; leadership handed over.
 *
 * It asks whoever believes to lead, and what it asked for may be lost with that leader: then the replica it
 * meant to add is still there, belongs to no configuration, and may be added later. It never asks for a
 * configuration that could not elect a leader because of replicas that are gone. */
#include "groups/oracle.h"

#include <inttypes.h>

#define CAUGHT_UP_ENTRIES 64u

void operator_init(struct sim_operator *o, struct sim_world *w)
{
    *o = (struct sim_operator){.change_mean_ms = 50 + world_below(w, 400)};
    for (size_t g = 0; g < w->groups_n; g++) {
        o->change_at_ms[g] = world_soon(w, o->change_mean_ms);
        o->transfer_at_ms[g] = world_soon(w, 1000);
    }
}

/* Any node that believes to lead; NULL: none. */
static struct sim_node *operator_leader(struct sim_world *w, size_t group)
{
    uint64_t from = world_below(w, w->nodes_n);
    struct group_status status;
    for (uint64_t i = 0; i < w->nodes_n; i++) {
        struct sim_node *n = &w->nodes[1 + (from + i) % w->nodes_n];
        if (node_leads(n, group, &status)) {
            return n;
        }
    }
    return NULL;
}

/* ---- one change --------------------------------------------------------------------------------------- */

/* The order of the members means nothing. */
static void operator_shuffle(struct sim_world *w, struct members *members)
{
    for (size_t i = members->n; i > 1; i--) {
        size_t j = (size_t)world_below(w, i);
        struct member m = members->at[i - 1];
        members->at[i - 1] = members->at[j];
        members->at[j] = m;
    }
}

/* False: it did not even ask. */
static bool operator_ask(struct sim_node *n, size_t group, struct members *members, const char *what)
{
    struct sim_world *w = n->world;
    struct group *g = n->places[group].group;
    struct group_status status;
    if (!oracle_can_live(&w->oracle->groups[group], members, 0)) {
        return false;
    }
    if (world_chance(w, 50)) {
        operator_shuffle(w, members);
    }
    members->epoch = ++w->epoch;
    dkv_err err = group_change(g, w->now, members);
    if (err != DKV_OK && err != DKV_LIMIT && err != DKV_NOT_LEADER) {
        world_violation(w, "group %zu: node %" PRIu64 " refuses to %s with %s", group, n->id, what,
                        err_text(err));
    }
    group_status(g, &status);
    world_trace(w, "group %zu: node %" PRIu64 " is asked to %s at %" PRIu64 ": %s", group, n->id, what,
                status.last, err_text(err));
    if (err == DKV_OK) {
        oracle_proposed(w, group, status.last, members);
    }
    node_drain(n, group);
    return true;
}

static bool operator_add(struct sim_node *leader, size_t group, struct members *members, uint64_t node)
{
    struct sim_world *w = leader->world;
    struct sim_place *p = &w->nodes[node].places[group];
    bool taken = p->wanted != 0 && p->drop_at_ms == 0;
    if (members->n == REPLICAS_MAX || (taken && members_find(members, p->wanted) != NULL) ||
        w->oracle->groups[group].ids + 1 >= SIM_REPLICAS_MAX) {
        return false;
    }
    if (!taken) {
        p->wanted = oracle_place(w, group, node);
        p->drop_at_ms = 0;
        node_settle(&w->nodes[node]);
    }
    members->at[members->n++] =
        (struct member){.id = p->wanted, .role = world_chance(w, 85) ? MEMBER_STANDBY : MEMBER_SPARE};
    return operator_ask(leader, group, members, "add a replica");
}

static bool operator_remove(struct sim_node *leader, size_t group, struct members *members, size_t i)
{
    memmove(&members->at[i], &members->at[i + 1], (members->n - i - 1) * sizeof(members->at[0]));
    members->n--;
    return operator_ask(leader, group, members, "remove a replica");
}

static bool operator_has_caught_up(const struct sim_node *leader, size_t group, uint64_t id)
{
    struct group_status status;
    uint64_t match;
    const struct group *g = leader->places[group].group;
    group_status(g, &status);
    return group_match(g, id, &match) && match + CAUGHT_UP_ENTRIES >= status.last;
}

static bool operator_promote(struct sim_node *leader, size_t group, struct members *members, size_t i)
{
    struct member *m = &members->at[i];
    if (m->role != MEMBER_STANDBY || !operator_has_caught_up(leader, group, m->id)) {
        return false;
    }
    m->role = MEMBER_VOTER;
    return operator_ask(leader, group, members, "promote a replica");
}

/* What must be refused whatever the state: two changes at once, a voter out of nothing, too few voters. */
static void operator_nonsense(struct sim_node *leader, size_t group, struct members *members)
{
    uint64_t kind = world_below(leader->world, 3);
    if (kind == 0 && members->n >= 4) {
        members->n -= 2;
    } else if (kind == 1 && members->n < REPLICAS_MAX) {
        members->at[members->n++] = (struct member){.id = SIM_REPLICAS_MAX, .role = MEMBER_VOTER};
    } else if (members_voters(members) == 2) {
        for (size_t i = 0; i < members->n; i++) {
            members->at[i].role = members->at[i].role == MEMBER_VOTER && members_voters(members) == 2
                                      ? MEMBER_STANDBY
                                      : members->at[i].role;
        }
    } else {
        return;
    }
    members->epoch = ++leader->world->epoch;
    if (group_change(leader->places[group].group, leader->world->now, members) == DKV_OK) {
        world_violation(leader->world, "node %" PRIu64 " accepts a change that makes no sense", leader->id);
    }
    node_drain(leader, group);
}

static void operator_change(struct sim_world *w, size_t group)
{
    struct sim_node *leader = operator_leader(w, group);
    struct members members;
    uint64_t index;
    if (leader == NULL) {
        return;
    }
    (void)group_members(leader->places[group].group, &members, &index);
    if (world_chance(w, 3)) {
        operator_nonsense(leader, group, &members);
        return;
    }
    if (world_chance(w, 35)) {
        (void)operator_add(leader, group, &members, 1 + world_below(w, w->nodes_n));
        return;
    }
    size_t i = (size_t)world_below(w, members.n);
    bool voter = members.at[i].role == MEMBER_VOTER;
    if (voter && members_voters(&members) <= 2) {
        return;
    }
    bool gone = w->oracle->groups[group].twins[members.at[i].id].fate == FATE_GONE;
    if (gone || world_chance(w, voter ? 60 : 15)) {
        (void)operator_remove(leader, group, &members, i);
    } else if (voter) {
        members.at[i].role = world_chance(w, 70) ? MEMBER_STANDBY : MEMBER_SPARE;
        (void)operator_ask(leader, group, &members, "demote a replica");
    } else if (!operator_promote(leader, group, &members, i)) {
        members.at[i].role = members.at[i].role == MEMBER_SPARE ? MEMBER_STANDBY : MEMBER_SPARE;
        (void)operator_ask(leader, group, &members, "change a role");
    }
}

static void operator_transfer(struct sim_world *w, size_t group)
{
    struct sim_node *leader = operator_leader(w, group);
    struct members members;
    uint64_t index;
    if (leader == NULL) {
        return;
    }
    (void)group_members(leader->places[group].group, &members, &index);
    uint64_t to = world_chance(w, 50) ? 0 : members.at[world_below(w, members.n)].id;
    dkv_err err = group_transfer(leader->places[group].group, w->now, to);
    world_trace(w, "group %zu: node %" PRIu64 " hands over to %" PRIu64 ": %s", group, leader->id, to,
                err_text(err));
    node_drain(leader, group);
}

void operator_turn(struct sim_operator *o, struct sim_world *w)
{
    for (size_t g = 0; g < w->groups_n; g++) {
        if (w->now >= o->change_at_ms[g]) {
            o->change_at_ms[g] = world_soon(w, o->change_mean_ms);
            operator_change(w, g);
        }
        if (w->now >= o->transfer_at_ms[g]) {
            o->transfer_at_ms[g] = world_soon(w, 1000);
            operator_transfer(w, g);
        }
    }
}

uint64_t operator_deadline(const struct sim_operator *o)
{
    uint64_t next = UINT64_MAX;
    for (size_t g = 0; g < SIM_GROUPS_MAX; g++) {
        if (o->change_at_ms[g] != 0) {
            next = o->change_at_ms[g] < next ? o->change_at_ms[g] : next;
            next = o->transfer_at_ms[g] < next ? o->transfer_at_ms[g] : next;
        }
    }
    return next;
}

/* ---- after healing ------------------------------------------------------------------------------------ */

/* Replicas that no configuration names will never be added now. */
static void operator_drop_strays(struct sim_world *w, size_t group, const struct members *members)
{
    for (uint64_t id = 1; id <= w->nodes_n; id++) {
        struct sim_place *p = &w->nodes[id].places[group];
        if (p->wanted != 0 && p->drop_at_ms == 0 && members_find(members, p->wanted) == NULL) {
            p->drop_at_ms = world_soon(w, 300);
        }
    }
}

/* One step for one member: a member that is gone is removed, a spare learns again, one that has caught up
 * votes. */
static bool operator_mend_member(struct sim_node *leader, size_t group, struct members *members, size_t i)
{
    struct sim_world *w = leader->world;
    struct member *m = &members->at[i];
    if (w->oracle->groups[group].twins[m->id].fate == FATE_GONE) {
        return operator_remove(leader, group, members, i);
    }
    if (m->role == MEMBER_SPARE) {
        m->role = MEMBER_STANDBY;
        return operator_ask(leader, group, members, "let a replica learn again");
    }
    return operator_promote(leader, group, members, i);
}

bool operator_mend(struct sim_world *w, size_t group)
{
    struct sim_node *leader = operator_leader(w, group);
    struct group_status status;
    struct members members;
    uint64_t index;
    if (leader == NULL || !node_leads(leader, group, &status) || !status.ready ||
        !group_members(leader->places[group].group, &members, &index)) {
        return true;
    }
    operator_drop_strays(w, group, &members);
    for (size_t i = 0; i < members.n; i++) {
        struct members next = members;
        if (operator_mend_member(leader, group, &next, i)) {
            return true;
        }
    }
    for (size_t i = 0; i < members.n; i++) {
        if (members.at[i].role != MEMBER_VOTER) {
            return true; /* still catching up */
        }
    }
    return false;
}
