/* replica.h - one replica of one shard (or of the meta group) on this node: a Raft group, its state machine,
 * and the requests that wait for either.
 *
 *   write: queue -> proposed (has an index) -> applied         read: next -> round -> apply -> served
 *
 * A write that was proposed is answered when its index is applied: by its own entry (done) or by another's
 * (not applied, for certain). Until then it waits, through changes of leadership too, and at its deadline it
 * is DKV_UNKNOWN. A write that was never proposed, and a read, end as DKV_UNAVAILABLE or DKV_NOT_LEADER: not
 * applied.
 *
 * Linearizable reads follow read index (Ongaro 2014, 6.4): after the read arrived the leader notes its commit
 * index, and a majority confirms that it leads still; the read is served once that index is applied. Whoever
 * has the read asks for that, leader or follower (shard/rounds.h). No clock is trusted.
 *
 * How old the state here may be follows from the same: whatever was acknowledged before such an index was
 * asked for has at most that index. So the replica remembers the moment, on the clock of its own node, at
 * which the newest one that it has applied since was asked for, whoever it was for. It asks on its own only
 * while reads wait that want a bound, and then once per heartbeat interval.
 *
 * A snapshot that is taken over counts as the application of all it stands for: reads up to its index are
 * served, and writes of which only it knows what became of them are DKV_UNKNOWN. */
#ifndef DKV_SHARD_REPLICA_H
#define DKV_SHARD_REPLICA_H

#include "base/err.h"
#include "base/list.h"
#include "proto/request.h"
#include "repl/group.h"
#include "shard/image.h"

struct applying;
struct journal;
struct node_tap;
struct replica; /* opaque */

struct replica_config {
    struct group_config group;
    const struct ring *ring;    /* outlives the replica */
    const struct map *map;      /* the meta group's first state; outlives the replica */
    struct journal *journal;    /* outlives the replica */
    struct applying *applying;  /* the same; replica_new() applies all that it can, whatever that says */
    size_t backlog_bytes;       /* of the journal, not yet durable: from then on replica_is_choked() */
    struct image image;         /* of saved->snapshot; taken, if there is a replica; empty: it starts empty */
    const struct node_tap *tap; /* NULL: nobody looks on */
    void *ctx;
    void (*send)(void *ctx, struct replica *r, uint64_t to, struct slice body, bool urgent);
    /* A HASH or VERDICT entry was applied (shard/drift.h). May be called from inside replica_new(). */
    void (*on_check)(void *ctx, struct replica *r, uint64_t index, const struct command *c);
    /* A committed entry is not applied, nor any behind it: err is command_decode()'s. May be called again,
     * and from inside replica_new(). */
    void (*on_unreadable)(void *ctx, struct replica *r, uint64_t index, dkv_err err);
    /* Something happened to it: it wants a turn, and its deadline may be another. May be called from inside
     * replica_new(). */
    void (*on_event)(void *ctx, struct replica *r);
    /* Role, term, known leader or readiness changed. Must not call back into the replica. */
    void (*on_role)(void *ctx, struct replica *r);
    uint64_t (*clock_ms)(void *ctx); /* as of now; goes on while the process is stopped */
};

struct replica_write;
struct replica_read;
typedef void (*replica_write_cb)(struct replica_write *op, dkv_err err);
typedef void (*replica_read_cb)(struct replica_read *op, dkv_err err);

struct replica_write {
    struct command command; /* in: what its slices point to is kept alive until cb; log time and version are
                               the replica's to set */
    uint64_t queue_deadline_ms; /* in: to be proposed by */
    uint64_t deadline_ms;       /* in: to be answered by; neither may change until cb */
    bool finds_values; /* in: its answer may be long. If it is in the log and not applied at its deadline, no
                          more is proposed until it is: nobody else counts it any longer */
    replica_write_cb cb;        /* in */
    struct state_result result; /* out: DKV_OK only */
    uint64_t log_time;          /* out: of the shard at the answer, ms; with DKV_OK and DKV_TOO_LATE */
    uint64_t index;             /* out; private before */
    uint64_t proposed_ms;       /* out, if it has an index: when, by now_ms of replica_turn(), */
    bool has_joined;            /* out: unless that is the entry of an earlier copy */
    uint64_t term;              /* private */
    struct link link;           /* private */
};

/* What a read waits for. */
enum replica_wait {
    WAIT_CONFIRMED, /* an index confirmed from now on, and its application here: linearizable */
    WAIT_INDEX,     /* such an index alone (a follower asks) */
    WAIT_APPLIED,   /* the application of an index that is known: session */
    WAIT_BOUND,     /* that no older than max_stale_ms can be claimed */
};

