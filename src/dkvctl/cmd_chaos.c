/* cmd_chaos.c - chaos run, chaos replay: does a cluster keep its promises while it is hurt?
 *
 *   OUT/SEED/flags           the flags of the run: what replay repeats
 *   OUT/SEED/history.jsonl   what clients saw, for `dkvctl check`
 *   OUT/SEED/cluster.conf, n1, n2, ...   its cluster; gone after a good run
 *
 * Another run of the same seed is OUT/SEED.2, and so on. */
#include "base/mem.h"
#include "chaos/trace.h"
#include "dkvctl/chaos.h"
#include "dkvctl/datadir.h"
#include "dkvctl/output.h"
#include "dkvctl/words.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define CHAOS_KEYS_MAX    10000u /* each is read at the end */
#define CHAOS_DIR         "./dkv-chaos"
#define CHAOS_SECONDS_MIN 5u
#define CHAOS_SECONDS_MAX 3600u /* the whole history is judged in memory */
#define CHAOS_NODES_MAX   15u
#define CHAOS_FLAGS_MAX   4096u
#define CHAOS_RUNS_MAX    1000u /* of one seed in one folder */

/* ---- folders ------------------------------------------------------------------------------------------ */

/* The cluster of a good run: its data and logs. */
static void chaos_remove_nodes(const struct chaos *c)
{
    struct local l = {.nodes = c->nodes_wanted};
    char path[PATH_MAX];
    snprintf(l.dir, sizeof l.dir, "%s", c->dir);
    for (unsigned i = 1; i <= l.nodes; i++) {
        local_path(&l, i, "", path);
        datadir_remove(path);
    }
    local_forget(&l);
}

/* The first folder of that seed that does not exist yet. */
static bool chaos_make_dir(struct chaos *c)
{
    bool made = mkdir(c->out_dir, 0700) == 0 || errno == EEXIST;
    for (unsigned i = 1; made && i <= CHAOS_RUNS_MAX; i++) {
        int len = i == 1 ? snprintf(c->dir, sizeof c->dir, "%s/%" PRIu64, c->out_dir, c->seed)
                         : snprintf(c->dir, sizeof c->dir, "%s/%" PRIu64 ".%u", c->out_dir, c->seed, i);
        if (len < (int)sizeof c->dir && mkdir(c->dir, 0700) == 0) {
            return true;
        }
        made = errno == EEXIST;
    }
    out_error("chaos: no folder for the run in %s: %s", c->out_dir, strerror(errno));
    return false;
}

static bool chaos_can_make(uint64_t nodes)
{
    return nodes >= 3 && nodes <= CHAOS_NODES_MAX;
}

static bool chaos_can_repeat(const struct chaos *c, uint32_t kinds)
{
    return strcmp(c->faults, "none") == 0 || (kinds != 0 && chaos_can_make(c->nodes.local.nodes));
}

