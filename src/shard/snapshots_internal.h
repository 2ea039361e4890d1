/* snapshots_internal.h - the insides of snapshots.h: the takes, one fetch, one scrub, the files being
 * served. */
#ifndef DKV_SHARD_SNAPSHOTS_INTERNAL_H
#define DKV_SHARD_SNAPSHOTS_INTERNAL_H

#include "shard/drift.h"
#include "shard/node_internal.h"
#include "shard/pipeline.h"
#include "shard/replica.h"
#include "shard/snapshot_load.h"
#include "shard/snapshot_wire.h"
#include "shard/snapshots.h"
#include "store/snapshot.h"

/* A job, counted until it is done, so that the end can wait for it. */
struct snapshot_job {
    struct job job;
    struct snapshots *owner;
    void (*then)(struct snapshot_job *j); /* on the loop, after work */
};

/* The file that the newest durable mark of a group names. index 0: none. */
struct snapshot_marked {
    struct snapfile_id id;
    struct snapshot_words words;
    uint64_t memory;         /* image_memory() when it was taken, loaded or installed */
    uint64_t given;          /* a bit for each node, by its number modulo 64, that was sent its last piece */
    bool suspect;            /* it could not be read, or was asked for again: it may be written once more */
    bool unscrubbed;         /* it waits to be read back */
    uint64_t outgrew;        /* so many bytes of the next one did not fit on the disk; 0: they did, */
    uint64_t outgrew_memory; /* and image_memory() was this */
    uint32_t failures;       /* of attempts at the next one, */
    uint64_t retry_ms;       /* the pause after the last of them, */
    uint64_t retry_at_ms;    /* and its end, if it is this group's alone */
};

/* When a file of a group was last suspect, so that a disk that gives nothing back or a client that lies does
 * not have it written all the time. */
struct suspicion {
    uint32_t unread; /* times in a row that this node could not read it */
    uint64_t at_ms;  /* 0: never */
    bool is_owed;    /* somebody wants a good file, and none was read back, for a newer one is to come */
};

/* ---- whose turn (snapshot_due.c) ---------------------------------------------------------------------- */

/* Bytes of files that the journal keeps for reuse, if it has had so many. */
uint64_t snapshots_reserve(const struct snapshots *s);

/* The journal holds back so much that no snapshot may be written slowly. */
bool snapshots_are_urgent(const struct snapshots *s);

/* How much of each group's log is kept in memory behind a snapshot, at most. */
uint64_t snapshots_trailing_bytes(const struct snapshots *s);

/* In each turn: begin those for which there is a reason, and room. */
void snapshots_take_due(struct snapshots *s, uint64_t now_ms);

/* ---- taking (snapshot_take.c) ------------------------------------------------------------------------- */

enum take_state {
    TAKE_IDLE,
    TAKE_WRITING, /* a job writes */
    TAKE_PAUSING, /* between two jobs that write */
    TAKE_MARKING, /* the mark is on its way to the disk */
    TAKE_UNDOING, /* a job removes what was written */
};
#define TAKE_STATES 5

struct take {
    struct snapshot_job job;
    struct take *next;
    enum take_state state;
    struct replica *replica; /* NULL: forgotten, or not wanted any more; then nothing comes of it */
    struct snapfile_id id;
    struct group_snapshot about;
    bool again;           /* the marked file is written once more, in its place */
    uint64_t state_bytes; /* what the state took in memory; the file is about as large, or smaller */
    struct snapshot_writer *writer;
    struct snapfile file;
    struct buf block;            /* on its way to the file */
    size_t job_bytes_max;        /* for the job: after so much it ends */
    size_t job_bytes;            /* out of the job: what it has written */
    bool written;                /* out of the job: the last block is in the file, */
    struct snapshot_words words; /* and then what is said of that */
    dkv_err err;                 /* out of the job */
    uint64_t batch;              /* of the mark */
    uint64_t began_ms;
    uint32_t pace;     /* written no faster, bytes a ms */
    uint64_t write_ms; /* no job that writes begins before */

    struct state_view *view; /* NULL: none is out */
    bool view_ended;         /* nobody reads it any more: being closed in slices */
    struct image orphan;     /* the view's state, if its replica is gone */
};

