/* test_once.c - identities of writes: numbers, time, and a store that applies each once. */
#include "rig.h"
#include "suites.h"

#include "base/mem.h"
#include "base/reader.h"
#include "lib/asserts.h"
#include "proto/native.h"
#include "proto/txn.h"

#include <stdlib.h>

static void probe_start(struct rig *r, struct probe *p, const struct request *req)
{
    struct request keyed = *req;
    keyed.key = slice_str("key");
    rig_call(r, p, keyed);
}

static void probe_put(struct rig *r, struct probe *p, uint32_t timeout_ms)
{
    probe_start(r, p, &(struct request){.op = OP_PUT, .timeout_ms = timeout_ms});
}

static void once_init(struct rig *r, size_t endpoints)
{
    rig_init(r, endpoints, false);
    r->knows_once = true;
    r->once = true;
}

/* ---- numbers ------------------------------------------------------------------------------------------ */

#define CALLS 4

/* What was sent last of each sequence. */
struct seen {
    struct rig_sent by_sequence[8192];
};

static void seen_on_request(struct rig *r, const struct rig_sent *sent, const struct request *req)
{
    struct seen *seen = r->ctx;
    (void)req;
    seen->by_sequence[sent->write.sequence % 8192] = *sent;
}

START_TEST(the_lowest_unanswered_is_that_of_the_first_open_call_whatever_the_order_of_answers)
{
    static const struct {
        unsigned answered[CALLS]; /* sequences, in order; 0: no more */
        uint64_t lowest;          /* then */
    } cases[] = {
        {{0}, 1}, {{1}, 2}, {{4}, 1}, {{2, 3}, 1}, {{2, 3, 1}, 4}, {{4, 3, 2, 1}, 5}, {{1, 2, 4}, 3},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        static struct seen seen;
        struct probe calls[CALLS + 1];
        struct rig r;
        once_init(&r, 1);
        r.on_request = seen_on_request;
        r.ctx = &seen;
        for (size_t k = 0; k < CALLS; k++) {
            probe_put(&r, &calls[k], 0);
        }
        rig_come_up(&r);
        rig_tick(&r);
        for (size_t k = 0; k < CALLS && cases[i].answered[k] != 0; k++) {
            rig_answer(&r, &seen.by_sequence[cases[i].answered[k]], DKV_OK);
        }
        probe_put(&r, &calls[CALLS], 0);
        rig_tick(&r);
        ck_assert_uint_eq(r.last.write.sequence, CALLS + 1);
        ck_assert_msg(r.last.write.lowest_unanswered == cases[i].lowest, "case %zu: %llu", i,
                      (unsigned long long)r.last.write.lowest_unanswered);
        rig_fini(&r);
    }
}
END_TEST

START_TEST(a_call_that_ended_without_an_answer_is_never_asked_again)
{
    struct rig r;
    struct probe first;
    struct probe second;
    once_init(&r, 1);
    probe_put(&r, &first, 100);
    rig_come_up(&r);
    rig_pass(&r, 100);
    ck_assert_int_eq(first.err, DKV_UNKNOWN);
    probe_put(&r, &second, 0);
    rig_come_up(&r); /* the mute connection was left */
    rig_tick(&r);
    ck_assert_uint_eq(r.last.write.sequence, 2);
    ck_assert_uint_eq(r.last.write.lowest_unanswered, 2);
    rig_fini(&r);
}
END_TEST

