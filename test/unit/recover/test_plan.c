/* test_plan.c - which log is chosen, and what is said to be lost. */
#include "recover/plan.h"

#include "topo/map.h"
#include "unit/recover/suites.h"

#define SHARD 1u /* the one that the tables speak of */

static struct map *maps[3]; /* of epoch 1; n3 given up once; given up twice */
static struct found_log logs[3][2];
static struct found_peer peers[3][3];
static struct found dirs[3];
static struct plan plan;
static struct plan_clash clash;

static uint64_t replica_id(const struct map *map, uint32_t node)
{
    return map_replica_on(map_shard(map, SHARD), node)->id;
}

static struct members voters_of(const struct map *map)
{
    struct members m = {.n = 3};
    for (uint32_t i = 0; i < 3; i++) {
        m.at[i] = (struct member){replica_id(map, i + 1), MEMBER_VOTER};
    }
    return m;
}

static void setup(void)
{
    struct buf why = {0};
    struct map_plan first = {.initial_cluster = "n1=127.0.0.1:7000,n2=127.0.0.1:7001,n3=127.0.0.1:7002",
                             .token = "",
                             .shards = 1,
                             .replicas = 3,
                             .vnodes = 16};
    ck_assert_int_eq(map_bootstrap(&first, &maps[0], &why), DKV_OK);
    maps[1] = map_replace_node(maps[0], 3);
    maps[2] = map_replace_node(maps[1], 3);
    for (uint32_t i = 0; i < 3; i++) {
        dirs[i] = (struct found){.cluster = maps[0]->cluster,
                                 .node = i + 1,
                                 .life = 1,
                                 .incarnation = {(uint8_t)(i + 1)},
                                 .peers = peers[i],
                                 .map = maps[0],
                                 .logs = logs[i]};
    }
}

static void teardown(void)
{
    plan_fini(&plan);
    for (size_t i = 0; i < 3; i++) {
        map_free(maps[i]);
        buf_fini(&dirs[i].damage);
    }
    memset(logs, 0, sizeof logs);
    memset(peers, 0, sizeof peers);
}

static struct found_log log_of(uint64_t term, uint64_t last, uint64_t commit)
{
    return (struct found_log){.term = term, .last = last, .commit = commit, .members = voters_of(maps[0])};
}

static const struct plan_shard *make(size_t n)
{
    plan_fini(&plan);
    ck_assert_int_eq(plan_make(dirs, n, &plan, &clash), DKV_OK);
    return &plan.shards[SHARD];
}

static enum plan_use use_of(size_t directory)
{
    enum plan_use use;
    ck_assert(plan_use(&plan, SHARD, directory, &use));
    return use;
}

static const struct choice {
    struct {
        uint64_t term;
        uint64_t last;
        uint64_t commit;
    } at[2];
    size_t from;
    uint64_t commit;
    uint64_t unsure;
} choices[] = {
    {{{1, 5, 3}, {1, 6, 3}}, 1, 3, 3}, /* the longer one of the same term */
    {{{1, 6, 3}, {1, 5, 3}}, 0, 3, 3},
    {{{2, 4, 3}, {1, 9, 3}}, 0, 3, 1}, /* the later term, however short */
    {{{1, 9, 3}, {2, 4, 3}}, 1, 3, 1},
    {{{1, 5, 5}, {1, 5, 2}}, 0, 5, 0}, /* equal: the first; what either knows counts */
    {{{1, 5, 2}, {1, 5, 5}}, 0, 5, 0},
    {{{0, 0, 0}, {1, 2, 1}}, 1, 1, 1}, /* an empty one never */
};

START_TEST(the_most_up_to_date_log_is_chosen)
{
    const struct choice *c = &choices[_i];
    for (size_t i = 0; i < 2; i++) {
        logs[i][SHARD] = log_of(c->at[i].term, c->at[i].last, c->at[i].commit);
    }
    const struct plan_shard *s = make(2);
    ck_assert_uint_eq(s->from, c->from);
    ck_assert_uint_eq(s->commit, c->commit);
    ck_assert_uint_eq(plan_unsure(&plan, SHARD), c->unsure);
    ck_assert_int_eq(use_of(c->from), PLAN_CHOSEN);
    ck_assert_int_eq(use_of(1 - c->from), c->at[1 - c->from].last == 0 ? PLAN_EMPTY : PLAN_SPARE);
}
END_TEST

