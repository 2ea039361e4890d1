/* node.h - everything of a node but its doors: journal, links, replicas, read rounds, forwarded requests.
 *
 * It reaches the world only through what it is handed: a disk, a dialer, a clock, seeds. One thread calls it.
 * The owner calls node_turn() at the end of every loop turn and not later than node_deadline().
 *
 * Life: node_open (blocks, replays the journal) -> node_start -> ... -> node_hand_over (optional) ->
 * node_close. */
#ifndef DKV_SHARD_NODE_H
#define DKV_SHARD_NODE_H

#include "base/disk.h"
#include "base/stream.h"
#include "peer/peers.h"
#include "shard/floor.h"
#include "shard/forward.h"
#include "shard/replica.h"
#include "topo/map.h"
#include "topo/ring.h"

struct node; /* opaque */

/* What ends a process, as its exit code (dkvd(8)). */
enum fatal {
    FATAL_VERSION = 1, /* the cluster makes use of more than this program knows */
    FATAL_LOCKED = 3,  /* known under another incarnation, or the directory is another node's */
    FATAL_STORAGE = 4, /* corrupt data, or a failed write or sync */
};

/* Tests look on: what each replica asks to be done, as it is done. */
struct node_tap {
    void *ctx;
    /* A replica starts, from what was found on the disk. */
    void (*start)(void *ctx, uint32_t group, uint64_t replica, const struct group_saved *saved);
    /* batch: the journal's that carries it; 0 for SEND, APPLY and ROLE. */
    void (*effect)(void *ctx, uint32_t group, uint64_t replica, const struct effect *e, uint64_t batch);
    /* After each event of a replica. */
    void (*status)(void *ctx, uint32_t group, uint64_t replica, const struct group *g);
    void (*durable)(void *ctx, uint64_t batch);
    /* A snapshot was taken or received, and its mark is durable. */
    void (*snapshot)(void *ctx, uint32_t group, uint64_t replica, uint64_t index);
    /* The state of a replica is in doubt from now on, or has been made anew (shard/drift.h). May be NULL. */
    void (*doubt)(void *ctx, uint32_t group, uint64_t replica, bool begins);
};

struct node_config {
    uint32_t self;              /* node id in map */
    const struct map *map;      /* epoch 1; borrowed */
    struct disk *disk;          /* the journal's directory; borrowed */
    struct disk *files;         /* that of snapshots and of the map (shard/maps.h); borrowed */
    struct jobs *jobs;          /* borrowed */
    uint64_t snapshot_bytes;    /* --snapshot-bytes: what the journal may hold back */
    struct floor_rule floor;    /* --disk-floor */
    uint64_t segment_bytes;     /* tests: of the journal; 0: SEGMENT_BYTES */
    uint32_t trailing_entries;  /* tests: 0: SNAPSHOT_TRAILING_ENTRIES */
    uint32_t piece_bytes;       /* tests: 0: SNAPSHOT_PIECE_BYTES, which is the most */
    uint32_t appends_bytes;     /* tests: of a link, and of a disk behind it; 0: LINK_APPENDS_BYTES */
    uint32_t backlog_bytes;     /* tests: of the journal; 0: JOURNAL_BACKLOG_BYTES */
    uint32_t rest_shards;       /* tests: leaders rest as with so many shards; 0: the map's */
    uint32_t feature_level;     /* tests: the highest this program knows; 0: MAP_FEATURE_LEVEL */
    uint32_t guards_off;        /* tests: as in struct group_config */
    const struct node_tap *tap; /* tests: NULL in production */
    uint64_t drift_check_ms;    /* --drift-check: how often a shard's replicas are compared; 0: never */
    uint64_t election_ms;
    uint64_t heartbeat_ms;
    uint64_t seed;                               /* of election timers */
    uint64_t boot;                               /* random, of this start */
    uint8_t incarnation[PEER_INCARNATION_BYTES]; /* random; used if the directory is new */
    const char *client_address;                  /* advertised; borrowed */
    const char *http_address;                    /* the same; NULL: there is none */
    void *ctx;
    uint64_t (*now_ms)(void *ctx); /* monotonic; may be that of the loop turn's begin */
    /* The same as of this very moment, and it does not stand still while process or machine do: what the age
     * of a state is told by, and how long something took. Microseconds. NULL: now_ms is like that. */
    uint64_t (*clock_us)(void *ctx);
    void (*dial)(void *ctx, uint32_t node, const struct address *to);
    /* Another node passes a client's request on; answer with node_answer(). body is valid during the call. */
    void (*on_request)(void *ctx, uint32_t from, uint64_t id, struct slice body);
    /* A leader or a link changed: what waits for one may look again. */
    void (*on_change)(void *ctx);
    /* The process must end with that code; why is for the log. Nothing may be acknowledged any more. */
    void (*on_fatal)(void *ctx, enum fatal code, const char *why);
};

