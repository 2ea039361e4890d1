/* test_many.c - mget and mput over several shards: order, parts that fail, bounds, identity. */
#include "front/gather.h"
#include "front/many.h"
#include "front/router_internal.h"
#include "proto/txn.h"
#include "unit/front/ask.h"
#include "unit/front/say.h"
#include "unit/front/suites.h"

#include <stdio.h>

static const char *mput(struct world *w, uint32_t node, const char *puts, struct said *s)
{
    struct buf body = {0};
    mput_body(&body, puts);
    struct request q = {.op = OP_MPUT, .value = buf_slice(&body)};
    say(w, node, &q, s);
    buf_fini(&body);
    return s->text;
}

static const char *mget(struct world *w, uint32_t node, const char *keys, enum consistency consistency,
                        struct said *s)
{
    struct buf body = {0};
    mget_body(&body, keys);
    struct request q = {.op = OP_MGET, .value = buf_slice(&body), .consistency = consistency};
    say(w, node, &q, s);
    buf_fini(&body);
    return s->text;
}

/* A key of that shard, made of the letter and a number. */
static const char *key_of(struct world *w, uint32_t shard, char letter, char *out, size_t max)
{
    for (int i = 0; i < 10000; i++) {
        snprintf(out, max, "%c%d", letter, i);
        if (ring_find(node_ring(w->hosts[1].node), slice_str(out)) == shard) {
            return out;
        }
    }
    ck_abort();
    return NULL;
}

static uint32_t shards_of(struct world *w, const char *const *keys, size_t n)
{
    bool seen[64] = {false};
    uint32_t count = 0;
    for (size_t i = 0; i < n; i++) {
        uint32_t shard = ring_find(node_ring(w->hosts[1].node), slice_str(keys[i]));
        count += !seen[shard];
        seen[shard] = true;
    }
    return count;
}

START_TEST(keys_of_several_shards_are_answered_in_the_order_asked_at_every_node)
{
    static const char *const keys[] = {"a", "b", "c", "d", "e", "f", "g", "h"};
    struct world *w = running(5, 4);
    struct said s = {0};
    ck_assert_uint_ge(shards_of(w, keys, 8), 3);
    ck_assert_str_eq(mget(w, 2, "h a c", READ_LINEARIZABLE, &s), "then !10 !10 !10");
    for (uint32_t node = 1; node <= 5; node++) {
        char puts[128];
        snprintf(puts, sizeof puts, "a=%u1 b=%u2 c=%u3 d=%u4 e=%u5 f=%u6 g=%u7 a=%u8", node, node, node, node,
                 node, node, node, node);
        ck_assert_str_eq(mput(w, node, puts, &s), "then . . . . . . . .");
        for (uint32_t reader = 1; reader <= 5; reader++) {
            char want[128];
            snprintf(want, sizeof want, "then %u7 !10 %u8 %u2 %u8 %u5", node, node, node, node, node);
            ck_assert_str_eq(mget(w, reader, "g h a b a e", READ_LINEARIZABLE, &s), want);
        }
    }
    world_free(w);
}
END_TEST

/* Shards 1 and 2 of five nodes have two of their three replicas on nodes 2 and 3; shards 3 and 4 at most one.
 */
static struct world *half_dead(void)
{
    struct world *w = running(5, 4);
    for (uint32_t shard = 1; shard <= 4; shard++) {
        const struct map_shard *m = map_shard(w->map, shard);
        ck_assert((map_replica_on(m, 2) != NULL && map_replica_on(m, 3) != NULL) == (shard <= 2));
    }
    return w;
}

static void on_answer_of_several(struct router_call *call, const struct reply *reply)
{
    ck_assert_int_eq(reply->err, DKV_OK);
    ck_assert_uint_eq(reply->shard, 0);
    ck_assert_uint_eq(reply->leader.len, 0);
    CONTAINER(call, struct said, call)->done = true;
}

START_TEST(an_answer_of_several_shards_names_neither_one_nor_a_leader)
{
    struct world *w = running(3, 4);
    struct buf body = {0};
    mget_body(&body, "a b c d e f g h");
    struct said s = {
        .call = {.request = {.op = OP_MGET, .value = buf_slice(&body)}, .cb = on_answer_of_several}};
    router_submit(w->hosts[1].router, &s.call);
    say_wait(w, &s);
    buf_fini(&body);
    world_free(w);
}
END_TEST

