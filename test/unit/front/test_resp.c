/* test_resp.c - Redis clients at the door of one node of a simulated cluster: what they are answered, in
 * which order, and what they cannot do. That the answers are those of Redis itself is shown by
 * test/integration/resp.sh, with the same commands. */
#include "unit/front/ask.h"
#include "unit/front/guest.h"
#include "unit/front/suites.h"
#include "front/door_internal.h"
#include "proto/value.h"
#include "shard/node_internal.h"

#include <stdio.h>
#include <stdlib.h>

static struct hall hall;
static struct guest guest;

static void setup(void)
{
    hall_open(&hall, running(4, 4), 1); /* one of four shards has no replica on node 1 */
    guest_call(&guest, &hall);
}

static void teardown(void)
{
    guest_fini(&guest);
    hall_close(&hall);
    world_free(hall.world);
}

#define ASK(command) guest_ask(&guest, command)

/* ---- answers ------------------------------------------------------------------------------------------ */

struct talk {
    const char *says;
    const char *hears;
};

static void check_talk(const struct talk *talks, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const char *heard = ASK(talks[i].says);
        ck_assert_msg(strcmp(heard, talks[i].hears) == 0, "%s: %s, not %s", talks[i].says, heard,
                      talks[i].hears);
    }
}
#define CHECK_TALK(talks) check_talk(talks, sizeof(talks) / sizeof(talks)[0])

START_TEST(json_that_came_over_http_is_its_text)
{
    static const struct talk talks[] = {
        {"GET j", "$1 5"}, {"STRLEN j", ":1"},         {"MGET j", "*1 $1 5"},  {"INCR j", ":6"},
        {"GET j", "$1 6"}, {"SET j 7 NX GET", "$1 6"}, {"APPEND j abc", ":4"}, {"GET j", "$4 6abc"},
    };
    const struct slice set[] = {slice_str("SET"), slice_str("j"), slice_str("5" VALUE_JSON_MARK)};
    guest_command_words(&guest, 3, set);
    ck_assert_str_eq(guest_hear(&guest), "+OK");
    CHECK_TALK(talks);
}
END_TEST

START_TEST(each_command_does_what_it_says)
{
    static const struct talk talks[] = {
        {"PING", "+PONG"},
        {"GET k", "$-1"},
        {"SET k v", "+OK"},
        {"get k", "$1 v"},
        {"SET k w NX", "$-1"},
        {"SET k w XX GET", "$1 v"},
        {"SET new w GET", "$-1"},
        {"SET new w NX GET", "$1 w"},
        {"SETNX k x", ":0"},
        {"GETSET k x", "$1 w"},
        {"STRLEN k", ":1"},
        {"APPEND k yz", ":3"},
        {"APPEND fresh yz", ":2"},
        {"GET k", "$3 xyz"},
        {"TYPE k", "+string"},
        {"TTL k", ":-1"},
        {"EXPIRE k 100", ":1"},
        {"TTL k", ":100"},
        {"SET k v KEEPTTL", "+OK"},
        {"APPEND k w", ":2"},
        {"PERSIST k", ":1"},
        {"PERSIST k", ":0"},
        {"EXPIRE k 10 GT", ":0"},
        {"EXPIRE k 10 XX", ":0"},
        {"EXPIRE k 10 nx", ":1"},
        {"EXPIRE k 9 GT", ":0"},
        {"PEXPIRE k 10001 GT", ":1"},
        {"PEXPIREAT k 1700000005000 XX LT", ":1"},
        {"TTL k", ":5"},
        {"PERSIST k", ":1"},
        {"GET k", "$2 vw"},
        {"EXPIREAT k 1700000050", ":1"},
        {"TTL k", ":50"},
        {"PEXPIREAT k 1699999999999", ":1"},
        {"EXISTS k", ":0"},
        {"PEXPIRE k 100", ":0"},
        {"SET k v PXAT 1700000050000", "+OK"},
        {"TTL k", ":50"},
        {"SET k v EXAT 1", "+OK"},
        {"GET k", "$-1"},
        {"GETDEL fresh", "$2 yz"},
        {"GETDEL fresh", "$-1"},
        {"SET k v EX 50", "+OK"},
        {"GETEX k", "$1 v"},
        {"TTL k", ":50"},
        {"GETEX k EX 100", "$1 v"},
        {"TTL k", ":100"},
        {"GETEX k PERSIST", "$1 v"},
        {"TTL k", ":-1"},
        {"GETEX k PXAT 1700000050000", "$1 v"},
        {"TTL k", ":50"},
        {"GETEX k EXAT 1", "$1 v"},
        {"GETEX k EX 100", "$-1"},
        {"INCR n", ":1"},
        {"DECRBY n 5", ":-4"},
        {"MSET a 1 b 2 c 3 d 4", "+OK"},
        {"MGET a b nope c a", "*5 $1 1 $1 2 $-1 $1 3 $1 1"},
        {"EXISTS a a nope b", ":3"},
        {"DEL a a nope b", ":2"},
        {"UNLINK c", ":1"},
        {"DBSIZE", ":3"},
        {"SCAN 0 MATCH n*", "*2 $1 0 *2 $1 n $3 new"},
        {"SCAN 0 TYPE list", "*2 $1 0 *0"},
        {"WAIT 5 100", ":1"},
        {"PUT k v", "+OK"},
        {"DELETE k", ":1"},
        {"ECHO hi", "$2 hi"},
        {"COMMAND DOCS STRLEN", "*2 $6 strlen *8 $7 summary $19 How long a value is $5 since $5 1.0.0 "
                                "$5 group $6 string $9 arguments *1 *4 $4 name $3 KEY $4 type $6 string"},
    };
    CHECK_TALK(talks);
}
END_TEST

