/* oracle_internal.h - the oracle's insides: oracle.c holds the shadows, oracle_rules.c judges them,
 * oracle_twin.c holds what was applied. */
#ifndef DKV_TEST_SIM_ORACLE_INTERNAL_H
#define DKV_TEST_SIM_ORACLE_INTERNAL_H

#include "shard/meta.h"
#include "sim/oracle.h"

/* An entry as one replica handed it to its journal. */
struct shadow_entry {
    uint64_t term;
    uint64_t hash;    /* of this entry and all before it */
    uint64_t batch;   /* that carries it; 0: durable; UINT64_MAX: it may be lost */
    uint64_t members; /* hash of the configuration in use from here on */
    uint64_t changed; /* index of that configuration */
};

struct shadow_vote {
    uint64_t term;
    uint64_t vote;
    uint64_t batch;
};

#define SHADOW_VOTES_MAX 64u

/* One replica, also while its node is down. */
struct shadow {
    uint64_t replica;
    uint32_t node;
    bool lost;                /* with its disk: what it had acknowledged counts, it never speaks again */
    struct shadow_entry *log; /* index i at i - 1 */
    size_t n;
    size_t cap;
    uint64_t snapshot;       /* up to where the latest one reaches, */
    uint64_t snapshot_batch; /* that carries its mark; 0: durable */
    uint64_t marked;         /* the latest whose mark is durable */
    uint64_t applied;
    uint64_t compared; /* its state was, at this index */
    uint64_t commit;
    uint64_t lead_term;
    bool doubted; /* its state was when it was last heard of, and will be when its node is up again */
    struct shadow_vote durable;
    struct shadow_vote pending[SHADOW_VOTES_MAX];
    size_t pending_n;
};

/* An entry that was applied somewhere. */
struct applied {
    struct shadow_entry entry;
    uint64_t in_term; /* of the replica that applied it first */
    uint64_t state;   /* hash of the state it makes */
    uint64_t write;   /* hash of what it writes */
};

/* A configuration that stood in some log of the group. */
struct config_seen {
    uint64_t hash;
    struct members members;
};

#define TWIN_REPLICAS_MAX 64u
#define TWIN_CONFIGS_MAX  256u

/* One group. */
struct twin {
    struct shadow *shadows[TWIN_REPLICAS_MAX];
    size_t shadows_n;
    struct applied *applied; /* index i at i - 1 */
    size_t n;
    size_t cap;
    uint64_t committed; /* the highest index that anybody has taken for that; applying may come later */
    struct config_seen *configs; /* TWIN_CONFIGS_MAX */
    size_t configs_n;
    uint64_t *leaders; /* by term: replica id; 0: none */
    size_t leaders_cap;
    struct state *state;  /* a shard's, or NULL */
    uint64_t events;      /* hash of its events, */
    uint64_t events_gone; /* of which those up to there had gone */
    struct meta *meta;    /* group 0's, or NULL */
    bool flipped;         /* a replica's memory failed: states may differ */
};

/* One node, as its tap's context. */
struct watch {
    struct oracle *oracle;
    uint32_t node;
    uint64_t durable; /* journal batch, since this start */
    bool installed;   /* a snapshot, since this start */
};

struct oracle {
    struct sim *sim;
    struct ring *ring;
    struct twin *twins; /* by group */
    uint32_t twin_count;
    struct watch watches[WIRE_NODES_MAX];
    struct entry *entries; /* scratch for decoding */
};

/* oracle.c */
struct shadow *oracle_shadow(const struct twin *t, uint64_t replica);         /* NULL: none */
const struct shadow_entry *shadow_at(const struct shadow *s, uint64_t index); /* NULL: none */

/* oracle_twin.c */
void twin_init(struct oracle *o, uint32_t group);
void twin_fini(struct twin *t);
/* The entry at index is applied for the first time. */
void twin_apply(struct oracle *o, uint32_t group, const struct shadow_entry *shadow,
                const struct entry *entry, uint64_t in_term);
/* What the entry after before is in the chain of hashes; batch is the caller's. */
struct shadow_entry twin_chain(struct twin *t, const struct shadow_entry *before, uint64_t index,
                               const struct entry *e);
const struct members *twin_members(const struct twin *t, uint64_t hash); /* NULL: none seen */
uint64_t twin_hash_members(const struct members *m);
uint64_t twin_hash_write(struct slice key, const struct slice *value);
/* The hash a replica's state should have that applied up to index. */
uint64_t twin_state_hash(const struct state *state, const struct meta *meta);

/* oracle_rules.c: what an effect may be, and what must hold after an event. */
struct looked { /* what is looked at */
    struct oracle *o;
    struct twin *twin;
    struct shadow *shadow;
    uint32_t group;
};
void rule_vote(const struct looked *l, uint64_t term, uint64_t vote);
void rule_version(const struct looked *l, const struct entry *e);
void rule_match(const struct looked *l, uint64_t index);
void rule_cut(const struct looked *l, uint64_t first);
void rule_send(const struct looked *l, struct slice body);
void rule_apply(const struct looked *l, uint64_t index, const struct entry *entry);
void rule_install(const struct looked *l, uint64_t index, uint64_t term);
void rule_status(const struct looked *l, const struct group *g);
void rule_state(const struct looked *l);
void rule_doubt(const struct looked *l, bool begins);
/* Of the replica there: is its state what the entries make? */
bool rule_is_sound(const struct oracle *o, const struct twin *t, const struct shadow *s, uint32_t group);
void rule_found(const struct looked *l, const struct group_saved *saved, const struct shadow *was);

#endif
