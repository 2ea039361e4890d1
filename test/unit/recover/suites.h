/* suites.h - the suites of this layer's unit tests. */
#ifndef DKV_TEST_UNIT_RECOVER_SUITES_H
#define DKV_TEST_UNIT_RECOVER_SUITES_H

#include "lib/asserts.h"

Suite *found_suite(void);
Suite *plan_suite(void);
Suite *rebuild_suite(void);

#endif
