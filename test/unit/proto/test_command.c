/* test_command.c - the payload of a log entry. */
#include "suites.h"

#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "proto/command.h"

/* Formats on disk: these bytes must be understood for ever. */
static const struct {
    struct command command;
    const char *hex;
} golden[] = {
    {{.version = 1,
      .op = COMMAND_PUT,
      .log_time = 0x0102,
      .key = {(const uint8_t *)"k", 1},
      .value = {(const uint8_t *)"v", 1}},
     "010100"
     "0201000000000000"
     "010000006b"
     "0100000076"},
    {{.version = 1, .op = COMMAND_PUT, .key = {(const uint8_t *)"k", 1}},
     "010100"
     "0000000000000000"
     "010000006b"
     "00000000"},
    {{.version = 1,
      .op = COMMAND_DELETE,
      .log_time = 7,
      .id = {.client = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16},
             .sequence = 3,
             .lowest_unanswered = 2,
             .not_after = 0xffff},
      .key = {(const uint8_t *)"key", 3}},
     "010201"
     "0700000000000000"
     "0102030405060708090a0b0c0d0e0f10"
     "0300000000000000"
     "0200000000000000"
     "ffff000000000000"
     "030000006b6579"
     "00000000"},
    {{.version = 1, .op = COMMAND_MAP, .value = {(const uint8_t *)"map", 3}},
     "010300"
     "0000000000000000"
     "00000000"
     "030000006d6170"},

    {{.version = 2,
      .op = COMMAND_PUT,
      .log_time = 0x0102,
      .key = {(const uint8_t *)"k", 1},
      .value = {(const uint8_t *)"v", 1}},
     "02010600"
     "0201000000000000"
     "010000006b"
     "0100000076"},
    {{.version = 2,
      .op = COMMAND_PUT,
      .log_time = 0x0102,
      .id = {.client = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16},
             .sequence = 3,
             .lowest_unanswered = 2,
             .not_after = 0xffff},
      .key = {(const uint8_t *)"k", 1},
      .condition = CONDITION_ID,
      .condition_number = 0x1234,
      .ttl_ms = 30000,
      .want_previous = true,
      .fence = {(const uint8_t *)"lock", 4},
      .number = 9,
      .token = {(const uint8_t *)"T", 1}},
     "0201db03"
     "0201000000000000"
     "0102030405060708090a0b0c0d0e0f10"
     "0300000000000000"
     "0200000000000000"
     "ffff000000000000"
     "010000006b"
     "033412000000000000"
     "3075000000000000"
     "040000006c6f636b"
     "0900000000000000"
     "0100000054"},
    {{.version = 2,
      .op = COMMAND_PUT,
      .key = {(const uint8_t *)"k", 1},
      .condition = CONDITION_ABSENT,
      .ttl_ms = TTL_KEEP},
     "02011a00"
     "0000000000000000"
     "010000006b"
     "01"
     "ffffffffffffffff"},
    {{.version = 2, .op = COMMAND_DELETE, .key = {(const uint8_t *)"k", 1}, .condition = CONDITION_VERSION},
     "02020a00"
     "0000000000000000"
     "010000006b"
     "040000000000000000"},
    {{.version = 2, .op = COMMAND_MAP, .value = {(const uint8_t *)"map", 3}},
     "02030400"
     "0000000000000000"
     "030000006d6170"},
    {{.version = 2, .op = COMMAND_INCR, .key = {(const uint8_t *)"k", 1}, .delta = -2},
     "02042200"
     "0000000000000000"
     "010000006b"
     "feffffffffffffff"},
    {{.version = 2, .op = COMMAND_TOUCH, .key = {(const uint8_t *)"k", 1}, .ttl_ms = 1},
     "02051200"
     "0000000000000000"
     "010000006b"
     "0100000000000000"},
    {{.version = 2, .op = COMMAND_TOUCH, .key = {(const uint8_t *)"k", 1}, .want_previous = true},
     "02054200"
     "0000000000000000"
     "010000006b"},
    {{.version = 2, .op = COMMAND_DELETE_PREFIX, .key = {(const uint8_t *)"p", 1}},
     "02060200"
     "0000000000000000"
     "0100000070"},
    {{.version = 2, .op = COMMAND_DELETE_PREFIX},
     "02060000"
     "0000000000000000"},
    {{.version = 2, .op = COMMAND_TXN, .value = {(const uint8_t *)"body", 4}},
     "02070400"
     "0000000000000000"
     "04000000626f6479"},
    {{.version = 2, .op = COMMAND_EXPIRE, .log_time = 5},
     "02080000"
     "0500000000000000"},
    {{.version = 2, .op = COMMAND_LOCK, .key = {(const uint8_t *)"l", 1}, .ttl_ms = 15000, .number = 8},
     "02091201"
     "0000000000000000"
     "010000006c"
     "983a000000000000"
     "0800000000000000"},
    {{.version = 2, .op = COMMAND_LOCK, .key = {(const uint8_t *)"l", 1}, .ttl_ms = 15000, .queue = true},
     "02091204"
     "0000000000000000"
     "010000006c"
     "983a000000000000"},
    {{.version = 2, .op = COMMAND_UNLOCK, .key = {(const uint8_t *)"l", 1}, .number = 8},
     "020a0201"
     "0000000000000000"
     "010000006c"
     "0800000000000000"},
    {{.version = 2, .op = COMMAND_HASH},
     "020b0000"
     "0000000000000000"},
    {{.version = 2, .op = COMMAND_VERDICT, .value = {(const uint8_t *)"w", 1}},
     "020c0400"
     "0000000000000000"
     "0100000077"},
};

