/* info.c - HELLO, MEMBERS, RING and HEALTH, answered from what this node knows. */
#include "front/info.h"

#include "base/buf.h"
#include "base/log.h"
#include "front/admit.h"
#include "front/explain.h"
#include "front/once.h"
#include "front/router_internal.h"
#include "proto/pack.h"
#include "shard/drift.h"

#define HEALTH_LOOK_MS     1000u
#define HEALTH_PATIENCE_MS 5000u /* an election is over by then */

static void info_reply(struct router_call *call, struct buf *body)
{
    struct reply reply = {.err = buf_ok(body) ? DKV_OK : DKV_NO_MEMORY, .value = buf_slice(body)};
    router_answer(call, &reply);
    buf_fini(body);
}

void info_hello(struct router_call *call, const char *version)
{
    struct node *n = router_node(call->router);
    const struct map *map = node_map(n);
    struct buf body = {0};
    uint32_t known = 0;
    for (uint32_t id = 1; id <= map->node_count; id++) {
        known += node_client(n, id)[0] != '\0';
    }
    pack_put_map(&body, 6);
    pack_put_str(&body, "now");
    pack_put_u64(&body, node_clock(n));
    pack_put_str(&body, "exactly_once");
    pack_put_bool(&body, once_counts(n));
    pack_put_str(&body, "cluster");
    pack_put_u64(&body, map->cluster);
    pack_put_str(&body, "node");
    pack_put_str(&body, node_name(n));
    pack_put_str(&body, "version");
    pack_put_str(&body, version);
    pack_put_str(&body, "endpoints");
    pack_put_array(&body, known);
    for (uint32_t id = 1; id <= map->node_count; id++) {
        if (node_client(n, id)[0] != '\0') {
            pack_put_str(&body, node_client(n, id));
        }
    }
    info_reply(call, &body);
}

static void info_member(struct buf *body, struct node *n, const struct map_node *node)
{
    pack_put_map(body, 8);
    pack_put_str(body, "life");
    pack_put_u64(body, node->life);
    pack_put_str(body, "id");
    pack_put_u64(body, node->id);
    pack_put_str(body, "name");
    pack_put_str(body, node->name);
    pack_put_str(body, "peer");
    pack_put_str(body, text_of_address(&node->peer).text);
    pack_put_str(body, "client");
    pack_put_str(body, node_client(n, node->id));
    pack_put_str(body, "http");
    pack_put_str(body, node_http(n, node->id));
    pack_put_str(body, "up");
    pack_put_bool(body, node_is_reachable(n, node->id));
    pack_put_str(body, "silent");
    pack_put_bool(body, peers_is_silent(node_peers(n), node->id));
}

void info_members(struct router_call *call)
{
    struct node *n = router_node(call->router);
    const struct map *map = node_map(n);
    struct buf body = {0};
    pack_put_map(&body, 3);
    pack_put_str(&body, "epoch");
    pack_put_u64(&body, map->epoch);
    pack_put_str(&body, "feature_level");
    pack_put_u64(&body, map->feature_level);
    pack_put_str(&body, "members");
    pack_put_array(&body, map->node_count);
    for (uint32_t id = 1; id <= map->node_count; id++) {
        info_member(&body, n, map_node(map, id));
    }
    info_reply(call, &body);
}

/* The map as the replicated log has it where there is a replica of the meta group, else as this node knows
 * it. */
void info_ring(struct router_call *call)
{
    struct node *n = router_node(call->router);
    struct replica *replica = node_replica(n, META_GROUP);
    struct buf body = {0};
    if (replica != NULL) {
        buf_put(&body, meta_map(replica_meta(replica)));
    } else {
        map_encode(node_map(n), &body);
    }
    info_reply(call, &body);
}

static void info_drift(const struct router *r, struct buf *reason)
{
    struct node *n = router_node(r);
    const struct map *map = node_map(n);
    for (uint32_t shard = 0; shard < map->shard_count && reason->len == 0; shard++) {
        struct drift_status s;
        node_drift(n, shard, &s);
        if (s.in_doubt) {
            buf_printf(reason,
                       "shard %u is quarantined here: its state is not what a majority has, and is being "
                       "rebuilt",
                       shard);
        } else if (s.undecided) {
            buf_printf(reason, "the states of shard %u's replicas differ, and no majority of them is equal",
                       shard);
        }
    }
}

static void info_voting(const struct router *r, struct buf *reason)
{
    struct node *n = router_node(r);
    if (!node_is_voting(n)) {
        buf_put_text(reason, "waiting for the other nodes before it may vote");
        explain_missing(n, NULL, reason);
    }
}

