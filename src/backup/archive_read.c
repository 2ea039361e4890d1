/* archive_read.c - reading an archive (archive.h).
 *
 * Each block is looked at in this order: its checksum, whether its kind may stand there, what it holds. A key
 * is told only after its whole block was found right. */
#include "backup/archive_internal.h"

#include "base/block.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/reader.h"

struct archive_reader {
    const struct archive_info *known;
    archive_key_fn take;
    void *ctx;
    dkv_err err; /* the first one; nothing is read after it */
    bool whole;
    struct archive_info info;
    uint32_t done;         /* parts that came to their end: shards 1 to done */
    struct hash64 *hasher; /* of the keys of the part that was begun; NULL: none was */
    struct buf last;       /* the last key of it */
    struct block_reader blocks;
    uint64_t offset; /* where the block being read begins */
    uint64_t taken;  /* bytes read */
};

struct archive_reader *archive_reader_new(const struct archive_info *known, archive_key_fn take, void *ctx)
{
    struct archive_reader *r = mem_zalloc(1, sizeof *r);
    if (r != NULL) {
        r->known = known;
        r->take = take;
        r->ctx = ctx;
    }
    return r;
}

void archive_reader_free(struct archive_reader *r)
{
    if (r != NULL) {
        mem_free(r->info.shards);
        hash64_free(r->hasher);
        buf_fini(&r->last);
        block_reader_fini(&r->blocks);
        mem_free(r);
    }
}

static dkv_err archive_read_head(struct archive_reader *r, struct slice raw)
{
    struct reader in = reader_of(raw);
    if (reader_u32(&in) != ARCHIVE_MAGIC) {
        return DKV_CORRUPT;
    }
    if (reader_u32(&in) != ARCHIVE_VERSION) {
        return reader_ok(&in) ? DKV_UNSUPPORTED : DKV_CORRUPT;
    }
    r->info.cluster = reader_u64(&in);
    r->info.time_ms = reader_u64(&in);
    uint32_t shards = reader_u32(&in);
    if (!reader_done(&in) || shards == 0 || shards > SHARDS_MAX) {
        return DKV_CORRUPT;
    }
    if (r->known != NULL && (r->known->cluster != r->info.cluster || r->known->time_ms != r->info.time_ms)) {
        return DKV_CORRUPT; /* the file was overwritten since */
    }
    r->info.shards = mem_zalloc(shards, sizeof *r->info.shards);
    r->info.shard_count = r->info.shards == NULL ? 0 : shards;
    return r->info.shards == NULL ? DKV_NO_MEMORY : DKV_OK;
}

static dkv_err archive_read_part(struct archive_reader *r, struct slice raw)
{
    struct reader in = reader_of(raw);
    uint32_t shard = reader_u32(&in);
    uint64_t index = reader_u64(&in);
    if (!reader_done(&in) || shard != r->done + 1 || shard > r->info.shard_count || index == 0) {
        return DKV_CORRUPT;
    }
    r->info.shards[shard - 1] = (struct archive_shard){.index = index, .offset = r->offset};
    buf_reset(&r->last);
    hash64_free(r->hasher);
    r->hasher = hash64_new();
    return r->hasher == NULL ? DKV_NO_MEMORY : DKV_OK;
}

/* The next key of a block, held against its limits and the one before it. */
static bool archive_take_key(struct reader *in, struct slice last, struct archive_key *out)
{
    out->ttl_ms = reader_u64(in);
    size_t key_len = reader_u32(in);
    size_t value_len = reader_u32(in);
    if (!reader_ok(in) || key_len == 0 || key_len > KEY_BYTES_MAX || value_len > VALUE_BYTES_MAX ||
        out->ttl_ms > TTL_MS_MAX) {
        return false;
    }
    out->key = reader_bytes(in, key_len);
    out->value = reader_bytes(in, value_len);
    return reader_ok(in) && slice_cmp(last, out->key) < 0;
}

static dkv_err archive_check_keys(struct archive_reader *r, struct slice raw)
{
    struct archive_shard *part = &r->info.shards[r->done];
    struct reader in = reader_of(raw);
    struct slice last = buf_slice(&r->last);
    struct archive_key key;
    do {
        if (!archive_take_key(&in, last, &key)) {
            return DKV_CORRUPT;
        }
        part->keys++;
        part->bytes += key.key.len + key.value.len;
        last = key.key;
    } while (in.in.len > 0);
    hash64_add(r->hasher, raw);
    buf_reset(&r->last);
    buf_put(&r->last, last);
    return buf_ok(&r->last) ? DKV_OK : DKV_NO_MEMORY;
}

