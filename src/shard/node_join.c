/* node_join.c - how a node gets to know the others, and when it begins to vote; join.h has the rules.
 *
 * Happy path, in steps:
 *   1. node_on_hello     a caller is judged; an unknown one that votes is recorded before it is welcomed
 *   2. node_on_answer    the same for a node that answers our own hello
 *   3. node_maybe_vote   once that is safe, it has a majority record it; then "voting" is noted durably
 *   4. node_join_durable what is recorded counts; the replicas start
 *
 * What can go wrong: (1) another cluster or name: refused; a name known with another incarnation, or one of a
 * life that is over, or a directory that lost some of what it had: refused, and that process ends; (2) we are
 * refused so: fatal, this disk is not the one that voted, or was given up; unless the node that says so is
 * behind in its map and cannot know; (3) too few answers: it waits, as it must. */
#include "shard/node_internal.h"

#include "base/le.h"
#include "base/log.h"
#include "base/reader.h"
#include "shard/drift.h"
#include "shard/drift_wire.h"

/* A new directory may be quicker than the news that its node may begin anew: it asks once more, a second
 * later. */
#define LOCKED_TRIES 2u

#define NOTE_VOTING 0u /* keys of the journal's notes: 0, and node ids for incarnations */

/* ---- notes -------------------------------------------------------------------------------------------- */

/* head, and the life if it is not the first: so an older program reads what concerns it. */
static uint64_t node_note(struct node *n, uint32_t key, struct slice head, uint32_t life)
{
    uint8_t value[PEER_INCARNATION_BYTES + 4];
    struct slice note = head;
    if (life != 1) {
        ensure(head.len <= PEER_INCARNATION_BYTES);
        memcpy(value, head.data, head.len);
        le_put(value + head.len, life, 4);
        note = slice_of(value, head.len + 4);
    }
    return journal_put_note(n->journal, key, note);
}

dkv_err node_replay_note(void *ctx, uint32_t key, struct slice value)
{
    struct node *n = ctx;
    if (key >= DRIFT_NOTE_KEYS) {
        return drift_replay_note(n->drifts, key, value);
    }
    size_t head = key == NOTE_VOTING ? 1 : PEER_INCARNATION_BYTES;
    struct reader r = reader_of(value);
    struct slice first = reader_bytes(&r, head);
    uint32_t life = r.in.len == 0 ? 1 : reader_u32(&r);
    if (!reader_done(&r) || life == 0) {
        return DKV_CORRUPT;
    }
    if (key == NOTE_VOTING) {
        n->join.voting = true;
        n->join.life = life;
    } else {
        join_remember(&n->join, key, first.data, life);
    }
    return DKV_OK;
}

/* ---- the end ------------------------------------------------------------------------------------------ */

void node_explain_replaced(const char *name, struct buf *why)
{
    buf_printf(
        why,
        "node %s was given up with dkvctl member replace %s, and this data directory is the one it had "
        "before: start it with an empty one",
        name, name);
}

bool node_end_if_replaced(struct node *n)
{
    if (!join_is_replaced(&n->join)) {
        return false;
    }
    struct buf why = {0};
    node_explain_replaced(n->identity.name, &why);
    node_fatal(n, FATAL_LOCKED, &why);
    return true;
}

/* ---- voting ------------------------------------------------------------------------------------------- */

static uint32_t node_own_life(const struct node *n)
{
    return map_node(node_map(n), n->config.self)->life;
}

void node_renew_identity(struct node *n)
{
    join_describe(&n->join, &n->identity);
    peers_set_identity(n->peers, &n->identity);
}

static void node_announce(struct node *n)
{
    n->join.announced = node_own_life(n);
    node_renew_identity(n);
    peers_rehello(n->peers);
}

void node_maybe_vote(struct node *n)
{
    if (n->state != NODE_JOINING || n->voting_batch != 0 || !join_may_vote(&n->join)) {
        return;
    }
    if (join_is_known(&n->join)) {
        n->voting_life = node_own_life(n);
        n->voting_batch = node_note(n, NOTE_VOTING, slice_str("1"), n->voting_life);
    } else if (n->join.announced != node_own_life(n)) {
        node_announce(n);
    }
}

