/* test_watch_load.c - watches that are many, far behind, or beside many writes that they do not want: each
 * gets what is his, and nobody else has to wait for it. */
#include "base/limits.h"
#include "base/mem.h"
#include "front/router_internal.h"
#include "proto/token.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"
#include "unit/front/watcher.h"

#include <stdio.h>

/* So many like first, who has a cursor; all ask node 1, and have time. */
static struct watcher *crowd_begin(const struct watcher *first, size_t n)
{
    struct watcher *all = mem_zalloc(n, sizeof *all);
    ck_assert_ptr_nonnull(all);
    for (size_t i = 0; i < n; i++) {
        all[i] = (struct watcher){.world = first->world, .q = first->q};
        all[i].q.timeout_ms = 60000;
        buf_put(&all[i].cursor, buf_slice(&first->cursor));
        watcher_begin(&all[i], 1);
    }
    return all;
}

static size_t crowd_answered(const struct watcher *all, size_t n)
{
    size_t answered = 0;
    for (size_t i = 0; i < n; i++) {
        answered += !all[i].asked;
    }
    return answered;
}

/* Each has seen one event. */
static void crowd_end(struct watcher *all, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        ck_assert_int_eq(watcher_wait(&all[i]), DKV_OK);
        ck_assert_uint_eq(all[i].n, 1);
        watcher_fini(&all[i]);
    }
    mem_free(all);
}

/* They hang up, and their node has noticed. */
static void crowd_leave(struct watcher *all, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        router_abandon(&all[i].call);
    }
    for (size_t i = 0; i < n; i++) {
        ck_assert_int_eq(watcher_wait(&all[i]), DKV_OK);
        watcher_fini(&all[i]);
    }
    mem_free(all);
}

START_TEST(so_many_watches_wait_and_other_requests_are_served_all_the_same)
{
    enum { SHARDS = 2, FIT = WATCH_PARTS_MAX / SHARDS };
    struct world *w = running(3, SHARDS);
    struct watcher first;
    watcher_init(&first, w, "k", true);
    ck_assert_int_eq(watcher_poll(&first, 1), DKV_OK);
    struct watcher *all = crowd_begin(&first, FIT);
    ck_assert_int_eq(watcher_poll(&first, 1), DKV_LIMIT);
    pass_ms(w, 100);
    do_put(w, 1, "k", "x");
    pass_ms(w, 100);
    ck_assert_uint_eq(crowd_answered(all, FIT), FIT);
    crowd_end(all, FIT);
    watcher_fini(&first);
    world_free(w);
}
END_TEST

/* They are all answered by a shard here, and ask again before the other nodes have answered. */
START_TEST(as_many_watchers_as_fit_may_all_ask_again_where_shards_are_elsewhere)
{
    enum { SHARDS = 4, FIT = WATCH_PARTS_MAX / SHARDS };
    struct world *w = running(5, SHARDS);
    char here[16];
    char elsewhere[16];
    struct watcher first;
    find_here_and_elsewhere(w, 1, here, elsewhere);
    watcher_init(&first, w, "", true);
    ck_assert_int_eq(watcher_poll(&first, 1), DKV_OK);
    struct watcher *all = crowd_begin(&first, FIT);
    pass_ms(w, 500);
    do_put(w, 1, here, "x");
    for (size_t i = 0; i < FIT; i++) {
        ck_assert_int_eq(watcher_wait(&all[i]), DKV_OK);
    }
    ck_assert_uint_eq(w->hosts[1].router->watches.parts, 0);
    ck_assert_uint_ge(w->hosts[1].router->watches.asks, FIT); /* so they are parked */
    for (size_t i = 0; i < FIT; i++) {
        all[i].n = 0;
        watcher_begin(&all[i], 1);
    }
    do_put(w, 1, elsewhere, "y");
    crowd_end(all, FIT);
    watcher_fini(&first);
    world_free(w);
}
END_TEST

