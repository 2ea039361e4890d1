/* net.h - the loop, timers, sockets and files: with the programs and client/uv*.c the only users of libuv.
 *
 * One loop per worker thread. All callbacks come from it. */
#ifndef DKV_NET_NET_H
#define DKV_NET_NET_H

#include "base/disk.h"
#include "base/err.h"
#include "base/jobs.h"
#include "base/stream.h"
#include "base/text.h"
#include "base/web.h"

struct net;          /* opaque: one loop */
struct net_listener; /* opaque */
struct net_timer;    /* opaque */

/* A socket or file must never become stdout or stderr because that was closed: what is printed would go
 * there. So each of the three that is closed is opened for the wrong direction, and using it fails. Call it
 * first. */
void net_fill_descriptors(void);

/* From now on a write to a closed connection, or beyond the limit on the size of files, fails instead of
 * ending the process, and a lookup waits 2 s for each name server. net_new() does this itself. */
void net_prepare_process(void);

struct net *net_new(void);    /* NULL: no memory. Ends the process if it may make no threads. */
void net_free(struct net *n); /* after net_run returned, or if it never ran; NULL is fine */

/* Run until net_stop() and every handle is closed. */
void net_run(struct net *n);

/* Close what is left, then net_run returns: streams get on_close(DKV_CANCELED), dials their callback with
 * NULL, disk requests are finished. Timers and listeners may still be closed by name until net_free().
 * Nothing new can be opened; net_dial() returns DKV_CANCELED. Twice is fine. */
void net_stop(struct net *n);

/* Monotonic milliseconds of when the wait ended, and anew of when on_turn is called. They do not go on while
 * the machine sleeps (base/clock.h does). */
uint64_t net_now_ms(const struct net *n);

/* Called once at the end of every loop turn, before the loop waits for events. What the callback itself
 * queues counts for this turn: writes go out at once, a timer it sets and a stream it closes shorten the
 * wait. The callbacks of what the wait brings come before the next call. */
void net_on_turn(struct net *n, void (*cb)(void *ctx), void *ctx);

/* A one-shot timer that can be set again, from its own callback too. */
struct net_timer *net_timer_new(struct net *n, void (*cb)(void *ctx), void *ctx); /* NULL: no memory */
void net_timer_set(struct net_timer *t, uint64_t at_ms); /* in net_now_ms() time; UINT64_MAX: off */
void net_timer_close(struct net_timer *t);               /* frees it later; NULL is fine */

/* SIGTERM, SIGINT and SIGHUP, and in debug builds SIGUSR2, arrive as this call; from net_stop() on they
 * are blocked, for the process is leaving. SIGPIPE and SIGXFSZ are ignored. */
void net_on_signal(struct net *n, void (*cb)(void *ctx, int number), void *ctx);

/* Before any thread is made. Until net_on_signal() a SIGHUP waits, and SIGTERM and SIGINT end the process. A
 * standard error that is closed does not end it. */
void net_begin_server(void);

/* Listen; every connection is a stream handed to on_accept, which takes it. Port 0 is not allowed here.
 * DKV_ADDRESS_IN_USE; DKV_CONFIG: the host does not resolve (blocks while it resolves). */
typedef void (*net_accept_cb)(void *ctx, struct stream *s);
dkv_err net_listen(struct net *n, const struct address *at, net_accept_cb cb, void *ctx,
                   struct net_listener **out) MUST_CHECK;
void net_listener_close(struct net_listener *l); /* NULL is fine */

/* Listen for HTTP; ctx is what events get. Errors as of net_listen(). Requests that are late, heads and
 * bodies alike, and answers nobody takes end their connection within the times of limits.h. */
struct net_web; /* opaque */
dkv_err net_web_open(struct net *n, const struct address *at, const struct web_events *events, void *ctx,
                     struct net_web **out) MUST_CHECK;

/* Take up to max connections from now on; those that are there stay. */
void net_web_set_conns_max(struct net_web *w, uint32_t max);

/* Near the end of each turn of the loop: what was answered leaves. More may come in by this call. */
void net_web_turn(struct net_web *w);
uint64_t
net_web_deadline(const struct net_web *w); /* when it wants to be called; UINT64_MAX: for no deadline */

/* No request is with its owner, and no answer is on its way. */
bool net_web_is_idle(const struct net_web *w);

/* Listen no more, and close all connections once each request was answered; then call back (within this call,
 * if none is there) and free it. Before net_stop(). */
void net_web_close(struct net_web *w, void (*cb)(void *ctx), void *ctx);

/* Connect; the callback fires once. A name counts as refused if all of its addresses to which there is a
 * route refuse. Each address has timeout_ms; names are resolved off the loop, in whatever time that takes.
 * The stream breaks when the other end takes none of what is sent for LINK_STALL_MS, and the kernel takes
 * little more of it than it can send (lowat.h). DKV_NO_MEMORY: the callback never fires. */
typedef void (*net_dial_cb)(void *ctx, struct dial_result result);
dkv_err net_dial(struct net *n, const struct address *to, uint64_t timeout_ms, net_dial_cb cb,
                 void *ctx) MUST_CHECK;

/* Make the name of a directory durable, and those in it. DKV_IO: why says what failed. */
dkv_err net_sync_directory(const char *path, struct buf *why) MUST_CHECK;

/* The file seam on a directory, made with mode 0700 if missing. Writes are pwrite + fdatasync on the thread
 * pool. DKV_IO: why says what failed. */
dkv_err net_disk_open(struct net *n, const char *path, struct disk **out, struct buf *why) MUST_CHECK;

/* The same for one who only reads: nothing is made or synced, and no file needs to be writable. */
dkv_err net_disk_open_to_read(struct net *n, const char *path, struct disk **out, struct buf *why) MUST_CHECK;

/* The same for a journal. It blocks until no write of an earlier process can land there any more, however
 * long that takes. With uring, writes that follow each other closely do without the pool where the machine
 * allows it (direct.h). Its files are opened and closed by the loop's thread alone. */
dkv_err net_disk_open_journal(struct net *n, const char *path, bool uring, struct disk **out,
                              struct buf *why) MUST_CHECK;

/* No request may be pending, no file open. Before net_free(). */
void net_disk_close(struct disk *d);

/* The seam to the thread pool; lives as long as n. net_run() does not return before every job submitted, also
 * after net_stop(), has had its done. */
struct jobs *net_jobs(struct net *n);

/* Milliseconds since 1970, as the machine has it: this clock jumps, and no other node has the same. */
uint64_t net_unix_ms(void);

/* n random bytes from the kernel. DKV_IO. */
dkv_err net_random(void *into, size_t n) MUST_CHECK;

#endif
