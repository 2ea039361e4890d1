/* test_answers.c - each write once: cases, a naive twin, snapshots in the midst, bounds, bad records. */
#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/rng.h"
#include "lib/asserts.h"
#include "store/answers.h"
#include "table.h"

#include <stdlib.h>

Suite *answers_suite(void);

#define KEPT ANSWER_KEPT_MS
#define LIFE WRITE_LIFE_MS

static struct write_id identity(uint64_t client, uint64_t sequence, uint64_t lowest, uint64_t not_after)
{
    struct write_id id = {.sequence = sequence, .lowest_unanswered = lowest, .not_after = not_after};
    memcpy(id.client, &client, sizeof client);
    id.client[15] = 1;
    return id;
}

/* What a write is answered: every other time more than fits into a client's record. */
static struct slice said(uint64_t sequence)
{
    return slice_str(sequence % 2 == 1 ? "was" : "was more than a client's record holds");
}

/* Apply one write as the state machine does; its answer says which write it was. */
static enum answers_verdict offer(struct answers *c, const struct write_id *id, uint64_t log_time,
                                  uint64_t index, struct state_result *out)
{
    enum answers_verdict verdict = answers_look(c, id, log_time, out);
    if (verdict == ANSWERS_NEW) {
        *out = (struct state_result){.id = index, .version = id->sequence, .value = said(id->sequence)};
        ensure(answers_keep(c, id, log_time, out) == DKV_OK);
    }
    return verdict;
}

static struct answers *reloaded(struct answers *c, uint64_t index)
{
    struct answers *copy = answers_new();
    ensure(copy != NULL);
    table_copy(answers_tree(c), answers_tree(copy));
    ensure(answers_loaded(copy, index) == DKV_OK);
    ensure(answers_count(copy) == answers_count(c));
    ensure(answers_memory(copy) == answers_memory(c));
    return copy;
}

/* One copy of a write that arrives, and what becomes of it. */
struct arrival {
    uint64_t client;
    uint64_t sequence;
    uint64_t lowest;
    uint64_t not_after;
    uint64_t log_time;
    enum answers_verdict verdict;
    dkv_err err;
};

/* Each arrival by a table that just went through a snapshot. */
static void play(const struct arrival *arrivals, size_t n)
{
    struct answers *c = answers_new();
    for (size_t i = 0; i < n; i++) {
        const struct arrival *a = &arrivals[i];
        struct state_result out = {0};
        struct write_id id = identity(a->client, a->sequence, a->lowest, a->not_after);
        ck_assert_msg(offer(c, &id, a->log_time, i + 1, &out) == a->verdict, "arrival %zu", i);
        ck_assert_msg(out.err == a->err, "arrival %zu: %s", i, err_text(out.err));
        ck_assert_msg(out.repeated == (a->verdict == ANSWERS_REPEATED), "arrival %zu", i);
        if (out.err == DKV_OK) {
            ck_assert_uint_eq(out.version, a->sequence);
            ck_assert(slice_eq(out.value, said(a->sequence)));
        }
        tree_check(answers_tree(c));
        struct answers *copy = reloaded(c, i + 1);
        answers_free(c);
        c = copy;
    }
    answers_free(c);
}

#define PLAY(arrivals) play(arrivals, sizeof(arrivals) / sizeof((arrivals)[0]))

START_TEST(a_copy_of_a_write_hears_what_the_first_one_was_answered)
{
    static const struct arrival arrivals[] = {
        {1, 1, 1, 1000, 10, ANSWERS_NEW, DKV_OK},
        {1, 1, 1, 1000, 11, ANSWERS_REPEATED, DKV_OK},
        {1, 1, 1, 1000, 2000, ANSWERS_REPEATED, DKV_OK}, /* also past its time */
        {1, 1, 0, 0, 2000, ANSWERS_REPEATED, DKV_OK},
        {2, 1, 1, 9000, 2000, ANSWERS_NEW, DKV_OK}, /* another client's */
        {1, 2, 2, 9000, 2001, ANSWERS_NEW, DKV_OK},
        {1, 1, 1, 9000, 2002, ANSWERS_REFUSED, DKV_TOO_LATE}, /* disowned by the one before */
        {1, 2, 2, 9000, 2003, ANSWERS_REPEATED, DKV_OK},
        {2, 1, 1, 9000, 2003, ANSWERS_REPEATED, DKV_OK},
    };
    PLAY(arrivals);
}
END_TEST

