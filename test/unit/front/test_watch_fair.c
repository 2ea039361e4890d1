/* test_watch_fair.c - a watch of several shards hears of each, however busy the others are, wherever its
 * replicas are, and however seldom it polls. */
#include "front/router_internal.h"
#include "proto/token.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"
#include "unit/front/watcher.h"

#include <stdio.h>

START_TEST(a_busy_shard_keeps_no_other_from_being_heard)
{
    struct world *w = running(5, 4);
    char busy[16];
    char quiet[16];
    struct watcher one;
    uint32_t node = 1;
    find_here_and_elsewhere(w, node, busy, quiet);
    watcher_init(&one, w, "", true);
    one.q.limit = 1;
    ck_assert_int_eq(watcher_poll(&one, node), DKV_OK);
    do_put(w, 2, quiet, "x");
    for (int i = 0; i < 20; i++) { /* whoever watches never gets to the end of them */
        do_put(w, 2, busy, "x");
        do_put(w, 2, busy, "x");
        ck_assert_int_eq(watcher_poll(&one, node), DKV_OK);
        ck_assert_uint_eq(one.events, 1);
    }
    buf_put_u8(&one.seen, 0);
    char line[32];
    snprintf(line, sizeof line, "PUT %s=", quiet); /* the busy key may begin with the quiet one */
    ck_assert_ptr_nonnull(strstr((const char *)one.seen.data, line));
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* Each poll is answered by the other shard before the question to the frozen replica has run out. */
START_TEST(a_frozen_replica_is_left_though_another_shard_is_busy)
{
    struct world *w = running(5, 3);
    struct watcher watcher;
    char keys[4][16] = {0};
    for (unsigned i = 0; keys[1][0] == '\0' || keys[3][0] == '\0'; i++) {
        char key[16];
        snprintf(key, sizeof key, "x%u", i);
        memcpy(keys[ring_find(node_ring(w->hosts[5].node), slice_str(key))], key, sizeof key);
    }
    ck_assert_ptr_null(map_replica_on(map_shard(w->map, 1), 5));
    pass_ms(w, 3000);
    watcher_init(&watcher, w, "x", true);
    ck_assert_int_eq(watcher_poll(&watcher, 5), DKV_OK);
    world_sleep(w, map_shard(w->map, 1)->replicas[0].node, 60000);
    pass_ms(w, 1000);
    do_put(w, 2, keys[1], "quiet");
    for (unsigned i = 0; i < 40; i++) {
        do_put(w, 5, keys[3], "busy");
        ck_assert_int_eq(watcher_poll(&watcher, 5), DKV_OK);
        pass_ms(w, 100);
    }
    ck_assert_ptr_nonnull(strstr(buf_text(&watcher.seen), "=quiet"));
    watcher_fini(&watcher);
    world_free(w);
}
END_TEST

static void put_to_each_shard(struct world *w)
{
    for (uint32_t shard = 1; shard < w->map->shard_count; shard++) {
        char key[16];
        do_put(w, 2, key_in(w, shard, key), "x");
    }
}

/* What it has left at the node is gone when it comes back, and the shards there always have something. */
START_TEST(a_watcher_that_seldom_polls_hears_of_all_shards_each_time)
{
    struct world *w = running(5, 8);
    struct watcher one;
    net_sim_calm(w->net);
    watcher_init(&one, w, "", true);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    one.q.timeout_ms = (uint32_t[]){80, 1000, 60000}[_i];
    for (unsigned i = 0; i < 5; i++) {
        put_to_each_shard(w);
        pass_ms(w, 5000);
        uint64_t from = w->now_ms;
        ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
        ck_assert_uint_eq(one.events, 8);
        ck_assert_uint_lt(one.answered_ms - from, 40); /* a round trip, not the next look */
    }
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* They take turns, and there are as many of them as shards. */
START_TEST(watchers_with_room_for_one_event_hear_of_all_shards_in_time)
{
    enum { SHARDS = 4 };
    struct world *w = running(_i == 0 ? 3 : 5, SHARDS);
    struct watcher all[SHARDS];
    for (size_t i = 0; i < SHARDS; i++) {
        watcher_init(&all[i], w, "", true);
        all[i].q.limit = 1;
        ck_assert_int_eq(watcher_poll(&all[i], 1), DKV_OK);
    }
    for (unsigned round = 0; round < 40; round++) {
        put_to_each_shard(w);
        pass_ms(w, 2500);
        for (size_t i = 0; i < SHARDS; i++) {
            ck_assert_int_eq(watcher_poll(&all[i], 1), DKV_OK);
            ck_assert_uint_eq(all[i].events, 1);
        }
    }
    for (size_t i = 0; i < SHARDS; i++) {
        for (uint32_t shard = 1; shard <= SHARDS; shard++) {
            ck_assert_uint_gt(all[i].last[shard], 0);
        }
        watcher_fini(&all[i]);
    }
    world_free(w);
}
END_TEST

START_TEST(a_busy_shard_does_not_hide_that_events_of_another_are_gone)
{
    struct world *w = running(5, 4);
    char here[16];
    char elsewhere[16];
    struct watcher one;
    find_here_and_elsewhere(w, 1, here, elsewhere);
    watcher_init(&one, w, "", true);
    ck_assert_int_eq(watcher_poll(&one, 2), DKV_OK);
    do_large_puts(w, 2, elsewhere, 160);
    for (int i = 0; i < 3 && one.err == DKV_OK; i++) {
        do_put(w, 2, here, "x");
        pass_ms(w, _i == 0 ? 200 : 5000);
        (void)watcher_poll(&one, 1);
    }
    ck_assert_int_eq(one.err, DKV_COMPACTED);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* Else the ring would lose what the cursor stands at, though nothing of it is for this watcher. */
START_TEST(the_cursor_of_a_quiet_shard_elsewhere_moves_on_beside_a_busy_one)
{
    struct world *w = running(5, 4);
    char here[16];
    char elsewhere[16];
    char wanted[32];
    struct watcher one;
    find_here_and_elsewhere(w, 1, here, elsewhere);
    snprintf(wanted, sizeof wanted, "wanted{%s}", here);
    watcher_init(&one, w, "wanted", true);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    for (int i = 0; i < 5; i++) {
        do_large_puts(w, 2, elsewhere, 40);
        do_put(w, 2, wanted, "x");
        pass_ms(w, 5000);
        ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    }
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK); /* with time for all to answer */
    ck_assert_uint_eq(one.n, 5);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* As after its disks were set back. Those of the busy shard were not, or it has caught up. */
START_TEST(a_busy_shard_does_not_hide_that_the_place_of_one_elsewhere_is_in_no_log)
{
    struct world *w = running(5, 4);
    char here[16];
    char elsewhere[16];
    struct watcher one;
    struct token cursor;
    net_sim_calm(w->net);
    find_here_and_elsewhere(w, 1, here, elsewhere);
    watcher_init(&one, w, "", true);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    ck_assert_int_eq(token_decode(buf_slice(&one.cursor), &cursor), DKV_OK);
    uint32_t shard = ring_find(node_ring(w->hosts[1].node), slice_str(elsewhere));
    token_add(&cursor, (struct token_place){.shard = shard, .index = 1000});
    buf_reset(&one.cursor);
    token_encode(&cursor, &one.cursor);
    do_put(w, 1, here, "x");
    for (uint32_t node = 2; node <= 5; node++) { /* the second time an index is slow to be confirmed */
        net_sim_move(w->net, node, _i == 0 ? 0 : 8);
    }
    pass_ms(w, 200);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_COMPACTED);
    token_fini(&cursor);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* To read the events for all who ask takes the other nodes more than the credit of a turn. */
START_TEST(a_node_that_is_asked_much_at_once_does_not_say_that_it_has_nothing)
{
    enum { WATCHERS = 100 };
    struct world *w = running(5, 4);
    char here[16];
    char elsewhere[16];
    struct watcher all[WATCHERS];
    net_sim_calm(w->net);
    find_here_and_elsewhere(w, 1, here, elsewhere);
    for (size_t i = 0; i < WATCHERS; i++) {
        watcher_init(&all[i], w, "", true);
        ck_assert_int_eq(watcher_poll(&all[i], 1), DKV_OK);
    }
    do_large_puts(w, 2, elsewhere, 1);
    do_put(w, 2, here, "x");
    pass_ms(w, 200);
    for (size_t i = 0; i < WATCHERS; i++) {
        watcher_begin(&all[i], 1);
    }
    for (size_t i = 0; i < WATCHERS; i++) {
        ck_assert_int_eq(watcher_wait(&all[i]), DKV_OK);
        ck_assert_uint_eq(all[i].events, 2);
        watcher_fini(&all[i]);
    }
    world_free(w);
}
END_TEST

/* The first replica of the quiet shard has no room for entries, and hears its leader. */
START_TEST(a_watcher_that_seldom_polls_does_not_stay_with_a_replica_that_lags)
{
    struct world *w = running(5, 3);
    const struct map_replica *replicas = map_shard(w->map, 1)->replicas;
    struct request q = handover(1, "n2");
    struct asked a;
    struct watcher one;
    char tag[16];
    char key[32];
    ck_assert_ptr_null(world_replica(w, 5, 1));
    pass_ms(w, 3000);
    ask(w, 5, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    watcher_init(&one, w, "x", true);
    ck_assert_int_eq(watcher_poll(&one, 5), DKV_OK);
    memdisk_limit(w->hosts[replicas[0].node].disk, 0);
    put_noise(w, 2, 200, 4000);
    snprintf(key, sizeof key, "x{%s}", key_in(w, 1, tag));
    do_put(w, 2, key, "quiet");
    snprintf(key, sizeof key, "x{%s}", key_in(w, 3, tag));
    uint64_t written = state_index(replica_state(world_replica(w, 2, 1)));
    for (unsigned i = 0; i < 3; i++) {
        do_put(w, 5, key, "busy");
        pass_ms(w, 5000);
        ck_assert_int_eq(watcher_poll(&one, 5), DKV_OK);
    }
    ck_assert_uint_lt(state_index(replica_state(world_replica(w, replicas[0].node, 1))), written);
    ck_assert_uint_gt(one.last[1], 0);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

START_TEST(a_short_poll_says_that_a_shard_elsewhere_has_no_leader)
{
    struct world *w = running(5, 3);
    struct watcher one;
    watcher_init(&one, w, "", true);
    ck_assert_int_eq(watcher_poll(&one, 5), DKV_OK);
    world_kill(w, 1, false); /* of shard 1 only node 3 is left; the others have their quorum */
    world_kill(w, 2, false);
    pass_ms(w, 3000);
    ck_assert_int_eq(watcher_poll(&one, 5), DKV_UNAVAILABLE);
    ck_assert_str_eq(one.detail, "nothing was heard of shard 1");
    watcher_fini(&one);
    world_free(w);
}
END_TEST

START_TEST(a_short_poll_does_not_fail_for_one_replica_that_knows_no_leader)
{
    struct world *w = running(5, 3);
    struct watcher one;
    net_sim_calm(w->net);
    watcher_init(&one, w, "", true);
    ck_assert_int_eq(watcher_poll(&one, 5), DKV_OK);
    ck_assert_uint_eq(router_any_replica(w->hosts[5].router, 1), 1);
    cut_link(w, 1, 2, true);
    cut_link(w, 1, 3, true);
    pass_ms(w, 3000);
    ck_assert(node_is_left_behind(w->hosts[1].node, 1));
    ck_assert_int_eq(watcher_poll(&one, 5), DKV_OK);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

START_TEST(events_here_do_not_wait_long_for_nodes_that_are_frozen)
{
    struct world *w = running(5, 4);
    char here[16];
    char elsewhere[16];
    struct watcher one;
    find_here_and_elsewhere(w, 1, here, elsewhere);
    watcher_init(&one, w, "", true);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    do_put(w, 1, here, "x");
    pass_ms(w, 200);
    for (uint32_t node = 2; node <= 5; node++) {
        world_sleep(w, node, 60000);
    }
    one.q.timeout_ms = (uint32_t[]){3, 20, 120, 60000}[_i];
    uint64_t from = w->now_ms;
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    ck_assert_uint_eq(one.events, 1);
    ck_assert_uint_le(one.answered_ms - from, WORLD_ELECTION_MS);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

START_TEST(a_watcher_that_keeps_up_waits_for_no_quiet_shard)
{
    struct world *w = running(5, 8);
    char here[16];
    char elsewhere[16];
    struct watcher one;
    net_sim_calm(w->net);
    find_here_and_elsewhere(w, 1, here, elsewhere);
    watcher_init(&one, w, "", true);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    for (unsigned i = 0; i < 50; i++) {
        do_put(w, 1, here, "x");
        pass_ms(w, 100);
        uint64_t from = w->now_ms;
        ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
        ck_assert_uint_le(one.answered_ms - from, i == 0 ? 40 : 0);
        ck_assert_uint_eq(one.events, 1);
    }
    watcher_fini(&one);
    world_free(w);
}
END_TEST

Suite *watch_fair_suite(void)
{
    Suite *s = suite_create("watch fair");
    TCase *t = tcase_create("watch fair");
    tcase_set_timeout(t, 120);
    tcase_add_test(t, a_busy_shard_keeps_no_other_from_being_heard);
    tcase_add_test(t, a_frozen_replica_is_left_though_another_shard_is_busy);
    tcase_add_loop_test(t, a_watcher_that_seldom_polls_hears_of_all_shards_each_time, 0, 3);
    tcase_add_loop_test(t, watchers_with_room_for_one_event_hear_of_all_shards_in_time, 0, 2);
    tcase_add_loop_test(t, a_busy_shard_does_not_hide_that_events_of_another_are_gone, 0, 2);
    tcase_add_test(t, the_cursor_of_a_quiet_shard_elsewhere_moves_on_beside_a_busy_one);
    tcase_add_loop_test(t, a_busy_shard_does_not_hide_that_the_place_of_one_elsewhere_is_in_no_log, 0, 2);
    tcase_add_test(t, a_node_that_is_asked_much_at_once_does_not_say_that_it_has_nothing);
    tcase_add_test(t, a_watcher_that_seldom_polls_does_not_stay_with_a_replica_that_lags);
    tcase_add_test(t, a_short_poll_says_that_a_shard_elsewhere_has_no_leader);
    tcase_add_test(t, a_short_poll_does_not_fail_for_one_replica_that_knows_no_leader);
    tcase_add_loop_test(t, events_here_do_not_wait_long_for_nodes_that_are_frozen, 0, 4);
    tcase_add_test(t, a_watcher_that_keeps_up_waits_for_no_quiet_shard);
    suite_add_tcase(s, t);
    return s;
}
