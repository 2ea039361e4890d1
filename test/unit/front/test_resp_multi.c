/* test_resp_multi.c - transactions of Redis clients, at the door of one node of a simulated cluster. */
#include "base/mem.h"
#include "front/door_internal.h"
#include "front/router_internal.h"
#include "unit/front/ask.h"
#include "unit/front/guest.h"
#include "unit/front/suites.h"

#include <stdio.h>
#include <stdlib.h>

static struct hall hall;
static struct guest guest;
static struct guest other;

static void setup(void)
{
    hall_open(&hall, running(4, 4), 1); /* one of four shards has no replica on node 1 */
    guest_call(&guest, &hall);
    guest_call(&other, &hall);
}

static void teardown(void)
{
    guest_fini(&guest);
    guest_fini(&other);
    hall_close(&hall);
    world_free(hall.world);
}

/* Lines, sent at once: a pipeline. */
static const char *ask_lines(struct guest *g, const char *lines)
{
    guest_send_text(g, lines);
    return guest_hear(g);
}
#define ASK(lines) ask_lines(&guest, lines "\n")

#define NOT_IN_MULTI                                                                                         \
    ". It can get, set, delete, count and expire; commands that may take effect one by one need no MULTI, "  \
    "as in redis-py's pipeline(transaction=False)"
#define ABORTED "-EXECABORT Transaction discarded because of previous errors."

/* ---- EXEC --------------------------------------------------------------------------------------------- */

struct talk {
    const char *says;
    const char *hears; /* as an element of what EXEC answers */
};

static const struct talk talks[] = {
    {"PING", "+PONG"},
    {"ECHO hi", "$2 hi"},
    {"SELECT 0", "+OK"},
    {"GET {t}a", "$-1"},
    {"SET {t}a 1", "+OK"},
    {"SET {t}a 2 GET", "$1 1"},
    {"SET {t}new 2 GET", "$-1"},
    {"GETSET {t}a 3", "$1 2"},
    {"GETSET {t}none 3", "$-1"},
    {"GETDEL {t}none", "$1 3"},
    {"GETDEL {t}none", "$-1"},
    {"GETEX {t}none PERSIST", "$-1"},
    {"SETEX {t}e 200 v", "+OK"},
    {"GETEX {t}e EX 300", "$1 v"},
    {"GETEX {t}e", "$1 v"},
    {"SETEX {t}e 100 v", "+OK"},
    {"PSETEX {t}e 100000 v", "+OK"},
    {"SET {t}e v EXAT 1700000100", "+OK"},
    {"SET {t}e v KEEPTTL", "+OK"},
    {"SET {t}gone v", "+OK"},
    {"SET {t}gone v EXAT 1", "+OK"},
    {"EXISTS {t}gone", ":0"},
    {"EXISTS {t}a {t}a {t}none", ":2"},
    {"TYPE {t}a", "+string"},
    {"TYPE {t}none", "+none"},
    {"STRLEN {t}a", ":1"},
    {"INCR {t}a", ":4"},
    {"INCRBY {t}a 10", ":14"},
    {"DECR {t}a", ":13"},
    {"DECRBY {t}a 3", ":10"},
    {"INCR {t}limit", ":1"},
    {"EXPIRE {t}limit 60", ":1"},
    {"TTL {t}limit", ":60"},
    {"PTTL {t}limit", ":60000"},
    {"PTTL {t}a", ":-1"},
    {"TTL {t}none", ":-2"},
    {"EXPIRE {t}limit 70 NX", ":0"},
    {"EXPIRE {t}limit 50 GT", ":0"},
    {"EXPIRE {t}limit 60 GT", ":0"},
    {"EXPIRE {t}limit 70 GT XX", ":1"},
    {"EXPIRE {t}limit -1 GT", ":0"},
    {"EXPIRE {t}limit 80 LT", ":0"},
    {"EXPIRE {t}limit 60 XX LT", ":1"},
    {"EXPIRE {t}a 60 GT", ":0"},
    {"EXPIRE {t}a 60 LT XX", ":0"},
    {"EXPIRE {t}a 60 LT", ":1"},
    {"PERSIST {t}a", ":1"},
    {"PERSIST {t}a", ":0"},
    {"PERSIST {t}none", ":0"},
    {"SETNX {t}a 9", ":0"},
    {"SETNX {t}nx 9", ":1"},
    {"SET {t}nx 8 NX", "$-1"},
    {"SET {t}nx 8 NX GET", "$1 9"},
    {"SET {t}nx 8 XX GET EX 40", "$1 9"},
    {"TTL {t}nx", ":40"},
    {"SET {t}nx 8 NX EXAT 1", "$-1"},
    {"SET {t}nx 8 XX EXAT 1", "+OK"},
    {"SET {t}nx 8 XX GET", "$-1"},
    {"SET {t}nx 8 XX", "$-1"},
    {"SET {t}nx 7 NX GET PX 30000", "$-1"},
    {"EXPIRE {t}nx -1 NX", ":0"},
    {"EXPIRE {t}nx -1 LT", ":1"},
    {"EXISTS {t}nx", ":0"},
    {"EXPIRE {t}none 60", ":0"},
    {"MSET {t}x 1 {t}y 2", "+OK"},
    {"MGET {t}x {t}none {t}y", "*3 $1 1 $-1 $1 2"},
    {"MGET {t}x", "*1 $1 1"},
    {"DEL {t}x", ":1"},
    {"UNLINK {t}x {t}y {t}none", ":1"},
    {"PUT {t}x 1", "+OK"},
    {"DELETE {t}x", ":1"},
    {"EXPIRE {t}new -1", ":1"},
    {"GET {t}new", "$-1"},
};
#define TALKS (sizeof talks / sizeof talks[0])

