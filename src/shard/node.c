/* node.c - see node.h. Start-up is in node_start.c, joining in node_join.c, the map in node_map.c, read
 * rounds in rounds.c, the members of groups in reconcile.c, leaders in balance.c, full and slow disks in
 * node_disk.c, full links in node_flow.c, the memory of others in headroom.c, entries that take long in
 * applying.c. */
#include "shard/node_internal.h"

#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/native.h"
#include "shard/drift.h"
#include "shard/reconcile.h"
#include "shard/rounds.h"
#include "shard/snapshots.h"

struct seat *node_seat(const struct node *n, uint32_t shard)
{
    return shard < n->config.map->shard_count ? n->by_shard[shard] : NULL;
}

/* Its replica gets a turn. */
static void node_wake(struct node *n, struct seat *seat)
{
    if (seat->replica != NULL && list_empty(&seat->awake)) {
        list_push(&n->awake, &seat->awake);
    }
}

void node_fatal(struct node *n, enum fatal code, struct buf *why)
{
    n->config.on_fatal(n->config.ctx, code, buf_text(why));
    buf_fini(why);
}

bool node_send(struct node *n, uint32_t to, struct frame f, struct buf *body, bool urgent)
{
    f.body = buf_slice(body);
    bool sent = buf_ok(body) && peers_send(n->peers, to, &f, urgent);
    buf_fini(body);
    return sent;
}

bool node_hosts(const struct node *n, uint32_t node, uint32_t group, uint64_t replica)
{
    const struct map_shard *shard = map_shard(node_map(n), group);
    const struct map_replica *r = shard == NULL ? NULL : map_replica(shard, replica);
    return r != NULL && r->node == node;
}

bool node_knows_level(const struct node *n, uint32_t node, uint32_t level)
{
    const struct peer_identity *who = peers_identity(n->peers, node);
    return who != NULL && who->feature_level >= level;
}

void node_count_move(struct node *n, uint32_t shard, size_t bytes)
{
    n->moved_bytes += node_seat(n, shard)->moves_in ? bytes : 0;
}

/* ---- frames ------------------------------------------------------------------------------------------- */

/* A leader has told the replica that so much is committed. */
static void node_note_commit(const struct node *n, struct seat *seat, uint64_t commit)
{
    const struct group_status *s = replica_status(seat->replica);
    if (commit <= s->applied) {
        return;
    }
    if (s->paused && commit > seat->owed) {
        seat->owed = commit;
    }
    if (s->applied >= seat->awaited) {
        seat->awaited = s->applied + 1;
        seat->awaited_ms = node_now(n);
    }
}

/* Hand a Raft message to its replica, if the sender's replica really is on that node. */
static void node_on_raft(struct node *n, uint32_t from, struct slice body)
{
    uint32_t group = 0;
    uint64_t sender = 0;
    uint64_t receiver = 0;
    struct message m;
    if (message_peek(body, &group, &sender, &receiver) != DKV_OK) {
        peers_note_bad_frame(n->peers, from, "raft");
        return;
    }
    struct seat *seat = node_seat(n, group);
    replica_prefetch(seat == NULL ? NULL : seat->replica);
    if (seat == NULL || seat->replica == NULL || !node_hosts(n, from, group, sender) ||
        receiver != replica_self(seat->replica)) {
        log_debug("event=message_dropped group=%u from=%llu", group, (unsigned long long)sender);
        return;
    }
    if (message_decode(body, &m, n->entries, APPEND_ENTRIES_MAX) != DKV_OK) {
        peers_note_bad_frame(n->peers, from, "raft");
        return;
    }
    if (m.kind == MESSAGE_SNAPSHOT) {
        seat->offered = m.snapshot.last_index;
        snapshots_offered(n->snapshots, seat->replica, from, &m, node_now(n));
    } else {
        node_count_move(n, group, m.kind == MESSAGE_APPEND && m.append.n > 0 ? body.len : 0);
        uint64_t commit = m.kind == MESSAGE_APPEND ? m.append.commit : 0; /* what is refused says less */
        node_disk_admit(n, seat->replica, &m);
        replica_receive(seat->replica, node_now(n), &m);
        node_note_commit(n, seat, commit);
        if (group_has_forgotten(replica_group(seat->replica), sender)) {
            node_disown(n, from);
        }
    }
}

