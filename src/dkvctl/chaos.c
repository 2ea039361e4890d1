/* chaos.c - the course of a run.
 *
 *   1. there is a cluster: a new one, that of --dir, or that of --endpoints;
 *   2. clients work on it and write down what they see (chaos/load.h);
 *   3. one fault after the other, from the schedule or as stdin tells; each with the longest time for which
 *      any shard took no writes;
 *   4. all is healed: within half a minute every shard takes writes again, or it is stuck; within another one
 *      every replica keeps up with them. The clients go on meanwhile: at rest catching up is easy;
 *   5. the load ends and every key is read back; the replicas' states are compared by the cluster itself
 *      (dkvd's --drift-check); the history is judged.
 *
 * What can go wrong: a node ends by itself: the run ends at once, and that is its result; Ctrl-C: the run
 * ends early and is judged; a second one, or one before there is any load: it is over. Nodes of its own never
 * outlive it (local.h, bound), and those of --dir do not stay frozen. */
#include "dkvctl/chaos.h"

#include "dkvctl/judge.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "net/process.h"
#include "proto/shard_view.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#define CHAOS_TURN_MS    10u
#define CHAOS_ALIVE_US   30000000u /* for every shard to take writes again after all was healed */
#define CHAOS_SILENT_US  5000000u  /* of those, until it is said what is waited for */
#define CHAOS_EQUAL_US   30000000u /* for the replicas of one more shard to be compared after the load */
#define CHAOS_OTHERS_US  10000000u /* the same of a cluster that may do so every five minutes */
#define CHAOS_LOOK_US    100000u   /* from one look at the states to the next */
#define CHAOS_BEHIND_US  250000u   /* a replica keeps up if it has what was committed so long ago, */
#define CHAOS_GOOD_LOOKS 3u        /* so many times in a row */
#define CHAOS_LINE_MAX   4096u
#define CHAOS_STATUS_MS  2500u

/* The loop of a run. */
struct course {
    struct chaos *chaos;
    uv_loop_t loop;
    uv_timer_t turn;
    uv_poll_t commands; /* told: stdin */
    bool told_all;      /* it has ended, */
    bool is_cut_off;    /* and did not say so */
    size_t next;        /* fault of the schedule */
    bool hurting;       /* the one before it is not healed */
    bool ended;         /* the load */
};

static volatile sig_atomic_t course_is_signalled;
static const struct chaos_nodes *course_nodes; /* for the handler of signals */

/* ---- events ------------------------------------------------------------------------------------------- */

size_t chaos_event_count(const struct chaos *c)
{
    return c->events.len / sizeof(struct chaos_event);
}

struct chaos_event *chaos_event(const struct chaos *c, size_t i)
{
    return (struct chaos_event *)(void *)c->events.data + i;
}

/* The time of the last event is over: until now its gaps counted. */
static void chaos_close_event(struct chaos *c)
{
    size_t n = chaos_event_count(c);
    if (n > 0 && chaos_event(c, n - 1)->gap_us == 0) {
        struct chaos_event *e = chaos_event(c, n - 1);
        e->gap_us = load_gap_us(c->load);
        chaos_say_event(c, e);
    }
}

static void chaos_begin_event(struct chaos *c, struct slice name, struct slice whom)
{
    struct chaos_event e = {.at_us = session_now_us()};
    chaos_close_event(c);
    load_mark(c->load);
    memcpy(e.name, name.data, name.len < sizeof e.name ? name.len : sizeof e.name - 1);
    if (whom.len > 0) {
        memcpy(e.whom, whom.data, whom.len < sizeof e.whom ? whom.len : sizeof e.whom - 1);
    }
    buf_put(&c->events, slice_of(&e, sizeof e));
}

static void chaos_heal_event(struct chaos *c)
{
    size_t n = chaos_event_count(c);
    if (n > 0) {
        chaos_event(c, n - 1)->healed_us = session_now_us();
    }
}

/* ---- faults of a schedule ------------------------------------------------------------------------------ */

static void course_hurt(struct course *o, const struct fault *f)
{
    struct buf whom = {0};
    fault_format_nodes(f, &whom);
    if (f->kind == FAULT_ONE_WAY) {
        buf_put_text(&whom, f->deaf ? " hears nothing" : " is not heard");
    }
    chaos_begin_event(o->chaos, slice_str(fault_name(f->kind)), buf_slice(&whom));
    chaos_nodes_hurt(&o->chaos->nodes, f);
    o->hurting = true;
    buf_fini(&whom);
}

