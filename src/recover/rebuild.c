/* rebuild.c - see rebuild.h.
 *
 * For each directory that a log was chosen from, in steps:
 *   1. rebuild_read     its journal is read once more, now with the entries of the chosen logs
 *   2. rebuild_state    a log's snapshot is loaded and its entries are applied to it
 *   3. rebuild_write    the state is written as a snapshot for every node that is to have it
 *
 * In memory are the chosen entries of one directory's journal, and one shard's state. */
#include "recover/rebuild.h"

#include "base/limits.h"
#include "base/mem.h"
#include "base/text.h"
#include "proto/command.h"
#include "shard/maps.h"
#include "shard/saved.h"
#include "shard/snapshot_load.h"
#include "store/snapshot.h"
#include "topo/map.h"
#include "wal/snapfile.h"

#include <inttypes.h>

/* ---- the new cluster ---------------------------------------------------------------------------------- */

void rebuild_put_nodes(const struct plan *p, struct buf *out)
{
    const char *between = "";
    for (size_t i = 0; i < p->n; i++) {
        if (plan_is_current(p, i)) {
            const struct map_node *node = map_node(p->map, p->at[i].node);
            buf_printf(out, "%s%s=%s", between, node->name, text_of_address(&node->peer).text);
            between = ",";
        }
    }
}

uint32_t rebuild_replicas(const struct plan *p)
{
    uint32_t nodes = 0;
    uint32_t had = p->map->shards[META_GROUP + 1].replica_count;
    for (size_t i = 0; i < p->n; i++) {
        nodes += plan_is_current(p, i);
    }
    uint32_t most = nodes % 2 == 0 && nodes > 0 ? nodes - 1 : nodes;
    return had < most ? had : most;
}

/* NULL: the shard has none. */
static const struct found_log *rebuild_log(const struct plan *p, uint32_t shard)
{
    return p->shards[shard].loss == PLAN_ALL ? NULL : &p->at[p->shards[shard].from].logs[shard];
}

/* The highest index that any directory tells of any shard, also of logs that cannot be used. */
static uint64_t rebuild_highest(const struct plan *p)
{
    uint64_t highest = 0;
    for (size_t i = 0; i < p->n; i++) {
        for (uint32_t shard = META_GROUP + 1; shard < p->at[i].map->shard_count; shard++) {
            const struct found_log *log = &p->at[i].logs[shard];
            uint64_t index = log->last > log->commit ? log->last : log->commit;
            highest = index > highest ? index : highest;
        }
    }
    return highest;
}

/* Of the snapshot that the shard begins with. How far one without a log was, the others may have to tell: so
 * all leave the gap if one does, for the next recovery. */
static struct journal_mark rebuild_mark(const struct plan *p, uint32_t shard)
{
    const struct found_log *log = rebuild_log(p, shard);
    struct journal_mark mark = {.index = log == NULL ? rebuild_highest(p) : log->last,
                                .term = log == NULL ? 1 : log->term,
                                .anew = true};
    mark.index += plan_count(p, PLAN_NONE) == p->map->shard_count - 1 ? 0 : REBUILD_GAP;
    return mark;
}

/* ---- the chosen logs of one directory ----------------------------------------------------------------- */

struct rebuild_logs {
    const struct plan *plan;
    size_t directory;
    struct saved *saved; /* by shard */
};

/* NULL: not a log that was chosen from here. */
static struct saved *rebuild_saved(void *ctx, uint32_t group)
{
    struct rebuild_logs *logs = ctx;
    const struct plan *p = logs->plan;
    bool wanted = group != META_GROUP && group < p->map->shard_count && p->shards[group].loss != PLAN_ALL &&
                  p->shards[group].from == logs->directory;
    return wanted ? &logs->saved[group] : NULL;
}

/* At a mark the entries before it are forgotten: not where they stand in for its file. */
static dkv_err rebuild_on_mark(void *ctx, uint32_t group, const struct journal_mark *mark)
{
    struct saved_groups *groups = ctx;
    struct rebuild_logs *logs = groups->ctx;
    bool is_unused = rebuild_saved(logs, group) != NULL && rebuild_log(logs->plan, group)->snapshot == 0;
    return is_unused && !mark->anew ? DKV_OK : saved_replay(groups).mark(groups, group, mark);
}