/* Older nodes do not know the frame. */
static void node_tell_http(struct node *n, uint32_t node)
{
    if (n->config.http_address != NULL && node_knows_level(n, node, MAP_LEVEL_COMMANDS_2)) {
        struct frame f = {.kind = FRAME_HTTP, .body = slice_str(n->config.http_address)};
        peers_send(n->peers, node, &f, false); /* lost with the link: the next one begins with it */
    }
}

static void node_on_http(struct node *n, uint32_t from, struct slice body)
{
    struct address address;
    if (body.len >= sizeof n->http[from] || text_parse_address(body, &address) != DKV_OK) {
        peers_note_bad_frame(n->peers, from, "http");
        return;
    }
    memcpy(n->http[from], body.data, body.len);
    n->http[from][body.len] = '\0';
}

void node_on_frame(void *ctx, uint32_t from, const struct frame *f)
{
    struct node *n = ctx;
    if (f->kind == FRAME_HTTP) {
        node_on_http(n, from, f->body);
        return;
    }
    if (f->kind == FRAME_MAP && (n->state == NODE_JOINING || n->state == NODE_VOTING)) {
        node_on_map(n, from, f->body); /* from any welcomed node: it may be what lets that node be heard */
        return;
    }
    if (n->state != NODE_VOTING || !join_hears(&n->join, peers_identity(n->peers, from))) {
        return;
    }
    switch (f->kind) {
    case FRAME_RAFT:
        node_on_raft(n, from, f->body);
        break;
    case FRAME_READ_ROUND:
        rounds_asked(n, from, f->id, f->body);
        break;
    case FRAME_READ_ANSWER:
        rounds_answered(n, from, f->id, f->body);
        break;
    case FRAME_REQUEST:
        n->config.on_request(n->config.ctx, from, f->id, f->body);
        break;
    case FRAME_REPLY:
        forwards_reply(n->forwards, from, f->id, f->body);
        break;
    case FRAME_FETCH:
        snapshots_fetch(n->snapshots, from, f->id, f->body, node_now(n));
        break;
    case FRAME_PIECE:
        snapshots_piece(n->snapshots, from, f->id, f->body, node_now(n));
        break;
    case FRAME_HASH:
        drift_on_hash(n->drifts, from, f->body);
        break;
    case FRAME_REBUILD:
        drift_on_rebuild(n->drifts, from, f->body);
        break;
    case FRAME_OFFER:
        drift_on_offer(n->drifts, from, f->body);
        break;
    case FRAME_MEMORY:
        headroom_hear(n, from, f->body);
        break;
    case FRAME_HELLO:
    case FRAME_WELCOME:
    case FRAME_REFUSE:
    case FRAME_ALIVE:
    case FRAME_MAP:
    case FRAME_HTTP:
        break; /* peers keeps the first four to itself; the others were taken above */
    }
}

void node_on_link(void *ctx, uint32_t node, bool up)
{
    struct node *n = ctx;
    join_link(&n->join, node, up);
    if (up) {
        if (!n->knows_level) {
            node_tell_level(n); /* this greeting may lower the guess */
        }
        node_tell_map(n, node);
        node_tell_http(n, node);
    } else {
        node_flow_lost(n, node);
        forwards_lost(n->forwards, node);
    }
    n->config.on_change(n->config.ctx);
}

void node_on_unheard(void *ctx, uint32_t node)
{
    struct node *n = ctx;
    forwards_lost(n->forwards, node);
    snapshots_unheard(n->snapshots, node);
}

/* Whoever was led from there need not wait for an election timeout. */
void node_on_died(void *ctx, uint32_t node)
{
    struct node *n = ctx;
    if (log_is_due(&n->died_ms[node], node_now(n))) {
        log_warn("event=process_died node=%s", map_node(node_map(n), node)->name);
    }
    for (uint32_t i = 0; i < n->seat_count && n->state == NODE_VOTING; i++) {
        struct replica *r = n->seats[i].replica;
        if (r != NULL && node_leader(n, n->seats[i].shard) == node) { /* linear in each, and rare */
            leadership_died(&n->seats[i].leadership, node_now(n));
            replica_leader_died(r, node_now(n), replica_status(r)->leader);
        }
    }
}

void node_on_event(void *ctx, struct replica *r)
{
    struct seat *seat = node_seat(ctx, replica_shard(r));
    if (seat->moves_in && replica_votes(r)) { /* by an entry, a snapshot, or the log that a start found */
        seat->moves_in = false;
    }
    node_wake(ctx, seat);
}

