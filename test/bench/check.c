/* check.c - speed and memory of the linearizability checker.
 *
 *   bench_check [OPERATIONS [KEYS [CLIENTS [FILE]]]]     1,000,000 operations, 1,000 keys, 10 clients a key
 *
 * Every key has clients of its own that are always busy, so that many operations overlap at any time: 40 %
 * gets, 30 % puts, 10 % each of delete, cas and incr; 2 % end with an unknown outcome, half of which took
 * effect. The history is linearizable. Then one get of the first key is added that has seen a value which
 * was overwritten long ago, and the window is found. With FILE the good history is written there as dkvctl
 * check reads it. One line per measurement, key=value. */
#include "base/mem.h"
#include "base/rng.h"
#include "check/check.h"
#include "check/record.h"
#include "lib/allocated.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define BENCH_CLIENTS_MAX 1000u
#define BENCH_VALUES      8u /* of each key at a time, so that a cas has a chance */

struct bench_client {
    struct model_op op;
    uint64_t call;
    uint64_t effect;
    uint64_t ret;
    uint32_t id;
};

struct bench {
    struct history *history;
    struct rng rng;
    struct bench_client clients[BENCH_CLIENTS_MAX];
    uint32_t client_count;
    uint64_t serial; /* every put writes a new value */
    struct model_value recent[BENCH_VALUES];
};

static double bench_now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static struct model_value bench_new_value(struct bench *b)
{
    char text[32];
    int len = snprintf(text, sizeof text, "value-%" PRIu64, b->serial);
    struct model_value v = history_value(b->history, slice_of(text, (size_t)len));
    b->recent[b->serial++ % BENCH_VALUES] = v;
    return v;
}

/* The client's next operation, after at. */
static void bench_call(struct bench *b, struct bench_client *c, uint64_t at)
{
    static const enum model_verb verbs[] = {MODEL_GET, MODEL_GET, MODEL_GET,    MODEL_GET, MODEL_PUT,
                                            MODEL_PUT, MODEL_PUT, MODEL_DELETE, MODEL_CAS, MODEL_INCR};
    c->op = (struct model_op){.verb = verbs[rng_below(&b->rng, 10)]};
    c->call = at + 1 + rng_below(&b->rng, 100);
    c->effect = c->call + rng_below(&b->rng, 1000);
    c->ret = c->effect + rng_below(&b->rng, 1000);
    if (c->op.verb == MODEL_PUT) {
        c->op.a = bench_new_value(b);
    } else if (c->op.verb == MODEL_CAS) {
        c->op.a = b->recent[rng_below(&b->rng, BENCH_VALUES)];
        c->op.b = bench_new_value(b);
    } else if (c->op.verb == MODEL_INCR) {
        c->op.a = model_number(1);
    }
}

/* What the register answers; its new state. */
static enum model_outcome bench_answer(struct model_op *op, struct model_value *state)
{
    bool missing = state->kind == MODEL_MISSING;
    bool number = missing || state->kind == MODEL_NUMBER;
    enum model_outcome outcome = MODEL_OK;
    if (op->verb == MODEL_GET) {
        op->a = *state;
        return missing ? MODEL_NOT_FOUND : MODEL_OK;
    }
    if (op->verb == MODEL_DELETE && missing) {
        outcome = MODEL_NOT_FOUND;
    } else if ((op->verb == MODEL_CAS && !model_same(op->a, *state)) || (op->verb == MODEL_INCR && !number)) {
        outcome = MODEL_CONDITION;
    }
    (void)model_effect(op, state);
    op->b = op->verb == MODEL_INCR ? *state : op->b;
    return outcome;
}

/* Apply and record the operation whose effect is next. */
static void bench_step(struct bench *b, struct slice key, struct model_value *state)
{
    struct bench_client *c = &b->clients[0];
    for (uint32_t i = 1; i < b->client_count; i++) {
        c = b->clients[i].effect < c->effect ? &b->clients[i] : c;
    }
    bool unknown = rng_below(&b->rng, 50) == 0;
    struct model_value lost = *state;
    enum model_outcome outcome = bench_answer(&c->op, unknown && rng_below(&b->rng, 2) == 0 ? &lost : state);
    uint32_t handle = history_call(b->history, c->id, key, &c->op, c->call);
    history_return(b->history, handle, unknown ? MODEL_UNKNOWN : outcome,
                   c->op.verb == MODEL_GET ? c->op.a : c->op.b, c->ret);
    history_set_line(b->history, handle, handle + 1);
    bench_call(b, c, c->ret);
}

