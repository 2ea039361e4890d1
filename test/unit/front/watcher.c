/* watcher.c - see watcher.h. */
#include "unit/front/watcher.h"

#include "lib/asserts.h"
#include "proto/pack.h"
#include "proto/watched.h"
#include "unit/front/ask.h"
#include "unit/front/say.h"

#include <inttypes.h>
#include <stdio.h>

static void watcher_see(void *ctx, const struct watched *e)
{
    struct watcher *w = ctx;
    static const char *const names[] = {
        [WATCHED_PUT] = "PUT", [WATCHED_DELETE] = "DELETE", [WATCHED_EXPIRE] = "EXPIRE"};
    uint64_t place = e->id << 16 | (e->ordinal + 1);
    ck_assert_uint_gt(place, w->last[e->shard]); /* in order, and none twice */
    w->last[e->shard] = place;
    buf_printf(&w->seen, "%s %.*s%s%.*s v%" PRIu64 "\n", names[e->kind], (int)e->key.len,
               (const char *)e->key.data, e->value.len > 0 ? "=" : "", (int)e->value.len,
               (const char *)e->value.data, e->version);
    w->events++;
    w->n++;
}

static void watcher_done(struct router_call *call, const struct reply *reply)
{
    struct watcher *w = CONTAINER(call, struct watcher, call);
    w->asked = false;
    w->err = reply->err;
    w->answered_ms = w->world->now_ms;
    w->events = 0;
    snprintf(w->detail, sizeof w->detail, "%.*s", (int)reply->detail.len,
             reply->detail.len == 0 ? "" : (const char *)reply->detail.data);
    if (reply->err == DKV_OK || reply->err == DKV_COMPACTED) {
        buf_reset(&w->cursor);
        buf_put(&w->cursor, reply->token);
        ck_assert_uint_gt(reply->token.len, 0);
    }
    if (reply->err == DKV_OK) {
        struct pack_doc *doc = pack_doc_new();
        ck_assert_int_eq(watched_each(doc, reply->value, watcher_see, w), DKV_OK);
        pack_doc_free(doc);
    }
}

void watcher_begin(struct watcher *w, uint32_t node)
{
    ck_assert(!w->asked);
    w->asked = true;
    w->call = (struct router_call){.request = w->q, .cb = watcher_done};
    w->call.request.op = OP_WATCH;
    w->call.request.token = buf_slice(&w->cursor);
    router_submit(w->world->hosts[node].router, &w->call);
}

dkv_err watcher_wait(struct watcher *w)
{
    for (uint64_t end = w->world->now_ms + 60000; w->asked && w->world->now_ms < end;) {
        world_step(w->world, w->world->now_ms + 1);
    }
    ck_assert(!w->asked);
    return w->err;
}

dkv_err watcher_poll(struct watcher *w, uint32_t node)
{
    watcher_begin(w, node);
    return watcher_wait(w);
}

void watcher_init(struct watcher *w, struct world *world, const char *key, bool by_prefix)
{
    *w = (struct watcher){.world = world};
    w->q = (struct request){.key = slice_str(key), .by_prefix = by_prefix, .timeout_ms = 1000};
}

const char *watcher_said(struct watcher *w, char out[512])
{
    snprintf(out, 512, "%s", buf_text(&w->seen));
    buf_reset(&w->seen);
    return out;
}

void watcher_fini(struct watcher *w)
{
    buf_fini(&w->cursor);
    buf_fini(&w->seen);
}

void do_put(struct world *w, uint32_t node, const char *key, const char *value)
{
    struct said s = {0};
    struct request q = put(key, value);
    ck_assert_str_eq(strncmp(say(w, node, &q, &s), "ok", 2) == 0 ? "ok" : s.text, "ok");
    said_fini(&s);
}

void do_large_puts(struct world *w, uint32_t node, const char *key, unsigned n)
{
    static char large[30 * 1024 + 1];
    memset(large, 'x', sizeof large - 1);
    for (unsigned i = 0; i < n; i++) {
        do_put(w, node, key, large);
    }
}

void find_here_and_elsewhere(struct world *w, uint32_t node, char here[16], char elsewhere[16])
{
    here[0] = '\0';
    elsewhere[0] = '\0';
    for (uint32_t shard = 1; here[0] == '\0' || elsewhere[0] == '\0'; shard++) {
        ck_assert_uint_lt(shard, w->map->shard_count);
        key_in(w, shard, world_replica(w, node, shard) != NULL ? here : elsewhere);
    }
}