START_TEST(of_two_logs_alike_the_one_whose_state_is_not_in_doubt_is_chosen)
{
    logs[0][SHARD] = log_of(1, 5, 5);
    logs[1][SHARD] = log_of(1, 5, 5);
    logs[0][SHARD].in_doubt = true;
    const struct plan_shard *s = make(2);
    ck_assert_uint_eq(s->from, 1);
    ck_assert_int_eq(s->loss, PLAN_NONE); /* its log counts: that is not in doubt */
    logs[0][SHARD] = log_of(1, 6, 5);
    logs[0][SHARD].in_doubt = true;
    ck_assert_uint_eq(make(2)->from, 0);
}
END_TEST

START_TEST(with_a_majority_of_the_voters_nothing_is_lost)
{
    logs[0][SHARD] = log_of(1, 5, 5);
    logs[1][SHARD] = log_of(1, 4, 4);
    const struct plan_shard *s = make(2);
    ck_assert_int_eq(s->loss, PLAN_NONE);
    ck_assert_uint_eq(s->voters, 3);
    ck_assert_uint_eq(s->here, 2);
    ck_assert_uint_eq(plan_count(&plan, PLAN_NONE), 1);
}
END_TEST

/* Neither directory has the map by which the one of n3 is a new one. */
START_TEST(a_replacement_that_is_being_filled_is_not_the_voter_that_it_replaces)
{
    logs[0][SHARD] = log_of(1, 5, 5);
    logs[2][SHARD] = log_of(1, 4, 4);
    logs[2][SHARD].replica = replica_id(maps[1], 3);
    ck_assert_int_eq(make(3)->loss, PLAN_UNKNOWN);
    ck_assert_uint_eq(plan.shards[SHARD].here, 1);
}
END_TEST

START_TEST(with_fewer_it_is_not_known_what_is_lost)
{
    logs[0][SHARD] = log_of(1, 5, 5);
    ck_assert_int_eq(make(1)->loss, PLAN_UNKNOWN);
    ck_assert_uint_eq(plan.shards[SHARD].here, 1);
    ck_assert_int_eq(make(2)->loss, PLAN_UNKNOWN); /* the second has nothing: it may have lost what it had */
    ck_assert_uint_eq(plan_count(&plan, PLAN_UNKNOWN), 1);
}
END_TEST

START_TEST(without_a_log_all_is_lost)
{
    const struct plan_shard *s = make(2);
    ck_assert_int_eq(s->loss, PLAN_ALL);
    ck_assert_uint_eq(s->voters, 3);
    ck_assert_uint_eq(s->here, 0);
    ck_assert_uint_eq(plan_unsure(&plan, SHARD), 0);
    ck_assert_int_eq(use_of(0), PLAN_EMPTY);
    ck_assert_uint_eq(plan_count(&plan, PLAN_ALL), 1); /* the meta group does not count */
}
END_TEST

START_TEST(who_is_no_voter_does_not_make_a_majority_but_may_be_chosen)
{
    logs[0][SHARD] = log_of(1, 5, 5);
    logs[1][SHARD] = log_of(1, 6, 5);
    logs[0][SHARD].members.at[1].role = MEMBER_STANDBY;
    logs[1][SHARD].members.at[1].role = MEMBER_STANDBY;
    const struct plan_shard *s = make(2);
    ck_assert_uint_eq(s->from, 1);
    ck_assert_uint_eq(s->voters, 2);
    ck_assert_uint_eq(s->here, 1);
    ck_assert_int_eq(s->loss, PLAN_UNKNOWN);
}
END_TEST

START_TEST(a_log_without_its_snapshot_is_neither_chosen_nor_counted)
{
    logs[0][SHARD] = log_of(1, 5, 5);
    logs[1][SHARD] = log_of(1, 9, 9);
    logs[1][SHARD].usable = DKV_CORRUPT;
    const struct plan_shard *s = make(2);
    ck_assert_uint_eq(s->from, 0);
    ck_assert_int_eq(s->loss, PLAN_UNKNOWN);
    ck_assert_uint_eq(s->commit, 9); /* so 6 to 9 are known to be missing */
    ck_assert_uint_eq(plan_unsure(&plan, SHARD), 0);
    ck_assert_int_eq(use_of(1), PLAN_BROKEN);
}
END_TEST

