/* node_flow.c - what a full link or a slow disk means to the groups that send entries there.
 *
 * A link that does not drain is not filled further with entries: they are in the log anyway. Each group that
 * has sent bulk over a full link is told to hold what it has for that node (group_hold()), and goes on when
 * the link has drained to a quarter. So a node that does not read costs the others LINK_APPENDS_BYTES and one
 * append, and nothing is dropped and sent again. Answers and requests to it wait behind no more than that,
 * and the pieces of a snapshot that it has asked for (pipeline.h).
 *
 * Requests and answers may keep a link full for good. So groups also go on when all that was on it at the
 * hold has left: one append then gets through for each fill of the link.
 *
 * A node whose disk is slower than the others' reads all the same, and what is too much for it it refuses
 * (node_disk_admit()): without a bound all of that would be sent again and again. So one of the entries on
 * their way to a node is marked, whichever group's, and until that one is on the disk there no more than
 * LINK_APPENDS_BYTES may follow it. What is sent over one link becomes durable in that order, so no more than
 * twice as much is ever on its way from here, and the disk there always has something to write.
 *
 * Groups go on in turn, beginning behind the one at which it was too much last time: with many shards each
 * one gets its share of a slow link or disk. */
#include "shard/node_internal.h"

/* Of the group in that seat on that node; 0: none. */
static uint64_t flow_replica_at(const struct node *n, const struct seat *seat, uint32_t node)
{
    const struct map_replica *there = map_replica_on(map_shard(node_map(n), seat->shard), node);
    return seat->replica == NULL || there == NULL ? 0 : there->id;
}

/* Is the marked entry still on its way? Not if it was refused: then another one is marked. */
static bool flow_is_marked(const struct node *n, uint32_t node)
{
    const struct flow *f = &n->flows[node];
    const struct seat *seat = node_seat(n, f->shard);
    uint64_t id = seat == NULL ? 0 : flow_replica_at(n, seat, node);
    uint64_t match = 0;
    return id != 0 && group_match(replica_group(seat->replica), id, &match) && match < f->index &&
           group_awaited(replica_group(seat->replica), id) >= f->index;
}

/* Entries were sent to that replica. Are there enough on their way to its node? */
static bool flow_count(struct node *n, struct replica *r, const struct map_replica *to, size_t bytes)
{
    struct flow *f = &n->flows[to->node];
    if (flow_is_marked(n, to->node)) {
        f->behind += bytes;
    } else {
        f->shard = replica_shard(r);
        f->index = group_awaited(replica_group(r), to->id);
        f->behind = 0;
    }
    return f->behind > n->config.appends_bytes || peers_backlog(n->peers, to->node) > n->config.appends_bytes;
}

static void flow_hold(struct node *n, uint32_t node)
{
    struct flow *f = &n->flows[node];
    if (!f->held) {
        f->until = peers_drained(n->peers, node) + peers_backlog(n->peers, node);
    }
    f->held = true;
}

void node_on_send(void *ctx, struct replica *r, uint64_t to, struct slice body, bool urgent)
{
    struct node *n = ctx;
    const struct map_replica *replica = map_replica(map_shard(node_map(n), replica_shard(r)), to);
    if (replica == NULL) {
        return; /* given up with its node's former life, or of a map this node does not have yet */
    }
    struct frame f = {.kind = FRAME_RAFT, .body = body};
    bool sent = peers_send(n->peers, replica->node, &f, urgent);
    if (urgent) {
        return; /* a lost message is Raft's daily bread */
    }
    if (!sent) {
        group_lost(replica_group(r), to);
    } else if (flow_count(n, r, replica, body.len)) {
        group_hold(replica_group(r), to);
        flow_hold(n, replica->node);
    }
}

void node_flow_lost(struct node *n, uint32_t node)
{
    n->flows[node].held = false;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        uint64_t id = flow_replica_at(n, &n->seats[i], node);
        if (id != 0) {
            group_lost(replica_group(n->seats[i].replica), id);
        }
    }
}

/* Let groups send until the link is full again. */
static void flow_go_on(struct node *n, uint32_t node, uint64_t now_ms)
{
    struct flow *f = &n->flows[node];
    const uint32_t first = f->next;
    f->held = false;
    for (uint32_t i = 0; i < n->seat_count && !f->held; i++) {
        const struct seat *seat = &n->seats[(first + i) % n->seat_count];
        uint64_t id = flow_replica_at(n, seat, node);
        f->next = (first + i + 1) % n->seat_count;
        if (id != 0) {
            replica_release(seat->replica, now_ms, id);
        }
    }
}

static bool flow_may_go_on(const struct node *n, uint32_t node)
{
    const struct flow *f = &n->flows[node];
    return f->held &&
           (peers_backlog(n->peers, node) <= n->config.appends_bytes / 4 ||
            peers_drained(n->peers, node) >= f->until) &&
           (f->behind <= n->config.appends_bytes || !flow_is_marked(n, node));
}

bool node_flow_turn(struct node *n, uint64_t now_ms)
{
    bool any = false;
    for (uint32_t node = 1; n->state == NODE_VOTING && node <= node_map(n)->node_count; node++) {
        if (flow_may_go_on(n, node)) {
            flow_go_on(n, node, now_ms);
            any = true;
        }
    }
    return any;
}

bool node_flow_is_due(const struct node *n)
{
    bool due = false;
    for (uint32_t node = 1; node <= node_map(n)->node_count; node++) {
        due = due || flow_may_go_on(n, node);
    }
    return due;
}
