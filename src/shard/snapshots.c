/* snapshots.c - see snapshots.h: whose turn it is, what counts, and the end. The start, taking, fetching,
 * serving and reading back have files of their own.
 *
 * How much disk a node needs. L: keys and values of all replicas here, or of each its snapshot if that is
 * larger; F: the largest of them; H: what the journal may hold back, the larger of --snapshot-bytes and
 * L - F / 2.
 *
 *   journal      H and two segments: the one that is being written and the spare one
 *   snapshots    L at most, compressed, one file a group
 *   on their way F + 32 MiB, and L at most: new files whose predecessors are still there
 *   meanwhile    what is written while the groups that pin the oldest segment write theirs
 *
 * With the default, 64 MiB, and segments of 16 MiB: while H is that, this is 96 MiB + 2 L at most, beyond it
 * 64 MiB + 2 L + F / 2. So there is room for L + 32 MiB, or for L / 2 + 64 MiB, of writing meanwhile before
 * 3 L + 128 MiB is full. For that a snapshot has to be written at least twice as fast as the log grows: when
 * a quarter of H more is held back than should be, it is written as fast as the disk allows, and the next
 * ones do not wait for it. And as H bytes of log go between two snapshots of all groups, these cost about as
 * much as is written to the log anyway; twice as much where one group has all the data.
 *
 * All groups that write pin the oldest segment, so their snapshots come in a round that frees all of H at
 * once. The journal keeps those files for the next H bytes, unless room is short. */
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

/* What the journal may hold back however small the states are; a full disk cannot afford much. */
static uint64_t snapshots_least_hold(const struct snapshots *s)
{
    return node_disk_health(s->node) == DISK_FULL ? s->hold_bytes / 4 : s->hold_bytes;
}

/* What the journal may hold back. A state of few keys can have much else in it: without the files' bytes each
 * would be written again for a little log, and a follower that fetches one would find the log behind it gone
 * each time. */
static uint64_t snapshots_hold(const struct snapshots *s)
{
    const struct node *n = s->node;
    uint64_t states = 0;
    uint64_t largest = 0;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        struct state *state = seat_state(&n->seats[i]);
        uint64_t file = s->marked[n->seats[i].shard].words.bytes;
        uint64_t bytes = state == NULL ? 0 : state_bytes(state);
        bytes = bytes > file ? bytes : file;
        states += bytes;
        largest = bytes > largest ? bytes : largest;
    }
    uint64_t hold = states - largest / 2;
    uint64_t least = snapshots_least_hold(s);
    return least > hold ? least : hold;
}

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
    journal_set_reserve(s->node->journal, reuses ? snapshots_hold(s) : 0);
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

/* ---- whose turn --------------------------------------------------------------------------------------- */

/* So many keys are gone that a new file would be half as large at most, and there is room for it. */
static bool snapshots_shrinks(const struct snapshots *s, struct replica *r)
{
    const struct state *state = replica_state(r);
    uint64_t bytes = state == NULL ? UINT64_MAX : state_memory(state);
    return bytes < s->node->health.files_free && bytes < s->marked[replica_shard(r)].words.bytes / 2;
}

/* Does nothing stand in the way of one of that group? Whether there is anything new is another question. */
static bool snapshots_may_take(const struct snapshots *s, uint32_t group, uint64_t now_ms)
{
    struct replica *r = node_replica(s->node, group);
    return r != NULL && now_ms >= s->marked[group].retry_at_ms && !replica_in_doubt(r) &&
           !fetch_has(&s->fetch, group) && (node_disk_lets_snapshot(s->node, r) || snapshots_shrinks(s, r));
}

static bool snapshots_try(struct snapshots *s, uint32_t group, uint32_t pace, uint64_t now_ms)
{
    return snapshots_may_take(s, group, now_ms) && take_begin(s, node_replica(s->node, group), pace, now_ms);
}

