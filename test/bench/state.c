/* state.c - speed and memory of a shard's state: single commands at a given number of keys, and the largest
 * entries there may be.
 *
 *   bench_state [KEYS [VALUE_BYTES]]        1,000,000 keys of 16 bytes, values of 256 bytes
 *
 * One line per measurement, key=value. Commands are on keys in random order; their times are elapsed ones,
 * the making of key and command included. Those of large entries are processor time: waiting for the
 * processor is no work. Memory is what the allocator gave out. */
#include "base/limits.h"
#include "base/mem.h"
#include "base/rng.h"
#include "lib/allocated.h"
#include "lib/ring_of.h"
#include "proto/txn.h"
#include "store/state.h"
#include "topo/ring.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define BENCH_SHARD    1u
#define BENCH_SAMPLES  400000u
#define BENCH_ENTRIES  200u
#define BENCH_CLIENTS  64u
#define BENCH_WINDOW   16u /* writes of a client whose answers it has not confirmed */
#define BENCH_KEYS_MAX 20000000u
#define BENCH_KEY_SIZE 32u

struct bench {
    struct ring *ring;
    struct state *state;
    struct rng rng;
    uint64_t keys;
    size_t value_bytes;
    uint64_t writes; /* with an identity */
    struct buf body;
    uint32_t *samples; /* nanoseconds */
    size_t n;
};

static uint64_t bench_ns(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static int bench_order(const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *)a;
    uint32_t right = *(const uint32_t *)b;
    return (left > right) - (left < right);
}

static void bench_report(struct bench *b, const char *name)
{
    qsort(b->samples, b->n, sizeof b->samples[0], bench_order);
    printf("op=%s n=%zu p50_ns=%u p99_ns=%u max_us=%u\n", name, b->n, b->samples[b->n / 2],
           b->samples[b->n * 99 / 100], b->samples[b->n - 1] / 1000);
    fflush(stdout);
    b->n = 0;
}

static struct slice bench_name(const char *prefix, uint64_t i, char text[BENCH_KEY_SIZE])
{
    snprintf(text, BENCH_KEY_SIZE, "%s:%012" PRIu64, prefix, i * 618033988751u % 1000000000000u);
    return slice_str(text);
}

static void bench_apply(struct bench *b, struct command *c)
{
    struct state_result out;
    uint64_t index = state_index(b->state) + 1;
    c->log_time = index / 100;
    state_apply(b->state, index, c, &out);
    ensure(out.err == DKV_OK);
}

/* ---- single commands ---------------------------------------------------------------------------------- */

static void bench_get(struct bench *b, struct slice key)
{
    struct state_item item;
    dkv_err err = state_get(b->state, key, &item);
    ensure(err == DKV_OK);
}

static struct command bench_put_of(const struct bench *b, uint8_t version, struct slice key)
{
    static const uint8_t value[VALUE_BYTES_MAX];
    return (struct command){
        .version = version, .op = COMMAND_PUT, .key = key, .value = slice_of(value, b->value_bytes)};
}

static void bench_put_1(struct bench *b, struct slice key)
{
    struct command c = bench_put_of(b, 1, key);
    bench_apply(b, &c);
}

static void bench_put_2(struct bench *b, struct slice key)
{
    struct command c = bench_put_of(b, 2, key);
    bench_apply(b, &c);
}

static void bench_put_ttl(struct bench *b, struct slice key)
{
    struct command c = bench_put_of(b, 2, key);
    c.ttl_ms = 1000000 + rng_below(&b->rng, 1000000);
    bench_apply(b, &c);
}

static void bench_put_once(struct bench *b, struct slice key)
{
    struct command c = bench_put_of(b, 2, key);
    uint64_t sequence = ++b->writes / BENCH_CLIENTS + 1;
    c.id = (struct write_id){.client = "bench",
                             .sequence = sequence,
                             .lowest_unanswered = sequence > BENCH_WINDOW ? sequence - BENCH_WINDOW : 1,
                             .not_after = state_log_time(b->state) + WRITE_LIFE_MS};
    c.id.client[15] = (uint8_t)(b->writes % BENCH_CLIENTS);
    bench_apply(b, &c);
}

