/* dkv.h - the C client of dkv, a replicated key-value store.
 *
 *     struct dkv *db;
 *     if (dkv_open(&db, "127.0.0.1:5000", NULL) == DKV_OK) {
 *         const struct dkv_reply *r = dkv_wait(dkv_get(db, dkv_str("city"), NULL));
 *         printf("%s\n", r->error == DKV_OK ? (const char *)r->value.data : r->message);
 *         dkv_free(r);
 *         dkv_close(db);
 *     }
 *
 * C11 and C++; compile and link with `pkg-config --cflags --libs dkv`. libdkv(3) says the same at more
 * length.
 *
 * Calls. An operation begins a call and returns at once; what it was given is copied. Each call is then
 * either waited for with dkv_wait(), or, if the client was opened on a uv_loop_t of yours, answered through a
 * function given to dkv_then(); once, and before you return to the loop. Calls that were begun together
 * travel together: begin ten, then wait for ten. Every reply is yours until dkv_free().
 *
 * What a client does by itself. It finds the nodes of the cluster and asks the one that leads the key's
 * shard. When a connection breaks, a node hangs for a third of the timeout, or a shard has no leader, it asks
 * again, there or elsewhere, until the timeout is over. A write keeps its identity meanwhile, so that it is
 * applied once however often it was sent. A call takes at most its timeout, and then it is known whether the
 * write happened, or the error is DKV_UNKNOWN. It keeps to the cluster that it has met first: for one that
 * was recovered or founded anew, open a new client. Where it knows one node alone, it waits for that to the
 * end of a call, and then connects anew.
 *
 * Threads. A client that was opened without a loop may be used by any number of threads at once; they share
 * its connections, and it has no thread of its own: calls leave and go on only while somebody waits, though
 * their timeouts run from when they began. dkv_wait() and dkv_close() are no cancellation points. One on a
 * loop belongs to the thread that runs the loop. Only a host name is resolved by a thread, which takes no
 * signals and ends with its lookup; dkv_close() does not wait for it.
 *
 * fork(). A client stays with the process that opened it. In a child its calls end with DKV_CANCELED and
 * dkv_close() does nothing; the child opens one of its own.
 *
 * Memory. Without any left, calls end with DKV_NO_MEMORY. Signals: none is raised, SIGPIPE neither. A client
 * has at most 1,024 requests or 8 MiB of them on the way; the other calls wait.
 *
 * Options. Structs that you fill in may be zero, or NULL instead, for what is usual; begin with "= {0}", in
 * C++ "= {}", or a designated initializer. reserved is for later versions and has to be zero: a library that
 * is too old for what you ask refuses it (DKV_BAD_REQUEST) instead of passing over it, and no struct ever
 * changes its size. Structs that the library fills in may get more fields at their end. */
#ifndef DKV_DKV_H
#define DKV_DKV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)

/* What became of a call. The numbers never change; there may be more of them than here. */
#ifndef DKV_BASE_ERR_H /* dkv itself has them from there */
typedef enum {
    DKV_OK = 0,

    /* nothing happened to the data */
    DKV_NO_MEMORY = 1,
    DKV_CANCELED = 2,      /* the client was closed */
    DKV_NOT_FOUND = 10,    /* no such key; dkv_next(): no more pages */
    DKV_CONDITION = 11,    /* the key is not as was asked for, or a lock is another's */
    DKV_NOT_A_NUMBER = 12, /* incr: the value is no number, or the sum has more than 64 bits */
    DKV_COMPACTED = 13,    /* watch: some of the events asked for are gone */
    DKV_BAD_REQUEST = 20,  /* it makes no sense; the message says why */
    DKV_TOO_LARGE = 21,    /* a key, value or list is over its limit */
    DKV_LIMIT = 22,        /* something is full */
    DKV_UNSUPPORTED = 23,  /* the cluster is too old for this */
    DKV_MALFORMED = 24,    /* a read was answered with what makes no sense */
    DKV_UNAVAILABLE = 30,  /* no node, or no leader, within the timeout */
    DKV_TOO_LATE = 35,     /* a write that was held up past its time */
    DKV_AUTH = 40,         /* not allowed */
    DKV_NO_SPACE = 54,     /* the disks are full */

    /* the write may have happened or may yet happen */
    DKV_UNKNOWN = 31
} dkv_err;
#endif

/* A few lower-case words, "not found"; for any number. */
const char *dkv_error_text(dkv_err error);

