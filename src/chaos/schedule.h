/* schedule.h - which faults a run of chaos brings, when and to whom: a pure function of its seed.
 *
 * One fault at a time, each healed before the next one begins, with a moment of peace in between: so the time
 * without a write can be told for each. */
#ifndef DKV_CHAOS_SCHEDULE_H
#define DKV_CHAOS_SCHEDULE_H

#include "base/buf.h"
#include "base/err.h"

enum fault_kind {
    FAULT_KILL,      /* SIGKILL, started again afterwards */
    FAULT_KILL_ALL,  /* the same, every node at once */
    FAULT_RESTART,   /* SIGTERM, and started again */
    FAULT_PAUSE,     /* SIGSTOP to SIGCONT */
    FAULT_PARTITION, /* a group of nodes, less than half, hears and is heard by none of the others */
    FAULT_ONE_WAY,   /* a node sends and is not heard, or hears and cannot send */
    FAULT_FLAPPING,  /* a node is cut off and back, again and again */
    FAULT_SLOW_LINK, /* all that reaches a node comes late */
    FAULT_SUSPEND, /* paused and cut off, and it goes on before its network does: nobody tells it the news */
    FAULT_KINDS
};

#define FAULT_NODES_MAX 32u   /* a bit each */
#define FAULT_FLAP_MS   150u  /* half of a flap */
#define FAULT_SLOW_MS   40u   /* how late */
#define FAULT_ALONE_MS  1000u /* the end of a suspension: the node runs, and is still cut off */

/* Nodes are bits, bit 0 the first one. */
struct fault {
    enum fault_kind kind;
    uint32_t nodes;
    bool deaf;       /* one-way: it does not hear, else it is not heard */
    uint64_t at_ms;  /* since the beginning of the run */
    uint64_t for_ms; /* until it is healed */
};

struct schedule {
    struct buf faults; /* private: struct fault, by time */
};

struct schedule_config {
    uint64_t seed;
    uint32_t kinds; /* bits by enum fault_kind, at least one */
    uint32_t nodes; /* 1 to FAULT_NODES_MAX */
    uint64_t ms;    /* all are healed by then */
};

/* "kill", "partition", ... */
const char *fault_name(enum fault_kind kind);

/* Which kinds a list names: "kill,pause". DKV_CONFIG: why names the word that is none, and all there are. */
dkv_err fault_parse_kinds(struct slice text, uint32_t *kinds, struct buf *why) MUST_CHECK;

/* Whether it needs a network that can be disturbed. */
bool fault_is_of_network(enum fault_kind kind);

/* Make the faults of a seed. DKV_NO_MEMORY. Finish it in any case, also after a refusal. */
dkv_err schedule_make(struct schedule *p, const struct schedule_config *config) MUST_CHECK;
void schedule_fini(struct schedule *p);

/* By time. */
size_t schedule_count(const struct schedule *p);
struct fault schedule_get(const struct schedule *p, size_t i);

/* "n1,n3" */
void fault_format_nodes(const struct fault *f, struct buf *out);

#endif
