/* scan.c - a page from one shard, and the merge of the pages of all.
 *
 * Both directions are one: a key comes "before" another when the scan gets there first. The cursor differs:
 * upwards it is the first key that was left out, downwards the last one that was not (as `from` has it). */
#include "front/scan.h"

#include "base/limits.h"
#include "base/mem.h"
#include "front/admit.h"
#include "front/bulkhead.h"
#include "front/gather.h"
#include "proto/pack.h"

#define ITEM_OVERHEAD 32u /* bytes of a page at most, for one item besides its key and value */

/* ---- what a page may hold ----------------------------------------------------------------------------- */

struct page_limits {
    uint32_t keys;
    uint32_t bytes;
};

static struct page_limits page_limits(const struct request *q)
{
    bool any_keys = q->limit == 0 || q->limit > SCAN_KEYS_MAX;
    bool any_bytes = q->limit_bytes == 0 || q->limit_bytes > SCAN_BYTES_MAX;
    return (struct page_limits){
        .keys = any_keys ? SCAN_KEYS_MAX : q->limit,
        .bytes = any_bytes ? SCAN_BYTES_MAX : q->limit_bytes,
    };
}

static uint64_t page_cost(const struct state_item *item)
{
    return (uint64_t)item->key.len + item->value.len + ITEM_OVERHEAD;
}

/* Does the scan end before this key? */
static bool page_ends(const struct request *q, struct slice key)
{
    if (q->to.len == 0) {
        return false;
    }
    return q->reverse ? slice_cmp(key, q->to) < 0 : slice_cmp(key, q->to) >= 0;
}

/* ---- writing a page ----------------------------------------------------------------------------------- */

static void page_put_item(struct buf *items, const struct state_item *item, bool keys_only)
{
    pack_put_array(items, keys_only ? 1 : 4);
    pack_put_bin(items, item->key);
    if (!keys_only) {
        pack_put_bin(items, item->value);
        pack_put_u64(items, item->id);
        pack_put_u64(items, item->version);
    }
}

/* next: where to go on; empty: this is the end. */
static void page_put(struct buf *body, const struct buf *items, uint32_t n, struct slice next)
{
    pack_put_map(body, next.len > 0 ? 2 : 1);
    pack_put_str(body, "items");
    pack_put_array(body, n);
    buf_put(body, buf_slice(items));
    if (next.len > 0) {
        pack_put_str(body, "next");
        pack_put_bin(body, next);
    }
    if (!buf_ok(items)) {
        body->failed = true;
    }
}

/* ---- one shard ---------------------------------------------------------------------------------------- */

struct page {
    const struct request *q;
    struct page_limits limits;
    struct buf items;
    uint32_t n;
    uint64_t cost;
    struct slice last; /* key put last; of the state, as next */
    struct slice next; /* empty: the scan is at its end */
};

static bool page_visit(void *ctx, const struct state_item *item)
{
    struct page *p = ctx;
    struct state_item shown = *item;
    if (page_ends(p->q, item->key)) {
        return false;
    }
    if (p->n >= p->limits.keys || p->cost >= p->limits.bytes) {
        p->next = p->q->reverse ? p->last : item->key;
        return false;
    }
    if (p->q->keys_only) {
        shown.value = slice_of(NULL, 0);
    }
    page_put_item(&p->items, &shown, p->q->keys_only);
    p->n++;
    p->cost += page_cost(&shown);
    p->last = item->key;
    return true;
}

void scan_shard(const struct request *q, const struct state *state, struct buf *body)
{
    struct page p = {.q = q, .limits = page_limits(q)};
    if (q->reverse) {
        state_scan_down(state, q->key, q->from, page_visit, &p);
    } else {
        state_scan(state, q->key, q->from, page_visit, &p);
    }
    page_put(body, &p.items, p.n, p.next);
    buf_fini(&p.items);
}

/* ---- all shards --------------------------------------------------------------------------------------- */

/* A key of the page to be, with its bytes behind it. */
struct kept {
    struct link link;
    struct state_item item;
};

struct merge {
    struct router_call *call; /* the one to answer */
    struct page_limits limits;
    struct page_limits share; /* of one shard */
    bool narrows;             /* every node knows the end of a range */
    struct link kept;         /* in the order of the scan */
    uint32_t n;
    uint64_t cost;
    struct buf bound; /* the cursor behind what is complete so far; empty: all is */
    struct pack_doc *doc;
    struct buf body; /* of the answer */
    dkv_err err;
    struct buf detail;
};

