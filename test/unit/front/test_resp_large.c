/* test_resp_large.c - Redis clients whose answers are large, or who take them slowly. */
#include "front/door_internal.h"
#include "front/router_internal.h"
#include "unit/front/ask.h"
#include "unit/front/guest.h"
#include "unit/front/suites.h"

#include <stdio.h>

static struct hall hall;
static struct guest guest;

static void setup(void)
{
    hall_open(&hall, running_large(1, 2), 1);
    guest_call(&guest, &hall);
}

static void teardown(void)
{
    guest_fini(&guest);
    hall_close(&hall);
    world_free(hall.world);
}

#define LARGE 900000u

static void put_large(char name)
{
    struct buf value = {0};
    memset(buf_extend(&value, LARGE), name, LARGE);
    struct slice words[] = {slice_str("SET"), slice_of(&name, 1), buf_slice(&value)};
    guest_command_words(&guest, 3, words);
    buf_fini(&value);
    ck_assert_str_eq(guest_hear(&guest), "+OK");
}

/* What is heard next is the value of that key. */
static size_t check_large(size_t at, char name)
{
    char head[16];
    size_t len = (size_t)snprintf(head, sizeof head, "$%u\r\n", LARGE);
    ck_assert_uint_ge(guest.heard.len, at + len + LARGE + 2);
    ck_assert(memcmp(guest.heard.data + at, head, len) == 0);
    ck_assert_int_eq(guest.heard.data[at + len], name);
    ck_assert_int_eq(guest.heard.data[at + len + LARGE - 1], name);
    return at + len + LARGE + 2;
}

/* The table of keys under way grows in the midst of it, and what waits there keeps its order. */
START_TEST(many_keys_under_way_have_buckets_enough_and_keep_their_order)
{
    enum { ROUNDS = 300 };
    struct buf text = {0};
    struct buf want = {0};
    unsigned bits = hall.door->resp.keys.bits;
    for (unsigned i = 1; i <= ROUNDS; i++) {
        buf_put_text(&text, "INCR n\r\nDEL");
        for (unsigned k = 0; k < ORDER_KEYS_MAX; k++) {
            buf_printf(&text, " {t}%u", i * ORDER_KEYS_MAX + k);
        }
        buf_put_text(&text, "\r\n");
        buf_printf(&want, ":%u\r\n:0\r\n", i);
    }
    guest_send(&guest, buf_slice(&text));
    hall_settle(&hall);
    ck_assert(slice_eq(buf_slice(&guest.heard), buf_slice(&want)));
    ck_assert_uint_gt(hall.door->resp.keys.bits, bits);
    ck_assert_uint_eq(hall.door->resp.keys.n, 0);
    buf_fini(&text);
    buf_fini(&want);
}
END_TEST

/* Thousands of them may have sent something long once, and be idle since. */
START_TEST(a_connection_at_rest_keeps_no_room_for_long_requests)
{
    const struct conn *c = guest.at_door->owner;
    guest_send_text(&guest, "*2\r\n$4\r\nECHO\r\n$50000\r\n");
    hall_pass(&hall, 100);
    for (int i = 0; i < 50; i++) {
        char piece[1001];
        memset(piece, 'e', 1000);
        piece[1000] = '\0';
        guest_send_text(&guest, piece);
    }
    hall_pass(&hall, 100);
    ck_assert_uint_ge(c->in.cap, 50000);
    guest_send_text(&guest, "\r\n");
    hall_settle(&hall);
    ck_assert_uint_gt(guest.heard.len, 50000);
    ck_assert_uint_eq(c->in.cap, 0);
}
END_TEST

START_TEST(values_beyond_one_answer_of_the_store_come_in_order)
{
    for (const char *key = "abcd"; *key != '\0'; key++) {
        put_large(*key);
    }
    guest_command(&guest, "GET a");
    guest_command(&guest, "MGET d nope b a c nope");
    guest_command(&guest, "PING");
    hall_settle(&hall);
    size_t at = check_large(0, 'a');
    ck_assert(memcmp(guest.heard.data + at, "*6\r\n", 4) == 0);
    at = check_large(at + 4, 'd');
    ck_assert(memcmp(guest.heard.data + at, "$-1\r\n", 5) == 0);
    at = check_large(at + 5, 'b');
    at = check_large(at, 'a');
    at = check_large(at, 'c');
    ck_assert(slice_eq(slice_of(guest.heard.data + at, guest.heard.len - at), slice_str("$-1\r\n+PONG\r\n")));
}
END_TEST

