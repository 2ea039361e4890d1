/* test_ops.c - every operation on the keys of one shard, through every kind of node, and what is refused. */
#include "proto/txn.h"
#include "unit/front/ask.h"
#include "unit/front/say.h"
#include "unit/front/suites.h"

#include <stdio.h>

/* Put the tag in place of each '#'. */
static void expand(const char *text, const char *tag, char *out, size_t max)
{
    size_t n = 0;
    for (; *text != '\0'; text++) {
        n += *text == '#' ? (size_t)snprintf(out + n, max - n, "%s", tag)
                          : (size_t)snprintf(out + n, max - n, "%c", *text);
        ck_assert_uint_lt(n, max);
    }
    out[n] = '\0';
}

struct step {
    struct request q; /* without its slices */
    const char *key;
    const char *value; /* TXN MGET MPUT: as say.h has it */
    const char *fence;
    const char *want; /* how the answer begins */
};

static const struct step steps[] = {
    {{.op = OP_GET}, "#a", NULL, NULL, "!10 "},
    {{.op = OP_PUT, .condition = CONDITION_PRESENT}, "#a", "0", NULL, "!11 there is no such key"},
    {{.op = OP_PUT, .condition = CONDITION_ABSENT}, "#a", "1", NULL, "ok v1"},
    {{.op = OP_PUT, .condition = CONDITION_ABSENT}, "#a", "2", NULL, "!11 the key has id "},
    {{.op = OP_PUT, .condition = CONDITION_PRESENT, .want_previous = true}, "#a", "2", NULL, "ok 1 v2"},
    {{.op = OP_PUT, .condition = CONDITION_VERSION, .condition_number = 2}, "#a", "3", NULL, "ok v3"},
    {{.op = OP_PUT, .condition = CONDITION_VERSION, .condition_number = 2},
     "#a",
     "4",
     NULL,
     "!11 the key has id "},
    {{.op = OP_DELETE, .condition = CONDITION_ID, .condition_number = 1},
     "#a",
     NULL,
     NULL,
     "!11 the key has id "},
    {{.op = OP_GET}, "#a", NULL, NULL, "ok 3 v3"},
    {{.op = OP_GET, .keys_only = true}, "#a", NULL, NULL, "ok v3"},
    {{.op = OP_INCR, .delta = 5}, "#n", NULL, NULL, "ok 5 v1"},
    {{.op = OP_INCR, .delta = -7}, "#n", NULL, NULL, "ok -2 v2"},
    {{.op = OP_INCR, .delta = INT64_MIN}, "#n", NULL, NULL, "!12 the value is not a whole number"},
    {{.op = OP_PUT}, "#n", "text", NULL, "ok v3"},
    {{.op = OP_INCR, .delta = 1}, "#n", NULL, NULL, "!12 the value is not a whole number"},
    {{.op = OP_TOUCH, .ttl_ms = 60000}, "#none", NULL, NULL, "!10 "},
    {{.op = OP_TOUCH, .ttl_ms = 60000}, "#a", NULL, NULL, "ok v"},
    {{.op = OP_TOUCH, .ttl_ms = 60000, .want_previous = true}, "#a", NULL, NULL, "ok 3 v3"},
    {{.op = OP_GET}, "#a", NULL, NULL, "ok 3 v3 ttl"},
    {{.op = OP_PUT, .ttl_ms = TTL_KEEP}, "#a", "4", NULL, "ok v4"},
    {{.op = OP_GET}, "#a", NULL, NULL, "ok 4 v4 ttl"},
    {{.op = OP_PUT}, "#a", "5", NULL, "ok v5"},
    {{.op = OP_GET}, "#a", NULL, NULL, "ok 5 v5"},
    {{.op = OP_TXN},
     NULL,
     "#a is 5, #b absent | put #b 1, incr #c 2, get #a, del #n | get #b",
     NULL,
     "then . 2 5 ."},
    {{.op = OP_TXN}, NULL, "#b absent | put #b 2 | get #b, get #none", NULL, "else 1 !10"},
    {{.op = OP_TXN}, NULL, "#b version 2 | put #b 2 |", NULL, "else"},
    {{.op = OP_TXN}, NULL, "| put #b text, incr #b 1 |", NULL, "!12 the value is not a whole number"},
    {{.op = OP_MGET}, NULL, "#b #c #n #b", NULL, "then 1 2 !10 1"},
    {{.op = OP_MPUT}, NULL, "#x=1 #y=2 #x=3", NULL, "then . . ."},
    {{.op = OP_MGET}, NULL, "#x #y", NULL, "then 3 2"},
    {{.op = OP_LOCK, .ttl_ms = 60000}, "#l", NULL, NULL, "ok"},
    {{.op = OP_LOCK, .ttl_ms = 60000}, "#l", NULL, NULL, "!11 the lock is held by another"},
    {{.op = OP_LOCK, .ttl_ms = 60000, .number = 1}, "#l", NULL, NULL, "!11 the lock \""},
    {{.op = OP_UNLOCK, .number = 1}, "#l", NULL, NULL, "!11 the lock \""},
    {{.op = OP_PUT, .number = 1}, "#a", "6", "#l", "!11 the lock \""},
    {{.op = OP_PUT, .number = 1}, "#a", "6", "#m", "!11 the lock \""},
    {{.op = OP_DELETE, .want_previous = true}, "#a", NULL, NULL, "ok 5"},
    {{.op = OP_DELETE}, "#a", NULL, NULL, "!10 "},
};

