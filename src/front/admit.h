/* admit.h - what is refused before it becomes a log entry, and why in one sentence: never when it is applied,
 * or replicas would differ.
 *
 * Each admit_... returns true when the call may go on, else it has answered it. */
#ifndef DKV_FRONT_ADMIT_H
#define DKV_FRONT_ADMIT_H

#include "front/router.h"

/* Answer with err and that sentence, which is finished. */
void admit_refuse(struct router_call *call, dkv_err err, struct buf *why);

/* The cluster's feature level: of all that an older node would take for something else. What was passed on is
 * DKV_NOT_LEADER, and names a leader: so find the shard of a write first. */
bool admit_level(struct router_call *call);

/* --max-key and --max-value: of what may add a key, at every node it passes. Bodies are checked ones. */
bool admit_sizes(struct router_call *call);

/* The same of one pair, before there is a call. False: why has the sentence. */
bool admit_fits(const struct router *r, struct slice key, struct slice value, struct buf *why);

bool admit_is_new_lock(const struct request *q); /* taken or waited for; one that is kept adds nothing */

/* Its answer may have values of the store, and is remembered with them. Bodies are checked ones. */
bool admit_finds_values(const struct request *q);

/* About what a write will take at most: in the log, in the state, and among the last changes that watchers
 * see. */
uint64_t admit_bytes(const struct request *q);

/* --max-memory: of what may make the state larger, at the leader. Bodies are checked ones. */
bool admit_memory(struct router_call *call, struct replica *replica);

/* So many bytes are in use: the log says it if that is near the limit or over it, or no longer. */
void admit_note_memory(struct router *r, uint64_t used);

/* For the node's health: nothing, or that puts are refused. */
void admit_look_at_memory(const struct router *r, struct buf *why);

/* --disk-floor: of all writes, at the leader. One that waits for a change of leader goes there. */
bool admit_disk(struct router_call *call, struct replica *replica);

#endif