struct replica_read {
    enum replica_wait wait; /* in */
    uint64_t max_stale_ms;  /* in, WAIT_BOUND */
    uint64_t deadline_ms;   /* in */
    replica_read_cb cb;     /* in: DKV_OK: the state may be read now */
    uint64_t index;         /* in, WAIT_APPLIED; else out: what the answer reflects at least */
    struct link link;       /* private */
};

/* NULL: no memory, or the saved state contradicts itself (logged). */
struct replica *replica_new(const struct replica_config *config, const struct group_saved *saved,
                            uint64_t now_ms);

/* Every waiting request is answered first: proposed writes DKV_UNKNOWN, all else DKV_CANCELED. NULL is fine.
 */
void replica_free(struct replica *r);

/* Begin to fetch into the cache what a heartbeat or a turn reads of it. NULL is fine. */
void replica_prefetch(const struct replica *r);

/* The callback fires once, after this has returned. A write with an identity whose not_after has passed, is
 * not known or too far ahead, is answered DKV_TOO_LATE without an entry: log_time tells the sender what to
 * count from (in a shard that was idle for long an entry that moves log time comes first). One that needs
 * commands of version 2 while the map's feature level does not have them: DKV_UNSUPPORTED; if it needs them
 * only for its identity: DKV_UNAVAILABLE.
 *
 * But a long write is neither judged nor logged while an earlier copy of it waits for its entry: it gets that
 * entry's answer. While entries are slow to commit, mostly so does a short one. */
void replica_write(struct replica *r, struct replica_write *op);

/* Before that, at the replica of a shard. True: it is such a write, and a copy of it was applied; it needs no
 * entry, and has that copy's answer as if its callback had been told DKV_OK. */
bool replica_recall(const struct replica *r, struct replica_write *op, uint64_t now_ms);

/* The feature level of the map this node acts upon; 0 before the first call, as if it were the oldest. */
void replica_set_level(struct replica *r, uint32_t level);

/* The callback fires once, after this has returned. What could be served at once (an index that is applied,
 * an age that is good enough) waits for the next event all the same: the caller looks first. DKV_UNAVAILABLE:
 * at its deadline. */
void replica_read(struct replica *r, struct replica_read *op);

/* Quarantine: the state is in doubt (shard/drift.h), and nothing is served from it. Reads, waiting and to
 * come, end as DKV_NOT_LEADER, but for those that want no more than an index; so do writes in the queue, and
 * proposed ones are DKV_UNKNOWN when they are applied: their answer is made of the state. Watchers are woken.
 */
void replica_set_doubt(struct replica *r, bool doubt);
bool replica_in_doubt(const struct replica *r);

/* Apply to image what the replica has applied behind it, from the log in memory: at least that many entries,
 * and more for about a millisecond. DKV_OK: it has got as far as the replica; DKV_MORE: not yet;
 * DKV_NOT_FOUND: the log does not reach it. */
dkv_err replica_catch_up(const struct replica *r, struct image *image, uint64_t least) MUST_CHECK;

/* Another state of the same index takes the place of the replica's, which the caller gets. No view of the
 * former one may be out. */
void replica_exchange(struct replica *r, struct image *image);

/* The state here holds whatever was acknowledged so long ago or longer. False: nothing is known. */
bool replica_bound(const struct replica *r, uint64_t *stale_ms);

/* What was confirmed half an election timeout ago is not applied yet, and this one does not lead: another
 * replica has it. */
bool replica_is_behind(const struct replica *r);

/* The journal is far behind, and has something of this replica to write: it is to have no more entries. One
 * of which nothing waits there goes on, or busy shards would leave it no room. What a follower refuses is
 * sent again, so it takes twice as much before: its leader holds back by itself (node_flow.c).
 * The same if applying has paused, and more than a few entries wait for it. */
bool replica_is_choked(const struct replica *r);

/* A turn has time for committed entries that had to wait (applying.h), if there are any. */
void replica_resume(struct replica *r, uint64_t now_ms);

/* Events. */
void replica_receive(struct replica *r, uint64_t now_ms, const struct message *m);
void replica_durable(struct replica *r, uint64_t now_ms, uint64_t batch);
void replica_leader_died(struct replica *r, uint64_t now_ms, uint64_t leader); /* as group_leader_died() */

/* m, a MESSAGE_SNAPSHOT, and what the snapshot it names was made into; its file is durable. True: the replica
 * has taken image over, the caller's image is the former one, and the mark is in the journal batch *batch.
 * False: it is not wanted any more, nothing happened. No view of the former state may be out. */
