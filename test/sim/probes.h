/* probes.h - liveness: a shard with a sound majority serves at every sound node.
 *
 * Faults that all heal cannot show that: whatever waits for the faulty node goes on when it is back. So some
 * are made to last (faults_spoil()), and a probe at each sound node puts, watches and reads a key of each
 * such shard. The idea is the liveness mode of TigerBeetle's simulator ("Simulation Testing For Liveness",
 * 2023). */
#ifndef DKV_TEST_SIM_PROBES_H
#define DKV_TEST_SIM_PROBES_H

#include "sim/sim.h"

/* They begin at once. sound: bit i for node i. */
struct probes *probes_new(struct sim *s, uint32_t sound);
void probes_free(struct probes *p); /* nothing may be on its way; NULL is fine */

/* Let those ask whose time has come. One that has long not been served is a violation. */
void probes_turn(struct probes *p);

/* Each has been served since then. */
bool probes_are_served(const struct probes *p, uint64_t since_ms);

#endif