START_TEST(pipelined_writes_may_come_in_any_order)
{
    static const struct arrival arrivals[] = {
        {1, 5, 1, 1000, 10, ANSWERS_NEW, DKV_OK},
        {1, 3, 1, 1000, 10, ANSWERS_NEW, DKV_OK},
        {1, 4, 1, 1000, 10, ANSWERS_NEW, DKV_OK},
        {1, 5, 1, 1000, 10, ANSWERS_REPEATED, DKV_OK},
        {1, 1, 1, 1000, 10, ANSWERS_NEW, DKV_OK},
        {1, 6, 2, 1000, 11, ANSWERS_NEW, DKV_OK}, /* 1 was answered */
        {1, 1, 1, 1000, 11, ANSWERS_REFUSED, DKV_TOO_LATE},
        {1, 2, 1, 1000, 11, ANSWERS_NEW, DKV_OK}, /* what it says of 1 is old */
        {1, 1, 1, 1000, 11, ANSWERS_REFUSED, DKV_TOO_LATE},
        {1, 3, 2, 1000, 12, ANSWERS_REPEATED, DKV_OK},
        {1, 9, 6, 1000, 12, ANSWERS_NEW, DKV_OK},
        {1, 5, 1, 1000, 13, ANSWERS_REFUSED, DKV_TOO_LATE},
        {1, 6, 1, 1000, 13, ANSWERS_REPEATED, DKV_OK},
        {1, 7, 1, 1000, 13, ANSWERS_NEW, DKV_OK},
    };
    PLAY(arrivals);
}
END_TEST

START_TEST(what_was_disowned_is_refused_though_its_slot_is_not_needed_yet)
{
    static const struct arrival arrivals[] = {
        {1, 1, 1, 1000, 10, ANSWERS_NEW, DKV_OK},
        {1, 3, 1, 1000, 10, ANSWERS_NEW, DKV_OK},
        {1, 5, 1, 1000, 10, ANSWERS_NEW, DKV_OK},
        {1, 5, 5, 1000, 11, ANSWERS_REPEATED, DKV_OK},
        {1, 1, 1, 1000, 11, ANSWERS_REFUSED, DKV_TOO_LATE},
        {1, 3, 1, 1000, 11, ANSWERS_REFUSED, DKV_TOO_LATE},
        {1, 5, 1, 1000, 11, ANSWERS_REPEATED, DKV_OK},
    };
    PLAY(arrivals);
}
END_TEST

START_TEST(a_copy_that_might_outlive_the_answer_is_refused)
{
    static const struct arrival arrivals[] = {
        {1, 1, 1, 0, 0, ANSWERS_REFUSED, DKV_TOO_LATE}, /* without a time */
        {1, 1, 1, 9, 10, ANSWERS_REFUSED, DKV_TOO_LATE},
        {1, 1, 1, 11 + KEPT, 10, ANSWERS_REFUSED, DKV_TOO_LATE},
        {1, 1, 1, 10 + KEPT, 10, ANSWERS_NEW, DKV_OK}, /* the last moment that is not too far */
        {1, 1, 1, 10 + KEPT, 10 + KEPT, ANSWERS_REPEATED, DKV_OK},
        {2, 1, 1, 10 + KEPT, 10 + KEPT, ANSWERS_NEW, DKV_OK}, /* and its own last moment */
        {3, 1, 1, UINT64_MAX, UINT64_MAX - 1, ANSWERS_NEW, DKV_OK},
    };
    PLAY(arrivals);
}
END_TEST

START_TEST(an_answer_goes_when_nobody_asked_for_it_in_time_and_its_copies_are_late_by_then)
{
    static const struct arrival arrivals[] = {
        {1, 1, 1, 10 + KEPT, 10, ANSWERS_NEW, DKV_OK},
        {2, 1, 1, 60 + KEPT, 10 + KEPT, ANSWERS_NEW, DKV_OK},
        {1, 1, 1, 10 + KEPT, 10 + KEPT, ANSWERS_REPEATED, DKV_OK}, /* is kept anew */
        {3, 1, 1, 10 + 2 * KEPT, 10 + 2 * KEPT, ANSWERS_NEW, DKV_OK},
        {1, 1, 1, 10 + KEPT, 10 + 2 * KEPT, ANSWERS_REPEATED, DKV_OK},
        {3, 2, 2, 11 + 3 * KEPT, 11 + 3 * KEPT, ANSWERS_NEW, DKV_OK}, /* sweeps 1 and 2 */
        {1, 1, 1, 10 + KEPT, 11 + 3 * KEPT, ANSWERS_REFUSED, DKV_TOO_LATE},
        {2, 1, 1, 60 + KEPT, 11 + 3 * KEPT, ANSWERS_REFUSED, DKV_TOO_LATE},
    };
    PLAY(arrivals);
}
END_TEST

START_TEST(what_a_client_disowned_is_refused_as_long_as_a_copy_can_be_good)
{
    static const struct arrival arrivals[] = {
        {1, 1, 1, 10 + LIFE, 10, ANSWERS_NEW, DKV_OK},
        {1, 2, 2, 20 + LIFE, 20, ANSWERS_NEW, DKV_OK},
        {2, 1, 1, 10 + KEPT, 10 + KEPT, ANSWERS_NEW, DKV_OK}, /* looks at 1 and lets it stay */
        {1, 1, 1, 10 + KEPT, 10 + KEPT, ANSWERS_REFUSED, DKV_TOO_LATE},
        {1, 1, 1, 20 + KEPT, 20 + KEPT, ANSWERS_REFUSED, DKV_TOO_LATE},
        {2, 2, 2, 21 + KEPT, 21 + KEPT, ANSWERS_NEW, DKV_OK}, /* forgets it */
        {1, 1, 1, 20 + KEPT, 21 + KEPT, ANSWERS_REFUSED, DKV_TOO_LATE},
    };
    PLAY(arrivals);
}
END_TEST

