/* archive.h - the file of a backup: the keys of every shard, those of each as of one moment, its cut.
 *
 *   head   (part of shard 1)   (part of shard 2)   ...   manifest
 *
 * A part has its keys in order and an end that counts them. One whose source was lost has no end: the next
 * one is of the same shard and takes its place, so that a backup can go on though what was written cannot be
 * taken back (a pipe). The manifest says of each shard its cut, what is in it, and which part counts.
 * PROTOCOL.md draws the bytes.
 *
 * Of the tables of a shard (store/state.h) only the keys are here, with their values and what is left of
 * their times to live. The others are about moments that are over: answers to writes that no client asks
 * about any more, indexes of logs that a new cluster does not have, leases of lock holders that know nothing
 * of it, changes that no watcher's cursor leads to. The same is true of a key's id and version: they begin
 * anew.
 *
 * Pure, and in bounded memory: whoever writes takes the bytes out, whoever reads pushes them in. */
#ifndef DKV_BACKUP_ARCHIVE_H
#define DKV_BACKUP_ARCHIVE_H

#include "base/buf.h"
#include "base/err.h"

#define ARCHIVE_VERSION 1u

/* What is in it of one shard. */
struct archive_shard {
    uint64_t index; /* the cut: whatever the shard's log did up to this entry is in it, and nothing later */
    uint64_t keys;
    uint64_t bytes;  /* of keys and values */
    uint64_t offset; /* where the part that counts begins */
};

/* The manifest. */
struct archive_info {
    uint64_t cluster; /* id */
    uint64_t time_ms; /* when the backup began, since 1970 */
    uint32_t shard_count;
    struct archive_shard *shards; /* owned; shard i at i - 1 */
};

struct archive_key {
    struct slice key;
    struct slice value;
    uint64_t ttl_ms; /* what was left of its time to live at the cut, at least 1; 0: it has none */
};

/* ---- writing ------------------------------------------------------------------------------------------ */

struct archive_writer; /* opaque */

/* shards: 1 to SHARDS_MAX. NULL: no memory. */
struct archive_writer *archive_writer_new(uint64_t cluster, uint64_t time_ms, uint32_t shards);
void archive_writer_free(struct archive_writer *w); /* NULL is fine */

/* What was written so far and not taken yet: the caller writes it somewhere and resets it. */
struct buf *archive_output(struct archive_writer *w);

/* A part: begin, its keys in ascending order, end. Parts are of shard 1, 2, ...; another begin before the end
 * gives up what there is of this one. Whether memory lasted archive_finish() tells. */
void archive_begin(struct archive_writer *w, uint64_t index);
void archive_put(struct archive_writer *w, const struct archive_key *key);
void archive_end(struct archive_writer *w);

/* Behind the end of the last shard. DKV_NO_MEMORY: at any time since the begin; the archive is none. */
dkv_err archive_finish(struct archive_writer *w) MUST_CHECK;

/* So far; complete when it is finished. */
const struct archive_info *archive_written(const struct archive_writer *w);

/* ---- reading ------------------------------------------------------------------------------------------ */

struct archive_reader; /* opaque */

/* An error stops the reading with it. */
typedef dkv_err (*archive_key_fn)(void *ctx, const struct archive_key *key);

/* Which part of a shard counts the manifest tells, and that stands at the end: so whoever wants the keys
 * reads an archive twice, the second time with what the first one found (known, borrowed), and is told those
 * that count, shard by shard, in order. known NULL: the first time, no key is told. NULL: no memory. */
struct archive_reader *archive_reader_new(const struct archive_info *known, archive_key_fn take, void *ctx);
void archive_reader_free(struct archive_reader *r); /* NULL is fine */

/* Take the next bytes, in pieces of any size. DKV_CORRUPT: a bad checksum, an order, a length or a count that
 * cannot be, a manifest that tells of something else, anything behind it; another archive than the known
 * one. DKV_UNSUPPORTED: of a newer version. DKV_NO_MEMORY. */
dkv_err archive_read(struct archive_reader *r, struct slice bytes) MUST_CHECK;

/* The manifest came and fits: nothing is missing. */
bool archive_is_whole(const struct archive_reader *r);

/* What was read so far: all of it when it is whole. The shards are NULL before the head was read. */
const struct archive_info *archive_found(const struct archive_reader *r);

/* Where the block begins that was not whole, or not right, in bytes. */
uint64_t archive_position(const struct archive_reader *r);

#endif
