/* record_fact.c - see record_fact.h. */
#include "check/record_fact.h"

#include "base/text.h"
#include "proto/json.h"

#include <stdlib.h>

static const char *const fact_members[] = {"shard", "id",   "version", "index",   "consistency",
                                           "bound", "seen", "token",   "ttl",     "fence",
                                           "from",  "next", "prefix",  "compared"};

bool record_fact_has_member(const char *name)
{
    for (size_t i = 0; i < sizeof fact_members / sizeof fact_members[0]; i++) {
        if (strcmp(fact_members[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static dkv_err fact_refuse(struct buf *why, const char *name, const char *what)
{
    buf_printf(why, "%s is not %s", name, what);
    return DKV_MALFORMED;
}

/* ---- members ------------------------------------------------------------------------------------------ */

/* A number that may be missing: then *out stays. */
static dkv_err fact_number(const struct json *root, const char *name, uint64_t *out, struct buf *why)
{
    const struct json *v = json_get(root, name);
    if (json_is_nothing(v) || json_get_number(v, out)) {
        return DKV_OK;
    }
    return fact_refuse(why, name, "a whole number");
}

static bool fact_word_is(const struct json *v, const char *word)
{
    struct buf scratch = {0};
    struct slice bytes;
    bool is = json_get_bytes(v, &bytes, &scratch) && slice_eq(bytes, slice_str(word));
    buf_fini(&scratch);
    return is;
}

static dkv_err fact_consistency(const struct json *root, enum consistency *out, struct buf *why)
{
    const struct json *v = json_get(root, "consistency");
    struct buf scratch = {0};
    struct slice name;
    bool known = json_is_nothing(v) || (json_get_bytes(v, &name, &scratch) && consistency_parse(name, out));
    buf_fini(&scratch);
    return known ? DKV_OK : fact_refuse(why, "consistency", "linearizable, session or stale");
}

/* {"1":5,"2":7} as a vector; *out stays FACTS_NONE when there is no such member. */
static dkv_err fact_vector(struct record_reader *r, const struct json *root, const char *name, uint32_t *out,
                           struct buf *why)
{
    const struct json *v = json_get(root, name);
    const struct json *index;
    const char *shard;
    void *at = NULL;
    if (json_is_nothing(v)) {
        return DKV_OK;
    }
    if (!json_has_members(v)) {
        return fact_refuse(why, name, "an object {\"SHARD\":INDEX}");
    }
    uint32_t vector = facts_begin_vector(history_facts(r->history));
    while (json_next(v, &at, &shard, &index)) {
        uint64_t number = 0;
        struct fact_place place = {0};
        if (text_parse_u64(slice_str(shard), &number) != DKV_OK || number > SHARDS_MAX ||
            !json_get_number(index, &place.index)) {
            return fact_refuse(why, name, "an object {\"SHARD\":INDEX}");
        }
        place.shard = (uint32_t)number;
        facts_add_place(history_facts(r->history), place);
    }
    *out = vector;
    return DKV_OK;
}

/* A string or its base64 form, as one of the history's keys. */
static dkv_err fact_key(struct record_reader *r, const struct json *v, const char *name, uint32_t *out,
                        struct buf *why)
{
    struct slice bytes;
    if (!json_get_bytes(v, &bytes, &r->scratch)) {
        return fact_refuse(why, name, "a string");
    }
    *out = history_key(r->history, bytes);
    return DKV_OK;
}

static dkv_err fact_optional_key(struct record_reader *r, const struct json *root, const char *name,
                                 uint32_t *out, struct buf *why)
{
    const struct json *v = json_get(root, name);
    *out = FACTS_NONE;
    return json_is_nothing(v) ? DKV_OK : fact_key(r, v, name, out, why);
}

static bool fact_value(struct record_reader *r, const struct json *v, struct model_value *out)
{
    struct slice bytes;
    *out = model_missing();
    if (json_is_nothing(v)) {
        return true;
    }
    if (!json_get_bytes(v, &bytes, &r->scratch)) {
        return false;
    }
    *out = history_value(r->history, bytes);
    return true;
}

static dkv_err fact_shard(const struct json *root, uint32_t *out, struct buf *why)
{
    uint64_t number = 0;
    dkv_err err = fact_number(root, "shard", &number, why);
    if (err == DKV_OK && number > SHARDS_MAX) {
        return fact_refuse(why, "shard", "the number of a shard");
    }
    *out = (uint32_t)number;
    return err;
}

static dkv_err fact_fence(struct record_reader *r, const struct json *root, struct fact *f, struct buf *why)
{
    const struct json *v = json_get(root, "fence");
    if (json_is_nothing(v)) {
        return DKV_OK;
    }
    if (json_len(v) != 2 || !json_get_number(json_at(v, 1), &f->fence_token)) {
        return fact_refuse(why, "fence", "[lock,token]");
    }
    return fact_key(r, json_at(v, 0), "fence", &f->fence, why);
}

dkv_err record_fact_read_members(struct record_reader *r, const struct json *root, struct fact *f,
                                 struct buf *why)
{
    dkv_err err = fact_shard(root, &f->shard, why);
    err = err == DKV_OK ? fact_number(root, "id", &f->id, why) : err;
    err = err == DKV_OK ? fact_number(root, "version", &f->version, why) : err;
    err = err == DKV_OK ? fact_number(root, "index", &f->index, why) : err;
    err = err == DKV_OK ? fact_number(root, "bound", &f->bound, why) : err;
    err = err == DKV_OK ? fact_number(root, "ttl", &f->lease, why) : err;
    err = err == DKV_OK ? fact_consistency(root, &f->consistency, why) : err;
    err = err == DKV_OK ? fact_vector(r, root, "seen", &f->seen, why) : err;
    err = err == DKV_OK ? fact_vector(r, root, "token", &f->token, why) : err;
    return err == DKV_OK ? fact_fence(r, root, f, why) : err;
}

bool record_fact_tells(const struct fact *f)
{
    bool removes = f->kind == FACT_WRITE && f->value.kind == MODEL_MISSING;
    return f->kind == FACT_LOST || removes || f->id != 0 || f->lease != 0 || f->seen != FACTS_NONE ||
           f->token != FACTS_NONE || f->bound != HISTORY_NEVER || f->consistency != READ_LINEARIZABLE;
}

/* ---- pages -------------------------------------------------------------------------------------------- */

static dkv_err fact_item(struct record_reader *r, const struct json *item, struct fact *f, struct buf *why)
{
    uint64_t shard = 0;
    if (json_len(item) != 4 || !fact_value(r, json_at(item, 1), &f->value) ||
        !json_get_number(json_at(item, 2), &f->id) || !json_get_number(json_at(item, 3), &shard) ||
        shard > SHARDS_MAX) {
        return fact_refuse(why, "value", "a list of [key,value,id,shard]");
    }
    f->shard = (uint32_t)shard;
    dkv_err err = fact_key(r, json_at(item, 0), "key", &f->key, why);
    if (err == DKV_OK) {
        facts_add(history_facts(r->history), f);
    }
    return err;
}

/* An mget with what that line says of itself. */
static struct fact_page fact_page_of(const struct fact *f)
{
    return (struct fact_page){.prefix = FACTS_NONE,
                              .from = FACTS_NONE,
                              .next = FACTS_NONE,
                              .line = f->line,
                              .seen = f->seen,
                              .bound = f->bound,
                              .call = f->call,
                              .ret = f->ret,
                              .consistency = f->consistency};
}

static dkv_err fact_page(struct record_reader *r, const struct json *root, struct fact *f, struct buf *why)
{
    bool scan = fact_word_is(json_get(root, "op"), "scan");
    struct fact_page page = fact_page_of(f);
    const struct json *items = json_get(root, "value");
    const struct json *compared = json_get(root, "compared");
    page.refused = fact_word_is(json_get(root, "op"), "refused");
    if (!json_has_items(items) || (page.refused && json_len(items) == 0)) {
        return fact_refuse(why, "value", "a list of [key,value,id,shard]");
    }
    dkv_err err = fact_optional_key(r, root, "from", &page.from, why);
    err = err == DKV_OK ? fact_optional_key(r, root, "next", &page.next, why) : err;
    page.prefix = scan ? f->key : FACTS_NONE;
    f->kind = FACT_ITEM;
    f->group = facts_add_page(history_facts(r->history), &page);
    for (size_t i = 0; i < json_len(items) && err == DKV_OK; i++) {
        bool good = !page.refused || (json_len(compared) == json_len(items) &&
                                      json_get_number(json_at(compared, i), &f->compared));
        err = good ? fact_item(r, json_at(items, i), f, why)
                   : fact_refuse(why, "compared", "an id for each key");
    }
    return err;
}

/* One that was answered has also read its key: it is a page of that one. */
static dkv_err fact_touch(struct record_reader *r, const struct json *root, struct fact *f, struct buf *why)
{
    struct facts *facts = history_facts(r->history);
    bool ok = fact_word_is(json_get(root, "outcome"), "ok");
    if (!fact_value(r, json_get(root, "value"), &f->value) || ok != (f->value.kind != MODEL_MISSING) ||
        ok != (f->id != 0)) {
        return fact_refuse(why, "value, or id,", "told of a touch just if it is ok");
    }
    if (!fact_word_is(json_get(root, "outcome"), "not_found")) {
        f->kind = FACT_TOUCH;
        facts_add(facts, f);
    }
    if (!fact_word_is(json_get(root, "outcome"), "unknown")) {
        const struct fact_page page = fact_page_of(f);
        f->kind = FACT_ITEM;
        f->group = facts_add_page(facts, &page);
        facts_add(facts, f);
    }
    return DKV_OK;
}

/* ---- watches, locks ----------------------------------------------------------------------------------- */

static dkv_err fact_event(struct record_reader *r, const struct json *root, struct fact *f, struct buf *why)
{
    f->kind = FACT_EVENT;
    if (f->id == 0 || f->shard == 0) {
        return fact_refuse(why, "id, or shard,", "told of an event");
    }
    if (!fact_value(r, json_get(root, "value"), &f->value)) {
        return fact_refuse(why, "value", "a string or null");
    }
    facts_add(history_facts(r->history), f);
    return DKV_OK;
}

static dkv_err fact_watch(struct record_reader *r, const struct json *root, struct fact *f, struct buf *why)
{
    const struct json *prefix = json_get(root, "prefix");
    bool is_prefix = false;
    if (!json_is_nothing(prefix) && !json_get_bool(prefix, &is_prefix)) {
        return fact_refuse(why, "prefix", "true or false");
    }
    facts_add_watch(history_facts(r->history), &(struct fact_watch){.client = f->client,
                                                                    .key = f->key,
                                                                    .is_prefix = is_prefix,
                                                                    .from = f->seen,
                                                                    .to = f->token,
                                                                    .line = f->line});
    return DKV_OK;
}

static dkv_err fact_lock(struct record_reader *r, const struct json *root, struct fact *f, struct buf *why)
{
    bool taken = fact_word_is(json_get(root, "op"), "lock");
    f->kind = taken ? FACT_LOCK : FACT_UNLOCK;
    if (f->id == 0) {
        return fact_refuse(why, "id", "the lock's token");
    }
    if (taken && f->lease == 0) {
        return fact_refuse(why, "ttl", "the length of the lease");
    }
    facts_add(history_facts(r->history), f);
    return DKV_OK;
}

/* ---- lines -------------------------------------------------------------------------------------------- */

typedef dkv_err (*fact_read_fn)(struct record_reader *r, const struct json *root, struct fact *f,
                                struct buf *why);

/* What a line of that op is; timed: it has call, return and an outcome. */
static const struct fact_op {
    const char *name;
    fact_read_fn read;
    bool timed;
    bool keyless;
    unsigned telling; /* BIT() of the outcomes, beside ok, with which it says something */
} fact_ops[] = {
    {"scan", fact_page, true, false, 0},
    {"mget", fact_page, true, true, 0},
    {"refused", fact_page, true, true, 0},
    {"touch", fact_touch, true, false, BIT(MODEL_NOT_FOUND) | BIT(MODEL_UNKNOWN)},
    {"event", fact_event, false, false, 0},
    {"watch", fact_watch, false, false, 0},
    {"lock", fact_lock, true, false, 0},
    {"unlock", fact_lock, true, false, BIT(MODEL_UNKNOWN)}, /* one that may have been given back was */
};

static const struct fact_op *fact_op_of(const struct json *root)
{
    for (size_t i = 0; i < sizeof fact_ops / sizeof fact_ops[0]; i++) {
        if (fact_word_is(json_get(root, "op"), fact_ops[i].name)) {
            return &fact_ops[i];
        }
    }
    return NULL;
}

bool record_fact_is(const struct json *root)
{
    return json_get(root, "rule") != NULL || fact_op_of(root) != NULL;
}

static dkv_err fact_sum(struct record_reader *r, const struct json *root, struct buf *why)
{
    struct fact_sum sum = {0};
    if (!fact_word_is(json_get(root, "rule"), "sum") ||
        !json_get_signed(json_get(root, "total"), &sum.total)) {
        return fact_refuse(why, "rule", "sum, with a total");
    }
    dkv_err err = fact_key(r, json_get(root, "key"), "key", &sum.prefix, why);
    if (err == DKV_OK) {
        facts_add_sum(history_facts(r->history), &sum);
    }
    return err;
}

static dkv_err fact_times(const struct fact_op *op, enum model_outcome outcome, const struct json *root,
                          struct fact *f, struct buf *why)
{
    const struct json *ret = json_get(root, "return");
    if (op->timed && !json_get_number(json_get(root, "call"), &f->call)) {
        return fact_refuse(why, "call", "a whole number");
    }
    bool has_ended = op->timed && outcome != MODEL_UNKNOWN;
    if ((has_ended || !json_is_nothing(ret)) && !json_get_number(ret, &f->ret)) {
        return fact_refuse(why, "return", "a whole number");
    }
    return f->ret < f->call ? fact_refuse(why, "return", "after call") : DKV_OK;
}

dkv_err record_fact_read(struct record_reader *r, const struct json *root, uint32_t number, struct buf *why)
{
    if (json_get(root, "rule") != NULL) {
        return fact_sum(r, root, why);
    }
    const struct fact_op *op = fact_op_of(root);
    ensure(op != NULL);
    struct fact f = record_fact_base(number);
    enum model_outcome outcome = MODEL_OK;
    dkv_err err = record_read_client(r, json_get(root, "client"), &f.client, why);
    err = err == DKV_OK && op->timed ? record_read_outcome(json_get(root, "outcome"), &outcome, why) : err;
    err = err == DKV_OK ? fact_times(op, outcome, root, &f, why) : err;
    err = err == DKV_OK ? record_fact_read_members(r, root, &f, why) : err;
    err = err == DKV_OK && !op->keyless ? fact_key(r, json_get(root, "key"), "key", &f.key, why) : err;
    bool tells = outcome == MODEL_OK || (op->telling & BIT(outcome)) != 0;
    return err == DKV_OK && tells ? op->read(r, root, &f, why) : err;
}

struct fact record_fact_base(uint32_t line)
{
    return (struct fact){.line = line,
                         .group = FACTS_NONE,
                         .seen = FACTS_NONE,
                         .token = FACTS_NONE,
                         .fence = FACTS_NONE,
                         .bound = HISTORY_NEVER,
                         .ret = HISTORY_NEVER};
}
