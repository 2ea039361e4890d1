/* pipelines.c - see pipelines.h.
 *
 * A command is some steps, each about one key, and a step is an operation of the history. That knows times,
 * and nothing of connections. So the order of asking is shown in two ways:
 *
 *   own keys      have one client. Its steps are noted as if each had been asked when it was answered.
 *                 But a read of several shards may be older than one that was sent with it (dkvd(8)): an
 *                 MGET of keys without a tag is only behind the last write.
 *   shared keys   only grow. Steps are noted with their real times, and no client may see one shrink.
 *
 * All values are numbers, or stand for their length: then APPEND is an incr. Keys are written for one era, or
 * the checker would have too many writes of unknown outcome to try; in the end all are read once more. */
#include "sim/pipelines.h"

#include "base/mem.h"
#include "base/text.h"
#include "check/history.h"
#include "proto/resp.h"
#include "sim/judge.h"

#include <stdio.h>

#define CLIENTS_MAX 4u
#define DEPTH_MAX   12u /* commands that wait for an answer */
#define KEYS        4u  /* of a family; the last one is appended to */
#define ERA_MS      1000u
#define TIMEOUT_MS  (3 * WORLD_ELECTION_MS) /* of a command at its node */
#define THINK_MS    100u
#define KNOCK_MS    500u /* between empty requests, by which a half open connection shows */

enum family { OWN_LOOSE, OWN_TAGGED, SHARED_TAGGED, FAMILIES };
enum verb { GET, INCRBY, SET, GETSET, SETNX, DEL, APPEND };
enum form { ALONE, MGET, MSET, EXEC };

static const struct {
    const char *name;
    enum model_verb as;
} verbs[] = {
    [GET] = {"GET", MODEL_GET},        [INCRBY] = {"INCRBY", MODEL_INCR}, [SET] = {"SET", MODEL_PUT},
    [GETSET] = {"GETSET", MODEL_PUT},  [SETNX] = {"SETNX", MODEL_CAS},    [DEL] = {"DEL", MODEL_DELETE},
    [APPEND] = {"APPEND", MODEL_INCR},
};

struct step {
    enum verb verb;
    uint32_t key; /* in its family */
    int64_t number;
};

/* One command, or all from MULTI to EXEC. */
struct errand {
    enum form form;
    enum family family;
    uint64_t era;
    uint64_t asked; /* a moment of the history */
    uint32_t n;
    struct step steps[KEYS];
};

/* The key of its first step is watched and read before MULTI. */
static bool errand_is_guarded(const struct errand *e)
{
    return e->form == EXEC && e->steps[0].verb == GET;
}

struct pipeline {
    struct pipelines *all;
    char name[4];
    struct stream *stream; /* NULL: none stands */
    struct buf in;
    struct errand waiting[DEPTH_MAX]; /* the oldest first */
    uint32_t n;
    uint64_t again_ms;
    uint64_t knock_ms;
    uint64_t written[KEYS]; /* the moment of the last write of each key without a tag */
    uint64_t recalled;      /* families of all eras that it has read in the end */
    uint64_t era;           /* of the last answer, */
    int64_t seen[KEYS];     /* and what the shared keys of that one had grown to */
};

struct pipelines {
    struct sim *sim;
    struct rng rng;
    struct pipeline clients[CLIENTS_MAX];
    uint32_t count;
    struct history *history;
    uint64_t moment;
    uint64_t families; /* of all eras, once they have stopped; 0: they have not */
};

/* Redis has no word for a timeout, and the usual one would outlast nearly every fault here. */
/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
void __real_router_submit(struct router *r, struct router_call *call);
void __wrap_router_submit(struct router *r, struct router_call *call);

void __wrap_router_submit(struct router *r, struct router_call *call)
{
    if (call->proto == PROTO_RESP && call->request.timeout_ms == 0) {
        call->request.timeout_ms = TIMEOUT_MS;
    }
    __real_router_submit(r, call);
}
/* NOLINTEND(bugprone-reserved-identifier) */

