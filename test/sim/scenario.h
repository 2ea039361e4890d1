/* scenario.h - a stage for scenarios: a cluster that does what it is told, one command after the other.
 *
 * scenario.c reads and writes transcripts; what each command does is here (scenario_act.c). */
#ifndef DKV_TEST_SIM_SCENARIO_H
#define DKV_TEST_SIM_SCENARIO_H

#include "proto/token.h"
#include "sim/sim.h"

#define SCENARIO_WORDS_MAX    16u
#define SCENARIO_WRITES_MAX   32u /* that have a number */
#define SCENARIO_SESSIONS_MAX 4u

/* What requests of one name have seen. */
struct scenario_session {
    char name[16]; /* empty: free */
    struct token seen;
};

#define SCENARIO_BEGUN_MAX 4u

struct asked; /* scenario_act.c */

struct scenario {
    struct sim sim;
    uint32_t nodes; /* of the cluster to come, until the first start */
    uint32_t shards;
    uint32_t replicas;
    uint32_t floor;
    uint32_t piece_bytes; /* 0: as the world has it */
    uint64_t drift_check_ms;
    uint64_t seed;
    uint32_t levels[WIRE_NODES_MAX];        /* by node; 0: the newest */
    uint64_t begun_ms[SCENARIO_WRITES_MAX]; /* by number of the write; 0: none of that number yet */
    uint64_t lowest;                        /* number that may still be asked */
    struct scenario_session sessions[SCENARIO_SESSIONS_MAX];
    uint64_t term;                           /* as the last command of that name found it; 0: none yet */
    struct buf out;                          /* the transcript's next lines */
    struct asked *begun[SCENARIO_BEGUN_MAX]; /* reads that were begun, oldest first */
    size_t begun_n;
};

/* The caller's memory, with a small cluster that has not begun. */
void scenario_init(struct scenario *s, const struct sim_options *options);
void scenario_fini(struct scenario *s);

/* The cluster; begun now if it was not. */
struct world *scenario_stage(struct scenario *s);

/* A line of the transcript. */
__attribute__((format(printf, 2, 3))) void scenario_say(struct scenario *s, const char *format, ...);

/* What words mean. A node: 0: there is none. At: the word behind "at". */
uint32_t scenario_number(const char *word);
uint64_t scenario_duration(const char *word);
uint32_t scenario_node(struct scenario *s, const char *word);
uint32_t scenario_node_at(struct scenario *s, char **words, size_t n);

/* scenario_show.c: run, settle, until; leader, leaders, term, status, installed, pieces, log, disk, ... */
bool scenario_act_time(struct scenario *s, char **words, size_t n);
bool scenario_act_show(struct scenario *s, char **words, size_t n);

/* Carry out a command; what there is to say of it is added to out. False: no such command. */
bool scenario_act(struct scenario *s, char **words, size_t n);

#endif
