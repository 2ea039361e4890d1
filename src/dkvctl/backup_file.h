/* backup_file.h - the file of a backup (backup/archive.h), read and shown. */
#ifndef DKV_DKVCTL_BACKUP_FILE_H
#define DKV_DKVCTL_BACKUP_FILE_H

#include "backup/archive.h"

struct ctl;

struct backup_file {
    struct ctl *ctl;
    const char *what; /* the command, for messages */
    const char *path; /* "-": standard input */
    int fd;           /* -1: not open */
};

/* What is wrong is said; they return the exit code: CTL_EXIT_CHECK for a file that is no whole backup. Close
 * it in any case. */
int backup_file_open(struct backup_file *f);

/* Read it to its end: the first time from where it is, with a progress line, later from its beginning. */
int backup_file_read(struct backup_file *f, struct archive_reader *r, bool first);
void backup_file_close(struct backup_file *f);

uint64_t backup_keys(const struct archive_info *info);  /* of all shards */
uint64_t backup_bytes(const struct archive_info *info); /* the same */

/* The manifest, as data. */
void backup_print(const struct ctl *ctl, const struct archive_info *info);

#endif
