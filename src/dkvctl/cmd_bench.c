/* cmd_bench.c - bench: a load, and how fast it was served. bench.h tells of its parts. */
#include "base/mem.h"
#include "dkvctl/bench.h"
#include "dkvctl/bench_wire.h"
#include "dkvctl/ctl.h"
#include "dkvctl/output.h"
#include "dkvctl/session.h"

#define BENCH_SECONDS_MAX 86400u
#define BENCH_RATE_MAX    10000000u

/* What the flags say before it is understood. */
struct bench_flags {
    const char *op;
    const char *mix;
    const char *keys_by;
};

static bool bench_is_op(const char *name)
{
    return strcmp(name, "put") == 0 || strcmp(name, "get") == 0 || strcmp(name, "mixed") == 0;
}

static int bench_check_numbers(const struct bench *b)
{
    struct ctl *ctl = b->ctl;
    const struct {
        const char *name;
        uint64_t value;
        uint64_t least;
        uint64_t most;
    } all[] = {
        {"clients", b->clients, 1, BENCH_CLIENTS_MAX},
        {"pipeline", b->pipeline, 1, BENCH_PIPELINE_MAX},
        {"seconds", b->seconds, b->fills ? 0 : 1, BENCH_SECONDS_MAX},
        {"value-size", b->value_bytes, 0, VALUE_BYTES_MAX},
        {"keys", b->keys, 1, WORKLOAD_KEYS_MAX},
        {"rate", b->rate, 0, BENCH_RATE_MAX},
        {"replicas", b->replicas, 0, NODES_MAX},
    };
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        if (all[i].value < all[i].least || all[i].value > all[i].most) {
            return ctl_usage_error(ctl, "--%s is %llu to %llu", all[i].name, (unsigned long long)all[i].least,
                                   (unsigned long long)all[i].most);
        }
    }
    return b->clients * b->pipeline <= BENCH_FLYING_MAX
               ? CTL_GO
               : ctl_usage_error(ctl, "--clients times --pipeline is at most %u", BENCH_FLYING_MAX);
}

static int bench_check_protocol(struct bench *b)
{
    struct ctl *ctl = b->ctl;
    bool is_native = strcmp(b->protocol, "native") == 0;
    b->wire = is_native ? NULL : wire_find(b->protocol);
    if (!is_native && b->wire == NULL) {
        return ctl_usage_error(ctl, "--protocol is native, resp or http");
    }
    if (!is_native && (ctl->consistency == READ_SESSION || ctl->max_stale_ms != 0)) {
        return ctl_usage_error(ctl, "sessions and --max-stale need --protocol native");
    }
    if (b->replicas > 0 && strcmp(b->protocol, "resp") != 0) {
        return ctl_usage_error(ctl, "--replicas needs --protocol resp");
    }
    return CTL_GO;
}

static int bench_check_load(struct bench *b, const struct bench_flags *f)
{
    struct ctl *ctl = b->ctl;
    if (f->op != NULL && f->mix != NULL) {
        return ctl_usage_error(ctl, "--op and --mix exclude each other");
    }
    b->load = f->mix != NULL ? f->mix : f->op != NULL ? f->op : "put";
    const struct mix *mix = mix_find(b->load);
    if (mix == NULL || bench_is_op(b->load) != (f->mix == NULL)) {
        return ctl_usage_error(ctl,
                               f->mix == NULL ? "--op is put, get or mixed" : "--mix is a, b, c, d or f");
    }
    enum keys_by by = mix->by;
    if (f->keys_by != NULL && !keys_by_find(f->keys_by, &by)) {
        return ctl_usage_error(ctl, "--keys-by is uniform, zipfian or latest");
    }
    workload_init(&b->workload, mix, by, b->keys);
    return CTL_GO;
}

static struct arg bench_number(const char *name, const char *preset, uint64_t *number, const char *help)
{
    return (struct arg){
        .name = name, .kind = ARG_U64, .value = "N", .preset = preset, .number = number, .help = help};
}

