/* core.h - the raft library behind its guards: the one module that knows it.
 *
 * The library decides (elections, what to send, what is committed); it does no I/O and keeps no entries. What
 * it gets wrong is fenced off here, one small function per guard; doc/notes/raft-library.md lists the bugs,
 * the guards and who owns which memory. A library call that fails in a way the guards do not foresee ends the
 * process: a replica that has lost an invariant must stop, not guess.
 *
 * Events go in as calls, decisions come out as calls of the host, in the order they must be carried out and
 * only while an event is being handled. The host must not call back into the core.
 *
 * Invariants:
 *   1. the commit index never goes back and never passes the log's end (the library's own does both);
 *   2. nothing at or below it is ever cut;
 *   3. the library sees no message that its assertions (compiled out in Debian's build) would not stand. */
#ifndef DKV_REPL_CORE_H
#define DKV_REPL_CORE_H

#include "base/err.h"
#include "proto/entry.h"
#include "repl/members.h"
#include "repl/message.h"

struct core; /* opaque */

/* Bits of guards_off. G-numbers as in doc/notes/raft-library.md; those without a number follow. */
enum core_guard {
    GUARD_SPLIT = 1,        /* G1 */
    GUARD_CONFIRM = 2,      /* G2 */
    GUARD_OWN_ENTRY = 3,    /* G3 */
    GUARD_TRIM = 4,         /* G4 */
    GUARD_STALE_REJECT = 5, /* G5 */
    GUARD_INSTALLING = 7,   /* G7 */
    GUARD_HOLD = 8,         /* G8, in group.c */
    GUARD_VOTE_RESULT = 9,  /* G9 */
    GUARD_DENIED_TERM = 13, /* G13 */
    GUARD_NON_VOTER = 14,   /* G14 */
    GUARD_STALE_TERM = 16,  /* G16 */
    GUARD_EARLY = 17,       /* G17 */
    GUARD_STANDBY = 19,     /* a standby is not the only one with entries of a new leader */
    GUARD_SOLE_VOTER = 20,  /* a sole voter leads in a new term only */
    GUARD_TIMER = 21,       /* the timer never spins */
    GUARD_COMMIT = 22,      /* the commit index never goes back */
    GUARD_HINT = 23,        /* a rejection names where the conflict begins */
    GUARD_ORDER = 24,       /* a change keeps the order of the members */
    GUARD_FIRST = 25,       /* no snapshot of entry 1 alone */
    GUARD_OWN_VOTE = 26,    /* nobody holds a change that takes the own vote before it is committed */
    GUARD_PRE_VOTE = 27,    /* every new election begins with a pre-vote */
    GUARD_CAUGHT_UP = 28,   /* the next leader is told to stand when it has the whole log */
    GUARD_NEW_HEIR = 29,    /* it stands though it has not heard of that leader since it started */
    GUARD_OLD_GRANT = 30,   /* a pre-vote counts for the term it was granted for */
    GUARD_LONG_SILENT = 31, /* a leader that has long not been heard of is not named */
};

/* What stands for the entries up to index. All zero: none. */
struct core_snapshot {
    uint64_t index;
    uint64_t term;       /* of the entry at index */
    uint64_t conf_index; /* of the configuration in force there, */
    struct members members;
};

/* What the core asks of, and tells, its owner. */
struct core_host {
    void *ctx;
    /* The entry at index as the owner's log has it; NULL: none. The only one called outside events, too. */
    const struct entry *(*entry)(void *ctx, uint64_t index);
    /* Persist term and vote before anything after it. */
    void (*on_vote)(void *ctx, uint64_t term, uint64_t vote);
    /* Cut the log from first on, append these and persist them. Valid during the call. */
    void (*on_entries)(void *ctx, uint64_t first, const struct entry *entries, size_t n);
    /* A snapshot replaces log and state: the log is empty and goes on after it, all up to it is committed and
     * applied. Persist that; core_installed() when it is done. */
    void (*on_install)(void *ctx, const struct core_snapshot *s);
    /* Forget the entries up to base, which a snapshot stands for. */
    void (*on_forget)(void *ctx, uint64_t base);
    /* Send; of an APPEND only prev, commit and n are set: the entries are those of the log after prev. Of a
     * SNAPSHOT nothing is set: it is core_latest_snapshot(). */
    void (*on_send)(void *ctx, const struct message *m);
    /* Entries up to index are committed. */
    void (*on_commit)(void *ctx, uint64_t index);
};

struct core_config {
    uint32_t group;
    uint64_t self;
    uint64_t election_ms;
    uint64_t heartbeat_ms;
    uint32_t rest; /* in heartbeats: base/rest.h */
    uint64_t seed;
    uint32_t guards_off;   /* tests: BIT(guard) */
    struct core_host host; /* copied */
};

