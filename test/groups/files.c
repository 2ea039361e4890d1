/* files.c - snapshots of a node's replicas: taken, fetched from a leader's node, installed.
 *
 * A file is modelled by what it says. It is whole and durable from the moment it lies in a place; one that is
 * being written or fetched when the node ends is gone. Its words for MESSAGE_SNAPSHOT are the state's hash:
 * files of the same index are alike on all replicas, and the fetcher asks the leader's node. */
#include "groups/oracle.h"

#include "base/mem.h"

#include <inttypes.h>

#define HELD_SEGMENTS_MAX 4u /* more, and the group that pins the oldest takes a snapshot */
#define TRAILING_MAX      50u
#define LOOK_MS           100u

/* NULL: none. Index 0 finds room for another. */
static struct sim_file *files_find(struct sim_place *p, uint64_t index)
{
    for (size_t i = 0; i < SIM_FILES_MAX; i++) {
        if (p->files[i].index == index) {
            return &p->files[i];
        }
    }
    return NULL;
}

/* The one with that name; all zero: there is none. */
static struct sim_file files_get(struct sim_place *p, const struct journal_mark *mark)
{
    const struct sim_file *f = files_find(p, mark->index);
    return f != NULL && f->term == mark->term ? *f : (struct sim_file){0};
}

static void files_put(struct sim_place *p, const struct sim_file *f)
{
    struct sim_file *to = files_find(p, f->index);
    to = to != NULL ? to : files_find(p, 0);
    ensure(to != NULL);
    *to = *f;
}

/* Those that the durable mark at index has replaced; perhaps the latest stays for a follower that is fetching
 * it. */
static void files_tidy(struct sim_world *w, struct sim_place *p, uint64_t index)
{
    struct sim_file kept = {0};
    for (size_t i = 0; i < SIM_FILES_MAX; i++) {
        struct sim_file *f = &p->files[i];
        if (f->index < index) {
            kept = f->index > kept.index ? *f : kept;
            *f = (struct sim_file){0};
        }
    }
    if (kept.index > 0 && world_chance(w, 50)) {
        files_put(p, &kept);
    }
}

void files_remove(struct sim_place *p)
{
    memset(p->files, 0, sizeof(p->files));
}

static struct slice files_words(const struct sim_file *f)
{
    return slice_of((const uint8_t *)&f->hash, sizeof(f->hash));
}

static void files_stop_fetch(struct sim_place *p)
{
    buf_fini(&p->fetch.offer);
    p->fetch = (struct sim_fetch){0};
}

void files_stop(struct sim_place *p)
{
    files_stop_fetch(p);
    p->take = (struct sim_take){0};
    p->install_batch = 0;
}

void files_load(struct sim_node *n, size_t group)
{
    struct sim_place *p = &n->places[group];
    struct group_saved *saved = &p->found.saved;
    p->applied = 0;
    p->hash = 0;
    p->mark = p->found.mark;
    if (p->found.mark == 0) {
        files_remove(p);
        return;
    }
    const struct journal_mark mark = {.index = p->found.mark, .term = p->found.mark_term};
    struct sim_file only = files_get(p, &mark);
    if (only.index == 0) {
        world_violation(n->world, "node %" PRIu64 " has a mark and no snapshot at %" PRIu64, n->id,
                        mark.index);
    }
    oracle_file(n, group, &only);
    files_remove(p);
    p->files[0] = only;
    p->applied = only.index;
    p->hash = only.hash;
    saved->snapshot = (struct group_snapshot){
        .index = only.index, .term = only.term, .conf_index = only.conf_index, .members = only.members};
    saved->snapshot.file = files_words(&p->files[0]);
}

/* ---- taking ------------------------------------------------------------------------------------------- */

static void files_begin(struct sim_node *n, size_t group)
{
    struct sim_place *p = &n->places[group];
    struct sim_world *w = n->world;
    struct group_snapshot s;
    if (!group_may_snapshot(p->group, &s)) {
        return;
    }
    if (s.index != p->applied) {
        world_violation(w, "node %" PRIu64 " may take a snapshot at %" PRIu64 ", applied is %" PRIu64, n->id,
                        s.index, p->applied);
    }
    struct sim_file f = {
        .index = s.index, .term = s.term, .hash = p->hash, .conf_index = s.conf_index, .members = s.members};
    oracle_file(n, group, &f);
    p->take =
        (struct sim_take){.file = f, .at_ms = world_soon(w, w->healed || world_chance(w, 80) ? 20 : 200)};
}

