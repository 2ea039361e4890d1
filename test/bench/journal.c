/* journal.c - what packing batches costs, and what it saves.
 *
 *   bench_journal [VALUE_BYTES]        256
 *
 * One line per kind of value and size of batch, key=value: the processor time to pack a batch, to unpack it,
 * and of its checksum alone, in microseconds per MiB of records; and how long it is then, of a thousand. */
#include "base/buf.h"
#include "base/crc32c.h"
#include "base/limits.h"
#include "base/rng.h"
#include "wal/batch.h"
#include "wal/record.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define BENCH_BYTES     (64u << 20) /* of records, for each line */
#define BENCH_VALUE_MAX 65536u

enum kind { KIND_RANDOM, KIND_TEXT, KIND_SAME };
#define KINDS 3

static uint64_t bench_now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static void bench_value(enum kind kind, struct rng *rng, uint8_t *into, size_t len)
{
    static const char *const words[] = {"the ", "shard ",   "of ",     "a ",       "key ",
                                        "and ", "its ",     "value",   "{\"id\":", "\",\"name\":\"",
                                        "user", "2026-11-", "berlin ", "0"};
    size_t at = 0;
    while (at < len) {
        const char *word = words[rng_below(rng, sizeof words / sizeof words[0])];
        uint64_t noise = rng_next(rng);
        struct slice s = kind == KIND_TEXT ? slice_str(word) : slice_of(&noise, kind == KIND_SAME ? 0 : 8);
        size_t n = s.len < len - at ? s.len : len - at;
        if (kind == KIND_SAME) {
            into[at++] = 'x';
            continue;
        }
        memcpy(into + at, s.data, n);
        at += n;
    }
}

static void bench_fill(enum kind kind, struct buf *b, size_t bytes, size_t value_bytes)
{
    static uint8_t value[BENCH_VALUE_MAX];
    struct rng rng = {42};
    batch_begin(b);
    for (uint64_t i = 1; b->len < bytes; i++) {
        bench_value(kind, &rng, value, value_bytes);
        struct entry e = {.term = 3, .type = ENTRY_COMMAND, .data = slice_of(value, value_bytes)};
        record_put_entry(b, 1, i, &e);
    }
}

static void bench_line(enum kind kind, size_t bytes, size_t value_bytes)
{
    static const char *const names[KINDS] = {"random", "text", "same"};
    struct buf raw = {0};
    struct buf packed = {0};
    struct buf room = {0};
    bench_fill(kind, &raw, bytes, value_bytes);
    size_t rounds = BENCH_BYTES / raw.len + 1;
    uint64_t crc = 0;
    bool shorter = false;
    uint64_t begun = bench_now_ns();
    for (size_t i = 0; i < rounds; i++) {
        buf_reset(&packed);
        shorter = batch_pack(NULL, &raw, &packed);
    }
    uint64_t pack = bench_now_ns() - begun;
    begun = bench_now_ns();
    for (size_t i = 0; i < rounds; i++) {
        crc += crc32c(buf_slice(&raw));
    }
    uint64_t sum = bench_now_ns() - begun;
    struct batch_header h = {.length = (uint32_t)packed.len, .flags = BATCH_PACKED};
    struct slice records;
    dkv_err err = DKV_OK;
    begun = bench_now_ns();
    for (size_t i = 0; shorter && i < rounds; i++) {
        buf_reset(&room);
        err = batch_records(buf_slice(&packed), &h, &room, &records);
    }
    uint64_t unpack = bench_now_ns() - begun;
    ensure(err == DKV_OK);
    uint64_t mib = (uint64_t)rounds * raw.len / 1048576 + (crc == 0);
    printf("values=%s value_bytes=%zu batch_bytes=%zu pack_us_per_mib=%" PRIu64 " unpack_us_per_mib=%" PRIu64
           " crc_us_per_mib=%" PRIu64 " packed_permille=%zu\n",
           names[kind], value_bytes, raw.len, pack / 1000 / mib, unpack / 1000 / mib, sum / 1000 / mib,
           shorter ? 1000 * packed.len / raw.len : 1000);
    buf_fini(&raw);
    buf_fini(&packed);
    buf_fini(&room);
}

int main(int argc, char **argv)
{
    static const size_t sizes[] = {8192, 65536, 1u << 20};
    unsigned long value_bytes = argc > 1 ? strtoul(argv[1], NULL, 10) : 256;
    if (value_bytes == 0 || value_bytes > BENCH_VALUE_MAX) {
        fprintf(stderr, "usage: bench_journal [VALUE_BYTES, 1 to %u]\n", BENCH_VALUE_MAX);
        return EXIT_FAILURE;
    }
    for (unsigned kind = 0; kind < KINDS; kind++) {
        for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
            bench_line((enum kind)kind, sizes[i], value_bytes);
        }
    }
    return EXIT_SUCCESS;
}
