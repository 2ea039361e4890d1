/* snapshot_serve.c - giving the pieces of a snapshot's file to those who fetch it.
 *
 * A node that asks for the file of a group's newest mark gets a place here, which keeps the file open between
 * its questions: a newer snapshot may take its name away meanwhile, not its bytes. Each piece is one job, and
 * one is read at a time. A node that repeats or extends a question is sent no piece twice while it has its
 * place; a question with another number begins where it says.
 *
 * What can go wrong: there is no such file (any more), or it cannot be read: the answer says so, and the node
 * waits for the next offer. A file that cannot be read, or that a node or a client fetches a second
 * time, is perhaps damaged: a new one is taken. A leader whose reads keep failing hands over.
 *
 * Clients, who make a backup, share one place for each file, which is free again behind the last piece; one
 * that finds it busy asks again soon. They never take so many places that followers have to wait. */
#include "shard/snapshots_internal.h"

#include "base/deadline.h"
#include "base/log.h"

static struct serving *serving_of(struct snapshot_job *j)
{
    return CONTAINER(j, struct serving, job);
}

static bool serving_is(const struct serving *v, uint32_t to, const struct snapshot_fetch *f)
{
    return v->to == to && v->question.id.group == f->id.group && v->question.id.index == f->id.index &&
           v->question.id.term == f->id.term && v->question.hash == f->hash;
}

static uint64_t serving_bit(const struct serving *v)
{
    return UINT64_C(1) << (v->to % 64);
}

/* Is a new file on its way in the place of that one, and does neither that fail nor the whole node pause? */
static bool serve_awaits_new(const struct snapshots *s, const struct snapshot_marked *m)
{
    return m->suspect && m->failures == 0 && node_now(s->node) >= s->retry_at_ms &&
           (take_has(s, m->id.group) || s->asked[m->id.group] != 0);
}

/* False: one was a moment ago. unread: this node could not read it; else another says that it is damaged. */
static bool serve_suspect(struct snapshots *s, struct snapshot_marked *m, bool unread)
{
    struct suspicion *last = &s->suspicions[m->id.group];
    uint64_t now_ms = node_now(s->node);
    if (last->at_ms != 0 && now_ms < last->at_ms + SNAPSHOT_SUSPECT_MS) {
        return false;
    }
    last->unread = unread ? snapshots_unread(s, m->id.group) + !serve_awaits_new(s, m) : 0;
    last->at_ms = now_ms;
    m->suspect = true;
    if (!take_has(s, m->id.group)) {
        snapshots_ask(s, m->id.group);
    }
    return true;
}

/* Who begins with a file again has found it damaged. */
static void serve_again(struct snapshots *s, struct snapshot_marked *m, uint32_t by)
{
    if (serve_suspect(s, m, false)) {
        log_warn("event=snapshot_fetched_again shard=%u index=%llu by=%u", m->id.group,
                 (unsigned long long)m->id.index, by);
    }
}

/* ---- answers ------------------------------------------------------------------------------------------ */

static bool serve_send(struct snapshots *s, uint32_t to, const struct snapshot_piece *p)
{
    struct buf body = {0};
    snapshot_piece_encode(p, &body);
    struct frame frame = {.kind = FRAME_PIECE, .id = p->number};
    return node_send(s->node, to, frame, &body, false); /* lost: asked again */
}

static void serve_refuse(struct snapshots *s, uint32_t to, const struct snapshot_fetch *f)
{
    struct snapshot_piece p = {.group = f->id.group, .index = f->id.index, .offset = f->offset};
    serve_send(s, to, &p);
}

/* To whoever asked. */
static void serving_answer(struct snapshots *s, struct serving *v, const struct snapshot_piece *p)
{
    struct snapshot_read *op = v->reader;
    v->reader = NULL;
    if (v->to != s->node->config.self) {
        bool is_sent = serve_send(s, v->to, p);
        s->stats.served += is_sent;
        v->sent += is_sent ? p->data.len : 0;
        v->wanted = is_sent ? v->wanted : v->sent; /* until it asks again */
    } else if (op != NULL) {
        s->stats.served += p->found;
        op->file = v->question.hash;
        op->index = p->index;
        op->bytes = p->bytes;
        op->data = p->data;
        op->cb(op, p->found ? DKV_OK : DKV_NOT_FOUND);
    }
}

