/* bench.h - what the parts of "dkvctl bench" share.
 *
 *   cmd_bench.c      its flags
 *   bench_load.c     who asks when, and what counts
 *   workload.c       for what
 *   bench_native.c   requests over the client of all other commands
 *   bench_raw.c      requests over connections of its own, as bytes of a protocol (bench_wire.c)
 *   bench_report.c   what came out
 *
 * A connection has as many slots as it may have requests in flight. A slot has one request at a time. In a
 * closed loop its next one begins when it hears of the last. At a fixed rate requests are due at fixed times
 * and take whatever slot is free, and latency counts from when they were due: a store that stalls gets no
 * fewer requests for it, and none of their waiting is left out ("coordinated omission", G. Tene). */
#ifndef DKV_DKVCTL_BENCH_H
#define DKV_DKVCTL_BENCH_H

#include "base/list.h"
#include "base/text.h"
#include "base/histogram.h"
#include "dkvctl/progress.h"
#include "dkvctl/workload.h"
#include "proto/request.h"

#include <uv.h>

#define BENCH_CLIENTS_MAX  4096u
#define BENCH_PIPELINE_MAX 1024u
#define BENCH_FLYING_MAX   262144u /* slots of all connections */
#define BENCH_FILL_SLOTS   32u     /* of a connection, at least, while all keys are written */
#define BENCH_KEY_BYTES    16u     /* "bench/" and ten digits */
#define BENCH_LATE_US      1000u   /* what leaves later than that after it was due, was late */

#define BENCH_VALUES_BYTES (16u << 20) /* of values, before they repeat */

_Static_assert(VALUE_BYTES_MAX <= BENCH_VALUES_BYTES, "the largest value cannot be cut from them");

struct bench;
struct ctl;
struct wire;

struct bench_slot {
    struct link link; /* free at a fixed rate, or its transport's */
    uint32_t number;  /* its own */
    uint32_t conn;    /* its connection's */
    enum work_kind kind;
    bool flies;  /* something is in flight */
    bool writes; /* what is in flight: a put, or a get */
    char key[BENCH_KEY_BYTES];
    struct slice value; /* of a put */
    uint64_t due_us;    /* latency counts from there */
};

/* How requests travel. */
struct bench_transport {
    /* Make as many connections as there are clients, spread over the endpoints. bench_on_connected() is
     * called once for each client. False: no memory. */
    bool (*open)(struct bench *b);

    /* Send what the slot says; bench_on_answer() follows, after this has returned. */
    void (*send)(struct bench *b, struct bench_slot *s);

    /* Close all, and free; also after open() has failed. What is in flight may still be answered meanwhile.
     */
    void (*close)(struct bench *b);
};

/* By the client of all other commands, and as bytes of b->wire. */
extern const struct bench_transport bench_native;
extern const struct bench_transport bench_raw;

enum bench_phase { BENCH_CONNECTING, BENCH_FILLING, BENCH_WARMING, BENCH_MEASURING, BENCH_OVER };

struct bench {
    /* in: as asked for */
    struct ctl *ctl;
    const char *load; /* the name of a mix */
    const char *protocol;
    uint64_t clients;
    uint64_t pipeline;
    uint64_t seconds; /* 0: only fill */
    uint64_t value_bytes;
    uint64_t keys;
    uint64_t rate;     /* a second; 0: as fast as answers come */
    uint64_t replicas; /* of Redis, that have to have a write; 0: whatever it does */
    bool fills;
    bool is_listed; /* only the endpoints that were given */
    bool draws;     /* a histogram in any case */
    struct workload workload;
    const struct wire *wire; /* NULL: the native protocol */

    /* for the transport */
    uv_loop_t *loop;
    struct address endpoints[2 * NODES_MAX];
    size_t endpoint_count;
    size_t node_count; /* that have them */
    void *road;        /* its own */

    /* private to bench_load.c */
    const struct bench_transport *transport;
    struct bench_slot *slots;
    uint64_t slot_count; /* slot i is of connection i modulo their number */
    struct rng rng;
    struct buf values;
    size_t values_used;
    enum bench_phase phase;
    uint64_t flying; /* connections or slots that wait for an answer */
    uint64_t asked;  /* in this phase */
    uint64_t begun_us;
    uint64_t end_us;
    struct link idle;  /* slots, at a fixed rate */
    uv_poll_t alarm;   /* rings when the next request is due */
    int alarm_fd;      /* a timer of microseconds, which libuv has not */
    uint64_t alarm_us; /* when; 0: never */
    uv_timer_t tick;
    struct progress progress;

    /* out */
    uint64_t ops;         /* answered in time */
    uint64_t errors;      /* surely not applied, and reads that failed */
    uint64_t unknown;     /* outcome unknown */
    uint64_t not_found;   /* of reads; no error */
    uint64_t late;        /* at a fixed rate: sent later than they were due, */
    uint64_t unsent;      /* and not sent at all: due, but no slot became free */
    uint64_t fill_us;     /* that it took to write all keys */
    uint64_t measured_us; /* as long as was asked for, or until Ctrl-C */
    struct reply failure; /* the first; err OK: none */
    struct buf failure_keep;
    struct histogram latency_us;
};

/* ---- bench_load.c ------------------------------------------------------------------------------------- */

/* Connect, write all keys if that is wanted, measure, disconnect. Returns the exit code; what went wrong was
 * said. */
int bench_run(struct bench *b);

/* From the transport: a connection stands, or what became of the first attempt. */
void bench_on_connected(struct bench *b, const struct reply *rep);

/* From the transport: the answer to what the slot sent. */
void bench_on_answer(struct bench *b, struct bench_slot *s, const struct reply *rep);

/* The slot's key. */
struct slice bench_key(const struct bench_slot *s);

/* ---- bench_report.c ----------------------------------------------------------------------------------- */

/* Print the result, as the flags of all commands want it. */
void bench_report(const struct bench *b);

#endif
