/* ctl.c - the global flags, and how a command parses its own. */
#include "dkvctl/ctl.h"

#include "base/buf.h"
#include "base/mem.h"
#include "dkvctl/output.h"
#include "dkvctl/seen.h"

#include <stdarg.h>
#include <stdio.h>

#define CTL_STRANGERS_MAX 16

static size_t ctl_global_switches(struct ctl *ctl, struct arg *rows)
{
    const struct arg all[] = {
        {.name = "verbose",
         .letter = 'v',
         .kind = ARG_SWITCH,
         .help = "tell of retries",
         .on = &ctl->verbose},
        {.name = "quiet",
         .letter = 'q',
         .kind = ARG_SWITCH,
         .help = "only data and errors",
         .on = &ctl->quiet},
        {.name = "trace",
         .kind = ARG_SWITCH,
         .help = "endpoint, shard, hops and latency on stderr",
         .on = &ctl->trace},
        {.name = "no-color", .kind = ARG_SWITCH, .help = "no colors in tables", .on = &ctl->no_color},
        {.name = "keep-going",
         .kind = ARG_SWITCH,
         .help = "commands from stdin, import, restore: do not stop at a failure",
         .on = &ctl->keep_going},
        {.name = "version",
         .kind = ARG_SWITCH,
         .help = "print the version",
         .on = &ctl->version,
         .no_env = true},
        {.name = "help",
         .letter = 'h',
         .kind = ARG_SWITCH,
         .help = "print help",
         .on = &ctl->help,
         .no_env = true},
    };
    memcpy(rows, all, sizeof all);
    return sizeof all / sizeof all[0];
}

size_t ctl_global_flags(struct ctl *ctl, struct arg *rows)
{
    const struct arg all[] = {
        {.name = "endpoints",
         .letter = 'e',
         .kind = ARG_TEXT,
         .value = "HOST:PORT,...",
         .preset = "127.0.0.1:5000",
         .help = "nodes to ask; the others are learned",
         .text = &ctl->endpoints_text},
        {.name = "output",
         .letter = 'o',
         .kind = ARG_TEXT,
         .value = "simple|json|jsonl|table|raw",
         .preset = "simple",
         .help = "how data is printed",
         .text = &ctl->output_text},
        {.name = "consistency",
         .letter = 'c',
         .kind = ARG_TEXT,
         .value = "linearizable|session|stale",
         .help = "of reads [linearizable]",
         .text = &ctl->consistency_text},
        {.name = "max-stale",
         .kind = ARG_DURATION,
         .value = "D",
         .help = "stale reads, refused when they could be older than this",
         .number = &ctl->max_stale_given_ms},
        {.name = "session",
         .kind = ARG_TEXT,
         .value = "FILE",
         .help = "keeps what was seen, for session reads of later runs",
         .text = &ctl->session_text},
        {.name = "request-id",
         .kind = ARG_TEXT,
         .value = "HEX:N",
         .help = "identity of the next write, to ask again what became of it",
         .text = &ctl->request_id_text,
         .no_env = true},
        {.name = "timeout",
         .letter = 't',
         .kind = ARG_DURATION,
         .value = "D",
         .help = "of the whole command with its retries [5s]",
         .number = &ctl->timeout_given_ms},
    };
    memcpy(rows, all, sizeof all);
    size_t n = sizeof all / sizeof all[0];
    return n + ctl_global_switches(ctl, rows + n);
}

/* The same behind the command: flags only, as defaults and environment have been taken. */
static size_t ctl_later_rows(struct ctl *ctl, struct arg *rows)
{
    size_t n = ctl_global_flags(ctl, rows);
    for (size_t i = 0; i < n; i++) {
        rows[i].preset = NULL;
        rows[i].no_env = true;
    }
    return n;
}

