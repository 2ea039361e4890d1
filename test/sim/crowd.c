/* crowd.c - see crowd.h.
 *
 * Happy path: client_begin chooses key and operation and notes when it was called; client_send asks a node;
 * on_answer notes when and how it returned. What can go wrong: no node is up: later; the answer says "not
 * applied": the operation never was, unless a copy of it is in doubt; "unknown", or no answer in time:
 * another copy goes to another node; its deadline: it may be applied at any time after its call. No answer at
 * all when the history is judged: a violation, for every call is answered. */
#include "sim/crowd.h"

#include "base/mem.h"
#include "sim/crowd_internal.h"
#include "sim/oracle.h"

#include <stdio.h>

#define VALUE_MAX   256u
#define READ_ALL_MS 5000u
#define CALL_MS     1500u
#define PATIENCE_MS 500u
#define THINK_MS    24u
#define RETRY_MS    20u
#define RESETS_MAX  12u /* one in 4 to so many attempts loses its connection */

struct crowd *crowd_new(struct sim *s)
{
    struct crowd *c = mem_zalloc(1, sizeof *c);
    ensure(c != NULL);
    c->sim = s;
    c->count = 5 + (uint32_t)rng_below(&s->rng, CLIENTS_MAX - 4);
    c->key_count = 4 + (uint32_t)rng_below(&s->rng, KEYS_MAX - 3);
    c->think_ms = 1 + rng_below(&s->rng, THINK_MS);
    c->reset_one_in = 4 + rng_below(&s->rng, RESETS_MAX - 3);
    c->value_max = 16 + (uint32_t)rng_below(&s->rng, VALUE_MAX - 16);
    c->history = history_new();
    ensure(c->history != NULL);
    for (uint32_t i = 0; i < CLIENTS_MAX; i++) {
        c->all[i].has_session = i % 3 != 0;
        c->all[i].nameless = i % 5 == 4;
    }
    for (uint32_t i = 0; i < c->key_count; i++) {
        snprintf(c->keys[i], KEY_NAME_MAX, "key-%u", i);
        snprintf(c->keys[c->key_count + i], KEY_NAME_MAX, "count-%u", i);
    }
    return c;
}

void crowd_free(struct crowd *c)
{
    if (c == NULL) {
        return;
    }
    ensure(c->attempts == 0);
    for (uint32_t i = 0; i <= CLIENTS_MAX; i++) {
        token_fini(&c->all[i].seen);
    }
    history_free(c->history);
    mem_free(c->operations);
    mem_free(c);
}

static uint64_t crowd_now(const struct crowd *c)
{
    return c->sim->world->now_ms;
}

/* ---- answers ------------------------------------------------------------------------------------------ */

static void client_trace(const struct crowd *c, const struct operation *o, const struct attempt *a,
                         const char *what)
{
    static const char *const levels[] = {
        [READ_LINEARIZABLE] = "", [READ_STALE] = " stale", [READ_SESSION] = " session"};
    sim_trace(c->sim, "client %u: %s %s%s at n%u: %s (op %zu)", o->client, op_name(o->op), c->keys[o->key],
              levels[o->consistency], a == NULL ? 0 : a->node, what, (size_t)(o - c->operations));
}

static void client_count(struct crowd *c, const struct operation *o)
{
    struct sim_totals *t = &c->sim->totals;
    bool write = op_is_write(o->op);
    bool done = o->ending == ENDING_OK || o->ending == ENDING_CONDITION;
    t->unknown += o->ending == ENDING_UNKNOWN;
    t->writes += done && write;
    t->reads += done && !write && o->consistency == READ_LINEARIZABLE;
    t->stale += done && !write && o->consistency == READ_STALE;
    t->bounded += done && !write && o->max_stale_ms > 0;
    t->sessions += done && !write && o->consistency == READ_SESSION;
}

static void client_end(struct crowd *c, struct client *client, enum ending ending, const struct reply *reply)
{
    struct operation *o = &c->operations[client->number];
    ensure(client->busy);
    client->busy = false;
    client->again_ms = crowd_now(c) + rng_below(&c->sim->rng, c->think_ms);
    o->ending = ending;
    crowd_note_end(c, o, reply);
    client_count(c, o);
    client_trace(c, o, NULL, ending == ENDING_UNKNOWN ? "unknown in the end" : err_text(reply->err));
}

static void client_doubt(struct client *client)
{
    client->doubt_ms = client->in_doubt ? client->doubt_ms : client->sent_ms;
    client->in_doubt = true;
}

/* Deleting a key that is not there is an answer: it wrote that there is none. */
static enum ending client_judge(enum op op, dkv_err err)
{
    if (err == DKV_OK || (err == DKV_NOT_FOUND && op != OP_PUT)) {
        return ENDING_OK;
    }
    if (err == DKV_CONDITION) {
        return ENDING_CONDITION;
    }
    return op_is_write(op) && err == DKV_UNKNOWN ? ENDING_UNKNOWN : ENDING_REFUSED;
}

static void attempt_free(struct attempt *a)
{
    buf_fini(&a->value);
    buf_fini(&a->token);
    mem_free(a);
}

