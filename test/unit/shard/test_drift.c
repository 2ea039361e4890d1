/* test_drift.c - counting what replicas say of their states, and the bytes they say it in. */
#include "shard/drift_vote.h"
#include "shard/drift_wire.h"
#include "unit/shard/suites.h"

#define A 0xAAull
#define B 0xBBull
#define C 0xCCull

/* answers: by voter from 1 on; 0: none. others: answers of replicas that do not vote. */
static const struct {
    const char *says;
    size_t voters;
    uint64_t answers[REPLICAS_MAX];
    uint64_t others[2];
    bool late;
    enum drift_outcome outcome;
    uint64_t hash;
} counts[] = {
    {"nobody answered yet", 3, {0}, {0}, false, DRIFT_OPEN, 0},
    {"nobody answered", 3, {0}, {0}, true, DRIFT_SILENT, 0},
    {"one of three", 3, {A}, {0}, false, DRIFT_OPEN, 0},
    {"one of three and no more to come", 3, {A}, {0}, true, DRIFT_SILENT, 0},
    {"two of three are a majority", 3, {A, A}, {0}, false, DRIFT_AGREED, A},
    {"two of three, whoever is missing", 3, {0, A, A}, {0}, true, DRIFT_AGREED, A},
    {"all equal", 3, {A, A, A}, {0}, false, DRIFT_AGREED, A},
    {"the last one differs", 3, {A, A, B}, {0}, false, DRIFT_AGREED, A},
    {"the first one, perhaps the leader, differs", 3, {B, A, A}, {0}, false, DRIFT_AGREED, A},
    {"one each of three", 3, {A, B, C}, {0}, false, DRIFT_SPLIT, 0},
    {"one against one, the third may decide", 3, {A, B}, {0}, false, DRIFT_OPEN, 0},
    {"one against one, the third will not", 3, {A, B}, {0}, true, DRIFT_SPLIT, 0},
    {"three of five", 5, {A, A, A}, {0}, false, DRIFT_AGREED, A},
    {"three against two", 5, {B, A, B, A, A}, {0}, false, DRIFT_AGREED, A},
    {"two against two, the fifth may decide", 5, {A, A, B, B}, {0}, false, DRIFT_OPEN, 0},
    {"two against two, the fifth will not", 5, {A, A, B, B}, {0}, true, DRIFT_SPLIT, 0},
    {"two, two and one", 5, {A, A, B, B, C}, {0}, false, DRIFT_SPLIT, 0},
    {"two, one and one: the fifth may decide", 5, {A, A, B, C}, {0}, false, DRIFT_OPEN, 0},
    {"one each of three, two missing: they may still make three", 5, {A, B, C}, {0}, false, DRIFT_OPEN, 0},
    {"one each of four: the fifth makes no majority", 5, {A, B, C, 0xDD}, {0}, false, DRIFT_SPLIT, 0},
    {"two equal ones of five and no more to come", 5, {A, A}, {0}, true, DRIFT_SILENT, 0},
    {"a sole voter is its own majority", 1, {A}, {0}, false, DRIFT_AGREED, A},
    {"two voters have to agree", 2, {A}, {0}, false, DRIFT_OPEN, 0},
    {"two voters that differ", 2, {A, B}, {0}, false, DRIFT_SPLIT, 0},
    {"half of four is no majority", 4, {A, A, B, B}, {0}, false, DRIFT_SPLIT, 0},
    {"standbys do not count for anyone", 3, {A}, {A, A}, false, DRIFT_OPEN, 0},
    {"nor against anyone", 3, {A, A, 0}, {B, B}, true, DRIFT_AGREED, A},
};

START_TEST(a_majority_of_the_voters_decides_and_nothing_less)
{
    uint64_t voters[REPLICAS_MAX] = {0};
    struct drift_votes v = {.n = 0};
    uint64_t hash = 0;
    for (size_t i = 0; i < 2; i++) {
        if (counts[_i].others[i] != 0) {
            drift_vote(&v, 100 + i, counts[_i].others[i]);
        }
    }
    for (size_t i = 0; i < counts[_i].voters; i++) {
        voters[i] = i + 1;
        if (counts[_i].answers[i] != 0) {
            drift_vote(&v, i + 1, counts[_i].answers[i]);
        }
    }
    enum drift_outcome outcome = drift_count(&v, voters, counts[_i].voters, counts[_i].late, &hash);
    ck_assert_msg(outcome == counts[_i].outcome, "%s: %d", counts[_i].says, (int)outcome);
    ck_assert_msg(outcome != DRIFT_AGREED || hash == counts[_i].hash, "%s", counts[_i].says);
}
END_TEST

START_TEST(the_first_answer_of_a_replica_counts_and_one_too_many_does_not)
{
    static const uint64_t voters[] = {1, 2, 3};
    struct drift_votes v = {.n = 0};
    uint64_t hash = 0;
    drift_vote(&v, 1, A);
    drift_vote(&v, 1, B);
    drift_vote(&v, 1, A); /* reports are repeated */
    ck_assert_int_eq(drift_count(&v, voters, 3, false, &hash), DRIFT_OPEN);
    drift_vote(&v, 2, A);
    ck_assert_int_eq(drift_count(&v, voters, 3, false, &hash), DRIFT_AGREED);
    ck_assert_uint_eq(hash, A);
    for (uint64_t i = 10; i < 30; i++) {
        drift_vote(&v, i, C);
    }
    ck_assert_uint_eq(v.n, REPLICAS_MAX);
}
END_TEST