START_TEST(a_client_that_has_no_answers_left_is_known_as_long_as_a_copy_can_be_good)
{
    static const struct arrival arrivals[] = {
        {1, 1, 1, 10 + LIFE, 10, ANSWERS_NEW, DKV_OK},
        {1, 2, 2, KEPT + LIFE, KEPT, ANSWERS_NEW, DKV_OK},
        {1, 3, 3, 1, KEPT, ANSWERS_REFUSED, DKV_TOO_LATE},                /* disowns, and leaves no answer */
        {1, 2, 2, KEPT + LIFE, 11 + KEPT, ANSWERS_REFUSED, DKV_TOO_LATE}, /* its first write is due */
    };
    PLAY(arrivals);
}
END_TEST

START_TEST(a_sequence_that_cannot_be_is_refused_and_disowns_nothing)
{
    static const struct arrival arrivals[] = {
        {1, 1, 1, 1000, 10, ANSWERS_NEW, DKV_OK},
        {1, 0, 0, 1000, 10, ANSWERS_REFUSED, DKV_BAD_REQUEST},
        {1, 2, 3, 1000, 10, ANSWERS_REFUSED, DKV_BAD_REQUEST},
        {1, 2, UINT64_MAX, 1000, 10, ANSWERS_REFUSED, DKV_BAD_REQUEST},
        {1, 1, 1, 1000, 10, ANSWERS_REPEATED, DKV_OK},
        {1, UINT64_MAX, 1, 1000, 10, ANSWERS_NEW, DKV_OK},
        {1, UINT64_MAX, UINT64_MAX, 1000, 10, ANSWERS_REPEATED, DKV_OK},
        {1, 1, 1, 1000, 10, ANSWERS_REFUSED, DKV_TOO_LATE},
    };
    PLAY(arrivals);
}
END_TEST

START_TEST(every_part_of_an_answer_comes_back)
{
    static const struct state_result answers[] = {
        {.err = DKV_OK, .id = 1, .version = 7},
        {.err = DKV_NOT_FOUND},
        {.err = DKV_CONDITION, .id = 1, .version = UINT64_MAX},
        {.err = DKV_WRONG_SHARD},
        {.err = DKV_OK, .id = 1, .count = 500, .more = true},
        {.err = DKV_OK, .id = 1, .count = 1},
        {.err = DKV_OK, .id = 1, .more = true},
        {.err = DKV_OK, .id = 1, .version = 2, .value = {(const uint8_t *)"a\0b", 3}},
        {.err = DKV_OK, .id = 1, .version = 2, .value = {(const uint8_t *)"-9223372036854775808", 20}},
        {.err = DKV_OK, .id = 1, .version = 2, .value = {(const uint8_t *)"-9223372036854775808.", 21}},
    };
    struct answers *c = answers_new();
    for (size_t i = 0; i < sizeof answers / sizeof answers[0]; i++) {
        struct state_result out;
        struct write_id id = identity(1, i + 1, 1, 100);
        ck_assert_int_eq(answers_look(c, &id, 10, &out), ANSWERS_NEW);
        ck_assert_int_eq(answers_keep(c, &id, 10, &answers[i]), DKV_OK);
        for (unsigned again = 0; again < 2; again++) {
            ck_assert_int_eq(answers_look(c, &id, 11, &out), ANSWERS_REPEATED);
            ck_assert_int_eq(out.err, answers[i].err);
            ck_assert_uint_eq(out.id, answers[i].id);
            ck_assert_uint_eq(out.version, answers[i].version);
            ck_assert_uint_eq(out.count, answers[i].count);
            ck_assert(out.more == answers[i].more);
            ck_assert(out.repeated);
            ck_assert(slice_eq(out.value, answers[i].value));
        }
    }
    answers_free(c);
}
END_TEST

/* ---- the naive twin ----------------------------------------------------------------------------------- */

enum { TWIN_CLIENTS = 12, TWIN_WRITES = 400 };

struct twin_write {
    bool applied;
    uint64_t index;     /* of its first copy */
    uint64_t asked;     /* log time */
    uint64_t not_after; /* the latest that any copy of it has */
};

struct twin_client {
    struct twin_write writes[TWIN_WRITES + 1]; /* by sequence */
    uint64_t begun;                            /* the last */
    uint64_t lowest;                           /* unanswered, as the client has it */
    uint64_t told;                             /* the same, as the shard heard it */
};

