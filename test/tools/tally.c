/* tally.c - counts in a cluster while somebody hurts it, and then says whether the count is right.
 *
 *   tally -e HOST:PORT,... [--count 100000] [--clients 8] [--keys 8] [--timeout 60s] [--steps 0]
 *
 * The course of a run:
 *   1. every client adds one to a counter of its choice, again and again, until all together have done so
 *      --count times; every one of them has its own identity and repeats what got lost by itself;
 *   2. every counter is read;
 *   3. one line tells the sums. Exit 0: each increment was acknowledged and counted once; 9: the counters are
 *      more or less than that; 1: some call failed, so that it cannot be judged.
 *
 * --steps N, for a script that wants to hurt the cluster in even steps: of N equal parts of the increments
 * the first begins at once, each other one when there is another byte on stdin; and how many were
 * acknowledged is printed from time to time. */
#include "tools/tool.h"

#include "base/buf.h"
#include "base/mem.h"
#include "client/client.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#define KEY_NAME_MAX   64u
#define EXIT_VIOLATION 9

struct counter {
    struct tally *tally;
    struct client *client;
    struct client_call call;
    char key[KEY_NAME_MAX];
    uint64_t next; /* key */
    bool idle;     /* until the next step */
};

struct tally {
    struct tool tool;
    /* in */
    const char *prefix; /* of all keys; they must be new */
    uint64_t count;
    uint64_t clients;
    uint64_t keys;
    uint64_t timeout_ms;
    uint64_t steps;

    uv_loop_t loop;
    uv_pipe_t steps_in;
    uint64_t allowed; /* increments */
    struct counter *counters;
    uint64_t begun; /* increments; later reads */
    size_t in_flight;
    bool reading;

    /* out */
    uint64_t acked, repeated, failed, sum, longest_copies;
};

static void counter_done(struct client_call *call);

/* ---- counting ----------------------------------------------------------------------------------------- */

static void tally_progress(const struct tally *t)
{
    uint64_t every = t->steps == 0 || t->count < 16 * t->steps ? 1 : t->count / t->steps / 16;
    if (t->steps > 0 && t->acked % every == 0) {
        printf("%" PRIu64 "\n", t->acked);
        fflush(stdout);
    }
}

static void tally_complain(struct tally *t, const struct client_call *call)
{
    const struct reply *rep = &call->reply;
    t->failed++;
    fprintf(stderr, "tally: %s: %s: %.*s\n", op_name(call->request.op), err_text(rep->err),
            (int)rep->detail.len, (const char *)rep->detail.data);
}

static void counter_counted(struct counter *c)
{
    struct tally *t = c->tally;
    if (c->call.reply.err != DKV_OK) {
        tally_complain(t, &c->call);
        return;
    }
    t->acked++;
    t->repeated += c->call.reply.repeated;
    t->longest_copies = c->call.attempts > t->longest_copies ? c->call.attempts : t->longest_copies;
    tally_progress(t);
}

static void counter_read(struct counter *c)
{
    struct tally *t = c->tally;
    uint64_t n = 0;
    bool missing = c->call.reply.err == DKV_NOT_FOUND;
    if (!missing && (c->call.reply.err != DKV_OK || text_parse_u64(c->call.reply.value, &n) != DKV_OK)) {
        tally_complain(t, &c->call);
    }
    t->sum += n;
}

/* Its next call, if there is one to begin in this phase. */
static void counter_next(struct counter *c)
{
    struct tally *t = c->tally;
    c->idle = t->begun >= (t->reading ? t->keys : t->allowed);
    if (c->idle) {
        return;
    }
    uint64_t key = t->reading ? t->begun : c->next++ % t->keys;
    t->begun++;
    t->in_flight++;
    snprintf(c->key, sizeof c->key, "%.24s-%" PRIu64, t->prefix, key);
    c->call = (struct client_call){
        .request = {.op = t->reading ? OP_GET : OP_INCR, .key = slice_str(c->key), .delta = !t->reading},
        .cb = counter_done,
    };
    client_call(c->client, &c->call);
}

static void tally_close(struct tally *t)
{
    for (uint64_t i = 0; i < t->clients; i++) {
        client_close(t->counters[i].client, NULL, NULL);
    }
}

/* Nothing is on its way: the next phase begins, or it is over; or the next step is waited for. */
static void tally_settle(struct tally *t)
{
    if (t->in_flight > 0 || t->begun < (t->reading ? t->keys : t->count)) {
        return;
    }
    if (t->reading) {
        tally_close(t);
        return;
    }
    t->reading = true;
    t->begun = 0;
    for (uint64_t i = 0; i < t->clients; i++) {
        counter_next(&t->counters[i]);
    }
}

static void counter_done(struct client_call *call)
{
    struct counter *c = CONTAINER(call, struct counter, call);
    struct tally *t = c->tally;
    t->in_flight--;
    if (t->reading) {
        counter_read(c);
    } else {
        counter_counted(c);
    }
    counter_next(c);
    tally_settle(t);
}

/* ---- steps -------------------------------------------------------------------------------------------- */

