/* journal_put.c - records on their way into the journal: each is encoded into the open batch (gather.h), and
 * noted as needed (keep.h). Nothing here touches the disk. */
#include "wal/journal_internal.h"

#include "base/limits.h"
#include "wal/batch.h"
#include "wal/record.h"

/* Where to put a record; NULL: nowhere, for memory ran out or the journal is closing. */
static struct buf *journal_room(struct journal *j, enum record_kind kind, size_t data_len)
{
    return j->closing ? NULL : gather_room(&j->gather, record_bytes(kind, data_len));
}

uint64_t journal_end_put(struct journal *j)
{
    j->gather.starved = j->gather.starved || !keep_ok(&j->keep);
    return j->gather.next;
}

uint64_t journal_put_vote(struct journal *j, uint32_t group, uint64_t term, uint64_t vote)
{
    ensure(group <= SHARDS_MAX);
    struct buf *b = journal_room(j, RECORD_VOTE, 0);
    if (b != NULL) {
        record_put_vote(b, group, term, vote);
        keep_vote(&j->keep, group, term, vote, j->gather.next);
    }
    return journal_end_put(j);
}

uint64_t journal_put_entries(struct journal *j, uint32_t group, uint64_t first, const struct entry *entries,
                             size_t n)
{
    ensure(group <= SHARDS_MAX);
    for (size_t i = 0; i < n; i++) {
        struct buf *b = journal_room(j, RECORD_ENTRY, entries[i].data.len);
        if (b != NULL) {
            record_put_entry(b, group, first + i, &entries[i]);
            keep_entry(&j->keep, group, first + i, j->gather.next);
        }
    }
    return journal_end_put(j);
}

/* Would a CROWDED_PART of the segment be left behind so many bytes more? */
static bool journal_leaves_room(const struct journal *j, size_t bytes)
{
    return j->offset + gather_backlog(&j->gather) + bytes + j->bytes / CROWDED_PART <= j->bytes;
}

bool journal_carry_entries(struct journal *j, uint32_t group, uint64_t first, const struct entry *entries,
                           size_t n)
{
    ensure(group <= SHARDS_MAX);
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) {
        bytes += record_bytes(RECORD_ENTRY, entries[i].data.len);
    }
    /* What is left of a full disk is for votes. */
    bool has_room = !j->crowded && (journal_leaves_room(j, bytes) || j->spare.state == SPARE_READY);
    if (j->closing || !has_room || BATCH_HEAD_BYTES + bytes > j->gather.batch_max) {
        return false;
    }
    struct buf *b = gather_room(&j->gather, bytes);
    for (size_t i = 0; i < n && b != NULL; i++) {
        record_put_entry(b, group, first + i, &entries[i]);
        keep_entry(&j->keep, group, first + i, j->gather.next);
    }
    (void)journal_end_put(j);
    return true;
}

uint64_t journal_put_replica(struct journal *j, uint32_t group, uint64_t replica)
{
    ensure(group <= SHARDS_MAX);
    struct buf *b = journal_room(j, RECORD_REPLICA, 0);
    if (b != NULL) {
        record_put_replica(b, group, replica, true);
        keep_replica(&j->keep, group, replica, true, j->gather.next);
        gather_forget_commit(&j->gather, group);
    }
    return journal_end_put(j);
}

uint64_t journal_put_mark(struct journal *j, uint32_t group, const struct journal_mark *mark)
{
    ensure(group <= SHARDS_MAX);
    struct buf *b = journal_room(j, RECORD_MARK, 0);
    if (b != NULL) {
        record_put_mark(b, group, mark);
        keep_mark(&j->keep, group, mark, j->gather.next);
    }
    return journal_end_put(j);
}

uint64_t journal_put_note(struct journal *j, uint32_t key, struct slice value)
{
    ensure(value.len <= NOTE_BYTES_MAX);
    struct buf *b = journal_room(j, RECORD_NOTE, value.len);
    if (b != NULL) {
        record_put_note(b, key, value);
        keep_note(&j->keep, key, value, j->gather.next);
    }
    return journal_end_put(j);
}

void journal_set_commit(struct journal *j, uint32_t group, uint64_t index)
{
    if (!j->closing) {
        gather_set_commit(&j->gather, group, index);
    }
}

bool journal_is_crowded(const struct journal *j)
{
    return j->crowded && !journal_leaves_room(j, 0);
}
