/* group_start.c - starting a replica: with nothing, or with what its journal knew. */
#include "base/log.h"
#include "base/mem.h"
#include "base/rest.h"
#include "repl/group_internal.h"

#include <inttypes.h>
#include <stdlib.h>

static int group_compare_ids(const void *a, const void *b)
{
    uint64_t x = ((const struct member *)a)->id;
    uint64_t y = ((const struct member *)b)->id;
    return (x > y) - (x < y);
}

/* The first configuration as entry 1: sorted, so that it is alike on every replica. */
static dkv_err group_found(struct group *g, const struct group_config *config)
{
    struct members members = {.n = config->voter_count};
    if (config->voter_count > REPLICAS_MAX) {
        return DKV_CONFIG;
    }
    for (size_t i = 0; i < members.n; i++) {
        members.at[i] = (struct member){.id = config->voters[i], .role = MEMBER_VOTER};
    }
    if (!members_are_valid(&members)) {
        return DKV_CONFIG;
    }
    qsort(members.at, members.n, sizeof(members.at[0]), group_compare_ids);
    struct buf data = {0};
    members_encode(&members, &data);
    struct entry entry = {.term = 1, .type = ENTRY_CHANGE, .data = buf_slice(&data)};
    dkv_err err = buf_ok(&data) ? entrylog_append(&g->log, &entry, 1) : DKV_NO_MEMORY;
    buf_fini(&data);
    g->tail_bytes = group_bytes(g, 1, g->log.last);
    g->term = 1;
    g->vote_dirty = true;
    return err;
}

static uint64_t group_saved_first(const struct group_saved *saved)
{
    if (saved->first != 0) {
        return saved->first;
    }
    return saved->n == 0 ? saved->snapshot.index + 1 : 1;
}

static bool group_snapshot_is_sound(const struct group_snapshot *s)
{
    if (s->index == 0) {
        return s->term == 0 && s->conf_index == 0 && s->members.n == 0 && s->file.len == 0;
    }
    return s->term != 0 && s->conf_index != 0 && s->conf_index <= s->index &&
           members_are_valid(&s->members) && s->file.len <= MESSAGE_FILE_MAX;
}

/* An entry that the snapshot stands for says what the snapshot says. */
static bool group_fits_snapshot(const struct group_snapshot *s, uint64_t index, const struct entry *e)
{
    struct members members;
    if (index == s->index && e->term != s->term) {
        return false;
    }
    if (index < s->conf_index || index > s->index) {
        return true;
    }
    if (index > s->conf_index) {
        return e->type != ENTRY_CHANGE;
    }
    return e->type == ENTRY_CHANGE && members_decode(e->data, &members) == DKV_OK &&
           members.epoch == s->members.epoch && members_difference(&members, &s->members) == 0;
}

/* Terms do not fall, to the group's own at most; configurations can be read. */
static bool group_entries_are_sound(const struct group_saved *saved, uint64_t first)
{
    const struct group_snapshot *s = &saved->snapshot;
    uint64_t term = first > s->index && s->index != 0 ? s->term : 1;
    struct members members;
    for (size_t i = 0; i < saved->n; i++) {
        const struct entry *e = &saved->entries[i];
        bool unreadable = e->type == ENTRY_CHANGE && members_decode(e->data, &members) != DKV_OK;
        if (e->term < term || unreadable || (first + i == 1 && e->type != ENTRY_CHANGE) ||
            !group_fits_snapshot(s, first + i, e)) {
            return false;
        }
        term = e->term;
    }
    bool torn = saved->n == 1 && saved->term == 0 && s->index == 0 && term == 1;
    return saved->term >= (term > s->term ? term : s->term) || torn;
}

/* Nothing of the saved state may speak against the rest of it. A group whose very first batch was torn has a
 * term of at most 1 or just its first entry: it begins again, alike. A replica added later may well have
 * voted before it had any entry. */