static void tally_on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    static char byte;
    (void)handle;
    (void)suggested;
    *out = uv_buf_init(&byte, 1);
}

/* One byte is one more step; the end of them all the others. */
static void tally_on_step(uv_stream_t *stream, ssize_t n, const uv_buf_t *bytes)
{
    struct tally *t = stream->data;
    (void)bytes;
    t->allowed += n > 0 ? t->count / t->steps + 1 : 0;
    t->allowed = n < 0 || t->allowed > t->count ? t->count : t->allowed;
    if (t->allowed == t->count) {
        uv_close((uv_handle_t *)stream, NULL);
    }
    for (uint64_t i = 0; i < t->clients && n != 0; i++) {
        if (t->counters[i].idle) {
            counter_next(&t->counters[i]);
        }
    }
}

static void tally_start_steps(struct tally *t)
{
    t->allowed = t->count / t->steps + 1 < t->count ? t->count / t->steps + 1 : t->count;
    ensure(uv_pipe_init(&t->loop, &t->steps_in, 0) == 0);
    t->steps_in.data = t;
    ensure(uv_pipe_open(&t->steps_in, STDIN_FILENO) == 0);
    ensure(uv_read_start((uv_stream_t *)&t->steps_in, tally_on_alloc, tally_on_step) == 0);
}

/* ---- the course of a run ------------------------------------------------------------------------------ */

static void tally_run(struct tally *t)
{
    ensure(uv_loop_init(&t->loop) == 0);
    t->counters = mem_zalloc(t->clients, sizeof *t->counters);
    ensure(t->counters != NULL);
    for (uint64_t i = 0; i < t->clients; i++) {
        struct counter *c = &t->counters[i];
        const struct client_config config = {.endpoints = t->tool.endpoints,
                                             .endpoint_count = t->tool.endpoint_count,
                                             .timeout_ms = t->timeout_ms,
                                             .first = i,
                                             .direct = i % 2 == 1};
        *c = (struct counter){.tally = t, .next = i, .client = client_uv_new(&t->loop, &config)};
        ensure(c->client != NULL);
    }
    t->allowed = t->count;
    if (t->steps > 0) {
        tally_start_steps(t);
    }
    for (uint64_t i = 0; i < t->clients; i++) {
        counter_next(&t->counters[i]);
    }
    uv_run(&t->loop, UV_RUN_DEFAULT);
    ensure(uv_loop_close(&t->loop) == 0);
    mem_free(t->counters);
}

static int tally_report(const struct tally *t)
{
    printf("tally: %" PRIu64 " increments acknowledged, %" PRIu64 " failed; %" PRIu64
           " answered by what was remembered, up to %" PRIu64 " copies of one; the counters say %" PRIu64
           "\n",
           t->acked, t->failed, t->repeated, t->longest_copies, t->sum);
    if (t->failed > 0) {
        return EXIT_FAILURE;
    }
    return t->sum == t->count && t->acked == t->count ? EXIT_SUCCESS : EXIT_VIOLATION;
}

/* ---- flags -------------------------------------------------------------------------------------------- */

static const char *tally_check(struct tool *tool)
{
    const struct tally *t = CONTAINER(tool, struct tally, tool);
    bool sane = t->count > 0 && t->clients > 0 && t->clients <= 1024 && t->keys > 0;
    return sane ? NULL : "a count and keys over 0, 1 to 1024 clients";
}

static int tally_main(struct tool *tool)
{
    struct tally *t = CONTAINER(tool, struct tally, tool);
    tally_run(t);
    return tally_report(t);
}

int main(int argc, char **argv)
{
    static struct tally t;
    const struct arg rows[] = {
        {"endpoints", 'e', ARG_TEXT, "HOST:PORT,...", NULL, "client ports of the nodes",
         .text = &t.tool.endpoints_text},
        {"count", 0, ARG_U64, "N", "100000", "increments of all clients together", .number = &t.count},
        {"clients", 0, ARG_U64, "N", "8", "each with one call on its way", .number = &t.clients},
        {"keys", 0, ARG_U64, "N", "8", "counters", .number = &t.keys},
        {"timeout", 0, ARG_DURATION, "D", "60s", "of one call with its retries", .number = &t.timeout_ms},
        {"prefix", 0, ARG_TEXT, "TEXT", NULL, "of all keys, new to the store (default: from the clock)",
         .text = &t.prefix},
        {"steps", 0, ARG_U64, "N", "0", "parts, each begun by a byte on stdin; 0: all at once",
         .number = &t.steps},
        {"help", 'h', ARG_SWITCH, NULL, NULL, "this text", .on = &t.tool.help},
    };
    t.tool = (struct tool){.name = "tally", .check = tally_check, .run = tally_main};
    static char fresh[32];
    snprintf(fresh, sizeof fresh, "tally%" PRIx64, uv_hrtime());
    t.prefix = fresh;
    const struct arg_set flags = {.rows = rows, .n = sizeof rows / sizeof rows[0]};
    return tool_main(&t.tool, &flags, argc, argv);
}
