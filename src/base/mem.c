/* mem.c - the allocator behind its door, with failures on order. */
#include "base/mem.h"

#include "base/log.h"

#include <malloc.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define HEAP_STEP_BYTES (64 << 20)
#define HUGE_PAGE_BYTES ((uintptr_t)2 << 20)

/* From which length on glibc may map a piece by itself: the least and the most that it would choose. */
#define MAP_BYTES_LEAST (128 << 10)
#define MAP_BYTES_MOST  (32 << 20)

/* glibc's malloc() keeps freed pieces up to this long at hand, where its calloc() does not look for them. */
#define SMALL_BYTES 1024u

/* Atomic, because jobs allocate on other threads. Nothing else depends on what they say, so no order is asked
 * for. */
static atomic_int fail_after = -1;
static atomic_bool abort_when_out;
static atomic_bool has_failed;
static atomic_uintptr_t heap_end = UINTPTR_MAX; /* when it was last looked at; at first nobody looks */

static bool mem_refuses(void)
{
    int left = atomic_load_explicit(&fail_after, memory_order_relaxed);
    while (left > 0) {
        if (atomic_compare_exchange_weak_explicit(&fail_after, &left, left - 1, memory_order_relaxed,
                                                  memory_order_relaxed)) {
            return false;
        }
    }
    return left == 0;
}

/* p lies behind what the heap was: what it has grown by gets huge pages before anybody touches it. Not so
 * what it gives back and takes again, which is rare. Where there are none madvise() fails, and all is as
 * before. */
static void mem_watch_heap(const void *p)
{
    uintptr_t was = atomic_load_explicit(&heap_end, memory_order_relaxed);
    if ((uintptr_t)p < was) {
        return;
    }
    uintptr_t end = (uintptr_t)sbrk(0);
    if (end <= was) {
        return; /* p is not on the heap */
    }
    atomic_store_explicit(&heap_end, end, memory_order_relaxed);
    was -= was % HUGE_PAGE_BYTES;
    end -= end % HUGE_PAGE_BYTES;
    if (end > was) {
        madvise((void *)was, end - was, MADV_HUGEPAGE);
    }
}

void mem_note_failure(void)
{
    if (atomic_load_explicit(&abort_when_out, memory_order_relaxed)) {
        log_fatal(LOG_ABORT, "event=out_of_memory");
    }
    atomic_store_explicit(&has_failed, true, memory_order_relaxed);
}

static void *mem_checked(void *p)
{
    if (p == NULL) {
        mem_note_failure();
    } else {
        mem_watch_heap(p);
    }
    return p;
}

void *mem_alloc(size_t len)
{
    return mem_checked(mem_refuses() ? NULL : malloc(len == 0 ? 1 : len));
}

void *mem_zalloc(size_t n, size_t size)
{
    if (size != 0 && n > SIZE_MAX / size) {
        return mem_checked(NULL);
    }
    size_t len = n * size;
    if (len > SMALL_BYTES) {
        return mem_checked(mem_refuses() ? NULL : calloc(n, size));
    }
    void *p = mem_alloc(len);
    return p == NULL ? NULL : memset(p, 0, len);
}

void *mem_realloc(void *p, size_t len)
{
    return mem_checked(mem_refuses() ? NULL : realloc(p, len == 0 ? 1 : len));
}

char *mem_text(struct slice s)
{
    char *text = mem_alloc(s.len + 1);
    if (text != NULL) {
        if (s.len > 0) {
            memcpy(text, s.data, s.len);
        }
        text[s.len] = '\0';
    }
    return text;
}

void mem_free(void *p)
{
    free(p);
}

void mem_for_much_data(void)
{
    mallopt(M_ARENA_MAX, 1); /* else the states that jobs build would all lie beside those they replace */
    mallopt(M_TRIM_THRESHOLD, 1 << 30);
    mallopt(M_TOP_PAD, HEAP_STEP_BYTES);
    atomic_store_explicit(&heap_end, (uintptr_t)sbrk(0), memory_order_relaxed);
}

void mem_keep_long(bool keeps)
{
    mallopt(M_MMAP_THRESHOLD, keeps ? MAP_BYTES_MOST : MAP_BYTES_LEAST);
}

bool mem_has_failed(void)
{
    return atomic_load_explicit(&has_failed, memory_order_relaxed);
}

void mem_abort_when_out(void)
{
    atomic_store_explicit(&abort_when_out, true, memory_order_relaxed);
}

void mem_fail_after(int n)
{
    atomic_store_explicit(&fail_after, n, memory_order_relaxed);
}
