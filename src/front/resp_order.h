/* resp_order.h - the commands of one connection about one key or tag take effect one after the other.
 *
 * A client that sends many at once expects that each sees what those before it did. Most are about different
 * keys or only read, so they can be under way together. Keys with one {tag} count as one key here, for Redis
 * Cluster keeps the order within a slot. The others wait:
 *
 *   up to ORDER_KEYS_MAX keys   for former commands about any of them, unless both only read
 *   more, or all there are      until no former command is under way, or none that writes if it only reads;
 *                               the input waits so long, and later commands wait for it by the same rule
 *
 * Reads that are under way together may be answered by different replicas, as when this node loses sight of
 * a leader. So the store is asked again when an answer comes before that to a former read of the same key, or
 * is older. How old it is nobody can say of keys on several shards, and commands about more than
 * ORDER_KEYS_MAX keys are not compared at all. Reads of one key that keep overtaking each other, as GETs do
 * MGETs, may so come to take a round trip each.
 *
 * Each waits for former ones alone, so nobody waits for ever. Those about one key that wait already go on
 * as one (resp_bundle.h). Two commands without a common key take effect in any order, reads too.
 *
 * Rejected: one order for all keys. Each command would wait for the write before it to be on the disks. */
#ifndef DKV_FRONT_RESP_ORDER_H
#define DKV_FRONT_RESP_ORDER_H

#include "base/ensure.h"
#include "base/list.h"
#include "base/slice.h"

struct resp_ask;

#define ORDER_KEYS_MAX 64u

/* The keys of all connections of a node, by their hashes. It grows with them, and stays so. */
struct resp_keys {
    struct link *buckets; /* owned */
    unsigned bits;        /* of a bucket's number */
    size_t n;
    uint64_t secret; /* odd; so that nobody can choose keys of one bucket */
};

/* False: no memory. */
bool order_init(struct resp_keys *keys) MUST_CHECK;
void order_fini(struct resp_keys *keys);

/* A key that a command is about. */
struct resp_key {
    struct link link; /* in its bucket, in the order of asking; none: the command has the key twice */
    struct resp_ask *ask;
    uint64_t hash;  /* its position on the ring */
    bool is_free;   /* no former command is in the way */
    uint32_t kept;  /* reads just before it that were under way with it, and kept their order */
    uint64_t index; /* of the log: a former read saw the key's shard as of then; 0: none was under way */
};

/* A command's part in the order. */
struct resp_turn {
    bool writes;
    bool is_wide; /* about more keys than have a place */
    bool is_in;
    uint32_t most;   /* commands of a bundle that it may be in */
    uint32_t keys;   /* that stand behind the ask */
    uint32_t wanted; /* of them not free yet */
    uint64_t index;  /* of the log: a read that is over saw their shard as of then; 0: not known */
};

/* Commands of a connection that are under way or wait for others. */
struct resp_order {
    uint32_t reads;
    uint32_t writes;
    uint32_t wide_reads; /* counted above, too */
    uint32_t wide_writes;
};

/* May it begin, or does it stay in the input for now? */
bool order_allows(const struct resp_order *order, const struct resp_turn *turn);

/* A command that may, with the hashes of its keys: it is sent, now or when those before it are over. */
void order_begin(struct resp_ask *a);

/* What an answer to a read is worth. */
enum order_finds {
    ORDER_KEPT,
    ORDER_OLD,   /* a former read saw more: ask again */
    ORDER_EARLY, /* a former one has no answer yet: its end will send this one again */
};

/* A read was answered, as of that log index of the shard that has its keys; 0: they are on several. */
enum order_finds order_hear(struct resp_ask *a, uint64_t index);

/* It is over, or its connection is: what waited for it is sent. */
void order_end(struct resp_ask *a);

#endif
