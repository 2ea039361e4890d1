/* forgetful.c - see forgetful.h. */
#include "sim/forgetful.h"

#include "front/detour.h"
#include "front/resp_internal.h"
#include "shard/replica.h"
#include "store/apply_internal.h"

static bool lookup_is_off;
static bool snapshot_is_off;
static bool session_is_off;
static bool cause_is_off;
static bool age_is_off;
static bool event_is_off;
static bool compare_is_off;
static bool fence_is_off;
static bool lease_is_off;
static bool ttl_is_off;
static bool cursor_is_off;
static bool detour_is_off;
static bool order_is_off;
static bool doubt_is_off;
static bool parts_is_off;

void forgetful_set_lookup(bool off)
{
    lookup_is_off = off;
}

void forgetful_set_snapshot(bool off)
{
    snapshot_is_off = off;
}

void forgetful_set_session(bool off)
{
    session_is_off = off;
}

void forgetful_set_cause(bool off)
{
    cause_is_off = off;
}

void forgetful_set_age(bool off)
{
    age_is_off = off;
}

void forgetful_set_event(bool off)
{
    event_is_off = off;
}

void forgetful_set_compare(bool off)
{
    compare_is_off = off;
}

void forgetful_set_fence(bool off)
{
    fence_is_off = off;
}

void forgetful_set_lease(bool off)
{
    lease_is_off = off;
}

void forgetful_set_ttl(bool off)
{
    ttl_is_off = off;
}

void forgetful_set_cursor(bool off)
{
    cursor_is_off = off;
}

void forgetful_set_detour(bool off)
{
    detour_is_off = off;
}

void forgetful_set_order(bool off)
{
    order_is_off = off;
}

void forgetful_set_doubt(bool off)
{
    doubt_is_off = off;
}

void forgetful_set_parts(bool off)
{
    parts_is_off = off;
}

/* The linker's names: __real_ is the store's own, __wrap_ is what everybody else calls.
 * NOLINTBEGIN(bugprone-reserved-identifier) */
enum answers_verdict __real_answers_look(struct answers *c, const struct write_id *id, uint64_t log_time,
                                         struct state_result *out);
enum answers_verdict __wrap_answers_look(struct answers *c, const struct write_id *id, uint64_t log_time,
                                         struct state_result *out);
dkv_err __real_answers_keep(struct answers *c, const struct write_id *id, uint64_t log_time,
                            const struct state_result *result);
dkv_err __wrap_answers_keep(struct answers *c, const struct write_id *id, uint64_t log_time,
                            const struct state_result *result);
dkv_err __real_state_load(struct state *s, const struct state_item *item);
dkv_err __wrap_state_load(struct state *s, const struct state_item *item);
bool __real_token_find(const struct token *t, uint32_t shard, struct token_place *out);
bool __wrap_token_find(const struct token *t, uint32_t shard, struct token_place *out);
dkv_err __real_depends_merge(struct depends *d, uint32_t self, const struct token *token);
dkv_err __wrap_depends_merge(struct depends *d, uint32_t self, const struct token *token);
bool __real_replica_bound(const struct replica *r, uint64_t *stale_ms);
bool __wrap_replica_bound(const struct replica *r, uint64_t *stale_ms);
dkv_err __real_events_add(struct events *e, const struct event *event);
dkv_err __wrap_events_add(struct events *e, const struct event *event);
bool __real_apply_holds(const struct record *old, enum condition condition, uint64_t number);
bool __wrap_apply_holds(const struct record *old, enum condition condition, uint64_t number);
bool __real_locks_holds(const struct tree *locks, struct slice name, uint64_t token);
bool __wrap_locks_holds(const struct tree *locks, struct slice name, uint64_t token);
uint64_t __real_apply_expires(const struct apply *a, const struct record *old, uint64_t ttl_ms);
uint64_t __wrap_apply_expires(const struct apply *a, const struct record *old, uint64_t ttl_ms);
uint32_t __real_detour_way(struct router *r, uint32_t shard);
uint32_t __wrap_detour_way(struct router *r, uint32_t shard);
void __real_order_begin(struct resp_ask *a);
void __wrap_order_begin(struct resp_ask *a);
void __real_resp_put_refusal(const struct resp_out *out, enum op op, const struct reply *reply);
void __wrap_resp_put_refusal(const struct resp_out *out, enum op op, const struct reply *reply);
bool __real_reply_is_settled(enum op op, const struct reply *reply);
bool __wrap_reply_is_settled(enum op op, const struct reply *reply);
void __real_apply_put(struct apply *a);
void __wrap_apply_put(struct apply *a);
void __real_state_scan(const struct state *s, struct slice prefix, struct slice from, state_visit_fn visit,
                       void *ctx);
