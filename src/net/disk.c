/* disk.c - base/disk.h over a directory, with system calls on libuv's thread pool.
 *
 * Names are opened relative to one descriptor of the directory, so that nobody can move it away underneath,
 * and symbolic links are not followed. A write is one job: the bytes, then fdatasync(); those of a busy
 * journal may do without the pool (direct.h). Files are made one after the other, which is all a journal asks
 * for and leaves the pool to the writes.
 *
 * What can go wrong: any failed write or sync is reported once and not tried again: after a failed fsync the
 * kernel may have dropped the pages and would call a second one a success. A file that could not be made
 * whole is removed again. A process that died between a new name and the sync of the directory leaves a name
 * that its successor sees and a power failure would take: so the directory is synced when it is opened. */
#include "net/net_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "net/direct.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define DISK_ZEROES     (1u << 20) /* written at a time when a file is made */
#define DISK_BACK_BYTES (1u << 20) /* of a created file: on their way to the disk before more is taken */

struct net_disk {
    struct disk disk; /* first */
    struct net *net;
    int dir;
    int access;        /* to its files: O_RDWR or O_RDONLY */
    bool counts_links; /* its file system does so for directories, not every one does */
    uint8_t *zeroes;
    struct direct *direct; /* NULL: all writes go to the pool */

    /* making: one at a time, the others wait in order, linked by their backend field */
    uv_work_t work;
    struct disk_make *making;
    struct disk_make *waiting;
    int make_errno; /* set by the pool */
};

struct net_file {
    struct disk_file file; /* first */
    struct net_disk *disk;
    int fd;
    uint64_t end;     /* of a created file: where the next byte goes, */
    uint64_t written; /* and up to where the kernel has written it back */
    bool created;
    bool counts_links; /* it had one when it was opened */
    uv_work_t work;
    struct disk_write *writing; /* NULL: none pending */
    int write_errno;            /* set by the pool */
    char name[];
};

static struct net_disk *disk_of(struct disk *disk)
{
    return CONTAINER(disk, struct net_disk, disk);
}

static struct net_file *disk_file_of(struct disk_file *file)
{
    return CONTAINER(file, struct net_file, file);
}

static dkv_err disk_error(const char *what, const char *name, int number)
{
    log_error("event=disk_failed call=%s file=%s reason=\"%s\"", what, name, strerror(number));
    dkv_err err = err_from_errno(number);
    return err == DKV_LOCKED ? DKV_IO : err; /* EACCES of a file is no lock */
}

/* As openat(). ThreadSanitizer hears of open(), but neither of openat() nor of libuv's close(), which is a
 * bare system call: a file that got the descriptor of a former socket would seem to be shared by loop and
 * pool. */
static int disk_openat(int dir, const char *name, int flags, mode_t mode)
{
#ifdef __SANITIZE_THREAD__
    char path[512];
    snprintf(path, sizeof path, "/proc/self/fd/%d/%s", dir, name);
    return open(path, flags, mode);
#else
    return openat(dir, name, flags, mode);
#endif
}