START_TEST(what_cannot_be_done_is_told_in_the_words_of_redis)
{
    static const struct talk talks[] = {
        {"GET", "-ERR wrong number of arguments for 'get' command"},
        {"CLIENT SETNAME", "-ERR wrong number of arguments for 'client|setname' command"},
        {"CLIENT KILL x", "-ERR unknown subcommand 'KILL'; there are: getname id info list setinfo setname"},
        {"SET k v NX XX", "-ERR syntax error"},
        {"SET k v EX 0", "-ERR invalid expire time in 'set' command"},
        {"SET k v EX 9223372036854775807", "-ERR invalid expire time in 'set' command"},
        {"SET k v EX 3162240001", "-ERR invalid expire time in 'set' command"}, /* a second over 100 years */
        {"SET k v EX 1s", "-ERR value is not an integer or out of range"},
        {"SET k v", "+OK"},
        {"INCR k", "-ERR value is not an integer or out of range"},
        {"SET k 9223372036854775807", "+OK"},
        {"INCR k", "-ERR increment or decrement would overflow"},
        {"DECRBY k -9223372036854775808", "-ERR decrement would overflow"},
        {"GETEX k EX 0", "-ERR invalid expire time in 'getex' command"},
        {"GETEX k EX 10 PERSIST", "-ERR syntax error"},
        {"GETEX k KEEPTTL", "-ERR syntax error"},
        {"EXPIRE k 10 NX GT", "-ERR NX and XX, GT or LT options at the same time are not compatible"},
        {"EXPIRE k 10 GT XX LT", "-ERR GT and LT options at the same time are not compatible"},
        {"EXPIRE k x YY", "-ERR Unsupported option YY"},
        {"GET -", "-ERR a key has 1 to 4096 bytes"},
        {"MSET a 1 - 2", "-ERR a key has 1 to 4096 bytes"},
        {"SELECT 1", "-ERR DB index is out of range: there is database 0 alone"},
        {"LPUSH l x", "-ERR unknown command 'LPUSH': values are strings, there are no lists"},
        {"FROB a b", "-ERR unknown command 'FROB', with args beginning with: 'a' 'b' "},
        {"HELLO 4", "-NOPROTO unsupported protocol version"},
        {"CLIENT SETNAME 0123456789012345678901234567890123456789012345678901234567890123",
         "-ERR Client names have up to 63 bytes"},
        {"CLIENT SETNAME a\nb", "-ERR Client names cannot contain spaces, newlines or special characters."},
        {"SCAN 0 COUNT 0", "-ERR syntax error"},
        {"SCAN x", "-ERR invalid cursor"},
        {"SCAN 77", "-ERR invalid cursor: node n1 does not remember this one (any more): begin again with 0"},
        {"PING", "+PONG"}, /* and the connection goes on */
    };
    CHECK_TALK(talks);
}
END_TEST

START_TEST(a_name_ends_where_it_ends)
{
    const struct slice set[] = {slice_of("SET", 4), slice_str("k"), slice_str("v")};
    guest_command_words(&guest, 3, set);
    ck_assert_str_eq(guest_hear(&guest),
                     "-ERR unknown command 'SET\\x00', with args beginning with: 'k' 'v' ");
}
END_TEST

