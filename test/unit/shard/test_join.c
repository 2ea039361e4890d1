/* test_join.c - who is let in, and when an empty directory may vote. */
#include "shard/join.h"

#include "unit/shard/suites.h"

static struct map *three_nodes(void)
{
    struct buf why = {0};
    struct map *map = NULL;
    struct map_plan plan = {"n1=127.0.0.1:7000,n2=127.0.0.1:7001,n3=127.0.0.1:7002", "", 1, 3, 16, 0};
    ck_assert_int_eq(map_bootstrap(&plan, &map, &why), DKV_OK);
    buf_fini(&why);
    return map;
}

static struct peer_identity node(const struct map *map, uint32_t id, uint8_t incarnation, bool voting)
{
    struct peer_identity who = {
        .cluster = map->cluster, .node = id, .epoch = 1, .life = 1, .feature_level = 2, .voting = voting};
    memcpy(who.name, map_node(map, id)->name, sizeof who.name);
    memset(who.incarnation, incarnation, sizeof who.incarnation);
    return who;
}

START_TEST(a_caller_is_judged_by_cluster_name_and_incarnation)
{
    static const struct {
        const char *what;
        uint32_t id;
        uint8_t incarnation;
        bool voting; /* the caller */
        bool other_cluster;
        bool wrong_name;
        bool known; /* with incarnation 7 */
        bool we_vote;
        enum join_verdict verdict;
    } cases[] = {
        {"known, same directory", 2, 7, true, false, false, true, true, JOIN_WELCOME},
        {"known, other directory", 2, 8, false, false, false, true, true, JOIN_IMPOSTOR},
        {"known, other directory, says it votes", 2, 8, true, false, false, true, true, JOIN_IMPOSTOR},
        {"known, other directory, we are new ourselves", 2, 8, false, false, false, true, false,
         JOIN_IMPOSTOR},
        {"unknown and new, we are new too", 2, 7, false, false, false, false, false, JOIN_WELCOME},
        {"unknown and new, we vote", 2, 7, false, false, false, false, true, JOIN_WELCOME},
        {"unknown and voting", 2, 7, true, false, false, false, true, JOIN_RECORD},
        {"another cluster", 2, 7, true, true, false, true, true, JOIN_OTHER_CLUSTER},
        {"another name for that id", 2, 7, true, false, true, true, true, JOIN_UNKNOWN_NODE},
        {"our own id", 1, 7, true, false, false, false, true, JOIN_UNKNOWN_NODE},
        {"an id nobody has", 4, 7, true, false, false, false, true, JOIN_UNKNOWN_NODE},
    };
    struct map *map = three_nodes();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct join j;
        uint8_t seven[PEER_INCARNATION_BYTES];
        memset(seven, 7, sizeof seven);
        join_init(&j, map, 1);
        j.voting = cases[i].we_vote;
        if (cases[i].known) {
            join_remember(&j, 2, seven, 1);
        }
        struct peer_identity who =
            node(map, cases[i].id > 3 ? 3 : cases[i].id, cases[i].incarnation, cases[i].voting);
        who.node = cases[i].id;
        who.cluster += cases[i].other_cluster;
        who.name[0] = cases[i].wrong_name ? 'x' : who.name[0];
        ck_assert_msg(join_judge(&j, &who) == cases[i].verdict, "%s", cases[i].what);
    }
    map_free(map);
}
END_TEST

START_TEST(a_new_directory_votes_only_when_nobody_can_have_known_a_former_self)
{
    enum { S = JOIN_SILENT, N = JOIN_NEW, K = JOIN_KNOWS_US, X = JOIN_STRANGER };
    static const struct {
        int second, third; /* answers of nodes 2 and 3 */
        bool third_up;
        bool may;
    } cases[] = {
        {S, S, false, false}, /* nobody answered */
        {N, S, false, true},  /* a majority is new */
        {K, S, false, true},  /* it knows this very directory */
        {X, S, false, false}, /* it votes and never heard of us: the silent one might have */
        {X, N, true, true},   /* all have answered, none knew another */
        {X, X, true, true},   {N, X, true, true}, {K, X, false, true},
    };
    struct map *map = three_nodes();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct join j;
        join_init(&j, map, 1);
        j.nodes[2].answer = (enum join_answer)cases[i].second;
        j.nodes[2].up = true;
        j.nodes[3].answer = (enum join_answer)cases[i].third;
        j.nodes[3].up = cases[i].third_up;
        ck_assert_msg(join_may_vote(&j) == cases[i].may, "case %zu", i);
    }
    map_free(map);
}
END_TEST

