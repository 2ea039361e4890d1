/* test_death.c - what counts as evidence that a peer's process died, and what does not. */
#include "world.h"

#include "lib/asserts.h"
#include "peer/greeting.h"

Suite *death_suite(void);

static struct world w;
static struct pipe *to_n2; /* what n1 dialed */
static struct pipe *to_n1;

static void setup(void)
{
    world_init(&w);
    to_n2 = world_connect(&w, &w.n1);
    to_n1 = world_connect(&w, &w.n2);
    world_run(&w);
    world_pass(&w, 1000);
    buf_reset(&w.n1.log);
    buf_reset(&w.n2.log);
}

static void teardown(void)
{
    world_fini(&w);
}

/* As node 1 sees the end of node 2. */
static void lose_both(void)
{
    pipe_break(to_n2);
    pipe_break(to_n1);
    pipe_deliver(to_n2, PIPE_A, SIZE_MAX);
    pipe_deliver(to_n1, PIPE_B, SIZE_MAX);
    side_says(&w.n1, "down;");
}

static void tick_n1(uint64_t ms)
{
    w.now_ms += ms;
    side_tick(&w, &w.n1);
}

START_TEST(two_broken_links_and_a_refusal_are_a_death)
{
    lose_both();
    tick_n1(0);
    side_says(&w.n1, "dial;"); /* at once */
    world_refuse_dial(&w, &w.n1);
    side_says(&w.n1, "died;");
    for (int i = 0; i < 5; i++) {
        tick_n1(LINK_RETRY_MS);
        side_says(&w.n1, "dial;");
        world_refuse_dial(&w, &w.n1);
        side_says(&w.n1, ""); /* it is told once */
    }
}
END_TEST

START_TEST(a_dial_that_merely_fails_is_none)
{
    lose_both();
    for (int i = 0; i < 10; i++) {
        tick_n1(LINK_RETRY_MS);
        side_says(&w.n1, "dial;");
        world_fail_dial(&w, &w.n1);
        side_says(&w.n1, "");
    }
}
END_TEST

START_TEST(a_refusal_while_the_peer_still_talks_is_none)
{
    pipe_break(to_n2);
    pipe_deliver(to_n2, PIPE_A, SIZE_MAX);
    side_says(&w.n1, "down;");
    tick_n1(0);
    world_refuse_dial(&w, &w.n1);
    side_says(&w.n1, "dial;");
    pipe_break(to_n1); /* now it does not */
    pipe_deliver(to_n1, PIPE_B, SIZE_MAX);
    side_says(&w.n1, "");
    tick_n1(LINK_HURRY_MS);
    side_says(&w.n1, "dial;");
    world_refuse_dial(&w, &w.n1);
    side_says(&w.n1, "died;");
}
END_TEST

START_TEST(a_reset_of_both_connections_is_none)
{
    lose_both();
    world_run(&w);
    side_says(&w.n2, "down;");
    world_pass(&w, 0);
    side_says(&w.n1, "dial;");
    side_says(&w.n2, "dial;");
    world_greet(&w);
    world_pass(&w, LINK_RETRY_MS);
    side_says(&w.n1, "");
    side_says(&w.n2, "");
}
END_TEST

START_TEST(another_process_at_the_other_end_is_a_death_on_either_link)
{
    lose_both();
    world_run(&w);
    side_says(&w.n2, "down;");
    world_pass(&w, 0);
    w.n2.self.boot++;
    peers_set_identity(w.n2.peers, &w.n2.self);
    world_connect(&w, &w.n2); /* it greets */
    world_run(&w);
    side_says(&w.n1, "dial;hello n2;died;");
    w.n2.self.boot++;
    peers_set_identity(w.n2.peers, &w.n2.self);
    world_connect(&w, &w.n1); /* it is greeted */
    world_run(&w);
    side_says(&w.n1, "died;up;answer n2 0;");
}
END_TEST

START_TEST(a_process_that_was_never_met_cannot_die)
{
    world_fini(&w);
    world_init(&w);
    for (int i = 0; i < 3; i++) {
        world_refuse_dial(&w, &w.n1);
        side_says(&w.n1, "");
        world_pass(&w, LINK_RETRY_MS);
        side_says(&w.n1, "dial;");
    }
}
END_TEST

START_TEST(a_port_that_outlives_the_links_a_little_is_tried_again_soon)
{
    lose_both();
    tick_n1(0);
    side_says(&w.n1, "dial;");
    struct pipe *dying = world_connect(&w, &w.n1);
    pipe_break(dying);
    world_run(&w);
    tick_n1(LINK_HURRY_MS);
    side_says(&w.n1, "dial;");
    world_refuse_dial(&w, &w.n1);
    side_says(&w.n1, "died;");
}
END_TEST

Suite *death_suite(void)
{
    Suite *s = suite_create("death");
    TCase *t = tcase_create("death");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 30);
    tcase_add_test(t, two_broken_links_and_a_refusal_are_a_death);
    tcase_add_test(t, a_dial_that_merely_fails_is_none);
    tcase_add_test(t, a_refusal_while_the_peer_still_talks_is_none);
    tcase_add_test(t, a_reset_of_both_connections_is_none);
    tcase_add_test(t, another_process_at_the_other_end_is_a_death_on_either_link);
    tcase_add_test(t, a_process_that_was_never_met_cannot_die);
    tcase_add_test(t, a_port_that_outlives_the_links_a_little_is_tried_again_soon);
    suite_add_tcase(s, t);
    return s;
}
