/* identity.c - see identity.h. */
#include "client/identity.h"

void identity_begin(struct numbering *n, struct client_call *call)
{
    call->id = (struct write_id){0};
    call->own = (struct numbered){0};
    if (!op_is_write(call->request.op)) {
        return;
    }
    if (write_id_is_set(&call->request.id)) {
        call->id = call->request.id;
        return;
    }
    numbering_begin(n, &call->own);
    memcpy(call->id.client, n->client, sizeof n->client);
    call->id.sequence = call->own.number;
}

void identity_end(struct client_call *call)
{
    numbering_end(&call->own);
}

static bool identity_is_ours(const struct client_call *call)
{
    return call->own.number != 0;
}

bool identity_has_room(const struct numbering *n, const struct client_call *call)
{
    return !identity_is_ours(call) || call->id.sequence < numbering_lowest(n) + CLIENT_ANSWERS_MAX;
}

void identity_stamp(const struct numbering *n, struct client_call *call, const struct node_clock *clock,
                    uint64_t now_ms, struct request *copy)
{
    call->counts = clock->counts && write_id_is_set(&call->id);
    copy->id = (struct write_id){0};
    copy->until = 0;
    if (!call->counts) {
        return;
    }
    uint64_t life_ms = WRITE_LIFE_MS;
    if (call->in_doubt) {
        ensure(now_ms < call->doubt_ms + WRITE_LIFE_MS);
        life_ms = call->doubt_ms + WRITE_LIFE_MS - now_ms;
    }
    copy->id = call->id;
    copy->id.lowest_unanswered = identity_is_ours(call) ? numbering_lowest(n) : call->id.lowest_unanswered;
    copy->until = clock->node_ms + (now_ms - clock->client_ms) + life_ms;
    call->late_ms = now_ms + life_ms / 2;
    call->clock_ms = clock->client_ms;
}

bool identity_is_late(const struct client_call *call, uint64_t now_ms)
{
    return now_ms >= call->late_ms || call->clock_ms < call->begun_ms;
}
