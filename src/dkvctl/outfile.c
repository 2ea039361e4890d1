/* outfile.c - see outfile.h. */
#include "dkvctl/outfile.h"

#include "base/buf.h"
#include "base/text.h"
#include "dkvctl/output.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define OUTFILE_WAITING_MAX (8u << 20)

static int outfile_refuse(struct outfile *f)
{
    int number = errno;
    struct buf shown = {0};
    text_escape(slice_str(strcmp(f->path, "-") == 0 ? "standard output" : f->path), 200, &shown);
    f->reader_left = number == EPIPE;
    if (f->published) {
        out_error("%s: %s is whole, but a power failure may still take it: %s", f->what, buf_text(&shown),
                  strerror(number));
    } else if (!f->reader_left) {
        out_error("%s: cannot write %s: %s", f->what, buf_text(&shown), strerror(number));
    }
    buf_fini(&shown);
    return 1;
}

/* The folder of the file; -1: errno says why. */
static int outfile_folder(const struct outfile *f, int flags, mode_t mode)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s", f->target);
    return open(dirname(path), flags | O_CLOEXEC, mode);
}

/* Where a file without a name is found by linkat(). */
static void outfile_link(int fd, char path[32])
{
    snprintf(path, 32, "/proc/self/fd/%d", fd);
}

/* A file that has no name yet, or only that of a part. */
static int outfile_make(struct outfile *f, mode_t mode)
{
    char link[32];
    int fd = outfile_folder(f, O_TMPFILE | O_WRONLY, mode);
    outfile_link(fd, link);
    if (fd >= 0 && access(link, F_OK) == 0) {
        return fd;
    }
    if (fd >= 0) {
        close(fd);
    }
    fd = open(f->fresh, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    f->named = fd >= 0;
    return fd;
}

/* What is there under the name; false: errno says why nothing is known. A link to a file stays, and the file
 * is what is replaced. */
static bool outfile_look(struct outfile *f, struct stat *st)
{
    snprintf(f->target, sizeof f->target, "%s", f->path);
    if (lstat(f->path, st) != 0) {
        return false;
    }
    char real[PATH_MAX];
    if (!S_ISLNK(st->st_mode)) {
        return true;
    }
    if (realpath(f->path, real) == NULL || lstat(real, st) != 0) {
        return errno == ENOENT; /* the link is all there is */
    }
    memcpy(f->target, real, sizeof real);
    return true;
}

/* The open descriptor that a name stands for, as in a shell; -1: none. */
static int outfile_descriptor(const char *path)
{
    static const char *const folders[] = {"/dev/fd/", "/proc/self/fd/"};
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++) {
        uint64_t fd;
        size_t n = strlen(folders[i]);
        if (strncmp(path, folders[i], n) == 0 && text_parse_u64(slice_str(path + n), &fd) == DKV_OK &&
            fd <= INT_MAX) {
            return (int)fd;
        }
    }
    return strcmp(path, "/dev/stdout") == 0   ? STDOUT_FILENO
           : strcmp(path, "/dev/stderr") == 0 ? STDERR_FILENO
                                              : -1;
}

static int outfile_take(struct outfile *f, int fd)
{
    f->out = fd < 0 ? NULL : fdopen(fd, "w");
    return f->out == NULL ? outfile_refuse(f) : 0;
}

/* Those of the file that it replaces, as far as this user and the file system can give them. */
static void outfile_keep_rights(int fd, const struct stat *old)
{
    bool is_owned = fchown(fd, old->st_uid, old->st_gid) == 0 || fchown(fd, (uid_t)-1, old->st_gid) == 0;
    (void)is_owned;
    (void)fchmod(fd, old->st_mode & 0777);
}

