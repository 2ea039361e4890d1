/* main.c - the tests of store. */
#include "lib/asserts.h"

#include <stdlib.h>

Suite *answers_suite(void);
Suite *apply_many_suite(void);
Suite *apply_suite(void);
Suite *depends_suite(void);
Suite *events_suite(void);
Suite *locks_suite(void);
Suite *node_suite(void);
Suite *reclaim_suite(void);
Suite *snapshot_suite(void);
Suite *snapshot_tables_suite(void);
Suite *snapshot_thread_suite(void);
Suite *state_suite(void);
Suite *sweep_suite(void);
Suite *tree_suite(void);
Suite *twin_suite(void);

int main(void)
{
    SRunner *runner = srunner_create(reclaim_suite());
    srunner_add_suite(runner, node_suite());
    srunner_add_suite(runner, tree_suite());
    srunner_add_suite(runner, state_suite());
    srunner_add_suite(runner, sweep_suite());
    srunner_add_suite(runner, apply_suite());
    srunner_add_suite(runner, apply_many_suite());
    srunner_add_suite(runner, twin_suite());
    srunner_add_suite(runner, snapshot_suite());
    srunner_add_suite(runner, snapshot_tables_suite());
    srunner_add_suite(runner, snapshot_thread_suite());
    srunner_add_suite(runner, answers_suite());
    srunner_add_suite(runner, depends_suite());
    srunner_add_suite(runner, events_suite());
    srunner_add_suite(runner, locks_suite());
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