bool replica_install(struct replica *r, uint64_t now_ms, const struct message *m, struct image *image,
                     uint64_t *batch) MUST_CHECK;

/* The snapshot s was taken here, its mark is durable: the log is cut. */
void replica_snapshot_taken(struct replica *r, uint64_t now_ms, const struct group_snapshot *s,
                            uint64_t trailing);
/* The way to that replica, which the group was told to hold, is free again. */
void replica_release(struct replica *r, uint64_t now_ms, uint64_t to);
void replica_tick(struct replica *r, uint64_t now_ms); /* at its deadline */
uint64_t replica_deadline(const struct replica *r);    /* the same until the next event */

/* End of a loop turn: propose what was queued. With is_sparing, only while no more than a
 * NODE_INFLIGHT_OWN_PART of backlog_bytes is in flight; the rest waits for that to commit. */
void replica_turn(struct replica *r, uint64_t now_ms, bool is_sparing);

/* Bytes of commands that it leads and has not committed. */
uint64_t replica_inflight(const struct replica *r);

/* Answer what is past its deadline. Linear in the reads that wait, and in the writes if one may be late. */
void replica_sweep(struct replica *r, uint64_t now_ms);
bool replica_is_waiting(const struct replica *r); /* anything waits: sweep now and then */
bool replica_is_at_rest(const struct replica *r); /* nothing waits, and all is durable */

/* The journal holds back old segments for entries that cannot be applied, for there is no quorum: put them
 * there anew. Nothing happens unless a snapshot stands for all that is applied, and all the rest is durable.
 */
void replica_carry(struct replica *r);

/* As group_transfer(); and as group_change(): what cannot be now is only logged, the next look tries again.
 */
dkv_err replica_transfer(struct replica *r, uint64_t now_ms, uint64_t to) MUST_CHECK;
void replica_change(struct replica *r, uint64_t now_ms, const struct members *members);

/* What a read round asks: are you at that term, and know no other leader of it? The leader itself: do you
 * lead it, with these voters? */
struct round_question {
    uint64_t term;
    uint64_t leader;
    uint64_t electorate;
};

struct round_answer {
    uint64_t voter;
    bool yes;
    uint64_t index;    /* the leader's yes: its commit index; else 0 */
    uint64_t log_time; /* the leader's yes: replica_log_now(), ms; else 0 */
};

/* Read rounds, driven by shard/rounds.c. wanted: reads wait, somebody leads, and no round is on its way.
 * rested: a heartbeat interval has passed since the last one began, so reads that want a bound count, too. */
bool replica_wants_round(const struct replica *r, bool rested);
void replica_round_begin(struct replica *r, uint64_t now_ms, uint64_t round); /* or ask again */
void replica_round_answer(struct replica *r, uint64_t now_ms, uint64_t round, const struct round_answer *a);
uint64_t replica_round(const struct replica *r); /* 0: none on its way */

/* What the round on its way asks that voter; NULL: its answer does not matter. */
const struct round_question *replica_round_question(const struct replica *r, uint64_t voter);

/* What this replica answers. */
struct round_answer replica_confirms(const struct replica *r, uint64_t now_ms,
                                     const struct round_question *q);

/* What it is and what it is made of. */
uint32_t replica_shard(const struct replica *r);
uint64_t replica_self(const struct replica *r);
bool replica_votes(const struct replica *r); /* by its own log; one that is being filled does not */
const struct group_status *replica_status(const struct replica *r); /* as of the last event */
uint64_t replica_leads_since(const struct replica *r);              /* ms: when it last became ready */
struct group *replica_group(struct replica *r);
struct state *replica_state(struct replica *r);   /* NULL for the meta group */
uint64_t replica_memory(const struct replica *r); /* about what log and, at its last turn, state took */

/* The shard's log time as far as may be told, ms: what this replica would stamp now if it may lead, but at
 * most LOG_TIME_AHEAD_MS more than the last command applied here, and else that one's. The next leader goes
 * on from what is in the log: whoever counted from more than this could have a write applied long after its
 * time. */
uint64_t replica_log_time(const struct replica *r, uint64_t now_ms);

/* The log time it is now by what this replica knows, ms: for people, not to count from. As leader what it
 * would stamp, however far that is ahead; else what the leader told last and the time since, or that of the
 * last command applied here. */
uint64_t replica_log_now(const struct replica *r, uint64_t now_ms);
struct meta *replica_meta(struct replica *r);   /* NULL for a shard */
struct image *replica_image(struct replica *r); /* to be emptied only right before replica_free() */

#endif
