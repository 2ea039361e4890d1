/* test_resp_order.c - what a Redis client reads that does not wait for its answers, while the nodes of a
 * simulated cluster lose sight of each other. */
#include "base/mem.h"
#include "base/rng.h"
#include "front/router_internal.h"
#include "unit/front/ask.h"
#include "unit/front/guest.h"
#include "unit/front/suites.h"

#include <stdio.h>
#include <stdlib.h>

#define NODES 4u

/* Somebody who counts at another node, and does not wait for a node that hangs. */
struct counter {
    struct asked asked[4000];
    uint32_t n;
};

static void counter_add(struct counter *c, struct world *w, uint32_t node)
{
    struct asked *a = &c->asked[c->n++];
    *a = (struct asked){.call = {.cb = asked_done}};
    a->call.request = (struct request){.op = OP_INCR, .key = slice_str("k"), .delta = 1, .timeout_ms = 2000};
    router_submit(w->hosts[node].router, &a->call);
}

/* Every number that was read, in the order of asking. */
static void check_never_back(struct buf *heard)
{
    long last = 0;
    buf_put_u8(heard, 0);
    for (const char *at = strstr((char *)heard->data, "\r\n"); at != NULL; at = strstr(at + 2, "\r\n")) {
        long now = strtol(at + 2, NULL, 10); /* 0: a line that is no value */
        ck_assert_msg(now == 0 || now >= last, "%ld after %ld", now, last);
        last = now == 0 ? last : now;
    }
    ck_assert_int_gt(last, 100);
}

START_TEST(of_reads_sent_at_once_none_is_older_than_one_before_it)
{
    struct rng rng = {.state = (uint64_t)_i};
    struct world *w = running(NODES, 1);
    struct counter *counter = mem_zalloc(1, sizeof *counter);
    struct hall hall;
    struct guest guest;
    hall_open(&hall, w, 1);
    guest_call(&guest, &hall);
    for (uint32_t ms = 0; ms < 12000; ms += 4) {
        counter_add(counter, w, 2 + ms / 4 % (NODES - 1));
        guest_command(&guest, rng_below(&rng, 4) == 0 ? "MGET k" : "GET k");
        if (ms % 400 == 0) {
            cut_link(w, 1, 2 + (uint32_t)rng_below(&rng, NODES - 1), rng_below(&rng, 2) == 0);
        }
        hall_pass(&hall, 4);
    }
    for (uint32_t other = 2; other <= NODES; other++) {
        cut_link(w, 1, other, false);
    }
    hall_pass(&hall, 10000);
    check_never_back(&guest.heard);
    guest_fini(&guest);
    hall_close(&hall);
    world_free(w);
    mem_free(counter);
}
END_TEST

static const struct {
    const char *twice;
    dkv_err before; /* what a replica says as of index 1, with no value */
    const char *heard;
} reads[] = {
    {"GET k\r\nGET k\r\n", DKV_OK, "$3 new $3 new"},
    {"GET k\r\nGET k\r\n", DKV_NOT_FOUND, "$3 new $3 new"},
    {"GET j\r\nGET {j}k\r\n", DKV_OK, "$1 v $3 new"},
    {"MGET k j\r\nMGET j k\r\n", DKV_OK, "*2 $3 new $1 v *2 $1 v $3 new"},
};

/* The test takes the second read from the router and answers it, before or after the first has its answer. */
START_TEST(a_read_that_is_older_than_the_one_before_it_is_asked_again)
{
    const bool is_late = _i % 2 == 1;
    struct world *w = running(1, 1);
    struct link *fresh = &w->hosts[1].router->fresh;
    struct hall hall;
    struct guest guest;
    hall_open(&hall, w, 1);
    guest_call(&guest, &hall);
    ck_assert_str_eq(guest_ask(&guest, "MSET k new j v {j}k new"), "+OK");
    guest.at_door->events->on_data(guest.at_door, slice_str(reads[_i / 2].twice));
    ck_assert_ptr_ne(fresh->prev, fresh->next);
    struct router_call *second = CONTAINER(fresh->prev, struct router_call, link);
    list_remove(&second->link);
    hall_pass(&hall, is_late ? 200 : 0);
    ck_assert((guest.heard.len > 0) == is_late);
    router_answer(second, &(struct reply){.err = reads[_i / 2].before, .index = 1});
    ck_assert_str_eq(guest_hear(&guest), reads[_i / 2].heard);
    guest_fini(&guest);
    hall_close(&hall);
    world_free(w);
}
END_TEST

static const char *const flags[] = {"SET {t}flag 1", "MSET {t}flag 1 {t}more 1",
                                    "MULTI\nSET {t}flag 1\nEXEC"};

