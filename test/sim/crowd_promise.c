/* crowd_promise.c - sessions of clients, and what answers say beside their values: noted for the rules of
 * check/rules.h, with the moments of virtual time.
 *
 * Some clients have a session: all they do carries its token. Whatever kind of read it was, its answer is
 * held against what it says of itself. */
#include "check/facts.h"
#include "sim/crowd_internal.h"

#include <stdio.h>

/* ---- sessions ----------------------------------------------------------------------------------------- */

void crowd_give_token(const struct crowd *c, const struct client *client, struct attempt *a)
{
    if (client->has_session && once_counts(c->sim->world->hosts[a->node].node)) {
        token_encode(&client->seen, &a->token);
        a->call.request.token = buf_slice(&a->token);
        a->call.request.want_token = true;
    }
}

static void crowd_take_token(const struct crowd *c, struct client *client, struct slice encoded)
{
    struct token token;
    if (encoded.len == 0 || token_decode(encoded, &token) != DKV_OK) {
        sim_violation(c->sim, "op %u wanted a token and got %zu bytes that are none", client->number,
                      encoded.len);
    }
    token_take(&client->seen, &token);
    token_fini(&token);
}

/* ---- facts -------------------------------------------------------------------------------------------- */

/* FACTS_NONE: nothing was told, or "now". */
static uint32_t crowd_vector(struct facts *facts, struct slice encoded)
{
    struct token t;
    dkv_err err = token_decode(encoded, &t);
    ensure(err == DKV_OK);
    if (encoded.len == 0 || t.now) {
        token_fini(&t);
        return FACTS_NONE;
    }
    uint32_t vector = facts_begin_vector(facts);
    for (uint32_t i = 0; i < t.n; i++) {
        facts_add_place(facts, (struct fact_place){.shard = t.place[i].shard, .index = t.place[i].index});
    }
    token_fini(&t);
    return vector;
}

static struct model_value crowd_fact_value(const struct crowd *c, const struct operation *o,
                                           const struct reply *reply)
{
    if (reply->err != DKV_OK || o->op == OP_DELETE) {
        return model_missing();
    }
    if (crowd_counts(c, o)) {
        return model_number(o->sum);
    }
    return model_number(o->op == OP_GET ? (int64_t)o->saw : (int64_t)(o - c->operations));
}

static uint32_t crowd_fact_client(const struct crowd *c, const struct operation *o)
{
    char name[KEY_NAME_MAX];
    snprintf(name, sizeof name, "c%u", o->client);
    return history_client(c->history, slice_str(name));
}

/* What was answered here was made now; elsewhere: at any time since it was asked. */
static uint64_t crowd_made_ms(const struct crowd *c, const struct attempt *a, const struct reply *reply)
{
    return reply->forwarded ? a->sent_ms : c->sim->world->now_ms;
}

/* It is as strong as what was asked for. */
static void crowd_check_given(const struct crowd *c, const struct client *client, const struct attempt *a,
                              const struct reply *reply)
{
    const struct request *q = &a->call.request;
    bool weaker = reply->consistency != q->consistency &&
                  !(q->consistency == READ_SESSION && reply->consistency == READ_LINEARIZABLE);
    if (q->op == OP_GET && weaker) {
        sim_violation(c->sim, "op %u asked for consistency %d and got %d", client->number,
                      (int)q->consistency, (int)reply->consistency);
    }
    if (q->op == OP_GET && q->max_stale_ms > 0 && (!reply->has_bound || reply->stale_ms > q->max_stale_ms)) {
        sim_violation(c->sim, "op %u asked for an age of %llu ms and got %llu", client->number,
                      (unsigned long long)q->max_stale_ms, (unsigned long long)reply->stale_ms);
    }
}

void crowd_note_promise(struct crowd *c, struct client *client, const struct attempt *a,
                        const struct reply *reply)
{
    const struct operation *o = &c->operations[client->number];
    struct facts *facts = history_facts(c->history);
    bool write = op_is_write(o->op);
    crowd_check_given(c, client, a, reply);
    if (a->call.request.want_token) {
        crowd_take_token(c, client, reply->token);
    }
    if (write && reply->err != DKV_OK) {
        return; /* it changed nothing */
    }
    struct fact f = {
        .kind = write ? FACT_WRITE : FACT_READ,
        .consistency = reply->consistency,
        .key = history_key(c->history, slice_str(c->keys[o->key])),
        .client = crowd_fact_client(c, o),
        .line = client->number + 1,
        .shard = reply->shard,
        .group = FACTS_NONE,
        .seen = crowd_vector(facts, a->call.request.token),
        .token = crowd_vector(facts, reply->token),
        .fence = FACTS_NONE,
        .id = reply->id,
        .version = reply->version,
        .index = reply->index,
        .bound = !write && reply->has_bound ? reply->stale_ms : HISTORY_NEVER,
        .call = write ? o->called_ms : crowd_made_ms(c, a, reply),
        .ret = c->sim->world->now_ms,
        .value = crowd_fact_value(c, o, reply),
    };
    facts_add(facts, &f);
}

void crowd_note_lost(struct crowd *c, const struct operation *o)
{
    struct fact f = {
        .kind = FACT_LOST,
        .key = history_key(c->history, slice_str(c->keys[o->key])),
        .client = crowd_fact_client(c, o),
        .line = (uint32_t)(o - c->operations) + 1,
        .group = FACTS_NONE,
        .seen = FACTS_NONE,
        .token = FACTS_NONE,
        .fence = FACTS_NONE,
        .bound = HISTORY_NEVER,
        .call = o->called_ms,
        .ret = c->sim->world->now_ms,
        .value = model_missing(),
    };
    facts_add(history_facts(c->history), &f);
}