void __wrap_state_scan(const struct state *s, struct slice prefix, struct slice from, state_visit_fn visit,
                       void *ctx);

enum answers_verdict __wrap_answers_look(struct answers *c, const struct write_id *id, uint64_t log_time,
                                         struct state_result *out)
{
    return lookup_is_off ? ANSWERS_NEW : __real_answers_look(c, id, log_time, out);
}

dkv_err __wrap_answers_keep(struct answers *c, const struct write_id *id, uint64_t log_time,
                            const struct state_result *result)
{
    return lookup_is_off ? DKV_OK : __real_answers_keep(c, id, log_time, result);
}

dkv_err __wrap_state_load(struct state *s, const struct state_item *item)
{
    return snapshot_is_off && item->table == STATE_ANSWERS ? DKV_OK : __real_state_load(s, item);
}

bool __wrap_token_find(const struct token *t, uint32_t shard, struct token_place *out)
{
    return !session_is_off && __real_token_find(t, shard, out);
}

dkv_err __wrap_depends_merge(struct depends *d, uint32_t self, const struct token *token)
{
    return cause_is_off ? DKV_OK : __real_depends_merge(d, self, token);
}

bool __wrap_replica_bound(const struct replica *r, uint64_t *stale_ms)
{
    *stale_ms = 1;
    return age_is_off || __real_replica_bound(r, stale_ms);
}

dkv_err __wrap_events_add(struct events *e, const struct event *event)
{
    return event_is_off && event->index % 8 == 0 ? DKV_OK : __real_events_add(e, event);
}

bool __wrap_apply_holds(const struct record *old, enum condition condition, uint64_t number)
{
    return (compare_is_off && condition == CONDITION_ID) || __real_apply_holds(old, condition, number);
}

bool __wrap_locks_holds(const struct tree *locks, struct slice name, uint64_t token)
{
    return fence_is_off || __real_locks_holds(locks, name, token);
}

void __wrap_state_scan(const struct state *s, struct slice prefix, struct slice from, state_visit_fn visit,
                       void *ctx)
{
    struct buf behind = {0};
    if (cursor_is_off && from.len > 0) {
        buf_put(&behind, from);
        buf_put_u8(&behind, 0);
        from = buf_slice(&behind);
    }
    __real_state_scan(s, prefix, from, visit, ctx);
    buf_fini(&behind);
}

/* A put calls it within its own file, which the linker leaves alone. */
uint64_t __wrap_apply_expires(const struct apply *a, const struct record *old, uint64_t ttl_ms)
{
    return __real_apply_expires(a, old, lease_is_off && ttl_ms != TTL_KEEP ? (ttl_ms + 3) / 4 : ttl_ms);
}

void __wrap_apply_put(struct apply *a)
{
    const struct command *asked = a->c;
    struct command shorter = *asked;
    shorter.ttl_ms -= ttl_is_off && asked->ttl_ms != TTL_KEEP ? asked->ttl_ms / 4 : 0;
    a->c = &shorter;
    __real_apply_put(a);
    a->c = asked;
}

uint32_t __wrap_detour_way(struct router *r, uint32_t shard)
{
    return detour_is_off ? 0 : __real_detour_way(r, shard);
}

void __wrap_order_begin(struct resp_ask *a)
{
    a->turn.keys = order_is_off ? 0 : a->turn.keys;
    __real_order_begin(a);
}

void __wrap_resp_put_refusal(const struct resp_out *out, enum op op, const struct reply *reply)
{
    struct reply told = *reply;
    told.err = doubt_is_off && reply->err == DKV_UNKNOWN ? DKV_UNAVAILABLE : reply->err;
    __real_resp_put_refusal(out, op, &told);
}

bool __wrap_reply_is_settled(enum op op, const struct reply *reply)
{
    return (parts_is_off && reply->err == DKV_OK) || __real_reply_is_settled(op, reply);
}
/* NOLINTEND(bugprone-reserved-identifier) */
