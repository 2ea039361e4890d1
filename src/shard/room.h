/* room.h - a leader whose followers answer, and store nothing.
 *
 * Followers on disks that are crowded or hang answer as ever (shard/node_disk.h), so their shard has a leader
 * and takes no writes. A leader that has entries in flight and has committed nothing for ROOM_STALL_MS asks
 * the other voters' nodes for their health; when those with a well disk are no majority, the node says so in
 * its health and, once, in its log.
 *
 * Or those that store are a majority, and some of them are cut off from the leader. They elect nobody, for
 * the others hear a leader and refuse their pre-votes. So it hands over when, for ROOM_LEAVE_MS, some voter
 * has said that it reaches more of them, and enough. Else it stays: it still serves reads, which an election
 * that fails would end.
 *
 * What can go wrong: voters that it cannot ask are taken to store. If they do not, the shard may lose its
 * reads as well, or go from one leader to another; it took no writes before, either. */
#ifndef DKV_SHARD_ROOM_H
#define DKV_SHARD_ROOM_H

#include "shard/node_disk.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ROOM_LOOK_MS  250u
#define ROOM_STALL_MS 1000u

/* By then a node that is gone or frozen is so for all others, too, and they have said so. */
#define ROOM_LEAVE_MS ((LINK_ALIVE_MISSED_MAX + 1) * LINK_ALIVE_MS + DISK_FRESH_MS)

struct buf;
struct node;
struct seat;

/* Of a group led here, at the last look. All-zero: none yet. */
struct room_watch {
    uint64_t commit;
    uint64_t since_ms; /* it has stood there, with entries in flight */
    uint64_t heirs_ms; /* there have been voters that reach more; 0: there are none */
};

/* The group has committed that much of a log that ends there. True: it has stood for too long. */
bool room_stands(struct room_watch *w, uint64_t commit, uint64_t last, uint64_t now_ms);

/* Does this node reach as many voters that may store as the leader of that seat's shard does? Unless it
 * reaches all nodes, they are asked, and it is false until the leader has said that it stores: look again
 * soon. */
bool room_reaches_as_far(struct node *n, const struct seat *seat, uint64_t now_ms);

/* End of a loop turn. */
void room_turn(struct node *n, uint64_t now_ms);

/* Which shard waits for room elsewhere, in words; nothing: none does. */
void room_explain(const struct node *n, struct buf *out);

#endif
