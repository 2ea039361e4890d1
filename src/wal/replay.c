/* replay.c - reading a journal back at start-up. */
#include "wal/replay.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/reader.h"
#include "base/text.h"
#include "wal/batch.h"
#include "wal/keep.h"
#include "wal/record.h"

#include <inttypes.h>
#include <stdlib.h>

struct replay {
    const struct journal_config *config;
    const struct journal_replay *to;
    struct replay_end *end;
    struct buf *why;
    bool read_only; /* whoever wrote it; nothing is removed or opened to go on */

    uint64_t *generations; /* of the segments in the directory, sorted */
    size_t count;

    struct buf image;              /* the segment being read */
    struct buf room;               /* for records that were packed */
    char name[SEGMENT_NAME_BYTES]; /* its file */
    uint32_t seed;                 /* of the owner's checksums */
    uint64_t floor;                /* the highest seen */
    bool numbered;                 /* end->number says which batch comes next: else any may */

    /* About the segment end->last. */
    bool sealed; /* it was read up to its seal */
    bool ended;  /* it was read up to something that is no batch: the journal ends here */
};

static dkv_err replay_fails(struct replay *r, dkv_err err)
{
    buf_printf(r->why, "%s: %s", r->name[0] == '\0' ? "journal directory" : r->name, err_text(err));
    return err;
}

/* Something that was durable is gone: say where and what. */
static dkv_err replay_corrupt(struct replay *r, uint64_t offset, const char *what)
{
    buf_printf(r->why, "%s: offset %" PRIu64 ": %s", r->name, offset, what);
    return DKV_CORRUPT;
}

static dkv_err replay_missing(struct replay *r, uint64_t generation)
{
    segment_name(generation, r->name);
    return replay_corrupt(r, 0, "the segment is missing");
}

static void replay_warn_of_stranger(const char *name)
{
    struct buf text = {0};
    text_escape(slice_str(name), 256, &text);
    log_warn("event=journal_stranger file=\"%s\" what=\"ignored: not the name of a segment\"",
             buf_text(&text));
    buf_fini(&text);
}