/* Does the part that was begun count? */
static bool archive_counts(const struct archive_reader *r)
{
    return r->known != NULL && r->done < r->known->shard_count &&
           r->known->shards[r->done].offset == r->info.shards[r->done].offset;
}

static dkv_err archive_read_keys(struct archive_reader *r, struct slice raw)
{
    dkv_err err = archive_check_keys(r, raw);
    struct reader in = reader_of(raw);
    while (err == DKV_OK && in.in.len > 0 && archive_counts(r)) {
        struct archive_key key;
        bool fine = archive_take_key(&in, slice_of(NULL, 0), &key);
        ensure(fine);
        err = r->take(r->ctx, &key);
    }
    return err;
}

static dkv_err archive_read_end(struct archive_reader *r, struct slice raw)
{
    const struct archive_shard *part = &r->info.shards[r->done];
    struct reader in = reader_of(raw);
    bool fits = reader_u64(&in) == part->keys;
    fits = reader_u64(&in) == part->bytes && fits;
    fits = reader_u64(&in) == hash64_end(r->hasher) && fits;
    if (!reader_done(&in) || !fits) {
        return DKV_CORRUPT;
    }
    hash64_free(r->hasher);
    r->hasher = NULL;
    r->done++;
    return DKV_OK;
}

static dkv_err archive_read_manifest(struct archive_reader *r, struct slice raw)
{
    struct buf mine = {0};
    archive_put_manifest(&r->info, &mine);
    dkv_err err = !buf_ok(&mine) ? DKV_NO_MEMORY : slice_eq(buf_slice(&mine), raw) ? DKV_OK : DKV_CORRUPT;
    buf_fini(&mine);
    r->whole = err == DKV_OK;
    return err;
}

/* May a block of that kind stand here? */
static bool archive_is_next(const struct archive_reader *r, enum archive_kind kind)
{
    bool all = r->info.shards != NULL && r->done == r->info.shard_count;
    switch (kind) {
    case ARCHIVE_HEAD:
        return r->info.shards == NULL;
    case ARCHIVE_PART:
        return r->info.shards != NULL && !all;
    case ARCHIVE_KEYS:
    case ARCHIVE_END:
        return r->hasher != NULL;
    case ARCHIVE_MANIFEST:
        return all;
    }
    return false;
}

static dkv_err archive_read_block(struct archive_reader *r, const struct block *b)
{
    enum archive_kind kind = (enum archive_kind)b->kind;
    if (kind < ARCHIVE_HEAD || kind > ARCHIVE_MANIFEST) {
        return r->info.shards == NULL ? DKV_CORRUPT : DKV_UNSUPPORTED;
    }
    if (!archive_is_next(r, kind)) {
        return DKV_CORRUPT;
    }
    switch (kind) {
    case ARCHIVE_HEAD:
        return archive_read_head(r, b->raw);
    case ARCHIVE_PART:
        return archive_read_part(r, b->raw);
    case ARCHIVE_KEYS:
        return archive_read_keys(r, b->raw);
    case ARCHIVE_END:
        return archive_read_end(r, b->raw);
    case ARCHIVE_MANIFEST:
        return archive_read_manifest(r, b->raw);
    }
    return DKV_UNSUPPORTED;
}

/* DKV_MORE: bytes is at its end. */
static dkv_err archive_step(struct archive_reader *r, struct slice *bytes)
{
    struct block block;
    size_t before = bytes->len;
    if (before > 0 && r->whole) {
        return DKV_CORRUPT;
    }
    dkv_err err = block_read(&r->blocks, bytes, &block);
    r->taken += before - bytes->len;
    if (err == DKV_OK) {
        err = archive_read_block(r, &block);
        r->offset = err == DKV_OK ? r->taken : r->offset;
    }
    return err;
}

dkv_err archive_read(struct archive_reader *r, struct slice bytes)
{
    dkv_err err = r->err;
    while (err == DKV_OK) {
        err = archive_step(r, &bytes);
    }
    r->err = err == DKV_MORE ? DKV_OK : err;
    return r->err;
}

bool archive_is_whole(const struct archive_reader *r)
{
    return r->whole && r->err == DKV_OK;
}

const struct archive_info *archive_found(const struct archive_reader *r)
{
    return &r->info;
}

uint64_t archive_position(const struct archive_reader *r)
{
    return r->offset;
}
