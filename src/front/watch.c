/* watch.c - see watch.h.
 *
 * Happy path: (1) shards without a place start: the replica here confirms an index, or another node says
 * where it stands; a watch that had to start any is answered then, with no events. (2) It gathers what other
 * nodes have of shards of which nothing is parked. That and what the replicas here have is collected, and
 * answered if there is any. (3) Else the replicas here and questions to other nodes wait; the first that
 * has something makes the answer. A replica here that is left behind is passed over, as soon as a way round
 * it is known.
 *
 * What can go wrong: (1) nobody confirms in time: DKV_UNAVAILABLE; (2, 3) the ring lost some of what was
 * asked for, or no log has that place: DKV_COMPACTED, with a cursor behind it; (3) a replica goes or a node
 * cannot be reached: that shard is tried again, here or elsewhere, every now and then, while the others go
 * on; at the end of the time a watch that heard nothing of a shard, or only from a replica that is left
 * behind, or could not confirm a place, is DKV_UNAVAILABLE; (1, 3) there is no room for one more question
 * to another node: DKV_LIMIT. */
#include "front/watch.h"

#include "base/deadline.h"
#include "base/mem.h"
#include "front/admit.h"
#include "front/detour.h"
#include "front/watch_internal.h"
#include "proto/watched.h"

#define ANSWER_MS     200u /* before the deadline, at most: so that the answer arrives in time */
#define BRIEF_LOOK_MS 5u   /* between looks at polls whose time would be over before the usual one */
#define QUOTA_EVENTS  16u  /* of a shard, at least, in one answer */

#define TOO_MANY "too many watches wait at this node: ask another one"

#define TURN_CREDIT (1u << 20)
#define LOOK_COST   1024u /* of finding a place in a ring, or of asking another node */

void watches_init(struct watches *ws)
{
    *ws = (struct watches){.credit = TURN_CREDIT, .look_ms = UINT64_MAX, .brief_ms = UINT64_MAX};
    list_init(&ws->waiting);
    list_init(&ws->brief);
    list_init(&ws->in_line);
    for (size_t i = 0; i < WATCH_BUCKETS; i++) {
        list_init(&ws->parked[i]);
    }
}

void watches_fini(struct watches *ws)
{
    ensure(list_empty(&ws->waiting));
    ensure(list_empty(&ws->brief));
    ensure(ws->parts == 0);
    ensure(ws->asks == 0);
    ensure(ws->parked_bytes == 0);
}

/* ---- answering ---------------------------------------------------------------------------------------- */

void watch_add(struct watch *w, const struct watched *e)
{
    watched_put(&w->items, e);
    w->n++;
    w->bytes += watched_cost(e);
}

static void watch_free(struct watch *w)
{
    w->call->router->watches.parts -= w->part_count;
    token_fini(&w->cursor);
    buf_fini(&w->items);
    mem_free(w);
}

/* Lives as long as its read, which may be longer than the watch does. */
struct watch_check {
    struct replica_read read;
    struct watch_part *part; /* NULL: the watch was answered */
};

/* Nothing up to that index is for part. Its place may be further on: another replica may have been ahead. */
static void watch_move_behind(struct watch_part *part, uint64_t index)
{
    if (part->place.index <= index) {
        part->place = (struct token_place){.shard = part->shard, .index = index + 1};
    }
}

static bool watch_waits_here(const struct watch_part *part)
{
    return part->state == PART_WAITING || part->state == PART_CHECKING;
}

static bool watch_is_behind(const struct watch_part *part)
{
    return node_is_left_behind(router_node(part->watch->call->router), part->shard);
}

/* The node to ask in place of a replica here that is left behind: the leader, or one that gets there. 0: it
 * is not, or none is known. So during an election, or without a majority, all watchers stay here. */
static uint32_t watch_way_round(const struct watch_part *part)
{
    struct router_call *call = part->watch->call;
    if (call->request.forwarded || !watch_is_behind(part) || router_now(call->router) < part->round_ms) {
        return 0;
    }
    uint32_t leader = router_leader_elsewhere(call->router, part->shard);
    return leader != 0 ? leader : detour_way(call->router, part->shard);
}

