/* ctl_run.c - the table of commands, finding one in it, running it, and help. */
#include "dkvctl/ctl.h"

#include "base/buf.h"
#include "dkvctl/data.h"
#include "dkvctl/output.h"
#include "dkvctl/seen.h"
#include "dkvctl/session.h"

#include <stdio.h>
#include <strings.h>

const struct ctl_command ctl_commands[] = {
    {.help = "Data"},
    {"put", {"set"}, "KEY [VALUE|-|@FILE]", "store a value; without VALUE it is read from a pipe", cmd_put},
    {"get", {NULL}, "KEY...", "print values", cmd_get},
    {"delete", {"del", "rm"}, "KEY...|--prefix P", "delete keys and print how many there were", cmd_delete},
    {"exists", {NULL}, "KEY...", "print how many of the keys there are; exit 3 when not all", cmd_exists},
    {"incr", {NULL}, "KEY [N]", "add N (1) to a number and print the sum", cmd_incr},
    {"touch", {NULL}, "KEY --ttl D|--persist", "give a key another time to live", cmd_touch},
    {"cas", {NULL}, "KEY --version N|--id ID VALUE", "store a value if the key is as it was", cmd_cas},
    {"mget", {NULL}, "KEY...", "print values of many keys, each shard's as of one moment", cmd_mget},
    {"mput",
     {NULL},
     "[-|@FILE]",
     "store many keys, each shard's of a batch at once; lines as of import",
     cmd_mput},
    {"txn", {NULL}, "[-|@FILE]", "compare, then change keys of one shard at once; exit 4: else", cmd_txn},
    {"scan", {NULL}, "[PREFIX]", "print keys and values in order, over all shards", cmd_scan},
    {"watch",
     {NULL},
     "KEY|--prefix P [-- CMD...]",
     "print every change, or run CMD for each; goes on until Ctrl-C",
     cmd_watch},
    {"lock",
     {NULL},
     "NAME -- CMD...",
     "run CMD while holding a lock; exit 4 when it is busy or lost",
     cmd_lock},
    {"import", {NULL}, "[FILE|-]", "store many keys, a line of JSON or key<TAB>value each", cmd_import},
    {"export", {NULL}, "[PREFIX]", "print keys and values as lines of JSON, for import", cmd_export},
    {"backup", {NULL}, "FILE|-", "write all keys into a file, each shard's as of one moment", cmd_backup},
    {"backup verify",
     {NULL},
     "FILE|-",
     "exit 0 when a backup is whole, 9 when not; print its manifest",
     cmd_backup_verify},
    {"restore", {NULL}, "FILE", "store the keys of a backup, in a cluster of any size", cmd_restore},
    {.help = "Cluster"},
    {"status", {NULL}, "", "shards: leader, term, log, size", cmd_status},
    {"health", {NULL}, "", "exit 0 when the node asked is healthy, 9 when not", cmd_health},
    {"metrics", {NULL}, "", "counters and measurements of one node, for Prometheus", cmd_metrics},
    {"shard list", {NULL}, "", "leader, replicas and size of every shard", cmd_shard_list},
    {"shard show", {NULL}, "SHARD", "the replicas of one shard; 0: the cluster map's", cmd_shard_show},
    {"member list", {NULL}, "", "nodes and their addresses", cmd_member_list},
    {"member replace",
     {NULL},
     "NODE",
     "give a node that lost its data directory a new life",
     cmd_member_replace},
    {"leader list", {NULL}, "", "who leads each shard, and who is meant to", cmd_leader_list},
    {"leader transfer",
     {NULL},
     "SHARD [NODE]",
     "hand a shard's leadership to NODE, or to the best follower",
     cmd_leader_transfer},
    {"leader balance", {NULL}, "", "hand every shard to the node meant to lead it", cmd_leader_balance},
    {"snapshot", {NULL}, "[SHARD]", "write snapshots now, at every replica", cmd_snapshot},
    {"ring show", {NULL}, "", "virtual nodes in order of position", cmd_ring_show},
    {"ring locate", {NULL}, "KEY", "the shard of a key and where it lives", cmd_ring_locate},
    {"ring stats", {NULL}, "", "share of each shard", cmd_ring_stats},
    {.help = "Local cluster"},
    {"cluster up",
     {NULL},
     "[-- DKVD-FLAGS]",
     "start a cluster on this machine, or what of it is down",
     cmd_cluster_up},
    {"cluster down", {NULL}, "", "stop its nodes", cmd_cluster_down},
    {"cluster status", {NULL}, "", "its nodes: up, down or paused", cmd_cluster_status},
    {"cluster kill", {NULL}, "NODE", "kill a node at once (SIGKILL)", cmd_cluster_kill},
    {"cluster pause", {NULL}, "NODE", "stop a node in its tracks (SIGSTOP)", cmd_cluster_pause},
    {"cluster resume", {NULL}, "NODE", "let a paused node go on (SIGCONT)", cmd_cluster_resume},
    {"cluster logs", {NULL}, "NODE", "print a node's log", cmd_cluster_logs},
    {.help = "Other"},
    {"log dump", {NULL}, "DIR", "print the log entries in a stopped node's data directory", cmd_log_dump},
    {"recover",
     {NULL},
     "--plan|--apply DIR...",
     "after a lost quorum: what data directories still have, and a new cluster of it",
     cmd_recover},
    {"bench", {NULL}, "", "measure throughput and latency", cmd_bench},
    {"chaos run", {NULL}, "", "hurt a cluster under load; exit 9 when a promise was broken", cmd_chaos_run},
    {"chaos replay", {NULL}, "SEED", "the same faults as in a run before", cmd_chaos_replay},
    {"check", {NULL}, "FILE|-", "exit 0 when a recorded history is linearizable, 9 when not", cmd_check},
    {"completion",
     {NULL},
     "bash|zsh|fish",
     "print a script that completes commands and flags in a shell",
     cmd_completion},
    {"version", {NULL}, "", "print the version", cmd_version},
    {"help", {NULL}, "[COMMAND]", "print help", cmd_help},
    {.name = NULL},
};

