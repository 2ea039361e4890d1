/* reads.h - reads of one shard by the replica here: when its state may answer.
 *
 *   linearizable     an index confirmed from now on is applied
 *   session          what the token says of this shard is applied; a token that says "now": linearizable
 *   stale            at once, whatever there is
 *   no older than D  the replica can show that its state is not, on the clock of this node
 *
 * The replica gets half of the call's patience. Then another node is asked, the leader if it is known, then
 * yet another, each for half an election timeout; if they do no better the read is refused with what was
 * missing here, and the next one tries others. No read begins to wait for entries at a replica that is known
 * to be far behind. A linearizable read has no more than its patience for all of them, and does not leave the
 * leader; where no leader is heard of it goes where that one can be reached (front/detour.h).
 *
 * Nobody checks what a token says before a shard takes it over, so it may ask for an index that the log does
 * not reach: one that was made up, or is of a log that was recovered without its end. A session read is
 * therefore a linearizable one after the first wait: at the nodes that are asked, and here if there are none;
 * and here at once, if this is the leader. That is sound because what a genuine token says of a shard was
 * committed there before the read came, so an index confirmed from then on is no smaller; if the state that
 * has it applied is still behind the token, the token is false, and promises nothing. A false token costs a
 * quorum, never the answer; and that wait only if it is close to the log: else the read is confirmed at once.
 * The token of the answer still has it: the shards that took it over would tell it again.
 */
#ifndef DKV_FRONT_READS_H
#define DKV_FRONT_READS_H

#include <stdbool.h>

struct replica;
struct router_call;

/* Take the call's token, if it brought one. One of a newer map makes this node ask for that; nobody waits, as
 * the epoch may be false, too, but until it is here session reads are linearizable. False: the call was
 * answered. */
bool reads_take_token(struct router_call *call);

/* The replica here answers, now or later, or another one. */
void reads_begin(struct router_call *call, struct replica *replica);

#endif