static void bench_make(struct bench *b, uint32_t operations, uint32_t keys)
{
    for (uint32_t k = 0; k < keys; k++) {
        char name[32];
        struct model_value state = model_missing();
        int len = snprintf(name, sizeof name, "key-%" PRIu32, k);
        for (uint32_t i = 0; i < b->client_count; i++) {
            bench_call(b, &b->clients[i], 0);
        }
        uint32_t n = operations / keys + (k < operations % keys);
        for (uint32_t i = 0; i < n; i++) {
            bench_step(b, slice_of(name, (size_t)len), &state);
        }
    }
}

static bool bench_write(const struct history *h, const char *path)
{
    FILE *file = fopen(path, "w");
    struct buf line = {0};
    bool ok = file != NULL;
    for (uint32_t i = 0; ok && i < history_count(h); i++) {
        buf_reset(&line);
        ok = record_put(h, i, &line) == DKV_OK && fwrite(line.data, 1, line.len, file) == line.len;
    }
    buf_fini(&line);
    return file != NULL && fclose(file) == 0 && ok;
}

static int bench_check(const struct history *h)
{
    struct check c;
    double from = bench_now_s();
    dkv_err err = check_run(&c, h, CHECK_STATES_MAX);
    printf("op=check seconds=%.3f states=%" PRIu64 " violations=%" PRIu32 " undecided=%" PRIu32 "\n",
           bench_now_s() - from, c.states, c.violations, c.undecided);
    bool good = err == DKV_OK && c.violations == 0 && c.undecided == 0;
    check_fini(&c);
    return good ? 0 : 1;
}

/* One get too many, at the end of the first key: of its oldest value. */
static int bench_spoil(struct history *h)
{
    struct check c;
    struct window w = {0};
    uint32_t first = 0;
    uint64_t end = 0;
    for (uint32_t i = history_count(h); i-- > 0;) {
        const struct history_op *op = history_get(h, i);
        first = op->key == 0 && op->op.verb == MODEL_PUT && op->op.outcome == MODEL_OK ? i : first;
        end = op->ret != HISTORY_NEVER && op->ret > end ? op->ret : end;
    }
    const struct history_op put = *history_get(h, first);
    uint32_t get = history_call(h, put.client, history_key_name(h, put.key),
                                &(struct model_op){.verb = MODEL_GET}, end + 1);
    history_return(h, get, MODEL_OK, put.op.a, end + 2);
    if (put.op.verb != MODEL_PUT || !history_ok(h) || check_run(&c, h, CHECK_STATES_MAX) != DKV_OK) {
        return 1;
    }
    double from = bench_now_s();
    bool good = c.violations == 1 && check_window(&c, 0, &w) == DKV_OK;
    printf("op=window seconds=%.3f operations=%" PRIu32 " minimal=%d\n", bench_now_s() - from, w.n,
           w.minimal);
    window_fini(&w);
    check_fini(&c);
    return good ? 0 : 1;
}

int main(int argc, char **argv)
{
    uint64_t operations = argc > 1 ? strtoull(argv[1], NULL, 10) : 1000000;
    uint64_t keys = argc > 2 ? strtoull(argv[2], NULL, 10) : 1000;
    uint64_t clients = argc > 3 ? strtoull(argv[3], NULL, 10) : 10;
    struct bench *b = mem_zalloc(1, sizeof *b);
    if (operations == 0 || operations > HISTORY_OPS_MAX / 2 || keys == 0 || keys > operations ||
        clients == 0 || clients > BENCH_CLIENTS_MAX || argc > 5) {
        fprintf(stderr, "usage: bench_check [OPERATIONS [KEYS [CLIENTS [FILE]]]]   1 to %u clients a key\n",
                BENCH_CLIENTS_MAX);
        return 2;
    }
    ensure(b != NULL);
    b->history = history_new();
    ensure(b->history != NULL);
    b->rng.state = 1;
    b->client_count = (uint32_t)clients;
    for (uint32_t i = 0; i < b->client_count; i++) {
        char name[32];
        int len = snprintf(name, sizeof name, "c%" PRIu32, i);
        b->clients[i].id = history_client(b->history, slice_of(name, (size_t)len));
    }
    double from = bench_now_s();
    bench_make(b, (uint32_t)operations, (uint32_t)keys);
    printf("op=record operations=%" PRIu64 " keys=%" PRIu64 " clients=%" PRIu64 " seconds=%.3f bytes=%zu\n",
           operations, keys, clients, bench_now_s() - from, allocated());
    int code = history_ok(b->history) ? bench_check(b->history) : 1;
    if (argc > 4 && !bench_write(b->history, argv[4])) {
        perror(argv[4]);
        code = 1;
    }
    code = code == 0 ? bench_spoil(b->history) : code;
    history_free(b->history);
    mem_free(b);
    return code;
}
