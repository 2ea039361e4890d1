/* command.c - commands as bytes (PROTOCOL.md, "command"). */
#include "proto/command.h"

#include "base/reader.h"

#define COMMAND_OPS_END (COMMAND_VERDICT + 1)

/* The parts a command may have, as bits: the flags of version 2. What is zero or empty has no bit and no
 * bytes, so there is one form per command. Version 1 knows the first one only, and has key and value always.
 */
enum command_part {
    COMMAND_ID = 1 << 0,
    COMMAND_KEY = 1 << 1,
    COMMAND_VALUE = 1 << 2,
    COMMAND_CONDITION = 1 << 3,
    COMMAND_TTL = 1 << 4,
    COMMAND_DELTA = 1 << 5,
    COMMAND_PREVIOUS = 1 << 6, /* no bytes: it is wanted */
    COMMAND_FENCE = 1 << 7,
    COMMAND_NUMBER = 1 << 8,
    COMMAND_TOKEN = 1 << 9,
    COMMAND_QUEUE = 1 << 10, /* no bytes */
};
#define COMMAND_PARTS_1   (COMMAND_ID | COMMAND_KEY | COMMAND_VALUE)
#define COMMAND_PARTS_ALL ((unsigned)COMMAND_QUEUE * 2 - 1)

#define COMMAND_CLIENT (COMMAND_ID | COMMAND_TOKEN) /* what a client adds to each write */
#define COMMAND_KEYED  (COMMAND_CLIENT | COMMAND_FENCE | COMMAND_NUMBER) /* and to those of one key */

/* What an operation must have, and may have beside that. */
static const struct {
    unsigned must;
    unsigned may;
} command_parts[COMMAND_OPS_END] = {
    [COMMAND_PUT] = {COMMAND_KEY,
                     COMMAND_KEYED | COMMAND_VALUE | COMMAND_CONDITION | COMMAND_TTL | COMMAND_PREVIOUS},
    [COMMAND_DELETE] = {COMMAND_KEY, COMMAND_KEYED | COMMAND_CONDITION | COMMAND_PREVIOUS},
    [COMMAND_MAP] = {COMMAND_VALUE, COMMAND_ID},
    [COMMAND_INCR] = {COMMAND_KEY, COMMAND_KEYED | COMMAND_DELTA},
    [COMMAND_TOUCH] = {COMMAND_KEY, COMMAND_KEYED | COMMAND_TTL | COMMAND_PREVIOUS},
    [COMMAND_DELETE_PREFIX] = {0, COMMAND_CLIENT | COMMAND_KEY},
    [COMMAND_TXN] = {COMMAND_VALUE, COMMAND_CLIENT},
    [COMMAND_EXPIRE] = {0, 0},
    [COMMAND_LOCK] = {COMMAND_KEY | COMMAND_TTL, COMMAND_CLIENT | COMMAND_NUMBER | COMMAND_QUEUE},
    [COMMAND_UNLOCK] = {COMMAND_KEY | COMMAND_NUMBER, COMMAND_CLIENT},
    [COMMAND_HASH] = {0, 0},
    [COMMAND_VERDICT] = {COMMAND_VALUE, 0},
};

static bool command_has_id(const struct write_id *id)
{
    static const struct write_id none;
    return memcmp(id->client, none.client, sizeof none.client) != 0 || id->sequence != 0 ||
           id->lowest_unanswered != 0 || id->not_after != 0;
}

static bool command_has_number(enum condition condition)
{
    return condition == CONDITION_ID || condition == CONDITION_VERSION;
}

/* The parts that c has. */
static unsigned command_parts_of(const struct command *c)
{
    unsigned parts = 0;
    parts |= command_has_id(&c->id) ? COMMAND_ID : 0;
    parts |= c->key.len > 0 ? COMMAND_KEY : 0;
    parts |= c->value.len > 0 ? COMMAND_VALUE : 0;
    parts |= c->condition != CONDITION_NONE || c->condition_number != 0 ? COMMAND_CONDITION : 0;
    parts |= c->ttl_ms != 0 ? COMMAND_TTL : 0;
    parts |= c->delta != 0 ? COMMAND_DELTA : 0;
    parts |= c->want_previous ? COMMAND_PREVIOUS : 0;
    parts |= c->fence.len > 0 ? COMMAND_FENCE : 0;
    parts |= c->number != 0 ? COMMAND_NUMBER : 0;
    parts |= c->token.len > 0 ? COMMAND_TOKEN : 0;
    parts |= c->queue ? COMMAND_QUEUE : 0;
    return parts;
}

