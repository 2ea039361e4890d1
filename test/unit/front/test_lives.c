/* test_lives.c - a node that was started again is not taken for its former self, nor is what others say to
 * that. */
#include "shard/node_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#define SHARD 1u

/* The id of the key's last change as that node has it; 0: there is no such key. */
static uint64_t id_of(struct world *w, uint32_t node, const char *key)
{
    struct state_item item;
    struct replica *r = node_replica(w->hosts[node].node, SHARD);
    return state_get(replica_state(r), slice_str(key), &item) == DKV_OK ? item.id : 0;
}

static uint64_t last_at(struct world *w, uint32_t node)
{
    return replica_status(node_replica(w->hosts[node].node, SHARD))->last;
}

/* The leader has a write of a node that then died, and answers it when that node is back and asks for another
 * one. */
START_TEST(an_answer_to_a_former_life_is_not_taken_for_one_to_this)
{
    struct world *w = running(3, 1);
    struct request one = put("one", "1");
    struct request two = put("two", "2");
    struct asked first = {.call = {.request = one, .cb = asked_done}};
    struct asked second = {.call = {.request = two, .cb = asked_done}};
    uint32_t leader = world_leader(w, SHARD);
    uint32_t gone = leader % 3 + 1;
    uint32_t other = gone % 3 + 1;
    uint64_t last = last_at(w, leader);
    world_kill(w, other, false); /* nothing is committed without the other one */
    router_submit(w->hosts[gone].router, &first.call);
    for (uint64_t end = w->now_ms + 1000; last_at(w, leader) == last && w->now_ms < end;) {
        world_step(w, w->now_ms + 1);
    }
    ck_assert_uint_eq(last_at(w, leader), last + 1);
    world_kill(w, gone, true);
    ck_assert_int_eq(first.reply.err, DKV_UNKNOWN);
    world_start(w, gone);
    router_submit(w->hosts[gone].router, &second.call);
    for (uint64_t end = w->now_ms + 5000; !second.done && w->now_ms < end;) {
        world_step(w, w->now_ms + 1);
    }
    ck_assert(second.done);
    ck_assert_uint_eq(world_leader(w, SHARD), leader); /* or nothing was shown */
    ck_assert_int_eq(second.reply.err, DKV_OK);
    ck_assert_uint_eq(second.reply.id, id_of(w, leader, "two"));
    ck_assert_uint_ne(second.reply.id, id_of(w, leader, "one"));
    world_free(w);
}
END_TEST

START_TEST(a_lost_disk_is_refused_also_by_nodes_that_were_started_again)
{
    struct world *w = running(3, 1);
    for (uint32_t node = 1; node <= 3; node++) {
        world_kill(w, node, true);
    }
    world_wipe(w, 3);
    for (uint32_t node = 1; node <= 3; node++) {
        world_start(w, node);
    }
    for (uint64_t end = w->now_ms + 5000; w->hosts[3].up;) {
        ck_assert(!node_is_voting(w->hosts[3].node));
        ck_assert(world_step(w, end));
    }
    ck_assert_uint_eq(w->hosts[3].ended, FATAL_LOCKED);
    world_free(w);
}
END_TEST

/* n1 has a slow disk, and meets n2 while it writes down that n3 is there. The seed says what a power cut
 * leaves of a write under way. */
static struct world *founding_slowly(int seed)
{
    struct world *w = world_new((uint64_t)seed, 3, 3, 1);
    world_start(w, 1);
    pass_ms(w, 100);
    w->hosts[1].write_ms = 100;
    world_start(w, 3);
    pass_ms(w, 50);
    world_start(w, 2);
    return w;
}

START_TEST(a_node_that_has_begun_to_vote_knows_so_after_a_power_cut)
{
    struct world *w = founding_slowly(_i);
    for (uint64_t end = w->now_ms + 5000; !node_is_voting(w->hosts[1].node);) {
        ck_assert(world_step(w, end));
    }
    for (uint32_t node = 1; node <= 3; node++) {
        world_kill(w, node, true);
    }
    world_start(w, 1);
    pass_ms(w, 1000);
    ck_assert(node_is_voting(w->hosts[1].node));
    world_free(w);
}
END_TEST

