/* test_resp_bundle.c - commands of a Redis client that share a log entry, because they are about one tag. */
#include "base/rng.h"
#include "front/door_internal.h"
#include "front/router_internal.h"
#include "unit/front/ask.h"
#include "unit/front/guest.h"
#include "unit/front/suites.h"

#include <stdio.h>

static struct hall hall;
static struct guest guest;
static struct buf lines;

static void setup(void)
{
    hall_open(&hall, running_large(3, 2), 1);
    guest_call(&guest, &hall);
}

static void teardown(void)
{
    buf_fini(&lines);
    guest_fini(&guest);
    hall_close(&hall);
    world_free(hall.world);
}

static void repeat(unsigned times, const char *text)
{
    for (unsigned i = 0; i < times; i++) {
        buf_put_text(&lines, text);
    }
}

/* The door has all the lines at one moment. */
static void hand_in(void)
{
    buf_reset(&guest.heard);
    guest.at_door->events->on_data(guest.at_door, buf_slice(&lines));
    buf_reset(&lines);
}

/* Returns the most that bundles under way could have found meanwhile. */
static size_t hear_all(void)
{
    const struct bundle_budget *budget = &hall.door->resp.bundled;
    size_t most = 0;
    for (unsigned idle_ms = 0; idle_ms < 100; idle_ms = door_is_idle(hall.door) ? idle_ms + 1 : 0) {
        hall_pass(&hall, 1);
        most = budget->expected > most ? budget->expected : most;
    }
    ck_assert_uint_eq(budget->expected, 0);
    return most;
}

static unsigned times_heard(const char *text)
{
    unsigned n = 0;
    for (const char *at = buf_text(&guest.heard); (at = strstr(at, text)) != NULL; at += strlen(text)) {
        n++;
    }
    return n;
}

static void set_long(const char *key, size_t bytes)
{
    struct buf value = {0};
    memset(buf_extend(&value, bytes), 'v', bytes);
    const struct slice words[] = {slice_str("SET"), slice_str(key), buf_slice(&value)};
    guest_command_words(&guest, 3, words);
    buf_fini(&value);
    ck_assert_str_eq(guest_hear(&guest), "+OK");
}

/* ---- what is heard ------------------------------------------------------------------------------------ */

/* K stands for a key. No answer depends on when it is given. */
/* clang-format off */
static const char *const forms[] = {
    "GET K", "GET K", "STRLEN K", "TYPE K", "EXISTS K", "EXISTS K K K", "MGET K", "MGET K K K", "GETEX K",
    "SET K 1", "SET K word", "SET K 2 NX", "SET K 3 XX", "SET K 4 GET", "SET K 5 NX GET", "SET K 6 XX GET",
    "SET K 7 EX 900", "SET K 8 KEEPTTL", "SET K 9 EXAT 1 GET", "SET K 9223372036854775807", "SETNX K 10",
    "GETSET K 11", "GETDEL K", "GETEX K EX 900", "GETEX K PERSIST", "GETEX K EXAT 1", "INCR K", "DECRBY K 3",
    "EXPIRE K 900", "EXPIRE K 900 NX", "EXPIRE K 9000 XX", "EXPIRE K -1 XX", "PERSIST K", "DEL K", "DEL K K",
    "MSET K 12", "MSET K 13 K 14", "APPEND K 0", "MGET K elsewhere", "PING", "SET K", "PERSIST K\nTTL K",
    "MULTI\nINCR K\nGET K\nPING\nEXEC", "MULTI\nGETSET K 15\nMGET K K\nEXEC", "MULTI\nEXISTS K\nEXEC",
    "WATCH K\nMULTI\nGET K\nEXEC",
};
/* clang-format on */

static void put_form(struct rng *rng, char tag)
{
    const char *form = forms[rng_below(rng, sizeof forms / sizeof forms[0])];
    unsigned key = 0;
    for (const char *at = form; *at != 0; at++) {
        if (*at != 'K' || at[1] == 'E') {
            buf_put_u8(&lines, (uint8_t)*at);
            continue;
        }
        key = strstr(form, "TTL K") != NULL ? key : (unsigned)rng_below(rng, 3);
        buf_printf(&lines, "{%c}%u", tag, key);
    }
    buf_put_u8(&lines, '\n');
}

START_TEST(each_is_answered_as_if_the_client_had_waited_for_the_one_before_it)
{
    struct rng one_by_one = {.state = (uint64_t)_i};
    struct rng at_once = one_by_one;
    struct buf alone = {0};
    guest_ask(&guest, "PING"); /* it is no person */
    for (unsigned i = 0; i < 500; i++) {
        put_form(&one_by_one, 's');
        hand_in();
        hear_all();
        buf_put(&alone, buf_slice(&guest.heard));
    }
    const uint64_t before = index_of(hall.world, "{t}");
    for (unsigned i = 0; i < 500; i++) {
        put_form(&at_once, 't');
    }
    hand_in();
    hear_all();
    ck_assert_str_eq(buf_text(&guest.heard), buf_text(&alone));
    ck_assert_uint_lt(index_of(hall.world, "{t}") - before, 150); /* of some 370 writes */
    buf_fini(&alone);
}
END_TEST