static dkv_err rebuild_read(struct rebuild_logs *logs, struct disk *journal, struct buf *why)
{
    struct saved_groups groups = {.ctx = logs, .find = rebuild_saved, .other = DKV_OK};
    struct journal_replay replay = saved_replay(&groups);
    replay.mark = rebuild_on_mark;
    dkv_err err = journal_read(journal, &replay, why);
    if (found_means_damage(err) && found_is_damaged(&logs->plan->at[logs->directory])) {
        buf_reset(why); /* the plan has told it, and ends each log before it */
        return DKV_OK;
    }
    return err;
}

/* ---- the state of one shard --------------------------------------------------------------------------- */

static dkv_err rebuild_begin(const struct rebuild *r, uint32_t shard, const struct journal_mark *mark,
                             struct image *out)
{
    struct snapshot_loaded loaded;
    const struct plan_shard *chosen = &r->plan->shards[shard];
    struct snapshot_source from = {
        .disk = r->sources[chosen->from].files,
        .ring = r->ring,
        .cluster = r->plan->map->cluster,
        .id = {.group = shard, .index = mark->index, .term = mark->term},
    };
    if (mark->index == 0) {
        return image_new(out, shard, r->ring, r->map) ? DKV_OK : DKV_NO_MEMORY;
    }
    dkv_err err = snapshot_load(&from, &loaded);
    *out = loaded.image;
    return err;
}

static dkv_err rebuild_apply(struct state *state, uint64_t index, const struct entry *entry)
{
    struct command command;
    struct state_result result;
    if (entry->type != ENTRY_COMMAND) {
        state_skip(state, index);
        return DKV_OK;
    }
    dkv_err err = command_decode(entry->data, &command);
    if (err != DKV_OK) {
        return err == DKV_MALFORMED ? DKV_CORRUPT : err;
    }
    state_apply(state, index, &command, &result);
    return result.err == DKV_NO_MEMORY || result.err == DKV_UNSUPPORTED ? result.err : DKV_OK;
}

/* The state after the last entry of the chosen log. On an error there may be half of one. */
static dkv_err rebuild_state(const struct rebuild *r, uint32_t shard, const struct saved *s,
                             struct image *out)
{
    const struct found_log *log = rebuild_log(r->plan, shard);
    dkv_err err = rebuild_begin(r, shard, &log->mark, out);
    for (size_t i = 0; err == DKV_OK && i < s->n; i++) {
        if (s->first + i == state_index(out->state) + 1 && s->first + i <= log->last) {
            err = rebuild_apply(out->state, s->first + i, &s->entries[i]);
        }
    }
    return err == DKV_OK && state_index(out->state) != log->last ? DKV_CORRUPT : err;
}

/* ---- writing ------------------------------------------------------------------------------------------ */

static dkv_err rebuild_write_blocks(struct snapfile *f, struct snapshot_writer *w)
{
    struct buf block = {0};
    dkv_err err = DKV_OK;
    for (bool done = false; err == DKV_OK && !done;) {
        buf_reset(&block);
        err = snapshot_write(w, &block, &done);
        if (err == DKV_OK) {
            err = snapfile_append(f, buf_slice(&block));
        }
    }
    buf_fini(&block);
    return err == DKV_OK ? snapfile_publish(f) : err;
}

static dkv_err rebuild_write_one(struct disk *files, const struct snapshot_head *head,
                                 struct state_view *view)
{
    struct snapfile f = {0};
    struct snapfile_id id = {.group = head->group, .index = head->index, .term = head->term};
    struct snapshot_writer *w = snapshot_writer_new(head, view, (struct slice){0});
    dkv_err err = w == NULL ? DKV_NO_MEMORY : snapfile_create(&f, files, &id, "taken");
    if (err == DKV_OK) {
        err = rebuild_write_blocks(&f, w);
    }
    snapfile_abandon(&f); /* nothing, once it is published */
    snapshot_writer_free(w);
    return err;
}

static void rebuild_put_members(const struct map_shard *shard, struct buf *out)
{
    struct members members = {.n = shard->replica_count};
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        members.at[i] = (struct member){.id = shard->replicas[i].id, .role = MEMBER_VOTER};
    }
    members_encode(&members, out);
}

