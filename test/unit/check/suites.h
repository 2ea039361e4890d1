/* suites.h - the suites of this layer, one per module, and the histories of test/data. */
#ifndef DKV_TEST_CHECK_SUITES_H
#define DKV_TEST_CHECK_SUITES_H

#include "lib/asserts.h"

Suite *data_suite(void);
Suite *history_suite(void);
Suite *model_suite(void);
Suite *record_suite(void);
Suite *search_suite(void);
Suite *window_suite(void);

#endif
