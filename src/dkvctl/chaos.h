/* chaos.h - one run of chaos: a cluster under load, faults, and what came of it.
 *
 *   cmd_chaos.c    flags, the folder of the run
 *   chaos.c        its course: load, faults, healing, judgement
 *   chaos_nodes.c  the nodes as processes, and the relay between them
 *   chaos_say.c    timeline, tables, verdict */
#ifndef DKV_DKVCTL_CHAOS_H
#define DKV_DKVCTL_CHAOS_H

#include "chaos/load.h"
#include "chaos/schedule.h"
#include "dkvctl/ctl.h"
#include "dkvctl/input.h"
#include "dkvctl/local.h"

#include <signal.h>

struct json;

/* ---- the nodes (chaos_nodes.c) ------------------------------------------------------------------------ */

struct chaos_node {
    pid_t pid;                        /* of a child; 0: none, or somebody else's */
    bool wanted;                      /* it is to run, */
    bool running;                     /* and was started, or there before; */
    bool told;                        /* or it was told to end */
    uint64_t begun_us;                /* when it was last started; 0: by somebody else */
    volatile sig_atomic_t frozen_pid; /* 0: it is not frozen */
};

struct chaos_nodes {
    struct local local;
    bool own;                             /* made for this run, behind a relay */
    struct chaos_node all[NODES_MAX + 1]; /* from 1 */
    bool frozen;                          /* those of the present fault */
    pid_t relay;
    int relay_in;    /* what it is told */
    int relay_out;   /* what it answers */
    struct buf lost; /* out: which nodes ended by themselves, and how; empty: none */
};

/* Make a cluster in dir, with free ports, and wait until it serves. DKV_IO, DKV_UNAVAILABLE: why. */
dkv_err chaos_nodes_make(struct chaos_nodes *n, const char *dir, struct buf *why) MUST_CHECK;

/* Take the one that `cluster up` made there. DKV_NOT_FOUND, DKV_CONFIG, DKV_UNAVAILABLE: why. */
dkv_err chaos_nodes_take(struct chaos_nodes *n, const char *dir, struct buf *why) MUST_CHECK;

/* Bring a fault, or end it. What they begin chaos_nodes_turn() carries on: call it every few ms. */
void chaos_nodes_hurt(struct chaos_nodes *n, const struct fault *f);
void chaos_nodes_heal(struct chaos_nodes *n, const struct fault *f);
void chaos_nodes_turn(struct chaos_nodes *n, const struct fault *f, uint64_t since_ms); /* f may be NULL */

/* For a signal handler that ends the process: nodes that outlive it are not to stay frozen. */
void chaos_nodes_thaw(const struct chaos_nodes *n);

/* Own nodes end: false: one of them had to be killed. In any state, also after a refusal. */
bool chaos_nodes_end(struct chaos_nodes *n);

/* ---- the run ------------------------------------------------------------------------------------------ */

#define CHAOS_NAME_MAX 64u
#define CHAOS_WHY_MAX  192u

/* A fault that was, or is: of the schedule, or told on stdin. */
struct chaos_event {
    char name[CHAOS_NAME_MAX]; /* "kill" */
    char whom[CHAOS_NAME_MAX]; /* "n2" */
    uint64_t at_us;
    uint64_t healed_us; /* 0: not yet, or not told */
    uint64_t gap_us;    /* the longest time without a write from then until the next one begins */
};

enum chaos_states { STATES_EQUAL, STATES_DIFFER, STATES_UNKNOWN };

struct chaos {
    struct ctl *ctl;

    /* flags */
    uint64_t seconds;
    uint64_t seed;
    const char *faults;
    uint64_t clients;
    uint64_t keys;
    uint64_t value_bytes;
    uint64_t nodes_wanted;
    uint64_t shards_wanted;
    const char *cluster_dir; /* --dir; NULL: none */
    const char *out_dir;     /* where the folders of runs are */
    bool must_compare;       /* chaos_needs_all(), also in a cluster of somebody else */

    char dir[PATH_MAX]; /* of this run */
    bool told;          /* faults come by stdin */
    struct chaos_nodes nodes;
    struct schedule schedule;
    struct load *load;
    struct address endpoints[NODES_MAX];
    size_t endpoint_count;
    struct input in; /* told: stdin */
    uint64_t begun_us;
    struct buf events; /* struct chaos_event */
    bool interrupted;  /* by SIGINT, SIGTERM or SIGHUP */

    /* out */
    bool stuck;                 /* some shard took no writes after all was healed */
    char behind[CHAOS_WHY_MAX]; /* which replica did not catch up while clients wrote; empty: all did */
    bool untidy;                /* a node did not end when it was told to */
    enum chaos_states states;
    int judgement;         /* exit code of judge_history() */
    struct json *document; /* what it says; NULL: it was printed */
};

/* The whole: from a folder that is there to the verdict. Returns the exit code. */
int chaos_run(struct chaos *c);

/* Must every replica be seen to keep up, and to be equal? A cluster of somebody else may have a node down. */
bool chaos_needs_all(const struct chaos *c);

/* What went wrong on purpose so far, by time; the last one may go on. */
size_t chaos_event_count(const struct chaos *c);
struct chaos_event *chaos_event(const struct chaos *c, size_t i);

/* ---- saying (chaos_say.c) ----------------------------------------------------------------------------- */

/* A line of the timeline, as of now. */
void chaos_say(const struct chaos *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The same of a fault whose time is over. */
void chaos_say_event(const struct chaos *c, const struct chaos_event *e);

/* Tables and verdict. Returns the exit code. */
int chaos_conclude(struct chaos *c);

#endif
