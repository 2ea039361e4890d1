/* journal.h - one append-only journal for all groups of a worker: write-ahead log and replicated log in one.
 *
 * What a loop turn produced is one batch, written and synced at once; batches follow each other while the
 * next one gathers. Formats are drawn in PROTOCOL.md. Files are reached through the file seam (base/disk.h)
 * only.
 *
 * The journal is not kept for ever. journal_release() says up to where a group's entries are held by a
 * snapshot; the oldest segments that hold no other entries are let go in the background, after the newest
 * replica, vote, mark and commit index of every group and the notes whose latest copy lies in them were put
 * again and are durable, and with them the new floor (the oldest generation still needed). A file that was
 * let go becomes the next spare segment by a new name; further ones beyond the reserve, and those of another
 * size than segments have now, are removed if there are jobs to do it.
 *
 * Bound: the directory holds journal_held() or the reserve, whichever is more, and two files, of which one is
 * the spare segment, a loop turn and a write or two after what was held went down; segments that could go
 * only by carrying more than half of what they free stay (4,096 groups take 0.3 MiB). Without jobs files are
 * reused, never removed: then it is two more than were ever held at once.
 *
 * A full disk ends nothing: a spare segment that there is no room for is tried again and again
 * (SPARE_RETRY_MS), or made of the next file that is let go. Meanwhile the current segment goes on being
 * written; when it is full too, what is put waits. So that votes need not wait for long, whoever puts entries
 * is to stop when journal_is_crowded() says so: what is left of the segment then is for the rest.
 *
 * Life: journal_open (blocks, replays) -> journal_start (makes a first segment if there is none) -> records
 * and journal_turn at the end of every loop turn -> journal_close.
 *
 * Invariants:
 *   1. a batch number is reported durable only after every batch up to it is on disk;
 *   2. records of one group are replayed in the order they were put;
 *   3. nothing is reported durable after a write has failed: on_failure fires once, the owner ends the
 *      process. */
#ifndef DKV_WAL_JOURNAL_H
#define DKV_WAL_JOURNAL_H

#include "base/buf.h"
#include "base/disk.h"
#include "base/durations.h"
#include "base/err.h"
#include "proto/entry.h"

struct jobs;
struct journal; /* opaque */

#define INCARNATION_BYTES 16
#define NOTE_BYTES_MAX    1024u
#define SPARE_RETRY_MS    1000u
#define CROWDED_PART      4u

struct journal_config {
    struct disk *disk;                      /* borrowed: the directory of segments, nothing else in it */
    struct jobs *jobs;                      /* borrowed: for removing files; NULL: none is removed */
    uint64_t cluster;                       /* cluster id */
    uint32_t node;                          /* node id */
    uint8_t incarnation[INCARNATION_BYTES]; /* for a new directory; an old one keeps its own */
    uint64_t segment_bytes;                 /* 0: SEGMENT_BYTES */
    void *ctx;
    uint64_t (*clock_us)(void *ctx); /* as of now; NULL: writes are not timed, nor wait (gather.h) */
    /* Every batch up to and including this number is durable. From the loop, never from inside a call. NULL:
     * nobody has to know. */
    void (*on_durable)(void *ctx, uint64_t batch);
    /* A write, a sync or the making of a segment failed, or memory ran out while putting: final, but for a
     * spare segment that the disk has no room for (journal_is_crowded()). From the loop, or from inside
     * journal_turn(). What fails before journal_start()'s callback is told by that callback instead, what
     * fails after journal_close() by its. */
    void (*on_failure)(void *ctx, dkv_err err);
};

/* A snapshot stands for a group's entries up to index. */
struct journal_mark {
    uint64_t index;
    uint64_t term; /* of the entry at index */
    bool anew;     /* it came from another replica: what the group's log had before is void */
};

/* What is found at start-up, in journal order. Each returns an error to stop the replay with it. What one
 * would be told that is NULL is passed over. */
struct journal_replay {
    void *ctx;
    /* Whose log it is; anew: what came before of this group, of whatever kind, is void. */
    dkv_err (*replica)(void *ctx, uint32_t group, uint64_t replica, bool anew);
    dkv_err (*vote)(void *ctx, uint32_t group, uint64_t term, uint64_t vote);
    /* The last of a group counts. Its entries may begin anywhere at or below index + 1. It comes after them:
     * until then entries may seem to begin in the middle, and commit indexes to lie before them. */
    dkv_err (*mark)(void *ctx, uint32_t group, const struct journal_mark *mark);
    /* index may be at or below one seen before: then that one and all after it are void. */
    dkv_err (*entry)(void *ctx, uint32_t group, uint64_t index, const struct entry *entry);
    dkv_err (*commit)(void *ctx, uint32_t group, uint64_t index); /* known committed then */
    dkv_err (*note)(void *ctx, uint32_t key, struct slice value); /* the last of a key counts */
};

/* Read the directory and replay it. A torn tail is cut with a warning; a bad batch that a later one vouches
 * for (synced_through) is DKV_CORRUPT: why names file and offset, and all before it was replayed. DKV_LOCKED:
 * the segments belong to another cluster, node or incarnation. DKV_UNSUPPORTED: written by a newer version.
 * DKV_CONFIG: segment_bytes. Memory: one segment at a time. */
dkv_err journal_open(const struct journal_config *config, const struct journal_replay *replay,
                     struct journal **out, struct buf *why) MUST_CHECK;

