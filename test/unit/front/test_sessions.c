/* test_sessions.c - reads with a token in simulated clusters, in which replicas lag. */
#include "front/router_internal.h"
#include "proto/token.h"
#include "proto/txn.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include <stdio.h>

/* A client: what it has seen so far. */
struct someone {
    struct world *w;
    uint8_t token[128];
    size_t token_len;
    struct asked a;
};

static void reader_keep(struct someone *r)
{
    if (r->a.token_len > 0) {
        memcpy(r->token, r->a.token, r->a.token_len);
        r->token_len = r->a.token_len;
    }
}

static struct request with_token(const struct someone *r, struct request q)
{
    q.token = slice_of(r->token, r->token_len);
    q.want_token = true;
    return q;
}

static void reader_put(struct someone *r, uint32_t node, const char *key, const char *value)
{
    struct request q = with_token(r, put(key, value));
    ask(r->w, node, &q, &r->a);
    ck_assert_msg(r->a.reply.err == DKV_OK, "%s: %d %s", key, (int)r->a.reply.err, r->a.detail);
    ck_assert_uint_gt(r->a.token_len, 0);
    reader_keep(r);
}

static void reader_get(struct someone *r, uint32_t node, const char *key)
{
    struct request q = with_token(r, get(key, READ_SESSION));
    ask(r->w, node, &q, &r->a);
    reader_keep(r);
}

static struct token token_of(const struct someone *r)
{
    struct token t;
    ck_assert_int_eq(token_decode(slice_of(r->token, r->token_len), &t), DKV_OK);
    return t;
}

/* A key of each shard. */
static const char *key_of(struct world *w, uint32_t shard)
{
    static char keys[8][16];
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(keys[shard], sizeof keys[shard], "key-%u", i);
        if (ring_find(node_ring(w->hosts[1].node), slice_str(keys[shard])) == shard) {
            return keys[shard];
        }
    }
    ck_abort_msg("no key of shard %u", shard);
}

/* A node that leads neither of the first two shards. */
static uint32_t follower_of_both(struct world *w)
{
    for (uint32_t node = 1; node <= w->node_count; node++) {
        if (world_leader(w, 1) != node && world_leader(w, 2) != node) {
            return node;
        }
    }
    ck_abort_msg("every node leads");
}

static uint32_t follower_of(struct world *w, uint32_t shard)
{
    return world_leader(w, shard) == 1 ? 2 : 1;
}

/* ---- read your writes --------------------------------------------------------------------------------- */

START_TEST(whoever_wrote_reads_it_at_every_node)
{
    struct someone r = {.w = running(3, 2)};
    for (unsigned i = 0; i < 60; i++) {
        char value[16];
        const char *key = key_of(r.w, 1 + i % 2);
        snprintf(value, sizeof value, "%u", i);
        reader_put(&r, 1 + i % 3, key, value);
        reader_get(&r, 1 + i / 3 % 3, key);
        ck_assert_int_eq(r.a.reply.err, DKV_OK);
        ck_assert_str_eq(r.a.value, value);
        ck_assert_int_eq(r.a.reply.consistency, READ_SESSION);
    }
    struct token t = token_of(&r);
    struct token_place place;
    for (uint32_t shard = 1; shard <= 2; shard++) {
        ck_assert(token_find(&t, shard, &place));
        ck_assert_uint_ge(place.index, 30);
    }
    ck_assert_uint_eq(t.epoch, 1);
    token_fini(&t);
    world_free(r.w);
}
END_TEST

START_TEST(a_missing_key_is_an_answer_with_a_token)
{
    struct someone r = {.w = running(3, 1)};
    struct token t;
    reader_get(&r, 2, "nothing");
    ck_assert_int_eq(r.a.reply.err, DKV_NOT_FOUND);
    ck_assert_int_eq(r.a.reply.consistency, READ_SESSION);
    t = token_of(&r);
    ck_assert_uint_eq(t.n, 1);
    token_fini(&t);
    world_free(r.w);
}
END_TEST

