/* group.h - one Raft group's replica on this node: events in, effects out, no I/O of its own.
 *
 * Give it an event (a message, a deadline, proposals, a durable batch), then drain the effects with
 * group_next() and carry them out in order. Time is milliseconds of a clock that never goes back.
 *
 *   group_receive / group_tick / group_propose / group_durable / group_transfer
 *        -> while (group_next(g, &e)) carry out e, and group_saved_in(g, batch) after what is persisted
 *
 * Inside: core (raft_step behind its guards), the entry log in memory, messages held until the vote they rest
 * on is durable (G8), an own commit index that never goes back. When a snapshot is installed the log is empty
 * at once and what it stands for counts as applied; nothing counts as stored before its batch is durable.
 *
 * Invariants:
 *   1. APPLY effects come in index order, without gaps but those an INSTALL fills, and only for committed
 *      entries;
 *   2. an entry that was applied is never cut;
 *   3. a message leaves only after the term and vote it speaks of are durable;
 *   4. an index counts as stored here only after its batch is durable. */
#ifndef DKV_REPL_GROUP_H
#define DKV_REPL_GROUP_H

#include "base/err.h"
#include "proto/entry.h"
#include "repl/members.h"
#include "repl/message.h"

struct group; /* opaque */

struct group_config {
    uint32_t id;
    uint64_t self;          /* own replica id */
    const uint64_t *voters; /* the first configuration: replica ids; the log may hold a later one */
    size_t voter_count;     /* 0: a replica added later, which learns everything from the leader */
    uint64_t election_ms;   /* randomized from 1 to 2 times this */
    uint64_t heartbeat_ms;
    uint32_t shards;     /* of the cluster: base/rest.h */
    uint64_t seed;       /* of the election timer */
    uint32_t guards_off; /* tests: BIT(n) switches guard Gn off; 0 in production */
};

/* A snapshot of the group's state, which stands for its entries up to index. All zero: none. */
struct group_snapshot {
    uint64_t index;
    uint64_t term;       /* of the entry at index */
    uint64_t conf_index; /* of the configuration in force there, */
    struct members members;
    struct slice file; /* for MESSAGE_SNAPSHOT: whatever makes the receiver find it; copied */
};

/* What the journal knew of the group; entries are copied. All zero: a group that never was. */
struct group_saved {
    uint64_t term;
    uint64_t vote;
    uint64_t commit;                /* entries up to here are applied at start */
    struct group_snapshot snapshot; /* the state it starts with; none: an empty one */
    uint64_t first;                 /* index of the first entry: at most snapshot.index + 1; 0 means 1 */
    const struct entry *entries;    /* none may be missing in between; they reach snapshot.index at least,
                                     * or there are none and the log begins after it */
    size_t n;
};

/* Start a replica. A group that never was gets its first configuration as entry 1 (an ENTRIES effect), alike
 * on every replica. Drain the effects afterwards. NULL: no memory, or the saved state contradicts itself
 * (logged). */
struct group *group_new(const struct group_config *config, const struct group_saved *saved, uint64_t now_ms);
void group_free(struct group *g); /* NULL is fine */

enum effect_kind {
    EFFECT_VOTE,    /* persist term and vote */
    EFFECT_ENTRIES, /* persist entries; what the journal had from first on is void */
    EFFECT_SEND,    /* hand body to the node of replica to */
    EFFECT_APPLY,   /* apply one committed entry */
    EFFECT_INSTALL, /* the state becomes that of a received snapshot; persist its mark (anew) */
    EFFECT_ROLE,    /* role, term, known leader or readiness changed: see group_status() */
};

struct effect {
    enum effect_kind kind;
    union {
        struct {
            uint64_t term;
            uint64_t vote;
        } vote;
        struct {
            uint64_t first;
            const struct entry *entries;
            size_t n;
        } entries;
        struct {
            uint64_t to;       /* replica id */
            struct slice body; /* an encoded message */
            bool urgent;       /* votes, results, heartbeats: not behind bulk */
        } send;
        struct {
            uint64_t index;
            struct entry entry;
        } apply;
        struct {
            uint64_t index;
            uint64_t term;
        } install;
    };
};

/* The next effect, in the order they must be carried out; false: none left. Whatever an effect points to is
 * valid until the next call of any function of this group but group_saved_in(). */
bool group_next(struct group *g, struct effect *out);

/* The effect taken last, an APPLY, is not carried out: it comes again when applying is resumed, unless an
 * INSTALL stands for it by then. All other effects go on meanwhile. */
void group_pause_applying(struct group *g);
void group_resume_applying(struct group *g);

