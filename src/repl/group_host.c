/* group_host.c - what the core calls during an event: notes what has to be done, for group_next(). */
#include "repl/group_internal.h"

/* A leader at rest tells the others what it has committed after so long; the library would only with the next
 * heartbeat, and reads at followers wait for it. Under load the next append carries it. */
#define COMMIT_NOTICE_MS 2u

static const struct entry *group_core_entry(void *ctx, uint64_t index)
{
    const struct group *g = ctx;
    return entrylog_at(&g->log, index);
}

static void group_core_vote(void *ctx, uint64_t term, uint64_t vote)
{
    struct group *g = ctx;
    ensure(term >= g->term);
    g->term = term;
    g->vote = vote;
    g->vote_dirty = true;
}

size_t group_bytes(const struct group *g, uint64_t first, uint64_t last)
{
    size_t bytes = 0;
    for (uint64_t i = first; i <= last; i++) {
        const struct entry *e = entrylog_at(&g->log, i);
        bytes += e == NULL ? 0 : e->data.len;
    }
    return bytes;
}

/* What lies in the journal from first on is about to be void. */
static void group_cut(struct group *g, uint64_t first)
{
    ensure(first > g->commit);
    g->tail_bytes -= group_bytes(g, first, g->log.last);
    entrylog_cut(&g->log, first);
    g->cuts++;
    if (first < g->persist_from) {
        g->persist_from = first;
    }
    struct run *run = fifo_back(&g->runs);
    while (run != NULL && run->first >= first) {
        fifo_pop_back(&g->runs);
        run = fifo_back(&g->runs);
    }
    if (run != NULL && run->last >= first) {
        run->last = first - 1;
    }
}

static void group_core_entries(void *ctx, uint64_t first, const struct entry *entries, size_t n)
{
    struct group *g = ctx;
    ensure(first <= g->log.last + 1);
    if (first <= g->log.last) {
        group_cut(g, first);
    }
    dkv_err err = entrylog_append(&g->log, entries, n);
    ensure(err == DKV_OK); /* the core has them already: going on without would be another log */
    g->tail_bytes += group_bytes(g, first, g->log.last);
}

void group_queue(struct group *g, const struct message *m)
{
    struct outgoing *out = fifo_push(&g->outbox);
    ensure(out != NULL);
    *out = (struct outgoing){.m = *m, .cuts = g->cuts};
}

void group_queue_empty(struct group *g, uint64_t to, uint64_t term, uint64_t index, uint64_t commit)
{
    struct message m = {.kind = MESSAGE_APPEND, .group = g->id, .from = g->self, .to = to, .term = term};
    m.append.prev_index = index;
    m.append.prev_term = group_term_at(g, index);
    m.append.commit = commit;
    group_queue(g, &m);
}

/* The library offers a snapshot for every answer of a peer that does not have it yet (B13). One offer per
 * heartbeat is enough: the peer fetches from the first on. And one behind which entries were stripped is of
 * no use: a newer one is needed. Nobody answers an offer before what is offered was fetched, and a leader
 * that hears nothing steps down: so an append goes with it, which is answered, if only by a no. */
static void group_offer(struct group *g, const struct message *m)
{
    struct peer *peer = group_peer(g, m->to);
    if (g->now < peer->offer_ms) {
        return;
    }
    uint64_t index = core_latest_snapshot(g->core)->index;
    peer->offer_ms = g->now + g->heartbeat_ms;
    if (index < g->log.stripped) {
        g->needs_newer = true;
    } else {
        group_queue(g, m);
    }
    group_queue_empty(g, m->to, m->term, index, index);
}

/* A peer that is thought to lack what was stripped may have it: the hint of a rejection can send the library
 * further back than need be (B17). So once per heartbeat it is asked: else a leader with a full disk, which
 * writes no snapshot, could neither commit nor hand over. */
static void group_ask_beyond_stripped(struct group *g, const struct message *m)
{
    struct peer *peer = group_peer(g, m->to);
    if (group_flow_is_barred(g, peer) && g->now >= peer->ask_ms) {
        peer->ask_ms = g->now + g->heartbeat_ms;
        group_queue_empty(g, m->to, m->term, g->log.stripped, g->log.stripped);
    }
}

static void group_core_send(void *ctx, const struct message *m)
{
    struct group *g = ctx;
    struct message out = *m;
    if (m->kind == MESSAGE_SNAPSHOT) {
        group_offer(g, m);
    } else if (m->kind != MESSAGE_APPEND) {
        group_queue(g, m);
    } else if (group_flow_append(g, &out)) {
        group_queue(g, &out);
        group_ask_beyond_stripped(g, m);
    }
}

void group_keep_file(struct group *g, struct slice file)
{
    ensure(file.len <= sizeof(g->file));
    if (file.len > 0) {
        memcpy(g->file, file.data, file.len);
    }
    g->file_len = file.len;
}

/* Whatever is under way of the old log no longer counts, neither to the disk nor to the peers. */
static void group_core_install(void *ctx, const struct core_snapshot *s)
{
    struct group *g = ctx;
    ensure(!g->install_dirty);
    ensure(!g->install_waits);
    group_keep_file(g, g->receiving->snapshot.file);
    while (g->runs.n > 0) {
        fifo_pop_back(&g->runs);
    }
    entrylog_restart(&g->log, s->index);
    g->cuts++;
    g->persist_from = s->index + 1;
    g->tail_bytes = 0;
    g->commit = s->index;
    g->applied = s->index;
    g->needs_newer = false;
    g->install_dirty = true;
}

static void group_core_forget(void *ctx, uint64_t base)
{
    struct group *g = ctx;
    entrylog_forget(&g->log, base);
}

static void group_core_commit(void *ctx, uint64_t index)
{
    struct group *g = ctx;
    if (index > g->commit) {
        g->tail_bytes -= group_bytes(g, g->commit + 1, index);
    } else { /* only without the guard */
        g->tail_bytes += group_bytes(g, index + 1, g->commit);
    }
    g->commit = index;
    g->notice_ms = g->now + COMMIT_NOTICE_MS;
}

struct core_host group_host(struct group *g)
{
    return (struct core_host){.ctx = g,
                              .entry = group_core_entry,
                              .on_vote = group_core_vote,
                              .on_entries = group_core_entries,
                              .on_install = group_core_install,
                              .on_forget = group_core_forget,
                              .on_send = group_core_send,
                              .on_commit = group_core_commit};
}