struct twin {
    struct rng rng;
    struct answers *clients;
    struct tree_view *view; /* of clients, now and then: what it sees stays as it is */
    uint64_t seen;          /* in the view when it was opened */
    struct answers *other;  /* the same, but saved and loaded all the time */
    struct twin_client *client;
    uint64_t log_time;
    uint64_t index;
    uint64_t verdicts[3];
};

/* What a copy may be answered, by the words of answers.h. */
static void twin_judge(const struct twin *w, const struct twin_client *one, const struct write_id *id,
                       enum answers_verdict verdict, const struct state_result *out)
{
    const struct twin_write *write = &one->writes[id->sequence];
    bool late = id->not_after < w->log_time;
    if (write->applied) {
        ck_assert_int_ne(verdict, ANSWERS_NEW);
    }
    if (write->applied && id->sequence >= one->told && w->log_time <= write->asked + KEPT) {
        ck_assert_int_eq(verdict, ANSWERS_REPEATED);
    }
    if (!write->applied && id->sequence >= one->told && !late) {
        ck_assert_int_eq(verdict, ANSWERS_NEW);
    }
    if (verdict == ANSWERS_REPEATED) {
        ck_assert(write->applied);
        ck_assert_uint_eq(out->id, write->index);
        ck_assert_uint_eq(out->version, id->sequence);
        ck_assert(slice_eq(out->value, said(id->sequence)));
    }
    if (verdict == ANSWERS_REFUSED) {
        ck_assert_int_eq(out->err, DKV_TOO_LATE);
    }
}

/* One copy arrives at both tables. */
static void twin_offer(struct twin *w, uint64_t client, uint64_t sequence, uint64_t lowest)
{
    struct twin_client *one = &w->client[client];
    struct twin_write *write = &one->writes[sequence];
    struct state_result out;
    struct state_result same;
    uint64_t early = rng_below(&w->rng, 2) * rng_below(&w->rng, LIFE); /* a copy of a guess too low */
    uint64_t not_after = write->not_after > early ? write->not_after - early : 1;
    struct write_id id = identity(client, sequence, lowest, not_after);
    w->index++;
    one->told = lowest > one->told ? lowest : one->told;
    enum answers_verdict verdict = offer(w->clients, &id, w->log_time, w->index, &out);
    ck_assert_int_eq(offer(w->other, &id, w->log_time, w->index, &same), verdict);
    ck_assert_int_eq(same.err, out.err);
    ck_assert_uint_eq(same.id, out.id);
    twin_judge(w, one, &id, verdict, &out);
    w->verdicts[verdict]++;
    if (verdict == ANSWERS_NEW) {
        write->applied = true;
        write->index = w->index;
    }
    if (verdict != ANSWERS_REFUSED) {
        write->asked = w->log_time;
    }
}

/* A client begins a write: by the rules its copies are good for a life from now, and what it was told of log
 * time runs ahead by less than the margin. */
static uint64_t twin_begin(struct twin *w, struct twin_client *one)
{
    uint64_t sequence = ++one->begun;
    one->writes[sequence].not_after = w->log_time + LIFE + rng_below(&w->rng, KEPT - LIFE);
    return sequence;
}

static void twin_step(struct twin *w)
{
    uint64_t client = rng_below(&w->rng, TWIN_CLIENTS);
    struct twin_client *one = &w->client[client];
    if (one->begun < TWIN_WRITES && rng_below(&w->rng, 3) == 0) {
        uint64_t sequence = twin_begin(w, one);
        if (rng_below(&w->rng, 4) > 0) {
            twin_offer(w, client, sequence, one->lowest);
        }
        return;
    }
    if (one->begun == 0) {
        return;
    }
    uint64_t back = rng_below(&w->rng, rng_below(&w->rng, 2) == 0 ? 5 : one->begun);
    uint64_t sequence = one->begun - (back < one->begun ? back : 0);
    uint64_t told = sequence < one->lowest ? sequence : one->lowest; /* an old copy brings old words */
    twin_offer(w, client, sequence, told);
    if (rng_below(&w->rng, 2) == 0 && one->lowest <= one->begun) {
        one->lowest += rng_below(&w->rng, one->begun + 2 - one->lowest);
    }
}

static void twin_reload(struct twin *w)
{
    struct answers *copy = reloaded(w->other, w->index);
    answers_free(w->other);
    w->other = copy;
    table_ensure_same(answers_tree(w->clients), answers_tree(w->other));
    tree_check(answers_tree(w->clients));
}

static uint64_t twin_see(const struct tree_view *view)
{
    uint64_t hash = 0;
    struct tree_cursor at;
    tree_view_seek(view, (struct slice){0}, &at);
    for (const struct record *r = tree_next(&at); r != NULL; r = tree_next(&at)) {
        hash = 31 * hash + hash64(slice_of(r->bytes, (size_t)r->key_len + r->value_len));
    }
    return hash;
}

static void twin_open_view(struct twin *w)
{
    w->view = tree_view_open(answers_tree(w->clients));
    w->seen = twin_see(w->view);
}

