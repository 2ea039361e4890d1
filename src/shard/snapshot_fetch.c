/* snapshot_fetch.c - receiving a snapshot that a leader offers.
 *
 * Happy path, in steps:
 *   1. fetch_offered     the replica needs it: the offer waits for those that came before it; then a job
 *                        makes a temporary file (fetch_next)
 *   2. fetch_ask         the node that offered it is asked for one piece more, as often as the pipeline has
 *                        room (pipeline.h) and the pace allows
 *   3. fetch_piece       they come in order; a job appends all that wait (fetch_write), and 2 goes on
 *   4. fetch_load_work   all is there and has the hash that was offered: a job publishes the file, reads it
 *                        back and builds the state from it
 *   5. fetch_on_loaded   the group hears of it; on its INSTALL effect the replica takes the state over and
 *                        the mark goes into the journal
 *   6. fetch_durable     the mark is on disk: the journal lets go of the log before, the older file is
 *                        removed
 *
 * What can go wrong: (1) by then it is not needed, or its node is down: passed over; (2) no answer, or the
 * link is down: asked again every second, at the same offset, of whoever offers the very same file last, and
 * given up after SNAPSHOT_FETCH_STALL_MS, or sooner for another (fetch_gives_way); the answer is only slow:
 * the question keeps its number, and is not answered twice (fetch_ask); the file is gone there: given
 * up, the next offer begins anew; (3) the disk fails or is full: given up, and tried again after a pause; (4)
 * the hash or the content is not what it has to be: thrown away, counted and fetched anew; (any) the leader
 * changed and offers another file, or the replica got on without it: given up; (4 to 6) the process ends
 * before the mark is durable: the next start removes the file, because no mark names it, and goes on from the
 * former mark, whose file goes only in 6.
 *
 * A replica whose state is in doubt (drift.h) fetches one that reaches less far than its log. The group does
 * not hear of that: instead of 5 the entries behind it are applied to what was built, some in each turn,
 * until it is as far as the replica, and then takes the place of its state (fetch_mend). */
#include "shard/snapshots_internal.h"

#include "base/deadline.h"
#include "base/log.h"

static void fetch_move(struct fetch *f, enum fetch_state to)
{
    static const unsigned next[FETCH_STATES] = {
        [FETCH_IDLE] = BIT(FETCH_CREATING),
        [FETCH_CREATING] = BIT(FETCH_ASKING) | BIT(FETCH_UNDOING),
        [FETCH_ASKING] = BIT(FETCH_WRITING) | BIT(FETCH_UNDOING),
        [FETCH_WRITING] = BIT(FETCH_ASKING) | BIT(FETCH_WHOLE) | BIT(FETCH_UNDOING),
        [FETCH_WHOLE] = BIT(FETCH_LOADING) | BIT(FETCH_UNDOING),
        [FETCH_LOADING] = BIT(FETCH_INSTALLING) | BIT(FETCH_MENDING) | BIT(FETCH_UNDOING),
        [FETCH_MENDING] = BIT(FETCH_INSTALLING) | BIT(FETCH_UNDOING),
        [FETCH_INSTALLING] = BIT(FETCH_IDLE),
        [FETCH_UNDOING] = BIT(FETCH_IDLE),
    };
    ensure(next[f->state] & BIT(to));
    f->state = to;
}

bool fetch_has(const struct fetch *f, uint32_t group)
{
    return f->state != FETCH_IDLE && f->id.group == group;
}

static struct fetch *fetch_of(struct snapshot_job *j)
{
    return CONTAINER(j, struct fetch, job);
}

/* A leader's words about a file. They were decoded before. */
static struct message fetch_message(const struct buf *offer)
{
    struct message m = {0};
    dkv_err err = message_decode(buf_slice(offer), &m, NULL, 0);
    ensure(err == DKV_OK);
    return m;
}

/* Would it end the doubt about the state of r? One that is ahead of r could not be finished before r gets
 * there, which may be never, and would keep all other groups from fetching: it is asked for again. */
static bool fetch_repairs(const struct snapshots *s, const struct replica *r, const struct message *m)
{
    uint64_t least = drift_least(s->node->drifts, replica_shard(r));
    struct members members;
    return least != 0 && m->snapshot.last_index >= least &&
           m->snapshot.last_index <= replica_status(r)->applied && !replica_status(r)->installing &&
           message_snapshot_is_sound(m, &members);
}