static void course_heal(struct course *o, const struct fault *f)
{
    chaos_nodes_heal(&o->chaos->nodes, f);
    chaos_heal_event(o->chaos);
    o->hurting = false;
    o->next++;
}

/* Once false it stays so: no fault begins any more, not even one that a busy machine has left out. */
static bool course_has_time(const struct course *o)
{
    const struct chaos *c = o->chaos;
    bool time = c->told ? !o->told_all : session_now_us() - c->begun_us < 1000000 * c->seconds;
    return time && !c->interrupted && c->nodes.lost.len == 0;
}

/* Nodes do what faults want; and the next fault begins or ends when its time has come. */
static void course_turn_schedule(struct course *o)
{
    struct chaos *c = o->chaos;
    uint64_t ms = (session_now_us() - c->begun_us) / 1000;
    bool more = o->next < schedule_count(&c->schedule);
    struct fault f = more ? schedule_get(&c->schedule, o->next) : (struct fault){0};
    if (o->hurting && (ms >= f.at_ms + f.for_ms || c->interrupted)) {
        course_heal(o, &f);
    } else if (!o->hurting && more && ms >= f.at_ms && course_has_time(o)) {
        course_hurt(o, &f);
    }
    chaos_nodes_turn(&c->nodes, o->hurting ? &f : NULL, ms - f.at_ms);
}

/* ---- faults that are told ------------------------------------------------------------------------------ */

/* "partition n1,n2", "heal", "end" */
static void course_take_line(struct course *o, struct slice line)
{
    struct slice name;
    slice_cut(&line, ' ', &name);
    if (slice_eq(name, slice_str("heal"))) {
        chaos_heal_event(o->chaos);
    } else if (slice_eq(name, slice_str("end"))) {
        o->told_all = true;
    } else if (name.len > 0) {
        chaos_begin_event(o->chaos, name, line);
    }
}

static void course_on_commands(uv_poll_t *handle, int status, int events)
{
    struct course *o = CONTAINER(handle, struct course, commands);
    struct input *in = &o->chaos->in;
    struct slice line;
    dkv_err err = DKV_OK;
    (void)events;
    input_fill(in);
    while ((err = input_next_line(in, CHAOS_LINE_MAX, &line)) == DKV_OK) {
        course_take_line(o, line);
    }
    if (status < 0 || err != DKV_MORE || in->failed) {
        o->is_cut_off = !o->told_all;
        o->told_all = true;
        uv_poll_stop(handle);
    }
}

/* ---- the loop ----------------------------------------------------------------------------------------- */

static void course_on_turn(uv_timer_t *timer)
{
    struct course *o = CONTAINER(timer, struct course, turn);
    if (course_is_signalled && !o->chaos->interrupted) {
        o->chaos->interrupted = true;
        out_note(o->chaos->ctl, "chaos: ends as soon as there is a verdict; once more: at once, without one");
    }
    if (o->chaos->nodes.local.nodes > 0) {
        course_turn_schedule(o);
    }
}

/* Not by the loop, which may wait for a reader of the timeline. SIGHUP is never the second signal: when a
 * terminal is closed, its shell sends one and the kernel another. */
static void course_on_signal(int number)
{
    if (course_is_signalled && number != SIGHUP) {
        chaos_nodes_thaw(course_nodes);
        _exit(128 + number);
    }
    course_is_signalled = 1;
}

static void course_handle_signals(void (*handler)(int))
{
    struct sigaction action = {.sa_handler = handler, .sa_flags = SA_RESTART};
    sigfillset(&action.sa_mask);
    for (size_t i = 0; i < PROCESS_END_SIGNALS; i++) {
        if (process_is_told_to_end_by(process_end_signals[i])) {
            sigaction(process_end_signals[i], &action, NULL);
        }
    }
}

/* Its loop is made. DKV_CONFIG: stdin is nothing that can be waited for. */
static dkv_err course_open(struct course *o, struct chaos *c)
{
    uv_timer_init(&o->loop, &o->turn);
    course_is_signalled = 0;
    course_nodes = &c->nodes;
    course_handle_signals(course_on_signal);
    uv_timer_start(&o->turn, course_on_turn, CHAOS_TURN_MS, CHAOS_TURN_MS);
    if (!c->told) {
        return DKV_OK;
    }
    if (uv_poll_init(&o->loop, &o->commands, STDIN_FILENO) != 0) {
        c->told = false;
        return DKV_CONFIG;
    }
    uv_poll_start(&o->commands, UV_READABLE, course_on_commands);
    return DKV_OK;
}

