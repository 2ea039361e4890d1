/* groups.h - a whole cluster in one process and in virtual time: the real consensus over the real journal.
 *
 * Everything follows from the seed: timers, delays, losses, crashes, what a crash leaves on a disk, who is
 * added to a group and who leaves it. A world has a few nodes; a node has one journal on one memory disk and
 * a place for a replica of every group. The oracle (oracle.h) watches every effect and ends the process with
 * the violation at once.
 *
 *   main.c      options, one forked child per seed, totals
 *   world.c     the clock, client load, healing and what must hold afterwards
 *   faults.c    partitions, crashes, failing and lost disks, news of deaths
 *   operator.c  replicas added, promoted, demoted, removed, replaced; leadership handed over
 *   node.c      a node: its journal, its groups, their effects
 *   found.c     what a node finds in its journal when it starts
 *   files.c     snapshots: taken, fetched, installed
 *   net.c       messages under way
 *   oracle.c    what must never happen to a log; oracle_commit.c: to what is committed
 *
 * Replica ids and nodes are different things: a node that was removed, or has lost its disk, comes back as
 * another replica. What stands for a state machine is a running hash over what was applied. */
#ifndef DKV_TEST_GROUPS_GROUPS_H
#define DKV_TEST_GROUPS_GROUPS_H

#include "base/buf.h"
#include "base/rng.h"
#include "lib/memdisk.h"
#include "lib/memjobs.h"
#include "repl/group.h"
#include "wal/journal.h"

#define SIM_NODES_MAX    7u
#define SIM_GROUPS_MAX   3u
#define SIM_REPLICAS_MAX 64u /* of one group in one run, ever */
#define SIM_FILES_MAX    6u  /* of one place */
#define SIM_SEGMENT      (64u << 10)

struct sim_options {
    uint64_t seed;
    uint32_t guards_off;
    bool trace;
};

/* What a run adds up to: numbers of 64 bits alone (lib/seeds.h). */
struct sim_totals {
    uint64_t applied;
    uint64_t crashes;
    uint64_t elections;
    uint64_t snapshots; /* taken or installed, their marks durable */
    uint64_t changes;   /* of a group's members, committed */
};

/* A snapshot's file, whole and durable on the node's disk. index 0: none. */
struct sim_file {
    uint64_t index;
    uint64_t term;
    uint64_t hash; /* the state */
    uint64_t conf_index;
    struct members members;
};

/* A snapshot being taken: first written, then its mark is on its way to the disk. */
struct sim_take {
    struct sim_file file; /* index 0: none */
    uint64_t at_ms;       /* when it is written; 0: it is */
    uint64_t batch;       /* that carries the mark */
};

/* A snapshot being fetched from another node. */
struct sim_fetch {
    uint64_t from;  /* node; 0: none */
    uint64_t at_ms; /* when all of it is here */
    uint64_t index;
    struct buf offer; /* the leader's message */
};

/* What a node finds of a group in its journal. */
struct sim_found {
    uint64_t replica; /* 0: nothing */
    struct group_saved saved;
    uint64_t mark; /* 0: none */
    uint64_t mark_term;
    struct entry *entries; /* from saved.first on; data owned */
    size_t cap;
};

/* A node's place for one group. What is durable is the journal, and the files. */
struct sim_place {
    uint64_t wanted;     /* replica that belongs here, by the operator; 0: none */
    uint64_t drop_at_ms; /* when it ends, being no member any more; 0: it is one */
    uint64_t replica;    /* that is here; 0: none */
    struct group *group; /* NULL: no replica, or the node is down */
    uint64_t hash;       /* the state: of all entries applied */
    uint64_t applied;    /* up to here */
    uint64_t mark;       /* of the latest mark that was put */
    struct sim_file files[SIM_FILES_MAX];
    uint64_t look_at_ms; /* when to think of the next snapshot */
    uint64_t full;       /* the way to that replica is; 0: to none */
    uint64_t full_until_ms;
    struct sim_take take;
    struct sim_fetch fetch;
    uint64_t install_batch; /* that carries the mark of an installed snapshot; 0: none on its way */
    uint64_t install_index;
    struct sim_found found;
};

enum node_state { NODE_DOWN, NODE_STARTING, NODE_UP };

struct sim_node {
    struct sim_world *world;
    uint64_t id;
    enum node_state state;
    struct memdisk *disk;
    struct memjobs *jobs;
    struct journal *journal;
    uint64_t durable;    /* batch */
    uint64_t disk_at_ms; /* when the oldest pending write completes; 0: none timed */
    uint64_t back_at_ms; /* when it restarts */
    uint64_t crowded_ms; /* until then its journal has no room for entries of others */
    uint64_t dies_in;    /* effects; 0: not in the middle of a turn */
    bool dying;          /* about to end: its disk refused to write, or it was killed in the middle */
    struct sim_place places[SIM_GROUPS_MAX];
};

struct sim_net; /* net.c */
struct oracle;  /* oracle.h */

