/* mem.h - the one door to the allocator.
 *
 * Library code returns DKV_NO_MEMORY when these return NULL. A server calls mem_abort_when_out() once: a
 * replica that fails alone to apply an entry has diverged, so it stops instead. Tests make the n-th
 * allocation fail. */
#ifndef DKV_BASE_MEM_H
#define DKV_BASE_MEM_H

#include "base/ensure.h"
#include "base/slice.h"

#include <stddef.h>
#include <stdint.h>

#define CACHE_LINE_BYTES 64u

/* A library's own allocation has failed. That counts as if mem_alloc() had, and may end the process. */
void mem_note_failure(void);

/* len bytes, undefined content; len 0 gives a valid pointer. NULL: no memory. */
void *mem_alloc(size_t len) MUST_CHECK;

/* n zeroed elements of size bytes. NULL: no memory, or n * size overflows. */
void *mem_zalloc(size_t n, size_t size) MUST_CHECK;

/* Grow or shrink p (NULL is fine). NULL: no memory, p is untouched. */
void *mem_realloc(void *p, size_t len) MUST_CHECK;

/* A copy of s with a NUL behind it. NULL: no memory. */
char *mem_text(struct slice s) MUST_CHECK;

void mem_free(void *p); /* NULL is fine */

/* Begin to fetch len bytes into the cache, all at once, where reading them would wait for one line after the
 * other. They need not all be there. */
static inline void mem_prefetch(const void *p, size_t len)
{
    for (size_t at = 0; at < len; at += CACHE_LINE_BYTES) {
        __builtin_prefetch((const void *)((uintptr_t)p + at));
    }
}

/* For a process that holds much data and frees some of it all the time: from now on memory is given back to
 * the kernel rarely, because one such moment took 30 ms after a million deletes (doc/notes/store.md), and
 * what the heap grows by gets huge pages: fewer faults while it fills, and fewer misses when keys are looked
 * up. All threads share that heap, so that what one frees is there for the others. Call it before any
 * thread is started. */
void mem_for_much_data(void);

/* Where does a piece of 128 KiB to 32 MiB go that the heap has no room for? False, as mem_for_much_data()
 * leaves it: it is mapped by itself, and given back when it is freed. True: the heap grows for it, and keeps
 * its pages for later ones. Takes the allocator's lock. */
void mem_keep_long(bool keeps);

/* An allocation has failed in this process, at any time. */
bool mem_has_failed(void);

/* From now on running out of memory ends the process with a message. */
void mem_abort_when_out(void);

/* Tests: the allocation after the next n ones fails, and every later one; -1 switches it off. */
void mem_fail_after(int n);

#endif