/* Of those that were asked for, the first that has something to take; with many, as many as there is room
 * for. One whose group has another under way, or pauses, stays asked for. */
static void snapshots_take_asked(struct snapshots *s, bool many, uint64_t now_ms)
{
    for (uint32_t group = 0; group < s->groups && s->asked_n > 0; group++) {
        uint32_t pace = s->asked[group];
        if (pace == 0 || take_has(s, group) || now_ms < s->marked[group].retry_at_ms) {
            continue;
        }
        if (many ? !take_has_room(s) : !take_is_idle(s)) {
            return;
        }
        s->asked[group] = 0;
        s->asked_n--;
        struct replica *r = node_replica(s->node, group);
        if (snapshots_try(s, group, pace, now_ms)) {
            continue;
        }
        s->marked[group].failures = 0; /* it is not asked for again, so no success would end them */
        if (r != NULL && !node_disk_lets_snapshot(s->node, r) && log_is_due(&s->no_room_ms, now_ms)) {
            log_warn("event=snapshot_no_room shard=%u", group);
        }
    }
}

/* What the journal holds back, but for the segment it is writing. */
static uint64_t snapshots_held(const struct snapshots *s)
{
    const struct node *n = s->node;
    uint64_t segment = n->config.segment_bytes;
    uint64_t held = journal_held(n->journal);
    return held > segment ? held - segment : 0;
}

bool snapshots_are_urgent(const struct snapshots *s)
{
    uint64_t held = snapshots_held(s);
    return held >= s->hold_bytes && held >= snapshots_hold(s) / 4 * 5;
}

/* How much more than it may the journal holds: 0, 1, or 2 for more than twice as much. */
static unsigned snapshots_over(const struct snapshots *s)
{
    uint64_t held = snapshots_held(s);
    if (held < snapshots_least_hold(s)) {
        return 0; /* most often so, and then the states need not be counted */
    }
    uint64_t hold = snapshots_hold(s);
    return held >= 2 * hold ? 2 : held >= hold ? 1 : 0;
}

/* Carrying has to free twice what it writes, or what no group can commit would be written again for ever. */
static bool snapshots_may_carry(const struct snapshots *s)
{
    const struct node *n = s->node;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        struct replica *r = n->seats[i].replica;
        bytes += r == NULL ? 0 : group_tail_bytes(replica_group(r));
    }
    return 2 * bytes <= snapshots_held(s);
}

/* A group that somebody fetches from is left alone for a while, or a slow follower would never catch up. One
 * that has no quorum may have nothing to take, and holds back the journal all the same. */
static void snapshots_take_pinning(struct snapshots *s, uint64_t now_ms)
{
    uint32_t group = 0;
    unsigned over = snapshots_over(s);
    if (over > 0 && journal_pinned_by(s->node->journal, 0, &group) &&
        (over == 2 || !serve_has(s, group, now_ms))) {
        s->reuses = true;
        if (snapshots_try(s, group, SNAPSHOT_TAKE_BYTES_PER_MS, now_ms)) {
            return;
        }
        struct replica *r = node_replica(s->node, group);
        if (r != NULL && snapshots_may_carry(s)) {
            replica_carry(r);
        }
    }
    s->look_ms = now_ms + SNAPSHOT_LOOK_MS;
}

/* A round that is urgent goes on with the next groups while those before them are under way; first those that
 * were asked for. One that gives way to a fetch, or cannot be taken, is left to snapshots_take_pinning(). On
 * a full disk none goes ahead: each must fit into what the one before has left. */
static void snapshots_take_ahead(struct snapshots *s, uint64_t now_ms)
{
    if (!take_has_room(s) || node_disk_health(s->node) == DISK_FULL || !snapshots_are_urgent(s)) {
        return;
    }
    snapshots_take_asked(s, true, now_ms);
    uint32_t group = 0;
    for (uint32_t from = 0; journal_pinned_by(s->node->journal, from, &group); from = group + 1) {
        if (!take_has(s, group) && (!take_has_room(s) || serve_has(s, group, now_ms) ||
                                    !snapshots_try(s, group, SNAPSHOT_TAKE_BYTES_PER_MS, now_ms))) {
            return;
        }
    }
}

