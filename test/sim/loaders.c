/* loaders.c - see loaders.h.
 *
 * Every request is about all keys of one era, in an order of its own; a delete_prefix about all of them that
 * one shard has. So the keys of a part are always alike: all missing, or all from one mput. That makes each
 * part one register of the history, and an answer that tells its keys apart a violation.
 *
 * Eras are there for the same reason as in pipelines.c. */
#include "sim/loaders.h"

#include "base/mem.h"
#include "base/text.h"
#include "check/history.h"
#include "proto/txn.h"
#include "sim/caller.h"
#include "sim/judge.h"

#include <stdio.h>

#define CLIENTS_MAX 3u
#define KEYS_MAX    40u /* of an era: with many shards, more parts than are asked at once (front/gather.h) */
#define ERA_MS      1000u
#define TIMEOUT_MS  2000u
#define THINK_MS    100u

struct loader {
    struct loaders *all;
    char name[12];
    struct caller *caller;
    struct client_call call;
    struct buf asks; /* the request's body, or its prefix */
    bool busy;
    uint64_t again_ms;
    uint64_t era;
    uint64_t asked;           /* a moment of the history; a put writes it, and behind it the key's number */
    enum model_verb verb;     /* put, get or delete */
    uint32_t order[KEYS_MAX]; /* the keys, as they were asked */
    uint64_t recalled;        /* eras that it has read in the end */
};

struct loaders {
    struct sim *sim;
    struct rng rng;
    struct ring *ring;
    struct loader clients[CLIENTS_MAX];
    uint32_t count;
    uint32_t keys; /* of an era */
    struct history *history;
    uint64_t moment;
    uint64_t eras; /* how many there were, once they have stopped; 0: they have not */
};

struct loaders *loaders_new(struct sim *s, bool take_part)
{
    struct loaders *l = mem_zalloc(1, sizeof *l);
    ensure(l != NULL);
    *l = (struct loaders){.sim = s, .rng = {rng_next(&(struct rng){s->options.seed + 1})}};
    l->ring = ring_new(s->world->map);
    l->history = history_new();
    ensure(l->ring != NULL);
    ensure(l->history != NULL);
    l->count = take_part ? 2 + (uint32_t)rng_below(&l->rng, CLIENTS_MAX - 1) : 0;
    l->keys = 2 + (uint32_t)rng_below(&l->rng, KEYS_MAX - 1);
    for (uint32_t i = 0; i < l->count; i++) {
        struct loader *c = &l->clients[i];
        c->all = l;
        c->caller = caller_new(s->world, TIMEOUT_MS, i, rng_next(&l->rng));
        snprintf(c->name, sizeof c->name, "m%u", i);
    }
    return l;
}

void loaders_free(struct loaders *l)
{
    for (uint32_t i = 0; i < l->count; i++) {
        caller_free(l->clients[i].caller);
        buf_fini(&l->clients[i].asks);
    }
    history_free(l->history);
    ring_free(l->ring);
    mem_free(l);
}

struct words {
    char text[48];
};

static struct words loader_key(const struct loader *c, uint32_t key)
{
    struct words name;
    snprintf(name.text, sizeof name.text, "m/%llu/%u", (unsigned long long)c->era, key);
    return name;
}

static uint32_t loader_shard(const struct loader *c, uint32_t key)
{
    struct words name = loader_key(c, key);
    return ring_find(c->all->ring, slice_str(name.text));
}

/* ---- answers ------------------------------------------------------------------------------------------ */

/* What is said of one key, and has to be of all of its part. */
struct verdict {
    dkv_err err;
    uint64_t id;
    uint64_t version;
    struct model_value value; /* that was read: the moment of its put */
};

static enum model_outcome loader_outcome(const struct loader *c, dkv_err err)
{
    if (err == DKV_OK || err == DKV_NOT_FOUND) {
        return err == DKV_OK ? MODEL_OK : MODEL_NOT_FOUND;
    }
    return c->verb != MODEL_GET && (err == DKV_UNKNOWN || err == DKV_CANCELED) ? MODEL_UNKNOWN : MODEL_FAIL;
}

