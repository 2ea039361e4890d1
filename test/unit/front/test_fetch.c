/* test_fetch.c - a distant node fetches a snapshot, with several pieces under way, in virtual time. */
#include "shard/snapshots_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include <stdio.h>

#define SHARD   1u
#define PIECE   1024u
#define TRIP_MS 40u

static struct world *world;
static uint32_t leader;
static uint32_t near;
static uint32_t far;
static uint64_t pieces; /* of the file */

static struct snapshots *snapshots_at(uint32_t node)
{
    return world->hosts[node].node->snapshots;
}

static uint64_t pieces_to(uint32_t node)
{
    return net_sim_frames(world->net, leader, node, FRAME_PIECE);
}

/* The far node is down, and the log that it lacks is gone. */
static void setup_with(uint64_t segment_bytes)
{
    world = unstarted(3, 1);
    world->segment_bytes = segment_bytes;
    world->snapshot_bytes = SNAPSHOT_BYTES;
    world->piece_bytes = PIECE;
    net_sim_calm(world->net);
    leader = world_leader(started(world), SHARD);
    far = leader % 3 + 1;
    near = far % 3 + 1;
    world_kill(world, far, false);
    put_noise(world, leader, 300, PIECE);
    node_snapshot_now(world->hosts[leader].node, SHARD);
    pass_ms(world, 1000);
    pieces = (snapshots_at(leader)->marked[SHARD].words.bytes + PIECE - 1) / PIECE;
    net_sim_move(world->net, far, TRIP_MS / 2);
}

static void setup(void)
{
    setup_with(SEGMENT_BYTES);
}

static void teardown(void)
{
    world_free(world);
}

/* It comes back, and fetches until that many pieces are under way, and a job writes others. */
static struct fetch *fetching(unsigned n)
{
    world_start(world, far);
    struct fetch *f = &snapshots_at(far)->fetch;
    for (uint64_t end_ms = world->now_ms + 5000; f->pipeline.n < n || f->state != FETCH_WRITING;) {
        ck_assert(world_step(world, end_ms));
    }
    return f;
}

static void await_install(uint64_t ms)
{
    for (uint64_t end_ms = world->now_ms + ms; snapshots_at(far)->stats.installed == 0;) {
        ck_assert(world_step(world, end_ms));
    }
}

START_TEST(a_round_trip_brings_several_pieces_and_none_twice)
{
    (void)fetching(0);
    await_install(pieces / 4 * TRIP_MS);
    ck_assert_uint_eq(pieces_to(far), pieces);
}
END_TEST

START_TEST(a_broken_link_costs_what_was_under_way)
{
    const struct fetch *f = fetching(SNAPSHOT_PIPELINE_MAX);
    for (uint64_t end_ms = world->now_ms + 1000; pieces_to(far) < f->pipeline.received / PIECE + 2;) {
        ck_assert(world_step(world, end_ms));
    }
    net_sim_reset(world->net, leader, far);
    await_install(SNAPSHOT_FETCH_STALL_MS / 2);
    ck_assert_uint_gt(pieces_to(far), pieces);
    ck_assert_uint_le(pieces_to(far), pieces + SNAPSHOT_PIPELINE_MAX);
}
END_TEST

START_TEST(pieces_that_were_given_up_and_come_all_the_same_do_no_harm)
{
    (void)fetching(SNAPSHOT_PIPELINE_MAX);
    snapshots_unheard(snapshots_at(far), leader);
    await_install(SNAPSHOT_FETCH_STALL_MS / 2);
    ck_assert_uint_le(pieces_to(far), pieces + 2 * (uint64_t)SNAPSHOT_PIPELINE_MAX);
}
END_TEST

/* The one that is next in the file. */
static struct snapshot_piece next_piece(const struct fetch *f)
{
    return (struct snapshot_piece){
        .group = SHARD,
        .index = f->id.index,
        .offset = f->pipeline.received,
        .bytes = f->words.bytes,
        .found = true,
        .data = slice_str("?"),
    };
}

START_TEST(no_more_waits_for_a_slow_disk_than_was_asked_for)
{
    const struct fetch *f = fetching(SNAPSHOT_PIPELINE_MAX);
    world->hosts[far].jobs_ms = world->now_ms + 3000;
    pass_ms(world, 2000);
    struct snapshot_piece unasked = next_piece(f);
    fetch_piece(snapshots_at(far), leader, &unasked, world->now_ms);
    ck_assert_uint_eq(f->arrived.len, SNAPSHOT_PIPELINE_MAX * (size_t)PIECE);
    await_install(SNAPSHOT_FETCH_STALL_MS / 2);
    ck_assert_uint_eq(pieces_to(far), pieces);
}
END_TEST