START_TEST(one_who_knows_another_directory_outweighs_a_majority)
{
    struct map *map = three_nodes();
    struct join j;
    struct peer_identity fresh = node(map, 2, 7, false);
    join_init(&j, map, 1);
    join_answered(&j, &fresh, false);
    ck_assert(join_may_vote(&j));
    join_refused(&j, 3);
    ck_assert(!join_may_vote(&j));
    map_free(map);
}
END_TEST

START_TEST(an_empty_directory_that_was_met_in_time_is_vouched_for_and_keeps_no_other_out)
{
    struct map *map = three_nodes();
    struct join j;
    struct peer_identity empty = node(map, 2, 8, false);
    struct peer_identity real = node(map, 2, 7, true);
    struct peer_identity another = node(map, 2, 9, false);
    struct peer_identity late = node(map, 3, 6, false);
    join_init(&j, map, 1);
    ck_assert(!join_vouches(&j, &empty));
    join_meet(&j, &empty);
    j.voting = true;
    join_meet(&j, &late);
    ck_assert(join_vouches(&j, &empty) && !join_hears(&j, &empty));
    ck_assert(!join_vouches(&j, &another) && !join_vouches(&j, &late));
    ck_assert_int_eq(join_judge(&j, &real), JOIN_RECORD);
    map_free(map);
}
END_TEST

START_TEST(a_node_says_that_it_votes_only_for_the_life_that_it_announced_or_began)
{
    struct map *map = three_nodes();
    struct map *next = map_replace_node(map, 1);
    struct join j;
    struct peer_identity me;
    join_init(&j, map, 1);
    join_describe(&j, &me);
    ck_assert(!me.voting && me.life == 1 && me.epoch == 1);
    j.announced = 1;
    join_describe(&j, &me);
    ck_assert(me.voting);
    j.map = next;
    join_describe(&j, &me);
    ck_assert(!me.voting && me.life == 2 && me.epoch == 2);
    j.voting = true;
    j.life = 1;
    join_describe(&j, &me);
    ck_assert(me.voting && me.life == 1);
    map_free(next);
    map_free(map);
}
END_TEST

START_TEST(one_stranger_that_can_be_reached_outweighs_a_majority)
{
    struct buf why = {0};
    struct map *map = NULL;
    struct map_plan plan = {"n1=h:1,n2=h:2,n3=h:3,n4=h:4,n5=h:5", "", 1, 3, 16, 0};
    struct join j;
    ck_assert_int_eq(map_bootstrap(&plan, &map, &why), DKV_OK);
    join_init(&j, map, 1);
    for (uint32_t id = 2; id <= 4; id++) {
        struct peer_identity who = node(map, id, 7, id == 2);
        join_link(&j, id, true);
        join_answered(&j, &who, false);
    }
    ck_assert(!join_may_vote(&j));
    join_link(&j, 2, false);
    ck_assert(join_may_vote(&j));
    buf_fini(&why);
    map_free(map);
}
END_TEST

START_TEST(a_stranger_that_is_gone_makes_no_majority)
{
    struct map *map = three_nodes();
    struct join j;
    struct peer_identity voter = node(map, 2, 7, true);
    join_init(&j, map, 1);
    join_answered(&j, &voter, false);
    join_link(&j, 2, false);
    ck_assert(!join_may_vote(&j));
    map_free(map);
}
END_TEST

START_TEST(a_directory_is_known_when_a_majority_has_recorded_it_for_this_life)
{
    struct map *map = three_nodes();
    struct join j;
    struct peer_identity voter = node(map, 2, 7, true);
    join_init(&j, map, 1);
    join_answered(&j, &voter, false);
    ck_assert(!join_is_known(&j));
    join_answered(&j, &voter, true); /* perhaps it has only met us */
    j.announced = 1;
    ck_assert(!join_is_known(&j));
    join_answered(&j, &voter, true);
    ck_assert(join_is_known(&j));
    map->nodes[0].life = 2;
    ck_assert(!join_is_known(&j));
    join_answered(&j, &voter, true); /* perhaps for the first life */
    ck_assert(!join_is_known(&j));
    j.announced = 2;
    ck_assert(!join_is_known(&j));
    join_answered(&j, &voter, true);
    ck_assert(join_is_known(&j));
    map_free(map);
}
END_TEST

START_TEST(an_answer_is_new_known_or_a_strangers)
{
    struct map *map = three_nodes();
    struct join j;
    join_init(&j, map, 1);
    struct peer_identity fresh = node(map, 2, 7, false);
    struct peer_identity voter = node(map, 3, 8, true);
    join_answered(&j, &fresh, true);
    ck_assert_int_eq(j.nodes[2].answer, JOIN_NEW);
    join_answered(&j, &voter, true);
    ck_assert_int_eq(j.nodes[3].answer, JOIN_KNOWS_US);
    join_answered(&j, &voter, false);
    ck_assert_int_eq(j.nodes[3].answer, JOIN_STRANGER);
    map_free(map);
}
END_TEST

