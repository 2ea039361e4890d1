/* node_internal.h - the node's insides, for the files of this folder. */
#ifndef DKV_SHARD_NODE_INTERNAL_H
#define DKV_SHARD_NODE_INTERNAL_H

#include "shard/applying.h"
#include "shard/balance.h"
#include "shard/headroom.h"
#include "shard/join.h"
#include "shard/leadership.h"
#include "shard/maps.h"
#include "shard/node.h"
#include "shard/node_disk.h"
#include "shard/room.h"
#include "shard/saved.h"
#include "wal/journal.h"

/* A replica of this node, and what the node does for it. */
struct seat {
    struct replica *replica; /* NULL: not started */
    uint32_t shard;
    bool moves_in;       /* a later map than the first brought the replica here, and it does not vote yet */
    struct link awake;   /* in the node's list */
    uint64_t offered;    /* index of the last snapshot that a leader offered it */
    uint64_t owed;       /* the highest commit index that a leader told it while applying had paused */
    uint64_t awaited;    /* the entry that it was last told to be committed while it was the next to apply, */
    uint64_t awaited_ms; /* and when first */
    uint64_t memory;     /* of the replica, at its last turn, */
    uint64_t shed;       /* what was stripped off its log then, */
    uint64_t inflight;   /* and replica_inflight() */
    uint64_t round_at_ms;      /* when the last read round began, */
    uint64_t round_lost_ms;    /* and when it is given up */
    uint64_t close;            /* a standby that was close at the last look (reconcile.h); 0: none */
    uint64_t before;           /* the commit index at an earlier look; 0: there was none */
    uint64_t before_ms;        /* when that was */
    uint64_t look_ms;          /* the next one, at the earliest */
    uint64_t leave_not_before; /* a leadership is not handed over again by node_disk_leave() sooner */
    struct room_watch room;
    struct leadership leadership;
    struct claim claim;
};

/* NULL: not started, or the meta group. */
static inline struct state *seat_state(const struct seat *seat)
{
    return seat->replica == NULL ? NULL : replica_state(seat->replica);
}

/* A caller whose incarnation is on its way to the disk. */
struct recording {
    uint64_t batch; /* 0: free */
    uint32_t node;
    uint32_t life;
    uint8_t incarnation[PEER_INCARNATION_BYTES];
    struct handshake *handshake; /* NULL: learned from an answer, nobody waits */
};

#define RECORDINGS_MAX  ((size_t)4 * NODES_MAX)
#define WAITING_LOOK_MS 20u /* requests that wait are looked at this often */

/* A change of the feature level on its way through group 0. */
struct raising {
    bool busy;
    struct replica_write write;
    struct buf map;
};

/* A question to another node for its map. */
struct refreshing {
    bool busy;
    uint32_t node; /* asked last */
    uint64_t not_before_ms;
    struct forward ask;
};

/* Entries on their way to another node: node_flow.c. */
struct flow {
    bool held;      /* there are enough, and groups were told */
    uint64_t until; /* peers_drained() when all is gone that was on the link then */
    uint32_t shard; /* the marked one is of this shard, */
    uint64_t index; /* at this place of its log; */
    size_t behind;  /* bytes that were sent after it */
    uint32_t next;  /* the seat that is to go on first */
};

enum node_state { NODE_OPEN, NODE_JOINING, NODE_VOTING, NODE_CLOSING };

struct node {
    struct node_config config;
    enum node_state state;
    struct ring *ring;
    struct journal *journal;
    uint64_t crowd_ms; /* until then several clients write */
    struct peers *peers;
    struct forwards *forwards;
    struct snapshots *snapshots;
    struct drifts *drifts;
    struct node_disk health; /* of the disk */
    struct headroom headroom;
    struct applying applying;
    struct peer_identity identity;
    struct join join;
    struct maps *maps;
    struct map *founding; /* epoch 1 at the level this directory began with: group 0's first state */
    uint64_t meta_seen;   /* group 0's log was looked at up to here */
    bool knows_level;     /* of the first map, too: it is no longer a guess */
    struct raising raising;
    struct refreshing refresh;
    uint8_t locked_by[NODES_MAX + 1]; /* by node id: refusals in a row, while this directory is new */
    uint64_t died_ms[NODES_MAX + 1];  /* by node id: when the log last said so */
    uint64_t voting_batch;            /* the note that we vote is in this batch; 0: none is on its way */
    uint32_t voting_life;             /* that the note speaks of */
    struct recording recordings[RECORDINGS_MAX];

