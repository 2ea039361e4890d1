/* shard_view.c - reads STATUS answers. */
#include "proto/shard_view.h"

#include "proto/json.h"
#include "proto/request.h"

#include <inttypes.h>
#include <stdio.h>

dkv_err status_view_read(struct status_view *s, const struct reply *rep)
{
    const struct pack_value *root = NULL;
    if (s->doc == NULL) {
        s->doc = pack_doc_new();
    }
    dkv_err err = s->doc == NULL ? DKV_NO_MEMORY : pack_parse(s->doc, rep->value, &root);
    if (err != DKV_OK) {
        return err;
    }
    s->shards = pack_find(root, "shards");
    s->meta = pack_find(root, "meta");
    s->nodes = pack_find(root, "nodes"); /* a node of an older version says nothing of them */
    if (!pack_get_u64(pack_find(root, "of"), &s->node_count)) {
        s->node_count = 0;
    }
    if (!pack_get_bytes(pack_find(root, "node"), &s->node)) {
        s->node = rep->node;
    }
    bool ok = pack_get_array(s->shards, &s->count) && pack_get_u64(pack_find(root, "epoch"), &s->epoch);
    return ok ? DKV_OK : DKV_MALFORMED;
}

static void shard_view_replicas(const struct pack_value *list, struct shard_view *out)
{
    while (out->replica_count < REPLICAS_MAX &&
           pack_get_bytes(pack_at(list, (uint32_t)out->replica_count), &out->replicas[out->replica_count])) {
        out->replica_count++;
    }
}

static void shard_view_members(const struct pack_value *list, struct shard_view *out)
{
    const struct pack_value *item;
    while (out->member_count < REPLICAS_MAX && (item = pack_at(list, (uint32_t)out->member_count)) != NULL) {
        struct shard_member *m = &out->members[out->member_count];
        if (!pack_get_bytes(pack_at(item, 1), &m->node)) {
            m->node = (struct slice){0};
        }
        if (!pack_get_bytes(pack_at(item, 2), &m->role) || !pack_get_u64(pack_at(item, 3), &m->match)) {
            return;
        }
        m->votes = slice_eq(m->role, slice_str("voter"));
        out->member_count++;
    }
}

static void shard_view_checks(const struct pack_value *list, struct shard_view *out)
{
    const struct pack_value *item;
    while (out->check_count < REPLICAS_MAX && (item = pack_at(list, (uint32_t)out->check_count)) != NULL) {
        struct shard_check *c = &out->checks[out->check_count];
        if (!pack_get_bytes(pack_at(item, 0), &c->node) ||
            !pack_get_bool(pack_at(item, 1), &c->quarantined) || !pack_get_u64(pack_at(item, 2), &c->index) ||
            !pack_get_u64(pack_at(item, 3), &c->hash) || !pack_get_u64(pack_at(item, 4), &c->found)) {
            return;
        }
        out->check_count++;
    }
}

static bool shard_view_read(const struct pack_value *v, struct shard_view *out)
{
    *out = (struct shard_view){0};
    if (!pack_get_u64(pack_find(v, "id"), &out->id)) {
        return false;
    }
    if (!pack_get_bytes(pack_find(v, "leader"), &out->leader)) {
        out->leader = (struct slice){0};
    }
    out->leads = pack_find_u64(v, "leads") != 0;
    out->term = pack_find_u64(v, "term");
    out->known = out->term > 0; /* a group is founded in term 1 */
    out->commit = pack_find_u64(v, "commit");
    out->applied = pack_find_u64(v, "applied");
    out->last = pack_find_u64(v, "last");
    out->lag = pack_find_u64(v, "lag");
    out->keys = pack_find_u64(v, "keys");
    out->bytes = pack_find_u64(v, "bytes");
    shard_view_replicas(pack_find(v, "replicas"), out);
    shard_view_members(pack_find(v, "members"), out);
    out->undecided = pack_find_u64(v, "undecided") != 0;
    shard_view_checks(pack_find(v, "checks"), out);
    return true;
}

bool status_view_at(const struct status_view *s, uint32_t i, struct shard_view *out)
{
    return shard_view_read(pack_at(s->shards, i), out);
}

bool status_node_at(const struct pack_value *nodes, uint32_t i, struct status_node *out)
{
    const struct pack_value *item = pack_at(nodes, i);
    if (!pack_get_bytes(pack_at(item, 4), &out->trouble)) {
        out->trouble = (struct slice){0}; /* a node of an older version tells none */
    }
    return item != NULL && pack_get_bytes(pack_at(item, 0), &out->name) &&
           pack_get_bytes(pack_at(item, 1), &out->disk) &&
           pack_get_u64(pack_at(item, 2), &out->heartbeat_ms) &&
           pack_get_u64(pack_at(item, 3), &out->election_ms);
}

bool status_view_has_node(const struct status_view *s, struct slice name)
{
    struct status_node node;
    for (uint32_t i = 0; status_node_at(s->nodes, i, &node); i++) {
        if (slice_eq(node.name, name)) {
            return true;
        }
    }
    return false;
}

uint64_t status_view_keys(const struct status_view *s)
{
    struct shard_view v;
    uint64_t keys = 0;
    for (uint32_t i = 0; i < s->count; i++) {
        keys += status_view_at(s, i, &v) ? v.keys : 0;
    }
    return keys;
}

