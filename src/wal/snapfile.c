/* snapfile.c - writing, publishing, reading and listing snapshot files. */
#include "wal/snapfile.h"

#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SNAPFILE_GROUP_DIGITS  4u
#define SNAPFILE_NUMBER_DIGITS 20u
#define SNAPFILE_PIECE_BYTES   (256u << 10) /* read at a time */

_Static_assert(SHARDS_MAX <= 9999, "a legal group does not fit a file's name");
_Static_assert(SNAPFILE_GROUP_DIGITS + 2 * (1 + SNAPFILE_NUMBER_DIGITS) + sizeof ".snap" ==
                   SNAPFILE_NAME_BYTES,
               "names have another length");

void snapfile_name(const struct snapfile_id *id, char name[SNAPFILE_NAME_BYTES])
{
    ensure(id->group <= SHARDS_MAX);
    snprintf(name, SNAPFILE_NAME_BYTES, "%04" PRIu32 "-%020" PRIu64 "-%020" PRIu64 ".snap", id->group,
             id->index, id->term);
}

/* So many digits; NULL: other characters, or a number that is too large. */
static const char *snapfile_parse_number(const char *at, size_t digits, uint64_t *out)
{
    bool found = strnlen(at, digits) == digits && text_parse_u64(slice_of(at, digits), out) == DKV_OK;
    return found ? at + digits : NULL;
}

static const char *snapfile_skip(const char *at, const char *text)
{
    size_t len = strlen(text);
    return at != NULL && strncmp(at, text, len) == 0 ? at + len : NULL;
}

/* What stands behind a published file's name at the beginning of name; NULL: that is not there. */
static const char *snapfile_parse(const char *name, struct snapfile_id *out)
{
    uint64_t group = 0;
    const char *at = snapfile_parse_number(name, SNAPFILE_GROUP_DIGITS, &group);
    at = snapfile_skip(at, "-");
    at = at == NULL ? NULL : snapfile_parse_number(at, SNAPFILE_NUMBER_DIGITS, &out->index);
    at = snapfile_skip(at, "-");
    at = at == NULL ? NULL : snapfile_parse_number(at, SNAPFILE_NUMBER_DIGITS, &out->term);
    out->group = (uint32_t)group;
    return group > SHARDS_MAX ? NULL : snapfile_skip(at, ".snap");
}

bool snapfile_parse_name(const char *name, struct snapfile_id *out)
{
    const char *rest = snapfile_parse(name, out);
    return rest != NULL && *rest == '\0';
}

static size_t snapfile_letters(const char *text)
{
    return strspn(text, "abcdefghijklmnopqrstuvwxyz");
}

static bool snapfile_is_temp(const char *name)
{
    struct snapfile_id id;
    const char *part = snapfile_skip(snapfile_parse(name, &id), ".");
    size_t len = part == NULL ? 0 : snapfile_letters(part);
    return len > 0 && len <= SNAPFILE_PART_MAX && strcmp(part + len, ".part") == 0;
}

static void snapfile_set_temp(struct snapfile *f, const char *part)
{
    char name[SNAPFILE_NAME_BYTES];
    snapfile_name(&f->id, name);
    snprintf(f->temp, sizeof f->temp, "%s.%s.part", name, part);
    ensure(snapfile_is_temp(f->temp));
}

dkv_err snapfile_create(struct snapfile *f, struct disk *disk, const struct snapfile_id *id, const char *part)
{
    *f = (struct snapfile){.disk = disk, .id = *id, .hasher = hash64_new()};
    snapfile_set_temp(f, part);
    dkv_err err = f->hasher == NULL ? DKV_NO_MEMORY : disk->ops->create(disk, f->temp, &f->file);
    if (err != DKV_OK) {
        f->file = NULL;
        snapfile_abandon(f);
        return err;
    }
    f->hash = hash64_end(f->hasher);
    return DKV_OK;
}

dkv_err snapfile_append(struct snapfile *f, struct slice bytes)
{
    dkv_err err = f->file->ops->append(f->file, bytes);
    if (err == DKV_OK) {
        hash64_add(f->hasher, bytes);
        f->bytes += bytes.len;
        f->hash = hash64_end(f->hasher);
    }
    return err;
}

