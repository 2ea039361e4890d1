/* chaos_say.c - what a run tells: a timeline while it goes on, tables and a verdict at its end. */
#include "base/mem.h"
#include "dkvctl/chaos.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* With JSON on stdout the timeline is words, and goes to stderr. */
static void chaos_say_at(const struct chaos *c, uint64_t at_us, struct slice text)
{
    uint64_t tenths = c->begun_us == 0 || at_us < c->begun_us ? 0 : (at_us - c->begun_us) / 100000;
    FILE *out = out_is_json(c->ctl) ? stderr : stdout;
    if (!c->ctl->quiet) {
        fprintf(out, "%4" PRIu64 ".%" PRIu64 " s  %.*s\n", tenths / 10, tenths % 10, (int)text.len,
                text.len > 0 ? (const char *)text.data : "");
        fflush(out);
    }
}

void chaos_say(const struct chaos *c, const char *format, ...)
{
    char text[1024];
    va_list list;
    va_start(list, format);
    int len = vsnprintf(text, sizeof text, format, list);
    va_end(list);
    chaos_say_at(c, session_now_us(), slice_of(text, len < (int)sizeof text ? (size_t)len : sizeof text - 1));
}

void chaos_say_event(const struct chaos *c, const struct chaos_event *e)
{
    struct buf text = {0};
    struct buf shown = {0};
    buf_put_text(&shown, e->name);
    buf_put_text(&shown, e->whom[0] != '\0' ? " " : "");
    buf_put_text(&shown, e->whom);
    text_escape(buf_slice(&shown), (size_t)2 * CHAOS_NAME_MAX, &text);
    for (size_t i = text.len; i < 28; i++) {
        buf_put_u8(&text, ' ');
    }
    if (e->healed_us != 0) {
        uint64_t ms = (e->healed_us - e->at_us) / 1000;
        buf_printf(&text, " for %2" PRIu64 ".%02" PRIu64 " s", ms / 1000, ms % 1000 / 10);
    }
    buf_printf(&text, "  longest time without a write %5" PRIu64 " ms", e->gap_us / 1000);
    chaos_say_at(c, e->at_us, buf_slice(&text));
    buf_fini(&shown);
    buf_fini(&text);
}

/* ---- faults, each kind in one row --------------------------------------------------------------------- */

struct chaos_kind {
    const char *name;
    size_t count;
    uint64_t median_us;
    uint64_t worst_us;
};

