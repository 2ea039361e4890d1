/* group_internal.h - a group's state, shared by its files.
 *
 *   group_start.c  what was saved, checked and taken over
 *   group_host.c   what the core calls during an event: it only notes what has to be done
 *   group_flow.c   what each of the others was sent, and shall be
 *   group.c        events, effects in the order that safety asks for, questions */
#ifndef DKV_REPL_GROUP_INTERNAL_H
#define DKV_REPL_GROUP_INTERNAL_H

#include "repl/core.h"
#include "repl/entrylog.h"
#include "repl/fifo.h"
#include "repl/group.h"

/* Entries that one journal batch carries. */
struct run {
    uint64_t first;
    uint64_t last;
    uint64_t batch;
};

struct outgoing {
    struct message m; /* an append without entries, or anything else */
    uint64_t cuts;    /* how often the log had been cut then */
    bool alive_sent;  /* an urgent heartbeat has gone ahead of this one */
};

/* Another replica. Entries for it are not queued, only counted: see group_flow.c. */
struct peer {
    uint64_t id;         /* 0: none */
    uint64_t heard_ms;   /* when it last said something */
    uint64_t spoken_ms;  /* when it was last sent an empty append */
    uint64_t offer_ms;   /* when it may be offered a snapshot again */
    uint64_t ask_ms;     /* when it may be asked again whether it has what was stripped */
    uint64_t term;       /* in which the following counts; 0: nothing is known of what it was sent */
    uint64_t sent;       /* entries up to here are on their way to it, or there, */
    uint64_t sent_term;  /* the last of them of this term, */
    uint64_t want;       /* and up to here they shall be: at least sent */
    uint64_t rewound_to; /* where sent last went back to, */
    uint64_t rewound_ms; /* and when */
    bool heard;          /* it said something since its link was last lost */
    bool rejected;       /* it said that something is missing: sent may go back */
    uint64_t denials;    /* so often it rejected what it had acknowledged, and accepted nothing, */
    uint64_t denies_ms;  /* the first time then */
    bool forgot;         /* it did so for long */
    bool held;           /* the way to it is full: nothing is sent but heartbeats about what it has */
    uint64_t fetches;    /* index of the snapshot by which it catches up; 0: none */
};

struct group {
    uint32_t id;
    uint64_t self;
    uint64_t heartbeat_ms;
    uint32_t rest; /* in heartbeats: base/rest.h */
    bool hold;     /* G8 */
    struct core *core;
    uint64_t now;

    struct entrylog log;
    uint64_t cuts; /* how often the log was cut */
    uint64_t commit;
    uint64_t applied;
    bool paused;       /* applying is */
    size_t tail_bytes; /* data of the entries above commit */

    /* on its way to the disk */
    uint64_t term;
    uint64_t vote;
    bool vote_dirty;       /* term and vote are to be handed out */
    uint64_t vote_batch;   /* the batch that carries them, */
    uint64_t vote_ms;      /* since then */
    bool vote_open;        /* handed out; group_saved_in() will name the batch */
    uint64_t persist_from; /* first index to be handed out */
    struct fifo runs;      /* of struct run: handed out, not known durable */
    bool run_open;         /* as vote_open, for the last run */
    uint64_t durable;      /* highest durable batch */

    bool install_dirty;     /* the latest snapshot is to be installed */
    bool install_open;      /* as vote_open */
    bool install_waits;     /* handed out, not known durable */
    uint64_t install_batch; /* the batch that carries it */

    struct group_status shown; /* as group_next() saw it last */

    /* on its way to the peers */
    struct fifo outbox; /* of struct outgoing */
    struct buf body;
    uint64_t notice_ms;              /* when to tell the others the commit index; UINT64_MAX: no need */
    const struct message *receiving; /* the message of the event under way */
    struct peer peers[REPLICAS_MAX]; /* those heard of last */

    /* what the core does not know of the latest snapshot, core_latest_snapshot() */
    uint8_t file[MESSAGE_FILE_MAX];
    size_t file_len;
    bool needs_newer;   /* another replica needs one that reaches further */
    struct buf members; /* of its message, encoded */
};

/* ---- group_host.c ------------------------------------------------------------------------------------- */

/* What the core is given to call. */
struct core_host group_host(struct group *g);

/* Data of the entries from first to last that the log has. */
size_t group_bytes(const struct group *g, uint64_t first, uint64_t last);

/* To be sent; not for appends with entries. */
void group_queue(struct group *g, const struct message *m);

/* An empty append that speaks of the entry at index. */
void group_queue_empty(struct group *g, uint64_t to, uint64_t term, uint64_t index, uint64_t commit);

/* Keep the owner's words for a snapshot's file; at most MESSAGE_FILE_MAX. */
void group_keep_file(struct group *g, struct slice file);

/* ---- group_flow.c ------------------------------------------------------------------------------------- */

/* Never NULL: a peer not heard of yet gets a place. */
struct peer *group_peer(struct group *g, uint64_t id);

/* It said something; a rejection lets the next append begin further back. */
void group_note_heard(struct group *g, const struct message *m);

/* The core wants this append sent. True: it carries no entries any more and is to be queued; else it was
 * noted, or is not worth sending. */
bool group_flow_append(struct group *g, struct message *m);

/* Entries were proposed behind last: they go at once to every peer in step that has the log up to there. */
void group_flow_on(struct group *g, uint64_t last);

/* A snapshot of that index was taken: who has as much is no fetcher any more. */
void group_end_fetches(struct group *g, uint64_t index);

/* Up to where the log of that peer does not depend on what is on its way: what it has acknowledged, or else
 * what it is thought to have had before. 0: not known. */
uint64_t group_flow_before(const struct group *g, uint64_t to);

/* May an append without entries, about more than the peer is known to have, be sent as it is? Not when there
 * are entries to go before it: it would be rejected, and all of them sent again. A held peer, which gets no
 * entries that could tell, is asked for what it was sent: that may have been lost without a word. */
bool group_flow_is_even(struct group *g, uint64_t to, uint64_t index);

/* The next entries that it shall have were stripped. */
bool group_flow_is_barred(const struct group *g, const struct peer *p);

/* The next entries for any peer whose way is free, as part of one append; false: none. */
bool group_flow_next(struct group *g, struct message *m);

#endif
