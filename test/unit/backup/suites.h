/* suites.h - the suites of this layer, one per module. */
#ifndef DKV_TEST_BACKUP_SUITES_H
#define DKV_TEST_BACKUP_SUITES_H

#include "lib/asserts.h"

Suite *archive_suite(void);
Suite *copy_suite(void);

#endif