/* The replica here had nothing to tell. Of one that is left behind that says nothing: another may know
 * more. If one was asked, it counts what became of that. Silence at a place that was not confirmed in time
 * says nothing either: it may be in no log. */
static void watch_note_silence(struct watch_part *part)
{
    if (!watch_is_behind(part)) {
        part->err = part->state == PART_CHECKING ? DKV_UNAVAILABLE : DKV_OK;
    } else if (part->behind && !part->asked) {
        part->err = DKV_UNAVAILABLE;
    }
}

/* What was on its way for part is no longer: for nobody, or for the next watch. */
static void watch_release(struct watch_part *part)
{
    if (part->state == PART_WAITING) {
        replica_unwatch(&part->wait);
        watch_move_behind(part, part->wait.quiet);
    } else if (part->state == PART_ASKED) {
        watch_ask_park(part);
    } else if (part->state == PART_CHECKING) {
        part->check->part = NULL;
    }
    part->state = PART_IDLE;
}

static void watch_let_go(struct watch *w)
{
    list_remove(&w->link);
    list_remove(&w->line);
    for (uint32_t i = 0; i < w->part_count; i++) {
        struct watch_part *part = &w->parts[i];
        ensure(part->state != PART_STARTING);
        if (watch_waits_here(part)) {
            watch_note_silence(part);
        }
        watch_release(part);
        if (part->placed) {
            token_add(&w->cursor, part->place);
        }
    }
}

/* No log goes as far as the cursor says of one shard. Then what it says of the others is of logs that are no
 * more, too, even where the new ones have got there: every shard starts now. */
void watch_begin_anew(struct watch *w)
{
    const struct token empty = {.cluster = w->cursor.cluster, .epoch = w->cursor.epoch};
    token_fini(&w->cursor);
    w->cursor = empty;
    for (uint32_t i = 0; i < w->part_count; i++) {
        struct watch_part *part = &w->parts[i];
        if (part->placed) {
            watch_release(part);
            part->place = (struct token_place){.shard = part->shard};
            part->placed = false;
            part->n = 0;
            part->bytes = 0;
            part->err = DKV_OK;
            w->starting++;
        }
    }
    buf_reset(&w->items);
    w->n = 0;
    w->bytes = 0;
    w->starts = true;
    w->compacted = true;
    w->call->router->watches.look_ms = 0;
}

/* A shard of which it is not known where it is, or else one of which nothing was heard. */
static const struct watch_part *watch_unheard(const struct watch *w)
{
    const struct watch_part *unheard = NULL;
    for (uint32_t i = 0; i < w->part_count; i++) {
        const struct watch_part *part = &w->parts[i];
        if (!part->placed) {
            return part;
        }
        unheard = part->err != DKV_OK ? part : unheard;
    }
    return unheard;
}

static dkv_err watch_verdict(const struct watch *w, struct buf *why)
{
    const struct watch_part *unheard = watch_unheard(w);
    if (w->cursor.now) {
        buf_put_text(why,
                     "a cursor over so many shards does not fit: watch one key, or a prefix with a {tag}");
        return DKV_BAD_REQUEST;
    }
    if (w->is_refused && w->n == 0) {
        buf_put_text(why, TOO_MANY);
        return DKV_LIMIT;
    }
    if (unheard != NULL && (w->n == 0 || !unheard->placed)) {
        buf_printf(why, "nothing was heard of shard %u", unheard->shard);
        return unheard->err == DKV_OK ? DKV_UNAVAILABLE : unheard->err;
    }
    if (w->compacted) {
        buf_put_text(why, "some of the events asked for are gone: read the keys anew, then go on from the "
                          "cursor of this answer");
        return DKV_COMPACTED;
    }
    return DKV_OK;
}

/* Answer with what there is. Events and cursor go together: without the one there is not the other, save that
 * a client that has to read all keys anew may go on behind what it will read. */