START_TEST(no_write_begins_that_a_shard_would_have_no_room_for)
{
    enum { MANY = CLIENT_ANSWERS_MAX + 10 };
    static struct probe calls[MANY];
    static struct seen seen;
    struct rig r;
    once_init(&r, 1);
    r.on_request = seen_on_request;
    r.ctx = &seen;
    for (size_t i = 0; i < MANY; i++) {
        probe_put(&r, &calls[i], 0);
    }
    rig_come_up(&r);
    rig_tick(&r);
    struct rig_sent first = seen.by_sequence[1];
    for (uint64_t sequence = 2; sequence <= CLIENT_ANSWERS_MAX; sequence++) {
        rig_tick(&r);
        rig_answer(&r, &seen.by_sequence[sequence], DKV_OK);
    }
    rig_tick(&r);
    ck_assert_uint_eq(r.last.write.sequence, CLIENT_ANSWERS_MAX);
    struct probe read;
    probe_start(&r, &read, &(struct request){.op = OP_GET});
    unsigned before = r.requests;
    rig_tick(&r);
    ck_assert_uint_eq(r.requests, before + 1); /* it holds up writes alone */
    rig_answer(&r, &first, DKV_OK);
    rig_tick(&r);
    ck_assert_uint_eq(r.last.write.sequence, MANY);
    ck_assert_uint_eq(r.last.write.lowest_unanswered, CLIENT_ANSWERS_MAX + 1);
    rig_fini(&r);
}
END_TEST

START_TEST(a_request_that_brings_an_identity_keeps_it)
{
    struct rig r;
    struct probe own;
    struct probe other;
    const struct write_id id = {.client = "somebody else", .sequence = 7, .lowest_unanswered = 3};
    once_init(&r, RIG_ENDPOINTS);
    probe_put(&r, &other, 0);
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    probe_start(&r, &own, &(struct request){.op = OP_PUT, .id = id});
    rig_tick(&r);
    for (unsigned copies = 0; copies < 2; copies++) {
        ck_assert_int_eq(memcmp(r.last.write.client, id.client, sizeof id.client), 0);
        ck_assert_uint_eq(r.last.write.sequence, 7);
        ck_assert_uint_eq(r.last.write.lowest_unanswered, 3);
        ck_assert_uint_gt(r.last.until, rig_node_ms(&r));
        rig_close(&r, r.last.conn, "broken");
        rig_come_up(&r);
        rig_pass(&r, BACKOFF_MAX_MS);
    }
    rig_fini(&r);
}
END_TEST

START_TEST(a_write_with_the_callers_identity_does_not_wait_for_room_among_the_clients_own)
{
    struct rig r;
    struct probe p;
    const struct write_id id = {.client = "somebody else", .sequence = 1000000, .lowest_unanswered = 1000000};
    once_init(&r, 1);
    probe_start(&r, &p, &(struct request){.op = OP_PUT, .id = id});
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    ck_assert_uint_eq(r.last.write.sequence, id.sequence);
    rig_fini(&r);
}
END_TEST

/* What is left unanswered at the deadline counts as unknown: so nothing is sent that will be. */
START_TEST(a_write_refused_by_every_node_until_the_deadline_is_unavailable)
{
    static const uint32_t timeouts[] = {100, 1000, 5000};
    for (size_t i = 0; i < sizeof timeouts / sizeof timeouts[0]; i++) {
        struct rig r;
        struct probe p;
        once_init(&r, RIG_ENDPOINTS);
        probe_put(&r, &p, timeouts[i]);
        while (p.fired == 0) {
            if (rig_until_dial(&r)) {
                rig_connect(&r, r.last_dialed);
                rig_greet(&r, r.last_dialed, RIG_CLUSTER);
            }
            if (p.fired == 0 && rig_until_request(&r)) {
                uint64_t takes_ms = r.last.timeout_ms < 300 ? r.last.timeout_ms : 300;
                r.now_ms += takes_ms + 2; /* and the way back */
                rig_answer(&r, &r.last, DKV_UNAVAILABLE);
            }
        }
        ck_assert_int_eq(p.err, DKV_UNAVAILABLE);
        rig_fini(&r);
    }
}
END_TEST

/* Only that would turn a certain "not applied" into an unknown outcome. */
START_TEST(just_before_the_deadline_all_is_sent_again_but_a_write_that_is_known_not_to_be_applied)
{
    static const struct {
        enum op op;
        dkv_err answer;
        unsigned requests;
        dkv_err end;
    } cases[] = {
        {OP_PUT, DKV_UNAVAILABLE, 1, DKV_UNAVAILABLE},
        {OP_PUT, DKV_UNKNOWN, 2, DKV_UNKNOWN},
        {OP_GET, DKV_UNAVAILABLE, 2, DKV_UNAVAILABLE},
        {OP_TRANSFER, DKV_UNAVAILABLE, 1, DKV_UNAVAILABLE},
    };
    struct rig r;
    struct probe p;
    once_init(&r, 1);
    probe_start(&r, &p, &(struct request){.op = cases[_i].op});
    rig_come_up(&r);
    rig_pass(&r, RIG_TIMEOUT - BACKOFF_LAST_MS / 2);
    rig_answer(&r, &r.last, cases[_i].answer);
    rig_pass(&r, BACKOFF_LAST_MS);
    ck_assert_uint_eq(r.requests, cases[_i].requests);
    ck_assert_int_eq(p.err, cases[_i].end);
    rig_fini(&r);
}
END_TEST

