/* test_saved.c - what the journal's records of one group add up to. */
#include "base/mem.h"
#include "shard/saved.h"
#include "unit/shard/suites.h"

#include <stdio.h>
#include <stdlib.h>

/* Records as words: eI.T entry I of term T, mI mark at I, MI one that came from elsewhere, rN replica N, RN
 * it begins anew, vT vote, cI commit. */
static dkv_err put_word(const struct journal_replay *r, const char *word)
{
    unsigned index = 0;
    unsigned term = 1;
    ck_assert_int_ge(sscanf(word + 1, "%u.%u", &index, &term), 1);
    struct entry e = {.term = term, .type = ENTRY_COMMAND, .data = slice_str(word)};
    struct journal_mark mark = {.index = index, .term = term, .anew = word[0] == 'M'};
    switch (word[0]) {
    case 'e':
        return r->entry(r->ctx, 1, index, &e);
    case 'm':
    case 'M':
        return r->mark(r->ctx, 1, &mark);
    case 'r':
    case 'R':
        return r->replica(r->ctx, 1, index, word[0] == 'R');
    case 'v':
        return r->vote(r->ctx, 1, index, 7);
    case 'c':
        return r->commit(r->ctx, 1, index);
    default:
        ck_abort_msg("no such word: %s", word);
    }
}

static struct saved *find_only(void *ctx, uint32_t group)
{
    ck_assert_uint_eq(group, 1);
    return ctx;
}

static dkv_err put_all(struct saved *s, const char *words)
{
    struct saved_groups groups = {.ctx = s, .find = find_only, .trailing_bytes = 4u << 20};
    struct journal_replay replay = saved_replay(&groups);
    char word[16];
    int used = 0;
    dkv_err err = DKV_OK;
    while (err == DKV_OK && sscanf(words, "%15s%n", word, &used) == 1) {
        err = put_word(&replay, word);
        words += used;
    }
    return err == DKV_OK ? saved_check(s) : err;
}

static const struct {
    const char *records;
    const char *becomes; /* mark, entries by their words, vote, commit, replica; NULL: DKV_CORRUPT */
} cases[] = {
    {"", "m0 v0 c0 r0"},
    {"e1.1 e2.1 v3 c2", "m0 e1.1 e2.1 v3 c2 r0"},
    /* later entries void those at and above their index */
    {"e1.1 e2.1 e3.1 e2.2", "m0 e1.1 e2.2 v0 c0 r0"},
    {"e5.1 e6.1 m6 e4.2 e5.2 e6.2", "m6 e4.2 e5.2 e6.2 v0 c0 r0"},
    /* the journal lets go of what a snapshot stands for: the log begins at or below the mark + 1 */
    {"m5 e6.1 e7.1", "m5 e6.1 e7.1 v0 c0 r0"},
    {"e4.1 e5.1 e6.1 m5", "m5 e4.1 e5.1 e6.1 v0 c0 r0"},
    {"e4.1 e5.1 m5", "m5 e4.1 e5.1 v0 c0 r0"},
    {"m5", "m5 v0 c0 r0"},
    {"m5 m9 e10.1", "m9 e10.1 v0 c0 r0"},
    {"e9.1 m9 e10.1 m10 m10", "m10 e9.1 e10.1 v0 c0 r0"},
    /* a snapshot from elsewhere voids the log before it */
    {"e1.1 e2.1 M7", "m7 v0 c0 r0"},
    {"e1.1 e2.1 M7 e8.2", "m7 e8.2 v0 c0 r0"},
    /* a replica that begins anew voids everything */
    {"e1.1 v4 c1 R9", "m0 v0 c0 r9"},
    {"M7 e8.1 R9 e1.5", "m0 e1.5 v0 c0 r9"},
    {"r3 e1.1 r3", "m0 e1.1 v0 c0 r3"},
    /* what no journal of ours says */
    {"e1.1 e3.1", NULL},
    {"e2.1", NULL},
    {"e2.1 e3.1", NULL},
    {"m5 e7.1", NULL},
    {"e3.1 e4.1 m5", NULL},
    {"m5 m4", NULL},
    {"m0", NULL},
    {"m5.0", NULL},
    {"e0.1", NULL},
    {"r0", NULL},
};

