/* found.c - see found.h.
 *
 * The journal is read once. Of entries only their terms are kept, as runs of the same term, and the
 * configurations among them, so memory is for terms and changes of members, not for entries. Then each
 * snapshot's file that a mark names is read from begin to end, its checksums looked at, its records dropped.
 * So is one that is newer than the journal. */
#include "recover/found.h"

#include "base/mem.h"
#include "base/reader.h"
#include "proto/entry.h"
#include "shard/drift_wire.h"
#include "shard/maps.h"
#include "store/snapshot.h"
#include "topo/map.h"
#include "wal/segment.h"
#include "wal/snapfile.h"

#include <inttypes.h>

/* Entries from first on have this term. */
struct found_run {
    uint64_t first;
    uint64_t term;
};

struct found_change {
    uint64_t index;
    struct members members;
};

/* ---- the journal -------------------------------------------------------------------------------------- */

static struct found_run found_last_run(const struct found_log *log)
{
    struct found_run run = {0};
    if (log->runs.len > 0) {
        memcpy(&run, log->runs.data + log->runs.len - sizeof run, sizeof run);
    }
    return run;
}

/* 0: the journal does not have that entry. */
static uint64_t found_term_at(const struct found_log *log, uint64_t index)
{
    uint64_t term = 0;
    for (size_t at = 0; at < log->runs.len && index <= log->last; at += sizeof(struct found_run)) {
        struct found_run run;
        memcpy(&run, log->runs.data + at, sizeof run);
        term = run.first <= index ? run.term : term;
    }
    return term;
}

/* Void entries from index on. */
static void found_cut(struct found_log *log, uint64_t from)
{
    while (log->runs.len > 0 && found_last_run(log).first >= from) {
        buf_truncate(&log->runs, log->runs.len - sizeof(struct found_run));
    }
    while (log->changes.len > 0) {
        struct found_change change;
        memcpy(&change, log->changes.data + log->changes.len - sizeof change, sizeof change);
        if (change.index < from) {
            break;
        }
        buf_truncate(&log->changes, log->changes.len - sizeof change);
    }
    if (log->runs.len == 0) {
        log->first = 0;
        log->last = 0;
    } else if (log->last >= from) {
        log->last = from - 1;
    }
}

static void found_clear(struct found_log *log)
{
    buf_fini(&log->runs);
    buf_fini(&log->changes);
    *log = (struct found_log){0};
}

static struct found_log *found_log_of(void *ctx, uint32_t group)
{
    struct found *f = ctx;
    return group < f->map->shard_count ? &f->logs[group] : NULL;
}

static dkv_err found_on_replica(void *ctx, uint32_t group, uint64_t replica, bool anew)
{
    struct found_log *log = found_log_of(ctx, group);
    if (log == NULL || replica == 0) {
        return DKV_CORRUPT;
    }
    if (anew) {
        found_clear(log);
    }
    log->replica = replica;
    return DKV_OK;
}

static dkv_err found_on_vote(void *ctx, uint32_t group, uint64_t term, uint64_t vote)
{
    (void)term;
    (void)vote;
    return found_log_of(ctx, group) == NULL ? DKV_CORRUPT : DKV_OK;
}

static dkv_err found_on_mark(void *ctx, uint32_t group, const struct journal_mark *mark)
{
    struct found_log *log = found_log_of(ctx, group);
    if (log == NULL || mark->index == 0 || mark->term == 0 || mark->index < log->mark.index) {
        return DKV_CORRUPT;
    }
    if (mark->anew) {
        found_cut(log, 0);
    }
    log->mark = *mark;
    return DKV_OK;
}

static dkv_err found_keep_change(struct found_log *log, uint64_t index, struct slice data)
{
    struct found_change change = {.index = index};
    if (members_decode(data, &change.members) != DKV_OK) {
        return DKV_CORRUPT;
    }
    buf_put(&log->changes, slice_of(&change, sizeof change));
    return buf_ok(&log->changes) ? DKV_OK : DKV_NO_MEMORY;
}

