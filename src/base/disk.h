/* disk.h - the file seam: what wal asks of a directory of files.
 *
 * net/disk.c keeps it with system calls on the thread pool, the simulator with memory that forgets what was
 * not synced. Whatever blocks is for start-up and for jobs (base/jobs.h), also several at a time, but each
 * file is one caller's; writing and making never block the loop.
 *
 * Contract of the asynchronous calls: the callback fires exactly once, from the loop, after the call has
 * returned. A failed write or sync is final: the owner ends the process (never a retry after fsync). So is a
 * failed making, but for DKV_NO_SPACE of a new file: nothing of that is left, and it may be made again. */
#ifndef DKV_BASE_DISK_H
#define DKV_BASE_DISK_H

#include "base/err.h"
#include "base/slice.h"

struct disk;
struct disk_file;
struct disk_write;
struct disk_make;
struct buf;

typedef void (*disk_write_cb)(struct disk_write *req, dkv_err err);
typedef void (*disk_make_cb)(struct disk_make *req, dkv_err err);

/* Write data at offset and make it durable. */
struct disk_write {
    uint64_t offset;   /* in: bytes from the file's begin */
    struct slice data; /* in: kept alive and unchanged by the caller until cb */
    disk_write_cb cb;  /* in */
};

/* Make a file of zeroes, written through once, and make it and its name durable. Or, with from, give that
 * file, which is of the same size and open nowhere, the new name durably: its content stays. */
struct disk_make {
    const char *name; /* in: kept alive by the caller until cb */
    const char *from; /* in: likewise; NULL: a new file */
    uint64_t bytes;   /* in */
    disk_make_cb cb;  /* in */
    void *backend;    /* private to the implementation */
};

struct disk_space {
    uint64_t free;  /* bytes that this process may still write to a new file; UINT64_MAX: no limit is known */
    uint64_t total; /* of the file system; 0: it does not tell */
};

struct disk_ops {
    /* The names in the directory, each followed by a NUL, unordered. Blocks. */
    dkv_err (*list)(struct disk *disk, struct buf *names);
    /* Open an existing file for reading and writing. DKV_NOT_FOUND: there is none. Blocks. */
    dkv_err (*open)(struct disk *disk, const char *name, struct disk_file **out);
    /* Length in bytes. Blocks. */
    dkv_err (*size)(struct disk_file *file, uint64_t *bytes);
    /* Read up to len bytes at offset; *got is short only at the end of the file. Blocks. */
    dkv_err (*read)(struct disk_file *file, uint64_t offset, void *into, size_t len, size_t *got);
    /* Let go of cached copies of what is durable, so that the next read shows what the disk has. A file
     * system may ignore it. Blocks. */
    void (*uncache)(struct disk_file *file);
    /* At most one write per file is pending at a time. It fails if the file was removed. */
    void (*write)(struct disk_file *file, struct disk_write *req);
    /* The name must not exist yet. */
    void (*make)(struct disk *disk, struct disk_make *req);
    /* Remove a file and make that durable; whoever has it open can still read it. Blocks. */
    dkv_err (*remove)(struct disk *disk, const char *name);
    /* An empty file of that name, whatever was there before. Blocks. Nothing of it is durable before
     * publish() has returned DKV_OK. */
    dkv_err (*create)(struct disk *disk, const char *name, struct disk_file **out);
    /* Write behind the last byte of a created file. Blocks. A failure is final for this file. */
    dkv_err (*append)(struct disk_file *file, struct slice data);
    /* Make all of a created file durable, and then its name, which becomes to: in one step, in place of what
     * had that name. Blocks. The file stays open. */
    dkv_err (*publish)(struct disk_file *file, const char *to);
    /* What the file system of the directory has. DKV_NOT_FOUND: the directory was removed. Blocks. */
    dkv_err (*space)(struct disk *disk, struct disk_space *out);
    /* No write may be pending. */
    void (*close)(struct disk_file *file);
};

/* Implementations embed these as their first member. */
struct disk {
    const struct disk_ops *ops;
    size_t page_bytes; /* who writes a part of such a page may have to wait until it is read; 0: never */
};

struct disk_file {
    const struct disk_ops *ops;
};

#endif
