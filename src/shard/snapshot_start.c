/* snapshot_start.c - what a start makes of the files that it finds: those that the journal's marks name are
 * loaded, the others removed. If a file is missing, or shows that the journal is not whole, there is no start
 * and all stay. */
#include "shard/snapshots_internal.h"

#include "base/log.h"

static dkv_err snapshots_load_one(struct snapshots *s, uint32_t group, struct saved *saved)
{
    struct snapshot_loaded loaded;
    struct snapshot_source source = {
        .disk = s->disk,
        .ring = s->node->ring,
        .cluster = s->node->config.map->cluster,
        .id = {.group = group, .index = saved->mark.index, .term = saved->mark.term},
    };
    dkv_err err = snapshot_load(&source, &loaded);
    if (err != DKV_OK) {
        return err;
    }
    saved->image = loaded.image;
    saved->snapshot = loaded.about;
    snapshot_words_encode(&loaded.words, saved->words);
    saved->snapshot.file = slice_of(saved->words, sizeof saved->words);
    s->marked[group] = (struct snapshot_marked){
        .id = source.id, .words = loaded.words, .memory = image_memory(&saved->image)};
    journal_release(s->node->journal, group, source.id.index); /* what was said of it before is forgotten */
    return DKV_OK;
}

static dkv_err snapshots_refuse(const struct snapshots *s, const struct snapfile_id *id, dkv_err err,
                                struct buf *why)
{
    char name[SNAPFILE_NAME_BYTES];
    snapfile_name(id, name);
    if (err != DKV_NOT_FOUND && err != DKV_CORRUPT) {
        buf_printf(why, "snapshots/%s cannot be read: %s", name, err_text(err));
        return err;
    }
    buf_printf(
        why,
        "snapshots/%s is %s, and the journal's log begins behind it;%s bring the node back with: dkvctl "
        "member replace %s" NODE_OR_RECOVER,
        name, err == DKV_NOT_FOUND ? "missing" : "damaged",
        err == DKV_NOT_FOUND ? " if it is not on a file system that has yet to be mounted," : "",
        map_node(s->node->config.map, s->node->config.self)->name);
    return DKV_CORRUPT;
}

/* Does that file show that the journal has lost something? One that no mark names yet may be ahead of the log
 * only if other replicas have committed it. */
static bool snapshots_is_ahead(const struct snapshots *s, const struct snapfile_id *id)
{
    const struct node *n = s->node;
    if (id->group >= s->groups) {
        return false;
    }
    if (journal_is_new(n->journal)) {
        return true;
    }
    const struct saved *saved = &n->saved[id->group];
    bool is_logged = id->index <= saved->mark.index || id->index < saved->first + saved->n;
    return !is_logged && map_shard(n->config.map, id->group)->replica_count == 1;
}

/* Else snapshots_tidy() would remove what may be the only copy. */
static dkv_err snapshots_check_unmarked(struct snapshots *s, struct buf *why)
{
    dkv_err err = snapfile_list(s->disk, &s->found, &s->found_n);
    if (err != DKV_OK) {
        buf_printf(why, "snapshots cannot be listed: %s", err_text(err));
    }
    for (size_t i = 0; i < s->found_n && err == DKV_OK; i++) {
        if (snapshots_is_ahead(s, &s->found[i])) {
            char name[SNAPFILE_NAME_BYTES];
            snapfile_name(&s->found[i], name);
            buf_printf(why,
                       "snapshots/%s has what the journal lacks: the journal is an older copy, or is "
                       "missing; put back the one that belongs to it. If that is lost, move the directory "
                       "away, and bring the node back with: dkvctl member replace %s" NODE_OR_RECOVER,
                       name, map_node(s->node->config.map, s->node->config.self)->name);
            err = DKV_CORRUPT;
        }
    }
    return err;
}

dkv_err snapshots_load(struct snapshots *s, struct buf *why)
{
    const struct node *n = s->node;
    for (uint32_t i = 0; i < n->seat_count; i++) {
        uint32_t group = n->seats[i].shard;
        struct saved *saved = &n->saved[group];
        if (saved->mark.index == 0) {
            continue;
        }
        dkv_err err = snapshots_load_one(s, group, saved);
        if (err != DKV_OK) {
            struct snapfile_id id = {.group = group, .index = saved->mark.index, .term = saved->mark.term};
            return snapshots_refuse(s, &id, err, why);
        }
    }
    snapfile_sweep(s->disk);
    return snapshots_check_unmarked(s, why);
}

void snapshots_tidy(struct snapshots *s)
{
    for (size_t i = 0; i < s->found_n; i++) {
        const struct snapfile_id *id = &s->found[i];
        if (snapshots_marked(s, id) == NULL) {
            dkv_err err = snapfile_remove(s->disk, id);
            log_info("event=snapshot_removed shard=%u index=%llu err=\"%s\"", id->group,
                     (unsigned long long)id->index, err_text(err));
        }
    }
}
