/* test_watch.c - watches through every kind of node: what is shown, in which order, from which place, and
 * that nothing is left out or comes twice whatever happens to nodes. */
#include "front/router_internal.h"
#include "proto/token.h"
#include "shard/node_internal.h"
#include "shard/replica_internal.h"
#include "shard/snapshots.h"
#include "unit/front/ask.h"
#include "unit/front/say.h"
#include "unit/front/suites.h"
#include "unit/front/watcher.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static void do_delete(struct world *w, uint32_t node, const char *key)
{
    struct said s = {0};
    struct request q = {.op = OP_DELETE, .key = slice_str(key), .timeout_ms = 3000};
    ck_assert_str_eq(strncmp(say(w, node, &q, &s), "ok", 2) == 0 ? "ok" : s.text, "ok");
    said_fini(&s);
}

/* Five nodes, three replicas a shard: every node is a stranger to some shards. */
START_TEST(a_watch_shows_what_comes_after_its_first_answer_at_every_node)
{
    struct world *w = running(5, 4);
    char text[512];
    do_put(w, 1, "a", "before");
    for (uint32_t node = 1; node <= 5; node++) {
        struct watcher one;
        struct watcher all;
        watcher_init(&one, w, "a", false);
        watcher_init(&all, w, "", true);
        ck_assert_int_eq(watcher_poll(&one, node), DKV_OK); /* where it starts, at once */
        ck_assert_int_eq(watcher_poll(&all, node), DKV_OK);
        ck_assert_uint_eq(one.n + all.n, 0);
        do_put(w, 1, "a", "1");
        do_put(w, 2, "b", "2");
        do_delete(w, 3, "a");
        do_delete(w, 3, "b");
        while (one.n < 2) {
            ck_assert_int_eq(watcher_poll(&one, node), DKV_OK);
            ck_assert_uint_gt(one.events, 0);
        }
        while (all.n < 4) {
            ck_assert_int_eq(watcher_poll(&all, node), DKV_OK);
            ck_assert_uint_gt(all.events, 0);
        }
        ck_assert_str_eq(watcher_said(&one, text),
                         node == 1 ? "PUT a=1 v2\nDELETE a v2\n" : "PUT a=1 v1\nDELETE a v1\n");
        ck_assert_ptr_nonnull(strstr(watcher_said(&all, text), "DELETE b v1\n"));
        watcher_fini(&one);
        watcher_fini(&all);
    }
    world_free(w);
}
END_TEST

START_TEST(a_watch_waits_for_its_keys_and_for_no_others)
{
    struct world *w = running(5, 4);
    char text[512];
    static const struct {
        const char *key;
        bool by_prefix;
        const char *want;
    } cases[] = {
        {"user:", true, "PUT user:1=x v"},
        {"user:1", false, "PUT user:1=x v"},
        {"user:1", true, "PUT user:1=x v"},
        {"", true, "PUT users=x v"},
    };
    for (uint32_t node = 1; node <= 5; node++) {
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            struct watcher one;
            watcher_init(&one, w, cases[i].key, cases[i].by_prefix);
            one.q.timeout_ms = 8000;
            ck_assert_int_eq(watcher_poll(&one, node), DKV_OK);
            watcher_begin(&one, node);
            pass_ms(w, 500);
            ck_assert(one.asked);
            do_put(w, 1, "users", "x");
            pass_ms(w, 500);
            ck_assert(one.asked == (cases[i].key[0] != '\0'));
            do_put(w, 2, "user:1", "x");
            uint64_t from = w->now_ms;
            ck_assert_int_eq(watcher_wait(&one), DKV_OK);
            ck_assert_uint_lt(w->now_ms - from, 1000); /* woken, not at its deadline */
            ck_assert_uint_eq(one.n, 1);
            ck_assert_int_eq(strncmp(watcher_said(&one, text), cases[i].want, strlen(cases[i].want)), 0);
            watcher_fini(&one);
        }
    }
    world_free(w);
}
END_TEST

