/* answers.c - what is known of each client in one record, and in which order clients are looked at again.
 *
 * The tree has a record per client, [16 client]: a head, and behind it slots, each for an answer, in order of
 * sequences; those that are free are zero. A write changes that record where it is: it costs one search, and
 * memory only when there are too few slots or a view sees the record. What the client disowned keeps its
 * slots until it has half of them or no other is free, and then goes all at once.
 *
 * A few answers have a count, or more than a short value. That is in a record of its own behind the client's,
 * [16 client][8 sequence]: the rest of the answer. It may be large, so what is disowned of it goes with the
 * client's next writes.
 *
 * Beside it a second tree, counted from the heads and in no snapshot, has a record per client, [8 due
 * big-endian][16 client]: when the client is looked at again. No write changes that: only when it has come is
 * it moved behind what the client did since.
 *
 * Why no write is applied twice. Let a write be begun when its shard's log time was B, and its first copy be
 * applied at log time A >= B.
 *   1. until is fixed when the write is begun, WRITE_LIFE_MS ahead, and every repeat brings the same moment.
 *      A node turns it into not_after: a log time that it was told of the shard, and what is left.
 *   2. Log time runs no faster than the clocks that until is told by, which go on while a machine sleeps, and
 *      whoever tells one tells at most what the last applied command had and ANSWER_KEPT_MS - WRITE_LIFE_MS
 *      more, less what clocks may differ in a minute. So for every copy, wherever it hides, not_after < A +
 *      ANSWER_KEPT_MS: told before A was applied, it is below A and that margin and one life; told after,
 *      what log time has gained is gone from the life.
 *   3. The answer stays until log time is past A + ANSWER_KEPT_MS, or until the client disowns it. A copy
 *      that comes while it is there gets it. One that comes when it went by time is past its not_after:
 *      refused.
 *   4. One that comes when it was disowned is below the head's lowest unanswered: refused. The head stays
 *      ANSWER_KEPT_MS behind the last thing its client did, so longer than any copy can be good for.
 * The second half of 2 is not this table's to keep, but what can be seen of it is looked at: a copy good for
 * longer than its answer would be kept is refused. */
#include "store/answers.h"

#include "base/buf.h"
#include "base/le.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/reader.h"
#include "store/order.h"

#define ANSWERS_NAME_BYTES 16u /* of a client; the key of its record */
#define ANSWERS_KEY_BYTES  24u /* of the rest of an answer, or a due time */
#define ANSWERS_HEAD_BYTES 32u
#define ANSWERS_SLOT_BYTES 54u
#define ANSWERS_VALUE_MAX  20u  /* in a slot: any sum of incr fits */
#define ANSWERS_REST       255u /* in place of the value's length: the answer has a rest */
#define ANSWERS_REST_BYTES 9u   /* before its value */

_Static_assert((CLIENT_ANSWERS_MAX & (CLIENT_ANSWERS_MAX - 1)) == 0, "a client's slots double up to it");
_Static_assert(ANSWERS_HEAD_BYTES + ANSWERS_SLOT_BYTES * CLIENT_ANSWERS_MAX <= RECORD_VALUE_MAX,
               "what a client may have under way does not fit a record");

/* What one look may forget: so many rests of answers of its client, and of each of so many clients that are
 * due. It is more than it can add, so what is to be forgotten does not heap up. */
#define ANSWERS_FORGET_MAX 64u
#define ANSWERS_SWEEP_MAX  4u

struct answers_head {
    uint64_t lowest;  /* unanswered */
    uint64_t time;    /* log time of the last thing the client did here */
    uint64_t due;     /* log time from which on it is looked at again */
    uint32_t answers; /* slots in use */
    uint32_t rests;   /* records behind this one */
};

struct answers_slot {
    uint64_t time; /* log time of its last copy in the log */
    uint64_t sequence;
    uint64_t id;
    uint64_t version;
    uint8_t err;
    uint8_t value_len;    /* or ANSWERS_REST */
    const uint8_t *value; /* so many bytes */
};

