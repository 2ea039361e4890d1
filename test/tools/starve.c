/* starve.c - for LD_PRELOAD: one allocation of a process fails, and the next ones succeed again.
 *
 * mem_fail_after() fails all later ones, too, which hides a failure that nobody looked at; and it does not
 * reach those of libraries.
 *
 *   STARVE_AT     which one, from 1
 *   STARVE_MARK   a file that is made when it fails
 *
 * Children of the process are left alone. */
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

/* glibc's own, under their second names. */
void *real_malloc(size_t len) __asm__("__libc_malloc");
void *real_calloc(size_t n, size_t size) __asm__("__libc_calloc");
void *real_realloc(void *p, size_t len) __asm__("__libc_realloc");

static atomic_long left;
static const char *mark;

__attribute__((constructor)) static void starve_begin(void)
{
    const char *at = getenv("STARVE_AT");
    mark = getenv("STARVE_MARK");
    left = at == NULL || mark == NULL ? 0 : strtol(at, NULL, 10);
    unsetenv("LD_PRELOAD");
}

static bool starve_now(void)
{
    if (atomic_fetch_sub(&left, 1) != 1) {
        return false;
    }
    close(open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    errno = ENOMEM;
    return true;
}

void *malloc(size_t size)
{
    return starve_now() ? NULL : real_malloc(size);
}

void *calloc(size_t nmemb, size_t size)
{
    return starve_now() ? NULL : real_calloc(nmemb, size);
}

void *realloc(void *ptr, size_t size)
{
    return starve_now() ? NULL : real_realloc(ptr, size);
}
