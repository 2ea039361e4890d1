/* pipelines.h - Redis clients that send many commands before they read an answer.
 *
 * They have no identities and repeat nothing, so all that is promised to them is their node's doing: commands
 * about one key take effect in the order of asking, each at most once, also those that share a log entry or
 * have several steps; EXEC is not done if a watched key has changed; and an error other than -UNKNOWN means
 * that nothing was done, unless it says otherwise (PROTOCOL.md). They wait for an answer as long as their
 * connection stands. */
#ifndef DKV_TEST_SIM_PIPELINES_H
#define DKV_TEST_SIM_PIPELINES_H

#include "sim/sim.h"

/* A few clients, or none. */
struct pipelines *pipelines_new(struct sim *s, bool take_part);
void pipelines_free(struct pipelines *p); /* before the world */

/* As crowd_turn(). What comes over the wire is delivered by tracers_turn(). */
void pipelines_turn(struct pipelines *p);

/* From now on they only read what there is, until all of it was answered. */
void pipelines_stop(struct pipelines *p);

/* They have, and none waits for an answer. */
bool pipelines_are_idle(const struct pipelines *p);

/* Judge what they saw; a violation ends the process. */
void pipelines_check(const struct pipelines *p);

#endif
