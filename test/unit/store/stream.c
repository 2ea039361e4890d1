/* stream.c - see stream.h. */
#include "stream.h"

#include "base/crc32c.h"
#include "base/limits.h"
#include "base/rng.h"
#include "lib/asserts.h"

#include <stdio.h>

static dkv_err on_head(void *ctx, const struct snapshot_head *head)
{
    struct told *t = ctx;
    t->heads++;
    t->head = *head;
    memcpy(t->members, head->members.data, head->members.len);
    t->head.members = slice_of(t->members, head->members.len);
    return DKV_OK;
}

static dkv_err on_item(void *ctx, const struct state_item *item)
{
    struct told *t = ctx;
    t->items++;
    return t->state == NULL ? DKV_OK : state_load(t->state, item);
}

static dkv_err on_map(void *ctx, struct slice encoded)
{
    struct told *t = ctx;
    t->maps++;
    buf_put(&t->map, encoded);
    return buf_ok(&t->map) ? DKV_OK : DKV_NO_MEMORY;
}

void told_fini(struct told *t)
{
    state_free(t->state);
    buf_fini(&t->map);
    *t = (struct told){0};
}

struct snapshot_reader *stream_reader(struct told *t)
{
    struct snapshot_sink sink = {.ctx = t, .head = on_head, .item = on_item, .map = on_map};
    return snapshot_reader_new(&sink);
}

dkv_err stream_read_pieces(struct slice stream, struct told *t, size_t most, uint64_t seed, bool *whole)
{
    struct rng rng = {seed};
    struct snapshot_reader *r = stream_reader(t);
    ck_assert_ptr_nonnull(r);
    dkv_err err = DKV_OK;
    while (err == DKV_OK && stream.len > 0) {
        size_t n = (size_t)rng_below(&rng, most) + 1;
        n = n < stream.len ? n : stream.len;
        err = snapshot_read(r, slice_of(stream.data, n));
        stream = slice_of(stream.data + n, stream.len - n);
    }
    *whole = snapshot_is_whole(r);
    snapshot_reader_free(r);
    return err;
}

dkv_err stream_read(struct slice stream, struct told *t, bool *whole)
{
    return stream_read_pieces(stream, t, SIZE_MAX - 1, 0, whole);
}

const struct snapshot_head stream_head = {
    .cluster = 0xC0FFEE,
    .group = STREAM_SHARD,
    .index = 1000000,
    .term = 7,
    .log_time = 123456,
    .conf_index = 3,
    .members = {(const uint8_t *)"members", 7},
};

static dkv_err write_with(struct snapshot_writer *w, struct buf *out)
{
    bool done = false;
    dkv_err err = DKV_OK;
    while (err == DKV_OK && !done) {
        size_t before = out->len;
        err = snapshot_write(w, out, &done);
        ck_assert_uint_le(out->len - before, BLOCK_MAX);
    }
    return err;
}

dkv_err stream_write(struct state *s, struct buf *out)
{
    struct snapshot_head head = stream_head;
    head.log_time = state_log_time(s);
    struct state_view *v = state_view_open(s);
    if (v == NULL) {
        return DKV_NO_MEMORY;
    }
    struct snapshot_writer *w = snapshot_writer_new(&head, v, (struct slice){0});
    dkv_err err = w == NULL ? DKV_NO_MEMORY : write_with(w, out);
    snapshot_writer_free(w);
    while (!state_view_close(v)) {
    }
    return err;
}

dkv_err stream_write_map(struct slice map, struct buf *out)
{
    struct snapshot_head head = stream_head;
    head.group = META_GROUP;
    struct snapshot_writer *w = snapshot_writer_new(&head, NULL, map);
    dkv_err err = w == NULL ? DKV_NO_MEMORY : write_with(w, out);
    snapshot_writer_free(w);
    return err;
}

static uint64_t records_of(struct state *s)
{
    struct state_view *v = state_view_open(s);
    uint64_t n = 0;
    for (enum state_table t = STATE_KEYS; t < STATE_TABLES_END; t++) {
        n += state_view_records(v, t);
    }
    ck_assert(state_view_close(v));
    return n;
}

void stream_assert_loaded(struct told *t, struct state *s)
{
    ck_assert_uint_eq(t->heads, 1);
    ck_assert_uint_eq(t->items, records_of(s));
    ck_assert_int_eq(state_loaded(t->state, state_index(s), t->head.log_time), DKV_OK);
    ck_assert_uint_eq(state_hash(t->state), state_hash(s));
    ck_assert_uint_eq(state_keys(t->state), state_keys(s));
    ck_assert_uint_eq(state_bytes(t->state), state_bytes(s));
    ck_assert_uint_eq(state_index(t->state), state_index(s));
    ck_assert_uint_eq(state_log_time(t->state), state_log_time(s));
}

void stream_put_block(struct buf *out, uint32_t kind_and_flags, struct slice raw)
{
    size_t begin = out->len;
    buf_put_u32(out, kind_and_flags);
    buf_put_u32(out, (uint32_t)raw.len);
    buf_put_u32(out, (uint32_t)raw.len);
    buf_put(out, raw);
    buf_put_u32(out, crc32c(slice_of(out->data + begin, out->len - begin)));
}

void stream_put_head(struct buf *out, uint32_t version, uint32_t group, const char *more)
{
    struct buf raw = {0};
    buf_put_text(&raw, "dkvS");
    buf_put_u32(&raw, version);
    buf_put_u64(&raw, 1);
    buf_put_u32(&raw, group);
    for (int i = 0; i < 4; i++) {
        buf_put_u64(&raw, 10); /* index, term, log time, index of the configuration */
    }
    buf_put_blob(&raw, slice_str("m"));
    buf_put_text(&raw, more);
    stream_put_block(out, 1, buf_slice(&raw));
    buf_fini(&raw);
}

void stream_put_tail(struct buf *out, uint64_t records, uint64_t bytes, uint64_t hash)
{
    struct buf raw = {0};
    buf_put_u64(&raw, records);
    buf_put_u64(&raw, bytes);
    buf_put_u64(&raw, hash);
    stream_put_block(out, 4, buf_slice(&raw));
    buf_fini(&raw);
}

static void golden_path(const char *name, char path[512])
{
    snprintf(path, 512, "%s/snapshot/%s", TEST_DATA, name);
}

void stream_golden_write(const char *name, struct slice stream)
{
    char path[512];
    golden_path(name, path);
    FILE *f = fopen(path, "wbe");
    ck_assert_ptr_nonnull(f);
    ck_assert_uint_eq(fwrite(stream.data, 1, stream.len, f), stream.len);
    ck_assert_int_eq(fclose(f), 0);
}

void stream_golden_read(const char *name, struct buf *into)
{
    char path[512];
    golden_path(name, path);
    FILE *f = fopen(path, "rbe");
    ck_assert_msg(f != NULL, "%s is missing", path);
    uint8_t *at = buf_extend(into, 1u << 20);
    ck_assert_ptr_nonnull(at);
    buf_truncate(into, fread(at, 1, 1u << 20, f));
    ck_assert_int_eq(fclose(f), 0);
}