/* A client while it is being looked at. */
struct answers_one {
    uint8_t name[ANSWERS_NAME_BYTES];
    uint8_t *bytes; /* head and slots, in its record, where they may be changed; NULL: a new client */
    uint32_t slots;
    struct answers_head head;
};

struct answers {
    struct tree *tree;
    struct tree *due;
    uint64_t next_due;      /* the first of due; UINT64_MAX: there is none */
    struct answers_one one; /* whom answers_look() said ANSWERS_NEW of, for answers_keep() */
    struct buf scratch;     /* the value being written */
};

struct answers *answers_new(void)
{
    struct answers *c = mem_zalloc(1, sizeof *c);
    if (c == NULL) {
        return NULL;
    }
    c->tree = tree_new();
    c->due = tree_new();
    c->next_due = UINT64_MAX;
    if (c->tree == NULL || c->due == NULL) {
        answers_free(c);
        return NULL;
    }
    return c;
}

void answers_free(struct answers *c)
{
    if (c != NULL) {
        tree_free(c->tree);
        tree_free(c->due);
        buf_fini(&c->scratch);
        mem_free(c);
    }
}

struct tree *answers_tree(struct answers *c)
{
    return c->tree;
}

struct tree *answers_due_tree(struct answers *c)
{
    return c->due;
}

/* ---- records ------------------------------------------------------------------------------------------ */

static struct slice answers_key(const uint8_t *name, uint64_t sequence, uint8_t key[ANSWERS_KEY_BYTES])
{
    memcpy(key, name, ANSWERS_NAME_BYTES);
    order_put_u64(key + ANSWERS_NAME_BYTES, sequence);
    return slice_of(key, ANSWERS_KEY_BYTES);
}

static struct slice answers_due_key(const uint8_t *name, uint64_t due, uint8_t key[ANSWERS_KEY_BYTES])
{
    order_put_u64(key, due);
    memcpy(key + 8, name, ANSWERS_NAME_BYTES);
    return slice_of(key, ANSWERS_KEY_BYTES);
}

static struct answers_head answers_read_head(const uint8_t *bytes)
{
    struct reader in = reader_of(slice_of(bytes, ANSWERS_HEAD_BYTES));
    struct answers_head h = {.lowest = reader_u64(&in)};
    h.time = reader_u64(&in);
    h.due = reader_u64(&in);
    h.answers = reader_u32(&in);
    h.rests = reader_u32(&in);
    return h;
}

static void answers_write_head(const struct answers_one *one)
{
    uint8_t *at = le_put(one->bytes, one->head.lowest, 8);
    at = le_put(at, one->head.time, 8);
    at = le_put(at, one->head.due, 8);
    at = le_put(at, one->head.answers, 4);
    (void)le_put(at, one->head.rests, 4);
}

static uint8_t *answers_slot(const struct answers_one *one, uint32_t i)
{
    return one->bytes + ANSWERS_HEAD_BYTES + (size_t)i * ANSWERS_SLOT_BYTES;
}

static struct answers_slot answers_read_slot(const struct answers_one *one, uint32_t i)
{
    ensure(one->bytes != NULL);
    struct reader in = reader_of(slice_of(answers_slot(one, i), ANSWERS_SLOT_BYTES));
    struct answers_slot s = {.time = reader_u64(&in)};
    s.sequence = reader_u64(&in);
    s.id = reader_u64(&in);
    s.version = reader_u64(&in);
    s.err = reader_u8(&in);
    s.value_len = reader_u8(&in);
    s.value = in.in.data;
    return s;
}

/* Put what is in scratch under key. Its value, where it may be changed; NULL: no memory. */
static uint8_t *answers_put(struct answers *c, struct slice key)
{
    struct record *r = buf_ok(&c->scratch) ? record_new(key, buf_slice(&c->scratch)) : NULL;
    buf_reset_within(&c->scratch, GROUP_SCRATCH_BYTES);
    if (r == NULL) {
        return NULL;
    }
    r->version = 1;
    return tree_put(c->tree, r) == DKV_OK ? r->bytes + r->key_len : NULL;
}