/* All of it in one write, or byte by byte. */
START_TEST(each_command_is_answered_as_if_it_were_alone)
{
    struct buf says = {0};
    struct buf hears = {0};
    buf_put_text(&says, "MULTI\n");
    buf_put_text(&hears, "+OK");
    for (size_t i = 0; i < TALKS; i++) {
        buf_printf(&says, "%s\n", talks[i].says);
        buf_put_text(&hears, " +QUEUED");
    }
    buf_put_text(&says, "EXEC\nGET {t}a\nTTL {t}e\nTTL {t}limit\n");
    buf_printf(&hears, " *%zu", TALKS);
    for (size_t i = 0; i < TALKS; i++) {
        buf_printf(&hears, " %s", talks[i].hears);
    }
    buf_put_text(&hears, " $2 10 :100 :60");
    size_t step = _i == 0 ? says.len : (size_t)_i;
    for (size_t at = 0; at < says.len; at += step) {
        guest_send(&guest, slice_of(says.data + at, says.len - at < step ? says.len - at : step));
    }
    ck_assert_str_eq(guest_hear(&guest), buf_text(&hears));
    buf_fini(&says);
    buf_fini(&hears);
}
END_TEST

START_TEST(a_transaction_has_its_place_in_a_pipeline)
{
    ck_assert_str_eq(ASK("SET {t}a 1\nMULTI\nINCR {t}a\nEXEC\nINCR {t}a\nMULTI\nEXEC\nGET {t}a\nMULTI\nGET "
                         "{t}a\nSET {t}b x\nEXEC\nGET {t}b\nMULTI\nPING\nEXEC\nPING"),
                     "+OK +OK +QUEUED *1 :2 :3 +OK *0 $1 3 +OK +QUEUED +QUEUED *2 $1 3 +OK $1 x +OK +QUEUED "
                     "*1 +PONG +PONG");
}
END_TEST

START_TEST(nobody_sees_a_part_of_it)
{
    for (int i = 0; i < 100; i++) {
        guest_send_text(&guest, "MULTI\nINCR {t}a\nINCR {t}b\nEXEC\n");
        guest_send_text(&other, "MGET {t}a {t}b\n");
        hall_pass(&hall, (uint64_t)i % 5);
    }
    guest_hear(&guest);
    hall_pass(&hall, 100);
    buf_put_u8(&other.heard, '\0');
    const char *at = (const char *)other.heard.data;
    unsigned seen = 0;
    for (long before = 0; (at = strstr(at, "*2\r\n")) != NULL; at += 4) {
        char *end = NULL;
        if (strncmp(at + 4, "$-1", 3) == 0) {
            continue;
        }
        long a = strtol(strstr(at + 5, "\r\n"), &end, 10);
        long b = strtol(strstr(end + 3, "\r\n"), NULL, 10);
        ck_assert_int_eq(a, b);
        ck_assert_int_ge(a, before);
        seen += a > before;
        before = a;
    }
    ck_assert_uint_gt(seen, 10);
    ck_assert_str_eq(ASK("MGET {t}a {t}b"), "*2 $3 100 $3 100");
}
END_TEST