/* A snapshot when the journal holds back too much because of this group, else now and then; the first soon,
 * while the group's first messages are still under way. */
static void files_look(struct sim_node *n, size_t group)
{
    struct sim_place *p = &n->places[group];
    uint32_t pins;
    if (n->world->now < p->look_at_ms) {
        return;
    }
    p->look_at_ms = world_soon(n->world, LOOK_MS);
    if (n->world->mending && !group_lacks(p->group)) {
        return; /* a snapshot would help a follower that is stuck in the log, and nobody would see that */
    }
    bool full = journal_held(n->journal) > HELD_SEGMENTS_MAX * SIM_SEGMENT &&
                journal_pinned_by(n->journal, 0, &pins) && pins == group;
    bool asked = full || group_lacks(p->group);
    if (p->take.file.index == 0 && (asked || world_chance(n->world, p->mark == 0 ? 40 : 10))) {
        files_begin(n, group);
    }
    if (world_chance(n->world, 30)) {
        group_strip(p->group, world_below(n->world, TRAILING_MAX + 1));
    }
}

static void files_written(struct sim_node *n, size_t group)
{
    struct sim_place *p = &n->places[group];
    const struct journal_mark mark = {.index = p->take.file.index, .term = p->take.file.term};
    files_put(p, &p->take.file);
    p->take.at_ms = 0;
    p->mark = mark.index;
    p->take.batch = journal_put_mark(n->journal, (uint32_t)group, &mark);
    oracle_mark(n, group, &p->take.file, p->take.batch, false);
}

/* The mark is durable. */
static void files_taken(struct sim_node *n, size_t group)
{
    struct sim_place *p = &n->places[group];
    struct sim_world *w = n->world;
    const struct sim_file f = p->take.file;
    struct group_snapshot s = {.index = f.index,
                               .term = f.term,
                               .conf_index = f.conf_index,
                               .members = f.members,
                               .file = files_words(&f)};
    struct group_status status;
    p->take = (struct sim_take){0};
    w->totals.snapshots++;
    world_trace(w, "group %zu: node %" PRIu64 " has a snapshot at %" PRIu64, group, n->id, f.index);
    group_snapshot_taken(p->group, w->now, &s, world_chance(w, 30) ? 0 : world_below(w, TRAILING_MAX + 1));
    group_status(p->group, &status);
    oracle_trimmed(n, group);
    if (p->install_batch == 0) {
        files_tidy(w, p, f.index);
        /* Less than it might, now and then; but a group that has nothing behind the snapshot takes no other
         * one. */
        bool less = !world_chance(w, 50) && status.last > f.index;
        journal_release(n->journal, (uint32_t)group, less ? status.first - 1 : f.index);
    }
    node_drain(n, group);
}

/* ---- installing --------------------------------------------------------------------------------------- */

/* The leader's node is asked; it may be slow, unreachable or have another file by now. */
void files_offered(struct sim_node *n, size_t group, struct slice body, const struct message *m)
{
    struct sim_place *p = &n->places[group];
    struct sim_world *w = n->world;
    const struct oracle_group *g = &w->oracle->groups[group];
    bool busy = p->fetch.from != 0 && (p->fetch.index == m->snapshot.last_index || world_chance(w, 80));
    if (busy || m->from >= SIM_REPLICAS_MAX || g->twins[m->from].fate != FATE_PLACED) {
        return;
    }
    files_stop_fetch(p);
    p->fetch.from = g->twins[m->from].home;
    p->fetch.index = m->snapshot.last_index;
    p->fetch.at_ms = world_soon(w, w->healed || world_chance(w, 70) ? 20 : 300);
    buf_put(&p->fetch.offer, body);
    ensure(buf_ok(&p->fetch.offer));
}

