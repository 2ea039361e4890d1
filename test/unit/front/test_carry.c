/* test_carry.c - entries that a shard without a quorum cannot commit neither hold back the journal, which it
 * shares with shards that go on, nor are lost when the journal lets their segment go. */
#include "shard/node_internal.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#define STUCK       1u /* on nodes 1, 2 and 3 */
#define BUSY        4u /* on nodes 4, 5 and 1 */
#define VALUE_BYTES 4096u
#define HOLDS       8u /* so many times what the journal may hold back is written */

/* That many bytes for the busy shard, through node 1; returns the most that its journal held meanwhile. */
static uint64_t keep_busy(struct world *w, uint64_t bytes)
{
    static uint64_t noise[VALUE_BYTES / sizeof(uint64_t)];
    char key[16];
    struct request p = put(key_in(w, BUSY, key), "");
    p.value = slice_of(noise, sizeof noise);
    uint64_t most = 0;
    for (uint64_t written = 0; written < bytes; written += sizeof noise) {
        struct asked a;
        fill_noise(&w->rng, noise, sizeof noise / sizeof noise[0]);
        ask(w, 1, &p, &a);
        ck_assert_msg(a.reply.err == DKV_OK, "%s", a.detail);
        uint64_t held = journal_held(w->hosts[1].node->journal);
        most = held > most ? held : most;
    }
    return most;
}

START_TEST(what_cannot_be_committed_is_carried_along)
{
    struct asked a;
    struct asked before;
    char key[16];
    struct world *w = running(5, 5);
    struct request first = put(key_in(w, STUCK, key), "acknowledged");
    struct request second = put(key, "carried");
    struct request g = get(key, READ_LINEARIZABLE);
    ask(w, 1, &first, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    ask_begin(w, 1, put(key, "carried before it"), &before);
    ask(w, 1, &second, &a);
    ck_assert_int_eq(a.reply.err, DKV_UNKNOWN);

    uint64_t written = HOLDS * (w->snapshot_bytes + w->segment_bytes);
    ck_assert_uint_lt(keep_busy(w, written), written / 2);

    world_kill(w, 1, true);
    world_start(w, 1);
    world_start(w, 2); /* not node 3: with that, node 2 could be elected */
    pass_ms(w, 5000);
    ask(w, 2, &g, &a);
    ck_assert_str_eq(a.value, "carried");
    world_free(w);
}
END_TEST

Suite *carry_suite(void)
{
    Suite *s = suite_create("carry");
    TCase *t = tcase_create("carry");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, what_cannot_be_committed_is_carried_along);
    suite_add_tcase(s, t);
    return s;
}
