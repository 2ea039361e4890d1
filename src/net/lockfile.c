/* lockfile.c - a POSIX record lock, /proc to check who signed the file, and flock() for a directory. */
#include "net/lockfile.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/slice.h"
#include "base/text.h"
#include "net/process.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCKFILE_POLL_MS 10u

static dkv_err lockfile_error(const char *path, int number)
{
    log_error("event=lockfile_failed file=%s reason=\"%s\"", path, strerror(number));
    dkv_err err = err_from_errno(number);
    return err == DKV_LOCKED ? DKV_IO : err; /* EACCES of open() is no lock */
}

/* The beginning of a file as a string; "" when it cannot be read. */
static void lockfile_read(int fd, char *into, size_t n)
{
    ssize_t got = fd < 0 ? -1 : pread(fd, into, n - 1, 0);
    into[got < 0 ? 0 : got] = '\0';
}

static dkv_err lockfile_lock(int fd, short type, const char *path)
{
    struct flock whole = {.l_type = type, .l_whence = SEEK_SET};
    if (fcntl(fd, F_SETLK, &whole) == 0) {
        return DKV_OK;
    }
    return errno == EACCES || errno == EAGAIN ? DKV_LOCKED : lockfile_error(path, errno);
}

/* Cut last: a full disk would not give the file its block back. */
static dkv_err lockfile_sign(int fd, const char *path)
{
    char text[64];
    int n =
        snprintf(text, sizeof text, "%d %" PRIu64 "\n", (int)getpid(), process_look(getpid()).start_ticks);
    if (pwrite(fd, text, (size_t)n, 0) != n || ftruncate(fd, n) < 0) {
        return lockfile_error(path, errno);
    }
    return DKV_OK;
}

dkv_err lockfile_take(struct lockfile *l, const char *path)
{
    *l = (struct lockfile){.fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600)};
    if (l->fd < 0) {
        return lockfile_error(path, errno);
    }
    dkv_err err = lockfile_lock(l->fd, F_WRLCK, path);
    if (err == DKV_OK) {
        err = lockfile_sign(l->fd, path);
    }
    if (err != DKV_OK) {
        lockfile_drop(l);
    }
    return err;
}

static dkv_err lockfile_lock_directory(struct lockfile *l, const char *path, int how, uint64_t wait_ms)
{
    *l = (struct lockfile){.fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    for (uint64_t ms = 0; l->fd < 0 || flock(l->fd, how | LOCK_NB) < 0; ms += LOCKFILE_POLL_MS) {
        bool is_held = l->fd >= 0 && errno == EWOULDBLOCK;
        if (!is_held || ms >= wait_ms) {
            lockfile_drop(l);
            return is_held ? DKV_LOCKED : DKV_UNSUPPORTED;
        }
        usleep(LOCKFILE_POLL_MS * 1000);
    }
    return DKV_OK;
}

dkv_err lockfile_take_directory(struct lockfile *l, const char *path, uint64_t wait_ms)
{
    return lockfile_lock_directory(l, path, LOCK_EX, wait_ms);
}

dkv_err lockfile_share(struct lockfile *l, const char *path)
{
    *l = (struct lockfile){.fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)};
    if (l->fd < 0 && errno == ENOENT) {
        char copy[PATH_MAX];
        snprintf(copy, sizeof copy, "%s", path);
        dkv_err err = lockfile_lock_directory(l, dirname(copy), LOCK_SH, LOCKFILE_WAIT_MS);
        return err == DKV_UNSUPPORTED ? DKV_OK : err; /* nobody can be shown to have it */
    }
    if (l->fd < 0) {
        return lockfile_error(path, errno);
    }
    dkv_err err = lockfile_lock(l->fd, F_RDLCK, path);
    if (err != DKV_OK) {
        lockfile_drop(l);
    }
    return err;
}

void lockfile_drop(struct lockfile *l)
{
    if (l->fd >= 0) {
        close(l->fd); /* the file stays: removing it would let two processes lock two files of one name */
        l->fd = -1;
    }
}

void lockfile_keep(const struct lockfile *l)
{
    ensure(fcntl(l->fd, F_SETFD, 0) == 0);
}

/* Does the file name this process, begun when /proc says it was? Else the holder has not signed yet, or lives
 * in another process-id namespace. */
static bool lockfile_is_signed_by(int fd, pid_t pid)
{
    char text[64];
    char want[64];
    uint64_t start = process_look(pid).start_ticks;
    snprintf(want, sizeof want, "%d %" PRIu64 "\n", (int)pid, start);
    lockfile_read(fd, text, sizeof text);
    return start != 0 && strcmp(text, want) == 0;
}

dkv_err lockfile_holder(const char *path, pid_t *pid)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0) {
        return errno == ENOENT ? DKV_NOT_FOUND : lockfile_error(path, errno);
    }
    struct flock whole = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    dkv_err err = fcntl(fd, F_GETLK, &whole) < 0 ? lockfile_error(path, errno) : DKV_OK;
    if (err == DKV_OK && whole.l_type == F_UNLCK) {
        err = DKV_NOT_FOUND;
    } else if (err == DKV_OK && !lockfile_is_signed_by(fd, whole.l_pid)) {
        err = DKV_LOCKED;
    }
    if (err == DKV_OK) {
        *pid = whole.l_pid;
    }
    close(fd);
    return err;
}

bool lockfile_signer_is_ending(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0) {
        return false;
    }
    char text[64];
    uint64_t pid = 0;
    lockfile_read(fd, text, sizeof text);
    bool is_ending = text_parse_u64(slice_of(text, strcspn(text, " ")), &pid) == DKV_OK &&
                     process_look((pid_t)pid).is_ending && lockfile_is_signed_by(fd, (pid_t)pid);
    close(fd);
    return is_ending;
}