START_TEST(what_cannot_be_queued_is_told_and_nothing_is_done)
{
    static const struct talk cases[] = {
        {"GET\n", "-ERR wrong number of arguments for 'get' command"},
        {"NOTHING\n", "-ERR unknown command 'NOTHING', with args beginning with: "},
        {"LPUSH l x\n", "-ERR unknown command 'LPUSH': values are strings, there are no lists"},
        {"APPEND {t}a x\n", "-ERR not in a transaction: 'append'" NOT_IN_MULTI},
        {"UNWATCH\n", "-ERR not in a transaction: 'unwatch'" NOT_IN_MULTI},
        {"SET {t}a x XX NX\n", "-ERR syntax error"},
        {"EXPIRE {t}a 1 NX XX\n", "-ERR NX and XX, GT or LT options at the same time are not compatible"},
        {"SET {t}a x EX 0\n", "-ERR invalid expire time in 'set' command"},
        {"INCRBY {t}a x\n", "-ERR value is not an integer or out of range"},
        {"MSET {t}a 1 {t}b\n", "-ERR wrong number of arguments for 'mset' command"},
        {"WATCH\n", "-ERR wrong number of arguments for 'watch' command"},
        {"DISCARD x\n", "-ERR wrong number of arguments for 'discard' command"},
    };
    char want[256];
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ASK("MULTI\nSET {t}a 1");
        ck_assert_str_eq(ask_lines(&guest, cases[i].says), cases[i].hears);
        snprintf(want, sizeof want, "+QUEUED %s $-1", ABORTED);
        ck_assert_str_eq(ASK("SET {t}a 2\nEXEC\nGET {t}a"), want);
    }
    ck_assert_str_eq(ASK("MULTI\nSET {t}a 1\nEXEC"), "+OK +QUEUED *1 +OK");
}
END_TEST

START_TEST(what_is_out_of_place_is_told_and_changes_nothing)
{
    ck_assert_str_eq(ASK("EXEC\nDISCARD\nUNWATCH"), "-ERR EXEC without MULTI -ERR DISCARD without MULTI +OK");
    ck_assert_str_eq(
        ASK("MULTI\nSET {t}a 1\nMULTI\nWATCH {t}a\nEXEC"),
        "+OK +QUEUED -ERR MULTI calls can not be nested -ERR WATCH inside MULTI is not allowed *1 +OK");
    ck_assert_str_eq(ASK("MULTI\nSET {t}a 2\nDISCARD\nGET {t}a"), "+OK +QUEUED +OK $1 1");
    ASK("NOTHING"); /* before MULTI */
    ck_assert_str_eq(ASK("MULTI\nGET {t}a\nEXEC"), "+OK +QUEUED *1 $1 1");
    ck_assert_str_eq(ASK("MULTI\nSET {t}a 2\nQUIT\nGET {t}a"), "+OK +QUEUED +OK");
    ck_assert_ptr_null(guest.stream);
}
END_TEST

START_TEST(an_incr_of_no_number_leaves_the_others_alone)
{
    ck_assert_str_eq(
        ASK("SET {t}a x\nMULTI\nINCR {t}a\nSET {t}b 9223372036854775807\nINCR {t}b\nSET {t}a 1\nINCR "
            "{t}a\nEXEC"),
        "+OK +OK +QUEUED +QUEUED +QUEUED +QUEUED +QUEUED *5 -ERR value is not an integer or out of range +OK "
        "-ERR increment or decrement would overflow +OK :2");
}
END_TEST

START_TEST(a_long_one_may_set_and_expire_each_key)
{
    struct buf says = {0};
    buf_put_text(&says, "MULTI\n");
    for (int i = 0; i < 256; i++) {
        buf_printf(&says, "SET {t}%d v NX\nEXPIRE {t}%d 60\n", i, i);
    }
    guest_send(&guest, buf_slice(&says));
    guest_hear(&guest);
    ck_assert_ptr_nonnull(strstr(ASK("EXEC"), "*512 +OK :1 +OK :1 "));
    ck_assert_str_eq(ASK("TTL {t}255"), ":60");
    buf_fini(&says);
}
END_TEST

START_TEST(keys_of_several_shards_are_refused_with_what_helps)
{
    const char *heard = ASK("MULTI\nMSET a 1 b 2 c 3 d 4 e 5 f 6\nEXEC\nEXISTS a b c d e f");
    ck_assert_msg(strncmp(heard, "+OK +QUEUED -CROSSSLOT a transaction has to be on one shard: ", 61) == 0,
                  "%s", heard);
    ck_assert_ptr_nonnull(strstr(heard, "A common {tag} in the keys puts them on one"));
    ck_assert_ptr_nonnull(strstr(heard, "pipeline(transaction=False) :0"));
    heard = ASK("WATCH a b c d e f\nMULTI\nPING\nEXEC");
    ck_assert_msg(strncmp(heard, "+OK +OK +QUEUED -CROSSSLOT ", 27) == 0, "%s", heard);
}
END_TEST

