/* core_internal.h - the core's state, and what its parts ask of each other; the one header that includes the
 * library's.
 *
 *   core_raw.c      dkv's forms into the library's and back
 *   core_step.c     one step: what comes out of it, and what follows every event
 *   core_start.c    starting
 *   core_message.c  messages from other replicas, and the guards before them
 *   core_snapshot.c snapshots taken, received and installed
 *   core_change.c   changes of membership and of leadership
 *   core_early.c    an early election when the leader's process is known dead
 *   core.c          time, storage, proposals, questions
 *
 * A guard_ function stands just above its first use. */
#ifndef DKV_REPL_CORE_INTERNAL_H
#define DKV_REPL_CORE_INTERNAL_H

#include "base/limits.h"
#include "base/rng.h"
#include "repl/core.h"

#include <raft.h>

#if RAFT_VERSION_NUMBER < 2201
#error "libraft 0.22.1 or later is needed: earlier ones lose acknowledged entries"
#endif

#define PEER_ADDRESSES     8u
#define ADDRESS_TEXT_BYTES 24u /* a replica id in decimal */

/* The text of a replica id, kept because every message needs one. */
struct peer_address {
    uint64_t id;
    char text[ADDRESS_TEXT_BYTES];
};

/* What follows from the death of a leader; see core_early.c. */
struct early {
    uint64_t dead;     /* who led; 0: no evidence */
    uint64_t term;     /* that one and no other */
    bool fresh;        /* it began, and nobody led yet */
    uint64_t denied;   /* a vote was, in that term */
    uint64_t at_ms;    /* when to stand, if all is stored; UINT64_MAX: not to */
    uint64_t until_ms; /* when the election timer would have run out: the last time to stand */
    uint64_t pause_ms; /* before the next one */
};

/* What the elections since there was a leader have taught; all zero while there is one. */
struct vacancy {
    uint64_t stood_ms;      /* when this replica first stood, 0: it has not; */
    bool answered;          /* somebody answered, */
    uint64_t trip_ms;       /* after so long: the way there and back; 0: not known */
    uint64_t calm_ms;       /* until then the votes of the last election may be on their way */
    uint64_t deferred_term; /* for which a better one stood at the same time, */
    uint64_t deferred_ms;   /* who has until then to get its votes */
    unsigned patience;      /* how often it asked for votes in vain, EARLY_PATIENCE at most */
};

struct core {
    uint64_t now;
    uint64_t commit;     /* own, never goes back */
    uint64_t timed_ms;   /* when the library last had a timeout */
    uint64_t pause_ms;   /* from then to the next heartbeat, as leader */
    uint64_t heard_ms;   /* when a leader of the current term last spoke */
    uint64_t lead_term;  /* the last term this replica led; 0 once it follows another */
    uint64_t lead_entry; /* its first entry of that term; 0: none yet */
    uint64_t dropped;
    struct early early;
    struct vacancy vacancy;
    uint64_t asked_term; /* the last one it asked votes for */
    struct core_config config;
    struct raft raft;
    struct rng rng;                /* for early */
    struct core_snapshot snapshot; /* the latest, also while installing */
    struct core_snapshot offered;  /* by the message that is being stepped */
    bool installing;
    struct raft_configuration handed; /* while installing: the snapshot's, to be handed back */
    void *batch;                      /* for the next received entries; NULL: the library freed it */
    struct raft_entry *raw;           /* scratch for entries on their way into the library, */
    struct entry *entries;            /* and for entries made here */
    size_t scratch_cap;
    struct peer_address addresses[PEER_ADDRESSES]; /* by replica id modulo their number */
};

/* The entries an event carries in, in dkv's form. What the library takes of them is a tail. */
struct carried {
    uint64_t first;
    const struct entry *entries;
    size_t n;
};

static inline bool core_guarded(const struct core *c, enum core_guard guard)
{
    return (c->config.guards_off & BIT(guard)) == 0;
}

/* As leader: an entry of its own term is committed. */
static inline bool core_has_committed(const struct core *c)
{
    return c->lead_entry != 0 && c->commit >= c->lead_entry;
}