static void snapfile_close(struct snapfile *f)
{
    f->file->ops->close(f->file);
    f->file = NULL;
    hash64_free(f->hasher);
    f->hasher = NULL;
}

dkv_err snapfile_publish(struct snapfile *f)
{
    char name[SNAPFILE_NAME_BYTES];
    snapfile_name(&f->id, name);
    dkv_err err = f->file->ops->publish(f->file, name);
    if (err == DKV_OK) {
        snapfile_close(f);
    }
    return err;
}

void snapfile_abandon(struct snapfile *f)
{
    if (f->file != NULL) {
        snapfile_close(f);
        /* If it cannot be removed, which the disk has logged, the next start tries again. */
        (void)f->disk->ops->remove(f->disk, f->temp);
    }
    hash64_free(f->hasher);
    *f = (struct snapfile){0};
}

static dkv_err snapfile_read_pieces(struct disk_file *file, uint8_t *piece, snapfile_visit visit, void *ctx)
{
    uint64_t at = 0;
    size_t got = SNAPFILE_PIECE_BYTES;
    dkv_err err = DKV_OK;
    while (err == DKV_OK && got == SNAPFILE_PIECE_BYTES) {
        err = file->ops->read(file, at, piece, SNAPFILE_PIECE_BYTES, &got);
        if (err == DKV_OK && got > 0) {
            err = visit(ctx, slice_of(piece, got));
            at += got;
        }
    }
    return err;
}

dkv_err snapfile_open(struct disk *disk, const struct snapfile_id *id, struct disk_file **out)
{
    char name[SNAPFILE_NAME_BYTES];
    snapfile_name(id, name);
    return disk->ops->open(disk, name, out);
}

void snapfile_uncache(struct disk *disk, const struct snapfile_id *id)
{
    struct disk_file *file = NULL;
    if (snapfile_open(disk, id, &file) == DKV_OK) {
        file->ops->uncache(file);
        file->ops->close(file);
    }
}

dkv_err snapfile_read(struct disk *disk, const struct snapfile_id *id, snapfile_visit visit, void *ctx)
{
    struct disk_file *file = NULL;
    dkv_err err = snapfile_open(disk, id, &file);
    if (err != DKV_OK) {
        return err;
    }
    uint8_t *piece = mem_alloc(SNAPFILE_PIECE_BYTES);
    err = piece == NULL ? DKV_NO_MEMORY : snapfile_read_pieces(file, piece, visit, ctx);
    mem_free(piece);
    file->ops->close(file);
    return err;
}

static int snapfile_newest_first(const void *left, const void *right)
{
    const struct snapfile_id *a = left;
    const struct snapfile_id *b = right;
    return (a->index < b->index) - (a->index > b->index);
}

dkv_err snapfile_list(struct disk *disk, struct snapfile_id **out, size_t *n)
{
    struct buf names = {0};
    struct buf ids = {0};
    dkv_err err = disk->ops->list(disk, &names);
    for (size_t at = 0; err == DKV_OK && at < names.len; at += strlen((const char *)names.data + at) + 1) {
        struct snapfile_id id;
        if (snapfile_parse_name((const char *)names.data + at, &id)) {
            buf_put(&ids, slice_of(&id, sizeof id));
        }
    }
    buf_fini(&names);
    if (err != DKV_OK || !buf_ok(&ids)) {
        buf_fini(&ids);
        return err != DKV_OK ? err : DKV_NO_MEMORY;
    }
    *out = (void *)ids.data;
    *n = ids.len / sizeof **out;
    if (*n > 1) {
        qsort(*out, *n, sizeof **out, snapfile_newest_first);
    }
    return DKV_OK;
}

void snapfile_sweep(struct disk *disk)
{
    struct buf names = {0};
    dkv_err err = disk->ops->list(disk, &names);
    for (size_t at = 0; err == DKV_OK && at < names.len; at += strlen((const char *)names.data + at) + 1) {
        const char *name = (const char *)names.data + at;
        if (snapfile_is_temp(name)) {
            (void)disk->ops->remove(disk, name); /* the disk logs a failure */
        }
    }
    buf_fini(&names);
}

dkv_err snapfile_remove(struct disk *disk, const struct snapfile_id *id)
{
    char name[SNAPFILE_NAME_BYTES];
    snapfile_name(id, name);
    return disk->ops->remove(disk, name);
}
