/* status.c - a row per shard: this node's own, those of the others, and which one counts. */
#include "front/status.h"

#include "base/mem.h"
#include "front/info.h"
#include "front/router_internal.h"
#include "proto/pack.h"
#include "proto/shard_view.h"
#include "shard/drift.h"

/* Of all surveys that wait for other nodes. Those that wait for a frozen one end together, in one turn. */
#define SURVEYED_ROWS_MAX 4096u

/* A member of a shard's group. */
struct row_member {
    uint64_t replica;
    uint64_t role;  /* enum member_role */
    uint64_t match; /* known to have the log up to here; 0 but in a leader's row */
};

/* What a node knows of the state of its own replica (shard/drift.h). */
struct row_check {
    uint32_t node;
    bool in_doubt;
    uint64_t index; /* of the last check with a verdict; 0: none yet */
    uint64_t hash;
    uint64_t found; /* doubts since the node's start */
};

/* One shard, or the meta group. Nodes are ids of the map, so they outlive every message. */
struct row {
    bool known;
    uint32_t shard;
    uint64_t leader; /* node id; 0: unknown */
    uint64_t leads;  /* 1: the row comes from the leader itself */
    uint64_t term;
    uint64_t commit;
    uint64_t applied;
    uint64_t last;
    uint64_t lag; /* entries the slowest follower is behind, as its leader knows */
    uint64_t keys;
    uint64_t bytes;
    struct row_member members[REPLICAS_MAX]; /* none while a change is not known to be committed */
    uint32_t member_count;
    uint64_t undecided;                    /* 1, in a leader's row: states differ, and no majority is equal */
    struct row_check checks[REPLICAS_MAX]; /* of all nodes that answered; a node's own row has its own */
    uint32_t check_count;
};

/* The fields that travel as numbers, in order. */
static const struct {
    const char *name;
    size_t offset;
} row_fields[] = {
    {"leads", offsetof(struct row, leads)},   {"term", offsetof(struct row, term)},
    {"commit", offsetof(struct row, commit)}, {"applied", offsetof(struct row, applied)},
    {"last", offsetof(struct row, last)},     {"lag", offsetof(struct row, lag)},
    {"keys", offsetof(struct row, keys)},     {"bytes", offsetof(struct row, bytes)},
};

#define ROW_FIELDS (sizeof row_fields / sizeof row_fields[0])

static uint64_t *row_field(struct row *row, size_t i)
{
    return (uint64_t *)(void *)((char *)row + row_fields[i].offset);
}

/* ---- this node's rows --------------------------------------------------------------------------------- */

static uint64_t row_lag(struct replica *r, const struct map_shard *shard)
{
    uint64_t last = replica_status(r)->last;
    uint64_t lag = 0;
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        uint64_t match = 0;
        if (shard->replicas[i].id != replica_self(r) &&
            group_match(replica_group(r), shard->replicas[i].id, &match) && last - match > lag) {
            lag = last - match;
        }
    }
    return lag;
}

static void row_members(struct replica *r, struct row *row)
{
    struct members members = {.n = 0};
    uint64_t index = 0;
    if (!group_members(replica_group(r), &members, &index)) {
        return;
    }
    row->member_count = (uint32_t)members.n;
    for (size_t i = 0; i < members.n; i++) {
        uint64_t match = replica_status(r)->role == ROLE_LEADER ? replica_status(r)->last : 0;
        if (members.at[i].id != replica_self(r) && !group_match(replica_group(r), members.at[i].id, &match)) {
            match = 0;
        }
        row->members[i] = (struct row_member){members.at[i].id, members.at[i].role, match};
    }
}

static void row_check(struct node *n, uint32_t shard, struct row *row)
{
    struct drift_status s;
    node_drift(n, shard, &s);
    row->undecided = s.undecided;
    row->checks[row->check_count++] = (struct row_check){
        .node = node_self(n), .in_doubt = s.in_doubt, .index = s.checked, .hash = s.hash, .found = s.found};
}

/* False: no replica here. */
static bool row_local(struct node *n, uint32_t shard, struct row *row)
{
    struct replica *r = node_replica(n, shard);
    if (r == NULL) {
        return false;
    }
    const struct group_status *s = replica_status(r);
    const struct state *state = replica_state(r);
    *row = (struct row){
        .known = true,
        .shard = shard,
        .leader = node_leader(n, shard),
        .leads = s->ready,
        .term = s->term,
        .commit = s->commit,
        .applied = s->applied,
        .last = s->last,
        .lag = s->role == ROLE_LEADER ? row_lag(r, map_shard(node_map(n), shard)) : 0,
        .keys = state == NULL ? 0 : state_keys(state),
        .bytes = state == NULL ? 0 : state_bytes(state),
    };
    row_members(r, row);
    if (shard != META_GROUP) {
        row_check(n, shard, row);
    }
    return true;
}

