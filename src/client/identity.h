/* identity.h - the writes of one client, numbered so that a shard applies each once (struct write_id).
 *
 * A client takes part with a random identity and numbers of its own (proto/numbering.h). No write is sent
 * while a call is open that began CLIENT_ANSWERS_MAX writes earlier: a shard would have no room for its
 * answer.
 *
 * Time: a copy says until when it may be applied, by the clock of the node it is sent to, as that node's
 * HELLO told it: WRITE_LIFE_MS from when it is sent. But once it is in doubt whether a copy was applied, all
 * further ones are good until the same moment as that one: the shard surely remembers the answer until then,
 * and not much longer. */
#ifndef DKV_CLIENT_IDENTITY_H
#define DKV_CLIENT_IDENTITY_H

#include "client/client.h"

/* A node's clock as its HELLO told it; the answer's age makes until too early rather than too late. */
struct node_clock {
    bool counts;        /* the node takes identities */
    uint64_t node_ms;   /* its clock */
    uint64_t client_ms; /* and ours, when it was heard */
};

/* A call begins: number it if it is a write; one that brings an identity keeps it. */
void identity_begin(struct numbering *n, struct client_call *call);

/* It ends. */
void identity_end(struct client_call *call);

/* Whether it may be sent without passing what shards remember. */
bool identity_has_room(const struct numbering *n, const struct client_call *call);

/* Put identity and time into a copy about to be sent to a node with that clock; one whose node takes no
 * identities gets none. */
void identity_stamp(const struct numbering *n, struct client_call *call, const struct node_clock *clock,
                    uint64_t now_ms, struct request *copy);

/* "Too late" may be true of the last copy alone: the time it was given is over, or nearly, or was by a clock
 * that had been heard before the call began. */
bool identity_is_late(const struct client_call *call, uint64_t now_ms);

#endif
