/* node_map.c - how a node lives with its cluster map.
 *
 * Happy path of a change, in steps:
 *   1. node_replace_member, node_raise   group 0's leader proposes the next map
 *   2. node_map_turn              what group 0's log holds is offered to maps.c, which writes it down
 *   3. node_on_adopted            the node acts upon it, and tells all others
 *   4. node_on_map                another node hears of it by a frame, and does 2 and 3 likewise; or it asks,
 *                                 because a request told it of an epoch it does not know (node_refresh_map)
 *
 * What can go wrong: (1) something stands against it: refused with the reason; another change came first:
 * DKV_CONDITION; (2, 4) the log or a frame has a map that asks for more than this program knows: the process
 * ends; it does not follow: ignored; (3) this node itself was given up: the process ends; a node that was not
 * told (its link was down) is told when the link comes up, by the epoch its greeting names.
 *
 * Invariant: a frame MAP holds a map of group 0's log, never the first one as a node has guessed it. */
#include "shard/node_internal.h"

#include "base/log.h"
#include "base/mem.h"

/* ---- the current map ---------------------------------------------------------------------------------- */

const struct map *node_map(const struct node *n)
{
    return n->maps == NULL ? n->config.map : maps_current(n->maps);
}

bool node_is_up(const struct node *n, uint32_t node)
{
    return node == n->config.self ||
           (peers_up(n->peers, node) && join_hears(&n->join, peers_identity(n->peers, node)));
}

bool node_is_reachable(const struct node *n, uint32_t node)
{
    return node == n->config.self || (peers_up(n->peers, node) && !peers_is_silent(n->peers, node));
}

uint64_t node_reachable(const struct node *n)
{
    uint64_t reached = 0;
    for (uint32_t id = 1; id <= node_map(n)->node_count; id++) {
        reached |= node_is_reachable(n, id) ? nodeset_of(id) : 0;
    }
    return reached;
}

uint32_t node_count_reachable(const struct node *n)
{
    return nodeset_count(node_reachable(n));
}

/* Does this node act upon the very map that its replica of group 0 holds? */
static bool node_map_is_decided(struct node *n)
{
    struct replica *r = node_replica(n, META_GROUP);
    const struct meta *meta = r == NULL ? NULL : replica_meta(r);
    return meta != NULL && meta_is_written(meta) && slice_eq(meta_map(meta), maps_bytes(n->maps));
}

/* The level of the first map is each node's guess, which for one without group 0 no log puts right. */
static bool node_may_guess(const struct node *n, uint32_t node)
{
    return node_map(n)->epoch == 1 && map_replica_on(&node_map(n)->shards[META_GROUP], node) == NULL;
}

/* If it is lost with the link, the next one begins with it. */
static void node_send_map(struct node *n, uint32_t node)
{
    struct frame f = {.kind = FRAME_MAP, .body = maps_bytes(n->maps)};
    peers_send(n->peers, node, &f, false);
}

void node_tell_map(struct node *n, uint32_t node)
{
    const struct peer_identity *who = peers_identity(n->peers, node);
    if (who != NULL &&
        (who->epoch < node_map(n)->epoch || (node_may_guess(n, node) && node_map_is_decided(n)))) {
        node_send_map(n, node);
    }
}

/* That feature level, or the lowest that a peer greeted with. */
static uint32_t node_lowest_level(const struct node *n, uint32_t level)
{
    for (uint32_t id = 1; id <= node_map(n)->node_count; id++) {
        const struct peer_identity *who = peers_identity(n->peers, id);
        level = who != NULL && who->feature_level < level ? who->feature_level : level;
    }
    return level;
}

uint32_t node_level(const struct node *n)
{
    const struct map *map = node_map(n);
    bool is_guess = map->epoch == 1 && !n->knows_level && n->peers != NULL;
    return is_guess ? node_lowest_level(n, map->feature_level) : map->feature_level;
}

void node_tell_level(struct node *n)
{
    uint32_t level = node_level(n);
    for (uint32_t i = 0; i < n->seat_count; i++) {
        if (n->seats[i].replica != NULL) {
            replica_set_level(n->seats[i].replica, level);
        }
    }
}