static void describe(const struct saved *s, struct buf *out)
{
    buf_printf(out, "m%u", (unsigned)s->mark.index);
    for (size_t i = 0; i < s->n; i++) {
        struct slice data = s->entries[i].data;
        buf_printf(out, " %.*s", (int)data.len, (const char *)data.data);
    }
    buf_printf(out, " v%u c%u r%u", (unsigned)s->term, (unsigned)s->commit, (unsigned)s->replica);
    buf_put_u8(out, 0);
}

START_TEST(records_add_up_to_a_log_behind_its_snapshot_or_are_refused)
{
    struct saved s = {0};
    struct buf becomes = {0};
    dkv_err err = put_all(&s, cases[_i].records);
    ck_assert_int_eq(err, cases[_i].becomes == NULL ? DKV_CORRUPT : DKV_OK);
    if (err == DKV_OK) {
        describe(&s, &becomes);
        ck_assert_str_eq((char *)becomes.data, cases[_i].becomes);
    }
    buf_fini(&becomes);
    saved_fini(&s);
}
END_TEST

START_TEST(a_group_starts_with_what_is_left)
{
    struct saved s = {0};
    struct group_saved group;
    ck_assert_int_eq(put_all(&s, "m5 e6.2 e7.2 v3 c6"), DKV_OK);
    saved_as_group(&s, &group);
    ck_assert_uint_eq(group.first, 6);
    ck_assert_uint_eq(group.n, 2);
    ck_assert_uint_eq(group.entries[1].term, 2);
    ck_assert_uint_eq(group.term, 3);
    ck_assert_uint_eq(group.vote, 7);
    ck_assert_uint_eq(group.commit, 6);
    saved_fini(&s);
    ck_assert_int_eq(put_all(&s, "m5"), DKV_OK);
    saved_as_group(&s, &group);
    ck_assert_uint_eq(group.first, 0);
    saved_fini(&s);
}
END_TEST

START_TEST(records_survive_every_failed_allocation)
{
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        struct saved s = {0};
        ck_assert_int_lt(n, 100); /* it succeeds in the end */
        mem_fail_after(n);
        err = put_all(&s, "e1.1 e2.1 e2.2 M7 e8.3");
        mem_fail_after(-1);
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
        saved_fini(&s);
    }
}
END_TEST

START_TEST(of_what_a_snapshot_stands_for_only_the_end_stays_in_memory)
{
    struct saved s = {0};
    for (unsigned i = 1; i <= 3000; i++) {
        char word[16];
        snprintf(word, sizeof word, "e%u.1", i);
        ck_assert_int_eq(put_all(&s, word), DKV_OK);
    }
    ck_assert_int_eq(put_all(&s, "m2024 e3001.1"), DKV_OK);
    ck_assert_uint_eq(s.first, 1000);
    ck_assert_uint_eq(s.n, 2002);
    ck_assert(slice_eq(s.entries[0].data, slice_str("e1000.1")));
    ck_assert(slice_eq(s.entries[2001].data, slice_str("e3001.1")));
    saved_fini(&s);
}
END_TEST

Suite *saved_suite(void)
{
    Suite *s = suite_create("saved");
    TCase *t = tcase_create("saved");
    tcase_add_loop_test(t, records_add_up_to_a_log_behind_its_snapshot_or_are_refused, 0,
                        sizeof cases / sizeof cases[0]);
    tcase_add_test(t, a_group_starts_with_what_is_left);
    tcase_add_test(t, records_survive_every_failed_allocation);
    tcase_add_test(t, of_what_a_snapshot_stands_for_only_the_end_stays_in_memory);
    suite_add_tcase(s, t);
    return s;
}
