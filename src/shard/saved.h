/* saved.h - what the journal knows of one group, as it is replayed, until its replica starts.
 *
 * The journal lets go of what a snapshot stands for, so the first entry found may be any; what is not allowed
 * is a gap, or a log that begins behind its snapshot (saved_check). */
#ifndef DKV_SHARD_SAVED_H
#define DKV_SHARD_SAVED_H

#include "repl/group.h"
#include "shard/image.h"
#include "shard/snapshot_wire.h"
#include "wal/journal.h"

/* All zero: a group that never was. */
struct saved {
    uint64_t replica; /* whose log it is; 0: not said */
    uint64_t term;
    uint64_t vote;
    uint64_t commit;
    struct journal_mark mark; /* index 0: none */
    uint64_t first;           /* index of the first entry, if there is one */
    struct entry *entries;    /* data owned */
    size_t n;
    size_t cap;

    /* From the file the mark names, by snapshots_load(). */
    struct group_snapshot snapshot;
    uint8_t words[SNAPSHOT_WORDS_BYTES]; /* what snapshot.file points to */
    struct image image;                  /* owned until a replica takes it */
};

/* Free what is owned; all zero again. */
void saved_fini(struct saved *s);

/* What a replay of the journal fills. */
struct saved_groups {
    void *ctx;
    struct saved *(*find)(void *ctx, uint32_t group); /* NULL: not one of these */
    dkv_err other;                                    /* what a record of another group comes to */
    size_t trailing_bytes; /* of each group's entries before its snapshot about so many are kept */
    dkv_err (*note)(void *ctx, uint32_t key, struct slice value); /* as in struct journal_replay, or NULL */
};

/* Each record goes to the group it is of; DKV_CORRUPT: no journal of ours says that. Points to g, which must
 * outlive the replay. */
struct journal_replay saved_replay(struct saved_groups *g);

/* After the replay: entries follow the snapshot without a gap. DKV_CORRUPT. */
dkv_err saved_check(const struct saved *s) MUST_CHECK;

/* For group_new(); points into s. */
void saved_as_group(const struct saved *s, struct group_saved *out);

#endif