static dkv_err found_on_entry(void *ctx, uint32_t group, uint64_t index, const struct entry *entry)
{
    struct found_log *log = found_log_of(ctx, group);
    struct found_run run = {.first = index, .term = entry->term};
    if (log == NULL || index == 0 || entry->term == 0 || (log->first != 0 && index > log->last + 1)) {
        return DKV_CORRUPT; /* a gap */
    }
    found_cut(log, index);
    if (log->runs.len == 0 || found_last_run(log).term != entry->term) {
        buf_put(&log->runs, slice_of(&run, sizeof run));
    }
    log->first = log->first == 0 ? index : log->first;
    log->last = index;
    if (!buf_ok(&log->runs)) {
        return DKV_NO_MEMORY;
    }
    return entry->type == ENTRY_CHANGE ? found_keep_change(log, index, entry->data) : DKV_OK;
}

static dkv_err found_on_commit(void *ctx, uint32_t group, uint64_t index)
{
    struct found_log *log = found_log_of(ctx, group);
    if (log == NULL) {
        return DKV_CORRUPT;
    }
    log->commit = index > log->commit ? index : log->commit;
    return DKV_OK;
}

static dkv_err found_on_doubt(struct found *f, uint32_t group, struct slice value)
{
    struct found_log *log = found_log_of(f, group);
    uint64_t doubt = 0;
    if (log == NULL || drift_note_decode(value, &doubt) != DKV_OK) {
        return DKV_CORRUPT;
    }
    log->in_doubt = doubt != 0;
    return DKV_OK;
}

/* That this directory votes, or by which one another node is known; and the life unless it is the first. */
static dkv_err found_on_life(struct found *f, uint32_t key, struct slice value)
{
    struct reader r = reader_of(value);
    struct slice head = reader_bytes(&r, key == FOUND_NOTE_VOTING ? 1 : INCARNATION_BYTES);
    uint32_t life = r.in.len == 0 ? 1 : reader_u32(&r);
    if (!reader_done(&r) || life == 0) {
        return DKV_CORRUPT;
    }
    if (key == FOUND_NOTE_VOTING) {
        f->life = life;
    } else {
        f->peers[key - 1].life = life;
        memcpy(f->peers[key - 1].incarnation, head.data, INCARNATION_BYTES);
    }
    return DKV_OK;
}

static dkv_err found_on_note(void *ctx, uint32_t key, struct slice value)
{
    struct found *f = ctx;
    if (key >= DRIFT_NOTE_KEYS) {
        return found_on_doubt(f, key - DRIFT_NOTE_KEYS, value);
    }
    return key > f->map->node_count ? DKV_OK : found_on_life(f, key, value);
}

static dkv_err found_read_journal(struct found *f, struct disk *journal, struct buf *why)
{
    struct journal_replay replay = {
        .ctx = f,
        .replica = found_on_replica,
        .vote = found_on_vote,
        .mark = found_on_mark,
        .entry = found_on_entry,
        .commit = found_on_commit,
        .note = found_on_note,
    };
    dkv_err err = journal_read(journal, &replay, &f->damage);
    if (found_means_damage(err)) {
        return buf_ok(&f->damage) ? DKV_OK : DKV_NO_MEMORY; /* only the text tells of it */
    }
    buf_put(why, buf_slice(&f->damage));
    return err;
}

/* ---- snapshots ---------------------------------------------------------------------------------------- */

struct found_file {
    struct snapshot_reader *reader;
    const struct snapshot_head *wanted;
    struct members members;
};

static dkv_err found_on_head(void *ctx, const struct snapshot_head *head)
{
    struct found_file *file = ctx;
    const struct snapshot_head *wanted = file->wanted;
    if (head->cluster != wanted->cluster || head->group != wanted->group || head->index != wanted->index ||
        head->term != wanted->term || members_decode(head->members, &file->members) != DKV_OK) {
        return DKV_CORRUPT;
    }
    return DKV_OK;
}

