/* journal.c - writing the journal.
 *
 * Happy path:
 *   1. journal_open reads what is there (replay.c) and where it ends;
 *   2. journal_start has a first segment made, or what was found made good (replay.h): the spare segment, if
 *      there is one, then the mend;
 *   3. puts (journal_put.c) gather in the open batch (gather.c); journal_turn lets it leave: journal_pump
 *      cuts it, completes its header and writes it; journal_on_written reports it durable and pumps the next;
 *   4. what is needed of what was put, and where it lies, keep.c knows: journal_turn asks it what may go;
 *   5. a batch that does not fit the segment waits for the spare one (spare.c), which is made ready when the
 *      current one is half full, of a file that is not needed any more if there is one; then a seal is
 *      written, and the spare becomes the current one.
 *
 * What can go wrong:
 *   - a write, a sync, the making of a segment or memory fails: journal_fail. Nothing is written or reported
 *     afterwards;
 *   - there is no room for a spare segment: journal_crowd. It is made later, and batches wait for it if they
 *     must;
 *   - the owner closes from inside one of its callbacks, or at any step of the start: journal_settle looks
 *     after every event whether all is quiet, and only then frees. */
#include "wal/journal_internal.h"

#include "base/deadline.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "wal/batch.h"
#include "wal/replay.h"

#include <inttypes.h>

static const unsigned journal_next[JOURNAL_STATES] = {
    [JOURNAL_READ] = BIT(JOURNAL_STARTING),
    [JOURNAL_STARTING] = BIT(JOURNAL_RUNNING) | BIT(JOURNAL_FAILED),
    [JOURNAL_RUNNING] = BIT(JOURNAL_FAILED),
};

static void journal_move(struct journal *j, enum journal_state to)
{
    ensure(journal_next[j->state] & BIT(to));
    j->state = to;
}

static void journal_check(const struct journal *j)
{
    ensure(j->vouched <= j->durable);
    ensure(j->content <= j->durable);
    ensure(j->durable < j->gather.next);
    ensure(j->offset <= j->bytes);
    ensure(j->flying == NULL || j->writing);
}

static void journal_free(struct journal *j)
{
    if (j->file != NULL) {
        j->file->ops->close(j->file);
    }
    if (j->found_file != NULL) {
        j->found_file->ops->close(j->found_file);
    }
    if (j->flying != NULL) {
        gather_release(&j->gather, j->flying);
    }
    spare_fini(&j->spare);
    gather_fini(&j->gather);
    keep_fini(&j->keep);
    buf_fini(&j->mend);
    buf_fini(&j->seal);
    mem_free(j);
}

static bool journal_wants_marks(const struct journal *j)
{
    return j->content > j->vouched || j->gather.marked_n > 0;
}

static bool journal_is_busy(const struct journal *j)
{
    return j->writing || gather_first(&j->gather) != NULL;
}

static void journal_pump(struct journal *j);

/* What is left cannot be written before there is room for a segment. */
static bool journal_is_stuck(const struct journal *j)
{
    return j->crowded && j->spare.state == SPARE_NONE && !j->writing;
}

/* After every event: when closing, write what is left, then the marks, then go. May free j. */
static void journal_settle(struct journal *j)
{
    if (!j->closing || j->calling > 0) {
        return;
    }
    if (j->state == JOURNAL_RUNNING && !j->gather.starved) {
        j->turned = true;
        journal_pump(j);
        if (!journal_is_busy(j) && journal_wants_marks(j)) {
            gather_cut(&j->gather);
            journal_pump(j);
        }
        if (journal_is_busy(j) && !j->gather.starved && !journal_is_stuck(j)) {
            return;
        }
    }
    if (j->writing || j->removing || j->state == JOURNAL_STARTING || spare_is_busy(&j->spare)) {
        return;
    }
    dkv_err err = j->failure;
    if (j->state != JOURNAL_FAILED && j->gather.starved) {
        err = DKV_NO_MEMORY;
    } else if (j->state == JOURNAL_RUNNING && gather_first(&j->gather) != NULL) {
        err = DKV_NO_SPACE;
    }
    journal_cb cb = j->close_cb;
    void *ctx = j->close_ctx;
    journal_free(j);
    if (cb != NULL) {
        cb(ctx, err);
    }
}

