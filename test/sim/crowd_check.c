/* crowd_check.c - what clients saw, and whether it can have been. */
#include "base/mem.h"
#include "base/text.h"
#include "check/record.h"
#include "sim/crowd_internal.h"
#include "sim/judge.h"
#include "sim/oracle.h"

#include <stdio.h>

/* ---- values ------------------------------------------------------------------------------------------- */

bool crowd_counts(const struct crowd *c, const struct operation *o)
{
    return o->key >= c->key_count;
}

void crowd_put_value(const struct crowd *c, uint32_t number, struct buf *out)
{
    struct rng filler = {.state = c->sim->options.seed + number};
    size_t n = (size_t)rng_below(&filler, c->value_max);
    buf_reset(out);
    buf_printf(out, "%u:", number);
    for (size_t i = 0; i < n; i += sizeof(uint64_t)) {
        buf_put_u64(out, rng_next(&filler));
    }
    ensure(buf_ok(out));
}

/* Which put wrote it: byte for byte, and of that key. */
static uint32_t crowd_read_value(const struct crowd *c, uint32_t key, struct slice value)
{
    uint64_t number = 0;
    for (size_t i = 0; i < value.len && value.data[i] != ':' && number < c->n; i++) {
        number = number * 10 + (uint64_t)(value.data[i] - '0');
    }
    if (number >= c->n || c->operations[number].op != OP_PUT || c->operations[number].key != key) {
        sim_violation(c->sim, "a read of %s saw what nobody wrote there: %.*s", c->keys[key],
                      value.len < 16 ? (int)value.len : 16, (const char *)value.data);
    }
    struct buf whole = {0};
    crowd_put_value(c, (uint32_t)number, &whole);
    if (!slice_eq(buf_slice(&whole), value)) {
        sim_violation(c->sim, "a read of %s saw another value than put %llu wrote", c->keys[key],
                      (unsigned long long)number);
    }
    buf_fini(&whole);
    return (uint32_t)number;
}

static int64_t crowd_read_sum(const struct crowd *c, uint32_t key, struct slice value)
{
    uint64_t sum = 0;
    if (text_parse_u64(value, &sum) != DKV_OK || sum > c->n) {
        sim_violation(c->sim, "%s counts %.*s, which cannot be", c->keys[key],
                      value.len < 16 ? (int)value.len : 16, (const char *)value.data);
    }
    return (int64_t)sum;
}

/* ---- notes -------------------------------------------------------------------------------------------- */

struct operation *crowd_note(struct crowd *c, struct client *client)
{
    if (c->n == c->cap) {
        c->cap = c->cap == 0 ? 1024 : c->cap * 2;
        c->operations = mem_realloc(c->operations, c->cap * sizeof *c->operations);
        ensure(c->operations != NULL);
    }
    client->number = (uint32_t)c->n;
    struct operation *o = &c->operations[c->n++];
    *o = (struct operation){.client = (uint32_t)(client - c->all), .saw = NOTHING, .handle = NOTHING};
    return o;
}

/* For the checker, the value of a put is its number; a put of what is not there yet is a compare and set. */
static struct model_op crowd_model(const struct crowd *c, const struct operation *o)
{
    struct model_value number = model_number((int64_t)(o - c->operations));
    if (o->op == OP_INCR) {
        return (struct model_op){.verb = MODEL_INCR, .a = model_number(1)};
    }
    if (o->op == OP_PUT && o->if_absent) {
        return (struct model_op){.verb = MODEL_CAS, .a = model_missing(), .b = number};
    }
    return (struct model_op){.verb = o->op == OP_GET   ? MODEL_GET
                                     : o->op == OP_PUT ? MODEL_PUT
                                                       : MODEL_DELETE,
                             .a = number};
}

void crowd_note_call(struct crowd *c, struct operation *o)
{
    char name[KEY_NAME_MAX];
    o->called = ++c->events;
    o->called_ms = c->sim->world->now_ms;
    if (o->consistency == READ_LINEARIZABLE) {
        struct model_op op = crowd_model(c, o);
        snprintf(name, sizeof name, "c%u", o->client);
        o->handle = history_call(c->history, history_client(c->history, slice_str(name)),
                                 slice_str(c->keys[o->key]), &op, o->called);
    }
}

/* What the answer says, for the checker; *saw: the value in it. */
static enum model_outcome crowd_outcome(const struct crowd *c, const struct operation *o, dkv_err err,
                                        struct model_value *saw)
{
    static const enum model_outcome outcomes[] = {[ENDING_OK] = MODEL_OK,
                                                  [ENDING_CONDITION] = MODEL_CONDITION,
                                                  [ENDING_REFUSED] = MODEL_FAIL,
                                                  [ENDING_UNKNOWN] = MODEL_UNKNOWN};
    *saw = model_number(crowd_counts(c, o) ? o->sum : (int64_t)o->saw);
    return o->ending == ENDING_OK && err == DKV_NOT_FOUND ? MODEL_NOT_FOUND : outcomes[o->ending];
}

void crowd_note_end(struct crowd *c, struct operation *o, const struct reply *reply)
{
    o->ended = ++c->events;
    if (o->ending == ENDING_OK && reply->err == DKV_OK && crowd_counts(c, o)) {
        o->sum = crowd_read_sum(c, o->key, reply->value);
    } else if (o->op == OP_GET && reply->err == DKV_OK) {
        o->saw = crowd_read_value(c, o->key, reply->value);
    }
    if (o->op == OP_DELETE && o->ending == ENDING_UNKNOWN) {
        crowd_note_lost(c, o);
    }
    if (o->handle != NOTHING) {
        struct model_value saw;
        enum model_outcome outcome = crowd_outcome(c, o, reply->err, &saw);
        history_return(c->history, o->handle, outcome, saw, o->ended);
    }
}

/* ---- judging ------------------------------------------------------------------------------------------ */

/* What anyone saw was written, and not after it was seen; what was refused never was. */
static void crowd_check_seen(const struct crowd *c, const struct operation *o)
{
    if (o->saw == NOTHING) {
        return;
    }
    const struct operation *put = &c->operations[o->saw];
    bool refused = put->ending == ENDING_REFUSED || put->ending == ENDING_CONDITION;
    if (refused || put->called > o->ended) {
        sim_violation(c->sim, "op %zu read the value of op %u, which was answered as not applied",
                      (size_t)(o - c->operations), o->saw);
    }
}

static void crowd_save(const struct crowd *c)
{
    FILE *f = fopen(c->sim->options.history, "w");
    if (f == NULL) {
        sim_violation(c->sim, "cannot write %s", c->sim->options.history);
    }
    struct buf line = {0};
    for (uint32_t i = 0; i < history_count(c->history); i++) {
        buf_reset(&line);
        dkv_err err = record_put(c->history, i, &line);
        ensure(err == DKV_OK);
        fwrite(line.data, 1, line.len, f);
    }
    buf_fini(&line);
    if (fclose(f) != 0) {
        sim_violation(c->sim, "cannot write %s", c->sim->options.history);
    }
}

void crowd_check(struct crowd *c)
{
    if (c->sim->options.history != NULL) {
        crowd_save(c);
    }
    for (size_t i = 0; i < c->n; i++) {
        if (c->operations[i].ending == ENDING_NONE) {
            sim_violation(c->sim, "op %zu was never answered", i);
        }
        crowd_check_seen(c, &c->operations[i]);
    }
    judge_history(c->sim, c->history);
}