START_TEST(values_that_leave_in_pieces_wait_for_the_answers_before_them)
{
    put_large('a');
    put_large('b');
    guest_send_text(&guest, "APPEND c x\r\nMGET a b\r\nPING\r\n");
    guest.stream->ops->pause(guest.stream, true);
    hall_pass(&hall, 200);
    guest.stream->ops->pause(guest.stream, false);
    hall_pass(&hall, 500);
    ck_assert(slice_has_prefix(buf_slice(&guest.heard), slice_str(":1\r\n*2\r\n")));
    ck_assert_uint_eq(check_large(check_large(8, 'a'), 'b') + strlen("+PONG\r\n"), guest.heard.len);
}
END_TEST

START_TEST(a_write_of_very_many_keys_waits_for_the_reads_before_it)
{
    struct buf text = {0};
    put_large('a');
    buf_put_text(&text, "MGET a a a a a a a a a a a a\r\nDEL a");
    for (unsigned i = 0; i < ORDER_KEYS_MAX; i++) {
        buf_printf(&text, " {a}%u", i);
    }
    buf_put_text(&text, "\r\n");
    guest_send(&guest, buf_slice(&text));
    buf_fini(&text);
    guest.stream->ops->pause(guest.stream, true);
    hall_pass(&hall, 200);
    guest.stream->ops->pause(guest.stream, false);
    hall_settle(&hall);
    ck_assert_uint_gt(guest.heard.len, 12 * LARGE);
}
END_TEST

START_TEST(writes_to_one_key_that_are_too_long_together_are_done_one_by_one)
{
    struct buf text = {0};
    buf_printf(&text, "SET a 1\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$%u\r\n", VALUE_BYTES_MAX);
    memset(buf_extend(&text, VALUE_BYTES_MAX), 'a', VALUE_BYTES_MAX);
    buf_put_text(&text, "\r\nSET a 5\r\nINCR a\r\nGET a\r\n");
    guest.at_door->events->on_data(guest.at_door, buf_slice(&text));
    buf_fini(&text);
    ck_assert_str_eq(guest_hear(&guest), "+OK +OK +OK :6 $1 6");
}
END_TEST

/* Each answer is there at once, and waits for that to the write before it. */
START_TEST(who_does_not_read_is_not_read_and_goes_on_when_he_does)
{
    enum { ECHOES = 2 * CONN_OUTPUT_BYTES_MAX / LARGE };
    const struct conn *c = guest.at_door->owner;
    struct buf text = {0};
    buf_printf(&text, "SET a 1\r\n*2\r\n$4\r\nECHO\r\n$%u\r\n", LARGE);
    memset(buf_extend(&text, LARGE), 'e', LARGE);
    buf_put_text(&text, "\r\n");
    guest.stream->ops->pause(guest.stream, true);
    for (unsigned i = 0; i < ECHOES; i++) {
        guest_send(&guest, buf_slice(&text));
    }
    buf_fini(&text);
    hall_pass(&hall, 1000);
    ck_assert_uint_lt(c->in.len + c->waiting_bytes + door_unsent(c), CONN_OUTPUT_BYTES_MAX + 3 * LARGE);
    guest.stream->ops->pause(guest.stream, false);
    hall_pass(&hall, 1000);
    ck_assert_uint_eq(guest.heard.len, ECHOES * (LARGE + strlen("+OK\r\n$900000\r\n\r\n")));
}
END_TEST

/* A pipeline without end, cut where the network likes. */
START_TEST(who_is_always_in_the_middle_of_another_request_is_not_slow)
{
    guest_send_text(&guest, "PI");
    for (unsigned i = 0; i < 4; i++) {
        hall_pass(&hall, CONN_MESSAGE_MS / 2);
        guest_send_text(&guest, "NG\r\nPI");
    }
    ck_assert_str_eq(guest_hear(&guest), "+PONG +PONG +PONG +PONG");
}
END_TEST