static void journal_fail(struct journal *j, dkv_err err)
{
    if (j->state == JOURNAL_FAILED) {
        return;
    }
    bool starting = j->state == JOURNAL_STARTING;
    journal_move(j, JOURNAL_FAILED);
    j->failure = err;
    j->marks_due_ms = UINT64_MAX;
    log_error("event=journal_failed generation=%" PRIu64 " offset=%" PRIu64 " durable=%" PRIu64 " err=\"%s\"",
              j->generation, j->offset, j->durable, err_text(err));
    j->calling++;
    if (starting) {
        j->start_cb(j->config.ctx, err);
    } else if (!j->closing) {
        j->config.on_failure(j->config.ctx, err);
    }
    j->calling--;
}

const struct journal_stats *journal_stats(const struct journal *j)
{
    return &j->stats;
}

static uint64_t journal_clock(const struct journal *j)
{
    return j->config.clock_us == NULL ? 0 : j->config.clock_us(j->config.ctx);
}

/* What was being written has ended. */
static void journal_note_written(struct journal *j, dkv_err err)
{
    j->writing = false;
    if (err == DKV_OK) {
        j->stats.bytes += j->flying != NULL ? j->flying->bytes.len : j->write.data.len;
    }
    if (err == DKV_OK && j->config.clock_us != NULL) {
        uint64_t us = journal_clock(j) - j->write_us;
        durations_put(&j->stats.writes, us);
        gather_note_write(&j->gather, j->write_ms, us);
    }
}

static void journal_write(struct journal *j, uint64_t offset, struct slice data, disk_write_cb cb)
{
    ensure(!j->writing);
    j->write_us = journal_clock(j);
    j->write_ms = j->turn_ms;
    j->write = (struct disk_write){.offset = offset, .data = data, .cb = cb};
    j->writing = true;
    j->writes++;
    j->file->ops->write(j->file, &j->write);
}

/* Of the oldest file that nobody needs, or else of a new one. */
static void journal_make_spare(struct journal *j)
{
    struct segment_header h = {
        .version = SEGMENT_VERSION,
        .owner = j->owner,
        .generation = j->generation + 1,
        .bytes = j->config.segment_bytes,
        .floor = j->keep.floor,
    };
    struct keep_segment old;
    bool fits = keep_find_free(&j->keep, &old) && old.bytes == h.bytes && !j->removing;
    if (fits) {
        keep_take_free(&j->keep);
    }
    spare_make(&j->spare, &h, fits ? old.generation : 0);
}

static void journal_remove(struct job *job)
{
    struct journal *j = CONTAINER(job, struct journal, removal);
    j->removal_err = j->config.disk->ops->remove(j->config.disk, j->removed);
}

static void journal_trim(struct journal *j);

static void journal_on_removed(struct job *job)
{
    struct journal *j = CONTAINER(job, struct journal, removal);
    j->removing = false;
    if (j->removal_err != DKV_OK) {
        journal_fail(j, j->removal_err);
    }
    journal_trim(j);
    journal_settle(j);
}

/* Is the oldest file that nobody needs to stay? For the next spare segment, or as part of the reserve; not if
 * another size of segments has left it. */
static bool journal_will_reuse(const struct journal *j, const struct keep_segment *old)
{
    bool is_next = j->spare.state == SPARE_NONE && keep_count_free(&j->keep) == 1;
    bool is_reserved = (j->keep.segment_count - 1) * old->bytes < j->reserve_bytes;
    return old->bytes == j->config.segment_bytes && (is_next || is_reserved);
}

/* The others are removed, one at a time, oldest first. */
static void journal_trim(struct journal *j)
{
    struct keep_segment old;
    bool busy = j->removing || j->spare.state == SPARE_MAKING; /* or a later one might go first */
    if (j->state != JOURNAL_RUNNING || j->closing || j->config.jobs == NULL || busy ||
        !keep_find_free(&j->keep, &old) || journal_will_reuse(j, &old)) {
        return;
    }
    keep_take_free(&j->keep);
    segment_name(old.generation, j->removed);
    j->removing = true;
    j->removal = (struct job){.work = journal_remove, .done = journal_on_removed};
    j->config.jobs->ops->submit(j->config.jobs, &j->removal);
}

/* The spare segment becomes the current one. */
static void journal_take_spare(struct journal *j)
{
    if (j->file != NULL) {
        j->file->ops->close(j->file);
    }
    j->generation = j->spare.header.generation;
    j->bytes = j->spare.header.bytes;
    j->offset = SEGMENT_HEAD_BYTES;
    j->file = spare_take(&j->spare);
}

static void journal_on_sealed(struct disk_write *req, dkv_err err)
{
    struct journal *j = CONTAINER(req, struct journal, write);
    journal_note_written(j, err);
    if (err != DKV_OK) {
        journal_fail(j, err);
    } else if (j->state == JOURNAL_RUNNING) {
        j->vouched = j->claim;
        keep_complete(&j->keep, &(struct keep_segment){j->generation, j->bytes, j->durable});
        journal_take_spare(j);
        journal_pump(j);
    }
    journal_settle(j);
}

