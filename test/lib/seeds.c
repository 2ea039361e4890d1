/* seeds.c - see seeds.h. */
#include "lib/seeds.h"

#include "base/ensure.h"
#include "base/mem.h"
#include "repl/core.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define SEED_SECONDS    120u /* of processor time */
#define SEED_TOTALS_MAX 32u

static const struct {
    const char *name;
    enum core_guard guard;
} guards[] = {
    {"G1", GUARD_SPLIT},          {"G2", GUARD_CONFIRM},          {"G3", GUARD_OWN_ENTRY},
    {"G4", GUARD_TRIM},           {"G5", GUARD_STALE_REJECT},     {"G7", GUARD_INSTALLING},
    {"G8", GUARD_HOLD},           {"G9", GUARD_VOTE_RESULT},      {"G13", GUARD_DENIED_TERM},
    {"G14", GUARD_NON_VOTER},     {"G16", GUARD_STALE_TERM},      {"sole-voter", GUARD_SOLE_VOTER},
    {"timer", GUARD_TIMER},       {"commit", GUARD_COMMIT},       {"hint", GUARD_HINT},
    {"order", GUARD_ORDER},       {"first", GUARD_FIRST},         {"own-vote", GUARD_OWN_VOTE},
    {"pre-vote", GUARD_PRE_VOTE}, {"G17", GUARD_EARLY},           {"caught-up", GUARD_CAUGHT_UP},
    {"new-heir", GUARD_NEW_HEIR}, {"old-grant", GUARD_OLD_GRANT}, {"long-silent", GUARD_LONG_SILENT},
    {"standby", GUARD_STANDBY},
};

static void seed_child(seed_fn run, const void *options, int out, size_t bytes)
{
    uint64_t totals[SEED_TOTALS_MAX] = {0};
    const struct rlimit limit = {.rlim_cur = SEED_SECONDS, .rlim_max = SEED_SECONDS};
    if (setrlimit(RLIMIT_CPU, &limit) != 0) {
        exit(4);
    }
    run(options, totals);
    fflush(stdout);
    if (write(out, totals, bytes) != (ssize_t)bytes) {
        exit(4);
    }
    exit(0); /* not _exit: a leak checker speaks now */
}

bool seed_run(uint64_t seed, seed_fn run, const void *options, void *sum, size_t bytes)
{
    int ends[2];
    uint64_t totals[SEED_TOTALS_MAX] = {0};
    uint64_t *sums = sum;
    int status = -1;
    ensure(bytes <= sizeof totals);
    if (pipe(ends) != 0) {
        return false;
    }
    fflush(stdout); /* or the child would say it too */
    pid_t child = fork();
    if (child == 0) {
        close(ends[0]);
        seed_child(run, options, ends[1], bytes);
    }
    close(ends[1]);
    bool told = read(ends[0], totals, bytes) == (ssize_t)bytes;
    close(ends[0]);
    bool good = child > 0 && waitpid(child, &status, 0) == child && status == 0 && told;
    for (size_t i = 0; i < bytes / sizeof totals[0]; i++) {
        sums[i] += totals[i];
    }
    if (!good) {
        printf("bad seed %" PRIu64 ": %s %d; again with --seed %" PRIu64 " --count 1 --trace\n", seed,
               WIFSIGNALED(status) ? "signal" : "exit",
               WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status), seed);
        fflush(stdout);
    }
    return good;
}

bool seed_parse_number(const char *text, uint64_t *out)
{
    char *end;
    errno = 0;
    *out = strtoull(text, &end, 10);
    return errno == 0 && end != text && *end == '\0';
}

bool seed_parse_guard(const char *name, uint32_t *guards_off)
{
    for (size_t i = 0; i < sizeof guards / sizeof guards[0]; i++) {
        if (strcmp(name, guards[i].name) == 0) {
            *guards_off |= BIT(guards[i].guard);
            return true;
        }
    }
    return false;
}

void *seed_grow(void *p, size_t *cap, size_t n, size_t size)
{
    if (n <= *cap) {
        return p;
    }
    size_t more = n * 2 + 64;
    p = mem_realloc(p, more * size);
    ensure(p != NULL);
    memset((uint8_t *)p + *cap * size, 0, (more - *cap) * size);
    *cap = more;
    return p;
}