/* One of them would be a second's work for a megabyte. */
START_TEST(what_is_answered_at_once_takes_no_end_of_words)
{
    struct slice words[1025];
    words[0] = slice_str("COMMAND");
    words[1] = slice_str("INFO");
    for (size_t i = 2; i < 1025; i++) {
        words[i] = slice_str("nope");
    }
    guest_command_words(&guest, 1024, words);
    ck_assert(strncmp(guest_hear(&guest), "*1022 $-1 $-1", 13) == 0);
    guest_command_words(&guest, 1025, words);
    ck_assert_str_eq(guest_hear(&guest), "-ERR 'command' takes up to 1023 arguments");
}
END_TEST

/* More than one turn takes, and nothing to say to most of it. */
START_TEST(empty_lines_without_end_are_passed_over)
{
    struct buf lines = {0};
    memset(buf_extend(&lines, 100000), '\n', 100000);
    buf_put_text(&lines, "*1\r\n$4\r\nPING\r\n");
    guest_send(&guest, buf_slice(&lines));
    ck_assert_str_eq(guest_hear(&guest), "+PONG");
    buf_fini(&lines);
}
END_TEST

START_TEST(version_3_has_maps_and_a_null_from_the_answer_to_hello_on)
{
    guest_send_text(
        &guest,
        "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*2\r\n$5\r\nHELLO\r\n$1\r\n3\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n");
    ck_assert_str_eq(guest_hear(&guest),
                     "$-1 %7 $6 server $5 redis $7 version $5 7.0.0 $5 proto :3 $2 id :1 $4 mode "
                     "$7 cluster $4 role $6 master $7 modules *0 _");
    ck_assert_str_eq(ASK("CONFIG GET save"), "%1 $4 save $0 ");
    ck_assert_str_eq(ASK("HELLO 2 SETNAME me") + 4,
                     "$6 server $5 redis $7 version $5 7.0.0 $5 proto :2 $2 id :1 $4 "
                     "mode $7 cluster $4 role $6 master $7 modules *0");
    ck_assert_str_eq(ASK("CLIENT GETNAME"), "$2 me");
}
END_TEST

/* ---- order -------------------------------------------------------------------------------------------- */

/* Send all of it at once. */
static const char *ask_at_once(const char *const *commands, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        guest_command(&guest, commands[i]);
    }
    return guest_hear(&guest);
}
#define ASK_AT_ONCE(...)                                                                                     \
    ask_at_once((const char *const[]){__VA_ARGS__},                                                          \
                sizeof((const char *const[]){__VA_ARGS__}) / sizeof(char *))

START_TEST(commands_sent_at_once_see_what_those_before_them_did)
{
    ck_assert_str_eq(ASK_AT_ONCE("SET a 1", "GET a", "INCR a", "INCR a", "GET a", "DEL a", "GET a", "SET b 1",
                                 "PING", "MGET a b", "MSET a 5 b 6", "GET b", "EXISTS a b", "DEL a b",
                                 "MGET a b"),
                     "+OK $1 1 :2 :3 $1 3 :1 $-1 +OK +PONG *2 $-1 $1 1 +OK $1 6 :2 :2 *2 $-1 $-1");
}
END_TEST

START_TEST(a_command_that_fails_among_others_about_its_key_fails_alone)
{
    ck_assert_str_eq(
        ASK_AT_ONCE("SET a x", "INCR a", "SET a 5", "INCR a", "SET b x", "SET b 1", "INCR b", "DEL b",
                    "DEL b", "INCR b", "SET c 1", "SET c 2 XX GET", "SET c 3", "GET c"),
        "+OK -ERR value is not an integer or out of range +OK :6 +OK +OK :2 :1 :0 :1 +OK $1 1 +OK $1 3");
}
END_TEST

#define COUNTERS 6u

/* What one command after the other would give. */
struct model {
    long counts[COUNTERS]; /* 0: there is no such key */
    struct buf sent;
    struct buf want;
};

static void model_put_value(struct model *m, unsigned key)
{
    char text[24];
    int len = snprintf(text, sizeof text, "%ld", m->counts[key]);
    if (m->counts[key] == 0) {
        buf_put_text(&m->want, "$-1\r\n");
    } else {
        buf_printf(&m->want, "$%d\r\n%s\r\n", len, text);
    }
}