static void node_on_adopted(void *ctx, const struct map *was)
{
    struct node *n = ctx;
    const struct map *map = node_map(n);
    log_info("event=map epoch=%llu feature_level=%u", (unsigned long long)map->epoch, map->feature_level);
    n->join.map = map;
    node_renew_identity(n);
    n->knows_level = true;
    node_tell_level(n);
    if (n->state == NODE_CLOSING || node_end_if_replaced(n)) {
        return;
    }
    for (uint32_t id = 1; id <= map->node_count; id++) {
        if (map_node(map, id)->life != map_node(was, id)->life) {
            log_warn("event=member_replaced node=%s life=%u", map_node(map, id)->name,
                     map_node(map, id)->life);
            node_ask_again(n, id);
        }
        if (id != n->config.self) {
            node_send_map(n, id);
        }
    }
    node_maybe_vote(n);
    n->config.on_change(n->config.ctx);
}

static void node_on_map_failure(void *ctx, dkv_err err)
{
    struct node *n = ctx;
    struct buf why = {0};
    buf_printf(&why, "the cluster map could not be written (%s); nothing was acknowledged that depends on it",
               err_text(err));
    node_fatal(n, FATAL_STORAGE, &why);
}

static dkv_err node_keep_founding(struct node *n)
{
    const struct map *map = node_map(n);
    n->founding = map_copy(map->epoch == 1 ? map : n->config.map);
    return n->founding == NULL ? DKV_NO_MEMORY : DKV_OK;
}

dkv_err node_open_map(struct node *n, struct buf *why)
{
    const char *name = map_node(n->config.map, n->config.self)->name;
    struct maps_config config = {
        .files = n->config.files,
        .jobs = n->config.jobs,
        .first = n->config.map,
        .name = name,
        .former = !journal_is_new(n->journal),
        .voted = n->join.voting,
        .replacement = n->join.voting && n->join.life > 1,
        .level = n->config.feature_level,
        .ctx = n,
        .on_adopted = node_on_adopted,
        .on_failure = node_on_map_failure,
    };
    dkv_err err = maps_open(&config, &n->maps, why);
    if (err == DKV_OK) {
        err = node_keep_founding(n);
    }
    if (err != DKV_OK) {
        return err;
    }
    n->join.map = node_map(n);
    if (join_is_replaced(&n->join)) {
        node_explain_replaced(name, why);
        return DKV_LOCKED;
    }
    if (n->join.voting && n->join.life > map_node(node_map(n), n->config.self)->life) {
        buf_printf(why,
                   "the cluster map on the disk is missing, or older than the journal; bring the node back "
                   "with: dkvctl member replace %s" NODE_OR_RECOVER,
                   name);
        return DKV_CORRUPT;
    }
    return DKV_OK;
}

bool node_keep_first_map(struct node *n)
{
    dkv_err err = maps_keep_first(n->maps);
    if (err != DKV_OK) {
        node_on_map_failure(n, err);
    }
    return err == DKV_OK;
}

/* ---- maps from elsewhere ------------------------------------------------------------------------------ */

static void node_too_old(struct node *n)
{
    struct buf why = {0};
    buf_printf(&why,
               "the cluster makes use of more than this program knows (its feature level is %u): start this "
               "node with a newer one",
               n->config.feature_level);
    node_fatal(n, FATAL_VERSION, &why);
}

/* As maps_offer(). A guess that was right is one no more. */
static dkv_err node_offer_map(struct node *n, struct slice encoded, bool decided)
{
    if (decided && !n->knows_level && slice_eq(encoded, maps_bytes(n->maps))) {
        n->knows_level = true;
        node_tell_level(n);
    }
    return maps_offer(n->maps, encoded, decided);
}

/* What cannot be read is believed to be of a newer program only if the sender greeted as one, and its
 * incarnation is recorded. */
void node_on_map(struct node *n, uint32_t from, struct slice body)
{
    const struct peer_identity *who = peers_identity(n->peers, from);
    dkv_err err = node_offer_map(n, body, !n->knows_level && node_may_guess(n, n->config.self));
    if (err == DKV_UNSUPPORTED && join_hears(&n->join, who) && who->feature_level > n->config.feature_level) {
        node_too_old(n);
    } else if (err != DKV_OK && err != DKV_CONDITION) {
        peers_note_bad_frame(n->peers, from, "map");
    }
}

static void node_read_map(struct node *n, const struct meta *meta)
{
    if (meta_is_beyond(meta)) {
        node_too_old(n);
        return;
    }
    dkv_err err = meta_is_written(meta) ? node_offer_map(n, meta_map(meta), true) : DKV_OK;
    if (err == DKV_UNSUPPORTED) {
        node_too_old(n);
    } else if (err != DKV_OK && err != DKV_CONDITION) {
        log_warn("event=map_ignored err=\"%s\"", err_text(err));
    }
}