/* All flags there are: the global ones, then those of each command. NULL: no memory. */
static struct arg *ctl_all_flags(struct ctl *ctl, size_t *n)
{
    size_t commands = 0;
    while (ctl_commands[commands].name != NULL || ctl_commands[commands].help != NULL) {
        commands++;
    }
    struct arg *all = mem_zalloc((commands + 1) * CTL_ROWS_MAX, sizeof *all);
    *n = all == NULL ? 0 : ctl_global_flags(ctl, all);
    for (size_t i = 0; all != NULL && i < commands; i++) {
        if (ctl_commands[i].name != NULL) {
            *n += ctl_command_flags(ctl, &ctl_commands[i], all + *n);
        }
    }
    return all;
}

void ctl_tell_strangers(struct ctl *ctl)
{
    struct arg rows[CTL_ROWS_MAX];
    struct arg_set set = {.rows = rows, .n = ctl_global_flags(ctl, rows), .env_prefix = CTL_ENV};
    struct buf words = {0};
    args_put_strangers(&set, CTL_STRANGERS_MAX, &words);
    if (words.len == 0 || ctl->quiet) {
        buf_fini(&words);
        return;
    }
    buf_reset(&words); /* they may be of single commands */
    struct arg *all = ctl_all_flags(ctl, &set.n);
    set.rows = all;
    args_put_strangers(&set, CTL_STRANGERS_MAX, &words);
    for (struct slice rest = buf_slice(&words); all != NULL && rest.len > 0;) {
        struct slice line;
        slice_cut(&rest, '\n', &line);
        out_note(ctl, "%.*s", (int)line.len, (const char *)line.data);
    }
    mem_free(all);
    buf_fini(&words);
}

/* One of names; -1: none. */
static int ctl_choose(const char *text, const char *const *names, int n)
{
    for (int i = 0; i < n; i++) {
        if (strcmp(text, names[i]) == 0) {
            return i;
        }
    }
    return -1;
}

bool ctl_is_flag(const struct ctl *ctl, const char *name)
{
    return ctl_choose(name, ctl->given, (int)ctl->given_count) >= 0;
}

static int ctl_parse_rows(struct ctl *ctl, const struct arg *rows, size_t n, struct arg_input *in)
{
    struct buf why = {0};
    struct arg_origin origins[CTL_ROWS_MAX] = {0};
    const struct arg_set set = {.rows = rows, .n = n, .env_prefix = CTL_ENV};
    in->origins = origins;
    dkv_err err = args_parse(&set, in, &why);
    in->origins = NULL;
    for (size_t i = 0; i < n; i++) {
        if (origins[i].from == ARG_FROM_FLAG && !ctl_is_flag(ctl, rows[i].name)) {
            ensure(ctl->given_count < CTL_ROWS_MAX); /* global ones and those of one command */
            ctl->given[ctl->given_count++] = rows[i].name;
        }
    }
    if (err != DKV_OK) {
        out_error("%s", out_reason(&why, err));
    } else {
        in->argv[1 + in->operands] = NULL; /* they moved down: else the last ones would be there twice */
    }
    buf_fini(&why);
    return err == DKV_OK ? CTL_GO : err_exit_code(err);
}

static int ctl_refuse(const char *flag, const char *text, const char *allowed)
{
    struct buf shown = {0};
    text_escape(slice_str(text), 100, &shown);
    out_error("%s: \"%s\" is not %s", flag, buf_text(&shown), allowed);
    buf_fini(&shown);
    return CTL_EXIT_USAGE;
}

/* --max-stale asks for stale reads. */
static int ctl_settle_consistency(struct ctl *ctl)
{
    bool bounded = ctl->max_stale_given_ms != UINT64_MAX;
    enum consistency level = bounded ? READ_STALE : READ_LINEARIZABLE;
    const char *text = ctl->consistency_text;
    if (text != NULL && !consistency_parse(slice_str(text), &level)) {
        return ctl_refuse("--consistency", text, "linearizable, session or stale");
    }
    if (bounded && level != READ_STALE && ctl_is_flag(ctl, "max-stale") != ctl_is_flag(ctl, "consistency")) {
        bounded = ctl_is_flag(ctl, "max-stale");
        level = bounded ? READ_STALE : level;
    }
    if (bounded && (level != READ_STALE || ctl->max_stale_given_ms == 0)) {
        out_error(level == READ_STALE ? "--max-stale has to be at least 1ms"
                                      : "--max-stale goes with --consistency stale alone");
        return CTL_EXIT_USAGE;
    }
    ctl->consistency = level;
    ctl->max_stale_ms = bounded ? ctl->max_stale_given_ms : 0;
    return CTL_GO;
}