static dkv_err group_check_saved(const struct group_config *config, const struct group_saved *saved)
{
    uint64_t first = group_saved_first(saved);
    uint64_t last = first + saved->n - 1;
    uint64_t index = saved->snapshot.index;
    if (!group_snapshot_is_sound(&saved->snapshot) || first > index + 1 || last < index || last < first - 1 ||
        saved->commit > last || (saved->vote != 0 && saved->term == 0)) {
        return DKV_CORRUPT;
    }
    if (saved->n == 0 && index == 0) {
        bool fresh = saved->term <= 1 && saved->vote == 0;
        return fresh || config->voter_count == 0 ? DKV_OK : DKV_CORRUPT;
    }
    return group_entries_are_sound(saved, first) ? DKV_OK : DKV_CORRUPT;
}

static dkv_err group_restore(struct group *g, const struct group_config *config,
                             const struct group_saved *saved)
{
    dkv_err err = group_check_saved(config, saved);
    if (err != DKV_OK) {
        return err;
    }
    uint64_t first = group_saved_first(saved);
    g->persist_from = first + saved->n;
    g->term = saved->term;
    g->vote = saved->vote;
    g->commit = saved->snapshot.index;
    g->applied = saved->snapshot.index;
    entrylog_restart(&g->log, first - 1);
    group_keep_file(g, saved->snapshot.file);
    if (saved->n == 0) {
        return saved->snapshot.index == 0 && config->voter_count > 0 ? group_found(g, config) : DKV_OK;
    }
    g->vote_dirty = saved->term == 0;
    g->term = saved->term > 0 ? saved->term : 1;
    err = entrylog_append(&g->log, saved->entries, saved->n);
    g->tail_bytes = group_bytes(g, g->commit + 1, g->log.last);
    return err;
}

static dkv_err group_start(struct group *g, const struct group_config *config,
                           const struct group_saved *saved, uint64_t now_ms)
{
    dkv_err err = group_restore(g, config, saved);
    if (err != DKV_OK) {
        return err;
    }
    struct core_config core_config = {
        .group = config->id,
        .self = config->self,
        .election_ms = config->election_ms,
        .heartbeat_ms = config->heartbeat_ms,
        .rest = g->rest,
        .seed = config->seed,
        .guards_off = config->guards_off,
        .host = group_host(g),
    };
    const struct group_snapshot *s = &saved->snapshot;
    struct core_saved core_saved = {
        .term = g->term,
        .vote = g->vote,
        .commit = saved->commit > s->index ? saved->commit : s->index,
        .snapshot = {.index = s->index, .term = s->term, .conf_index = s->conf_index, .members = s->members}};
    core_saved.first = g->log.base + 1;
    core_saved.n = g->log.last - g->log.base;
    core_saved.entries = saved->n > 0 ? saved->entries : entrylog_at(&g->log, 1);
    g->core = core_new(&core_config, &core_saved, now_ms);
    return g->core == NULL ? DKV_NO_MEMORY : DKV_OK;
}

struct group *group_new(const struct group_config *config, const struct group_saved *saved, uint64_t now_ms)
{
    struct group *g = mem_zalloc(1, sizeof(*g));
    if (g == NULL) {
        return NULL;
    }
    g->id = config->id;
    g->self = config->self;
    g->heartbeat_ms = config->heartbeat_ms;
    g->rest = rest_heartbeats(config->shards, config->election_ms, config->heartbeat_ms);
    g->hold = (config->guards_off & BIT(GUARD_HOLD)) == 0;
    g->now = now_ms;
    g->notice_ms = UINT64_MAX;
    g->runs.size = sizeof(struct run);
    g->outbox.size = sizeof(struct outgoing);
    dkv_err err = group_start(g, config, saved, now_ms);
    if (err != DKV_OK) {
        log_error("event=group_not_started group=%" PRIu32 " replica=%" PRIu64 " term=%" PRIu64
                  " commit=%" PRIu64 " snapshot=%" PRIu64 " first=%" PRIu64 " entries=%zu why=\"%s\"",
                  config->id, config->self, saved->term, saved->commit, saved->snapshot.index, saved->first,
                  saved->n, err_text(err));
        group_free(g);
        return NULL;
    }
    return g;
}

void group_free(struct group *g)
{
    if (g == NULL) {
        return;
    }
    core_free(g->core);
    entrylog_fini(&g->log);
    fifo_fini(&g->runs);
    fifo_fini(&g->outbox);
    buf_fini(&g->body);
    buf_fini(&g->members);
    mem_free(g);
}
