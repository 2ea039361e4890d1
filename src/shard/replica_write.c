/* replica_write.c - writes of a replica: queue, proposal, answer, deadline (replica.h); and the leader's own:
 * what is due goes.
 *
 * Log time goes on with the leader's monotonic clock from where it stood when its leadership became ready. No
 * wall clock has a part in it, and the clocks of two nodes are never compared; time without a leader does not
 * count. */
#include "base/deadline.h"
#include "base/limits.h"
#include "shard/replica_internal.h"
#include "topo/map.h"
#include "topo/ring.h"

#define PROPOSE_MAX 256u /* commands of one group_propose */

/* A shard is slow while a write has waited so long for its entry. Senders wait longer before they repeat. */
#define SLOW_MS 250u

/* A short write's first copy is looked for among so many of the oldest: as many as long entries can be
 * in flight, so that a flood of short writes to a slow shard costs each no more. */
#define SEARCH_MAX (GROUP_INFLIGHT_BYTES / SHORT_BYTES)

/* Entries that expire keys: one at a time, as long as that keeps up. While there is more to do a pause
 * follows each, in which the loop serves others; else an interval, whose expiries share one entry. Measured
 * with scripts/expire-many: with entries of 256 keys, each 20 ms, the writes of that second took twice as
 * long at the median. */
#define EXPIRE_PAUSE_MS    1u
#define EXPIRE_LEAST_MS    5u  /* the interval */
#define EXPIRE_MOST_MS     25u /* half of the time in which a key is to be proposed once it is due */
#define EXPIRE_RATE        4u  /* between these two, so many entries a ms of all shards together */
#define EXPIRE_LATE_MS     50u /* one entry more at a time for each so many ms that a backlog is late, */
#define EXPIRE_ENTRIES_MAX 64u /* and so many more at most */
#define NOTE_TIME_LEAST_MS 1000u
#define NOTE_TIME_MOST_MS  3600000u
#define EXPIRE_WAIT_MS     1000u /* one that is not applied by then is forgotten, and another one proposed */

void replica_fail_writes(struct link *list, dkv_err err)
{
    struct link failed;
    struct link *item;
    list_detach(list, &failed);
    while ((item = list_pop(&failed)) != NULL) {
        struct replica_write *op = CONTAINER(item, struct replica_write, link);
        op->cb(op, err);
    }
}

/* Answer the writes that wait for this index: more than one when copies have joined, or leadership was lost
 * and regained in between. Only now that another's entry is applied there is a write certain not to have
 * been. A refusal that the shard may not remember says nothing of later copies, so it is not "repeated". */
void replica_answer_writes(struct replica *r, uint64_t index, uint64_t term,
                           const struct state_result *result)
{
    while (!list_empty(&r->proposed)) {
        struct replica_write *op = CONTAINER(r->proposed.next, struct replica_write, link);
        ensure(op->index >= index);
        if (op->index > index) {
            return;
        }
        list_remove(&op->link);
        op->result = *result;
        op->result.repeated = result->repeated || (op->has_joined && write_is_settled(result->err));
        op->log_time = image_log_time(&r->image);
        op->cb(op, op->term != term ? DKV_UNAVAILABLE : r->doubt ? DKV_UNKNOWN : DKV_OK);
    }
}

/* What is short shrinks with the backlog of tests. */
static bool replica_is_long(const struct replica *r, const struct command *c)
{
    return c->value.len > r->config.backlog_bytes / (JOURNAL_BACKLOG_BYTES / SHORT_BYTES);
}

/* Copies come when answers are slow, and logging them would make those slower still. While they are not, a
 * short one costs less than to search for the first copy of every write. */
static bool replica_may_spare(const struct replica *r, const struct command *c)
{
    return (r->is_slow || replica_is_long(r, c)) && write_id_is_set(&c->id) && !r->doubt;
}