static void await_giving_up(const struct fetch *f, uint64_t ms)
{
    for (uint64_t end_ms = world->now_ms + ms; f->state != FETCH_UNDOING;) {
        ck_assert(world_step(world, end_ms));
    }
}

/* The file is gone there, or has another size. */
START_TEST(bad_news_during_a_write_ends_the_fetch_behind_it)
{
    const struct fetch *f = fetching(2);
    struct snapshot_piece p = next_piece(f);
    p.found = _i == 1;
    p.bytes++;
    fetch_piece(snapshots_at(far), leader, &p, world->now_ms);
    await_giving_up(f, 200);
    ck_assert_uint_eq(snapshots_at(far)->stats.bad, (uint64_t)_i);
    await_install(SNAPSHOT_FETCH_STALL_MS / 2);
}
END_TEST

START_TEST(a_later_leader_need_not_wait_for_a_moment_without_a_write)
{
    const struct fetch *f = fetching(2);
    struct message m = {0};
    ck_assert_int_eq(message_decode(buf_slice(&f->offer), &m, NULL, 0), DKV_OK);
    m.term++;
    m.snapshot.last_index++;
    fetch_offered(snapshots_at(far), f->replica, near, &m, world->now_ms);
    await_giving_up(f, 200);
}
END_TEST

/* Of a fetch that is being given up: nobody is blamed, what it has written goes, and the node catches up. */
static void expect_no_harm(void)
{
    const struct snapshots_stats *stats = &snapshots_at(far)->stats;
    ck_assert_uint_eq(stats->installed + stats->bad + stats->failed, 0);
    pass_ms(world, SNAPSHOT_FETCH_STALL_MS);
    ck_assert_uint_eq(replica_status(world_replica(world, far, SHARD))->applied,
                      replica_status(world_replica(world, near, SHARD))->applied);
    ck_assert_uint_eq(world_disk_usage(world->hosts[far].files).files, 2); /* the map, one snapshot */
}

START_TEST(a_fetch_to_which_nothing_comes_is_given_up)
{
    const struct fetch *f = fetching(2);
    cut_off(world, far, true);
    pass_ms(world, SNAPSHOT_FETCH_STALL_MS - 1000);
    ck_assert_int_eq(f->state, FETCH_ASKING);
    await_giving_up(f, 1000 + 2 * SNAPSHOT_FETCH_RETRY_MS);
    cut_off(world, far, false);
    expect_no_harm();
}
END_TEST

/* While its last piece is written, or while it is read back. The new leader has another file. */
START_TEST(a_whole_file_is_dropped_if_the_term_of_its_offer_ends)
{
    const struct fetch *f = fetching(0);
    for (uint64_t end_ms = world->now_ms + SNAPSHOT_FETCH_STALL_MS;
         f->state != (_i == 0 ? FETCH_WRITING : FETCH_LOADING) || f->pipeline.received < f->words.bytes ||
         f->arrived.len > 0;) {
        ck_assert(world_step(world, end_ms));
    }
    world->hosts[far].jobs_ms = world->now_ms + 1000;
    ck_assert_int_eq(node_transfer(world->hosts[leader].node, SHARD, near), DKV_OK);
    pass_ms(world, 900);
    ck_assert_uint_gt(replica_status(f->replica)->term, f->term);
    await_giving_up(f, 200);
    ck_assert_int_eq(f->published, _i);
    expect_no_harm();
}
END_TEST

/* A repeated question may find it so, once the last piece has left. */
START_TEST(a_file_that_has_come_whole_may_be_gone_there)
{
    const struct fetch *f = fetching(0);
    for (uint64_t end_ms = world->now_ms + SNAPSHOT_FETCH_STALL_MS; f->pipeline.received < f->words.bytes;) {
        bool is_last_write = pipeline_end(&f->pipeline) == f->words.bytes && f->state == FETCH_WRITING;
        world->hosts[far].jobs_ms = is_last_write ? world->now_ms + 500 : world->hosts[far].jobs_ms;
        ck_assert(world_step(world, end_ms));
    }
    struct snapshot_piece gone = {.group = SHARD, .index = f->id.index};
    fetch_piece(snapshots_at(far), leader, &gone, world->now_ms);
    await_install(2000);
    ck_assert_uint_eq(pieces_to(far), pieces);
}
END_TEST