struct pipelines *pipelines_new(struct sim *s, bool take_part)
{
    struct pipelines *p = mem_zalloc(1, sizeof *p);
    ensure(p != NULL);
    *p = (struct pipelines){.sim = s, .rng = {~s->options.seed}, .history = history_new()};
    p->count = take_part ? 1 + (uint32_t)rng_below(&p->rng, CLIENTS_MAX) : 0;
    ensure(p->history != NULL);
    for (uint32_t i = 0; i < CLIENTS_MAX; i++) {
        p->clients[i].all = p;
        snprintf(p->clients[i].name, sizeof p->clients[i].name, "r%u", i);
    }
    return p;
}

void pipelines_free(struct pipelines *p)
{
    for (uint32_t i = 0; i < p->count; i++) {
        world_hang_up(p->clients[i].stream);
        buf_fini(&p->clients[i].in);
    }
    history_free(p->history);
    mem_free(p);
}

struct key_name {
    char text[48];
};

static struct key_name pipeline_key(const struct pipeline *c, const struct errand *e, uint32_t key)
{
    struct key_name name;
    snprintf(name.text, sizeof name.text, e->family == OWN_LOOSE ? "%s/%llu/%u" : "{%s/%llu}%u",
             e->family == SHARED_TAGGED ? "r" : c->name, (unsigned long long)e->era, key);
    return name;
}

/* ---- the history -------------------------------------------------------------------------------------- */

static void pipeline_see(struct pipeline *c, const struct errand *e, uint32_t key, int64_t grown, int64_t by)
{
    if (c->era != e->era) {
        c->era = e->era;
        memset(c->seen, 0, sizeof c->seen);
    }
    if (grown - by < c->seen[key]) {
        sim_violation(c->all->sim, "%s found %s at %lld, and with a later command at %lld", c->name,
                      pipeline_key(c, e, key).text, (long long)c->seen[key], (long long)(grown - by));
    }
    c->seen[key] = grown;
}

/* The earliest moment at which a step that is answered now may have taken effect. */
static uint64_t pipeline_begin(struct pipeline *c, const struct errand *e, const struct step *step,
                               uint64_t now)
{
    if (e->family != OWN_LOOSE) {
        return e->family == SHARED_TAGGED ? e->asked : now;
    }
    if (e->form == MGET) {
        return e->asked > c->written[step->key] ? e->asked : c->written[step->key] + 1;
    }
    if (step->verb != GET) {
        c->written[step->key] = now;
    }
    return now;
}

/* said: the number in its answer, if it has one. */
static void pipeline_note(struct pipeline *c, const struct errand *e, const struct step *step,
                          enum model_outcome outcome, struct model_value said)
{
    struct pipelines *p = c->all;
    struct model_value number = model_number(step->number);
    struct model_op op = {.verb = verbs[step->verb].as, .a = number};
    bool is_answered = outcome == MODEL_OK;
    if (step->verb == SETNX || (step->verb == GETSET && is_answered)) {
        op = (struct model_op){
            .verb = MODEL_CAS, .a = step->verb == SETNX ? model_missing() : said, .b = number};
    }
    if (is_answered && step->verb == GET && said.kind == MODEL_MISSING) {
        outcome = MODEL_NOT_FOUND;
    } else if (is_answered && (step->verb == DEL || step->verb == SETNX) && said.n == 0) {
        outcome = step->verb == DEL ? MODEL_NOT_FOUND : MODEL_CONDITION;
    }
    if (is_answered && e->family == SHARED_TAGGED) {
        pipeline_see(c, e, step->key, said.n, step->number);
    }
    struct key_name key = pipeline_key(c, e, step->key);
    uint64_t now = ++p->moment;
    uint32_t handle = history_call(p->history, history_client(p->history, slice_str(c->name)),
                                   slice_str(key.text), &op, pipeline_begin(c, e, step, now));
    history_return(p->history, handle, outcome, said, now);
    p->sim->totals.pipelined += is_answered;
    sim_trace(p->sim, "%s: %s %s %lld: outcome %u, %lld (moment %llu)", c->name, verbs[step->verb].name,
              key.text, (long long)step->number, outcome, (long long)said.n, (unsigned long long)now);
}

