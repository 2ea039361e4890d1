/* metrics.c - the text, family by family: the door's, the replicas', the node's. */
#include "front/metrics.h"

#include "front/router_internal.h"
#include "shard/node_stats.h"

#include <inttypes.h>
#include <stdio.h>

/* Where a text is made. */
struct page {
    struct buf out;
    struct node *node;
    const char *name; /* of the node: no character that a label would have to escape (text_is_name()) */
};

static void page_family(struct page *p, const char *name, const char *type, const char *help)
{
    buf_printf(&p->out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* labels: what follows the node, each label after a comma. */
static void page_sample(struct page *p, const char *name, const char *labels, uint64_t value)
{
    buf_printf(&p->out, "%s{node=\"%s\"%s} %" PRIu64 "\n", name, p->name, labels, value);
}

static void page_single(struct page *p, const char *name, const char *type, const char *help, uint64_t value)
{
    page_family(p, name, type, help);
    page_sample(p, name, "", value);
}

/* Prometheus wants seconds, and every bucket to hold the ones below. */
static void page_durations(struct page *p, const char *name, const char *labels, const struct durations *d)
{
    uint64_t below = 0;
    for (size_t i = 0; i < DURATIONS_BOUNDS; i++) {
        double seconds = durations_bounds_us[i] / 1e6;
        below += d->counts[i];
        buf_printf(&p->out, "%s_bucket{node=\"%s\"%s,le=\"%g\"} %" PRIu64 "\n", name, p->name, labels,
                   seconds, below);
    }
    uint64_t total = durations_total(d);
    buf_printf(&p->out, "%s_bucket{node=\"%s\"%s,le=\"+Inf\"} %" PRIu64 "\n", name, p->name, labels, total);
    buf_printf(&p->out, "%s_sum{node=\"%s\"%s} %" PRIu64 ".%06" PRIu64 "\n", name, p->name, labels,
               d->sum_us / 1000000, d->sum_us % 1000000);
    buf_printf(&p->out, "%s_count{node=\"%s\"%s} %" PRIu64 "\n", name, p->name, labels, total);
}

/* ---- requests ----------------------------------------------------------------------------------------- */

static void metrics_requests_of(struct page *p, enum proto proto, enum op op, const uint64_t *answered)
{
    for (unsigned code = 0; code < TALLY_CODES; code++) {
        char labels[96];
        if (answered[code] > 0) {
            snprintf(labels, sizeof labels, ",proto=\"%s\",op=\"%s\",code=\"%u\"", proto_name(proto),
                     op_name(op), code);
            page_sample(p, "dkv_requests_total", labels, answered[code]);
        }
    }
}

static bool metrics_is_read(enum op op)
{
    return op == OP_GET || op == OP_SCAN || op == OP_MGET;
}

static void metrics_durations_of(struct page *p, enum proto proto, enum op op, const struct durations *took)
{
    bool read = metrics_is_read(op);
    for (unsigned level = 0; level < CONSISTENCIES; level++) {
        char labels[128];
        if (durations_total(&took[level]) > 0) {
            snprintf(labels, sizeof labels, ",proto=\"%s\",op=\"%s\"%s%s%s", proto_name(proto), op_name(op),
                     read ? ",consistency=\"" : "", read ? consistency_name((enum consistency)level) : "",
                     read ? "\"" : "");
            page_durations(p, "dkv_request_duration_seconds", labels, &took[level]);
        }
    }
}

static void metrics_requests(struct page *p, const struct tally *t)
{
    page_family(p, "dkv_requests_total", "counter", "Requests of clients answered, by error code (0: well).");
    for (unsigned proto = 0; proto < PROTO_COUNT; proto++) {
        for (unsigned op = 1; op < OPS_END; op++) {
            metrics_requests_of(p, (enum proto)proto, (enum op)op, t->answered[proto][op]);
        }
    }
    page_family(p, "dkv_request_duration_seconds", "histogram",
                "From a request's arrival to its answer; consistency of reads alone.");
    for (unsigned proto = 0; proto < PROTO_COUNT; proto++) {
        for (unsigned op = 1; op < OPS_END; op++) {
            metrics_durations_of(p, (enum proto)proto, (enum op)op, t->took[proto][op]);
        }
    }
}

/* What came over connections that ended for it. Of clients by protocol; of nodes whole connections, and
 * frames of sound ones whose body made no sense. */
static void metrics_bad_input(struct page *p, const struct tally *t)
{
    static const char *const kinds[BAD_INPUTS] = {[BAD_MALFORMED] = "malformed",
                                                  [BAD_TOO_LARGE] = "too_large",
                                                  [BAD_TOO_SLOW] = "too_slow",
                                                  [BAD_UNSUPPORTED] = "unsupported",
                                                  [BAD_REFUSED] = "refused"};
    static const char name[] = "dkv_bad_input_total";
    const struct peers_stats *peers = peers_stats(node_peers(p->node));
    page_family(p, name, "counter", "What came in and was no request, by interface and by what was wrong.");
    for (unsigned proto = 0; proto < PROTO_COUNT; proto++) {
        for (unsigned kind = 0; kind < BAD_INPUTS; kind++) {
            char labels[64];
            snprintf(labels, sizeof labels, ",iface=\"%s\",kind=\"%s\"", proto_name(proto), kinds[kind]);
            page_sample(p, name, labels, t->bad_input[proto][kind]);
        }
    }
    page_sample(p, name, ",iface=\"peer\",kind=\"connection\"", peers->bad_input);
    page_sample(p, name, ",iface=\"peer\",kind=\"frame\"", peers->bad_frames);
}

static void metrics_door(struct page *p, const struct router *r)
{
    page_single(p, "dkv_uptime_seconds", "gauge", "Since this process started.", router_uptime_s(r));
    metrics_requests(p, &r->tally);
    metrics_bad_input(p, &r->tally);
    page_family(p, "dkv_read_staleness_seconds", "histogram",
                "How old answers to reads said they may be, of those that said it.");
    page_durations(p, "dkv_read_staleness_seconds", "", &r->tally.staleness);
    page_single(p, "dkv_dedup_hits_total", "counter", "Writes answered as their first copy was.",
                r->tally.repeated);
    page_single(p, "dkv_memory_bytes", "gauge", "What counts against --max-memory.", router_memory(r));
    page_single(p, "dkv_memory_limit_bytes", "gauge", "Over so many puts are refused.",
                router_memory_limit(r));
    page_single(p, "dkv_memory_resident_bytes", "gauge", "What the process has of the machine; 0: not known.",
                router_resident(r));
    page_single(p, "dkv_forwarded_total", "counter", "Requests, or parts of them, sent on to other nodes.",
                r->forwarded);
}

/* ---- replicas ----------------------------------------------------------------------------------------- */

static uint64_t metrics_is_leader(const struct node *n, uint32_t i)
{
    return replica_status(node_replica_at(n, i))->role == ROLE_LEADER;
}

static uint64_t metrics_term(const struct node *n, uint32_t i)
{
    return replica_status(node_replica_at(n, i))->term;
}

static uint64_t metrics_commit(const struct node *n, uint32_t i)
{
    return replica_status(node_replica_at(n, i))->commit;
}

static uint64_t metrics_applied(const struct node *n, uint32_t i)
{
    return replica_status(node_replica_at(n, i))->applied;
}

static uint64_t metrics_keys(const struct node *n, uint32_t i)
{
    const struct state *state = node_state_at(n, i);
    return state == NULL ? 0 : state_keys(state);
}

static uint64_t metrics_bytes(const struct node *n, uint32_t i)
{
    const struct state *state = node_state_at(n, i);
    return state == NULL ? 0 : state_bytes(state);
}

static uint64_t metrics_quarantined(const struct node *n, uint32_t i)
{
    return replica_in_doubt(node_replica_at(n, i));
}

/* One sample for each replica here; with_state: that of the meta group has none. */
static const struct {
    const char *name;
    const char *type;
    const char *help;
    uint64_t (*value)(const struct node *n, uint32_t i);
    bool with_state;
} replica_metrics[] = {
    {"dkv_raft_is_leader", "gauge", "1: the replica here leads its shard; shard 0 is the meta group.",
     metrics_is_leader, false},
    {"dkv_raft_term", "gauge", "Term of the replica here.", metrics_term, false},
    {"dkv_raft_commit_index", "gauge", "Log index up to which the replica here knows commitment.",
     metrics_commit, false},
    {"dkv_raft_applied_index", "gauge", "Log index up to which the replica here has applied.",
     metrics_applied, false},
    {"dkv_raft_leader_changes_total", "counter", "How often the replica here came to know another leader.",
     node_leader_changes, false},
    {"dkv_store_keys", "gauge", "Keys in the replica here.", metrics_keys, true},
    {"dkv_store_bytes", "gauge", "Bytes of keys and values in the replica here.", metrics_bytes, true},
    {"dkv_shard_quarantined", "gauge", "1: the state here is in doubt and serves nothing.",
     metrics_quarantined, true},
};

static void metrics_replicas(struct page *p)
{
    for (size_t m = 0; m < sizeof replica_metrics / sizeof replica_metrics[0]; m++) {
        page_family(p, replica_metrics[m].name, replica_metrics[m].type, replica_metrics[m].help);
        for (uint32_t i = 0; i < node_replica_count(p->node); i++) {
            char labels[32];
            struct replica *r = node_replica_at(p->node, i);
            if (r != NULL && (!replica_metrics[m].with_state || replica_state(r) != NULL)) {
                snprintf(labels, sizeof labels, ",shard=\"%u\"", replica_shard(r));
                page_sample(p, replica_metrics[m].name, labels, replica_metrics[m].value(p->node, i));
            }
        }
    }
}

/* How far the others are behind a leader here. */
static void metrics_lag_of(struct page *p, struct replica *r)
{
    const struct map_shard *shard = map_shard(node_map(p->node), replica_shard(r));
    uint64_t last = replica_status(r)->last;
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        char labels[NODE_NAME_MAX + 48];
        uint64_t match = 0;
        const struct map_node *peer = map_node(node_map(p->node), shard->replicas[i].node);
        if (shard->replicas[i].id != replica_self(r) && peer != NULL &&
            group_match(replica_group(r), shard->replicas[i].id, &match)) {
            snprintf(labels, sizeof labels, ",shard=\"%u\",peer=\"%s\"", replica_shard(r), peer->name);
            page_sample(p, "dkv_raft_follower_lag_entries", labels, last > match ? last - match : 0);
        }
    }
}

static void metrics_followers(struct page *p)
{
    uint64_t without = 0;
    page_family(p, "dkv_raft_follower_lag_entries", "gauge",
                "Entries that a follower is behind, as its leader here knows.");
    for (uint32_t i = 0; i < node_replica_count(p->node); i++) {
        struct replica *r = node_replica_at(p->node, i);
        if (r != NULL && replica_status(r)->role == ROLE_LEADER) {
            metrics_lag_of(p, r);
            without += !replica_status(r)->ready;
        }
        without += r != NULL && replica_status(r)->leader == 0;
    }
    page_single(
        p, "dkv_shards_without_leader", "gauge",
        "Shards with a replica here that knows no leader or leads without a commit, the meta group too.",
        without);
}

/* ---- the node ----------------------------------------------------------------------------------------- */

static uint64_t link_is_up(struct node *n, uint32_t id)
{
    return node_is_reachable(n, id);
}

static uint64_t link_backlog(struct node *n, uint32_t id)
{
    return peers_backlog(node_peers(n), id);
}

/* A gauge for each other node. */
static void metrics_links(struct page *p, const char *name, const char *help,
                          uint64_t (*of)(struct node *n, uint32_t id))
{
    const struct map *map = node_map(p->node);
    page_family(p, name, "gauge", help);
    for (uint32_t id = 1; id <= map->node_count; id++) {
        char labels[NODE_NAME_MAX + 16];
        if (id != node_self(p->node)) {
            snprintf(labels, sizeof labels, ",peer=\"%s\"", map_node(map, id)->name);
            page_sample(p, name, labels, of(p->node, id));
        }
    }
}

/* As smoothed by the kernel: the network alone, without the other process. */
static void metrics_rtts(struct page *p)
{
    static const char name[] = "dkv_peer_rtt_seconds";
    const struct map *map = node_map(p->node);
    page_family(p, name, "gauge", "What a packet to another node takes there and back.");
    for (uint32_t id = 1; id <= map->node_count; id++) {
        uint64_t us = id == node_self(p->node) ? 0 : peers_rtt_us(node_peers(p->node), id);
        if (us > 0) {
            buf_printf(&p->out, "%s{node=\"%s\",peer=\"%s\"} %" PRIu64 ".%06" PRIu64 "\n", name, p->name,
                       map_node(map, id)->name, us / 1000000, us % 1000000);
        }
    }
}

static void metrics_drift(struct page *p, const struct drift_counts *c)
{
    static const char name[] = "dkv_drift_checks_total";
    page_family(p, name, "counter",
                "Comparisons of the states here with a majority's; undecided: as leader, there was none.");
    page_sample(p, name, ",result=\"equal\"", c->equal);
    page_sample(p, name, ",result=\"differs\"", c->differs);
    page_sample(p, name, ",result=\"undecided\"", c->undecided);
}

static void metrics_node(struct page *p)
{
    struct node_stats s;
    node_stats(p->node, &s);
    page_family(p, "dkv_failover_duration_seconds", "histogram",
                "From when a replica here lost its leader (planned handovers too) to when it knew the next.");
    page_durations(p, "dkv_failover_duration_seconds", "", s.without_leader);
    page_single(p, "dkv_ring_moves_bytes_total", "counter",
                "Received for replicas that a change of the map brought here, until they voted.",
                s.moved_bytes);
    page_family(p, "dkv_wal_fsync_duration_seconds", "histogram", "A write of the journal with its sync.");
    page_durations(p, "dkv_wal_fsync_duration_seconds", "", &s.journal->writes);
    page_single(p, "dkv_wal_write_bytes_total", "counter", "Bytes written to the journal.", s.journal->bytes);
    page_family(p, "dkv_snapshot_duration_seconds", "histogram",
                "Snapshots until their mark was durable: taken here, or received and installed.");
    page_durations(p, "dkv_snapshot_duration_seconds", ",op=\"take\"", &s.snapshots->taking);
    page_durations(p, "dkv_snapshot_duration_seconds", ",op=\"install\"", &s.snapshots->installing);
    page_single(p, "dkv_snapshots_pending", "gauge",
                "Snapshots, and the map, that are still to be read back or written.", s.files_pending);
    metrics_links(p, "dkv_peer_up", "1: this node has a link to that one, and hears from it.", link_is_up);
    metrics_links(p, "dkv_peer_backlog_bytes", "What waits here for room on the link to that node.",
                  link_backlog);
    metrics_rtts(p);
    metrics_drift(p, s.drift);
    page_single(p, "dkv_disk_full", "gauge",
                "1: the disk is fuller than its floor allows, or a write found no room.",
                node_disk_health(p->node) == DISK_FULL);
    page_single(p, "dkv_disk_slow", "gauge", "1: the disk is too slow to lead with.",
                node_disk_health(p->node) == DISK_SLOW);
}

static void metrics_build(struct page *p, const char *version)
{
    char labels[96];
    unsigned library = group_library();
    snprintf(labels, sizeof labels, ",version=\"%s\",libraft=\"%u.%u.%u\"", version, library / 10000,
             library / 100 % 100, library % 100);
    page_family(p, "dkv_build_info", "gauge", "Always 1; the labels say what runs.");
    page_sample(p, "dkv_build_info", labels, 1);
}

void metrics_answer(struct router_call *call)
{
    const struct router *r = call->router;
    struct page p = {.node = router_node(r), .name = node_name(router_node(r))};
    metrics_build(&p, r->config.version);
    metrics_door(&p, r);
    metrics_replicas(&p);
    metrics_followers(&p);
    metrics_node(&p);
    if (p.out.len > METRICS_BYTES_MAX) {
        router_fail(call, DKV_TOO_LARGE, "this node has more shards than fit one text");
    } else {
        struct reply reply = {.err = buf_ok(&p.out) ? DKV_OK : DKV_NO_MEMORY, .value = buf_slice(&p.out)};
        router_answer(call, &reply);
    }
    buf_fini(&p.out);
}