/* So a program answers that knows only questions for one piece; with less, if its file is cut short. */
START_TEST(a_node_that_tells_no_numbers_is_asked_anew_for_each_piece)
{
    struct fetch *f = fetching(0);
    struct snapshots *s = snapshots_at(far);
    static const uint8_t data[PIECE];
    const uint64_t end_ms = world->now_ms + 5000;
    cut_link(world, leader, far, true);
    pipeline_reset(&f->pipeline);
    for (uint64_t number = s->question + 1, last = number + 3; number <= last; number++) {
        while (f->pipeline.n == 0) {
            ck_assert(world_step(world, end_ms));
        }
        ck_assert(!pipeline_has_room(&f->pipeline));
        ck_assert_uint_eq(s->question, number);
        struct snapshot_piece p = next_piece(f);
        p.data = slice_of(data, sizeof data - number % 2);
        fetch_piece(s, leader, &p, world->now_ms);
        node_turn(world->hosts[far].node);
    }
}
END_TEST

/* That node asks the leader; offset and length are in pieces. */
static void ask_for(uint32_t node, uint64_t number, uint64_t offset, uint64_t length)
{
    struct snapshots *s = snapshots_at(leader);
    struct snapshot_fetch f = {
        .id = s->marked[SHARD].id,
        .hash = s->marked[SHARD].words.hash,
        .offset = offset * PIECE,
        .length = (uint32_t)length * PIECE,
        .number = number,
    };
    serve_fetch(s, node, &f, world->now_ms);
}

/* How many the near one is sent for that. */
static uint64_t sent_for(uint64_t number, uint64_t offset, uint64_t length)
{
    uint64_t before = pieces_to(near);
    ask_for(near, number, offset, length);
    pass_ms(world, 500 + 20 * length);
    return pieces_to(near) - before;
}

START_TEST(a_question_is_sent_what_its_number_was_not_sent_yet)
{
    ck_assert_uint_eq(sent_for(7, 0, 2), 2);
    ck_assert_uint_eq(sent_for(7, 0, 2), 0);   /* repeated */
    ck_assert_uint_eq(sent_for(7, 1, 4), 3);   /* extended */
    ck_assert_uint_eq(sent_for(8, 1, 2), 2);   /* anew */
    ck_assert_uint_eq(sent_for(8, 100, 1), 1); /* it has more than it was sent */
    ck_assert_uint_eq(sent_for(0, 1, 1), 1);   /* without a number */
    ck_assert_uint_eq(sent_for(0, 1, 1), 1);   /* each is new */
}
END_TEST

/* So it is when a link narrows under a full pipeline: nothing new is asked for until that has drained. */
START_TEST(a_question_that_is_only_repeated_keeps_its_place)
{
    ck_assert_uint_eq(sent_for(7, 0, SNAPSHOT_PIPELINE_MAX), SNAPSHOT_PIPELINE_MAX);
    for (unsigned come = 1; come < SNAPSHOT_PIPELINE_MAX; come++) {
        pass_ms(world, SNAPSHOT_SERVE_IDLE_MS / 4);
        ck_assert_uint_eq(sent_for(7, come, SNAPSHOT_PIPELINE_MAX - come), 0);
    }
}
END_TEST

START_TEST(to_ask_for_too_much_and_to_repeat_that_casts_no_doubt_on_a_file)
{
    uint64_t taken = snapshots_at(leader)->stats.taken;
    ck_assert_uint_eq(sent_for(7, 0, pieces + 1), pieces);
    ck_assert_uint_eq(sent_for(7, 0, pieces + 1), 0);
    ck_assert_uint_eq(snapshots_at(leader)->stats.taken, taken);
}
END_TEST

START_TEST(what_cannot_be_sent_waits_for_the_question_to_be_repeated)
{
    world_kill(world, near, false);
    pass_ms(world, 100);
    ck_assert_uint_eq(sent_for(7, 0, 3), 0);
    ck_assert_uint_eq(snapshots_at(leader)->jobs_out, 0);
    world_start(world, near);
    pass_ms(world, 2000);
    ck_assert_uint_eq(sent_for(7, 0, 3), 3);
}
END_TEST

