/* replica_read.c - reads of a replica, until the state may be read: rounds, and how old the state may be
 * (replica.h). */
#include "base/hash.h"
#include "base/le.h"
#include "shard/replica_internal.h"

void replica_init_reads(struct replica *r)
{
    list_init(&r->reads_next);
    list_init(&r->reads_round);
    list_init(&r->reads_apply);
    list_init(&r->reads_bound);
}

bool replica_has_reads(const struct replica *r)
{
    return !list_empty(&r->reads_next) || !list_empty(&r->reads_round) || !list_empty(&r->reads_apply) ||
           !list_empty(&r->reads_bound);
}

static void reads_answer(struct link *list, dkv_err err)
{
    struct link *item;
    while ((item = list_pop(list)) != NULL) {
        struct replica_read *op = CONTAINER(item, struct replica_read, link);
        op->cb(op, err);
    }
}

void replica_cancel_reads(struct replica *r)
{
    struct link *lists[] = {&r->reads_next, &r->reads_round, &r->reads_apply, &r->reads_bound};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct link canceled;
        list_detach(lists[i], &canceled);
        reads_answer(&canceled, DKV_CANCELED);
    }
}

static void refuse_reads(struct link *list)
{
    struct link refused;
    struct link *next;
    list_init(&refused);
    for (struct link *item = list->next; item != list; item = next) {
        next = item->next;
        if (CONTAINER(item, struct replica_read, link)->wait != WAIT_INDEX) {
            list_remove(item);
            list_push(&refused, item);
        }
    }
    reads_answer(&refused, DKV_NOT_LEADER);
}

void replica_refuse_reads(struct replica *r)
{
    refuse_reads(&r->reads_next);
    refuse_reads(&r->reads_round);
    refuse_reads(&r->reads_apply);
    refuse_reads(&r->reads_bound);
}

/* ---- how old the state may be ------------------------------------------------------------------------- */

static uint64_t replica_clock(const struct replica *r)
{
    return r->config.clock_ms(r->config.ctx);
}

bool replica_bound(const struct replica *r, uint64_t *stale_ms)
{
    return age_tell(&r->age, image_index(&r->image), replica_clock(r), stale_ms);
}

bool replica_is_behind(const struct replica *r)
{
    return r->status.role != ROLE_LEADER &&
           age_lags_ms(&r->age, replica_clock(r)) >= r->config.group.election_ms / 2;
}

/* ---- serving ------------------------------------------------------------------------------------------ */

static bool replica_may_serve(const struct replica *r, const struct replica_read *op)
{
    uint64_t stale_ms = 0;
    switch (op->wait) {
    case WAIT_INDEX:
        return true; /* it is confirmed, or it would not stand in a list that is looked at */
    case WAIT_CONFIRMED:
    case WAIT_APPLIED:
        return !r->doubt && op->index <= image_index(&r->image);
    case WAIT_BOUND:
        return !r->doubt && replica_bound(r, &stale_ms) && stale_ms <= op->max_stale_ms;
    }
    return false;
}

static void replica_serve_list(struct replica *r, struct link *list)
{
    struct link ready;
    struct link *next;
    list_init(&ready);
    for (struct link *item = list->next; item != list; item = next) {
        next = item->next;
        if (replica_may_serve(r, CONTAINER(item, struct replica_read, link))) {
            list_remove(item);
            list_push(&ready, item);
        }
    }
    reads_answer(&ready, DKV_OK);
}

void replica_serve_reads(struct replica *r)
{
    age_apply(&r->age, image_index(&r->image));
    replica_serve_list(r, &r->reads_apply);
    replica_serve_list(r, &r->reads_bound);
}

/* ---- confirming --------------------------------------------------------------------------------------- */

/* Reads that a lost round covered ride the next one: their confirmation will be younger still. */
void replica_requeue_reads(struct replica *r)
{
    struct link again;
    struct link *item;
    list_detach(&r->reads_round, &again);
    while ((item = list_pop(&again)) != NULL) {
        list_push(&r->reads_next, item);
    }
    r->round = 0;
}

void replica_read(struct replica *r, struct replica_read *op)
{
    replica_stir(r);
    switch (op->wait) {
    case WAIT_CONFIRMED:
    case WAIT_INDEX:
        op->index = 0;
        list_push(&r->reads_next, &op->link);
        break;
    case WAIT_APPLIED:
        list_push(&r->reads_apply, &op->link);
        break;
    case WAIT_BOUND:
        op->index = 0;
        list_push(&r->reads_bound, &op->link);
        break;
    }
}

static bool replica_wants_any(const struct replica *r, bool rested)
{
    return !list_empty(&r->reads_next) || (rested && !list_empty(&r->reads_bound));
}

bool replica_wants_round(const struct replica *r, bool rested)
{
    bool is_led = r->status.role == ROLE_LEADER ? r->status.ready : r->status.leader != 0;
    return is_led && r->round == 0 && replica_wants_any(r, rested);
}