/* False: the shard has not answered. */
static bool loader_note(struct loader *c, uint32_t shard, const struct verdict *v)
{
    struct loaders *l = c->all;
    struct words part;
    snprintf(part.text, sizeof part.text, "m/%llu/ of shard %u", (unsigned long long)c->era, shard);
    struct model_op op = {.verb = c->verb, .a = model_number((int64_t)c->asked)};
    enum model_outcome outcome = loader_outcome(c, v->err);
    uint32_t client = history_client(l->history, slice_str(c->name));
    uint32_t handle = history_call(l->history, client, slice_str(part.text), &op, c->asked);
    history_return(l->history, handle, outcome, v->value, ++l->moment);
    sim_trace(l->sim, "%s: %s %s: %s, id %llu (moments %llu to %llu)", c->name, op_name(c->call.request.op),
              part.text, err_text(v->err), (unsigned long long)v->id, (unsigned long long)c->asked,
              (unsigned long long)l->moment);
    l->sim->totals.parts += write_is_settled(v->err);
    return write_is_settled(v->err);
}

static struct verdict loader_read(const struct loader *c, uint32_t key, struct txn_results *results)
{
    struct txn_result r;
    int64_t number = 0;
    dkv_err err = txn_next_result(results, &r);
    ensure(err == DKV_OK);
    struct verdict v = {.err = r.err, .id = r.id, .version = r.version};
    if (c->verb == MODEL_GET && r.err == DKV_OK) {
        if (text_parse_i64(r.value, &number) != DKV_OK || number % KEYS_MAX != key) {
            sim_violation(c->all->sim, "%s is told the value of another key for %s", c->name,
                          loader_key(c, key).text);
        }
        v.value = model_number(number / KEYS_MAX);
    }
    return v;
}

static bool verdict_same(const struct verdict *a, const struct verdict *b)
{
    return a->err == b->err && a->id == b->id && a->version == b->version && model_same(a->value, b->value);
}

/* Of an mput or mget. False: some shard has not answered. */
static bool loader_hear_keys(struct loader *c, const struct reply *reply)
{
    struct txn_results results = {.n = c->all->keys};
    struct verdict verdicts[KEYS_MAX];
    uint32_t shards[KEYS_MAX];
    bool is_whole = true;
    dkv_err err = reply->err == DKV_OK ? txn_results_init(&results, reply->value) : DKV_OK;
    ensure(err == DKV_OK);
    ensure(results.n == c->all->keys);
    for (uint32_t i = 0; i < c->all->keys; i++) {
        uint32_t first = 0;
        shards[i] = loader_shard(c, c->order[i]);
        verdicts[i] = reply->err == DKV_OK ? loader_read(c, c->order[i], &results)
                                           : (struct verdict){.err = reply->err};
        while (shards[first] != shards[i]) {
            first++;
        }
        if (first == i) {
            is_whole = loader_note(c, shards[i], &verdicts[i]) && is_whole;
        } else if (!verdict_same(&verdicts[first], &verdicts[i])) {
            sim_violation(c->all->sim, "an %s of %s tells %s and %s apart, which are of one shard",
                          op_name(c->call.request.op), c->name, loader_key(c, c->order[first]).text,
                          loader_key(c, c->order[i]).text);
        }
    }
    return is_whole;
}

static void loader_hear_prefix(struct loader *c, const struct reply *reply)
{
    uint32_t shard = c->call.request.shard;
    uint32_t keys = 0;
    for (uint32_t key = 0; key < c->all->keys; key++) {
        keys += loader_shard(c, key) == shard;
    }
    if (reply->err == DKV_OK && (reply->more || (reply->count != 0 && reply->count != keys))) {
        sim_violation(c->all->sim, "a delete_prefix of %s took %llu of the %u keys in shard %u", c->name,
                      (unsigned long long)reply->count, keys, shard);
    }
    dkv_err err = reply->err == DKV_OK && reply->count == 0 ? DKV_NOT_FOUND : reply->err;
    loader_note(c, shard, &(struct verdict){.err = err, .id = reply->id});
}

