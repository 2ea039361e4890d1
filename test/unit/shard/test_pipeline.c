/* test_pipeline.c - how many pieces of a snapshot are under way over links of any length and width. */
#include "shard/pipeline.h"

#include "unit/shard/suites.h"

#define PIECE   1000u
#define PIECES  400u
#define SLOW_MS 333u

struct path {
    uint64_t trip_ms;  /* there and back */
    uint64_t piece_ms; /* for which a piece fills it */
    bool is_untimed;
};

struct transfer {
    uint64_t ms;
    unsigned most; /* under way at once, in its second half */
};

/* PIECES more, each asked for as soon as there is room. */
static struct transfer transfer(struct pipeline *p, struct path path)
{
    struct transfer t = {0};
    uint64_t arrives_ms[PIECES] = {0};
    uint64_t last_ms = 0;
    unsigned asked = 0;
    for (unsigned i = 0; i < PIECES; i++) {
        while (asked < PIECES && pipeline_has_room(p)) {
            pipeline_ask(p, PIECE, t.ms);
            last_ms = (t.ms + path.trip_ms > last_ms ? t.ms + path.trip_ms : last_ms) + path.piece_ms;
            arrives_ms[asked++] = last_ms;
        }
        t.most = i >= PIECES / 2 && p->n > t.most ? p->n : t.most;
        t.ms = arrives_ms[i];
        pipeline_receive(p, PIECE, !path.is_untimed, t.ms);
    }
    return t;
}

static const struct path far = {.trip_ms = 75, .piece_ms = 4};

static const struct {
    struct path path;
    unsigned most;
    uint64_t each_ms; /* at most, on average */
} paths[] = {
    {{75, 4, false}, SNAPSHOT_PIPELINE_MAX, 11},  /* long and wide */
    {{300, 4, false}, SNAPSHOT_PIPELINE_MAX, 42}, /* round the world */
    {{75, 40, false}, 5, 41},                     /* three would fill it */
    {{1, 200, false}, 2, 201},                    /* narrow: a second one is tried */
    {{1, 400, false}, 1, 401},                    /* too narrow for that */
    {{75, 4, true}, 1, 79},                       /* nothing is known of it */
};

START_TEST(a_link_is_filled_and_little_waits_in_front_of_it)
{
    struct pipeline p = {.slow_ms = SLOW_MS};
    struct transfer t = transfer(&p, paths[_i].path);
    ck_assert_uint_eq(t.most, paths[_i].most);
    ck_assert_uint_le(t.ms, PIECES * paths[_i].each_ms);
}
END_TEST

START_TEST(it_follows_a_link_that_becomes_narrow_and_wide_again)
{
    struct pipeline p = {.slow_ms = SLOW_MS};
    ck_assert_uint_eq(transfer(&p, far).most, SNAPSHOT_PIPELINE_MAX);
    ck_assert_uint_eq(transfer(&p, (struct path){.trip_ms = 75, .piece_ms = 200}).most, 1);
    ck_assert_uint_eq(transfer(&p, far).most, SNAPSHOT_PIPELINE_MAX);
}
END_TEST

START_TEST(behind_a_very_slow_piece_all_others_are_waited_for)
{
    struct pipeline p = {.slow_ms = SLOW_MS};
    (void)transfer(&p, far);
    while (pipeline_has_room(&p)) {
        pipeline_ask(&p, PIECE, 0);
    }
    pipeline_receive(&p, (SNAPSHOT_PIPELINE_MAX - 2) * (uint64_t)PIECE, true, 80);
    pipeline_receive(&p, PIECE, true, 1000);
    ck_assert(!pipeline_has_room(&p));
}
END_TEST

START_TEST(after_a_reset_it_begins_with_one_and_learns_the_link_anew)
{
    struct pipeline p = {.slow_ms = SLOW_MS};
    (void)transfer(&p, far);
    pipeline_ask(&p, PIECE, 0);
    pipeline_reset(&p);
    ck_assert_uint_eq(pipeline_end(&p), PIECES * PIECE);
    pipeline_ask(&p, PIECE, 0);
    ck_assert(!pipeline_has_room(&p));
    pipeline_receive(&p, PIECE, true, 200);
    ck_assert_uint_eq(transfer(&p, (struct path){.trip_ms = 200}).most, SNAPSHOT_PIPELINE_MAX);
}
END_TEST

START_TEST(what_was_asked_for_may_come_in_other_portions)
{
    struct pipeline p = {.slow_ms = SLOW_MS};
    (void)transfer(&p, far);
    pipeline_ask(&p, PIECE, 0);
    pipeline_ask(&p, PIECE, 0);
    pipeline_receive(&p, PIECE - 1, true, 80);
    ck_assert_uint_eq(p.n, 2);
    pipeline_receive(&p, PIECE + 1, true, 80);
    ck_assert_uint_eq(p.n, 0);
    ck_assert_uint_eq(pipeline_end(&p), (PIECES + 2) * PIECE);
}
END_TEST

Suite *pipeline_suite(void)
{
    Suite *s = suite_create("pipeline");
    TCase *t = tcase_create("pipeline");
    tcase_add_loop_test(t, a_link_is_filled_and_little_waits_in_front_of_it, 0,
                        sizeof paths / sizeof paths[0]);
    tcase_add_test(t, it_follows_a_link_that_becomes_narrow_and_wide_again);
    tcase_add_test(t, behind_a_very_slow_piece_all_others_are_waited_for);
    tcase_add_test(t, after_a_reset_it_begins_with_one_and_learns_the_link_anew);
    tcase_add_test(t, what_was_asked_for_may_come_in_other_portions);
    suite_add_tcase(s, t);
    return s;
}