static void watch_answer(struct watch *w)
{
    struct router_call *call = w->call;
    struct buf body = {0};
    struct buf cursor = {0};
    struct buf why = {0};
    watch_let_go(w);
    struct reply reply = {.err = watch_verdict(w, &why)};
    token_encode(&w->cursor, &cursor);
    if (reply.err == DKV_OK) {
        watched_put_body(&body, &w->items, w->n);
        reply.err = buf_ok(&body) && buf_ok(&cursor) ? DKV_OK : DKV_NO_MEMORY;
    }
    if (watch_has_cursor(&reply) && buf_ok(&cursor)) {
        reply.value = buf_slice(&body);
        reply.token = buf_slice(&cursor);
    }
    reply.detail = buf_slice(&why);
    call->shard = w->part_count == 1 ? w->parts[0].shard : 0;
    watch_free(w);
    router_answer(call, &reply);
    buf_fini(&body);
    buf_fini(&cursor);
    buf_fini(&why);
}

/* ---- the replica here --------------------------------------------------------------------------------- */

/* NULL: none that may be read from. */
static struct replica *watch_replica(const struct watch_part *part)
{
    return node_reader(router_node(part->watch->call->router), part->shard);
}

/* Is there credit left? If not, the watch goes on when it is its turn: at once if it holds events, so that
 * never many do. */
static bool watch_has_credit(struct watch *w)
{
    struct watches *ws = &w->call->router->watches;
    if (ws->credit == 0 && list_empty(&w->line)) {
        list_push(w->n > 0 ? ws->in_line.next : &ws->in_line, &w->line);
    }
    return ws->credit > 0;
}

struct watch_walk {
    struct watch_part *part;
    bool stopped; /* before the end: the answer has enough of this shard, or the credit is used up */
};

static bool watch_visit(void *ctx, const struct event *event)
{
    struct watch_walk *walk = ctx;
    struct watch_part *part = walk->part;
    struct watch *w = part->watch;
    size_t cost = WATCH_STEP_COST + event->key.len;
    const struct request *q = &w->call->request;
    if (q->by_prefix ? slice_has_prefix(event->key, q->key) : slice_eq(event->key, q->key)) {
        struct watched e = {.kind = (enum watched_kind)event->kind,
                            .key = event->key,
                            .value = event->value,
                            .id = event->index,
                            .version = event->version,
                            .shard = part->shard,
                            .ordinal = event->ordinal};
        bool fits = part->n < w->quota && part->bytes + watched_cost(&e) <= w->quota_bytes;
        walk->stopped = part->n > 0 && !fits;
        if (walk->stopped) {
            return false;
        }
        watch_add(w, &e);
        part->n++;
        part->bytes += watched_cost(&e);
        cost += watched_cost(&e);
    }
    part->place.index = event->index;
    part->place.ordinal = event->ordinal + 1;
    watches_spend(&w->call->router->watches, cost);
    walk->stopped = !watch_has_credit(w);
    return !walk->stopped;
}

_Static_assert((int)WATCHED_PUT == (int)EVENT_PUT && (int)WATCHED_DELETE == (int)EVENT_DELETE &&
                   (int)WATCHED_EXPIRE == (int)EVENT_EXPIRE,
               "an event goes out as it is");

/* Take what the state has for this shard, as much as may be. True: that was all. */
static bool watch_collect(struct watch_part *part, const struct state *state)
{
    struct watch *w = part->watch;
    const struct events *events = state_events(state);
    struct watch_walk walk = {.part = part};
    part->err = part->asked && watch_is_behind(part) ? part->err : DKV_OK;
    bool has_news = events_begun(events) && part->place.index <= state_index(state);
    if (has_news && !events_each(events, part->place.index, part->place.ordinal, watch_visit, &walk)) {
        w->compacted = true;
    }
    if (!walk.stopped) {
        watch_move_behind(part, state_index(state));
    }
    return !walk.stopped;
}

static bool watch_has_room(const struct watch *w)
{
    return w->n == 0 || (w->n + w->quota <= w->limit && w->bytes < w->limit_bytes);
}

static bool watch_has_answer(const struct watch *w)
{
    return w->n > 0 || w->compacted;
}

static void watch_on_event(struct replica_watch *wait, dkv_err err);