START_TEST(a_shard_without_a_leader_fails_its_keys_alone)
{
    struct world *w = half_dead();
    struct said s = {0};
    char key[5][16];
    char puts[128];
    char keys[128];
    for (uint32_t shard = 1; shard <= 4; shard++) {
        key_of(w, shard, 'k', key[shard], sizeof key[shard]);
    }
    snprintf(puts, sizeof puts, "%s=1 %s=2 %s=3 %s=4", key[1], key[3], key[2], key[4]);
    snprintf(keys, sizeof keys, "%s %s %s %s", key[1], key[3], key[2], key[4]);
    ck_assert_str_eq(mput(w, 1, puts, &s), "then . . . .");
    pass_ms(w, 500); /* every replica has them */
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    pass_ms(w, 3000);
    for (uint32_t node = 1; node <= 5; node += node == 1 ? 3 : 1) {
        ck_assert_str_eq(mget(w, node, keys, READ_LINEARIZABLE, &s), "then !30 2 !30 4");
        ck_assert_str_eq(mput(w, node, puts, &s), "then !30 . !30 .");
        snprintf(keys, sizeof keys, "%s %s", key[2], key[1]);
        mget(w, node, keys, READ_LINEARIZABLE, &s);
        ck_assert_msg(strncmp(s.text, "!30 shard ", 10) == 0 && strstr(s.text, "no leader") != NULL, "%s",
                      s.text);
        snprintf(keys, sizeof keys, "%s %s %s %s", key[1], key[3], key[2], key[4]);
    }
    ck_assert_str_eq(mget(w, 1, keys, READ_STALE, &s), "then 1 2 3 4"); /* a replica of each is left */
    world_free(w);
}
END_TEST

START_TEST(a_part_that_may_have_happened_is_unknown_and_the_others_are_told_apart)
{
    struct world *w = half_dead();
    struct said s = {0};
    struct buf body = {0};
    char key[5][16];
    char puts[128];
    char keys[64];
    key_of(w, 1, 'k', key[1], sizeof key[1]);
    key_of(w, 3, 'k', key[3], sizeof key[3]);
    snprintf(puts, sizeof puts, "%s=1 %s=3", key[1], key[3]);
    snprintf(keys, sizeof keys, "%s %s", key[1], key[3]);
    mput_body(&body, puts);
    struct request q = {.op = OP_MPUT, .value = buf_slice(&body), .timeout_ms = 3000};
    uint32_t leader = world_leader(w, 1);
    uint32_t asker = 5;
    ck_assert(map_replica_on(map_shard(w->map, 1), asker) == NULL);
    for (uint32_t node = 1; node <= 3; node++) { /* its followers die as the request goes out */
        if (node != leader) {
            world_kill(w, node, false);
        }
    }
    say_begin(w, asker, &q, &s);
    say_wait(w, &s);
    ck_assert_msg(strcmp(s.text, "then !31 .") == 0 || strcmp(s.text, "then !30 .") == 0, "%s", s.text);
    bool unknown = strstr(s.text, "!31") != NULL;
    ck_assert_str_eq(mget(w, asker, key[3], READ_LINEARIZABLE, &s), "then 3");
    for (uint32_t node = 1; node <= 3; node++) {
        if (node != leader) {
            world_start(w, node);
        }
    }
    pass_ms(w, 3000);
    mget(w, asker, keys, READ_LINEARIZABLE, &s);
    ck_assert_msg(strcmp(s.text, "then 1 3") == 0 || strcmp(s.text, "then !10 3") == 0, "%s", s.text);
    ck_assert_msg(unknown || strcmp(s.text, "then !10 3") == 0, "%s", s.text); /* not applied means that */
    buf_fini(&body);
    world_free(w);
}
END_TEST

