/* request_log.c - see request_log.h. */
#include "front/request_log.h"

#include "base/log.h"
#include "base/text.h"
#include "front/router_internal.h"

#include <inttypes.h>

#define KEY_SHOWN      128u
#define SLOW_LINES_MAX 10u /* a second */

static void request_log_shard(const struct router_call *call, struct buf *out)
{
    if (call->shard > 0) { /* 0: of none, or of several */
        buf_printf(out, " shard=%u", call->shard);
    }
}

/* rest: what else there is to say of it; finished here. The key comes last, for a long line is cut at its
 * end.
 */
static void request_log_line(bool slow, const struct router_call *call, const struct request_told *told,
                             struct buf *rest)
{
    const struct request *q = told->request;
    if (q->key.len > 0) {
        buf_put_text(rest, " key=\"");
        text_escape(q->key, KEY_SHOWN, rest);
        buf_put_u8(rest, '"');
    }
    log_line(slow ? LOG_WARN : LOG_INFO,
             "event=%s op=%s outcome=\"%s\" ms=%" PRIu64 ".%03" PRIu64 " proto=%s%s",
             slow ? "slow_request" : "request", op_name(q->op), err_text(told->err), told->us / 1000,
             told->us % 1000, call->request.forwarded ? "peer" : proto_name(call->proto), buf_text(rest));
    buf_fini(rest);
}

/* ---- slow ones ---------------------------------------------------------------------------------------- */

static void request_log_where(const struct router_call *call, struct buf *out)
{
    uint64_t now_ms = router_now(call->router);
    uint64_t since_ms = now_ms - call->stage_ms;
    if (call->stage_ms > call->came_ms) {
        buf_printf(out, " waited_ms=%" PRIu64, call->stage_ms - call->came_ms);
    }
    switch (call->stage) {
    case STAGE_WAITS:
        break;
    case STAGE_NODE:
        buf_printf(out, " node=%s node_ms=%" PRIu64,
                   map_node(node_map(router_node(call->router)), call->forward.node)->name, since_ms);
        break;
    case STAGE_WRITE: {
        const struct replica_write *op = &call->write;
        uint64_t proposed_ms = op->has_joined ? call->stage_ms : op->index == 0 ? now_ms : op->proposed_ms;
        buf_printf(out, " queue_ms=%" PRIu64 " commit_ms=%" PRIu64, proposed_ms - call->stage_ms,
                   now_ms - proposed_ms);
        break;
    }
    case STAGE_READ:
        buf_printf(out, " confirm_ms=%" PRIu64, since_ms);
        break;
    case STAGE_PARTS:
        buf_printf(out, " part_shard=%u part_ms=%" PRIu64, call->slowest.shard, call->slowest.ms);
        break;
    }
}

/* False: there were enough in this second. */
static bool request_log_has_room(struct request_log *l, uint64_t now_ms)
{
    if (now_ms / 1000 != l->second) {
        l->second = now_ms / 1000;
        l->lines = 0;
    }
    l->left_out += l->lines >= SLOW_LINES_MAX;
    return l->lines++ < SLOW_LINES_MAX;
}

static void request_log_slow(struct request_log *l, const struct router_call *call,
                             const struct request_told *told)
{
    struct buf where = {0};
    if (!request_log_has_room(l, router_now(call->router))) {
        return;
    }
    request_log_shard(call, &where);
    request_log_where(call, &where);
    if (l->left_out > 0) {
        buf_printf(&where, " left_out=%" PRIu64, l->left_out);
        l->left_out = 0;
    }
    request_log_line(true, call, told, &where);
}

/* Whoever watches, or asks for a transfer, waits for something to happen. */
static bool request_log_may_take_long(enum op op)
{
    return op == OP_WATCH || op == OP_TRANSFER || op == OP_REPLACE;
}

void request_log_put(struct request_log *l, const struct router_call *call, const struct request_told *told)
{
    if (l->all && !call->request.forwarded) {
        struct buf rest = {0};
        request_log_shard(call, &rest);
        request_log_line(false, call, told, &rest);
    }
    if (l->slow_us > 0 && told->us > l->slow_us && !request_log_may_take_long(call->request.op)) {
        request_log_slow(l, call, told);
    }
}