static void twin_close_view(struct twin *w)
{
    ck_assert_uint_eq(twin_see(w->view), w->seen);
    while (!tree_view_close(answers_tree(w->clients), w->view)) {
    }
    w->view = NULL;
}

START_TEST(random_copies_are_applied_once_at_most_also_across_snapshots)
{
    struct twin w = {.rng = {table_seed()}, .clients = answers_new(), .other = answers_new(), .log_time = 1};
    w.client = mem_zalloc(TWIN_CLIENTS, sizeof *w.client);
    ck_assert_ptr_nonnull(w.client);
    for (size_t i = 0; i < TWIN_CLIENTS; i++) {
        w.client[i].lowest = 1;
    }
    for (unsigned step = 0; step < 30000; step++) {
        twin_step(&w);
        w.log_time += rng_below(&w.rng, rng_below(&w.rng, 40) == 0 ? KEPT : 500);
        if (rng_below(&w.rng, 100) == 0) {
            twin_reload(&w);
        }
        if (rng_below(&w.rng, 50) == 0) {
            (w.view == NULL ? twin_open_view : twin_close_view)(&w);
        }
    }
    if (w.view != NULL) {
        twin_close_view(&w);
    }
    twin_reload(&w);
    ck_assert_uint_gt(w.verdicts[ANSWERS_NEW], 1000); /* all of it was tried */
    ck_assert_uint_gt(w.verdicts[ANSWERS_REPEATED], 1000);
    ck_assert_uint_gt(w.verdicts[ANSWERS_REFUSED], 1000);
    answers_free(w.clients);
    answers_free(w.other);
    mem_free(w.client);
}
END_TEST

/* ---- bounds
 * ------------------------------------------------------------------------------------------------ */

START_TEST(a_full_table_refuses_new_clients_until_old_ones_are_forgotten)
{
    struct answers *c = answers_new();
    struct state_result out;
    for (uint64_t i = 0; i < SHARD_CLIENTS_MAX; i++) {
        struct write_id id = identity(i, 1, 1, 100);
        ck_assert_int_eq(offer(c, &id, 10, i + 1, &out), ANSWERS_NEW);
    }
    struct write_id late = identity(SHARD_CLIENTS_MAX, 1, 1, 100);
    ck_assert_int_eq(offer(c, &late, 10, 1u << 20, &out), ANSWERS_REFUSED);
    ck_assert_int_eq(out.err, DKV_LIMIT);
    struct write_id known = identity(7, 2, 2, 100);
    ck_assert_int_eq(offer(c, &known, 10, 1u << 20, &out), ANSWERS_NEW);
    struct write_id again = identity(8, 1, 1, 100);
    ck_assert_int_eq(offer(c, &again, 10, 1u << 20, &out), ANSWERS_REPEATED);
    late.not_after = 11 + KEPT;
    ck_assert_int_eq(offer(c, &late, 11 + KEPT, (1u << 20) + 1, &out), ANSWERS_NEW);
    ck_assert_uint_lt(answers_count(c), SHARD_CLIENTS_MAX);
    tree_check(answers_tree(c));
    answers_free(c);
}
END_TEST

START_TEST(a_client_that_only_asks_for_more_is_refused_until_it_disowns)
{
    struct answers *c = answers_new();
    struct state_result out;
    for (uint64_t i = 1; i <= CLIENT_ANSWERS_MAX; i++) {
        struct write_id id = identity(1, i, 1, 100);
        ck_assert_int_eq(offer(c, &id, 10, i, &out), ANSWERS_NEW);
    }
    struct write_id more = identity(1, CLIENT_ANSWERS_MAX + 1, 1, 100);
    ck_assert_int_eq(offer(c, &more, 10, 5000, &out), ANSWERS_REFUSED);
    ck_assert_int_eq(out.err, DKV_LIMIT);
    more.lowest_unanswered = CLIENT_ANSWERS_MAX + 1;
    uint64_t before = answers_memory(c);
    for (uint64_t i = 0; i < CLIENT_ANSWERS_MAX / 16; i++) { /* a part of the rests each time */
        uint64_t records = tree_keys(answers_tree(c));
        ck_assert_int_eq(offer(c, &more, 10, 5000 + i, &out), ANSWERS_NEW);
        ck_assert_uint_le(records, tree_keys(answers_tree(c)) + 64);
        more.sequence++;
        more.lowest_unanswered++;
    }
    ck_assert_uint_lt(answers_memory(c), before / 1000);
    answers_free(c);
}
END_TEST

