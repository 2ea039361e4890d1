/* main.c - runs the unit tests of the shard layer. */
#include "unit/shard/suites.h"

#include <stdlib.h>

int main(void)
{
    SRunner *runner = srunner_create(join_suite());
    srunner_add_suite(runner, meta_suite());
    srunner_add_suite(runner, leadership_suite());
    srunner_add_suite(runner, maps_suite());
    srunner_add_suite(runner, reconcile_suite());
    srunner_add_suite(runner, age_suite());
    srunner_add_suite(runner, room_suite());
    srunner_add_suite(runner, drift_suite());
    srunner_add_suite(runner, floor_suite());
    srunner_add_suite(runner, saved_suite());
    srunner_add_suite(runner, pipeline_suite());
    srunner_add_suite(runner, snapshot_wire_suite());
    srunner_add_suite(runner, snapshot_load_suite());
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
