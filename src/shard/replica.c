/* replica.c - see replica.h.
 *
 * Happy path of a write, in steps:
 *   1. replica_write      the request joins the queue; a long copy of one that was proposed goes on at 4
 *   2. replica_turn       at the end of the turn all queued writes become one proposal; each gets an index,
 *                         and the log time of its command
 *   3. replica_drain      the entries go to the journal, the appends to the followers
 *   4. replica_on_apply   the majority has it: the state machine applies it and the request is answered
 *
 * What can go wrong: (1, 2) no leadership: DKV_NOT_LEADER, nothing happened; (2) its time is over:
 * DKV_TOO_LATE; too much in flight or too little written yet: it stays in the queue; (3, 4) leadership lost:
 * it waits until its index is applied, by whichever entry; (4) the turn has no more time: a later one has
 * (applying.h); deadline: before 2 DKV_UNAVAILABLE, after it DKV_UNKNOWN. */
#include "shard/replica.h"

#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "shard/applying.h"
#include "shard/node.h"
#include "shard/replica_internal.h"
#include "wal/journal.h"

#define CATCH_UP_ENTRIES 512u /* of one call, however quick they are */

/* ---- life --------------------------------------------------------------------------------------------- */

static bool replica_build(struct replica *r, const struct group_saved *saved, uint64_t now_ms)
{
    if (r->config.tap != NULL) {
        r->config.tap->start(r->config.tap->ctx, r->config.group.id, r->config.group.self, saved);
    }
    if (image_is_empty(&r->image) &&
        !image_new(&r->image, r->config.group.id, r->config.ring, r->config.map)) {
        return false;
    }
    ensure(image_index(&r->image) == saved->snapshot.index);
    r->group = group_new(&r->config.group, saved, now_ms);
    return r->group != NULL;
}

struct replica *replica_new(const struct replica_config *config, const struct group_saved *saved,
                            uint64_t now_ms)
{
    struct replica *r = mem_zalloc(1, sizeof *r);
    if (r == NULL) {
        return NULL;
    }
    r->config = *config;
    r->config.image = (struct image){0};
    r->image = config->image;
    r->changed = true;
    list_init(&r->queue);
    list_init(&r->proposed);
    list_init(&r->late);
    replica_init_reads(r);
    if (!replica_build(r, saved, now_ms)) {
        if (!image_is_empty(&config->image)) {
            r->image = (struct image){0}; /* stays the caller's */
        }
        replica_free(r);
        return NULL;
    }
    replica_drain(r, now_ms);
    r->is_started = true;
    return r;
}

void replica_free(struct replica *r)
{
    if (r == NULL) {
        return;
    }
    replica_fail_writes(&r->queue, DKV_CANCELED);
    replica_fail_writes(&r->proposed, DKV_UNKNOWN);
    replica_cancel_reads(r);
    replica_wake_watches(r, DKV_CANCELED);
    mem_free(r->watchers.row);
    group_free(r->group);
    image_free(&r->image);
    buf_fini(&r->scratch);
    mem_free(r);
}

/* Before anyone hears of the effect; batch: that of the journal which carries it, 0: none does. */
static void replica_tap(const struct replica *r, const struct effect *e, uint64_t batch)
{
    const struct node_tap *tap = r->config.tap;
    if (tap != NULL) {
        tap->effect(tap->ctx, r->config.group.id, r->config.group.self, e, batch);
    }
}

/* ---- applying ----------------------------------------------------------------------------------------- */

/* c: the entry's, if it is a command. */
static void replica_apply_to(struct image *image, uint64_t index, const struct command *c,
                             struct state_result *out)
{
    if (image->state != NULL && c != NULL) {
        state_apply(image->state, index, c, out);
        ensure(out->err != DKV_NO_MEMORY); /* a replica that fails alone has diverged */
    } else if (image->state != NULL) {
        state_skip(image->state, index);
    } else if (c != NULL) {
        meta_apply(image->meta, index, c, out);
    } else {
        meta_skip(image->meta, index);
    }
}

/* Longer than its bytes let expect. To read the clock for all would slow down plain writes. */
static bool replica_may_take_long(const struct replica *r, const struct command *c)
{
    bool is_plain =
        (c->op == COMMAND_PUT || c->op == COMMAND_DELETE) && !c->want_previous && c->token.len == 0;
    return !is_plain && r->image.state != NULL && r->is_started;
}