static void merge_drop(struct merge *m, struct kept *k)
{
    list_remove(&k->link);
    m->n--;
    m->cost -= page_cost(&k->item);
    mem_free(k);
}

static void merge_release(void *ctx)
{
    struct merge *m = ctx;
    while (!list_empty(&m->kept)) {
        merge_drop(m, CONTAINER(m->kept.next, struct kept, link));
    }
    pack_doc_free(m->doc);
    buf_fini(&m->bound);
    buf_fini(&m->body);
    buf_fini(&m->detail);
    mem_free(m);
}

/* Does a come before b in this scan, or later (below or above 0)? */
static int merge_order(const struct merge *m, struct slice a, struct slice b)
{
    return m->call->request.reverse ? slice_cmp(b, a) : slice_cmp(a, b);
}

/* A key at which, or behind which, some shard may have more than it sent. */
static bool merge_is_cut(const struct merge *m, struct slice key)
{
    if (m->bound.len == 0) {
        return false;
    }
    int order = merge_order(m, key, buf_slice(&m->bound));
    return m->call->request.reverse ? order > 0 : order >= 0;
}

/* Nothing behind this cursor is complete. */
static void merge_cut(struct merge *m, struct slice cursor)
{
    if (m->bound.len == 0 || merge_order(m, cursor, buf_slice(&m->bound)) < 0) {
        buf_reset(&m->bound);
        buf_put(&m->bound, cursor);
    }
}

static struct kept *merge_last(const struct merge *m)
{
    return CONTAINER(m->kept.prev, struct kept, link);
}

/* Drop what is cut, then what does not fit the page, which cuts there. */
static void merge_trim(struct merge *m)
{
    while (m->n > 0 && merge_is_cut(m, merge_last(m)->item.key)) {
        merge_drop(m, merge_last(m));
    }
    while (m->n > m->limits.keys ||
           (m->n > 1 && m->cost - page_cost(&merge_last(m)->item) >= m->limits.bytes)) {
        struct kept *last = merge_last(m);
        if (!m->call->request.reverse) {
            merge_cut(m, last->item.key);
        }
        merge_drop(m, last);
        if (m->call->request.reverse) {
            merge_cut(m, merge_last(m)->item.key);
        }
    }
}

/* Keep a copy, in front of where. */
static dkv_err merge_keep(struct merge *m, struct link *where, const struct state_item *item)
{
    struct kept *k = mem_alloc(sizeof *k + item->key.len + item->value.len);
    if (k == NULL) {
        return DKV_NO_MEMORY;
    }
    uint8_t *bytes = (uint8_t *)(k + 1);
    *k = (struct kept){.item = *item};
    k->item.key = slice_of(bytes, item->key.len);
    k->item.value = slice_of(bytes + item->key.len, item->value.len);
    memcpy(bytes, item->key.data, item->key.len);
    if (item->value.len > 0) {
        memcpy(bytes + item->key.len, item->value.data, item->value.len);
    }
    list_push(where, &k->link);
    m->n++;
    m->cost += page_cost(item);
    return DKV_OK;
}

static bool merge_read_item(const struct pack_value *v, bool keys_only, struct state_item *item)
{
    *item = (struct state_item){0};
    bool ok = pack_get_bytes(pack_at(v, 0), &item->key);
    if (!keys_only) {
        ok = ok && pack_get_bytes(pack_at(v, 1), &item->value) && pack_get_u64(pack_at(v, 2), &item->id) &&
             pack_get_u64(pack_at(v, 3), &item->version);
    }
    return ok;
}

/* Its items go among those that are kept. Both stand in the order of the scan, so one pass does it. */
static dkv_err merge_items(struct merge *m, const struct pack_value *items, uint32_t n)
{
    struct link *at = m->kept.next;
    struct slice before = {0};
    dkv_err err = DKV_OK;
    for (uint32_t i = 0; i < n && err == DKV_OK; i++) {
        struct state_item item;
        if (!merge_read_item(pack_at(items, i), m->call->request.keys_only, &item) ||
            (i > 0 && merge_order(m, before, item.key) >= 0)) {
            return DKV_MALFORMED;
        }
        before = item.key;
        if (merge_is_cut(m, item.key)) {
            break;
        }
        while (at != &m->kept && merge_order(m, CONTAINER(at, struct kept, link)->item.key, item.key) < 0) {
            at = at->next;
        }
        err = merge_keep(m, at, &item);
    }
    return err;
}