/* What replay needs to do the same again, on a cluster of its own: there "all" may be more faults. */
static bool chaos_note_flags(const struct chaos *c, uint32_t kinds)
{
    const struct local *l = &c->nodes.local;
    char path[PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/flags", c->dir);
    FILE *f = fopen(path, "w");
    if (f == NULL) {
        return false;
    }
    fprintf(f, "--seconds=%" PRIu64 " --seed=%" PRIu64 " --clients=%" PRIu64 " --keys=%" PRIu64, c->seconds,
            c->seed, c->clients, c->keys);
    fprintf(f, " --value-size=%" PRIu64, c->value_bytes);
    const char *before = " --faults=";
    for (enum fault_kind kind = 0; kind < FAULT_KINDS; kind++) {
        if ((kinds & (1u << kind)) != 0) {
            fprintf(f, "%s%s", before, fault_name(kind));
            before = ",";
        }
    }
    if (kinds == 0) {
        fprintf(f, "%s%s%s\n", before, c->faults, c->must_compare ? " --must-compare" : "");
    } else {
        fprintf(f, " --nodes=%" PRIu64 " --shards=%" PRIu64 "\n", l->nodes, l->shards);
    }
    return fclose(f) == 0;
}

/* ---- the cluster -------------------------------------------------------------------------------------- */

static void chaos_reach(struct chaos *c)
{
    const struct local *l = &c->nodes.local;
    for (unsigned i = 0; i < l->nodes; i++) {
        c->endpoints[i] = (struct address){.host = "127.0.0.1", .port = (uint16_t)(l->client_port + i)};
    }
    c->endpoint_count = l->nodes;
}

static dkv_err chaos_find_cluster(struct chaos *c, struct buf *why)
{
    if (c->told || strcmp(c->faults, "none") == 0) {
        memcpy(c->endpoints, c->ctl->endpoints, sizeof c->endpoints);
        c->endpoint_count = c->ctl->endpoint_count;
        return DKV_OK;
    }
    c->nodes.local.nodes = c->nodes_wanted;
    c->nodes.local.shards = c->shards_wanted;
    dkv_err err = c->cluster_dir != NULL ? chaos_nodes_take(&c->nodes, c->cluster_dir, why)
                                         : chaos_nodes_make(&c->nodes, c->dir, why);
    chaos_reach(c);
    return err;
}

static dkv_err chaos_make_schedule(struct chaos *c, uint32_t kinds)
{
    if (kinds == 0) {
        return DKV_OK;
    }
    const struct schedule_config config = {
        .seed = c->seed, .kinds = kinds, .nodes = (uint32_t)c->nodes.local.nodes, .ms = 1000 * c->seconds};
    return schedule_make(&c->schedule, &config);
}

static int chaos_begin(struct chaos *c, uint32_t kinds)
{
    struct buf why = {0};
    if (!chaos_make_dir(c)) {
        return 1;
    }
    chaos_say(c, "seed %" PRIu64 ", in %s", c->seed, c->dir);
    dkv_err err = chaos_find_cluster(c, &why);
    err = err == DKV_OK ? chaos_make_schedule(c, kinds) : err;
    err = err == DKV_OK && chaos_can_repeat(c, kinds) && !chaos_note_flags(c, kinds) ? DKV_IO : err;
    if (err != DKV_OK) {
        out_error("chaos: %s%s%s", err_text(err), why.len > 0 ? ": " : "", buf_text(&why));
        (void)rmdir(c->dir); /* if it is empty, it would only be in the way of the next run of this seed */
    }
    buf_fini(&why);
    int code = err == DKV_OK ? chaos_run(c) : err_exit_code(err);
    chaos_nodes_end(&c->nodes);
    if (code == 0 && c->nodes.own) {
        chaos_remove_nodes(c);
    } else if (code == CTL_EXIT_CHECK) {
        struct buf again = {0};
        if (chaos_can_repeat(c, kinds)) {
            buf_put_text(&again, "; once more: dkvctl chaos replay --out ");
            words_quote(c->out_dir, &again);
            buf_printf(&again, " %s", strrchr(c->dir, '/') + 1);
        }
        (void)out_flush(); /* both may go into one log; out_finish() learns of a failure again */
        out_note(c->ctl, "all that is left of it is in %s%s", c->dir, buf_text(&again));
        buf_fini(&again);
    }
    return code;
}

/* ---- flags -------------------------------------------------------------------------------------------- */

static uint32_t chaos_all_kinds(bool with_network)
{
    uint32_t kinds = 0;
    for (enum fault_kind kind = 0; kind < FAULT_KINDS; kind++) {
        kinds |= with_network || !fault_is_of_network(kind) ? 1u << kind : 0;
    }
    return kinds;
}

static int chaos_check(const struct chaos *c, uint32_t *kinds)
{
    struct ctl *ctl = c->ctl;
    struct buf why = {0};
    int code = CTL_GO;
    *kinds = 0;
    if (c->seconds < CHAOS_SECONDS_MIN || c->seconds > CHAOS_SECONDS_MAX) {
        return ctl_usage_error(ctl, "--seconds is %u to %u", CHAOS_SECONDS_MIN, CHAOS_SECONDS_MAX);
    }
    if (c->clients < 1 || c->clients > LOAD_CLIENTS_MAX || c->keys < 1 || c->keys > CHAOS_KEYS_MAX) {
        return ctl_usage_error(ctl, "--clients is 1 to %u, --keys 1 to %u", LOAD_CLIENTS_MAX, CHAOS_KEYS_MAX);
    }
    if (c->seed > JSON_NUMBER_MAX) {
        return ctl_usage_error(ctl, "--seed is %" PRIu64 " at most", JSON_NUMBER_MAX);
    }
    if (c->value_bytes > TRACE_VALUE_BYTES_MAX) {
        return ctl_usage_error(ctl, "--value-size is %uK at most", TRACE_VALUE_BYTES_MAX >> 10);
    }
    if (!chaos_can_make(c->nodes_wanted)) {
        return ctl_usage_error(ctl, "--nodes is 3 to %u", CHAOS_NODES_MAX);
    }
    bool hurts = !c->told && strcmp(c->faults, "none") != 0;
    if (!hurts && c->cluster_dir != NULL) {
        return ctl_usage_error(ctl, "--faults %s is for the cluster of --endpoints, not for --dir",
                               c->faults);
    }
    if (!hurts) {
        return CTL_GO;
    }
    if (strcmp(c->faults, "all") == 0) {
        *kinds = chaos_all_kinds(c->cluster_dir == NULL);
        return CTL_GO;
    }
    if (fault_parse_kinds(slice_str(c->faults), kinds, &why) != DKV_OK) {
        code = ctl_usage_error(ctl, "--faults: %s, or all, none, or - for standard input", buf_text(&why));
    }
    for (enum fault_kind kind = 0; kind < FAULT_KINDS && code == CTL_GO && c->cluster_dir != NULL; kind++) {
        if ((*kinds & (1u << kind)) != 0 && fault_is_of_network(kind)) {
            code =
                ctl_usage_error(ctl, "%s needs a cluster of the run's own, without --dir", fault_name(kind));
        }
    }
    buf_fini(&why);
    return code;
}

static struct arg chaos_out_arg(struct chaos *c)
{
    return (struct arg){.name = "out",
                        .kind = ARG_TEXT,
                        .value = "DIR",
                        .preset = CHAOS_DIR,
                        .help = "where runs are kept",
                        .text = &c->out_dir};
}

static int chaos_parse(struct chaos *c, struct arg_input *in)
{
    const struct arg rows[] = {
        {.name = "seconds",
         .kind = ARG_U64,
         .value = "N",
         .preset = "60",
         .help = "how long there are faults",
         .number = &c->seconds},
        {.name = "seed",
         .kind = ARG_U64,
         .value = "N",
         .help = "of all that is chosen [the time]",
         .number = &c->seed},
        {.name = "faults",
         .kind = ARG_TEXT,
         .value = "LIST",
         .preset = "all",
         .help = "which; none; -: as lines on stdin tell",
         .text = &c->faults},
        {.name = "clients",
         .kind = ARG_U64,
         .value = "N",
         .preset = "8",
         .help = "at once",
         .number = &c->clients},
        {.name = "keys",
         .kind = ARG_U64,
         .value = "N",
         .preset = "12",
         .help = "that operations on single keys choose from",
         .number = &c->keys},
        {.name = "value-size",
         .kind = ARG_SIZE,
         .value = "BYTES",
         .help = "half of their values are long, up to this",
         .number = &c->value_bytes},
        {.name = "nodes",
         .kind = ARG_U64,
         .value = "N",
         .preset = "3",
         .help = "of the cluster that is made",
         .number = &c->nodes_wanted},
        {.name = "shards",
         .kind = ARG_U64,
         .value = "N",
         .preset = "8",
         .help = "of the cluster that is made",
         .number = &c->shards_wanted},
        {.name = "dir",
         .kind = ARG_TEXT,
         .value = "DIR",
         .help = "hurt the cluster that `cluster up` made there",
         .text = &c->cluster_dir,
         .no_env = true},
        {.name = "must-compare",
         .kind = ARG_SWITCH,
         .help = "it is bad if not all replicas catch up and are compared at the end",
         .on = &c->must_compare},
        chaos_out_arg(c),
    };
    return ctl_parse(c->ctl, rows, sizeof rows / sizeof rows[0], in);
}

static int chaos_go(struct chaos *c)
{
    uint32_t kinds = 0;
    c->told = strcmp(c->faults, "-") == 0;
    int code = chaos_check(c, &kinds);
    if (code == CTL_GO && c->told && c->ctl->batch != NULL) {
        code = ctl_usage_error(c->ctl, "standard input is taken by the commands");
    }
    code = code == CTL_GO ? chaos_begin(c, kinds) : code;
    schedule_fini(&c->schedule);
    load_free(c->load);
    buf_fini(&c->events);
    buf_fini(&c->nodes.lost);
    input_fini(&c->in);
    mem_free(c);
    return code;
}

static struct chaos *chaos_new(struct ctl *ctl)
{
    struct chaos *c = mem_zalloc(1, sizeof *c);
    if (c != NULL) {
        c->ctl = ctl;
        c->seed = (uint64_t)time(NULL);
        c->in.fd = STDIN_FILENO;
    }
    return c;
}

int cmd_chaos_run(struct ctl *ctl, int argc, char **argv)
{
    struct arg_input in = {.argc = argc, .argv = argv};
    struct chaos *c = chaos_new(ctl);
    if (c == NULL) {
        return out_no_memory();
    }
    int code = chaos_parse(c, &in);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 0, 0) : code;
    if (code != CTL_GO) {
        mem_free(c);
        return code;
    }
    return chaos_go(c);
}

