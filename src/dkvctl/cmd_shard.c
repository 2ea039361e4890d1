/* cmd_shard.c - shard list and show: what each shard holds, and the replicas of one. */
#include "dkvctl/ctl.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "proto/shard_view.h"

#include <inttypes.h>

/* ---- list --------------------------------------------------------------------------------------------- */

static void shard_list_table(const struct ctl *ctl, const struct status_view *s)
{
    static const char *const headings[] = {"SHARD", "LEADER", "REPLICAS", "KEYS", "BYTES"};
    struct table t;
    struct shard_view v;
    table_init(&t, headings, 5);
    for (uint32_t i = 0; i < s->count; i++) {
        if (status_view_at(s, i, &v)) {
            table_printf(&t, "%" PRIu64, v.id);
            table_put(&t, slice_or(v.leader, "-"));
            table_put_list(&t, v.replicas, v.replica_count);
            table_put_figure(&t, v.keys, v.known);
            table_put_figure(&t, v.bytes, v.known);
        }
    }
    table_print(ctl, &t);
    table_fini(&t);
}

int cmd_shard_list(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    struct status_view s = {0};
    struct reply rep;
    int code = ctl_parse_operands(ctl, &in, 0, 0);
    if (code != CTL_GO) {
        return code;
    }
    code = 0;
    if (session_status(ctl, &s, &rep) != DKV_OK) {
        code = out_failed("shard list", &rep);
    } else if (out_is_json(ctl)) {
        out_json_list(ctl, status_view_json(&s, true), "shards");
    } else {
        shard_list_table(ctl, &s);
    }
    session_note_silence(ctl, "shard list", &s);
    status_view_fini(&s);
    return code;
}

/* ---- show --------------------------------------------------------------------------------------------- */

/* NULL: it is none, or that is not known. */
static const struct shard_member *shard_find_member(const struct shard_view *v, struct slice node)
{
    for (size_t i = 0; i < v->member_count; i++) {
        if (slice_eq(v->members[i].node, node)) {
            return &v->members[i];
        }
    }
    return NULL;
}

/* What the node itself says. */
static const char *shard_state(const struct shard_view *v, struct slice node)
{
    for (size_t i = 0; i < v->check_count; i++) {
        if (slice_eq(v->checks[i].node, node)) {
            return v->checks[i].quarantined ? "quarantined" : "ok";
        }
    }
    return "silent";
}

static void shard_show_row(struct table *t, const struct shard_view *v, struct slice node)
{
    const struct shard_member *m = shard_find_member(v, node);
    table_put(t, node);
    if (m == NULL) {
        table_printf(t, "-");
        table_printf(t, "-");
        table_printf(t, "-");
    } else {
        table_put(t, v->leads && slice_eq(v->leader, node) ? slice_str("leader") : m->role);
        table_put_figure(t, m->match, v->leads);
        table_put_figure(t, v->last > m->match ? v->last - m->match : 0, v->leads);
    }
    table_printf(t, "%s", v->id == 0 ? "-" : shard_state(v, node)); /* the cluster map is not compared */
}

static void shard_show(const struct ctl *ctl, const struct shard_view *v)
{
    static const char *const headings[] = {"NODE", "ROLE", "LOG", "BEHIND", "STATE"};
    struct table t;
    if (out_is_json(ctl)) {
        out_json(shard_view_json(v));
        return;
    }
    table_init(&t, headings, 5);
    for (size_t i = 0; i < v->replica_count; i++) {
        shard_show_row(&t, v, v->replicas[i]);
    }
    table_print(ctl, &t);
    table_fini(&t);
}

int cmd_shard_show(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    struct status_view s = {0};
    struct shard_view v;
    struct reply rep;
    uint32_t shard = 0;
    int code = ctl_parse_operands(ctl, &in, 1, 1);
    code = code == CTL_GO ? ctl_take_shard(ctl, argv[1], 0, &shard) : code;
    if (code != CTL_GO) {
        return code;
    }
    code = 0;
    if (session_status(ctl, &s, &rep) != DKV_OK) {
        code = out_failed("shard show", &rep);
    } else if (status_view_find(&s, shard, &v)) {
        shard_show(ctl, &v);
        session_note_silence(ctl, "shard show", &s);
    } else {
        out_error("shard show: there is no shard %u", (unsigned)shard);
        code = CTL_EXIT_MISSING;
    }
    status_view_fini(&s);
    return code;
}
