/* starve.c - for LD_PRELOAD: one allocation of a process fails, and the next ones succeed again.
 *
 * mem_fail_after() fails all later ones, too, which hides a failure that nobody looked at; and it does not
 * reach those of libraries.
 *
 *   STARVE_AT     which one, from 1
 *   STARVE_IN     if set, only those count that a library makes whose path has this in it
 *   STARVE_MARK   a file that is made when it fails
 *
 * Children of the process are left alone. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* glibc's own, under their second names. */
void *real_malloc(size_t len) __asm__("__libc_malloc");
void *real_calloc(size_t n, size_t size) __asm__("__libc_calloc");
void *real_realloc(void *p, size_t len) __asm__("__libc_realloc");

static atomic_long left;
static const char *mark;
static const char *library;

__attribute__((constructor)) static void starve_begin(void)
{
    const char *at = getenv("STARVE_AT");
    mark = getenv("STARVE_MARK");
    library = getenv("STARVE_IN");
    left = at == NULL || mark == NULL ? 0 : strtol(at, NULL, 10);
    unsetenv("LD_PRELOAD");
}

static bool starve_counts(const void *caller)
{
    Dl_info info;
    return library == NULL || (dladdr(caller, &info) != 0 && strstr(info.dli_fname, library) != NULL);
}

static bool starve_now(const void *caller)
{
    if (!starve_counts(caller) || atomic_fetch_sub(&left, 1) != 1) {
        return false;
    }
    close(open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    errno = ENOMEM;
    return true;
}

void *malloc(size_t size)
{
    return starve_now(__builtin_return_address(0)) ? NULL : real_malloc(size);
}

void *calloc(size_t nmemb, size_t size)
{
    return starve_now(__builtin_return_address(0)) ? NULL : real_calloc(nmemb, size);
}

void *realloc(void *ptr, size_t size)
{
    return starve_now(__builtin_return_address(0)) ? NULL : real_realloc(ptr, size);
}
