/* bench_load.c - the load: who asks when, and what counts.
 *
 * Happy path:
 *   1. all connect and greet, so that connecting is not measured;
 *   2. if all keys are to be written first, that is done, with as much in flight as there is room for;
 *   3. each asks for a few keys, which is not measured: so it learns who leads what. All stop when one fails,
 *      for that may have taken as long as the timeout;
 *   4. the clock starts. In a closed loop each slot asks again when it hears of its last request; at a fixed
 *      rate an alarm sends what is due, over the slot that has been free for longest;
 *   5. when time is over nobody asks any more, and the last answers are waited for. They count for the
 *      latencies, for else the longest would be left out, but no longer for the throughput.
 *
 * What can go wrong: nobody answers a greeting, or a key cannot be written in step 2, then that is the
 * result; in step 4 it is counted. At a fixed rate all slots may be taken: what is due waits for the next
 * free one, and what still waits at the end counts with the time that it has waited by then. */
#include "base/le.h"
#include "base/mem.h"
#include "client/client.h"
#include "dkvctl/bench.h"
#include "dkvctl/bench_wire.h"
#include "dkvctl/ctl.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "net/process.h"

#include <sys/timerfd.h>
#include <unistd.h>

#define BENCH_GAP_US 50u /* between two alarms: what is due sooner is sent with the first of them */
#define BENCH_WARM   16u /* requests of each connection before the clock starts */

/* ---- requests ----------------------------------------------------------------------------------------- */

struct slice bench_key(const struct bench_slot *s)
{
    return slice_of(s->key, sizeof s->key);
}

/* "bench/0000000042". printf would cost more than all else here. */
static void bench_set_key(struct bench_slot *s, uint64_t number)
{
    memcpy(s->key, "bench/", 6);
    for (size_t i = sizeof s->key; i > 6; i--) {
        s->key[i - 1] = (char)('0' + number % 10);
        number /= 10;
    }
}

/* Values are cut from random bytes, one after the other, as by LevelDB's db_bench. Were all alike, a store
 * that compresses would be measured with next to nothing to write. */
static struct slice bench_next_value(struct bench *b)
{
    size_t at = b->values_used + b->value_bytes <= b->values.len ? b->values_used : 0;
    b->values_used = at + b->value_bytes;
    return slice_of(b->values.data + at, b->value_bytes);
}

static void bench_send(struct bench *b, struct bench_slot *s)
{
    s->value = s->writes ? bench_next_value(b) : (struct slice){0};
    s->flies = true;
    b->flying++;
    b->transport->send(b, s);
}

static struct work bench_next(struct bench *b)
{
    if (b->phase == BENCH_WARMING) {
        return (struct work){WORK_GET, rng_below(&b->rng, b->keys)};
    }
    return b->phase == BENCH_MEASURING ? workload_next(&b->workload, &b->rng)
                                       : (struct work){WORK_PUT, b->asked};
}

static void bench_ask(struct bench *b, struct bench_slot *s, uint64_t due_us)
{
    struct work work = bench_next(b);
    b->asked++;
    s->kind = work.kind;
    s->writes = work.kind == WORK_PUT || work.kind == WORK_INSERT;
    s->due_us = due_us;
    bench_set_key(s, work.key);
    bench_send(b, s);
}

/* ---- at a fixed rate ---------------------------------------------------------------------------------- */

static uint64_t bench_due_us(const struct bench *b, uint64_t number)
{
    return b->begun_us + number * 1000000u / b->rate;
}

/* Ring when that is due, or a little later; 0: not at all. */
static void bench_set_alarm(struct bench *b, uint64_t due_us, uint64_t now_us)
{
    uint64_t soon_us = now_us + BENCH_GAP_US;
    uint64_t at_us = due_us == 0 || due_us > soon_us ? due_us : soon_us;
    bool is_early = at_us != 0 && b->alarm_us > now_us && b->alarm_us < at_us;
    if (at_us == b->alarm_us || is_early) {
        return; /* each change is a system call */
    }
    struct itimerspec when = {
        .it_value = {.tv_sec = (time_t)(at_us / 1000000u), .tv_nsec = (long)(at_us % 1000000u) * 1000}};
    int err = timerfd_settime(b->alarm_fd, TFD_TIMER_ABSTIME, &when, NULL);
    ensure(err == 0);
    b->alarm_us = at_us;
}