static void model_step(struct model *m, unsigned what, unsigned a, unsigned b)
{
    switch (what) {
    case 0:
        buf_printf(&m->sent, "*2\r\n$3\r\nGET\r\n$2\r\nk%u\r\n", a);
        model_put_value(m, a);
        break;
    case 1:
        buf_printf(&m->sent, "*3\r\n$3\r\nDEL\r\n$2\r\nk%u\r\n$2\r\nk%u\r\n", a, b);
        buf_printf(&m->want, ":%d\r\n", (m->counts[a] != 0) + (a != b && m->counts[b] != 0));
        m->counts[a] = 0;
        m->counts[b] = 0;
        break;
    case 2:
        buf_printf(&m->sent, "*3\r\n$4\r\nMGET\r\n$2\r\nk%u\r\n$2\r\nk%u\r\n", a, b);
        buf_put_text(&m->want, "*2\r\n");
        model_put_value(m, a);
        model_put_value(m, b);
        break;
    case 3:
        buf_printf(&m->sent, "*5\r\n$4\r\nMSET\r\n$2\r\nk%u\r\n$1\r\n5\r\n$2\r\nk%u\r\n$1\r\n7\r\n", a, b);
        buf_put_text(&m->want, "+OK\r\n");
        m->counts[a] = 5;
        m->counts[b] = 7;
        break;
    case 4:
        buf_put_text(&m->sent, "*1\r\n$6\r\nDBSIZE\r\n");
        int keys = 0;
        for (unsigned i = 0; i < COUNTERS; i++) {
            keys += m->counts[i] != 0;
        }
        buf_printf(&m->want, ":%d\r\n", keys);
        break;
    default:
        buf_printf(&m->sent, "*2\r\n$4\r\nINCR\r\n$2\r\nk%u\r\n", a);
        buf_printf(&m->want, ":%ld\r\n", ++m->counts[a]);
    }
}

/* Over a thousand commands about a few keys, sent at once. */
START_TEST(a_long_row_is_answered_as_one_after_the_other)
{
    struct rng rng = {.state = (uint64_t)_i};
    struct model m = {.sent = {0}};
    for (int i = 0; i < 1500; i++) {
        unsigned what = rng_below(&rng, 40) == 0 ? 4 : (unsigned)rng_below(&rng, 16);
        model_step(&m, what == 4 && _i % 2 == 0 ? 5 : what, (unsigned)rng_below(&rng, COUNTERS),
                   (unsigned)rng_below(&rng, COUNTERS));
    }
    guest_send(&guest, buf_slice(&m.sent));
    hall_settle(&hall);
    ck_assert_uint_eq(guest.heard.len, m.want.len);
    ck_assert(slice_eq(buf_slice(&guest.heard), buf_slice(&m.want)));
    buf_fini(&m.sent);
    buf_fini(&m.want);
}
END_TEST

START_TEST(a_row_of_plain_writes_to_one_key_shares_log_entries)
{
    struct buf row = {0}; /* sent at once: what trickles in has as many entries as commits fit between */
    ASK("SET k 1");
    uint64_t before = index_of(hall.world, "k");
    for (size_t i = 0; i < 25; i++) {
        buf_put_text(&row, "SET k 1\r\nINCR k\r\nEXPIRE k 100\r\nDEL k\r\n");
    }
    guest_send(&guest, buf_slice(&row));
    buf_fini(&row);
    guest_hear(&guest);
    ck_assert_uint_le(index_of(hall.world, "k"), before + 3);
}
END_TEST

START_TEST(two_who_append_at_once_lose_nothing)
{
    struct guest other;
    size_t a = 0;
    size_t b = 0;
    guest_call(&other, &hall);
    for (int i = 0; i < 20; i++) {
        guest_command(&guest, "APPEND k a");
        guest_command(&other, "APPEND k b");
    }
    guest_hear(&guest);
    const char *value = ASK("GET k");
    for (const char *at = strchr(value, ' '); *at != '\0'; at++) {
        a += *at == 'a';
        b += *at == 'b';
    }
    ck_assert_uint_eq(a, 20);
    ck_assert_uint_eq(b, 20);
    guest_fini(&other);
}
END_TEST

START_TEST(of_two_who_persist_at_once_one_took_the_time_away)
{
    struct guest other;
    guest_call(&other, &hall);
    ASK("SET k v EX 100");
    guest_command(&guest, "PERSIST k");
    guest_command(&other, "PERSIST k");
    guest_hear(&guest);
    guest_hear(&other);
    ck_assert_msg((strcmp(guest.text, ":1") == 0) != (strcmp(other.text, ":1") == 0), "%s and %s", guest.text,
                  other.text);
    ck_assert_str_eq(ASK("TTL k"), ":-1");
    guest_fini(&other);
}
END_TEST