/* Ask for a page, and count its keys. Returns the cursor. */
static unsigned long scan_page(unsigned long cursor, struct slice pattern, unsigned *found)
{
    char number[24];
    snprintf(number, sizeof number, "%lu", cursor);
    const struct slice words[] = {slice_str("SCAN"), slice_str(number),  slice_str("MATCH"),
                                  pattern,           slice_str("COUNT"), slice_str("100")};
    guest_command_words(&guest, 6, words);
    const char *at = guest_hear(&guest);
    ck_assert_msg(sscanf(at, "*2 $%*u %lu", &cursor) == 1, "%s", at);
    for (at = strstr(at, "key"); at != NULL; at = strstr(at + 1, "key")) {
        ++*found;
    }
    return cursor;
}

START_TEST(a_pattern_that_is_much_work_makes_pages_short_and_leaves_no_key_out)
{
    enum { KEYS = 20, CLASS = 10000 };
    struct buf text = {0};
    unsigned found = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        buf_printf(&text, "SET key%08u! v\r\n", i);
    }
    guest_send(&guest, buf_slice(&text));
    guest_hear(&guest);
    buf_reset(&text);
    buf_put_text(&text, "*[");
    memset(buf_extend(&text, CLASS), 'z', CLASS);
    buf_put_text(&text, "!]");
    unsigned long cursor = scan_page(0, buf_slice(&text), &found);
    ck_assert_uint_lt(found, KEYS);
    while (cursor != 0) {
        cursor = scan_page(cursor, buf_slice(&text), &found);
    }
    ck_assert_uint_eq(found, KEYS);
    char command[256];
    snprintf(command, sizeof command, "SET a%0200d v", 0); /* too much by itself: no page could get past it */
    guest_ask(&guest, command);
    const struct slice words[] = {slice_str("SCAN"), slice_str("0"), slice_str("MATCH"), buf_slice(&text)};
    guest_command_words(&guest, 4, words);
    ck_assert_str_eq(guest_hear(&guest), "-ERR this pattern takes too long to match");
    buf_fini(&text);
}
END_TEST

/* Here no time passes, so all are answered in one turn, as if by other nodes. */
START_TEST(a_turn_that_has_matched_enough_gives_empty_pages_that_go_on)
{
    enum { GUESTS = 100 };
    static struct guest many[GUESTS];
    struct buf pattern = {0};
    unsigned found = 0;
    unsigned empty = 0;
    ck_assert_str_eq(guest_ask(&guest, "SET {t}key-that-is-long-enough-to-take-many-steps! v"), "+OK");
    buf_printf(&pattern, "{t}*[%*s]", 10000, "!");
    const struct slice words[] = {slice_str("SCAN"), slice_str("0"), slice_str("MATCH"), buf_slice(&pattern)};
    for (unsigned i = 0; i < GUESTS; i++) {
        guest_call(&many[i], &hall);
        guest_command_words(&many[i], 4, words);
    }
    hall.world->now_ms += 100;
    while (net_sim_deliver(hall.world->net, hall.node)) { /* all arrive before the door has its turn */
    }
    for (unsigned i = 0; i < GUESTS; i++) {
        unsigned long cursor = 0;
        ck_assert_int_eq(sscanf(guest_hear(&many[i]), "*2 $%*u %lu", &cursor), 1);
        found += strstr(many[i].text, "key") != NULL;
        empty += cursor != 0;
        ck_assert(cursor == 0 || scan_page(cursor, buf_slice(&pattern), &found) == 0);
        guest_fini(&many[i]);
    }
    ck_assert_uint_gt(empty, 0);
    ck_assert_uint_eq(found, GUESTS);
    buf_fini(&pattern);
}
END_TEST

START_TEST(answers_that_have_no_room_are_made_when_there_is_some)
{
    put_large('a');
    put_large('b');
    size_t at = 0;
    for (int i = 0; i < 60; i++) {
        guest_command(&guest, i % 2 == 0 ? "GET a" : "GETSET b x");
        if (i % 2 != 0) {
            struct buf value = {0};
            memset(buf_extend(&value, LARGE), 'b', LARGE);
            struct slice words[] = {slice_str("SET"), slice_str("b"), buf_slice(&value)};
            guest_command_words(&guest, 3, words);
            buf_fini(&value);
        }
    }
    hall_settle(&hall);
    for (int i = 0; i < 30; i++) {
        at = check_large(at, 'a');
        at = check_large(at, 'b');
        ck_assert(memcmp(guest.heard.data + at, "+OK\r\n", 5) == 0);
        at += 5;
    }
    ck_assert_uint_eq(at, guest.heard.len);
}
END_TEST

