/* everyone.c - see everyone.h. */
#include "front/everyone.h"

#include "base/mem.h"
#include "front/router_internal.h"
#include "proto/pack.h"

struct part {
    struct forward forward;
    struct everyone *all;
    bool done;
};

struct everyone {
    struct router_call *call;
    uint32_t left;
    struct part parts[NODES_MAX + 1]; /* by node id */
};

static bool everyone_concerns(const struct everyone *e, uint32_t id)
{
    const struct map *map = node_map(router_node(e->call->router));
    uint32_t shard = e->call->request.shard;
    return shard == 0 || map_replica_on(map_shard(map, shard), id) != NULL;
}

static void everyone_answer(struct everyone *e)
{
    const struct map *map = node_map(router_node(e->call->router));
    struct buf body = {0};
    uint32_t n = 0;
    uint32_t all = 0;
    for (uint32_t id = 1; id <= map->node_count; id++) {
        n += e->parts[id].done;
        all += everyone_concerns(e, id);
    }
    pack_put_map(&body, 2);
    pack_put_str(&body, "of");
    pack_put_u64(&body, all);
    pack_put_str(&body, "nodes");
    pack_put_array(&body, n);
    for (uint32_t id = 1; id <= map->node_count; id++) {
        if (e->parts[id].done) {
            pack_put_str(&body, map_node(map, id)->name);
        }
    }
    struct reply reply = {.err = buf_ok(&body) ? DKV_OK : DKV_NO_MEMORY, .value = buf_slice(&body)};
    router_answer(e->call, &reply);
    buf_fini(&body);
}

static void everyone_part_done(struct everyone *e)
{
    if (--e->left == 0) {
        everyone_answer(e);
        mem_free(e);
    }
}

static void everyone_on_reply(struct forward *f, const struct reply *reply)
{
    struct part *part = CONTAINER(f, struct part, forward);
    part->done = reply->err == DKV_OK;
    everyone_part_done(part->all);
}

static void everyone_do_here(struct node *n, const struct request *q)
{
    if (q->op == OP_BALANCE) {
        node_balance_leaders(n);
    } else if (q->shard == 0) {
        node_snapshot_all(n);
    } else {
        node_snapshot_now(n, q->shard);
    }
}

static void everyone_ask_others(struct everyone *e, struct node *n)
{
    uint64_t deadline = router_parts_until(e->call);
    for (uint32_t id = 1; id <= node_map(n)->node_count; id++) {
        struct part *part = &e->parts[id];
        part->all = e;
        part->forward = (struct forward){
            .node = id, .request = e->call->request, .deadline_ms = deadline, .cb = everyone_on_reply};
        if (everyone_concerns(e, id) && node_forward(n, &part->forward) == DKV_OK) {
            e->left++;
        }
    }
}

void everyone_ask(struct router_call *call)
{
    struct node *n = router_node(call->router);
    const struct request *q = &call->request;
    if (q->shard != 0 && map_shard(node_map(n), q->shard) == NULL) {
        router_fail(call, DKV_BAD_REQUEST, "there is no such shard");
        return;
    }
    struct everyone *e = mem_zalloc(1, sizeof *e);
    if (e == NULL) {
        router_fail(call, DKV_NO_MEMORY, NULL);
        return;
    }
    everyone_do_here(n, q);
    e->call = call;
    e->left = 1; /* this node's own part */
    e->parts[node_self(n)].done = everyone_concerns(e, node_self(n));
    if (!q->forwarded) {
        everyone_ask_others(e, n);
    }
    everyone_part_done(e);
}