/* A take is under way until its mark is durable and its view closed. */
bool take_is_idle(const struct snapshots *s);             /* none is */
bool take_has(const struct snapshots *s, uint32_t group); /* one of that group is */
bool take_is_writing(const struct snapshots *s);          /* one works on its file */
bool take_has_room(const struct snapshots *s); /* not too many are, nor is too much being written */
/* There is room, and none of that group is under way. False: it has nothing to take, or memory is out. */
bool take_begin(struct snapshots *s, struct replica *r, uint32_t pace, uint64_t now_ms) MUST_CHECK;
void take_turn(struct snapshots *s, uint64_t now_ms); /* a slice of closing each view, the next job */
uint64_t take_deadline(const struct snapshots *s);
void take_hurry(struct snapshots *s, uint32_t pace); /* what is being written goes at least so fast */
void take_durable(struct snapshots *s, uint64_t batch, uint64_t now_ms);
/* Nothing is to come of that group's, unless its mark is put already; the view's state must stay. */
void take_cancel(struct snapshots *s, uint32_t group);
void take_forget(struct snapshots *s, struct replica *r);
/* The group goes on from that snapshot, whose mark is durable. */
void take_tell(struct snapshots *s, struct replica *r, const struct group_snapshot *about,
               const struct snapshot_words *words, uint64_t now_ms);
void take_end(struct snapshots *s); /* no job is on its way: drop what is left */

/* ---- receiving (snapshot_fetch.c) --------------------------------------------------------------------- */

enum fetch_state {
    FETCH_IDLE,
    FETCH_CREATING,   /* a job makes the temporary file */
    FETCH_ASKING,     /* pieces are wanted, asked for or not yet */
    FETCH_WRITING,    /* a job writes some; more may come, none is asked for */
    FETCH_WHOLE,      /* all is there; a snapshot that is being taken of the same group ends first */
    FETCH_LOADING,    /* a job publishes, reads back and builds the state */
    FETCH_MENDING,    /* of a state in doubt: entries behind it are applied to what was built */
    FETCH_INSTALLING, /* the mark is on its way to the disk */
    FETCH_UNDOING,    /* a job removes what was written */
};
#define FETCH_STATES 9

struct fetch {
    struct snapshot_job job;
    enum fetch_state state;
    struct replica *replica; /* NULL: forgotten; then nothing comes of it */
    bool repair;             /* it is to replace a state in doubt (drift.h) */
    struct snapfile_id id;
    struct snapshot_words words;
    uint64_t term;    /* of the leader that offers it */
    struct buf offer; /* its last MESSAGE_SNAPSHOT, encoded */
    uint64_t last;    /* index of the log here when it began */
    uint32_t source;  /* node that is asked */
    const char *quit; /* why it is to be given up once no job writes; static, or NULL */
    dkv_err quit_err;
    struct snapfile file;
    struct pipeline pipeline;
    struct buf arrived; /* pieces that wait for the next job: no more than were under way */
    struct buf writing; /* those of the job */
    struct snapshot_loaded loaded;
    dkv_err err;    /* out of the job */
    bool published; /* out of the job */
    uint64_t batch; /* of the mark */
    uint64_t began_ms;
    uint64_t repeat_ms;   /* what is under way is asked for again then */
    uint64_t not_before;  /* pace */
    uint64_t progress_ms; /* when the last piece came */
    uint64_t mended;      /* what the replica had applied at the last turn of mending; 0: there was none */
};

/* The last one to a group's replica, while it waits to be fetched. */
struct offer {
    struct link link;
    uint32_t from;      /* node */
    bool repair;        /* it was asked for, to replace a state in doubt */
    struct buf message; /* MESSAGE_SNAPSHOT, encoded */
};

/* Of that group, and not at its end. */
bool fetch_has(const struct fetch *f, uint32_t group);
void fetch_offered(struct snapshots *s, struct replica *r, uint32_t from, const struct message *m,
                   uint64_t now_ms);
/* The same, of a node that was asked by a replica whose state is in doubt. */
void fetch_repair(struct snapshots *s, struct replica *r, uint32_t from, const struct message *m);
void fetch_piece(struct snapshots *s, uint32_t from, const struct snapshot_piece *p, uint64_t now_ms);
void fetch_unheard(struct snapshots *s, uint32_t node); /* what that node sent may be lost */
void fetch_turn(struct snapshots *s, uint64_t now_ms);
uint64_t fetch_deadline(const struct snapshots *s);
void fetch_durable(struct snapshots *s, uint64_t batch, uint64_t now_ms);
void fetch_forget(struct snapshots *s, struct replica *r);
void fetch_end(struct snapshots *s); /* no job is on its way: drop what is left */

/* ---- sending (snapshot_serve.c) ----------------------------------------------------------------------- */

/* A file that a node fetches from, or clients do; kept open between their questions. */
struct serving {
    struct snapshot_job job;
    uint32_t to;                    /* node; this one: clients; 0: free */
    struct snapshot_read *reader;   /* the client's question; NULL: a node asked, or nobody waits any more */
    struct snapshot_fetch question; /* for the job: the file, and one piece of it */
    uint64_t number;                /* of a node's last question: */
    uint64_t sent;                  /* up to this offset its pieces went onto the link, */
    uint64_t wanted;                /* and up to this one they are to */
    uint64_t bytes;                 /* of the file */
    struct disk_file *file;
    bool anew;       /* for the job: open it again, as it may have been written once more */
    struct buf data; /* out of the job */
    dkv_err err;     /* out of the job */
    bool busy;       /* a job reads or closes */
    bool whole;      /* what was sent last was its last piece */
    uint64_t asked_ms;
};