/* Only who needs a new one is refused: not who takes one over, nor who watches a shard here. */
START_TEST(questions_of_watchers_who_left_are_bounded_and_leave_room_for_writes)
{
    struct world *w = running(5, 4);
    char here[16];
    char elsewhere[16];
    struct watcher far;
    struct watcher near;
    struct watcher all;
    find_here_and_elsewhere(w, 1, here, elsewhere);
    watcher_init(&far, w, elsewhere, false);
    watcher_init(&near, w, here, false);
    watcher_init(&all, w, "", true);
    ck_assert_int_eq(watcher_poll(&far, 1), DKV_OK);
    if (_i == 1) { /* else it is refused as it starts */
        ck_assert_int_eq(watcher_poll(&all, 1), DKV_OK);
    }
    struct watcher *left = crowd_begin(&far, WATCH_ASKS_MAX);
    pass_ms(w, 300);
    crowd_leave(left, WATCH_ASKS_MAX);
    ck_assert_int_eq(watcher_poll(&all, 1), DKV_LIMIT);
    ck_assert_int_eq(watcher_poll(&near, 1), DKV_OK);
    ck_assert_uint_eq(w->hosts[1].router->watches.asks, WATCH_ASKS_MAX);
    watcher_begin(&far, 1);
    do_put(w, 1, elsewhere, "x");
    ck_assert_int_eq(watcher_wait(&far), DKV_OK);
    ck_assert_uint_eq(far.n, 1);
    pass_ms(w, 3000);
    ck_assert_int_eq(watcher_poll(&all, 1), DKV_OK);
    watcher_fini(&far);
    watcher_fini(&near);
    watcher_fini(&all);
    world_free(w);
}
END_TEST

/* Each of the many has asked for another key, and left. */
START_TEST(parked_questions_of_others_cost_a_watcher_next_to_nothing)
{
    enum { LEFT = 10000, N = 100 };
    static char keys[LEFT][32];
    struct world *w = running(5, 4);
    char here[16];
    char elsewhere[16];
    struct watcher far;
    find_here_and_elsewhere(w, 1, here, elsewhere);
    watcher_init(&far, w, elsewhere, false);
    ck_assert_int_eq(watcher_poll(&far, 1), DKV_OK);
    struct watcher *left = mem_zalloc(LEFT, sizeof *left);
    ck_assert_ptr_nonnull(left);
    for (size_t i = 0; i < LEFT; i++) {
        snprintf(keys[i], sizeof keys[i], "{%s}%zu", elsewhere, i);
        watcher_init(&left[i], w, keys[i], false);
        buf_put(&left[i].cursor, buf_slice(&far.cursor));
        watcher_begin(&left[i], 1);
    }
    pass_ms(w, 100);
    crowd_leave(left, LEFT);
    const struct watches *ws = &w->hosts[1].router->watches;
    ck_assert_uint_eq(ws->asks, LEFT);
    struct watcher *all = crowd_begin(&far, N);
    (void)router_turn(w->hosts[1].router);
    ck_assert_uint_eq(ws->asks, LEFT + N);
    do_put(w, 1, elsewhere, "x");
    crowd_end(all, N);
    watcher_fini(&far);
    world_free(w);
}
END_TEST

