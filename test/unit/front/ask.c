/* ask.c - see ask.h. */
#include "unit/front/ask.h"

#include "lib/asserts.h"
#include "proto/pack.h"
#include "shard/node_internal.h"
#include "shard/snapshot_wire.h"
#include "shard/snapshots.h"

#include <stdio.h>
#include <stdlib.h>

static void asked_read_page(struct asked *a, struct slice body)
{
    struct pack_doc *doc = pack_doc_new();
    const struct pack_value *v = NULL;
    struct slice next;
    ck_assert_int_eq(pack_parse(doc, body, &v), DKV_OK);
    ck_assert(pack_get_array(pack_find(v, "items"), &a->items));
    if (pack_get_bytes(pack_find(v, "next"), &next)) {
        memcpy(a->next, next.data, next.len);
    }
    pack_doc_free(doc);
}

void asked_done(struct router_call *call, const struct reply *reply)
{
    struct asked *a = CONTAINER(call, struct asked, call);
    a->done = true;
    a->reply = *reply;
    if (reply->value.len > 0 && reply->value.len < sizeof a->value) {
        memcpy(a->value, reply->value.data, reply->value.len);
    }
    if (reply->detail.len > 0 && reply->detail.len < sizeof a->detail) {
        memcpy(a->detail, reply->detail.data, reply->detail.len);
    }
    if (reply->token.len > 0 && reply->token.len <= sizeof a->token) {
        memcpy(a->token, reply->token.data, reply->token.len);
        a->token_len = reply->token.len;
    }
    if (reply->node.len < sizeof a->node) {
        memcpy(a->node, reply->node.data, reply->node.len);
    }
    if (call->request.op == OP_SCAN && reply->err == DKV_OK) {
        asked_read_page(a, reply->value);
    }
}

void ask_begin(struct world *w, uint32_t node, struct request request, struct asked *a)
{
    *a = (struct asked){.call = {.request = request, .cb = asked_done}};
    router_submit(w->hosts[node].router, &a->call);
}

void ask(struct world *w, uint32_t node, const struct request *request, struct asked *a)
{
    ask_begin(w, node, *request, a);
    for (uint64_t end = w->now_ms + 20000; !a->done && w->now_ms < end;) {
        world_step(w, w->now_ms + 1);
    }
    ck_assert(a->done);
}

dkv_err put_at(struct world *w, uint32_t node)
{
    struct asked a;
    struct request p = put("k", "v");
    ask(w, node, &p, &a);
    return a.reply.err;
}

dkv_err delete_at(struct world *w, uint32_t node, const char *key)
{
    struct asked a;
    ask(w, node, &(struct request){.op = OP_DELETE, .key = slice_str(key)}, &a);
    return a.reply.err;
}

void fill_noise(struct rng *rng, uint64_t *words, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        words[i] = rng_next(rng);
    }
}