/* One shard is refused soon, for want of a leader; the other one has it in its log until the deadline. */
START_TEST(an_mput_of_which_no_part_is_done_is_unknown_if_any_part_is)
{
    struct world *w = running(3, 3);
    struct said s = {0};
    char key[2][16];
    char puts[64];
    uint32_t leader = world_leader(w, 1);
    uint32_t other = world_leader(w, 2) != leader ? 2 : 3;
    ck_assert_uint_ne(world_leader(w, other), leader);
    snprintf(puts, sizeof puts, "%s=1 %s=2", key_in(w, 1, key[0]), key_in(w, other, key[1]));
    world_kill(w, leader % 3 + 1, false);
    world_kill(w, (leader + 1) % 3 + 1, false);
    pass_ms(w, 20); /* the links are known to be down */
    mput(w, leader, puts, &s);
    ck_assert_msg(strncmp(s.text, "!31 shard 1: ", 13) == 0, "%s", s.text);
    world_free(w);
}
END_TEST

START_TEST(an_mget_tells_the_id_and_version_of_each_key)
{
    struct world *w = running(1, 1);
    struct asked a;
    struct request p = put("a", "1");
    struct buf keys = {0};
    struct buf body = {0};
    struct txn_results results;
    struct txn_result result;
    ask(w, 1, &p, &a);
    ask(w, 1, &p, &a);
    mget_body(&keys, "a");
    many_read(&(struct request){.op = OP_MGET, .value = buf_slice(&keys)},
              replica_state(world_replica(w, 1, 1)), &body);
    ck_assert_int_eq(txn_results_init(&results, buf_slice(&body)), DKV_OK);
    ck_assert_int_eq(txn_next_result(&results, &result), DKV_OK);
    ck_assert_uint_eq(result.id, a.reply.id);
    ck_assert_uint_eq(result.version, 2);
    buf_fini(&keys);
    buf_fini(&body);
    world_free(w);
}
END_TEST

START_TEST(each_shard_applies_its_part_of_an_mput_once_however_often_it_comes)
{
    struct world *w = running(5, 4);
    struct said s = {0};
    struct buf body = {0};
    mput_body(&body, "a=1 b=2 c=3 d=4 e=5");
    struct request q = {.op = OP_MPUT,
                        .value = buf_slice(&body),
                        .id = {.client = {7}, .sequence = 1, .lowest_unanswered = 1}};
    for (uint32_t node = 1; node <= 5; node++) {
        q.until = world_clock(&w->hosts[node]) + 30000;
        ck_assert_str_eq(say(w, node, &q, &s), "then . . . . .");
        ck_assert(s.repeated == (node > 1));
        for (const char *key = "abcde"; *key != '\0'; key++) {
            char name[2] = {*key, '\0'};
            struct request g = get(name, READ_LINEARIZABLE);
            say(w, node, &g, &s);
            ck_assert_msg(strstr(s.text, " v1") != NULL, "%s: %s", name, s.text);
        }
    }
    q.id.sequence = 2;
    ck_assert_str_eq(say(w, 1, &q, &s), "then . . . . .");
    ck_assert(!s.repeated);
    buf_fini(&body);
    world_free(w);
}
END_TEST