START_TEST(a_directory_that_was_heard_is_known_after_a_power_cut)
{
    struct world *w = founding_slowly(_i);
    struct node *n = w->hosts[1].node;
    for (uint64_t end = w->now_ms + 5000; !join_hears(&n->join, peers_identity(n->peers, 2));) {
        ck_assert(world_step(w, end));
    }
    struct peer_identity heard = *peers_identity(n->peers, 2);
    world_kill(w, 1, true);
    world_start(w, 1);
    ck_assert(join_hears(&w->hosts[1].node->join, &heard));
    world_free(w);
}
END_TEST

/* The first of them is being written down when the second calls. */
START_TEST(of_two_directories_of_one_name_the_first_is_known_after_a_power_cut)
{
    struct world *w = world_new(test_seed(), 3, 3, 1);
    world_start(w, 1);
    pass_ms(w, 100);
    w->hosts[1].write_ms = 1000;
    world_start(w, 3);
    pass_ms(w, 300);
    struct peer_identity first = w->hosts[3].node->identity;
    world_kill(w, 3, true);
    world_wipe(w, 3);
    world_start(w, 3);
    struct peer_identity second = w->hosts[3].node->identity;
    pass_ms(w, 300);
    ck_assert(!join_hears(&w->hosts[1].node->join, &first));
    pass_ms(w, 5000);
    world_kill(w, 1, true);
    world_start(w, 1);
    ck_assert(join_hears(&w->hosts[1].node->join, &first));
    ck_assert(!join_hears(&w->hosts[1].node->join, &second));
    world_free(w);
}
END_TEST

/* As if n1 had sent the map in which that node begins anew; with time to write it. */
static void tell_n3_of_replacement(struct world *w, uint32_t node)
{
    struct map *next = map_replace_node(world_map(w), node);
    struct buf encoded = {0};
    map_encode(next, &encoded);
    node_on_map(w->hosts[3].node, 1, buf_slice(&encoded));
    pass_ms(w, 500);
    buf_fini(&encoded);
    map_free(next);
}

/* It was cut off when it was given up. Nobody else is there to refuse it at the next start. */
START_TEST(a_node_that_learns_it_was_given_up_ends_and_does_not_start_again)
{
    struct world *w = running(3, 1);
    world_kill(w, 1, false);
    world_kill(w, 2, false);
    tell_n3_of_replacement(w, 3);
    ck_assert_uint_eq(w->hosts[3].ended, FATAL_LOCKED);
    ck_assert_ptr_nonnull(strstr(w->hosts[3].why, "given up"));
    world_start(w, 3);
    ck_assert_int_eq(w->hosts[3].open_err, DKV_LOCKED);
    ck_assert_ptr_nonnull(strstr(w->hosts[3].why, "given up"));
    world_free(w);
}
END_TEST

START_TEST(a_node_that_cannot_write_a_new_map_ends)
{
    struct world *w = running(3, 1);
    memdisk_fail_call(w->hosts[3].files, 0, DKV_IO);
    tell_n3_of_replacement(w, 2);
    ck_assert_uint_eq(w->hosts[3].ended, FATAL_STORAGE);
    ck_assert_ptr_nonnull(strstr(w->hosts[3].why, "the cluster map could not be written"));
    world_free(w);
}
END_TEST

START_TEST(a_node_that_cannot_write_its_first_map_ends)
{
    struct world *w = world_new(test_seed(), 1, 1, 1);
    memdisk_fail_call(w->hosts[1].files, 0, DKV_IO);
    world_start(w, 1);
    pass_ms(w, 1000);
    ck_assert_uint_eq(w->hosts[1].ended, FATAL_STORAGE);
    ck_assert_ptr_nonnull(strstr(w->hosts[1].why, "the cluster map could not be written"));
    world_free(w);
}
END_TEST

/* n3 was given up, and has just started with an empty directory. */
static struct world *replacing_n3(void)
{
    struct world *w = running(3, 1);
    world_kill(w, 3, false);
    world_wipe(w, 3);
    pass_ms(w, 1000);
    give_up(w, 1, "n3");
    world_start(w, 3);
    return w;
}

START_TEST(a_replacement_votes_only_when_a_majority_has_it_on_disk)
{
    struct world *w = replacing_n3();
    w->hosts[1].write_ms = 3000;
    w->hosts[2].write_ms = 3000;
    pass_ms(w, 2000);
    ck_assert(w->hosts[3].node->join.announced == 2 && !node_is_voting(w->hosts[3].node));
    w->hosts[1].write_ms = 0;
    w->hosts[2].write_ms = 0;
    pass_ms(w, 10000);
    ck_assert(node_is_voting(w->hosts[3].node));
    world_free(w);
}
END_TEST

