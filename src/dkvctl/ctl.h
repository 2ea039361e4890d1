/* ctl.h - what every command of dkvctl shares: the global flags, the table of commands and how one is run.
 *
 * A command is a function that gets its own name as argv[0], parses its flags with ctl_parse() and returns
 * the exit code. Data goes to stdout, words go to stderr. */
#ifndef DKV_DKVCTL_CTL_H
#define DKV_DKVCTL_CTL_H

#include "base/args.h"
#include "base/text.h"
#include "proto/request.h"

#define CTL_GO             (-1) /* of ctl_parse: not an exit code, go on */
#define CTL_EXIT_USAGE     2
#define CTL_EXIT_MISSING   3
#define CTL_EXIT_CHECK     9
#define CTL_EXIT_INTERRUPT 130

enum ctl_output { OUTPUT_SIMPLE, OUTPUT_JSON, OUTPUT_JSONL, OUTPUT_TABLE, OUTPUT_RAW };

#define CTL_ENV      "DKVCTL_" /* before the name of a flag, as a variable */
#define CTL_ROWS_MAX 32        /* flags of a command, with the global ones */

struct seen;
struct session;
struct words;
struct ctl_command;

struct ctl {
    /* as given */
    const char *endpoints_text;
    const char *output_text;
    const char *consistency_text; /* NULL: not given */
    const char *session_text;     /* --session FILE; NULL: not given */
    const char *request_id_text;  /* --request-id HEX:N; NULL: not given */
    uint64_t timeout_given_ms;    /* UINT64_MAX: not given */
    uint64_t max_stale_given_ms;  /* the same */
    bool verbose;
    bool quiet;
    bool trace;
    bool no_color;
    bool keep_going;
    bool help;
    bool version;
    const char *given[CTL_ROWS_MAX]; /* the names of the flags so far, each once; not of variables */
    size_t given_count;

    /* as understood, by ctl_settle() */
    enum ctl_output output;
    enum consistency consistency;
    uint64_t max_stale_ms;        /* with READ_STALE; 0: however old */
    const char *request_id_known; /* the text of which request_id was made */
    struct write_id request_id;   /* of the next write; sequence 0: the client numbers it itself */
    uint64_t timeout_ms;
    struct address endpoints[NODES_MAX];
    size_t endpoint_count;

    bool in_lines;           /* one of many commands: a missing key is an answer, and no failure */
    const struct ctl *batch; /* of commands that come from stdin, so that nothing else can: what they
                              * have in common; else NULL */
    struct arg *flags_out;   /* of ctl_command_flags() */
    size_t flag_count;       /* the same */
    const struct ctl_command *command; /* the one being run */
    struct session *session;           /* opened by the first request */
    struct seen *seen;                 /* seen.h; NULL: nothing is remembered */
    int seen_fd;                       /* of a command of the prompt: where that hears of it; else 0 */
};

typedef int (*ctl_run_fn)(struct ctl *ctl, int argc, char **argv);

struct ctl_command {
    const char *name;     /* one word or two: "get", "ring locate"; NULL: help is the heading of a group */
    const char *also[2];  /* other names; NULL: none */
    const char *operands; /* as usage shows them */
    const char *help;     /* one line */
    ctl_run_fn run;
};

/* ---- flags (ctl.c) ------------------------------------------------------------------------------------ */

/* The global ones; at most CTL_ROWS_MAX. */
size_t ctl_global_flags(struct ctl *ctl, struct arg *rows);

/* Those that stand before the command, with the environment and the defaults; in->stop_at_operand is set
 * here. */
int ctl_parse_globals(struct ctl *ctl, struct arg_input *in);

/* The same once these have been taken: before a command on a line, or between the two words of its name. */
int ctl_parse_more_globals(struct ctl *ctl, struct arg_input *in);

/* Warn of variables that begin as those of flags do and mean nothing: a mistyped one may ask another cluster.
 */
void ctl_tell_strangers(struct ctl *ctl);

/* Parse the flags of the running command: rows and the global ones, which may stand anywhere; of two with the
 * same name the command's counts. Operands come to stand from argv[1] on. Anything but CTL_GO ends the
 * command with that exit code: --help was answered, or what is wrong was said. Commands do nothing before. */
int ctl_parse(struct ctl *ctl, const struct arg *rows, size_t n, struct arg_input *in);

/* It was given as a flag, and so overrules a variable that does not go with it. name is without "--". */
bool ctl_is_flag(const struct ctl *ctl, const char *name);

/* CTL_GO: there are least to most operands. Else as ctl_parse(). */
int ctl_count_operands(struct ctl *ctl, const struct arg_input *in, int least, int most);

/* Both, for a command without flags of its own. */
int ctl_parse_operands(struct ctl *ctl, struct arg_input *in, int least, int most);

/* An operand that is the number of a shard, from least on. Returns CTL_GO, or says what is wrong and returns
 * the exit code. */
int ctl_take_shard(struct ctl *ctl, const char *text, uint32_t least, uint32_t *shard);

