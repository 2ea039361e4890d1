/* test_entrylog.c - the log in memory against a naive twin, and without memory; the queue beside it. */
#include "unit/repl/suites.h"

#include "base/mem.h"
#include "base/rng.h"
#include "lib/allocated.h"
#include "repl/entrylog.h"
#include "repl/fifo.h"

#define TWIN_MAX 5000u

static uint8_t twin_bytes[TWIN_MAX + 1]; /* the one byte each entry holds */

static void check_twin(const struct entrylog *log, uint64_t last)
{
    uint64_t data = 0;
    ck_assert_uint_gt(last, 0);
    ck_assert_uint_eq(log->last, last);
    ck_assert_uint_lt(log->base, last);
    for (uint64_t i = log->base + 1; i <= last; i++) {
        const struct entry *e = entrylog_at(log, i);
        ck_assert_ptr_nonnull(e);
        ck_assert_uint_eq(e->term, i);
        ck_assert_uint_eq(e->data.len, i % 3);
        data += e->data.len;
        ck_assert(i % 3 == 0 || e->data.data[0] == twin_bytes[i]);
    }
    ck_assert_uint_gt(log->bytes, data);
    ck_assert_uint_eq((log->bytes - data) % (last - log->base), 0); /* every entry counts alike */
    ck_assert_ptr_null(entrylog_at(log, 0));
    ck_assert_ptr_null(entrylog_at(log, log->base));
    ck_assert_ptr_null(entrylog_at(log, last + 1));
}

static void fill(struct entrylog *log, struct entry *entries, struct rng *rng, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        uint64_t index = log->last + 1 + i;
        twin_bytes[index] = (uint8_t)rng_next(rng);
        static const uint8_t zero = 0;
        const uint8_t *byte = index % 3 == 0 ? &zero : &twin_bytes[index];
        entries[i] = (struct entry){.term = index, .type = ENTRY_COMMAND, .data = {byte, index % 3}};
    }
    ck_assert_int_eq(entrylog_append(log, entries, n), DKV_OK);
}

/* Terms stay, and configurations; commands lose their data, and its memory. */
START_TEST(a_stripped_log_knows_its_terms)
{
    struct entrylog log = {0};
    struct entry e = {.type = ENTRY_COMMAND, .data = slice_str("data")};
    for (uint64_t i = 1; i <= 5000; i++) { /* terms 0 to 2, and one configuration */
        e.type = i == 1700 ? ENTRY_CHANGE : ENTRY_COMMAND;
        e.term = i / 2000;
        ck_assert_int_eq(entrylog_append(&log, &e, 1), DKV_OK);
    }
    uint64_t each = log.bytes / 5000;
    entrylog_strip(&log, 700);
    entrylog_forget(&log, 100);
    mem_fail_after(0); /* the configuration is copied: without memory all stays from there on */
    entrylog_strip(&log, 4900);
    mem_fail_after(-1);
    ck_assert_uint_eq(log.stripped, 1699);
    entrylog_strip(&log, 4900);
    entrylog_strip(&log, 4000); /* it is already */
    ck_assert_uint_eq(log.stripped, 4900);
    ck_assert_uint_eq(log.bytes, 100 * each);
    for (uint64_t i = 101; i <= 5000; i++) {
        const struct entry *at = entrylog_at(&log, i);
        ck_assert_uint_eq(at->term, i / 2000);
        ck_assert_uint_eq(at->data.len, i > 4900 || i == 1700 ? 4 : 0);
    }
    entrylog_cut(&log, 4950);
    entrylog_forget(&log, 3000);
    ck_assert_uint_eq(entrylog_at(&log, 3001)->term, 1);
    ck_assert_uint_eq(log.bytes, 49 * each);
    entrylog_forget(&log, 4920);
    ck_assert_uint_eq(log.bytes, 29 * each);
    entrylog_restart(&log, 10);
    ck_assert_int_eq(entrylog_append(&log, &e, 1), DKV_OK);
    ck_assert_uint_eq(entrylog_at(&log, 11)->data.len, 4);
    entrylog_fini(&log);
}
END_TEST