static void run_step(struct world *w, uint32_t node, const struct step *step, const char *tag)
{
    char key[128] = "";
    char value[512] = "";
    char fence[128] = "";
    struct said s = {0};
    struct buf body = {0};
    struct request q = step->q;
    expand(step->key == NULL ? "" : step->key, tag, key, sizeof key);
    expand(step->value == NULL ? "" : step->value, tag, value, sizeof value);
    expand(step->fence == NULL ? "" : step->fence, tag, fence, sizeof fence);
    q.key = slice_str(key);
    q.value = value_for(q.op, value, &body);
    q.fence = slice_str(fence);
    say(w, node, &q, &s);
    ck_assert_msg(strncmp(s.text, step->want, strlen(step->want)) == 0,
                  "node %u, %s %s %s: got \"%s\", expected \"%s\"", node, op_name(q.op), key, value, s.text,
                  step->want);
    buf_fini(&body);
    said_fini(&s);
}

START_TEST(every_operation_means_the_same_at_every_node)
{
    struct world *w = running(5, 4);
    bool without_replica = false;
    for (uint32_t node = 1; node <= 5; node++) {
        char tag[16];
        snprintf(tag, sizeof tag, "{t%u}", node);
        uint32_t shard = ring_find(node_ring(w->hosts[1].node), slice_str(tag));
        without_replica = without_replica || map_replica_on(map_shard(w->map, shard), node) == NULL;
        for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
            run_step(w, node, &steps[i], tag);
        }
    }
    ck_assert(without_replica); /* else the tags show too little */
    world_free(w);
}
END_TEST

/* What the shard's leader alone can do. Whoever moves it to another node can ask that one afterwards. */
static void run_for_leaders(struct world *w, uint32_t node, uint32_t shard, const char *tag)
{
    struct said s = {0};
    struct request prefix = {.op = OP_DELETE_PREFIX, .key = slice_str(tag), .shard = shard};
    struct request index = {.op = OP_READ_INDEX, .shard = shard};
    struct request transfer = handover(shard, "");
    ck_assert_str_eq(say(w, node, &prefix, &s), "ok n4");
    ck_assert_str_eq(say(w, node, &index, &s), "ok");
    ck_assert_str_eq(say(w, node, &transfer, &s), "ok");
    said_fini(&s);
}

START_TEST(a_node_cut_off_from_the_leader_alone_takes_every_operation)
{
    struct world *w = running(5, 4);
    unsigned with_replica = 0;
    for (uint32_t node = 1; node <= 5; node++) {
        char tag[16];
        snprintf(tag, sizeof tag, "{t%u}", node);
        uint32_t shard = ring_find(node_ring(w->hosts[1].node), slice_str(tag));
        uint32_t leader = world_leader(w, shard);
        if (leader == node) {
            continue;
        }
        with_replica += map_replica_on(map_shard(w->map, shard), node) != NULL;
        cut_link(w, node, leader, true);
        net_sim_reset(w->net, node, leader);
        for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
            run_step(w, node, &steps[i], tag);
        }
        ck_assert_uint_eq(world_leader(w, shard), leader);
        run_for_leaders(w, node, shard, tag);
        cut_link(w, node, leader, false);
        pass_ms(w, 1000);
    }
    ck_assert_uint_gt(with_replica, 0); /* and others without one: else the tags show too little */
    ck_assert_uint_lt(with_replica, 4);
    world_free(w);
}
END_TEST

