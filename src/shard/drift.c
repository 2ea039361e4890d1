/* drift.c - see drift.h: checks, from the entry that asks for one to the comparison with the verdict. What
 * follows from a doubt is in drift_doubt.c. */
#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "shard/drift_internal.h"

#define DRIFT_LOOK_MS_MAX 1000u /* how often, at least, the leader looks for a check that is due */

struct drift *drift_of(const struct drifts *d, uint32_t group)
{
    const struct seat *seat = node_seat(d->node, group);
    return seat == NULL ? NULL : &d->at[seat - d->node->seats];
}

struct replica *drift_replica(const struct drift *d)
{
    return d->all->node->seats[d - d->all->at].replica;
}

/* It has something to do. */
static void drift_stir(struct drift *d)
{
    if (list_empty(&d->busy)) {
        list_push(&d->all->busy, &d->busy);
    }
}

static bool drift_is_at_rest(const struct drift *d)
{
    return d->view_state == DRIFT_NO_VIEW && d->doubt == 0 && !d->writing && !d->count &&
           d->report_ms == UINT64_MAX && d->late_ms == UINT64_MAX;
}

static void drift_move(struct drift *d, enum drift_view to)
{
    static const unsigned next[DRIFT_VIEWS] = {
        [DRIFT_NO_VIEW] = BIT(DRIFT_FROZEN),
        [DRIFT_FROZEN] = BIT(DRIFT_HASHING) | BIT(DRIFT_CLOSING),
        [DRIFT_HASHING] = BIT(DRIFT_CLOSING),
        [DRIFT_CLOSING] = BIT(DRIFT_NO_VIEW),
    };
    ensure(next[d->view_state] & BIT(to));
    d->view_state = to;
}

/* ---- life --------------------------------------------------------------------------------------------- */

struct drifts *drifts_new(struct node *n)
{
    struct drifts *d = mem_zalloc(1, sizeof *d);
    if (d == NULL) {
        return NULL;
    }
    d->node = n;
    d->n = n->seat_count;
    list_init(&d->busy);
    d->at = mem_zalloc(d->n, sizeof *d->at);
    if (d->at == NULL && d->n > 0) {
        drifts_free(d);
        return NULL;
    }
    for (uint32_t i = 0; i < d->n; i++) {
        d->at[i].all = d;
        d->at[i].group = n->seats[i].shard;
        d->at[i].late_ms = UINT64_MAX;
        d->at[i].report_ms = UINT64_MAX;
    }
    return d;
}

void drifts_free(struct drifts *d)
{
    for (uint32_t i = 0; d != NULL && i < d->n; i++) {
        buf_fini(&d->at[i].value);
    }
    if (d != NULL) {
        mem_free(d->at);
        mem_free(d);
    }
}

dkv_err drift_replay_note(struct drifts *d, uint32_t key, struct slice value)
{
    struct drift *one = drift_of(d, key - DRIFT_NOTE_KEYS);
    uint64_t doubt = 0;
    if (key - DRIFT_NOTE_KEYS >= SHARDS_MAX || drift_note_decode(value, &doubt) != DKV_OK) {
        return DKV_CORRUPT;
    }
    if (one != NULL) {
        one->doubt = doubt;
        drift_stir(one);
    }
    return DKV_OK;
}

/* ---- the view and its hash ---------------------------------------------------------------------------- */

static bool drift_close_some(struct drift *d)
{
    if (!state_view_close(d->view)) {
        return false;
    }
    d->view = NULL;
    drift_move(d, DRIFT_NO_VIEW);
    return true;
}

/* One that still waits for its job is of an older entry, which nobody will judge any more. */
static void drift_freeze(struct drift *d, struct replica *r, uint64_t index)
{
    if (d->view_state == DRIFT_FROZEN) {
        drift_move(d, DRIFT_CLOSING);
        while (!drift_close_some(d)) {
        }
    }
    struct state *state = replica_state(r);
    if (d->view_state != DRIFT_NO_VIEW || state == NULL ||
        fetch_has(&d->all->node->snapshots->fetch, d->group)) {
        return; /* no answer this time */
    }
    d->view = state_view_open(state);
    if (d->view != NULL) {
        d->view_index = index;
        drift_move(d, DRIFT_FROZEN);
    }
}

static void drift_hash_work(struct job *job)
{
    struct drift *d = CONTAINER(CONTAINER(job, struct snapshot_job, job), struct drift, job);
    d->view_hash = state_view_hash(d->view);
}