START_TEST(the_log_holds_what_a_naive_twin_holds)
{
    struct rng rng = {20261120};
    struct entrylog log = {0};
    static struct entry entries[TWIN_MAX];
    for (int round = 0; round < 400; round++) {
        uint64_t there = log.last - log.base;
        if (there > 0 && rng_below(&rng, 3) == 0) {
            uint64_t from = log.last + 1 - rng_below(&rng, there < 700 ? there : 700);
            entrylog_cut(&log, from);
            ck_assert_uint_eq(log.last, from - 1);
        }
        if (rng_below(&rng, 4) == 0) {
            uint64_t base = log.base + rng_below(&rng, log.last - log.base + 1);
            entrylog_forget(&log, base);
            ck_assert_uint_eq(log.base, base);
        }
        size_t n = rng_below(&rng, log.last > TWIN_MAX / 2 ? 3 : 900);
        fill(&log, entries, &rng, n);
        if (log.last > TWIN_MAX - 1000) {
            check_twin(&log, log.last);
            entrylog_restart(&log, rng_below(&rng, 2) * rng_below(&rng, 1500));
            ck_assert_uint_eq(log.bytes, 0);
            ck_assert_ptr_null(entrylog_at(&log, log.base));
        }
    }
    entrylog_restart(&log, 700);
    ck_assert_int_eq(entrylog_append(&log, entries, 1), DKV_OK);
    ck_assert_uint_eq(log.last, 701);
    entrylog_forget(&log, 701);
    ck_assert_uint_eq(log.bytes, 0);
    entrylog_fini(&log);
    fill(&log, entries, &rng, 3000);
    entrylog_forget(&log, 1100);
    check_twin(&log, log.last);
    for (uint64_t i = log.base + 1; i <= log.last;) {
        size_t n;
        const struct entry *run = entrylog_run(&log, i, 100, &n);
        ck_assert_uint_ge(n, 1);
        ck_assert_uint_le(n, 100);
        ck_assert_ptr_eq(run + n - 1, entrylog_at(&log, i + n - 1));
        i += n;
    }
    entrylog_fini(&log);
}
END_TEST

/* Long terms and few configurations, so that stripped chunks can share their place, or just cannot. */
static void append_terms(struct entrylog *log, struct entry *twin, struct rng *rng, uint64_t last)
{
    uint64_t term = 1;
    for (uint64_t i = log->last + 1; i <= last; i++) {
        bool begins_chunk = i % 512 == 1; /* CHUNK_ENTRIES of entrylog.c */
        term += rng_below(rng, begins_chunk ? 4 : 4000) == 0;
        twin[i] = (struct entry){.term = term,
                                 .type = rng_below(rng, 2000) == 0 ? ENTRY_CHANGE : ENTRY_COMMAND,
                                 .data = slice_str("data")};
        ck_assert_int_eq(entrylog_append(log, &twin[i], 1), DKV_OK);
    }
}

START_TEST(of_a_stripped_log_is_left_what_a_naive_twin_has)
{
    struct rng rng = {20270103};
    struct entrylog log = {0};
    static struct entry twin[TWIN_MAX + 1];
    for (int round = 0; round < 100; round++) {
        uint64_t stripped = rng_below(&rng, 1000);
        entrylog_restart(&log, stripped);
        ck_assert_uint_eq(log.shed, 0);
        append_terms(&log, twin, &rng, TWIN_MAX);
        while (stripped < TWIN_MAX - 1500) {
            stripped += rng_below(&rng, 1500);
            entrylog_strip(&log, stripped);
            entrylog_forget(&log, log.base + rng_below(&rng, (stripped - log.base) / 4 + 1));
            ck_assert_uint_eq(entrylog_whole_from(&log), stripped + 1);
            ck_assert_uint_eq(log.shed, (stripped - log.base) * (log.bytes / (TWIN_MAX - stripped)));
        }
        for (uint64_t i = log.base + 1; i <= TWIN_MAX; i++) {
            const struct entry *e = entrylog_at(&log, i);
            bool has_data = i > stripped || twin[i].type == ENTRY_CHANGE;
            ck_assert_uint_eq(e->term, twin[i].term);
            ck_assert_int_eq(e->type, twin[i].type);
            ck_assert(slice_eq(e->data, has_data ? twin[i].data : slice_of(NULL, 0)));
        }
        entrylog_cut(&log, stripped + 1);
        ck_assert_uint_eq(log.bytes, 0);
    }
    entrylog_fini(&log);
}
END_TEST