static const struct {
    const char *said; /* a hundred times */
    uint64_t entries; /* at most */
} rows[] = {
    {"SET {t}a 1\nGET {t}a\n", 2},
    {"SET {t}a 1 EX 9\nTTL {t}a\nPERSIST {t}a\n", 3},
    {"MSET {t}a 1 {t}b 2\nDEL {t}a {t}b\n", 3},
    {"MULTI\nINCR {t}a\nEXPIRE {t}a 9 NX\nEXEC\n", 2},
    {"GETSET {t}a 1\n", 26}, /* each keeps room for the longest value, so eight are under way */
    {"TYPE {t}a\nMGET {t}a {t}b\nGETEX {t}a\n", 0},
};

START_TEST(they_share_log_entries)
{
    const uint64_t before = index_of(hall.world, "{t}");
    repeat(1, "PING\n");
    repeat(100, rows[_i].said);
    hand_in();
    hear_all();
    ck_assert_uint_eq(times_heard("\n-"), 0);
    ck_assert_uint_le(index_of(hall.world, "{t}") - before, rows[_i].entries);
}
END_TEST

START_TEST(reads_before_the_first_write_and_behind_the_last_stay_outside)
{
    repeat(1, "INCR {t}\nGET {t}\nINCR {t}\nINCR {t}\nGET {t}\n");
    hand_in();
    hear_all();
    ck_assert_uint_eq(hall.door->resp.bundled.found, 0);
    ck_assert_str_eq(buf_text(&guest.heard), ":1\r\n$1\r\n1\r\n:2\r\n:3\r\n$1\r\n3\r\n");
}
END_TEST

/* Some of the other keys are on the shard of {t}, where one transaction could have both. */
START_TEST(a_command_about_two_tags_waits_for_both)
{
    buf_printf(&lines, "APPEND %d a\nAPPEND %d b\nINCR {t}\nINCR {t}\nMGET {t} %d\nINCR {t}\n", _i, _i, _i);
    hand_in();
    hear_all();
    ck_assert_uint_eq(times_heard("*2\r\n$1\r\n2\r\n$2\r\nab\r\n:3\r\n"), 1);
}
END_TEST

/* ---- limits ------------------------------------------------------------------------------------------- */

START_TEST(values_that_are_too_long_together_come_in_shorter_bundles)
{
    set_long("{t}long", 20000);
    const uint64_t before = index_of(hall.world, "{t}");
    repeat(200, "INCR {t}n\nGET {t}long\n");
    hand_in();
    hear_all();
    ck_assert_uint_eq(times_heard("$20000\r\n"), 200);
    ck_assert_uint_eq(times_heard(":200\r\n"), 1);
    ck_assert_uint_lt(index_of(hall.world, "{t}") - before, 20);
}
END_TEST

/* A few bytes of requests must not make a node hold, and every replica remember, ever so many of values. */
START_TEST(clients_that_read_long_values_between_writes_are_slowed_down_and_served)
{
    struct guest others[40];
    set_long("{t}long", 30000);
    repeat(30, "DEL {t}a\nSTRLEN {t}long\n");
    for (unsigned i = 0; i < 40; i++) {
        guest_call(&others[i], &hall);
        guest_send(&others[i], buf_slice(&lines));
    }
    size_t most = hear_all();
    ck_assert_uint_ge(most, 2 * TXN_BYTES_MAX);
    ck_assert_uint_le(most, ANSWERS_BYTES_MAX / 8 / 3);
    for (unsigned i = 0; i < 40; i++) {
        ck_assert_uint_eq(others[i].heard.len, 30 * strlen(":0..:30000.."));
        guest_fini(&others[i]);
    }
}
END_TEST

/* What shards remember of a write that came after one without an answer, they cannot forget. */
START_TEST(what_was_found_counts_while_an_earlier_write_has_no_answer)
{
    struct numbered slow = {.number = 0};
    unsigned bundles[2] = {0};
    set_long("{t}long", 900000);
    numbering_begin(hall.door->router->once.present, &slow);
    for (unsigned i = 0; i < 40; i++) {
        if (i == 20) {
            numbering_end(&slow);
        }
        repeat(1, "DEL {t}a\nDEL {t}a\nSTRLEN {t}long\nDEL {t}a\n");
        const uint64_t before = index_of(hall.world, "{t}");
        hand_in();
        hear_all();
        bundles[i / 20] += index_of(hall.world, "{t}") - before == 2; /* else each write had its own entry */
    }
    ck_assert_uint_gt(bundles[0], 0);
    ck_assert_uint_le(bundles[0] * 900000, 2 * ANSWERS_BYTES_MAX / 8 / 3);
    ck_assert_uint_eq(bundles[1], 20);
}
END_TEST