static bool fetch_is_wanted(const struct fetch *f)
{
    struct message m = fetch_message(&f->offer);
    if (f->replica == NULL || f->repair) {
        return f->replica != NULL && fetch_repairs(f->job.owner, f->replica, &m);
    }
    if (f->state == FETCH_ASKING && replica_status(f->replica)->last > f->last) {
        return false; /* it is sent the log after all, as when this offer crossed the news of an older file */
    }
    uint64_t term = replica_status(f->replica)->term;
    if (f->state == FETCH_ASKING && m.term < term) {
        m.term = term; /* the new leader may offer the very same file: what is there is kept for it */
    }
    return group_wants_snapshot(replica_group(f->replica), &m);
}

static void fetch_free_pieces(struct fetch *f)
{
    buf_fini(&f->arrived);
    buf_fini(&f->writing);
}

/* ---- giving up ---------------------------------------------------------------------------------------- */

static void fetch_undo_work(struct job *job)
{
    struct fetch *f = fetch_of(CONTAINER(job, struct snapshot_job, job));
    snapfile_abandon(&f->file);
    if (f->published) {
        f->err = snapfile_remove(f->job.owner->disk, &f->id); /* if not now, then at the next start */
    }
    image_free(&f->loaded.image);
}

static void fetch_on_undone(struct snapshot_job *j)
{
    struct fetch *f = fetch_of(j);
    fetch_free_pieces(f);
    buf_fini(&f->offer);
    fetch_move(f, FETCH_IDLE);
}

/* Nothing comes of it. DKV_OK: nobody is to blame. */
static void fetch_undo(struct snapshots *s, dkv_err err, const char *why)
{
    struct fetch *f = &s->fetch;
    if (err == DKV_OK) {
        log_info("event=snapshot_dropped shard=%u index=%llu reason=\"%s\"", f->id.group,
                 (unsigned long long)f->id.index, why);
    } else {
        log_warn("event=snapshot_refused shard=%u index=%llu from=%u err=\"%s\" reason=\"%s\"", f->id.group,
                 (unsigned long long)f->id.index, f->source, err_text(err), why);
        s->stats.bad += err == DKV_CORRUPT;
        s->stats.failed += err != DKV_CORRUPT;
        snapshots_pause(s, node_now(s->node));
    }
    fetch_move(f, FETCH_UNDOING);
    snapshots_submit(s, &f->job, fetch_undo_work, fetch_on_undone);
}

static bool fetch_takes_pieces(const struct fetch *f)
{
    return f->state == FETCH_ASKING || f->state == FETCH_WRITING;
}

/* As fetch_undo(), while it takes pieces: once no job writes, unless all is there by then. */
static void fetch_quit(struct fetch *f, dkv_err err, const char *why)
{
    f->quit = why;
    f->quit_err = err;
}

/* ---- installing --------------------------------------------------------------------------------------- */

static void fetch_load_work(struct job *job)
{
    struct fetch *f = fetch_of(CONTAINER(job, struct snapshot_job, job));
    struct snapshots *s = f->job.owner;
    if (f->file.hash != f->words.hash) {
        f->err = DKV_CORRUPT;
        return;
    }
    f->published = true; /* as far as anyone can tell once it was tried */
    f->err = snapfile_publish(&f->file);
    if (f->err == DKV_OK) {
        struct snapshot_source source = {
            .disk = s->disk,
            .ring = s->node->ring,
            .cluster = s->node->config.map->cluster,
            .id = f->id,
        };
        f->err = snapshot_load(&source, &f->loaded);
    }
    if (f->err == DKV_OK && f->loaded.words.hash != f->words.hash) {
        f->err = DKV_CORRUPT; /* what the disk gives back is not what was written */
    }
}

/* The state in doubt goes, what was built takes its place. Behind the mark in the journal is the end of the
 * doubt. */
static void fetch_exchange(struct snapshots *s)
{
    struct fetch *f = &s->fetch;
    struct journal_mark mark = {.index = f->id.index, .term = f->id.term};
    replica_exchange(f->replica, &f->loaded.image);
    snapshots_bury(s, &f->loaded.image);
    f->batch = journal_put_mark(s->node->journal, f->id.group, &mark);
    f->batch = drift_replaced(s->node->drifts, f->id.group, f->batch);
    fetch_move(f, FETCH_INSTALLING);
}