/* Give a client a new record, with so many slots, for what is in its old one, if it had any. */
static dkv_err answers_renew(struct answers *c, struct answers_one *one, const uint8_t *old, uint32_t slots)
{
    size_t used = old == NULL ? 0 : ANSWERS_HEAD_BYTES + (size_t)one->head.answers * ANSWERS_SLOT_BYTES;
    size_t all = ANSWERS_HEAD_BYTES + (size_t)slots * ANSWERS_SLOT_BYTES;
    ensure(used <= all);
    buf_reset(&c->scratch);
    buf_put(&c->scratch, slice_of(old, used));
    uint8_t *spare = buf_extend(&c->scratch, all - used);
    if (spare != NULL) {
        memset(spare, 0, all - used);
    }
    one->slots = slots;
    one->bytes = answers_put(c, slice_of(one->name, ANSWERS_NAME_BYTES));
    return one->bytes == NULL ? DKV_NO_MEMORY : DKV_OK;
}

/* See to it that a client has enough slots, though not many times more: their number seldom changes. */
static dkv_err answers_fit(struct answers *c, struct answers_one *one, uint32_t enough)
{
    uint32_t slots = 1;
    while (slots < enough) {
        slots *= 2;
    }
    bool fits = slots <= one->slots && slots >= one->slots / 4;
    return fits ? DKV_OK : answers_renew(c, one, one->bytes, slots);
}

/* Find a client: all but one->bytes. NULL: it is a new one. */
static const struct record *answers_find(const struct answers *c, const uint8_t *name,
                                         struct answers_one *one)
{
    *one = (struct answers_one){0};
    memcpy(one->name, name, ANSWERS_NAME_BYTES);
    const struct record *r = tree_find(c->tree, slice_of(name, ANSWERS_NAME_BYTES));
    if (r != NULL) {
        struct slice value = record_value(r);
        one->slots = (uint32_t)(value.len - ANSWERS_HEAD_BYTES) / ANSWERS_SLOT_BYTES;
        one->head = answers_read_head(value.data);
    }
    return r;
}

/* The same, and see to it that its record may be changed. */
static dkv_err answers_open(struct answers *c, const uint8_t *name, struct answers_one *one)
{
    const struct record *r = answers_find(c, name, one);
    if (r == NULL) {
        return DKV_OK;
    }
    one->bytes = tree_edit(c->tree, r);
    return one->bytes != NULL ? DKV_OK : answers_renew(c, one, record_value(r).data, one->slots);
}

/* ---- answers of a client ------------------------------------------------------------------------------ */

/* The end of what was last logged at that time. */
static uint64_t answers_end(uint64_t time)
{
    return time > UINT64_MAX - ANSWER_KEPT_MS ? UINT64_MAX : time + ANSWER_KEPT_MS;
}

/* The first slot whose sequence is not below that one. The last is looked at first, for sequences rise. */
static uint32_t answers_seek(const struct answers_one *one, uint64_t sequence)
{
    uint32_t low = 0;
    uint32_t high = one->head.answers;
    for (uint32_t mid = high; low < high; mid = (low + high) / 2 + 1) {
        if (answers_read_slot(one, mid - 1).sequence < sequence) {
            low = mid;
        } else {
            high = mid - 1;
        }
    }
    return low;
}

/* There is a free slot, and no answer of that sequence. */
static void answers_insert(struct answers_one *one, const struct answers_slot *s)
{
    uint32_t i = answers_seek(one, s->sequence);
    uint8_t *at = answers_slot(one, i);
    memmove(at + ANSWERS_SLOT_BYTES, at, (size_t)(one->head.answers - i) * ANSWERS_SLOT_BYTES);
    memset(at, 0, ANSWERS_SLOT_BYTES);
    at = le_put(at, s->time, 8);
    at = le_put(at, s->sequence, 8);
    at = le_put(at, s->id, 8);
    at = le_put(at, s->version, 8);
    at = le_put(at, s->err, 1);
    at = le_put(at, s->value_len, 1);
    if (s->value_len != ANSWERS_REST && s->value_len > 0) {
        memcpy(at, s->value, s->value_len);
    }
    one->head.answers++;
}

