/* request.h - what a client asks of the store and what it hears back, whatever the protocol.
 *
 * Every door (native, later HTTP and RESP) turns bytes into a struct request and a struct reply into bytes;
 * the router and the shards know only these. The same two travel between nodes when a request is forwarded.
 */
#ifndef DKV_PROTO_REQUEST_H
#define DKV_PROTO_REQUEST_H

#include "base/err.h"
#include "base/slice.h"

/* The numbers are those that nodes use among each other. */
enum op {
    OP_HELLO = 1, /* who are you: cluster, node, endpoints */
    OP_GET = 2,
    OP_PUT = 3,
    OP_DELETE = 4,
    OP_SCAN = 5,   /* one page of one shard, or of all shards when shard is 0 */
    OP_STATUS = 6, /* every shard as this node sees it, or gathered from the leaders */
    OP_MEMBERS = 7,
    OP_RING = 8, /* the cluster map, encoded as topo/map.h says */
    OP_HEALTH = 9,
    OP_READ_INDEX = 10, /* a leader's commit index, confirmed by a quorum */
    OP_SNAPSHOT = 11,   /* all replicas of shard (0: of all shards) write a snapshot now */
    OP_TRANSFER = 12,   /* a shard's leader hands over to the node named by key; empty: to the best */
    OP_BALANCE = 13,    /* all nodes: hand over what they lead and another one should */
    OP_REPLACE = 14,    /* the node named by key lost its data directory: it may begin anew */

    /* from feature level 3 on */
    OP_INCR = 15,          /* add delta to a number of 64 bits */
    OP_TOUCH = 16,         /* give a key another time to live, or none */
    OP_DELETE_PREFIX = 17, /* one batch of the keys of one shard that begin so; the asker repeats it */
    OP_TXN = 18,           /* compare, then or else: keys of one shard, one log entry (proto/txn.h) */
    OP_MGET = 19,          /* several keys: each shard's part is of one moment */
    OP_MPUT = 20,          /* several keys: each shard's part is one log entry */
    OP_WATCH = 21,         /* events after a cursor; waits until there is one, or for its time */
    OP_LOCK = 22,          /* take the lock named by key, or keep it (number: its token) for another ttl_ms */
    OP_UNLOCK = 23,        /* number: its token */

    OP_METRICS = 24, /* what the node asked has counted and measured, as Prometheus text */

    OP_READ_SNAPSHOT = 25, /* a piece of a snapshot that the node named by key has of a shard, for a backup */
};
#define OPS_END 26

/* What a read promises. Session: at least as new as its token says; a write's token says what it depends on.
 */
enum consistency { READ_LINEARIZABLE = 0, READ_STALE = 1, READ_SESSION = 2 };
#define CONSISTENCIES (READ_SESSION + 1)

/* Identity of a write, for exactly-once. Zero client: none, then nothing else counts. A shard applies no two
 * writes of one client and sequence; it answers the second one with what it answered the first.
 *
 * Time: a write may not be applied after not_after, by the log time of its shard (no wall clock, and no two
 * shards have the same). A client does not know that; it says until, by the clock of the node it is connected
 * to, as that node's HELLO told it. That node puts not_after in its place. So a copy of a write that was held
 * up anywhere, in a frozen node or in a socket, is refused when it comes to light, and answers need not be
 * kept for ever. */
struct write_id {
    uint8_t client[16];
    uint64_t sequence;          /* from 1, in the order in which the client began them */
    uint64_t lowest_unanswered; /* what is below will never be asked again: its answers may go */
    uint64_t not_after; /* log time of the shard, ms; in log entries and between nodes; 0: not known */
};

/* What has to hold for a put or delete to do anything; else DKV_CONDITION. */
enum condition {
    CONDITION_NONE = 0,
    CONDITION_ABSENT = 1,  /* there is no such key */
    CONDITION_PRESENT = 2, /* there is one */
    CONDITION_ID = 3,      /* its last change has this id */
    CONDITION_VERSION = 4, /* it has this version (which begins anew after a delete) */
};

/* How a put or touch sets a key's time to live. */
#define TTL_NONE 0u         /* lives until it is deleted */
#define TTL_KEEP UINT64_MAX /* as it was */

