/* entrylog.h - the entries of one group in memory, in chunks that never move.
 *
 * Entries are copied in; their data lies in one block per append and chunk, which is freed with the last of
 * them.
 *
 * Of entries that nobody needs any more the log may keep term and type alone: it is stripped up to there. */
#ifndef DKV_REPL_ENTRYLOG_H
#define DKV_REPL_ENTRYLOG_H

#include "base/err.h"
#include "proto/entry.h"

struct entrylog_chunk;

/* All zero is a valid empty log that begins at 1. All but the numbers is private. */
struct entrylog {
    struct entrylog_chunk **chunks; /* the first is the one that holds, or will hold, base + 1 */
    size_t chunks_n;
    size_t chunks_cap;
    uint64_t base;     /* the index before the first entry */
    uint64_t stripped; /* up to here only configurations have their data; it may be below base */
    uint64_t last;     /* index of the last entry; base: empty */
    uint64_t bytes;    /* about what all of it takes that is not stripped */
    uint64_t shed;     /* about what the rest took */
};

/* Free all entries; the log is empty again. */
void entrylog_fini(struct entrylog *log);

/* Copy n entries behind the last. DKV_NO_MEMORY: the log is as before. */
dkv_err entrylog_append(struct entrylog *log, const struct entry *entries, size_t n) MUST_CHECK;

/* Forget from (above base and what is stripped) and everything after it; from above last + 1 is a bug. */
void entrylog_cut(struct entrylog *log, uint64_t from);

/* Forget everything up to base (at most last); no less than what was forgotten before. */
void entrylog_forget(struct entrylog *log, uint64_t base);

/* Let go of the data of all commands up to that index (at most last). */
void entrylog_strip(struct entrylog *log, uint64_t to);

/* The first index that is neither forgotten nor stripped; last + 1: there is none. */
uint64_t entrylog_whole_from(const struct entrylog *log);

/* Forget everything; the next entry is base + 1. */
void entrylog_restart(struct entrylog *log, uint64_t base);

/* NULL: not in the log. Valid until it is cut or forgotten. */
const struct entry *entrylog_at(const struct entrylog *log, uint64_t index);

/* The entries from first on that lie side by side in memory, at most max; *n says how many (0: none). */
const struct entry *entrylog_run(const struct entrylog *log, uint64_t first, size_t max, size_t *n);

#endif