static void serving_close_work(struct job *job)
{
    struct serving *v = serving_of(CONTAINER(job, struct snapshot_job, job));
    if (v->file != NULL) {
        v->file->ops->close(v->file); /* the last hold on a removed file: takes as long as removing it */
    }
    v->file = NULL;
}

static void serving_on_closed(struct snapshot_job *j)
{
    struct serving *v = serving_of(j);
    buf_fini(&v->data);
    *v = (struct serving){0};
}

static void serving_close(struct snapshots *s, struct serving *v)
{
    v->busy = true;
    snapshots_submit(s, &v->job, serving_close_work, serving_on_closed);
}

static void serving_read_work(struct job *job)
{
    struct serving *v = serving_of(CONTAINER(job, struct snapshot_job, job));
    size_t got = 0;
    v->err = DKV_OK;
    if (v->anew) {
        serving_close_work(job);
    }
    if (v->file == NULL) {
        v->err = snapfile_open(v->job.owner->disk, &v->question.id, &v->file);
    }
    buf_reset(&v->data);
    uint8_t *into = v->err == DKV_OK ? buf_extend(&v->data, v->question.length) : NULL;
    if (v->err == DKV_OK && into == NULL) {
        v->err = DKV_NO_MEMORY;
    }
    if (v->err == DKV_OK) {
        v->err = v->file->ops->read(v->file, v->question.offset, into, v->question.length, &got);
        buf_truncate(&v->data, got);
    }
}

/* Followers fetch from their leader alone, so under this one they would stay behind for good. */
static void serve_give_up(struct snapshots *s, uint32_t group)
{
    dkv_err err = node_transfer(s->node, group, 0);
    if (err != DKV_NOT_LEADER) {
        log_warn("event=hand_over shard=%u reason=\"its snapshots cannot be read\" err=\"%s\"", group,
                 err_text(err));
    }
}

static void serving_on_unread(struct snapshots *s, const struct serving *v, struct snapshot_marked *m)
{
    uint32_t group = v->question.id.group;
    if (m != NULL && !serve_suspect(s, m, true)) {
        return;
    }
    snapshots_log_unread(&v->question.id, v->err);
    bool for_follower = v->to != s->node->config.self; /* a client can ask another replica */
    if (for_follower && snapshots_unread(s, group) >= SNAPSHOT_FAILURES_ILL) {
        serve_give_up(s, group);
    }
}

static void serving_on_read(struct snapshot_job *j)
{
    struct serving *v = serving_of(j);
    struct snapshots *s = j->owner;
    v->busy = false;
    if (s->closing) {
        return;
    }
    struct snapshot_piece p = {
        .group = v->question.id.group, .index = v->question.id.index, .offset = v->question.offset};
    struct snapshot_marked *m = snapshots_marked(s, &v->question.id);
    bool fits = v->question.offset + v->data.len <= v->bytes;
    if (v->err != DKV_OK || v->data.len == 0 || !fits) {
        serving_on_unread(s, v, m);
        serving_answer(s, v, &p);
        serving_close(s, v);
        return;
    }
    if (v->to != s->node->config.self && p.offset != v->sent) {
        return; /* another question has come meanwhile */
    }
    p.number = v->number;
    p.bytes = v->bytes;
    p.found = true;
    p.data = buf_slice(&v->data);
    v->whole = p.offset + p.data.len == p.bytes;
    if (v->whole && m != NULL) {
        m->given |= serving_bit(v);
    }
    serving_answer(s, v, &p);
    if (v->whole && v->to == s->node->config.self) {
        serving_close(s, v);
    }
}