/* Keys and values are any bytes: a key 1 to 4096, a value up to 1 MiB (if the nodes have no other limits).
 * Those of one mget, mput or txn have up to 1 MiB together, with a few bytes for each. */
struct dkv_bytes {
    const void *data;
    size_t len;
};

static inline struct dkv_bytes dkv_str(const char *text)
{
    struct dkv_bytes bytes = {text, strlen(text)};
    return bytes;
}

/* ---- clients ------------------------------------------------------------------------------------------ */

struct dkv;      /* a client */
struct dkv_call; /* a call that is under way */
struct uv_loop_s;

struct dkv_options {
    struct uv_loop_s *loop; /* your uv_loop_t, which answers; NULL: there is none, and you dkv_wait() */
    uint32_t timeout_ms;    /* of a call with all it takes; 0: 5000 */
    bool session;           /* remember what was seen, for reads with DKV_SESSION */
    bool only_listed;       /* connect to no nodes but those of endpoints */
    uint64_t reserved[6];
};

/* Open a client for "host:port,host:port", some or all of the nodes. Nothing is connected before the first
 * call. DKV_BAD_REQUEST: the text or the options; DKV_NO_MEMORY. *db is NULL then. */
dkv_err dkv_open(struct dkv **db, const char *endpoints, const struct dkv_options *options);

/* End all calls with DKV_CANCELED, writes that were sent with DKV_UNKNOWN, and free the client; NULL is fine.
 * No call may begin any more; those that began are waited for as ever, before, while or after this. On a loop
 * of yours the functions of all calls fire in the next turns, and the loop has to run so far before it may be
 * closed. */
void dkv_close(struct dkv *db);

#define DKV_SESSION_BYTES 5504

/* A session is what a client has seen, as a line of text without blanks: whoever takes it over, another
 * client or a later run, sees at least that much. Write it to text, with a 0 behind it; DKV_SESSION_BYTES are
 * always enough. DKV_TOO_LARGE: size is not; DKV_BAD_REQUEST: the client keeps no session. */
dkv_err dkv_session(struct dkv *db, char *text, size_t size);

/* Take over what another one has seen. DKV_BAD_REQUEST: that is no session, or of another cluster than what
 * the client has seen so far, or the client keeps none. */
dkv_err dkv_join_session(struct dkv *db, const char *text);

/* ---- replies ------------------------------------------------------------------------------------------ */

enum dkv_consistency {
    DKV_LINEARIZABLE = 0, /* as of now: everything acknowledged before the call */
    DKV_STALE = 1,        /* what a node has, at once and without a quorum */
    DKV_SESSION = 2       /* at least as new as all this client has read or written; events do not count */
};

enum dkv_event { DKV_EVENT_PUT = 1, DKV_EVENT_DELETE = 2, DKV_EVENT_EXPIRE = 3 };

/* One of several keys. */
struct dkv_item {
    dkv_err error;        /* of this key: mget mput txn */
    enum dkv_event event; /* watch */
    struct dkv_bytes key;
    struct dkv_bytes value;
    int64_t number;   /* txn: the sum of an incr */
    uint64_t id;      /* of the key's last change */
    uint64_t version; /* of the key */
    uint64_t reserved[2];
};

/* All that a reply points to lives as long as the reply. What an operation does not tell is zero or empty. */
struct dkv_reply {
    dkv_err error;
    const char *message;    /* the same for people, in a sentence if there is more to say; never NULL */
    struct dkv_bytes value; /* get; with want_previous: what was there. A 0 stands behind its bytes */
    int64_t number;         /* incr: the sum */
    uint64_t id;            /* of the key's last change: only ever rises, even when a key is deleted and made
                               anew, so it is the safe thing to compare; a lock's token */
    uint64_t version;       /* of the key: 1 when it was made, +1 for each change */
    uint64_t ttl_ms;        /* get: what is left of its time to live; 0: it has none */
    const struct dkv_item *items; /* mget mput txn scan watch */
    size_t item_count;
    bool then_taken;         /* txn: the comparisons held */
    struct dkv_bytes cursor; /* where to go on without this reply: watch: since; scan: from, or to if it is
                                reversed; empty: there is no more, or with an error: keep the one you had */