static void fetch_mend(struct snapshots *s)
{
    struct fetch *f = &s->fetch;
    if (!fetch_is_wanted(f)) {
        fetch_undo(s, DKV_OK, "not needed any more");
        return;
    }
    if (group_term_at(replica_group(f->replica), f->id.index) != f->id.term) {
        fetch_undo(s, DKV_CORRUPT, "it is of another history than the log here");
        return;
    }
    uint64_t applied = replica_status(f->replica)->applied;
    uint64_t least =
        f->mended == 0 ? 0 : 2 * (applied - f->mended); /* or it would never get there under load */
    f->mended = applied;
    dkv_err err = replica_catch_up(f->replica, &f->loaded.image, least);
    if (err == DKV_OK) {
        fetch_exchange(s);
    } else if (err != DKV_MORE) {
        fetch_undo(s, DKV_OK, "the log here does not reach it");
    }
}

static void fetch_on_loaded(struct snapshot_job *j)
{
    struct fetch *f = fetch_of(j);
    struct snapshots *s = j->owner;
    if (f->err != DKV_OK) {
        fetch_undo(s, f->err, "it cannot be read back");
        return;
    }
    if (f->replica == NULL || s->closing) {
        fetch_undo(s, DKV_OK, "the replica is gone");
        return;
    }
    if (f->repair) {
        fetch_move(f, FETCH_MENDING);
        fetch_mend(s);
        return;
    }
    struct message m = fetch_message(&f->offer);
    if (!replica_install(f->replica, node_now(s->node), &m, &f->loaded.image, &f->batch)) {
        fetch_undo(s, DKV_OK, "not needed any more");
        return;
    }
    snapshots_bury(s, &f->loaded.image); /* the former state */
    f->batch = drift_replaced(s->node->drifts, f->id.group, f->batch);
    fetch_move(f, FETCH_INSTALLING);
}

void fetch_durable(struct snapshots *s, uint64_t batch, uint64_t now_ms)
{
    struct fetch *f = &s->fetch;
    if (f->state != FETCH_INSTALLING || batch < f->batch) {
        return;
    }
    fetch_move(f, FETCH_IDLE);
    buf_fini(&f->offer);
    if (f->replica == NULL) {
        return; /* the node is closing */
    }
    uint64_t memory = image_memory(replica_image(f->replica));
    snapshots_mark(s, f->replica,
                   &(struct snapshot_marked){.id = f->id, .words = f->words, .memory = memory});
    s->stats.installed++;
    durations_put_ms(&s->stats.installing, now_ms - f->began_ms);
    log_info("event=snapshot_installed shard=%u index=%llu bytes=%llu from=%u ms=%llu", f->id.group,
             (unsigned long long)f->id.index, (unsigned long long)f->words.bytes, f->source,
             (unsigned long long)(now_ms - f->began_ms));
    if (f->repair) {
        take_tell(s, f->replica, &f->loaded.about, &f->words, now_ms); /* as if it had been taken here */
    }
    drift_rebuilt(s->node->drifts, f->id.group);
}

/* Everything is there. A snapshot of the group that is being taken here ends first: its view is of the state
 * that is about to be replaced, and its file might have the same name. */
static void fetch_whole(struct snapshots *s)
{
    struct fetch *f = &s->fetch;
    take_cancel(s, f->id.group);
    if (take_has(s, f->id.group) || !drift_lets_go(s->node->drifts, f->id.group)) {
        return; /* fetch_turn comes here again */
    }
    if (!fetch_is_wanted(f) || s->marked[f->id.group].id.index >= f->id.index) {
        fetch_undo(s, DKV_OK, "not needed any more");
        return;
    }
    fetch_move(f, FETCH_LOADING);
    snapshots_submit(s, &f->job, fetch_load_work, fetch_on_loaded);
}

/* ---- pieces ------------------------------------------------------------------------------------------- */

static void fetch_write_work(struct job *job)
{
    struct fetch *f = fetch_of(CONTAINER(job, struct snapshot_job, job));
    f->err = buf_ok(&f->writing) ? snapfile_append(&f->file, buf_slice(&f->writing)) : DKV_NO_MEMORY;
}

static void fetch_on_written(struct snapshot_job *j)
{
    struct fetch *f = fetch_of(j);
    struct snapshots *s = j->owner;
    if (f->err != DKV_OK) {
        fetch_undo(s, f->err, "a piece cannot be written");
    } else if (f->replica == NULL) {
        fetch_undo(s, DKV_OK, "the replica is gone");
    } else if (f->file.bytes == f->words.bytes) {
        fetch_free_pieces(f); /* loading needs the memory */
        fetch_move(f, FETCH_WHOLE);
        fetch_whole(s);
    } else {
        fetch_move(f, FETCH_ASKING);
    }
}

