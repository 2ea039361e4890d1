/* node_disk.c - see node_disk.h. */
#include "shard/node_disk.h"

#include "base/deadline.h"
#include "base/limits.h"
#include "base/log.h"
#include "proto/pack.h"
#include "shard/node_internal.h"
#include "shard/reconcile.h"
#include "shard/snapshots.h"

static bool disk_has_floor(const struct node *n)
{
    return n->config.floor.bytes > 0 || n->config.floor.percent > 0;
}

static uint64_t disk_limit(const struct node *n)
{
    return n->config.election_ms / 2;
}

/* ---- what others say ---------------------------------------------------------------------------------- */

/* What a node says of its disk. */
struct disk_report {
    bool is_given; /* else there was no answer, or it makes no sense */
    enum disk_health health;
    bool is_held_up;
    uint64_t reaches;
};

static bool disk_stores(enum disk_health health, bool is_held_up)
{
    return health != DISK_FULL && !is_held_up;
}

/* Of an older version that says nothing of its disk: it is well, and reaches whom this node does. */
static struct disk_report disk_read_report(const struct node *n, const struct reply *reply)
{
    struct disk_report report = {.health = DISK_WELL, .reaches = node_reachable(n)};
    struct pack_doc *doc = reply->err == DKV_OK ? pack_doc_new() : NULL;
    const struct pack_value *root = NULL;
    struct slice word;
    report.is_given = doc != NULL && pack_parse(doc, reply->value, &root) == DKV_OK;
    if (report.is_given) {
        if (pack_get_bytes(pack_find(root, "disk"), &word) && !disk_health_named(word, &report.health)) {
            report.health = DISK_SLOW; /* a complaint of a newer version: not well, not known to be full */
        }
        (void)pack_get_bool(pack_find(root, "held_up"), &report.is_held_up);
        (void)pack_get_u64(pack_find(root, "reaches"), &report.reaches);
    }
    pack_doc_free(doc);
    return report;
}

static void disk_on_health(struct forward *f, const struct reply *reply)
{
    struct disk_peer *p = CONTAINER(f, struct disk_peer, ask);
    struct disk_report report = disk_read_report(p->node, reply);
    p->asked = false;
    p->well = report.is_given && report.health == DISK_WELL;
    p->stores = report.is_given && disk_stores(report.health, report.is_held_up);
    p->reaches = report.reaches;
    p->heard_ms = node_now(p->node);
    if (report.is_given) {
        p->node->health.full_peers -= p->full;
        p->full = report.health == DISK_FULL;
        p->node->health.full_peers += p->full;
    }
}

static void disk_ask(struct node *n, uint32_t id, uint64_t now_ms)
{
    struct disk_peer *p = &n->health.peers[id];
    if (p->asked || now_ms < p->not_before || !node_is_up(n, id)) {
        return;
    }
    p->node = n;
    p->not_before = now_ms + DISK_ASK_MS;
    p->ask = (struct forward){
        .node = id, .request = {.op = OP_HEALTH}, .deadline_ms = now_ms + DISK_ASK_MS, .cb = disk_on_health};
    p->asked = node_forward(n, &p->ask) == DKV_OK;
}

/* Also those that were asked a moment ago. */
static void disk_ask_all(struct node *n, uint64_t now_ms)
{
    const struct map *map = node_map(n);
    for (uint32_t i = 0; i < map->node_count; i++) {
        uint32_t id = map->nodes[i].id;
        if (id != n->config.self) {
            n->health.peers[id].not_before = now_ms;
            disk_ask(n, id, now_ms);
        }
    }
}

/* From when on the word of others counts. What makes this disk slow may hold up theirs, too, as on shared
 * storage, and they notice a moment later. */
static uint64_t disk_believes_from(const struct node *n)
{
    return n->health.health == DISK_SLOW ? n->health.since_ms + disk_limit(n) / 2 : 0;
}

static bool disk_has_heard(const struct node *n, uint32_t id, uint64_t now_ms)
{
    uint64_t heard_ms = n->health.peers[id].heard_ms;
    return heard_ms >= disk_believes_from(n) && now_ms < heard_ms + DISK_FRESH_MS;
}