START_TEST(a_client_that_disowns_much_takes_less_memory_at_once)
{
    struct answers *c = answers_new();
    struct state_result out;
    for (uint64_t i = 1; i < 2000; i += 2) { /* short answers */
        struct write_id id = identity(1, i, 1, 100);
        ck_assert_int_eq(offer(c, &id, 10, i, &out), ANSWERS_NEW);
    }
    uint64_t before = answers_memory(c);
    struct write_id one = identity(1, 2001, 2001, 100);
    ck_assert_int_eq(offer(c, &one, 11, 2001, &out), ANSWERS_NEW); /* else a full table stays full */
    ck_assert_uint_lt(answers_memory(c), before / 100);
    ck_assert_int_eq(offer(c, &one, 11, 2002, &out), ANSWERS_REPEATED);
    answers_free(c);
}
END_TEST

START_TEST(a_client_with_a_full_window_may_write_as_soon_as_it_disowns_one)
{
    struct answers *c = answers_new();
    struct state_result out;
    for (uint64_t i = 0; i <= CLIENT_ANSWERS_MAX; i++) { /* short answers */
        struct write_id id = identity(1, 2 * i + 1, i < CLIENT_ANSWERS_MAX ? 1 : 2, 100);
        ck_assert_int_eq(offer(c, &id, 10, i + 1, &out), ANSWERS_NEW);
    }
    answers_free(c);
}
END_TEST

START_TEST(answers_have_a_bound_in_bytes)
{
    static uint8_t large[VALUE_BYTES_MAX];
    struct answers *c = answers_new();
    struct state_result out;
    uint64_t taken = 0;
    for (; taken <= 2 * ANSWERS_BYTES_MAX / VALUE_BYTES_MAX; taken++) {
        struct write_id id = identity(taken, 1, 1, 100);
        if (answers_look(c, &id, 10, &out) != ANSWERS_NEW) {
            break;
        }
        out = (struct state_result){.id = 1, .version = 1, .value = slice_of(large, sizeof large)};
        ck_assert_int_eq(answers_keep(c, &id, 10, &out), DKV_OK);
    }
    ck_assert_int_eq(out.err, DKV_LIMIT);
    ck_assert_uint_eq(taken, ANSWERS_BYTES_MAX / VALUE_BYTES_MAX);
    ck_assert_uint_le(answers_memory(c), ANSWERS_BYTES_MAX + VALUE_BYTES_MAX + 65536);
    answers_free(c);
}
END_TEST

START_TEST(silent_clients_are_forgotten_a_few_at_a_time)
{
    struct answers *c = answers_new();
    struct state_result out;
    for (uint64_t i = 1; i <= 1000; i++) {
        struct write_id id = identity(i, 1, 1, 100);
        ck_assert_int_eq(offer(c, &id, 10, i, &out), ANSWERS_NEW);
    }
    for (uint64_t i = 1; i <= 300; i++) {
        struct write_id id = identity(0, i, i, 100 + KEPT);
        uint64_t before = answers_count(c);
        ck_assert_int_eq(offer(c, &id, 50 + KEPT, 1000 + i, &out), ANSWERS_NEW);
        ck_assert_uint_le(before - answers_count(c) + (i == 1), 4); /* none waits for all of it */
    }
    ck_assert_uint_eq(answers_count(c), 1);
    ck_assert_uint_eq(tree_keys(answers_tree(c)), 2);
    answers_free(c);
}
END_TEST

START_TEST(a_silent_client_with_many_long_answers_leaves_none_of_them_behind)
{
    struct answers *c = answers_new();
    struct state_result out;
    for (uint64_t i = 1; i <= 500; i++) {
        struct write_id id = identity(1, 2 * i, 1, 100);
        ck_assert_int_eq(offer(c, &id, 10, i, &out), ANSWERS_NEW);
    }
    for (uint64_t i = 1; i <= 10; i++) {
        struct write_id id = identity(2, 2 * i + 1, 1, 100 + KEPT);
        ck_assert_int_eq(offer(c, &id, 50 + KEPT, 500 + i, &out), ANSWERS_NEW);
        answers_free(reloaded(c, 500 + i));
    }
    ck_assert_uint_eq(tree_keys(answers_tree(c)), 1);
    answers_free(c);
}
END_TEST

START_TEST(a_busy_client_does_not_keep_a_silent_one_from_being_forgotten)
{
    struct answers *c = answers_new();
    struct state_result out;
    for (uint64_t client = 1; client <= 2; client++) {
        struct write_id id = identity(client, 1, 1, 100);
        ck_assert_int_eq(offer(c, &id, 10 * client, client, &out), ANSWERS_NEW);
    }
    for (uint64_t i = 2; i <= 6; i++) {
        struct write_id id = identity(1, i, i, i * KEPT / 4 + LIFE);
        ck_assert_int_eq(offer(c, &id, i * KEPT / 4, 1 + i, &out), ANSWERS_NEW);
    }
    ck_assert_uint_eq(answers_count(c), 1);
    answers_free(c);
}
END_TEST