static void check_same(const struct command *a, const struct command *b)
{
    ck_assert_uint_eq(a->version, b->version);
    ck_assert_int_eq(a->op, b->op);
    ck_assert_uint_eq(a->log_time, b->log_time);
    ck_assert_mem_eq(&a->id, &b->id, sizeof a->id);
    ck_assert(slice_eq(a->key, b->key));
    ck_assert(slice_eq(a->value, b->value));
    ck_assert_int_eq(a->condition, b->condition);
    ck_assert_uint_eq(a->condition_number, b->condition_number);
    ck_assert_uint_eq(a->ttl_ms, b->ttl_ms);
    ck_assert_int_eq(a->delta, b->delta);
    ck_assert(a->want_previous == b->want_previous);
    ck_assert(a->queue == b->queue);
    ck_assert(slice_eq(a->fence, b->fence));
    ck_assert_uint_eq(a->number, b->number);
    ck_assert(slice_eq(a->token, b->token));
}

START_TEST(the_bytes_never_change)
{
    struct buf hex = {0};
    struct buf bytes = {0};
    struct command back;
    command_encode(&golden[_i].command, &bytes);
    text_put_hex(buf_slice(&bytes), &hex);
    ck_assert(slice_eq(buf_slice(&hex), slice_str(golden[_i].hex)));
    ck_assert_int_eq(command_decode(buf_slice(&bytes), &back), DKV_OK);
    check_same(&back, &golden[_i].command);
    buf_fini(&hex);
    buf_fini(&bytes);
}
END_TEST

START_TEST(the_length_is_known_beforehand_to_200_bytes)
{
    static const uint8_t text[1000];
    struct command c = golden[_i].command;
    struct slice *parts[] = {&c.key, &c.value, &c.fence, &c.token};
    struct buf bytes = {0};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        *parts[i] = slice_of(text, parts[i]->len == 0 ? 0 : sizeof text);
    }
    command_encode(&c, &bytes);
    ck_assert_uint_ge(command_bytes_max(&c), bytes.len);
    ck_assert_uint_lt(command_bytes_max(&c), bytes.len + 200);
    buf_fini(&bytes);
}
END_TEST

START_TEST(a_command_cut_or_continued_is_malformed)
{
    struct buf bytes = {0};
    struct command back;
    command_encode(&golden[_i].command, &bytes);
    for (size_t len = 0; len < bytes.len; len++) {
        ck_assert_int_eq(command_decode(slice_of(bytes.data, len), &back), DKV_MALFORMED);
    }
    buf_put_u8(&bytes, 0);
    ck_assert_int_eq(command_decode(buf_slice(&bytes), &back), DKV_MALFORMED);
    buf_fini(&bytes);
}
END_TEST