uint64_t replica_round(const struct replica *r)
{
    return r->round;
}

/* What was covered is confirmed: index is a commit index noted after every one of these reads arrived. */
static void replica_confirm(struct replica *r, uint64_t index)
{
    struct link *item;
    while ((item = list_pop(&r->reads_round)) != NULL) {
        struct replica_read *op = CONTAINER(item, struct replica_read, link);
        op->index = index;
        list_push(&r->reads_apply, item);
    }
    r->round = 0;
    age_confirm(&r->age, (struct confirmed){.index = index, .asked_ms = r->asked_ms});
    replica_serve_reads(r);
}

/* A number that stands for these voters, also on other nodes: the electorate of PROTOCOL.md. */
static uint64_t voters_hash(const uint64_t *voters, size_t n)
{
    uint8_t bytes[REPLICAS_MAX * sizeof voters[0]] = {0};
    for (size_t i = 0; i < n; i++) {
        le_put(bytes + i * sizeof voters[0], voters[i], sizeof voters[0]);
    }
    return hash64(slice_of(bytes, n * sizeof voters[0]));
}

/* The bit of that voter among those that the round began with; 0: it is none. */
static uint32_t replica_vote(const struct replica *r, uint64_t voter)
{
    for (size_t i = 0; i < r->round_voters_n; i++) {
        if (r->round_voters[i] == voter) {
            return BIT(i);
        }
    }
    return 0;
}

static bool replica_is_majority(const struct replica *r, uint32_t votes)
{
    return (size_t)__builtin_popcount(votes) > r->round_voters_n / 2;
}

void replica_round_begin(struct replica *r, uint64_t now_ms, uint64_t round)
{
    uint64_t voters[REPLICAS_MAX] = {0};
    size_t n = group_voters(r->group, voters);
    struct round_question question = {
        .term = r->status.term, .leader = r->status.leader, .electorate = voters_hash(voters, n)};
    if (r->round != 0 && memcmp(&question, &r->question, sizeof question) == 0) {
        r->round = round; /* the reads that came since ride the next: so the former answers count, too */
        return;
    }
    struct link *item;
    while ((item = list_pop(&r->reads_next)) != NULL) {
        list_push(&r->reads_round, item);
    }
    memcpy(r->round_voters, voters, sizeof voters);
    r->round_voters_n = n;
    r->question = question;
    r->asked_ms = replica_clock(r);
    r->round = round;
    r->round_first = round;
    r->round_index = 0;
    r->round_yes = 0;
    struct round_answer own = replica_confirms(r, now_ms, &r->question);
    replica_round_answer(r, now_ms, round, &own);
}

const struct round_question *replica_round_question(const struct replica *r, uint64_t voter)
{
    uint64_t leader = r->question.leader;
    bool leader_is_enough = replica_is_majority(r, r->round_yes | replica_vote(r, leader));
    return voter == leader || !leader_is_enough ? &r->question : NULL;
}

struct round_answer replica_confirms(const struct replica *r, uint64_t now_ms, const struct round_question *q)
{
    struct round_answer a = {.voter = r->config.group.self,
                             .yes = group_confirms(r->group, q->term, q->leader)};
    if (a.yes && q->leader == a.voter) {
        uint64_t voters[REPLICAS_MAX];
        size_t n = group_voters(r->group, voters);
        a.yes = r->status.ready && q->electorate == voters_hash(voters, n);
        a.index = a.yes ? r->status.commit : 0;
        a.log_time = a.yes ? replica_log_now(r, now_ms) : 0;
    }
    return a;
}

void replica_round_answer(struct replica *r, uint64_t now_ms, uint64_t round, const struct round_answer *a)
{
    if (r->round == 0 || round < r->round_first || round > r->round || !a->yes) {
        return;
    }
    if (a->voter == r->question.leader) {
        r->round_index = a->index;
        r->told = a->log_time;
        r->told_ms = now_ms;
    }
    r->round_yes |= replica_vote(r, a->voter);
    if (r->round_index != 0 && replica_is_majority(r, r->round_yes)) {
        replica_confirm(r, r->round_index);
    }
}

/* ---- deadlines ---------------------------------------------------------------------------------------- */

static void sweep_reads(struct link *list, uint64_t now_ms)
{
    struct link late;
    struct link *next;
    list_init(&late);
    for (struct link *item = list->next; item != list; item = next) {
        next = item->next;
        if (now_ms >= CONTAINER(item, struct replica_read, link)->deadline_ms) {
            list_remove(item);
            list_push(&late, item);
        }
    }
    reads_answer(&late, DKV_UNAVAILABLE);
}

void replica_sweep_reads(struct replica *r, uint64_t now_ms)
{
    sweep_reads(&r->reads_next, now_ms);
    sweep_reads(&r->reads_round, now_ms);
    sweep_reads(&r->reads_apply, now_ms);
    sweep_reads(&r->reads_bound, now_ms);
}