START_TEST(every_failed_allocation_is_told)
{
    dkv_err err = DKV_NO_MEMORY;
    for (int n = 0; err != DKV_OK; n++) {
        ck_assert_int_lt(n, 100);
        struct write_id id = identity(1, 4, 4, 100);
        struct state_result out = {0};
        struct answers *c = answers_new();
        struct write_id first = identity(1, 2, 2, 100);
        ck_assert_int_eq(offer(c, &first, 10, 1, &out), ANSWERS_NEW);
        struct tree_view *view = tree_view_open(answers_tree(c)); /* so that deleting needs memory, too */
        mem_fail_after(n);
        enum answers_verdict verdict = answers_look(c, &id, 10, &out);
        out.value = said(id.sequence);
        err = verdict == ANSWERS_NEW ? answers_keep(c, &id, 10, &out) : out.err;
        mem_fail_after(-1);
        ck_assert(err == DKV_OK || err == DKV_NO_MEMORY);
        while (!tree_view_close(answers_tree(c), view)) {
        }
        tree_check(answers_tree(c));
        answers_free(c);
    }
    struct answers *c = NULL;
    for (int n = 0; c == NULL; n++) {
        ck_assert_int_lt(n, 10);
        mem_fail_after(n);
        c = answers_new();
        mem_fail_after(-1);
    }
    answers_free(c);
}
END_TEST

/* ---- bad records
 * ------------------------------------------------------------------------------------------- */

/* A sound table of index 9: one client, three answers, the second with a rest. Then one record in it is
 * another one. */
struct spoil {
    const char *key; /* 16 or 24 bytes, or none that is legal */
    size_t key_len;
    const char *value;
    size_t value_len;
    struct table_record numbers;
};

#define NAME   "\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1"
#define SEQ(n) NAME "\0\0\0\0\0\0\0" n
#define U64(n) n "\0\0\0\0\0\0\0"
#define VALUE  "12345678901234567890"
#define NONE   "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
/* lowest, time, due, answers, rests */
#define HEAD(answers, rests) U64("\1") U64("\1") U64("\1") answers "\0\0\0" rests "\0\0\0"
/* time, sequence, id, version, err, length, value */
#define SLOT(sequence, id, err, len, value) U64("\1") U64(sequence) U64(id) U64("\1") err len value
#define FIRST                               SLOT("\1", "\1", "\0", "\24", VALUE)
#define SECOND                              SLOT("\2", "\11", "\0", "\377", NONE)
#define THIRD                               SLOT("\3", "\1", "\0", "\0", NONE)
#define FREE                                U64("\0") U64("\0") U64("\0") U64("\0") "\0\0" NONE
#define REST                                U64("\5") "\1" /* count, more */
#define TEXT(s)                             s, sizeof(s) - 1

static dkv_err load_spoiled(const struct spoil *s)
{
    static const struct spoil sound[] = {
        {TEXT(NAME), TEXT(HEAD("\3", "\1") FIRST SECOND THIRD FREE), {.version = 1}},
        {TEXT(SEQ("\2")), TEXT(REST), {.version = 1}},
    };
    struct answers *c = answers_new();
    for (size_t i = 0; i <= 2; i++) {
        const struct spoil *from = i < 2 ? &sound[i] : s;
        if (from != NULL) {
            struct table_record r = from->numbers;
            r.key = slice_of(from->key, from->key_len);
            r.value = slice_of(from->value, from->value_len);
            table_put(answers_tree(c), &r);
        }
    }
    dkv_err err = answers_loaded(c, 9);
    answers_free(c);
    return err;
}

