/* test_drift.c - a node whose memory fails, as its clients see it: whole nodes in virtual time. */
#include "shard/drift_internal.h"
#include "unit/front/ask.h"
#include "unit/front/say.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define SHARD     1u
#define MANY      6u /* shards, so that each node leads two */
#define CHECK_MS  500u
#define FOUND_MS  3000u
#define REPAIR_MS 130000u /* attempts that failed are repeated after pauses of up to a minute */

static struct world *world;

static void begin(uint32_t shards)
{
    struct asked a;
    struct request p = put("key", "intact");
    world = world_new(11, 3, 3, shards);
    world->drift_check_ms = CHECK_MS;
    for (uint32_t i = 1; i <= 3; i++) {
        world_start(world, i);
    }
    pass_ms(world, 5000);
    ask(world, 1, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    pass_ms(world, 500);
}

static void setup(void)
{
    begin(1);
}

static void teardown(void)
{
    for (uint32_t i = 1; i <= 3; i++) {
        ck_assert_msg(world->hosts[i].up, "n%u ended: %s", i, world->hosts[i].why);
    }
    world_free(world);
}

static bool in_doubt(uint32_t node)
{
    return node_is_in_doubt(world->hosts[node].node, SHARD);
}

/* The value becomes "intacu" in that node's memory, is found, and cannot be made anew: there is no room. */
static void let_drift(uint32_t node)
{
    struct state_item item;
    struct host *h = &world->hosts[node];
    const struct state *state = replica_state(node_replica(h->node, SHARD));
    memdisk_limit(h->files, world_disk_usage(h->files).bytes);
    ck_assert_int_eq(state_get(state, slice_str("key"), &item), DKV_OK);
    uint8_t *last = (uint8_t *)(uintptr_t)item.value.data + item.value.len - 1;
    *last ^= 1u;
    for (uint64_t end = world->now_ms + FOUND_MS; !in_doubt(node) && world->now_ms < end;) {
        world_step(world, world->now_ms + 1);
    }
    ck_assert(in_doubt(node));
}

static void let_repair(uint32_t node)
{
    memdisk_limit(world->hosts[node].files, UINT64_MAX);
    for (uint64_t end = world->now_ms + REPAIR_MS; in_doubt(node) && world->now_ms < end;) {
        world_step(world, world->now_ms + 1);
    }
    ck_assert(!in_doubt(node));
}

static uint32_t some_follower(void)
{
    return world_leader(world, SHARD) == 1 ? 2 : 1;
}

static void expect_right_from_elsewhere(uint32_t node)
{
    static const struct {
        enum consistency consistency;
        uint64_t max_stale_ms;
    } reads[] = {{READ_STALE, 0}, {READ_STALE, 1000}, {READ_SESSION, 0}, {READ_LINEARIZABLE, 0}};
    const char *name = map_node(world->map, node)->name;
    struct asked a;
    for (size_t i = 0; i < sizeof reads / sizeof reads[0]; i++) {
        struct request g = get("key", reads[i].consistency);
        g.max_stale_ms = reads[i].max_stale_ms;
        ask(world, node, &g, &a);
        ck_assert_msg(a.reply.err == DKV_OK, "read %zu: %s", i, err_text(a.reply.err));
        ck_assert_str_eq(a.value, "intact");
        ck_assert_str_ne(a.node, name);
    }
}

START_TEST(a_node_in_doubt_passes_every_read_on)
{
    struct said s = {0};
    struct buf keys = {0};
    uint32_t node = some_follower();
    let_drift(node);
    expect_right_from_elsewhere(node);
    struct request scan = {.op = OP_SCAN, .consistency = READ_STALE, .timeout_ms = 3000};
    ck_assert_ptr_nonnull(strstr(say(world, node, &scan, &s), "key=intact"));
    said_fini(&s);
    mget_body(&keys, "key");
    struct request mget = {
        .op = OP_MGET, .value = buf_slice(&keys), .consistency = READ_STALE, .timeout_ms = 3000};
    ck_assert_ptr_nonnull(strstr(say(world, node, &mget, &s), "intact"));
    said_fini(&s);
    buf_fini(&keys);
    ck_assert(in_doubt(node));
    let_repair(node);
}
END_TEST

START_TEST(a_read_passed_to_a_node_in_doubt_comes_back)
{
    struct asked a;
    uint32_t node = some_follower();
    let_drift(node);
    for (uint32_t i = 1; i <= 3; i++) {
        struct request g = get("key", READ_STALE);
        g.forwarded = i == node;
        ask(world, i, &g, &a);
        ck_assert_int_eq(a.reply.err, i == node ? DKV_NOT_LEADER : DKV_OK);
        ck_assert_str_eq(a.value, i == node ? "" : "intact");
    }
}
END_TEST

START_TEST(a_leader_in_doubt_hands_over_before_it_answers_anything)
{
    struct asked a;
    uint32_t node = world_leader(world, SHARD);
    let_drift(node);
    struct request p = put("other", "v");
    ask(world, node, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_uint_ne(world_leader(world, SHARD), node);
    ck_assert(in_doubt(node));
    expect_right_from_elsewhere(node);
}
END_TEST

START_TEST(a_watcher_at_a_node_in_doubt_hears_of_the_next_change_all_the_same)
{
    struct asked begun;
    struct asked heard = {0};
    struct asked a;
    uint32_t node = some_follower();
    struct request watch = {.op = OP_WATCH, .key = slice_str("key"), .timeout_ms = 20000};
    struct request p = put("key", "changed");
    ask(world, node, &watch, &begun); /* at once: where it is now */
    ck_assert_int_eq(begun.reply.err, DKV_OK);
    watch.token = asked_token(&begun);
    heard.call = (struct router_call){.request = watch, .cb = asked_done};
    router_submit(world->hosts[node].router, &heard.call);
    let_drift(node);
    ck_assert(!heard.done);
    ask(world, node, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    pass_ms(world, 2000);
    ck_assert(heard.done);
    ck_assert_int_eq(heard.reply.err, DKV_OK);
    ck_assert_ptr_nonnull(memmem(heard.value, sizeof heard.value, "changed", 7));
}
END_TEST

START_TEST(it_serves_again_when_its_state_is_made_anew)
{
    struct asked a;
    struct drift_status status;
    uint32_t node = some_follower();
    let_drift(node);
    node_drift(world->hosts[node].node, SHARD, &status);
    ck_assert(status.in_doubt);
    ck_assert_uint_eq(status.found, 1);
    let_repair(node);
    struct request g = get("key", READ_STALE);
    ask(world, node, &g, &a);
    ck_assert_str_eq(a.value, "intact");
    ck_assert_str_eq(a.node, map_node(world->map, node)->name);
    pass_ms(world, 3 * CHECK_MS + 1000);
    node_drift(world->hosts[node].node, SHARD, &status);
    ck_assert(!status.in_doubt);
    ck_assert_uint_ne(status.checked, 0);
}
END_TEST

/* It hears nothing of its leader, and the third node has a snapshot of what was written since. */
START_TEST(a_repair_that_cannot_be_finished_leaves_the_fetching_to_other_shards)
{
    struct asked a;
    struct request p = put("later", "v");
    uint32_t leader = world_leader(world, SHARD);
    uint32_t node = some_follower();
    let_drift(node);
    net_sim_cut(world->net, leader, node, true);
    ask(world, leader, &p, &a);
    pass_ms(world, 500);
    node_snapshot_now(world->hosts[6 - leader - node].node, SHARD);
    pass_ms(world, 500);
    memdisk_limit(world->hosts[node].files, UINT64_MAX);
    pass_ms(world, 20000);
    ck_assert(in_doubt(node));
    ck_assert_int_eq(world->hosts[node].node->snapshots->fetch.state, FETCH_IDLE);
    net_sim_heal(world->net);
    let_repair(node);
}
END_TEST

/* From the next check on and for so long the leader is one whose map is older than that of who asked. */
static const struct drift *refuse_verdict(struct node *leader, uint64_t ms)
{
    const struct drift *d = drift_of(leader->drifts, SHARD);
    for (uint64_t before = d->index; d->index == before;) {
        world_step(world, world->now_ms + 1);
    }
    replica_set_level(node_replica(leader, SHARD), MAP_LEVEL_LEAST);
    uint64_t end_ms = world->now_ms + ms;
    for (unsigned steps = 0; world_step(world, end_ms); steps++) {
        ck_assert_uint_lt(steps, 10 * ms); /* it is not proposed without a pause */
    }
    ck_assert(!d->judged);
    return d;
}

START_TEST(a_verdict_that_was_refused_is_proposed_again)
{
    struct node *n = world->hosts[world_leader(world, SHARD)].node;
    const struct drift *d = refuse_verdict(n, DRIFT_REPEAT_MS / 2);
    uint64_t index = d->index;
    replica_set_level(node_replica(n, SHARD), MAP_LEVEL_COMMANDS_2);
    for (uint64_t end = world->now_ms + DRIFT_REPEAT_MS; !d->judged && world->now_ms < end;) {
        world_step(world, world->now_ms + 1);
    }
    ck_assert_uint_eq(d->status.checked, index);
}
END_TEST

START_TEST(a_verdict_that_is_refused_is_given_up_and_other_shards_are_checked)
{
    begin(MANY);
    uint32_t leader = world_leader(world, SHARD);
    struct node *n = world->hosts[leader].node;
    const struct drift *d = refuse_verdict(n, DRIFT_LATE_MS);
    uint32_t other = SHARD + 1;
    while (other < MANY && world_leader(world, other) != leader) {
        other++;
    }
    uint64_t checked = drift_of(n->drifts, other)->status.checked;
    pass_ms(world, FOUND_MS);
    ck_assert(!d->judged);
    ck_assert_uint_eq(world_leader(world, other), leader);
    ck_assert_uint_gt(drift_of(n->drifts, other)->status.checked, checked);
    teardown();
}
END_TEST

Suite *drift_suite(void)
{
    Suite *suite = suite_create("drift");
    TCase *t = tcase_create("drift");
    tcase_set_timeout(t, 120);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, a_node_in_doubt_passes_every_read_on);
    tcase_add_test(t, a_read_passed_to_a_node_in_doubt_comes_back);
    tcase_add_test(t, a_leader_in_doubt_hands_over_before_it_answers_anything);
    tcase_add_test(t, a_watcher_at_a_node_in_doubt_hears_of_the_next_change_all_the_same);
    tcase_add_test(t, it_serves_again_when_its_state_is_made_anew);
    tcase_add_test(t, a_repair_that_cannot_be_finished_leaves_the_fetching_to_other_shards);
    tcase_add_test(t, a_verdict_that_was_refused_is_proposed_again);
    suite_add_tcase(suite, t);
    t = tcase_create("several shards");
    tcase_set_timeout(t, 120);
    tcase_add_test(t, a_verdict_that_is_refused_is_given_up_and_other_shards_are_checked);
    suite_add_tcase(suite, t);
    return suite;
}