void node_ask_again(struct node *n, uint32_t node)
{
    if (!n->join.voting && n->join.nodes[node].up && n->join.nodes[node].answer == JOIN_SILENT) {
        peers_rehello_node(n->peers, node);
    }
}

static void node_on_durable_vote(struct node *n)
{
    n->voting_batch = 0;
    if (n->voting_life != node_own_life(n)) {
        node_maybe_vote(n); /* a newer map came: this directory is to begin another life */
        return;
    }
    n->join.voting = true;
    n->join.life = n->voting_life;
    node_renew_identity(n);
    node_start_replicas(n);
    peers_rehello(n->peers); /* who has not recorded us does so now */
}

/* ---- handshakes --------------------------------------------------------------------------------------- */

/* Write the incarnation down; the caller, if one waits, is welcomed when that is durable. False: not now. Of
 * two callers of one name the second waits, because of two notes a start would believe the later. */
static bool node_record(struct node *n, const struct peer_identity *who, struct handshake *h)
{
    for (size_t i = 0; i < RECORDINGS_MAX; i++) {
        const struct recording *rec = &n->recordings[i];
        if (rec->batch != 0 && rec->node == who->node &&
            memcmp(rec->incarnation, who->incarnation, PEER_INCARNATION_BYTES) != 0) {
            return false;
        }
    }
    for (size_t i = 0; i < RECORDINGS_MAX; i++) {
        struct recording *rec = &n->recordings[i];
        if (rec->batch == 0) {
            rec->node = who->node;
            rec->life = who->life;
            rec->handshake = h;
            memcpy(rec->incarnation, who->incarnation, PEER_INCARNATION_BYTES);
            rec->batch =
                node_note(n, rec->node, slice_of(rec->incarnation, PEER_INCARNATION_BYTES), rec->life);
            return true;
        }
    }
    return false;
}

/* Unless the node was disowned meanwhile. The caller is told that it is known: it waits for that to vote. */
static void node_on_recorded(struct node *n, struct recording *rec)
{
    bool other = join_is_taken(&n->join, rec->node, rec->incarnation, rec->life);
    struct handshake *h = rec->handshake;
    rec->batch = 0;
    if (!other) {
        join_remember(&n->join, rec->node, rec->incarnation, rec->life);
    }
    if (h != NULL) {
        peers_answer(n->peers, h, other ? DKV_REFUSED : DKV_OK,
                     join_knows(&n->join, rec->node, rec->incarnation),
                     other ? slice_str("another node of that name came first") : (struct slice){0});
    }
}

void node_join_durable(struct node *n, uint64_t batch)
{
    for (size_t i = 0; i < RECORDINGS_MAX; i++) {
        if (n->recordings[i].batch != 0 && n->recordings[i].batch <= batch) {
            node_on_recorded(n, &n->recordings[i]);
        }
    }
    if (n->voting_batch != 0 && n->voting_batch <= batch) {
        node_on_durable_vote(n);
    }
}

void node_disown(struct node *n, uint32_t node)
{
    log_error("event=member_forgot node=%s reason=\"it lacks entries that it had acknowledged\"",
              map_node(node_map(n), node)->name);
    join_disown(&n->join, node);
    node_note(n, node, slice_of(n->join.nodes[node].incarnation, PEER_INCARNATION_BYTES),
              n->join.nodes[node].life);
    peers_rehello(n->peers); /* its next hello is refused, and that process ends */
}

static void node_refuse_impostor(struct node *n, const struct peer_identity *who, struct handshake *h)
{
    struct buf detail = {0};
    buf_printf(&detail,
               join_is_disowned(&n->join, who->node)
                   ? "the data directory of node %s lacks what the node had acknowledged, or once did: "
                     "it was an older copy, or its disk lost what was synced; bring the node back with: "
                     "dkvctl member replace %s"
                   : "node %s is known with another data directory (incarnation): its disk is not mounted, "
                     "or was lost or exchanged, and a lost disk must not vote as its former self; start it "
                     "with its own directory, or bring the node back with: dkvctl member replace %s",
               who->name, who->name);
    peers_answer(n->peers, h, DKV_LOCKED, false, buf_slice(&detail));
    buf_fini(&detail);
}