static void course_close(struct course *o)
{
    if (o->chaos->load != NULL) {
        load_close(o->chaos->load);
    }
    uv_run(&o->loop, UV_RUN_NOWAIT);
    uv_close((uv_handle_t *)&o->turn, NULL);
    course_handle_signals(SIG_DFL);
    if (o->chaos->told) {
        uv_close((uv_handle_t *)&o->commands, NULL);
    }
    uv_run(&o->loop, UV_RUN_DEFAULT);
    ensure(uv_loop_close(&o->loop) == 0);
}

/* ---- healing and judging ------------------------------------------------------------------------------ */

/* Clients work, and Ctrl-C is heard. */
static void course_wait(struct course *o, uint64_t until_us)
{
    while (session_now_us() < until_us) {
        uv_run(&o->loop, UV_RUN_ONCE);
    }
}

bool chaos_needs_all(const struct chaos *c)
{
    return c->nodes.own || c->must_compare;
}

/* The status of all shards; false: there is none. s points into keep; both are to be ended in any case. */
static bool chaos_ask_status(const struct chaos *c, struct status_view *s, struct buf *keep)
{
    struct client_config config = {
        .endpoints = c->endpoints, .endpoint_count = c->endpoint_count, .timeout_ms = CHAOS_STATUS_MS};
    struct reply rep;
    return client_call_wait(&config, &(struct request){.op = OP_STATUS}, &rep, keep) == DKV_OK &&
           status_view_read(s, &rep) == DKV_OK && s->count == load_shards(c->load);
}

/* For every shard to take writes. Not in vain if a node fails meanwhile. */
static bool course_waits_in_vain(struct course *o, uint64_t us)
{
    uint64_t until_us = session_now_us() + us;
    while (!load_is_alive(o->chaos->load) && o->chaos->nodes.lost.len == 0) {
        if (session_now_us() >= until_us) {
            return true;
        }
        uv_run(&o->loop, UV_RUN_ONCE);
    }
    return false;
}

/* Whether every shard takes writes that began after all was healed. Once a node has failed, that is not
 * waited for, and so not judged. */
static bool course_heal_all(struct course *o)
{
    struct chaos *c = o->chaos;
    uint64_t begin = session_now_us();
    load_doubt(c->load);
    if (course_waits_in_vain(o, CHAOS_SILENT_US)) {
        out_note(c->ctl, "chaos: waits up to %u s for every shard to take writes", CHAOS_ALIVE_US / 1000000);
        c->stuck = course_waits_in_vain(o, CHAOS_ALIVE_US - CHAOS_SILENT_US);
    }
    chaos_close_event(c); /* the time until now is the last fault's */
    bool is_alive = load_is_alive(c->load);
    if (is_alive) {
        chaos_say(c, "all is healed, and every shard takes writes %" PRIu64 " ms later",
                  (session_now_us() - begin) / 1000);
    }
    return is_alive;
}

/* Is it led, and each of its replicas a voter that has the log up to index? If not, why says who is not. */
static bool chaos_look_at_log(const struct shard_view *v, uint64_t index, char why[CHAOS_WHY_MAX])
{
    if (!v->leads || v->member_count != v->replica_count) {
        snprintf(why, CHAOS_WHY_MAX, "shard %" PRIu64 " lacks a leader or a member", v->id);
        return false;
    }
    for (size_t i = 0; i < v->member_count; i++) {
        const struct shard_member *m = &v->members[i];
        if (!shard_member_has_log(m, index)) {
            snprintf(why, CHAOS_WHY_MAX,
                     "shard %" PRIu64 " at %.*s, a %.*s, has %" PRIu64 " of %" PRIu64 " entries", v->id,
                     (int)m->node.len, m->node.len > 0 ? (const char *)m->node.data : "", (int)m->role.len,
                     (const char *)m->role.data, m->match, index);
            return false;
        }
    }
    return true;
}

/* One look: has every replica what its shard had committed at the look before? commits: those indexes, by
 * shard; they become the present ones. */