START_TEST(the_token_of_an_mput_covers_all_its_shards_and_a_session_mget_sees_them)
{
    struct world *w = running(5, 4);
    struct said s = {0};
    struct asked a;
    struct buf keys = {0};
    mget_body(&keys, "a b c d e f");
    for (uint32_t node = 1; node <= 5; node++) {
        char puts[64];
        char want[64];
        struct buf body = {0};
        struct token token = {0};
        snprintf(puts, sizeof puts, "a=%u b=%u c=%u d=%u e=%u f=%u", node, node, node, node, node, node);
        snprintf(want, sizeof want, "then %u %u %u %u %u %u", node, node, node, node, node, node);
        mput_body(&body, puts);
        struct request m = {.op = OP_MPUT, .value = buf_slice(&body), .want_token = true};
        ask(w, node, &m, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        ck_assert_int_eq(token_decode(asked_token(&a), &token), DKV_OK);
        ck_assert(!token.now);
        for (const char *key = "abcdef"; *key != '\0'; key++) {
            struct token_place place;
            ck_assert(token_find(&token, ring_find(node_ring(w->hosts[1].node), slice_of(key, 1)), &place));
        }
        for (uint32_t reader = 1; reader <= 5; reader++) {
            struct request g = {.op = OP_MGET,
                                .value = buf_slice(&keys),
                                .consistency = READ_SESSION,
                                .token = asked_token(&a)};
            ck_assert_str_eq(say(w, reader, &g, &s), want);
        }
        token_fini(&token);
        buf_fini(&body);
    }
    buf_fini(&keys);
    world_free(w);
}
END_TEST

/* A token that has seen the first entry of each of so many shards. */
static struct slice token_of_all(uint32_t shards, struct buf *encoded)
{
    struct token token = {0};
    for (uint32_t shard = 1; shard <= shards; shard++) {
        token_add(&token, (struct token_place){.shard = shard, .index = 1});
    }
    token_encode(&token, encoded);
    token_fini(&token);
    return buf_slice(encoded);
}

static uint32_t places_of(const struct asked *a)
{
    struct token token;
    ck_assert_int_eq(token_decode(asked_token(a), &token), DKV_OK);
    uint32_t n = token.n;
    token_fini(&token);
    return n;
}

/* What node 1 sends to the others until it has answered. */
static uint64_t bytes_for(struct world *w, const struct request *q, struct asked *a)
{
    const struct peers *peers = node_peers(w->hosts[1].node);
    uint64_t bytes = 0;
    for (uint32_t node = 2; node <= w->node_count; node++) {
        bytes -= peers_drained(peers, node);
    }
    ask(w, 1, q, a);
    ck_assert_int_eq(a->reply.err, DKV_OK);
    for (uint32_t node = 2; node <= w->node_count; node++) {
        bytes += peers_drained(peers, node);
    }
    return bytes;
}

START_TEST(parts_that_read_carry_their_own_place_alone_and_the_answer_has_all)
{
    enum { SHARDS = 30, ELSEWHERE = 12, ONE_PLACE_BYTES = 16 };
    struct world *w = running(5, SHARDS);
    struct buf token = {0};
    struct buf body = {0};
    struct buf keys = {0};
    struct asked a;
    char key[16];
    for (uint32_t shard = 2; shard <= SHARDS; shard++) { /* of the first only the token tells */
        buf_printf(&keys, "%s%s", shard == 2 ? "" : " ", key_in(w, shard, key));
    }
    mget_body(&body, buf_text(&keys));
    net_sim_calm(w->net);
    struct request q = {.op = OP_MGET, .value = buf_slice(&body), .consistency = READ_SESSION};
    q.want_token = true;
    ask(w, 1, &q, &a); /* it learns who leads */
    uint64_t without = bytes_for(w, &q, &a);
    ck_assert_uint_eq(places_of(&a), SHARDS - 1);
    q.token = token_of_all(SHARDS, &token);
    uint64_t with = bytes_for(w, &q, &a);
    ck_assert_uint_eq(places_of(&a), SHARDS);
    ck_assert_uint_gt(with, without);
    ck_assert_uint_le(with - without, (uint64_t)ELSEWHERE * ONE_PLACE_BYTES);
    buf_fini(&token);
    buf_fini(&body);
    buf_fini(&keys);
    world_free(w);
}
END_TEST

START_TEST(each_part_of_an_mput_depends_on_the_whole_token)
{
    struct world *w = running(3, 3);
    struct buf token = {0};
    struct buf body = {0};
    struct asked a;
    char keys[2][16];
    char puts[64];
    snprintf(puts, sizeof puts, "%s=1 %s=2", key_in(w, 1, keys[0]), key_in(w, 2, keys[1]));
    mput_body(&body, puts);
    ask(w, 1, &(struct request){.op = OP_MPUT, .value = buf_slice(&body), .token = token_of_all(3, &token)},
        &a);
    struct request q = get(keys[0], READ_LINEARIZABLE);
    q.want_token = true;
    ask(w, 1, &q, &a);
    ck_assert_str_eq(a.value, "1");
    ck_assert_uint_eq(places_of(&a), 3);
    buf_fini(&token);
    buf_fini(&body);
    world_free(w);
}
END_TEST

START_TEST(a_token_that_is_none_refuses_the_whole)
{
    static const enum op ops[] = {OP_MGET, OP_MPUT, OP_SCAN, OP_GET};
    struct world *w = running(3, 4);
    struct said s = {0};
    for (size_t i = 0; i < 4; i++) {
        struct buf body = {0};
        if (ops[i] == OP_MGET) {
            mget_body(&body, "a b c d");
        } else if (ops[i] == OP_MPUT) {
            mput_body(&body, "a=1 b=2 c=3 d=4");
        }
        struct request q = {.op = ops[i], .value = buf_slice(&body), .token = slice_str("nonsense")};
        q.key = ops[i] == OP_GET ? slice_str("a") : slice_of(NULL, 0);
        say(w, 1, &q, &s);
        ck_assert_msg(strncmp(s.text, "!20 ", 4) == 0, "%s", s.text);
        ck_assert_msg(strstr(s.text, "the session token makes no sense") != NULL, "%s", s.text);
        buf_fini(&body);
    }
    world_free(w);
}
END_TEST

/* ---- bounds ------------------------------------------------------------------------------------------- */

START_TEST(more_parts_than_go_out_at_once_are_all_answered)
{
    enum { SHARDS = 3 * 16, KEYS = 200 };
    struct world *w = running(3, SHARDS);
    struct said s = {0};
    struct buf puts = {0};
    struct buf keys = {0};
    struct buf want = {0};
    buf_put_text(&want, "then");
    for (unsigned i = 0; i < KEYS; i++) {
        buf_printf(&puts, "%sk%u=%u", i == 0 ? "" : " ", i, i);
        buf_printf(&keys, "%sk%u", i == 0 ? "" : " ", KEYS - 1 - i);
        buf_printf(&want, " %u", KEYS - 1 - i);
    }
    mput(w, 2, buf_text(&puts), &s);
    ck_assert_int_eq(s.err, DKV_OK);
    ck_assert_ptr_null(strchr(s.text, '!'));
    ck_assert_str_eq(mget(w, 3, buf_text(&keys), READ_LINEARIZABLE, &s), buf_text(&want));
    buf_fini(&puts);
    buf_fini(&keys);
    buf_fini(&want);
    world_free(w);
}
END_TEST

/* 256 shards on disks that take so long, and the body of an mput to all of them. */
static struct world *running_slow_and_wide(uint64_t write_ms, struct buf *body)
{
    enum { SHARDS = 256 };
    struct world *w = running(3, SHARDS);
    struct buf puts = {0};
    char key[16];
    net_sim_calm(w->net);
    for (uint32_t node = 1; node <= 3; node++) {
        w->hosts[node].write_ms = write_ms;
    }
    for (uint32_t shard = 1; shard <= SHARDS; shard++) {
        buf_printf(&puts, "%s%s=1", shard == 1 ? "" : " ", key_of(w, shard, 'k', key, sizeof key));
    }
    mput_body(body, buf_text(&puts));
    buf_fini(&puts);
    return w;
}

/* Sixteen at a time would be sixteen waits. */
START_TEST(many_shards_on_slow_disks_take_few_times_as_long_as_one)
{
    const uint64_t write_ms = 40;
    struct buf body = {0};
    struct world *w = running_slow_and_wide(write_ms, &body);
    struct said s = {0};
    uint64_t begun_ms = w->now_ms;
    say(w, 2, &(struct request){.op = OP_MPUT, .value = buf_slice(&body)}, &s);
    ck_assert_int_eq(s.err, DKV_OK);
    ck_assert_ptr_null(strchr(s.text, '!'));
    ck_assert_uint_le(w->now_ms - begun_ms, 8 * write_ms); /* three waves, each behind another write */
    buf_fini(&body);
    world_free(w);
}
END_TEST

START_TEST(requests_that_widen_share_one_bound)
{
    enum { CALLS = 4 };
    struct buf body = {0};
    struct world *w = running_slow_and_wide(40, &body);
    const struct bulkhead *b = &w->hosts[2].router->bulkheads.of[BULKHEAD_MPUTS];
    struct bulkhead *another = &w->hosts[2].router->bulkheads.of[BULKHEAD_SCANS];
    another->parts += GATHER_PARTS_WIDE; /* no matter */
    struct said all[CALLS] = {0};
    uint32_t most = 0;
    for (size_t i = 0; i < CALLS; i++) {
        say_begin(w, 2, &(struct request){.op = OP_MPUT, .value = buf_slice(&body)}, &all[i]);
    }
    for (unsigned ms = 0; ms < 2000; ms++) {
        pass_ms(w, 1);
        most = b->parts > most ? b->parts : most;
    }
    ck_assert_uint_gt(most, (uint64_t)CALLS * GATHER_PARTS);
    ck_assert_uint_le(most, GATHER_PARTS_WIDE);
    ck_assert_uint_eq(b->parts, 0);
    another->parts -= GATHER_PARTS_WIDE;
    for (size_t i = 0; i < CALLS; i++) {
        ck_assert(all[i].done && all[i].err == DKV_OK);
    }
    buf_fini(&body);
    world_free(w);
}
END_TEST

/* More parts than go out at once, each proposed here and committed nowhere: the node that leaves ends them,
 * and so those that had not gone out yet. */
START_TEST(a_node_that_leaves_answers_for_parts_that_never_went_out)
{
    struct world *w = running(3, 63);
    struct said s = {0};
    struct buf puts = {0};
    struct buf body = {0};
    char key[16];
    unsigned n = 0;
    for (uint32_t shard = 1; shard <= 63; shard++) {
        if (world_leader(w, shard) == 2) {
            buf_printf(&puts, "%s%s=1", n++ == 0 ? "" : " ", key_of(w, shard, 'k', key, sizeof key));
        }
    }
    ck_assert_uint_gt(n, 16);
    mput_body(&body, buf_text(&puts));
    world_kill(w, 1, false);
    world_kill(w, 3, false);
    struct request q = {.op = OP_MPUT, .value = buf_slice(&body), .timeout_ms = 60000};
    say_begin(w, 2, &q, &s);
    pass_ms(w, 100);
    world_stop(w, 2);
    pass_ms(w, 5000);
    ck_assert(!w->hosts[2].up && !w->hosts[2].closing);
    ck_assert_msg(strncmp(s.text, "then ", 5) == 0 || s.err == DKV_UNKNOWN, "%d %s", (int)s.err, s.text);
    buf_fini(&puts);
    buf_fini(&body);
    world_free(w);
}
END_TEST

/* False: its value had no room. */
static bool was_answered(const char *answer)
{
    ck_assert_ptr_nonnull(answer);
    bool no_room = strcmp(answer, "!22") == 0;
    ck_assert(no_room || strcmp(answer, "<409600>") == 0);
    return !no_room;
}

/* Only those keys stay that were not answered; how many went. */
static unsigned drop_answered(const char *text, char *keys, size_t max)
{
    char left[256] = "";
    char answers[2048];
    char asked[256];
    char *answer_at = answers;
    char *key_at = asked;
    char *key;
    unsigned n = 0;
    snprintf(answers, sizeof answers, "%s", text + strlen("then "));
    snprintf(asked, sizeof asked, "%s", keys);
    while ((key = strtok_r(key_at, " ", &key_at)) != NULL) {
        size_t len = strlen(left);
        if (was_answered(strtok_r(answer_at, " ", &answer_at))) {
            n++;
        } else {
            snprintf(left + len, sizeof left - len, "%s%s", len == 0 ? "" : " ", key);
        }
    }
    snprintf(keys, max, "%s", left);
    return n;
}

START_TEST(values_beyond_an_answers_room_are_there_for_the_asking)
{
    enum { KEYS = 12 };
    static char value[409600];
    static const char *const tags[] = {"{t}k", "k"}; /* on one shard, and on several */
    struct world *w = running_large(3, 8);
    struct said s = {0};
    char keys[256] = "";
    unsigned rounds = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        char key[32];
        size_t len = strlen(keys);
        snprintf(key, sizeof key, "%s%u", tags[_i], i);
        snprintf(keys + len, sizeof keys - len, "%s%s", i == 0 ? "" : " ", key);
        struct request p = {.op = OP_PUT, .key = slice_str(key), .value = slice_of(value, sizeof value)};
        say(w, 1, &p, &s);
        ck_assert_int_eq(s.err, DKV_OK);
    }
    for (unsigned left = KEYS; left > 0; rounds++) {
        mget(w, 2, keys, READ_LINEARIZABLE, &s);
        ck_assert_int_eq(s.err, DKV_OK);
        ck_assert_uint_le(s.bytes, SCAN_BYTES_MAX + VALUE_BYTES_MAX + 65536);
        unsigned got = drop_answered(s.text, keys, sizeof keys);
        ck_assert_uint_ge(got, 1);
        left -= got;
    }
    ck_assert_uint_eq(rounds, KEYS / 2); /* two make one full */
    world_free(w);
}
END_TEST

