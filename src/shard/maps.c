/* maps.c - see maps.h.
 *
 * Happy path, in steps:
 *   1. maps_open    the file is read, or there is none yet
 *   2. maps_offer   a map that follows waits as next; maps_begin() gives it to a job
 *   3. maps_work    another thread writes it under a temporary name and publishes it
 *   4. maps_done    it is the current one; what was offered meanwhile begins
 *
 * What can go wrong: (1) a damaged file, one of another cluster or of a newer program, one without a journal:
 * refused with a reason; (2) a map that does not follow: refused, nothing happens; (3) the disk fails: the
 * owner ends the process; the disk is full: the map waits as next, and maps_turn() tries again; (4) the owner
 * closes: nothing is adopted, though the file may have it. */
#include "shard/maps.h"

#include "base/crc32c.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/reader.h"

#define MAPS_FILE       "map"
#define MAPS_FILE_NEW   "map.new"
#define MAPS_MAGIC      "dkvM"
#define MAPS_HEAD_BYTES 8u /* magic and checksum */
#define MAPS_RETRY_MS   5000u

struct maps {
    struct maps_config config;
    struct map *current;
    struct buf bytes; /* current, encoded */
    bool lacks_file;  /* there was none at the start */
    bool doubts_file; /* it was asked for again, and not written since */
    bool asked;       /* that was after the last job began, which may have published before the loss */

    struct map *next;  /* to be written after writing; NULL: none */
    bool lacks_room;   /* the disk had none for the last one that was tried: next waits */
    uint64_t retry_ms; /* it is tried again no sooner */

    struct job job;
    struct map *writing; /* NULL: no job is on its way */
    bool again;          /* it is the current one, once more */
    struct buf file;     /* what the job writes: the map behind the file's head */
    dkv_err result;      /* of the job */

