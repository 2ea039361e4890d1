/* tracers.h - clients that do a little of everything, as those of dkvctl chaos do to a real cluster: single
 * keys at every consistency, pages, transfers between accounts whose sum stays, a lock that passes from hand
 * to hand with writes under its fence, and watches.
 *
 * What they do and what is told of it is chaos/trace.h; they speak through the client's own core and the
 * nodes' doors (caller.h). At the end of a seed the lines they told are read back and judged by the rules of
 * src/check, as `dkvctl check` would. */
#ifndef DKV_TEST_SIM_TRACERS_H
#define DKV_TEST_SIM_TRACERS_H

#include "sim/sim.h"

/* value_bytes: as in struct trace. */
struct tracers *tracers_new(struct sim *s, uint64_t value_bytes);
void tracers_free(struct tracers *t); /* before the world; NULL is fine */

/* As crowd_turn(). */
void tracers_turn(struct tracers *t);

/* From now on only watchers go on. */
void tracers_stop(struct tracers *t);

/* Nothing else is on its way, no lease or time to live lasts, and the watchers hear nothing any more. */
bool tracers_are_idle(const struct tracers *t);

/* They are idle, and leave. Judge what they told; a violation ends the process. */
void tracers_check(struct tracers *t);

#endif
