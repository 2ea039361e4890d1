/* local_ready.c - does a local cluster serve? */
#include "client/client.h"
#include "dkvctl/local.h"
#include "proto/pack.h"
#include "proto/shard_view.h"

#define LOCAL_ASK_MS 2500u /* a status waits a second for a node that is paused */

/* Ask node i alone. */
static dkv_err local_ask(const struct local *l, unsigned i, enum op op, struct reply *rep, struct buf *keep)
{
    struct address endpoint = {.host = "127.0.0.1", .port = (uint16_t)(l->client_port + i - 1)};
    const struct client_config config = {
        .endpoints = &endpoint, .endpoint_count = 1, .timeout_ms = LOCAL_ASK_MS};
    return client_call_wait(&config, &(struct request){.op = op}, rep, keep);
}

/* It serves, votes, and knows the leaders of its shards. */
static bool local_is_healthy(const struct local *l, unsigned i)
{
    struct reply rep;
    struct buf keep = {0};
    bool ok = false;
    const struct pack_value *root = NULL;
    struct pack_doc *doc = pack_doc_new();
    bool healthy = doc != NULL && local_ask(l, i, OP_HEALTH, &rep, &keep) == DKV_OK &&
                   pack_parse(doc, rep.value, &root) == DKV_OK && pack_get_bool(pack_find(root, "ok"), &ok) &&
                   ok;
    pack_doc_free(doc);
    buf_fini(&keep);
    return healthy;
}

/* Every shard has a leader, says node i. */
static bool local_is_led(const struct local *l, unsigned i)
{
    struct reply rep;
    struct buf keep = {0};
    struct shard_view v;
    struct status_view s = {0};
    bool led = local_ask(l, i, OP_STATUS, &rep, &keep) == DKV_OK && status_view_read(&s, &rep) == DKV_OK &&
               s.count == l->shards;
    for (uint32_t k = 0; led && k < s.count; k++) {
        led = status_view_at(&s, k, &v) && v.leader.len > 0;
    }
    status_view_fini(&s);
    buf_fini(&keep);
    return led;
}

bool local_is_ready(const struct local *l)
{
    unsigned asked = 0;
    for (unsigned i = 1; i <= l->nodes; i++) {
        pid_t pid = 0;
        enum local_state state = local_state(l, i, &pid);
        if (!local_is_found(state) || (state == LOCAL_UP && !local_is_healthy(l, i))) {
            return false;
        }
        asked = state == LOCAL_UP ? i : asked;
    }
    return asked > 0 && local_is_led(l, asked);
}