START_TEST(bodies_over_their_limits_are_refused_with_the_limits)
{
    static const struct {
        enum op op;
        unsigned keys;
        size_t value;
        const char *want;
    } cases[] = {
        {OP_MGET, MGET_KEYS_MAX, 0, "then "},
        {OP_MGET, MGET_KEYS_MAX + 1, 0, "!21 the body of this mget is over a limit: up to 1000 operations"},
        {OP_MPUT, TXN_OPS_MAX, 1, "then "},
        {OP_MPUT, TXN_OPS_MAX + 1, 1, "!21 the body of this mput is over a limit: up to 512 operations"},
        {OP_MPUT, 11, 100000,
         "!21 the body of this mput is over a limit: up to 512 operations and 1048576 bytes"},
        {OP_TXN, TXN_OPS_MAX + 1, 1,
         "!21 the body of this txn is over a limit: up to 512 operations in each of its lists, 256 "
         "where puts or deletes are among gets or incrs, 128 comparisons"},
    };
    struct world *w = running_large(1, 3);
    struct said s = {0};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf text = {0};
        struct buf body = {0};
        for (unsigned k = 0; k < cases[i].keys; k++) {
            buf_printf(&text, "%sk%u", k == 0 ? "" : " ", k);
            if (cases[i].value > 0) {
                buf_put_text(&text, "=");
                memset(buf_extend(&text, cases[i].value), 'v', cases[i].value);
            }
        }
        if (cases[i].op == OP_MGET) {
            mget_body(&body, buf_text(&text));
        } else {
            mput_body(&body, buf_text(&text));
        }
        struct request q = {.op = cases[i].op, .value = buf_slice(&body)};
        say(w, 1, &q, &s);
        ck_assert_msg(strncmp(s.text, cases[i].want, strlen(cases[i].want)) == 0, "case %zu: %s", i, s.text);
        buf_fini(&text);
        buf_fini(&body);
    }
    world_free(w);
}
END_TEST