uint64_t snapshots_trailing_bytes(const struct snapshots *s)
{
    uint64_t share = s->node->memory_max / SNAPSHOT_TRAILING_SHARE / s->node->seat_count;
    return share < SNAPSHOT_TRAILING_BYTES ? share : SNAPSHOT_TRAILING_BYTES;
}

/* What a group's log takes in memory beyond what is kept behind a snapshot anyway. */
static uint64_t snapshots_log_bytes(const struct snapshots *s, const struct seat *seat)
{
    uint64_t bytes = seat->replica == NULL ? 0 : group_log_bytes(replica_group(seat->replica));
    uint64_t kept = snapshots_trailing_bytes(s);
    return bytes > kept ? bytes - kept : 0;
}

/* Has that log outlived a snapshot for somebody who fetches an older one? */
static bool snapshots_keep_log(const struct snapshots *s, const struct seat *seat)
{
    return seat->replica != NULL &&
           group_slowest_fetcher(replica_group(seat->replica)) < s->marked[seat->shard].id.index;
}

/* As snapshots_log_bytes() after a start, which reads all of it whole, also what is stripped now; but nothing
 * that the snapshot stands for. */
static uint64_t snapshots_replay_bytes(const struct snapshots *s, const struct seat *seat)
{
    uint64_t shed = seat->replica == NULL ? 0 : group_log_shed(replica_group(seat->replica));
    uint64_t bytes = snapshots_log_bytes(s, seat);
    if (bytes > 0 && snapshots_keep_log(s, seat)) {
        const struct group_status *status = replica_status(seat->replica);
        bytes = bytes / (status->last + 1 - status->whole) * (status->last - status->snapshot);
    }
    return bytes + shed;
}

/* Would a start take more memory than there is, much of it for what is stripped and could go (shed)? It has
 * one log twice, at worst that of this seat. */
static bool snapshots_start_is_short(const struct snapshots *s, const struct seat *seat, uint64_t shed)
{
    const struct node *n = s->node;
    uint64_t bytes = snapshots_replay_bytes(s, seat);
    return n->memory + n->shed + bytes >= n->memory_max && shed > n->memory / SNAPSHOT_LOG_SHARE;
}

/* Can there be a snapshot of that seat now? A log that cannot go is no reason to leave the others. */
static bool snapshots_frees_some(const struct snapshots *s, const struct seat *seat, uint64_t now_ms)
{
    struct group_snapshot snapshot;
    return snapshots_may_take(s, seat->shard, now_ms) &&
           group_may_snapshot(replica_group(seat->replica), &snapshot);
}

/* The journal compresses what lies in memory as it is: entries that compress well would fill the memory, now
 * or at the next start, long before they fill what the journal may hold. */
static void snapshots_take_longest(struct snapshots *s, uint64_t now_ms)
{
    const struct node *n = s->node;
    uint64_t most = SNAPSHOT_LOG_FACTOR * s->hold_bytes;
    const struct seat *longest = NULL;
    uint64_t length = 0;
    uint64_t sum = 0;
    uint64_t shed = 0;
    if (n->memory < most && n->shed == 0) {
        return; /* logs and states together: no need to look at each */
    }
    for (uint32_t i = 0; i < n->seat_count; i++) {
        uint64_t bytes = snapshots_replay_bytes(s, &n->seats[i]);
        if (bytes > 0 && snapshots_frees_some(s, &n->seats[i], now_ms)) {
            longest = bytes > length ? &n->seats[i] : longest;
            length = bytes > length ? bytes : length;
            sum += bytes;
            shed += n->seats[i].shed;
        }
    }
    if (longest == NULL || (sum < 2 * most && serve_has(s, longest->shard, now_ms))) {
        return;
    }
    if ((sum >= most && sum >= SNAPSHOT_LOG_FACTOR * snapshots_hold(s)) ||
        snapshots_start_is_short(s, longest, shed)) {
        (void)snapshots_try(s, longest->shard, SNAPSHOT_TAKE_BYTES_PER_MS, now_ms);
    }
}

