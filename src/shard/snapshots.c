/* snapshots.c - see snapshots.h: jobs, marks, failures, what is asked for, and the end. The start, whose turn
 * it is, taking, fetching, serving and reading back have files of their own. */
#include "shard/snapshots_internal.h"

#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"

/* A state, or a file, on its way out. */
struct burial {
    struct snapshot_job job;
    struct image image;
    uint64_t memory;
    struct snapfile_id id; /* index 0: none */
};

/* ---- jobs --------------------------------------------------------------------------------------------- */

/* Last: the memory may be gone afterwards. */
static void snapshots_maybe_closed(struct snapshots *s)
{
    if (!s->closing || s->closed || s->jobs_out > 0) {
        return;
    }
    s->closed = true;
    drifts_end(s->node->drifts); /* first: the state may be an orphan of the next */
    take_end(s);
    fetch_end(s);
    serve_end(s);
    ensure_slow(s->buried == 0);
    s->close_cb(s->close_ctx);
}

static void snapshots_on_job(struct job *job)
{
    struct snapshot_job *j = CONTAINER(job, struct snapshot_job, job);
    struct snapshots *s = j->owner;
    j->then(j);
    s->jobs_out--;
    snapshots_maybe_closed(s);
}

void snapshots_submit(struct snapshots *s, struct snapshot_job *j, job_work work,
                      void (*then)(struct snapshot_job *j))
{
    *j = (struct snapshot_job){.job = {.work = work, .done = snapshots_on_job}, .owner = s, .then = then};
    s->jobs_out++;
    s->jobs->ops->submit(s->jobs, &j->job);
}

static void burial_work(struct job *job)
{
    struct burial *b = CONTAINER(CONTAINER(job, struct snapshot_job, job), struct burial, job);
    image_free(&b->image);
    if (b->id.index != 0) {
        dkv_err err = snapfile_remove(b->job.owner->disk, &b->id);
        if (err != DKV_OK && err != DKV_NOT_FOUND) {
            log_warn("event=snapshot_not_removed shard=%u index=%llu err=\"%s\"", b->id.group,
                     (unsigned long long)b->id.index, err_text(err)); /* the next start does it */
        }
    }
}

static void burial_on_done(struct snapshot_job *j)
{
    struct burial *b = CONTAINER(j, struct burial, job);
    j->owner->buried -= b->memory;
    mem_free(b);
}

static void snapshots_bury_both(struct snapshots *s, struct image *image, const struct snapfile_id *id)
{
    struct burial *b = mem_alloc(sizeof *b);
    if (b == NULL) {
        image_free(image); /* slow, but right; the file goes at the next start */
        return;
    }
    *b = (struct burial){.image = *image, .memory = image_memory(image), .id = *id};
    *image = (struct image){0};
    s->buried += b->memory;
    snapshots_submit(s, &b->job, burial_work, burial_on_done);
}

void snapshots_bury(struct snapshots *s, struct image *image)
{
    if (!image_is_empty(image)) {
        snapshots_bury_both(s, image, &(struct snapfile_id){0});
    }
}

/* ---- marks and failures ------------------------------------------------------------------------------- */

static void snapshots_end_pause(struct snapshots *s)
{
    s->retry_ms = 0;
    s->retry_at_ms = 0;
}

void snapshots_mark(struct snapshots *s, const struct replica *r, const struct snapshot_marked *file)
{
    const struct snapfile_id *id = &file->id;
    const struct node_tap *tap = s->node->config.tap;
    struct snapshot_marked *m = &s->marked[id->group];
    snapshots_end_pause(s);
    if (s->asked[id->group] == 0) { /* else this one was begun before the request */
        s->suspicions[id->group].is_owed = false;
    }
    if (m->suspect && id->index == m->id.index) {
        *m = *file; /* it was written once more */
        return;
    }
    ensure(id->index > m->id.index);
    if (m->id.index != 0) {
        snapshots_bury_both(s, &(struct image){0}, &m->id);
    }
    *m = *file;
    bool reuses = s->reuses && node_disk_health(s->node) != DISK_FULL;
    journal_set_reserve(s->node->journal, reuses ? snapshots_reserve(s) : 0);
    journal_release(s->node->journal, id->group, id->index);
    if (tap != NULL) {
        tap->snapshot(tap->ctx, id->group, replica_self(r), id->index);
    }
}

void snapshots_end_reuse(struct snapshots *s)
{
    s->reuses = false;
    if (!s->closing) { /* a job may outlive the journal */
        journal_set_reserve(s->node->journal, 0);
    }
}