/* Send what is due, as far as there are free slots. Without one the next answer leads here again. */
static void bench_pace(struct bench *b, uint64_t now_us)
{
    uint64_t due_us = bench_due_us(b, b->asked);
    while (due_us <= now_us && now_us < b->end_us && !list_empty(&b->idle)) {
        b->late += now_us - due_us > BENCH_LATE_US;
        bench_ask(b, CONTAINER(list_pop(&b->idle), struct bench_slot, link), due_us);
        due_us = bench_due_us(b, b->asked);
    }
    bool waits = due_us < b->end_us && now_us < b->end_us && !list_empty(&b->idle);
    bench_set_alarm(b, waits ? due_us : 0, now_us);
}

static void bench_on_alarm(uv_poll_t *alarm, int status, int events)
{
    (void)status;
    (void)events;
    struct bench *b = CONTAINER(alarm, struct bench, alarm);
    bench_pace(b, session_now_us());
}

static void bench_count_unsent(struct bench *b)
{
    for (uint64_t i = b->asked; b->rate > 0 && bench_due_us(b, i) < b->end_us; i++) {
        b->unsent++;
        histogram_put(&b->latency_us, b->end_us - bench_due_us(b, i));
    }
}

/* ---- answers ------------------------------------------------------------------------------------------ */

static void bench_keep_failure(struct bench *b, const struct reply *rep)
{
    if (b->failure.err == DKV_OK) {
        buf_reset(&b->failure_keep);
        buf_put(&b->failure_keep, rep->detail);
        b->failure = (struct reply){.err = rep->err, .detail = buf_slice(&b->failure_keep)};
    }
}

static void bench_count(struct bench *b, const struct bench_slot *s, const struct reply *rep, uint64_t now_us)
{
    if (rep->err == DKV_OK || rep->err == DKV_NOT_FOUND) {
        histogram_put(&b->latency_us, now_us - s->due_us);
        b->ops += now_us < b->end_us;
        b->not_found += rep->err == DKV_NOT_FOUND;
        return;
    }
    bench_keep_failure(b, rep);
    if (rep->err == DKV_UNKNOWN) {
        b->unknown++;
    } else {
        b->errors++;
    }
}

static void bench_on_measured(struct bench *b, struct bench_slot *s, const struct reply *rep)
{
    uint64_t now_us = session_now_us();
    bool is_answered = rep->err == DKV_OK || rep->err == DKV_NOT_FOUND;
    if (s->kind == WORK_MODIFY && !s->writes && is_answered) {
        s->writes = true; /* its second half */
        bench_send(b, s);
        return;
    }
    if (s->kind == WORK_INSERT && is_answered) {
        workload_grow(&b->workload);
    }
    bench_count(b, s, rep, now_us);
    if (b->rate > 0) {
        list_push(&b->idle, &s->link);
        bench_pace(b, now_us);
    } else if (now_us < b->end_us) {
        bench_ask(b, s, now_us);
    }
}

/* Is there more to ask before the clock starts? */
static bool bench_goes_on(const struct bench *b)
{
    uint64_t all = b->phase == BENCH_WARMING ? BENCH_WARM * b->clients : b->keys;
    return b->phase != BENCH_OVER && b->failure.err == DKV_OK && b->asked < all;
}

void bench_on_answer(struct bench *b, struct bench_slot *s, const struct reply *rep)
{
    s->flies = false;
    b->flying--;
    if (b->phase == BENCH_MEASURING) {
        bench_on_measured(b, s, rep);
        return;
    }
    if (rep->err != DKV_OK && rep->err != DKV_NOT_FOUND) {
        bench_keep_failure(b, rep);
    }
    if (bench_goes_on(b)) {
        bench_ask(b, s, 0);
    }
}