/* Its answers wait for one that does not come. */
START_TEST(a_connection_that_holds_much_has_no_more_values_in_bundles)
{
    struct link *fresh = &hall.door->router->fresh;
    set_long("{t}long", 900000);
    repeat(1, "DEL other\n");
    repeat(14, "DEL {t}a\nDEL {t}a\nGET {t}long\nDEL {t}a\nREADONLY\nTYPE {t}a\nREADWRITE\n");
    hand_in();
    struct router_call *first = CONTAINER(list_pop(fresh), struct router_call, link);
    hall_pass(&hall, 3000);
    const struct conn *c = CONTAINER(hall.door->conns.next, struct conn, link);
    ck_assert_uint_le(c->waiting_bytes, CONN_OUTPUT_BYTES_MAX + TXN_BYTES_MAX);
    router_answer(first, &(struct reply){.err = DKV_NOT_FOUND});
    hear_all();
    ck_assert_uint_eq(times_heard("$900000\r\n"), 14);
}
END_TEST

/* ---- faults ------------------------------------------------------------------------------------------- */

/* The test answers the first command: now the router has a bundle that it has not looked at. */
static struct router_call *next_bundle(void)
{
    struct link *fresh = &hall.door->router->fresh;
    repeat(1, "INCR {t}n\nINCR {t}n\nGET {t}n\nINCR {t}n\n");
    hand_in();
    struct router_call *first = CONTAINER(list_pop(fresh), struct router_call, link);
    router_answer(first, &(struct reply){.value = slice_str("1")});
    struct router_call *bundle = CONTAINER(fresh->next, struct router_call, link);
    ck_assert_int_eq(bundle->request.op, OP_TXN);
    return bundle;
}

START_TEST(of_a_read_nobody_says_that_its_outcome_is_unknown)
{
    struct router_call *bundle = next_bundle();
    list_remove(&bundle->link);
    router_answer(bundle, &(struct reply){.err = DKV_UNKNOWN, .detail = slice_str("late")});
    ck_assert_str_eq(guest_hear(&guest), ":1 -UNKNOWN late -CLUSTERDOWN the writes around this read had no "
                                         "answer in time -UNKNOWN late");
}
END_TEST

START_TEST(a_client_may_go_while_its_bundle_is_under_way)
{
    (void)next_bundle();
    guest_fini(&guest);
    hall_pass(&hall, 1000);
    ck_assert(door_is_idle(hall.door));
    ck_assert_uint_eq(hall.door->conn_count, 0);
    guest_call(&guest, &hall);
}
END_TEST

START_TEST(without_a_quorum_they_fail_together)
{
    guest_ask(&guest, "SET {t}a 1");
    cut_off(hall.world, 1, true);
    const uint64_t begin = hall.world->now_ms;
    repeat(50, "MSET {t}a 2 {t}b 2\nGET {t}a\n");
    hand_in();
    hear_all();
    ck_assert_uint_eq(times_heard("-CLUSTERDOWN") + times_heard("-UNKNOWN"), 100);
    ck_assert_uint_lt(hall.world->now_ms - begin, 20000);
}
END_TEST

START_TEST(stale_reads_between_them_need_no_quorum)
{
    guest_ask(&guest, "SET {t}a 1");
    hall_pass(&hall, 500);
    cut_off(hall.world, 1, true);
    repeat(1, "READONLY\nDEL {t}b\nDEL {t}b\nGET {t}a\nDEL {t}b\n");
    hand_in();
    hear_all();
    ck_assert_uint_eq(times_heard("$1\r\n1\r\n"), 1);
}
END_TEST

Suite *resp_bundle_suite(void)
{
    Suite *s = suite_create("resp_bundle");
    TCase *t = tcase_create("resp_bundle");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_loop_test(t, each_is_answered_as_if_the_client_had_waited_for_the_one_before_it, 0, 4);
    tcase_add_loop_test(t, they_share_log_entries, 0, sizeof rows / sizeof rows[0]);
    tcase_add_test(t, reads_before_the_first_write_and_behind_the_last_stay_outside);
    tcase_add_loop_test(t, a_command_about_two_tags_waits_for_both, 0, 4);
    tcase_add_test(t, values_that_are_too_long_together_come_in_shorter_bundles);
    tcase_add_test(t, clients_that_read_long_values_between_writes_are_slowed_down_and_served);
    tcase_add_test(t, what_was_found_counts_while_an_earlier_write_has_no_answer);
    tcase_add_test(t, a_connection_that_holds_much_has_no_more_values_in_bundles);
    tcase_add_test(t, of_a_read_nobody_says_that_its_outcome_is_unknown);
    tcase_add_test(t, a_client_may_go_while_its_bundle_is_under_way);
    tcase_add_test(t, without_a_quorum_they_fail_together);
    tcase_add_test(t, stale_reads_between_them_need_no_quorum);
    suite_add_tcase(s, t);
    return s;
}