/* Behind one of so many ms; 0: the first. */
static uint64_t snapshots_next_pause(uint64_t ms)
{
    ms = ms == 0 ? SNAPSHOT_RETRY_MS : 2 * ms;
    return ms < SNAPSHOT_RETRY_MS_MAX ? ms : SNAPSHOT_RETRY_MS_MAX;
}

void snapshots_pause(struct snapshots *s, uint64_t now_ms)
{
    snapshots_end_reuse(s); /* it may be room that was missing */
    if (now_ms < s->retry_at_ms) {
        return;
    }
    s->retry_ms = snapshots_next_pause(s->retry_ms);
    s->look_ms = now_ms + s->retry_ms;
    s->retry_at_ms = s->look_ms;
}

/* The first failure may be one of the whole disk, and room is lacking for all groups. One that fails again
 * and again otherwise, say as no file may be so large, pauses alone: the others go on. */
void snapshots_failed(struct snapshots *s, uint32_t group, dkv_err err, uint64_t now_ms)
{
    struct snapshot_marked *m = &s->marked[group];
    m->retry_ms = snapshots_next_pause(m->failures == 0 ? 0 : m->retry_ms);
    if (m->failures == 0 || err == DKV_NO_SPACE) {
        snapshots_pause(s, now_ms);
    } else {
        m->retry_at_ms = now_ms + m->retry_ms;
    }
    m->failures++;
    s->stats.failed++;
    snapshots_ask(s, group);
}

void snapshots_log_unread(const struct snapfile_id *id, dkv_err err)
{
    log_warn("event=snapshot_unreadable shard=%u index=%llu err=\"%s\"", id->group,
             (unsigned long long)id->index, err_text(err));
}

void snapshots_have_room(struct snapshots *s)
{
    snapshots_end_pause(s);
    s->look_ms = 0;
}

uint32_t snapshots_unread(const struct snapshots *s, uint32_t group)
{
    const struct suspicion *last = &s->suspicions[group];
    return node_now(s->node) < last->at_ms + UINT64_C(3) * SNAPSHOT_SUSPECT_MS ? last->unread : 0;
}

enum ailment { AILS_NOTHING, AILS_ROOM, AILS_WRITING, AILS_READING };

/* Of the first group that has one, which is put into *group. */
static enum ailment snapshots_ailment(const struct snapshots *s, uint32_t *group)
{
    for (*group = 0; *group < s->groups; ++*group) {
        struct replica *r = node_replica(s->node, *group);
        if (r != NULL && node_disk_is_outgrown(s->node, r)) {
            return AILS_ROOM;
        }
        if (s->marked[*group].failures >= SNAPSHOT_FAILURES_ILL) {
            return AILS_WRITING;
        }
        if (snapshots_unread(s, *group) >= SNAPSHOT_FAILURES_ILL) {
            return AILS_READING;
        }
    }
    return AILS_NOTHING;
}

bool snapshots_are_well(const struct snapshots *s)
{
    uint32_t group;
    return snapshots_ailment(s, &group) == AILS_NOTHING;
}

void snapshots_explain(const struct snapshots *s, struct buf *out)
{
    uint32_t i;
    switch (snapshots_ailment(s, &i)) {
    case AILS_NOTHING:
        break;
    case AILS_ROOM:
        buf_printf(out, "the disk has no room for a snapshot of shard %u, so the journal cannot shrink", i);
        break;
    case AILS_WRITING:
        buf_printf(out,
                   "the last %u snapshots of shard %u failed, so the journal cannot shrink: the log says why",
                   s->marked[i].failures, i);
        break;
    case AILS_READING:
        buf_printf(out,
                   "the last %u snapshots of shard %u could not be read back, so no replica catches up "
                   "from here",
                   snapshots_unread(s, i), i);
        break;
    }
}

/* ---- start -------------------------------------------------------------------------------------------- */

struct snapshots *snapshots_new(struct node *n)
{
    struct snapshots *s = mem_zalloc(1, sizeof *s);
    if (s == NULL) {
        return NULL;
    }
    s->node = n;
    s->disk = n->config.files;
    s->jobs = n->config.jobs;
    s->hold_bytes = n->config.snapshot_bytes == 0 ? SNAPSHOT_BYTES : n->config.snapshot_bytes;
    s->question = n->config.boot >> 1;
    s->groups = n->config.map->shard_count;
    s->marked = mem_zalloc(s->groups, sizeof *s->marked);
    s->asked = mem_zalloc(s->groups, sizeof *s->asked);
    s->suspicions = mem_zalloc(s->groups, sizeof *s->suspicions);
    s->offers = mem_zalloc(s->groups, sizeof *s->offers);
    list_init(&s->offered);
    if (s->marked == NULL || s->asked == NULL || s->suspicions == NULL || s->offers == NULL) {
        snapshots_free(s);
        return NULL;
    }
    return s;
}