START_TEST(a_connection_says_how_old_and_how_idle_it_is)
{
    struct guest other;
    struct guest silent;
    ASK("PING");
    hall_pass(&hall, 60000);
    guest_call(&other, &hall);
    guest_call(&silent, &hall); /* nobody knows what it speaks */
    const char *list = guest_ask(&other, "CLIENT LIST");
    ck_assert_msg(strstr(list, "id=0 ") == NULL, "%s", list);
    guest_fini(&silent);
    ck_assert_msg(strstr(list, " age=60 idle=60 ") != NULL, "%s", list);
    ck_assert_msg(strstr(list, " age=0 idle=0 ") != NULL, "%s", list);
    guest_fini(&other);
}
END_TEST

/* How many whole answers there are in bytes, and nothing else. */
static size_t count_answers(struct slice bytes)
{
    size_t answers = 0;
    size_t left = 0; /* values of the present one */
    const char *at = (const char *)bytes.data;
    const char *end = at + bytes.len;
    while (at < end) {
        char *rest = NULL;
        char type = *at;
        const char *line = memchr(at, '\n', (size_t)(end - at));
        ck_assert_ptr_nonnull(line);
        ck_assert_int_eq(line[-1], '\r');
        long n = strtol(at + 1, &rest, 10);
        answers += left == 0;
        left -= left > 0;
        ck_assert_msg(strchr("+-:_$=*~%", type) != NULL, "an answer begins with %c", type);
        if (type == '*' || type == '~' || type == '%') {
            left += n < 0 ? 0 : (size_t)n * (type == '%' ? 2 : 1);
        }
        at = line + 1 + ((type == '$' || type == '=') && n >= 0 ? n + 2 : 0);
    }
    ck_assert(at == end && left == 0);
    return answers;
}

/* Commands put together from their names, what may stand behind them, and what may not. */
START_TEST(whatever_is_asked_is_answered_once)
{
    static const char *const words[] = {
        "append",    "auth",
        "client",    "cluster",
        "command",   "config",
        "dbsize",    "decr",
        "decrby",    "del",
        "delete",    "echo",
        "exists",    "expire",
        "expireat",  "get",
        "getdel",    "getset",
        "hello",     "incr",
        "incrby",    "info",
        "mget",      "mset",
        "persist",   "pexpire",
        "ping",      "psetex",
        "pttl",      "put",
        "scan",      "readonly",
        "readwrite", "select",
        "set",       "setex",
        "setnx",     "strlen",
        "ttl",       "type",
        "unlink",    "wait",
        "multi",     "exec",
        "discard",   "watch",
        "unwatch",   "lpush",
        "nonsense",  "a",
        "b",         "c",
        "0",         "1",
        "-1",        "3",
        "2",         "10",
        "100000000", "ex",
        "px",        "exat",
        "nx",        "xx",
        "keepttl",   "match",
        "count",     "slots",
        "nodes",     "shards",
        "keyslot",   "myid",
        "docs",      "getkeys",
        "list",      "*",
        "[a",        "-",
        "default",   "setname",
        "id",        "9223372036854775807",
    };
    const size_t names = 49;
    struct rng rng = {.state = (uint64_t)_i};
    char command[256];
    for (int i = 0; i < 1000; i++) {
        size_t len = (size_t)snprintf(command, sizeof command, "%s", words[rng_below(&rng, names)]);
        for (uint64_t n = rng_below(&rng, 6); n > 0; n--) {
            const char *word = words[rng_below(&rng, sizeof words / sizeof words[0])];
            len += (size_t)snprintf(command + len, sizeof command - len, " %s", word);
        }
        guest_command(&guest, command);
    }
    hall_settle(&hall);
    ck_assert_ptr_nonnull(guest.stream);
    ck_assert_uint_eq(count_answers(buf_slice(&guest.heard)), 1000);
}
END_TEST

/* ---- SCAN --------------------------------------------------------------------------------------------- */

/* The cursor that guest.text has, and how many keys; each is marked in seen. */
static unsigned long read_page(bool *seen, size_t *n)
{
    unsigned long cursor = 0;
    const char *at = strstr(guest.text, "*2 $");
    ck_assert_msg(at != NULL && sscanf(at, "*2 $%*u %lu", &cursor) == 1, "%s", guest.text);
    for (at = strstr(at, " s"); at != NULL; at = strstr(at + 1, " s")) {
        unsigned long key = strtoul(at + 2, NULL, 10);
        ck_assert_uint_lt(key, 500);
        seen[key] = true;
        ++*n;
    }
    return cursor;
}

