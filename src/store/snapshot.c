/* snapshot.c - writing a view as blocks, and reading blocks back.
 *
 * Writing: each call makes one block: the head, then records from behind the last key on until the block is
 * full, table by table, then the tail with what was counted on the way.
 *
 * Reading: bytes gather until a block is whole (base/block.h). Then in this order: the checksum, the kind,
 * what it holds, and only then the sink hears of it. */
#include "store/snapshot.h"

#include "base/block.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/reader.h"
#include "store/record.h"

#define SNAPSHOT_MAGIC         0x53766b64u /* "dkvS" */
#define SNAPSHOT_RECORD_HEAD_1 24u         /* of a key of version 1 */
#define SNAPSHOT_RECORD_HEAD_2 32u         /* of a record of any table */
#define SNAPSHOT_TABLE_HEAD    4u          /* of a block of them */

_Static_assert(SNAPSHOT_TABLE_HEAD + SNAPSHOT_RECORD_HEAD_2 + RECORD_KEY_MAX + RECORD_VALUE_MAX <=
                   BLOCK_RAW_MAX,
               "a legal record does not fit a block");
_Static_assert(SNAPSHOT_CHUNK_RAW <= BLOCK_RAW_MAX, "a chunk does not fit a block");

enum snapshot_kind {
    BLOCK_HEAD = 1,
    BLOCK_RECORDS = 2, /* keys, version 1 */
    BLOCK_MAP = 3,
    BLOCK_TAIL = 4,
    BLOCK_TABLE = 5, /* records of one table, version 2 */
};

/* What the tail says of the body. */
struct snapshot_sums {
    uint64_t records; /* of all tables */
    uint64_t bytes;   /* of their keys and values */
    uint64_t hash;
};

static void snapshot_count(struct snapshot_sums *sums, const struct state_item *item)
{
    sums->records++;
    sums->bytes += item->key.len + item->value.len;
    sums->hash = state_hash_item(sums->hash, item);
}

static struct snapshot_sums snapshot_sums_of_map(struct slice map)
{
    return (struct snapshot_sums){.bytes = map.len, .hash = hash64(map)};
}

struct snapshot_writer {
    struct snapshot_head head;
    uint8_t members[SNAPSHOT_MEMBERS_MAX];
    const struct state_view *view; /* NULL: of the meta group */
    uint32_t version;
    enum state_table table; /* of the next block of records */
    struct buf map;
    enum snapshot_kind next;
    struct buf raw;  /* content of the block being made */
    struct buf from; /* the first key that is not written yet, or one right before it */
    struct snapshot_sums sums;
    struct lz_series series;
    bool full; /* the block takes no more records */
};

struct snapshot_writer *snapshot_writer_new(const struct snapshot_head *head, const struct state_view *view,
                                            struct slice map)
{
    ensure((head->group == META_GROUP) == (view == NULL));
    ensure(head->members.len <= SNAPSHOT_MEMBERS_MAX);
    ensure(map.len <= SNAPSHOT_MAP_MAX);
    struct snapshot_writer *w = mem_zalloc(1, sizeof *w);
    if (w == NULL) {
        return NULL;
    }
    w->head = *head;
    w->view = view;
    w->version = view == NULL ? 1 : state_view_version(view);
    w->next = BLOCK_HEAD;
    if (head->members.len > 0) {
        memcpy(w->members, head->members.data, head->members.len);
    }
    w->head.members = slice_of(w->members, head->members.len);
    buf_put(&w->map, map);
    if (!buf_ok(&w->map)) {
        snapshot_writer_free(w);
        return NULL;
    }
    return w;
}

void snapshot_writer_free(struct snapshot_writer *w)
{
    if (w != NULL) {
        buf_fini(&w->map);
        buf_fini(&w->raw);
        buf_fini(&w->from);
        mem_free(w);
    }
}

static void snapshot_fill_head(struct snapshot_writer *w)
{
    buf_put_u32(&w->raw, SNAPSHOT_MAGIC);
    buf_put_u32(&w->raw, w->version);
    buf_put_u64(&w->raw, w->head.cluster);
    buf_put_u32(&w->raw, w->head.group);
    buf_put_u64(&w->raw, w->head.index);
    buf_put_u64(&w->raw, w->head.term);
    buf_put_u64(&w->raw, w->head.log_time);
    buf_put_u64(&w->raw, w->head.conf_index);
    buf_put_blob(&w->raw, w->head.members);
}

