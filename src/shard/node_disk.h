/* node_disk.h - what a node does about a disk that is full or slow (floor.h).
 *
 * Happy path: a job asks both directories for their room every FLOOR_LOOK_MS, and sooner if a FLOOR_LOOK_PART
 * of the floor was written; every turn looks how long the journal's write has been on its way. Full is also a
 * journal that is crowded (wal/journal.h), or a new map that finds no room (maps.h), whatever the floor.
 *
 * While the disk is full, or soon after a slow write (pace_was_slow_lately()), leaderships here are handed
 * over, each to a voter that answers, is close behind, and whose node says in its HEALTH, asked for every
 * DISK_ASK_MS, that its own disk is well; or only slow, if this one is full or hangs. Unless this one is
 * full, the heir has to reach a majority that stores. One that fails is tried again after DISK_PAUSE_MS. When
 * the disk is full, leaders that are still here after DISK_LEAVE_MS, or a DISK_LEAVE_PART of the floor,
 * refuse the writes of clients. All else goes on: entries of other leaders are stored as long as the journal
 * is not crowded, then only votes and the like; heartbeats are always answered.
 *
 * A leader with room could fill its followers' disks until they store no delete either. So with each look,
 * unless nothing was written and none was full, it asks the other nodes, and refuses puts for a shard where
 * half of the voters or more are full. One that is down does not count: if it comes back, deletes have a way.
 *
 * What can go wrong: a directory that cannot be asked counts as it was. If it was removed the node ends:
 * writes to its open files would still succeed, but no start would find them. */
#ifndef DKV_SHARD_NODE_DISK_H
#define DKV_SHARD_NODE_DISK_H

#include "base/disk.h"
#include "base/jobs.h"
#include "repl/message.h"
#include "shard/floor.h"
#include "shard/forward.h"
#include "shard/node.h"
#include "topo/map.h"

struct seat;

#define DISK_ASK_MS     500u
#define DISK_FRESH_MS   1000u /* an answer counts for so long */
#define DISK_PAUSE_MS   2000u
#define DISK_LEAVE_MS   500u
#define DISK_LEAVE_PART 8u
#define DISK_DRAIN_MS   1500u /* after so long the puts that a full disk found under way are written */
#define DISK_TURN_MS    50u   /* while it is not well, it is looked after this often */

#define DISK_HANG_TIMEOUTS 3u /* a write that takes so many election timeouts hangs */

/* What another node said. */
struct disk_peer {
    struct forward ask;
    struct node *node;
    bool asked;          /* the question is on its way */
    bool well;           /* said so, */
    bool stores;         /* or at least that it is neither full nor held up, */
    uint64_t reaches;    /* and whom it reaches, */
    uint64_t heard_ms;   /* then; 0: never */
    bool full;           /* by its last answer, however old */
    uint64_t not_before; /* the next question */
};

/* All of it private. */
struct node_disk {
    enum disk_health health;
    uint64_t since_ms;    /* that it is so */
    uint64_t since_bytes; /* what the journal had written then */
    struct floor_level level;
    struct pace pace;
    struct job job;
    struct node *node;
    bool looking; /* job is out; then the next three are its */
    dkv_err look_err;
    struct disk_space journal; /* room of both directories */
    struct disk_space files;
    bool looked;                           /* the job is done, its news is not taken in */
    uint64_t look_ms;                      /* next one */
    bool early;                            /* the last one came before that, */
    uint64_t look_bytes;                   /* when so much had been written */
    uint64_t free;                         /* at the last look, in the tighter one, */
    uint64_t floor;                        /* of which so much must be free */
    uint64_t files_free;                   /* then, for snapshots */
    uint64_t growth;                       /* then, if full: snapshots_growth() of all replicas */
    uint64_t held;                         /* while full: the least the journal held since it drained */
    uint64_t turn_ms;                      /* when it is next looked after, while not well */
    struct disk_peer peers[NODES_MAX + 1]; /* by node id */
    uint32_t full_peers;                   /* how many of them are full */
    bool closing;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

/* End of a loop turn, before the replicas'. */
void node_disk_turn(struct node *n, uint64_t now_ms);
uint64_t node_disk_deadline(const struct node *n);

/* The voters of that seat's shard, as sets of nodes (topo/map.h), by what these say of their disks. A node
 * not heard of lately is asked, and is neither well nor ill nor storing. */
struct disk_voters {
    size_t all;
    uint64_t well;    /* of the others, */
    uint64_t ill;     /* likewise */
    uint64_t storing; /* well, or only slow; this one, too */
    uint64_t hopeful; /* those, and all that cannot be asked from here */
    uint32_t reach;   /* how many of the hopeful this node reaches */
};
struct disk_voters node_disk_voters(struct node *n, const struct seat *seat, uint64_t now_ms);

/* The others that store, and say that they reach at least so many of the hopeful. */
uint64_t node_disk_reaching(const struct node *n, const struct disk_voters *voters, size_t least);

/* Hand the leadership in that seat to a voter at one of these nodes that is close behind; why is for the log.
 * False: there is none, or it was tried less than DISK_PAUSE_MS ago. */
bool node_disk_leave(struct node *n, struct seat *seat, uint64_t heirs, const char *why);

/* How long the journal's write has been on its way; 0: none is. */
uint64_t node_disk_waited_ms(const struct node *n);

/* That other node is up, and has said last that its disk is full. */
bool node_disk_is_full_at(const struct node *n, uint32_t id);

/* An append for a replica here: without its entries, if there is no room for them or the disk is far behind.
 * What is left is a heartbeat that vouches for nothing behind prev; the leader sends them again. */
void node_disk_admit(const struct node *n, const struct replica *r, struct message *m);

/* May a snapshot of that replica be begun? Not with the room that was too little for the last attempt. On a
 * full disk only if it fits, and a follower waits for it or it leads to more room: the journal holds back
 * more than it takes, and if it is larger than the last one, all that are must fit. The journal lets go only
 * when all are written; some would just take the room that deletes need. Without a floor nobody knows what is
 * free: it is tried. */
bool node_disk_lets_snapshot(const struct node *n, struct replica *r);

/* Its last snapshot did not fit, and there is no more room now. */
bool node_disk_is_outgrown(const struct node *n, struct replica *r);

/* Would a snapshot file of that size fit, by the last look? Without one it is tried. */
bool node_disk_has_room_for(const struct node *n, uint64_t bytes);

/* cb fires when no job is on its way: inside this call if none is. */
void node_disk_close(struct node *n, void (*cb)(void *ctx), void *ctx);

#endif