/* DKV_CORRUPT, DKV_LOCKED, DKV_UNSUPPORTED, DKV_IO, DKV_NO_SPACE, DKV_NO_MEMORY: why says it in one line. */
dkv_err node_open(const struct node_config *config, struct node **out, struct buf *why) MUST_CHECK;

/* Begin: dial the others, vote as soon as that is safe (join.h). */
void node_start(struct node *n);

#define NODE_COMPANY_MS 10u

/* Several clients write at once: for the next NODE_COMPANY_MS a sync may wait a little for all of them. */
void node_expect_company(struct node *n);

/* One turn of the loop: time, read rounds, the journal, then the links. */
void node_turn(struct node *n);
uint64_t node_deadline(const struct node *n); /* ms; UINT64_MAX: none */

/* The peer port: outcomes of dial (as peers_dialed()), and accepted streams. Streams are taken. */
void node_dialed(struct node *n, uint32_t node, struct dial_result result);
void node_accepted(struct node *n, struct stream *s);

/* Hand every local leadership over; true when none is left that another node could take (call again after
 * later turns). From then on the node is about to stop. */
bool node_hand_over(struct node *n);
bool node_is_leaving(const struct node *n);

/* Answer what waits, and take nothing any more. For an owner whose callbacks would go on with something: it
 * ends that before it calls node_close, which may free at once. */
void node_cancel(struct node *n);

/* As node_cancel, write what is left, close the links, then free and call back. Legal after node_open. */
void node_close(struct node *n, void (*cb)(void *ctx), void *ctx);

/* As node_close, but nothing more is written: what a crash leaves. No write may be pending in the disk seam.
 * For the simulator. */
void node_abandon(struct node *n, void (*cb)(void *ctx), void *ctx);

/* Take snapshots now: of the replica here of one shard, or of all. Where there is nothing new to take, the
 * last file is read back, and written anew if it is missing or damaged. With all, so is the map. */
void node_snapshot_now(struct node *n, uint32_t shard);
void node_snapshot_all(struct node *n);

/* A piece of the file of a snapshot of the replica here, for a backup. */
struct snapshot_read {
    uint32_t shard;    /* in */
    uint64_t file;     /* in: which one, as it was told with its first piece; 0: the newest, */
    uint64_t at_least; /* in: and that has to be no older than this index; else a new one is taken */
    uint64_t offset;   /* in */
    uint64_t rate;     /* in: bytes a second at which a new one may be written; 0: as any other */
    void (*cb)(struct snapshot_read *op, dkv_err err); /* in */
    uint64_t index;                                    /* out: what the snapshot stands for */
    uint64_t bytes;                                    /* out: of the file */
    struct slice data;                                 /* out: valid during the callback */
};

/* DKV_OK: the callback fires once, later, with DKV_OK, DKV_NOT_FOUND (it cannot be read) or DKV_CANCELED.
 * Else it never does: DKV_MORE: there is none yet, or others read, look again soon; DKV_NOT_FOUND: no such
 * file (any more), no replica, or a state in doubt; DKV_NO_SPACE: none can be taken; DKV_BAD_REQUEST: nothing
 * is there at that offset. */