/* "HEX:N": 16 bytes, not all zero, and a number from 1. Further writes of the run count on from there. */
static int ctl_settle_request_id(struct ctl *ctl)
{
    struct write_id id = {0};
    struct buf client = {0};
    if (ctl->request_id_text == NULL || ctl->request_id_text == ctl->request_id_known) {
        return CTL_GO;
    }
    struct slice hex;
    struct slice number = slice_str(ctl->request_id_text);
    bool fine = slice_cut(&number, ':', &hex) && text_parse_hex(hex, &client) == DKV_OK &&
                client.len == sizeof id.client && memcmp(client.data, id.client, client.len) != 0 &&
                text_parse_u64(number, &id.sequence) == DKV_OK && id.sequence > 0;
    if (fine) {
        memcpy(id.client, client.data, client.len);
    }
    buf_fini(&client);
    if (!fine) {
        return ctl_refuse("--request-id", ctl->request_id_text,
                          "32 hexadecimal digits that are not all 0, a colon and a number from 1");
    }
    ctl->request_id = id;
    ctl->request_id_known = ctl->request_id_text;
    return CTL_GO;
}

/* Understand the global flags. */
static int ctl_settle(struct ctl *ctl)
{
    static const char *const outputs[] = {"simple", "json", "jsonl", "table", "raw"};
    int output = ctl_choose(ctl->output_text, outputs, 5);
    if (output < 0) {
        return ctl_refuse("--output", ctl->output_text, "simple, json, jsonl, table or raw");
    }
    if (ctl_settle_consistency(ctl) != CTL_GO) {
        return CTL_EXIT_USAGE;
    }
    ctl->timeout_ms = ctl->timeout_given_ms == UINT64_MAX ? TIMEOUT_MS_DEFAULT : ctl->timeout_given_ms;
    if (ctl->timeout_ms < 1 || ctl->timeout_ms > TIMEOUT_MS_MAX) {
        out_error("--timeout has to be from 1ms to %us", TIMEOUT_MS_MAX / 1000);
        return CTL_EXIT_USAGE;
    }
    if (text_parse_addresses(slice_str(ctl->endpoints_text), ctl->endpoints, NODES_MAX,
                             &ctl->endpoint_count) != DKV_OK) {
        return ctl_refuse("--endpoints", ctl->endpoints_text, "a list of host:port, with commas between");
    }
    ctl->output = (enum ctl_output)output;
    int code = ctl_settle_request_id(ctl);
    return code == CTL_GO ? seen_open(ctl) : code;
}

int ctl_parse_more_globals(struct ctl *ctl, struct arg_input *in)
{
    struct arg rows[CTL_ROWS_MAX];
    in->stop_at_operand = true;
    size_t n = ctl_later_rows(ctl, rows);
    return ctl_parse_rows(ctl, rows, n, in);
}

int ctl_parse_globals(struct ctl *ctl, struct arg_input *in)
{
    struct arg rows[CTL_ROWS_MAX];
    in->stop_at_operand = true;
    size_t n = ctl_global_flags(ctl, rows);
    return ctl_parse_rows(ctl, rows, n, in);
}

/* The global flags but those that the command has its own of. */
static size_t ctl_other_globals(struct ctl *ctl, const struct arg *rows, size_t n, struct arg *out)
{
    size_t count = ctl_global_flags(ctl, out);
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        bool taken = false;
        for (size_t k = 0; k < n; k++) {
            taken = taken || strcmp(rows[k].name, out[i].name) == 0;
        }
        out[kept] = out[i];
        kept += taken ? 0 : 1;
    }
    return kept;
}