/* ---- the answer --------------------------------------------------------------------------------------- */

static const char *const row_roles[] = {
    [MEMBER_VOTER] = "voter", [MEMBER_STANDBY] = "standby", [MEMBER_SPARE] = "spare"};

static void row_put_members(struct buf *out, const struct map *map, const struct row *row)
{
    pack_put_array(out, row->member_count);
    for (uint32_t i = 0; i < row->member_count; i++) {
        const struct row_member *m = &row->members[i];
        const struct map_replica *r = map_replica(map_shard(map, row->shard), m->replica);
        pack_put_array(out, 4);
        pack_put_u64(out, m->replica);
        if (r == NULL) {
            pack_put_nil(out); /* it does not belong any more */
        } else {
            pack_put_str(out, map_node(map, r->node)->name);
        }
        pack_put_str(out, row_roles[m->role]);
        pack_put_u64(out, m->match);
    }
}

static void row_put_checks(struct buf *out, const struct map *map, const struct row *row)
{
    pack_put_array(out, row->check_count);
    for (uint32_t i = 0; i < row->check_count; i++) {
        const struct row_check *c = &row->checks[i];
        pack_put_array(out, 5);
        pack_put_str(out, map_node(map, c->node)->name);
        pack_put_bool(out, c->in_doubt);
        pack_put_u64(out, c->index);
        pack_put_u64(out, c->hash);
        pack_put_u64(out, c->found);
    }
}

static void row_put(struct buf *out, const struct map *map, struct row *row)
{
    const struct map_shard *shard = map_shard(map, row->shard);
    const struct map_node *leader = map_node(map, (uint32_t)row->leader);
    pack_put_map(out, ROW_FIELDS + 6);
    pack_put_str(out, "id");
    pack_put_u64(out, row->shard);
    pack_put_str(out, "leader");
    if (leader == NULL) {
        pack_put_nil(out);
    } else {
        pack_put_str(out, leader->name);
    }
    for (size_t i = 0; i < ROW_FIELDS; i++) {
        pack_put_str(out, row_fields[i].name);
        pack_put_u64(out, *row_field(row, i));
    }
    pack_put_str(out, "replicas");
    pack_put_array(out, shard->replica_count);
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        pack_put_str(out, map_node(map, shard->replicas[i].node)->name);
    }
    pack_put_str(out, "members");
    row_put_members(out, map, row);
    pack_put_str(out, "undecided");
    pack_put_u64(out, row->undecided);
    pack_put_str(out, "checks");
    row_put_checks(out, map, row);
}

struct ask {
    struct forward forward;
    struct survey *survey;
};

/* What a node says of itself. */
struct report {
    bool given;
    enum disk_health disk;
    uint64_t heartbeat_ms;
    uint64_t election_ms;
    struct buf trouble; /* why it is not healthy; empty: it is */
};

struct survey {
    struct router_call *call;
    struct row *rows;                     /* by shard */
    struct report reports[NODES_MAX + 1]; /* by node id */
    uint32_t left;
    struct ask asks[NODES_MAX + 1];
};

/* Of all nodes that answered. */
static void reports_put(struct buf *out, const struct map *map, const struct report *reports)
{
    uint32_t count = 0;
    for (uint32_t id = 1; id <= map->node_count; id++) {
        count += reports[id].given;
    }
    pack_put_array(out, count);
    for (uint32_t id = 1; id <= map->node_count; id++) {
        if (reports[id].given) {
            pack_put_array(out, 5);
            pack_put_str(out, map_node(map, id)->name);
            pack_put_str(out, disk_health_name(reports[id].disk));
            pack_put_u64(out, reports[id].heartbeat_ms);
            pack_put_u64(out, reports[id].election_ms);
            pack_put_text(out, buf_slice(&reports[id].trouble));
        }
    }
}

/* rows[0] is the meta group's; what nobody knows is left out. */
static void survey_answer(struct survey *s)
{
    struct router_call *call = s->call;
    struct row *rows = s->rows;
    struct node *n = router_node(call->router);
    const struct map *map = node_map(n);
    struct buf body = {0};
    uint32_t count = 0;
    for (uint32_t i = 1; i < map->shard_count; i++) {
        count += rows[i].known;
    }
    pack_put_map(&body, rows[META_GROUP].known ? 6 : 5);
    pack_put_str(&body, "nodes");
    reports_put(&body, map, s->reports);
    pack_put_str(&body, "of");
    pack_put_u64(&body, map->node_count);
    pack_put_str(&body, "epoch");
    pack_put_u64(&body, map->epoch);
    pack_put_str(&body, "node");
    pack_put_str(&body, node_name(n));
    pack_put_str(&body, "shards");
    pack_put_array(&body, count);
    for (uint32_t i = 1; i < map->shard_count; i++) {
        if (rows[i].known) {
            row_put(&body, map, &rows[i]);
        }
    }
    if (rows[META_GROUP].known) {
        pack_put_str(&body, "meta");
        row_put(&body, map, &rows[META_GROUP]);
    }
    struct reply reply = {.err = buf_ok(&body) ? DKV_OK : DKV_NO_MEMORY, .value = buf_slice(&body)};
    router_answer(call, &reply);
    buf_fini(&body);
}