void bench_on_connected(struct bench *b, const struct reply *rep)
{
    b->flying--;
    if (rep->err != DKV_OK) {
        bench_keep_failure(b, rep);
    }
}

/* ---- phases ------------------------------------------------------------------------------------------- */

static void bench_on_tick(uv_timer_t *timer)
{
    struct bench *b = CONTAINER(timer, struct bench, tick);
    uint64_t now_us = session_now_us();
    if (b->phase == BENCH_FILLING) {
        progress_show(&b->progress, b->asked, b->asked, now_us);
    } else if (b->phase == BENCH_MEASURING) {
        progress_show(&b->progress, now_us - b->begun_us, b->ops, now_us);
    }
}

static void bench_enter(struct bench *b, enum bench_phase phase, uint64_t total, const char *unit)
{
    b->phase = phase;
    b->asked = 0;
    b->begun_us = session_now_us();
    b->end_us = b->begun_us + b->seconds * 1000000u;
    progress_begin(&b->progress, b->ctl, unit, total, b->begun_us);
}

/* An answer may come just before the loop would wait: the tick sees to it that it does not wait long. */
static void bench_wait(struct bench *b)
{
    while (b->flying > 0) {
        uv_run(b->loop, UV_RUN_ONCE);
    }
    progress_wipe(&b->progress);
}

static void bench_fill(struct bench *b)
{
    bench_enter(b, BENCH_FILLING, b->keys, "keys");
    for (uint64_t i = 0; i < b->slot_count && b->asked < b->keys; i++) {
        bench_ask(b, &b->slots[i], 0);
    }
    bench_wait(b);
    b->fill_us = session_now_us() - b->begun_us;
}

static void bench_warm(struct bench *b)
{
    bench_enter(b, BENCH_WARMING, BENCH_WARM * b->clients, "requests");
    for (uint64_t i = 0; i < b->clients; i++) { /* the first slots are one of each connection */
        bench_ask(b, &b->slots[i], 0);
    }
    bench_wait(b);
    b->failure = (struct reply){0}; /* it ended this phase and is none of those that are counted */
}

static void bench_measure(struct bench *b)
{
    uint64_t slots = b->clients * b->pipeline;
    bench_enter(b, BENCH_MEASURING, b->seconds * 1000000u, "requests");
    b->measured_us = b->seconds * 1000000u;
    list_init(&b->idle);
    for (uint64_t i = 0; i < slots && b->rate > 0; i++) {
        list_push(&b->idle, &b->slots[i].link);
    }
    for (uint64_t i = 0; i < slots && b->rate == 0; i++) {
        bench_ask(b, &b->slots[i], b->begun_us);
    }
    if (b->rate > 0) {
        bench_pace(b, b->begun_us);
    }
    while (b->flying > 0 || b->alarm_us > 0) {
        uv_run(b->loop, UV_RUN_ONCE);
    }
    progress_wipe(&b->progress);
    bench_count_unsent(b);
}

/* The time is over now. What has no answer yet counts with how long it has waited, as it may be the worst. */
static void bench_cut_short(struct bench *b, uint64_t now_us)
{
    b->end_us = now_us < b->end_us ? now_us : b->end_us;
    b->measured_us = b->end_us - b->begun_us;
    bench_count_unsent(b);
    for (uint64_t i = 0; i < b->slot_count; i++) {
        if (b->slots[i].flies) {
            histogram_put(&b->latency_us, now_us - b->slots[i].due_us);
        }
    }
}

/* Called at Ctrl-C: the results so far are results, too. */
static bool bench_on_interrupt(void *ctx)
{
    struct bench *b = ctx;
    const struct mix *m = b->workload.mix;
    progress_wipe(&b->progress);
    if (b->phase == BENCH_MEASURING) {
        bench_cut_short(b, session_now_us());
        bench_report(b);
    }
    return b->phase == BENCH_FILLING ||
           (b->phase == BENCH_MEASURING && m->puts + m->inserts + m->modifies > 0);
}