START_TEST(a_lock_fences_writes_until_it_is_given_back)
{
    struct world *w = running(5, 2);
    struct said s = {0};
    for (uint32_t node = 1; node <= 5; node++) {
        struct request lock = {.op = OP_LOCK, .key = slice_str("{t}l"), .ttl_ms = 60000};
        struct request put = {.op = OP_PUT, .key = slice_str("{t}k"), .fence = lock.key};
        ck_assert_str_eq(say(w, node, &lock, &s), "ok");
        uint64_t token = s.id;
        ck_assert_uint_gt(token, 0);
        put.number = token;
        ck_assert_msg(strncmp(say(w, node, &put, &s), "ok", 2) == 0, "%s", s.text);
        lock.number = token; /* keep it */
        ck_assert_str_eq(say(w, node, &lock, &s), "ok");
        ck_assert_uint_eq(s.id, token);
        lock.op = OP_UNLOCK;
        lock.ttl_ms = 0;
        ck_assert_str_eq(say(w, node, &lock, &s), "ok");
        say(w, node, &put, &s);
        ck_assert_msg(strstr(s.text, "!11 the lock \"{t}l\" is not held with token") == s.text, "%s", s.text);
    }
    world_free(w);
}
END_TEST

START_TEST(a_prefix_goes_batch_by_batch_of_the_shard_named)
{
    struct world *w = running(5, 2);
    struct said s = {0};
    struct request d = {.op = OP_DELETE_PREFIX, .key = slice_str("{t}p")};
    struct request other = put("{t}q", "stays");
    ck_assert_str_eq(say(w, 1, &d, &s), "!20 delete_prefix is of one shard: it has to name it");
    d.shard = 9;
    ck_assert_str_eq(say(w, 1, &d, &s), "!20 there is no such shard");
    d.shard = ring_find(node_ring(w->hosts[1].node), slice_str("{t}p"));
    for (uint32_t node = 1; node <= 5; node++) {
        for (unsigned i = 0; i < DELETE_PREFIX_KEYS_MAX + 3; i += 100) {
            char text[2048];
            size_t n = 0;
            for (unsigned k = i; k < i + 100 && k < DELETE_PREFIX_KEYS_MAX + 3; k++) {
                n += (size_t)snprintf(text + n, sizeof text - n, "%s{t}p%u=x", n == 0 ? "" : " ", k);
            }
            struct buf body = {0};
            mput_body(&body, text);
            struct request m = {.op = OP_MPUT, .value = buf_slice(&body)};
            ck_assert_msg(strncmp(say(w, node, &m, &s), "then", 4) == 0, "%s", s.text);
            buf_fini(&body);
        }
        ck_assert_int_eq(strncmp(say(w, node, &other, &s), "ok", 2), 0);
        ck_assert_str_eq(say(w, node, &d, &s), "ok n500 more");
        ck_assert_str_eq(say(w, node, &d, &s), "ok n3");
        ck_assert_str_eq(say(w, node, &d, &s), "ok");
        struct request g = get("{t}q", READ_LINEARIZABLE);
        ck_assert_int_eq(strncmp(say(w, node, &g, &s), "ok stays", 8), 0);
    }
    world_free(w);
}
END_TEST

START_TEST(what_is_left_of_a_time_to_live_is_no_more_than_was_given_and_never_nothing)
{
    enum { TTL = 60000 };
    struct world *w = running(5, 2);
    struct asked a;
    struct request p = put("k", "v");
    struct request g = get("k", READ_LINEARIZABLE);
    pass_ms(w, 5000); /* leaders are where they will stay: time without one does not count */
    p.ttl_ms = TTL;
    uint64_t asked = w->now_ms;
    ask(w, 1, &p, &a);
    uint64_t begun = w->now_ms;
    uint32_t leader = world_leader(w, ring_find(node_ring(w->hosts[1].node), slice_str("k")));
    for (uint32_t node = 1; node <= 5; node++) {
        ask(w, node, &g, &a);
        ck_assert_uint_ge(a.reply.ttl_ms, 1);
        ck_assert_uint_le(a.reply.ttl_ms, TTL);
    }
    pass_ms(w, 1000);
    for (uint32_t node = 1; node <= 5; node++) { /* a follower knows by its leader what time it is */
        ask(w, node, &g, &a);
        ck_assert_uint_le(a.reply.ttl_ms, TTL - 1000);
    }
    pass_ms(w, begun + TTL - 100 - w->now_ms);
    do {
        ask(w, leader, &g, &a);
        ck_assert_msg(a.reply.err == DKV_NOT_FOUND || (a.reply.ttl_ms >= 1 && a.reply.ttl_ms <= 100),
                      "%d, %u ms left after %u: %s", (int)a.reply.err, (unsigned)a.reply.ttl_ms,
                      (unsigned)(w->now_ms - begun), a.detail);
    } while (a.reply.err == DKV_OK);
    ck_assert_int_eq(a.reply.err, DKV_NOT_FOUND);
    ck_assert_uint_ge(w->now_ms, asked + TTL);
    world_free(w);
}
END_TEST

