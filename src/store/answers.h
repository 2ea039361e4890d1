/* answers.h - what a shard remembers of writes, so that each is applied once however often it comes.
 *
 * Per client and sequence the answer is kept at least until the client says that it never asks again (lowest
 * unanswered above it), or until no copy was logged in ANSWER_KEPT_MS of log time. Per client the
 * lowest unanswered is kept as long as any of its answers, and ANSWER_KEPT_MS longer. A write below it is a
 * late copy of one whose answer arrived: refused. Nothing is ever evicted to make room: a full table refuses
 * what it has no room for (Lamport's exactly-once needs the memory of every client that may ask again; see
 * Ongaro 2014, 6.3, and RIFL, Lee et al. 2015, for the lowest unanswered).
 *
 * All of it is in one ordered copy-on-write tree (store/tree.h), a table of the state: it is in snapshots, in
 * views and in the state hash, and equal logs give equal tables. */
#ifndef DKV_STORE_ANSWERS_H
#define DKV_STORE_ANSWERS_H

#include "store/state.h"
#include "store/tree.h"

struct answers; /* opaque */

struct answers *answers_new(void); /* NULL: no memory */
void answers_free(struct answers *c);
struct tree *answers_tree(struct answers *c);
struct tree *answers_due_tree(struct answers *c); /* derived from that table; for sweeps */

enum answers_verdict {
    ANSWERS_NEW,      /* apply it, then answers_keep() its answer */
    ANSWERS_REPEATED, /* *out is the answer to its first copy */
    ANSWERS_REFUSED,  /* out->err says why. Not applied, nothing is kept. DKV_TOO_LATE: disowned, past its
                         not_after, without one, or good for longer than its answer would be kept (more
                         than ANSWER_KEPT_MS ahead); DKV_LIMIT; DKV_BAD_REQUEST: sequence 0, or below its
                         own lowest unanswered */
};

/* A command with an identity is about to be applied at that log time (of the state or the command, whichever
 * is later). Takes over what the client disowns, and forgets a few of what nobody asked for in time (so that
 * the work is shared out evenly). An answer is given back also when the copy is past its time; its value is
 * valid until the next change. DKV_NO_MEMORY in out->err with ANSWERS_REFUSED: the table is of no further
 * use. */
enum answers_verdict answers_look(struct answers *c, const struct write_id *id, uint64_t log_time,
                                  struct state_result *out);

/* Is the answer to that write remembered, and not due to be forgotten at that log time? Then *out is as by
 * ANSWERS_REPEATED. Nothing changes: it is kept no longer for that. */
bool answers_recall(const struct answers *c, const struct write_id *id, uint64_t log_time,
                    struct state_result *out);

/* Keep the answer of the command that ANSWERS_NEW was said of last; any err but DKV_NO_MEMORY is an answer.
 * DKV_NO_MEMORY: the table is of no further use. */
dkv_err answers_keep(struct answers *c, const struct write_id *id, uint64_t log_time,
                     const struct state_result *result) MUST_CHECK;

/* Its tree was just filled from a snapshot whose last entry is index, by nobody else: check every record,
 * count anew. DKV_MALFORMED: a record that cannot be. DKV_NO_MEMORY. */
dkv_err answers_loaded(struct answers *c, uint64_t index) MUST_CHECK;

uint64_t answers_count(const struct answers *c);    /* clients that it knows */
uint64_t answers_memory(const struct answers *c);   /* about what they take */
uint64_t answers_next_due(const struct answers *c); /* log time after which a write may forget some */

#endif
