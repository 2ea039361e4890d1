/* drift.h - replicas whose states drift apart are found, taken out of service, and rebuilt from the others.
 *
 * Replicas apply the same entries, so at one index they have the same state; unless memory, a disk or the
 * program failed one of them. Nothing else would ever tell.
 *
 *   check    the leader proposes COMMAND_HASH now and then; a replica that applies it freezes a view of its
 *            state, a job hashes it, and the replica tells the leader's node (frame HASH), again and again
 *   verdict  the leader counts (drift_vote.h). What a majority of the voters gave it proposes as
 *            COMMAND_VERDICT: each replica that applies it compares its own hash, whoever led when. No
 *            majority of equal ones: an alarm, nothing else
 *   doubt    a replica in the minority is in quarantine at once: it answers nothing from its state,
 *            neither takes nor gives snapshots, and as leader hands over. It goes on voting and storing
 *            entries, because its log is not in doubt. A note in the journal says so, and a restart begins
 *            in quarantine
 *   rebuild  it asks the leader's node, else any other (frame REBUILD), for a snapshot of at least the
 *            verdict's index, and fetches it as any other (snapshot_fetch.c). None is given by a replica in
 *            doubt, or by one that remembers to have fetched its own state since it last passed a check. A
 *            job builds a second state from it, the loop applies the entries behind it from the log in
 *            memory, and then the two states change places in one step. The fetched file becomes the group's
 *            own snapshot: its mark, and behind it the note's withdrawal, go into the journal; when they are
 *            durable the replica serves again
 *
 * What the hash goes over may change only with the feature level, or replicas of two versions would find each
 * other wrong.
 *
 * Only shards are checked: group 0's state is the map, which every node has and compares anyway.
 *
 * What can go wrong: a report is lost: repeated, to whoever leads by then; a replica restarts between HASH
 * and VERDICT: both are applied again, or the next check finds it; the leader changes: the next one counts,
 * because every replica knows the last HASH; the process ends while it rebuilds: it starts in quarantine and
 * asks anew; the snapshot is behind what is wanted: the leader's node takes one, and if nothing was written
 * since, writes a HASH entry first; a snapshot taken by a drifted replica before it was found, or while no
 * majority can tell which one it is, and installed by others, can make the drifted ones a majority: checks
 * have to be more frequent than snapshots to others. While it is rebuilt a state is in memory twice, and the
 * log behind it is not cut.
 *
 * Invariants:
 *   1. no view of a state is out when a replica takes another state over;
 *   2. while a state is in doubt, its log behind its snapshot is not forgotten. */
#ifndef DKV_SHARD_DRIFT_H
#define DKV_SHARD_DRIFT_H

#include "base/err.h"
#include "base/slice.h"
#include "proto/command.h"

#include <stdbool.h>
#include <stdint.h>

/* Of all shards since the start. */
struct drift_counts {
    uint64_t equal;     /* verdicts that the state here was held against: it is the majority's; */
    uint64_t differs;   /* it is not; */
    uint64_t undecided; /* as leader: checks without a majority of equal states */
};

struct drifts; /* opaque: of all seats of a node */
struct node;
struct replica;

/* After the node's seats are made. NULL: no memory. */
struct drifts *drifts_new(struct node *n);
void drifts_free(struct drifts *d); /* NULL is fine */

/* Start-up: a note of the journal with a key from DRIFT_NOTE_KEYS on (drift_wire.h). One of a shard without a
 * replica here does not matter. DKV_CORRUPT. */
dkv_err drift_replay_note(struct drifts *d, uint32_t key, struct slice value) MUST_CHECK;

/* A replica has just been made: in quarantine, if its note says so. */
void drift_started(struct drifts *d, struct replica *r);

/* A replica has applied that HASH or VERDICT entry. */
void drift_applied(struct drifts *d, struct replica *r, uint64_t index, const struct command *c);

/* Frames HASH, REBUILD and OFFER came from that node. */
void drift_on_hash(struct drifts *d, uint32_t from, struct slice body);
void drift_on_rebuild(struct drifts *all, uint32_t from, struct slice body);
void drift_on_offer(struct drifts *all, uint32_t from, struct slice body);

/* End of a loop turn, before the replicas'. */
void drifts_turn(struct drifts *all, uint64_t now_ms);
uint64_t drifts_deadline(const struct drifts *all);

/* No view of the state of that group's replica here is out, and none will be while it fetches. */
bool drift_lets_go(const struct drifts *d, uint32_t group);

/* What a snapshot has to reach to end the doubt about that group's state here; 0: there is none. */
uint64_t drift_least(const struct drifts *d, uint32_t group);

/* The replica has another state, whose mark is in that journal batch: what was hashed of the former one does
 * not count any more, and behind the mark goes into the journal that a doubt is over. Returns the batch to
 * wait for. */
uint64_t drift_replaced(struct drifts *d, uint32_t group, uint64_t batch);

/* That batch is durable: a replica that was in doubt then serves again. */
void drift_rebuilt(struct drifts *d, uint32_t group);

/* Before replica_free(): a state of which a view is out is taken from the replica and freed later. */
void drift_forget(struct drifts *d, struct replica *r);
void drifts_end(struct drifts *all); /* no job is on its way: close what is left */

/* What is known of a shard's replica here. */
struct drift_status {
    bool in_doubt;    /* in quarantine */
    bool undecided;   /* as leader: the states differ, and there is no majority of equal ones */
    uint64_t checked; /* index of the last check whose verdict it knows; 0: none since the start */
    uint64_t hash;    /* of its state there */
    uint64_t found;   /* doubts since the start */
};
void drift_status(const struct drifts *d, uint32_t group, struct drift_status *out);

#endif
