/* facts.h - what answers say beside their values: places in logs, bounds, sessions, pages, events, locks.
 *
 * The register search (check/search.h) needs only values and moments. Everything else that an answer promises
 * is a fact here, and check/rules.h holds the facts against each other. A fact is about one key, or one lock;
 * several facts can come from one line of a history.
 *
 * Running out of memory is remembered: no more is taken then, and facts_ok() says so. */
#ifndef DKV_CHECK_FACTS_H
#define DKV_CHECK_FACTS_H

#include "base/buf.h"
#include "check/history.h"
#include "proto/request.h"

#define FACTS_NONE UINT32_MAX

enum fact_kind {
    FACT_WRITE, /* a change that was answered: its value, MODEL_MISSING after a delete */
    FACT_LOST,  /* a change of unknown outcome that may have removed the key */
    FACT_TOUCH, /* the change with that id got another time to live; id 0: one may have, nobody knows which */
    FACT_READ,  /* one key, read alone; id 0: it was missing */
    FACT_ITEM,  /* one key of a page; group: which page */
    FACT_EVENT, /* one event of a watch; MODEL_MISSING: the key went */
    FACT_LOCK,  /* a lock was taken; id: its token, lease: for how long; index: if it was waited for */
    FACT_UNLOCK, /* a lock with that token was given back, or may have been */
};

struct fact {
    enum fact_kind kind;
    enum consistency consistency; /* of what was read */
    uint32_t key;
    uint32_t client;
    uint32_t line;
    uint32_t shard; /* 0: not told */
    uint32_t group; /* FACT_ITEM: its page; else FACTS_NONE */
    uint32_t seen;  /* vector that was sent along; FACTS_NONE: none */
    uint32_t token; /* vector that was answered */
    uint32_t fence; /* FACT_WRITE: the lock that had to be held; FACTS_NONE: none */
    uint64_t fence_token;
    uint64_t id;       /* of the key's last change; 0: not told, or missing */
    uint64_t version;  /* 0: not told */
    uint64_t index;    /* of the state that answered; 0: not told */
    uint64_t bound;    /* how old it may be, in the unit of call; HISTORY_NEVER: not told */
    uint64_t lease;    /* FACT_LOCK; of a write or touch its time to live, 0: none */
    uint64_t compared; /* FACT_ITEM of a refusal: the id that the key was to have */
    uint64_t call;
    uint64_t ret;
    struct model_value value;
};

/* A session token or the beginning and end of a watch: an index per shard. */
struct fact_place {
    uint32_t shard;
    uint64_t index;
};

/* A scan or mget. A scan covers the keys with the prefix, from `from` on, below `next`. */
struct fact_page {
    uint32_t prefix; /* as keys of the history, all three; FACTS_NONE: an mget; from, next: no such end */
    uint32_t from;
    uint32_t next;
    uint32_t line;
    uint32_t seen; /* this and the rest: as of each of its items */
    uint64_t bound;
    uint64_t call;
    uint64_t ret;
    enum consistency consistency;
    bool refused; /* it is what a transaction found whose comparison of ids failed */
};

/* What a client watched: he was to hear every change above `from` and up to `to`. */
struct fact_watch {
    uint32_t client;
    uint32_t key;
    bool is_prefix;
    uint32_t from; /* vectors */
    uint32_t to;
    uint32_t line;
};

/* The numbers under a prefix, read together, always have this sum. */
struct fact_sum {
    uint32_t prefix;
    int64_t total;
};

struct facts; /* opaque */

struct facts *facts_new(void); /* NULL: no memory */
void facts_free(struct facts *f);
bool facts_ok(const struct facts *f);

/* One more; without memory facts_ok() is false from then on. */
void facts_add(struct facts *f, const struct fact *fact);
uint32_t facts_add_page(struct facts *f, const struct fact_page *page); /* its number, for its items */
void facts_add_watch(struct facts *f, const struct fact_watch *watch);
void facts_add_sum(struct facts *f, const struct fact_sum *sum);

/* A vector: begin one, add its places. Returns its number. */
uint32_t facts_begin_vector(struct facts *f);
void facts_add_place(struct facts *f, struct fact_place place);

/* What is in it. */
uint32_t facts_count(const struct facts *f);
const struct fact *facts_get(const struct facts *f, uint32_t i);
uint32_t facts_pages(const struct facts *f);
const struct fact_page *facts_page(const struct facts *f, uint32_t i);
uint32_t facts_watches(const struct facts *f);
const struct fact_watch *facts_watch(const struct facts *f, uint32_t i);
uint32_t facts_sums(const struct facts *f);
const struct fact_sum *facts_sum(const struct facts *f, uint32_t i);

/* What a vector says of a shard; 0: nothing, as the vector FACTS_NONE says of all. */
uint64_t facts_place(const struct facts *f, uint32_t vector, uint32_t shard);

/* The places of a vector. */
const struct fact_place *facts_vector(const struct facts *f, uint32_t vector, uint32_t *n);

#endif
