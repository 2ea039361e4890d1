/* load.c - see load.h. */
#include "chaos/load.h"

#include "base/mem.h"
#include "chaos/trace.h"
#include "topo/map.h"
#include "topo/ring.h"

#include <inttypes.h>
#include <uv.h>

#define LOAD_TIMEOUT_MS  5000u
#define LOAD_OPEN_MS     10000u
#define LOAD_THINK_MS    4u     /* at most, between two operations of a client: histories stay readable */
#define LOAD_PULSE_MS    4u     /* between two writes to a shard; gaps are told no finer */
#define LOAD_READER_MS   10u    /* between two reads of a reader */
#define LOAD_IDLER_MS    4000u  /* at most, between two of an idler: longer than an election */
#define LOAD_IDLERS      8u     /* for each endpoint */
#define LOAD_LINGER_MS   1500u  /* watchers, behind the last write */
#define LOAD_HEAR_MS     30000u /* and at most, until they have heard it */
#define LOAD_BACK_MS     30000u /* for each key that is read back */
#define LOAD_WATCHED_MAX 500u   /* shards; a cursor over more may not fit a token */
#define LOAD_ACCOUNTS    5u
#define LOAD_LEASE_MS    500u
#define LOAD_TTL_MS      3200u /* at most: longer than most faults last */
#define LOAD_AGAIN_MS    50u   /* from one look at a key that is to expire to the next */

_Static_assert(LOAD_CLIENTS_MAX + NODES_MAX * (1 + LOAD_IDLERS) + LOAD_PULSES_MAX <= TRACE_CLIENTS_MAX,
               "each has a name of its own");

enum load_state {
    LOAD_OPENED,
    LOAD_RUNNING,
    LOAD_ENDING,  /* only watchers go on, */
    LOAD_SILENT,  /* not even they do */
    LOAD_READING, /* keys are read back */
    LOAD_DONE
};

struct load_client {
    struct tracer tracer; /* first: calls are its */
    struct load *load;
    struct client *client;
    uv_timer_t pause; /* to the next operation */
    bool busy;
    uint64_t back;       /* reading back: which key, */
    uint64_t back_until; /* and until when; microseconds */
    uint64_t acked_us;   /* pulse: the last write, */
    uint64_t gap_us;     /* and the longest time between two since the mark */
    bool alive;          /* pulse: one was acknowledged since load_doubt() */
};

struct load {
    struct load_config config;
    struct trace trace;
    struct map *map;
    struct ring *ring;
    enum load_state state;
    struct load_client *all; /* the clients, the readers, the idlers, then the pulses */
    uint64_t count;          /* of all */
    uint64_t busy;           /* have something in flight, or to come */
    uint64_t *indexes;       /* by shard */
    bool unread;
    bool overdue;
    struct token changes; /* acknowledged, of keys that are watched */
    uint64_t hear_until;  /* microseconds */
    uint64_t deaf;
    uv_timer_t linger;
    void (*done)(void *ctx);
    void *done_ctx;
    struct load_row rows[];
};

static uint64_t load_now(void)
{
    return uv_hrtime() / 1000;
}

static uint64_t load_first_pulse(const struct load *l)
{
    return l->config.clients + l->config.endpoint_count * (1 + LOAD_IDLERS);
}

static bool load_stays(enum trace_part part)
{
    return part == PART_READER || part == PART_IDLER;
}

/* ---- what became of them ------------------------------------------------------------------------------ */

/* Which row an operation counts in. */
static const char *const load_names[] = {
    "put",  "get",        "get session", "get stale", "delete",  "cas",     "incr",  "scan",  "mget",  "txn",
    "lock", "put fenced", "unlock",      "watch",     "put ttl", "get ttl", "touch", "pulse", "reader"};
#define LOAD_ROWS (sizeof load_names / sizeof load_names[0])

static const uint8_t load_row_of[] = {
    [TRACE_PUT] = 0,        [TRACE_GET] = 1,      [TRACE_SESSION] = 2,       [TRACE_STALE] = 3,
    [TRACE_DELETE] = 4,     [TRACE_CAS] = 5,      [TRACE_INCR] = 6,          [TRACE_SCAN] = 7,
    [TRACE_BANK] = 7,       [TRACE_MGET] = 8,     [TRACE_TRANSFER_READ] = 8, [TRACE_TRANSFER] = 9,
    [TRACE_LOCK] = 10,      [TRACE_FENCED] = 11,  [TRACE_UNLOCK] = 12,       [TRACE_WATCH] = 13,
    [TRACE_WATCH_END] = 13, [TRACE_TTL_PUT] = 14, [TRACE_TTL_GET] = 15,      [TRACE_TOUCH] = 16,
    [TRACE_PULSE] = 17,     [TRACE_READER] = 18,  [TRACE_BACK] = 1,
};

