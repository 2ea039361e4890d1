/* test_rest.c - leaders of many shards rest longer, and nobody takes that for silence. */
#include "base/rest.h"
#include "lib/asserts.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#define SHARD        1u
#define HEARTBEAT_MS (WORLD_ELECTION_MS / 10)

static struct world *resting(uint32_t shards, uint32_t heartbeat_ms)
{
    struct world *w = unstarted(3, shards);
    w->heartbeat_ms = heartbeat_ms;
    net_sim_calm(w->net);
    ck_assert_uint_eq(world_leader(started(w), SHARD), 1);
    return w;
}

/* Lets time pass until the leader has just shown itself; returns for how long it will not. */
static uint64_t next_rest_ms(struct world *w)
{
    const struct replica *r = world_replica(w, 1, SHARD);
    pass_ms(w, replica_deadline(r) - w->now_ms + 1);
    return replica_deadline(r) - w->now_ms + 1;
}

START_TEST(only_leaders_of_many_shards_with_a_long_timeout_wait_for_the_third_heartbeat)
{
    static const struct {
        uint32_t shards;
        uint32_t heartbeat_ms;
        uint64_t heartbeats;
    } cases[] = {
        {REST_SHARDS_FEW, HEARTBEAT_MS, 2},         {REST_SHARDS_FEW + 1, HEARTBEAT_MS, 3},
        {REST_SHARDS_FEW + 1, HEARTBEAT_MS + 1, 2}, {1, WORLD_ELECTION_MS / 8, 2},
        {1, WORLD_ELECTION_MS / 8 + 1, 1},
    };
    struct world *w = resting(cases[_i].shards, cases[_i].heartbeat_ms);
    ck_assert_uint_eq(next_rest_ms(w), cases[_i].heartbeats * cases[_i].heartbeat_ms);
    world_free(w);
}
END_TEST

START_TEST(a_follower_is_in_step_for_two_heartbeats_beyond_a_long_rest)
{
    const bool is_beyond = _i == 1;
    struct world *w = resting(REST_SHARDS_FEW + 1, HEARTBEAT_MS);
    uint64_t follower = map_replica_on(map_shard(w->map, SHARD), 2)->id;
    char key[16];
    struct asked a;
    next_rest_ms(w);
    pass_ms(w, 4); /* it has answered */
    world_sleep(w, 2, 10000);
    pass_ms(w, HEARTBEAT_MS * (is_beyond ? 5 : 4));
    const struct request q = put(key_in(w, SHARD, key), "v");
    ask(w, 1, &q, &a);
    uint64_t match;
    const struct group *g = replica_group(world_replica(w, 1, SHARD));
    ck_assert_int_eq(group_is_in_step(g, follower, &match), !is_beyond);
    world_free(w);
}
END_TEST

START_TEST(a_voter_that_begins_waits_longer_than_a_long_rest_for_its_leader)
{
    struct world *w = resting(REST_SHARDS_FEW + 1, HEARTBEAT_MS);
    world_kill(w, 1, false);
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    for (uint32_t i = 1; i <= 3; i++) {
        world_start(w, i);
    }
    while (world_replica(w, 1, SHARD) == NULL) {
        pass_ms(w, 1);
    }
    pass_ms(w, HEARTBEAT_MS * 4 - 2);
    ck_assert_int_eq(replica_status(world_replica(w, 1, SHARD))->role, ROLE_FOLLOWER);
    world_free(w);
}
END_TEST

Suite *rest_suite(void)
{
    Suite *s = suite_create("rest");
    TCase *t = tcase_create("rest");
    tcase_set_timeout(t, 60);
    tcase_add_loop_test(t, only_leaders_of_many_shards_with_a_long_timeout_wait_for_the_third_heartbeat, 0,
                        5);
    tcase_add_loop_test(t, a_follower_is_in_step_for_two_heartbeats_beyond_a_long_rest, 0, 2);
    tcase_add_test(t, a_voter_that_begins_waits_longer_than_a_long_rest_for_its_leader);
    suite_add_tcase(s, t);
    return s;
}
