/* cmd_status.c - status: every shard at a glance. */
#include "dkvctl/ctl.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"
#include "proto/pack.h"
#include "proto/shard_view.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define STATUS_WATCH_S 1

/* Behind the table: it is about nodes, and mostly there is nothing to say. */
static void status_print_disks(const struct status_view *s)
{
    struct status_node node;
    for (uint32_t i = 0; status_node_at(s->nodes, i, &node); i++) {
        if (!slice_eq(node.disk, slice_str("well"))) {
            out_printf("the disk of node ");
            out_bytes(node.name);
            out_printf(" is ");
            out_bytes(node.disk);
            out_printf("\n");
        }
    }
}

static void status_state(struct table *t, const struct shard_view *v)
{
    struct buf state = {0};
    for (size_t i = 0; i < v->check_count; i++) {
        if (v->checks[i].quarantined) {
            buf_put_text(&state, state.len == 0 ? "quarantined:" : ",");
            buf_put(&state, v->checks[i].node);
        }
    }
    if (state.len == 0) {
        buf_put_text(&state, v->undecided ? "undecided" : v->leads ? "ok" : "leaderless");
    }
    table_put(t, buf_slice(&state));
    buf_fini(&state);
}

static void status_row(struct table *t, const struct shard_view *v)
{
    const uint64_t figures[] = {v->term, v->commit, v->applied, v->lag, v->keys, v->bytes};
    table_printf(t, "%" PRIu64, v->id);
    table_put(t, slice_or(v->leader, "-"));
    for (size_t i = 0; i < sizeof figures / sizeof figures[0]; i++) {
        table_put_figure(t, figures[i], v->known);
    }
    table_put_list(t, v->replicas, v->replica_count);
    status_state(t, v);
}

static void status_print(const struct ctl *ctl, const struct status_view *s)
{
    static const char *const headings[] = {"SHARD", "LEADER", "TERM",  "COMMIT",   "APPLIED",
                                           "LAG",   "KEYS",   "BYTES", "REPLICAS", "STATE"};
    if (out_is_json(ctl)) {
        out_json_list(ctl, status_view_json(s, false), "shards");
        return;
    }
    struct table t;
    struct shard_view v;
    table_init(&t, headings, 10);
    for (uint32_t i = 0; i < s->count; i++) {
        if (status_view_at(s, i, &v)) {
            status_row(&t, &v);
        }
    }
    table_print(ctl, &t);
    table_fini(&t);
    status_print_disks(s);
}

static int status_once(struct ctl *ctl, struct status_view *s)
{
    struct reply rep;
    session_renew(ctl);
    if (session_status(ctl, s, &rep) != DKV_OK) {
        return out_failed("status", &rep);
    }
    status_print(ctl, s);
    session_note_silence(ctl, "status", s);
    return 0;
}

/* Until Ctrl-C or until nobody reads; a cluster that is away for a while is told and asked again. */
static int status_watch(struct ctl *ctl, struct status_view *s)
{
    bool lines = out_is_json(ctl);
    do {
        out_printf("%s", !lines && out_is_terminal() ? "\033[H\033[2J" : "");
        status_once(ctl, s);
        out_printf("%s", !lines && !out_is_terminal() ? "\n" : "");
        if (!out_flush()) {
            return 0;
        }
    } while (nanosleep(&(struct timespec){.tv_sec = STATUS_WATCH_S}, NULL) == 0);
    return 0;
}

int cmd_status(struct ctl *ctl, int argc, char **argv)
{
    bool watch = false;
    const struct arg rows[] = {
        {.name = "watch", .kind = ARG_SWITCH, .help = "again every second", .on = &watch},
    };
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse(ctl, rows, 1, &in);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 0, 0) : code;
    if (code != CTL_GO) {
        return code;
    }
    struct status_view s = {0};
    code = watch ? status_watch(ctl, &s) : status_once(ctl, &s);
    status_view_fini(&s);
    return code;
}