/* Bytes, good and bad side by side. */
static const struct {
    const char *hex;
    dkv_err err;
} decoded[] = {
    {"010100"
     "0000000000000000"
     "010000006b"
     "00000000",
     DKV_OK},
    {"030100"
     "0000000000000000"
     "010000006b"
     "00000000",
     DKV_UNSUPPORTED},           /* version */
    {"ffffff", DKV_UNSUPPORTED}, /* whatever follows */
    {"010400"
     "0000000000000000"
     "010000006b"
     "00000000",
     DKV_UNSUPPORTED}, /* operation */
    {"010102"
     "0000000000000000"
     "010000006b"
     "00000000",
     DKV_UNSUPPORTED}, /* flag */
    {"000100"
     "0000000000000000"
     "010000006b"
     "00000000",
     DKV_MALFORMED},
    {"010000"
     "0000000000000000"
     "010000006b"
     "00000000",
     DKV_MALFORMED},
    {"010100"
     "0000000000000000"
     "00000000"
     "00000000",
     DKV_MALFORMED}, /* no key */
    {"010200"
     "0000000000000000"
     "00000000"
     "00000000",
     DKV_MALFORMED}, /* no key */
    {"010200"
     "0000000000000000"
     "010000006b"
     "0100000076",
     DKV_MALFORMED}, /* a value */
    {"010300"
     "0000000000000000"
     "010000006b"
     "0100000076",
     DKV_MALFORMED}, /* a key */
    {"010300"
     "0000000000000000"
     "00000000"
     "00000000",
     DKV_MALFORMED}, /* no map */
    {"010100"
     "0000000000000000"
     "ffffffff6b"
     "00000000",
     DKV_MALFORMED}, /* a huge claim */
    {"010101"
     "0000000000000000"
     "00000000000000000000000000000000"
     "0000000000000000"
     "0000000000000000"
     "0000000000000000"
     "010000006b"
     "00000000",
     DKV_MALFORMED}, /* an identity of zeroes */

    {"02010200"
     "0000000000000000"
     "010000006b",
     DKV_OK},
    {"020d0200"
     "0000000000000000"
     "010000006b",
     DKV_UNSUPPORTED}, /* operation */
    {"02010204"
     "0000000000000000"
     "010000006b",
     DKV_MALFORMED}, /* a put waits in no queue */
    {"02010208"
     "0000000000000000"
     "010000006b",
     DKV_UNSUPPORTED}, /* flag */
    {"02000200"
     "0000000000000000"
     "010000006b",
     DKV_MALFORMED},
    {"02010000"
     "0000000000000000",
     DKV_MALFORMED}, /* no key */
    {"02010600"
     "0000000000000000"
     "010000006b"
     "00000000",
     DKV_MALFORMED}, /* an empty value is not written */
    {"02011200"
     "0000000000000000"
     "010000006b"
     "0000000000000000",
     DKV_MALFORMED}, /* nor is no time to live, */
    {"02010a00"
     "0000000000000000"
     "010000006b"
     "00",
     DKV_MALFORMED}, /* nor no condition */
    {"02010a00"
     "0000000000000000"
     "010000006b"
     "050000000000000000",
     DKV_MALFORMED}, /* a condition that is none */
    {"02020600"
     "0000000000000000"
     "010000006b"
     "0100000076",
     DKV_MALFORMED}, /* a delete with a value */
    {"02021200"
     "0000000000000000"
     "010000006b"
     "0100000000000000",
     DKV_MALFORMED}, /* a delete with a time to live */
    {"02012200"
     "0000000000000000"
     "010000006b"
     "0100000000000000",
     DKV_MALFORMED}, /* a put with a delta */
    {"02044000"
     "0000000000000000",
     DKV_MALFORMED}, /* an incr that wants what was before, without a key */
    {"02018200"
     "0000000000000000"
     "010000006b"
     "010000006c",
     DKV_MALFORMED}, /* a fence without its token */
    {"02010201"
     "0000000000000000"
     "010000006b"
     "0900000000000000",
     DKV_MALFORMED}, /* and the other way round */
    {"02070000"
     "0000000000000000",
     DKV_MALFORMED}, /* a transaction without a body */
    {"02080200"
     "0000000000000000"
     "010000006b",
     DKV_MALFORMED}, /* an expire with a key */
    {"02090200"
     "0000000000000000"
     "010000006c",
     DKV_MALFORMED}, /* a lock for ever */
    {"020a0200"
     "0000000000000000"
     "010000006c",
     DKV_MALFORMED}, /* an unlock by nobody */
    {"020b0100"
     "0000000000000000"
     "01000000000000000000000000000000"
     "0100000000000000"
     "0000000000000000"
     "0000000000000000",
     DKV_MALFORMED}, /* a hash that a client asked for */
    {"02010200"
     "0000000000000000"
     "ffffffff6b",
     DKV_MALFORMED}, /* a huge claim */
    {"02010100"
     "0000000000000000"
     "00000000000000000000000000000000"
     "0000000000000000"
     "0000000000000000"
     "0000000000000000",
     DKV_MALFORMED}, /* an identity of zeroes */
};

