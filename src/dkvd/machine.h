/* machine.h - what this machine gives a process: memory and its turn on the processor. */
#ifndef DKV_DKVD_MACHINE_H
#define DKV_DKVD_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

/* Bytes of memory: of the machine, or what the control group of a container or service may use of it if that
 * is less. UINT64_MAX: unknown. root: where /proc and /sys are; "", but for tests. */
uint64_t machine_memory(const char *root);

/* How much of so many bytes a node with so many replicas may count (--max-memory). The rest is for what it
 * does not count: buffers, and the second copy of one shard while its snapshot is written or taken over
 * (doc/notes/backpressure.md). UINT64_MAX stays that. */
uint64_t machine_memory_for_data(uint64_t bytes, uint64_t replicas);

/* How busy this process was; all zero at first. */
struct machine_pace {
    uint64_t seen_ms; /* private */
    uint64_t cpu_ms;  /* private */
    bool batches;     /* private */
    bool chosen;      /* private: someone has told the process to work in batches */
};

/* While this process takes a good part of a processor, have it wait for one when all are busy, instead of
 * pushing aside whatever is at work: more has come by then, and one loop turn, one sync and one message carry
 * it. With less to do that would only make every answer late. To be called often; for all threads, unless
 * someone chose a policy for them. */
void machine_keep_pace(struct machine_pace *p, uint64_t now_ms);

#endif