/* Has that other node said lately that its disk is well? Asks it again if it is time to: look again soon. */
static bool node_disk_is_well_at(struct node *n, uint32_t id, uint64_t now_ms)
{
    if (now_ms >= disk_believes_from(n)) {
        disk_ask(n, id, now_ms);
    }
    return n->health.peers[id].well && disk_has_heard(n, id, now_ms) && node_is_up(n, id);
}

/* It has said lately that its disk stores, however slowly; and so late in the write under way here that a
 * stall of both would have shown. */
static bool disk_stores_at(const struct node *n, uint32_t id, uint64_t now_ms)
{
    const struct disk_peer *p = &n->health.peers[id];
    bool is_early =
        node_disk_is_held_up(n) && p->heard_ms + node_disk_waited_ms(n) < now_ms + n->config.election_ms;
    return p->stores && !is_early && disk_has_heard(n, id, now_ms) && node_is_up(n, id);
}

struct disk_voters node_disk_voters(struct node *n, const struct seat *seat, uint64_t now_ms)
{
    uint64_t ids[REPLICAS_MAX];
    uint64_t reachable = node_reachable(n);
    struct disk_voters out = {.all = group_voters(replica_group(seat->replica), ids)};
    for (size_t i = 0; i < out.all; i++) {
        const struct map_replica *r = map_replica(map_shard(node_map(n), seat->shard), ids[i]);
        if (r == NULL) {
            continue;
        }
        uint64_t one = nodeset_of(r->node);
        out.hopeful |= one & ~reachable;
        if (r->node == n->config.self) {
            out.storing |= disk_stores(n->health.health, node_disk_is_held_up(n)) ? one : 0;
        } else {
            bool well = node_disk_is_well_at(n, r->node, now_ms);
            out.well |= well ? one : 0;
            out.ill |= !well && disk_has_heard(n, r->node, now_ms) ? one : 0;
            out.storing |= disk_stores_at(n, r->node, now_ms) ? one : 0;
        }
    }
    out.hopeful |= out.storing;
    out.reach = nodeset_count(out.hopeful & reachable);
    return out;
}

uint64_t node_disk_reaching(const struct node *n, const struct disk_voters *voters, size_t least)
{
    uint64_t those = 0;
    for (uint32_t id = 1; id <= node_map(n)->node_count; id++) {
        if (id != n->config.self && nodeset_has(voters->storing, id) &&
            nodeset_count(voters->hopeful & n->health.peers[id].reaches) >= least) {
            those |= nodeset_of(id);
        }
    }
    return those;
}

bool node_disk_is_full_at(const struct node *n, uint32_t id)
{
    /* Without a floor there are no looks, so nobody would hear that it has room again. */
    return disk_has_floor(n) && n->health.peers[id].full && node_is_up(n, id);
}

bool node_majority_is_full(const struct node *n, struct replica *r)
{
    if (n->health.full_peers == 0 || !disk_has_floor(n)) {
        return false;
    }
    uint64_t ids[REPLICAS_MAX];
    const struct map_shard *shard = map_shard(node_map(n), replica_shard(r));
    size_t all = group_voters(replica_group(r), ids);
    size_t full = n->health.health == DISK_FULL;
    for (size_t i = 0; i < all; i++) {
        const struct map_replica *voter = map_replica(shard, ids[i]);
        full += voter != NULL && node_disk_is_full_at(n, voter->node);
    }
    return 2 * full >= all;
}

/* ---- looking ------------------------------------------------------------------------------------------ */

static void disk_look_work(struct job *job)
{
    struct node_disk *d = CONTAINER(job, struct node_disk, job);
    const struct node_config *c = &d->node->config;
    d->look_err = c->disk->ops->space(c->disk, &d->journal);
    if (d->look_err == DKV_OK) {
        d->look_err = c->files->ops->space(c->files, &d->files);
    }
}

static void disk_on_looked(struct job *job)
{
    struct node_disk *d = CONTAINER(job, struct node_disk, job);
    d->looking = false;
    d->looked = true;
    if (d->closing) {
        d->close_cb(d->close_ctx);
    }
}