/* They take turns, so each has half an answer before any has a whole one. */
START_TEST(of_more_long_answers_than_there_is_room_for_some_are_made_and_short_ones_too)
{
    enum { KEYS = 64, CALLS = 200 };
    static struct asked calls[CALLS + 1];
    struct world *w = running_large(3, 8);
    struct router *r = w->hosts[1].router;
    struct buf keys = {0};
    struct buf body = {0};
    put_noise(w, 1, KEYS, SCAN_BYTES_MAX / KEYS);
    router_set_limits(r, &(struct router_limits){.memory = 2 * NODE_PART_BYTES_MIN});
    for (unsigned i = 0; i < KEYS; i++) {
        buf_printf(&keys, i == 0 ? "k%u" : " k%u", i);
    }
    mget_body(&body, buf_text(&keys));
    struct request scan = {.op = OP_SCAN};
    struct request many = {.op = OP_MGET, .value = buf_slice(&body)};
    for (unsigned i = 0; i <= CALLS; i++) {
        calls[i] = (struct asked){.call = {.request = _i == 0 ? scan : many, .cb = asked_done}};
        calls[i].call.request.keys_only = i == CALLS;
        router_submit(r, &calls[i].call);
    }
    pass_ms(w, 1000);
    uint64_t made = 0;
    for (unsigned i = 0; i <= CALLS; i++) {
        ck_assert(calls[i].done);
        ck_assert(calls[i].reply.err == DKV_OK || calls[i].reply.err == DKV_LIMIT);
        made += calls[i].reply.value.len;
    }
    ck_assert_int_eq(calls[CALLS].reply.err, DKV_OK);
    ck_assert_uint_le(made, NODE_PART_BYTES_MIN);
    ck_assert_uint_ge(made, NODE_PART_BYTES_MIN / 8);
    ck_assert_uint_eq(r->gathered_bytes, 0);
    buf_fini(&keys);
    buf_fini(&body);
    world_free(w);
}
END_TEST

