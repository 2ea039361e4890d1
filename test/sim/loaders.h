/* loaders.h - clients that write, read and delete many keys with one request, as dkvctl import and delete
 * --prefix do: mput, mget and delete_prefix, through the client's own core (caller.h).
 *
 * Such a request is cut into a part for each shard, and all of it is sent again when some answer is lost.
 * What is promised all the same (PROTOCOL.md): a part takes effect at one moment and at most once, results
 * stand in the order asked, and a key that is refused was changed by no copy. */
#ifndef DKV_TEST_SIM_LOADERS_H
#define DKV_TEST_SIM_LOADERS_H

#include "sim/sim.h"

/* A few clients, or none. */
struct loaders *loaders_new(struct sim *s, bool take_part);
void loaders_free(struct loaders *l); /* before the world */

/* As pipelines_turn(). */
void loaders_turn(struct loaders *l);

/* From now on they only read what there is, until all of it was answered. */
void loaders_stop(struct loaders *l);

/* They have, and none waits for an answer. */
bool loaders_are_idle(const struct loaders *l);

/* Judge what they saw; a violation ends the process. */
void loaders_check(const struct loaders *l);

#endif
