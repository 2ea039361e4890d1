/* test_silence.c - a peer whose links stand is silent when nothing comes from it, and only then. */
#include "world.h"

#include "lib/asserts.h"
#include "peer/queue.h"

Suite *silence_suite(void);

#define PATIENCE_MS ((uint64_t)LINK_ALIVE_MISSED_MAX * LINK_ALIVE_MS)
#define STEP_MS     100u

static struct world w;
static struct pipe *to_n2; /* what n1 dialed */
static struct pipe *to_n1;

/* Programs of these feature levels meet, at the beginning of a period. */
static void meet(uint32_t level_1, uint32_t level_2)
{
    world_init(&w);
    w.n1.self.feature_level = level_1;
    w.n2.self.feature_level = level_2;
    peers_set_identity(w.n1.peers, &w.n1.self);
    peers_set_identity(w.n2.peers, &w.n2.self);
    to_n2 = world_connect(&w, &w.n1);
    to_n1 = world_connect(&w, &w.n2);
    world_run(&w);
    buf_reset(&w.n1.log);
    buf_reset(&w.n2.log);
}

static void teardown(void)
{
    world_fini(&w);
}

/* Node 2 is frozen for so long. */
static void pass_alone(uint64_t ms)
{
    for (uint64_t end = w.now_ms + ms; w.now_ms < end;) {
        w.now_ms += STEP_MS;
        side_tick(&w, &w.n1);
        peers_flush(w.n1.peers);
    }
}

START_TEST(nodes_that_have_nothing_to_say_are_not_silent)
{
    meet(FRAME_ALIVE_LEVEL, FRAME_ALIVE_LEVEL);
    for (uint64_t ms = 0; ms < 3 * PATIENCE_MS; ms += STEP_MS) {
        world_pass(&w, STEP_MS);
        ck_assert(!peers_is_silent(w.n1.peers, 2) && !peers_is_silent(w.n2.peers, 1));
    }
    side_says(&w.n1, "");
    ck_assert_uint_eq(peers_deadline(w.n1.peers), w.now_ms + LINK_ALIVE_MS);
}
END_TEST

START_TEST(a_frozen_node_is_silent_until_it_goes_on)
{
    meet(FRAME_ALIVE_LEVEL, FRAME_ALIVE_LEVEL);
    pass_alone(PATIENCE_MS + LINK_ALIVE_MS - STEP_MS);
    ck_assert(!peers_is_silent(w.n1.peers, 2));
    pass_alone(STEP_MS);
    ck_assert(peers_is_silent(w.n1.peers, 2) && peers_up(w.n1.peers, 2));
    pass_alone(3 * PATIENCE_MS);
    ck_assert(peers_is_silent(w.n1.peers, 2));
    side_tick(&w, &w.n2);
    ck_assert(!peers_is_silent(w.n2.peers, 1)); /* though it has not read yet what came meanwhile */
    world_run(&w);
    ck_assert(!peers_is_silent(w.n1.peers, 2));
    side_says(&w.n1, "");
}
END_TEST

START_TEST(a_frame_that_takes_long_to_come_is_no_silence)
{
    meet(FRAME_ALIVE_LEVEL, FRAME_ALIVE_LEVEL);
    side_send(&w, &w.n2, "slow", false);
    peers_flush(w.n2.peers);
    for (unsigned i = 0; i < 3 * LINK_ALIVE_MISSED_MAX; i++) {
        pass_alone(LINK_ALIVE_MS);
        ck_assert(!peers_is_silent(w.n1.peers, 2));
        ck_assert(pipe_deliver(to_n1, PIPE_B, 1));
    }
    side_says(&w.n1, "");
}
END_TEST

START_TEST(a_link_that_is_down_or_new_is_not_silent)
{
    meet(FRAME_ALIVE_LEVEL, FRAME_ALIVE_LEVEL);
    pass_alone(2 * PATIENCE_MS);
    pipe_break(to_n2);
    world_run(&w);
    ck_assert(!peers_is_silent(w.n1.peers, 2) && !peers_up(w.n1.peers, 2));
    pass_alone(STEP_MS);
    world_connect(&w, &w.n1);
    world_run(&w);
    pass_alone(PATIENCE_MS);
    ck_assert(!peers_is_silent(w.n1.peers, 2) && peers_up(w.n1.peers, 2));
}
END_TEST

/* It would close the connection. */
START_TEST(an_older_program_is_neither_told_nor_waited_for)
{
    meet(FRAME_ALIVE_LEVEL, FRAME_ALIVE_LEVEL - 1);
    ck_assert_uint_eq(peers_deadline(w.n2.peers), UINT64_MAX);
    pass_alone(3 * PATIENCE_MS);
    ck_assert(!peers_is_silent(w.n1.peers, 2));
    ck_assert(!pipe_deliver(to_n2, PIPE_B, SIZE_MAX));
}
END_TEST

START_TEST(an_older_program_gets_no_fragments_either)
{
    static const uint8_t body[2 * QUEUE_CHUNK_BYTES];
    const bool is_older = _i > 0;
    meet(FRAME_ALIVE_LEVEL - (_i == 1), FRAME_ALIVE_LEVEL - (_i == 2));
    struct frame f = {.kind = FRAME_RAFT, .body = slice_of(body, sizeof body)};
    ck_assert(peers_send(w.n1.peers, 2, &f, false));
    ck_assert_uint_eq(peers_backlog(w.n1.peers, 2) - sizeof body,
                      (is_older ? 1 : 3) * (size_t)FRAME_ENVELOPE_BYTES);
}
END_TEST

Suite *silence_suite(void)
{
    Suite *s = suite_create("silence");
    TCase *t = tcase_create("silence");
    tcase_add_checked_fixture(t, NULL, teardown);
    tcase_add_test(t, nodes_that_have_nothing_to_say_are_not_silent);
    tcase_add_test(t, a_frozen_node_is_silent_until_it_goes_on);
    tcase_add_test(t, a_frame_that_takes_long_to_come_is_no_silence);
    tcase_add_test(t, a_link_that_is_down_or_new_is_not_silent);
    tcase_add_test(t, an_older_program_is_neither_told_nor_waited_for);
    tcase_add_loop_test(t, an_older_program_gets_no_fragments_either, 0, 3);
    suite_add_tcase(s, t);
    return s;
}