START_TEST(a_session_read_waits_for_a_replica_that_lags_a_little)
{
    struct someone r = {.w = running(3, 1)};
    uint32_t leader = world_leader(r.w, 1);
    uint32_t node = follower_of(r.w, 1);
    net_sim_calm(r.w->net);
    reader_put(&r, leader, "k", "old");
    pass_ms(r.w, 500);
    cut_link(r.w, leader, node, true);
    reader_put(&r, leader, "k", "new");
    struct asked late = {.call = {.request = with_token(&r, get("k", READ_SESSION)), .cb = asked_done}};
    router_submit(r.w->hosts[node].router, &late.call);
    pass_ms(r.w, 40);
    ck_assert(!late.done);
    cut_link(r.w, leader, node, false);
    pass_ms(r.w, 40);
    ck_assert(late.done);
    ck_assert_int_eq(late.reply.err, DKV_OK);
    ck_assert_str_eq(late.value, "new");
    ck_assert(!late.reply.forwarded);
    world_free(r.w);
}
END_TEST

START_TEST(another_node_answers_when_the_replica_here_lags_for_long)
{
    struct someone r = {.w = running(3, 1)};
    uint32_t leader = world_leader(r.w, 1);
    uint32_t node = follower_of(r.w, 1);
    reader_put(&r, leader, "k", "old");
    pass_ms(r.w, 500);
    cut_link(r.w, leader, node, true);
    pass_ms(r.w, 1000); /* it knows of no leader any more */
    reader_put(&r, leader, "k", "new");
    reader_get(&r, node, "k");
    ck_assert_msg(r.a.reply.err == DKV_OK, "%s", r.a.detail);
    ck_assert_str_eq(r.a.value, "new");
    ck_assert(r.a.reply.forwarded);
    ck_assert_int_eq(r.a.reply.consistency, READ_SESSION);
    world_free(r.w);
}
END_TEST

START_TEST(what_nobody_here_has_seen_is_refused_with_the_indexes_and_stale_goes_on)
{
    struct someone r = {.w = running(3, 1)};
    uint32_t node = follower_of(r.w, 1);
    reader_put(&r, node, "k", "old");
    pass_ms(r.w, 500);
    cut_off(r.w, node, true);
    reader_put(&r, world_leader(r.w, 1), "k", "new");
    uint64_t begun = r.w->now_ms;
    reader_get(&r, node, "k");
    ck_assert_int_eq(r.a.reply.err, DKV_UNAVAILABLE);
    ck_assert_msg(strstr(r.a.detail, "the token has seen entry ") != NULL, "%s", r.a.detail);
    ck_assert_uint_le(r.w->now_ms - begun, 3 * WORLD_ELECTION_MS);
    struct request any = get("k", READ_STALE);
    ask(r.w, node, &any, &r.a);
    ck_assert_str_eq(r.a.value, "old");
    ck_assert_int_eq(r.a.reply.consistency, READ_STALE);
    cut_off(r.w, node, false);
    pass_ms(r.w, 1000);
    reader_get(&r, node, "k");
    ck_assert_str_eq(r.a.value, "new");
    world_free(r.w);
}
END_TEST

/* ---- monotonic and causal ----------------------------------------------------------------------------- */

START_TEST(who_read_the_new_value_never_reads_the_old_one_elsewhere)
{
    struct someone w = {.w = running(3, 1)};
    struct someone r = {.w = w.w};
    uint32_t leader = world_leader(w.w, 1);
    uint32_t behind = follower_of(w.w, 1);
    reader_put(&w, leader, "k", "old");
    pass_ms(w.w, 500);
    cut_link(w.w, leader, behind, true);
    reader_put(&w, leader, "k", "new");
    reader_get(&r, behind, "k"); /* without a token: whatever is there */
    ck_assert_str_eq(r.a.value, "old");
    reader_get(&r, leader, "k");
    ck_assert_str_eq(r.a.value, "new");
    reader_get(&r, behind, "k");
    ck_assert(r.a.reply.err == DKV_UNAVAILABLE || strcmp(r.a.value, "new") == 0);
    world_free(w.w);
}
END_TEST

