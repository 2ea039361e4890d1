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

bool room_reaches_as_far(struct node *n, const struct seat *seat, uint64_t now_ms)
{
    if (node_count_reachable(n) == node_map(n)->node_count) {
        return true;
    }
    struct disk_voters voters = node_disk_voters(n, seat, now_ms);
    uint32_t leader = node_leader(n, seat->shard);
    uint64_t no_farther = voters.storing & ~node_disk_reaching(n, &voters, voters.reach + 1);
    return leader != 0 && nodeset_has(no_farther, leader);
}

/* The shard stands. */
static void room_leave(struct node *n, struct seat *seat, const struct disk_voters *voters, uint64_t now_ms)
{
    size_t too_few = voters->reach > voters->all / 2 ? voters->reach : voters->all / 2;
    uint64_t heirs = node_disk_reaching(n, voters, too_few + 1);
    if (heirs == 0) {
        seat->room.heirs_ms = 0;
    } else if (seat->room.heirs_ms == 0) {
        seat->room.heirs_ms = now_ms;
    } else if (now_ms >= seat->room.heirs_ms + ROOM_LEAVE_MS) {
        node_disk_leave(n, seat, heirs, "it commits nothing, and reaches fewer voters");
    }
}

/* True: the shard is led here, and stands for want of well disks. One not heard of counts as well. */
static bool room_look(struct node *n, struct seat *seat, uint64_t now_ms)
{
    const struct group_status *s = seat->replica == NULL ? NULL : replica_status(seat->replica);
    if (s == NULL || s->role != ROLE_LEADER) {
        seat->room = (struct room_watch){0};
        return false;
    }
    if (!room_stands(&seat->room, s->commit, s->last, now_ms)) {
        return false;
    }
    struct disk_voters voters = node_disk_voters(n, seat, now_ms);
    room_leave(n, seat, &voters, now_ms);
    return voters.all - nodeset_count(voters.ill) <= voters.all / 2;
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
        if (room_look(n, &n->seats[i], now_ms) && n->lacks_room == NULL) {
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