static void drift_compare(struct drift *d, struct replica *r)
{
    d->report_ms = UINT64_MAX;
    d->late_ms = UINT64_MAX;
    d->status.undecided = false;
    if (d->hash != d->verdict) {
        d->all->counts.differs++;
        drift_doubt(d, r, d->verdict_index);
        return;
    }
    d->all->counts.equal++;
    d->is_copy = false;
    d->status.checked = d->index;
    d->status.hash = d->hash;
    log_debug("event=drift_checked shard=%u index=%llu hash=%016llx", d->group, (unsigned long long)d->index,
              (unsigned long long)d->hash);
}

static void drift_on_hashed(struct snapshot_job *j)
{
    struct drift *d = CONTAINER(j, struct drift, job);
    struct replica *r = drift_replica(d);
    drift_move(d, DRIFT_CLOSING);
    if (r == NULL || d->doubt != 0 || d->view_index != d->index) {
        return;
    }
    d->hashed = true;
    d->hash = d->view_hash;
    d->report_ms = 0;
    d->count = true;
    drift_vote(&d->votes, replica_self(r), d->hash);
    if (d->judged) {
        drift_compare(d, r);
    }
}

/* One view is read at a time. */
static bool drifts_hash(const struct drifts *all)
{
    for (struct link *item = all->busy.next; item != &all->busy; item = item->next) {
        if (CONTAINER(item, struct drift, busy)->view_state == DRIFT_HASHING) {
            return true;
        }
    }
    return false;
}

static void drift_turn_view(struct drift *d)
{
    if (d->view_state == DRIFT_CLOSING) {
        drift_close_some(d);
    } else if (d->view_state == DRIFT_FROZEN && !drifts_hash(d->all)) {
        drift_move(d, DRIFT_HASHING);
        snapshots_submit(d->all->node->snapshots, &d->job, drift_hash_work, drift_on_hashed);
    }
}

bool drift_lets_go(const struct drifts *d, uint32_t group)
{
    const struct drift *one = drift_of(d, group);
    return one == NULL || one->view_state == DRIFT_NO_VIEW;
}

/* ---- entries ------------------------------------------------------------------------------------------ */

static void drift_on_check(struct drift *d, struct replica *r, uint64_t index)
{
    uint64_t now_ms = node_now(d->all->node);
    uint64_t interval = d->all->node->config.drift_check_ms;
    d->due_ms = now_ms + interval;
    if (d->doubt != 0) {
        return;
    }
    d->index = index;
    d->hashed = false;
    d->judged = false;
    d->votes = (struct drift_votes){.n = 0};
    d->count = false;
    d->late_ms = now_ms + (interval < DRIFT_LATE_MS ? DRIFT_LATE_MS : DRIFT_LATE_MS_MAX);
    d->report_ms = UINT64_MAX;
    drift_freeze(d, r, index);
}

static void drift_on_verdict(struct drift *d, struct replica *r, uint64_t index, struct slice value)
{
    struct drift_verdict v;
    if (drift_verdict_decode(value, &v) != DKV_OK) {
        log_warn("event=drift_verdict_unreadable shard=%u index=%llu", d->group, (unsigned long long)index);
        return; /* alike at every replica */
    }
    if (v.index != d->index || d->doubt != 0) {
        return;
    }
    d->judged = true;
    d->verdict = v.hash;
    d->verdict_index = index;
    d->count = false;
    if (d->hashed) {
        drift_compare(d, r);
    }
}

void drift_applied(struct drifts *d, struct replica *r, uint64_t index, const struct command *c)
{
    struct drift *one = drift_of(d, replica_shard(r));
    if (one == NULL) {
        return;
    }
    drift_stir(one);
    if (c->op == COMMAND_HASH) {
        drift_on_check(one, r, index);
    } else if (c->op == COMMAND_VERDICT) {
        drift_on_verdict(one, r, index, c->value);
    }
}

/* ---- reports ------------------------------------------------------------------------------------------ */

static void drift_tell(struct drift *d, struct replica *r, uint64_t now_ms)
{
    struct node *n = d->all->node;
    uint32_t leader = node_leader(n, d->group);
    struct buf body = {0};
    struct drift_report report = {
        .group = d->group, .replica = replica_self(r), .index = d->index, .hash = d->hash};
    d->report_ms = now_ms + DRIFT_REPEAT_MS;
    if (leader == 0 || leader == n->config.self) {
        return;
    }
    drift_report_encode(&report, &body);
    node_send(n, leader, (struct frame){.kind = FRAME_HASH}, &body, true); /* lost: said again */
}