/* Take over one shard's page. */
static dkv_err merge_page(struct merge *m, struct slice body)
{
    const struct pack_value *page = NULL;
    struct slice next;
    uint32_t n = 0;
    dkv_err err = pack_parse(m->doc, body, &page);
    if (err != DKV_OK) {
        return err;
    }
    const struct pack_value *items = pack_find(page, "items");
    if (!pack_get_array(items, &n) || n > SCAN_KEYS_MAX) {
        return DKV_MALFORMED;
    }
    if (pack_get_bytes(pack_find(page, "next"), &next) && next.len > 0) {
        merge_cut(m, next);
    }
    err = merge_items(m, items, n);
    merge_trim(m);
    return err == DKV_OK && !buf_ok(&m->bound) ? DKV_NO_MEMORY : err;
}

static void merge_ask(void *ctx, uint32_t i, struct request *part, struct buf *keep)
{
    struct merge *m = ctx;
    part->shard = i + 1;
    part->limit = m->share.keys;
    part->limit_bytes = m->share.bytes;
    buf_put(keep, buf_slice(&m->bound));
    if (m->narrows && keep->len > 0 && !page_ends(part, buf_slice(keep))) {
        part->to = buf_slice(keep);
    }
}

static bool merge_take(void *ctx, uint32_t i, const struct reply *reply)
{
    struct merge *m = ctx;
    if (m->err != DKV_OK) {
        return false;
    }
    m->err = reply->err == DKV_OK ? merge_page(m, reply->value) : reply->err;
    if (m->err != DKV_OK) {
        buf_printf(&m->detail, "shard %u: ", i + 1);
        buf_put(&m->detail, slice_or(reply->detail, err_text(m->err)));
    }
    return m->err == DKV_OK;
}

static void merge_finish(void *ctx, struct reply *reply)
{
    struct merge *m = ctx;
    struct buf items = {0};
    for (struct link *at = m->kept.next; at != &m->kept; at = at->next) {
        page_put_item(&items, &CONTAINER(at, struct kept, link)->item, m->call->request.keys_only);
    }
    page_put(&m->body, &items, m->n, buf_slice(&m->bound));
    buf_fini(&items);
    reply->err = m->err == DKV_OK && !buf_ok(&m->body) ? DKV_NO_MEMORY : m->err;
    reply->detail = buf_slice(&m->detail);
    if (reply->err == DKV_OK) {
        reply->value = buf_slice(&m->body);
    }
}

static const struct gather_rules merge_rules = {
    .ask = merge_ask, .take = merge_take, .finish = merge_finish, .release = merge_release};

static void merge_start(struct router_call *call)
{
    const struct map *map = node_map(router_node(call->router));
    uint32_t shards = map->shard_count - 1;
    struct page_limits limits = page_limits(&call->request);
    uint32_t keys = limits.keys * 2 / shards + 16; /* twice the fair share, for an uneven spread */
    uint32_t bytes = limits.bytes * 2 / shards + 1024;
    struct merge *m = mem_zalloc(1, sizeof *m);
    struct pack_doc *doc = pack_doc_new();
    if (m == NULL || doc == NULL) {
        pack_doc_free(doc);
        mem_free(m);
        router_fail(call, DKV_NO_MEMORY, NULL);
        return;
    }
    *m = (struct merge){
        .call = call,
        .limits = limits,
        .share = {.keys = keys < limits.keys ? keys : limits.keys,
                  .bytes = bytes < limits.bytes ? bytes : limits.bytes},
        .narrows = node_level(router_node(call->router)) >= MAP_LEVEL_COMMANDS_2,
        .doc = doc,
    };
    list_init(&m->kept);
    gather_start(call, shards, shards * m->share.keys, &merge_rules, m);
}

void scan_gather(struct router_call *call)
{
    if (admit_level(call)) {
        bulkhead_enter(call, merge_start);
    }
}