static int bench_parse(struct bench *b, struct arg_input *in, struct bench_flags *f)
{
    const struct arg rows[] = {
        {.name = "op",
         .kind = ARG_TEXT,
         .value = "put|get|mixed",
         .text = &f->op,
         .help = "what is asked for [put]"},
        {.name = "mix",
         .kind = ARG_TEXT,
         .value = "a|b|c|d|f",
         .text = &f->mix,
         .help = "instead: a mix of YCSB"},
        bench_number("keys", "100000", &b->keys, "different keys"),
        {.name = "keys-by",
         .kind = ARG_TEXT,
         .value = "uniform|zipfian|latest",
         .text = &f->keys_by,
         .help = "which are popular; without it none, or as the mix has it"},
        {.name = "value-size",
         .kind = ARG_SIZE,
         .value = "BYTES",
         .preset = "256",
         .number = &b->value_bytes,
         .help = "of a value"},
        {.name = "fill", .kind = ARG_SWITCH, .on = &b->fills, .help = "write all keys first"},
        bench_number("clients", "64", &b->clients, "connections"),
        bench_number("pipeline", "1", &b->pipeline, "requests that each has in flight"),
        bench_number("rate", "0", &b->rate, "requests a second that are due; 0: as fast as answers come"),
        bench_number("seconds", "5", &b->seconds, "how long"),
        {.name = "protocol",
         .kind = ARG_TEXT,
         .value = "native|resp|http",
         .preset = "native",
         .text = &b->protocol,
         .help = "resp measures Redis, too"},
        bench_number("replicas", "0", &b->replicas, "of Redis, that a write waits for"),
        {.name = "only-listed", .kind = ARG_SWITCH, .on = &b->is_listed, .help = "no nodes but those of -e"},
        {.name = "histogram", .kind = ARG_SWITCH, .on = &b->draws, .help = "draw the latencies"},
    };
    return ctl_parse(b->ctl, rows, sizeof rows / sizeof rows[0], in);
}

/* Some requests failed, which is a result, too; but why should be known. When all did there is nothing to
 * measure. Returns the exit code. */
static int bench_tell_failure(const struct bench *b)
{
    if (b->failure.err != DKV_OK && b->ops == 0) {
        return out_failed("bench: no request succeeded", &b->failure);
    }
    if (b->failure.err != DKV_OK) {
        struct buf detail = {0};
        text_escape(b->failure.detail, 200, &detail);
        unsigned long long failed = b->errors + b->unknown;
        out_note(b->ctl, "%llu requests failed, the first: %s%s%s", failed, err_text(b->failure.err),
                 detail.len > 0 ? ": " : "", buf_text(&detail));
        buf_fini(&detail);
    }
    return 0;
}

int cmd_bench(struct ctl *ctl, int argc, char **argv)
{
    struct bench *b = mem_zalloc(1, sizeof *b);
    if (b == NULL) {
        return out_no_memory();
    }
    struct arg_input in = {.argc = argc, .argv = argv};
    struct bench_flags flags = {0};
    b->ctl = ctl;
    b->rng.state = session_now_us(); /* or gets would find just what the last run has put */
    int code = bench_parse(b, &in, &flags);
    code = code == CTL_GO ? ctl_count_operands(ctl, &in, 0, 0) : code;
    code = code == CTL_GO ? bench_check_numbers(b) : code;
    code = code == CTL_GO ? bench_check_protocol(b) : code;
    code = code == CTL_GO ? bench_check_load(b, &flags) : code;
    if (code == CTL_GO) {
        code = bench_run(b);
        if (code == 0) {
            bench_report(b);
            code = bench_tell_failure(b);
        }
    }
    buf_fini(&b->values);
    buf_fini(&b->failure_keep);
    mem_free(b->slots);
    mem_free(b);
    return code;
}