struct snapshot_marked *snapshots_marked(const struct snapshots *s, const struct snapfile_id *id)
{
    struct snapshot_marked *m = id->group < s->groups ? &s->marked[id->group] : NULL;
    return m != NULL && m->id.index == id->index && m->id.term == id->term ? m : NULL;
}

/* ---- events ------------------------------------------------------------------------------------------- */

void snapshots_offered(struct snapshots *s, struct replica *r, uint32_t from, const struct message *m,
                       uint64_t now_ms)
{
    if (s->closing) {
        return;
    }
    if (group_wants_snapshot(replica_group(r), m)) {
        fetch_offered(s, r, from, m, now_ms);
    } else {
        replica_receive(r, now_ms, m); /* there is nothing to fetch: the group says so to the leader */
    }
}

void snapshots_fetch(struct snapshots *s, uint32_t from, uint64_t id, struct slice body, uint64_t now_ms)
{
    struct snapshot_fetch f;
    if (s->closing) {
        return;
    }
    if (snapshot_fetch_decode(body, &f) != DKV_OK) {
        peers_note_bad_frame(s->node->peers, from, "fetch");
        return;
    }
    f.number = id;
    serve_fetch(s, from, &f, now_ms);
}

void snapshots_piece(struct snapshots *s, uint32_t from, uint64_t id, struct slice body, uint64_t now_ms)
{
    struct snapshot_piece p;
    if (s->closing) {
        return;
    }
    if (snapshot_piece_decode(body, &p) != DKV_OK) {
        peers_note_bad_frame(s->node->peers, from, "piece");
        return;
    }
    p.number = id;
    fetch_piece(s, from, &p, now_ms);
}

void snapshots_unheard(struct snapshots *s, uint32_t node)
{
    fetch_unheard(s, node);
}

/* Of two paces the faster counts, also for the one under way: it is in front. */
static void snapshots_ask_one(struct snapshots *s, uint32_t group, uint32_t pace)
{
    s->asked_n += s->asked[group] == 0;
    s->asked[group] = s->asked[group] > pace ? s->asked[group] : pace;
    take_hurry(s, pace);
}

void snapshots_ask(struct snapshots *s, uint32_t group)
{
    if (group < s->groups) {
        snapshots_ask_one(s, group, SNAPSHOT_TAKE_BYTES_PER_MS);
    }
}

void snapshots_demand(struct snapshots *s, uint32_t group)
{
    snapshots_ask(s, group);
    scrub_ask(s, group);
}

void snapshots_demand_all(struct snapshots *s)
{
    snapshots_end_reuse(s); /* whoever asks expects the journal to shrink */
    for (uint32_t i = 0; i < s->groups; i++) {
        snapshots_demand(s, i);
    }
}

uint32_t snapshots_pending(const struct snapshots *s)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < s->groups; i++) {
        bool is_read = s->marked[i].unscrubbed || (s->scrub.busy && s->scrub.id.group == i);
        n += is_read || s->marked[i].suspect || s->asked[i] != 0 || take_has(s, i);
    }
    return n;
}

/* How many applied entries are kept whole. A follower that lacks one of the others gets the whole state, and
 * until then a shard may be without a quorum: so the larger the state, the more. */
static uint64_t snapshots_spare(const struct snapshots *s, struct replica *r)
{
    const struct group_status *status = replica_status(r);
    uint64_t given = s->node->config.trailing_entries;
    uint64_t spare = given == 0 ? LOG_SPARE_ENTRIES : given;
    uint64_t bytes = group_log_bytes(replica_group(r));
    uint64_t least = (replica_memory(r) - bytes) / LOG_SPARE_SHARE;
    uint64_t n = status->last + 1 - status->whole;
    uint64_t of_size = bytes <= least ? n : least / (bytes / n + 1);
    uint64_t fit = bytes <= LOG_SPARE_BYTES ? spare : LOG_SPARE_BYTES / (bytes / n + 1);
    spare = fit < spare ? fit : spare;
    return of_size > spare ? of_size : spare;
}