static dkv_err disk_list(struct disk *disk, struct buf *names)
{
    int fd = disk_openat(disk_of(disk)->dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    if (dir == NULL) {
        int number = errno;
        if (fd >= 0) {
            close(fd);
        }
        return disk_error("list", ".", number);
    }
    struct dirent *entry;
    while (errno = 0, (entry = readdir(dir)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            buf_put(names, slice_of(entry->d_name, strlen(entry->d_name) + 1));
        }
    }
    int number = errno;
    closedir(dir);
    if (number != 0) {
        return disk_error("list", ".", number);
    }
    return buf_ok(names) ? DKV_OK : DKV_NO_MEMORY;
}

/* It has a name, as far as can be told. Not fstat(): who was told the time of a file makes its next write
 * note a new one. */
static bool disk_is_linked(int fd)
{
    struct statx st;
    return statx(fd, "", AT_EMPTY_PATH, STATX_NLINK, &st) < 0 || st.stx_nlink > 0;
}

static dkv_err disk_open_regular(const struct net_disk *d, const char *name, int *out)
{
    /* O_NONBLOCK: a pipe put in the file's place must not hang the start. */
    int fd = disk_openat(d->dir, name, d->access | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0);
    if (fd < 0) {
        return errno == ENOENT ? DKV_NOT_FOUND : disk_error("open", name, errno);
    }
    struct stat st;
    int number = fstat(fd, &st) < 0 ? errno : S_ISREG(st.st_mode) ? 0 : EINVAL;
    if (number != 0) {
        close(fd);
        return disk_error("open", name, number);
    }
    *out = fd;
    return DKV_OK;
}

static const struct disk_ops disk_ops;

static struct net_file *disk_file_new(struct disk *disk, const char *name)
{
    size_t name_bytes = strlen(name) + 1;
    struct net_file *f = mem_zalloc(1, sizeof *f + name_bytes);
    if (f == NULL) {
        return NULL;
    }
    f->file.ops = &disk_ops;
    f->disk = disk_of(disk);
    f->work.data = f;
    memcpy(f->name, name, name_bytes);
    return f;
}

static dkv_err disk_open(struct disk *disk, const char *name, struct disk_file **out)
{
    struct net_file *f = disk_file_new(disk, name);
    if (f == NULL) {
        return DKV_NO_MEMORY;
    }
    dkv_err err = disk_open_regular(disk_of(disk), name, &f->fd);
    if (err != DKV_OK) {
        mem_free(f);
        return err;
    }
    f->counts_links = disk_is_linked(f->fd);
    *out = &f->file;
    return DKV_OK;
}

static dkv_err disk_size(struct disk_file *file, uint64_t *bytes)
{
    struct net_file *f = disk_file_of(file);
    struct stat st;
    if (fstat(f->fd, &st) < 0) {
        return disk_error("size", f->name, errno);
    }
    *bytes = (uint64_t)st.st_size;
    return DKV_OK;
}

static dkv_err disk_read(struct disk_file *file, uint64_t offset, void *into, size_t len, size_t *got)
{
    struct net_file *f = disk_file_of(file);
    *got = 0;
    while (*got < len) {
        ssize_t n = pread(f->fd, (uint8_t *)into + *got, len - *got, (off_t)(offset + *got));
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return disk_error("read", f->name, errno);
        }
        if (n == 0) {
            break;
        }
        *got += (size_t)n;
    }
    return DKV_OK;
}

static void disk_uncache(struct disk_file *file)
{
    (void)posix_fadvise(disk_file_of(file)->fd, 0, 0, POSIX_FADV_DONTNEED); /* advice: nothing to be done */
}

/* All of data, or the errno. In the pool. */
static int disk_pwrite_all(int fd, struct slice data, uint64_t offset)
{
    size_t done = 0;
    while (done < data.len) {
        ssize_t n = pwrite(fd, data.data + done, data.len - done, (off_t)(offset + done));
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            return n < 0 ? errno : EIO;
        }
        done += (size_t)n;
    }
    return 0;
}

/* The errno of a write that was made durable. Somebody may have removed the file: what is in it then ends
 * with this process. */
static int disk_check_written(const struct net_file *f)
{
    return f->counts_links && !disk_is_linked(f->fd) ? ENOENT : 0;
}

static void disk_end_write(struct net_file *f, int number)
{
    struct disk_write *req = f->writing;
    f->writing = NULL;
    req->cb(req, number == 0 ? DKV_OK : disk_error("write", f->name, number));
}

static void disk_on_write_work(uv_work_t *work)
{
    struct net_file *f = work->data;
    f->write_errno = disk_pwrite_all(f->fd, f->writing->data, f->writing->offset);
    if (f->write_errno == 0) {
        f->write_errno = fdatasync(f->fd) < 0 ? errno : disk_check_written(f);
    }
}

static void disk_on_write_done(uv_work_t *work, int status)
{
    (void)status; /* never canceled */
    struct net_file *f = work->data;
    disk_end_write(f, f->write_errno);
}

static void disk_write_by_pool(struct net_file *f)
{
    int rc = uv_queue_work(&f->disk->net->loop, &f->work, disk_on_write_work, disk_on_write_done);
    ensure(rc == 0);
}

static void disk_on_direct(void *ctx, int number)
{
    struct net_file *f = ctx;
    if (number == EAGAIN) {
        disk_write_by_pool(f);
    } else {
        disk_end_write(f, number == 0 ? disk_check_written(f) : number);
    }
}

