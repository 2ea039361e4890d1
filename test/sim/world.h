/* world.h - a whole cluster in one process on one seed: real nodes and routers over simulated disks, threads
 * and wires.
 *
 * Everything above the seams is the code of the server: consensus, journal, snapshots, links, joining, read
 * rounds, forwarding. Time is virtual and goes in steps from event to event. A node that ends itself (a
 * failed write, another's directory) is down from then on, as a process would be. */
#ifndef DKV_TEST_SIM_WORLD_H
#define DKV_TEST_SIM_WORLD_H

#include "front/door.h"
#include "lib/memdisk.h"
#include "lib/memjobs.h"
#include "sim/wire.h"

#define WORLD_ELECTION_MS  200u
#define WORLD_HEARTBEAT_MS 50u
#define WORLD_HOST         "127.0.0.1" /* for clients: with a node's id as its port */

/* --election-timeout and --heartbeat of one node; 0: as the world has it. */
struct timing {
    uint32_t election_ms;
    uint32_t heartbeat_ms;
};

struct host {
    struct world *world;
    uint32_t id;
    bool up;      /* it runs, be it for its last moments */
    bool closing; /* it ends in order: no longer up, not yet startable */
    struct memdisk *disk;
    struct memdisk *files;
    struct memdisk *unmounted[2]; /* its real disk and files, while it has others; else NULL */
    struct memjobs *jobs;
    struct node *node;     /* NULL: down */
    struct router *router; /* NULL: down */
    struct door *door;     /* NULL: down; for clients that speak over the wire (caller.h) */
    uint64_t disk_ms;      /* when the oldest pending write completes; UINT64_MAX: none pending */
    uint64_t jobs_ms;      /* the same of jobs */
    uint64_t pause_until;  /* frozen until then */
    uint64_t restart_ms;   /* down: when to start again; the owner's */
    uint64_t leave_ms;     /* up and told to stop: end at the latest then; 0: not told */
    uint64_t clock_ms; /* what its monotonic clock is ahead of the world's; the owner's, before it starts */
    uint32_t gains;    /* per cent, that clock on the world's; the same */
    struct timing timing; /* the same */
    uint64_t slept_ms;    /* so long its machine has slept since the start, the sleep under way included: */
    uint64_t wake_ms;     /* the last one ends then */
    uint64_t write_ms;    /* each write takes at least so long; the owner's */
    bool hangs;           /* no write and no job ends; the owner's */
    uint32_t turns;       /* that it has taken */
    uint32_t level;       /* feature level of its program; 0: the newest */
    unsigned ended;       /* it ended itself with this exit code (enum fatal); 0: it did not */
    char why[256];        /* and said this */
    dkv_err open_err;     /* DKV_OK, or why it did not even open its directories */
    unsigned parts;       /* of an abandoned or closed node that are not gone yet */
    char address[16];     /* for clients */
    struct node_tap tap;  /* all zero: nobody looks on */
};

struct dial {
    struct link link;
    uint64_t at_ms;
    uint32_t from;
    uint32_t to;
};

struct world {
    uint64_t now_ms;
    struct rng rng;
    struct net_sim *net;
    struct map *map; /* epoch 1 */
    uint32_t node_count;
    struct host hosts[WIRE_NODES_MAX]; /* by node id; 0 unused */
    struct link dials;

    /* The owner's to change, before anything starts. */
    uint64_t segment_bytes;
    uint32_t appends_bytes;
    uint32_t backlog_bytes;
    uint32_t rest_shards;
    uint32_t apply_ms; /* extra_ms of struct applying; a turn that has used up its time takes some */
    uint64_t snapshot_bytes;
    struct floor_rule floor;
    uint64_t drift_check_ms;   /* 0: states are never compared */
    uint32_t trailing_entries; /* kept behind a snapshot; 0: as usual */
    uint32_t piece_bytes;      /* of a snapshot being fetched; 0: as usual */
    uint32_t heartbeat_ms; /* an eighth of WORLD_ELECTION_MS at most: leaders at rest are silent for longer */
    uint32_t guards_off;
    void *ctx;
    void (*on_down)(void *ctx, uint32_t node); /* its process is gone; may be NULL */

    /* At any time. */
    bool slow_disks;
    bool measured; /* no checks in turns: their cost would be counted */
};

/* nodes, replicas and shards as given; nothing is started. */
struct world *world_new(uint64_t seed, uint32_t nodes, uint32_t replicas, uint32_t shards);
void world_free(struct world *w); /* kills what is up */

/* Epoch 1 of nodes n1, n2, ... */
struct map *world_first_map(uint32_t nodes, uint32_t replicas, uint32_t shards, uint32_t level);

/* A map as older programs make it: call before anything starts. */
void world_set_level(struct world *w, uint32_t level);

/* It is down. May end at once: then ended says why. */
void world_start(struct world *w, uint32_t id);
void world_kill(struct world *w, uint32_t id, bool power); /* power: unsynced data may be lost */
void world_stop(struct world *w, uint32_t id); /* as SIGTERM: hand over, finish, close; takes its time */

/* It is up; its machine sleeps: nothing goes on, and its monotonic clock stands still. */
void world_sleep(struct world *w, uint32_t id, uint64_t ms);

/* What its clocks say: the one that goes on during a sleep, and the one that does not. */
uint64_t world_clock(const struct host *h);
uint64_t world_monotonic(const struct host *h);

/* It is down: its disk is replaced by an empty one. */
void world_wipe(struct world *w, uint32_t id);

/* It is down: its volume is not mounted, and it finds empty directories in its place; or it is again, and
 * what was written to those is gone. */
void world_unmount(struct world *w, uint32_t id);
void world_mount(struct world *w, uint32_t id);

/* From now on so much is free in one of its directories; UINT64_MAX: there is no end. */
void world_leave_room(struct memdisk *m, uint64_t bytes);

/* A client's connection to its port; it may be given up by closing it. NULL: nobody listens. */
struct stream *world_connect(struct world *w, uint32_t id);

/* Close it; its owner hears nothing more of it. NULL is fine. */
void world_hang_up(struct stream *s);

/* What is in one of its directories. */
struct world_usage {
    size_t files;
    uint64_t bytes;   /* of all of them */
    uint64_t largest; /* bytes of one */
};
struct world_usage world_disk_usage(struct memdisk *m);

/* Go to the next event and carry it out; false when now would pass until_ms (then now is until_ms). */
bool world_step(struct world *w, uint64_t until_ms);

/* The shard's replica on that node; NULL: it has none, or is down, or there is no such node (0). */
struct replica *world_replica(const struct world *w, uint32_t node, uint32_t shard);

/* A node that is up and leads the shard and may serve; of two the one of the higher term. 0: none. */
uint32_t world_leader(const struct world *w, uint32_t shard);

/* The newest map that a node which is up knows, at least the first. */
const struct map *world_map(const struct world *w);

#endif
