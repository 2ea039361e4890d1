/* lockfile.h - one process per data directory: a POSIX record lock on a file that also tells who holds it. */
#ifndef DKV_NET_LOCKFILE_H
#define DKV_NET_LOCKFILE_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define LOCKFILE_WAIT_MS 250u /* a killed process lets go of the directory some ms after the file */

struct lockfile {
    int fd; /* private; below 0: not held */
};

/* Each process locks for itself: a forked child does not hold its parent's lock.
 *
 * Make the file if missing, lock it for this process and write "PID STARTTIME\n" into it (start time in clock
 * ticks since boot, field 22 of /proc/PID/stat). DKV_LOCKED: another process has it. */
dkv_err lockfile_take(struct lockfile *l, const char *path) MUST_CHECK;

/* The directory of such a file, to be taken before it: people remove what looks like a stale lock.
 * DKV_LOCKED: after wait_ms another process still has it, or shares it. Forked children hold it, too.
 * DKV_UNSUPPORTED: it cannot be opened, or its file system locks no directories. */
dkv_err lockfile_take_directory(struct lockfile *l, const char *path, uint64_t wait_ms) MUST_CHECK;

/* For readers: nobody can take it until it is dropped, others may share it, and the file is not changed. One
 * that is missing is not made: its directory is shared then. DKV_LOCKED: a process has taken it. */
dkv_err lockfile_share(struct lockfile *l, const char *path) MUST_CHECK;
void lockfile_drop(struct lockfile *l); /* safe on one that is not held */

/* The program that this process becomes by exec holds it, too, until it ends. */
void lockfile_keep(const struct lockfile *l);

/* The process that holds the lock now, as the kernel says, with the start time from the file checked against
 * /proc. DKV_NOT_FOUND: nobody does. DKV_LOCKED: somebody does, but the file does not name that process (it
 * is just starting, or in another process-id namespace). Not for the holder itself: closing any descriptor of
 * the file drops its lock. */
dkv_err lockfile_holder(const char *path, pid_t *pid) MUST_CHECK;

/* The kernel is taking apart the process that took it last. That loses this lock first, and its ports later:
 * the more connections it had, the longer it takes. Not for the holder itself, either. */
bool lockfile_signer_is_ending(const char *path);

#endif
