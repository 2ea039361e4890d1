/* suites.h - the suites of this layer, one per module. */
#ifndef DKV_TEST_CHAOS_SUITES_H
#define DKV_TEST_CHAOS_SUITES_H

#include "lib/asserts.h"

Suite *schedule_suite(void);
Suite *trace_suite(void);

#endif
