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

/* The value becomes "intacu" in that node's memory. */
static void flip(uint32_t node)
{
    struct state_item item;
    const struct state *state = replica_state(world_replica(world, node, SHARD));
    ck_assert_int_eq(state_get(state, slice_str("key"), &item), DKV_OK);
    uint8_t *last = (uint8_t *)(uintptr_t)item.value.data + item.value.len - 1;
    *last ^= 1u;
}

/* The same; it is found, and cannot be made anew: there is no room. */
static void let_drift(uint32_t node)
{
    struct host *h = &world->hosts[node];
    world_leave_room(h->files, 0);
    flip(node);
    for (uint64_t end = world->now_ms + FOUND_MS; !in_doubt(node) && world->now_ms < end;) {
        world_step(world, world->now_ms + 1);
    }
    ck_assert(in_doubt(node));
}

/* As if a verdict had just been applied; its state stays what it is. */
static void doubt_now(uint32_t node)
{
    struct replica *r = world_replica(world, node, SHARD);
    struct drift *d = drift_of(world->hosts[node].node->drifts, SHARD);
    list_remove(&d->busy);
    list_push(&d->all->busy, &d->busy);
    drift_doubt(d, r, replica_status(r)->applied);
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

START_TEST(a_repair_has_its_turn_while_snapshots_of_other_shards_are_offered_without_end)
{
    world_free(world);
    begin(MANY);
    const uint32_t node = some_follower();
    doubt_now(node);
    for (uint64_t end = world->now_ms + 10000; in_doubt(node); pass_ms(world, 1)) {
        ck_assert_uint_lt(world->now_ms, end);
        for (uint32_t shard = SHARD + 1; shard <= MANY; shard++) {
            if (world_leader(world, shard) != node) {
                offer_snapshot(world, node, shard, node % 3 + 1, 1000);
            }
        }
    }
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

/* ---- checks that overlap, or are answered late -------------------------------------------------------- */

static const struct drift *drift_at(uint32_t node)
{
    return drift_of(world->hosts[node].node->drifts, SHARD);
}

static void step_before(uint64_t end_ms)
{
    ck_assert_uint_lt(world->now_ms, end_ms);
    world_step(world, end_ms);
}

/* Until that node has just applied the entry of the next check. */
static void await_check(uint32_t node)
{
    uint64_t end = world->now_ms + FOUND_MS;
    for (uint64_t before = drift_at(node)->index; drift_at(node)->index == before;) {
        step_before(end);
    }
}

/* As if it had come over the link; frees body. */
static void hear(uint32_t node, uint32_t from, enum frame_kind kind, struct buf *body)
{
    node_on_frame(world->hosts[node].node, from, &(struct frame){.kind = kind, .body = buf_slice(body)});
    buf_fini(body);
}

static uint64_t replica_on(uint32_t node)
{
    return replica_self(world_replica(world, node, SHARD));
}

static void expect_no_alarm(void)
{
    pass_ms(world, FOUND_MS);
    for (uint32_t i = 1; i <= 3; i++) {
        const struct drift_counts *counts = &world->hosts[i].node->drifts->counts;
        ck_assert_uint_eq(counts->differs + counts->undecided, 0);
    }
}

START_TEST(a_replica_that_hashes_slower_than_the_others_judge_is_found_all_the_same)
{
    uint32_t node = some_follower();
    await_check(node);
    pass_ms(world, CHECK_MS / 2);
    flip(node);
    await_check(node);
    world->hosts[node].jobs_ms = world->now_ms + CHECK_MS / 2;
    pass_ms(world, CHECK_MS / 2 - 1);
    ck_assert(drift_at(node)->judged && !in_doubt(node));
    pass_ms(world, 30);
    ck_assert_uint_eq(drift_at(node)->status.found, 1);
}
END_TEST

START_TEST(a_hash_that_takes_until_the_next_check_is_not_held_against_that)
{
    struct asked a;
    struct request p = put("later", "v");
    uint32_t node = some_follower();
    await_check(node);
    world->hosts[node].jobs_ms = world->now_ms + FOUND_MS;
    ask(world, node, &p, &a);
    await_check(node);
    world->hosts[node].jobs_ms = world->now_ms + CHECK_MS / 2;
    expect_no_alarm();
}
END_TEST

/* Of an earlier check, or in the name of a replica that is not on the node that sends them. */
START_TEST(reports_that_do_not_belong_to_a_check_do_not_count)
{
    uint32_t leader = world_leader(world, SHARD);
    await_check(leader);
    for (uint32_t i = 1; i <= 3; i++) {
        struct buf body = {0};
        struct drift_report report = {SHARD, replica_on(i), drift_at(leader)->index - (_i == 0), .hash = 1};
        drift_report_encode(&report, &body);
        if (i != leader) {
            hear(leader, _i == 0 ? i : 6 - leader - i, FRAME_HASH, &body);
        }
        buf_fini(&body);
    }
    expect_no_alarm();
}
END_TEST

static void on_verdict_written(struct replica_write *op, dkv_err err)
{
    (void)op;
    ck_assert_int_eq(err, DKV_OK);
}

START_TEST(the_verdict_of_an_earlier_check_is_not_held_against_a_later_one)
{
    struct buf value = {0};
    uint32_t leader = world_leader(world, SHARD);
    drift_verdict_encode(&(struct drift_verdict){.index = drift_at(leader)->index, .hash = 1}, &value);
    await_check(leader);
    pass_ms(world, CHECK_MS / 2);
    struct replica_write write = {
        .command = {.op = COMMAND_VERDICT, .value = buf_slice(&value)},
        .queue_deadline_ms = UINT64_MAX,
        .deadline_ms = UINT64_MAX,
        .cb = on_verdict_written,
    };
    replica_write(world_replica(world, leader, SHARD), &write);
    expect_no_alarm();
    buf_fini(&value);
}
END_TEST

/* ---- snapshots, and the rebuilding -------------------------------------------------------------------- */

static const struct fetch *fetch_at(uint32_t node)
{
    return &world->hosts[node].node->snapshots->fetch;
}

static const struct snapshots_stats *stats_at(uint32_t node)
{
    return snapshots_stats(world->hosts[node].node->snapshots);
}

static void await_fetch(uint32_t node, enum fetch_state state)
{
    for (uint64_t end = world->now_ms + REPAIR_MS; fetch_at(node)->state != state;) {
        step_before(end);
    }
}

/* A follower whose state is in doubt, and about to be made anew from a file of some pieces. */
static uint32_t rebuilding(void)
{
    uint32_t node = some_follower();
    put_noise(world, node, 4, world->piece_bytes);
    let_drift(node);
    memdisk_limit(world->hosts[node].files, UINT64_MAX);
    return node;
}

static void expect_repair(uint32_t node)
{
    struct asked a;
    struct request g = get("key", READ_STALE);
    let_repair(node);
    ask(world, node, &g, &a);
    ck_assert_str_eq(a.value, "intact");
}

START_TEST(a_node_in_doubt_neither_takes_nor_gives_snapshots)
{
    struct buf body = {0};
    uint32_t node = some_follower();
    uint32_t other = world_leader(world, SHARD);
    struct node *n = world->hosts[node].node;
    node_snapshot_now(n, SHARD);
    pass_ms(world, 100);
    let_drift(node);
    const struct snapshot_marked *m = &n->snapshots->marked[SHARD];
    struct snapshots_stats before = *stats_at(node);
    ck_assert_uint_eq(before.taken, 1);
    node_snapshot_now(n, SHARD);
    snapshot_fetch_encode(&(struct snapshot_fetch){.id = m->id, .hash = m->words.hash, .length = 10}, &body);
    hear(node, other, FRAME_FETCH, &body);
    drift_plea_encode(&(struct drift_plea){.group = SHARD, .replica = replica_on(other), .least = 1}, &body);
    hear(node, other, FRAME_REBUILD, &body);
    ck_assert_int_eq(node_read_snapshot(n, &(struct snapshot_read){.shard = SHARD}), DKV_NOT_FOUND);
    pass_ms(world, 100);
    ck_assert_uint_eq(stats_at(node)->written, before.written);
    ck_assert_uint_eq(stats_at(node)->served, 0);
    ck_assert_uint_eq(net_sim_frames(world->net, node, other, FRAME_OFFER), 0);
}
END_TEST

/* Nobody has compared the state that it was made of. */
START_TEST(a_snapshot_from_before_the_verdict_ends_no_doubt)
{
    struct buf offer = {0};
    uint32_t node = some_follower();
    uint32_t other = world_leader(world, SHARD);
    node_snapshot_now(world->hosts[other].node, SHARD);
    pass_ms(world, 100);
    const struct group *g = replica_group(world_replica(world, other, SHARD));
    ck_assert(group_describe_snapshot(g, replica_on(node), &offer));
    let_drift(node);
    hear(node, other, FRAME_OFFER, &offer);
    ck_assert_int_eq(fetch_at(node)->state, FETCH_IDLE);
}
END_TEST

/* How many offers that node has made another, when it has heard its plea. */
static uint64_t offers_after_plea(uint32_t node, uint32_t other)
{
    struct buf body = {0};
    drift_plea_encode(&(struct drift_plea){.group = SHARD, .replica = replica_on(other), .least = 1}, &body);
    hear(node, other, FRAME_REBUILD, &body);
    peers_flush(node_peers(world->hosts[node].node));
    return net_sim_frames(world->net, node, other, FRAME_OFFER);
}

/* It may be a copy of the very state that is in doubt, given away before that was found. */
START_TEST(a_state_that_was_fetched_is_not_given_for_a_repair_until_it_is_checked)
{
    uint32_t node = some_follower();
    uint32_t leader = world_leader(world, SHARD);
    world_kill(world, node, false);
    put_noise(world, leader, 200, 4000);
    world_start(world, node);
    await_fetch(node, FETCH_INSTALLING);
    await_fetch(node, FETCH_IDLE);
    ck_assert_uint_eq(offers_after_plea(node, leader), 0);
    for (uint64_t end = world->now_ms + FOUND_MS;
         drift_at(node)->status.checked <= fetch_at(node)->id.index;) {
        step_before(end);
    }
    ck_assert_uint_eq(offers_after_plea(node, leader), 1);
}
END_TEST

static void hear_piece(uint32_t node, uint32_t from, struct snapshot_piece p)
{
    struct buf body = {0};
    p.found = true;
    p.data = slice_str("?");
    snapshot_piece_encode(&p, &body);
    hear(node, from, FRAME_PIECE, &body);
}

/* Late answers: of another node, shard, file or place; and the right one again while it is written. */
START_TEST(pieces_that_nobody_waits_for_do_not_get_into_the_file)
{
    uint32_t node = rebuilding();
    const struct fetch *f = fetch_at(node);
    await_fetch(node, FETCH_ASKING);
    uint64_t index = f->id.index;
    uint64_t bytes = f->words.bytes;
    hear_piece(node, 6 - node - f->source, (struct snapshot_piece){SHARD, index, .bytes = bytes});
    hear_piece(node, f->source, (struct snapshot_piece){META_GROUP, index, .bytes = bytes});
    hear_piece(node, f->source, (struct snapshot_piece){SHARD, index - 1, .bytes = bytes});
    hear_piece(node, f->source, (struct snapshot_piece){SHARD, index, .offset = 1, .bytes = bytes});
    await_fetch(node, FETCH_WRITING);
    hear_piece(node, f->source, (struct snapshot_piece){SHARD, index, .bytes = bytes});
    expect_repair(node);
    ck_assert_uint_eq(stats_at(node)->bad, 0);
}
END_TEST

/* As when it has fallen behind the leader's log meanwhile: that snapshot ends the doubt, too. */
START_TEST(a_repair_gives_way_to_an_offer_of_its_leader)
{
    uint32_t node = rebuilding();
    const struct fetch *f = fetch_at(node);
    await_fetch(node, FETCH_ASKING);
    for (uint64_t end = world->now_ms + FOUND_MS; f->repair; step_before(end)) {
        offer_snapshot(world, node, SHARD, world_leader(world, SHARD), 1000); /* again and again */
    }
    ck_assert_uint_eq(stats_at(node)->installed, 0);
    expect_repair(node); /* though there is no such file */
}
END_TEST

/* More is written during the fetch than one turn applies to the new state. */
START_TEST(a_state_is_rebuilt_at_the_first_attempt_however_much_is_written_meanwhile)
{
    static struct asked puts[1200];
    uint32_t node = rebuilding();
    await_fetch(node, FETCH_LOADING);
    uint64_t index = fetch_at(node)->id.index;
    world->hosts[node].jobs_ms = world->now_ms + FOUND_MS;
    for (size_t i = 0; i < sizeof puts / sizeof puts[0]; i++) {
        ask_begin(world, world_leader(world, SHARD), put("later", "v"), &puts[i]);
    }
    expect_repair(node);
    ck_assert_uint_eq(replica_status(world_replica(world, node, SHARD))->snapshot, index);
    ck_assert_uint_eq(world->hosts[node].node->snapshots->marked[SHARD].id.index, index);
}
END_TEST

/* Another write of the journal is on its way when the states change places. */
START_TEST(a_doubt_ends_only_when_its_end_is_on_the_disk)
{
    struct asked a;
    struct request p = put("later", "v");
    uint32_t node = rebuilding();
    struct host *h = &world->hosts[node];
    await_fetch(node, FETCH_LOADING);
    h->jobs_ms = world->now_ms + 80;
    h->write_ms = 150;
    ask(world, world_leader(world, SHARD), &p, &a);
    let_repair(node);
    world_kill(world, node, true);
    world_start(world, node);
    ck_assert_msg(h->up, "%s", h->why);
    await_check(node);
    ck_assert_uint_eq(drift_at(node)->status.found, 0);
}
END_TEST

/* Both are of one index, so the files have one name: the fetched one must neither replace nor remove it. */
START_TEST(a_repair_waits_for_a_snapshot_of_its_own_replica_and_leaves_that_alone)
{
    uint32_t node = some_follower();
    struct host *h = &world->hosts[node];
    const struct snapshots *s = h->node->snapshots;
    for (uint32_t i = 1; i <= 3; i++) {
        world->hosts[i].node->config.drift_check_ms = 0; /* no more entries */
    }
    pass_ms(world, 2 * CHECK_MS);
    node_snapshot_now(h->node, SHARD);
    for (uint64_t end = world->now_ms + FOUND_MS; s->takes == NULL || s->takes->state != TAKE_MARKING;) {
        step_before(end);
    }
    size_t files = world_disk_usage(h->files).files;
    h->disk_ms = world->now_ms + REPAIR_MS;
    doubt_now(node);
    await_fetch(node, FETCH_WHOLE);
    pass_ms(world, 500);
    ck_assert_int_eq(fetch_at(node)->state, FETCH_WHOLE);
    h->disk_ms = world->now_ms;
    await_fetch(node, FETCH_UNDOING);
    ck_assert_uint_eq(fetch_at(node)->id.index, s->marked[SHARD].id.index);
    await_fetch(node, FETCH_IDLE);
    ck_assert_uint_eq(world_disk_usage(h->files).files, files);
    expect_repair(node);
}
END_TEST

/* The hash is of a view of the state that is to be replaced. */
START_TEST(a_repair_waits_for_a_hash_of_its_own_replica)
{
    uint32_t node = some_follower();
    struct snapshots *s = world->hosts[node].node->snapshots;
    struct jobs *usual = s->jobs;
    struct memjobs *held = memjobs_new();
    await_check(node);
    pass_ms(world, CHECK_MS / 2);
    s->jobs = memjobs_jobs(held);
    await_check(node);
    s->jobs = usual;
    ck_assert_uint_eq(memjobs_pending(held), 1);
    doubt_now(node);
    await_fetch(node, FETCH_WHOLE);
    pass_ms(world, 500);
    ck_assert_int_eq(fetch_at(node)->state, FETCH_WHOLE);
    ck_assert(memjobs_step(held));
    memjobs_free(held);
    expect_repair(node);
    ck_assert_uint_eq(stats_at(node)->installed, 1);
}
END_TEST

/* Its jobs end only when its replicas are gone. */
static void close_now(uint32_t node)
{
    struct host *h = &world->hosts[node];
    uint64_t end = world->now_ms + FOUND_MS;
    h->jobs_ms = world->now_ms + 2 * WORLD_ELECTION_MS;
    world_stop(world, node);
    while (h->up || h->closing) {
        step_before(end);
    }
    ck_assert_uint_eq(h->ended, 0);
}

static const enum fetch_state with_job[] = {FETCH_CREATING, FETCH_WRITING, FETCH_LOADING};

START_TEST(a_node_that_is_closed_while_it_rebuilds_keeps_no_file_and_begins_anew)
{
    uint32_t node = rebuilding();
    size_t files = world_disk_usage(world->hosts[node].files).files;
    await_fetch(node, with_job[_i]);
    close_now(node);
    ck_assert_uint_eq(world_disk_usage(world->hosts[node].files).files, files);
    world_start(world, node);
    for (uint64_t end = world->now_ms + FOUND_MS; world_replica(world, node, SHARD) == NULL;) {
        step_before(end);
    }
    ck_assert(in_doubt(node));
    expect_repair(node);
}
END_TEST

START_TEST(a_node_can_be_closed_while_its_state_is_hashed)
{
    uint32_t node = some_follower();
    await_check(node);
    if (_i == 0) {
        world_kill(world, node, false);
    } else {
        close_now(node);
    }
    world_start(world, node);
    expect_no_alarm();
}
END_TEST

START_TEST(frames_about_a_shard_that_is_not_here_are_dropped_and_unreadable_ones_counted)
{
    static const enum frame_kind kinds[] = {FRAME_HASH, FRAME_REBUILD, FRAME_OFFER, FRAME_FETCH, FRAME_PIECE};
    const uint32_t group = SHARD + 1;
    const struct peers *peers = world->hosts[1].node->peers;
    struct buf members = {0};
    struct buf bodies[5] = {{0}};
    drift_report_encode(&(struct drift_report){.group = group, .replica = 2, .index = 1}, &bodies[0]);
    drift_plea_encode(&(struct drift_plea){.group = group, .replica = 2, .least = 1}, &bodies[1]);
    members_encode(&(struct members){.at = {{2, MEMBER_VOTER}}, .n = 1}, &members);
    struct message offer = {.kind = MESSAGE_SNAPSHOT, .group = group, .from = 2, .to = 1, .term = 1};
    offer.snapshot.last_index = offer.snapshot.last_term = offer.snapshot.conf_index = 1;
    offer.snapshot.members = buf_slice(&members);
    message_encode(&offer, &bodies[2]);
    buf_fini(&members);
    snapshot_fetch_encode(&(struct snapshot_fetch){.id = {group, 1, 1}, .length = 1}, &bodies[3]);
    snapshot_piece_encode(&(struct snapshot_piece){.group = group, .index = 1}, &bodies[4]);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        struct buf cut = {0};
        buf_put(&cut, slice_of(bodies[i].data, bodies[i].len - 1));
        hear(1, 2, kinds[i], &bodies[i]);
        hear(1, 2, kinds[i], &cut);
        ck_assert_uint_eq(peers_stats(peers)->bad_frames, i + 1);
    }
}
END_TEST

Suite *drift_suite(void)
{
    Suite *suite = suite_create("drift");
    TCase *t = tcase_create("drift");
    tcase_set_timeout(t, 120);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, a_node_in_doubt_passes_every_read_on);
    tcase_add_test(t, a_repair_has_its_turn_while_snapshots_of_other_shards_are_offered_without_end);
    tcase_add_test(t, a_read_passed_to_a_node_in_doubt_comes_back);
    tcase_add_test(t, a_leader_in_doubt_hands_over_before_it_answers_anything);
    tcase_add_test(t, a_watcher_at_a_node_in_doubt_hears_of_the_next_change_all_the_same);
    tcase_add_test(t, it_serves_again_when_its_state_is_made_anew);
    tcase_add_test(t, a_repair_that_cannot_be_finished_leaves_the_fetching_to_other_shards);
    tcase_add_test(t, a_verdict_that_was_refused_is_proposed_again);
    tcase_add_test(t, a_replica_that_hashes_slower_than_the_others_judge_is_found_all_the_same);
    tcase_add_test(t, a_hash_that_takes_until_the_next_check_is_not_held_against_that);
    tcase_add_loop_test(t, reports_that_do_not_belong_to_a_check_do_not_count, 0, 2);
    tcase_add_test(t, the_verdict_of_an_earlier_check_is_not_held_against_a_later_one);
    tcase_add_test(t, a_node_in_doubt_neither_takes_nor_gives_snapshots);
    tcase_add_test(t, a_snapshot_from_before_the_verdict_ends_no_doubt);
    tcase_add_test(t, a_state_that_was_fetched_is_not_given_for_a_repair_until_it_is_checked);
    tcase_add_test(t, pieces_that_nobody_waits_for_do_not_get_into_the_file);
    tcase_add_test(t, a_repair_gives_way_to_an_offer_of_its_leader);
    tcase_add_test(t, a_state_is_rebuilt_at_the_first_attempt_however_much_is_written_meanwhile);
    tcase_add_test(t, a_doubt_ends_only_when_its_end_is_on_the_disk);
    tcase_add_test(t, a_repair_waits_for_a_snapshot_of_its_own_replica_and_leaves_that_alone);
    tcase_add_test(t, a_repair_waits_for_a_hash_of_its_own_replica);
    tcase_add_loop_test(t, a_node_that_is_closed_while_it_rebuilds_keeps_no_file_and_begins_anew, 0,
                        sizeof with_job / sizeof with_job[0]);
    tcase_add_loop_test(t, a_node_can_be_closed_while_its_state_is_hashed, 0, 2);
    tcase_add_test(t, frames_about_a_shard_that_is_not_here_are_dropped_and_unreadable_ones_counted);
    suite_add_tcase(suite, t);
    t = tcase_create("several shards");
    tcase_set_timeout(t, 120);
    tcase_add_test(t, a_verdict_that_is_refused_is_given_up_and_other_shards_are_checked);
    suite_add_tcase(suite, t);
    return suite;
}