START_TEST(a_record_that_cannot_be_is_refused)
{
    static const struct spoil cases[] = {
        {TEXT(""), TEXT(""), {.version = 1}},
        {TEXT("short"), TEXT(HEAD("\0", "\0") FREE), {.version = 1}},
        {TEXT(NAME), TEXT(HEAD("\3", "\1") FIRST SECOND THIRD FREE), {.version = 2}},
        {TEXT(NAME), TEXT(HEAD("\3", "\1") FIRST SECOND THIRD FREE), {.version = 1, .id = 1}},
        {TEXT(NAME), TEXT(HEAD("\3", "\1") FIRST SECOND THIRD FREE), {.version = 1, .expires = 1}},
        {TEXT(NAME), TEXT(HEAD("\3", "\1") FIRST SECOND THIRD FREE "x"), {.version = 1}},
        {TEXT(NAME), TEXT(HEAD("\3", "\1")), {.version = 1}},
        {TEXT(NAME), TEXT(HEAD("\3", "\1") FIRST SECOND THIRD), {.version = 1}}, /* slots double */
        {TEXT(NAME), TEXT(HEAD("\2", "\1") FIRST SECOND THIRD FREE), {.version = 1}},
        {TEXT(NAME), TEXT(HEAD("\4", "\1") FIRST SECOND THIRD FREE), {.version = 1}},
        {TEXT(NAME), TEXT(HEAD("\5", "\1") FIRST SECOND THIRD FREE), {.version = 1}},
        {TEXT(NAME), TEXT(HEAD("\3", "\0") FIRST SECOND THIRD FREE), {.version = 1}},
        {TEXT(NAME), TEXT(HEAD("\3", "\2") FIRST SECOND THIRD FREE), {.version = 1}},
        {TEXT(NAME),
         TEXT(U64("\1") U64("\1") "\0\0\0\0\0\0\0\1\3\0\0\0\1\0\0\0" FIRST SECOND THIRD FREE),
         {.version = 1}}, /* due beyond its end */
        {TEXT(NAME),
         TEXT(HEAD("\3", "\1") FIRST SECOND SLOT("\2", "\1", "\0", "\0", NONE) FREE),
         {.version = 1}},
        {TEXT(NAME), TEXT(HEAD("\3", "\1") THIRD SECOND FIRST FREE), {.version = 1}},
        {TEXT(NAME),
         TEXT(HEAD("\3", "\1") SLOT("\0", "\1", "\0", "\0", NONE) SECOND THIRD FREE),
         {.version = 1}},
        {TEXT(NAME),
         TEXT(HEAD("\3", "\1") SLOT("\1", "\12", "\0", "\0", NONE) SECOND THIRD FREE),
         {.version = 1}}, /* a later id */
        {TEXT(NAME),
         TEXT(HEAD("\3", "\1") SLOT("\1", "\1", "\1", "\0", NONE) SECOND THIRD FREE),
         {.version = 1}},
        {TEXT(NAME),
         TEXT(HEAD("\3", "\1") SLOT("\1", "\1", "\0", "\25", VALUE) SECOND THIRD FREE),
         {.version = 1}},
        {TEXT(NAME),
         TEXT(HEAD("\3", "\2") SLOT("\1", "\1", "\0", "\377", NONE) SECOND THIRD FREE),
         {.version = 1}}, /* no rest */
        {TEXT(NAME),
         TEXT(HEAD("\3", "\2") FIRST SECOND SLOT("\3", "\1", "\0", "\377", NONE) FREE),
         {.version = 1}},
        {TEXT(NAME),
         TEXT(HEAD("\3", "\1") FIRST SLOT("\2", "\1", "\0", "\0", NONE) SLOT("\3", "\1", "\0", "\377", NONE)
                  FREE),
         {.version = 1}}, /* the rest of another answer */
        {TEXT(SEQ("\2")), TEXT(REST), {.version = 1, .id = 1}},
        {TEXT(SEQ("\2")), TEXT(U64("\5")), {.version = 1}},
        {TEXT(SEQ("\2")), TEXT(U64("\5") "\2"), {.version = 1}},
        {TEXT(SEQ("\1")), TEXT(REST), {.version = 1}}, /* of an answer that has none */
        {TEXT(SEQ("\3")), TEXT(REST), {.version = 1}},
        {TEXT("another client: its rest"), TEXT(REST), {.version = 1}},
    };
    ck_assert_int_eq(load_spoiled(NULL), DKV_OK);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ck_assert_msg(load_spoiled(&cases[i]) == DKV_MALFORMED, "case %zu", i);
    }
}
END_TEST

Suite *answers_suite(void)
{
    Suite *s = suite_create("answers");
    TCase *t = tcase_create("answers");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, a_copy_of_a_write_hears_what_the_first_one_was_answered);
    tcase_add_test(t, pipelined_writes_may_come_in_any_order);
    tcase_add_test(t, what_was_disowned_is_refused_though_its_slot_is_not_needed_yet);
    tcase_add_test(t, a_copy_that_might_outlive_the_answer_is_refused);
    tcase_add_test(t, an_answer_goes_when_nobody_asked_for_it_in_time_and_its_copies_are_late_by_then);
    tcase_add_test(t, what_a_client_disowned_is_refused_as_long_as_a_copy_can_be_good);
    tcase_add_test(t, a_client_that_has_no_answers_left_is_known_as_long_as_a_copy_can_be_good);
    tcase_add_test(t, a_sequence_that_cannot_be_is_refused_and_disowns_nothing);
    tcase_add_test(t, every_part_of_an_answer_comes_back);
    tcase_add_test(t, random_copies_are_applied_once_at_most_also_across_snapshots);
    tcase_add_test(t, a_full_table_refuses_new_clients_until_old_ones_are_forgotten);
    tcase_add_test(t, a_client_that_only_asks_for_more_is_refused_until_it_disowns);
    tcase_add_test(t, a_client_that_disowns_much_takes_less_memory_at_once);
    tcase_add_test(t, a_client_with_a_full_window_may_write_as_soon_as_it_disowns_one);
    tcase_add_test(t, answers_have_a_bound_in_bytes);
    tcase_add_test(t, silent_clients_are_forgotten_a_few_at_a_time);
    tcase_add_test(t, a_silent_client_with_many_long_answers_leaves_none_of_them_behind);
    tcase_add_test(t, a_busy_client_does_not_keep_a_silent_one_from_being_forgotten);
    tcase_add_test(t, every_failed_allocation_is_told);
    tcase_add_test(t, a_record_that_cannot_be_is_refused);
    suite_add_tcase(s, t);
    return s;
}
