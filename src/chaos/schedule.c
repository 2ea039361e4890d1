/* schedule.c - see schedule.h. */
#include "chaos/schedule.h"

#include "base/ensure.h"
#include "base/rng.h"

#include <inttypes.h>

#define SCHEDULE_PEACE_MS_MIN 500u /* between two faults */
#define SCHEDULE_PEACE_MS_MAX 2500u

/* How long each lasts: a kill until the node is started again. Longer than an election where that is what the
 * fault is about, and sometimes shorter. */
static const struct {
    const char *name;
    uint32_t ms_min;
    uint32_t ms_max;
    bool of_network;
} fault_kinds[FAULT_KINDS] = {
    [FAULT_KILL] = {"kill", 0, 2500, false},
    [FAULT_KILL_ALL] = {"kill-all", 0, 300, false},
    [FAULT_RESTART] = {"restart", 0, 500, false},
    [FAULT_PAUSE] = {"pause", 100, 4000, false},
    [FAULT_PARTITION] = {"partition", 200, 5000, true},
    [FAULT_ONE_WAY] = {"one-way", 200, 5000, true},
    [FAULT_FLAPPING] = {"flapping", 1000, 4000, true},
    [FAULT_SLOW_LINK] = {"slow-link", 500, 4000, true},
    [FAULT_SUSPEND] = {"suspend", 3000, 5000, true},
};

const char *fault_name(enum fault_kind kind)
{
    return fault_kinds[kind].name;
}

bool fault_is_of_network(enum fault_kind kind)
{
    return fault_kinds[kind].of_network;
}

static bool fault_find_kind(struct slice word, enum fault_kind *kind)
{
    for (*kind = 0; *kind < FAULT_KINDS; (*kind)++) {
        if (slice_eq(word, slice_str(fault_kinds[*kind].name))) {
            return true;
        }
    }
    return false;
}

dkv_err fault_parse_kinds(struct slice text, uint32_t *kinds, struct buf *why)
{
    struct slice word;
    bool more = true;
    for (*kinds = 0; more;) {
        enum fault_kind kind;
        more = slice_cut(&text, ',', &word);
        if (!fault_find_kind(word, &kind)) {
            buf_put_text(why, "the faults are");
            for (kind = 0; kind < FAULT_KINDS; kind++) {
                buf_printf(why, "%s %s", kind == 0 ? "" : ",", fault_kinds[kind].name);
            }
            return DKV_CONFIG;
        }
        *kinds |= 1u << kind;
    }
    return DKV_OK;
}

static enum fault_kind schedule_choose_kind(uint32_t kinds, struct rng *rng)
{
    uint64_t skip = rng_below(rng, (uint64_t)__builtin_popcount(kinds));
    for (; skip > 0; skip--) {
        kinds &= kinds - 1;
    }
    return (enum fault_kind)__builtin_ctz(kinds);
}

/* Whom it is brought to: one node, but for a partition up to half of them. */
static uint32_t schedule_choose_nodes(enum fault_kind kind, uint32_t nodes, struct rng *rng)
{
    uint32_t most = kind == FAULT_PARTITION && nodes > 3 ? nodes / 2 : 1;
    uint64_t wanted = 1 + rng_below(rng, most);
    uint32_t chosen = 0;
    if (kind == FAULT_KILL_ALL) {
        return nodes == 32 ? UINT32_MAX : (1u << nodes) - 1;
    }
    while ((uint64_t)__builtin_popcount(chosen) < wanted) {
        chosen |= 1u << rng_below(rng, nodes);
    }
    return chosen;
}

dkv_err schedule_make(struct schedule *p, const struct schedule_config *config)
{
    struct rng rng = {.state = config->seed};
    uint64_t now = 0;
    ensure(config->kinds != 0 && config->nodes >= 1 && config->nodes <= FAULT_NODES_MAX);
    *p = (struct schedule){0};
    for (;;) {
        struct fault f = {.kind = schedule_choose_kind(config->kinds, &rng)};
        uint32_t ms_min = fault_kinds[f.kind].ms_min;
        f.at_ms =
            now + SCHEDULE_PEACE_MS_MIN + rng_below(&rng, SCHEDULE_PEACE_MS_MAX - SCHEDULE_PEACE_MS_MIN);
        f.for_ms = ms_min + rng_below(&rng, fault_kinds[f.kind].ms_max - ms_min);
        f.nodes = schedule_choose_nodes(f.kind, config->nodes, &rng);
        f.deaf = rng_below(&rng, 2) == 0;
        if (f.at_ms >= config->ms) {
            return buf_ok(&p->faults) ? DKV_OK : DKV_NO_MEMORY;
        }
        f.for_ms = f.for_ms < config->ms - f.at_ms ? f.for_ms : config->ms - f.at_ms;
        now = f.at_ms + f.for_ms;
        buf_put(&p->faults, slice_of(&f, sizeof f));
    }
}

void schedule_fini(struct schedule *p)
{
    buf_fini(&p->faults);
}

size_t schedule_count(const struct schedule *p)
{
    return p->faults.len / sizeof(struct fault);
}

struct fault schedule_get(const struct schedule *p, size_t i)
{
    struct fault f;
    ensure(i < schedule_count(p));
    memcpy(&f, p->faults.data + i * sizeof f, sizeof f);
    return f;
}

void fault_format_nodes(const struct fault *f, struct buf *out)
{
    const char *comma = "";
    for (uint32_t i = 0; i < 32; i++) {
        if ((f->nodes & (1u << i)) != 0) {
            buf_printf(out, "%sn%" PRIu32, comma, i + 1);
            comma = ",";
        }
    }
}