/* The last write of the data has to wait for the first; the flag must not pass it. */
START_TEST(writes_of_keys_with_one_tag_keep_their_order)
{
    struct world *w = running(3, 4);
    struct hall hall;
    struct guest guest;
    struct asked data;
    struct asked flag;
    char lines[128];
    hall_open(&hall, w, 1);
    guest_call(&guest, &hall);
    snprintf(lines, sizeof lines, "SET {t}data 1\nAPPEND {t}data 2\n%s\n", flags[_i]);
    guest_send_text(&guest, lines);
    guest_hear(&guest);
    ask(w, 2, &(struct request){.op = OP_GET, .key = slice_str("{t}data")}, &data);
    ask(w, 2, &(struct request){.op = OP_GET, .key = slice_str("{t}flag")}, &flag);
    ck_assert_str_eq(data.value, "12");
    ck_assert_uint_gt(flag.reply.id, data.reply.id);
    guest_fini(&guest);
    hall_close(&hall);
    world_free(w);
}
END_TEST

static const struct {
    const char *even;
    const char *odd;
    bool has_key; /* else each is about another one */
} streams[] = {
    {"MGET 1 2 3 4", "GET 1", true},  /* the former takes longer */
    {"INCR text", "INCR text", true}, /* none can be done */
    {"SETNX text a", "SETNX text b", true}, {"PERSIST ", "PERSIST ", false},
    {"INCR {t}", "PERSIST {t}", false}, /* those of one tag go as bundles */
    {"INCR {t}", "GET {t}", false},         {"MSET {t}a 1 {t}b ", "DEL {t}a {t}", false},
    {"GET {t}", "EXISTS {t}", false},
};

/* Each alone would take a round to the disks or more, one after the other seconds. */
START_TEST(many_commands_sent_at_once_take_no_longer_than_a_few)
{
    struct world *w = running(3, 4);
    struct hall hall;
    struct guest guest;
    net_sim_calm(w->net);
    hall_open(&hall, w, 1);
    guest_call(&guest, &hall);
    ck_assert_str_eq(guest_ask(&guest, "SET text v"), "+OK");
    for (int i = 0; i < 1000; i++) {
        char command[32];
        const char *said = i % 2 == 0 ? streams[_i].even : streams[_i].odd;
        snprintf(command, sizeof command, "%s%d", said, i);
        guest_command(&guest, streams[_i].has_key ? said : command);
    }
    const uint64_t begin = w->now_ms;
    hall_await_idle(&hall, 50);
    ck_assert_uint_lt(w->now_ms - begin, 500);
    guest_fini(&guest);
    hall_close(&hall);
    world_free(w);
}
END_TEST

/* A short read overtakes the long one before it, and is asked again: but not with all behind it. */
START_TEST(reads_that_overtake_each_other_are_asked_a_few_times_at_most)
{
    struct world *w = running(3, 1);
    const struct tally *tally = &w->hosts[1].router->tally;
    struct hall hall;
    struct guest guest;
    struct buf all = {0};
    hall_open(&hall, w, 1);
    guest_call(&guest, &hall);
    ck_assert_str_eq(guest_ask(&guest, "MSET {t}a 1 {t}b 2"), "+OK");
    for (int i = 0; i < 300; i++) {
        buf_put_text(&all, "MGET {t}a {t}b\r\nGET {t}a\r\n");
    }
    buf_reset(&guest.heard);
    guest_send_text(&guest, buf_text(&all));
    hall_pass(&hall, 10000);
    ck_assert_uint_eq(guest.heard.len, 300 * strlen("*2..$1..1..$1..2..$1..1.."));
    ck_assert_uint_le(tally->answered[PROTO_RESP][OP_GET][DKV_OK], 4 * 300);
    buf_fini(&all);
    guest_fini(&guest);
    hall_close(&hall);
    world_free(w);
}
END_TEST

Suite *resp_order_suite(void)
{
    Suite *s = suite_create("resp_order");
    TCase *t = tcase_create("resp_order");
    tcase_set_timeout(t, 60);
    tcase_add_loop_test(t, of_reads_sent_at_once_none_is_older_than_one_before_it, 0, 6);
    tcase_add_loop_test(t, a_read_that_is_older_than_the_one_before_it_is_asked_again, 0,
                        2 * (sizeof reads / sizeof reads[0]));
    tcase_add_loop_test(t, writes_of_keys_with_one_tag_keep_their_order, 0, sizeof flags / sizeof flags[0]);
    tcase_add_loop_test(t, many_commands_sent_at_once_take_no_longer_than_a_few, 0,
                        sizeof streams / sizeof streams[0]);
    tcase_add_test(t, reads_that_overtake_each_other_are_asked_a_few_times_at_most);
    suite_add_tcase(s, t);
    return s;
}
