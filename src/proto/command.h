/* command.h - the payload of a log entry: what a shard's state machine applies.
 *
 * Versioned from the first day; drawn in PROTOCOL.md. It carries the request's identity (for exactly-once)
 * and the leader's log time, so that applying needs nothing but the entry. An unknown version or operation is
 * never skipped: the node stops.
 *
 * Version 1 knows plain puts, deletes and the map, and takes no notice of identities. Version 2 knows all
 * there is, and whatever comes in it with an identity is applied once; it is written only when the cluster's
 * feature level says that every node can read it. */
#ifndef DKV_PROTO_COMMAND_H
#define DKV_PROTO_COMMAND_H

#include "base/buf.h"
#include "base/err.h"
#include "proto/request.h"

#define COMMAND_VERSION_MAX 2u

enum command_op {
    COMMAND_PUT = 1,
    COMMAND_DELETE = 2,
    COMMAND_MAP = 3, /* group 0: value is an encoded cluster map */

    /* version 2 */
    COMMAND_INCR = 4,
    COMMAND_TOUCH = 5,
    COMMAND_DELETE_PREFIX = 6, /* at most DELETE_PREFIX_KEYS_MAX keys */
    COMMAND_TXN = 7,           /* value is the body, proto/txn.h */
    COMMAND_EXPIRE = 8,        /* keys due at log_time go, at most EXPIRE_KEYS_MAX; by the leader alone */
    COMMAND_LOCK = 9,          /* key: the lock; ttl_ms; number: 0 take it, else the token to go on with */
    COMMAND_UNLOCK = 10,       /* number: its token */
    COMMAND_HASH = 11,         /* every replica hashes its state as of here (shard/drift.h) */
    COMMAND_VERDICT = 12,      /* value: what a majority found (shard/drift.h) */
};

struct command {
    uint8_t version; /* in and out; 1 or 2 */
    enum command_op op;
    uint64_t log_time; /* ms, never goes back within a log */
    struct write_id id;
    struct slice key;
    struct slice value;
    enum condition condition;
    uint64_t condition_number;
    uint64_t ttl_ms; /* TTL_NONE, TTL_KEEP, else ms from log_time */
    int64_t delta;
    bool want_previous;
    bool queue;         /* a lock that is held is waited for */
    struct slice fence; /* the lock that has to be held, with token number */
    uint64_t number;
    struct slice token; /* what it depends on, encoded; empty: nothing */
};

/* Does it have all that its operation needs, in its version, and nothing that it does not have there?
 * Whatever is not sound would stop every node that reads it, so whoever proposes a command asks first.
 * Lengths have no limits but those of the input: what one node's flags let in every replica must apply. */
bool command_is_sound(const struct command *c);

/* The lowest version that can say it, not counting its identity (which version 1 says, too, but is not
 * heard). */
uint8_t command_version_of(const struct command *c);

/* As PROTOCOL.md draws it; c is sound. */
void command_encode(const struct command *c, struct buf *out);

/* command_encode() writes no more bytes than this; cheap, and less than 200 too high. */
size_t command_bytes_max(const struct command *c);

/* Slices point into in. DKV_UNSUPPORTED: newer version, operation or flag. DKV_MALFORMED. */
dkv_err command_decode(struct slice in, struct command *out) MUST_CHECK;

#endif