static void watch_wait_here(struct watch_part *part, struct replica *replica)
{
    const struct request *q = &part->watch->call->request;
    part->behind = watch_is_behind(part);
    part->wait = (struct replica_watch){.key = q->key, .by_prefix = q->by_prefix, .cb = watch_on_event};
    if (replica_watch(replica, &part->wait) == DKV_OK) {
        part->state = PART_WAITING;
    }
}

/* ---- one shard ---------------------------------------------------------------------------------------- */

/* Answer if there is something to answer with; but who has the next turn first reads on, or a cursor would
 * get no further with a poll than one turn's credit. True: w is gone. */
static bool watch_is_over(struct watch *w)
{
    bool reads_on = w->call->router->watches.in_line.next == &w->line && watch_has_room(w);
    bool has_told_all = w->call->request.at_once && w->parts[0].state == PART_WAITING;
    bool over = w->starts ? w->starting == 0 : has_told_all || (watch_has_answer(w) && !reads_on);
    if (over) {
        watch_answer(w);
    }
    return over;
}

static void watch_part_look(struct watch_part *part);

static bool watch_is_beyond(const struct watch_part *part, struct replica *replica)
{
    return part->place.index > state_index(replica_state(replica)) + 1;
}

static void watch_on_checked(struct replica_read *read, dkv_err err)
{
    struct watch_check *check = CONTAINER(read, struct watch_check, read);
    struct watch_part *part = check->part;
    mem_free(check);
    if (part == NULL) {
        return;
    }
    struct watch *w = part->watch;
    struct replica *replica = watch_replica(part);
    if (err != DKV_OK || replica == NULL) {
        watch_note_silence(part);
        part->state = PART_IDLE; /* the next look tries again */
        return;
    }
    part->state = PART_IDLE;
    if (watch_is_beyond(part, replica)) {
        watch_begin_anew(w);
    } else {
        watch_part_look(part);
        (void)watch_is_over(w);
    }
}

/* The state here ends before the place: find out whether that of any replica goes so far. */
static void watch_check_place(struct watch_part *part, struct replica *replica)
{
    struct watch_check *check = mem_zalloc(1, sizeof *check);
    if (check != NULL) {
        check->part = part;
        const struct router *r = part->watch->call->router;
        check->read = (struct replica_read){
            .wait = WAIT_CONFIRMED,
            .deadline_ms = deadline_earlier(part->watch->answer_ms, router_now(r) + r->config.election_ms),
            .cb = watch_on_checked};
        part->state = PART_CHECKING;
        part->behind = watch_is_behind(part);
        part->check = check;
        replica_read(replica, &check->read);
    }
}

/* Is another node to be asked about this place? Then which; 0: any with a replica. */
static bool watch_is_elsewhere(const struct watch_part *part, struct replica *replica, uint32_t *node)
{
    bool has_all = replica != NULL && part->place.index > state_index(replica_state(replica));
    *node = has_all ? watch_way_round(part) : 0;
    return *node != 0 || (replica == NULL && !part->watch->call->request.forwarded);
}

/* What a shard with a place has; or wait for it, here or elsewhere. Not while others start: the answer then
 * is a cursor alone. Nor while the link that the answer would take is full: one put may wake thousands. */
static void watch_part_look(struct watch_part *part)
{
    struct watch *w = part->watch;
    if (w->starts || !watch_has_room(w) || router_link_backlog(w->call) >= LINK_WATCH_BYTES ||
        !watch_has_credit(w)) {
        return;
    }
    struct replica *replica = watch_replica(part);
    uint32_t node;
    if (watch_is_elsewhere(part, replica, &node)) {
        watch_ask(part, node);
    } else if (replica == NULL) {
        part->err = DKV_NOT_LEADER;
    } else if (watch_is_beyond(part, replica)) {
        watch_check_place(part, replica);
    } else if (watch_collect(part, replica_state(replica)) && !watch_has_answer(w)) {
        watch_wait_here(part, replica);
    }
    watches_spend(&w->call->router->watches, LOOK_COST);
}

void watch_placed(struct watch_part *part)
{
    part->watch->starting -= part->placed ? 0 : 1;
    part->placed = true;
    part->err = DKV_OK;
}