    /* how it came about */
    const char *node;   /* who answered */
    const char *leader; /* of the shard, when it answered */
    uint32_t shard;
    unsigned attempts;                /* how often the request was sent */
    uint64_t index;                   /* of the shard's log that the answer reflects */
    uint64_t epoch;                   /* of the cluster's map */
    enum dkv_consistency consistency; /* of a read: the one really given, */
    bool has_bound;                   /* and if so: nothing acknowledged */
    uint64_t stale_ms;                /* so long before the answer is missing in it */

    struct dkv_call *call; /* the library's */

    uint64_t waits_with; /* lock: the token of its place in the queue; 0: it has none */
    uint64_t ahead;      /* and how many come before it, the holder among them */
};

/* Wait for the reply; never NULL. The call may be NULL, as operations return it without memory. */
const struct dkv_reply *dkv_wait(struct dkv_call *call);

/* Have the reply brought by the loop: then() fires exactly once, after this has returned. An error: it never
 * will, and the call is over; so it is for requests that make no sense and for a scan at its end. NULL, for
 * any client: the call goes on, and nobody wants to know what becomes of it. */
typedef void (*dkv_reply_cb)(const struct dkv_reply *reply, void *ctx);
dkv_err dkv_then(struct dkv_call *call, dkv_reply_cb then, void *ctx);

void dkv_free(const struct dkv_reply *reply); /* NULL is fine */

/* ---- reads -------------------------------------------------------------------------------------------- */

struct dkv_read {
    enum dkv_consistency consistency;
    uint32_t timeout_ms;   /* 0: the client's */
    uint64_t max_stale_ms; /* with DKV_STALE: no older than this; 0: however old */
    uint64_t reserved[4];
};

/* Value, id, version and time to live of a key; dkv_exists() leaves out the value. DKV_NOT_FOUND. */
struct dkv_call *dkv_get(struct dkv *db, struct dkv_bytes key, const struct dkv_read *how);
struct dkv_call *dkv_exists(struct dkv *db, struct dkv_bytes key, const struct dkv_read *how);

/* Up to 1000 keys: an item each, in this order, with an error of its own. The keys of one shard are of one
 * moment. */
struct dkv_call *dkv_mget(struct dkv *db, const struct dkv_bytes *keys, size_t n, const struct dkv_read *how);

struct dkv_range {
    struct dkv_bytes prefix; /* keys that begin so; empty: all */
    struct dkv_bytes from;   /* the lowest key wanted */
    struct dkv_bytes to;     /* the first key above those wanted; empty: to the end */
    uint32_t limit;          /* keys of a page, 1 to 1000; 0: 1000 */
    bool reverse;            /* from the highest key down */
    bool keys_only;          /* without values, and with 0 for ids and versions */
    uint64_t reserved[4];
};

/* The first page of a range, in the order of the keys' bytes; NULL: of all keys. dkv_next() gets the others.
 */
struct dkv_call *dkv_scan(struct dkv *db, const struct dkv_range *range, const struct dkv_read *how);

struct dkv_events {
    bool by_prefix;         /* watch all keys that begin so; an empty one is all keys */
    uint32_t limit;         /* events of a reply, 1 to 1000; 0: 1000 */
    struct dkv_bytes since; /* a cursor: go on from there; empty: from now on */
    uint64_t reserved[4];
};

/* What becomes of a key, or of many: every change once, and in order for each key. The first reply says from
 * where on (a cursor, and no items); each dkv_next() waits for events, a second or so, and may come back
 * without any; if no node answers, one that has a cursor fails within six. An answer that is coming in has
 * all of the timeout, which so has to be long enough for the longest value. After an error it goes on from
 * the same place, and nothing is lost; but after DKV_COMPACTED read the keys anew first. */
struct dkv_call *dkv_watch(struct dkv *db, struct dkv_bytes key, const struct dkv_events *which);

/* Free a reply to a scan or watch, and begin the call for what comes next; after an error: the same once
 * more. A scan is over with DKV_NOT_FOUND. */
struct dkv_call *dkv_next(const struct dkv_reply *reply);

/* ---- writes ------------------------------------------------------------------------------------------- */

/* Acknowledged writes are on the disks of a majority. What an operation has no use for is refused. */
struct dkv_write {
    uint32_t timeout_ms; /* 0: the client's */

    /* put delete: at most one condition, else DKV_CONDITION, with id and version of the key as it is */
    bool if_absent;
    bool if_present;
    bool want_previous;  /* answer with the value before */
    bool keep_ttl;       /* put: its time to live stays what it was */
    uint64_t if_id;      /* 0, as a missing key has it, is NO condition: for that there is if_absent */
    uint64_t if_version; /* the same; begins anew after a delete: a key made again may have it by chance */
    uint64_t ttl_ms;     /* put: it lives at least so long; 0: for ever */