static void node_refuse_replaced(struct node *n, const struct peer_identity *who, struct handshake *h)
{
    struct buf detail = {0};
    node_explain_replaced(who->name, &detail);
    peers_answer(n->peers, h, DKV_LOCKED, false, buf_slice(&detail));
    buf_fini(&detail);
}

void node_on_hello(void *ctx, const struct peer_identity *who, struct handshake *h)
{
    struct node *n = ctx;
    switch (join_judge(&n->join, who)) {
    case JOIN_WELCOME:
        join_meet(&n->join, who);
        peers_answer(n->peers, h, DKV_OK, join_vouches(&n->join, who), (struct slice){0});
        node_tell_map(n, who->node);
        break;
    case JOIN_RECORD:
        if (!node_record(n, who, h)) {
            peers_answer(n->peers, h, DKV_LIMIT, false, slice_str("too many new nodes at once"));
        }
        break;
    case JOIN_OTHER_CLUSTER:
        peers_answer(
            n->peers, h, DKV_REFUSED, false,
            slice_str("the two nodes are of different clusters (--initial-cluster, --shards, --replicas, "
                      "--vnodes and --cluster-token must be the same on all nodes)"));
        break;
    case JOIN_UNKNOWN_NODE:
        peers_answer(n->peers, h, DKV_REFUSED, false, slice_str("no node of that name and id is in the map"));
        break;
    case JOIN_IMPOSTOR:
        node_refuse_impostor(n, who, h);
        break;
    case JOIN_REPLACED:
        node_refuse_replaced(n, who, h);
        break;
    }
}

static void node_on_refusal(struct node *n, uint32_t node, const struct peer_answer *a)
{
    const struct map *map = node_map(n);
    uint64_t known = map->epoch > n->join.epoch ? map->epoch : n->join.epoch;
    bool locked = a->err == DKV_LOCKED && a->who->epoch >= known;
    struct buf why = {0};
    text_escape(a->detail, SIZE_MAX, &why);
    if (locked && (n->join.voting || ++n->locked_by[node] >= LOCKED_TRIES)) {
        node_fatal(n, FATAL_LOCKED, &why);
        return;
    }
    if (locked) {
        join_refused(&n->join, node);
    }
    log_warn("event=refused_by node=%s epoch=%llu reason=\"%s\"", map_node(map, node)->name,
             (unsigned long long)a->who->epoch, buf_text(&why));
    buf_fini(&why);
}

static void node_on_stranger(const struct peer_identity *who, enum join_verdict verdict)
{
    const char *why = verdict == JOIN_OTHER_CLUSTER  ? "it belongs to another cluster"
                      : verdict == JOIN_UNKNOWN_NODE ? "no node of that name and id is in the map"
                      : verdict == JOIN_IMPOSTOR     ? "its data directory is not the one known here"
                                                     : "its data directory is from before it was replaced";
    log_warn("event=peer_unexpected node=%s reason=\"%s\"", who->name, why);
}

void node_on_answer(void *ctx, uint32_t node, const struct peer_answer *a)
{
    struct node *n = ctx;
    if (a->err != DKV_OK) {
        node_on_refusal(n, node, a);
        return;
    }
    n->locked_by[node] = 0;
    enum join_verdict verdict = join_judge(&n->join, a->who);
    switch (verdict) {
    case JOIN_RECORD:
        node_record(n, a->who, NULL); /* full: the next handshake does it */
        join_answered(&n->join, a->who, a->knew);
        break;
    case JOIN_WELCOME:
        join_meet(&n->join, a->who);
        join_answered(&n->join, a->who, a->knew);
        break;
    case JOIN_OTHER_CLUSTER:
    case JOIN_UNKNOWN_NODE:
    case JOIN_IMPOSTOR:
    case JOIN_REPLACED:
        node_on_stranger(a->who, verdict);
        break;
    }
    node_maybe_vote(n);
}
