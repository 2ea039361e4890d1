/* node_start.c - how a node comes to life and ends.
 *
 * Happy path, in steps:
 *   1. node_open            the journal is replayed into saved groups, known incarnations and the voting
 *                           note; then the current map and the snapshots that its marks name are loaded
 *   2. node_start           the journal gets its segment, a new directory its map; then links are dialed
 *   3. handshakes           in node_join.c
 *   4. node_start_replicas  once it is safe to vote: each as the current map says
 *   5. node_close           waiting requests are answered, the journal closes, the links close, the memory
 *                           goes
 *
 * What can go wrong: (1) corrupt or foreign data: refused with a reason; (2) the disk fails: fatal. */
#include "shard/node_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "shard/drift.h"
#include "shard/snapshots.h"

_Static_assert(FRAME_ALIVE_LEVEL == MAP_LEVEL_COMMANDS_2, "peer, which knows no map, has another level");

/* ---- replay ------------------------------------------------------------------------------------------- */

/* NULL: no map of this cluster has such a group. */
static struct saved *replay_group(void *ctx, uint32_t group)
{
    struct node *n = ctx;
    return group < n->config.map->shard_count ? &n->saved[group] : NULL;
}

static void node_free_saved(struct node *n)
{
    for (uint32_t i = 0; n->saved != NULL && i < n->config.map->shard_count; i++) {
        saved_fini(&n->saved[i]);
    }
    mem_free(n->saved);
    n->saved = NULL;
}

/* What is to be done about a journal that is damaged. */
static dkv_err node_refuse_journal(const struct node *n, struct buf *why)
{
    buf_printf(why, "; bring the node back with: dkvctl member replace %s" NODE_OR_RECOVER,
               map_node(n->config.map, n->config.self)->name);
    return DKV_CORRUPT;
}

/* What was replayed hangs together, and the files that its marks name are there. */
static dkv_err node_check_saved(struct node *n, struct buf *why)
{
    for (uint32_t i = 0; i < n->config.map->shard_count; i++) {
        if (saved_check(&n->saved[i]) != DKV_OK) {
            buf_printf(why, "the journal's log of shard %u does not follow its snapshot", i);
            return node_refuse_journal(n, why);
        }
    }
    return snapshots_load(n->snapshots, why);
}

/* ---- clocks and failure ------------------------------------------------------------------------------- */

uint64_t node_now(const struct node *n)
{
    return n->config.now_ms(n->config.ctx);
}

uint64_t node_clock_us(const struct node *n)
{
    return n->config.clock_us == NULL ? node_now(n) * 1000 : n->config.clock_us(n->config.ctx);
}

uint64_t node_clock(const struct node *n)
{
    return node_clock_us(n) / 1000;
}

static uint64_t node_on_clock_us(void *ctx)
{
    return node_clock_us(ctx);
}

static uint64_t node_on_clock(void *ctx)
{
    return node_clock(ctx);
}

static void node_on_disk_failure(void *ctx, dkv_err err)
{
    struct node *n = ctx;
    struct buf why = {0};
    buf_printf(&why, "a write to the journal failed (%s); nothing was acknowledged that depends on it",
               err_text(err));
    node_fatal(n, FATAL_STORAGE, &why);
}

static void node_on_unreadable(void *ctx, struct replica *r, uint64_t index, dkv_err err)
{
    struct node *n = ctx;
    struct buf why = {0};
    buf_printf(&why, "entry %llu of shard %u ", (unsigned long long)index, replica_shard(r));
    if (err == DKV_UNSUPPORTED) {
        buf_put_text(&why, "is a command that this program does not know: start this node with a newer one");
        node_fatal(n, FATAL_VERSION, &why);
        return;
    }
    buf_printf(&why,
               "is no command; if other replicas have got past it, bring the node back with: dkvctl member "
               "replace %s; else restore a backup",
               map_node(n->config.map, n->config.self)->name);
    node_fatal(n, FATAL_STORAGE, &why);
}

/* ---- voting ------------------------------------------------------------------------------------------- */

/* Is the log that was found that of the replica this node is to have now? A first replica is founded with the
 * others of the first map; one that came later begins empty, and learns everything from its leader. False:
 * the log is another replica's, though this directory never had another life. */
static bool node_claim(struct node *n, uint32_t shard, uint64_t id)
{
    const struct saved *s = &n->saved[shard];
    uint64_t first = map_replica_on(map_shard(n->founding, shard), n->config.self)->id;
    uint64_t was = s->replica == 0 ? first : s->replica;
    if (was == id) {
        return true;
    }
    if (s->replica != 0 || s->term != 0 || s->n != 0 || s->mark.index != 0) {
        return false;
    }
    journal_put_replica(n->journal, shard, id);
    return true;
}