/* End the process: an invariant is lost. */
_Noreturn void core_stop(const struct core *c, const char *what, uint64_t detail);

/* ---- core_raw.c --------------------------------------------------------------------------------------- */

uint64_t core_last(const struct core *c); /* index of the library's last entry */

/* Term of an entry of the log, or of the last one before it that the snapshot stands for; 0: neither. */
uint64_t core_term_at(const struct core *c, uint64_t index);

/* The library wants addresses; a replica's is its id. */
void core_address(uint64_t id, char text[ADDRESS_TEXT_BYTES]);

/* Scratch that grows and stays; out of memory inside an event cannot be undone. */
void core_reserve(struct core *c, size_t n);

/* dkv's form of it; the epoch is not in it. */
void core_members_from(const struct raft_configuration *from, struct members *out);

/* A configuration that the library takes over. */
void core_members_to(const struct core *c, const struct members *from, struct raft_configuration *out);

/* One entry as the library wants it. Commands stay where they are: it never looks into them. A configuration
 * is put into its own encoding, which core_release() frees. */
struct raft_entry core_raw_entry(const struct core *c, const struct entry *e, void *batch);
void core_release(struct raft_entry *raw, size_t n);

/* ---- core_step.c -------------------------------------------------------------------------------------- */

/* One step; returns the library's result. taken (may be NULL) says whether it took the carried entries. */
int core_try(struct core *c, struct raft_event *event, const struct carried *carried, bool *taken);

/* A step that has no way to fail but a lost invariant or memory. */
void core_step(struct core *c, struct raft_event *event, const struct carried *carried, bool *taken);

/* The configuration at the library's uncommitted index is committed: say so. By the library's own invariant
 * it is the one in use. */
void core_confirm_change(struct core *c);

/* As leader; the library's result. */
int core_submit_entries(struct core *c, const struct entry *entries, size_t n);

/* Begin and end of every event. */
void core_clock(struct core *c, uint64_t now_ms);
void core_settle(struct core *c);

/* ---- core_message.c ----------------------------------------------------------------------------------- */

/* A message no correct replica sends, or one that a guard keeps from the library. */
void core_drop(struct core *c, const struct message *m, const char *why);

/* The library's message, with everything but its type-specific part set. */
struct raft_message core_raw_message(struct core *c, const struct message *m, enum raft_message_type type);

/* Step that message, with the entries it carries (may be NULL) as in core_try(). */
void core_step_message(struct core *c, struct raft_message *raw, const struct carried *carried, bool *taken);

/* G16; true: answered here. */
bool guard_stale_term(struct core *c, const struct message *m);

/* Both fields: the library's follower believes in no leader. */
void core_forget_leader(struct core *c);

/* ---- core_early.c ------------------------------------------------------------------------------------- */

/* A voter begins. */
void core_early_start(struct core *c);

/* When to tick for an early election; UINT64_MAX: none, or not yet. */
uint64_t core_early_deadline(const struct core *c);

/* G17, within a tick: when it is time, the library's election timer has run out. */
void guard_early(struct core *c);

/* What it must hear of: an election that this replica votes in, an append, the end of every event. */
void core_early_yield(struct core *c);
void core_early_heard(struct core *c, const struct message *m);
void core_early_settle(struct core *c);

/* A request for a vote came, or the answer to one. False: it is passed over, as if it was lost. */
bool core_early_asked(struct core *c, const struct message *m);
bool core_early_answered(struct core *c, const struct message *m);

/* Before a tick that comes because the timer has run out. */
void core_early_late(struct core *c);

/* ---- core_snapshot.c ---------------------------------------------------------------------------------- */

/* An offer came in whose state is ready. */
void core_receive_snapshot(struct core *c, const struct message *m);

/* The step made the library take the offered snapshot. */
void core_out_install(struct core *c, const struct raft_update *update);

/* ---- core.c ------------------------------------------------------------------------------------------- */

bool core_takes_entries(const struct core *c); /* leads, and is not handing over */

#endif