/* More than the ring holds goes by while he waits. It ends with his time, or with an event for him. */
START_TEST(a_watcher_of_a_quiet_key_misses_nothing_on_a_busy_shard)
{
    struct world *w = running_large(3, 1);
    struct watcher one;
    watcher_init(&one, w, "quiet", false);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    one.q.timeout_ms = 50000;
    watcher_begin(&one, 1);
    put_noise(w, 1, 2 * EVENTS_BYTES_MAX / 100000, 100000);
    ck_assert(one.asked);
    if (_i == 0) {
        ck_assert_int_eq(watcher_wait(&one), DKV_OK);
        watcher_begin(&one, 1);
    }
    do_put(w, 1, "quiet", "x");
    ck_assert_int_eq(watcher_wait(&one), DKV_OK);
    ck_assert_str_eq(buf_text(&one.seen), "PUT quiet=x v1\n");
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* The nth of all words over three letters, the shorter ones first. */
static void word(size_t n, char out[8])
{
    size_t len = 0;
    for (; n > 0; n = (n - 1) / 3) {
        out[len++] = "\1a\xff"[(n - 1) % 3];
    }
    out[len] = '\0';
}

/* Each word of up to three letters is watched as a key and as a prefix; each of up to four is put. */
START_TEST(an_event_wakes_all_who_want_it_and_nobody_else)
{
    enum { WATCHED = 1 + 3 + 9 + 27, PUT = WATCHED + 81, N = 2 * WATCHED };
    static struct watcher all[N];
    char keys[N][8];
    struct world *w = running(1, 1);
    for (size_t i = 1; i < N; i++) {
        word(i / 2, keys[i]);
        watcher_init(&all[i], w, keys[i], i % 2 == 1);
        ck_assert_int_eq(watcher_poll(&all[i], 1), DKV_OK);
        all[i].q.timeout_ms = 60000;
    }
    for (size_t n = 1; n < PUT; n++) {
        char key[8];
        word(n, key);
        for (size_t i = 1; i < N; i++) {
            if (!all[i].asked) {
                watcher_begin(&all[i], 1);
            }
        }
        pass_ms(w, 5);
        do_put(w, 1, key, "x");
        pass_ms(w, 5);
        for (size_t i = 1; i < N; i++) {
            bool wants = strncmp(key, keys[i], i % 2 == 1 ? strlen(keys[i]) : sizeof key) == 0;
            ck_assert_msg(wants ? !all[i].asked && all[i].events == 1 : all[i].asked, "%zu by %zu", i, n);
        }
    }
    world_free(w);
    for (size_t i = 1; i < N; i++) {
        watcher_fini(&all[i]);
    }
}
END_TEST

/* What they want is much, or stands behind much that they do not want. */
START_TEST(a_turn_serves_some_of_those_who_are_far_behind_and_the_next_ones_the_rest)
{
    enum { N = 100 };
    static char large[100000];
    struct world *w = running_large(1, 1);
    struct watcher first;
    watcher_init(&first, w, "wanted", false);
    ck_assert_int_eq(watcher_poll(&first, 1), DKV_OK);
    memset(large, 'x', sizeof large - 1);
    put_noise(w, 1, _i == 0 ? 0 : 2000, 1);
    do_put(w, 1, "wanted", _i == 0 ? large : "x");
    struct watcher *all = crowd_begin(&first, N);
    (void)router_turn(w->hosts[1].router);
    ck_assert_uint_gt(crowd_answered(all, N), 0);
    ck_assert_uint_lt(crowd_answered(all, N), N / 2);
    pass_ms(w, 20); /* sooner than watches are looked at anyway */
    ck_assert_uint_eq(crowd_answered(all, N), N);
    crowd_end(all, N);
    watcher_fini(&first);
    world_free(w);
}
END_TEST

/* Or who polls now and then would fall behind, though few events are his. */
START_TEST(one_poll_reads_all_there_is_however_many_turns_it_takes)
{
    static char other[KEY_BYTES_MAX];
    struct world *w = running_large(1, 2);
    struct watcher one;
    watcher_init(&one, w, "k", true);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    memset(other, 'x', sizeof other - 1);
    for (unsigned i = 0; i < 1000; i++) {
        char key[] = {'k', (char)('a' + i / 100), '\0'};
        other[0] = (char)('A' + i % 26);
        do_put(w, 1, i % 100 == 0 ? key : other, "");
    }
    uint64_t from = w->now_ms;
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    ck_assert_uint_eq(one.events, 10);
    ck_assert_uint_lt(w->now_ms - from, 50);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

START_TEST(an_answer_stays_within_its_bytes_however_many_are_asked_for)
{
    struct world *w = running_large(1, 1);
    struct watcher one;
    watcher_init(&one, w, "k", true);
    one.q.limit_bytes = UINT32_MAX;
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    put_noise(w, 1, 3, SCAN_BYTES_MAX / 5 * 2);
    for (uint32_t events = 2; events > 0; events--) {
        ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
        ck_assert_uint_eq(one.events, events);
    }
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* One of this cluster is beyond the log; one of another is within it, and means nothing all the same. */
START_TEST(a_cursor_of_another_log_begins_anew_and_says_so_at_a_node_without_a_replica_too)
{
    struct world *w = running(4, 1);
    struct token elsewhere = {.cluster = TOKEN_CLUSTER(w->map->cluster)};
    elsewhere.cluster = _i == 0 ? elsewhere.cluster : (uint16_t)(elsewhere.cluster % 65535u + 1);
    token_add(&elsewhere, (struct token_place){.shard = 1, .index = _i == 0 ? 1000 : 1});
    do_put(w, 1, "k", "old");
    for (uint32_t node = 1; node <= 4; node++) {
        struct watcher one;
        watcher_init(&one, w, "k", false);
        token_encode(&elsewhere, &one.cursor);
        ck_assert_int_eq(watcher_poll(&one, node), DKV_COMPACTED);
        ck_assert_int_eq(watcher_poll(&one, node), DKV_OK);
        ck_assert_uint_eq(one.n, 0);
        watcher_fini(&one);
    }
    token_fini(&elsewhere);
    world_free(w);
}
END_TEST

/* Before any events: else they would be held, of all other shards, for as long as that one takes. */
START_TEST(a_cursor_that_lacks_a_shard_gets_its_place_and_is_told_that_it_missed_some)
{
    struct world *w = running(3, 2);
    struct token part = {.cluster = TOKEN_CLUSTER(w->map->cluster)};
    struct watcher one;
    put_noise(w, 1, 20, 1);
    token_add(&part, (struct token_place){.shard = 1, .index = 1});
    watcher_init(&one, w, "", true);
    token_encode(&part, &one.cursor);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_COMPACTED);
    ck_assert_uint_eq(one.events, 0);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    ck_assert_uint_gt(one.last[1], 0);
    ck_assert_uint_eq(one.last[2], 0);
    token_fini(&part);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* Not DKV_LIMIT, after which clients ask again. */
START_TEST(a_watch_of_more_shards_than_a_cursor_holds_is_refused_for_good)
{
    struct world *w = running_large(1, 1500);
    struct watcher all;
    watcher_init(&all, w, "k", true);
    ck_assert_int_eq(watcher_poll(&all, 1), DKV_BAD_REQUEST);
    watcher_fini(&all);
    watcher_init(&all, w, "k{tag}", true); /* as it is advised */
    ck_assert_int_eq(watcher_poll(&all, 1), DKV_OK);
    watcher_fini(&all);
    world_free(w);
}
END_TEST

START_TEST(a_prefix_sees_its_keys_whether_their_tag_is_settled_by_it_or_not)
{
    static const char *const prefixes[] = {"k{a}", "k{a", "k{}"};
    struct world *w = running(3, 8);
    struct watcher one;
    watcher_init(&one, w, prefixes[_i], true);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    for (unsigned i = 0; i < 10; i++) {
        char key[16];
        struct asked a;
        snprintf(key, sizeof key, "%s%u}", prefixes[_i], i);
        struct request p = put(key, "v");
        ask(w, 1, &p, &a);
        ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
        ck_assert_uint_eq(one.events, 1);
    }
    watcher_fini(&one);
    world_free(w);
}
END_TEST

Suite *watch_load_suite(void)
{
    Suite *s = suite_create("watch load");
    TCase *t = tcase_create("watch load");
    tcase_set_timeout(t, 120);
    tcase_add_test(t, so_many_watches_wait_and_other_requests_are_served_all_the_same);
    tcase_add_test(t, as_many_watchers_as_fit_may_all_ask_again_where_shards_are_elsewhere);
    tcase_add_loop_test(t, questions_of_watchers_who_left_are_bounded_and_leave_room_for_writes, 0, 2);
    tcase_add_test(t, parked_questions_of_others_cost_a_watcher_next_to_nothing);
    tcase_add_loop_test(t, a_watcher_of_a_quiet_key_misses_nothing_on_a_busy_shard, 0, 2);
    tcase_add_test(t, an_event_wakes_all_who_want_it_and_nobody_else);
    tcase_add_loop_test(t, a_turn_serves_some_of_those_who_are_far_behind_and_the_next_ones_the_rest, 0, 2);
    tcase_add_test(t, one_poll_reads_all_there_is_however_many_turns_it_takes);
    tcase_add_loop_test(t, a_prefix_sees_its_keys_whether_their_tag_is_settled_by_it_or_not, 0, 3);
    tcase_add_test(t, a_cursor_that_lacks_a_shard_gets_its_place_and_is_told_that_it_missed_some);
    tcase_add_test(t, a_watch_of_more_shards_than_a_cursor_holds_is_refused_for_good);
    tcase_add_test(t, an_answer_stays_within_its_bytes_however_many_are_asked_for);
    tcase_add_loop_test(t, a_cursor_of_another_log_begins_anew_and_says_so_at_a_node_without_a_replica_too, 0,
                        2);
    suite_add_tcase(s, t);
    return s;
}
