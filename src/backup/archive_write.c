/* archive_write.c - writing an archive (archive.h). */
#include "backup/archive_internal.h"

#include "base/block.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"

_Static_assert(ARCHIVE_RECORD_HEAD + KEY_BYTES_MAX + VALUE_BYTES_MAX <= BLOCK_RAW_MAX,
               "a legal key does not fit a block");
_Static_assert(SHARDS_MAX * sizeof(struct archive_shard) <= BLOCK_RAW_MAX, "a manifest does not fit a block");

struct archive_writer {
    struct archive_info info;
    uint32_t shard;        /* of the next part, or of the one that was begun */
    struct hash64 *hasher; /* of its keys, as they are written; NULL: none was begun */
    struct buf raw;        /* keys of the next block */
    struct buf out;
    uint64_t offset; /* bytes written */
    bool failed;     /* for want of memory */
};

/* A block of what is in raw. */
static void archive_put_block(struct archive_writer *w, enum archive_kind kind)
{
    size_t before = w->out.len;
    w->failed = w->failed || !buf_ok(&w->raw);
    if (!w->failed) {
        block_put(&w->out, (uint8_t)kind, buf_slice(&w->raw), NULL);
    }
    w->failed = w->failed || !buf_ok(&w->out);
    w->offset += w->out.len - before;
    buf_reset(&w->raw);
}

struct archive_writer *archive_writer_new(uint64_t cluster, uint64_t time_ms, uint32_t shards)
{
    ensure(shards >= 1);
    ensure(shards <= SHARDS_MAX);
    struct archive_writer *w = mem_zalloc(1, sizeof *w);
    struct archive_shard *all = mem_zalloc(shards, sizeof *all);
    if (w == NULL || all == NULL) {
        mem_free(w);
        mem_free(all);
        return NULL;
    }
    w->info =
        (struct archive_info){.cluster = cluster, .time_ms = time_ms, .shard_count = shards, .shards = all};
    w->shard = 1;
    buf_put_u32(&w->raw, ARCHIVE_MAGIC);
    buf_put_u32(&w->raw, ARCHIVE_VERSION);
    buf_put_u64(&w->raw, cluster);
    buf_put_u64(&w->raw, time_ms);
    buf_put_u32(&w->raw, shards);
    archive_put_block(w, ARCHIVE_HEAD);
    return w;
}

void archive_writer_free(struct archive_writer *w)
{
    if (w != NULL) {
        mem_free(w->info.shards);
        hash64_free(w->hasher);
        buf_fini(&w->raw);
        buf_fini(&w->out);
        mem_free(w);
    }
}

struct buf *archive_output(struct archive_writer *w)
{
    return &w->out;
}

static struct archive_shard *archive_part(struct archive_writer *w)
{
    return &w->info.shards[w->shard - 1];
}

void archive_begin(struct archive_writer *w, uint64_t index)
{
    ensure(w->shard <= w->info.shard_count);
    buf_reset(&w->raw);
    hash64_free(w->hasher);
    w->hasher = hash64_new();
    w->failed = w->failed || w->hasher == NULL;
    *archive_part(w) = (struct archive_shard){.index = index, .offset = w->offset};
    buf_put_u32(&w->raw, w->shard);
    buf_put_u64(&w->raw, index);
    archive_put_block(w, ARCHIVE_PART);
}

static void archive_put_keys(struct archive_writer *w)
{
    if (w->raw.len > 0) {
        if (!w->failed) {
            hash64_add(w->hasher, buf_slice(&w->raw));
        }
        archive_put_block(w, ARCHIVE_KEYS);
    }
}

void archive_put(struct archive_writer *w, const struct archive_key *key)
{
    size_t bytes = ARCHIVE_RECORD_HEAD + key->key.len + key->value.len;
    if (w->raw.len + bytes > ARCHIVE_CHUNK) {
        archive_put_keys(w);
    }
    buf_put_u64(&w->raw, key->ttl_ms);
    buf_put_u32(&w->raw, (uint32_t)key->key.len);
    buf_put_u32(&w->raw, (uint32_t)key->value.len);
    buf_put(&w->raw, key->key);
    buf_put(&w->raw, key->value);
    archive_part(w)->keys++;
    archive_part(w)->bytes += key->key.len + key->value.len;
}

void archive_end(struct archive_writer *w)
{
    const struct archive_shard *part = archive_part(w);
    archive_put_keys(w);
    buf_put_u64(&w->raw, part->keys);
    buf_put_u64(&w->raw, part->bytes);
    buf_put_u64(&w->raw, w->hasher == NULL ? 0 : hash64_end(w->hasher));
    archive_put_block(w, ARCHIVE_END);
    hash64_free(w->hasher);
    w->hasher = NULL;
    w->shard++;
}

void archive_put_manifest(const struct archive_info *info, struct buf *out)
{
    for (uint32_t i = 0; i < info->shard_count; i++) {
        const struct archive_shard *s = &info->shards[i];
        buf_put_u64(out, s->index);
        buf_put_u64(out, s->keys);
        buf_put_u64(out, s->bytes);
        buf_put_u64(out, s->offset);
    }
}

dkv_err archive_finish(struct archive_writer *w)
{
    ensure(w->shard == w->info.shard_count + 1);
    archive_put_manifest(&w->info, &w->raw);
    archive_put_block(w, ARCHIVE_MANIFEST);
    return w->failed ? DKV_NO_MEMORY : DKV_OK;
}

const struct archive_info *archive_written(const struct archive_writer *w)
{
    return &w->info;
}
