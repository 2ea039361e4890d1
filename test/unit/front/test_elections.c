/* test_elections.c - who leads, and how soon, where all disks are slow or all links long; in virtual time. */
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#define SHARD     1u
#define SHARDS    4u
#define NODES_TOP 5u
#define SEEDS     8u
#define FOUNDINGS 100u

static struct world *world;
static struct asked writers[NODES_TOP + 1][SHARDS];

static void begin(uint64_t seed, uint32_t nodes, uint64_t link_ms)
{
    world = world_new(seed, nodes, nodes, SHARDS);
    net_sim_calm(world->net);
    for (uint32_t i = 1; i <= nodes; i++) {
        net_sim_move(world->net, i, link_ms / 2);
        world_start(world, i);
        for (uint32_t k = 0; k < SHARDS; k++) {
            writers[i][k].done = true;
        }
    }
    pass_ms(world, 8000); /* the leaders are spread */
}

static void slow_down(uint64_t write_ms)
{
    for (uint32_t i = 1; i <= world->node_count; i++) {
        world->hosts[i].write_ms = write_ms;
    }
}

static void write_to_all_shards(uint32_t node)
{
    static char keys[SHARDS][16];
    for (uint32_t k = 0; k < SHARDS && world->hosts[node].up; k++) {
        struct asked *a = &writers[node][k];
        if (a->done) {
            struct request p = put(key_in(world, k + 1, keys[k]), "v");
            ask_begin(world, node, p, a);
        }
    }
}

/* Every node writes all the while, so that a vote finds its disk busy. */
static void work_ms(uint64_t ms)
{
    for (uint64_t end = world->now_ms + ms; world->now_ms < end; pass_ms(world, 5)) {
        for (uint32_t i = 1; i <= world->node_count; i++) {
            write_to_all_shards(i);
        }
    }
}

/* Of the shard's leader; 0: nobody leads. */
static uint64_t term_led(uint32_t shard)
{
    uint32_t leader = world_leader(world, shard);
    return leader == 0 ? 0 : replica_status(world_replica(world, leader, shard))->term;
}

/* From now until the shard has a leader that stays. */
static uint64_t ms_until_led(uint64_t write_ms)
{
    uint64_t begun_ms = world->now_ms;
    uint64_t since_ms = begun_ms;
    uint64_t term = 0;
    while (term == 0 || world->now_ms < since_ms + 4 * write_ms + 2 * WORLD_ELECTION_MS) {
        ck_assert_msg(world->now_ms < begun_ms + 30000, "no leader stays");
        work_ms(5);
        if (term_led(SHARD) != term) {
            term = term_led(SHARD);
            since_ms = world->now_ms;
        }
    }
    return since_ms - begun_ms;
}

/* Four writes follow each other, and each may have to wait for another: the last entries, the candidate's
 * vote, those of the others, the new leader's entry. Where they take longer than an election timeout it takes
 * some rounds until a candidate waits for long enough. */
static const struct {
    uint32_t nodes;
    uint64_t write_ms;
    uint64_t link_ms; /* each way */
    uint64_t most_ms; /* on average */
} failovers[] = {
    {.nodes = 3, .write_ms = 50, .most_ms = 400},
    {.nodes = 5, .write_ms = 50, .most_ms = 400},
    {.nodes = 5, .write_ms = WORLD_ELECTION_MS * 3 / 2, .most_ms = 9000},
    {.nodes = 3, .write_ms = 2, .link_ms = 20, .most_ms = 240},
    {.nodes = 5, .write_ms = 2, .link_ms = 20, .most_ms = 240},
};

START_TEST(a_dead_leader_is_followed_after_a_few_writes_and_round_trips)
{
    uint64_t write_ms = failovers[_i].write_ms;
    uint64_t sum_ms = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed, failovers[_i].nodes, failovers[_i].link_ms);
        slow_down(write_ms);
        work_ms(4 * write_ms + 7 * seed);
        world_kill(world, world_leader(world, SHARD), false);
        sum_ms += ms_until_led(write_ms);
        world_free(world);
    }
    ck_assert_uint_le(sum_ms / SEEDS, failovers[_i].most_ms);
}
END_TEST

/* Who notices first does not leave to one that is about to. */
START_TEST(leaders_stay_where_every_disk_is_slow)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        uint64_t terms[SHARDS + 1];
        begin(seed, 3, 0);
        for (uint32_t shard = 0; shard <= SHARDS; shard++) {
            terms[shard] = term_led(shard);
        }
        work_ms(50 * seed);
        slow_down(WORLD_ELECTION_MS * 3 / 4);
        work_ms(20000);
        for (uint32_t shard = 0; shard <= SHARDS; shard++) {
            ck_assert_uint_ne(terms[shard], 0);
            ck_assert_uint_eq(term_led(shard), terms[shard]);
        }
        world_free(world);
    }
}
END_TEST

/* A node may begin to vote while it still writes down who has just greeted it. */
START_TEST(a_bare_majority_founds_a_cluster_without_the_others)
{
    uint32_t majority = (uint32_t)_i;
    for (unsigned seed = 1; seed <= FOUNDINGS; seed++) {
        world = world_new(seed, 2 * majority - 1, 2 * majority - 1, 1);
        slow_down(seed % 4 * UINT64_C(10));
        for (uint32_t i = 1; i <= majority; i++) {
            world_start(world, i);
            pass_ms(world, rng_below(&world->rng, 150));
        }
        while (world_leader(world, SHARD) == 0) {
            ck_assert_msg(world_step(world, 20000), "seed %u: no leader", seed);
        }
        world_free(world);
    }
}
END_TEST

Suite *elections_suite(void)
{
    Suite *s = suite_create("elections");
    TCase *t = tcase_create("elections");
    tcase_set_timeout(t, 60);
    tcase_add_loop_test(t, a_dead_leader_is_followed_after_a_few_writes_and_round_trips, 0,
                        sizeof failovers / sizeof failovers[0]);
    tcase_add_test(t, leaders_stay_where_every_disk_is_slow);
    tcase_add_loop_test(t, a_bare_majority_founds_a_cluster_without_the_others, 2, 5);
    suite_add_tcase(s, t);
    return s;
}