/* False: it has to wait for a later turn. from_ms: as for applying_has_time(). */
static bool replica_on_apply(struct replica *r, const struct effect *effect, uint64_t from_ms)
{
    const struct entry *e = &effect->apply.entry;
    uint64_t index = effect->apply.index;
    struct applying *a = r->config.applying;
    struct state_result result = {0};
    struct command c = {.op = 0};
    bool command = e->type == ENTRY_COMMAND;
    dkv_err err = command ? command_decode(e->data, &c) : DKV_OK;
    if (err != DKV_OK) { /* skipping it would let this replica diverge from those that can read it */
        group_pause_applying(r->group);
        r->config.on_unreadable(r->config.ctx, r, index, err);
        return false;
    }
    bool is_timed = command && replica_may_take_long(r, &c);
    if (is_timed && !applying_has_time(a, from_ms)) {
        group_pause_applying(r->group);
        return false;
    }
    replica_serve_watches(r); /* its events may push others out of the ring */
    replica_tap(r, effect, 0);
    uint64_t begun_ms = is_timed ? r->config.clock_ms(r->config.ctx) : 0;
    replica_apply_to(&r->image, index, command ? &c : NULL, &result);
    if (c.op == COMMAND_HASH || c.op == COMMAND_VERDICT) {
        r->config.on_check(r->config.ctx, r, index, &c);
    }
    journal_set_commit(r->config.journal, r->config.group.id, index);
    replica_answer_writes(r, index, e->term, &result);
    if (r->image.state != NULL) {
        state_end_result(r->image.state);
    }
    if (is_timed) {
        a->spent_ms += r->config.clock_ms(r->config.ctx) - begun_ms + a->extra_ms;
    }
    return true;
}

dkv_err replica_catch_up(const struct replica *r, struct image *image, uint64_t least)
{
    uint64_t begun_ms = r->config.clock_ms(r->config.ctx);
    uint64_t applied = image_index(&r->image);
    uint64_t index = image_index(image);
    for (uint64_t i = 0; index < applied; i++) {
        bool late = i >= CATCH_UP_ENTRIES || r->config.clock_ms(r->config.ctx) > begun_ms;
        if (late && i >= least) {
            return DKV_MORE;
        }
        const struct entry *e = group_entry(r->group, ++index);
        struct state_result result;
        struct command c;
        if (e == NULL) {
            return DKV_NOT_FOUND;
        }
        dkv_err err = e->type == ENTRY_COMMAND ? command_decode(e->data, &c) : DKV_OK;
        ensure(err == DKV_OK); /* the replica has applied it */
        replica_apply_to(image, index, e->type == ENTRY_COMMAND ? &c : NULL, &result);
    }
    return DKV_OK;
}

void replica_carry(struct replica *r)
{
    const struct group_status *s = &r->status;
    uint64_t from = s->snapshot == 0 && s->applied <= 1 ? 0 : s->applied; /* of entry 1 alone there is none */
    size_t n = (size_t)(s->last - from);
    if (s->snapshot != from || s->stored != s->last || n == 0) {
        return;
    }
    struct entry *entries = mem_alloc(n * sizeof *entries);
    for (size_t i = 0; i < n && entries != NULL; i++) {
        entries[i] = *group_entry(r->group, from + 1 + i);
    }
    bool carried =
        entries != NULL && journal_carry_entries(r->config.journal, r->config.group.id, from + 1, entries, n);
    mem_free(entries);
    log_debug("event=entries_carried shard=%u first=%llu n=%zu done=%d", r->config.group.id,
              (unsigned long long)from + 1, n, carried);
}

/* ---- quarantine --------------------------------------------------------------------------------------- */

void replica_refuse(struct replica *r)
{
    replica_fail_writes(&r->queue, DKV_NOT_LEADER);
    replica_refuse_reads(r);
}

void replica_set_doubt(struct replica *r, bool doubt)
{
    r->doubt = doubt;
    replica_stir(r);
    if (doubt) {
        replica_refuse(r);
        replica_wake_watches(r, DKV_OK); /* they look elsewhere */
    }
}

bool replica_in_doubt(const struct replica *r)
{
    return r->doubt;
}

void replica_exchange(struct replica *r, struct image *image)
{
    ensure(image_index(image) == image_index(&r->image));
    struct image former = r->image;
    r->image = *image;
    *image = former;
    r->changed = true;
    replica_stir(r);
}

/* ---- leadership --------------------------------------------------------------------------------------- */

static void replica_write_map(struct replica *r, uint64_t now_ms)
{
    struct command c = {.version = 1,
                        .op = COMMAND_MAP,
                        .log_time = image_log_time(&r->image),
                        .value = meta_map(r->image.meta)};
    uint64_t index;
    buf_reset(&r->scratch);
    command_encode(&c, &r->scratch);
    struct slice data = buf_slice(&r->scratch);
    /* Refused only when leadership is going already; the next leader does it. */
    dkv_err err = group_propose(r->group, now_ms, &data, 1, &index);
    log_debug("event=map_written err=\"%s\"", err_text(err));
}