static dkv_err rebuild_write(const struct rebuild *r, uint32_t shard, struct state *state)
{
    struct buf members = {0};
    const struct map_shard *to = map_shard(r->map, shard);
    struct journal_mark mark = rebuild_mark(r->plan, shard);
    if (mark.index > state_index(state)) {
        state_skip(state, mark.index);
    }
    struct state_view *view = state_view_open(state);
    rebuild_put_members(to, &members);
    struct snapshot_head head = {
        .cluster = r->map->cluster,
        .group = shard,
        .index = state_index(state),
        .term = mark.term,
        .log_time = state_log_time(state),
        .conf_index = state_index(state),
        .members = buf_slice(&members),
    };
    dkv_err err = view == NULL || !buf_ok(&members) ? DKV_NO_MEMORY : DKV_OK;
    for (uint32_t i = 0; err == DKV_OK && i < to->replica_count; i++) {
        err = rebuild_write_one(r->files[to->replicas[i].node - 1], &head, view);
    }
    while (view != NULL && !state_view_close(view)) {
    }
    buf_fini(&members);
    return err;
}

static dkv_err rebuild_shard(const struct rebuild *r, uint32_t shard, const struct saved *s, struct buf *why)
{
    struct image image = {0};
    dkv_err err = rebuild_state(r, shard, s, &image);
    if (err == DKV_OK) {
        err = rebuild_write(r, shard, image.state);
    }
    image_free(&image);
    if (err != DKV_OK) {
        buf_printf(why, "shard %" PRIu32 " of node %s", shard,
                   map_node(r->plan->map, r->plan->at[r->plan->shards[shard].from].node)->name);
    }
    return err;
}

/* All shards whose logs were chosen from there. */
static dkv_err rebuild_directory(const struct rebuild *r, size_t directory, struct buf *why)
{
    uint32_t shards = r->plan->map->shard_count;
    struct rebuild_logs logs = {.plan = r->plan, .directory = directory};
    logs.saved = mem_zalloc(shards, sizeof *logs.saved);
    if (logs.saved == NULL) {
        buf_put_text(why, "the list of shards");
        return DKV_NO_MEMORY;
    }
    dkv_err err = rebuild_read(&logs, r->sources[directory].journal, why);
    for (uint32_t i = 0; i < shards; i++) {
        if (err == DKV_OK && rebuild_saved(&logs, i) != NULL) {
            err = rebuild_shard(r, i, &logs.saved[i], why);
        }
        saved_fini(&logs.saved[i]);
    }
    mem_free(logs.saved);
    return err;
}

/* All shards without a log. */
static dkv_err rebuild_empty(const struct rebuild *r, struct buf *why)
{
    dkv_err err = DKV_OK;
    for (uint32_t i = META_GROUP + 1; err == DKV_OK && i < r->map->shard_count; i++) {
        struct image image = {0};
        if (rebuild_log(r->plan, i) == NULL) {
            err = image_new(&image, i, r->ring, r->map) ? rebuild_write(r, i, image.state) : DKV_NO_MEMORY;
        }
        image_free(&image);
        if (err != DKV_OK) {
            buf_printf(why, "shard %" PRIu32, i);
        }
    }
    return err;
}

dkv_err rebuild_files(const struct rebuild *r, struct buf *why)
{
    for (uint32_t i = 0; i < r->map->node_count; i++) {
        dkv_err err = maps_write_first(r->files[i], r->map);
        if (err != DKV_OK) {
            buf_printf(why, "the file map of node %s", r->map->nodes[i].name);
            return err;
        }
    }
    for (size_t i = 0; i < r->plan->n; i++) {
        dkv_err err = rebuild_directory(r, i, why);
        if (err != DKV_OK) {
            return err;
        }
    }
    return rebuild_empty(r, why);
}

void rebuild_put_journal(const struct rebuild *r, uint32_t node, struct journal *j)
{
    (void)journal_put_note(j, FOUND_NOTE_VOTING, slice_str("1"));
    for (uint32_t i = 1; i <= r->map->node_count; i++) {
        if (i != node) {
            (void)journal_put_note(j, i, slice_of(r->incarnations[i - 1], INCARNATION_BYTES));
        }
    }
    for (uint32_t i = META_GROUP + 1; i < r->map->shard_count; i++) {
        if (map_replica_on(map_shard(r->map, i), node) != NULL) {
            struct journal_mark mark = rebuild_mark(r->plan, i);
            (void)journal_put_vote(j, i, mark.term, 0);
            (void)journal_put_mark(j, i, &mark);
        }
    }
}