static struct replica *node_make_replica(struct node *n, struct seat *seat)
{
    const struct map_shard *first = map_shard(n->founding, seat->shard);
    uint64_t id = map_replica_on(map_shard(node_map(n), seat->shard), n->config.self)->id;
    bool founds = map_replica(first, id) != NULL;
    struct saved *s = &n->saved[seat->shard];
    uint64_t voters[REPLICAS_MAX];
    if (!node_claim(n, seat->shard, id)) {
        return NULL;
    }
    seat->moves_in = !founds;
    for (uint32_t i = 0; i < first->replica_count; i++) {
        voters[i] = first->replicas[i].id;
    }
    struct replica_config config = {
        .group =
            {
                .id = seat->shard,
                .self = id,
                .voters = voters,
                .voter_count = founds ? first->replica_count : 0,
                .election_ms = n->config.election_ms,
                .heartbeat_ms = n->config.heartbeat_ms,
                .shards = n->config.rest_shards != 0 ? n->config.rest_shards : n->config.map->shard_count - 1,
                .seed = n->config.seed + seat->shard,
                .guards_off = n->config.guards_off,
            },
        .ring = n->ring,
        .map = n->founding,
        .journal = n->journal,
        .applying = &n->applying,
        .backlog_bytes = n->config.backlog_bytes,
        .image = s->image,
        .tap = n->config.tap,
        .ctx = n,
        .send = node_on_send,
        .on_check = node_on_check,
        .on_unreadable = node_on_unreadable,
        .on_event = node_on_event,
        .on_role = node_on_role,
        .clock_ms = node_on_clock,
    };
    struct group_saved saved;
    saved_as_group(s, &saved);
    struct replica *r = replica_new(&config, &saved, node_now(n));
    if (r != NULL) {
        s->image = (struct image){0};
    }
    return r;
}

void node_start_replicas(struct node *n)
{
    n->state = NODE_VOTING;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        n->seats[i].replica = node_make_replica(n, &n->seats[i]);
        if (n->seats[i].replica == NULL) {
            n->config.on_fatal(n->config.ctx, FATAL_STORAGE, "a shard's log contradicts itself");
            return;
        }
        saved_fini(&n->saved[n->seats[i].shard]); /* so that one log at a time is in memory twice */
        drift_started(n->drifts, n->seats[i].replica);
    }
    node_free_saved(n);
    node_tell_level(n);
    n->deadline_ms = 0; /* all are due */
    log_info("event=voting node=%s replicas=%u", n->identity.name, n->seat_count);
    n->config.on_change(n->config.ctx);
}

static void node_on_durable(void *ctx, uint64_t batch)
{
    struct node *n = ctx;
    node_join_durable(n, batch);
    if (n->config.tap != NULL) {
        n->config.tap->durable(n->config.tap->ctx, batch);
    }
    for (struct link *item = n->awake.next; item != &n->awake; item = item->next) {
        replica_durable(CONTAINER(item, struct seat, awake)->replica, node_now(n), batch);
    }
    snapshots_durable(n->snapshots, batch, node_now(n));
}

/* ---- open and start ----------------------------------------------------------------------------------- */

static void node_free(struct node *n)
{
    for (uint32_t i = 0; n->seats != NULL && i < n->seat_count; i++) {
        replica_free(n->seats[i].replica);
    }
    snapshots_free(n->snapshots);
    drifts_free(n->drifts);
    maps_free(n->maps);
    map_free(n->founding);
    buf_fini(&n->raising.map);
    forwards_free(n->forwards);
    peers_free(n->peers);
    ring_free(n->ring);
    node_free_saved(n);
    mem_free(n->seats);
    mem_free(n->by_shard);
    mem_free(n->due_ms);
    mem_free(n->hints);
    mem_free(n->entries);
    buf_fini(&n->body);
    mem_free(n);
}

static void node_fill_identity(struct node *n)
{
    struct peer_identity *me = &n->identity;
    *me = (struct peer_identity){
        .cluster = n->config.map->cluster,
        .node = n->config.self,
        .boot = n->config.boot,
        .feature_level = n->config.feature_level,
    };
    join_describe(&n->join, me);
    memcpy(me->name, map_node(n->config.map, n->config.self)->name, sizeof me->name);
    memcpy(me->incarnation, journal_incarnation(n->journal), sizeof me->incarnation);
    size_t len = strlen(n->config.client_address);
    ensure(len < sizeof me->client);
    memcpy(me->client, n->config.client_address, len + 1);
}