/* While a state is rebuilt here the log behind it is needed, and so it is while no snapshot could take its
 * place. Group 0 is small, and may be without a map that a snapshot could hold. */
void snapshots_strip(struct snapshots *s, struct replica *r)
{
    uint32_t group = replica_shard(r);
    if (group == META_GROUP || replica_in_doubt(r) || fetch_has(&s->fetch, group) ||
        !node_disk_lets_snapshot(s->node, r)) {
        return;
    }
    group_strip(replica_group(r), snapshots_spare(s, r));
    if (group_lacks(replica_group(r)) && !take_has(s, group)) {
        snapshots_ask(s, group);
    }
}

/* The newest file is too old for a backup, or suspect: one is taken as soon as none is on its way, and what
 * failed before has rested. */
static dkv_err snapshots_renew(struct snapshots *s, const struct snapshot_read *op)
{
    uint64_t pace = op->rate / 1000;
    if (!node_disk_lets_snapshot(s->node, node_replica(s->node, op->shard))) {
        return DKV_NO_SPACE;
    }
    if (op->rate == 0 || pace > SNAPSHOT_TAKE_BYTES_PER_MS) {
        pace = SNAPSHOT_TAKE_BYTES_PER_MS;
    }
    pace = pace > SNAPSHOT_CALM_BYTES_PER_MS ? pace : SNAPSHOT_CALM_BYTES_PER_MS;
    snapshots_ask_one(s, op->shard, (uint32_t)pace);
    s->look_ms = s->retry_at_ms;
    return DKV_MORE;
}

dkv_err snapshots_read(struct snapshots *s, struct snapshot_read *op, uint64_t now_ms)
{
    struct replica *r = node_replica(s->node, op->shard);
    if (s->closing || r == NULL || replica_in_doubt(r)) {
        return DKV_NOT_FOUND;
    }
    const struct snapshot_marked *m = &s->marked[op->shard];
    bool old =
        m->id.index < op->at_least || m->id.index == 0 || (m->suspect && node_disk_lets_snapshot(s->node, r));
    return op->file == 0 && old ? snapshots_renew(s, op) : serve_read(s, op, now_ms);
}

void snapshots_durable(struct snapshots *s, uint64_t batch, uint64_t now_ms)
{
    if (!s->closing) {
        take_durable(s, batch, now_ms);
        fetch_durable(s, batch, now_ms);
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

void snapshots_turn(struct snapshots *s, uint64_t now_ms)
{
    take_turn(s, now_ms);
    if (s->closing) {
        return;
    }
    fetch_turn(s, now_ms);
    serve_turn(s, now_ms);
    snapshots_take_due(s, now_ms);
}

uint64_t snapshots_deadline(const struct snapshots *s)
{
    uint64_t at = deadline_earlier(fetch_deadline(s), serve_deadline(s));
    at = deadline_earlier(at, take_deadline(s));
    return s->asked_n > 0 && take_is_idle(s) ? deadline_earlier(at, s->look_ms) : at;
}

uint64_t snapshots_memory(const struct snapshots *s)
{
    return s->buried;
}

uint64_t snapshots_growth(const struct snapshots *s, struct replica *r)
{
    uint64_t now = image_memory(replica_image(r));
    uint64_t then = s->marked[replica_shard(r)].memory;
    return now > then ? now - then : 0;
}

uint64_t snapshots_least_room(const struct snapshots *s, struct replica *r)
{
    const struct snapshot_marked *m = &s->marked[replica_shard(r)];
    bool has_shrunk = m->outgrew > 0 && image_memory(replica_image(r)) < m->outgrew_memory / 4 * 3;
    return has_shrunk ? 0 : m->outgrew / 32 * 33;
}

const struct snapshots_stats *snapshots_stats(const struct snapshots *s)
{
    return &s->stats;
}

/* ---- the end ------------------------------------------------------------------------------------------ */

void snapshots_forget(struct snapshots *s, struct replica *r)
{
    take_forget(s, r);
    drift_forget(s->node->drifts, r);
    fetch_forget(s, r);
    serve_forget(s, replica_shard(r));
}

void snapshots_close(struct snapshots *s, void (*cb)(void *ctx), void *ctx)
{
    s->closing = true;
    s->close_cb = cb;
    s->close_ctx = ctx;
    snapshots_maybe_closed(s);
}

void snapshots_free(struct snapshots *s)
{
    if (s != NULL) {
        mem_free(s->marked);
        mem_free(s->asked);
        mem_free(s->suspicions);
        mem_free(s->offers);
        mem_free(s->found);
        mem_free(s);
    }
}
