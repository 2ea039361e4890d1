/* drift_doubt.c - a replica whose state is in doubt: quarantine, until it is made anew from another's.
 *
 * Happy path, in steps:
 *   1. drift_doubt       the verdict is against it: quarantine, and a note in the journal
 *   2. doubt_turn        if it leads, the best follower is to
 *   3. doubt_plead       it asks another node for a snapshot: the leader's and any other in turn
 *   4. drift_on_rebuild  that node has one, or takes one, and says so (frame OFFER)
 *   5. drift_on_offer    it is fetched, made into a state, brought up to date and exchanged for the doubtful
 *                        one (snapshot_fetch.c)
 *   6. drift_replaced    the note's withdrawal is behind the new snapshot's mark in the journal
 *   7. drift_rebuilt     both are durable: the replica serves again
 *
 * What can go wrong: (1 to 6) the process ends: the note stands, 2 to 7 follow after the start; (2) nobody
 * else can lead: it stays, and neither reads nor writes are served, for what a write is answered is made of
 * the state; (3 to 5) no answer, no snapshot yet, a broken link: asked again every second; (5) the leader's
 * own offer comes, because this replica is far behind: it is installed the usual way and ends the doubt, too;
 * (5) what is offered is ahead of what was applied here: asked again, until this replica has got there; (4)
 * all nodes within reach have fetched their states since their last check: they give none until a majority of
 * them has passed the next one. */
#include "base/deadline.h"
#include "base/log.h"
#include "shard/drift_internal.h"

/* ---- the doubt ---------------------------------------------------------------------------------------- */

static uint64_t doubt_note(struct drift *d, uint64_t doubt)
{
    struct buf note = {0};
    drift_note_encode(doubt, &note);
    ensure(buf_ok(&note)); /* mem_abort_when_out(): a replica that fails alone has diverged */
    uint64_t batch = journal_put_note(d->all->node->journal, DRIFT_NOTE_KEYS + d->group, buf_slice(&note));
    buf_fini(&note);
    return batch;
}

static void doubt_begin(struct drift *d, struct replica *r)
{
    d->status.in_doubt = true;
    d->status.found++;
    d->plea_ms = 0;
    d->leave_ms = 0;
    d->withdrawn = false;
    replica_set_doubt(r, true);
    take_cancel(d->all->node->snapshots, d->group);
}

void drift_doubt(struct drift *d, struct replica *r, uint64_t verdict_index)
{
    struct node *n = d->all->node;
    log_warn(
        "event=drift_found shard=%u node=%s replica=%llu index=%llu hash=%016llx majority=%016llx "
        "reason=\"the state here is not what a majority has: quarantined, to be rebuilt from the others\"",
        d->group, n->identity.name, (unsigned long long)replica_self(r), (unsigned long long)d->index,
        (unsigned long long)d->hash, (unsigned long long)d->verdict);
    d->doubt = verdict_index;
    doubt_note(d, verdict_index);
    doubt_begin(d, r);
    if (n->config.tap != NULL && n->config.tap->doubt != NULL) {
        n->config.tap->doubt(n->config.tap->ctx, d->group, replica_self(r), true);
    }
    n->config.on_change(n->config.ctx);
}

void drift_started(struct drifts *d, struct replica *r)
{
    struct drift *one = drift_of(d, replica_shard(r));
    if (one != NULL && one->doubt != 0) {
        log_warn("event=drift_remembered shard=%u reason=\"the state here was in doubt before the start: "
                 "quarantined, to be rebuilt from the others\"",
                 one->group);
        doubt_begin(one, r);
    }
}

uint64_t drift_least(const struct drifts *d, uint32_t group)
{
    const struct drift *one = drift_of(d, group);
    if (one == NULL || one->doubt == 0) {
        return 0;
    }
    uint64_t own = d->node->snapshots->marked[group].id.index;      /* made of the state that is in doubt */
    uint64_t least = replica_status(drift_replica(one))->whole - 1; /* the log has to go on from there */
    least = least > one->doubt ? least : one->doubt;
    return least > own ? least : own + 1;
}

uint64_t drift_replaced(struct drifts *d, uint32_t group, uint64_t batch)
{
    struct drift *one = drift_of(d, group);
    one->is_copy = true;
    one->index = 0;
    one->report_ms = UINT64_MAX;
    one->late_ms = UINT64_MAX;
    if (one->doubt == 0) {
        return batch;
    }
    one->withdrawn = true;
    return doubt_note(one, 0);
}

void drift_rebuilt(struct drifts *d, uint32_t group)
{
    struct drift *one = drift_of(d, group);
    struct node *n = d->node;
    struct replica *r = drift_replica(one);
    if (!one->withdrawn) {
        return;
    }
    one->doubt = 0;
    one->withdrawn = false;
    one->status.in_doubt = false;
    replica_set_doubt(r, false);
    log_info(
        "event=drift_repaired shard=%u node=%s applied=%llu reason=\"the state is made anew from another "
        "replica's: served again\"",
        group, n->identity.name, (unsigned long long)replica_status(r)->applied);
    if (n->config.tap != NULL && n->config.tap->doubt != NULL) {
        n->config.tap->doubt(n->config.tap->ctx, group, replica_self(r), false);
    }
    n->config.on_change(n->config.ctx);
}