static bool ctl_is_end(const struct ctl_command *c)
{
    return c->name == NULL && c->help == NULL;
}

const struct ctl_command *ctl_find(const char *first, const char *second)
{
    char name[64];
    int len = second == NULL ? snprintf(name, sizeof name, "%s", first)
                             : snprintf(name, sizeof name, "%s %s", first, second);
    for (const struct ctl_command *c = ctl_commands; len < (int)sizeof name && !ctl_is_end(c); c++) {
        bool also = (c->also[0] != NULL && strcasecmp(name, c->also[0]) == 0) ||
                    (c->also[1] != NULL && strcasecmp(name, c->also[1]) == 0);
        if (c->name != NULL && (also || strcasecmp(name, c->name) == 0)) {
            return c;
        }
    }
    return NULL;
}

bool ctl_is_group(const char *word)
{
    size_t len = strlen(word);
    for (const struct ctl_command *c = ctl_commands; !ctl_is_end(c); c++) {
        if (c->name != NULL && strncasecmp(c->name, word, len) == 0 && c->name[len] == ' ') {
            return true;
        }
    }
    return false;
}

size_t ctl_command_flags(const struct ctl *ctl, const struct ctl_command *c, struct arg *rows)
{
    struct ctl own = *ctl;
    char name[] = "dkvctl";
    char *argv[] = {name, NULL};
    own.command = c;
    own.help = false;
    own.flags_out = rows;
    own.flag_count = 0;
    c->run(&own, 1, argv);
    return own.flag_count;
}

