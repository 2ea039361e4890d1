/* test_steady.c - what has to come to its end while clients go on without a pause, in virtual time. */
#include "base/rng.h"
#include "shard/node_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define WRITERS     64u
#define LARGE_BYTES (96u << 10)

static struct world *world;
static struct asked writers[WRITERS];

static void setup(void)
{
    for (unsigned i = 0; i < WRITERS; i++) {
        writers[i] = (struct asked){.done = true};
    }
}

static void teardown(void)
{
    world_free(world);
}

/* For so long each of the first n writers asks node 1 again as soon as it has an answer. */
static void keep_writing(const struct request *q, unsigned n, uint64_t ms)
{
    for (uint64_t end = world->now_ms + ms; world->now_ms < end; pass_ms(world, 10)) {
        for (unsigned i = 0; i < n; i++) {
            if (writers[i].done) {
                ask_begin(world, 1, *q, &writers[i]);
            }
        }
    }
}

START_TEST(a_replacement_that_is_far_away_becomes_a_voter)
{
    uint64_t voters[REPLICAS_MAX];
    struct request p = put("k", "v");
    world = running_large(3, 1);
    world_kill(world, 3, true);
    world_wipe(world, 3);
    pass_ms(world, 5000);
    give_up(world, 1, "n3");
    net_sim_move(world->net, 3, 40);
    keep_writing(&p, 40, 200);
    world_start(world, 3);
    keep_writing(&p, 40, 3000);
    ck_assert_uint_eq(group_voters(replica_group(world_replica(world, 1, 1)), voters), 3);
}
END_TEST

START_TEST(entries_get_through_a_link_that_requests_keep_full)
{
    static uint64_t noise[LARGE_BYTES / sizeof(uint64_t)];
    char there[16];
    char here[16];
    static struct asked lights[2]; /* the first finds the link full, the second is held back */
    world = running_large(3, 2);
    pass_ms(world, 5000);
    world->hosts[1].node->config.appends_bytes = LARGE_BYTES;
    ck_assert(world_leader(world, 1) == 1 && world_leader(world, 2) == 2);
    fill_noise(&world->rng, noise, sizeof noise / sizeof noise[0]);
    struct request large = put(key_in(world, 2, there), "");
    struct request small = put(key_in(world, 1, here), "v");
    large.value = slice_of(noise, sizeof noise);
    large.timeout_ms = 20000;
    for (size_t i = 0; i < 2; i++) {
        keep_writing(&large, WRITERS, 50);
        ask_begin(world, 1, small, &lights[i]);
    }
    keep_writing(&large, WRITERS, 600);                         /* several fills of the link */
    ck_assert(lights[1].done && lights[1].reply.err == DKV_OK); /* with node 3 */
    ck_assert_uint_ge(replica_status(world_replica(world, 2, 1))->last, lights[1].reply.id);
}
END_TEST

START_TEST(keys_expire_while_every_write_takes_over_a_second)
{
    struct asked a;
    world = running_large(1, 1);
    for (unsigned i = 0; i < 2000; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        struct request p = put(key, "v");
        p.ttl_ms = 30000 - world->now_ms;
        ask(world, 1, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
    world->hosts[1].write_ms = 1200;
    pass_ms(world, 40000 - world->now_ms);
    ck_assert_uint_eq(state_keys(replica_state(world_replica(world, 1, 1))), 0);
}
END_TEST

Suite *steady_suite(void)
{
    Suite *s = suite_create("steady");
    TCase *t = tcase_create("steady");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, a_replacement_that_is_far_away_becomes_a_voter);
    tcase_add_test(t, entries_get_through_a_link_that_requests_keep_full);
    tcase_add_test(t, keys_expire_while_every_write_takes_over_a_second);
    suite_add_tcase(s, t);
    return s;
}
