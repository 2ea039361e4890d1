/* explain.c - see explain.h. */
#include "front/explain.h"

#include "base/limits.h"
#include "base/text.h"

#include <inttypes.h>

#define SHOWN 64u /* bytes of a name that a sentence repeats */

static const struct {
    dkv_err err;
    const char *why;
} explain_texts[] = {
    {DKV_NOT_A_NUMBER, "the value is not a whole number, or the sum does not fit in 64 bits"},
    {DKV_TOO_LATE, "the time this write was given has passed: it was not applied and will not be"},
    {DKV_WRONG_SHARD, "the key is not this shard's: the map has changed"},
    {DKV_TOO_LARGE, "the key or the value is over its limit"},
    {DKV_BAD_REQUEST, "the shard can make nothing of this write"},
    {DKV_UNSUPPORTED, "a node of the cluster runs a version that does not know this operation"},
};

const char *explain_refusal(dkv_err err)
{
    for (size_t i = 0; i < sizeof explain_texts / sizeof explain_texts[0]; i++) {
        if (explain_texts[i].err == err) {
            return explain_texts[i].why;
        }
    }
    return NULL;
}

/* ---- conditions --------------------------------------------------------------------------------------- */

/* Is it the key that the condition asks for? If so, something else was amiss. */
static bool explain_holds(const struct request *q, const struct state_result *result)
{
    switch (q->condition) {
    case CONDITION_NONE:
        return true;
    case CONDITION_ABSENT:
        return result->version == 0;
    case CONDITION_PRESENT:
        return result->version != 0;
    case CONDITION_ID:
        return result->version != 0 && result->id == q->condition_number;
    case CONDITION_VERSION:
        return result->version == q->condition_number;
    }
    return true;
}

static void explain_lock(struct slice name, uint64_t token, struct buf *why)
{
    buf_printf(why, "the lock \"");
    text_escape(name, SHOWN, why);
    buf_printf(why, "\" is not held with token %" PRIu64, token);
}

static void explain_condition(const struct request *q, const struct state_result *result, struct buf *why)
{
    if (q->op == OP_LOCK && (q->number == 0 || result->count > 0)) {
        buf_put_text(why, "the lock is held by another");
    } else if (q->op == OP_LOCK || q->op == OP_UNLOCK) {
        explain_lock(q->key, q->number, why);
    } else if (q->fence.len > 0 && explain_holds(q, result)) {
        explain_lock(q->fence, q->number, why);
    } else if (result->version == 0) {
        buf_put_text(why, "there is no such key");
    } else {
        buf_printf(why, "the key has id %" PRIu64 " and version %" PRIu64, result->id, result->version);
    }
}

/* A shard is full of something. */
static void explain_limit(const struct request *q, struct buf *why)
{
    if (q->op == OP_LOCK) {
        buf_printf(why, "the shard holds %u locks, the most it may; or ", SHARD_LOCKS_MAX);
    }
    buf_printf(why, "the shard remembers as many writes as it may: of %u clients, %u of a client, %u bytes",
               SHARD_CLIENTS_MAX, CLIENT_ANSWERS_MAX, ANSWERS_BYTES_MAX);
}

void explain_result(const struct request *q, const struct state_result *result, struct buf *why)
{
    const char *text = explain_refusal(result->err);
    if (result->err == DKV_CONDITION) {
        explain_condition(q, result, why);
    } else if (result->err == DKV_TOO_LARGE && q->op == OP_TXN) {
        buf_printf(why, "what this transaction reads takes more than %u bytes", TXN_BYTES_MAX);
    } else if (result->err == DKV_LIMIT) {
        explain_limit(q, why);
    } else if (text != NULL) {
        buf_put_text(why, text);
    }
}

/* ---- nodes -------------------------------------------------------------------------------------------- */

void explain_missing(struct node *n, const struct map_shard *of, struct buf *out)
{
    const struct map *map = node_map(n);
    const char *before = " (missing: ";
    for (uint32_t id = 1; id <= map->node_count; id++) {
        bool counts = of == NULL || map_replica_on(of, id) != NULL;
        if (counts && !node_is_reachable(n, id)) {
            buf_printf(out, "%s%s", before, map_node(map, id)->name);
            before = ", ";
        }
    }
    buf_put_text(out, before[0] == ',' ? ")" : "");
}

void explain_few(struct node *n, struct buf *out)
{
    buf_printf(out, "only %u of %u nodes can be reached", node_count_reachable(n), node_map(n)->node_count);
    explain_missing(n, NULL, out);
}
