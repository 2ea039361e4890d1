/* test_follower.c - what the node of a follower lets through to its group, in virtual time. */
#include "shard/node_internal.h"
#include "shard/snapshots.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"
#include "wal/journal.h"

#define BUSY    1u /* shards */
#define QUIET   2u
#define BACKLOG 512u /* at which a leader stops proposing */

static struct world *world;
static uint32_t follower; /* of both */

static void setup(void)
{
    world = world_new(11, 3, 3, 2);
    world->backlog_bytes = BACKLOG;
    for (uint32_t id = 1; id <= 3; id++) {
        world_start(world, id);
    }
    pass_ms(world, 10000);
    follower = 1;
    while (follower == world_leader(world, BUSY) || follower == world_leader(world, QUIET)) {
        follower++;
    }
}

static void teardown(void)
{
    world_free(world);
}

static struct replica *replica_at(uint32_t node, uint32_t shard)
{
    return node_replica(world->hosts[node].node, shard);
}

/* A put that the other two commit: is it in the follower's log? */
static bool takes_a_put(uint32_t shard)
{
    char key[16];
    struct asked a;
    uint32_t leader = world_leader(world, shard);
    struct request p = put(key_in(world, shard, key), "v");
    ask(world, leader, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    pass_ms(world, 70);
    return replica_status(replica_at(follower, shard))->last >= a.reply.id;
}

START_TEST(a_follower_takes_entries_up_to_twice_the_backlog_and_then_those_of_quiet_shards)
{
    const struct journal *j = world->hosts[follower].node->journal;
    world->hosts[follower].write_ms = 60000;
    while (journal_backlog(j) < 2 * (size_t)BACKLOG) {
        ck_assert_msg(takes_a_put(BUSY), "refused at %zu bytes", journal_backlog(j));
    }
    ck_assert(!takes_a_put(BUSY));
    ck_assert(takes_a_put(QUIET));
    ck_assert(!takes_a_put(QUIET));
}
END_TEST

/* A leader that waits for the answer to its offer sends no entries. */
START_TEST(the_offer_of_a_snapshot_that_is_not_needed_is_answered)
{
    ck_assert(takes_a_put(BUSY));
    const uint32_t leader = world_leader(world, BUSY);
    struct node *node = world->hosts[follower].node;
    struct replica *r = replica_at(follower, BUSY);
    const struct group_status *s = replica_status(r);
    struct message m = {
        .kind = MESSAGE_SNAPSHOT, .group = BUSY, .from = s->leader, .to = replica_self(r), .term = s->term};
    struct members members;
    struct buf encoded = {0};
    ck_assert(group_members(replica_group(r), &members, &m.snapshot.conf_index));
    members_encode(&members, &encoded);
    m.snapshot.members = buf_slice(&encoded);
    m.snapshot.last_index = s->last;
    m.snapshot.last_term = s->term;
    node_turn(node);
    const uint64_t before = net_sim_frames(world->net, follower, leader, FRAME_RAFT);
    snapshots_offered(node->snapshots, r, leader, &m, node_now(node));
    node_turn(node);
    ck_assert_uint_eq(net_sim_frames(world->net, follower, leader, FRAME_RAFT), before + 1);
    buf_fini(&encoded);
}
END_TEST

Suite *follower_suite(void)
{
    Suite *s = suite_create("follower");
    TCase *t = tcase_create("follower");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 60);
    tcase_add_test(t, a_follower_takes_entries_up_to_twice_the_backlog_and_then_those_of_quiet_shards);
    tcase_add_test(t, the_offer_of_a_snapshot_that_is_not_needed_is_answered);
    suite_add_tcase(s, t);
    return s;
}