/* It cannot be told where this shard is now. */
static void watch_give_up(struct watch_part *part, dkv_err err)
{
    part->state = PART_LOST;
    part->err = err;
    part->watch->starting--;
}

static void watch_on_confirmed(struct replica_read *read, dkv_err err)
{
    struct watch_part *part = CONTAINER(read, struct watch_part, read);
    struct replica *replica = watch_replica(part);
    part->state = PART_IDLE;
    if (err == DKV_OK && replica != NULL) {
        watch_placed(part);
        watch_move_behind(part, read->index); /* a slow disk here may be long in getting there */
        watch_move_behind(part, state_index(replica_state(replica)));
    } else if (err == DKV_UNAVAILABLE) {
        watch_give_up(part, err);
    } else {
        part->err = DKV_UNAVAILABLE; /* the next look tries again */
    }
    (void)watch_is_over(part->watch);
}

/* Find out where a shard without a place is now. A replica that is left behind may ask those who vote no
 * more; and without a leader the next look may find one, or a way round. */
static void watch_part_start(struct watch_part *part)
{
    struct router_call *call = part->watch->call;
    if (router_now(call->router) >= call->patience_ms) {
        watch_give_up(part, DKV_UNAVAILABLE);
        return;
    }
    struct replica *replica = watch_replica(part);
    uint32_t round = replica == NULL ? 0 : watch_way_round(part);
    if (replica == NULL && call->request.forwarded) {
        watch_give_up(part, DKV_NOT_LEADER);
    } else if (replica == NULL || round != 0) {
        watch_ask(part, round);
    } else if (replica_status(replica)->leader != 0 || call->request.forwarded) {
        part->state = PART_STARTING;
        part->err = DKV_OK; /* whatever became of the read before this one */
        part->read = (struct replica_read){
            .wait = WAIT_INDEX, .deadline_ms = call->patience_ms, .cb = watch_on_confirmed};
        replica_read(replica, &part->read);
    }
}

void watch_go_on(struct watch_part *part)
{
    struct watch *w = part->watch;
    if (watch_is_over(w) || part->err != DKV_OK) {
        return;
    }
    if (part->placed) {
        watch_part_look(part);
        (void)watch_is_over(w);
    }
}

static void watch_on_event(struct replica_watch *wait, dkv_err err)
{
    struct watch_part *part = CONTAINER(wait, struct watch_part, wait);
    struct watch *w = part->watch;
    part->state = PART_IDLE;
    watch_move_behind(part, wait->quiet);
    if (err == DKV_OK) {
        watch_part_look(part);
        (void)watch_is_over(w);
    }
}

/* ---- the whole ---------------------------------------------------------------------------------------- */

/* The round before the first, and the wait for its answers. True: both are over, or their time is. */
static bool watch_gather(struct watch *w)
{
    bool has_time = router_now(w->call->router) < w->gather_ms;
    for (; has_time && w->looked < w->part_count; w->looked++) {
        struct watch_part *part = &w->parts[(w->first + w->looked) % w->part_count];
        uint32_t node;
        if (watch_is_elsewhere(part, watch_replica(part), &node)) {
            if (!watch_has_credit(w)) {
                return false;
            }
            watch_ask_ahead(part, node);
            watches_spend(&w->call->router->watches, LOOK_COST);
            has_time = !w->is_refused;
        }
    }
    if (has_time && w->awaited > 0) {
        return false;
    }
    w->gather_ms = 0;
    w->looked = 0;
    return true;
}

/* One round over the shards of which nothing is on its way; without credit it goes on later where it is. */
static void watch_go(struct watch *w)
{
    if (w->gather_ms != 0 && !watch_gather(w)) {
        return;
    }
    for (; w->looked < w->part_count; w->looked++) {
        struct watch_part *part = &w->parts[(w->first + w->looked) % w->part_count];
        if (watch_waits_here(part) && watch_way_round(part) != 0 && watch_has_credit(w)) {
            watch_release(part);
        }
        if (part->state == PART_IDLE && part->placed) {
            watch_part_look(part);
        } else if (part->state == PART_IDLE) {
            watch_part_start(part);
        }
        if (!list_empty(&w->line)) {
            return;
        }
    }
    w->looked = 0;
}

