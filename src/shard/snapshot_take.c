/* snapshot_take.c - taking a snapshot of a replica here.
 *
 * Happy path, in steps:
 *   1. take_begin         the loop opens a view of the state and a writer over it
 *   2. take_write_work    jobs pull blocks out of the writer and append them to a temporary file, one after
 *                         the other and no faster than the pace; the last one makes the file durable and
 *                         gives it its name
 *   3. take_on_published  the loop puts the mark into the journal, and closes the view, slice by slice
 *   4. take_durable       the mark is on disk: the group forgets, the journal lets go, the older file is
 *                         removed
 *
 * Each step takes a turn of the loop or several, and under overload turns are long. So when it is urgent many
 * are under way: as many small ones are written together as one job of a large one would hold, while those
 * before them are ending.
 *
 * A file that may be damaged, of a group that has applied nothing since, is written once more under its name.
 * Its mark stands, so 3 puts none; and no entry is needed, for which a follower that waits might be.
 *
 * What can go wrong: (2) a write or sync fails or there is no space: whatever was written is removed and
 * never trusted, not even published (a rename may stand though its sync failed), and another attempt follows
 * after a pause; (2) the replica goes or takes over a newer snapshot: the same, without the pause; (3, 4) the
 * process ends before: the next start removes the file, because no mark names it. */
#include "shard/snapshots_internal.h"

#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"

static void take_move(struct take *t, enum take_state to)
{
    static const unsigned next[TAKE_STATES] = {
        [TAKE_IDLE] = BIT(TAKE_WRITING),
        [TAKE_WRITING] = BIT(TAKE_PAUSING) | BIT(TAKE_MARKING) | BIT(TAKE_UNDOING),
        [TAKE_PAUSING] = BIT(TAKE_WRITING) | BIT(TAKE_UNDOING),
        [TAKE_MARKING] = BIT(TAKE_IDLE),
        [TAKE_UNDOING] = BIT(TAKE_IDLE),
    };
    ensure(next[t->state] & BIT(to));
    t->state = to;
}

static bool take_is_over(const struct take *t)
{
    return t->state == TAKE_IDLE && t->view == NULL;
}

static bool take_has_file(const struct take *t)
{
    return t->state != TAKE_IDLE && t->state != TAKE_MARKING;
}

bool take_is_idle(const struct snapshots *s)
{
    return s->takes == NULL;
}

bool take_is_writing(const struct snapshots *s)
{
    const struct take *t = s->takes;
    while (t != NULL && !take_has_file(t)) {
        t = t->next;
    }
    return t != NULL;
}

bool take_has_room(const struct snapshots *s)
{
    uint64_t writing = 0;
    uint64_t all = 0;
    unsigned n = 0;
    for (const struct take *t = s->takes; t != NULL; t = t->next) {
        writing += take_has_file(t) ? t->state_bytes : 0;
        all += t->state_bytes;
        n++;
    }
    return n < SNAPSHOT_TAKES_MAX && all < SNAPSHOT_TAKES_BYTES && writing < SNAPSHOT_JOB_BYTES;
}

bool take_has(const struct snapshots *s, uint32_t group)
{
    const struct take *t = s->takes;
    while (t != NULL && (t->id.group != group || take_is_over(t))) {
        t = t->next;
    }
    return t != NULL;
}

static struct take *take_of(struct snapshot_job *j)
{
    return CONTAINER(j, struct take, job);
}

/* ---- the view ----------------------------------------------------------------------------------------- */

static void take_end_view(struct take *t)
{
    snapshot_writer_free(t->writer);
    t->writer = NULL;
    t->view_ended = true;
}

/* ---- giving up ---------------------------------------------------------------------------------------- */

static void take_undo_work(struct job *job)
{
    struct take *t = take_of(CONTAINER(job, struct snapshot_job, job));
    snapfile_abandon(&t->file);
    /* Published or not: a rename may stand though its sync failed. Most often there is nothing to remove;
     * what cannot be removed is, at the next start, because no mark names it. */
    t->err = t->again ? DKV_OK : snapfile_remove(t->job.owner->disk, &t->id);
}

static void take_on_undone(struct snapshot_job *j)
{
    struct take *t = take_of(j);
    buf_fini(&t->block);
    take_move(t, TAKE_IDLE);
}

