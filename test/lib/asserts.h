/* asserts.h - Check, as all unit tests include it.
 *
 * Check writes the place of every assertion that holds to a file, and reads them all back, so that it can
 * tell how far a test came that crashed or hung. For tests that assert millions of times that is most of
 * their time. So only the first ones are written. An assertion that fails tells its place as ever. */
#ifndef DKV_TEST_LIB_ASSERTS_H
#define DKV_TEST_LIB_ASSERTS_H

#include <check.h>

#define ASSERTS_MARKED 1000u /* in each source file, process and thread */

/* Inlined it would make the compiler take a tenth longer. */
__attribute__((noinline, unused)) static void asserts_mark(const char *file, int line)
{
    static _Thread_local unsigned marked;
    if (marked < ASSERTS_MARKED) {
        marked++;
        _mark_point(marked < ASSERTS_MARKED ? file : "(too many assertions to tell)", line);
    }
}

#define _mark_point asserts_mark /* NOLINT(bugprone-reserved-identifier): Check's name */

#endif