static void replica_on_role(struct replica *r, uint64_t now_ms)
{
    struct group_status was = r->status;
    group_status(r->group, &r->status);
    const struct group_status *is = &r->status;
    if (is->role != was.role || is->term != was.term || is->leader != was.leader) {
        r->told = 0; /* the next leader goes on from the log, which may be far behind that */
        replica_requeue_reads(r);
    }
    if (is->role != ROLE_LEADER && was.role == ROLE_LEADER) {
        log_info("event=leader_lost shard=%u term=%llu", r->config.group.id, (unsigned long long)is->term);
    }
    if (is->role != ROLE_LEADER && is->leader != 0) {
        replica_fail_writes(&r->queue, DKV_NOT_LEADER);
    }
    if (is->ready && (!was.ready || was.term != is->term)) {
        r->overdue = 0;
        r->leads_since_ms = now_ms;
        r->leads_from = image_log_time(&r->image);
        log_info("event=leader shard=%u term=%llu index=%llu", r->config.group.id,
                 (unsigned long long)is->term, (unsigned long long)is->applied);
        if (r->image.meta != NULL && !meta_is_written(r->image.meta)) {
            replica_write_map(r, now_ms);
        }
    }
    r->config.on_role(r->config.ctx, r);
}

/* The received snapshot's state takes the place of what there was. */
static void replica_on_install(struct replica *r, uint64_t index, uint64_t term)
{
    ensure(r->installing != NULL && image_index(r->installing) == index);
    struct journal_mark mark = {.index = index, .term = term, .anew = true};
    struct image former = r->image;
    r->image = *r->installing;
    *r->installing = former;
    r->unsaved = journal_put_mark(r->config.journal, r->config.group.id, &mark);
    r->installed = r->unsaved;
    group_saved_in(r->group, r->unsaved);
    /* Whether the entries at their indexes were theirs, the snapshot does not say. */
    struct link unknown;
    list_init(&unknown);
    while (!list_empty(&r->proposed) &&
           CONTAINER(r->proposed.next, struct replica_write, link)->index <= index) {
        list_push(&unknown, list_pop(&r->proposed));
    }
    replica_fail_writes(&unknown, DKV_UNKNOWN);
}

/* Carry out one effect; returns whether the state has changed. */
static bool replica_carry_out(struct replica *r, uint64_t now_ms, const struct effect *e, uint64_t from_ms)
{
    struct journal *j = r->config.journal;
    uint32_t id = r->config.group.id;
    switch (e->kind) {
    case EFFECT_VOTE:
        r->unsaved = journal_put_vote(j, id, e->vote.term, e->vote.vote);
        group_saved_in(r->group, r->unsaved);
        replica_tap(r, e, r->unsaved);
        return false;
    case EFFECT_ENTRIES:
        r->unsaved = journal_put_entries(j, id, e->entries.first, e->entries.entries, e->entries.n);
        group_saved_in(r->group, r->unsaved);
        replica_tap(r, e, r->unsaved);
        return false;
    case EFFECT_SEND:
        replica_tap(r, e, 0);
        r->config.send(r->config.ctx, r, e->send.to, e->send.body, e->send.urgent);
        return false;
    case EFFECT_APPLY:
        return replica_on_apply(r, e, from_ms);
    case EFFECT_INSTALL:
        replica_on_install(r, e->install.index, e->install.term);
        replica_tap(r, e, r->unsaved);
        return true;
    case EFFECT_ROLE:
        replica_tap(r, e, 0);
        replica_on_role(r, now_ms);
        return false;
    }
    return false;
}

void replica_stir(struct replica *r)
{
    r->config.on_event(r->config.ctx, r);
}

/* Carry out everything the group asks for, in order. */
void replica_drain(struct replica *r, uint64_t now_ms)
{
    const struct node_tap *tap = r->config.tap;
    uint64_t from_ms = r->config.applying->spent_ms;
    bool applied = false;
    struct effect e;
    replica_stir(r);
    while (group_next(r->group, &e)) {
        applied |= replica_carry_out(r, now_ms, &e, from_ms);
    }
    if (applied) {
        r->changed = true;
        replica_serve_reads(r);
        replica_serve_watches(r);
    }
    r->status = *group_settled(r->group);
    if (tap != NULL) {
        tap->status(tap->ctx, r->config.group.id, r->config.group.self, r->group);
    }
}

void replica_resume(struct replica *r, uint64_t now_ms)
{
    if (r->status.paused) {
        group_resume_applying(r->group);
        replica_drain(r, now_ms);
    }
}