static void disk_write(struct disk_file *file, struct disk_write *req)
{
    struct net_file *f = disk_file_of(file);
    struct net_disk *d = f->disk;
    ensure(f->writing == NULL);
    f->writing = req;
    if (d->direct == NULL || !direct_write(d->direct, f->fd, req, net_now_ms(d->net), f)) {
        disk_write_by_pool(f);
    }
}

/* Synced piece by piece: one sync of the whole file would make the writes of others to this disk wait behind
 * it, for 180 to 270 ms at 32 MiB. */
static int disk_fill(const struct net_disk *d, int fd, uint64_t bytes)
{
    for (uint64_t at = 0; at < bytes; at += DISK_ZEROES) {
        size_t n = bytes - at < DISK_ZEROES ? (size_t)(bytes - at) : DISK_ZEROES;
        int number = disk_pwrite_all(fd, slice_of(d->zeroes, n), at);
        if (number != 0) {
            return number;
        }
        if (fdatasync(fd) < 0) {
            return errno;
        }
    }
    return 0;
}

/* Looking first and renaming then is safe: the directory has one owner. */
static int disk_rename_made(const struct net_disk *d, const struct disk_make *req)
{
    struct stat st;
    if (fstatat(d->dir, req->name, &st, AT_SYMLINK_NOFOLLOW) == 0) {
        return EEXIST;
    }
    if (fstatat(d->dir, req->from, &st, AT_SYMLINK_NOFOLLOW) < 0) {
        return errno;
    }
    if (!S_ISREG(st.st_mode) || (uint64_t)st.st_size != req->bytes) {
        return EINVAL;
    }
    if (renameat(d->dir, req->from, d->dir, req->name) < 0 || fsync(d->dir) < 0) {
        return errno;
    }
    return 0;
}

/* Some file systems always say that they have no inode left. */
static bool disk_takes_no_file(int dir)
{
    int fd = openat(dir, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0) {
        return errno == ENOSPC;
    }
    close(fd);
    return false;
}

/* What the file system has, or the errno. One without a size, as ramfs, says that no block is free. */
static int disk_statvfs(int dir, struct disk_space *out)
{
    struct statvfs st;
    if (fstatvfs(dir, &st) < 0) {
        return errno;
    }
    bool lacks_inodes = st.f_files > 0 && st.f_favail == 0 && disk_takes_no_file(dir);
    uint64_t total = (uint64_t)st.f_blocks * st.f_frsize;
    uint64_t room = total == 0 ? UINT64_MAX : (uint64_t)st.f_bavail * st.f_frsize;
    *out = (struct disk_space){.free = lacks_inodes ? 0 : room, .total = total};
    return 0;
}

/* Room is looked for first: a file that does not fit would take the last of it from others, for a while. */
static int disk_make_file(const struct net_disk *d, const struct disk_make *req)
{
    struct disk_space space = {0};
    if (disk_statvfs(d->dir, &space) == 0 && space.free < req->bytes) {
        return ENOSPC;
    }
    int fd = disk_openat(d->dir, req->name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        return errno;
    }
    int number = disk_fill(d, fd, req->bytes);
    if (d->direct != NULL) { /* to write past cached pages the kernel needs a thread of its own */
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    }
    close(fd);
    if (number == 0 && fsync(d->dir) < 0) {
        number = errno;
    }
    if (number != 0) {
        (void)unlinkat(d->dir, req->name, 0);
    }
    return number;
}

static void disk_on_make_work(uv_work_t *work)
{
    struct net_disk *d = work->data;
    const struct disk_make *req = d->making;
    d->make_errno = req->from != NULL ? disk_rename_made(d, req) : disk_make_file(d, req);
}

static void disk_on_make_done(uv_work_t *work, int status);

static void disk_make_next(struct net_disk *d)
{
    d->making = d->waiting;
    if (d->making != NULL) {
        d->waiting = d->making->backend;
        int rc = uv_queue_work(&d->net->loop, &d->work, disk_on_make_work, disk_on_make_done);
        ensure(rc == 0);
    }
}