START_TEST(a_disowned_directory_is_refused_and_the_nodes_next_life_is_not)
{
    struct map *map = three_nodes();
    struct map *next = map_replace_node(map, 2);
    struct join j;
    struct peer_identity who = node(map, 2, 7, true);
    struct peer_identity other = node(map, 2, 8, false);
    join_init(&j, map, 1);
    join_remember(&j, 2, who.incarnation, 1);
    ck_assert(!join_is_disowned(&j, 2));
    join_disown(&j, 2);
    ck_assert(join_is_disowned(&j, 2));
    ck_assert(!join_hears(&j, &who));
    ck_assert_int_eq(join_judge(&j, &who), JOIN_IMPOSTOR);
    ck_assert_int_eq(join_judge(&j, &other), JOIN_IMPOSTOR);
    j.map = next;
    ck_assert_int_eq(join_judge(&j, &who), JOIN_REPLACED);
    ck_assert_int_eq(join_judge(&j, &other), JOIN_WELCOME);
    other.voting = true;
    other.life = 2;
    ck_assert_int_eq(join_judge(&j, &other), JOIN_RECORD);
    map_free(next);
    map_free(map);
}
END_TEST

START_TEST(raft_is_heard_only_from_recorded_nodes_whose_life_goes_on)
{
    struct map *map = three_nodes();
    struct map *next = map_replace_node(map, 2);
    struct join j;
    struct peer_identity who = node(map, 2, 7, true);
    struct peer_identity other = node(map, 2, 8, true);
    join_init(&j, map, 1);
    ck_assert(!join_hears(&j, NULL));
    ck_assert(!join_hears(&j, &who));
    join_remember(&j, 2, who.incarnation, 1);
    ck_assert(join_hears(&j, &who));
    ck_assert(!join_hears(&j, &other));
    j.map = next;
    ck_assert(!join_hears(&j, &who));
    join_remember(&j, 2, other.incarnation, 2);
    ck_assert(join_hears(&j, &other));
    ck_assert(!join_hears(&j, &who));
    who.node = 4;
    ck_assert(!join_hears(&j, &who));
    map_free(next);
    map_free(map);
}
END_TEST

START_TEST(for_a_later_life_another_directory_is_let_in_and_the_former_one_is_not)
{
    static const struct {
        const char *what;
        uint32_t map_life;   /* of node 2, in our map */
        uint32_t known_life; /* of the directory 7 that we recorded; 0: none */
        uint8_t incarnation; /* of the caller */
        uint32_t life;       /* that it says it is of */
        bool voting;         /* the caller */
        bool we_vote;
        enum join_verdict verdict;
    } cases[] = {
        {"the former directory comes back", 2, 1, 7, 1, true, true, JOIN_REPLACED},
        {"so also where it was never seen", 2, 0, 7, 1, true, true, JOIN_REPLACED},
        {"an empty one that does not know yet", 2, 1, 8, 1, false, true, JOIN_WELCOME},
        {"an empty one with the map", 2, 1, 8, 2, false, true, JOIN_WELCOME},
        {"an empty one, and we are new too", 2, 1, 8, 1, false, false, JOIN_WELCOME},
        {"it votes in its new life", 2, 1, 8, 2, true, true, JOIN_RECORD},
        {"it votes, and we lag behind in the map", 1, 1, 8, 2, true, true, JOIN_RECORD},
        {"it is known in its new life", 2, 2, 7, 2, true, true, JOIN_WELCOME},
        {"known in its new life, and our map lags", 1, 2, 7, 2, true, true, JOIN_WELCOME},
        {"a lost disk in its new life", 2, 2, 8, 2, false, true, JOIN_IMPOSTOR},
        {"a lost disk that says it votes", 2, 2, 8, 2, true, true, JOIN_IMPOSTOR},
        {"a lost disk, and our map lags", 1, 2, 8, 1, false, true, JOIN_IMPOSTOR},
        {"given up again: the second directory", 3, 2, 7, 2, true, true, JOIN_REPLACED},
        {"given up again: an empty one", 3, 2, 8, 1, false, true, JOIN_WELCOME},
        {"given up before it ever voted: the same directory goes on", 2, 1, 7, 2, true, true, JOIN_RECORD},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct map *map = three_nodes();
        struct join j;
        uint8_t seven[PEER_INCARNATION_BYTES];
        memset(seven, 7, sizeof seven);
        map->nodes[1].life = cases[i].map_life;
        join_init(&j, map, 1);
        j.voting = cases[i].we_vote;
        if (cases[i].known_life != 0) {
            join_remember(&j, 2, seven, cases[i].known_life);
        }
        struct peer_identity who = node(map, 2, cases[i].incarnation, cases[i].voting);
        who.life = cases[i].life;
        ck_assert_msg(join_judge(&j, &who) == cases[i].verdict, "%s", cases[i].what);
        map_free(map);
    }
}
END_TEST