/* A read in the end that has failed is asked again, with all behind it. */
static void pipeline_miss(struct pipeline *c, const struct errand *e)
{
    uint64_t place = e->era * FAMILIES + e->family;
    c->recalled = place < c->recalled ? place : c->recalled;
}

static void pipeline_fail(struct pipeline *c, const struct errand *e, enum model_outcome outcome)
{
    pipeline_miss(c, e);
    for (uint32_t i = 0; i < e->n; i++) {
        pipeline_note(c, e, &e->steps[i], outcome, model_missing());
    }
}

/* ---- answers ------------------------------------------------------------------------------------------ */

/* No value here has a line's end in it. False: the line is not whole yet. */
static bool answer_line(struct slice *in, struct slice *line)
{
    if (!slice_cut(in, '\n', line)) {
        return false;
    }
    ensure(line->len >= 2);
    line->len--;
    return true;
}

static int64_t answer_number(struct slice text)
{
    int64_t number = 0;
    dkv_err err = text_parse_i64(text, &number);
    ensure(err == DKV_OK);
    return number;
}

/* The number behind the mark that a line begins with. */
static int64_t answer_count(struct slice line)
{
    return answer_number(slice_of(line.data + 1, line.len - 1));
}

/* So many answers are in it. */
static bool answer_is_whole(struct slice in, int64_t lines)
{
    struct slice line;
    for (; lines > 0 && answer_line(&in, &line); lines--) {
        if (line.data[0] == '*' && answer_count(line) > 0) {
            lines += answer_count(line);
        } else if (line.data[0] == '$' && answer_count(line) >= 0) {
            lines++;
        }
    }
    return lines == 0;
}

static struct slice answer_next(struct slice *in)
{
    struct slice line;
    bool is_there = answer_line(in, &line);
    ensure(is_there);
    return line;
}

/* What one step was told, from its first line on. */
static struct model_value answer_value(struct slice line, struct slice *in)
{
    if (line.data[0] == ':') {
        return model_number(answer_count(line));
    }
    if (slice_eq(line, slice_str("+OK")) || slice_eq(line, slice_str("$-1"))) {
        return model_missing();
    }
    ensure(line.data[0] == '$');
    struct slice value = answer_next(in);
    return model_number(value.data[0] == 'x' ? (int64_t)value.len : answer_number(value));
}

static enum model_outcome answer_refusal(const struct errand *e, struct slice line)
{
    bool is_partial = e->form == MSET && slice_has_prefix(line, slice_str("-TRYAGAIN some of the keys"));
    return is_partial || slice_has_prefix(line, slice_str("-UNKNOWN")) ? MODEL_UNKNOWN : MODEL_FAIL;
}

/* What a WATCH and the GET behind it were told. Either may be refused, and EXEC comes all the same. */
struct guard {
    bool watches;
    bool has_read;
    struct model_value read;
};

static struct guard answer_guard(struct slice *in)
{
    struct guard g = {.watches = answer_next(in).data[0] == '+'};
    struct slice line = answer_next(in);
    g.has_read = line.data[0] != '-';
    g.read = g.has_read ? answer_value(line, in) : model_missing();
    return g;
}

/* The transaction was carried out; rest: what its steps were told. */
static void pipeline_hold_to(struct pipeline *c, const struct errand *e, struct guard g, struct slice rest)
{
    struct slice line = answer_next(&rest);
    struct model_value found = answer_value(line, &rest);
    if (!model_same(found, g.read)) {
        sim_violation(c->all->sim, "%s watched %s and read %lld, but its EXEC was done at %lld", c->name,
                      pipeline_key(c, e, e->steps[0].key).text, (long long)g.read.n, (long long)found.n);
    }
}

