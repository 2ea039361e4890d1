/* oracle.h - what must never happen, checked at every step of every replica of every node.
 *
 * It looks on through the tap of a node (shard/node.h), keeps a shadow of each replica's log with what is
 * durable of it, and a twin of each group: the one sequence of entries that was applied, and the state it
 * makes. Checked (Ongaro 2014, figure 3.2, and the rules of our own that rest on it):
 *
 *   - one leader per term and group, which has every entry committed before (leader completeness);
 *   - log matching; all replicas apply the same entries in order; no applied or committed entry is cut;
 *   - an entry is durable on a majority, of the voters and of the map's replicas, before it is applied
 *     anywhere, a vote before it is spoken of, an entry before it is acknowledged; a start finds all of that
 *     again;
 *   - no command is written that a node of the map's feature level could not read;
 *   - the configuration in use is the latest in the log;
 *   - a replica's state is the twin's at the same index, unless a bit of it was flipped and not found yet;
 *     only such states are found, what is found serves nothing, and what was made anew is the twin's again;
 *   - a snapshot is made of the applied prefix, and an acknowledged write is the entry it says it is.
 *
 * A violation ends the process (sim_violation). */
#ifndef DKV_TEST_SIM_ORACLE_H
#define DKV_TEST_SIM_ORACLE_H

#include "sim/sim.h"

/* Looks on at all nodes of the world from their next start on. */
struct oracle *oracle_new(struct sim *s);
void oracle_free(struct oracle *o); /* NULL is fine */

/* A node's process is gone: of what it had put, only what was durable is sure. */
void oracle_down(struct oracle *o, uint32_t node);

/* Its disk is gone. */
void oracle_lost(struct oracle *o, uint32_t node);

/* A client was told that its write is done, as entry index of the shard. value: NULL for a delete. */
void oracle_acknowledged(const struct oracle *o, uint32_t shard, uint64_t index, struct slice key,
                         const struct slice *value);

/* Has a replica of that node taken a snapshot over since it was last started? */
bool oracle_has_installed(const struct oracle *o, uint32_t node);

/* A bit of a value was flipped in a replica of that shard: from now on its replicas may differ, until they
 * are in doubt. A state made anew is the twin's again. */
void oracle_flipped(struct oracle *o, uint32_t shard);

/* No replica that is up is in doubt, and each state is what the entries make. */
bool oracle_is_sound(const struct oracle *o, uint32_t shard);

/* A bit was flipped, and half of the voters or more have drifted: a snapshot carried it before it was found.
 */
bool oracle_is_outvoted(struct oracle *o, uint32_t shard);

/* That node answered a read of that shard; never from a state in doubt. */
void oracle_served(const struct oracle *o, uint32_t node, const struct reply *reply);

/* The feature level of the newest map that was applied anywhere. */
uint32_t oracle_level(const struct oracle *o);

/* The highest index applied anywhere. */
uint64_t oracle_applied(const struct oracle *o, uint32_t group);

#endif