/* ---- WATCH -------------------------------------------------------------------------------------------- */

START_TEST(a_watched_key_that_changed_leaves_all_undone)
{
    static const struct {
        const char *before;
        const char *meanwhile; /* by another client */
        const char *hears;
    } cases[] = {
        {"DEL {t}k\n", "PING\n", "*1 +OK"},
        {"DEL {t}k\n", "SET {t}k 1\n", "*-1"},
        {"SET {t}k 1\n", "GET {t}k\n", "*1 +OK"},
        {"SET {t}k 1\n", "SET {t}k 1\n", "*-1"},
        {"SET {t}k 1\n", "INCR {t}k\n", "*-1"},
        {"SET {t}k 1\n", "DEL {t}k\n", "*-1"},
        {"SET {t}k 1\n", "SET {t}other 1\n", "*1 +OK"},
        {"SET {t}k 1\n", "DEL {t}k\nSET {t}k 1\n", "*-1"},
        {"SET {t}k 1\n", "MULTI\nSET {t}k 2\nEXEC\n", "*-1"},
        {"SET {t}k 1\n", "EXPIRE {t}k 100\n", "*1 +OK"}, /* its id stays */
        {"SET {t}k 1 EX 100\n", "PERSIST {t}k\n", "*1 +OK"},
        {"SET {t}k 1 PX 500\n", "PING\n", "*-1"}, /* and this one is over soon */
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ask_lines(&guest, cases[i].before);
        ck_assert_str_eq(ASK("WATCH {t}k {t}more"), "+OK");
        ask_lines(&other, cases[i].meanwhile);
        hall_pass(&hall, 1000);
        const char *heard = ASK("MULTI\nSET {t}done 1\nEXEC");
        ck_assert_msg(strcmp(heard + 12, cases[i].hears) == 0, "case %zu: %s", i, heard);
        ck_assert_str_eq(ASK("DEL {t}done"), cases[i].hears[1] == '1' ? ":1" : ":0");
        ck_assert_str_eq(ASK("MULTI\nSET {t}k 9\nEXEC"),
                         "+OK +QUEUED *1 +OK"); /* nothing is watched any more */
    }
}
END_TEST

START_TEST(to_read_keys_that_have_not_changed_undoes_nothing)
{
    ASK("SET {t}a 1\nSET {t}b 2\nSET {t}c 3\nWATCH {t}a {t}b");
    ck_assert_str_eq(ASK("GET {t}a\nGET {t}c\nMGET {t}b {t}c\nMULTI\nSET {t}a 4\nEXEC"),
                     "$1 1 $1 3 *2 $1 2 $1 3 +OK +QUEUED *1 +OK");
}
END_TEST

START_TEST(a_watch_that_is_refused_leaves_what_was_watched_as_it_was)
{
    struct buf many = {0};
    buf_put_text(&many, "WATCH");
    for (unsigned i = 0; i < TXN_COMPARES_MAX; i++) {
        buf_printf(&many, " {t}%u", i);
    }
    buf_put_text(&many, "\n");
    ASK("WATCH {t}k");
    ck_assert_str_eq(ask_lines(&guest, buf_text(&many)), "-ERR up to 128 keys can be watched");
    ck_assert_str_eq(ASK("SET {t}0 1\nMULTI\nGET {t}0\nEXEC"), "+OK +OK +QUEUED *1 $1 1");
    ASK("WATCH {t}k");
    ask_lines(&guest, buf_text(&many));
    ck_assert_str_eq(ASK("SET {t}k 1\nMULTI\nGET {t}0\nEXEC"), "+OK +OK +QUEUED *-1");
    buf_fini(&many);
}
END_TEST

START_TEST(what_the_same_client_does_counts_too)
{
    ck_assert_str_eq(ASK("WATCH {t}k\nSET {t}k 1\nMULTI\nGET {t}k\nEXEC"), "+OK +OK +OK +QUEUED *-1");
    ck_assert_str_eq(ASK("SET {t}k 2\nWATCH {t}k\nMULTI\nGET {t}k\nEXEC"), "+OK +OK +OK +QUEUED *1 $1 2");
    ck_assert_str_eq(ASK("WATCH {t}k\nSET {t}k 3\nWATCH {t}k\nMULTI\nEXEC"), "+OK +OK +OK +OK *-1");
}
END_TEST

