/* cluster.c - replicas of one group over a queue and disks of the test's making. */
#include "unit/repl/cluster.h"

#include "base/limits.h"
#include "base/mem.h"
#include "base/reader.h"
#include "lib/asserts.h"

static const uint64_t cluster_ids[CLUSTER_NODES_MAX] = {1, 2, 3, 4, 5};

static struct group *cluster_group(const struct cluster *c, uint64_t id, const struct group_saved *saved)
{
    struct group_config config = {
        .id = CLUSTER_GROUP,
        .self = id,
        .voters = cluster_ids,
        .voter_count = id <= c->founders ? c->founders : 0,
        .election_ms = 1000,
        .heartbeat_ms = 100,
        .seed = id * 77,
    };
    return group_new(&config, saved, c->now);
}

struct cluster *cluster_new(size_t n)
{
    struct cluster *c = mem_zalloc(1, sizeof(*c));
    ck_assert_ptr_nonnull(c);
    c->founders = n;
    for (uint64_t id = 1; id <= n; id++) {
        (void)cluster_join(c);
    }
    return c;
}

struct group_status cluster_status(const struct cluster *c, uint64_t id)
{
    struct group_status status;
    group_status(c->nodes[id].group, &status);
    return status;
}

uint64_t cluster_join(struct cluster *c)
{
    uint64_t id = ++c->n;
    struct group_saved saved = {0};
    ck_assert_uint_le(id, CLUSTER_NODES_MAX);
    c->nodes[id].first = 1;
    c->nodes[id].group = cluster_group(c, id, &saved);
    ck_assert_ptr_nonnull(c->nodes[id].group);
    cluster_drain(c, id);
    return id;
}

void cluster_cut(struct cluster_node *node, uint64_t from)
{
    while (node->entries_n > 0 && node->first + node->entries_n - 1 >= from) {
        mem_free((void *)(uintptr_t)node->entries[--node->entries_n].data.data);
    }
}

static void cluster_forget(struct cluster_node *node, uint64_t first)
{
    size_t drop = (size_t)(first - node->first);
    ck_assert_uint_le(drop, node->entries_n);
    for (size_t i = 0; i < drop; i++) {
        mem_free((void *)(uintptr_t)node->entries[i].data.data);
    }
    node->entries_n -= drop;
    memmove(node->entries, node->entries + drop, node->entries_n * sizeof(node->entries[0]));
    node->first = first;
}

bool cluster_snapshot(struct cluster *c, uint64_t id, uint64_t trailing)
{
    struct cluster_node *node = &c->nodes[id];
    struct group_snapshot s;
    if (!group_may_snapshot(node->group, &s) || s.index > group_settled(node->group)->stored) {
        return false; /* here no mark waits for the entries before it */
    }
    ck_assert_uint_eq(s.index, node->applied);
    node->snapshot_state = node->state;
    node->snapshot = s;
    node->snapshot.file = slice_of((const uint8_t *)&node->snapshot_state, sizeof(node->snapshot_state));
    group_snapshot_taken(node->group, c->now, &node->snapshot, trailing);
    cluster_forget(node, cluster_status(c, id).first);
    cluster_drain(c, id);
    return true;
}

dkv_err cluster_change(struct cluster *c, uint64_t leader, uint64_t id, int role)
{
    struct members now;
    struct members m = {0};
    uint64_t index;
    (void)group_members(c->nodes[leader].group, &now, &index);
    m.epoch = now.epoch + 1;
    for (size_t i = 0; i < now.n; i++) {
        if (now.at[i].id != id) {
            m.at[m.n++] = now.at[i];
        }
    }
    if (role != 0) {
        m.at[m.n++] = (struct member){.id = id, .role = (enum member_role)role};
    }
    dkv_err err = group_change(c->nodes[leader].group, c->now, &m);
    cluster_drain(c, leader);
    return err;
}

