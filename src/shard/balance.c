/* balance.c - see balance.h. */
#include "shard/balance.h"

#include "base/log.h"
#include "shard/node_internal.h"

/* ---- asking for what is ours --------------------------------------------------------------------------- */

void balance_role(struct node *n, struct seat *seat)
{
    struct claim *c = &seat->claim;
    uint64_t now_ms = node_now(n);
    uint32_t leader = node_leader(n, seat->shard);
    if (leader == n->config.self) {
        c->given_away = false;
    } else if (leader != 0 && c->given_ms != 0) {
        c->given_away = now_ms <= c->given_ms + 4 * n->config.election_ms; /* or it was lost, later */
        c->given_ms = 0;
    }
    bool open = leader != 0 && leader != n->config.self && !c->given_away &&
                map_shard(node_map(n), seat->shard)->replicas[0].node == n->config.self;
    c->lost_ms = open && !c->open ? now_ms : c->lost_ms;
    n->claims += (unsigned)open - (unsigned)c->open;
    c->open = open;
}

/* Would the shard be led well from here? */
static bool balance_is_fit(struct node *n, const struct seat *seat, uint64_t now_ms)
{
    const struct group_status *s = replica_status(seat->replica);
    return s->applied == s->commit && s->applied >= seat->owed && !replica_in_doubt(seat->replica) &&
           replica_votes(seat->replica) && room_reaches_as_far(n, seat, now_ms);
}

static void balance_on_answer(struct forward *f, const struct reply *reply)
{
    struct seat *seat = CONTAINER(f, struct seat, claim.question);
    seat->claim.asked = false;
    log_info("event=leader_claimed shard=%u err=\"%s\"", seat->shard, err_text(reply->err));
}

/* Before the next question: longer each time, and very long when many in a row came to nothing. */
static void balance_put_off(struct claim *c, uint64_t now_ms)
{
    bool again = now_ms < c->asked_ms + 2 * c->pause_ms + BALANCE_CALM_MS;
    c->tries = again ? c->tries + 1 : 0;
    uint64_t most_ms = c->tries < BALANCE_TRIES ? BALANCE_PAUSE_MS : BALANCE_IN_VAIN_MS;
    uint64_t pause_ms = again ? 2 * c->pause_ms : 0;
    pause_ms = pause_ms < BALANCE_SETTLE_MS ? BALANCE_SETTLE_MS : pause_ms;
    c->pause_ms = pause_ms < most_ms ? pause_ms : most_ms;
    c->asked_ms = now_ms;
}

static void balance_ask(struct node *n, struct seat *seat, uint64_t now_ms)
{
    struct claim *c = &seat->claim;
    balance_put_off(c, now_ms);
    c->question = (struct forward){
        .node = node_leader(n, seat->shard),
        .request = {.op = OP_TRANSFER, .shard = seat->shard, .key = slice_str(n->identity.name)},
        .deadline_ms = now_ms + n->config.election_ms,
        .cb = balance_on_answer,
    };
    c->asked = node_forward(n, &c->question) == DKV_OK;
}

static bool balance_is_due(const struct claim *c, uint64_t now_ms)
{
    return c->open && !c->asked && now_ms >= c->lost_ms + BALANCE_SETTLE_MS &&
           now_ms >= c->asked_ms + c->pause_ms;
}

void balance_turn(struct node *n, uint64_t now_ms)
{
    unsigned asked = 0;
    if (n->claims == 0 || n->is_leaving || now_ms < n->balance_ms) {
        return;
    }
    n->balance_ms = now_ms + BALANCE_EVERY_MS;
    if (n->health.health != DISK_WELL || now_ms < n->health.since_ms + BALANCE_SETTLE_MS) {
        return;
    }
    for (uint32_t i = 0; i < n->seat_count && asked < BALANCE_BURST; i++) {
        struct seat *seat = &n->seats[i];
        if (balance_is_due(&seat->claim, now_ms) && seat->replica != NULL &&
            balance_is_fit(n, seat, now_ms)) {
            balance_ask(n, seat, now_ms);
            asked++;
        }
    }
}