void node_on_role(void *ctx, struct replica *r)
{
    struct node *n = ctx;
    const struct group_status *status = replica_status(r);
    struct seat *seat = node_seat(n, replica_shard(r));
    if (seat != NULL) {
        leadership_see(&seat->leadership, status->leader, status->term, node_now(n), &n->without_leader);
        balance_role(n, seat);
    }
    if (status->leader != 0) {
        forwards_moved(n->forwards, replica_shard(r), node_leader(n, replica_shard(r)), node_now(n));
    } else {
        forwards_leaderless(n->forwards, replica_shard(r));
    }
    n->config.on_change(n->config.ctx);
}

void node_on_check(void *ctx, struct replica *r, uint64_t index, const struct command *c)
{
    struct node *n = ctx;
    drift_applied(n->drifts, r, index, c);
}

dkv_err node_forward(struct node *n, struct forward *f)
{
    if (f->node == n->config.self || n->state != NODE_VOTING || !node_is_up(n, f->node)) {
        return DKV_UNAVAILABLE; /* before a node votes the others neither listen to it nor hear its answers */
    }
    dkv_err err = forward_send(n->forwards, f, node_now(n));
    if (err == DKV_OK) {
        n->sweep_ms = n->sweep_ms == UINT64_MAX ? 0 : n->sweep_ms;
    }
    return err;
}

