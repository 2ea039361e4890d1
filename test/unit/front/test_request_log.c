/* test_request_log.c - lines about single requests. */
#include "base/limits.h"
#include "base/log.h"
#include "lib/caught.h"
#include "unit/front/ask.h"
#include "unit/front/suites.h"

#include <stdio.h>
#include <stdlib.h>

/* What is logged from now on is kept. */
static void catch_lines(void)
{
    caught_begin();
    log_set_level(LOG_INFO);
}

static void teardown(void)
{
    log_set_level(LOG_ERROR);
    caught_end();
}

/* The nth line of that event from its event= on, without what time it took; NULL: there is none. */
static const char *line(const char *event, unsigned nth)
{
    char *at = caught_text();
    char begin[64];
    snprintf(begin, sizeof begin, "event=%s ", event);
    while ((at = strstr(at, begin)) != NULL && nth-- > 0) {
        at++;
    }
    if (at == NULL) {
        return NULL;
    }
    *strchr(at, '\n') = '\0';
    char *ms = strstr(at, " ms=");
    char *behind = strstr(ms, " proto=");
    memmove(ms, behind, strlen(behind) + 1);
    return at;
}

static struct world *logging(uint32_t nodes, uint32_t shards, bool all, uint64_t slow_ms)
{
    struct world *w = running(nodes, shards);
    for (uint32_t i = 1; i <= nodes; i++) {
        router_set_log(w->hosts[i].router, all, slow_ms);
    }
    return w;
}

/* As a door does it. */
static void on_answer(struct router_call *call, const struct reply *reply)
{
    router_count(call, reply);
    asked_done(call, reply);
}

static dkv_err say(struct world *w, uint32_t node, const struct request *q)
{
    struct asked a = {.call = {.request = *q, .cb = on_answer}};
    router_submit(w->hosts[node].router, &a.call);
    for (uint64_t end = w->now_ms + 20000; !a.done && w->now_ms < end;) {
        world_step(w, w->now_ms + 1);
    }
    ck_assert(a.done);
    return a.reply.err;
}

START_TEST(each_request_has_a_line_with_its_key_escaped_and_no_value)
{
    static const struct {
        const char *key;
        const char *line;
    } cases[] = {
        {"plain", "event=request op=put outcome=\"ok\" proto=native shard=1 key=\"plain\""},
        {"a\"\nevent=fatal \x1b[31m",
         "event=request op=put outcome=\"ok\" proto=native shard=1 key=\"a\\\"\\x0aevent=fatal \\x1b[31m\""},
    };
    struct world *w = logging(1, 1, true, 0);
    catch_lines();
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct request q = put(cases[i].key, "secret");
        ck_assert_int_eq(say(w, 1, &q), DKV_OK);
        ck_assert_str_eq(line("request", i), cases[i].line);
    }
    struct request q = {.op = OP_STATUS};
    say(w, 1, &q);
    ck_assert_str_eq(line("request", 2), "event=request op=status outcome=\"ok\" proto=native");
    q = get("nothing", READ_STALE);
    say(w, 1, &q);
    ck_assert_str_eq(line("request", 3),
                     "event=request op=get outcome=\"not found\" proto=native shard=1 key=\"nothing\"");
    ck_assert_ptr_null(line("slow_request", 0));
    world_free(w);
}
END_TEST

START_TEST(a_key_of_any_length_leaves_the_line_whole)
{
    static char key[KEY_BYTES_MAX];
    struct world *w = logging(1, 1, true, 0);
    struct request q = put("", "v");
    memset(key, 0xff, sizeof key);
    q.key = slice_of(key, sizeof key);
    catch_lines();
    say(w, 1, &q);
    const char *at = line("request", 0);
    ck_assert_uint_lt(strlen(at), 1000);
    ck_assert_str_eq(at + strlen(at) - 8, "\\xff...\"");
    world_free(w);
}
END_TEST

START_TEST(without_being_asked_for_nothing_is_said)
{
    struct world *w = logging(3, 1, false, 0);
    struct request q = put("key", "v");
    catch_lines();
    say(w, 1, &q);
    say(w, 2, &q);
    ck_assert_ptr_null(line("request", 0));
    ck_assert_ptr_null(line("slow_request", 0));
    world_free(w);
}
END_TEST

/* ---- slow ones ---------------------------------------------------------------------------------------- */

/* A number that stands behind that name in the nth line; -1: the name is not there. */
static long figure(unsigned nth, const char *name)
{
    const char *at = line("slow_request", nth);
    at = at == NULL ? NULL : strstr(at, name);
    return at == NULL ? -1 : strtol(at + strlen(name), NULL, 10);
}

START_TEST(a_slow_disk_shows_as_time_to_commit_at_the_leader_and_as_that_node_elsewhere)
{
    struct world *w = logging(3, 1, false, 40);
    uint32_t leader = world_leader(w, 1);
    uint32_t other = leader == 1 ? 2 : 1;
    struct request q = put("key", "v");
    ck_assert_int_eq(say(w, other, &q), DKV_OK); /* not slow, but for the log time it has to learn */
    for (uint32_t i = 1; i <= 3; i++) {
        w->hosts[i].write_ms = 60;
    }
    catch_lines();
    ck_assert_int_eq(say(w, leader, &q), DKV_OK);
    ck_assert_int_ge(figure(0, " commit_ms="), 40);
    ck_assert_int_eq(figure(0, " waited_ms="), -1);
    ck_assert_int_eq(say(w, other, &q), DKV_OK);
    ck_assert_ptr_nonnull(strstr(line("slow_request", 1), " proto=peer ")); /* the leader's */
    ck_assert_int_ge(figure(1, " commit_ms="), 40);
    ck_assert_int_ge(figure(2, " node_ms="), 40);
    char node[16];
    snprintf(node, sizeof node, " node=n%u ", leader);
    ck_assert_ptr_nonnull(strstr(line("slow_request", 2), node));
    world_free(w);
}
END_TEST

