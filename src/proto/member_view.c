/* member_view.c - reads MEMBERS answers. */
#include "proto/member_view.h"

#include "proto/json.h"
#include "proto/request.h"

dkv_err member_list_read(struct member_list *list, struct pack_doc *doc, const struct reply *rep)
{
    const struct pack_value *root = NULL;
    *list = (struct member_list){0};
    dkv_err err = doc == NULL ? DKV_NO_MEMORY : pack_parse(doc, rep->value, &root);
    if (err != DKV_OK) {
        return err;
    }
    list->members = pack_find(root, "members");
    list->epoch = pack_find_u64(root, "epoch");
    list->feature_level = pack_find_u64(root, "feature_level");
    return pack_get_array(list->members, &list->count) ? DKV_OK : DKV_MALFORMED;
}

bool member_view_at(const struct member_list *list, uint32_t i, struct member_view *out)
{
    const struct pack_value *v = pack_at(list->members, i);
    *out = (struct member_view){0};
    out->life = pack_find_u64(v, "life");
    (void)pack_get_bytes(pack_find(v, "http"), &out->http);    /* an older node has none, */
    (void)pack_get_bool(pack_find(v, "silent"), &out->silent); /* nor this */
    return pack_get_u64(pack_find(v, "id"), &out->id) && pack_get_bytes(pack_find(v, "name"), &out->name) &&
           pack_get_bytes(pack_find(v, "peer"), &out->peer) &&
           pack_get_bytes(pack_find(v, "client"), &out->client) &&
           pack_get_bool(pack_find(v, "up"), &out->up);
}

static struct json *member_view_json(const struct member_view *m)
{
    struct json *v = json_new_object();
    json_set(v, "id", json_new_number(m->id));
    json_set(v, "name", json_new_bytes(m->name));
    json_set(v, "peer", json_new_bytes(m->peer));
    json_set(v, "client", json_new_bytes(m->client));
    json_set(v, "http", json_new_bytes(m->http));
    json_set(v, "up", json_new_bool(m->up));
    json_set(v, "life", json_new_number(m->life));
    json_set(v, "silent", json_new_bool(m->silent));
    return v;
}

struct json *member_list_json(const struct member_list *list)
{
    struct json *root = json_new_object();
    struct json *members = json_new_array();
    struct member_view m;
    for (uint32_t i = 0; member_view_at(list, i, &m); i++) {
        json_add(members, member_view_json(&m));
    }
    json_set(root, "members", members);
    json_set(root, "epoch", json_new_number(list->epoch));
    json_set(root, "feature_level", json_new_number(list->feature_level));
    return root;
}