bool replica_recall(const struct replica *r, struct replica_write *op, uint64_t now_ms)
{
    if (!replica_may_spare(r, &op->command) ||
        !state_recall(r->image.state, &op->command.id, replica_log_now(r, now_ms), &op->result)) {
        return false;
    }
    op->index = image_index(&r->image);
    op->log_time = image_log_time(&r->image);
    return true;
}

/* An entry of an earlier term may be gone, and its index not be reached for long. */
static struct replica_write *replica_find_copy(const struct replica *r, const struct command *c)
{
    if (!replica_may_spare(r, c)) {
        return NULL;
    }
    size_t left = replica_is_long(r, c) ? SIZE_MAX : SEARCH_MAX;
    for (struct link *item = r->proposed.next; item != &r->proposed && left > 0; item = item->next, left--) {
        struct replica_write *op = CONTAINER(item, struct replica_write, link);
        if (op->command.id.sequence == c->id.sequence && op->term == r->status.term &&
            memcmp(op->command.id.client, c->id.client, sizeof c->id.client) == 0) {
            return op;
        }
    }
    return NULL;
}

/* When it is given up, unless it is proposed or answered before. Being proposed makes that no earlier. */
static uint64_t replica_write_deadline(const struct replica_write *op)
{
    return op->index == 0 ? deadline_earlier(op->queue_deadline_ms, op->deadline_ms) : op->deadline_ms;
}

/* A new write takes its place in front of that link, in the queue or among the proposed. */
static void replica_enlist(struct replica *r, struct link *place, struct replica_write *op)
{
    r->earliest_ms = deadline_earlier(r->earliest_ms, replica_write_deadline(op));
    list_push(place, &op->link);
    replica_stir(r);
}

void replica_write(struct replica *r, struct replica_write *op)
{
    struct replica_write *first = replica_find_copy(r, &op->command);
    op->has_joined = first != NULL;
    op->index = 0;
    if (op->has_joined) {
        op->index = first->index;
        op->term = first->term;
        op->proposed_ms = first->proposed_ms;
    }
    replica_enlist(r, op->has_joined ? first->link.next : &r->queue, op);
}

void replica_set_level(struct replica *r, uint32_t level)
{
    r->level = level;
    replica_stir(r);
}

/* What a command that is proposed now is stamped with. The replica may lead. */
static uint64_t replica_stamp(const struct replica *r, uint64_t now_ms)
{
    return r->leads_from + (now_ms - r->leads_since_ms);
}

/* Whether log time has run so far ahead of the log that it may not be told. */
static bool replica_runs_ahead(const struct replica *r, uint64_t now_ms)
{
    return r->status.ready && replica_stamp(r, now_ms) > image_log_time(&r->image) + LOG_TIME_AHEAD_MS;
}

uint64_t replica_log_time(const struct replica *r, uint64_t now_ms)
{
    uint64_t applied = image_log_time(&r->image);
    if (!r->status.ready) {
        return applied;
    }
    return replica_runs_ahead(r, now_ms) ? applied + LOG_TIME_AHEAD_MS : replica_stamp(r, now_ms);
}

uint64_t replica_log_now(const struct replica *r, uint64_t now_ms)
{
    uint64_t applied = image_log_time(&r->image);
    uint64_t told = r->told == 0 ? 0 : r->told + (now_ms - r->told_ms);
    return r->status.ready ? replica_stamp(r, now_ms) : applied > told ? applied : told;
}

/* ---- which commands ------------------------------------------------------------------------------------ */

/* A command as it is proposed now. Group 0 keeps to version 1, which says all it has to say. */
static struct command replica_command(const struct replica *r, const struct replica_write *op,
                                      uint64_t log_time)
{
    struct command c = op->command;
    bool new_commands = r->level >= MAP_LEVEL_COMMANDS_2 && r->image.state != NULL;
    c.version = new_commands ? 2 : 1;
    c.log_time = log_time;
    return c;
}