/* More answers than a connection may hold, so some requests are not begun when the end comes. */
START_TEST(who_sends_nothing_more_and_reads_late_hears_everything)
{
    const uint32_t gets = 4000;
    struct buf all = {0};
    char value[4000];
    memset(value, 'v', sizeof value);
    struct slice words[] = {slice_str("SET"), slice_str("a"), slice_of(value, sizeof value)};
    guest_command_words(&guest, 3, words);
    guest_hear(&guest);
    guest.stream->ops->pause(guest.stream, true);
    for (uint32_t i = 0; i < gets; i++) {
        buf_put_text(&all, "*2\r\n$3\r\nGET\r\n$1\r\na\r\n");
    }
    guest_send(&guest, buf_slice(&all));
    hall_pass(&hall, 100);
    buf_fini(&all);
    ck_assert(guest.at_door->events->on_end(guest.at_door));
    hall_pass(&hall, 5000);
    guest.stream->ops->pause(guest.stream, false);
    for (int i = 0; i < 1000 && guest.stream != NULL; i++) {
        hall_pass(&hall, 10);
    }
    ck_assert_uint_eq(guest.heard.len, gets * (strlen("$4000\r\n") + sizeof value + 2));
    ck_assert_ptr_null(guest.stream);
}
END_TEST

/* The first is more than one answer of the store, and leaves in pieces as the client takes them; the second
 * would change what it reads. */
START_TEST(a_whole_command_that_waits_for_a_slow_reader_is_no_slow_message)
{
    struct slice many[1 + 70]; /* too many keys for a place of each in the order */
    put_large('a');
    put_large('b');
    many[0] = slice_str("MGET");
    for (int i = 1; i <= 70; i++) {
        many[i] = slice_str(i % 10 == 0 ? "a" : i % 10 == 5 ? "b" : "nope");
    }
    guest_command_words(&guest, 71, many);
    guest_command(&guest, "SET a 1");
    guest.stream->ops->pause(guest.stream, true);
    hall_pass(&hall, CONN_MESSAGE_MS + 5000);
    ck_assert(!door_is_idle(hall.door));
    guest.stream->ops->pause(guest.stream, false);
    hall_settle(&hall);
    ck_assert_ptr_nonnull(guest.stream);
    ck_assert_uint_gt(guest.heard.len, 14 * LARGE);
    ck_assert(slice_eq(slice_of(guest.heard.data + guest.heard.len - 5, 5), slice_str("+OK\r\n")));
}
END_TEST

/* Together they are twice what a link between nodes holds. */
START_TEST(large_values_from_another_node_come_one_after_the_other)
{
    enum { GETS = 2 * LINK_QUEUE_BYTES_MAX / LARGE };
    struct world *w = running_large(4, 1);
    uint32_t node = 1;
    while (node_replica(w->hosts[node].node, 1) != NULL) {
        node++;
    }
    hall_open(&hall, w, node);
    guest_call(&guest, &hall);
    put_large('a');
    for (unsigned i = 0; i < GETS; i++) {
        guest_command(&guest, "STRLEN a");
    }
    hall_settle(&hall);
    ck_assert_uint_eq(guest.heard.len, GETS * strlen(":900000\r\n"));
}
END_TEST

/* ---- many at once: the node has the least that its connections may take together ----------------------- */

enum { CROWD = 100 };
static struct guest crowd[CROWD];

static void crowd_call(unsigned n)
{
    router_set_limits(hall.door->router, &(struct router_limits){.memory = 2 * NODE_PART_BYTES_MIN});
    for (unsigned i = 0; i < n; i++) {
        guest_call(&crowd[i], &hall);
    }
}

static void crowd_fini(unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        guest_fini(&crowd[i]);
    }
    ck_assert_uint_eq(hall.door->taken_bytes, 0);
}