/* W reads A and writes B; R reads B, then never an older A. */
START_TEST(an_effect_is_never_seen_before_its_cause_through_other_clients)
{
    struct world *world = running(3, 2);
    struct someone author = {.w = world};
    struct someone w = {.w = world};
    struct someone r = {.w = world};
    const char *a = key_of(world, 1);
    const char *b = key_of(world, 2);
    uint32_t leader_a = world_leader(world, 1);
    uint32_t behind = follower_of_both(world);
    pass_ms(world, 3000); /* every node knows commands that carry tokens */
    reader_put(&author, leader_a, a, "old");
    pass_ms(world, 500);
    cut_link(world, leader_a, behind, true);
    reader_put(&author, leader_a, a, "new");
    reader_get(&w, leader_a, a); /* another client, which knows nothing of the author */
    ck_assert_str_eq(w.a.value, "new");
    reader_put(&w, leader_a, b, "after a");
    reader_get(&r, world_leader(world, 2), b); /* and a third one */
    ck_assert_str_eq(r.a.value, "after a");
    struct request any = get(a, READ_STALE);
    ask(world, behind, &any, &r.a);
    ck_assert_str_eq(r.a.value, "old"); /* it is there to be seen */
    reader_get(&r, behind, a);
    ck_assert(r.a.reply.err == DKV_UNAVAILABLE || strcmp(r.a.value, "new") == 0);
    world_free(world);
}
END_TEST

/* ---- scans -------------------------------------------------------------------------------------------- */

static struct request page(enum consistency consistency)
{
    return (struct request){.op = OP_SCAN, .consistency = consistency, .timeout_ms = 3000};
}

START_TEST(a_scan_in_a_session_misses_nothing_that_was_seen)
{
    struct someone r = {.w = running(3, 2)};
    uint32_t leader = world_leader(r.w, 1);
    uint32_t behind = follower_of_both(r.w);
    reader_put(&r, leader, key_of(r.w, 1), "1");
    reader_put(&r, leader, key_of(r.w, 2), "2");
    pass_ms(r.w, 500);
    cut_off(r.w, behind, true);
    struct someone fresh = {.w = r.w};
    fresh.a.done = false;
    reader_put(&r, leader, "another key", "3");
    struct request any = page(READ_STALE);
    ask(r.w, behind, &any, &fresh.a);
    ck_assert_uint_eq(fresh.a.items, 2);
    struct asked late = {.call = {.request = with_token(&r, page(READ_SESSION)), .cb = asked_done}};
    router_submit(r.w->hosts[behind].router, &late.call);
    pass_ms(r.w, 40);
    ck_assert(!late.done);
    cut_off(r.w, behind, false);
    pass_ms(r.w, 60);
    ck_assert(late.done);
    ck_assert_msg(late.reply.err == DKV_OK, "%s", late.detail);
    ck_assert_uint_eq(late.items, 3);
    ck_assert_int_eq(late.reply.consistency, READ_SESSION);
    struct token t;
    ck_assert_int_eq(token_decode(asked_token(&late), &t), DKV_OK);
    ck_assert_uint_eq(t.n, 2);
    token_fini(&t);
    world_free(r.w);
}
END_TEST

START_TEST(a_page_of_all_shards_is_as_old_as_its_oldest_part)
{
    struct someone r = {.w = running(3, 2)};
    uint32_t node = follower_of_both(r.w);
    struct request sure = get(key_of(r.w, 1), READ_LINEARIZABLE);
    struct request any = page(READ_STALE);
    ask(r.w, node, &sure, &r.a);
    ask(r.w, node, &any, &r.a);
    ck_assert_int_eq(r.a.reply.consistency, READ_STALE);
    ck_assert(!r.a.reply.has_bound); /* nothing was confirmed of shard 2 */
    pass_ms(r.w, 300);
    sure = get(key_of(r.w, 2), READ_LINEARIZABLE);
    ask(r.w, node, &sure, &r.a);
    ask(r.w, node, &any, &r.a);
    ck_assert(r.a.reply.has_bound);
    ck_assert_uint_ge(r.a.reply.stale_ms, 300);
    any.max_stale_ms = 100;
    ask(r.w, node, &any, &r.a);
    ck_assert_int_eq(r.a.reply.err, DKV_OK);
    ck_assert_uint_le(r.a.reply.stale_ms, 100);
    world_free(r.w);
}
END_TEST

static void freeze_all_but(struct world *w, uint32_t node, uint64_t ms)
{
    for (uint32_t i = 1; i <= w->map->node_count; i++) {
        w->hosts[i].pause_until = i == node ? 0 : w->now_ms + ms;
    }
}

/* Of five nodes with two shards. */
static uint32_t node_with_the_first_shard_alone(const struct world *w)
{
    const struct map_shard *first = map_shard(w->map, 1);
    const struct map_shard *second = map_shard(w->map, 2);
    uint32_t node = 0;
    for (uint32_t i = 1; i <= 5; i++) {
        node = map_replica_on(first, i) != NULL && map_replica_on(second, i) == NULL ? i : node;
    }
    ck_assert_uint_ne(node, 0);
    return node;
}