START_TEST(a_follower_knows_what_is_left_also_after_a_long_silence)
{
    enum { TTL = 600000, SILENCE = 120000 };
    struct world *w = running(3, 1);
    struct asked a;
    struct request p = put("k", "v");
    struct request g = get("k", READ_LINEARIZABLE);
    pass_ms(w, 5000);
    p.ttl_ms = TTL;
    ask(w, 1, &p, &a);
    pass_ms(w, SILENCE);
    for (uint32_t node = 1; node <= 3; node++) {
        ask(w, node, &g, &a);
        ck_assert_uint_ge(a.reply.ttl_ms, TTL - SILENCE - 1000);
        ck_assert_uint_le(a.reply.ttl_ms, TTL - SILENCE);
    }
    world_free(w);
}
END_TEST

/* The old leader's clock had run far ahead of the log, from which the new one goes on. */
START_TEST(a_follower_forgets_the_clock_of_a_former_leader)
{
    struct world *w = running(5, 1);
    struct asked a;
    struct request p = put("k", "v");
    struct request g = get("k", READ_LINEARIZABLE);
    pass_ms(w, 20000);
    for (uint32_t node = 1; node <= 5; node++) {
        ask(w, node, &g, &a);
    }
    uint32_t former = world_leader(w, 1);
    world_kill(w, former, false);
    pass_ms(w, 3000);
    p.ttl_ms = 10000;
    ask(w, former % 5 + 1, &p, &a);
    pass_ms(w, 500);
    g.consistency = READ_STALE;
    for (uint32_t node = 1; node <= 5; node++) {
        if (node != former) {
            ask(w, node, &g, &a);
            ck_assert_uint_ge(a.reply.ttl_ms, 9000);
        }
    }
    world_free(w);
}
END_TEST

