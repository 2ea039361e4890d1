/* rules_reads.c - what single reads, and the tokens of sessions, may say. */
#include "base/mem.h"
#include "check/rules_internal.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- id ----------------------------------------------------------------------------------------------- */

/* Of the answers so far about one change of a key, the last that told each thing. */
struct told {
    const struct fact *value;
    const struct fact *version;
    const struct fact *shard;
};

static void rules_break_id(struct rules *r, const struct fact *a, const struct fact *b, const char *what)
{
    struct buf *out = rules_break(r, "id", a->line, b->line);
    if (out != NULL) {
        buf_printf(out, "id %" PRIu64 " of ", a->id);
        rules_put_key(r, a->key, out);
        buf_printf(out, " has %s", what);
    }
}

/* One more answer about that change. */
static void rules_tell(struct rules *r, struct told *t, const struct fact *f)
{
    if (!model_same(t->value->value, f->value)) {
        rules_break_id(r, t->value, f, "two values");
    } else if (t->version->version != 0 && f->version != 0 && t->version->version != f->version) {
        rules_break_id(r, t->version, f, "two versions");
    } else if (t->shard->shard != 0 && f->shard != 0 && t->shard->shard != f->shard) {
        rules_break_id(r, t->shard, f, "two shards");
    }
    t->value = f;
    t->version = f->version != 0 ? f : t->version;
    t->shard = f->shard != 0 ? f : t->shard;
}

static int rules_by_id(const struct fact *a, const struct fact *b)
{
    int order = rules_cmp(a->key, b->key);
    return order != 0 ? order : rules_cmp(a->id, b->id);
}

dkv_err rules_check_ids(struct rules *r)
{
    uint32_t n;
    uint32_t *all = rules_select(r, BIT(FACT_WRITE) | BIT(FACT_READ) | BIT(FACT_ITEM) | BIT(FACT_EVENT), &n);
    if (all == NULL) {
        return DKV_NO_MEMORY;
    }
    rules_sort(r, all, n, rules_by_id);
    struct told told = {0};
    for (uint32_t i = 0; i < n; i++) {
        const struct fact *f = facts_get(r->facts, all[i]);
        if (i > 0 && f->id != 0 && rules_by_id(told.value, f) == 0) {
            rules_tell(r, &told, f);
        } else {
            told = (struct told){.value = f, .version = f, .shard = f};
        }
    }
    mem_free(all);
    return DKV_OK;
}

/* ---- value -------------------------------------------------------------------------------------------- */

/* A key and the number of a text, as one number. */
static uint64_t rules_pair(uint32_t key, struct model_value text)
{
    return (uint64_t)key << 32 | (uint32_t)text.n;
}

static int rules_by_pair(const void *a, const void *b)
{
    return rules_cmp(*(const uint64_t *)a, *(const uint64_t *)b);
}

static int rules_by_text_and_id(const struct fact *a, const struct fact *b)
{
    int order = rules_cmp(a->key, b->key);
    order = order != 0 ? order : model_cmp(a->value, b->value);
    return order != 0 ? order : rules_cmp(a->id, b->id);
}

/* Each id under which a text was seen needs a write of its own. put: the pairs of all n writes, sorted. */
static dkv_err rules_check_copies(struct rules *r, const uint64_t *put, size_t n)
{
    uint32_t count;
    uint32_t *all =
        rules_select(r, BIT(FACT_WRITE) | BIT(FACT_READ) | BIT(FACT_ITEM) | BIT(FACT_EVENT), &count);
    if (all == NULL) {
        return DKV_NO_MEMORY;
    }
    rules_sort(r, all, count, rules_by_text_and_id);
    const struct fact *last = NULL; /* that took a write; those before at are taken or passed over */
    size_t at = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct fact *f = facts_get(r->facts, all[i]);
        if (f->value.kind != MODEL_TEXT || f->id == 0 ||
            (last != NULL && rules_by_text_and_id(last, f) == 0)) {
            continue;
        }
        uint64_t pair = rules_pair(f->key, f->value);
        while (at < n && put[at] < pair) {
            at++;
        }
        if (at < n && put[at] == pair) {
            last = f;
            at++;
            continue;
        }
        bool again = last != NULL && rules_pair(last->key, last->value) == pair;
        struct buf *out = again ? rules_break(r, "value", last->line, f->line) : NULL;
        if (out != NULL) {
            buf_put_text(out, "one write of ");
            rules_put_key(r, f->key, out);
            buf_printf(out, " took effect twice, as id %" PRIu64 " and %" PRIu64, last->id, f->id);
        }
    }
    mem_free(all);
    return DKV_OK;
}