START_TEST(a_page_grows_older_while_its_last_shard_is_waited_for)
{
    struct world *w = running(5, 2);
    uint32_t node = node_with_the_first_shard_alone(w);
    enum { UNBOUNDED, BOUNDED, TOO_SLOW }; /* the last has no patience left to read anew */
    net_sim_calm(w->net);                  /* the others have 50 ms of it */
    for (int how = UNBOUNDED; how <= TOO_SLOW; how++) {
        struct request any = page(READ_STALE);
        struct asked a;
        any.max_stale_ms = 100;
        ask(w, node, &any, &a); /* now all have an age to tell */
        any.max_stale_ms = how == UNBOUNDED ? 0 : 100;
        freeze_all_but(w, node, 150);
        struct asked late = {.call = {.request = any, .cb = asked_done}};
        router_submit(w->hosts[node].router, &late.call);
        pass_ms(w, 100);
        ck_assert(!late.done);
        late.call.patience_ms = how == TOO_SLOW ? 0 : late.call.patience_ms;
        pass_ms(w, 1000);
        ck_assert(late.done);
        ck_assert_int_eq(late.reply.err, how == TOO_SLOW ? DKV_UNAVAILABLE : DKV_OK);
        ck_assert(how != UNBOUNDED || (late.reply.has_bound && late.reply.stale_ms >= 150));
        ck_assert(how != BOUNDED || (late.reply.has_bound && late.reply.stale_ms <= 100));
        ck_assert(how != TOO_SLOW || strstr(late.detail, "grew too old") != NULL);
    }
    world_free(w);
}
END_TEST

START_TEST(a_page_that_has_waited_for_room_is_read_anew_when_it_grows_too_old)
{
    struct world *w = running(5, 2);
    uint32_t node = node_with_the_first_shard_alone(w);
    struct bulkhead *room = &w->hosts[node].router->bulkheads.of[BULKHEAD_SCANS + (size_t)READ_STALE];
    struct request any = page(READ_STALE);
    struct asked late;
    struct asked a;
    any.max_stale_ms = 100;
    any.timeout_ms = 20 * WORLD_ELECTION_MS;
    room->keys += BULKHEAD_KEYS;
    ask_begin(w, node, any, &late);
    pass_ms(w, WORLD_ELECTION_MS);
    any.shard = 1;
    ask(w, node, &any, &a); /* now it has an age to tell */
    freeze_all_but(w, node, 150);
    room->keys -= BULKHEAD_KEYS;
    router_turn(w->hosts[node].router);
    pass_ms(w, 1000);
    ck_assert_msg(late.done && late.reply.err == DKV_OK, "%s", late.detail);
    ck_assert_uint_le(late.reply.stale_ms, 100);
    world_free(w);
}
END_TEST

START_TEST(a_bound_of_age_means_nothing_to_a_scan_that_is_not_stale)
{
    struct world *w = running(3, 2);
    struct asked a;
    struct request q = page(_i == 0 ? READ_LINEARIZABLE : READ_SESSION);
    q.max_stale_ms = 1;
    ask(w, 1, &q, &a);
    ck_assert_msg(a.reply.err == DKV_OK, "%s", a.detail);
    world_free(w);
}
END_TEST

START_TEST(what_the_first_shard_answered_is_not_young_any_more_when_the_last_one_has)
{
    struct someone r = {.w = running(3, 2)};
    uint32_t node = follower_of_both(r.w);
    struct request sure = get(key_of(r.w, 1), READ_LINEARIZABLE);
    struct request any = page(READ_STALE);
    any.max_stale_ms = 150;
    ask(r.w, node, &sure, &r.a);
    pass_ms(r.w, 95);
    freeze_all_but(r.w, node, 80); /* shard 1 may answer now, shard 2 has to be asked for first */
    uint64_t begun = r.w->now_ms;
    ask(r.w, node, &any, &r.a);
    ck_assert_msg(r.a.reply.err == DKV_OK, "%s", r.a.detail);
    ck_assert_uint_le(r.a.reply.stale_ms, 150);
    ck_assert_uint_le(r.w->now_ms - begun, 150);
    world_free(r.w);
}
END_TEST