static void fetch_write(struct snapshots *s)
{
    struct fetch *f = &s->fetch;
    struct buf written = f->writing;
    f->writing = f->arrived;
    f->arrived = written;
    buf_reset(&f->arrived);
    fetch_move(f, FETCH_WRITING);
    snapshots_submit(s, &f->job, fetch_write_work, fetch_on_written);
}

static bool fetch_awaits(const struct fetch *f, uint32_t from, const struct snapshot_piece *p)
{
    return fetch_takes_pieces(f) && f->pipeline.received < f->words.bytes && from == f->source &&
           p->group == f->id.group && p->index == f->id.index;
}

void fetch_piece(struct snapshots *s, uint32_t from, const struct snapshot_piece *p, uint64_t now_ms)
{
    struct fetch *f = &s->fetch;
    if (!fetch_awaits(f, from, p)) {
        return; /* a late answer to what was asked twice, or given up */
    }
    if (!p->found) {
        fetch_quit(f, DKV_OK, "the file is gone there");
        return;
    }
    if (p->offset != f->pipeline.received || p->offset + p->data.len > pipeline_end(&f->pipeline)) {
        return;
    }
    if (p->bytes != f->words.bytes) {
        fetch_quit(f, DKV_CORRUPT, "another size than was offered");
        return;
    }
    buf_put(&f->arrived, p->data);
    pipeline_receive(&f->pipeline, p->data.len, p->number == s->question, now_ms);
    if (p->number == 0) {
        pipeline_reset(&f->pipeline); /* of a program that answers a question once, however short the piece */
    }
    node_count_move(s->node, f->id.group, p->data.len);
    f->progress_ms = now_ms;
}

/* When one piece more may be asked for; UINT64_MAX: not before one has come, if ever. */
static uint64_t fetch_more_ms(const struct fetch *f)
{
    bool may = pipeline_has_room(&f->pipeline) && pipeline_end(&f->pipeline) < f->words.bytes;
    return may ? f->not_before : UINT64_MAX;
}

static uint64_t fetch_ask_ms(const struct fetch *f)
{
    return deadline_earlier(fetch_more_ms(f), f->pipeline.n > 0 ? f->repeat_ms : UINT64_MAX);
}

/* The question is for all that is under way, and keeps its number as long as anything is. So no piece is sent
 * twice: on a narrow link each would wait behind the copies of the one before, be asked for more often than
 * that one, and soon none would arrive in time. */
static void fetch_ask(struct snapshots *s, uint64_t now_ms)
{
    struct fetch *f = &s->fetch;
    struct buf body = {0};
    s->question += f->pipeline.n == 0;
    if (now_ms >= fetch_more_ms(f)) {
        uint64_t left = f->words.bytes - pipeline_end(&f->pipeline);
        uint32_t bytes = left < s->node->config.piece_bytes ? (uint32_t)left : s->node->config.piece_bytes;
        pipeline_ask(&f->pipeline, bytes, now_ms);
        f->not_before = now_ms + bytes / SNAPSHOT_FETCH_BYTES_PER_MS;
    }
    struct snapshot_fetch question = {
        .id = f->id,
        .hash = f->words.hash,
        .offset = f->pipeline.received,
        .length = (uint32_t)(pipeline_end(&f->pipeline) - f->pipeline.received),
    };
    f->repeat_ms = now_ms + SNAPSHOT_FETCH_RETRY_MS;
    snapshot_fetch_encode(&question, &body);
    struct frame frame = {.kind = FRAME_FETCH, .id = s->question};
    node_send(s->node, f->source, frame, &body, true); /* lost: asked again */
}

void fetch_unheard(struct snapshots *s, uint32_t node)
{
    if (node == s->fetch.source) {
        pipeline_reset(&s->fetch.pipeline);
    }
}

/* ---- offers ------------------------------------------------------------------------------------------- */

static void fetch_create_work(struct job *job)
{
    struct fetch *f = fetch_of(CONTAINER(job, struct snapshot_job, job));
    f->err = snapfile_create(&f->file, f->job.owner->disk, &f->id, "fetched");
}