/* Forget answers of a client, from the first one on: those below lowest, and those that were last logged
 * too long before log_time. Its head is to be written then. */
static dkv_err answers_forget(struct answers *c, struct answers_one *one, uint64_t log_time)
{
    uint8_t key[ANSWERS_KEY_BYTES];
    dkv_err err = DKV_OK;
    uint32_t n = 0;
    for (uint32_t rests = 0; n < one->head.answers && err == DKV_OK; n++) {
        struct answers_slot s = answers_read_slot(one, n);
        bool stays = s.sequence >= one->head.lowest && answers_end(s.time) >= log_time;
        rests += s.value_len == ANSWERS_REST;
        if (stays || rests > ANSWERS_FORGET_MAX) {
            break;
        }
        if (s.value_len == ANSWERS_REST) {
            one->head.rests--;
            err = tree_del(c->tree, answers_key(one->name, s.sequence, key));
        }
    }
    if (n > 0) {
        one->head.answers -= n;
        memmove(answers_slot(one, 0), answers_slot(one, n), (size_t)one->head.answers * ANSWERS_SLOT_BYTES);
        memset(answers_slot(one, one->head.answers), 0, (size_t)n * ANSWERS_SLOT_BYTES);
    }
    return err;
}

static void answers_read(const struct answers *c, const struct answers_one *one, uint32_t i,
                         struct state_result *out)
{
    uint8_t key[ANSWERS_KEY_BYTES];
    struct answers_slot s = answers_read_slot(one, i);
    *out = (struct state_result){.err = (dkv_err)s.err, .id = s.id, .version = s.version, .repeated = true};
    if (s.value_len != ANSWERS_REST) {
        out->value = slice_of(s.value, s.value_len);
        return;
    }
    const struct record *r = tree_find(c->tree, answers_key(one->name, s.sequence, key));
    ensure(r != NULL);
    struct reader in = reader_of(record_value(r));
    out->count = reader_u64(&in);
    out->more = reader_u8(&in) != 0;
    out->value = in.in;
}

static dkv_err answers_put_rest(struct answers *c, const struct write_id *id,
                                const struct state_result *result)
{
    uint8_t key[ANSWERS_KEY_BYTES];
    buf_reset(&c->scratch);
    buf_put_u64(&c->scratch, result->count);
    buf_put_u8(&c->scratch, result->more ? 1 : 0);
    buf_put(&c->scratch, result->value);
    return answers_put(c, answers_key(id->client, id->sequence, key)) == NULL ? DKV_NO_MEMORY : DKV_OK;
}

/* ---- what is due --------------------------------------------------------------------------------------- */

static const struct record *answers_first_due(const struct answers *c)
{
    struct tree_cursor at;
    tree_seek_begin(c->due, &at);
    return tree_next(&at);
}

static void answers_count_due(struct answers *c)
{
    const struct record *first = answers_first_due(c);
    c->next_due = first == NULL ? UINT64_MAX : order_u64(first->bytes);
}

static dkv_err answers_add_due(struct answers *c, const struct answers_one *one)
{
    uint8_t key[ANSWERS_KEY_BYTES];
    struct record *r = record_new(answers_due_key(one->name, one->head.due, key), (struct slice){0});
    if (r == NULL) {
        return DKV_NO_MEMORY;
    }
    dkv_err err = tree_put(c->due, r);
    answers_count_due(c);
    return err;
}