static int replay_order(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* The segments, sorted. */
static dkv_err replay_collect(struct replay *r, const struct buf *names)
{
    size_t most = 0;
    for (size_t i = 0; i < names->len; i++) {
        most += names->data[i] == '\0';
    }
    r->generations = mem_zalloc(most, sizeof *r->generations);
    if (r->generations == NULL) {
        return replay_fails(r, DKV_NO_MEMORY);
    }
    const char *name = (const char *)names->data;
    for (size_t i = 0; i < most; i++, name += strlen(name) + 1) {
        if (segment_parse_name(name, &r->generations[r->count])) {
            r->count++;
        } else {
            replay_warn_of_stranger(name);
        }
    }
    qsort(r->generations, r->count, sizeof *r->generations, replay_order);
    return DKV_OK;
}

static dkv_err replay_list(struct replay *r)
{
    struct buf names = {0};
    dkv_err err = r->config->disk->ops->list(r->config->disk, &names);
    if (err == DKV_OK && !buf_ok(&names)) {
        err = DKV_NO_MEMORY;
    }
    err = err == DKV_OK ? replay_collect(r, &names) : replay_fails(r, err);
    buf_fini(&names);
    return err;
}

/* Read the first len bytes into out, all of them. */
static dkv_err replay_read(struct disk_file *file, size_t len, struct buf *out)
{
    if (len == 0) {
        return DKV_OK;
    }
    uint8_t *into = buf_extend(out, len);
    if (into == NULL) {
        return DKV_NO_MEMORY;
    }
    size_t got = 0;
    dkv_err err = file->ops->read(file, 0, into, len, &got);
    return err == DKV_OK && got < len ? DKV_IO : err;
}

/* Read a whole segment into image. */
static dkv_err replay_load(struct replay *r, uint64_t generation)
{
    struct disk *disk = r->config->disk;
    struct disk_file *file = NULL;
    uint64_t bytes = 0;
    segment_name(generation, r->name);
    buf_reset(&r->image);
    dkv_err err = disk->ops->open(disk, r->name, &file);
    if (err != DKV_OK) {
        return replay_fails(r, err);
    }
    err = file->ops->size(file, &bytes);
    if (err == DKV_OK && bytes <= SEGMENT_BYTES_MOST) {
        err = replay_read(file, (size_t)bytes, &r->image);
    }
    file->ops->close(file);
    if (err != DKV_OK) {
        return replay_fails(r, err);
    }
    return bytes <= SEGMENT_BYTES_MOST ? DKV_OK : replay_corrupt(r, 0, "the file is too large for a segment");
}

/* An intact header of the segment at position i: is it of this journal and this place? */
static dkv_err replay_check_header(struct replay *r, const struct segment_header *h, size_t i)
{
    if (h->version != SEGMENT_VERSION) {
        buf_printf(r->why, "%s: version %" PRIu32 " of the format, this program knows %u", r->name,
                   h->version, SEGMENT_VERSION);
        return DKV_UNSUPPORTED;
    }
    const struct segment_owner *owner = &h->owner;
    if (!r->read_only && (owner->cluster != r->config->cluster || owner->node != r->config->node)) {
        buf_printf(r->why,
                   "%s: belongs to node %" PRIu32 " of cluster %016" PRIx64 ", this is node %" PRIu32
                   " of cluster %016" PRIx64,
                   r->name, owner->node, owner->cluster, r->config->node, r->config->cluster);
        if (owner->cluster != r->config->cluster) { /* its id is a hash of these settings */
            buf_put_text(r->why, ": it is another cluster's, or --initial-cluster (without it: --peer and "
                                 "--name, which is the host's by default), --shards, --replicas, --vnodes "
                                 "or --cluster-token is not what it was at the first start");
        } else {
            buf_put_text(r->why, ": --data-dir is that of a node with another --name");
        }
        return DKV_LOCKED;
    }
    if (i > 0 && !segment_owner_eq(owner, &r->end->last.owner)) {
        buf_printf(r->why, "%s: belongs to another incarnation of this node than the segments before it",
                   r->name);
        return DKV_LOCKED;
    }
    if (h->generation != r->generations[i]) {
        return replay_corrupt(r, 0, "the header is that of another segment");
    }
    if (h->bytes < SEGMENT_BYTES_LEAST) {
        return replay_corrupt(r, r->image.len, "the file is smaller than any segment");
    }
    if (h->floor >= h->generation && h->generation > 1) { /* the segment before was being written then */
        return replay_corrupt(r, 0, "the header says that the segment before it was not needed");
    }
    r->floor = h->floor > r->floor ? h->floor : r->floor;
    return DKV_OK;
}

/* The files before the floor may go as soon as somebody goes on with the journal. */
static dkv_err replay_floor(struct replay *r, uint64_t floor)
{
    if (floor > r->end->last.generation) {
        return DKV_CORRUPT;
    }
    r->floor = floor > r->floor ? floor : r->floor;
    return DKV_OK;
}

/* Remember where a record of batch lies. */
static void replay_keep(struct replay *r, const struct record *record, uint64_t batch)
{
    struct keep *k = r->end->keep;
    switch (record->kind) {
    case RECORD_ENTRY:
        keep_entry(k, record->group, record->index, batch);
        break;
    case RECORD_VOTE:
        keep_vote(k, record->group, record->term, record->vote, batch);
        break;
    case RECORD_NOTE:
        keep_note(k, record->group, record->value, batch);
        break;
    case RECORD_COMMIT:
        keep_commit(k, record->group, batch);
        if (record->index > r->end->commits[record->group]) {
            r->end->commits[record->group] = record->index;
        }
        break;
    case RECORD_MARK: {
        struct journal_mark mark = {.index = record->index, .term = record->term, .anew = record->anew};
        keep_mark(k, record->group, &mark, batch);
        break;
    }
    case RECORD_REPLICA:
        keep_replica(k, record->group, record->replica, record->anew, batch);
        if (record->anew) {
            r->end->commits[record->group] = 0;
        }
        break;
    case RECORD_FLOOR:
        break;
    }
}

static dkv_err replay_record(struct replay *r, const struct record *record)
{
    const struct journal_replay *to = r->to;
    struct journal_mark mark = {.index = record->index, .term = record->term, .anew = record->anew};
    switch (record->kind) {
    case RECORD_ENTRY:
        return to->entry == NULL ? DKV_OK : to->entry(to->ctx, record->group, record->index, &record->entry);
    case RECORD_VOTE:
        return to->vote == NULL ? DKV_OK : to->vote(to->ctx, record->group, record->term, record->vote);
    case RECORD_NOTE:
        return to->note == NULL ? DKV_OK : to->note(to->ctx, record->group, record->value);
    case RECORD_COMMIT:
        return to->commit == NULL ? DKV_OK : to->commit(to->ctx, record->group, record->index);
    case RECORD_MARK:
        return to->mark == NULL ? DKV_OK : to->mark(to->ctx, record->group, &mark);
    case RECORD_REPLICA:
        return to->replica == NULL ? DKV_OK
                                   : to->replica(to->ctx, record->group, record->replica, record->anew);
    case RECORD_FLOOR:
        return replay_floor(r, record->floor);
    }
    return DKV_UNSUPPORTED;
}

/* An intact batch: hand its records out. */
static dkv_err replay_records(struct replay *r, uint64_t number, uint64_t at, struct slice records)
{
    struct reader in = reader_of(records);
    while (in.in.len > 0) {
        struct record record;
        dkv_err err = record_decode(&in, &record);
        if (err == DKV_UNSUPPORTED) {
            buf_printf(r->why, "%s: offset %" PRIu64 ": record of kind %d, which this program does not know",
                       r->name, at, (int)record.kind);
            return err;
        }
        if (err != DKV_OK || (record.kind != RECORD_NOTE && record.group > SHARDS_MAX)) {
            return replay_corrupt(r, at, "the batch is whole, its records make no sense");
        }
        if (record.kind != RECORD_COMMIT) {
            r->end->content = number;
        }
        replay_keep(r, &record, number);
        err = replay_record(r, &record);
        if (err == DKV_CORRUPT) {
            return replay_corrupt(r, at, "the batch is whole, its records contradict those before");
        }
        if (err != DKV_OK) {
            return err;
        }
    }
    return DKV_OK;
}

static dkv_err replay_batch(struct replay *r, const struct batch_header *h, uint64_t at)
{
    if (at + h->length + BATCH_HEAD_BYTES > r->image.len) {
        return replay_corrupt(r, at, "the batch is whole, and leaves no room for a seal");
    }
    struct slice records;
    buf_reset(&r->room);
    dkv_err err = batch_records(slice_of(r->image.data + at, h->length), h, &r->room, &records);
    if (err == DKV_CORRUPT) {
        return replay_corrupt(r, at, "the batch is whole, its records cannot be unpacked");
    }
    if (err == DKV_OK) {
        err = replay_records(r, h->number, at, records);
    }
    keep_durable(r->end->keep, h->number);
    return err == DKV_OK && !keep_ok(r->end->keep) ? DKV_NO_MEMORY : err;
}

/* Does the segment hold the intact header of a batch, from offset from on, that calls a batch of that number
 * or above durable? */
static bool replay_has_claim(const struct replay *r, uint64_t generation, uint64_t from, uint64_t number)
{
    struct batch_header h;
    for (uint64_t at = from; batch_find(buf_slice(&r->image), &at, r->seed, generation, &h); at += 8) {
        if (h.synced_through >= number) {
            return true;
        }
    }
    return false;
}

/* No batch at end->offset. An error if anything behind it knows that there was one. */
static dkv_err replay_tail(struct replay *r)
{
    const struct replay_end *end = r->end;
    if (replay_has_claim(r, end->last.generation, end->offset, end->number + 1)) {
        return replay_corrupt(r, end->offset,
                              "the batch here is damaged, and a later one says that it was durable");
    }
    r->ended = true;
    return DKV_OK;
}

/* Is this intact header that of the batch, or of the seal, to come? What was before the first segment is not
 * known; a journal from its begin begins with batch 1. */
static bool replay_is_next(struct replay *r, const struct batch_header *h)
{
    if (!r->numbered) {
        r->end->number = h->number - 1;
        r->numbered = true;
    }
    return h->number == r->end->number + 1;
}

static dkv_err replay_batches(struct replay *r)
{
    struct replay_end *end = r->end;
    while (!r->sealed && !r->ended) {
        struct batch_header h;
        struct slice rest = slice_of(r->image.data + end->offset, r->image.len - end->offset);
        bool whole = batch_decode(rest, r->seed, end->last.generation, &h) && batch_has_body(rest, &h) &&
                     replay_is_next(r, &h);
        if (!whole) {
            return replay_tail(r);
        }
        if ((h.flags & ~BATCH_FLAGS) != 0) {
            buf_printf(r->why, "%s: offset %" PRIu64 ": a batch of a kind that this program does not know",
                       r->name, end->offset);
            return DKV_UNSUPPORTED;
        }
        end->vouched = h.synced_through;
        if ((h.flags & BATCH_SEAL) != 0) {
            r->sealed = true;
            return DKV_OK;
        }
        dkv_err err = replay_batch(r, &h, end->offset);
        if (err != DKV_OK) {
            return err;
        }
        end->number = h.number;
        end->mend_at = end->offset;
        end->offset += h.length;
    }
    return DKV_OK;
}

/* A segment whose header is not intact, or still that of the segment whose file it was. Only a crash while it
 * was being made excuses that, before which no batch was ever written to it. */
static dkv_err replay_unmade(struct replay *r, size_t i)
{
    bool last = i + 1 == r->count;
    bool blank = segment_used(buf_slice(&r->image)) <= SEGMENT_HEAD_BYTES;
    bool first = i == 0 && r->generations[0] == 1 && blank;
    bool spare = i > 0 && r->ended && !replay_has_claim(r, r->generations[i], SEGMENT_HEAD_BYTES, 0);
    if (!last || !(first || spare)) {
        return replay_corrupt(r, 0, "the segment's header is damaged");
    }
    if (r->read_only) {
        return DKV_OK;
    }
    log_warn("event=journal_segment_unmade file=%s what=\"removed: a crash cut its making short\"", r->name);
    dkv_err err = r->config->disk->ops->remove(r->config->disk, r->name);
    return err == DKV_OK ? DKV_OK : replay_fails(r, err);
}

/* Does the last file have the intact header of a segment from before the first? */
static bool replay_is_renamed(const struct replay *r, const struct segment_header *h, size_t i)
{
    return i > 0 && i + 1 == r->count && r->ended && h->generation < r->generations[0] &&
           segment_owner_eq(&h->owner, &r->end->last.owner);
}

/* Gather what is to be written again: the last batch or the header, and zeroes where the next batch
 * goes. It is taken from the image, which was checked: after a failed sync a second read may give other
 * bytes than the first. */
static dkv_err replay_gather_mend(struct replay *r)
{
    static const uint8_t zeroes[BATCH_HEAD_BYTES];
    struct replay_end *end = r->end;
    uint64_t rest = end->last.bytes - end->offset;
    buf_reset(&end->mend);
    buf_put(&end->mend, slice_of(r->image.data + end->mend_at, (size_t)(end->offset - end->mend_at)));
    buf_put(&end->mend, slice_of(zeroes, rest < sizeof zeroes ? (size_t)rest : sizeof zeroes));
    return buf_ok(&end->mend) ? DKV_OK : replay_fails(r, DKV_NO_MEMORY);
}

/* The segment before is complete, and this one was begun. */
static dkv_err replay_go_over(struct replay *r, const struct segment_header *h)
{
    struct replay_end *end = r->end;
    if (end->last.generation != 0) {
        keep_complete(end->keep, &(struct keep_segment){end->last.generation, end->last.bytes, end->number});
    }
    end->last = *h;
    end->offset = SEGMENT_HEAD_BYTES;
    end->mend_at = 0;
    r->seed = segment_seed(&h->owner);
    r->sealed = false;
    dkv_err err = keep_ok(end->keep) ? replay_batches(r) : DKV_NO_MEMORY;
    return err != DKV_OK || r->read_only ? err : replay_gather_mend(r);
}

/* Read the segment at position i. */
static dkv_err replay_segment(struct replay *r, size_t i)
{
    if (i > 0 && r->generations[i] != r->generations[i - 1] + 1) {
        return replay_missing(r, r->generations[i - 1] + 1);
    }
    dkv_err err = replay_load(r, r->generations[i]);
    if (err != DKV_OK) {
        return err;
    }
    struct segment_header h;
    bool intact = segment_decode(buf_slice(&r->image), &h);
    if (!intact || replay_is_renamed(r, &h, i)) {
        return replay_unmade(r, i);
    }
    err = replay_check_header(r, &h, i);
    if (err != DKV_OK) {
        return err;
    }
    struct replay_end *end = r->end;
    bool last = i + 1 == r->count;
    bool begun = i > 0 && replay_has_claim(r, h.generation, SEGMENT_HEAD_BYTES, 0);
    if (r->ended && (begun || !last)) {
        segment_name(end->last.generation, r->name);
        return replay_corrupt(r, end->offset, "the batch here is damaged, and a later segment was begun");
    }
    if (last && !begun && i > 0) {
        end->spare = h; /* the segment before goes on; its seal, if it has one, is zeroed like a tail */
    } else {
        err = replay_go_over(r, &h);
    }
    if (err == DKV_OK && h.bytes != r->image.len) { /* only now: what it still has may be all there is */
        return replay_corrupt(r, r->image.len, "the file has not the length that its header says");
    }
    return err;
}

/* Say so if a batch was begun at that place of the file r->name, where the journal ends. If not even its
 * header got there, nobody can tell it from what an older segment has left. */
static void replay_warn_of_tail(const struct replay *r, struct disk_file *file, uint64_t generation,
                                uint64_t offset)
{
    uint8_t head[BATCH_HEAD_BYTES];
    size_t got = 0;
    dkv_err err = file->ops->read(file, offset, head, sizeof head, &got);
    if (err == DKV_OK && batch_resembles(slice_of(head, got), generation)) {
        log_warn("event=journal_tail_cut file=%s offset=%" PRIu64 " after_batch=%" PRIu64, r->name, offset,
                 r->end->number);
    }
}

/* Open the segments that go on. */
static dkv_err replay_reopen(struct replay *r)
{
    struct replay_end *end = r->end;
    struct disk *disk = r->config->disk;
    if (end->spare.generation != 0) {
        segment_name(end->spare.generation, r->name);
        dkv_err err = disk->ops->open(disk, r->name, &end->spare_file);
        if (err != DKV_OK) {
            return replay_fails(r, err);
        }
        /* One whose only batch has a damaged header passes for the spare one, too. */
        replay_warn_of_tail(r, end->spare_file, end->spare.generation, SEGMENT_HEAD_BYTES);
    }
    segment_name(end->last.generation, r->name);
    dkv_err err = disk->ops->open(disk, r->name, &end->file);
    if (err != DKV_OK) {
        return replay_fails(r, err);
    }
    if (r->ended) {
        replay_warn_of_tail(r, end->file, end->last.generation, end->offset);
    }
    return DKV_OK;
}

static dkv_err replay_all(struct replay *r)
{
    dkv_err err = replay_list(r);
    r->numbered = r->count > 0 && r->generations[0] == 1;
    for (size_t i = 0; err == DKV_OK && i < r->count; i++) {
        err = replay_segment(r, i);
    }
    struct replay_end *end = r->end;
    if (err != DKV_OK || end->last.generation == 0) {
        return err;
    }
    if (r->floor < r->generations[0]) {
        return replay_missing(r, r->floor);
    }
    if (r->sealed && end->spare.generation == 0) {
        return replay_missing(r, end->last.generation + 1);
    }
    keep_set_floor(end->keep, r->floor);
    return r->read_only ? DKV_OK : replay_reopen(r);
}

static dkv_err replay_finish(struct replay *r)
{
    dkv_err err = replay_all(r);
    buf_fini(&r->image);
    buf_fini(&r->room);
    mem_free(r->generations);
    return err;
}

dkv_err replay_run(const struct journal_config *config, const struct journal_replay *to,
                   struct replay_end *end, struct buf *why)
{
    struct replay r = {.config = config, .to = to, .end = end, .why = why};
    return replay_finish(&r);
}

dkv_err replay_read_only(struct disk *disk, const struct journal_replay *to, struct buf *why)
{
    struct journal_config config = {.disk = disk};
    struct keep keep = {0};
    struct replay_end end = {.commits = mem_zalloc(SHARDS_MAX + 1, sizeof *end.commits), .keep = &keep};
    struct replay r = {.config = &config, .to = to, .end = &end, .why = why, .read_only = true};
    dkv_err err = end.commits == NULL ? DKV_NO_MEMORY : replay_finish(&r);
    if (err == DKV_OK && end.last.generation == 0) {
        buf_put_text(why, "it is empty");
        err = DKV_NOT_FOUND;
    }
    keep_fini(&keep);
    mem_free(end.commits);
    return err;
}