START_TEST(a_watch_without_events_is_answered_in_time_and_moves_on)
{
    struct world *w = running(5, 4);
    for (uint32_t node = 1; node <= 5; node++) {
        struct watcher one;
        watcher_init(&one, w, "quiet", true);
        ck_assert_int_eq(watcher_poll(&one, node), DKV_OK);
        for (int i = 0; i < 3; i++) {
            do_put(w, 1, "loud", "x");
            uint64_t from = w->now_ms;
            ck_assert_int_eq(watcher_poll(&one, node), DKV_OK);
            ck_assert_uint_ge(w->now_ms - from, 800);
            ck_assert_uint_lt(w->now_ms - from, 1000);
            ck_assert_uint_eq(one.n, 0);
        }
        watcher_fini(&one);
    }
    world_free(w);
}
END_TEST

START_TEST(a_page_ends_in_the_midst_of_a_transaction_and_the_next_goes_on_there)
{
    struct world *w = running(3, 2);
    char text[512];
    struct watcher one;
    struct said s = {0};
    struct buf body = {0};
    watcher_init(&one, w, "{t}", true);
    one.q.limit = 2;
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    txn_body(&body, "| put {t}a 1, put {t}b 2, put {t}c 3, del {t}a, put {t}b 4 |");
    struct request q = {.op = OP_TXN, .value = buf_slice(&body), .timeout_ms = 3000};
    ck_assert_int_eq(strncmp(say(w, 1, &q, &s), "then", 4), 0);
    for (uint32_t i = 0; i < 3; i++) {
        ck_assert_int_eq(watcher_poll(&one, 1 + i), DKV_OK); /* each time at another node */
        ck_assert_uint_eq(one.events, i < 2 ? 2 : 1);
    }
    ck_assert_str_eq(watcher_said(&one, text), "PUT {t}a=1 v1\nPUT {t}b=2 v1\nPUT {t}c=3 v1\nDELETE {t}a v1\n"
                                               "PUT {t}b=4 v2\n");
    said_fini(&s);
    buf_fini(&body);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

START_TEST(a_watcher_too_far_behind_is_told_so_and_goes_on_after_reading_anew)
{
    struct world *w = running(5, 2);
    for (uint32_t node = 1; node <= 5; node++) {
        struct watcher one;
        char text[512];
        watcher_init(&one, w, "k", true);
        ck_assert_int_eq(watcher_poll(&one, node), DKV_OK);
        do_large_puts(w, 1, "k", 160);
        pass_ms(w, 500); /* to all replicas */
        dkv_err err = watcher_poll(&one, node);
        if (err == DKV_OK) { /* a node without the shard had asked on already, and so heard the first one */
            ck_assert_uint_eq(one.events, 1);
            ck_assert_int_eq(strncmp(watcher_said(&one, text), "PUT k=x", 7), 0);
            err = watcher_poll(&one, node);
        }
        ck_assert_int_eq(err, DKV_COMPACTED);
        ck_assert_ptr_nonnull(strstr(one.detail, "events asked for are gone"));
        ck_assert_int_eq(watcher_poll(&one, node), DKV_OK);
        ck_assert_uint_eq(one.events, 0); /* what he reads now has all of it */
        do_put(w, 1, "k1", "new");
        ck_assert_int_eq(watcher_poll(&one, node), DKV_OK);
        ck_assert_int_eq(strncmp(watcher_said(&one, text), "PUT k1=new v", 12), 0);
        watcher_fini(&one);
    }
    world_free(w);
}
END_TEST

START_TEST(a_cursor_of_another_cluster_begins_anew_and_says_so)
{
    struct world *w = running(3, 2);
    struct watcher one;
    char text[512];
    struct token elsewhere = {.cluster = (uint16_t)(TOKEN_CLUSTER(w->map->cluster) % 65535u + 1)};
    token_add(&elsewhere, (struct token_place){.shard = 1, .index = 1});
    watcher_init(&one, w, "k", true);
    token_encode(&elsewhere, &one.cursor);
    do_put(w, 1, "k1", "old");
    ck_assert_int_eq(watcher_poll(&one, 2), DKV_COMPACTED);
    do_put(w, 1, "k1", "new");
    ck_assert_int_eq(watcher_poll(&one, 3), DKV_OK);
    ck_assert_str_eq(watcher_said(&one, text), "PUT k1=new v2\n");
    token_fini(&elsewhere);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* As after all disks were set back to an older copy: whoever waited for the log to get there would miss what
 * comes until then. Without a quorum nobody can tell it from a replica that is behind. */
START_TEST(a_cursor_beyond_the_log_begins_anew_and_says_so)
{
    struct world *w = running(5, 2);
    struct token beyond = {.cluster = TOKEN_CLUSTER(w->map->cluster)};
    token_add(&beyond, (struct token_place){.shard = 1, .index = 1000});
    token_add(&beyond, (struct token_place){.shard = 2, .index = 1000});
    for (uint32_t i = 0, anew = 0; i < 500; i++) { /* at first some have too little time */
        struct watcher one;
        watcher_init(&one, w, "k", true);
        token_encode(&beyond, &one.cursor);
        one.q.timeout_ms = 1 + i / 5;
        dkv_err err = watcher_poll(&one, 1 + i % 5);
        bool has_replica = map_replica_on(map_shard(w->map, 1), 1 + i % 5) != NULL;
        ck_assert(err == DKV_COMPACTED || err == DKV_UNAVAILABLE || (err == DKV_OK && !has_replica));
        if (err == DKV_COMPACTED) {
            do_put(w, 1, i % 2 == 0 ? "k1" : "k2", "new");
            one.q.timeout_ms = 1000;
            ck_assert_int_eq(watcher_poll(&one, 1 + i % 5), DKV_OK);
            ck_assert_ptr_nonnull(strstr(buf_text(&one.seen), "=new v"));
            anew++;
        }
        watcher_fini(&one);
        ck_assert(i < 499 || anew > 250);
    }
    struct watcher one;
    watcher_init(&one, w, "k", true);
    token_encode(&beyond, &one.cursor);
    for (uint32_t node = 2; node <= 5; node++) {
        world_kill(w, node, false);
    }
    ck_assert_int_ne(watcher_poll(&one, 1), DKV_COMPACTED);
    token_fini(&beyond);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

START_TEST(a_cursor_that_makes_no_sense_is_refused)
{
    struct world *w = running(3, 2);
    static const char *const cursors[] = {"rubbish", "\1\1"};
    struct token tokens[2] = {{.now = true}};
    token_add(&tokens[1], (struct token_place){.shard = 3, .index = 1}); /* there is no such shard */
    for (size_t i = 0; i < 4; i++) {
        struct watcher one;
        watcher_init(&one, w, "k", true);
        if (i < 2) {
            buf_put_text(&one.cursor, cursors[i]);
        } else {
            token_encode(&tokens[i - 2], &one.cursor);
        }
        ck_assert_int_eq(watcher_poll(&one, 1), DKV_BAD_REQUEST);
        watcher_fini(&one);
    }
    token_fini(&tokens[1]);
    struct watcher one;
    watcher_init(&one, w, "k", true);
    one.q.shard = 77;
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_BAD_REQUEST);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

START_TEST(a_watch_goes_on_without_a_leader_and_starts_only_with_one)
{
    struct world *w = running(3, 2);
    struct watcher old;
    struct watcher new;
    watcher_init(&old, w, "k", true);
    watcher_init(&new, w, "k", true);
    ck_assert_int_eq(watcher_poll(&old, 1), DKV_OK);
    do_put(w, 1, "k1", "x");
    do_put(w, 1, "k2", "x");
    pass_ms(w, 500);
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    pass_ms(w, 1000);
    while (old.n < 2) {
        ck_assert_int_eq(watcher_poll(&old, 1), DKV_OK);
        ck_assert_uint_gt(old.events, 0);
    }
    ck_assert_int_eq(watcher_poll(&new, 1), DKV_UNAVAILABLE);
    pass_ms(w, 2000);
    ck_assert_int_eq(watcher_poll(&old, 1), DKV_UNAVAILABLE); /* silence here says nothing of the others */
    watcher_fini(&old);
    watcher_fini(&new);
    world_free(w);
}
END_TEST

/* It has no room for entries, hears its leader, and says that nothing has happened. */
START_TEST(a_replica_that_lags_is_not_the_only_one_that_is_asked)
{
    struct world *w = running(5, 1);
    struct watcher watcher;
    const struct map_shard *shard = map_shard(w->map, 1);
    struct memdisk *d = w->hosts[shard->replicas[0].node].disk;
    struct asked a;
    struct request q = handover(1, "n2");
    pass_ms(w, 3000);
    ask(w, 5, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_leave_room(d, 0);
    put_noise(w, shard->replicas[1].node, 200, 3000);
    watcher_init(&watcher, w, "x", false);
    ck_assert_int_eq(watcher_poll(&watcher, shard->replicas[1].node), DKV_OK);
    do_put(w, shard->replicas[1].node, "x", "1");
    for (unsigned i = 0; i < 10 && watcher.n == 0; i++) {
        (void)watcher_poll(&watcher, 5);
    }
    ck_assert_uint_eq(watcher.n, 1);
    watcher_fini(&watcher);
    world_free(w);
}
END_TEST

/* Its links stand. Questions without an answer go round the replicas, and would come back to it. */
START_TEST(a_replica_that_is_known_to_be_silent_is_not_asked_in_its_turn)
{
    struct world *w = running(5, 1);
    struct watcher watcher;
    uint32_t frozen = map_shard(w->map, 1)->replicas[1].node;
    watcher_init(&watcher, w, "x", false);
    ck_assert_int_eq(watcher_poll(&watcher, 5), DKV_OK);
    world_sleep(w, frozen, 600000);
    pass_ms(w, 6000);
    ck_assert(node_is_up(w->hosts[5].node, frozen) && !node_is_reachable(w->hosts[5].node, frozen));
    for (watcher.q.timeout_ms = 3000; watcher.q.timeout_ms < 10000; watcher.q.timeout_ms += 1000) {
        ck_assert_int_eq(watcher_poll(&watcher, 5), DKV_OK);
    }
    watcher_fini(&watcher);
    world_free(w);
}
END_TEST

/* Else the ring would lose what the cursor stands at, though nothing of it is for this watcher. */
START_TEST(the_cursor_of_short_polls_with_pauses_moves_on_at_a_node_without_a_replica)
{
    struct world *w = running(5, 1);
    struct watcher watcher;
    ck_assert_ptr_null(node_replica(w->hosts[5].node, 1));
    watcher_init(&watcher, w, "quiet", false);
    ck_assert_int_eq(watcher_poll(&watcher, 5), DKV_OK);
    watcher.q.timeout_ms = (uint32_t[]){20, 100, 1000}[_i];
    for (unsigned i = 0; i < 5; i++) {
        put_noise(w, 1, 40, 30000);
        pass_ms(w, 5000);
        ck_assert_int_eq(watcher_poll(&watcher, 5), DKV_OK);
    }
    ck_assert_uint_eq(watcher.n, 0);
    watcher_fini(&watcher);
    world_free(w);
}
END_TEST

START_TEST(a_short_poll_does_not_leave_a_replica_that_answers_for_one_that_is_frozen)
{
    struct world *w = running(5, 1);
    const struct map_replica *replicas = map_shard(w->map, 1)->replicas;
    struct watcher watcher;
    pass_ms(w, 3000);
    ck_assert_uint_eq(world_leader(w, 1), replicas[0].node);
    watcher_init(&watcher, w, "k", false);
    ck_assert_int_eq(watcher_poll(&watcher, 5), DKV_OK);
    world_sleep(w, replicas[1].node, 60000);
    watcher.q.timeout_ms = 300;
    ck_assert_int_eq(watcher_poll(&watcher, 5), DKV_OK);
    do_put(w, replicas[0].node, "k", "1");
    ck_assert_int_eq(watcher_poll(&watcher, 5), DKV_OK);
    ck_assert_uint_eq(watcher.n, 1);
    watcher_fini(&watcher);
    world_free(w);
}
END_TEST

START_TEST(a_poll_without_events_is_answered_within_its_time)
{
    struct world *w = running(3, 1);
    struct watcher one;
    watcher_init(&one, w, "k", false);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    for (one.q.timeout_ms = 13; one.q.timeout_ms < 500; one.q.timeout_ms += 7) { /* our clients ask no less */
        uint64_t from = w->now_ms;
        ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
        ck_assert_uint_le(one.answered_ms - from, one.q.timeout_ms);
        ck_assert_uint_ge(one.answered_ms - from, one.q.timeout_ms / 2);
        pass_ms(w, one.q.timeout_ms % 50);
    }
    watcher_fini(&one);
    world_free(w);
}
END_TEST

START_TEST(a_node_that_stops_answers_its_watchers)
{
    struct world *w = running(3, 2);
    struct watcher one;
    watcher_init(&one, w, "k", true);
    one.q.timeout_ms = 60000;
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    watcher_begin(&one, 1);
    pass_ms(w, 300);
    uint64_t from = w->now_ms;
    world_stop(w, 1);
    ck_assert_int_eq(watcher_wait(&one), DKV_OK);
    ck_assert_uint_lt(w->now_ms - from, 2000);
    do_put(w, 2, "k1", "x");
    ck_assert_int_eq(watcher_poll(&one, 2), DKV_OK); /* elsewhere with his cursor */
    ck_assert_uint_eq(one.n, 1);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

START_TEST(a_watch_from_another_node_starts_again_when_its_read_was_canceled)
{
    struct world *w = running(3, 1);
    uint32_t leader = world_leader(w, 1);
    uint32_t node = leader % 3 + 1;
    struct watcher one;
    watcher_init(&one, w, "k", false);
    one.q.forwarded = true;
    net_sim_cut(w->net, node, leader, true); /* so that the read waits to be confirmed */
    watcher_begin(&one, node);
    pass_ms(w, 20);
    ck_assert(one.asked);
    replica_cancel_reads(node_replica(w->hosts[node].node, 1));
    net_sim_cut(w->net, node, leader, false);
    ck_assert_int_eq(watcher_wait(&one), DKV_OK);
    ck_assert_uint_gt(one.cursor.len, 0);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* The first watch asks other nodes for many events and is answered by a shard here; the second wants less. */
START_TEST(no_watch_gets_more_than_it_asked_for_of_what_another_one_left)
{
    static const struct {
        uint32_t limit;
        uint32_t limit_bytes;
    } cases[] = {{.limit = 1}, {.limit_bytes = 1}};
    struct world *w = running(5, 4);
    char here[16];
    char elsewhere[16];
    char text[128];
    find_here_and_elsewhere(w, 1, here, elsewhere);
    snprintf(text, sizeof text, "| put %s 1, put %s 2, put %s 3 |", elsewhere, elsewhere, elsewhere);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct watcher one;
        struct said s = {0};
        struct buf body = {0};
        watcher_init(&one, w, "", true);
        ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
        watcher_begin(&one, 1);
        do_put(w, 2, here, "x");
        ck_assert_int_eq(watcher_wait(&one), DKV_OK);
        ck_assert_uint_eq(one.n, 1);
        one.q.limit = cases[i].limit;
        one.q.limit_bytes = cases[i].limit_bytes;
        watcher_begin(&one, 1);
        txn_body(&body, text);
        struct request q = {.op = OP_TXN, .value = buf_slice(&body), .timeout_ms = 3000};
        ck_assert_int_eq(strncmp(say(w, 2, &q, &s), "then", 4), 0);
        for (uint32_t n = 2; n <= 4; n++) {
            ck_assert_int_eq(n == 2 ? watcher_wait(&one) : watcher_poll(&one, 1), DKV_OK);
            ck_assert_uint_eq(one.events, 1);
        }
        said_fini(&s);
        buf_fini(&body);
        watcher_fini(&one);
    }
    world_free(w);
}
END_TEST

START_TEST(what_a_watch_leaves_behind_counts_until_it_is_gone)
{
    struct world *w = running(5, 4);
    const struct watches *ws = &w->hosts[1].router->watches;
    char here[16];
    char elsewhere[16];
    struct watcher one;
    find_here_and_elsewhere(w, 1, here, elsewhere);
    watcher_init(&one, w, elsewhere, false);
    ck_assert_int_eq(watcher_poll(&one, 1), DKV_OK);
    ck_assert_uint_eq(ws->asks, 0);
    ck_assert_uint_eq(ws->parts, 0);
    for (uint32_t i = 0; i < 3; i++) { /* the second and third take over what the one before them left */
        watcher_begin(&one, 1);
        pass_ms(w, 100);
        ck_assert(one.asked);
        ck_assert_uint_eq(ws->asks, 1);
        ck_assert_uint_eq(ws->parts, 1);
        router_abandon(&one.call); /* its connection was closed */
        pass_ms(w, 100);
        ck_assert(!one.asked);
        ck_assert_uint_eq(ws->asks, 1);
        ck_assert_uint_eq(ws->parts, 0);
    }
    pass_ms(w, 5000);
    ck_assert_uint_eq(ws->asks, 0);
    ck_assert_uint_eq(ws->parts, 0);
    watcher_fini(&one);
    world_free(w);
}
END_TEST

/* ---- all of it at once ------------------------------------------------------------------------------- */

/* One write after the other to keys k0, k1, ...; what was acknowledged of each, as versions. */
struct writer {
    struct world *world;
    struct rng rng;
    struct router_call call;
    char key[16];
    char value[16];
    size_t which;
    bool asked;
    bool lost;                      /* some outcome is unknown: then versions go on by more than one */
    uint64_t version[WATCHER_KEYS]; /* acknowledged last */
    uint64_t acknowledged;
};

static void writer_done(struct router_call *call, const struct reply *reply)
{
    struct writer *m = CONTAINER(call, struct writer, call);
    m->asked = false;
    if (reply->err == DKV_OK) {
        m->version[m->which] = reply->version;
        m->acknowledged++;
    }
}

static uint32_t any_up(struct world *w, struct rng *rng)
{
    for (;;) {
        uint32_t node = 1 + (uint32_t)rng_below(rng, w->node_count);
        if (w->hosts[node].up && w->hosts[node].router != NULL && !w->hosts[node].closing) {
            return node;
        }
    }
}

static void writer_step(struct writer *m)
{
    if (m->asked) {
        return;
    }
    m->which = rng_below(&m->rng, WATCHER_KEYS);
    snprintf(m->key, sizeof m->key, "k%zu", m->which);
    m->asked = true;
    m->call = (struct router_call){.request = put(m->key, "x"), .cb = writer_done};
    m->call.request.timeout_ms = 300; /* what becomes of those that take longer is seen, too */
    router_submit(m->world->hosts[any_up(m->world, &m->rng)].router, &m->call);
}

/* Versions of the keys he saw, from his lines: each one more than the one before. */
static void watcher_check_versions(struct watcher *w)
{
    const char *at = (const char *)w->seen.data;
    const char *end = at + w->seen.len;
    while (at < end) {
        unsigned which = 0;
        unsigned long long version = 0;
        ck_assert_int_eq(sscanf(at, "PUT k%u=x v%llu\n", &which, &version), 2);
        ck_assert_uint_lt(which, WATCHER_KEYS);
        ck_assert_uint_eq(version, w->version[which] + 1); /* none left out, none twice */
        w->version[which] = version;
        at = (const char *)memchr(at, '\n', (size_t)(end - at)) + 1;
    }
    buf_reset(&w->seen);
}

static void watcher_step(struct watcher *w, struct rng *rng)
{
    if (w->asked) {
        return;
    }
    ck_assert(w->err == DKV_OK || w->err == DKV_UNAVAILABLE);
    buf_put_u8(&w->seen, 0);
    buf_truncate(&w->seen, w->seen.len - 1); /* so that sscanf() ends */
    if (w->seen.len > 0) {
        watcher_check_versions(w);
    }
    w->q.limit = 1 + (uint32_t)rng_below(rng, 20);
    w->q.timeout_ms = 200 + (uint32_t)rng_below(rng, 3000);
    watcher_begin(w, any_up(w->world, rng));
}

/* So that whoever comes back later gets a state, and not the entries one by one. */
static void snapshot_now(struct world *w, uint32_t node)
{
    struct said s = {0};
    struct request q = {.op = OP_SNAPSHOT, .timeout_ms = 1000};
    (void)say(w, node, &q, &s);
    said_fini(&s);
}

/* States that nodes got instead of entries since they were started. */
static uint64_t states_received(const struct world *w)
{
    uint64_t n = 0;
    for (uint32_t i = 1; i <= w->node_count; i++) {
        n += w->hosts[i].up ? snapshots_stats(w->hosts[i].node->snapshots)->installed : 0;
    }
    return n;
}

/* Some links are cut, others heal; a node stands still for a while. */
static void disturb_links(struct world *w, struct rng *rng)
{
    uint32_t from = 1 + (uint32_t)rng_below(rng, w->node_count);
    uint32_t to = 1 + (uint32_t)rng_below(rng, w->node_count);
    if (rng_below(rng, 3) == 0) {
        w->hosts[from].pause_until = w->now_ms + rng_below(rng, 1000);
    } else if (from != to) {
        net_sim_cut(w->net, from, to, rng_below(rng, 12) == 0);
    }
}

static void heal_links(struct world *w)
{
    for (uint32_t from = 1; from <= w->node_count; from++) {
        for (uint32_t to = 1; to <= w->node_count; to++) {
            if (from != to) {
                net_sim_cut(w->net, from, to, false);
            }
        }
    }
}

static void disturb(struct world *w, struct rng *rng, struct watcher *watchers, size_t n,
                    const struct writer *m)
{
    uint32_t node = 1 + (uint32_t)rng_below(rng, w->node_count);
    uint32_t down = 0;
    snapshot_now(w, any_up(w, rng));
    for (uint32_t i = 1; i <= w->node_count; i++) {
        down += !w->hosts[i].up;
    }
    if (!w->hosts[node].up && !w->hosts[node].closing) {
        world_start(w, node);
        return;
    }
    bool used = m->asked && m->call.router == w->hosts[node].router;
    for (size_t i = 0; i < n; i++) {
        used = used || (watchers[i].asked && watchers[i].call.router == w->hosts[node].router);
    }
    if (down == 0 && !used) { /* what a node took dies with it, callbacks and all */
        world_kill(w, node, rng_below(rng, 2) == 0);
    }
}

START_TEST(every_write_is_seen_once_and_in_order_while_nodes_and_links_come_and_go)
{
    const char *given = getenv("DKV_TEST_SEED");
    struct rng rng = {given != NULL ? strtoull(given, NULL, 0) : 7};
    printf("DKV_TEST_SEED=%" PRIu64 "\n", rng.state);
    struct world *w = running(5, 4);
    struct watcher watchers[3];
    struct writer m = {.world = w, .rng = {rng_next(&rng)}};
    uint64_t received = 0;
    for (size_t i = 0; i < 3; i++) {
        watcher_init(&watchers[i], w, "k", true);
        ck_assert_int_eq(watcher_poll(&watchers[i], 1 + (uint32_t)i), DKV_OK);
    }
    for (uint64_t end = w->now_ms + 60000; w->now_ms < end;) {
        world_step(w, w->now_ms + 5);
        writer_step(&m);
        for (size_t i = 0; i < 3; i++) {
            watcher_step(&watchers[i], &rng);
        }
        if (rng_below(&rng, 300) == 0) {
            disturb(w, &rng, watchers, 3, &m);
        }
        if (rng_below(&rng, 100) == 0) {
            disturb_links(w, &rng);
        }
        received = states_received(w) > received ? states_received(w) : received;
    }
    heal_links(w);
    for (uint32_t i = 1; i <= 5; i++) {
        if (!w->hosts[i].up) {
            world_start(w, i);
        }
    }
    for (uint64_t end = w->now_ms + 20000; w->now_ms < end;) {
        world_step(w, w->now_ms + 5);
        for (size_t i = 0; i < 3; i++) {
            watcher_step(&watchers[i], &rng);
        }
    }
    ck_assert_uint_gt(m.acknowledged, 100);
    ck_assert_uint_gt(received, 0);
    for (size_t i = 0; i < 3; i++) {
        (void)watcher_wait(&watchers[i]);
        for (size_t k = 0; k < WATCHER_KEYS; k++) {
            ck_assert_uint_ge(watchers[i].version[k], m.version[k]);
            ck_assert_uint_eq(watchers[i].version[k], watchers[0].version[k]);
        }
        watcher_fini(&watchers[i]);
    }
    world_free(w);
}
END_TEST

Suite *watch_suite(void)
{
    Suite *s = suite_create("watch");
    TCase *t = tcase_create("watch");
    tcase_set_timeout(t, 120);
    tcase_add_test(t, a_watch_shows_what_comes_after_its_first_answer_at_every_node);
    tcase_add_test(t, a_watch_waits_for_its_keys_and_for_no_others);
    tcase_add_test(t, a_watch_without_events_is_answered_in_time_and_moves_on);
    tcase_add_test(t, a_page_ends_in_the_midst_of_a_transaction_and_the_next_goes_on_there);
    tcase_add_test(t, a_watcher_too_far_behind_is_told_so_and_goes_on_after_reading_anew);
    tcase_add_test(t, a_cursor_of_another_cluster_begins_anew_and_says_so);
    tcase_add_test(t, a_cursor_beyond_the_log_begins_anew_and_says_so);
    tcase_add_test(t, a_cursor_that_makes_no_sense_is_refused);
    tcase_add_test(t, a_watch_goes_on_without_a_leader_and_starts_only_with_one);
    tcase_add_test(t, a_replica_that_lags_is_not_the_only_one_that_is_asked);
    tcase_add_test(t, a_replica_that_is_known_to_be_silent_is_not_asked_in_its_turn);
    tcase_add_loop_test(t, the_cursor_of_short_polls_with_pauses_moves_on_at_a_node_without_a_replica, 0, 3);
    tcase_add_test(t, a_poll_without_events_is_answered_within_its_time);
    tcase_add_test(t, a_short_poll_does_not_leave_a_replica_that_answers_for_one_that_is_frozen);
    tcase_add_test(t, a_node_that_stops_answers_its_watchers);
    tcase_add_test(t, a_watch_from_another_node_starts_again_when_its_read_was_canceled);
    tcase_add_test(t, no_watch_gets_more_than_it_asked_for_of_what_another_one_left);
    tcase_add_test(t, what_a_watch_leaves_behind_counts_until_it_is_gone);
    tcase_add_test(t, every_write_is_seen_once_and_in_order_while_nodes_and_links_come_and_go);
    suite_add_tcase(s, t);
    return s;
}