static dkv_err answers_del_due(struct answers *c, const struct answers_one *one)
{
    uint8_t key[ANSWERS_KEY_BYTES];
    dkv_err err = tree_del(c->due, answers_due_key(one->name, one->head.due, key));
    ensure(err != DKV_NOT_FOUND);
    answers_count_due(c);
    return err;
}

/* Neither it nor what it did is good for anything any more. */
static dkv_err answers_drop(struct answers *c, const struct answers_one *one)
{
    dkv_err err = answers_del_due(c, one);
    return err == DKV_OK ? tree_del(c->tree, slice_of(one->name, ANSWERS_NAME_BYTES)) : err;
}

/* Look at a client whose time has come: forget, and find out when to look again. */
static dkv_err answers_sweep_one(struct answers *c, const uint8_t *name, uint64_t log_time)
{
    struct answers_one one;
    dkv_err err = answers_open(c, name, &one);
    err = err == DKV_OK ? answers_forget(c, &one, log_time) : err;
    if (err != DKV_OK) {
        return err;
    }
    uint64_t due = answers_end(one.head.answers > 0 ? answers_read_slot(&one, 0).time : one.head.time);
    if (one.head.answers == 0 && due < log_time) {
        return answers_drop(c, &one);
    }
    if (due != one.head.due) {
        err = answers_del_due(c, &one);
        one.head.due = due;
        err = err == DKV_OK ? answers_add_due(c, &one) : err;
    }
    answers_write_head(&one);
    return err == DKV_OK ? answers_fit(c, &one, one.head.answers) : err;
}

static dkv_err answers_sweep(struct answers *c, uint64_t log_time)
{
    dkv_err err = DKV_OK;
    for (unsigned i = 0; i < ANSWERS_SWEEP_MAX && c->next_due < log_time && err == DKV_OK; i++) {
        uint8_t name[ANSWERS_NAME_BYTES];
        memcpy(name, answers_first_due(c)->bytes + 8, sizeof name);
        err = answers_sweep_one(c, name, log_time);
    }
    return err;
}

uint64_t answers_next_due(const struct answers *c)
{
    return c->next_due;
}

/* ---- looking and keeping ------------------------------------------------------------------------------- */

/* Can the copy be told from a late one, and is it good for no longer than its answer will be kept? */
static bool answers_in_time(const struct write_id *id, uint64_t log_time)
{
    return id->not_after != 0 && id->not_after >= log_time && id->not_after <= answers_end(log_time);
}

/* Of a write that is not known: may it be applied? */
static dkv_err answers_admit(const struct answers *c, const struct write_id *id, uint64_t log_time)
{
    const struct answers_one *one = &c->one;
    if (id->sequence < one->head.lowest || !answers_in_time(id, log_time)) {
        return DKV_TOO_LATE;
    }
    bool full = (one->bytes == NULL && answers_count(c) >= SHARD_CLIENTS_MAX) ||
                one->head.answers >= CLIENT_ANSWERS_MAX || answers_memory(c) >= ANSWERS_BYTES_MAX;
    return full ? DKV_LIMIT : DKV_OK;
}

/* Take over from which sequence on the client may ask again. What is below goes when its slots are needed, or
 * at once if it may be large. */
static dkv_err answers_disown(struct answers *c, uint64_t lowest, uint64_t log_time)
{
    struct answers_one *one = &c->one;
    one->head.lowest = lowest > one->head.lowest ? lowest : one->head.lowest;
    if (one->bytes == NULL) {
        return DKV_OK;
    }
    uint32_t n = one->head.answers;
    bool half = n > 0 && answers_read_slot(one, n / 2).sequence < one->head.lowest;
    bool now = half || one->head.rests > 0 || n == one->slots;
    dkv_err err = now ? answers_forget(c, one, log_time) : DKV_OK;
    answers_write_head(one);
    return err == DKV_OK && now ? answers_fit(c, one, one->head.answers) : err;
}