/* Two keys of different shards, as a body (proto/txn.h). */
static void mget_body(struct world *w, struct buf *body)
{
    struct txn_counts counts = {.then_ops = 2};
    txn_put_counts(body, &counts);
    for (uint32_t shard = 1; shard <= 2; shard++) {
        struct txn_op op = {.kind = TXN_GET, .key = slice_str(key_of(w, shard))};
        txn_put_op(body, &op);
    }
}

START_TEST(several_keys_at_once_are_read_in_the_session_too)
{
    struct someone r = {.w = running(3, 2)};
    struct buf body = {0};
    uint32_t leader = world_leader(r.w, 2);
    uint32_t behind = follower_of_both(r.w);
    reader_put(&r, leader, key_of(r.w, 1), "1");
    reader_put(&r, leader, key_of(r.w, 2), "old");
    pass_ms(r.w, 500);
    cut_off(r.w, behind, true);
    reader_put(&r, leader, key_of(r.w, 2), "new");
    mget_body(r.w, &body);
    struct request q = {
        .op = OP_MGET, .value = buf_slice(&body), .consistency = READ_SESSION, .timeout_ms = 3000};
    struct asked late = {.call = {.request = with_token(&r, q), .cb = asked_done}};
    router_submit(r.w->hosts[behind].router, &late.call);
    pass_ms(r.w, 40);
    ck_assert(!late.done);
    cut_off(r.w, behind, false);
    pass_ms(r.w, 60);
    ck_assert(late.done);
    ck_assert_msg(late.reply.err == DKV_OK, "%s", late.detail);
    ck_assert_int_eq(late.reply.consistency, READ_SESSION);
    struct token t;
    ck_assert_int_eq(token_decode(asked_token(&late), &t), DKV_OK);
    ck_assert_uint_eq(t.n, 2);
    token_fini(&t);
    buf_fini(&body);
    world_free(r.w);
}
END_TEST

/* ---- what replies say --------------------------------------------------------------------------------- */

START_TEST(every_reply_says_what_it_was)
{
    struct world *w = running(5, 2);
    static const enum consistency levels[] = {READ_LINEARIZABLE, READ_SESSION, READ_STALE};
    for (uint32_t node = 1; node <= 5; node++) {
        for (uint32_t shard = 1; shard <= 2; shard++) {
            const struct map_shard *placed = map_shard(w->map, shard);
            bool here = map_replica_on(placed, node) != NULL;
            struct someone r = {.w = w};
            reader_put(&r, node, key_of(w, shard), "v");
            uint64_t written = r.a.reply.index;
            ck_assert_uint_eq(r.a.reply.shard, shard);
            ck_assert_uint_eq(r.a.reply.id, written);
            ck_assert_uint_eq(r.a.reply.epoch, 1);
            ck_assert(!r.a.reply.has_bound);
            for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
                struct request g = with_token(&r, get(key_of(w, shard), levels[i]));
                ask(w, node, &g, &r.a);
                ck_assert_int_eq(r.a.reply.err, DKV_OK);
                ck_assert_int_eq(r.a.reply.consistency, levels[i]);
                ck_assert_uint_eq(r.a.reply.shard, shard);
                ck_assert_uint_eq(r.a.reply.epoch, 1);
                ck_assert(r.a.reply.forwarded == !here);
                ck_assert(here == (strcmp(r.a.node, map_node(w->map, node)->name) == 0));
                ck_assert_uint_gt(r.a.token_len, 0);
                ck_assert(levels[i] == READ_STALE || r.a.reply.index >= written);
                ck_assert(levels[i] != READ_LINEARIZABLE || r.a.reply.has_bound);
            }
        }
    }
    world_free(w);
}
END_TEST

START_TEST(a_reply_has_no_token_that_nobody_wanted)
{
    struct world *w = running(3, 1);
    struct asked a;
    struct request p = put("k", "v");
    struct request g = get("k", READ_LINEARIZABLE);
    ask(w, 1, &p, &a);
    ck_assert_uint_eq(a.token_len, 0);
    ask(w, 2, &g, &a);
    ck_assert_uint_eq(a.token_len, 0);
    world_free(w);
}
END_TEST

/* ---- tokens ------------------------------------------------------------------------------------------- */