/* Why a command may not be proposed now. Without its identity it could be applied twice: then rather not. */
static dkv_err replica_judge(const struct command *c)
{
    if (c->version < COMMAND_VERSION_MAX && c->version < command_version_of(c)) {
        return DKV_UNSUPPORTED;
    }
    if (!command_is_sound(c)) {
        return DKV_BAD_REQUEST;
    }
    if (!write_id_is_set(&c->id)) {
        return DKV_OK;
    }
    if (c->version < 2) {
        return DKV_UNAVAILABLE;
    }
    bool in_time = c->id.not_after >= c->log_time && c->id.not_after <= c->log_time + ANSWER_KEPT_MS;
    return c->id.not_after != 0 && in_time ? DKV_OK : DKV_TOO_LATE;
}

/* ---- what is due --------------------------------------------------------------------------------------- */

static void replica_on_expired(struct replica_write *op, dkv_err err)
{
    struct replica *r = CONTAINER(op, struct replica, expire);
    struct link late;
    struct link *item;
    bool is_behind = err == DKV_OK ? op->result.more : err == DKV_UNKNOWN; /* it took too long to tell */
    r->expiry = is_behind ? EXPIRY_LEFT_SOME : EXPIRY_EVEN;
    list_detach(&r->late, &late);
    while ((item = list_pop(&late)) != NULL) {
        struct replica_write *w = CONTAINER(item, struct replica_write, link);
        w->log_time = op->log_time;
        w->cb(w, err == DKV_OK ? DKV_TOO_LATE : err == DKV_UNKNOWN ? DKV_UNAVAILABLE : err);
    }
}

static bool replica_may_expire(const struct replica *r)
{
    return r->status.ready && !r->status.transferring && r->expiry != EXPIRY_PROPOSED && !r->doubt &&
           r->level >= MAP_LEVEL_COMMANDS_2;
}

/* The log knows only the time of its last command, and from there the next leader goes on. So an entry is due
 * when something ends, and before that whenever an eighth of what it has left has gone by unnoted: a shard
 * where nobody writes could keep its keys for ever if it changed its leader now and then. */
static uint64_t replica_next_note(const struct replica *r)
{
    uint64_t noted = image_log_time(&r->image);
    uint64_t left = r->due > noted ? r->due - noted : 0;
    uint64_t step = left / 8 < NOTE_TIME_LEAST_MS ? NOTE_TIME_LEAST_MS : left / 8;
    step = step < NOTE_TIME_MOST_MS ? step : NOTE_TIME_MOST_MS;
    return left < step ? r->due : noted + step;
}

uint64_t replica_expiry_deadline(const struct replica *r)
{
    if (r->due == UINT64_MAX || !replica_may_expire(r)) {
        return UINT64_MAX;
    }
    uint64_t next = replica_next_note(r);
    uint64_t next_ms = r->leads_since_ms + (next > r->leads_from ? next - r->leads_from : 0);
    return next_ms > r->expire_not_before ? next_ms : r->expire_not_before;
}

/* An entry costs about as much as a write, so the more shards there are, the longer each waits, in ms. */
static uint32_t replica_expiry_interval(const struct replica *r)
{
    uint32_t ms = ring_shards(r->config.ring) / EXPIRE_RATE;
    ms = ms > EXPIRE_LEAST_MS ? ms : EXPIRE_LEAST_MS;
    return ms < EXPIRE_MOST_MS ? ms : EXPIRE_MOST_MS;
}

/* Every replica takes out the same keys at the same index: those due at the entry's log time. */
static void replica_expire(struct replica *r, uint64_t now_ms)
{
    r->expire = (struct replica_write){
        .command = {.op = COMMAND_EXPIRE},
        .queue_deadline_ms = now_ms + EXPIRE_WAIT_MS,
        .deadline_ms = now_ms + EXPIRE_WAIT_MS,
        .cb = replica_on_expired,
    };
    r->expiry = EXPIRY_PROPOSED;
    r->expire_not_before = now_ms + replica_expiry_interval(r);
    replica_enlist(r, r->queue.next, &r->expire); /* first: behind a flood its turn might never come */
}