void node_balance_leaders(struct node *n)
{
    for (uint32_t i = 0; i < n->seat_count; i++) {
        struct claim *c = &n->seats[i].claim;
        c->given_away = false;
        balance_role(n, &n->seats[i]);
        c->lost_ms = 0;
        c->pause_ms = 0;
        c->tries = 0;
    }
    n->balance_ms = 0;
}

/* ---- handing over -------------------------------------------------------------------------------------- */

bool balance_is_close(struct replica *r, uint64_t heir, uint64_t entries)
{
    uint64_t match = 0;
    return group_follows_log(replica_group(r), heir, &match) && match + entries >= replica_status(r)->commit;
}

/* The voter with the most of the log among those whose node is up; 0: there is none. One that died when the
 * shard had nothing to do has as much of it as any. One with a full disk would refuse writes: it counts as if
 * it were no longer close. One that is up but silent may be frozen: it comes after those that are close. */
static uint64_t balance_heir(const struct node *n, struct replica *r)
{
    const struct map_shard *shard = map_shard(node_map(n), replica_shard(r));
    struct members members = {.n = 0};
    uint64_t best = 0;
    uint64_t best_worth = 0;
    uint64_t index = 0;
    (void)group_members(replica_group(r), &members, &index); /* a change may be on its way */
    for (size_t i = 0; i < members.n; i++) {
        const struct member *m = &members.at[i];
        const struct map_replica *there = map_replica(shard, m->id);
        uint64_t match = 0;
        if (m->role != MEMBER_VOTER || m->id == replica_self(r) || there == NULL ||
            !node_is_up(n, there->node) || !group_match(replica_group(r), m->id, &match)) {
            continue;
        }
        uint64_t worth = node_disk_is_full_at(n, there->node) ? match : match + BALANCE_CLOSE;
        worth += balance_is_close(r, m->id, BALANCE_CLOSE) ? UINT64_MAX / 2 : 0;
        if (best == 0 || worth > best_worth) {
            best = m->id;
            best_worth = worth;
        }
    }
    return best;
}

dkv_err balance_hand_over(struct node *n, struct replica *r, uint64_t now_ms)
{
    uint64_t heir = replica_status(r)->role == ROLE_LEADER ? balance_heir(n, r) : 0;
    dkv_err err = heir == 0 ? DKV_UNAVAILABLE : replica_transfer(r, now_ms, heir);
    log_debug("event=hand_over shard=%u to=%llu err=\"%s\"", replica_shard(r), (unsigned long long)heir,
              err_text(err));
    return err;
}

dkv_err node_transfer(struct node *n, uint32_t shard, uint32_t to)
{
    struct seat *seat = node_seat(n, shard);
    if (seat == NULL || seat->replica == NULL || !replica_status(seat->replica)->ready) {
        return DKV_NOT_LEADER;
    }
    uint64_t now_ms = node_now(n);
    const struct map_replica *heir = to == 0 ? NULL : map_replica_on(map_shard(node_map(n), shard), to);
    if (to != 0 && heir == NULL) {
        return DKV_NOT_FOUND;
    }
    if (heir != NULL && (!node_is_up(n, to) || !balance_is_close(seat->replica, heir->id, BALANCE_CLOSE))) {
        return DKV_UNAVAILABLE;
    }
    if (heir != NULL && node_disk_is_full_at(n, to)) {
        return DKV_NO_SPACE;
    }
    dkv_err err = heir == NULL ? balance_hand_over(n, seat->replica, now_ms)
                               : replica_transfer(seat->replica, now_ms, heir->id);
    seat->claim.given_ms = err == DKV_OK ? now_ms : seat->claim.given_ms;
    return err;
}

bool node_await_transfer(struct node *n, uint32_t shard, uint32_t to)
{
    struct replica *r = node_replica(n, shard);
    const struct map_replica *heir =
        r == NULL ? NULL : map_replica(map_shard(node_map(n), shard), group_heir(replica_group(r)));
    if (heir == NULL || (to != 0 && to != heir->node)) {
        return false;
    }
    if (replica_inflight(r) > 0 && peers_backlog(n->peers, heir->node) > 0) {
        group_prolong_transfer(replica_group(r), node_now(n));
    }
    node_seat(n, shard)->claim.given_ms = node_now(n);
    return true;
}