void node_answer(struct node *n, uint32_t to, uint64_t id, enum op op, const struct reply *reply)
{
    buf_reset(&n->body);
    native_put_answer(&n->body, reply);
    if (buf_ok(&n->body)) {
        struct frame f = {.kind = FRAME_REPLY, .id = id, .body = buf_slice(&n->body)};
        forward_put(n->peers, to, op, &f); /* lost with the link: the asker's deadline answers */
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

/* Most replicas of a node with many are at rest most of the time: only those that are awake are looked at,
 * and one array of times says when another one is to be woken. */
static void node_wake_due(struct node *n, uint64_t now_ms)
{
    for (uint32_t i = 0; now_ms >= n->deadline_ms && i < n->seat_count; i++) {
        if (now_ms >= n->due_ms[i]) {
            node_wake(n, &n->seats[i]);
        }
    }
}

static void node_turn_replica(struct node *n, struct seat *seat, uint64_t now_ms)
{
    struct replica *r = seat->replica;
    uint64_t *due_ms = &n->due_ms[seat - n->seats];
    if (now_ms >= *due_ms && now_ms >= replica_deadline(r)) { /* it may have been put off since */
        replica_tick(r, now_ms);
        reconcile_turn(n, seat, now_ms);
    }
    /* As much may wait for the disks of others as for this one. More would only time out in the log, where
     * it cannot be taken back, and fill the memory of nodes that know nothing of it yet. */
    replica_turn(r, now_ms, n->inflight >= n->config.backlog_bytes);
    *due_ms = replica_deadline(r);
    snapshots_strip(n->snapshots, r);
    n->memory -= seat->memory;
    seat->memory = replica_memory(r);
    n->memory += seat->memory;
    n->shed -= seat->shed;
    seat->shed = group_log_shed(replica_group(r));
    n->shed += seat->shed;
    n->inflight -= seat->inflight;
    seat->inflight = replica_inflight(r);
    n->inflight += seat->inflight;
}

static void node_turn_replicas(struct node *n, uint64_t now_ms)
{
    if (list_empty(&n->awake) && now_ms < n->deadline_ms) {
        return;
    }
    node_wake_due(n, now_ms);
    struct link *next;
    for (struct link *item = n->awake.next; item != &n->awake; item = next) {
        struct seat *seat = CONTAINER(item, struct seat, awake);
        if (item->next != &n->awake) {
            replica_prefetch(CONTAINER(item->next, struct seat, awake)->replica);
        }
        node_turn_replica(n, seat, now_ms);
        next = item->next; /* others may have been woken */
        if (replica_is_at_rest(seat->replica)) {
            list_remove(item);
        }
    }
    n->deadline_ms = UINT64_MAX;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        n->deadline_ms = deadline_earlier(n->deadline_ms, n->due_ms[i]);
    }
}

/* Look at what waits every WAITING_LOOK_MS while anything does. */
static void node_sweep(struct node *n, uint64_t now_ms)
{
    bool due = now_ms >= n->sweep_ms;
    bool waiting = false;
    for (struct link *item = n->awake.next; item != &n->awake; item = item->next) {
        struct replica *r = CONTAINER(item, struct seat, awake)->replica;
        if (replica_is_waiting(r)) {
            if (due) {
                replica_sweep(r, now_ms);
            }
            waiting = true;
        }
    }
    if (forwards_is_waiting(n->forwards)) {
        if (due) {
            forwards_sweep(n->forwards, now_ms);
        }
        waiting = true;
    }
    if (!waiting) {
        n->sweep_ms = UINT64_MAX;
    } else if (due || n->sweep_ms == UINT64_MAX) {
        n->sweep_ms = now_ms + WAITING_LOOK_MS;
    }
}

void node_snapshot_now(struct node *n, uint32_t shard)
{
    if (n->state == NODE_VOTING) {
        snapshots_demand(n->snapshots, shard);
    }
}

void node_snapshot_all(struct node *n)
{
    if (n->state == NODE_VOTING) {
        snapshots_demand_all(n->snapshots);
        maps_write_again(n->maps);
    }
}

void node_explain_snapshots(const struct node *n, struct buf *out)
{
    snapshots_explain(n->snapshots, out);
}

dkv_err node_read_snapshot(struct node *n, struct snapshot_read *op)
{
    return n->state == NODE_VOTING ? snapshots_read(n->snapshots, op, node_now(n)) : DKV_NOT_FOUND;
}

uint64_t node_snapshot_bytes(const struct node *n)
{
    return snapshots_stats(n->snapshots)->written;
}

void node_expect_company(struct node *n)
{
    n->crowd_ms = node_now(n) + NODE_COMPANY_MS;
}

void node_turn(struct node *n)
{
    uint64_t now_ms = node_now(n);
    if (n->state == NODE_VOTING) {
        applying_turn(n, now_ms);
        node_map_turn(n, now_ms);
        balance_turn(n, now_ms);
        node_disk_turn(n, now_ms);
        room_turn(n, now_ms);
        drifts_turn(n->drifts, now_ms);
        node_turn_replicas(n, now_ms);
        headroom_turn(n, now_ms);
        rounds_turn(n, now_ms);
        snapshots_turn(n->snapshots, now_ms);
        node_sweep(n, now_ms);
    }
    if (n->state != NODE_OPEN && n->state != NODE_CLOSING) {
        maps_turn(n->maps, now_ms);
        /* The disk starts first: it takes longer than the wire. */
        journal_turn(n->journal, now_ms, n->crowd_ms);
        if (now_ms >= peers_deadline(n->peers)) {
            peers_tick(n->peers, now_ms);
        }
        peers_flush(n->peers);
        if (node_flow_turn(n, now_ms)) {
            peers_flush(n->peers);
        }
    }
}

uint64_t node_deadline(const struct node *n)
{
    if (n->state == NODE_OPEN || n->state == NODE_CLOSING) {
        return UINT64_MAX;
    }
    uint64_t at = deadline_earlier(journal_deadline(n->journal), peers_deadline(n->peers));
    at = deadline_earlier(at, maps_deadline(n->maps));
    if (n->state == NODE_VOTING) {
        at = deadline_earlier(at, node_disk_deadline(n));
        at = deadline_earlier(at, node_flow_is_due(n) || applying_is_spent(&n->applying) ? 0 : UINT64_MAX);
        at = deadline_earlier(at, headroom_deadline(n));
        at = deadline_earlier(at, drifts_deadline(n->drifts));
        at = deadline_earlier(at, snapshots_deadline(n->snapshots));
    }
    return deadline_earlier(at, deadline_earlier(n->deadline_ms, n->sweep_ms));
}

bool node_hand_over(struct node *n)
{
    bool none = true;
    n->is_leaving = true;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        struct replica *r = n->seats[i].replica;
        none = none && !n->seats[i].claim.asked; /* it may come yet */
        if (r == NULL || replica_status(r)->role != ROLE_LEADER) {
            continue;
        }
        bool has_heir =
            replica_status(r)->transferring || balance_hand_over(n, r, node_now(n)) != DKV_UNAVAILABLE;
        none = none && !has_heir;
    }
    return none;
}

bool node_is_leaving(const struct node *n)
{
    return n->is_leaving;
}