/* The next batch does not fit: go over to the spare segment as soon as it is ready. */
static void journal_roll(struct journal *j, uint64_t number)
{
    if (j->spare.state == SPARE_NONE && !j->crowded) {
        journal_make_spare(j);
    }
    if (j->spare.state != SPARE_READY) {
        return;
    }
    j->claim = j->durable;
    buf_reset(&j->seal);
    batch_begin(&j->seal);
    struct batch_header h = {
        .flags = BATCH_SEAL, .generation = j->generation, .number = number, .synced_through = j->claim};
    batch_finish(&j->seal, &h, j->seed);
    journal_write(j, j->offset, buf_slice(&j->seal), journal_on_sealed);
}

static void journal_on_written(struct disk_write *req, dkv_err err)
{
    struct journal *j = CONTAINER(req, struct journal, write);
    struct gathered *b = j->flying;
    journal_note_written(j, err);
    j->flying = NULL;
    bool well = err == DKV_OK && j->state == JOURNAL_RUNNING;
    if (well) {
        j->durable = b->number;
        j->content = b->content ? b->number : j->content;
        j->vouched = j->claim;
        j->offset += b->bytes.len;
        keep_durable(&j->keep, j->durable);
    }
    gather_release(&j->gather, b);
    if (err != DKV_OK) {
        journal_fail(j, err);
    }
    if (well) {
        uint64_t durable = j->durable;
        if (j->offset >= j->bytes / 2 && j->spare.state == SPARE_NONE && !j->crowded) {
            journal_make_spare(j);
        }
        journal_trim(j);
        journal_pump(j);
        if (j->config.on_durable != NULL) {
            j->calling++;
            j->config.on_durable(j->config.ctx, durable);
            j->calling--;
        }
    }
    journal_settle(j);
}

/* The batch, and zeroes up to the end of the page, over which the next one is written. What a reused segment
 * had there is seldom in the kernel's cache: each write would wait until that was read from the disk. */
static struct slice journal_pad(const struct journal *j, struct buf *batch)
{
    size_t page = j->config.disk->page_bytes;
    size_t len = batch->len;
    uint64_t end = j->offset + len;
    size_t pad = page == 0 ? 0 : (page - end % page) % page;
    uint8_t *zeroes = end + pad <= j->bytes ? buf_extend(batch, pad) : NULL;
    if (zeroes != NULL) { /* else it is only slower */
        memset(zeroes, 0, pad);
    }
    struct slice padded = buf_slice(batch);
    buf_truncate(batch, len);
    return padded;
}

/* Write the next batch if there is one, nothing is on its way, and it fits. */
static void journal_pump(struct journal *j)
{
    if (j->state != JOURNAL_RUNNING || j->writing) {
        return;
    }
    bool waits = !j->closing && gather_waits(&j->gather, j->turn_ms);
    if (gather_first(&j->gather) == NULL && j->turned && j->gather.open != NULL && !waits) {
        gather_cut(&j->gather);
        j->turned = false;
    }
    struct gathered *b = gather_first(&j->gather);
    if (b == NULL || j->gather.starved) {
        return;
    }
    gather_pack(&j->gather, b);
    if (j->offset + b->bytes.len + BATCH_HEAD_BYTES > j->bytes) { /* a seal must fit behind it */
        journal_roll(j, b->number);
        return;
    }
    j->flying = gather_take(&j->gather);
    j->claim = j->durable;
    struct batch_header h = {.generation = j->generation, .number = b->number, .synced_through = j->claim};
    h.flags = b->packed ? BATCH_PACKED : 0;
    batch_finish(&b->bytes, &h, j->seed);
    journal_write(j, j->offset, journal_pad(j, &b->bytes), journal_on_written);
    journal_check(j);
}

static dkv_err journal_check_config(const struct journal_config *c, struct buf *why)
{
    if (c->segment_bytes < SEGMENT_BYTES_LEAST || c->segment_bytes > SEGMENT_BYTES_MOST ||
        c->segment_bytes % 8 != 0) {
        buf_printf(why, "segment size %" PRIu64 ": allowed are %u to %u, multiples of 8", c->segment_bytes,
                   SEGMENT_BYTES_LEAST, SEGMENT_BYTES_MOST);
        return DKV_CONFIG;
    }
    return DKV_OK;
}