void drift_on_hash(struct drifts *d, uint32_t from, struct slice body)
{
    struct drift_report report;
    if (drift_report_decode(body, &report) != DKV_OK) {
        peers_note_bad_frame(d->node->peers, from, "hash");
        return;
    }
    struct drift *one = drift_of(d, report.group);
    if (one != NULL && one->doubt == 0 && report.index == one->index &&
        node_hosts(d->node, from, report.group, report.replica)) {
        drift_vote(&one->votes, report.replica, report.hash);
        one->count = true;
        drift_stir(one);
    }
}

/* ---- as leader ---------------------------------------------------------------------------------------- */

static bool drift_leads(const struct drift *d, const struct replica *r)
{
    const struct group_status *s = replica_status(r);
    return s->ready && !s->transferring && d->doubt == 0;
}

/* A verdict that failed is proposed again with the next report. The last try is the one that is under way
 * when the check becomes late, else one that begins then. */
static void drift_on_written(struct replica_write *op, dkv_err err)
{
    struct drift *d = CONTAINER(op, struct drift, write);
    d->writing = false;
    if (err != DKV_OK) {
        log_debug("event=drift_entry shard=%u err=\"%s\"", d->group, err_text(err));
        d->due_ms = node_now(d->all->node) + DRIFT_REPEAT_MS;
    }
}

void drift_propose(struct drift *d, enum command_op op, uint64_t now_ms)
{
    struct node *n = d->all->node;
    if (d->writing) {
        return;
    }
    d->writing = true;
    drift_stir(d);
    d->write = (struct replica_write){
        .command = {.op = op, .value = op == COMMAND_VERDICT ? buf_slice(&d->value) : (struct slice){0}},
        .queue_deadline_ms = now_ms + n->config.election_ms,
        .deadline_ms = now_ms + 2 * n->config.election_ms,
        .cb = drift_on_written,
    };
    replica_write(drift_replica(d), &d->write);
    n->deadline_ms = 0;
}

static void drift_alarm(struct drift *d)
{
    d->status.undecided = true;
    d->all->counts.undecided++;
    log_warn(
        "event=drift_undecided shard=%u index=%llu answers=%zu reason=\"the states of the replicas differ "
        "and no majority of them is equal\"",
        d->group, (unsigned long long)d->index, d->votes.n);
}

/* Is there something to count, or is the patience at its end? */
static bool drift_counts(const struct drift *d, const struct replica *r, uint64_t now_ms)
{
    return !d->judged && !d->writing && d->index != 0 && drift_leads(d, r) &&
           (d->count || now_ms >= d->late_ms);
}

static void drift_judge(struct drift *d, struct replica *r, uint64_t now_ms)
{
    uint64_t voters[REPLICAS_MAX];
    struct drift_verdict verdict = {.index = d->index};
    size_t n = group_voters(replica_group(r), voters);
    bool late = now_ms >= d->late_ms;
    d->count = false;
    switch (drift_count(&d->votes, voters, n, late, &verdict.hash)) {
    case DRIFT_OPEN:
    case DRIFT_SILENT:
        break;
    case DRIFT_SPLIT:
        drift_alarm(d);
        late = true; /* nothing more will come of it */
        break;
    case DRIFT_AGREED:
        buf_reset(&d->value);
        drift_verdict_encode(&verdict, &d->value);
        if (buf_ok(&d->value)) {
            drift_propose(d, COMMAND_VERDICT, now_ms);
        }
        break;
    }
    if (late) {
        d->late_ms = UINT64_MAX;
    }
}

static bool drift_is_open(const struct drift *d)
{
    return d->writing || (d->index != 0 && !d->judged && d->late_ms != UINT64_MAX);
}

/* It could only agree with itself. */
static bool drift_is_alone(struct replica *r)
{
    uint64_t voters[REPLICAS_MAX];
    return group_voters(replica_group(r), voters) < 2;
}

/* The shard led here that waits longest for its check; NULL: none is due, or another one is on its way, or
 * disk and memory have other things to do. */