/* Who restarts nodes in turn must not go on to the next one yet. */
static void info_filled(const struct router *r, struct buf *reason)
{
    uint32_t shard = 0;
    enum node_lag lag = node_lag(router_node(r), &shard);
    if (lag == LAG_FILLING) {
        buf_printf(reason, "shard %u is still being filled here, and has no vote", shard);
    } else if (lag == LAG_SNAPSHOT) {
        buf_printf(reason, "shard %u is far behind here, and waits for a snapshot", shard);
    } else if (lag == LAG_APPLYING) {
        buf_printf(reason, "shard %u is far behind here, with entries that take long to apply", shard);
    }
}

static void info_quorum(const struct router *r, struct buf *reason)
{
    struct node *n = router_node(r);
    if (node_count_reachable(n) <= node_map(n)->node_count / 2) {
        explain_few(n, reason);
    }
}

static void info_leaders(const struct router *r, struct buf *reason)
{
    struct node *n = router_node(r);
    const struct map *map = node_map(n);
    for (uint32_t shard = 0; shard < map->shard_count && reason->len == 0; shard++) {
        if (node_replica(n, shard) != NULL && node_leader(n, shard) == 0) {
            buf_printf(reason, "shard %u has no leader", shard);
        }
    }
}

static void info_leaving(const struct router *r, struct buf *reason)
{
    struct node *n = router_node(r);
    if (node_is_leaving(n)) {
        buf_put_text(reason, "it is about to stop");
    }
}

static void info_disk(const struct router *r, struct buf *reason)
{
    struct node *n = router_node(r);
    node_explain_disk(n, reason);
    if (reason->len == 0) {
        node_explain_snapshots(n, reason);
    }
}

static const struct {
    const char *name;
    bool to_serve;
    void (*look)(const struct router *r, struct buf *reason);
} info_checks[] = {
    {"disk", false, info_disk},      {"memory", false, admit_look_at_memory}, {"voting", true, info_voting},
    {"states", false, info_drift},   {"quorum", true, info_quorum},           {"leaders", true, info_leaders},
    {"leaving", true, info_leaving}, {"filled", false, info_filled},
};

bool info_check(const struct router *r, unsigned i, struct info_check *out)
{
    if (i >= sizeof info_checks / sizeof info_checks[0]) {
        return false;
    }
    out->name = info_checks[i].name;
    out->to_serve = info_checks[i].to_serve;
    buf_reset(&out->reason);
    info_checks[i].look(r, &out->reason);
    return true;
}

void info_first_failure(const struct router *r, struct info_check *check)
{
    for (unsigned i = 0; check->reason.len == 0 && info_check(r, i, check); i++) {
    }
}

void info_watch_health(struct router *r)
{
    struct health_told *told = &r->health;
    uint64_t now = router_now(r);
    if (now < told->look_ms || r->stopped) {
        return;
    }
    told->look_ms = now + HEALTH_LOOK_MS;
    admit_note_memory(r, router_memory(r)); /* a node that leads nothing admits nothing */
    struct info_check check = {0};
    info_first_failure(r, &check);
    if (check.reason.len == 0) {
        if (told->ill) {
            log_info("event=healthy after_ms=%llu", (unsigned long long)(now - told->ill_ms));
        }
        told->ill_ms = 0;
        told->ill = false;
    } else if (told->ill_ms == 0) {
        told->ill_ms = now;
    } else if (!told->ill && now - told->ill_ms >= HEALTH_PATIENCE_MS) {
        told->ill = true;
        log_warn("event=unhealthy reason=\"%.*s\"", (int)check.reason.len, (const char *)check.reason.data);
    }
    buf_fini(&check.reason);
}

void info_health(struct router_call *call)
{
    struct node *n = router_node(call->router);
    struct buf body = {0};
    struct info_check check = {0};
    info_first_failure(call->router, &check);
    pack_put_map(&body, 6);
    pack_put_str(&body, "disk");
    pack_put_str(&body, disk_health_name(node_disk_health(n)));
    pack_put_str(&body, "held_up");
    pack_put_bool(&body, node_disk_is_held_up(n));
    pack_put_str(&body, "reaches");
    pack_put_u64(&body, node_reachable(n));
    pack_put_str(&body, "ok");
    pack_put_bool(&body, check.reason.len == 0);
    pack_put_str(&body, "reason");
    pack_put_text(&body, buf_slice(&check.reason));
    pack_put_str(&body, "node");
    pack_put_str(&body, node_name(n));
    buf_fini(&check.reason);
    info_reply(call, &body);
}
