/* suites.h - the suites of this program. */
#ifndef DKV_TEST_CLIENT_SUITES_H
#define DKV_TEST_CLIENT_SUITES_H

#include "lib/asserts.h"

Suite *client_suite(void);
Suite *direct_suite(void);
Suite *distance_suite(void);
Suite *route_suite(void);
Suite *dkv_suite(void);
Suite *dkv_threads_suite(void);
Suite *lookup_suite(void);
Suite *once_suite(void);
Suite *pause_suite(void);
Suite *uv_suite(void);

#endif
