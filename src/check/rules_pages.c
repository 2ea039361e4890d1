/* rules_pages.c - pages of scans and mgets: one moment a shard, and sums that stay. */
#include "base/mem.h"
#include "check/rules_internal.h"

#include <inttypes.h>

/* The items of the page that is being looked at, by key. */
struct page_look {
    struct rules *rules;
    const struct fact_page *page;
    const struct fact **items; /* by key of the history; NULL: not on the page */
    const uint32_t *handles;   /* of its items */
    uint32_t n;
    const uint32_t *news; /* of page_select_news() */
    uint32_t news_count;
};

static bool page_covers(const struct page_look *l, uint32_t key)
{
    const struct history *h = l->rules->history;
    const struct fact_page *p = l->page;
    struct slice name = history_key_name(h, key);
    if (p->prefix == FACTS_NONE) {
        return l->items[key] != NULL;
    }
    return slice_has_prefix(name, history_key_name(h, p->prefix)) &&
           (p->from == FACTS_NONE || slice_cmp(name, history_key_name(h, p->from)) >= 0) &&
           (p->next == FACTS_NONE || slice_cmp(name, history_key_name(h, p->next)) < 0);
}

/* The newest thing that the page shows of a shard: at least of that index it is. */
static uint64_t page_moment(const struct page_look *l, uint32_t shard)
{
    uint64_t newest = 0;
    for (uint32_t i = 0; i < l->n; i++) {
        const struct fact *f = facts_get(l->rules->facts, l->handles[i]);
        newest = f->shard == shard && f->id > newest ? f->id : newest;
    }
    return newest;
}

/* Does the page show this write of the key, or something newer? */
static bool page_has(const struct page_look *l, const struct fact *write)
{
    const struct rules *r = l->rules;
    const struct fact *item = l->items[write->key];
    if (item != NULL && item->id != 0) {
        return item->id >= write->id;
    }
    return write->value.kind == MODEL_MISSING || rules_may_be_gone(r, write, l->page->ret);
}

static int rules_by_key_and_return(const struct fact *a, const struct fact *b)
{
    int order = rules_cmp(a->key, b->key);
    return order != 0 ? order : rules_cmp(a->ret, b->ret);
}

/* The linearizable reads that were the first to return so high an id of their key, by key and return. Weaker
 * ones promise nothing of what others see after them. NULL: no memory. */
static uint32_t *page_select_news(const struct rules *r, uint32_t *count)
{
    uint32_t n = 0;
    uint32_t *reads = rules_select(r, BIT(FACT_READ) | BIT(FACT_ITEM), &n);
    *count = 0;
    if (reads == NULL) {
        return NULL;
    }
    rules_sort(r, reads, n, rules_by_key_and_return);
    const struct fact *last = NULL;
    for (uint32_t i = 0; i < n; i++) {
        const struct fact *f = facts_get(r->facts, reads[i]);
        uint64_t known = last != NULL && last->key == f->key ? last->id : 0;
        if (f->consistency == READ_LINEARIZABLE && f->id > known) {
            reads[(*count)++] = reads[i];
            last = f;
        }
    }
    return reads;
}

/* The read of the key with the highest id that returned before the page was asked for; NULL: none. */
static const struct fact *page_last_read(const struct page_look *l, uint32_t key)
{
    const struct fact asked = {.key = key, .ret = l->page->call};
    uint32_t before = rules_rank(l->rules, l->news, l->news_count, rules_by_key_and_return, &asked);
    const struct fact *read = before == 0 ? NULL : facts_get(l->rules->facts, l->news[before - 1]);
    return read != NULL && read->key == key ? read : NULL;
}

/* A write that was read has happened, also if its answer comes later or never. */
static void page_check_read(const struct page_look *l, uint32_t key)
{
    const struct fact *read = l->page->consistency == READ_LINEARIZABLE ? page_last_read(l, key) : NULL;
    struct buf *out =
        read == NULL || page_has(l, read) ? NULL : rules_break(l->rules, "page", l->page->line, read->line);
    if (out != NULL) {
        buf_printf(out, "the page misses id %" PRIu64 " of ", read->id);
        rules_put_key(l->rules, key, out);
        buf_put_text(out, ", read before it was asked for");
    }
}

/* A key that a scan leaves out was read as missing. */
static void page_check_left_out(const struct page_look *l, uint32_t key, uint32_t shard)
{
    const struct fact_page *p = l->page;
    const struct fact read = {.kind = FACT_ITEM,
                              .consistency = p->consistency,
                              .key = key,
                              .line = p->line,
                              .shard = shard,
                              .seen = p->seen,
                              .bound = p->bound,
                              .call = p->call,
                              .ret = p->ret,
                              .value = model_missing()};
    rules_check_age(l->rules, &read);
}

/* The key is missing, though that write had been acknowledged: the page has seen its end. */
static void page_note_missed(const struct page_look *l, const struct fact *write)
{
    const struct fact_page **first = &l->rules->missed[rules_place(l->rules, write)];
    if (*first == NULL || l->page->ret < (*first)->ret) {
        *first = l->page;
    }
}