START_TEST(what_this_version_does_not_know_is_told_apart_from_rubbish)
{
    for (size_t i = 0; i < sizeof decoded / sizeof decoded[0]; i++) {
        struct buf bytes = {0};
        struct command command;
        ck_assert_int_eq(text_parse_hex(slice_str(decoded[i].hex), &bytes), DKV_OK);
        ck_assert_msg(command_decode(buf_slice(&bytes), &command) == decoded[i].err, "case %zu", i);
        buf_fini(&bytes);
    }
}
END_TEST

static struct slice random_slice(struct rng *rng, const uint8_t *noise, size_t noise_len)
{
    return slice_of(noise, rng_below(rng, 3) == 0 ? 0 : rng_below(rng, noise_len + 1));
}

static uint64_t random_number(struct rng *rng)
{
    return rng_below(rng, 2) == 0 ? 0 : rng_next(rng) >> rng_below(rng, 64);
}

/* Any fields; most are sound in no version. */
static struct command random_command(struct rng *rng, const uint8_t *noise, size_t noise_len)
{
    struct command c = {.version = (uint8_t)(1 + rng_below(rng, 2)),
                        .op = (enum command_op)(1 + rng_below(rng, COMMAND_VERDICT)),
                        .log_time = rng_next(rng),
                        .key = random_slice(rng, noise, noise_len),
                        .value = random_slice(rng, noise, noise_len)};
    if (rng_below(rng, 2) == 0) {
        memcpy(c.id.client, noise, sizeof c.id.client);
        c.id.sequence = rng_next(rng) >> rng_below(rng, 64);
        c.id.lowest_unanswered = rng_below(rng, 3);
    }
    unsigned which = rng_below(rng, 2) == 0 ? 0 : (unsigned)rng_next(rng); /* often none of what follows */
    c.condition = (which & 1) != 0 ? (enum condition)rng_below(rng, CONDITION_VERSION + 1) : CONDITION_NONE;
    c.condition_number = c.condition >= CONDITION_ID ? random_number(rng) : 0;
    c.ttl_ms = (which & 2) != 0 ? random_number(rng) : TTL_NONE;
    c.delta = (which & 4) != 0 ? (int64_t)random_number(rng) : 0;
    c.want_previous = (which & 8) != 0;
    c.fence = (which & 16) != 0 ? random_slice(rng, noise, noise_len) : slice_of(NULL, 0);
    c.number = (which & 32) != 0 || c.fence.len > 0 ? random_number(rng) : 0;
    c.token = (which & 64) != 0 ? random_slice(rng, noise, noise_len) : slice_of(NULL, 0);
    c.queue = (which & 384) == 384;
    return c;
}