dkv_err node_read_snapshot(struct node *n, struct snapshot_read *op) MUST_CHECK;

/* Bytes of snapshots written here since the start: as long as it rises a snapshot that is waited for will
 * come. */
uint64_t node_snapshot_bytes(const struct node *n);

/* Ask for the leadership of every shard that this node is meant to lead, as soon as it could lead it well;
 * also of those that were taken from it by hand. Of the others it asks by itself after some seconds
 * (balance.h). */
void node_balance_leaders(struct node *n);

/* As leader of a shard, hand over to that node's replica; to 0: to the most caught-up one of those that are
 * up. What is taken from the node meant to lead stays away until that one starts anew. DKV_OK: it is on its
 * way, and given up after an election timeout (but see below). DKV_NOT_LEADER; DKV_NOT_FOUND: no voter on
 * that node; DKV_UNAVAILABLE: it is down, silent or far behind, or no other is up; DKV_NO_SPACE: its disk is
 * full. */
dkv_err node_transfer(struct node *n, uint32_t shard, uint32_t to) MUST_CHECK;

/* Is such a hand-over under way here? Its election timeout then begins anew, if entries are not committed
 * and the link to the heir is full: they may need many, and new ones would only wait behind them. Not so for
 * disks, which may hang. */
bool node_await_transfer(struct node *n, uint32_t shard, uint32_t to);

/* As leader of the meta group: propose a map in which that node begins anew. cb fires once, inside this call
 * if it is refused: DKV_OK when it is applied, DKV_NOT_LEADER, DKV_CONDITION (another change came first),
 * DKV_BAD_REQUEST with why (it is up; a shard would be left without a majority). DKV_UNKNOWN: it may have
 * happened. */
struct node_replacing {
    uint32_t node;                                                      /* in */
    void (*cb)(struct node_replacing *r, dkv_err err, const char *why); /* in; why may be empty */
    uint64_t epoch;                                                     /* out: of that map */
    struct replica_write write;                                         /* private */
    struct buf map;                                                     /* private */
};
void node_replace_member(struct node *n, struct node_replacing *r, uint64_t deadline_ms);

/* As far as is known here, would it be done? Nothing is known of shards without a replica here. */
bool node_may_replace(struct node *n, uint32_t node);

/* There is said to be a newer map: ask another node for its, at most once a heartbeat. Whoever waits for it
 * looks at node_map(). */
void node_refresh_map(struct node *n);

/* clock_us of the configuration, and the same in milliseconds. */
uint64_t node_clock_us(const struct node *n);
uint64_t node_clock(const struct node *n);

/* For the doors. */
const struct map *node_map(const struct node *n); /* the current one, until this event is over */
const struct ring *node_ring(const struct node *n);
uint32_t node_self(const struct node *n);
const char *node_name(const struct node *n);
struct slice node_name_of(const struct node *n, uint32_t id); /* outlives the map; empty: no such node */
uint64_t node_heartbeat_ms(const struct node *n);
const char *node_client(const struct node *n,
                        uint32_t id);                     /* advertised client address; empty: not heard of */
const char *node_http(const struct node *n, uint32_t id); /* the same of HTTP */
bool node_is_voting(const struct node *n);

/* The feature level that may be made use of: the map's. While that is this node's guess, because group 0 has
 * not said what its first map is, no more than any peer greeted with. */
uint32_t node_level(const struct node *n);

enum node_lag {
    LAG_NONE,
    LAG_FILLING,  /* it is still being filled, and has no vote yet */
    LAG_SNAPSHOT, /* it is so far behind that it stores no write before it has its leader's snapshot */
    LAG_APPLYING, /* it had to pause (applying.h), and with others that had it still lacks many entries */
};

/* Why the first replica here that lags does so, and its shard; with LAG_NONE *shard means nothing. */
enum node_lag node_lag(const struct node *n, uint32_t *shard);

struct replica *node_replica(struct node *n, uint32_t shard); /* NULL: none here, or not started yet */
struct peers *node_peers(struct node *n);

