/* outfile.h - what a command writes into FILE or to standard output. Under its name a file is whole or not
 * there.
 *
 * What is written has no name until outfile_finish(): when the command fails, is interrupted or killed, what
 * was under the name stays as it was, and nothing is left beside it. (A file system that cannot do that gets
 * a file FILE.RANDOM.part, which a killed process leaves behind.) A device or pipe is written in place; a
 * link that leads nowhere is refused. */
#ifndef DKV_DKVCTL_OUTFILE_H
#define DKV_DKVCTL_OUTFILE_H

#include "base/slice.h"

#include <limits.h>
#include <stdio.h>
#include <sys/types.h>

struct outfile {
    const char *what;      /* in: the command, for messages */
    const char *path;      /* in: "-": standard output */
    mode_t mode;           /* in: of a new file, before the umask; one that is replaced keeps its own */
    FILE *out;             /* private, as what follows */
    char target[PATH_MAX]; /* path, or where it leads if it is a link to a file */
    char fresh[PATH_MAX];  /* its name until it is whole; empty: it is written in place */
    bool named;            /* it has that name already */
    bool published;        /* it is whole, and has the name of the target */
    bool reader_left;      /* of standard output; that is no news, and nothing was said */
    size_t waiting;        /* bytes that the disk was not asked for yet */
};

/* What fails is said, unless the reader of standard output went away; they return the exit code. Close it in
 * any case. */
int outfile_open(struct outfile *f);
int outfile_write(struct outfile *f, struct slice bytes);
int outfile_flush(struct outfile *f);  /* to the kernel */
int outfile_finish(struct outfile *f); /* all of it durable, then the name */
void outfile_close(struct outfile *f);

/* For a command that has failed: what is under the name now, as words. NULL: there is no more to say. */
const char *outfile_what_is_left(const struct outfile *f);

#endif