static void journal_started(struct journal *j)
{
    journal_move(j, JOURNAL_RUNNING);
    if (j->offset >= j->bytes / 2 && j->spare.state == SPARE_NONE) {
        j->crowded = true; /* until there is a spare: it may have been room that the last start lacked */
        journal_make_spare(j);
    }
    journal_pump(j);
    j->calling++;
    j->start_cb(j->config.ctx, DKV_OK);
    j->calling--;
}

static void journal_on_mended(struct disk_write *req, dkv_err err)
{
    struct journal *j = CONTAINER(req, struct journal, write);
    journal_note_written(j, err);
    buf_fini(&j->mend);
    if (err != DKV_OK) {
        journal_fail(j, err);
    } else {
        journal_started(j);
    }
    journal_settle(j);
}

/* The next step of the start, after a segment became ready if one had to. */
static void journal_go_on_starting(struct journal *j)
{
    if (j->file == NULL) {
        journal_take_spare(j);
        journal_started(j);
    } else {
        journal_write(j, j->mend_at, buf_slice(&j->mend), journal_on_mended);
    }
}

/* No room for a spare: the current segment may do for a while. */
static void journal_crowd(struct journal *j)
{
    if (!j->crowded) {
        log_warn("event=journal_crowded generation=%" PRIu64 " offset=%" PRIu64 " err=\"%s\"", j->generation,
                 j->offset, err_text(DKV_NO_SPACE));
    }
    j->crowded = true;
    j->try_spare_ms = 0;
}

static void journal_on_spare(struct spare *s, dkv_err err)
{
    struct journal *j = CONTAINER(s, struct journal, spare);
    if (err == DKV_NO_SPACE && s->lacks_room && j->state == JOURNAL_RUNNING) {
        journal_crowd(j);
    } else if (err != DKV_OK) {
        journal_fail(j, err);
    } else if (j->state == JOURNAL_STARTING) {
        journal_go_on_starting(j);
    } else {
        if (j->crowded) {
            log_info("event=journal_has_room generation=%" PRIu64, s->header.generation);
        }
        j->crowded = false;
        journal_trim(j);
        journal_pump(j);
    }
    journal_settle(j);
}

/* Take over what replay found: where to go on, and what to write again first. */
static void journal_adopt(struct journal *j, struct replay_end *end)
{
    j->file = end->file;
    j->mend = end->mend;
    j->mend_at = end->mend_at;
    j->found = end->spare;
    j->found_file = end->spare_file;
    j->is_new = end->last.generation == 0;
    if (!j->is_new) {
        j->owner = end->last.owner;
    }
    j->generation = end->last.generation;
    j->bytes = end->last.bytes;
    j->offset = end->offset;
    j->durable = end->number;
    j->content = end->content;
    j->vouched = end->vouched;
    j->gather.next = end->number + 1;
    j->seed = segment_seed(&j->owner);
}

static dkv_err journal_init(struct journal *j)
{
    uint64_t room = j->config.segment_bytes - SEGMENT_HEAD_BYTES - BATCH_HEAD_BYTES;
    size_t batch_max = room < BATCH_BYTES_MAX ? (size_t)room : BATCH_BYTES_MAX;
    dkv_err err = gather_init(&j->gather, batch_max, &j->keep);
    if (err == DKV_OK) {
        err = spare_init(&j->spare, j->config.disk, journal_on_spare);
    }
    if (err == DKV_OK && buf_extend(&j->seal, BATCH_HEAD_BYTES) == NULL) {
        err = DKV_NO_MEMORY;
    }
    return err;
}

dkv_err journal_open(const struct journal_config *config, const struct journal_replay *replay,
                     struct journal **out, struct buf *why)
{
    *out = NULL;
    struct journal *j = mem_zalloc(1, sizeof *j);
    if (j == NULL) {
        return DKV_NO_MEMORY;
    }
    j->config = *config;
    j->config.segment_bytes = config->segment_bytes == 0 ? SEGMENT_BYTES : config->segment_bytes;
    j->owner = (struct segment_owner){.cluster = config->cluster, .node = config->node};
    memcpy(j->owner.incarnation, config->incarnation, INCARNATION_BYTES);
    keep_set_floor(&j->keep, 1);
    j->marks_due_ms = UINT64_MAX;
    dkv_err err = journal_check_config(&j->config, why);
    if (err == DKV_OK) {
        err = journal_init(j);
    }
    if (err == DKV_OK) {
        struct replay_end end = {.commits = j->gather.commits, .keep = &j->keep};
        err = replay_run(&j->config, replay, &end, why);
        journal_adopt(j, &end);
    }
    if (err != DKV_OK) {
        journal_free(j);
        return err;
    }
    journal_check(j);
    *out = j;
    return DKV_OK;
}