static int chaos_compare_u64(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Whether an event before the i-th has its name. */
static bool chaos_is_told(const struct chaos *c, size_t i)
{
    for (size_t k = 0; k < i; k++) {
        if (strcmp(chaos_event(c, k)->name, chaos_event(c, i)->name) == 0) {
            return true;
        }
    }
    return false;
}

/* All events with the name of the i-th; gaps has room for each. */
static struct chaos_kind chaos_sum(const struct chaos *c, size_t i, uint64_t *gaps)
{
    struct chaos_kind kind = {.name = chaos_event(c, i)->name};
    for (; i < chaos_event_count(c); i++) {
        if (strcmp(chaos_event(c, i)->name, kind.name) == 0) {
            gaps[kind.count++] = chaos_event(c, i)->gap_us;
        }
    }
    qsort(gaps, kind.count, sizeof gaps[0], chaos_compare_u64);
    kind.median_us = gaps[(kind.count - 1) / 2];
    kind.worst_us = gaps[kind.count - 1];
    return kind;
}

static struct json *chaos_kind_json(const struct chaos_kind *kind)
{
    struct json *root = json_new_object();
    json_set(root, "name", json_new_text(kind->name));
    json_set(root, "count", json_new_number(kind->count));
    json_set(root, "gap_median_ms", json_new_number(kind->median_us / 1000));
    json_set(root, "gap_worst_ms", json_new_number(kind->worst_us / 1000));
    return root;
}

/* As rows of a table, or into an array of JSON. */
static void chaos_put_kinds(const struct chaos *c, struct table *t, struct json *list)
{
    size_t n = chaos_event_count(c);
    uint64_t *gaps = mem_zalloc(n + 1, sizeof gaps[0]);
    for (size_t i = 0; gaps != NULL && i < n; i++) {
        if (chaos_is_told(c, i)) {
            continue;
        }
        struct chaos_kind kind = chaos_sum(c, i, gaps);
        if (list != NULL) {
            json_add(list, chaos_kind_json(&kind));
            continue;
        }
        table_put(t, slice_str(kind.name));
        table_printf(t, "%zu", kind.count);
        table_printf(t, "%" PRIu64 " ms", kind.median_us / 1000);
        table_printf(t, "%" PRIu64 " ms", kind.worst_us / 1000);
    }
    mem_free(gaps);
}

/* ---- operations --------------------------------------------------------------------------------------- */

static struct json *chaos_row_json(const struct load_row *row)
{
    struct json *root = json_new_object();
    json_set(root, "name", json_new_text(row->name));
    json_set(root, "answered", json_new_number(row->answered));
    json_set(root, "failed", json_new_number(row->failed));
    json_set(root, "unknown", json_new_number(row->unknown));
    json_set(root, "p50_us", json_new_number(histogram_at(&row->us, 500000)));
    json_set(root, "p99_us", json_new_number(histogram_at(&row->us, 990000)));
    json_set(root, "max_us", json_new_number(row->us.max));
    return root;
}

static void chaos_put_ms(struct table *t, uint64_t us)
{
    table_printf(t, "%" PRIu64 ".%" PRIu64 " ms", us / 1000, us % 1000 / 100);
}

static void chaos_put_rows(const struct chaos *c, struct table *t, struct json *list)
{
    const struct load_row *row;
    for (size_t i = 0; (row = load_row(c->load, i)) != NULL; i++) {
        if (row->answered + row->failed + row->unknown == 0) {
            continue;
        }
        if (list != NULL) {
            json_add(list, chaos_row_json(row));
            continue;
        }
        table_put(t, slice_str(row->name));
        table_printf(t, "%" PRIu64, row->answered);
        table_printf(t, "%" PRIu64, row->failed);
        table_printf(t, "%" PRIu64, row->unknown);
        chaos_put_ms(t, histogram_at(&row->us, 500000));
        chaos_put_ms(t, histogram_at(&row->us, 990000));
        chaos_put_ms(t, row->us.max);
    }
}

/* ---- the verdict -------------------------------------------------------------------------------------- */

/* What is wrong, in words; nothing if all is as it was promised. */
static void chaos_blame(const struct chaos *c, struct buf *out)
{
    bool is_whole = chaos_needs_all(c) && !c->stuck && c->nodes.lost.len == 0;
    buf_put(out, buf_slice(&c->nodes.lost));
    if (c->judgement == CTL_EXIT_CHECK) {
        buf_put_text(out, "clients saw what was not promised; ");
    } else if (c->judgement != 0) {
        buf_put_text(out, "the history is not decided; ");
    }
    if (c->stuck) {
        buf_put_text(out, "a shard takes no writes although all is healed; ");
    }
    if (c->behind[0] != '\0') {
        buf_printf(out, "not all replicas catch up while clients write: %s; ", c->behind);
    }
    if (load_is_unread(c->load)) {
        buf_put_text(out, "a key cannot be read any more; ");
    }
    if (load_is_overdue(c->load) && is_whole) {
        buf_put_text(out, "a key does not expire; ");
    }
    if (load_deaf(c->load) > 0 && is_whole) {
        buf_put_text(out, "a watcher is not told of what was acknowledged; ");
    }
    if (c->states == STATES_DIFFER) {
        buf_put_text(out, "replicas have different states (dkvctl status); ");
    } else if (c->states == STATES_UNKNOWN && is_whole) {
        buf_put_text(out, "replicas were not compared in time; ");
    }
    if (c->untidy) {
        buf_put_text(out, "a node did not end when it was told to; ");
    }
    buf_truncate(out, out->len < 2 ? 0 : out->len - 2);
}

static const char *chaos_states_name(const struct chaos *c)
{
    static const char *const names[] = {
        [STATES_EQUAL] = "equal", [STATES_DIFFER] = "differ", [STATES_UNKNOWN] = "not compared"};
    return names[c->states];
}

static void chaos_conclude_json(struct chaos *c, struct slice blame)
{
    struct json *root = json_new_object();
    struct json *faults = json_new_array();
    struct json *operations = json_new_array();
    chaos_put_kinds(c, NULL, faults);
    chaos_put_rows(c, NULL, operations);
    json_set(root, "seed", json_new_number(c->seed));
    json_set(root, "dir", json_new_text(c->dir));
    json_set(root, "faults", faults);
    json_set(root, "operations", operations);
    json_set(root, "history", c->document != NULL ? c->document : json_new_null());
    json_set(root, "replicas", json_new_text(chaos_states_name(c)));
    json_set(root, "good", json_new_bool(blame.len == 0));
    json_set(root, "blame", blame.len == 0 ? json_new_null() : json_new_bytes(blame));
    out_json(root);
}

static void chaos_conclude_text(const struct chaos *c, struct slice blame)
{
    static const char *const kinds[] = {"FAULT", "TIMES", "NO WRITES (MEDIAN)", "(WORST)"};
    static const char *const rows[] = {"OPERATION", "ANSWERED", "FAILED", "UNKNOWN", "P50", "P99", "MAX"};
    struct table t;
    if (chaos_event_count(c) > 0) {
        out_printf("\n");
        table_init(&t, kinds, 4);
        chaos_put_kinds(c, &t, NULL);
        table_print(c->ctl, &t);
        table_fini(&t);
    }
    out_printf("\n");
    table_init(&t, rows, 7);
    chaos_put_rows(c, &t, NULL);
    table_print(c->ctl, &t);
    table_fini(&t);
    out_printf("\nreplicas: %s\n", chaos_states_name(c));
    if (blame.len == 0) {
        out_printf("good: nothing acknowledged was lost, no promise broken, nothing stuck\n");
    } else {
        out_printf("BAD: %.*s\n", (int)blame.len, (const char *)blame.data);
    }
}

int chaos_conclude(struct chaos *c)
{
    struct buf blame = {0};
    chaos_blame(c, &blame);
    if (out_is_json(c->ctl)) {
        chaos_conclude_json(c, buf_slice(&blame));
    } else {
        chaos_conclude_text(c, buf_slice(&blame));
    }
    bool good = blame.len == 0;
    buf_fini(&blame);
    if (good && mem_has_failed()) {
        return out_no_memory(); /* only texts tell of what is bad */
    }
    return good ? 0 : CTL_EXIT_CHECK;
}