static dkv_err found_on_item(void *ctx, const struct state_item *item)
{
    (void)ctx;
    (void)item;
    return DKV_OK;
}

static dkv_err found_on_map(void *ctx, struct slice encoded)
{
    (void)ctx;
    (void)encoded;
    return DKV_OK;
}

static dkv_err found_on_bytes(void *ctx, struct slice bytes)
{
    struct found_file *file = ctx;
    return snapshot_read(file->reader, bytes);
}

/* Is that file whole, and what is the configuration in it? */
static dkv_err found_read_snapshot(struct disk *files, const struct snapshot_head *wanted,
                                   struct members *out)
{
    struct found_file file = {.wanted = wanted};
    struct snapfile_id id = {.group = wanted->group, .index = wanted->index, .term = wanted->term};
    struct snapshot_sink sink = {
        .ctx = &file, .head = found_on_head, .item = found_on_item, .map = found_on_map};
    file.reader = snapshot_reader_new(&sink);
    if (file.reader == NULL) {
        return DKV_NO_MEMORY;
    }
    dkv_err err = snapfile_read(files, &id, found_on_bytes, &file);
    if (err == DKV_OK && !snapshot_is_whole(file.reader)) {
        err = DKV_CORRUPT;
    }
    snapshot_reader_free(file.reader);
    *out = file.members;
    return err;
}

static void found_settle_members(struct found_log *log, const struct members *of_snapshot)
{
    struct found_change change = {0};
    if (log->changes.len > 0) {
        memcpy(&change, log->changes.data + log->changes.len - sizeof change, sizeof change);
    }
    log->members = change.index > log->mark.index ? change.members : *of_snapshot;
}

/* What is wrong with a file is no error, unless it may be whole. */
static dkv_err found_unread(uint32_t group, dkv_err err, struct buf *why)
{
    if (err == DKV_OK || found_means_damage(err) || err == DKV_UNSUPPORTED) {
        return DKV_OK;
    }
    buf_printf(why, "the snapshot of shard %" PRIu32 " cannot be read", group);
    return err;
}

/* The entries do not follow the snapshot that is marked. If that is good it counts alone; else they wait for
 * a newer file (found_overtake()). */
static void found_detach(struct found *f, uint32_t group)
{
    struct found_log *log = &f->logs[group];
    if (!found_is_damaged(f)) {
        buf_printf(&f->damage, "the log of shard %" PRIu32 " does not follow its snapshot", group);
    }
    if (log->mark.index == 0) {
        log->usable = DKV_NOT_FOUND;
    } else if (log->usable == DKV_OK) {
        found_cut(log, 0);
    }
}

/* Look at the file that the mark names. If it is lost and the journal has all that it stood for, there is no
 * mark any more. */
static void found_read_marked(struct found *f, uint32_t group, struct disk *files, struct members *out)
{
    struct found_log *log = &f->logs[group];
    struct snapshot_head wanted = {
        .cluster = f->cluster, .group = group, .index = log->mark.index, .term = log->mark.term};
    log->commit = wanted.index > log->commit ? wanted.index : log->commit;
    log->usable = found_read_snapshot(files, &wanted, out);
    f->lacks_snapshot = f->lacks_snapshot || log->usable != DKV_OK;
    if (found_means_damage(log->usable) && log->first == 1 &&
        found_term_at(log, wanted.index) == wanted.term) {
        log->mark = (struct journal_mark){0};
        log->usable = DKV_OK;
    }
}

