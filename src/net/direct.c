/* direct.c - see direct.h.
 *
 * Happy path:
 *   1. direct_follow    a write goes on with the run or begins one; its bytes are copied to the window
 *   2. direct_open      the run is long enough: the file is opened once more, with other flags, and locked
 *   3. direct_submit    the window goes to the kernel
 *   4. direct_on_ready  the ring tells how that has ended
 *
 * What can go wrong: (2) no descriptor is free, or somebody has the lock: the run begins anew. (2 to 4) There
 * is no /proc, or the kernel does not take the flags, the write, or all of it: this one and all later ones
 * are the caller's. (4) It fails: that is told, and never tried again. */
#include "net/direct.h"

#include "base/log.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <liburing.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/vfs.h>
#include <unistd.h>

struct direct {
    struct io_uring ring;
    uv_poll_t poll; /* of the ring; it keeps the loop alive only while a write is under way */
    direct_cb cb;
    void *ctx;
    size_t flying; /* bytes of the write that is under way; 0: none is */
    bool given_up;

    /* the run */
    int fd;            /* the caller's; -1: there is none */
    int own_fd;        /* of the same file; -1: not opened yet */
    uint64_t writes;   /* before the last one */
    uint64_t begun_ms; /* the last one */
    uint64_t from;     /* the window has the bytes of the file from here (UINT64_MAX: none), */
    uint64_t to;       /* and before this one */
    uint8_t *window;   /* in room, aligned: it begins with the page in which from lies */
    uint8_t room[DIRECT_BYTES_MAX + 2 * DIRECT_PAGE_BYTES];
};

static void direct_give_up(struct direct *d, const char *why)
{
    log_warn("event=io_uring_given_up reason=\"%s\"", why);
    d->given_up = true;
}

/* The kernel cannot do it this way, or has no thread or memory for it. That says nothing of the disk. */
static bool direct_is_refusal(int number)
{
    return number == EINVAL || number == EOPNOTSUPP || number == EAGAIN || number == EINTR ||
           number == ECANCELED || number == ENOMEM;
}

static void direct_on_ready(uv_poll_t *poll, int status, int events)
{
    (void)events;
    struct direct *d = CONTAINER(poll, struct direct, poll);
    struct io_uring_cqe *done = NULL;
    ensure(status == 0);
    if (io_uring_peek_cqe(&d->ring, &done) != 0) {
        return;
    }
    int number = done->res < 0 ? -done->res : 0;
    bool is_short = number == 0 && (size_t)done->res < d->flying;
    io_uring_cqe_seen(&d->ring, done);
    if (is_short || direct_is_refusal(number)) {
        direct_give_up(d, is_short ? "a write was cut short" : strerror(number));
        number = EAGAIN;
    }
    d->flying = 0;
    uv_unref((uv_handle_t *)poll);
    d->cb(d->ctx, number);
}

/* These two hand such a write to the disk as it is. For others nothing was measured, and not every one that
 * takes the flags need keep to them. */
static bool direct_suits(int dir)
{
    struct statfs st;
    return fstatfs(dir, &st) == 0 && (st.f_type == EXT4_SUPER_MAGIC || st.f_type == XFS_SUPER_MAGIC);
}

struct direct *direct_new(uv_loop_t *loop, int dir, direct_cb cb, const char **why)
{
    if (!direct_suits(dir)) {
        *why = "the file system is neither ext4 nor XFS";
        return NULL;
    }
    struct direct *d = mem_zalloc(1, sizeof *d);
    int rc = d == NULL ? -ENOMEM : io_uring_queue_init(1, &d->ring, 0);
    if (rc < 0) {
        *why = strerror(-rc);
        mem_free(d);
        return NULL;
    }
    d->cb = cb;
    d->fd = -1;
    d->own_fd = -1;
    d->from = UINT64_MAX;
    d->window = d->room + (DIRECT_PAGE_BYTES - (uintptr_t)d->room % DIRECT_PAGE_BYTES);
    rc = uv_poll_init(loop, &d->poll, d->ring.ring_fd);
    if (rc < 0) {
        *why = strerror(-rc);
        io_uring_queue_exit(&d->ring);
        mem_free(d);
        return NULL;
    }
    uv_poll_start(&d->poll, UV_READABLE, direct_on_ready);
    uv_unref((uv_handle_t *)&d->poll);
    return d;
}

