/* plan.h - after a lost quorum: which of the logs that are left is the one to go on from, for every shard.
 *
 * Chosen is the most up-to-date log by Raft's rule: the highest term of the last entry, then the most
 * entries. It has every entry that another log here has and that is committed. If those that voted in the
 * chosen log's latest configuration are here with a majority, the chosen replica could be elected by them,
 * and so it has every committed entry there is. With fewer, what only the missing ones have stored cannot be
 * known. A log of a damaged journal does not count for that majority; if it is chosen, the loss is unknown.
 *
 * A directory that its node gave up (the newest map here says that the node has a later life) has no say: it
 * is as if it was missing. So is a log that needs a snapshot which cannot be read. */
#ifndef DKV_RECOVER_PLAN_H
#define DKV_RECOVER_PLAN_H

#include "base/buf.h"
#include "base/err.h"
#include "recover/found.h"

enum plan_loss {
    PLAN_NONE,    /* every committed entry is here */
    PLAN_UNKNOWN, /* what only missing replicas have is lost */
    PLAN_ALL,     /* no log of the shard is left */
};

/* What is to be said of one log. */
enum plan_use {
    PLAN_CHOSEN,
    PLAN_SPARE,    /* good, but another one is at least as far */
    PLAN_EMPTY,    /* the replica has nothing stored, or the node never began to vote */
    PLAN_GIVEN_UP, /* of a former life of its node */
    PLAN_BROKEN,   /* it begins behind a snapshot whose file is missing or damaged */
};

struct plan_shard {
    uint32_t id;
    enum plan_loss loss;
    size_t from;     /* which directory's log is chosen; not with PLAN_ALL */
    uint32_t voters; /* in its latest configuration; with PLAN_ALL: replicas in the map */
    uint32_t here;   /* voters whose logs are here and good */
    uint64_t commit; /* the highest index that any log here knows to be committed */
};

struct plan {
    const struct found *at; /* borrowed */
    size_t n;
    const struct map *map;     /* the newest of them; borrowed */
    struct plan_shard *shards; /* owned; map->shard_count of them, the meta group first */
};

/* Two directories that do not go together. */
enum plan_clash_kind {
    PLAN_CLUSTERS, /* they are of different clusters */
    PLAN_TWINS,    /* of the same node, and neither was given up */
    PLAN_STRANGER, /* the first knows the node of the second by another directory, or that this one lost what
                    * it had acknowledged: its log has another history, or ends too early to be counted */
};

struct plan_clash {
    enum plan_clash_kind kind;
    size_t first;
    size_t second;
};

/* From 1 to NODES_MAX directories, which outlive the plan. DKV_CONFIG: clash says which two do not go
 * together. DKV_NO_MEMORY. */
dkv_err plan_make(const struct found *at, size_t n, struct plan *out, struct plan_clash *clash) MUST_CHECK;
void plan_fini(struct plan *p);

/* False: its node was given up and has a later life in the newest map. */
bool plan_is_current(const struct plan *p, size_t directory);

/* Has the directory a place for, or a log of, that shard? Then what becomes of it. */
bool plan_use(const struct plan *p, uint32_t shard, size_t directory, enum plan_use *out);

/* How many shards would lose so. The meta group does not count: its map is in every directory. */
uint32_t plan_count(const struct plan *p, enum plan_loss loss);

/* Entries at the end of the chosen log of which nobody here knows that they are committed. They are kept. */
uint64_t plan_unsure(const struct plan *p, uint32_t shard);

#endif