/* ---- gathering ---------------------------------------------------------------------------------------- */

static bool row_beats(const struct row *a, const struct row *b)
{
    if (!b->known || a->leads != b->leads) {
        return !b->known || a->leads > b->leads;
    }
    return a->leads != 0 ? a->term > b->term : a->applied > b->applied;
}

static void row_add_check(struct row *row, const struct row_check *check)
{
    for (uint32_t i = 0; i < row->check_count; i++) {
        if (row->checks[i].node == check->node) {
            return;
        }
    }
    if (row->check_count < REPLICAS_MAX) {
        row->checks[row->check_count++] = *check;
    }
}

/* The better row, with what either knows of the replicas' states. */
static void survey_add(struct survey *s, const struct map *map, const struct row *row)
{
    if (row->shard >= map->shard_count) {
        return;
    }
    struct row *kept = &s->rows[row->shard];
    struct row other = *row;
    if (row_beats(row, kept)) {
        other = *kept;
        *kept = *row;
    }
    for (uint32_t i = 0; i < other.check_count; i++) {
        row_add_check(kept, &other.checks[i]);
    }
}

static bool row_read_role(struct slice name, uint64_t *role)
{
    for (*role = MEMBER_VOTER; *role <= MEMBER_SPARE; (*role)++) {
        if (slice_eq(name, slice_str(row_roles[*role]))) {
            return true;
        }
    }
    return false;
}

/* A node of an older version sends none. */
static bool row_read_members(const struct pack_value *v, struct row *row)
{
    uint32_t n = 0;
    if (v == NULL || !pack_get_array(v, &n)) {
        return v == NULL;
    }
    for (uint32_t i = 0; i < n && i < REPLICAS_MAX; i++) {
        const struct pack_value *item = pack_at(v, i);
        struct row_member *m = &row->members[i];
        struct slice role;
        if (!pack_get_u64(pack_at(item, 0), &m->replica) || !pack_get_bytes(pack_at(item, 2), &role) ||
            !row_read_role(role, &m->role) || !pack_get_u64(pack_at(item, 3), &m->match)) {
            return false;
        }
        row->member_count = i + 1;
    }
    return true;
}

/* Likewise. */
static bool row_read_checks(const struct map *map, const struct pack_value *v, struct row *row)
{
    uint32_t n = 0;
    if (v == NULL || !pack_get_array(v, &n)) {
        return v == NULL;
    }
    for (uint32_t i = 0; i < n; i++) {
        const struct pack_value *item = pack_at(v, i);
        struct row_check c;
        struct slice name;
        if (!pack_get_bytes(pack_at(item, 0), &name) || !pack_get_bool(pack_at(item, 1), &c.in_doubt) ||
            !pack_get_u64(pack_at(item, 2), &c.index) || !pack_get_u64(pack_at(item, 3), &c.hash) ||
            !pack_get_u64(pack_at(item, 4), &c.found)) {
            return false;
        }
        const struct map_node *node = map_node_named(map, name);
        c.node = node == NULL ? 0 : node->id;
        if (node != NULL) {
            row_add_check(row, &c);
        }
    }
    return true;
}

static bool row_read(const struct map *map, const struct pack_value *v, struct row *row)
{
    uint64_t id = 0;
    struct slice leader;
    *row = (struct row){0};
    if (!pack_get_u64(pack_find(v, "id"), &id) || id >= map->shard_count) {
        return false;
    }
    row->known = true;
    row->shard = (uint32_t)id;
    if (pack_get_bytes(pack_find(v, "leader"), &leader)) {
        const struct map_node *node = map_node_named(map, leader);
        row->leader = node == NULL ? 0 : node->id;
    }
    for (size_t i = 0; i < ROW_FIELDS; i++) {
        if (!pack_get_u64(pack_find(v, row_fields[i].name), row_field(row, i))) {
            return false;
        }
    }
    if (!pack_get_u64(pack_find(v, "undecided"), &row->undecided)) {
        row->undecided = 0;
    }
    return row_read_members(pack_find(v, "members"), row) &&
           row_read_checks(map, pack_find(v, "checks"), row);
}