START_TEST(a_copy_that_waits_for_the_entry_of_the_first_waits_for_its_commit)
{
    static const uint8_t value[SHORT_BYTES + 1];
    struct world *w = running_large(1, 1);
    struct asked first;
    struct request q = {.op = OP_PUT,
                        .key = slice_str("key"),
                        .value = slice_of(value, sizeof value),
                        .id = {.client = {1}, .sequence = 1, .lowest_unanswered = 1},
                        .until = node_clock(w->hosts[1].node) + WRITE_LIFE_MS};
    router_set_log(w->hosts[1].router, false, 40);
    w->hosts[1].write_ms = 100;
    catch_lines();
    ask_begin(w, 1, q, &first);
    pass_ms(w, 20);
    ck_assert_int_eq(say(w, 1, &q), DKV_OK);
    ck_assert_int_eq(figure(0, " queue_ms="), 0);
    ck_assert_int_ge(figure(0, " commit_ms="), 40);
    world_free(w);
}
END_TEST

START_TEST(waiting_for_a_leader_is_told_from_what_followed)
{
    struct world *w = logging(3, 1, false, 40);
    uint32_t leader = world_leader(w, 1);
    uint32_t other = leader == 1 ? 2 : 1;
    struct request q = put("key", "v");
    world_kill(w, leader, false);
    world_kill(w, 6 - leader - other, false);
    pass_ms(w, 1000); /* it knows */
    catch_lines();
    ck_assert_int_eq(say(w, other, &q), DKV_UNAVAILABLE);
    ck_assert_int_ge(figure(0, " waited_ms="), 100);
    ck_assert_ptr_nonnull(strstr(line("slow_request", 0), "outcome=\"unavailable\""));
    world_free(w);
}
END_TEST

START_TEST(of_many_shards_the_slowest_is_named)
{
    struct world *w = logging(3, 4, false, 40);
    uint32_t dead = 3; /* of what it leads nobody answers at once */
    struct request q = {.op = OP_SCAN, .timeout_ms = 3000};
    uint32_t led = 0;
    for (uint32_t shard = 1; shard <= 4; shard++) {
        led = world_leader(w, shard) == dead ? shard : led;
    }
    ck_assert_uint_ne(led, 0);
    w->hosts[dead].pause_until = w->now_ms + 20000;
    catch_lines();
    say(w, 1, &q);
    unsigned whole = 0; /* other nodes that were asked for a part may have been slow before it */
    while (strstr(line("slow_request", whole), " proto=peer") != NULL) {
        whole++;
    }
    ck_assert_uint_eq(world_leader(w, (uint32_t)figure(whole, " part_shard=")) == 0, false);
    ck_assert_int_ge(figure(whole, " part_ms="), 40);
    world_free(w);
}
END_TEST

START_TEST(warnings_are_few_a_second_and_say_how_many_were_left_out)
{
    enum { MANY = 100 };
    static struct asked asked[MANY];
    struct world *w = logging(1, 1, false, 20);
    w->hosts[1].write_ms = 60;
    struct request q = put("key", "v");
    catch_lines();
    for (unsigned i = 0; i < MANY; i++) {
        asked[i] = (struct asked){.call = {.request = q, .cb = on_answer}};
        router_submit(w->hosts[1].router, &asked[i].call);
    }
    pass_ms(w, 2000);
    ck_assert_ptr_nonnull(line("slow_request", 9));
    ck_assert_ptr_null(line("slow_request", 10));
    say(w, 1, &q);
    ck_assert_int_eq(figure(10, " left_out="), MANY - 10);
    say(w, 1, &q);
    ck_assert_int_eq(figure(11, " left_out="), -1);
    world_free(w);
}
END_TEST

Suite *request_log_suite(void)
{
    Suite *s = suite_create("request_log");
    TCase *t = tcase_create("request_log");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, NULL, teardown);
    tcase_add_test(t, each_request_has_a_line_with_its_key_escaped_and_no_value);
    tcase_add_test(t, a_key_of_any_length_leaves_the_line_whole);
    tcase_add_test(t, without_being_asked_for_nothing_is_said);
    tcase_add_test(t, a_slow_disk_shows_as_time_to_commit_at_the_leader_and_as_that_node_elsewhere);
    tcase_add_test(t, a_copy_that_waits_for_the_entry_of_the_first_waits_for_its_commit);
    tcase_add_test(t, waiting_for_a_leader_is_told_from_what_followed);
    tcase_add_test(t, of_many_shards_the_slowest_is_named);
    tcase_add_test(t, warnings_are_few_a_second_and_say_how_many_were_left_out);
    suite_add_tcase(s, t);
    return s;
}