bool replica_is_choked(const struct replica *r)
{
    if (r->status.paused && r->status.last - r->status.applied > APPLY_CHOKED_ENTRIES) {
        return true;
    }
    size_t most = r->config.backlog_bytes * (r->status.role == ROLE_LEADER ? 1 : 2);
    return r->unsaved != 0 && journal_backlog(r->config.journal) >= most;
}

void replica_prefetch(const struct replica *r)
{
    mem_prefetch(r, offsetof(struct replica, round));
}

void replica_receive(struct replica *r, uint64_t now_ms, const struct message *m)
{
    group_receive(r->group, now_ms, m);
    replica_drain(r, now_ms);
}

void replica_durable(struct replica *r, uint64_t now_ms, uint64_t batch)
{
    if (r->unsaved == 0) {
        return;
    }
    if (batch >= r->unsaved) {
        r->unsaved = 0;
    }
    group_durable(r->group, now_ms, batch);
    replica_drain(r, now_ms);
}

bool replica_install(struct replica *r, uint64_t now_ms, const struct message *m, struct image *image,
                     uint64_t *batch)
{
    r->installing = image;
    r->installed = 0;
    replica_receive(r, now_ms, m);
    r->installing = NULL;
    *batch = r->installed;
    return r->installed != 0;
}

void replica_snapshot_taken(struct replica *r, uint64_t now_ms, const struct group_snapshot *s,
                            uint64_t trailing)
{
    group_snapshot_taken(r->group, now_ms, s, trailing);
    replica_drain(r, now_ms);
}

void replica_leader_died(struct replica *r, uint64_t now_ms, uint64_t leader)
{
    group_leader_died(r->group, now_ms, leader);
    replica_drain(r, now_ms);
}

void replica_release(struct replica *r, uint64_t now_ms, uint64_t to)
{
    group_release(r->group, now_ms, to);
    replica_drain(r, now_ms);
}

void replica_tick(struct replica *r, uint64_t now_ms)
{
    group_tick(r->group, now_ms);
    replica_drain(r, now_ms);
}

uint64_t replica_deadline(const struct replica *r)
{
    return deadline_earlier(group_deadline(r->group), replica_expiry_deadline(r));
}

dkv_err replica_transfer(struct replica *r, uint64_t now_ms, uint64_t to)
{
    dkv_err err = group_transfer(r->group, now_ms, to);
    replica_drain(r, now_ms);
    return err;
}

void replica_change(struct replica *r, uint64_t now_ms, const struct members *members)
{
    dkv_err err = group_change(r->group, now_ms, members);
    if (err == DKV_OK) {
        log_info("event=members shard=%u voters=%zu members=%zu epoch=%llu", r->config.group.id,
                 members_voters(members), members->n, (unsigned long long)members->epoch);
    } else {
        log_debug("event=members shard=%u err=\"%s\"", r->config.group.id, err_text(err));
    }
    replica_drain(r, now_ms);
}

/* ---- deadlines ---------------------------------------------------------------------------------------- */

void replica_sweep(struct replica *r, uint64_t now_ms)
{
    replica_sweep_writes(r, now_ms);
    replica_sweep_reads(r, now_ms);
}

bool replica_is_waiting(const struct replica *r)
{
    return !list_empty(&r->queue) || !list_empty(&r->proposed) || replica_has_reads(r);
}

bool replica_is_at_rest(const struct replica *r)
{
    return r->unsaved == 0 && !replica_is_waiting(r);
}

/* ---- what it is --------------------------------------------------------------------------------------- */

uint32_t replica_shard(const struct replica *r)
{
    return r->config.group.id;
}

uint64_t replica_self(const struct replica *r)
{
    return r->config.group.self;
}

const struct group_status *replica_status(const struct replica *r)
{
    return &r->status;
}

struct group *replica_group(struct replica *r)
{
    return r->group;
}

struct state *replica_state(struct replica *r)
{
    return r->image.state;
}

uint64_t replica_leads_since(const struct replica *r)
{
    return r->leads_since_ms;
}

bool replica_votes(const struct replica *r)
{
    struct members members;
    uint64_t index = 0;
    (void)group_members(r->group, &members, &index); /* a change may be on its way */
    const struct member *self = members_find(&members, replica_self(r));
    return self != NULL && self->role == MEMBER_VOTER;
}

uint64_t replica_memory(const struct replica *r)
{
    return group_log_bytes(r->group) + r->memory;
}

struct meta *replica_meta(struct replica *r)
{
    return r->image.meta;
}

struct image *replica_image(struct replica *r)
{
    return &r->image;
}
