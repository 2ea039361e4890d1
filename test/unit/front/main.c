/* main.c - runs the unit tests of the front layer. */
#include "base/log.h"
#include "unit/front/suites.h"

#include <stdlib.h>

int main(void)
{
    log_set_level(LOG_ERROR);
    SRunner *runner = srunner_create(door_suite());
    srunner_add_suite(runner, router_suite());
    srunner_add_suite(runner, backup_suite());
    srunner_add_suite(runner, bounds_suite());
    srunner_add_suite(runner, rounds_suite());
    srunner_add_suite(runner, rest_suite());
    srunner_add_suite(runner, once_suite());
    srunner_add_suite(runner, request_log_suite());
    srunner_add_suite(runner, ops_suite());
    srunner_add_suite(runner, many_suite());
    srunner_add_suite(runner, metrics_suite());
    srunner_add_suite(runner, moments_suite());
    srunner_add_suite(runner, bulkhead_suite());
    srunner_add_suite(runner, crowd_suite());
    srunner_add_suite(runner, cursors_suite());
    srunner_add_suite(runner, resp_suite());
    srunner_add_suite(runner, resp_bundle_suite());
    srunner_add_suite(runner, resp_large_suite());
    srunner_add_suite(runner, resp_multi_suite());
    srunner_add_suite(runner, resp_order_suite());
    srunner_add_suite(runner, scan_suite());
    srunner_add_suite(runner, watch_suite());
    srunner_add_suite(runner, watch_fair_suite());
    srunner_add_suite(runner, watch_load_suite());
    srunner_add_suite(runner, cluster_suite());
    srunner_add_suite(runner, deadlines_suite());
    srunner_add_suite(runner, disks_suite());
    srunner_add_suite(runner, drift_suite());
    srunner_add_suite(runner, elections_suite());
    srunner_add_suite(runner, majority_suite());
    srunner_add_suite(runner, finds_suite());
    srunner_add_suite(runner, applying_suite());
    srunner_add_suite(runner, flood_suite());
    srunner_add_suite(runner, follower_suite());
    srunner_add_suite(runner, fetch_suite());
    srunner_add_suite(runner, headroom_suite());
    srunner_add_suite(runner, carry_suite());
    srunner_add_suite(runner, copies_suite());
    srunner_add_suite(runner, backlog_suite());
    srunner_add_suite(runner, http_suite());
    srunner_add_suite(runner, http_head_suite());
    srunner_add_suite(runner, http_watch_suite());
    srunner_add_suite(runner, lives_suite());
    srunner_add_suite(runner, sessions_suite());
    srunner_add_suite(runner, silent_suite());
    srunner_add_suite(runner, snapshots_suite());
    srunner_add_suite(runner, steady_suite());
    srunner_add_suite(runner, apart_suite());
    srunner_add_suite(runner, scrub_suite());
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