/* Nothing but what a block of a table begins with, if anything. */
static bool snapshot_has_no_record(const struct snapshot_writer *w)
{
    return w->raw.len <= (w->version == 1 ? 0 : SNAPSHOT_TABLE_HEAD);
}

static bool snapshot_on_item(void *ctx, const struct state_item *item)
{
    struct snapshot_writer *w = ctx;
    size_t head = w->version == 1 ? SNAPSHOT_RECORD_HEAD_1 : SNAPSHOT_RECORD_HEAD_2;
    size_t bytes = head + item->key.len + item->value.len;
    w->full = !snapshot_has_no_record(w) && w->raw.len + bytes > SNAPSHOT_CHUNK_RAW;
    if (w->full) {
        buf_reset(&w->from);
        buf_put(&w->from, item->key);
        return false;
    }
    buf_put_u64(&w->raw, item->id);
    buf_put_u64(&w->raw, item->version);
    if (w->version > 1) {
        buf_put_u64(&w->raw, item->expires);
    }
    buf_put_u32(&w->raw, (uint32_t)item->key.len);
    buf_put_u32(&w->raw, (uint32_t)item->value.len);
    buf_put(&w->raw, item->key);
    buf_put(&w->raw, item->value);
    snapshot_count(&w->sums, item);
    return buf_ok(&w->raw);
}

/* The kind of the block that follows when table is the next one to be written: tables that are empty are left
 * out. */
static enum snapshot_kind snapshot_begin_table(struct snapshot_writer *w, enum state_table table)
{
    buf_reset(&w->from);
    while (table < STATE_TABLES_END && state_view_records(w->view, table) == 0) {
        table++;
    }
    w->table = table;
    if (table == STATE_TABLES_END) {
        return BLOCK_TAIL;
    }
    return w->version == 1 ? BLOCK_RECORDS : BLOCK_TABLE;
}

/* The next records of the table; which kind of block comes after them. */
static enum snapshot_kind snapshot_fill_records(struct snapshot_writer *w)
{
    if (w->version > 1) {
        buf_put_u32(&w->raw, w->table);
    }
    w->full = false;
    state_view_each(w->view, w->table, buf_slice(&w->from), snapshot_on_item, w);
    return w->full ? w->next : snapshot_begin_table(w, w->table + 1);
}

static void snapshot_fill_map(struct snapshot_writer *w)
{
    buf_put(&w->raw, buf_slice(&w->map));
    w->sums = snapshot_sums_of_map(buf_slice(&w->map));
}

static void snapshot_check_sums(const struct snapshot_writer *w)
{
    uint64_t records = 0;
    for (enum state_table t = STATE_KEYS; w->view != NULL && t < STATE_TABLES_END; t++) {
        records += state_view_records(w->view, t);
    }
    ensure(w->sums.records == records);
}

static void snapshot_fill_tail(struct snapshot_writer *w)
{
    snapshot_check_sums(w);
    buf_put_u64(&w->raw, w->sums.records);
    buf_put_u64(&w->raw, w->sums.bytes);
    buf_put_u64(&w->raw, w->sums.hash);
}

/* The content of the next block; which kind comes after it. */
static enum snapshot_kind snapshot_fill(struct snapshot_writer *w)
{
    switch (w->next) {
    case BLOCK_HEAD:
        snapshot_fill_head(w);
        return w->view == NULL ? BLOCK_MAP : snapshot_begin_table(w, STATE_KEYS);
    case BLOCK_RECORDS:
    case BLOCK_TABLE:
        return snapshot_fill_records(w);
    case BLOCK_MAP:
        snapshot_fill_map(w);
        break;
    case BLOCK_TAIL:
        snapshot_fill_tail(w);
        break;
    }
    return BLOCK_TAIL;
}