/* The flags that were noted, as if they had been given to run. */
static int chaos_parse_noted(struct chaos *c, const char *seed, struct words *words)
{
    char path[PATH_MAX];
    struct buf text = {0};
    struct buf why = {0};
    snprintf(path, sizeof path, "%s/%s/flags", c->out_dir, seed);
    int fd = strchr(seed, '/') != NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    dkv_err err = fd < 0 ? DKV_NOT_FOUND : input_read_all(fd, CHAOS_FLAGS_MAX, &text);
    err = err == DKV_OK ? words_split(buf_slice(&text), words, &why) : err;
    if (fd >= 0) {
        close(fd);
    }
    buf_fini(&text);
    buf_fini(&why);
    if (err != DKV_OK) {
        out_error("chaos replay: no run of that seed in %s can be repeated", c->out_dir);
        return CTL_EXIT_MISSING;
    }
    const char *out_dir = c->out_dir;
    struct arg_input in = {.argc = words->argc, .argv = words->argv};
    int code = chaos_parse(c, &in);
    c->out_dir = out_dir;
    return code;
}

int cmd_chaos_replay(struct ctl *ctl, int argc, char **argv)
{
    struct words words = {0};
    struct arg_input in = {.argc = argc, .argv = argv};
    struct chaos *c = chaos_new(ctl);
    if (c == NULL) {
        return out_no_memory();
    }
    const struct arg rows[] = {
        chaos_out_arg(c),
    };
    int code = ctl_parse(ctl, rows, 1, &in);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 1, 1) : code;
    code = code == CTL_GO ? chaos_parse_noted(c, argv[1], &words) : code;
    if (code == CTL_GO) {
        code = chaos_go(c);
    } else {
        mem_free(c);
    }
    words_fini(&words);
    return code;
}
