/* rules_watch.c - what a watcher heard: every change once, in order. */
#include "base/mem.h"
#include "check/rules_internal.h"

#include <inttypes.h>

static bool watch_covers(const struct rules *r, const struct fact_watch *w, uint32_t key)
{
    if (!w->is_prefix) {
        return key == w->key;
    }
    return slice_has_prefix(history_key_name(r->history, key), history_key_name(r->history, w->key));
}

/* Of two events of one watcher and shard, one heard right after the other. */
static void watch_check_order(struct rules *r, const struct fact *before, const struct fact *after)
{
    struct buf *out = NULL;
    if (after->id < before->id) {
        out = rules_break(r, "watch", before->line, after->line);
    }
    if (out != NULL) {
        buf_printf(out, "id %" PRIu64 " was heard after %" PRIu64 " of the same shard", after->id,
                   before->id);
    }
}

/* Of two events of one watcher and key, by id. */
static void watch_check_versions(struct rules *r, const struct fact *before, const struct fact *after)
{
    struct buf *out = NULL;
    bool gone = before->value.kind == MODEL_MISSING;
    uint64_t expected = gone ? 1 : before->version + (after->value.kind != MODEL_MISSING);
    if (after->id == before->id) {
        out = rules_break(r, "watch", before->line, after->line);
        if (out != NULL) {
            rules_put_key(r, after->key, out);
            buf_printf(out, " at id %" PRIu64 " was heard twice", after->id);
        }
    } else if (before->version != 0 && after->version != 0 && after->version != expected) {
        out = rules_break(r, "watch", before->line, after->line);
        if (out != NULL) {
            rules_put_key(r, after->key, out);
            buf_printf(out, " went from version %" PRIu64 " to %" PRIu64 "; %" PRIu64 " was due",
                       before->version, after->version, expected);
        }
    }
}

static int rules_by_watcher_and_shard(const struct fact *a, const struct fact *b)
{
    int order = rules_cmp(a->client, b->client);
    return order != 0 ? order : rules_cmp(a->shard, b->shard);
}

static int rules_by_watcher_and_key(const struct fact *a, const struct fact *b)
{
    int order = rules_cmp(a->client, b->client);
    order = order != 0 ? order : rules_cmp(a->key, b->key);
    return order != 0 ? order : rules_cmp(a->id, b->id);
}

/* Was this change heard by this client? events are sorted by client, key and id. */
static bool watch_heard(const struct rules *r, const uint32_t *events, uint32_t n, const struct fact *change)
{
    uint32_t at = rules_rank(r, events, n, rules_by_watcher_and_key, change);
    return at < n && rules_by_watcher_and_key(facts_get(r->facts, events[at]), change) == 0;
}

static void watch_check_change(struct rules *r, const struct fact_watch *w, const struct fact *write,
                               const uint32_t *events, uint32_t n)
{
    struct fact change = *write;
    change.client = w->client;
    if (write->id <= facts_place(r->facts, w->from, write->shard) ||
        write->id > facts_place(r->facts, w->to, write->shard) || watch_heard(r, events, n, &change)) {
        return;
    }
    struct buf *out = rules_break(r, "watch", w->line, write->line);
    if (out != NULL) {
        buf_printf(out, "id %" PRIu64 " of ", write->id);
        rules_put_key(r, write->key, out);
        buf_printf(out, " was not heard");
    }
}

/* Every acknowledged change between the beginning and the end of each watch was heard. */
static void watch_check_whole(struct rules *r, const uint32_t *events, uint32_t n)
{
    for (uint32_t i = 0; i < facts_watches(r->facts); i++) {
        const struct fact_watch *w = facts_watch(r->facts, i);
        for (uint32_t k = 0; k < r->write_count; k++) {
            const struct fact *write = facts_get(r->facts, r->writes[k]);
            if (write->shard != 0 && watch_covers(r, w, write->key)) {
                watch_check_change(r, w, write, events, n);
            }
        }
    }
}

dkv_err rules_check_watches(struct rules *r)
{
    uint32_t n;
    uint32_t *events = rules_select(r, BIT(FACT_EVENT), &n);
    if (events == NULL) {
        return DKV_NO_MEMORY;
    }
    rules_sort(r, events, n, rules_by_watcher_and_shard); /* stable: as they were heard */
    for (uint32_t i = 1; i < n; i++) {
        const struct fact *a = facts_get(r->facts, events[i - 1]);
        const struct fact *b = facts_get(r->facts, events[i]);
        if (rules_by_watcher_and_shard(a, b) == 0) {
            watch_check_order(r, a, b);
        }
    }
    rules_sort(r, events, n, rules_by_watcher_and_key);
    for (uint32_t i = 1; i < n; i++) {
        const struct fact *a = facts_get(r->facts, events[i - 1]);
        const struct fact *b = facts_get(r->facts, events[i]);
        if (a->client == b->client && a->key == b->key) {
            watch_check_versions(r, a, b);
        }
    }
    watch_check_whole(r, events, n);
    mem_free(events);
    return DKV_OK;
}