dkv_err snapshot_write(struct snapshot_writer *w, struct buf *out, bool *done)
{
    buf_reset(&w->raw);
    enum snapshot_kind kind = w->next;
    enum snapshot_kind next = snapshot_fill(w);
    if (!buf_ok(&w->raw) || !buf_ok(&w->from)) {
        return DKV_NO_MEMORY;
    }
    block_put(out, (uint8_t)kind, buf_slice(&w->raw), &w->series);
    if (!buf_ok(out)) {
        return DKV_NO_MEMORY;
    }
    w->next = next;
    *done = kind == BLOCK_TAIL;
    return DKV_OK;
}

struct snapshot_reader {
    struct snapshot_sink sink;
    enum snapshot_kind last; /* kind of the last block; 0: none */
    bool whole;
    dkv_err err; /* the first one; nothing is read after it */
    uint32_t version;
    uint32_t group;
    uint64_t index;
    enum state_table table; /* of the last record; 0: none */
    struct snapshot_sums sums;
    struct block_reader blocks;
    struct buf key; /* the last one read, of that table */
};

struct snapshot_reader *snapshot_reader_new(const struct snapshot_sink *sink)
{
    struct snapshot_reader *r = mem_zalloc(1, sizeof *r);
    if (r != NULL) {
        r->sink = *sink;
    }
    return r;
}

void snapshot_reader_free(struct snapshot_reader *r)
{
    if (r != NULL) {
        block_reader_fini(&r->blocks);
        buf_fini(&r->key);
        mem_free(r);
    }
}

static dkv_err snapshot_read_head(struct snapshot_reader *r, struct slice raw)
{
    struct reader in = reader_of(raw);
    if (reader_u32(&in) != SNAPSHOT_MAGIC) {
        return DKV_CORRUPT;
    }
    r->version = reader_u32(&in);
    if (r->version == 0 || r->version > SNAPSHOT_VERSION) {
        return reader_ok(&in) ? DKV_UNSUPPORTED : DKV_CORRUPT;
    }
    struct snapshot_head head = {.cluster = reader_u64(&in), .group = reader_u32(&in)};
    head.index = reader_u64(&in);
    head.term = reader_u64(&in);
    head.log_time = reader_u64(&in);
    head.conf_index = reader_u64(&in);
    head.members = reader_blob(&in, SNAPSHOT_MEMBERS_MAX);
    if (!reader_done(&in) || head.conf_index > head.index) {
        return DKV_CORRUPT;
    }
    r->group = head.group;
    r->index = head.index;
    return r->sink.head(r->sink.ctx, &head);
}

/* Within the limits that hold for its table. Whether it makes sense there is for that table to say. */
static bool snapshot_is_legal(const struct snapshot_reader *r, const struct state_item *item, size_t key_len,
                              size_t value_len)
{
    if (item->table == STATE_KEYS) {
        return key_len > 0 && key_len <= KEY_BYTES_MAX && value_len <= VALUE_BYTES_MAX && item->version > 0 &&
               item->id <= r->index && item->expires != UINT64_MAX;
    }
    return key_len > 0 && key_len <= RECORD_KEY_MAX && value_len <= RECORD_VALUE_MAX;
}

/* One record of item->table, checked against its limits and against last, the key before it. */
static dkv_err snapshot_take_item(const struct snapshot_reader *r, struct reader *in, struct slice last,
                                  struct state_item *item)
{
    item->id = reader_u64(in);
    item->version = reader_u64(in);
    item->expires = r->version == 1 ? 0 : reader_u64(in);
    size_t key_len = reader_u32(in);
    size_t value_len = reader_u32(in);
    if (!reader_ok(in) || !snapshot_is_legal(r, item, key_len, value_len)) {
        return DKV_CORRUPT;
    }
    struct slice both = reader_bytes(in, key_len + value_len);
    if (both.data == NULL) { /* a key is never empty */
        return DKV_CORRUPT;
    }
    item->key = slice_of(both.data, key_len);
    item->value = slice_of(both.data + key_len, value_len);
    return slice_cmp(last, item->key) < 0 ? DKV_OK : DKV_CORRUPT;
}

