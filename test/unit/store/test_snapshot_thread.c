/* test_snapshot_thread.c - a snapshot is written by another thread while the loop's thread changes
 * everything.
 *
 * With -fsanitize=thread (configure --enable-sanitize=thread) it also shows that the two never touch the same
 * field without an order between them. */
#include "base/mem.h"
#include "lib/asserts.h"
#include "lib/ring_of.h"
#include "lib/sweep_all.h"
#include "store/snapshot.h"
#include "topo/ring.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

Suite *snapshot_thread_suite(void);

#define SHARD     1u
#define KEYS      2000u
#define SNAPSHOTS 50u

static struct ring *ring;

static void setup(void)
{
    ring = ring_of(1, 4);
}

static void teardown(void)
{
    ring_free(ring);
}

/* What the other thread is given, and what it gives back. */
struct writing {
    const struct state_view *view;
    uint64_t index; /* of the view */
    struct buf stream;
    dkv_err err;
    atomic_bool done;
};

static void *write_snapshot(void *arg)
{
    struct writing *w = arg;
    struct snapshot_head head = {.group = SHARD, .index = w->index, .term = 1};
    struct snapshot_writer *writer = snapshot_writer_new(&head, w->view, (struct slice){0});
    w->err = writer == NULL ? DKV_NO_MEMORY : DKV_OK;
    for (bool done = false; w->err == DKV_OK && !done;) {
        w->err = snapshot_write(writer, &w->stream, &done);
    }
    snapshot_writer_free(writer);
    atomic_store(&w->done, true);
    return NULL;
}

/* Values differ from one change to the next, in length too. With version 2 the other tables change, too. */
static void put(struct state *s, uint8_t version, uint64_t index, unsigned key)
{
    char name[16];
    char value[300] = {0};
    int len = snprintf(name, sizeof name, "k%05u", key);
    snprintf(value, sizeof value, "%llu", (unsigned long long)index);
    struct command c = {.version = version,
                        .log_time = index,
                        .ttl_ms = index % 3,
                        .id = {.client = "c", .sequence = index, .not_after = index + 1},
                        .op = index % 7 == 0 ? COMMAND_DELETE : COMMAND_PUT,
                        .key = slice_of(name, (size_t)len),
                        .value = slice_of(value, 20 + (size_t)(index % 280))};
    c.id.lowest_unanswered = index > 100 ? index - 100 : 1;
    struct state_result out;
    state_apply(s, index, &c, &out);
    ck_assert(out.err == DKV_OK || out.err == DKV_NOT_FOUND);
}

static dkv_err on_head(void *ctx, const struct snapshot_head *head)
{
    (void)ctx;
    return head->group == SHARD ? DKV_OK : DKV_CORRUPT;
}

static dkv_err on_item(void *ctx, const struct state_item *item)
{
    return state_load(ctx, item);
}

static uint64_t hash_of_stream(struct slice stream)
{
    struct state *s = state_new(SHARD, ring);
    struct snapshot_sink sink = {.ctx = s, .head = on_head, .item = on_item};
    struct snapshot_reader *r = snapshot_reader_new(&sink);
    ck_assert_int_eq(snapshot_read(r, stream), DKV_OK);
    ck_assert(snapshot_is_whole(r));
    uint64_t hash = state_hash(s);
    snapshot_reader_free(r);
    state_free(s);
    return hash;
}

START_TEST(a_snapshot_is_of_its_moment_while_another_thread_overwrites_everything)
{
    uint8_t version = (uint8_t)_i;
    struct state *s = state_new(SHARD, ring);
    uint64_t index = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        put(s, version, ++index, i);
    }
    for (unsigned round = 0; round < SNAPSHOTS; round++) {
        uint64_t before = state_hash(s);
        struct state_view *view = state_view_open(s);
        struct writing w = {.view = view, .index = index};
        pthread_t thread;
        ck_assert_int_eq(pthread_create(&thread, NULL, write_snapshot, &w), 0);
        if (round == 0) {
            reclaim_free_all(sweep_all(s));
        }
        for (unsigned i = 0; i < KEYS || !atomic_load(&w.done); i++) {
            put(s, version, ++index, i * 7 % KEYS);
        }
        ck_assert_int_eq(pthread_join(thread, NULL), 0);
        ck_assert_int_eq(w.err, DKV_OK);
        ck_assert_uint_eq(hash_of_stream(buf_slice(&w.stream)), before);
        for (unsigned slices = 1; !state_view_close(view); slices++) {
            put(s, version, ++index, slices % KEYS);
        }
        buf_fini(&w.stream);
    }
    state_free(s);
}
END_TEST

Suite *snapshot_thread_suite(void)
{
    Suite *s = suite_create("snapshot_thread");
    TCase *t = tcase_create("snapshot_thread");
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_set_timeout(t, 120);
    tcase_add_loop_test(t, a_snapshot_is_of_its_moment_while_another_thread_overwrites_everything, 1, 3);
    suite_add_tcase(s, t);
    return s;
}