/* Entries follow their snapshot, if they have one. */
static dkv_err found_settle(struct found *f, uint32_t group, struct disk *files, struct buf *why)
{
    struct found_log *log = &f->logs[group];
    struct members of_snapshot = {0};
    if (log->mark.index != 0) {
        found_read_marked(f, group, files, &of_snapshot);
    }
    uint64_t mark = log->mark.index;
    if (log->first != 0 && (log->first > mark + 1 || log->last < mark)) {
        found_detach(f, group);
    }
    log->term = log->first != 0 ? found_last_run(log).term : log->mark.term;
    log->last = log->first != 0 ? log->last : mark;
    log->snapshot = mark;
    found_settle_members(log, &of_snapshot);
    return found_unread(group, log->usable, why);
}

/* Do the entries go on from that snapshot? If they begin just behind it, the journal has let go of those
 * before them for its sake. Or they are of a log that it replaced: an older term shows that, a newer one
 * cannot be told, and they are kept like all that may never have been committed. */
static bool found_goes_on(const struct found_log *log, const struct snapfile_id *id)
{
    if (log->first == id->index + 1) {
        return found_term_at(log, log->first) >= id->term;
    }
    return found_term_at(log, id->index) == id->term;
}

/* Does that file have what the log has not, or stand in for the marked one? */
static bool found_is_newer(const struct found_log *log, const struct snapfile_id *id)
{
    return id->index > log->mark.index &&
           (found_term_at(log, id->index) != id->term || log->usable != DKV_OK);
}

/* The journal is an older copy, or the node ended before it marked a file that it had fetched. All that a
 * snapshot stands for is committed, even if its file is damaged. */
static dkv_err found_overtake(struct found *f, const struct snapfile_id *id, struct disk *files,
                              struct buf *why)
{
    struct found_log *log = &f->logs[id->group];
    struct snapshot_head wanted = {
        .cluster = f->cluster, .group = id->group, .index = id->index, .term = id->term};
    struct members members = {0};
    dkv_err err = found_read_snapshot(files, &wanted, &members);
    f->overtaken = true;
    log->commit = id->index > log->commit ? id->index : log->commit;
    if (err != DKV_OK) {
        return found_unread(id->group, err, why);
    }
    if (!found_goes_on(log, id)) {
        found_cut(log, 0);
        log->last = id->index;
        log->term = id->term;
    }
    log->mark = (struct journal_mark){.index = id->index, .term = id->term};
    log->snapshot = id->index;
    log->usable = DKV_OK;
    found_settle_members(log, &members);
    return DKV_OK;
}

/* The newest first: an older one that was left over would void the log. */
static dkv_err found_read_unmarked(struct found *f, struct disk *files, struct buf *why)
{
    struct snapfile_id *ids = NULL;
    size_t n = 0;
    dkv_err err = snapfile_list(files, &ids, &n);
    if (err != DKV_OK) {
        buf_put_text(why, "its snapshots cannot be listed");
    }
    for (size_t i = 0; i < n && err == DKV_OK; i++) {
        if (ids[i].group < f->map->shard_count && found_is_newer(&f->logs[ids[i].group], &ids[i])) {
            err = found_overtake(f, &ids[i], files, why);
        }
    }
    mem_free(ids);
    return err;
}

/* ---- the directory ------------------------------------------------------------------------------------ */

static dkv_err found_read_header(struct disk *journal, const char *name, struct segment_header *out)
{
    struct disk_file *file = NULL;
    uint8_t bytes[SEGMENT_HEAD_BYTES];
    size_t got = 0;
    dkv_err err = journal->ops->open(journal, name, &file);
    if (err != DKV_OK) {
        return err;
    }
    err = file->ops->read(file, 0, bytes, sizeof bytes, &got);
    file->ops->close(file);
    if (err == DKV_OK && !segment_decode(slice_of(bytes, got), out)) {
        err = DKV_CORRUPT;
    }
    return err;
}

/* The header of the oldest segment that has a sound one. DKV_NOT_FOUND: there is no segment; DKV_CORRUPT:
 * none has. */