static void bench_time(struct bench *b, const char *name, void (*op)(struct bench *b, struct slice key))
{
    for (uint64_t i = 0; i < BENCH_SAMPLES; i++) {
        char text[BENCH_KEY_SIZE];
        uint64_t key = rng_below(&b->rng, b->keys);
        uint64_t from = bench_ns(CLOCK_MONOTONIC);
        op(b, bench_name("key", key, text));
        b->samples[b->n++] = (uint32_t)(bench_ns(CLOCK_MONOTONIC) - from);
    }
    bench_report(b, name);
}

/* ---- the largest entries ------------------------------------------------------------------------------ */

/* So many keys that stand together, behind all others, and where they stand in this round. */
static void bench_put_many(struct bench *b, uint64_t n, uint64_t ttl_ms)
{
    for (uint64_t i = 0; i < n; i++) {
        char text[BENCH_KEY_SIZE];
        struct command c = bench_put_of(b, 2, bench_name("many", i, text));
        c.ttl_ms = ttl_ms;
        bench_apply(b, &c);
    }
}

static void bench_sample(struct bench *b, struct command *c)
{
    uint64_t from = bench_ns(CLOCK_THREAD_CPUTIME_ID);
    bench_apply(b, c);
    b->samples[b->n++] = (uint32_t)(bench_ns(CLOCK_THREAD_CPUTIME_ID) - from);
}

static void bench_delete_prefix(struct bench *b)
{
    for (unsigned i = 0; i < BENCH_ENTRIES; i++) {
        struct command c = {.version = 2, .op = COMMAND_DELETE_PREFIX, .key = slice_str("many")};
        bench_put_many(b, DELETE_PREFIX_KEYS_MAX, TTL_NONE);
        bench_sample(b, &c);
    }
    bench_report(b, "delete_prefix_500");
}

/* Keys from all over the tree are due at once. */
static void bench_expire(struct bench *b)
{
    for (unsigned i = 0; i < BENCH_ENTRIES; i++) {
        struct command c = {.version = 2, .op = COMMAND_EXPIRE};
        uint64_t before = state_keys(b->state);
        for (unsigned k = 0; k < EXPIRE_KEYS_MAX; k++) {
            char text[BENCH_KEY_SIZE];
            struct command put = bench_put_of(b, 2, bench_name("key", b->keys + k * 7919u + i, text));
            put.ttl_ms = 1;
            bench_apply(b, &put);
        }
        for (unsigned k = 0; k < 200; k++) {
            state_skip(b->state, state_index(b->state) + 1); /* log time goes on */
        }
        bench_sample(b, &c);
        ensure(state_keys(b->state) == before);
    }
    bench_report(b, "expire_256");
}

static void bench_put_op(struct bench *b, enum txn_op_kind kind)
{
    static const uint8_t value[VALUE_BYTES_MAX];
    char text[BENCH_KEY_SIZE];
    const char *set = kind == TXN_INCR ? "sum" : "key";
    struct txn_op op = {.kind = kind, .key = bench_name(set, rng_below(&b->rng, b->keys), text)};
    op.value = kind == TXN_PUT ? slice_of(value, b->value_bytes) : (struct slice){0};
    op.delta = 1;
    txn_put_op(&b->body, &op);
}

/* So many operations of a kind, the last one of another. */
static void bench_txn(struct bench *b, uint32_t n, enum txn_op_kind kind, enum txn_op_kind last)
{
    static const char *const names[] = {
        [TXN_GET] = "gets", [TXN_PUT] = "puts", [TXN_DELETE] = "deletes", [TXN_INCR] = "incrs"};
    char name[64];
    for (unsigned i = 0; i < BENCH_ENTRIES; i++) {
        buf_reset(&b->body);
        txn_put_counts(&b->body, &(struct txn_counts){.then_ops = n});
        for (unsigned k = 0; k < n; k++) {
            bench_put_op(b, k + 1 < n ? kind : last);
        }
        struct command c = {.version = 2, .op = COMMAND_TXN, .value = buf_slice(&b->body)};
        bench_sample(b, &c);
    }
    snprintf(name, sizeof name, "txn_%u_%s_%s", n, names[kind], names[last]);
    bench_report(b, name);
}