/* No shard has to remember it. */
START_TEST(a_transfer_in_doubt_has_all_of_its_time)
{
    struct rig r;
    struct probe p;
    once_init(&r, 1);
    probe_start(&r, &p, &(struct request){.op = OP_TRANSFER, .timeout_ms = TIMEOUT_MS_MAX});
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    rig_answer(&r, &r.last, DKV_UNKNOWN);
    rig_pass(&r, WRITE_LIFE_MS + 1);
    ck_assert_uint_eq(p.fired, 0);
    rig_answer(&r, &r.last, DKV_OK);
    ck_assert(p.fired == 1 && p.err == DKV_OK);
    rig_fini(&r);
}
END_TEST

/* Its copies go out until the last moment, and what was said of them tells what to do about it. */
START_TEST(a_transfer_in_doubt_ends_with_the_last_answer)
{
    struct rig r;
    struct probe p;
    once_init(&r, 1);
    probe_start(&r, &p, &(struct request){.op = OP_TRANSFER});
    rig_come_up(&r);
    rig_pass(&r, RIG_TIMEOUT - BACKOFF_LAST_MS / 2);
    rig_answer(&r, &r.last, DKV_UNKNOWN);
    rig_pass(&r, BACKOFF_LAST_MS);
    ck_assert_uint_eq(r.requests, 2);
    ck_assert_int_eq(p.err, DKV_UNKNOWN);
    ck_assert_ptr_nonnull(strstr(r.core.detail, "may yet happen; then "));
    rig_fini(&r);
}
END_TEST

/* ---- whose answer it is ------------------------------------------------------------------------------- */

START_TEST(an_answer_that_comes_after_its_call_has_ended_is_that_of_no_other)
{
    struct rig r;
    struct probe p;
    once_init(&r, 1);
    probe_put(&r, &p, CLIENT_PATIENCE_MIN_MS / 2); /* too short to give the connection up */
    rig_come_up(&r);
    rig_pass(&r, CLIENT_PATIENCE_MIN_MS / 2);
    ck_assert_int_eq(p.err, DKV_UNKNOWN);
    const struct rig_sent late = r.last;
    rig_answer(&r, &late, DKV_OK);
    for (unsigned i = 0; i < CONN_INFLIGHT_MAX; i++) { /* one of them takes its place */
        probe_put(&r, &p, 0);
        rig_tick(&r);
        rig_answer(&r, &late, DKV_OK);
        ck_assert_uint_eq(p.fired, 0);
        rig_answer(&r, &r.last, DKV_CONDITION);
        ck_assert_int_eq(p.err, DKV_CONDITION);
    }
    rig_fini(&r);
}
END_TEST

START_TEST(answers_find_their_calls_wherever_the_stream_is_cut)
{
    for (size_t piece = 1; piece < 40; piece++) {
        struct rig r;
        struct probe calls[CALLS];
        struct buf out = {0};
        once_init(&r, 1);
        for (size_t k = 0; k < CALLS; k++) {
            probe_put(&r, &calls[k], 0);
        }
        rig_come_up(&r);
        rig_tick(&r);
        for (uint32_t k = 0; k < CALLS; k++) {
            native_put_reply(&out, r.last.id - k, &(struct reply){.value = slice_of("value", k)});
        }
        for (size_t at = 0; at < out.len; at += piece) {
            rig_bytes(&r, r.last.conn, slice_of(out.data + at, out.len - at < piece ? out.len - at : piece));
        }
        for (size_t k = 0; k < CALLS; k++) {
            ck_assert(calls[k].fired == 1 && calls[k].err == DKV_OK);
        }
        ck_assert_uint_eq(r.core.conns[r.last.conn].in.len, 0); /* or it would grow with every answer */
        buf_fini(&out);
        rig_fini(&r);
    }
}
END_TEST