/* Writes may bring keys faster than one entry a round trip takes them, and leases wait in the same line.
 * Nobody waits for these entries: the one of replica_expire() follows them. */
static void replica_expire_backlog(struct replica *r, uint64_t now_ms)
{
    struct slice slices[EXPIRE_ENTRIES_MAX];
    uint64_t log_time = replica_stamp(r, now_ms);
    uint64_t n = log_time > r->due ? (log_time - r->due) / EXPIRE_LATE_MS : 0;
    if (n == 0 || replica_is_choked(r)) {
        return;
    }
    n = n < EXPIRE_ENTRIES_MAX ? n : EXPIRE_ENTRIES_MAX;
    struct command c = replica_command(r, &r->expire, log_time);
    buf_reset(&r->scratch);
    command_encode(&c, &r->scratch);
    for (uint64_t i = 0; i < n; i++) {
        slices[i] = buf_slice(&r->scratch);
    }
    uint64_t first;
    if (group_propose(r->group, now_ms, slices, n, &first) == DKV_OK) {
        replica_drain(r, now_ms);
    }
}

/* ---- proposals ----------------------------------------------------------------------------------------- */

/* A write that is too late is answered with the log time; in a shard that was idle for long it has to be in
 * the log first. */
static void replica_answer_refused(struct replica *r, uint64_t now_ms, struct link *refused)
{
    struct link *item;
    bool ahead = replica_runs_ahead(r, now_ms);
    while ((item = list_pop(refused)) != NULL) {
        struct replica_write *op = CONTAINER(item, struct replica_write, link);
        op->log_time = replica_log_time(r, now_ms);
        if (op->result.err == DKV_TOO_LATE && ahead) {
            list_push(&r->late, &op->link);
        } else {
            op->cb(op, op->result.err);
        }
    }
    if (!list_empty(&r->late) && r->expiry != EXPIRY_PROPOSED) {
        replica_expire(r, now_ms);
    }
}

/* Encode the first writes of the queue, as far as the group has room; slices get their commands. Returns how
 * many. Those on the way that may not be proposed move to refused. A full group comes here in every turn of
 * the loop, so nothing is copied before it is known to fit. */
static size_t replica_gather(struct replica *r, uint64_t log_time, struct slice *slices, struct link *refused)
{
    size_t ends[PROPOSE_MAX];
    size_t n = 0;
    buf_reset(&r->scratch);
    struct link *item = r->queue.next;
    while (item != &r->queue && n < PROPOSE_MAX && r->scratch.len <= APPEND_BYTES_MAX) {
        struct replica_write *op = CONTAINER(item, struct replica_write, link);
        struct command c = replica_command(r, op, log_time);
        item = item->next;
        op->result.err = replica_judge(&c);
        if (op->result.err != DKV_OK) {
            list_remove(&op->link);
            list_push(refused, &op->link);
        } else if (group_has_room(r->group, n + 1, r->scratch.len + command_bytes_max(&c))) {
            command_encode(&c, &r->scratch);
            ends[n++] = r->scratch.len;
        } else {
            break;
        }
    }
    ensure(buf_ok(&r->scratch));
    for (size_t i = 0; i < n; i++) {
        size_t begin = i == 0 ? 0 : ends[i - 1];
        slices[i] = slice_of(r->scratch.data + begin, ends[i] - begin);
    }
    return n;
}

/* Keep proposed in the order of indexes: those of an earlier leadership may stand above the new one. */
static void replica_await(struct replica *r, struct replica_write *op)
{
    struct link *before = r->proposed.prev;
    while (before != &r->proposed && CONTAINER(before, struct replica_write, link)->index > op->index) {
        before = before->prev;
    }
    list_push(before->next, &op->link);
}

