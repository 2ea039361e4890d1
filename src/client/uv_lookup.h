/* uv_lookup.h - the addresses of a host name, found by a thread that lives for this alone.
 *
 * Not by uv_getaddrinfo(), because a library is a guest. libuv's pool ends the program if it may make no
 * threads; these take the program's signals; a child of fork() crashes in exit(), where libuv joins threads
 * that it does not have; and a loop cannot be closed before the name server has answered. */
#ifndef DKV_CLIENT_UV_LOOKUP_H
#define DKV_CLIENT_UV_LOOKUP_H

#include "base/text.h"

#include <uv.h>

struct lookup; /* opaque */

/* The lookup is gone. Takes found, for freeaddrinfo(); NULL: no address, and why is a static text. */
typedef void (*lookup_cb)(void *ctx, struct addrinfo *found, const char *why);

/* The callback fires once, from the loop. NULL: it never will, and *why is a static text: no memory, no
 * thread, or LOOKUPS_LEFT_MAX canceled ones of this process still hang. */
struct lookup *lookup_start(uv_loop_t *loop, const struct address *of, lookup_cb cb, void *ctx,
                            const char **why);

/* The callback will not fire. Does not wait for the name server: the loop may be closed after its next turn.
 */
void lookup_cancel(struct lookup *l);

#endif
