/* allocated.h - how much memory the process has of its allocator, for tests and benchmarks. */
#ifndef DKV_TEST_LIB_ALLOCATED_H
#define DKV_TEST_LIB_ALLOCATED_H

#include <malloc.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
size_t __sanitizer_get_current_allocated_bytes(void); /* GCC brings no header that has it */
#endif

/* In bytes. */
static inline size_t allocated(void)
{
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    return __sanitizer_get_current_allocated_bytes();
#else
    struct mallinfo2 all = mallinfo2();
    return all.uordblks + all.hblkhd;
#endif
}

#endif