static void take_undo(struct snapshots *s, struct take *t)
{
    if (t->err == DKV_NO_SPACE) {
        s->marked[t->id.group].outgrew = t->file.bytes + t->block.len;
        s->marked[t->id.group].outgrew_memory = t->state_bytes;
    }
    if (t->err != DKV_OK) {
        log_warn("event=snapshot_failed shard=%u index=%llu err=\"%s\"", t->id.group,
                 (unsigned long long)t->id.index, err_text(t->err));
        snapshots_failed(s, t->id.group, t->err, node_now(s->node));
    }
    take_end_view(t);
    take_move(t, TAKE_UNDOING);
    snapshots_submit(s, &t->job, take_undo_work, take_on_undone);
}

/* ---- writing ------------------------------------------------------------------------------------------ */

/* Block by block, each while it is still in the processor's cache. */
static dkv_err take_write_some(struct take *t)
{
    dkv_err err = DKV_OK;
    while (err == DKV_OK && !t->written && t->job_bytes < t->job_bytes_max) {
        buf_reset(&t->block);
        err = snapshot_write(t->writer, &t->block, &t->written);
        err = err == DKV_OK ? snapfile_append(&t->file, buf_slice(&t->block)) : err;
        t->job_bytes += t->block.len;
    }
    return err;
}

static void take_write_work(struct job *job)
{
    struct take *t = take_of(CONTAINER(job, struct snapshot_job, job));
    if (t->file.file == NULL) {
        t->err = snapfile_create(&t->file, t->job.owner->disk, &t->id, "taken");
    }
    if (t->err == DKV_OK) {
        t->err = take_write_some(t);
    }
    if (t->err == DKV_OK && t->written) {
        t->words = (struct snapshot_words){.bytes = t->file.bytes, .hash = t->file.hash};
        t->err = snapfile_publish(&t->file);
    }
}

static void take_on_marked(struct snapshots *s, struct take *t, uint64_t now_ms);

static void take_on_published(struct snapshots *s, struct take *t)
{
    struct journal_mark mark = {.index = t->id.index, .term = t->id.term};
    buf_fini(&t->block);
    take_end_view(t);
    take_move(t, TAKE_MARKING);
    if (t->again) {
        take_on_marked(s, t, node_now(s->node));
    } else {
        t->batch = journal_put_mark(s->node->journal, t->id.group, &mark);
    }
}

static void take_on_written(struct snapshot_job *j);

static void take_write(struct snapshots *s, struct take *t, uint64_t now_ms)
{
    t->write_ms = now_ms + SNAPSHOT_JOB_BYTES / t->pace;
    t->job_bytes_max = snapshots_are_urgent(s) ? SNAPSHOT_URGENT_JOB_BYTES : SNAPSHOT_JOB_BYTES;
    take_move(t, TAKE_WRITING);
    snapshots_submit(s, &t->job, take_write_work, take_on_written);
}

/* The next job, as soon as the pace allows it. */
static void take_go_on(struct snapshots *s, struct take *t, uint64_t now_ms)
{
    if (t->state == TAKE_PAUSING && t->replica == NULL) {
        take_undo(s, t);
    } else if (t->state == TAKE_PAUSING && (now_ms >= t->write_ms || snapshots_are_urgent(s))) {
        take_write(s, t, now_ms);
    }
}

static void take_on_written(struct snapshot_job *j)
{
    struct take *t = take_of(j);
    struct snapshots *s = j->owner;
    s->stats.written += t->job_bytes;
    t->job_bytes = 0;
    if (t->err != DKV_OK || t->replica == NULL) {
        take_undo(s, t);
    } else if (t->written) {
        take_on_published(s, t);
    } else {
        take_move(t, TAKE_PAUSING);
        take_go_on(s, t, node_now(s->node));
    }
}

/* The only place but for the end where takes go, so that all others may call out while they walk the list. */
void take_turn(struct snapshots *s, uint64_t now_ms)
{
    for (struct take **at = &s->takes; *at != NULL;) {
        struct take *t = *at;
        take_go_on(s, t, now_ms);
        if (t->view != NULL && t->view_ended && state_view_close(t->view)) {
            t->view = NULL;
            s->buried -= image_memory(&t->orphan); /* its burial counts it from here on */
            snapshots_bury(s, &t->orphan);
        }
        if (take_is_over(t)) {
            *at = t->next;
            mem_free(t);
        } else {
            at = &t->next;
        }
    }
}