/* False: its answer is not whole yet. */
static bool pipeline_hear(struct pipeline *c, const struct errand *e, struct slice *in)
{
    uint32_t before = e->form == EXEC ? 1 + e->n : 0; /* +OK, and +QUEUED for each */
    if (!answer_is_whole(*in, (errand_is_guarded(e) ? 2 : 0) + before + 1)) {
        return false;
    }
    struct guard guard = errand_is_guarded(e) ? answer_guard(in) : (struct guard){.watches = false};
    struct slice line = answer_next(in);
    for (; before > 0; before--) {
        ensure(line.data[0] == '+');
        line = answer_next(in);
    }
    if (line.data[0] == '-' || (guard.watches && slice_eq(line, slice_str("*-1")))) {
        sim_trace(c->all->sim, "%s: %.*s", c->name, (int)line.len, (const char *)line.data);
        pipeline_fail(c, e, answer_refusal(e, line));
        return true;
    }
    bool has_each = e->form == MGET || e->form == EXEC;
    ensure(!has_each || answer_count(line) == e->n);
    if (guard.watches && guard.has_read) {
        pipeline_hold_to(c, e, guard, *in);
    }
    for (uint32_t i = 0; i < e->n; i++) {
        struct slice first = has_each ? answer_next(in) : line;
        if (first.data[0] == '-') { /* an MGET whose answer has begun */
            ensure(e->form == MGET);
            pipeline_miss(c, e);
            continue;
        }
        pipeline_note(c, e, &e->steps[i], MODEL_OK, answer_value(first, in));
    }
    return true;
}

static void on_data(struct stream *s, struct slice bytes)
{
    struct pipeline *c = s->owner;
    buf_put(&c->in, bytes);
    struct slice in = buf_slice(&c->in);
    while (c->n > 0 && pipeline_hear(c, &c->waiting[0], &in)) {
        memmove(c->waiting, c->waiting + 1, --c->n * sizeof c->waiting[0]);
    }
    if (c->n == 0 && in.len > 0) {
        sim_violation(c->all->sim, "%s is told more than it asked for: %.*s", c->name, (int)in.len,
                      (const char *)in.data);
    }
    buf_consume(&c->in, c->in.len - in.len);
}

static void on_close(struct stream *s, dkv_err err)
{
    struct pipeline *c = s->owner;
    sim_trace(c->all->sim, "%s: closed: %s", c->name, err_text(err));
    for (uint32_t i = 0; i < c->n; i++) {
        pipeline_fail(c, &c->waiting[i], MODEL_UNKNOWN);
    }
    c->n = 0;
    c->stream = NULL;
    buf_reset(&c->in);
}

/* ---- commands ----------------------------------------------------------------------------------------- */

static struct step pipelines_choose_step(struct pipelines *p, const struct errand *e)
{
    bool may_append = e->form == ALONE || e->form == MGET;
    struct step step = {.key = (uint32_t)rng_below(&p->rng, may_append ? KEYS : KEYS - 1)};
    if (e->form == MSET) {
        step.verb = SET;
    } else if (e->form == MGET || rng_below(&p->rng, 3) == 0) {
        return step;
    } else if (step.key == KEYS - 1) {
        step.verb = APPEND;
    } else {
        step.verb = e->family == SHARED_TAGGED ? INCRBY : (enum verb)(INCRBY + rng_below(&p->rng, DEL));
    }
    step.number = verbs[step.verb].as == MODEL_INCR ? 1 : (int64_t)++p->moment * 1000;
    return step;
}

static struct errand pipelines_choose(struct pipelines *p)
{
    struct errand e = {.family = (enum family)rng_below(&p->rng, FAMILIES), .n = 1};
    e.era = p->sim->world->now_ms / ERA_MS;
    e.asked = ++p->moment;
    if (rng_below(&p->rng, 3) == 0) {
        enum form form = (enum form)(MGET + rng_below(&p->rng, 3));
        bool is_possible = form == EXEC ? e.family != OWN_LOOSE : e.family != SHARED_TAGGED;
        e.form = is_possible ? form : MGET;
        e.n += (uint32_t)rng_below(&p->rng, KEYS);
    }
    for (uint32_t i = 0; i < e.n; i++) {
        e.steps[i] = pipelines_choose_step(p, &e);
    }
    return e;
}

static struct errand pipeline_recall(struct pipeline *c)
{
    struct errand e = {.form = MGET, .family = (enum family)(c->recalled % FAMILIES), .n = KEYS};
    e.era = c->recalled++ / FAMILIES;
    e.asked = ++c->all->moment;
    for (uint32_t i = 0; i < KEYS; i++) {
        e.steps[i].key = i;
    }
    return e;
}