START_TEST(a_lease_does_not_wait_long_behind_many_keys_that_are_due)
{
    enum { BATCHES = 200, KEYS = 500 };
    struct world *w = running_large(3, 1);
    struct asked a;
    pass_ms(w, 3000);
    uint64_t due_ms = w->now_ms + 60000;
    for (unsigned b = 0; b < BATCHES; b++) {
        struct buf body = {0};
        txn_put_counts(&body, &(struct txn_counts){.then_ops = KEYS});
        for (unsigned k = 0; k < KEYS; k++) {
            char key[16];
            snprintf(key, sizeof key, "k%u", b * KEYS + k);
            txn_put_op(&body, &(struct txn_op){
                                  .kind = TXN_PUT, .key = slice_str(key), .ttl_ms = due_ms - w->now_ms});
        }
        ask(w, 1, &(struct request){.op = OP_MPUT, .value = buf_slice(&body)}, &a);
        ck_assert_int_eq(a.reply.err, DKV_OK);
        buf_fini(&body);
    }
    struct request lock = {.op = OP_LOCK, .key = slice_str("l"), .ttl_ms = due_ms - w->now_ms + 200};
    ask(w, 1, &lock, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    pass_ms(w, due_ms - w->now_ms + 2000);
    ask(w, 1, &lock, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_free(w);
}
END_TEST

/* Keys are due one after the other. In the last case an interval has more of them than an entry takes. */
START_TEST(of_many_shards_each_ends_its_keys_in_fewer_entries_and_still_in_time)
{
    enum { KEYS = 480, TTL = 500 };
    static const struct {
        uint32_t shards, keys_per_ms;
        uint32_t entries, late_ms; /* at most */
    } cases[] = {{4, 2, 50, 20}, {64, 2, 17, 30}, {256, 2, 12, 40}, {256, 6, 12, 40}};
    struct world *w = running_large(3, cases[_i].shards);
    struct buf body = {0};
    struct asked a;
    char key[16];
    net_sim_calm(w->net);
    txn_put_counts(&body, &(struct txn_counts){.then_ops = KEYS});
    for (unsigned k = 0; k < KEYS; k++) {
        snprintf(key, sizeof key, "{t}%u", k);
        uint32_t ttl_ms = TTL + k / cases[_i].keys_per_ms;
        txn_put_op(&body, &(struct txn_op){.kind = TXN_PUT, .key = slice_str(key), .ttl_ms = ttl_ms});
    }
    const uint32_t leader = world_leader(w, ring_find(node_ring(w->hosts[1].node), slice_str("{t}")));
    ask(w, leader, &(struct request){.op = OP_MPUT, .value = buf_slice(&body)}, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    const uint64_t written = a.reply.id;
    pass_ms(w, TTL + cases[_i].late_ms);
    struct request g = get(key, READ_STALE);
    ask(w, leader, &g, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK); /* the last one is not due yet */
    for (unsigned k = 0; k < KEYS; k += cases[_i].keys_per_ms, pass_ms(w, 1)) {
        snprintf(key, sizeof key, "{t}%u", k);
        g = get(key, READ_STALE);
        const uint64_t now_ms = w->now_ms;
        ask(w, leader, &g, &a);
        ck_assert_uint_eq(w->now_ms, now_ms);
        ck_assert_msg(a.reply.err == DKV_NOT_FOUND, "%s is still there", key);
    }
    ck_assert_uint_le(index_of(w, key) - written, cases[_i].entries);
    buf_fini(&body);
    world_free(w);
}
END_TEST

/* ---- refusals ----------------------------------------------------------------------------------------- */

/* A key of another shard than that one. */
static void foreign_key(struct world *w, const char *key, char *out, size_t max)
{
    const struct ring *ring = node_ring(w->hosts[1].node);
    for (int i = 0; i < 1000; i++) {
        snprintf(out, max, "other%d", i);
        if (ring_find(ring, slice_str(out)) != ring_find(ring, slice_str(key))) {
            return;
        }
    }
    ck_abort();
}

START_TEST(what_would_need_two_shards_is_refused_and_told_of_tags)
{
    struct world *w = running(3, 4);
    struct said s = {0};
    struct buf body = {0};
    char other[32];
    char text[128];
    foreign_key(w, "k", other, sizeof other);
    struct request p = put("k", "v");
    p.fence = slice_str(other);
    p.number = 7;
    struct request d = {.op = OP_DELETE, .key = p.key, .fence = p.fence, .number = 7};
    snprintf(text, sizeof text, "k absent | put k 1, put %s 2 |", other);
    txn_body(&body, text);
    struct request t = {.op = OP_TXN, .value = buf_slice(&body)};
    const struct request *refused[] = {&p, &d, &t};
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        for (uint32_t node = 1; node <= 3; node++) {
            say(w, node, refused[i], &s);
            ck_assert_msg(strncmp(s.text, "!20 ", 4) == 0, "%s", s.text);
            ck_assert_msg(strstr(s.text, "\"k\" is on shard") != NULL, "%s", s.text);
            ck_assert_msg(strstr(s.text, other) != NULL, "%s", s.text);
            ck_assert_msg(strstr(s.text, "{tag}") != NULL, "%s", s.text);
        }
    }
    struct request g = get("k", READ_LINEARIZABLE);
    ck_assert_int_eq(strncmp(say(w, 1, &g, &s), "!10", 3), 0);
    buf_fini(&body);
    world_free(w);
}
END_TEST

START_TEST(a_body_that_is_none_is_refused_before_the_log)
{
    static const uint8_t nonsense[] = {1, 0xff, 0xff, 0xff, 0xff, 1, 2, 3};
    static const struct {
        enum op op;
        const char *text; /* of a transaction; NULL: nonsense; empty: no bytes at all */
        const char *want;
    } cases[] = {
        {OP_TXN, NULL, "!2"},
        {OP_TXN, "", "!20 the body is none of a txn"},
        {OP_MGET, NULL, "!2"},
        {OP_MGET, "", "!20 the body is none of a mget"},
        {OP_MGET, "| put a 1 |", "!20 the body is none of a mget"},
        {OP_MGET, "a absent | get a |", "!20 the body is none of a mget"},
        {OP_MPUT, NULL, "!2"},
        {OP_MPUT, "| put a 1, get a |", "!20 the body is none of a mput"},
        {OP_MPUT, "| put a 1 | put a 2", "!20 the body is none of a mput"},
    };
    struct world *w = running(1, 1);
    struct said s = {0};
    uint64_t before = state_index(replica_state(node_replica(w->hosts[1].node, 1)));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf body = {0};
        if (cases[i].text == NULL) {
            buf_put(&body, slice_of(nonsense, sizeof nonsense));
        } else if (cases[i].text[0] != '\0') {
            txn_body(&body, cases[i].text);
        }
        struct request q = {.op = cases[i].op, .value = buf_slice(&body)};
        say(w, 1, &q, &s);
        ck_assert_msg(strncmp(s.text, cases[i].want, strlen(cases[i].want)) == 0, "case %zu: %s", i, s.text);
        ck_assert_uint_gt(strlen(s.text), 4);
        buf_fini(&body);
    }
    ck_assert_uint_eq(state_index(replica_state(node_replica(w->hosts[1].node, 1))), before);
    world_free(w);
}
END_TEST

START_TEST(a_write_with_parts_that_do_not_fit_is_refused_and_stops_nobody)
{
    static const struct request cases[] = {
        {.op = OP_PUT, .number = 5},
        {.op = OP_PUT, .condition_number = 5},
        {.op = OP_INCR, .condition = CONDITION_ABSENT},
        {.op = OP_LOCK},
        {.op = OP_UNLOCK},
    };
    struct world *w = running(3, 1);
    struct said s = {0};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct request q = cases[i];
        q.key = slice_str("k");
        say(w, world_leader(w, 1), &q, &s);
        ck_assert_msg(strncmp(s.text, "!20 a part of this write", 24) == 0, "case %zu: %s", i, s.text);
    }
    world_free(w);
}
END_TEST

