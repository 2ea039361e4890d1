/* journal_internal.h - a journal's state, shared by journal_put.c (what goes into it) and journal.c (how that
 * gets to the disk). */
#ifndef DKV_WAL_JOURNAL_INTERNAL_H
#define DKV_WAL_JOURNAL_INTERNAL_H

#include "base/jobs.h"
#include "wal/gather.h"
#include "wal/journal.h"
#include "wal/keep.h"
#include "wal/segment.h"
#include "wal/spare.h"

enum journal_state {
    JOURNAL_READ,     /* opened */
    JOURNAL_STARTING, /* journal_start was called, its callback has not fired */
    JOURNAL_RUNNING,
    JOURNAL_FAILED
};
#define JOURNAL_STATES 4

struct journal {
    struct journal_config config;
    struct segment_owner owner;
    uint32_t seed; /* of checksums */
    bool is_new;
    enum journal_state state;
    dkv_err failure; /* why FAILED */

    struct disk_file *file; /* the segment being written; NULL: the first is yet to be made */
    uint64_t generation;    /* its */
    uint64_t bytes;         /* its */
    uint64_t offset;        /* where the next batch goes in it */
    struct keep keep;       /* what is needed of what was put */
    uint64_t reserve_bytes; /* journal_set_reserve() */
    struct job removal;     /* of a segment that nobody needs, */
    bool removing;          /* under way */
    char removed[SEGMENT_NAME_BYTES];
    dkv_err removal_err;
    struct spare spare;
    bool crowded;          /* the disk had no room for a spare when one was last made, */
    uint64_t try_spare_ms; /* which is tried again then; 0: from SPARE_RETRY_MS after the next turn on */
    struct segment_header found;  /* a spare found at start-up */
    struct disk_file *found_file; /* it, until adopted; NULL: none */

    struct gather gather;
    struct gathered *flying; /* the batch being written; NULL: none */
    struct disk_write write; /* of the batch, the mend or a seal */
    bool writing;            /* write is in the seam, */
    uint64_t write_us;       /* when it began, */
    uint64_t write_ms;       /* by the clock of the turns, */
    uint64_t writes;         /* as many as there were so far, it included */
    uint64_t claim;          /* synced_through of what is being written */
    struct buf mend;         /* what journal_start writes again, until it has */
    uint64_t mend_at;
    struct buf seal;

    uint64_t durable; /* highest durable batch */
    uint64_t content; /* highest durable batch that holds more than marks */
    uint64_t vouched; /* highest batch that a durable one calls durable */
    bool turned;      /* a turn has ended since something was put into the open batch */
    uint64_t turn_ms; /* when the last one ended */
    uint64_t marks_due_ms;
    struct journal_stats stats;

    journal_cb start_cb;
    unsigned calling; /* > 0: inside a callback that will return to us, so not to be freed */
    bool closing;
    journal_cb close_cb;
    void *close_ctx;
};

/* After each record, put or not: the number of the batch it is in. */
uint64_t journal_end_put(struct journal *j);

#endif
