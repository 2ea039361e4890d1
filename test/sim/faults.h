/* faults.h - what goes wrong in a seed, and what an operator does about it.
 *
 * Every seed has a selection of its own of the faults below, so that each is also seen without the others:
 * cut, lossy, reset, half-open, narrow and slow networks, nodes that do not read, clients that are cut off;
 * slow, failing, full, lost and unmounted disks; crashes of the process and of the machine, stops in order,
 * pauses, sleep, fast clocks, unlike timeouts, tight limits of memory; leaders handed over, snapshots asked
 * for, leaders balanced; programs of the version before, restarted one by one as the new one. What ended is
 * started again, a lost disk is told to the cluster (member replace) and its node starts empty. In one seed
 * of four that begins before the nodes have met. */
#ifndef DKV_TEST_SIM_FAULTS_H
#define DKV_TEST_SIM_FAULTS_H

#include "sim/sim.h"

/* Chooses the selection; before the nodes start. */
struct faults *faults_new(struct sim *s);
void faults_free(struct faults *f); /* NULL is fine */

/* Start the nodes for the first time; some may be late, and are left to faults_turn(). At each start a clock
 * begins anywhere, and may gain all that the seed allows (skew of sim). */
void faults_found(struct faults *f);

/* Do what is due now. */
void faults_turn(struct faults *f);

/* No more of it: what is broken is repaired, what is down is started, from now on by faults_turn(). */
void faults_heal(struct faults *f);

/* The same, but up to half of the nodes keep a fault each until the next faults_heal(). Not for one node. */
void faults_spoil(struct faults *f);

/* Is there such a fault: one with these words in its name? */
bool faults_can_last(const char *words);

/* Bit i: node i keeps no fault, has its disk, is up and votes. */
uint32_t faults_sound(const struct faults *f);

/* Those, and the nodes whose fault leaves them a way to the others: a bad disk, or one link less if
 * shards have several replicas. */
uint32_t faults_serving(const struct faults *f);

/* For how long most nodes or a spoiled one stood still, or will: the time for other faults is beside that. */
uint64_t faults_still_ms(const struct faults *f);

/* Healed, and every node is up with a disk that counts. */
bool faults_are_over(const struct faults *f);

/* A node's process is gone. */
void faults_down(struct faults *f, uint32_t node);

/* What an operator asks; its answer does not matter. key: the name of a node, may be NULL. */
void faults_ask(struct sim *s, uint32_t node, enum op op, uint32_t shard, const char *key);

#endif