static bool chaos_look_at_logs(const struct chaos *c, uint64_t commits[SHARDS_MAX + 1],
                               char why[CHAOS_WHY_MAX])
{
    struct buf keep = {0};
    struct status_view s = {0};
    bool told = chaos_ask_status(c, &s, &keep) && s.count <= SHARDS_MAX;
    bool good = told;
    snprintf(why, CHAOS_WHY_MAX, "there is no status");
    for (uint32_t i = 0; told && i <= s.count; i++) {
        struct shard_view v = {0};
        bool found = i == 0 ? status_view_find(&s, META_GROUP, &v) : status_view_at(&s, i - 1, &v);
        good = good && found && chaos_look_at_log(&v, commits[i], why) && commits[i] > 0;
        commits[i] = v.commit > commits[i] ? v.commit : commits[i];
    }
    status_view_fini(&s);
    buf_fini(&keep);
    return good;
}

/* One good look is not enough: clients stand still while a status is asked for, and on a busy machine. */
static void course_catch_up(struct course *o)
{
    struct chaos *c = o->chaos;
    uint64_t commits[SHARDS_MAX + 1] = {0};
    char why[CHAOS_WHY_MAX];
    uint64_t begin = session_now_us();
    (void)chaos_look_at_logs(c, commits, why); /* there is none before it */
    for (unsigned good = 0; good < CHAOS_GOOD_LOOKS;) {
        course_wait(o, session_now_us() + CHAOS_BEHIND_US);
        good = chaos_look_at_logs(c, commits, why) ? good + 1 : 0;
        if (c->nodes.lost.len > 0) {
            return;
        }
        if (good == 0 && session_now_us() >= begin + CHAOS_ALIVE_US) {
            memcpy(c->behind, why, sizeof why);
            return;
        }
    }
    chaos_say(c, "every replica keeps up with them");
}

static void course_on_load_ended(void *ctx)
{
    struct course *o = ctx;
    o->ended = true;
}

/* One look: are all replicas' states known, as of an entry behind every write, and the same? */
static enum chaos_states chaos_look_at_shard(const struct chaos *c, const struct shard_view *v)
{
    uint64_t least = v->id <= load_shards(c->load) ? load_index(c->load, (uint32_t)v->id) : 0;
    enum chaos_states states = v->check_count == v->replica_count ? STATES_EQUAL : STATES_UNKNOWN;
    for (size_t i = 0; i < v->check_count; i++) {
        const struct shard_check *check = &v->checks[i];
        if (check->quarantined || check->found > 0) {
            return STATES_DIFFER;
        }
        if (check->index < least || check->index != v->checks[0].index) {
            states = STATES_UNKNOWN;
        } else if (check->hash != v->checks[0].hash) {
            return STATES_DIFFER;
        }
    }
    return v->undecided ? STATES_DIFFER : states;
}

/* *equal: of how many shards the replicas are known to be. */
static enum chaos_states chaos_look_at_states(const struct chaos *c, uint32_t *equal)
{
    struct buf keep = {0};
    struct shard_view v;
    struct status_view s = {0};
    bool good = chaos_ask_status(c, &s, &keep);
    enum chaos_states states = good ? STATES_EQUAL : STATES_UNKNOWN;
    *equal = 0;
    for (uint32_t i = 0; good && i < s.count && states != STATES_DIFFER; i++) {
        enum chaos_states one = status_view_at(&s, i, &v) ? chaos_look_at_shard(c, &v) : STATES_UNKNOWN;
        states = one != STATES_EQUAL ? one : states;
        *equal += one == STATES_EQUAL;
    }
    status_view_fini(&s);
    buf_fini(&keep);
    return states;
}

/* Nodes compare their states now and then, shard by shard; we wait as long as that gets on. */
static void course_compare(struct course *o)
{
    struct chaos *c = o->chaos;
    uint64_t wait_us = chaos_needs_all(c) ? CHAOS_EQUAL_US : CHAOS_OTHERS_US;
    uint64_t end = session_now_us() + wait_us;
    uint32_t most = 0;
    chaos_say(c, "waiting up to %" PRIu64 " s for the replicas of each next shard to compare their states",
              wait_us / 1000000);
    c->states = STATES_UNKNOWN;
    while (c->states == STATES_UNKNOWN && session_now_us() < end) {
        uint64_t next = session_now_us() + CHAOS_LOOK_US;
        uint32_t equal;
        c->states = chaos_look_at_states(c, &equal);
        if (equal > most) {
            most = equal;
            end = session_now_us() + wait_us;
        }
        if (c->states == STATES_UNKNOWN) {
            course_wait(o, next);
        }
    }
}