static uint64_t disk_growth(const struct node *n)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        struct replica *r = n->seats[i].replica;
        sum += r == NULL ? 0 : snapshots_growth(n->snapshots, r);
    }
    return sum;
}

/* Of the two directories, which are on one file system or not, the one that has less above its floor. */
static void disk_weigh(struct node *n)
{
    struct node_disk *d = &n->health;
    const struct floor_rule *rule = &n->config.floor;
    uint64_t floors[2] = {floor_bytes(rule, d->journal.total), floor_bytes(rule, d->files.total)};
    bool files_are_tighter =
        d->files.free < floors[1] && (d->journal.free >= floors[0] || d->files.free <= d->journal.free);
    d->free = files_are_tighter ? d->files.free : d->journal.free;
    d->floor = floors[files_are_tighter];
    d->files_free = d->files.free;
    if (!d->early || d->free < d->floor) { /* a full disk is not well again any sooner */
        floor_look(&d->level, d->free, d->floor);
    }
    d->growth = d->level.below || d->health == DISK_FULL ? disk_growth(n) : 0;
}

static uint64_t disk_written(const struct node *n)
{
    return journal_stats(n->journal)->bytes + snapshots_stats(n->snapshots)->written;
}

/* By the clock alone a flood could take all of a small floor unseen, and leave nothing for deletes. */
static bool disk_look_is_due(const struct node *n, uint64_t now_ms)
{
    const struct node_disk *d = &n->health;
    uint64_t written = disk_written(n) - d->look_bytes;
    return now_ms >= d->look_ms || (d->floor > 0 && written > d->floor / FLOOR_LOOK_PART);
}

static void disk_look(struct node *n, uint64_t now_ms)
{
    struct node_disk *d = &n->health;
    if (d->looked && d->look_err == DKV_OK) {
        disk_weigh(n);
    } else if (d->looked && d->look_err == DKV_NOT_FOUND) {
        n->config.on_fatal(n->config.ctx, FATAL_STORAGE, "the data directory was removed");
    }
    d->looked = false;
    if (!disk_has_floor(n) || d->looking || !disk_look_is_due(n, now_ms)) {
        return;
    }
    if (disk_written(n) > d->look_bytes || d->full_peers > 0) {
        disk_ask_all(n, now_ms);
    }
    d->node = n;
    d->looking = true;
    d->early = now_ms < d->look_ms;
    d->look_ms = d->early ? d->look_ms : now_ms + FLOOR_LOOK_MS;
    d->look_bytes = disk_written(n);
    d->job = (struct job){.work = disk_look_work, .done = disk_on_looked};
    n->config.jobs->ops->submit(n->config.jobs, &d->job);
}

/* ---- the verdict -------------------------------------------------------------------------------------- */

static void disk_judge(struct node *n, uint64_t now_ms)
{
    struct node_disk *d = &n->health;
    enum disk_health health = DISK_WELL;
    if (d->level.below || journal_is_crowded(n->journal) || maps_lack_room(n->maps)) {
        health = DISK_FULL;
    } else if (pace_is_slow(&d->pace, now_ms)) {
        health = DISK_SLOW;
    }
    if (health == d->health) {
        return;
    }
    if (d->health == DISK_FULL) {
        snapshots_have_room(n->snapshots);
    } else if (health == DISK_FULL) {
        journal_set_reserve(n->journal, 0);
        d->held = journal_held(n->journal);
    }
    d->health = health;
    d->since_ms = now_ms;
    d->since_bytes = journal_stats(n->journal)->bytes;
    log_warn("event=disk state=%s free=%llu floor=%llu journal_crowded=%d map_waits=%d",
             disk_health_name(health), (unsigned long long)d->free, (unsigned long long)d->floor,
             journal_is_crowded(n->journal), maps_lack_room(n->maps));
    n->config.on_change(n->config.ctx);
}

enum disk_health node_disk_health(const struct node *n)
{
    return n->health.health;
}

