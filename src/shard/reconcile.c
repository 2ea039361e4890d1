/* reconcile.c - see reconcile.h: first the decision, then how a node carries it out. */
#include "shard/reconcile.h"

#include "base/log.h"
#include "shard/node_internal.h"

/* ---- the decision ------------------------------------------------------------------------------------- */

static bool reconcile_is_close(const struct reconcile_view *v, size_t i)
{
    const struct reconcile_member *m = &v->at[i];
    bool self = v->members->at[i].id == v->self;
    bool lately = v->before != 0 && m->match >= v->before;
    return self || (m->up && m->match > 0 && (lately || m->match + RECONCILE_CLOSE >= v->commit));
}

/* If that voter were none, or that standby one: two must vote, and a majority be there to go on at once. A
 * change that cannot be committed is in force all the same, for who has it: with a lost voter still among
 * four, the other three would all be needed to elect anybody. */
static bool reconcile_may_turn(const struct reconcile_view *v, size_t turned)
{
    size_t voters = 0;
    size_t close = 0;
    for (size_t i = 0; i < v->members->n; i++) {
        if ((v->members->at[i].role == MEMBER_VOTER) != (i == turned)) {
            voters++;
            close += reconcile_is_close(v, i);
        }
    }
    return voters >= 2 && close > voters / 2;
}

/* A majority of the voters that stay must be one of the shard's replicas, too: three of four, not two of
 * three, where the map has five. */
static bool reconcile_may_go(const struct reconcile_view *v, size_t leaving)
{
    if (v->members->at[leaving].role != MEMBER_VOTER) {
        return true;
    }
    size_t staying = members_voters(v->members) - 1;
    return staying / 2 >= v->shard->replica_count / 2 && reconcile_may_turn(v, leaving);
}

static void reconcile_remove(const struct reconcile_view *v, size_t leaving, struct reconcile_step *out)
{
    out->kind = RECONCILE_CHANGE;
    out->members = *v->members;
    out->members.n--;
    for (size_t i = leaving; i < out->members.n; i++) {
        out->members.at[i] = v->members->at[i + 1];
    }
}

/* Somebody else who does not belong and may go. */
static bool reconcile_removes_other(const struct reconcile_view *v, struct reconcile_step *out)
{
    for (size_t i = 0; i < v->members->n; i++) {
        uint64_t id = v->members->at[i].id;
        if (id != v->self && map_replica(v->shard, id) == NULL && reconcile_may_go(v, i)) {
            reconcile_remove(v, i, out);
            return true;
        }
    }
    return false;
}

/* Somebody who belongs and is no member, or one that nothing is sent to. */
static bool reconcile_adds(const struct reconcile_view *v, struct reconcile_step *out)
{
    for (uint32_t k = 0; k < v->shard->replica_count; k++) {
        uint64_t id = v->shard->replicas[k].id;
        const struct member *m = members_find(v->members, id);
        if (m != NULL && m->role != MEMBER_SPARE) {
            continue;
        }
        out->members = *v->members;
        size_t at = m == NULL ? out->members.n++ : (size_t)(m - v->members->at);
        if (at == REPLICAS_MAX) {
            continue; /* no room before somebody left */
        }
        out->members.at[at] = (struct member){.id = id, .role = MEMBER_STANDBY};
        out->kind = RECONCILE_CHANGE;
        return true;
    }
    return false;
}

/* A standby that was close at the last look and is so now; one that is close now is remembered. */
static bool reconcile_promotes(const struct reconcile_view *v, struct reconcile_step *out)
{
    for (size_t i = 0; i < v->members->n; i++) {
        const struct member *m = &v->members->at[i];
        bool belongs = m->role == MEMBER_STANDBY && map_replica(v->shard, m->id) != NULL;
        if (!belongs || !reconcile_is_close(v, i) || !reconcile_may_turn(v, i)) {
            continue;
        }
        if (m->id == v->close) {
            out->members = *v->members;
            out->members.at[i].role = MEMBER_VOTER;
            out->kind = RECONCILE_CHANGE;
            return true;
        }
        out->close = m->id;
    }
    return false;
}

/* This replica does not belong, and all others are as they should be: hand over, as soon as anybody can take
 * over. The next leader removes it. */
static void reconcile_leaves(const struct reconcile_view *v, struct reconcile_step *out)
{
    for (size_t i = 0; i < v->members->n; i++) {
        const struct member *m = &v->members->at[i];
        if (m->id != v->self && m->role == MEMBER_VOTER && reconcile_is_close(v, i)) {
            out->kind = RECONCILE_TRANSFER;
            return;
        }
    }
}

void reconcile_step(const struct reconcile_view *v, struct reconcile_step *out)
{
    *out = (struct reconcile_step){.kind = RECONCILE_NOTHING};
    if (v->epoch < v->members->epoch) {
        return;
    }
    if (!reconcile_removes_other(v, out) && !reconcile_adds(v, out) && !reconcile_promotes(v, out) &&
        map_replica(v->shard, v->self) == NULL) {
        reconcile_leaves(v, out);
    }
    if (out->kind == RECONCILE_CHANGE) {
        out->members.epoch = v->epoch;
    }
}

/* ---- carrying it out ---------------------------------------------------------------------------------- */

static void reconcile_look(const struct node *n, const struct seat *seat, struct reconcile_view *v)
{
    struct group *group = replica_group(seat->replica);
    v->self = replica_self(seat->replica);
    v->commit = replica_status(seat->replica)->commit;
    v->shard = map_shard(node_map(n), seat->shard);
    v->epoch = node_map(n)->epoch;
    v->close = seat->close;
    v->before = seat->before;
    for (size_t i = 0; i < v->members->n; i++) {
        uint64_t id = v->members->at[i].id;
        const struct map_replica *r = map_replica(v->shard, id);
        v->at[i].up = r != NULL && node_is_up(n, r->node);
        if (id == v->self || !group_match(group, id, &v->at[i].match)) {
            v->at[i].match = id == v->self ? v->commit : 0;
        }
    }
}

void reconcile_turn(struct node *n, struct seat *seat, uint64_t now_ms)
{
    struct members members;
    struct reconcile_view v = {.members = &members};
    struct reconcile_step step;
    uint64_t index = 0;
    const struct group_status *status = replica_status(seat->replica);
    if (!status->ready || status->transferring ||
        !group_members(replica_group(seat->replica), &members, &index)) {
        seat->close = 0;
        seat->before = 0;
        return;
    }
    if (now_ms < seat->look_ms) {
        return; /* a tick for another reason than a heartbeat */
    }
    seat->look_ms = now_ms + n->config.heartbeat_ms / 2;
    reconcile_look(n, seat, &v);
    reconcile_step(&v, &step);
    seat->close = step.close;
    if (seat->before == 0 || now_ms >= seat->before_ms + n->config.election_ms / 2) {
        seat->before = v.commit;
        seat->before_ms = now_ms;
    }
    switch (step.kind) {
    case RECONCILE_NOTHING:
        break;
    case RECONCILE_CHANGE:
        replica_change(seat->replica, now_ms, &step.members);
        break;
    case RECONCILE_TRANSFER:
        (void)balance_hand_over(n, seat->replica, now_ms); /* the next look tries again */
        break;
    }
}