static void reader_take(struct someone *r, struct token *t)
{
    struct buf bytes = {0};
    token_encode(t, &bytes);
    ck_assert_uint_le(bytes.len, sizeof r->token);
    memcpy(r->token, bytes.data, bytes.len);
    r->token_len = bytes.len;
    buf_fini(&bytes);
    token_fini(t);
}

START_TEST(a_token_that_says_now_makes_the_read_linearizable)
{
    struct someone r = {.w = running(3, 1)};
    struct token now = {.now = true};
    uint32_t node = follower_of(r.w, 1);
    reader_put(&r, node, "k", "v");
    reader_take(&r, &now);
    reader_get(&r, node, "k");
    ck_assert_int_eq(r.a.reply.err, DKV_OK);
    ck_assert_int_eq(r.a.reply.consistency, READ_LINEARIZABLE);
    now = token_of(&r);
    ck_assert(now.now); /* what else it depends on is still not known */
    token_fini(&now);
    cut_off(r.w, node, true);
    reader_get(&r, node, "k");
    ck_assert_int_eq(r.a.reply.err, DKV_UNAVAILABLE);
    world_free(r.w);
}
END_TEST

/* All it has is an index that no log reaches. */
static void reader_make_up(struct someone *r, uint32_t shard)
{
    struct token t = {0};
    token_add(&t, (struct token_place){.shard = shard, .index = (uint64_t)1 << 63});
    reader_take(r, &t);
}

static void read_beyond_the_log(struct someone *r, uint32_t node, const char *key, const char *value)
{
    uint64_t begun = r->w->now_ms;
    reader_get(r, node, key);
    ck_assert_msg(r->a.reply.err == DKV_OK, "node %u: %s", node, r->a.detail);
    ck_assert_str_eq(r->a.value, value);
    ck_assert_int_eq(r->a.reply.consistency, READ_LINEARIZABLE);
    ck_assert_uint_lt(r->w->now_ms - begun, WORLD_ELECTION_MS / 4);
}

/* One client says of shard 2 what nobody can have seen; shard 1 tells it to all that come after. */
static struct world *poisoned(uint32_t nodes)
{
    struct someone liar = {.w = running(nodes, 2)};
    struct someone author = {.w = liar.w};
    net_sim_calm(liar.w->net); /* reads are timed */
    pass_ms(liar.w, 3000);     /* every node knows commands that carry tokens */
    reader_put(&author, 1, key_of(liar.w, 2), "v");
    reader_make_up(&liar, 2);
    reader_put(&liar, 1, key_of(liar.w, 1), "lie");
    pass_ms(liar.w, 500);
    return liar.w;
}

static void reader_is_told(struct someone *r, uint32_t node)
{
    struct token_place place;
    reader_get(r, node, key_of(r->w, 1));
    ck_assert_str_eq(r->a.value, "lie");
    struct token t = token_of(r);
    ck_assert(token_find(&t, 2, &place));
    ck_assert_uint_eq(place.index, (uint64_t)1 << 63);
    token_fini(&t);
}

START_TEST(a_token_beyond_the_log_costs_a_confirmed_read_and_no_answer)
{
    static const uint32_t sizes[] = {1, 3, 5}; /* of 5 nodes some have no replica */
    uint32_t nodes = sizes[_i];
    struct world *w = poisoned(nodes);
    for (uint32_t node = 1; node <= nodes; node++) {
        bool here = map_replica_on(map_shard(w->map, 2), node) != NULL;
        struct someone r = {.w = w};
        reader_is_told(&r, node);
        for (unsigned i = 0; i < 2 && here; i++) {
            read_beyond_the_log(&r, node, key_of(w, 2), "v");
        }
        reader_get(&r, node, key_of(w, 2));
        ck_assert_str_eq(r.a.value, "v");
        struct request q = with_token(&r, page(READ_SESSION));
        ask(w, node, &q, &r.a);
        ck_assert_msg(r.a.reply.err == DKV_OK, "%s", r.a.detail);
        ck_assert_uint_eq(r.a.items, 2);
    }
    world_free(w);
}
END_TEST

START_TEST(a_token_beyond_the_log_is_read_past_the_next_leader_too)
{
    struct someone r = {.w = poisoned(3)};
    uint32_t leader = world_leader(r.w, 2);
    uint32_t node = leader % 3 + 1;
    reader_is_told(&r, node);
    cut_off(r.w, leader, true);
    pass_ms(r.w, 5000);
    read_beyond_the_log(&r, node, key_of(r.w, 2), "v");
    world_free(r.w);
}
END_TEST

