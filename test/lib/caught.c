/* caught.c - see caught.h. A file and not a pipe, so that nobody has to read while lines are written. */
#include "caught.h"

#include "lib/asserts.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int former = -1; /* standard error as it was */

void caught_begin(void)
{
    FILE *file = tmpfile();
    ck_assert_ptr_nonnull(file);
    ck_assert_int_eq(former, -1);
    former = dup(STDERR_FILENO);
    ck_assert_int_eq(dup2(fileno(file), STDERR_FILENO), STDERR_FILENO);
    ck_assert_int_eq(fclose(file), 0);
}

void caught_end(void)
{
    ck_assert_int_eq(dup2(former, STDERR_FILENO), STDERR_FILENO);
    close(former);
    former = -1;
}

char *caught_text(void)
{
    static char text[1u << 20];
    ssize_t n = pread(STDERR_FILENO, text, sizeof text, 0);
    ck_assert(n >= 0 && (size_t)n < sizeof text);
    text[n] = '\0';
    ck_assert_uint_eq(strlen(text), (size_t)n); /* a zero byte would hide itself and all behind it */
    return text;
}
