/* session.h - the requests of one dkvctl: one client on one loop, kept for all commands of the process. */
#ifndef DKV_DKVCTL_SESSION_H
#define DKV_DKVCTL_SESSION_H

#include "client/client.h"

struct ctl;
struct map;
struct member_list;
struct pack_doc;
struct session;
struct status_view;

/* Monotonic. */
uint64_t session_now_us(void);

/* The time of a command begins anew: --timeout is for the whole of it, with its retries. */
void session_renew(struct ctl *ctl);

/* Send one request and wait. The reply lives until the next call. Unless the caller guards or catches it,
 * Ctrl-C meanwhile ends the process: 6 when a write was on its way, else 130. Returns rep->err. */
dkv_err session_call(struct ctl *ctl, const struct request *req, struct reply *rep);

/* The request of the running session_call(), or else of the last one, has gone to a node. */
bool session_has_sent(const struct ctl *ctl);

/* Ask for the STATUS of all shards and read it into a fresh view, which lives until the session's next call
 * and has to be finished in any case. Returns rep->err. */
dkv_err session_status(struct ctl *ctl, struct status_view *s, struct reply *rep);

/* After a status was shown: say so if its node hears no majority, for then it finds no leaders, however well
 * the others are. Nothing for one that could not be had. */
void session_note_silence(const struct ctl *ctl, const char *what, const struct status_view *s);

/* Ask for the nodes; the list points into an answer parsed with doc (NULL: no memory), and lives until the
 * session's next call. Returns rep->err. */
dkv_err session_members(struct ctl *ctl, struct pack_doc *doc, struct member_list *list, struct reply *rep);

/* Ask for the cluster map, which has a shard with keys and is freed by the caller. Returns rep->err. */
dkv_err session_map(struct ctl *ctl, struct map **map, struct reply *rep);

/* Give a write the next identity of --request-id, if there is one. */
void session_identify(struct ctl *ctl, struct request *req);

/* Close the connections, if there are any; nothing may be in flight. */
void session_close(struct ctl *ctl);

/* For commands that keep many requests in flight: the loop (a uv_loop_t) and the client of the session; NULL:
 * no memory. */
void *session_loop(struct ctl *ctl);
struct client *session_client(struct ctl *ctl);

/* Tell of one answer on stderr, when --trace or --verbose ask for it. */
void session_trace(const struct ctl *ctl, const struct client_call *call, uint64_t begun_us);

/* From now until session_unguard() a signal that ends a command (net/process.h) does nothing but call
 * on_signal, from the loop, from session_hear(), or at last from session_unguard(). Output that nobody reads
 * does not keep it from that for long (dkvctl/watchdog.h). */
typedef void (*session_signal_cb)(void *ctx, int number);
void session_catch(struct ctl *ctl, session_signal_cb on_signal, void *ctx);
void session_hear(struct ctl *ctl);
void session_unguard(struct ctl *ctl);

/* The same, but the signal ends the process after on_interrupt(ctx), which says what there is to say and
 * returns whether a write is on its way. Then the exit code is 6. */
void session_guard(struct ctl *ctl, bool (*on_interrupt)(void *ctx), void *ctx);

/* A signal that was caught is going to end the process: output that nobody reads does not hold that up. */
void session_hurry(struct ctl *ctl);

/* Save output and session, and end the process by that signal, which was caught. Who started it is to see
 * that: a shell leaves its loop only then. */
_Noreturn void session_end_by(struct ctl *ctl, int number);

/* All endpoints of the cluster: those given and those the first node names. At least one; at most max. nodes:
 * how many have one, which may be fewer, as a node has several names. */
size_t session_endpoints(struct ctl *ctl, struct address *out, size_t max, size_t *nodes);

#endif