START_TEST(a_token_beyond_the_log_is_refused_without_a_quorum)
{
    struct someone r = {.w = poisoned(3)};
    reader_is_told(&r, 1);
    for (uint32_t node = 1; node <= 3; node++) {
        cut_off(r.w, node, true);
    }
    for (uint32_t again = 0; again < 2; again++) {
        for (uint32_t node = 1; node <= 3; node++) { /* at first one still takes itself for the leader */
            uint64_t begun = r.w->now_ms;
            reader_get(&r, node, key_of(r.w, 2));
            ck_assert_int_eq(r.a.reply.err, DKV_UNAVAILABLE);
            ck_assert_msg(strstr(r.a.detail, "the token has seen entry ") != NULL ||
                              strstr(r.a.detail, "no leader") != NULL,
                          "%s", r.a.detail);
            ck_assert_uint_le(r.w->now_ms - begun, 3 * WORLD_ELECTION_MS);
        }
    }
    for (uint32_t node = 1; node <= 3; node++) {
        cut_off(r.w, node, false);
    }
    pass_ms(r.w, 5000);
    read_beyond_the_log(&r, 1, key_of(r.w, 2), "v");
    world_free(r.w);
}
END_TEST

/* What he has seen elsewhere is further on than any log here. */
static void reader_comes_from_elsewhere(struct someone *r)
{
    struct token t = {.cluster = (uint16_t)(TOKEN_CLUSTER(r->w->map->cluster) % 65535u + 1), .epoch = 99};
    token_add(&t, (struct token_place){.shard = 1, .index = (uint64_t)1 << 62});
    token_add(&t, (struct token_place){.shard = 2, .index = (uint64_t)1 << 62});
    reader_take(r, &t);
}

static void check_only_seen_here(const struct someone *r)
{
    struct token t = token_of(r);
    ck_assert_uint_eq(t.cluster, TOKEN_CLUSTER(r->w->map->cluster));
    ck_assert(!t.now && t.n > 0);
    for (uint32_t i = 0; i < t.n; i++) {
        ck_assert_uint_lt(t.place[i].index, 1000);
    }
    token_fini(&t);
}

START_TEST(a_token_of_another_cluster_says_nothing_here)
{
    struct someone r = {.w = running(3, 2)};
    pass_ms(r.w, 3000); /* every node knows commands that carry tokens */
    reader_comes_from_elsewhere(&r);
    reader_put(&r, 1, key_of(r.w, 1), "v");
    check_only_seen_here(&r);
    pass_ms(r.w, 500);
    for (uint32_t node = 1; node <= 3; node++) {
        uint64_t begun = r.w->now_ms;
        reader_comes_from_elsewhere(&r);
        reader_get(&r, node, key_of(r.w, 1));
        ck_assert_str_eq(r.a.value, "v");
        ck_assert_int_eq(r.a.reply.consistency, READ_SESSION);
        ck_assert_uint_lt(r.w->now_ms - begun, WORLD_HEARTBEAT_MS);
        check_only_seen_here(&r); /* nor did the shard take it over from the write */
    }
    world_free(r.w);
}
END_TEST

START_TEST(bytes_that_are_no_token_are_refused_before_anything_happens)
{
    struct someone r = {.w = running(1, 1)};
    memset(r.token, 0xff, 20);
    r.token_len = 20;
    struct request requests[] = {put("k", "v"), get("k", READ_SESSION), get("k", READ_LINEARIZABLE),
                                 page(READ_SESSION)};
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        struct request q = with_token(&r, requests[i]);
        ask(r.w, 1, &q, &r.a);
        ck_assert_int_eq(r.a.reply.err, DKV_BAD_REQUEST);
        ck_assert_str_eq(r.a.detail, "the session token makes no sense");
    }
    struct request g = get("k", READ_LINEARIZABLE);
    ask(r.w, 1, &g, &r.a);
    ck_assert_int_eq(r.a.reply.err, DKV_NOT_FOUND);
    world_free(r.w);
}
END_TEST