/* ---- for the doors ------------------------------------------------------------------------------------ */

const struct ring *node_ring(const struct node *n)
{
    return n->ring;
}

uint32_t node_self(const struct node *n)
{
    return n->config.self;
}

const char *node_name(const struct node *n)
{
    return n->identity.name;
}

struct slice node_name_of(const struct node *n, uint32_t id)
{
    const struct map_node *node = map_node(n->config.map, id);
    return node == NULL ? slice_of(NULL, 0) : slice_str(node->name);
}

uint64_t node_heartbeat_ms(const struct node *n)
{
    return n->config.heartbeat_ms;
}

const char *node_client(const struct node *n, uint32_t id)
{
    const struct peer_identity *who = id == n->config.self ? &n->identity : peers_identity(n->peers, id);
    return who == NULL ? "" : who->client;
}

const char *node_http(const struct node *n, uint32_t id)
{
    if (id == n->config.self) {
        return n->config.http_address == NULL ? "" : n->config.http_address;
    }
    return n->http[id];
}

const char *disk_health_name(enum disk_health health)
{
    static const char *const names[] = {[DISK_WELL] = "well", [DISK_FULL] = "full", [DISK_SLOW] = "slow"};
    return names[health];
}

bool disk_health_named(struct slice name, enum disk_health *out)
{
    for (enum disk_health health = DISK_WELL; health <= DISK_SLOW; health++) {
        if (slice_eq(name, slice_str(disk_health_name(health)))) {
            *out = health;
            return true;
        }
    }
    return false;
}

bool node_is_voting(const struct node *n)
{
    return n->state == NODE_VOTING;
}

enum node_lag node_lag(const struct node *n, uint32_t *shard)
{
    uint64_t unapplied = 0;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        const struct seat *seat = &n->seats[i];
        *shard = seat->shard;
        if (seat->moves_in && n->join.life > 1) {
            return LAG_FILLING;
        }
        if (seat->replica == NULL) {
            continue;
        }
        uint64_t applied = replica_status(seat->replica)->applied;
        if (applied < seat->offered) {
            return LAG_SNAPSHOT;
        }
        unapplied += applied < seat->owed ? seat->owed - applied : 0;
        if (unapplied > APPLY_BEHIND_ENTRIES) {
            return LAG_APPLYING;
        }
    }
    return LAG_NONE;
}

struct replica *node_replica(struct node *n, uint32_t shard)
{
    const struct seat *seat = node_seat(n, shard);
    return seat == NULL ? NULL : seat->replica;
}

struct peers *node_peers(struct node *n)
{
    return n->peers;
}

uint64_t node_memory(const struct node *n)
{
    return n->memory + snapshots_memory(n->snapshots);
}

void node_limit_memory(struct node *n, uint64_t bytes)
{
    n->memory_max = bytes;
}

void node_drift(const struct node *n, uint32_t shard, struct drift_status *out)
{
    drift_status(n->drifts, shard, out);
}

bool node_is_in_doubt(struct node *n, uint32_t shard)
{
    const struct replica *r = node_replica(n, shard);
    return r != NULL && replica_in_doubt(r);
}

struct replica *node_reader(struct node *n, uint32_t shard)
{
    struct replica *r = node_replica(n, shard);
    return r == NULL || node_seat(n, shard)->moves_in || replica_in_doubt(r) ? NULL : r;
}

bool node_is_left_behind(const struct node *n, uint32_t shard)
{
    const struct seat *seat = node_seat(n, shard);
    if (seat == NULL || seat->replica == NULL) {
        return false;
    }
    const struct group_status *s = replica_status(seat->replica);
    return s->leader == 0 ||
           (s->applied < seat->awaited && node_now(n) >= seat->awaited_ms + n->config.election_ms);
}

uint32_t node_leader(const struct node *n, uint32_t shard)
{
    const struct seat *seat = node_seat(n, shard);
    if (seat == NULL || seat->replica == NULL) {
        return shard < node_map(n)->shard_count ? n->hints[shard] : 0;
    }
    const struct map_replica *leader =
        map_replica(map_shard(node_map(n), shard), replica_status(seat->replica)->leader);
    return leader == NULL ? 0 : leader->node;
}

void node_hint(struct node *n, uint32_t shard, uint32_t leader)
{
    if (shard < node_map(n)->shard_count) {
        n->hints[shard] = leader;
    }
}
