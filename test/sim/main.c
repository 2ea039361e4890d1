/* main.c - dkv-sim: whole clusters under faults, one per seed, everything checked (oracle.h, crowd.h).
 *
 *   dkv-sim [--seed N] [--count K] [--without GUARD]... [--lasting WORDS] [--trace] [--history FILE]
 *           [--scenario FILE]...
 *
 * --without switches a guard of repl/core.h off (lib/seeds.c has their names), to see that its bug is found;
 * "rounds" lets a leader answer reads without asking the others; "lookup" lets shards take every copy of a
 * write for a new one, "answers" leaves the answers they remember out of snapshots; "session" lets reads pass
 * over their token, "cause" lets shards forget what they depend on, "age" lets replicas claim to be young;
 * "event", "compare", "fence" and "lease" cheat watchers, transactions and holders of locks; "cursor" lets
 * scans skip a key between two pages, "ttl" lets keys expire early; "detour" leaves watchers at a replica
 * that is cut off from its leader; "order" and "doubt" cheat Redis clients, "parts" those who write to
 * several shards (forgetful.h). --lasting lets a fault last in every seed, one with those words in its name
 * (faults_lasting.c). --history keeps what crowd and tracers saw, for dkvctl check. Scenarios: scenario.c;
 * UPDATE=1 rewrites their transcripts.
 *
 * Last line: seeds=K bad=B applied=N crashes=N elections=N snapshots=N changes=N. Exit 0: bad=0. */
#include "base/log.h"
#include "base/mem.h"
#include "lib/seeds.h"
#include "sim/faults.h"
#include "sim/forgetful.h"
#include "sim/sim.h"

#include <inttypes.h>
#include <stdio.h>

#define COUNT_DEFAULT 20u /* what make check runs */
#define SCENARIOS_MAX 64u

static const struct {
    const char *name;
    void (*set)(bool off);
} controls[] = {
    {"lookup", forgetful_set_lookup},   {"answers", forgetful_set_snapshot},
    {"session", forgetful_set_session}, {"cause", forgetful_set_cause},
    {"age", forgetful_set_age},         {"event", forgetful_set_event},
    {"compare", forgetful_set_compare}, {"fence", forgetful_set_fence},
    {"lease", forgetful_set_lease},     {"ttl", forgetful_set_ttl},
    {"cursor", forgetful_set_cursor},   {"detour", forgetful_set_detour},
    {"order", forgetful_set_order},     {"doubt", forgetful_set_doubt},
    {"parts", forgetful_set_parts},
};

struct arguments {
    struct sim_options options;
    uint64_t count;
    const char *scenarios[SCENARIOS_MAX];
    size_t scenarios_n;
};

static bool main_parse_without(const char *text, struct sim_options *options)
{
    if (strcmp(text, "rounds") == 0) {
        options->without_rounds = true;
        return true;
    }
    for (size_t i = 0; i < sizeof(controls) / sizeof(controls[0]); i++) {
        if (strcmp(text, controls[i].name) == 0) {
            controls[i].set(true);
            return true;
        }
    }
    return seed_parse_guard(text, &options->guards_off);
}

static bool main_parse_scenario(const char *path, struct arguments *a)
{
    if (*path == '\0' || a->scenarios_n == SCENARIOS_MAX) {
        return false;
    }
    a->scenarios[a->scenarios_n++] = path;
    return true;
}

static bool main_parse(int argc, char **argv, struct arguments *a)
{
    for (int i = 1; i < argc; i++) {
        const char *value = i + 1 < argc ? argv[i + 1] : "";
        if (strcmp(argv[i], "--trace") == 0) {
            a->options.trace = true;
            continue;
        }
        bool fine = (strcmp(argv[i], "--seed") == 0 && seed_parse_number(value, &a->options.seed)) ||
                    (strcmp(argv[i], "--count") == 0 && seed_parse_number(value, &a->count)) ||
                    (strcmp(argv[i], "--without") == 0 && main_parse_without(value, &a->options)) ||
                    (strcmp(argv[i], "--lasting") == 0 && faults_can_last(a->options.lasting = value)) ||
                    (strcmp(argv[i], "--history") == 0 && (a->options.history = value)[0] != '\0') ||
                    (strcmp(argv[i], "--scenario") == 0 && main_parse_scenario(value, a));
        if (!fine) {
            fprintf(stderr, "usage: dkv-sim [--seed N] [--count K] [--without GUARD]... [--lasting WORDS] "
                            "[--trace] [--history FILE] [--scenario FILE]...\n");
            return false;
        }
        i++;
    }
    return true;
}

static void main_run(const void *options, void *totals)
{
    sim_run(options, totals);
}

static int main_scenarios(const struct arguments *a)
{
    size_t bad = 0;
    for (size_t i = 0; i < a->scenarios_n; i++) {
        bad += !scenario_run(a->scenarios[i], &a->options);
    }
    printf("scenarios=%zu bad=%zu\n", a->scenarios_n, bad);
    return bad == 0 ? 0 : 1;
}

int main(int argc, char **argv)
{
    struct arguments a = {.options = {.seed = 1}, .count = COUNT_DEFAULT};
    struct sim_totals sum = {0};
    uint64_t bad = 0;
    if (!main_parse(argc, argv, &a)) {
        return 2;
    }
    log_set_level(a.options.trace ? LOG_DEBUG : LOG_ERROR);
    mem_abort_when_out();
    if (a.scenarios_n > 0) {
        return main_scenarios(&a);
    }
    for (uint64_t i = 0; i < a.count; i++) {
        bad += !seed_run(a.options.seed, main_run, &a.options, &sum, sizeof sum);
        a.options.seed++;
    }
    printf("writes=%" PRIu64 " reads=%" PRIu64 " stale=%" PRIu64 " bounded=%" PRIu64 " sessions=%" PRIu64
           " unknown=%" PRIu64 " traced=%" PRIu64 " installed=%" PRIu64 " replaced=%" PRIu64 " ended=%" PRIu64
           "\n",
           sum.writes, sum.reads, sum.stale, sum.bounded, sum.sessions, sum.unknown, sum.traced,
           sum.installed, sum.replaced, sum.ended);
    printf("flips=%" PRIu64 " doubts=%" PRIu64 " repaired=%" PRIu64 " outvoted=%" PRIu64 " probes=%" PRIu64
           " pipelined=%" PRIu64 " parts=%" PRIu64 "\n",
           sum.flips, sum.doubts, sum.repaired, sum.outvoted, sum.probes, sum.pipelined, sum.parts);
    printf("seeds=%" PRIu64 " bad=%" PRIu64 " applied=%" PRIu64 " crashes=%" PRIu64 " elections=%" PRIu64
           " snapshots=%" PRIu64 " changes=%" PRIu64 "\n",
           a.count, bad, sum.applied, sum.crashes, sum.elections, sum.snapshots, sum.changes);
    return bad == 0 ? 0 : 1;
}