START_TEST(who_forgets_what_he_watches_is_not_held_to_it)
{
    ck_assert_str_eq(ASK("WATCH {t}k\nSET {t}k 1\nUNWATCH\nMULTI\nGET {t}k\nEXEC"),
                     "+OK +OK +OK +OK +QUEUED *1 $1 1");
    ck_assert_str_eq(ASK("WATCH {t}k\nSET {t}k 2\nMULTI\nDISCARD\nMULTI\nGET {t}k\nEXEC"),
                     "+OK +OK +OK +OK +OK +QUEUED *1 $1 2");
    const char *heard = ASK("WATCH {t}k\nSET {t}k 3\nMULTI\nNOTHING\nEXEC\nMULTI\nGET {t}k\nEXEC");
    ck_assert_ptr_nonnull(strstr(heard, ABORTED " +OK +QUEUED *1 $1 3"));
}
END_TEST

/* The value that he would go by is gone, and no comparison could tell. */
START_TEST(a_missing_key_that_was_seen_in_between_has_changed)
{
    static const char *const reads[] = {"GET {t}k\n",
                                        "MGET {t}more {t}k\n",
                                        "EXISTS {t}k\n",
                                        "STRLEN {t}k\n",
                                        "GETDEL {t}k\n",
                                        "GETEX {t}k PERSIST\n",
                                        "SET {t}k 2 GET\n",
                                        "SETNX {t}k 2\n",
                                        "INCR {t}k\n",
                                        "PERSIST {t}k\n",
                                        "MSET {t}more 1 {t}k 2\n",
                                        "DEL {t}more {t}k\n",
                                        "DEL {t}a\nDEL {t}a\nGET {t}k\nDEL {t}a\n"};
    for (size_t i = 0; i < sizeof reads / sizeof reads[0]; i++) {
        ASK("SET {t}same 1\nWATCH {t}k {t}same");
        ask_lines(&other, "SET {t}k 1\n");
        ask_lines(&guest, reads[i]);
        ASK("GET {t}same");
        ask_lines(&other, "DEL {t}k\n");
        ck_assert_str_eq(ASK("MULTI\nSET {t}done 1\nEXEC\nGET {t}done"), "+OK +QUEUED *-1 $-1");
    }
}
END_TEST

/* The same, when the read and EXEC are sent at once: between them the key goes. */
START_TEST(what_is_seen_on_the_way_to_exec_counts)
{
    bool was_between = false;
    for (uint64_t ms = 0; ms < 60; ms++) {
        ASK("DEL {t}k {t}done\nWATCH {t}k");
        ask_lines(&other, "SET {t}k 1\n");
        guest_send_text(&guest, "GET {t}k\r\nMULTI\r\nSET {t}done 1\r\nEXEC\r\n");
        hall_pass(guest.hall, ms);
        guest_send_text(&other, "DEL {t}k\r\n");
        const char *heard = guest_hear(&guest);
        guest_hear(&other);
        was_between = was_between || strncmp(heard, "$1 1 ", 5) == 0;
        ck_assert_msg(strncmp(heard, "$1 1 ", 5) != 0 || strstr(heard, "*-1") != NULL, "%s", heard);
    }
    ck_assert(was_between);
}
END_TEST

START_TEST(version_3_has_a_null_for_what_was_not_done)
{
    ASK("HELLO 3");
    ck_assert_str_eq(ASK("WATCH {t}k\nSET {t}k 1\nMULTI\nGET {t}k\nEXEC"), "+OK +OK +OK +QUEUED _");
    ck_assert_str_eq(ASK("MULTI\nGET {t}none\nEXEC"), "+OK +QUEUED *1 _");
}
END_TEST

/* Read, add, and set if nobody was faster. */
static void add_one(struct guest *g, unsigned *done)
{
    char command[128];
    const char *value = ask_lines(g, "WATCH {t}n\nGET {t}n\n");
    long n = strstr(value, "$-1") != NULL ? 0 : strtol(strrchr(value, ' '), NULL, 10);
    snprintf(command, sizeof command, "MULTI\nSET {t}n %ld\nEXEC\n", n + 1);
    guest_send_text(g, command);
    *done += 1;
}

static unsigned count_lost(struct guest *g)
{
    return strstr(guest_hear(g), "*-1") != NULL;
}

START_TEST(two_who_count_with_watch_lose_nothing)
{
    unsigned tried = 0;
    unsigned lost = 0;
    char want[32];
    for (uint64_t i = 0; i < 60; i++) {
        add_one(&guest, &tried);
        hall_pass(&hall, i % 7);
        add_one(&other, &tried);
        lost += count_lost(&guest) + count_lost(&other);
    }
    int len = snprintf(want, sizeof want, "%u", tried - lost);
    snprintf(want, sizeof want, "$%d %u", len, tried - lost);
    ck_assert_str_eq(ASK("GET {t}n"), want);
}
END_TEST