int outfile_open(struct outfile *f)
{
    struct stat st;
    if (strcmp(f->path, "-") == 0) {
        f->out = stdout;
        return 0;
    }
    int given = outfile_descriptor(f->path);
    if (given >= 0) { /* the file behind it is the caller's, who may append to it */
        return outfile_take(f, fcntl(given, F_DUPFD_CLOEXEC, 0));
    }
    bool there = outfile_look(f, &st);
    if (!there && errno != ENOENT) {
        return outfile_refuse(f);
    }
    bool in_place = there && !S_ISREG(st.st_mode);
    unsigned tag = 0; /* not the pid, which is 1 in every container */
    if (getrandom(&tag, sizeof tag, 0) < 0) {
        return outfile_refuse(f);
    }
    int len = snprintf(f->fresh, sizeof f->fresh, "%s.%08x.part", f->target, tag);
    if (len >= (int)sizeof f->fresh || in_place) {
        f->fresh[0] = '\0';
    }
    if (len >= (int)sizeof f->fresh) {
        errno = ENAMETOOLONG;
        return outfile_refuse(f);
    }
    mode_t mode = there ? st.st_mode & 0777 : f->mode;
    int fd = in_place ? open(f->path, O_WRONLY | O_TRUNC | O_CLOEXEC) : outfile_make(f, mode);
    if (fd >= 0 && there && !in_place) {
        outfile_keep_rights(fd, &st);
    }
    return outfile_take(f, fd);
}

/* The disk begins with what there is. Else the sync at the end would have all of it at once, and whatever
 * else writes to this disk, a node perhaps, would wait so long. It is no promise, and what cannot do it does
 * not matter. */
static void outfile_start_disk(struct outfile *f, size_t bytes)
{
    f->waiting += bytes;
    if (f->fresh[0] != '\0' && f->waiting >= OUTFILE_WAITING_MAX) {
        (void)sync_file_range(fileno(f->out), 0, 0, SYNC_FILE_RANGE_WRITE);
        f->waiting = 0;
    }
}

int outfile_write(struct outfile *f, struct slice bytes)
{
    if (fwrite(bytes.data, 1, bytes.len, f->out) != bytes.len) {
        return outfile_refuse(f);
    }
    outfile_start_disk(f, bytes.len);
    return 0;
}

int outfile_flush(struct outfile *f)
{
    return fflush(f->out) == 0 ? 0 : outfile_refuse(f);
}

/* The name takes effect with the folder's sync, or, if that may not be read, with its file system's. Some
 * know no such sync. */
static bool outfile_sync_folder(const struct outfile *f)
{
    int fd = outfile_folder(f, O_RDONLY | O_DIRECTORY, 0);
    bool synced = fd >= 0 ? fsync(fd) == 0 || errno == EINVAL : syncfs(fileno(f->out)) == 0;
    int number = errno;
    if (fd >= 0) {
        close(fd);
    }
    errno = number;
    return synced;
}

static bool outfile_publish(struct outfile *f)
{
    char link[32];
    outfile_link(fileno(f->out), link);
    if (fsync(fileno(f->out)) != 0) {
        return false;
    }
    f->named = f->named || linkat(AT_FDCWD, link, AT_FDCWD, f->fresh, AT_SYMLINK_FOLLOW) == 0;
    if (!f->named || rename(f->fresh, f->target) != 0) {
        return false;
    }
    f->named = false;
    f->published = true;
    return outfile_sync_folder(f);
}

int outfile_finish(struct outfile *f)
{
    bool whole = fflush(f->out) == 0 && !ferror(f->out);
    whole = whole && (f->fresh[0] == '\0' || outfile_publish(f));
    return whole ? 0 : outfile_refuse(f);
}

void outfile_close(struct outfile *f)
{
    if (f->out != NULL && f->out != stdout) {
        (void)fclose(f->out); /* what it held is on disk, or told as lost */
    }
    if (f->named) {
        unlink(f->fresh);
    }
}

const char *outfile_what_is_left(const struct outfile *f)
{
    if (f->out == NULL || f->reader_left || f->published) {
        return NULL;
    }
    return f->fresh[0] != '\0' ? "the file is as it was" : "what was written is not whole";
}