static int bench_run_phases(struct bench *b)
{
    b->flying = b->clients;
    if (!b->transport->open(b)) {
        return out_no_memory();
    }
    bench_wait(b);
    if (b->failure.err != DKV_OK) {
        return out_failed("bench", &b->failure);
    }
    session_guard(b->ctl, bench_on_interrupt, b);
    if (b->fills) {
        bench_fill(b);
    }
    int code = b->failure.err == DKV_OK ? 0 : out_failed("bench: not all keys are written", &b->failure);
    if (code == 0 && b->seconds > 0) {
        bench_warm(b);
        bench_measure(b);
    }
    session_unguard(b->ctl);
    return code;
}

/* ---- begin and end ------------------------------------------------------------------------------------ */

static bool bench_make_slots(struct bench *b)
{
    uint64_t each = b->fills && b->pipeline < BENCH_FILL_SLOTS ? BENCH_FILL_SLOTS : b->pipeline;
    b->slot_count = b->clients * each;
    b->slots = mem_zalloc(b->slot_count, sizeof b->slots[0]);
    for (uint64_t i = 0; b->slots != NULL && i < b->slot_count; i++) {
        b->slots[i].number = (uint32_t)i;
        b->slots[i].conn = (uint32_t)(i % b->clients);
    }
    return b->slots != NULL;
}

/* test/bench/etcd.go makes the same. */
static bool bench_make_values(struct bench *b)
{
    struct rng rng = {0};
    uint8_t *bytes = buf_extend(&b->values, BENCH_VALUES_BYTES);
    for (size_t i = 0; bytes != NULL && i < BENCH_VALUES_BYTES; i += 8) {
        le_put(bytes + i, rng_next(&rng), 8);
    }
    return bytes != NULL;
}

/* What speaks another protocol than ours cannot tell of other nodes. */
static void bench_find_endpoints(struct bench *b)
{
    const struct ctl *ctl = b->ctl;
    if (b->wire == NULL && !b->is_listed) {
        size_t most = sizeof b->endpoints / sizeof b->endpoints[0];
        b->endpoint_count = session_endpoints(b->ctl, b->endpoints, most, &b->node_count);
    } else {
        b->endpoint_count = ctl->endpoint_count;
        b->node_count = ctl->endpoint_count;
        memcpy(b->endpoints, ctl->endpoints, ctl->endpoint_count * sizeof b->endpoints[0]);
    }
}

static bool bench_start_clocks(struct bench *b)
{
    b->alarm_fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    if (b->alarm_fd < 0) {
        return false;
    }
    int err = uv_poll_init(b->loop, &b->alarm, b->alarm_fd);
    ensure(err == 0); /* it fails only for what cannot be polled */
    uv_poll_start(&b->alarm, UV_READABLE, bench_on_alarm);
    uv_timer_init(b->loop, &b->tick);
    uv_timer_start(&b->tick, bench_on_tick, PROGRESS_EVERY_MS, PROGRESS_EVERY_MS);
    return true;
}

static void bench_stop_clocks(struct bench *b)
{
    uv_close((uv_handle_t *)&b->alarm, NULL);
    uv_close((uv_handle_t *)&b->tick, NULL);
    uv_run(b->loop, UV_RUN_NOWAIT);
    close(b->alarm_fd);
}

int bench_run(struct bench *b)
{
    b->loop = session_loop(b->ctl);
    b->transport = b->wire == NULL ? &bench_native : &bench_raw;
    process_allow_files(UINT64_MAX); /* every client is one */
    if (b->loop == NULL || !bench_make_slots(b) || !bench_make_values(b) || !bench_start_clocks(b)) {
        return out_no_memory();
    }
    bench_find_endpoints(b);
    int code = bench_run_phases(b);
    b->phase = BENCH_OVER;
    b->transport->close(b);
    bench_stop_clocks(b);
    return code;
}