uint64_t take_deadline(const struct snapshots *s)
{
    uint64_t at = UINT64_MAX;
    for (const struct take *t = s->takes; t != NULL; t = t->next) {
        if (take_is_over(t) || (t->view != NULL && t->view_ended)) {
            return 0;
        }
        if (t->state == TAKE_PAUSING) {
            at = deadline_earlier(at, t->replica == NULL ? 0 : t->write_ms);
        }
    }
    return at;
}

void take_hurry(struct snapshots *s, uint32_t pace)
{
    for (struct take *t = s->takes; t != NULL; t = t->next) {
        t->pace = t->pace > pace ? t->pace : pace;
    }
}

/* ---- begin and end ------------------------------------------------------------------------------------ */

/* A view of the state, and a writer for it. */
static bool take_open(const struct snapshots *s, struct take *t)
{
    const struct image *image = replica_image(t->replica);
    struct buf members = {0};
    members_encode(&t->about.members, &members);
    struct snapshot_head head = {
        .cluster = s->node->config.map->cluster,
        .group = t->id.group,
        .index = t->about.index,
        .term = t->about.term,
        .log_time = image_log_time(image),
        .conf_index = t->about.conf_index,
        .members = buf_slice(&members),
    };
    struct slice map = {0};
    if (image->meta != NULL) {
        map = meta_map(image->meta);
    }
    t->view = image->state == NULL ? NULL : state_view_open(image->state);
    if (buf_ok(&members) && (t->view != NULL || image->meta != NULL)) {
        t->writer = snapshot_writer_new(&head, t->view, map);
    }
    buf_fini(&members);
    t->view_ended = t->view != NULL && t->writer == NULL;
    return t->writer != NULL;
}

bool take_begin(struct snapshots *s, struct replica *r, uint32_t pace, uint64_t now_ms)
{
    struct group_snapshot about;
    ensure(take_has_room(s));
    ensure(!take_has(s, replica_shard(r)));
    const struct meta *meta = replica_meta(r);
    bool again = s->marked[replica_shard(r)].suspect && group_is_at_snapshot(replica_group(r), &about);
    if (!(again || group_may_snapshot(replica_group(r), &about)) ||
        (meta != NULL && !meta_is_written(meta))) {
        return false;
    }
    ensure(about.index == image_index(replica_image(r)));
    struct take *t = mem_alloc(sizeof *t);
    if (t == NULL) {
        return false;
    }
    *t = (struct take){
        .next = s->takes,
        .replica = r,
        .id = {.group = replica_shard(r), .index = about.index, .term = about.term},
        .about = about,
        .again = again,
        .state_bytes = image_memory(replica_image(r)),
        .began_ms = now_ms,
        .pace = pace,
    };
    s->takes = t;
    if (!take_open(s, t)) {
        return false;
    }
    take_write(s, t, now_ms);
    return true;
}

/* How many entries of that size to keep in any case. A follower that is a moment late lacks the more of a
 * group, the more is written to that. So a busy group keeps a quarter of what came since its last snapshot,
 * and the others have one amount to share, however many they are. */
static uint64_t take_few(const struct snapshots *s, uint64_t since, uint64_t average)
{
    uint64_t most = s->node->config.trailing_entries;
    most = most == 0 ? SNAPSHOT_TRAILING_ENTRIES : most;
    if (average == 0) {
        return most;
    }
    uint64_t share = SNAPSHOT_TRAILING_ALL_BYTES / s->node->seat_count / average;
    uint64_t useful = since / 4 > share ? since / 4 : share;
    uint64_t fit = snapshots_trailing_bytes(s) / average;
    most = fit < most ? fit : most;
    return useful < most ? useful : most;
}

/* The entries up to index for a follower that has those up to has; 0: they would take more than bytes_max. */
static uint64_t take_wanted(uint64_t index, uint64_t has, uint64_t average, uint64_t bytes_max)
{
    uint64_t n = has < index ? index - has + 1 : 0; /* its last one, too, for the term */
    return n * average <= bytes_max ? n : 0;
}

