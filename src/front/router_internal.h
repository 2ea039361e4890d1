/* router_internal.h - what the files that carry out a call share with router.c.
 *
 * A call is at any moment in one place: in a list of the router, with a replica, on its way to another node,
 * or answered. Each of these functions moves it on; the caller lets go of it. */
#ifndef DKV_FRONT_ROUTER_INTERNAL_H
#define DKV_FRONT_ROUTER_INTERNAL_H

#include "base/limits.h"
#include "base/mem.h"
#include "base/spares.h"
#include "front/bulkhead.h"
#include "front/detour.h"
#include "front/finds.h"
#include "front/once.h"
#include "front/outage.h"
#include "front/request_log.h"
#include "front/router.h"
#include "front/tally.h"
#include "front/watch.h"

#define PARTS_WAIT_MS 1000u

/* What the log was told of the node's health. */
struct health_told {
    uint64_t look_ms; /* next look */
    uint64_t ill_ms;  /* it has been ill since; 0: it is well */
    bool ill;         /* the log says so */
};

/* How much of its limit the memory took when it was last looked at. */
enum memory_level { MEMORY_WELL, MEMORY_NEAR, MEMORY_OVER };

struct router {
    struct router_config config;
    uint64_t begun_ms;
    struct link fresh;
    struct link waiting;
    struct link pages;      /* calls that take long to answer, and could be now: reads, */
    struct link looks;      /* and what is asked of the node itself */
    struct link surveys;    /* those of a status, while too many are under way (status.c) */
    uint32_t surveyed;      /* rows of the ones under way */
    uint64_t pages_left_us; /* when their time was last over; 0: all were made */
    uint32_t pending;
    uint64_t pending_bytes;  /* that the writes among them will take */
    uint32_t pending_locks;  /* new ones among them */
    uint64_t message_bytes;  /* that are kept of them as they came */
    uint64_t gathered_bytes; /* that scans and mgets may have kept of their answers */
    uint64_t refused_bytes;  /* that the last put would have added, if there was no memory for it */
    enum memory_level memory_level;
    struct health_told health;
    bool changed;
    bool stopped;
    uint64_t retry_ms; /* earliest retry among waiting; UINT64_MAX: none */
    struct pack_doc *doc;
    struct spares guests; /* memory for requests of other nodes */
    struct once once;
    struct finds finds;
    struct bulkheads bulkheads;
    struct detour detours[SHARDS_MAX + 1];
    struct outage outages[SHARDS_MAX + 1];
    uint32_t asked[SHARDS_MAX + 1]; /* where router_any_replica() and watches begin */
    uint64_t silence_noted_ms;      /* when that was last moved off a silent node for all shards */
    uint64_t written_ms;            /* when a write that was led here was last applied */
    struct watches watches;
    struct tally tally;
    struct request_log log;
    uint64_t forwarded; /* calls sent to other nodes, since the start */
};

/* The call is somewhere else now. */
void router_enter(struct router_call *call, enum router_stage stage);

/* go makes the answer, which takes long: soon, when it is this call's turn. Others are served in between. */
void router_take_turn(struct router_call *call, void (*go)(struct router_call *call));

/* Not applied, for good: the answer says what, and which of the shard's nodes are missing. */
void router_fail_unavailable(struct router_call *call, const char *what);

/* The same, but busy: a node that has passed the call on for a part of its time is to ask again. */
void router_fail_busy(struct router_call *call, const char *what);

/* Not applied, for good, for want of a leader. */
void router_fail_leaderless(struct router_call *call);

/* Not applied, so far: look again soon, unless patience is at its end. */
void router_wait(struct router_call *call);

/* An attempt ended without effect: DKV_NOT_LEADER is tried again, the others are final. */
void router_again(struct router_call *call, dkv_err err);

/* To the shard's leader, as far as it is known, else to any node with a replica; a call that came from
 * another node is answered DKV_NOT_LEADER. */
void router_pass_on(struct router_call *call);

/* The node that leads the shard, if it is another one and can be reached; else 0. */
uint32_t router_leader_elsewhere(const struct router *r, uint32_t shard);

/* Bytes that wait to go to the node that the call came from; 0 for one of a client. Long answers are held
 * back while it is much, or in the end answers would be dropped. */
uint64_t router_link_backlog(const struct router_call *call);

/* To that node, another one than this. False: it cannot be reached, and nothing happened. */
bool router_send(struct router_call *call, uint32_t to, uint64_t deadline_ms, forward_cb cb);

/* Who leads, as another node said in its answer. */
void router_take_hint(struct router_call *call, const struct reply *reply);

/* Another node that has a replica of the shard and can be reached: the first from that place of the map's
 * list on, round the end; a silent one only if all are. 0: none. */
uint32_t router_replica_from(const struct router *r, uint32_t shard, uint32_t first);

/* The one of them that all calls ask, until it fails one: a node may be frozen, or cut off from its shard,
 * while its links stand. Then it is no longer taken for the leader either. */
uint32_t router_any_replica(const struct router *r, uint32_t shard);
void router_note_failure(struct router *r, uint32_t shard, uint32_t node);

/* A read: to the leader if that is known, else to router_any_replica(); but not to the node that has just
 * failed it (0: none). It is to be answered while the call is patient. False: there is no other. */
bool router_ask_another(struct router_call *call, uint32_t failed, forward_cb cb);

/* Until when other nodes are waited for that all are asked something: PARTS_WAIT_MS, but less than the third
 * of its time after which a client asks elsewhere. */
uint64_t router_parts_until(const struct router_call *call);

/* Until when a call can be refused so that a client of ours still has the time to ask elsewhere. */
uint64_t router_room_until(const struct router_call *call);

/* What another node answered is the answer. */
void router_answer_as(struct router_call *call, const struct reply *reply);

#endif