/* ---- questions ---------------------------------------------------------------------------------------- */

static struct serving *serve_find(struct snapshots *s, uint32_t to, const struct snapshot_fetch *f)
{
    for (size_t i = 0; i < SNAPSHOT_SERVED_MAX; i++) {
        if (serving_is(&s->served[i], to, f)) {
            return &s->served[i];
        }
    }
    return NULL;
}

/* As long as one is free nobody waits: a file that was given whole makes room when the last place is taken.
 */
static void serve_make_room(struct snapshots *s)
{
    struct serving *oldest = NULL;
    for (size_t i = 0; i < SNAPSHOT_SERVED_MAX; i++) {
        struct serving *v = &s->served[i];
        if (v->to == 0) {
            return;
        }
        if (v->whole && !v->busy && (oldest == NULL || v->asked_ms < oldest->asked_ms)) {
            oldest = v;
        }
    }
    if (oldest != NULL) {
        serving_close(s, oldest);
    }
}

/* A place for that file; NULL: all are taken. */
static struct serving *serve_take_place(struct snapshots *s, uint32_t to, const struct snapshot_marked *m)
{
    struct serving *place = NULL;
    unsigned clients = 0;
    for (size_t i = 0; i < SNAPSHOT_SERVED_MAX; i++) {
        struct serving *v = &s->served[i];
        clients += v->to == s->node->config.self;
        place = v->to == 0 ? v : place;
    }
    if (place == NULL || (to == s->node->config.self && clients >= SNAPSHOT_READ_MAX)) {
        return NULL;
    }
    *place =
        (struct serving){.to = to, .question = {.id = m->id, .hash = m->words.hash}, .bytes = m->words.bytes};
    return place;
}

/* A place for a file that is fetched from now on; NULL: all are taken, or there is no such file (answered).
 */
static struct serving *serve_open(struct snapshots *s, uint32_t to, const struct snapshot_fetch *f)
{
    const struct snapshot_marked *m = snapshots_marked(s, &f->id);
    if (m == NULL || m->words.hash != f->hash || f->id.index == 0 || f->offset >= m->words.bytes) {
        serve_refuse(s, to, f);
        return NULL;
    }
    return serve_take_place(s, to, m); /* asked again, until one is free */
}

static void serving_read(struct snapshots *s, struct serving *v)
{
    v->anew = v->question.offset == 0 && snapshots_marked(s, &v->question.id) != NULL;
    v->busy = true;
    snapshots_submit(s, &v->job, serving_read_work, serving_on_read);
}

/* With the next piece that a node waits for, if any. */
static void serving_go_on(struct snapshots *s, struct serving *v)
{
    uint32_t piece = s->node->config.piece_bytes;
    if (!v->busy && v->sent < v->wanted) {
        v->question.offset = v->sent;
        v->question.length = v->wanted - v->sent < piece ? (uint32_t)(v->wanted - v->sent) : piece;
        serving_read(s, v);
    }
}

void serve_fetch(struct snapshots *s, uint32_t from, const struct snapshot_fetch *f, uint64_t now_ms)
{
    struct replica *r = node_replica(s->node, f->id.group);
    if (r == NULL || replica_in_doubt(r)) {
        serve_refuse(s, from, f); /* the file may be made of the state that is in doubt */
        return;
    }
    struct serving *v = serve_find(s, from, f);
    if (v == NULL) {
        v = serve_open(s, from, f);
    }
    if (v == NULL) {
        serve_make_room(s); /* it asks again */
        return;
    }
    if (f->offset >= v->bytes) { /* nothing could be read there, as if the file were damaged */
        return;
    }
    bool is_new = f->number == 0 || f->number != v->number;
    struct snapshot_marked *m = snapshots_marked(s, &f->id);
    if (is_new && m != NULL && (m->given & serving_bit(v)) != 0 && f->offset == 0) {
        m->given &= ~serving_bit(v);
        serve_again(s, m, from);
    }
    const struct map_replica *follower = map_replica_on(map_shard(node_map(s->node), f->id.group), from);
    if (follower != NULL) {
        group_note_fetch(replica_group(r), follower->id, f->id.index);
    }
    v->number = f->number;
    v->asked_ms = now_ms;
    v->sent = is_new || f->offset > v->sent ? f->offset : v->sent;
    v->wanted = f->length < v->bytes - f->offset ? f->offset + f->length : v->bytes;
    serving_go_on(s, v);
    serve_make_room(s);
}