/* What the VOTE, ENTRIES or INSTALL effect taken last asked to persist went into this journal batch (of
 * several: the last). Must be called before the next group_next(). */
void group_saved_in(struct group *g, uint64_t batch);

/* The way to that replica is full: no more appends with entries for it, only heartbeats, until
 * group_release(). Its entries stay in the log, and nothing is lost or sent twice. To be called when a SEND
 * effect was carried out, or at any time. */
void group_hold(struct group *g, uint64_t replica);
void group_release(struct group *g, uint64_t now_ms, uint64_t replica);

/* As leader: was that replica heard of lately, and is it known to have some of the log? Then *match is the
 * last entry that it has. */
bool group_is_in_step(const struct group *g, uint64_t id, uint64_t *match);

/* Is it so, and can all that it lacks be sent from the log? */
bool group_follows_log(const struct group *g, uint64_t id, uint64_t *match);

/* The last entry on its way to that replica, if it is to say any moment that it has it; 0: there is none, or
 * it asked for an earlier one, has been silent for long, or is not led from here. */
uint64_t group_awaited(const struct group *g, uint64_t replica);

/* What was sent to that replica and not answered may be lost, as its connection is. It is released, too. */
void group_lost(struct group *g, uint64_t replica);

/* A message for this replica came in. Decoded slices are copied if kept. Messages for another group or
 * replica, results from a replica that is no member, and whatever no correct replica sends are
 * dropped. Requests are heard from anyone: a replica behind in its log may not know a new member yet. */
void group_receive(struct group *g, uint64_t now_ms, const struct message *m);

/* A MESSAGE_SNAPSHOT is given in only when the snapshot it names is whole and durable here, and its state
 * ready to take over; until then the owner keeps it to itself (a leader repeats it, a heartbeat apart at the
 * least). If it is still wanted an INSTALL effect follows at once, else none. False: there is nothing to
 * fetch, because this replica has got that far or the leader is deposed; give it in all the same, for the
 * answer. */
bool group_wants_snapshot(const struct group *g, const struct message *m);

/* now >= group_deadline(). */
void group_tick(struct group *g, uint64_t now_ms);
uint64_t group_deadline(const struct group *g);

/* That replica led, and its node's process is known to be dead: stand for election soon. Nothing happens when
 * another one leads, or nobody. */
void group_leader_died(struct group *g, uint64_t now_ms, uint64_t leader);

/* All journal batches up to this one are durable. */
void group_durable(struct group *g, uint64_t now_ms, uint64_t batch);

/* May n more commands, of so many bytes together, be in flight? */
bool group_has_room(const struct group *g, size_t n, size_t bytes);

/* Append commands to the log as leader; *first gets the index of the first. Data is copied.
 * DKV_NOT_LEADER: not the leader, or handing over. DKV_LIMIT: too much is in flight. Either way nothing
 * happened. */
dkv_err group_propose(struct group *g, uint64_t now_ms, const struct slice *commands, size_t n,
                      uint64_t *first) MUST_CHECK;

/* Hand leadership to that voter, or to the most caught-up one when to is 0. DKV_NOT_LEADER; DKV_NOT_FOUND: no
 * such voter. Given up after an election timeout, unless that is prolonged. */
dkv_err group_transfer(struct group *g, uint64_t now_ms, uint64_t to) MUST_CHECK;

/* To whom it is handing over; 0: it is not. */
uint64_t group_heir(const struct group *g);

/* It is handing over: that election timeout begins anew. */
void group_prolong_transfer(struct group *g, uint64_t now_ms);

/* The configuration in use: the latest in the log, committed or not; its index; is it committed? A replica
 * added later knows none at first: no members, index 0, false. */
bool group_members(const struct group *g, struct members *out, uint64_t *index);

/* What offers the latest snapshot here to that replica, for an owner that offers it otherwise than as leader:
 * a MESSAGE_SNAPSHOT, encoded. False: there is none, or no memory. */
bool group_describe_snapshot(const struct group *g, uint64_t to, struct buf *out);

/* The entry at index, if the log has it whole; NULL: it is forgotten, stripped or not there yet. Valid until
 * the next event. */
const struct entry *group_entry(const struct group *g, uint64_t index);

/* As leader, change one member: added, removed or given another role. DKV_NOT_LEADER: or handing over;
 * DKV_LIMIT: another change, or the first entry of this term, is not committed yet; DKV_BAD_REQUEST: not one
 * change, fewer than two voters would be left (a group of one may grow), or a voter that was no standby
 * before. When a standby has caught up is the owner's to see (group_match()): a voter far behind makes every
 * majority slow. Asked to take its own vote, by demoting or removing itself, a leader hands over instead
 * (DKV_NOT_LEADER): ask the next one. A removed id is never used again: what the old replica acknowledged may
 * still be under way, and would count for the new one. */