/* How many entries to keep in memory behind a snapshot; the journal keeps none of them. A few in any case;
 * and, unless memory is short, what a follower is just catching up with, if that is much less than the file
 * which it would have to fetch instead. For one that fetches an older file it may be much more: this one
 * would be as old by the time it had come, and so would each one after it. */
static uint64_t take_trailing(const struct snapshots *s, struct replica *r, uint64_t index,
                              uint64_t file_bytes)
{
    const struct group_status *status = replica_status(r);
    const struct group *g = replica_group(r);
    uint64_t entries = status->last + 1 - status->whole;
    uint64_t average = entries == 0 ? 0 : group_log_bytes(g) / entries;
    uint64_t few = take_few(s, index > status->snapshot ? index - status->snapshot : 0, average);
    uint64_t memory = image_memory(replica_image(r));
    uint64_t by_log = take_wanted(index, group_slowest(g), average, file_bytes / 2);
    uint64_t by_file = take_wanted(index, group_slowest_fetcher(g), average, SNAPSHOT_BEHIND_FACTOR * memory);
    uint64_t wanted = by_log > by_file ? by_log : by_file;
    bool has_room = s->node->memory < s->node->memory_max / 4 * 3;
    bool can_go = status->applied > index; /* else neither group_strip() nor a snapshot could free it */
    return wanted > few && has_room && can_go ? wanted : few;
}

void take_tell(struct snapshots *s, struct replica *r, const struct group_snapshot *about,
               const struct snapshot_words *words, uint64_t now_ms)
{
    struct group_snapshot taken = *about;
    uint8_t file[SNAPSHOT_WORDS_BYTES];
    snapshot_words_encode(words, file);
    taken.file = slice_of(file, sizeof file);
    replica_snapshot_taken(r, now_ms, &taken, take_trailing(s, r, about->index, words->bytes));
}

static void take_on_marked(struct snapshots *s, struct take *t, uint64_t now_ms)
{
    take_move(t, TAKE_IDLE);
    struct replica *r = t->replica;
    if (r == NULL) {
        return; /* the node is closing */
    }
    snapshots_mark(s, r, &(struct snapshot_marked){.id = t->id, .words = t->words, .memory = t->state_bytes});
    s->stats.taken++;
    durations_put_ms(&s->stats.taking, now_ms - t->began_ms);
    log_info("event=snapshot_taken shard=%u index=%llu bytes=%llu ms=%llu", t->id.group,
             (unsigned long long)t->id.index, (unsigned long long)t->words.bytes,
             (unsigned long long)(now_ms - t->began_ms));
    take_tell(s, r, &t->about, &t->words, now_ms);
}

void take_durable(struct snapshots *s, uint64_t batch, uint64_t now_ms)
{
    for (struct take *t = s->takes; t != NULL; t = t->next) {
        if (t->state == TAKE_MARKING && batch >= t->batch) {
            take_on_marked(s, t, now_ms);
        }
    }
}

void take_cancel(struct snapshots *s, uint32_t group)
{
    for (struct take *t = s->takes; t != NULL; t = t->next) {
        if (t->id.group == group && (t->state == TAKE_WRITING || t->state == TAKE_PAUSING)) {
            t->replica = NULL;
        }
    }
}

void take_forget(struct snapshots *s, struct replica *r)
{
    for (struct take *t = s->takes; t != NULL; t = t->next) {
        if (t->view != NULL && t->id.group == replica_shard(r) && image_is_empty(&t->orphan)) {
            t->orphan = *replica_image(r);
            *replica_image(r) = (struct image){0};
            s->buried += image_memory(&t->orphan);
        }
        if (t->replica == r || t->replica == NULL) { /* or it was canceled in this turn */
            t->replica = NULL;
            take_go_on(s, t, 0); /* if no job is on its way: nobody may call take_turn() any more */
        }
    }
}

void take_end(struct snapshots *s)
{
    while (s->takes != NULL) {
        struct take *t = s->takes;
        ensure(!take_has_file(t));
        while (t->view != NULL && !state_view_close(t->view)) {
        }
        s->buried -= image_memory(&t->orphan);
        image_free(&t->orphan);
        s->takes = t->next;
        mem_free(t);
    }
}