/* The answer may be a newer program's guess: that this one is too old only a frame or the log can tell. */
static void node_on_refreshed(struct forward *f, const struct reply *reply)
{
    struct node *n = CONTAINER(f, struct node, refresh.ask);
    n->refresh.busy = false;
    if (reply->err == DKV_OK && n->state != NODE_CLOSING) {
        (void)node_offer_map(n, reply->value, false);
    }
}

void node_refresh_map(struct node *n)
{
    uint64_t now_ms = node_now(n);
    if (n->refresh.busy || now_ms < n->refresh.not_before_ms) {
        return;
    }
    n->refresh.not_before_ms = now_ms + n->config.heartbeat_ms;
    for (uint32_t i = 0; i < node_map(n)->node_count && !n->refresh.busy; i++) {
        n->refresh.node = 1 + n->refresh.node % node_map(n)->node_count; /* another one than last time */
        n->refresh.ask = (struct forward){
            .node = n->refresh.node,
            .request = {.op = OP_RING},
            .deadline_ms = now_ms + n->config.election_ms,
            .cb = node_on_refreshed,
        };
        n->refresh.busy = node_forward(n, &n->refresh.ask) == DKV_OK;
    }
}

/* ---- changes ------------------------------------------------------------------------------------------ */

/* Does this node lead group 0, and is not handing it over? */
static bool node_leads_map(struct node *n)
{
    const struct replica *r = node_replica(n, META_GROUP);
    return r != NULL && replica_status(r)->ready && !replica_status(r)->transferring;
}

/* The lowest level of all nodes of the map as they said it themselves; 0: one is down, and may come back with
 * an older program. */
static uint32_t node_common_level(const struct node *n)
{
    for (uint32_t id = 1; id <= node_map(n)->node_count; id++) {
        if (!node_is_up(n, id)) {
            return 0;
        }
    }
    return node_lowest_level(n, n->config.feature_level);
}

static dkv_err node_propose_map(struct node *n, const struct map *map, struct replica_write *write,
                                struct buf *bytes)
{
    if (map == NULL) {
        return DKV_NO_MEMORY;
    }
    buf_reset(bytes);
    map_encode(map, bytes);
    if (!buf_ok(bytes)) {
        return DKV_NO_MEMORY;
    }
    write->command = (struct command){.op = COMMAND_MAP, .value = buf_slice(bytes)};
    replica_write(node_replica(n, META_GROUP), write);
    n->deadline_ms = 0;
    return DKV_OK;
}

static void node_on_raised(struct replica_write *op, dkv_err err)
{
    struct node *n = CONTAINER(op, struct node, raising.write);
    n->raising.busy = false;
    log_info("event=feature_level err=\"%s\"", err_text(err == DKV_OK ? op->result.err : err));
}

/* All nodes run a program that knows more than the map makes use of: from now on it does. */
static void node_raise(struct node *n, uint64_t now_ms)
{
    uint32_t level = node_common_level(n);
    if (level <= node_map(n)->feature_level || n->raising.busy || !node_leads_map(n) ||
        !node_map_is_decided(n)) {
        return;
    }
    struct map *map = map_raise_level(node_map(n), level);
    n->raising.write = (struct replica_write){
        .queue_deadline_ms = now_ms + n->config.election_ms,
        .deadline_ms = now_ms + 2 * n->config.election_ms,
        .cb = node_on_raised,
    };
    n->raising.busy = node_propose_map(n, map, &n->raising.write, &n->raising.map) == DKV_OK;
    map_free(map);
}

static void node_tell_guessers(struct node *n)
{
    for (uint32_t id = 1; id <= node_map(n)->node_count; id++) {
        if (node_may_guess(n, id)) {
            node_tell_map(n, id);
        }
    }
}

void node_map_turn(struct node *n, uint64_t now_ms)
{
    struct replica *r = node_replica(n, META_GROUP);
    struct meta *meta = r == NULL ? NULL : replica_meta(r);
    if (meta != NULL && meta_index(meta) != n->meta_seen) {
        n->meta_seen = meta_index(meta);
        node_read_map(n, meta);
        node_tell_guessers(n);
    }
    if (node_map(n)->feature_level < n->config.feature_level) {
        node_raise(n, now_ms);
    }
}

/* ---- replace ------------------------------------------------------------------------------------------ */

/* Of the voters that the shard's log names, is a majority up without that node? A replica that is still being
 * filled does not count yet, though its node is up. Of other shards than those that vote here the caller has
 * asked their leaders. */