    bool closing;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

/* ---- the file ----------------------------------------------------------------------------------------- */

static dkv_err maps_encode(const struct map *map, struct buf *file)
{
    buf_reset(file);
    buf_put(file, slice_of(MAPS_MAGIC, 4));
    buf_put_u32(file, 0);
    map_encode(map, file);
    if (!buf_ok(file)) {
        return DKV_NO_MEMORY;
    }
    buf_patch_u32(file, 4, crc32c(slice_of(file->data + MAPS_HEAD_BYTES, file->len - MAPS_HEAD_BYTES)));
    return DKV_OK;
}

/* Blocks. */
static dkv_err maps_write(struct disk *files, struct slice bytes)
{
    struct disk_file *file = NULL;
    dkv_err err = files->ops->create(files, MAPS_FILE_NEW, &file);
    if (err != DKV_OK) {
        return err;
    }
    err = file->ops->append(file, bytes);
    if (err == DKV_OK) {
        err = file->ops->publish(file, MAPS_FILE);
    }
    file->ops->close(file);
    return err;
}

/* All of the file; DKV_NOT_FOUND: there is none. */
static dkv_err maps_read(struct disk *files, struct buf *out)
{
    struct disk_file *file = NULL;
    uint64_t bytes = 0;
    dkv_err err = files->ops->open(files, MAPS_FILE, &file);
    if (err != DKV_OK) {
        return err;
    }
    err = file->ops->size(file, &bytes);
    if (err == DKV_OK && bytes > FRAME_BYTES_MAX) {
        err = DKV_CORRUPT;
    }
    if (err == DKV_OK) {
        size_t got = 0;
        uint8_t *into = buf_extend(out, (size_t)bytes);
        err = into == NULL ? DKV_NO_MEMORY : file->ops->read(file, 0, into, (size_t)bytes, &got);
        buf_truncate(out, got);
    }
    file->ops->close(file);
    return err;
}

static dkv_err maps_decode(struct slice file, struct map **out)
{
    struct reader r = reader_of(file);
    struct slice magic = reader_bytes(&r, 4);
    uint32_t crc = reader_u32(&r);
    if (!reader_ok(&r) || !slice_eq(magic, slice_of(MAPS_MAGIC, 4)) || crc != crc32c(r.in)) {
        return DKV_CORRUPT;
    }
    dkv_err err = map_decode(r.in, out);
    return err == DKV_MALFORMED ? DKV_CORRUPT : err;
}

/* ---- open --------------------------------------------------------------------------------------------- */

/* The first map, at the level that this directory's cluster is known to have. */
static dkv_err maps_found(struct maps *m)
{
    const struct map *first = m->config.first;
    uint32_t level = first->feature_level < m->config.level ? first->feature_level : m->config.level;
    m->current = map_copy(first);
    if (m->current == NULL) {
        return DKV_NO_MEMORY;
    }
    m->current->feature_level = m->config.voted ? MAP_LEVEL_LEAST : level;
    m->lacks_file = true;
    return DKV_OK;
}

/* The map in the file is one of this cluster, and one this program may act upon; and what goes with it is
 * there. */
static dkv_err maps_check(const struct maps *m)
{
    const struct map *first = m->config.first;
    if (m->current->cluster != first->cluster) {
        return DKV_LOCKED;
    }
    if (!m->config.former) {
        return DKV_NOT_FOUND;
    }
    if (m->current->feature_level > m->config.level) {
        return DKV_UNSUPPORTED;
    }
    struct map origin = *first; /* the level it was founded at is not known here */
    origin.feature_level = MAP_LEVEL_LEAST;
    bool follows = map_is_alike(first, m->current) || map_follows(&origin, m->current);
    return follows ? DKV_OK : DKV_CORRUPT;
}

static void maps_explain(const struct maps *m, dkv_err err, struct buf *why)
{
    switch ((unsigned)err) {
    case DKV_NOT_FOUND:
        buf_printf(why,
                   "the journal is missing, though this data directory has been used: is its file system "
                   "mounted? If it is lost, move the directory away, and bring the node back with: dkvctl "
                   "member replace %s" NODE_OR_RECOVER,
                   m->config.name);
        break;
    case DKV_CORRUPT:
        buf_printf(why, "the file %s is damaged; bring the node back with: dkvctl member replace %s%s",
                   MAPS_FILE, m->config.name,
                   m->config.replacement
                       ? NODE_OR_RECOVER
                       : "; if no other node has its data, move that file away and start again");
        break;
    case DKV_LOCKED:
        buf_printf(why, "the file %s belongs to another cluster", MAPS_FILE);
        break;
    case DKV_UNSUPPORTED:
        buf_printf(why,
                   "the cluster makes use of more than this program knows (its feature level is %u): start "
                   "node %s with a newer one",
                   m->config.level, m->config.name);
        break;
    default:
        buf_printf(why, "cannot read the file %s: %s", MAPS_FILE, err_text(err));
        break;
    }
}

static dkv_err maps_load(struct maps *m)
{
    dkv_err err = maps_peek(m->config.files, &m->current);
    if (err == DKV_NOT_FOUND) {
        err = maps_found(m);
    } else if (err == DKV_OK) {
        err = maps_check(m);
    }
    if (err == DKV_OK) {
        map_encode(m->current, &m->bytes);
        err = buf_ok(&m->bytes) ? DKV_OK : DKV_NO_MEMORY;
    }
    return err;
}

dkv_err maps_open(const struct maps_config *config, struct maps **out, struct buf *why)
{
    struct maps *m = mem_zalloc(1, sizeof *m);
    if (m == NULL) {
        return DKV_NO_MEMORY;
    }
    m->config = *config;
    dkv_err err = maps_load(m);
    if (err != DKV_OK) {
        maps_explain(m, err, why);
        maps_free(m);
        return err == DKV_NOT_FOUND ? DKV_CORRUPT : err;
    }
    m->config.first = NULL;
    *out = m;
    return DKV_OK;
}

dkv_err maps_keep_first(const struct maps *m)
{
    return m->lacks_file ? maps_write_first(m->config.files, m->current) : DKV_OK;
}

dkv_err maps_peek(struct disk *files, struct map **out)
{
    struct buf file = {0};
    dkv_err err = maps_read(files, &file);
    if (err == DKV_OK) {
        err = maps_decode(buf_slice(&file), out);
    }
    buf_fini(&file);
    return err;
}

dkv_err maps_write_first(struct disk *files, const struct map *map)
{
    struct buf file = {0};
    dkv_err err = maps_encode(map, &file);
    if (err == DKV_OK) {
        err = maps_write(files, buf_slice(&file));
    }
    buf_fini(&file);
    return err;
}

void maps_free(struct maps *m)
{
    if (m == NULL) {
        return;
    }
    ensure(m->writing == NULL);
    map_free(m->current);
    map_free(m->next);
    buf_fini(&m->bytes);
    buf_fini(&m->file);
    mem_free(m);
}

const struct map *maps_current(const struct maps *m)
{
    return m->current;
}

struct slice maps_bytes(const struct maps *m)
{
    return buf_slice(&m->bytes);
}

/* ---- adoption ----------------------------------------------------------------------------------------- */

static void maps_begin(struct maps *m);

static void maps_adopt(struct maps *m)
{
    struct map *was = m->current;
    m->current = m->writing;
    m->writing = NULL;
    m->lacks_room = false;
    buf_reset(&m->bytes);
    buf_put(&m->bytes, slice_of(m->file.data + MAPS_HEAD_BYTES, m->file.len - MAPS_HEAD_BYTES));
    if (buf_ok(&m->bytes)) {
        m->config.on_adopted(m->config.ctx, was);
    } else {
        m->config.on_failure(m->config.ctx, DKV_NO_MEMORY);
    }
    map_free(was);
}

/* On another thread: nobody else touches file and result while the job is on its way. */
static void maps_work(struct job *job)
{
    struct maps *m = CONTAINER(job, struct maps, job);
    m->result = maps_write(m->config.files, buf_slice(&m->file));
}

/* What found no room waits, unless there is something newer. */
static void maps_put_back(struct maps *m)
{
    if (m->next == NULL) {
        m->next = m->writing;
    } else {
        map_free(m->writing);
    }
    m->writing = NULL;
    m->lacks_room = true;
}

/* Let go of a map that is not to be adopted. For the current one, written once more, nothing waits, so a
 * failure ends nothing: what is in memory may be the only copy. */
static void maps_drop(struct maps *m, dkv_err err)
{
    map_free(m->writing);
    m->writing = NULL;
    if (!m->again) {
        m->config.on_failure(m->config.ctx, err);
    } else if (err != DKV_OK) {
        log_warn("event=map_not_written err=\"%s\"", err_text(err));
    }
}

static void maps_done(struct job *job)
{
    struct maps *m = CONTAINER(job, struct maps, job);
    m->doubts_file = m->doubts_file && (m->asked || m->result != DKV_OK);
    if (m->closing) {
        map_free(m->writing);
        m->writing = NULL;
        m->close_cb(m->close_ctx);
    } else if (m->again) {
        maps_drop(m, m->result);
        maps_begin(m);
    } else if (m->result == DKV_NO_SPACE) {
        maps_put_back(m);
    } else if (m->result != DKV_OK) {
        maps_drop(m, m->result);
    } else {
        maps_adopt(m);
        maps_begin(m);
    }
}

/* Write what is next, or else the current map if that was asked for; unless something is being written or the
 * owner closed meanwhile. */
static void maps_begin(struct maps *m)
{
    if ((m->next == NULL && !m->asked) || m->writing != NULL || m->closing) {
        return;
    }
    m->again = m->next == NULL;
    m->writing = m->again ? map_copy(m->current) : m->next;
    m->next = NULL;
    m->asked = false;
    dkv_err err = m->writing == NULL ? DKV_NO_MEMORY : maps_encode(m->writing, &m->file);
    if (err != DKV_OK) {
        maps_drop(m, err);
        return;
    }
    m->job = (struct job){.work = maps_work, .done = maps_done};
    m->config.jobs->ops->submit(m->config.jobs, &m->job);
}

void maps_write_again(struct maps *m)
{
    m->doubts_file = true;
    m->asked = true;
    maps_begin(m);
}

bool maps_doubt_file(const struct maps *m)
{
    return m->doubts_file;
}

/* The newest that is current or on its way there. */
static const struct map *maps_newest(const struct maps *m)
{
    return m->next != NULL ? m->next : m->writing != NULL ? m->writing : m->current;
}

static dkv_err maps_judge(const struct maps *m, const struct map *map, bool decided)
{
    const struct map *newest = maps_newest(m);
    bool corrects = decided && map->feature_level != newest->feature_level && map_is_alike(newest, map);
    if (map->cluster != newest->cluster) {
        return DKV_REFUSED;
    }
    if (map->epoch <= newest->epoch && !corrects) {
        return DKV_CONDITION;
    }
    if (map->feature_level > m->config.level) {
        return DKV_UNSUPPORTED;
    }
    struct map before = *newest; /* as founder of its cluster it may have thought its level too high */
    before.feature_level = newest->epoch == 1 ? MAP_LEVEL_LEAST : newest->feature_level;
    return corrects || map_follows(&before, map) ? DKV_OK : DKV_REFUSED;
}

dkv_err maps_offer(struct maps *m, struct slice encoded, bool decided)
{
    struct map *map = NULL;
    dkv_err err = m->closing ? DKV_CONDITION : map_decode(encoded, &map);
    if (err != DKV_OK) {
        return err;
    }
    err = maps_judge(m, map, decided);
    if (err != DKV_OK) {
        map_free(map);
        return err;
    }
    map_free(m->next);
    m->next = map;
    if (!m->lacks_room) {
        maps_begin(m);
    }
    return DKV_OK;
}

void maps_turn(struct maps *m, uint64_t now_ms)
{
    if (m->lacks_room && now_ms >= m->retry_ms) {
        m->retry_ms = now_ms + MAPS_RETRY_MS;
        maps_begin(m);
    }
}

uint64_t maps_deadline(const struct maps *m)
{
    return m->lacks_room ? m->retry_ms : UINT64_MAX;
}

bool maps_lack_room(const struct maps *m)
{
    return m->lacks_room;
}

void maps_close(struct maps *m, void (*cb)(void *ctx), void *ctx)
{
    ensure(!m->closing);
    m->closing = true;
    m->close_cb = cb;
    m->close_ctx = ctx;
    if (m->writing == NULL) {
        cb(ctx);
    }
}
