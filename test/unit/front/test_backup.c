/* test_backup.c - shards of a running cluster are copied while clients write and nodes die, in virtual time.
 */
#include "backup/copy.h"
#include "base/mem.h"
#include "proto/txn.h"
#include "shard/node_internal.h"
#include "shard/snapshots.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include <stdio.h>
#include <stdlib.h>

#define SHARD 1u
#define KEYS  60u  /* beside the pair */
#define VALUE 900u /* bytes, which do not compress: a snapshot has some ten pieces */

/* ---- writers ------------------------------------------------------------------------------------------ */

/* Both keys of a pair change in one entry. */
static void put_pair(struct world *w, uint32_t node, unsigned number)
{
    struct buf body = {0};
    struct asked a;
    char text[16];
    snprintf(text, sizeof text, "%u", number);
    txn_put_counts(&body, &(struct txn_counts){.then_ops = 2});
    txn_put_op(&body, &(struct txn_op){TXN_PUT, slice_str("{t}first"), .value = slice_str(text)});
    txn_put_op(&body, &(struct txn_op){TXN_PUT, slice_str("{t}second"), .value = slice_str(text)});
    do { /* one that a dying leader had is done once more */
        ask(w, node, &(struct request){.op = OP_TXN, .value = buf_slice(&body), .timeout_ms = 5000}, &a);
    } while (a.reply.err == DKV_UNKNOWN);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    buf_fini(&body);
}