static dkv_err snapshot_read_records(struct snapshot_reader *r, enum state_table table, struct reader *in)
{
    if (r->group == META_GROUP || in->in.len == 0 || table < r->table) {
        return DKV_CORRUPT;
    }
    if (table > r->table) {
        buf_reset(&r->key);
    }
    r->table = table;
    struct slice last = buf_slice(&r->key); /* empty before the first one, and no key is empty */
    while (in->in.len > 0) {
        struct state_item item = {.table = table};
        dkv_err err = snapshot_take_item(r, in, last, &item);
        if (err == DKV_OK) {
            err = r->sink.item(r->sink.ctx, &item);
        }
        if (err != DKV_OK) {
            return err;
        }
        snapshot_count(&r->sums, &item);
        last = item.key;
    }
    buf_reset(&r->key);
    buf_put(&r->key, last);
    return buf_ok(&r->key) ? DKV_OK : DKV_NO_MEMORY;
}

static dkv_err snapshot_read_keys(struct snapshot_reader *r, struct slice raw)
{
    struct reader in = reader_of(raw);
    return r->version == 1 ? snapshot_read_records(r, STATE_KEYS, &in) : DKV_CORRUPT;
}

static dkv_err snapshot_read_table(struct snapshot_reader *r, struct slice raw)
{
    struct reader in = reader_of(raw);
    uint32_t table = reader_u32(&in);
    if (r->version == 1) {
        return DKV_UNSUPPORTED; /* as any kind that version does not know */
    }
    if (!reader_ok(&in) || table == 0) {
        return DKV_CORRUPT;
    }
    return table < STATE_TABLES_END ? snapshot_read_records(r, (enum state_table)table, &in)
                                    : DKV_UNSUPPORTED;
}

static dkv_err snapshot_read_map(struct snapshot_reader *r, struct slice raw)
{
    if (r->group != META_GROUP || r->last != BLOCK_HEAD) {
        return DKV_CORRUPT;
    }
    r->sums = snapshot_sums_of_map(raw);
    return r->sink.map(r->sink.ctx, raw);
}

static dkv_err snapshot_read_tail(struct snapshot_reader *r, struct slice raw)
{
    struct reader in = reader_of(raw);
    bool fits = reader_u64(&in) == r->sums.records;
    fits = reader_u64(&in) == r->sums.bytes && fits;
    fits = reader_u64(&in) == r->sums.hash && fits;
    if (!reader_done(&in) || !fits || (r->group == META_GROUP && r->last != BLOCK_MAP)) {
        return DKV_CORRUPT;
    }
    r->whole = true;
    return DKV_OK;
}

static dkv_err snapshot_dispatch(struct snapshot_reader *r, uint8_t kind, struct slice raw)
{
    bool first = r->last == 0;
    if (first != (kind == BLOCK_HEAD)) {
        return DKV_CORRUPT;
    }
    switch ((enum snapshot_kind)kind) {
    case BLOCK_HEAD:
        return snapshot_read_head(r, raw);
    case BLOCK_RECORDS:
        return snapshot_read_keys(r, raw);
    case BLOCK_TABLE:
        return snapshot_read_table(r, raw);
    case BLOCK_MAP:
        return snapshot_read_map(r, raw);
    case BLOCK_TAIL:
        return snapshot_read_tail(r, raw);
    }
    return DKV_UNSUPPORTED;
}

/* One block or what there is of it. DKV_MORE: bytes is at its end. */
static dkv_err snapshot_step(struct snapshot_reader *r, struct slice *bytes)
{
    struct block block;
    if (bytes->len > 0 && r->whole) {
        return DKV_CORRUPT;
    }
    dkv_err err = block_read(&r->blocks, bytes, &block);
    if (err == DKV_OK) {
        err = snapshot_dispatch(r, block.kind, block.raw);
        r->last = (enum snapshot_kind)block.kind;
    }
    return err;
}

dkv_err snapshot_read(struct snapshot_reader *r, struct slice bytes)
{
    dkv_err err = r->err;
    while (err == DKV_OK) {
        err = snapshot_step(r, &bytes);
    }
    r->err = err == DKV_MORE ? DKV_OK : err;
    return r->err;
}

bool snapshot_is_whole(const struct snapshot_reader *r)
{
    return r->whole && r->err == DKV_OK;
}