struct core_saved {
    uint64_t term;
    uint64_t vote;
    uint64_t commit;
    struct core_snapshot snapshot;
    uint64_t first;              /* index of the first entry: 1 or, with a snapshot, at most its index + 1 */
    const struct entry *entries; /* the host's log has them already; entry 1 is a configuration */
    size_t n;                    /* they reach the snapshot's index */
};

/* Start. Calls the host. NULL: no memory, or a configuration among the entries cannot be read. Without
 * snapshot and entries this replica knows no configuration: it follows whoever leads. */
struct core *core_new(const struct core_config *config, const struct core_saved *saved, uint64_t now_ms);
void core_free(struct core *c); /* NULL is fine */

/* Begin to fetch into the cache what an event reads. */
void core_prefetch(const struct core *c);

/* A decoded message for this replica. What cannot come from a correct replica is dropped and counted. */
void core_receive(struct core *c, uint64_t now_ms, const struct message *m);

/* The timer: call at the deadline, earlier does nothing. */
void core_tick(struct core *c, uint64_t now_ms);
uint64_t core_deadline(const struct core *c);

/* The process of the leader's node is known to be dead (peer/peers.h says how): stand for election soon, and
 * grant others what they ask for. Nothing happens when this replica does not follow that leader. */
void core_leader_died(struct core *c, uint64_t now_ms, uint64_t leader);

/* The entries of the log up to index are durable as they are now; not above what was stored: nothing happens.
 */
void core_stored(struct core *c, uint64_t now_ms, uint64_t index);

/* Term and vote are durable after took_ms, and are told only now: unless a leader is known, the election's
 * time begins anew. The owner need not tick until then. */
void core_vote_stored(struct core *c, uint64_t now_ms, uint64_t took_ms);

/* Append n >= 1 commands as leader. DKV_NOT_LEADER: not the leader, or handing over; nothing happened. */
dkv_err core_submit(struct core *c, uint64_t now_ms, const struct slice *commands, size_t n) MUST_CHECK;

/* Append a new configuration as leader, with one member different from the one before. DKV_NOT_LEADER;
 * DKV_LIMIT: another change, or the first entry of this term, is not committed yet; DKV_BAD_REQUEST: not one
 * change, fewer than two voters would be left, or a voter that was no standby before. A leader that would
 * take its own vote hands over instead: DKV_NOT_LEADER. */
dkv_err core_change(struct core *c, uint64_t now_ms, const struct members *members) MUST_CHECK;

/* Hand over; to 0: whoever is most caught up. DKV_NOT_LEADER (or already handing over), DKV_NOT_FOUND. */
dkv_err core_transfer(struct core *c, uint64_t now_ms, uint64_t to) MUST_CHECK;

/* To whom it is handing over; 0: it is not. */
uint64_t core_heir(const struct core *c);

/* It is handing over: the election timeout after which that is given up begins anew. */
void core_prolong_transfer(struct core *c, uint64_t now_ms);

/* May the state with all entries up to applied, stored or not, become a snapshot? Then its head. */
bool core_may_snapshot(const struct core *c, uint64_t applied, struct core_snapshot *out);

/* That snapshot is durable, its entries reported stored: calls on_forget. False: of no use any more. */
bool core_snapshot_taken(struct core *c, uint64_t now_ms, const struct core_snapshot *s, uint64_t trailing);

/* Would this SNAPSHOT message be installed? */
bool core_wants_snapshot(const struct core *c, const struct message *m);

/* What on_install asked for is durable. */
void core_installed(struct core *c, uint64_t now_ms);

/* The latest, also while it is being installed. */
const struct core_snapshot *core_latest_snapshot(const struct core *c);

enum core_state { CORE_FOLLOWER, CORE_CANDIDATE, CORE_LEADER };

struct core_status {
    enum core_state state;
    uint64_t term;
    uint64_t leader;  /* 0: unknown */
    uint64_t stored;  /* reported durable up to here; 0 while a snapshot is being installed */
    uint64_t dropped; /* messages that no correct replica sends, or that a guard keeps from the library */
    bool transferring;
    bool installing; /* from on_install to core_installed() */
};

/* As of the last event. */
void core_status(const struct core *c, struct core_status *out);

/* The version of the library, as this program was compiled with. */
unsigned core_library(void);

/* Our own commit index, which never goes back. */
uint64_t core_commit(const struct core *c);

/* The configuration in use: the latest in the log, committed or not; while a snapshot is being installed,
 * its. Returns the index; 0: this replica knows of none yet. */
uint64_t core_members(const struct core *c, struct members *out);

/* As leader: up to where that member is known to have the log. */
bool core_match(const struct core *c, uint64_t id, uint64_t *index);

/* Index of a configuration in use that is not known committed; 0: it is. */
uint64_t core_uncommitted_change(const struct core *c);

#endif