START_TEST(a_scan_sees_every_key_once_while_others_come_and_go)
{
    bool seen[500] = {false};
    size_t n = 0;
    unsigned long cursor = 0;
    char command[64];
    for (int i = 0; i < 500; i++) {
        snprintf(command, sizeof command, "SET s%03d v", i);
        guest_command(&guest, command);
    }
    guest_hear(&guest);
    do {
        snprintf(command, sizeof command, "SCAN %lu COUNT 70 MATCH s*", cursor);
        ASK(command);
        cursor = read_page(seen, &n);
        snprintf(command, sizeof command, "SET x%zu v", n);
        ASK(command);
    } while (cursor != 0);
    ck_assert_uint_eq(n, 500);
    for (int i = 0; i < 500; i++) {
        ck_assert_msg(seen[i], "s%03d", i);
    }
}
END_TEST

START_TEST(a_page_of_many_shards_has_a_key_for_each)
{
    teardown();
    hall_open(&hall, running(1, _i == 0 ? 8 : 32), 1);
    guest_call(&guest, &hall);
    put_noise(hall.world, 1, 100, 8);
    const char *page = ASK("SCAN 0 COUNT 2");
    ck_assert_msg(strstr(page, _i == 0 ? " *2 $" : " *32 $") != NULL, "%s", page);
}
END_TEST

/* ---- a cluster in trouble ----------------------------------------------------------------------------- */

START_TEST(without_a_quorum_writes_are_refused_and_readonly_goes_on)
{
    struct world *w = hall.world;
    ASK_AT_ONCE("SET a 1", "SET b 2", "SET c 3", "SET d 4");
    world_kill(w, 2, false);
    world_kill(w, 3, false);
    world_kill(w, 4, false);
    hall_pass(&hall, 2000);
    const char *heard = ASK("SET a 2");
    ck_assert_msg(strncmp(heard, "-CLUSTERDOWN ", 13) == 0, "%s", heard);
    ck_assert_msg(strncmp(ASK("DBSIZE"), "-CLUSTERDOWN ", 13) == 0, "%s", guest.text);
    ck_assert_str_eq(ASK("READONLY"), "+OK");
    unsigned found = 0;
    for (const char *key = "abcd"; *key != '\0'; key++) {
        char command[16];
        snprintf(command, sizeof command, "GET %c", *key);
        found += strncmp(ASK(command), "$1 ", 3) == 0; /* those of which there is a replica here */
    }
    ck_assert_uint_ge(found, 2);
    ASK("READWRITE");
    ck_assert_msg(strncmp(ASK("GET a"), "-CLUSTERDOWN ", 13) == 0, "%s", guest.text);
    ck_assert_str_eq(ASK("CLUSTER INFO") + 5,
                     "cluster_state:fail cluster_slots_assigned:16384 cluster_slots_ok:16384 "
                     "cluster_slots_pfail:0 cluster_slots_fail:0 cluster_known_nodes:4 "
                     "cluster_size:1 cluster_current_epoch:1 cluster_my_epoch:1 ");
    ck_assert_msg(strncmp(ASK("MGET a b"), "-CLUSTERDOWN ", 13) == 0, "%s", guest.text);
}
END_TEST

/* Its followers would count without what it has committed last. */
START_TEST(keys_are_not_counted_without_a_leader_that_is_frozen)
{
    struct world *w = hall.world;
    world_sleep(w, world_leader(w, 1) != 1 ? world_leader(w, 1) : world_leader(w, 2), 5000);
    ck_assert_msg(strncmp(ASK("DBSIZE"), "-CLUSTERDOWN ", 13) == 0, "%s", guest.text);
}
END_TEST

START_TEST(keys_are_counted_once_a_dead_leader_is_replaced)
{
    struct world *w = hall.world;
    ASK("MSET a 1 b 2 c 3 d 4");
    world_kill(w, world_leader(w, 1) != 1 ? world_leader(w, 1) : world_leader(w, 2), false);
    ck_assert_str_eq(ASK("DBSIZE"), ":4");
}
END_TEST

START_TEST(over_the_memory_limit_it_is_oom_and_deletes_go_on)
{
    struct router *r = hall.world->hosts[1].router;
    ASK_AT_ONCE("SET a 1", "SET b 1", "SET c 1");
    router_set_limits(r, &(struct router_limits){.memory = 1});
    ck_assert_msg(strncmp(ASK("SET d 1"), "-OOM ", 5) == 0, "%s", guest.text);
    ck_assert_msg(strncmp(ASK("MSET d 1 {d}e 2 {d}f 3"), "-OOM ", 5) == 0, "%s", guest.text);
    ck_assert_str_eq(ASK("DEL a b"), ":2");
    ck_assert_str_eq(ASK_AT_ONCE("GET c", "DEL c", "DEL c", "DEL c"), "$1 1 :1 :0 :0");
    guest_send_text(&guest, "GET c\nDEL c\nSET c 1\nDEL c\n"); /* the writes would be one entry */
    ck_assert_msg(strncmp(guest_hear(&guest), "$-1 :0 -OOM ", 12) == 0, "%s", guest.text);
    ck_assert_str_eq(strrchr(guest.text, ' '), " :0");
}
END_TEST