static void load_count(struct load *l, const struct tracer *t, uint64_t now)
{
    struct load_row *row = &l->rows[load_row_of[t->kind]];
    const struct reply *rep = &t->call.reply;
    if (rep->err == DKV_UNKNOWN || rep->err == DKV_CANCELED) {
        row->unknown++;
    } else if (rep->err == DKV_OK || rep->err == DKV_NOT_FOUND || rep->err == DKV_CONDITION ||
               rep->err == DKV_NOT_A_NUMBER) {
        row->answered++;
        histogram_put(&row->us, now - t->called);
    } else {
        row->failed++;
    }
    if (rep->err == DKV_OK && rep->shard < l->map->shard_count && rep->index > l->indexes[rep->shard]) {
        l->indexes[rep->shard] = rep->index;
    }
}

static void load_beat(struct load_client *c, uint64_t now)
{
    if (c->tracer.part == PART_PULSE && c->tracer.call.reply.err == DKV_OK) {
        uint64_t gap = now - c->acked_us;
        c->gap_us = gap > c->gap_us ? gap : c->gap_us;
        c->acked_us = now;
        c->alive = true;
    }
}

/* ---- clients ------------------------------------------------------------------------------------------ */

static void load_next_state(struct load *l);

static void load_client_rest(struct load_client *c)
{
    c->busy = false;
    c->load->busy--;
    if (c->load->busy == 0) {
        load_next_state(c->load);
    }
}

static void load_on_answer(struct client_call *call);

static void load_client_send(struct load_client *c)
{
    c->tracer.call.cb = load_on_answer;
    client_call(c->client, &c->tracer.call);
}

static bool load_goes_on(const struct load_client *c)
{
    enum load_state last = c->tracer.part == PART_WATCH ? LOAD_ENDING : LOAD_RUNNING;
    return c->load->state <= last;
}

static void load_follow_some_pulse(struct load *l, struct tracer *reader)
{
    uint32_t i = (uint32_t)rng_below(&l->trace.rng, l->count - load_first_pulse(l));
    struct token_place seen = {.shard = i + 1, .index = l->indexes[i + 1]};
    trace_follow(reader, &l->all[load_first_pulse(l) + i].tracer, seen);
}

static void load_on_pause(uv_timer_t *timer)
{
    struct load_client *c = CONTAINER(timer, struct load_client, pause);
    if (c->load->state == LOAD_READING) {
        trace_back(&c->tracer, c->back, load_now());
        load_client_send(c);
    } else if (load_goes_on(c)) {
        if (load_stays(c->tracer.part)) {
            load_follow_some_pulse(c->load, &c->tracer);
        }
        trace_begin(&c->tracer, trace_next(&c->tracer), load_now());
        load_client_send(c);
    } else {
        load_client_rest(c);
    }
}

/* The next key, or the same again if there is time, and there was no answer or it has yet to expire. One that
 * had no answer in its time is the last: the verdict is known, and each further one might take as long. */
static void load_read_on(struct load_client *c, uint64_t now)
{
    dkv_err err = c->tracer.call.reply.err;
    bool answered = err == DKV_OK || err == DKV_NOT_FOUND;
    if (!answered && now < c->back_until) {
        uv_timer_start(&c->pause, load_on_pause, LOAD_PULSE_MS, 0);
        return;
    }
    bool lives = c->tracer.kind == TRACE_TTL_GET && trace_is_to_expire(&c->tracer);
    if (lives && c->tracer.called < c->back_until && !c->load->overdue) {
        uv_timer_start(&c->pause, load_on_pause, LOAD_AGAIN_MS, 0);
        return;
    }
    c->load->overdue = c->load->overdue || lives;
    c->load->unread = c->load->unread || !answered;
    c->back++;
    c->back_until = now + UINT64_C(1000) * LOAD_BACK_MS;
    if (answered && trace_back(&c->tracer, c->back, now)) {
        load_client_send(c);
    } else {
        load_client_rest(c);
    }
}