/* slices: the commands of the first n in the queue. False: they are still there. */
static bool replica_propose_first(struct replica *r, uint64_t now_ms, const struct slice *slices, size_t n)
{
    uint64_t first = 0;
    if (n == 0 || group_propose(r->group, now_ms, slices, n, &first) != DKV_OK) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        struct replica_write *op = CONTAINER(list_pop(&r->queue), struct replica_write, link);
        op->index = first + i;
        op->term = r->status.term;
        op->proposed_ms = now_ms;
        replica_await(r, op);
    }
    return true;
}

/* Propose one handful; false: no more can be done now. */
static bool replica_propose(struct replica *r, uint64_t now_ms)
{
    struct slice slices[PROPOSE_MAX];
    struct link refused;
    list_init(&refused);
    size_t n = replica_gather(r, replica_stamp(r, now_ms), slices, &refused);
    bool any = replica_propose_first(r, now_ms, slices, n) || !list_empty(&refused);
    buf_reset_within(&r->scratch, GROUP_SCRATCH_BYTES);
    replica_answer_refused(r, now_ms, &refused); /* a caller that tries again joins the queue */
    return any;
}

/* ---- turns and deadlines ------------------------------------------------------------------------------- */

uint64_t replica_inflight(const struct replica *r)
{
    return r->status.role == ROLE_LEADER ? group_tail_bytes(r->group) : 0;
}

static bool replica_may_propose(const struct replica *r, bool is_sparing)
{
    if (is_sparing && replica_inflight(r) > r->config.backlog_bytes / NODE_INFLIGHT_OWN_PART) {
        return false;
    }
    return r->status.ready && !r->status.transferring && !replica_is_choked(r) &&
           r->status.applied >= r->overdue;
}

void replica_turn(struct replica *r, uint64_t now_ms, bool is_sparing)
{
    bool any = false;
    r->is_slow = !list_empty(&r->proposed) &&
                 now_ms >= CONTAINER(r->proposed.next, struct replica_write, link)->proposed_ms + SLOW_MS;
    if (r->changed) {
        r->memory = image_memory(&r->image);
        r->due = r->image.state == NULL ? UINT64_MAX : state_next_expiry(r->image.state);
        r->changed = false;
    }
    if (r->doubt) {
        replica_refuse(r);
    }
    if (r->expiry == EXPIRY_LEFT_SOME) {
        r->expiry = EXPIRY_BEHIND;
        r->expire_not_before = now_ms + EXPIRE_PAUSE_MS;
    }
    if (now_ms >= replica_expiry_deadline(r)) {
        bool behind = r->expiry == EXPIRY_BEHIND;
        replica_expire(r, now_ms);
        if (behind) {
            replica_expire_backlog(r, now_ms);
        }
    }
    while (!list_empty(&r->queue) && replica_may_propose(r, is_sparing) && replica_propose(r, now_ms)) {
        any = true;
    }
    if (any) {
        replica_drain(r, now_ms);
    }
}

static void replica_note_overdue(struct replica *r, const struct replica_write *op)
{
    if (op->finds_values && op->index > r->overdue && op->term == r->status.term) {
        r->overdue = op->index;
    }
}

static void sweep_writes(struct replica *r, uint64_t now_ms, struct link *list, dkv_err err)
{
    struct link late;
    struct link *next;
    list_init(&late);
    for (struct link *item = list->next; item != list; item = next) {
        next = item->next;
        struct replica_write *op = CONTAINER(item, struct replica_write, link);
        uint64_t deadline = replica_write_deadline(op);
        if (now_ms >= deadline) {
            list_remove(item);
            list_push(&late, item);
            replica_note_overdue(r, op);
        } else {
            r->earliest_ms = deadline_earlier(r->earliest_ms, deadline);
        }
    }
    replica_fail_writes(&late, err);
}

void replica_sweep_writes(struct replica *r, uint64_t now_ms)
{
    if (now_ms < r->earliest_ms) {
        return; /* thousands may wait, and each is a cache miss */
    }
    r->earliest_ms = UINT64_MAX;
    sweep_writes(r, now_ms, &r->queue, DKV_UNAVAILABLE);
    sweep_writes(r, now_ms, &r->proposed, DKV_UNKNOWN);
}