/* Clients go by the code, and OOM says that nothing was done. */
START_TEST(an_mset_that_only_some_shards_have_room_for_is_to_be_tried_again)
{
    struct world *w = hall.world;
    uint32_t full = world_leader(w, 1) != 1 ? world_leader(w, 1) : world_leader(w, 2);
    ASK("MSET a 1 b 1 c 1 d 1 e 1 f 1 g 1 h 1 i 1 j 1 k 1 l 1");
    router_set_limits(w->hosts[full].router, &(struct router_limits){.memory = 1});
    const char *heard = ASK("MSET a 2 b 2 c 2 d 2 e 2 f 2 g 2 h 2 i 2 j 2 k 2 l 2");
    ck_assert_str_eq(heard, "-TRYAGAIN some of the keys were changed, others not: limit reached");
    char command[64];
    char key[16];
    uint32_t shard = world_leader(w, 1) == full ? 1 : 2;
    snprintf(command, sizeof command, "MSET a 3 b 3 c 3 d 3 e 3 f 3 %s 3", key_in(w, shard, key));
    ck_assert_msg(strncmp(ASK(command), "-TRYAGAIN ", 10) == 0, "%s", guest.text); /* the last has no room */
}
END_TEST

/* ---- connections -------------------------------------------------------------------------------------- */

START_TEST(a_person_is_answered_in_lines)
{
    guest_send_text(&guest, "PUT k \"a b\"\nGET k\nDELETE k\r\nDELETE k\nGET k\nINCR n\nMGET n k\nPUT k a "
                            "b\nGET \"\nHELLO 3\nEXIT\n");
    ck_assert_str_eq(
        guest_hear(&guest),
        "OK a b OK NOT_FOUND NOT_FOUND 1 1 NOT_FOUND ERR wrong number of arguments for 'put' command "
        "(quote a value that has blanks) ERR unbalanced quotes in request NOPROTO unsupported protocol "
        "version");
    ck_assert_ptr_null(guest.stream);
}
END_TEST

START_TEST(what_begins_otherwise_is_answered_in_the_protocol_to_its_end)
{
    guest_send_text(&guest, "\r\nPING\r\nGET k\nPUT k v\nEXIT\n");
    ck_assert_str_eq(guest_hear(&guest), "+PONG $-1 +OK +OK");
    ck_assert_ptr_null(guest.stream);
}
END_TEST

