/* trace.h - one operation of a recording client: chosen at random, sent, and told as lines of a history
 * (dkvctl(1), "Histories"). */
#ifndef DKV_CHAOS_TRACE_H
#define DKV_CHAOS_TRACE_H

#include "base/buf.h"
#include "base/rng.h"
#include "proto/token.h"
#include "client/client.h"

#include <stdio.h>

#define TRACE_CLIENTS_MAX     1000u                 /* of a run */
#define TRACE_VALUE_BYTES_MAX (VALUE_BYTES_MAX / 4) /* two of them go into one transaction or answer */

struct ring;

/* What all clients of a run share. */
struct trace {
    FILE *out; /* lines go here */
    struct rng rng;
    const char *prefix;   /* of all keys; no other run has the same */
    uint64_t keys;        /* that operations on single keys choose from */
    uint64_t accounts;    /* of the bank, whose sum stays */
    uint64_t lease_ms;    /* of locks */
    uint64_t ttl_ms;      /* the longest time to live; from 128 */
    uint64_t timeout_ms;  /* of a call */
    uint64_t value_bytes; /* to about so many some values of PART_KEYS are filled up; 0: none is */
    uint64_t skew;        /* per cent: what the clocks of nodes may gain on that of the moments given here */
    const struct ring *ring;
    uint64_t lines;    /* out */
    uint64_t answered; /* out: operations with an answer */
    uint64_t unknown;  /* out: of unknown outcome */
    uint64_t gaps;     /* out: how often a watcher was told that events were gone */
    bool failed;       /* out: a line could not be written, or an answer made no sense */
};

/* What a client is for. */
enum trace_part {
    PART_KEYS,
    PART_BANK,
    PART_LOCK,
    PART_WATCH,
    PART_PULSE,  /* writes to one shard, again and again: does it live? */
    PART_READER, /* reads what pulses write, and nothing else; it gives up soon, to ask something else */
    PART_IDLER   /* a reader that seldom asks, and waits for the answer */
};

enum trace_kind {
    TRACE_PUT,
    TRACE_GET,
    TRACE_SESSION,
    TRACE_STALE,
    TRACE_DELETE,
    TRACE_CAS,
    TRACE_INCR,
    TRACE_SCAN, /* one page */
    TRACE_MGET,
    TRACE_TTL_GET,       /* of a key of those that expire, then */
    TRACE_TTL_PUT,       /* a new value and time to live for it, or */
    TRACE_TOUCH,         /* a new time to live alone, or none */
    TRACE_TRANSFER_READ, /* two accounts, then */
    TRACE_TRANSFER,      /* money from one to the other, if they are as they were read; else both again */
    TRACE_BANK,          /* all accounts */
    TRACE_LOCK,
    TRACE_FENCED, /* a put under the lock */
    TRACE_UNLOCK,
    TRACE_WATCH,
    TRACE_PULSE,     /* a put of its own key */
    TRACE_READER,    /* a get of what trace_follow() chose, at some consistency */
    TRACE_BACK,      /* a linearizable read of the key before, or of one that trace_back() chose */
    TRACE_WATCH_END, /* nothing is sent: what the watcher was to hear */
};

/* A client with one operation at a time. */
struct tracer {
    struct trace *trace;
    uint32_t number; /* its name in the history; TRACE_CLIENTS_MAX more whenever it has lost events */
    enum trace_part part;
    enum trace_kind kind; /* of the operation in flight, or the last one */
    struct client_call call;
    uint64_t called; /* microseconds */
    struct buf key;
    struct buf other; /* transfer: the second account */
    struct buf value;
    struct buf expected; /* cas: empty: a missing key */
    struct buf body;
    struct token session; /* what it has seen */
    struct buf token;     /* the same, encoded: what was sent */
    struct buf from;      /* scan: where its next page begins; empty: it is over */
    bool reverse;         /* scan */
    struct token began;   /* watch: where it begins */
    struct buf cursor;    /* watch: where it is */
    uint64_t fence;       /* 0: does not hold the lock */
    uint64_t place;       /* the token with which it waits for the lock; 0: it does not */
    uint64_t spent;       /* the last token it gave back; 0: none */
    int64_t delta;        /* incr; transfer: the amount */
    uint64_t ids[2];      /* transfer: of the accounts as read */
    int64_t balances[2];  /* as read, then as they are to be */
};

/* The part of a client by its number. Of eight: two for the bank, two that hold a lock by turns, one watcher;
 * the others for keys. */
enum trace_part trace_part(uint64_t number);

/* What a client does next, by its part and what it did last. */
enum trace_kind trace_next(struct tracer *t);

/* Make the request of an operation of that kind ready in t->call, but for cb. now: microseconds. */
void trace_begin(struct tracer *t, enum trace_kind kind, uint64_t now);

/* A client of PART_PULSE, before its first operation: its key is to be of that shard. */
void trace_pulse_key(struct tracer *t, uint32_t shard);

/* A reader or idler, before each operation: it reads the key of that pulse, and its session has seen that
 * place of the pulse's shard, as if a writer had handed it a token. */
void trace_follow(struct tracer *t, const struct tracer *pulse, struct token_place seen);

/* When all is over: make the read of the i-th key that single operations write ready, as trace_begin() does,
 * and behind them that of all accounts, so that the history ends with what is there. False: there are no
 * more. */
bool trace_back(struct tracer *t, uint64_t i, uint64_t now);

/* Its answer is in t->call.reply: write its lines. */
void trace_end(struct tracer *t, uint64_t now);

/* After a TRACE_TTL_GET: did it find a key that has yet to expire? */
bool trace_is_to_expire(const struct tracer *t);

/* The line of a watch that ends: from where it began, or last lost events, up to its cursor. */
void trace_watch_end(struct tracer *t);

/* After trace_end(): if that was an acknowledged change that watchers are to hear, changes covers it. */
void trace_note_change(const struct tracer *t, struct token *changes);

/* Is it a watcher that has not passed all of them, or has no cursor at all? */
bool trace_is_behind(const struct tracer *t, const struct token *changes);

/* The first line: the sum of all accounts. Before, the caller has to open them: all in one transaction, whose
 * body this is, so that whoever sees one of them sees their sum. */
void trace_bank_line(struct trace *tr);
void trace_open_bank(const struct trace *tr, struct buf *body);

/* For each time that body is sent: a put of each account, which may take effect from now on. */
void trace_opening_lines(struct trace *tr, uint64_t now);

/* After its last answer. */
void tracer_fini(struct tracer *t);

#endif