/* The map's leader has no link to it, so nothing stands against that. Its journal is slower than its map. */
START_TEST(a_directory_that_is_given_up_while_it_begins_to_vote_begins_the_next_life)
{
    struct world *w = replacing_n3();
    struct host *h = &w->hosts[3];
    h->write_ms = 2000;
    for (uint64_t end = w->now_ms + 20000; h->node->voting_batch == 0;) {
        ck_assert(world_step(w, end));
    }
    net_sim_cut(w->net, 1, 3, true);
    net_sim_reset(w->net, 1, 3);
    pass_ms(w, 50);
    give_up(w, 1, "n3");
    net_sim_heal(w->net);
    pass_ms(w, 500);
    ck_assert(h->node->voting_life == 2 && node_map(h->node)->epoch == 3);
    h->write_ms = 0;
    pass_ms(w, 10000);
    world_kill(w, 3, true);
    world_start(w, 3);
    pass_ms(w, 3000);
    ck_assert_msg(h->up, "%s", h->why);
    world_kill(w, 1, false);
    ck_assert_int_eq(put_at(w, 3), DKV_OK);
    world_free(w);
}
END_TEST

/* The first map, which any node can compute, names the replicas of the life before. */
START_TEST(a_replacement_whose_map_is_lost_or_damaged_is_sent_to_recover)
{
    struct world *w = replacing_n3();
    struct host *h = &w->hosts[3];
    pass_ms(w, 5000);
    ck_assert(node_is_voting(h->node));
    world_kill(w, 3, false);
    if (_i == 0) {
        memdisk_drop(h->files, "map");
    } else {
        memdisk_flip(h->files, "map", 100);
    }
    world_start(w, 3);
    ck_assert_int_eq(h->open_err, DKV_CORRUPT);
    ck_assert_msg(strstr(h->why, NODE_OR_RECOVER) != NULL, "%s", h->why);
    world_free(w);
}
END_TEST

struct replacing {
    struct node_replacing call;
    dkv_err err;
};

static void on_replaced(struct node_replacing *call, dkv_err err, const char *why)
{
    (void)why;
    CONTAINER(call, struct replacing, call)->err = err;
}

/* The second would be made of a map without the first. They are asked for in one turn, or the second when
 * the first is applied and its map not yet on the disk. */
START_TEST(of_two_replacements_at_once_only_one_is_made)
{
    struct world *w = running(5, 1);
    pass_ms(w, 3000);
    struct host *leader = &w->hosts[world_leader(w, META_GROUP)];
    struct replacing one = {.call = {.node = 4, .cb = on_replaced}, .err = DKV_MORE};
    struct replacing other = {.call = {.node = 5, .cb = on_replaced}, .err = DKV_MORE};
    world_kill(w, 4, false);
    world_kill(w, 5, false);
    pass_ms(w, 1000);
    leader->jobs_ms = w->now_ms + 1000;
    node_replace_member(leader->node, &one.call, w->now_ms + 3000);
    pass_ms(w, _i == 0 ? 0 : 500);
    ck_assert_int_eq(one.err, _i == 0 ? DKV_MORE : DKV_OK);
    node_replace_member(leader->node, &other.call, w->now_ms + 3000);
    pass_ms(w, 3000);
    ck_assert(one.err == DKV_OK && other.err == DKV_CONDITION);
    const struct map *map = node_map(leader->node);
    ck_assert(map_node(map, 4)->life == 2 && map_node(map, 5)->life == 1);
    world_free(w);
}
END_TEST