START_TEST(bytes_that_are_no_request_end_the_connection_behind_all_answers)
{
    static const struct {
        const char *bytes;
        const char *heard;
    } cases[] = {
        {"GET / HTTP/1.1\r\nHost: x\r\n\r\n", ""},
        {"POST /SET/a HTTP/1.0\r\n\r\nSET a 1\r\n", ""},
        {"PING\r\nPOST x y\r\nPING\r\n", "+PONG"},
        {"\x16\x03\x01\x02", "-ERR Protocol error: expected '*', got '\\x16'"},
        {"*1\r\n$4\r\nPING\r\n*x", "+PONG -ERR Protocol error: invalid multibulk length"},
        {"*2\r\n$3\r\nGET\r\n$1\r\na\r\n*1\r\n$-1\r\n*1\r\n$4\r\nPING\r\n",
         "$-1 -ERR Protocol error: invalid bulk length"},
        {"*1\r\n$2000000\r\n", "-ERR Protocol error: too big request: allowed are up to 1122304 bytes"},
        {"PING \"\r\nPING\r\n", "-ERR Protocol error: unbalanced quotes in request"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        guest_fini(&guest);
        guest_call(&guest, &hall);
        guest_send_text(&guest, cases[i].bytes);
        const char *heard = guest_hear(&guest);
        ck_assert_msg(strcmp(heard, cases[i].heard) == 0, "case %zu: %s", i, heard);
        ck_assert_msg(guest.stream == NULL, "case %zu: it goes on", i);
    }
}
END_TEST

START_TEST(who_sends_nothing_more_still_hears_what_he_asked)
{
    guest_send_text(&guest, "SET a 1\r\nMGET a b\r\nGET a\r\nGE");
    while (hall.world->now_ms % 1000 != 999 && door_is_idle(hall.door)) {
        hall_pass(&hall, 1); /* until it has come */
    }
    ck_assert(guest.at_door->events->on_end(guest.at_door));
    ck_assert_str_eq(guest_hear(&guest), "+OK *2 $1 1 $-1 $1 1");
    ck_assert_ptr_null(guest.stream);
}
END_TEST

START_TEST(writes_of_several_clients_at_once_are_company_for_each_other)
{
    const struct node *node = hall.world->hosts[1].node;
    struct guest other;
    net_sim_calm(hall.world->net); /* what is sent at once comes at once */
    guest_call(&other, &hall);
    guest_send_text(&guest, "SET a 1\nSET b 1\nGET a\n");
    guest_send_text(&other, "GET b\n");
    guest_hear(&guest);
    hall_pass(&hall, 2 * NODE_COMPANY_MS);
    guest_ask(&other, "SET a 2");
    ck_assert_uint_eq(node->crowd_ms, 0);
    guest_send_text(&guest, "SET a 3\n");
    guest_send_text(&other, "SET b 3\n");
    guest_hear(&guest);
    guest_hear(&other);
    ck_assert_uint_gt(node->crowd_ms, 0);
    guest_fini(&other);
}
END_TEST

START_TEST(a_client_that_goes_leaves_nothing_behind)
{
    for (int wait = 0; wait < 60; wait += 3) {
        struct guest other;
        guest_call(&other, &hall);
        for (int i = 0; i < 20; i++) {
            guest_command(&other, "INCR n");
            guest_command(&other, "APPEND a x");
            guest_command(&other, "GET n");
            guest_command(&other, "INCR m"); /* these go as one */
        }
        guest_command(&other, "MSET a 1 b 2");
        guest_command(&other, "PING");
        hall_pass(&hall, (uint64_t)wait);
        other.stream->ops->close(other.stream, false);
        other.stream = NULL;
        guest_hear(&guest); /* all is over; the sanitizer looks for what was left */
        guest_fini(&other);
        ck_assert_uint_eq(hall.door->resp.keys.n, 0);
    }
    ck_assert_str_eq(ASK("PING"), "+PONG");
}
END_TEST

Suite *resp_suite(void)
{
    Suite *s = suite_create("resp");
    TCase *t = tcase_create("resp");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, json_that_came_over_http_is_its_text);
    tcase_add_test(t, each_command_does_what_it_says);
    tcase_add_test(t, what_cannot_be_done_is_told_in_the_words_of_redis);
    tcase_add_test(t, a_name_ends_where_it_ends);
    tcase_add_test(t, what_is_answered_at_once_takes_no_end_of_words);
    tcase_add_test(t, empty_lines_without_end_are_passed_over);
    tcase_add_test(t, version_3_has_maps_and_a_null_from_the_answer_to_hello_on);
    tcase_add_test(t, commands_sent_at_once_see_what_those_before_them_did);
    tcase_add_test(t, a_command_that_fails_among_others_about_its_key_fails_alone);
    tcase_add_loop_test(t, a_long_row_is_answered_as_one_after_the_other, 0, 8);
    tcase_add_test(t, a_row_of_plain_writes_to_one_key_shares_log_entries);
    tcase_add_test(t, two_who_append_at_once_lose_nothing);
    tcase_add_test(t, of_two_who_persist_at_once_one_took_the_time_away);
    tcase_add_test(t, a_connection_says_how_old_and_how_idle_it_is);
    tcase_add_loop_test(t, whatever_is_asked_is_answered_once, 0, 6);
    tcase_add_test(t, a_scan_sees_every_key_once_while_others_come_and_go);
    tcase_add_loop_test(t, a_page_of_many_shards_has_a_key_for_each, 0, 2);
    tcase_add_test(t, without_a_quorum_writes_are_refused_and_readonly_goes_on);
    tcase_add_test(t, keys_are_not_counted_without_a_leader_that_is_frozen);
    tcase_add_test(t, keys_are_counted_once_a_dead_leader_is_replaced);
    tcase_add_test(t, over_the_memory_limit_it_is_oom_and_deletes_go_on);
    tcase_add_test(t, an_mset_that_only_some_shards_have_room_for_is_to_be_tried_again);
    tcase_add_test(t, a_person_is_answered_in_lines);
    tcase_add_test(t, what_begins_otherwise_is_answered_in_the_protocol_to_its_end);
    tcase_add_test(t, bytes_that_are_no_request_end_the_connection_behind_all_answers);
    tcase_add_test(t, who_sends_nothing_more_still_hears_what_he_asked);
    tcase_add_test(t, writes_of_several_clients_at_once_are_company_for_each_other);
    tcase_add_test(t, a_client_that_goes_leaves_nothing_behind);
    suite_add_tcase(s, t);
    return s;
}