bool journal_is_new(const struct journal *j)
{
    return j->is_new;
}

const uint8_t *journal_incarnation(const struct journal *j)
{
    return j->owner.incarnation;
}

void journal_start(struct journal *j, journal_cb cb)
{
    ensure(!j->closing);
    journal_move(j, JOURNAL_STARTING);
    j->start_cb = cb;
    if (j->file == NULL) {
        journal_make_spare(j);
    } else if (j->found_file != NULL) {
        struct disk_file *file = j->found_file;
        j->found_file = NULL;
        spare_adopt(&j->spare, &j->found, file);
    } else {
        journal_go_on_starting(j);
    }
}

void journal_release(struct journal *j, uint32_t group, uint64_t index)
{
    ensure(group <= SHARDS_MAX);
    keep_release(&j->keep, group, index);
}

void journal_set_reserve(struct journal *j, uint64_t bytes)
{
    j->reserve_bytes = bytes;
    journal_trim(j);
}

uint64_t journal_held(const struct journal *j)
{
    return keep_held(&j->keep) + j->bytes;
}

bool journal_pinned_by(const struct journal *j, uint32_t from, uint32_t *group)
{
    return keep_pinned_by(&j->keep, from, group);
}

/* Nothing was put: is it time for marks? */
static void journal_idle(struct journal *j, uint64_t now_ms)
{
    if (j->state != JOURNAL_RUNNING || journal_is_busy(j) || !journal_wants_marks(j)) {
        j->marks_due_ms = UINT64_MAX;
        return;
    }
    if (j->marks_due_ms == UINT64_MAX) {
        j->marks_due_ms = now_ms + JOURNAL_IDLE_MS;
        return;
    }
    if (now_ms >= j->marks_due_ms) {
        j->marks_due_ms = UINT64_MAX;
        gather_cut(&j->gather);
        journal_pump(j);
    }
}

/* After a while without a spare, once more. */
static void journal_try_spare(struct journal *j, uint64_t now_ms)
{
    if (j->state != JOURNAL_RUNNING || j->closing || !j->crowded || j->spare.state != SPARE_NONE) {
        return;
    }
    if (j->try_spare_ms == 0) {
        j->try_spare_ms = now_ms + SPARE_RETRY_MS;
    } else if (now_ms >= j->try_spare_ms) {
        journal_make_spare(j);
    }
}

void journal_turn(struct journal *j, uint64_t now_ms, uint64_t crowd_ms)
{
    j->gather.crowd_ms = crowd_ms;
    j->turn_ms = now_ms;
    journal_try_spare(j, now_ms);
    if (j->state == JOURNAL_RUNNING && !j->closing) {
        keep_let_go(&j->keep, &j->gather);
        journal_end_put(j);
    }
    if (j->gather.open != NULL) {
        j->turned = true;
        j->marks_due_ms = UINT64_MAX;
        journal_pump(j);
    } else {
        journal_idle(j, now_ms);
    }
    if (j->gather.starved && j->state == JOURNAL_RUNNING) {
        journal_fail(j, DKV_NO_MEMORY);
        journal_settle(j);
    }
}

uint64_t journal_deadline(const struct journal *j)
{
    bool runs = j->state == JOURNAL_RUNNING;
    bool waits = runs && !j->writing && gather_waits(&j->gather, j->turn_ms); /* then no marks are due */
    uint64_t at = waits ? deadline_earlier(j->gather.patience_ms, j->gather.crowd_ms) : j->marks_due_ms;
    return runs && j->crowded && j->spare.state == SPARE_NONE ? deadline_earlier(at, j->try_spare_ms) : at;
}

uint64_t journal_durable(const struct journal *j)
{
    return j->durable;
}

size_t journal_backlog(const struct journal *j)
{
    return gather_backlog(&j->gather);
}

uint64_t journal_writing(const struct journal *j)
{
    return j->writing ? j->writes : 0;
}

void journal_close(struct journal *j, journal_cb cb, void *ctx)
{
    ensure(!j->closing);
    j->closing = true;
    j->close_cb = cb;
    j->close_ctx = ctx;
    journal_settle(j);
}

dkv_err journal_read(struct disk *disk, const struct journal_replay *replay, struct buf *why)
{
    return replay_read_only(disk, replay, why);
}

void journal_abandon(struct journal *j)
{
    ensure(j->calling == 0);
    journal_free(j);
}
