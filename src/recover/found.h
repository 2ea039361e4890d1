/* found.h - what one data directory has: whose it is, its map, and how far each group's log goes.
 *
 * A damaged journal is read up to the damage, as by point-in-time recovery: that is what the journal once
 * was, like an older copy. Behind a hole nothing is trusted, for what is missing may have voided entries.
 * Snapshots stand in for what they cover, also if their marks are not reached; and a log that is there from
 * its first entry stands in for a snapshot that is lost.
 *
 * For directories that no dkvd uses. Nothing is written, made or removed. Blocks. */
#ifndef DKV_RECOVER_FOUND_H
#define DKV_RECOVER_FOUND_H

#include "base/buf.h"
#include "base/disk.h"
#include "base/err.h"
#include "repl/members.h"
#include "wal/journal.h"

struct map;

#define FOUND_NOTE_VOTING 0u /* key of the journal's note that the node votes (PROTOCOL.md, Notes) */

/* The log of one group, with the snapshot it follows. All zero: no replica of the group ever wrote here. */
struct found_log {
    uint64_t replica;  /* whose log it is, if the journal says so; 0: the one of the first map */
    uint64_t last;     /* index of the last entry; 0: there is no log */
    uint64_t term;     /* its term */
    uint64_t commit;   /* known committed then */
    uint64_t snapshot; /* the snapshot stands for entries up to here; 0: there is none */
    bool in_doubt;  /* the state here was in quarantine (shard/drift.h): the log counts, the snapshot may be
                     * wrong */
    dkv_err usable; /* DKV_OK, or what is wrong with the snapshot's file: DKV_NOT_FOUND, DKV_CORRUPT,
                     * DKV_UNSUPPORTED */
    struct members members;   /* the latest configuration in the log; none: it is not known */
    struct journal_mark mark; /* index and term of the snapshot */
    uint64_t first;           /* private: index of the first entry in the journal; 0: none */
    struct buf runs;          /* private: struct found_run */
    struct buf changes;       /* private: struct found_change */
};

/* By which directory another node is known here (shard/join.h). All zero: by none. */
struct found_peer {
    uint32_t life;
    uint8_t incarnation[INCARNATION_BYTES]; /* all zero, with a life: it had lost what it had acknowledged */
};

struct found {
    uint64_t cluster; /* cluster id */
    uint32_t node;
    uint32_t life; /* in which the node votes with this directory; 0: it never began to */
    uint8_t incarnation[INCARNATION_BYTES];
    bool headless;            /* no segment tells whose it is: its incarnation is not known */
    bool overtaken;           /* a snapshot's file is newer than the journal, which may be an older copy */
    bool lacks_snapshot;      /* a file that the journal names cannot be used, so the node does not start */
    struct buf damage;        /* owned; what is wrong with the journal, in one line; empty: nothing */
    struct found_peer *peers; /* owned; one for each node of the map, by id - 1 */
    struct map *map;          /* owned */
    struct found_log *logs;   /* owned; one for each group of the map, by id */
};

struct found_source {
    struct disk *journal; /* borrowed: the folder journal */
    struct disk *files;   /* borrowed: the folder snapshots, with the file map */
    struct slice name;    /* borrowed: of the node that it is said to be of; empty: it has to tell */
};

/* A damaged journal is no error, nor is a snapshot's file that cannot be used: damage and usable say it.
 * DKV_NOT_FOUND: no map, or no journal and no name to tell which of its nodes this is; DKV_CORRUPT: the map
 * is damaged or of another cluster, or no segment's header and no name tells the node; DKV_CONFIG: the name
 * is wrong; DKV_UNSUPPORTED: of a newer version; DKV_LOCKED: the segments have several owners; DKV_IO;
 * DKV_NO_MEMORY. why says it in one line. Finish it in any case. */
dkv_err found_read(const struct found_source *from, struct found *out, struct buf *why) MUST_CHECK;

static inline bool found_is_damaged(const struct found *f)
{
    return f->damage.len > 0;
}

/* Is what a read ends with the files' own fault, so that no more can be had of them? */
static inline bool found_means_damage(dkv_err err)
{
    return err == DKV_CORRUPT || err == DKV_NOT_FOUND;
}

void found_fini(struct found *f); /* all zero is fine */

#endif
