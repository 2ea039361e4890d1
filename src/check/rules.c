/* rules.c - the index of writes that the rules look into, and what they find. */
#include "check/rules.h"

#include "base/mem.h"
#include "base/text.h"
#include "check/rules_internal.h"

#include <stdlib.h>

struct rules_order {
    const struct facts *facts;
    rules_order_fn compare;
};

static int rules_compare(const void *left, const void *right, void *ctx)
{
    const struct rules_order *o = ctx;
    uint32_t a = *(const uint32_t *)left;
    uint32_t b = *(const uint32_t *)right;
    int order = o->compare(facts_get(o->facts, a), facts_get(o->facts, b));
    return order != 0 ? order : (a > b) - (a < b);
}

void rules_sort(const struct rules *r, uint32_t *handles, uint32_t n, rules_order_fn compare)
{
    struct rules_order order = {r->facts, compare};
    qsort_r(handles, n, sizeof *handles, rules_compare, &order);
}

uint32_t rules_rank(const struct rules *r, const uint32_t *handles, uint32_t n, rules_order_fn compare,
                    const struct fact *fact)
{
    uint32_t low = 0;
    uint32_t high = n; /* the first one that is not before it is in low..high */
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (compare(facts_get(r->facts, handles[middle]), fact) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint32_t *rules_select(const struct rules *r, unsigned kinds, uint32_t *n)
{
    uint32_t count = facts_count(r->facts);
    uint32_t *handles = mem_alloc(((size_t)count + 1) * sizeof *handles);
    *n = 0;
    for (uint32_t i = 0; i < count && handles != NULL; i++) {
        if ((BIT(facts_get(r->facts, i)->kind) & kinds) != 0) {
            handles[(*n)++] = i;
        }
    }
    return handles;
}

struct buf *rules_break(struct rules *r, const char *rule, uint32_t line, uint32_t other)
{
    r->broken++;
    if (r->n == RULES_FINDINGS_MAX) {
        return NULL;
    }
    struct finding *f = &r->findings[r->n++];
    bool swap = other != 0 && (line == 0 || other < line);
    *f = (struct finding){.rule = rule, .lines = {swap ? other : line, swap ? line : other}};
    return &f->text;
}

void rules_put_key(const struct rules *r, uint32_t key, struct buf *out)
{
    buf_put_u8(out, '"');
    text_escape(history_key_name(r->history, key), 64, out);
    buf_put_u8(out, '"');
}

static int rules_by_key_and_id(const struct fact *a, const struct fact *b)
{
    int order = rules_cmp(a->key, b->key);
    return order != 0 ? order : rules_cmp(a->id, b->id);
}

/* From when on that change or touch may have made its key go. */
static uint64_t rules_end(const struct fact *write)
{
    if (write->kind != FACT_TOUCH && write->value.kind == MODEL_MISSING) {
        return write->call;
    }
    return write->lease == 0 || write->lease > HISTORY_NEVER - write->call ? HISTORY_NEVER
                                                                           : write->call + write->lease;
}

static dkv_err rules_index(struct rules *r)
{
    const uint32_t keys = history_keys(r->history);
    uint32_t n = 0;
    r->writes = rules_select(r, BIT(FACT_WRITE), &n);
    r->begin = mem_zalloc((size_t)keys + 1, sizeof *r->begin);
    r->may_go = mem_zalloc((size_t)keys + 1, sizeof *r->may_go);
    r->soonest = mem_zalloc((size_t)n + 1, sizeof *r->soonest);
    r->ends = mem_zalloc((size_t)n + 1, sizeof *r->ends);
    r->missed = mem_zalloc((size_t)n + 1, sizeof(const struct fact_page *));
    if (r->writes == NULL || r->soonest == NULL || r->missed == NULL || r->begin == NULL ||
        r->may_go == NULL || r->ends == NULL) {
        return DKV_NO_MEMORY;
    }
    for (uint32_t i = 0; i < n; i++) {
        if (facts_get(r->facts, r->writes[i])->id != 0) {
            r->writes[r->write_count++] = r->writes[i];
        }
    }
    rules_sort(r, r->writes, r->write_count, rules_by_key_and_id);
    for (uint32_t i = 0; i < r->write_count; i++) {
        r->begin[facts_get(r->facts, r->writes[i])->key + 1]++;
    }
    for (uint32_t k = 0; k < keys; k++) {
        r->may_go[k] = HISTORY_NEVER;
        r->begin[k + 1] += r->begin[k];
    }
    for (uint32_t i = r->write_count; i-- > 0;) {
        const struct fact *f = facts_get(r->facts, r->writes[i]);
        bool is_last = i + 1 == r->begin[f->key + 1];
        r->soonest[i] = is_last || f->ret < r->soonest[i + 1] ? f->ret : r->soonest[i + 1];
        r->ends[i] = rules_end(f);
    }
    for (uint32_t i = 0; i < facts_count(r->facts); i++) {
        const struct fact *f = facts_get(r->facts, i);
        bool is_unplaced = f->kind == FACT_LOST || (f->kind == FACT_WRITE && f->id == 0);
        if (is_unplaced && rules_end(f) < r->may_go[f->key]) {
            r->may_go[f->key] = rules_end(f);
        }
    }
    return DKV_OK;
}

const uint32_t *rules_writes(const struct rules *r, uint32_t key, uint32_t *n)
{
    *n = r->begin[key + 1] - r->begin[key];
    return r->writes + r->begin[key];
}

/* How many of them have an id of at most limit. */
static uint32_t rules_writes_up_to(const struct rules *r, uint32_t key, uint64_t limit)
{
    uint32_t n;
    const uint32_t *writes = rules_writes(r, key, &n);
    const struct fact above = {.key = key, .id = limit + 1};
    return limit == UINT64_MAX ? n : rules_rank(r, writes, n, rules_by_key_and_id, &above);
}

const struct fact *rules_last_write(const struct rules *r, uint32_t key, uint64_t limit)
{
    uint32_t n = rules_writes_up_to(r, key, limit);
    return n == 0 ? NULL : facts_get(r->facts, r->writes[r->begin[key] + n - 1]);
}

uint32_t rules_place(const struct rules *r, const struct fact *write)
{
    return r->begin[write->key] + rules_writes_up_to(r, write->key, write->id) - 1;
}

const struct fact *rules_last_before(const struct rules *r, uint32_t key, uint64_t moment)
{
    uint32_t low = r->begin[key];
    uint32_t high = r->begin[key + 1]; /* the first one from which on all are later is in low..high */
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (r->soonest[middle] < moment) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low == r->begin[key] ? NULL : facts_get(r->facts, r->writes[low - 1]);
}

bool rules_may_be_gone(const struct rules *r, const struct fact *write, uint64_t moment)
{
    uint32_t first = r->begin[write->key] + rules_writes_up_to(r, write->key, write->id - 1);
    bool gone = r->may_go[write->key] <= moment;
    for (uint32_t i = first; i < r->begin[write->key + 1] && !gone; i++) {
        gone = r->ends[i] <= moment;
    }
    return gone;
}

static int rules_by_id_and_latest_call(const struct fact *a, const struct fact *b)
{
    int order = rules_by_key_and_id(a, b);
    return order != 0 ? order : rules_cmp(b->call, a->call);
}

/* A touch that found a write came before its end, so the last one says when that is. Any may be the last that
 * had not returned when the latest was called. One without an answer may come at any time, upon any write. */
static dkv_err rules_index_touches(struct rules *r)
{
    uint32_t n;
    uint32_t *touches = rules_select(r, BIT(FACT_TOUCH), &n);
    if (touches == NULL) {
        return DKV_NO_MEMORY;
    }
    rules_sort(r, touches, n, rules_by_id_and_latest_call);
    const struct fact *latest = NULL;
    for (uint32_t i = 0; i < n; i++) {
        const struct fact *touch = facts_get(r->facts, touches[i]);
        const struct fact *write = rules_last_write(r, touch->key, touch->id);
        bool is_placed = write != NULL && write->id == touch->id;
        uint64_t *end = is_placed ? &r->ends[rules_place(r, write)] : &r->may_go[touch->key];
        if (latest == NULL || rules_by_key_and_id(latest, touch) != 0) {
            latest = touch;
            *end = is_placed ? HISTORY_NEVER : *end;
        }
        if ((touch->id == 0 || touch->ret >= latest->call) && rules_end(touch) < *end) {
            *end = rules_end(touch);
        }
    }
    mem_free(touches);
    return DKV_OK;
}

dkv_err rules_run(struct rules *r, const struct history *h)
{
    static dkv_err (*const rules[])(struct rules *) = {
        rules_check_ids,   rules_check_values,   rules_check_sessions, rules_check_bounds,
        rules_check_pages, rules_check_expiries, rules_check_watches,  rules_check_locks};
    ensure(history_ok(h));
    *r = (struct rules){.history = h, .facts = history_facts(h)};
    dkv_err err = rules_index(r);
    err = err == DKV_OK ? rules_index_touches(r) : err;
    for (size_t i = 0; i < sizeof rules / sizeof rules[0] && err == DKV_OK; i++) {
        err = rules[i](r);
    }
    for (uint32_t i = 0; i < r->n && err == DKV_OK; i++) {
        err = buf_ok(&r->findings[i].text) ? DKV_OK : DKV_NO_MEMORY;
    }
    return err;
}

void rules_fini(struct rules *r)
{
    for (uint32_t i = 0; i < r->n; i++) {
        buf_fini(&r->findings[i].text);
    }
    mem_free(r->writes);
    mem_free(r->begin);
    mem_free(r->soonest);
    mem_free(r->ends);
    mem_free(r->missed);
    mem_free(r->may_go);
    *r = (struct rules){0};
}
