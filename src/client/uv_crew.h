/* uv_crew.h - several threads on one client that has no thread of its own: whoever waits does the work.
 *
 * One of the threads that wait polls for all of them, without the lock; what has come is taken care of by
 * whoever holds it. The others sleep until their own answer is there, or until the one that polls has his and
 * leaves, and then one of them polls. A thread that is alone never sleeps or wakes another: a call costs it
 * no more than a loop of its own.
 *
 * Everything between crew_enter() and crew_leave() excludes all other threads: calls begin there, and their
 * callbacks fire there, from inside crew_wait() and crew_close() of whatever thread. */
#ifndef DKV_CLIENT_UV_CREW_H
#define DKV_CLIENT_UV_CREW_H

#include "client/client.h"

#include <pthread.h>

struct crew; /* opaque */

/* One thing to wait for; all-zero at first. */
struct crew_wait {
    bool done;
    pthread_cond_t *sleeper; /* private: of the thread that sleeps for it; NULL: none does */
    struct link link;        /* private */
};

/* NULL: no memory, no descriptors, or no random numbers. */
struct crew *crew_new(const struct client_config *config);

/* Borrowed; only to be used inside. */
struct client *crew_client(struct crew *c);

void crew_enter(struct crew *c); /* at most once at a time */
void crew_leave(struct crew *c);

/* Inside: wait until crew_done() has been called for w. Others may enter meanwhile. */
void crew_wait(struct crew *c, struct crew_wait *w);

/* Inside, from a callback: it is there. */
void crew_done(struct crew *c, struct crew_wait *w);

/* Inside: cancel all calls and close the client; no more may begin. Those who wait are told by the callbacks
 * of their calls, as ever; and a call that is done may still be waited for. */
void crew_close(struct crew *c);

/* Outside, after crew_close(): nobody comes any more. */
void crew_free(struct crew *c);

#endif
