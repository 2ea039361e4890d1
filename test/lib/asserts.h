/* asserts.h - Check, as all unit tests include it.
 *
 * Check writes the place of every assertion that holds to a file, so that it can tell how far a test came
 * that crashed. Sanitizers tell that themselves. With them millions of such writes are slow, and their lock
 * would hide races between threads that assert. An assertion that fails tells its place as ever. */
#ifndef DKV_TEST_LIB_ASSERTS_H
#define DKV_TEST_LIB_ASSERTS_H

#include <check.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define _mark_point(file, line) ((void)0)
#endif

#endif
