/* snapshots.h - the snapshots of a node's replicas: taken, sent, received, loaded, removed.
 *
 * Taking (snapshot_take.c): one at a time, unless it is urgent. The loop freezes a view and hands it to jobs
 * that write the file, a few MiB each; when the file is published and its mark is durable in the journal, the
 * group forgets what it stands for, the journal lets go and the older file is removed. A group's turn comes
 * when the journal holds back more than it may (the group that pins its oldest segment), or when asked for.
 *
 * Sending (snapshot_serve.c): a leader whose follower is too far behind sends MESSAGE_SNAPSHOT, again and
 * again. The follower fetches: it asks the leader's node for a few pieces at a time (frames FETCH and PIECE,
 * pipeline.h), so that a broken connection costs no more than these, the receiver sets the pace, and
 * heartbeats and other groups go on. The file being fetched from is kept open until nobody has asked for a
 * while, though a newer one may replace it; the log behind it then stays in memory, within bounds, so that
 * one file is enough. A backup gets the same pieces, which clients ask for one by one.
 *
 * Receiving (snapshot_fetch.c): one at a time, in the order in which the groups' offers came. Pieces go to a
 * temporary file; when all are there it is published, read back, checked and made into a state, all by jobs;
 * only then the group hears of it (replica_install), and on its INSTALL effect the replica takes the state
 * over. What is not wanted any more by then is dropped.
 *
 * Reading back (snapshot_scrub.c): on request, the file of a group that has nothing new.
 *
 * A snapshot file is no journal: when writing one fails, it is given up, never trusted and tried again later;
 * the journal holds back what it would have stood for.
 *
 * Invariant: a published file counts only when a durable mark of the journal names it. The file of a group's
 * newest durable mark is there until a newer one's mark is durable; all others may go. */
#ifndef DKV_SHARD_SNAPSHOTS_H
#define DKV_SHARD_SNAPSHOTS_H

#include "base/durations.h"
#include "base/err.h"
#include "repl/group.h"

struct node;
struct replica;
struct snapshot_read;
struct snapshots; /* opaque */

/* As n's configuration says. NULL: no memory. */
struct snapshots *snapshots_new(struct node *n);

/* Start-up, blocks: the state of each group as the journal's last mark of it says, into the node's saved
 * groups. DKV_CORRUPT: a file is missing, damaged or ahead of the journal; why says which and the way out.
 * DKV_NO_MEMORY. */
dkv_err snapshots_load(struct snapshots *s, struct buf *why) MUST_CHECK;

/* Start-up, blocks: what was replayed is durable now, so files that no mark names can go. */
void snapshots_tidy(struct snapshots *s);

/* A leader offers one to a replica of this node; m, a MESSAGE_SNAPSHOT, is valid during the call. Instead of
 * replica_receive(). */
void snapshots_offered(struct snapshots *s, struct replica *r, uint32_t from, const struct message *m,
                       uint64_t now_ms);

/* Frames FETCH and PIECE came from that node. */
void snapshots_fetch(struct snapshots *s, uint32_t from, uint64_t id, struct slice body, uint64_t now_ms);
void snapshots_piece(struct snapshots *s, uint32_t from, uint64_t id, struct slice body, uint64_t now_ms);

/* What that node has sent may be lost. */
void snapshots_unheard(struct snapshots *s, uint32_t node);

/* As node_read_snapshot(). */
dkv_err snapshots_read(struct snapshots *s, struct snapshot_read *op, uint64_t now_ms) MUST_CHECK;

/* Take one of that group as soon as possible, if it has applied anything since its last. */
void snapshots_ask(struct snapshots *s, uint32_t group);

/* As node_snapshot_now() and node_snapshot_all(): the same, and if it has not, its file is read back, and
 * written once more if it is missing or damaged. */
void snapshots_demand(struct snapshots *s, uint32_t group);
void snapshots_demand_all(struct snapshots *s);

/* Groups whose file is asked for, being written, to be read back, or suspect. */
uint32_t snapshots_pending(const struct snapshots *s);

/* Unless those of a group find no room, or fail or cannot be read again and again. */
bool snapshots_are_well(const struct snapshots *s);

/* Why they are not; else nothing. */
void snapshots_explain(const struct snapshots *s, struct buf *out);

/* After each turn of a replica: what nobody needs of its log leaves the memory; if a follower does need some
 * of that, a snapshot is taken for it. */
void snapshots_strip(struct snapshots *s, struct replica *r);

/* Before replica_free() of any replica: what is under way for it is given up. A state that a job still reads
 * is taken from the replica and freed later. */
void snapshots_forget(struct snapshots *s, struct replica *r);

/* Journal batches up to this one are durable. */
void snapshots_durable(struct snapshots *s, uint64_t batch, uint64_t now_ms);

/* The disk was full and has room again: what failed for want of it need not wait any longer. */
void snapshots_have_room(struct snapshots *s);

/* So many bytes have to be free before that replica's snapshot is worth another attempt: a little more than
 * the last one had, if it ran out of room and the state has not become much smaller since. Else 0. */
uint64_t snapshots_least_room(const struct snapshots *s, struct replica *r);

/* End of a loop turn, before journal_turn(): marks may be put. */
void snapshots_turn(struct snapshots *s, uint64_t now_ms);
uint64_t snapshots_deadline(const struct snapshots *s);

/* About what states take that belong to no replica: being received, or replaced and not yet freed. */
uint64_t snapshots_memory(const struct snapshots *s);

/* Bytes by which the state of that replica has grown in memory since its last snapshot. Its file grows by
 * about as much, or less. */
uint64_t snapshots_growth(const struct snapshots *s, struct replica *r);

/* Since the start. */
struct snapshots_stats {
    uint64_t taken;              /* their marks are durable */
    uint64_t installed;          /* received, likewise */
    uint64_t failed;             /* attempts to take or receive one that a disk or memory error ended */
    uint64_t bad;                /* received and refused: not what the leader's words say, or damaged */
    uint64_t served;             /* pieces given */
    uint64_t written;            /* bytes of those taken, also of attempts that failed */
    struct durations taking;     /* of those taken, from the view to the durable mark */
    struct durations installing; /* of those installed, from their turn to the durable mark */
};
const struct snapshots_stats *snapshots_stats(const struct snapshots *s);

/* Begin to end: nothing new is started, cb fires when no job is on its way (inside this call if none is).
 * Every replica was given to snapshots_forget() before. Then snapshots_free(). */
void snapshots_close(struct snapshots *s, void (*cb)(void *ctx), void *ctx);
void snapshots_free(struct snapshots *s); /* NULL is fine */

#endif