/* The answer is wanted once more: from now on it is kept as long as if it were new. */
static void answers_repeat(struct answers *c, uint32_t at, uint64_t log_time, struct state_result *out)
{
    (void)le_put(answers_slot(&c->one, at), log_time, 8);
    c->one.head.time = log_time;
    answers_write_head(&c->one);
    answers_read(c, &c->one, at, out);
}

static enum answers_verdict answers_refuse(struct state_result *out, dkv_err err)
{
    *out = (struct state_result){.err = err};
    return ANSWERS_REFUSED;
}

/* An answer of that sequence, in slot *at, which the client has not disowned. */
static bool answers_has(const struct answers_one *one, uint64_t sequence, uint32_t *at)
{
    *at = answers_seek(one, sequence);
    return *at < one->head.answers && answers_read_slot(one, *at).sequence == sequence &&
           sequence >= one->head.lowest;
}

bool answers_recall(const struct answers *c, const struct write_id *id, uint64_t log_time,
                    struct state_result *out)
{
    struct answers_one one;
    uint32_t at;
    const struct record *r = answers_find(c, id->client, &one);
    one.bytes = r == NULL ? NULL : (uint8_t *)(uintptr_t)record_value(r).data; /* it is only read */
    if (!answers_has(&one, id->sequence, &at) || answers_end(answers_read_slot(&one, at).time) < log_time) {
        return false;
    }
    answers_read(c, &one, at, out);
    return true;
}

enum answers_verdict answers_look(struct answers *c, const struct write_id *id, uint64_t log_time,
                                  struct state_result *out)
{
    const struct answers_one *one = &c->one;
    if (id->sequence == 0 || id->lowest_unanswered > id->sequence) {
        return answers_refuse(out, DKV_BAD_REQUEST);
    }
    dkv_err err = answers_sweep(c, log_time);
    err = err == DKV_OK ? answers_open(c, id->client, &c->one) : err;
    err = err == DKV_OK ? answers_disown(c, id->lowest_unanswered, log_time) : err;
    if (err != DKV_OK) {
        return answers_refuse(out, err);
    }
    uint32_t at;
    if (answers_has(one, id->sequence, &at)) {
        answers_repeat(c, at, log_time, out);
        return ANSWERS_REPEATED;
    }
    err = answers_admit(c, id, log_time);
    return err == DKV_OK ? ANSWERS_NEW : answers_refuse(out, err);
}

/* Slots for one answer more, and for some to come: in a full record each of them would move all others. */
static uint32_t answers_enough(uint32_t answers)
{
    uint32_t enough = answers + answers / 4 + 1;
    return enough < CLIENT_ANSWERS_MAX ? enough : CLIENT_ANSWERS_MAX;
}

/* The first write of a client. */
static dkv_err answers_begin(struct answers *c, struct answers_one *one, uint64_t log_time)
{
    one->head.due = answers_end(log_time);
    dkv_err err = answers_add_due(c, one);
    return err == DKV_OK ? answers_renew(c, one, NULL, 1) : err;
}

dkv_err answers_keep(struct answers *c, const struct write_id *id, uint64_t log_time,
                     const struct state_result *result)
{
    struct answers_one *one = &c->one;
    ensure(memcmp(one->name, id->client, sizeof one->name) == 0);
    uint32_t enough = answers_enough(one->head.answers);
    dkv_err err = one->bytes == NULL ? answers_begin(c, one, log_time) : answers_fit(c, one, enough);
    if (err != DKV_OK) {
        return err;
    }
    bool has_rest = result->count != 0 || result->more || result->value.len > ANSWERS_VALUE_MAX;
    struct answers_slot s = {.time = log_time,
                             .sequence = id->sequence,
                             .id = result->id,
                             .version = result->version,
                             .err = (uint8_t)result->err,
                             .value_len = has_rest ? ANSWERS_REST : (uint8_t)result->value.len,
                             .value = result->value.data};
    answers_insert(one, &s);
    one->head.time = log_time;
    one->head.rests += has_rest;
    answers_write_head(one);
    return has_rest ? answers_put_rest(c, id, result) : DKV_OK;
}