uint64_t node_disk_waited_ms(const struct node *n)
{
    return n->health.pace.taken_ms;
}

bool node_disk_is_held_up(const struct node *n)
{
    return node_disk_waited_ms(n) > disk_limit(n);
}

/* Puts that were under way may take far more than half of the floor. Deletes are the only way out then, so
 * they are refused only for what the journal has taken since. */
bool node_refuses_writes(const struct node *n, bool adding)
{
    const struct node_disk *d = &n->health;
    if (d->health != DISK_FULL) {
        return false;
    }
    if (journal_is_crowded(n->journal)) {
        return true;
    }
    bool scarce = d->free < d->floor / 2;
    if (adding) {
        return scarce || node_now(n) >= d->since_ms + DISK_LEAVE_MS ||
               journal_stats(n->journal)->bytes > d->since_bytes + d->floor / DISK_LEAVE_PART;
    }
    return scarce && journal_held(n->journal) > d->held + d->floor / 2;
}

void node_explain_disk(const struct node *n, struct buf *out)
{
    const struct node_disk *d = &n->health;
    switch (d->health) {
    case DISK_WELL:
        room_explain(n, out);
        break;
    case DISK_FULL:
        if (d->level.below && d->free >= d->floor) {
            buf_printf(out, "disk of node %s was below its floor a moment ago (--disk-floor)",
                       n->identity.name);
        } else if (d->level.below && d->free == 0) {
            buf_printf(out, "disk of node %s below its floor: no byte or no inode is free", n->identity.name);
        } else if (d->level.below) {
            buf_printf(out, "disk of node %s below its floor: %llu bytes free of %llu (--disk-floor)",
                       n->identity.name, (unsigned long long)d->free, (unsigned long long)d->floor);
        } else {
            buf_printf(out, "disk of node %s has no room for the %s", n->identity.name,
                       journal_is_crowded(n->journal) ? "journal" : "cluster map");
        }
        break;
    case DISK_SLOW:
        buf_printf(out, "disk of node %s is slow: a write took longer than half an election timeout",
                   n->identity.name);
        break;
    }
}

/* ---- handing over ------------------------------------------------------------------------------------- */

/* A replica at one of these nodes that is close behind; 0: none. Not the first that would do for every shard:
 * they spread. */
static uint64_t disk_find_heir(const struct node *n, const struct seat *seat, uint64_t heirs)
{
    const struct map_shard *shard = map_shard(node_map(n), seat->shard);
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        const struct map_replica *r = &shard->replicas[(i + seat->shard) % shard->replica_count];
        if (r->node != n->config.self && nodeset_has(heirs, r->node) &&
            balance_is_close(seat->replica, r->id, RECONCILE_CLOSE)) {
            return r->id;
        }
    }
    return 0;
}

/* The seat's replica leads, and no attempt to leave is under way or has just failed. */
static bool disk_may_try(const struct seat *seat, uint64_t now_ms)
{
    const struct group_status *s = replica_status(seat->replica);
    return s->role == ROLE_LEADER && !s->transferring && now_ms >= seat->leave_not_before;
}

bool node_disk_leave(struct node *n, struct seat *seat, uint64_t heirs, const char *why)
{
    uint64_t now_ms = node_now(n);
    uint64_t heir = disk_may_try(seat, now_ms) ? disk_find_heir(n, seat, heirs) : 0;
    if (heir == 0) {
        return false;
    }
    dkv_err err = replica_transfer(seat->replica, now_ms, heir);
    seat->leave_not_before = now_ms + DISK_PAUSE_MS;
    log_info("event=leader_leaves shard=%u to=%llu reason=\"%s\" err=\"%s\"", seat->shard,
             (unsigned long long)heir, why, err_text(err));
    return true;
}

/* A slow disk keeps a leadership unless a majority of the voters are well: else every write waits for a slow
 * one whoever leads, and so does the election of another leader. But slow ones are better than one that is
 * full, or that hangs if they can elect without it. One that has long been quick again keeps it, too: where
 * all were slow together, the last to count as well is no worse than the others. */