    /* put delete incr touch: only if this lock, on the same shard ("{tag}"), is held with that token */
    struct dkv_bytes fence;
    uint64_t fence_token;

    bool queue; /* lock: if it is held, take a place among those who wait for it */
    uint64_t reserved[3];
};

/* The reply has id and version of the key. delete: DKV_NOT_FOUND. */
struct dkv_call *dkv_put(struct dkv *db, struct dkv_bytes key, struct dkv_bytes value,
                         const struct dkv_write *how);
struct dkv_call *dkv_delete(struct dkv *db, struct dkv_bytes key, const struct dkv_write *how);

/* Store a value if the key's last change has that id; 0: if there is no such key. Else DKV_CONDITION. */
struct dkv_call *dkv_cas(struct dkv *db, struct dkv_bytes key, uint64_t id, struct dkv_bytes value,
                         const struct dkv_write *how);

/* Add to a decimal number; a missing key is 0. */
struct dkv_call *dkv_incr(struct dkv *db, struct dkv_bytes key, int64_t delta, const struct dkv_write *how);

/* Give a key another time to live; 0: for ever. DKV_NOT_FOUND. */
struct dkv_call *dkv_touch(struct dkv *db, struct dkv_bytes key, uint64_t ttl_ms,
                           const struct dkv_write *how);

/* Take a lock for ttl_ms (up to an hour), which is a lease: the reply's id is its token. Or keep it for
 * another ttl_ms: token is the one that it is held with, else 0. Another's: DKV_CONDITION. Count the time
 * from before the call, less a tenth for clocks that differ, and give writes the token as their fence: one
 * that comes too late does nothing then.
 *
 * To wait in turn, set how->queue, and at DKV_CONDITION ask again with the reply's waits_with as token, at
 * least once a second: a place is lost after five. dkv_unlock() gives up a place, too. Keep the lock
 * without how->queue: a full store refuses those who wait. */
struct dkv_call *dkv_lock(struct dkv *db, struct dkv_bytes name, uint64_t ttl_ms, uint64_t token,
                          const struct dkv_write *how);
struct dkv_call *dkv_unlock(struct dkv *db, struct dkv_bytes name, uint64_t token,
                            const struct dkv_write *how);

enum dkv_verb { DKV_GET = 1, DKV_PUT = 2, DKV_DELETE = 3, DKV_INCR = 4, DKV_TOUCH = 5 };

struct dkv_op {
    enum dkv_verb verb;
    struct dkv_bytes key;
    struct dkv_bytes value; /* DKV_PUT */
    uint64_t ttl_ms;        /* DKV_PUT DKV_TOUCH; 0: for ever */
    int64_t delta;          /* DKV_INCR */
    uint64_t reserved[2];
};

/* Up to 512 puts: an item each, in this order, with an error of its own. The keys of one shard are stored at
 * one moment, or none of them is. */
struct dkv_call *dkv_mput(struct dkv *db, const struct dkv_op *puts, size_t n, const struct dkv_write *how);

enum dkv_comparison {
    DKV_IF_ABSENT = 1,
    DKV_IF_PRESENT = 2,
    DKV_IF_ID = 3,      /* number */
    DKV_IF_VERSION = 4, /* number */
    DKV_IF_VALUE = 5    /* value */
};

struct dkv_compare {
    enum dkv_comparison what;
    struct dkv_bytes key;
    uint64_t number;
    struct dkv_bytes value;
    uint64_t reserved[2];
};

struct dkv_transaction {
    const struct dkv_compare *compares; /* up to 128 */
    size_t compare_count;
    const struct dkv_op *then_ops; /* carried out if all comparisons hold; up to 512 */
    size_t then_count;
    const struct dkv_op *else_ops; /* carried out if not; up to 512 */
    size_t else_count;
    uint64_t reserved[2];
};

/* All of it at one moment. The keys have to be on one shard, where a common "{tag}" in them puts them. The
 * reply says which list was taken (then_taken; either is DKV_OK), and has an item for each operation of it.
 */
struct dkv_call *dkv_txn(struct dkv *db, const struct dkv_transaction *txn, const struct dkv_write *how);

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif
#endif
