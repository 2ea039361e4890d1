/* load.h - clients that do a little of everything to a cluster and write down what they saw.
 *
 * Beside them work three kinds that do one thing each:
 *
 *   pulse    for each of the first shards: writes one key again and again, and so tells for how long the
 *            shard took no writes;
 *   reader   for each endpoint: asks only that node, for those keys. It sees what a node answers while it is
 *            cut off, when its other clients wait for a write or have left. Its session has the newest
 *            index that any client has heard of;
 *   idlers   several for each: the same, but seldom. So a frozen node wakes up to reads that were sent after
 *            the others had gone on without it.
 *
 * Course:
 *   1. load_open() learns the ring and puts the bank's accounts, all at once;
 *   2. load_start(): each client does one operation after the other, chosen at random (chaos/trace.h);
 *   3. load_end(): no new one begins; watchers hear on until they have all; every key that single
 *      operations write is read back, again and again until there is an answer, or until it has
 *      expired if it is to; then the callback.
 * `dkvctl check` or check/rules.h judge the history.
 *
 * One thread and one clock, as the rules of a history ask for. */
#ifndef DKV_CHAOS_LOAD_H
#define DKV_CHAOS_LOAD_H

#include "base/err.h"
#include "base/histogram.h"
#include "base/text.h"

#include <stdio.h>

#define LOAD_CLIENTS_MAX 256u
#define LOAD_PULSES_MAX  64u /* shards that have a pulse: the first ones */

struct load; /* opaque */

struct load_config {
    void *loop;                      /* a uv_loop_t, borrowed */
    const struct address *endpoints; /* borrowed */
    size_t endpoint_count;           /* 1 to NODES_MAX */
    uint64_t clients;                /* 1 to LOAD_CLIENTS_MAX; of eight each thing is done by one at least */
    uint64_t keys;                   /* from 1; that operations on single keys choose from */
    uint64_t value_bytes;            /* as in struct trace */
    uint64_t seed;                   /* of what is chosen */
    const char *prefix;              /* of all keys, borrowed; none of them may exist */
    FILE *out;                       /* the history, borrowed */
};

/* What became of the operations of one name. */
struct load_row {
    const char *name;
    uint64_t answered; /* with what is there, also that a condition does not hold */
    uint64_t failed;   /* surely not applied, and reads without an answer */
    uint64_t unknown;
    struct histogram us; /* of those answered */
};

/* Blocks. DKV_NO_MEMORY, or why the cluster does not answer. */
dkv_err load_open(const struct load_config *config, struct load **out) MUST_CHECK;
void load_start(struct load *l);

/* done(ctx) fires once, after this has returned. */
void load_end(struct load *l, void (*done)(void *ctx), void *ctx);

/* After done, or before load_start(). Handles on the loop close as it runs on. */
void load_close(struct load *l);
void load_free(struct load *l); /* when they have; NULL is fine */

/* After done: delete all keys of the run. Blocks. */
dkv_err load_sweep(const struct load *l) MUST_CHECK;

/* The longest time without an acknowledged write that any shard has had since the last load_mark(), of what
 * lasted then and still does also what was before; in microseconds. */
uint64_t load_gap_us(const struct load *l);
void load_mark(struct load *l);

/* Answers of the pulse came from every shard since load_doubt(). */
bool load_is_alive(const struct load *l);
void load_doubt(struct load *l);

/* The i-th row; NULL: there are no more. */
const struct load_row *load_row(const struct load *l, size_t i);

/* A line could not be written, or an answer made no sense. */
bool load_failed(const struct load *l);

/* A key could not be read back in half a minute. Those behind it were not asked for. */
bool load_is_unread(const struct load *l);

/* A key with a time to live was still there when it had been read back for half a minute. */
bool load_is_overdue(const struct load *l);

/* How many watchers had not come to the last acknowledged change half a minute after it. */
uint64_t load_deaf(const struct load *l);

/* How often a watcher was told that events were gone; no rule asks for those. */
uint64_t load_missed(const struct load *l);

/* The highest log index that an answer named, by shard from 1 to load_shards(). */
uint32_t load_shards(const struct load *l);
uint64_t load_index(const struct load *l, uint32_t shard);

#endif
