/* bench.h - one core whose host keeps the log and notes what it was told, and scenarios that show a bug of
 * the library when a guard is off. */
#ifndef DKV_TEST_UNIT_REPL_BENCH_H
#define DKV_TEST_UNIT_REPL_BENCH_H

#include "repl/core.h"
#include "repl/entrylog.h"

#define ELECTION_MS  1000u
#define HEARTBEAT_MS 100u
#define SENT_MAX     64u

struct bench {
    struct core *core;
    struct entrylog log;
    uint64_t now;
    uint64_t term; /* as last told to persist */
    uint64_t vote;
    unsigned installs;             /* calls of on_install */
    struct message sent[SENT_MAX]; /* since the last forget */
    size_t sent_n;
};

/* "1V2V3s": voters and standbys by id; x is a spare. */
struct members bench_members(const char *text);

/* A configuration entry; its data lives in a few static buffers used in turn. */
struct entry change(uint64_t term, const char *text);

struct entry command(uint64_t term);

/* Start with what the saved state says. */
void bench_restart(struct bench *b, uint64_t self, const struct core_saved *saved, uint32_t guards_off);

void bench_start(struct bench *b, uint64_t self, uint64_t term, const char *members, uint32_t guards_off);

void bench_end(struct bench *b);

struct core_status status_of(const struct bench *b);

void receive(struct bench *b, uint64_t from, uint64_t term, struct message m);

/* Prev is given as index and term. */
struct message append(uint64_t prev_index, uint64_t prev_term, uint64_t commit, const struct entry *entries,
                      uint32_t n);

void answer(struct bench *b, uint64_t from, uint64_t rejected, uint64_t last);

/* Make replica 1 of 1, 2, 3 the leader. */
void lead(struct bench *b);

dkv_err submit(struct bench *b, size_t n);

void tick_after(struct bench *b, uint64_t ms);

size_t members_now(const struct bench *b);

uint64_t term_now(const struct bench *b);

/* What was sent to that replica last; the test fails if nothing was. */
const struct message *last_to(const struct bench *b, uint64_t to);

/* True when the bug shows. */
typedef bool (*scenario_fn)(uint32_t guards_off);

/* The bug shows, as the scenario sees it or as an assertion of the library does. */
bool bug_shows(scenario_fn scenario, enum core_guard without);

#endif
