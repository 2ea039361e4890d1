/* shard_view.h - the shards as a STATUS answer tells them. */
#ifndef DKV_PROTO_SHARD_VIEW_H
#define DKV_PROTO_SHARD_VIEW_H

#include "base/err.h"
#include "base/limits.h"
#include "proto/pack.h"

struct json;
struct reply;

/* Slices point into the answer. */
struct shard_member {
    struct slice node; /* empty: of no node any more */
    struct slice role; /* "voter", "standby" or "spare" */
    bool votes;        /* its role is "voter" */
    uint64_t match;    /* it is known to have the log up to here; says nothing unless the leader answered */
};

/* What a node knows of its replica's state (dkvd's --drift-check). */
struct shard_check {
    struct slice node;
    bool quarantined;
    uint64_t index; /* of the last check that had a verdict; 0: none since its start */
    uint64_t hash;  /* its state's there */
    uint64_t found; /* how often it was in quarantine since its start */
};

struct shard_view {
    uint64_t id;
    struct slice leader; /* empty: none, or not known */
    bool leads;          /* it has answered itself, and has committed in its term */
    bool known;          /* a replica has told the figures; else they are 0, which would read as lost keys */
    uint64_t term;
    uint64_t commit;
    uint64_t applied;
    uint64_t last;
    uint64_t lag;
    uint64_t keys;
    uint64_t bytes;
    struct slice replicas[REPLICAS_MAX];
    size_t replica_count;
    struct shard_member members[REPLICAS_MAX]; /* none: they are changing, or nobody knows */
    size_t member_count;
    bool undecided;                          /* states differ, and no majority of them is equal */
    struct shard_check checks[REPLICAS_MAX]; /* of the nodes that answered */
    size_t check_count;
};

/* What a node that answered says of itself. */
struct status_node {
    struct slice name;
    struct slice disk; /* "well", "full" or "slow" */
    uint64_t heartbeat_ms;
    uint64_t election_ms;
    struct slice trouble; /* why it is not healthy; empty: it is */
};

/* An answer being read; all zero is a fresh one. */
struct status_view {
    struct pack_doc *doc;
    const struct pack_value *shards;
    const struct pack_value *meta;
    const struct pack_value *nodes; /* for status_node_at() */
    uint64_t node_count;            /* of the cluster; 0: not told */
    uint32_t count;
    uint64_t epoch;
    struct slice node; /* who gathered it */
};

/* Read an answer; it has to outlive the views. DKV_MALFORMED, DKV_NO_MEMORY. */
dkv_err status_view_read(struct status_view *s, const struct reply *rep) MUST_CHECK;

/* The i-th shard of the answer; false: it says no shard number. */
bool status_view_at(const struct status_view *s, uint32_t i, struct shard_view *out);

/* The i-th of an answer's "nodes", which may be NULL; false: no more. */
bool status_node_at(const struct pack_value *nodes, uint32_t i, struct status_node *out);

/* Whether that node is among those that answered. */
bool status_view_has_node(const struct status_view *s, struct slice name);

/* The keys of all its shards, as far as they are known. */
uint64_t status_view_keys(const struct status_view *s);

/* shard may be META_GROUP. False: the answer does not have that one. */
bool status_view_find(const struct status_view *s, uint64_t shard, struct shard_view *out);
void status_view_fini(struct status_view *s);

/* Is it a voter that has the log up to index? To see whether it keeps up, ask for a commit index of an
 * earlier answer: under load a slow one never has all that is committed now. */
bool shard_member_has_log(const struct shard_member *m, uint64_t index);

/* One of that shard's figures; null if they are not known. */
struct json *shard_figure_json(const struct shard_view *v, uint64_t figure);

/* All that is known of a shard. */
struct json *shard_view_json(const struct shard_view *v);

/* The whole answer, its list being "shards"; in short: only what each holds, where, and who leads it. */
struct json *status_view_json(const struct status_view *s, bool in_short);

#endif