/* ---- from a snapshot ----------------------------------------------------------------------------------- */

static bool answers_slots_are_sound(const struct answers_one *one, uint64_t index)
{
    uint64_t last = 0;
    uint32_t rests = 0;
    for (uint32_t i = 0; i < one->head.answers; i++) {
        struct answers_slot s = answers_read_slot(one, i);
        bool sized = s.value_len <= ANSWERS_VALUE_MAX || s.value_len == ANSWERS_REST;
        if (s.sequence <= last || s.id > index || s.err == DKV_NO_MEMORY || !sized) {
            return false;
        }
        last = s.sequence;
        rests += s.value_len == ANSWERS_REST;
    }
    for (const uint8_t *at = answers_slot(one, one->head.answers); at < answers_slot(one, one->slots); at++) {
        if (*at != 0) {
            return false;
        }
    }
    return rests == one->head.rests;
}

/* What the walk over a loaded tree has to remember: a client, and which slot's rest may come next. */
struct answers_walk {
    struct answers_one one;
    uint32_t at;
};

static dkv_err answers_load_client(struct answers *c, const struct record *r, uint64_t index,
                                   struct answers_walk *walk)
{
    struct answers_one *one = &walk->one;
    uint32_t slots = r->value_len / ANSWERS_SLOT_BYTES; /* a head is less than a slot */
    bool sized = r->value_len == ANSWERS_HEAD_BYTES + slots * ANSWERS_SLOT_BYTES && slots > 0 &&
                 (slots & (slots - 1)) == 0 && slots <= CLIENT_ANSWERS_MAX;
    if (!sized) {
        return DKV_MALFORMED;
    }
    dkv_err err = answers_open(c, r->bytes, one);
    if (err != DKV_OK) {
        return err;
    }
    bool sound = one->head.due <= answers_end(one->head.time) && one->head.answers <= slots &&
                 answers_slots_are_sound(one, index);
    walk->at = 0;
    return sound ? answers_add_due(c, one) : DKV_MALFORMED;
}

/* Go on behind the next slot whose answer has a rest. Its sequence; 0: there is none. */
static uint64_t answers_next_rest(struct answers_walk *walk)
{
    while (walk->at < walk->one.head.answers) {
        struct answers_slot s = answers_read_slot(&walk->one, walk->at++);
        if (s.value_len == ANSWERS_REST) {
            return s.sequence;
        }
    }
    return 0;
}

static dkv_err answers_load_record(struct answers *c, const struct record *r, uint64_t index,
                                   struct answers_walk *walk)
{
    uint8_t key[ANSWERS_KEY_BYTES];
    uint64_t rest = answers_next_rest(walk);
    if (r->version != 1 || r->id != 0 || r->expires != 0) {
        return DKV_MALFORMED;
    }
    if (rest == 0) {
        return r->key_len == ANSWERS_NAME_BYTES ? answers_load_client(c, r, index, walk) : DKV_MALFORMED;
    }
    bool expected = slice_eq(record_key(r), answers_key(walk->one.name, rest, key));
    return expected && r->value_len >= ANSWERS_REST_BYTES && record_value(r).data[8] <= 1 ? DKV_OK
                                                                                          : DKV_MALFORMED;
}

dkv_err answers_loaded(struct answers *c, uint64_t index)
{
    struct answers_walk walk = {0};
    struct tree_cursor at;
    dkv_err err = DKV_OK;
    tree_seek_begin(c->tree, &at);
    for (const struct record *r = tree_next(&at); r != NULL && err == DKV_OK; r = tree_next(&at)) {
        err = answers_load_record(c, r, index, &walk);
    }
    return err == DKV_OK && answers_next_rest(&walk) != 0 ? DKV_MALFORMED : err;
}

uint64_t answers_count(const struct answers *c)
{
    return tree_keys(c->due);
}

uint64_t answers_memory(const struct answers *c)
{
    return tree_memory(c->tree) + tree_memory(c->due);
}