START_TEST(keys_whose_part_is_refused_are_not_told_to_be_too_long)
{
    struct world *w = running(1, 2);
    struct said s = {0};
    char key[2][16];
    char keys[40];
    (void)snprintf(keys, sizeof keys, "%s %s", key_in(w, 1, key[0]), key_in(w, 2, key[1]));
    w->hosts[1].router->pending += NODE_PENDING_MAX - 2; /* the whole and one part have a place */
    ck_assert_str_eq(mget(w, 1, keys, READ_STALE, &s), "then !30 !10");
    w->hosts[1].router->pending -= NODE_PENDING_MAX - 2;
    said_fini(&s);
    world_free(w);
}
END_TEST

START_TEST(without_any_room_short_answers_are_made_and_mputs_are_done)
{
    struct world *w = running_large(3, 8);
    struct buf body = {0};
    struct asked a;
    put_noise(w, 1, 8, SHORT_BYTES);
    w->hosts[1].router->gathered_bytes += UINT64_MAX / 2;
    ask(w, 1, &(struct request){.op = OP_SCAN}, &a);
    ck_assert_int_eq(a.reply.err, DKV_LIMIT);
    ask(w, 1, &(struct request){.op = OP_SCAN, .keys_only = true}, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    mput_body(&body, "a b c d");
    ask(w, 1, &(struct request){.op = OP_MPUT, .value = buf_slice(&body)}, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    w->hosts[1].router->gathered_bytes -= UINT64_MAX / 2;
    buf_fini(&body);
    world_free(w);
}
END_TEST

Suite *many_suite(void)
{
    Suite *s = suite_create("many");
    TCase *t = tcase_create("many");
    tcase_set_timeout(t, 120);
    tcase_add_test(t, keys_of_several_shards_are_answered_in_the_order_asked_at_every_node);
    tcase_add_test(t, an_answer_of_several_shards_names_neither_one_nor_a_leader);
    tcase_add_test(t, a_shard_without_a_leader_fails_its_keys_alone);
    tcase_add_test(t, a_part_that_may_have_happened_is_unknown_and_the_others_are_told_apart);
    tcase_add_test(t, each_shard_applies_its_part_of_an_mput_once_however_often_it_comes);
    tcase_add_test(t, the_token_of_an_mput_covers_all_its_shards_and_a_session_mget_sees_them);
    tcase_add_test(t, parts_that_read_carry_their_own_place_alone_and_the_answer_has_all);
    tcase_add_test(t, each_part_of_an_mput_depends_on_the_whole_token);
    tcase_add_test(t, a_token_that_is_none_refuses_the_whole);
    tcase_add_test(t, more_parts_than_go_out_at_once_are_all_answered);
    tcase_add_test(t, many_shards_on_slow_disks_take_few_times_as_long_as_one);
    tcase_add_test(t, requests_that_widen_share_one_bound);
    tcase_add_loop_test(t, of_more_long_answers_than_there_is_room_for_some_are_made_and_short_ones_too, 0,
                        2);
    tcase_add_test(t, keys_whose_part_is_refused_are_not_told_to_be_too_long);
    tcase_add_test(t, without_any_room_short_answers_are_made_and_mputs_are_done);
    tcase_add_test(t, a_node_that_leaves_answers_for_parts_that_never_went_out);
    tcase_add_loop_test(t, values_beyond_an_answers_room_are_there_for_the_asking, 0, 2);
    tcase_add_test(t, bodies_over_their_limits_are_refused_with_the_limits);
    tcase_add_test(t, an_mput_of_which_no_part_is_done_is_unknown_if_any_part_is);
    tcase_add_test(t, an_mget_tells_the_id_and_version_of_each_key);
    suite_add_tcase(s, t);
    return s;
}