static void node_on_dial(void *ctx, uint32_t node, const struct address *to)
{
    struct node *n = ctx;
    n->config.dial(n->config.ctx, node, to);
}

static dkv_err node_make_links(struct node *n)
{
    struct peers_config config = {
        .ctx = n,
        .dial = node_on_dial,
        .on_hello = node_on_hello,
        .on_answer = node_on_answer,
        .on_link = node_on_link,
        .on_unheard = node_on_unheard,
        .on_died = node_on_died,
        .on_frame = node_on_frame,
    };
    n->peers = peers_new(&config, &n->identity);
    if (n->peers == NULL) {
        return DKV_NO_MEMORY;
    }
    n->forwards = forwards_new(n->peers, n->config.boot);
    return n->forwards == NULL ? DKV_NO_MEMORY : DKV_OK;
}

static dkv_err node_make_seats(struct node *n)
{
    const struct map *map = n->config.map;
    n->ring = ring_new(map);
    n->saved = mem_zalloc(map->shard_count, sizeof *n->saved);
    n->seats = mem_zalloc(map->shard_count, sizeof *n->seats);
    n->by_shard = mem_zalloc(map->shard_count, sizeof(struct seat *));
    n->due_ms = mem_zalloc(map->shard_count, sizeof *n->due_ms);
    n->hints = mem_zalloc(map->shard_count, sizeof *n->hints);
    n->entries = mem_zalloc(APPEND_ENTRIES_MAX, sizeof *n->entries);
    if (n->ring == NULL || n->saved == NULL || n->seats == NULL || n->by_shard == NULL || n->due_ms == NULL ||
        n->hints == NULL || n->entries == NULL) {
        return DKV_NO_MEMORY;
    }
    for (uint32_t i = 0; i < map->shard_count; i++) {
        if (map_replica_on(&map->shards[i], n->config.self) != NULL) {
            struct seat *seat = &n->seats[n->seat_count++];
            *seat = (struct seat){.shard = map->shards[i].id};
            n->by_shard[seat->shard] = seat;
        }
    }
    return DKV_OK;
}

static dkv_err node_open_journal(struct node *n, struct buf *why)
{
    struct journal_config config = {
        .disk = n->config.disk,
        .jobs = n->config.jobs,
        .cluster = n->config.map->cluster,
        .node = n->config.self,
        .segment_bytes = n->config.segment_bytes,
        .ctx = n,
        .clock_us = node_on_clock_us,
        .on_durable = node_on_durable,
        .on_failure = node_on_disk_failure,
    };
    struct saved_groups groups = {.ctx = n,
                                  .find = replay_group,
                                  .other = DKV_CORRUPT,
                                  .trailing_bytes = START_TRAILING_BYTES / (n->seat_count + 1),
                                  .note = node_replay_note};
    struct journal_replay replay = saved_replay(&groups);
    memcpy(config.incarnation, n->config.incarnation, sizeof config.incarnation);
    dkv_err err = journal_open(&config, &replay, &n->journal, why);
    return err == DKV_CORRUPT ? node_refuse_journal(n, why) : err;
}

/* What only tests say. */
static void node_fill_config(struct node_config *c)
{
    c->segment_bytes = c->segment_bytes == 0 ? SEGMENT_BYTES : c->segment_bytes;
    c->piece_bytes = c->piece_bytes == 0 ? SNAPSHOT_PIECE_BYTES : c->piece_bytes;
    c->appends_bytes = c->appends_bytes == 0 ? LINK_APPENDS_BYTES : c->appends_bytes;
    c->backlog_bytes = c->backlog_bytes == 0 ? JOURNAL_BACKLOG_BYTES : c->backlog_bytes;
    c->feature_level = c->feature_level == 0 ? MAP_FEATURE_LEVEL : c->feature_level;
}