/* The piece that is being read then is not taken for the one that is asked for. */
START_TEST(a_new_question_may_come_at_any_moment)
{
    (void)fetching(SNAPSHOT_PIPELINE_MAX);
    world->hosts[far].jobs_ms = world->now_ms + 500;
    pass_ms(world, 400); /* nothing is under way */
    ask_for(far, 7, 1, 1);
    world->hosts[leader].jobs_ms = world->now_ms + 500;
    await_install(SNAPSHOT_FETCH_STALL_MS / 2);
    ck_assert_uint_eq(pieces_to(far), pieces);
}
END_TEST

/* ---- the log behind it -------------------------------------------------------------------------------- */

static const struct group *leading(void)
{
    return replica_group(world_replica(world, leader, SHARD));
}

/* So many values are written, and more while the leader takes a snapshot. */
static void write_and_snapshot(unsigned values)
{
    uint64_t taken = snapshots_at(leader)->stats.taken;
    for (unsigned i = 0; i < values; i++) {
        put_noise(world, leader, 1, PIECE);
    }
    node_snapshot_now(world->hosts[leader].node, SHARD);
    world->hosts[leader].jobs_ms = world->now_ms + 2 * (uint64_t)SNAPSHOT_LOOK_MS;
    while (snapshots_at(leader)->stats.taken == taken) {
        put_noise(world, leader, 1, PIECE);
    }
}