/* Not numbers, which may be sums. Nor keys of which no write is recorded: somebody else has made them. */
dkv_err rules_check_values(struct rules *r)
{
    const struct history *h = r->history;
    uint64_t *put = mem_zalloc((size_t)history_count(h) + 1, sizeof *put);
    bool *written = mem_zalloc((size_t)history_keys(h) + 1, sizeof *written);
    dkv_err err = put == NULL || written == NULL ? DKV_NO_MEMORY : DKV_OK;
    size_t n = 0;
    for (uint32_t i = 0; err == DKV_OK && i < history_count(h); i++) {
        const struct history_op *o = history_get(h, i);
        struct model_value value = o->op.verb == MODEL_CAS ? o->op.b : o->op.a;
        bool puts = o->op.verb == MODEL_PUT || o->op.verb == MODEL_CAS;
        written[o->key] = written[o->key] || puts;
        if (puts && value.kind == MODEL_TEXT &&
            (o->op.outcome == MODEL_OK || o->op.outcome == MODEL_UNKNOWN)) {
            put[n++] = rules_pair(o->key, value);
        }
    }
    if (err == DKV_OK) {
        qsort(put, n, sizeof *put, rules_by_pair);
    }
    for (uint32_t i = 0; err == DKV_OK && i < facts_count(r->facts); i++) {
        const struct fact *f = facts_get(r->facts, i);
        uint64_t pair = rules_pair(f->key, f->value);
        bool is_read = f->kind == FACT_READ || f->kind == FACT_ITEM || f->kind == FACT_EVENT;
        bool alien = is_read && f->value.kind == MODEL_TEXT && written[f->key] &&
                     bsearch(&pair, put, n, sizeof *put, rules_by_pair) == NULL;
        struct buf *out = alien ? rules_break(r, "value", f->line, 0) : NULL;
        if (out != NULL) {
            buf_put_text(out, "no write of ");
            rules_put_key(r, f->key, out);
            buf_put_text(out, " has put the value that was read");
        }
    }
    err = err == DKV_OK ? rules_check_copies(r, put, n) : err;
    mem_free(put);
    mem_free(written);
    return err;
}

/* ---- session, causal ---------------------------------------------------------------------------------- */

/* A vector that covers less than another one: the first shard it lacks, or 0. */
static uint32_t rules_uncovered(const struct rules *r, uint32_t less, uint32_t more)
{
    uint32_t n;
    const struct fact_place *place = facts_vector(r->facts, more, &n);
    for (uint32_t i = 0; i < n; i++) {
        if (facts_place(r->facts, less, place[i].shard) < place[i].index) {
            return place[i].shard;
        }
    }
    return 0;
}

/* Is the answer older than this acknowledged write of its key? One that misses the key is, unless the key may
 * have gone again. Of a value without its id nobody knows. */
static bool rules_is_older(const struct rules *r, const struct fact *read, const struct fact *write)
{
    if (read->id != 0) {
        return read->id < write->id;
    }
    return read->value.kind == MODEL_MISSING && write->value.kind != MODEL_MISSING &&
           !rules_may_be_gone(r, write, read->ret);
}