static bool pipeline_has_more(const struct pipeline *c)
{
    return c->all->families == 0 || c->recalled < c->all->families;
}

/* A line of words for each request. */
static void pipeline_put_lines(const struct pipeline *c, const struct errand *e, struct buf *out)
{
    static const char *const heads[] = {[ALONE] = "", [MGET] = "MGET", [MSET] = "MSET", [EXEC] = "MULTI\n"};
    static const char *const tails[] = {[ALONE] = "", [MGET] = "\n", [MSET] = "\n", [EXEC] = "EXEC\n"};
    bool has_names = e->form == ALONE || e->form == EXEC;
    if (errand_is_guarded(e)) {
        struct key_name key = pipeline_key(c, e, e->steps[0].key);
        buf_printf(out, "WATCH %s\nGET %s\n", key.text, key.text);
    }
    buf_put_text(out, heads[e->form]);
    for (uint32_t i = 0; i < e->n; i++) {
        const struct step *step = &e->steps[i];
        buf_printf(out, "%s %s", has_names ? verbs[step->verb].name : "", pipeline_key(c, e, step->key).text);
        if (step->verb == APPEND) {
            buf_put_text(out, " x");
        } else if (step->verb != GET && step->verb != DEL) {
            buf_printf(out, " %lld", (long long)step->number);
        }
        buf_put_text(out, has_names ? "\n" : "");
    }
    buf_put_text(out, tails[e->form]);
}

static void pipeline_put(const struct pipeline *c, const struct errand *e, struct buf *out)
{
    struct buf lines = {0};
    struct slice line;
    pipeline_put_lines(c, e, &lines);
    for (struct slice rest = buf_slice(&lines); slice_cut(&rest, '\n', &line);) {
        dkv_err err = resp_put_line(out, line);
        ensure(err == DKV_OK);
    }
    buf_fini(&lines);
}

static void pipeline_connect(struct pipeline *c)
{
    static const struct stream_events events = {.on_data = on_data, .on_close = on_close};
    struct world *w = c->all->sim->world;
    uint32_t node = 1 + (uint32_t)rng_below(&c->all->rng, w->node_count);
    c->stream = world_connect(w, node);
    if (c->stream != NULL) {
        sim_trace(c->all->sim, "%s: connects to n%u", c->name, node);
        c->stream->owner = c;
        c->stream->events = &events;
    }
}

static void pipeline_turn(struct pipeline *c)
{
    struct pipelines *p = c->all;
    uint64_t now = p->sim->world->now_ms;
    bool asks = pipeline_has_more(c) && now >= c->again_ms;
    struct buf out = {0};
    if (asks && c->stream == NULL) {
        pipeline_connect(c);
    }
    if (c->stream == NULL) {
        return;
    }
    if (now >= c->knock_ms) {
        buf_put_text(&out, "*0\r\n");
        c->knock_ms = now + KNOCK_MS;
    }
    if (asks) {
        for (uint64_t n = rng_below(&p->rng, DEPTH_MAX + 1); c->n < n && pipeline_has_more(c);) {
            c->waiting[c->n] = p->families == 0 ? pipelines_choose(p) : pipeline_recall(c);
            pipeline_put(c, &c->waiting[c->n++], &out);
        }
        c->again_ms = now + rng_below(&p->rng, THINK_MS);
    }
    if (out.len > 0) {
        c->stream->ops->write(c->stream, &out);
    }
    buf_fini(&out);
}

void pipelines_turn(struct pipelines *p)
{
    for (uint32_t i = 0; i < p->count; i++) {
        pipeline_turn(&p->clients[i]);
    }
}

/* ---- the end ------------------------------------------------------------------------------------------ */

void pipelines_stop(struct pipelines *p)
{
    p->families = (p->sim->world->now_ms / ERA_MS + 1) * FAMILIES;
}

bool pipelines_are_idle(const struct pipelines *p)
{
    for (uint32_t i = 0; i < p->count; i++) {
        if (p->clients[i].n > 0 || pipeline_has_more(&p->clients[i])) {
            return false;
        }
    }
    return true;
}

void pipelines_check(const struct pipelines *p)
{
    judge_history(p->sim, p->history);
}