static uint64_t load_pause_ms(struct load *l, enum trace_part part)
{
    if (part == PART_PULSE || part == PART_READER) {
        return part == PART_PULSE ? LOAD_PULSE_MS : LOAD_READER_MS;
    }
    return rng_below(&l->trace.rng, (part == PART_IDLER ? LOAD_IDLER_MS : LOAD_THINK_MS) + 1);
}

static void load_on_answer(struct client_call *call)
{
    struct tracer *t = CONTAINER(call, struct tracer, call);
    struct load_client *c = CONTAINER(t, struct load_client, tracer);
    struct load *l = c->load;
    uint64_t now = load_now();
    trace_end(t, now);
    trace_note_change(t, &l->changes);
    load_count(l, t, now);
    load_beat(c, now);
    if (l->state == LOAD_READING) {
        load_read_on(c, now);
    } else if (load_goes_on(c)) {
        uv_timer_start(&c->pause, load_on_pause, load_pause_ms(l, t->part), 0);
    } else {
        load_client_rest(c);
    }
}

/* ---- the course --------------------------------------------------------------------------------------- */

/* One client reads what all have written; each pulse its own key. */
static void load_read_back(struct load *l)
{
    uint64_t now = load_now();
    l->state = LOAD_READING;
    for (uint64_t i = 0; i < l->count; i++) {
        struct load_client *c = &l->all[i];
        if (c->tracer.part == PART_WATCH) {
            trace_watch_end(&c->tracer);
        }
        if (i == 0 || c->tracer.part == PART_PULSE) {
            c->busy = true;
            c->back_until = now + UINT64_C(1000) * LOAD_BACK_MS;
            l->busy++;
        }
    }
    for (uint64_t i = 0; i < l->count; i++) {
        if (l->all[i].busy) {
            trace_back(&l->all[i].tracer, 0, now);
            load_client_send(&l->all[i]);
        }
    }
}

/* Nobody has anything to do any more. */
static void load_next_state(struct load *l)
{
    if (l->state == LOAD_SILENT) {
        load_read_back(l);
    } else if (l->state == LOAD_READING) {
        l->state = LOAD_DONE;
        l->done(l->done_ctx);
    }
}

/* Watchers go on until the last writer has its answer and they have heard of it, or their time is over. */
static void load_on_linger(uv_timer_t *timer)
{
    struct load *l = CONTAINER(timer, struct load, linger);
    bool writes = false;
    l->deaf = 0;
    for (uint64_t i = 0; i < l->count; i++) {
        const struct load_client *c = &l->all[i];
        writes = writes || (c->busy && c->tracer.part == PART_KEYS);
        l->deaf += load_shards(l) <= LOAD_WATCHED_MAX && trace_is_behind(&c->tracer, &l->changes);
    }
    if (writes || l->hear_until == 0) {
        l->hear_until = load_now() + UINT64_C(1000) * LOAD_HEAR_MS;
    }
    if (writes || (l->deaf > 0 && load_now() < l->hear_until)) {
        uv_timer_start(&l->linger, load_on_linger, LOAD_LINGER_MS, 0);
        return;
    }
    l->state = LOAD_SILENT;
    if (l->busy == 0) {
        load_next_state(l);
    }
}

void load_end(struct load *l, void (*done)(void *ctx), void *ctx)
{
    ensure(l->state == LOAD_RUNNING);
    l->state = LOAD_ENDING;
    l->done = done;
    l->done_ctx = ctx;
    for (uint64_t i = 0; i < l->count; i++) {
        if (uv_is_active((uv_handle_t *)&l->all[i].pause)) {
            uv_timer_start(&l->all[i].pause, load_on_pause, 0, 0); /* nobody waits for an idler's pause */
        }
    }
    uv_timer_start(&l->linger, load_on_linger, LOAD_LINGER_MS, 0);
}

void load_start(struct load *l)
{
    uint64_t now = load_now();
    l->state = LOAD_RUNNING;
    trace_bank_line(&l->trace);
    trace_opening_lines(&l->trace, now);
    for (uint64_t i = 0; i < l->count; i++) {
        l->all[i].busy = true;
        l->all[i].acked_us = now;
        l->busy++;
        uv_timer_start(&l->all[i].pause, load_on_pause, 0, 0);
    }
}

