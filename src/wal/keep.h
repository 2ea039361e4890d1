/* keep.h - what of the journal is still needed, where it lies, and what may go.
 *
 * Where: by batch number. Batches fill the segments in order, so a record of batch b lies in the oldest
 * segments exactly if b is not above the last batch of these. That holds also for a batch that gathers and
 * whose segment nobody knows yet: its number is above that of every segment that is complete.
 *
 * Needed is, of each group, the newest replica, vote, mark and commit index and the entries above what was
 * released, and the newest note of each key. Entries pin the segment they lie in; all else is small and is
 * carried forward: put again. A round of letting go:
 *   1. keep_let_go: the oldest segments that no entry pins are chosen; what is newest there is put again, and
 *      behind it a floor: the generation of the first segment that stays;
 *   2. keep_durable: the batch with the floor is durable, so is each batch before it, and with them a newer
 *      copy of everything in the chosen segments, also of what was overwritten, cut or voided only a moment
 *      before step 1. So they are free;
 *   3. keep_take_free: the file of the oldest free one has another use.
 * Carrying must not fill what it empties: a round waits until it frees twice what it carries. */
#ifndef DKV_WAL_KEEP_H
#define DKV_WAL_KEEP_H

#include "base/buf.h"
#include "wal/journal.h"

struct gather;

/* Unreleased entries: those above the run before (or the released index) up to high. None of them lies in a
 * segment before that of batch. */
struct keep_run {
    uint64_t batch;
    uint64_t high;
};

/* Of one group. A batch of 0: there is no such record. */
struct keep_group {
    uint64_t replica;
    uint64_t replica_batch;
    uint64_t term;
    uint64_t vote;
    uint64_t vote_batch;
    struct journal_mark mark;
    uint64_t mark_batch;
    uint64_t commit_batch; /* gather.h has the index */
    uint64_t released;
    struct keep_run *runs; /* batch and high ascend; owned */
    size_t run_count;
    size_t run_room;
};

struct keep_note {
    uint32_t key;
    uint64_t batch;
    struct buf value; /* owned */
};

/* A complete segment. */
struct keep_segment {
    uint64_t generation;
    uint64_t bytes;
    uint64_t last; /* its last batch */
};

/* Private, but for reading floor. All zero is empty. */
struct keep {
    struct keep_group *groups; /* by id; owned */
    size_t group_count;
    struct keep_note *notes; /* owned; few, for each is a fact of the node: found by looking at all */
    size_t note_count;
    struct keep_segment *segments; /* the complete ones whose files were not taken, oldest first; owned */
    size_t segment_count;
    uint64_t placed; /* every batch up to it is written: it lies in a complete segment or the current one */
    bool failed;     /* memory ran out: what is needed is not known any more */
    bool changed;    /* since keep_let_go() last looked */
    uint64_t floor;  /* the oldest generation needed, durably */
    uint64_t floor_next;  /* of the round under way, which ends */
    uint64_t floor_batch; /* with that batch; 0: no round */
};

void keep_fini(struct keep *k); /* leaves a valid empty one */

/* False: memory ran out once. */
bool keep_ok(const struct keep *k);

/* A record was put into that batch, or read from it. Batches never descend. */
void keep_replica(struct keep *k, uint32_t group, uint64_t replica, bool anew, uint64_t batch);
void keep_vote(struct keep *k, uint32_t group, uint64_t term, uint64_t vote, uint64_t batch);
void keep_mark(struct keep *k, uint32_t group, const struct journal_mark *mark, uint64_t batch);
void keep_commit(struct keep *k, uint32_t group, uint64_t batch);
void keep_note(struct keep *k, uint32_t key, struct slice value, uint64_t batch);
void keep_entry(struct keep *k, uint32_t group, uint64_t index, uint64_t batch); /* voids what is above */

/* The group's entries up to index are not needed any more. */
void keep_release(struct keep *k, uint32_t group, uint64_t index);

/* A segment is complete; next comes the generation after it. */
void keep_complete(struct keep *k, const struct keep_segment *s);

/* The floor that was read; at most the generation that goes on. */
void keep_set_floor(struct keep *k, uint64_t floor);

/* Begin a round if there is something to let go and none is under way. */
void keep_let_go(struct keep *k, struct gather *g);

/* Every batch up to that one is durable. */
void keep_durable(struct keep *k, uint64_t batch);

/* The oldest free segment; false: none. keep_take_free() hands its file to the caller. */
bool keep_find_free(const struct keep *k, struct keep_segment *out);
void keep_take_free(struct keep *k);
size_t keep_count_free(const struct keep *k);

/* Bytes of the complete segments that entries need, that is from the first such on. */
uint64_t keep_held(const struct keep *k);

/* The lowest group, from that one on, whose entries lie in the first of these. False: there is none. */
bool keep_pinned_by(const struct keep *k, uint32_t from, uint32_t *group);

#endif