void ctl_print_help(struct ctl *ctl, const char *group)
{
    struct buf text = {0};
    size_t len = group == NULL ? 0 : strlen(group);
    buf_put_text(&text, "usage: dkvctl [flags] COMMAND [args]\n");
    for (const struct ctl_command *c = ctl_commands; !ctl_is_end(c); c++) {
        char usage[64];
        snprintf(usage, sizeof usage, "%s %s", c->name != NULL ? c->name : "",
                 c->operands != NULL ? c->operands : "");
        bool wanted = group == NULL ||
                      (c->name != NULL && strncasecmp(c->name, group, len) == 0 && c->name[len] == ' ');
        if (c->name == NULL && group == NULL) {
            buf_printf(&text, "\n%s\n", c->help);
        } else if (wanted) {
            buf_printf(&text, "  %-32s  %s\n", usage, c->help);
        }
    }
    if (group == NULL) {
        struct arg rows[CTL_ROWS_MAX];
        buf_put_text(&text, "\nFlags (also as DKVCTL_OUTPUT and so on in the environment)\n");
        args_help(&(struct arg_set){.rows = rows, .n = ctl_global_flags(ctl, rows)}, &text);
        buf_put_text(&text,
                     "\ndkvctl help COMMAND tells more. Without a command, a pipe gives one per line.\n");
    }
    out_bytes(buf_slice(&text));
    buf_fini(&text);
}

static int ctl_refuse_command(const char *first, const char *second)
{
    struct buf name = {0};
    text_escape(slice_str(first), 40, &name);
    buf_put_text(&name, second != NULL ? " " : "");
    text_escape(slice_str(second != NULL ? second : ""), 40, &name);
    out_error("unknown command \"%s\"; dkvctl help lists them all", buf_text(&name));
    buf_fini(&name);
    return CTL_EXIT_USAGE;
}

static int ctl_call(struct ctl *ctl, const struct ctl_command *c, int argc, char **argv)
{
    ctl->command = c;
    session_renew(ctl);
    int code = c->run(ctl, argc, argv);
    return data_worse(code, seen_save(ctl));
}

/* argv[1] is the first of two words; global flags may stand before the second. */
static int ctl_run_in_group(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc - 1, .argv = argv + 1};
    int code = ctl_parse_more_globals(ctl, &in);
    if (code != CTL_GO) {
        return code;
    }
    if (in.operands == 0) {
        ctl_print_help(ctl, argv[1]);
        return ctl->help ? 0 : CTL_EXIT_USAGE;
    }
    const struct ctl_command *c = ctl_find(argv[1], argv[2]);
    return c == NULL ? ctl_refuse_command(argv[1], argv[2]) : ctl_call(ctl, c, in.operands, argv + 2);
}

/* argv[1] and perhaps argv[2] name the command. */
static int ctl_run_named(struct ctl *ctl, int argc, char **argv)
{
    const struct ctl_command *c = argc > 2 ? ctl_find(argv[1], argv[2]) : NULL;
    if (c != NULL) { /* "backup verify" is a command, and "backup" is another one */
        return ctl_call(ctl, c, argc - 2, argv + 2);
    }
    c = ctl_find(argv[1], NULL);
    if (c != NULL) {
        return ctl_call(ctl, c, argc - 1, argv + 1);
    }
    return ctl_is_group(argv[1]) ? ctl_run_in_group(ctl, argc, argv) : ctl_refuse_command(argv[1], NULL);
}

int ctl_run(struct ctl *ctl, const struct arg_input *in)
{
    char name[] = "version";
    char *version[] = {name, name, NULL};
    if (in->operands > 0) {
        return ctl_run_named(ctl, in->operands + 1, in->argv);
    }
    if (ctl->version) {
        return ctl_run_named(ctl, 2, version);
    }
    if (ctl->help) {
        ctl_print_help(ctl, NULL);
        return 0;
    }
    return CTL_GO;
}

int cmd_help(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl->help ? CTL_GO : ctl_parse_operands(ctl, &in, 0, 2);
    if (code != CTL_GO) {
        return code;
    }
    if (in.operands == 0) {
        ctl_print_help(ctl, NULL);
        return 0;
    }
    ctl->help = true;
    return ctl_run_named(ctl, in.operands + 1, argv);
}

int cmd_version(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    int code = ctl_parse_operands(ctl, &in, 0, 0);
    if (code != CTL_GO) {
        return code;
    }
    if (out_is_json(ctl)) {
        struct json *root = json_new_object();
        json_set(root, "version", json_new_text(DKV_VERSION));
        out_json(root);
    } else {
        out_printf("dkvctl %s\n", DKV_VERSION);
    }
    return 0;
}