static void survey_read_reports(struct survey *s, const struct map *map, const struct pack_value *list)
{
    struct status_node said;
    for (uint32_t i = 0; status_node_at(list, i, &said); i++) {
        const struct map_node *node = map_node_named(map, said.name);
        enum disk_health disk;
        if (node != NULL && !s->reports[node->id].given && disk_health_named(said.disk, &disk)) {
            s->reports[node->id] = (struct report){.given = true,
                                                   .disk = disk,
                                                   .heartbeat_ms = said.heartbeat_ms,
                                                   .election_ms = said.election_ms};
            buf_put(&s->reports[node->id].trouble, said.trouble);
        }
    }
}

static void survey_read(struct survey *s, const struct map *map, struct slice body)
{
    struct pack_doc *doc = pack_doc_new();
    const struct pack_value *v = NULL;
    struct row row;
    uint32_t n = 0;
    if (doc != NULL && pack_parse(doc, body, &v) == DKV_OK && pack_get_array(pack_find(v, "shards"), &n)) {
        for (uint32_t i = 0; i < n; i++) {
            if (row_read(map, pack_at(pack_find(v, "shards"), i), &row)) {
                survey_add(s, map, &row);
            }
        }
        if (row_read(map, pack_find(v, "meta"), &row)) {
            survey_add(s, map, &row);
        }
    }
    survey_read_reports(s, map, pack_find(v, "nodes"));
    pack_doc_free(doc);
}

static bool survey_lacks_leader(const struct survey *s)
{
    uint32_t shards = node_map(router_node(s->call->router))->shard_count;
    uint32_t shard = 1;
    while (shard < shards && s->rows[shard].leads != 0) {
        shard++;
    }
    return shard < shards;
}

static void survey_part_done(struct survey *s)
{
    struct router_call *call = s->call;
    struct router *r = call->router;
    if (--s->left > 0) {
        return;
    }
    r->surveyed -= node_map(router_node(r))->shard_count;
    list_append(&r->looks, &r->surveys);
    if (call->wants_leaders && router_now(r) < call->patience_ms && survey_lacks_leader(s)) {
        router_wait(call);
    } else {
        survey_answer(s);
    }
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        buf_fini(&s->reports[id].trouble);
    }
    mem_free(s->rows);
    mem_free(s);
}

static void survey_on_reply(struct forward *f, const struct reply *reply)
{
    struct survey *s = CONTAINER(f, struct ask, forward)->survey;
    if (reply->err == DKV_OK) {
        survey_read(s, node_map(router_node(s->call->router)), reply->value);
    }
    survey_part_done(s);
}

static void survey_local(struct survey *s, struct node *n)
{
    const struct map *map = node_map(n);
    struct info_check check = {0};
    info_first_failure(s->call->router, &check);
    s->reports[node_self(n)] = (struct report){.given = true,
                                               .disk = node_disk_health(n),
                                               .heartbeat_ms = node_heartbeat_ms(n),
                                               .election_ms = s->call->router->config.election_ms,
                                               .trouble = check.reason};
    for (uint32_t shard = META_GROUP; shard < map->shard_count; shard++) {
        struct row row = {.known = true, .shard = shard}; /* unknown to all: still listed, without a leader */
        if (row_local(n, shard, &row) || !s->call->request.forwarded) {
            survey_add(s, map, &row);
        }
    }
}

static void survey_ask_others(struct survey *s, struct node *n)
{
    uint64_t deadline = router_parts_until(s->call);
    for (uint32_t id = 1; id <= node_map(n)->node_count; id++) {
        struct ask *ask = &s->asks[id];
        *ask = (struct ask){
            .forward = {.node = id,
                        .request = {.op = OP_STATUS},
                        .deadline_ms = deadline,
                        .cb = survey_on_reply},
            .survey = s,
        };
        if (node_forward(n, &ask->forward) == DKV_OK) {
            s->left++;
        }
    }
}

void status_gather(struct router_call *call)
{
    struct router *r = call->router;
    struct node *n = router_node(r);
    if (r->surveyed >= SURVEYED_ROWS_MAX && !call->request.forwarded) {
        list_push(&r->surveys, &call->link);
        return;
    }
    struct survey *s = mem_zalloc(1, sizeof *s);
    struct row *rows = mem_zalloc(node_map(n)->shard_count, sizeof *rows);
    if (s == NULL || rows == NULL) {
        mem_free(s);
        mem_free(rows);
        router_fail(call, DKV_NO_MEMORY, NULL);
        return;
    }
    r->surveyed += node_map(n)->shard_count;
    s->call = call;
    s->rows = rows;
    s->left = 1; /* this node's own part */
    survey_local(s, n);
    if (!call->request.forwarded) {
        survey_ask_others(s, n);
    }
    survey_part_done(s);
}