START_TEST(entries_known_to_be_committed_and_missing_are_a_loss_even_with_a_majority)
{
    for (size_t i = 0; i < 3; i++) {
        logs[i][SHARD] = log_of(1, 5, 5);
    }
    logs[2][SHARD] = log_of(1, 9, 9);
    logs[2][SHARD].usable = DKV_NOT_FOUND;
    ck_assert_int_eq(make(3)->loss, PLAN_UNKNOWN);
    ck_assert_uint_eq(plan.shards[SHARD].here, 2);
}
END_TEST

START_TEST(a_damaged_journal_is_chosen_only_if_it_is_further_and_then_something_may_be_lost)
{
    for (size_t i = 0; i < 3; i++) {
        logs[i][SHARD] = log_of(1, 5, 5);
    }
    buf_put_text(&dirs[0].damage, "some");
    ck_assert_int_eq(make(2)->loss, PLAN_UNKNOWN);
    ck_assert_int_eq(make(3)->loss, PLAN_NONE);
    ck_assert_uint_eq(plan.shards[SHARD].from, 1);
    logs[0][SHARD] = log_of(2, 6, 5);
    ck_assert_int_eq(make(3)->loss, PLAN_UNKNOWN);
    ck_assert_uint_eq(plan.shards[SHARD].from, 0);
}
END_TEST

START_TEST(a_journal_that_a_snapshot_has_overtaken_does_not_make_a_majority)
{
    logs[0][SHARD] = log_of(1, 5, 5);
    logs[1][SHARD] = log_of(1, 4, 4);
    dirs[1].overtaken = true;
    ck_assert_int_eq(make(2)->loss, PLAN_UNKNOWN);
    ck_assert_uint_eq(plan.shards[SHARD].here, 1);
}
END_TEST

START_TEST(one_that_has_lost_its_life_is_held_against_the_directory_that_others_know)
{
    buf_put_text(&dirs[0].damage, "some");
    dirs[0].life = 0;
    peers[1][0] = (struct found_peer){.life = 1, .incarnation = {1}};
    (void)make(2);
    plan_fini(&plan);
    dirs[0].incarnation[0] = 9;
    ck_assert_int_eq(plan_make(dirs, 2, &plan, &clash), DKV_CONFIG);
    ck_assert_int_eq(clash.kind, PLAN_STRANGER);
    dirs[0].headless = true; /* nothing is left to hold against it */
    (void)make(2);
}
END_TEST

START_TEST(a_directory_that_its_node_gave_up_has_no_say)
{
    logs[0][SHARD] = log_of(1, 5, 5);
    logs[2][SHARD] = log_of(2, 9, 9);
    dirs[0].map = maps[1];
    dirs[1] = dirs[2]; /* of the first life of n3 */
    const struct plan_shard *s = make(2);
    ck_assert_uint_eq(plan.map->epoch, 2);
    ck_assert(!plan_is_current(&plan, 1));
    ck_assert_int_eq(use_of(1), PLAN_GIVEN_UP);
    ck_assert_uint_eq(s->from, 0);
    ck_assert_uint_eq(s->commit, 5);
    ck_assert_int_eq(s->loss, PLAN_UNKNOWN);
    dirs[1].map = maps[1]; /* it learned of that, but too late */
    (void)make(2);
    ck_assert_int_eq(use_of(1), PLAN_GIVEN_UP);
}
END_TEST

START_TEST(a_log_of_a_former_replica_has_no_say)
{
    logs[2][SHARD] = log_of(2, 9, 9);
    logs[2][SHARD].replica = replica_id(maps[1], 3);
    dirs[0] = dirs[2];
    dirs[0].map = maps[2];
    dirs[0].life = 3;
    ck_assert_int_eq(make(1)->loss, PLAN_ALL);
    ck_assert_int_eq(use_of(0), PLAN_GIVEN_UP);
    logs[2][SHARD].replica = replica_id(maps[2], 3);
    ck_assert_int_eq(make(1)->loss, PLAN_UNKNOWN);
    ck_assert_int_eq(use_of(0), PLAN_CHOSEN);
}
END_TEST

START_TEST(a_node_that_was_replaced_keeps_its_say_beside_an_older_map)
{
    logs[2][SHARD] = log_of(2, 9, 9);
    logs[2][SHARD].replica = replica_id(maps[1], 3);
    dirs[0] = dirs[2];
    dirs[0].life = 2;
    ck_assert_int_eq(make(1)->loss, PLAN_UNKNOWN);
    ck_assert_int_eq(use_of(0), PLAN_CHOSEN);
}
END_TEST