/* The new directory waits for the answer of node 4, and hears no request until then. */
START_TEST(a_node_without_the_shard_does_not_wait_for_a_replacement_that_does_not_vote_yet)
{
    struct world *w = running(5, 1);
    struct asked a;
    struct request p = put("k", "v");
    node_hint(w->hosts[5].node, SHARD, 1); /* a put teaches it that only with some seeds */
    world_kill(w, 4, false);
    world_kill(w, 1, false);
    world_wipe(w, 1);
    pass_ms(w, 1000);
    ask(w, 2, &(struct request){.op = OP_REPLACE, .key = slice_str("n1")}, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_start(w, 1);
    pass_ms(w, 1000);
    ck_assert(peers_up(node_peers(w->hosts[5].node), 1) && !node_is_voting(w->hosts[1].node));
    ask(w, 5, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_free(w);
}
END_TEST

static void hear(struct world *w, uint32_t node, uint32_t from, const struct message *m)
{
    struct buf body = {0};
    message_encode(m, &body);
    node_on_frame(w->hosts[node].node, from, &(struct frame){.kind = FRAME_RAFT, .body = buf_slice(&body)});
    buf_fini(&body);
}

/* A heartbeat between the replicas of these nodes, of a term that nobody has seen. */
static struct message heartbeat(struct world *w, uint32_t from, uint32_t to)
{
    return (struct message){.kind = MESSAGE_APPEND,
                            .group = SHARD,
                            .from = map_replica_on(map_shard(w->map, SHARD), from)->id,
                            .to = map_replica_on(map_shard(w->map, SHARD), to)->id,
                            .term = 100};
}

START_TEST(raft_is_heard_only_from_the_senders_node_and_by_the_replica_it_is_for)
{
    struct world *w = running(3, 1);
    const struct replica *r = world_replica(w, 1, SHARD);
    struct message good = heartbeat(w, 2, 1);
    struct message wrong[] = {heartbeat(w, 3, 1), heartbeat(w, 2, 3), good, good};
    wrong[2].from = 1000;
    wrong[3].group = 1000;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        hear(w, 1, 2, &wrong[i]);
        ck_assert_uint_lt(replica_status(r)->term, good.term);
    }
    hear(w, 1, 2, &good);
    ck_assert_uint_eq(replica_status(r)->term, good.term);
    world_free(w);
}
END_TEST

/* As an older copy of its directory would. */
START_TEST(a_node_that_denies_what_it_acknowledged_is_heard_no_more)
{
    struct world *w = running(3, 1);
    const struct group_status *status = replica_status(world_replica(w, 1, SHARD));
    struct message beat = heartbeat(w, 2, 1);
    struct message denial = {.kind = MESSAGE_APPEND_RESULT,
                             .group = SHARD,
                             .from = beat.from,
                             .to = beat.to,
                             .term = status->term};
    ck_assert_uint_eq(world_leader(w, SHARD), 1);
    denial.append_result.rejected = status->last;
    world_sleep(w, 2, 3000);
    for (unsigned i = 0; i < 40; i++) {
        hear(w, 1, 2, &denial);
        pass_ms(w, WORLD_HEARTBEAT_MS);
    }
    hear(w, 1, 2, &beat);
    ck_assert_uint_lt(status->term, beat.term);
    world_kill(w, 1, true); /* nor after a restart */
    world_start(w, 1);
    pass_ms(w, 3000);
    ck_assert_uint_eq(w->hosts[2].ended, FATAL_LOCKED);
    ck_assert_ptr_nonnull(strstr(w->hosts[2].why, "older copy"));
    world_free(w);
}
END_TEST

Suite *lives_suite(void)
{
    Suite *s = suite_create("lives");
    TCase *t = tcase_create("answers");
    tcase_add_test(t, an_answer_to_a_former_life_is_not_taken_for_one_to_this);
    tcase_add_test(t, a_lost_disk_is_refused_also_by_nodes_that_were_started_again);
    tcase_add_loop_test(t, a_node_that_has_begun_to_vote_knows_so_after_a_power_cut, 1, 9);
    tcase_add_loop_test(t, a_directory_that_was_heard_is_known_after_a_power_cut, 1, 9);
    tcase_add_test(t, of_two_directories_of_one_name_the_first_is_known_after_a_power_cut);
    tcase_add_test(t, a_node_that_learns_it_was_given_up_ends_and_does_not_start_again);
    tcase_add_test(t, a_node_that_cannot_write_a_new_map_ends);
    tcase_add_test(t, a_node_that_cannot_write_its_first_map_ends);
    tcase_add_test(t, a_replacement_votes_only_when_a_majority_has_it_on_disk);
    tcase_add_test(t, a_directory_that_is_given_up_while_it_begins_to_vote_begins_the_next_life);
    tcase_add_loop_test(t, a_replacement_whose_map_is_lost_or_damaged_is_sent_to_recover, 0, 2);
    tcase_add_loop_test(t, of_two_replacements_at_once_only_one_is_made, 0, 2);
    tcase_add_test(t, a_node_without_the_shard_does_not_wait_for_a_replacement_that_does_not_vote_yet);
    tcase_add_test(t, raft_is_heard_only_from_the_senders_node_and_by_the_replica_it_is_for);
    tcase_add_test(t, a_node_that_denies_what_it_acknowledged_is_heard_no_more);
    suite_add_tcase(s, t);
    return s;
}