    struct seat *seats; /* seat_count, by ascending shard */
    uint32_t seat_count;
    struct seat **by_shard; /* NULL: no replica of it here */
    struct link awake;      /* seats to which something happened since their last turn, or that wait */
    uint64_t *due_ms;       /* by seat: the replica's deadline, right for those that are not awake */
    struct saved *saved;    /* by shard, until the replicas start */
    uint32_t *hints;        /* by shard: leader's node */
    char http[NODES_MAX + 1][ADDRESS_MAX + 8]; /* by node id: where its HTTP is; empty: not heard of */

    unsigned claims;     /* that are open, of all seats */
    uint64_t balance_ms; /* next look at them */

    uint64_t room_ms;              /* next look for followers without room, */
    const struct seat *lacks_room; /* and the first shard that the last one found; NULL: none */

    struct flow flows[NODES_MAX + 1]; /* by node id */

    struct durations without_leader; /* of all seats */
    uint64_t moved_bytes;            /* received for seats that move in */

    uint64_t round;        /* number of the last read round */
    uint64_t deadline_ms;  /* earliest deadline of any replica; may be early, never late */
    uint64_t memory;       /* of all replicas, each at its last turn, */
    uint64_t memory_max;   /* and what it may be; UINT64_MAX: no limit */
    uint64_t shed;         /* of all their logs, likewise */
    uint64_t inflight;     /* of all seats, likewise */
    uint64_t sweep_ms;     /* next look at waiting requests; UINT64_MAX: nothing waits */
    struct entry *entries; /* APPEND_ENTRIES_MAX, for decoding one message */
    struct buf body;       /* of the frame being made */

    void (*close_cb)(void *ctx);
    void *close_ctx;
    bool is_leaving;  /* node_hand_over() was called */
    unsigned closing; /* parts not closed yet */
};

struct seat *node_seat(const struct node *n, uint32_t shard);       /* NULL: none */
void node_count_move(struct node *n, uint32_t shard, size_t bytes); /* that came for its replica */
uint64_t node_now(const struct node *n);
bool node_hosts(const struct node *n, uint32_t node, uint32_t group, uint64_t replica); /* by the map */
void node_fatal(struct node *n, enum fatal code, struct buf *why); /* the process is to end; frees why */
/* Has that other node greeted with a program of that feature level, or a higher one? */
bool node_knows_level(const struct node *n, uint32_t node, uint32_t level);
/* As peers_send() of f with that body, false also if there was no memory for it; frees body. */
bool node_send(struct node *n, uint32_t to, struct frame f, struct buf *body, bool urgent);

/* node_flow.c: what a full link or a slow disk means to the groups that send entries there. */
void node_flow_lost(struct node *n, uint32_t node);   /* the link went down */
bool node_flow_turn(struct node *n, uint64_t now_ms); /* after peers_flush(); true: flush again */
bool node_flow_is_due(const struct node *n);          /* for another turn at once */

/* Callbacks of replicas and links; ctx is the node. */
void node_on_send(void *ctx, struct replica *r, uint64_t to, struct slice body, bool urgent);
void node_on_event(void *ctx, struct replica *r);
void node_on_role(void *ctx, struct replica *r);
void node_on_check(void *ctx, struct replica *r, uint64_t index, const struct command *c);
void node_on_link(void *ctx, uint32_t node, bool up);
void node_on_unheard(void *ctx, uint32_t node);
void node_on_died(void *ctx, uint32_t node);
void node_on_frame(void *ctx, uint32_t from, const struct frame *f);
void node_on_hello(void *ctx, const struct peer_identity *who, struct handshake *h);
void node_on_answer(void *ctx, uint32_t node, const struct peer_answer *a);

/* node_start.c: this directory votes. */
void node_start_replicas(struct node *n);

/* node_join.c */
dkv_err node_replay_note(void *ctx, uint32_t key, struct slice value); /* of journal_replay */
void node_renew_identity(struct node *n);               /* after a change of its map or its join */
void node_join_durable(struct node *n, uint64_t batch); /* batches up to this one are durable */
void node_maybe_vote(struct node *n);                   /* something changed: may it begin? */
void node_ask_again(struct node *n, uint32_t node);     /* it has a new life: an answer may count now */
void node_disown(struct node *n, uint32_t node);        /* its directory lost what it had acknowledged */
bool node_end_if_replaced(struct node *n);              /* true: the process is to end */
void node_explain_replaced(const char *name, struct buf *why);

/* node_map.c */
dkv_err node_open_map(struct node *n, struct buf *why) MUST_CHECK;  /* blocks; after the journal's replay */
bool node_keep_first_map(struct node *n) MUST_CHECK;                /* blocks; once the journal is durable.
                                                                      False: it failed, the node ends */
void node_tell_map(struct node *n, uint32_t node);                  /* if it may have an older one */
void node_tell_level(struct node *n);                               /* node_level(), to the replicas here */
void node_on_map(struct node *n, uint32_t from, struct slice body); /* a frame MAP */
void node_map_turn(struct node *n, uint64_t now_ms);

#endif
