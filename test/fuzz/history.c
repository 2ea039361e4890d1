/* history.c - fuzz target: recorded histories.
 *
 * Input: the lines of a history. What is read is written again and must then be read as the same; what is
 * refused is refused in one printable line and adds nothing. The history so far is then judged, within a
 * small limit; a violation must have a window, and its report be printable, as must what the rules find. */
#include "base/mem.h"
#include "check/check.h"
#include "check/record.h"
#include "check/report.h"
#include "check/rules.h"
#include "fuzz/fuzz.h"

#define HISTORY_STATES_MAX 2000u
#define HISTORY_LINES_MAX  64u

/* Written and read again, the operation gives the same line. */
static void history_try_again(const struct history *h, uint32_t handle)
{
    struct record_reader again = {.history = history_new()};
    struct buf line = {0};
    struct buf second = {0};
    struct buf why = {0};
    ensure(again.history != NULL);
    ensure(record_put(h, handle, &line) == DKV_OK);
    ensure(record_read(&again, slice_of(line.data, line.len - 1), 1, &why) == DKV_OK);
    ensure(record_put(again.history, 0, &second) == DKV_OK);
    ensure(slice_eq(buf_slice(&line), buf_slice(&second)));
    buf_fini(&line);
    buf_fini(&second);
    buf_fini(&why);
    record_reader_fini(&again);
    history_free(again.history);
}

static void history_try_line(struct record_reader *r, struct slice line, uint32_t number)
{
    struct buf why = {0};
    uint32_t before = history_count(r->history);
    dkv_err err = record_read(r, line, number, &why);
    ensure(err == DKV_OK || err == DKV_MALFORMED);
    ensure(history_count(r->history) <= before + (err == DKV_OK)); /* some lines are for the rules alone */
    ensure((err == DKV_MALFORMED) == (why.len > 0));
    ensure(fuzz_is_printable(buf_slice(&why)));
    if (history_count(r->history) > before) {
        history_try_again(r->history, before);
    }
    buf_fini(&why);
}

/* The lines of a report are printable one by one. */
static void history_try_report(struct slice text)
{
    while (text.len > 0) {
        const uint8_t *newline = memchr(text.data, '\n', text.len);
        ensure(newline != NULL);
        size_t len = (size_t)(newline - text.data);
        ensure(fuzz_is_printable(slice_of(text.data, len)));
        text = slice_of(text.data + len + 1, text.len - len - 1);
    }
}

static void history_judge(const struct history *h)
{
    struct check c;
    ensure(check_run(&c, h, HISTORY_STATES_MAX) == DKV_OK);
    for (uint32_t key = 0; key < history_keys(h); key++) {
        if (check_verdict(&c, key) == SEARCH_VIOLATION) {
            struct window w;
            struct buf report = {0};
            ensure(check_window(&c, key, &w) == DKV_OK);
            ensure(w.n > 0);
            report_put_window(&c, &w, &report);
            history_try_report(buf_slice(&report));
            buf_fini(&report);
            window_fini(&w);
        }
    }
    check_fini(&c);
}

static void history_try_rules(const struct history *h)
{
    struct rules rules;
    ensure(rules_run(&rules, h) == DKV_OK);
    for (uint32_t i = 0; i < rules.n; i++) {
        ensure(rules.findings[i].text.len > 0);
        ensure(fuzz_is_printable(buf_slice(&rules.findings[i].text)));
    }
    rules_fini(&rules);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice in = slice_of(data, size);
    struct record_reader r = {.history = history_new()};
    ensure(r.history != NULL);
    for (uint32_t number = 1; in.len > 0 && number <= HISTORY_LINES_MAX; number++) {
        const uint8_t *newline = memchr(in.data, '\n', in.len);
        size_t len = newline == NULL ? in.len : (size_t)(newline - in.data);
        uint8_t *line = fuzz_copy(slice_of(in.data, len));
        history_try_line(&r, slice_of(line, len), number);
        mem_free(line);
        size_t step = newline == NULL ? len : len + 1;
        in = slice_of(in.data + step, in.len - step);
    }
    history_judge(r.history);
    history_try_rules(r.history);
    record_reader_fini(&r);
    history_free(r.history);
    return 0;
}