static void put_keys(struct world *w, uint32_t node)
{
    struct rng rng = {.state = 3};
    char value[VALUE + 1] = {0};
    char key[16];
    for (unsigned i = 0; i < KEYS; i++) {
        struct asked a;
        for (size_t at = 0; at < VALUE; at++) {
            value[at] = (char)('!' + rng_below(&rng, 90));
        }
        snprintf(key, sizeof key, "k%u", i);
        struct request q = put(key, value);
        ask(w, node, &q, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
}

/* ---- copies ------------------------------------------------------------------------------------------- */

/* One request of a copy: its answer is taken while it is valid. */
struct step {
    struct router_call call;
    struct copy *copy;
    struct world *world;
    bool done;
    dkv_err err;
};

static void on_step(struct router_call *call, const struct reply *reply)
{
    struct step *s = CONTAINER(call, struct step, call);
    s->err = copy_take(s->copy, reply, s->world->now_ms);
    s->done = true;
}

static uint32_t up_but(const struct world *w, uint32_t node)
{
    for (uint32_t i = 1; i <= w->node_count; i++) {
        if (i != node && w->hosts[i].up) {
            return i;
        }
    }
    return 0;
}

/* Ask what the copy wants to know, through that node. */
static dkv_err step(struct world *w, uint32_t through, struct copy *copy)
{
    struct step s = {.copy = copy, .world = w, .call = {.cb = on_step}};
    pass_ms(w, copy_ask(copy, &s.call.request));
    s.call.request.timeout_ms = 1000;
    router_submit(w->hosts[through].router, &s.call);
    for (uint64_t end = w->now_ms + 5000; !s.done && w->now_ms < end;) {
        world_step(w, w->now_ms + 1);
    }
    ck_assert(s.done);
    return s.err;
}

struct pair {
    unsigned keys;
    unsigned values[2];
};

static dkv_err on_key(void *ctx, const struct archive_key *key)
{
    struct pair *p = ctx;
    if (key->key.data[0] == '{') {
        char text[16] = {0};
        memcpy(text, key->value.data, key->value.len);
        p->values[slice_eq(key->key, slice_str("{t}second"))] = (unsigned)strtoul(text, NULL, 10);
    }
    p->keys++;
    return DKV_OK;
}

static struct pair read_archive(struct archive_writer *w)
{
    struct pair p = {0};
    ck_assert_int_eq(archive_finish(w), DKV_OK);
    struct archive_reader *first = archive_reader_new(NULL, NULL, NULL);
    ck_assert_int_eq(archive_read(first, buf_slice(archive_output(w))), DKV_OK);
    ck_assert(archive_is_whole(first));
    struct archive_reader *second = archive_reader_new(archive_found(first), on_key, &p);
    ck_assert_int_eq(archive_read(second, buf_slice(archive_output(w))), DKV_OK);
    archive_reader_free(first);
    archive_reader_free(second);
    return p;
}

static struct copy_source source_of(const struct world *w, uint32_t first)
{
    struct copy_source from = {
        .cluster = w->map->cluster, .shard = SHARD, .node_count = 3, .patience_ms = 2000};
    for (uint32_t i = 0; i < 3; i++) {
        from.nodes[i] = slice_str(map_node(w->map, (first - 1 + i) % 3 + 1)->name);
    }
    return from;
}

/* Copy while a writer goes on; before step number kill_at the follower dies that is read from, or the leader.
 * Returns the steps. */
static unsigned copy_through_death(bool leader_dies, unsigned kill_at)
{
    struct world *w = running(3, 1);
    uint32_t leader = world_leader(w, SHARD);
    uint32_t source = leader_dies ? leader : leader % 3 + 1;
    uint32_t through = up_but(w, source);
    net_sim_calm(w->net); /* step() asks once, where a client would outlast a long election */
    put_keys(w, through);
    put_pair(w, through, 1);
    struct copy_source from = source_of(w, source);
    struct archive_writer *archive = archive_writer_new(w->map->cluster, 0, 1);
    struct copy *copy = copy_new(&from, archive, w->now_ms);
    unsigned steps = 0;
    for (dkv_err err = DKV_MORE; err != DKV_OK; steps++) {
        ck_assert_msg(err == DKV_MORE, "step %u: %s", steps, err_text(err));
        ck_assert_uint_lt(steps, 500);
        if (steps == kill_at) {
            world_kill(w, source, false);
        }
        err = step(w, through, copy);
        put_pair(w, through, steps + 2);
    }
    bool lost = kill_at == 0 || (kill_at != UINT32_MAX && !leader_dies); /* a known leader is asked last */
    ck_assert_uint_eq(copy_losses(copy), lost);
    struct pair p = read_archive(archive);
    ck_assert_uint_eq(p.keys, KEYS + 2);
    ck_assert_uint_ge(p.values[0], 1);
    ck_assert_uint_eq(p.values[0], p.values[1]);
    copy_free(copy);
    archive_writer_free(archive);
    world_free(w);
    return steps;
}

START_TEST(a_copy_is_of_one_moment_whenever_its_source_or_the_leader_dies)
{
    unsigned steps = copy_through_death(_i == 1, UINT32_MAX);
    ck_assert_uint_gt(steps, 10);
    for (unsigned at = 0; at < steps; at++) {
        copy_through_death(_i == 1, at);
    }
}
END_TEST

/* ---- what a node is asked ----------------------------------------------------------------------------- */

static struct request read_snapshot(const struct world *w, uint32_t node, uint32_t shard, uint64_t at_least)
{
    return (struct request){.op = OP_READ_SNAPSHOT,
                            .shard = shard,
                            .key = slice_str(map_node(w->map, node)->name),
                            .at_least = at_least,
                            .timeout_ms = 1000};
}

static uint64_t taken_at(const struct world *w, uint32_t node)
{
    return snapshots_stats(w->hosts[node].node->snapshots)->taken;
}

START_TEST(a_snapshot_is_taken_only_when_none_is_new_enough)
{
    struct world *w = running(3, 1);
    struct asked a;
    put_keys(w, 1);
    struct request index = {.op = OP_READ_INDEX, .shard = SHARD, .timeout_ms = 1000};
    ask(w, 2, &index, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    ck_assert_uint_gt(a.reply.log_time, 0);
    struct request q = read_snapshot(w, 1, SHARD, a.reply.index);
    for (int i = 0; i < 3; i++) {
        ask(w, 2, &q, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert(!a.reply.more);
        ck_assert_uint_ge(a.reply.index, q.at_least);
        ck_assert_uint_gt(a.reply.count, w->piece_bytes);
        ck_assert_uint_eq(taken_at(w, 1), 1);
    }
    q.at_least = a.reply.index + 1; /* nothing is there yet that could be in it */
    ask(w, 2, &q, &a);
    ck_assert(a.reply.err == DKV_OK && a.reply.more);
    ck_assert_uint_eq(a.reply.count, q.at_least - 1); /* what has to rise */
    world_free(w);
}
END_TEST

START_TEST(what_cannot_be_given_is_refused)
{
    struct world *w = running(3, 1);
    struct asked a;
    put_keys(w, 1);
    struct request q = read_snapshot(w, 1, SHARD, 1);
    ask(w, 1, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    q.file = a.reply.id;
    q.offset = a.reply.count;
    ask(w, 1, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_BAD_REQUEST);
    q.file++;
    ask(w, 1, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_NOT_FOUND);
    q = read_snapshot(w, 1, 2, 1);
    ask(w, 1, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_BAD_REQUEST);
    q = read_snapshot(w, 1, SHARD, 1);
    q.key = slice_str("n9");
    ask(w, 1, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_BAD_REQUEST);
    world_kill(w, 3, false);
    q = read_snapshot(w, 3, SHARD, 1);
    ask(w, 1, &q, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNAVAILABLE);
    world_free(w);
}
END_TEST

/* Some pieces' worth of keys in that shard. */
static void fill_shard(struct world *w, uint32_t shard)
{
    char value[VALUE * 2 + 1] = {0};
    char key[16];
    unsigned found = 0;
    for (unsigned i = 0; found < 6; i++) {
        struct rng rng = {.state = i};
        struct asked a;
        snprintf(key, sizeof key, "p%u", i);
        if (ring_find(node_ring(w->hosts[1].node), slice_str(key)) != shard) {
            continue;
        }
        for (size_t at = 0; at + 1 < sizeof value; at++) {
            value[at] = (char)('!' + rng_below(&rng, 90));
        }
        struct request q = put(key, value);
        ask(w, 1, &q, &a);
        found++;
    }
}

START_TEST(clients_do_not_take_all_places_that_followers_need)
{
    struct world *w = running(3, SNAPSHOT_READ_MAX + 1);
    struct asked a;
    struct request q;
    for (uint32_t shard = 1; shard <= SNAPSHOT_READ_MAX + 1; shard++) {
        fill_shard(w, shard);
        q = read_snapshot(w, 1, shard, 1);
        ask(w, 1, &q, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert(a.reply.more == (shard > SNAPSHOT_READ_MAX));
    }
    q = read_snapshot(w, 1, 1, 1);
    ask(w, 1, &q, &a);
    q.file = a.reply.id;
    for (q.offset = 0; q.offset < a.reply.count; q.offset += w->piece_bytes) {
        ask(w, 1, &q, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
    }
    q = read_snapshot(w, 1, SNAPSHOT_READ_MAX + 1, 1); /* the first was read to its end */
    ask(w, 1, &q, &a);
    ck_assert(a.reply.err == DKV_OK && !a.reply.more);
    world_free(w);
}
END_TEST

START_TEST(copies_that_were_given_up_do_not_keep_their_places_for_good)
{
    struct world *w = running(1, SNAPSHOT_READ_MAX + 1);
    struct asked a;
    struct request q;
    for (uint32_t shard = 1; shard <= SNAPSHOT_READ_MAX + 1; shard++) {
        fill_shard(w, shard);
        q = read_snapshot(w, 1, shard, 1);
        ask(w, 1, &q, &a);
    }
    ck_assert(a.reply.more);
    pass_ms(w, SNAPSHOT_SERVE_IDLE_MS);
    ask(w, 1, &q, &a);
    ck_assert(a.reply.err == DKV_OK && !a.reply.more);
    world_free(w);
}
END_TEST

START_TEST(a_node_that_ends_answers_who_reads_from_it)
{
    for (unsigned steps = 0; steps < 30; steps++) {
        struct world *w = running(3, 1);
        put_keys(w, 1);
        struct asked a = {.call = {.request = read_snapshot(w, 1, SHARD, 1), .cb = asked_done}};
        router_submit(w->hosts[1].router, &a.call);
        for (unsigned i = 0; i < steps; i++) {
            world_step(w, w->now_ms + 1);
        }
        if (steps % 2 == 0) {
            world_kill(w, 1, false);
        } else {
            world_stop(w, 1);
            pass_ms(w, 5000);
        }
        ck_assert(a.done);
        world_free(w);
    }
}
END_TEST

Suite *backup_suite(void)
{
    Suite *s = suite_create("backup");
    TCase *t = tcase_create("backup");
    tcase_set_timeout(t, 120);
    tcase_add_loop_test(t, a_copy_is_of_one_moment_whenever_its_source_or_the_leader_dies, 0, 2);
    tcase_add_test(t, a_snapshot_is_taken_only_when_none_is_new_enough);
    tcase_add_test(t, what_cannot_be_given_is_refused);
    tcase_add_test(t, clients_do_not_take_all_places_that_followers_need);
    tcase_add_test(t, copies_that_were_given_up_do_not_keep_their_places_for_good);
    tcase_add_test(t, a_node_that_ends_answers_who_reads_from_it);
    suite_add_tcase(s, t);
    return s;
}