/* The next random one that is. */
static struct command random_sound_command(struct rng *rng, const uint8_t *noise, size_t noise_len)
{
    for (int tries = 0; tries < 100000; tries++) {
        struct command c = random_command(rng, noise, noise_len);
        if (command_is_sound(&c)) {
            return c;
        }
    }
    ck_abort_msg("none is sound");
}

START_TEST(a_random_command_comes_back_and_a_damaged_one_does_no_harm)
{
    struct rng rng = {.state = (uint64_t)_i};
    uint8_t noise[300];
    for (size_t i = 0; i < sizeof noise; i++) {
        noise[i] = (uint8_t)rng_next(&rng);
    }
    struct command c = random_sound_command(&rng, noise, sizeof noise);
    struct command back;
    struct buf bytes = {0};
    command_encode(&c, &bytes);
    ck_assert_int_eq(command_decode(buf_slice(&bytes), &back), DKV_OK);
    check_same(&back, &c);

    /* What is accepted after damage is a command whose one form these bytes are. */
    bytes.data[rng_below(&rng, bytes.len)] ^= (uint8_t)(1u << rng_below(&rng, 8));
    if (command_decode(buf_slice(&bytes), &back) == DKV_OK) {
        struct buf again = {0};
        command_encode(&back, &again);
        ck_assert(slice_eq(buf_slice(&again), buf_slice(&bytes)));
        buf_fini(&again);
    }
    buf_fini(&bytes);
}
END_TEST

START_TEST(a_command_says_which_version_it_needs)
{
    struct command c = {.version = 1, .op = COMMAND_PUT, .key = slice_str("k"), .id = {.sequence = 1}};
    ck_assert_uint_eq(command_version_of(&c), 1); /* its identity does not count */
    c.want_previous = true;
    ck_assert_uint_eq(command_version_of(&c), 2);
    ck_assert(!command_is_sound(&c)); /* version 1 would leave that out */
    c.version = 2;
    ck_assert(command_is_sound(&c));
    c.version = 3;
    ck_assert(!command_is_sound(&c));
    c = (struct command){.version = 1, .op = COMMAND_INCR, .key = slice_str("k")};
    ck_assert_uint_eq(command_version_of(&c), 2);
    ck_assert(!command_is_sound(&c));
    c = (struct command){.version = 2, .op = COMMAND_PUT, .key = slice_str("k"), .condition_number = 1};
    ck_assert(!command_is_sound(&c)); /* a number of no condition would not be written */
    c.condition = (enum condition)5;
    ck_assert(!command_is_sound(&c));
    c = (struct command){.version = 2, .op = (enum command_op)13};
    ck_assert(!command_is_sound(&c));
}
END_TEST

START_TEST(encoding_survives_every_failed_allocation)
{
    bool done = false;
    for (int n = 0; !done; n++) {
        ck_assert_int_lt(n, 20);
        struct buf bytes = {0};
        mem_fail_after(n);
        command_encode(&golden[5].command, &bytes);
        mem_fail_after(-1);
        done = buf_ok(&bytes);
        buf_fini(&bytes);
    }
}
END_TEST

Suite *command_suite(void)
{
    Suite *suite = suite_create("command");
    TCase *cases = tcase_create("command");
    tcase_add_loop_test(cases, the_bytes_never_change, 0, (int)(sizeof golden / sizeof golden[0]));
    tcase_add_loop_test(cases, the_length_is_known_beforehand_to_200_bytes, 0,
                        (int)(sizeof golden / sizeof golden[0]));
    tcase_add_loop_test(cases, a_command_cut_or_continued_is_malformed, 0,
                        (int)(sizeof golden / sizeof golden[0]));
    tcase_add_test(cases, what_this_version_does_not_know_is_told_apart_from_rubbish);
    tcase_add_loop_test(cases, a_random_command_comes_back_and_a_damaged_one_does_no_harm, 0, 1000);
    tcase_add_test(cases, a_command_says_which_version_it_needs);
    tcase_add_test(cases, encoding_survives_every_failed_allocation);
    suite_add_tcase(suite, cases);
    return suite;
}