START_TEST(the_limits_of_puts_hold_for_all_that_may_add_a_key)
{
    static const struct step cases[] = {
        {{.op = OP_INCR, .delta = 1}, "12345", NULL, NULL, "!21 the key has 5 bytes: allowed are up to 4"},
        {{.op = OP_LOCK, .ttl_ms = 1000},
         "12345",
         NULL,
         NULL,
         "!21 the key has 5 bytes: allowed are up to 4"},
        {{.op = OP_TXN}, NULL, "| put 1234 123456 |", NULL, "!21 the value has 6 bytes: allowed are up to 5"},
        {{.op = OP_TXN}, NULL, "12345 absent | get 12345 | incr 12345 1", NULL, "!21 the key has 5 bytes"},
        {{.op = OP_TXN}, NULL, "12345 absent | get 12345, del 12345 |", NULL, "then !10 !10"},
        {{.op = OP_MPUT}, NULL, "1=1 12345=1", NULL, "!21 the key has 5 bytes"},
        {{.op = OP_MPUT}, NULL, "1=123456 2=1", NULL, "!21 the value has 6 bytes"},
        {{.op = OP_MPUT}, NULL, "1=12345 2=1", NULL, "then . ."},
        {{.op = OP_MGET}, NULL, "123456789 1", NULL, "then !10 12345"},
        {{.op = OP_TOUCH}, "123456789", NULL, NULL, "!10 "},
    };
    struct world *w = running(1, 3);
    struct router_limits limits = {.key = 4, .value = 5};
    router_set_limits(w->hosts[1].router, &limits);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        run_step(w, 1, &cases[i], "");
    }
    world_free(w);
}
END_TEST

START_TEST(a_transaction_that_reads_too_much_does_nothing_and_says_so)
{
    static char value[VALUE_BYTES_MAX / 2];
    struct world *w = running_large(1, 1);
    struct said s = {0};
    struct buf body = {0};
    for (const char *key = "ab"; *key != '\0'; key++) {
        struct request p = {.op = OP_PUT, .key = slice_of(key, 1), .value = slice_of(value, sizeof value)};
        say(w, 1, &p, &s);
        ck_assert_int_eq(s.err, DKV_OK);
    }
    txn_body(&body, "| put c 1, get a, get b |");
    struct request t = {.op = OP_TXN, .value = buf_slice(&body)};
    struct request g = get("c", READ_LINEARIZABLE);
    ck_assert_str_eq(say(w, 1, &t, &s), "!21 what this transaction reads takes more than 1048576 bytes");
    ck_assert_int_eq(strncmp(say(w, 1, &g, &s), "!10", 3), 0);
    buf_fini(&body);
    world_free(w);
}
END_TEST