/* ---- bytes -------------------------------------------------------------------------------------------- */

typedef void (*put_fn)(struct buf *out, uint64_t first);
typedef dkv_err (*take_fn)(struct slice in, struct buf *again);

static void put_verdict(struct buf *out, uint64_t first)
{
    drift_verdict_encode(&(struct drift_verdict){.index = first, .hash = A}, out);
}

static dkv_err take_verdict(struct slice in, struct buf *again)
{
    struct drift_verdict v;
    dkv_err err = drift_verdict_decode(in, &v);
    if (err == DKV_OK) {
        drift_verdict_encode(&v, again);
    }
    return err;
}

static void put_report(struct buf *out, uint64_t first)
{
    drift_report_encode(&(struct drift_report){.group = 7, .replica = first, .index = first, .hash = B}, out);
}

static dkv_err take_report(struct slice in, struct buf *again)
{
    struct drift_report r;
    dkv_err err = drift_report_decode(in, &r);
    if (err == DKV_OK) {
        drift_report_encode(&r, again);
    }
    return err;
}

static void put_plea(struct buf *out, uint64_t first)
{
    drift_plea_encode(&(struct drift_plea){.group = 7, .replica = first, .least = first}, out);
}

static dkv_err take_plea(struct slice in, struct buf *again)
{
    struct drift_plea p;
    dkv_err err = drift_plea_decode(in, &p);
    if (err == DKV_OK) {
        drift_plea_encode(&p, again);
    }
    return err;
}

static void put_note(struct buf *out, uint64_t first)
{
    drift_note_encode(first, out);
}

static dkv_err take_note(struct slice in, struct buf *again)
{
    uint64_t doubt = 0;
    dkv_err err = drift_note_decode(in, &doubt);
    if (err == DKV_OK) {
        drift_note_encode(doubt, again);
    }
    return err;
}

static const struct {
    put_fn put;
    take_fn take;
    dkv_err zero; /* what a 0 in its first number means */
} forms[] = {
    {put_verdict, take_verdict, DKV_MALFORMED},
    {put_report, take_report, DKV_MALFORMED},
    {put_plea, take_plea, DKV_MALFORMED},
    {put_note, take_note, DKV_OK},
};

START_TEST(what_is_said_is_read_again_and_nothing_shorter_or_longer)
{
    struct buf bytes = {0};
    struct buf again = {0};
    forms[_i].put(&bytes, 0x0102030405060708ull);
    ck_assert_int_eq(forms[_i].take(buf_slice(&bytes), &again), DKV_OK);
    ck_assert(slice_eq(buf_slice(&bytes), buf_slice(&again)));
    for (size_t len = 0; len < bytes.len; len++) {
        ck_assert_int_eq(forms[_i].take(slice_of(bytes.data, len), &again), DKV_MALFORMED);
    }
    buf_put_u8(&bytes, 0);
    ck_assert_int_eq(forms[_i].take(buf_slice(&bytes), &again), DKV_MALFORMED);
    buf_reset(&bytes);
    forms[_i].put(&bytes, 0);
    ck_assert_int_eq(forms[_i].take(buf_slice(&bytes), &again), forms[_i].zero);
    buf_fini(&bytes);
    buf_fini(&again);
}
END_TEST

START_TEST(a_group_no_cluster_has_is_refused)
{
    struct buf bytes = {0};
    struct buf again = {0};
    drift_report_encode(&(struct drift_report){.group = SHARDS_MAX, .replica = 1, .index = 1}, &bytes);
    ck_assert_int_eq(take_report(buf_slice(&bytes), &again), DKV_MALFORMED);
    buf_reset(&bytes);
    drift_plea_encode(&(struct drift_plea){.group = SHARDS_MAX, .replica = 1, .least = 1}, &bytes);
    ck_assert_int_eq(take_plea(buf_slice(&bytes), &again), DKV_MALFORMED);
    buf_fini(&bytes);
    buf_fini(&again);
}
END_TEST

Suite *drift_suite(void)
{
    Suite *suite = suite_create("drift");
    TCase *tc = tcase_create("drift");
    tcase_add_loop_test(tc, a_majority_of_the_voters_decides_and_nothing_less, 0,
                        (int)(sizeof counts / sizeof counts[0]));
    tcase_add_test(tc, the_first_answer_of_a_replica_counts_and_one_too_many_does_not);
    tcase_add_loop_test(tc, what_is_said_is_read_again_and_nothing_shorter_or_longer, 0,
                        (int)(sizeof forms / sizeof forms[0]));
    tcase_add_test(tc, a_group_no_cluster_has_is_refused);
    suite_add_tcase(suite, tc);
    return suite;
}
