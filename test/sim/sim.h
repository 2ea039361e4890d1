/* sim.h - what the parts of dkv-sim share: options, totals, and how a violation ends a seed. */
#ifndef DKV_TEST_SIM_SIM_H
#define DKV_TEST_SIM_SIM_H

#include "sim/world.h"

struct sim_options {
    uint64_t seed;
    uint32_t guards_off; /* bits of enum core_guard */
    bool without_rounds; /* clients take a leader's word without a read round */
    bool trace;
    const char *lasting; /* such a fault lasts, by a part of its name; NULL: any, in every other seed */
    const char *history; /* file for the clients' history; NULL: none */
};

/* What a run adds up to: numbers of 64 bits alone (lib/seeds.h). */
struct sim_totals {
    uint64_t applied; /* entries, each once */
    uint64_t crashes;
    uint64_t elections;
    uint64_t snapshots; /* taken and installed */
    uint64_t changes;   /* of members, committed */
    uint64_t writes;    /* acknowledged */
    uint64_t reads;     /* linearizable, answered */
    uint64_t stale;     /* reads, */
    uint64_t bounded;   /* those among them of a bounded age, */
    uint64_t sessions;  /* and those of sessions */
    uint64_t unknown;
    uint64_t traced;    /* what tracers told: operations and events */
    uint64_t pipelined; /* what Redis clients were told, key by key */
    uint64_t parts;     /* what loaders were told, shard by shard */
    uint64_t probes;    /* served while faults lasted */
    uint64_t installed; /* snapshots that came from another node */
    uint64_t replaced;  /* lost disks brought back */
    uint64_t ended;     /* nodes that ended themselves */
    uint64_t flips;     /* bits flipped in a replica's memory */
    uint64_t doubts;    /* states found in doubt, */
    uint64_t repaired;  /* and made anew */
    uint64_t outvoted;  /* seeds that ended early: drifted states were the majority, so nothing holds */
};

/* One seed, or one scenario. */
struct sim {
    struct sim_options options;
    struct sim_totals totals;
    unsigned command_version; /* the highest in any log */
    uint32_t skew;            /* per cent: what the clock of a node may gain on those of the clients */
    struct world *world;
    struct rng rng; /* of the schedule; the world has its own */
    struct oracle *oracle;
    struct crowd *crowd;
    struct tracers *tracers; /* NULL: none */
    struct pipelines *pipelines;
    struct loaders *loaders;
    struct faults *faults;
};

/* run.c: one seed; a violation ends the process. */
void sim_run(const struct sim_options *options, struct sim_totals *totals);

/* scenario.c: true when the transcript is as the file says. */
bool scenario_run(const char *path, const struct sim_options *options);

/* With --trace only. */
__attribute__((format(printf, 2, 3))) void sim_trace(const struct sim *s, const char *format, ...);

/* Print what was violated, and end the process: the seed is bad. */
__attribute__((format(printf, 2, 3))) _Noreturn void sim_violation(const struct sim *s, const char *format,
                                                                   ...);

#endif