static void disk_hand_over(struct node *n, struct seat *seat, uint64_t now_ms)
{
    struct disk_voters voters = node_disk_voters(n, seat, now_ms);
    bool is_full = n->health.health == DISK_FULL;
    bool hangs = node_disk_waited_ms(n) >= DISK_HANG_TIMEOUTS * n->config.election_ms;
    bool must_leave = is_full || (hangs && nodeset_count(voters.storing) > voters.all / 2);
    bool is_worse =
        pace_was_slow_lately(&n->health.pace, now_ms) && nodeset_count(voters.well) > voters.all / 2;
    bool may_leave = must_leave || is_worse;
    const char *why = is_full ? "its disk is full" : "its disk is slow";
    uint64_t electable = node_disk_reaching(n, &voters, voters.all / 2 + 1);
    if (may_leave && !node_disk_leave(n, seat, voters.well & electable, why) && must_leave) {
        node_disk_leave(n, seat, is_full ? voters.storing : electable, why); /* a full disk votes */
    }
}

static void disk_hand_all_over(struct node *n, uint64_t now_ms)
{
    for (uint32_t i = 0; i < n->seat_count; i++) {
        struct seat *seat = &n->seats[i];
        if (seat->replica != NULL && disk_may_try(seat, now_ms)) {
            disk_hand_over(n, seat, now_ms);
        }
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

void node_disk_turn(struct node *n, uint64_t now_ms)
{
    struct node_disk *d = &n->health;
    pace_turn(&d->pace, journal_writing(n->journal), now_ms, disk_limit(n));
    disk_look(n, now_ms);
    disk_judge(n, now_ms);
    if (d->health == DISK_FULL &&
        (now_ms < d->since_ms + DISK_DRAIN_MS || journal_held(n->journal) < d->held)) {
        d->held = journal_held(n->journal);
    }
    if (d->health != DISK_WELL && now_ms >= d->turn_ms) {
        d->turn_ms = now_ms + DISK_TURN_MS;
        disk_hand_all_over(n, now_ms);
    }
}

uint64_t node_disk_deadline(const struct node *n)
{
    const struct node_disk *d = &n->health;
    uint64_t at = pace_deadline(&d->pace, disk_limit(n));
    if (disk_has_floor(n) && !d->looking) {
        at = deadline_earlier(at, d->looked ? 0 : d->look_ms);
    }
    return d->health == DISK_WELL ? at : deadline_earlier(at, d->turn_ms);
}

void node_disk_admit(const struct node *n, const struct replica *r, struct message *m)
{
    if (m->kind == MESSAGE_APPEND && m->append.n > 0 &&
        (journal_is_crowded(n->journal) || replica_is_choked(r))) {
        message_drop_entries(m);
    }
}

bool node_disk_is_outgrown(const struct node *n, struct replica *r)
{
    return disk_has_floor(n) && snapshots_least_room(n->snapshots, r) > n->health.files_free;
}

bool node_disk_lets_snapshot(const struct node *n, struct replica *r)
{
    const struct node_disk *d = &n->health;
    if (!disk_has_floor(n)) {
        return true;
    }
    if (node_disk_is_outgrown(n, r)) {
        return false; /* each attempt would fill the disk, and have puts refused */
    }
    if (d->health != DISK_FULL) {
        return true;
    }
    const struct state *state = replica_state(r);
    uint64_t bytes = state == NULL ? 0 : state_bytes(state);
    if (group_lacks(replica_group(r))) {
        return bytes < d->files_free;
    }
    uint64_t own = snapshots_growth(n->snapshots, r);
    uint64_t others = own > 0 && d->growth > own ? d->growth - own : 0;
    return bytes + others < d->files_free && bytes < journal_held(n->journal);
}

bool node_disk_has_room_for(const struct node *n, uint64_t bytes)
{
    return n->health.floor == 0 || bytes < n->health.files_free;
}

void node_disk_close(struct node *n, void (*cb)(void *ctx), void *ctx)
{
    struct node_disk *d = &n->health;
    d->closing = true;
    d->close_cb = cb;
    d->close_ctx = ctx;
    if (!d->looking) {
        cb(ctx);
    }
}
