/* watcher.h - a client that watches a simulated cluster, poll after poll. */
#ifndef DKV_TEST_UNIT_FRONT_WATCHER_H
#define DKV_TEST_UNIT_FRONT_WATCHER_H

#include "sim/world.h"

enum { WATCHER_KEYS = 24 };

/* One who watches: his cursor, and all he has seen so far, as lines of text. */
struct watcher {
    struct world *world;
    struct request q; /* without its cursor */
    struct buf cursor;
    struct router_call call;
    bool asked;
    dkv_err err;
    uint64_t answered_ms;
    char detail[128];               /* of the last answer */
    struct buf seen;                /* "PUT key=value v1\n" ... */
    uint32_t events;                /* of the last answer */
    uint32_t n;                     /* of all */
    uint64_t last[64];              /* the highest place of each shard, as one number */
    uint64_t version[WATCHER_KEYS]; /* of the keys k0, k1, ... */
};

/* Without a cursor; a poll takes a second at most. key stays the caller's. */
void watcher_init(struct watcher *w, struct world *world, const char *key, bool by_prefix);
void watcher_fini(struct watcher *w);

/* Ask that node; let time pass until it has answered; both. */
void watcher_begin(struct watcher *w, uint32_t node);
dkv_err watcher_wait(struct watcher *w);
dkv_err watcher_poll(struct watcher *w, uint32_t node);

/* All he has seen, as text, and forget it. */
const char *watcher_said(struct watcher *w, char out[512]);

/* Something to see: a put through that node, which has to succeed. */
void do_put(struct world *w, uint32_t node, const char *key, const char *value);

/* So many of them, each of 30 KiB of x: 160 are more than a ring of events holds. */
void do_large_puts(struct world *w, uint32_t node, const char *key, unsigned n);

/* A key of a shard with a replica at that node, and one of a shard without. */
void find_here_and_elsewhere(struct world *w, uint32_t node, char here[16], char elsewhere[16]);

#endif
