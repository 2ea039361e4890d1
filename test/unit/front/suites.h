/* suites.h - the suites of this layer's unit tests. */
#ifndef DKV_TEST_UNIT_FRONT_SUITES_H
#define DKV_TEST_UNIT_FRONT_SUITES_H

#include "lib/asserts.h"

Suite *backlog_suite(void);
Suite *backup_suite(void);
Suite *bounds_suite(void);
Suite *carry_suite(void);
Suite *cluster_suite(void);
Suite *bulkhead_suite(void);
Suite *crowd_suite(void);
Suite *cursors_suite(void);
Suite *disks_suite(void);
Suite *drift_suite(void);
Suite *door_suite(void);
Suite *elections_suite(void);
Suite *fetch_suite(void);
Suite *finds_suite(void);
Suite *applying_suite(void);
Suite *flood_suite(void);
Suite *follower_suite(void);
Suite *headroom_suite(void);
Suite *majority_suite(void);
Suite *many_suite(void);
Suite *metrics_suite(void);
Suite *moments_suite(void);
Suite *once_suite(void);
Suite *request_log_suite(void);
Suite *ops_suite(void);
Suite *resp_suite(void);
Suite *resp_bundle_suite(void);
Suite *resp_large_suite(void);
Suite *resp_multi_suite(void);
Suite *resp_order_suite(void);
Suite *scan_suite(void);
Suite *rest_suite(void);
Suite *rounds_suite(void);
Suite *router_suite(void);
Suite *deadlines_suite(void);
Suite *http_suite(void);
Suite *http_head_suite(void);
Suite *http_watch_suite(void);
Suite *copies_suite(void);
Suite *lives_suite(void);
Suite *scrub_suite(void);
Suite *sessions_suite(void);
Suite *silent_suite(void);
Suite *snapshots_suite(void);
Suite *steady_suite(void);
Suite *apart_suite(void);
Suite *watch_suite(void);
Suite *watch_fair_suite(void);
Suite *watch_load_suite(void);

#endif