static void direct_on_closed(uv_handle_t *poll)
{
    struct direct *d = CONTAINER((uv_poll_t *)poll, struct direct, poll);
    io_uring_queue_exit(&d->ring);
    mem_free(d);
}

void direct_close(struct direct *d)
{
    if (d != NULL) {
        direct_forget(d, d->fd);
        uv_close((uv_handle_t *)&d->poll, direct_on_closed);
    }
}

/* Make a write the last of the run, or the first of a new one. */
static void direct_follow(struct direct *d, const struct disk_write *req, uint64_t now_ms)
{
    size_t head = req->offset % DIRECT_PAGE_BYTES;
    uint64_t page = req->offset - head;
    if (req->offset >= d->from && req->offset <= d->to && now_ms - d->begun_ms <= DIRECT_RUN_GAP_MS) {
        memmove(d->window, d->window + (page - (d->from - d->from % DIRECT_PAGE_BYTES)), head);
        d->from = d->from > page ? d->from : page;
        d->writes++;
    } else {
        d->from = req->offset;
        d->writes = 0;
    }
    memcpy(d->window + head, req->data.data, req->data.len);
    d->to = req->offset + req->data.len;
    d->begun_ms = now_ms;
}

/* Not by its name, which may be another file's by now. */
static bool direct_open(struct direct *d)
{
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", d->fd);
    int fd = open(path, O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC);
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0) {
        d->own_fd = fd;
        return true;
    }
    if (fd >= 0) {
        close(fd);
    } else if (errno != EMFILE && errno != ENFILE) {
        direct_give_up(d, strerror(errno));
    }
    d->writes = 0;
    return false;
}

/* What the kernel has not taken stays in the ring, and would go with the next one: so there is none. */
static bool direct_submit(struct direct *d, void *ctx)
{
    size_t bytes = (size_t)(d->to - d->from);
    struct io_uring_sqe *write = io_uring_get_sqe(&d->ring);
    ensure(write != NULL);
    io_uring_prep_write(write, d->own_fd, d->window, (unsigned)bytes, d->from);
    int taken = io_uring_submit(&d->ring);
    if (taken != 1) {
        direct_give_up(d, taken < 0 ? strerror(-taken) : "a write was not taken");
        return false;
    }
    d->flying = bytes;
    d->ctx = ctx;
    uv_ref((uv_handle_t *)&d->poll);
    return true;
}

bool direct_write(struct direct *d, int fd, const struct disk_write *req, uint64_t now_ms, void *ctx)
{
    if (d->flying > 0 || d->given_up) {
        ensure(d->flying == 0 || fd != d->fd); /* a file has one write at a time */
        return false;
    }
    bool fits = req->data.len > 0 && req->data.len <= DIRECT_BYTES_MAX;
    if (fd != d->fd || !fits) {
        direct_forget(d, d->fd);
    }
    if (!fits) {
        return false;
    }
    d->fd = fd;
    direct_follow(d, req, now_ms);
    bool is_whole = d->from % DIRECT_PAGE_BYTES == 0 && d->to % DIRECT_PAGE_BYTES == 0;
    return d->writes >= DIRECT_RUN_WRITES && is_whole && (d->own_fd >= 0 || direct_open(d)) &&
           direct_submit(d, ctx);
}

void direct_forget(struct direct *d, int fd)
{
    if (fd != d->fd) {
        return;
    }
    ensure(d->flying == 0);
    if (d->own_fd >= 0) {
        close(d->own_fd);
    }
    d->fd = -1;
    d->own_fd = -1;
    d->from = UINT64_MAX;
}

void direct_await(int dir, const char *name)
{
    int fd = openat(dir, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0) {
        return;
    }
    if (flock(fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK) {
        log_warn("event=journal_waits file=%s reason=\"it is locked, as by a write that the last process has "
                 "left under way\"",
                 name);
        while (flock(fd, LOCK_SH) < 0 && errno == EINTR) {
        }
    }
    close(fd);
}