struct request {
    enum op op;
    struct slice key;          /* of one key: the key; SCAN DELETE_PREFIX: the prefix; TRANSFER REPLACE
                                  READ_SNAPSHOT: a node; WATCH: a key, or with by_prefix all that begin so */
    bool by_prefix;            /* WATCH */
    struct slice value;        /* PUT; TXN MGET MPUT: the body (proto/txn.h) */
    enum condition condition;  /* PUT DELETE */
    uint64_t condition_number; /* of CONDITION_ID and CONDITION_VERSION */
    uint64_t ttl_ms;           /* PUT TOUCH: at least so long, from when it is applied; TTL_NONE, TTL_KEEP
                                  (PUT alone); LOCK: the lease */
    int64_t delta;             /* INCR */
    bool want_previous;        /* PUT DELETE TOUCH: answer with the value before */
    bool queue;                /* LOCK: if it is held, wait for it (store/locks.h) */
    struct slice fence;        /* writes of one key: the lock that has to be held, with token number */
    uint64_t number;           /* LOCK UNLOCK, and with fence: the lock's token */
    uint64_t file;             /* READ_SNAPSHOT: the id that came with its first piece; 0: the newest one, */
    uint64_t at_least;         /* and that is to be no older than this index */
    uint64_t offset;           /* READ_SNAPSHOT: of the piece, within the file */
    uint64_t rate;             /* READ_SNAPSHOT: a new one is written no faster, bytes a second; 0: as any */
    enum consistency consistency; /* GET SCAN MGET */
    uint64_t max_stale_ms;        /* with READ_STALE: no older than this; 0: whatever there is */
    struct slice token;           /* reads in session mode, writes: what was seen, encoded (proto/token.h);
                                     WATCH: the cursor, empty: from now on */
    bool want_token;              /* answer with the token of a client that has seen this answer, too */
    uint32_t timeout_ms;          /* how long the answer may take; 0: the server's default */
    uint32_t shard;               /* SCAN WATCH MGET MPUT READ_INDEX SNAPSHOT TRANSFER: which; 0: all, or
                                     the meta group; DELETE_PREFIX READ_SNAPSHOT: which */
    struct slice from;            /* SCAN: first key to return; empty: the first of the prefix;
                                     TRANSFER without key: no other node is to hand over; empty: any */
    uint32_t limit;               /* SCAN WATCH: keys of the page, 1 to SCAN_KEYS_MAX; 0: the maximum */
    uint32_t limit_bytes;         /* SCAN WATCH: bytes of the page, at least one key; 0: SCAN_BYTES_MAX */
    struct slice to;              /* SCAN: first key not to return; empty: to the end of the prefix;
                                     reverse: lowest key to return; empty: to the first of the prefix */
    bool reverse;       /* SCAN: from the highest key down; from: the key above the first to return */
    bool keys_only;     /* GET SCAN MGET: no values */
    bool forwarded;     /* came from another node */
    bool detour;        /* with forwarded: from one that does not reach the leader: pass it on there, and
                           without this; else one that was forwarded is never forwarded again */
    bool at_once;       /* WATCH, with forwarded: answer with what there is, and wait for no event */
    struct write_id id; /* writes */
    uint64_t until;     /* writes with an id, from clients: not to be applied later, by the clock of
                           the node asked, ms; 0: no identity counts */
};