START_TEST(a_node_that_refuses_the_greeting_or_answers_something_else_is_left_at_once)
{
    struct rig r;
    struct probe p;
    once_init(&r, RIG_ENDPOINTS);
    probe_put(&r, &p, 0);
    ck_assert(rig_until_dial(&r));
    rig_connect(&r, r.last_dialed);
    struct rig_sent hello = {.id = r.hello_id[r.last_dialed] + (uint32_t)_i, .conn = r.last_dialed};
    rig_answer(&r, &hello, DKV_LIMIT);
    rig_pass(&r, BACKOFF_MAX_MS);
    ck_assert_uint_eq(r.requests, 0);
    ck_assert_uint_eq(r.conns[r.last_dialed].endpoint, 1);
    rig_fini(&r);
}
END_TEST

START_TEST(a_call_that_is_used_again_has_no_doubt_left_from_its_last_write)
{
    struct rig r;
    struct probe p;
    once_init(&r, 1);
    probe_put(&r, &p, 0);
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    rig_answer(&r, &r.last, DKV_UNKNOWN);
    ck_assert(rig_until_request(&r));
    rig_answer(&r, &r.last, DKV_OK);
    client_core_call(&r.core, &p.call, r.now_ms);
    ck_assert(rig_until_request(&r));
    ck_assert_uint_eq(r.last.write.sequence, 2);
    rig_answer(&r, &r.last, DKV_LIMIT);
    ck_assert_int_eq(p.err, DKV_LIMIT);
    ck_assert_uint_eq(p.call.attempts, 1);
    rig_fini(&r);
}
END_TEST

/* ---- time --------------------------------------------------------------------------------------------- */

START_TEST(until_is_by_the_clock_of_the_node_asked_and_new_for_each_copy)
{
    struct rig r;
    struct probe p;
    once_init(&r, RIG_ENDPOINTS);
    probe_put(&r, &p, TIMEOUT_MS_MAX);
    rig_come_up(&r);
    r.now_ms += 100; /* between the greeting and the write */
    ck_assert(rig_until_request(&r));
    ck_assert_uint_eq(r.last.until, rig_node_ms(&r) + WRITE_LIFE_MS);
    rig_answer(&r, &r.last, DKV_UNAVAILABLE);
    r.now_ms += 2 * WRITE_LIFE_MS;
    rig_tick(&r);
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    ck_assert_uint_eq(r.last.until, rig_node_ms(&r) + WRITE_LIFE_MS);
    rig_fini(&r);
}
END_TEST

/* Its "not applied" has to arrive while the call still waits. */
START_TEST(a_node_is_given_a_little_less_time_than_the_call_has_left)
{
    struct rig r;
    struct probe p;
    once_init(&r, 1);
    probe_put(&r, &p, 1000);
    rig_come_up(&r);
    r.now_ms += 400;
    ck_assert(rig_until_request(&r));
    ck_assert_uint_gt(r.last.timeout_ms, 500);
    ck_assert_uint_lt(r.last.timeout_ms, 600);
    rig_fini(&r);
}
END_TEST

START_TEST(the_time_of_a_greeting_that_lay_unread_is_not_believed)
{
    struct rig r;
    struct probe p;
    once_init(&r, RIG_ENDPOINTS);
    probe_put(&r, &p, TIMEOUT_MS_MAX);
    ck_assert(rig_until_dial(&r));
    rig_connect(&r, r.last_dialed);
    r.now_ms += WRITE_LIFE_MS / 2; /* nobody runs the loop */
    rig_greet(&r, r.last_dialed, RIG_CLUSTER);
    rig_tick(&r);
    ck_assert_uint_eq(r.requests, 0);
    rig_greet(&r, r.last_dialed, RIG_CLUSTER);
    ck_assert(rig_until_request(&r));
    rig_fini(&r);
}
END_TEST