static dkv_err found_read_headers(struct disk *journal, const struct buf *names, struct segment_header *out)
{
    dkv_err result = DKV_NOT_FOUND;
    uint64_t oldest = UINT64_MAX;
    for (size_t at = 0; at < names->len; at += strlen((const char *)names->data + at) + 1) {
        const char *name = (const char *)names->data + at;
        struct segment_header header;
        uint64_t generation = 0;
        if (!segment_parse_name(name, &generation) || generation >= oldest) {
            continue;
        }
        dkv_err err = found_read_header(journal, name, &header);
        if (err == DKV_OK) {
            *out = header;
            oldest = generation;
        } else if (err != DKV_CORRUPT) {
            return err;
        }
        result = result == DKV_OK ? result : err;
    }
    return result;
}

/* Whose journal it is: the reader of journals reads anybody's, and holds its segments against each other.
 * Without a header the name counts, and in a cluster of one node there is no doubt. */
static dkv_err found_read_owner(struct found *f, const struct found_source *from, struct buf *why)
{
    struct buf names = {0};
    const struct map_node *named = map_node_named(f->map, from->name);
    struct segment_header header = {
        .owner = {.cluster = f->map->cluster, .node = named == NULL ? 1 : named->id}};
    dkv_err err = from->journal->ops->list(from->journal, &names);
    if (err == DKV_OK) {
        err = buf_ok(&names) ? found_read_headers(from->journal, &names, &header) : DKV_NO_MEMORY;
    }
    buf_fini(&names);
    f->headless = found_means_damage(err) && (from->name.len > 0 || f->map->node_count == 1);
    if (err != DKV_OK && !f->headless) {
        buf_put_text(why, found_means_damage(err)
                              ? "no segment of its journal tells which node this is (say it: NAME=DIR)"
                              : "its journal cannot be read");
        return err;
    }
    f->cluster = header.owner.cluster;
    f->node = header.owner.node;
    memcpy(f->incarnation, header.owner.incarnation, INCARNATION_BYTES);
    if (f->map->cluster != f->cluster || map_node(f->map, f->node) == NULL) {
        buf_put_text(why, "its journal and its file map are of different clusters");
        return DKV_CORRUPT;
    }
    if (from->name.len > 0 && named != map_node(f->map, f->node)) {
        buf_put_text(why, named == NULL ? "its cluster has no node of that name" : "it is another node's");
        return DKV_CONFIG;
    }
    return DKV_OK;
}

static dkv_err found_read_map(struct found *f, struct disk *files, struct buf *why)
{
    dkv_err err = maps_peek(files, &f->map);
    if (err != DKV_OK) {
        buf_put_text(why, "its file map cannot be used (that of another node does, or the one that dkvd "
                          "writes into an empty directory with the same flags)");
        return err;
    }
    f->logs = mem_zalloc(f->map->shard_count, sizeof *f->logs);
    f->peers = mem_zalloc(f->map->node_count, sizeof *f->peers);
    return f->logs == NULL || f->peers == NULL ? DKV_NO_MEMORY : DKV_OK;
}

dkv_err found_read(const struct found_source *from, struct found *out, struct buf *why)
{
    *out = (struct found){0};
    dkv_err err = found_read_map(out, from->files, why);
    if (err == DKV_OK) {
        err = found_read_owner(out, from, why);
    }
    if (err == DKV_OK) {
        err = found_read_journal(out, from->journal, why);
    }
    for (uint32_t i = 0; err == DKV_OK && i < out->map->shard_count; i++) {
        err = found_settle(out, i, from->files, why);
    }
    if (err == DKV_OK) {
        err = buf_ok(&out->damage) ? found_read_unmarked(out, from->files, why) : DKV_NO_MEMORY;
    }
    return err;
}

void found_fini(struct found *f)
{
    for (uint32_t i = 0; f->logs != NULL && i < f->map->shard_count; i++) {
        found_clear(&f->logs[i]);
    }
    buf_fini(&f->damage);
    mem_free(f->logs);
    mem_free(f->peers);
    map_free(f->map);
    *f = (struct found){0};
}