/* How a reply to a read came about, and where any reply was made. */
struct reply {
    dkv_err err;
    struct slice detail; /* one sentence for a person; empty: err says it all */
    struct slice value; /* GET: the value; PUT DELETE: the one before, if asked for; INCR: the sum in decimal;
                           SCAN STATUS MEMBERS RING HELLO HEALTH SNAPSHOT BALANCE TXN MGET MPUT: a body;
                           METRICS: text; READ_SNAPSHOT: a piece */
    uint64_t id;      /* GET, and with DKV_CONDITION: of the key as it is; writes: of this change (log index);
                         READ_SNAPSHOT: of the file */
    uint64_t version; /* of the key, 1 at creation; 0: there is none; LOCK: the token with which it waits */
    uint64_t ttl_ms;  /* GET: what is left of its time to live, at least 1; 0: it has none */
    uint64_t count;   /* DELETE_PREFIX: keys that went; READ_SNAPSHOT: bytes of the file, with more: that the
                         node has written of snapshots since its start; LOCK: how many come before it */
    bool more;        /* DELETE_PREFIX: ask again; READ_SNAPSHOT: it is not written yet, ask again */
    bool repeated;    /* a write: this is the answer to its first copy */
    bool busy;        /* the leader works, but had no room for this copy of a write in time, or
                         is still handing over */
    uint64_t log_time; /* the shard's, ms: READ_INDEX; between nodes, of a write or refusal: for not_after */
    uint32_t shard;
    uint64_t index;               /* applied index the answer reflects */
    uint64_t epoch;               /* of the map it was routed by */
    struct slice node;            /* name of the node that answered */
    struct slice leader;          /* name of the shard's leader as far as that node knows; empty: unknown */
    enum consistency consistency; /* the one really given */
    bool has_bound;               /* of a read: stale_ms counts */
    uint64_t stale_ms;            /* the answer holds all that was answered so long before it was made */
    struct slice token; /* if it was wanted: what was seen by now, encoded; WATCH: the next cursor */
    bool forwarded;     /* another node than the one asked answered */
};

/* Bodies are msgpack, written and read with proto/pack.h; their fields are drawn in PROTOCOL.md:
 *
 *   SCAN       {"items": [[key, value, id, version]...], "next": bin}   no "next": the end. keys_only: [key]
 *   STATUS     {"epoch": n, "node": str, "nodes": [...], "shards": [{...}], "meta": {...}}
 *   MEMBERS    {"epoch": n, "feature_level": n, "members": [{...}]}
 *   HELLO      {"cluster": n, "node": str, "version": str, "endpoints": [str...], "now": ms, "exactly_once":
 *              bool}   now: by the node's clock, for until; exactly_once: whether until and id count
 *   HEALTH     {"ok": bool, "reason": str, "node": str, "disk": str, "held_up": bool, "reaches": n}
 *   SNAPSHOT BALANCE   {"nodes": [str...], "of": n}   those that took it, of so many
 *   RING       the encoded map
 *   WATCH      {"events": [[kind, key, value, id, version, shard, ordinal]...]}   in order for each shard
 *
 * METRICS answers with text instead (front/metrics.h). Those of TXN, MGET and MPUT are drawn by proto/txn.h.
 */

/* "get", "put", ...; NULL: no such operation. */
const char *op_name(enum op op);

/* The operation with that name; 0: none. */
enum op op_find(struct slice name);

/* "linearizable", "stale", "session". */
const char *consistency_name(enum consistency level);

/* The level with that name; false: none, and *out is as it was. */
bool consistency_parse(struct slice name, enum consistency *out);

/* True for operations that change data. */
bool op_is_write(enum op op);

/* True: the write has an identity. */
bool write_id_is_set(const struct write_id *id);

/* True for an answer to one copy of a write with an identity that says what became of all its copies: the
 * shard's log gave it. Any other one leaves a copy that was sent before as it was. */
bool write_is_settled(dkv_err err);

/* A reply's error; of an mput that was answered, that of the first key which is not settled, if any. */
dkv_err reply_outcome(enum op op, const struct reply *reply);

/* Its outcome is settled, or it is a refusal that the shard remembered. */
bool reply_is_settled(enum op op, const struct reply *reply);

/* True for those and for what else may not be done twice: one that was sent and not answered may have
 * happened, and is not sent again. */
bool op_is_change(enum op op);

/* True for those and for a transfer, which may have happened as well, but is sent again. */
bool op_has_effect(enum op op);

/* True for what the shard's leader alone can do, or tell. */
bool op_is_for_leader(enum op op);

/* True for what finds out about an overloaded node, or relieves it: that is not to wait behind the load. */
bool op_is_urgent(enum op op);

/* True: it asks for what nodes of feature level 2 do not know. They would not refuse all of it: a field that
 * they do not know, a condition for one, they would pass over. */
bool request_is_new(const struct request *req);

#endif
