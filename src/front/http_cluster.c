/* http_cluster.c - shards, nodes, the ring, leaders: in the same JSON as dkvctl prints. */
#include "front/http_internal.h"

#include "proto/json.h"
#include "proto/json_text.h"
#include "proto/member_view.h"
#include "proto/shard_view.h"
#include "topo/ring.h"

#include <inttypes.h>

#define HTTP_POINTS_MAX 65536u /* of a ring in one answer, which is 3 MiB then */

static void http_answer_tree(struct http_call *c, struct json *root)
{
    struct buf body = {0};
    if (json_dump(root, &body) != DKV_OK) {
        buf_fini(&body);
        http_answer_detail(c, 503, err_text(DKV_NO_MEMORY));
        return;
    }
    http_answer_json(c, 200, &body);
}

/* ---- shards ------------------------------------------------------------------------------------------- */

static void http_on_status(struct http_call *c, const struct reply *reply)
{
    struct status_view s = {0};
    dkv_err err = status_view_read(&s, reply);
    if (err == DKV_OK) {
        http_answer_tree(c, status_view_json(&s, c->route->go == http_shards));
    } else {
        http_answer_detail(c, 503, err_text(err));
    }
    status_view_fini(&s);
}

void http_status(struct http_call *c)
{
    c->call.request.op = OP_STATUS;
    http_ask(c, http_on_status);
}

void http_shards(struct http_call *c)
{
    http_status(c);
}

/* ---- nodes -------------------------------------------------------------------------------------------- */

static void http_on_members(struct http_call *c, const struct reply *reply)
{
    struct member_list list;
    struct pack_doc *doc = pack_doc_new();
    dkv_err err = member_list_read(&list, doc, reply);
    if (err == DKV_OK) {
        http_answer_tree(c, member_list_json(&list));
    } else {
        http_answer_detail(c, 503, err_text(err));
    }
    pack_doc_free(doc);
}

void http_members(struct http_call *c)
{
    c->call.request.op = OP_MEMBERS;
    http_ask(c, http_on_members);
}

/* ---- the ring ----------------------------------------------------------------------------------------- */

void http_ring(struct http_call *c)
{
    struct node *n = router_node(c->http->config.router);
    const struct ring_point *points = NULL;
    size_t count = ring_points(node_ring(n), &points);
    struct buf body = {0};
    if (count > HTTP_POINTS_MAX) {
        http_answer_detail(c, 413, "the ring has more than 65536 points: dkvctl ring show prints them");
        return;
    }
    buf_printf(&body, "{\"epoch\":%" PRIu64 ",\"points\":[", node_map(n)->epoch);
    /* Positions as hex: as numbers they would not survive most readers. */
    for (size_t i = 0; i < count; i++) {
        buf_printf(&body, "%s{\"position\":\"%016" PRIx64 "\",\"shard\":%" PRIu32 "}", i == 0 ? "" : ",",
                   points[i].position, points[i].shard);
    }
    buf_put_text(&body, "]}");
    http_answer_json(c, 200, &body);
}

/* leader: NULL if there is none, or none is known. */
static void http_answer_place(struct http_call *c, uint32_t shard, const struct map_node *leader)
{
    const struct map *map = node_map(router_node(c->http->config.router));
    const struct map_shard *owner = map_shard(map, shard);
    struct json *root = json_new_object();
    struct json *replicas = json_new_array();
    for (uint32_t i = 0; i < owner->replica_count; i++) {
        json_add(replicas, json_new_text(map_node(map, owner->replicas[i].node)->name));
    }
    json_set(root, "key", json_new_bytes(c->key));
    json_set(root, "shard", json_new_number(shard));
    json_set(root, "leader", leader == NULL ? json_new_null() : json_new_text(leader->name));
    json_set(root, "replicas", replicas);
    json_set(root, "epoch", json_new_number(map->epoch));
    http_answer_tree(c, root);
}

static void http_on_located(struct http_call *c, const struct reply *reply)
{
    struct node *n = router_node(c->http->config.router);
    uint32_t shard = ring_find(node_ring(n), c->key);
    struct status_view s = {0};
    struct shard_view v;
    bool told = status_view_read(&s, reply) == DKV_OK && status_view_find(&s, shard, &v);
    http_answer_place(c, shard, told ? map_node_named(node_map(n), v.leader) : NULL);
    status_view_fini(&s);
}

/* A node without a replica hears of no election: it has to ask. */
void http_locate(struct http_call *c)
{
    struct node *n = router_node(c->http->config.router);
    uint32_t shard = ring_find(node_ring(n), c->key);
    if (node_replica(n, shard) != NULL) {
        http_answer_place(c, shard, map_node(node_map(n), node_leader(n, shard)));
        return;
    }
    c->call.request.op = OP_STATUS;
    http_ask_all(c, http_on_located);
}

/* ---- leaders ------------------------------------------------------------------------------------------ */

static void http_on_leader(struct http_call *c, const struct reply *reply)
{
    struct buf body = {0};
    buf_printf(&body, "{\"status\":\"ok\",\"shard\":%" PRIu32 ",\"leader\":", c->call.request.shard);
    json_text_put(reply->leader, &body);
    buf_put_u8(&body, '}');
    http_answer_json(c, 200, &body);
}

/* Add the name that a member of the body has, if there is that member, to the call's value. */
static bool http_take_node(struct http_call *c, struct slice member, const char *where)
{
    size_t begin = c->value.len;
    return member.data == NULL ||
           (json_text_bytes(member, &c->value) == DKV_OK && c->value.len - begin <= NODE_NAME_MAX) ||
           http_refuse(c, where, "Input should be the name of a node", "string_type");
}

/* {"shard": N, "node": NAME, "from": NAME}; without a node: to the best, unless another than from leads. */
void http_leader(struct http_call *c)
{
    static const char *const names[] = {"shard", "node", "from", NULL};
    struct request *q = &c->call.request;
    struct slice members[3] = {{0}};
    uint64_t shard = 0;
    if (!http_terms_timeout(c) || !http_check_body(c) || !http_find_members(c, names, members)) {
        return;
    }
    if (!json_text_number(members[0], &shard) || shard >= SHARDS_MAX) {
        http_refuse(c, "\"body\",\"shard\"", "Input should be the number of a shard", "int_type");
        return;
    }
    if (!http_take_node(c, members[1], "\"body\",\"node\"")) {
        return;
    }
    size_t node_len = c->value.len;
    if (!http_take_node(c, members[2], "\"body\",\"from\"")) {
        return;
    }
    q->op = OP_TRANSFER;
    q->shard = (uint32_t)shard;
    q->key = slice_of(c->value.data, node_len);
    q->from = buf_since(&c->value, node_len);
    http_ask(c, http_on_leader);
}