/* Each could have 8 MiB, which is more than the bound for all. A simulated stream counts 4 MiB at least. */
START_TEST(clients_that_read_late_get_less_at_a_time_and_lose_nothing)
{
    enum { READERS = 10, GETS = 10 };
    put_large('a');
    crowd_call(READERS);
    for (unsigned i = 0; i < READERS; i++) {
        crowd[i].stream->ops->pause(crowd[i].stream, true);
        for (unsigned k = 0; k < GETS; k++) {
            guest_command(&crowd[i], "GET a");
        }
        hall_pass(&hall, 200);
    }
    size_t unsent = 0;
    for (unsigned i = 0; i < READERS; i++) {
        unsent += crowd[i].at_door->unsent;
    }
    ck_assert_uint_gt(unsent, NODE_PART_BYTES_MIN / 2);
    ck_assert_uint_le(unsent, NODE_PART_BYTES_MIN);
    for (unsigned i = 0; i < READERS; i++) {
        crowd[i].stream->ops->pause(crowd[i].stream, false);
    }
    hall_settle(&hall);
    for (unsigned i = 0; i < READERS; i++) {
        ck_assert_uint_eq(crowd[i].heard.len, GETS * (LARGE + strlen("$900000\r\n\r\n")));
    }
    crowd_fini(READERS);
}
END_TEST

/* The share of each turns tight and loose all the time, while reads are put off and sent again. */
START_TEST(pipelines_of_long_and_short_answers_all_come_to_their_end)
{
    enum { READERS = 12, PAIRS = 12 };
    struct buf text = {0};
    put_large('a');
    for (unsigned k = 0; k < PAIRS; k++) {
        buf_put_text(&text, "*2\r\n$3\r\nGET\r\n$1\r\na\r\n*2\r\n$3\r\nGET\r\n$1\r\nb\r\n");
    }
    crowd_call(READERS);
    for (unsigned i = 0; i < READERS; i++) {
        guest_send(&crowd[i], buf_slice(&text));
    }
    buf_fini(&text);
    hall_pass(&hall, 10000);
    for (unsigned i = 0; i < READERS; i++) {
        ck_assert_uint_eq(crowd[i].heard.len, PAIRS * (LARGE + strlen("$900000\r\n\r\n$-1\r\n")));
    }
    crowd_fini(READERS);
}
END_TEST

/* The second SET waits for the first, and the router knows nothing of it. */
START_TEST(a_request_that_waits_at_the_door_counts_there)
{
    struct buf text = {0};
    buf_printf(&text, "SET a x\r\n*4\r\n$3\r\nSET\r\n$1\r\na\r\n$%u\r\n", LARGE);
    memset(buf_extend(&text, LARGE), 'a', LARGE);
    buf_put_text(&text, "\r\n$2\r\nNX\r\n");
    guest.at_door->events->on_data(guest.at_door, buf_slice(&text));
    buf_fini(&text);
    ck_assert_uint_gt(hall.door->taken_bytes, LARGE);
    hall_settle(&hall);
    ck_assert_uint_eq(hall.door->taken_bytes, 0);
}
END_TEST

/* It would be the second request of this MSET. */
START_TEST(a_value_that_is_too_large_keeps_the_whole_mset_from_being_done)
{
    struct buf value = {0};
    memset(buf_extend(&value, VALUE_BYTES_MAX + 1), 'v', VALUE_BYTES_MAX + 1);
    struct slice words[] = {slice_str("MSET"), slice_str("x"), slice_str("1"), slice_str("y"),
                            buf_slice(&value)};
    guest_command_words(&guest, 5, words);
    buf_fini(&value);
    const char *heard = guest_hear(&guest);
    ck_assert_msg(strstr(heard, "-ERR the value has 1048577 bytes") == heard, "%s", heard);
    guest_command(&guest, "EXISTS x y");
    ck_assert_str_eq(guest_hear(&guest), ":0");
}
END_TEST

START_TEST(a_full_connection_is_not_read_ahead)
{
    struct buf text = {0};
    for (unsigned i = 0; i <= CONN_INFLIGHT_MAX; i++) {
        buf_printf(&text, "*2\r\n$3\r\nGET\r\n$4\r\n%04u\r\n", i);
    }
    guest.at_door->events->on_data(guest.at_door, buf_slice(&text));
    buf_fini(&text);
    ck_assert(((const struct conn *)guest.at_door->owner)->paused);
    hall_settle(&hall);
    ck_assert_uint_eq(guest.heard.len, (CONN_INFLIGHT_MAX + 1) * strlen("$-1\r\n"));
}
END_TEST