START_TEST(a_key_that_cannot_be_read_is_not_watched_as_a_missing_one)
{
    world_kill(hall.world, 3, false);
    world_kill(hall.world, 4, false); /* some shards have a majority still */
    hall_pass(&hall, 3000);
    ck_assert_msg(strncmp(ASK("WATCH a b c d e f g h"), "-CLUSTERDOWN ", 13) == 0, "%s", guest.text);
}
END_TEST

START_TEST(without_a_quorum_nothing_is_watched_or_done)
{
    struct world *w = hall.world;
    ASK("SET {t}k 1\nREADONLY\nWATCH {t}k");
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    world_kill(w, 4, false);
    hall_pass(&hall, 2000);
    /* What READONLY would give may be older than what is watched. */
    ck_assert_msg(strncmp(ASK("GET {t}k"), "-CLUSTERDOWN ", 13) == 0, "%s", guest.text);
    ck_assert_msg(strncmp(ASK("MULTI\nGET {t}k\nEXEC"), "+OK +QUEUED -CLUSTERDOWN ", 25) == 0, "%s",
                  guest.text);
    ck_assert_msg(strncmp(ASK("WATCH {t}k"), "-CLUSTERDOWN ", 13) == 0, "%s", guest.text);
}
END_TEST

/* As the manual warns. */
START_TEST(a_watch_that_found_no_leader_guards_nothing)
{
    for (uint32_t node = 2; node <= 4; node++) {
        world_kill(hall.world, node, false);
    }
    hall_pass(&hall, 2000);
    ck_assert_msg(strncmp(ASK("WATCH {t}k"), "-CLUSTERDOWN ", 13) == 0, "%s", guest.text);
    for (uint32_t node = 2; node <= 4; node++) {
        world_start(hall.world, node);
    }
    hall_pass(&hall, 5000);
    ck_assert_str_eq(ask_lines(&other, "SET {t}k 1\n"), "+OK");
    ck_assert_str_eq(ASK("MULTI\nGET {t}k\nEXEC"), "+OK +QUEUED *1 $1 1");
}
END_TEST

/* ---- bounds ------------------------------------------------------------------------------------------- */

START_TEST(what_exec_keeps_until_its_answer_counts)
{
    for (uint32_t node = 2; node <= 4; node++) {
        world_kill(hall.world, node, false);
    }
    struct buf lines = {0};
    buf_put_text(&lines, "MULTI\nECHO ");
    memset(buf_extend(&lines, 50000), 'v', 50000);
    buf_put_text(&lines, "\nSET {t}k 1\nEXEC\n");
    guest_send(&guest, buf_slice(&lines));
    const struct conn *c = guest.at_door->owner;
    for (unsigned ms = 0; c->inflight == 0; ms++) { /* the network takes its time */
        ck_assert_uint_lt(ms, 1000);
        hall_pass(&hall, 1);
    }
    ck_assert_uint_gt(c->inflight_bytes, 50000);
    ck_assert_uint_gt(hall.door->router->message_bytes, 50000); /* also when its client is gone */
    buf_fini(&lines);
}
END_TEST

START_TEST(so_does_what_is_made_of_other_commands)
{
    struct buf lines = {0};
    net_sim_calm(hall.world->net); /* or each might be done before the next has come */
    for (unsigned i = 0; i < 4; i++) {
        buf_put_text(&lines, _i == 0 ? "SET k " : "APPEND k "); /* a bundle; a value that grows */
        memset(buf_extend(&lines, 10000), 'v', 10000);
        buf_put_u8(&lines, '\n');
    }
    guest_send(&guest, buf_slice(&lines));
    for (unsigned ms = 0; hall.door->router->message_bytes < 20000; ms++) {
        ck_assert_uint_lt(ms, 1000);
        hall_pass(&hall, 1);
    }
    buf_fini(&lines);
}
END_TEST

static void queue_value(struct guest *g, size_t bytes)
{
    struct buf value = {0};
    memset(buf_extend(&value, bytes), 'v', bytes);
    const struct slice words[] = {slice_str("SET"), slice_str("{t}k"), buf_slice(&value)};
    guest_command_words(g, 3, words);
    buf_fini(&value);
}

/* Alone, it would be two requests of the store, one after the other. */
START_TEST(a_command_that_a_transaction_cannot_have_whole_is_not_in_it)
{
    struct buf value = {0};
    memset(buf_extend(&value, 530000), 'v', 530000);
    const struct slice words[] = {slice_str("MSET"), slice_str("{t}a"), buf_slice(&value), slice_str("{t}b"),
                                  buf_slice(&value)};
    ASK("MULTI");
    guest_command_words(&guest, 5, words);
    ck_assert_str_eq(guest_hear(&guest),
                     "-ERR a transaction has up to 512 commands, as many keys, and 1048576 bytes");
    ck_assert_str_eq(ASK("EXEC\nEXISTS {t}a {t}b"), ABORTED " :0");
    buf_fini(&value);
}
END_TEST