/* No answer can be given while the replica here confirms an index; that ends by the end of its patience. */
static bool watch_is_starting(const struct watch *w)
{
    for (uint32_t i = 0; w->starts && i < w->part_count; i++) {
        if (w->parts[i].state == PART_STARTING) {
            return true;
        }
    }
    return false;
}

/* Answer if there is something, or if it is the end; another node does not wait for a shard that is lost. */
static void watch_settle(struct watch *w, bool end)
{
    end = end || w->is_refused || (w->call->request.forwarded && w->parts[0].err != DKV_OK);
    if (!watch_is_over(w) && end && !watch_is_starting(w)) {
        watch_answer(w);
    }
}

void watch_look(struct watch *w)
{
    if (!w->is_refused) {
        watch_go(w);
    }
    watch_settle(w, false);
}

/* Now and then: its time may be over; else shards that failed are tried again. */
static void watches_sweep(struct router *r, struct link *list)
{
    struct link all;
    struct link *item;
    list_detach(list, &all);
    while ((item = list_pop(&all)) != NULL) {
        struct watch *w = CONTAINER(item, struct watch, link);
        list_push(list, item);
        bool is_late = router_now(r) >= w->answer_ms;
        if (is_late && w->gather_ms != 0 && list_empty(&w->line)) {
            watch_go(w); /* it has not looked at the replicas here yet */
        }
        if (is_late || r->stopped || w->call->abandoned) {
            watch_settle(w, true);
        } else if (list_empty(&w->line)) {
            watch_look(w);
        }
    }
}

void watches_turn(struct router *r)
{
    struct watches *ws = &r->watches;
    ws->credit = TURN_CREDIT;
    while (ws->credit > 0 && !list_empty(&ws->in_line)) {
        watch_look(CONTAINER(list_pop(&ws->in_line), struct watch, line));
    }
    if (r->stopped || router_now(r) >= ws->brief_ms) {
        watches_sweep(r, &ws->brief);
        ws->brief_ms = list_empty(&ws->brief) ? UINT64_MAX : router_now(r) + BRIEF_LOOK_MS;
    }
    if (r->stopped || router_now(r) >= ws->look_ms) {
        watches_sweep(r, &ws->waiting);
        watch_ask_sweep(r, r->stopped);
        bool none = list_empty(&ws->waiting) && list_empty(&ws->brief) && ws->asks == 0;
        ws->look_ms = none ? UINT64_MAX : router_now(r) + WATCH_LOOK_MS;
    }
}

uint64_t watches_deadline(const struct watches *ws)
{
    return list_empty(&ws->in_line) ? deadline_earlier(ws->look_ms, ws->brief_ms) : 0;
}

/* ---- beginning ---------------------------------------------------------------------------------------- */

/* How long before its deadline a watch is to be answered. The look that sees it may come that much later. */
static uint64_t watch_margin_ms(uint64_t left_ms)
{
    uint64_t least = left_ms / 2 < WATCH_LOOK_MS ? left_ms / 2 : WATCH_LOOK_MS;
    uint64_t part = left_ms / 8 < ANSWER_MS ? left_ms / 8 : ANSWER_MS;
    return part > least ? part : least;
}

static struct watch *watch_new(struct router_call *call, uint32_t parts)
{
    struct watch *w = mem_zalloc(1, sizeof *w + parts * sizeof w->parts[0]);
    if (w == NULL) {
        return NULL;
    }
    const struct request *q = &call->request;
    uint64_t now = router_now(call->router);
    uint64_t left = call->deadline_ms > now ? call->deadline_ms - now : 0;
    w->call = call;
    w->answer_ms = call->deadline_ms - watch_margin_ms(left);
    w->limit = q->limit == 0 || q->limit > WATCH_EVENTS_MAX ? WATCH_EVENTS_MAX : q->limit;
    w->limit_bytes = q->limit_bytes == 0 || q->limit_bytes > SCAN_BYTES_MAX ? SCAN_BYTES_MAX : q->limit_bytes;
    w->quota = w->limit / parts > QUOTA_EVENTS ? w->limit / parts : QUOTA_EVENTS;
    w->quota = w->quota < w->limit ? w->quota : w->limit;
    w->quota_bytes = w->limit_bytes / parts > 0 ? w->limit_bytes / parts : 1;
    w->part_count = parts;
    w->first = (uint32_t)rng_below(&call->router->watches.rng, parts);
    call->router->watches.parts += parts;
    return w;
}