/* A node asks for pieces: it gets them, later, or is told that there is no such file. */
void serve_fetch(struct snapshots *s, uint32_t from, const struct snapshot_fetch *f, uint64_t now_ms);
/* A client asks. As node_read_snapshot(). */
dkv_err serve_read(struct snapshots *s, struct snapshot_read *op, uint64_t now_ms) MUST_CHECK;
void serve_forget(struct snapshots *s, uint32_t group); /* what clients ask of that group is canceled */
/* Somebody fetches a snapshot of that group. */
bool serve_has(const struct snapshots *s, uint32_t group, uint64_t now_ms);
void serve_turn(struct snapshots *s, uint64_t now_ms);
uint64_t serve_deadline(const struct snapshots *s);
void serve_end(struct snapshots *s); /* no job is on its way: close all files */

/* ---- reading back (snapshot_scrub.c) ------------------------------------------------------------------- */

struct scrub {
    struct snapshot_job job;
    bool busy;
    struct snapfile_id id;
    uint64_t hash; /* of the file, as it was written */
    dkv_err err;   /* out of the job */
};

/* Read that group's file back, unless it has applied anything since. */
void scrub_ask(struct snapshots *s, uint32_t group);
/* None is taken of that group, though it was asked for: if scrub_ask() relied on that, read its file now. */
void scrub_in_place_of_take(struct snapshots *s, uint32_t group);

/* ---- all together (snapshots.c) ----------------------------------------------------------------------- */

struct snapshots {
    struct node *node;
    struct disk *disk;
    struct jobs *jobs;
    uint64_t hold_bytes;
    bool reuses;                    /* the journal has grown to that: it keeps its files for the next time */
    uint32_t groups;                /* length of the arrays: ids are below */
    struct snapshot_marked *marked; /* by group */
    struct suspicion *suspicions;   /* by group */
    uint32_t *asked;                /* by group: the pace of the one that was asked for; 0: none was */
    uint32_t asked_n;
    struct snapfile_id *found; /* the files that were there at the start */
    size_t found_n;
    struct take *takes;   /* newest first */
    struct offer *offers; /* by group */
    struct link offered;  /* those that wait, the oldest first */
    struct fetch fetch;
    uint64_t question; /* number of the one for the pieces under way; begins elsewhere at each start */
    struct scrub scrub;
    struct serving served[SNAPSHOT_SERVED_MAX];
    uint64_t look_ms;     /* no take begins before */
    uint64_t retry_ms;    /* the last pause after a failure; 0: the last attempt did not fail */
    uint64_t retry_at_ms; /* its end, or 0: none is fetched before, or taken for room or a backup */
    uint64_t no_room_ms;  /* when the log said last that one does not fit */
    uint64_t early_ms;    /* since when one is taken because the memory is nearly full; 0: none is, */
    uint64_t rested_ms;   /* and the next such one not before */
    uint64_t buried;      /* memory of states on their way to be freed, also of orphans of takes */
    unsigned jobs_out;
    bool closing;
    bool closed; /* close_cb has fired */
    void (*close_cb)(void *ctx);
    void *close_ctx;
    struct snapshots_stats stats;
};

/* Hand work to another thread; then() follows on the loop. The job's memory is the caller's until then. */
void snapshots_submit(struct snapshots *s, struct snapshot_job *j, job_work work,
                      void (*then)(struct snapshot_job *j));

/* Free a state on another thread, which takes long when it is large. No view of it may be out. Takes it. */
void snapshots_bury(struct snapshots *s, struct image *image);

/* The mark of that file, of what r applied, is durable: it is the group's one now, the one before goes, and
 * the journal lets go of the log that it stands for. */
void snapshots_mark(struct snapshots *s, const struct replica *r, const struct snapshot_marked *file);

/* A snapshot of that group could not be written: it is asked for again, after a pause. */
void snapshots_failed(struct snapshots *s, uint32_t group, dkv_err err, uint64_t now_ms);

/* Warn that this file could not be read, or is not what was written. */
void snapshots_log_unread(const struct snapfile_id *id, dkv_err err);

/* NULL: that file is not its group's one. */
struct snapshot_marked *snapshots_marked(const struct snapshots *s, const struct snapfile_id *id);

/* An attempt failed: the next begins after a pause that doubles each time. Attempts that fail together
 * count as one. */
void snapshots_pause(struct snapshots *s, uint64_t now_ms);

/* How many files of that group in a row could not be read, of which one that cannot be replaced counts again
 * and again; 0 when the last one was a while ago. */
uint32_t snapshots_unread(const struct snapshots *s, uint32_t group);

/* Room is missing: the journal keeps no files for reuse. */
void snapshots_end_reuse(struct snapshots *s);

#endif