/* Of that seat: can there be a snapshot, and would it free much for what it costs? */
static bool snapshots_frees_much(const struct snapshots *s, const struct seat *seat, uint64_t now_ms)
{
    struct state *state = seat_state(seat);
    return state != NULL && snapshots_log_bytes(s, seat) > state_bytes(state) / SNAPSHOT_LOG_SHARE &&
           snapshots_frees_some(s, seat, now_ms);
}

/* The memory is nearly full. What the journal may hold back does not matter then: else the log could fill a
 * small memory for good, for once puts are refused it does not grow, and no snapshot would ever be due. It
 * may be the data alone that fills it, so each such snapshot is followed by ten times as long without one,
 * unless puts are about to be refused. */
static void snapshots_make_room(struct snapshots *s, uint64_t now_ms)
{
    const struct node *n = s->node;
    const struct seat *longest = NULL;
    if (s->early_ms != 0) {
        s->rested_ms = now_ms + 10 * (now_ms - s->early_ms);
        s->early_ms = 0;
    }
    uint64_t enough = now_ms < s->rested_ms ? n->memory_max / 16 * 15 : n->memory_max / 16 * 14;
    if (n->memory < enough) {
        return;
    }
    for (uint32_t i = 0; i < n->seat_count; i++) {
        const struct seat *seat = &n->seats[i];
        bool is_spared = serve_has(s, seat->shard, now_ms) && !snapshots_keep_log(s, seat);
        if (!is_spared && snapshots_frees_much(s, seat, now_ms) &&
            (longest == NULL || snapshots_log_bytes(s, seat) > snapshots_log_bytes(s, longest))) {
            longest = seat;
        }
    }
    if (longest != NULL && snapshots_try(s, longest->shard, SNAPSHOT_TAKE_BYTES_PER_MS, now_ms)) {
        s->early_ms = now_ms;
    }
}

/* The disk is full: after deletes the files can become smaller before the journal is long. */
static void snapshots_shrink(struct snapshots *s, uint64_t now_ms)
{
    const struct node *n = s->node;
    if (node_disk_health(n) != DISK_FULL) {
        return;
    }
    for (uint32_t i = 0; i < n->seat_count && take_is_idle(s); i++) {
        struct replica *r = n->seats[i].replica;
        if (r != NULL && snapshots_shrinks(s, r)) {
            (void)snapshots_try(s, n->seats[i].shard, SNAPSHOT_TAKE_BYTES_PER_MS, now_ms);
        }
    }
}

/* The first that has a reason. Those that make room come before those that take it. */
static void snapshots_look(struct snapshots *s, uint64_t now_ms)
{
    snapshots_shrink(s, now_ms);
    snapshots_take_asked(s, false, now_ms);
    if (take_is_idle(s)) {
        snapshots_take_pinning(s, now_ms);
    }
    if (take_is_idle(s)) {
        snapshots_take_longest(s, now_ms);
    }
}

void snapshots_turn(struct snapshots *s, uint64_t now_ms)
{
    take_turn(s, now_ms);
    if (s->closing) {
        return;
    }
    fetch_turn(s, now_ms);
    serve_turn(s, now_ms);
    if (take_is_idle(s) && now_ms >= s->look_ms) {
        snapshots_look(s, now_ms);
    } else if (now_ms >= s->look_ms) {
        snapshots_take_ahead(s, now_ms);
    }
    if (take_is_idle(s) && now_ms >= s->retry_at_ms) {
        snapshots_make_room(s, now_ms);
    }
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