dkv_err node_open(const struct node_config *config, struct node **out, struct buf *why)
{
    struct node *n = mem_zalloc(1, sizeof *n);
    if (n == NULL) {
        return DKV_NO_MEMORY;
    }
    n->config = *config;
    node_fill_config(&n->config);
    n->sweep_ms = UINT64_MAX;
    n->memory_max = UINT64_MAX;
    n->deadline_ms = UINT64_MAX;
    list_init(&n->awake);
    n->round = config->boot >> 1; /* an answer to a former life is not one to this one */
    join_init(&n->join, config->map, config->self);
    dkv_err err = node_make_seats(n);
    if (err == DKV_OK) {
        n->snapshots = snapshots_new(n);
        n->drifts = drifts_new(n);
        err = n->snapshots == NULL || n->drifts == NULL ? DKV_NO_MEMORY : node_open_journal(n, why);
    }
    if (err == DKV_OK) {
        err = node_open_map(n, why);
        if (err == DKV_OK) {
            err = node_check_saved(n, why);
        }
        if (err == DKV_OK) {
            node_fill_identity(n);
            err = node_make_links(n);
        }
        if (err != DKV_OK) {
            journal_abandon(n->journal);
        }
    }
    if (err != DKV_OK) {
        node_free(n);
        return err;
    }
    *out = n;
    return DKV_OK;
}

static void node_on_journal_ready(void *ctx, dkv_err err)
{
    struct node *n = ctx;
    if (err != DKV_OK) {
        node_on_disk_failure(n, err);
        return;
    }
    if (n->state != NODE_OPEN) {
        return; /* closed meanwhile */
    }
    if (!node_keep_first_map(n)) {
        return;
    }
    n->state = NODE_JOINING;
    snapshots_tidy(n->snapshots); /* not sooner: what was replayed is durable only now */
    for (uint32_t i = 1; i <= n->config.map->node_count; i++) {
        const struct map_node *peer = map_node(n->config.map, i);
        dkv_err added = i == n->config.self ? DKV_OK : peers_add(n->peers, i, peer->name, &peer->peer);
        ensure(added == DKV_OK); /* fails for want of memory only, and then the process has ended already */
    }
    if (n->join.voting) {
        node_start_replicas(n);
    } else {
        node_maybe_vote(n);
    }
}

void node_start(struct node *n)
{
    journal_start(n->journal, node_on_journal_ready);
}

void node_dialed(struct node *n, uint32_t node, struct dial_result result)
{
    peers_dialed(n->peers, node, result, node_now(n));
}

void node_accepted(struct node *n, struct stream *s)
{
    peers_accepted(n->peers, s, node_now(n));
}

/* ---- close -------------------------------------------------------------------------------------------- */

/* node: a struct node. */
static void node_closed_part(void *node)
{
    struct node *n = node;
    if (--n->closing == 0) {
        void (*cb)(void *ctx) = n->close_cb;
        void *ctx = n->close_ctx;
        node_free(n);
        if (cb != NULL) {
            cb(ctx);
        }
    }
}

static void node_on_journal_closed(void *ctx, dkv_err err)
{
    if (err != DKV_OK) {
        log_error("event=journal_close err=\"%s\"", err_text(err));
    }
    if (err != DKV_OK && err != DKV_NO_SPACE) { /* a full disk was told long ago, and has lost nothing */
        node_on_disk_failure(ctx, err);
    }
    node_closed_part(ctx);
}

void node_cancel(struct node *n)
{
    if (n->state == NODE_CLOSING) {
        return;
    }
    n->state = NODE_CLOSING;
    forwards_free(n->forwards); /* first: its answers reach replicas */
    n->forwards = NULL;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        if (n->seats[i].replica != NULL) {
            snapshots_forget(n->snapshots, n->seats[i].replica);
        }
        replica_free(n->seats[i].replica);
        n->seats[i].replica = NULL;
        list_remove(&n->seats[i].awake);
    }
}

/* Close everything; the journal is the caller's. */
static void node_close_all_but_journal(struct node *n, void (*cb)(void *ctx), void *ctx)
{
    node_cancel(n);
    n->close_cb = cb;
    n->close_ctx = ctx;
    n->closing = 5;
    for (size_t i = 0; i < RECORDINGS_MAX; i++) {
        n->recordings[i] = (struct recording){0}; /* their streams go with the links */
    }
    n->voting_batch = 0;
    maps_close(n->maps, node_closed_part, n);
    node_disk_close(n, node_closed_part, n);
    snapshots_close(n->snapshots, node_closed_part, n);
    peers_close(n->peers, node_closed_part, n);
}

void node_close(struct node *n, void (*cb)(void *ctx), void *ctx)
{
    node_close_all_but_journal(n, cb, ctx);
    journal_close(n->journal, node_on_journal_closed, n);
}

void node_abandon(struct node *n, void (*cb)(void *ctx), void *ctx)
{
    node_close_all_but_journal(n, cb, ctx);
    journal_abandon(n->journal);
    node_closed_part(n);
}
