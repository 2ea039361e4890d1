/* room.c - see room.h. */
#include "shard/room.h"

#include "base/log.h"
#include "shard/node_internal.h"

#define ROOM_WHY "the disks of most of its nodes are full or slow"

bool room_stands(struct room_watch *w, uint64_t commit, uint64_t last, uint64_t now_ms)
{
    if (commit == last || commit != w->commit || w->since_ms == 0) {
        *w = (struct room_watch){.commit = commit, .since_ms = now_ms};
    }
    return now_ms - w->since_ms >= ROOM_STALL_MS;
}

/* Have the nodes of a majority of its voters a well disk? A node not heard of lately is asked, and counts as
 * well: that it is slow to answer is another complaint's. */
static bool room_is_enough(struct node *n, const struct seat *seat, uint64_t now_ms)
{
    struct disk_voters voters = node_disk_voters(n, seat, now_ms);
    return voters.all - voters.ill > voters.all / 2;
}

static bool room_lacks(struct node *n, struct seat *seat, uint64_t now_ms)
{
    const struct group_status *s = seat->replica == NULL ? NULL : replica_status(seat->replica);
    if (s == NULL || !s->ready) {
        seat->room = (struct room_watch){0};
        return false;
    }
    return room_stands(&seat->room, s->commit, s->last, now_ms) && !room_is_enough(n, seat, now_ms);
}

void room_turn(struct node *n, uint64_t now_ms)
{
    if (now_ms < n->room_ms) {
        return;
    }
    n->room_ms = now_ms + ROOM_LOOK_MS;
    const struct seat *was = n->lacks_room;
    n->lacks_room = NULL;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        if (room_lacks(n, &n->seats[i], now_ms) && n->lacks_room == NULL) {
            n->lacks_room = &n->seats[i];
        }
    }
    if (n->lacks_room != NULL && was == NULL) {
        log_warn("event=writes_held_up shard=%u reason=\"" ROOM_WHY "\"", n->lacks_room->shard);
    } else if (n->lacks_room == NULL && was != NULL) {
        log_info("event=writes_go_on");
    }
}

void room_explain(const struct node *n, struct buf *out)
{
    if (n->lacks_room != NULL) {
        buf_printf(out, "shard %u takes no writes: " ROOM_WHY, n->lacks_room->shard);
    }
}