/* About what the states and logs of all replicas take, in bytes, as of the last node_turn(). */
uint64_t node_memory(const struct node *n);

/* So much of it there may be, UINT64_MAX for no limit: nearing that, a snapshot makes room early. */
void node_limit_memory(struct node *n, uint64_t bytes);

/* Which other node with a replica of that shard would so many bytes more take furthest beyond what leaders
 * allow it (shard/headroom.h)? */
struct node_excess {
    uint64_t bytes; /* by so many; 0: none, and the rest means nothing */
    uint32_t node;
    uint64_t used; /* as it has said last */
    uint64_t max;
};
struct node_excess node_excess_elsewhere(const struct node *n, uint32_t shard, uint64_t bytes);

/* Is the disk fit for leading (shard/node_disk.h)? Why it is not, in words; nothing if it is. */
enum disk_health { DISK_WELL, DISK_FULL, DISK_SLOW };
const char *disk_health_name(enum disk_health health);            /* "well", "full", "slow" */
bool disk_health_named(struct slice name, enum disk_health *out); /* false: none is called so */
enum disk_health node_disk_health(const struct node *n);

/* The write under way is slow, and may never end. */
bool node_disk_is_held_up(const struct node *n);
void node_explain_disk(const struct node *n, struct buf *out);
void node_explain_snapshots(const struct node *n, struct buf *out); /* as snapshots_explain() */

/* A leader here is to refuse clients' writes: for node_explain_disk(), and nobody could take it over. Those
 * that add nothing, such as deletes, are the way out of a full disk: until they have used up half of the
 * floor, counted from when the last puts are written, or the journal has no room. Snapshots and other nodes'
 * entries need the rest. */
bool node_refuses_writes(const struct node *n, bool adding);

/* That leader is to refuse what adds to the data: half of its voters or more are up and have a full disk. */
bool node_majority_is_full(const struct node *n, struct replica *r);

/* What is known of the state of that shard's replica here (shard/drift.h); all zero: there is none. */
struct drift_status;
void node_drift(const struct node *n, uint32_t shard, struct drift_status *out);

/* Nothing may be served from the state of that shard's replica here: it is in doubt. */
bool node_is_in_doubt(struct node *n, uint32_t shard);

/* The replica here that may be read from. NULL: there is none, its state is in doubt, or it came later than
 * the others and is still being filled. */
struct replica *node_reader(struct node *n, uint32_t shard);

#ifdef DKV_DEBUG
/* For tests: flip the lowest bit of key's value in the memory of the replica here. False: it has none. */
bool node_flip_bit(struct node *n, struct slice key);
#endif

/* The shard may go on without the replica here, if there is one: it knows of no leader, or has for an
 * election timeout not applied the next entry though that is committed, as with a full disk. */
bool node_is_left_behind(const struct node *n, uint32_t shard);

/* The node that leads a shard as far as this one knows; 0: unknown. A hint (from a NOT_LEADER reply) counts
 * for shards without a replica here. */
uint32_t node_leader(const struct node *n, uint32_t shard);
void node_hint(struct node *n, uint32_t shard, uint32_t leader);

/* It is this node, or can be reached and is who it should be: not a new directory that waits to vote. */
bool node_is_up(const struct node *n, uint32_t node);

/* It is this node, or has a link and is not silent (peer/peers.h). For what people and clients are told, to
 * compare leaders, and whom not to ask again: elections and requests give a frozen node up sooner. */
bool node_is_reachable(const struct node *n, uint32_t node);

/* The set (topo/map.h) of the nodes of which that holds, this one among them, and how many they are. */
uint64_t node_reachable(const struct node *n);
uint32_t node_count_reachable(const struct node *n);

/* Pass a request on (see forward_send) and answer one that was passed on to us. DKV_UNAVAILABLE also while
 * this node or the other one does not vote yet. */
dkv_err node_forward(struct node *n, struct forward *f) MUST_CHECK;
void node_answer(struct node *n, uint32_t to, uint64_t id, enum op op, const struct reply *reply);

#endif