static void disk_on_make_done(uv_work_t *work, int status)
{
    (void)status; /* never canceled */
    struct net_disk *d = work->data;
    struct disk_make *req = d->making;
    dkv_err err = err_from_errno(d->make_errno);
    if (err != DKV_OK && err != DKV_NO_SPACE) { /* of that the caller says what comes of it */
        err = disk_error("make", req->name, d->make_errno);
    }
    disk_make_next(d);
    req->cb(req, err); /* last: the callee may close the disk when nothing is pending */
}

static void disk_make(struct disk *disk, struct disk_make *req)
{
    struct net_disk *d = disk_of(disk);
    struct disk_make **end = &d->waiting;
    while (*end != NULL) { /* linear; a journal has one or two waiting */
        end = (struct disk_make **)&(*end)->backend;
    }
    req->backend = NULL;
    *end = req;
    if (d->making == NULL) {
        disk_make_next(d);
    }
}

static dkv_err disk_remove(struct disk *disk, const char *name)
{
    struct net_disk *d = disk_of(disk);
    if (unlinkat(d->dir, name, 0) < 0) {
        return errno == ENOENT ? DKV_NOT_FOUND : disk_error("remove", name, errno);
    }
    return fsync(d->dir) < 0 ? disk_error("remove", name, errno) : DKV_OK;
}

/* What had the name goes first: it may be something that must not be written through, as a link. */
static dkv_err disk_create(struct disk *disk, const char *name, struct disk_file **out)
{
    struct net_file *f = disk_file_new(disk, name);
    if (f == NULL) {
        return DKV_NO_MEMORY;
    }
    int dir = f->disk->dir;
    bool clear = unlinkat(dir, name, 0) == 0 || errno == ENOENT;
    f->fd = clear ? disk_openat(dir, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600) : -1;
    if (f->fd < 0) {
        dkv_err err = disk_error("create", name, errno);
        mem_free(f);
        return err;
    }
    f->created = true;
    *out = &f->file;
    return DKV_OK;
}

/* Have what was appended written back, piece by piece: all of it at the end made a journal's write to the
 * same disk wait for up to 95 ms at 300 MB (this: 35), and a sync of each piece made one in a hundred wait
 * 3.6 ms (this: 0.6; test/bench/pause.c). It makes nothing durable: disk_publish() does, also where the
 * kernel has no such call. Any other error may be that of a write, which is told only once. */
static int disk_write_back(struct net_file *f)
{
    const unsigned all = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    if (sync_file_range(f->fd, (off_t)f->written, (off_t)(f->end - f->written), all) < 0 && errno != ENOSYS) {
        return errno;
    }
    f->written = f->end;
    return 0;
}

static dkv_err disk_append(struct disk_file *file, struct slice data)
{
    struct net_file *f = disk_file_of(file);
    ensure(f->created);
    int number = disk_pwrite_all(f->fd, data, f->end);
    f->end += data.len;
    if (number == 0 && f->end - f->written >= DISK_BACK_BYTES) {
        number = disk_write_back(f);
    }
    return number == 0 ? DKV_OK : disk_error("append", f->name, number);
}

static dkv_err disk_publish(struct disk_file *file, const char *to)
{
    struct net_file *f = disk_file_of(file);
    ensure(f->created);
    f->created = false;
    int dir = f->disk->dir;
    if (fdatasync(f->fd) < 0 || renameat(dir, f->name, dir, to) < 0 || fsync(dir) < 0) {
        return disk_error("publish", to, errno);
    }
    return DKV_OK;
}

static dkv_err disk_space(struct disk *disk, struct disk_space *out)
{
    const struct net_disk *d = disk_of(disk);
    if (d->counts_links && !disk_is_linked(d->dir)) {
        return DKV_NOT_FOUND;
    }
    int number = disk_statvfs(d->dir, out);
    return number == 0 ? DKV_OK : disk_error("space", ".", number);
}

static void disk_close_file(struct disk_file *file)
{
    struct net_file *f = disk_file_of(file);
    ensure(f->writing == NULL);
    if (f->disk->direct != NULL) {
        direct_forget(f->disk->direct, f->fd);
    }
    close(f->fd);
    mem_free(f);
}

static const struct disk_ops disk_ops = {
    .list = disk_list,
    .open = disk_open,
    .size = disk_size,
    .read = disk_read,
    .uncache = disk_uncache,
    .write = disk_write,
    .make = disk_make,
    .remove = disk_remove,
    .create = disk_create,
    .append = disk_append,
    .publish = disk_publish,
    .space = disk_space,
    .close = disk_close_file,
};