START_TEST(a_directory_that_replaces_another_vouches_for_no_empty_one)
{
    struct map *map = three_nodes();
    struct join j;
    join_init(&j, map, 1);
    struct peer_identity empty = node(map, 2, 8, false);
    join_meet(&j, &empty);
    empty.epoch = 2; /* whichever of the two has heard of a newer map */
    ck_assert_int_eq(join_judge(&j, &empty), JOIN_WELCOME);
    empty.epoch = 1;
    struct peer_identity third = node(map, 3, 6, true);
    third.epoch = 2;
    join_answered(&j, &third, false);
    ck_assert_int_eq(join_judge(&j, &empty), JOIN_WELCOME);
    map->nodes[0].life = 2; /* it learns what it is */
    ck_assert(!join_vouches(&j, &empty));
    struct peer_identity real = node(map, 2, 7, true);
    ck_assert_int_eq(join_judge(&j, &empty), JOIN_WELCOME);
    ck_assert(!join_hears(&j, &empty));
    ck_assert_int_eq(join_judge(&j, &real), JOIN_RECORD);
    struct peer_identity replacing = node(map, 1, 9, false);
    replacing.life = 2;
    join_init(&j, map, 2); /* and the empty one does not come to vote by its word */
    join_link(&j, 1, true);
    join_answered(&j, &replacing, false);
    ck_assert(!join_may_vote(&j));
    join_refused(&j, 3); /* nor in a moment without a link, between two refusals */
    join_link(&j, 1, false);
    ck_assert(!join_may_vote(&j));
    map_free(map);
}
END_TEST

START_TEST(a_directory_waits_for_the_newest_map_anyone_who_answered_has)
{
    struct map *map = three_nodes();
    struct map *next = map_replace_node(map, 1);
    struct join j;
    join_init(&j, map, 1);
    struct peer_identity second = node(map, 2, 7, true);
    struct peer_identity third = node(map, 3, 8, true);
    second.epoch = 2;
    join_answered(&j, &second, false);
    join_answered(&j, &third, false);
    j.nodes[2].up = true;
    j.nodes[3].up = true;
    ck_assert(!join_may_vote(&j)); /* all answered, but one has a map that we have not */
    j.map = next;
    ck_assert(join_may_vote(&j));
    third.epoch = 1; /* a node that lags behind does not matter */
    join_answered(&j, &third, false);
    ck_assert(join_may_vote(&j));
    map_free(next);
    map_free(map);
}
END_TEST

START_TEST(a_directory_that_votes_is_over_when_the_map_gives_its_node_another_life)
{
    struct map *map = three_nodes();
    struct map *next = map_replace_node(map, 1);
    struct join j;
    join_init(&j, map, 1);
    j.map = next;
    ck_assert(!join_is_replaced(&j)); /* it has not begun: it begins the new one */
    j.voting = true;
    j.life = 1;
    ck_assert(join_is_replaced(&j));
    j.life = 2;
    ck_assert(!join_is_replaced(&j));
    map_free(next);
    map_free(map);
}
END_TEST

Suite *join_suite(void)
{
    Suite *s = suite_create("join");
    TCase *t = tcase_create("join");
    tcase_add_test(t, a_caller_is_judged_by_cluster_name_and_incarnation);
    tcase_add_test(t, a_new_directory_votes_only_when_nobody_can_have_known_a_former_self);
    tcase_add_test(t, an_answer_is_new_known_or_a_strangers);
    tcase_add_test(t, a_disowned_directory_is_refused_and_the_nodes_next_life_is_not);
    tcase_add_test(t, raft_is_heard_only_from_recorded_nodes_whose_life_goes_on);
    tcase_add_test(t, for_a_later_life_another_directory_is_let_in_and_the_former_one_is_not);
    tcase_add_test(t, a_directory_that_replaces_another_vouches_for_no_empty_one);
    tcase_add_test(t, a_directory_waits_for_the_newest_map_anyone_who_answered_has);
    tcase_add_test(t, a_directory_that_votes_is_over_when_the_map_gives_its_node_another_life);
    tcase_add_test(t, one_who_knows_another_directory_outweighs_a_majority);
    tcase_add_test(t, an_empty_directory_that_was_met_in_time_is_vouched_for_and_keeps_no_other_out);
    tcase_add_test(t, a_node_says_that_it_votes_only_for_the_life_that_it_announced_or_began);
    tcase_add_test(t, one_stranger_that_can_be_reached_outweighs_a_majority);
    tcase_add_test(t, a_stranger_that_is_gone_makes_no_majority);
    tcase_add_test(t, a_directory_is_known_when_a_majority_has_recorded_it_for_this_life);
    suite_add_tcase(s, t);
    return s;
}