/* ---- begin and end ------------------------------------------------------------------------------------ */

static dkv_err load_ask(const struct load *l, const struct request *q, struct reply *rep, struct buf *keep)
{
    struct client_config config = {.endpoints = l->config.endpoints,
                                   .endpoint_count = l->config.endpoint_count,
                                   .timeout_ms = LOAD_OPEN_MS};
    return client_call_wait(&config, q, rep, keep);
}

static dkv_err load_learn_ring(struct load *l)
{
    struct reply rep;
    struct buf keep = {0};
    dkv_err err = load_ask(l, &(struct request){.op = OP_RING}, &rep, &keep);
    err = err == DKV_OK ? map_decode(rep.value, &l->map) : err;
    buf_fini(&keep);
    if (err == DKV_OK) {
        l->ring = ring_new(l->map);
        l->indexes = mem_zalloc(l->map->shard_count, sizeof l->indexes[0]);
        err = l->ring == NULL || l->indexes == NULL ? DKV_NO_MEMORY : DKV_OK;
    }
    l->trace.ring = l->ring;
    return err;
}

static dkv_err load_open_bank(struct load *l)
{
    struct reply rep;
    struct buf keep = {0};
    struct buf body = {0};
    trace_open_bank(&l->trace, &body);
    dkv_err err = buf_ok(&body) ? DKV_OK : DKV_NO_MEMORY;
    err = err == DKV_OK ? load_ask(l, &(struct request){.op = OP_TXN, .value = buf_slice(&body)}, &rep, &keep)
                        : err;
    buf_fini(&keep);
    buf_fini(&body);
    return err;
}

/* Who knows one node stays there when others go where they are served. */
static struct client_config load_client_config(const struct load *l, enum trace_part part)
{
    struct client_config config = {.endpoints = l->config.endpoints,
                                   .endpoint_count = l->config.endpoint_count,
                                   .timeout_ms = LOAD_TIMEOUT_MS};
    if (load_stays(part)) {
        ensure(l->config.endpoint_count > 0);
        config.endpoints += l->count % l->config.endpoint_count;
        config.endpoint_count = 1;
    } else {
        config.first = l->count;
        config.direct = l->count % 2 == 1 || part == PART_PULSE;
    }
    return config;
}

static dkv_err load_add_client(struct load *l, enum trace_part part)
{
    struct load_client *c = &l->all[l->count];
    struct client_config config = load_client_config(l, part);
    *c = (struct load_client){.load = l,
                              .tracer = {.trace = &l->trace, .number = (uint32_t)l->count, .part = part}};
    c->client = client_uv_new(l->config.loop, &config);
    if (c->client == NULL) {
        return DKV_NO_MEMORY;
    }
    uv_timer_init(l->config.loop, &c->pause);
    l->count++;
    return DKV_OK;
}

static dkv_err load_add_clients(struct load *l)
{
    uint32_t pulses = load_shards(l) < LOAD_PULSES_MAX ? load_shards(l) : LOAD_PULSES_MAX;
    l->all = mem_zalloc(load_first_pulse(l) + pulses, sizeof l->all[0]);
    dkv_err err = l->all == NULL ? DKV_NO_MEMORY : DKV_OK;
    for (uint64_t i = 0; i < l->config.clients && err == DKV_OK; i++) {
        err = load_add_client(l, trace_part(i));
    }
    for (size_t i = 0; l->count < load_first_pulse(l) && err == DKV_OK; i++) {
        err = load_add_client(l, i < l->config.endpoint_count ? PART_READER : PART_IDLER);
    }
    for (uint32_t shard = 1; shard <= pulses && err == DKV_OK; shard++) {
        err = load_add_client(l, PART_PULSE);
        if (err == DKV_OK) {
            trace_pulse_key(&l->all[l->count - 1].tracer, shard);
        }
    }
    return err;
}