/* The file as the leader's node has it now; NULL: it cannot be had. */
static const struct sim_file *files_remote(struct sim_node *n, size_t group)
{
    const struct sim_fetch *fetch = &n->places[group].fetch;
    struct sim_node *from = &n->world->nodes[fetch->from];
    bool there = from->state == NODE_UP && !n->world->cut[from->id][n->id] && !n->world->cut[n->id][from->id];
    return there ? files_find(&from->places[group], fetch->index) : NULL;
}

static void files_fetched(struct sim_node *n, size_t group)
{
    struct sim_place *p = &n->places[group];
    struct buf offer = p->fetch.offer;
    const struct sim_file *f = files_remote(n, group);
    bool mine = files_find(p, p->fetch.index) != NULL;
    struct message m;
    ensure(message_decode(buf_slice(&offer), &m, NULL, 0) == DKV_OK);
    p->fetch = (struct sim_fetch){0};
    if (f != NULL && slice_eq(files_words(f), m.snapshot.file) && m.to == p->replica) {
        files_put(p, f);
        group_receive(p->group, n->world->now, &m);
        node_drain(n, group);
        if (!mine && p->applied != m.snapshot.last_index) { /* not wanted any more */
            *files_find(p, m.snapshot.last_index) = (struct sim_file){0};
        }
    }
    buf_fini(&offer);
}

void files_install(struct sim_node *n, size_t group, const struct effect *e)
{
    struct sim_place *p = &n->places[group];
    const struct journal_mark mark = {.index = e->install.index, .term = e->install.term, .anew = true};
    struct sim_file f = files_get(p, &mark);
    if (f.index == 0) {
        world_violation(n->world, "node %" PRIu64 " is to install a snapshot at %" PRIu64 " it does not have",
                        n->id, e->install.index);
    }
    oracle_file(n, group, &f);
    if (p->take.at_ms != 0) {
        p->take = (struct sim_take){0};
    }
    p->hash = f.hash;
    p->applied = f.index;
    p->mark = mark.index;
    p->install_batch = journal_put_mark(n->journal, (uint32_t)group, &mark);
    p->install_index = f.index;
    oracle_mark(n, group, &f, p->install_batch, true);
    group_saved_in(p->group, p->install_batch);
    world_trace(n->world, "group %zu: node %" PRIu64 " installs a snapshot at %" PRIu64, group, n->id,
                f.index);
}

static void files_installed(struct sim_node *n, size_t group)
{
    struct sim_place *p = &n->places[group];
    n->world->totals.snapshots++;
    p->install_batch = 0;
    files_tidy(n->world, p, p->install_index);
    journal_release(n->journal, (uint32_t)group, p->install_index);
}

/* ---- turns -------------------------------------------------------------------------------------------- */

void files_durable(struct sim_node *n, uint64_t batch)
{
    for (size_t g = 0; g < n->world->groups_n; g++) {
        struct sim_place *p = &n->places[g];
        if (p->install_batch != 0 && p->install_batch <= batch) {
            files_installed(n, g);
        }
        if (p->take.file.index != 0 && p->take.at_ms == 0 && p->take.batch <= batch) {
            files_taken(n, g);
        }
    }
}

void files_turn(struct sim_node *n)
{
    for (size_t g = 0; g < n->world->groups_n; g++) {
        struct sim_place *p = &n->places[g];
        if (p->group == NULL) {
            continue;
        }
        files_look(n, g);
        if (p->take.at_ms != 0 && p->take.at_ms <= n->world->now) {
            files_written(n, g);
        }
        if (p->fetch.from != 0 && p->fetch.at_ms <= n->world->now) {
            files_fetched(n, g);
        }
    }
}

uint64_t files_deadline(const struct sim_node *n)
{
    uint64_t next = UINT64_MAX;
    for (size_t g = 0; g < n->world->groups_n; g++) {
        const struct sim_place *p = &n->places[g];
        if (p->group == NULL) {
            continue;
        }
        next = p->look_at_ms < next ? p->look_at_ms : next;
        next = p->take.at_ms != 0 && p->take.at_ms < next ? p->take.at_ms : next;
        next = p->fetch.from != 0 && p->fetch.at_ms < next ? p->fetch.at_ms : next;
    }
    return next;
}
