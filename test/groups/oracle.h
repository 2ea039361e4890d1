/* oracle.h - what must never happen, checked at every effect. A violation ends the process (world_violation).
 *
 * Of every replica there ever was it keeps a twin: the log as it was handed to the journal, with a running
 * hash per entry, so that two logs are compared by comparing one entry, and how much of it is durable. A twin
 * whose replica is gone (its disk was lost, or it was dropped) still counts as a holder of what it had: what
 * it acknowledged before it did have. */
#ifndef DKV_TEST_GROUPS_ORACLE_H
#define DKV_TEST_GROUPS_ORACLE_H

#include "groups/groups.h"

enum fate {
    FATE_NEVER,
    FATE_PLACED,
    FATE_GONE, /* for ever */
};

/* A vote record on its way to the disk. */
struct twin_vote {
    uint64_t term;
    uint64_t vote;
    uint64_t batch;
};

struct twin_mark {
    uint64_t index;
    uint64_t batch;
};

struct twin_entry {
    uint64_t term;
    uint64_t hash;  /* of this entry and all before it */
    uint64_t batch; /* that carries it; 0: durable before this start */
};

/* A log: up to base it is what was committed. */
struct twin_log {
    uint64_t base;
    struct twin_entry *at; /* index base + 1 first */
    size_t n;
    size_t cap;
};

struct twin_config {
    uint64_t index;
    struct members members;
};

struct twin_configs {
    struct twin_config *at; /* ascending */
    size_t n;
    size_t cap;
};

struct twin {
    enum fate fate;
    uint64_t home; /* node */
    struct twin_log log;
    struct twin_log before;      /* what the disk still has while an installation is on its way to it */
    uint64_t before_mark;        /* with that mark it is void */
    struct twin_configs configs; /* those in the log, and the one before them */
    uint64_t mark;               /* durable; 0: none */
    struct twin_mark marks[16];  /* not yet */
    size_t marks_n;
    struct twin_vote durable;     /* vote record known durable */
    struct twin_vote pending[64]; /* not yet */
    size_t pending_n;
    uint64_t applied;
    uint64_t commit;
    uint64_t lead_term; /* last term seen leading */
};

struct committed {
    uint64_t term;
    uint64_t hash;    /* of the entry and all before it */
    uint64_t in_term; /* of the first replica that applied it */
};

/* One group's truth. */
struct oracle_group {
    struct committed *committed; /* index i at i - 1 */
    size_t committed_n;
    size_t committed_cap;
    uint64_t before_mark;         /* with that mark it is void */
    struct twin_configs configs;  /* committed */
    struct twin_configs proposed; /* asked for, and perhaps still to be committed */
    uint64_t *leaders;            /* by term: replica id, 0: none */
    size_t leaders_cap;
    uint64_t listed;                     /* bit id: was a member by a committed configuration */
    struct twin twins[SIM_REPLICAS_MAX]; /* by replica id */
    uint64_t ids;                        /* the next free one */
};

struct oracle {
    struct oracle_group groups[SIM_GROUPS_MAX];
    struct entry entries[APPEND_ENTRIES_MAX]; /* scratch for decoding */
};

/* Of no group yet. */
struct oracle *oracle_new(void);
/* With all twins. */
void oracle_free(struct oracle *o);

/* The hash of an entry and all before it. */
uint64_t oracle_hash(uint64_t before, const struct entry *e);

/* The twin of the replica in a place. */
struct twin *oracle_twin(const struct sim_node *n, size_t group);

/* A new replica id, at home on that node. */
uint64_t oracle_place(struct sim_world *w, size_t group, uint64_t node);

/* That replica will never be heard of again. */
void oracle_gone(struct sim_world *w, size_t group, uint64_t id);

/* A vote record was put into batch: terms do not go back. */
void oracle_vote(struct sim_node *n, size_t group, const struct twin_vote *vote);

/* Entries were put into batch. Log matching; nothing applied or committed is cut. */
void oracle_entries(struct sim_node *n, size_t group, const struct effect *e, uint64_t batch);

/* A snapshot's mark was put into batch; installed: the log begins anew behind it. */
void oracle_mark(struct sim_node *n, size_t group, const struct sim_file *f, uint64_t batch, bool installed);

/* The log was shortened from below. */
void oracle_trimmed(struct sim_node *n, size_t group);

/* A message leaves: what it claims is durable. */
void oracle_send(struct sim_node *n, size_t group, struct slice body);

/* All batches up to this one are durable. */
void oracle_durable(struct sim_node *n, uint64_t batch);

/* A node found this after a crash: nothing durable is missing. Becomes its log. */
void oracle_found(struct sim_node *n, size_t group);

/* oracle_commit.c */

/* An entry is applied: the same everywhere, and durable on a majority before that. */
void oracle_apply(struct sim_node *n, size_t group, uint64_t index, const struct entry *entry);

/* A snapshot says what was applied. */
void oracle_file(const struct sim_node *n, size_t group, const struct sim_file *f);

/* After each event of a replica: one leader per term, leader completeness, the commit index does not go back.
 */
void oracle_status(struct sim_node *n, size_t group);

/* And after its effects were carried out: the configuration in use is the latest in the log. */
void oracle_drained(struct sim_node *n, size_t group);

/* A configuration was asked for and is entry index of some log. */
void oracle_proposed(struct sim_world *w, size_t group, uint64_t index, const struct members *members);

/* The highest index applied anywhere; the latest committed configuration. */
uint64_t oracle_committed(const struct oracle *o, size_t group);
const struct members *oracle_members(const struct oracle *o, size_t group);

/* May the group still elect a leader when that replica is gone (0: as it is)? By every configuration that may
 * come into force. */
bool oracle_can_spare(const struct oracle *o, size_t group, uint64_t id);

/* The logs are such that somebody would be elected, whichever replica is lost that can be spared. To wait
 * for that very loss at that very moment would take many times the seeds. */
void oracle_electable(const struct sim_world *w, size_t group);

/* Would it under that configuration? */
bool oracle_can_live(const struct oracle_group *g, const struct members *members, uint64_t without);

/* Shared by the two files. */
void oracle_add_config(struct twin_configs *c, uint64_t index, const struct members *members);
const struct twin_entry *oracle_at(const struct twin_log *log, uint64_t index);
/* Does its disk have the entry, or a snapshot that stands for it? */
bool oracle_holds(const struct sim_world *w, const struct twin *t, uint64_t index, uint64_t term);

#endif