START_TEST(of_too_many_half_sent_requests_the_oldest_are_closed)
{
    struct buf half = {0};
    buf_printf(&half, "*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$%u\r\n", LARGE);
    memset(buf_extend(&half, LARGE), 'b', LARGE);
    crowd_call(CROWD);
    for (unsigned i = 0; i < CROWD; i++) {
        guest_send(&crowd[i], buf_slice(&half));
        hall_pass(&hall, 100);
    }
    buf_fini(&half);
    unsigned closed = 0;
    while (closed < CROWD && crowd[closed].stream == NULL) {
        closed++;
    }
    ck_assert_uint_le((CROWD - closed) * LARGE, NODE_PART_BYTES_MIN);
    ck_assert_uint_ge((CROWD - closed) * LARGE, NODE_PART_BYTES_MIN - 2 * LARGE);
    ck_assert_uint_eq(hall.door->evictions, closed);
    put_large('a'); /* it has the oldest connection, and is served */
    guest_send_text(&crowd[CROWD - 1], "\r\n");
    ck_assert_str_eq(guest_hear(&crowd[CROWD - 1]), "+OK");
    crowd_fini(CROWD);
}
END_TEST

/* Answers to writes cannot be put off, and here all come in one turn, before any stream is gone. */
START_TEST(a_client_that_is_closed_for_its_memory_holds_no_answers_meanwhile)
{
    put_large('a');
    crowd_call(CROWD);
    router_set_limits(hall.door->router, &(struct router_limits){.memory = 8 * NODE_PART_BYTES_MIN});
    hall.world->hosts[1].write_ms = 200;
    for (unsigned i = 0; i < CROWD; i++) {
        guest_command(&crowd[i], "GETEX a PERSIST");
    }
    hall_pass(&hall, 100);
    while (hall.door->evictions == 0) {
        ck_assert(world_step(hall.world, 60000));
    }
    size_t bytes = 0;
    for (struct link *item = hall.door->conns.next; item != &hall.door->conns; item = item->next) {
        bytes += CONTAINER(item, struct conn, link)->out.len;
    }
    ck_assert_uint_le(bytes, NODE_PART_BYTES_MIN);
    crowd_fini(CROWD);
}
END_TEST

/* A connection that is gone leaves its requests behind, so they have a bound of their own. */
START_TEST(long_requests_over_their_bound_are_refused_and_short_ones_taken)
{
    enum { CALLS = 80, TAKEN = NODE_PART_BYTES_MIN >> 20 };
    static struct asked calls[1 + CALLS];
    crowd_call(0);
    for (unsigned i = 0; i <= CALLS; i++) {
        calls[i] = (struct asked){
            .call = {.request = put("k", "v"), .cb = asked_done, .message_bytes = i == 0 ? 0 : 1u << 20}};
        router_submit(hall.door->router, &calls[i].call);
    }
    hall_pass(&hall, 1000);
    for (unsigned i = 0; i <= CALLS; i++) {
        ck_assert(calls[i].done);
        ck_assert_int_eq(calls[i].reply.err, i == 0 || i > CALLS - TAKEN ? DKV_OK : DKV_LIMIT);
    }
}
END_TEST

#define LONG_KEYS (3 * MGET_KEYS_MAX)
#define LONG_KEY  "k%040u" /* a command with all of them is a long request */

/* Each has its name for a value. Returns the bytes of the whole answer. */
static size_t put_long_keys(struct buf *mget)
{
    struct buf mset = {0};
    buf_printf(&mset, "*%u\r\n$4\r\nMSET\r\n", 1 + 2 * LONG_KEYS);
    buf_printf(mget, "*%u\r\n$4\r\nMGET\r\n", 1 + LONG_KEYS);
    for (unsigned i = 0; i < LONG_KEYS; i++) {
        buf_printf(&mset, "$41\r\n" LONG_KEY "\r\n$41\r\n" LONG_KEY "\r\n", i, i);
        buf_printf(mget, "$41\r\n" LONG_KEY "\r\n", i);
    }
    guest_send(&guest, buf_slice(&mset));
    buf_fini(&mset);
    ck_assert_str_eq(guest_hear(&guest), "+OK");
    return strlen("*3000\r\n") + LONG_KEYS * (strlen("$41\r\n\r\n") + 41);
}

static uint64_t requests_answered(void)
{
    uint64_t n = 0;
    for (size_t code = 0; code < TALLY_CODES; code++) {
        n += hall.door->router->tally.answered[PROTO_RESP][OP_MGET][code];
        n += hall.door->router->tally.answered[PROTO_RESP][OP_GET][code];
    }
    return n;
}