START_TEST(over_the_memory_limit_what_only_deletes_goes_on)
{
    static const struct step cases[] = {
        {{.op = OP_INCR, .delta = 1}, "n", NULL, NULL, "!22 node n1 holds "},
        {{.op = OP_TXN}, NULL, "| put a 1 |", NULL, "!22 node n1 holds "},
        {{.op = OP_TXN}, NULL, "a absent | del a | incr a 1", NULL, "!22 node n1 holds "},
        {{.op = OP_TXN}, NULL, "a present | del a | get a", NULL, "!22 node n1 holds "},
        {{.op = OP_TXN}, NULL, "a present | del a |", NULL, "then ."},
        {{.op = OP_DELETE, .want_previous = true}, "b", NULL, NULL, "!22 node n1 holds "},
        {{.op = OP_LOCK, .ttl_ms = 1000}, "l", NULL, NULL, "ok"},
        {{.op = OP_DELETE_PREFIX, .shard = 1}, "b", NULL, NULL, "ok n1"},
    };
    struct world *w = running(1, 1);
    struct router_limits limits = {.memory = 1};
    struct said s = {0};
    struct request a = put("a", "1");
    struct request b = put("b", "1");
    ck_assert_str_eq(say(w, 1, &a, &s), "ok v1");
    ck_assert_str_eq(say(w, 1, &b, &s), "ok v1");
    router_set_limits(w->hosts[1].router, &limits);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        run_step(w, 1, &cases[i], "");
    }
    struct buf body = {0};
    mput_body(&body, "a=1 b=2");
    struct request m = {.op = OP_MPUT, .value = buf_slice(&body)};
    ck_assert_int_eq(strncmp(say(w, 1, &m, &s), "!22 ", 4), 0);
    buf_fini(&body);
    world_free(w);
}
END_TEST

START_TEST(before_the_level_that_knows_them_new_operations_are_refused_at_the_node_asked)
{
    static const struct step cases[] = {
        {{.op = OP_INCR, .delta = 1}, "n", NULL, NULL, "!23 this needs all nodes"},
        {{.op = OP_PUT, .condition = CONDITION_ABSENT}, "k", "v", NULL, "!23 this needs all nodes"},
        {{.op = OP_PUT, .ttl_ms = 1000}, "k", "v", NULL, "!23 this needs all nodes"},
        {{.op = OP_DELETE, .want_previous = true}, "k", NULL, NULL, "!23 this needs all nodes"},
        {{.op = OP_MGET}, NULL, "a b", NULL, "!23 this needs all nodes"},
        {{.op = OP_MPUT}, NULL, "a=1 b=2", NULL, "!23 this needs all nodes"},
        {{.op = OP_TXN}, NULL, "| put a 1 |", NULL, "!23 this needs all nodes"},
        {{.op = OP_SCAN, .reverse = true}, "", NULL, NULL, "!23 this needs all nodes"},
        {{.op = OP_GET, .want_token = true}, "k", NULL, NULL, "!23 this needs all nodes"},
        {{.op = OP_GET, .consistency = READ_SESSION}, "k", NULL, NULL, "!23 this needs all nodes"},
        {{.op = OP_GET, .consistency = READ_STALE, .max_stale_ms = 9},
         "k",
         NULL,
         NULL,
         "!23 this needs all nodes"},
        {{.op = OP_PUT}, "k", "v", NULL, "ok v1"},
        {{.op = OP_SCAN}, "", NULL, NULL, "k=v"},
        {{.op = OP_DELETE}, "k", NULL, NULL, "ok"},
    };
    struct world *w = world_new(3, 3, 3, 2);
    world_set_level(w, 2);
    for (uint32_t node = 1; node <= 3; node++) {
        w->hosts[node].level = 2;
        world_start(w, node);
    }
    pass_ms(w, 3000);
    for (uint32_t node = 1; node <= 3; node++) {
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            run_step(w, node, &cases[i], "");
        }
    }
    world_free(w);
}
END_TEST

/* A ring of events has 4 MiB, and here five are applied at once behind the one that is waited for. */
START_TEST(who_watches_sees_what_is_pushed_out_in_the_same_turn)
{
    static char large[VALUE_BYTES_MAX + 1];
    struct world *w = running_large(1, 1);
    struct asked watch = {0};
    struct asked puts[6] = {0};
    struct request q = {.op = OP_WATCH, .key = slice_str("a"), .timeout_ms = 60000};
    memset(large, 'x', VALUE_BYTES_MAX);
    ask(w, 1, &q, &watch); /* where it begins */
    uint8_t token[sizeof watch.token];
    memcpy(token, watch.token, watch.token_len);
    q.token = slice_of(token, watch.token_len);
    ask_begin(w, 1, q, &watch);
    pass_ms(w, 10);
    ck_assert(!watch.done);
    for (size_t i = 0; i < 6; i++) {
        puts[i].call.request = i == 0 ? put("a", "1") : put("b", large);
        puts[i].call.cb = asked_done;
        router_submit(w->hosts[1].router, &puts[i].call);
    }
    pass_ms(w, 1000);
    ck_assert(watch.done);
    ck_assert_int_eq(watch.reply.err, DKV_OK);
    ck_assert(puts[5].done);
    world_free(w);
}
END_TEST

