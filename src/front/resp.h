/* resp.h - Redis clients at the client port: what the door keeps for them.
 *
 * resp_protocol (door_internal.h) speaks for them. Answers leave in the order of asking. A connection that
 * begins with one of the words PUT GET DELETE EXIT, typed by a person, is answered in plain lines to its end
 * (proto/resp.h). */
#ifndef DKV_FRONT_RESP_H
#define DKV_FRONT_RESP_H

#include "front/cursors.h"
#include "front/resp_bundle.h"
#include "front/resp_order.h"
#include "proto/resp.h"

#define RESP_NAME_BYTES 64u /* of what a client calls its connection, with the NUL */

/* What a client put together for EXEC (resp_multi.c). All-zero: nothing. */
struct resp_multi {
    bool is_open;     /* MULTI came */
    bool is_refused;  /* a command could not be queued: EXEC will say so */
    bool is_watching; /* a WATCH is on its way, and what follows waits for it */
    bool has_changed; /* a watched key was seen to */
    uint32_t commands;
    uint32_t ops; /* of the store, that they come to */
    uint32_t watches;
    struct buf queue;   /* [4 ops][4 length][command], as it came */
    struct buf watched; /* [8 id][4 length][key]; id 0: there was none */
    size_t counted;     /* bytes of both, in the connection's budget and the hall's */
};

/* Of one connection. */
struct resp_guest {
    struct resp_scan scan; /* of the request that begins in */
    enum resp_version version;
    bool spoke; /* a request came */
    struct resp_order order;
    struct resp_multi multi;
    bool stale; /* READONLY: reads take what this node has */
    uint64_t id;
    uint64_t entered_ms;
    char name[RESP_NAME_BYTES];
};

/* Of all connections. All-zero is as good as new, once order_init() has had its keys. */
struct resp_hall {
    struct cursors cursors;
    struct resp_keys keys;
    struct bundle_budget bundled;
    size_t multi_bytes;  /* that connections keep for EXEC */
    struct buf line;     /* a line as a request, within a call */
    uint64_t scan_steps; /* of matching, in this turn */
    uint64_t commands;
    uint64_t last_id;
    uint64_t (*unix_ms)(void); /* NULL: nobody knows what time it is */
};
void resp_hall_fini(struct resp_hall *hall);

#endif
