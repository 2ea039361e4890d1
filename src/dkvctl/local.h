/* local.h - a cluster on this machine: its settings in DIR/cluster.conf, its nodes n1, n2, ... as processes.
 *
 *   DIR/cluster.conf   name=value lines; "flag" may come more than once
 *   DIR/cluster.lock   held by a `cluster up` at work
 *   DIR/n1/log         stderr of the node, appended
 *   DIR/n1/LOCK        held by the process that was started, from before it becomes dkvd
 *   DIR/n1/data        its data directory; the process that holds data/LOCK is the node
 *
 * A script as $DKVD has to end with `exec dkvd "$@"`, or two processes hold the two locks of a node and only
 * one of them is found.
 *
 * A process is signalled only when the kernel says that it holds the lock and the start time it signed with
 * is its own, so a pid that was given to another program is never hit. */
#ifndef DKV_DKVCTL_LOCAL_H
#define DKV_DKVCTL_LOCAL_H

#include "base/buf.h"
#include "base/err.h"
#include "base/limits.h"
#include "net/lockfile.h"

#include <limits.h>
#include <sys/types.h>

#define LOCAL_FLAGS_MAX 64
#define LOCAL_END_MS    5000u /* for the kernel to take a process apart */
#define LOCAL_HTTP_PORT 8000u /* also of a cluster whose settings do not name one yet */

struct local {
    char dir[PATH_MAX]; /* absolute */
    uint64_t nodes;
    uint64_t shards;
    uint64_t replicas;
    uint64_t http_port; /* of n1; the others follow, for all three */
    uint64_t client_port;
    uint64_t peer_port;
    uint64_t token; /* random: as --cluster-token it makes the cluster another one than any before; 0: none */
    char *flags[LOCAL_FLAGS_MAX]; /* owned: passed on to every dkvd */
    size_t flag_count;
    bool bound; /* its nodes are killed when the process that starts them ends, however it does; not saved */
};

enum local_state {
    LOCAL_DOWN,
    LOCAL_UNKNOWN, /* its lock cannot be read, or is held by a process that cannot be seen from here */
    LOCAL_UP,
    LOCAL_PAUSED,
};

/* Its process was found. */
static inline bool local_is_found(enum local_state state)
{
    return state == LOCAL_UP || state == LOCAL_PAUSED;
}

/* ---- settings ----------------------------------------------------------------------------------------- */

/* Read DIR/cluster.conf. DKV_NOT_FOUND: there is no cluster. DKV_CONFIG: why says which line is wrong. Finish
 * it in any case. */
dkv_err local_load(const char *dir, struct local *out, struct buf *why) MUST_CHECK;

/* Parse the text of a settings file into everything but dir. DKV_CONFIG, DKV_NO_MEMORY. */
dkv_err local_parse(struct slice text, struct local *out, struct buf *why) MUST_CHECK;
void local_format(const struct local *l, struct buf *out);

/* Make DIR, fill in l->dir and write the settings, whole or not at all. DKV_IO: why. */
dkv_err local_save(const char *dir, struct local *l, struct buf *why) MUST_CHECK;

/* Remove the settings again; what nodes have left in DIR stays. */
void local_forget(const struct local *l);

/* The settings go together. DKV_CONFIG: why. */
dkv_err local_check(const struct local *l, struct buf *why) MUST_CHECK;
void local_fini(struct local *l);

/* 1 to l->nodes; 0: no such node. */
unsigned local_find(const struct local *l, const char *name);

/* ---- processes ---------------------------------------------------------------------------------------- */

/* Wait for up to ms until no other process holds DIR: two would each begin a cluster there, or start the same
 * node. Held until it is dropped, and by a node that is being started until it holds its own lock: who has
 * this one sees every node. DKV_NOT_FOUND: no such directory. DKV_LOCKED, DKV_IO: why. */
dkv_err local_lock(const char *dir, uint64_t ms, struct lockfile *lock, struct buf *why) MUST_CHECK;

/* What node i is doing; *pid is set if it is found. One that was just killed is waited for. */
enum local_state local_state(const struct local *l, unsigned i, pid_t *pid);

/* Nobody on this machine listens there. */
bool local_port_is_free(uint64_t port);

/* A port of node i, which is down, where somebody else listens; 0: all three are free. */
uint64_t local_taken_port(const struct local *l, unsigned i);

/* Start node i in a session of its own. DKV_IO: why. */
dkv_err local_start(const struct local *l, unsigned i, pid_t *pid, struct buf *why) MUST_CHECK;

/* Send a signal. DKV_NOT_FOUND: the node is down. */
dkv_err local_signal(const struct local *l, unsigned i, int number) MUST_CHECK;

/* Wait until its process has ended, and so has let go of ports and files. False: it still runs after ms. */
bool local_wait_down(const struct local *l, unsigned i, uint64_t ms);

/* Every node that is not paused is well, and every shard has a leader. Blocks while it asks them. */
bool local_is_ready(const struct local *l);

/* DIR/nI/name */
void local_path(const struct local *l, unsigned i, const char *name, char out[PATH_MAX]);

/* Block for that long; a signal ends it early. */
void local_sleep_ms(unsigned ms);

#endif
