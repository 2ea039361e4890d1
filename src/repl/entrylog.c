/* entrylog.c - the entries of one group in memory. */
#include "repl/entrylog.h"

#include "base/mem.h"

#define CHUNK_ENTRIES 512u

/* What an entry takes besides its data, appended alone: its place in the chunk, the block's head, the
 * allocator's share. Measured as resident memory: 58 to 60 bytes. */
#define ENTRY_OVERHEAD 60u

/* The bytes of the entries of one append, or of as many of them as are in one chunk. */
struct block {
    struct block *next;
    uint16_t first; /* their places in the chunk: from this one on, */
    uint16_t end;   /* and before that one */
    uint8_t bytes[];
};

struct entrylog_chunk {
    struct block *blocks;  /* newest first */
    struct block *changes; /* a copy of each configuration in what is stripped of it */
    size_t users;          /* more than 0: nothing but one term is left, and so many places are this chunk */
    struct entry entries[CHUNK_ENTRIES];
};

static void entrylog_free_blocks(struct block **blocks)
{
    while (*blocks != NULL) {
        struct block *block = *blocks;
        *blocks = block->next;
        mem_free(block);
    }
}

/* What is of no place from that one on. */
static void entrylog_free_before(struct entrylog_chunk *chunk, size_t slot)
{
    struct block **at = &chunk->blocks;
    while (*at != NULL && (*at)->end > slot) {
        at = &(*at)->next;
    }
    entrylog_free_blocks(at);
}

/* What is of no place before that one. */
static void entrylog_free_from(struct entrylog_chunk *chunk, size_t slot)
{
    while (chunk->blocks != NULL && chunk->blocks->first >= slot) {
        struct block *block = chunk->blocks;
        chunk->blocks = block->next;
        mem_free(block);
    }
    if (chunk->blocks != NULL && chunk->blocks->end > slot) {
        chunk->blocks->end = (uint16_t)slot;
    }
}

static void entrylog_free_chunk(struct entrylog_chunk *chunk)
{
    if (chunk->users > 1) {
        chunk->users--;
        return;
    }
    entrylog_free_blocks(&chunk->blocks);
    entrylog_free_blocks(&chunk->changes);
    mem_free(chunk);
}

static void entrylog_drop_chunks(struct entrylog *log, size_t keep)
{
    while (log->chunks_n > keep) {
        entrylog_free_chunk(log->chunks[--log->chunks_n]);
    }
}

/* The place in chunks of the one that holds index (> base). */
static size_t entrylog_chunk_of(const struct entrylog *log, uint64_t index)
{
    return (index - 1) / CHUNK_ENTRIES - log->base / CHUNK_ENTRIES;
}

/* Its place in its chunk. */
static size_t entrylog_slot(uint64_t index)
{
    return (index - 1) % CHUNK_ENTRIES;
}

void entrylog_fini(struct entrylog *log)
{
    entrylog_drop_chunks(log, 0);
    mem_free(log->chunks);
    *log = (struct entrylog){0};
}

static dkv_err entrylog_add_chunk(struct entrylog *log)
{
    if (log->chunks_n == log->chunks_cap) {
        size_t cap = log->chunks_cap == 0 ? 4 : 2 * log->chunks_cap;
        /* NOLINTNEXTLINE(bugprone-sizeof-expression): an array of pointers */
        struct entrylog_chunk **chunks = mem_realloc(log->chunks, cap * sizeof(*chunks));
        if (chunks == NULL) {
            return DKV_NO_MEMORY;
        }
        log->chunks = chunks;
        log->chunks_cap = cap;
    }
    struct entrylog_chunk *chunk = mem_alloc(sizeof(*chunk));
    if (chunk == NULL) {
        return DKV_NO_MEMORY;
    }
    chunk->blocks = NULL;
    chunk->changes = NULL;
    chunk->users = 0;
    log->chunks[log->chunks_n++] = chunk;
    return DKV_OK;
}

/* Copy n entries, which fit the chunk, to slot and after it. */
static dkv_err entrylog_fill(struct entrylog_chunk *chunk, size_t slot, const struct entry *entries, size_t n)
{
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) {
        bytes += entries[i].data.len;
    }
    struct block *block = mem_alloc(sizeof(*block) + bytes);
    if (block == NULL) {
        return DKV_NO_MEMORY;
    }
    block->next = chunk->blocks;
    block->first = (uint16_t)slot;
    block->end = (uint16_t)(slot + n);
    chunk->blocks = block;
    uint8_t *at = block->bytes;
    for (size_t i = 0; i < n; i++) {
        struct slice data = entries[i].data;
        if (data.len > 0) {
            memcpy(at, data.data, data.len);
        }
        chunk->entries[slot + i] = entries[i];
        chunk->entries[slot + i].data = slice_of(at, data.len);
        at += data.len;
    }
    return DKV_OK;
}

static uint64_t entrylog_size(const struct entry *entries, size_t n)
{
    uint64_t bytes = n * ENTRY_OVERHEAD;
    for (size_t i = 0; i < n; i++) {
        bytes += entries[i].data.len;
    }
    return bytes;
}

uint64_t entrylog_whole_from(const struct entrylog *log)
{
    return (log->stripped > log->base ? log->stripped : log->base) + 1;
}