void put_noise(struct world *w, uint32_t node, unsigned keys, size_t bytes)
{
    static uint64_t value[VALUE_BYTES_MAX / 8];
    struct rng rng = {.state = w->now_ms};
    for (unsigned i = 0; i < keys; i++) {
        struct asked a;
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        fill_noise(&rng, value, bytes / 8);
        struct request p = {.op = OP_PUT, .key = slice_str(key), .value = slice_of(value, bytes)};
        ask(w, node, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
}

uint64_t test_seed(void)
{
    const char *seed = getenv("DKV_TEST_SEED");
    return seed != NULL ? strtoull(seed, NULL, 0) : 7;
}

struct world *unstarted(uint32_t nodes, uint32_t shards)
{
    return world_new(test_seed(), nodes, nodes < 3 ? 1 : 3, shards);
}

static bool has_leaders_spread(const struct world *w)
{
    bool all = true;
    for (uint32_t shard = 0; shard < w->map->shard_count; shard++) {
        all = all && world_leader(w, shard) == map_shard(w->map, shard)->replicas[0].node;
    }
    return all;
}

struct world *started(struct world *w)
{
    for (uint32_t i = 1; i <= w->node_count; i++) {
        world_start(w, i);
    }
    pass_ms(w, 5000);
    for (uint64_t end_ms = w->now_ms + 10000; !has_leaders_spread(w); pass_ms(w, 100)) {
        ck_assert_uint_lt(w->now_ms, end_ms);
    }
    return w;
}

struct world *running(uint32_t nodes, uint32_t shards)
{
    return started(unstarted(nodes, shards));
}

struct world *running_large(uint32_t nodes, uint32_t shards)
{
    struct world *w = unstarted(nodes, shards);
    w->segment_bytes = SEGMENT_BYTES;
    w->appends_bytes = LINK_APPENDS_BYTES;
    w->snapshot_bytes = SNAPSHOT_BYTES;
    w->trailing_entries = 0;
    w->piece_bytes = 0;
    return started(w);
}

void pass_ms(struct world *w, uint64_t ms)
{
    for (uint64_t end = w->now_ms + ms; w->now_ms < end;) {
        world_step(w, end);
    }
}

void cut_link(struct world *w, uint32_t a, uint32_t b, bool is_cut)
{
    net_sim_cut(w->net, a, b, is_cut);
    net_sim_cut(w->net, b, a, is_cut);
}

void cut_off(struct world *w, uint32_t node, bool is_cut)
{
    for (uint32_t other = 1; other <= w->node_count; other++) {
        if (other != node) {
            cut_link(w, node, other, is_cut);
        }
    }
}

uint64_t index_of(struct world *w, const char *key)
{
    const struct request q = get(key, READ_LINEARIZABLE);
    struct asked a;
    ask(w, 1, &q, &a);
    return a.reply.index;
}

struct request put(const char *key, const char *value)
{
    return (struct request){
        .op = OP_PUT, .key = slice_str(key), .value = slice_str(value), .timeout_ms = 3000};
}

struct request get(const char *key, enum consistency consistency)
{
    return (struct request){
        .op = OP_GET, .key = slice_str(key), .consistency = consistency, .timeout_ms = 3000};
}

struct request replacement(const char *node)
{
    return (struct request){.op = OP_REPLACE, .key = slice_str(node), .timeout_ms = 3000};
}

void give_up(struct world *w, uint32_t node, const char *name)
{
    struct asked a;
    struct request r = replacement(name);
    ask(w, node, &r, &a);
    ck_assert_msg(a.reply.err == DKV_OK, "%s: %s", err_text(a.reply.err), a.detail);
}

struct request handover(uint32_t shard, const char *node)
{
    return (struct request){.op = OP_TRANSFER, .shard = shard, .key = slice_str(node), .timeout_ms = 3000};
}

const char *key_in(const struct world *w, uint32_t shard, char key[16])
{
    const struct host *up = &w->hosts[1];
    while (!up->up) {
        up++;
    }
    for (unsigned i = 0;; i++) {
        snprintf(key, 16, "k%u", i);
        if (ring_find(node_ring(up->node), slice_str(key)) == shard) {
            return key;
        }
    }
}

struct slice asked_token(const struct asked *a)
{
    return slice_of(a->token, a->token_len);
}

void offer_snapshot(struct world *w, uint32_t to, uint32_t shard, uint32_t from, uint64_t ahead)
{
    struct node *node = w->hosts[to].node;
    struct replica *r = node_replica(node, shard);
    const struct group_status *s = replica_status(r);
    struct message m = {
        .kind = MESSAGE_SNAPSHOT, .group = shard, .from = s->leader, .to = replica_self(r), .term = s->term};
    struct members members;
    struct buf encoded = {0};
    uint8_t words[SNAPSHOT_WORDS_BYTES];
    ck_assert(group_members(replica_group(r), &members, &m.snapshot.conf_index));
    members_encode(&members, &encoded);
    snapshot_words_encode(&(struct snapshot_words){.bytes = 100, .hash = 1}, words);
    m.snapshot.members = buf_slice(&encoded);
    m.snapshot.file = slice_of(words, sizeof words);
    m.snapshot.last_index = s->last + ahead;
    m.snapshot.last_term = s->term;
    snapshots_offered(node->snapshots, r, from, &m, node_now(node));
    buf_fini(&encoded);
}