START_TEST(a_node_that_hangs_when_it_is_asked_for_its_clock_is_left_after_one_short_call)
{
    struct rig r;
    struct probe p;
    once_init(&r, RIG_ENDPOINTS);
    probe_put(&r, &p, 0);
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    rig_answer(&r, &r.last, DKV_OK);
    r.now_ms += CLIENT_CLOCK_MS;
    probe_put(&r, &p, 100);
    rig_pass(&r, 100);
    ck_assert_int_eq(p.err, DKV_UNAVAILABLE);
    probe_put(&r, &p, 100);
    rig_pass(&r, 50);
    ck_assert_uint_eq(r.conns[r.last_dialed].endpoint, 1);
    rig_fini(&r);
}
END_TEST

START_TEST(the_only_endpoint_is_dialed_again_when_its_connection_is_mute)
{
    struct rig r;
    struct probe p;
    once_init(&r, 1);
    probe_put(&r, &p, 0);
    rig_come_up(&r);
    rig_pass(&r, RIG_TIMEOUT);
    ck_assert_int_eq(p.err, DKV_UNKNOWN);
    ck_assert_uint_eq(r.requests, 1); /* it might have been slow */
    probe_put(&r, &p, 0);
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    rig_answer(&r, &r.last, DKV_OK);
    ck_assert_uint_eq(p.fired, 1);
    ck_assert_int_eq(p.err, DKV_OK);
    rig_fini(&r);
}
END_TEST

/* The node's clock has stood still, or ours has. */
START_TEST(an_old_clock_is_asked_for_again_before_a_write_and_when_one_is_too_late)
{
    struct rig r;
    struct probe p;
    struct probe get;
    once_init(&r, 1);
    probe_start(&r, &get, &(struct request){.op = OP_GET, .timeout_ms = TIMEOUT_MS_MAX});
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    struct rig_sent read = r.last;
    r.now_ms += _i == 0 ? CLIENT_CLOCK_MS : 1;
    r.node_ahead_ms += _i == 0 ? -(uint64_t)CLIENT_CLOCK_MS : 2 * WRITE_LIFE_MS;
    probe_put(&r, &p, 0);
    rig_tick(&r);
    if (_i == 1) {
        rig_answer(&r, &r.last, DKV_TOO_LATE);
        rig_pass(&r, BACKOFF_MAX_MS);
    }
    ck_assert(r.hello_out[read.conn]);
    rig_answer(&r, &read, DKV_OK); /* others are answered meanwhile */
    ck_assert_uint_eq(get.fired, 1);
    rig_greet(&r, read.conn, RIG_CLUSTER);
    ck_assert(rig_until_request(&r));
    ck_assert_uint_eq(r.last.until, rig_node_ms(&r) + WRITE_LIFE_MS);
    ck_assert_uint_eq(r.dials, 1);
    rig_answer(&r, &r.last, DKV_TOO_LATE); /* by a new clock it is the answer */
    ck_assert_int_eq(p.err, DKV_TOO_LATE);
    rig_fini(&r);
}
END_TEST

START_TEST(too_late_is_repeated_when_the_time_was_over)
{
    struct rig r;
    struct probe p;
    once_init(&r, 1);
    probe_put(&r, &p, TIMEOUT_MS_MAX);
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    r.now_ms += WRITE_LIFE_MS;
    rig_answer(&r, &r.last, DKV_TOO_LATE);
    ck_assert_uint_eq(p.fired, 0);
    rig_pass(&r, BACKOFF_MAX_MS);
    rig_greet(&r, r.last.conn, RIG_CLUSTER);
    ck_assert(rig_until_request(&r));
    ck_assert_uint_eq(r.last.until, rig_node_ms(&r) + WRITE_LIFE_MS);
    rig_answer(&r, &r.last, DKV_OK);
    ck_assert_int_eq(p.err, DKV_OK);
    rig_fini(&r);
}
END_TEST

/* Else copies that get lost on the way would make one that hides good for ever longer, and the answer to
 * another one would be forgotten meanwhile. */