START_TEST(an_mget_that_a_busy_node_refuses_is_refused_whole_and_once)
{
    struct buf mget = {0};
    (void)put_long_keys(&mget);
    struct router *r = hall.door->router;
    uint64_t *taken = _i == 0 ? &r->message_bytes : &r->gathered_bytes;
    *taken += UINT64_MAX / 2;
    guest_send(&guest, buf_slice(&mget));
    buf_fini(&mget);
    ck_assert_str_eq(guest_hear(&guest),
                     _i == 0 ? "-TRYAGAIN too many requests are waiting at this node"
                             : "-TRYAGAIN too many long answers are being put together at this node");
    ck_assert_uint_eq(requests_answered(), 1);
    *taken -= UINT64_MAX / 2;
}
END_TEST

START_TEST(an_mget_that_is_cut_already_goes_on_in_few_short_requests)
{
    struct buf mget = {0};
    size_t bytes = put_long_keys(&mget);
    guest.at_door->events->on_data(guest.at_door, buf_slice(&mget));
    while (requests_answered() == 0) {
        (void)router_turn(hall.door->router);
        node_turn(router_node(hall.door->router));
    }
    hall.door->router->gathered_bytes += UINT64_MAX / 2;
    hall_settle(&hall);
    hall.door->router->gathered_bytes -= UINT64_MAX / 2;
    ck_assert_uint_eq(guest.heard.len, bytes);
    size_t values = bytes - strlen("*3000\r\n"); /* the keys, as they were asked */
    ck_assert_mem_eq(guest.heard.data + bytes - values, mget.data + mget.len - values, values);
    buf_fini(&mget);
    ck_assert_uint_gt(requests_answered(), 3);
    ck_assert_uint_lt(requests_answered(), 100);
}
END_TEST

Suite *resp_large_suite(void)
{
    Suite *s = suite_create("resp_large");
    TCase *t = tcase_create("resp_large");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, many_keys_under_way_have_buckets_enough_and_keep_their_order);
    tcase_add_test(t, a_connection_at_rest_keeps_no_room_for_long_requests);
    tcase_add_test(t, values_beyond_one_answer_of_the_store_come_in_order);
    tcase_add_test(t, values_that_leave_in_pieces_wait_for_the_answers_before_them);
    tcase_add_test(t, a_write_of_very_many_keys_waits_for_the_reads_before_it);
    tcase_add_test(t, writes_to_one_key_that_are_too_long_together_are_done_one_by_one);
    tcase_add_test(t, who_does_not_read_is_not_read_and_goes_on_when_he_does);
    tcase_add_test(t, who_is_always_in_the_middle_of_another_request_is_not_slow);
    tcase_add_test(t, a_pattern_that_is_much_work_makes_pages_short_and_leaves_no_key_out);
    tcase_add_test(t, a_turn_that_has_matched_enough_gives_empty_pages_that_go_on);
    tcase_add_test(t, answers_that_have_no_room_are_made_when_there_is_some);
    tcase_add_test(t, who_sends_nothing_more_and_reads_late_hears_everything);
    tcase_add_test(t, a_whole_command_that_waits_for_a_slow_reader_is_no_slow_message);
    tcase_add_test(t, clients_that_read_late_get_less_at_a_time_and_lose_nothing);
    tcase_add_test(t, pipelines_of_long_and_short_answers_all_come_to_their_end);
    tcase_add_test(t, a_request_that_waits_at_the_door_counts_there);
    tcase_add_test(t, a_value_that_is_too_large_keeps_the_whole_mset_from_being_done);
    tcase_add_test(t, a_full_connection_is_not_read_ahead);
    tcase_add_test(t, of_too_many_half_sent_requests_the_oldest_are_closed);
    tcase_add_test(t, a_client_that_is_closed_for_its_memory_holds_no_answers_meanwhile);
    tcase_add_test(t, long_requests_over_their_bound_are_refused_and_short_ones_taken);
    tcase_add_loop_test(t, an_mget_that_a_busy_node_refuses_is_refused_whole_and_once, 0, 2);
    tcase_add_test(t, an_mget_that_is_cut_already_goes_on_in_few_short_requests);
    suite_add_tcase(s, t);
    t = tcase_create("elsewhere");
    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, NULL, teardown);
    tcase_add_test(t, large_values_from_another_node_come_one_after_the_other);
    suite_add_tcase(s, t);
    return s;
}