static struct drift *drifts_find_due(const struct drifts *all, uint64_t now_ms)
{
    const struct snapshots *s = all->node->snapshots;
    struct drift *due = NULL;
    if (take_is_writing(s) || s->fetch.state != FETCH_IDLE) {
        return NULL;
    }
    for (uint32_t i = 0; i < all->n; i++) {
        struct drift *d = &all->at[i];
        struct replica *r = drift_replica(d);
        if (r == NULL || d->group == META_GROUP || !drift_leads(d, r) || drift_is_alone(r)) {
            continue;
        }
        if (drift_is_open(d)) {
            return NULL;
        }
        d->due_ms = d->due_ms == 0 ? now_ms + all->node->config.drift_check_ms : d->due_ms;
        if (now_ms >= d->due_ms && (due == NULL || d->due_ms < due->due_ms)) {
            due = d;
        }
    }
    return due;
}

static void drifts_look(struct drifts *all, uint64_t now_ms)
{
    uint64_t interval = all->node->config.drift_check_ms;
    uint64_t every = interval / 8 < DRIFT_LOOK_MS_MAX ? interval / 8 + 1 : DRIFT_LOOK_MS_MAX;
    if (interval == 0 || now_ms < all->look_ms) {
        return;
    }
    all->look_ms = now_ms + every;
    if (node_level(all->node) < MAP_LEVEL_COMMANDS_2) {
        return; /* an older program could not apply the entry */
    }
    struct drift *due = drifts_find_due(all, now_ms);
    if (due != NULL) {
        drift_propose(due, COMMAND_HASH, now_ms);
    }
}

/* ---- turns -------------------------------------------------------------------------------------------- */

static void drift_turn(struct drift *d, struct replica *r, uint64_t now_ms)
{
    if (d->doubt != 0) {
        doubt_turn(d, r, now_ms);
        return;
    }
    if (now_ms >= d->report_ms) {
        drift_tell(d, r, now_ms);
    }
    if (drift_counts(d, r, now_ms)) {
        drift_judge(d, r, now_ms);
    } else if (now_ms >= d->late_ms) {
        d->late_ms = UINT64_MAX;
    }
    if (d->late_ms == UINT64_MAX) {
        d->report_ms = UINT64_MAX;
    }
}

void drifts_turn(struct drifts *all, uint64_t now_ms)
{
    struct link *next;
    for (struct link *item = all->busy.next; item != &all->busy; item = next) {
        struct drift *d = CONTAINER(item, struct drift, busy);
        struct replica *r = drift_replica(d);
        drift_turn_view(d);
        if (r != NULL) {
            drift_turn(d, r, now_ms);
        }
        next = item->next;
        if (drift_is_at_rest(d)) {
            list_remove(item);
        }
    }
    drifts_look(all, now_ms);
}

static uint64_t drift_deadline(const struct drift *d, const struct replica *r, bool hashing)
{
    if (d->view_state == DRIFT_CLOSING || (d->view_state == DRIFT_FROZEN && !hashing)) {
        return 0;
    }
    if (r == NULL) {
        return UINT64_MAX;
    }
    if (d->doubt != 0) {
        return doubt_deadline(d);
    }
    return drift_counts(d, r, 0) ? 0 : deadline_earlier(d->report_ms, d->writing ? UINT64_MAX : d->late_ms);
}

uint64_t drifts_deadline(const struct drifts *all)
{
    uint64_t at = all->node->config.drift_check_ms == 0 ? UINT64_MAX : all->look_ms;
    bool hashing = drifts_hash(all);
    for (struct link *item = all->busy.next; item != &all->busy; item = item->next) {
        const struct drift *d = CONTAINER(item, struct drift, busy);
        at = deadline_earlier(at, drift_deadline(d, drift_replica(d), hashing));
    }
    return at;
}

void drift_status(const struct drifts *d, uint32_t group, struct drift_status *out)
{
    const struct drift *one = drift_of(d, group);
    *out = (struct drift_status){.in_doubt = false};
    if (one != NULL) {
        *out = one->status;
    }
}

/* ---- the end ------------------------------------------------------------------------------------------ */

void drift_forget(struct drifts *d, struct replica *r)
{
    struct drift *one = drift_of(d, replica_shard(r));
    if (one != NULL && one->view_state != DRIFT_NO_VIEW && !image_is_empty(replica_image(r))) {
        one->orphan = *replica_image(r);
        *replica_image(r) = (struct image){0};
    }
}

void drifts_end(struct drifts *all)
{
    for (uint32_t i = 0; i < all->n; i++) {
        struct drift *d = &all->at[i];
        if (d->view_state == DRIFT_FROZEN) {
            drift_move(d, DRIFT_CLOSING);
        }
        while (d->view_state == DRIFT_CLOSING && !drift_close_some(d)) {
        }
        ensure(d->view_state == DRIFT_NO_VIEW);
        image_free(&d->orphan);
    }
}
