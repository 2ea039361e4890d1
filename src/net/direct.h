/* direct.h - durable writes that need no thread: past the page cache (O_DIRECT, O_DSYNC), by io_uring.
 *
 * A thread that writes and syncs is woken three times for it, and wakes the loop. Here the loop hands the
 * bytes to the disk and hears when they are durable, which makes for 5 to 10 % more writes a second
 * (doc/notes/tuning.md). But the kernel may let the loop wait when it hands them over: ext4 while it notes
 * the time of a file, and for the flush if the disk has taken the bytes before the call is over (one write in
 * 750). So this way is taken only by a run: writes to one file that follow each other closely, in time and
 * place, and thus show that the disk is quick. All others are left to the caller.
 *
 * Only whole pages can be written. A write that begins inside of one takes along what the run has put there:
 *
 *   file      |  page  |  page  |  page  |
 *   before        aaaaaaaaaa00000
 *   this one                bbbbbbbbbb0000
 *   written            aaaaabbbbbbbbbb0000
 *
 * Such a write can outlive its process, and might land on what the next one has acknowledged. So the file is
 * locked, by flock(), which the kernel undoes only when no write is under way: see direct_await(). */
#ifndef DKV_NET_DIRECT_H
#define DKV_NET_DIRECT_H

#include "base/disk.h"

#include <uv.h>

#define DIRECT_PAGE_BYTES 4096u
#define DIRECT_BYTES_MAX  (256u << 10) /* of a write: the loop copies them */
#define DIRECT_RUN_WRITES 8u           /* so many of a run are the caller's, */
#define DIRECT_RUN_GAP_MS 10u          /* and each begins within so long of the last one's beginning */

struct direct; /* opaque */

/* How a write has ended. 0: it is durable. EAGAIN: it was not made, or only in part, and nothing has failed:
 * it is the caller's after all. Else the errno of a failure. */
typedef void (*direct_cb)(void *ctx, int number);

/* For the files of that directory. NULL: it cannot be had, and *why, which is static, says why not. */
struct direct *direct_new(uv_loop_t *loop, int dir, direct_cb cb, const char **why);

/* No write may be under way. The loop has to run once more. NULL is fine. */
void direct_close(struct direct *d);

/* To be asked before every write to a file, with a monotonic time. True: it is under way, the loop goes on
 * until cb was called with ctx, and req is not needed for that. False: it is the caller's to make. */
bool direct_write(struct direct *d, int fd, const struct disk_write *req, uint64_t now_ms, void *ctx);

/* Before that descriptor is closed. No write to it may be under way. */
void direct_forget(struct direct *d, int fd);

/* Block until no write that an earlier process has left under way can land in that file of the directory,
 * for as long as that takes. What is no such file is passed over. */
void direct_await(int dir, const char *name);

#endif
