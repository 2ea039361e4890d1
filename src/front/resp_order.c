/* resp_order.c - see resp_order.h. Two keys with one hash are taken for the same, which costs a wait.
 *
 * Of the keys in a bucket that are one, the first is free, and if it is only read those behind it are, too,
 * up to the first that is written; unless they were answered early (order_leave()). */
#include "base/mem.h"
#include "front/resp_bundle.h"
#include "front/resp_internal.h"

#define ORDER_BITS_MIN 12u

bool order_init(struct resp_keys *keys)
{
    *keys = (struct resp_keys){.bits = ORDER_BITS_MIN};
    keys->buckets = mem_zalloc((size_t)1 << keys->bits, sizeof *keys->buckets);
    return keys->buckets != NULL;
}

void order_fini(struct resp_keys *keys)
{
    mem_free(keys->buckets);
}

bool order_allows(const struct resp_order *order, const struct resp_turn *turn)
{
    if (turn->is_wide) {
        return order->writes == 0 && (!turn->writes || order->reads == 0);
    }
    return order->wide_writes == 0 && (!turn->writes || order->wide_reads == 0);
}

static void order_count(struct resp_order *order, const struct resp_turn *turn, uint32_t n)
{
    order->reads += turn->writes ? 0 : n;
    order->writes += turn->writes ? n : 0;
    order->wide_reads += turn->is_wide && !turn->writes ? n : 0;
    order->wide_writes += turn->is_wide && turn->writes ? n : 0;
}

static struct link *order_bucket(const struct resp_key *key)
{
    const struct conn *c = key->ask->ask.conn;
    const struct resp_keys *keys = &c->door->resp.keys;
    uint64_t mixed = (key->hash ^ c->as.resp.id) * keys->secret; /* its highest bits depend on all */
    struct link *bucket = &keys->buckets[mixed >> (64 - keys->bits)];
    if (bucket->next == NULL) {
        list_init(bucket);
    }
    return bucket;
}

/* Twice as many buckets. The keys of one keep their order. Without memory it stays as it is. */
static void order_grow(struct resp_keys *keys)
{
    struct link *former = keys->buckets;
    size_t count = (size_t)1 << keys->bits;
    struct link *buckets = mem_zalloc(2 * count, sizeof *buckets);
    if (buckets == NULL) {
        return;
    }
    keys->buckets = buckets;
    keys->bits++;
    for (size_t i = 0; i < count; i++) {
        for (struct link *item = list_pop(&former[i]); item != NULL; item = list_pop(&former[i])) {
            list_push(order_bucket(CONTAINER(item, struct resp_key, link)), item);
        }
    }
    mem_free(former);
}

/* The same key of the same connection, from item on, forwards or backwards; NULL: there is none. */
static struct resp_key *order_find(struct link *bucket, struct link *item, const struct resp_key *key,
                                   bool forwards)
{
    for (; item != bucket; item = forwards ? item->next : item->prev) {
        struct resp_key *other = CONTAINER(item, struct resp_key, link);
        if (other->hash == key->hash && other->ask->ask.conn == key->ask->ask.conn) {
            return other;
        }
    }
    return NULL;
}

static void order_enter(struct resp_key *key)
{
    struct resp_ask *a = key->ask;
    struct link *bucket = order_bucket(key);
    const struct resp_key *last = order_find(bucket, bucket->prev, key, false);
    if (last != NULL && last->ask == a) {
        return;
    }
    key->is_free = last == NULL || (last->is_free && !last->ask->turn.writes && !a->turn.writes);
    a->turn.wanted += !key->is_free;
    a->turn.most = key == a->keys ? BUNDLE_MAX : 0; /* else it is about a second tag */
    list_push(bucket, &key->link);
}

void order_begin(struct resp_ask *a)
{
    struct resp_keys *keys = &a->ask.conn->door->resp.keys;
    keys->n += a->turn.keys;
    if (keys->n > (size_t)2 << keys->bits) {
        order_grow(keys);
    }
    order_count(&a->ask.conn->as.resp.order, &a->turn, 1);
    a->turn.is_in = true;
    for (uint32_t i = 0; i < a->turn.keys; i++) {
        a->keys[i].ask = a;
        order_enter(&a->keys[i]);
    }
    if (a->turn.wanted == 0) {
        door_ask(&a->ask);
    } else {
        door_hold(&a->ask);
    }
}

enum order_finds order_hear(struct resp_ask *a, uint64_t index)
{
    bool is_old = false;
    for (uint32_t i = 0; i < a->turn.keys; i++) {
        struct resp_key *key = &a->keys[i];
        bool was_in = key->link.next != NULL;
        if (index != 0 && was_in && order_find(order_bucket(key), key->link.prev, key, false) != NULL) {
            key->is_free = false;
            a->turn.wanted++;
        }
        if (index != 0 && index < key->index) {
            is_old = true;
            key->index = 0; /* what is asked now is newer; and two keys with one hash may be on two shards */
        }
    }
    if (a->turn.wanted > 0) {
        return ORDER_EARLY;
    }
    a->turn.index = index;
    return is_old ? ORDER_OLD : ORDER_KEPT;
}

/* True: that was the last one its command waited for. */
static bool order_set_free(struct resp_key *key)
{
    key->is_free = true;
    return --key->ask->turn.wanted == 0;
}

/* A command that is free now, and those behind it that can go with it. */
static void order_go_together(struct link *bucket, const struct resp_key *key)
{
    struct bundle_row row;
    for (bool goes_on = bundle_begin(&row, key->ask); goes_on;) {
        key = order_find(bucket, key->link.next, key, true);
        goes_on = key != NULL && bundle_add(&row, key->ask);
    }
    for (uint32_t i = 1; i < row.taken; i++) {
        (void)order_set_free(&row.asks[i]->keys[0]);
    }
    bundle_send(&row);
}

/* key has left: the next is free, or all that are only read up to one that is written. Reads that are asked
 * again may overtake each other again: so only twice as many go as have just kept their order, or n of them
 * would cost n * n requests. */
static void order_leave(const struct resp_key *key)
{
    struct link *bucket = order_bucket(key);
    struct resp_key *next = order_find(bucket, bucket->next, key, true);
    uint32_t kept = key->kept + 1;
    uint64_t room = key->ask->turn.writes ? UINT64_MAX : 2 * (uint64_t)kept;
    if (next != NULL) {
        uint64_t index = key->ask->turn.index > key->index ? key->ask->turn.index : key->index;
        next->index = index > next->index ? index : next->index;
        next->kept = next->is_free ? kept : 0;
    }
    bool writes = next != NULL && next->ask->turn.writes;
    for (; room > 0 && next != NULL && !next->is_free && next->ask->turn.writes == writes; room--) {
        struct resp_key *after = writes ? NULL : order_find(bucket, next->link.next, key, true);
        if (order_set_free(next)) {
            order_go_together(bucket, next);
        }
        next = after;
    }
}

void order_end(struct resp_ask *a)
{
    struct conn *c = a->ask.conn;
    if (!a->turn.is_in) {
        return;
    }
    a->turn.is_in = false;
    c->door->resp.keys.n -= a->turn.keys;
    order_count(&c->as.resp.order, &a->turn, UINT32_MAX); /* one less */
    for (uint32_t i = 0; i < a->turn.keys; i++) {
        bool was_in = a->keys[i].link.next != NULL;
        list_remove(&a->keys[i].link);
        if (was_in && c->stream != NULL) {
            order_leave(&a->keys[i]);
        }
    }
}