START_TEST(once_in_doubt_no_copy_is_good_for_longer_than_the_first)
{
    struct rig r;
    struct probe p;
    once_init(&r, RIG_ENDPOINTS);
    probe_put(&r, &p, TIMEOUT_MS_MAX);
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    rig_answer(&r, &r.last, DKV_UNAVAILABLE); /* that one is over, and does not count */
    r.now_ms += 5000;
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    uint64_t until = r.last.until;
    ck_assert_uint_eq(until, rig_node_ms(&r) + WRITE_LIFE_MS);
    while (p.fired == 0) {
        ck_assert_uint_eq(r.last.until, until);
        rig_close(&r, r.last.conn, "broken");
        r.now_ms += 5000;
        if (rig_until_dial(&r)) {
            rig_connect(&r, r.last_dialed);
            rig_greet(&r, r.last_dialed, RIG_CLUSTER);
            (void)rig_until_request(&r);
        }
    }
    ck_assert_int_eq(p.err, DKV_UNKNOWN); /* long before its deadline */
    ck_assert_uint_ge(rig_node_ms(&r), until);
    rig_fini(&r);
}
END_TEST

START_TEST(a_write_in_doubt_ends_with_its_life_though_an_older_call_waits_on)
{
    struct rig r;
    struct probe get;
    struct probe p;
    once_init(&r, 1);
    probe_start(&r, &get, &(struct request){.op = OP_GET, .timeout_ms = 2 * WRITE_LIFE_MS});
    probe_put(&r, &p, 2 * WRITE_LIFE_MS);
    rig_come_up(&r);
    ck_assert(rig_until_request(&r));
    rig_close(&r, r.last.conn, "broken");
    rig_pass(&r, WRITE_LIFE_MS);
    ck_assert_int_eq(p.err, DKV_UNKNOWN);
    ck_assert_uint_eq(get.fired, 0);
    rig_fini(&r);
}
END_TEST

/* The first copy is lost with its connection, and the second one is on its way. */
static void probe_in_doubt(struct rig *r, struct probe *p, enum op op)
{
    once_init(r, 1);
    probe_start(r, p, &(struct request){.op = op, .value = slice_str("a body")});
    rig_come_up(r);
    ck_assert(rig_until_request(r));
    rig_close(r, r->last.conn, "broken");
    rig_come_up(r);
    ck_assert(rig_until_request(r));
}

/* An mput of two keys, of which the first is done. */
static void rig_reply_to_mput(struct rig *r, dkv_err second)
{
    struct buf body = {0};
    txn_put_results(&body, true, 2);
    txn_put_result(&body, &(struct txn_result){.err = DKV_OK});
    txn_put_result(&body, &(struct txn_result){.err = second});
    rig_reply(r, &r->last, &(struct reply){.value = buf_slice(&body)});
    buf_fini(&body);
}

START_TEST(no_key_of_an_mput_in_doubt_is_said_not_to_be_applied)
{
    struct rig r;
    struct probe p;
    bool heals = _i == 1;
    probe_in_doubt(&r, &p, OP_MPUT);
    rig_reply_to_mput(&r, DKV_UNAVAILABLE);
    ck_assert_uint_eq(p.fired, 0);
    while (rig_until_request(&r) && p.fired == 0) {
        rig_reply_to_mput(&r, heals ? DKV_OK : DKV_UNAVAILABLE);
    }
    ck_assert_uint_eq(p.fired, 1);
    ck_assert_int_eq(p.err, heals ? DKV_OK : DKV_UNKNOWN);
    ck_assert_msg(heals || strstr(r.core.detail, "5001: unavailable") != NULL, "%s", r.core.detail);
    rig_fini(&r);
}
END_TEST

START_TEST(a_refusal_that_the_shard_remembers_ends_the_doubt)
{
    struct rig r;
    struct probe p;
    probe_in_doubt(&r, &p, OP_TXN);
    rig_reply(&r, &r.last, &(struct reply){.err = DKV_TOO_LARGE});
    ck_assert_uint_eq(p.fired, 0);
    ck_assert(rig_until_request(&r));
    rig_reply(&r, &r.last, &(struct reply){.err = DKV_TOO_LARGE, .repeated = true});
    ck_assert_int_eq(p.err, DKV_TOO_LARGE);
    rig_fini(&r);
}
END_TEST