static void fetch_on_created(struct snapshot_job *j)
{
    struct fetch *f = fetch_of(j);
    struct snapshots *s = j->owner;
    if (f->err != DKV_OK) {
        fetch_undo(s, f->err, "no file can be made");
        return;
    }
    fetch_move(f, FETCH_ASKING);
}

/* m: what o says. Takes the bytes of o over, unless there is no room. */
static void fetch_begin(struct snapshots *s, struct replica *r, struct offer *o, const struct message *m)
{
    struct fetch *f = &s->fetch;
    uint64_t now_ms = node_now(s->node);
    struct snapshot_words words = {0};
    dkv_err err = snapshot_words_decode(m->snapshot.file, &words);
    ensure(err == DKV_OK);
    if (!node_disk_has_room_for(s->node,
                                words.bytes)) { /* each try would take all that is left of the floor */
        snapshots_end_reuse(s);
        if (log_is_due(&s->no_room_ms, now_ms)) {
            log_warn("event=snapshot_no_room shard=%u bytes=%llu", replica_shard(r),
                     (unsigned long long)words.bytes);
        }
        return;
    }
    *f = (struct fetch){
        .replica = r,
        .repair = o->repair,
        .offer = o->message,
        .id = {.group = replica_shard(r), .index = m->snapshot.last_index, .term = m->snapshot.last_term},
        .words = words,
        .term = m->term,
        .last = replica_status(r)->last,
        .source = o->from,
        .pipeline = {.slow_ms = s->node->config.election_ms / 3}, /* entries may wait behind two */
        .began_ms = now_ms,
        .not_before = f->not_before,
        .progress_ms = now_ms,
    };
    o->message = (struct buf){0};
    log_info("event=snapshot_fetch shard=%u index=%llu bytes=%llu from=%u", f->id.group,
             (unsigned long long)f->id.index, (unsigned long long)words.bytes, f->source);
    take_cancel(s, f->id.group);
    fetch_move(f, FETCH_CREATING);
    snapshots_submit(s, &f->job, fetch_create_work, fetch_on_created);
}

static bool fetch_is_same(const struct fetch *f, const struct message *m, const struct snapshot_words *words)
{
    return f->id.index == m->snapshot.last_index && f->id.term == m->snapshot.last_term &&
           f->words.bytes == words->bytes && f->words.hash == words->hash;
}

/* The same file, offered again: by now perhaps by another leader. */
static void fetch_renew(struct snapshots *s, uint32_t from, const struct message *m)
{
    struct fetch *f = &s->fetch;
    struct buf offer = {0};
    message_encode(m, &offer);
    if (m->term < f->term || !buf_ok(&offer)) {
        buf_fini(&offer);
        return;
    }
    buf_fini(&f->offer);
    f->offer = offer;
    f->term = m->term;
    if (from != f->source) {
        f->source = from;
        pipeline_reset(&f->pipeline); /* what the former one answers is passed over */
    }
}

/* What is on its way gives its place to the offer of a later leader, or of another group if the node that it
 * comes from is out of reach: that one may go on leading, so that no other offers. */
static bool fetch_gives_way(const struct snapshots *s, uint32_t group, const struct message *m,
                            uint64_t now_ms)
{
    const struct fetch *f = &s->fetch;
    if (!fetch_takes_pieces(f)) {
        return false; /* soon enough */
    }
    if (f->repair && f->id.group == group) {
        return true; /* the leader's own repairs, too */
    }
    if (f->id.group == group) {
        return m->term > f->term;
    }
    return now_ms - f->progress_ms >= SNAPSHOT_FETCH_AWAY_MS && !node_is_up(s->node, f->source);
}

static void offer_drop(struct offer *o)
{
    list_remove(&o->link);
    buf_fini(&o->message);
}

/* It takes the place of its group's last one. An offer comes again only with a heartbeat, which is far
 * longer than it takes to fetch a small snapshot. */
static void offer_keep(struct snapshots *s, uint32_t group, uint32_t from, const struct message *m,
                       bool repair)
{
    struct offer *o = &s->offers[group];
    o->from = from;
    o->repair = repair;
    buf_reset(&o->message);
    message_encode(m, &o->message);
    if (!buf_ok(&o->message)) {
        offer_drop(o); /* the leader offers it again */
    } else if (list_empty(&o->link)) {
        list_push(&s->offered, &o->link);
    }
}

