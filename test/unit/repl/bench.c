/* bench.c - one core on a bench. */
#include "unit/repl/bench.h"

#include "base/rest.h"
#include "lib/asserts.h"

#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

static const struct entry *bench_entry(void *ctx, uint64_t index)
{
    const struct bench *b = ctx;
    return entrylog_at(&b->log, index);
}

static void bench_on_vote(void *ctx, uint64_t term, uint64_t vote)
{
    struct bench *b = ctx;
    b->term = term;
    b->vote = vote;
}

static void bench_on_entries(void *ctx, uint64_t first, const struct entry *entries, size_t n)
{
    struct bench *b = ctx;
    entrylog_cut(&b->log, first);
    ck_assert_int_eq(entrylog_append(&b->log, entries, n), DKV_OK);
}

static void bench_on_install(void *ctx, const struct core_snapshot *s)
{
    struct bench *b = ctx;
    entrylog_restart(&b->log, s->index);
    b->installs++;
}

static void bench_on_forget(void *ctx, uint64_t base)
{
    struct bench *b = ctx;
    entrylog_forget(&b->log, base);
}

static void bench_on_send(void *ctx, const struct message *m)
{
    struct bench *b = ctx;
    ck_assert_uint_lt(b->sent_n, SENT_MAX);
    b->sent[b->sent_n++] = *m;
}

static void bench_on_commit(void *ctx, uint64_t index)
{
    (void)ctx;
    (void)index;
}

struct members bench_members(const char *text)
{
    struct members m = {0};
    for (; *text != '\0'; text += 2) {
        enum member_role role = text[1] == 'V'   ? MEMBER_VOTER
                                : text[1] == 's' ? MEMBER_STANDBY
                                                 : MEMBER_SPARE;
        m.at[m.n++] = (struct member){.id = (uint64_t)(text[0] - '0'), .role = role};
    }
    return m;
}

struct entry change(uint64_t term, const char *text)
{
    static struct buf data[8];
    static unsigned turn;
    struct members m = bench_members(text);
    struct buf *b = &data[turn++ % 8];
    buf_reset(b);
    members_encode(&m, b);
    return (struct entry){.term = term, .type = ENTRY_CHANGE, .data = buf_slice(b)};
}

struct entry command(uint64_t term)
{
    return (struct entry){.term = term, .type = ENTRY_COMMAND, .data = slice_str("12345678")};
}

void bench_restart(struct bench *b, uint64_t self, const struct core_saved *saved, uint32_t guards_off)
{
    *b = (struct bench){.now = 1};
    entrylog_restart(&b->log, saved->first - 1);
    ck_assert_int_eq(entrylog_append(&b->log, saved->entries, saved->n), DKV_OK);
    struct core_config config = {
        .group = 1,
        .self = self,
        .election_ms = ELECTION_MS,
        .heartbeat_ms = HEARTBEAT_MS,
        .rest = rest_heartbeats(1, ELECTION_MS, HEARTBEAT_MS),
        .seed = 42,
        .guards_off = guards_off,
        .host = {.ctx = b,
                 .entry = bench_entry,
                 .on_vote = bench_on_vote,
                 .on_entries = bench_on_entries,
                 .on_install = bench_on_install,
                 .on_forget = bench_on_forget,
                 .on_send = bench_on_send,
                 .on_commit = bench_on_commit},
    };
    b->core = core_new(&config, saved, b->now);
    ck_assert_ptr_nonnull(b->core);
}

void bench_start(struct bench *b, uint64_t self, uint64_t term, const char *members, uint32_t guards_off)
{
    struct entry first = change(1, members);
    struct core_saved saved = {.term = term, .commit = 1, .first = 1, .entries = &first, .n = 1};
    bench_restart(b, self, &saved, guards_off);
}

void bench_end(struct bench *b)
{
    core_free(b->core);
    entrylog_fini(&b->log);
}

struct core_status status_of(const struct bench *b)
{
    struct core_status status;
    core_status(b->core, &status);
    return status;
}

void receive(struct bench *b, uint64_t from, uint64_t term, struct message m)
{
    struct core_status status = status_of(b);
    m.group = 1;
    m.from = from;
    m.to = from == 2 ? 1 : 2;
    if (status.leader != 0 && status.state == CORE_LEADER) {
        m.to = status.leader;
    }
    m.term = term;
    core_receive(b->core, b->now, &m);
}

struct message append(uint64_t prev_index, uint64_t prev_term, uint64_t commit, const struct entry *entries,
                      uint32_t n)
{
    return (struct message){
        .kind = MESSAGE_APPEND,
        .append = {
            .prev_index = prev_index, .prev_term = prev_term, .commit = commit, .entries = entries, .n = n}};
}

void answer(struct bench *b, uint64_t from, uint64_t rejected, uint64_t last)
{
    receive(b, from, status_of(b).term,
            (struct message){.kind = MESSAGE_APPEND_RESULT,
                             .append_result = {.rejected = rejected, .last_index = last}});
}

static void grant(struct bench *b, uint64_t from, bool pre_vote)
{
    receive(b, from, status_of(b).term + pre_vote,
            (struct message){.kind = MESSAGE_VOTE_RESULT,
                             .vote_result = {.granted = true, .pre_vote = pre_vote}});
}

void lead(struct bench *b)
{
    b->now = core_deadline(b->core);
    core_tick(b->core, b->now);
    grant(b, 2, true);
    grant(b, 2, false);
    ck_assert_int_eq(status_of(b).state, CORE_LEADER);
}

dkv_err submit(struct bench *b, size_t n)
{
    struct slice commands[16];
    for (size_t i = 0; i < n; i++) {
        commands[i] = slice_str("command");
    }
    return core_submit(b->core, b->now, commands, n);
}

void tick_after(struct bench *b, uint64_t ms)
{
    b->now += ms;
    core_tick(b->core, b->now);
}

size_t members_now(const struct bench *b)
{
    struct members m;
    core_members(b->core, &m);
    return m.n;
}

uint64_t term_now(const struct bench *b)
{
    return status_of(b).term;
}

const struct message *last_to(const struct bench *b, uint64_t to)
{
    for (size_t i = b->sent_n; i > 0; i--) {
        if (b->sent[i - 1].to == to) {
            return &b->sent[i - 1];
        }
    }
    ck_abort_msg("nothing sent");
}

#define EXIT_BUG 42 /* no other failure ends a child so */

bool bug_shows(scenario_fn scenario, enum core_guard without)
{
    fflush(NULL);
    pid_t child = fork();
    if (child == 0) {
        signal(SIGABRT, SIG_DFL);
        if (freopen("/dev/null", "w", stderr) == NULL) {
            _exit(0);
        }
        _exit(scenario(BIT(without)) ? EXIT_BUG : 0);
    }
    int status = 0;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    return WIFSIGNALED(status) ? WTERMSIG(status) == SIGABRT : WEXITSTATUS(status) == EXIT_BUG;
}
