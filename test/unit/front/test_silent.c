/* test_silent.c - what people and clients are told of a frozen node, whose links stand. */
#include "unit/front/ask.h"
#include "unit/front/guest.h"
#include "unit/front/suites.h"

#define FROZEN_MS  20000u
#define NOTICED_MS ((uint64_t)(LINK_ALIVE_MISSED_MAX + 2) * LINK_ALIVE_MS)

static struct hall hall;
static struct guest guest;

static void begin(uint32_t nodes)
{
    hall_open(&hall, running(nodes, 1), 2);
    guest_call(&guest, &hall);
    hall_pass(&hall, NOTICED_MS);
}

/* Node 1 leads, so nodes 2 and 3 have nothing to say to each other. */
static void setup(void)
{
    begin(3);
}

static void teardown(void)
{
    guest_fini(&guest);
    hall_close(&hall);
    world_free(hall.world);
}

static void expect_in(const char *text, const char *part)
{
    ck_assert_msg(strstr(text, part) != NULL, "no \"%s\" in \"%s\"", part, text);
}

START_TEST(its_slots_go_to_the_others_and_come_back)
{
    expect_in(guest_ask(&guest, "CLUSTER SLOTS"), "*3 :10922 :16383 ");
    world_sleep(hall.world, 3, FROZEN_MS);
    hall_pass(&hall, NOTICED_MS);
    expect_in(guest_ask(&guest, "CLUSTER SLOTS"), "*3 :8192 :16383 ");
    expect_in(guest_ask(&guest, "CLUSTER NODES"), " master,fail ");
    expect_in(guest_ask(&guest, "CLUSTER INFO"), "cluster_state:ok ");
    hall_pass(&hall, FROZEN_MS);
    expect_in(guest_ask(&guest, "CLUSTER SLOTS"), "*3 :10922 :16383 ");
}
END_TEST

START_TEST(it_does_not_count_for_a_majority_and_is_named)
{
    world_sleep(hall.world, 1, FROZEN_MS);
    world_sleep(hall.world, 3, FROZEN_MS);
    hall_pass(&hall, NOTICED_MS);
    expect_in(guest_ask(&guest, "CLUSTER INFO"), "cluster_state:fail ");
    expect_in(guest_ask(&guest, "SET a 1"), "(missing: n1, n3)");
}
END_TEST

/* It cannot tell whether the others are frozen, or it is cut off from them. */
START_TEST(a_node_that_hears_less_than_half_shares_no_slots_out)
{
    static const char *const questions[] = {"CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES"};
    world_sleep(hall.world, 1, FROZEN_MS);
    world_sleep(hall.world, 3, FROZEN_MS);
    hall_pass(&hall, NOTICED_MS);
    ck_assert_str_eq(
        guest_ask(&guest, questions[_i]),
        "-CLUSTERDOWN only 1 of 3 nodes can be reached (missing: n1, n3): CLUSTERDOWN here, ask another");
    hall_pass(&hall, FROZEN_MS);
    expect_in(guest_ask(&guest, questions[_i]), "16383");
}
END_TEST

START_TEST(half_of_the_nodes_share_all_slots)
{
    teardown();
    begin(4);
    world_sleep(hall.world, 1, FROZEN_MS);
    world_sleep(hall.world, 3, FROZEN_MS);
    hall_pass(&hall, NOTICED_MS);
    expect_in(guest_ask(&guest, "CLUSTER SLOTS"), "*3 :8192 :16383 ");
}
END_TEST

START_TEST(it_is_not_given_up_while_its_link_stands)
{
    struct asked a;
    struct request replace = replacement("n3");
    world_sleep(hall.world, 3, FROZEN_MS);
    hall_pass(&hall, NOTICED_MS);
    ask(hall.world, 1, &replace, &a);
    ck_assert_int_eq(a.reply.err, DKV_BAD_REQUEST);
    expect_in(a.detail, "node n3 is silent, but its link still stands");
}
END_TEST

Suite *silent_suite(void)
{
    Suite *s = suite_create("silent");
    TCase *t = tcase_create("silent");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, its_slots_go_to_the_others_and_come_back);
    tcase_add_test(t, it_does_not_count_for_a_majority_and_is_named);
    tcase_add_loop_test(t, a_node_that_hears_less_than_half_shares_no_slots_out, 0, 3);
    tcase_add_test(t, half_of_the_nodes_share_all_slots);
    tcase_add_test(t, it_is_not_given_up_while_its_link_stands);
    suite_add_tcase(s, t);
    return s;
}