/* A condition is a known one, and has a number only if it is of such a kind. */
static bool command_condition_is_sound(const struct command *c)
{
    return (unsigned)c->condition <= CONDITION_VERSION &&
           (c->condition_number == 0 || command_has_number(c->condition));
}

/* command_is_sound() for who has its parts already. */
static bool command_is_sound_with(const struct command *c, unsigned parts)
{
    if (c->op == 0 || c->op >= COMMAND_OPS_END || c->version == 0 || c->version > COMMAND_VERSION_MAX) {
        return false;
    }
    unsigned must = command_parts[c->op].must;
    unsigned may = must | command_parts[c->op].may;
    if ((parts & must) != must || (parts & ~may) != 0 || !command_condition_is_sound(c)) {
        return false;
    }
    if (c->version == 1) {
        return command_version_of(c) == 1;
    }
    /* A number is a lock's token: of the lock itself, or of the fence. */
    bool is_lock = c->op == COMMAND_LOCK || c->op == COMMAND_UNLOCK;
    return is_lock || ((parts & COMMAND_FENCE) != 0) == ((parts & COMMAND_NUMBER) != 0);
}

bool command_is_sound(const struct command *c)
{
    return command_is_sound_with(c, command_parts_of(c));
}

uint8_t command_version_of(const struct command *c)
{
    bool is_old = c->op <= COMMAND_MAP && (command_parts_of(c) & ~(unsigned)COMMAND_PARTS_1) == 0;
    return is_old ? 1 : 2;
}

/* ---- writing ------------------------------------------------------------------------------------------ */

static void command_encode_id(const struct write_id *id, struct buf *out)
{
    buf_put(out, slice_of(id->client, sizeof id->client));
    buf_put_u64(out, id->sequence);
    buf_put_u64(out, id->lowest_unanswered);
    buf_put_u64(out, id->not_after);
}

static void command_encode_1(const struct command *c, unsigned parts, struct buf *out)
{
    buf_put_u8(out, parts & COMMAND_ID);
    buf_put_u64(out, c->log_time);
    if ((parts & COMMAND_ID) != 0) {
        command_encode_id(&c->id, out);
    }
    buf_put_blob(out, c->key);
    buf_put_blob(out, c->value);
}

static void command_encode_condition(const struct command *c, struct buf *out)
{
    buf_put_u8(out, (uint8_t)c->condition);
    if (command_has_number(c->condition)) {
        buf_put_u64(out, c->condition_number);
    }
}

static void command_encode_blob(unsigned part, struct slice s, struct buf *out)
{
    if (part != 0) {
        buf_put_blob(out, s);
    }
}

static void command_encode_number(unsigned part, uint64_t v, struct buf *out)
{
    if (part != 0) {
        buf_put_u64(out, v);
    }
}

static void command_encode_2(const struct command *c, unsigned parts, struct buf *out)
{
    buf_put_u16(out, (uint16_t)parts);
    buf_put_u64(out, c->log_time);
    if ((parts & COMMAND_ID) != 0) {
        command_encode_id(&c->id, out);
    }
    command_encode_blob(parts & COMMAND_KEY, c->key, out);
    command_encode_blob(parts & COMMAND_VALUE, c->value, out);
    if ((parts & COMMAND_CONDITION) != 0) {
        command_encode_condition(c, out);
    }
    command_encode_number(parts & COMMAND_TTL, c->ttl_ms, out);
    command_encode_number(parts & COMMAND_DELTA, (uint64_t)c->delta, out);
    command_encode_blob(parts & COMMAND_FENCE, c->fence, out);
    command_encode_number(parts & COMMAND_NUMBER, c->number, out);
    command_encode_blob(parts & COMMAND_TOKEN, c->token, out);
}