struct sim_world {
    struct sim_options options;
    struct sim_totals totals;
    struct rng rng;
    uint64_t now;
    bool healed;
    bool mending; /* healed, and still under load */
    size_t nodes_n;
    size_t groups_n;
    uint64_t voters[SIM_GROUPS_MAX][SIM_NODES_MAX]; /* the first configurations */
    size_t voters_n[SIM_GROUPS_MAX];
    struct sim_node nodes[SIM_NODES_MAX + 1]; /* by id */
    bool cut[SIM_NODES_MAX + 1][SIM_NODES_MAX + 1];
    struct sim_net *net;
    struct oracle *oracle;
    uint64_t commands; /* proposed, for their content */
    uint64_t epoch;    /* of the last change asked for */
    uint64_t down_ms;  /* how long a crashed node is away, about */
    unsigned slow;     /* percent of slow writes */
};

/* world.c: run one seed; a violation ends the process. */
void world_run(const struct sim_options *options, struct sim_totals *totals);

/* A number below n; true in percent of all cases; a time about mean ms from now. */
uint64_t world_below(struct sim_world *w, uint64_t n);
bool world_chance(struct sim_world *w, unsigned percent);
uint64_t world_soon(struct sim_world *w, uint64_t mean_ms);

/* A line with the time before it. */
void world_say(const struct sim_world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* With --trace only. */
#define world_trace(w, ...)                                                                                  \
    do {                                                                                                     \
        if ((w)->options.trace) {                                                                            \
            world_say(w, __VA_ARGS__);                                                                       \
        }                                                                                                    \
    } while (0)

/* Print a violation and exit. */
_Noreturn void world_violation(const struct sim_world *w, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* faults.c */
struct faults {
    uint64_t cut_at_ms;
    uint64_t mend_at_ms; /* UINT64_MAX: not partitioned */
    uint64_t cut_max_ms;
    uint64_t crash_at_ms;
    uint64_t crash_mean_ms;
    uint64_t fail_at_ms; /* a disk refuses a write */
    uint64_t crowd_at_ms;
    uint64_t lose_at_ms; /* a disk is lost */
    uint64_t news_at_ms; /* nodes hear who is dead, */
    unsigned news_wrong; /* and in so many percent of cases one that is not */
};
void faults_init(struct faults *f, struct sim_world *w);
void faults_turn(struct faults *f, struct sim_world *w);
uint64_t faults_deadline(const struct faults *f);
void faults_end(struct sim_world *w); /* everything works from now on */

/* operator.c: everything it asks for it asks of whoever leads. */
struct sim_operator {
    uint64_t change_at_ms[SIM_GROUPS_MAX];
    uint64_t transfer_at_ms[SIM_GROUPS_MAX];
    uint64_t change_mean_ms;
};
void operator_init(struct sim_operator *o, struct sim_world *w);
void operator_turn(struct sim_operator *o, struct sim_world *w);
uint64_t operator_deadline(const struct sim_operator *o);
/* After healing, one step towards a group of voters that all exist. False: nothing is left to do. */
bool operator_mend(struct sim_world *w, size_t group);

/* node.c */
void node_init(struct sim_world *w, uint64_t id);
void node_fini(struct sim_node *n);
void node_start(struct sim_node *n); /* from what its disk holds */
void node_crash(struct sim_node *n); /* power or process */
void node_lose(struct sim_node *n);  /* a crash, and the disk with it */
void node_hear(struct sim_node *n,
               unsigned wrong); /* which leaders' processes are dead; wrong: of the others, too, in percent */
void node_turn(struct sim_node *n); /* what is due now: disk, snapshots, timers, end of the turn */
uint64_t node_deadline(const struct sim_node *n);
void node_receive(struct sim_node *n, struct slice body);
void node_settle(struct sim_node *n); /* make its places hold what is wanted there */
void node_drain(struct sim_node *n, size_t group);
bool node_leads(const struct sim_node *n, size_t group, struct group_status *status);
void node_propose(struct sim_node *n, size_t group); /* something, if it leads */

/* found.c */
void found_replay(struct sim_node *n, struct journal_replay *out);
void found_forget(struct sim_node *n);
void found_forget_group(struct sim_place *p);
/* The saved state of a place, for group_new(); points into what was found. */
const struct group_saved *found_saved(struct sim_node *n, size_t group);

/* files.c */
uint64_t files_deadline(const struct sim_node *n);
void files_turn(struct sim_node *n);
void files_durable(struct sim_node *n, uint64_t batch);
void files_offered(struct sim_node *n, size_t group, struct slice body, const struct message *m);
void files_install(struct sim_node *n, size_t group, const struct effect *e);
void files_load(struct sim_node *n, size_t group); /* the state at start */
void files_stop(struct sim_place *p);              /* what is under way ends */
void files_remove(struct sim_place *p);            /* all */

/* net.c */
struct sim_net *net_new(void);
void net_free(struct sim_net *net);
void net_send(struct sim_world *w, uint64_t from, uint64_t to, struct slice body);
void net_deliver(struct sim_world *w);                            /* what is due now */
uint64_t net_deadline(const struct sim_world *w, uint64_t limit); /* of the next, or limit */

#endif