static void course_end_load(struct course *o)
{
    struct chaos *c = o->chaos;
    load_end(c->load, course_on_load_ended, o);
    while (!o->ended) {
        uv_run(&o->loop, UV_RUN_ONCE);
    }
    if (load_missed(c->load) > 0) {
        chaos_say(c, "watchers were told %" PRIu64 " times that events were gone; those are not judged",
                  load_missed(c->load));
    }
    if (!c->stuck && c->nodes.lost.len == 0) {
        course_compare(o);
    }
}

static void chaos_judge(struct chaos *c, const char *path)
{
    struct judge m = {.ctl = c->ctl,
                      .path = path,
                      .states_max = CHECK_STATES_MAX,
                      .document = out_is_json(c->ctl) ? &c->document : NULL};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        out_error("chaos: the history cannot be read: %s", strerror(errno));
        c->judgement = 1;
        return;
    }
    chaos_say(c, "judging the history");
    c->judgement = judge_history(&m, fd);
    close(fd);
}

/* ---- the whole ---------------------------------------------------------------------------------------- */

static dkv_err chaos_open_load(struct chaos *c, struct course *o, FILE *history, const char *prefix)
{
    const struct load_config config = {.loop = &o->loop,
                                       .endpoints = c->endpoints,
                                       .endpoint_count = c->endpoint_count,
                                       .clients = c->clients,
                                       .keys = c->keys,
                                       .value_bytes = c->value_bytes,
                                       .seed = c->seed,
                                       .prefix = prefix,
                                       .out = history};
    process_allow_files(UINT64_MAX); /* a client may have one for each node */
    return load_open(&config, &c->load);
}

static void course_run(struct course *o)
{
    struct chaos *c = o->chaos;
    c->begun_us = session_now_us();
    if (load_shards(c->load) > LOAD_PULSES_MAX) {
        chaos_say(c, "whether a shard takes writes is looked at for the first %u of %u", LOAD_PULSES_MAX,
                  load_shards(c->load));
    }
    load_start(c->load);
    while (course_has_time(o) || o->hurting) {
        uv_run(&o->loop, UV_RUN_ONCE);
    }
    if (course_heal_all(o) && chaos_needs_all(c)) {
        course_catch_up(o);
    }
    course_end_load(o);
    if (!c->nodes.own && load_sweep(c->load) != DKV_OK) {
        out_error("chaos: its keys could not be deleted");
    }
}

int chaos_run(struct chaos *c)
{
    struct course o = {.chaos = c};
    char path[PATH_MAX + 32];
    char prefix[64];
    snprintf(path, sizeof path, "%s/history.jsonl", c->dir);
    snprintf(prefix, sizeof prefix, "chaos-%" PRIu64 "-%" PRIx64, c->seed, session_now_us());
    FILE *history = fopen(path, "w");
    if (history == NULL) {
        out_error("chaos: cannot write %s: %s", path, strerror(errno));
        return 1;
    }
    int rc = uv_loop_init(&o.loop);
    if (rc != 0) {
        out_error("chaos: %s", uv_strerror(rc));
        (void)fclose(history);
        return 1;
    }
    dkv_err err = course_open(&o, c);
    if (err != DKV_OK) {
        out_error("chaos: with --faults - standard input is a pipe or a terminal");
    } else {
        err = chaos_open_load(c, &o, history, prefix);
        if (err != DKV_OK) {
            out_error("chaos: the cluster does not serve: %s", err_text(err));
        } else {
            course_run(&o);
        }
    }
    course_close(&o);
    bool written = fclose(history) == 0;
    if (err != DKV_OK) {
        return err_exit_code(err);
    }
    if (!written || load_failed(c->load)) {
        out_error("chaos: the history could not be written, or an answer made no sense");
        return 1;
    }
    c->untidy = !chaos_nodes_end(&c->nodes);
    chaos_judge(c, path);
    int code = chaos_conclude(c);
    if (code == 0 && o.is_cut_off && !c->interrupted) {
        (void)out_flush(); /* out_finish() learns of a failure again */
        out_error(
            "chaos: standard input ended, or had too long a line, before \"end\": faults may be missing");
        return 1;
    }
    return code;
}
