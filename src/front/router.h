/* router.h - takes any request at any node to where it can be answered.
 *
 *   fresh -> local replica | another node | waiting for a leader -> answered
 *
 * A request of one shard (front/keyed.h) goes to where it can be answered: the shard comes from the ring or
 * is named (front/place.h); writes go to the shard's leader, here or on another node; reads to the local
 * replica (leader or follower; front/reads.h says when it may answer), else to a node that has one. A request
 * that came from another node is answered DKV_NOT_LEADER with a hint instead of being passed on again, unless
 * that node is cut off from the leader alone (front/detour.h). What was not applied is tried again when
 * leaders or links change, for at most one election timeout, and a write for no more than a quarter of its
 * time; then the answer is DKV_UNAVAILABLE, and the client may ask elsewhere; in a long outage at once
 * (front/outage.h). A transfer goes to the shard's leader and is answered when another one leads; a
 * replacement of a node goes to the leader of the meta group (front/leaders.h).
 *
 * A request of several shards is cut into parts, each of which is such a call of its own (front/gather.h),
 * when there is room for them (front/bulkhead.h). */
#ifndef DKV_FRONT_ROUTER_H
#define DKV_FRONT_ROUTER_H

#include "front/promise.h"
#include "front/tally.h"
#include "proto/numbering.h"
#include "shard/node.h"

struct router; /* opaque */
struct router_call;

/* Where a call is, for those who ask why it took long. */
enum router_stage {
    STAGE_WAITS, /* for a leader, a link or its turn */
    STAGE_NODE,  /* at another node */
    STAGE_WRITE, /* with the replica here */
    STAGE_READ,  /* the same */
    STAGE_PARTS, /* in parts */
};

/* reply is valid during the call. */
typedef void (*router_cb)(struct router_call *call, const struct reply *reply);

struct router_call {
    struct request request; /* in: what it points to is kept alive until cb */
    router_cb cb;           /* in */
    enum proto proto;       /* in: of the door it came through, for the metrics */
    size_t message_bytes;   /* in: of what is kept of it and for it; 0: that has a bound elsewhere */
    bool wants_leaders;     /* in: a status waits for a shard's leader as long as a read would */

    /* private */
    uint32_t from; /* the node that passed it on; 0: none did */
    struct router *router;
    struct link link;
    void (*go)(struct router_call *call); /* makes an answer that takes long */
    uint32_t shard;
    unsigned attempts;
    uint64_t deadline_ms; /* of the whole call */
    uint64_t patience_ms; /* until when to wait for a leader */
    uint64_t retry_ms;    /* waiting: when to look again */
    uint64_t bytes;       /* counted in the router's */
    bool begun;           /* a transfer or replacement: it is on its way */
    bool tries_leader;    /* its end tells whether its shard has one (front/outage.h) */
    bool finds;           /* it counts among the writes that answer with values (front/finds.h) */
    unsigned strays;      /* a read: other nodes asked because the replica here could not answer */
    bool in_doubt;        /* a write with an identity, or a transfer: a copy may have had its effect */
    struct numbered own;  /* a write, if this node gave it its identity */
    bool nameless;        /* a write: it goes without one, for its shard remembers no more */
    uint64_t asked_us;    /* when it came, by node_clock_us(), */
    uint64_t came_ms;     /* and by the router's clock, as all that follows */
    enum router_stage stage;
    uint64_t stage_ms; /* since when */
    struct {
        uint32_t shard;
        uint64_t ms;
    } slowest; /* of its parts */
    struct promise promise;
    bool abandoned; /* nobody is there to hear the answer */
    union {
        struct replica_write write;
        struct replica_read read;
        struct forward forward;
        struct node_replacing replacing;
        struct snapshot_read piece;
    };
};

/* What is refused before it becomes a log entry: never when it is applied, or replicas would differ. 0: the
 * default. Of what adds to the data only: what is there can be read and deleted, however long or many. A
 * write is held against the limits of key and value at every node it passes, against memory at the leader. */
struct router_limits {
    uint32_t key;    /* bytes; up to KEY_BYTES_MAX, the default */
    uint32_t value;  /* bytes; up to VALUE_BYTES_MAX, the default */
    uint64_t memory; /* bytes of states, logs and waiting writes; default: no limit */
};

struct router_config {
    struct node *node; /* borrowed */
    uint64_t election_ms;
    const char *version;               /* of the program, for HELLO */
    uint8_t identity[CLIENT_ID_BYTES]; /* random, of this start: for writes that bring none */
    struct router_limits limits;
    void *ctx;
    uint64_t (*now_ms)(void *ctx);
    uint64_t (*resident)(void); /* bytes of memory that the process has; 0: not known */
};

struct router *router_new(const struct router_config *config); /* NULL: no memory */
void router_free(struct router *r);                            /* no call may be pending; NULL is fine */

/* From now on: a line of the log for each request, and a warning for each that takes longer than slow_ms (0:
 * for none). */
void router_set_log(struct router *r, bool all, uint64_t slow_ms);

/* From now on; what was taken already goes its way. */
void router_set_limits(struct router *r, const struct router_limits *limits);

/* What counts against the limit: about what the states and logs of this node and the writes that wait here
 * take. */
uint64_t router_memory(const struct router *r);

/* That limit; UINT64_MAX: none. */
uint64_t router_memory_limit(const struct router *r);

/* That limit divided by part, but NODE_PART_BYTES_MIN at least: the bound of buffers that come on top of
 * it. */
uint64_t router_memory_part(const struct router *r, uint32_t part);

/* What config.resident() says now. */
uint64_t router_resident(const struct router *r);

/* Whole seconds since what config.now_ms() said at router_new(). */
uint64_t router_uptime_s(const struct router *r);

/* The callback fires once, after this has returned. Over NODE_PENDING_MAX calls, or for a long one over
 * NODE_PENDING_PART: DKV_LIMIT. */
void router_submit(struct router *r, struct router_call *call);

/* Refuse the newest calls now, instead of in the next turn, while there are too many: one turn may read a
 * long request from each of thousands of clients. Their callbacks fire within. */
void router_shed(struct router *r);

/* For doors: a client gets this answer to that call of its. For metrics and log. */
void router_count(const struct router_call *call, const struct reply *reply);

/* The same, when the call stood for several requests of clients, for one of them. */
void router_count_as(const struct router_call *call, const struct request *q, const struct reply *reply);

/* For doors: bytes that came in that protocol were no request; why says what was wrong with them. */
void router_count_bad_input(struct router *r, enum proto proto, dkv_err why);

/* Nobody is there any more to hear the answer. A watch is answered soon, all else goes its way; never inside
 * this call. */
void router_abandon(struct router_call *call);

/* A request passed on by another node: parse it, run it, answer it. */
void router_forwarded(struct router *r, uint32_t from, uint64_t id, struct slice body);

/* A leader or a link changed. */
void router_changed(struct router *r);

/* End of a loop turn. True: call again after node_turn, there is more. */
bool router_turn(struct router *r);
uint64_t router_deadline(const struct router *r);

/* Calls have come that no turn has looked at yet. */
bool router_has_fresh(const struct router *r);

/* Answer everything that waits here with DKV_UNAVAILABLE, and whatever comes from now on. */
void router_stop(struct router *r);

/* Nothing is pending. */
bool router_is_idle(const struct router *r);

/* For what carries out calls. */
struct node *router_node(const struct router *r);
void router_answer(struct router_call *call,
                   struct reply *reply); /* fills in what every reply says, then cb */
void router_fail(struct router_call *call, dkv_err err, const char *detail);
uint64_t router_now(const struct router *r);

#endif