/* Unlike a get it cannot make the whole answer too long. */
START_TEST(whether_keys_are_there_can_be_asked_beside_many_writes)
{
    struct buf says = {0};
    buf_put_text(&says, "MULTI\n");
    for (int i = 0; i < 300; i++) {
        buf_printf(&says, "SET {t}%d v\n", i);
    }
    buf_put_text(&says, "EXISTS {t}7 {t}8 {t}none\n");
    guest_send(&guest, buf_slice(&says));
    guest_hear(&guest);
    ck_assert_ptr_nonnull(strstr(ASK("EXEC"), "*301 +OK +OK "));
    ck_assert_str_eq(ASK("EXISTS {t}299"), ":1");
    buf_fini(&says);
}
END_TEST

static uint64_t quick_clock(void)
{
    static uint64_t now_ms;
    return now_ms += 10;
}

/* Looked at when it is queued, carried out and answered: for the answer alone the time is over. */
START_TEST(a_time_to_live_may_be_over_when_its_command_is_answered)
{
    door_set_clock(hall.door, quick_clock);
    ck_assert_str_eq(ASK("MULTI\nSET {t}new v PXAT 25 GET\nEXEC"), "+OK +QUEUED *1 $-1");
}
END_TEST

START_TEST(more_than_a_transaction_may_have_is_refused)
{
    struct buf lines = {0};
    ASK("MULTI");
    for (int i = 0; i < 512; i++) {
        buf_put_text(&lines, "GET {t}k\n");
    }
    guest_send(&guest, buf_slice(&lines));
    guest_hear(&guest);
    ck_assert_str_eq(ASK("PING\nEXEC"),
                     "-ERR a transaction has up to 512 commands, as many keys, and 1048576 bytes " ABORTED);
    buf_reset(&lines);
    buf_put_text(&lines, "MULTI\n");
    for (int i = 0; i < 257; i++) {
        buf_put_text(&lines, "SET {t}k 1\n");
    }
    buf_put_text(&lines, "GET {t}k\nEXEC\n");
    guest_send(&guest, buf_slice(&lines));
    ck_assert_ptr_nonnull(
        strstr(guest_hear(&guest), " -EXECABORT Transaction discarded: the body of this txn"));
    ASK("MULTI");
    queue_value(&guest, 600000);
    queue_value(&guest, 600000);
    ck_assert_str_eq(guest_hear(&guest), "+QUEUED -ERR a transaction has up to 1122304 bytes before EXEC");
    ck_assert_str_eq(ASK("EXEC"), ABORTED);
    buf_reset(&lines);
    buf_put_text(&lines, "WATCH");
    for (int i = 0; i < 129; i++) {
        buf_printf(&lines, " {t}%d", i);
    }
    buf_put_text(&lines, "\n");
    guest_send(&guest, buf_slice(&lines));
    ck_assert_str_eq(guest_hear(&guest), "-ERR up to 128 keys can be watched");
    buf_fini(&lines);
}
END_TEST

/* Clients that never send EXEC keep no more than so much of a node, and give it back when they go. */
START_TEST(transactions_that_never_end_have_a_bound)
{
    enum { CLIENTS = 80 };
    struct guest *clients = mem_zalloc(CLIENTS, sizeof *clients);
    unsigned refused = 0;
    for (int i = 0; i < CLIENTS; i++) {
        guest_call(&clients[i], &hall);
        guest_send_text(&clients[i], "MULTI\n");
        queue_value(&clients[i], 1000000);
        refused += strncmp(guest_hear(&clients[i]), "+OK -OOM ", 9) == 0;
    }
    ck_assert_uint_eq(refused, CLIENTS - (64u << 20) / 1000000);
    ck_assert_str_eq(ASK("MULTI\nSET {t}k 1\nEXEC"), "+OK +QUEUED *1 +OK"); /* a short one goes on */
    for (int i = 0; i < CLIENTS; i++) {
        guest_fini(&clients[i]);
    }
    ASK("MULTI");
    queue_value(&guest, 1000000);
    ck_assert_str_eq(guest_hear(&guest), "+QUEUED");
    mem_free(clients);
}
END_TEST