static void page_check_key(struct page_look *l, uint32_t key)
{
    uint32_t n;
    const uint32_t *writes = rules_writes(l->rules, key, &n);
    if (n == 0 || !page_covers(l, key)) {
        return;
    }
    uint32_t shard = facts_get(l->rules->facts, writes[0])->shard;
    uint64_t moment = shard == 0 ? 0 : page_moment(l, shard);
    const struct fact *write = rules_last_write(l->rules, key, moment);
    const struct fact *known =
        l->page->consistency == READ_LINEARIZABLE ? rules_last_before(l->rules, key, l->page->call) : NULL;
    if (known != NULL && known->id > moment) {
        write = known; /* what is older is covered by what is newer */
    }
    if (known != NULL && (l->items[key] == NULL || l->items[key]->value.kind == MODEL_MISSING)) {
        page_note_missed(l, known);
    }
    if (l->items[key] == NULL) {
        page_check_left_out(l, key, shard);
    }
    if (write == NULL || page_has(l, write)) {
        page_check_read(l, key);
        return;
    }
    struct buf *out = rules_break(l->rules, "page", l->page->line, write->line);
    if (out != NULL) {
        buf_printf(out, "the page misses id %" PRIu64 " of ", write->id);
        rules_put_key(l->rules, key, out);
        buf_printf(out, write->id <= moment ? ", though it shows a later change of that shard"
                                            : ", acknowledged before it was asked for");
    }
}

/* A scan has only keys that it covers, each once, in their order. */
static void page_check_order(const struct page_look *l)
{
    struct rules *r = l->rules;
    struct slice before = {0};
    for (uint32_t i = 0; i < l->n && l->page->prefix != FACTS_NONE; i++) {
        uint32_t key = facts_get(r->facts, l->handles[i])->key;
        struct slice name = history_key_name(r->history, key);
        bool fits = page_covers(l, key) && (i == 0 || slice_cmp(before, name) < 0);
        struct buf *out = fits ? NULL : rules_break(r, "page", l->page->line, 0);
        if (out != NULL) {
            rules_put_key(r, key, out);
            buf_put_text(out, " is out of place on the page");
        }
        before = name;
    }
}

/* Else whoever goes on from there gets keys twice, or never comes to an end. */
static void page_check_next(const struct page_look *l)
{
    const struct history *h = l->rules->history;
    const struct fact_page *p = l->page;
    bool goes_on = p->from == FACTS_NONE || p->next == FACTS_NONE ||
                   slice_cmp(history_key_name(h, p->from), history_key_name(h, p->next)) < 0;
    struct buf *out = goes_on ? NULL : rules_break(l->rules, "page", p->line, 0);
    if (out != NULL) {
        buf_put_text(out, "the scan does not get beyond ");
        rules_put_key(l->rules, p->from, out);
    }
}

/* That it found what it says, the other rules see to. */
static void page_check_refusal(const struct page_look *l)
{
    bool groundless = l->page->refused;
    for (uint32_t i = 0; i < l->n && groundless; i++) {
        const struct fact *f = facts_get(l->rules->facts, l->handles[i]);
        groundless = f->id == f->compared;
    }
    struct buf *out = groundless ? rules_break(l->rules, "refusal", l->page->line, 0) : NULL;
    if (out != NULL) {
        buf_put_text(out, "the transaction was refused, though every key had the id that it compared");
    }
}

/* Only a page that certainly has every account is held against the sum. What is no number counts as 0. */
static void page_check_sum(struct page_look *l, const struct fact_sum *sum)
{
    struct rules *r = l->rules;
    const struct fact_page *p = l->page;
    bool whole = p->prefix == sum->prefix && p->from == FACTS_NONE && p->next == FACTS_NONE;
    if (!whole || l->n == 0) { /* an empty one may be from before there were any */
        return;
    }
    int64_t total = 0;
    int64_t wraps = 0; /* the true sum is total + wraps * 2^64 */
    for (uint32_t i = 0; i < l->n; i++) {
        struct model_value value = facts_get(r->facts, l->handles[i])->value;
        if (value.kind == MODEL_NUMBER && __builtin_add_overflow(total, value.n, &total)) {
            wraps += value.n > 0 ? 1 : -1;
        }
    }
    struct buf *out = total != sum->total || wraps != 0 ? rules_break(r, "sum", p->line, 0) : NULL;
    if (out == NULL) {
        return;
    }
    buf_put_text(out, "the numbers under ");
    rules_put_key(r, sum->prefix, out);
    if (wraps == 0) {
        buf_printf(out, " add up to %" PRId64 ", not %" PRId64, total, sum->total);
    } else {
        buf_put_text(out, " add up to more than 64 bits hold");
    }
}

static void page_check(struct page_look *l)
{
    const struct facts *f = l->rules->facts;
    for (uint32_t i = 0; i < l->n; i++) {
        l->items[facts_get(f, l->handles[i])->key] = facts_get(f, l->handles[i]);
    }
    for (uint32_t key = 0; key < history_keys(l->rules->history); key++) {
        page_check_key(l, key);
    }
    page_check_order(l);
    page_check_next(l);
    page_check_refusal(l);
    for (uint32_t i = 0; i < facts_sums(f); i++) {
        page_check_sum(l, facts_sum(f, i));
    }
    for (uint32_t i = 0; i < l->n; i++) {
        l->items[facts_get(f, l->handles[i])->key] = NULL;
    }
}

dkv_err rules_check_pages(struct rules *r)
{
    uint32_t n = 0;
    uint32_t *items = rules_select(r, BIT(FACT_ITEM), &n); /* page after page */
    const struct fact **by_key =
        mem_zalloc((size_t)history_keys(r->history) + 1, sizeof(const struct fact *));
    uint32_t news_count = 0;
    uint32_t *news = page_select_news(r, &news_count);
    dkv_err err = items == NULL || by_key == NULL || news == NULL ? DKV_NO_MEMORY : DKV_OK;
    uint32_t at = 0;
    for (uint32_t page = 0; page < facts_pages(r->facts) && err == DKV_OK; page++) {
        uint32_t begin = at;
        while (at < n && facts_get(r->facts, items[at])->group == page) {
            at++;
        }
        struct page_look look = {
            r, facts_page(r->facts, page), by_key, items + begin, at - begin, news, news_count};
        page_check(&look);
    }
    mem_free(items);
    mem_free(by_key);
    mem_free(news);
    return err;
}