void cluster_free(struct cluster *c)
{
    for (uint64_t id = 1; id <= c->n; id++) {
        group_free(c->nodes[id].group);
        cluster_cut(&c->nodes[id], 1);
    }
    buf_fini(&c->wire);
    mem_free(c);
}

static void cluster_store(struct cluster_node *node, const struct effect *e)
{
    ck_assert_uint_le(e->entries.first, node->first + node->entries_n);
    ck_assert_uint_ge(e->entries.first, node->first);
    cluster_cut(node, e->entries.first);
    for (size_t i = 0; i < e->entries.n; i++) {
        struct entry *copy = &node->entries[node->entries_n++];
        *copy = e->entries.entries[i];
        copy->data.data = (const uint8_t *)mem_text(copy->data);
    }
}

static void cluster_send(struct cluster *c, struct cluster_node *node, const struct effect *e)
{
    static struct entry entries[APPEND_ENTRIES_MAX];
    struct message m;
    node->sent++;
    node->longest_send = e->send.body.len > node->longest_send ? e->send.body.len : node->longest_send;
    ck_assert_int_eq(message_decode(e->send.body, &m, entries, APPEND_ENTRIES_MAX), DKV_OK);
    c->nodes[e->send.to].entries_to += m.kind == MESSAGE_APPEND ? m.append.n : 0;
    if (!node->cut) {
        buf_put_u64(&c->wire, c->now + c->nodes[e->send.to].late_ms);
        buf_put_u64(&c->wire, e->send.to);
        buf_put_blob(&c->wire, e->send.body);
    }
}

static void cluster_carry_out(struct cluster *c, struct cluster_node *node, const struct effect *e)
{
    switch (e->kind) {
    case EFFECT_VOTE:
        ck_assert_uint_ge(e->vote.term, node->term);
        node->term = e->vote.term;
        node->vote = e->vote.vote;
        group_saved_in(node->group, ++node->batch);
        break;
    case EFFECT_ENTRIES:
        ck_assert_uint_gt(e->entries.first, node->applied);
        cluster_store(node, e);
        group_saved_in(node->group, ++node->batch);
        break;
    case EFFECT_SEND:
        cluster_send(c, node, e);
        break;
    case EFFECT_APPLY:
        ck_assert_uint_eq(e->apply.index, node->applied + 1);
        node->applied = e->apply.index;
        node->state = node->state * 31 + e->apply.index * 7 + e->apply.entry.data.len;
        break;
    case EFFECT_INSTALL:
        ck_assert_uint_eq(e->install.index, node->offered.index);
        ck_assert_uint_gt(e->install.index, node->applied);
        cluster_cut(node, 1);
        node->first = e->install.index + 1;
        node->snapshot = node->offered;
        node->snapshot_state = node->offered_state;
        node->snapshot.file = slice_of((const uint8_t *)&node->snapshot_state, sizeof(node->snapshot_state));
        node->applied = e->install.index;
        node->state = node->snapshot_state;
        node->installed++;
        group_saved_in(node->group, ++node->batch);
        break;
    case EFFECT_ROLE:
        node->roles++;
        break;
    }
}

void cluster_drain(struct cluster *c, uint64_t id)
{
    struct cluster_node *node = &c->nodes[id];
    uint64_t before = UINT64_MAX;
    while (before != node->batch) {
        struct effect e;
        while (group_next(node->group, &e)) {
            cluster_carry_out(c, node, &e);
        }
        before = node->batch;
        if (!node->slow) {
            group_durable(node->group, c->now, node->batch);
            while (group_next(node->group, &e)) {
                cluster_carry_out(c, node, &e);
            }
        }
    }
}

/* A snapshot's file is in its words, so there is nothing to fetch. */
static void cluster_note_offer(struct cluster_node *node, const struct message *m)
{
    struct members members;
    ck_assert_int_eq(members_decode(m->snapshot.members, &members), DKV_OK);
    ck_assert_uint_eq(m->snapshot.file.len, sizeof(node->offered_state));
    memcpy(&node->offered_state, m->snapshot.file.data, sizeof(node->offered_state));
    node->offered = (struct group_snapshot){.index = m->snapshot.last_index,
                                            .term = m->snapshot.last_term,
                                            .conf_index = m->snapshot.conf_index,
                                            .members = members};
    node->offers++;
}

