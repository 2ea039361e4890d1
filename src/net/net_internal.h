/* net_internal.h - what the files of net share: the loop, and how a thing on it lives and dies.
 *
 * Everything that owns a libuv handle embeds a struct net_thing as its first member. Its memory goes when
 * two things are true, in either order: its handles are closed (gone), and its owner will not touch it any
 * more (dropped). So net_stop() may close a timer whose owner only later calls net_timer_close(). */
#ifndef DKV_NET_NET_INTERNAL_H
#define DKV_NET_NET_INTERNAL_H

#include "base/list.h"
#include "net/net.h"

#include <sys/socket.h>
#include <uv.h>

/* One read; shared by all streams, because the loop reads one at a time. Bulk appends of 1 MiB come in few
 * calls. */
#define NET_READ_BYTES (256u << 10)

/* How long a stream closed with linger may go without sending any of the rest, and then wait for the other
 * end to close. */
#define NET_LINGER_MS 2000u

/* The clients of a node that has died all call at once. The kernel may allow fewer. */
#define NET_BACKLOG 4096

#define NET_ACCEPTS_PER_TURN    64
#define NET_ACCEPT_PAUSE_MS     100u
#define NET_FILES_SPARED        32u /* descriptors that no caller gets */
#define NET_ACCEPT_LOG_EVERY_MS 1000u

/* Jobs in the pool at a time. It has four threads by default; a job may keep its one for long, and the others
 * are for the journal's writes, for making its files and for lookups. */
#define NET_JOBS_AT_ONCE  2u
#define NET_JOBS_IN_A_ROW 16u /* then the thread is given back */

/* Oldest first, linked by their backend field. */
struct job_queue {
    struct job *first; /* NULL: empty */
    struct job *last;
};

struct net_jobs {
    struct jobs seam;
    uv_work_t runners[NET_JOBS_AT_ONCE]; /* data is NULL in one that is not in the pool */
    uv_async_t bell;                     /* a job is finished */
    uv_mutex_t lock;                     /* of both queues */
    struct job_queue waiting;            /* for a runner */
    struct job_queue finished;           /* waiting for the loop */
};

struct net_thing {
    struct link link;                  /* in net->things */
    void (*stop)(struct net_thing *t); /* close it, in whatever state; calls nobody back; twice is fine */
    bool gone;                         /* every handle of it is closed */
    bool dropped;                      /* no owner will call any more */
};

#ifdef DKV_DEBUG
#define NET_SIGNALS 4
#else
#define NET_SIGNALS 3
#endif

struct net {
    uv_loop_t loop;
    uv_prepare_t turn;       /* also what keeps the loop alive until net_stop() */
    uv_timer_t linger_timer; /* for the first of lingering */
    uv_work_t first_work;    /* does nothing but start the pool */
    uv_signal_t signals[NET_SIGNALS];
    bool has_signals;
    bool stopped;
    bool in_timer; /* inside a timer's callback */
    struct link things;
    struct link lingering; /* of struct tcp; all wait equally long, so the oldest is first */
    void (*on_turn)(void *ctx);
    void *turn_ctx;
    void (*on_signal)(void *ctx, int number);
    void *signal_ctx;
    struct net_jobs jobs;
    char read_bytes[NET_READ_BYTES];
};

/* Enter the loop's list. dropped: it has no owner who will close it by name. */
void net_thing_init(struct net *n, struct net_thing *t, void (*stop)(struct net_thing *t), bool dropped);
void net_thing_gone(struct net_thing *t);
void net_thing_drop(struct net_thing *t);

/* The error for a result of libuv, which is a negated errno. */
dkv_err net_error(int result);

/* A few words for an error of libuv; static, which those of uv_strerror() are not always. */
const char *net_error_text(int error);

/* jobs.c. They outlive net_stop(): close them when the loop has ended, and run that once more. */
void jobs_init(struct net_jobs *j, uv_loop_t *loop);
void jobs_close(struct net_jobs *j);

/* tcp.c: one connection. A new one has a handle and no socket yet; on failure call tcp_close(). */
struct tcp;
struct tcp *tcp_new(struct net *n); /* NULL: no memory */
uv_tcp_t *tcp_handle(struct tcp *t);

/* As uv_tcp_connect(); cb gets a request whose data is as given. UV_ECANCELED: tcp_close() was called.
 * The kernel may give it the port of a node that is down: that can listen there all the same. */
int tcp_connect(struct tcp *t, const struct sockaddr *to, uv_connect_cb cb, void *data);

/* The connection breaks when the other end takes none of what is sent for stall_ms, which only the kernel can
 * see: it may hold all of it. Where the kernel cannot be told so, it is noticed later. */
void tcp_limit_stall(int fd, unsigned stall_ms);

/* The kernel is to hold no more unsent than the link carries soon (lowat.h). */
void tcp_limit_unsent(struct tcp *t);

/* The handle is connected: give it its options and name and begin to read. stall_ms is as above; after
 * probe_s of silence the kernel sends something itself. The stream is ready to be handed over to an owner,
 * within this same callback of the loop. 0, or an error of libuv. */
int tcp_start(struct tcp *t, unsigned stall_ms, unsigned probe_s, struct stream **out) MUST_CHECK;
void tcp_close(struct tcp *t, dkv_err err);

/* "host:port", or "[v6]:port". */
void tcp_format_peer(const struct sockaddr *a, char *out, size_t n);

/* net_listen() for a caller that brings its own streams: the callback takes each socket, which does not
 * block. */
typedef void (*net_socket_cb)(void *ctx, int fd);
dkv_err net_listen_sockets(struct net *n, const struct address *at, net_socket_cb cb, void *ctx,
                           struct net_listener **out) MUST_CHECK;

#endif