/* True when the directory held no segment, or one that a crash left half made: a new node or a lost disk. */
bool journal_is_new(const struct journal *j);

/* The incarnation of the directory. */
const uint8_t *journal_incarnation(const struct journal *j);

/* Make ready to write, and what was replayed durable: it may have come from the page cache of a machine whose
 * dkvd was killed, so nothing may rest on it before. The callback fires once, later, with the ctx of the
 * configuration. Records put before leave right after it. */
typedef void (*journal_cb)(void *ctx, dkv_err err);
void journal_start(struct journal *j, journal_cb cb);

/* Put a record into the open batch; returns the number of the batch it is in. Data is copied. Groups are at
 * most SHARDS_MAX; the data of an entry must fit a batch (limits.h) and a segment. A large turn becomes
 * several batches: of entries that did not fit one the number is that of the last. */
uint64_t journal_put_vote(struct journal *j, uint32_t group, uint64_t term, uint64_t vote);
/* Entries first, first+1, ...: whatever the group had at first and above is void. */
uint64_t journal_put_entries(struct journal *j, uint32_t group, uint64_t first, const struct entry *entries,
                             size_t n);
/* Put all entries that the group has from first on once more, so that the older segments need not stay for
 * them. In one batch, for each voids what was behind it. False, and nothing is put: they do not fit one, or
 * would take the room that is kept for votes. */
bool journal_carry_entries(struct journal *j, uint32_t group, uint64_t first, const struct entry *entries,
                           size_t n);
/* A new replica of the group: what the journal had of the group is void and no more needed. */
uint64_t journal_put_replica(struct journal *j, uint32_t group, uint64_t replica);
uint64_t journal_put_mark(struct journal *j, uint32_t group, const struct journal_mark *mark);
/* A fact of the node, at most NOTE_BYTES_MAX: the last value of a key counts. */
uint64_t journal_put_note(struct journal *j, uint32_t key, struct slice value);
/* A higher commit index of a group, written with the next batch that leaves anyway. The entry was put. */
void journal_set_commit(struct journal *j, uint32_t group, uint64_t index);

/* The group's entries up to index are not needed any more: a mark at or above index is durable, and so is its
 * snapshot. Lower than before: ignored. From journal_open() on; a start forgets it, so it is said again. A
 * mark anew releases by itself up to its index, journal_put_replica() everything. */
void journal_release(struct journal *j, uint32_t group, uint64_t index);

/* Of what was written since the start: batches and what ends or mends a segment. */
struct journal_stats {
    uint64_t bytes;          /* durable */
    struct durations writes; /* from the beginning of a write to its end, which is durable */
};
const struct journal_stats *journal_stats(const struct journal *j);

/* The journal is likely to grow to so many bytes of complete segments again, rounded up to whole ones: files
 * that were let go stay up to there, as by PostgreSQL's min_wal_size. A new one would have to be filled with
 * zeroes first, so each byte of log would be written twice. At first 0. */
void journal_set_reserve(struct journal *j, uint64_t bytes);

/* Bytes of the segments that cannot be let go yet, that is from the oldest with an unreleased entry on, the
 * one being written included. Linear in the groups, as the next: about 20 microseconds for 4,096. */
uint64_t journal_held(const struct journal *j);

/* The lowest group, from that one on, that has unreleased entries in the oldest of them: the snapshots of all
 * such groups let the journal go on. False: there is none, or only the one being written is held. */
bool journal_pinned_by(const struct journal *j, uint32_t from, uint32_t *group);

/* End of every loop turn, also of one that put nothing: what was put begins to be written, unless a batch is
 * on its way (then right after it), or it waits a little for more (gather.h): until crowd_ms several clients
 * write at once. */
void journal_turn(struct journal *j, uint64_t now_ms, uint64_t crowd_ms);

/* When journal_turn wants to be called next even if nothing is put (a batch waits for more, marks are due, a
 * spare segment is to be tried again); UINT64_MAX: no need. */
uint64_t journal_deadline(const struct journal *j);

uint64_t journal_durable(const struct journal *j); /* highest durable batch */
size_t journal_backlog(const struct journal *j);   /* bytes put and not yet durable */

/* The disk has no room for a spare segment, and what is left of the current one, a CROWDED_PART of it, is
 * kept for votes, marks and notes: put no entries. */
bool journal_is_crowded(const struct journal *j);

/* Which write is on its way to the disk, counted from the start, from 1; 0: none. When it is the same number
 * for long, the disk is slow. */
uint64_t journal_writing(const struct journal *j);

/* Write what is left and a closing mark, then free; legal in any state after open. What is put from now on is
 * ignored. Without journal_start() before, or after a failure, nothing is written. The callback may be NULL;
 * it fires once, inside this call if there is nothing to wait for. err: DKV_OK, or why not all was written.
 */
void journal_close(struct journal *j, journal_cb cb, void *ctx);

/* Read a journal without touching it, of whatever cluster and node: the disk's write, make and remove are not
 * called. Otherwise as journal_open(), errors too. DKV_NOT_FOUND: it would be new (journal_is_new()). */
dkv_err journal_read(struct disk *disk, const struct journal_replay *replay, struct buf *why) MUST_CHECK;

/* Free at once, as a crash would; nothing may be pending in the seam, nor may this be called from inside a
 * callback of the journal. For tests and the simulator. */
void journal_abandon(struct journal *j);

#endif
