/* probes.h - liveness: a shard with a sound majority serves at every sound node.
 *
 * Faults that all heal cannot show that: whatever waits for the faulty node goes on when it is back. So some
 * are made to last (faults_spoil()), and a probe puts, watches, reads, scans and locks a key of each such
 * shard: at each sound node, and at those that have only a bad disk or one link less. The idea is the
 * liveness mode of TigerBeetle's simulator ("Simulation Testing For Liveness", 2023). */
#ifndef DKV_TEST_SIM_PROBES_H
#define DKV_TEST_SIM_PROBES_H

#include "sim/sim.h"

/* They begin at once. Bit i for node i: those that count for a majority, and those that are asked. */
struct probes *probes_new(struct sim *s, uint32_t sound, uint32_t serving);
void probes_free(struct probes *p); /* nothing may be on its way; NULL is fine */

/* Let those ask whose time has come. One that has long not been served is a violation. */
void probes_turn(struct probes *p);

/* Each has been served since then. */
bool probes_are_served(const struct probes *p, uint64_t since_ms);

#endif