/* ---- against a store that applies each once ------------------------------------------------------------ */

/* Whatever the network and the servers do: a write that is done was applied once, one that is unavailable
 * never, one that is unknown at most once; and nothing is sent that was disowned before. */

#define CHAOS_CALLS 40

struct chaos {
    struct rng rng;
    struct probe probes[CHAOS_CALLS + 1]; /* by sequence */
    unsigned applied[CHAOS_CALLS + 1];
    uint64_t lowest;
    struct {
        struct rig_sent sent;
        dkv_err err;
        bool there;
    } pending[64 * CHAOS_CALLS];
    unsigned pending_count;
};

static void chaos_on_request(struct rig *r, const struct rig_sent *sent, const struct request *req)
{
    struct chaos *c = r->ctx;
    uint64_t sequence = sent->write.sequence;
    (void)req;
    ck_assert_uint_ge(sequence, sent->write.lowest_unanswered);
    ck_assert_uint_ge(sent->write.lowest_unanswered, c->lowest);
    ck_assert_uint_le(sequence, CHAOS_CALLS);
    c->lowest = sent->write.lowest_unanswered;
    uint64_t fate = rng_below(&c->rng, 6);
    dkv_err err = fate == 0 ? DKV_NOT_LEADER : fate == 1 ? DKV_LIMIT : fate == 2 ? DKV_UNKNOWN : DKV_OK;
    if (err == DKV_LIMIT && c->applied[sequence] == 0 && rng_below(&c->rng, 4) > 0) {
        err = DKV_OK; /* it ends calls: seldom */
    }
    if ((err == DKV_OK || (err == DKV_UNKNOWN && rng_below(&c->rng, 2) == 0)) && c->applied[sequence] == 0) {
        c->applied[sequence]++;
    }
    ck_assert_uint_lt(c->pending_count, 64 * CHAOS_CALLS);
    c->pending[c->pending_count].sent = *sent;
    c->pending[c->pending_count].err = err;
    c->pending[c->pending_count++].there = true;
}

static void chaos_forget(struct rig *r, struct chaos *c)
{
    for (unsigned i = 0; i < c->pending_count; i++) {
        c->pending[i].there = c->pending[i].there && r->conns[c->pending[i].sent.conn].open;
    }
}

static void chaos_answer_one(struct rig *r, struct chaos *c)
{
    unsigned i = c->pending_count == 0 ? 0 : (unsigned)rng_below(&c->rng, c->pending_count);
    if (i < c->pending_count && c->pending[i].there) {
        c->pending[i].there = false;
        rig_answer(r, &c->pending[i].sent, c->pending[i].err);
    }
}

static void chaos_conn_event(struct rig *r, struct chaos *c, unsigned conn)
{
    const struct client_conn *state = &r->core.conns[conn];
    if (!r->conns[conn].open) {
        return;
    }
    if (rng_below(&c->rng, 8) == 0) {
        rig_close(r, conn, "broken");
    } else if (state->state == CONN_DIALING) {
        rig_connect(r, conn);
    } else if (state->state == CONN_GREETING && r->hello_out[conn]) {
        rig_greet(r, conn, RIG_CLUSTER);
    }
}

static void chaos_judge(const struct chaos *c, unsigned started, uint64_t seed)
{
    for (unsigned i = 1; i <= started; i++) {
        const struct probe *p = &c->probes[i];
        bool sound = p->err == DKV_OK                                   ? c->applied[i] == 1
                     : p->err == DKV_UNAVAILABLE || p->err == DKV_LIMIT ? c->applied[i] == 0
                                                                        : p->err == DKV_UNKNOWN;
        ck_assert_msg(p->fired == 1, "seed %llu: call %u ended %u times", (unsigned long long)seed, i,
                      p->fired);
        ck_assert_msg(sound, "seed %llu: call %u: %s, applied %u times", (unsigned long long)seed, i,
                      err_text(p->err), c->applied[i]);
    }
}