/* Say what is wrong with how the running command was called. Returns CTL_EXIT_USAGE. */
int ctl_usage_error(struct ctl *ctl, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* ---- commands (ctl_run.c) ----------------------------------------------------------------------------- */

/* By its name or another one, in any case; second is NULL for a name of one word. NULL: no such command. */
const struct ctl_command *ctl_find(const char *first, const char *second);

/* Whether word is the first of names of two words. */
bool ctl_is_group(const char *word);

/* The flags that a command takes beside the global ones, as it hands them to ctl_parse(): to be read only,
 * their values have no place. At most CTL_ROWS_MAX. */
size_t ctl_command_flags(const struct ctl *ctl, const struct ctl_command *c, struct arg *rows);

/* The overview of all commands, or of those whose first word is group. */
void ctl_print_help(struct ctl *ctl, const char *group);

/* Run the command that stands behind the global flags that were parsed, or what --help and --version ask for.
 * Returns its exit code; CTL_GO: there is none. */
int ctl_run(struct ctl *ctl, const struct arg_input *in);

/* ---- commands a line each (ctl_lines.c) --------------------------------------------------------------- */

/* EXIT or QUIT. */
bool ctl_is_exit(const struct words *w);

/* Run one line. Flags on it are its own. Sets *done at EXIT and QUIT. Returns the exit code. */
int ctl_run_line(struct ctl *ctl, struct slice line, bool *done);

/* Run the lines of stdin, up to the first failure. Returns its exit code. */
int ctl_run_batch(struct ctl *ctl);

/* ---- the commands ------------------------------------------------------------------------------------- */

/* The table, ended by a row without name and help. */
extern const struct ctl_command ctl_commands[];

/* A function for each; the table says what it does. */
int cmd_put(struct ctl *ctl, int argc, char **argv);
int cmd_get(struct ctl *ctl, int argc, char **argv);
int cmd_exists(struct ctl *ctl, int argc, char **argv);
int cmd_cas(struct ctl *ctl, int argc, char **argv);
int cmd_incr(struct ctl *ctl, int argc, char **argv);
int cmd_touch(struct ctl *ctl, int argc, char **argv);
int cmd_mget(struct ctl *ctl, int argc, char **argv);
int cmd_mput(struct ctl *ctl, int argc, char **argv);
int cmd_txn(struct ctl *ctl, int argc, char **argv);
int cmd_delete(struct ctl *ctl, int argc, char **argv);
int cmd_import(struct ctl *ctl, int argc, char **argv);
int cmd_export(struct ctl *ctl, int argc, char **argv);
int cmd_backup(struct ctl *ctl, int argc, char **argv);
int cmd_backup_verify(struct ctl *ctl, int argc, char **argv);
int cmd_restore(struct ctl *ctl, int argc, char **argv);
int cmd_scan(struct ctl *ctl, int argc, char **argv);
int cmd_watch(struct ctl *ctl, int argc, char **argv);
int cmd_lock(struct ctl *ctl, int argc, char **argv);
int cmd_status(struct ctl *ctl, int argc, char **argv);
int cmd_health(struct ctl *ctl, int argc, char **argv);
int cmd_metrics(struct ctl *ctl, int argc, char **argv);
int cmd_shard_list(struct ctl *ctl, int argc, char **argv);
int cmd_shard_show(struct ctl *ctl, int argc, char **argv);
int cmd_member_list(struct ctl *ctl, int argc, char **argv);
int cmd_member_replace(struct ctl *ctl, int argc, char **argv);
int cmd_leader_list(struct ctl *ctl, int argc, char **argv);
int cmd_leader_transfer(struct ctl *ctl, int argc, char **argv);
int cmd_leader_balance(struct ctl *ctl, int argc, char **argv);
int cmd_snapshot(struct ctl *ctl, int argc, char **argv);
int cmd_ring_show(struct ctl *ctl, int argc, char **argv);
int cmd_ring_locate(struct ctl *ctl, int argc, char **argv);
int cmd_ring_stats(struct ctl *ctl, int argc, char **argv);
int cmd_bench(struct ctl *ctl, int argc, char **argv);
int cmd_chaos_run(struct ctl *ctl, int argc, char **argv);
int cmd_chaos_replay(struct ctl *ctl, int argc, char **argv);
int cmd_check(struct ctl *ctl, int argc, char **argv);
int cmd_cluster_up(struct ctl *ctl, int argc, char **argv);
int cmd_cluster_down(struct ctl *ctl, int argc, char **argv);
int cmd_cluster_status(struct ctl *ctl, int argc, char **argv);
int cmd_cluster_kill(struct ctl *ctl, int argc, char **argv);
int cmd_cluster_pause(struct ctl *ctl, int argc, char **argv);
int cmd_cluster_resume(struct ctl *ctl, int argc, char **argv);
int cmd_cluster_logs(struct ctl *ctl, int argc, char **argv);
int cmd_log_dump(struct ctl *ctl, int argc, char **argv);
int cmd_recover(struct ctl *ctl, int argc, char **argv);
int cmd_completion(struct ctl *ctl, int argc, char **argv);
int cmd_version(struct ctl *ctl, int argc, char **argv);
int cmd_help(struct ctl *ctl, int argc, char **argv);

#endif
