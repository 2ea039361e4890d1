/* test_router.c - routing in simulated clusters: leaders, followers, nodes without a replica, lost
 * majorities. */
#include "base/mem.h"
#include "front/router_internal.h"
#include "unit/front/ask.h"
#include "unit/front/say.h"
#include "unit/front/suites.h"

#include <stdio.h>

static const struct map_shard *shard_of(struct world *w, const char *key)
{
    return map_shard(w->map, ring_find(node_ring(w->hosts[1].node), slice_str(key)));
}

START_TEST(any_node_takes_any_request)
{
    struct world *w = running(5, 4);
    struct asked a;
    for (uint32_t node = 1; node <= 5; node++) {
        char key[16];
        char value[16];
        snprintf(key, sizeof key, "key%u", node);
        snprintf(value, sizeof value, "value%u", node);
        struct request p = put(key, value);
        struct request g = get(key, READ_LINEARIZABLE);
        ask(w, node, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        for (uint32_t reader = 1; reader <= 5; reader++) {
            ask(w, reader, &g, &a);
            ck_assert_int_eq(a.reply.err, DKV_OK);
            ck_assert_str_eq(a.value, value);
            bool here = map_replica_on(shard_of(w, key), reader) != NULL;
            ck_assert(a.reply.forwarded == !here); /* a follower serves it itself */
        }
    }
    world_free(w);
}
END_TEST

START_TEST(a_stale_read_at_a_node_without_a_replica_is_passed_on_and_says_so)
{
    struct world *w = running(5, 1);
    struct asked a;
    struct request p = put("k", "v");
    struct request g = get("k", READ_STALE);
    ask(w, 1, &p, &a);
    for (uint32_t node = 1; node <= 5; node++) {
        bool here = map_replica_on(shard_of(w, "k"), node) != NULL;
        ask(w, node, &g, &a);
        ck_assert_int_eq(a.reply.consistency, READ_STALE);
        ck_assert(a.reply.forwarded == !here);
        ck_assert(here == (strcmp(a.node, map_node(w->map, node)->name) == 0));
    }
    world_free(w);
}
END_TEST

START_TEST(a_node_without_a_replica_reads_past_one_that_is_frozen_or_cut_off)
{
    struct world *w = running(5, 1);
    struct asked a;
    struct request p = put("k", "v");
    struct request g = get("k", _i == 1 ? READ_STALE : READ_LINEARIZABLE);
    ck_assert_ptr_null(map_replica_on(shard_of(w, "k"), 5));
    ask(w, 5, &p, &a);
    const struct map_replica *replicas = shard_of(w, "k")->replicas;
    if (_i < 2) {
        world_sleep(w, replicas[0].node, 60000);
    }
    for (unsigned i = 1; i < 3 && _i == 2; i++) {
        cut_link(w, replicas[0].node, replicas[i].node, true);
    }
    for (unsigned i = 0; i < 5; i++) {
        pass_ms(w, 3 * WORLD_ELECTION_MS); /* there is a leader by then, and no detour lasts so long */
        uint64_t begun = w->now_ms;
        ask(w, 5, &g, &a);
        ck_assert_msg(a.reply.err == DKV_OK, "read %u: %s", i, a.detail);
        ck_assert_uint_lt(w->now_ms - begun, i == 0 ? 5 * WORLD_ELECTION_MS : WORLD_ELECTION_MS / 2);
    }
    world_free(w);
}
END_TEST

/* A scan asks 16 shards at a time, and has not the time to learn it of each. */
START_TEST(that_a_node_is_frozen_is_learned_once_for_all_shards)
{
    struct world *w = running(5, 20);
    unsigned slow = 0;
    for (unsigned i = 0; i < 200; i++) {
        if (i == 100) {
            world_sleep(w, 3, 600000);
            pass_ms(w, 5 * WORLD_ELECTION_MS);
        }
        char key[16];
        snprintf(key, sizeof key, "key%u", i % 100);
        struct asked a;
        struct request g = get(key, READ_LINEARIZABLE);
        uint64_t begun = w->now_ms;
        ask(w, 1, &g, &a);
        ck_assert_int_eq(a.reply.err, DKV_NOT_FOUND);
        slow += w->now_ms - begun >= WORLD_ELECTION_MS;
    }
    ck_assert_uint_eq(slow, 1);
    world_free(w);
}
END_TEST

START_TEST(without_a_majority_stale_reads_go_on_and_all_else_is_unavailable)
{
    struct world *w = running(3, 1);
    struct asked a;
    struct request p = put("k", "v");
    struct request stale = get("k", READ_STALE);
    struct request linearizable = get("k", READ_LINEARIZABLE);
    ask(w, 1, &p, &a);
    for (uint64_t end = w->now_ms + 1000; w->now_ms < end;) { /* the followers hear that it is committed */
        world_step(w, end);
    }
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    for (uint64_t end = w->now_ms + 2000; w->now_ms < end;) {
        world_step(w, end);
    }
    ask(w, 1, &stale, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_str_eq(a.value, "v");
    uint64_t before = w->now_ms;
    ask(w, 1, &linearizable, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNAVAILABLE);
    ask(w, 1, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNAVAILABLE);
    ck_assert_uint_le(w->now_ms - before, 3 * WORLD_ELECTION_MS); /* told soon, not at the deadline */
    world_free(w);
}
END_TEST

START_TEST(who_asks_for_a_change_hears_of_a_missing_leader_in_time_to_ask_elsewhere)
{
    static const uint32_t timeouts_ms[] = {600, 800, 3000};
    struct world *w = running(5, 1); /* on n1, n2 and n3 */
    struct asked a;
    net_sim_calm(w->net);
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    pass_ms(w, 2000);
    for (uint32_t node = 1; node <= 5; node += node == 1 ? 3 : 1) {
        for (size_t i = 0; i < sizeof timeouts_ms / sizeof timeouts_ms[0]; i++) {
            struct request p = _i == 0 ? put("k", "v") : handover(1, "n1");
            p.timeout_ms = timeouts_ms[i];
            uint64_t before = w->now_ms;
            ask(w, node, &p, &a);
            ck_assert_int_eq(a.reply.err, DKV_UNAVAILABLE);
            ck_assert_uint_lt(w->now_ms - before, timeouts_ms[i] / 3);
        }
    }
    world_free(w);
}
END_TEST

START_TEST(a_refusal_of_group_0_names_only_nodes_that_have_it)
{
    struct world *w = running(4, 1); /* group 0 is on n1, n2 and n3 */
    struct said s = {0};
    for (uint32_t node = 2; node <= 4; node++) {
        world_kill(w, node, false);
    }
    pass_ms(w, 3000);
    ck_assert_str_eq(say(w, 1, &(struct request){.op = OP_READ_INDEX, .shard = META_GROUP}, &s),
                     "!30 the shard has no leader that can be reached (missing: n2, n3)");
    said_fini(&s);
    world_free(w);
}
END_TEST

START_TEST(what_all_nodes_are_asked_is_answered_without_a_silent_one_while_its_client_still_waits)
{
    static const enum op ops[] = {OP_STATUS, OP_SNAPSHOT, OP_BALANCE};
    static const uint32_t timeouts_ms[] = {300, 600, 3000};
    struct world *w = running(3, 1);
    struct asked a;
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) {
        for (size_t k = 0; k < sizeof timeouts_ms / sizeof timeouts_ms[0]; k++) {
            struct request q = {.op = ops[i], .timeout_ms = timeouts_ms[k]};
            uint64_t before = w->now_ms;
            w->hosts[3].pause_until = before + 2000; /* its links stand */
            ask(w, 1, &q, &a);
            ck_assert_int_eq(a.reply.err, DKV_OK);
            ck_assert_uint_lt(w->now_ms - before, timeouts_ms[k] / 3);
            pass_ms(w, 4000);
        }
    }
    world_free(w);
}
END_TEST

START_TEST(a_leader_that_was_cut_off_never_answers_with_an_old_value)
{
    struct world *w = running(3, 1);
    struct asked a;
    struct asked late = {0};
    struct request one = put("k", "1");
    struct request two = put("k", "2");
    struct request g = get("k", READ_LINEARIZABLE);
    ask(w, 1, &one, &a);
    uint32_t old = world_leader(w, 1);
    uint32_t other = old == 1 ? 2 : 1;
    w->hosts[old].pause_until = w->now_ms + 5000;
    for (uint64_t end = w->now_ms + 1500; w->now_ms < end;) { /* the others elect a successor */
        world_step(w, end);
    }
    ask(w, other, &two, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_uint_lt(w->now_ms, w->hosts[old].pause_until); /* it is still frozen, and thinks it leads */
    late.call = (struct router_call){.request = g, .cb = asked_done};
    router_submit(w->hosts[old].router, &late.call);
    for (uint64_t end = w->hosts[old].pause_until + 10000; !late.done && w->now_ms < end;) {
        world_step(w, w->now_ms + 1);
    }
    ck_assert(late.done);
    ck_assert(late.reply.err == DKV_UNAVAILABLE || strcmp(late.value, "2") == 0);
    world_free(w);
}
END_TEST

START_TEST(pages_of_all_shards_are_in_order_and_miss_nothing)
{
    enum { KEYS = 300 };
    struct world *w = running(3, 4);
    struct asked a;
    char key[16];
    char from[64] = "";
    uint32_t seen = 0;
    for (uint32_t i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "p%03u", i);
        struct request p = put(key, "x");
        ask(w, 1 + i % 3, &p, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
    struct request other = put("q", "not of the prefix");
    ask(w, 1, &other, &a);
    do {
        struct request page = {
            .op = OP_SCAN, .key = slice_str("p"), .from = slice_str(from), .limit = 70, .keys_only = true};
        ask(w, 1 + seen % 3, &page, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert_uint_gt(a.items, 0);
        ck_assert_uint_le(a.items, 70);
        seen += a.items;
        snprintf(key, sizeof key, "p%03u", seen);
        ck_assert_str_eq(a.next, seen == KEYS ? "" : key);
        memcpy(from, a.next, sizeof from);
    } while (from[0] != '\0');
    ck_assert_uint_eq(seen, KEYS);
    world_free(w);
}
END_TEST

#define PAGES 100u

/* Pages of which each takes a millisecond. */
static struct world *paged;
static uint32_t pages_made;

static void page_made(struct router_call *call, const struct reply *reply)
{
    (void)call;
    ck_assert(reply->err == DKV_OK || (paged->hosts[1].leave_ms != 0 && reply->err == DKV_UNAVAILABLE));
    pages_made++;
    paged->now_ms++;
}

static void ask_for_pages(const struct request *q)
{
    static struct router_call calls[PAGES];
    paged = running(1, 1);
    pages_made = 0;
    for (uint32_t i = 0; i < PAGES; i++) {
        calls[i] = (struct router_call){.request = *q, .cb = page_made};
        router_submit(paged->hosts[1].router, &calls[i]);
    }
    while (pages_made == 0) {
        world_step(paged, paged->now_ms + 1);
    }
}

START_TEST(who_asks_for_many_pages_at_once_leaves_others_their_turns)
{
    static const struct request kinds[] = {{.op = OP_SCAN, .shard = 1, .consistency = READ_STALE},
                                           {.op = OP_SCAN},
                                           {.op = OP_METRICS},
                                           {.op = OP_STATUS}};
    struct asked other = {.call = {.request = get("k", READ_STALE), .cb = asked_done}};
    ask_for_pages(&kinds[_i]);
    ck_assert_uint_lt(pages_made, PAGES / 5);
    router_submit(paged->hosts[1].router, &other.call);
    router_turn(paged->hosts[1].router);
    ck_assert(other.done);
    ck_assert_uint_lt(pages_made, PAGES / 5);
    pass_ms(paged, 1000);
    ck_assert_uint_eq(pages_made, PAGES);
    world_free(paged);
}
END_TEST

START_TEST(pages_that_are_left_over_have_as_much_time_as_others_have_taken)
{
    static const struct {
        uint32_t election_ms;
        uint32_t others_ms;
        uint32_t pages;
    } turns[] = {{1000, 10, 10}, {1000, 0, 1}, {1000, 100, 25}, {40, 100, 5}};
    ask_for_pages(&(struct request){.op = OP_SCAN, .shard = 1, .consistency = READ_STALE});
    router_turn(paged->hosts[1].router);
    for (size_t i = 0; i < sizeof turns / sizeof turns[0]; i++) {
        uint32_t before = pages_made;
        paged->hosts[1].router->config.election_ms = turns[i].election_ms;
        paged->now_ms += turns[i].others_ms;
        router_turn(paged->hosts[1].router);
        ck_assert_uint_eq(pages_made - before, turns[i].pages);
    }
    pass_ms(paged, 1000);
    ck_assert_uint_eq(pages_made, PAGES);
    ck_assert_uint_eq(paged->hosts[1].router->pages_left_us, 0); /* rest earns nothing */
    world_free(paged);
}
END_TEST

START_TEST(pages_that_wait_for_their_turn_are_refused_when_the_node_stops)
{
    const struct request page = {.op = OP_SCAN};
    ask_for_pages(&page);
    world_stop(paged, 1);
    pass_ms(paged, 2000);
    ck_assert_uint_eq(pages_made, PAGES);
    world_free(paged);
}
END_TEST

static uint32_t over_the_limit;

static void on_one_of_many(struct router_call *call, const struct reply *reply)
{
    (void)call;
    over_the_limit += reply->err == DKV_LIMIT;
}

START_TEST(a_node_takes_so_many_requests_at_once_and_refuses_the_rest)
{
    enum { CALLS = NODE_PENDING_MAX + 3 };
    struct world *w = running(1, 1);
    struct router_call *calls = mem_zalloc(CALLS, sizeof *calls);
    ck_assert_ptr_nonnull(calls);
    over_the_limit = 0;
    for (uint32_t i = 0; i < CALLS; i++) {
        calls[i] = (struct router_call){.request = get("k", READ_STALE), .cb = on_one_of_many};
        router_submit(w->hosts[1].router, &calls[i]);
    }
    router_turn(w->hosts[1].router);
    ck_assert_uint_eq(over_the_limit, 3);
    world_free(w);
    mem_free(calls);
}
END_TEST

START_TEST(a_lost_data_directory_under_an_old_name_is_refused)
{
    struct world *w = running(3, 1);
    world_kill(w, 2, true);
    world_wipe(w, 2);
    world_start(w, 2);
    for (uint64_t end = w->now_ms + 3000; w->now_ms < end;) {
        world_step(w, end);
    }
    ck_assert_uint_eq(w->hosts[2].ended, FATAL_LOCKED);
    ck_assert_msg(strstr(w->hosts[2].why, "dkvctl member replace n2") != NULL, "%s", w->hosts[2].why);
    world_free(w);
}
END_TEST

START_TEST(a_node_that_never_ran_may_join_late)
{
    struct world *w = world_new(11, 3, 3, 1);
    struct asked a;
    struct request p = put("k", "v");
    world_start(w, 1);
    world_start(w, 2);
    for (uint64_t end = w->now_ms + 3000; w->now_ms < end;) {
        world_step(w, end);
    }
    ask(w, 1, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_start(w, 3);
    for (uint64_t end = w->now_ms + 3000; w->now_ms < end;) {
        world_step(w, end);
    }
    ck_assert(node_is_voting(w->hosts[3].node));
    ck_assert_uint_eq(state_keys(replica_state(node_replica(w->hosts[3].node, 1))), 1);
    world_free(w);
}
END_TEST

/* ---- limits ------------------------------------------------------------------------------------------- */

static void limit(struct world *w, uint32_t node, uint32_t key, uint32_t value, uint64_t memory)
{
    struct router_limits limits = {.key = key, .value = value, .memory = memory};
    router_set_limits(w->hosts[node].router, &limits);
}

static struct request put_bytes(struct slice key, struct slice value)
{
    return (struct request){.op = OP_PUT, .key = key, .value = value};
}

START_TEST(a_put_up_to_the_limits_is_taken_and_one_byte_more_is_refused_with_the_figures)
{
    static const uint8_t bytes[KEY_BYTES_MAX + 1] = {0};
    static const struct {
        size_t key;
        size_t value;
        dkv_err err;
        const char *detail;
    } cases[] = {
        {10, 20, DKV_OK, ""},
        {10, 0, DKV_OK, ""},
        {11, 20, DKV_TOO_LARGE, "the key has 11 bytes: allowed are up to 10 (--max-key of node n1)"},
        {10, 21, DKV_TOO_LARGE, "the value has 21 bytes: allowed are up to 20 (--max-value of node n1)"},
        {KEY_BYTES_MAX, 20, DKV_TOO_LARGE,
         "the key has 4096 bytes: allowed are up to 10 (--max-key of node n1)"},
    };
    struct world *w = running(1, 1);
    struct asked a;
    limit(w, 1, 10, 20, 0);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct request p = put_bytes(slice_of(bytes, cases[i].key), slice_of(bytes, cases[i].value));
        ask(w, 1, &p, &a);
        ck_assert_int_eq(a.reply.err, cases[i].err);
        ck_assert_str_eq(a.detail, cases[i].detail);
    }
    limit(w, 1, 0, 0, 0); /* the defaults */
    struct request p = put_bytes(slice_of(bytes, KEY_BYTES_MAX), slice_of(bytes, 21));
    ask(w, 1, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_free(w);
}
END_TEST

START_TEST(what_is_there_can_be_read_and_deleted_under_a_smaller_limit)
{
    struct world *w = running(1, 1);
    struct asked a;
    struct request p = put("a long key", "a long value");
    struct request g = get("a long key", READ_LINEARIZABLE);
    struct request d = {.op = OP_DELETE, .key = slice_str("a long key")};
    ask(w, 1, &p, &a);
    limit(w, 1, 3, 3, 1);
    ask(w, 1, &g, &a);
    ck_assert_str_eq(a.value, "a long value");
    ask(w, 1, &d, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ask(w, 1, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_NOT_FOUND);
    world_free(w);
}
END_TEST

START_TEST(the_strictest_node_on_the_way_decides_over_key_and_value)
{
    struct world *w = running(3, 1);
    struct asked a;
    struct request p = put("key", "value");
    uint32_t leader = world_leader(w, 1);
    uint32_t other = leader == 1 ? 2 : 1;
    limit(w, leader, 0, 4, 0);
    ask(w, other, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_TOO_LARGE);
    limit(w, leader, 0, 0, 0);
    limit(w, other, 2, 0, 0);
    ask(w, other, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_TOO_LARGE);
    ask(w, leader, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_free(w);
}
END_TEST

START_TEST(over_the_memory_limit_puts_are_refused_and_all_else_is_served)
{
    static uint8_t value[10000];
    struct world *w = running(1, 1);
    struct asked a;
    struct request g = get("k0", READ_LINEARIZABLE);
    struct request d = {.op = OP_DELETE, .key = slice_str("k0")};
    char key[16];
    int taken = 0;
    limit(w, 1, 0, 0, 200000);
    do {
        snprintf(key, sizeof key, "k%d", taken);
        struct request p = put_bytes(slice_str(key), slice_of(value, sizeof value));
        ask(w, 1, &p, &a);
        taken += a.reply.err == DKV_OK;
    } while (a.reply.err == DKV_OK);
    ck_assert_int_eq(a.reply.err, DKV_LIMIT);
    ck_assert_ptr_nonnull(strstr(a.detail, "may hold 200000 (--max-memory): puts are refused"));
    ck_assert_int_eq(taken, 6); /* each takes its bytes thrice: in log, state and the last changes */
    ck_assert_uint_le(router_memory(w->hosts[1].router), 200000);
    ask(w, 1, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ask(w, 1, &d, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    struct request small = put("k", "v"); /* what was freed is room again, without a restart */
    ask(w, 1, &small, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_free(w);
}
END_TEST

START_TEST(many_puts_at_once_do_not_overshoot_the_memory_limit)
{
    enum { PUTS = 100, LIMIT = 200000 };
    static uint8_t value[10000];
    static struct asked many[PUTS];
    static char keys[PUTS][16];
    struct world *w = running(1, 1);
    int taken = 0;
    limit(w, 1, 0, 0, LIMIT);
    for (int i = 0; i < PUTS; i++) {
        snprintf(keys[i], sizeof keys[i], "k%d", i);
        struct request p = put_bytes(slice_str(keys[i]), slice_of(value, sizeof value));
        ask_begin(w, 1, p, &many[i]);
    }
    for (uint64_t end = w->now_ms + 2000; w->now_ms < end;) {
        world_step(w, end);
        ck_assert_uint_le(node_memory(w->hosts[1].node), LIMIT);
    }
    for (int i = 0; i < PUTS; i++) {
        ck_assert(many[i].done);
        ck_assert(many[i].reply.err == DKV_OK || many[i].reply.err == DKV_LIMIT);
        taken += many[i].reply.err == DKV_OK;
    }
    ck_assert_int_gt(taken, 0);
    ck_assert_int_lt(taken, 10);
    world_free(w);
}
END_TEST

/* What fills it is the log, which nothing but a snapshot makes shorter. */
START_TEST(one_key_written_again_and_again_does_not_fill_the_memory)
{
    enum { PUTS = 300, LIMIT = 64 << 20 };
    static uint8_t value[500000];
    struct world *w = running_large(1, 1);
    struct asked a;
    struct request p = put_bytes(slice_str("hot"), slice_of(value, sizeof value));
    limit(w, 1, 0, 0, LIMIT);
    for (int i = 0; i < PUTS; i++) {
        ask(w, 1, &p, &a);
        ck_assert_msg(a.reply.err == DKV_OK, "put %d: %s", i, a.detail);
        pass_ms(w, 5); /* 100 MB a second */
    }
    world_free(w);
}
END_TEST

START_TEST(the_leaders_memory_decides_and_followers_apply_whatever_was_taken)
{
    struct world *w = running(3, 1);
    struct asked a;
    struct request p = put("k", "v");
    uint32_t leader = world_leader(w, 1);
    for (uint32_t node = 1; node <= 3; node++) {
        limit(w, node, 0, 0, node == leader ? 0 : 1);
        node_limit_memory(w->hosts[node].node, UINT64_MAX); /* no word that it is full overtakes the write */
    }
    ask(w, leader == 1 ? 2 : 1, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    for (uint32_t node = 1; node <= 3; node++) {
        limit(w, node, 0, 0, node == leader ? 0 : 1);
    }
    for (uint64_t end = w->now_ms + 1000; w->now_ms < end;) {
        world_step(w, end);
    }
    for (uint32_t node = 1; node <= 3; node++) {
        ck_assert_uint_eq(state_keys(replica_state(node_replica(w->hosts[node].node, 1))), 1);
    }
    limit(w, leader, 0, 0, 1);
    ask(w, leader == 1 ? 2 : 1, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_LIMIT);
    world_free(w);
}
END_TEST

Suite *router_suite(void)
{
    Suite *s = suite_create("router");
    TCase *t = tcase_create("router");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, any_node_takes_any_request);
    tcase_add_test(t, a_stale_read_at_a_node_without_a_replica_is_passed_on_and_says_so);
    tcase_add_loop_test(t, a_node_without_a_replica_reads_past_one_that_is_frozen_or_cut_off, 0, 3);
    tcase_add_test(t, that_a_node_is_frozen_is_learned_once_for_all_shards);
    tcase_add_test(t, without_a_majority_stale_reads_go_on_and_all_else_is_unavailable);
    tcase_add_loop_test(t, who_asks_for_a_change_hears_of_a_missing_leader_in_time_to_ask_elsewhere, 0, 2);
    tcase_add_test(t, a_refusal_of_group_0_names_only_nodes_that_have_it);
    tcase_add_test(t, what_all_nodes_are_asked_is_answered_without_a_silent_one_while_its_client_still_waits);
    tcase_add_test(t, a_leader_that_was_cut_off_never_answers_with_an_old_value);
    tcase_add_test(t, pages_of_all_shards_are_in_order_and_miss_nothing);
    tcase_add_loop_test(t, who_asks_for_many_pages_at_once_leaves_others_their_turns, 0, 4);
    tcase_add_test(t, pages_that_are_left_over_have_as_much_time_as_others_have_taken);
    tcase_add_test(t, pages_that_wait_for_their_turn_are_refused_when_the_node_stops);
    tcase_add_test(t, a_lost_data_directory_under_an_old_name_is_refused);
    tcase_add_test(t, a_node_that_never_ran_may_join_late);
    tcase_add_test(t, a_put_up_to_the_limits_is_taken_and_one_byte_more_is_refused_with_the_figures);
    tcase_add_test(t, what_is_there_can_be_read_and_deleted_under_a_smaller_limit);
    tcase_add_test(t, the_strictest_node_on_the_way_decides_over_key_and_value);
    tcase_add_test(t, over_the_memory_limit_puts_are_refused_and_all_else_is_served);
    tcase_add_test(t, many_puts_at_once_do_not_overshoot_the_memory_limit);
    tcase_add_test(t, one_key_written_again_and_again_does_not_fill_the_memory);
    tcase_add_test(t, the_leaders_memory_decides_and_followers_apply_whatever_was_taken);
    tcase_add_test(t, a_node_takes_so_many_requests_at_once_and_refuses_the_rest);
    suite_add_tcase(s, t);
    return s;
}