static bool replace_leaves_quorum(struct node *n, const struct map_shard *shard, uint32_t node)
{
    uint64_t ids[REPLICAS_MAX];
    struct replica *r = node_replica(n, shard->id);
    size_t voters = r == NULL ? 0 : group_voters(replica_group(r), ids);
    size_t up = 0;
    for (size_t i = 0; i < voters; i++) {
        const struct map_replica *m = map_replica(shard, ids[i]);
        up += m != NULL && m->node != node && node_is_up(n, m->node);
    }
    return voters == 0 || up > voters / 2;
}

/* May that node's replica of the shard be given up? */
static dkv_err replace_check_shard(struct node *n, const struct map_shard *shard, uint32_t node,
                                   struct buf *why)
{
    const char *name = map_node(node_map(n), node)->name;
    uint32_t up = 0;
    if (map_replica_on(shard, node) == NULL) {
        return DKV_OK;
    }
    for (uint32_t k = 0; k < shard->replica_count; k++) {
        up += shard->replicas[k].node != node && node_is_up(n, shard->replicas[k].node);
    }
    if (shard->replica_count == 1) {
        buf_printf(
            why,
            "node %s has the only replica of shard %u: nobody could give the data back; see dkvctl recover",
            name, shard->id);
        return DKV_BAD_REQUEST;
    }
    if (up <= shard->replica_count / 2) {
        buf_printf(why,
                   "only %u of %u replicas of shard %u are up without node %s: start the other nodes first; "
                   "if their data is lost, too, see dkvctl recover",
                   up, shard->replica_count, shard->id, name);
        return DKV_BAD_REQUEST;
    }
    if (!replace_leaves_quorum(n, shard, node)) {
        buf_printf(why,
                   "shard %u has no majority of voters without node %s: another node's replica is still "
                   "being filled",
                   shard->id, name);
        return DKV_BAD_REQUEST;
    }
    return DKV_OK;
}

static dkv_err replace_check(struct node *n, uint32_t node, struct buf *why)
{
    const struct map *map = node_map(n);
    if (!node_leads_map(n)) {
        return DKV_NOT_LEADER;
    }
    if (map_node(map, node) == NULL) {
        buf_put_text(why, "there is no such node");
        return DKV_BAD_REQUEST;
    }
    if (node_is_up(n, node)) {
        buf_printf(why, "node %s is %s: only a node that is down can be given up", map_node(map, node)->name,
                   peers_is_silent(n->peers, node) ? "silent, but its link still stands" : "up");
        return DKV_BAD_REQUEST;
    }
    dkv_err err = DKV_OK;
    for (uint32_t i = 0; err == DKV_OK && i < map->shard_count; i++) {
        err = replace_check_shard(n, &map->shards[i], node, why);
    }
    if (err == DKV_OK && !node_map_is_decided(n)) {
        buf_put_text(why, "another change of the map is under way");
        err = DKV_CONDITION;
    }
    return err;
}

bool node_may_replace(struct node *n, uint32_t node)
{
    struct buf why = {0};
    dkv_err err = replace_check(n, node, &why);
    buf_fini(&why);
    return err == DKV_OK;
}

static void replace_on_written(struct replica_write *op, dkv_err err)
{
    struct node_replacing *r = CONTAINER(op, struct node_replacing, write);
    dkv_err outcome = err == DKV_OK ? op->result.err : err;
    struct buf why = {0};
    buf_fini(&r->map);
    if (outcome == DKV_CONDITION) {
        buf_put_text(&why, "another change of the map came first");
    }
    r->cb(r, outcome, buf_text(&why));
    buf_fini(&why);
}

void node_replace_member(struct node *n, struct node_replacing *r, uint64_t deadline_ms)
{
    struct buf why = {0};
    dkv_err err = replace_check(n, r->node, &why);
    r->map = (struct buf){0};
    if (err == DKV_OK) {
        struct map *map = map_replace_node(node_map(n), r->node);
        r->write = (struct replica_write){
            .queue_deadline_ms = deadline_ms,
            .deadline_ms = deadline_ms,
            .cb = replace_on_written,
        };
        r->epoch = map == NULL ? 0 : map->epoch;
        err = node_propose_map(n, map, &r->write, &r->map);
        map_free(map);
    }
    if (err != DKV_OK) {
        buf_fini(&r->map);
        r->cb(r, err, buf_text(&why));
    }
    buf_fini(&why);
}