/* Below 0: why says what failed. */
static int disk_open_dir(const char *path, struct buf *why)
{
    int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) {
        buf_printf(why, "cannot open the directory %s: %s", path, strerror(errno));
    }
    return dir;
}

/* The same, made if missing, with its name and those in it durable. */
static int disk_make_dir(const char *path, struct buf *why)
{
    if (mkdir(path, 0700) != 0 && errno != EEXIST) {
        buf_printf(why, "cannot make the directory %s: %s", path, strerror(errno));
        return -1;
    }
    int dir = disk_open_dir(path, why);
    if (dir < 0) {
        return -1;
    }
    /* Whoever made it may have ended before this. The parent may be closed to us, read-only, or know no
     * syncs. */
    int parent = openat(dir, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool durable = parent < 0 ? syncfs(dir) == 0 : fsync(parent) == 0 || errno == EROFS || errno == EINVAL;
    durable = durable && fsync(dir) == 0;
    if (!durable) {
        buf_printf(why, "cannot make the names of %s durable: %s", path, strerror(errno));
    }
    if (parent >= 0) {
        close(parent);
    }
    if (!durable) {
        close(dir);
        return -1;
    }
    return dir;
}

dkv_err net_sync_directory(const char *path, struct buf *why)
{
    int dir = disk_make_dir(path, why);
    if (dir < 0) {
        return DKV_IO;
    }
    close(dir);
    return DKV_OK;
}

static dkv_err disk_new(struct net *n, const char *path, int access, struct disk **out, struct buf *why)
{
    struct net_disk *d = mem_zalloc(1, sizeof *d);
    if (d == NULL) {
        return DKV_NO_MEMORY;
    }
    d->disk = (struct disk){.ops = &disk_ops, .page_bytes = (size_t)sysconf(_SC_PAGESIZE)};
    d->net = n;
    d->access = access;
    d->work.data = d;
    d->zeroes = mem_zalloc(1, DISK_ZEROES);
    d->dir = d->zeroes == NULL    ? -1
             : access == O_RDONLY ? disk_open_dir(path, why)
                                  : disk_make_dir(path, why);
    if (d->dir < 0) {
        dkv_err err = d->zeroes == NULL ? DKV_NO_MEMORY : DKV_IO;
        mem_free(d->zeroes);
        mem_free(d);
        return err;
    }
    d->counts_links = disk_is_linked(d->dir);
    *out = &d->disk;
    return DKV_OK;
}

dkv_err net_disk_open(struct net *n, const char *path, struct disk **out, struct buf *why)
{
    return disk_new(n, path, O_RDWR, out, why);
}

dkv_err net_disk_open_to_read(struct net *n, const char *path, struct disk **out, struct buf *why)
{
    return disk_new(n, path, O_RDONLY, out, why);
}

dkv_err net_disk_open_journal(struct net *n, const char *path, bool uring, struct disk **out, struct buf *why)
{
    struct buf names = {0};
    dkv_err err = net_disk_open(n, path, out, why);
    if (err != DKV_OK) {
        return err;
    }
    struct net_disk *d = disk_of(*out);
    err = disk_list(*out, &names);
    for (size_t at = 0; err == DKV_OK && at < names.len; at += strlen((const char *)names.data + at) + 1) {
        direct_await(d->dir, (const char *)names.data + at);
    }
    buf_fini(&names);
    if (err != DKV_OK) {
        buf_printf(why, "cannot list the directory %s: %s", path, err_text(err));
        net_disk_close(*out);
        *out = NULL;
        return err;
    }
    const char *reason = "it is switched off";
    d->direct = uring ? direct_new(&n->loop, d->dir, disk_on_direct, &reason) : NULL;
    if (d->direct == NULL) {
        log_info("event=io_uring_unused reason=\"%s\"", reason);
    }
    return DKV_OK;
}

void net_disk_close(struct disk *disk)
{
    struct net_disk *d = disk_of(disk);
    ensure(d->making == NULL);
    direct_close(d->direct);
    close(d->dir);
    mem_free(d->zeroes);
    mem_free(d);
}