static unsigned chaos_run(uint64_t seed)
{
    static struct chaos c;
    struct rig r;
    unsigned unknown = 0;
    unsigned started = 0;
    c = (struct chaos){.rng = {.state = seed}};
    once_init(&r, RIG_ENDPOINTS);
    r.on_request = chaos_on_request;
    r.ctx = &c;
    for (unsigned step = 0; step < 600; step++) {
        if (started < CHAOS_CALLS && rng_below(&c.rng, 3) == 0) {
            probe_put(&r, &c.probes[++started], 0);
        }
        chaos_conn_event(&r, &c, (unsigned)rng_below(&c.rng, CLIENT_CONNS));
        chaos_forget(&r, &c);
        rig_tick(&r);
        chaos_forget(&r, &c);
        chaos_answer_one(&r, &c);
        r.now_ms += rng_below(&c.rng, 10);
    }
    rig_pass(&r, 2 * RIG_TIMEOUT);
    chaos_judge(&c, started, seed);
    for (unsigned i = 1; i <= started; i++) {
        unknown += c.probes[i].err == DKV_UNKNOWN;
    }
    rig_fini(&r);
    return unknown;
}

START_TEST(no_outcome_is_ever_wrong_and_few_are_unknown)
{
    unsigned unknown = 0;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        unknown += chaos_run(seed);
    }
    ck_assert_uint_lt(unknown, 200 * CHAOS_CALLS / 2);
}
END_TEST

Suite *once_suite(void)
{
    Suite *s = suite_create("once");
    TCase *t = tcase_create("identity");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, the_lowest_unanswered_is_that_of_the_first_open_call_whatever_the_order_of_answers);
    tcase_add_test(t, a_call_that_ended_without_an_answer_is_never_asked_again);
    tcase_add_test(t, no_write_begins_that_a_shard_would_have_no_room_for);
    tcase_add_test(t, a_request_that_brings_an_identity_keeps_it);
    tcase_add_test(t, a_write_refused_by_every_node_until_the_deadline_is_unavailable);
    tcase_add_test(t, until_is_by_the_clock_of_the_node_asked_and_new_for_each_copy);
    tcase_add_loop_test(t, an_old_clock_is_asked_for_again_before_a_write_and_when_one_is_too_late, 0, 2);
    tcase_add_test(t, the_time_of_a_greeting_that_lay_unread_is_not_believed);
    tcase_add_test(t, a_node_that_hangs_when_it_is_asked_for_its_clock_is_left_after_one_short_call);
    tcase_add_test(t, the_only_endpoint_is_dialed_again_when_its_connection_is_mute);
    tcase_add_test(t, too_late_is_repeated_when_the_time_was_over);
    tcase_add_loop_test(t, no_key_of_an_mput_in_doubt_is_said_not_to_be_applied, 0, 2);
    tcase_add_test(t, a_transfer_in_doubt_has_all_of_its_time);
    tcase_add_test(t, a_transfer_in_doubt_ends_with_the_last_answer);
    tcase_add_test(t, a_refusal_that_the_shard_remembers_ends_the_doubt);
    tcase_add_test(t, once_in_doubt_no_copy_is_good_for_longer_than_the_first);
    tcase_add_test(t, no_outcome_is_ever_wrong_and_few_are_unknown);
    tcase_add_test(t, a_write_with_the_callers_identity_does_not_wait_for_room_among_the_clients_own);
    tcase_add_loop_test(
        t, just_before_the_deadline_all_is_sent_again_but_a_write_that_is_known_not_to_be_applied, 0, 4);
    tcase_add_test(t, an_answer_that_comes_after_its_call_has_ended_is_that_of_no_other);
    tcase_add_test(t, answers_find_their_calls_wherever_the_stream_is_cut);
    tcase_add_loop_test(t, a_node_that_refuses_the_greeting_or_answers_something_else_is_left_at_once, 0, 2);
    tcase_add_test(t, a_call_that_is_used_again_has_no_doubt_left_from_its_last_write);
    tcase_add_test(t, a_node_is_given_a_little_less_time_than_the_call_has_left);
    tcase_add_test(t, a_write_in_doubt_ends_with_its_life_though_an_older_call_waits_on);
    suite_add_tcase(s, t);
    return s;
}