static int ctl_print_command_help(struct ctl *ctl, const struct arg *rows, size_t n)
{
    const struct ctl_command *c = ctl->command;
    struct arg global[CTL_ROWS_MAX];
    struct buf text = {0};
    buf_printf(&text, "usage: dkvctl [flags] %s%s%s\n\n%s\n", c->name, c->operands[0] != '\0' ? " " : "",
               c->operands, c->help);
    for (size_t i = 0; i < 2 && c->also[i] != NULL; i++) {
        buf_printf(&text, "%s%s", i == 0 ? "\nalso: " : ", ", c->also[i]);
    }
    buf_put_text(&text, c->also[0] != NULL ? "\n" : "");
    if (n > 0) {
        buf_put_text(&text, "\nflags\n");
        args_help(&(struct arg_set){.rows = rows, .n = n}, &text);
    }
    buf_put_text(&text, "\nglobal flags\n");
    args_help(&(struct arg_set){.rows = global, .n = ctl_other_globals(ctl, rows, n, global)}, &text);
    out_bytes(buf_slice(&text));
    buf_fini(&text);
    return 0;
}

int ctl_parse(struct ctl *ctl, const struct arg *rows, size_t n, struct arg_input *in)
{
    struct arg all[CTL_ROWS_MAX];
    ensure(n <= CTL_ROWS_MAX);
    if (n > 0) {
        memcpy(ctl->flags_out != NULL ? ctl->flags_out : all, rows, n * sizeof rows[0]);
    }
    if (ctl->flags_out != NULL) {
        ctl->flag_count = n;
        return 0;
    }
    struct arg global[CTL_ROWS_MAX];
    size_t count = ctl_later_rows(ctl, global);
    ensure(count + n <= CTL_ROWS_MAX);
    memcpy(all + n, global, count * sizeof global[0]); /* behind: the command's own names win */
    int code = ctl_parse_rows(ctl, all, count + n, in);
    if (code != CTL_GO) {
        return code;
    }
    if (ctl->help) {
        return ctl_print_command_help(ctl, rows, n);
    }
    if (ctl->version && ctl->command->run != cmd_version) { /* else a number behind it is an operand */
        return ctl_usage_error(ctl, "--version goes with no command; as a condition it is --if-version");
    }
    if (ctl->batch != NULL && ctl->endpoints_text != ctl->batch->endpoints_text) {
        return ctl_usage_error(ctl, "--endpoints cannot change within one run");
    }
    if (ctl->batch != NULL && ctl->session_text != ctl->batch->session_text) {
        return ctl_usage_error(ctl, "--session cannot change within one run");
    }
    return ctl_settle(ctl);
}

int ctl_count_operands(struct ctl *ctl, const struct arg_input *in, int least, int most)
{
    if (in->operands < least) {
        const char *names = ctl->command->operands; /* the first is missing: no command here needs two */
        return ctl_usage_error(ctl, "%.*s is missing", (int)strcspn(names, " ."), names);
    }
    return in->operands > most ? ctl_usage_error(ctl, "too many words") : CTL_GO;
}

int ctl_parse_operands(struct ctl *ctl, struct arg_input *in, int least, int most)
{
    int code = ctl_parse(ctl, NULL, 0, in);
    return code == CTL_GO ? ctl_count_operands(ctl, in, least, most) : code;
}

int ctl_take_shard(struct ctl *ctl, const char *text, uint32_t least, uint32_t *shard)
{
    uint64_t n = 0;
    if (text_parse_u64(slice_str(text), &n) != DKV_OK || n < least || n >= SHARDS_MAX) {
        return ctl_usage_error(ctl, "SHARD has to be a number from %u to %u", (unsigned)least,
                               SHARDS_MAX - 1);
    }
    *shard = (uint32_t)n;
    return CTL_GO;
}

int ctl_usage_error(struct ctl *ctl, const char *format, ...)
{
    char what[256];
    va_list args;
    va_start(args, format);
    vsnprintf(what, sizeof what, format, args);
    va_end(args);
    const struct ctl_command *c = ctl->command;
    out_error("%s: %s; usage: dkvctl %s%s%s", c->name, what, c->name, c->operands[0] != '\0' ? " " : "",
              c->operands);
    return CTL_EXIT_USAGE;
}