/* The client's attempt ended with that answer. */
static void client_answered(struct crowd *c, struct client *client, const struct attempt *a,
                            const struct reply *reply)
{
    struct operation *o = &c->operations[client->number];
    enum ending ending = client_judge(o->op, reply->err);
    client->attempt = NULL;
    client_trace(c, o, a, err_text(reply->err));
    if (o->op == OP_GET) {
        oracle_served(c->sim->oracle, a->node, reply);
    }
    if (ending == ENDING_UNKNOWN && a->counts) {
        client_doubt(client);
    }
    if (client->in_doubt && !write_is_settled(reply->err)) {
        client->retry_ms = crowd_now(c) + rng_below(&c->sim->rng, RETRY_MS);
        return; /* once more, if there is time */
    }
    if (reply->err == DKV_OK && op_is_write(o->op)) {
        struct slice value = a->call.request.value;
        oracle_acknowledged(c->sim->oracle, reply->shard, reply->id, a->call.request.key,
                            o->op == OP_PUT ? &value : NULL);
    }
    client_end(c, client, ending, reply);
    if (ending == ENDING_OK || ending == ENDING_CONDITION) {
        crowd_note_promise(c, client, a, reply);
    }
}

static void on_answer(struct router_call *call, const struct reply *reply)
{
    struct attempt *a = CONTAINER(call, struct attempt, call);
    struct crowd *c = a->crowd;
    c->attempts--;
    if (call->request.op == OP_GET) {
        oracle_served(c->sim->oracle, a->node, reply);
    }
    if (a->client != NULL) {
        client_answered(c, a->client, a, reply);
    }
    attempt_free(a);
}

/* ---- attempts ----------------------------------------------------------------------------------------- */

/* Good until the same moment as the first copy of which nobody knows, by the clock of the node asked. */
static void client_identify(struct client *client, const struct crowd *c, const struct host *h,
                            struct request *q)
{
    uint64_t now = crowd_now(c);
    uint64_t over = (client->in_doubt ? client->doubt_ms : now) + WRITE_LIFE_MS;
    snprintf((char *)q->id.client, sizeof q->id.client, "client %zu", (size_t)(client - c->all));
    q->id.sequence = client->sequence;
    q->id.lowest_unanswered = client->sequence;
    q->until = world_clock(h) + over - now;
}

static struct attempt *attempt_new(struct crowd *c, struct client *client, uint32_t node)
{
    const struct operation *o = &c->operations[client->number];
    const struct host *h = &c->sim->world->hosts[node];
    struct attempt *a = mem_zalloc(1, sizeof *a);
    ensure(a != NULL);
    *a = (struct attempt){.call = {.cb = on_answer}, .crowd = c, .client = client, .node = node};
    a->call.request = (struct request){
        .op = o->op,
        .key = slice_str(c->keys[o->key]),
        .consistency = o->consistency,
        .max_stale_ms = o->max_stale_ms,
        .condition = o->if_absent ? CONDITION_ABSENT : CONDITION_NONE,
        .delta = o->op == OP_INCR,
        .timeout_ms = (uint32_t)(client->deadline_ms - crowd_now(c)),
    };
    if (o->op == OP_PUT) {
        crowd_put_value(c, client->number, &a->value);
        a->call.request.value = buf_slice(&a->value);
    }
    a->counts = op_is_write(o->op) && once_counts(h->node) && !client->nameless;
    if (a->counts) {
        client_identify(client, c, h, &a->call.request);
    }
    crowd_give_token(c, client, a);
    return a;
}

/* Any that is up, also while it is frozen: the request waits in its door. 0: none was found. */
static uint32_t client_any_node(const struct crowd *c)
{
    uint32_t node = 1 + (uint32_t)rng_below(&c->sim->rng, c->sim->world->node_count);
    return c->sim->world->hosts[node].up ? node : 0;
}

/* Without read rounds: a node that takes itself for the leader answers from what it has. */
static enum consistency client_asks(const struct crowd *c, const struct attempt *a)
{
    struct node *n = c->sim->world->hosts[a->node].node;
    uint32_t shard = ring_find(node_ring(n), a->call.request.key);
    const struct replica *r = node_replica(n, shard);
    bool leads = r != NULL && replica_status(r)->ready;
    return c->sim->options.without_rounds && leads ? READ_STALE : a->call.request.consistency;
}

static void client_send(struct crowd *c, struct client *client, uint32_t node)
{
    struct rng *rng = &c->sim->rng;
    struct attempt *a = attempt_new(c, client, node);
    const struct operation *o = &c->operations[client->number];
    if (client->in_doubt && !a->counts) { /* it might be applied again */
        attempt_free(a);
        client_end(c, client, ENDING_UNKNOWN, &(struct reply){.err = DKV_UNKNOWN});
        return;
    }
    if (o->op == OP_GET && client != &c->all[CLIENTS_MAX]) {
        a->call.request.consistency = client_asks(c, a);
    }
    uint64_t stays_ms = rng_below(rng, c->reset_one_in) == 0 ? rng_below(rng, PATIENCE_MS / 10) : PATIENCE_MS;
    client->attempt = a;
    client->sent_ms = crowd_now(c);
    a->sent_ms = client->sent_ms;
    client->give_up_ms = client->sent_ms + stays_ms;
    c->attempts++;
    router_submit(c->sim->world->hosts[node].router, &a->call);
    client_trace(c, o, a, "asked");
}