START_TEST(a_token_of_a_shard_that_there_is_not_is_refused)
{
    struct someone r = {.w = running(1, 1)};
    struct token beyond = {0};
    token_add(&beyond, (struct token_place){.shard = 2, .index = 1});
    reader_take(&r, &beyond);
    struct request q = with_token(&r, put("k", "v"));
    ask(r.w, 1, &q, &r.a);
    ck_assert_int_eq(r.a.reply.err, DKV_BAD_REQUEST);
    world_free(r.w);
}
END_TEST

/* The epoch may be false, and a client never forgets it: waiting for that map would end all it does. */
START_TEST(a_token_of_a_newer_map_costs_a_quorum_until_that_is_here)
{
    struct someone r = {.w = running(3, 1)};
    struct token later = {.epoch = 2};
    reader_put(&r, 1, "k", "v");
    world_kill(r.w, 3, true);
    pass_ms(r.w, 1000);
    cut_off(r.w, 3, true);
    uint32_t node = follower_of(r.w, 1);
    uint64_t asked = net_sim_frames(r.w->net, node, 3 - node, FRAME_REQUEST);
    reader_take(&r, &later);
    reader_get(&r, node, "k");
    asked = net_sim_frames(r.w->net, node, 3 - node, FRAME_REQUEST) - asked; /* for a newer map */
    ck_assert_uint_ge(asked, 1);
    ck_assert_uint_le(asked, WORLD_ELECTION_MS / WORLD_HEARTBEAT_MS + 1);
    ck_assert_str_eq(r.a.value, "v");
    ck_assert_int_eq(r.a.reply.consistency, READ_LINEARIZABLE);
    reader_put(&r, node, "k", "w");
    give_up(r.w, 3 - node, "n3");
    pass_ms(r.w, 100);
    reader_get(&r, node, "k");
    ck_assert_str_eq(r.a.value, "w");
    ck_assert_int_eq(r.a.reply.consistency, READ_SESSION);
    ck_assert_uint_eq(r.a.reply.epoch, 2);
    world_free(r.w);
}
END_TEST

Suite *sessions_suite(void)
{
    Suite *s = suite_create("sessions");
    TCase *t = tcase_create("sessions");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, whoever_wrote_reads_it_at_every_node);
    tcase_add_test(t, a_missing_key_is_an_answer_with_a_token);
    tcase_add_test(t, a_session_read_waits_for_a_replica_that_lags_a_little);
    tcase_add_test(t, another_node_answers_when_the_replica_here_lags_for_long);
    tcase_add_test(t, what_nobody_here_has_seen_is_refused_with_the_indexes_and_stale_goes_on);
    tcase_add_test(t, who_read_the_new_value_never_reads_the_old_one_elsewhere);
    tcase_add_test(t, an_effect_is_never_seen_before_its_cause_through_other_clients);
    tcase_add_test(t, a_scan_in_a_session_misses_nothing_that_was_seen);
    tcase_add_test(t, a_page_of_all_shards_is_as_old_as_its_oldest_part);
    tcase_add_test(t, a_page_grows_older_while_its_last_shard_is_waited_for);
    tcase_add_test(t, a_page_that_has_waited_for_room_is_read_anew_when_it_grows_too_old);
    tcase_add_loop_test(t, a_bound_of_age_means_nothing_to_a_scan_that_is_not_stale, 0, 2);
    tcase_add_test(t, what_the_first_shard_answered_is_not_young_any_more_when_the_last_one_has);
    tcase_add_test(t, several_keys_at_once_are_read_in_the_session_too);
    tcase_add_test(t, every_reply_says_what_it_was);
    tcase_add_test(t, a_reply_has_no_token_that_nobody_wanted);
    tcase_add_test(t, a_token_that_says_now_makes_the_read_linearizable);
    tcase_add_loop_test(t, a_token_beyond_the_log_costs_a_confirmed_read_and_no_answer, 0, 3);
    tcase_add_test(t, a_token_beyond_the_log_is_read_past_the_next_leader_too);
    tcase_add_test(t, a_token_beyond_the_log_is_refused_without_a_quorum);
    tcase_add_test(t, a_token_of_another_cluster_says_nothing_here);
    tcase_add_test(t, bytes_that_are_no_token_are_refused_before_anything_happens);
    tcase_add_test(t, a_token_of_a_shard_that_there_is_not_is_refused);
    tcase_add_test(t, a_token_of_a_newer_map_costs_a_quorum_until_that_is_here);
    suite_add_tcase(s, t);
    return s;
}