static void expect_clash(size_t n, enum plan_clash_kind kind, size_t first, size_t second)
{
    ck_assert_int_eq(plan_make(dirs, n, &plan, &clash), DKV_CONFIG);
    ck_assert_int_eq(clash.kind, kind);
    ck_assert_uint_eq(clash.first, first);
    ck_assert_uint_eq(clash.second, second);
}

START_TEST(two_lives_of_a_node_are_fine_two_that_have_a_say_are_refused)
{
    dirs[1] = dirs[0];
    expect_clash(2, PLAN_TWINS, 0, 1);
    dirs[1].life = 0; /* an empty one, which the others refused */
    expect_clash(2, PLAN_TWINS, 0, 1);
    dirs[0] = dirs[1] = dirs[2];
    dirs[1].life = 2;
    expect_clash(2, PLAN_TWINS, 0, 1); /* no map here tells that the first was given up */
    dirs[1].map = maps[1];
    ck_assert_int_eq(plan_make(dirs, 2, &plan, &clash), DKV_OK);
    ck_assert(!plan_is_current(&plan, 0) && plan_is_current(&plan, 1));
}
END_TEST

/* Two of three began anew with empty disks while the third, which has the data, was down; or the directory of
 * one is an older copy, which the others have noticed. */
START_TEST(a_directory_that_another_one_does_not_know_is_refused)
{
    peers[0][1] = (struct found_peer){.life = 1, .incarnation = {2}};
    ck_assert_int_eq(plan_make(dirs, 3, &plan, &clash), DKV_OK);
    plan_fini(&plan);
    peers[1][2] = (struct found_peer){.life = 1, .incarnation = {9}};
    expect_clash(3, PLAN_STRANGER, 1, 2);
    peers[1][2] = (struct found_peer){.life = 1};
    expect_clash(3, PLAN_STRANGER, 1, 2);
    ck_assert_int_eq(plan_make(dirs, 2, &plan, &clash), DKV_OK);
    plan_fini(&plan);
    dirs[2].life = 0; /* it never voted: what it lacks nobody counts on */
    ck_assert_int_eq(plan_make(dirs, 3, &plan, &clash), DKV_OK);
}
END_TEST

START_TEST(different_clusters_are_refused)
{
    dirs[2].cluster++;
    expect_clash(3, PLAN_CLUSTERS, 0, 2);
}
END_TEST

Suite *plan_suite(void)
{
    Suite *s = suite_create("plan");
    TCase *c = tcase_create("plan");
    tcase_add_checked_fixture(c, setup, teardown);
    tcase_add_loop_test(c, the_most_up_to_date_log_is_chosen, 0, sizeof choices / sizeof choices[0]);
    tcase_add_test(c, of_two_logs_alike_the_one_whose_state_is_not_in_doubt_is_chosen);
    tcase_add_test(c, with_a_majority_of_the_voters_nothing_is_lost);
    tcase_add_test(c, a_replacement_that_is_being_filled_is_not_the_voter_that_it_replaces);
    tcase_add_test(c, with_fewer_it_is_not_known_what_is_lost);
    tcase_add_test(c, without_a_log_all_is_lost);
    tcase_add_test(c, who_is_no_voter_does_not_make_a_majority_but_may_be_chosen);
    tcase_add_test(c, a_log_without_its_snapshot_is_neither_chosen_nor_counted);
    tcase_add_test(c, entries_known_to_be_committed_and_missing_are_a_loss_even_with_a_majority);
    tcase_add_test(c, a_damaged_journal_is_chosen_only_if_it_is_further_and_then_something_may_be_lost);
    tcase_add_test(c, a_journal_that_a_snapshot_has_overtaken_does_not_make_a_majority);
    tcase_add_test(c, one_that_has_lost_its_life_is_held_against_the_directory_that_others_know);
    tcase_add_test(c, a_directory_that_its_node_gave_up_has_no_say);
    tcase_add_test(c, a_log_of_a_former_replica_has_no_say);
    tcase_add_test(c, a_node_that_was_replaced_keeps_its_say_beside_an_older_map);
    tcase_add_test(c, two_lives_of_a_node_are_fine_two_that_have_a_say_are_refused);
    tcase_add_test(c, a_directory_that_another_one_does_not_know_is_refused);
    tcase_add_test(c, different_clusters_are_refused);
    suite_add_tcase(s, c);
    return s;
}