/* Its connection broke, or it hangs: what the node does with it, nobody hears. A write without identity is
 * waited for. */
static void client_give_up(struct crowd *c, struct client *client)
{
    const struct operation *o = &c->operations[client->number];
    if (op_is_write(o->op) && !client->attempt->counts) {
        client->give_up_ms = UINT64_MAX;
        return;
    }
    if (op_is_write(o->op)) {
        client_doubt(client);
    }
    client_trace(c, o, client->attempt, "given up");
    client->attempt->client = NULL;
    client->attempt = NULL;
    client->retry_ms = crowd_now(c);
}

static void client_go_on(struct crowd *c, struct client *client)
{
    uint64_t now = crowd_now(c);
    if (client->attempt != NULL) {
        if (now >= client->give_up_ms && now < client->deadline_ms) {
            client_give_up(c, client);
        }
    } else if (now >= client->deadline_ms) {
        dkv_err err = client->in_doubt ? DKV_UNKNOWN : DKV_UNAVAILABLE;
        client_end(c, client, client->in_doubt ? ENDING_UNKNOWN : ENDING_REFUSED,
                   &(struct reply){.err = err});
    } else if (now >= client->retry_ms) {
        uint32_t node = client_any_node(c);
        if (node != 0) {
            client_send(c, client, node);
        }
    }
}

/* ---- operations --------------------------------------------------------------------------------------- */

static void client_choose(const struct crowd *c, struct operation *o)
{
    struct rng *rng = &c->sim->rng;
    uint64_t what = rng_below(rng, 100);
    o->key = (uint32_t)rng_below(rng, c->key_count);
    o->op = what < 35 ? OP_PUT : what < 40 ? OP_DELETE : what < 55 ? OP_INCR : OP_GET;
    o->if_absent = o->op == OP_PUT && what < 10;
    if (o->op == OP_INCR || (o->op == OP_GET && what < 65)) {
        o->key += c->key_count;
    }
    o->consistency = what >= 86 ? READ_STALE : what >= 76 ? READ_SESSION : READ_LINEARIZABLE;
    o->max_stale_ms = what >= 94 ? 1 + rng_below(rng, 2 * WORLD_ELECTION_MS) : 0;
}

static void client_begin(struct crowd *c, struct client *client, struct operation *o, uint32_t node)
{
    client->busy = true;
    client->in_doubt = false;
    client->deadline_ms = crowd_now(c) + CALL_MS;
    client->sequence += op_is_write(o->op);
    crowd_note_call(c, o);
    client_send(c, client, node);
}

static void client_act(struct crowd *c, struct client *client)
{
    uint32_t node = client_any_node(c);
    if (node == 0) {
        return;
    }
    struct operation *o = crowd_note(c, client);
    client_choose(c, o);
    client_begin(c, client, o, node);
}

void crowd_turn(struct crowd *c)
{
    for (uint32_t i = 0; i <= CLIENTS_MAX; i++) {
        struct client *client = &c->all[i];
        if (client->busy) {
            client_go_on(c, client);
        } else if (i < c->count && !c->stopped && crowd_now(c) >= client->again_ms) {
            client_act(c, client);
        }
    }
}

void crowd_stop(struct crowd *c)
{
    c->stopped = true;
}

bool crowd_is_idle(const struct crowd *c)
{
    for (uint32_t i = 0; i <= CLIENTS_MAX; i++) {
        if (c->all[i].busy) {
            return false;
        }
    }
    return c->attempts == 0;
}

/* False: it was answered "unavailable", as a node may whose link to the leader is not up yet. */
static bool crowd_read(struct crowd *c, uint32_t node, uint32_t key)
{
    struct client *reader = &c->all[CLIENTS_MAX];
    struct world *w = c->sim->world;
    struct operation *o = crowd_note(c, reader);
    o->op = OP_GET;
    o->key = key;
    client_begin(c, reader, o, node);
    reader->give_up_ms = UINT64_MAX;
    for (uint64_t end = w->now_ms + 2 * CALL_MS; reader->busy && w->now_ms < end;) {
        world_step(w, end);
    }
    return !reader->busy && c->operations[reader->number].ending == ENDING_OK;
}

void crowd_read_all(struct crowd *c, uint32_t node)
{
    uint64_t end = c->sim->world->now_ms + READ_ALL_MS;
    for (uint32_t key = 0; key < 2 * c->key_count;) {
        if (crowd_read(c, node, key)) {
            key++;
        } else if (c->sim->world->now_ms >= end) {
            sim_violation(c->sim, "%s cannot be read at node %u when all faults are over", c->keys[key],
                          node);
        }
    }
}

uint64_t crowd_written(const struct crowd *c)
{
    return c->sim->totals.writes;
}