/* ---- clients ------------------------------------------------------------------------------------------ */

/* Where clients read that file of a group; NULL: nowhere. */
static struct serving *serve_find_read(struct snapshots *s, uint32_t group, uint64_t file)
{
    for (size_t i = 0; i < SNAPSHOT_SERVED_MAX; i++) {
        struct serving *v = &s->served[i];
        if (v->to == s->node->config.self && v->question.id.group == group && v->question.hash == file) {
            return v;
        }
    }
    return NULL;
}

dkv_err serve_read(struct snapshots *s, struct snapshot_read *op, uint64_t now_ms)
{
    struct snapshot_marked *m = &s->marked[op->shard];
    uint64_t file = op->file == 0 ? m->words.hash : op->file;
    struct serving *v = serve_find_read(s, op->shard, file);
    if (op->file != 0 && op->file == m->words.hash && op->offset == 0 && !m->suspect) {
        serve_again(s, m, s->node->config.self); /* its name came with the first piece */
    }
    if (v == NULL && file != m->words.hash) {
        return DKV_NOT_FOUND;
    }
    if (op->offset >= (v == NULL ? m->words.bytes : v->bytes)) {
        return DKV_BAD_REQUEST;
    }
    if (v == NULL) {
        v = serve_take_place(s, s->node->config.self, m);
    }
    if (v == NULL || v->busy) {
        return DKV_MORE;
    }
    v->question.offset = op->offset;
    v->question.length = s->node->config.piece_bytes;
    v->reader = op;
    v->asked_ms = now_ms;
    serving_read(s, v);
    return DKV_OK;
}

void serve_forget(struct snapshots *s, uint32_t group)
{
    for (size_t i = 0; i < SNAPSHOT_SERVED_MAX; i++) {
        struct snapshot_read *op = s->served[i].reader;
        if (op != NULL && op->shard == group) {
            s->served[i].reader = NULL;
            op->cb(op, DKV_CANCELED);
        }
    }
}

bool serve_has(const struct snapshots *s, uint32_t group, uint64_t now_ms)
{
    for (size_t i = 0; i < SNAPSHOT_SERVED_MAX; i++) {
        const struct serving *v = &s->served[i];
        if (v->to != 0 && v->question.id.group == group && now_ms - v->asked_ms < SNAPSHOT_SERVE_IDLE_MS) {
            return true;
        }
    }
    return false;
}

void serve_turn(struct snapshots *s, uint64_t now_ms)
{
    for (size_t i = 0; i < SNAPSHOT_SERVED_MAX; i++) {
        struct serving *v = &s->served[i];
        serving_go_on(s, v);
        if (v->to != 0 && !v->busy && now_ms - v->asked_ms >= SNAPSHOT_SERVE_IDLE_MS) {
            serving_close(s, v);
        }
    }
}

uint64_t serve_deadline(const struct snapshots *s)
{
    uint64_t at = UINT64_MAX;
    for (size_t i = 0; i < SNAPSHOT_SERVED_MAX; i++) {
        const struct serving *v = &s->served[i];
        if (v->to != 0 && !v->busy) {
            at = deadline_earlier(at, v->asked_ms + SNAPSHOT_SERVE_IDLE_MS);
        }
    }
    return at;
}

void serve_end(struct snapshots *s)
{
    for (size_t i = 0; i < SNAPSHOT_SERVED_MAX; i++) {
        serving_close_work(&s->served[i].job.job);
        buf_fini(&s->served[i].data);
    }
}