dkv_err entrylog_append(struct entrylog *log, const struct entry *entries, size_t n)
{
    uint64_t before = log->last;
    for (size_t done = 0; done < n;) {
        size_t chunk = entrylog_chunk_of(log, log->last + 1);
        size_t slot = log->last % CHUNK_ENTRIES;
        size_t room = CHUNK_ENTRIES - slot;
        size_t part = n - done < room ? n - done : room;
        dkv_err err = chunk < log->chunks_n ? DKV_OK : entrylog_add_chunk(log);
        if (err == DKV_OK) {
            err = entrylog_fill(log->chunks[chunk], slot, entries + done, part);
        }
        if (err != DKV_OK) {
            entrylog_cut(log, before + 1);
            return err;
        }
        log->bytes += entrylog_size(entries + done, part);
        log->last += part;
        done += part;
    }
    return DKV_OK;
}

void entrylog_cut(struct entrylog *log, uint64_t from)
{
    ensure(from > log->base);
    ensure(from > log->stripped);
    ensure(from <= log->last + 1);
    for (uint64_t i = from; i <= log->last; i++) {
        log->bytes -= entrylog_size(entrylog_at(log, i), 1);
    }
    log->last = from - 1;
    entrylog_drop_chunks(log, log->last == log->base ? 0 : entrylog_chunk_of(log, log->last) + 1);
    if (log->chunks_n > 0) {
        entrylog_free_from(log->chunks[log->chunks_n - 1], entrylog_slot(log->last) + 1);
    }
}

void entrylog_forget(struct entrylog *log, uint64_t base)
{
    ensure(base >= log->base);
    ensure(base <= log->last);
    if (base == log->last) {
        entrylog_restart(log, base);
        return;
    }
    for (uint64_t i = entrylog_whole_from(log); i <= base; i++) {
        log->bytes -= entrylog_size(entrylog_at(log, i), 1);
    }
    uint64_t left = log->stripped > base ? log->stripped - base : 0;
    log->shed = left == 0 ? 0 : log->shed / (log->stripped - log->base) * left; /* as if all were alike */
    size_t drop = base / CHUNK_ENTRIES - log->base / CHUNK_ENTRIES;
    for (size_t i = 0; i < drop; i++) {
        entrylog_free_chunk(log->chunks[i]);
    }
    log->chunks_n -= drop;
    /* NOLINTNEXTLINE(bugprone-sizeof-expression): an array of pointers */
    memmove(log->chunks, log->chunks + drop, log->chunks_n * sizeof(*log->chunks));
    log->base = base;
    entrylog_free_before(log->chunks[0], base % CHUNK_ENTRIES);
}

/* Only term and type are left of e, and of a configuration a copy, for members are read from it. False: there
 * is no memory for one. */
static bool entrylog_strip_one(struct entrylog_chunk *chunk, struct entry *e)
{
    struct slice left = {0};
    if (e->type == ENTRY_CHANGE) {
        struct block *copy = mem_alloc(sizeof *copy + e->data.len);
        if (copy == NULL) {
            return false;
        }
        memcpy(copy->bytes, e->data.data, e->data.len);
        copy->next = chunk->changes;
        chunk->changes = copy;
        left = slice_of(copy->bytes, e->data.len);
    }
    e->data = left;
    return true;
}

/* Almost always one term is all that is left of a chunk: such chunks of the same term share their place. */
static void entrylog_share(struct entrylog *log, size_t at)
{
    struct entrylog_chunk *chunk = log->chunks[at];
    struct entrylog_chunk *before = at == 0 ? NULL : log->chunks[at - 1];
    uint64_t term = chunk->entries[0].term;
    if (chunk->changes != NULL || term != chunk->entries[CHUNK_ENTRIES - 1].term) {
        return; /* terms do not fall */
    }
    if (before == NULL || before->users == 0 || before->entries[0].term != term) {
        chunk->users = 1;
        return;
    }
    before->users++;
    log->chunks[at] = before;
    mem_free(chunk);
}

void entrylog_strip(struct entrylog *log, uint64_t to)
{
    ensure(to <= log->last);
    for (uint64_t i = entrylog_whole_from(log); i <= to; i++) {
        size_t at = entrylog_chunk_of(log, i);
        struct entrylog_chunk *chunk = log->chunks[at];
        struct entry *e = &chunk->entries[entrylog_slot(i)];
        size_t bytes = entrylog_size(e, 1);
        if (!entrylog_strip_one(chunk, e)) {
            return;
        }
        log->bytes -= bytes;
        log->shed += bytes;
        log->stripped = i;
        if (i == to || i % CHUNK_ENTRIES == 0) {
            entrylog_free_before(chunk, entrylog_slot(i) + 1);
        }
        if (i % CHUNK_ENTRIES == 0 && i >= log->base + CHUNK_ENTRIES) {
            entrylog_share(log, at);
        }
    }
}

void entrylog_restart(struct entrylog *log, uint64_t base)
{
    entrylog_drop_chunks(log, 0);
    log->stripped = 0;
    log->base = base;
    log->last = base;
    log->bytes = 0;
    log->shed = 0;
}

const struct entry *entrylog_at(const struct entrylog *log, uint64_t index)
{
    if (index <= log->base || index > log->last) {
        return NULL;
    }
    return &log->chunks[entrylog_chunk_of(log, index)]->entries[entrylog_slot(index)];
}

const struct entry *entrylog_run(const struct entrylog *log, uint64_t first, size_t max, size_t *n)
{
    const struct entry *at = entrylog_at(log, first);
    *n = 0;
    if (at != NULL) {
        size_t in_chunk = CHUNK_ENTRIES - (first - 1) % CHUNK_ENTRIES;
        size_t in_log = log->last - first + 1;
        size_t there = in_chunk < in_log ? in_chunk : in_log;
        *n = there < max ? there : max;
    }
    return at;
}