void command_encode(const struct command *c, struct buf *out)
{
    unsigned parts = command_parts_of(c);
    ensure(command_is_sound_with(c, parts));
    buf_put_u8(out, c->version);
    buf_put_u8(out, (uint8_t)c->op);
    if (c->version == 1) {
        command_encode_1(c, parts, out);
    } else {
        command_encode_2(c, parts, out);
    }
}

/* No number or length is longer in the log than in the struct. */
size_t command_bytes_max(const struct command *c)
{
    return sizeof *c + c->key.len + c->value.len + c->fence.len + c->token.len;
}

/* ---- reading ------------------------------------------------------------------------------------------ */

static void command_decode_id(struct reader *r, struct write_id *id)
{
    struct slice client = reader_bytes(r, sizeof id->client);
    if (client.len == sizeof id->client) {
        memcpy(id->client, client.data, client.len);
    }
    id->sequence = reader_u64(r);
    id->lowest_unanswered = reader_u64(r);
    id->not_after = reader_u64(r);
}

static void command_decode_1(struct reader *r, unsigned parts, struct command *c)
{
    c->log_time = reader_u64(r);
    if ((parts & COMMAND_ID) != 0) {
        command_decode_id(r, &c->id);
    }
    c->key = reader_blob(r, r->in.len);
    c->value = reader_blob(r, r->in.len);
}

static void command_decode_condition(struct reader *r, struct command *c)
{
    c->condition = (enum condition)reader_u8(r);
    if (command_has_number(c->condition)) {
        c->condition_number = reader_u64(r);
    }
}

static struct slice command_decode_blob(unsigned part, struct reader *r)
{
    return part != 0 ? reader_blob(r, r->in.len) : slice_of(NULL, 0);
}

static uint64_t command_decode_number(unsigned part, struct reader *r)
{
    return part != 0 ? reader_u64(r) : 0;
}

static void command_decode_2(struct reader *r, unsigned parts, struct command *c)
{
    c->log_time = reader_u64(r);
    if ((parts & COMMAND_ID) != 0) {
        command_decode_id(r, &c->id);
    }
    c->key = command_decode_blob(parts & COMMAND_KEY, r);
    c->value = command_decode_blob(parts & COMMAND_VALUE, r);
    if ((parts & COMMAND_CONDITION) != 0) {
        command_decode_condition(r, c);
    }
    c->ttl_ms = command_decode_number(parts & COMMAND_TTL, r);
    c->delta = (int64_t)command_decode_number(parts & COMMAND_DELTA, r);
    c->want_previous = (parts & COMMAND_PREVIOUS) != 0;
    c->fence = command_decode_blob(parts & COMMAND_FENCE, r);
    c->number = command_decode_number(parts & COMMAND_NUMBER, r);
    c->token = command_decode_blob(parts & COMMAND_TOKEN, r);
    c->queue = (parts & COMMAND_QUEUE) != 0;
}

/* What this version does not know, whatever follows. */
static bool command_is_known(uint8_t version, uint8_t op)
{
    return version <= COMMAND_VERSION_MAX && op < (version == 1 ? COMMAND_MAP + 1 : COMMAND_OPS_END);
}

dkv_err command_decode(struct slice in, struct command *out)
{
    struct reader r = reader_of(in);
    struct command c = {.version = reader_u8(&r)};
    uint8_t op = reader_u8(&r);
    unsigned parts = c.version == 2 ? reader_u16(&r) : reader_u8(&r);
    if (!reader_ok(&r) || c.version == 0 || op == 0) {
        return DKV_MALFORMED;
    }
    c.op = (enum command_op)op;
    if (!command_is_known(c.version, op) ||
        (parts & ~(c.version == 1 ? (unsigned)COMMAND_ID : COMMAND_PARTS_ALL)) != 0) {
        return DKV_UNSUPPORTED;
    }
    if (c.version == 1) {
        command_decode_1(&r, parts, &c);
        parts |= command_parts_of(&c) & ~(unsigned)COMMAND_ID;
    } else {
        command_decode_2(&r, parts, &c);
    }
    /* One form per command: a part that says nothing is not written. */
    if (!reader_done(&r) || parts != command_parts_of(&c) || !command_is_sound_with(&c, parts)) {
        return DKV_MALFORMED;
    }
    *out = c;
    return DKV_OK;
}
