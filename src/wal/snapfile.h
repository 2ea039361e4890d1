/* snapfile.h - snapshot files: their names, and how one comes to be whole or not at all.
 *
 * Files are in a directory of their own beside the journal's. A snapshot is written under a temporary name
 * and published under its own when all of it is on disk; what a crash leaves under a temporary name is
 * removed at the next start. All calls block: for jobs and start-up. What the bytes mean is the caller's
 * affair (store/snapshot.h). */
#ifndef DKV_WAL_SNAPFILE_H
#define DKV_WAL_SNAPFILE_H

#include "base/buf.h"
#include "base/disk.h"
#include "base/err.h"

#define SNAPFILE_NAME_BYTES 52u /* with a NUL */
#define SNAPFILE_PART_MAX   15u
#define SNAPFILE_TEMP_BYTES (SNAPFILE_NAME_BYTES + 1u + SNAPFILE_PART_MAX + 5u) /* ".PART.part" behind it */

struct hash64;

/* Which one: of a group, up to an entry. */
struct snapfile_id {
    uint32_t group;
    uint64_t index;
    uint64_t term;
};

/* "GROUP-INDEX-TERM.snap", decimal with leading zeroes as PROTOCOL.md draws it; false: no such name. The
 * group is at most SHARDS_MAX. */
void snapfile_name(const struct snapfile_id *id, char name[SNAPFILE_NAME_BYTES]);
bool snapfile_parse_name(const char *name, struct snapfile_id *out);

/* A file being written. All zero: none. */
struct snapfile {
    struct disk *disk; /* borrowed */
    struct disk_file *file;
    struct snapfile_id id;
    uint64_t bytes;                 /* appended so far */
    uint64_t hash;                  /* of them, running: of whole files the same on all replicas */
    struct hash64 *hasher;          /* private */
    char temp[SNAPFILE_TEMP_BYTES]; /* private: its name until it is published */
};

/* Begin under the temporary name of that id; part, of 1 to SNAPFILE_PART_MAX small letters, tells two writers
 * of the same id apart (a snapshot taken and one received). On an error there is nothing to abandon. */
dkv_err snapfile_create(struct snapfile *f, struct disk *disk, const struct snapfile_id *id,
                        const char *part) MUST_CHECK;
/* A failure is final: abandon the file. */
dkv_err snapfile_append(struct snapfile *f, struct slice bytes) MUST_CHECK;
/* All of it durable, then the name, in one step, in place of an earlier one of that id; then closed. A
 * failure is final: abandon the file; under its name is then nothing, what was there before, or all of it. */
dkv_err snapfile_publish(struct snapfile *f) MUST_CHECK;
/* Close and remove; of one published or none nothing happens. All zero afterwards. */
void snapfile_abandon(struct snapfile *f);

/* Open a published file; the caller closes it. DKV_NOT_FOUND. */
dkv_err snapfile_open(struct disk *disk, const struct snapfile_id *id, struct disk_file **out) MUST_CHECK;

/* Read a published file from begin to end in pieces. visit returns an error to stop with it. DKV_NOT_FOUND.
 */
typedef dkv_err (*snapfile_visit)(void *ctx, struct slice bytes);
dkv_err snapfile_read(struct disk *disk, const struct snapfile_id *id, snapfile_visit visit,
                      void *ctx) MUST_CHECK;

/* The next read of a published file is to come from the disk, not from a cache. If the file cannot be opened,
 * that read will say so. */
void snapfile_uncache(struct disk *disk, const struct snapfile_id *id);

/* The published ones, highest index first, in an array that the caller frees with mem_free() (NULL when n is
 * 0). */
dkv_err snapfile_list(struct disk *disk, struct snapfile_id **out, size_t *n) MUST_CHECK;

/* Remove what lies there under temporary names, as far as that can be done: it costs only room. For start-up:
 * no file may be being written. */
void snapfile_sweep(struct disk *disk);

/* DKV_NOT_FOUND. */
dkv_err snapfile_remove(struct disk *disk, const struct snapfile_id *id) MUST_CHECK;

#endif