/* A chunk of large entries has hundreds of MiB: it must not stay for the last of them. */
START_TEST(what_is_cut_stripped_or_forgotten_is_freed)
{
    enum { BYTES = 100000 };
    static const uint8_t bytes[BYTES];
    struct entrylog log = {0};
    const struct entry e = {.term = 1, .type = ENTRY_COMMAND, .data = {bytes, BYTES}};
    const struct entry three[] = {e, e, e};
    size_t before = allocated();
    for (int i = 0; i < 100; i++) {
        ck_assert_int_eq(entrylog_append(&log, three, 3), DKV_OK);
    }
    ck_assert_uint_ge(allocated() - before, 300 * BYTES);
    entrylog_forget(&log, 100); /* the last of them is the first of three */
    ck_assert_uint_lt(allocated() - before, 205 * BYTES);
    entrylog_cut(&log, 291);
    ck_assert_uint_lt(allocated() - before, 196 * BYTES);
    entrylog_strip(&log, 281);
    ck_assert_uint_lt(allocated() - before, 14 * BYTES);
    ck_assert_int_eq(entrylog_append(&log, three, 3), DKV_OK);
    entrylog_forget(&log, 291); /* the rest of the block that was cut goes, too */
    ck_assert_uint_lt(allocated() - before, 5 * BYTES);
    entrylog_fini(&log);
    ck_assert_uint_lt(allocated(), before + BYTES);
}
END_TEST

START_TEST(what_is_stripped_of_one_term_takes_next_to_no_memory)
{
    enum { N = 100000 };
    struct entrylog log = {0};
    const struct entry e = {.term = 1, .type = ENTRY_COMMAND, .data = slice_str("data")};
    size_t before = allocated();
    for (int i = 0; i < N; i++) {
        ck_assert_int_eq(entrylog_append(&log, &e, 1), DKV_OK);
    }
    entrylog_strip(&log, N);
    ck_assert_uint_lt(allocated(), before + N);
    entrylog_fini(&log);
}
END_TEST

START_TEST(an_append_without_memory_leaves_the_log_as_it_was)
{
    static struct entry entries[1500];
    for (size_t i = 0; i < 1500; i++) {
        entries[i] = (struct entry){.term = i + 1, .type = ENTRY_BARRIER};
    }
    struct entrylog log = {0};
    ck_assert_int_eq(entrylog_append(&log, entries, 10), DKV_OK);
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        ck_assert_int_lt(n, 100);
        ck_assert_uint_eq(log.last, 10);
        mem_fail_after(n);
        err = entrylog_append(&log, entries + 10, 1490);
        mem_fail_after(-1);
    }
    ck_assert_uint_eq(log.last, 1500);
    ck_assert_uint_eq(entrylog_at(&log, 1500)->term, 1500);
    entrylog_fini(&log);
}
END_TEST

START_TEST(a_queue_keeps_its_order_while_it_grows_and_wraps)
{
    struct fifo f = {.size = sizeof(uint64_t)};
    uint64_t in = 0;
    uint64_t out = 0;
    for (int round = 0; round < 200; round++) {
        for (int i = 0; i < 7; i++) {
            *(uint64_t *)fifo_push(&f) = in++;
        }
        for (int i = 0; i < (round < 100 ? 5 : 9) && f.n > 0; i++) {
            ck_assert_uint_eq(*(uint64_t *)fifo_front(&f), out++);
            fifo_pop_front(&f);
        }
        if (f.n > 0) {
            ck_assert_uint_eq(*(uint64_t *)fifo_back(&f), in - 1);
            fifo_pop_back(&f);
            in--;
        }
    }
    fifo_fini(&f);
    ck_assert_ptr_null(fifo_front(&f));
    ck_assert_ptr_null(fifo_back(&f));
}
END_TEST

Suite *entrylog_suite(void)
{
    Suite *s = suite_create("entrylog");
    TCase *t = tcase_create("entrylog");
    tcase_add_test(t, the_log_holds_what_a_naive_twin_holds);
    tcase_add_test(t, a_stripped_log_knows_its_terms);
    tcase_add_test(t, of_a_stripped_log_is_left_what_a_naive_twin_has);
    tcase_add_test(t, what_is_cut_stripped_or_forgotten_is_freed);
    tcase_add_test(t, what_is_stripped_of_one_term_takes_next_to_no_memory);
    tcase_add_test(t, an_append_without_memory_leaves_the_log_as_it_was);
    tcase_add_test(t, a_queue_keeps_its_order_while_it_grows_and_wraps);
    suite_add_tcase(s, t);
    return s;
}