START_TEST(a_client_that_goes_in_any_state_leaves_nothing_behind)
{
    struct guest hasty;
    for (uint64_t wait = 0; wait < 60; wait += 2) {
        guest_call(&hasty, &hall);
        guest_send_text(&hasty,
                        "WATCH {t}a {t}b\nGET {t}a\nMULTI\nINCR {t}n\nMGET {t}a {t}b\nEXEC\nMULTI\nINCR "
                        "{t}n\nEXEC\nWATCH {t}a\nMULTI\nINCR {t}n\n");
        hall_pass(&hall, wait);
        hasty.stream->ops->close(hasty.stream, false);
        hasty.stream = NULL;
        guest_hear(&guest); /* all is over; the sanitizer looks for what was left */
        guest_fini(&hasty);
    }
    ck_assert_str_eq(ASK("PING"), "+PONG");
}
END_TEST

START_TEST(a_connection_says_what_it_has_queued)
{
    ASK("WATCH {t}k\nSET {t}k 1\nGET {t}k\nMULTI\nPING\nPING");
    const char *list = ask_lines(&other, "CLIENT LIST\n");
    ck_assert_msg(strstr(list, " flags=xd ") != NULL && strstr(list, " multi=2 ") != NULL, "%s", list);
    ck_assert_msg(strstr(list, " flags=N ") != NULL && strstr(list, " multi=-1 ") != NULL, "%s", list);
}
END_TEST

START_TEST(a_person_can_have_one_too)
{
    ck_assert_str_eq(ASK("GET {t}a\nMULTI\nSET {t}a 1\nGET {t}a\nEXEC\nWATCH {t}a\nSET {t}a 2\nMULTI\nEXEC"),
                     "NOT_FOUND OK QUEUED QUEUED OK 1 OK OK OK NOT_FOUND");
    ck_assert_str_eq(ASK("MULTI\nSET {t}a 3\nSET {t}a \"\nEXEC\nGET {t}a"),
                     "OK QUEUED ERR unbalanced quotes in request EXECABORT Transaction discarded because of "
                     "previous errors. 2");
}
END_TEST

Suite *resp_multi_suite(void)
{
    Suite *s = suite_create("resp_multi");
    TCase *t = tcase_create("resp_multi");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_loop_test(t, each_command_is_answered_as_if_it_were_alone, 0, 4);
    tcase_add_test(t, what_exec_keeps_until_its_answer_counts);
    tcase_add_loop_test(t, so_does_what_is_made_of_other_commands, 0, 2);
    tcase_add_test(t, a_transaction_has_its_place_in_a_pipeline);
    tcase_add_test(t, nobody_sees_a_part_of_it);
    tcase_add_test(t, what_cannot_be_queued_is_told_and_nothing_is_done);
    tcase_add_test(t, what_is_out_of_place_is_told_and_changes_nothing);
    tcase_add_test(t, an_incr_of_no_number_leaves_the_others_alone);
    tcase_add_test(t, a_long_one_may_set_and_expire_each_key);
    tcase_add_test(t, keys_of_several_shards_are_refused_with_what_helps);
    tcase_add_test(t, a_watched_key_that_changed_leaves_all_undone);
    tcase_add_test(t, to_read_keys_that_have_not_changed_undoes_nothing);
    tcase_add_test(t, a_watch_that_is_refused_leaves_what_was_watched_as_it_was);
    tcase_add_test(t, what_the_same_client_does_counts_too);
    tcase_add_test(t, who_forgets_what_he_watches_is_not_held_to_it);
    tcase_add_test(t, a_missing_key_that_was_seen_in_between_has_changed);
    tcase_add_test(t, what_is_seen_on_the_way_to_exec_counts);
    tcase_add_test(t, version_3_has_a_null_for_what_was_not_done);
    tcase_add_test(t, two_who_count_with_watch_lose_nothing);
    tcase_add_test(t, a_key_that_cannot_be_read_is_not_watched_as_a_missing_one);
    tcase_add_test(t, without_a_quorum_nothing_is_watched_or_done);
    tcase_add_test(t, a_watch_that_found_no_leader_guards_nothing);
    tcase_add_test(t, a_command_that_a_transaction_cannot_have_whole_is_not_in_it);
    tcase_add_test(t, whether_keys_are_there_can_be_asked_beside_many_writes);
    tcase_add_test(t, a_time_to_live_may_be_over_when_its_command_is_answered);
    tcase_add_test(t, more_than_a_transaction_may_have_is_refused);
    tcase_add_test(t, transactions_that_never_end_have_a_bound);
    tcase_add_test(t, a_client_that_goes_in_any_state_leaves_nothing_behind);
    tcase_add_test(t, a_connection_says_what_it_has_queued);
    tcase_add_test(t, a_person_can_have_one_too);
    suite_add_tcase(s, t);
    return s;
}
