/* resp_cluster.c - CLUSTER: what clients of Redis Cluster ask to find out whom to ask.
 *
 * Any node takes any key, so nobody is ever sent elsewhere. The slots are shared out evenly over the nodes
 * that can be reached, as doors to go in by and nothing else: such a client spreads its requests, and when a
 * node is gone and it asks anew, the others share its slots.
 *
 * A node that reaches less than half of the nodes shares nothing out. It may be the one that is cut off, and
 * a client that took its word would send it everything, and forget the others. Refused, a client asks the
 * next node. With half of them it answers: no other node can reach more, and some shards may be served. */
#include "front/explain.h"
#include "front/resp_internal.h"

#include "topo/slot.h"

#include <inttypes.h>
#include <stdio.h>

#define CLUSTER_ID_BYTES 41u /* 40 digits, as Redis has them */

/* A node as clients see it. */
struct entrance {
    const struct map_node *node;
    struct address at; /* host empty: where the client is connected */
    bool is_self;
};

struct entrances {
    struct entrance of[NODES_MAX];
    uint32_t n;
};

static bool entrance_read(struct node *n, const struct map_node *node, struct entrance *entrance)
{
    *entrance = (struct entrance){.node = node, .is_self = node->id == node_self(n)};
    if (text_parse_address(slice_str(node_client(n, node->id)), &entrance->at) != DKV_OK) {
        return false; /* not heard of yet */
    }
    if (text_is_wildcard(&entrance->at)) {
        entrance->at.host[0] = '\0';
    }
    return node_is_reachable(n, node->id);
}

/* The nodes that can be reached, by id. */
static void entrances_find(struct node *n, struct entrances *out)
{
    const struct map *map = node_map(n);
    out->n = 0;
    for (uint32_t id = 1; id <= map->node_count; id++) {
        out->n += entrance_read(n, map_node(map, id), &out->of[out->n]);
    }
}

static uint32_t entrances_first_slot(const struct entrances *entrances, uint32_t i)
{
    return i * SLOTS / entrances->n;
}

/* Of another life of the node it is another. */
static void entrance_name(const struct map *map, const struct map_node *node, char out[CLUSTER_ID_BYTES])
{
    snprintf(out, CLUSTER_ID_BYTES, "%08x%08x%08x%016" PRIx64, node->id, node->life, 0u, map->cluster);
}

static struct node *cluster_node(const struct resp_call *call)
{
    return router_node(call->conn->door->router);
}

/* As entrances_find(), for a client that asks the way. False: it was refused. */
static bool entrances_offer(struct resp_call *call, struct entrances *out)
{
    struct node *n = cluster_node(call);
    if (2 * node_count_reachable(n) >= node_map(n)->node_count) {
        entrances_find(n, out);
        return true;
    }
    struct buf why = {0};
    explain_few(n, &why);
    buf_put_text(&why, ": CLUSTERDOWN here, ask another"); /* redis-py 4 seeks the word in the text */
    resp_put_error(&call->out, "CLUSTERDOWN", buf_slice(&why));
    buf_fini(&why);
    return false;
}

/* ---- answers ------------------------------------------------------------------------------------------ */

static void cluster_slots(struct resp_call *call)
{
    struct node *n = cluster_node(call);
    struct entrances entrances;
    if (!entrances_offer(call, &entrances)) {
        return;
    }
    resp_put_array(&call->out, entrances.n);
    for (uint32_t i = 0; i < entrances.n; i++) {
        char name[CLUSTER_ID_BYTES];
        entrance_name(node_map(n), entrances.of[i].node, name);
        resp_put_array(&call->out, 3);
        resp_put_number(&call->out, entrances_first_slot(&entrances, i));
        resp_put_number(&call->out, entrances_first_slot(&entrances, i + 1) - 1);
        resp_put_array(&call->out, 4);
        resp_put_text(&call->out, entrances.of[i].at.host);
        resp_put_number(&call->out, entrances.of[i].at.port);
        resp_put_text(&call->out, name);
        resp_put_map(&call->out, 0);
    }
}