static void watch_place_part(struct watch *w, uint32_t i, uint32_t shard)
{
    struct watch_part *part = &w->parts[i];
    part->watch = w;
    part->shard = shard;
    part->place.shard = shard;
    part->placed = token_find(&w->cursor, shard, &part->place);
    w->starting += part->placed ? 0 : 1;
    w->starts = w->starting > 0;
}

/* The one shard it is about; 0: all. False: there is no such shard, and the call was answered. */
static bool watch_shard(struct router_call *call, uint32_t *shard)
{
    const struct request *q = &call->request;
    struct node *n = router_node(call->router);
    *shard = q->shard;
    if (q->shard != 0 && map_shard(node_map(n), q->shard) == NULL) {
        router_fail(call, DKV_BAD_REQUEST, "there is no such shard");
        return false;
    }
    if (q->shard == 0) {
        *shard = q->by_prefix ? ring_find_prefix(node_ring(n), q->key) : ring_find(node_ring(n), q->key);
    }
    return true;
}

static void watch_enlist(struct watch *w)
{
    struct watches *ws = &w->call->router->watches;
    uint64_t now = router_now(w->call->router);
    bool is_brief = w->answer_ms + WATCH_LOOK_MS > w->call->deadline_ms;
    list_push(is_brief ? &ws->brief : &ws->waiting, &w->link);
    ws->look_ms = deadline_earlier(ws->look_ms, now + WATCH_LOOK_MS);
    ws->brief_ms = is_brief ? deadline_earlier(ws->brief_ms, now + BRIEF_LOOK_MS) : ws->brief_ms;
}

/* A cursor of another cluster is none here, nor is one of other keys for the shards that it lacks: what came
 * since is as good as gone. */
static void watch_begin(struct router_call *call, uint32_t shard, struct token *cursor)
{
    uint16_t cluster = promise_cluster(call);
    bool foreign = token_is_foreign(cursor, cluster);
    if (foreign) {
        token_fini(cursor);
    }
    struct watches *ws = &call->router->watches;
    uint32_t parts = shard != 0 ? 1 : node_map(router_node(call->router))->shard_count - 1;
    struct watch *w = ws->parts + parts > WATCH_PARTS_MAX ? NULL : watch_new(call, parts);
    if (w == NULL) {
        token_fini(cursor);
        router_fail(call, DKV_LIMIT, TOO_MANY);
        return;
    }
    w->cursor = *cursor;
    w->cursor.cluster = cluster;
    w->cursor.epoch = node_map(router_node(call->router))->epoch;
    for (uint32_t i = 0; i < parts; i++) {
        watch_place_part(w, i, shard != 0 ? shard : i + 1);
    }
    w->compacted = foreign || (w->starts && w->cursor.n > 0);
    if (parts > 1 && !w->starts) {
        uint64_t long_trip_ms = router_now(call->router) + call->router->config.election_ms / 2;
        w->gather_ms = deadline_earlier(long_trip_ms, w->answer_ms);
    }
    watch_enlist(w);
    watch_go(w);
    watch_settle(w, false);
}

void watch_route(struct router_call *call)
{
    uint32_t shard = 0;
    struct token cursor;
    if (!admit_level(call) || !watch_shard(call, &shard)) {
        return;
    }
    dkv_err err = token_decode(call->request.token, &cursor);
    if (err == DKV_MALFORMED || cursor.now || promise_is_made_up(call, &cursor)) {
        token_fini(&cursor);
        router_fail(call, DKV_BAD_REQUEST, "the cursor makes no sense");
    } else if (err != DKV_OK) {
        router_fail(call, err, NULL);
    } else {
        watch_begin(call, shard, &cursor);
    }
}