/* Of the offer that has waited longest. */
static void fetch_next(struct snapshots *s)
{
    struct offer *o = CONTAINER(s->offered.next, struct offer, link);
    struct replica *r = node_replica(s->node, (uint32_t)(o - s->offers));
    struct message m = fetch_message(&o->message);
    bool is_wanted = o->repair ? fetch_repairs(s, r, &m) : group_wants_snapshot(replica_group(r), &m);
    if (is_wanted && node_is_up(s->node, o->from)) {
        fetch_begin(s, r, o, &m);
    }
    offer_drop(o);
}

void fetch_offered(struct snapshots *s, struct replica *r, uint32_t from, const struct message *m,
                   uint64_t now_ms)
{
    struct fetch *f = &s->fetch;
    struct snapshot_words words;
    if (snapshot_words_decode(m->snapshot.file, &words) != DKV_OK) {
        peers_note_bad_frame(s->node->peers, from, "snapshot");
        return;
    }
    uint32_t group = replica_shard(r);
    if (!fetch_has(f, group)) {
        offer_keep(s, group, from, m, false);
    } else if (f->replica == r && !f->repair && fetch_is_same(f, m, &words)) {
        fetch_renew(s, from, m);
        return;
    }
    if (fetch_gives_way(s, group, m, now_ms)) {
        fetch_quit(f, DKV_OK, "another one is offered");
    }
}

void fetch_repair(struct snapshots *s, struct replica *r, uint32_t from, const struct message *m)
{
    struct fetch *f = &s->fetch;
    struct snapshot_words words;
    if (s->closing || snapshot_words_decode(m->snapshot.file, &words) != DKV_OK || !fetch_repairs(s, r, m)) {
        return;
    }
    if (!fetch_has(f, replica_shard(r))) {
        offer_keep(s, replica_shard(r), from, m, true);
    } else if (f->replica == r && f->repair && fetch_is_same(f, m, &words)) {
        fetch_renew(s, from, m);
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

/* No job is at work. The question goes first, and travels while the next job writes. */
static void fetch_go_on(struct snapshots *s, uint64_t now_ms)
{
    struct fetch *f = &s->fetch;
    bool is_due = now_ms >= fetch_ask_ms(f);
    if (f->quit != NULL) {
        fetch_undo(s, f->quit_err, f->quit);
    } else if (is_due && now_ms - f->progress_ms >= SNAPSHOT_FETCH_STALL_MS) {
        fetch_undo(s, DKV_OK, "nothing comes any more"); /* the next offer may be another node's */
    } else if (is_due && !fetch_is_wanted(f)) {
        fetch_undo(s, DKV_OK, "not needed any more");
    } else if (is_due) {
        fetch_ask(s, now_ms);
    }
    if (f->state == FETCH_ASKING && f->pipeline.received > f->file.bytes) {
        fetch_write(s);
    }
}

void fetch_turn(struct snapshots *s, uint64_t now_ms)
{
    struct fetch *f = &s->fetch;
    if (f->state == FETCH_WHOLE) {
        fetch_whole(s);
    } else if (f->state == FETCH_MENDING) {
        fetch_mend(s);
    } else if (f->state == FETCH_ASKING) {
        fetch_go_on(s, now_ms);
    }
    while (f->state == FETCH_IDLE && !list_empty(&s->offered) && now_ms >= s->retry_at_ms) {
        fetch_next(s);
    }
}

uint64_t fetch_deadline(const struct snapshots *s)
{
    const struct fetch *f = &s->fetch;
    if (f->state == FETCH_IDLE && !list_empty(&s->offered)) {
        return s->retry_at_ms;
    }
    if (f->state == FETCH_MENDING) {
        return 0;
    }
    return f->state == FETCH_ASKING ? fetch_ask_ms(f) : UINT64_MAX;
}

/* ---- the end ------------------------------------------------------------------------------------------ */

void fetch_forget(struct snapshots *s, struct replica *r)
{
    struct fetch *f = &s->fetch;
    offer_drop(&s->offers[replica_shard(r)]);
    if (f->replica != r) {
        return;
    }
    f->replica = NULL;
    bool waits = f->state == FETCH_ASKING || f->state == FETCH_WHOLE || f->state == FETCH_MENDING;
    if (waits && !s->closing) {
        fetch_undo(s, DKV_OK, "the replica is gone");
    }
}

void fetch_end(struct snapshots *s)
{
    struct fetch *f = &s->fetch;
    f->state = FETCH_IDLE;
    snapfile_abandon(&f->file);
    fetch_free_pieces(f);
    buf_fini(&f->offer);
    image_free(&f->loaded.image);
}