static void on_answer(struct client_call *call)
{
    struct loader *c = CONTAINER(call, struct loader, call);
    if (call->request.op == OP_DELETE_PREFIX) {
        loader_hear_prefix(c, &call->reply);
    } else if (!loader_hear_keys(c, &call->reply) && c->era < c->recalled) {
        c->recalled = c->era; /* a read in the end: once more */
    }
    c->busy = false;
    c->again_ms = c->all->sim->world->now_ms + rng_below(&c->all->rng, THINK_MS);
}

/* ---- requests ----------------------------------------------------------------------------------------- */

static void loader_shuffle(struct loader *c)
{
    for (uint32_t i = 0; i < c->all->keys; i++) {
        uint32_t other = (uint32_t)rng_below(&c->all->rng, i + 1);
        c->order[i] = c->order[other];
        c->order[other] = i;
    }
}

static struct request loader_ask_keys(struct loader *c)
{
    static const enum txn_op_kind kinds[MODEL_VERBS] = {
        [MODEL_PUT] = TXN_PUT, [MODEL_GET] = TXN_GET, [MODEL_DELETE] = TXN_DELETE};
    loader_shuffle(c);
    txn_put_counts(&c->asks, &(struct txn_counts){.then_ops = c->all->keys});
    for (uint32_t i = 0; i < c->all->keys; i++) {
        struct words key = loader_key(c, c->order[i]);
        struct words value;
        snprintf(value.text, sizeof value.text, "%llu",
                 (unsigned long long)c->asked * KEYS_MAX + c->order[i]);
        struct txn_op op = {
            .kind = kinds[c->verb], .key = slice_str(key.text), .value = slice_str(value.text)};
        txn_put_op(&c->asks, &op);
    }
    return (struct request){.op = c->verb == MODEL_GET ? OP_MGET : OP_MPUT, .value = buf_slice(&c->asks)};
}

static struct request loader_ask_prefix(struct loader *c)
{
    uint32_t shard = loader_shard(c, (uint32_t)rng_below(&c->all->rng, c->all->keys));
    buf_printf(&c->asks, "m/%llu/", (unsigned long long)c->era);
    return (struct request){.op = OP_DELETE_PREFIX, .key = buf_slice(&c->asks), .shard = shard};
}

static void loader_ask(struct loader *c)
{
    static const enum model_verb verbs[] = {MODEL_GET, MODEL_GET, MODEL_PUT, MODEL_PUT, MODEL_DELETE};
    struct loaders *l = c->all;
    bool recalls = l->eras > 0;
    c->verb = recalls ? MODEL_GET : verbs[rng_below(&l->rng, sizeof verbs / sizeof verbs[0])];
    c->era = recalls ? c->recalled++ : l->sim->world->now_ms / ERA_MS;
    c->asked = ++l->moment;
    c->busy = true;
    buf_reset(&c->asks);
    bool by_prefix = c->verb == MODEL_DELETE && rng_below(&l->rng, 2) == 0;
    c->call = (struct client_call){.request = by_prefix ? loader_ask_prefix(c) : loader_ask_keys(c),
                                   .cb = on_answer};
    caller_call(c->caller, &c->call);
}

static bool loader_has_more(const struct loader *c)
{
    return c->all->eras == 0 || (c == c->all->clients && c->recalled < c->all->eras);
}

void loaders_turn(struct loaders *l)
{
    for (uint32_t i = 0; i < l->count; i++) {
        struct loader *c = &l->clients[i];
        if (!c->busy && loader_has_more(c) && l->sim->world->now_ms >= c->again_ms) {
            loader_ask(c);
        }
        caller_turn(c->caller);
    }
}

/* ---- the end ------------------------------------------------------------------------------------------ */

void loaders_stop(struct loaders *l)
{
    l->eras = l->sim->world->now_ms / ERA_MS + 1;
}

bool loaders_are_idle(const struct loaders *l)
{
    for (uint32_t i = 0; i < l->count; i++) {
        if (l->clients[i].busy || loader_has_more(&l->clients[i])) {
            return false;
        }
    }
    return true;
}

void loaders_check(const struct loaders *l)
{
    judge_history(l->sim, l->history);
}