static void rules_check_session_read(struct rules *r, const struct fact *f)
{
    uint64_t limit = f->shard == 0 ? 0 : facts_place(r->facts, f->seen, f->shard);
    if (f->kind == FACT_WRITE || f->consistency != READ_SESSION || limit == 0) {
        return;
    }
    struct buf *out = NULL;
    const struct fact *write = rules_last_write(r, f->key, limit);
    if (f->index != 0 && f->index < limit) {
        out = rules_break(r, "session", f->line, 0);
        if (out != NULL) {
            buf_printf(out, "the read of ");
            rules_put_key(r, f->key, out);
            buf_printf(out, " is of index %" PRIu64 ", its token of %" PRIu64, f->index, limit);
        }
    } else if (write != NULL && rules_is_older(r, f, write)) {
        out = rules_break(r, "session", f->line, write->line);
        if (out != NULL) {
            buf_printf(out, "the read of ");
            rules_put_key(r, f->key, out);
            buf_printf(out, " misses id %" PRIu64 ", which its token covers", write->id);
        }
    }
}

static void rules_check_token(struct rules *r, const struct fact *f)
{
    if (f->token == FACTS_NONE) {
        return;
    }
    uint64_t saw = f->kind == FACT_WRITE || f->index == 0 ? f->id : f->index;
    uint32_t lacks = rules_uncovered(r, f->token, f->seen);
    if (lacks == 0 && f->shard != 0 && facts_place(r->facts, f->token, f->shard) < saw) {
        lacks = f->shard;
    }
    struct buf *out = lacks == 0 ? NULL : rules_break(r, "session", f->line, 0);
    if (out != NULL) {
        buf_printf(out, "the token answered covers less of shard %" PRIu32 " than was sent and seen", lacks);
    }
}

/* Whoever read a value depends on what its writer had seen. */
static void rules_check_cause(struct rules *r, const struct fact *f)
{
    if (f->kind == FACT_WRITE || f->token == FACTS_NONE || f->id == 0) {
        return;
    }
    const struct fact *write = rules_last_write(r, f->key, f->id);
    if (write == NULL || write->id != f->id) {
        return;
    }
    uint32_t lacks = rules_uncovered(r, f->token, write->seen);
    struct buf *out = lacks == 0 ? NULL : rules_break(r, "causal", f->line, write->line);
    if (out != NULL) {
        buf_printf(out, "who read ");
        rules_put_key(r, f->key, out);
        buf_printf(out, " may miss what its writer had seen of shard %" PRIu32, lacks);
    }
}

dkv_err rules_check_sessions(struct rules *r)
{
    for (uint32_t i = 0; i < facts_count(r->facts); i++) {
        const struct fact *f = facts_get(r->facts, i);
        if (f->kind == FACT_WRITE || f->kind == FACT_READ || f->kind == FACT_ITEM) {
            rules_check_session_read(r, f);
            rules_check_token(r, f);
            rules_check_cause(r, f);
        }
    }
    return DKV_OK;
}

/* ---- bound -------------------------------------------------------------------------------------------- */

/* The newest write of the key that was acknowledged more than the bound before the read was called. */
static const struct fact *rules_missed_write(const struct rules *r, const struct fact *read)
{
    const struct fact *write =
        read->call > read->bound ? rules_last_before(r, read->key, read->call - read->bound) : NULL;
    return write != NULL && rules_is_older(r, read, write) ? write : NULL;
}

static void rules_check_bound(struct rules *r, const struct fact *f)
{
    const struct fact *write = rules_missed_write(r, f);
    struct buf *out = write == NULL ? NULL : rules_break(r, "bound", f->line, write->line);
    if (out != NULL) {
        buf_printf(out, "the read of ");
        rules_put_key(r, f->key, out);
        buf_printf(out, " misses id %" PRIu64 ", acknowledged %" PRIu64 " before it; its bound is %" PRIu64,
                   write->id, f->call - write->ret, f->bound);
    }
}

dkv_err rules_check_bounds(struct rules *r)
{
    for (uint32_t i = 0; i < facts_count(r->facts); i++) {
        const struct fact *f = facts_get(r->facts, i);
        if (f->kind == FACT_READ || f->kind == FACT_ITEM) {
            rules_check_bound(r, f);
        }
    }
    return DKV_OK;
}

void rules_check_age(struct rules *r, const struct fact *read)
{
    rules_check_session_read(r, read);
    rules_check_bound(r, read);
}