static void cluster_shards(struct resp_call *call)
{
    struct node *n = cluster_node(call);
    const struct resp_out *out = &call->out;
    struct entrances entrances;
    if (!entrances_offer(call, &entrances)) {
        return;
    }
    resp_put_array(out, entrances.n);
    for (uint32_t i = 0; i < entrances.n; i++) {
        const struct entrance *entrance = &entrances.of[i];
        char name[CLUSTER_ID_BYTES];
        entrance_name(node_map(n), entrance->node, name);
        resp_put_map(out, 2);
        resp_put_text(out, "slots");
        resp_put_array(out, 2);
        resp_put_number(out, entrances_first_slot(&entrances, i));
        resp_put_number(out, entrances_first_slot(&entrances, i + 1) - 1);
        resp_put_text(out, "nodes");
        resp_put_array(out, 1);
        resp_put_map(out, 7);
        resp_put_text(out, "id");
        resp_put_text(out, name);
        resp_put_text(out, "port");
        resp_put_number(out, entrance->at.port);
        resp_put_text(out, "ip");
        resp_put_text(out, entrance->at.host);
        resp_put_text(out, "endpoint");
        resp_put_text(out, entrance->at.host);
        resp_put_text(out, "role");
        resp_put_text(out, "master");
        resp_put_text(out, "replication-offset");
        resp_put_number(out, 0);
        resp_put_text(out, "health");
        resp_put_text(out, "online");
    }
}

/* One line: id, address and peer port, flags, its master, when it was asked and answered last, epoch, link.
 */
static void cluster_put_node(struct buf *out, struct node *n, const struct entrance *entrance, bool is_up)
{
    char name[CLUSTER_ID_BYTES];
    entrance_name(node_map(n), entrance->node, name);
    buf_printf(out, "%s %s:%u@%u %smaster%s - 0 0 %" PRIu64 " %s", name, entrance->at.host, entrance->at.port,
               entrance->node->peer.port, entrance->is_self ? "myself," : "", is_up ? "" : ",fail",
               node_map(n)->epoch, is_up ? "connected" : "disconnected");
}

static void cluster_nodes(struct resp_call *call)
{
    struct node *n = cluster_node(call);
    const struct map *map = node_map(n);
    struct entrances entrances;
    struct buf text = {0};
    uint32_t i = 0;
    if (!entrances_offer(call, &entrances)) {
        return;
    }
    for (uint32_t id = 1; id <= map->node_count; id++) {
        struct entrance entrance;
        bool is_up = entrance_read(n, map_node(map, id), &entrance);
        cluster_put_node(&text, n, &entrance, is_up);
        if (is_up) {
            buf_printf(&text, " %u-%u", entrances_first_slot(&entrances, i),
                       entrances_first_slot(&entrances, i + 1) - 1);
            i++;
        }
        buf_put_text(&text, "\n");
    }
    resp_put_verbatim(&call->out, buf_slice(&text));
    buf_fini(&text);
}

static void cluster_info(struct resp_call *call)
{
    struct node *n = cluster_node(call);
    const struct map *map = node_map(n);
    struct entrances entrances;
    struct buf text = {0};
    entrances_find(n, &entrances);
    buf_printf(
        &text,
        "cluster_state:%s\r\ncluster_slots_assigned:%u\r\ncluster_slots_ok:%u\r\ncluster_slots_pfail:0\r\n"
        "cluster_slots_fail:0\r\ncluster_known_nodes:%u\r\ncluster_size:%u\r\ncluster_current_epoch:%" PRIu64
        "\r\ncluster_my_epoch:%" PRIu64 "\r\n",
        entrances.n > map->node_count / 2 ? "ok" : "fail", SLOTS, SLOTS, map->node_count, entrances.n,
        map->epoch, map->epoch);
    resp_put_verbatim(&call->out, buf_slice(&text));
    buf_fini(&text);
}

static void cluster_keyslot(struct resp_call *call)
{
    resp_put_number(&call->out, slot_of(resp_next(&call->args)));
}

static void cluster_myid(struct resp_call *call)
{
    struct node *n = cluster_node(call);
    char name[CLUSTER_ID_BYTES];
    entrance_name(node_map(n), map_node(node_map(n), node_self(n)), name);
    resp_put_text(&call->out, name);
}

const struct resp_command resp_cluster_subs[] = {
    {"info", 2, 0, {0, 0, 0}, "", "Whether a majority of the nodes can be reached", RESP_SAYS(cluster_info)},
    {"keyslot", 3, 0, {0, 0, 0}, "KEY", "The slot of a key", RESP_SAYS(cluster_keyslot)},
    {"myid", 2, 0, {0, 0, 0}, "", "This node, as the others list it", RESP_SAYS(cluster_myid)},
    {"nodes", 2, 0, {0, 0, 0}, "", "All nodes, and the slots to reach them by", RESP_SAYS(cluster_nodes)},
    {"shards", 2, 0, {0, 0, 0}, "", "The same, node by node", RESP_SAYS(cluster_shards)},
    {"slots", 2, 0, {0, 0, 0}, "", "The same, slots first", RESP_SAYS(cluster_slots)},
    {0},
};