static void cluster_deliver(struct cluster *c, uint64_t to, struct slice body)
{
    static struct entry entries[APPEND_ENTRIES_MAX];
    struct cluster_node *node = &c->nodes[to];
    struct message m;
    ck_assert_int_eq(message_decode(body, &m, entries, APPEND_ENTRIES_MAX), DKV_OK);
    if (node->group != NULL && !node->cut) {
        if (m.kind == MESSAGE_SNAPSHOT) {
            cluster_note_offer(node, &m);
            if (node->fetching) {
                return;
            }
        }
        if (m.kind == MESSAGE_APPEND && node->crowded) {
            m.append.n = 0;
        }
        group_receive(node->group, c->now, &m);
        cluster_drain(c, to);
    }
}

/* What is not due yet stays. True: something was delivered. */
static bool cluster_deliver_due(struct cluster *c)
{
    bool any = false;
    struct buf wire = c->wire;
    c->wire = (struct buf){0};
    struct reader r = reader_of(buf_slice(&wire));
    while (r.in.len > 0) {
        uint64_t when = reader_u64(&r);
        uint64_t to = reader_u64(&r);
        struct slice body = reader_blob(&r, FRAME_BYTES_MAX);
        if (when > c->now) {
            buf_put_u64(&c->wire, when);
            buf_put_u64(&c->wire, to);
            buf_put_blob(&c->wire, body);
        } else {
            cluster_deliver(c, to, body);
            any = true;
        }
    }
    ck_assert(reader_done(&r));
    buf_fini(&wire);
    return any;
}

static void cluster_deliver_all(struct cluster *c)
{
    while (cluster_deliver_due(c)) {
    }
}

void cluster_run(struct cluster *c, uint64_t ms)
{
    for (uint64_t end = c->now + ms; c->now < end; c->now++) {
        cluster_deliver_all(c);
        for (uint64_t id = 1; id <= c->n; id++) {
            struct group *g = c->nodes[id].group;
            if (g != NULL && group_deadline(g) <= c->now) {
                group_tick(g, c->now);
                cluster_drain(c, id);
            }
        }
    }
    cluster_deliver_all(c);
}

uint64_t cluster_elect(struct cluster *c)
{
    for (uint64_t end = c->now + 60000; c->now < end;) {
        cluster_run(c, 10);
        for (uint64_t id = 1; id <= c->n; id++) {
            if (c->nodes[id].group != NULL && !c->nodes[id].cut && cluster_status(c, id).ready) {
                return id;
            }
        }
    }
    ck_abort_msg("no leader within a minute");
}

dkv_err cluster_propose(struct cluster *c, uint64_t id, const char *text, size_t n)
{
    static struct slice commands[GROUP_INFLIGHT_ENTRIES + 1];
    for (size_t i = 0; i < n; i++) {
        commands[i] = slice_str(text);
    }
    uint64_t first;
    dkv_err err = group_propose(c->nodes[id].group, c->now, commands, n, &first);
    cluster_drain(c, id);
    return err;
}

void cluster_crash(struct cluster *c, uint64_t id)
{
    group_free(c->nodes[id].group);
    c->nodes[id].group = NULL;
}

void cluster_restart(struct cluster *c, uint64_t id, uint64_t commit)
{
    struct cluster_node *node = &c->nodes[id];
    struct group_saved saved = {.term = node->term,
                                .vote = node->vote,
                                .commit = commit,
                                .snapshot = node->snapshot,
                                .first = node->first,
                                .entries = node->entries,
                                .n = node->entries_n};
    node->applied = node->snapshot.index;
    node->state = node->snapshot_state;
    node->group = cluster_group(c, id, &saved);
    ck_assert_ptr_nonnull(node->group);
    cluster_drain(c, id);
}