/* Values that take memory, and next to no room in the journal. */
static void put_zeroes(const char *key)
{
    static const uint8_t zeroes[16 * PIECE];
    struct asked a;
    struct request p = {.op = OP_PUT, .key = slice_str(key), .value = slice_of(zeroes, sizeof zeroes)};
    ask(world, leader, &p, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
}

/* It will take a minute. Returns the index of the file. */
static uint64_t fetching_slowly(void)
{
    uint64_t index = fetching(0)->id.index;
    net_sim_narrow(world->net, far, 12 * (uint64_t)PIECE);
    return index;
}

static bool log_reaches(uint64_t index)
{
    return replica_status(world_replica(world, leader, SHARD))->whole <= index;
}

START_TEST(one_snapshot_is_enough_though_the_leader_takes_others_meanwhile)
{
    uint64_t index = fetching_slowly();
    write_and_snapshot(300);
    net_sim_narrow(world->net, far, 0);
    for (uint64_t end_ms = world->now_ms + 20000; snapshots_at(far)->fetch.state != FETCH_LOADING;) {
        ck_assert(world_step(world, end_ms));
    }
    world->hosts[far].jobs_ms = world->now_ms + SNAPSHOT_SERVE_IDLE_MS + 5000; /* as with gigabytes */
    pass_ms(world, SNAPSHOT_SERVE_IDLE_MS);
    write_and_snapshot(10);
    write_and_snapshot(10);
    ck_assert(log_reaches(index));
    pass_ms(world, SNAPSHOT_FETCH_STALL_MS / 2);
    ck_assert_uint_eq(replica_status(world_replica(world, far, SHARD))->applied,
                      replica_status(world_replica(world, leader, SHARD))->applied);
    ck_assert_uint_eq(snapshots_at(far)->stats.installed, 1);
    ck_assert(!log_reaches(index));
}
END_TEST

/* The leader offers its newest one until it hears that the older one has come. */
START_TEST(an_offer_that_crosses_the_good_news_costs_neither_the_log_nor_a_second_transfer)
{
    (void)fetching_slowly();
    write_and_snapshot(600);
    await_install(120000);
    uint64_t newer = snapshots_at(leader)->marked[SHARD].id.index;
    const struct fetch *f = &snapshots_at(far)->fetch;
    for (uint64_t end_ms = world->now_ms + 1000; f->pipeline.n == 0;) {
        ck_assert(world_step(world, end_ms));
    }
    ck_assert_uint_eq(f->id.index, newer);
    net_sim_narrow(world->net, far,
                   24 * (uint64_t)PIECE); /* an append and the heartbeats, before it stalls */
    for (uint64_t end_ms = world->now_ms + 20000; replica_status(f->replica)->last == f->last;) {
        ck_assert(world_step(world, end_ms));
    }
    pass_ms(world, SNAPSHOT_FETCH_RETRY_MS + 200);
    ck_assert_uint_lt(group_slowest_fetcher(leading()), newer);
    ck_assert_int_eq(f->state, FETCH_IDLE);
}
END_TEST

START_TEST(the_log_goes_when_another_node_leads)
{
    uint64_t index = fetching_slowly();
    write_and_snapshot(600);
    ck_assert(log_reaches(index));
    ck_assert_int_eq(node_transfer(world->hosts[leader].node, SHARD, near), DKV_OK);
    pass_ms(world, 500);
    ck_assert_uint_eq(world_leader(world, SHARD), near);
    ck_assert(!log_reaches(index));
}
END_TEST

START_TEST(a_follower_that_has_caught_up_is_one_like_any_other)
{
    (void)fetching(0);
    await_install(SNAPSHOT_FETCH_STALL_MS / 2);
    put_noise(world, leader, 10, PIECE);
    pass_ms(world, 1000);
    ck_assert_uint_ne(group_slowest_fetcher(leading()), UINT64_MAX);
    node_snapshot_now(world->hosts[leader].node, SHARD);
    pass_ms(world, 1000);
    ck_assert_uint_eq(group_slowest_fetcher(leading()), UINT64_MAX);
}
END_TEST

START_TEST(values_that_compress_do_not_make_the_log_too_long)
{
    uint64_t index = fetching_slowly();
    for (unsigned i = 0; group_log_bytes(leading()) < 2 * (uint64_t)EVENTS_BYTES_MAX; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        put_zeroes(key);
    }
    write_and_snapshot(0);
    ck_assert_uint_lt(snapshots_at(leader)->marked[SHARD].words.bytes, EVENTS_BYTES_MAX / 2);
    ck_assert(log_reaches(index));
}
END_TEST

START_TEST(the_log_goes_when_it_is_much_longer_than_the_state)
{
    uint64_t index = fetching_slowly();
    for (uint64_t bytes = 0; bytes < 4 * (uint64_t)EVENTS_BYTES_MAX; bytes += 16 * (uint64_t)PIECE) {
        put_noise(world, leader, 1, 16 * (size_t)PIECE);
    }
    write_and_snapshot(0);
    ck_assert_uint_eq(snapshots_at(far)->stats.installed, 0);
    ck_assert(!log_reaches(index));
    ck_assert_uint_eq(group_slowest_fetcher(leading()), UINT64_MAX);
}
END_TEST

/* With the next snapshot; and if it is very short, one is taken for that. */
START_TEST(the_log_goes_when_memory_is_short)
{
    struct node *n = world->hosts[leader].node;
    uint64_t index = fetching_slowly();
    write_and_snapshot(600);
    ck_assert(log_reaches(index));
    node_limit_memory(n, node_memory(n) / 10 * (_i == 0 ? 12 : 11));
    if (_i == 0) {
        write_and_snapshot(0);
    } else {
        pass_ms(world, 1000);
    }
    ck_assert(!log_reaches(index));
}
END_TEST

START_TEST(the_log_that_is_kept_is_no_reason_for_another_snapshot_until_the_follower_is_gone)
{
    struct snapshots *s = snapshots_at(leader);
    uint64_t index = fetching_slowly();
    while (group_log_bytes(leading()) < 7 * (uint64_t)EVENTS_BYTES_MAX / 4) {
        put_noise(world, leader, 1, 16 * (size_t)PIECE);
    }
    write_and_snapshot(0);
    node_snapshot_now(s->node, META_GROUP);
    pass_ms(world, 500);
    uint64_t taken = s->stats.taken;
    node_limit_memory(s->node, 2 * node_memory(s->node)); /* so little is kept anyway */
    s->hold_bytes = EVENTS_BYTES_MAX / 4;
    pass_ms(world, 1000);
    ck_assert_uint_eq(s->stats.taken, taken);
    ck_assert(log_reaches(index));
    world_kill(world, far, false);
    pass_ms(world, SNAPSHOT_SERVE_IDLE_MS + 1000);
    ck_assert(!log_reaches(index));
}
END_TEST

/* ---- the next snapshot -------------------------------------------------------------------------------- */

#define HOLD_BYTES (UINT64_C(2) << 20)

static void setup_short_journal(void)
{
    setup_with(HOLD_BYTES / 8);
    snapshots_at(leader)->hold_bytes = HOLD_BYTES;
}

static bool is_newest(uint64_t index)
{
    return snapshots_at(leader)->marked[SHARD].id.index == index && !take_has(snapshots_at(leader), SHARD);
}

/* In the second run somebody fetches. */
START_TEST(for_a_fetch_the_journal_may_hold_back_twice_as_much)
{
    uint64_t index = _i == 0 ? snapshots_at(leader)->marked[SHARD].id.index : fetching_slowly();
    uint64_t held = 0;
    while (is_newest(index)) {
        held = journal_held(world->hosts[leader].node->journal);
        ck_assert_uint_lt(held, 3 * HOLD_BYTES);
        put_noise(world, leader, 1, 16 * (size_t)PIECE);
    }
    ck_assert_uint_eq(held / HOLD_BYTES, 1 + (uint64_t)_i);
}
END_TEST

START_TEST(for_a_fetch_the_log_may_take_twice_the_memory)
{
    const uint64_t most = SNAPSHOT_LOG_FACTOR * HOLD_BYTES;
    uint64_t index = _i == 0 ? snapshots_at(leader)->marked[SHARD].id.index : fetching_slowly();
    uint64_t bytes = 0;
    while (is_newest(index)) {
        bytes = group_log_bytes(leading());
        ck_assert_uint_lt(bytes, SNAPSHOT_TRAILING_BYTES + 3 * most);
        put_zeroes("k");
    }
    ck_assert_uint_eq((bytes - SNAPSHOT_TRAILING_BYTES + most / 4) / most, 1 + (uint64_t)_i);
}
END_TEST

/* Now the log would not be kept behind it. */
START_TEST(a_memory_that_is_nearly_full_waits_for_the_fetch)
{
    struct node *n = world->hosts[leader].node;
    uint64_t index = fetching_slowly();
    put_noise(world, leader, 64, 16 * (size_t)PIECE);
    node_limit_memory(n, node_memory(n) / 10 * 11);
    pass_ms(world, 1000);
    ck_assert(is_newest(index));
    world_kill(world, far, false);
    pass_ms(world, SNAPSHOT_SERVE_IDLE_MS + 1000);
    ck_assert(!is_newest(index));
}
END_TEST

Suite *fetch_suite(void)
{
    Suite *s = suite_create("fetch");
    TCase *t = tcase_create("fetch");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, a_round_trip_brings_several_pieces_and_none_twice);
    tcase_add_test(t, a_broken_link_costs_what_was_under_way);
    tcase_add_test(t, pieces_that_were_given_up_and_come_all_the_same_do_no_harm);
    tcase_add_test(t, no_more_waits_for_a_slow_disk_than_was_asked_for);
    tcase_add_loop_test(t, bad_news_during_a_write_ends_the_fetch_behind_it, 0, 2);
    tcase_add_test(t, a_later_leader_need_not_wait_for_a_moment_without_a_write);
    tcase_add_test(t, a_fetch_to_which_nothing_comes_is_given_up);
    tcase_add_loop_test(t, a_whole_file_is_dropped_if_the_term_of_its_offer_ends, 0, 2);
    tcase_add_test(t, a_file_that_has_come_whole_may_be_gone_there);
    tcase_add_test(t, a_node_that_tells_no_numbers_is_asked_anew_for_each_piece);
    tcase_add_test(t, a_question_is_sent_what_its_number_was_not_sent_yet);
    tcase_add_test(t, a_question_that_is_only_repeated_keeps_its_place);
    tcase_add_test(t, to_ask_for_too_much_and_to_repeat_that_casts_no_doubt_on_a_file);
    tcase_add_test(t, what_cannot_be_sent_waits_for_the_question_to_be_repeated);
    tcase_add_test(t, a_new_question_may_come_at_any_moment);
    tcase_add_test(t, one_snapshot_is_enough_though_the_leader_takes_others_meanwhile);
    tcase_add_test(t, an_offer_that_crosses_the_good_news_costs_neither_the_log_nor_a_second_transfer);
    tcase_add_test(t, the_log_goes_when_another_node_leads);
    tcase_add_test(t, a_follower_that_has_caught_up_is_one_like_any_other);
    tcase_add_test(t, values_that_compress_do_not_make_the_log_too_long);
    tcase_add_test(t, the_log_goes_when_it_is_much_longer_than_the_state);
    tcase_add_loop_test(t, the_log_goes_when_memory_is_short, 0, 2);
    tcase_add_test(t, the_log_that_is_kept_is_no_reason_for_another_snapshot_until_the_follower_is_gone);
    tcase_add_test(t, a_memory_that_is_nearly_full_waits_for_the_fetch);
    suite_add_tcase(s, t);
    t = tcase_create("short journal");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup_short_journal, teardown);
    tcase_add_loop_test(t, for_a_fetch_the_journal_may_hold_back_twice_as_much, 0, 2);
    tcase_add_loop_test(t, for_a_fetch_the_log_may_take_twice_the_memory, 0, 2);
    suite_add_tcase(s, t);
    return s;
}
