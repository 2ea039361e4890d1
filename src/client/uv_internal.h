/* uv_internal.h - shared by uv.c, the turns of a client on its loop, and uv_socket.c, its connections. */
#ifndef DKV_CLIENT_UV_INTERNAL_H
#define DKV_CLIENT_UV_INTERNAL_H

#include "client/client_internal.h"

#include <uv.h>

#define CLIENT_READ_BYTES 65536u

struct client_socket;

struct client {
    uv_loop_t *loop;
    uv_idle_t turn; /* on when something happened since the last tick: the loop does not wait then */
    uv_timer_t timer;
    uint64_t armed_ms; /* when the timer fires; 0: it has; UINT64_MAX: off */
    bool closing;
    bool hearing;     /* what came over a connection is being delivered */
    bool was_away;    /* a call came from elsewhere: the loop may have stood still before it */
    unsigned handles; /* turn, timer and sockets that are not gone */
    void (*close_cb)(void *ctx);
    void *close_ctx;
    struct client_socket *sockets[CLIENT_CONNS];
    struct client_core core;
    char read[CLIENT_READ_BYTES];
};

/* uv.c */

/* Monotonic; uv_now() is old when the caller was away from the loop. */
uint64_t client_now_ms(void);

/* Something happened: there is a tick before the loop waits. */
void client_touch(struct client *c);

/* One of handles is gone; with the last one goes the client. */
void client_release(struct client *c);

/* uv_socket.c */

/* Connect: c->sockets[conn] stands for that connection of the core until it breaks, of which the core is told
 * once, or until it is dropped. */
void socket_open(struct client *c, unsigned conn, const struct address *to);
void socket_drop(struct client_socket *s); /* the core has no use for it, nor for a long rest in it */

/* Give the core all that has come over it, and its end if it was closed. */
void socket_catch_up(struct client_socket *s);

/* Takes all of data: what the kernel does not take now is sent later. Never raises SIGPIPE: that would end
 * the process of a caller who never heard of it. */
void socket_send(struct client_socket *s, struct buf *data);

/* Bytes of that which the other machine has not acknowledged yet. */
size_t socket_undelivered(const struct client_socket *s);

#endif
