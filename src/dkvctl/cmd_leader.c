/* cmd_leader.c - leader list, transfer, balance, and snapshot: what an operator asks of leaders and replicas.
 */
#include "dkvctl/ctl.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "proto/shard_view.h"

#include <inttypes.h>

/* ---- list --------------------------------------------------------------------------------------------- */

/* The node meant to lead is the first of the shard's. */
static struct slice leader_meant(const struct shard_view *v)
{
    return v->replica_count > 0 ? v->replicas[0] : (struct slice){0};
}

static struct json *leader_json(const struct shard_view *v)
{
    struct json *shard = json_new_object();
    json_set(shard, "id", json_new_number(v->id));
    json_set(shard, "leader", v->leader.len > 0 ? json_new_bytes(v->leader) : json_new_null());
    json_set(shard, "meant", json_new_bytes(leader_meant(v)));
    json_set(shard, "term", shard_figure_json(v, v->term));
    return shard;
}

static void leader_print_json(const struct ctl *ctl, const struct status_view *s)
{
    struct shard_view v;
    struct json *root = json_new_object();
    struct json *list = json_new_array();
    for (uint32_t i = 0; i < s->count; i++) {
        if (status_view_at(s, i, &v)) {
            json_add(list, leader_json(&v));
        }
    }
    json_set(root, "leaders", list);
    out_json_list(ctl, root, "leaders");
}

static void leader_print(const struct ctl *ctl, const struct status_view *s)
{
    static const char *const headings[] = {"SHARD", "LEADER", "MEANT", "TERM"};
    struct table t;
    struct shard_view v;
    table_init(&t, headings, 4);
    for (uint32_t i = 0; i < s->count; i++) {
        if (status_view_at(s, i, &v)) {
            table_printf(&t, "%" PRIu64, v.id);
            table_put(&t, slice_or(v.leader, "-"));
            table_put(&t, leader_meant(&v));
            table_put_figure(&t, v.term, v.known);
        }
    }
    table_print(ctl, &t);
    table_fini(&t);
}

int cmd_leader_list(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    struct status_view s = {0};
    struct reply rep;
    int code = ctl_parse_operands(ctl, &in, 0, 0);
    if (code != CTL_GO) {
        return code;
    }
    if (session_status(ctl, &s, &rep) != DKV_OK) {
        code = out_failed("leader list", &rep);
    } else if (out_is_json(ctl)) {
        leader_print_json(ctl, &s);
        code = 0;
    } else {
        leader_print(ctl, &s);
        code = 0;
    }
    session_note_silence(ctl, "leader list", &s);
    status_view_fini(&s);
    return code;
}

/* ---- transfer ----------------------------------------------------------------------------------------- */

/* A request without an heir names the leader, or each copy of it would hand over again, perhaps back. */
static dkv_err leader_name_source(struct ctl *ctl, struct request *req, char name[NODE_NAME_MAX],
                                  struct reply *rep)
{
    struct status_view s = {0};
    struct shard_view v;
    if (session_status(ctl, &s, rep) == DKV_OK && status_view_find(&s, req->shard, &v) && v.leader.len > 0 &&
        v.leader.len <= NODE_NAME_MAX) {
        req->from = slice_of(memcpy(name, v.leader.data, v.leader.len), v.leader.len);
    }
    status_view_fini(&s);
    return rep->err;
}

int cmd_leader_transfer(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    struct request req = {.op = OP_TRANSFER};
    struct reply rep;
    int code = ctl_parse_operands(ctl, &in, 1, 2);
    if (code == CTL_GO) {
        code = ctl_take_shard(ctl, argv[1], 0, &req.shard);
    }
    if (code != CTL_GO) {
        return code;
    }
    req.key = in.operands == 2 ? slice_str(argv[2]) : (struct slice){0};
    if (req.key.len > NODE_NAME_MAX || (in.operands == 2 && req.key.len == 0)) {
        return ctl_usage_error(ctl, "NODE has to have 1 to %u bytes", NODE_NAME_MAX);
    }
    char leader[NODE_NAME_MAX];
    if ((req.key.len == 0 && leader_name_source(ctl, &req, leader, &rep) != DKV_OK) ||
        session_call(ctl, &req, &rep) != DKV_OK) {
        return out_failed("leader transfer", &rep);
    }
    if (out_is_json(ctl)) {
        struct json *root = json_new_object();
        json_set(root, "shard", json_new_number(req.shard));
        json_set(root, "leader", json_new_bytes(rep.leader));
        out_json(root);
    } else {
        out_printf("%.*s\n", (int)rep.leader.len, (const char *)rep.leader.data);
    }
    return 0;
}

/* ---- all nodes ---------------------------------------------------------------------------------------- */

/* Which nodes took it. Returns the exit code. */
static int leader_print_nodes(struct ctl *ctl, const char *what, const struct pack_value *nodes, uint64_t all)
{
    struct json *list = json_new_array();
    struct slice name;
    uint32_t n = 0;
    while (pack_get_bytes(pack_at(nodes, n), &name)) {
        if (out_is_json(ctl)) {
            json_add(list, json_new_bytes(name));
        } else {
            out_bytes(name);
            out_printf("\n");
        }
        n++;
    }
    if (out_is_json(ctl)) {
        struct json *root = json_new_object();
        json_set(root, "nodes", list);
        out_json(root);
    } else {
        json_free(list);
    }
    if (n < all) {
        out_error("%s: %u of %" PRIu64 " nodes did it, the others could not be reached", what, (unsigned)n,
                  all);
    }
    return n < all ? err_exit_code(DKV_UNAVAILABLE) : 0;
}

static int leader_ask_all(struct ctl *ctl, const char *what, const struct request *req)
{
    struct reply rep;
    const struct pack_value *root = NULL;
    struct pack_doc *doc = pack_doc_new();
    uint32_t n = 0;
    uint64_t all = 0;
    int code = 0;
    if (doc == NULL) {
        return out_no_memory();
    }
    if (session_call(ctl, req, &rep) == DKV_OK) {
        rep.err = pack_parse(doc, rep.value, &root);
    }
    if (rep.err == DKV_OK &&
        !(pack_get_array(pack_find(root, "nodes"), &n) && pack_get_u64(pack_find(root, "of"), &all))) {
        rep.err = DKV_MALFORMED;
    }
    code = rep.err == DKV_OK ? leader_print_nodes(ctl, what, pack_find(root, "nodes"), all)
                             : out_failed(what, &rep);
    pack_doc_free(doc);
    return code;
}

int cmd_leader_balance(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse_operands(ctl, &in, 0, 0);
    return code == CTL_GO ? leader_ask_all(ctl, "leader balance", &(struct request){.op = OP_BALANCE}) : code;
}

int cmd_snapshot(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    struct request req = {.op = OP_SNAPSHOT};
    int code = ctl_parse_operands(ctl, &in, 0, 1);
    if (code == CTL_GO && in.operands == 1) {
        code = ctl_take_shard(ctl, argv[1], 1, &req.shard);
    }
    return code == CTL_GO ? leader_ask_all(ctl, "snapshot", &req) : code;
}
