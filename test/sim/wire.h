/* wire.h - a simulated network of streams in virtual time.
 *
 * Bytes arrive in order after a delay, as over TCP; a seed may let it lose, double and reorder Raft messages,
 * too (frames.h). A cut direction holds back what is sent (it arrives after the cut heals) until a reset
 * breaks the connection; a reset loses what was on its way. Of what is on its way to one end the network
 * holds WIRE_HOLDS bytes, or WIRE_HOLDS_BULK when a node makes longer writes to a link that is neither narrow
 * nor cut; with more the sender's stream says that it has no room. Deterministic from the seed. */
#ifndef DKV_TEST_SIM_WIRE_H
#define DKV_TEST_SIM_WIRE_H

#include "base/rng.h"
#include "base/stream.h"
#include "sim/frames.h"

#define WIRE_NODES_MAX  8
#define WIRE_CLIENTS    0u /* where all clients are; they speak no frames */
#define WIRE_HOLDS      (8u << 10)
#define WIRE_HOLDS_BULK (512u << 10)

struct net_sim; /* opaque */

/* now_ms is read whenever something is sent or delivered. */
struct net_sim *net_sim_new(uint64_t seed, const uint64_t *now_ms);
void net_sim_free(struct net_sim *n); /* all ends must be closed */

/* A fresh connection between two nodes: one end for each. */
void net_sim_pair(struct net_sim *n, uint32_t from, uint32_t to, struct stream **at_from,
                  struct stream **at_to);

/* One direction between two nodes: cut or healed. */
void net_sim_cut(struct net_sim *n, uint32_t from, uint32_t to, bool cut);
void net_sim_heal(struct net_sim *n);
bool net_sim_is_cut(const struct net_sim *n, uint32_t from, uint32_t to);

/* What happens to Raft messages from now on; none at first. */
void net_sim_disturb(struct net_sim *n, const struct frame_faults *faults);

/* Frames of a kind that one node sent another so far. */
uint64_t net_sim_frames(const struct net_sim *n, uint32_t from, uint32_t to, enum frame_kind kind);

/* What streams say that a packet takes there and back; 0 at first: not known. */
void net_sim_set_rtt(struct net_sim *n, uint64_t us);

/* Break all connections between two nodes; both ends hear of it. */
void net_sim_reset(struct net_sim *n, uint32_t a, uint32_t b);

/* Connections of a node, or of the clients, break at that end alone, one for each bit of which: the other end
 * is half open until it writes, as when a firewall forgets them or a machine has lost its power. */
void net_sim_drop(struct net_sim *n, uint32_t node, uint64_t which);

/* A node has died: what others hold to it breaks after the usual delay; its own ends are silent from now on.
 */
void net_sim_die(struct net_sim *n, uint32_t node);

/* Delay of one message, ms. */
uint64_t net_sim_delay(struct net_sim *n);

/* From now on that is always the same, 1; and nothing that is on its way is late. */
void net_sim_calm(struct net_sim *n);

/* From now on a write may arrive in pieces, and anything may happen between two of them. */
void net_sim_split(struct net_sim *n);

/* From now on everything to and from that node takes so much longer. */
void net_sim_move(struct net_sim *n, uint32_t node, uint64_t ms);

/* From now on each connection carries no more than that to the node; 0: any number, also of the bytes that
 * are on their way. */
void net_sim_narrow(struct net_sim *n, uint32_t node, uint64_t bytes_per_s);

/* Deliver the next thing that is due to that node; false: nothing is due. */
bool net_sim_deliver(struct net_sim *n, uint32_t node);

/* When something is next due to that node; UINT64_MAX: nothing is on its way. */
uint64_t net_sim_due(struct net_sim *n, uint32_t node);

#endif