/* ---- memory ------------------------------------------------------------------------------------------- */

/* Keys in ascending order when step is 1. */
static void bench_load(struct bench *b, const char *name, uint64_t ttl_ms, uint64_t step)
{
    size_t before = allocated();
    b->state = state_new(BENCH_SHARD, b->ring);
    ensure(b->state != NULL);
    for (uint64_t i = 0; i < b->keys; i++) {
        char text[BENCH_KEY_SIZE];
        struct slice key = bench_name("key", i, text);
        if (step == 1) {
            key = slice_of(text, (size_t)snprintf(text, sizeof text, "key:%012" PRIu64, i));
        }
        struct command c = bench_put_of(b, ttl_ms == TTL_NONE ? 1 : 2, key);
        c.ttl_ms = ttl_ms == TTL_NONE ? TTL_NONE : ttl_ms + rng_below(&b->rng, ttl_ms);
        bench_apply(b, &c);
    }
    double bytes = (double)(allocated() - before) / (double)b->keys;
    double data = (double)state_bytes(b->state) / (double)b->keys;
    printf("load=%s n=%" PRIu64 " bytes_per_key=%.1f data=%.0f overhead=%.1f said=%.1f\n", name, b->keys,
           bytes, data, bytes - data, (double)state_memory(b->state) / (double)b->keys);
    fflush(stdout);
}

static void bench_loads(struct bench *b)
{
    bench_load(b, "in_order", TTL_NONE, 1);
    state_free(b->state);
    bench_load(b, "with_ttl", 1u << 30, 0);
    state_free(b->state);
    bench_load(b, "at_random", TTL_NONE, 0);
}

int main(int argc, char **argv)
{
    struct bench b = {.rng = {1}, .keys = 1000000, .value_bytes = 256};
    b.keys = argc > 1 ? strtoull(argv[1], NULL, 10) : b.keys;
    b.value_bytes = argc > 2 ? strtoull(argv[2], NULL, 10) : b.value_bytes;
    if (b.keys == 0 || b.keys > BENCH_KEYS_MAX || b.value_bytes > 1024 || argc > 3) {
        fprintf(stderr,
                "usage: bench_state [KEYS [VALUE_BYTES]]   1 to %u keys, values of up to 1024 bytes\n",
                BENCH_KEYS_MAX);
        return 2;
    }
    b.ring = ring_of(BENCH_SHARD, 16);
    b.samples = mem_zalloc(BENCH_SAMPLES, sizeof b.samples[0]);
    if (b.ring == NULL || b.samples == NULL) {
        return 1;
    }
    bench_loads(&b);
    bench_time(&b, "get", bench_get);
    bench_time(&b, "put_version_1", bench_put_1);
    bench_time(&b, "put_version_2", bench_put_2);
    bench_time(&b, "put_once", bench_put_once);
    bench_time(&b, "put_ttl", bench_put_ttl);
    bench_delete_prefix(&b);
    bench_expire(&b);
    bench_txn(&b, TXN_OPS_MAX, TXN_PUT, TXN_PUT);
    bench_txn(&b, TXN_OPS_MAX, TXN_GET, TXN_GET);
    bench_txn(&b, TXN_OPS_MAX, TXN_INCR, TXN_INCR);
    bench_txn(&b, TXN_MIXED_MAX, TXN_PUT, TXN_INCR);
    bench_txn(&b, TXN_MIXED_MAX, TXN_INCR, TXN_INCR);
    state_free(b.state);
    ring_free(b.ring);
    buf_fini(&b.body);
    mem_free(b.samples);
    return 0;
}