dkv_err load_open(const struct load_config *config, struct load **out)
{
    struct load *l = mem_zalloc(1, sizeof *l + LOAD_ROWS * sizeof l->rows[0]);
    *out = l;
    if (l == NULL) {
        return DKV_NO_MEMORY;
    }
    l->config = *config;
    l->trace = (struct trace){.out = config->out,
                              .rng = {.state = config->seed},
                              .prefix = config->prefix,
                              .keys = config->keys,
                              .value_bytes = config->value_bytes,
                              .accounts = LOAD_ACCOUNTS,
                              .lease_ms = LOAD_LEASE_MS,
                              .ttl_ms = LOAD_TTL_MS,
                              .timeout_ms = LOAD_TIMEOUT_MS};
    uv_timer_init(config->loop, &l->linger);
    for (size_t i = 0; i < LOAD_ROWS; i++) {
        l->rows[i].name = load_names[i];
    }
    dkv_err err = load_learn_ring(l);
    err = err == DKV_OK ? load_open_bank(l) : err;
    return err == DKV_OK ? load_add_clients(l) : err;
}

/* All keys of a shard that begin so, batch by batch. */
static dkv_err load_sweep_shard(const struct load *l, uint32_t shard, struct slice prefix)
{
    struct reply rep = {.more = true};
    struct buf keep = {0};
    dkv_err err = DKV_OK;
    while (err == DKV_OK && rep.more) {
        struct request q = {.op = OP_DELETE_PREFIX, .key = prefix, .shard = shard};
        err = load_ask(l, &q, &rep, &keep);
    }
    buf_fini(&keep);
    return err;
}

dkv_err load_sweep(const struct load *l)
{
    static const char *const around[][2] = {{"", "/"}, {"{", "}/"}, {"pulse/", "/"}}; /* see trace_begin.c */
    dkv_err err = DKV_OK;
    for (size_t i = 0; i < sizeof around / sizeof around[0]; i++) {
        char prefix[KEY_BYTES_MAX];
        int len = snprintf(prefix, sizeof prefix, "%s%s%s", around[i][0], l->config.prefix, around[i][1]);
        for (uint32_t shard = 1; shard < l->map->shard_count && err == DKV_OK; shard++) {
            err = load_sweep_shard(l, shard, slice_of(prefix, (size_t)len));
        }
    }
    return err;
}

void load_close(struct load *l)
{
    for (uint64_t i = 0; i < l->count; i++) {
        client_close(l->all[i].client, NULL, NULL);
        uv_close((uv_handle_t *)&l->all[i].pause, NULL);
    }
    uv_close((uv_handle_t *)&l->linger, NULL);
}

void load_free(struct load *l)
{
    if (l == NULL) {
        return;
    }
    for (uint64_t i = 0; i < l->count; i++) {
        tracer_fini(&l->all[i].tracer);
    }
    token_fini(&l->changes);
    ring_free(l->ring);
    map_free(l->map);
    mem_free(l->indexes);
    mem_free(l->all);
    mem_free(l);
}

/* ---- what it saw -------------------------------------------------------------------------------------- */

uint64_t load_gap_us(const struct load *l)
{
    uint64_t now = load_now();
    uint64_t longest = 0;
    for (uint64_t i = load_first_pulse(l); i < l->count; i++) {
        const struct load_client *c = &l->all[i];
        uint64_t gap =
            l->state == LOAD_RUNNING && now - c->acked_us > c->gap_us ? now - c->acked_us : c->gap_us;
        longest = gap > longest ? gap : longest;
    }
    return longest;
}

void load_mark(struct load *l)
{
    for (uint64_t i = load_first_pulse(l); i < l->count; i++) {
        l->all[i].gap_us = 0;
    }
}

void load_doubt(struct load *l)
{
    for (uint64_t i = load_first_pulse(l); i < l->count; i++) {
        l->all[i].alive = false;
    }
}

bool load_is_alive(const struct load *l)
{
    bool alive = true;
    for (uint64_t i = load_first_pulse(l); i < l->count; i++) {
        alive = alive && l->all[i].alive;
    }
    return alive;
}

const struct load_row *load_row(const struct load *l, size_t i)
{
    return i < LOAD_ROWS ? &l->rows[i] : NULL;
}

bool load_failed(const struct load *l)
{
    return l->trace.failed;
}

bool load_is_unread(const struct load *l)
{
    return l->unread;
}

bool load_is_overdue(const struct load *l)
{
    return l->overdue;
}

uint64_t load_deaf(const struct load *l)
{
    return l->deaf;
}

uint64_t load_missed(const struct load *l)
{
    return l->trace.gaps;
}

uint32_t load_shards(const struct load *l)
{
    return l->map->shard_count - 1;
}

uint64_t load_index(const struct load *l, uint32_t shard)
{
    return l->indexes[shard];
}