/* ---- asking ------------------------------------------------------------------------------------------- */

/* The leader's node and the others in turn; 0: none is up. */
static uint32_t doubt_whom(const struct drift *d)
{
    const struct node *n = d->all->node;
    const struct map_shard *shard = map_shard(node_map(n), d->group);
    uint32_t leader = node_leader(n, d->group);
    if (d->asked % 2 == 0 && leader != 0 && leader != n->config.self && node_is_up(n, leader)) {
        return leader;
    }
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        uint32_t node = shard->replicas[(d->asked / 2 + i) % shard->replica_count].node;
        if (node != n->config.self && node_is_up(n, node)) {
            return node;
        }
    }
    return 0;
}

static void doubt_plead(struct drift *d, const struct replica *r, uint64_t now_ms)
{
    struct node *n = d->all->node;
    struct buf body = {0};
    struct drift_plea plea = {
        .group = d->group, .replica = replica_self(r), .least = drift_least(d->all, d->group)};
    uint32_t to = doubt_whom(d);
    d->plea_ms = now_ms + DRIFT_REPEAT_MS;
    d->asked++;
    if (to != 0) {
        drift_plea_encode(&plea, &body);
        node_send(n, to, (struct frame){.kind = FRAME_REBUILD}, &body, true); /* lost: asked again */
    }
}

static bool doubt_waits(const struct drift *d)
{
    return !d->withdrawn && d->all->node->snapshots->fetch.state == FETCH_IDLE;
}

void doubt_turn(struct drift *d, struct replica *r, uint64_t now_ms)
{
    const struct group_status *s = replica_status(r);
    if (s->role == ROLE_LEADER && !s->transferring && now_ms >= d->leave_ms) {
        d->leave_ms = now_ms + DRIFT_LEAVE_MS;
        (void)balance_hand_over(d->all->node, r, now_ms); /* or after the next pause */
    }
    if (doubt_waits(d) && now_ms >= d->plea_ms) {
        doubt_plead(d, r, now_ms);
    }
}

uint64_t doubt_deadline(const struct drift *d)
{
    const struct group_status *s = replica_status(drift_replica(d));
    uint64_t at = s->role == ROLE_LEADER && !s->transferring ? d->leave_ms : UINT64_MAX;
    return doubt_waits(d) ? deadline_earlier(at, d->plea_ms) : at;
}

/* ---- answering ---------------------------------------------------------------------------------------- */

static void doubt_offer(struct node *n, struct replica *r, uint32_t to, uint64_t replica)
{
    struct buf body = {0};
    if (group_describe_snapshot(replica_group(r), replica, &body)) {
        node_send(n, to, (struct frame){.kind = FRAME_OFFER}, &body, true);
    }
}

/* Is this replica known to be none of those in doubt? A copy may be of one, from before that was found. */
static bool drift_is_sound(const struct drift *d)
{
    return d->doubt == 0 && !d->is_copy && !(d->judged && !d->hashed && d->view_state != DRIFT_NO_VIEW);
}

void drift_on_rebuild(struct drifts *all, uint32_t from, struct slice body)
{
    struct drift_plea plea;
    if (drift_plea_decode(body, &plea) != DKV_OK) {
        peers_note_bad_frame(all->node->peers, from, "rebuild");
        return;
    }
    struct node *n = all->node;
    struct drift *d = drift_of(all, plea.group);
    struct replica *r = d == NULL ? NULL : drift_replica(d);
    if (r == NULL || !node_hosts(n, from, plea.group, plea.replica) || !drift_is_sound(d)) {
        return;
    }
    const struct group_status *s = replica_status(r);
    if (s->snapshot >= plea.least) {
        doubt_offer(n, r, from, plea.replica);
    } else if (s->applied < plea.least && s->ready) {
        drift_propose(d, COMMAND_HASH, node_now(n)); /* nothing was written since: any entry will do */
    } else if (s->applied >= plea.least && !take_has(n->snapshots, plea.group)) {
        node_snapshot_now(n, plea.group);
    }
}

void drift_on_offer(struct drifts *all, uint32_t from, struct slice body)
{
    struct message m;
    struct node *n = all->node;
    if (message_decode(body, &m, NULL, 0) != DKV_OK || m.kind != MESSAGE_SNAPSHOT) {
        peers_note_bad_frame(n->peers, from, "offer");
        return;
    }
    struct drift *d = drift_of(all, m.group);
    struct replica *r = d == NULL ? NULL : drift_replica(d);
    if (r != NULL && node_hosts(n, from, m.group, m.from) && m.to == replica_self(r)) {
        fetch_repair(n->snapshots, r, from, &m);
    }
}