bool status_view_find(const struct status_view *s, uint64_t shard, struct shard_view *out)
{
    if (shard == META_GROUP) {
        return shard_view_read(s->meta, out);
    }
    for (uint32_t i = 0; i < s->count; i++) {
        if (status_view_at(s, i, out) && out->id == shard) {
            return true;
        }
    }
    return false;
}

void status_view_fini(struct status_view *s)
{
    pack_doc_free(s->doc);
    *s = (struct status_view){0};
}

/* ---- as JSON ------------------------------------------------------------------------------------------ */

static struct json *shard_name_json(struct slice name)
{
    return name.len > 0 ? json_new_bytes(name) : json_new_null();
}

bool shard_member_has_log(const struct shard_member *m, uint64_t index)
{
    return m->votes && m->match >= index;
}

struct json *shard_figure_json(const struct shard_view *v, uint64_t figure)
{
    return v->known ? json_new_number(figure) : json_new_null();
}

static struct json *shard_member_json(const struct shard_view *v, const struct shard_member *m)
{
    struct json *member = json_new_object();
    json_set(member, "node", shard_name_json(m->node));
    json_set(member, "role", json_new_bytes(m->role));
    json_set(member, "match", v->leads ? json_new_number(m->match) : json_new_null());
    return member;
}

static struct json *shard_check_json(const struct shard_check *c)
{
    struct json *check = json_new_object();
    char hash[17];
    snprintf(hash, sizeof hash, "%016" PRIx64, c->hash);
    json_set(check, "node", shard_name_json(c->node));
    json_set(check, "quarantined", json_new_bool(c->quarantined));
    json_set(check, "index", json_new_number(c->index));
    json_set(check, "hash", c->index == 0 ? json_new_null() : json_new_text(hash));
    json_set(check, "found", json_new_number(c->found));
    return check;
}

/* What is known of the replicas' states: who is in quarantine, and what the last check found. */
static void shard_checks_json(struct json *shard, const struct shard_view *v)
{
    struct json *quarantined = json_new_array();
    struct json *checks = json_new_array();
    for (size_t i = 0; i < v->check_count; i++) {
        if (v->checks[i].quarantined) {
            json_add(quarantined, json_new_bytes(v->checks[i].node));
        }
        json_add(checks, shard_check_json(&v->checks[i]));
    }
    json_set(shard, "quarantined", quarantined);
    json_set(shard, "undecided", json_new_bool(v->undecided));
    json_set(shard, "checks", checks);
}

static struct json *shard_replicas_json(const struct shard_view *v)
{
    struct json *replicas = json_new_array();
    for (size_t i = 0; i < v->replica_count; i++) {
        json_add(replicas, json_new_bytes(v->replicas[i]));
    }
    return replicas;
}

struct json *shard_view_json(const struct shard_view *v)
{
    struct json *shard = json_new_object();
    struct json *members = json_new_array();
    json_set(shard, "id", json_new_number(v->id));
    json_set(shard, "leader", shard_name_json(v->leader));
    json_set(shard, "term", shard_figure_json(v, v->term));
    json_set(shard, "commit", shard_figure_json(v, v->commit));
    json_set(shard, "applied", shard_figure_json(v, v->applied));
    json_set(shard, "last", shard_figure_json(v, v->last));
    json_set(shard, "lag", shard_figure_json(v, v->lag));
    json_set(shard, "keys", shard_figure_json(v, v->keys));
    json_set(shard, "bytes", shard_figure_json(v, v->bytes));
    json_set(shard, "replicas", shard_replicas_json(v));
    for (size_t i = 0; i < v->member_count; i++) {
        json_add(members, shard_member_json(v, &v->members[i]));
    }
    json_set(shard, "members", members);
    shard_checks_json(shard, v);
    return shard;
}

static struct json *shard_view_short_json(const struct shard_view *v)
{
    struct json *shard = json_new_object();
    json_set(shard, "id", json_new_number(v->id));
    json_set(shard, "leader", shard_name_json(v->leader));
    json_set(shard, "replicas", shard_replicas_json(v));
    json_set(shard, "keys", shard_figure_json(v, v->keys));
    json_set(shard, "bytes", shard_figure_json(v, v->bytes));
    return shard;
}

static struct json *status_view_disks_json(const struct status_view *s)
{
    struct json *disks = json_new_object();
    struct status_node node;
    for (uint32_t i = 0; status_node_at(s->nodes, i, &node); i++) {
        char name[NODE_NAME_MAX + 1];
        snprintf(name, sizeof name, "%.*s", (int)node.name.len, (const char *)node.name.data);
        json_set(disks, name, json_new_bytes(node.disk));
    }
    return disks;
}

struct json *status_view_json(const struct status_view *s, bool in_short)
{
    struct json *root = json_new_object();
    struct json *shards = json_new_array();
    struct shard_view v;
    for (uint32_t i = 0; i < s->count; i++) {
        if (status_view_at(s, i, &v)) {
            json_add(shards, in_short ? shard_view_short_json(&v) : shard_view_json(&v));
        }
    }
    json_set(root, "epoch", json_new_number(s->epoch));
    if (!in_short) {
        json_set(root, "node", json_new_bytes(s->node));
        json_set(root, "disks", status_view_disks_json(s));
    }
    json_set(root, "shards", shards);
    return root;
}
