/* suites.h - the suites of this layer's unit tests. */
#ifndef DKV_TEST_UNIT_SHARD_SUITES_H
#define DKV_TEST_UNIT_SHARD_SUITES_H

#include "lib/asserts.h"

Suite *age_suite(void);
Suite *room_suite(void);
Suite *drift_suite(void);
Suite *floor_suite(void);
Suite *join_suite(void);
Suite *leadership_suite(void);
Suite *maps_suite(void);
Suite *meta_suite(void);
Suite *pipeline_suite(void);
Suite *reconcile_suite(void);
Suite *saved_suite(void);
Suite *snapshot_load_suite(void);
Suite *snapshot_wire_suite(void);

#endif