dkv_err group_change(struct group *g, uint64_t now_ms, const struct members *members) MUST_CHECK;

/* May the state as applied now become a snapshot? Then what to write into its head. False: nothing new was
 * applied since the last one, or one is being installed. Its entries need not be stored yet: under steady
 * writes they never are at a leader whose disk is the slowest. They will be when its mark is, which follows
 * them in the journal. */
bool group_may_snapshot(const struct group *g, struct group_snapshot *out);

/* Is the state as applied now that of the last snapshot? Then what its head says, to write it once more. */
bool group_is_at_snapshot(const struct group *g, struct group_snapshot *out);

/* That snapshot and its mark are durable, and group_durable() has heard of it: forget the entries it stands
 * for, but the last trailing ones, for followers that are a little behind; group_status() says where the log
 * begins then. file is at most MESSAGE_FILE_MAX bytes. Ignored if a newer one was installed meanwhile. Of
 * one that was written once more only file counts. */
void group_snapshot_taken(struct group *g, uint64_t now_ms, const struct group_snapshot *s,
                          uint64_t trailing);

/* Let go of the data of applied entries, but for the last spare ones, kept for followers that come back: the
 * journal has it, and of what is left a follower gets a snapshot. A leader keeps what any member lacks. Only
 * behind what a new snapshot could stand for, so that one can always be taken. */
void group_strip(struct group *g, uint64_t spare);

/* As leader: the least that a follower has which answers and can go on from the log; UINT64_MAX: none. */
uint64_t group_slowest(const struct group *g);

/* As leader: that follower fetches the snapshot of this index. It is a fetcher until it has all that a later
 * one stands for when that is taken. */
void group_note_fetch(struct group *g, uint64_t replica, uint64_t index);

/* As group_slowest(), of the fetchers that were heard within SNAPSHOT_SERVE_IDLE_MS. One that the log does
 * not reach counts as having its snapshot already. */
uint64_t group_slowest_fetcher(const struct group *g);

/* A follower needs entries that were stripped: the owner is to take a snapshot. */
bool group_lacks(const struct group *g);

/* The version of the raft library this program was compiled with: major * 10000 + minor * 100 + release. */
unsigned group_library(void);

enum role { ROLE_FOLLOWER, ROLE_CANDIDATE, ROLE_LEADER };

struct group_status {
    enum role role;
    uint64_t term;
    uint64_t leader;   /* replica id; 0: unknown */
    uint64_t first;    /* first index of the log; last + 1: it is empty */
    uint64_t whole;    /* from here on it is whole: group_strip() */
    uint64_t last;     /* last index of the log */
    uint64_t stored;   /* durable here up to this index; 0 while installing */
    uint64_t snapshot; /* index of the latest snapshot; 0: none */
    uint64_t commit;
    uint64_t applied;
    bool ready;        /* leader, and an entry of its own term is applied: may serve reads and changes */
    bool transferring; /* leader, handing over */
    bool installing;   /* a received snapshot is on its way to the disk */
    bool paused;       /* applying is: group_pause_applying() */
};

/* As of the last event. */
void group_status(const struct group *g, struct group_status *out);

/* The same once group_next() has returned false, without working it out again; good until the next event. */
const struct group_status *group_settled(const struct group *g);

/* About how much memory the log takes, and how much more it would if nothing were stripped. */
uint64_t group_log_bytes(const struct group *g);
uint64_t group_log_shed(const struct group *g);

/* Data of the entries that are not committed. */
uint64_t group_tail_bytes(const struct group *g);

/* Term of an entry, or of the last one that the latest snapshot stands for; 0: neither. */
uint64_t group_term_at(const struct group *g, uint64_t index);

/* The voters of the latest configuration; at most REPLICAS_MAX ids. Returns how many. */
size_t group_voters(const struct group *g, uint64_t *ids);

/* For read rounds (Ongaro 2014, 6.4): does this replica still take leader for the leader of exactly this
 * term? Yes as long as its own term is that term. */
bool group_confirms(const struct group *g, uint64_t term, uint64_t leader);

/* How far a follower is known to be, as leader; false: not leader or no such member. */
bool group_match(const struct group *g, uint64_t replica, uint64_t *index);

/* As leader: that follower does not have what it acknowledged in this term. Its disk lost it, or is another
 * one. */
bool group_has_forgotten(const struct group *g, uint64_t replica);

#endif