/* Whoever clears up may want a lock for that, but locks are no way round the limit. */
START_TEST(over_the_memory_limit_a_shard_has_only_so_many_locks)
{
    uint32_t shards = _i == 0 ? 1 : 4;
    uint32_t few = LOCKS_FEW / shards;
    struct world *w = running(1, shards);
    struct asked a;
    char name[16];
    struct request lock = {.op = OP_LOCK, .ttl_ms = 600000};
    router_set_limits(w->hosts[1].router, &(struct router_limits){.memory = 1});
    uint64_t token = 0;
    for (unsigned i = 0; i <= few; i++) {
        snprintf(name, sizeof name, "{l}%u", i);
        lock.key = slice_str(name);
        ask(w, 1, &lock, &a);
        ck_assert_int_eq(a.reply.err, i < few ? DKV_OK : DKV_LIMIT);
        token = i == 0 ? a.reply.id : token;
    }
    lock.key = slice_str("{l}0");
    lock.number = token; /* keep it */
    ask(w, 1, &lock, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_free(w);
}
END_TEST

START_TEST(a_lock_is_kept_though_its_name_has_become_too_long)
{
    struct world *w = running(1, 1);
    struct asked a;
    struct request lock = {.op = OP_LOCK, .key = slice_str("a long name"), .ttl_ms = 600000};
    ask(w, 1, &lock, &a);
    uint64_t token = a.reply.id;
    router_set_limits(w->hosts[1].router, &(struct router_limits){.key = 8});
    ask(w, 1, &lock, &a);
    ck_assert_int_eq(a.reply.err, DKV_TOO_LARGE);
    lock.number = token;
    ask(w, 1, &lock, &a);
    ck_assert_int_eq(a.reply.err, DKV_OK);
    world_free(w);
}
END_TEST

Suite *ops_suite(void)
{
    Suite *s = suite_create("ops");
    TCase *t = tcase_create("ops");
    tcase_set_timeout(t, 120);
    tcase_add_test(t, every_operation_means_the_same_at_every_node);
    tcase_add_test(t, a_node_cut_off_from_the_leader_alone_takes_every_operation);
    tcase_add_test(t, a_lock_fences_writes_until_it_is_given_back);
    tcase_add_test(t, a_prefix_goes_batch_by_batch_of_the_shard_named);
    tcase_add_test(t, what_is_left_of_a_time_to_live_is_no_more_than_was_given_and_never_nothing);
    tcase_add_test(t, a_follower_knows_what_is_left_also_after_a_long_silence);
    tcase_add_test(t, a_follower_forgets_the_clock_of_a_former_leader);
    tcase_add_test(t, a_lease_does_not_wait_long_behind_many_keys_that_are_due);
    tcase_add_loop_test(t, of_many_shards_each_ends_its_keys_in_fewer_entries_and_still_in_time, 0, 4);
    tcase_add_test(t, what_would_need_two_shards_is_refused_and_told_of_tags);
    tcase_add_test(t, a_body_that_is_none_is_refused_before_the_log);
    tcase_add_test(t, a_write_with_parts_that_do_not_fit_is_refused_and_stops_nobody);
    tcase_add_test(t, the_limits_of_puts_hold_for_all_that_may_add_a_key);
    tcase_add_test(t, a_transaction_that_reads_too_much_does_nothing_and_says_so);
    tcase_add_test(t, over_the_memory_limit_what_only_deletes_goes_on);
    tcase_add_loop_test(t, over_the_memory_limit_a_shard_has_only_so_many_locks, 0, 2);
    tcase_add_test(t, a_lock_is_kept_though_its_name_has_become_too_long);
    tcase_add_test(t, before_the_level_that_knows_them_new_operations_are_refused_at_the_node_asked);
    tcase_add_test(t, who_watches_sees_what_is_pushed_out_in_the_same_turn);
    suite_add_tcase(s, t);
    return s;
}
